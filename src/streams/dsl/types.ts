/**
 * The steps that a topology is written with.
 *
 * A step that keeps state takes a name first. The name is that of its store and its topics, so keep it when you edit the topology. Where a
 * step needs the records of a key in one task, it repartitions them by itself. Your functions must be synchronous, except in `mapAsync`.
 * They must not change their arguments, except that an aggregator may change its aggregate.
 */
import type { RetryOptions, SendableTopic, Serde, Topic } from '../../client/index.ts';
import type { AsyncAttempt } from '../operators/async-map.ts';
import type { Processor, ProcessorContext, ProcessorRecord } from '../operators/processor.ts';
import type { Windowed } from '../state/keys.ts';
import type { Duration } from '../topology/quantities.ts';
import type { SessionWindows, SlidingWindows, TimeWindows } from './windows.ts';

/** A type-level marker for the tables that can be queried. No object has this field at run time. */
export declare const queried: unique symbol;

export interface StoreOptions<Value> {
  /**
   * The serde for the values that the step stores. The default keeps JSON's types, bigint, Date, Uint8Array, Map and Set, and refuses other
   * classes.
   */
  readonly value?: Serde<Value> | undefined;
}

export interface ExpiryOptions {
  /** Deletes a row when stream time is this far past its timestamp, and passes the delete on. Default: never. */
  readonly ttl?: Duration | undefined;
}

export interface TableOptions extends ExpiryOptions {
  /**
   * Keeps the versions of each row for this long, and refuses older writes as late. A stream then joins the version that was valid at its
   * record's time, and no row if it is older than the row. It cannot be combined with `ttl`. Default: the last row by offset is current.
   */
  readonly history?: Duration | undefined;
}

export interface WindowOptions<Value> extends StoreOptions<Value> {
  /** `updates` passes on each change of a window. `final` passes on each window once, when it closes. Default: `updates`. */
  readonly emit?: 'updates' | 'final' | undefined;
  /** How long a closed window stays for queries and joins, in stream time. Default: 0. */
  readonly retention?: Duration | undefined;
}

export interface SourceOptions<Key, Value> {
  /** Returns the time of the event, in milliseconds since the epoch. Default: the record's timestamp. */
  readonly time?: ((value: Value, key: Key, timestamp: number) => number | Date) | undefined;
}

/** The functions that fold the values of a key into an aggregate. */
export interface Aggregation<Key, Value, Result> {
  /** Returns a new aggregate of no records. */
  readonly initial: () => Result;
  /** Returns the aggregate with the value added. Null deletes it. */
  readonly add: (aggregate: Result, value: Value, key: Key) => Result | null;
}

/** The extra function that an aggregate over session windows needs. */
export interface Merging<Key, Result> {
  /** Joins the aggregates of two sessions, the earlier one first. */
  readonly merge: (earlier: Result, later: Result, key: Key) => Result;
}

export interface StreamJoinOptions<Left, Right> {
  /**
   * Two records are joined if their times are at most this far apart. With `before` and `after`, the other stream's record may be up to
   * `before` earlier or `after` later than this stream's.
   */
  readonly within: Duration | { readonly before: Duration; readonly after: Duration };
  /**
   * The allowance for out-of-order records. Records are kept this much longer than `within` requires, and an unmatched record waits this
   * much longer for a partner.
   */
  readonly grace: Duration;
  /** The serdes with which the values of the two sides are stored. See {@link StoreOptions.value}. */
  readonly left?: Serde<Left> | undefined;
  readonly right?: Serde<Right> | undefined;
}

export interface LookupOptions<Value> extends StoreOptions<Value> {
  /**
   * How long the join keeps the earlier versions of the table's rows, so that each record finds the row of its own time. A record whose
   * version is gone is late, or bad if neither this nor `onLate` is set.
   *
   * With `'none'`, a record finds the newest row that its task has read, as in Kafka Streams. Default: 24 hours,
   * or `'none'` if the table is computed from the stream's own topic. Leave it out for a table with a `history` of its own.
   */
  readonly history?: Duration | 'none' | undefined;
  /**
   * Delays each record's lookup until stream time is this far past the record's time, so that late table updates are seen. The table must
   * have a longer `history`. Default: records do not wait.
   */
  readonly grace?: Duration | undefined;
}

