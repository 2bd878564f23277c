/**
 * The changes of a topic's schedules. They are queue changes (../changes.ts) of its partition 0:
 *
 *   40 scheduleSet     settings, varint startMs, varint skipped
 *   41 scheduleDeleted string name
 *   42 ticksPlanned    plan
 *   43 ticksSettled    varint partition, u8 isAppended
 *   44 ticksSkipped    step, varint atMs
 *
 *   settings  string name, string cron, varint everyMs, string timeZone, u8 missed, data key, data value,
 *             varint headers, for each: string key, data value; string principal, string host, string stamp, u8 isPaused
 *   data      varint length + 1 (0: null), the bytes
 *   plan      varint partition, varint serial, varint atMs, varint steps, each step
 *   step      string name, varint fromMs, varint firstMs, varint throughMs, varint sent, varint skipped
 */
import { must } from '../../base/assert.ts';
import { copyOf } from '../../base/bytes.ts';
import { MISSED_TICKS, type MissedTicks } from '../../contracts/schedules.ts';
import type { BodyCodecs, ByteReader, ByteWriter } from '../../rsm/codec.ts';

/** When a schedule ticks: by a cron expression or at a fixed interval. Either `cron` is empty, or `everyMs` is 0. */
export interface ScheduleTiming {
  readonly cron: string;
  readonly everyMs: number;
  readonly timeZone: string;
}

/** The record that a schedule sends at each tick. */
export interface TickRecord {
  readonly key: Uint8Array | null;
  readonly value: Uint8Array | null;
  readonly headers: readonly { readonly key: string; readonly value: Uint8Array | null }[];
}

/** The definition of a schedule, which sends a record to a topic at set times (ticks). */
export interface ScheduleSettings {
  readonly name: string;
  readonly timing: ScheduleTiming;
  /** What to do about ticks that were missed. */
  readonly missed: MissedTicks;
  readonly record: TickRecord;
  /** The user with whose rights the records are sent. `stamp` describes that user's login, so that a revocation can be detected. */
  readonly owner: { readonly principal: string; readonly host: string; readonly stamp: string };
  readonly isPaused: boolean;
}

/**
 * One advance of a schedule, whose position (the time up to which its ticks are handled) moves from `fromMs` to `throughMs`. The first
 * `skipped` ticks in that interval are dropped, and the remaining `sent` ticks, from `firstMs` on, each send a record.
 */
export interface ScheduleStep {
  readonly name: string;
  readonly fromMs: number;
  readonly firstMs: number;
  readonly throughMs: number;
  readonly sent: number;
  readonly skipped: number;
}

/**
 * A batch of scheduled records (ticks) that is about to be appended to a partition. The schedules in `steps` advance only once the batch is
 * known to have committed.
 */
export interface TickPlan {
  readonly partition: number;
  readonly serial: number;
  readonly atMs: number;
  readonly steps: readonly ScheduleStep[];
}

/** A change to a topic's schedules, as the log of its partition 0 stores it. */
export type ScheduleChange =
  /**
   * Creates or changes a schedule. Unless `startMs` is 0, the schedule continues from that time, and `skipped` overdue ticks count as
   * skipped.
   */
  | { readonly type: 'scheduleSet'; readonly settings: ScheduleSettings; readonly startMs: number; readonly skipped: number }
  | { readonly type: 'scheduleDeleted'; readonly name: string }
  | { readonly type: 'ticksPlanned'; readonly plan: TickPlan }
  | { readonly type: 'ticksSettled'; readonly partition: number; readonly isAppended: boolean }
  /** Moves a schedule's position without sending anything. The position may move backwards, to correct for a clock that was ahead. */
  | { readonly type: 'ticksSkipped'; readonly step: ScheduleStep; readonly atMs: number };

export const scheduleBodies: BodyCodecs<ScheduleChange> = {
  scheduleSet: {
    number: 40,
    write: (w, c) => writeSettings(w, c.settings).varint(c.startMs).varint(c.skipped),
    read: (r) => ({ type: 'scheduleSet', settings: readSettings(r), startMs: r.varint(), skipped: r.varint() }),
  },
  scheduleDeleted: { number: 41, write: (w, c) => w.string(c.name), read: (r) => ({ type: 'scheduleDeleted', name: r.string() }) },
  ticksPlanned: { number: 42, write: (w, c) => writePlan(w, c.plan), read: (r) => ({ type: 'ticksPlanned', plan: readPlan(r) }) },
  ticksSettled: {
    number: 43,
    write: (w, c) => w.varint(c.partition).u8(Number(c.isAppended)),
    read: (r) => ({ type: 'ticksSettled', partition: r.varint(), isAppended: r.u8() !== 0 }),
  },
  ticksSkipped: {
    number: 44,
    write: (w, c) => writeStep(w, c.step).varint(c.atMs),
    read: (r) => ({ type: 'ticksSkipped', step: readStep(r), atMs: r.varint() }),
  },
};

export function isScheduleChange(change: { readonly type: string }): change is ScheduleChange {
  return change.type in scheduleBodies;
}

export function writeSettings(w: ByteWriter, { name, timing, missed, record, owner, isPaused }: ScheduleSettings): ByteWriter {
  w.string(name).string(timing.cron).varint(timing.everyMs).string(timing.timeZone).u8(MISSED_TICKS.indexOf(missed));
  writeData(w, record.key);
  writeData(w, record.value);
  w.varint(record.headers.length);
  for (const { key, value } of record.headers) writeData(w.string(key), value);
  return w.string(owner.principal).string(owner.host).string(owner.stamp).u8(Number(isPaused));
}

export function readSettings(r: ByteReader): ScheduleSettings {
  return {
    name: r.string(),
    timing: { cron: r.string(), everyMs: r.varint(), timeZone: r.string() },
    missed: must(MISSED_TICKS[r.u8()], 'a known setting for missed ticks'),
    record: {
      key: readData(r),
      value: readData(r),
      headers: Array.from({ length: r.count(2) }, () => ({ key: r.string(), value: readData(r) })),
    },
    owner: { principal: r.string(), host: r.string(), stamp: r.string() },
    isPaused: r.u8() !== 0,
  };
}

export function writePlan(w: ByteWriter, { partition, serial, atMs, steps }: TickPlan): void {
  w.varint(partition).varint(serial).varint(atMs).varint(steps.length);
  for (const step of steps) writeStep(w, step);
}

export function readPlan(r: ByteReader): TickPlan {
  return { partition: r.varint(), serial: r.varint(), atMs: r.varint(), steps: Array.from({ length: r.count(6) }, () => readStep(r)) };
}

function writeStep(w: ByteWriter, { name, fromMs, firstMs, throughMs, sent, skipped }: ScheduleStep): ByteWriter {
  return w.string(name).varint(fromMs).varint(firstMs).varint(throughMs).varint(sent).varint(skipped);
}

function readStep(r: ByteReader): ScheduleStep {
  return { name: r.string(), fromMs: r.varint(), firstMs: r.varint(), throughMs: r.varint(), sent: r.varint(), skipped: r.varint() };
}

function writeData(w: ByteWriter, data: Uint8Array | null): void {
  if (data === null) w.varint(0);
  else w.varint(data.length + 1).bytes(data);
}

/** Reads nullable bytes into a new array, because the entry's buffer is reused. */
function readData(r: ByteReader): Uint8Array | null {
  const length = r.varint();
  return length === 0 ? null : copyOf(r.bytes(length - 1));
}
