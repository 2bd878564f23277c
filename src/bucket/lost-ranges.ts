/** The ranges of a log whose objects cannot be read. The manifest keeps them, so that neither a restart nor a new leader forgets a loss. */
import type { LostRecords } from '../contracts/tiers.ts';

/** A stored number is an index into this list. */
export const LOSS_REASONS = ['missing', 'undecryptable', 'damaged'] as const;
export type LossReason = (typeof LOSS_REASONS)[number];

/** A manifest keeps at most this many ranges. The last one then also covers the intact objects between further losses. */
const MAX_RANGES = 32;

export interface LostRange {
  readonly baseOffset: number;
  readonly nextOffset: number;
  readonly reason: LossReason;
}

const LOSS_TEXTS: Readonly<Record<LossReason, string>> = {
  missing: 'The objects are missing from the store.',
  undecryptable: 'The objects are encrypted with a key that is not in flotilla.remote.storage.encryption.keys.',
  damaged: 'The objects in the store are damaged.',
};

export function overlaps(one: Omit<LostRange, 'reason'>, other: Omit<LostRange, 'reason'>): boolean {
  return one.baseOffset < other.nextOffset && other.baseOffset < one.nextOffset;
}

/** Returns the parts of the ranges that lie at or above `from`, and below `until`. */
export function clipRanges(ranges: readonly LostRange[], from: number, until: number): LostRange[] {
  return ranges
    .map(({ baseOffset, nextOffset, reason }) => ({
      baseOffset: Math.max(baseOffset, from),
      nextOffset: Math.min(nextOffset, until),
      reason,
    }))
    .filter(({ baseOffset, nextOffset }) => baseOffset < nextOffset);
}

/** Sorts the ranges, and joins neighbours that have the same reason. Returns at most `limit` ranges. */
export function mergeRanges(ranges: readonly LostRange[], limit = MAX_RANGES): LostRange[] {
  const merged: LostRange[] = [];
  for (const range of ranges.toSorted((a, b) => a.baseOffset - b.baseOffset)) {
    const last = merged.at(-1);
    const continuesLast = last !== undefined && last.reason === range.reason && last.nextOffset >= range.baseOffset;
    if (last === undefined || (!continuesLast && merged.length < limit)) {
      merged.push(range);
      continue;
    }
    // Damage must not be hidden by another reason, because only a download shows whether it is fixed.
    const reason = range.reason === 'damaged' ? range.reason : last.reason;
    merged[merged.length - 1] = { baseOffset: last.baseOffset, nextOffset: Math.max(last.nextOffset, range.nextOffset), reason };
  }
  return merged;
}

export function describeLostRange(where: Pick<LostRecords, 'topic' | 'topicId' | 'partition'>, range: LostRange): LostRecords {
  const { topic, topicId, partition } = where;
  return { topic, topicId, partition, startOffset: range.baseOffset, endOffset: range.nextOffset, reason: LOSS_TEXTS[range.reason] };
}
