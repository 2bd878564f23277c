/**
 * One segment of a replica's log. It holds only committed entries, which are never truncated once synced. It has three files
 * (files.ts):
 *
 *   .log      only the payloads of batch entries, back to back, which a fetch serves unchanged
 *   .entries  one row per entry (rows.ts)
 *   .control  the payloads of Raft's own entries (configurations), back to back; created for the first such entry
 *
 * A cleaned segment (cleaned.ts) is read-only. It holds the batches that compaction kept, their rows, and always a row for the last
 * entry. It has no `.control` file, because Raft no longer reads the segment and a later snapshot records the effect of those entries.
 */

import { assert, must } from '../../base/assert.ts';
import { assertNotFreed } from '../../base/counted-buffers.ts';
import type { Disk, WritePath } from '../../base/environment.ts';
import { FlotillaError } from '../../base/errors.ts';
import type { Entry, EntryKind } from '../../entry/entry.ts';
import type { LogPosition } from '../../entry/types.ts';
import { BATCH_CRC_START, BATCH_HEADER_BYTES, storedCrc } from '../../record/batch.ts';
import { MARKER_BYTES, scannedPartOf } from '../../record/marker.ts';
import { type Checksums, maxTimestampOf, payloadIntact } from '../payload.ts';
import { isOfRow, type StoredBatches } from './batches.ts';
import { EXTENSIONS, type Extension, SegmentFiles, type SegmentName } from './files.ts';
import {
  BLOCK_ROWS,
  decodeRow,
  decodeRows,
  endOfBatches,
  entryOfRow,
  INDEX_ROW_BYTES,
  type IndexRow,
  intactRows,
  isHeadOf,
  isInLog,
  PayloadFile,
  payloadFileOf,
  putIndexRow,
  rowsFromOffset,
  rowsInPlace,
  SparseIndex,
} from './rows.ts';

/** Rows read at once while scanning. */
const SCAN_ROWS = 8192;
/** The maximum number of rows for one readEntries call. */
const READ_ROWS = 4096;
/** Nearby headers are fetched in one read, as long as reading the gap between them costs less than a separate read. */
const MAX_GAP_BYTES = 16 << 10;
const MAX_HEADERS_BYTES = 1 << 20;
/** The maximum size of a segment, because positions are u32. */
const MAX_FILE_BYTES = 2 ** 32 - 1;

/** Receives the 61 bytes of a batch's header, or the whole batch if it is a transaction marker. Returns false to stop the scan. */
export type HeaderVisitor = (header: Uint8Array, nextOffset: number) => boolean;

/** Describes a segment that already exists on disk. */
export interface ExistingRows {
  readonly rows: number;
  /** The total size of the payloads. Omit it for a segment that is recovered, or that is not part of a log. */
  readonly sizeBytes?: number;
  /** For a cleaned segment, the log position after its last entry. */
  readonly end?: LogPosition;
}

/** Consecutive batches of a segment, as stored in its file. */
export interface BatchRows {
  readonly rows: readonly IndexRow[];
  readonly bytes: Uint8Array;
}

/** Reads up to `count` intact rows of the segment's `.entries` file, from the row number `place` on, as stored bytes. */
type ReadRows = (place: number, count: number) => Promise<Uint8Array>;

/**
 * Appends to and reads one segment. The files open on demand, and the in-memory index of an existing segment is loaded on first use. A read
 * that finds damage throws STORAGE_ERROR. A `place` is the number of a row in the `.entries` file, from 0.
 */
export class Segment {
  readonly base: SegmentName;
  logBytes = 0;
  #controlBytes = 0;
  #rowCount = 0;
  /** The size of a closed segment, which is known before its index is loaded. */
  #closedBytes: number | undefined;
  #index: Promise<SparseIndex> | undefined;
  readonly #end: LogPosition | undefined;
  readonly #files: SegmentFiles;
  readonly #checksums: Checksums;

