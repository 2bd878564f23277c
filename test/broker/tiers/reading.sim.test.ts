/** Readers of records that are only in the bucket. */
import { create } from '@bufbuild/protobuf';
import { expect, it } from 'vitest';
import { Fetches } from '../../../src/broker/operations/fetch/fetch.ts';
import { nextBatch } from '../../../src/broker/operations/health/survey.ts';
import { endOfEpoch } from '../../../src/broker/partition/leader-epochs.ts';
import { MAX_TIMESTAMP } from '../../../src/broker/partition/partition.ts';
import { idToWire } from '../../../src/client/admin/operations.ts';
import { RECHECK_MS } from '../../../src/features/tiers/recheck.ts';
import { FetchRequestSchema } from '../../../src/gen/flotilla/v1/data_pb.ts';
import { textOf } from '../sim-world.ts';
import { TIERED, TieredWorld, values } from './tiered-world.ts';

const { signal } = new AbortController();

it('get the offsets, times and epochs of a topic that was tiered later, also after a power cut', async () => {
  await using tiers = await TieredWorld.start({ 'segment.bytes': '4096' });
  const { world, topic, store } = tiers;
  const startMs = Math.floor(world.cluster.time.wallMs()) - 10_000;
  const timeOf = (offset: number) => startMs + (offset === 90 ? 5_000 : 10 * offset);
  await tiers.fill(200, timeOf);
  const { leaderEpoch } = await tiers.partition();
  await tiers.run(1_000);
  expect(tiers.segments).toEqual([]);
  await tiers.set(TIERED);
  await tiers.offloaded();
  expect(store.keys(/\.page$/)).toHaveLength(1);
  await world.restartAll();
  await world.send(topic, 'new');
  expect(await world.readAll(topic, 201)).toEqual([...values(0, 200), 'new']);
  const leader = await tiers.partition();
  const offsetAt = async (time: number) => (await world.settle(leader.listOffsets(time, 1e9, signal))).offset;
  const found = [await offsetAt(0), await offsetAt(timeOf(57) - 1), await offsetAt(timeOf(150)), await offsetAt(timeOf(90) + 1)];
  expect([...found, await offsetAt(MAX_TIMESTAMP)]).toEqual([0, 57, 90, 200, 200]);
  expect(endOfEpoch(leader, leaderEpoch, 0)).toEqual({ leaderEpoch, endOffset: 200 });
  // Lag is shown without the bucket.
  store.inject({ kind: 'hang' });
  expect(await nextBatch(leader, 170, false)).toEqual({ offset: 170, timeMs: timeOf(170) });
});

it('skip an aborted transaction that spans objects, which brokers have forgotten', async () => {
  await using tiers = await TieredWorld.start();
  const { world, topic } = tiers;
  const producer = world.client.producer({ transactionalId: 'writer' });
  const written = Promise.withResolvers<void>();
  const ending = Promise.withResolvers<void>();
  const aborted = producer.transaction(async (transaction) => {
    for (const value of values(100, 112)) await transaction.send(topic.name, { value });
    written.resolve();
    await ending.promise;
  });
  await world.settle(written.promise);
  await tiers.fill(3);
  await tiers.run(2_000);
  expect(tiers.segments).toEqual([]);
  ending.reject(new Error('on purpose'));
  await expect(world.settle(aborted)).rejects.toThrow('on purpose');
  await world.settle(producer.transaction((transaction) => transaction.send(topic.name, { value: 'committed' })));
  await tiers.offloaded();
  expect((await tiers.partition()).abortedBetween(0, 100)).toEqual([]);
  expect(await world.readAll(topic, 4, { isolation: 'read_committed' })).toEqual([...values(12, 15), 'committed']);
  expect(await world.readAll(topic, 12, { isolation: 'read_uncommitted' })).toEqual(values(100, 112));
});

it('pass the gaps of a topic that was compacted before', async () => {
  const compacted = { 'cleanup.policy': 'compact', 'segment.bytes': '1024', 'min.cleanable.dirty.ratio': '0' };
  await using tiers = await TieredWorld.start(compacted, { settings: { 'log.cleaner.backoff.ms': 200 } });
  const { world, topic } = tiers;
  const producer = world.client.producer({ compression: 'none' });
  for (const [at, value] of values(0, 40).entries()) await world.settle(producer.send(topic.name, { key: at % 7 ? 'x' : value, value }));
  await tiers.run(2_000);
  const before = await world.readAll(topic, 8);
  expect(before[1]).toBe(values(7, 8)[0]);
  await tiers.set({ ...TIERED, 'cleanup.policy': 'delete' });
  await tiers.offloaded();
  expect(await world.readAll(topic, 8)).toEqual(before);
});

