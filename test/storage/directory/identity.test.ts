/** The identity of a data directory, and the errors that users get if it does not match. */
import { beforeEach, describe, expect, it } from 'vitest';
import type { BrokerId, ClusterId, DirectoryId, ReplicaId } from '../../../src/base/ids.ts';
import { crc32 } from '../../../src/platform/crc32.ts';
import {
  bindMetadataReplica,
  type DirectoryContext,
  formatDirectory,
  initDirectory,
  markRebuilding,
  markUpToDate,
  metadataReplicaOf,
  nextIncarnation,
  readDirectory,
  readIdentityFile,
  separateCopy,
  succeedNewerCopy,
} from '../../../src/storage/directory/identity.ts';
import { SimDisk } from '../../../src/testing/world/disk.ts';
import { seeded, TestEnvironment } from '../fixture.ts';

const brokerId = 1 as BrokerId;
const cluster = (digit: string) => digit.repeat(32) as ClusterId;
let disk: SimDisk;
let access: DirectoryContext;

beforeEach(() => {
  disk = new SimDisk(new TestEnvironment(), seeded(2));
  access = { disk, path: 'data', crc32 };
});

const init = (more: object = {}) => initDirectory(access, { brokerId, random: seeded(1), ...more });
const refused = (message: string) => expect.objectContaining({ code: 'DATA_DIRECTORY', message });

async function put(name: string, text: string): Promise<void> {
  await disk.makeDirectory('data');
  const file = await disk.open(`data/${name}`, { create: true });
  await file.truncate(0);
  await file.write(0, [Buffer.from(text)]);
  await file.close();
}

/** Returns a file with a valid checksum for any content. */
function signed(identity: object): string {
  const checksum = crc32(Buffer.from(JSON.stringify(identity)))
    .toString(16)
    .padStart(8, '0');
  return JSON.stringify({ checksum, identity });
}

describe('a new directory', () => {
  it('survives a power cut, and the copy of its identity file can replace the original', async () => {
    const made = await init();
    expect(made).toEqual({ version: 1, directoryId: made.directoryId, brokerId, incarnation: 0 });
    disk.crash();
    disk.restart();
    expect(disk.files()).toEqual(['data/directory.copy.json', 'data/directory.json']);
    for (const file of ['directory.copy.json', 'directory.json']) expect(await readIdentityFile(access, file)).toEqual(made);
    await disk.remove('data/directory.json');
    expect(await readDirectory(access)).toEqual(made);
    expect(await init()).toEqual(made);
  });

  it.each([
    ['/data', '/'],
    ['/a/data', '/a'],
    ['a/b/data//', 'a/b'],
    ['data', '.'],
  ])('at %s is made durable by syncing %s', async (path, parent) => {
    const synced: string[] = [];
    const sync = disk.syncDirectory.bind(disk);
    disk.syncDirectory = (directory) => {
      synced.push(directory);
      return sync(directory);
    };
    await initDirectory({ ...access, path }, { brokerId, random: seeded(1) });
    expect(synced[0]).toBe(parent);
  });

  it('belongs to a cluster once formatted, and formatting it again keeps the cluster and the first voters', async () => {
    await expect(formatDirectory(access, { clusterId: cluster('c') })).rejects.toThrow(
      refused('data is not initialised. Start the broker on it once, or format it.'),
    );
    const before = await init();
    const controllerVoters = [{ replicaId: 3 as ReplicaId, brokerId, directoryId: before.directoryId }];
    const formatted = await formatDirectory(access, { clusterId: cluster('c'), controllerVoters });
    expect(formatted).toEqual({ ...before, clusterId: cluster('c'), controllerVoters });
    expect(await formatDirectory(access, { clusterId: cluster('c') })).toEqual(formatted);
    expect(await readDirectory(access)).toEqual(formatted);
  });
});

describe('a directory that does not match its broker', () => {
  it('is refused with a message that names its owner and says what to do', async () => {
    await init();
    await formatDirectory(access, { clusterId: cluster('c') });
    await expect(init({ brokerId: 2 as BrokerId })).rejects.toThrow(
      refused('data belongs to broker 1, not 2. Start broker 1 on it, or choose another directory.'),
    );
    const message =
      `data belongs to cluster ${cluster('c')}, not ${cluster('d')}. Choose another directory, or remove this one if its data is not needed. ` +
      'To turn a copy of that cluster into a separate cluster, run `flotilla format --from-backup`.';
    await expect(init({ clusterId: cluster('d') })).rejects.toThrow(refused(message));
    await expect(init({ clusterId: cluster('c') })).resolves.toMatchObject({ clusterId: cluster('c') });
  });

  it.each([
    ['its checksum does not match', signed({ version: 1, directoryId: 'a'.repeat(32) }).replace('aaa', 'aab')],
    ['it is not a directory identity', '{ "checksum": "00000000"'],
    ['it is not a directory identity', '{ "checksum": "00000000" }'],
    ['it is not a directory identity', '{ "checksum": 5, "identity": { "version": 1 } }'],
    ['it is not a directory identity', '{ "checksum": "00000000", "identity": { "version": "1" } }'],
    ['its directoryId is not a UUID', signed({ version: 1, directoryId: 'a' })],
  ])('is damaged when %s: %s', async (what, text) => {
    await put('directory.json', text);
    const advice = 'Restore it, or wipe the directory and let the broker rejoin as a new one.';
    await expect(readDirectory(access)).rejects.toThrow(refused(`data/directory.json is damaged: ${what}. ${advice}`));
    // If both files are damaged, the error names the first. One intact file is enough.
    await put('directory.copy.json', 'nothing');
    await expect(readDirectory(access)).rejects.toThrow(/^data\/directory.json is damaged/);
    const whole = { version: 1, directoryId: 'b'.repeat(32), brokerId, incarnation: 7 };
    await put('directory.copy.json', signed(whole));
    expect(await readDirectory(access)).toEqual(whole);
  });

  it('is refused if a newer release wrote its identity file, even with a readable copy, or if the file cannot be read', async () => {
    await init();
    await put('directory.json', signed({ version: 4, directoryId: 'a'.repeat(32) }));
    await expect(readDirectory(access)).rejects.toThrow(
      'data was written by a newer release (format 4, this one reads up to 3). Start that release.',
    );
    disk.intercept = ({ kind }) => (kind === 'open' ? 'EIO' : undefined);
    await expect(readDirectory(access)).rejects.toThrow(/^Cannot read data\/directory.json: EIO.*\. Check its permissions\.$/);
  });

  it('cannot get an incarnation, a metadata replica or a separate cluster id before it is initialised', async () => {
    const message = refused('data is not initialised. Format it first.');
    await expect(nextIncarnation(access, seeded(3))).rejects.toThrow(message);
    await expect(bindMetadataReplica(access, { replicaId: 1 as ReplicaId, held: true, generation: 0 })).rejects.toThrow(message);
    const advice = 'Restore the backup there first, or correct log.dirs.';
    const separate = separateCopy(access, { brokerId, clusterId: cluster('d') });
    await expect(separate).rejects.toThrow(refused(`data holds no data of a cluster. ${advice}`));
  });
});

