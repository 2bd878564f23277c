/**
 * Runs all tasks of a topology in memory, with no broker and no waiting. Each record is committed before the next. Watermarks move as they
 * do on a cluster whose partitions all fall quiet between two calls.
 */
import { must } from '../base/assert.ts';
import { type AsyncContexts, type InContext, noAsyncContexts } from '../base/async-context.ts';
import { type Environment, silentLogger, type Timer } from '../base/environment.ts';
import { type Data, partitionForKey } from '../client/index.ts';
import { RecordBytes } from '../record/record-bytes.ts';
import { decodeWatermarkHeader, stripWatermarkHeader } from './merge/watermark-header.ts';
import { GLOBAL } from './query/answer.ts';
import type { Definition } from './runtime/definition.ts';
import { globalChange } from './runtime/globals.ts';
import { localNameOf } from './runtime/local-state.ts';
import { MemoryDisk } from './state/disk.ts';
import { LocalStore } from './state/local-store.ts';
import { Cache } from './state/store.ts';
import { cloneOf, sizeBoundOf } from './state/values.ts';
import { IdleClock } from './task/idle-clock.ts';
import { PartitionTime } from './task/partition-time.ts';
import { Router } from './task/router.ts';
import { Task, type TaskCounts } from './task/task.ts';
import { DEFAULT_MAX_TIME_AHEAD_MS, TimeBound } from './task/time-bound.ts';
import { loadableTopicsOf } from './topology/lookups.ts';
import { buildManifest } from './topology/manifest.ts';
import type { Output, SourceRecord } from './topology/node.ts';
import { type Plan, type PlanOptions, placedKeyOf, planOf, type TaskId, tasksOf } from './topology/plan.ts';
import type { Input } from './topology/subtopology.ts';
import { Risk } from './topology/timing.ts';

/** A record in a topic of the in-memory run, with its topic, partition and offset. */
export type WrittenRecord = SourceRecord & { readonly topic: string; readonly partition: number };

export interface MemoryRunOptions {
  /** Returns the partition count of a user's topic. It is not called for the topology's internal topics. */
  partitionsOf(topic: string): number;
  readonly nowMs: number;
  /** True if `nowMs` is a real clock, against which record times are checked. If false, no record counts as too far in the future. */
  readonly hasClock: boolean;
  /** True if the caller merges the partitions of each topic into one sequence, and passes each record's watermark to `process`. */
  readonly isMerged?: boolean;
  readonly cacheBytes: number;
  /** Keeps the asynchronous contexts of the records apart. Default: none. */
  readonly contexts?: AsyncContexts;
  /** Called with each record that the topology writes to a user's topic (not to one of its internal topics). */
  written(record: WrittenRecord): void;
}

/** A task with its idle clock and its router. */
interface RunningTask {
  readonly id: TaskId;
  readonly task: Task;
  readonly idleClock: IdleClock;
  readonly router: Router;
}

/** An input of a task. */
interface RunningInput {
  readonly running: RunningTask;
  readonly index: number;
  readonly input: Input;
}

const encoder = new TextEncoder();

/** Returns the data as a consumer would deliver it. */
export function bytesOfData(data: Data): Uint8Array | null {
  return data === null ? null : RecordBytes.copyOf(typeof data === 'string' ? encoder.encode(data) : data);
}

/**
 * All tasks of a plan, with their committed state and a manual clock. Each call runs until no work is due, and commits it. Records for
 * internal topics go directly to the tasks that read them.
 */
