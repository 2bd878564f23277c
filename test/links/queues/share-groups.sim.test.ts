/** The start offsets of share groups. A mock stands for Apache Kafka, and a Flotilla answers Kafka's requests. */
import { expect, test, vi } from 'vitest';
import { FlotillaError } from '../../../src/base/errors.ts';
import { CutKeeper } from '../../../src/features/links/controller/cuts/keeper.ts';
import { kindsOf } from '../follow-world.ts';
import { TOPIC } from '../mock-source.ts';
import { LINK, MockWorld } from '../mock-world.ts';
import { simSources } from '../sim-sources.ts';
import { jobsOf, QUEUE, Side, SYNC_MS, startClusters } from './scene.ts';

const at = (offset: number, isDrained = false) => [{ topic: TOPIC, partition: 0, offset, isDrained }];

test("a share group goes on from its start offset, but not from beyond the mirror's end", async () => {
  await using world = await MockWorld.start({ settings: { 'offsets.topic.num.partitions': 2 } });
  const { source } = world;
  const side = new Side(world.sim);
  source.write(['a', 'b', 'c', 'd']);
  source.shareGroups.set('workers', at(1)).set('ahead', at(9)).set('left-out', at(1)).set('unlisted', at(3));
  const configs = { 'consumer.offset.sync.enable': true, 'consumer.offset.sync.ms': SYNC_MS, 'consumer.offset.group.filters': '!left-out' };
  await world.link(configs);
  await world.run(3 * SYNC_MS);
  const startOf = async (group: string) =>
    (await world.settle(world.admin.queues.describe({ topic: TOPIC, group }))).partitions[0]?.startOffset;
  expect([await startOf('workers'), await startOf('ahead')]).toEqual([1, 4]);
  expect(await side.findings(LINK)).toEqual({ 'share-groups': ['ahead', 'unlisted', 'workers'] });
  await world.settle(world.admin.queues.configure('workers', { set: { 'share.delivery.count.limit': '3' } }));

  source.shareGroups.set('workers', new FlotillaError('GROUP_AUTHORIZATION_FAILED', 'The mock refuses.')).delete('unlisted');
  await world.sim.refused(world.links.promote(LINK), 'INVALID_REQUEST', /The mock refuses.*\(workers\)/);
  source.write(['e']);
  source.shareGroups.set('workers', at(2));
  await world.caughtUp();
  expect(kindsOf(await side.promote(LINK))).toMatchObject({ 'warning share-groups': ['ahead', 'workers'] });
  const listed = await world.settle(world.admin.queues.list());
  expect(listed.map(({ group }) => group).sort()).toEqual(['ahead', 'unlisted', 'workers']);
  expect(await side.drain({ topic: TOPIC })).toEqual(['c', 'd', 'e']);
  expect(await side.drain({ topic: TOPIC, group: 'ahead' })).toEqual([]);
  expect(await side.drain({ topic: TOPIC, group: 'unlisted' })).toEqual(['d', 'e']);
  expect(await side.settings()).toEqual({ 'share.delivery.count.limit': '3' });
});

test('a share group that has no lag goes on from the end, although its start offset is before it', async () => {
  await using world = await MockWorld.start({ settings: { 'offsets.topic.num.partitions': 2 } });
  const { source } = world;
  const side = new Side(world.sim);
  source.write(['a', 'b']);
  source.shareGroups.set('workers', at(0, true)).set('slow', at(0, true));
  await world.link({ 'consumer.offset.sync.enable': true, 'consumer.offset.sync.ms': SYNC_MS });
  await world.run(3 * SYNC_MS);
  source.write(['c']);
  source.shareGroups.set('workers', at(2, true)).set('slow', at(2));
  await side.promote(LINK);
  await world.send('d');
  expect(await side.drain({ topic: TOPIC })).toEqual(['d']);
  expect(await side.drain({ topic: TOPIC, group: 'slow' })).toEqual(['c', 'd']);
});

test("the start offsets are read with Kafka's requests", async () => {
  await using clusters = await startClusters();
  const east = new Side(clusters.east);
  await east.createTopic(2);
  await east.send([...jobsOf('first', 5, { partition: 0 }), ...jobsOf('second', 3, { partition: 1 })]);
  await east.work((job, value) => value === 'first2' || job.ack());
  const open = simSources(() => clusters.clusters, clusters.west.cluster.client('reader'));
  const source = await open('test', new Map([['bootstrap.servers', clusters.east.cluster.bootstrap]]));
  const { signal } = new AbortController();
  await clusters.settle(source.metadata(signal));
  const { groups } = await clusters.settle(source.groups(signal));
  expect(groups).toMatchObject([{ groupId: QUEUE.group, protocolType: 'share' }]);
  const starts = [2, 3].map((offset, partition) => ({ topic: QUEUE.topic, partition, offset, isDrained: partition === 1 }));
  expect(await clusters.settle(source.shareStarts(groups, signal))).toEqual([starts]);
  source.close();
});

test('start offsets stay behind the cut, so a job whose transaction is rolled back runs again', async () => {
  await using world = await MockWorld.start({ settings: { 'offsets.topic.num.partitions': 2 } });
  const { source } = world;
  source.write(['done', 'rolled back']);
  source.write(['first result'], { id: 7, isTransactional: true });
  source.mark(7, 'commit');
  source.shareGroups.set('workers', at(0));
  await world.link({ 'consumer.offset.sync.enable': true, 'consumer.offset.sync.ms': SYNC_MS });
  await world.run(5 * SYNC_MS);
  source.shareGroups.set('workers', at(1));
  await world.run(8 * SYNC_MS);

  using _ = vi.spyOn(CutKeeper.prototype, 'run').mockResolvedValue([]);
  await world.run(3 * SYNC_MS);
  source.write(['second result'], { id: 7, sequence: 1, isTransactional: true });
  source.mark(7, 'commit');
  source.shareGroups.set('workers', at(2));
  await world.run(8 * SYNC_MS);
  expect(kindsOf(await world.settle(world.links.failover(LINK)))).toHaveProperty(['warning rolled-back']);
  const { partitions } = await world.settle(world.admin.queues.describe({ topic: TOPIC, group: 'workers' }));
  expect(partitions[0]?.startOffset).toBe(1);
});
