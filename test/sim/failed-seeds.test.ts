import { expect, test } from 'vitest';
import { CI_SEEDS, CI_TIER_SEEDS } from './failed-seeds.ts';
import { FAULTS } from './faults/faults.ts';
import { drawWorld } from './world.ts';

const worlds = CI_SEEDS.map((seed) => drawWorld(seed, { tiers: false }));
const withBuckets = CI_TIER_SEEDS.map((seed) => drawWorld(seed, { tiers: true }));

test("CI's seeds draw every kind of fault", () => {
  const profiles = [...worlds, ...withBuckets].map(({ faultProfile }) => faultProfile);
  const drawn = profiles.flatMap(({ faults, without }) => faults.filter((name) => !without.has(name)));
  expect([...FAULTS.keys()].filter((name) => !drawn.includes(name))).toEqual([]);
});

test("CI's seeds have compacted topics and transactions", () => {
  expect(worlds.some(({ workload }) => workload.compaction !== undefined)).toBe(true);
  expect(worlds.some(({ transactions }) => transactions !== undefined)).toBe(true);
});

test("CI's seeds restore tiered topics with transactions and `client.process`", () => {
  expect(withBuckets.some(({ tiers, transactions }) => tiers?.isTiered && tiers.backupIntervalMs > 0 && transactions?.processors)).toBe(
    true,
  );
});
