import { expect, test } from 'vitest';
import { runTrials } from './trials.ts';

test('damaged files on one of three replicas are repaired automatically, and no acknowledged entry is lost', async () => {
  const { total, failures } = await runTrials(60, 1);
  expect(failures).toEqual([]);
  expect(total).toEqual({ trials: 60, repaired: 60, lost: 0 });
});
