import fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import type { DiskFile } from '../../../src/base/environment.ts';
import { NodeDisk } from '../../../src/platform/disk/disk.ts';
import { hasDirect } from './has-direct.ts';

const PAGE = 4096;
const { O_DIRECT, O_DSYNC } = fs.constants;
const pages = (count: number, text: string) => Buffer.alloc(count * PAGE, text);

let directory: string;
let file: DiskFile;
beforeEach(async () => {
  directory = fs.realpathSync(fs.mkdtempSync(join(tmpdir(), 'flotilla-direct-')));
  file = await new NodeDisk().open(join(directory, 'file'), { create: true, synced: true });
});
afterEach(async () => {
  vi.restoreAllMocks();
  await file.close();
  fs.rmSync(directory, { recursive: true });
});

async function holds(...parts: Buffer[]): Promise<boolean> {
  return Buffer.concat(parts).equals(await file.read(0, await file.size()));
}

it('a synced file reads back aligned, unaligned, concurrent and very large writes, and overwrites of data already read', async () => {
  await Promise.all([file.writeSynced(0, [pages(2, 'a')]), file.writeSynced(2 * PAGE, [pages(1, 'b')])]);
  expect(await holds(pages(2, 'a'), pages(1, 'b'))).toBe(true);
  await file.writeSynced(PAGE, [pages(1, 'c')]);
  await file.writeSynced(3 * PAGE, [pages(2049, 'd')]);
  await file.writeSynced(2052 * PAGE, [Buffer.from('end')]);
  expect(await holds(pages(1, 'a'), pages(1, 'c'), pages(1, 'b'), pages(2049, 'd'), Buffer.from('end'))).toBe(true);
});

describe.runIf(hasDirect())('with O_DIRECT', () => {
  /** Records how each later write is done. The first write fails with the code `first`, or writes only that many bytes. */
  function watchWrites(first?: string | number): string[] {
    const { write } = fs;
    const ways: string[] = [];
    const watched = (fd: number, bytes: Uint8Array, from: number, length: number, at: number, done: (error: Error | null) => void) => {
      const flags = Number.parseInt(/flags:\s+(\d+)/.exec(fs.readFileSync(`/proc/self/fdinfo/${fd}`, 'utf8'))?.[1] ?? '', 8);
      const fault = ways.push(flags & O_DSYNC ? (flags & O_DIRECT ? 'direct' : 'cached') : 'unsynced') === 1 ? first : undefined;
      if (typeof fault === 'string') setImmediate(done, Object.assign(new Error(fault), { code: fault }));
      else write(fd, bytes, from, fault ?? length, at, done);
    };
    vi.spyOn(fs, 'write').mockImplementation(watched as typeof fs.write);
    return ways;
  }

  it.each([
    ['whole pages bypass the cache, and are synced', undefined, ['direct', 'direct']],
    ['a short write is completed', PAGE, ['direct', 'cached', 'direct']],
    ['if the disk rejects the alignment, later writes go through the cache', 'EINVAL', ['direct', 'cached', 'cached']],
  ])('%s', async (_, fault, expected) => {
    const ways = watchWrites(fault);
    await file.writeSynced(0, [pages(3, 'first')]);
    await file.writeSynced(3 * PAGE, [pages(1, 'second')]);
    expect([ways, await holds(pages(3, 'first'), pages(1, 'second'))]).toEqual([expected, true]);
  });

  it('writes that wait for a thread at the same time keep their own bytes', async () => {
    // This leaves a used buffer, which only one of the next two may take.
    await file.writeSynced(0, [pages(1, 'a')]);
    const { write } = fs;
    vi.spyOn(fs, 'write').mockImplementation((...given) => void setImmediate(() => write(...given)));
    await Promise.all([file.writeSynced(PAGE, [pages(1, 'b')]), file.writeSynced(2 * PAGE, [pages(1, 'c')])]);
    expect(await holds(pages(1, 'a'), pages(1, 'b'), pages(1, 'c'))).toBe(true);
  });

  it('a disk error is not retried', async () => {
    const ways = watchWrites('EIO');
    await expect(file.writeSynced(0, [pages(1, 'a')])).rejects.toThrow('EIO');
    expect(ways).toEqual(['direct']);
  });

  it('closing a file closes both of its descriptors', async () => {
    const path = join(directory, 'other');
    const links = () => fs.readdirSync('/proc/self/fd').map((fd) => `/proc/self/fd/${fd}`);
    const count = () => links().filter((link) => fs.existsSync(link) && fs.readlinkSync(link) === path).length;
    const other = await new NodeDisk().open(path, { create: true, synced: true });
    expect(count()).toBe(2);
    await other.close();
    expect(count()).toBe(0);
  });
});
