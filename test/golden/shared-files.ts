/** The formats of feature level 11: lists of replicas' owners, and files of shared tails. */
import type { ReplicaId } from '../../src/base/ids.ts';
import { crc32 } from '../../src/platform/crc32.ts';
import { decodeOwnerList, encodeOwnerList } from '../../src/storage/directory/owner-lists.ts';
import { withFile } from '../../src/storage/disk/files.ts';
import { readRun, readRunRows, writeTailFile } from '../../src/storage/tails/file.ts';
import { SimDisk } from '../../src/testing/world/disk.ts';
import { bytesOf, chainOf, groupKey, seeded, TestEnvironment } from '../storage/fixture.ts';
import type { Format } from './formats.ts';

const owners = new Map([
  [groupKey(0), 4711 as ReplicaId],
  [groupKey(70_000), (2 ** 33 + 1) as ReplicaId],
]);

const OWNER_LIST: Format = {
  name: 'owner-list-v1',
  write: () => encodeOwnerList(owners, crc32),
  read: (bytes) => {
    const list = decodeOwnerList(bytes, crc32);
    return list.damagedAt.length === 0 ? list.owners : undefined;
  },
  says: owners,
  uncovered: [],
};

const runs = [
  { group: groupKey(0), entries: chainOf(3, { bytes: 61 }).slice(1) },
  { group: groupKey(70_000), entries: chainOf(1, { bytes: 64, term: 9, records: 2 }) },
];

export const fileOfBytes = (bytes: Uint8Array) => ({ read: async (at: number, length: number) => bytes.slice(at, at + length) });

const TAIL_FILE: Format = {
  name: 'tail-file-v1',
  write: async () => {
    const disk = new SimDisk(new TestEnvironment(), seeded(1));
    await withFile(disk, 'tails', (file) => writeTailFile(file, runs, crc32), { create: true });
    return disk.bytes('tails');
  },
  read: async (bytes) => {
    const { rows, damagedAt } = await readRunRows(fileOfBytes(bytes), crc32);
    const entries = await Promise.all(rows.map((row) => readRun(fileOfBytes(bytes), row, crc32)));
    if (damagedAt.length > 0 || entries.includes(undefined)) return undefined;
    return rows.map(({ group, firstIndex, lastIndex }, at) => [group, firstIndex, lastIndex, bytesOf(entries[at] ?? [])]);
  },
  says: runs.map(({ group, entries }) => [group, entries[0]?.index, entries.at(-1)?.index, bytesOf(entries)]),
  uncovered: [],
};

export const SHARED_FILES: readonly Format[] = [OWNER_LIST, TAIL_FILE];
