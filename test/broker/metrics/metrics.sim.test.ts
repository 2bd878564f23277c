/**
 * Tests the metrics of three production brokers in simulation. The numbers must match what is seen from outside, and labels must stay
 * within their limits.
 */
import { afterAll, beforeAll, expect, it } from 'vitest';
import type { Metric } from '../../../src/broker/metrics/metrics.ts';
import { MAX_TOPICS, OTHER_TOPICS, TotalsByTopic } from '../../../src/broker/partition/topic-totals.ts';
import { metrics } from '../../../src/features/catalog.ts';
import { SimWorld } from '../sim-world.ts';

let world: SimWorld;
beforeAll(async () => {
  world = await SimWorld.start({ settings: { 'offsets.topic.num.partitions': 3 } });
});
afterAll(() => world[Symbol.asyncDispose]());

const pass = (ms: number) => world.settle(new Promise<void>((resolve) => world.cluster.client('clock').environment.after(ms, resolve)));

/** Returns the value on each broker that is up, or 0 if it has none. */
async function read(name: string, labels: Readonly<Record<string, string>> = {}): Promise<number[]> {
  const { read } = metrics.find((metric) => metric.name === name) as Metric;
  const up = world.cluster.machines.flatMap(({ id, broker }) => (broker !== undefined && world.cluster.isUp(id) ? [broker] : []));
  const observed = await world.settle(Promise.all(up.map((broker) => broker.observe())));
  return observed.map((now) => {
    const sample = read(now).find((each) => Object.entries(labels).every(([label, value]) => each.labels[label] === value));
    return typeof sample?.value === 'number' ? sample.value : 0;
  });
}
/** Computed as in the alert FlotillaPartitionsLeaderless. */
const leaderless = async () => Math.max(...(await read('flotilla_partitions'))) - sum(await read('flotilla_partitions_led'));
const sum = (values: readonly number[]) => values.reduce((total, value) => total + value, 0);

it('the lag of a group counts partitions whose records are on other brokers, but no topic that its members have left', async () => {
  await world.settle(world.client.admin.createTopic({ name: 'spread', partitions: 3, replicas: 1 }));
  const producer = world.client.producer();
  await world.settle(
    Promise.all([0, 1, 2].flatMap((partition) => ['a', 'b', 'c'].map((value) => producer.send('spread', { partition, value })))),
  );
  const offsets = [0, 1, 2].map((partition) => ({ topic: 'spread', partition, offset: partition }));
  await world.settle(world.client.admin.groups.resetOffsets('billing', offsets));
  expect(sum(await read('flotilla_group_lag_records', { group: 'billing' }))).toBe(3 + 2 + 1);
  expect(sum(await read('flotilla_groups'))).toBe(1);
  expect(await read('flotilla_produced_records_total', { topic: 'spread' })).toEqual([3, 3, 3]);

  await world.settle(world.client.admin.createTopic({ name: 'other', partitions: 1 }));
  const member = world.client.subscribe('other', { group: 'billing' });
  await pass(4_000);
  expect(sum(await read('flotilla_group_lag_records', { group: 'billing' }))).toBe(0);
  await world.settle(member.close());
  await world.settle(world.client.admin.deleteTopic('other'));
});

it('while a broker is down, the others report under-replicated partitions and the fenced broker, until it returns', async () => {
  await world.settle(world.client.admin.createTopic({ name: 'orders', partitions: 6, replicas: 3 }));
  await pass(5_000);
  expect(sum(await read('flotilla_partitions_under_replicated'))).toBe(0);
  expect(await leaderless()).toBe(0);
  const elections = sum((await read('flotilla_elections_won_total')).slice(0, 2));
  world.cluster.kill(3);
  await pass(10_000);
  // The terms are orders, the group offsets and the metadata. The partition that was only on broker 3 has no leader.
  expect(sum(await read('flotilla_partitions_under_replicated'))).toBe(6 + 3 + 1);
  expect(await leaderless()).toBe(1);
  expect(await read('flotilla_brokers', { state: 'fenced' })).toEqual([1, 1]);
  expect(sum(await read('flotilla_elections_won_total'))).toBeGreaterThan(elections);
  expect(sum(await read('flotilla_controller_active'))).toBe(1);
  await world.settle(world.cluster.start(3));
  await pass(20_000);
  expect(sum(await read('flotilla_partitions_under_replicated'))).toBe(0);
  expect(await read('flotilla_replicas_leaderless')).toEqual([0, 0, 0]);
});

