import { expect, test } from 'vitest';
import { FEATURE_LEVEL, KAFKA_PARITY_LEVEL } from '../../src/metadata/feature-levels.ts';
import { BASES } from './base.ts';

test('each earlier feature level since 9 has a commit to upgrade from', () => {
  const levels = Array.from({ length: FEATURE_LEVEL - KAFKA_PARITY_LEVEL }, (_, at) => KAFKA_PARITY_LEVEL + at);
  expect([...BASES.keys()], 'See "Adding a feature level" in test/upgrade/README.md.').toEqual(levels);
});

test('a base is a full hash, because a shallow clone cannot fetch a short one', () => {
  for (const commit of BASES.values()) expect(commit).toMatch(/^[0-9a-f]{40}$/);
});
