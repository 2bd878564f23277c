/** The system's name and its refusals are mocks. */
import fs from 'node:fs/promises';
import { afterEach, expect, test, vi } from 'vitest';
import { NodeDisk } from '../../../src/platform/disk/disk.ts';

afterEach(() => {
  vi.restoreAllMocks();
  vi.useRealTimers();
});

test.each([
  { system: 'win32', code: 'EPERM', refusals: 3, outcome: 'renamed', attempts: 4 },
  { system: 'win32', code: 'EACCES', refusals: 1, outcome: 'renamed', attempts: 2 },
  { system: 'win32', code: 'EBUSY', refusals: 16, outcome: 'renamed', attempts: 17 },
  { system: 'win32', code: 'EPERM', refusals: 100, outcome: 'EPERM', attempts: 17 },
  { system: 'win32', code: 'ENOENT', refusals: 1, outcome: 'ENOENT', attempts: 1 },
  { system: 'linux', code: 'EPERM', refusals: 1, outcome: 'EPERM', attempts: 1 },
] as const)('on $system, $refusals times $code ends as $outcome', async ({ system, code, refusals, outcome, attempts }) => {
  vi.useFakeTimers();
  vi.spyOn(process, 'platform', 'get').mockReturnValue(system);
  let calls = 0;
  vi.spyOn(fs, 'rename').mockImplementation(async () => {
    if (++calls <= refusals) throw Object.assign(new Error(code), { code });
  });
  const ended = new NodeDisk().rename('a', 'b').then(
    () => 'renamed',
    (error: Error) => error.message,
  );
  await vi.runAllTimersAsync();
  expect([await ended, calls]).toEqual([outcome, attempts]);
});
