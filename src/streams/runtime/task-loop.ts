/**
 * Feeds a restored task and commits its work. While one commit is in flight, the task works on the next, until that fills its share of the
 * memory.
 */

import { onAbort } from '../../base/abort.ts';
import type { Exchange } from '../merge/exchange.ts';
import { type Lane, Merge } from '../merge/merge.ts';
import { IdleClock } from '../task/idle-clock.ts';
import type { PartitionTime } from '../task/partition-time.ts';
import { Task, type TaskOptions } from '../task/task.ts';
import type { SourceRecord } from '../topology/node.ts';
import type { TaskId } from '../topology/plan.ts';
import type { Committer } from './committer.ts';
import { type Context, shareOf } from './context.ts';
import { ASK_AGAIN_MS } from './incident-log.ts';
import { BEHIND_POLL_MS } from './reader.ts';
import { type InputStart, TaskInput } from './task-inputs.ts';
import { type OutputEnds, TaskProgress } from './task-progress.ts';
import { nextTurn, Wakeup } from './wakeup.ts';

/** A task that is ready to run: its earlier owners are fenced, and its state is restored. */
export interface RestoredTask {
  readonly id: TaskId;
  readonly starts: readonly InputStart[];
  readonly ends: OutputEnds;
  readonly committer: Committer;
}

/** Tells a stopping task whether it may finish its running work, and for how long. */
export interface Shutdown {
  /** True if the instance or its client is being closed, so that running work may finish. A task that only moves must stop at once. */
  isGraceful(): boolean;
  /** Fires when the close has stopped waiting for the tasks. */
  readonly expired: AbortSignal;
}

/** How long a task works before heartbeats, queries and other tasks get a turn. */
const TURN_MS = 10;
const RECORDS_PER_CLOCK_READ = 16;
const IDLE_POLL_MS = 250;
/** An idle task commits this often, because transactional ids expire without use, and offsets may too. */
const KEEP_ALIVE_MS = 3_600_000;
/** How long the last commit may take if the task moves or restarts. */
const LAST_COMMIT_MS = 5_000;

/**
 * Runs one restored task: it takes records from the merge, does due work, and commits. At most one commit is in flight. After a commit has
 * failed, no other begins, and {@link run} throws its error. When the signal fires, the loop stops taking records and commits once more; in
 * a graceful close, it first lets the running async calls end.
 */
export class TaskLoop {
  readonly task: Task;
  readonly inputs: readonly TaskInput[];
  /** Settles when the commit in flight has ended. It never rejects. */
  committing: Promise<void> | undefined;
  readonly #context: Context;
  readonly #id: TaskId;
  readonly #committer: Committer;
  readonly #wakeup: Wakeup;
  readonly #idleClock: IdleClock;
  readonly #exchange: Exchange;
  readonly #merge: Merge;
  readonly #progress: TaskProgress;
  /** True if a step of this task, or a downstream task, depends on this task's watermarks. */
  readonly #needsWatermarks: boolean;
  readonly #stopCommit = new AbortController();
  /** When the last commit began. */
  #committedAtMs: number;
  /** True once the task takes no more records, and only finishes its async calls. */
  #isFinishing = false;
  /** True if a record was taken since the last commit began. */
  #hasTaken = false;
  /** True if the task has run out of records since the last commit began. */
  #hasCaughtUp = false;
  #failure: { readonly error: unknown } | undefined;

  constructor(context: Context, exchange: Exchange, { id, starts, ends, committer }: RestoredTask, options: Omit<TaskOptions, 'wake'>) {
    const { environment, plan, idleAfterMs, quietAfterMs, commitIntervalMs } = context;
    const { timing } = plan;
    this.#context = context;
    this.#exchange = exchange;
    this.#id = id;
    this.#committer = committer;
    this.#wakeup = new Wakeup(environment);
    this.#committedAtMs = environment.monotonicMs() - commitIntervalMs;
    const { wake } = this.#wakeup;
    const task = new Task(id, { ...options, wake });
    this.task = task;
    this.#idleClock = new IdleClock(task, idleAfterMs);
    const owner = { context, exchange, cache: options.cache, id, losses: task.losses, wake };
    this.inputs = starts.map((start) => new TaskInput(owner, start, task.partitionTimes[start.index] as PartitionTime));
    const inputs = this.inputs.map(({ source }) => source);
    // Find the output topics for which the task may hold back records, as windows do. Their readers never treat this task as idle. So even
    // while it has no records, it must follow the highest watermark of all tasks in the same time domain (the inputs whose records meet in
    // a step).
    const followed = [...ends.keys()].map((topic) => timing.ofTopic(topic)).filter(({ isHeld }) => isHeld);
    const highestOf = (domain: number) => (followed.some((each) => each.domain === domain) ? exchange.highestOf(domain) : -1);
    this.#merge = new Merge(inputs, { clock: environment, quietAfterMs, highestOf });
    this.#progress = new TaskProgress(context, exchange, { id, task, inputs, ends });
    this.#needsWatermarks = ends.size > 0 || id.subtopology.nodes.some((node) => timing.ofStep(node) !== undefined);
  }

