import type { Database, Table, TableName } from './table.ts';

/** A statement of the binlog, or the text of SHOW CREATE, with the settings of the session that ran it. */
export interface Statement {
  sql: string;
  /** The current database. Empty or left out if there was none. */
  database?: string;
  /** `sql_mode`, as the bits of a query event or as the text of `@@sql_mode`. Default: none. */
  sqlMode?: bigint | string;
  /** The session's `character_set_server`, which a new database takes. Default: the server's. */
  serverCharset?: string;
  /** `explicit_defaults_for_timestamp`. Default: the default of the server's version. */
  explicitDefaultsForTimestamp?: boolean;
  /** The error code in the binlog's query event. A failed statement is still logged if it had an effect. Default: 0. */
  errorCode?: number;
}

/** What an ALTER TABLE did that a comparison of the definitions before and after it does not show. */
export interface AlterDetails {
  /** The columns that were dropped or renamed, by their old names. Another column may have taken such a name. */
  removedColumns: string[];
  /** The names that renamed columns got. */
  newNames: string[];
  /** The old names of the columns that were defined anew, as by MODIFY. Definitions lack collations and generating expressions. */
  redefinedColumns: string[];
  /** The words that begin a clause which is not known to keep all rows. */
  doubtfulClause?: string;
}

/** One effect of a statement on a table or database. `name` is the table's name after the statement. */
export type StatementChange =
  | { kind: 'create'; name: TableName; table: Table }
  | { kind: 'alter'; name: TableName; table: Table; previous: Table; details: AlterDetails }
  /** `table` is left out if the table has no definition. ALTER TABLE can rename a table and change it at once. */
  | { kind: 'rename'; name: TableName; from: TableName; table?: Table; previous?: Table }
  /**
   * A table was dropped. This also appears for each table of a dropped database, and before the `create` of CREATE OR REPLACE. `wasMissing`
   * is set if IF EXISTS found no such table.
   */
  | { kind: 'drop'; name: TableName; previous?: Table; wasMissing?: true }
  | { kind: 'truncate'; name: TableName }
  /** Rows were added or removed without row events, as by DROP PARTITION, EXCHANGE PARTITION or IMPORT TABLESPACE. */
  | { kind: 'unlogged-rows'; name: TableName; cause: string }
  /** An INSERT, UPDATE, DELETE or the like was logged as SQL, and not as row events. `names` has each table that it may have changed. */
  | { kind: 'dml'; names: TableName[] }
  /**
   * The parser could not work out what the statement did to this table, so the table's definition is now unknown. `reason` is a sentence.
   */
  | { kind: 'unknown'; name: TableName; reason: string }
  /** The statement may change tables, but could not be parsed far enough to say which. No definition was changed. */
  | { kind: 'unreadable'; reason: string }
  | { kind: 'create-database' | 'alter-database'; database: Database }
  | { kind: 'drop-database'; name: string };
