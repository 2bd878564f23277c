import { setTimeout as delay } from 'node:timers/promises';
import { type Client, defineTopic, json, type ScheduleSpec, string } from 'flotilla/client';
import { jsonSchema } from 'flotilla/client/schemas';
import { simulate, type TestCluster } from 'flotilla/testing';
import { afterEach, expect, test, vi } from 'vitest';
import { FlotillaError } from '../../src/base/errors.ts';
import { BatchValidator } from '../../src/broker/operations/produce/batch-validator.ts';
import { TICKS_PRODUCER_ID } from '../../src/broker/partition/producer-state.ts';
import { ChangeWriter } from '../../src/features/queues/change-writer.ts';
import { MAX_SCHEDULES } from '../../src/features/schedules/edits.ts';
import { BatchBuilder } from '../../src/record/builder.ts';
import { RUNS_VARIANTS } from '../variants.ts';
import { series, ticksIn } from './ticks.ts';

const YEAR_MS = 365 * 86_400_000;

afterEach(() => void vi.restoreAllMocks());

function sceneOf(cluster: TestCluster, client: Client) {
  const { admin } = client;
  const times = async (name = 'beat') => (await ticksIn(cluster)).filter((tick) => tick.name === name).map(({ timeMs }) => timeMs);
  return {
    cluster,
    client,
    admin,
    schedules: admin.schedules,
    times,
    set: (spec: Partial<ScheduleSpec> = {}, name = 'beat') => admin.schedules.set('jobs', name, { everyMs: 1_000, value: 'v', ...spec }),
    skew: (ms: number) => {
      for (const { environment } of cluster.world.machines) environment!.wallSkewMs = ms;
    },
    /** Pauses the schedule, and checks that it has sent each tick until now once. */
    expectWhole: async (firstMs: number | undefined, name = 'beat') => {
      const nowMs = Date.now();
      const { lastTickAt, sent, skipped } = await admin.schedules.pause('jobs', name);
      const expected = series(firstMs, lastTickAt);
      expect(lastTickAt).toBeGreaterThan(nowMs - 1_000);
      expect([await times(name), sent, skipped]).toEqual([expected, expected.length, 0]);
    },
  };
}

function scenario(title: string, run: (scene: ReturnType<typeof sceneOf>) => Promise<void>, brokers = 1): void {
  test(title, async () => {
    const options = { seeds: 1, faults: [], brokers, topics: [{ name: 'jobs', partitions: 2 }] };
    await simulate(options, async (cluster) => run(sceneOf(cluster, await cluster.client())));
  });
}

scenario('setting a schedule again, or creating it again, neither repeats nor moves a tick', async (scene) => {
  const { set, schedules, times, expectWhole, skew } = scene;
  const { nextTickAt } = await set();
  for (let round = 0; round < 8; round++) await Promise.all([set(), set({ value: `${round}` }), set(), delay(499)]);
  await delay(1_000 - (Date.now() % 1_000));
  await set({ everyMs: undefined, cron: '* * * * * *' });
  await delay(2_000);
  await expectWhole(nextTickAt);
  const before = await times();
  expect(await set()).toMatchObject({ isPaused: true, nextTickAt: undefined });
  await delay(3_000);
  const resumed = await schedules.resume('jobs', 'beat');
  await delay(resumed.nextTickAt! - Date.now());
  await schedules.delete('jobs', 'beat');
  await expect(schedules.delete('jobs', 'beat')).rejects.toMatchObject({ code: 'RESOURCE_NOT_FOUND' });
  skew(-240);
  expect(await set()).toMatchObject({ nextTickAt: resumed.nextTickAt! + 1_000, sent: 0 });
  expect(await times()).toEqual([...before, resumed.nextTickAt]);
});

scenario("a typed record goes to a producer's partition as the topic grows, and ends with the topic", async (scene) => {
  const { cluster, client, admin, schedules } = scene;
  const jobs = defineTopic('jobs', { key: string(), value: json<{ id: number }>() });
  const record = { key: 'a', value: { id: 1 }, headers: { kind: 'report' } };
  await schedules.set(jobs, 'beat', { everyMs: 1_000, ...record });
  await delay(1_500);
  await admin.createPartitions('jobs', 7);
  await delay(2_000);
  const { partition } = await client.producer().send(jobs, record);
  const ticks = await ticksIn(cluster);
  expect(ticks.at(-1)).toMatchObject({ ...record, value: '{"id":1}', partition });
  expect(ticks[0]!.partition).not.toBe(partition);
  await admin.deleteTopic('jobs');
  await expect(schedules.describe(jobs, 'beat')).rejects.toMatchObject({ code: 'UNKNOWN_TOPIC_OR_PARTITION' });
  await admin.createTopic({ name: 'jobs' });
  await delay(2_000);
  expect([await schedules.list(), await ticksIn(cluster)]).toEqual([[], []]);
});

