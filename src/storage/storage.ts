/**
 * All storage of a broker, in one data directory:
 *
 *   DIR/lock, DIR/directory.json                              taken and read before anything else (directory/identity.ts)
 *   DIR/wal/00000001.wal …                                    the write-ahead log
 *   DIR/groups/TOPICID-PARTITION.GENERATION/                  a replica's segments, and their owner (directory/replica-file.ts)
 *   DIR/owners/00000001.owners …                              the owners of many replicas, in lists (directory/owner-lists.ts)
 *   DIR/tails/0000000001.tails …                              the small tails of many replicas (tails/shared-tails.ts)
 *   DIR/quarantine/TOPICID-PARTITION.GENERATION.INCARNATION/  deleted and replaced replicas, purged after a delay (directory/quarantine.ts)
 */

import { must } from '../base/assert.ts';
import type { Disk, Environment, Logger } from '../base/environment.ts';
import { FlotillaError, once, sentenceOf } from '../base/errors.ts';
import {
  type DirectoryId,
  formatGroupKey,
  type GroupKey,
  generationOf,
  METADATA_GROUP,
  partitionKeyOf,
  type ReplicaId,
} from '../base/ids.ts';
import { continuesChain } from '../entry/append-check.ts';
import { entryOf } from '../entry/codec.ts';
import { proposalOf } from '../entry/configuration.ts';
import type { Entry } from '../entry/entry.ts';
import type { LogPosition } from '../entry/types.ts';
import { directoryNameOf, GroupDirectories } from './directory/groups.ts';
import { type DirectoryContext, type DirectoryIdentity, markSharedTails, nextIncarnation } from './directory/identity.ts';
import { Quarantine } from './directory/quarantine.ts';
import { syncFiles } from './disk/files.ts';
import { PooledDisk, poolSizeFor } from './disk/pooled.ts';
import { ReadBuffers } from './disk/read-buffers.ts';
import { ReservedDisk } from './disk/reserved.ts';
import { GroupLogContext, type SharedLogContext } from './log/context.ts';
import { MANY_LOGS, MAX_SHARED_BYTES } from './log/held-tails.ts';
import { SegmentedLog } from './log/partition-log.ts';
import { closeSegments, type LoadedLog, loadLog } from './log/recovery.ts';
import { CROWDED_LOGS, type HoldSettings, SegmentWriter } from './log/segment-writer.ts';
import type { Checksums } from './payload.ts';
import { SegmentsRepair } from './repair/log-repair.ts';
import { readSnapshot, releaseState } from './snapshot/record.ts';
import type { SeedDirectory } from './snapshot/seed.ts';
import { StagedSnapshot } from './snapshot/staged.ts';
import { recoverRuns } from './tails/recovery.ts';
import { SharedTails } from './tails/shared-tails.ts';
import type { LogRepair, LogSettings, OpenedLog, RecoveredGroup, SnapshotFile, Storage, SuccessorGroup, WriteAheadLog } from './types.ts';
import { INITIAL_HARD_STATE } from './wal/groups.ts';
import { recoverWal } from './wal/recovery.ts';
import { Wal } from './wal/wal.ts';
import { DEFAULT_WAL_SETTINGS } from './wal/writer.ts';

/**
 * Under load, the write-ahead log may grow to twice its configured size, but only while the disk has room for this many times that size.
 * The added files then fit into the free space that the replica balancer leaves on each disk.
 */
const WAL_GROWTH_ROOM_FACTOR = 20;

