/** What health and metrics say about links. The west copies the east. */

import { expect, test, vi } from 'vitest';
import { withoutCopies } from '../../src/admin/flows/mirrors.ts';
import { openFlows } from '../../src/admin/flows/open.ts';
import { linkFindings } from '../../src/client/health/links.ts';
import { Client } from '../../src/client/index.ts';
import { metrics } from '../../src/features/catalog.ts';
import { ledMirrors, linkProblems } from '../../src/features/links/health.ts';
import type { ServedOperations } from '../../src/features/operations.ts';
import type { SimWorld } from '../broker/sim-world.ts';
import { TwoClusters, type TwoClustersOptions } from './two-clusters.ts';

const SMALL = { 'offsets.topic.num.partitions': 1, 'transaction.state.log.num.partitions': 1 };
const SOON = { 'link.max.lag.ms': '10s' };

async function start(options: TwoClustersOptions = {}, configs = {}) {
  const clusters = await TwoClusters.start({ brokers: 1, ...options, settings: { ...SMALL, ...options.settings } });
  const orders = await clusters.east.createTopic('orders');
  await clusters.east.send(orders, 'a', 'b');
  await clusters.link('move', { ...SOON, ...configs });
  await clusters.time.run(4_000);
  return Object.assign(clusters, { orders });
}

const commitAt = (world: SimWorld, group: string, offset: number) =>
  world.settle(world.client.admin.groups.resetOffsets(group, [{ topic: 'orders', partition: 0, offset }]));
const health = (world: SimWorld) => world.settle(world.client.admin.clusterHealth());
const findings = async (world: SimWorld) => (await health(world)).findings.filter(({ kind }) => /^(?:link|mirror)-/.test(kind));
const kinds = async (world: SimWorld) => (await findings(world)).map(({ kind, severity }) => `${kind} ${severity}`);

/** The samples of the metrics of links that are not 0, without their prefix. */
async function scrape(world: SimWorld): Promise<Record<string, number>> {
  const observation = await world.settle(world.cluster.machine(1).broker!.observe());
  const samples = metrics
    .filter(({ name }) => /^flotilla_(?:link|mirror)_/.test(name))
    .flatMap(({ name, labels: declared, read }) =>
      read(observation).map(({ labels, value }) => {
        expect(Object.keys(labels)).toEqual(declared);
        return [[name.slice('flotilla_'.length), ...Object.values(labels)].join(' '), value];
      }),
    );
  return Object.fromEntries(samples.filter(([, value]) => value !== 0));
}

test('a source that is cut off, a pause and a slow link are reported until they end', async () => {
  await using clusters = await start();
  const { east, west, time, orders } = clusters;
  const { links } = west.client.admin;
  expect([await kinds(west), await scrape(east)]).toEqual([[], {}]);
  expect(await scrape(west)).toMatchObject({ 'mirror_partitions move copying': 1, 'link_copied_bytes_total move': expect.any(Number) });

  const heal = clusters.cut();
  await time.run(120_000);
  expect(await kinds(west)).toEqual(['mirror-failing degraded', 'link-failing degraded']);
  expect((await findings(west))[0]).toMatchObject({
    message: expect.stringMatching(/^1 mirror partition cannot copy\. The known lag is 0 records, and up to 12\d s\.$/),
    named: [expect.stringMatching(/^orders\/0: ./)],
    remedy: expect.stringContaining('flotilla link failover move'),
  });
  const failing = await scrape(west);
  expect(failing).toMatchObject({ 'link_errors move': expect.any(Number), 'link_problems mirror-failing': 1 });
  expect(failing['mirror_lag_seconds move orders']).toBeGreaterThan(119);
  heal();
  await time.run(60_000);
  expect(await health(west)).toMatchObject({ status: 'healthy' });

  await clusters.settle(links.alter('move', { set: { 'cluster.link.paused': true } }));
  expect(await kinds(west)).toEqual(['link-paused notice']);
  for (let at = 0; at < 40; at++) await east.send(orders, 'x'.repeat(1_000));
  await time.run(15_000);
  expect(await kinds(west)).toEqual(['mirror-behind degraded', 'link-paused notice']);
  await clusters.settle(links.alter('move', { set: { 'link.max.bytes.per.second': 1_024 }, remove: ['cluster.link.paused'] }));
  await time.run(5_000);
  expect(await findings(west)).toMatchObject([
    { kind: 'mirror-behind', named: [expect.stringMatching(/^orders\/0 \(3\d records, 2\d s\)$/)] },
  ]);
  expect((await scrape(west))['mirror_lag_records move orders']).toBeGreaterThan(29);
  await time.run(60_000);
  expect(await kinds(west)).toEqual([]);
});

