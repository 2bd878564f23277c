/** A failover to a link's consistent cut. test/links/chaos/failover.sim.test.ts does the same with faults. */

import { expect, test } from 'vitest';
import { findDiverged } from '../../src/admin/links/diverged.ts';
import { exportDiverged } from '../../src/admin/links/export.ts';
import { findRolledBack } from '../../src/admin/links/rolled-back.ts';
import { resetStreams } from '../../src/admin/streams.ts';
import { FlotillaError } from '../../src/base/errors.ts';
import { RETRY_MS } from '../../src/broker/maintenance/cleaner.ts';
import type { LinkConfigs, SwitchReport, Transaction } from '../../src/client/index.ts';
import { buildCutRecords } from '../../src/features/links/controller/cuts/cut-records.ts';
import { applyCutRecord } from '../../src/metadata/link-cuts.ts';
import { metadataCodec } from '../../src/metadata/records.ts';
import { encodeRecords } from '../../src/rsm/codec.ts';
import { MAX_OPERATION_BYTES } from '../../src/rsm/runtime.ts';
import { SeededRandom } from '../../src/testing/world/random.ts';
import { type SimWorld, textOf } from '../broker/sim-world.ts';
import { APPLICATION, clicks, counts, readCounts, sendClicks, startCounting } from './chaos/counting.ts';
import { committedRecords } from './chaos/logs.ts';
import { commit, offsetsOf } from './follow-world.ts';
import { Side } from './queues/scene.ts';
import { TwoClusters, type TwoClustersOptions } from './two-clusters.ts';

const LINK = 'east';
const SMALL = { 'offsets.topic.num.partitions': 1, 'transaction.state.log.num.partitions': 1 };
const TOPICS = ['debits', 'credits'];

async function start(options: TwoClustersOptions = {}, configs: Record<string, string> = {}): Promise<TwoClusters> {
  const clusters = await TwoClusters.start({ brokers: 1, ...options, settings: { ...SMALL, ...options.settings } });
  for (const name of TOPICS) await clusters.settle(clusters.east.client.admin.createTopic({ name, partitions: 1, configs }));
  return clusters;
}

async function transact(world: SimWorld, value: string, { topics = TOPICS, aborts = false } = {}): Promise<void> {
  const producer = world.client.producer({ transactionalId: 'bank' });
  const abort = new Error('on purpose');
  const transaction = producer.transaction(async (tx) => {
    await Promise.all(topics.map((topic) => tx.send(topic, { key: 'account', value })));
    if (aborts) throw abort;
  });
  await world.settle(transaction.catch((error: unknown) => (error === abort ? undefined : Promise.reject(error))));
  await world.settle(producer.close());
}

/** Creates the link, and lets it record a cut of all that the east has. */
async function link(clusters: TwoClusters, configs: LinkConfigs = {}): Promise<void> {
  await clusters.link(LINK, configs);
  await clusters.time.run(clusters.hidesFlotilla ? 20_000 : 4_000);
}

/** From now on, the link copies records but gets no cut, because a mock of the east's maker refuses. */
function stopCuts({ east }: TwoClusters): Promise<void> {
  return east.served(1).then(({ linkSource }) => {
    linkSource.cutMaker.answer = () => Promise.reject(new FlotillaError('BROKER_NOT_AVAILABLE', 'The test refuses cuts.'));
  });
}

const valuesOf = async (world: SimWorld, topic: string) => (await committedRecords(world, topic)).map(textOf);
const subjectsOf = ({ findings }: SwitchReport, kind: string) =>
  findings.filter((each) => each.kind === kind).flatMap((each) => each.subjects);
const failover = ({ west }: TwoClusters, options = {}) => west.settle(west.client.admin.links.failover(LINK, options));
const describeLink = ({ west }: TwoClusters) => west.settle(west.client.admin.links.describe(LINK));

async function exportAll(world: SimWorld, name: string) {
  const access = { client: world.client, environment: world.cluster.client('operator').environment };
  const { signal } = new AbortController();
  const run = async () => {
    const { promoted, diverged } = await findDiverged(access, name, { timeoutMs: 60_000, signal });
    const outcomes = [];
    for (const each of [...(await findRolledBack(access, name, promoted, signal)), ...diverged])
      outcomes.push(await exportDiverged(access, each, signal));
    return outcomes;
  };
  return world.settle(run());
}

/** The west copies `early` within the cut, and then `late`, an aborted transaction, `later` and a plain record beyond it. */
async function copyBeyondCut(clusters: TwoClusters): Promise<void> {
  const { east, time } = clusters;
  await transact(east, 'early');
  await link(clusters);
  await stopCuts(clusters);
  await transact(east, 'late');
  await transact(east, 'aborted', { aborts: true });
  await transact(east, 'later');
  await east.settle(east.client.send('debits', { key: 'other', value: 'plain' }));
  await time.run(2_000);
}

