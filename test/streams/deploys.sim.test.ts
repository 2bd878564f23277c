/** State meets its records whatever happens to partitions and topologies. */
import { crc32 } from 'node:zlib';
import { afterEach, describe, expect, test } from 'vitest';
import { describeStreams } from '../../src/admin/streams.ts';
import { defineStreams, type Sources, type StreamsApplication, type TableQueries, tumbling } from '../../src/streams/index.ts';
import { TestCluster } from '../../src/testing/index.ts';
import { topicOf } from './batch/steps.ts';
import { Instances } from './instances.ts';

const events = topicOf('events');
const rows = topicOf('rows');
const out = topicOf('out');
const KEYS = Array.from({ length: 20 }, (_, at) => `k${at}`);
const counting = (names: readonly string[], drop: readonly string[] = []) =>
  defineStreams('app', (from) => Object.fromEntries(names.map((name) => [name, from.stream(events).groupByKey().count(name)])), { drop });
const refusal = (message: RegExp) => ({ code: 'STREAMS_INVALID_TOPOLOGY', message: expect.stringMatching(message) });

let cluster: TestCluster;
let running: Disposable | undefined;
afterEach(async () => {
  running?.[Symbol.dispose]();
  await cluster.close();
});

async function begin<Tables>(application: StreamsApplication<Tables>) {
  const topics = [{ name: 'events', partitions: 2 }, { name: 'rows', partitions: 2 }, 'out'];
  cluster = await TestCluster.start({ time: 'virtual', brokers: 1, topics });
  const instances = new Instances(cluster, application);
  running = instances;
  const client = await cluster.client();
  const producer = client.producer();
  const sendAll = (partitionOf?: (key: string) => number, topic = events, value = 1) =>
    Promise.all(KEYS.map((key) => producer.send(topic, { key, value, partition: partitionOf?.(key) })));
  const copies = async () => Object.keys((await describeStreams(client, 'app', new AbortController().signal)).topology.repartitions);
  return { instances, client, sendAll, copies };
}

async function expectAll(table: TableQueries<string, unknown> | undefined, value: unknown): Promise<void> {
  await cluster.until(async () => expect(await Promise.all(KEYS.map((key) => table?.get(key)))).toEqual(KEYS.map(() => value)), '30s');
}

describe("librdkafka's keys", () => {
  test('need no copy, and keep their state and their order when the topic grows under load', async () => {
    const listing = { initial: () => '', add: (list: string, value: number) => `${list} ${value}` };
    const { instances, client, sendAll, copies } = await begin(
      defineStreams('app', (from) => ({ lists: from.stream(events).groupByKey().aggregate('lists', listing) })),
    );
    await sendAll((key) => crc32(key) % 2, events, 0);
    const [{ stores }] = await Promise.all([instances.start(1), instances.start(2)]);
    await expectAll(stores.lists, ' 0');
    expect(await copies()).toEqual([]);
    for (let round = 1; round < 10; round++) {
      if (round === 4) await client.admin.createPartitions('events', 3);
      await sendAll((key) => crc32(key) % (round < 4 ? 2 : 3), events, round);
      await cluster.clock.advance(150);
    }
    await expectAll(stores.lists, ' 0 1 2 3 4 5 6 7 8 9');
    expect([await copies(), instances.failures]).toEqual([['app-events-copy'], []]);
  });

  test.each(['before', 'after'])("meet Java's in a join, if they are written %s the start", async (when) => {
    const joining = (from: Sources) =>
      from
        .stream(events)
        .join('known', from.table(rows), (_, row) => row)
        .to(out);
    const { instances, sendAll } = await begin(defineStreams('app', joining));
    if (when === 'after') await instances.start(1);
    await sendAll((key) => crc32(key) % 2, rows);
    await sendAll();
    if (when === 'before') await instances.start(1);
    await cluster.clock.advance('8s');
    expect((await cluster.records('out')).map(({ key, headers }) => [key, headers]).sort()).toEqual(KEYS.map((key) => [key, {}]).sort());
  });
});

