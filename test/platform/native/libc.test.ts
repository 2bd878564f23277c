import { spawnSync } from 'node:child_process';
import { expect, it } from 'vitest';
import { brokerMallocSettings } from '../../../src/platform/process/heap.ts';

const MODULE = new URL('../../../src/platform/native/libc.ts', import.meta.url);
const hasGlibc = process.report.getReport().header.glibcVersionRuntime !== undefined;

/** Frees 100 buffers of 1 MiB below one that stays, and prints how many MiB the trim then returns. */
const PROGRAM = `
  import { trimNativeHeap } from '${MODULE}';
  const buffers = Array.from({ length: 101 }, () => Buffer.alloc(1 << 20, 1));
  globalThis.kept = buffers.pop();
  buffers.length = 0;
  gc();
  gc();
  const before = process.memoryUsage.rss();
  trimNativeHeap();
  console.log((before - process.memoryUsage.rss()) / 2 ** 20);`;

function runTrim(...flags: string[]) {
  const options = { env: { ...process.env, ...brokerMallocSettings }, encoding: 'utf8' } as const;
  const { status, stdout, stderr } = spawnSync(process.execPath, ['--expose-gc', ...flags, '--input-type=module', '-e', PROGRAM], options);
  return { status, stderr, returnedMib: Number.parseFloat(stdout) };
}

it.runIf(hasGlibc)("returns freed buffers from the middle of glibc's heap, without a warning", () => {
  const { status, stderr, returnedMib } = runTrim();
  expect({ status, stderr }).toEqual({ status: 0, stderr: '' });
  expect(returnedMib).toBeGreaterThan(80);
});

it('does nothing if Node has no FFI', () => {
  const { status, stderr, returnedMib } = runTrim('--no-experimental-ffi');
  expect({ status, stderr }).toEqual({ status: 0, stderr: '' });
  expect(returnedMib).toBeLessThan(20);
});
