/** Runs a topology with no broker and no waiting. It uses the same tasks and stores as an instance. */
import type { AsyncContexts } from '../base/async-context.ts';
import { FlotillaError } from '../base/errors.ts';
import type { Data, RecordHeader, SendableTopic, Topic } from '../client/index.ts';
import { checkFunction, checkOptions } from './dsl/graph.ts';
import { bytesOfData, MemoryRun, type WrittenRecord } from './memory-run.ts';
import { answer } from './query/answer.ts';
import { type QueriesOf, queriesOf } from './query/stores.ts';
import type { Definition } from './runtime/definition.ts';
import type { TaskCounts } from './task/task.ts';
import { keeperOf } from './topology/plan.ts';
import { countOf, type Duration, millisecondsOf, timestampOf } from './topology/quantities.ts';

export interface TestDriverOptions {
  /**
   * How many partitions each topic has, or some of them by name. With more than one, keys and event time behave as they do on a cluster.
   * Default: 1.
   */
  readonly partitions?: number | Readonly<Record<string, number>> | undefined;
  /** The clock at the start, in milliseconds since the epoch. `maxTimeAhead` applies only if it is set. Default: 0. */
  readonly now?: number | Date | undefined;
}

export interface TestInput<Key, Value> {
  readonly key?: Key | null | undefined;
  /** Null is a tombstone, whatever the topic's types say. */
  readonly value: Value | null;
  /** Default: the driver's clock. */
  readonly timestamp?: number | Date | undefined;
  readonly headers?: Readonly<Record<string, Data>> | undefined;
  /** Default: where the SDK puts the key, or 0 without one. */
  readonly partition?: number | undefined;
}

export interface TestOutput<Key, Value> {
  readonly key: Key;
  readonly value: Value | null;
  readonly timestamp: number;
  readonly headers: readonly RecordHeader[];
  readonly partition: number;
}

/**
 * Created by {@link StreamsApplication.test}. Each record is processed and committed before `send` returns. The driver caches nothing, so
 * a value that cannot be stored fails at once.
 */
export class TestDriver<Tables> {
  readonly stores: QueriesOf<Tables>;
  readonly #definition: Definition;
  readonly #run: MemoryRun;
  readonly #unread = new Map<string, WrittenRecord[]>();
  /** Set while {@link backlog} collects records. */
  #backlog: WrittenRecord[] | undefined;

