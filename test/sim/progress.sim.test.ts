import { expect, test } from 'vitest';
import { SeededRandom } from '../../src/testing/world/random.ts';
import { VirtualEnvironment, VirtualTime } from '../../src/testing/world/virtual-environment.ts';
import { variants } from '../variants.ts';
import { demandProgress } from './progress.ts';
import { simulate } from './run.ts';
import { LIGHT_WORKLOAD } from './workload-shape.ts';

test('the invariant waits for slow partitions, and names those that never get on', async () => {
  const time = new VirtualTime();
  const environment = new VirtualEnvironment(time, new SeededRandom(1));
  const places = [0, 1, 2, 3].map((partition) => ({ topic: 't', partition }));
  const steps = [() => true, () => time.nowMs > 40_000, () => false, () => new Promise<boolean>(() => {})];
  const demanded = demandProgress(environment, 'a client', places, ({ partition }) => steps[partition]?.() ?? false);
  await expect(time.settle(demanded, 60_000)).rejects.toThrow('a client makes no progress on t-2, t-3, although');
});

// These seeds draw pauses that outlast an election.
test.each([4, ...variants(8, 10)])('a producer gets on with many partitions whose leaders move and then freeze: seed %i', async (seed) => {
  const workload = { ...LIGHT_WORKLOAD, partitions: 16, replicas: 3, sweeps: true, sendEveryMs: 20, maxInFlight: 5 };
  const world = { brokers: 3, faults: ['pauseTwice'], transactions: false, tiers: false, secure: false, workload };
  const { effects } = await simulate({ seed, ...world, safetyMs: 10_000, untilItCounts: false });
  expect(effects['pauseTwice']).toBeGreaterThan(0);
});
