/**
 * Uploads the partitions that a broker has captured for a backup. They go into packs, which are objects that hold many partitions' data.
 */

import { throwIfAborted } from '../../../base/abort.ts';
import { concat, copyOf, lengthOf } from '../../../base/bytes.ts';
import { FlotillaError } from '../../../base/errors.ts';
import { slicesOf } from '../../../base/slices.ts';
import type { Partition } from '../../../broker/partition/partition.ts';
import type { BatchBytes } from '../../../bucket/segment.ts';
import { batchSize } from '../../../record/batch.ts';
import { batchNextOffsetAt } from '../../../storage/payload.ts';
import type { BatchRun, PartitionLog } from '../../../storage/types.ts';
import { PAUSE_MS, type PartitionCapture } from './capture.ts';
import type { BackupContext } from './context.ts';
import { findGaps, isCleanedAlike, reusableExtents } from './extents.ts';
import { backupPartitionKey, type Extent, encodeHistory, type PartitionEntry } from './format.ts';
import { BLOCK_BYTES, type PackWriter } from './packs.ts';

const PARTITIONS_PER_TURN = 50;

export interface UploadOptions extends Pick<BackupContext, 'environment' | 'failureOf' | 'signal'> {
  readonly packs: PackWriter;
  /** The partitions' entries in the previous backup, by `backupPartitionKey`. */
  readonly earlier: ReadonlyMap<string, PartitionEntry>;
  /**
   * When to stop copying records, in monotonic milliseconds. A partition that is unfinished then lacks some offset ranges, and the next
   * backup continues its upload.
   */
  readonly deadlineMs: number;
  /**
   * Returns true if so many of the partition's records are still waiting for their upload to tiered storage that copying them into the
   * backup as well would be wasteful.
   */
  readonly isFarBehind: (partition: Partition) => boolean;
}

export interface UploadResult {
  readonly entries: PartitionEntry[];
  /** The error message for each partition that failed, by `backupPartitionKey`. */
  readonly failures: Record<string, string>;
}

/** Uploads the captured partitions, smallest first, so that a large one delays no other. @throws The errors of Bucket. */
export async function uploadCaptures(captures: readonly PartitionCapture[], options: UploadOptions): Promise<UploadResult> {
  const { environment, packs, earlier, deadlineMs, failureOf, signal } = options;
  const uploaded: UploadResult = { entries: [], failures: {} };
  for (const { pause } of captures) pause.renew(deadlineMs - environment.monotonicMs() + PAUSE_MS);
  const sized = captures.map((capture) => ({ capture, bytes: estimatedBytes(capture, earlier.get(backupPartitionKey(capture.bounds))) }));
  sized.sort((a, b) => a.bytes - b.bytes);
  for await (const slice of slicesOf(sized, environment, PARTITIONS_PER_TURN)) {
    for (const { capture } of slice) {
      try {
        throwIfAborted(signal);
        uploaded.entries.push(await copyPartition(capture, options));
      } catch (error) {
        capture.pause.renew(0);
        uploaded.failures[backupPartitionKey(capture.bounds)] = failureOf(error).message;
      }
    }
  }
  await packs.finish();
  return uploaded;
}

function estimatedBytes({ bounds, log }: PartitionCapture, earlier: PartitionEntry | undefined): number {
  const gaps = findGaps({ ...bounds, extents: reusableExtents(earlier, bounds) });
  const offsets = gaps.reduce((sum, { baseOffset, nextOffset }) => sum + nextOffset - baseOffset, 0);
  return (log.sizeBytes * offsets) / Math.max(1, log.nextOffset - log.localStartOffset);
}

async function copyPartition(capture: PartitionCapture, options: UploadOptions): Promise<PartitionEntry> {
  const { environment, packs, deadlineMs, isFarBehind } = options;
  const { partition, log, bounds, pause } = capture;
  if (isFarBehind(partition)) throw new FlotillaError('OFFSET_NOT_AVAILABLE', 'Its older records are still being uploaded.');
  const { extents, cleanedTo } = await chooseBaseExtents(capture, options.earlier.get(backupPartitionKey(bounds)));
  for (const gap of findGaps({ ...bounds, extents })) {
    for (let { baseOffset } = gap; baseOffset < gap.nextOffset && environment.monotonicMs() < deadlineMs;) {
      const { bytes, nextOffset, release } = await readBlock(partition, baseOffset, gap.nextOffset);
      if (!isCleanedAlike({ baseOffset, nextOffset }, cleanedTo, compactedTo(log))) throw logChangedError();
      extents.push({ baseOffset, nextOffset, packRange: await packs.add(bytes, release) });
      baseOffset = nextOffset;
    }
  }
  extents.sort((a, b) => a.baseOffset - b.baseOffset);
  const isWhole = findGaps({ ...bounds, extents }).length === 0;
  if (!pause.renew(isWhole ? 0 : PAUSE_MS) || partition.log !== log || partition.replica.closed) throw logChangedError();
  const history = await packs.add(encodeHistory(capture.history));
  return { ...bounds, cleanedTo, extents, history, state: isWhole ? await packs.addSplit(capture.state) : [] };
}

