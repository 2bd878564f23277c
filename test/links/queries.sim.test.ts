/** Persistent SQL queries that follow a link, and continue in the other cluster. */

import { expect, test } from 'vitest';
import { QueryCollector } from '../../src/admin/flows/queries.ts';
import { findDiverged } from '../../src/admin/links/diverged.ts';
import { exportDiverged } from '../../src/admin/links/export.ts';
import { aclsOf } from '../../src/cli/access/acl-words.ts';
import { applicationIn, CATALOG_TOPIC } from '../../src/contracts/sql-state.ts';
import { untilQueries } from '../../src/sql/cluster/presence.ts';
import { type SimWorld, textOf } from '../broker/sim-world.ts';
import { variants } from '../variants.ts';
import { eventually } from './applications.ts';
import { committedRecords } from './chaos/logs.ts';
import { findingsOf, guarded, kindsOf, LINK, QUICK, ROUND_MS, startClusters } from './follow-world.ts';
import { type QuerySite, SCRIPT, startSites } from './query-sites.ts';

const { signal } = new AbortController();
const COPY = 'CSAS_COPIES_1';
const COUNT = 'CTAS_COUNTS_0';
const accessOf = ({ client }: SimWorld) => ({ client, environment: client.platform.environment, log: client.platform.log });
const healthOf = (world: SimWorld) => world.settle(new QueryCollector(accessOf(world) as never).collect(signal));
const ofQueries = (findings: Record<string, unknown>) =>
  Object.fromEntries(Object.entries(findings).filter(([kind]) => / queries-/.test(kind)));
const adviceOf = async ({ client, cluster }: SimWorld) => {
  const { findings } = await cluster.time.settle(client.admin.links.describe(LINK), 60_000);
  return findings.find(({ kind }) => kind === 'queries-not-copied')?.message;
};

async function storedCatalogOf(world: SimWorld) {
  const records = await committedRecords(world, CATALOG_TOPIC);
  return new Map(records.map(({ key, value }) => [textOf({ value: key }), value && JSON.parse(textOf({ value }))]));
}

test.each(['promote', 'failover'] as const)('queries wait while they are copied, and continue exactly after a %s', async (command) => {
  await using clusters = await startClusters();
  using sites = await startSites(clusters);
  const { east, west } = sites;
  await east.run(SCRIPT);
  await east.order(20);
  await east.expectExact(20);
  await clusters.link(LINK, { ...QUICK, 'consumer.offset.group.filters': 'billing' });
  await east.order(10);
  await east.expectExact(30);
  await clusters.time.run(2 * ROUND_MS);

  expect(ofQueries(await findingsOf(west.world))).toEqual({ 'info queries-follow': [COPY, COUNT] });
  expect(await west.states()).toEqual({ [COUNT]: 'PAUSED', [COPY]: 'PAUSED' });
  expect(await healthOf(west.world)).toEqual([]);
  for (const statement of [`TERMINATE ${COPY};`, 'CREATE TYPE t AS INT;'])
    await expect(west.run(statement)).rejects.toThrow(/link move copies .* after flotilla link promote move/);
  expect(await west.world.settle(west.workers.rows('SELECT COUNT(*) FROM copies;'))).toEqual([[30]]);

  // The source's worker keeps running. It has nothing to do, so it does not stop a promotion.
  await west.world.settle(west.links[command](LINK));
  await west.order(15);
  await west.expectExact(45);
  expect(await west.states()).toEqual({ [COUNT]: 'RUNNING', [COPY]: 'RUNNING' });
  await west.run(`TERMINATE ${COPY};`);
  await clusters.time.run(15_000);
  expect(Object.keys(await findingsOf(west.world)).filter((kind) => !kind.startsWith('info'))).toEqual([]);
  expect(west.complaints).toEqual([]);
});

