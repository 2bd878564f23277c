/** Inspects the data directory of a stopped broker, for `flotilla log`. It changes nothing. */
import type { Disk } from '../../base/environment.ts';
import { FlotillaError } from '../../base/errors.ts';
import { formatGroupKey, type GroupKey, type ReplicaId } from '../../base/ids.ts';
import type { Entry } from '../../entry/entry.ts';
import { directoryNameOf, parseGroupDirectoryName } from '../directory/groups.ts';
import { type DirectoryIdentity, IDENTITY_FILES, readIdentityFile } from '../directory/identity.ts';
import { type Owners, readOwnerLists } from '../directory/owner-lists.ts';
import { isAside } from '../directory/quarantine.ts';
import { readDirectoryOwner } from '../directory/replica-file.ts';
import { readFile, withFile } from '../disk/files.ts';
import type { Checksums } from '../payload.ts';
import { parseSegmentName } from '../segment/files.ts';
import { decodeSnapshot, type SegmentSnapshot } from '../snapshot/record.ts';
import { isTailFile, type RunRow, readRun, readRunRows } from '../tails/file.ts';
import { recoverRuns } from '../tails/recovery.ts';
import { readWal, type StoredWal, type StoredWalGroup } from '../wal/recovery.ts';
import { type Damage, listSegments, type StoredSegment } from './log.ts';

/** What an inspection found in a data directory. */
export interface StoredDirectory {
  /** Undefined if the identity is missing or damaged. */
  readonly identity: DirectoryIdentity | undefined;
  readonly wal: StoredWal;
  readonly replicas: readonly StoredReplica[];
  /** The logs in quarantine that are set aside: they may be the last copy, and are never purged (directory/quarantine.ts). */
  readonly aside: readonly StoredReplica[];
  /** The names of deleted or replaced logs. directory/quarantine.ts describes how long they stay. */
  readonly quarantine: readonly string[];
  /** The damage that can be found without reading the segments in full. */
  readonly damage: readonly Damage[];
}

/** What an inspection found of one replica's log. */
export interface StoredReplica {
  readonly group: GroupKey;
  /** The path of the replica's directory. It does not exist if the replica has only a row in an owner list (directory/groups.ts). */
  readonly directory: string;
  /** The replica that owns the data. Undefined if the stored record of that is damaged or missing. */
  readonly replicaId: ReplicaId | undefined;
  /**
   * The group's state in the write-ahead log, together with its entries from shared tail files. Undefined if there is none, in which case a
   * broker could not start the replica.
   */
  readonly wal: StoredWalGroup | undefined;
  readonly segments: readonly StoredSegment[];
  /** The readable snapshots, in order. */
  readonly snapshots: readonly SegmentSnapshot[];
}

/** The data directory to inspect, with the checksum functions that verify its files. */
export interface DirectoryContext extends Checksums {
  readonly disk: Disk;
  /** The data directory. */
  readonly path: string;
}

/** Reads the identity, the write-ahead log and the replicas of a data directory. @throws DATA_DIRECTORY if the path is not one. */
export async function readStored(access: DirectoryContext): Promise<StoredDirectory> {
  const { disk, path } = access;
  const damage: Damage[] = [];
  const identity = await readIdentity(access, damage);
  const checksums = { crc32: access.crc32, crc32c: access.crc32c };
  const wal = await readWal({ disk, path: `${path}/wal`, checksums });
  const names = await disk.list(`${path}/groups`);
  if (identity === undefined && damage.length === 0 && wal.files.length === 0 && names.length === 0) {
    throw new FlotillaError(
      'DATA_DIRECTORY',
      `${path} is not a data directory. Give the path that log.dirs has in the broker's configuration.`,
    );
  }
  damage.push(...wal.damage);
  const replicas: StoredReplica[] = [];
  const owners = await readOwners(access, damage);
  const shared = await readSharedRuns(access, wal, damage);
  for (const name of new Set([...names, ...[...owners.keys()].map(directoryNameOf)].sort())) {
    const group = parseGroupDirectoryName(name);
    if (group === undefined) continue;
    const known = { wal: await withShared(wal.groups.get(group), shared.get(group)), replicaId: owners.get(group) };
    const replica = await readReplica(access, group, `${path}/groups/${name}`, known, damage);
    replicas.push(replica);
    if (replica.wal?.whole === false) {
      const what = `the write-ahead log can't prove that ${formatGroupKey(group)} is complete, so this replica will not start and must be replaced`;
      damage.push({ file: `${path}/wal`, position: 0, what });
    }
  }
  const quarantine = await disk.list(`${path}/quarantine`);
  const aside: StoredReplica[] = [];
  for (const name of quarantine) {
    const group = isAside(name) ? parseGroupDirectoryName(name.split('.', 2).join('.')) : undefined;
    if (group !== undefined) aside.push(await readReplica(access, group, `${path}/quarantine/${name}`, {}, []));
  }
  return { identity, wal, replicas, aside, quarantine, damage };
}

