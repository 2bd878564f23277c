import { expect, it } from 'vitest';
import { type LogFields, silentLogger } from '../../../src/base/environment.ts';
import { ReservedDisk } from '../../../src/storage/disk/reserved.ts';
import { SimDisk } from '../../../src/testing/world/disk.ts';
import { A, bytesOf, chainOf, entriesFrom, Fixture, REPLICA, seeded, settings, TestEnvironment, write } from '../fixture.ts';

async function world(bytes = 10_000) {
  const disk = new SimDisk(new TestEnvironment(1), seeded(1));
  const errors: LogFields[] = [];
  let released = 0;
  const log = { ...silentLogger, error: (_event: string, fields: LogFields = {}) => void errors.push(fields) };
  const reserved = new ReservedDisk(disk, { path: 'data/reserve', directory: 'data', bytes, log, released: () => void released++ });
  await reserved.makeDirectory('data');
  return { disk, reserved, errors, released: () => released };
}

const ones = (count: number) => new Uint8Array(count).fill(1);

it('releases the reserve once when a write finds the disk full, and logs it', async () => {
  const { disk, reserved, errors, released } = await world();
  expect(await reserved.prepare()).toBe(true);
  expect(disk.sizeOf('data/reserve')).toBe(10_000);
  const file = await reserved.open('data/a', { create: true });
  disk.fill(0);
  await Promise.all([file.write(0, [ones(4_000)]), file.write(4_000, [ones(4_000)])]);
  expect(disk.sizeOf('data/a')).toBe(8_000);
  expect(disk.files()).toEqual(['data/a']);
  expect(released()).toBe(1);
  expect(errors).toEqual([expect.objectContaining({ reserve: '10000 bytes, given up' })]);
  // The rest of the reserve is ordinary free space, and then the disk is full.
  await file.write(8_000, [ones(1_000)]);
  await expect(file.write(9_000, [ones(4_000)])).rejects.toMatchObject({ code: 'ENOSPC' });
});

it('creates a new reserve when there is space again', async () => {
  const { disk, reserved, released } = await world();
  await reserved.prepare();
  const file = await reserved.open('data/a', { create: true });
  const end = disk.fill(0);
  await file.write(0, [ones(9_000)]);
  expect(await reserved.prepare()).toBe(false);
  end();
  expect(await reserved.prepare()).toBe(true);
  disk.fill(0);
  await file.write(9_000, [ones(9_000)]);
  expect(released()).toBe(2);
});

// Simulator seed 32: the disk filled up repeatedly, and the second attempt to remove the reserve failed with ENOENT, which ended the
// broker.
it('releases a reserve only once if the disk fills up while it is being written', async () => {
  const { disk, reserved, released } = await world();
  const file = await reserved.open('data/a', { create: true });
  let refused = 2;
  disk.intercept = ({ kind, path }) => (kind === 'write' && path === 'data/a' && refused-- > 0 ? 'ENOSPC' : undefined);
  const preparing = reserved.prepare();
  const first = file.write(0, [ones(10)]);
  const second = preparing.then(() => file.write(10, [ones(10)]));
  await Promise.all([first, second]);
  expect([disk.files(), released()]).toEqual([['data/a'], 1]);
});

it('releases a partly written reserve without waiting for the rest', async () => {
  const { disk, reserved } = await world(10 * 2 ** 20);
  const file = await reserved.open('data/a', { create: true });
  let written = 0;
  let waiting: Promise<void> | undefined;
  disk.intercept = ({ kind, path }) => {
    if (kind !== 'write' || path !== 'data/reserve' || ++written !== 3) return undefined;
    disk.fill(0);
    waiting = file.write(0, [ones(10)]);
    return undefined;
  };
  expect(await reserved.prepare()).toBe(false);
  await waiting;
  expect([disk.files(), written]).toEqual([['data/a'], 3]);
});