test.each([1, ...variants(2, 4)])('seed %i: queries continue exactly after a failover under load, through a slow link', async (seed) => {
  await using clusters = await startClusters({ seed });
  using sites = await startSites(clusters);
  const { east, west } = sites;
  await east.run(SCRIPT);
  await east.order(10);
  await east.expectExact(10);
  await clusters.link(LINK, QUICK);
  await clusters.time.run(2 * ROUND_MS);
  clusters.slow(100 * seed);
  const sent = [];
  for (let round = 0; round < 40 + seed; round++) {
    sent.push(east.send(3));
    await clusters.time.run(130);
  }
  clusters.cut();
  const report = await west.world.settle(west.links.failover(LINK));
  await east.world.settle(Promise.all(sent));
  expect(Object.keys(kindsOf(report))).toContain('warning rolled-back');
  expect(Object.keys(kindsOf(report)).filter((kind) => /doubt|not-in-cut/.test(kind))).toEqual([]);
  await west.order(5);
  await west.expectExact();
  expect(west.complaints).toEqual([]);
});

test('a failover without the cut names the queries, and its advice rebuilds one', async () => {
  await using clusters = await startClusters();
  using sites = await startSites(clusters);
  const { east, west } = sites;
  await east.run(SCRIPT);
  await east.order(10);
  await east.expectExact(10);
  await clusters.link(LINK, QUICK);
  await clusters.time.run(2 * ROUND_MS);
  const report = await west.world.settle(west.links.failover(LINK, { keepAll: true }));
  expect(kindsOf(report)['warning state-in-doubt']).toEqual(['query 0', 'query 1']);
  await eventually(west.world, async () => expect(await west.states()).toEqual({ [COUNT]: 'RUNNING', [COPY]: 'RUNNING' }));
  await west.run(`TERMINATE ${COUNT}; CREATE TABLE again AS SELECT item, COUNT(*) AS n FROM orders GROUP BY item;`);
  const rebuilt = async () => Object.fromEntries(await west.world.settle(west.workers.rows('SELECT item, n FROM again;')));
  await eventually(west.world, async () => expect(await rebuilt()).toEqual(await west.expectedCounts()));
});

test('a query that the source terminates leaves no mirror behind, and a new one follows', async () => {
  await using clusters = await startClusters();
  using sites = await startSites(clusters);
  const { east, west } = sites;
  const applicationsAt = async ({ world }: QuerySite) => {
    const topics = await world.settle(world.client.admin.listTopics());
    return [...new Set(topics.flatMap(({ name }) => applicationIn(name)?.number ?? []))].sort();
  };
  await clusters.link(LINK, QUICK);
  await east.run(`${SCRIPT} CREATE TABLE brief AS SELECT item, COUNT(*) AS n FROM orders GROUP BY item;`);
  await east.order(10);
  await eventually(west.world, async () => expect(await applicationsAt(west)).toEqual([0, 1, 2]));
  await east.run('TERMINATE CTAS_BRIEF_2;');
  await eventually(west.world, async () => expect(await applicationsAt(west)).toEqual([0, 1]));
  await east.expectExact(10);
  await west.world.settle(west.links.promote(LINK));
  await west.order(5);
  await west.expectExact(15);
  expect(west.complaints).toEqual([]);
});

test('a catalog of this cluster is kept and stops no promotion, and the advice for an empty one works without a restart', async () => {
  await using clusters = await startClusters();
  using sites = await startSites(clusters);
  const { east, west } = sites;
  await east.run(SCRIPT);
  await east.order(10);
  await east.expectExact(10);
  await west.run('CREATE TYPE t AS INT; DROP TYPE t;');
  const stop = new AbortController();
  const idleWorker = untilQueries(accessOf(west.world) as never, stop.signal);
  await clusters.link(LINK, QUICK);
  await clusters.time.run(2 * ROUND_MS);
  expect(await adviceOf(west.world)).toContain(`flotilla topic delete ${CATALOG_TOPIC}`);
  expect(ofQueries(kindsOf(await west.world.settle(west.links.promote(LINK, { validateOnly: true }))))).toEqual({
    'warning queries-not-copied': [],
  });

  await west.world.settle(west.world.client.admin.deleteTopic(CATALOG_TOPIC));
  expect(await west.world.settle(idleWorker)).toBe(true);
  await west.world.settle(west.links.promote(LINK));
  await west.order(5);
  await west.expectExact(15);
});

