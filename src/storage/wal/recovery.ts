/**
 * Recovery of the write-ahead log. It replays the frames of all files in lsn order.
 *
 * Torn tail or corruption (hazards B03, B22): only one frame is in flight at a time. So a frame that fails verification was never
 * acknowledged if and only if no frame follows it. Such a frame is dropped, and nothing is lost.
 *
 * A frame that is missing before a later one is damage, unless it was above every durableUpTo that follows, in which case the next startup
 * rewrote its content. A file that has only such frames is void, whether or not it reached the disk. Frames from a startup that died before
 * it finished are void too.
 *
 * A damaged frame may still have its directory at either end. Recovery then knows exactly which groups lost which entries. Otherwise every
 * group is suspect, unless its next row continues its sequence.
 */
import { must } from '../../base/assert.ts';
import { type Disk, type LogFields, type Logger, silentLogger } from '../../base/environment.ts';
import { messageOf } from '../../base/errors.ts';
import { formatGroupKey, type GroupKey } from '../../base/ids.ts';
import { decodeEntry, entrySize } from '../../entry/codec.ts';
import type { Entry } from '../../entry/entry.ts';
import type { Damage } from '../inspection/log.ts';
import { type Checksums, payloadIntact } from '../payload.ts';
import type { RecoveredGroup } from '../types.ts';
import { type WalFile, WalFiles, walFileNames } from './files.ts';
import { type FrameHeader, type FrameRow, RowKind } from './frame.ts';
import { WalGroup } from './groups.ts';
import { type ScannedFile, type ScannedFrame, scanFile } from './scan.ts';
import type { WalPosition } from './writer.ts';

const INCOMPLETE_ADVICE = 'The replica may have lost records, so it will not vote or campaign with this log.';

/** The state from which the write-ahead log continues after a restart. */
export interface WalRecovery {
  readonly files: WalFiles;
  readonly groups: Map<GroupKey, WalGroup>;
  readonly recovered: Map<GroupKey, RecoveredGroup>;
  readonly position: WalPosition;
  /**
   * The generations of the files for which a power failure could still change whether they count: either their first frame, or the frame
   * that declares them obsolete, is not known to be durable.
   */
  readonly unprovenFiles: readonly number[];
}

interface RecoveryContext {
  readonly disk: Disk;
  readonly path: string;
  readonly fileBytes: number;
  readonly firstFileBytes?: number | undefined;
  readonly checksums: Checksums;
  readonly log: Logger;
}

/** Reads the write-ahead log in `path`. Its only change on disk is to remove unfinished files, and void files that are now too small. */
export async function recoverWal(access: RecoveryContext): Promise<WalRecovery> {
  const opened = await openFiles(access);
  // Sync the directory, because the process that created the newest file may have been killed before it did.
  await access.disk.syncDirectory(access.path);
  const scanned = opened.flatMap(({ scan }) => scan ?? []).sort((a, b) => a.generation - b.generation);
  const replay = new Replay(access.checksums, access.log);
  replay.run(scanned);
  const files = new WalFiles(access.disk, access.path, access.fileBytes, access.firstFileBytes);
  const unprovenFiles: number[] = [];
  for (const { file, scan } of opened) {
    file.generation = scan !== undefined && replay.needs(scan) ? scan.generation : 0;
    if (file.generation > 0 || files.isReusable(file)) files.adopt(file);
    else await files.remove(file);
    if (file.generation > 0 && scan !== undefined && replay.isUnproven(scan)) unprovenFiles.push(file.generation);
  }
  return { files, unprovenFiles, ...replay.result(Math.max(0, ...scanned.map(({ generation }) => generation))) };
}

/** A write-ahead log as stored in its files. */
export interface StoredWal {
  readonly files: readonly StoredWalFile[];
  readonly groups: ReadonlyMap<GroupKey, StoredWalGroup>;
  readonly damage: readonly Damage[];
}

