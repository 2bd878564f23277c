/** Groups' offsets follow a link between two simulated clusters. */
import { expect, test, vi } from 'vitest';
import { OFFSETS_TOPIC } from '../../src/base/internal-topics.ts';
import type { GroupCoordinators } from '../../src/broker/coordinators/groups/coordinators.ts';
import { coordinatingPartition } from '../../src/broker/coordinators/host.ts';
import { writeOffsets } from '../../src/features/links/controller/offset-writes.ts';
import { Connection } from '../../src/kafka/client/connection.ts';
import { anonymousCall } from '../broker/schemas/registry-requests.ts';
import type { SimWorld } from '../broker/sim-world.ts';
import {
  commit,
  fill,
  findingsOf,
  guarded,
  kindsOf,
  LINK,
  offsetsOf,
  operationsOf,
  QUICK,
  ROUND_MS,
  startClusters,
  write,
} from './follow-world.ts';

const IDLE = { 'auto.create.mirror.topics.filters': '!idle', ...QUICK };

/** Gives a group a member that commits nothing in the mirrors. The returned function removes it. */
async function join(world: SimWorld, group: string): Promise<() => Promise<void>> {
  if (!(await world.settle(world.client.admin.listTopics())).some(({ name }) => name === 'idle')) await world.createTopic('idle');
  const consumer = world.client.subscribe('idle', { group });
  const ended = consumer[Symbol.asyncIterator]().next();
  await world.cluster.time.run(1_000);
  return async () => void (await world.settle(Promise.all([consumer.close(), ended])));
}

async function stored(world: SimWorld, group: string) {
  const { committed } = await world.settle((await operationsOf(world)).groups.fetchOffsets(group, [], anonymousCall));
  return committed.toSorted(([a], [b]) => (a < b ? -1 : 1)).map(([, offset]) => offset);
}

test('offsets follow with their metadata and ranges, without their epochs, and are written only when they change', async () => {
  await using clusters = await startClusters();
  const { east, west, time } = clusters;
  await fill(east, 'orders', 3, 20);
  await fill(east, 'other', 1, 5);
  const first = { offset: 5, metadata: 'größe', acknowledged: [[7, 9]] as const };
  await clusters.settle(commit(east, 'billing', { 'orders/0': first, 'orders/2': 20, 'other/0': 1 }));
  for (const group of ['tmp-1', '__flotilla_own', '']) await clusters.settle(commit(east, group, { 'orders/0': 1 }));
  const configs = { ...QUICK, 'auto.create.mirror.topics.filters': 'orders', 'consumer.offset.group.filters': '!tmp*' };
  await clusters.settle(west.client.admin.links.check(LINK, { ...configs, 'bootstrap.servers': east.cluster.bootstrap }));
  expect((await operationsOf(west)).broker.metadata.image.topicIds.has(OFFSETS_TOPIC)).toBe(false);
  await clusters.link(LINK, { ...configs, 'cluster.link.prefix': 'east.' });
  await time.run(2 * ROUND_MS);
  expect((await clusters.settle(west.client.admin.groups.list())).map(({ group }) => group).sort()).toEqual(['', 'billing']);
  expect(await offsetsOf(west, 'billing')).toEqual({ 'east.orders/0': 5, 'east.orders/2': 20 });
  const before = await stored(west, 'billing');
  expect(before).toMatchObject([{ leaderEpoch: -1, metadata: 'größe', acknowledged: [{ first: 7, last: 9 }] }, { leaderEpoch: -1 }]);
  await clusters.settle(commit(east, 'billing', { 'orders/0': 10 }));
  await time.run(ROUND_MS);
  expect(await stored(west, 'billing')).toMatchObject([{ offset: 10, metadata: '', acknowledged: [] }, before[1] as object]);
});

test('a reset and a deletion follow, also after a restart, but not in a partition that was committed here', async () => {
  await using clusters = await startClusters();
  const { east, west, time } = clusters;
  const { groups } = east.client.admin;
  await fill(east, 'orders', 3, 20);
  for (const group of ['billing', 'gone', 'moved'])
    await clusters.settle(commit(east, group, { 'orders/0': 9, 'orders/1': 9, 'orders/2': 9 }));
  await clusters.link(LINK, QUICK);
  await time.run(2 * ROUND_MS);
  for (const group of ['billing', 'moved']) await clusters.settle(commit(west, group, { 'orders/0': 15 }));
  await west.restartAll();
  await clusters.settle(commit(east, 'billing', { 'orders/0': 2, 'orders/1': 2 }));
  const { topicId } = await clusters.settle(east.client.admin.describeTopic('orders'));
  await clusters.settle(groups.deleteOffsets('billing', [{ topicId, partition: 2 }]));
  await clusters.settle(Promise.all([groups.delete('gone'), groups.delete('moved')]));
  await time.run(4 * ROUND_MS);
  expect(await offsetsOf(west, 'billing')).toEqual({ 'orders/0': 15, 'orders/1': 2 });
  expect(await offsetsOf(west, 'gone')).toBeUndefined();
  // The source has forgotten a group that has moved, which still needs the offsets of its quiet partitions.
  expect(await offsetsOf(west, 'moved')).toEqual({ 'orders/0': 15, 'orders/1': 9, 'orders/2': 9 });
  expect(await findingsOf(west)).toEqual({ 'info groups-moved': ['billing'] });
});

