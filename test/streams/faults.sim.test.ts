/** Instances and brokers are killed, frozen, cut off, added and removed, and local state is deleted. The results must not show it. */
import { expect, it } from 'vitest';
import { defineTopic, json, string, type Topic } from '../../src/client/index.ts';
import { defineStreams, session, type Table, tumbling, type Windowed } from '../../src/streams/index.ts';
import { type SeededRandom, simulate, type TestCluster } from '../../src/testing/index.ts';
import { seeds } from '../seeds.ts';
import { further } from '../variants.ts';
import { collect } from './collect.ts';
import { Instances } from './instances.ts';

const topicOf = (name: string) => defineTopic(name, { key: string(), value: json<number>() });
const [events, orders, users, views, clicks, parts, makers] = ['events', 'orders', 'users', 'views', 'clicks', 'parts', 'makers'].map(
  topicOf,
) as [Numbers, Numbers, Numbers, Numbers, Numbers, Numbers, Numbers];
type Numbers = ReturnType<typeof topicOf>;
const out = defineTopic('out', { key: string(), value: json() });
/** `orders` and `users` differ, so one of them is copied. */
const PARTITIONS: Record<string, number> = { events: 3, orders: 3, users: 2, views: 2, clicks: 2, parts: 2, makers: 1, out: 2 };
const KEYS = Array.from({ length: 12 }, (_, at) => `k${at}`);
const IDS = [1, 2, 3];
const SESSION_MS = 2_000;
const REPEATED_FAULTS = further(2);
const sleep = (ms: number) => new Promise((resolve) => setTimeout(resolve, ms));

/** Each output key begins with the name of its result, and has its records in an order that no timing changes. */
function define(call: (value: number) => Promise<number>) {
  return defineStreams('app', (from) => {
    const named = (name: string) => (_: unknown, key: string) => `${name} ${key}`;
    const windows = (name: string, table: Table<Windowed<string>, number>) =>
      table
        .toStream()
        .map((value, { key, start, end }) => ({ key: `${name} ${key}`, value: [start, end, value] }))
        .to(out);
    const grouped = from.stream(events).groupByKey();
    const counts = grouped.count('counts');
    counts.toStream().selectKey(named('count')).to(out);
    windows(
      'window',
      grouped.window(tumbling(1000, { grace: 200 })).reduce('windows', (a, b) => a + b, { emit: 'final' }),
    );
    windows('session', grouped.window(session(600, { grace: 200 })).count('sessions', { emit: 'final' }));
    from
      .stream(events)
      .groupBy((value) => `r${value % 5}`)
      .count('regrouped')
      .toStream()
      .selectKey(named('regrouped'))
      .to(out);
    from
      .stream(orders)
      .join('with-user', from.table(users), (order, user) => order * 100 + user)
      .mapAsync('called', call, { concurrency: 3 })
      .selectKey(named('order'))
      .to(out);
    from
      .stream(views)
      .join('pairs', from.stream(clicks), (view, click) => `${view} ${click}`, { within: 500, grace: '1d' })
      .selectKey((pair) => `pair ${pair}`)
      .to(out);
    const made = from.table(parts).join('made', from.table(makers), (part, maker) => [part, maker], { on: (part) => `k${part % 4}` });
    return { counts, made };
  });
}

const undisturbed = define(async (value) => -value);
const disturbed = define((value) => sleep(value % 150).then(() => -value));
type Sent = { readonly topic: Topic<string, string, number>; readonly key: string; readonly value: number; readonly timestamp: number };

function byKey(records: readonly { readonly key: string | null; readonly value: unknown }[]): Record<string, unknown[]> {
  const found: Record<string, unknown[]> = {};
  for (const { key, value } of records) found[key!] = [...(found[key!] ?? []), value];
  return found;
}

