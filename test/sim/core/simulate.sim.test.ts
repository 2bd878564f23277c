import { describe, expect, test } from 'vitest';
import { seeds, upTo } from '../../seeds.ts';
import { RUNS_VARIANTS } from '../../variants.ts';
import { simulateCore } from './simulate.ts';

describe('simulation of the raft core', () => {
  // CI has 300 others in the step seeds-raft.
  if (RUNS_VARIANTS) {
    test('300 seeds keep every invariant and recover', () => {
      let committed = 0;
      let reads = 0;
      let quiescences = 0;
      let snapshots = 0;
      for (const seed of seeds(upTo(150), 150)) {
        const result = simulateCore(seed);
        committed += result.committed;
        reads += result.reads;
        quiescences += result.quiescences;
        snapshots += result.snapshots;
      }
      // A world in which nothing happens would prove nothing.
      expect(committed).toBeGreaterThan(300 * 20);
      expect(reads).toBeGreaterThan(300 * 2);
      expect(quiescences).toBeGreaterThan(300 * 4);
      expect(snapshots).toBeGreaterThan(50);
    });
  }

  test('the same seed is the same world', () => {
    for (const seed of [7, 77, 777]) expect(simulateCore(seed)).toEqual(simulateCore(seed));
    expect(simulateCore(7).hash).not.toBe(simulateCore(8).hash);
  });
});
