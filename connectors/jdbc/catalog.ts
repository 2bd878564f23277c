/** What PostgreSQL knows about a table. */
import type { Connection, Text } from './connection.ts';
import { COLUMNS, type TableName } from './sql.ts';

export interface Column {
  readonly name: string;
  /** Such as `int8`, `timestamptz` or `jsonb`. For an array, that of its elements. */
  readonly type: string;
  readonly isArray: boolean;
  readonly isRequired: boolean;
  /** Whether it is a part of the primary key. */
  readonly isKey: boolean;
  /** Whether a sequence fills it. */
  readonly isSerial: boolean;
}

/** Returns undefined if there is no such table. */
export async function columnsOf(connection: Connection, table: TableName): Promise<Column[] | undefined> {
  const { rows } = await connection.query(COLUMNS, [table.schema, table.name]);
  return rows.length === 0 ? undefined : rows.filter(([name]) => name !== null).map(columnOf);
}

function columnOf([name, output, element, isRequired, isKey, isSerial]: readonly Text[]): Column {
  return {
    name: String(name),
    type: String(element ?? output).replace(/_?out$/, ''),
    isArray: element !== null,
    isRequired: isRequired === 't',
    isKey: isKey === 't',
    isSerial: isSerial === 't',
  };
}
