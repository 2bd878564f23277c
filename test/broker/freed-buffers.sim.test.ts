/** Checks that brokers free the buffers that records arrive in. Every other simulation checks that they do not free them too early. */
import { expect, test } from 'vitest';
import type { ProduceRequest } from '../../src/gen/flotilla/v1/data_pb.ts';
import type { PeerFrame } from '../../src/gen/flotilla/v1/raft_pb.ts';
import { SimWorld } from './sim-world.ts';

const VALUE_BYTES = 20_000;

test('the leader and both followers free received buffers, even while a consumer is reading', async () => {
  await using world = await SimWorld.start();
  const topic = await world.createTopic('orders');
  await world.send(topic, 'first');
  const received: Uint8Array[] = [];
  world.cluster.network.onMessage = (_from, _to, method, message) => {
    const bytes = method === 'Produce' ? (message as ProduceRequest).batches?.[0]?.recordBatch : (message as PeerFrame).payload;
    if (bytes !== undefined && bytes.length > VALUE_BYTES) received.push(bytes);
  };
  const consumer = world.client.consumer({ topics: [topic.name], from: 'beginning' });
  await world.take(consumer, 1);
  const values = ['a', 'b', 'c', 'd'].map((letter) => letter.repeat(VALUE_BYTES));
  for (const value of values) await world.send(topic, value);
  expect(received.at(-1)?.length).toBeGreaterThan(VALUE_BYTES);
  await world.settle(new Promise<void>((resolve) => world.cluster.client('timer').environment.after(1_000, resolve)));
  expect(received.map(({ length }) => length)).toEqual(Array(3 * values.length).fill(0));
  expect((await world.take(consumer, values.length)).map(({ value }) => Buffer.from(value ?? []).toString())).toEqual(values);
  await world.settle(consumer.close());
  expect(await world.readAll(topic, 1 + values.length)).toEqual(['first', ...values]);
});
