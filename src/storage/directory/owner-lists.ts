/**
 * The files in `owners/` record which replica owns a group's data, for up to 1,024 groups each. They do the job of the file `replica`
 * (replica-file.ts) on a broker with many replicas, where one write then creates hundreds. A listed group needs no directory until its log
 * writes a segment. A list is replaced atomically, and removed when it is empty. Big-endian:
 *
 *    0  u32  magic 'FLOW'
 *    4  u16  version 1
 *    6  u16  reserved, 0
 *    8  u32  crc32 of bytes 0 … 7
 *   12       rows of 36 bytes
 *
 * Each row has its own checksum, so that damage costs only the replicas that it hits:
 *    0  group key (24 bytes)
 *   24  u64  replicaId
 *   32  u32  crc32 of bytes 0 … 31
 */
import { viewOf } from '../../base/bytes.ts';
import type { Disk } from '../../base/environment.ts';
import { type GroupKey, type ReplicaId, readGroupKey, writeGroupKey } from '../../base/ids.ts';
import { publishFile, readFile } from '../disk/files.ts';
import { SharedSync } from '../disk/shared-sync.ts';
import { newerFormat } from '../newer-format.ts';
import { type Crc32, getUint53, putUint53 } from '../wal/frame.ts';

const MAGIC = 0x464c4f57;
const VERSION = 1;
const HEADER_BYTES = 12;
export const OWNER_ROW_BYTES = 36;
export const MAX_OWNER_ROWS = 1_024;

/** The replica that owns each group's data. */
export type Owners = ReadonlyMap<GroupKey, ReplicaId>;

/** An owner list as read from its file: the replica that owns the data of each group in it. */
export interface StoredOwnerList {
  readonly name: string;
  readonly owners: Map<GroupKey, ReplicaId>;
  /** The positions of the header and the rows that do not match their checksums. */
  readonly damagedAt: readonly number[];
}

export function encodeOwnerList(owners: Owners, crc32: Crc32): Uint8Array {
  const bytes = new Uint8Array(HEADER_BYTES + owners.size * OWNER_ROW_BYTES);
  const view = new DataView(bytes.buffer);
  view.setUint32(0, MAGIC);
  view.setUint16(4, VERSION);
  view.setUint32(8, crc32(bytes.subarray(0, 8)));
  let at = HEADER_BYTES;
  for (const [group, replicaId] of owners) {
    writeGroupKey(bytes, at, group);
    putUint53(view, at + 24, replicaId);
    view.setUint32(at + 32, crc32(bytes.subarray(at, at + 32)));
    at += OWNER_ROW_BYTES;
  }
  return bytes;
}

/** @throws DATA_DIRECTORY if a newer release wrote the file. Every version has the same header. */
export function decodeOwnerList(bytes: Uint8Array, crc32: Crc32): Omit<StoredOwnerList, 'name'> {
  const view = viewOf(bytes);
  const isIntact = (from: number, to: number) => to <= bytes.length && view.getUint32(to - 4) === crc32(bytes.subarray(from, to - 4));
  const damagedAt: number[] = [];
  if (!isIntact(0, HEADER_BYTES) || view.getUint32(0) !== MAGIC) damagedAt.push(0);
  else if (view.getUint16(4) > VERSION) throw newerFormat("A list of replicas' owners", view.getUint16(4), VERSION);
  const owners = new Map<GroupKey, ReplicaId>();
  for (let at = HEADER_BYTES; at < bytes.length; at += OWNER_ROW_BYTES) {
    if (isIntact(at, at + OWNER_ROW_BYTES)) owners.set(readGroupKey(bytes, at), getUint53(view, at + 24) as ReplicaId);
    else damagedAt.push(at);
  }
  return { owners, damagedAt };
}

