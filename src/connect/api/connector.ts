/** Sources and sinks. docs/connect/writing-connectors.md is the guide. */
import type { Clock, Logger } from '../../base/environment.ts';
import type { DecodedBatch, KafkaFetch } from '../../client/index.ts';
import type { Destination, Position } from './destination.ts';
import type { Loss } from './loss.ts';
import type { PluginDefinition } from './plugin.ts';
import type { ConnectRecord, SinkRecord, SourceRecord, Struct } from './record.ts';
import type { ResyncNotice, ResyncSupport, SinkResync } from './resync.ts';
import type { ConfigOf, Findings, Problem, RawConfig, Settings } from './settings.ts';
import type { Signal, SnapshotProgress } from './signals.ts';
import type { System } from './system.ts';
import type { SourceTable, TableCopy } from './verify.ts';

/** What the worker gives a connector's code: its configuration, a logger, and access to files and hosts. */
export interface Context<Config> extends System {
  /** The connector's name. */
  readonly name: string;
  readonly config: Config;
  /** The topics that a sink reads, from its configuration key `topics`. Empty if the connector has a transform, which might rename them. */
  readonly topics: readonly string[];
  /** Fires when the work must end. Pass it to everything that waits. */
  readonly signal: AbortSignal;
  /** A logger that hides the configuration's secrets. */
  readonly log: Logger;
  /**
   * Shows a warning in the status, and logs it once. It remains until a call with the same `id` replaces it or clears it with undefined, or
   * until a user restarts, stops or changes the connector. It survives an outage, a pause and a move to another worker. It has no effect in
   * a preview or in `validate`, which returns its warnings.
   */
  warn(id: string, message: string | undefined): void;
  /**
   * Counts data that is not delivered, for the cluster's health. The count outlasts restarts, changes and moves. It is stored before any
   * later batch of a source, and before a sink's records are acknowledged. It has no effect in a preview or in `validate`.
   */
  reportLoss(loss: Loss): void;
  readonly clock: Clock;
  /** Waits for this many milliseconds. @throws when {@link signal} fires. Do not catch that error. */
  sleep(ms: number): Promise<void>;
  /**
   * Waits for a client library that has no timeout of its own. `place` names the other system, such as `Redis at cache:6379`.
   * @throws OutageError after `ms` milliseconds; as {@link sleep} does. Close the connection then, because `answer` is still pending.
   */
  within<Result>(ms: number, place: string, answer: Promise<Result>): Promise<Result>;
  /** Waits for something that takes no signal, without a limit. @throws as {@link sleep} does */
  abortable<Result>(work: Promise<Result>): Promise<Result>;
}

export interface RetryOptions {
  /** The first wait in milliseconds. It doubles up to `errors.retry.delay.max.ms`. Default: 250. */
  readonly backoffMs?: number | undefined;
}

export interface TaskContext<Config> extends Context<Config> {
  /** This task's number, from 0. */
  readonly task: number;
  /** The part of the work that this task does: its element of the list that the connector's `tasks` function returned. */
  readonly share: RawConfig;
  /**
   * Calls `work` until it does not throw an outage, with back-off. The status shows the outage meanwhile. An outage that is thrown outside
   * of this call is waited out too, but the task then starts again from its stored offsets.
   */
  retry<Result>(work: () => Promise<Result>, options?: RetryOptions): Promise<Result>;
}

export interface SourceContext<Config> extends TaskContext<Config> {
  /** Returns the offset that was stored for a part of the source when this task started, or undefined if there is none. */
  offset(partition: Struct): Struct | undefined;
  /** Returns all offsets that were stored when this task started. */
  offsets(): readonly { readonly partition: Struct; readonly offset: Struct }[];
  /** Tells the status how many milliseconds the task is behind its source. */
  reportLag(ms: number): void;
  /** Shows the progress of the snapshots that signals have requested. The status lists the first 40. */
  reportSnapshots(snapshots: readonly SnapshotProgress[]): void;
  /**
   * Returns the signals (requests that users sent to this source, such as for a snapshot) that have arrived since the last call, in order.
   * It does not wait for any. Only task 0 gets them. After a restart a signal is delivered again, unless a stored batch has named it or a
   * later signal as `takenSignal`.
   */
  signals(): Promise<readonly Signal[]>;
  /** Returns the signals that no batch had taken when this task started, and all later ones. It does not change what `signals` returns. */
  pendingSignals(): Promise<readonly Signal[]>;
  /** Lets the source create topics and move consumer groups' offsets in the worker's own cluster. Undefined during a preview. */
  readonly destination: Destination | undefined;
  /** Lets a source of change events delete the keys that a new snapshot lacks. Undefined during a preview. */
  readonly resyncs: ResyncSupport | undefined;
  /** Decodes record batches that another cluster has sent. See `Client.decodeKafkaFetch`. */
  decodeKafkaFetch(fetched: KafkaFetch): Iterable<DecodedBatch>;
}

