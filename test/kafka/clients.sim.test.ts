/** Checks that the simulator's Kafka clients work as intended. */
import { expect, test } from 'vitest';
import { hostOf, rackOf } from '../../src/testing/world/cluster.ts';
import { SimWorld } from '../broker/sim-world.ts';
import { ClusterClient, type Leader } from './cluster-client.ts';
import { IdempotentProducer } from './idempotent-producer.ts';
import { SessionReader } from './session-reader.ts';

const VALUES = Array.from({ length: 20 }, (_, at) => `value ${at}`);

test('a batch whose response is lost is resent and written once, and a consumer reads from the replica in its rack', async () => {
  await using world = await SimWorld.start();
  const { cluster } = world;
  await world.createTopic('orders');
  const failures: unknown[] = [];
  const failed = (error: unknown) => void failures.push(error);

  const sender = new ClusterClient(cluster, { name: 'sender', requestTimeoutMs: 500, failed });
  const producer = new IdempotentProducer(sender, { version: 9, deliveryTimeoutMs: 60_000, maxInFlight: 5, maxBatchRecords: 4, failed });
  await world.settle(producer.open(['orders']));
  for (const { id } of cluster.machines) cluster.network.block(hostOf(id), 'sender');
  const sends = VALUES.map((value) => producer.send('orders', 0, { key: null, value: Buffer.from(value), headers: [] }));
  await cluster.time.run(2_000);
  cluster.network.heal();
  expect(await world.settle(Promise.all(sends))).toEqual(VALUES.map((_, offset) => offset));
  expect(producer.retries).toBeGreaterThan(0);

  const client = new ClusterClient(cluster, { name: 'reader', failed });
  await world.settle(client.refresh(['orders']));
  const { brokerId } = client.leaderOf('orders', 0) as Leader;
  const read: string[] = [];
  const reader = new SessionReader(client, {
    version: 12,
    rack: rackOf((brokerId % cluster.machines.length) + 1),
    maxWaitMs: 100,
    minBytes: 1,
    failed,
    records: (_topic, _partition, records) => void read.push(...records.map(({ value }) => String(value && Buffer.from(value)))),
  });
  reader.seek('orders', 0, 0);
  expect(await cluster.time.runUntil(() => read.length >= VALUES.length, 10_000)).toBe(true);
  expect(read).toEqual(VALUES);
  expect(reader.fromFollowers).toBeGreaterThan(0);
  for (const each of [sender, client]) each.kill();
  expect(failures).toEqual([]);
});
