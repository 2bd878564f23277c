/** Runs Tour.java with a release of Kafka's Java client. */
import { join } from 'node:path';
import { expect } from 'vitest';
import { tour } from '../tour.ts';
import { javaCommand, KAFKA_VERSION } from './jvm.ts';

export const COOPERATIVE = 'partition.assignment.strategy=org.apache.kafka.clients.consumer.CooperativeStickyAssignor';

export async function tourOf(version: string, ...properties: string[]): Promise<void> {
  // Other tests need the tools of that release, which include its client.
  const command = await javaCommand(version, version === KAFKA_VERSION ? 'tools' : 'client', join(import.meta.dirname, 'Tour.java'));
  expect(await tour({ command }, ...properties)).toContain('deleted offsets, records, the group and the topic');
}
