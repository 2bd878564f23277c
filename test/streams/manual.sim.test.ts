/** The manual's examples start on a backlog in several partitions, with their defaults, and must equal a batch computation. */
import { expect, test } from 'vitest';
import { fraud } from '../../examples/streams/fraud.ts';
import { shipping } from '../../examples/streams/shipping.ts';
import { defineTopic, json, string } from '../../src/client/index.ts';
import { defineStreams, type Stream, type StreamsApplication, type StreamsInstance, tumbling } from '../../src/streams/index.ts';
import { type SeededRandom, simulate, type TestCluster } from '../../src/testing/index.ts';
import { collect } from './collect.ts';
import { Instances } from './instances.ts';
import { evaluate, exampleOf, HOUR, historyOf, MINUTE, totalsOf, windowStart } from './manual.ts';

interface Event {
  readonly key: string;
  readonly value: unknown;
  readonly timestamp: number;
}

type WindowCounts = typeof shipping extends StreamsApplication<infer Tables extends { perHour: unknown }> ? Tables['perHour'] : never;

const settings = { 'offsets.topic.num.partitions': 1, 'transaction.state.log.num.partitions': 1 };
const sleep = (ms: number) => new Promise((resolve) => setTimeout(resolve, ms));
const topicOf = (name: string) => defineTopic(name, { key: string(), value: json<unknown>() });
const linesOf = (records: readonly Omit<Event, 'timestamp'>[]) => records.map(({ key, value }) => `${key} ${JSON.stringify(value)}`).sort();
const linesIn = async (cluster: TestCluster, topic: string) =>
  (await cluster.records(topic)).map(({ key, value }) => `${key} ${value}`).sort();

async function withCluster(scenario: (cluster: TestCluster, random: SeededRandom) => Promise<void>): Promise<void> {
  await simulate({ seeds: [1], brokers: 1, faults: [], settings }, scenario);
}

/** Puts a guide's example between the topics `input` and `out`. */
function applicationOf(page: string, input: string, scope: Record<string, unknown> = {}) {
  const code = exampleOf(`docs/streams/${page}.md`, `${input}.`);
  return defineStreams('step', (from) =>
    evaluate<Stream<string, unknown>>(`return ${code}`, { ...scope, [input]: from.stream(topicOf(input)) }).to(topicOf('out')),
  );
}

/** Fills the topics, starts two instances, and checks the results once they have read everything. */
async function catchUp<Tables>(
  cluster: TestCluster,
  application: StreamsApplication<Tables>,
  topics: Record<string, readonly Event[]>,
  check: (stores: StreamsInstance<Tables>['stores']) => Promise<void>,
): Promise<void> {
  const client = await cluster.client();
  const producer = client.producer();
  for (const [name, records] of Object.entries(topics)) {
    await client.admin.createTopic({ name, partitions: 4 });
    const topic = topicOf(name);
    await Promise.all(records.map((record) => producer.send(topic, record)));
  }
  using instances = new Instances(cluster, application);
  const running = await Promise.all([instances.start(1), instances.start(2)]);
  await cluster.until(async () => {
    await sleep(3_000);
    expect(instances.failures).toEqual([]);
    expect(running.flatMap(({ tasks }) => tasks).filter(({ lag, waitingFor }) => lag !== 0 || waitingFor)).toEqual([]);
    await check(running[0].stores);
  }, '20s');
  expect(instances.logged('streams.record-late')).toEqual([]);
}

function countsOf(windows: readonly { key: string; start: number; value: number }[]): Record<string, number> {
  return Object.fromEntries(windows.map(({ key, start, value }) => [`${key} ${start}`, value]));
}

/** Splits each key's records where two are more than the gap apart. */
function sessionsOf<Each extends Event>(records: readonly Each[], gapMs: number): Each[][] {
  const sessions: Each[][] = [];
  for (const own of Map.groupBy(records, ({ key }) => key).values()) {
    for (const [at, record] of own.entries()) {
      if (at === 0 || record.timestamp - own[at - 1]!.timestamp > gapMs) sessions.push([]);
      sessions.at(-1)!.push(record);
    }
  }
  return sessions;
}

test('the first example counts every click', () =>
  withCluster(async (cluster, random) => {
    // The rest of the example connects to a real cluster.
    const [definition] = exampleOf('docs/streams.md', 'defineStreams')
      .replace(/^import .*$/gm, '')
      .split('await using');
    const scope = { defineTopic, json, string, defineStreams, tumbling };
    const app = evaluate<StreamsApplication<{ perMinute: WindowCounts }>>(`${definition} return app;`, scope);
    const clicks = historyOf(3_000, 50 * MINUTE, () => ({ key: `user-${random.below(100)}`, value: { page: `/${random.below(7)}` } }));
    const expected = totalsOf(clicks, ({ value, timestamp }) => `${value.page} ${windowStart(timestamp, MINUTE)}`);
    await catchUp(cluster, app, { clicks }, async ({ perMinute }) => expect(countsOf(await collect(perMinute.range()))).toEqual(expected));
  }));