/** Reads all lists in the directory `owners`, oldest first. */
export async function readOwnerLists(disk: Disk, path: string, crc32: Crc32): Promise<StoredOwnerList[]> {
  const lists: StoredOwnerList[] = [];
  for (const name of await disk.list(path))
    if (/^\d{8}\.owners$/.test(name)) lists.push({ name, ...decodeOwnerList(await readFile(disk, `${path}/${name}`), crc32) });
  return lists;
}

/** An owner list in memory: its file name, and the replica that owns the data of each group in it. */
type OwnerList = Pick<StoredOwnerList, 'name' | 'owners'>;

export interface OwnerListsOptions {
  readonly disk: Disk;
  /** The data directory. */
  readonly path: string;
  readonly crc32: Crc32;
}

/**
 * The owner lists in memory. A change rewrites its whole list file, and concurrent changes share one write. A list whose write failed stays
 * marked as changed, and is written again with the next change.
 */
export class OwnerLists {
  readonly #options: OwnerListsOptions;
  readonly #lists: Set<OwnerList>;
  /**
   * For every group that may be in a list file on the disk: that list, and the replica that owns the group's data. After a failed write,
   * this includes groups that were already removed from their list in memory.
   */
  readonly #rows = new Map<GroupKey, { readonly list: OwnerList; readonly replicaId: ReplicaId }>();
  readonly #changed = new Set<OwnerList>();
  readonly #sync = new SharedSync(() => this.#write());
  #lastNumber = 0;
  #hasDirectory: boolean;

  /** `lists` are the lists on the disk. The caller must have synced their file names and their directory. */
  constructor(options: OwnerListsOptions, lists: readonly OwnerList[]) {
    this.#options = options;
    this.#lists = new Set(lists);
    this.#hasDirectory = lists.length > 0;
    for (const list of lists) {
      this.#lastNumber = Math.max(this.#lastNumber, Number.parseInt(list.name, 10));
      for (const [group, replicaId] of list.owners) this.#rows.set(group, { list, replicaId });
    }
  }

  get groups(): Iterable<GroupKey> {
    return this.#rows.keys();
  }

  ownerOf(group: GroupKey): ReplicaId | undefined {
    return this.#rows.get(group)?.replicaId;
  }

  /** Records the group's owner, and resolves when that is durable. */
  set(group: GroupKey, replicaId: ReplicaId): Promise<void> {
    const list = this.#rows.get(group)?.list ?? this.#listWithRoom();
    this.#rows.set(group, { list, replicaId });
    list.owners.set(group, replicaId);
    this.#changed.add(list);
    return this.#sync.run();
  }

  /** Removes the group from its list, and resolves when that is durable. The group counts as listed until then. */
  async delete(group: GroupKey): Promise<void> {
    const list = this.#rows.get(group)?.list;
    if (list === undefined) return;
    list.owners.delete(group);
    this.#changed.add(list);
    await this.#sync.run();
    this.#rows.delete(group);
  }

  #listWithRoom(): OwnerList {
    for (const list of this.#lists) if (list.owners.size < MAX_OWNER_ROWS) return list;
    const list = { name: `${String(++this.#lastNumber).padStart(8, '0')}.owners`, owners: new Map() };
    this.#lists.add(list);
    return list;
  }

  async #write(): Promise<void> {
    const { disk, path } = this.#options;
    if (!this.#hasDirectory) {
      await disk.makeDirectory(`${path}/owners`);
      await disk.syncDirectory(path);
      this.#hasDirectory = true;
    }
    for (const list of [...this.#changed]) {
      this.#changed.delete(list);
      await this.#publish(list).catch((error: unknown) => {
        this.#changed.add(list);
        throw error;
      });
    }
  }

  async #publish({ name, owners }: OwnerList): Promise<void> {
    const { disk, path, crc32 } = this.#options;
    const directory = `${path}/owners`;
    if (owners.size > 0) return publishFile(disk, directory, name, encodeOwnerList(owners, crc32));
    if (await disk.exists(`${directory}/${name}`)) await disk.remove(`${directory}/${name}`);
    await disk.syncDirectory(directory);
  }
}
