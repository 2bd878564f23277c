/** Runs the handler of a queue's `run`, and turns the result of each call into an acknowledgement. */

import { exponentialMs } from '../../base/backoff.ts';
import type { Timer } from '../../base/environment.ts';
import { FlotillaError } from '../../base/errors.ts';
import { reasonOf, stackOf } from '../../base/failure-text.ts';
import type { Cluster } from '../cluster/cluster.ts';
import type { HandlerCall, HandlerCalls } from '../processing/handler-calls.ts';
import { isWorthRetrying, type RetryOptions } from '../processing/retry.ts';
import { MAX_STACK_LENGTH, type RecordOutcome } from './acknowledgements.ts';
import type { HeldRecords } from './held-records.ts';
import { MAX_DELAY_MS } from './options.ts';
import { Pace, SLICE_MS } from './pace.ts';
import type { AnyQueueRecord } from './queue-record.ts';

/**
 * The queue fails once more handler calls than this (or than `concurrency`, if that is more) hang beyond `maxWorkMs`. Nothing can stop such
 * a call, and it keeps its memory and its sockets.
 */
const MAX_ABANDONED = 100;
/** The default of the group's back-off. It applies if `retry` has only `maxBackoffMs`. */
const DEFAULT_BACKOFF_MS = 5_000;

/** What is needed to run the application's handler for a queue's records. */
export interface HandlersOptions {
  readonly group: string;
  readonly concurrency: number;
  readonly maxWorkMs: number;
  readonly retry: RetryOptions;
  /** The records that this worker has locked. */
  readonly held: HeldRecords;
  readonly calls: HandlerCalls;
  readonly handle: (record: AnyQueueRecord) => unknown;
  /** Called when there may be room for more records. */
  readonly freed: () => void;
  readonly fail: (error: unknown) => void;
}

/**
 * The handler calls of one `run`. Each call occupies one of `concurrency` slots until it ends or exceeds `maxWorkMs`. In the second case it
 * is abandoned: its delivery fails and its slot is reused, although its code may still be running.
 */
export class Handlers {
  readonly #cluster: Cluster;
  readonly #options: HandlersOptions;
  readonly #pace: Pace;
  /** The records whose calls occupy a slot, with the monotonic time at which each call started. The oldest is first. */
  readonly #running = new Map<AnyQueueRecord, number>();
  /** The number of calls that exceeded `maxWorkMs` and have still not ended. */
  #abandoned = 0;
  #timer: Timer | undefined;

  constructor(cluster: Cluster, options: HandlersOptions) {
    this.#cluster = cluster;
    this.#options = options;
    this.#pace = new Pace(options.concurrency);
  }

  get running(): number {
    return this.#running.size;
  }

  /** The number of records whose handlers could start now. */
  get room(): number {
    return this.#pace.room(this.running);
  }