export interface StoredWalFile {
  readonly name: string;
  readonly bytes: number;
  /** The number of intact frames. */
  readonly frames: number;
  /** True if recovery uses the file's content. False if that content is obsolete or the file was never written. */
  readonly counts: boolean;
}

/** One Raft group's state in the write-ahead log, as an offline inspection finds it. */
export interface StoredWalGroup extends RecoveredGroup {
  /** Segments durably hold all entries up to this index. */
  readonly synced: number;
  /** Segments and shared tail files together hold all entries up to this index. */
  readonly shared: number;
}

/** Returns what {@link recoverWal} would find, without changing anything. */
export async function readWal({ disk, path, checksums }: Pick<RecoveryContext, 'disk' | 'path' | 'checksums'>): Promise<StoredWal> {
  const scans: { name: string; bytes: number; scan: ScannedFile | undefined }[] = [];
  for (const name of walFileNames(await disk.list(path))) {
    const file = await disk.open(`${path}/${name}`, { create: false });
    const bytes = await file.size();
    scans.push({ name, bytes, scan: await scanFile(file, bytes, checksums.crc32).finally(() => file.close()) });
  }
  const damage: Damage[] = [];
  const placed = scans.flatMap(({ name, scan }) => (scan?.frames ?? []).map((frame) => ({ name, frame })));
  const error = (event: string, fields: LogFields = {}): void => {
    const lsn = Number(fields['lsn'] ?? Number(fields['to']) + 1);
    const at = placed.find(({ frame }) => frame.header.lsn === lsn);
    if (at !== undefined) damage.push({ file: `${path}/${at.name}`, position: at.frame.position, what: describeDamage(event, fields) });
  };
  const replay = new Replay(checksums, { ...silentLogger, error });
  replay.run(scans.flatMap(({ scan }) => scan ?? []).sort((a, b) => a.generation - b.generation));
  const { groups, recovered } = replay.result(0);
  return {
    files: scans.map(({ name, bytes, scan }) => ({
      name,
      bytes,
      frames: scan?.frames.filter(({ intact }) => intact).length ?? 0,
      counts: scan !== undefined && replay.needs(scan),
    })),
    groups: new Map([...recovered].map(([key, group]) => [key, { ...group, ...indexesOf(groups.get(key)) }])),
    damage,
  };
}

function indexesOf(group: WalGroup | undefined): Pick<StoredWalGroup, 'synced' | 'shared'> {
  return { synced: group?.inSegments ?? 0, shared: group?.synced ?? 0 };
}

function describeDamage(event: string, { from, to, index, error }: LogFields): string {
  if (event === 'wal.frames-lost') return `flush frames ${from} to ${to}, which should precede this one, are missing`;
  if (event === 'wal.entry-damaged') return `entry ${index} of this flush frame does not match its checksum: ${error}`;
  return 'this flush frame does not match its checksum';
}

async function openFiles({ disk, path, checksums }: RecoveryContext): Promise<{ file: WalFile; scan: ScannedFile | undefined }[]> {
  const opened: { file: WalFile; scan: ScannedFile | undefined }[] = [];
  for (const name of walFileNames(await disk.list(path))) {
    const file = await disk.open(`${path}/${name}`, { create: false, synced: true });
    const size = await file.size();
    opened.push({ file: { name, file, size, generation: 0 }, scan: await scanFile(file, size, checksums.crc32) });
  }
  return opened;
}

/** One group's state according to the frames replayed so far. */
interface ReplayGroup {
  readonly state: WalGroup;
  readonly entries: Map<number, { readonly entry: Entry; readonly generation: number; readonly lsn: number }>;
  /** Indexes whose newest version cannot be read. */
  readonly faulty: Set<number>;
  /**
   * How many gaps of lost frames the replay had passed when it read the group's last record. If more gaps follow, the group may have lost
   * records in them.
   */
  holesSeen: number;
  lastLsn: number;
  /** True if the group's newest record carries the flag that its records may be incomplete. */
  flagged: boolean;
}

