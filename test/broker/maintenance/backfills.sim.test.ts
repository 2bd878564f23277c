/** Records with old timestamps stay for the whole retention time after their append, and no longer. */
import { expect, it, vi } from 'vitest';
import { UnmarkedBackfills } from '../../../src/broker/maintenance/unmarked-backfills.ts';
import { Partition } from '../../../src/broker/partition/partition.ts';
import { MemoryStateStore } from '../../../src/storage/memory-state-store.ts';
import { TOPIC } from '../../links/mock-source.ts';
import { LINK, MockWorld } from '../../links/mock-world.ts';
import { batch } from '../batches.ts';
import { TIERED, TieredWorld, values } from '../tiers/tiered-world.ts';

const MONTH_MS = 30 * 86_400_000;
const RETAINED = { 'retention.ms': '60000', 'segment.bytes': '4096' };
const backfill = (cluster: TieredWorld, count = 40) =>
  cluster.fill(count, () => Math.floor(cluster.world.cluster.time.wallMs() - MONTH_MS));
const startOf = async (cluster: TieredWorld) => (await cluster.partition()).logStartOffset;

/** Checks that the first 40 records, which were appended at `sinceMs`, stay for a minute and then go. */
async function expectKeptForAMinute(cluster: TieredWorld, sinceMs: number): Promise<void> {
  const { time } = cluster.world.cluster;
  await cluster.run(sinceMs + 55_000 - time.nowMs);
  expect(await cluster.world.readAll(cluster.topic, 40)).toEqual(values(0, 40));
  expect(await startOf(cluster)).toBe(0);
  await cluster.run(15_000);
  expect(await startOf(cluster)).toBe(40);
}

it.each([
  ['on the disks', RETAINED],
  ['in the bucket', { ...TIERED, ...RETAINED }],
])('a backfill %s ages from its append, across a power cut and on a replica that was built from a snapshot', async (_, configs) => {
  await using cluster = await TieredWorld.start(configs);
  const { world, topic } = cluster;
  const sinceMs = world.cluster.time.nowMs;
  await backfill(cluster);
  await cluster.run(10_000);
  await world.restartAll();
  await cluster.run(10_000);
  const leader = await cluster.partition();
  // With the first entries out of reach, the new replica learns the times only from the snapshot.
  vi.spyOn(leader.log, 'firstReplicableIndex', 'get').mockReturnValue((leader.log.lastSnapshot?.index ?? 0) + 1);
  const id = ((await world.leaderOf(topic)) % 3) + 1;
  world.cluster.wipe(id);
  await world.restart(id);
  await cluster.run(15_000);
  await world.settle(world.client.admin.transferLeader(topic.name, 0, id));
  expect((await cluster.partition(id)).log.appendTimes).toEqual(leader.log.appendTimes);
  await expectKeptForAMinute(cluster, sinceMs);
});

it('the old records that a link has copied age from their copy', async () => {
  await using world = await MockWorld.start();
  world.source.write(['a', 'b']);
  await world.link();
  await world.settle(world.links.failover(LINK));
  await world.settle(world.admin.alterTopicConfigs(TOPIC, { set: { 'retention.ms': '60000' } }));
  await world.run(30_000);
  expect(await world.read()).toEqual(['0=a', '1=b']);
  await world.run(35_000);
  expect(await world.read()).toEqual([]);
});

it('a backfill stays on the disks for the local retention', async () => {
  await using cluster = await TieredWorld.start({ ...TIERED, 'local.retention.ms': '10000' });
  await backfill(cluster);
  await cluster.run(8_000);
  expect((await cluster.partition()).log.localStartOffset).toBe(0);
  await cluster.offloaded();
});

