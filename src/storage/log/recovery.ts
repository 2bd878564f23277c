/** Loads a replica's segments at startup, up to the last entry that is known to be synced. */
import type { Disk, Logger } from '../../base/environment.ts';
import { FlotillaError } from '../../base/errors.ts';
import { NONE } from '../../base/lists.ts';
import { LOG_ORIGIN } from '../../entry/chain.ts';
import { decodeConfiguration } from '../../entry/configuration.ts';
import { type Entry, EntryKind } from '../../entry/entry.ts';
import type { Configuration, LogPosition } from '../../entry/types.ts';
import { fileSize } from '../disk/files.ts';
import type { Checksums } from '../payload.ts';
import { countStoredRows, type FoundSegment, findSegments } from '../segment/directory.ts';
import { EXTENSIONS, parseSegmentName, type SegmentName, segmentName } from '../segment/files.ts';
import type { IndexRow } from '../segment/rows.ts';
import { Segment } from '../segment/segment.ts';
import { finishSplit } from '../segment/split.ts';
import type { KeptSnapshot, LogStart } from '../snapshot/log-snapshots.ts';
import { positionOf, readSnapshot, type SegmentSnapshot } from '../snapshot/record.ts';
import type { PartitionLog } from '../types.ts';
import { type AppendMark, decodeAppendTimes } from './append-times.ts';
import { decodeRemoteTier, type RemoteTier } from './remote-tier.ts';
import { decodeLogStart } from './start.ts';
import { type LogTerm, type StoredTerm, termBegunBy, withOffsets } from './terms.ts';
import { decodeTombstoneFloor } from './tombstone-floor.ts';

/** A log's segments as recovery found them, and the state that their entries and snapshot imply. */
export interface LoadedLog {
  readonly segments: Segment[];
  readonly last: LogPosition;
  readonly terms: readonly LogTerm[];
  readonly configuration: { readonly index: number; readonly configuration: Configuration; readonly payload: Uint8Array } | undefined;
  readonly snapshot: PartitionLog['snapshot'];
  readonly newestSnapshot: KeptSnapshot | undefined;
  readonly start: LogStart;
  readonly tombstoneFloor: number;
  readonly remote: RemoteTier | undefined;
  readonly appendTimes: readonly AppendMark[];
  readonly lastQueueIndex: number;
  /** True if the log is complete, and false if data that was synced is missing. */
  readonly whole: boolean;
}

interface RecoveryContext {
  readonly disk: Disk;
  readonly directory: string;
  readonly checksums: Checksums;
  readonly log: Logger;
}

/**
 * Loads a log. Segments durably hold all entries up to `synced`. Entries above it are truncated, because the write-ahead log has them and
 * the page cache cannot be trusted after a failed sync (hazard B25). If the write-ahead log was damaged, `synced` is undefined, and every
 * entry that verifies is kept. `isNew` means that the directory was just created.
 */
export async function loadLog(access: RecoveryContext, synced: number | undefined, isNew = false): Promise<LoadedLog> {
  const { disk, directory, checksums } = access;
  // List the directory only once, because a startup opens thousands of logs.
  const names = isNew ? [] : await removeUnsyncedSnapshots(access, await disk.list(directory), synced);
  const snapshot = await readSnapshot(disk, directory, synced ?? Number.MAX_SAFE_INTEGER, checksums.crc32, names);
  const found = await openSegments(access, names, synced, snapshot?.firstIndex ?? 1);
  try {
    return await loadSegments(access, { names, synced, snapshot, ...found });
  } catch (error) {
    await closeSegments(found.segments);
    throw error;
  }
}

/** Closes the segments of a log that failed to open. */
export async function closeSegments(segments: readonly Segment[]): Promise<void> {
  await Promise.allSettled(segments.map((segment) => segment.close()));
}

/** The files that were found in a log's directory, with its newest usable snapshot and its opened segments. */
interface FoundFiles {
  readonly names: readonly string[];
  readonly synced: number | undefined;
  readonly snapshot: SegmentSnapshot | undefined;
  readonly segments: Segment[];
  /** The segments that have payload files but no index (`.entries`) file, and that start at or below the index `synced`. */
  readonly rowless: readonly SegmentName[];
  readonly whole: boolean;
}

