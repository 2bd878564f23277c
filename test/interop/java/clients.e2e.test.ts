/** Tests Kafka's Java client with each group protocol. */

import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { RUNS_VARIANTS } from '../../variants.ts';
import { endCluster, startCluster } from '../cluster.ts';
import { tour } from '../tour.ts';
import { javaCommand, KAFKA_VERSION } from './jvm.ts';
import { COOPERATIVE, tourOf } from './tour.ts';

beforeAll(startCluster);
afterAll(endCluster);

async function restart(...properties: string[]): Promise<void> {
  const command = await javaCommand(KAFKA_VERSION, 'client', join(import.meta.dirname, 'Restart.java'));
  expect(await tour({ command }, ...properties)).toContain('all members speak classic');
}

test(`Java ${KAFKA_VERSION}, from classic to consumer and back`, () => restart());

// CI has the same migration with eager rebalances.
if (RUNS_VARIANTS) {
  test(`Java ${KAFKA_VERSION}, from cooperative rebalances to consumer and back`, () => restart(COOPERATIVE));
}

test(`Java ${KAFKA_VERSION}, consumer group`, () => tourOf(KAFKA_VERSION, 'group.protocol=consumer'));
// Both use the classic protocol. CI has it with KafkaJS, and in the migration above.
if (RUNS_VARIANTS) {
  test(`Java ${KAFKA_VERSION}, cooperative rebalances`, () => tourOf(KAFKA_VERSION, COOPERATIVE));
  test(`Java ${KAFKA_VERSION}, classic group`, () => tourOf(KAFKA_VERSION));
}
