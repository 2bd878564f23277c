/**
 * The `.entries` file of a segment. It has one row of 72 bytes per entry, so entry i of the segment is at i * 72. A row identifies its
 * entry, and the file that holds the payload, even if the payload is damaged. Big-endian:
 *
 *    0  the entry's own 48-byte header (src/entry/entry.ts), with its checksum
 *   48  u64  maxTimestamp     milliseconds: the maximum over this entry and all before it in the segment, so the last row has the
 *                             segment's maximum. 2^64 - 1: none
 *   56  u16  version          4, or 5 for a sparse row in a cleaned segment
 *   58  u16  file             0: the segment's `.log`; 1: its `.control` (not a batch); 2: none, compaction removed the payload
 *   60  u32  position         of the payload in that file
 *   64  u32  headChecksum     crc32 of the payload's first 61 bytes, or of all of a shorter one. That is a batch's header, which is
 *                             read without its records to restore producer state. The batch's own CRC32C covers header and
 *                             records together, and nothing before byte 21
 *   68  u32  rowChecksum      crc32 of bytes 0 … 67
 *
 * A cleaned segment has only sparse rows, in ascending index order. There is one for each entry with remaining records, and always one for
 * the last entry, so that the log position after the segment is known. Sparse rows are found by searching on the offset. The header in such
 * a row keeps the entry's original index, term, offsets and chain. Its payloadLength, payloadChecksum and headerCrc describe the remaining
 * payload, and `file` is 2 if nothing remains.
 *
 * Older segments contain rows of earlier versions, which are still read and are checked by their own rules. In versions 2 and 3 (sparse),
 * headChecksum covers only the payload's first 21 bytes, which a batch's own CRC32C does not cover. The same holds for version 1, whose
 * rows have 0 in the version field and only their own entry's timestamp in maxTimestamp. A segment may begin with rows of an earlier
 * version and continue with a later one.
 */

import { fromWords, readUint32, writeInt32, writeInt64 } from '../../base/big-endian.ts';
import { viewOf } from '../../base/bytes.ts';
import { IEEE } from '../../base/crc32.ts';
import { ENTRY_HEADER_BYTES, type Entry, EntryKind } from '../../entry/entry.ts';
import { BATCH_CRC_START, BATCH_HEADER_BYTES, storedCrc } from '../../record/batch.ts';
import { newerFormat } from '../newer-format.ts';
import { batchMaxTimestampAt, maxTimestampOf } from '../payload.ts';
import type { Crc32 } from '../wal/frame.ts';

export const INDEX_ROW_BYTES = 72;
/** The bytes that rowChecksum covers. */
const CHECKED_BYTES = 68;
const FORMER_ROW_VERSION = 2;
const FORMER_SPARSE_ROW_VERSION = 3;
const ROW_VERSION = 4;
const SPARSE_ROW_VERSION = 5;
const NEWEST_VERSION = SPARSE_ROW_VERSION;
const NO_TIMESTAMP = 0xffffffff;

/** The positions of the fields that a fetch reads of each row. */
export const RowField = {
  length: 4,
  index: 8,
  term: 16,
  nextOffset: 24,
  payloadChecksum: 32,
  recordCount: 36,
  version: 56,
  file: 58,
} as const;

export const PayloadFile = { log: 0, control: 1, gone: 2 } as const;
/**
 * Which of a segment's files holds an entry's payload: `log` for a batch entry, `control` for any other entry, or `gone` if compaction has
 * removed the payload.
 */
export type PayloadFile = (typeof PayloadFile)[keyof typeof PayloadFile];

/** A decoded row of the `.entries` file: an entry's header fields, and where its payload is. */
export interface IndexRow {
  readonly index: number;
  readonly term: number;
  readonly kind: EntryKind;
  readonly nextOffset: number;
  readonly recordCount: number;
  readonly length: number;
  readonly payloadChecksum: number;
  readonly chainHigh: number;
  readonly chainLow: number;
  /** The greatest batch timestamp in milliseconds since the epoch, or -1 if there is none. */
  readonly maxTimestamp: number;
  /** Whether maxTimestamp is a running maximum that includes the earlier entries of the segment. */
  readonly isRunning: boolean;
  /** True if the row belongs to a compacted segment, whose rows may skip entries. */
  readonly isSparse: boolean;
  readonly file: number;
  readonly position: number;
  readonly headChecksum: number;
  /** How many bytes headChecksum covers, if the payload is that long. */
  readonly headBytes: number;
  /** The entry's header, as stored in the row. */
  readonly header: Uint8Array;
}

