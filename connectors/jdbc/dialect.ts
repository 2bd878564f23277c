/**
 * What the sink and the source need from a kind of database. All values travel as text, so that nothing passes through a double or a Date.
 * Types have PostgreSQL's names, such as `int8`, `bytea` and `timestamptz`, and values have its spelling.
 */
import { ConnectorError, type Data } from 'flotilla/connect';
import type { Column, ColumnType, TableName } from './catalog.ts';
import type { CopyDialect } from './copies.ts';

export type { Column, ColumnType, TableName };

/** A column's value as text in PostgreSQL's format, or null for NULL. */
export type TextValue = string | null;
export type TextRow = readonly TextValue[];

/** A column of a query's result. */
export interface ResultColumn {
  readonly name: string;
  readonly type: string;
  /** The total number of digits of a `numeric`, or 0 if it declares none. */
  readonly precision: number;
  /** The number of digits after the decimal point: of a `numeric`, or in the seconds of a time or timestamp. */
  readonly scale: number;
  /** Whether the column can hold MySQL's zero dates, which are read as null even if it is NOT NULL. */
  readonly hasZeroDates?: boolean;
}

export interface QueryResult {
  readonly rows: readonly TextRow[];
  readonly fields: readonly ResultColumn[];
}

/**
 * Why the database refused a statement. `row`: a row's value is at fault. `read-only`: the server has become a standby, or accepts no
 * writes for now. `no-table`: the table does not exist. `no-key`: it has no unique index on an upsert's key. `other`: any other reason.
 */
export type RefusalKind = 'row' | 'read-only' | 'no-table' | 'no-key' | 'other';

/** The database refused a statement, and waiting will not help. */
export class StatementRefusedError extends ConnectorError {
  readonly sqlState: string;
  readonly kind: RefusalKind;
  /** What the user of a sink can do about it. */
  readonly advice: string | undefined;
  /** Set if a unique constraint was violated. It is the name of the column in PostgreSQL, and of the index in MySQL. */
  readonly duplicate: string | undefined;

  constructor(message: string, sqlState: string, kind: RefusalKind, advice?: string, duplicate?: string) {
    super(message);
    this.sqlState = sqlState;
    this.kind = kind;
    this.advice = advice;
    this.duplicate = duplicate;
  }
}

/** Reclassifies a duplicate in a column that the database fills, because the record is not at fault for it. */
export function sequenceRefusal({ message, sqlState }: StatementRefusedError): StatementRefusedError {
  return new StatementRefusedError(
    message,
    sqlState,
    'other',
    "The database made that value. Move the column's sequence on, or give it a larger type.",
  );
}

export interface Session {
  /**
   * Runs SQL. If `values` is given, the text must be a single statement.
   * @throws OutageError or StatementRefusedError.
   */
  query(text: string, values?: readonly TextValue[]): Promise<QueryResult>;
}

export interface Connection extends Session {
  /** True until the connection has failed or has been closed. */
  readonly isOpen: boolean;
  /** Whether the server is a read-only copy of another. */
  readonly isStandby: boolean;
  readonly sink: SinkDialect;
  readonly source: SourceDialect;
  qualified(table: TableName): string;
  /** Fetches a table's columns. Returns undefined if there is no such table. */
  columnsOf(table: TableName): Promise<Column[] | undefined>;
  /** Ends the session at once. The server rolls its transaction back. */
  readonly close: () => void;
}

/** Describes a statement without its values. Rows with the same shape can be sent in one statement. */
export interface StatementShape {
  /** What the statement does. `insert-new` skips a row whose key already exists. `truncate` has one row without values. */
  readonly action: 'insert' | 'insert-new' | 'upsert' | 'update' | 'delete' | 'truncate';
  readonly table: TableName;
  /** The columns, in the order of each row's values. They include those of the key. */
  readonly columns: readonly string[];
  readonly key: readonly string[];
  /** Further columns, which an upsert sets to their defaults also in an existing row. */
  readonly defaulted?: readonly string[] | undefined;
}

/** Returns the shape and the rows with only these columns. */
export function withColumns(shape: StatementShape, rows: readonly TextRow[], columns: readonly string[]): [StatementShape, TextRow[]] {
  const places = columns.map((name) => shape.columns.indexOf(name));
  return [{ ...shape, columns }, rows.map((row) => places.map((at) => row[at] ?? null))];
}

export interface NewColumn {
  readonly name: string;
  /** The column's definition in SQL: its name, type and default. */
  readonly definition: string;
  readonly isRequired: boolean;
}

export interface NewTable {
  /** The columns of the primary key. Empty if there is none. */
  readonly key: readonly string[];
  readonly comment: string;
}