/**
 * Chooses the blocks of records (extents) from the partition's earlier backup that this upload reuses.
 *
 * It reuses none if this log is not a continuation of the log that was backed up. It also reuses none if the ranges still to upload are
 * compacted differently than in that backup, as can happen on another replica or during a compaction.
 */
async function chooseBaseExtents(
  capture: PartitionCapture,
  earlier: PartitionEntry | undefined,
): Promise<{ extents: Extent[]; cleanedTo: number }> {
  const { log, bounds } = capture;
  const extents = reusableExtents(earlier, bounds);
  if (earlier !== undefined && extents.length > 0 && (await logContinues(capture, earlier))) {
    const { cleanedTo } = earlier;
    if (findGaps({ ...bounds, extents }).every((gap) => isCleanedAlike(gap, cleanedTo, compactedTo(log)))) return { extents, cleanedTo };
  }
  return { extents: [], cleanedTo: compactedTo(log) };
}

/**
 * Returns the offset up to which the log is compacted, or 0 if no segment is. Unlike `cleanedTo`, it stays 0 when a tiered log drops
 * segments.
 */
function compactedTo(log: PartitionLog): number {
  const { cleanedTo } = log;
  return cleanedTo > (log.segments()[0]?.base.offset ?? cleanedTo) ? cleanedTo : 0;
}

function logChangedError(): FlotillaError {
  return new FlotillaError('OFFSET_NOT_AVAILABLE', 'Its log was compacted, replaced or closed during the upload.');
}

/**
 * Returns true if this log is a continuation of the log in the earlier backup: it has that backup's last Raft entry, with the same term and
 * chain hash. A cluster that was started from copies of its directories may have other records at the same offsets.
 */
async function logContinues({ log, bounds }: PartitionCapture, { index, term, chainHigh, chainLow }: PartitionEntry): Promise<boolean> {
  if (index < Math.min(bounds.index, log.firstReplicableIndex)) return false;
  const [own] = index === bounds.index ? [bounds] : await log.readEntries(index, 1);
  return own?.term === term && own.chainHigh >>> 0 === chainHigh && own.chainLow >>> 0 === chainLow;
}

/**
 * Reads about one block of batches from the log. A block that one read fills stays in the log's memory until `release`, because copies of
 * such blocks would cause frequent full garbage collections. Smaller reads are copied, since each may keep a much larger buffer alive.
 */
async function readBlock({ tiered }: Partition, from: number, until: number): Promise<BatchBytes & Pick<BatchRun, 'release'>> {
  const parts: Uint8Array[] = [];
  let nextOffset = from;
  while (nextOffset < until && lengthOf(parts) < BLOCK_BYTES / 2) {
    const run = await tiered.read(nextOffset, until, BLOCK_BYTES - lengthOf(parts));
    const [first] = run.chunks;
    if (parts.length === 0 && first !== undefined && first.length === run.bytes && run.bytes >= BLOCK_BYTES / 2)
      return { bytes: batchesBelow(first, until), nextOffset: Math.min(until, run.nextOffset), release: () => run.release?.() };
    parts.push(batchesBelow(run.chunks.length === 1 ? copyOf(concat(run.chunks)) : concat(run.chunks), until));
    run.release?.();
    nextOffset = run.bytes === 0 ? until : Math.min(until, run.nextOffset);
  }
  return { bytes: concat(parts), nextOffset };
}

/** Returns the batches that end at or below the offset. A read from tiered storage may return batches beyond the end of the backup. */
function batchesBelow(batches: Uint8Array, offset: number): Uint8Array {
  let end = 0;
  while (end < batches.length && batchNextOffsetAt(batches, end) <= offset) end += batchSize(batches, end);
  return batches.subarray(0, end);
}
