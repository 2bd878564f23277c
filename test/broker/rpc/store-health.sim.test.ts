/** What health, metrics and a topic's description say about the store, with three production brokers in simulation. */
import { afterAll, beforeAll, expect, it } from 'vitest';
import { fetchPartitionSizes } from '../../../src/admin/layout.ts';
import { STORE_FINDING_KINDS, type StoreFindingKind } from '../../../src/contracts/store-kinds.ts';
import { metrics } from '../../../src/features/catalog.ts';
import type { SimObjectStore } from '../../../src/testing/world/object-store.ts';
import { SimWorld, type Topic } from '../sim-world.ts';

const URL = 's3://sim/flotilla';
const URL_KEY = 'flotilla.remote.storage.url';
const SEGMENTS = /\.segment$/;

let world: SimWorld;
let store: SimObjectStore;
let orders: Topic;
let ofThird: Readonly<Record<string, string>> = {};

beforeAll(async () => {
  const settings = {
    'flotilla.remote.storage.encryption.keys': 'none',
    [URL_KEY]: URL,
    'flotilla.remote.segment.bytes': 4096,
    'flotilla.remote.segment.ms': '1s',
    'flotilla.remote.audit.interval.ms': 0,
    'log.retention.check.interval.ms': '1s',
  };
  world = await SimWorld.start({ settings, settingsOf: (broker) => (broker === 3 ? ofThird : {}) });
  store = world.cluster.stores.at(URL);
  orders = await world.createTopic('orders', { 'remote.storage.enable': 'true', 'segment.bytes': '4096', 'local.retention.bytes': '4096' });
  await send(40);
  await pass(10_000);
});
afterAll(() => world[Symbol.asyncDispose]());

const pass = (ms: number) => world.cluster.time.runUntil(() => false, ms);
const look = () => world.settle(world.client.admin.clusterHealth());
const configure = (set: Record<string, string>) => world.settle(world.client.admin.alterBrokerConfigs(undefined, { set }));

async function send(count: number): Promise<void> {
  for (let at = 0; at < count; at++) await world.send(orders, 'x'.repeat(1000));
}

/** Waits until the findings about the store are exactly these. */
async function untilFindings(kinds: readonly StoreFindingKind[], withinMs = 60_000) {
  for (let step = 0; ; step++) {
    const findings = (await look()).findings.filter(({ kind }) => STORE_FINDING_KINDS.some((each) => each === kind));
    if (findings.map(({ kind }) => kind).join() === kinds.join()) return findings;
    if (step === 30) throw new Error(`expected [${kinds}], got ${JSON.stringify(findings)}`);
    await pass(withinMs / 30);
  }
}

/** The sum over all brokers. */
async function metric(name: string, kind?: StoreFindingKind): Promise<number> {
  const observations = await world.settle(Promise.all(world.cluster.machines.map(({ broker }) => broker!.observe())));
  const row = metrics.find((each) => each.name === name)!;
  const samples = observations.flatMap(row.read);
  expect(new Set(samples.map(({ labels }) => Object.keys(labels).join())), name).toEqual(new Set([row.labels.join()]));
  return samples.filter(({ labels }) => labels.kind === kind).reduce((sum, { value }) => sum + Number(value), 0);
}

async function restartThird(settings: typeof ofThird): Promise<void> {
  ofThird = settings;
  world.cluster.kill(3);
  await world.settle(world.cluster.start(3));
  await world.settle(world.cluster.machine(3).broker!.ready(new AbortController().signal));
}

it('all views agree on the size of each tier, and ask the store nothing', async () => {
  const { admin } = world.client;
  const requests = { ...store.requests };
  const { sizeBytes, tiers, logStartOffset } = (await world.settle(admin.describeTopic('orders'))).partitions[0]!;
  const { localBytes, remoteBytes, localStartOffset } = tiers!;
  expect({ logStartOffset, ...tiers }).toMatchObject({ logStartOffset: 0, remoteEndOffset: 40, pendingBytes: 0, behindMs: 0 });
  expect(localStartOffset).toBeGreaterThan(30);
  expect(localBytes).toBeLessThan(10_000);
  expect(remoteBytes).toBeGreaterThan(40_000);
  expect(sizeBytes).toBe(localBytes + (remoteBytes / 40) * localStartOffset);
  expect([...(await world.settle(fetchPartitionSizes(admin, ['orders'], {}))).values()]).toMatchObject([{ bytes: localBytes }]);
  expect(await world.settle(admin.survey().then((survey) => survey.logs()))).toMatchObject([{ sizeBytes }]);
  const onDisks = await metric('flotilla_log_size_bytes');
  expect(await look()).toMatchObject({ status: 'healthy', store: { url: URL, localBytes: onDisks, remoteBytes, backupIntervalMs: 0 } });
  expect(await metric('flotilla_remote_size_bytes')).toBe(remoteBytes);
  expect(await metric('flotilla_remote_requests_total')).toBe(Object.values(requests).reduce((sum, count) => sum + count));
  for (const { name } of metrics) if (name.startsWith('flotilla_remote_')) expect(await metric(name)).toBeGreaterThanOrEqual(0);
  expect(store.requests).toEqual(requests);
});

