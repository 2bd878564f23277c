import { expect, it } from 'vitest';
import { SegmentFiles } from '../../../src/storage/segment/files.ts';
import { SimDisk } from '../../../src/testing/world/disk.ts';
import { seeded, TestEnvironment } from '../fixture.ts';

it.each(['log', 'entries', 'control'] as const)('a write to the %s file during a sync is covered by the next sync', async (extension) => {
  const disk = new SimDisk(new TestEnvironment(), seeded(1));
  await disk.makeDirectory('log');
  let syncs = 0;
  let during = async (): Promise<void> => {};
  const open = disk.open.bind(disk);
  disk.open = async (path, options) => {
    const file = await open(path, options);
    const sync = file.sync.bind(file);
    file.sync = async () => {
      syncs++;
      await during();
      await sync();
    };
    return file;
  };
  const files = new SegmentFiles(disk, 'log', { index: 1, offset: 0, generation: 0 });
  await files.write(extension, 0, [Uint8Array.of(1, 2)]);
  during = () => files.write(extension, 2, [Uint8Array.of(3, 4)]);
  await files.sync();
  during = async () => {};
  await files.sync();
  expect(syncs).toBe(2);
  await files.sync();
  expect(syncs).toBe(2);
});
