/**
 * Tables whose records have no key. Such a record replaces no earlier one, so a copy must get each row exactly once, and no resync can
 * repair it.
 */
import type { Problem } from 'flotilla/connect';
import { dotted } from '../common/debezium/filters.ts';
import { formatNames } from '../common/names.ts';
import { type Database, keyQuery, type ListedTable } from './catalog.ts';
import { takesSnapshots } from './config.ts';
import type { TableFingerprint } from './staleness/fingerprint.ts';
import type { CatalogReading } from './staleness/reading.ts';

const ADVICE = 'Add a primary key, or name unique columns in message.key.columns.';

/** Returns the tables whose records have no key. */
export async function findKeyless({ sql, filters }: Database, tables: readonly ListedTable[]): Promise<ListedTable[]> {
  const unindexed = await sql.query<{ oid: number; columns: string[] }>(
    'read the keys of the tables',
    `SELECT given.oid, ARRAY(SELECT attname::text FROM pg_attribute WHERE attrelid = given.oid AND attnum > 0 AND NOT attisdropped) AS columns
     FROM unnest($1::oid[]) given(oid) WHERE NOT EXISTS (${keyQuery('given.oid')})`,
    [tables.map(({ oid }) => oid)],
  );
  const columnsOf = new Map(unindexed.map(({ oid, columns }) => [oid, columns]));
  return tables.filter((table) => columnsOf.has(table.oid) && filters.key(table, columnsOf.get(table.oid) ?? []).length === 0);
}

/** Warns of tables without a key. */
export async function checkKeys(database: Database, tables: readonly ListedTable[]): Promise<Problem[]> {
  const { config } = database;
  const keyless = await findKeyless(database, tables);
  if (keyless.length === 0) return [];
  const fact = `The records of ${formatNames(keyless.map(dotted))} have no key, so most copies can only append rows. No resync can repair them, so a TRUNCATE or a migration stops the connector.`;
  const repeats = config['snapshot.mode'] === 'always' ? ' Each snapshot appends all rows again.' : '';
  return [{ key: 'message.key.columns', message: `${fact}${repeats} ${ADVICE}` }];
}

/**
 * Returns the tables without a key that have joined the capture and have no record yet, in the order of their OIDs. Only an initial
 * snapshot can read those. It reads every table from an OID on, so this leaves out those below a table whose rows it would double.
 * @param stored The fingerprints of the tables, by name.
 */
export function findUnreadKeyless(
  { config, filters }: Database,
  { captured }: CatalogReading,
  stored: ReadonlyMap<string, TableFingerprint>,
): TableFingerprint[] {
  if (!takesSnapshots(config)) return [];
  const tables = Array.from(captured.values(), ({ fingerprint }) => fingerprint);
  const keyless = tables.filter((table) => table.key.length === 0 && filters.snapshot(table));
  const hasRecords = (table: TableFingerprint) => stored.has(dotted(table)) && !stored.get(dotted(table))?.isUnrecorded;
  return keyless.slice(keyless.findLastIndex(hasRecords) + 1);
}
