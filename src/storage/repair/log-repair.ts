/**
 * Finds damage in the segments of one open log, and repairs it by writing another replica's entries in place. Each row identifies its
 * entry, and the hash chain runs through all entries, so the received entries are checked against what this replica had (ADR 8).
 */
import { assert, must } from '../../base/assert.ts';
import { release } from '../../base/counted-buffers.ts';
import type { Disk } from '../../base/environment.ts';
import { LOG_ORIGIN } from '../../entry/chain.ts';
import type { Entry } from '../../entry/entry.ts';
import type { LogPosition } from '../../entry/types.ts';
import { withFile } from '../disk/files.ts';
import { checkSegment, type Damage } from '../inspection/log.ts';
import type { Checksums } from '../payload.ts';
import { parseSegmentName, type SegmentBase, type SegmentName, segmentName } from '../segment/files.ts';
import { INDEX_ROW_BYTES, type IndexRow, isHeadOf, PayloadFile, payloadFileOf, putIndexRow, readIndexRow } from '../segment/rows.ts';
import { decodeSnapshot, readSnapshotFile } from '../snapshot/record.ts';
import type { LogRepair } from '../types.ts';
import { IntactRows, type PayloadPosition } from './intact-rows.ts';
import { RepairedFiles } from './repaired-files.ts';
import { matchesRow, verifyEntries } from './verify-entries.ts';

/** The part of the log that repair needs. */
export interface RepairedLog {
  segmentsOnDisk(): readonly { readonly base: SegmentName }[];
  /** Segments hold all entries up to this index. They are durable after a {@link flush}. */
  readonly writtenIndex: number;
  flush(): Promise<void>;
  readonly hasSharedRuns?: boolean;
  readonly last: LogPosition;
  /** Writes a new snapshot to replace an unreadable one. */
  renewSnapshot(damaged: SegmentBase): Promise<void>;
  /** Runs `work` while nothing is written or dropped. */
  runExclusive(work: () => Promise<void>): Promise<void>;
}

export interface SegmentsRepairOptions extends Checksums {
  readonly disk: Disk;
  readonly directory: string;
  readonly log: RepairedLog;
  /** Called when a write or a sync failed. The process must exit (hazard B25). */
  readonly failed: (error: unknown) => void;
}

export class SegmentsRepair implements LogRepair {
  readonly #options: SegmentsRepairOptions;

  constructor(options: SegmentsRepairOptions) {
    this.#options = options;
  }

  segments(): readonly number[] {
    return this.#options.log.segmentsOnDisk().map(({ base }) => base.index);
  }