it('a backfill is not compacted before min.compaction.lag.ms', async () => {
  const configs = { 'cleanup.policy': 'compact', 'segment.bytes': '4096', 'min.compaction.lag.ms': '10000' };
  await using cluster = await TieredWorld.start(configs, { settings: { 'log.cleaner.backoff.ms': 200 } });
  const producer = cluster.world.client.producer();
  for (const value of values(0, 40)) await cluster.world.settle(producer.send('old', { key: 'a', value, timestamp: 1 }));
  await cluster.run(8_000);
  const { log } = await cluster.partition();
  expect(log.cleanedTo).toBe(0);
  await cluster.until(() => log.cleanedTo > 0);
});

it('a backfill on a leader whose clock has jumped back by a month ages from the time before the jump', async () => {
  await using cluster = await TieredWorld.start(RETAINED);
  const { world, topic } = cluster;
  const id = await world.leaderOf(topic);
  const sinceMs = world.cluster.time.nowMs;
  world.cluster.machine(id).environment.wallSkewMs = -MONTH_MS;
  await backfill(cluster);
  world.cluster.kill(id);
  await world.restart(id);
  await expectKeptForAMinute(cluster, sinceMs);
});

it('a backfill that an earlier release has stored without marks ages from the first start of this one', async () => {
  await using cluster = await TieredWorld.start({ ...RETAINED, 'retention.ms': '-1' });
  using _ = vi.spyOn(Partition.prototype, 'noteAppend').mockReturnValue();
  await backfill(cluster);
  const { machines } = cluster.world.cluster;
  for (const { id } of machines) cluster.world.cluster.kill(id);
  // The topic has its retention by the time of each broker's first check.
  using __ = vi
    .spyOn(Partition.prototype, 'retention', 'get')
    .mockReturnValue({ retentionMs: 60_000, retentionBytes: -1, retentionTopicBytes: -1 });
  await cluster.world.restartAll();
  await expectKeptForAMinute(cluster, 0);
});

it('the first start is stored, so that a long outage does not make expired records look like a backfill', async () => {
  const store = new MemoryStateStore();
  await UnmarkedBackfills.open(store, MONTH_MS);
  const later = await UnmarkedBackfills.open(store, 2 * MONTH_MS);
  expect(await later.holds({ retention: { retentionMs: 60_000 } } as Partition, 2 * MONTH_MS, async () => true)).toBe(false);
});

it.each([0, 3, 7, 11])('a first start whose byte %i is damaged counts as now, which keeps records', async (at) => {
  const store = new MemoryStateStore();
  await UnmarkedBackfills.open(store, MONTH_MS);
  const key = 'append-times-since';
  const value = (await store.get(key)).map((byte, position) => (position === at ? byte ^ 0x80 : byte));
  await store.write([{ key, value }]);
  const later = await UnmarkedBackfills.open(store, 2 * MONTH_MS);
  expect(await later.holds({ retention: { retentionMs: 60_000 } } as Partition, 2 * MONTH_MS, async () => true)).toBe(true);
});

it('retention by size counts a segment whose large records are in the bucket only once', async () => {
  const configs = { ...TIERED, 'segment.bytes': '200000' };
  await using cluster = await TieredWorld.start(configs);
  const leader = await cluster.partition();
  const append = (count: number, bytes: number) =>
    cluster.world.settle(
      leader.produce(batch(count, { value: '.'.repeat(bytes), timestamp: Math.floor(cluster.world.cluster.time.wallMs()) }), {
        acks: 'quorum',
        leaderEpoch: 0,
        deadlineMs: 1e9,
      }),
    );
  await append(1, 150_000);
  await cluster.offloaded();
  await cluster.set({ 'local.retention.ms': '1d' });
  await cluster.run(1_000);
  await append(1, 150_000);
  await cluster.until(() => leader.log.remote?.endOffset === 2);
  cluster.store.inject({ kind: 'down' });
  await append(100, 1);
  await cluster.set({ 'retention.bytes': '200000' });
  await cluster.run(3_000);
  expect(leader.logStartOffset).toBe(0);
  cluster.store.heal();
});
