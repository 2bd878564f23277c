/** Times on the command line. `base/parse-time.ts` parses them. */
import { localTime, type OffsetAt, readTime } from '../../base/parse-time.ts';
import type { NormalizedOffsetSpec } from '../../client/index.ts';
import { Failure } from '../failures.ts';

/** Like {@link readTime}. @throws Failure if the text is not a time or is ambiguous */
export function timeOf(text: string, nowMs: number = Date.now(), offsetAt?: OffsetAt): number {
  try {
    return readTime(text, nowMs, offsetAt);
  } catch (error) {
    throw error instanceof RangeError ? new Failure(error.message) : error;
  }
}

/** Formats a time argument with {@link localTime}, so that a command can show how it was understood. Undefined if `where` is not a time. */
export function momentShown(where: NormalizedOffsetSpec | undefined): string | undefined {
  return typeof where === 'object' && 'time' in where ? localTime(where.time) : undefined;
}
