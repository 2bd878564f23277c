/** What holds event time back, and what must not. batch/ compares random topologies with their true results. */
import { afterEach, describe, expect, test } from 'vitest';
import {
  defineStreams,
  type Sources,
  type StartOptions,
  type StreamsApplication,
  type StreamsOptions,
  tumbling,
} from '../../src/streams/index.ts';
import { TestCluster } from '../../src/testing/index.ts';
import { SeededRandom } from '../../src/testing/world/random.ts';
import { further } from '../variants.ts';
import { topicOf } from './batch/steps.ts';
import { Instances } from './instances.ts';

const events = topicOf('events');
const rows = topicOf('rows');
const out = topicOf('out');
const YEAR_MS = 365 * 86_400_000;

let cluster: TestCluster;
let running: Disposable | undefined;
afterEach(async () => {
  running?.[Symbol.dispose]();
  await cluster.close();
});

async function begin<Tables>(application: StreamsApplication<Tables>, options?: StartOptions) {
  const topics = [{ name: 'events', partitions: 3 }, { name: 'rows', partitions: 3 }, 'out', 'dead'];
  cluster = await TestCluster.start({ time: 'virtual', brokers: 1, topics });
  const instances = new Instances(cluster, application, options);
  running = instances;
  const client = await cluster.client();
  const producer = client.producer();
  /** The value is the event's time. */
  const send = (partition: number, ...times: number[]) =>
    Promise.all(times.map((value) => producer.send(events, { key: 'a', value, partition })));
  const awaited = () => new Set(instances.running.flatMap((id) => instances.get(id).tasks.flatMap(({ waitingFor }) => waitingFor ?? [])));
  return { instances, client, producer, send, awaited };
}

const timed = (from: Sources) => from.stream(events, { time: (value) => value });

function perSecond(stream: ReturnType<typeof timed>): void {
  stream
    .groupBy(() => 'all')
    .window(tumbling('1s', { grace: 0 }))
    .count('per-second', { emit: 'final' })
    .toStream()
    .map((count, { start }) => ({ key: String(start), value: count ?? 0 }))
    .to(out);
}

const counting = (options?: StreamsOptions) => defineStreams('app', (from) => perSecond(timed(from)), options);

async function countsAfter(duration: string): Promise<Record<string, number>> {
  await cluster.clock.advance(duration);
  return Object.fromEntries((await cluster.records('out')).map(({ key, value }) => [key, Number(value)]));
}

describe('time does not pass a partition', () => {
  test('that has an open transaction, and the status names it', async () => {
    const { instances, client, send, awaited } = await begin(counting({ idleAfter: '2s' }));
    const instance = await instances.start(1);
    await Promise.all([0, 1, 2].map((partition) => send(partition, 1_000)));
    await client.producer().transaction(async (tx) => {
      await tx.send(events, { key: 'a', value: 1_500, partition: 1 });
      await send(0, 1_600, 2_000);
      expect([await countsAfter('6s'), awaited()]).toEqual([{}, new Set(['events/1'])]);
      expect(instance.tasks.map(({ watermark }) => watermark)).toEqual([1_000, 1_000, 1_000, 2_000, 1_000, 1_000]);
    });
    expect([await countsAfter('6s'), awaited()]).toEqual([{ 1000: 5, 2000: 1 }, new Set()]);
  });

  test('whose task froze while it was idle', async () => {
    const { instances, send } = await begin(counting(), { sessionTimeout: '20s' });
    await Promise.all([1, 2, 3].map((id) => instances.start(id)));
    await cluster.clock.advance('5s');
    // One of them runs the task with the windows, so each has a turn.
    for (const id of [1, 2, 3]) {
      const own = [0, 1, 2].find((partition) => instances.tasksOf(id)[`events/${partition}`] === 'running')!;
      instances.freeze(id, 4_000);
      await send(own, id * 1_000 + 1);
      await send((own + 1) % 3, id * 1_000 + 1_000);
      await cluster.clock.advance('7s');
    }
    expect(await countsAfter('1s')).toEqual({ 1000: 1, 2000: 2, 3000: 2 });
  });

  test('that is busy with older records', async () => {
    const { instances, send } = await begin(counting());
    await instances.start(1);
    await send(0, 9_000);
    for (let count = 0; count < 12; count++) await send(1, 1_000).then(() => cluster.clock.advance(400));
    expect(await countsAfter('2s')).toEqual({ 1000: 12 });
  });

  test('that is empty, with a quietAfter of never', async () => {
    const { instances, send, awaited } = await begin(counting({ quietAfter: 'never' }));
    await instances.start(1);
    await Promise.all([send(0, 1_000, 2_000), send(1, 1_000, 2_000)]);
    expect([await countsAfter('8s'), awaited()]).toEqual([{}, new Set(['events/2'])]);
    await send(2, 1_000, 2_000);
    expect(await countsAfter('2s')).toEqual({ 1000: 3 });
  });

  test('because of the rows of a table', async () => {
    const application = defineStreams('app', (from) => {
      const table = from.table(rows);
      perSecond(
        timed(from)
          .repartition('moved')
          .join('known', table, (value) => value),
      );
      return { table };
    });
    const { instances, producer, send } = await begin(application);
    const { stores } = await instances.start(1);
    await producer.send(rows, { key: 'a', value: 7 });
    await cluster.clock.advance('4s');
    expect(await cluster.clock.waitedFor(stores.table.get('a'))).toBe(7);
    await Promise.all([send(0, 1_000, 2_000), send(1, 1_100)]);
    expect(await countsAfter('4s')).toEqual({ 1000: 2 });
  });
});