export function payloadFileOf(entry: Entry): PayloadFile {
  return entry.kind === EntryKind.batch ? PayloadFile.log : PayloadFile.control;
}

/** The position of a row's payload in its file, and the maxTimestamp of the previous row in the segment. */
interface RowPosition {
  readonly position: number;
  readonly timestampBefore: number;
}

/** Writes the entry's row into `bytes` at `at`. Returns the row's maxTimestamp. */
export function putIndexRow(bytes: Uint8Array, at: number, entry: Entry, { position, timestampBefore }: RowPosition): number {
  bytes.set(entry.header, at);
  const maxTimestamp = Math.max(timestampBefore, maxTimestampOf(entry));
  putRest(bytes, at, { version: ROW_VERSION, file: payloadFileOf(entry), position, maxTimestamp, payload: entry.payload });
  return maxTimestamp;
}

/**
 * Like {@link putIndexRow}, for a cleaned segment. `was` is the original row, and `payload` is the remaining payload, which may be empty.
 */
export function putSparseRow(
  bytes: Uint8Array,
  at: number,
  was: IndexRow,
  payload: Uint8Array,
  { position, timestampBefore }: RowPosition,
): number {
  bytes.set(was.header, at);
  writeInt32(bytes, at + 4, payload.length);
  writeInt32(bytes, at + 32, payload.length === 0 ? 0 : storedCrc(payload));
  writeInt32(bytes, at, IEEE.of(bytes, at + 4, at + ENTRY_HEADER_BYTES, 0));
  const file = payload.length === 0 ? PayloadFile.gone : PayloadFile.log;
  const maxTimestamp = payload.length === 0 ? timestampBefore : Math.max(timestampBefore, batchMaxTimestampAt(payload, 0));
  putRest(bytes, at, { version: SPARSE_ROW_VERSION, file, position, maxTimestamp, payload });
  return maxTimestamp;
}

/**
 * The values for the part of an index row that follows the entry's header: the row's format version, where the payload is, and the
 * timestamp.
 */
interface RowRest {
  readonly version: number;
  readonly file: PayloadFile;
  readonly position: number;
  readonly maxTimestamp: number;
  readonly payload: Uint8Array;
}

/** Writes the fields after the entry's header. */
function putRest(bytes: Uint8Array, at: number, { version, file, position, maxTimestamp, payload }: RowRest): void {
  if (maxTimestamp < 0) bytes.fill(0xff, at + 48, at + 56);
  else writeInt64(bytes, at + 48, maxTimestamp);
  writeInt32(bytes, at + 56, (version << 16) | file);
  writeInt32(bytes, at + 60, position);
  writeInt32(bytes, at + 64, headChecksumOf(payload, 0, Math.min(BATCH_HEADER_BYTES, payload.length)));
  writeInt32(bytes, at + CHECKED_BYTES, IEEE.of(bytes, at, at + CHECKED_BYTES, 0));
}

/** Returns the row at `at`, or undefined if it is damaged. @throws DATA_DIRECTORY if a newer release wrote it. */
export function readIndexRow(bytes: Uint8Array, at: number): IndexRow | undefined {
  if (at + INDEX_ROW_BYTES > bytes.length || !isRowIntact(bytes, at)) return undefined;
  return decodeRow(bytes, at);
}

function isRowIntact(bytes: Uint8Array, at: number): boolean {
  return readUint32(bytes, at + CHECKED_BYTES) === IEEE.of(bytes, at, at + CHECKED_BYTES, 0);
}

