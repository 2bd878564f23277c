/** Runs a topology with no broker and no waiting. It uses the same tasks and stores as an instance. */
import { must } from '../base/assert.ts';
import { copyOf } from '../base/bytes.ts';
import { type Environment, silentLogger, type Timer } from '../base/environment.ts';
import { FlotillaError } from '../base/errors.ts';
import { streamsNames } from '../base/streams-state.ts';
import { type Data, partitionForKey, type RecordHeader, type SendableTopic, type Topic } from '../client/index.ts';
import { checkOptions } from './dsl/graph.ts';
import { answer, GLOBAL } from './query/answer.ts';
import { type QueriesOf, queriesOf } from './query/stores.ts';
import { globalChange } from './runtime/globals.ts';
import type { Definition } from './runtime/instance.ts';
import { localNameOf } from './runtime/local-state.ts';
import { MemoryDisk } from './state/disk.ts';
import { LocalStore } from './state/local-store.ts';
import { Cache } from './state/store.ts';
import { IdleClock } from './task/idle-clock.ts';
import { Task, type TaskCounts } from './task/task.ts';
import type { Output, SourceRecord } from './topology/node.ts';
import { type Plan, planOf, type TaskId, tasksOf } from './topology/plan.ts';
import { countOf, type Duration, millisecondsOf, timestampOf } from './topology/quantities.ts';

export interface TestDriverOptions {
  /**
   * How many partitions each topic has, or some of them by name. With more than one, a missing key shows as it would in use. Default: 1.
   */
  readonly partitions?: number | Readonly<Record<string, number>> | undefined;
  /** The clock at the start, in milliseconds since the epoch. Default: 0. */
  readonly now?: number | Date | undefined;
}

export interface TestInput<Key, Value> {
  readonly key?: Key | null | undefined;
  /** Null is a tombstone, whatever the topic's types say. */
  readonly value: Value | null;
  /** Default: the driver's clock. */
  readonly timestamp?: number | Date | undefined;
  readonly headers?: Readonly<Record<string, Data>> | undefined;
}

export interface TestOutput<Key, Value> {
  readonly key: Key;
  readonly value: Value | null;
  readonly timestamp: number;
  readonly headers: readonly RecordHeader[];
  readonly partition: number;
}

interface Running {
  readonly id: TaskId;
  readonly task: Task;
  readonly idleClock: IdleClock;
}

type Written = SourceRecord & { readonly topic: string; readonly partition: number };

const encoder = new TextEncoder();
const bytesOf = (data: Data) => (typeof data === 'string' ? encoder.encode(data) : data && copyOf(data));

/**
 * Created by {@link StreamsApplication.test}. Each record is processed and committed before `send` returns. The driver caches nothing, so
 * a value that cannot be stored fails at once.
 */
export class TestDriver<Tables> {
  readonly stores: QueriesOf<Tables>;
  readonly #definition: Definition;
  readonly #plan: Plan;
  readonly #partitionsOf: (topic: string) => number;
  readonly #disk = new MemoryDisk();
  readonly #locals = new Map<string, LocalStore>();
  readonly #unread = new Map<string, Written[]>();
  readonly #offsets = new Map<string, number>();
  readonly #timers = new Set<{ readonly atMs: number; readonly run: () => void }>();
  #running: Running[] = [];
  #nowMs: number;
  #woken: (() => void) | undefined;

