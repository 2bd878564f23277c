/**
 * Builds a snapshot from record batches, for a log that comes from a backup. A backup has no entries, so this makes some: a no-op where
 * each term begins, an entry for each batch, and a no-op where the compacted range ends. They depend only on the seed, so all replicas get
 * the same indexes, terms and chain. Raft never replicates them as entries.
 */
import { assert, must } from '../../base/assert.ts';
import { concat } from '../../base/bytes.ts';
import type { Disk } from '../../base/environment.ts';
import { FlotillaError } from '../../base/errors.ts';
import { LOG_ORIGIN } from '../../entry/chain.ts';
import { makeEntry } from '../../entry/codec.ts';
import { type Entry, EntryKind } from '../../entry/entry.ts';
import type { LogPosition, Proposal } from '../../entry/types.ts';
import { splitBatches, storedCrc } from '../../record/batch.ts';
import { fileSize } from '../disk/files.ts';
import type { RemoteTier } from '../log/remote-tier.ts';
import type { LogTerm } from '../log/terms.ts';
import { MAX_SEGMENT_ENTRIES } from '../log/writer.ts';
import { batchBaseOffsetAt, batchNextOffsetAt, type Checksums, isRecordBatch } from '../payload.ts';
import { CleanedSegment } from '../segment/cleaned.ts';
import { decodeRow, INDEX_ROW_BYTES, type IndexRow, putIndexRow } from '../segment/rows.ts';
import { Segment } from '../segment/segment.ts';
import type { LogSettings } from '../types.ts';
import { chainOf, type SegmentSnapshot, snapshotName, writeSnapshot } from './record.ts';
import { StagedSnapshot } from './staged.ts';

const NOOP: Proposal = { kind: EntryKind.noop, payload: new Uint8Array(0), recordCount: 0, payloadChecksum: 0 };

/** The first content of a log: from a backup, or without records for a partition that restarts empty. */
export interface LogSeed {
  /**
   * The log's Raft terms in order, each with the offset at which it begins. There is at least one. The last is the term of the log's last
   * entry.
   */
  readonly terms: readonly Omit<LogTerm, 'index'>[];
  readonly logStartOffset: number;
  /** The first offset that `batches` must cover. The first batch may begin earlier. */
  readonly localFrom: number;
  /** The batches below this offset were compacted, and may have gaps between them. Those from this offset on have no gaps. */
  readonly cleanedTo: number;
  readonly nextOffset: number;
  readonly remote: RemoteTier | undefined;
  /** When the records were restored, in milliseconds since the epoch. Their age counts from then. Not set if there are no records. */
  readonly appendedAtMs?: number;
  /** The log's records in order, as chunks of whole batches. Only one chunk is in memory at a time. */
  readonly batches: AsyncIterable<Uint8Array> | Iterable<Uint8Array>;
  /** Returns the state built from the log (such as producer state) as of its last entry, whose index is `lastIndex`. */
  readonly state: (lastIndex: number) => Uint8Array;
}

/** The directory in which the snapshot of a restored log is written, and what is needed to write there. */
export interface SeedDirectory {
  readonly disk: Disk;
  readonly directory: string;
  /** The directory name of the Raft group. */
  readonly group: string;
  readonly checksums: Checksums;
}

/**
 * Writes the content of a log from a backup (`seed`) as a snapshot with its segments, and verifies it. What an earlier attempt has left is
 * removed.
 * @throws CORRUPT_MESSAGE if the batches lack offsets, STORAGE_ERROR, and what reading the batches throws.
 */
