/** Keeps retention from deleting a record before it is due. */
import type { Inspection } from '../../base/compute.ts';
import { crc32 } from '../../base/crc32.ts';
import { FlotillaError } from '../../base/errors.ts';
import { EntryKind } from '../../entry/entry.ts';
import { changeCodec, type EntryChange } from '../../queue/changes.ts';
import { HOLD_GRACE_MS } from '../../queue/partition-queues.ts';
import type { Replica } from '../../raft/types.ts';
import { DELIVER_AT_HEADER } from '../../record/schedule.ts';
import { encodeRecords } from '../../rsm/codec.ts';

/**
 * A retention hold (a log entry that keeps delayed records from being deleted) lasts longer than needed, so that it also covers the next
 * batches. The extra time is SPARE_MS or SPARE_SHARE of the delay, whichever is more.
 */
const SPARE_MS = 60_000;
const SPARE_SHARE = 0.1;

/** Proposes an entry with these changes, and returns its index. @throws The errors of Replica.propose. */
export function proposeChanges(replica: Replica, changes: readonly EntryChange[]): number {
  const payload = encodeRecords(changeCodec, changes);
  return replica.propose({ kind: EntryKind.queue, payload, recordCount: 0, payloadChecksum: crc32(payload) }, true).index;
}

/**
 * Checks that a batch's delivery times are valid and within the topic's retention. A delayed record also keeps all later records from being
 * deleted.
 * @throws INVALID_RECORD.
 */
export function checkSchedule({ schedule }: Pick<Inspection, 'schedule'>, nowMs: number, retentionMs: number, topic: string): void {
  if (schedule?.invalid !== undefined) {
    throw new FlotillaError(
      'INVALID_RECORD',
      `The header ${schedule.invalid} is not a time. Give milliseconds since 1970 as 13 digits, or a time with a zone, such as 2026-01-31T12:00Z.`,
    );
  }
  if (schedule === undefined || retentionMs < 0 || schedule.deliverAtMs - nowMs <= Math.max(retentionMs, HOLD_GRACE_MS)) return;
  const due = new Date(schedule.deliverAtMs).toISOString();
  throw new FlotillaError(
    'INVALID_RECORD',
    `A record is due at ${due} (${DELIVER_AT_HEADER}), but topic ${topic} keeps records for retention.ms=${retentionMs}. Raise that setting, or send the record later.`,
  );
}

/** Proposes retention holds: log entries that keep retention from deleting records from an offset on, until a given time. */
export class RetentionHolds {
  readonly #replica: Replica;
  /**
   * The retention hold with the latest end among those proposed in this term. Later batches can rely on it, because its entry precedes them
   * and commits if they do.
   */
  #longest = { term: 0, generation: 0, untilMs: 0 };

  constructor(replica: Replica) {
    this.#replica = replica;
  }

  /**
   * Proposes a log entry that keeps retention from deleting a delayed batch before it is due, unless an earlier such entry covers it. Call
   * it just before the batch is proposed. `generation` is the partition's mirror generation. Entries from another generation do not count,
   * because mirroring replaces them.
   * @throws The errors of Replica.propose.
   */
  hold(deliverAtMs: number, nowMs: number, generation = 0): void {
    const { nextOffset: offset, leadership } = this.#replica;
    const neededMs = deliverAtMs + HOLD_GRACE_MS;
    const isInLog = this.#longest.term === leadership.term && this.#longest.generation === generation;
    if (deliverAtMs <= nowMs || (isInLog && neededMs <= this.#longest.untilMs)) return;
    const untilMs = Math.ceil(neededMs + Math.max(SPARE_MS, (deliverAtMs - nowMs) * SPARE_SHARE));
    proposeChanges(this.#replica, [{ type: 'held', offset, untilMs, nowMs: Math.max(0, Math.floor(nowMs)) }]);
    this.#longest = { term: leadership.term, generation, untilMs };
  }
}
