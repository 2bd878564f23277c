/** Finds the local segments that are beyond a limit of age or size. */
import type { PartitionLog } from '../../storage/types.ts';
import { localRangesFrom } from '../upkeep/retained-log.ts';

/**
 * Returns the offsets at which such segments end, in order. A negative limit means none. `nowMs` is undefined if the clock has jumped.
 * A time far in the future counts as old, or one wrong record would fill the disk. The bucket keeps that record anyway.
 */
export async function endsBeyond(log: PartitionLog, maxMs: number, maxBytes: number, nowMs: number | undefined): Promise<number[]> {
  if (maxMs < 0 && maxBytes < 0) return [];
  const ranges = await localRangesFrom(log, log.localStartOffset);
  let excess = maxBytes < 0 ? Number.NEGATIVE_INFINITY : ranges.reduce((sum, { bytes }) => sum + bytes, 0) - maxBytes;
  const ends: number[] = [];
  for (const { nextOffset, bytes, maxTimestamp } of ranges) {
    const isOld = maxMs >= 0 && nowMs !== undefined && Math.abs(nowMs - maxTimestamp) >= maxMs;
    if (!isOld && bytes > excess) break;
    excess -= bytes;
    ends.push(nextOffset);
  }
  return ends;
}
