/** A worker of a queue. */
import { must } from '../../base/assert.ts';
import { FlotillaError } from '../../base/errors.ts';
import type { Cluster } from '../cluster/cluster.ts';
import { callback, duration, readOptions } from '../options/values.ts';
import type { HandlerContext } from '../processing/options.ts';
import type { Topic } from '../topics/topic.ts';
import { onAbort } from '../wait.ts';
import type { LockName, Outcome } from './acknowledgements.ts';
import { Handlers } from './handlers.ts';
import { type HeldRecord, HeldRecords } from './held-records.ts';
import { Intake, type IntakeOptions } from './intake.ts';
import { type QueueRunOptions, queueRunReads, type ReceiveOptions, receiveReads } from './options.ts';
import type { AnyQueueRecord, QueueRecord } from './queue-record.ts';

const DEFAULT_CONCURRENCY = 16;
const DEFAULT_MAX_RECORDS = 10;
const DEFAULT_MAX_WORK_MS = 3_600_000;
const DEFAULT_CLOSE_MS = 10_000;
/** A close keeps this share of its time, up to that many milliseconds, to give records back and to leave. */
const FINAL_SHARE = 0.25;
const FINAL_MS = 2_000;
/** `receive` waits this much longer than `waitMs` for the brokers' first answers. */
const ANSWER_MS = 10_000;

/**
 * A worker that shares its topics' records with the other workers of its group. Use one of {@link run}, a `for await` loop or
 * {@link receive} at a time. It renews the locks of its records, and survives broker failures. A record is delivered at least once.
 *
 * These three can throw FlotillaError UNKNOWN_TOPIC_OR_PARTITION, GROUP_ID_NOT_FOUND (a consumer group has that name),
 * GROUP_AUTHORIZATION_FAILED, TOPIC_AUTHORIZATION_FAILED, GROUP_MAX_SIZE_REACHED or UNSUPPORTED_VERSION (the cluster has no queues). The
 * queue is closed then.
 */
export class Queue<Received extends QueueRecord<unknown, unknown> = QueueRecord> implements AsyncIterable<Received>, AsyncDisposable {
  /** The first of its topics. */
  readonly topic: string;
  readonly topics: readonly string[];
  readonly group: string;
  readonly #cluster: Cluster;
  readonly #maxWorkMs: number;
  readonly #held: HeldRecords;
  readonly #intake: Intake;
  readonly #closing = new AbortController();
  readonly #onClosed: (() => void)[];
  /** The conditions that calls are waiting for. */
  readonly #waits = new Set<() => void>();
  /** The number of records that the application could begin, including those in the inbox. Undefined while nothing reads. */
  #room: number | undefined;
  #handlers: Handlers | undefined;
  #isInLoop = false;
  #failure: { readonly error: unknown } | undefined;
  #closed: Promise<void> | undefined;

