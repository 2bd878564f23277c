/** Sorts the files in a log's directory into valid segments and crash leftovers. */
import type { Disk } from '../../base/environment.ts';
import type { LogPosition } from '../../entry/types.ts';
import { fileSize, withFile } from '../disk/files.ts';
import { EXTENSIONS, parseSegmentName, type SegmentName, segmentName } from './files.ts';
import { INDEX_ROW_BYTES, readIndexRow } from './rows.ts';

/** The suffix of a temporary file, which is valid only after it is renamed (cleaned.ts). */
export const ASIDE = '.aside';

/** A segment whose index (`.entries`) file exists. */
export interface FoundSegment {
  readonly name: SegmentName;
  /**
   * For a cleaned segment, the number of rows in its file and the log position after its last entry. `end` is undefined if the last row is
   * damaged.
   */
  readonly cleaned: { readonly rows: number; readonly end: LogPosition | undefined } | undefined;
}

/** The files of a log's directory, sorted into valid segments, unfinished segments and files to remove. */
export interface FoundSegments {
  /** In log order. */
  readonly segments: readonly FoundSegment[];
  /** Segments that were started but have no rows file yet. */
  readonly begun: readonly SegmentName[];
  /** Invalid files from a compaction that a crash interrupted: unfinished output, or sources that were already replaced. */
  readonly leftovers: readonly string[];
}

/**
 * Finds the valid segments in `names`, the directory listing. Each compaction writes a new generation of a segment's files. For each start
 * index, the newest generation that has an index (`.entries`) file is valid, unless it was merged into the preceding segment.
 */
export async function findSegments(disk: Disk, directory: string, names: readonly string[]): Promise<FoundSegments> {
  const newest = new Map<number, SegmentName>();
  for (const name of named(names, 'entries')) {
    if (name.generation >= (newest.get(name.index)?.generation ?? 0)) newest.set(name.index, name);
  }
  const segments: FoundSegment[] = [];
  for (const name of [...newest.values()].sort((a, b) => a.index - b.index)) {
    if (name.index <= (segments.at(-1)?.cleaned?.end?.index ?? 0)) continue;
    segments.push({ name, cleaned: name.generation === 0 ? undefined : await inspectSegment(disk, directory, name) });
  }
  const counting = new Set(segments.map((segment) => segmentName(segment.name)));
  const isBegun = ({ index, generation }: SegmentName) => generation === 0 && !newest.has(index);
  const rowless = [...named(names, 'log'), ...named(names, 'control')].filter(isBegun);
  const begun = [...new Map(rowless.map((name) => [name.index, name])).values()];
  const leftovers = names.filter((name) => {
    if (name.endsWith(ASIDE)) return true;
    const file = EXTENSIONS.map((extension) => parseSegmentName(name, extension)).find((parsed) => parsed !== undefined);
    return file !== undefined && !counting.has(segmentName(file)) && !isBegun(file);
  });
  return { segments, begun, leftovers };
}

function named(names: readonly string[], extension: string): SegmentName[] {
  return names.map((name) => parseSegmentName(name, extension)).filter((name) => name !== undefined);
}

/** Returns the number of rows in a segment's `.entries` file. */
export async function countStoredRows(disk: Disk, directory: string, name: SegmentName): Promise<number> {
  return Math.floor((await fileSize(disk, `${directory}/${segmentName(name)}.entries`)) / INDEX_ROW_BYTES);
}

function inspectSegment(disk: Disk, directory: string, name: SegmentName): Promise<FoundSegment['cleaned']> {
  return withFile(disk, `${directory}/${segmentName(name)}.entries`, async (file) => {
    const rows = Math.floor((await file.size()) / INDEX_ROW_BYTES);
    const last = readIndexRow(await file.read((rows - 1) * INDEX_ROW_BYTES, INDEX_ROW_BYTES), 0);
    return { rows, end: last?.isSparse ? last : undefined };
  });
}
