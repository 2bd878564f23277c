/** Kafka's clients for Python: confluent-kafka, with librdkafka inside, and kafka-python. */

import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { RUNS_VARIANTS } from '../../variants.ts';
import { endCluster, startCluster } from '../cluster.ts';
import { tour } from '../tour.ts';
import { pythonEnvironment } from './packages.ts';

let environment: Record<string, string>;

beforeAll(async () => {
  environment = await pythonEnvironment();
  await startCluster();
});
afterAll(endCluster);

async function tourWith(program: string, ...more: string[]): Promise<void> {
  const command = ['python3', join(import.meta.dirname, program)];
  expect(await tour({ command, environment }, ...more)).toContain('deleted offsets, records, the group and the topic');
}

test('confluent-kafka, consumer group', () => tourWith('with_confluent_kafka.py', 'group.protocol=consumer'));

// CI has the other protocols with Java's client and KafkaJS.
if (RUNS_VARIANTS) {
  test('kafka-python, classic group', () => tourWith('with_kafka_python.py'));
  test('confluent-kafka, classic group', () => tourWith('with_confluent_kafka.py'));
  test('confluent-kafka, cooperative rebalances', () =>
    tourWith('with_confluent_kafka.py', 'partition.assignment.strategy=cooperative-sticky'));
  test('kafka-python, cooperative rebalances', () => tourWith('with_kafka_python.py', 'cooperative-sticky'));
}

test('confluent-kafka, transactions while brokers are killed', async () => {
  const command = ['python3', join(import.meta.dirname, 'transactions.py')];
  expect(await tour({ command, environment })).toContain('all transactions were as they should be');
});
