/** `verify` between two simulated clusters: what follows besides records, real cleaners and buckets. */
import { expect, test } from 'vitest';
import type { VerifyOptions } from '../../../src/client/index.ts';
import { aclOf } from '../../broker/access/guarded-cluster.ts';
import { recordSchema, requestRegistry } from '../../broker/schemas/registry-requests.ts';
import type { SimWorld } from '../../broker/sim-world.ts';
import { TIERED, TIERING_SETTINGS, values } from '../../broker/tiers/tiered-world.ts';
import { committedRecords } from '../chaos/logs.ts';
import { commit, fill, guarded, kindsOf, LINK, operationsOf, QUICK, ROUND_MS, startClusters } from '../follow-world.ts';

const HOURLY = { 'metadata.max.age.ms': '1h', 'topic.config.sync.ms': '1h', 'consumer.offset.sync.ms': '1h', 'acl.sync.ms': '1h' };

const verify = (world: SimWorld, options?: VerifyOptions) => world.settle(world.client.admin.links.verify(LINK, options), 300_000);

test('topics, settings, offsets and ACLs differ while the link is paused, but not if it only has yet to copy them', async () => {
  await using clusters = await startClusters({ east: guarded(), west: guarded() });
  const { east, west, time } = clusters;
  const { admin } = east.client;
  await fill(east, 'orders', 2, 5);
  await east.settle(commit(east, 'billing', { 'orders/0': 1, 'orders/1': 2 }));
  await east.settle(commit(east, 'gone', { 'orders/0': 1 }));
  await east.settle(admin.acls.create([aclOf('read topic orders')]));
  await clusters.link(LINK, HOURLY);
  expect(await verify(west)).toMatchObject({ outcome: 'equal', settings: 1, groupOffsets: 3, acls: 1, findings: [] });

  await west.settle(west.client.admin.links.alter(LINK, { set: { 'cluster.link.paused': true } }));
  await time.run(1_000);
  await fill(east, 'bills', 1, 1);
  await east.settle(admin.createPartitions('orders', 3));
  await east.settle(admin.alterTopicConfigs('orders', { set: { 'retention.ms': '999999999' } }));
  await east.settle(commit(east, 'billing', { 'orders/0': 4, 'orders/1': { offset: 2, metadata: 'new' } }));
  await east.settle(admin.groups.delete('gone'));
  await east.settle(admin.acls.delete([aclOf('read topic orders')]));
  await east.settle(admin.acls.create([aclOf('write topic orders')]));
  const report = await verify(west);
  expect(report.outcome).toBe('different');
  expect(kindsOf(report)).toEqual({
    'error topics-differ': [
      'bills (1 partition at the source, no such topic here)',
      'orders (3 partitions at the source, 2 partitions here)',
    ],
    'error settings-differ': ['orders retention.ms (999999999 at the source, the default here)'],
    'error offsets-differ': [
      'billing orders/0 (4 at the source, 1 here)',
      'billing orders/1 (2 at the source, 2 with other metadata here)',
      'gone orders/0 (none at the source, 1 here)',
    ],
    'error acls-differ': [
      'allow User:alice read topic:orders (absent at the source, present here)',
      'allow User:alice write topic:orders (present at the source, absent here)',
    ],
  });

  await west.settle(west.client.admin.links.alter(LINK, { remove: ['cluster.link.paused'] }));
  await time.run(ROUND_MS);
  await fill(east, 'scans', 1, 1);
  await east.settle(admin.alterTopicConfigs('orders', { set: { 'retention.ms': '888888888' } }));
  await east.settle(commit(east, 'billing', { 'orders/0': 5 }));
  await east.settle(admin.acls.create([aclOf('read group billing')]));
  expect(await verify(west)).toMatchObject({ outcome: 'equal', settings: 3, groupOffsets: 2, acls: 2, findings: [] });
  expect((await verify(west, { topics: ['bills'] })).partitions).toMatchObject([{ topic: 'bills', state: 'equal' }]);

  await west.settle(commit(west, 'billing', { 'orders/0': 2 }));
  expect(kindsOf(await verify(west))).toEqual({ 'error offsets-differ': ['billing orders/0 (5 at the source, 2 here)'] });
});