scenario('a deletion succeeds although its first answer is lost', async ({ cluster, schedules, set }) => {
  const { network } = cluster.world;
  await set();
  const arrived = Promise.withResolvers<[string, string]>();
  network.onMessage = (from, to, method) => {
    if (!method.endsWith('ChangeSchedule')) return;
    network.onMessage = undefined;
    network.block(to, from);
    arrived.resolve([from, to]);
  };
  const deleted = schedules.delete('jobs', 'beat');
  const hosts = await arrived.promise;
  await delay(500);
  network.reset(...hosts);
  network.heal();
  await deleted;
  expect(await schedules.list()).toEqual([]);
});

scenario("a client's first call about a topic outlasts an outage of all brokers", async ({ cluster, set }) => {
  const { network, machines } = cluster.world;
  await set();
  const { admin } = await cluster.client();
  const rejoins = machines.map(({ host }) => network.isolate(host));
  const described = admin.schedules.describe('jobs', 'beat', { timeoutMs: 120_000 });
  await Promise.race([delay(40_000), described]);
  for (const rejoin of rejoins) rejoin();
  expect(await described).toMatchObject({ name: 'beat' });
});

scenario('after an outage, each schedule follows its setting, and skipped ticks are a finding', async (scene) => {
  const { cluster, admin, set, schedules } = scene;
  const everyMs = 100_000;
  for (const missed of ['all', 'latest', 'skip'] as const) await set({ everyMs, missed }, missed);
  cluster.kill(1);
  await delay(3 * everyMs - (Date.now() % everyMs) + 70_000);
  await cluster.restart(1);
  await delay(2_000);
  expect((await ticksIn(cluster)).map(({ name }) => name).sort()).toEqual(['all', 'all', 'all', 'latest']);
  expect((await schedules.list()).map(({ skipped }) => skipped)).toEqual([0, 2, 3]);
  const [finding] = await admin.flows.findings();
  expect(finding).toMatchObject({ kind: 'schedule-missed', count: 5, component: { type: 'schedule', name: 'jobs' } });
  await admin.flows.markSeen({ ...finding!.component, kind: finding!.kind, count: 5, series: finding!.series! });
  expect(await admin.flows.findings()).toEqual([]);
});

scenario('a clock that is a year ahead, twice, neither silences a schedule nor repeats a tick', async ({ set, skew, times }) => {
  await set({ everyMs: 10_000 });
  const startMs = Date.now();
  for (let round = 0; round < 2; round++) {
    skew(YEAR_MS - (Date.now() - startMs));
    await delay(75_000 + round * 20_000);
    skew(0);
    await delay(75_000);
    expect(await times()).toContain(Math.floor((Date.now() - 1_000) / 10_000) * 10_000);
  }
  const all = await times();
  expect(all.at(-1)).toBeGreaterThan(startMs + YEAR_MS);
  expect(all).toEqual([...new Set(all)]);
});

scenario('a clock that is a year behind is a problem, and the schedule catches up afterwards', async ({ set, skew, schedules, times }) => {
  const { nextTickAt } = await set({ everyMs: 10_000, missed: 'all' });
  skew(-YEAR_MS);
  await delay(75_000);
  expect((await schedules.describe('jobs', 'beat')).problem).toContain('Correct the clock');
  skew(0);
  await delay(65_000);
  const { lastTickAt } = await schedules.pause('jobs', 'beat');
  expect(await times()).toEqual(series(nextTickAt, lastTickAt, 10_000));
});