/** Returns the rows before the first damaged one. The rows' checksums add up to that of the whole, so one pass checks them all. */
export function intactRows(bytes: Uint8Array, crc32: Crc32): Uint8Array {
  const whole = bytes.subarray(0, bytes.length - (bytes.length % INDEX_ROW_BYTES));
  if ((crc32(whole) | 0) === combinedCrc(viewOf(whole))) return whole;
  let end = 0;
  while (isRowIntact(whole, end)) end += INDEX_ROW_BYTES;
  return whole.subarray(0, end);
}

/** Returns the CRC32, as a signed integer, that these index rows as a whole must have if every row matches its stored checksum. */
function combinedCrc(words: DataView): number {
  let crc = 0;
  for (let at = CHECKED_BYTES, end = words.byteLength; at < end; at += INDEX_ROW_BYTES)
    crc = IEEE.combine(crc, IEEE.withWord(words.getInt32(at), words.getInt32(at, true)), INDEX_ROW_BYTES);
  return crc;
}

/** The Raft indexes that consecutive rows of a segment's `.entries` file are expected to have. It is used to detect misplaced rows. */
export interface RowIndexes {
  /**
   * True for a compacted segment, where each row only needs a higher index than the row before. Otherwise the indexes must be consecutive.
   */
  readonly isSparse: boolean;
  /** The index that the first row must have. If `isSparse`, it is the lowest index that the first row may have. */
  readonly first: number;
  readonly last: number;
}

/** Returns the leading rows whose indexes are as expected. The rows must be intact. @throws DATA_DIRECTORY if a newer release wrote one. */
export function rowsInPlace(rows: Uint8Array, { isSparse, first, last }: RowIndexes): Uint8Array {
  const words = viewOf(rows);
  let at = 0;
  for (let next = first, end = rows.length; at < end; at += INDEX_ROW_BYTES) {
    const index = uint64At(words, at + RowField.index);
    if (isSparseVersion(versionAt(words, at)) !== isSparse) break;
    if (isSparse ? index < next || index > last : index !== next) break;
    next = index + 1;
  }
  return rows.subarray(0, at);
}

export function uint64At(words: DataView, at: number): number {
  return fromWords(words.getUint32(at), words.getUint32(at + 4));
}

/** Returns the format version of the row at `at`. @throws DATA_DIRECTORY if a newer release wrote the row. */
function versionAt(words: DataView, at: number): number {
  const version = words.getUint16(at + RowField.version);
  if (version > NEWEST_VERSION) throw newerFormat('A row of a segment', version, NEWEST_VERSION);
  return version;
}

function isSparseVersion(version: number): boolean {
  return version === SPARSE_ROW_VERSION || version === FORMER_SPARSE_ROW_VERSION;
}

/** Returns all fields of the intact row at `at`. */
export function decodeRow(bytes: Uint8Array, at: number, words = viewOf(bytes)): IndexRow {
  const version = versionAt(words, at);
  return {
    index: uint64At(words, at + RowField.index),
    term: words.getUint32(at + RowField.term),
    kind: bytes[at + 20] as EntryKind,
    nextOffset: uint64At(words, at + RowField.nextOffset),
    recordCount: words.getUint32(at + RowField.recordCount),
    length: words.getUint32(at + RowField.length),
    payloadChecksum: words.getUint32(at + RowField.payloadChecksum),
    chainHigh: words.getUint32(at + 40),
    chainLow: words.getUint32(at + 44),
    maxTimestamp: words.getUint32(at + 48) === NO_TIMESTAMP ? -1 : uint64At(words, at + 48),
    isRunning: version >= FORMER_ROW_VERSION,
    isSparse: isSparseVersion(version),
    file: words.getUint16(at + RowField.file),
    position: words.getUint32(at + 60),
    headChecksum: words.getUint32(at + 64),
    headBytes: version >= ROW_VERSION ? BATCH_HEADER_BYTES : BATCH_CRC_START,
    header: bytes.subarray(at, at + ENTRY_HEADER_BYTES),
  };
}

/** Returns all fields of these intact rows. */
export function decodeRows(bytes: Uint8Array): IndexRow[] {
  const words = viewOf(bytes);
  const rows: IndexRow[] = [];
  for (let at = 0; at < bytes.length; at += INDEX_ROW_BYTES) rows.push(decodeRow(bytes, at, words));
  return rows;
}