test('writes and commits during the comparison are no differences', async () => {
  await using clusters = await startClusters();
  const { east, west, time } = clusters;
  await fill(east, 'orders', 1, 5);
  await clusters.link(LINK, QUICK);
  await using producer = east.client.producer();
  let isBusy = true;
  const load = async () => {
    while (isBusy) {
      const { offset } = await producer.send('orders', { value: 'more' });
      await commit(east, 'billing', { 'orders/0': offset + 1 });
    }
  };
  const loading = load();
  await time.run(200);
  for (let runs = 0; runs < 2; runs++) expect((await verify(west)).outcome).toBe('equal');
  isBusy = false;
  await east.settle(loading);
  await east.settle(producer.close());
});

test.each(['east', 'west'] as const)('the cleaner of %s alone causes no difference', async (side) => {
  const cleans = { settings: { 'log.cleaner.backoff.ms': 500 } };
  await using clusters = await startClusters({ settings: { 'log.cleaner.backoff.ms': 3_600_000 }, [side]: cleans });
  const { east, west, time } = clusters;
  const configs = { 'cleanup.policy': 'compact', 'segment.ms': '1000', 'min.cleanable.dirty.ratio': '0', 'delete.retention.ms': '3000' };
  await east.createTopic('prices', configs);
  await clusters.link(LINK, QUICK);
  const producer = east.client.producer({ transactionalId: 'shop' });
  for (let round = 0; round < 12; round++) {
    const sent = producer.transaction(async (transaction) => {
      await transaction.send('prices', { key: `k${round % 3}`, value: `${round}` });
      await transaction.send('prices', { key: `once${round - (round % 2)}`, value: round % 2 === 0 ? 'here' : null });
      if (round % 5 === 4) throw new Error('abort');
    });
    await east.settle(sent.catch(() => {}));
    await time.run(1_500);
  }
  await east.settle(producer.close());
  const other = side === 'east' ? west : east;
  expect((await committedRecords(clusters[side], 'prices')).length).toBeLessThan((await committedRecords(other, 'prices')).length);
  expect(await verify(west)).toMatchObject({ outcome: 'equal', findings: [] });
});

test('records in both buckets are compared, and a damaged object shows', async () => {
  const bucket = (name: string) => ({ settings: { 'flotilla.remote.storage.url': `s3://sim/${name}` } });
  await using clusters = await startClusters({ settings: TIERING_SETTINGS, east: bucket('east'), west: bucket('west') });
  const { east, west, time } = clusters;
  const topic = await east.createTopic('orders', TIERED);
  for (const value of values(0, 60)) await east.send(topic, value);
  await clusters.link(LINK, QUICK);
  const { partitions } = (await operationsOf(west)).broker;
  const localStart = () => partitions.get(partitions.topicIdOf('orders'), 0)?.log.localStartOffset ?? 0;
  expect(await time.runUntil(() => localStart() >= 45, 60_000)).toBe(true);
  expect(await verify(west)).toMatchObject({ outcome: 'equal', partitions: [{ records: 60 }] });
  const store = west.cluster.stores.at('s3://sim/west');
  for (const key of store.keys(new RegExp(`${partitions.topicIdOf('orders')}.*\\.segment$`))) store.corrupt(key, 60);
  await west.restartAll();
  const difference = { offset: 0, mirror: expect.stringContaining('damaged or lost') };
  expect(await verify(west)).toMatchObject({ outcome: 'different', partitions: [{ difference }] });
});

test("schemas are compared as records, and differ if this cluster's registry has its own", async () => {
  await using clusters = await startClusters();
  const { east, west } = clusters;
  const north = await clusters.add('north');
  for (const world of [east, north])
    await world.settle(requestRegistry(world.cluster, 1, 'POST', '/subjects/A/versions', recordSchema('A')));
  await clusters.link(LINK, QUICK);
  await clusters.link(LINK, QUICK, east, north);
  expect(await verify(west)).toMatchObject({ outcome: 'equal', partitions: [{ topic: '_schemas', state: 'equal' }] });
  expect(await verify(north)).toMatchObject({ outcome: 'different', findings: [{ kind: 'schemas-conflict' }] });
});
