/** Tests the SDK's transactions against production brokers in this process, as a user's test would. */
import { setTimeout as delay } from 'node:timers/promises';
import type { Client, ConsumerOptions, Producer, Transaction } from 'flotilla/client';
import { TestCluster } from 'flotilla/testing';
import { afterAll, beforeAll, expect, test } from 'vitest';

let cluster: TestCluster;
let client: Client;
const settings = { 'transaction.state.log.num.partitions': 1, 'offsets.topic.num.partitions': 1 };

beforeAll(async () => {
  cluster = await TestCluster.start({ time: 'virtual', settings });
  client = await cluster.client();
});
afterAll(() => cluster.close());

const text = (bytes: Uint8Array | null) => new TextDecoder().decode(bytes ?? undefined);
const valuesOf = async (topic: string) => (await cluster.records(topic)).map(({ value }) => value);
const create = (name: string, configs = {}) => client.admin.createTopic({ name, partitions: 1, configs });

/** Runs one transaction with a batch for each value. It aborts if the first value starts with `x`. */
async function write(producer: Producer, topic: string, ...values: string[]): Promise<void> {
  const written = producer.transaction(async (tx) => {
    for (const value of values) await tx.send(topic, { key: value, value });
    if (values[0]?.startsWith('x')) throw new Error('abort');
  });
  await written.catch((error: Error) => expect(error.message).toBe('abort'));
}

async function read(topic: string, options: Partial<ConsumerOptions> = {}, reader = client): Promise<string[]> {
  await using consumer = reader.consumer({ topics: [topic], from: 'beginning', until: 'end', ...options });
  const values: string[] = [];
  for await (const { value } of consumer) values.push(text(value));
  return values;
}

test('readers get only committed records from any start position, and never a marker', async () => {
  await create('places');
  const producer = client.producer();
  await write(producer, 'places', 'a');
  const time = cluster.clock.now() + 1;
  await cluster.clock.advance(2);
  await write(producer, 'places', 'x1', 'x2');
  await write(producer, 'places', 'b');
  await write(producer, 'places', 'x3');
  expect(await valuesOf('places')).toEqual(['a', 'b']);
  expect(await cluster.records('places', { isolation: 'read_uncommitted' })).toMatchObject([0, 2, 3, 5, 7].map((offset) => ({ offset })));
  // With a credit of one byte, each result holds one batch, and the skipped ones must give their credit back.
  expect(await read('places', { creditBytes: 1 })).toEqual(['a', 'b']);
  for (const from of [{ offset: 1 }, { offset: 3 }, { offset: 4 }, { time }]) expect(await read('places', { from })).toEqual(['b']);
  expect(await read('places', { from: { offset: 6 } })).toEqual([]);
});

test('a reader stops at an open transaction, even for later records from outside it', async () => {
  await create('open');
  const producer = client.producer();
  await producer.send('open', { value: 'before' });
  const late = await producer.transaction(async (tx) => {
    await tx.send('open', { value: 'inside' });
    const time = cluster.clock.now() + 1;
    await producer.send('open', { value: 'behind', timestamp: time });
    expect([await read('open'), await read('open', { from: { time } })]).toEqual([['before'], []]);
    expect(await read('open', { isolation: 'read_uncommitted' })).toEqual(['before', 'inside', 'behind']);
    const consumer = client.consumer({ topics: ['open'], from: 'end' });
    await cluster.until(() => consumer.position('open', 0) === 1);
    return consumer;
  });
  expect(text((await late[Symbol.asyncIterator]().next()).value.value)).toBe('inside');
  await late.close();
});

test.each(['subscribe', 'reset'])(
  'a group that starts at the end by %s gets what an open transaction commits, and no aborted record',
  async (way) => {
    const topic = `${way}-topic`;
    const group = way;
    await create(topic);
    const producer = client.producer();
    await producer.send(topic, { value: 'before' });
    const handled: string[] = [];
    await using subscription = await producer.transaction(async (tx) => {
      await tx.send(topic, { value: 'inside' });
      if (way === 'reset') await client.admin.groups.resetOffsets(group, [{ topic, partition: 0, offset: 'end' }]);
      const member = client.subscribe(topic, { group, from: 'end' });
      void member.run(({ value }) => void handled.push(text(value)));
      await cluster.until(() => member.partitions[0]?.position === 1);
      return member;
    });
    await write(producer, topic, 'x');
    await write(producer, topic, 'last');
    await cluster.until(() => handled.includes('last') && subscription.lag === 0);
    expect(handled).toEqual(['inside', 'last']);
  },
);

