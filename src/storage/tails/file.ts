/**
 * A file in `tails/` holds the small tails of many logs, one **run** of consecutive committed entries for each. It gets its name only when
 * it is complete and durable, and never changes. Big-endian:
 *
 *   header (20 bytes) | runs: entries, byte for byte | directory: a row of 52 bytes for each run
 *
 * The header:
 *    0  u32  magic 'FLTL'
 *    4  u16  version 1
 *    6  u16  reserved, 0
 *    8  u32  directoryPosition
 *   12  u32  rowCount
 *   16  u32  crc32 of bytes 0 … 15
 *
 * Each row has its own checksum, so that damage costs only the replicas that it hits:
 *    0  group key (24 bytes)
 *   24  u64  firstIndex
 *   32  u32  entryCount
 *   36  u32  position          of the run
 *   40  u32  bytes             of the run
 *   44  u32  crc32 of the run
 *   48  u32  crc32 of bytes 0 … 47
 */
import { must } from '../../base/assert.ts';
import { concat, viewOf } from '../../base/bytes.ts';
import { assertNotFreed } from '../../base/counted-buffers.ts';
import type { DiskFile } from '../../base/environment.ts';
import { type GroupKey, readGroupKey, writeGroupKey } from '../../base/ids.ts';
import { decodeEntry, entrySize } from '../../entry/codec.ts';
import type { Entry } from '../../entry/entry.ts';
import { newerFormat } from '../newer-format.ts';
import { bytesOf, type Crc32, copyEntries, getUint53, putUint53 } from '../wal/frame.ts';

const MAGIC = 0x464c544c;
const VERSION = 1;
const HEADER_BYTES = 20;
const ROW_BYTES = 52;
/** The entries for a shared tail file are copied and written in pieces of about this size. */
const PIECE_BYTES = 1 << 20;
/** The file is synced after every this many bytes, because one sync of the whole file would stall the write-ahead log. */
const SYNC_AT_BYTES = 8 << 20;

/** Describes one run (a group's consecutive entries) in a shared tail file: which entries it has, and where they are in the file. */
export interface RunRow {
  readonly group: GroupKey;
  readonly firstIndex: number;
  readonly lastIndex: number;
  readonly position: number;
  readonly bytes: number;
  readonly checksum: number;
}

/** A group's entries that are to be written to a tail file. */
export interface NewRun {
  readonly group: GroupKey;
  /** Consecutive committed entries, at least one. */
  readonly entries: readonly Entry[];
}

export function isTailFile(name: string): boolean {
  return /^\d{10}\.tails$/.test(name);
}

export function tailFileName(number: number): string {
  return `${String(number).padStart(10, '0')}.tails`;
}

/** Writes and syncs a whole file. Each run is copied before the next `await`, so its entries may be freed from then on. */
export async function writeTailFile(file: DiskFile, runs: Iterable<NewRun>, crc32: Crc32): Promise<{ rows: RunRow[]; bytes: number }> {
  const rows: RunRow[] = [];
  let piece: Uint8Array = new Uint8Array(PIECE_BYTES);
  let written = HEADER_BYTES;
  let synced = 0;
  let filled = 0;
  for (const { group, entries } of runs) {
    const bytes = bytesOf(entries);
    if (filled + bytes > piece.length) piece = concat([piece, new Uint8Array(bytes)]);
    for (const { payload } of entries) assertNotFreed(payload);
    copyEntries(entries, piece, filled);
    const { index: firstIndex } = must(entries[0], 'a run has entries');
    const checksum = crc32(piece.subarray(filled, filled + bytes));
    rows.push({ group, firstIndex, lastIndex: firstIndex + entries.length - 1, position: written + filled, bytes, checksum });
    filled += bytes;
    if (filled < PIECE_BYTES) continue;
    await file.write(written, [piece.subarray(0, filled)]);
    written = written + filled;
    filled = 0;
    if (written - synced < SYNC_AT_BYTES) continue;
    await file.sync();
    synced = written;
  }
  await file.write(written, [piece.subarray(0, filled), encodeRows(rows, crc32)]);
  await file.write(0, [encodeHeader(written + filled, rows.length, crc32)]);
  await file.sync();
  return { rows, bytes: written + filled + rows.length * ROW_BYTES };
}