  async check(firstIndex: number, paced: (bytes: number) => Promise<void>): Promise<readonly Damage[]> {
    const { log } = this.#options;
    let found = this.#segment(firstIndex);
    // If this is the log's first segment and it is compacted, wait for any split in progress. During a split its files are too long, which
    // would look like damage.
    if (found?.before === undefined && this.isCleaned(firstIndex)) {
      await log.runExclusive(async () => {
        found = this.#segment(firstIndex);
      });
    }
    if (found === undefined) return [];
    const damages: Damage[] = [];
    const report = (damage: Damage) => void damages.push(damage);
    // Flush first, because reads also use entries that are written but not yet durable.
    const { index: flushed } = log.last;
    if (found.next === undefined) await log.flush();
    // Check only the entries from before the flush. The rows of those that were written during it may not be in their file yet.
    const synced = Math.min(flushed, log.writtenIndex);
    try {
      await checkSegment({ ...this.#options, synced, report }, found.base, found.next, paced);
    } catch (error) {
      if (this.#exists(found)) throw error;
    }
    // The segment was dropped, cleaned or split in the meantime. Check its replacement, if it has one.
    if (!this.#exists(found)) return this.check(firstIndex, paced);
    const last = found.next === undefined ? synced : found.next.index - 1;
    return damages.filter(({ entries }) => (entries?.[0] ?? 0) <= last);
  }

  async renewSnapshots(paced: (bytes: number) => Promise<void>): Promise<readonly Damage[]> {
    const { disk, directory, log, crc32 } = this.#options;
    // Flush, because that reads the log's entries in shared tail files and so verifies them, even if the log has no segment to check yet.
    if (log.hasSharedRuns) await log.flush();
    const damages: Damage[] = [];
    for (const name of await disk.list(directory)) {
      const base = parseSegmentName(name, 'snapshot');
      if (base === undefined) continue;
      const path = `${directory}/${name}`;
      const bytes = await readSnapshotFile(disk, path).catch(() => undefined);
      if (bytes === undefined) continue;
      const { length } = bytes;
      const isIntact = decodeSnapshot(bytes, crc32) !== undefined;
      release(bytes);
      await paced(length);
      if (isIntact) continue;
      damages.push({ file: path, position: 0, what: 'the snapshot does not match its checksum' });
      await log.renewSnapshot(base);
    }
    return damages;
  }

  async write(firstIndex: number, entries: readonly Entry[], damagedTo: number): Promise<void> {
    await this.#options.log.runExclusive(async () => {
      const found = this.#segment(firstIndex);
      if (found?.base.generation === 0) await this.#write(found, entries, damagedTo);
    });
  }

  isCleaned(firstIndex: number): boolean {
    return (this.#segment(firstIndex)?.base.generation ?? 0) > 0;
  }

  /** Whether the segment is still part of the log. It compares objects, because a split keeps the segment's name. */
  #exists({ base }: SegmentWithNeighbours): boolean {
    return this.#segment(base.index)?.base === base;
  }

  #segment(firstIndex: number): SegmentWithNeighbours | undefined {
    const segments = this.#options.log.segmentsOnDisk();
    const at = segments.findIndex(({ base }) => base.index === firstIndex);
    const base = segments[at]?.base;
    return base && { base, next: segments[at + 1]?.base, before: segments[at - 1]?.base };
  }

  async #write({ base, next, before }: SegmentWithNeighbours, entries: readonly Entry[], damagedTo: number): Promise<void> {
    const { disk, directory, log, failed } = this.#options;
    const first = must(entries[0], 'there are entries to write');
    const last = must(entries.at(-1), 'there are entries to write');
    const end = next === undefined ? log.writtenIndex : next.index - 1;
    assert(first.index >= base.index && last.index <= end, 'the entries are of the segment', { first: first.index, last: last.index, end });
    const files = new RepairedFiles(disk, `${directory}/${segmentName(base)}`, failed);
    try {
      const intact = new IntactRows(await files.open('entries'), base);
      const rows = await intact.between(first.index, last.index);
      const { place, ...start } = await intact.positionOf(first.index);
      const previous = start.previous ?? (await this.#endOf(before, base));
      const following = last.index === damagedTo ? await this.#following(intact, next, damagedTo + 1) : undefined;
      verifyEntries(entries, { rows, previous, following, next, end: log.last }, this.#options);
      for (const entry of entries) await this.#put(files, base, entry, rows, place);
      await files.sync();
      await disk.syncDirectory(directory);
    } finally {
      await files.close();
    }
  }

  /** Returns the last entry before a segment, or undefined if it is no longer known. */
  async #endOf(before: SegmentName | undefined, { index }: SegmentBase): Promise<LogPosition | undefined> {
    if (index === 1) return LOG_ORIGIN;
    if (before === undefined) return undefined;
    const { disk, directory } = this.#options;
    return withFile(disk, `${directory}/${segmentName(before)}.entries`, async (file) => {
      // A cleaned segment has gaps in its rows, but its last row is always its last entry.
      const place = before.generation === 0 ? index - 1 - before.index : Math.floor((await file.size()) / INDEX_ROW_BYTES) - 1;
      const row = readIndexRow(await file.read(place * INDEX_ROW_BYTES, INDEX_ROW_BYTES), 0);
      return row?.index === index - 1 ? row : undefined;
    });
  }

  /** Returns the row after the damage, from this segment or the next, or undefined if it is no longer known. */
  async #following(intact: IntactRows, next: SegmentName | undefined, index: number): Promise<IndexRow | undefined> {
    if (index !== next?.index) return intact.at(index);
    const { disk, directory } = this.#options;
    const path = `${directory}/${segmentName(next)}.entries`;
    if (!(await disk.exists(path))) return undefined;
    return withFile(disk, path, (file) => new IntactRows(file, next).at(index));
  }

  async #put(
    files: RepairedFiles,
    base: SegmentName,
    entry: Entry,
    rows: ReadonlyMap<number, IndexRow>,
    place: PayloadPosition,
  ): Promise<void> {
    const file = payloadFileOf(entry);
    const own = rows.get(entry.index);
    const isWhole = own !== undefined && matchesRow(own, entry) && isHeadOf(own, entry.payload);
    const position = isWhole ? own.position : place.ends[file];
    if (entry.payload.length > 0) await files.write(file === PayloadFile.log ? 'log' : 'control', position, entry.payload);
    const row = new Uint8Array(INDEX_ROW_BYTES);
    place.timestamp = putIndexRow(row, 0, entry, { position, timestampBefore: place.timestamp });
    place.ends[file] = position + entry.payload.length;
    // Rewrite the index row only if it is wrong. A correct row stays unchanged, even if it has an earlier format version.
    const isRight = isWhole && (!own.isRunning || own.maxTimestamp === place.timestamp);
    if (!isRight) await files.write('entries', (entry.index - base.index) * INDEX_ROW_BYTES, row);
  }
}

/** The names of a segment and of the segments before and after it. */
interface SegmentWithNeighbours {
  readonly base: SegmentName;
  readonly next: SegmentName | undefined;
  readonly before: SegmentName | undefined;
}