/** The context for reading a source's table. `offsets` returns those that were stored when the table was opened. */
export type SourceTableContext<Config> = Context<Config> & Pick<SourceContext<Config>, 'offsets'>;

/** A partition that a sink reads, as in `record.origin`. */
export type SinkPartition = Omit<Position, 'offset'>;

/** The records of one partition that a sink has accepted and not yet stored. `offset` is that of the first. */
export interface Held extends Position {
  readonly records: number;
}

/** A topic to which a sink writes reports. The worker creates it if it is missing. */
export interface ReportTopic {
  /** The configuration key that names the topic. */
  readonly key: string;
  readonly name: string;
  /** The number of partitions, if the worker creates the topic. Default: the cluster's. */
  readonly partitions?: number | undefined;
  /** The replication factor, if the worker creates the topic. Default, and with a number below 1: the cluster's. */
  readonly replicas?: number | undefined;
}

/** What became of a record, such as the other system's answer. The worker hides the configuration's secrets in the value and headers. */
export interface Report {
  /** The record's position and timestamp go into the headers `input_record_offset`, `_timestamp`, `_partition` and `_topic`. */
  readonly record: SinkRecord;
  readonly key: string | null;
  readonly value: string | null;
  /** Further headers for the report. Default: none. */
  readonly headers?: Readonly<Record<string, string | null>> | undefined;
}

/**
 * A set of texts that a sink's tasks share, for what the other system cannot store. It outlives restarts, a reset of the offsets, and the
 * connector itself. Nothing removes a note, so keep them few and short, and put no record's data into them.
 */
export interface SinkNotes {
  /** Whether this task has added a note, or has seen it at its last {@link refresh}. */
  has(text: string): boolean;
  /** Reads the notes of earlier and other tasks. @throws an outage */
  refresh(): Promise<void>;
  /** Stores those of the notes that are new. @throws an outage */
  add(texts: readonly string[]): Promise<void>;
}