it('the controller does not let a topic drop its tiering by mistake', async () => {
  const change = world.client.admin.alterTopicConfigs('orders', { remove: ['remote.storage.enable'] });
  await world.refused(change, 'INVALID_CONFIG', /turns tiered storage off/);
});

it("a topic's settings for tiers are described with their sources, and as having an effect", async () => {
  const { configs } = await world.settle(world.client.admin.describeConfigs({ topic: 'orders' }));
  const setting = (key: string) => configs.find((each) => each.key === key);
  expect(setting('remote.storage.enable')).toMatchObject({ value: 'true', source: 'topic', noEffect: undefined });
  expect(setting('local.retention.ms')).toMatchObject({ value: '-2', sourceKey: 'log.local.retention.ms', noEffect: undefined });
});

it('an outage shows with its cause and its backlog, and a broker still becomes ready', async () => {
  store.inject({ kind: 'down' });
  await restartThird({});
  await send(10);
  const [unusable, failing] = await untilFindings(['store-unusable', 'uploads-failing']);
  expect(unusable?.named).toContainEqual(expect.stringMatching(/^broker 3: A request .* has failed/));
  expect(failing).toMatchObject({ severity: 'degraded', count: 1, named: [expect.stringMatching(/^orders\/0: A request/)] });
  expect(failing?.message).toMatch(/10\.\d kB are not uploaded yet, and the fullest disk has .* free/);
  expect(await metric('flotilla_remote_problems', 'uploads-failing')).toBe(1);
  store.heal();
  await untilFindings([]);
});

it('a broker with another store, or with none, is named', async () => {
  await restartThird({ [URL_KEY]: 's3://sim/other' });
  await pass(20_000);
  expect((await untilFindings(['store-unusable']))[0]?.named[0]).toMatch(/Broker 3 does not write to the store/);
  await restartThird({ [URL_KEY]: '' });
  const [missing] = await untilFindings(['store-missing', 'store-unusable']);
  expect(missing?.named).toEqual(['broker 3 (orders/0 has records that are only in the store)']);
  await restartThird({});
  await untilFindings([]);
});

it('slow uploads are a notice until they catch up', async () => {
  await configure({ 'flotilla.remote.storage.timeout.ms': '1h' });
  store.inject({ kind: 'slow', delayMs: 330_000, requests: ['put'], keys: SEGMENTS });
  await send(10);
  await pass(280_000);
  await untilFindings([], 0);
  const [behind] = await untilFindings(['uploads-behind']);
  expect(behind).toMatchObject({ severity: 'notice', named: [expect.stringMatching(/^orders\/0 \(10\.\d kB, 5 minutes\)$/)] });
  expect(await metric('flotilla_remote_behind_seconds')).toBeGreaterThanOrEqual(300);
  store.heal();
  await untilFindings([]);
});

it('a lost object is reported until it is put back, or its records are deleted', async () => {
  await configure({ 'flotilla.remote.audit.interval.ms': '5s' });
  const key = store.keys(SEGMENTS)[1]!;
  const object = store.objects.get(key)!;
  store.objects.delete(key);
  const named = (await untilFindings(['objects-lost']))[0]!.named[0]!;
  expect(named).toMatch(/^orders\/0 on broker \d \(1 object, from offset \d+ to before \d+\)/);
  expect(named).toContain(key);
  store.objects.set(key, object);
  await untilFindings([]);
  store.objects.delete(key);
  await untilFindings(['objects-lost']);
  await world.settle(
    world.client.admin.deleteRecords([{ topic: 'orders', partition: 0, before: Number(/before (\d+)/.exec(named)?.[1]) }]),
  );
  await untilFindings([]);
});

it("the backup's age is shown, and a failing backup becomes late", async () => {
  await configure({ 'flotilla.backup.interval.ms': '10s' });
  await pass(30_000);
  await untilFindings([]);
  expect((await look()).store?.backupAgeMs).toBeLessThanOrEqual(10_000);
  store.inject({ kind: 'refused', requests: ['put'], keys: /backup/ });
  expect(await untilFindings(['backup-failing'])).toMatchObject([{ severity: 'notice', named: [expect.stringMatching(/refused/)] }]);
  expect(await untilFindings(['backup-late', 'backup-failing'], 90_000)).toMatchObject([
    { severity: 'degraded' },
    { severity: 'degraded' },
  ]);
  expect(await metric('flotilla_backup_age_seconds')).toBeGreaterThan(70);
  store.heal();
  await untilFindings([]);
});

it('a partition without a leader is stale in the backup', async () => {
  await world.settle(world.client.admin.createTopic({ name: 'single', partitions: 3, replicas: 1 }));
  await pass(15_000);
  world.cluster.kill(3);
  expect(await untilFindings(['backup-stale'])).toMatchObject([{ count: 1, named: [expect.stringMatching(/^single\/\d \(as of 20/)] }]);
  await restartThird({});
  await untilFindings([]);
});