test('rolls back the transactions past the cut, keeps other records, and exports what it has rolled back', async () => {
  await using clusters = await start();
  const { west } = clusters;
  await copyBeyondCut(clusters);
  const reconnect = clusters.cut();
  expect(subjectsOf(await failover(clusters, { validateOnly: true }), 'rolled-back')).toEqual(['credits/0', 'debits/0']);
  expect(await valuesOf(west, 'credits')).toEqual(['early', 'late', 'later']);

  const report = await failover(clusters);
  expect(subjectsOf(report, 'rolled-back')).toEqual(['credits/0', 'debits/0']);
  await transact(west, 'here');
  await west.restartAll();
  expect(await valuesOf(west, 'debits')).toEqual(['early', 'plain', 'here']);
  expect(await valuesOf(west, 'credits')).toEqual(['early', 'here']);
  expect((await failover(clusters)).findings).toEqual(report.findings);
  reconnect();
  expect(await west.settle(west.client.admin.links.verify(LINK), 300_000)).toMatchObject({ outcome: 'equal' });

  for (let run = 0; run < 2; run++) {
    expect(await exportAll(west, LINK)).toMatchObject(TOPICS.map(() => ({ records: 2, inDoubt: 0, isDeleted: false })));
    expect(await valuesOf(west, 'debits.unreplicated')).toEqual(['late', 'later']);
  }
});

test('rolls back the whole of a transaction that was open at the cut', async () => {
  await using clusters = await start();
  const { east, west, time } = clusters;
  const cutTaken = Promise.withResolvers<void>();
  const producer = east.client.producer({ transactionalId: 'bank' });
  const committed = producer.transaction(async (tx) => {
    await tx.send('debits', { value: 'before the cut' });
    await cutTaken.promise;
    await tx.send('debits', { value: 'after the cut' });
  });
  await link(clusters);
  await stopCuts(clusters);
  cutTaken.resolve();
  await east.settle(committed.then(() => producer.close()));
  await time.run(2_000);
  expect(await valuesOf(west, 'debits')).toEqual(['before the cut', 'after the cut']);
  await failover(clusters);
  expect(await valuesOf(west, 'debits')).toEqual([]);
});

test("moves groups back to the cut's offsets, and deletes those of a group that came later", async () => {
  await using clusters = await start();
  const { east, west, time } = clusters;
  await transact(east, 'early');
  await east.settle(commit(east, 'billing', { 'debits/0': 1 }));
  await link(clusters);
  await stopCuts(clusters);
  await transact(east, 'late');
  for (const group of ['billing', 'newcomer']) await east.settle(commit(east, group, { 'debits/0': 3 }));
  await time.run(10_000);
  const offsets = async () => [await offsetsOf(west, 'billing'), await offsetsOf(west, 'newcomer')];
  expect(await offsets()).toEqual([{ 'debits/0': 3 }, { 'debits/0': 3 }]);
  await failover(clusters);
  expect(await offsets()).toEqual([{ 'debits/0': 1 }, undefined]);
});

test('keeps all that was copied if it is asked to', async () => {
  await using clusters = await start();
  await copyBeyondCut(clusters);
  const report = await failover(clusters, { keepAll: true });
  expect(report.findings.map(({ kind }) => kind)).not.toContain('cut');
  expect(await valuesOf(clusters.west, 'credits')).toEqual(['early', 'late', 'later']);
});

test('the rollback reaches a third cluster that had copied the transactions, and the old cluster on the way back', async () => {
  await using clusters = await start();
  const { east, west, time } = clusters;
  const north = await clusters.add('north');
  await copyBeyondCut(clusters);
  await clusters.link('west', {}, west, north);
  await time.run(4_000);
  expect(await valuesOf(north, 'credits')).toEqual(['early', 'late', 'later']);
  await failover(clusters);
  await time.run(4_000);
  expect(await valuesOf(north, 'credits')).toEqual(['early']);

  await clusters.link('back', {}, west, east);
  await east.settle(east.client.admin.links.reverse('back'));
  await exportAll(east, 'back');
  await time.run(10_000);
  expect([await valuesOf(east, 'credits'), await valuesOf(east, 'credits.unreplicated')]).toEqual([['early'], ['late', 'later']]);
});

