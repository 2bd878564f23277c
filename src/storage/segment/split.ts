/**
 * The file operations that split a closed segment in two. Its last entries are copied into a new segment, the **piece**, and are then cut
 * off its own files. The rest is the **head**. Both are ordinary segments. A crash at any step loses nothing, as
 * docs/internals/architecture/storage.md#splitting-a-segment explains.
 */
import { must } from '../../base/assert.ts';
import type { Disk } from '../../base/environment.ts';
import { FlotillaError } from '../../base/errors.ts';
import { continuesChain } from '../../entry/append-check.ts';
import type { LogPosition } from '../../entry/types.ts';
import { withFile } from '../disk/files.ts';
import type { Checksums } from '../payload.ts';
import { CleanedSegment } from './cleaned.ts';
import { ASIDE } from './directory.ts';
import { type Extension, type SegmentName, segmentName } from './files.ts';
import { INDEX_ROW_BYTES, type IndexRow, PayloadFile } from './rows.ts';
import { Segment } from './segment.ts';

/** The size of one read and write of a copy. */
const COPY_BYTES = 1 << 20;
const SCAN_ROWS = 4096;

/** The directory that holds a log's segments, with what is needed to read and write their files. */
export interface SegmentDirectory {
  readonly disk: Disk;
  readonly directory: string;
  readonly checksums: Checksums;
}

/** Where a segment is split into its head, which stays in the old files, and the piece, which is copied to new ones. */
export interface SplitPoint {
  /** The number of index rows that stay in the original segment (the head). At least one. */
  readonly headRows: number;
  readonly lastOfHead: IndexRow;
  /** The length to which each payload file of the original segment is cut. A file is missing here if no payload moves out of it. */
  readonly headBytes: { readonly log?: number; readonly control?: number };
  /** The size of the new segment's files, which hold the entries after the split point. */
  readonly pieceBytes: number;
}

/** The copy of a segment's last entries. It is durable, but recovery would remove it until it is published. */
export interface CopiedPiece {
  /** Durably gives the rows file its final name. */
  publish(): Promise<Segment>;
  /** Removes the copy. Do not call it after {@link publish}. */
  abandon(): Promise<void>;
}

/** Chooses where to split, so that the entries after the cut take about `wantedBytes`. The head keeps at least `minHeadRows` rows. */
export async function findCut(segment: Segment, minHeadRows: number, wantedBytes: number): Promise<SplitPoint> {
  const headBytes: { log?: number; control?: number } = {};
  let headRows = segment.rowCount;
  let pieceBytes = 0;
  // Move at least one batch to the new segment, because recovery notices an unfinished split of a compacted segment by the length of its
  // `.log`.
  const needsMore = () => headRows > minHeadRows && (pieceBytes < wantedBytes || headBytes.log === undefined);
  while (needsMore()) {
    const from = Math.max(minHeadRows, headRows - SCAN_ROWS);
    for (const row of (await segment.rows(from, headRows - from)).toReversed()) {
      if (!needsMore()) break;
      if (row.file === PayloadFile.log) headBytes.log = row.position;
      else if (row.file === PayloadFile.control && row.length > 0) headBytes.control = row.position;
      pieceBytes += INDEX_ROW_BYTES + row.length;
      headRows--;
    }
  }
  return { headRows, lastOfHead: await segment.rowAt(headRows - 1), headBytes, pieceBytes };
}

/**
 * Copies the entries after the split point `cut` into a new segment, and verifies them. The original segment is not changed. If copying
 * fails, the copy is removed.
 * @throws STORAGE_ERROR if one of the entries is damaged.
 */
export function copyPiece(files: SegmentDirectory, segment: Segment, cut: SplitPoint, signal: AbortSignal): Promise<CopiedPiece> {
  const { index, nextOffset } = cut.lastOfHead;
  const name = { index: index + 1, offset: nextOffset, generation: segment.base.generation };
  return segment.cleaned ? copyBatches(files, segment, cut, name, signal) : copyEntries(files, segment, cut, name, signal);
}