  /** @internal use {@link StreamsApplication.test} */
  constructor(definition: Definition, options: TestDriverOptions | undefined, contexts: AsyncContexts) {
    const { partitions = 1, now } = checkOptions(options, ['partitions', 'now'], 'test');
    const given = (topic: string) => countOf(typeof partitions === 'object' ? (partitions[topic] ?? 1) : partitions, 'partitions', 1);
    this.#definition = definition;
    const written = (record: WrittenRecord) => {
      this.#unread.getOrInsert(record.topic, []).push(record);
    };
    this.#run = new MemoryRun(definition, {
      partitionsOf: given,
      nowMs: timestampOf(now ?? 0),
      hasClock: now !== undefined,
      cacheBytes: 0,
      contexts,
      written,
    });
    this.stores = queriesOf(definition.tables, {
      partitioningOf: (store) => keeperOf(this.#run.plan, store) ?? { partitions: 1 },
      ask: (query) => answer(this.#run.local(query.store, query.partition), query),
    }) as QueriesOf<Tables>;
  }

  /** The clock, in milliseconds since the epoch. */
  get now(): number {
    return this.#run.nowMs;
  }

  /** The records that all tasks have read, dropped for a null, found late, and skipped after an error, since the last {@link restart}. */
  get counts(): TaskCounts {
    return this.#run.counts;
  }

  /**
   * Puts records into a topic, and processes all that follows from them. Where a repartition merges partitions, the records of one call
   * are merged by their times. To send bytes that the serdes would refuse, define the topic again without them.
   * @throws {@link StepFailedError}; FlotillaError UNKNOWN_TOPIC_OR_PARTITION (the topology does not read the topic, or it lacks the
   *   partition)
   */
  send<Key, Value>(topic: SendableTopic<Key, Value>, ...records: readonly TestInput<Key, Value>[]): void {
    const { nodes, globals } = this.#definition.topology;
    if (!nodes.some(({ source }) => source?.topic === topic.name) && !globals.some((table) => table.topic === topic.name))
      throw new FlotillaError('UNKNOWN_TOPIC_OR_PARTITION', `The topology does not read ${topic.name}.`);
    const written = records.map((record) => this.#append(topic, record));
    const { usesWatermarks, orderedTopics } = this.#run.plan.timing;
    const mayMerge = orderedTopics.length > 0 || records.some(({ partition }) => partition !== undefined);
    if (this.#backlog !== undefined) for (const record of written) this.#backlog.push(record);
    else if (usesWatermarks && mayMerge) this.#run.processBacklog(written);
    else for (const record of written) this.#run.process(record);
  }

  /**
   * Collects what `fill` sends, and then processes it as an application does that finds all of it in its topics: by event time, whatever
   * the order of the calls.
   * @throws as {@link send}
   */
  backlog(fill: () => void): void {
    const outer = this.#backlog;
    const records = outer ?? [];
    this.#backlog = records;
    try {
      checkFunction(fill, 'backlog')();
    } finally {
      this.#backlog = outer;
    }
    if (outer !== undefined) return;
    this.#run.loadTables();
    this.#run.processBacklog(records);
  }

  /** Returns the records that the topology has written to a topic since the last call. A missing key or value is null. */
  read<Key, Value>(topic: Topic<string, Key, Value, never, never>): TestOutput<Key, Value>[] {
    return (this.#unread.get(topic.name)?.splice(0) ?? []).map((record) => {
      const decode = (part: 'key' | 'value') => (record.decoded ? record.decoded[part] : record[part] && topic[part].decode(record[part]));
      const { timestamp, headers, partition } = record;
      return { key: decode('key') as Key, value: decode('value') as Value, timestamp, headers, partition };
    });
  }

  /** Moves the clock. Wall-clock timers fire, async calls time out, unmatched records come, and with `idleAfter` stream time follows. */
  advanceClock(duration: Duration): void {
    this.#run.advanceClock(millisecondsOf(duration, 'The duration'));
  }

  /** Moves stream time forward to a time in milliseconds since the epoch, in all tasks. Windows close as if a record had come. */
  advanceStreamTime(time: number | Date): void {
    this.#run.advanceStreamTime(timestampOf(time));
  }

  /**
   * Resolves when the calls of all `mapAsync` steps have ended and their results are processed. A call that waits for its retry has not
   * ended, so this stays pending until {@link advanceClock} lets the retry run.
   */
  settled(): Promise<void> {
    return this.#run.settled();
  }

  /** Starts all tasks again from their stored state, as after a crash. */
  restart(): void {
    this.#run.restart();
  }

  #append<Key, Value>(topic: SendableTopic<Key, Value>, record: TestInput<Key, Value>): WrittenRecord {
    const { key = null, value, timestamp = this.#run.nowMs, headers = {}, partition } = record;
    const encode = (part: 'key' | 'value', given: unknown) =>
      given === null ? null : (topic[part].registry ?? topic[part]).encode(given as never);
    const isTyped = topic.key.registry !== undefined || topic.value.registry !== undefined;
    if (partition !== undefined && countOf(partition, 'partition', 0) >= this.#run.partitionsOf(topic.name))
      throw new FlotillaError('UNKNOWN_TOPIC_OR_PARTITION', `${topic.name} has no partition ${partition}. Pass more partitions to test().`);
    return this.#run.append({
      topic: topic.name,
      key: encode('key', key),
      value: encode('value', value),
      timestamp: timestampOf(timestamp),
      partition,
      headers: Object.entries(headers).map(([name, data]) => ({ key: name, value: bytesOfData(data) })),
      ...(isTyped && { typed: { topic: topic as Topic, key, value } }),
    });
  }
}
