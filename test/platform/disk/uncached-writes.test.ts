import fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import * as fc from 'fast-check';
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { NodeDisk } from '../../../src/platform/disk/disk.ts';
import { MIN_UNCACHED_BYTES } from '../../../src/platform/disk/uncached-writes.ts';
import { hasDirect } from './has-direct.ts';

const MIB = 1 << 20;
const SOURCE = Buffer.from(Uint32Array.from({ length: 4 * MIB }, (_, at) => at).buffer);

let path: string;
beforeEach(() => {
  path = join(fs.mkdtempSync(join(tmpdir(), 'flotilla-uncached-')), 'file');
});
afterEach(() => {
  vi.restoreAllMocks();
  fs.rmSync(join(path, '..'), { recursive: true });
});

const open = () => new NodeDisk().open(path, { create: true });

it('appends of any sizes and alignments leave exactly their bytes in the file', async () => {
  const lengths = fc.constantFrom(0, 1, 4_095, 4_096, 70_001, MIB, MIB + 1, 4 * MIB + 4_097);
  const property = fc.asyncProperty(fc.array(fc.array(lengths, { maxLength: 2 }), { minLength: 1, maxLength: 2 }), async (writes) => {
    fs.rmSync(path, { force: true });
    const file = await open();
    const buffers: Buffer[] = [];
    let end = 0;
    for (const write of writes) {
      const parts = write.map((length, at) => SOURCE.subarray(buffers.length + at, buffers.length + at + length));
      await file.write(end, parts);
      buffers.push(...parts);
      for (const part of parts) end += part.length;
    }
    await file.close();
    expect(fs.readFileSync(path).equals(Buffer.concat(buffers))).toBe(true);
  });
  await fc.assert(property, { numRuns: 15 });
});

it.runIf(hasDirect())('only large writes bypass the cache, and only until the file is read', async () => {
  const file = await open();
  const large = [SOURCE.subarray(0, MIN_UNCACHED_BYTES)];
  expect(await file.write(0, [SOURCE.subarray(0, MIN_UNCACHED_BYTES - 1)])).toBe('cached');
  expect(await file.write(MIB - 1, large)).toBe('uncached');
  expect(Buffer.from(await file.read(MIB - 1, MIB)).equals(large[0])).toBe(true);
  expect(await file.write(2 * MIB - 1, large)).toBe('cached');
  await file.close();
});

it.runIf(hasDirect()).each([
  ['a disk that rejects the alignment gets the bytes through the cache', 'EINVAL', 'cached'],
  ['any other error fails the write', 'ENOSPC', 'ENOSPC'],
])('%s', async (_, code, outcome) => {
  const file = await open();
  vi.spyOn(fs, 'write').mockImplementationOnce((...args) => args.at(-1)(Object.assign(new Error(code), { code })));
  const bytes = SOURCE.subarray(0, MIB);
  expect(await file.write(0, [bytes]).catch((error) => error.code)).toBe(outcome);
  await file.close();
  expect(fs.readFileSync(path).equals(bytes)).toBe(outcome === 'cached');
});
