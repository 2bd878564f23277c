import type { RaftHost } from '../../raft/types.ts';
import { MIN_FREED_BYTES, MIN_URGENTLY_FREED_BYTES } from '../../storage/log/splitter.ts';
import type { Partition } from '../partition/partition.ts';
import type { MeasuredSegment, SegmentSize } from './topic-retention.ts';

/** When retention deletes part of a segment, it divides the segment into this many slices and deletes whole slices. */
const SLICES = 256;
/**
 * The number of slices into which a segment is divided for retention.topic.bytes. It is lower than {@link SLICES}, because every broker
 * receives the slices of every partition.
 */
const REPORTED_SLICES = 32;

/**
 * When retention may delete a part of a segment, which requires copying the rest.
 *
 * - `never`: only whole segments are deleted.
 * - `if-mostly-expired`: only if that at least halves the log, which bounds the copying.
 * - `urgently`: even for a smaller gain, because the disk of a replica is nearly full.
 */
export type PartialRetention = 'never' | 'if-mostly-expired' | 'urgently';

/** Returns whether, at this moment, retention may delete a part of a segment of this partition. */
export function partialRetentionOf(host: Pick<RaftHost, 'lacksRoom'>, { replica }: Partition): PartialRetention {
  const { voters, outgoing, learners } = replica.configuration;
  return [...voters, ...outgoing, ...learners].some(({ brokerId }) => host.lacksRoom(brokerId)) ? 'urgently' : 'if-mostly-expired';
}

/**
 * Returns the offsets inside a segment up to which its records have expired, in order, or none if they are not worth deleting yet. The
 * segment is the first that has not expired as a whole. `logBytes` is its size together with all later segments. `hasExpired` gets each
 * slice with the bytes of the segment up to the slice's end.
 */
export async function findExpiredSliceEnds(
  segment: Pick<MeasuredSegment, 'sizeBytes' | 'slices'>,
  logBytes: number,
  rule: PartialRetention,
  hasExpired: (slice: SegmentSize, bytes: number) => boolean,
): Promise<number[]> {
  const minBytes = rule === 'urgently' ? MIN_URGENTLY_FREED_BYTES : Math.max(MIN_FREED_BYTES, logBytes / 2);
  if (rule === 'never' || segment.sizeBytes < minBytes) return [];
  const ends: number[] = [];
  let expiredBytes = 0;
  for (const slice of await segment.slices(SLICES)) {
    if (!hasExpired(slice, expiredBytes + slice.sizeBytes)) break;
    expiredBytes += slice.sizeBytes;
    ends.push(slice.nextOffset);
  }
  return expiredBytes >= minBytes ? ends : [];
}

/**
 * Returns a segment's size for retention.topic.bytes: in slices if it may be deleted in part, and otherwise as one. `fairBytes` is the
 * topic's limit divided by its partitions.
 */
export async function measureForTopicRetention(
  segment: MeasuredSegment,
  rule: PartialRetention,
  fairBytes: number,
): Promise<SegmentSize[]> {
  const { nextOffset, sizeBytes } = segment;
  const minBytes = rule === 'urgently' ? MIN_URGENTLY_FREED_BYTES : Math.max(MIN_FREED_BYTES, 2 * fairBytes);
  const slices = rule === 'never' || sizeBytes < minBytes ? [] : await segment.slices(REPORTED_SLICES);
  const inside = slices.filter((slice) => slice.nextOffset < nextOffset);
  const restBytes = inside.reduce((rest, slice) => rest - slice.sizeBytes, sizeBytes);
  return [...inside, { nextOffset, sizeBytes: restBytes, maxTimestampMs: await segment.maxTimestamp() }];
}