export interface AsyncOptions<Value> extends StoreOptions<Value> {
  /** The most calls at a time in one instance. Default: 16. */
  readonly concurrency?: number | undefined;
  /** A call that takes longer fails, and its signal fires. Default: 30 s. */
  readonly timeout?: Duration | undefined;
  /**
   * Repeats a call that throws or times out, as a subscription repeats its handler. `{}` makes 11 attempts within 81 s. Default: no
   * retries.
   */
  readonly retry?: RetryOptions | undefined;
}

/** The type that a test has narrowed a value to. */
type Passing<Test, Value> = Test extends (value: Value, key: never) => value is Value & infer Narrowed ? Value & Narrowed : Value;
/** A key or value type without null and undefined. */
type Present<Value> = NonNullable<Value>;
/** Makes the result of a join from the values of both sides. */
export type Join<Key, Left, Right, Result> = (left: Left, right: Right, key: Key) => Result;
/** `on` returns the key of the global table's row. Null and undefined match no row. */
export type GlobalLookup<Key, Value, RowKey> = { readonly on: (value: Present<Value>, key: Key) => RowKey | null | undefined };

/** A sequence of records. Timestamps and headers pass through its steps. */
export interface Stream<Key, Value> {
  filter<Kept extends Value>(keep: (value: Value, key: Key) => value is Kept): Stream<Key, Kept>;
  filter(keep: (value: Value, key: Key) => boolean): Stream<Key, Value>;
  mapValues<Result>(map: (value: Value, key: Key) => Result): Stream<Key, Result>;
  flatMapValues<Result>(map: (value: Value, key: Key) => Iterable<Result>): Stream<Key, Result>;
  map<NewKey, Result>(map: (value: Value, key: Key) => { key: NewKey; value: Result }): Stream<NewKey, Result>;
  flatMap<NewKey, Result>(map: (value: Value, key: Key) => Iterable<{ key: NewKey; value: Result }>): Stream<NewKey, Result>;
  /** Gives each record a new key, which is a string, a number or other plain data. */
  selectKey<NewKey>(select: (value: Value, key: Key) => NewKey): Stream<NewKey, Value>;
  /** Calls a function for its side effect. After a failure it may see a record again. */
  peek(look: (value: Value, key: Key, record: ProcessorRecord<Key, Value>) => void): Stream<Key, Value>;
  /** Sends each record to the first branch whose test it passes, or to none. */
  split<Tests extends Record<string, (value: Value, key: Key) => boolean>>(
    tests: Tests,
  ): { [Name in keyof Tests]: Stream<Key, Passing<Tests[Name], Value>> };
  merge(...others: Stream<Key, Value>[]): Stream<Key, Value>;
  /** Sends the records through a topic, in which their keys decide their partitions. Default: as many partitions as before. */
  repartition(name: string, options?: StoreOptions<Value> & { readonly partitions?: number | undefined }): Stream<Key, Value>;
  /**
   * Replaces each value with the result of an async call. Calls for one key run one after the other, and the results keep the order of the
   * records. Each result counts exactly once, but after a failure a call may be repeated.
   */
  mapAsync<Result>(
    name: string,
    call: (value: Value, key: Key, signal: AbortSignal, attempt: AsyncAttempt) => PromiseLike<Result>,
    options?: AsyncOptions<Value>,
  ): Stream<Key, Result>;
  /** Runs your own processor, with stores and timers. `setUp` is called once for each task. All records of a key reach the same task. */
  process<NewKey = Key, Result = unknown>(
    name: string,
    setUp: (context: ProcessorContext<NewKey, Result>) => Processor<Key, Value>,
    options?: StoreOptions<Value>,
  ): Stream<NewKey, Result>;
  /** Groups the records by their keys. A record without a key is a bad record. */
  groupByKey(options?: StoreOptions<Value>): GroupedStream<Present<Key>, Value>;
  /** Groups the records by the result of `select`. A record for which it returns null is a bad record. */
  groupBy<NewKey>(select: (value: Value, key: Key) => NewKey, options?: StoreOptions<Value>): GroupedStream<Present<NewKey>, Value>;
  /** Keeps the last value of each key. A null value deletes the row, and a record without a key is a bad record. */
  toTable(name: string, options?: TableOptions & StoreOptions<Present<Value>>): StoredTable<Present<Key>, Present<Value>>;

