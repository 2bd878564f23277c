/** Changes and walks the tree of a manifest's rows. A row names either a segment, or a page in the bucket that holds more rows. */
import { must } from '../base/assert.ts';
import { type ManifestRow, objectKeyOf } from './manifest.ts';

/** The number of manifest rows that are moved into one page, an object in the bucket. Each row names a segment or another page. */
export const FAN_OUT = 32;

/**
 * Reads the manifest rows that are stored in a page object. Resolves with undefined if the page is lost, and callers then treat the page as
 * one large segment.
 */
export type ReadPage = (page: ManifestRow) => Promise<readonly ManifestRow[] | undefined>;
/** Stores manifest rows as a page object in the bucket, and resolves with that object's location. */
export type WritePage = (rows: readonly ManifestRow[]) => Promise<Pick<ManifestRow, 'folder' | 'name' | 'lastBlock'>>;

/**
 * Keeps a manifest short by moving each run of {@link FAN_OUT} rows of one level into a page object, which a single row then names. The
 * first row is never moved, so that retention can check the oldest segment without a request to the bucket.
 */
export async function spillIntoPages(rows: readonly ManifestRow[], write: WritePage): Promise<readonly ManifestRow[]> {
  const kept: ManifestRow[] = [];
  for (const row of rows) {
    kept.push(row);
    for (let { level } = row; kept.length > FAN_OUT && kept.slice(-FAN_OUT).every((each) => each.level === level); level++) {
      kept.push(await storePage(kept.splice(-FAN_OUT), level + 1, write));
    }
  }
  return kept;
}

/** Writes the rows as a page, and returns the row that names it. */
async function storePage(rows: readonly ManifestRow[], level: number, write: WritePage): Promise<ManifestRow> {
  return {
    ...(await write(rows)),
    level,
    baseOffset: must(rows[0], 'a page has rows').baseOffset,
    nextOffset: must(rows.at(-1), 'a page has rows').nextOffset,
    bytes: bytesOf(rows),
    maxTimestamp: Math.max(...rows.map(({ maxTimestamp }) => maxTimestamp)),
  };
}

/**
 * Replaces segments or lost pages, and writes the pages above them again. `replacements` has the new rows by the key of the object that
 * each replaces. A new row must begin where the old one does, and only the last row of the tree may end earlier than before.
 */
export async function replaceLeaves(
  rows: readonly ManifestRow[],
  replacements: ReadonlyMap<string, ManifestRow>,
  read: ReadPage,
  write: WritePage,
): Promise<readonly ManifestRow[]> {
  const starts = Array.from(replacements.values(), ({ baseOffset }) => baseOffset);
  const result: ManifestRow[] = [];
  for (const row of rows) {
    const replacement = replacements.get(objectKeyOf(row));
    const isAbove = replacement === undefined && row.level > 0 && starts.some((start) => start >= row.baseOffset && start < row.nextOffset);
    const opened = isAbove ? await read(row) : undefined;
    if (opened === undefined) result.push(replacement ?? row);
    else result.push(await storePage(await replaceLeaves(opened, replacements, read, write), row.level, write));
  }
  return result;
}

/**
 * Returns the manifest rows without the segments that end at or below the offset. If the first remaining row names a page of further rows,
 * that page is read and replaced by its rows, until the first row names a segment.
 */
export async function rowsFrom(rows: readonly ManifestRow[], offset: number, read: ReadPage): Promise<readonly ManifestRow[]> {
  const left = rows.filter(({ nextOffset }) => nextOffset > offset);
  const opened = left[0]?.level ? await read(left[0]) : undefined;
  return opened === undefined ? left : rowsFrom([...opened, ...left.slice(1)], offset, read);
}

/** Drops the segments that begin at or above the offset. */
export async function rowsBefore(rows: readonly ManifestRow[], offset: number, read: ReadPage): Promise<readonly ManifestRow[]> {
  const left = rows.filter(({ baseOffset }) => baseOffset < offset);
  const last = left.at(-1);
  const opened = last?.level && last.nextOffset > offset ? await read(last) : undefined;
  return opened === undefined ? left : rowsBefore([...left.slice(0, -1), ...opened], offset, read);
}

/** Yields the segments that end above the offset, and the lost pages, in order. */
export async function* leavesFrom(rows: readonly ManifestRow[], offset: number, read: ReadPage): AsyncGenerator<ManifestRow> {
  for (const row of rows) {
    if (row.nextOffset <= offset) continue;
    const opened = row.level > 0 ? await read(row) : undefined;
    if (opened === undefined) yield row;
    else yield* leavesFrom(opened, offset, read);
  }
}

export function bytesOf(rows: readonly ManifestRow[]): number {
  return rows.reduce((sum, { bytes }) => sum + bytes, 0);
}