test("the link's settings that leave the queries out are named, and the advice for a filter works", async () => {
  await using clusters = await startClusters();
  using sites = await startSites(clusters);
  const { east, west } = sites;
  await east.run(SCRIPT);
  await east.order(10);
  await east.expectExact(10);
  const configs = { ...QUICK, 'bootstrap.servers': east.world.cluster.bootstrap };
  for (const [key, value] of Object.entries({ 'cluster.link.prefix': 'east.', 'consumer.offset.sync.enable': 'false' })) {
    const { findings } = await west.world.settle(west.links.check(LINK, { ...configs, [key]: value }));
    expect(findings.filter(({ kind }) => kind.startsWith('queries'))).toMatchObject([{ message: expect.stringContaining(key) }]);
  }
  await clusters.link(LINK, { ...QUICK, 'auto.create.mirror.topics.filters': 'orders,COUNTS' });
  await clusters.time.run(ROUND_MS);
  expect(await adviceOf(west.world)).toContain('include __flotilla_sql_*');
  expect(await west.states()).toEqual({});

  await west.world.settle(west.links.alter(LINK, { set: { 'auto.create.mirror.topics.filters': 'orders,COUNTS,__flotilla_sql_*' } }));
  await west.world.settle(west.world.client.admin.createTopic({ name: 'COPIES', partitions: 2, replicas: 1 }));
  await clusters.time.run(2 * ROUND_MS);
  const report = await west.world.settle(west.links.promote(LINK));
  expect(ofQueries(kindsOf(report))).toEqual({ 'warning queries-incomplete': [`${COPY} (COPIES)`] });
  await west.order(5);
  await eventually(west.world, async () => expect(await west.counts()).toEqual(await west.expectedCounts()));
  expect(await west.states()).toEqual({ [COUNT]: 'RUNNING', [COPY]: 'PAUSED' });
  expect(await committedRecords(west.world, 'COPIES'), "this cluster's own topic").toEqual([]);
  const findings = async () => (await healthOf(west.world)).flatMap((query) => query.findings);
  expect(await findings()).toMatchObject([{ cause: expect.stringContaining('COPIES'), remedy: expect.stringContaining(`RESUME ${COPY}`) }]);
  await west.run(`RESUME ${COPY};`);
  await eventually(west.world, async () => expect(await committedRecords(west.world, 'COPIES')).toHaveLength(5));
  await west.run(`PAUSE ${COPY};`);
  expect(await findings()).toEqual([]);
});

test('a promotion of only some topics names the queries that it splits, and those are paused', async () => {
  await using clusters = await startClusters();
  using sites = await startSites(clusters);
  const { east, west } = sites;
  await east.run(SCRIPT);
  await east.order(10);
  await east.expectExact(10);
  await clusters.link(LINK, QUICK);
  await clusters.time.run(2 * ROUND_MS);
  const report = await west.world.settle(west.links.promote(LINK, { topics: ['COPIES'] }));
  expect(ofQueries(kindsOf(report))).toEqual({ 'warning queries-split': [COPY] });
  await west.world.settle(west.links.promote(LINK));
  await eventually(west.world, async () => expect(await west.states()).toEqual({ [COUNT]: 'RUNNING', [COPY]: 'PAUSED' }));
  expect(west.complaints).toEqual([]);
});

test("a link's user without rights on SQL's topics gets advice that works", async () => {
  await using clusters = await startClusters({ east: guarded() });
  using sites = await startSites(clusters);
  const { east, west } = sites;
  const { admin } = east.world.client;
  const grant = (operations: string, ...resources: string[]) =>
    east.world.settle(admin.acls.create(aclsOf({ user: 'bob', operations, resources })));
  await east.run(SCRIPT);
  await east.order(10);
  await east.expectExact(10);
  await grant('read,describe-configs', 'topic:*', 'group:*');
  await grant('describe,describe-configs', 'cluster');
  await clusters.link(LINK, {
    ...QUICK,
    'bootstrap.servers': east.world.cluster.addresses.join(),
    'security.protocol': 'SASL_PLAINTEXT',
    'sasl.mechanism': 'PLAIN',
    'sasl.jaas.config': 'PlainLoginModule required username="bob" password="builder";',
  });
  await clusters.time.run(2 * ROUND_MS);
  expect(await adviceOf(west.world)).toContain(
    'read and describe-configs on topic:__flotilla_sql_*, and describe on group:__flotilla_sql_*',
  );
  await grant('read,describe-configs', 'topic:__flotilla_sql_*');
  await clusters.time.run(2 * ROUND_MS);
  expect(await west.states()).toEqual({});
  await west.world.settle(west.links.promote(LINK, { validateOnly: true }));

  await grant('describe', 'group:__flotilla_sql_*');
  await west.world.settle(west.links.promote(LINK));
  await west.order(5);
  await west.expectExact(15);
});