async function loadSegments(access: RecoveryContext, { names, synced, snapshot, segments, ...found }: FoundFiles): Promise<LoadedLog> {
  let whole = found.whole && covers(snapshot, segments);
  const active = segments.at(-1);
  // Where the log ends if all its segments were dropped: at the end of its snapshot. The check below marks the log as incomplete if its
  // first segments are gone and no snapshot covers them.
  const emptied = snapshot === undefined ? undefined : positionOf(snapshot);
  const first = active === undefined ? (synced ?? 0) + 1 : (segments[0]?.base.index ?? 1);
  if (first > 1 && (snapshot === undefined || snapshot.lastIndex + 1 < first || (active === undefined && emptied === undefined)))
    whole = false;
  const history = new LogHistory(snapshot?.terms ?? []);
  const after = snapshot?.lastIndex ?? 0;
  let lastRow: IndexRow | undefined;
  for (const segment of segments) {
    if (segment.lastIndex <= after || (segment === active && !segment.cleaned)) continue;
    // Collect terms and configurations from the segment's index rows. If a row is missing, the log counts as incomplete: the terms after it
    // are unknown, and Raft compares logs by their terms.
    const known =
      !segment.cleaned && (await segment.visitRows(Math.max(after + 1, segment.base.index), (row) => history.add(row, segment)));
    if (!known) whole = false;
  }
  if (active?.cleaned) {
    if (active.lastIndex < (synced ?? 0)) whole = false;
  } else if (active !== undefined) {
    const limit = synced === undefined ? Number.MAX_SAFE_INTEGER : synced - active.base.index + 1;
    const visit = (row: IndexRow): void => {
      lastRow = row;
      if (row.index > after) history.add(row, active);
    };
    const rows = await active.recover(limit, visit, synced === undefined);
    if (synced !== undefined && rows < limit) whole = false;
    await active.trim(names);
  }
  let last = lastRow ?? (await lastPosition(segments)) ?? emptied ?? LOG_ORIGIN;
  if (active !== undefined && !active.cleaned && active.lastIndex !== last.index) {
    // The segment's rows are gone, although the snapshot covers them. New entries are written after the rows that remain.
    last = { ...LOG_ORIGIN, index: active.lastIndex, nextOffset: active.base.offset };
    if (last.index > 0) whole = false;
  }
  if (!whole) access.log.error('segments.incomplete', { directory: access.directory, synced });
  else await cleanUpSplit(access, names, segments, found.rowless);
  const configuration = await history.configuration(snapshot?.configuration);
  const state =
    snapshot?.state === undefined ? undefined : { index: snapshot.lastIndex, nextOffset: snapshot.nextOffset, state: snapshot.state };
  const { base } = segments[0] ?? { base: { index: last.index + 1, offset: last.nextOffset } };
  const remote = (await history.remote()) ?? snapshot?.remote;
  const logStartOffset = Math.max(remote === undefined ? base.offset : 0, snapshot?.logStartOffset ?? 0, await history.logStartOffset());
  const firstReplicableIndex = Math.max(base.index, snapshot?.firstReplicableIndex ?? 1);
  const start = { firstIndex: base.index, firstReplicableIndex, logStartOffset };
  const tombstoneFloor = Math.max(snapshot?.tombstoneFloor ?? 0, await history.tombstoneFloor());
  // Offer the snapshot to followers only if it includes the state built from the log. An earlier release wrote snapshots without it, which
  // serve only for recovery.
  const newestSnapshot = state && { lastIndex: state.index, nextOffset: state.nextOffset, remoteEndOffset: snapshot?.remote?.endOffset };
  // Start a new segment if the last one is compacted, and so read-only. Also start one if the snapshot ends exactly with the last segment,
  // because a follower that gets the snapshot would refuse a segment that had grown beyond it.
  const isClosed = active !== undefined && (active.cleaned || (active.rowCount > 0 && snapshot?.lastIndex === last.index));
  if (isClosed) segments.push(newSegment(access, { index: last.index + 1, offset: last.nextOffset, generation: 0 }));
  const storedTerms = history.terms.filter(({ index }) => index <= last.index);
  const terms = await withOffsets(storedTerms, segments, last.nextOffset);
  const appendTimes = (await history.appendTimes()) ?? snapshot?.appendTimes ?? NONE;
  const applied = { terms, configuration, tombstoneFloor, remote, appendTimes, lastQueueIndex: history.lastQueueIndex };
  return { ...applied, segments, last, snapshot: state, newestSnapshot, start, whole };
}

/**
 * Durably removes the snapshot files that reach beyond the index `synced`, and returns the remaining file names. If they stayed, they would
 * not be updated when the log's start moves, yet a later recovery would use them once their entries are synced again.
 */
