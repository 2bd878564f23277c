/** Tests that `from` applies to a group's first start, and never again. */
import type { Client, SubscribedTopic } from 'flotilla/client';
import { TestCluster } from 'flotilla/testing';
import { afterAll, beforeAll, expect, test } from 'vitest';

let cluster: TestCluster;
let client: Client;

beforeAll(async () => {
  cluster = await TestCluster.start({ time: 'virtual', brokers: 1, settings: { 'offsets.topic.num.partitions': 1 } });
  client = await cluster.client();
});
afterAll(() => cluster.close());

/** Creates a topic with one record, whose value is `first`. */
async function create(name: string, first = 'old'): Promise<void> {
  await client.admin.createTopic({ name, partitions: 1 });
  await client.send(name, { value: first });
}

/** Runs a member for a few seconds, and returns the values that it has handled. */
async function run(group: string, topics: SubscribedTopic | SubscribedTopic[]): Promise<string[]> {
  const values: string[] = [];
  await using subscription = client.subscribe([topics].flat(), { group, from: 'end' });
  void subscription.run(({ value }) => void values.push(`${value}`));
  await cluster.clock.advance('3s');
  return values.sort();
}

test('a group whose offset was deleted gets the records that are left', async () => {
  await create('trimmed');
  expect(await run('trimmed', 'trimmed')).toEqual([]);
  for (const value of ['deleted', 'left']) await client.send('trimmed', { value });
  await client.admin.deleteRecords([{ topic: 'trimmed', partition: 0, before: 2 }]);
  expect(await run('trimmed', 'trimmed')).toEqual(['left']);
});

test('a group gets the partitions and topics that appeared while it was stopped, and no topic that it does not match', async () => {
  for (const name of ['shop-a', 'named', 'unmatched']) await create(name);
  const topics = [/^shop-/, 'named', 'awaited'];
  expect(await run('shops', topics)).toEqual([]);
  expect((await client.admin.groups.describe('shops')).offsets.map(({ topic }) => topic)).toEqual(['named', 'shop-a']);
  await client.admin.createPartitions('named', 2);
  await client.send('named', { partition: 1, value: 'partition' });
  await create('shop-b', 'matched');
  await create('awaited', 'awaited');
  expect(await run('shops', topics)).toEqual(['awaited', 'matched', 'partition']);
});

test('a group gets its only topic from the beginning, if that was created or created again while it was stopped', async () => {
  expect(await run('late', 'late')).toEqual([]);
  await create('late', 'first');
  expect(await run('late', 'late')).toEqual(['first']);
  await client.admin.deleteTopic('late');
  await create('late', 'second');
  await cluster.clock.advance('15m');
  expect(await run('late', 'late')).toEqual(['second']);
});

test('a group that was closed at once has started, and starts again after its deletion', async () => {
  await create('brief');
  await client.subscribe('brief', { group: 'brief', from: 'end' }).close();
  await client.send('brief', { value: 'new' });
  expect(await run('brief', 'brief')).toEqual(['new']);
  await client.admin.groups.delete('brief');
  expect(await run('brief', 'brief')).toEqual([]);
});

test('members that start together skip the old records, also of different topics', async () => {
  for (const name of ['left', 'right']) await create(name);
  const values = await Promise.all(['left', 'left', 'right'].map((topic) => run('together', topic)));
  expect(values).toEqual([[], [], []]);
});

test('a subscription fails if its start cannot be looked up', async () => {
  const subscription = client.subscribe([], { group: 'invalid', pattern: '(', from: 'end' });
  await expect(subscription.run(() => {})).rejects.toMatchObject({ code: 'INVALID_REGULAR_EXPRESSION' });
});
