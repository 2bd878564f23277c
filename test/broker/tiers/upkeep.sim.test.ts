/** When records enter the bucket, and when they leave the disks and the bucket. */
import { expect, it } from 'vitest';
import { backupKey, parseLogObject } from '../../../src/bucket/keys.ts';
import { PROBE_GRACE_MS } from '../../../src/features/tiers/probe.ts';
import { AUDIT_MS, DELETE_DELAY_MS, TIERED, TieredWorld, URL, values } from './tiered-world.ts';

const KEEPS_LOCAL = { ...TIERED, 'local.retention.ms': '-2' };

it('uploads full objects at once, the rest when it is old, and then makes no more requests', async () => {
  const settings = { 'flotilla.remote.segment.ms': 3_000, 'flotilla.remote.audit.interval.ms': 0 };
  await using tiers = await TieredWorld.start({ 'remote.storage.enable': 'true' }, { settings });
  const leader = await tiers.partition();
  const { store } = await tiers.served();
  await tiers.fill(10);
  await tiers.run(1_000);
  expect([leader.log.remote?.endOffset, store.tiers?.statusOf(leader)?.pendingBytes]).toEqual([8, 540]);
  await tiers.run(3_000);
  expect([leader.log.remote?.endOffset, leader.log.localStartOffset, leader.tiered.remoteBytes]).toEqual([10, 0, 2_700]);
  const { lastIndex } = leader.log;
  const requested: string[] = [];
  tiers.store.onEffect = ({ key }) => requested.push(key);
  await tiers.run(5_000);
  // The controller still looks for backups to expire.
  expect([requested.filter((key) => !/\/(backups|packs)\/$/.test(key)), leader.log.lastIndex]).toEqual([[], lastIndex]);
});

it('holds uploads back by the copy lag, and keeps local.retention.bytes on the disks', async () => {
  const limits = { 'remote.copy.lag.ms': '-1', 'remote.copy.lag.bytes': '8000', 'local.retention.bytes': '16000' };
  await using tiers = await TieredWorld.start({ ...KEEPS_LOCAL, ...limits });
  await tiers.fill(90);
  await tiers.run(3_000);
  const { log } = await tiers.partition();
  // A segment has 15 records, and the entries with manifests count too.
  expect(log.remote?.endOffset).toBeOneOf([60, 75]);
  expect(log.localStartOffset).toBeOneOf([30, 45]);
});

it('keeps local data and rebuilds a replica while the bucket is down, and a new leader catches up without a record', async () => {
  await using tiers = await TieredWorld.start();
  const { world, topic, store } = tiers;
  await tiers.fill(40);
  await tiers.offloaded();
  store.inject({ kind: 'down' });
  await tiers.fill(40);
  await tiers.run(2_000);
  const id = await world.leaderOf(topic);
  const leader = await tiers.partition();
  const status = (await tiers.served()).store.tiers?.statusOf(leader);
  expect(status).toMatchObject({ pendingBytes: 40 * 270, failure: expect.stringMatching(/unavailable/) });
  expect(status?.behindMs).toBeGreaterThan(1_000);
  world.cluster.wipe(id);
  await world.settle(world.cluster.start(id));
  const rebuilt = await tiers.partition(id);
  await tiers.until(() => rebuilt.highWatermark === 80);
  expect([rebuilt.logStartOffset, rebuilt.log.localStartOffset, rebuilt.log.segments()[0]?.base.offset]).toEqual([0, 40, 40]);
  store.heal();
  await tiers.offloaded();
  expect((await world.settle(rebuilt.read(7, 1, 'read_committed'))).nextOffset).toBe(8);
  expect(await world.readAll(topic, 80)).toEqual(values(0, 80));
});

it('uploads a range again if its object or page is gone before the disks drop it', async () => {
  await using tiers = await TieredWorld.start(KEEPS_LOCAL, { settings: { 'flotilla.remote.audit.interval.ms': 0 } });
  const { world, topic, store } = tiers;
  await tiers.fill(300);
  const leader = await tiers.partition();
  await tiers.until(() => leader.log.remote?.endOffset === 300);
  for (const key of [tiers.segments[5], store.keys(/\.page$/)[1]]) expect(store.objects.delete(key as string)).toBe(true);
  await tiers.set(TIERED);
  await tiers.offloaded();
  expect(await world.readAll(topic, 300)).toEqual(values(0, 300));
  expect(leader.tiered.damage.from(0)).toEqual([]);
});