export interface StorageSettings {
  /** The size of a write-ahead log file in bytes, a multiple of 4 KiB. Default: 64 MiB. */
  readonly walFileBytes?: number;
  /**
   * The size of the first file of a new write-ahead log, a multiple of 4 KiB. It applies only if the other files are more than twice as
   * large. Default: 8 MiB.
   */
  readonly walFirstFileBytes?: number;
  /** How many write-ahead log files are in use before the oldest is recycled. Default: 4. */
  readonly walFiles?: number;
  /** The size limit of one flush frame in bytes. Default: 4 MiB. */
  readonly walMaxFrameBytes?: number;
  /**
   * The number of logs above which the broker saves files and writes. A log's few newest entries then wait in memory instead of being
   * written (log/held-tails.ts), and a new log may start without a directory (directory/groups.ts). Default: 256.
   */
  readonly manyLogs?: number;
  /** With more logs than this, any log with few unwritten entries may put them in a shared tail file. Default: {@link CROWDED_LOGS}. */
  readonly crowdedLogs?: number;
  /**
   * The memory, in bytes, for the committed entries of all logs that are kept in memory instead of written to segments. Default: 64 MiB.
   */
  readonly heldTailsMemory?: number;
  /** Scales how many bytes of committed entries may wait for their segments. It is below 1 on a broker with little memory. Default: 1. */
  readonly budgetScale?: number;
  /**
   * The disk space, in bytes, for shared tail files, which hold the newest entries of many logs (tails/shared-tails.ts). Default: 1 GiB.
   */
  readonly sharedTailsBytes?: number;
  /** Space reserved for when the disk is full (disk/reserved.ts). Default: 0 (none). */
  readonly reserveBytes?: number;
  /** How long deleted data stays in quarantine, in milliseconds. It is read on each use. If not set, this process never purges it. */
  readonly deleteDelayMs?: number | undefined;
}

export interface StorageOptions extends Checksums {
  readonly disk: Disk;
  /** The data directory. The caller must hold its lock, and its identity must exist (`initDirectory`). */
  readonly path: string;
  readonly environment: Environment;
  readonly log: Logger;
  readonly settings?: StorageSettings;
  /**
   * The data directory's identity, with the incarnation number that was already assigned to this process. If not set, the storage assigns
   * the next incarnation.
   */
  readonly identity?: DirectoryIdentity;
  /** The context through which the rest of the process updates the directory's identity. Sharing it makes the updates run one at a time. */
  readonly access?: DirectoryContext;
  /** Called once, when a write or sync failed. The process must exit rather than keep serving from memory (hazard B25). */
  readonly failed: (error: Error) => void;
  /** Called when the disk was full and the reserve has been released. */
  readonly reserveReleased?: () => void;
}

/**
 * Opens the storage of a data directory. Recovers the write-ahead log, and assigns the process its incarnation unless it has one.
 * @throws DATA_DIRECTORY if the directory's identity is missing or damaged.
 */
export async function openStorage(given: StorageOptions): Promise<BrokerStorage> {
  // `failed` is wrapped in `once` below, because the write-ahead log and the segments may both report the same failure.
  const { path: directory, reserveReleased: released = () => {} } = given;
  const reserve = { path: `${directory}/reserve`, directory, bytes: given.settings?.reserveBytes ?? 0, log: given.log, released };
  const reservedDisk = new ReservedDisk(given.disk, reserve);
  const options = { ...given, disk: reservedDisk, failed: once(given.failed) };
  const { disk, path, crc32, crc32c, environment, log, settings = {} } = options;
  const identity = options.identity ?? (await nextIncarnation({ disk, path, crc32 }, environment));
  const walPath = `${path}/wal`;
  for (const name of ['wal', 'groups', 'quarantine']) await disk.makeDirectory(`${path}/${name}`);
  // Also sync names that a killed process created but never synced. Data written under them must survive a power failure.
  await disk.syncDirectory(path);
  await disk.syncDirectory(`${path}/groups`);
  const walSettings = {
    fileBytes: settings.walFileBytes ?? DEFAULT_WAL_SETTINGS.fileBytes,
    files: settings.walFiles ?? DEFAULT_WAL_SETTINGS.files,
    maxFrameBytes: settings.walMaxFrameBytes ?? DEFAULT_WAL_SETTINGS.maxFrameBytes,
  };
  const sizes = { fileBytes: walSettings.fileBytes, firstFileBytes: settings.walFirstFileBytes };
  const recovery = await recoverWal({ disk, path: walPath, ...sizes, checksums: { crc32, crc32c }, log });
  const logs = new Map<GroupKey, SegmentedLog>();
  const flushSegments = async (group: GroupKey): Promise<void> => logs.get(group)?.flush();
  // `storage` is still undefined if the write-ahead log recycles files during startup, before any log is open.
  let storage: BrokerStorage | undefined;
  const shareTails = async (groups: readonly GroupKey[]) => storage?.shareTails(groups) ?? new Set<GroupKey>();
  const roomToGrow = WAL_GROWTH_ROOM_FACTOR * walSettings.files * walSettings.fileBytes;
  const mayGrow = () => (storage?.roomBytes ?? roomToGrow) >= roomToGrow;
  const mayWipe = () => (storage?.roomBytes ?? roomToGrow) > 0;
  const { failed } = options;
  const walOptions = { environment, crc32, log, settings: walSettings, flushSegments, shareTails, mayGrow, mayWipe, failed };
  const wal = new Wal(walOptions, recovery.files, recovery.groups, recovery.position);
  await wal.start(recovery.position.unproven, recovery.unprovenFiles);
  const delayMs = () => settings.deleteDelayMs;
  const { incarnation } = identity;
  const quarantine = await Quarantine.open({ disk, path: `${path}/quarantine`, incarnation, environment, delayMs, log });
  const hasSegments = (group: GroupKey) => wal.syncedIndex(group) > 0;
  const directories = await GroupDirectories.list({ disk, path, quarantine, crc32, log, hasSegments });
  storage = new BrokerStorage(options, identity, reservedDisk, { wal, logs, recovered: recovery.recovered, directories, quarantine });
  await storage.recover();
  return storage;
}