test('an election in either cluster is no finding, also for a mirror that has long been idle', async () => {
  await using clusters = await start({ brokers: 3 }, { 'link.max.lag.ms': '30s' });
  const { east, west, time, orders } = clusters;
  await commitAt(east, 'billing', 1);
  await time.run(40_000);
  const seen = new Set<string>();
  for (const world of [west, east]) {
    const controller = world.cluster.machines.find(({ id }) => world.cluster.isController(id))!.id;
    for (const id of new Set([await world.leaderOf(orders), controller])) {
      world.cluster.kill(id);
      for (let step = 0; step < 100; step++) {
        await time.run(100);
        for (const machine of west.cluster.machines.filter(({ isUp }) => isUp)) {
          const { links } = await (machine.operations as Promise<ServedOperations>);
          for (const { kind, named } of linkProblems(links, ledMirrors(links), true)) seen.add(`${kind} ${named}`);
        }
      }
      await clusters.settle(world.cluster.start(id));
      await time.run(5_000);
    }
  }
  expect([...seen]).toEqual([]);
});

test('a stopped, a sealed and a diverged mirror each have their remedy', async () => {
  await using clusters = await start();
  const { east, west, time, orders } = clusters;
  await east.createTopic('audit');
  await east.createTopic('bills');
  await time.run(10_000);
  await clusters.settle(east.client.admin.deleteTopic('audit'));
  await east.createTopic('audit');
  await time.run(30_000);
  expect(await findings(west)).toMatchObject([{ kind: 'mirror-stopped', named: [expect.stringMatching(/^audit\/0: .*created again/)] }]);
  await clusters.settle(west.client.admin.links.failover('move', { topics: ['audit', 'orders'] }));
  expect(await kinds(west)).toEqual([]);
  await east.send(orders, 'alone');
  await time.run(30_000);
  expect(await findings(west)).toMatchObject([
    { kind: 'link-failing', named: [expect.stringMatching(/^move: .*orders\/0 from offset 2/)] },
  ]);

  await clusters.link('back', { 'auto.create.mirror.topics.filters': '!audit' }, west, east);
  await clusters.settle(east.client.admin.links.reverse('back'));
  await time.run(120_000);
  expect(await findings(east)).toMatchObject([
    { kind: 'mirror-diverged', remedy: expect.stringContaining('`flotilla link export back`') },
    { kind: 'mirror-sealed', severity: 'notice', named: ['bills/0'] },
  ]);
  expect(await scrape(east)).toMatchObject({ 'mirror_partitions back diverged': 1, 'mirror_partitions back sealed': 1 });
});

test.each([
  [true, []],
  [false, ['mirror-skipped notice']],
])('offsets that the source has deleted, with mirror.log.start.sync.enable=%s', async (followsStart, expected) => {
  await using clusters = await start({}, { 'mirror.log.start.sync.enable': followsStart });
  const { east, west, time, orders } = clusters;
  const heal = clusters.cut();
  // A fetch that waits at the source would take the records, and bring them after the cut.
  await time.run(2_000);
  await east.send(orders, 'c', 'd', 'e');
  await clusters.settle(east.client.admin.deleteRecords([{ topic: 'orders', partition: 0, before: 'end' }]));
  heal();
  await time.run(40_000);
  expect([await kinds(west), await scrape(west)]).toMatchObject([expected, { 'mirror_skipped_offsets move': 3 }]);
});

test('a caller who may not describe links gets counts, and no name', async () => {
  await using clusters = await start();
  const { west } = clusters;
  clusters.cut();
  await clusters.time.run(120_000);
  const { broker } = await (west.cluster.machine(1).operations as Promise<ServedOperations>);
  // A mock of the ACLs.
  vi.spyOn(broker.authorizer, 'allows').mockImplementation((_, action) => action !== 'describe-links');
  const shown = await findings(west);
  expect(shown.map(({ kind }) => kind)).toEqual(['mirror-failing', 'link-failing']);
  expect(JSON.stringify(shown)).not.toMatch(/move|orders|east/);
});

