/** The calls of the handler of a queue's `run`. */
import type { LogFields, Timer } from '../../base/environment.ts';
import { FlotillaError } from '../../base/errors.ts';
import type { Cluster } from '../cluster/cluster.ts';
import { RecordTypeError } from '../topics/topic.ts';
import type { HeldRecords } from './held-records.ts';
import { Pace, SLICE_MS } from './pace.ts';
import type { AnyQueueRecord } from './queue-record.ts';
import { reasonOf } from './reason.ts';

/** Nothing can stop a call that hangs, and it keeps its memory and its sockets. The limit is `concurrency` if that is more. */
const MAX_ABANDONED = 100;

export interface HandlersOptions {
  readonly group: string;
  readonly concurrency: number;
  readonly maxWorkMs: number;
  readonly held: HeldRecords;
  readonly handle: (record: AnyQueueRecord) => unknown;
  /** Called when there may be room for more records. */
  readonly freed: () => void;
  readonly fail: (error: unknown) => void;
}

export class Handlers {
  readonly #cluster: Cluster;
  readonly #options: HandlersOptions;
  readonly #pace: Pace;
  /** The calls that take a place, with the monotonic time of their start. The oldest is first. */
  readonly #running = new Map<AnyQueueRecord, number>();
  /** The number of calls that have lost their place, and have not ended. */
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

  /** The number of records that could begin now. */
  get room(): number {
    return this.#pace.room(this.running);
  }

  /** Gives back the records that cannot begin at once. Their deliveries do not count. */
  start(records: readonly AnyQueueRecord[]): void {
    if (records.length === 0) return;
    const { environment } = this.#cluster;
    const sinceMs = environment.monotonicMs();
    let nowMs = sinceMs;
    let started = 0;
    for (const record of records) {
      if (nowMs - sinceMs >= SLICE_MS || this.running >= this.#pace.places) break;
      this.#running.set(record, nowMs);
      void this.#call(record);
      started++;
      nowMs = environment.monotonicMs();
    }
    for (const { lock } of records.slice(started)) void this.#options.held.settle(lock, { type: 'return' });
    if (started > 0) this.#pace.started(started, nowMs - sinceMs, this.running);
    const { maxWorkMs } = this.#options;
    if (Number.isFinite(maxWorkMs)) this.#timer ??= environment.after(maxWorkMs, () => this.#abandonOverdue());
  }

  /** See {@link Pace.checked}. */
  checked(lateShare: number): void {
    const { room } = this;
    this.#pace.checked(lateShare, this.running);
    if (this.room > room) this.#options.freed();
  }

  close(): void {
    this.#timer?.cancel();
  }

  async #call(record: AnyQueueRecord): Promise<void> {
    const { tracing } = this.#cluster;
    const { handle, group, freed } = this.#options;
    try {
      await (tracing === undefined ? handle(record) : tracing.process(record, group, () => handle(record)));
      void record.ack();
    } catch (error) {
      if (record.lock.settled === undefined) this.#failed(record, error);
      else if (!record.lock.isLost) this.#failedLate(record, error);
    }
    if (this.#running.delete(record)) freed();
    else this.#abandoned--;
  }

  #failed(record: AnyQueueRecord, error: unknown): void {
    const { observer } = this.#cluster;
    const { group } = this.#options;
    const { topic, partition, offset, attempt } = record;
    const isHopeless = isOfWrongType(record, error);
    const reason = reasonOf(error);
    const fields = { group, topic, partition, offset, attempt, outcome: isHopeless ? 'dead-letter' : 'retry', error } as const;
    this.#warn('queue.handler-failed', {
      ...fields,
      advice: `${topic}-${partition} at offset ${offset} failed in delivery ${attempt}: ${reason}`,
    });
    observer.publish('flotilla:failure', fields);
    void (isHopeless ? record.reject({ reason }) : record.release({ reason }));
  }

  #failedLate({ topic, partition, offset }: AnyQueueRecord, error: unknown): void {
    const threw = `The handler of ${topic}-${partition} at offset ${offset} threw after it had ended the record`;
    const advice = `${threw}, which changes nothing: ${reasonOf(error)}`;
    this.#warn('queue.error-ignored', { group: this.#options.group, topic, partition, offset, error, advice });
  }

  /** A logger that writes JSON throws at an error with a circle, as those of HTTP clients have. */
  #warn(event: string, fields: LogFields): void {
    const { log } = this.#cluster.observer;
    try {
      log.warn(event, fields);
    } catch {
      log.warn(event, { ...fields, error: reasonOf(fields.error) });
    }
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

/** Whether the record itself does not match its type. The error may also be about one that the handler has sent or read. */
function isOfWrongType(record: AnyQueueRecord, error: unknown): boolean {
  if (!(error instanceof RecordTypeError)) return false;
  try {
    void record[error.part];
    return false;
  } catch {
    return true;
  }
}