export interface SinkContext<Config> extends TaskContext<Config> {
  /**
   * Rejects one record as bad. With `errors.tolerance=all` it is skipped and becomes a dead letter.
   * @throws otherwise, and if `error` is an outage, a `LoginError` or an `InvariantError`. Do not catch that error.
   */
  reject(record: SinkRecord, error: Error): void;
  /**
   * Skips a record as {@link reject} does with `errors.tolerance=all`, whatever that key says, and even for an outage or a `LoginError`.
   * Use it where one of the sink's own keys asks to skip bad records.
   * @throws InvariantError if `error` is one or was caused by one
   */
  skip(record: SinkRecord, error: Error): void;
  /**
   * Counts a valid record of this `write` that the configuration leaves out, such as a tombstone. It does not become a dead letter. `cause`
   * is a fixed sentence that names the key.
   */
  ignore(record: SinkRecord, cause: string): void;
  /**
   * Returns the id of the topic that a record of this `write` was read from. A topic that is created again has another id, and its offsets
   * begin again at 0. So a sink that recognizes repeats by their offsets must store the id with them.
   */
  topicId(origin: SinkPartition): string;
  /**
   * Whether a source of this cluster that has a `topic.prefix` has written to a topic. Flotilla's sources of change events report their
   * stale tables themselves, so a sink need not guess. A source's first record shows here after about a second.
   */
  hasChangeSource(topic: string): Promise<boolean>;
  /** Returns a 32-bit checksum of a record of this `write`, as the topic has it. No converter or transform changes it. */
  checksum(record: SinkRecord): number;
  /**
   * Checks whether a record that the sink stored earlier has since been discarded from its partition by a restore or a recovery. New
   * records then reuse its offsets, so a sink that skips repeats by offset must first ask about its last stored record. The partition must
   * be one of this `write`.
   *
   * The result is true only on proof: the partition ends before the record, or has a record with another `checksum` at that offset. It is
   * false if retention or compaction has removed the offset.
   * @throws an outage if the cluster does not answer
   */
  isDiscarded(stored: Position, checksum: number | undefined): Promise<boolean>;
  /**
   * Reads a partition again, from `start` to before the offset `end`, and yields the records as `write` would get them. It leaves out those
   * that are deleted or cannot be converted. The topic must be one of this `write`.
   * @throws an outage
   */
  readAgain(start: Position, end: number): AsyncIterable<SinkRecord>;
  /**
   * Returns the offsets before which the connector's tasks have acknowledged a topic's records, by partition.
   * @throws an outage
   */
  acknowledged(topic: string): Promise<ReadonlyMap<number, number>>;
  readonly notes: SinkNotes;
  /**
   * A text that describes how records are prepared before they reach the sink: the isolation level, the converters and the transforms. If
   * the text changes, the same offsets may bring different records. It leaves out passwords, but may have the values of placeholders, so
   * store only a hash of it.
   */
  readonly conversion: string;
  /** The id of the worker's cluster, as 32 hex digits. Connectors of different clusters may have the same name. */
  readonly clusterId: string | undefined;
  /** Whether a partition of this `write` has moved to another task. Ask before you overwrite what that task may have written. */
  isStale(): boolean;
  /** Counts records as skipped that the other system accepted and then dropped, without saying which. To give a cause, use `reportLoss`. */
  countSkipped(records: number): void;
  /**
   * Stores reports in one of the sink's `reportTopics`, with the owner's rights. Await it in `write`: each record then has its report
   * before it is acknowledged. A record that comes again is reported again.
   * @throws an outage; ConnectorError if the topic refuses a report
   */
  report(topic: string, reports: readonly Report[]): Promise<void>;
}

/** The records and the offset are stored together or not at all. A batch may have no records, and it may have no offset. */
export interface SourceBatch {
  readonly records: readonly SourceRecord[];
  /** Names a part of the source, such as `{ filename: 'orders.txt' }`. Default: `{}`. */
  readonly partition?: Struct | undefined;
  /** Where to resume in that part after these records, such as `{ position: 1024 }`. It is stored as JSON. Null removes the offset. */
  readonly offset?: Struct | null | undefined;
  /** The offsets of other parts, which are stored together with this batch. Null removes one. */
  readonly otherOffsets?: readonly { readonly partition: Struct; readonly offset: Struct | null }[] | undefined;
  /**
   * The id of the last signal (a user's request, such as for a snapshot) whose effect this batch's offsets include. That signal and earlier
   * ones are not delivered again.
   */
  readonly takenSignal?: string | undefined;
  /**
   * The resync that this batch ends. The worker stores the notice with the batch, and hands it to the topic's sinks that have a `sweep`. It
   * never goes into the topic itself.
   */
  readonly resynced?: ResyncNotice | undefined;
  /** Called once the batch is stored, in the order of the batches. Acknowledge it to the other system here. */
  readonly onStored?: (() => void | Promise<void>) | undefined;
  /** Called before `onStored` with the position of the batch's first record, and the number of stored records. Not called if that is 0. */
  readonly onPlaced?: ((first: Position, records: number) => void) | undefined;
}

