/** Decides which extents (blocks of record batches) of an earlier backup a partition can reuse, and which offsets must be copied. */
import type { CaptureBounds } from './capture.ts';
import type { Extent, PartitionEntry } from './format.ts';
import { BLOCK_BYTES } from './packs.ts';

/** An extent below this size costs more to list in every backup than to upload again as part of a larger one. */
const TINY_BYTES = 1 << 10;
/** The upload fills each block up to at least this size, if it has enough records. */
const FULL_BYTES = BLOCK_BYTES / 2;
/**
 * How many extents a partition may have that a merge would save. With a backup each minute, the hourly upload of a segment replaces them
 * before there are so many, so the records of a slow topic go into a pack only once.
 */
export const MAX_SPARE_EXTENTS = 64;
/** A merge of the newest extents includes an earlier one only if they are together this many times as large. */
const MERGE_FACTOR = 4;

export type OffsetRange = Pick<Extent, 'baseOffset' | 'nextOffset'>;

/**
 * Returns the blocks of records (extents) from the partition's earlier backup that are worth reusing. The caller must still check that the
 * current log is a continuation of the log that was backed up.
 */
export function reusableExtents(earlier: PartitionEntry | undefined, now: CaptureBounds): Extent[] {
  if (earlier === undefined || earlier.generation !== now.generation || earlier.index > now.index) return [];
  // Reuse nothing if the log was compacted since. Compaction makes the partition's state forget aborted transactions, but the earlier
  // backup's blocks still contain their records.
  if (now.cleanedTo > Math.max(earlier.cleanedTo, now.localFrom)) return [];
  const needed = earlier.extents.filter(({ nextOffset }) => nextOffset > now.localFrom);
  const merged = new Set(extentsToMerge(needed, earlier.cleanedTo));
  return needed.filter((extent) => !merged.has(extent));
}

/**
 * Compares two logs that are compacted up to the offsets `one` and `other`. Returns true if the range is compacted in both or in neither.
 */
export function isCleanedAlike({ baseOffset, nextOffset }: OffsetRange, one: number, other: number): boolean {
  return one === other || nextOffset <= Math.min(one, other) || baseOffset >= Math.max(one, other);
}

/** Chooses the extents whose records the next upload copies again, which merges neighbours into one block. */
function extentsToMerge(extents: readonly Extent[], cleanedTo: number): Extent[] {
  let newest: Extent[] = [];
  const earlierRuns: Extent[][] = [];
  for (const extent of extents) {
    if (extent.baseOffset >= cleanedTo && extent.packRange.length < FULL_BYTES) {
      newest.push(extent);
      continue;
    }
    if (newest.length > 1) earlierRuns.push(newest);
    newest = [];
  }
  const spare = [...earlierRuns, newest].reduce((sum, run) => sum + Math.max(0, run.length - 1), 0);
  if (spare < MAX_SPARE_EXTENTS)
    return lastExtentsWhile(newest, (length, count, bytes) => length < TINY_BYTES && (count === 0 || length <= 2 * bytes));
  if (newest.length <= MAX_SPARE_EXTENTS / 2) return earlierRuns.flat();
  // The result of an earlier merge is left alone until it has many of its size, so that each byte is uploaded only a few times.
  const last = lastExtentsWhile(newest, (length, count, bytes) => count < MAX_SPARE_EXTENTS / 2 || MERGE_FACTOR * length <= bytes);
  return [...earlierRuns.flat(), ...last];
}

/**
 * Takes extents from the end for as long as `accepts` returns true. It gets an extent's length, and the number and the bytes of those taken
 * so far. Returns none instead of a single one, which would gain nothing from another upload.
 */
function lastExtentsWhile(extents: readonly Extent[], accepts: (length: number, count: number, bytes: number) => boolean): Extent[] {
  let count = 0;
  let bytes = 0;
  for (const { packRange } of extents.toReversed()) {
    if (!accepts(packRange.length, count, bytes)) break;
    count++;
    bytes += packRange.length;
  }
  return count > 1 ? extents.slice(-count) : [];
}

/** Returns the offset ranges between `localFrom` and `nextOffset` that none of the uploaded blocks of records (`extents`) covers. */
export function findGaps({ localFrom, nextOffset, extents }: Pick<PartitionEntry, 'localFrom' | 'nextOffset' | 'extents'>): OffsetRange[] {
  const gaps: OffsetRange[] = [];
  let offset = localFrom;
  for (const extent of [...extents, { baseOffset: nextOffset, nextOffset }]) {
    if (extent.baseOffset > offset) gaps.push({ baseOffset: offset, nextOffset: extent.baseOffset });
    offset = extent.nextOffset;
  }
  return gaps;
}
