/**
 * Reads and verifies a replica's segment files without changing them, for `flotilla log`. It reports any damage, and continues after it if
 * possible.
 */
import type { Disk, DiskFile } from '../../base/environment.ts';
import { continuesChain } from '../../entry/append-check.ts';
import { type Entry, EntryKind } from '../../entry/entry.ts';
import type { LogPosition } from '../../entry/types.ts';
import { FileWindow } from '../disk/file-window.ts';
import { closeAll, fileSize } from '../disk/files.ts';
import { batchBaseOffsetAt, batchNextOffsetAt, type Checksums, isRecordBatch, maxTimestampOf, payloadIntact } from '../payload.ts';
import { countStoredRows, findSegments } from '../segment/directory.ts';
import { EXTENSIONS, type SegmentBase, type SegmentName, segmentName } from '../segment/files.ts';
import { entryOfRow, INDEX_ROW_BYTES, type IndexRow, isHeadOf, PayloadFile, readIndexRow } from '../segment/rows.ts';

/** How many bytes of entries a segment check reads between pauses. */
const PACE_BYTES = 256 * 1024;

/** A place where the stored data differs from what was written. */
export interface Damage {
  readonly file: string;
  /** Bytes from the start of the file. */
  readonly position: number;
  readonly what: string;
  /** For damage in a segment, the first and last affected entry. */
  readonly entries?: readonly [first: number, last: number];
}

/** An entry as read from a segment: its index row and its payload. */
export interface StoredEntry {
  readonly row: IndexRow;
  /** Undefined if the entry is damaged. */
  readonly payload: Uint8Array | undefined;
}

/** A summary of one segment's files, as an inspection found them. */
export interface StoredSegment {
  /** The segment's first index and offset, and its generation. A generation above 0 means a cleaned (compacted) segment. */
  readonly base: SegmentName;
  /** The number of entries that the segment's index (its `.entries` file) lists. */
  readonly entries: number;
  readonly lastIndex: number;
  /** The total size of the segment's files. */
  readonly bytes: number;
}

export interface StoredLogOptions extends Checksums {
  readonly disk: Disk;
  readonly directory: string;
  /**
   * Segments durably hold all entries up to this index. Nothing relied on later entries, so damage there is ignored. Undefined if the index
   * is unknown.
   */
  readonly synced: number | undefined;
  readonly report: (damage: Damage) => void;
}

/** Lists the segments in a replica's directory, in order. Crash leftovers are ignored, because the next startup removes them. */
export async function listSegments({ disk, directory }: Pick<StoredLogOptions, 'disk' | 'directory'>): Promise<StoredSegment[]> {
  const names = await disk.list(directory);
  const { segments } = await findSegments(disk, directory, names);
  const stored: StoredSegment[] = [];
  for (const { name: base, cleaned } of segments) {
    const entries = cleaned?.rows ?? (await countStoredRows(disk, directory, base));
    let bytes = 0;
    for (const extension of EXTENSIONS) {
      const name = `${segmentName(base)}.${extension}`;
      if (names.includes(name)) bytes += await fileSize(disk, `${directory}/${name}`);
    }
    stored.push({ base, entries, lastIndex: cleaned?.end?.index ?? base.index + entries - 1, bytes });
  }
  return stored;
}

/** Yields every entry in the segments, in order, and verifies its payload. Entries with a damaged row are skipped. */
export async function* storedEntries(options: StoredLogOptions): AsyncGenerator<StoredEntry> {
  const segments = await listSegments(options);
  let previous: LogPosition | undefined;
  for (const [at, { base }] of segments.entries()) {
    const reader = await SegmentReader.open(options, base);
    try {
      const next = segments[at + 1]?.base;
      previous = yield* reader.read(next, previous);
    } finally {
      await reader.close();
    }
  }
}

/**
 * Reads a segment and reports its damage. `next` is the start of the next segment, or undefined for the last one. `paced` is awaited after
 * each run of entries.
 */
export async function checkSegment(
  options: StoredLogOptions,
  base: SegmentName,
  next: SegmentBase | undefined,
  paced: (bytes: number) => Promise<void>,
): Promise<void> {
  const reader = await SegmentReader.open(options, base);
  let bytes = 0;
  try {
    for await (const { row } of reader.read(next, undefined)) {
      bytes += INDEX_ROW_BYTES + row.length;
      if (bytes < PACE_BYTES) continue;
      await paced(bytes);
      bytes = 0;
    }
  } finally {
    await reader.close();
  }
  await paced(bytes);
}

