/**
 * The interfaces that each database's connector implements for incremental snapshots. ADR 47 explains why
 * their guarantees are enough for a consistent result.
 */
import type { Inbox, SourceRecord } from 'flotilla/connect';
import type { Correction } from '../resync/corrections.ts';

/** A row's values, in the order of the table reader's columns. An element is undefined if the change event did not include that column. */
export type RowValues<Value> = readonly (Value | undefined)[];

/** How far a table is read. It is stored in the offsets. */
export type KeyCursor = {
  /** The key of the last row that was read, and the table's greatest key when the reading began. Later rows arrive as changes. */
  readonly after: readonly string[];
  readonly until: readonly string[];
};

/** Names a table to read in an incremental snapshot, and says which rows to read and which column to order them by. */
export interface TableRequest {
  /** Such as `public.orders`. */
  readonly name: string;
  /** A condition in SQL. */
  readonly filter: string | undefined;
  /** The column to order the rows by, instead of the primary key. */
  readonly surrogateKey: string | undefined;
  /**
   * Whether the rows are read for a resync, which deletes from the copies every row that it does not read. So `open` must throw a
   * `ConnectorError` if it may not see all rows, as with row-level security.
   */
  readonly isResync?: boolean | undefined;
}

/** The rows that one query of an incremental snapshot has read. */
export interface Chunk<Value> {
  readonly rows: readonly RowValues<Value>[];
  /** The cursor from which to read the next chunk, or undefined if this is the table's last chunk. */
  readonly next: KeyCursor | undefined;
  /** Returns true once the change stream has delivered every transaction that was visible to the chunk's query. */
  isReached(): boolean;
}

/** An insert, update or delete from the change stream, with its values in the order of the table reader's columns. */
export interface RowEdit<Value> {
  /** The old row. It needs only the identifying columns, and may be undefined if those have not changed. */
  readonly before: RowValues<Value> | undefined;
  readonly after: RowValues<Value> | undefined;
  /** Whether the stream has produced a record with every value of `after`, so that the snapshot need not repeat the row. */
  readonly isFullyRecorded: boolean;
}

/**
 * Reads one table on its own connection, using the definition that the table had when the reader was opened. If it throws a
 * `ConnectorError`, the table is skipped. After an outage, a new reader is opened.
 */
export interface TableReader<Value, Change> extends Disposable {
  /** Identifies the table and the sort order of its keys. If this changes, a stored cursor is invalid, and the table is read again. */
  readonly order: string;
  /**
   * Reads the next chunk, of at most `limit` rows. The query must see every transaction that the change stream has delivered before this
   * call, including those of earlier runs of the task. If the chunk cannot be read yet, returns a sentence that says what it waits for.
   * @throws TableAltered
   */
  read(cursor: KeyCursor | undefined, limit: number): Promise<Chunk<Value> | string>;
  /** Converts a streamed change of the table to the reader's columns. Returns undefined if the change has other columns. */
  see(change: Change): RowEdit<Value> | undefined;
  /** Returns a text that tells a row from all others. */
  idOf(row: RowValues<Value>): string;
  recordsOf(rows: readonly RowValues<Value>[]): SourceRecord[];
  /** Called when the table has been read completely, before its last chunk's records are returned. */
  complete?(): Promise<void>;
}

/** What an incremental snapshot needs from a database: the list of tables, and a reader for each. */
export interface SnapshotDatabase<Value, Change> {
  /** Returns the names of the captured tables. */
  tables(): Promise<readonly string[]>;
  /** Returns the topic of a table's records before any transform. It must also work for a table that has been dropped. */
  topicOf(table: string): string;
  open(request: TableRequest): Promise<TableReader<Value, Change>>;
  /** What earlier releases of this source have written wrongly. Default: nothing. */
  readonly corrections?: readonly Correction[];
}

/** Thrown when a table's definition has changed since its reader was opened. */
export class TableAltered extends Error {}

const MAX_CHUNK_BYTES = 8 << 20;

/** Collects the result of a query with `LIMIT limit`, but keeps only the first 8 MiB. `isLast` is true if no rows follow the kept ones. */
export async function takeChunk<Row extends readonly ({ readonly length: number } | null)[]>(answer: Inbox<Row>, limit: number) {
  const rows: Row[] = [];
  let count = 0;
  let bytes = 0;
  for await (const batch of answer.batches(limit))
    for (const row of batch) {
      count++;
      if (bytes < MAX_CHUNK_BYTES) rows.push(row);
      for (const value of row) bytes += value?.length ?? 0;
    }
  return { rows, isLast: count < limit && rows.length === count };
}

export const NOT_CAPTURED = 'It no longer exists, or is no longer captured.';
export const NO_KEY = 'It has no key. Add a primary key, or name a unique column as the surrogate-key.';
export const NO_KEY_FOR_RESYNC = 'It has no key, so its old records cannot be told from new ones. Add a primary key.';
export const nullInKey = (column: string) => `Its column ${column} has a NULL, so it cannot order the rows. Choose another key.`;
export const notUnique = (column: string) => `Its column ${column} has a value twice, and the table has no key. Choose a unique column.`;
export const noSuchColumn = (column: string) => `It has no column ${column}. Correct the surrogate-key.`;
