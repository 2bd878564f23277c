/** The public API of a queue's worker. */

import { must } from '../../base/assert.ts';
import { FlotillaError } from '../../base/errors.ts';
import type { Status } from '../../base/status.ts';
import type { Cluster } from '../cluster/cluster.ts';
import type { HandleRegistry } from '../cluster/handles.ts';
import { checkedStatus, workerStatus } from '../cluster/status.ts';
import { Loop } from '../loop.ts';
import { callback, duration, readOptions } from '../options/values.ts';
import { HandlerCalls } from '../processing/handler-calls.ts';
import type { HandlerContext } from '../processing/options.ts';
import { CloseDeadline, DEFAULT_CLOSE_DEADLINE_MS, logAbandoned } from '../shutdown.ts';
import type { Topic } from '../topics/topic.ts';
import { onAbort } from '../wait.ts';
import type { LockName, RecordOutcome } from './acknowledgements.ts';
import { Handlers } from './handlers.ts';
import { type HeldRecord, HeldRecords } from './held-records.ts';
import { Intake, type IntakeOptions, type IntakeOwner } from './intake.ts';
import { type QueueRunOptions, queueRunReads, type ReceiveOptions, receiveReads } from './options.ts';
import type { AnyQueueRecord, QueueRecord } from './queue-record.ts';

const DEFAULT_CONCURRENCY = 16;
const DEFAULT_MAX_RECORDS = 10;
const DEFAULT_MAX_WORK_MS = 3_600_000;
/** How long a worker may take to leave its group, when no `close` has given it a deadline. */
const LEAVE_MS = 2_000;
/** `receive` waits this much longer than `waitMs` for the brokers' first answers. */
const ANSWER_MS = 10_000;

/** @internal A queue with any record type. */
export type AnyQueue = Queue<AnyQueueRecord>;

/**
 * A worker that shares its topics' records with the other workers of its group. Use one of {@link run}, a `for await` loop or
 * {@link receive} at a time. It renews the locks of its records, and survives broker failures. A record is delivered at least once.
 *
 * These three can throw FlotillaError UNKNOWN_TOPIC_OR_PARTITION, GROUP_ID_NOT_FOUND (a consumer group has that name),
 * GROUP_AUTHORIZATION_FAILED, TOPIC_AUTHORIZATION_FAILED or GROUP_MAX_SIZE_REACHED. The queue is closed then.
 */
export class Queue<Received extends QueueRecord<unknown, unknown> = QueueRecord> implements AsyncIterable<Received>, AsyncDisposable {
  /** The first of its topics. */
  readonly topic: string;
  readonly topics: readonly string[];
  readonly group: string;
  readonly #cluster: Cluster;
  readonly #maxWorkMs: number;
  readonly #held: HeldRecords;
  readonly #createIntake: () => Intake;
  /** Fetches records and sends acknowledgements. Undefined before the first read, and while the queue is suspended. */
  #openIntake: Intake | undefined;
  readonly #registry: HandleRegistry<AnyQueue>;
  readonly #closing = new AbortController();
  /** Removes the listener from the application's signal. */
  readonly #releaseSignal: (() => void) | undefined;
  /** The conditions that calls are waiting for. */
  readonly #waits = new Set<() => void>();
  /**
   * The number of records that the application has room for, counting those that were received but not yet handed out. Undefined while the
   * application is not reading.
   */
  #room: number | undefined;
  #handlers: Handlers | undefined;
  #calls: HandlerCalls | undefined;
  /** The running body of a `for await` loop. */
  readonly #bodies: HandlerCalls;
  #isInLoop = false;
  /** True while the client counts this queue among its idle ones. */
  #isIdle = true;
  /** True after `stop`, and from the start of a close. */
  #isStopping = false;
  #isClosed = false;
  #failure: { readonly error: unknown } | undefined;
  #closed: Promise<void> | undefined;

