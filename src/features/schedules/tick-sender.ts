/**
 * Appends batches of ticks (the records that schedules send) to their partitions exactly once (ADR 42).
 *
 * A plan that describes the batch is first committed in partition 0. The batch is then sent once, and never retried. If sending fails in
 * any way, the target partition's leader is asked to fence the batch: to say whether it arrived, and to refuse it from then on.
 */
import { exponentialMs } from '../../base/backoff.ts';
import type { FlotillaError } from '../../base/errors.ts';
import { pause } from '../../base/pause.ts';
import type { Partition } from '../../broker/partition/partition.ts';
import type { ScheduleStep, TickPlan } from '../../queue/schedules/changes.ts';
import type { ChangeWriter } from '../queues/change-writer.ts';
import type { ScheduleContext, TicksCall } from './context.ts';
import type { TickBatch } from './tick-batch.ts';

const MAX_BATCH_BYTES = 512 << 10;
const FIRST_RETRY_MS = 50;
const MAX_RETRY_MS = 3_000;
/** A failing partition is reported as a problem only after this long, because an ordinary election takes a few seconds. */
export const REPORTED_AFTER_MS = 10_000;
/** ChangeWriter weighs changes in records. This many bytes of a schedule change count as one record. */
export const WEIGHT_BYTES = 20;

/** What is needed to append ticks (the records that schedules send) to a topic's partitions exactly once. */
export interface TickSenderOptions {
  readonly context: ScheduleContext;
  /** The topic's partition 0, whose log stores the schedules. */
  readonly home: Partition;
  readonly writer: ChangeWriter;
  /** Aborts when the leadership ends. */
  readonly signal: AbortSignal;
  /**
   * Called if the topic refused a batch with an error that is not retriable. The batch's schedules send nothing more until this resolves.
   */
  refused(steps: readonly ScheduleStep[]): Promise<void>;
  /** Called when a partition can take its next batch. */
  freed(): void;
}

/**
 * Takes each batch of ticks through three steps. It commits a plan that describes the batch, appends the batch to its partition, and then
 * commits whether the append succeeded (the settlement). A partition takes no other batch from the plan until the settlement and any
 * backoff, so it has at most one batch in flight.
 */
export class TickSender {
  /**
   * By schedule name, the ticks that are in a batch whose outcome is not known yet. Such a schedule is not added to a second batch, which
   * keeps its ticks in order.
   */
  readonly steps = new Map<string, ScheduleStep>();
  /** The size of the batches that are being appended. */
  bytes = 0;
  readonly #options: TickSenderOptions;
  readonly #epoch: number;
  readonly #busy = new Set<number>();
  /** The current run of failures of each partition. An entry is removed when the partition accepts a batch. */
  readonly #failures = new Map<number, { readonly error: FlotillaError; readonly count: number; readonly sinceMs: number }>();
  #serial: number;

  /** Starts by finding out and committing the outcome of each batch that an earlier leader left in flight. */
  constructor(options: TickSenderOptions) {
    const table = options.home.state.queues?.schedules;
    this.#options = options;
    this.#epoch = options.home.leaderEpoch;
    this.#serial = table?.serial ?? 0;
    for (const plan of table?.plans.values() ?? []) void this.#run(plan, () => this.#settle(plan, false));
  }

  isBusy(partition: number): boolean {
    return this.#busy.has(partition);
  }

  /**
   * Returns the size limit of the partition's next batch. While the partition is failing, it returns 0, which allows a single tick. Every
   * attempt writes a description of its batch to the log, so failing attempts should be small.
   */
  maxBytesOf(partition: number): number {
    return this.#failures.has(partition) ? 0 : Math.min(MAX_BATCH_BYTES, this.#options.home.maxMessageBytes);
  }

  problemOf(partition: number): string | undefined {
    const { context, home } = this.#options;
    const failure = this.#failures.get(partition);
    if (failure === undefined) return undefined;
    const isLasting = context.environment.monotonicMs() - failure.sinceMs >= REPORTED_AFTER_MS;
    return isLasting ? `${home.topic}-${partition} takes no ticks. ${failure.error.message}` : undefined;
  }

