import { describe, expect, test } from 'vitest';
import { SEED } from '../seeds.ts';
import { RUNS_VARIANTS } from '../variants.ts';
import { simulate } from './run.ts';
import { LIGHT_WORKLOAD } from './workload-shape.ts';

describe('the production broker and SDK in simulation', () => {
  // CI has such worlds in the step seeds-broker.
  if (RUNS_VARIANTS) {
    test('keep every promise in a few stormy worlds', async () => {
      let operations = 0;
      let elections = 0;
      let effective = 0;
      for (const seed of [2, 3, 6]) {
        const result = await simulate({ seed, safetyMs: 4_000, untilItCounts: false, tiers: false });
        operations += result.operations;
        elections += result.elections;
        effective += result.effective;
      }
      // A world in which nothing happens would prove nothing.
      expect(operations).toBeGreaterThan(100);
      expect(elections).toBeGreaterThan(6);
      expect(effective).toBeGreaterThan(3);
    });
  }

  test('keep them with logins, a secret between brokers and ACLs', async () => {
    const { operations } = await simulate({ seed: 7, secure: true, tiers: false, safetyMs: 3_000, untilItCounts: false });
    expect(operations).toBeGreaterThan(0);
  });

  // CI has the step seeds-transactions.
  if (RUNS_VARIANTS) {
    test('keep them for transactions', async () => {
      const small = { swarm: false, brokers: 1, workload: LIGHT_WORKLOAD, safetyMs: 2_000, untilItCounts: false };
      const { transactions } = await simulate({ seed: 2, transactions: true, ...small });
      expect(transactions['commits']).toBeGreaterThan(2);
      expect(transactions['aborts']).toBeGreaterThan(0);
    });
  }

  test('the same seed is the same world, event by event', async () => {
    const short = { safetyMs: 3_000, untilItCounts: false };
    const first = await simulate({ seed: SEED, ...short });
    expect(await simulate({ seed: SEED, ...short })).toEqual(first);
    expect((await simulate({ seed: 8, ...short })).hash).not.toBe(first.hash);
  });
});