  /** Gives one result for each pair of records with the same key that are close in time. It has the later of their timestamps. */
  join<Other, Result>(
    name: string,
    other: Stream<Key, Other>,
    joiner: Join<Key, Present<Value>, Present<Other>, Result>,
    options: StreamJoinOptions<Present<Value>, Present<Other>>,
  ): Stream<Key, Result>;
  /** Gives a result for each record whose key has a row in the table. */
  join<Row, Result>(
    name: string,
    table: Table<Present<Key>, Row>,
    joiner: Join<Key, Present<Value>, Row, Result>,
    options?: LookupOptions<Present<Value>>,
  ): Stream<Key, Result>;
  /** Gives a result for each record for which `on` returns the key of a row. */
  join<RowKey, Row, Result>(
    name: string,
    table: GlobalTable<RowKey, Row>,
    joiner: Join<Key, Present<Value>, Row, Result>,
    options: GlobalLookup<Key, Value, RowKey>,
  ): Stream<Key, Result>;
  /** Like {@link join}. A record that has found no partner when its window and the grace are over is joined with null. */
  leftJoin<Other, Result>(
    name: string,
    other: Stream<Key, Other>,
    joiner: Join<Key, Present<Value>, Present<Other> | null, Result>,
    options: StreamJoinOptions<Present<Value>, Present<Other>>,
  ): Stream<Key, Result>;
  /** Like {@link join}. A record without a row is joined with null. */
  leftJoin<Row, Result>(
    name: string,
    table: Table<Present<Key>, Row>,
    joiner: Join<Key, Present<Value>, Row | null, Result>,
    options?: LookupOptions<Present<Value>>,
  ): Stream<Key, Result>;
  leftJoin<RowKey, Row, Result>(
    name: string,
    table: GlobalTable<RowKey, Row>,
    joiner: Join<Key, Present<Value>, Row | null, Result>,
    options: GlobalLookup<Key, Value, RowKey>,
  ): Stream<Key, Result>;
  /** Like {@link leftJoin}, for the records of both streams. */
  outerJoin<Other, Result>(
    name: string,
    other: Stream<Key, Other>,
    joiner: Join<Key, Present<Value> | null, Present<Other> | null, Result>,
    options: StreamJoinOptions<Present<Value>, Present<Other>>,
  ): Stream<Key, Result>;

  /** Writes the records to a topic that exists. */
  readonly to: (topic: SendableTopic<Key, Value>) => void;
}

/**
 * A stream that is grouped for aggregation. Without windows, records with a null value are dropped. Each result has the highest timestamp
 * of its key so far.
 */
export interface GroupedStream<Key, Value> {
  count(name: string, options?: ExpiryOptions): StoredTable<Key, number>;
  reduce(
    name: string,
    reducer: (aggregate: Present<Value>, value: Present<Value>, key: Key) => Present<Value> | null,
    options?: ExpiryOptions & StoreOptions<Present<Value>>,
  ): StoredTable<Key, Present<Value>>;
  aggregate<Result>(
    name: string,
    aggregation: Aggregation<Key, Present<Value>, Result> & ExpiryOptions & StoreOptions<Result>,
  ): StoredTable<Key, Result>;
  /** Begins an aggregate of several streams, each with its own `add`. */
  cogroup<Result>(add: Aggregation<Key, Value, Result>['add']): Cogroup<Key, Result>;
  window(windows: TimeWindows | SlidingWindows): WindowedStream<Key, Value>;
  window(windows: SessionWindows): SessionStream<Key, Value>;
}