export async function stageSeed(place: SeedDirectory, settings: LogSettings, seed: LogSeed): Promise<SegmentSnapshot> {
  const { disk, directory, group, checksums } = place;
  await disk.removeTree(directory);
  await disk.makeDirectory(directory);
  const entries = new SeededEntries(seed);
  const segments = await writeSegments(place, settings, seed, entries);
  const { last, terms } = entries;
  const snapshot: SegmentSnapshot = {
    group,
    lastIndex: last.index,
    lastTerm: last.term,
    nextOffset: last.nextOffset,
    logStartOffset: seed.logStartOffset,
    firstIndex: segments?.firstIndex ?? last.index + 1,
    firstReplicableIndex: last.index + 1,
    chain: chainOf(last),
    terms,
    configuration: undefined,
    tombstoneFloor: 0,
    remote: seed.remote,
    appendTimes: seed.appendedAtMs === undefined ? undefined : [{ offset: seed.logStartOffset, timeMs: seed.appendedAtMs }],
    state: seed.state(last.index),
  };
  await writeSnapshot(disk, directory, snapshot, checksums.crc32);
  const files = [];
  for (const name of new Set([snapshotName(snapshot), ...(await disk.list(directory))])) {
    const length = await fileSize(disk, `${directory}/${name}`);
    if (length > 0) files.push({ name, length });
  }
  const staged = await StagedSnapshot.open(disk, directory, group, files, checksums);
  return staged.verify().finally(() => staged.close());
}

/**
 * Writes the restored log's batches to segments. Resolves with undefined if there are no batches, in which case the snapshot has only
 * state.
 */
async function writeSegments(place: SeedDirectory, settings: LogSettings, seed: LogSeed, entries: SeededEntries) {
  let segments: SeededSegments | undefined;
  try {
    for await (const run of seed.batches) {
      segments ??= new SeededSegments(place, settings, entries.skipTo(Math.min(seed.localFrom, batchBaseOffsetAt(run, 0))), seed.cleanedTo);
      await segments.add(splitBatches(run).flatMap((batch) => entries.ofBatch(batch)));
    }
    if (segments === undefined) entries.skipTo(seed.localFrom);
    const rest = entries.upTo(seed.nextOffset);
    await segments?.add(rest);
    await segments?.closeSegment();
    return segments;
  } finally {
    await segments?.abandonSegment();
  }
}

/** Makes the entries of a restored log in order, and tracks its last position and its terms. */
class SeededEntries {
  last: LogPosition = LOG_ORIGIN;
  readonly terms: LogTerm[] = [];
  readonly #seed: LogSeed;

  constructor(seed: LogSeed) {
    this.#seed = seed;
  }

  /**
   * Skips the terms that begin at or before the offset, whose entries get no segment. Returns the position after which the segments begin.
   */
  skipTo(offset: number): LogPosition {
    this.#termsUpTo(offset);
    assert(this.terms.length > 0, 'a term begins at or before the first record', offset);
    return this.#append(NOOP, offset);
  }

  ofBatch(payload: Uint8Array): Entry[] {
    const baseOffset = batchBaseOffsetAt(payload, 0);
    const nextOffset = batchNextOffsetAt(payload, 0);
    const proposal = { kind: EntryKind.batch, payload, recordCount: nextOffset - baseOffset, payloadChecksum: storedCrc(payload) };
    return [...this.upTo(baseOffset), this.#append(proposal, nextOffset)];
  }

  /**
   * Returns the Raft no-op entries that must precede a batch at this offset: one for each term that begins by then, and one if the
   * compacted range ends there.
   */
  upTo(offset: number): Entry[] {
    const { cleanedTo } = this.#seed;
    const from = this.last.nextOffset;
    if (offset < from || offset > Math.max(from, cleanedTo))
      throw new FlotillaError('CORRUPT_MESSAGE', `The backup continues at offset ${offset} instead of ${from}. Use another backup.`);
    const noops = this.#termsUpTo(offset);
    if (offset === cleanedTo && this.last.nextOffset < offset) noops.push(this.#append(NOOP, offset));
    return noops;
  }

  #termsUpTo(offset: number): Entry[] {
    const { terms } = this.#seed;
    const noops: Entry[] = [];
    for (let next = terms[this.terms.length]; next !== undefined && next.offset <= offset; next = terms[this.terms.length]) {
      this.terms.push({ ...next, index: this.last.index + 1 });
      noops.push(this.#append(NOOP, Math.max(next.offset, this.last.nextOffset)));
    }
    return noops;
  }

  #append(proposal: Proposal, nextOffset: number): Entry {
    const { term } = must(this.terms.at(-1), 'an entry has a term');
    const entry = makeEntry({ ...proposal, index: this.last.index + 1, term, nextOffset, previous: this.last });
    this.last = entry;
    return entry;
  }
}

/** The segment of a restored log that is being filled, with its entries that are not written yet. */
interface OpenSegment {
  readonly files: Segment | CleanedSegment;
  /** The log position just before the segment's first entry. */
  readonly after: LogPosition;
  bytes: number;
  unwritten: Entry[];
  last: Entry;
}

/** Writes the entries of a restored log to segments. It starts a new one when a segment is full, or where the compacted range ends. */
class SeededSegments {
  readonly firstIndex: number;
  readonly #place: SeedDirectory;
  readonly #settings: LogSettings;
  readonly #cleanedTo: number;
  #closedTo: LogPosition;
  #open: OpenSegment | undefined;

