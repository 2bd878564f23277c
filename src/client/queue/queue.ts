/** A worker of a queue. */
import { FlotillaError, messageOf } from '../../base/errors.ts';
import { randomUuid } from '../../base/ids.ts';
import type { Cluster } from '../cluster/cluster.ts';
import { callback, duration, readOptions } from '../options/values.ts';
import type { HandlerContext } from '../processing/options.ts';
import { defineTopic, RecordTypeError, type Topic } from '../topics/topic.ts';
import { onAbort } from '../wait.ts';
import type { LockName, Outcome } from './acknowledgements.ts';
import { HeldRecords } from './held-records.ts';
import { Inbox } from './inbox.ts';
import { QueueMembership } from './membership.ts';
import { type QueueOptions, type QueueRunOptions, queueRunReads, type ReceiveOptions, receiveReads } from './options.ts';
import type { QueueRecord } from './queue-record.ts';
import { Receiver } from './receiver.ts';

const DEFAULT_CONCURRENCY = 16;
const DEFAULT_MAX_RECORDS = 10;
const DEFAULT_MAX_WORK_MS = 3_600_000;
const DEFAULT_CLOSE_MS = 10_000;
/** A close keeps this share of its time, up to that many milliseconds, to give records back and to leave. */
const FINAL_SHARE = 0.25;
const FINAL_MS = 2_000;
/** `receive` waits this much longer than `waitMs` for the brokers' first answers. */
const ANSWER_MS = 10_000;

type AnyRecord = QueueRecord<unknown, unknown>;

/**
 * A worker that shares a topic's records with the other workers of its group. Use one of {@link run}, a `for await` loop or
 * {@link receive} at a time. It renews the locks of its records, and survives broker failures. A record is delivered at least once.
 *
 * These three can throw FlotillaError UNKNOWN_TOPIC_OR_PARTITION, GROUP_ID_NOT_FOUND (a consumer group has that name),
 * GROUP_AUTHORIZATION_FAILED, TOPIC_AUTHORIZATION_FAILED, GROUP_MAX_SIZE_REACHED or UNSUPPORTED_VERSION (the cluster has no queues). The
 * queue is closed then.
 */
export class Queue<Received extends QueueRecord<unknown, unknown> = QueueRecord> implements AsyncIterable<Received>, AsyncDisposable {
  readonly topic: string;
  readonly group: string;
  readonly #cluster: Cluster;
  readonly #receiver: Receiver;
  readonly #membership: QueueMembership;
  readonly #held: HeldRecords;
  readonly #inbox: Inbox;
  readonly #closing = new AbortController();
  readonly #onClosed: (() => void)[];
  /** The conditions that calls are waiting for. */
  readonly #waits = new Set<() => void>();
  /** The number of records that the application could begin, including those in the inbox. Undefined while nothing reads. */
  #room: number | undefined;
  #working = 0;
  #isStarted = false;
  #failure: { readonly error: unknown } | undefined;
  #closed: Promise<void> | undefined;

