/**
 * The directories of Raft groups: their names, their owners, and moving them to quarantine. Every rename is durable when its method returns
 * (hazard B26).
 *
 *   groups/TOPICID-PARTITION.GENERATION             a replica's log
 *   groups/TOPICID-PARTITION.GENERATION.new         a log that is being created
 *   groups/TOPICID-PARTITION.GENERATION.staged      a snapshot that is arriving from the leader (snapshot/staged.ts)
 *   groups/TOPICID-PARTITION.GENERATION.installed   a complete snapshot, which replaces the log even after a crash
 *   quarantine/TOPICID-PARTITION.GENERATION[.N].INCARNATION.aside   a possibly incomplete log, kept until the replica's probation ends
 *   quarantine/TOPICID-PARTITION.GENERATION[.N].INCARNATION         a log that this incarnation deleted or replaced (quarantine.ts)
 */
import type { Disk } from '../../base/environment.ts';
import { decodeGroupKey, encodeGroupKey, type GroupKey, isUuid, type ReplicaId, type TopicId } from '../../base/ids.ts';
import { parseSegmentName } from '../segment/files.ts';
import type { Crc32 } from '../wal/frame.ts';
import type { Quarantine } from './quarantine.ts';
import { bindDirectory, bindUnnamed, boundTo } from './replica-file.ts';

const UNNAMED = '.new';
const STAGED = '.staged';
const INSTALLED = '.installed';

export interface GroupDirectoriesOptions {
  readonly disk: Disk;
  /** The data directory. */
  readonly path: string;
  readonly quarantine: Quarantine;
  readonly crc32: Crc32;
}

export class GroupDirectories {
  readonly #options: GroupDirectoriesOptions;
  readonly #groups: Set<GroupKey>;
  /** Groups with a staged snapshot that the previous process left. */
  readonly #staged: Set<GroupKey>;
  /** Groups with a complete snapshot whose installation a crash interrupted. */
  readonly installed: readonly GroupKey[];

  #syncing: Promise<void> = Promise.resolve();
  #nextSync: Promise<void> | undefined;

  private constructor(options: GroupDirectoriesOptions, names: readonly string[]) {
    this.#options = options;
    this.#groups = new Set(groupsNamed(names, ''));
    this.#staged = new Set(groupsNamed(names, STAGED));
    this.installed = groupsNamed(names, INSTALLED);
  }

  /** Lists the directories. Removes half-created ones, and staged snapshots of groups that have no directory. */
  static async list(options: GroupDirectoriesOptions): Promise<GroupDirectories> {
    const { disk, path } = options;
    const names = await disk.list(`${path}/groups`);
    for (const name of names) {
      const orphaned = name.endsWith(STAGED) && !names.includes(name.slice(0, -STAGED.length));
      if (name.endsWith(UNNAMED) || orphaned) await disk.removeTree(`${path}/groups/${name}`);
    }
    return new GroupDirectories(options, names);
  }

