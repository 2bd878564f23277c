/** A node as it runs in one task: its operator, its store, and the steps after it. */
import { must } from '../../base/assert.ts';
import type { InContext } from '../../base/async-context.ts';
import type { Environment } from '../../base/environment.ts';
import { streamsNames } from '../../contracts/streams-state.ts';
import type { Compression } from '../../record/types.ts';
import { WATERMARK_HEADER_BYTES } from '../merge/watermark-header.ts';
import type { Store } from '../state/store.ts';
import { ValueGuard } from '../state/value-guard.ts';
import { type Item, LATE } from '../topology/item.ts';
import { historyOf } from '../topology/lookups.ts';
import type { Node, Operator, Output, Row, RowReader, SourceRecord, Step } from '../topology/node.ts';
import { partitionOf } from '../topology/partitioners.ts';
import { type Plan, readerOf } from '../topology/plan.ts';
import type { Policies, PolicyName } from './policy.ts';
import { TimeBound } from './time-bound.ts';
import { NO_LIMITS, OutputCheck, type TopicLimits } from './topic-limits.ts';
import { lowestOf, type TaskWatermarks, type Watermark } from './watermarks.ts';

/**
 * How many pieces of due work (such as windows to close or timers to fire) are done at a time. Between two such slices, the task can
 * commit.
 */
export const SLICE = 1_000;

/** What the tasks of one instance share. */
export interface TaskContext {
  readonly plan: Plan;
  readonly policies: Policies;
  readonly timeBound: TimeBound;
  /** See `Step.erasureMs`. Absent in a run in memory. */
  readonly erasure?: { readonly deadlineMs: number } | undefined;
  readonly environment: Environment;
  /** Runs the user's synchronous functions for one record, in a clean copy of the application's asynchronous context. */
  readonly inContext: InContext;
  /** Like `inContext`, for an async call. In this context, `close` can tell that its caller belongs to the task. */
  readonly inCallContext: InContext;
  globalText(table: string, id: string): string | undefined;
  partitionsOf(topic: string): number;
  readonly shared: Map<Node, unknown>;
  /** The limits of the topics that the application writes, by topic. Absent in a run in memory. */
  readonly limits?: ReadonlyMap<string, TopicLimits> | undefined;
  /** The compression codecs with which the producer makes an oversized dead letter fit its topic. */
  readonly compressions?: readonly Compression[] | undefined;
  topicIdOf?(topic: string): string | undefined;
  /**
   * For each store, by `STORE/PARTITION`: the keys whose values must be checked after each change, because a deferred check failed (see
   * {@link ValueGuard}). Absent if a task that throws is not restarted.
   */
  readonly suspects?: Map<string, Set<string>> | undefined;
}

/** What a step needs of its task. */
export interface StepOwner {
  readonly partition: number;
  readonly signal: AbortSignal;
  origin: SourceRecord | undefined;
  hasDueWork: boolean;
  readonly counts: { dropped: number };
  readonly watermarks: TaskWatermarks;
  /** The topic that gets the records of a sink. */
  outputOf(node: Node): string | undefined;
  send(output: Output, watermark?: number): void;
  countLate(step: string): void;
  wake(): void;
  reject(option: PolicyName, step: string, record: SourceRecord | Item, error: unknown, key: unknown, attempts?: number): void;
  stepOf(node: Node): TaskStep;
}

export function limitsOf(topic: string | undefined, { limits }: TaskContext): TopicLimits {
  return limits?.get(topic ?? '') ?? NO_LIMITS;
}

function guardOf(store: string, partition: number, context: TaskContext): ValueGuard {
  const { plan, suspects } = context;
  const name = `${store}/${partition}`;
  if (suspects?.has(name) === false) suspects.set(name, new Set());
  const { maxBytes } = limitsOf(streamsNames.changelog(plan.topology.application, store), context);
  return new ValueGuard(store, maxBytes, suspects?.get(name));
}

/**
 * Connects one operator to its task. It passes items to the following steps depth first, applies the policies for errors and late records,
 * and bounds the operator's stream time by the watermarks.
 */