it('notices a missing object without a reader, and deletes only abandoned uploads', async () => {
  await using tiers = await TieredWorld.start();
  const { world, topic, store } = tiers;
  world.cluster.time.schedule(1_000, store.inject({ kind: 'slow', delayMs: 6_000, requests: ['put'], keys: /segment/ }));
  await tiers.fill(20);
  await tiers.offloaded();
  const named = tiers.segments;
  const key = named[1] as string;
  const object = store.objects.get(key)!;
  const ofOthers = [key.replace(/-0-\d+-/, '-0-99-'), key.replace(/-0-\d+-/, '-1-1-')];
  for (const other of ofOthers) store.objects.set(other, object);
  await tiers.run(DELETE_DELAY_MS);
  expect(tiers.segments.length).toBeGreaterThan(named.length + 2);
  await tiers.run(DELETE_DELAY_MS + AUDIT_MS);
  expect(tiers.segments).toEqual([...named, ...ofOthers].sort());

  const { damage } = (await tiers.partition()).tiered;
  store.objects.delete(key);
  await tiers.run(AUDIT_MS + 500);
  expect(damage.from(0)).toMatchObject([{ key, baseOffset: 4, nextOffset: 8, message: expect.stringMatching(/is missing/) }]);
  store.objects.set(key, object);
  await tiers.run(AUDIT_MS + 500);
  expect(damage.from(0)).toEqual([]);
  expect(await world.readAll(topic, 20)).toEqual(values(0, 20));
});

it('keeps local data if a broker has another store', async () => {
  const settingsOf = (id: number) => ({ 'flotilla.remote.storage.url': id === 3 ? `${URL}-other` : URL });
  await using tiers = await TieredWorld.start(TIERED, { settingsOf });
  await tiers.fill(20);
  await tiers.run(PROBE_GRACE_MS + 5_000);
  const { log } = await tiers.partition();
  expect([log.remote?.endOffset, log.localStartOffset]).toEqual([20, 0]);
  expect((await tiers.served(1)).store.probe?.problem).toMatch(/Broker 3 does not write to the store/);
});

it('applies retention to both tiers, and deletes objects after the delay and the backups from before', async () => {
  await using tiers = await TieredWorld.start({ ...KEEPS_LOCAL, 'local.retention.bytes': '30000' });
  const { world, topic, store } = tiers;
  await tiers.fill(100);
  await tiers.run(40_000);
  const nowMs = Math.floor(world.cluster.time.wallMs());
  await tiers.fill(200);
  await tiers.run(2_000);
  const leader = await tiers.partition();
  const { remote } = await tiers.broker();
  const all = tiers.segments;
  // It stands for a backup that cannot expire.
  const backup = backupKey(remote!.clusterId, `${`${nowMs}`.padStart(16, '0')}-${'0'.repeat(16)}`);
  store.objects.set(backup, { bytes: new Uint8Array(1), modifiedMs: nowMs });
  store.inject({ kind: 'down', keys: /\.backup$/ });
  await tiers.set({ 'retention.bytes': `${250 * 270}` });
  await tiers.run(2_000);
  expect(leader.logStartOffset).toBeOneOf([47, 48, 49, 50]);
  await tiers.set({ 'retention.ms': '40000' });
  await tiers.run(2 * DELETE_DELAY_MS);
  const start = leader.logStartOffset;
  expect(start).toBeOneOf([97, 98, 99, 100]);
  expect([leader.tiered.isPartlyRemote, tiers.segments]).toEqual([true, all]);
  store.objects.delete(backup);
  await tiers.run(3_000);
  expect(tiers.segments).toEqual(all.filter((key) => parseLogObject(key)!.nextOffset > start));
  expect((await tiers.manifest()).expiries).toEqual([]);
  expect(await world.readAll(topic, 300 - start)).toEqual(values(start, 300));
});

it('stays readable without copying, loses only remote records when turned off, and can be turned on again', async () => {
  await using tiers = await TieredWorld.start();
  const { world, topic } = tiers;
  await tiers.fill(20);
  await tiers.offloaded();
  await tiers.set(KEEPS_LOCAL);
  await tiers.fill(20);
  await tiers.run(1_000);
  await tiers.set({ 'remote.log.copy.disable': 'true' });
  await tiers.fill(20);
  await tiers.run(2_000);
  const leader = await tiers.partition();
  const all = tiers.segments;
  expect(leader.log.remote?.endOffset).toBe(40);
  expect(await world.readAll(topic, 60)).toEqual(values(0, 60));
  await tiers.set({ 'remote.storage.enable': 'false', 'remote.log.delete.on.disable': 'true' });
  await tiers.run(DELETE_DELAY_MS - 1_000);
  expect([leader.logStartOffset, leader.tiered.remoteBytes, tiers.segments]).toEqual([20, 0, all]);
  await tiers.until(() => tiers.segments.length === 0);
  await tiers.set({ ...TIERED, 'remote.log.copy.disable': 'false' });
  await tiers.offloaded();
  expect(await world.readAll(topic, 40)).toEqual(values(20, 60));
});

it('tries no more uploads for many partitions than for a few, while the bucket refuses them', async () => {
  await using tiers = await TieredWorld.start(TIERED, { settings: { 'remote.log.manager.copier.thread.pool.size': 1 } });
  const { world, store } = tiers;
  store.inject({ kind: 'refused', keys: /segment$/ });
  await world.settle(world.client.admin.createTopic({ name: 'wide', partitions: 60, replicas: 1, configs: TIERED }));
  const producer = world.client.producer();
  await world.settle(Promise.all(values(0, 60).map((value, partition) => producer.send('wide', { value, partition }))));
  await tiers.run(10_000);
  expect(store.requests.put).toBeLessThan(40);
  store.heal();
  await tiers.until(() => tiers.segments.length === 60);
});