test("the source's transactions and groups are no findings here, and neither is the deletion of a mirror", async () => {
  const settings = {
    'flotilla.remote.storage.url': 's3://sim/west',
    'flotilla.remote.storage.encryption.keys': 'none',
    'flotilla.backup.interval.ms': '10s',
  };
  await using clusters = await start({ west: { settings, openFlows: (...given) => openFlows(Client, ...given) } });
  const { east, west, time, orders } = clusters;
  const { admin } = west.client;
  await east.send(orders, 'c', 'd');
  await commitAt(east, 'billing', 1);
  await time.run(10_000);
  await clusters.settle(east.client.admin.deleteRecords([{ topic: 'orders', partition: 0, before: 3 }]));
  const producer = east.client.producer({ transactionTimeoutMs: 900_000 });
  const commit = Promise.withResolvers<void>();
  const committed = producer.transaction((tx) => tx.send('orders', { value: 'open' }).then(() => commit.promise));
  await time.run(100_000);
  const ofComponents = async (world: SimWorld) => (await world.settle(world.client.admin.flows.findings())).map(({ kind }) => kind);
  expect((await health(east)).findings.map(({ kind }) => kind)).toContain('transaction-open');
  expect(await clusters.settle(admin.describeTopic('orders'))).toMatchObject({
    mirror: { link: 'move' },
    partitions: [{ logStartOffset: 3, lastStableOffset: 4, highWatermark: 5 }],
  });
  const { findings: all, store } = await health(west);
  expect(all.filter(({ kind }) => /^(?:transaction|backup|mirror|link)-/.test(kind))).toEqual([]);
  expect(store?.backupAgeMs).toBeLessThan(20_000);
  expect(await ofComponents(west)).toEqual([]);
  commit.resolve();
  await clusters.settle(committed.then(() => producer.close()));
  await clusters.settle(admin.deleteTopic('orders'));
  await time.run(30_000);
  // Now the group reads here, so its findings count.
  await clusters.settle(admin.links.failover('move'));
  await time.run(5_000);
  expect(await ofComponents(west)).toEqual(['group-out-of-range']);
});

test("a group that reads a mirror here is told when the source's deletion overtakes it", async () => {
  await using clusters = await start({ west: { openFlows: (...given) => openFlows(Client, ...given) } });
  const { east, west, time, orders } = clusters;
  await east.send(orders, 'c', 'd');
  await Promise.all([commitAt(east, 'there', 1), commitAt(west, 'here', 1)]);
  await time.run(10_000);
  await clusters.settle(east.client.admin.deleteRecords([{ topic: 'orders', partition: 0, before: 3 }]));
  await time.run(30_000);
  const found = await west.settle(west.client.admin.flows.findings());
  expect(found).toMatchObject([{ kind: 'group-overtaken', component: { name: 'here' } }]);
});

test("adds up the leaders' reports, counts a link once, and ignores a newer broker's kinds", () => {
  const problem = (kind: string, name: string) => ({ kind, count: 1, named: [name], links: ['move'], lagRecords: 5, lagMs: 70_000 });
  const reports = [
    { linkProblems: [problem('mirror-behind', 'a/0'), problem('link-paused', 'move'), problem('mirror-in-doubt', 'b/0: \x1b[2J')] },
    { linkProblems: [problem('mirror-behind', 'a/1'), problem('link-paused', 'move'), problem('mirror-new', 'a/1')] },
    { linkProblems: [] },
  ];
  expect(linkFindings({ reports: new Map(reports.entries()) as never })).toMatchObject([
    { kind: 'mirror-in-doubt', named: ['b/0: \\u{1b}[2J'] },
    { kind: 'mirror-behind', count: 2, named: ['a/0', 'a/1'], message: expect.stringContaining('10 records, and up to 70 s') },
    { kind: 'link-paused', count: 1, named: ['move'] },
  ]);
});

test('a link whose source is gone is failed over and deleted, and leaves no finding and no metric', async () => {
  await using clusters = await start();
  const { west } = clusters;
  const { links } = west.client.admin;
  clusters.cut();
  await west.refused(links.delete('move'), 'INVALID_REQUEST', /fail over if the source is gone/);
  await clusters.settle(links.failover('move'));
  await clusters.time.run(90_000);
  expect(await kinds(west)).toEqual([]);
  await clusters.settle(links.delete('move'));
  expect(await scrape(west)).toEqual({});
});

test("a queue's jobs on a mirror wait for no worker, but those on its other topics do", () => {
  const waiting = (topic: string) => ({ kind: 'queue-no-worker', place: { topic, partition: 0, offset: 0 } });
  const queue = { type: 'queue', state: 'stopped', findings: [waiting('copied'), waiting('own')] };
  const logs = [{ topic: 'copied', isMirror: true }, { topic: 'own' }];
  expect(withoutCopies([queue] as never, logs as never)).toEqual([{ ...queue, findings: [waiting('own')] }]);
});
