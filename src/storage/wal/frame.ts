/**
 * The flush frame of the write-ahead log: the data of all groups that one write and one fdatasync make durable.
 *
 * A frame starts and ends on a 4 KiB page, so that no write ever touches a sector that holds durable bytes. All numbers are big-endian.
 *
 *   header (64 bytes) | directory: rows of 64 bytes | body: entries, byte for byte | zeros | directory again | trailer: the header again
 *
 * The header:
 *    0  u32  magic 'FLWF'
 *    4  u16  version 1
 *    6  u16  flags             1: first frame of its file
 *    8  u32  generation        of the file. Files are overwritten in place, so a frame with another generation is from an earlier use
 *   12  u32  oldestGeneration  the content of older files is void
 *   16  u64  lsn               the frame's sequence number, without gaps across all files
 *   24  u64  durableUpTo       lsn up to which all frames are known to be durable
 *   32  u32  length            of the frame, in bytes, a multiple of the page size
 *   36  u32  rowCount
 *   40  u32  previousChecksum  frameChecksum of the previous frame
 *   44  u32  nonce             random per generation, so that a user's record cannot be mistaken for a frame
 *   48  u32  directoryChecksum crc32 of the rows
 *   52  u32  bodyLength
 *   56  u32  frameChecksum     crc32 of the header up to here, the rows and the body
 *   60  u32  headerChecksum    crc32 of the header up to here
 *
 * A row describes one run of a group's records. HardStates and truncations fit entirely in their row, so either copy of the directory is
 * enough to recover them:
 *    0  group key (24 bytes)
 *   24  u8   kind              {@link RowKind}
 *   25  u8   flags             1: the group's records may be incomplete (sticky)
 *   28  u32  term              hardState: its term; entries: the term of the last entry
 *   32  u64  index             hardState: vote; truncate, synced: the index; entries, moved: the first index
 *   40  u64  extra             hardState: commit; entries, moved: their number; synced: how many entries up to the index are only in
 *                              shared files
 *   48  u64  sequence          counts the rows of the group, without gaps
 *   56  u32  position          of the row's entries, from the start of the frame
 *   60  u32  bytes             of the row's entries
 */

import { assert } from '../../base/assert.ts';
import { fromWords } from '../../base/big-endian.ts';
import { pageAligned } from '../../base/bytes.ts';
import { type GroupKey, readGroupKey, writeGroupKey } from '../../base/ids.ts';
import type { Entry } from '../../entry/entry.ts';
import { ENTRY_HEADER_BYTES } from '../../entry/entry.ts';
import { newerFormat } from '../newer-format.ts';

/** Computes the crc32 (IEEE) of the bytes. `seed` is the checksum of the preceding bytes. The broker injects a native implementation. */
export type Crc32 = (bytes: Uint8Array, seed?: number) => number;

export const PAGE_BYTES = 4096;
export const FRAME_HEADER_BYTES = 64;
export const ROW_BYTES = 64;
const MAGIC = 0x464c5746;
const VERSION = 1;

export const RowKind = {
  hardState: 1,
  /** Entries above the index are void. */
  truncate: 2,
  entries: 3,
  /** Entries copied from a file that is about to be overwritten. */
  moved: 4,
  /** Entries up to the index are durable in segments, or in shared files (tails/file.ts). */
  synced: 5,
  /** The group was deleted. */
  forget: 6,
} as const;
/** The type of a record in a write-ahead log frame, such as a HardState, a truncation or a run of entries. */
export type RowKind = (typeof RowKind)[keyof typeof RowKind];

/**
 * A row of a frame's directory, as read. It describes one Raft group's record in one write of the write-ahead log. The comment at the top
 * of this file describes the fields.
 */
export interface FrameRow {
  readonly group: GroupKey;
  readonly kind: number;
  readonly damaged: boolean;
  readonly term: number;
  readonly index: number;
  /** A number whose meaning depends on `kind`, such as the commit index of a HardState, or the number of entries. */
  readonly extra: number;
  /** Counts the group's rows without gaps. */
  readonly sequence: number;
  readonly position: number;
  readonly bytes: number;
}

/** A record to write to a frame: the fields of its row in the frame's directory, and its entries if it has any. */
export interface NewRow {
  readonly group: GroupKey;
  readonly kind: RowKind;
  readonly damaged: boolean;
  readonly term: number;
  readonly index: number;
  /** A number whose meaning depends on `kind`, such as the commit index of a HardState, or the number of entries. */
  readonly extra: number;
  /** Counts the group's rows without gaps. */
  readonly sequence: number;
  readonly entries: readonly Entry[] | undefined;
}