  /** The highest of its inputs' watermarks, or -1. */
  get watermark(): number {
    return Math.floor(Math.max(...this.inputs.map(({ index }) => this.task.watermarks.inputs[index]?.current ?? -1)));
  }

  /** The name of the partition or the task that this task is waiting for, if any. */
  get waitingFor(): string | undefined {
    return this.#progress.awaited ?? (this.#merge.isWaiting(this.#needsWatermarks) ? this.#merge.blocker?.name : undefined);
  }

  /** For how long the commit in flight has been running, or 0 if there is none. */
  get committingForMs(): number {
    return this.committing === undefined ? 0 : this.#context.environment.monotonicMs() - this.#committedAtMs;
  }

  /** Runs until the signal fires, and then commits once more. It closes the task. */
  async run(signal: AbortSignal, shutdown: Shutdown): Promise<void> {
    const release = onAbort(signal, this.#wakeup.wake);
    this.#exchange.listeners.add(this.#wakeup.wake);
    try {
      await this.#workWhile(() => !signal.aborted);
      if (this.#failure === undefined && shutdown.isGraceful()) await this.#finish(shutdown.expired);
      else await this.#stopAtOnce();
      if (this.#failure !== undefined) throw this.#failure.error;
    } finally {
      release();
      this.#context.pendingBudget.record(this.task, 0);
      this.#exchange.listeners.delete(this.#wakeup.wake);
      for (const { source } of this.inputs) source.close();
      // Waits for the commit in flight, which may still write to the local stores, before their next user gets them.
      await this.committing;
      this.task.close();
    }
  }

  async #workWhile(shouldContinue: () => boolean): Promise<void> {
    const { environment } = this.#context;
    let turnAtMs = environment.monotonicMs();
    while (shouldContinue() && this.#failure === undefined) {
      const waitMs = this.#work(turnAtMs + TURN_MS);
      if (waitMs > 0 && shouldContinue()) await this.#wakeup.wait(waitMs);
      if (environment.monotonicMs() < turnAtMs + TURN_MS && waitMs > 0) continue;
      await nextTurn(environment);
      turnAtMs = environment.monotonicMs();
    }
  }

  /** Lets the running async calls end. It commits each result at once, because a call that hangs leaves no time for a commit. */
  async #finish(expired: AbortSignal): Promise<void> {
    const giveUp = () => {
      this.#warnOfAbandonedWork();
      this.#stopCommit.abort();
      this.#wakeup.wake();
    };
    const release = onAbort(expired, giveUp);
    if (expired.aborted) giveUp();
    this.#isFinishing = true;
    this.task.stopStartingCalls();
    try {
      await this.#workWhile(() => !expired.aborted && this.task.isFinishingCalls);
      if (!expired.aborted) await this.#commitLast();
    } finally {
      release();
    }
    if (!expired.aborted) this.#warnOfAbandonedWork();
  }

  async #stopAtOnce(): Promise<void> {
    const timer = this.#context.environment.after(LAST_COMMIT_MS, () => this.#stopCommit.abort());
    await this.#commitLast().finally(() => timer.cancel());
  }