test('a group with members here is left alone, and holds up a promotion while the source is further', async () => {
  await using clusters = await startClusters();
  const { east, west, time } = clusters;
  const { links } = west.client.admin;
  await fill(east, 'orders', 2, 20);
  await clusters.settle(commit(east, 'billing', { 'orders/0': 5 }));
  await clusters.link(LINK, IDLE);
  await time.run(2 * ROUND_MS);
  const leave = await join(west, 'billing');
  await clusters.settle(commit(east, 'billing', { 'orders/0': 8, 'orders/1': 3 }));
  await time.run(ROUND_MS);
  expect((await offsetsOf(west, 'billing'))?.['orders/0']).toBe(5);
  expect(await findingsOf(west)).toEqual({ 'warning groups-in-both': ['billing'] });
  for (const validateOnly of [true, false])
    await west.refused(links.promote(LINK, { validateOnly }), 'INVALID_REQUEST', /in use here.*\(billing\)/);
  await leave();
  await clusters.settle(links.promote(LINK));
  expect(await offsetsOf(west, 'billing')).toMatchObject({ 'orders/0': 8, 'orders/1': 3 });
});

test('offset sync resumes once the group is active at the source, and never lowers an offset', async () => {
  await using clusters = await startClusters();
  const { east, west, time } = clusters;
  await fill(east, 'orders', 2, 20);
  await clusters.settle(commit(east, 'billing', { 'orders/0': 10, 'orders/1': 10 }));
  await clusters.link(LINK, { ...IDLE, 'consumer.offset.sync.enable': false });
  await time.run(ROUND_MS);
  await clusters.settle(commit(west, 'billing', { 'orders/0': 4, 'orders/1': 15 }));
  await clusters.settle(west.client.admin.links.alter(LINK, { remove: ['consumer.offset.sync.enable'] }));
  await time.run(ROUND_MS);
  expect(await offsetsOf(west, 'billing')).toEqual({ 'orders/0': 4, 'orders/1': 15 });
  const leave = await join(east, 'billing');
  await time.run(ROUND_MS);
  expect(await offsetsOf(west, 'billing')).toEqual({ 'orders/0': 10, 'orders/1': 15 });
  expect(kindsOf(await clusters.settle(west.client.admin.links.promote(LINK)))).toMatchObject({ 'warning groups-active': ['billing'] });
  await leave();
});

test("an offset stays at the mirror's end while there is a backlog", async () => {
  await using clusters = await startClusters();
  const { east, west, time } = clusters;
  await east.createTopic('orders');
  for (let at = 0; at < 40; at++) await east.send({ name: 'orders', topicId: new Uint8Array() }, `${at}`.repeat(1_000));
  await clusters.settle(commit(east, 'billing', { 'orders/0': { offset: 36, acknowledged: [[38, 39]] } }));
  await clusters.link(LINK, { ...QUICK, 'link.max.bytes.per.second': 4_096 });
  const seen = new Set<number>();
  for (let round = 0; round < 40; round++) {
    await time.run(1_000);
    const [{ offset = 0, acknowledged = [] } = {}] =
      seen.size > 0 || (await offsetsOf(west, 'billing')) ? await stored(west, 'billing') : [];
    const { topics } = await clusters.settle(west.client.admin.links.describe(LINK));
    expect(Math.max(offset, ...acknowledged.map(({ last }) => last + 1))).toBeLessThanOrEqual(topics[0]?.partitions[0]?.endOffset ?? 0);
    if (offset > 0) seen.add(offset);
  }
  expect(Math.min(...seen)).toBeLessThan(36);
  expect(await stored(west, 'billing')).toMatchObject([{ offset: 36, acknowledged: [{ first: 38, last: 39 }] }]);
});

