/**
 * How the server compares the texts of a table. Definitions do not track collations, because only the present one matters: it applies to
 * the old rows too.
 */
import type { NativeText } from 'flotilla/connect';
import { type Connection, literal, qualified } from './connection.ts';
import type { Column, TableName } from './ddl/index.ts';

/** Each text column's collation, by the column's name in lower case. */
export type Collations = ReadonlyMap<string, string>;

const NATIVE_TYPES: Partial<Record<Column['type'], string>> = { uuid: 'mariadb-uuid', inet4: 'inet', inet6: 'inet', decimal: 'numeric' };

/** Fetches the collations that a table's records name, and remembers them until the task ends. */
export class KnownCollations {
  readonly #byTable = new Map<string, Collations>();

  /** Returns the result of the table's last {@link fetch}, if there was one. */
  lastOf(table: TableName): Collations | undefined {
    return this.#byTable.get(qualified(table));
  }

  /** Returns no collations if the table is gone. */
  async fetch(sql: Connection, table: TableName): Promise<Collations> {
    const columns = await sql.query(
      `SELECT COLUMN_NAME, COLLATION_NAME FROM information_schema.COLUMNS
       WHERE TABLE_SCHEMA = ${literal(table.database)} AND TABLE_NAME = ${literal(table.name)} AND COLLATION_NAME IS NOT NULL`,
    );
    const collations = new Map(columns.map(([column = '', collation = '']) => [column.toLowerCase(), collation]));
    this.#byTable.set(qualified(table), collations);
    return collations;
  }
}

export function nativeTextOf({ name, type, declaredType, charset }: Column, collations: Collations): NativeText {
  if (type in NATIVE_TYPES) return { type: NATIVE_TYPES[type] };
  const collation = charset === undefined || declaredType === 'JSON' ? undefined : collations.get(name.toLowerCase());
  return { collation: collation && `mysql:${collation}` };
}