describe('the metadata replica of a directory', () => {
  const voter = (replicaId: number, directoryId: DirectoryId) => ({ replicaId: replicaId as ReplicaId, brokerId, directoryId });

  it("is the initial voter with this directory's id, until another replica is bound", async () => {
    const { directoryId } = await init();
    expect(metadataReplicaOf(await init())).toEqual({ replicaId: 0, held: false, generation: 0 });
    const controllerVoters = [voter(4, 'b'.repeat(32) as DirectoryId), voter(5, directoryId)];
    expect(metadataReplicaOf(await formatDirectory(access, { clusterId: cluster('c'), controllerVoters }))).toEqual({
      replicaId: 5,
      held: true,
      generation: 0,
    });
    const bound = { replicaId: 9 as ReplicaId, held: false, generation: 2 };
    await bindMetadataReplica(access, bound);
    expect(metadataReplicaOf(await init())).toEqual(bound);
  });
});

describe('the incarnations of a directory', () => {
  it('increase in steps larger than any earlier release used, and the last 64 are remembered', async () => {
    await init();
    const names = [0];
    for (let start = 0; start < 66; start++) {
      const random = { uint32: () => (start % 2 === 0 ? 0 : 2 ** 32 - 1) };
      names.unshift((await nextIncarnation(access, random)).incarnation);
    }
    const steps = names.slice(0, -1).map((name, at) => name - (names[at + 1] ?? 0));
    expect(Math.min(...steps)).toBe(1 << 10);
    expect(Math.max(...steps)).toBeLessThan(1 << 24);
    expect((await readDirectory(access))?.earlier).toEqual(names.slice(1, 65));
  });

  it('continue after that of a newer copy, and the directory stays outdated until it is marked up to date', async () => {
    await init();
    const before = await nextIncarnation(access, seeded(3));
    const after = await succeedNewerCopy(access, before.incarnation + 2 ** 30, seeded(3));
    expect(after).toMatchObject({ outdated: true, earlier: [before.incarnation + 2 ** 30, 0] });
    expect(after.incarnation).toBeGreaterThan(before.incarnation + 2 ** 30);
    expect((await succeedNewerCopy(access, 5, seeded(3))).incarnation).toBeGreaterThan(after.incarnation);
    await markUpToDate(access);
    expect(await readDirectory(access)).not.toHaveProperty('outdated');
  });

  it('keep the progress of a rebuild across a restart, but not if yet another copy has run', async () => {
    await init();
    await succeedNewerCopy(access, 2 ** 30, seeded(3));
    await markRebuilding(access, 7 as ReplicaId);
    expect((await nextIncarnation(access, seeded(3))).outdated).toEqual({ firstOwnReplica: 7 });
    expect((await succeedNewerCopy(access, 2 ** 31, seeded(3))).outdated).toBe(true);
  });

  it('keep both of two changes that overlap', async () => {
    await init();
    await succeedNewerCopy(access, 2 ** 30, seeded(3));
    const metadataReplica = { replicaId: 9 as ReplicaId, held: true, generation: 0 };
    await Promise.all([bindMetadataReplica(access, metadataReplica), markUpToDate(access)]);
    const identity = await readDirectory(access);
    expect([identity?.metadataReplica, identity?.outdated]).toEqual([metadataReplica, undefined]);
  });
});

it('a copy of a copy remembers the last sixteen cluster ids that its metadata may still contain', async () => {
  await init();
  await formatDirectory(access, { clusterId: cluster('0') });
  const ids = Array.from({ length: 18 }, (_, i) => (i + 16).toString(16).repeat(16) as ClusterId);
  for (const clusterId of ids) await separateCopy(access, { brokerId, clusterId });
  expect((await readDirectory(access))?.copy?.clusterIds).toEqual(ids.slice(1, 17).toReversed());
  const what = `${ids[5]} is the id of the cluster that data was copied from`;
  await expect(separateCopy(access, { brokerId, clusterId: ids[5] as ClusterId })).rejects.toThrow(
    refused(`${what}, and a copy needs a different one. Change --cluster-id, or cluster.id in the configuration.`),
  );
});
