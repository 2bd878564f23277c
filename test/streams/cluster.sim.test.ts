/** An application with the cluster's other parts: ACLs and the schema registry. It starts as a user's test would start it. */
import { readFileSync } from 'node:fs';
import { defineTopic, json, string } from 'flotilla/client';
import { avro } from 'flotilla/client/schemas';
import { defineStreams } from 'flotilla/streams';
import { TestCluster } from 'flotilla/testing';
import { expect, test } from 'vitest';
import { aclsOf } from '../../src/cli/access/acl-words.ts';
import { v1, v2 } from '../client/schemas/shop.ts';
import { collect } from './collect.ts';

const SECURED = {
  'listener.security.protocol.map': 'CLIENT:SASL_PLAINTEXT',
  'sasl.enabled.mechanisms': 'PLAIN',
  'sasl.jaas.config': 'PlainLoginModule required user_admin="secret" user_shipping="secret";',
  'flotilla.cluster.secret': 'the secret of the cluster',
  'authorizer.class.name': 'StandardAuthorizer',
  'super.users': 'User:admin',
};
const loginOf = (username: string) => ({ username, password: 'secret', allowPlaintext: true });

test("the manual's rights are enough, and a missing one stops the instance", async () => {
  await using cluster = await TestCluster.start({ time: 'virtual', settings: SECURED });
  const root = await cluster.client({ sasl: loginOf('admin') });
  const manual = readFileSync(new URL('../../docs/streams/running.md', import.meta.url), 'utf8');
  const lines = Array.from(manual.matchAll(/^flotilla acl add (.*)$/gm), ([, words = '']) => words.replaceAll("'", ''));
  const grant = (line: string) => {
    const [user = '', operations = '', ...resources] = line.split(' ');
    return root.admin.acls.create(aclsOf({ user, operations, resources }));
  };
  for (const line of [...lines, 'shipping read,describe-configs topic:in', 'shipping describe topic:out']) await grant(line);
  const [input, output] = ['in', 'out'].map((name) => defineTopic(name, { key: string(), value: json<number>() }));
  for (const name of ['in', 'out']) await root.admin.createTopic({ name, partitions: 1 });
  await root.producer().send(input!, { key: 'a', value: 1 });
  const application = defineStreams('shipping', (from) => from.stream(input!).groupBy(String).count('counts').to(output!));
  const warnings: string[] = [];
  const logger = {
    debug: (event: string) => void (event.startsWith('streams') && warnings.push(event)),
    info() {},
    warn: (event: string) => void warnings.push(event),
    error() {},
  };
  const client = await cluster.client({ sasl: loginOf('shipping'), logger });

  const denied = await application.start(client, { directory: false });
  await expect(denied.ended).rejects.toMatchObject({ code: 'TOPIC_AUTHORIZATION_FAILED' });
  await grant('shipping write,describe-configs topic:out');
  await using running = await application.start(client, { directory: false });
  await cluster.clock.advance('40s');
  expect(await collect(root.consumer({ topics: [output!], from: 'beginning', until: 'end', isolation: 'read_committed' }))).toMatchObject([
    { value: 1 },
  ]);
  // The first start could not read the output's limits.
  expect([running.tasks.map(({ state }) => state), warnings]).toEqual([['running', 'running'], ['streams.limits-unknown']]);
});

test('keys and values in the registry are joined, stored and written, also after their schemas have changed', async () => {
  type Order = { id: string; total?: number };
  const topicOf = (name: string, schema: object) => defineTopic(name, { key: avro<Order>(schema), value: avro<Order>(schema) });
  const [orders, prices, out] = ['orders', 'prices', 'out'].map((name) => topicOf(name, v2));
  await using cluster = await TestCluster.start({
    time: 'virtual',
    settings: { 'num.partitions': 3 },
    topics: ['orders', 'prices', 'out'],
  });
  const client = await cluster.client();
  const producer = client.producer();
  const ids = ['a', 'b', 'c', 'd', 'e'];
  for (const id of ids) await producer.send(topicOf('prices', v1), { key: { id }, value: { id: `old ${id}` } });
  await producer.send(prices!, { key: { id: 'a', total: 0 }, value: { id: 'new a', total: 5 } });
  await cluster.clock.advance('1s');
  for (const id of ids) await producer.send(topicOf('orders', v1), { key: { id }, value: { id } });
  const application = defineStreams('app', (from) => {
    const table = from.table(prices!);
    const global = from.globalTable(prices!);
    from
      .stream(orders!)
      .join('priced', table, (_, price) => price)
      .join('again', global, (price, same) => ({ id: price.id, total: same.total ?? -1 }), { on: (_, key) => key })
      .to(out!);
    return { table };
  });
  await using running = await application.start(client, { directory: false });
  await cluster.until(async () => expect(await collect(running.stores.table.range())).toHaveLength(ids.length));
  await cluster.until(async () => expect(await running.stores.table.get({ total: 0, id: 'a' })).toEqual({ id: 'new a', total: 5 }));
  await cluster.records('out', { count: ids.length });
  const written = await collect(client.consumer({ topics: [out!], from: 'beginning', until: 'end', isolation: 'read_committed' }));
  expect(written.map(({ key, value }) => `${key.id}: ${value.id}, ${value.total}`).sort()).toEqual([
    'a: new a, 5',
    ...ids.slice(1).map((id) => `${id}: old ${id}, 0`),
  ]);
});

test('stable offsets wait for the transaction that has written them', async () => {
  await using cluster = await TestCluster.start({ time: 'virtual', settings: { 'num.partitions': 2 }, topics: ['a', 'b'] });
  const client = await cluster.client();
  const [a, b] = (await client.admin.listTopics()).map(({ topicId }) => topicId) as [string, string];
  const asked = [
    { topicId: a, partition: 0 },
    { topicId: a, partition: 1 },
    { topicId: b, partition: 1 },
  ];
  expect(await client.admin.groups.stableOffsets('g', asked)).toEqual([undefined, undefined, undefined]);
  const producer = client.producer();
  const commit = (offset: number) =>
    producer.transaction((tx) => tx.commitOffsets({ group: 'g', offsets: [{ topic: 'a', partition: 1, offset }] }));
  await commit(1);
  cluster.slowDisk(1, 50);
  const committed = commit(2);
  await cluster.until(async () => (await client.admin.listTransactions()).some(({ state }) => state !== 'committed'));
  // By now the offsets have reached the coordinator, and the transaction has not ended.
  await cluster.clock.advance(30);
  expect((await client.admin.groups.describe('g')).offsets).toMatchObject([{ offset: 1 }]);
  expect(await client.admin.groups.stableOffsets('g', asked)).toEqual([undefined, 2, undefined]);
  await committed;
});
