/** A link never takes the topics of another link for its own, and a ring of links gives no cluster a copy of its own topic. */
import { beforeEach, expect, test, vi } from 'vitest';
import { QuorumController } from '../../src/controller/controller.ts';
import type { MetadataRecord } from '../../src/metadata/records.ts';
import type { SimWorld } from '../broker/sim-world.ts';
import { fill, findingsOf, kindsOf, LINK, QUICK, ROUND_MS, startClusters } from './follow-world.ts';
import { discard, move, rehearse, send, topicNames, valuesOf } from './rehearsal-world.ts';
import type { TwoClusters } from './two-clusters.ts';

/** A mock of earlier releases: they stored no ids and no ancestors, and some left a deleted link's name in the topics. */
const release = { storesIds: true, keepsNames: false };
const { commit } = QuorumController.prototype;
beforeEach(() => {
  Object.assign(release, { storesIds: true, keepsNames: false });
  const spy = vi.spyOn(QuorumController.prototype, 'commit').mockImplementation(function (decide, signal) {
    const isWritten = (record: MetadataRecord) => !release.keepsNames || record.type !== 'topicMirror' || !record.mirror.link.includes(' ');
    return commit.call(
      this,
      (...input) =>
        decide(...input)
          .filter(isWritten)
          .map(asStored),
      signal,
    );
  });
  return () => spy.mockRestore();
});

function asStored(record: MetadataRecord): MetadataRecord {
  if (release.storesIds) return record;
  if (record.type === 'setLink') return { ...record, link: { ...record.link, identity: undefined } };
  return record.type === 'topicMirror' ? { ...record, mirror: { ...record.mirror, ancestors: undefined } } : record;
}

async function asEarlierRelease(work: () => Promise<unknown>): Promise<void> {
  release.keepsNames = true;
  await work();
  release.keepsNames = false;
}

async function upgrade({ worlds, time }: TwoClusters): Promise<void> {
  release.storesIds = true;
  for (const world of worlds) await world.restartAll();
  await time.run(2 * ROUND_MS);
}

test.each([
  ['with ids', true, false],
  ['if an earlier release has created the first', false, false],
  ['if an earlier release has deleted the first', false, true],
])('a second link of the same name refuses, and its advice works: %s', async (_, storesIds, isDeletedEarlier) => {
  release.storesIds = storesIds;
  await using clusters = await startClusters();
  const { east, west } = clusters;
  const { links } = west.client.admin;
  await rehearse(clusters);
  const first = await clusters.settle(links.describe(LINK));
  const remove = () => clusters.settle(links.delete(LINK));
  await (isDeletedEarlier ? asEarlierRelease(remove) : remove());
  if (!storesIds) await upgrade(clusters);
  await west.refused(discard(clusters), 'INVALID_REQUEST', /was deleted.*create the link again/);

  const advice = /was deleted has promoted these topics.*flotilla link discard move/;
  const taken = { findings: [{ severity: 'error', kind: 'name-taken', subjects: ['accounts'], message: expect.stringMatching(advice) }] };
  expect(await clusters.settle(links.check(LINK, { 'bootstrap.servers': east.cluster.bootstrap }))).toMatchObject(taken);
  expect(await clusters.link(LINK, QUICK)).toMatchObject(taken);
  await west.refused(links.promote(LINK), 'INVALID_REQUEST', advice);
  const second = await clusters.settle(links.describe(LINK));
  expect(second.topics).toEqual([]);
  expect(second.id).toBeDefined();
  expect(second.id).not.toBe(first.id);

  await west.refused(discard(clusters), 'INVALID_REQUEST', /their link was deleted, as after a real move.*--max-records 1/);
  await clusters.settle(discard(clusters, { maxRecords: 1 }));
  await move(clusters);
  expect(await valuesOf(west, 'accounts')).toEqual(['before', 'real']);
});

test("a link that an earlier release has given a rehearsal's topics is not promoted", async () => {
  release.storesIds = false;
  await using clusters = await startClusters();
  const { west } = clusters;
  const { links } = west.client.admin;
  await rehearse(clusters);
  await asEarlierRelease(async () => {
    await clusters.settle(links.delete(LINK));
    await clusters.link(LINK, QUICK);
  });
  await upgrade(clusters);
  expect((await clusters.settle(links.describe(LINK))).topics).toMatchObject([{ name: 'accounts', state: 'promoted' }]);
  await west.refused(links.promote(LINK), 'INVALID_REQUEST', /promoted before.*flotilla link discard move/);
  await clusters.settle(discard(clusters));
  await move(clusters);
  expect(await valuesOf(west, 'accounts')).toEqual(['before', 'real']);
});