  send(partition: number, ticks: TickBatch): void {
    const plan = { partition, serial: ++this.#serial, atMs: ticks.nowMs, steps: ticks.steps };
    void this.#run(plan, () => this.#send(plan, ticks.build(plan.serial)));
  }

  async #run({ partition, steps }: TickPlan, work: () => Promise<void>): Promise<void> {
    this.#busy.add(partition);
    for (const step of steps) this.steps.set(step.name, step);
    await work().catch((error: unknown) => this.#failed(partition, error));
    this.#forget(steps);
    await this.#backOff(partition);
    this.#busy.delete(partition);
    this.#options.freed();
  }

  #forget(steps: readonly ScheduleStep[]): void {
    for (const step of steps) if (this.steps.get(step.name) === step) this.steps.delete(step.name);
  }

  async #send(plan: TickPlan, batch: Uint8Array): Promise<void> {
    const { context, home, writer, refused } = this.#options;
    // Reads the target partition's leader epoch before the plan is written, and sends the batch for that epoch only. This keeps a delayed
    // batch from being appended after a leader has reported it as missing (fenced it). Either that leader leads in this epoch and remembers
    // its answer, or it leads in a later epoch and refuses the batch anyway.
    const leaderEpoch = context.leaderEpochOf(home.topicId, plan.partition);
    let failure: FlotillaError | undefined;
    this.bytes += batch.length;
    try {
      await writer.write({ type: 'ticksPlanned', plan }, Math.ceil(batch.length / WEIGHT_BYTES));
      failure = await this.#call(plan, { leaderEpoch, batch }).then(
        () => undefined,
        (error: unknown) => this.#failed(plan.partition, error),
      );
    } finally {
      this.bytes -= batch.length;
    }
    if (failure?.retriable === false) await refused(plan.steps);
    await this.#settle(plan, failure === undefined);
  }

  async #settle(plan: TickPlan, isConfirmed: boolean): Promise<void> {
    const { context, writer } = this.#options;
    const isAppended = isConfirmed || (await this.#fence(plan));
    // Forgets the failed batch before its outcome is written, so that its ticks count as overdue again. If the schedule is paused right
    // afterwards, they are then counted as skipped.
    if (!isAppended) this.#forget(plan.steps);
    await writer.write({ type: 'ticksSettled', partition: plan.partition, isAppended });
    if (!isAppended) return;
    this.#failures.delete(plan.partition);
    for (const { sent } of plan.steps) context.counts.sent += sent;
  }

  /**
   * Tells the target partition's leader to refuse the batch from now on, and returns whether it had already been appended. Retries for as
   * long as this broker leads partition 0.
   */
  async #fence(plan: TickPlan): Promise<boolean> {
    for (;;) {
      this.#options.signal.throwIfAborted();
      try {
        return await this.#call(plan, undefined);
      } catch (error) {
        this.#failed(plan.partition, error);
      }
      await this.#backOff(plan.partition);
    }
  }

  #call({ partition, serial }: TickPlan, append: TicksCall['append']): Promise<boolean> {
    const { context, home, signal } = this.#options;
    return context.callLeader({ topicId: home.topicId, partition, serial, senderEpoch: this.#epoch, append }, signal);
  }

  #failed(partition: number, thrown: unknown): FlotillaError {
    const { context } = this.#options;
    const error = context.failureOf(thrown);
    const { count = 0, sinceMs = context.environment.monotonicMs() } = this.#failures.get(partition) ?? {};
    this.#failures.set(partition, { error, count: count + 1, sinceMs });
    return error;
  }

  async #backOff(partition: number): Promise<void> {
    const { context, signal } = this.#options;
    const failure = this.#failures.get(partition);
    if (failure !== undefined) await pause(context.environment, exponentialMs(failure.count, FIRST_RETRY_MS, MAX_RETRY_MS), signal);
  }
}
