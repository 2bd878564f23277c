/** Records that a broker would refuse, and keys that are spelled in several ways, in a simulated cluster. */
import { afterEach, expect, test } from 'vitest';
import { readManifest } from '../../src/admin/streams.ts';
import { defineTopic, json, string, type TopicSpec } from '../../src/client/index.ts';
import { MANIFEST_KEY, streamsNames } from '../../src/contracts/streams-state.ts';
import { defineStreams, type Sources, type StreamsApplication } from '../../src/streams/index.ts';
import { TestCluster } from '../../src/testing/index.ts';
import { Instances } from './instances.ts';

const texts = defineTopic('texts', { key: string(), value: string() });
const out = defineTopic('out', { key: string(), value: json() });
const LETTERS = { onError: { deadLetter: 'dead' } };

let cluster: TestCluster;
let running: Disposable | undefined;
afterEach(async () => {
  running?.[Symbol.dispose]();
  await cluster.close();
});

async function begin<Tables>(application: StreamsApplication<Tables>, specs: Record<string, Partial<TopicSpec>> = {}) {
  const topics = ['texts', 'rows', 'out', 'dead'].map((name) => ({ name, partitions: 1, ...specs[name] }));
  cluster = await TestCluster.start({ time: 'virtual', topics });
  const instances = new Instances(cluster, application);
  running = instances;
  const client = await cluster.client();
  const producer = client.producer();
  const send = (key: string | null, ...values: string[]) => Promise.all(values.map((value) => producer.send('texts', { key, value })));
  return { instances, client, producer, send };
}

const valuesOf = async (topic: string, count: number) => (await cluster.records(topic, { count })).map(({ value }) => value);

function append(list: unknown[], value: string): unknown[] {
  list.push(value === 'class' ? new URL('a:b') : value === 'huge' ? 'x'.repeat(2 << 20) : value);
  if (value === 'throw') throw new Error('no');
  return list;
}

const aggregating = (from: Sources) =>
  from
    .stream(texts)
    .groupByKey()
    .aggregate('lists', { initial: () => [], add: append })
    .mapValues(({ length }) => length)
    .to(out);
const processing = (from: Sources) =>
  from
    .stream(texts)
    .process('lists', ({ store, emit }) => ({
      record({ key, value }) {
        const lists = store<string, unknown[]>('lists');
        const list = append(lists.get(key) ?? [], value);
        lists.set(key, list);
        emit(key, list.length);
      },
    }))
    .to(out);

test('a list stops growing at the limit of its changelog, and later records go on', async () => {
  const { instances, send } = await begin(defineStreams('app', aggregating, LETTERS));
  await send('crawler', ...Array.from({ length: 106 }, () => 'x'.repeat(10_000)), 'small');
  await send('ada', 'x');
  await instances.start(1);
  expect((await valuesOf('out', 106)).slice(-3)).toEqual(['104', '105', '1']);
  expect(await valuesOf('dead', 2)).toHaveLength(2);
  expect(instances.logged('streams.record-failed')).toMatchObject([{ fields: { step: 'lists', key: 'crawler', offset: 104 } }]);
  expect(instances.logged('streams.task-interrupted')).toEqual([]);
});

test("a record that its topic allows is still bad if the brokers' write-ahead log cannot take it", async () => {
  const inflating = (from: Sources) =>
    from
      .stream(texts)
      .mapValues((length) => 'x'.repeat(Number(length)))
      .to(out);
  const { instances, send } = await begin(defineStreams('app', inflating, LETTERS), { out: { configs: { 'max.message.bytes': '16MiB' } } });
  await send('ada', '3000000', '1');
  await instances.start(1);
  expect([await valuesOf('out', 1), await valuesOf('dead', 1)]).toEqual([['"x"'], ['3000000']]);
});