export class MemoryRun {
  nowMs: number;
  plan: Plan;
  readonly timeBound: TimeBound;
  readonly #definition: Definition;
  readonly #options: MemoryRunOptions;
  readonly #disk = new MemoryDisk();
  readonly #locals = new Map<string, LocalStore>();
  readonly #offsets = new Map<string, number>();
  readonly #timers = new Set<{ readonly atMs: number; readonly run: () => void }>();
  /** The watermark of each partition of the user's topics, by `TOPIC/PARTITION`. */
  readonly #partitionTimes = new Map<string, PartitionTime>();
  /** The highest watermark of each time domain (a set of inputs whose records meet in a step). */
  readonly #watermarks = new Map<number, number>();
  #running: RunningTask[] = [];
  /** The task inputs that read each topic, indexed by partition. */
  #inlets = new Map<string, RunningInput[]>();
  /**
   * One element for each stage of the topology, counted in repartition topics from the sources. It has the topics that the stage reads, and
   * in `shared` the inputs that follow the highest watermark of all tasks in their time domain.
   */
  #stages: { readonly topics: readonly string[]; readonly shared: readonly RunningInput[] }[] = [];
  readonly #returning: WrittenRecord[] = [];
  #isReturning = false;
  #hasBegun = false;
  /** The asynchronous context of the run's caller. It is set while the user's code runs. */
  #inDriverContext: InContext | undefined;
  #woken: (() => void) | undefined;

  constructor(definition: Definition, options: MemoryRunOptions) {
    const { maxTimeAheadMs = DEFAULT_MAX_TIME_AHEAD_MS } = definition;
    this.nowMs = options.nowMs;
    this.#definition = definition;
    this.#options = options;
    this.timeBound = new TimeBound({ wallMs: () => this.nowMs }, options.hasClock ? maxTimeAheadMs : Number.POSITIVE_INFINITY);
    this.plan = this.#planWith({});
    this.restart();
  }

  get counts(): TaskCounts {
    const sum = (name: keyof TaskCounts) => this.#running.reduce((total, { task }) => total + task.counts[name], 0);
    return { records: sum('records'), dropped: sum('dropped'), late: sum('late'), failed: sum('failed') };
  }

  get firstFailure(): string | undefined {
    return this.#running.find(({ task }) => task.firstFailure !== undefined)?.task.firstFailure;
  }

