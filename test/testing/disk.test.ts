import { describe, expect, test } from 'vitest';
import { SimDisk } from '../../src/testing/world/disk.ts';
import { diskOfProcess } from '../../src/testing/world/process-disk.ts';
import { SeededRandom } from '../../src/testing/world/random.ts';
import { VirtualEnvironment } from '../../src/testing/world/virtual-environment.ts';

function world(seed = 1) {
  const environment = VirtualEnvironment.standalone(seed);
  const disk = new SimDisk(environment, new SeededRandom(seed));
  const settle = <T>(promise: Promise<T>) => environment.time.settle(promise, 1_000);
  const opened = async (path: string) => {
    const file = await settle(disk.open(path, { create: true }));
    await settle(disk.syncDirectory(''));
    return file;
  };
  const cut = () => {
    disk.crash();
    disk.restart();
  };
  return { environment, disk, settle, opened, cut };
}

const ones = (length: number) => [new Uint8Array(length).fill(1)];

describe('the simulated disk', () => {
  test('ignores what a killed process still asks of it (broker seed 300009)', async () => {
    const { disk, settle } = world();
    const process = { killed: false };
    const seen = diskOfProcess(disk, process);
    await settle(seen.open('before', { create: true }));
    process.killed = true;
    disk.kill();
    void seen.open('after', { create: true });
    expect([await settle(disk.list('')), disk.openFiles.size]).toEqual([['before'], 0]);
  });

  test('does not let either of two concurrent syncs cover a write that started after it', async () => {
    // An unsynced write survives by chance, so it must be lost in some of twenty worlds.
    let lost = 0;
    for (let seed = 1; seed <= 20; seed++) {
      const { disk, settle, opened, cut } = world(seed);
      const file = await opened('a');
      await settle(file.write(0, ones(512)));
      const first = file.sync();
      const second = file.sync();
      const late = file.write(512, ones(512));
      await settle(Promise.all([first, second, late]));
      cut();
      const bytes = disk.bytes('a');
      expect([...bytes.subarray(0, 512)]).toEqual([...(ones(512)[0] as Uint8Array)]);
      if (bytes.length <= 512 || bytes[512] === 0) lost++;
    }
    expect(lost).toBeGreaterThan(0);
  });

  test('keeps the data of a failed sync readable, but loses it in a crash even after another sync', async () => {
    const { disk, settle, opened, cut } = world();
    const file = await opened('a');
    const end = disk.impose(({ kind }) => (kind === 'sync' ? 'EIO' : undefined));
    await settle(file.write(0, ones(512)));
    await expect(settle(file.sync())).rejects.toThrow('EIO: injected');
    end();
    await settle(file.sync());
    expect(disk.bytes('a')).toHaveLength(512);
    cut();
    expect(disk.bytes('a')).toHaveLength(0);
  });

  test('persists the entries of different directories independently, and those of one directory in order', async () => {
    const outcomes = new Set<string>();
    for (let seed = 1; seed <= 60; seed++) {
      const { disk, settle, cut } = world(seed);
      for (const path of ['x', 'y']) await settle(disk.makeDirectory(path));
      await settle(disk.syncDirectory(''));
      for (const path of ['x/1', 'y/1', 'x/2', 'y/2']) await settle(disk.open(path, { create: true }));
      cut();
      outcomes.add(disk.files().join());
    }
    expect(outcomes).toContain('x/1,x/2');
    expect(outcomes).toContain('y/1,y/2');
    expect([...outcomes].filter((files) => /(?<!x\/1,)x\/2|(?<!y\/1,)y\/2/.test(files))).toEqual([]);
  });

  test.each(['removeTree', 'rename'] as const)('keeps the synced files of a directory that reuses the name of another: %s', async (how) => {
    for (let seed = 1; seed <= 20; seed++) {
      const { disk, settle, cut } = world(seed);
      await settle(disk.makeDirectory('x'));
      await settle(disk.open('x/old', { create: true }));
      for (const path of ['x', '']) await settle(disk.syncDirectory(path));
      await settle(how === 'rename' ? disk.rename('x', 'y') : disk.removeTree('x'));
      await settle(disk.makeDirectory('x'));
      await settle(disk.open('x/new', { create: true }));
      for (const path of ['x', '']) await settle(disk.syncDirectory(path));
      cut();
      expect(disk.files()).toEqual(how === 'rename' ? ['x/new', 'y/old'] : ['x/new']);
    }
  });

  test('refuses to rename a directory over one that is not empty', async () => {
    const { disk, settle } = world();
    for (const path of ['x', 'y']) await settle(disk.makeDirectory(path));
    await settle(disk.open('y/file', { create: true }));
    await expect(settle(disk.rename('x', 'y'))).rejects.toMatchObject({ code: 'ENOTEMPTY' });
    await settle(disk.remove('y/file'));
    await settle(disk.rename('x', 'y'));
    expect(disk.files()).toEqual([]);
  });

  test("does not leak a directory's unsynced files into another that takes its name", async () => {
    const { disk, settle, cut } = world();
    await settle(disk.makeDirectory('x'));
    await settle(disk.syncDirectory(''));
    await settle(disk.open('x/old', { create: true }));
    await settle(disk.rename('x', 'y'));
    await settle(disk.makeDirectory('x'));
    await settle(disk.syncDirectory(''));
    await settle(disk.open('x/new', { create: true }));
    await settle(disk.syncDirectory('x'));
    cut();
    expect(disk.files().filter((path) => path.startsWith('x/'))).toEqual(['x/new']);
  });

  test('holds back operations during a stall, and continues them afterwards', async () => {
    const { environment, disk, settle, opened } = world();
    const file = await opened('a');
    let held = 0;
    let written = false;
    const end = disk.stall(() => held++);
    const write = file.write(0, ones(8)).then(() => {
      written = true;
    });
    await environment.time.run(60_000);
    expect({ held, written }).toEqual({ held: 1, written: false });
    end();
    await settle(write);
    expect(written).toBe(true);
  });

  test('applies part of a write that fails', async () => {
    const sizes = new Set<number>();
    for (let seed = 1; seed <= 20; seed++) {
      const { disk, settle, opened } = world(seed);
      const file = await opened('a');
      disk.impose(({ growth }) => (growth > 0 ? 'ENOSPC' : undefined));
      await expect(settle(file.write(0, ones(2_000)))).rejects.toMatchObject({ code: 'ENOSPC' });
      sizes.add(disk.bytes('a').length);
    }
    expect(Math.max(...sizes)).toBeLessThanOrEqual(2_000);
    expect(sizes.size).toBeGreaterThan(10);
  });

  test('makes an independent copy of what reads see, or of what a power cut would leave', async () => {
    const { environment, disk, settle, opened } = world();
    const file = await opened('a');
    await settle(file.write(0, ones(512)));
    await settle(file.sync());
    await settle(file.write(512, ones(512)));
    const copyOf = (unsynced: boolean, seed: number) => {
      const copy = new SimDisk(environment, new SeededRandom(seed));
      const told: string[] = [];
      copy.onDurable = (path, _inode, position, length) => told.push(`${path} ${position}+${length}`);
      copy.copyFrom(disk, unsynced);
      return { copy, told };
    };
    const { copy, told } = copyOf(true, 1);
    expect(told).toEqual(['a 512+512']);
    const sizes = Array.from({ length: 20 }, (_, seed) => copyOf(false, seed).copy.sizeOf('a'));
    expect(new Set(sizes)).toEqual(new Set([512, 1024]));
    await settle(file.truncate(0));
    copy.crash();
    copy.restart();
    expect(copy.bytes('a')).toEqual(ones(1024)[0]);
  });
});
