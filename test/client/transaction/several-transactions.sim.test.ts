/** Tests that nothing passes from one transaction to the next, or between the producers, groups and partitions of one client. */
import { afterAll, beforeAll, expect, test } from 'vitest';
import { type Client, defineTopic, string, type Transaction } from '../../../src/client/index.ts';
import { TestCluster } from '../../../src/testing/index.ts';

let cluster: TestCluster;
let client: Client;

beforeAll(async () => {
  const settings = { 'offsets.topic.num.partitions': 3, 'transaction.state.log.num.partitions': 1, 'num.partitions': 2 };
  cluster = await TestCluster.start({ time: 'virtual', settings });
  client = await cluster.client();
  for (const name of ['a', 'b', 'reused', 'timeouts']) await client.admin.createTopic({ name });
});
afterAll(() => cluster.close());

async function read(name: string): Promise<unknown[]> {
  const records: unknown[] = [];
  const topics = [defineTopic(name, { value: string() })];
  for await (const { value } of client.consumer({ topics, from: 'beginning', until: 'end', isolation: 'read_committed' }))
    records.push(value);
  return records;
}

async function offsetsOf(group: string): Promise<unknown[]> {
  const { offsets } = await client.admin.groups.describe(group);
  return offsets.toSorted((one, other) => one.topic.localeCompare(other.topic) || one.partition - other.partition);
}

test('offsets are committed for each group, topic and partition', async () => {
  const places = [
    { topic: 'a', partition: 0 },
    { topic: 'a', partition: 1 },
    { topic: 'b', partition: 0 },
  ];
  const given = ['g1', 'g2', 'g3', 'g4'].map((group, g) => ({
    group,
    offsets: places.map((place, at) => ({ ...place, offset: 10 * g + at })),
  }));
  await client.producer().transaction((tx) => given.map((offsets) => tx.commitOffsets(offsets)));
  for (const { group, offsets } of given) expect(await offsetsOf(group)).toMatchObject(offsets);
});

test("a transaction has none of the records and offsets of the aborted one before it, and the producer's own records stay apart", async () => {
  const producer = client.producer();
  const send = (sender: Pick<Transaction, 'send'>, value: string) => sender.send('reused', { value, partition: 0 });
  const offsetOf = (topic: string) => ({ group: 'reused', offsets: [{ topic, partition: 0, offset: 1 }] });
  await send(producer, 'before');
  const aborted = producer.transaction(async (tx) => {
    await send(tx, 'sent and aborted');
    void send(tx, 'not awaited');
    tx.commitOffsets(offsetOf('a'));
    throw new Error('Stop.');
  });
  await expect(aborted).rejects.toThrow('Stop.');
  await send(producer, 'between');
  await producer.transaction((tx) => {
    void send(tx, 'kept');
    tx.commitOffsets(offsetOf('b'));
  });
  expect(await read('reused')).toEqual(['before', 'between', 'kept']);
  expect(await offsetsOf('reused')).toMatchObject(offsetOf('b').offsets);
});

test('two producers of one client have their own transactional ids and timeouts', async () => {
  const waited = Promise.withResolvers<void>();
  const outcomes = [2_000, 60_000].map((transactionTimeoutMs) =>
    client
      .producer({ transactionalId: `within-${transactionTimeoutMs}`, transactionTimeoutMs })
      .transaction((tx) => tx.send('timeouts', { value: `${transactionTimeoutMs}`, partition: 0 }).then(() => waited.promise))
      .catch(({ code }) => code),
  );
  await cluster.clock.advance('3s');
  waited.resolve();
  expect([await Promise.all(outcomes), await read('timeouts')]).toEqual([['TRANSACTION_ABORTED', undefined], ['60000']]);
});
