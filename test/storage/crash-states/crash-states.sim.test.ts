import { expect, it } from 'vitest';
import { seeds } from '../../seeds.ts';
import { further } from '../../variants.ts';
import { openStates } from './run.ts';

it('every directory that a power cut can leave opens with all acknowledged entries (B22, B26, B36)', async () => {
  const states = 40 + further(110);
  for (const seed of seeds([1], further(1))) expect(await openStates({ states, seed })).toBeGreaterThanOrEqual(states);
});

it('the same holds while small tails are held in memory and carried from file to file', async () => {
  const states = 50 + further(50);
  for (const seed of seeds([1], further(1)))
    expect(await openStates({ states, seed, holds: true, share: 0.1 })).toBeGreaterThanOrEqual(states);
});