test('a rehearsal that was not discarded passes for the move neither by its own link nor by another', async () => {
  await using clusters = await startClusters();
  const { west } = clusters;
  const { links } = west.client.admin;
  await rehearse(clusters);
  await west.refused(clusters.link(LINK, QUICK), 'INVALID_REQUEST', /flotilla link discard move/);
  await west.refused(links.promote(LINK), 'INVALID_REQUEST', /promoted before.*flotilla link discard move/);
  await clusters.link('real', QUICK);
  await west.refused(links.promote('real'), 'INVALID_REQUEST', /The link move has promoted.*flotilla link discard move/);
  await clusters.settle(discard(clusters));
  await clusters.settle(links.promote('real'));
  expect(await valuesOf(west, 'accounts')).toEqual(['before', 'real']);
});

test("the advice for a name that this cluster uses keeps that topic's records, and works", async () => {
  await using clusters = await startClusters();
  const { east, west } = clusters;
  for (const [world, value] of [
    [east, 'theirs'],
    [west, 'ours'],
  ] as const) {
    await world.createTopic('accounts');
    await send(world, 'accounts', value);
  }
  const { findings } = await clusters.settle(west.client.admin.links.check(LINK, { 'bootstrap.servers': east.cluster.bootstrap }));
  expect(findings).toMatchObject([{ kind: 'name-taken', message: expect.stringContaining('cluster.link.prefix') }]);
  expect(findings[0]?.message).not.toMatch(/delete/i);
  await move(clusters, { 'cluster.link.prefix': 'east.' });
  expect([await valuesOf(west, 'accounts'), await valuesOf(west, 'east.accounts')]).toEqual([['ours'], ['theirs']]);
});

test('a key in another letter case is named with its spelling, also when it is to be removed', async () => {
  await using clusters = await startClusters();
  const { west } = clusters;
  const { links } = west.client.admin;
  const spelling = /no key 'Link.Max.Lag.MS'.*'link.max.lag.ms'/;
  await west.refused(clusters.link(LINK, { 'Link.Max.Lag.MS': '5s' }), 'INVALID_CONFIG', spelling);
  await west.refused(links.check(LINK, { 'BOOTSTRAP.SERVERS': 'a:1' }), 'INVALID_CONFIG', /'BOOTSTRAP.SERVERS'.*'bootstrap.servers'/);
  await clusters.link(LINK, { 'config.providers.myFiles.class': 'FileConfigProvider' });
  await west.refused(links.alter(LINK, { set: { 'Link.Max.Lag.MS': '5s' } }), 'INVALID_CONFIG', spelling);
  await west.refused(links.alter(LINK, { remove: ['Link.Max.Lag.MS'] }), 'INVALID_CONFIG', spelling);
});

/** Lets `to` copy `from`, whose name becomes the prefix. */
function linkWithPrefix(clusters: TwoClusters, name: string, from: SimWorld, to: SimWorld) {
  return clusters.link(LINK, { ...QUICK, 'cluster.link.prefix': `${name}.` }, from, to);
}

test('in a ring of four with prefixes, each cluster gets one copy of the topics of each other', async () => {
  await using clusters = await startClusters();
  const { east: a, west: b } = clusters;
  const c = await clusters.add('north');
  const d = await clusters.add('south');
  for (const world of [a, c]) await fill(world, 'events', 1, 1);
  for (const [name, from, to] of [
    ['d', d, a],
    ['c', c, d],
    ['b', b, c],
    ['a', a, b],
  ] as const)
    await linkWithPrefix(clusters, name, from, to);
  await clusters.time.run(6 * ROUND_MS);
  expect(await topicNames(a)).toEqual(['d.c.events', 'events']);
  expect(await topicNames(b)).toEqual(['a.d.c.events', 'a.events']);
  expect(await topicNames(c)).toEqual(['b.a.events', 'events']);
  expect(await topicNames(d)).toEqual(['c.b.a.events', 'c.events']);
  expect(await findingsOf(a)).toEqual({ 'info ring': ['c.b.a.events'] });
});

test('mirrors of an earlier release learn their ancestors, and a topic that has moved away for good can come back', async () => {
  release.storesIds = false;
  await using clusters = await startClusters();
  const { east: a, west: b } = clusters;
  const c = await clusters.add('north');
  await fill(a, 'events', 1, 1);
  await linkWithPrefix(clusters, 'a', a, b);
  await linkWithPrefix(clusters, 'b', b, c);
  await upgrade(clusters);
  await clusters.time.run(2 * ROUND_MS);
  expect(kindsOf(await linkWithPrefix(clusters, 'c', c, a))).toEqual({ 'info ring': ['b.a.events'], 'warning no-topics': [] });
  for (const world of [b, c]) await clusters.settle(world.client.admin.links.promote(LINK));
  await clusters.time.run(ROUND_MS);
  expect(await topicNames(a)).toEqual(['events']);
  await clusters.settle(a.client.admin.deleteTopic('events'));
  await clusters.time.run(ROUND_MS);
  expect(await topicNames(a)).toEqual(['c.b.a.events']);
});