/** The readers of a segment's payload files, keyed by {@link PayloadFile}. A reader is undefined if its file does not exist. */
type PayloadReaders = Readonly<Record<number, FileWindow | undefined>>;

/** Reads one segment's entries in order, and reports the damage that it finds. */
class SegmentReader {
  readonly #options: StoredLogOptions;
  readonly #base: SegmentName;
  /** Reads the `.entries` file. Undefined if the file does not exist. */
  readonly #rows: FileWindow | undefined;
  readonly #payloads: PayloadReaders;
  readonly #close: () => Promise<void>;
  /** The greatest timestamp so far. Undefined after an unreadable row. */
  #timestamp: number | undefined = -1;
  /** The expected position of the next payload in each file. Undefined after an unreadable row. */
  #ends: Partial<Record<PayloadFile, number>> = { [PayloadFile.log]: 0, [PayloadFile.control]: 0 };

  private constructor(
    options: StoredLogOptions,
    base: SegmentName,
    rows: FileWindow | undefined,
    payloads: PayloadReaders,
    close: () => Promise<void>,
  ) {
    this.#options = options;
    this.#base = base;
    this.#rows = rows;
    this.#payloads = payloads;
    this.#close = close;
  }

  static async open(options: StoredLogOptions, base: SegmentName): Promise<SegmentReader> {
    const { disk, directory } = options;
    const files: DiskFile[] = [];
    const open = async (extension: string): Promise<FileWindow | undefined> => {
      const path = `${directory}/${segmentName(base)}.${extension}`;
      if (!(await disk.exists(path))) return undefined;
      const file = await disk.open(path, { create: false });
      files.push(file);
      return new FileWindow(file, await file.size());
    };
    const close = () => closeAll(files);
    try {
      const rows = await open('entries');
      const payloads = { [PayloadFile.log]: await open('log'), [PayloadFile.control]: await open('control') };
      return new SegmentReader(options, base, rows, payloads, close);
    } catch (error) {
      await close();
      throw error;
    }
  }

  close(): Promise<void> {
    return this.#close();
  }

