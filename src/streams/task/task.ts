/**
 * One partition of one sub-topology of a topology. It is synchronous, and knows nothing of brokers or disks: records go in, and outputs and
 * changes of its stores come out. An instance and the test driver both run it.
 *
 * After a method has thrown, the task must be closed, because its stores may be half changed.
 */

import { must } from '../../base/assert.ts';
import { messageOf } from '../../base/errors.ts';
import { Slabs } from '../../base/packed-records.ts';
import type { ClientLogger } from '../../client/index.ts';
import type { Losses } from '../../contracts/incidents.ts';
import { type Cache, type CommittedState, Store, type StoreChange } from '../state/store.ts';
import type { Item } from '../topology/item.ts';
import type { AsyncCalls, Node, Output, SourceRecord } from '../topology/node.ts';
import type { TaskId } from '../topology/plan.ts';
import type { Input, Subtopology } from '../topology/subtopology.ts';
import { buildDeadLetter } from './dead-letter.ts';
import { KEYLESS_RECORD, PendingLosses } from './losses.ts';
import { Outputs } from './outputs.ts';
import { PartitionTime } from './partition-time.ts';
import { type FailurePlace, keyTextOf, type PolicyName, StepFailedError, stopsTask, UnskippableError, withPlace } from './policy.ts';
import { RowOrder } from './row-order.ts';
import { limitsOf, type StepOwner, type TaskContext, TaskStep } from './step.ts';
import { TaskWatermarks, type Watermark } from './watermarks.ts';

export interface TaskOptions extends TaskContext {
  readonly application: string;
  readonly cache: Cache;
  readonly log: ClientLogger;
  committedOf(store: string): CommittedState & { readonly isEmpty: boolean };
  /** Called when work has become due between calls of the task's methods, as when an async call has finished. */
  wake(): void;
}

export interface TaskCounts {
  records: number;
  /** Records that a step dropped because their key or value is null. */
  dropped: number;
  late: number;
  failed: number;
}

/** All that a task has done since the last commit. */
export interface UncommittedWork {
  /** The records to produce. Their bytes are valid until {@link Task.commitEnded}. */
  readonly outputs: Outputs;
  /** The changes of each store, in the order of the sub-topology's stores. */
  readonly changes: readonly (readonly StoreChange[])[];
  readonly losses: Losses | undefined;
}

/** The size of the buffers for outputs. It is small because each writing task keeps one, and an instance may have a thousand tasks. */
const SLAB_BYTES = 32 << 10;
/** Each kind of warning is logged at most once in this time, so that bad records cannot flood the log. */
const WARN_EVERY_MS = 10_000;

/**
 * The steps and stores of one task. The caller alternates between {@link process} and {@link drain}, as {@link hasDueWork} says. To commit,
 * it calls {@link takeWork}, writes the result, and calls {@link commitEnded}. Processing may continue meanwhile.
 */
export class Task implements StepOwner {
  readonly partition: number;
  readonly counts: TaskCounts = { records: 0, dropped: 0, late: 0, failed: 0 };
  /** The message for the first record that `counts.failed` counts. */
  firstFailure: string | undefined;
  readonly losses = new PendingLosses();
  origin: SourceRecord | undefined;
  /** While this is true, call {@link drain} instead of {@link process}. */
  hasDueWork = true;
  readonly watermarks: TaskWatermarks;
  /** One for each input, to compute the watermarks of the records that have no watermark header. */
  readonly partitionTimes: readonly PartitionTime[];
  readonly #id: TaskId;
  readonly #options: TaskOptions;
  readonly #closing = new AbortController();
  readonly #stores: readonly Store[];
  readonly #steps = new Map<Node, TaskStep>();
  /** The steps that can have due work, parents first. */
  readonly #timed: readonly TaskStep[];
  readonly #calling: readonly AsyncCalls[];
  readonly #sources: readonly (readonly TaskStep[])[];
  /** Detects table rows that are out of order. Only set if a step looks up a table that is not read ahead. */
  readonly #rowOrder: RowOrder | undefined;
  readonly #warnedAtMs = new Map<string, number>();
  #input: Input;
  readonly #slabs = new Slabs(SLAB_BYTES);
  #outputs: Outputs;
  /** The stream time that {@link advanceTo} has requested, until all steps have reached it. Otherwise -1. */
  #idleTime = -1;