  /** @internal Use `client.queue`. */
  constructor(cluster: Cluster, topics: readonly Topic[], options: IntakeOptions, onClosed: () => void) {
    const { group, maxWorkMs = DEFAULT_MAX_WORK_MS, signal } = options;
    this.topics = topics.map(({ name }) => name);
    this.topic = must(this.topics[0], 'a queue has a topic');
    this.group = group;
    this.#cluster = cluster;
    this.#maxWorkMs = maxWorkMs;
    this.#held = new HeldRecords({
      environment: cluster.environment,
      maxWorkMs,
      acknowledge: (lock, outcome, done) => this.#intake.receiverOf(lock.topic).acknowledge(lock, outcome, done),
      lost: (lock, why) => this.#lost(lock, why),
      checked: (lateShare) => this.#handlers?.checked(lateShare),
    });
    this.#intake = new Intake(cluster, topics, options, {
      held: this.#held,
      closing: this.#closing.signal,
      room: () => (this.#closing.signal.aborted ? undefined : (this.#handlers?.room ?? this.#room)),
      runsHandler: () => this.#handlers !== undefined,
      progressed: () => this.#notify(),
      fail: (error) => this.#fail(error),
    });
    this.#onClosed = [onClosed];
    if (signal?.aborted) void this.close();
    else if (signal !== undefined) this.#onClosed.push(onAbort(signal, () => void this.close()));
  }

  /**
   * Calls the handler for each record until the queue closes. If the handler returns, the record is acknowledged. If it throws, the record
   * is released, and is delivered again after the group's back-off. If the group has set none, that is 5 s at first, doubles each time,
   * and has up to 50% of jitter on top. A record that does not match its topic's type is rejected. The handler may instead call the
   * record's `ack`, `release`, `postpone` or `reject` itself. While handlers block the event loop, fewer of them run at a time.
   *
   * ```ts
   * await client.queue('jobs', { group: 'mailers' }).run((job) => sendMail(job.value), { concurrency: 32 });
   * ```
   * @throws FlotillaError REQUEST_TIMED_OUT if more than 100 calls, and more than `concurrency`, hang beyond `maxWorkMs`
   */
  async run(handler: (record: Received, context: HandlerContext) => unknown, options?: QueueRunOptions): Promise<void> {
    const handle = callback<typeof handler>(handler, 'The handler of run');
    const { concurrency = DEFAULT_CONCURRENCY } = readOptions(this.#cluster.observer, 'queue.run', options, queueRunReads);
    if (!this.#begin(concurrency)) return this.#ended();
    const handlers = new Handlers(this.#cluster, {
      group: this.group,
      concurrency,
      maxWorkMs: this.#maxWorkMs,
      held: this.#held,
      handle: (record) => handle(record as Received, record),
      freed: () => this.#intake.wake(),
      fail: (error) => this.#fail(error),
    });
    this.#handlers = handlers;
    const next = () => {
      handlers.start(this.#intake.take(concurrency));
      return this.#closing.signal.aborted;
    };
    await this.#until(next, Number.POSITIVE_INFINITY);
    return this.#ended();
  }

  /**
   * Takes up to `maxRecords` records. It resolves as soon as it has some, with none after `waitMs`, and with none once the queue is closed.
   * Call `ack`, `release` or `reject` on each.
   * @throws FlotillaError REQUEST_TIMED_OUT if no broker answers
   */
  async receive(options?: ReceiveOptions): Promise<Received[]> {
    const { maxRecords = DEFAULT_MAX_RECORDS, waitMs = 0, signal } = readOptions(this.#cluster.observer, 'receive', options, receiveReads);
    if (!this.#begin(maxRecords)) return this.#ended().then(() => []);
    const records = await this.#take(maxRecords, waitMs, signal);
    if (this.#closing.signal.aborted) return this.#ended().then(() => []);
    if (records.length > 0 || signal?.aborted || this.#intake.isDrained || this.#intake.isConnected) return records;
    throw new FlotillaError('REQUEST_TIMED_OUT', `No broker of topic ${this.topics.join(', ')} and group ${this.group} answered in time.`);
  }

  /**
   * Yields one record at a time until the queue closes. Call `ack`, `release` or `reject` on each. Leaving the loop closes the queue. If
   * its current record is not ended then, that delivery counts as failed, unless you have called `close` first.
   */
  async *[Symbol.asyncIterator](): AsyncGenerator<Received, void> {
    if (!this.#begin(1)) return this.#ended();
    this.#isInLoop = true;
    let current: Received | undefined;
    try {
      do {
        [current] = await this.#take(1, Number.POSITIVE_INFINITY, undefined);
        if (current !== undefined) yield current;
        current = undefined;
      } while (this.#begin(1));
    } finally {
      // The loop's body may have thrown. Uncounted, the record would come first after each restart, and never die.
      if (current !== undefined && !this.#closing.signal.aborted)
        this.#held.drop(current.lock, 'The worker left its loop without ending the record.');
      this.#isInLoop = false;
      this.#notify();
      await this.close();
    }
    return this.#ended();
  }

  /**
   * Takes no more records, lets running handlers finish, and stores their acknowledgements. It gives the other records back, and their
   * deliveries do not count. This takes at most `deadlineMs` (default 10,000). The signals of handlers that are still running fire shortly
   * before that.
   */
  close(options?: { readonly deadlineMs?: number | undefined }): Promise<void> {
    const { deadlineMs = DEFAULT_CLOSE_MS } = readOptions(this.#cluster.observer, 'close', options, { deadlineMs: duration });
    this.#closed ??= this.#close(deadlineMs, false);
    return this.#closed;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  /** @internal Closes the queue, and leaves the records that the application has locked. Another process may acknowledge them. */
  detach(): Promise<void> {
    this.#closed ??= this.#close(FINAL_MS, true);
    return this.#closed;
  }

  /** @internal Acknowledges or renews a record that any worker has received. Resolves with whether the lock still held. */
  async acknowledge(lock: LockName, outcome: Outcome): Promise<boolean> {
    const sentMs = await new Promise<number | undefined>((resolve) =>
      this.#intake.receiverOf(this.topic).acknowledge(lock, outcome, resolve),
    );
    if (this.#failure !== undefined) throw this.#failure.error;
    return sentMs !== undefined;
  }

  /** Returns false if the queue is closed. */
  #begin(room: number): boolean {
    if (this.#closing.signal.aborted) return false;
    if (this.#room !== undefined)
      throw new FlotillaError('INVALID_REQUEST', 'This queue is already being read. Call client.queue again for another worker.');
    this.#room = room;
    this.#intake.start();
    return true;
  }

  async #take(maxRecords: number, waitMs: number, signal: AbortSignal | undefined): Promise<Received[]> {
    const intake = this.#intake;
    const records: AnyQueueRecord[] = [];
    const isDone = (isLate: boolean) => () => {
      if (this.#closing.signal.aborted || signal?.aborted) return true;
      records.push(...intake.take(maxRecords - records.length));
      this.#room = maxRecords - records.length;
      const isAnswered = intake.isQuiet && intake.isDrained;
      return this.#room === 0 || (records.length > 0 && intake.isQuiet) || (isLate && isAnswered);
    };
    // A record that was sent just before this call must not be missed.
    if (waitMs < Number.POSITIVE_INFINITY) intake.askAgain();
    const release = signal && onAbort(signal, () => this.#notify());
    if (!(await this.#until(isDone(false), waitMs))) await this.#until(isDone(true), ANSWER_MS);
    release?.();
    this.#room = undefined;
    intake.giveBack();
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
    else this.#intake.close();
    this.#notify();
    void this.close();
  }

  async #ended(): Promise<void> {
    await this.#closed;
    if (this.#failure !== undefined) throw this.#failure.error;
  }

  async #close(deadlineMs: number, keepsLocks: boolean): Promise<void> {
    const { environment } = this.#cluster;
    const endMs = environment.monotonicMs() + deadlineMs;
    const left = () => Math.max(0, endMs - environment.monotonicMs());
    const intake = this.#intake;
    this.#closing.abort();
    intake.giveBack();
    // `close` has returned before anything waits for its promise.
    await Promise.resolve();
    this.#notify();
    const isIdle = () => (!this.#isInLoop && !this.#handlers?.running) || this.#held.size === 0;
    await this.#until(isIdle, deadlineMs - Math.min(FINAL_MS, deadlineMs * FINAL_SHARE));
    this.#handlers?.close();
    this.#held.close(keepsLocks);
    await this.#until(() => intake.isSettled, left());
    intake.close();
    await intake.leave(left());
    for (const closed of this.#onClosed) closed();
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
