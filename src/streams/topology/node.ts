/** A topology as a graph of nodes, and what a node's operator and its task expect of each other. */
import type { InContext } from '../../base/async-context.ts';
import type { Environment } from '../../base/environment.ts';
import type { Data, RecordHeader, Topic } from '../../client/index.ts';
import type { TopicKeys } from '../state/json-keys.ts';
import type { Counter, Store } from '../state/store.ts';
import type { ValueGuard } from '../state/value-guard.ts';
import type { Item } from './item.ts';

/** A record as a task reads it. */
export interface SourceRecord {
  /** The record's partition, if it may differ from the task's: in a copy of a topic, and in a run in memory. */
  readonly partition?: number | undefined;
  readonly offset: number;
  readonly timestamp: number;
  readonly key: Uint8Array | null;
  readonly value: Uint8Array | null;
  readonly headers: readonly RecordHeader[];
  /** True for a table's record that is processed before a stream's earlier records (see `InputTiming.readsAhead`). */
  readonly isAhead?: boolean | undefined;
  /** Set if the topic has a registry serde, which only a consumer can decode. Each field throws if it is invalid. */
  readonly decoded?: { readonly key: unknown; readonly value: unknown; detach?(): void } | undefined;
}

/** A record that a task writes. */
export interface Output {
  readonly topic: string;
  readonly key: Data;
  readonly value: Data;
  readonly timestamp: number;
  readonly headers: readonly RecordHeader[];
  /** The partition to write to. Undefined leaves the choice to the producer. */
  readonly partition: number | undefined;
  /** Set if the topic has a registry serde, which only a producer can encode. `key` and `value` then lack their schema ids. */
  readonly typed?: { readonly topic: Topic; readonly key: unknown; readonly value: unknown };
  /** If this output is a copy of a record of a user's topic, that record. */
  readonly origin?: SourceRecord | undefined;
}

/** A row of a table, or the aggregate of a window, in memory. */
export interface Row {
  value: unknown;
  timestamp: number;
  /** The value as its codec writes it, if that is known already. */
  text: string | undefined;
  /**
   * The exact bytes of the row's key when the row was created, with one character for each byte. Undefined if they equal the key's
   * canonical bytes, as they do except for some JSON keys.
   */
  spelling?: string | undefined;
  /** How many bytes a large aggregate may grow before its size is checked again. It is not stored. */
  credit?: number | undefined;
}

/**
 * Looks up a row of a table. A table that keeps versions returns the one that was valid at `asOf`, and others ignore it.
 * @throws LATE if that version has been forgotten
 */
export type RowReader = (id: string, key: unknown, asOf?: number) => Row | undefined;

/** What a node does in one task. */
export interface Operator {
  /**
   * Processes one item. `input` is the index of the parent node that the item comes from. An operator must call the user's code before it
   * changes its state, so that a failure changes nothing.
   */
  process(item: Item, input: number): void;
  /** Looks up a row. Only the operators of tables have it. */
  readonly read?: RowReader;
  /** The operator's stream time, which also moves while the task is idle. It is -1 at first. */
  readonly time?: Counter;
  /** Does up to `limit` units of the work that is due, such as closing windows. Returns true if there may be more. */
  drain?(limit: number): boolean;
  /**
   * A lower bound for the stream time at which the next stored record becomes due. After `drain` has returned false, it is above `time`.
   */
  dueAt?(): number;
  /** The time on the wall clock before which no more work becomes due. */
  wakeAtMs?(): number;
  /** True while the operator holds records that {@link idle} could release. */
  readonly waitsForClock?: boolean;
  /** Tells the operator that its task had processed all its input at this time of a monotonic clock. See the option `quietAfter`. */
  idle?(nowMs: number, quietAfterMs: number): void;
  /** Passes on what the operator has collected in memory. The task calls it before each commit, for parents before their children. */
  flush?(): void;
  readonly calls?: AsyncCalls;
}

/** The state of an async step's calls, as its task sees it. */
export interface AsyncCalls {
  /** The number of calls whose results have not been passed on, and the most that there should be. */
  readonly pending: number;
  readonly maxPending: number;
  /**
   * The number of calls that wait only for the concurrency limit, and the most that should. Queuing more would not start them sooner, and
   * each commit would have to store their records.
   */
  readonly queued: number;
  readonly maxQueued: number;
  /** Returns the watermark of the oldest pending call's record, or undefined if there is none. */
  oldestWatermark(): number | undefined;
  /** The number of calls that have started at least once, and whose results have not been passed on. */
  readonly started: number;
  /**
   * Stops starting calls, to prepare for a close. A call still starts if a later call is already running, because results are forwarded in
   * order.
   */
  stopStarting(): void;
  /** After {@link stopStarting}, true while waiting can still bring results. */
  isFinishing(): boolean;
}

