/** What a source and a sink offer to `flotilla connect verify`, which compares a table with its copy. */
import type { Data, SinkRecord, SourceRecord, Struct, Value } from './record.ts';

/** A table that a source captures. It has its own connection, and changes nothing in the database. */
export interface SourceTable extends Disposable {
  /** The name by which the source knows it, such as `public.orders`. */
  readonly name: string;
  /** A sentence for each part of the table that {@link scan} cannot read, such as a column of an unknown type. */
  readonly problems: readonly string[];
  /** Returns the record of any row. For an empty table, it returns that of a made-up row, which still has the topic and the schemas. */
  sample(): Promise<SourceRecord>;
  /**
   * Yields a record for each row, as a snapshot does, in any order. Where the record would alter a value, it has the database's own form
   * instead, so that the altered value in a copy shows as a difference.
   */
  scan(): AsyncIterable<readonly SourceRecord[]>;
  /** Notes the database's current position. The result tells whether the connector's stored offsets include all changes up to it. */
  position(): Promise<(offsets: readonly { readonly partition: Struct; readonly offset: Struct }[]) => boolean>;
}

/** Converts between instants and local times. Both are microseconds since 1970. */
export interface TimeZone {
  toLocal(instant: bigint): bigint;
  toInstant(local: bigint): bigint;
}

/**
 * The type of a column, as far as it decides what a value means:
 *
 *   number       integers, decimals, doubles, and booleans as 0 and 1
 *   float        32-bit floating-point numbers
 *   bits         a number whose text has binary digits
 *   char         text whose trailing spaces mean nothing
 *   timestamp    a local date and time. An `instant` is one in UTC. `zone` converts between the two, and is UTC by default.
 *   interval     a duration, whose months, days and time count separately
 */
export type ComparedType =
  | { readonly kind: 'number' | 'float' | 'bits' | 'text' | 'char' | 'bytes' | 'uuid' | 'json' | 'date' | 'time' | 'interval' }
  | { readonly kind: 'timestamp' | 'instant'; readonly zone?: TimeZone | undefined }
  | { readonly kind: 'list'; readonly items: ComparedType }
  | { readonly kind: 'map'; readonly keys: ComparedType; readonly values: ComparedType }
  | { readonly kind: 'struct'; readonly fields: readonly { readonly name: string; readonly type: ComparedType }[] };

export interface CopyColumn {
  readonly name: string;
  /** Undefined if the column's values cannot be compared. */
  readonly type: ComparedType | undefined;
}

/** A record's value for one column, before the sink converts it. `name` is spelled as in {@link TableCopy.columns}, if it is there. */
export interface CopyCell extends Data {
  readonly name: string;
}

/** A table that a sink writes. It has its own connection, and changes nothing in the other system. */
export interface TableCopy extends Disposable {
  readonly name: string;
  /** The columns at the time when the copy was opened. There are none if the table does not exist. */
  readonly columns: readonly CopyColumn[];
  /** The columns by which the sink identifies a row. There may be none. */
  readonly key: readonly string[];
  /**
   * Returns the rows that a record writes or deletes in this table, with the written one first. A deleted row needs only its key. Returns
   * `all` for a truncation, and no row if the record goes to another table.
   * @throws DataError
   */
  rowsOf(record: SinkRecord): readonly (readonly CopyCell[])[] | 'all';
  /**
   * Yields the table's current rows with these columns, in any order. Any scalar may be given as text. As a number, a date counts days, and
   * other times count microseconds.
   */
  scan(columns: readonly string[]): AsyncIterable<readonly (readonly Value[])[]>;
}