test.each([
  ['an aggregate', aggregating, ['class', 'huge', 'throw']],
  ['a processor', processing, ['class', 'huge']],
])('a large list of %s whose check was deferred loses only the bad record', async (_, build, faults) => {
  const { instances, send } = await begin(defineStreams('app', build, LETTERS));
  for (const fault of faults) await send(fault, 'x'.repeat(5_000), 'a', 'b', fault, 'c');
  await instances.start(1);
  expect(await valuesOf('out', 4 * faults.length)).toEqual(faults.flatMap(() => ['1', '2', '3', '4']));
  expect(await valuesOf('dead', faults.length)).toEqual(faults);
});

test('an output that is too large, too old or without a key becomes a dead letter that its topic takes', async () => {
  const configs = { 'max.message.bytes': '4000', 'cleanup.policy': 'compact', 'message.timestamp.before.max.ms': '1d' };
  const build = (from: Sources) =>
    from
      .stream(texts, { time: (value, _, time) => (value === 'old' ? 5 : time) })
      .selectKey((value, key) => (value === 'keyless' ? (null as never) : key))
      .to(out);
  const { instances, send } = await begin(defineStreams('app', build, LETTERS), { out: { configs }, dead: { configs } });
  const fitting = 'x'.repeat(4_000 - 73);
  await send(null, 'invalid');
  await send('a', `${fitting}x`, 'old', 'keyless', fitting);
  await instances.start(1);
  expect(await valuesOf('out', 1)).toEqual([`"${fitting}"`]);
  expect(await valuesOf('dead', 4)).toEqual(['invalid', `${fitting}x`, 'old', 'keyless']);
});

test('a time in the future fails one output of its key', async () => {
  const time = (value: string, _: string, timestamp: number) => timestamp + (value === 'ahead' ? 86_400_000 : 0);
  const { instances, send } = await begin(
    defineStreams('app', (from) => from.stream(texts, { time }).groupByKey().count('n').to(out), LETTERS),
  );
  await send('a', 'now', 'ahead', 'now');
  await instances.start(1);
  expect([await valuesOf('out', 2), await valuesOf('dead', 1)]).toEqual([['1', '3'], ['ahead']]);
});

const objects = defineTopic('texts', { key: json(), value: string() });
const counting = () =>
  defineStreams('app', (from) => {
    const counts = from.stream(objects).groupByKey().count('counts');
    counts.to(defineTopic('out', { key: objects.key, value: json() }));
    return { counts };
  });
const IDS = [1, 2, 3, 4, 5, 6];

test('a copy brings the spellings of a key together, and takes the largest records', async () => {
  const { instances, send } = await begin(counting(), { texts: { partitions: 3, configs: { 'max.message.bytes': '1500000' } } });
  const { stores } = await instances.start(1);
  for (const id of IDS) for (const key of [`{"b":0,"a":${id}}`, `{"a": ${id}, "b": 0}`]) await send(key, 'x');
  await send('{}', 'x'.repeat(1_500_000 - 80));
  await valuesOf('out', 13);
  await cluster.clock.advance('1s');
  expect(await cluster.clock.waitedFor(Promise.all(IDS.map((a) => stores.counts.get({ a, b: 0 }))))).toEqual(IDS.map(() => 2));
});

test('state that began in format 1 stays under its spellings, and a second spelling stops it', async () => {
  const { instances, client, producer, send } = await begin(counting());
  await instances.start(1);
  await send('{}', 'x');
  await valuesOf('out', 1);
  await instances.stop(1);
  const stored = await readManifest(client, 'app', new AbortController().signal);
  await producer.send(streamsNames.topology('app'), {
    key: MANIFEST_KEY,
    value: JSON.stringify({ ...JSON.parse(stored!.manifest), firstFormat: 1 }),
  });
  await producer.send(streamsNames.changelog('app', 'counts'), { key: 't{"b":0,"a":1}', value: '0:41' });
  const { ended } = await instances.start(2, counting());
  await send('{"b":0,"a":1}', 'x');
  expect(await valuesOf('out', 2)).toEqual(['1', '42']);
  await send('{"a":1,"b":0}', 'x');
  const refusal = 'written both as {"b":0,"a":0} and as {"a":0,"b":0}';
  await expect(cluster.clock.waitedFor(ended)).rejects.toThrow(refusal);
  await expect(instances.start(3, counting())).rejects.toThrow(refusal);
});