  /**
   * `existing` is undefined for a new segment. `rowsSuffix` is appended to the name of the rows file, which hides the segment from
   * recovery.
   */
  constructor(disk: Disk, directory: string, checksums: Checksums, base: SegmentName, existing: ExistingRows | undefined, rowsSuffix = '') {
    this.#files = new SegmentFiles(disk, directory, base, rowsSuffix);
    this.#checksums = checksums;
    this.base = base;
    this.#rowCount = existing?.rows ?? 0;
    this.#closedBytes = existing?.sizeBytes;
    this.#end = existing?.end;
    if (existing === undefined) this.#index = Promise.resolve(new SparseIndex());
  }

  get rowCount(): number {
    return this.#rowCount;
  }

  /** The total size of the payloads. */
  get sizeBytes(): number {
    return this.#closedBytes ?? this.logBytes + this.#controlBytes;
  }

  get name(): string {
    return this.#files.name;
  }

  /** Whether compaction wrote this segment. */
  get cleaned(): boolean {
    return this.base.generation > 0;
  }

  get lastIndex(): number {
    return this.#end?.index ?? this.base.index + this.#rowCount - 1;
  }

  /** For a cleaned segment, the offset after its last entry. */
  get nextOffset(): number | undefined {
    return this.#end?.nextOffset;
  }

  /**
   * Appends entries, without a sync. A few rows and Raft's own payloads stay in memory until the sync, so a small append costs one write
   * and one open file. `appended` is called in the step in which the segment grows, so that the caller can forget its own copy of the
   * entries before anything counts them twice. It learns where the batches went.
   */
  async append(entries: readonly Entry[], appended?: (path: WritePath) => void): Promise<void> {
    assert(!this.cleaned, 'a cleaned segment takes no entries', this.name);
    const rows = new Uint8Array(entries.length * INDEX_ROW_BYTES);
    const logPayloads: Uint8Array[] = [];
    const controlPayloads: Uint8Array[] = [];
    let logEnd = this.logBytes;
    let controlEnd = this.#controlBytes;
    const index = await this.#loaded();
    let timestampBefore = index.maxTimestamp;
    for (let i = 0; i < entries.length; i++) {
      const entry = must(entries[i], 'an entry is there');
      assert(entry.index === this.lastIndex + 1 + i, 'a segment takes consecutive entries', { index: entry.index, last: this.lastIndex });
      assertNotFreed(entry.payload);
      const inLog = payloadFileOf(entry) === PayloadFile.log;
      const position = inLog ? logEnd : controlEnd;
      timestampBefore = putIndexRow(rows, i * INDEX_ROW_BYTES, entry, { position, timestampBefore });
      if (inLog) logEnd += entry.payload.length;
      else controlEnd += entry.payload.length;
      if (entry.payload.length > 0) (inLog ? logPayloads : controlPayloads).push(entry.payload);
    }
    assert(logEnd <= MAX_FILE_BYTES, 'a segment is below 4 GiB; lower segment.bytes', logEnd);
    const path = logPayloads.length > 0 ? await this.#files.write('log', this.logBytes, logPayloads) : 'cached';
    if (controlPayloads.length > 0) await this.#files.write('control', this.#controlBytes, controlPayloads);
    await this.#files.write('entries', this.#rowCount * INDEX_ROW_BYTES, [rows]);
    for (const entry of entries) index.add({ nextOffset: entry.nextOffset, maxTimestamp: maxTimestampOf(entry) });
    this.logBytes = logEnd;
    this.#controlBytes = controlEnd;
    this.#rowCount += entries.length;
    appended?.(path);
  }

  /** Writes the bytes that are buffered in memory. Call it before other code reads the segment's files directly. */
  writeDeferred(): Promise<void> {
    return this.#files.writeDeferred();
  }

  /** Makes all appended entries durable, including the file names (hazard B26). */
  sync(): Promise<void> {
    return this.#files.sync();
  }