export class TaskStep implements Step {
  readonly node: Node;
  readonly name: string;
  readonly partition: number;
  readonly environment: Environment;
  readonly signal: AbortSignal;
  readonly needsOld: boolean;
  readonly historyMs: number | undefined;
  readonly failsWhenLate: boolean;
  readonly usesWatermarks: boolean;
  readonly watermarks: readonly Watermark[];
  readonly followsWatermark: boolean;
  readonly lagMs: number;
  readonly operator: Operator;
  readonly guard: ValueGuard;
  readonly inCallContext: InContext;
  /** The watermark that an earlier owner of the task has committed for this sink. Later outputs must not have a lower one. */
  promisedWatermark = -1;
  readonly #isBounded: boolean;
  readonly #guardsTime: boolean;
  /** Set if the node writes a topic whose records carry watermarks. */
  readonly #orderedTopic: string | undefined;
  readonly #outputCheck: OutputCheck;
  /** Tells whether all output topics of the topology accept a timestamp. */
  readonly #writableTimes: TimeBound;
  readonly #owner: StepOwner;
  readonly #context: TaskContext;
  readonly #store: Store | undefined;
  readonly #next: { readonly step: TaskStep; readonly input: number }[] = [];
  /**
   * True while the step does due work, such as closing windows. The resulting items belong to different records, so each is forwarded in an
   * asynchronous context of its own.
   */
  #isolatesItems = false;

  /** The steps of the node's parents must have been created already. */
  constructor(node: Node, owner: StepOwner, context: TaskContext, store: Store | undefined, needsOld: boolean) {
    const { timing } = context.plan;
    const own = timing.ofStep(node);
    this.node = node;
    this.name = node.name ?? node.kind;
    this.partition = owner.partition;
    this.environment = context.environment;
    this.inCallContext = context.inCallContext;
    this.signal = owner.signal;
    this.historyMs = historyOf(context.plan.topology.nodes, node);
    this.needsOld = needsOld || this.historyMs !== undefined;
    this.failsWhenLate = context.policies.lateErrors?.has(this.name) ?? false;
    this.usesWatermarks = timing.usesWatermarks;
    this.watermarks = owner.watermarks.before(node);
    this.followsWatermark = own?.followsWatermark ?? false;
    this.lagMs = own?.lagMs ?? 0;
    this.#isBounded = own !== undefined;
    this.#guardsTime = timing.guardsTime(node);
    this.#orderedTopic = timing.orderedTopics.find((topic) => topic === owner.outputOf(node));
    this.#owner = owner;
    this.#context = context;
    this.#store = store;
    this.guard = guardOf(this.name, this.partition, context);
    const limits = limitsOf(node.sink, context);
    const headerBytes =
      this.#orderedTopic !== undefined && context.plan.repartitions.includes(node.sink ?? '') ? WATERMARK_HEADER_BYTES : 0;
    this.#outputCheck = new OutputCheck({ ...limits, maxBytes: limits.maxBytes - headerBytes }, this.environment);
    const maxAheadMs = Math.min(...context.plan.topology.nodes.map(({ sink }) => limitsOf(sink, context).maxAheadMs));
    this.#writableTimes = new TimeBound(this.environment, maxAheadMs);
    this.operator = node.create(this);
    owner.watermarks.add(this);
    for (const [input, parent] of node.parents.entries()) owner.stepOf(parent).#next.push({ step: this, input });
  }