describe('a deploy', () => {
  test('keeps the old instance from taking tasks back while the new one restarts', async () => {
    const { instances, sendAll } = await begin(counting(['first']));
    await instances.start(1);
    await instances.start(2, counting(['first', 'second']));
    await instances.stop(2);
    await sendAll();
    await cluster.clock.advance('10s');
    const { stores } = await instances.start(2, counting(['first', 'second']));
    await Promise.all([expectAll(stores['second'], 1), expectAll(instances.get(1).stores['first'], 1)]);
  });

  test('fences an old instance that is frozen, which stops when no newer one is left', async () => {
    const { instances, sendAll } = await begin(counting(['first']));
    const { ended } = await instances.start(1);
    await cluster.clock.advance('1s');
    instances.freeze(1, 1_500);
    await instances.start(2, counting(['first', 'second']));
    instances.kill(2);
    await sendAll();
    await expect(cluster.clock.waitedFor(ended)).rejects.toMatchObject(refusal(/newer topology of app was deployed/));
    await expectAll((await instances.start(2, counting(['first', 'second']))).stores['second'], 1);
  });

  test('is rolled back exactly, once the old code gives up the added step', async () => {
    const { instances, sendAll } = await begin(counting(['first', 'second']));
    await instances.start(1);
    await sendAll();
    await expect(instances.start(2, counting(['first']))).rejects.toMatchObject(refusal(/'second' is gone/));
    const [{ stores }] = await Promise.all([instances.start(2, counting(['first'], ['second'])), sendAll()]);
    await sendAll();
    await expectAll(stores['first'], 3);
  });

  test('is refused before it begins if the records would take another way to their state', async () => {
    const { instances, sendAll } = await begin(counting(['first']));
    await sendAll();
    const { stores } = await instances.start(1);
    await expectAll(stores['first'], 1);
    const moved = defineStreams(
      'app',
      (from) =>
        void from
          .stream(events)
          .groupBy((_, key) => key)
          .count('first'),
    );
    await expect(instances.start(2, moved)).rejects.toMatchObject(refusal(/would now pass through app-first-repartition/));
    const swapped = defineStreams('app', (from) => void from.stream(rows).groupByKey().count('first'));
    await expect(instances.start(2, swapped)).rejects.toMatchObject(refusal(/has state from other topics than rows/));
    await sendAll();
    await expectAll(stores['first'], 2);
  });

  test("is refused if it changes a window's time zone", async () => {
    const daily = (timeZone?: string) =>
      defineStreams(
        'app',
        (from) =>
          void from
            .stream(events)
            .groupByKey()
            .window(tumbling('1d', { grace: 0, timeZone }))
            .count('days'),
      );
    const { instances } = await begin(daily('Europe/Oslo'));
    await instances.start(1);
    for (const timeZone of ['Asia/Tokyo', undefined])
      await expect(instances.start(2, daily(timeZone))).rejects.toMatchObject(refusal(/was "count in windows of 1 day .* Europe.Oslo/));
  });

  test('repeats no record when a repartition stops being ordered amid a merge', async () => {
    const define = (isOrdered: boolean) => {
      const build = (from: Sources) => {
        const moved = from.stream(events, { time: (value) => value }).repartition('moved');
        if (isOrdered) moved.process('waits', () => ({ record() {} }));
        moved.to(out);
      };
      return defineStreams('app', build, { quietAfter: 'never', drop: ['waits'] });
    };
    const { instances, sendAll } = await begin(define(true));
    await instances.start(1);
    await sendAll(() => 0, events, 9);
    await cluster.clock.advance('1s');
    await sendAll(() => 1, events, 5);
    await cluster.clock.advance('2s');
    expect(await cluster.records('out')).toHaveLength(KEYS.length);
    await instances.start(2, define(false));
    await cluster.clock.advance('5s');
    const written = (await cluster.records('out')).map(({ value, headers }) => [value, headers]);
    expect(written).toEqual(['5', '9'].flatMap((value) => KEYS.map(() => [value, {}])));
  });
});

test.each([
  ['are found at the first start', false, {}, {}, ['2', '5']],
  ['are found in a later backlog', true, {}, {}, ['2']],
  ['are found in a later backlog of a repartitioned table', true, { repartition: true }, {}, ['2']],
  ['are missed with a warning by a join that keeps no history', true, {}, { history: 'none' }, []],
])('rows behind a row with a later time %s', async (_, hasRun, ofTable, ofJoin, joined) => {
  const build = (from) =>
    from
      .stream(events)
      .join('j', from.table(rows, ofTable), (_, row) => row, ofJoin)
      .to(out);
  const { instances, client } = await begin(defineStreams('app', build));
  if (hasRun) await instances.start(1).then(() => instances.stop(1));
  const producer = client.producer();
  await producer.send(rows, { key: 'a', value: 1, timestamp: 60_000 });
  await producer.send(rows, { key: 'a', value: 2, timestamp: 1_000 });
  await producer.send(rows, { key: 'b', value: 5, timestamp: 70_000 });
  await producer.send(events, { key: 'a', value: 3, timestamp: 2_000 });
  await producer.send(events, { key: 'b', value: 4, timestamp: 3_000 });
  await instances.start(1);
  await cluster.clock.advance('10s');
  expect((await cluster.records('out')).map(({ value }) => value).sort()).toEqual(joined);
  expect(instances.logged('streams.row-out-of-order')).toHaveLength(joined.length === 0 ? 1 : 0);
});

test('a lookup is not starved by a repartitioned table that is written all the time', async () => {
  const build = (from) =>
    from
      .stream(events)
      .join('j', from.table(rows, { repartition: true }), Number)
      .to(out);
  const { instances, client } = await begin(defineStreams('app', build));
  await instances.start(1);
  const producer = client.producer();
  for (let value = 0; value < 60; value++) {
    await producer.send(rows, { key: 'a', value });
    if (value === 5) await producer.send(events, { key: 'a', value });
    await cluster.clock.advance(100);
  }
  expect(await cluster.records('out')).toHaveLength(1);
});