async function copyEntries(
  files: SegmentDirectory,
  source: Segment,
  cut: SplitPoint,
  name: SegmentName,
  signal: AbortSignal,
): Promise<CopiedPiece> {
  const { disk, directory, checksums } = files;
  const open = () => new Segment(disk, directory, checksums, name, undefined, ASIDE);
  // Remove any files that an earlier attempt failed to remove.
  await open().remove();
  const copy = open();
  const abandon = () => copy.remove();
  try {
    let previous: LogPosition = cut.lastOfHead;
    while (cut.headRows + copy.rowCount < source.rowCount) {
      signal.throwIfAborted();
      const entries = await source.readRows(cut.headRows + copy.rowCount, COPY_BYTES);
      for (const entry of entries) {
        if (!continuesChain(previous, entry))
          throw new FlotillaError('STORAGE_ERROR', `${directory}: entry ${entry.index} does not continue the log. Check this disk.`);
        previous = entry;
      }
      await copy.append(entries);
    }
    await copy.sync();
    await copy.close();
  } catch (error) {
    await abandon();
    throw error;
  }
  const publish = async () => {
    const rowsPath = `${directory}/${copy.name}.entries`;
    await disk.rename(`${rowsPath}${ASIDE}`, rowsPath);
    await disk.syncDirectory(directory);
    return new Segment(disk, directory, checksums, name, { rows: copy.rowCount, sizeBytes: copy.sizeBytes });
  };
  return { publish, abandon };
}

async function copyBatches(
  files: SegmentDirectory,
  source: Segment,
  cut: SplitPoint,
  name: SegmentName,
  signal: AbortSignal,
): Promise<CopiedPiece> {
  const copy = await CleanedSegment.begin(files.disk, files.directory, files.checksums, name);
  try {
    for await (const { rows, bytes } of source.batches(COPY_BYTES, cut.headRows)) {
      signal.throwIfAborted();
      await copy.add(rows, bytes);
    }
    const last = must(await source.lastRow(), 'a segment to split has entries');
    await copy.finish(last);
    return { publish: () => copy.publish(last), abandon: () => copy.abandon() };
  } catch (error) {
    await copy.abandon();
    throw error;
  }
}

/**
 * Returns the part of `segment` before the split point (its head) as a segment. It uses the same files, and reads nothing beyond the split
 * point. `piece` is the segment with the rest.
 */
export function headOf(
  { disk, directory, checksums }: SegmentDirectory,
  segment: Segment,
  { headRows, lastOfHead }: SplitPoint,
  piece: Segment,
): Segment {
  const { index, term, nextOffset, chainHigh, chainLow } = lastOfHead;
  const end = { index, term, nextOffset, chainHigh, chainLow };
  const head = { rows: headRows, sizeBytes: segment.sizeBytes - piece.sizeBytes };
  return new Segment(disk, directory, checksums, { ...segment.base }, segment.cleaned ? { ...head, end } : head);
}

/**
 * Durably shortens a segment's files to the part before the split point. The new segment with the remaining entries must already be durable
 * under its final name.
 *
 * The order matters after a crash. An uncompacted segment ends where the next one begins, so its index file is cut last: the excess rows
 * tell recovery to finish this step. A compacted segment ends with its last row, so its index file is cut first.
 */
export async function truncateToHead(
  { disk, directory }: SegmentDirectory,
  name: SegmentName,
  { headRows, headBytes }: Pick<SplitPoint, 'headRows' | 'headBytes'>,
): Promise<void> {
  const lengths: Partial<Record<Extension, number>> = { ...headBytes, entries: headRows * INDEX_ROW_BYTES };
  const order: readonly Extension[] = name.generation > 0 ? ['entries', 'log'] : ['log', 'control', 'entries'];
  for (const extension of order) {
    const length = lengths[extension];
    if (length === undefined) continue;
    await withFile(disk, `${directory}/${segmentName(name)}.${extension}`, async (file) => {
      if ((await file.size()) > length) await file.truncate(length);
      await file.sync();
    });
  }
}

/**
 * Finishes the split of a closed segment whose files a crash has left longer than its rows say. Does nothing for any other segment.
 * @throws STORAGE_ERROR if its rows are damaged.
 */
export async function finishSplit(files: SegmentDirectory, segment: Segment): Promise<void> {
  const stored = await segment.storedBytes(segment.cleaned ? 'log' : 'entries');
  const last = segment.cleaned ? await segment.lastRow() : undefined;
  const expected = last === undefined ? segment.rowCount * INDEX_ROW_BYTES : last.position + last.length;
  if (stored <= expected) return;
  const headBytes: { log?: number; control?: number } = {};
  const { log, control } = await segment.payloadEnds();
  const path = `${files.directory}/${segment.name}`;
  if (await files.disk.exists(`${path}.log`)) headBytes.log = log;
  if (await files.disk.exists(`${path}.control`)) headBytes.control = control;
  // Sync the directory before truncating, because after a kill the piece's name may be only in the page cache.
  await files.disk.syncDirectory(files.directory);
  await truncateToHead(files, segment.base, { headRows: segment.rowCount, headBytes });
  segment.truncated();
}
