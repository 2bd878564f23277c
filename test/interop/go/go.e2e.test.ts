/** Kafka's clients for Go: franz-go and sarama. */

import { afterAll, beforeAll, expect, test } from 'vitest';
import { TemporaryDirectory } from '../../processes.ts';
import { endCluster, startCluster } from '../cluster.ts';
import { tour } from '../tour.ts';
import { buildGo } from './build.ts';

const programs = new TemporaryDirectory();

beforeAll(async () => {
  await buildGo(programs.path, ['./franz', './sarama']);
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
test('sarama, classic group', () => tourWith('sarama'));
test('franz-go, classic group', () => tourWith('franz', 'range'));
test('franz-go, consumer group', () => tourWith('franz', 'consumer'));