  /** Starts a handler call for each record. Records that cannot start at once go back to the queue, and their deliveries do not count. */
  start(records: readonly AnyQueueRecord[]): void {
    if (records.length === 0) return;
    const { environment } = this.#cluster;
    const sinceMs = environment.monotonicMs();
    let nowMs = sinceMs;
    let started = 0;
    for (const record of records) {
      if (nowMs - sinceMs >= SLICE_MS || this.running >= this.#pace.places) break;
      this.#running.set(record, nowMs);
      record.lock.maxAttempts = this.#options.retry.attempts;
      this.#options.calls.start(record, (call) => this.#call(record, call));
      started++;
      nowMs = environment.monotonicMs();
    }
    for (const { lock } of records.slice(started)) void this.#options.held.settle(lock, { type: 'return' });
    if (started > 0) this.#pace.started(started, nowMs - sinceMs, this.running);
    const { maxWorkMs } = this.#options;
    if (Number.isFinite(maxWorkMs)) this.#timer ??= environment.after(maxWorkMs, () => this.#abandonOverdue());
  }

  /**
   * Adjusts the concurrency after a periodic check of the record locks. `lateShare` is how late the check ran, as a fraction of the lock
   * duration, which shows how long handlers block the event loop. See {@link Pace.checked}.
   */
  checked(lateShare: number): void {
    const { room } = this;
    this.#pace.checked(lateShare, this.running);
    if (this.room > room) this.#options.freed();
  }

  close(): void {
    this.#timer?.cancel();
  }

  async #call(record: AnyQueueRecord, call: HandlerCall): Promise<void> {
    const { tracing } = this.#cluster;
    const { handle, group, calls, freed } = this.#options;
    try {
      await (tracing === undefined ? handle(record) : tracing.process(record, group, () => handle(record)));
      void record.ack();
    } catch (error) {
      if (record.lock.settled === undefined) this.#failed(record, error);
      else if (!record.lock.isLost) this.#failedLate(record, error);
    }
    calls.end(call);
    if (this.#running.delete(record)) freed();
    else this.#abandoned--;
  }

  #failed(record: AnyQueueRecord, error: unknown): void {
    const { observer } = this.#cluster;
    const { group, retry, held } = this.#options;
    const { topic, partition, offset, attempt } = record;
    const isHopeless = !record.isLastAttempt && !isWorthRetrying(retry, record, error);
    const outcome = isHopeless || record.isLastAttempt ? 'dead-letter' : 'retry';
    const reason = reasonOf(error);
    const fields = { group, topic, partition, offset, attempt, outcome, error } as const;
    const advice = `${topic}-${partition} at offset ${offset} failed in delivery ${attempt}: ${reason}`;
    observer.log.warn('queue.handler-failed', { ...fields, advice });
    observer.publish('flotilla:failure', fields);
    const failure = { reason, stack: stackOf(error, MAX_STACK_LENGTH) };
    const release: RecordOutcome = { type: 'release', ...failure, delayMs: backoffOf(retry, attempt), deliveryLimit: retry.attempts };
    void held.settle(record.lock, isHopeless ? { type: 'reject', ...failure } : release);
  }

  #failedLate({ topic, partition, offset }: AnyQueueRecord, error: unknown): void {
    const threw = `The handler of ${topic}-${partition} at offset ${offset} threw after it had ended the record`;
    const advice = `${threw}, which changes nothing: ${reasonOf(error)}`;
    this.#cluster.observer.log.warn('queue.error-ignored', { group: this.#options.group, topic, partition, offset, error, advice });
  }

  #abandonOverdue(): void {
    const { environment } = this.#cluster;
    const { maxWorkMs, concurrency, held, freed, fail } = this.#options;
    this.#timer = undefined;
    for (const [record, sinceMs] of this.#running) {
      const leftMs = sinceMs + maxWorkMs - environment.monotonicMs();
      if (leftMs >= 1) {
        this.#timer = environment.after(leftMs, () => this.#abandonOverdue());
        break;
      }
      this.#running.delete(record);
      this.#abandoned++;
      held.timeOut(record.lock);
      freed();
    }
    if (this.#abandoned <= Math.max(MAX_ABANDONED, concurrency)) return;
    const hung = `${this.#abandoned} calls of the handler have not ended within maxWorkMs, ${maxWorkMs} ms.`;
    fail(new FlotillaError('REQUEST_TIMED_OUT', `${hung} Restart the process, and pass job.signal to the calls that hang.`));
  }
}

/** Returns the milliseconds until the next delivery, or undefined if the group's back-off applies. */
function backoffOf({ backoffMs, maxBackoffMs }: RetryOptions, attempt: number): number | undefined {
  if (backoffMs === undefined && maxBackoffMs === undefined) return undefined;
  const longestMs = Math.min(maxBackoffMs ?? MAX_DELAY_MS, MAX_DELAY_MS);
  return Math.ceil(exponentialMs(attempt - 1, backoffMs ?? DEFAULT_BACKOFF_MS, longestMs));
}