/** The components that {@link openStorage} opens before it builds the storage. */
interface StorageComponents {
  readonly wal: Wal;
  readonly logs: Map<GroupKey, SegmentedLog>;
  readonly recovered: Map<GroupKey, RecoveredGroup>;
  readonly directories: GroupDirectories;
  readonly quarantine: Quarantine;
}

/**
 * Implements {@link Storage}, which documents the methods. It owns the write-ahead log and the open logs, and orders the steps that create,
 * replace and delete a replica's data, so that a crash between any two of them is safe. A group has at most one open log. After a failed
 * segment write, it calls `failed`, and closing no longer flushes the logs.
 */
export class BrokerStorage implements Storage {
  readonly directoryId: DirectoryId;
  /** Identifies this process. See {@link DirectoryIdentity}. */
  readonly incarnation: number;
  readonly #options: StorageOptions;
  readonly #wal: Wal;
  readonly #logs: Map<GroupKey, SegmentedLog>;
  readonly #recovered: Map<GroupKey, RecoveredGroup>;
  readonly #directories: GroupDirectories;
  readonly #quarantine: Quarantine;
  readonly #holding: HoldSettings;
  readonly #tails: SharedTails;
  readonly #writer: SegmentWriter;
  /** The disk that segments use. */
  readonly #segmentDisk: PooledDisk;
  readonly #shared: SharedLogContext;
  /**
   * How many bytes may still be written before the disk reaches its usage watermark. The broker keeps it up to date. Undefined until it has
   * been measured.
   */
  roomBytes: number | undefined;
  readonly #reservedDisk: ReservedDisk;
  readonly #splitting = { isUrgent: false };
  onDamage: Storage['onDamage'];
  onLoss: Storage['onLoss'];
  #failed = false;