test('the shipment service writes to the address that a customer had at the time, and knows each parcel', () =>
  withCluster(async (cluster, random) => {
    const customers = historyOf(200, 20 * HOUR, (at) => ({ key: `customer-${at % 20}`, value: { email: `${at}@example.com` } }));
    const shipments = historyOf(500, 20 * HOUR, (at) => {
      const parcel = random.below(40);
      return { key: `parcel-${parcel}`, value: { customerId: `customer-${parcel % 20}`, status: `at stop ${at}` } };
    });
    const notifications = shipments.map(({ key, value, timestamp }) => {
      const versions = customers.filter((row) => row.key === value.customerId);
      // A shipment that is older than every address gets the current one.
      const customer = versions.findLast((row) => row.timestamp <= timestamp) ?? versions.at(-1)!;
      return { key: customer.key, value: { email: customer.value.email, text: `${key} is ${value.status}` } };
    });
    const newest = [...new Map(shipments.map((shipment) => [shipment.key, shipment])).values()];
    const hourly = totalsOf(shipments, ({ key, timestamp }) => `${key} ${windowStart(timestamp, HOUR)}`);
    await catchUp(cluster, shipping, { customers, shipments, notifications: [] }, async ({ latest, perHour }) => {
      expect(await linesIn(cluster, 'notifications')).toEqual(linesOf(notifications));
      expect(linesOf(await collect(latest.range()))).toEqual(linesOf(newest));
      expect(countsOf(await collect(perHour.range()))).toEqual(hourly);
    });
  }));

test.each(['its card', 'chance'])('the fraud tutorial finds each spree, if %s decides the partition of a payment', (placement) =>
  withCluster(async (cluster, random) => {
    const history = historyOf(600, 10 * HOUR, () => ({
      key: `card-${random.below(12)}`,
      city: random.pick(['Oslo', 'Lima', 'Pune', 'Rome']),
    }));
    // Each card pays once more, which closes its last spree.
    const closing = Array.from(new Set(history.map(({ key }) => key)), (key) => ({ key, city: 'Oslo', timestamp: Date.now() }));
    const payments = [...history.slice(0, -20), ...closing].map(({ key, city, timestamp }) => ({
      key,
      value: { city, cents: random.below(10_000), at: timestamp },
      timestamp,
      partition: placement === 'chance' ? random.below(4) : undefined,
    }));
    const alerts = sessionsOf(payments, 10 * MINUTE).flatMap((spree) => {
      const cities = [...new Set(spree.map(({ value }) => value.city))];
      const cents = spree.reduce((sum, { value }) => sum + value.cents, 0);
      return cities.length < 3
        ? []
        : { key: spree[0]!.key, value: { cities, cents, from: spree[0]!.timestamp, to: spree.at(-1)!.timestamp } };
    });
    expect(alerts.length).toBeGreaterThan(20);
    await catchUp(cluster, fraud, { payments, alerts: [], 'late-payments': [] }, async () => {
      expect(await linesIn(cluster, 'alerts')).toEqual(linesOf(alerts));
      expect(await linesIn(cluster, 'late-payments')).toEqual([]);
    });
  }),
);

test('the async call prices each order once', () =>
  withCluster(async (cluster, random) => {
    const mockLookUp = ({ item }: { item: number }) => sleep(random.below(20)).then(() => 3 * item);
    const orders = historyOf(300, HOUR, (item) => ({ key: `customer-${random.below(30)}`, value: { item } }));
    const priced = orders.map(({ key, value }) => ({ key, value: { ...value, price: 3 * value.item } }));
    await catchUp(cluster, applicationOf('async-calls', 'orders', { lookUpPrice: mockLookUp }), { orders, out: [] }, async () =>
      expect(await linesIn(cluster, 'out')).toEqual(linesOf(priced)),
    );
  }));

test('the processor reports each silence of a minute', () =>
  withCluster(async (cluster, random) => {
    const history = historyOf(500, HOUR, () => ({ key: `device-${random.below(12)}`, value: 'alive' }));
    // Each device is heard at the end, so all its sessions but the last are followed by a silence.
    const closing = Array.from(new Set(history.map(({ key }) => key)), (key) => ({ key, value: 'alive', timestamp: Date.now() }));
    const heartbeats = [...history, ...closing];
    const ended = sessionsOf(heartbeats, MINUTE - 1).filter((session) => !closing.includes(session.at(-1)!));
    const silences = ended.map((session) => ({ key: session[0]!.key, value: 'silent' }));
    await catchUp(cluster, applicationOf('processors', 'heartbeats'), { heartbeats, out: [] }, async () =>
      expect(await linesIn(cluster, 'out')).toEqual(linesOf(silences)),
    );
  }));
