/** A record from a queue. */
import { jobIdText } from '../../record/job-id.ts';
import type { Record } from '../../record/types.ts';
import { readOptions } from '../options/values.ts';
import type { Observer } from '../telemetry/observer.ts';
import { DecodedRecord } from '../topics/decoded-record.ts';
import type { Topic } from '../topics/topic.ts';
import type { HeldRecord, HeldRecords } from './held-records.ts';
import { type PostponeOptions, postponeReads, type RejectOptions, type ReleaseOptions, rejectReads, releaseReads } from './options.ts';

/** The record type for a queue on this topic. */
export type QueueRecordOf<Queued extends string | Topic> =
  Queued extends Topic<infer Name, infer Key, infer Value, infer _KeyInput, infer _ValueInput>
    ? QueueRecord<Key, Value, Name>
    : QueueRecord<Uint8Array | null, Uint8Array | null, Queued & string>;

/** @internal A queue record with any key and value types. */
export type AnyQueueRecord = QueueRecord<unknown, unknown>;

/** @internal What a queue record needs from its worker: the topic's types, the worker's locks and the logger. */
export interface QueueRecordSource {
  readonly typed: Topic;
  readonly held: HeldRecords;
  readonly observer: Observer;
}

const ACCEPT = { type: 'accept' } as const;

/**
 * A record that this worker holds, decoded with its topic's types. End the work with {@link ack}, {@link release}, {@link postpone} or
 * {@link reject}. Only the first of these calls counts. Each resolves with true once its outcome is stored on a majority of the replicas.
 * It resolves with false if the lock was lost or no leader answered for a minute, and the record may then be delivered again. None of them
 * rejects.
 */
export class QueueRecord<Key = Uint8Array | null, Value = Uint8Array | null, Name extends string = string> extends DecodedRecord<
  Key,
  Value,
  Name
> {
  readonly #source: QueueRecordSource;
  readonly #lock: HeldRecord;

  /** @internal Records are created by their queue. */
  constructor(source: QueueRecordSource, lock: HeldRecord, record: Record) {
    super(source.typed, lock.partition, record);
    this.#source = source;
    this.#lock = lock;
  }

  /** The `jobId` that the record was sent with. */
  get jobId(): string | undefined {
    return jobIdText(this.headers);
  }

  /** The number of this delivery, starting at 1. It counts the deliveries to all workers of the group. */
  get attempt(): number {
    return this.#lock.deliveries;
  }

  /** True if the record becomes a dead letter when this delivery fails. */
  get isLastAttempt(): boolean {
    return this.attempt >= (this.#lock.maxAttempts ?? this.#lock.deliveryLimit);
  }

  /**
   * Fires before another worker can get the record: when its lock cannot be renewed, after `maxWorkMs`, or when it is given back. After a
   * blocked event loop it fires only once a late renewal has failed.
   */
  get signal(): AbortSignal {
    return this.#lock.signal;
  }

  /** @internal This worker's lock on the record. */
  get lock(): HeldRecord {
    return this.#lock;
  }

  /** Marks the record as done. Once that is stored, the group never gets the record again. */
  ack(): Promise<boolean> {
    return this.#source.held.settle(this.#lock, ACCEPT);
  }

  /**
   * Marks this delivery as failed. The record is delivered again after the group's back-off, or after `delay`. After its
   * {@link isLastAttempt | last attempt} it becomes a dead letter instead.
   * @throws FlotillaError INVALID_REQUEST
   */
  release(options?: ReleaseOptions): Promise<boolean> {
    const { delay, reason } = readOptions(this.#source.observer, 'release', options, releaseReads);
    return this.#source.held.settle(this.#lock, { type: 'release', delayMs: delay, reason, deliveryLimit: this.#lock.maxAttempts });
  }

  /**
   * Delays the record without counting this delivery, even the last one. It is delivered again after `delay`, with the same
   * {@link attempt}.
   *
   * ```ts
   * if (response.status === 429) return job.postpone({ delay: 30_000 });
   * ```
   * @throws FlotillaError INVALID_REQUEST
   */
  postpone(options: PostponeOptions): Promise<boolean> {
    const { delay } = readOptions(this.#source.observer, 'postpone', options, postponeReads, { required: ['delay'] });
    return this.#source.held.settle(this.#lock, { type: 'postpone', delayMs: delay });
  }

  /**
   * Makes the record a dead letter at once.
   * @throws FlotillaError INVALID_REQUEST
   */
  reject(options?: RejectOptions): Promise<boolean> {
    const { reason } = readOptions(this.#source.observer, 'reject', options, rejectReads);
    return this.#source.held.settle(this.#lock, { type: 'reject', reason });
  }
}