/** The decoded header of a frame, which is one write to the write-ahead log. The comment at the top of this file describes the fields. */
export interface FrameHeader {
  readonly firstOfFile: boolean;
  readonly generation: number;
  readonly oldestGeneration: number;
  readonly lsn: number;
  readonly durableUpTo: number;
  readonly length: number;
  readonly rowCount: number;
  readonly previousChecksum: number;
  readonly nonce: number;
  readonly directoryChecksum: number;
  readonly bodyLength: number;
  readonly frameChecksum: number;
}

/** The header fields that the writer chooses for a frame. The others follow from its content. */
export type NewFrame = Pick<
  FrameHeader,
  'firstOfFile' | 'generation' | 'oldestGeneration' | 'lsn' | 'durableUpTo' | 'previousChecksum' | 'nonce'
>;

/** Returns the size of a frame with this many rows and entry bytes. */
export function frameBytes(rowCount: number, bodyLength: number): number {
  return roundUp(2 * (FRAME_HEADER_BYTES + rowCount * ROW_BYTES) + bodyLength);
}

/**
 * The single buffer that write-ahead log frames are encoded into. It grows to the largest frame, and is reused only after the previous
 * frame's write has ended (hazard B42).
 */
export class FrameBuffer {
  #bytes = new Uint8Array(16 * PAGE_BYTES);
  /**
   * A scratch buffer in which a frame's header and directory are encoded before they are copied to `#bytes`. V8 does not optimize single
   * stores into memory that is aligned to pages.
   */
  #head = new Uint8Array(PAGE_BYTES);
  #view = new DataView(this.#head.buffer);
  readonly #crc32: Crc32;

  constructor(crc32: Crc32) {
    this.#crc32 = crc32;
  }

  /** Encodes a frame. The returned view is valid until the next call. */
  encode(frame: NewFrame, rows: readonly NewRow[]): { bytes: Uint8Array; checksum: number } {
    let bodyLength = 0;
    for (const row of rows) bodyLength += bytesOf(row.entries);
    const length = frameBytes(rows.length, bodyLength);
    const bodyStart = FRAME_HEADER_BYTES + rows.length * ROW_BYTES;
    this.#reserve(length, bodyStart);
    const bytes = this.#bytes;
    const head = this.#head;
    let at = bodyStart;
    for (let i = 0; i < rows.length; i++) {
      const row = rows[i] as NewRow;
      const end = copyEntries(row.entries, bytes, at);
      this.#putRow(FRAME_HEADER_BYTES + i * ROW_BYTES, row, at, end - at);
      at = end;
    }
    const directory = head.subarray(FRAME_HEADER_BYTES, bodyStart);
    this.#putHeader(frame, length, rows.length, bodyLength, this.#crc32(directory));
    bytes.set(directory, FRAME_HEADER_BYTES);
    const checksum = this.#crc32(bytes.subarray(FRAME_HEADER_BYTES, at), this.#crc32(head.subarray(0, 56)));
    this.#view.setUint32(56, checksum);
    this.#view.setUint32(60, this.#crc32(head.subarray(0, 60)));
    const header = head.subarray(0, FRAME_HEADER_BYTES);
    const trailer = length - FRAME_HEADER_BYTES;
    bytes.set(header, 0);
    bytes.fill(0, at, trailer - directory.length);
    bytes.set(directory, trailer - directory.length);
    bytes.set(header, trailer);
    return { bytes: bytes.subarray(0, length), checksum };
  }

  #reserve(length: number, headLength: number): void {
    if (this.#bytes.length < length) this.#bytes = pageAligned(Math.max(length, 2 * this.#bytes.length));
    if (this.#head.length >= headLength) return;
    this.#head = new Uint8Array(2 * headLength);
    this.#view = new DataView(this.#head.buffer);
  }

  #putRow(at: number, row: NewRow, position: number, bytes: number): void {
    const view = this.#view;
    writeGroupKey(this.#head, at, row.group);
    view.setUint32(at + 24, (row.kind << 24) | ((row.damaged ? 1 : 0) << 16));
    view.setUint32(at + 28, row.term);
    putUint53(view, at + 32, row.index);
    putUint53(view, at + 40, row.extra);
    putUint53(view, at + 48, row.sequence);
    view.setUint32(at + 56, position);
    view.setUint32(at + 60, bytes);
  }

  #putHeader(frame: NewFrame, length: number, rowCount: number, bodyLength: number, directoryChecksum: number): void {
    const view = this.#view;
    view.setUint32(0, MAGIC);
    view.setUint16(4, VERSION);
    view.setUint16(6, frame.firstOfFile ? 1 : 0);
    view.setUint32(8, frame.generation);
    view.setUint32(12, frame.oldestGeneration);
    putUint53(view, 16, frame.lsn);
    putUint53(view, 24, frame.durableUpTo);
    view.setUint32(32, length);
    view.setUint32(36, rowCount);
    view.setUint32(40, frame.previousChecksum);
    view.setUint32(44, frame.nonce);
    view.setUint32(48, directoryChecksum);
    view.setUint32(52, bodyLength);
  }
}