  get #cleaned(): boolean {
    return this.#base.generation > 0;
  }

  /** Yields the segment's entries. Returns the log position after the segment, or undefined if it is unknown. */
  async *read(next: SegmentBase | undefined, before: LogPosition | undefined): AsyncGenerator<StoredEntry, LogPosition | undefined> {
    const stored = Math.floor((this.#rows?.size ?? 0) / INDEX_ROW_BYTES);
    const { synced } = this.#options;
    const due = next !== undefined ? next.index - this.#base.index : Math.max(0, (synced ?? 0) - this.#base.index + 1);
    let previous = before;
    // Count the index rows that belong to this segment. After a crash during a split, the file may also have rows of the next segment.
    const own = next === undefined || this.#cleaned ? stored : Math.min(stored, due);
    for (let at = 0; at < own; at++) {
      const row = await this.#row(at);
      if (row === undefined) {
        const what = this.#cleaned ? 'a row' : `the row of entry ${this.#base.index + at}`;
        // A row above the synced index may be a torn write, so it and the rest are ignored.
        const index = this.#base.index + at;
        if (!this.#cleaned && !this.#counts(index, next)) return undefined;
        this.#report('entries', at * INDEX_ROW_BYTES, `${what} does not match its checksum`, this.#cleaned ? this.#base.index : index);
        previous = undefined;
        this.#ends = {};
        this.#timestamp = undefined;
        continue;
      }
      yield await this.#entry(row, at, previous, next);
      previous = row;
    }
    if (this.#cleaned) {
      if (stored === 0) this.#report('entries', 0, 'its rows are missing', this.#base.index);
      if (stored === 0 || next === undefined || previous === undefined || previous.index + 1 === next.index) return previous;
      const what = `it ends at entry ${previous.index}, and the next segment begins at ${next.index}`;
      this.#report('entries', stored * INDEX_ROW_BYTES, what, previous.index);
      return undefined;
    }
    if (stored < due) {
      const first = this.#base.index + stored;
      const last = this.#base.index + due - 1;
      this.#report('entries', stored * INDEX_ROW_BYTES, `entries ${first} to ${last} are missing`, first, last);
      return undefined;
    }
    return previous;
  }

  async #row(at: number): Promise<IndexRow | undefined> {
    const bytes = await this.#rows?.at(at * INDEX_ROW_BYTES, INDEX_ROW_BYTES);
    const row = bytes && readIndexRow(bytes, 0);
    if (row === undefined || row.isSparse !== this.#cleaned) return undefined;
    return this.#cleaned || row.index === this.#base.index + at ? row : undefined;
  }

  async #entry(row: IndexRow, at: number, previous: LogPosition | undefined, next: SegmentBase | undefined): Promise<StoredEntry> {
    const payload = await this.#payload(row);
    const wrong = this.#findDamage(row, payload, previous);
    const file = row.file as PayloadFile;
    this.#ends[file] = row.position + row.length;
    this.#timestamp = Math.max(this.#timestamp ?? -1, row.maxTimestamp);
    if (wrong === undefined) return { row, payload };
    if (this.#counts(row.index, next)) {
      const { index, position } = row;
      // Report the damage. If the index row is at fault, include the previous entry too: when two rows do not fit together, either may come
      // from another log.
      if (wrong.in === 'row')
        this.#report('entries', at * INDEX_ROW_BYTES, `entry ${index} ${wrong.what}`, Math.max(this.#base.index, index - 1), index);
      else this.#report(extensionOf(file), position, `entry ${index} ${wrong.what}`, index);
    }
    return { row, payload: undefined };
  }

  async #payload({ file, position, length }: IndexRow): Promise<Uint8Array> {
    if (length === 0) return new Uint8Array(0);
    return (await this.#payloads[file as PayloadFile]?.at(position, length)) ?? new Uint8Array(0);
  }

  #findDamage(row: IndexRow, payload: Uint8Array, previous: LogPosition | undefined): { in: 'row' | 'payload'; what: string } | undefined {
    const entry = entryOfRow(row, payload);
    if (previous !== undefined && !this.#continues(previous, entry)) return { in: 'row', what: 'does not continue the log before it' };
    const due = this.#ends[row.file as PayloadFile] ?? row.position;
    if (row.position !== due) return { in: 'row', what: 'is not where the payload before it ends' };
    if (payload.length < row.length) return { in: 'payload', what: `has ${payload.length} of its ${row.length} bytes` };
    if (!isHeadOf(row, payload) || !payloadIntact(entry, this.#options)) return { in: 'payload', what: 'does not match its checksum' };
    const timestamp = this.#timestamp === undefined ? row.maxTimestamp : Math.max(this.#timestamp, maxTimestampOf(entry));
    if (row.isRunning && row.maxTimestamp !== timestamp)
      return { in: 'row', what: `states ${row.maxTimestamp} as the greatest timestamp so far, not ${timestamp}` };
    if (!isRecordBatch(row) || row.file === PayloadFile.gone) return undefined;
    const offsets = batchBaseOffsetAt(payload, 0) === row.nextOffset - row.recordCount && batchNextOffsetAt(payload, 0) === row.nextOffset;
    return offsets
      ? undefined
      : { in: 'payload', what: `states offsets other than ${row.nextOffset - row.recordCount} to ${row.nextOffset - 1}` };
  }

  /** Whether the entry correctly follows the previous one. A compacted segment has gaps, so only the order of its entries is checked. */
  #continues(previous: LogPosition, entry: Entry): boolean {
    if (!this.#cleaned) return continuesChain(previous, entry);
    return entry.index > previous.index && entry.nextOffset - entry.recordCount >= previous.nextOffset && entry.term >= previous.term;
  }

  /** Whether the entry is known to be synced. Closed segments always are. For the last segment, the write-ahead log says how far. */
  #counts(index: number, next: SegmentBase | undefined): boolean {
    return next !== undefined || index <= (this.#options.synced ?? Number.MAX_SAFE_INTEGER);
  }

  #report(extension: string, position: number, what: string, first: number, last = first): void {
    const { directory, report } = this.#options;
    report({ file: `${directory}/${segmentName(this.#base)}.${extension}`, position, what, entries: [first, last] });
  }
}

function extensionOf(file: PayloadFile): string {
  return file === PayloadFile.log ? 'log' : 'control';
}

/** Returns the display name of an entry kind. */
export function kindName(kind: EntryKind): string {
  return Object.entries(EntryKind).find(([, value]) => value === kind)?.[0] ?? `kind ${kind}`;
}
