/** Kafka's clients for Go: franz-go and sarama. */

import { afterAll, beforeAll, expect, test } from 'vitest';
import { TemporaryDirectory } from '../../processes.ts';
import { RUNS_VARIANTS, variants } from '../../variants.ts';
import { endCluster, startCluster } from '../cluster.ts';
import { tour } from '../tour.ts';
import { buildGo } from './build.ts';

const programs = new TemporaryDirectory();

beforeAll(async () => {
  await buildGo(programs.path, ['./franz', ...variants('./sarama')]);
  await startCluster();
});
afterAll(async () => {
  programs[Symbol.dispose]();
  await endCluster();
});

async function tourWith(program: string, ...more: string[]): Promise<void> {
  expect(await tour({ command: [programs.join(program)] }, ...more)).toContain('deleted offsets, records, the group and the topic');
}

test('franz-go, cooperative rebalances', () => tourWith('franz'));

// CI has a tour for each language, and each protocol with Java's client.
if (RUNS_VARIANTS) {
  test('sarama, classic group', () => tourWith('sarama'));
  test('franz-go, classic group', () => tourWith('franz', 'range'));
  test('franz-go, consumer group', () => tourWith('franz', 'consumer'));
}