function faultsOf(cluster: TestCluster, instances: Instances<unknown>): ((id: number, ms: number) => Promise<unknown>)[] {
  const restart = (id: number, ms: number) => sleep(ms).then(() => cluster.until(() => instances.start(id), '3m'));
  const kill = (id: number, ms: number, wipes: boolean) => {
    instances.kill(id);
    if (wipes) instances.wipe(id);
    return restart(id, ms);
  };
  return [
    (id, ms) => kill(id, ms, false),
    (id, ms) => kill(id, ms, true),
    (_, ms) => Promise.all(IDS.map((id) => kill(id, ms, id === 1))),
    (id, ms) => instances.stop(id).then(() => restart(id, ms)),
    // The next fault comes while the instance is still frozen, so that it wakes up in another world.
    async (id, ms) => instances.freeze(id, 2 * ms),
    async (id, ms) => void setTimeout(instances.cutOff(id), 2 * ms),
  ];
}

async function scenario(cluster: TestCluster, random: SeededRandom): Promise<void> {
  const producer = (await cluster.client()).producer({ deliveryTimeoutMs: 600_000 });
  const sent: Sent[] = [];
  const send = ({ topic, ...record }: Sent) => {
    sent.push({ topic, ...record });
    return producer.send(topic, record);
  };
  await Promise.all(KEYS.slice(1).map((key, value) => send({ topic: users, key, value, timestamp: 0 })));
  using instances = new Instances(cluster, disturbed, { sessionTimeout: SESSION_MS, standbys: random.below(2), commitInterval: 250 });
  for (const id of IDS) await cluster.until(() => instances.start(id), '3m');
  let now = 1_000;
  const feed = setInterval(() => {
    now += 100;
    for (const topic of [events, events, orders, random.pick([views, clicks]), random.pick([parts, makers])])
      void send({ topic, key: random.pick(KEYS), value: sent.length, timestamp: now - random.below(random.chance(0.8) ? 1 : 900) });
  }, 200);
  const seen = new Map<string, number>();
  const faults = faultsOf(cluster, instances);
  const untried = [...faults];
  for (let round = 0; round < faults.length + REPEATED_FAULTS; round++) {
    // Each fault runs once before any repeats.
    const fault = untried.splice(random.below(untried.length), 1)[0] ?? random.pick(faults);
    await fault(random.pick(IDS), random.below(2 * SESSION_MS));
    await sleep(random.below(SESSION_MS));
    const key = random.pick(KEYS.slice(0, 2));
    const count = (await instances.get(random.pick(IDS)).stores.counts.get(key, { timeoutMs: 180_000 })) ?? 0;
    expect(count, `the count of ${key} went back`).toBeGreaterThanOrEqual(seen.get(key) ?? 0);
    seen.set(key, count);
  }
  clearInterval(feed);
  await Promise.all(KEYS.map((key) => send({ topic: events, key, value: 0, timestamp: now + 60_000 })));
  await producer.flush();

  const driver = undisturbed.test({ partitions: PARTITIONS });
  for (const { topic, ...record } of sent) driver.send(topic, record);
  await driver.settled();
  const expected = byKey(driver.read(out));
  expect(new Set(Object.keys(expected).map((key) => key.split(' ')[0])).size).toBe(6);
  const count = Object.values(expected).flat().length;
  await cluster.until(async () => expect((await cluster.records('out')).length).toBeGreaterThanOrEqual(count), '3m');
  await sleep(3_000);
  expect(byKey((await cluster.records('out')).map(({ key, value }) => ({ key, value: JSON.parse(value!) })))).toEqual(expected);
  const made = await collect(driver.stores.made.range());
  await cluster.until(async () => expect(await collect(instances.get(1).stores.made.range())).toEqual(made), '3m');
  expect(instances.failures).toEqual([]);
}

it.each(seeds([1], Number(process.env['STREAMS_SEEDS'] ?? further(1))))(
  'counts, windows and joins are those of an undisturbed run (seed %i)',
  async (seed) => {
    const topics = Object.entries(PARTITIONS).map(([name, partitions]) => ({ name, partitions }));
    const { faults } = await simulate({ seeds: [seed], topics, within: '20m' }, scenario);
    expect(faults).toBeGreaterThan(0);
  },
);