describe('a time in the future', () => {
  test("becomes a dead letter with the user's offset, and still reaches the steps without time", async () => {
    const build = (from: Sources) => {
      perSecond(timed(from));
      return {
        all: timed(from)
          .groupBy(() => 'all')
          .count('all'),
      };
    };
    const { instances, send } = await begin(defineStreams('app', build, { onError: { deadLetter: 'dead' } }));
    await send(1, 1_000, cluster.clock.now() + YEAR_MS, 1_001, 2_000);
    const { stores } = await instances.start(1);
    expect([await countsAfter('4s'), await cluster.clock.waitedFor(stores.all.get('all'))]).toEqual([{ 1000: 2 }, 4]);
    const place = { 'dead-letter.step': 'per-second', 'dead-letter.topic': 'events', 'dead-letter.offset': '1' };
    expect(await cluster.records('dead')).toMatchObject([{ headers: place }]);
  });

  test('within the bound makes no record of another partition late', async () => {
    const { instances, send } = await begin(counting());
    const { tasks } = await instances.start(1).then(async (instance) => {
      await send(0, Math.floor(cluster.clock.now()) + 1_800_000);
      for (let count = 0; count < 3; count++) await cluster.clock.advance('3s').then(() => send(1, Math.floor(cluster.clock.now())));
      expect(Object.values(await countsAfter('4s'))).toEqual([1, 1, 1]);
      return instance;
    });
    expect(tasks.filter(({ lag, late }) => lag !== 0 || late !== 0)).toEqual([]);
  });
});

test('a skewed backlog above the memory budget is counted exactly, although the instance crashes', async () => {
  const padded = (from: Sources) => perSecond(timed(from).mapValues(() => 'x'.repeat(1_000) as unknown as number));
  const { instances, send } = await begin(defineStreams('app', padded), { memory: '8MiB' });
  const every = (ms: number) => Array.from({ length: 3_000 / ms + 1 }, (_, at) => at * ms);
  // Each second of the last partition has one time, so its task cannot tell how far ahead it is.
  await Promise.all([send(0, ...every(1)), send(1, ...every(50)), send(2, ...every(1).map((time) => time - (time % 1_000)))]);
  await instances.start(1);
  await cluster.records('out', { count: 1 });
  instances.kill(1);
  await instances.start(1);
  expect(await countsAfter('8s')).toEqual({ 0: 2_020, 1000: 2_020, 2000: 2_020 });
});

