/** For how long a job takes its id. Times are in milliseconds since the epoch. */
import type { QueueState } from '../queue-state.ts';
import type { IdRow } from './id-row.ts';

/** A record came less than this long after the time of its arrival. */
export function precisionOf(windowMs: number): number {
  return Math.min(1_000, Math.ceil(windowMs / 20));
}

export function isInWindow({ timeMs }: IdRow, atMs: number, windowMs: number): boolean {
  // A leader whose clock was far ahead must not take an id until that time.
  return Math.abs(atMs - timeMs) < windowMs + precisionOf(windowMs);
}

/**
 * Whether every group has a delivery of the job ahead, so that none misses a run if a duplicate is skipped. A running job does not count,
 * because it may be sending its successor.
 */
export function waitsForAll({ offset }: IdRow, groups: ReadonlyMap<string, QueueState>): boolean {
  return [...groups.values()].every(
    ({ nextOffset, open, locks }) => offset >= nextOffset || (open.get(offset) !== undefined && !locks.has(offset)),
  );
}