test('owners have only the rights of their users here, whatever the copied catalog claims', async () => {
  await using clusters = await startClusters({ east: guarded(), west: guarded() });
  using sites = await startSites(clusters);
  const { east, west } = sites;
  const grant = ({ world }: QuerySite, user: string, ...resources: string[]) =>
    world.settle(world.client.admin.acls.create(aclsOf({ user, operations: 'read,write,create', resources })));
  await east.run(SCRIPT);
  const users = ['alice', 'bob', 'carol', 'dave'];
  for (const user of users) await grant(east, user, 'topic:*');
  // Bob's name was removed here once. Carol is removed at the source. Dave has rights here only through a group that his stamp claims.
  const stamps: Record<string, object> = { bob: { after: 99 }, dave: { after: 0, claim: { groups: ['staff'], issuedMs: 1 } } };
  for (const user of users)
    await east.run(`CREATE STREAM ${user} AS SELECT * FROM orders;`, { user, stamp: JSON.stringify(stamps[user] ?? { after: 0 }) });
  for (const user of ['alice', 'bob', 'carol', 'Group:staff']) await grant(west, user, 'topic:*');
  await west.world.settle(west.world.client.admin.users.revoke('bob'));
  await east.world.settle(east.world.client.admin.users.revoke('carol'));
  await clusters.time.run(10_000);
  await east.world.settle(east.workers.stop(1));
  // Somebody who controls the source adds a query whose application is another team's, and claims that the catalog is adopted.
  const entry = (await storedCatalogOf(east.world)).get(`query/${COPY}`);
  const forged = {
    other: { version: 1, query: { ...entry.query, id: 'FORGED', application: 'billing' } },
    adoption: { version: 1, promotion: 'any' },
  };
  const producer = east.world.client.producer();
  for (const [key, value] of Object.entries(forged))
    await east.world.settle(producer.send(CATALOG_TOPIC, { key, value: JSON.stringify(value) }));
  await east.world.settle(producer.close());

  await clusters.link(LINK, { ...QUICK, 'acl.sync.enable': 'false' });
  await clusters.time.run(2 * ROUND_MS);
  await west.world.settle(west.links.promote(LINK));
  await west.order(5);
  await west.expectExact(5);
  await clusters.time.run(5_000);
  const counts: Record<string, number> = {};
  for (const user of users) counts[user] = (await committedRecords(west.world, user.toUpperCase())).length;
  expect(counts).toEqual({ alice: 5, bob: 0, carol: 0, dave: 0 });
  // The stored form of an adopted catalog, which later releases must read.
  const adopted = await storedCatalogOf(west.world);
  const { topicId, promotedAtMs } = await west.world.settle(west.world.client.admin.describeTopic(CATALOG_TOPIC));
  expect(adopted.get('adoption')).toEqual({ version: 1, promotion: `${topicId}/${promotedAtMs}` });
  expect(adopted.get('query/CSAS_CAROL_4').query).toMatchObject({ isOwnerRemoved: true, owner: { stamp: '{"after":-1}' } });
  expect(adopted.get('query/CSAS_DAVE_5').query.owner.stamp).toBe('{"after":0,"claim":"newest"}');
  const health = await healthOf(west.world);
  expect(Object.fromEntries(health.map(({ name, state }) => [name, state]))).toEqual({
    [COUNT]: 'running',
    [COPY]: 'running',
    CSAS_ALICE_2: 'running',
    CSAS_BOB_3: 'failed',
    CSAS_CAROL_4: 'failed',
    CSAS_DAVE_5: 'failed',
  });
});