  get groups(): readonly GroupKey[] {
    return [...this.#groups];
  }

  get count(): number {
    return this.#groups.size;
  }

  has(group: GroupKey): boolean {
    return this.#groups.has(group);
  }

  pathOf(group: GroupKey): string {
    // Use join, because V8 would keep nested templates as a tree of eleven parts, for each of thousands of groups.
    return [this.#options.path, '/groups/', directoryNameOf(group)].join('');
  }

  stagedPathOf(group: GroupKey): string {
    return `${this.pathOf(group)}${STAGED}`;
  }

  installedPathOf(group: GroupKey): string {
    return `${this.pathOf(group)}${INSTALLED}`;
  }

  /** See {@link boundTo}. */
  ownerOf(group: GroupKey): Promise<ReplicaId | undefined> {
    const { disk, crc32 } = this.#options;
    return boundTo(disk, this.pathOf(group), crc32);
  }

  bind(group: GroupKey, replicaId: ReplicaId): Promise<void> {
    const { disk, crc32 } = this.#options;
    return bindDirectory(disk, this.pathOf(group), replicaId, crc32);
  }

  /** Creates the directory. It gets its final name only after its owner is recorded in it. */
  async create(group: GroupKey, replicaId: ReplicaId): Promise<void> {
    const { disk, crc32 } = this.#options;
    const path = this.pathOf(group);
    const unnamed = `${path}${UNNAMED}`;
    // It already has its name if an earlier attempt failed to make the rename durable.
    if (await this.isNamed(group)) await this.bind(group, replicaId);
    else {
      await disk.makeDirectory(unnamed);
      await bindUnnamed(disk, unnamed, replicaId, crc32);
      await disk.rename(unnamed, path);
    }
    await this.#syncNames();
    this.#groups.add(group);
  }

  /** Whether a directory with the group's name exists, durably or not. */
  isNamed(group: GroupKey): Promise<boolean> {
    return this.#options.disk.exists(this.pathOf(group));
  }

  /** Hands the directory to the group `successor`. It must already be bound to the replica. */
  async rename(group: GroupKey, successor: GroupKey): Promise<void> {
    const { disk, path } = this.#options;
    if (!(await this.isNamed(successor))) await disk.rename(this.pathOf(group), this.pathOf(successor));
    await disk.syncDirectory(`${path}/groups`);
    this.#groups.delete(group);
    this.#groups.add(successor);
  }

  /** Moves the group's directory to quarantine (hazard B24). */
  quarantine(group: GroupKey): Promise<void> {
    return this.#moveAway(group, 'take');
  }

  /** Moves the group's directory aside, where it is never purged, because it may be the last copy. */
  setAside(group: GroupKey): Promise<void> {
    return this.#moveAway(group, 'setAside');
  }

  /** Checks the disk itself, because an earlier attempt may have moved the directory and failed to make that durable. */
  async #moveAway(group: GroupKey, how: 'take' | 'setAside'): Promise<void> {
    const { quarantine } = this.#options;
    if (await this.isNamed(group)) await quarantine[how](this.pathOf(group), directoryNameOf(group));
    this.#groups.delete(group);
    await quarantine.sync();
    await this.#syncNames();
  }

  /** Turns the group's set-aside logs into ordinary quarantined logs. */
  releaseAside(group: GroupKey): Promise<void> {
    return this.#options.quarantine.releaseAside(directoryNameOf(group));
  }

  /** Commits a complete, verified snapshot. From then on it is the replica's log, even after a crash. */
  async commitStaged(group: GroupKey, replicaId: ReplicaId): Promise<void> {
    const { disk, crc32 } = this.#options;
    await bindDirectory(disk, this.stagedPathOf(group), replicaId, crc32);
    await disk.rename(this.stagedPathOf(group), this.installedPathOf(group));
    await this.#syncNames();
  }

  /** Renames the installed snapshot to the group's name, and moves the old log to quarantine. */
  async nameInstalled(group: GroupKey): Promise<void> {
    const { disk } = this.#options;
    await this.quarantine(group);
    await disk.rename(this.installedPathOf(group), this.pathOf(group));
    await this.#syncNames();
    this.#groups.add(group);
  }

  /** Discards a snapshot that the previous process staged, unless it reaches beyond the end of the log. */
  async discardOutdated(group: GroupKey, lastIndex: number): Promise<void> {
    if (!this.#staged.delete(group)) return;
    const names = await this.#options.disk.list(this.stagedPathOf(group));
    const reaches = names.some((name) => (parseSegmentName(name, 'snapshot')?.index ?? 0) - 1 > lastIndex);
    if (!reaches) await this.discardStaged(group);
  }

  async discardStaged(group: GroupKey): Promise<void> {
    await this.#options.disk.removeTree(this.stagedPathOf(group));
  }

  async discardInstalled(group: GroupKey): Promise<void> {
    const { disk } = this.#options;
    await disk.removeTree(this.installedPathOf(group));
    await this.#syncNames();
  }

  /** Callers that arrive during a sync share the next one, because thousands of directories may be created at once. */
  #syncNames(): Promise<void> {
    this.#nextSync ??= this.#syncing.then(() => {
      const { disk, path } = this.#options;
      const sync = disk.syncDirectory(`${path}/groups`);
      this.#syncing = sync.catch(() => {});
      this.#nextSync = undefined;
      return sync;
    });
    return this.#nextSync;
  }
}

function groupsNamed(names: readonly string[], suffix: string): GroupKey[] {
  const named = names.filter((name) => name.endsWith(suffix)).map((name) => groupOfDirectory(name.slice(0, name.length - suffix.length)));
  return named.filter((group) => group !== undefined);
}

export function directoryNameOf(group: GroupKey): string {
  const { topicId, partition, groupGeneration } = decodeGroupKey(group);
  return [topicId, '-', partition, '.', groupGeneration].join('');
}

export function groupOfDirectory(name: string): GroupKey | undefined {
  const match = /^([0-9a-f]{32})-(\d+)\.(\d+)$/.exec(name);
  const topicId = match?.[1];
  if (match === null || topicId === undefined || !isUuid(topicId)) return undefined;
  return encodeGroupKey({ topicId: topicId as TopicId, partition: Number(match[2]), groupGeneration: Number(match[3]) });
}
