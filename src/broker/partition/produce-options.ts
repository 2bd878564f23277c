/** What a partition needs to know about a batch, besides its bytes. */
import type { Inspection } from '../../base/compute.ts';
import type { FlotillaError } from '../../base/errors.ts';
import type { Acks } from './batch-checks.ts';
import type { IdClock } from './id-arrivals.ts';
import type { Enlist } from './pending-batches.ts';

export interface ProduceOptions {
  readonly acks: Acks;
  /** The leader epoch that the producer knows. Not checked if 0 or less. */
  readonly leaderEpoch: number;
  /** When the request times out, in monotonic milliseconds. */
  readonly deadlineMs: number;
  /** Confirms the transaction with its coordinator. Set if the request has a transactional id. */
  readonly enlist?: Enlist | undefined;
  /**
   * True if a producer that the partition does not know may start at a sequence number other than 0 (first-sequences.ts). Default: false.
   */
  readonly mayContinue?: boolean | undefined;
  /**
   * Says whether two producers may use a producer id, so that a sequence number does not prove a batch to be a duplicate. It is asked only
   * about batches that look like duplicates. Default: every id has one producer.
   */
  readonly mayBeSharedId?: ((producerId: number) => boolean) | undefined;
  /** The clock for the arrival times of job ids. Required if the batch has job ids. */
  readonly idClock?: IdClock | undefined;
  /** The result of inspecting the batch. If not set, the partition inspects it on the event loop. */
  readonly inspection?: Inspection | undefined;
  /** The error from schema validation. A duplicate of a batch that is already in the log still gets its original result. */
  readonly refusal?: FlotillaError | undefined;
  /** Replaces the topic's `max.message.bytes` for this batch. */
  readonly maxBytes?: number | undefined;
  /**
   * Set for a batch of ticks (the records that schedules send). It is called instead of the check of sequence numbers, and throws to refuse
   * the batch.
   */
  readonly admitTicks?: (() => void) | undefined;
}
