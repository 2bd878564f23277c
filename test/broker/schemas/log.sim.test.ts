/** Tests the registries of three brokers on one `_schemas` topic. They have no leader of their own, but agree on one order. */

import { expect, test } from 'vitest';
import { pause } from '../../../src/base/pause.ts';
import { LocalLeader } from '../../../src/broker/coordinators/schemas/leader.ts';
import type { ServedOperations } from '../../../src/features/operations.ts';
import { BatchBuilder } from '../../../src/record/builder.ts';
import { hostOf } from '../../../src/testing/world/cluster.ts';
import { SEED } from '../../seeds.ts';
import { SimWorld } from '../sim-world.ts';
import { recordSchema, requestRegistry } from './registry-requests.ts';

const SCHEMAS = { name: '_schemas', topicId: new Uint8Array() };
const UNPROTECTED = { 'flotilla.unprotected.topics': '_schemas' };

test('the first schema creates a compacted topic with three replicas, and reading creates no topic', async () => {
  await using world = await SimWorld.start();
  const { cluster, client } = world;
  expect(await world.settle(requestRegistry(cluster, 2, 'GET', '/subjects'))).toEqual({ status: 200, body: [] });
  expect(await world.settle(client.admin.listTopics({ internal: true }))).toEqual([]);
  expect(await world.settle(requestRegistry(cluster, 2, 'POST', '/subjects/a/versions', recordSchema('A')))).toMatchObject({
    body: { id: 1 },
  });
  const { partitions, configs } = await world.settle(client.admin.describeTopic('_schemas'));
  expect(configs).toMatchObject({ 'cleanup.policy': 'compact' });
  expect(partitions.map(({ replicas }) => replicas.length)).toEqual([3]);
});

test('a broker that is cut off never says that a schema does not exist', async () => {
  await using world = await SimWorld.start();
  const { cluster } = world;
  const away = 3;
  const other = 1;
  const heal = cluster.network.isolate(hostOf(away));
  await cluster.time.run(15_000);
  expect(await world.settle(requestRegistry(cluster, other, 'POST', '/subjects/a/versions', recordSchema('A')))).toMatchObject({
    status: 200,
  });
  const answer = await world.settle(requestRegistry(cluster, away, 'GET', '/schemas/ids/1').catch(() => ({ status: 504 })));
  expect(answer.status).toBeGreaterThanOrEqual(500);
  heal();
  await cluster.time.run(5_000);
  expect(await world.settle(requestRegistry(cluster, away, 'GET', '/schemas/ids/1'))).toMatchObject({ status: 200 });
});

test('a leader that is cut off acknowledges no append', async () => {
  await using world = await SimWorld.start();
  const { cluster } = world;
  await world.settle(requestRegistry(cluster, 1, 'POST', '/subjects/a/versions', recordSchema('A')));
  const leader = await world.leaderOf(SCHEMAS);
  const { broker } = await (cluster.machine(leader).operations as Promise<ServedOperations>);
  const topicId = broker.metadata.image.topicIds.get(SCHEMAS.name)!;
  const end = { topicId, offset: broker.partitions.find(topicId, 0).logEndOffset };
  const builder = new BatchBuilder({ crc32c: broker.crc32c });
  builder.append(Uint8Array.of(1), null, [], broker.environment.wallMs());
  const heal = cluster.network.isolate(hostOf(leader));
  const allowance = { signal: new AbortController().signal, timeoutMs: 100 };
  const appended = new LocalLeader(broker.partitions, broker.environment).append(end, builder.build(), allowance);
  await expect(world.settle(appended)).rejects.toMatchObject({ code: 'REQUEST_TIMED_OUT' });
  heal();
});

test('a _schemas that was created again is read from its beginning', async () => {
  await using world = await SimWorld.start({ settings: UNPROTECTED });
  const { cluster, client } = world;
  await world.settle(requestRegistry(cluster, 1, 'POST', '/subjects/old/versions', recordSchema('A')));
  await world.settle(client.admin.deleteTopic(SCHEMAS.name));
  await cluster.time.run(100);
  await world.settle(requestRegistry(cluster, 2, 'POST', '/subjects/new/versions', recordSchema('B')));
  expect(await world.settle(requestRegistry(cluster, 1, 'GET', '/subjects'))).toEqual({ status: 200, body: ['new'] });
});

test('concurrent registrations during leader failures give each schema one id that all brokers know', async () => {
  await using world = await SimWorld.start({ seed: SEED });
  const { cluster } = world;
  const { environment } = cluster.client('pace');
  const { signal } = new AbortController();
  const ids = new Map<string, number>();
  const writer = async (broker: number) => {
    for (let n = 0; n < 12; n++) {
      const name = `S${broker}_${n}`;
      const answer = await requestRegistry(cluster, broker, 'POST', `/subjects/${name}/versions`, recordSchema(name)).catch(
        () => undefined,
      );
      if (answer?.status !== 200) continue;
      ids.set(name, answer.body.id);
      const seen = await requestRegistry(cluster, (broker % 3) + 1, 'GET', `/subjects/${name}/versions/latest`).catch(() => undefined);
      expect(seen?.status).not.toBe(404);
      await pause(environment, environment.uint32() % 300, signal);
    }
  };
  await world.settle(requestRegistry(cluster, 1, 'PUT', '/config', { compatibility: 'FULL' }));
  const writing = Promise.all([1, 2, 3, 1, 2, 3].map(writer));
  for (let round = 0; round < 3; round++) {
    await cluster.time.run(400);
    const heal = cluster.network.isolate(hostOf(await world.leaderOf(SCHEMAS)));
    await cluster.time.run(1_500);
    heal();
  }
  await world.settle(writing, 600_000);
  expect(ids.size).toBe(36);
  expect([...ids.values()].sort((a, b) => a - b)).toEqual(Array.from({ length: 36 }, (_, at) => at + 1));
  await world.restartAll();
  for (const [name, id] of ids) {
    const { body } = await world.settle(requestRegistry(cluster, (id % 3) + 1, 'GET', `/subjects/${name}/versions/latest`));
    expect(body).toMatchObject({ id, version: 1 });
  }
});

test.each([
  ['more than one partition', { partitions: 2, configs: { 'cleanup.policy': 'compact' } }, /2 partitions.*Create it again/],
  ['retention', { partitions: 1, configs: { 'retention.ms': '1d' } }, /Retention would delete.*cleanup.policy=compact/],
])('a _schemas with %s refuses schemas, and the error says what to do', async (_, spec, message) => {
  await using world = await SimWorld.start({ settings: UNPROTECTED });
  await world.settle(world.client.admin.createTopic({ name: '_schemas', ...spec }));
  const { status, body } = await world.settle(requestRegistry(world.cluster, 1, 'POST', '/subjects/a/versions', recordSchema('A')));
  expect([status, body.message]).toEqual([500, expect.stringMatching(message)]);
});

test('a registry that is off touches no topic', async () => {
  await using world = await SimWorld.start({ settings: { 'flotilla.schema.registry': 'off' } });
  await world.refused(world.client.admin.schemas.register('a', recordSchema('A')), 'UNSUPPORTED_VERSION', /flotilla.schema.registry=on/);
  expect(await world.settle(world.client.admin.listTopics({ internal: true }))).toEqual([]);
});