test('a replay gives the live results of steps that depend on the order, also with late records', async () => {
  const define = (name: string) =>
    defineStreams(name, (from) => {
      const moved = timed(from)
        .selectKey((time) => `k${time % 3}`)
        .repartition('moved');
      const write = (step: string, stream: ReturnType<typeof timed>) => stream.selectKey((_, key) => `${name} ${step} ${key}`).to(out);
      const mixed = (a: number, b: number | null) => (a * 31 + (b ?? 0)) % 9_973;
      const folded = moved.groupByKey().reduce('folded', mixed, { ttl: 100 });
      write('suppress', folded.suppress('calm', { for: 70 }).toStream().mapValues(Number));
      write('look-up', moved.leftJoin('found', from.table(rows, { time: (value) => value }), mixed));
      const windows = moved
        .groupByKey()
        .window(tumbling(50, { grace: 10 }))
        .reduce('windows', mixed, { emit: 'final' });
      write(
        'window',
        windows.toStream().map((value, { key }) => ({ key, value: Number(value) })),
      );
      const timers = moved.process<string, number>('timers', (context) => {
        context.every(25, (time) => context.emit(`tick ${context.partition}`, time));
        return { record: ({ key, timestamp }) => context.setTimer(key, timestamp + 40), timer: (key) => context.emit(key, context.now()) };
      });
      write('timer', timers);
    });
  const { instances, producer, send } = await begin(define('live'));
  const random = new SeededRandom(1);
  // Each key has a row from the start, because a record that is older than its row finds that row only in a replay.
  for (const key of ['k0', 'k1', 'k2']) await producer.send(rows, { key, value: 0 });
  await instances.start(1);
  for (let now = 1_000; now < 1_700 + further(1_300); now += 31) {
    await producer.send(rows, { key: `k${random.below(3)}`, value: now });
    for (const partition of [0, 1, 2]) await send(partition, now + random.below(30), now - random.below(100));
    await cluster.clock.advance(random.below(100));
  }
  await instances.start(2, define('replay'));
  await cluster.clock.advance('5s');
  const written = await cluster.records('out');
  const resultsOf = (name: string) => {
    const own = written.filter(({ key }) => key?.startsWith(name)).map(({ key, value }) => ({ key: key!.slice(name.length), value }));
    return Object.groupBy(own, ({ key }) => key);
  };
  expect(Object.keys(resultsOf('live')).length).toBeGreaterThan(12);
  expect(instances.logged('streams.record-late').length).toBeGreaterThan(0);
  expect(resultsOf('replay')).toEqual(resultsOf('live'));
});

/** Leaves the application stopped, with two records deleted that it has not read. */
async function loseInput(options?: StreamsOptions) {
  const { instances, client, send } = await begin(counting(options));
  await send(1, 1_000);
  await instances.start(1);
  await cluster.clock.advance('1s');
  await instances.stop(1);
  await send(1, 1_001, 1_002, 1_003, 2_000);
  await client.admin.deleteRecords([{ topic: 'events', partition: 1, before: 3 }]);
  return { instances, client };
}

test('input that was deleted before it was read stops the application, until its offset is reset', async () => {
  const { instances, client } = await loseInput();
  const { ended } = await instances.start(1);
  await expect(cluster.clock.waitedFor(ended)).rejects.toThrow(/offsets 1 to 2 of events-1 .* group reset app --topic events\/1 --to 3/);
  await client.admin.groups.resetOffsets('app', [{ topic: 'events', partition: 1, offset: 3 }]);
  await instances.start(2);
  expect(await countsAfter('4s')).toEqual({ 1000: 2 });
});

test('an application that skips bad records counts and logs such input', async () => {
  const { instances } = await loseInput({ onError: 'skip' });
  const instance = await instances.start(1);
  expect(await countsAfter('4s')).toEqual({ 1000: 2 });
  expect(instance.tasks.filter(({ lost }) => lost !== 0)).toMatchObject([{ task: 'events/1', lost: 2 }]);
  expect(instances.logged('streams.input-lost')).toMatchObject([{ fields: { topic: 'events', partition: 1, from: 1, to: 3 } }]);
});