function encodeHeader(directoryPosition: number, rowCount: number, crc32: Crc32): Uint8Array {
  const bytes = new Uint8Array(HEADER_BYTES);
  const view = new DataView(bytes.buffer);
  view.setUint32(0, MAGIC);
  view.setUint16(4, VERSION);
  view.setUint32(8, directoryPosition);
  view.setUint32(12, rowCount);
  view.setUint32(16, crc32(bytes.subarray(0, 16)));
  return bytes;
}

function encodeRows(rows: readonly RunRow[], crc32: Crc32): Uint8Array {
  const bytes = new Uint8Array(rows.length * ROW_BYTES);
  const view = new DataView(bytes.buffer);
  for (const [place, row] of rows.entries()) {
    const at = place * ROW_BYTES;
    writeGroupKey(bytes, at, row.group);
    putUint53(view, at + 24, row.firstIndex);
    view.setUint32(at + 32, row.lastIndex - row.firstIndex + 1);
    view.setUint32(at + 36, row.position);
    view.setUint32(at + 40, row.bytes);
    view.setUint32(at + 44, row.checksum);
    view.setUint32(at + 48, crc32(bytes.subarray(at, at + 48)));
  }
  return bytes;
}

/**
 * Returns the intact rows, and the positions of the header or the rows that are damaged.
 * @throws DATA_DIRECTORY if a newer release wrote the file. Every version has the same header.
 */
export async function readRunRows(file: Pick<DiskFile, 'read'>, crc32: Crc32): Promise<{ rows: RunRow[]; damagedAt: number[] }> {
  const header = viewOf(await file.read(0, HEADER_BYTES));
  if (!isIntact(header, 0, HEADER_BYTES, crc32) || header.getUint32(0) !== MAGIC) return { rows: [], damagedAt: [0] };
  if (header.getUint16(4) > VERSION) throw newerFormat('A file of shared tails', header.getUint16(4), VERSION);
  const start = header.getUint32(8);
  const length = header.getUint32(12) * ROW_BYTES;
  const bytes = await file.read(start, length);
  const view = viewOf(bytes);
  const rows: RunRow[] = [];
  const damagedAt: number[] = [];
  for (let at = 0; at < length; at += ROW_BYTES) {
    if (!isIntact(view, at, ROW_BYTES, crc32)) {
      damagedAt.push(start + at);
      continue;
    }
    const firstIndex = getUint53(view, at + 24);
    rows.push({
      group: readGroupKey(bytes, at),
      firstIndex,
      lastIndex: firstIndex + view.getUint32(at + 32) - 1,
      position: view.getUint32(at + 36),
      bytes: view.getUint32(at + 40),
      checksum: view.getUint32(at + 44),
    });
  }
  return { rows, damagedAt };
}

/** Reads and decodes the entries of a run. Returns undefined if the run is damaged. */
export async function readRun(file: Pick<DiskFile, 'read'>, row: RunRow, crc32: Crc32): Promise<Entry[] | undefined> {
  const bytes = await file.read(row.position, row.bytes);
  if (bytes.length < row.bytes || crc32(bytes) !== row.checksum) return undefined;
  const entries: Entry[] = [];
  for (let at = 0; at < bytes.length;) {
    const entry = decodeEntry(bytes, at);
    entries.push(entry);
    at += entrySize(entry);
  }
  return entries;
}

/** Whether these bytes are all there, and end with the checksum of the others. */
function isIntact(view: DataView, at: number, length: number, crc32: Crc32): boolean {
  if (at + length > view.byteLength) return false;
  return view.getUint32(at + length - 4) === crc32(new Uint8Array(view.buffer, view.byteOffset + at, length - 4));
}