/**
 * Checks the format version of a file. In every version, a file begins with the magic and the version, and its first 60 bytes are followed
 * by their checksum.
 * @throws DATA_DIRECTORY if a newer release wrote the file.
 */
export function refuseNewer(head: Uint8Array, crc32: Crc32): void {
  if (head.length < FRAME_HEADER_BYTES) return;
  const view = new DataView(head.buffer, head.byteOffset, FRAME_HEADER_BYTES);
  const version = view.getUint16(4);
  if (view.getUint32(0) === MAGIC && version > VERSION && view.getUint32(60) === crc32(head.subarray(0, 60)))
    throw newerFormat('A file of the write-ahead log', version, VERSION);
}

/** Returns the header (or trailer) at `at`, or undefined if there is no intact one. */
export function readHeader(bytes: Uint8Array, at: number, crc32: Crc32): FrameHeader | undefined {
  if (at < 0 || at + FRAME_HEADER_BYTES > bytes.length) return undefined;
  const view = new DataView(bytes.buffer, bytes.byteOffset + at, FRAME_HEADER_BYTES);
  if (view.getUint32(0) !== MAGIC || view.getUint16(4) !== VERSION) return undefined;
  if (view.getUint32(60) !== crc32(bytes.subarray(at, at + 60))) return undefined;
  return {
    firstOfFile: view.getUint16(6) === 1,
    generation: view.getUint32(8),
    oldestGeneration: view.getUint32(12),
    lsn: getUint53(view, 16),
    durableUpTo: getUint53(view, 24),
    length: view.getUint32(32),
    rowCount: view.getUint32(36),
    previousChecksum: view.getUint32(40),
    nonce: view.getUint32(44),
    directoryChecksum: view.getUint32(48),
    bodyLength: view.getUint32(52),
    frameChecksum: view.getUint32(56),
  };
}

/** Whether the frame that starts at `at` is intact: its header, rows and entries. */
export function frameIntact(bytes: Uint8Array, at: number, header: FrameHeader, crc32: Crc32): boolean {
  const end = at + FRAME_HEADER_BYTES + header.rowCount * ROW_BYTES + header.bodyLength;
  if (at + header.length > bytes.length || end > at + header.length) return false;
  return crc32(bytes.subarray(at + FRAME_HEADER_BYTES, end), crc32(bytes.subarray(at, at + 56))) === header.frameChecksum;
}

/** The rows that start at `at`, or undefined when their checksum does not match the header's. */
export function readRows(bytes: Uint8Array, at: number, header: FrameHeader, crc32: Crc32): FrameRow[] | undefined {
  const end = at + header.rowCount * ROW_BYTES;
  if (at < 0 || end > bytes.length || crc32(bytes.subarray(at, end)) !== header.directoryChecksum) return undefined;
  const rows: FrameRow[] = [];
  for (let row = at; row < end; row += ROW_BYTES) {
    const view = new DataView(bytes.buffer, bytes.byteOffset + row, ROW_BYTES);
    rows.push({
      group: readGroupKey(bytes, row),
      kind: view.getUint8(24),
      damaged: (view.getUint8(25) & 1) === 1,
      term: view.getUint32(28),
      index: getUint53(view, 32),
      extra: getUint53(view, 40),
      sequence: getUint53(view, 48),
      position: view.getUint32(56),
      bytes: view.getUint32(60),
    });
  }
  return rows;
}

export function bytesOf(entries: readonly Entry[] | undefined): number {
  let bytes = 0;
  if (entries !== undefined) for (const entry of entries) bytes += ENTRY_HEADER_BYTES + entry.payload.length;
  return bytes;
}

/** Puts the entries byte for byte at `start`, and returns the position after them. */
export function copyEntries(entries: readonly Entry[] | undefined, into: Uint8Array, start: number): number {
  let at = start;
  if (entries === undefined) return at;
  for (const entry of entries) {
    into.set(entry.header, at);
    into.set(entry.payload, at + ENTRY_HEADER_BYTES);
    at += ENTRY_HEADER_BYTES + entry.payload.length;
  }
  return at;
}

export function putUint53(view: DataView, at: number, value: number): void {
  view.setUint32(at, Math.floor(value / 2 ** 32));
  view.setUint32(at + 4, value >>> 0);
}

export function getUint53(view: DataView, at: number): number {
  const value = fromWords(view.getUint32(at), view.getUint32(at + 4));
  assert(value <= Number.MAX_SAFE_INTEGER, 'a stored number is below 2^53', value);
  return value;
}

function roundUp(bytes: number): number {
  return Math.ceil(bytes / PAGE_BYTES) * PAGE_BYTES;
}