/** A node as it runs in one task: what its operator may use and call. */
export interface Step {
  readonly name: string;
  readonly partition: number;
  readonly environment: Environment;
  /** Fires when the task closes. */
  readonly signal: AbortSignal;
  /** The step's state store. Only a node whose {@link NodeSpec.layout} is set has one. */
  readonly store: Store;
  /** Checks that the values put into the store fit into its changelog. */
  readonly guard: ValueGuard;
  /** True if a later step reads the old values of rows, or keeps the values that it gets. They must then not change in place. */
  readonly needsOld: boolean;
  /** How long the step must keep the earlier versions of its rows for lookups. Undefined if none reads them. */
  readonly historyMs: number | undefined;
  /** How soon a replaced or deleted value must leave the state, by the clock. It may change, and is infinite if no topic says. */
  readonly erasureMs: number;
  /** True if a late record counts as a failed one here. See `Policies.lateErrors`. */
  readonly failsWhenLate: boolean;
  /** The input record that is being processed. Undefined during work that time has made due, such as closing windows. */
  readonly origin: SourceRecord | undefined;
  /** False if the plan needs no watermarks. Stream time is then the same as in Kafka Streams. */
  readonly usesWatermarks: boolean;
  /** The watermark of the items that the step receives now, and of those that it forwards. The two differ only in an async step. */
  readonly watermark: number;
  readonly outputWatermark: number;
  /** Returns the stream time to which an item with this timestamp advances the step. The watermark may limit it. */
  timeAt(timestamp: number): number;
  /** Returns whether a time is further ahead of the clock than `maxTimeAhead` allows. */
  isFarAhead(timestamp: number): boolean;
  /** Passes an item to the following steps. It throws only if the task must stop. */
  forward(item: Item): void;
  /** Returns the later of a record's timestamp and a row's. The row's is ignored if an output topic would refuse it. */
  laterOf(timestamp: number, row: Row | undefined): number;
  /** Adds a record to the task's outputs. Throws if the topic would refuse it. */
  send(output: Output): void;
  /**
   * Does the operator's work that time has made due, such as closing windows. If there is too much for one call, the task does the rest
   * before its next record.
   */
  drain(): void;
  /** Runs a piece of due work in an asynchronous context of its own. During due work, {@link forward} does that by itself. */
  isolate(work: () => void): void;
  /** Starts an async call in an asynchronous context of its own. */
  readonly inCallContext: InContext;
  /** Tells the task, from a callback, that work has become due. */
  wake(): void;
  /** Reports a failed item, and applies the `onError` policy. It throws if that policy is `fail`. `attempts` defaults to 1. */
  failed(error: unknown, item: Item, attempts?: number): void;
  /** Reports a late item, and applies the `onLate` policy. It throws if that policy is `fail`. */
  late(item: Item): void;
  /** Counts an item as late, although the step still processes it. No policy applies. */
  countLate(): void;
  /** Counts a record that is dropped because its key or value is null. */
  dropped(): void;
  readerOf(table: Node): RowReader;
  /** Returns the encoded value of a global table's row, given its encoded key. */
  globalText(table: string, id: string): string | undefined;
  partitionsOf(topic: string): number;
  /** Returns the partition of a repartition topic that has the state for this key. */
  partitionOf(topic: string, key: Uint8Array): number;
  /** Returns a value that all tasks of the instance share for this node. The first call creates it. */
  shared<Value>(create: () => Value): Value;
}

/** Fetches what is needed to decode these records, such as their schemas. Returns undefined if nothing is missing. */
export type Loader = (records: readonly SourceRecord[], signal: AbortSignal) => Promise<unknown> | undefined;

/** How a source node reads its topic. */
export interface Source {
  readonly topic: string;
  /** The topic's definition, if it has a schema registry serde. Only the consumer can then decode its records. */
  readonly registryTopic?: Topic | undefined;
  readonly isTable?: boolean;
  /** True if the item's time is not the record's timestamp. */
  readonly hasOwnTime?: boolean;
  /** Returns true for a record that must be processed before those of other inputs, whatever its time. It moves no watermark. */
  readonly isFirst?: ((record: SourceRecord, partition: number) => boolean) | undefined;
  /** Returns a promise if something must be fetched before these records can be read, such as their schemas. */
  readonly load?: Loader | undefined;
  /** Returns the bytes that are hashed to choose the partition of a key's state. Absent if the key's own bytes are hashed. */
  readonly partitionKeyOf?: ((key: Uint8Array) => Uint8Array) | undefined;
  /** Set if the records without a key share a state: the bytes that are hashed to choose its partition. */
  readonly keylessKey?: Uint8Array | undefined;
  /** Decodes a record. Returns undefined if it is dropped, and throws if it is invalid. */
  read(record: SourceRecord, needsId: boolean, partition: number): Item | undefined;
}

