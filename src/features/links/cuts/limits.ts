/** Keeps the records that a failover needs to return to a link's cut, by limiting what a mirror compacts, uploads and deletes. */

import type { Partition } from '../../../broker/partition/partition.ts';
import type { MetadataImage } from '../../../metadata/image.ts';
import { EMPTY_PARTITION_CUT, type PartitionCut } from '../../../metadata/link-cuts.ts';

/** How long compaction spares the records that a failover has rolled back, unless the link is deleted first. */
export const EXPORT_WINDOW_MS = 86_400_000;

type MirroredPartition = Pick<Partition, 'topicId' | 'partition' | 'mirror' | 'state'>;

/** Returns the cut that a partition's failover returns to, or undefined if it keeps all that it has copied. */
export function failoverCutOf({ linkCuts }: MetadataImage, { topicId, partition, mirror }: MirroredPartition): PartitionCut | undefined {
  const cut = mirror?.promotion?.isAtCut ? linkCuts?.topics.get(topicId) : undefined;
  return cut && (cut.partitions[partition] ?? EMPTY_PARTITION_CUT);
}

/** Returns the cut that a failover may still return to, or undefined if there is none. */
export function pendingCutOf(image: MetadataImage, partition: MirroredPartition): PartitionCut | undefined {
  const { mirror, state, topicId } = partition;
  if (mirror === undefined) return undefined;
  if (mirror.promotion !== undefined) return state.queues?.mirror?.phase === 'promoted' ? undefined : failoverCutOf(image, partition);
  if (!image.linkCuts?.links.has(mirror.link)) return undefined;
  const cut = image.linkCuts.topics.get(topicId);
  if (cut?.isCovered === false && cut.partitions.length === 0) return undefined;
  return cut?.partitions[partition.partition] ?? EMPTY_PARTITION_CUT;
}

/**
 * Returns the offset below which no failover can change the outcome of a transaction. A segment in the bucket lists its aborted
 * transactions for good, so only the records below it may be uploaded.
 */
export function settledOffsetOf(image: MetadataImage, partition: MirroredPartition): number {
  return pendingCutOf(image, partition)?.stableOffset ?? Number.POSITIVE_INFINITY;
}

/**
 * Returns the offset below which the partition may be compacted. A record past the cut must not replace one that a failover would bring
 * back, and the records that it has rolled back must stay for their export. `nowMs` is undefined if the wall clock cannot be trusted.
 */
export function compactionLimitOf(image: MetadataImage, partition: MirroredPartition, nowMs: number | undefined): number {
  const { mirror, state } = partition;
  const promoted = state.queues?.mirror;
  if (!mirror?.promotion?.isAtCut || promoted?.phase !== 'promoted') return settledOffsetOf(image, partition);
  const isRecent = (nowMs ?? 0) - mirror.promotion.atMs < EXPORT_WINDOW_MS && image.links?.has(mirror.link);
  return isRecent && promoted.aborted.length > 0 ? promoted.stableOffset : Number.POSITIVE_INFINITY;
}
