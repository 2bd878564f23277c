/** The checks for what feature level 9 adds. Replace them when the base moves on. */
import assert from 'node:assert/strict';
import type { Client } from '../../src/client/index.ts';
import { produce } from '../../src/kafka/api/produce.ts';
import { KafkaSocket } from '../interop/kafka-socket.ts';
import { oddBatches } from '../record/odd-batches.ts';

const TOPIC = 'left-behind';
const LARGE = { set: { 'max.message.bytes': '50MiB' } };

/** While all brokers run the older release: stores a batch that nobody can read, a schema and a group's offset. */
export async function leaveBehind(client: Client): Promise<void> {
  const { admin } = client;
  await admin.createTopic({ name: TOPIC, partitions: 1, replicas: 3 });
  assert.equal(await sendUnreadable(client), 0);
  await using producer = client.producer();
  await producer.send(TOPIC, { value: 'sound' });
  assert.equal((await admin.schemas.register('first', { schema: '"long"' })).id, 1);
  await admin.groups.resetOffsets('idle-since-before', [{ topic: TOPIC, partition: 0, offset: 3 }]);
}

/** All brokers run the new release, at the older level. */
export async function checkBeforeFinalizing(client: Client): Promise<void> {
  assert.notEqual(await sendUnreadable(client), 0);
  await assert.rejects(client.admin.alterTopicConfigs(TOPIC, LARGE), /needs feature level 9/);
  await using consumer = client.consumer({ topics: [TOPIC], from: 'beginning', until: 'end', skipUnreadable: true });
  const offsets: number[] = [];
  for await (const { offset } of consumer) offsets.push(offset);
  assert.deepEqual(offsets, [3]);
}

export async function checkFinalized(client: Client): Promise<void> {
  const { admin } = client;
  await admin.alterTopicConfigs(TOPIC, LARGE);
  await assert.rejects(admin.deleteTopic('_schemas'), { code: 'INVALID_TOPIC_EXCEPTION' });
  await using consumer = client.consumer({ topics: ['__consumer_offsets'], from: 'beginning', signal: AbortSignal.timeout(30_000) });
  for await (const { key } of consumer) if (Buffer.from(key ?? []).includes('idle-since-before')) break;
}

/** Returns the error code. */
async function sendUnreadable({ admin }: Client): Promise<number | undefined> {
  const { brokers, topics } = await admin.describeCluster();
  const leader = topics.find(({ name }) => name === TOPIC)?.partitions[0]?.leader;
  using socket = await KafkaSocket.open(brokers.find(({ brokerId }) => brokerId === leader)?.address ?? '');
  const records = oddBatches(Date.now()).flatMap(({ what, bytes }) => (what === 'gzip: nothing is compressed' ? [bytes] : []));
  const topicData = [{ name: TOPIC, partitionData: [{ index: 0, records }] }];
  const { responses } = await socket.ask(produce, 9, { transactionalId: null, acks: -1, timeoutMs: 30_000, topicData });
  return responses[0]?.partitionResponses[0]?.errorCode;
}