  /**
   * An estimate of the memory that the state takes. It counts only unsaved changes, so it is valid only until a range query saves the
   * stores.
   */
  get stateBytes(): number {
    let bytes = 0;
    for (const local of this.#locals.values()) bytes += local.unsavedBytes;
    return bytes;
  }

  readonly partitionsOf = (topic: string): number => this.plan.partitions.get(topic) ?? this.#options.partitionsOf(topic);

  /** Gives a record its partition and its offset. */
  append({ topic, timestamp, typed, ...output }: Output): WrittenRecord {
    const headers = output.headers.map((header) => ({ key: header.key, value: bytesOfData(header.value) }));
    const key = bytesOfData(output.key);
    const value = bytesOfData(output.value);
    const partition = output.partition ?? (key === null ? 0 : partitionForKey(key, this.partitionsOf(topic)));
    const offset = this.#offsets.get(`${topic}/${partition}`) ?? 0;
    this.#offsets.set(`${topic}/${partition}`, offset + 1);
    const decoded = typed && { decoded: { key: deepCopy(typed.key), value: deepCopy(typed.value) } };
    return { topic, partition, offset, timestamp, key, value, headers, ...decoded };
  }

  /** Processes the record and everything that it causes. A topic with one partition here accepts the records of any partition. */
  process(record: WrittenRecord, watermark = this.plan.timing.usesWatermarks ? this.#watermarkOf(record) : -1): void {
    this.#hasBegun = true;
    if (this.plan.timing.usesWatermarks) this.#prepare(record, watermark);
    this.#runAll([record]);
  }

  /** Before the first record is processed, makes the records that the tables have so far go first, as a deploy does. */
  loadTables(): void {
    const topics = loadableTopicsOf(this.#definition.topology);
    if (this.#hasBegun || topics.length === 0) return;
    const endsOf = (topic: string) => Array.from({ length: this.partitionsOf(topic) }, (_, at) => this.#offsets.get(`${topic}/${at}`) ?? 0);
    this.plan = this.#planWith({ loaded: Object.fromEntries(topics.map((topic) => [topic, endsOf(topic)])) });
    this.restart();
  }

  /** Processes records that were all in their topics before the first was read. */
  processBacklog(records: readonly WrittenRecord[]): void {
    const placed = records.map((record) => {
      const inlet = this.#inletOf(record);
      return { record, watermark: this.#watermarkOf(record), rank: inlet && this.plan.timing.ofInput(inlet.input).isTable ? 0 : 1 };
    });
    for (const { record, watermark } of placed.sort((a, b) => a.watermark - b.watermark || a.rank - b.rank))
      this.process(record, watermark);
  }

  advanceClock(ms: number): void {
    this.idle(this.nowMs);
    this.nowMs += ms;
    for (const timer of [...this.#timers]) if (timer.atMs <= this.nowMs && this.#timers.delete(timer)) timer.run();
    for (const { task, idleClock } of this.#running) {
      task.hasDueWork = true;
      idleClock.tick(this.nowMs, true);
    }
    this.#runAll([]);
    this.idle(this.nowMs);
  }

  /** True while a step holds records that {@link idle} could release. */
  get waitsForClock(): boolean {
    return this.#running.some(({ task }) => task.waitsForClock);
  }

  /** Declares that no record was left to process at this time of a monotonic clock. */
  idle(nowMs: number): void {
    if (!this.waitsForClock) return;
    for (const { task } of this.#running) task.idle(nowMs, this.#definition.quietAfterMs);
    this.#runDue();
  }

  advanceStreamTime(time: number): void {
    // Advances one task at a time, because an earlier one may send records to a later one.
    for (const { task } of this.#running) {
      task.advanceTo(time);
      this.#runAll([]);
    }
  }

  async settled(): Promise<void> {
    for (this.#runDue(); this.#running.some(({ task }) => task.pendingCalls > 0); this.#runDue()) {
      await new Promise<void>((resolve) => {
        this.#woken = resolve;
      });
    }
  }

  restart(): void {
    const { topology, policies, idleAfterMs } = this.#definition;
    const { plan, timeBound, partitionsOf } = this;
    const inCallContext = (this.#options.contexts ?? noAsyncContexts).capture();
    const shared = {
      application: topology.application,
      plan,
      policies,
      timeBound,
      partitionsOf,
      environment: this.#environment(),
      inContext: this.#inContext,
      inCallContext,
      log: silentLogger,
      cache: new Cache(this.#options.cacheBytes),
      shared: new Map(),
      wake: () => this.#woken?.(),
      globalText: (table: string, id: string) => this.local(table, GLOBAL).get(id),
    };
    for (const { task } of this.#running) task.close();
    this.#running = tasksOf(plan).map((id) => {
      const committedOf = (store: string) => ({ get: (key: string) => this.local(store, id.partition).get(key), isEmpty: false });
      const task = new Task(id, { ...shared, committedOf });
      return { id, task, idleClock: new IdleClock(task, idleAfterMs), router: new Router(plan, id, partitionsOf) };
    });
    const inlets = this.#running.flatMap((running) => running.id.subtopology.inputs.map((input, index) => ({ running, index, input })));
    this.#inlets = Map.groupBy(inlets, ({ input }) => input.topic);
    this.#stages = (plan.timing.usesWatermarks ? plan.timing.stages : []).map((topics) => ({
      topics,
      shared: inlets.filter((inlet) => topics.includes(inlet.input.topic) && this.#isShared(inlet)),
    }));
    this.#runDue();
  }

  local(store: string, partition: number): LocalStore {
    const name = localNameOf(store, partition);
    const local = this.#locals.get(name) ?? new LocalStore(this.#disk, name, true);
    this.#locals.set(name, local);
    return local;
  }

  /**
   * Runs a record's processing, and the due work that it causes, in the asynchronous context of the code that is driving the run at that
   * moment.
   */
  readonly #inContext: InContext = (task) => {
    const { contexts } = this.#options;
    if (contexts === undefined) return task();
    const outer = this.#inDriverContext;
    this.#inDriverContext ??= contexts.capture();
    try {
      return this.#inDriverContext(task);
    } finally {
      this.#inDriverContext = outer;
    }
  };

  #planWith(options: Partial<PlanOptions>): Plan {
    const { topology, delays, keepsKafkaTime } = this.#definition;
    const countOf = (topic: string) => (topology.repartitions.has(topic) ? undefined : this.#options.partitionsOf(topic));
    return planOf(topology, { countOf, delays, keepsKafkaTime, isMerged: this.#options.isMerged, ...options });
  }

  #inletOf({ topic, partition }: WrittenRecord): RunningInput | undefined {
    return this.#inlets.get(topic)?.[partition % this.partitionsOf(topic)];
  }

  /**
   * Returns whether, on a cluster, the input's task would learn the watermarks of other tasks in the input's time domain (the inputs whose
   * records meet in a step).
   */
  #isShared({ running, input }: RunningInput): boolean {
    const { timing } = this.plan;
    const { inputs, outputs } = running.id.subtopology;
    const isHeard = (topic: string) =>
      inputs.some((each) => each.topic === topic) || (timing.ofTopic(topic).isHeld && [...outputs.values()].includes(topic));
    return timing.orderedTopics.some((topic) => timing.ofTopic(topic).domain === timing.ofInput(input).domain && isHeard(topic));
  }

  /** Returns the watermark of the record's partition including this record, or -1 if no task reads it, as with a global table. */
  #watermarkOf(record: WrittenRecord): number {
    const inlet = this.#inletOf(record);
    if (inlet === undefined) return -1;
    const name = `${record.topic}/${record.partition}`;
    const time = this.#partitionTimes.get(name) ?? new PartitionTime(inlet.input, record.partition, false, this.timeBound, this.#inContext);
    this.#partitionTimes.set(name, time);
    return time.watermarkOf(record);
  }

  /**
   * Does what a cluster does before it processes a record of a user's topic. It plans the topology again if the key is not in the partition
   * that holds its state, and advances the watermarks.
   */
  #prepare(record: WrittenRecord, watermark: number): void {
    const { topic, key } = record;
    const direct = this.#inletOf(record);
    const placed = direct?.input.isKeyed ? placedKeyOf(direct.input, key) : undefined;
    if (placed !== undefined && partitionForKey(placed, this.partitionsOf(topic)) !== direct?.running.id.partition) {
      const { counts } = this;
      this.plan = this.#planWith({ stored: buildManifest(this.plan), misplaced: new Set([topic]) });
      this.restart();
      Object.assign(this.#running[0]?.task.counts ?? {}, counts);
    }
    const { timing } = this.plan;
    const inlet = this.#inletOf(record);
    if (inlet === undefined || timing.ofInput(inlet.input).risk === Risk.NONE) return;
    const { domain } = timing.ofInput(inlet.input);
    const { id, task } = inlet.running;
    for (const [index, input] of id.subtopology.inputs.entries())
      if (timing.ofInput(input).domain === domain && timing.writerOf(input.topic) === undefined) task.setWatermark(index, watermark);
    task.advanceWatermarks();
    this.#watermarks.set(domain, Math.max(watermark, this.#watermarks.get(domain) ?? -1));
    this.#runDue();
  }

  /**
   * Does the work that has become due, such as closing windows. It goes through the topology from the sources on, so that each task gets
   * the results of its upstream tasks in the order of their watermarks.
   */
  #runDue(): void {
    const { timing } = this.plan;
    let queue: WrittenRecord[] = [];
    const headerOf = (record: WrittenRecord) => decodeWatermarkHeader(record)?.watermark ?? -1;
    for (const running of this.#running) if (running.task.hasDueWork) this.#commit(running, queue);
    for (const [stage, { topics, shared }] of this.#stages.entries()) {
      const arrived = stage === 0 ? [] : queue.filter(({ topic }) => topics.includes(topic));
      if (arrived.length > 0) queue = queue.filter(({ topic }) => !topics.includes(topic));
      const oldestCall = stage === 0 ? Number.POSITIVE_INFINITY : Math.min(...this.#running.map(({ task }) => task.watermarks.oldestCall));
      for (const record of arrived.sort((a, b) => headerOf(a) - headerOf(b))) {
        this.#raise(must(this.#inletOf(record), 'a task reads the topic'), Math.min(oldestCall, headerOf(record)), queue);
        this.#deliver(record, queue);
      }
      for (const inlet of shared)
        this.#raise(inlet, Math.min(oldestCall, this.#watermarks.get(timing.ofInput(inlet.input).domain) ?? -1), queue);
    }
    this.#runAll(queue);
  }

  #raise({ running, index }: RunningInput, watermark: number, queue: WrittenRecord[]): void {
    running.task.setWatermark(index, watermark);
    running.task.advanceWatermarks();
    if (running.task.hasDueWork) this.#commit(running, queue);
  }

  /** Processes the records, and those that they cause, until nothing is left to do. */
  #runAll(queue: WrittenRecord[]): void {
    for (const running of this.#running) if (running.task.hasDueWork) this.#commit(running, queue);
    // An array's iterator also visits what is pushed meanwhile.
    for (const record of queue) this.#deliver(record, queue);
    // Finally, process the records that the topology wrote to user's topics that it also reads. Their watermarks may advance only when no
    // other record is queued.
    while (!this.#isReturning && this.#returning.length > 0) {
      this.#isReturning = true;
      try {
        for (const record of this.#returning.splice(0)) this.process(record);
      } finally {
        this.#isReturning = false;
      }
    }
  }

  #deliver(record: WrittenRecord, queue: WrittenRecord[]): void {
    const { topology, policies } = this.#definition;
    for (const table of topology.globals) {
      const context = { application: topology.application, policies, log: silentLogger };
      const change = table.topic === record.topic ? globalChange(table, record.partition, record, context) : undefined;
      if (change !== undefined) this.local(table.name, GLOBAL).apply(change.key, change.value);
    }
    const inlet = this.#inletOf(record);
    if (inlet === undefined) return;
    const header = this.plan.timing.writerOf(record.topic) && decodeWatermarkHeader(record);
    inlet.running.task.process(inlet.index, header === undefined ? record : stripWatermarkHeader(record, header));
    this.#commit(inlet.running, queue, record);
  }

  #commit({ id, task, idleClock, router }: RunningTask, queue: WrittenRecord[], cause?: WrittenRecord): void {
    while (task.hasDueWork) task.drain();
    const work = task.takeWork();
    const { outputs, changes } = work;
    for (const [at, { name }] of id.subtopology.stores.entries()) {
      for (const { key, value } of must(changes[at], 'each store has its changes')) this.local(name, id.partition).apply(key, value);
    }
    for (const output of outputs) {
      const record = this.append({ ...output, partition: router.partitionOf(output) });
      const isOwn = this.plan.repartitions.includes(record.topic);
      const inlet = this.#inletOf(record);
      if (!isOwn) this.#options.written(record);
      if (!isOwn && inlet !== undefined && this.plan.timing.usesWatermarks) this.#returning.push(record);
      // A copied record reuses the decoded key and value of its original, because there is no registry here.
      else queue.push(inlet?.input.copyOf === undefined ? record : { ...record, decoded: cause?.decoded });
    }
    task.commitEnded(work);
    idleClock.tick(this.nowMs, true);
  }

  #environment(): Environment {
    const soon = (task: () => void) => void Promise.resolve().then(task);
    const after = (ms: number, run: () => void): Timer => {
      const timer = { atMs: this.nowMs + ms, run };
      this.#timers.add(timer);
      return { cancel: () => void this.#timers.delete(timer) };
    };
    return { monotonicMs: () => this.nowMs, wallMs: () => this.nowMs, after, soon, nextTurn: soon, uint32: () => 0 };
  }
}

/** Returns a deep copy. It prefers {@link cloneOf}, because under Jest `structuredClone` returns dates and maps of another realm. */
function deepCopy(value: unknown): unknown {
  return Number.isFinite(sizeBoundOf(value)) ? cloneOf(value) : structuredClone(value);
}