test('a mirror does not compact beyond the cut, nor what was rolled back until the link is deleted', async () => {
  const west = { settings: { 'log.cleaner.backoff.ms': 500 } };
  const east = { settings: { 'log.cleaner.backoff.ms': 3_600_000 } };
  await using clusters = await start(
    { east, west },
    { 'cleanup.policy': 'compact', 'segment.bytes': '100', 'min.cleanable.dirty.ratio': '0.01' },
  );
  const stored = async () => (await committedRecords(clusters.west, 'credits', 'read_uncommitted')).map(textOf);
  // The cleaner rests for this long after a pass that has only met entries without records.
  const cleaning = () => clusters.time.run(RETRY_MS + 5_000);
  await copyBeyondCut(clusters);
  await cleaning();
  await failover(clusters);
  for (const value of ['one', 'two']) await clusters.settle(clusters.west.client.send('credits', { key: 'other', value }));
  await cleaning();
  expect(await stored()).toEqual(['early', 'late', 'aborted', 'later', 'one', 'two']);
  await clusters.settle(clusters.west.client.admin.links.delete(LINK));
  await cleaning();
  expect((await stored()).filter((value) => value !== 'one')).toEqual(['early', 'two']);
});

test('a mirror does not upload beyond the cut, so readers of the bucket see the rollback too', async () => {
  const tiers = {
    'flotilla.remote.storage.url': 's3://sim/west',
    'flotilla.remote.segment.ms': 1_000,
    'log.retention.check.interval.ms': 1_000,
  };
  await using clusters = await start({ west: { settings: tiers } }, { 'segment.bytes': '100' });
  const { west, time } = clusters;
  await copyBeyondCut(clusters);
  await west.settle(
    west.client.admin.alterTopicConfigs('credits', { set: { 'remote.storage.enable': 'true', 'local.retention.bytes': '1' } }),
  );
  await time.run(10_000);
  await failover(clusters);
  for (const value of ['one', 'two']) await transact(west, value);
  await time.run(20_000);
  const { partitions } = (await west.served(1)).broker;
  expect(partitions.find(partitions.topicIdOf('credits'), 0).log.localStartOffset).toBeGreaterThan(8);
  expect(await valuesOf(west, 'credits')).toEqual(['early', 'one', 'two']);
});

test('rolls back all transactions of a topic or a partition that the source created after the cut', async () => {
  await using clusters = await start();
  const { east, west, time } = clusters;
  await transact(east, 'early');
  await link(clusters);
  // A mock of a mirror that is behind: from now on, each cut has an end in `debits` that its mirror does not reach.
  const maker = (await east.served(1)).linkSource.cutMaker;
  const answer = maker.answer.bind(maker);
  maker.answer = async (call) => {
    const cut = await answer(call);
    cut.topics!.find(({ name }) => name === 'debits')!.logs![0]!.endOffset = 1_000;
    return cut;
  };
  await east.settle(east.client.admin.createTopic({ name: 'fees', partitions: 1 }));
  await east.settle(east.client.admin.createPartitions('credits', 2));
  const producer = east.client.producer({ transactionalId: 'bank' });
  await time.run(1_000);
  const send = (tx: Transaction) => Promise.all([tx.send('fees', { value: 'late' }), tx.send('credits', { partition: 1, value: 'late' })]);
  await east.settle(producer.transaction(send));
  await time.run(15_000);
  expect([await valuesOf(west, 'fees'), await valuesOf(west, 'credits')]).toEqual([['late'], ['early', 'late']]);
  clusters.cut();
  await failover(clusters);
  expect([await valuesOf(west, 'fees'), await valuesOf(west, 'credits')]).toEqual([[], ['early']]);
});

test('leaves out a mirror whose source topic is gone, and keeps its transactions', async () => {
  await using clusters = await start();
  const { east, west, time } = clusters;
  await transact(east, 'early');
  await link(clusters);
  await east.settle(east.client.admin.deleteTopic('credits'));
  await transact(east, 'late', { topics: ['debits'] });
  await time.run(4_000);
  expect((await describeLink(clusters)).cut?.leftOut).toEqual(['credits']);
  expect(subjectsOf(await failover(clusters), 'not-in-cut')).toEqual(['credits']);
  expect([await valuesOf(west, 'debits'), await valuesOf(west, 'credits')]).toEqual([['early', 'late'], ['early']]);
});

test('a quiet source causes no metadata entries, and its cut stays young', async () => {
  await using clusters = await start();
  await transact(clusters.east, 'early');
  await link(clusters);
  const { metadata, environment } = (await clusters.west.served(1)).broker;
  const { index } = metadata.image;
  await clusters.time.run(30_000);
  expect(metadata.image.index).toBe(index);
  expect(environment.wallMs() - (await describeLink(clusters)).cut!.takenAtMs).toBeLessThan(3_000);
});

test('says that the source makes no cuts, and gives up the old one after ten minutes', async () => {
  await using clusters = await start();
  await copyBeyondCut(clusters);
  await clusters.time.run(40_000);
  expect(await describeLink(clusters)).toMatchObject({ cut: { isExact: true }, findings: [{ kind: 'no-new-cut' }] });
  await clusters.time.run(600_000);
  expect((await describeLink(clusters)).cut).toBeUndefined();
  await failover(clusters);
  expect(await valuesOf(clusters.west, 'credits')).toEqual(['early', 'late', 'later']);
});