  /** @internal use {@link StreamsApplication.test} */
  constructor(definition: Definition, options: TestDriverOptions | undefined) {
    const { partitions = 1, now = 0 } = checkOptions(options, ['partitions', 'now'], 'test');
    const given = (topic: string) => countOf(typeof partitions === 'object' ? (partitions[topic] ?? 1) : partitions, 'partitions', 1);
    this.#definition = definition;
    this.#nowMs = timestampOf(now);
    this.#plan = planOf(definition.topology, (topic) => (definition.topology.repartitions.has(topic) ? undefined : given(topic)));
    this.#partitionsOf = (topic) => this.#plan.partitions.get(topic) ?? given(topic);
    this.stores = queriesOf(definition.tables, {
      partitionsOf: (store) => this.#partitionsOf(streamsNames.changelog(definition.topology.application, store)),
      ask: (query) => answer(this.#local(query.store, query.partition), query),
    }) as QueriesOf<Tables>;
    this.restart();
  }

  /** The clock, in milliseconds since the epoch. */
  get now(): number {
    return this.#nowMs;
  }

  /** The records that all tasks have read, dropped for a null, found late, and skipped after an error, since the last {@link restart}. */
  get counts(): TaskCounts {
    const sum = (name: keyof TaskCounts) => this.#running.reduce((total, { task }) => total + task.counts[name], 0);
    return { records: sum('records'), dropped: sum('dropped'), late: sum('late'), failed: sum('failed') };
  }

  /**
   * Puts records into a topic, and processes all that follows from them. To send bytes that the serdes would refuse, define the topic again
   * without them.
   * @throws {@link StepFailedError}; FlotillaError UNKNOWN_TOPIC_OR_PARTITION (the topology does not read the topic)
   */
  send<Key, Value>(topic: SendableTopic<Key, Value>, ...records: readonly TestInput<Key, Value>[]): void {
    const { nodes, globals } = this.#definition.topology;
    if (!nodes.some(({ source }) => source?.topic === topic.name) && !globals.some((table) => table.topic === topic.name))
      throw new FlotillaError('UNKNOWN_TOPIC_OR_PARTITION', `The topology does not read ${topic.name}.`);
    for (const { key = null, value, timestamp = this.#nowMs, headers = {} } of records) {
      const encode = (part: 'key' | 'value', given: unknown) =>
        given === null ? null : (topic[part].registry ?? topic[part]).encode(given as never);
      const isTyped = topic.key.registry !== undefined || topic.value.registry !== undefined;
      const output: Output = {
        ...{
          topic: topic.name,
          key: encode('key', key),
          value: encode('value', value),
          timestamp: timestampOf(timestamp),
          partition: undefined,
        },
        headers: Object.entries(headers).map(([name, data]) => ({ key: name, value: bytesOf(data) })),
        ...(isTyped && { typed: { topic: topic as Topic, key, value } }),
      };
      this.#runAll([this.#append(output)]);
    }
  }

  /** Returns the records that the topology has written to a topic since the last call. A missing key or value is null. */
  read<Key, Value>(topic: Topic<string, Key, Value, never, never>): TestOutput<Key, Value>[] {
    return (this.#unread.get(topic.name)?.splice(0) ?? []).map((record) => {
      const decode = (part: 'key' | 'value') => (record.decoded ? record.decoded[part] : record[part] && topic[part].decode(record[part]));
      const { timestamp, headers, partition } = record;
      return { key: decode('key') as Key, value: decode('value') as Value, timestamp, headers, partition };
    });
  }

  /** Moves the clock. Wall-clock timers fire, async calls time out, and with `idleAfter` stream time follows. */
  advanceClock(duration: Duration): void {
    this.#nowMs += millisecondsOf(duration, 'The duration');
    for (const timer of [...this.#timers]) if (timer.atMs <= this.#nowMs && this.#timers.delete(timer)) timer.run();
    for (const { task, idleClock } of this.#running) {
      task.hasDueWork = true;
      idleClock.tick(this.#nowMs, true);
    }
    this.#runAll([]);
  }

  /** Moves stream time forward to a time in milliseconds since the epoch, in all tasks. Windows close as if a record had come. */
  advanceStreamTime(time: number | Date): void {
    // One task at a time, because an earlier one may send records to a later one.
    for (const { task } of this.#running) {
      task.advanceTo(timestampOf(time));
      this.#runAll([]);
    }
  }

  /** Resolves when the calls of all `mapAsync` steps have ended and their results are processed. */
  async settled(): Promise<void> {
    for (this.#runAll([]); this.#running.some(({ task }) => task.pendingCalls > 0); this.#runAll([])) {
      await new Promise<void>((resolve) => {
        this.#woken = resolve;
      });
    }
  }

  /** Starts all tasks again from their stored state, as after a crash. */
  restart(): void {
    const { topology, policies, idleAfterMs } = this.#definition;
    const shared = {
      ...{ application: topology.application, policies, environment: this.#environment(), log: silentLogger, cache: new Cache(0) },
      ...{ shared: new Map(), partitionsOf: this.#partitionsOf, wake: () => this.#woken?.() },
      globalText: (table: string, id: string) => this.#local(table, GLOBAL).get(id),
    };
    for (const { task } of this.#running) task.close();
    this.#running = tasksOf(this.#plan).map((id) => {
      const committedOf = (store: string) => ({ get: (key: string) => this.#local(store, id.partition).get(key), isEmpty: false });
      const task = new Task(id, { ...shared, committedOf });
      return { id, task, idleClock: new IdleClock(task, idleAfterMs) };
    });
    this.#runAll([]);
  }

  /** Processes the records, and those that they cause, until nothing is left to do. */
  #runAll(queue: Written[]): void {
    for (const running of this.#running) if (running.task.hasDueWork) this.#commit(running, queue);
    const context = { application: this.#plan.topology.application, policies: this.#definition.policies, log: silentLogger };
    // An array's iterator also visits what is pushed meanwhile.
    for (const record of queue) {
      for (const table of this.#definition.topology.globals) {
        const change = table.topic === record.topic ? globalChange(table, record.partition, record, context) : undefined;
        if (change !== undefined) this.#local(table.name, GLOBAL).apply(change.key, change.value);
      }
      for (const running of this.#running) {
        const input = running.id.piece.inputs.findIndex(({ topic }) => topic === record.topic);
        if (input < 0 || running.id.partition !== record.partition) continue;
        running.task.process(input, record);
        this.#commit(running, queue);
      }
    }
  }

  #commit({ id, task, idleClock }: Running, queue: Written[]): void {
    while (task.hasDueWork) task.drain();
    const work = task.takeWork();
    const { outputs, changes } = work;
    for (const [at, { name }] of id.piece.stores.entries()) {
      for (const { key, value } of must(changes[at], 'each store has its changes')) this.#local(name, id.partition).apply(key, value);
    }
    for (const output of outputs) {
      const record = this.#append(output);
      const unread = this.#unread.get(record.topic) ?? [];
      if (!this.#plan.repartitions.includes(record.topic)) unread.push(record);
      this.#unread.set(record.topic, unread);
      queue.push(record);
    }
    task.commitEnded(work);
    idleClock.tick(this.#nowMs, true);
  }

  #append({ topic, timestamp, headers, typed, ...output }: Output): Written {
    const [key, value] = [bytesOf(output.key), bytesOf(output.value)];
    const partition = output.partition ?? (key === null ? 0 : partitionForKey(key, this.#partitionsOf(topic)));
    const offset = this.#offsets.get(`${topic}/${partition}`) ?? 0;
    this.#offsets.set(`${topic}/${partition}`, offset + 1);
    return {
      topic,
      partition,
      offset,
      timestamp,
      key,
      value,
      headers,
      ...(typed && { decoded: structuredClone({ key: typed.key, value: typed.value }) }),
    };
  }

  #local(store: string, partition: number): LocalStore {
    const name = localNameOf(store, partition);
    const local = this.#locals.get(name) ?? new LocalStore(this.#disk, name);
    this.#locals.set(name, local);
    return local;
  }

  #environment(): Environment {
    const soon = (task: () => void) => void Promise.resolve().then(task);
    const after = (ms: number, run: () => void): Timer => {
      const timer = { atMs: this.#nowMs + ms, run };
      this.#timers.add(timer);
      return { cancel: () => void this.#timers.delete(timer) };
    };
    return { monotonicMs: () => this.#nowMs, wallMs: () => this.#nowMs, after, soon, nextTurn: soon, uint32: () => 0 };
  }
}