/** Returns the rest of these intact rows, starting at the row of the first batch that ends above `offset`. */
export function rowsFromOffset(bytes: Uint8Array, offset: number): Uint8Array {
  const words = viewOf(bytes);
  let at = 0;
  while (at < bytes.length && !(isBatchAt(words, at) && uint64At(words, at + RowField.nextOffset) > offset)) at += INDEX_ROW_BYTES;
  return bytes.subarray(at);
}

/** Whether the payload of the row at `at` is in `.log`. */
export function isBatchAt(words: DataView, at: number): boolean {
  return words.getUint16(at + RowField.file) === PayloadFile.log;
}

export function isInLog({ file }: IndexRow): boolean {
  return file === PayloadFile.log;
}

/** Returns the position in `.log` after the last payload of these intact rows, or undefined if they have none there. */
export function endOfBatches(bytes: Uint8Array): number | undefined {
  const words = viewOf(bytes);
  for (let at = bytes.length - INDEX_ROW_BYTES; at >= 0; at -= INDEX_ROW_BYTES) {
    if (!isBatchAt(words, at)) continue;
    const { position, length } = decodeRow(bytes, at, words);
    return position + length;
  }
  return undefined;
}

/**
 * Whether the first bytes of the payload at `at` match the row's headChecksum. `bytes` must hold the complete payload, or at least a batch
 * header.
 */
export function isHeadOf(row: IndexRow, bytes: Uint8Array, at = 0): boolean {
  const length = Math.min(row.headBytes, row.length, bytes.length - at);
  return headChecksumOf(bytes, at, length) === row.headChecksum;
}

function headChecksumOf(bytes: Uint8Array, at: number, length: number): number {
  return IEEE.of(bytes, at, at + length, 0);
}

/** Builds the entry from its row and its payload. */
export function entryOfRow(row: IndexRow, payload: Uint8Array): Entry {
  const { index, term, kind, nextOffset, recordCount, payloadChecksum, chainHigh, chainLow, header } = row;
  return { index, term, kind, nextOffset, recordCount, payloadChecksum, chainHigh, chainLow, header, payload };
}

/** The number of rows per sample in the sparse index. One lookup reads this many. */
export const BLOCK_ROWS = 64;

/** The in-memory index of a segment's rows: two numbers for every {@link BLOCK_ROWS} rows, or a quarter of a byte per entry. */
export class SparseIndex {
  /** For each block, the nextOffset of its last row and the greatest maxTimestamp up to its end. */
  #nextOffsets: number[] = [];
  #maxTimestamps: number[] = [];
  #rows = 0;
  maxTimestamp = -1;

  get rows(): number {
    return this.#rows;
  }

  add(row: Pick<IndexRow, 'nextOffset' | 'maxTimestamp'>): void {
    const block = Math.floor(this.#rows / BLOCK_ROWS);
    if (this.#rows === 0) {
      // Use literals, because the first push would allocate room for 16 more elements, and most of the thousands of segments have one
      // block.
      this.#nextOffsets = [row.nextOffset];
      this.#maxTimestamps = [row.maxTimestamp];
    }
    this.#nextOffsets[block] = row.nextOffset;
    this.maxTimestamp = Math.max(this.maxTimestamp, row.maxTimestamp);
    this.#maxTimestamps[block] = this.maxTimestamp;
    this.#rows++;
  }

  /** Returns the block with the first row whose nextOffset is above `offset`, or undefined if there is none. */
  blockOfOffset(offset: number): number | undefined {
    return firstWhere(this.#nextOffsets, (next) => next > offset);
  }

  /** The first block with a timestamp at or after `timestampMs`. */
  blockOfTime(timestampMs: number): number | undefined {
    return firstWhere(this.#maxTimestamps, (time) => time >= timestampMs);
  }
}

/** Returns the index of the first number in an ascending list for which `holds` is true, or undefined if there is none. */
function firstWhere(ascending: readonly number[], holds: (value: number) => boolean): number | undefined {
  let low = 0;
  let high = ascending.length;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (holds(ascending[middle] as number)) high = middle;
    else low = middle + 1;
  }
  return low < ascending.length ? low : undefined;
}