  /** @internal Use `client.queue`. */
  constructor(cluster: Cluster, topics: readonly Topic[], options: IntakeOptions, registry: HandleRegistry<AnyQueue>) {
    const { group, maxWorkMs = DEFAULT_MAX_WORK_MS, signal } = options;
    this.topics = topics.map(({ name }) => name);
    this.topic = must(this.topics[0], 'a queue has a topic');
    this.group = group;
    this.#cluster = cluster;
    this.#maxWorkMs = maxWorkMs;
    this.#registry = registry;
    this.#bodies = new HandlerCalls(cluster.contexts);
    this.#held = new HeldRecords({
      environment: cluster.environment,
      maxWorkMs,
      acknowledge: (lock, outcome, done) => this.#intake.receiverOf(lock.topic).acknowledge(lock, outcome, done),
      lost: (lock, why) => this.#lost(lock, why),
      checked: (lateShare) => this.#handlers?.checked(lateShare),
    });
    const owner: IntakeOwner = {
      held: this.#held,
      closing: this.#closing.signal,
      room: () => (this.#isStopping ? undefined : (this.#handlers?.room ?? this.#room)),
      runsHandler: () => this.#handlers !== undefined,
      progressed: () => {
        this.#notify();
        this.#noteUse();
      },
      fail: (error) => this.#fail(error),
    };
    this.#createIntake = () => new Intake(cluster, topics, options, owner);
    registry.markIdle(this);
    if (signal?.aborted) void this.close();
    else this.#releaseSignal = signal && onAbort(signal, () => void this.close());
  }

  /**
   * Calls the handler for each record until {@link stop} or {@link close}. If the handler returns, the record is acknowledged. If it
   * throws, the record is delivered again as `retry` says, or else after the group's back-off. If the group has set none, that is 5 s at
   * first, doubles each time, and has up to 50% of jitter on top. The handler may instead call the record's `ack`, `release`, `postpone` or
   * `reject` itself. Each call starts in the asynchronous context (`AsyncLocalStorage`) in which `run` was called. While handlers block the
   * event loop, fewer of them run at a time.
   *
   * ```ts
   * await client.queue('jobs', { group: 'mailers' }).run((job) => sendMail(job.value), { concurrency: 32 });
   * ```
   * @throws FlotillaError REQUEST_TIMED_OUT if more than 100 calls, and more than `concurrency`, hang beyond `maxWorkMs`
   */
  async run(handler: (record: Received, context: HandlerContext) => unknown, options?: QueueRunOptions): Promise<void> {
    const handle = callback<typeof handler>(handler, 'The handler of run');
    const { observer, contexts } = this.#cluster;
    const { concurrency = DEFAULT_CONCURRENCY, retry = {} } = readOptions(observer, 'queue.run', options, queueRunReads(observer));
    if (!this.#begin(concurrency)) return this.#ended();
    this.#calls = new HandlerCalls(contexts);
    const handlers = new Handlers(this.#cluster, {
      group: this.group,
      concurrency,
      maxWorkMs: this.#maxWorkMs,
      retry,
      held: this.#held,
      calls: this.#calls,
      handle: (record) => handle(record as Received, record),
      freed: () => this.#intake.wake(),
      fail: (error) => this.#fail(error),
    });
    this.#handlers = handlers;
    const next = () => {
      if (!this.#isStopping) handlers.start(this.#intake.take(concurrency));
      return this.#closing.signal.aborted || (this.#isStopping && handlers.running === 0);
    };
    await this.#until(next, Number.POSITIVE_INFINITY);
    return this.#ended();
  }

  /**
   * Takes up to `maxRecords` records. It resolves as soon as it has some, with none after `waitMs`, and with none once the queue is stopped
   * or closed. Call `ack`, `release` or `reject` on each.
   * @throws FlotillaError REQUEST_TIMED_OUT if no broker answers
   */
  async receive(options?: ReceiveOptions): Promise<Received[]> {
    const { maxRecords = DEFAULT_MAX_RECORDS, waitMs = 0, signal } = readOptions(this.#cluster.observer, 'receive', options, receiveReads);
    if (!this.#begin(maxRecords)) return this.#ended().then(() => []);
    const records = await this.#take(maxRecords, waitMs, signal);
    if (this.#closing.signal.aborted) return this.#ended().then(() => []);
    if (records.length > 0 || signal?.aborted || this.#isStopping || this.#intake.isDrained || this.#intake.isConnected) return records;
    throw new FlotillaError('REQUEST_TIMED_OUT', `No broker of topic ${this.topics.join(', ')} and group ${this.group} answered in time.`);
  }

  /**
   * Yields one record at a time until {@link stop} or {@link close}. Call `ack`, `release` or `reject` on each.
   * Leaving the loop closes the queue. If its current record is not ended then, that delivery counts as failed, unless you have called
   * `close` first.
   */
  [Symbol.asyncIterator](): AsyncIterableIterator<Received> {
    const loop = new Loop(this.#bodies);
    return loop.follow(this.#iterate(loop));
  }

  async *#iterate(loop: Loop): AsyncGenerator<Received, void> {
    if (!this.#begin(1)) return this.#ended();
    this.#isInLoop = true;
    let current: Received | undefined;
    try {
      do {
        [current] = await this.#take(1, Number.POSITIVE_INFINITY, undefined);
        if (current !== undefined) {
          loop.deliver(current.topic, current.partition, current.offset);
          yield current;
        }
        current = undefined;
      } while (this.#begin(1));
    } finally {
      // Count the current delivery as failed, because the loop's body may have thrown. Otherwise the record would be delivered first after
      // each restart, and never become a dead letter.
      if (current !== undefined && !this.#closing.signal.aborted)
        this.#held.drop(current.lock, 'The worker left its loop without ending the record.');
      this.#isInLoop = false;
      this.#notify();
      await this.close();
    }
    return this.#ended();
  }

  /**
   * Takes no more records. Running handlers finish without a deadline, and their locks are renewed meanwhile. Then `run` resolves, and a
   * loop ends. Call {@link close} afterwards, which waits until their acknowledgements are stored.
   */
  stop(): void {
    this.#isStopping = true;
    this.#openIntake?.giveBack();
    // Wake the waiting calls asynchronously, because a handler may be calling `stop` from inside `#notify`.
    this.#cluster.environment.soon(() => this.#notify());
  }

  /**
   * Returns whether the queue can get records, for a readiness probe. It asks the brokers, because a frozen cluster looks like an idle one.
   * It resolves within a second, and never rejects.
   */
  status(): Promise<Status> {
    return checkedStatus(this.#cluster.probe, () => this.ownStatus);
  }

  /** @internal True once {@link run} has been called with a handler. */
  get hasHandler(): boolean {
    return this.#calls !== undefined;
  }

  /** @internal The queue's status as far as it knows without asking the brokers. */
  get ownStatus(): Status {
    return workerStatus({
      subject: `The queue of the group '${this.group}'`,
      failure: this.#failure?.error,
      isClosed: this.#isClosed || (this.#registry.isClosed && this.#closed === undefined),
      isStopping: this.#isStopping,
      isJoining: this.#openIntake?.isJoining ?? false,
      trouble: this.#openIntake?.trouble,
    });
  }

  /**
   * Takes no more records, lets running handlers finish, and stores their acknowledgements. It gives the other records back, and their
   * deliveries do not count. This takes at most `deadlineMs` (default 10,000). Handlers get all of that time except its last tenth, or its
   * last second. Those that are still running then are logged as `handlers.abandoned`, and their signals fire.
   *
   * If a handler calls it, it resolves once the other handlers' acknowledgements are stored. The caller's record is acknowledged when its
   * handler returns, and `run` resolves after that. The body of a `for await` loop counts as a handler in all of this.
   */
  close(options?: { readonly deadlineMs?: number | undefined }): Promise<void> {
    const { deadlineMs = DEFAULT_CLOSE_DEADLINE_MS } = readOptions(this.#cluster.observer, 'close', options, { deadlineMs: duration });
    const closed = this.shutDown(deadlineMs);
    return this.noteCloseByHandler() ? this.untilOthersAreStored() : closed;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  /** @internal Starts closing, if it has not started yet, and resolves when the queue has fully closed. */
  shutDown(deadlineMs: number): Promise<void> {
    this.#closed ??= this.#close(deadlineMs, false);
    return this.#closed;
  }

  /**
   * @internal Returns true if the caller is one of this queue's handlers. If so, remembers not to wait for that handler in its `close`
   * call.
   */
  noteCloseByHandler(): boolean {
    return (this.#calls ?? this.#bodies).noteCloseByHandler();
  }

  /** @internal For a `close` that a handler called: resolves once the other handlers have ended and their acknowledgements are stored. */
  untilOthersAreStored(): Promise<void> {
    const closed = this.shutDown(DEFAULT_CLOSE_DEADLINE_MS);
    const stored = () => this.#until(() => this.#intake.isSettled || this.#isClosed, Number.POSITIVE_INFINITY);
    return (this.#calls ?? this.#bodies).untilOthersAreStored(closed, stored);
  }

  /** @internal Closes the queue without releasing the locks of the application's records, so that another process can acknowledge them. */
  detach(): Promise<void> {
    this.#closed ??= this.#close(LEAVE_MS, true);
    return this.#closed;
  }

  /** @internal Lets an idle queue leave its group and release its calls and timers. Its next read joins again. */
  suspend(): void {
    const intake = this.#openIntake;
    this.#openIntake = undefined;
    this.#isIdle = false;
    intake?.close();
    void intake?.leave(LEAVE_MS);
  }

  /** @internal Acknowledges or renews a record that any worker has received. Resolves with whether the lock still held. */
  async acknowledge(lock: LockName, outcome: RecordOutcome): Promise<boolean> {
    const sentMs = await new Promise<number | undefined>((resolve) => {
      this.#intake.receiverOf(this.topic).acknowledge(lock, outcome, resolve);
      this.#noteUse();
    });
    if (this.#failure !== undefined) throw this.#failure.error;
    return sentMs !== undefined;
  }

  get #intake(): Intake {
    this.#openIntake ??= this.#createIntake();
    return this.#openIntake;
  }

  /** Tells the client whether this queue is busy. It is idle if nothing reads it, and it has neither records nor requests in flight. */
  #noteUse(): void {
    if (this.#closing.signal.aborted || this.#openIntake === undefined) return;
    const isIdle = this.#room === undefined && !this.#isInLoop && this.#held.size === 0 && this.#openIntake.isSettled;
    if (isIdle === this.#isIdle) return;
    this.#isIdle = isIdle;
    if (isIdle) this.#registry.markIdle(this);
    else this.#registry.markBusy(this);
  }

  /** Starts a read for up to `room` records. Returns false if the queue is stopped or closed, and throws if it is already being read. */
  #begin(room: number): boolean {
    if (this.#registry.isClosed) void this.shutDown(0);
    if (this.#isStopping) return false;
    if (this.#room !== undefined)
      throw new FlotillaError('INVALID_REQUEST', 'This queue is already being read. Call client.queue again for another worker.');
    this.#room = room;
    this.#intake.start();
    this.#noteUse();
    return true;
  }

  async #take(maxRecords: number, waitMs: number, signal: AbortSignal | undefined): Promise<Received[]> {
    const intake = this.#intake;
    const records: AnyQueueRecord[] = [];
    const isDone = (isLate: boolean) => () => {
      if (this.#isStopping || signal?.aborted) return true;
      if (intake.hasSolo) for (const { lock } of records.splice(0)) void this.#held.settle(lock, { type: 'return' });
      records.push(...intake.take(maxRecords - records.length));
      this.#room = maxRecords - records.length;
      const isAnswered = intake.isQuiet && intake.isDrained;
      return this.#room === 0 || (records.length > 0 && intake.isQuiet) || (isLate && isAnswered);
    };
    // Ask all brokers again, so that a call with a timeout does not miss a record that was sent just before it.
    if (waitMs < Number.POSITIVE_INFINITY) intake.askAgain();
    const release = signal && onAbort(signal, () => this.#notify());
    const isInTime = await this.#until(isDone(false), waitMs);
    if (!isInTime) await this.#until(isDone(true), ANSWER_MS);
    release?.();
    this.#room = undefined;
    intake.giveBack();
    intake.wake();
    if (this.#closing.signal.aborted) return [];
    for (const record of records) this.#cluster.tracing?.receive(record, this.group);
    return records as Received[];
  }

  #lost({ topic, partition, offset }: HeldRecord, why: string): void {
    const { group } = this;
    const advice = `${topic}-${partition} at offset ${offset} may be delivered again, because ${why}.`;
    this.#cluster.observer.log.warn('queue.lock-lost', { group, topic, partition, offset, advice });
  }

  #fail(error: unknown): void {
    if (!this.#closing.signal.aborted) this.#failure = { error };
    else this.#openIntake?.close();
    this.#notify();
    void this.shutDown(DEFAULT_CLOSE_DEADLINE_MS);
  }

  async #ended(): Promise<void> {
    await this.#closed;
    if (this.#failure !== undefined) throw this.#failure.error;
  }

  async #close(deadlineMs: number, keepsLocks: boolean): Promise<void> {
    const deadline = new CloseDeadline(this.#cluster.environment, deadlineMs);
    const intake = this.#intake;
    this.#isStopping = true;
    this.#closing.abort();
    this.#registry.markBusy(this);
    intake.giveBack();
    // Yield once, so that `#closed` is assigned before the calls that `#notify` wakes await it.
    await Promise.resolve();
    this.#notify();
    // A handler or a loop's body may go on after it has acknowledged its record.
    const isWorking = () => this.#bodies.isRunning || (this.#handlers?.running ?? 0) > 0 || (this.#isInLoop && this.#held.size > 0);
    const hasFinished = await this.#until(() => !isWorking(), deadline.leftForHandlersMs);
    const abandoned = this.#held.size > 0 ? this.#held.all : (this.#calls ?? this.#bodies).records;
    if (!hasFinished) logAbandoned(this.#cluster.observer.log, this.group, abandoned);
    this.#handlers?.close();
    this.#held.close(keepsLocks);
    await this.#until(() => intake.isSettled, deadline.leftMs);
    intake.close();
    await intake.leave(deadline.leftMs);
    this.#isClosed = true;
    this.#notify();
    this.#releaseSignal?.();
    this.#registry.remove(this);
  }

  /** Resolves with true once the condition holds, or with false after the time. */
  #until(holds: () => boolean, timeoutMs: number): Promise<boolean> {
    if (holds()) return Promise.resolve(true);
    return new Promise((resolve) => {
      const end = (result: boolean) => {
        timer?.cancel();
        this.#waits.delete(check);
        resolve(result);
      };
      const check = () => holds() && end(true);
      const timer = timeoutMs < Number.POSITIVE_INFINITY ? this.#cluster.environment.after(timeoutMs, () => end(false)) : undefined;
      this.#waits.add(check);
    });
  }

  #notify(): void {
    for (const check of this.#waits) check();
  }
}
