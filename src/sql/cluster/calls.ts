/** What the engine's callers pass in, and what they get back. */
import type { QueryTask, QueryWarning } from '../../contracts/sql-http.ts';
import type { QueryError } from '../../contracts/sql-state.ts';
import type { Owner } from '../catalog/catalog.ts';
import type { Source } from '../catalog/source.ts';
import type { Change, TopicFacts } from '../statements/context.ts';
import type { Settings } from '../statements/settings.ts';
import type { Column, Row } from '../types.ts';

export interface Call {
  readonly caller: Owner;
  readonly settings: Settings;
  /** It also ends the query or the inserts that the call has opened. */
  readonly signal: AbortSignal;
  /** A version of the catalog that the call must see, as ksqlDB's `commandSequenceNumber`. It matters only for pull queries. */
  readonly version?: number | undefined;
  /** The whole text of the request, if the query is its only statement. A lookup of the same shape then needs no new plan. */
  readonly script?: string | undefined;
}

/** `version` is the catalog's after the statement: ksqlDB's `commandSequenceNumber`. */
export type Outcome = { readonly version: number } & (
  | ({ readonly kind: 'change' } & Pick<Change, 'commandId' | 'message' | 'warnings' | 'queryId' | 'isSkipped'>)
  /** INSERT VALUES or DELETE, with the number of rows. */
  | { readonly kind: 'rows'; readonly count: number }
);

export interface Batch {
  readonly rows: readonly Row[];
  /** The indexes of the rows that a table has deleted. Only their key's columns are set. */
  readonly tombstones?: ReadonlySet<number> | undefined;
}

/** An open query holds room on its worker until its batches end, the loop over them is left, `close` is called, or the signal fires. */
export interface OpenQuery {
  readonly id: string;
  /**
   * `pull` ends by itself. `print` has the columns ROWTIME (BIGINT), ROWPARTITION (INTEGER), ROWOFFSET (BIGINT), KEY and VALUE (STRING,
   * null for null).
   */
  readonly kind: 'pull' | 'push' | 'print';
  /** A pull query marks the key columns of its one source. */
  readonly columns: readonly (Column & { readonly isKey?: boolean })[];
  /** For each column of a push query's key, and for its window, the indexes of the columns that show it. */
  readonly keyPlaces?: readonly (readonly number[])[] | undefined;
  /** True if a push query gives the changes of a table. */
  readonly isTable?: boolean | undefined;
  /** True if a pull query reads a stream or a topic. */
  readonly readsStream?: boolean | undefined;
  /** The formats that PRINT has guessed. */
  readonly formats?: { readonly key: string; readonly value: string } | undefined;
  /**
   * No batch is empty. It ends without an error at LIMIT and after `close` or `closeQuery`. It throws ABORTED if the call's signal fires,
   * CLOSED if the engine closes, and QUERY_FAILED or the error of a lost right. Iterate once.
   */
  readonly batches: AsyncIterable<Batch>;
  /** So far: the records that could not be read, and the rows on which an expression failed. `first` says why the first did. */
  failures(): { readonly count: number; readonly first?: string | undefined };
  /** What is wrong with its sources now. */
  warnings?(): readonly QueryWarning[];
  close(): void;
}

/** What an answer says about its query, besides the rows. */
export type QueryFacts = Omit<OpenQuery, 'batches' | 'close'>;

/** The result of a pull query by key. */
export interface Found {
  readonly query: QueryFacts;
  /** Undefined if the key has no row. */
  readonly row?: Row | undefined;
  /** Set if the table could not be read. */
  readonly failure?: { readonly error: unknown };
}

export interface OpenInsert {
  readonly source: Source;
  /** `row` has all columns of the source. Rows are written in the order of the calls. Rejects with a RowError if the row is wrong. */
  send(row: Row, timestamp?: number): Promise<void>;
}

export interface TopicListing extends TopicFacts {
  readonly name: string;
}

/** The figures are up to 5 seconds old. The counts are since each task last started. */
export interface QueryStatus {
  readonly id: string;
  readonly state: 'RUNNING' | 'PAUSED' | 'ERROR';
  /** The newest first. They stay after the query has recovered. */
  readonly errors: readonly QueryError[];
  /** The workers that have an instance of it, or on which it has failed. `tasks` counts the running ones. */
  readonly workers: readonly { readonly id: string; readonly state: 'RUNNING' | 'ERROR'; readonly tasks: number }[];
  readonly lag: number;
  readonly recordsPerSecond: number;
  readonly records: number;
  readonly failed: number;
  readonly late: number;
  readonly lost: number;
  readonly tasks: readonly QueryTask[];
}

export interface PushListing {
  readonly id: string;
  readonly statement: string;
  readonly principal: string;
  readonly topics: readonly string[];
  readonly startedMs: number;
}

export interface WorkerListing {
  /** Its URL without the scheme. */
  readonly id: string;
  readonly url: string;
}

/** Of this worker alone. */
export interface EngineMetrics {
  readonly persistent: readonly (Pick<QueryStatus, 'id' | 'state' | 'lag' | 'records' | 'failed' | 'late' | 'lost'> & {
    readonly tasks: number;
  })[];
  readonly open: Readonly<Record<OpenQuery['kind'], number>>;
  /** What the open queries hold of the memory pool. */
  readonly memoryBytes: number;
  /** Counts since the start. `refused` are the queries for which there was no room. */
  readonly totals: Readonly<Record<'statements' | 'queries' | 'refused' | 'rowsReturned' | 'rowsInserted' | 'rowsFailed', number>>;
}