it('wait alone while the bucket hangs, get a retriable error, and then go on', async () => {
  await using tiers = await TieredWorld.start();
  const { world, topic, store } = tiers;
  await tiers.fill(20);
  await tiers.offloaded();
  store.inject({ kind: 'hang' });
  await tiers.fill(1);
  const fetches = new Fetches(await tiers.broker());
  const caller = { principal: 'User:ANONYMOUS', host: '', clientId: '', listener: '' };
  const params = { caller, maxWaitMs: 50_000, minBytes: 1, maxBytes: 1e6, rack: '', leaderOnly: false, signal };
  const fetch = async (...offsets: number[]) => {
    const positions = offsets.map((offset) => ({ topic, partition: 0, offset, maxBytes: 1, leaderEpoch: 0, lastFetchedEpoch: 0 }));
    const { partitions, release } = await world.settle(fetches.fetch(positions, { ...params, isolation: 'read_uncommitted' }), 10_000);
    release();
    return partitions.map(({ error, nextOffset }) => error ?? nextOffset);
  };
  expect(await fetch(0, 20)).toEqual([0, 21]);
  expect(await fetch(0)).toMatchObject([{ code: 'STORAGE_ERROR', retriable: true, message: expect.stringMatching(/did not answer/) }]);

  const { stream, results } = world.fetchStream(await world.leaderOf(topic));
  const set = [5, 8, 11, 14, 17, 20].map((offset) => ({ partitionHandle: offset, topicId: topic.topicId, offset: BigInt(offset) }));
  stream.send(create(FetchRequestSchema, { set, creditBytes: 1000n }));
  await tiers.until(() => results.length > 0);
  expect(results.map(({ partitionHandle }) => partitionHandle)).toEqual([20]);

  world.cluster.time.schedule(5_000, () => store.heal());
  expect(await world.readAll(topic, 21)).toEqual(values(0, 21));
  await tiers.run(3_500);
  expect(await fetch(3)).toEqual([4]);
});

it('get each job of a queue through an outage of the bucket', async () => {
  await using tiers = await TieredWorld.start();
  const { world, topic, store } = tiers;
  await tiers.fill(30);
  await tiers.offloaded();
  world.cluster.time.schedule(6_000, store.inject({ kind: 'down' }));
  const done: string[] = [];
  const queue = world.client.queue(topic.name, { group: 'workers', from: 'beginning' });
  const running = queue.run((job) => void done.push(`${job.attempt} ${textOf(job)}`), { concurrency: 1 });
  await tiers.until(() => done.length >= 30);
  await world.settle(Promise.all([queue.close(), running]));
  expect(done).toEqual(values(0, 30).map((value) => `1 ${value}`));
});

it.each(['hang', 'down'] as const)('do not hold up the local jobs of their queue, with the fault %s', async (kind) => {
  await using tiers = await TieredWorld.start(TIERED, { settings: { 'flotilla.remote.storage.timeout.ms': 30_000 } });
  const { world, topic, store } = tiers;
  const producer = world.client.producer();
  await world.settle(producer.send(topic.name, { value: 'delayed', delay: 12_000 }));
  const done: string[] = [];
  const queue = world.client.queue(topic.name, { group: 'workers', from: 'beginning' });
  const running = queue.run((job) => void done.push(`${job.attempt} ${textOf(job)}`));
  await tiers.offloaded();
  const heal = store.inject({ kind });
  // The new leader does not have the record in memory.
  await world.settle(world.client.admin.transferLeader(topic.name, 0, ((await world.leaderOf(topic)) % 3) + 1));
  await tiers.run(12_000);
  await world.settle(producer.send(topic.name, { value: 'local' }));
  await tiers.run(3_000);
  expect(done).toEqual(['1 local']);
  heal();
  await tiers.until(() => done.length > 1);
  await world.settle(Promise.all([queue.close(), running]));
  expect(done).toEqual(['1 local', '1 delayed']);
});

it('are read ahead of, with one request for each block', async () => {
  await using tiers = await TieredWorld.start(TIERED, { settings: { 'flotilla.remote.audit.interval.ms': 0 } });
  const { world, store } = tiers;
  await tiers.fill(100);
  await tiers.offloaded();
  const leader = await tiers.partition();
  const before = store.requests.get;
  const { time } = world.cluster;
  const startMs = time.nowMs;
  store.latencyMs = [50, 50];
  for (let offset = 0; offset < 100;) offset = (await world.settle(leader.read(offset, 1e6, 'read_uncommitted'))).nextOffset;
  // The number of round trips in a row, on virtual time.
  expect((time.nowMs - startMs) / 50).toBeLessThan(10);
  expect(store.requests.get - before).toBe(100 + store.keys(/\.(segment|page)$/).length);
});