/** The operations of the JDBC sinks that differ between PostgreSQL and MySQL. */
export interface SinkDialect {
  readonly maxColumns: number;
  readonly copies: CopyDialect;
  /**
   * Returns an identifier as the database stores it. If `isFolded` is true, it is treated as unquoted, which PostgreSQL puts in lower case.
   * @throws DataError
   */
  identifierOf(given: string, isFolded: boolean): string;
  /** Normalizes a column name, so that all spellings that mean the same column are equal. MySQL, for example, ignores case. */
  identityOf(column: string): string;
  /**
   * Resolves a dotted name, given as its parts, to a table.
   * @throws ConnectorError
   */
  tableOf(parts: readonly string[]): Promise<TableName>;
  /** Returns the SQL definition of a new column, or undefined if the database would refuse it. For `keepsTypes`, see `Mapping`. */
  definitionOf(name: string, data: Data, isKey: boolean, keepsTypes: boolean): string | undefined;
  /** Runs `work` under a lock that keeps other tasks from creating or altering the table. `work` may call {@link define}. */
  defining(table: TableName, work: () => Promise<void>): Promise<void>;
  /** Creates the table. If `created` is undefined, adds the columns to the existing table instead. */
  define(table: TableName, columns: readonly NewColumn[], created: NewTable | undefined): Promise<void>;
  /**
   * Converts a value to the text that {@link run} expects for the column.
   * @throws DataError
   */
  valueOf(data: Data, column: ColumnType): TextValue;
  /** Whether one statement can have this many rows, with this many characters in their values. */
  fits(shape: StatementShape, rows: number, length: number): boolean;
  run(shape: StatementShape, rows: readonly TextRow[]): Promise<unknown>;
  /** Inserts the rows whose keys are not in the table yet. Returns false if one of the keys already exists with different values. */
  insertNew(shape: StatementShape, rows: readonly TextRow[]): Promise<boolean>;
  /** Whether the table has a unique index on exactly these columns. Call it outside of a transaction. */
  isUnique(table: TableName, key: readonly string[]): Promise<boolean>;
  /** Returns the rows whose keys are not in the table. */
  missing(shape: StatementShape, rows: readonly TextRow[]): Promise<TextRow[]>;
  begin(): Promise<unknown>;
  /** Makes the transaction check its deferred constraints now, and after each later statement. */
  checkConstraints(): Promise<unknown>;
}

/**
 * A pseudo column name that stands for a hash of the whole row. It orders rows with equal timestamps and ids if there is no primary key. No
 * real column has this name.
 */
export const WHOLE_ROW = '';

/** The columns that a poll sorts rows by: first the timestamp, then the incrementing id, then the tie-breakers. */
export interface ReadOrder {
  /** The timestamp columns. A row's timestamp is the first of them that is not null. */
  readonly timestamps: readonly string[];
  readonly id: string | undefined;
  readonly tieBreakers: readonly string[];
}

/** Where a poll begins. */
export interface PollStart {
  /** The sort values (timestamp, id, tie-breakers) from which the poll continues. Trailing ones may be missing. */
  readonly values: readonly TextValue[];
  /** How many rows with exactly these values have been read. Infinity means all of them. */
  readonly read: number;
}

/** What a poll selects from: a table, or the user's query. `query` and `suffix` are SQL that the user wrote. */
export interface Selection {
  /** The table's qualified name, or the query in parentheses. */
  readonly from: string;
  readonly query: string;
  readonly suffix: string;
  readonly columns: readonly ResultColumn[];
}

/** Fetches the next `count` rows of a query, and fewer only at its end. The connection can run no other statement until that end. */
export type Cursor = (count: number) => Promise<readonly TextRow[]>;

/** The operations of the JDBC source that differ between PostgreSQL and MySQL. */
export interface SourceDialect {
  /**
   * Lists the tables. Each row has the schema, the name, the database and the JDBC table type, such as `VIEW`. The patterns come from the
   * configuration, and may be empty.
   */
  tables(schemaPattern: string, catalogPattern: string): Promise<readonly TextRow[]>;
  /** Begins a read-only transaction in which each statement has a new snapshot. ROLLBACK ends it. */
  begin(): Promise<unknown>;
  readAll(selection: Selection): Promise<Cursor>;
  /**
   * Opens a cursor on the rows after `start`. Each row has its sort values appended to its columns. `end` is the first timestamp not to
   * read or, if the order has no timestamps, the last id to read.
   */
  readNew(selection: Selection, order: ReadOrder, start: PollStart, end: string): Promise<Cursor>;
  /**
   * Returns two values: the highest timestamp after `start` (or the highest id, if the order has no timestamps), and a database time by
   * which that value was visible.
   */
  highest(selection: Selection, order: ReadOrder, start: PollStart): Promise<TextRow>;
  /**
   * Fetches the row that a stored offset points to. `position` has the offset's timestamp and id. If the order has no timestamps, it
   * fetches the last row with an id up to the offset's.
   */
  lastRead(selection: Selection, order: ReadOrder, position: TextRow): Promise<TextRow | undefined>;
  /**
   * Returns values that identify a table's physical storage. They change when the table is recreated or rewritten, or when another server
   * takes over. If `isById` is true (the mode `incrementing`), they also change when the table is truncated. Call it in a transaction.
   */
  storageOf(table: TableName | undefined, isById: boolean): Promise<TextRow>;
  /** Whether row security applies to the user. Call it in a transaction. */
  hidesRows(table: TableName): Promise<boolean>;
  /** Returns the server's default time zone, and the local time in that zone at `instant`, which is in microseconds since 1970. */
  serverTime(instant: bigint): Promise<TextRow>;
  clock(): Promise<TextValue>;
  /**
   * Returns the id, the process id and the start time of each open transaction, as of some moment during the call. The last two may be
   * null. If `isById` is true (the mode `incrementing`), only transactions that may have taken an id from a sequence need to be listed.
   */
  openTransactions(isById: boolean): Promise<readonly TextRow[]>;
}

/** Formats a table's name for messages and logs. */
export function quotedName({ schema, name }: TableName): string {
  return [schema, name].map((part) => `"${part.replaceAll('"', '""')}"`).join('.');
}