for (const configs of [
  { 'cleanup.policy': 'compact' },
  { 'max.message.bytes': '1024' },
  { 'flotilla.schema.validation': 'payload' },
] as const) {
  scenario(`a record that ${Object.keys(configs)} refuses waits as a finding, and holds up no other`, async (scene) => {
    const { admin, set, schedules, expectWhole } = scene;
    const jobs = defineTopic('jobs', { key: string(), value: jsonSchema<number>({ type: 'number' }) });
    const bad = await set({ value: 'x'.repeat(2_000) }, 'bad');
    // With this key, both share a partition.
    const good = await schedules.set(jobs, 'beat', { everyMs: 1_000, key: 'bad', value: 1 });
    await admin.alterTopicConfigs('jobs', { set: configs });
    await expect(set({ value: 'x'.repeat(2_000) }, 'new')).rejects.toThrow(Object.keys(configs)[0]);
    await delay(4_000);
    const detail = expect.stringMatching(`^bad: .*${Object.keys(configs)}`);
    expect(await admin.flows.findings()).toMatchObject([{ kind: 'schedule-blocked', count: 1, detail }]);
    await expectWhole(good.nextTickAt);
    await admin.alterTopicConfigs('jobs', { remove: Object.keys(configs) });
    await delay(7_000);
    await expectWhole(bad.nextTickAt, 'bad');
  });
}

scenario('ticks wait for a full disk', async ({ cluster, set, schedules, expectWhole }) => {
  const { nextTickAt } = await set({ missed: 'all' });
  const free = cluster.world.machine(1).disk.fill(8 << 20);
  await cluster.until(async () => expect((await schedules.describe('jobs', 'beat')).problem).toMatch(/takes no ticks.*disk/), '60s');
  free();
  await delay(20_000);
  await expectWhole(nextTickAt);
});

scenario('a schedule outlasts the deletion of all records and a restart', async ({ cluster, admin, set, schedules }) => {
  await set({ everyMs: undefined, cron: '@yearly' }, 'yearly');
  const { nextTickAt } = await set({ everyMs: 40_000, key: 'a' });
  await delay(nextTickAt! + 1_000 - Date.now());
  const before = await schedules.list();
  await admin.deleteRecords([0, 1].map((partition) => ({ topic: 'jobs', partition, before: 'end' as const })));
  await delay(5_000);
  cluster.kill(1);
  await cluster.restart(1);
  await delay(2_000);
  expect([before[0]?.sent, await schedules.list(), await ticksIn(cluster)]).toEqual([1, before, []]);
});

const { produce } = BatchValidator.prototype;

for (const hasFailover of [false, true]) {
  scenario(
    `a batch that a mock delays past its timeout is refused (failover: ${hasFailover})`,
    async ({ admin, set, expectWhole }) => {
      const outcome = Promise.withResolvers<unknown>();
      vi.spyOn(BatchValidator.prototype, 'produce').mockImplementationOnce(async function (this: BatchValidator, ...call) {
        const leader = (await admin.describeTopic('jobs')).partitions[0]!.leader!;
        if (hasFailover) await admin.transferLeader('jobs', 0, (leader % 3) + 1);
        await delay(6_500);
        if (hasFailover) await admin.transferLeader('jobs', 0, leader);
        const result = produce.apply(this, call);
        result.then(outcome.resolve, outcome.resolve);
        return result;
      });
      const { nextTickAt } = await set({ key: 'a' });
      expect(await outcome.promise).toMatchObject({ code: hasFailover ? 'FENCED_LEADER_EPOCH' : 'PRODUCER_FENCED' });
      await expectWhole(nextTickAt);
    },
    hasFailover ? 3 : 1,
  );
}

scenario(
  'a batch is not sent again if a mock kills the broker between its commit and the answer',
  async ({ cluster, set, expectWhole }) => {
    vi.spyOn(BatchValidator.prototype, 'produce').mockImplementationOnce(async function (this: BatchValidator, ...call) {
      await produce.apply(this, call);
      cluster.kill(1);
      return new Promise(() => {});
    });
    const { nextTickAt } = await set();
    await delay(3_000);
    await cluster.restart(1);
    await expectWhole(nextTickAt);
  },
);

scenario("ticks wait for their owner's quota", async ({ admin, set, schedules, expectWhole }) => {
  const entity = { user: 'ANONYMOUS' };
  await admin.quotas.alter(entity, { set: { producer_byte_rate: 1_000 } });
  const { nextTickAt } = await set({ value: 'x'.repeat(20_000) });
  await delay(15_000);
  expect(await schedules.describe('jobs', 'beat')).toMatchObject({ sent: 1, problem: expect.stringContaining('producer_byte_rate') });
  await admin.quotas.alter(entity, { remove: ['producer_byte_rate'] });
  await delay(2_000);
  await expectWhole(nextTickAt);
});

