/** Decides which of a schedule's due ticks are sent, and counts the others. Times are in milliseconds since the epoch. */
import type { MissedTicks } from '../../contracts/schedules.ts';
import type { Schedule } from '../../queue/schedules/table.ts';
import { type Calendar, DAY_MS } from './calendar.ts';

/** A tick (one firing of a schedule) counts as missed once it is this late. A normal failover is shorter, and so misses no ticks. */
export const MISSED_AFTER_MS = 60_000;
/**
 * The most missed ticks that the policy `all` sends late, and their maximum age. The age limit also bounds how many future ticks are sent
 * early if the broker's clock is wrongly far ahead.
 */
const MAX_CAUGHT_UP = 1_000;
const MAX_AGE_MS = 7 * DAY_MS;
/** Skipped ticks are counted exactly up to this number. Beyond it, their number is estimated. */
const MAX_COUNTED = 10_000;

/** The decision about a schedule's due ticks: which to send, and how many to skip. */
export interface DueTicks {
  /** The times of the ticks to send, ascending. All skipped ticks are earlier than these. */
  readonly ticks: readonly number[];
  readonly skipped: number;
}

/**
 * Skips past ticks that were already sent. If the time just after `timeMs` lies in one of the schedule's `sentSpans` (time ranges whose
 * ticks were sent), returns the end of that range. Otherwise returns `timeMs`.
 */
export function pastSent({ sentSpans }: Schedule, timeMs: number): number {
  return sentSpans.reduce((pastMs, [fromMs, throughMs]) => (fromMs <= pastMs + 1 && pastMs < throughMs ? throughMs : pastMs), timeMs);
}

/** Returns the time of the first unsent tick after `throughMs`, the time up to which the schedule has been processed. */
export function nextTick(schedule: Schedule, calendar: Calendar): number {
  let tickMs = calendar.next(schedule.throughMs);
  for (const [fromMs, throughMs] of schedule.sentSpans) if (fromMs <= tickMs && tickMs <= throughMs) tickMs = calendar.next(throughMs);
  return tickMs;
}

/** Decides which ticks from `firstMs` to `throughMs` are sent, by the policy for missed ticks. `firstMs` must be the time of a tick. */
export function dueTicks(calendar: Calendar, missed: MissedTicks, firstMs: number, throughMs: number, nowMs: number): DueTicks {
  const afterMs = firstMs - 1;
  const missedMs = Math.min(nowMs - MISSED_AFTER_MS, throughMs);
  let ticks = oldest(calendar, Math.max(afterMs, missedMs), throughMs, MAX_CAUGHT_UP);
  if (firstMs > missedMs) return { ticks, skipped: 0 };
  if (missed === 'all') ticks = [...newest(calendar, Math.max(afterMs, nowMs - MAX_AGE_MS), missedMs, MAX_CAUGHT_UP), ...ticks];
  if (missed !== 'skip' && ticks.length === 0) ticks = newest(calendar, afterMs, missedMs, 1);
  return { ticks, skipped: countTicks(calendar, afterMs, ticks[0] === undefined ? throughMs : ticks[0] - 1) };
}

export function countTicks(calendar: Calendar, afterMs: number, throughMs: number): number {
  const ticks = oldest(calendar, afterMs, throughMs, MAX_COUNTED);
  if (ticks.length < MAX_COUNTED) return ticks.length;
  const firstMs = ticks[0] ?? 0;
  const lastMs = ticks.at(-1) ?? 0;
  return MAX_COUNTED + Math.floor((throughMs - lastMs) / ((lastMs - firstMs) / (MAX_COUNTED - 1)));
}

function oldest(calendar: Calendar, afterMs: number, throughMs: number, limit: number): number[] {
  const ticks: number[] = [];
  for (let tickMs = calendar.next(afterMs); tickMs <= throughMs; tickMs = calendar.next(tickMs)) if (ticks.push(tickMs) === limit) break;
  return ticks;
}

/**
 * Returns the last `limit` ticks of an interval. It bisects the interval instead of listing all ticks, because a year may have millions.
 */
function newest(calendar: Calendar, afterMs: number, throughMs: number, limit: number): number[] {
  const few = Math.min(limit, 32);
  const ticks = oldest(calendar, afterMs, throughMs, few + 1);
  if (ticks.length <= few) return ticks;
  const middleMs = Math.floor((afterMs + throughMs) / 2);
  const later = newest(calendar, middleMs, throughMs, limit);
  return later.length === limit ? later : [...newest(calendar, afterMs, middleMs, limit - later.length), ...later];
}