async function countAtEast(clusters: TwoClusters, configs: LinkConfigs): Promise<void> {
  const { east, time } = clusters;
  for (const { name } of [clicks, counts]) await east.settle(east.client.admin.createTopic({ name, partitions: 1 }));
  const kill = await startCounting(east);
  const stopClicks = sendClicks(east, new SeededRandom(1));
  await link(clusters, configs);
  await time.run(3_700);
  clusters.cut();
  kill();
  await east.settle(stopClicks());
}

async function countAtWest({ west, time }: TwoClusters) {
  const kill = await startCounting(west);
  await time.run(10_000);
  kill();
  return readCounts(west);
}

test('from Kafka, goes back to offsets that were read together, and still names the applications', async () => {
  await using clusters = await start();
  clusters.hidesFlotilla = true;
  await countAtEast(clusters, {});
  expect((await describeLink(clusters)).cut).toMatchObject({ isExact: false, leftOut: [] });
  expect(subjectsOf(await failover(clusters), 'state-in-doubt')).toEqual([APPLICATION]);
  const { truth, written } = await countAtWest(clusters);
  expect(written).toEqual(truth);
});

test('without the cut an application counts twice, the report names it, and its advice gives the right counts', async () => {
  await using clusters = await start();
  const { west } = clusters;
  await countAtEast(clusters, { 'consumer.offset.sync.ms': 3_000 });
  const report = await failover(clusters, { keepAll: true });
  expect(report.findings.find(({ kind }) => kind === 'state-in-doubt')).toMatchObject({
    subjects: [APPLICATION],
    message: expect.stringContaining('flotilla streams reset NAME'),
  });
  const wrong = await countAtWest(clusters);
  expect(wrong.written).not.toEqual(wrong.truth);
  await clusters.time.run(120_000);
  await west.settle(resetStreams(west.client, APPLICATION, new AbortController().signal));
  const { truth, written } = await countAtWest(clusters);
  expect(written).toEqual(truth);
});

test('a large cut is split into entries that the metadata log takes, and is unusable until the last', () => {
  const topicId = 'a'.repeat(32) as never;
  const offsets = Array.from({ length: 1_000 }, (_, partition) => ({
    topicId,
    partition,
    offset: 2 ** 40,
    metadata: 'm'.repeat(40),
    acknowledged: [],
  }));
  const groups = new Map(Array.from({ length: 100 }, (_, at) => [`group-${at}`, offsets]));
  const next = { takenAtMs: 1, isExact: true, uncopied: [], topics: new Map(), groups };
  const records = buildCutRecords(undefined, LINK, next);
  expect(Math.max(...records.map((record) => encodeRecords(metadataCodec, [record]).length))).toBeLessThan(MAX_OPERATION_BYTES);
  expect(records.map(({ isComplete }) => isComplete).indexOf(true)).toBe(records.length - 1);
  const cuts = records.reduce(applyCutRecord, undefined);
  expect([cuts?.links.get(LINK)?.groups, buildCutRecords(cuts, LINK, { ...next, takenAtMs: 2 })]).toEqual([groups, []]);
});

test.each([false, true])('a job whose transaction is rolled back runs again (the queue is older than the link: %s)', async (isOlder) => {
  await using clusters = await start();
  const east = new Side(clusters.east);
  const west = new Side(clusters.west);
  const work = async (value: string) => {
    await east.send([{ value }]);
    await transact(clusters.east, value);
    await east.drain();
  };
  await east.createTopic(1);
  if (isOlder) await work('first');
  await link(clusters, { 'consumer.offset.sync.ms': 1_000 });
  if (isOlder) await work('kept');
  await clusters.time.run(5_000);
  await stopCuts(clusters);
  await clusters.time.run(2_000);
  await work('rolled back');
  await clusters.time.run(5_000);
  clusters.cut();
  await failover(clusters);
  expect(await valuesOf(clusters.west, 'debits')).toEqual(isOlder ? ['first', 'kept'] : []);
  expect(await west.drain()).toEqual(['rolled back']);
});

test('a promotion copies the queues although no cut comes', async () => {
  await using clusters = await start();
  const east = new Side(clusters.east);
  const west = new Side(clusters.west);
  await east.createTopic(1);
  await link(clusters, { 'consumer.offset.sync.ms': 1_000, 'link.promote.quiet.ms': 500 });
  await stopCuts(clusters);
  await east.send([{ value: 'done' }, { value: 'waiting' }]);
  await east.work(undefined, { limit: 1 });
  await clusters.time.run(5_000);
  await west.promote(LINK);
  expect(await west.drain()).toEqual(['waiting']);
});