it('releases a reserve that has just been opened without writing it', async () => {
  const { disk, reserved } = await world(10 * 2 ** 20);
  const file = await reserved.open('data/a', { create: true });
  let written = 0;
  let refused = 1;
  let waiting: Promise<void> | undefined;
  disk.intercept = ({ kind, path }) => {
    if (path === 'data/a') return refused-- > 0 ? 'ENOSPC' : undefined;
    if (kind === 'write') written++;
    if (kind === 'open') waiting = file.write(0, [ones(10)]);
    return undefined;
  };
  expect(await reserved.prepare()).toBe(false);
  await waiting;
  expect([disk.files(), written]).toEqual([['data/a'], 0]);
});

it('succeeds without a file if the reserve size is 0', async () => {
  const { reserved, disk } = await world(0);
  expect(await reserved.prepare()).toBe(true);
  expect(disk.files()).toEqual([]);
});

it.each([0, 10_000])('passes on other errors, and ENOSPC if no reserve (of %i bytes) exists', async (bytes) => {
  const { disk, reserved } = await world(bytes);
  const file = await reserved.open('data/a', { create: true });
  disk.intercept = ({ kind }) => (kind === 'write' ? 'EIO' : undefined);
  await expect(file.write(0, [ones(10)])).rejects.toMatchObject({ code: 'EIO' });
  disk.intercept = undefined;
  disk.fill(0);
  await expect(file.write(0, [ones(100)])).rejects.toMatchObject({ code: 'ENOSPC' });
  await file.close();
});

it('releases the reserve for directory operations too, and passes everything else to the underlying disk', async () => {
  const { disk, reserved, released } = await world();
  const full = (kind: string) => {
    let met = false;
    disk.intercept = (operation) => {
      if (operation.kind !== kind || met) return undefined;
      met = true;
      return 'ENOSPC';
    };
  };
  const file = await reserved.open('data/a', { create: true });
  const changes: Record<string, () => Promise<unknown>> = {
    open: () => reserved.open('data/b', { create: true }),
    makeDirectory: () => reserved.makeDirectory('data/c'),
    rename: () => reserved.rename('data/b', 'data/d'),
    truncate: () => file.truncate(5),
    write: () => file.write(5, [ones(1)]),
  };
  for (const [at, [kind, change]] of Object.entries(changes).entries()) {
    expect(await reserved.prepare()).toBe(true);
    full(kind);
    await change();
    expect([released(), disk.files().includes('data/reserve')], kind).toEqual([at + 1, false]);
  }
  expect([await reserved.list('data'), await reserved.exists('data/b'), await file.size()]).toEqual([['a', 'c', 'd'], false, 6]);
  expect([...(await file.read(4, 9))]).toEqual([0, 1]);
  expect(await reserved.freeSpace('data')).toEqual(await disk.freeSpace('data'));
  await (await reserved.lock('data/lock')).release();
  await file.sync();
  for (const directory of ['', 'data']) await reserved.syncDirectory(directory);
  disk.crash();
  disk.restart();
  expect(disk.bytes('data/a')).toHaveLength(6);
  await reserved.remove('data/d');
  await reserved.removeTree('data/c');
  expect(await reserved.list('data')).toEqual(['a']);
});

it('on a full disk, accepted entries are still written, also to segments, and survive a restart', async () => {
  const fixture = new Fixture(3, { walFileBytes: 64 * 1024, walFiles: 2, reserveBytes: 1_000_000 });
  const storage = await fixture.open();
  const { log } = await storage.openLog(A, settings, REPLICA);
  await storage.prepareReserve();
  fixture.disk.fill(0);
  const entries = chainOf(200, { bytes: 1_000 });
  for (let at = 0; at < entries.length; at += 10) {
    const some = entries.slice(at, at + 10);
    await storage.wal.append([write(some)]);
    log.append(some);
    fixture.environment.advance(250);
  }
  await log.flush();
  expect(fixture.failures).toEqual([]);
  fixture.disk.crash();
  fixture.restart();
  const again = await (await fixture.open()).openLog(A, settings, REPLICA);
  expect(again.whole).toBe(true);
  again.log.append(again.tail);
  expect(bytesOf(await entriesFrom(again.log))).toEqual(bytesOf(entries));
});
