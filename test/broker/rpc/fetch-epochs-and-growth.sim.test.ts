/** Tests, on a simulated cluster, what a fetch stream does about a reader's leader epoch and about new partitions. */
import { create } from '@bufbuild/protobuf';
import { expect, it } from 'vitest';
import { ErrorCodes } from '../../../src/base/errors.ts';
import { Client } from '../../../src/client/client.ts';
import { Data, FetchRequestSchema } from '../../../src/gen/flotilla/v1/data_pb.ts';
import { SimWorld } from '../sim-world.ts';

it('a leader epoch is checked if the reader gives one', async () => {
  await using world = await SimWorld.start();
  const topic = await world.createTopic('t');
  const first = await world.leaderOf(topic);
  world.cluster.kill(first);
  await world.send(topic, 'a');
  const { stream, results } = world.fetchStream(await world.leaderOf(topic));
  const errorAt = async (currentLeaderEpoch: number) => {
    results.length = 0;
    stream.send(create(FetchRequestSchema, { set: [{ topicId: topic.topicId, offset: 1n, currentLeaderEpoch }] }));
    await world.cluster.time.runUntil(() => results.length > 0, 1_000);
    return results[0]?.error?.code ?? `epoch ${results[0]?.leaderEpoch}`;
  };
  const served = await errorAt(0);
  const epoch = results[0]?.leaderEpoch ?? 0;
  expect(epoch).toBeGreaterThan(1);
  expect([await errorAt(-1), await errorAt(epoch)]).toEqual([served, served]);
  expect(await errorAt(epoch - 1)).toBe(ErrorCodes.FENCED_LEADER_EPOCH.code);
  expect(await errorAt(epoch + 1)).toBe(ErrorCodes.UNKNOWN_LEADER_EPOCH.code);
});

it('a consumer reads a new partition at once, and a stream that did not ask hears nothing of it', async () => {
  await using world = await SimWorld.start();
  const { cluster } = world;
  const topic = await world.createTopic('t');
  const reader = await world.settle(Client.open(cluster.client('reader'), { bootstrap: cluster.bootstrap }));
  const consumer = reader.consumer({ topics: ['t'], from: 'beginning' });
  let responses = 0;
  const receiver = { message: () => void responses++, closed() {}, drained() {} };
  const plain = world.connect(cluster.bootstrap.split(',')[0] ?? '').stream(Data.method.fetch, receiver, {});
  plain.send(create(FetchRequestSchema, { set: [{ topicId: topic.topicId }] }));
  // By then the idle consumer looks at the metadata only every five seconds.
  await cluster.time.run(6_000);
  for (const partitions of [2, 3]) {
    await world.settle(world.client.admin.createPartitions('t', partitions));
    await world.settle(world.client.producer().send('t', { partition: partitions - 1, value: 'new' }));
    expect(await world.settle(consumer[Symbol.asyncIterator]().next(), 500)).toMatchObject({ value: { partition: partitions - 1 } });
  }
  expect(responses).toBe(1);
  await world.settle(reader.close());
});