/** How a node depends on event time. */
export interface TimeUse {
  /** True if the node can reject a record as late. */
  readonly canBeLate: boolean;
  /** True if the node holds records back, and forwards them when they become due. Its operator then has `dueAt`. */
  readonly holdsRecords?: boolean;
  /** How far the timestamp of a result can be behind the stream time at which it comes. Default: 0. */
  readonly delayMs?: number;
  /**
   * True if a window that closes at a stream time also accepts records with exactly that time. It must then wait for the next millisecond.
   */
  readonly includesEnd?: boolean;
  /** True if the user's code chooses the timestamps of its results. */
  readonly setsTimestamps?: boolean;
}

/** A sink whose partitions must each be in the order of event time, because another topology may read them. */
export interface OrderedSink {
  readonly isTable: boolean;
  /**
   * What keys the output records have: `none` if they have no keys, `kept` if they have the same key bytes by which their input was
   * assigned to a task, and otherwise `new`.
   */
  readonly keys: 'none' | 'kept' | 'new';
  /** Returns the part of a key that chooses its partition. */
  partitionKeyOf(key: Uint8Array): Uint8Array;
}

/** Describes one step of a topology: its inputs, its state, its use of time, and how to create its operator in a task. */
export interface NodeSpec {
  /** The method that made the node, such as `filter`. */
  readonly kind: string;
  readonly name?: string;
  readonly parents: readonly Node[];
  /** The tables that the node looks up, but whose changes it does not receive. They run in the same task. */
  readonly tables?: readonly Node[];
  /** Set if the node looks up the rows of its records' times: how long `tables` must keep the earlier versions of their rows. */
  readonly historyMs?: number | undefined;
  /** True if `historyMs` is the default, so that nobody has agreed to lose the records that are older. */
  readonly isHistoryImplied?: boolean;
  /** The name of the global table that the node reads. */
  readonly global?: string;
  /**
   * Describes the format of the node's store, if it has one. The store has the node's name, and only a node with the same layout can reuse
   * it.
   */
  readonly layout?: string;
  /**
   * The names of the stores and topics (see {@link topicMirror}) from which this node's store is derived, and whose every change it must
   * have seen. The node therefore cannot be added to an application in which they already exist.
   */
  readonly mirrors?: readonly string[];
  readonly usesOld?: boolean;
  readonly time?: TimeUse | undefined;
  /** True if the node's store ends up the same in whatever order the records of different partitions arrive. */
  readonly ignoresOrder?: boolean;
  /** True if the node makes async calls. Its operator then has `calls`. */
  readonly isAsync?: boolean;
  readonly source?: Source;
  /** The topic that the node writes. */
  readonly sink?: string;
  /** Set if the node writes its sink in the order of event time. A topology has at most one such sink. */
  readonly ordered?: OrderedSink | undefined;
  create(step: Step): Operator;
}

/** Returns the name that stands for a topic in {@link NodeSpec.mirrors}. It contains a space, so no store has that name. */
export function topicMirror(topic: string): string {
  return `topic ${topic}`;
}

/** A step of a topology, after it was added to the graph. */
export interface Node extends NodeSpec {
  /** The node's position in the topology's list. Its parents and tables have lower indexes. */
  readonly index: number;
}

/** How an instance reads a global table's topic into its local store. */
export interface GlobalSource {
  readonly name: string;
  readonly topic: string;
  readonly registryTopic: Topic | undefined;
  /** The name of the table's local store on an instance's disk. */
  readonly localName: string;
  /** Returns the row that a record sets or deletes, or undefined if it has no key. Throws if it is invalid. */
  changeOf(record: SourceRecord): { readonly key: string; readonly value: string | null } | undefined;
}

/** An application's steps as a graph, before it is divided into tasks. */
export interface Topology {
  readonly application: string;
  readonly topicKeys: TopicKeys;
  readonly nodes: readonly Node[];
  readonly globals: readonly GlobalSource[];
  /** The topics between its sub-topologies, with their partition counts if the user chose them. */
  readonly repartitions: ReadonlyMap<string, number | undefined>;
  /** The `max.message.bytes` with which its changelogs are created. Default: the cluster's. */
  readonly maxChangelogBytes?: number | undefined;
}