  /** @internal Use `client.queue`. With `isMember` false, operators do not see the worker. */
  constructor(cluster: Cluster, topic: string | Topic, options: QueueOptions & { readonly isMember?: boolean }, onClosed: () => void) {
    const { group, from, maxWorkMs = DEFAULT_MAX_WORK_MS, signal, isMember = true } = options;
    const { environment, observer } = cluster;
    const typed = typeof topic === 'string' ? defineTopic(topic) : topic;
    const memberId = randomUuid(() => environment.uint32());
    const fail = (error: unknown) => this.#fail(error);
    this.topic = typed.name;
    this.group = group;
    this.#cluster = cluster;
    this.#membership = new QueueMembership(cluster, { groupId: group, topic: typed.name, memberId: isMember ? memberId : '' });
    this.#receiver = new Receiver(
      cluster,
      { topic: typed.name, group, memberId, fromEnd: from === 'end' },
      {
        wanted: () => (this.#membership.hasJoined && !this.#closing.signal.aborted ? (this.#room ?? 0) - this.#inbox.size : 0),
        delivered: (...delivered) => this.#delivered(...delivered),
        progressed: () => this.#notify(),
        fail,
      },
    );
    const acknowledge = this.#receiver.acknowledge.bind(this.#receiver);
    this.#held = new HeldRecords({ environment, maxWorkMs, acknowledge, lost: (lock, why) => this.#lost(lock, why) });
    this.#inbox = new Inbox(
      cluster,
      { typed, held: this.#held, observer },
      { closing: this.#closing.signal, wake: () => this.#notify(), fail },
    );
    this.#onClosed = [onClosed];
    if (signal?.aborted) void this.close();
    else if (signal !== undefined) this.#onClosed.push(onAbort(signal, () => void this.close()));
  }

  /**
   * Calls the handler for each record until the queue closes. If the handler returns, the record is acknowledged. If it throws, the record
   * is released, and is delivered again after the group's back-off. A record that does not match its topic's type is rejected. The handler
   * may instead call the record's `ack`, `release` or `reject` itself.
   *
   * ```ts
   * await client.queue('jobs', { group: 'mailers' }).run((job) => sendMail(job.value), { concurrency: 32 });
   * ```
   */
  async run(handler: (record: Received, context: HandlerContext) => unknown, options?: QueueRunOptions): Promise<void> {
    const handle = callback<typeof handler>(handler, 'The handler of run');
    const { concurrency = DEFAULT_CONCURRENCY } = readOptions(this.#cluster.observer, 'run', options, queueRunReads);
    if (!this.#begin(concurrency)) return this.#ended();
    const next = () => {
      for (const record of this.#inbox.take(concurrency - this.#working)) void this.#work(record as Received, handle, concurrency);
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
    if (records.length > 0 || signal?.aborted || this.#receiver.isDrained || (this.#membership.hasJoined && !this.#receiver.hasFailures))
      return records;
    throw new FlotillaError('REQUEST_TIMED_OUT', `No broker of topic ${this.topic} and group ${this.group} answered in time.`);
  }

  /** Yields one record at a time until the queue closes. Call `ack`, `release` or `reject` on each. Leaving the loop closes the queue. */
  async *[Symbol.asyncIterator](): AsyncGenerator<Received, void> {
    if (!this.#begin(1)) return this.#ended();
    this.#working++;
    try {
      do {
        const [record] = await this.#take(1, Number.POSITIVE_INFINITY, undefined);
        if (record !== undefined) yield record;
      } while (this.#begin(1));
    } finally {
      this.#working--;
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
    const sentMs = await new Promise<number | undefined>((resolve) => this.#receiver.acknowledge(lock, outcome, resolve));
    if (this.#failure !== undefined) throw this.#failure.error;
    return sentMs !== undefined;
  }

  /** Returns false if the queue is closed. */
  #begin(room: number): boolean {
    if (this.#closing.signal.aborted) return false;
    if (this.#room !== undefined)
      throw new FlotillaError('INVALID_REQUEST', 'This queue is already being read. Call client.queue again for another worker.');
    this.#room = room;
    if (!this.#isStarted) this.#membership.run(() => this.#receiver.wake()).catch((error: unknown) => this.#fail(error));
    this.#isStarted = true;
    this.#receiver.wake();
    return true;
  }

  async #take(maxRecords: number, waitMs: number, signal: AbortSignal | undefined): Promise<Received[]> {
    const receiver = this.#receiver;
    const records: AnyRecord[] = [];
    const isDone = (isLate: boolean) => () => {
      if (this.#closing.signal.aborted || signal?.aborted) return true;
      records.push(...this.#inbox.take(maxRecords - records.length));
      this.#room = maxRecords - records.length;
      const isAnswered = receiver.isQuiet && this.#inbox.size === 0 && receiver.isDrained;
      return this.#room === 0 || (records.length > 0 && receiver.isQuiet) || (isLate && isAnswered);
    };
    // A record that was sent just before this call must not be missed.
    if (waitMs < Number.POSITIVE_INFINITY) receiver.askAgain();
    const release = signal && onAbort(signal, () => this.#notify());
    if (!(await this.#until(isDone(false), waitMs))) await this.#until(isDone(true), ANSWER_MS);
    release?.();
    this.#room = undefined;
    this.#inbox.giveBack();
    if (this.#closing.signal.aborted) return [];
    for (const record of records) this.#cluster.tracing?.receive(record, this.group);
    return records as Received[];
  }

  async #work(record: Received, handler: (record: Received, context: HandlerContext) => unknown, concurrency: number): Promise<void> {
    const { tracing } = this.#cluster;
    this.#room = concurrency - ++this.#working;
    try {
      await (tracing === undefined ? handler(record, record) : tracing.process(record, this.group, () => handler(record, record)));
      void record.ack();
    } catch (error) {
      if (record.lock.settled === undefined) this.#handlerFailed(record, error);
    }
    this.#room = concurrency - --this.#working;
    this.#receiver.wake();
  }

  #handlerFailed(record: AnyRecord, error: unknown): void {
    const { observer } = this.#cluster;
    const { topic, partition, offset, attempt } = record;
    const isHopeless = error instanceof RecordTypeError;
    const fields = { group: this.group, topic, partition, offset, attempt, outcome: isHopeless ? 'dead-letter' : 'retry', error } as const;
    observer.log.warn('queue.handler-failed', {
      ...fields,
      advice: `${topic}-${partition} at offset ${offset} failed in delivery ${attempt}: ${messageOf(error)}`,
    });
    observer.publish('flotilla:failure', fields);
    void (isHopeless ? record.reject({ reason: messageOf(error) }) : record.release({ reason: messageOf(error) }));
  }

  #delivered(...delivered: Parameters<Inbox['add']>): void {
    try {
      this.#inbox.add(...delivered);
    } catch (error) {
      this.#fail(error);
    }
    if (this.#room === undefined || this.#closing.signal.aborted) this.#inbox.giveBack();
    else this.#notify();
  }

  #lost({ partition, offset }: LockName, why: string): void {
    const { topic, group } = this;
    const advice = `${topic}-${partition} at offset ${offset} may be delivered again, because ${why}.`;
    this.#cluster.observer.log.warn('queue.lock-lost', { group, topic, partition, offset, advice });
  }

  #fail(error: unknown): void {
    if (!this.#closing.signal.aborted) this.#failure = { error };
    else this.#receiver.close();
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
    const receiver = this.#receiver;
    this.#closing.abort();
    this.#inbox.giveBack();
    // `close` has returned before anything waits for its promise.
    await Promise.resolve();
    this.#notify();
    await this.#until(() => this.#working === 0 || this.#held.size === 0, deadlineMs - Math.min(FINAL_MS, deadlineMs * FINAL_SHARE));
    this.#held.close(keepsLocks);
    await this.#until(() => receiver.isClosed || (receiver.isQuiet && receiver.isAcknowledged), left());
    receiver.close();
    await this.#membership.leave(left());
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