async function removeUnsyncedSnapshots(
  { disk, directory }: RecoveryContext,
  names: readonly string[],
  synced: number | undefined,
): Promise<readonly string[]> {
  if (synced === undefined) return names;
  const ahead = names.filter((name) => (parseSegmentName(name, 'snapshot')?.index ?? 0) - 1 > synced);
  for (const name of ahead) await disk.remove(`${directory}/${name}`);
  if (ahead.length > 0) await disk.syncDirectory(directory);
  return ahead.length > 0 ? names.filter((name) => !ahead.includes(name)) : names;
}

/** Opens the segments in order. Removes those that start above `synced`, and the leftovers of a crash during retention or compaction. */
async function openSegments(
  access: RecoveryContext,
  names: readonly string[],
  synced: number | undefined,
  firstIndex: number,
): Promise<Pick<FoundFiles, 'segments' | 'rowless' | 'whole'>> {
  const { disk, directory } = access;
  const found = await findSegments(disk, directory, names);
  for (const name of found.leftovers) await disk.remove(`${directory}/${name}`);
  const stays = ({ name }: FoundSegment) => name.index >= firstIndex && (synced === undefined || name.index <= synced);
  for (const other of found.segments) if (!stays(other)) await removeFiles(disk, directory, names, other.name);
  const kept = found.segments.filter(stays);
  let whole = true;
  const listed = new Set(names);
  const segments: Segment[] = [];
  for (const [at, each] of kept.entries()) segments.push(await openSegment(access, listed, each, kept[at + 1]?.name));
  for (const [at, each] of kept.entries()) whole &&= await isComplete(access, each, kept[at + 1]?.name);
  // A crash left payloads without rows. Remove them, so that the segment starts again with new files.
  for (const name of found.begun) if (synced !== undefined && name.index > synced) await removeFiles(disk, directory, names, name);
  const rowless = found.begun.filter(({ index }) => synced !== undefined && index <= synced);
  return { segments, rowless, whole };
}

/**
 * Cleans up after a crash during a segment split, which moves a segment's last entries into a new segment (segment/split.ts). It removes
 * new segments that have no index file yet (`rowless`), and cuts entries that were already moved off the first segment.
 *
 * Call it only for a complete log, because only then are the entries of the `rowless` segments known to be in other segments.
 */
async function cleanUpSplit(
  access: RecoveryContext,
  names: readonly string[],
  [first, second]: readonly Segment[],
  rowless: readonly SegmentName[],
): Promise<void> {
  for (const name of rowless) await removeFiles(access.disk, access.directory, names, name);
  if (first === undefined || second === undefined) return;
  try {
    await finishSplit(access, first);
  } catch (error) {
    // Damaged rows do not keep a log from opening. The first read reports them.
    if (!(error instanceof FlotillaError && error.code === 'STORAGE_ERROR')) throw error;
  }
}

/** Removes the rows file last, so that recovery still finds the segment if a crash interrupts this. */
async function removeFiles(disk: Disk, directory: string, names: readonly string[], segment: SegmentName): Promise<void> {
  for (const extension of EXTENSIONS.toReversed()) {
    const name = `${segmentName(segment)}.${extension}`;
    if (names.includes(name)) await disk.remove(`${directory}/${name}`);
  }
}

async function openSegment(
  access: RecoveryContext,
  names: ReadonlySet<string>,
  { name, cleaned }: FoundSegment,
  next: SegmentName | undefined,
): Promise<Segment> {
  const { disk, directory, checksums } = access;
  // The active segment gets its rows and its size when it is recovered.
  if (name.generation === 0 && next === undefined) return new Segment(disk, directory, checksums, name, { rows: 0 });
  const sizeBytes = await storedPayloadBytes(access, names, name);
  if (name.generation === 0 && next !== undefined)
    return new Segment(disk, directory, checksums, name, { rows: next.index - name.index, sizeBytes });
  // If the last row of a cleaned segment is damaged, assume that the segment ends where the next one starts.
  const unknown = {
    index: (next?.index ?? name.index + 1) - 1,
    nextOffset: next?.offset ?? name.offset,
    term: 0,
    chainHigh: 0,
    chainLow: 0,
  };
  return new Segment(disk, directory, checksums, name, { rows: cleaned?.rows ?? 0, sizeBytes, end: cleaned?.end ?? unknown });
}

function newSegment({ disk, directory, checksums }: RecoveryContext, name: SegmentName): Segment {
  return new Segment(disk, directory, checksums, name, undefined);
}

/** Whether the segment has all rows up to the start of the next one. */
async function isComplete(
  { disk, directory }: RecoveryContext,
  { name, cleaned }: FoundSegment,
  next: SegmentName | undefined,
): Promise<boolean> {
  if (name.generation > 0) return cleaned?.end !== undefined && (next === undefined || cleaned.end.index + 1 === next.index);
  if (next === undefined) return true;
  return (await countStoredRows(disk, directory, name)) >= next.index - name.index;
}