  #warnOfAbandonedWork(): void {
    const { application, log } = this.#context;
    const calls = this.task.startedCalls;
    const isCommitted = this.committing === undefined && this.#failure === undefined;
    if (calls === 0 && isCommitted) return;
    const advice = 'The close has cut off work of this task, which its next owner does again. If calls need more time, raise deadlineMs.';
    log.warn('streams.work-abandoned', { application, task: this.#id.name, calls, isCommitted, advice });
  }

  /** Works for one turn. Returns how long the loop may sleep. */
  #work(untilMs: number): number {
    const { environment, commitIntervalMs, pendingBudget } = this.#context;
    const { task } = this;
    const maxBytes = pendingBudget.limitOf(task, shareOf(this.#context, 'pending'));
    if (task.wakeAtMs <= environment.wallMs()) task.hasDueWork = true;
    const isPaused = this.#isFinishing || this.#progress.awaited !== undefined;
    this.#watch();
    let canContinue = true;
    for (let count = 1; canContinue && task.pendingBytes < maxBytes; count++) {
      if (task.hasDueWork) task.drain();
      else canContinue = !isPaused && !task.isBlocked && this.#processNext();
      if (count % RECORDS_PER_CLOCK_READ === 0 && (environment.monotonicMs() >= untilMs || count >= 1 << 16)) break;
    }
    this.#progress.isBehind = !this.#hasCaughtUp;
    const nowMs = environment.monotonicMs();
    const isFull = task.pendingBytes >= maxBytes;
    const hasWork =
      this.#hasWork() || nowMs >= this.#committedAtMs + (this.#committer.hasUnwrittenLosses ? ASK_AGAIN_MS + IDLE_POLL_MS : KEEP_ALIVE_MS);
    const commitInMs = isFull || this.#isFinishing ? 0 : this.#committedAtMs + commitIntervalMs - nowMs;
    const mayCommit = hasWork && this.committing === undefined && this.#canCommit();
    if (mayCommit && commitInMs <= 0) this.#beginCommit();
    pendingBudget.record(task, task.pendingBytes);
    if (isFull) return mayCommit ? 0 : IDLE_POLL_MS;
    if (canContinue) return 0;
    // Do not let `idleAfter` advance stream time. A closing task has stopped taking records, but has not run out of them.
    if (this.#isFinishing) return IDLE_POLL_MS;
    return Math.max(1, Math.min(this.#idle(nowMs), mayCommit && commitInMs > 0 ? commitInMs : IDLE_POLL_MS));
  }

  #watch(): void {
    if (this.#context.idleAfterMs !== undefined || this.task.waitsForClock || this.#merge.isWaiting(this.#needsWatermarks))
      this.#merge.watch();
  }

  /** Called when there is no record to take. Advances the idle clock, and returns how many milliseconds to sleep. */
  #idle(nowMs: number): number {
    for (const { source } of this.inputs) source.refresh();
    // The task counts as idle only up to the time at which its upstream tasks are known to have had no records for it.
    const idleAtMs = Math.min(nowMs, this.#merge.completeAtMs ?? Number.NEGATIVE_INFINITY);
    this.#idleClock.tick(idleAtMs, Number.isFinite(idleAtMs));
    if (Number.isFinite(idleAtMs)) this.task.idle(idleAtMs, this.#context.quietAfterMs);
    const pollMs = this.inputs.some(({ source }) => source.isFetching) ? BEHIND_POLL_MS : IDLE_POLL_MS;
    return Math.min(pollMs, this.task.wakeAtMs - this.#context.environment.wallMs());
  }

  /** Processes the next record, unless work is due before it. Returns false if there is nothing to do. */
  #processNext(): boolean {
    let lane = this.#merge.next();
    if (lane === undefined) {
      this.#watch();
      lane = this.#merge.next();
    }
    if (this.#needsWatermarks || lane === undefined) this.#advance(lane);
    if (this.task.hasDueWork) return true;
    if (lane === undefined) {
      this.#hasCaughtUp ||= !this.inputs.some(({ source }) => source.isFetching);
      return false;
    }
    const input = this.inputs[lane.input] as TaskInput;
    const record = lane.channel.head as SourceRecord;
    input.checkKey(record);
    this.task.process(input.index, this.#merge.isAhead ? markAhead(record) : record);
    lane.channel.shift();
    input.records++;
    this.#hasTaken = true;
    return true;
  }

  #advance(next: Lane | undefined): void {
    for (let at = 0; at < this.inputs.length; at++)
      this.task.setWatermark((this.inputs[at] as TaskInput).index, this.#merge.watermarkOf(at, next));
    this.task.advanceWatermarks();
  }

  #hasWork(): boolean {
    const hasMoved = this.#hasTaken || this.inputs.some(({ source, committed }) => source.offset > (committed ?? 0));
    return hasMoved || this.task.pendingBytes > 0 || this.#progress.hasNews || !this.task.losses.isEmpty;
  }

  /** False until a task with state knows an input's offset. Its next owner would refuse state that was committed without any offset. */
  #canCommit(): boolean {
    return this.#id.subtopology.stores.length === 0 || this.inputs.some(({ source }) => source.offset >= 0);
  }

  #beginCommit(): void {
    const { partition } = this.#id;
    const started = this.inputs.filter(({ source }) => source.offset >= 0);
    const offsets = started.map(({ topic, source }) => ({ topic, partition, offset: source.offset }));
    const work = this.task.takeWork();
    const progress = this.#progress.take(work.outputs.bytes);
    this.#hasTaken = false;
    this.#hasCaughtUp = this.inputs.every(({ source }) => source.lag === 0);
    this.#committedAtMs = this.#context.environment.monotonicMs();
    const ended = () => {
      for (const [at, input] of started.entries()) input.committed = offsets[at]?.offset;
      this.task.commitEnded(work);
    };
    const failed = (error: unknown) => {
      this.#failure = { error };
    };
    this.committing = this.#committer
      .commit(work, offsets, progress, this.#stopCommit.signal)
      .then(ended)
      .catch(failed)
      .finally(() => {
        this.committing = undefined;
        this.#wakeup.wake();
      });
  }

  async #commitLast(): Promise<void> {
    await this.committing;
    if (this.#failure === undefined && this.#hasWork() && this.#canCommit()) this.#beginCommit();
    await this.committing;
  }
}

function markAhead({ partition, offset, timestamp, key, value, headers, decoded }: SourceRecord): SourceRecord {
  return { partition, offset, timestamp, key, value, headers, decoded, isAhead: true };
}
