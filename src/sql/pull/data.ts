/** The interface through which a pull query reads its data. A worker implements it with the cluster, and tests with records in memory. */
import type { Extent } from '../../admin/scans.ts';
import type { SourceRecord } from '../../streams/topology/node.ts';
import type { Source } from '../catalog/source.ts';
import type { Key } from '../execution/keys.ts';
import type { Row, Value } from '../types.ts';

/** A batch of records from one partition. */
export interface PartitionRecords {
  readonly partition: number;
  readonly records: readonly SourceRecord[];
}

/** An inclusive range of times or offsets, such as the earliest and latest start of a window. The limits are integers up to 2^53 - 1. */
export interface InclusiveRange {
  readonly from: number;
  readonly to: number;
}

/** The keys and windows of a table that a query needs. Default: all. The query tests its conditions again, so extra rows do no harm. */
export interface TableRange {
  /** The smallest and largest key, both inclusive. They are set only if the key is one STRING column. */
  readonly from?: string | undefined;
  readonly to?: string | undefined;
  readonly span?: InclusiveRange | undefined;
}

/** A row of a table, as it is read from a state store. */
export interface StoredRow {
  /**
   * The row's key: the value of its one key column, or an array for several, together with the window if there is one. See
   * `src/sql/execution/keys.ts`.
   */
  readonly key: Key;
  /** The source's own columns, with the key columns first. It has no pseudo columns and no window bounds. */
  readonly row: Row;
  /** The row's ROWTIME. */
  readonly timestamp: number;
}

/** A table that a running query has materialized in its state store. */
export interface StoredTable {
  /** Looks up `key`, which has no window. Resolves with the key's row if it has one, or with one row per window, ordered by start. */
  get(key: Value, span: InclusiveRange | undefined, signal: AbortSignal): Promise<readonly StoredRow[]>;
  /** Yields the rows in the range, in batches and in any order. The query may stop early. */
  scan(range: TableRange, signal: AbortSignal): AsyncIterable<readonly StoredRow[]>;
}

/** The topics and state stores that a pull query reads, and its access to the event loop and the clock. */
export interface PullDataSource {
  /** Called for each record that cannot be decoded. */
  unreadable?(topic: string, partition: number, record: SourceRecord, error: unknown): void;
  /**
   * Gives the committed records up to the end that the topic has at the call. A partition's batches come in the order of their offsets,
   * and those of different partitions in any order. The query may stop early.
   */
  records(topic: string, extent: Extent, signal: AbortSignal): AsyncIterable<PartitionRecords>;
  /** Returns the materialized table, or undefined if no running query keeps it. In that case the pull query reads the table's topic. */
  stored(source: Source): StoredTable | undefined;
  /** Yields to the event loop, so that other work can run. */
  yield(): Promise<void>;
  /** A monotonic clock. The query yields when it has run for some milliseconds. */
  nowMs(): number;
}

/** The memory budget of one query. A pull query only ever takes bytes from it, and all are released when the query ends. */
export interface MemoryBudget {
  /** Reserves more bytes. @throws FlotillaError QUERY_FAILED if that exceeds the budget */
  take(bytes: number): void;
}