interface ConnectorDefinition<Declared extends Settings> extends PluginDefinition<Declared> {
  /**
   * `exactly-once`: a source can be read again from an offset, or a sink makes repeats harmless. Use a function if that depends on the
   * configuration. Default: `at-least-once`.
   */
  readonly guarantee?: Guarantee | ((config: ConfigOf<Declared>) => Guarantee);
  /** The converters that replace the worker's, such as `{ value: 'ByteArrayConverter' }`. A configuration can still name others. */
  readonly converters?: { readonly key?: string; readonly value?: string; readonly header?: string };
  /**
   * Checks what the keys cannot check one by one. It runs if each key is right, and has 10 seconds. An outage is only a warning.
   * A list stands for `{ problems }`, and a `ConnectorError` for one problem.
   */
  validate?(context: Context<ConfigOf<Declared>>): readonly Problem[] | Findings | Promise<readonly Problem[] | Findings>;
  /**
   * Returns the resources that this connector needs exclusively, such as a replication slot. Its configuration is refused if another
   * connector of the cluster claims the same resource.
   */
  claims?(config: ConfigOf<Declared>, name: string, maxTasks: number): readonly Claim[];
  /**
   * Divides the work among at most `maxTasks` tasks. Each returned object becomes one task's `context.share`. These objects are stored and
   * shown to users, so keep secrets out of them. Default: one task for a source, and `maxTasks` for a sink.
   */
  tasks?(context: Context<ConfigOf<Declared>>, maxTasks: number): readonly RawConfig[] | Promise<readonly RawConfig[]>;
  /** How often to call `tasks` again, in milliseconds. If its result changes, all tasks start again. Default: never. */
  tasksIntervalMs?(config: ConfigOf<Declared>): number | undefined;
}

/** A resource that only one connector of the cluster may use, such as a client id or a replication slot. */
export interface Claim {
  /** The configuration key to change if another connector has the same claim. */
  readonly key: string;
  /** Describes the resource, such as `the client id orders at broker:1883`. Claims are compared by this text. */
  readonly what: string;
}

export type Guarantee = 'exactly-once' | 'at-least-once';

/**
 * What a record of a table is. A `row` has the whole row and a key that no other row has, so it replaces the earlier records of that key. A
 * `delete` removes its key's row. A `change` is any other record of a table, such as one without a key, or with only the changed fields.
 */
export type RowKind = 'row' | 'delete' | 'change';

export interface SourceDefinition<Declared extends Settings = Settings> extends ConnectorDefinition<Declared> {
  readonly kind: 'source';
  /** Reads from the stored offsets. The worker stops calling `next` while its backlog is full. Release resources in `finally`. */
  read(context: SourceContext<ConfigOf<Declared>>): AsyncIterable<SourceBatch>;
  /**
   * Says what a record is before the transforms, or returns undefined if it belongs to no table. The worker compacts a topic that has only
   * rows and deletes, and lifts the retention of a table's other topics. Records with one topic and one key schema must not be both rows
   * and changes, because the worker stops asking about them. Default: the source has no tables.
   */
  describeRow?(record: ConnectRecord, config: ConfigOf<Declared>): RowKind | undefined;
  /** Whether `tasks` and `read` change nothing in the other system, so that a preview may take a first record. Default: false. */
  canPreview?(config: ConfigOf<Declared>): boolean;
  /**
   * Opens a captured table for `flotilla connect verify`. `name` is as the user gave it. Default: the source has no tables to verify.
   * @throws ConnectorError if there is no such table
   */
  openTable?(context: SourceTableContext<ConfigOf<Declared>>, name: string): Promise<SourceTable>;
  /** Returns what is wrong with an offset that a user wants to set, or undefined if it is right. */
  checkOffset?(partition: Struct, offset: Struct, config: ConfigOf<Declared>): string | undefined;
  /** Returns why a signal that a user sends is refused, or undefined if it is right. Default: the source takes no signals. */
  checkSignal?(signal: Signal, config: ConfigOf<Declared>): string | undefined;
}