  get store(): Store {
    return must(this.#store, 'a node that uses a store has a layout', this.name);
  }

  get origin(): SourceRecord | undefined {
    return this.#owner.origin;
  }

  get erasureMs(): number {
    return this.#context.erasure?.deadlineMs ?? Number.POSITIVE_INFINITY;
  }

  get watermark(): number {
    return Math.max(this.promisedWatermark, lowestOf(this.watermarks));
  }

  get outputWatermark(): number {
    return lowestOf(this.#owner.watermarks.after(this.node));
  }

  timeAt(timestamp: number): number {
    if (!this.#isBounded) return timestamp;
    const watermark = lowestOf(this.watermarks);
    const bound = watermark < 0 ? -1 : Math.max(0, Math.floor(watermark) - this.lagMs);
    return this.followsWatermark || bound < timestamp ? bound : timestamp;
  }

  isFarAhead(timestamp: number): boolean {
    return !this.#context.timeBound.allows(timestamp);
  }

  /**
   * Passes an item to the following steps. An error is handled at the step that threw it, so the steps before it finish their work and the
   * other branches still get the item.
   */
  forward(item: Item): void {
    if (this.#isolatesItems) this.#forwardIsolated(item);
    else this.#passOn(item);
  }

  isolate(work: () => void): void {
    const isolatesItems = this.#isolatesItems;
    this.#isolatesItems = false;
    this.#context.inContext(work);
    this.#isolatesItems = isolatesItems;
  }

  /** This is a separate method so that {@link forward} allocates no closure. */
  #forwardIsolated(item: Item): void {
    this.isolate(() => this.#passOn(item));
  }

  #passOn(item: Item): void {
    for (const { step, input } of this.#next) {
      try {
        if (step.#guardsTime) step.#checkTime(item);
        step.operator.process(item, input);
      } catch (error) {
        step.failed(error, item);
      }
    }
  }

  laterOf(timestamp: number, row: Row | undefined): number {
    return row !== undefined && row.timestamp > timestamp && this.#writableTimes.allows(row.timestamp) ? row.timestamp : timestamp;
  }

  send(output: Output): void {
    const refusal = this.#outputCheck.refusalOf(output);
    if (refusal !== undefined) throw Object.assign(new RangeError(refusal), { name: 'RecordRefused' });
    const topic = this.#orderedTopic;
    if (topic === undefined) this.#owner.send(output);
    else this.#owner.send(topic === output.topic ? output : { ...output, topic }, this.watermark);
  }

  drain(): void {
    if (this.drainSlice()) this.#owner.hasDueWork = true;
  }

  /** Does one slice of the operator's due work. Returns true if there may be more. */
  drainSlice(): boolean {
    const { origin } = this.#owner;
    // Clears the current record during due work, so that a stored item's failure is not blamed on the record that made it due.
    this.#owner.origin = undefined;
    this.#isolatesItems = true;
    const hasMore = this.operator.drain?.(SLICE) ?? false;
    this.#isolatesItems = false;
    this.#owner.origin = origin;
    return hasMore;
  }

  wake(): void {
    this.#owner.wake();
  }

  failed(error: unknown, item: Item, attempts?: number): void {
    if (error === LATE) this.late(item);
    else this.#owner.reject('onError', this.name, this.origin ?? item, error, item.key, attempts);
  }

  late(item: Item): void {
    if (this.failsWhenLate) this.failed(this.#context.policies.lateErrors?.get(this.name), item);
    else this.#owner.reject('onLate', this.name, this.origin ?? item, LATE, item.key);
  }

  countLate(): void {
    this.#owner.countLate(this.name);
  }

  dropped(): void {
    this.#owner.counts.dropped++;
  }

  readerOf(table: Node): RowReader {
    return must(this.#owner.stepOf(table).operator.read, 'a table can be read', table.kind);
  }

  globalText(table: string, id: string): string | undefined {
    return this.#context.globalText(table, id);
  }

  partitionsOf(topic: string): number {
    return this.#context.partitionsOf(topic);
  }

  partitionOf(topic: string, key: Uint8Array): number {
    const { partitioner } = must(readerOf(this.#context.plan, topic), 'a repartition topic has a reader', topic);
    return partitionOf(partitioner, key, this.partitionsOf(topic));
  }

  shared<Value>(create: () => Value): Value {
    const { shared } = this.#context;
    if (!shared.has(this.node)) shared.set(this.node, create());
    return shared.get(this.node) as Value;
  }

  #checkTime({ timestamp, kind }: Item): void {
    if (this.isFarAhead(timestamp) && kind !== 'expiry') throw this.#context.timeBound.errorOf(timestamp);
  }
}
