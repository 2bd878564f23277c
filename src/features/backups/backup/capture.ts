/** Captures a partition for a backup: its position, state and history at one moment. The records are read later, during the upload. */
import { pin } from '../../../base/counted-buffers.ts';
import { generationOf } from '../../../base/ids.ts';
import { isInternal, isWorkersOwn, SCHEMAS_TOPIC } from '../../../base/internal-topics.ts';
import type { CleaningPause, CleaningPauses } from '../../../broker/maintenance/cleaning-pauses.ts';
import type { Partition } from '../../../broker/partition/partition.ts';
import type { PartitionLog } from '../../../storage/types.ts';
import type { LogHistory, PartitionEntry } from './format.ts';

/** How long compaction of a captured log stays paused while it waits for the upload to begin or continue. */
export const PAUSE_MS = 120_000;

/**
 * The order in which a backup captures partitions. Committed offsets and other markers of progress are captured before the records that the
 * work produced, so that a restored application repeats work instead of skipping it. Records are captured before schemas, so that every
 * record's schema is in the backup.
 */
export const Stage = { coordinators: 0, connectorOffsets: 1, records: 2, schemas: 3 } as const;

/**
 * The position and offsets of a log at the moment when a backup captured it. Here, `cleanedTo` is the offset from which the captured state
 * knows all aborted transactions.
 */
export type CaptureBounds = Omit<PartitionEntry, 'history' | 'state' | 'extents'>;

/**
 * What a backup captured of one partition: its log position, its history and its encoded state. `pause` keeps compaction from changing the
 * log until the records are uploaded.
 */
export interface PartitionCapture {
  readonly partition: Partition;
  /** The log at the time of the capture. Installing a snapshot may give the partition another log afterwards. */
  readonly log: PartitionLog;
  readonly bounds: CaptureBounds;
  readonly history: LogHistory;
  readonly state: Uint8Array;
  readonly pause: CleaningPause;
}

/**
 * Returns the {@link Stage} in which a backup captures a partition.
 *
 * Kafka Connect's topic of source offsets has no fixed name, so any compacted topic with "offset" in its name is assumed to be one. That
 * may match an ordinary topic too, so such topics get their own stage, after the coordinators.
 */
export function stageOf({ topic, compaction }: Pick<Partition, 'topic' | 'compaction'>): number {
  const hasOffsets = compaction.compacts && /offset/i.test(topic);
  if (isInternal(topic) || (hasOffsets && isWorkersOwn(topic))) return Stage.coordinators;
  if (topic === SCHEMAS_TOPIC) return Stage.schemas;
  return hasOffsets ? Stage.connectorOffsets : Stage.records;
}

export function captureBounds({ topicId, partition, replica, log, tiered, compaction }: Partition, pauses: CleaningPauses): CaptureBounds {
  const { last, logStartOffset, localStartOffset, remote } = log;
  // A lost object may also cover records that are still on the disk. Those go into packs, together with all later ones.
  const lost = tiered.lostRanges.find(({ nextOffset }) => nextOffset > localStartOffset);
  const inSegmentsTo = compaction.compacts ? 0 : Math.min(remote?.endOffset ?? 0, lost?.baseOffset ?? Number.POSITIVE_INFINITY);
  const localFrom = Math.max(localStartOffset, inSegmentsTo);
  const generation = generationOf(replica.group);
  const cleanedTo = pauses.cleanedTo(log);
  return { topicId, partition, generation, ...last, logStartOffset, localFrom, cleanedTo };
}

/**
 * Returns a fingerprint of a captured log. If it equals the fingerprint from the previous backup, the partition has not changed, and that
 * backup's copy of it can be reused.
 */
export function fingerprintOf({ generation, index, term, chainHigh, chainLow, localFrom }: CaptureBounds): string {
  return [generation, index, term, chainHigh >>> 0, chainLow >>> 0, localFrom].join();
}

/** Captures the partition, and pauses the compaction of its log. Returns undefined while the partition is still loading its state. */
export function capturePartition(partition: Partition, bounds: CaptureBounds, pauses: CleaningPauses): PartitionCapture | undefined {
  const { log } = partition;
  const state = log.snapshotSource?.(bounds.nextOffset, bounds.index);
  if (state === undefined) return undefined;
  // Keep the buffer from being reused, because a write to the bucket that has timed out may still be reading it.
  pin(state);
  return { partition, log, bounds, state, history: { terms: log.terms, remote: log.remote }, pause: pauses.pause(log, PAUSE_MS) };
}