/**
 * A stream that is grouped by key and window. A record that falls into no open window is late. Null values reach the aggregator, except in
 * sliding windows.
 */
export interface WindowedStream<Key, Value> {
  count(name: string, options?: Omit<WindowOptions<number>, 'value'>): WindowedTable<Key, number>;
  reduce(
    name: string,
    reducer: (aggregate: Present<Value>, value: Value, key: Key) => Present<Value> | null,
    options?: WindowOptions<Present<Value>>,
  ): WindowedTable<Key, Present<Value>>;
  aggregate<Result>(name: string, aggregation: Aggregation<Key, Value, Result> & WindowOptions<Result>): WindowedTable<Key, Result>;
}

/** A stream that is grouped into sessions. When sessions merge, each of them is deleted, and the merged one follows. */
export interface SessionStream<Key, Value> extends Omit<WindowedStream<Key, Value>, 'aggregate'> {
  aggregate<Result>(
    name: string,
    aggregation: Aggregation<Key, Value, Result> & Merging<Key, Result> & WindowOptions<Result>,
  ): WindowedTable<Key, Result>;
}

/** `initial` returns the aggregate of a key that has no records yet. */
export type Initial<Result> = { readonly initial: () => Result };

/** Several grouped streams that are aggregated into one table, each with its own `add` function. */
export interface Cogroup<Key, Result> {
  cogroup<Value>(other: GroupedStream<Key, Value>, add: Aggregation<Key, Value, Result>['add']): Cogroup<Key, Result>;
  aggregate(name: string, aggregation: Initial<Result> & ExpiryOptions & StoreOptions<Result>): StoredTable<Key, Result>;
  /** Aggregates in windows. The streams share one stream time. */
  window(windows: TimeWindows | SlidingWindows): {
    aggregate(name: string, aggregation: Initial<Result> & WindowOptions<Result>): WindowedTable<Key, Result>;
  };
  window(windows: SessionWindows): {
    aggregate(name: string, aggregation: Initial<Result> & Merging<Key, Result> & WindowOptions<Result>): WindowedTable<Key, Result>;
  };
}

export interface ForeignKeyOptions<Key, Value, OtherKey, Result> extends StoreOptions<Result> {
  /** Returns the key of the other table's row. Null matches nothing. */
  readonly on: (value: Value, key: Key) => OtherKey | null | undefined;
}

/** A row for each key, which changes over time. Every change is passed on, also one that leaves the value as it was. */
export interface Table<Key, Value> {
  /** Keeps the rows that pass the test. A row that stops passing it is deleted. */
  filter<Kept extends Value>(keep: (value: Value, key: Key) => value is Kept): Table<Key, Kept>;
  filter(keep: (value: Value, key: Key) => boolean): Table<Key, Value>;
  /** Maps each row's value. The function may be called several times for one row. If it returns null, the row is deleted. */
  mapValues<Result>(map: (value: Value, key: Key) => Result): Table<Key, Present<Result>>;
  /** Returns the table's changes as a stream, with null for a delete. */
  toStream(): Stream<Key, Value | null>;
  /** Writes the changes to a topic that exists. A delete is a tombstone. */
  readonly to: (topic: SendableTopic<Key, Value>) => void;
  /** Groups the rows by the result of `select`. A row for which it returns null is a bad record. */
  groupBy<Group>(select: (value: Value, key: Key) => Group, options?: StoreOptions<Value>): GroupedTable<Present<Group>, Value>;
  /**
   * Limits how often a key's changes are passed on: at most one, the newest, in each period `for` of stream time. With more than `maxKeys`
   * keys waiting in a task, the oldest is emitted early. For one result of each window, use `emit: 'final'` instead.
   */
  suppress(name: string, options: { readonly for: Duration; readonly maxKeys?: number } & StoreOptions<Value>): StoredTable<Key, Value>;