it('no figure of a lag counts markers or aborted records, and one metric has its age', async () => {
  const { admin } = world.client;
  await world.settle(admin.createTopic({ name: 'paid', partitions: 3, replicas: 1 }));
  const producer = world.client.producer({ transactionalId: 'payer' });
  const pay = (isAborted: boolean) =>
    producer.transaction(async (transaction) => {
      await Promise.all([0, 1, 2].map((partition) => transaction.send('paid', { partition, value: 'payment' })));
      if (isAborted) throw new Error('Aborted.');
    });
  for (const isAborted of [false, true, false, true]) await world.settle(pay(isAborted).catch(() => undefined));
  await pass(20_000);
  const figuresAt = async (offset: number) => {
    const offsets = [0, 1, 2].map((partition) => ({ topic: 'paid', partition, offset }));
    await world.settle(admin.groups.resetOffsets('books', offsets));
    return {
      sdk: sum((await world.settle(admin.groups.lag('books'))).map(({ lag }) => lag ?? Number.NaN)),
      metric: sum(await read('flotilla_group_lag_records', { group: 'books' })),
      isLate: sum(await read('flotilla_group_lag_seconds', { group: 'books' })) > 20,
    };
  };
  expect(await figuresAt(0)).toEqual({ sdk: 6, metric: 6, isLate: true });
  expect(await figuresAt(1)).toEqual({ sdk: 3, metric: 3, isLate: true });
  expect(await figuresAt(5)).toEqual({ sdk: 0, metric: 0, isLate: false });
  await world.settle(admin.deleteTopic('paid'));
});

it('a listener has one expiry time, which is the earliest in its chain', async () => {
  const now = await world.settle(world.cluster.machines[0]!.broker!.observe());
  const own = {
    listener: 'SSL',
    subject: 'CN=broker',
    notAfterMs: 5_000,
    isAuthority: false,
    neededBy: 'listener',
    problem: undefined,
  } as const;
  const authority = { ...own, subject: 'CN=authority', notAfterMs: 3_000, isAuthority: true };
  const unrelated = { ...authority, notAfterMs: 1_000, neededBy: 'clients' } as const;
  const other = { ...own, listener: 'OTHER' };
  const metric = metrics.find(({ name }) => name === 'flotilla_certificate_expiry_timestamp_seconds');
  expect(metric?.read({ ...now, certificates: [own, authority, unrelated, other] })).toEqual([
    { labels: { listener: 'SSL' }, value: 3 },
    { labels: { listener: 'OTHER' }, value: 5 },
  ]);
});

it('topics have their own totals up to a limit, the rest share one, and deleted topics free their slots', () => {
  const deleted = new Set<string>();
  const totals = new TotalsByTopic((topic) => !deleted.has(topic));
  for (let i = 0; i < MAX_TOPICS + 50; i++) totals.of(`topic-${i}`).producedBytes += 1;
  expect(totals.all()).toHaveLength(MAX_TOPICS + 1);
  expect(totals.of('one-more')).toMatchObject({ topic: OTHER_TOPICS, producedBytes: 50 });
  deleted.add('topic-7');
  expect(totals.of('one-more')).toMatchObject({ topic: 'one-more', producedBytes: 0 });
  expect(totals.all()).toHaveLength(MAX_TOPICS + 1);
});
