/** Tests how a client asks for the metadata and the offsets of topics with thousands of partitions. */
import { expect, it } from 'vitest';
import { MAX_LIST_OFFSETS_PARTITIONS } from '../../src/broker/operations/fetch/list-offsets.ts';
import { PARTITIONS_PER_INTERVAL, REFRESH_INTERVAL_MS } from '../../src/client/cluster/metadata-cache.ts';
import { Data } from '../../src/gen/flotilla/v1/data_pb.ts';
import { FakeCluster } from './fake-cluster.ts';
import { ScriptedBrokers } from './scripted-brokers.ts';

it('refreshes metadata no more often for a thousand leaderless partitions than for one', async () => {
  const cluster = new FakeCluster();
  cluster.hints = false;
  for (const partition of cluster.createTopic('t', 1_000)) partition.leader = 4;
  const client = await cluster.client();
  const producer = client.producer({ deliveryTimeoutMs: 60_000 });
  for (let partition = 0; partition < 1_000; partition++) producer.enqueue('t', { value: 'x', partition });
  const { metadataCalls } = cluster;
  await cluster.time.run(10_000);
  expect(cluster.metadataCalls - metadataCalls).toBeGreaterThan(10);
  expect(cluster.metadataCalls - metadataCalls).toBeLessThanOrEqual(10_000 / REFRESH_INTERVAL_MS + 1);
  await expect(cluster.settle(producer.close({ deadlineMs: 1_000 }))).rejects.toMatchObject({ code: 'CLOSED' });
  await cluster.settle(client.close());
});

it('refreshes metadata less often for ten thousand partitions, to limit the load on brokers', async () => {
  const cluster = new FakeCluster();
  cluster.hints = false;
  const count = 10_000;
  for (const partition of cluster.createTopic('t', count)) partition.leader = 4;
  const client = await cluster.client();
  const producer = client.producer({ deliveryTimeoutMs: 60_000 });
  for (let partition = 0; partition < 100; partition++) producer.enqueue('t', { value: 'x', partition });
  await cluster.time.run(1_000);
  const { metadataCalls } = cluster;
  await cluster.time.run(10_000);
  const intervalMs = (REFRESH_INTERVAL_MS * count) / PARTITIONS_PER_INTERVAL;
  expect(cluster.metadataCalls - metadataCalls).toBeGreaterThan(10);
  expect(cluster.metadataCalls - metadataCalls).toBeLessThanOrEqual(10_000 / intervalMs + 1);
  await expect(cluster.settle(producer.close({ deadlineMs: 1_000 }))).rejects.toMatchObject({ code: 'CLOSED' });
  await cluster.settle(client.close());
});

it('splits an offset query that is too large for one call', async () => {
  const partitions = Array.from({ length: MAX_LIST_OFFSETS_PARTITIONS + 2 }, (_, partition) => ({ partition, leader: 1, leaderEpoch: 1 }));
  const brokers = new ScriptedBrokers(1, { topics: [{ name: 't', topicId: new Uint8Array(16).fill(1), partitions }] });
  const sizes: number[] = [];
  brokers.answer(Data.method.listOffsets, (request) => {
    sizes.push(request.partitions.length);
    return { results: request.partitions.map(({ partition }) => ({ partition, offset: BigInt(partition) })) };
  });
  const { admin } = await brokers.client();
  const offsets = await brokers.settle(
    admin.listOffsets(partitions.map(({ partition }) => ({ topic: 't', partition, at: 'end' as const }))),
  );
  expect([sizes, offsets]).toEqual([[MAX_LIST_OFFSETS_PARTITIONS, 2], partitions.map(({ partition }) => partition)]);
});
