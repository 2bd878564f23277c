import { expect, test } from 'vitest';
import { CI_SEEDS } from './failed-seeds.ts';
import { FAULTS } from './faults/faults.ts';
import { drawWorld } from './world.ts';

test("CI's seeds draw every kind of fault", () => {
  const profiles = CI_SEEDS.map((seed) => drawWorld(seed).faultProfile);
  const drawn = profiles.flatMap(({ faults, without }) => faults.filter((name) => !without.has(name)));
  expect([...FAULTS.keys()].filter((name) => !drawn.includes(name))).toEqual([]);
});

test("CI's seeds have compacted topics and transactions", () => {
  const worlds = CI_SEEDS.map((seed) => drawWorld(seed));
  expect(worlds.some(({ workload }) => workload.compaction !== undefined)).toBe(true);
  expect(worlds.some(({ transactions }) => transactions !== undefined)).toBe(true);
});