async function readIdentity({ disk, path, crc32 }: DirectoryContext, damage: Damage[]): Promise<DirectoryIdentity | undefined> {
  let identity: DirectoryIdentity | undefined;
  for (const file of IDENTITY_FILES) {
    try {
      identity ??= await readIdentityFile({ disk, path, crc32 }, file);
    } catch (error) {
      if (!(error instanceof FlotillaError)) throw error;
      damage.push({ file: `${path}/${file}`, position: 0, what: error.message });
    }
  }
  return identity;
}

async function readOwners({ disk, path, crc32 }: DirectoryContext, damage: Damage[]): Promise<Owners> {
  const lists = await readOwnerLists(disk, `${path}/owners`, crc32);
  for (const { name, damagedAt } of lists)
    for (const position of damagedAt) damage.push({ file: `${path}/owners/${name}`, position, what: 'does not match its checksum' });
  return new Map(lists.flatMap(({ owners }) => [...owners]));
}

/** One group's consecutive entries in a shared tail file (tails/file.ts). `entries` is undefined if they are damaged. */
type StoredRun = RunRow & { readonly entries: readonly Entry[] | undefined };

/** Reads from the shared tail files each group's runs (consecutive entries) that are not in its segments yet, in the order of the files. */
async function readSharedRuns({ disk, path, crc32 }: DirectoryContext, { groups }: StoredWal, damage: Damage[]) {
  const runs: StoredRun[] = [];
  const isNeeded = ({ group, lastIndex }: RunRow) => lastIndex > (groups.get(group)?.synced ?? lastIndex);
  for (const name of (await disk.list(`${path}/tails`)).filter(isTailFile)) {
    await withFile(disk, `${path}/tails/${name}`, async (file) => {
      const { rows, damagedAt } = await readRunRows(file, crc32);
      for (const row of rows.filter(isNeeded)) {
        const entries = await readRun(file, row, crc32);
        if (entries === undefined) damagedAt.push(row.position);
        runs.push({ ...row, entries });
      }
      for (const position of damagedAt) damage.push({ file: `${path}/tails/${name}`, position, what: 'does not match its checksum' });
    });
  }
  return Map.groupBy(runs, ({ group }) => group);
}

async function withShared(group: StoredWalGroup | undefined, runs: readonly StoredRun[] = []): Promise<StoredWalGroup | undefined> {
  if (group === undefined) return undefined;
  const { synced, shared, entries, whole } = group;
  const found = (await recoverRuns(runs, { index: synced }, shared, async (run) => run.entries)).flatMap((run) => run.entries);
  return { ...group, entries: [...found, ...entries], whole: whole && found.length === shared - synced };
}

async function readReplica(
  { disk, crc32 }: DirectoryContext,
  group: GroupKey,
  directory: string,
  { wal, replicaId }: Partial<Pick<StoredReplica, 'wal' | 'replicaId'>>,
  damage: Damage[],
): Promise<StoredReplica> {
  const owner = replicaId ?? (await readDirectoryOwner(disk, directory, crc32));
  if (owner === undefined)
    damage.push({ file: `${directory}/replica`, position: 0, what: 'does not say which replica owns the directory' });
  const snapshots: SegmentSnapshot[] = [];
  for (const name of await disk.list(directory)) {
    if (parseSegmentName(name, 'snapshot') === undefined) continue;
    const snapshot = decodeSnapshot(await readFile(disk, `${directory}/${name}`), crc32);
    if (snapshot !== undefined) snapshots.push(snapshot);
    else damage.push({ file: `${directory}/${name}`, position: 0, what: 'does not match its checksum, or was written by a newer release' });
  }
  const segments = await listSegments({ disk, directory });
  return { group, directory, replicaId: owner, wal, segments, snapshots };
}