export interface SinkDefinition<Declared extends Settings = Settings, State = unknown> extends ConnectorDefinition<Declared> {
  readonly kind: 'sink';
  /**
   * Whether the sink keeps a row for each key. Its records then have `isRekeyed`, and the decimals that a source has written as base64
   * without a schema are decimals again. Default: true if the sink has a `sweep`.
   */
  readonly keepsTables?: boolean;
  /** Whether such a sink stores a row as JSON text. A view's row then gets no schema, and so stays as its topic has it. Default: false. */
  readonly storesJson?: boolean;
  /** The most records in one call of `write`. The worker never waits to fill a batch. Default: 500. */
  batchSize?(config: ConfigOf<Declared>): number;
  /** The topics for `context.report`. `name` is the connector's. A configuration is refused if the sink would read one of them. */
  reportTopics?(config: ConfigOf<Declared>, name: string): readonly ReportTopic[];
  /** Opens the tables that the sink writes `sample` to, for `flotilla connect verify`. Default: the sink keeps no tables to verify. */
  openCopies?(context: Context<ConfigOf<Declared>>, sample: SinkRecord): Promise<readonly TableCopy[]>;
  /** Connects. The result is passed to `write`, `flush` and `close`. */
  open?(context: SinkContext<ConfigOf<Declared>>): State | Promise<State>;
  /**
   * Resolves once the other system has the records durably. Calls do not overlap, and each partition's records come in order. After a
   * failure, records come again.
   */
  write(records: readonly SinkRecord[], context: SinkContext<ConfigOf<Declared>>, state: State): void | Promise<void>;
  /**
   * If a sink has this, `write` may only collect the records, and this makes them durable. The worker calls it when it has no more records
   * at hand, and at the latest after 8 MiB. Only `write` can reject a record.
   */
  flush?(context: SinkContext<ConfigOf<Declared>>, state: State): void | Promise<void>;
  /**
   * Returns the records that the sink has accepted but not yet stored, for each partition. If a sink has this method, `flush` may keep
   * records back, as for a file that is not full. The worker calls it after each flush, and commits no offset past those records. While
   * there are any, the worker calls `flush` twice a second, even without new records.
   */
  held?(state: State): Iterable<Held>;
  /**
   * Called when the task is about to fail because of a bad record, which may have interrupted a `write`. Store all records before the bad
   * one, so that the user can move the offset past it. If a sink lacks this method, the task's error says from which offset on records may
   * not have been stored.
   */
  drain?(context: SinkContext<ConfigOf<Declared>>, state: State): unknown;
  /**
   * Called after a source has resynced one of the sink's topics, for a sink that keeps a copy of a table. The topic's retention may have
   * removed keys that the copy still has, so the source's sweep cannot delete them. Collect the ids of the records of `resync.read()`, as
   * in a `KeySet`, and delete every row with another id. Calls do not overlap with `write`. The worker calls it again after a failure or a
   * crash, until it has resolved once. Only task 0 is called, after all tasks have stored the records up to the notice's end.
   */
  sweep?(resync: SinkResync, context: SinkContext<ConfigOf<Declared>>, state: State): void | Promise<void>;
  /**
   * If true, `sweep` runs while `write` continues, so that a large table does not hold up the others. A `ConnectorError` that it throws
   * then becomes a warning instead of failing the task, and the worker calls it again a minute later. Default: false.
   */
  readonly sweepsWhileWriting?: boolean;
  /** Called when the task loses a partition. Drop its held records, because they are delivered again, here or in another task. */
  release?(partition: SinkPartition, state: State): void;
  close?(state: State): void | Promise<void>;
}

/**
 * Defines a source connector. Export it from a module in the worker's `plugin.path`.
 *
 * ```ts
 * export default defineSource({
 *   name: 'counter',
 *   doc: 'Counts the seconds.',
 *   guarantee: 'exactly-once',
 *   config: { topic: { type: 'string', doc: 'The topic to write to.' } },
 *   async *read({ config, offset, sleep }) {
 *     for (let count = Number(offset({})?.count ?? 0) + 1; ; count++) {
 *       yield { records: [{ topic: config.topic, value: { count } }], offset: { count } };
 *       await sleep(1_000);
 *     }
 *   },
 * });
 * ```
 */
export function defineSource<const Declared extends Settings>(
  definition: { readonly config: Declared } & Omit<SourceDefinition<NoInfer<Declared>>, 'kind' | 'config'>,
): SourceDefinition<Settings> {
  return { ...definition, kind: 'source' } as unknown as SourceDefinition;
}

/** Defines a sink connector. Export it from a module in the worker's `plugin.path`. */
export function defineSink<const Declared extends Settings, State = undefined>(
  definition: { readonly config: Declared } & Omit<SinkDefinition<NoInfer<Declared>, State>, 'kind' | 'config'>,
): SinkDefinition<Settings> {
  return { ...definition, kind: 'sink' } as unknown as SinkDefinition;
}