test('queries move back with a planned reversal, and the first cluster stops them meanwhile', async () => {
  await using clusters = await startClusters();
  using sites = await startSites(clusters);
  const { east, west } = sites;
  await east.run(SCRIPT);
  await east.order(10);
  await east.expectExact(10);
  await clusters.link(LINK, QUICK);
  await clusters.link(LINK, QUICK, west.world, east.world);
  await clusters.time.run(2 * ROUND_MS);
  expect(ofQueries(await findingsOf(east.world))).toEqual({});
  let orders = 10;
  for (const [from, to] of [
    [east, west],
    [west, east],
    [east, west],
  ] as const) {
    await from.world.settle(from.links.reverse(LINK));
    // The workers notice a reversal within 2 s, which is less than a promotion waits by default.
    await clusters.time.run(ROUND_MS);
    await to.world.settle(to.links.promote(LINK));
    await to.order(5);
    orders += 5;
    await to.expectExact(orders);
    await clusters.time.run(2 * ROUND_MS);
    expect(await from.states()).toEqual({ [COUNT]: 'PAUSED', [COPY]: 'PAUSED' });
  }
  expect([...east.complaints, ...west.complaints]).toEqual([]);
});

test('after a failover, the old cluster exports what it did meanwhile, and gets the queries back', async () => {
  await using clusters = await startClusters();
  using sites = await startSites(clusters);
  const { east, west } = sites;
  await east.run(SCRIPT);
  await east.order(10);
  await east.expectExact(10);
  await clusters.link(LINK, QUICK);
  await clusters.time.run(2 * ROUND_MS);
  const heal = clusters.cut();
  await west.world.settle(west.links.failover(LINK));
  await east.run('CREATE TYPE lost AS INT;');
  await east.order(7);
  await east.expectExact(17);
  await west.order(5);
  await west.expectExact(15);

  heal();
  await clusters.link(LINK, QUICK, west.world, east.world);
  await east.world.settle(east.links.reverse(LINK));
  const access = accessOf(east.world);
  const { diverged } = await east.world.settle(findDiverged(access, LINK, { timeoutMs: 30_000, signal }));
  expect(diverged.map(({ topic }) => topic.name)).toContain(CATALOG_TOPIC);
  for (const topic of diverged) expect(await east.world.settle(exportDiverged(access, topic, signal))).toMatchObject({ isDeleted: true });
  await clusters.time.run(3 * ROUND_MS);
  await west.world.settle(west.links.reverse(LINK));
  await clusters.time.run(ROUND_MS);
  await east.world.settle(east.links.promote(LINK));
  await east.order(3);
  await east.expectExact(18);
  await expect(east.run('DROP TYPE lost;')).rejects.toThrow(/LOST/);
  // The exports of the queries' state have names like that state.
  await clusters.time.run(3 * ROUND_MS);
  const { findings } = await west.world.settle(west.links.check(LINK));
  expect(ofQueries(kindsOf({ findings }))).toEqual({ 'info queries-follow': [COPY, COUNT] });
});

test("idle queries that follow the clock, or that fail, do not stop a promotion while the source's worker runs", async () => {
  await using clusters = await startClusters();
  using sites = await startSites(clusters);
  const { east, west } = sites;
  await east.run(`${SCRIPT}
    CREATE TABLE recent WITH (TTL='7 DAYS') AS SELECT item, COUNT(*) AS n FROM orders GROUP BY item;
    CREATE TABLE sizes WITH (TTL='7 DAYS') AS SELECT n, COUNT(*) AS items FROM counts GROUP BY n;
    CREATE TABLE hourly AS SELECT item, COUNT(*) AS n FROM orders WINDOW TUMBLING (SIZE 1 HOUR, GRACE PERIOD 1 MINUTE) GROUP BY item EMIT FINAL;
    CREATE STREAM broken AS SELECT * FROM orders;`);
  await east.world.settle(east.world.client.admin.deleteTopic('BROKEN'));
  await east.order(10);
  await east.expectExact(10);
  await clusters.link(LINK, { ...QUICK, 'link.promote.quiet.ms': 12_000 });
  await clusters.time.run(20_000);
  await west.world.settle(west.links.promote(LINK));
  await west.order(5);
  await west.expectExact(15);
});
