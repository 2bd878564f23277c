/** Keeps the default mode for captured tables and views away from a table that holds a history of their changes. */
import { ConnectorError } from 'flotilla/connect';
import { quotedName, type SinkDialect, type TableName } from '../dialect.ts';
import type { Columns } from './columns.ts';
import { isSameKey } from './keys.ts';
import type { SinkConfig } from './settings.ts';

const checked = new WeakSet<Columns>();

/**
 * Checks that a table is unique in the rows' key, or was made as a copy, unless the user has chosen the mode. In a history, a delete would
 * remove all versions of a row. Call it outside of a transaction.
 * @throws ConnectorError
 */
export async function refuseHistory(
  config: SinkConfig,
  dialect: SinkDialect,
  table: TableName,
  columns: Columns,
  key: readonly string[],
): Promise<void> {
  if (!config.choosesMode || config['insert.mode'] !== 'upsert' || columns.mark?.exclusive || checked.has(columns)) return;
  const primary = columns.all.filter(({ isKey }) => isKey).map(({ name }) => name);
  const hasColumns = key.every((name) => columns.get(name));
  const isUnique = isSameKey(key, primary, dialect.identityOf) || (hasColumns && (await dialect.isUnique(table, key)));
  if (!isUnique)
    throw new ConnectorError(
      `The table ${quotedName(table)} has no primary key on ${key.join(', ')}, so the sink cannot keep it equal to its topic. For a ` +
        "copy, stop the connector, drop or rename the table, and reset the connector's offsets. To append every change instead, set " +
        'insert.mode=insert.',
    );
  checked.add(columns);
}
