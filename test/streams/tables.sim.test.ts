/** Tables that are loaded after their streams, and keys that are erased, in a simulated cluster. */
import { afterEach, expect, test } from 'vitest';
import { defineTopic, string } from '../../src/client/index.ts';
import { defineStreams } from '../../src/streams/index.ts';
import { AFTER_ALL } from '../../src/streams/state/disk.ts';
import { TestCluster } from '../../src/testing/index.ts';
import { Instances } from './instances.ts';

const topicOf = (name: string) => defineTopic(name, { key: string(), value: string() });
const MAX_LAG = 'max.compaction.lag.ms';
const application = defineStreams('app', (from) =>
  from
    .stream(topicOf('orders'))
    .leftJoin('with-email', from.table(topicOf('people'), { repartition: true }), (order, email) => `${order} ${email}`)
    .to(topicOf('out')),
);

let cluster: TestCluster;
let instances: Instances<unknown>;
afterEach(async () => {
  instances[Symbol.dispose]();
  await cluster.close();
});

async function begin() {
  const people = { name: 'people', partitions: 2, configs: { 'cleanup.policy': 'compact' } };
  cluster = await TestCluster.start({ time: 'virtual', brokers: 1, topics: [{ name: 'orders', partitions: 3 }, people, { name: 'out' }] });
  instances = new Instances(cluster, application);
  const client = await cluster.client();
  const producer = client.producer();
  const send = (topic: string, key: string, value: string | null, secondsAgo = 0) =>
    producer.send(topic, { key, value, timestamp: Math.floor(cluster.clock.now()) - 1_000 * secondsAgo });
  return { client, send };
}

const results = async (count: number) => (await cluster.records('out', { count })).map(({ value }) => value).sort();

test('a backlog joins a table that was loaded later, and what changes afterwards keeps the order of time', async () => {
  const { send } = await begin();
  await send('orders', 'ada', '1', 900);
  await send('orders', 'bob', '2', 500);
  await send('people', 'bob', 'old', 600);
  await send('people', 'bob', 'new');
  await send('people', 'ada', 'ada');
  await instances.start(1);
  expect(await results(2)).toEqual(['1 ada', '2 old']);
  await instances.stop(1);
  await send('orders', 'cy', '3');
  await send('people', 'cy', 'cy', -1);
  await send('orders', 'bob', '4', 400);
  await instances.start(2);
  expect((await results(4)).slice(2)).toEqual(['3 null', '4 old']);
});

test("an erased key leaves the application's topics and stores, if the deadline is set while it runs", async () => {
  const { client, send } = await begin();
  await instances.start(1);
  await send('people', 'bob', 'first@example.com', 2);
  await send('people', 'bob', 'second@example.com', 1);
  await cluster.clock.advance('2s');
  const holders = async () => {
    const names = (await client.admin.listTopics()).map(({ name }) => name).filter((name) => name.startsWith('app-'));
    const texts = await Promise.all(names.map(async (name) => JSON.stringify(await cluster.records(name))));
    const local = await cluster.clock.waitedFor(instances.diskOf(1).range({ from: '', to: AFTER_ALL }, 1_000));
    return [...names, 'disk'].filter((_, at) => (texts[at] ?? `${local}`).includes('@example.com'));
  };
  expect(await holders()).toEqual(expect.arrayContaining(['app-people-changelog', 'app-people-repartition']));
  await client.admin.alterTopicConfigs('people', { set: { [MAX_LAG]: '5s' } });
  await send('people', 'bob', null);
  await cluster.clock.advance('90s');
  expect(await holders()).toEqual([]);
  expect((await client.admin.describeTopic('app-people-repartition')).configs).toHaveProperty([MAX_LAG]);
  expect((await client.admin.describeTopic('out')).configs).not.toHaveProperty([MAX_LAG]);
});
