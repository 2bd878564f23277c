/** Finds the local records that are beyond a limit of age or size. */

import { findExpiredSliceEnds, type PartialRetention } from '../../broker/maintenance/partial-retention.ts';
import { measureLocalRanges } from '../../broker/maintenance/retained-log.ts';
import { measuredSegments, type SegmentSize, totalBytesOf } from '../../broker/maintenance/topic-retention.ts';
import { firstAppendedSince } from '../../broker/partition/append-times.ts';
import type { PartitionLog } from '../../storage/types.ts';

/** Whether the records before `nextOffset`, whose newest timestamp is given, are beyond the limit of age. */
type IsOld = (timestampMs: number, nextOffset: number) => boolean;

/**
 * Returns the end offsets of the oldest local segments that exceed the limit of age or size, in order. If `partial` allows it, offsets
 * inside the next segment follow. A negative limit means no limit. `nowMs` is undefined if the clock has jumped.
 *
 * A timestamp far in the future counts as old, because one record with a wrong time would otherwise fill the disk. The bucket still keeps
 * that record.
 */
export async function findExpiredEnds(
  log: PartitionLog,
  maxMs: number,
  maxBytes: number,
  nowMs: number | undefined,
  partial: PartialRetention = 'never',
): Promise<number[]> {
  if (maxMs < 0 && maxBytes < 0) return [];
  const { appendTimes } = log;
  const isOld: IsOld = (timestampMs, nextOffset) =>
    maxMs >= 0 &&
    nowMs !== undefined &&
    Math.abs(nowMs - timestampMs) >= maxMs &&
    nextOffset <= firstAppendedSince(appendTimes, nowMs - maxMs);
  const ranges = await measureLocalRanges(log, log.localStartOffset);
  let excess = maxBytes < 0 ? Number.NEGATIVE_INFINITY : ranges.reduce((sum, { bytes }) => sum + bytes, 0) - maxBytes;
  const ends: number[] = [];
  for (const { nextOffset, bytes, maxTimestamp } of ranges) {
    if (!isOld(maxTimestamp, nextOffset) && bytes > excess) break;
    excess -= bytes;
    ends.push(nextOffset);
  }
  if (partial === 'never') return ends;
  return [...ends, ...(await findExpiredEndsInSegment(log, ends.at(-1) ?? log.localStartOffset, partial, isOld, maxBytes))];
}

/**
 * Looks inside the segment that holds `from`. Returns the offsets above `from` at which the segment could be cut, because all records
 * before them exceed the limit of age or size.
 */
async function findExpiredEndsInSegment(
  log: PartitionLog,
  from: number,
  partial: PartialRetention,
  isOld: IsOld,
  maxBytes: number,
): Promise<number[]> {
  const segments = measuredSegments(log);
  let keptBytes = totalBytesOf(segments);
  for (const segment of segments) {
    if (segment.nextOffset > from) {
      const excess = maxBytes < 0 ? Number.NEGATIVE_INFINITY : keptBytes - maxBytes;
      const hasExpired = (slice: SegmentSize, bytes: number) => bytes <= excess || isOld(slice.maxTimestampMs, slice.nextOffset);
      return (await findExpiredSliceEnds(segment, keptBytes, partial, hasExpired)).filter((end) => end > from);
    }
    keptBytes -= segment.sizeBytes;
  }
  return [];
}
