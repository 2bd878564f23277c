/** The options of a queue, and of its calls. */
import { readGroup } from '../group/subscribe-options.ts';
import { readEnd } from '../options/place.ts';
import { abortSignal, duration, integer, type OptionReaders, text } from '../options/values.ts';

export interface QueueOptions {
  /** The workers of a group share the topic's records. Each group gets all of them. A consumer group cannot have the same name. */
  readonly group: string;
  /** Where a new group starts. The group's setting `share.auto.offset.reset` overrides it. Default: 'beginning'. */
  readonly from?: 'beginning' | 'end' | undefined;
  /**
   * How long the lock of a record is renewed, in milliseconds. The record's signal then fires, and the delivery counts as failed. Default:
   * 3,600,000.
   */
  readonly maxWorkMs?: number | undefined;
  /** Closes the queue, like `close()`. */
  readonly signal?: AbortSignal | undefined;
}

export interface QueueRunOptions {
  /** The maximum number of records that are handled at the same time. The queue takes no more than that. Default: 16. */
  readonly concurrency?: number | undefined;
}

export interface ReceiveOptions {
  /** Default: 10. At most 10,000. */
  readonly maxRecords?: number | undefined;
  /** How long to wait for the first record, in milliseconds. Default: 0. */
  readonly waitMs?: number | undefined;
  /** Ends the wait. The call then resolves with the records that it has. */
  readonly signal?: AbortSignal | undefined;
}

export interface RejectOptions {
  /** What failed. The dead letter topic gets up to 1,000 characters of it. */
  readonly reason?: string | undefined;
}

export interface ReleaseOptions extends RejectOptions {
  /** Milliseconds until the next delivery, up to 49 days. Default: the group's back-off. */
  readonly delay?: number | undefined;
}

export const MAX_RECEIVED = 10_000;
const MAX_DELAY_MS = 2 ** 32 - 1;

export const queueReads: OptionReaders<QueueOptions> = { group: readGroup, from: readEnd, maxWorkMs: duration, signal: abortSignal };
export const queueRunReads: OptionReaders<QueueRunOptions> = { concurrency: integer(1) };
export const receiveReads: OptionReaders<ReceiveOptions> = { maxRecords: integer(1, MAX_RECEIVED), waitMs: duration, signal: abortSignal };
export const rejectReads: OptionReaders<RejectOptions> = { reason: text };
export const releaseReads: OptionReaders<ReleaseOptions> = {
  ...rejectReads,
  delay: (value, name) => integer(0, MAX_DELAY_MS, ' of milliseconds')(Math.ceil(duration(value, name)), name),
};
