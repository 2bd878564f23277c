/** What operators and applications do during a rolling upgrade. Each call must work on any mix of the two releases. */
import assert from 'node:assert/strict';
import type { Client } from '../../src/client/index.ts';
import { frame } from '../../src/schema/framing.ts';
import { until } from '../processes.ts';
import { useJobFeatures } from './jobs.ts';
import { read, send } from './stored/records.ts';

/** The topic of each earlier call. Its group has an offset in every topic that was created since. */
const earlier: string[] = [];

/** Uses each part that stores something. `topic` is a new name for each call. */
export async function operate(client: Client, topic: string): Promise<void> {
  await changeTopic(client, topic);
  await commitOffsets(client, topic);
  await transact(client, topic);
  await restore(client, topic);
  await checkRecords(client, topic);
  await useJobFeatures(client, `${topic}-jobs`);
  await client.admin.users.set(topic, `password of ${topic}`);
  const users = (await client.admin.users.list()).map(({ name }) => name);
  assert.deepEqual(users.sort(), earlier.toSorted());
}

async function changeTopic(client: Client, topic: string): Promise<void> {
  const { admin } = client;
  await admin.createTopic({ name: topic, partitions: 2, replicas: 3, configs: { 'retention.ms': '3600000' } });
  await admin.alterTopicConfigs(topic, { set: { 'retention.ms': '7200000' } });
  const [{ leader, replicas }] = (await admin.describeTopic(topic)).partitions;
  const follower = replicas.find((id) => id !== leader);
  await admin.transferLeader(topic, 0, follower);
  await move(client, topic, [1, 2]);
  await move(client, topic, [1, 2, 3]);
  await using producer = client.producer();
  await producer.send(topic, { key: 'k', value: 'deleted', partition: 1 });
  await admin.createPartitions(topic, 3);
  await admin.deleteRecords([{ topic, partition: 1, before: 'end' }]);
  await admin.createTopic({ name: `${topic}-deleted`, partitions: 1, replicas: 3 });
  await admin.deleteTopic(`${topic}-deleted`);
}

/** Moves partition 1, and resolves when the move has ended. */
async function move({ admin }: Client, topic: string, brokers: readonly number[]): Promise<void> {
  await admin.reassignPartitions([{ topic, partition: 1, brokers }]);
  const signal = AbortSignal.timeout(30_000);
  const hasArrived = async () => (await admin.describeTopic(topic, { signal })).partitions[1].replicas.toSorted().join() === brokers.join();
  await until(async () => (await hasArrived()) && (await admin.listReassignments([topic], { signal })).length === 0);
}

/** Coordinators of either release must continue from the logs that the other wrote. */
async function commitOffsets({ admin }: Client, topic: string): Promise<void> {
  earlier.push(topic);
  for (const [at, group] of earlier.entries()) {
    await admin.groups.resetOffsets(group, [{ topic, partition: 1, offset: 1 }]);
    const topics = (await admin.groups.describe(group)).offsets.map((offset) => offset.topic);
    // The previous release also gives a group its offsets in a restored copy.
    assert.deepEqual(topics.filter((name) => !name.endsWith('-restored')).sort(), earlier.slice(at).sort());
  }
}

async function transact(client: Client, topic: string): Promise<void> {
  await using producer = client.producer({ transactionalId: 'across-the-upgrade' });
  const aborted = producer.transaction(async (tx) => {
    await tx.send(topic, { value: 'aborted', partition: 0 });
    throw new Error('changed my mind');
  });
  await assert.rejects(aborted, /changed my mind/);
  const committed = await producer.transaction((tx) => send(tx, topic, [{ key: null, value: 'committed', partition: 0 }]));
  assert.deepEqual(await read(client, topic), committed);
}

async function restore(client: Client, topic: string): Promise<void> {
  const { id } = await client.admin.createBackup();
  const copy = `${topic}-restored`;
  await client.admin.restoreTopic(topic, { backup: id, as: copy });
  assert.deepEqual(await read(client, copy), await read(client, topic));
}

async function checkRecords(client: Client, topic: string): Promise<void> {
  const { id } = await client.admin.schemas.register(`${topic}-value`, { schema: '"string"' });
  await client.admin.alterTopicConfigs(topic, { set: { 'flotilla.schema.validation': 'payload' } });
  await using producer = client.producer();
  await producer.send(topic, { value: frame(id, Uint8Array.of(0)), partition: 0 });
  await assert.rejects(producer.send(topic, { value: 'plain', partition: 0 }), { code: 'INVALID_RECORD' });
}