  constructor(
    options: StorageOptions,
    identity: Pick<DirectoryIdentity, 'directoryId' | 'incarnation'>,
    reservedDisk: ReservedDisk,
    opened: StorageComponents,
  ) {
    this.#options = options;
    this.#reservedDisk = reservedDisk;
    this.directoryId = identity.directoryId;
    this.incarnation = identity.incarnation;
    this.#wal = opened.wal;
    this.#logs = opened.logs;
    this.#recovered = opened.recovered;
    this.#directories = opened.directories;
    this.#quarantine = opened.quarantine;
    this.#segmentDisk = new PooledDisk(options.disk, poolSizeFor(options.disk.openFileLimit));
    const { path, environment, crc32, log, settings = {}, access = { disk: options.disk, path, crc32 } } = options;
    const { manyLogs = MANY_LOGS, crowdedLogs = CROWDED_LOGS, heldTailsMemory, sharedTailsBytes: maxBytes = MAX_SHARED_BYTES } = settings;
    const tails = new SharedTails({
      disk: this.#segmentDisk,
      path,
      environment,
      crc32,
      log,
      maxBytes,
      raiseFormat: () => markSharedTails(access),
      flush: async (group) => opened.logs.get(group)?.flush(),
      settled: () => opened.wal.append([]),
      damaged: (group, reason) => this.onLoss?.(group, reason),
      failed: (error) => this.#fail(error),
    });
    this.#tails = tails;
    this.#holding = {
      get isOn() {
        return opened.directories.count > manyLogs;
      },
      get isCrowded() {
        return opened.directories.count > crowdedLogs;
      },
      maxMemory: heldTailsMemory,
      budgetScale: settings.budgetScale,
      get shared() {
        return this.isOn && tails.hasRoom ? tails : undefined;
      },
    };
    this.#writer = new SegmentWriter(options.environment, (error) => this.#fail(error), this.#holding);
    this.#shared = {
      splitting: this.#splitting,
      disk: this.#segmentDisk,
      log: options.log,
      checksums: { crc32: options.crc32, crc32c: options.crc32c },
      writer: this.#writer,
      readBuffers: new ReadBuffers(),
      tails,
      clock: options.environment,
      wal: opened.wal,
      directories: opened.directories,
      damaged: (group, index) => this.onDamage?.(group, index),
    };
  }

  /** The space that the write-ahead log and the reserve will still take. Both reach their full size only some time after a first start. */
  get overheadGrowthBytes(): number {
    return this.#wal.growthBytes + this.#reservedDisk.unwrittenBytes;
  }

  /** Writes the reserve for a full disk, unless it exists. Resolves with false if there was not enough space. */
  prepareReserve(atMostBytes?: number): Promise<boolean> {
    return this.#reservedDisk.prepare(atMostBytes);
  }

  get unwrittenBytes(): number {
    return this.#writer.pendingBytes;
  }

  get wal(): WriteAheadLog {
    return this.#wal;
  }

  get recovered(): ReadonlyMap<GroupKey, RecoveredGroup> {
    return this.#recovered;
  }

  groups(): readonly GroupKey[] {
    return this.#directories.groups;
  }

  opensBare(group: GroupKey): boolean {
    if (this.#directories.has(group)) return this.#directories.isBare(group) && this.#tails.runsOf(group).length === 0;
    return this.#holding.isOn && group !== METADATA_GROUP;
  }

  /** Moves the pending entries of these groups to shared files where possible, and resolves with the groups for which it did. */
  shareTails(groups: readonly GroupKey[]): Promise<ReadonlySet<GroupKey>> {
    return this.#writer.share(groups.flatMap((group) => this.#logs.get(group) ?? []));
  }

  async openLog(group: GroupKey, settings: LogSettings, replicaId: ReplicaId, latest = false): Promise<OpenedLog> {
    const former = this.#logs.get(group);
    if (former?.closed === false) throw new FlotillaError('DATA_DIRECTORY', `The log of ${formatGroupKey(group)} is already open.`);
    // Wait for the group's previous log, which may still be writing on a slow disk. If that fails, the process exits.
    await former?.close().catch(() => {});
    const claimed = await this.#claim(group, replicaId, latest);
    const recovered = this.#stateOf(group);
    // Decide whether the log can be proven complete: its owner must be known, and the write-ahead log must have all its records. A
    // directory is created only after the group's first HardState is durable, so a group without a HardState has lost it (hazard B03).
    const provable = claimed !== 'doubtful' && recovered?.whole === true;
    const context = new GroupLogContext(this.#shared, group);
    const loaded = await loadLog(
      context,
      provable ? this.#wal.syncedIndex(group) : undefined,
      claimed === 'new' || this.#directories.isBare(group),
    );
    const { runs, last, gapless, whole } = await this.#complete(group, loaded, provable).catch(async (error: unknown) => {
      await closeSegments(loaded.segments);
      throw error;
    });
    const hardState = recovered?.hardState ?? INITIAL_HARD_STATE;
    const above = followingEntries(recovered?.entries ?? [], last, whole);
    const log = new SegmentedLog(context, settings, loaded);
    // Pick the recovered entries that are known to be committed. They go straight to the log, so the Raft core need not keep them in
    // memory.
    const committed = above.filter((entry) => entry.index <= hardState.commit);
    // Leave the log's runs of entries in their shared tail files only if the log is complete and the runs do not overlap its segments.
    // Otherwise write them to segments, because a damaged write-ahead log may not know of them.
    const keepsRuns = whole && runs.every(({ run, entries }) => entries[0]?.index === run.firstIndex);
    if (keepsRuns) log.adopt(runs, committed);
    else log.adopt([], [...runs.flatMap(({ entries }) => entries), ...committed]);
    this.#logs.set(group, log);
    this.#recovered.delete(group);
    if (!keepsRuns && runs.length > 0) await log.flush();
    this.#tails.release(group, (run) => !runs.some((recovered) => recovered.run === run));
    return { log, tail: above.slice(committed.length), hardState, whole, gapless };
  }

  /**
   * Finds the log's entries in shared tail files that follow its segments. Marks the group as damaged unless its log is provably complete.
   */
  async #complete(group: GroupKey, loaded: LoadedLog, provable: boolean) {
    const sharedIndex = this.#wal.sharedIndex(group);
    const untilIndex = provable ? sharedIndex : Number.POSITIVE_INFINITY;
    const runs = await recoverRuns(this.#tails.runsOf(group), loaded.last, untilIndex, (run) => this.#tails.tryRead(run));
    const last = runs.at(-1)?.entries.at(-1) ?? loaded.last;
    const lacksRuns = sharedIndex > this.#wal.syncedIndex(group) && last.index < sharedIndex;
    if (lacksRuns) this.#options.log.error('tails.incomplete', { group: formatGroupKey(group), from: last.index + 1, to: sharedIndex });
    const gapless = loaded.whole && !lacksRuns;
    const whole = provable && gapless;
    if (!whole) await this.#wal.markDamaged(group);
    await this.#directories.discardOutdated(group, last.index);
    return { runs, last, gapless, whole };
  }

  /** Returns the replica that owns the group's data, or undefined if there is no data or its owner cannot be read. */
  replicaOf(group: GroupKey): Promise<ReplicaId | undefined> {
    return this.#directories.has(group) ? this.#directories.ownerOf(group) : Promise.resolve(undefined);
  }

  /**
   * Hands the group's data unchanged to another replica. Use it only if all other replicas are abandoned, because they rely on the former
   * replica's votes and acknowledgements (hazard B14).
   */
  rebind(group: GroupKey, replicaId: ReplicaId): Promise<void> {
    return this.#directories.bind(group, replicaId);
  }

  /** Marks the group as damaged, because its replica may have forgotten votes or acknowledgements. Durable when it resolves. */
  async markDamaged(group: GroupKey): Promise<void> {
    const recovered = this.#recovered.get(group);
    if (recovered !== undefined) this.#recovered.set(group, { ...recovered, whole: false });
    await this.#wal.markDamaged(group);
  }

  async stageSnapshot(group: GroupKey, files: readonly SnapshotFile[]): Promise<StagedSnapshot> {
    const { disk, directory, checksums } = this.stagingOf(group);
    return StagedSnapshot.open(disk, directory, directoryNameOf(group), files, checksums);
  }

  /** Returns the directory in which {@link installSnapshot} expects the group's snapshot. */
  stagingOf(group: GroupKey): SeedDirectory {
    const { disk, checksums } = this.#shared;
    return { disk, directory: this.#directories.stagedPathOf(group), group: directoryNameOf(group), checksums };
  }

  async installSnapshot(group: GroupKey, settings: LogSettings, replicaId: ReplicaId): Promise<OpenedLog> {
    // Flush the old log first, because it stays valid until the snapshot is committed. Once it is discarded, the write-ahead log can no
    // longer have its written entries synced.
    await this.#logs.get(group)?.flush();
    await this.#logs.get(group)?.discard();
    this.#logs.delete(group);
    await this.#directories.commitStaged(group, replicaId);
    await this.#finishInstall(group);
    return this.openLog(group, settings, replicaId);
  }

  async restartLog(group: GroupKey, settings: LogSettings, replicaId: ReplicaId): Promise<OpenedLog> {
    const log = this.#logs.get(group);
    this.#logs.delete(group);
    await log?.discard();
    // Keep these steps in this order. While the write-ahead log has the group's old records, the directory could belong to any replica.
    // Those records must stay valid until the new directory exists, so they are voided last. The group is marked as damaged at every step.
    await this.#wal.markDamaged(group);
    await this.#directories.setAside(group);
    await this.#directories.create(group, replicaId);
    await this.#wal.restart(group);
    this.#tails.release(group);
    this.#recovered.delete(group);
    await this.#directories.discardStaged(group);
    return this.openLog(group, settings, replicaId);
  }

  async releaseAside(group: GroupKey): Promise<void> {
    await this.#wal.markIntact(group);
    await this.#directories.releaseAside(group);
  }

  /**
   * Hands the log of `former` to its successor group. The write-ahead log records the successor before the directory is renamed, and
   * forgets the former group only afterwards. So after a crash at any step, one of the two groups has the complete log (hazard B27), and
   * the former group never has more than it had.
   */
  async inheritLog(former: GroupKey, successor: SuccessorGroup): Promise<void> {
    const { group } = successor;
    if (this.#directories.has(group)) return;
    // If an earlier attempt already renamed the directory, the rename only has to become durable.
    if (!(await this.#directories.isNamed(group))) await this.#prepareSuccessor(former, successor);
    await this.#directories.rename(former, group);
    await this.#wal.forget(former);
    this.#recovered.delete(former);
  }

  async #prepareSuccessor(former: GroupKey, { group, replicaId, settings, term, configuration }: SuccessorGroup): Promise<void> {
    const { log, tail, hardState: before, gapless } = await this.#openOwn(former, settings, replicaId);
    // Flush explicitly. Closing would leave a few no-ops in the write-ahead log, which is about to forget the group.
    await log.flush();
    await this.closeLog(former);
    if (!gapless || log.hasSharedRuns)
      throw new FlotillaError('STORAGE_ERROR', `Entries are missing in the segments of ${formatGroupKey(former)}.`);
    const previous = tail.at(-1) ?? log.last;
    const first = Math.max(term, before.term + 1, previous.term + 1);
    const last = entryOf(proposalOf(configuration), first, previous);
    // Sync the segment files, because after damage to the write-ahead log some recovered entries may exist only in the page cache.
    await syncFiles(this.#options.disk, this.#directories.pathOf(former));
    const hardState = { term: first, vote: 0, commit: last.index } as const;
    await this.#wal.begin(group, { hardState, synced: log.lastIndex, entries: [...tail, last] });
    await this.#directories.discardStaged(former);
  }

  async abandonLog(group: GroupKey, settings: LogSettings, endOffset: number): Promise<boolean> {
    const owner = this.#directories.has(group) ? await this.#directories.ownerOf(group) : undefined;
    if (owner !== undefined) {
      const { log, tail } = await this.#openOwn(group, settings, owner);
      log.append(tail);
      await this.closeLog(group);
      if (log.nextOffset <= endOffset) {
        await this.deleteLog(group);
        return false;
      }
    }
    await this.#remove(group, 'aside');
    return true;
  }

  /** Opens a log that the replica already has. It never creates a log or takes one from another replica. */
  async #openOwn(group: GroupKey, settings: LogSettings, replicaId: ReplicaId): Promise<OpenedLog & { readonly log: SegmentedLog }> {
    const owner = this.#directories.has(group) ? ((await this.#directories.ownerOf(group)) ?? replicaId) : undefined;
    if (owner !== replicaId)
      throw new FlotillaError(
        'DATA_DIRECTORY',
        `There is no log of replica ${replicaId} of ${formatGroupKey(group)} in this data directory.`,
      );
    const opened = await this.openLog(group, settings, replicaId, true);
    return { ...opened, log: must(this.#logs.get(group), 'the log was opened') };
  }

  repairOf(group: GroupKey): LogRepair | undefined {
    const log = this.#logs.get(group);
    if (log === undefined || log.closed) return undefined;
    const { crc32, crc32c } = this.#options;
    const directory = this.#directories.pathOf(group);
    return new SegmentsRepair({ disk: this.#segmentDisk, directory, log, crc32, crc32c, failed: (error) => this.#fail(error) });
  }

  discardStaged(group: GroupKey): Promise<void> {
    return this.#directories.discardStaged(group);
  }

  /**
   * Reads the shared files. Finishes the snapshot installations (hazard B27) and handovers to a successor that a crash interrupted. Call it
   * once, before any log is opened.
   */
  async recover(): Promise<void> {
    await this.#tails.load(({ group, lastIndex }) => this.#directories.has(group) && lastIndex > this.#wal.syncedIndex(group));
    for (const group of this.#directories.installed) await this.#finishInstall(group);
    const generations = new Map(this.#directories.groups.map((group) => [partitionKeyOf(group), generationOf(group)]));
    // Forget the write-ahead log's records of any group whose directory was already renamed to its successor (a later generation of the
    // same partition).
    const isInherited = (group: GroupKey) => generationOf(group) < (generations.get(partitionKeyOf(group)) ?? 0);
    for (const group of [...this.#recovered.keys()].filter(isInherited)) {
      await this.#wal.forget(group);
      this.#recovered.delete(group);
    }
  }

  async #finishInstall(group: GroupKey): Promise<void> {
    const { disk, crc32, log } = this.#options;
    const snapshot = await readSnapshot(disk, this.#directories.installedPathOf(group), Number.MAX_SAFE_INTEGER, crc32);
    if (snapshot === undefined) {
      // The snapshot was verified, so it has been damaged since. The write-ahead log determines whether the old log is still valid.
      log.error('snapshot.damaged-at-install', { group: formatGroupKey(group) });
      return this.#directories.discardInstalled(group);
    }
    releaseState(snapshot);
    const state = this.#stateOf(group);
    // Tell the write-ahead log that the snapshot replaces the group's entries. Skip that for a group without records there: it has
    // forgotten its votes (hazard B03), so it must be opened as incomplete.
    if (state !== undefined) await this.#wal.rebase(group, snapshot.lastIndex);
    this.#tails.release(group);
    this.#recovered.delete(group);
    await this.#directories.nameInstalled(group);
  }

  /** Flushes and closes a replica's log. Its data is kept. */
  async closeLog(group: GroupKey): Promise<void> {
    await this.#logs.get(group)?.close();
    this.#logs.delete(group);
  }

  /**
   * Sets whether the disk is nearly full. While it is, logs split segments to free their deleted records even if that copies more bytes
   * than it frees.
   */
  setNearlyFull(isNearlyFull: boolean): void {
    this.#splitting.isUrgent = isNearlyFull;
    if (isNearlyFull) for (const log of this.#logs.values()) log.reclaimSoon();
  }

  async deleteLog(group: GroupKey): Promise<number> {
    const log = this.#logs.get(group);
    const bytes = log?.sizeBytes ?? 0;
    this.#logs.delete(group);
    await log?.discard();
    await this.#remove(group);
    this.#options.log.info('log.deleted', { group: formatGroupKey(group), bytes });
    return bytes;
  }

  async close(): Promise<void> {
    this.#writer.close();
    this.#tails.stop();
    await this.#quarantine.close();
    if (!this.#failed) for (const log of this.#logs.values()) await log.close(true);
    await this.#tails.close();
    await this.#wal.close();
  }

  /**
   * Binds the group's directory to the replica. Anything that another replica left in the directory or the write-ahead log is durably
   * voided before this replica writes (hazard B14). Returns `new` if the replica has no data, and `doubtful` if the data's owner is unknown
   * or some data is missing.
   * @throws DATA_DIRECTORY if the data belongs, or may belong, to a later replica.
   */
  async #claim(group: GroupKey, replicaId: ReplicaId, latest: boolean): Promise<'new' | 'own' | 'doubtful'> {
    const state = this.#stateOf(group);
    if (!this.#directories.has(group)) {
      // If the group is not new, its directory was lost, and its records in the write-ahead log could belong to any replica.
      const isNew = state === undefined || (isInitial(state) && this.#wal.syncedIndex(group) === 0);
      if (!isNew) await this.#wal.markDamaged(group);
      await this.#create(group, replicaId, isNew);
      return isNew ? 'new' : 'doubtful';
    }
    const owner = await this.#directories.ownerOf(group);
    if (owner === replicaId) return 'own';
    if (owner === undefined) {
      // The directory's owner cannot be read, so only the group's latest replica may claim the data. If an earlier replica did, the true
      // owner would look like its successor, and would start without its log and vote (hazard B03).
      if (!latest) {
        throw new FlotillaError(
          'DATA_DIRECTORY',
          `The owner of the data of ${formatGroupKey(group)} can't be read. Replica ${replicaId} waits until this broker's metadata has caught up with the start of this process.`,
        );
      }
      await this.#wal.markDamaged(group);
      await this.#directories.bind(group, replicaId);
      return 'doubtful';
    }
    // Refuse to take the data from a later replica (replica ids only grow). Older metadata that is replayed at startup must not undo the
    // effect of newer metadata.
    if (owner > replicaId) {
      throw new FlotillaError(
        'DATA_DIRECTORY',
        `The data of ${formatGroupKey(group)} belongs to replica ${owner}, which permanently replaced replica ${replicaId}.`,
      );
    }
    this.#options.log.warn('replica.data-replaced', { group: formatGroupKey(group), former: owner, replicaId });
    await this.#remove(group);
    await this.#create(group, replicaId, true);
    return 'new';
  }

  #stateOf(group: GroupKey): RecoveredGroup | undefined {
    return this.#recovered.get(group) ?? this.#wal.stateOf(group);
  }

  async #create(group: GroupKey, replicaId: ReplicaId, isNew: boolean): Promise<void> {
    if (this.#stateOf(group) === undefined)
      await this.#wal.append([{ group, hardState: INITIAL_HARD_STATE, truncateTo: undefined, entries: [] }]);
    await this.#directories.create(group, replicaId, isNew && this.opensBare(group));
  }

  /**
   * Moves the group's data to quarantine, or sets it aside. It forgets the group in the write-ahead log first: a directory without records
   * cannot be mistaken for another replica's, but records without a directory could.
   */
  async #remove(group: GroupKey, where: 'quarantine' | 'aside' = 'quarantine'): Promise<void> {
    await this.#wal.forget(group);
    this.#tails.release(group);
    this.#recovered.delete(group);
    await this.#directories.discardStaged(group);
    if (where === 'aside') await this.#directories.setAside(group);
    else await this.#directories.quarantine(group);
  }

  #fail(error: unknown): void {
    if (this.#failed) return;
    this.#failed = true;
    const failure = new FlotillaError(
      'STORAGE_ERROR',
      `A segment could not be written: ${sentenceOf(error)} Check the disk, then restart.`,
      { cause: error },
    );
    this.#options.log.error('segment.write-failed', { error });
    this.#options.failed(failure);
  }
}

function followingEntries(entries: readonly Entry[], last: LogPosition, whole: boolean): readonly Entry[] {
  const above = entries.filter((entry) => entry.index > last.index);
  // If the segments end before the write-ahead log's entries begin, entries were lost and the rest is unusable.
  if (above[0]?.index !== last.index + 1) return [];
  if (whole) return above;
  // Keep only the entries that continue the hash chain. In a damaged write-ahead log, surviving entries may have been superseded by lost
  // ones.
  const end = above.findIndex((entry, at) => !continuesChain(above[at - 1] ?? last, entry));
  return end < 0 ? above : above.slice(0, end);
}

/** Whether the group is still in its initial Raft state: no term, no vote and no entries. */
function isInitial({ hardState, entries, whole }: RecoveredGroup): boolean {
  const { term, vote, commit } = hardState;
  return whole && term === 0 && vote === 0 && commit === 0 && entries.length === 0;
}
