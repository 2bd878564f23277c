import { expect, test } from 'vitest';
import { measure } from '../../../src/admin/flows/progress.ts';
import type { Survey } from '../../../src/client/index.ts';

test.each([
  [20, undefined],
  [500, expect.stringContaining('495 offsets were not checked')],
])('a mock broker that looks up one offset in each call, asked for %i', async (length, problem) => {
  const survey = {
    unreachable: new Set(),
    logs: async () => [{ topic: 'orders', partition: 0, start: 0, end: 1_000, sizeBytes: 1 }],
    waiting: async ([first]: readonly object[]) => new Map([[first, { time: 0, waitedMs: 0 }]]),
  };
  const positions = Array.from({ length }, (_, offset) => ({ topic: 'orders', partition: 0, offset }));
  expect((await measure(survey as unknown as Survey, positions, 0)).problem).toEqual(problem);
});