  /**
   * Recovers the segment. Reads and checks at most `rows` rows, and ends the segment after the last intact one. With `verifyPayloads`, it
   * also stops at an entry whose payload does not match.
   */
  async recover(rows: number, visit: (row: IndexRow) => void, verifyPayloads: boolean): Promise<number> {
    const index = new SparseIndex();
    this.#index = Promise.resolve(index);
    const stored = Math.floor((await this.#files.size('entries')) / INDEX_ROW_BYTES);
    this.#rowCount = 0;
    this.#closedBytes = undefined;
    await this.#scan(0, Math.min(rows, stored), async (row) => {
      if (verifyPayloads && !(await this.#payloadReadable(row))) return false;
      index.add(row);
      this.#rowCount++;
      if (row.file === PayloadFile.log) this.logBytes = row.position + row.length;
      else this.#controlBytes = row.position + row.length;
      visit(row);
      return true;
    });
    return this.#rowCount;
  }

  /**
   * Truncates the files after the last row. The removed data is in the write-ahead log, or was never acknowledged. `names` is the directory
   * listing.
   */
  async trim(names: readonly string[]): Promise<void> {
    const lengths = { log: this.logBytes, control: this.#controlBytes, entries: this.#rowCount * INDEX_ROW_BYTES };
    for (const extension of EXTENSIONS.toReversed())
      if (names.includes(`${this.name}.${extension}`)) await this.#files.trim(extension, lengths[extension]);
  }

  /** Takes the size from the loaded rows. Call it when recovery has cut off payloads that no row describes. */
  truncated(): void {
    this.#closedBytes = this.logBytes + this.#controlBytes;
  }

  /** The last row, or undefined when there is none. */
  async lastRow(): Promise<IndexRow | undefined> {
    return this.#rowCount === 0 ? undefined : (await this.rows(this.#rowCount - 1, 1))[0];
  }

  /** Returns a row by its number in the file. */
  async rowAt(place: number): Promise<IndexRow> {
    return must((await this.rows(place, 1))[0], 'the segment has the row', place);
  }

  /** Returns the row of an entry, or undefined if the entry is not in this segment. */
  async rowOf(index: number): Promise<IndexRow | undefined> {
    return index < this.base.index || index > this.lastIndex ? undefined : (await this.rows(index - this.base.index, 1))[0];
  }

  /** Returns the last row below an index, and the first row at or above it. In a cleaned segment, entries may be missing between them. */
  async rowsAround(index: number): Promise<{ readonly before: IndexRow | undefined; readonly from: IndexRow | undefined }> {
    if (!this.cleaned) return { before: await this.rowOf(index - 1), from: await this.rowOf(index) };
    let before: IndexRow | undefined;
    let from: IndexRow | undefined;
    for (let low = 0, high = this.#rowCount; low < high;) {
      const middle = (low + high) >>> 1;
      const row = await this.rowAt(middle);
      if (row.index < index) {
        before = row;
        low = middle + 1;
      } else {
        from = row;
        high = middle;
      }
    }
    return { before, from };
  }

  /** Visits rows from `index` on. Returns false if it stopped at a damaged row. */
  async visitRows(index: number, visit: (row: IndexRow) => void): Promise<boolean> {
    const from = index - this.base.index;
    const visited = await this.#scan(from, this.#rowCount, async (row) => {
      visit(row);
      return true;
    });
    return visited === this.#rowCount - from;
  }

  /**
   * Reads up to `bytes` stored bytes, but at least one batch, starting at the batch that holds `offset`. Returns undefined if no batch here
   * ends above the offset. `allocate` may supply the buffers, also for the rows. The bytes are not verified: wholeBatches (batches.ts)
   * determines which may be served.
   */
  async readBatches(
    offset: number,
    bytes: number,
    allocate: (length: number) => Uint8Array | undefined,
  ): Promise<StoredBatches | undefined> {
    const block = (await this.#loaded()).blockOfOffset(offset);
    if (block === undefined) return undefined;
    const from = block * BLOCK_ROWS;
    const count = this.#likelyRows(from, bytes, this.#rowCount / Math.max(1, this.logBytes));
    const read = (place: number, wanted: number) => this.#intactRows(place, wanted, 0, allocate(wanted * INDEX_ROW_BYTES));
    const found = await read(from, count);
    const rows = rowsFromOffset(found, offset);
    if (rows.length === 0) {
      if (found.length < count * INDEX_ROW_BYTES) throw this.#corruptRow(from + found.length / INDEX_ROW_BYTES);
      // Only the last entry of a cleaned segment remains, and its records are gone.
      return undefined;
    }
    const { position, length } = decodeRow(rows, 0);
    const wanted = Math.min(Math.max(bytes, length), this.logBytes - position);
    const stored = await this.#files.read('log', position, wanted, allocate(wanted));
    const place = from + (found.length - rows.length) / INDEX_ROW_BYTES;
    return { bytes: stored, rows: await this.#rowsUntil(position + wanted, rows, place, read) };
  }

  /** Estimates how many rows describe `bytes` of batches. It adds one block, which is cheaper than a second read. */
  #likelyRows(from: number, bytes: number, rowsPerByte: number): number {
    return Math.min(BLOCK_ROWS + Math.ceil(bytes * rowsPerByte), SCAN_ROWS, this.#rowCount - from);
  }

  /**
   * Reads more index rows after the rows in `first`, until the rows cover all batches that begin before `position` in the `.log` file.
   * Returns `first` and the new chunks, which may include a few rows too many. Stops at a damaged row.
   *
   * `first` must begin with the row of a batch, and `place` is that row's number in the file.
   */
  async #rowsUntil(position: number, first: Uint8Array, place: number, read: ReadRows): Promise<Uint8Array[]> {
    const runs = [first];
    const start = decodeRow(first, 0).position;
    let end = must(endOfBatches(first), 'the first row is that of a batch');
    for (let next = place + first.length / INDEX_ROW_BYTES; end < position && next < this.#rowCount;) {
      // Estimate how many rows to read from the rows per byte seen so far. Entries that record a queue's state also have rows, between
      // those of the batches, and may be the majority.
      const wanted = this.#likelyRows(next, position - end, (next - place) / (end - start));
      const found = await read(next, wanted);
      runs.push(found);
      if (found.length < wanted * INDEX_ROW_BYTES) break;
      end = endOfBatches(found) ?? end;
      next += wanted;
    }
    return runs;
  }

  /**
   * Visits the headers of the batches that end above `fromOffset` and at or below `untilOffset`. The records of large batches are not read.
   * Returns false if `visit` stopped the scan.
   */
  async visitHeaders(fromOffset: number, untilOffset: number, visit: HeaderVisitor): Promise<boolean> {
    const block = (await this.#loaded()).blockOfOffset(fromOffset);
    for (let at = (block ?? Number.POSITIVE_INFINITY) * BLOCK_ROWS; at < this.#rowCount; at += READ_ROWS) {
      const rows = await this.rows(at, READ_ROWS);
      if ((rows[0]?.nextOffset ?? untilOffset) > untilOffset) return true;
      const batches = rows.filter((row) => isInLog(row) && row.nextOffset > fromOffset && row.nextOffset <= untilOffset);
      for (const run of headerRuns(batches)) if (!(await this.#visitRun(run, visit))) return false;
    }
    return true;
  }

  async #visitRun(rows: readonly IndexRow[], visit: HeaderVisitor): Promise<boolean> {
    const start = must(rows[0], 'a run has rows').position;
    const last = must(rows.at(-1), 'a run has rows');
    const bytes = await this.#files.read('log', start, last.position + scannedBytes(last) - start);
    for (const row of rows) {
      const header = scannedPartOf(bytes.subarray(row.position - start, row.position - start + scannedBytes(row)));
      // The index row's checksum covers only the batch's header, so the rest of a transaction marker is checked against the batch's own
      // checksum.
      const isWhole = header.length < MARKER_BYTES || this.#checksums.crc32c(header.subarray(BATCH_CRC_START)) === storedCrc(header);
      if (!isWhole) throw this.#corrupt(`entry ${row.index}`);
      if (!isOfRow(row, header, 0)) throw this.#corrupt(`entry ${row.index}`);
      if (!visit(header, row.nextOffset)) return false;
    }
    return true;
  }

  /**
   * Reads and verifies about `maxBytes` of entries from `index` on, and at least one. It stops before a damaged entry, and fails only if
   * the first entry is damaged.
   */
  readEntries(index: number, maxBytes: number): Promise<Entry[]> {
    assert(!this.cleaned, 'Raft must not read a cleaned segment', { name: this.name, index });
    return this.readRows(index - this.base.index, maxBytes);
  }

  /** Like {@link readEntries}, but starts at a row number. */
  async readRows(place: number, maxBytes: number): Promise<Entry[]> {
    const wanted = Math.min(READ_ROWS, this.#rowCount - place);
    const rows = decodeRows(await this.#intactRows(place, wanted));
    if (rows.length === 0 && wanted > 0) throw this.#corruptRow(place);
    const taken: IndexRow[] = [];
    let bytes = 0;
    for (const row of rows) {
      if (taken.length > 0 && bytes + row.header.length + row.length > maxBytes) break;
      bytes += row.header.length + row.length;
      taken.push(row);
    }
    const log = await this.#span(taken, PayloadFile.log);
    const control = await this.#span(taken, PayloadFile.control);
    const entries = taken.map((row) => this.#entryIn(row, row.file === PayloadFile.log ? log : control));
    const damaged = entries.findIndex((entry, at) => !this.#intact(entry, taken[at] as IndexRow));
    if (damaged === 0) throw this.#corrupt(`entry ${taken[0]?.index}`);
    return damaged < 0 ? entries : entries.slice(0, damaged);
  }

  /**
   * Reads and verifies about `maxBytes` of the payloads of one kind of control entry, from `index` on. It advances by at least one entry.
   */
  async readOfKind(kind: EntryKind, index: number, maxBytes: number): Promise<{ payloads: Uint8Array[]; nextIndex: number }> {
    const taken: IndexRow[] = [];
    let bytes = 0;
    let nextIndex = index;
    for (const row of await this.rows(index - this.base.index, READ_ROWS)) {
      if (bytes >= maxBytes) break;
      nextIndex++;
      if (row.kind !== kind) continue;
      taken.push(row);
      bytes += row.length;
    }
    if (nextIndex === index) throw this.#corruptRow(index - this.base.index);
    const span = await this.#span(taken, PayloadFile.control);
    for (const row of taken) if (!this.#intact(this.#entryIn(row, span), row)) throw this.#corrupt(`entry ${row.index}`);
    return { payloads: taken.map((row) => this.#entryIn(row, span).payload), nextIndex };
  }

  /** Yields all batches from a row number on, verified, in runs of about `maxBytes` and at least one batch. */
  async *batches(maxBytes: number, from = 0): AsyncGenerator<BatchRows> {
    let run: IndexRow[] = [];
    let bytes = 0;
    for (let place = from; place < this.#rowCount; place += READ_ROWS) {
      for (const row of await this.rows(place, READ_ROWS)) {
        if (!isInLog(row)) continue;
        if (run.length > 0 && bytes + row.length > maxBytes) {
          yield await this.#batchRows(run);
          run = [];
          bytes = 0;
        }
        run.push(row);
        bytes += row.length;
      }
    }
    if (run.length > 0) yield await this.#batchRows(run);
  }

  async #batchRows(rows: readonly IndexRow[]): Promise<BatchRows> {
    const span = await this.#span(rows, PayloadFile.log);
    for (const row of rows) if (!this.#intact(this.#entryIn(row, span), row)) throw this.#corrupt(`entry ${row.index}`);
    return { rows, bytes: span.bytes };
  }

  /** The first batch with a timestamp at or after the time. */
  async batchForTime(timestampMs: number): Promise<{ readonly baseOffset: number; readonly nextOffset: number } | undefined> {
    const block = (await this.#loaded()).blockOfTime(timestampMs);
    if (block === undefined) return undefined;
    const row = (await this.rows(block * BLOCK_ROWS, BLOCK_ROWS)).find((candidate) => candidate.maxTimestamp >= timestampMs);
    return row && { baseOffset: row.nextOffset - row.recordCount, nextOffset: row.nextOffset };
  }

  /** Returns the greatest batch timestamp in milliseconds since the epoch, or -1 if there is none. */
  async maxTimestamp(): Promise<number> {
    const last = this.#index === undefined ? await this.lastRow() : undefined;
    return last?.isRunning ? last.maxTimestamp : (await this.#loaded()).maxTimestamp;
  }

  /** Returns the size that the batches from the one that holds `offset` on have at the time of the call. */
  async bytesFrom(offset: number): Promise<number> {
    const { sizeBytes } = this;
    const block = (await this.#loaded()).blockOfOffset(offset);
    if (block === undefined) return 0;
    const first = (await this.rows(block * BLOCK_ROWS, BLOCK_ROWS)).find(({ nextOffset }) => nextOffset > offset);
    return first === undefined ? 0 : Math.max(0, Math.min(sizeBytes, this.logBytes) - first.position);
  }

  /** Returns the size of the batches, without loading the index. */
  async batchBytes(): Promise<number> {
    const files = await this.#files.list();
    return files.find(({ name }) => name.endsWith('.log'))?.length ?? 0;
  }

  /** Returns the length of a file on the disk. */
  storedBytes(extension: Extension): Promise<number> {
    return this.#files.size(extension);
  }

  /** Returns where the last payload in each file ends, according to the rows. */
  async payloadEnds(): Promise<{ readonly log: number; readonly control: number }> {
    await this.#loaded();
    return { log: this.logBytes, control: this.#controlBytes };
  }

  /** Closes the files. They reopen when needed. */
  close(): Promise<void> {
    return this.#files.close();
  }

  /** Closes the files permanently. Later reads get the error. */
  retire(error: FlotillaError): Promise<void> {
    return this.#files.retire(error);
  }

  /** Removes the files. Later reads get `error`, by default OFFSET_OUT_OF_RANGE. The removal is durable once the directory is synced. */
  remove(error?: FlotillaError): Promise<void> {
    return this.#files.remove(error);
  }

  /** Lists the segment's files, with their lengths. */
  files(): Promise<{ readonly name: string; readonly length: number }[]> {
    return this.#files.list();
  }

  /** Reads from one of the {@link files}. */
  readFile(name: string, position: number, length: number): Promise<Uint8Array> {
    return this.#files.readNamed(name, position, length);
  }

  /** Returns the sparse index. If an earlier process closed the segment, the index is loaded on first use. */
  #loaded(): Promise<SparseIndex> {
    this.#index ??= this.#load().catch((error: unknown) => {
      // Let the next caller retry, because a read error may be transient.
      this.#index = undefined;
      throw error;
    });
    return this.#index;
  }

  async #load(): Promise<SparseIndex> {
    const index = new SparseIndex();
    const rows = await this.#scan(0, this.#rowCount, async (row) => {
      index.add(row);
      if (row.file === PayloadFile.log) this.logBytes = row.position + row.length;
      else this.#controlBytes = row.position + row.length;
      return true;
    });
    if (rows < this.#rowCount) throw this.#corruptRow(rows);
    return index;
  }

  /** Reads `count` rows, or all that follow if they are fewer. Fails if one is damaged. */
  async rows(from: number, count: number): Promise<IndexRow[]> {
    const wanted = Math.min(count, this.#rowCount - from);
    const rows = decodeRows(await this.#intactRows(from, wanted));
    if (rows.length < wanted) throw this.#corruptRow(from + rows.length);
    return rows;
  }

  /** Reads rows up to the first that is damaged or misplaced. `indexBefore` is that of the row before them, if it is known. */
  async #intactRows(from: number, count: number, indexBefore = 0, buffer?: Uint8Array): Promise<Uint8Array> {
    const stored = await this.#files.read('entries', from * INDEX_ROW_BYTES, count * INDEX_ROW_BYTES, buffer);
    const first = this.cleaned ? Math.max(this.base.index, indexBefore + 1) : this.base.index + from;
    return rowsInPlace(intactRows(stored, this.#checksums.crc32), { isSparse: this.cleaned, first, last: this.lastIndex });
  }

  /** Visits rows until one is damaged or `visit` returns false. Returns the number of rows visited. */
  async #scan(from: number, to: number, visit: (row: IndexRow) => Promise<boolean>): Promise<number> {
    let place = from;
    let before = 0;
    while (place < to) {
      const end = Math.min(place + SCAN_ROWS, to);
      for (const row of decodeRows(await this.#intactRows(place, end - place, before))) {
        if (!(await visit(row))) return place - from;
        before = row.index;
        place++;
      }
      if (place < end) return place - from;
    }
    return to - from;
  }

  async #span(rows: readonly IndexRow[], file: PayloadFile): Promise<{ start: number; bytes: Uint8Array }> {
    const inFile = rows.filter((row) => row.file === file && row.length > 0);
    const first = inFile[0];
    const last = inFile.at(-1);
    if (first === undefined || last === undefined) return { start: 0, bytes: new Uint8Array(0) };
    const extension = file === PayloadFile.log ? 'log' : 'control';
    return {
      start: first.position,
      bytes: await this.#files.read(extension, first.position, last.position + last.length - first.position),
    };
  }

  #entryIn(row: IndexRow, span: { start: number; bytes: Uint8Array }): Entry {
    const from = row.position - span.start;
    return entryOfRow(row, row.length === 0 ? new Uint8Array(0) : span.bytes.subarray(from, from + row.length));
  }

  #intact(entry: Entry, row: IndexRow): boolean {
    const { payload } = entry;
    return payload.length === row.length && isHeadOf(row, payload) && payloadIntact(entry, this.#checksums);
  }

  async #payloadReadable(row: IndexRow): Promise<boolean> {
    const span = await this.#span([row], row.file === PayloadFile.log ? PayloadFile.log : PayloadFile.control);
    return this.#intact(entryOfRow(row, span.bytes), row);
  }

  #corruptRow(place: number): FlotillaError {
    return this.#corrupt(this.cleaned ? `row ${place}` : `entry ${this.base.index + place}`);
  }

  /** Builds the error for damaged data, which is never served or replicated. Another replica has an intact copy (hazard B23). */
  #corrupt(what: string): FlotillaError {
    return new FlotillaError(
      'STORAGE_ERROR',
      `${this.#files.pathOf('entries')}: ${what} is damaged. Read it from another replica, and check this disk.`,
    );
  }
}

/** Groups the rows into runs whose headers are fetched in one read. */
function headerRuns(rows: readonly IndexRow[]): IndexRow[][] {
  const runs: IndexRow[][] = [];
  let run: IndexRow[] = [];
  let start = 0;
  let end = Number.NEGATIVE_INFINITY;
  for (const row of rows) {
    if (row.position - end > MAX_GAP_BYTES || row.position - start > MAX_HEADERS_BYTES) {
      run = [];
      runs.push(run);
      start = row.position;
    }
    run.push(row);
    end = row.position + BATCH_HEADER_BYTES;
  }
  return runs;
}

/**
 * Returns how many bytes of a batch a header scan reads. A batch with the size of a transaction marker may be a marker, so it is read in
 * full.
 */
function scannedBytes({ length }: IndexRow): number {
  return length === MARKER_BYTES ? MARKER_BYTES : BATCH_HEADER_BYTES;
}
