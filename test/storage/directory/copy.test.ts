/** A copied data directory that gets its own cluster id. */
import { beforeEach, expect, it } from 'vitest';
import type { BrokerId, ClusterId } from '../../../src/base/ids.ts';
import { crc32 } from '../../../src/platform/crc32.ts';
import {
  type DirectoryContext,
  formatDirectory,
  initDirectory,
  isNewCopy,
  nextIncarnation,
  readDirectory,
  separateCopy,
} from '../../../src/storage/directory/identity.ts';
import { SimDisk } from '../../../src/testing/world/disk.ts';
import { seeded, TestEnvironment } from '../fixture.ts';

const brokerId = 1 as BrokerId;
const [original, copy, second] = ['a', 'b', 'c'].map((digit) => digit.repeat(32)) as [ClusterId, ClusterId, ClusterId];
let access: DirectoryContext;

beforeEach(async () => {
  access = { disk: new SimDisk(new TestEnvironment(), seeded(2)), path: 'data', crc32 };
  await initDirectory(access, { brokerId, random: seeded(1) });
});

async function formatted(): Promise<void> {
  await formatDirectory(access, { clusterId: original });
  await nextIncarnation(access, seeded(3));
}

const separate = (clusterId: ClusterId) => separateCopy(access, { brokerId, clusterId });

it('a copy gets the new cluster id and keeps everything else', async () => {
  await formatted();
  const before = await readDirectory(access);
  const after = await separate(copy);
  expect(after).toEqual({ ...before, version: 2, clusterId: copy, copy: { clusterIds: [original], incarnation: before?.incarnation } });
  expect(await readDirectory(access)).toEqual(after);
  expect(await separate(copy)).toEqual(after);
  await expect(initDirectory(access, { brokerId, clusterId: original, random: seeded(1) })).rejects.toThrow(
    /copied from that cluster.*Correct cluster\.id/,
  );
  await expect(initDirectory(access, { brokerId, clusterId: second, random: seeded(1) })).rejects.toThrow(/flotilla format --from-backup/);
});

it('a copy is new until a broker has run on it', async () => {
  await formatted();
  expect(isNewCopy(await readDirectory(access))).toBe(false);
  await separate(copy);
  expect(isNewCopy(await readDirectory(access))).toBe(true);
  await nextIncarnation(access, seeded(4));
  expect(isNewCopy(await readDirectory(access))).toBe(false);
});

it("a copy can return to the original's id only before a broker has run on it", async () => {
  await formatted();
  const before = await readDirectory(access);
  await separate(copy);
  expect(await separate(original)).toEqual(before);
  await separate(copy);
  await nextIncarnation(access, seeded(4));
  await expect(separate(original)).rejects.toThrow('a copy needs a different one');
});

it('a copy remembers each id that its metadata may still contain', async () => {
  await formatted();
  await separate(copy);
  expect((await separate(second)).copy?.clusterIds).toEqual([copy, original]);
  await expect(separate(original)).rejects.toThrow('a copy needs a different one');
  expect((await separate(copy)).copy?.clusterIds).toEqual([original]);
});

it("separating a copy is refused without cluster data, for another broker, or with the original's id", async () => {
  await expect(separate(copy)).rejects.toThrow('holds no data of a cluster');
  await formatted();
  const before = await readDirectory(access);
  await expect(separateCopy(access, { brokerId: 2 as BrokerId, clusterId: copy })).rejects.toThrow('belongs to broker 1, not 2');
  await expect(separate(original)).rejects.toThrow('a copy needs a different one');
  expect(await readDirectory(access)).toEqual(before);
});