/**
 * Whether the snapshot covers all compacted segments. It must, because the snapshot's firstReplicableIndex is raised past a segment before
 * that segment is compacted.
 */
function covers(snapshot: SegmentSnapshot | undefined, segments: readonly Segment[]): boolean {
  const cleanedTo = segments.findLast(({ cleaned }) => cleaned)?.lastIndex ?? 0;
  return cleanedTo === 0 || (snapshot !== undefined && cleanedTo <= snapshot.lastIndex && cleanedTo < snapshot.firstReplicableIndex);
}

async function lastPosition(segments: readonly Segment[]): Promise<LogPosition | undefined> {
  for (const segment of segments.toReversed()) {
    const row = await segment.lastRow();
    if (row !== undefined) return row;
  }
  return undefined;
}

async function storedPayloadBytes({ disk, directory }: RecoveryContext, names: ReadonlySet<string>, segment: SegmentName): Promise<number> {
  let bytes = 0;
  for (const extension of ['log', 'control']) {
    const name = `${segmentName(segment)}.${extension}`;
    if (names.has(name)) bytes += await fileSize(disk, `${directory}/${name}`);
  }
  return bytes;
}

/** An index row, and the segment from which its entry can be read. */
interface RowInSegment {
  readonly row: IndexRow;
  readonly segment: Segment;
}

/** Collects the terms, the last configuration and the start of the log from rows, in order. */
class LogHistory {
  readonly terms: StoredTerm[];
  lastQueueIndex = 0;
  #configurationAt: RowInSegment | undefined;
  #remoteAt: RowInSegment | undefined;
  #appendTimesAt: RowInSegment | undefined;
  /** The rows of the setLogStart entries after the snapshot. */
  readonly #logStarts: RowInSegment[] = [];
  readonly #floors: RowInSegment[] = [];

  constructor(terms: readonly StoredTerm[]) {
    this.terms = [...terms];
  }

  add(row: IndexRow, segment: Segment): void {
    if (row.term !== this.terms.at(-1)?.term) this.terms.push(termBegunBy(row));
    if (row.kind === EntryKind.config) this.#configurationAt = { row, segment };
    else if (row.kind === EntryKind.setLogStart) this.#logStarts.push({ row, segment });
    else if (row.kind === EntryKind.tombstoneFloor) this.#floors.push({ row, segment });
    else if (row.kind === EntryKind.queue) this.lastQueueIndex = row.index;
    else if (row.kind === EntryKind.remoteTier) this.#remoteAt = { row, segment };
    else if (row.kind === EntryKind.appendTimes) this.#appendTimesAt = { row, segment };
  }

  async appendTimes(): Promise<AppendMark[] | undefined> {
    const entry = this.#appendTimesAt && (await entryAt(this.#appendTimesAt));
    return entry && decodeAppendTimes(entry.payload);
  }

  async remote(): Promise<RemoteTier | undefined> {
    const entry = this.#remoteAt && (await entryAt(this.#remoteAt));
    return entry && decodeRemoteTier(entry.payload);
  }

  /** Returns the highest offset that a setLogStart entry sets, or 0 if there is none. */
  logStartOffset(): Promise<number> {
    return readGreatestOffset(this.#logStarts, decodeLogStart);
  }

  /** Returns the highest offset that a tombstoneFloor entry sets, or 0 if there is none. */
  tombstoneFloor(): Promise<number> {
    return readGreatestOffset(this.#floors, decodeTombstoneFloor);
  }

  async configuration(fromSnapshot: { index: number; payload: string } | undefined): Promise<LoadedLog['configuration']> {
    if (this.#configurationAt === undefined) {
      if (fromSnapshot === undefined) return undefined;
      const payload = Uint8Array.fromHex(fromSnapshot.payload);
      return { index: fromSnapshot.index, configuration: decodeConfiguration(payload), payload };
    }
    const entry = await entryAt(this.#configurationAt);
    if (entry === undefined) return undefined;
    return { index: entry.index, configuration: decodeConfiguration(entry.payload), payload: entry.payload };
  }
}

async function readGreatestOffset(rows: readonly RowInSegment[], offsetOf: (payload: Uint8Array) => number): Promise<number> {
  let offset = 0;
  for (const found of rows) {
    const entry = await entryAt(found);
    if (entry !== undefined) offset = Math.max(offset, offsetOf(entry.payload));
  }
  return offset;
}

async function entryAt({ row, segment }: RowInSegment): Promise<Entry | undefined> {
  return (await segment.readEntries(row.index, 1))[0];
}
