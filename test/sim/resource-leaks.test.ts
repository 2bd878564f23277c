/** Tests that a small world leaks nothing after failed and cancelled work, and that a leak is reported with its owner. */
import { create } from '@bufbuild/protobuf';
import { expect, test } from 'vitest';
import { Data, ListOffsetsRequestSchema } from '../../src/gen/flotilla/v1/data_pb.ts';
import { SimWorld } from '../broker/sim-world.ts';
import { checkLeaks } from './resource-leaks.ts';

const WAL = { 'flotilla.wal.file.bytes': '4MiB' };

/** A world whose consumers stay open until the leak check, with part of the log still to be read from the brokers. */
async function busyWorld() {
  const world = await SimWorld.start({ settings: WAL });
  const { cluster, client } = world;
  const topic = await world.createTopic('orders', { 'segment.bytes': '20000' });
  const values = Array.from({ length: 40 }, (_, at) => `${at} `.padEnd(1_000, '.'));
  await world.send(topic, ...values);
  // Wait until the records are in segments.
  await cluster.time.run(1_000);
  const consumer = client.consumer({ topics: ['orders'], from: 'beginning' });
  const readers = { opened: [{ client, environment: { name: 'client' } }], stopReading: () => consumer.close() };
  const readAll = async () => {
    await world.take(consumer, values.length);
    // Leave the consumer waiting for more records.
    void consumer[Symbol.asyncIterator]().next();
  };
  return { world, cluster, topic, readAll, balance: () => checkLeaks(cluster, readers) };
}

test('balance after reads that the disk refused, calls and streams that were given up, and batches that were refused', async () => {
  const { world, cluster, topic, readAll, balance } = await busyWorld();
  const leader = await world.leaderOf(topic);
  const { disk } = cluster.machine(leader);
  // The first read of each broker fails; the consumer tries again.
  let refusals = 3;
  disk.intercept = ({ kind, path }) => (kind === 'read' && path.endsWith('.log') && refusals-- > 0 ? 'EIO' : undefined);
  await readAll();
  expect(refusals).toBeLessThan(3);
  disk.intercept = undefined;

  const caller = new AbortController();
  const call = world
    .connect(cluster.machine(leader).address)
    .unary(Data.method.listOffsets, create(ListOffsetsRequestSchema), { timeoutMs: 1_000, signal: caller.signal });
  caller.abort();
  await world.refused(call, 'ABORTED', /aborted/);
  const produce = world.produceStream(leader);
  const [refused] = await produce.produce({ topicId: topic.topicId, recordBatch: new Uint8Array(500) });
  expect(refused?.error).toBeDefined();
  produce.send({ topicId: topic.topicId, recordBatch: new Uint8Array(500) });
  produce.stream.cancel();
  const fetch = world.fetchStream(leader);
  fetch.stream.cancel();
  await balance();
});

test.each([
  [
    'a timer',
    /broker-1: a timer, due in \d+ ms: \(\) => undefined/,
    ({ cluster }) => cluster.machine(1).environment?.after(1e6, () => undefined),
  ],
  [
    'a file',
    /broker-2: the file data\/forgotten is open/,
    ({ cluster }) => cluster.machine(2).disk.open('data/forgotten', { create: true }),
  ],
  ['a stream', /client: a stream or call to broker-3, Produce/, ({ world }) => world.produceStream(3)],
] as readonly (readonly [string, RegExp, (busy: Awaited<ReturnType<typeof busyWorld>>) => unknown])[])(
  'do not balance with %s left over',
  async (_what, said, leave) => {
    const busy = await busyWorld();
    await busy.readAll();
    leave(busy);
    await expect(busy.balance()).rejects.toThrow(said);
  },
);
