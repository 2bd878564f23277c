/** Times on a command line. `base/typed-time.ts` reads them. */
import { localTime, type OffsetAt, readTime } from '../../base/typed-time.ts';
import type { Where } from '../../client/index.ts';
import { Failure } from '../failures.ts';

/** As {@link readTime}. @throws Failure for what is no time, or could be several */
export function timeOf(text: string, nowMs: number = Date.now(), offsetAt?: OffsetAt): number {
  try {
    return readTime(text, nowMs, offsetAt);
  } catch (error) {
    throw error instanceof RangeError ? new Failure(error.message) : error;
  }
}

/** The moment that somebody typed, as {@link localTime} shows it, for commands that change something there. Undefined: it was no time. */
export function momentShown(where: Where | undefined): string | undefined {
  return typeof where === 'object' && 'time' in where ? localTime(where.time) : undefined;
}