it.each(['fetches', 'stream'] as const)('download each block once with more partitions than cached blocks, by %s', async (kind) => {
  const settings = {
    'flotilla.remote.segment.bytes': '1MiB',
    'flotilla.remote.cache.bytes': '1MiB',
    'flotilla.remote.audit.interval.ms': 0,
  };
  await using tiers = await TieredWorld.start({}, { brokers: 1, settings });
  const { world, store } = tiers;
  const count = 12;
  const records = 32;
  const { admin } = world.client;
  const { topicId } = await world.settle(admin.createTopic({ name: 'wide', partitions: count, replicas: 1 }));
  const producer = world.client.producer({ compression: 'none' });
  const numbers = Array.from({ length: count }, (_, partition) => partition);
  for (let sent = 0; sent < records; sent++)
    await world.settle(Promise.all(numbers.map((partition) => producer.send('wide', { partition, value: new Uint8Array(16_000) }))));
  await world.settle(admin.alterTopicConfigs('wide', { set: { ...TIERED, 'segment.ms': '1000' } }));
  const broker = await tiers.broker(1);
  await tiers.until(() => numbers.every((partition) => broker.partitions.find(topicId, partition).log.localStartOffset === records));
  const downloads: string[] = [];
  store.onEffect = ({ key, range }) => {
    // An index is small, and is downloaded again after a long wait.
    if (range !== undefined && range.length > 16_000) downloads.push(`${key} ${range.position}`);
  };

  const offsets = numbers.map(() => 0);
  const fetches = new Fetches(broker);
  const caller = { principal: 'User:ANONYMOUS', host: '', clientId: '', listener: '' };
  const params = { caller, maxWaitMs: 500, minBytes: 1, maxBytes: 1e6, rack: '', leaderOnly: false, signal };
  const fetchOnce = async () => {
    const common = { topic: topicId, maxBytes: 20_000, leaderEpoch: 0, lastFetchedEpoch: 0 };
    const positions = offsets.map((offset, partition) => ({ ...common, partition, offset }));
    const { partitions, release } = await world.settle(fetches.fetch(positions, { ...params, isolation: 'read_uncommitted' }));
    release();
    for (const { position, error, nextOffset } of partitions) {
      expect(error).toBeUndefined();
      offsets[position.partition] = nextOffset;
    }
  };
  const { stream, results } = world.fetchStream(1);
  const set = numbers.map((partition) => ({ partitionHandle: partition, topicId: idToWire(topicId), partition, offset: 0n }));
  if (kind === 'stream') stream.send(create(FetchRequestSchema, { set }));
  const grantCredit = () => {
    stream.send(create(FetchRequestSchema, { creditBytes: 20_000n }));
    for (const { partitionHandle, nextOffset } of results.splice(0)) offsets[partitionHandle] = Number(nextOffset);
  };
  // The consumer is slow, so that a partition waits for its turn longer than the store's timeout.
  for (let round = 0; offsets.some((offset) => offset < records); round++) {
    expect(round).toBeLessThan(1_000);
    await (kind === 'stream' ? grantCredit() : fetchOnce());
    await tiers.run(200);
  }
  expect(downloads.length).toBeGreaterThan(2 * count);
  expect(downloads).toEqual([...new Set(downloads)]);
});

it('never get damaged bytes, and the broker names the object until it is put back', async () => {
  await using tiers = await TieredWorld.start();
  const { world, topic, store } = tiers;
  await tiers.fill(20);
  await tiers.offloaded();
  const leader = await tiers.partition();
  const key = tiers.segments[0] as string;
  store.corrupt(key, 100);
  await world.refused(leader.read(0, 1, 'read_uncommitted'), 'STORAGE_ERROR', /is damaged/);
  // An audit's listing finds nothing wrong with it.
  await tiers.run(RECHECK_MS + 1_000);
  expect(await tiers.findings()).toEqual(['objects-lost']);
  expect(leader.tiered.damage.from(0)).toMatchObject([{ key, baseOffset: 0 }]);
  expect(leader.replica.describe().damage).toBeUndefined();
  store.corrupt(key, 100);
  await tiers.run(RECHECK_MS + 1_000);
  expect(leader.tiered.damage.from(0)).toEqual([]);
  expect(await world.readAll(topic, 20)).toEqual(values(0, 20));
});

it('show in health while only their reads fail', async () => {
  await using tiers = await TieredWorld.start(TIERED, { settings: { 'flotilla.remote.audit.interval.ms': 0 } });
  const { world, store } = tiers;
  await tiers.fill(5);
  await tiers.offloaded();
  const leader = await tiers.partition();
  store.inject({ kind: 'refused', keys: /segment$/ });
  await world.refused(leader.read(0, 1, 'read_uncommitted'), 'STORAGE_ERROR', /refused/);
  expect(await tiers.findings()).toEqual(['store-unusable']);
  store.heal();
  await tiers.run(1_500);
  await world.settle(leader.read(0, 1, 'read_uncommitted'));
  expect(await tiers.findings()).toEqual([]);
});