test('a promotion copies the last offsets, waits for their transaction, and ends the copying for its topics', async () => {
  await using clusters = await startClusters();
  const { east, west, time } = clusters;
  const { links } = west.client.admin;
  await fill(east, 'orders', 1, 20);
  await fill(east, 'refunds', 1, 20);
  await clusters.settle(commit(east, 'billing', { 'orders/0': 1, 'refunds/0': 1 }));
  await clusters.link(LINK, { ...QUICK, 'consumer.offset.sync.ms': '1h' });
  await time.run(ROUND_MS);
  await clusters.settle(commit(east, 'billing', { 'orders/0': 25, 'refunds/0': 7 }));
  const { transactions } = await operationsOf(east);
  await clusters.settle(transactions.findCoordinator('app', anonymousCall));
  const producer = await clusters.settle(
    transactions.initProducer({ transactionalId: 'app', timeoutMs: 600_000, current: undefined }, anonymousCall),
  );
  const open = { ...producer, transactionalId: 'app' };
  await clusters.settle(commit(east, 'billing', { 'refunds/0': 12 }, { ...open, adds: true }));

  const report = await clusters.settle(links.promote(LINK, { topics: ['orders'] }));
  expect(kindsOf(report)).toMatchObject({ 'warning offsets-beyond-end': ['billing'] });
  expect((await offsetsOf(west, 'billing'))?.['orders/0']).toBe(20);
  await west.refused(links.promote(LINK), 'INVALID_REQUEST', /UNSTABLE_OFFSET_COMMIT.*\(billing\)/);
  await clusters.settle(transactions.end(open, { outcome: 'commit', raisesEpoch: false, awaitsMarkers: true }, anonymousCall));
  await clusters.settle(commit(east, 'billing', { 'orders/0': 3 }));
  await clusters.settle(links.promote(LINK));
  expect(await offsetsOf(west, 'billing')).toEqual({ 'orders/0': 20, 'refunds/0': 12 });
});

test('a coordinator ignores a call that arrives after the promotion', async () => {
  await using clusters = await startClusters();
  const { east, west } = clusters;
  await fill(east, 'orders', 1, 20);
  await clusters.settle(commit(east, 'billing', { 'orders/0': 5 }));
  await clusters.link(LINK, QUICK);
  await clusters.time.run(2 * ROUND_MS);
  clusters.cut();
  const { broker } = await operationsOf(west);
  const send = (offset: bigint) => {
    const topics = [{ topicId: broker.metadata.image.topicIds.get('orders') ?? '', generation: 1, endOffsets: [20] }];
    const groups = [
      { groupId: 'billing', hasMembers: false, offsets: [{ topic: 0, partition: 0, offset, metadata: '', acknowledged: [] }] },
    ];
    const coordinators = [{ partition: coordinatingPartition('billing', 3), groups, listsOthers: false }];
    const request = { readAtMs: Math.floor(broker.environment.wallMs()), topics, coordinators, validateOnly: false };
    return clusters.settle(writeOffsets(broker, broker.coordinators as GroupCoordinators, request));
  };
  await send(8n);
  await clusters.settle(west.client.admin.links.failover(LINK, { keepAll: true }));
  await send(9n);
  expect(await offsetsOf(west, 'billing')).toEqual({ 'orders/0': 8 });
});

test('a group that the source hides keeps its offsets here, and is an error', async () => {
  await using clusters = await startClusters({ east: guarded({ 'allow.everyone.if.no.acl.found': 'true' }) });
  const { east, west, time } = clusters;
  const deny = { principal: 'ANONYMOUS', operation: 'describe', permission: 'deny' } as const;
  await fill(east, 'orders', 1, 20);
  await clusters.settle(commit(east, 'billing', { 'orders/0': 5 }));
  await clusters.link(LINK, { ...QUICK, 'acl.sync.enable': false });
  await time.run(2 * ROUND_MS);
  await clusters.settle(east.client.admin.acls.create({ ...deny, resourceType: 'group', resourceName: 'billing' }, { prepare: true }));
  await time.run(ROUND_MS);
  expect(await findingsOf(west)).toEqual({ 'error groups-hidden': ['billing'] });
  const onCluster = { principal: 'ANONYMOUS', resourceType: 'cluster' } as const;
  await clusters.settle(
    east.client.admin.acls.create(
      [
        { ...onCluster, operation: 'all' },
        { ...deny, ...onCluster },
      ],
      { prepare: true },
    ),
  );
  await time.run(ROUND_MS);
  expect(await findingsOf(west)).toEqual({ 'error groups-hidden': ['billing'], 'warning groups-unlisted': [] });
  expect(await offsetsOf(west, 'billing')).toEqual({ 'orders/0': 5 });
});

test('copied offsets do not expire, and have a full retention time after a failover', async () => {
  const settings = { 'offsets.retention.minutes': 1, 'offsets.retention.check.interval.ms': 5_000 };
  await using clusters = await startClusters({ west: { settings } });
  const { east, west, time } = clusters;
  await fill(east, 'orders', 1, 20);
  await clusters.settle(commit(east, 'billing', { 'orders/0': 5 }));
  await clusters.link(LINK, QUICK);
  await time.run(2 * ROUND_MS);
  clusters.cut();
  await time.run(90_000);
  await clusters.settle(west.client.admin.links.failover(LINK));
  await time.run(50_000);
  expect(await offsetsOf(west, 'billing')).toEqual({ 'orders/0': 5 });
  await time.run(20_000);
  expect(await offsetsOf(west, 'billing')).toBeUndefined();
});

