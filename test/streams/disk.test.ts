/** LevelDB gives the same answers as the memory that the test driver and the simulator use. */
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { openStreamsDisk } from '../../src/platform/streams-disk.ts';
import { AFTER_ALL, MemoryDisk } from '../../src/streams/state/disk.ts';
import { StateDiskError } from '../../src/streams/task/policy.ts';
import { TemporaryDirectory } from '../processes.ts';
import { SEED } from '../seeds.ts';

const open = (directory: string) => openStreamsDisk(directory, 3 << 20, (path, cause) => new StateDiskError(path, cause));
const unit = fc.constantFrom('\0', '\x01', 'a', '\x7f', '\x80', '\xff');
/** Long keys that differ only at their end would show a read that cuts them off. */
const key = fc
  .tuple(fc.constantFrom(0, 1, 63, 64, 500), fc.string({ unit, maxLength: 2 }))
  .map(([length, end]) => `d${'\xff'.repeat(length)}${end}`);
const change = fc.tuple(key, fc.option(fc.string({ unit: 'grapheme' })));

test('keys with any bytes are found, sorted and cleared', async () => {
  using directory = new TemporaryDirectory();
  const level = await open(directory.path);
  const memory = new MemoryDisk();
  const property = fc.property(fc.array(change), key, key, fc.integer({ min: 1, max: 9 }), async (changes, from, to, limit) => {
    for (const disk of [level, memory]) await disk.write(changes);
    for (const each of [from, ...changes.map(([changed]) => changed)]) expect(level.get(each)).toBe(memory.get(each));
    expect(await level.range({ from, to }, limit)).toEqual(await memory.range({ from, to }, limit));
    if (limit === 1) for (const disk of [level, memory]) await disk.clear({ from, to });
  });
  await fc.assert(property, { seed: SEED, numRuns: 40 });
  const all = { from: '', to: AFTER_ALL };
  expect(await level.range(all, Number.POSITIVE_INFINITY)).toEqual(await memory.range(all, Number.POSITIVE_INFINITY));
  await level.close();
});

test('a purge removes deleted and replaced values from the files', async () => {
  using directory = new TemporaryDirectory();
  const disk = await open(directory.path);
  // LevelDB compresses its files, so the secrets have no repeats.
  const deleted = 'q8#Zk!w2Xr';
  const replaced = 'Vb7$mT0&yL';
  const kept = 'h5%Nc9@Ju3';
  const found = () => {
    const files = readdirSync(directory.join('0')).map((name) => readFileSync(directory.join('0', name), 'latin1'));
    return [deleted, replaced, kept].filter((value) => files.some((text) => text.includes(value)));
  };
  await disk.write([
    ['da', deleted],
    ['db', replaced],
  ]);
  await disk.write([['da', null]]);
  expect(found()).toEqual([deleted, replaced]);
  await disk.purge();
  expect(found()).toEqual([replaced]);
  await disk.write([['db', kept]]);
  await disk.purge();
  expect(found()).toEqual([kept]);
  await disk.close();
});

test('instances that share a directory each get a folder, and find it again', async () => {
  using directory = new TemporaryDirectory();
  const disks = [await open(directory.path), await open(directory.path)];
  for (const [at, disk] of disks.entries()) await disk.write([['whose', String(at)]]);
  await disks[1]!.close();
  const again = await open(directory.path);
  expect(again.get('whose')).toBe('1');
  await Promise.all([again.close(), disks[0]!.close()]);
  expect(() => again.get('whose')).toThrow(StateDiskError);
});

test('a directory that cannot be used is named', async () => {
  using directory = new TemporaryDirectory();
  writeFileSync(directory.join('file'), '');
  await expect(open(directory.join('file'))).rejects.toMatchObject({
    code: 'STORAGE_ERROR',
    message: expect.stringContaining(directory.join('file')),
  });
});