  constructor(place: SeedDirectory, settings: LogSettings, after: LogPosition, cleanedTo: number) {
    this.firstIndex = after.index + 1;
    this.#place = place;
    this.#settings = settings;
    this.#cleanedTo = cleanedTo;
    this.#closedTo = after;
  }

  async add(entries: readonly Entry[]): Promise<void> {
    for (const entry of entries) {
      if (this.#open !== undefined && !this.#fits(this.#open, entry)) await this.closeSegment();
      if (this.#open === undefined)
        this.#open = { files: await this.#create(), after: this.#closedTo, bytes: 0, unwritten: [], last: entry };
      this.#open.unwritten.push(entry);
      this.#open.bytes += entry.payload.length;
      this.#open.last = entry;
    }
    if (this.#open !== undefined) await write(this.#open);
  }

  async closeSegment(): Promise<void> {
    const open = must(this.#open, 'a segment is open');
    const { files, last } = open;
    await write(open);
    if (files instanceof Segment) {
      await files.writeDeferred();
      await files.close();
    } else {
      await files.finish(rowOf(last));
      await files.publish(rowOf(last));
    }
    this.#closedTo = last;
    this.#open = undefined;
  }

  async abandonSegment(): Promise<void> {
    const files = this.#open?.files;
    await (files instanceof Segment ? files.close() : files?.abandon());
  }

  #fits({ files, after, bytes, last }: OpenSegment, entry: Entry): boolean {
    const { segmentBytes, segmentRecords = Number.POSITIVE_INFINITY } = this.#settings;
    const hasRoom = bytes + entry.payload.length <= segmentBytes && entry.index - after.index <= MAX_SEGMENT_ENTRIES;
    if (files instanceof CleanedSegment) return hasRoom && last.nextOffset < this.#cleanedTo;
    return hasRoom && entry.nextOffset - after.nextOffset <= segmentRecords;
  }

  async #create(): Promise<OpenSegment['files']> {
    const { disk, directory, checksums } = this.#place;
    const base = { index: this.#closedTo.index + 1, offset: this.#closedTo.nextOffset };
    if (base.offset < this.#cleanedTo) return CleanedSegment.begin(disk, directory, checksums, { ...base, generation: 1 });
    return new Segment(disk, directory, checksums, { ...base, generation: 0 }, undefined);
  }
}

async function write({ files, unwritten }: OpenSegment): Promise<void> {
  const entries = unwritten.splice(0);
  if (entries.length === 0) return;
  if (files instanceof Segment) return files.append(entries);
  const batches = entries.filter(isRecordBatch);
  await files.add(batches.map(rowOf), concat(batches.map(({ payload }) => payload)));
}

/** Builds the index row that the entry would have in an uncompacted segment. Writing a compacted segment needs these original rows. */
function rowOf(entry: Entry): IndexRow {
  const row = new Uint8Array(INDEX_ROW_BYTES);
  putIndexRow(row, 0, entry, { position: 0, timestampBefore: -1 });
  return decodeRow(row, 0);
}