scenario('a tick that a mock refuses counts as skipped if a pause comes while that is being committed', async ({ set, schedules }) => {
  const { write } = ChangeWriter.prototype;
  const pausing = Promise.withResolvers<unknown>();
  vi.spyOn(BatchValidator.prototype, 'produce').mockRejectedValue(new FlotillaError('NOT_ENOUGH_REPLICAS', 'A mock.'));
  vi.spyOn(ChangeWriter.prototype, 'write').mockImplementation(async function (this: ChangeWriter, change, weight) {
    await write.call(this, change, weight);
    if (change.type === 'ticksSettled') await schedules.pause('jobs', 'beat').then(pausing.resolve);
  });
  await set({ everyMs: 10_000 });
  expect(await pausing.promise).toMatchObject({ sent: 0, skipped: 1 });
});

scenario('a batch in doubt is not sent again after compaction has removed it', async (scene) => {
  const { cluster, client, admin, set, schedules, times } = scene;
  await admin.alterBrokerConfigs(undefined, { set: { 'log.cleaner.backoff.ms': '500' } });
  const appended = Promise.withResolvers<unknown>();
  vi.spyOn(BatchValidator.prototype, 'produce').mockImplementationOnce(function (this: BatchValidator, ...call) {
    appended.resolve(produce.apply(this, call));
    return new Promise(() => {});
  });
  await set({ everyMs: 20_000, key: 'a' });
  await appended.promise;
  await admin.alterTopicConfigs('jobs', { set: { 'cleanup.policy': 'compact', 'segment.ms': '1s', 'min.cleanable.dirty.ratio': '0' } });
  for (let round = 0; round < 8; round++) await Promise.all([client.producer().send('jobs', { key: 'a', value: 'newer' }), delay(500)]);
  expect([await times(), (await schedules.describe('jobs', 'beat')).sent]).toEqual([[], 0]);
  await admin.alterTopicConfigs('jobs', { set: { 'cleanup.policy': 'delete' } });
  cluster.kill(1);
  await cluster.restart(1);
  await delay(2_000);
  expect([await times(), (await schedules.describe('jobs', 'beat')).sent]).toEqual([[], 1]);
});

scenario('a producer cannot use the id of ticks', async ({ cluster }) => {
  const { broker } = await cluster.world.machine(1).operations!;
  const builder = new BatchBuilder({ crc32c: broker.crc32c });
  builder.append(null, null, [], Date.now());
  builder.setProducer(TICKS_PRODUCER_ID, 0, 0);
  const partition = broker.partitions.find(broker.partitions.topicIdOf('jobs'), 0);
  const options = { acks: 'quorum', leaderEpoch: 0, deadlineMs: Number.POSITIVE_INFINITY } as const;
  await expect(partition.produce(builder.build(), options)).rejects.toThrow('the producer id of schedules');
});

scenario('wrong input is refused', async ({ set, schedules, admin }) => {
  await expect(set({ tz: 'Europe/Berlin' } as object)).rejects.toThrow('timeZone');
  await expect(set({ cron: '@daily' })).rejects.toThrow('one of the two');
  await expect(set({ headers: { 'flotilla-job-id': 'x' } })).rejects.toMatchObject({ code: 'INVALID_RECORD' });
  await expect(set({ value: 'x'.repeat(70_000) })).rejects.toMatchObject({ code: 'MESSAGE_TOO_LARGE' });
  for (const name of ['..', 'a\nb', 'x'.repeat(201)]) await expect(set({}, name)).rejects.toThrow('cannot have the name');
  await admin.createTopic({ name: '__flotilla_own' });
  await expect(schedules.set('__flotilla_own', 'beat', { cron: '@daily', value: '' })).rejects.toThrow('internal topic');
  expect(await schedules.list()).toEqual([]);
});

for (const [bytes, limit] of [[65_000, 258], ...(RUNS_VARIANTS ? [[0, MAX_SCHEDULES] as const] : [])] as const) {
  scenario(`a topic takes ${limit} schedules of ${bytes} bytes, also from concurrent calls`, async ({ set, schedules }) => {
    const spec = { everyMs: YEAR_MS, value: new Uint8Array(bytes) };
    const refusals = new Set<string>();
    for (let from = 0; from <= limit; from += 300)
      await Promise.all(Array.from({ length: 300 }, (_, at) => set(spec, `${from + at}`).catch(({ code }) => refusals.add(code))));
    const all = await schedules.list();
    expect([all.length, ...refusals]).toEqual([limit, 'POLICY_VIOLATION']);
    await schedules.delete('jobs', all[0]!.name);
    await set(spec);
  });
}
