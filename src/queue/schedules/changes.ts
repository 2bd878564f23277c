/** The changes of a topic's schedules. They are queue changes (../changes.ts) of its partition 0. */

import { copyOf } from '../../base/bytes.ts';
import { MISSED_TICKS } from '../../contracts/schedules.ts';
import { array, boolean, type Layout, oneOf, type RecordOf, record, string, struct, type ValueOf, varint } from '../../rsm/layout.ts';

/** A varint length + 1, or 0 for null, and the bytes. The reader copies them, because the entry's buffer is reused. */
const data: Layout<Uint8Array | null> = {
  minBytes: 1,
  write: (w, bytes) => (bytes === null ? w.varint(0) : w.varint(bytes.length + 1).bytes(bytes)),
  read(r) {
    const length = r.varint();
    return length === 0 ? null : copyOf(r.bytes(length - 1));
  },
};

const timing = struct({ cron: string, everyMs: varint, timeZone: string });
/** When a schedule ticks: by a cron expression or at a fixed interval. Either `cron` is empty, or `everyMs` is 0. */
export type ScheduleTiming = ValueOf<typeof timing>;

const tickRecord = struct({ key: data, value: data, headers: array(struct({ key: string, value: data })) });
/** The record that a schedule sends at each tick. */
export type TickRecord = ValueOf<typeof tickRecord>;

export const scheduleSettings = struct({
  name: string,
  timing,
  /** What to do about ticks that were missed. */
  missed: oneOf(MISSED_TICKS, 'setting for missed ticks'),
  record: tickRecord,
  /** The user with whose rights the records are sent. `stamp` describes that user's login, so that a revocation can be detected. */
  owner: struct({ principal: string, host: string, stamp: string }),
  isPaused: boolean,
});
/** The definition of a schedule, which sends a record to a topic at set times (ticks). */
export type ScheduleSettings = ValueOf<typeof scheduleSettings>;

const step = struct({ name: string, fromMs: varint, firstMs: varint, throughMs: varint, sent: varint, skipped: varint });
/**
 * One advance of a schedule, whose position (the time up to which its ticks are handled) moves from `fromMs` to `throughMs`. The first
 * `skipped` ticks in that interval are dropped, and the remaining `sent` ticks, from `firstMs` on, each send a record.
 */
export type ScheduleStep = ValueOf<typeof step>;

export const tickPlan = struct({ partition: varint, serial: varint, atMs: varint, steps: array(step) });
/**
 * A batch of scheduled records (ticks) that is about to be appended to a partition. The schedules in `steps` advance only once the batch is
 * known to have committed.
 */
export type TickPlan = ValueOf<typeof tickPlan>;

export const scheduleChanges = {
  /**
   * Creates or changes a schedule. Unless `startMs` is 0, the schedule continues from that time, and `skipped` overdue ticks count as
   * skipped.
   */
  scheduleSet: record(40, { settings: scheduleSettings, startMs: varint, skipped: varint }),
  scheduleDeleted: record(41, { name: string }),
  ticksPlanned: record(42, { plan: tickPlan }),
  ticksSettled: record(43, { partition: varint, isAppended: boolean }),
  /** Moves a schedule's position without sending anything. The position may move backwards, to correct for a clock that was ahead. */
  ticksSkipped: record(44, { step, atMs: varint }),
};

/** A change to a topic's schedules, as the log of its partition 0 stores it. */
export type ScheduleChange = RecordOf<typeof scheduleChanges>;

export function isScheduleChange(change: { readonly type: string }): change is ScheduleChange {
  return change.type in scheduleChanges;
}