/** Replays the frames of all files to rebuild each group's state, and determines which groups may have lost records. */
class Replay {
  oldestGeneration = 0;
  readonly #checksums: Checksums;
  readonly #log: Logger;
  readonly #groups = new Map<GroupKey, ReplayGroup>();
  readonly #touched = new Map<number, Set<WalGroup>>();
  /** Forgotten groups, each with the lsn of the frame that forgot it. */
  readonly #forgotten = new Map<GroupKey, number>();
  /** The number of gaps in which frames were lost together with their directories. */
  #holes = 0;
  #durableUpTo = 0;
  /**
   * The generation of the oldest file that may still be needed, even if a power failure drops the frames that are not known to be durable.
   */
  #oldestForCertain = 0;
  /** The generations that have valid frames, unless a later frame declares them void. */
  readonly #generations = new Set<number>();
  /** The first frame of each file. */
  #heads: readonly FrameHeader[] = [];
  #last: ScannedFrame | undefined;

  constructor(checksums: Checksums, log: Logger) {
    this.#checksums = checksums;
    this.#log = log;
  }

  run(scanned: readonly ScannedFile[]): void {
    const files = withoutUnfinishedStarts(scanned);
    this.#heads = files.flatMap(({ frames: [head] }) => (head?.header.firstOfFile ? head.header : []));
    const frames = withoutTornTails(files);
    this.#last = frames.findLast((frame) => frame.intact);
    if (this.#last === undefined) return;
    this.oldestGeneration = this.#last.header.oldestGeneration;
    this.#durableUpTo = this.#last.header.durableUpTo;
    const lastLsn = this.#last.header.lsn;
    for (const { header } of frames) if (header.lsn <= lastLsn) this.#generations.add(header.generation);
    const maybeLast = frames.filter(({ header }) => header.lsn >= this.#durableUpTo);
    this.#oldestForCertain = Math.min(...maybeLast.map(({ header }) => header.oldestGeneration));
    let previousLsn: number | undefined;
    for (const frame of frames) {
      // Frames after the last intact one are a torn tail.
      if (frame.header.generation < this.oldestGeneration || frame.header.lsn > lastLsn) continue;
      if (previousLsn !== undefined && frame.header.lsn <= previousLsn) continue;
      this.#checkGap(previousLsn, frame);
      previousLsn = frame.header.lsn;
      if (!frame.intact) this.#log.error('wal.frame-damaged', { lsn: frame.header.lsn, generation: frame.header.generation });
      for (const row of frame.rows) this.#apply(row, frame);
    }
    // A damaged frame's header may show that frames after the last intact one were durable. Those are lost, since a torn tail is at most
    // one frame.
    const durable = Math.max(...files.map((file) => (file.generation < this.oldestGeneration ? 0 : file.durableUpTo)));
    if (durable > lastLsn) this.#lost(lastLsn + 1, durable, this.#last.header.generation);
  }

  /**
   * Whether a power failure could still change whether this file counts. That is so if no frame records the file's first frame as durable,
   * or if the file is obsolete but the frame that says so could still be lost.
   */
  isUnproven({ generation, frames: [head] }: ScannedFile): boolean {
    return generation < this.oldestGeneration || (head?.header.firstOfFile === true && head.header.lsn > this.#durableUpTo);
  }

  /**
   * Whether the file must be kept. It need not be if its content is obsolete, was rewritten to a later file, or is only a torn write from
   * the start of the file's current use.
   */
  needs(scan: ScannedFile): boolean {
    return this.#generations.has(scan.generation) && scan.generation >= this.#oldestForCertain && !this.#isWrittenAgain(scan);
  }

  /** Whether a startup found nothing in the file known to be durable, switched to a later file, and rewrote all of the content there. */
  #isWrittenAgain({ generation, frames: [head] }: ScannedFile): boolean {
    return (
      head?.header.firstOfFile === true &&
      this.#heads.some((later) => later.generation > generation && later.durableUpTo < head.header.lsn && later.lsn <= this.#durableUpTo)
    );
  }

  result(generation: number): Omit<WalRecovery, 'files' | 'unprovenFiles'> {
    const recovered = new Map<GroupKey, RecoveredGroup>();
    const groups = new Map<GroupKey, WalGroup>();
    const unproven = new Map<WalGroup, Entry[]>();
    for (const [key, group] of this.#groups) {
      const { state } = group;
      const live = liveEntries(group);
      if (group.flagged || group.holesSeen < this.#holes || group.faulty.size > 0 || live.length < group.entries.size) state.damaged = true;
      if (state.damaged) this.#log.error('wal.group-incomplete', { group: formatGroupKey(key), advice: INCOMPLETE_ADVICE });
      state.release(state.synced);
      state.flushed = state.synced;
      state.syncedDurably = state.inSegments;
      for (const { entry, generation: held } of live) state.append(entry, held);
      // Treat the recovered entries as deliberately kept in memory, so that reusing their file copies them to the newest file. That may
      // begin while thousands of logs are being opened, and should not force each log to write a segment.
      state.held(state.liveEntries);
      if (group.lastLsn > this.#durableUpTo) {
        unproven.set(
          state,
          live.filter(({ lsn }) => lsn > this.#durableUpTo).map(({ entry }) => entry),
        );
      }
      groups.set(key, state);
      recovered.set(key, { hardState: state.hardState, entries: live.map(({ entry }) => entry), whole: !state.damaged });
    }
    const { lsn, frameChecksum: checksum } = this.#last?.header ?? { lsn: 0, frameChecksum: 0 };
    const durableUpTo = this.#durableUpTo;
    for (const [key, forgottenAt] of this.#forgotten) {
      if (forgottenAt > durableUpTo) unproven.set(Object.assign(new WalGroup(key), { forgotten: true }), []);
    }
    return { groups, recovered, position: { lsn, checksum, durableUpTo, generation, touched: this.#touched, unproven } };
  }

  #checkGap(previousLsn: number | undefined, frame: ScannedFrame): void {
    const { lsn, firstOfFile, generation, durableUpTo } = frame.header;
    if (previousLsn === undefined ? firstOfFile && generation === this.oldestGeneration : lsn === previousLsn + 1) return;
    // A gap before the first frame of a file is no damage if the missing frames were not known to be durable. A startup rewrote their
    // content in the new file, so the originals may be gone.
    if (firstOfFile && (previousLsn ?? 0) + 1 > durableUpTo) return;
    this.#lost(previousLsn === undefined ? 0 : previousLsn + 1, lsn - 1, generation);
  }

  /** Records a gap in the frames. Any group may have lost something in it. */
  #lost(from: number, to: number, generation: number): void {
    this.#holes++;
    this.#log.error('wal.frames-lost', { from, to, generation });
  }

  #apply(row: FrameRow, frame: ScannedFrame): void {
    if (row.kind === RowKind.forget) {
      this.#groups.delete(row.group);
      this.#forgotten.set(row.group, frame.header.lsn);
      return;
    }
    const group = this.#group(row.group);
    const { state } = group;
    if (group.holesSeen < this.#holes && row.sequence !== state.sequence + 1) state.damaged = true;
    group.holesSeen = this.#holes;
    state.sequence = row.sequence;
    // Take the flag for incomplete records from the group's newest record, because a replica that was flagged may be complete again.
    group.flagged = row.damaged;
    group.lastLsn = frame.header.lsn;
    if (row.kind === RowKind.hardState) {
      state.hardState = { term: row.term, vote: row.index as WalGroup['hardState']['vote'], commit: row.extra };
    } else if (row.kind === RowKind.truncate) {
      drop(group, (index) => index > row.index);
    } else if (row.kind === RowKind.synced) {
      state.synced = Math.max(state.synced, row.index);
      state.inSegments = Math.max(state.inSegments, row.index - row.extra);
      drop(group, (index) => index <= row.index);
    } else {
      this.#applyEntries(group, row, frame);
    }
  }

  #applyEntries(group: ReplayGroup, row: FrameRow, frame: ScannedFrame): void {
    const { generation, lsn } = frame.header;
    const touched = this.#touched.get(generation) ?? new Set();
    this.#touched.set(generation, touched.add(group.state));
    let at = row.position;
    for (let index = row.index; index < row.index + row.extra; index++) {
      const entry: Entry | undefined = at < 0 ? undefined : this.#readEntry(frame, at, index);
      // Without its header, the entry's length is unknown, so the later entries of the run cannot be found.
      at = entry === undefined ? -1 : at + entry.header.length + entry.payload.length;
      if (index <= group.state.synced) continue;
      const sound = entry !== undefined && (frame.intact || payloadIntact(entry, this.#checksums));
      if (sound) {
        group.entries.set(index, { entry, generation, lsn });
        group.faulty.delete(index);
      } else {
        group.entries.delete(index);
        group.faulty.add(index);
      }
    }
  }

  #readEntry(frame: ScannedFrame, at: number, index: number): Entry | undefined {
    try {
      const entry = decodeEntry(frame.bytes, at);
      return entry.index === index ? entry : undefined;
    } catch (error) {
      // An intact frame holds exactly what was written. An entry from a newer release must stop the startup instead of counting as damage.
      if (frame.intact) throw error;
      this.#log.error('wal.entry-damaged', { index, lsn: frame.header.lsn, error: messageOf(error) });
      return undefined;
    }
  }

  #group(key: GroupKey): ReplayGroup {
    let group = this.#groups.get(key);
    if (group === undefined) {
      group = { state: new WalGroup(key), entries: new Map(), faulty: new Set(), holesSeen: 0, lastLsn: 0, flagged: false };
      this.#groups.set(key, group);
      this.#forgotten.delete(key);
    }
    return group;
  }
}

/**
 * Drops the frames of unfinished startups. A startup rewrites everything that no frame records as durable, and does not record its own
 * frames as durable until it has finished. If it died earlier, it acknowledged nothing, and the frames that it read are still in place, so
 * it can be ignored.
 */
function withoutUnfinishedStarts(files: readonly ScannedFile[]): ScannedFile[] {
  const durable = Math.max(0, ...files.map((file) => file.durableUpTo));
  const counts = ({ header }: ScannedFrame): boolean => header.lsn <= durable || header.durableUpTo === header.lsn - 1;
  return files.map((file) => ({ ...file, frames: file.frames.filter(counts) }));
}

/**
 * Returns the frames of all files in order. Frames at or above the first lsn of the next file are dropped. They are a torn tail that an
 * earlier recovery cut off, and their lsn was reused.
 */
function withoutTornTails(files: readonly ScannedFile[]): ScannedFrame[] {
  const kept: ScannedFrame[] = [];
  let limit = Number.POSITIVE_INFINITY;
  for (const file of files.toReversed()) {
    const frames = file.frames.filter((frame) => frame.header.lsn < limit);
    kept.unshift(...frames);
    limit = Math.min(limit, frames.find((frame) => frame.intact)?.header.lsn ?? limit);
  }
  return kept;
}

function drop(group: ReplayGroup, isVoid: (index: number) => boolean): void {
  for (const index of group.entries.keys()) if (isVoid(index)) group.entries.delete(index);
  for (const index of group.faulty) if (isVoid(index)) group.faulty.delete(index);
}

/** Returns the entries that follow those in segments, up to the first missing one. */
function liveEntries(group: ReplayGroup): { entry: Entry; generation: number; lsn: number }[] {
  const live: { entry: Entry; generation: number; lsn: number }[] = [];
  for (let index = group.state.synced + 1; group.entries.has(index); index++) {
    const found = must(group.entries.get(index), 'the entry is there', index);
    live.push({ ...found, entry: ownedCopy(found.entry) });
  }
  return live;
}

/** Copies the entry, so that it does not keep megabytes of the file in memory. */
function ownedCopy(entry: Entry): Entry {
  const bytes = new Uint8Array(entrySize(entry));
  bytes.set(entry.header);
  bytes.set(entry.payload, entry.header.length);
  return decodeEntry(bytes, 0);
}
