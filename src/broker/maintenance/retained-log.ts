/** Presents both tiers of a log to retention as one list of segments, with each record counted once. It makes no request to the bucket. */

import { decodeManifest, type ManifestRow } from '../../bucket/manifest.ts';
import type { PartitionLog, StoredSegment } from '../../storage/types.ts';
import { shareBelow } from '../partition/tiered-log.ts';

/** The part of a partition's log that retention reads to decide what to delete. */
export type RetainedLog = Pick<PartitionLog, 'logStartOffset' | 'nextOffset' | 'segments' | 'offsetForTime' | 'appendTimes'>;

/** A range of offsets with its size and its newest timestamp. */
type SizedRange = Pick<ManifestRow, 'baseOffset' | 'nextOffset' | 'bytes' | 'maxTimestamp'>;

/**
 * Returns the view of a log that retention works on, including the segments in the object store. The manifest that lists those segments
 * groups older ones into pages, and a page counts as one segment here. The leader expands a page once it is the oldest entry, so the next
 * check sees its segments.
 */
export async function buildRetainedLog(log: PartitionLog, rangesOfPage = (page: SizedRange) => [page]): Promise<RetainedLog> {
  const { remote, logStartOffset } = log;
  if (remote === undefined || log.localStartOffset <= logStartOffset) return log;
  const rows = decodeManifest(remote).rows.filter(({ nextOffset }) => nextOffset > logStartOffset);
  const ranges = [
    ...rows.flatMap((row) => (row.level > 0 ? rangesOfPage(partFrom(row, logStartOffset)) : partFrom(row, logStartOffset))),
    ...(await measureLocalRanges(log, remote.endOffset)),
  ];
  return {
    logStartOffset,
    appendTimes: log.appendTimes,
    nextOffset: ranges.at(-1)?.nextOffset ?? logStartOffset,
    segments: () => ranges.map(asSegment),
    offsetForTime: async (timestampMs, fromOffset = logStartOffset) =>
      ranges.find(({ nextOffset, maxTimestamp }) => nextOffset > fromOffset && maxTimestamp >= timestampMs)?.baseOffset,
  };
}

/**
 * Splits a manifest page (a group of segments in the object store) into two ranges, so that the segments of several partitions can be
 * sorted by time.
 *
 * The first range has the page's bytes, and sorts as early as the segment before it. Other partitions therefore do not lose newer records
 * in place of these bytes. The second range has the page's offsets and newest time, so that the page is deleted only once its newest record
 * is due.
 */
export function splitPageForSorting(page: SizedRange): SizedRange[] {
  return [
    { ...page, nextOffset: page.baseOffset, maxTimestamp: -1 },
    { ...page, bytes: 0 },
  ];
}

/** Returns the offsets, size and newest timestamp of each local segment, without the records before `offset`. */
export async function measureLocalRanges(log: PartitionLog, offset: number): Promise<SizedRange[]> {
  const ranges: SizedRange[] = [];
  const segments = log.segments();
  const end = log.nextOffset;
  for (const [at, segment] of segments.entries()) {
    const nextOffset = segments[at + 1]?.base.offset ?? end;
    if (nextOffset <= offset) continue;
    // Do not estimate from the offsets. Records differ in size, and bytes that are counted in both tiers make retention delete too much.
    const bytes = segment.base.offset < offset ? ((await segment.bytesFrom?.(offset)) ?? 0) : segment.sizeBytes;
    ranges.push({ baseOffset: Math.max(segment.base.offset, offset), nextOffset, bytes, maxTimestamp: await segment.maxTimestamp() });
  }
  return ranges;
}

function partFrom(range: SizedRange, offset: number): SizedRange {
  return { ...range, baseOffset: Math.max(range.baseOffset, offset), bytes: Math.round(range.bytes * (1 - shareBelow(range, offset))) };
}

function asSegment({ baseOffset, bytes, maxTimestamp }: SizedRange): StoredSegment {
  return { base: { index: 0, offset: baseOffset }, maxTimestamp: async () => maxTimestamp, sizeBytes: bytes };
}