  /** Joins the rows with the same key. A change of either table changes the result. */
  join<Other, Result>(
    name: string,
    other: Table<Key, Other>,
    joiner: Join<Key, Value, Other, Result>,
    options?: StoreOptions<Result>,
  ): StoredTable<Key, Present<Result>>;
  /** Joins each row with the other table's row whose key `on` returns. The result has this table's keys. */
  join<OtherKey, Other, Result>(
    name: string,
    other: Table<OtherKey, Other>,
    joiner: Join<Key, Value, Other, Result>,
    options: ForeignKeyOptions<Key, Value, OtherKey, Result>,
  ): StoredTable<Key, Present<Result>>;
  /** Like {@link join}. A row without a partner is joined with null. */
  leftJoin<Other, Result>(
    name: string,
    other: Table<Key, Other>,
    joiner: Join<Key, Value, Other | null, Result>,
    options?: StoreOptions<Result>,
  ): StoredTable<Key, Present<Result>>;
  leftJoin<OtherKey, Other, Result>(
    name: string,
    other: Table<OtherKey, Other>,
    joiner: Join<Key, Value, Other | null, Result>,
    options: ForeignKeyOptions<Key, Value, OtherKey, Result>,
  ): StoredTable<Key, Present<Result>>;
  /** Like {@link leftJoin}, for the rows of both tables. */
  outerJoin<Other, Result>(
    name: string,
    other: Table<Key, Other>,
    joiner: Join<Key, Value | null, Other | null, Result>,
    options?: StoreOptions<Result>,
  ): StoredTable<Key, Present<Result>>;
}

/**
 * A table that is grouped for aggregation. When a row changes, its old value is subtracted from its old group, and then its new value is
 * added to its new group.
 */
export interface GroupedTable<Key, Value> {
  /** Counts the rows of each group. A group that has lost all its rows stays, with the count 0. */
  count(name: string): StoredTable<Key, number>;
  aggregate<Result>(
    name: string,
    aggregation: Aggregation<Key, Value, Result> & { readonly subtract: Aggregation<Key, Value, Result>['add'] } & StoreOptions<Result>,
  ): StoredTable<Key, Result>;
}

/** A table with a store. Return it from the topology's function to query it. */
export interface StoredTable<Key, Value> extends Table<Key, Value> {
  readonly [queried]?: { readonly rows: [Key, Value] };
}

/** The results of windows. Return it from the topology's function to query it. */
export interface WindowedTable<Key, Value> extends Table<Windowed<Key>, Value> {
  readonly [queried]?: { readonly windows: [Key, Value] };
}

/** A table of which each instance has all rows. It is read before the instance starts its tasks, and then follows its topic. */
export interface GlobalTable<Key, Value> {
  /** The name of its topic. */
  readonly name: string;
  readonly [queried]?: { readonly rows: [Key, Value] };
}

export interface SourceTableOptions {
  /** The name of the store. Default: the topic's. */
  readonly name?: string | undefined;
  /**
   * Sends the rows through a topic, and compares their keys as decoded values. Use it if the producers write one key with different
   * bytes, in a format other than JSON. Default: false, except for keys in the schema registry.
   */
  readonly repartition?: boolean | undefined;
}

/** A topic that a topology can read with these key and value types, whatever types its producers send. */
type Readable<Key, Value> = Topic<string, Key, Value, never, never>;

/**
 * The methods with which a topology reads its input topics, as streams or tables. Each topic must exist. It is read from its beginning,
 * with `read_committed`.
 */
export interface Sources {
  stream<Key, Value>(topic: Readable<Key, Value>, options?: SourceOptions<Key, Value>): Stream<Key, Value>;
  /** Reads a topic as a table. A tombstone deletes its row, and a record without a key is a bad record. */
  table<Key, Value>(
    topic: Readable<Key, Value>,
    options?: SourceOptions<Present<Key>, Present<Value>> & TableOptions & SourceTableOptions,
  ): StoredTable<Present<Key>, Present<Value>>;
  globalTable<Key, Value>(topic: Readable<Key, Value>): GlobalTable<Present<Key>, Present<Value>>;
}
