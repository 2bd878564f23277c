/** For how long a job takes its id. Times are in milliseconds since the epoch. */
import { type IdRow, type RowKey, RowKind } from './id-row.ts';

/** A record came less than this long after the time of its arrival. */
export function precisionOf(windowMs: number): number {
  return Math.min(1_000, Math.ceil(windowMs / 20));
}

export function rowOf({ hash, offset }: RowKey, sentMs: number, dueMs: number, windowMs: number): IdRow {
  return dueMs > sentMs + windowMs + 2 * precisionOf(windowMs)
    ? { hash, offset, kind: RowKind.delayed, timeMs: dueMs }
    : { hash, offset, kind: RowKind.sent, timeMs: sentMs };
}

export function isInWindow({ kind, timeMs }: IdRow, atMs: number, windowMs: number): boolean {
  // A job that runs may send its successor at once, so a delay rather ends too early than too late.
  if (kind === RowKind.delayed) return atMs + precisionOf(windowMs) < timeMs;
  // A leader whose clock was far ahead must not take an id until that time.
  return Math.abs(atMs - timeMs) < windowMs + precisionOf(windowMs);
}
