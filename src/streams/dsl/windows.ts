/** The kinds of windows. Grace is how long after its end a window still takes records, in stream time. It has no default. */
import type { SessionWindows } from '../operators/sessions.ts';
import type { SlidingWindows } from '../operators/sliding-windows.ts';
import type { TimeWindows } from '../operators/time-windows.ts';
import { type Duration, invalid, millisecondsOf } from '../topology/quantities.ts';

export type Windows = TimeWindows | SessionWindows | SlidingWindows;
export type { SessionWindows, SlidingWindows, TimeWindows };

/** Each record updates this many hopping windows at most. */
const MAX_OVERLAP = 100_000;

function graceOf(options: { readonly grace: Duration } | undefined): number {
  return millisecondsOf(options?.grace, "The window's option grace");
}

/** Windows of one size that follow each other. They start at the multiples of the size, so days are those of UTC. */
export function tumbling(size: Duration, options: { readonly grace: Duration }): TimeWindows {
  const sizeMs = millisecondsOf(size, "The window's size", 1);
  return { type: 'time', sizeMs, advanceMs: sizeMs, graceMs: graceOf(options) };
}

/** Windows of one size that overlap. One starts at each multiple of `advance`. */
export function hopping(size: Duration, options: { readonly advance: Duration; readonly grace: Duration }): TimeWindows {
  const windows = { ...tumbling(size, options), advanceMs: millisecondsOf(options.advance, "The window's option advance", 1) };
  if (windows.advanceMs > windows.sizeMs) throw invalid(`Windows of ${size} that advance by ${options.advance} would leave gaps.`);
  if (windows.sizeMs / windows.advanceMs > MAX_OVERLAP)
    throw invalid(`Each record would be in more than ${MAX_OVERLAP} windows. Advance by more than ${options.advance}, or use sliding().`);
  return windows;
}

/** One window for each different set of a key's records that are at most `size` apart. */
export function sliding(size: Duration, options: { readonly grace: Duration }): SlidingWindows {
  return { type: 'sliding', sizeMs: millisecondsOf(size, "The window's size"), graceMs: graceOf(options) };
}

/** A key's window grows for as long as its records are at most `gap` apart. */
export function session(gap: Duration, options: { readonly grace: Duration }): SessionWindows {
  return { type: 'session', gapMs: millisecondsOf(gap, "The session's gap", 1), graceMs: graceOf(options) };
}