test('offsets follow through the deaths of brokers on both sides, a failover, and the way back', async () => {
  await using clusters = await startClusters({ brokers: 3 });
  const { east, west, time } = clusters;
  const names = Array.from({ length: 9 }, (_, at) => `group-${at}`);
  const commitAll = (world: SimWorld, offset: number) =>
    clusters.settle(Promise.all(names.map((group) => commit(world, group, { 'orders/0': offset, 'orders/3': offset + 1 }))));
  const expectAll = async (world: SimWorld, offset: number) => {
    for (const group of names) expect(await offsetsOf(world, group), group).toEqual({ 'orders/0': offset, 'orders/3': offset + 1 });
  };
  await fill(east, 'orders', 4, 30);
  await commitAll(east, 1);
  await clusters.settle(commit(east, 'only-east', { 'orders/0': 7 }));
  await clusters.link(LINK, { ...QUICK, 'consumer.offset.group.filters': 'group*' });
  // Each broker is a coordinator or the controller at some time.
  for (const id of [1, 2, 3]) {
    await commitAll(east, 20 - id);
    for (const { cluster } of [east, west]) cluster.kill(id);
    await time.run(12_000);
    await expectAll(west, 20 - id);
    await clusters.settle(Promise.all([east.cluster.start(id), west.cluster.start(id)]));
    await time.run(4_000);
  }
  const heal = clusters.cut();
  await commitAll(east, 28);
  await clusters.settle(west.client.admin.links.failover(LINK));
  await expectAll(west, 17);
  await write(west, 'orders', 4, 10);
  await commitAll(west, 22);
  heal();
  await clusters.link('back', QUICK, west, east);
  await clusters.settle(east.client.admin.links.reverse('back'));
  await time.run(2 * ROUND_MS);
  await expectAll(east, 22);
  await commitAll(west, 35);
  await clusters.settle(east.client.admin.links.promote('back'));
  await expectAll(east, 35);
  expect(await offsetsOf(east, 'only-east')).toEqual({ 'orders/0': 7 });
});

test('a link reads the groups with the versions that Kafka 2.1 has', async () => {
  const { versionOf } = Connection.prototype;
  const highest: Record<string, number> = { ListGroups: 2, DescribeGroups: 2, OffsetFetch: 5, FindCoordinator: 2, DescribeCluster: -1 };
  using _old = vi.spyOn(Connection.prototype, 'versionOf').mockImplementation(function (this: Connection, api, atMost) {
    return versionOf.call(this, api, highest[api.name] ?? atMost);
  });
  await using clusters = await startClusters();
  const { east, west, time } = clusters;
  await fill(east, 'orders', 2, 20);
  for (const group of ['billing', 'gone']) await clusters.settle(commit(east, group, { 'orders/0': 5, 'orders/1': 6 }));
  await clusters.link(LINK, QUICK);
  await time.run(2 * ROUND_MS);
  expect(await offsetsOf(west, 'gone')).toBeDefined();
  await clusters.settle(east.client.admin.groups.delete('gone'));
  expect(kindsOf(await clusters.settle(west.client.admin.links.promote(LINK)))).not.toHaveProperty(['warning groups-active']);
  expect([await offsetsOf(west, 'billing'), await offsetsOf(west, 'gone')]).toEqual([{ 'orders/0': 5, 'orders/1': 6 }, undefined]);
});

test('10,000 groups follow', async () => {
  await using clusters = await startClusters({ settings: { 'flotilla.wal.file.bytes': '16MiB' } });
  const { east, west } = clusters;
  await fill(east, 'orders', 1, 20);
  // The metadata makes them more than one call takes.
  const metadata = 'm'.repeat(250);
  for (let from = 0; from < 10_000; from += 2_000) {
    const some = Array.from({ length: 2_000 }, (_, at) => commit(east, `g${from + at}`, { 'orders/0': { offset: at % 20, metadata } }));
    await clusters.settle(Promise.all(some));
  }
  await clusters.link(LINK, { ...QUICK, 'consumer.offset.sync.ms': '1h' });
  await clusters.settle(west.client.admin.links.promote(LINK));
  const { groups: listed } = await clusters.settle((await operationsOf(west)).groups.listGroups(anonymousCall));
  const isRight = ({ group }: (typeof listed)[number]) => [...group.offsets.values()][0]?.offset === Number(group.groupId.slice(1)) % 20;
  expect(listed.filter(isRight)).toHaveLength(10_000);
});