test('a producer is fenced by the next owner of its id, but continues after an abort by an operator', async () => {
  await create('owners');
  const [former, next] = [0, 1].map(() => client.producer({ transactionalId: 'owner' })) as [Producer, Producer];
  const interrupted = (producer: Producer, interrupt: () => Promise<unknown>) =>
    producer.transaction(async (tx) => {
      await tx.send('owners', { value: 'lost' });
      await interrupt();
      await tx.send('owners', { value: 'late' });
    });
  await expect(interrupted(former, () => next.initTransactions())).rejects.toMatchObject({ code: 'PRODUCER_FENCED' });
  await expect(interrupted(next, () => client.admin.abortTransaction('owner'))).rejects.toMatchObject({ code: 'TRANSACTION_ABORTED' });
  await write(next, 'owners', 'kept');
  expect(await valuesOf('owners')).toEqual(['kept']);
});

test('a transaction times out when virtual time is advanced, but not during real work', async () => {
  await create('slow');
  const producer = client.producer({ transactionTimeoutMs: 2_000 });
  const slow = (value: string, wait: () => Promise<unknown>) =>
    producer.transaction(async (tx) => {
      void tx.send('slow', { value });
      await wait();
    });
  await expect(slow('late', () => cluster.clock.advance('3s'))).rejects.toMatchObject({ code: 'TRANSACTION_ABORTED' });
  await slow('real', () => delay(30));
  expect(await valuesOf('slow')).toEqual(['real']);
});

test("a subscription's records are done with their transaction, in any order, and its own commits do not undo that", async () => {
  await Promise.all([create('in'), create('out')]);
  const producer = client.producer();
  await producer.sendBatch(
    'in',
    ['a', 'b', 'c', 'd'].map((value) => ({ value })),
  );
  const options = { group: 'copy', ack: 'manual', isolation: 'read_committed', commitIntervalMs: 1 } as const;
  const subscription = client.subscribe('in', options);
  const records = subscription[Symbol.asyncIterator]();
  const [a, b, c, d] = [await records.next(), await records.next(), await records.next(), await records.next()].map(({ value }) => value);
  const copy = (record: typeof a, then = () => {}) =>
    producer.transaction((tx) => {
      void tx.send('out', { value: record.value });
      tx.commitOffsets(record);
      then();
    });
  await expect(copy(b, () => expect.unreachable())).rejects.toThrow();
  await Promise.all([copy(c), copy(a)]);
  const { offsets } = await client.admin.groups.describe('copy');
  expect(offsets).toMatchObject([{ offset: 1, acknowledged: [{ first: 2, last: 2 }] }]);
  expect(subscription.partitions).toMatchObject([{ unacknowledged: 2 }]);
  await subscription.close();
  await expect(copy(d)).rejects.toMatchObject({ code: 'STALE_MEMBER_EPOCH' });
  await using again = client.subscribe('in', options);
  for await (const batch of again.batches()) {
    await producer.transaction((tx) => tx.commitOffsets([batch]));
    again.stop();
  }
  expect((await client.admin.groups.describe('copy')).offsets).toMatchObject([{ offset: 4, acknowledged: [] }]);
  expect(await valuesOf('out')).toEqual(['c', 'a']);
});

test('a transaction is rejected if its offsets need more ranges than a commit can hold', async () => {
  await create('gaps');
  const producer = client.producer();
  await producer.sendBatch('gaps', Array(2_004).fill({ value: '' }));
  await using subscription = client.subscribe('gaps', { group: 'gaps', ack: 'manual' });
  const records = subscription[Symbol.asyncIterator]();
  const everyOther: Parameters<Transaction['commitOffsets']>[0][] = [];
  for (let at = 0; at < 2_004; at++) {
    const { value } = await records.next();
    if (at % 2 === 1) everyOther.push(value);
  }
  const refused = producer.transaction((tx) => {
    for (const record of everyOther) tx.commitOffsets(record);
  });
  await expect(refused).rejects.toMatchObject({ code: 'INVALID_REQUEST', message: expect.stringContaining('earlier records') });
});

test('a transaction and its reader continue when the leader and the coordinator are killed', async () => {
  await using three = await TestCluster.start({ time: 'virtual', brokers: 3, settings, topics: [{ name: 't', partitions: 1 }] });
  const own = await three.client();
  const producer = own.producer({ transactionalId: 'survivor' });
  const reader = own.consumer({ topics: ['t'], from: 'beginning', isolation: 'read_committed', creditBytes: 1 })[Symbol.asyncIterator]();
  await write(producer, 't', 'a');
  await write(producer, 't', 'x1', 'x2');
  expect(text((await reader.next()).value.value)).toBe('a');
  await producer.transaction(async (tx) => {
    await tx.send('t', { value: 'b' });
    const { coordinator } = await own.admin.describeTransaction('survivor');
    const { partitions } = await own.admin.describeTopic('t');
    three.kill(coordinator, partitions[0]?.leader ?? coordinator);
    void tx.send('t', { value: 'c' });
    await three.restart(...new Set([coordinator, partitions[0]?.leader ?? coordinator]));
  });
  expect([await reader.next(), await reader.next()].map(({ value }) => text(value.value))).toEqual(['b', 'c']);
  expect(await read('t', {}, own)).toEqual(['a', 'b', 'c']);
});