  constructor(id: TaskId, options: TaskOptions) {
    const { subtopology } = id;
    this.partition = id.partition;
    this.#id = id;
    this.#options = options;
    this.#outputs = new Outputs(this.#slabs, id.partition);
    this.watermarks = new TaskWatermarks(subtopology, (topic) => id.partition < options.partitionsOf(topic));
    this.partitionTimes = subtopology.inputs.map(
      (input) => new PartitionTime(input, id.partition, subtopology.stores.length > 0, options.timeBound, options.inContext),
    );
    this.#input = must(subtopology.inputs[0], 'a sub-topology has an input');
    const timings = subtopology.inputs.map(options.plan.timing.ofInput);
    const looksUp = subtopology.nodes.some(({ tables }) => tables !== undefined);
    if (looksUp && timings.some(({ isTable, readsAhead }) => isTable && !readsAhead)) this.#rowOrder = new RowOrder(timings);
    this.#stores = subtopology.stores.map(({ name }) => {
      const committed = options.committedOf(name);
      return new Store(name, committed, options.cache, committed.isEmpty);
    });
    const needingOld = nodesThatNeedOld(subtopology);
    try {
      for (const node of subtopology.nodes) {
        const store = node.layout === undefined ? undefined : this.#stores.find(({ name }) => name === node.name);
        this.#steps.set(node, new TaskStep(node, this, options, store, needingOld.has(node)));
      }
    } catch (error) {
      this.close();
      throw error;
    }
    this.#timed = [...this.#steps.values()].filter(({ operator }) => operator.drain !== undefined);
    this.#calling = this.#timed.flatMap(({ operator }) => operator.calls ?? []);
    this.#sources = subtopology.inputs.map(({ sources }) => sources.map((node) => this.stepOf(node)));
  }

  get signal(): AbortSignal {
    return this.#closing.signal;
  }

  /** An estimate of the memory that the work since the last {@link takeWork} holds. */
  get pendingBytes(): number {
    let bytes = this.#outputs.bytes;
    for (const store of this.#stores) bytes += store.dirtyBytes;
    return bytes;
  }

  /** The size of the task's state as of the last {@link takeWork}. Undefined unless its stores track their sizes. */
  get stateBytes(): number | undefined {
    const sizes = this.#stores.flatMap(({ size }) => size ?? []);
    return sizes.length === 0 ? undefined : sizes.reduce((sum, size) => sum + size);
  }

  /** The number of async calls whose results have not been passed on. */
  get pendingCalls(): number {
    return this.#calling.reduce((sum, { pending }) => sum + pending, 0);
  }

  /** The number of pending async calls that have started. */
  get startedCalls(): number {
    return this.#calling.reduce((sum, { started }) => sum + started, 0);
  }

  /** After {@link stopStartingCalls}, true while waiting can still bring results. */
  get isFinishingCalls(): boolean {
    return this.#calling.some((calls) => calls.isFinishing());
  }

  /** True while an async step should get no more records. */
  get isBlocked(): boolean {
    for (const calls of this.#calling) if (calls.pending >= calls.maxPending || calls.queued >= calls.maxQueued) return true;
    return false;
  }

  /** The highest stream time of its steps, or -1. */
  get streamTime(): number {
    return Math.max(-1, ...this.#timed.map(({ operator }) => operator.time?.value ?? -1));
  }

  /** When {@link drain} should be called next, on the wall clock. */
  get wakeAtMs(): number {
    return Math.min(...this.#timed.map(({ operator }) => operator.wakeAtMs?.() ?? Number.POSITIVE_INFINITY));
  }

  /** True while a step holds records that {@link idle} could release. */
  get waitsForClock(): boolean {
    return this.#timed.some(({ operator }) => operator.waitsForClock);
  }

  /** Declares that the task had processed all its input at this time of a monotonic clock. This can make work due. */
  idle(nowMs: number, quietAfterMs: number): void {
    if (this.pendingCalls > 0 || this.hasDueWork) return;
    for (const { operator } of this.#timed) operator.idle?.(nowMs, quietAfterMs);
  }

  /** Declares that an input will bring no record with a lower watermark. It takes effect at {@link advanceWatermarks}. */
  setWatermark(input: number, watermark: number): void {
    const own = this.watermarks.inputs[input] as Watermark;
    if (watermark > own.target) own.target = watermark;
  }

  /** Advances the watermarks towards those that were set. This can make work due, so check {@link hasDueWork} afterwards. */
  advanceWatermarks(): void {
    this.hasDueWork ||= this.watermarks.advance();
  }

  /** Passes a record through all steps, depth first. @throws {@link StepFailedError} */
  process(input: number, record: SourceRecord): void {
    this.#options.inContext(() => this.#process(input, record));
  }

  #process(input: number, record: SourceRecord): void {
    const { decoded } = this.partitionTimes[input] as PartitionTime;
    this.#input = this.#id.subtopology.inputs[input] as Input;
    this.origin = record;
    this.counts.records++;
    for (const step of this.#sources[input] as readonly TaskStep[]) {
      const known = decoded?.record === record && decoded.source === step.node.source ? decoded.item : undefined;
      const item = known ?? this.#read(step, record);
      if (item === undefined) continue;
      if (this.#rowOrder?.wasHidden(input, item.timestamp) && this.#mayWarn('row')) this.#warnOfRow(record, item.timestamp);
      step.forward(item);
    }
    this.origin = undefined;
    this.#options.cache.trim();
  }

  /** Does a slice of the work that is due. {@link hasDueWork} says whether there is more. @throws {@link StepFailedError} */
  drain(): void {
    this.hasDueWork = false;
    for (const step of this.#timed) {
      const { time } = step.operator;
      // A step gets the new time only after the earlier steps have finished their due work. Otherwise their results would be late for it.
      if (time !== undefined && !this.hasDueWork) time.value = Math.max(time.value, this.#idleTime);
      step.drain();
      if (this.hasDueWork) break;
    }
    if (!this.hasDueWork) this.#idleTime = -1;
    this.advanceWatermarks();
    this.#options.cache.trim();
  }

  /** Moves the stream time of all steps forward to this time, although no record has come. */
  advanceTo(time: number): void {
    this.#idleTime = Math.max(this.#idleTime, time);
    this.hasDueWork = true;
  }

  /**
   * Returns the outputs and changes since the last call. Once the changes are in the committed state, call {@link commitEnded}.
   * @throws ReplayError; FlotillaError INVALID_RECORD
   */
  takeWork(): UncommittedWork {
    for (const { operator } of this.#steps.values()) operator.flush?.();
    for (const { guard } of this.#steps.values()) guard.settleAll();
    const losses = this.losses.take(this.#options.environment.wallMs());
    const work = { losses, outputs: this.#outputs, changes: this.#stores.map((store) => store.takeChanges()) };
    this.#outputs = new Outputs(this.#slabs, this.partition);
    return work;
  }

  commitEnded({ outputs }: UncommittedWork): void {
    this.#slabs.release([outputs.packed]);
    for (const store of this.#stores) store.commitEnded();
    this.#options.cache.trim();
  }

  /** Prepares a close. The records whose calls have not started stay in the stores. */
  stopStartingCalls(): void {
    for (const calls of this.#calling) calls.stopStarting();
  }

  close(): void {
    this.#closing.abort();
    for (const store of this.#stores) store.close();
  }

  // The methods of StepOwner, which the steps call.

  stepOf(node: Node): TaskStep {
    return must(this.#steps.get(node), 'a node runs in the task of its parents and tables', node.kind);
  }

  outputOf(node: Node): string | undefined {
    return this.#id.subtopology.outputs.get(node);
  }

  send(output: Output, watermark?: number): void {
    this.#outputs.add(output, watermark);
  }

  countLate(step: string): void {
    this.counts.late++;
    this.losses.add('late', this.#placeOf(step, this.origin));
  }

  wake(): void {
    this.hasDueWork = true;
    this.#options.wake();
  }

  reject(option: PolicyName, step: string, record: SourceRecord | Item, error: unknown, key: unknown, attempts = 1): void {
    const { application, policies, environment, log, compressions = [] } = this.#options;
    const policy = policies[option];
    const place = { ...this.#placeOf(step, 'offset' in record ? record : undefined), key: keyTextOf(key) };
    if (stopsTask(error)) throw withPlace(error, place);
    if (policy === 'fail') {
      const stop = policies.stopErrorOf ? policies.stopErrorOf(place, error) : new StepFailedError(place, option, error);
      if (stop !== undefined) throw stop;
    }
    if (policy === 'skip' && error instanceof UnskippableError) throw error.at(place);
    const count = ++this.counts[option === 'onLate' ? 'late' : 'failed'];
    if (option === 'onError') this.firstFailure ??= messageOf(error);
    if (option === 'onError') policies.onFailure?.({ ...place, application, record, error });
    if (option === 'onLate') this.losses.add('late', place);
    else this.losses.add(typeof policy === 'object' ? 'dead' : 'skipped', place, error);
    if (typeof policy === 'object') {
      const failure = { ...place, application, record, error, attempts, topicId: this.#options.topicIdOf?.(place.topic) };
      const target = { ...limitsOf(policy.deadLetter, this.#options), topic: policy.deadLetter, compressions };
      this.send(buildDeadLetter(target, failure, Math.floor(environment.wallMs())));
    }
    if (!this.#mayWarn(option)) return;
    if (option === 'onLate') log.warn('streams.record-late', { application, ...place, ...timeFieldsOf(record.timestamp), count });
    else log.warn('streams.record-failed', { application, ...place, error, count });
  }

  /** Skips a table's record without a key. It is a loss of its own kind, because health has a remedy for it. */
  #skipKeyless(record: SourceRecord): void {
    const { application, policies } = this.#options;
    const place = this.#placeOf('source', record);
    this.counts.dropped++;
    this.losses.add('keyless', place);
    policies.onFailure?.({ ...place, application, record, error: KEYLESS_RECORD });
  }

  #warnOfRow(record: SourceRecord, timestamp: number): void {
    const { application, log } = this.#options;
    const advice =
      'This row came after one with a later time, so earlier look-ups may have missed it. Write a table in the order of its times.';
    log.warn('streams.row-out-of-order', { application, ...this.#placeOf('table', record), ...timeFieldsOf(timestamp), advice });
  }

  #placeOf(step: string, record: SourceRecord | undefined): FailurePlace {
    const { topic, copyOf = topic } = this.#input;
    if (record?.partition === undefined) return { step, topic, partition: this.partition, offset: record?.offset };
    return { step, topic: copyOf, partition: record.partition, offset: record.offset };
  }

  #mayWarn(subject: string): boolean {
    const nowMs = this.#options.environment.monotonicMs();
    if (nowMs < (this.#warnedAtMs.get(subject) ?? Number.NEGATIVE_INFINITY) + WARN_EVERY_MS) return false;
    this.#warnedAtMs.set(subject, nowMs);
    return true;
  }

  #read({ node }: TaskStep, record: SourceRecord): Item | undefined {
    try {
      const item = node.source?.read(record, this.#stores.length > 0, this.partition);
      if (item !== undefined) return item;
      if (this.#options.policies.onError !== 'skip') throw KEYLESS_RECORD;
      this.#skipKeyless(record);
    } catch (error) {
      this.reject('onError', 'source', record, error, record.key);
    }
    return undefined;
  }
}

/** A record's time for the log. winston's `format.timestamp()` overwrites the field `timestamp`, so it also has a second name. */
function timeFieldsOf(timestamp: number): { readonly timestamp: number; readonly recordTimestamp: number } {
  return { timestamp, recordTimestamp: timestamp };
}

/**
 * Returns the nodes that must pass on a row's old value and must not change values in place, because a downstream node reads old values or
 * stores values.
 */
function nodesThatNeedOld({ nodes }: Subtopology): Set<Node> {
  const found = new Set<Node>();
  for (const node of nodes.toReversed()) {
    if (node.usesOld !== true && node.layout === undefined && !found.has(node)) continue;
    for (const parent of node.parents) found.add(parent);
  }
  return found;
}