it("tells health while a deleted topic's objects cannot be deleted", async () => {
  await using tiers = await TieredWorld.start();
  const { world, topic, store } = tiers;
  await tiers.fill(5);
  await tiers.offloaded();
  store.inject({ kind: 'refused', requests: ['delete'], keys: /segment$/ });
  await world.settle(world.client.admin.deleteTopic(topic.name));
  await tiers.run(DELETE_DELAY_MS + 3_000);
  expect(await tiers.findings()).toEqual(['store-unusable']);
  store.heal();
  await tiers.run(3_000);
  expect([await tiers.findings(), tiers.segments]).toEqual([[], []]);
});

it('reports a mistyped store at once, keeps the new records local, and uploads them to the right one later', async () => {
  let url = URL;
  const settingsOf = () => ({ 'flotilla.remote.storage.url': url, 'flotilla.remote.audit.interval.ms': '1d' });
  await using tiers = await TieredWorld.start(TIERED, { settingsOf });
  const restartWith = async (next: string) => {
    url = next;
    await tiers.world.restartAll();
    await tiers.run(8_000);
  };
  await tiers.fill(20);
  await tiers.offloaded();
  await restartWith(`${URL}-typo`);
  expect(await tiers.findings()).toEqual(['objects-lost']);
  await tiers.fill(20);
  await tiers.run(5_000);
  expect((await tiers.partition()).log.localStartOffset).toBe(20);
  await restartWith(URL);
  await tiers.offloaded();
  expect([await tiers.world.readAll(tiers.topic, 40), await tiers.findings()]).toEqual([values(0, 40), []]);
});

it("deletes nothing because one broker's file lacks the default for tiering", async () => {
  const settingsOf = (id: number) => ({ 'flotilla.log.remote.storage.enable': String(id === 1), 'auto.leader.rebalance.enable': 'false' });
  await using tiers = await TieredWorld.start({ 'local.retention.ms': '1', 'remote.log.delete.on.disable': 'true' }, { settingsOf });
  const lead = (id: number) => tiers.world.settle(tiers.world.client.admin.transferLeader(tiers.topic.name, 0, id));
  await lead(1);
  await tiers.fill(20);
  const { log } = await tiers.partition(2);
  await tiers.until(() => log.localStartOffset === 20);
  await lead(2);
  await tiers.run(3_000);
  expect(log.logStartOffset).toBe(0);
});

it('keeps an old object that a new leader does not know for the whole delay, since its disks may have been put back', async () => {
  await using tiers = await TieredWorld.start();
  await tiers.fill(4);
  await tiers.offloaded();
  await tiers.run(DELETE_DELAY_MS);
  await tiers.world.settle(
    tiers.world.client.admin.transferLeader(tiers.topic.name, 0, ((await tiers.world.leaderOf(tiers.topic)) % 3) + 1),
  );
  const [known = ''] = tiers.segments;
  const later = known.replace('004-0-', '008-0-');
  tiers.store.objects.set(later, tiers.store.objects.get(known)!);
  await tiers.run(DELETE_DELAY_MS - 1_000);
  expect(tiers.segments).toEqual([known, later]);
  await tiers.until(() => tiers.segments.length === 1);
});

it("applies retention.topic.bytes to a page's old records before another partition's newer ones", async () => {
  await using tiers = await TieredWorld.start();
  const { world, topic } = tiers;
  const startMs = Math.floor(world.cluster.time.wallMs()) - 100_000;
  await tiers.fill(200, (offset) => startMs + offset);
  await world.settle(world.client.admin.createPartitions(topic.name, 2));
  await world.settle(world.client.producer().send(topic.name, { partition: 1, value: 'quiet', timestamp: startMs + 100 }));
  await tiers.offloaded();
  await tiers.run(2_000);
  await tiers.set({ 'retention.topic.bytes': `${160 * 270}` });
  await tiers.run(5_000);
  const { partitions } = await world.settle(world.client.admin.describeTopic(topic.name));
  expect(partitions.map(({ logStartOffset }) => logStartOffset)).toEqual([expect.toBeOneOf([37, 38, 39, 40]), 0]);
});

it("writes its probe again before the others report a late write of a broker's last process", async () => {
  await using tiers = await TieredWorld.start();
  const { world, store } = tiers;
  await tiers.run(3_000);
  const [key = ''] = store.keys(/\/1\.probe$/);
  const late = store.objects.get(key)!;
  const heal = store.inject({ kind: 'down', requests: ['get'], keys: /\/1\.probe$/, host: 'broker-2' });
  await world.restartAll();
  await tiers.run(4_500);
  store.objects.set(key, late);
  heal();
  await tiers.run(PROBE_GRACE_MS);
  expect(await tiers.findings()).toEqual([]);
});
