/** Local stores that outlive a restore of the cluster, after which other records have their offsets. */
import { expect, onTestFinished, test } from 'vitest';
import { defineTopic, json, type OpenTelemetryApi, string } from '../../src/client/index.ts';
import { defineStreams, type StreamsApplication } from '../../src/streams/index.ts';
import { withPrefix } from '../../src/streams/state/disk.ts';
import { TestCluster } from '../../src/testing/index.ts';
import { backUp } from '../backup.ts';
import { Instances } from './instances.ts';

const words = defineTopic('words', { key: string(), value: string() });
const names = defineTopic('names', { key: string(), value: string() });
const out = defineTopic('out', { key: string(), value: json() });
const counting = defineStreams('app', (from) => void from.stream(words).groupByKey().count('counts').to(out));
const naming = defineStreams('app', (from) => {
  from
    .stream(words)
    .leftJoin('named', from.globalTable(names), (_, name) => name ?? 'nobody', { on: (word) => word })
    .to(out);
});

function mockOpenTelemetry(): OpenTelemetryApi {
  const root = { getValue: () => undefined, setValue: () => root, deleteValue: () => root };
  const span = { setAttributes() {}, setStatus() {}, recordException() {}, end() {} };
  return {
    trace: { getTracer: () => ({ startSpan: () => span }), setSpan: () => root, getSpanContext: () => undefined },
    context: { active: () => root, with: (_, task) => task() },
    propagation: { inject: (_, carrier) => void Object.assign(carrier, { traceparent: '00' }), extract: () => root },
  };
}

async function begin<Tables>(application: StreamsApplication<Tables>) {
  const cluster = await TestCluster.start({ time: 'virtual', topics: ['words', 'names', 'out'].map((name) => ({ name, partitions: 1 })) });
  const instances = new Instances(cluster, application);
  onTestFinished(() => {
    instances[Symbol.dispose]();
    return cluster.close();
  });
  // With one time for all, two histories can have the same changelog record at the same offset.
  const timestamp = Math.floor(cluster.clock.now());
  const send = async (topic: string, keys: readonly string[]) => {
    const client = await cluster.client();
    await client.producer().sendBatch(
      topic,
      keys.map((key) => ({ key, value: key, timestamp })),
    );
    await client.close();
  };
  /** Runs an instance for these words, and returns its outputs. */
  const run = async (id: number, ...keys: string[]) => {
    const before = (await cluster.records('out')).length;
    await send('words', keys);
    await instances.start(id);
    const all = await cluster.records('out', { count: before + keys.length });
    await instances.stop(id);
    return Object.fromEntries(all.slice(before).map(({ key, value }) => [key, JSON.parse(value ?? '')]));
  };
  return { cluster, instances, send, run, discarded: () => instances.logged('streams.store-discarded').length };
}

test.each([
  ['other records', ['new', 'x', 'y']],
  ['an equal last record', ['new', 'z']],
  ['a marker', ['new']],
])('a store is rebuilt if its changelog has grown past its checkpoint with %s', async (_, keys) => {
  const { cluster, run, discarded } = await begin(counting);
  await run(1, 'kept');
  const restore = backUp(cluster);
  await run(1, 'lost', 'z');
  await restore();
  await run(2, ...keys);
  await run(2, 'more');
  expect(await run(1, 'kept', 'lost', 'new')).toEqual({ kept: 2, lost: 1, new: 2 });
  expect(discarded()).toBe(1);
});

test('a global table is rebuilt once', async () => {
  const { cluster, send, run, discarded } = await begin(naming);
  const restore = backUp(cluster);
  await send('names', ['lost']);
  await run(1, 'lost');
  await restore();
  await send('names', ['new', 'more']);
  expect(await run(1, 'lost', 'new')).toEqual({ lost: 'nobody', new: 'new' });
  await run(1, 'more');
  expect(discarded()).toBe(1);
});

test('a store from before the backup is kept', async () => {
  const { cluster, run, discarded } = await begin(counting);
  await run(1, 'kept');
  const restore = backUp(cluster);
  await run(2, 'lost');
  await restore();
  expect([await run(1, 'kept', 'lost'), discarded()]).toEqual([{ kept: 2, lost: 1 }, 0]);
});

test("a store with an earlier version's checkpoint is kept", async () => {
  const { instances, run, discarded } = await begin(counting);
  await run(1, 'kept');
  const disk = instances.diskOf(1);
  const [[key, text] = ['', '']] = await disk.range(withPrefix('ccounts'), 1);
  const { topicId, offsets, atMs } = JSON.parse(text);
  await disk.write([[key, JSON.stringify({ topicId, offsets, atMs })]]);
  expect([await run(1, 'kept'), discarded()]).toEqual([{ kept: 2 }, 0]);
});

test('a store is kept if tracing adds a header to its changelog', async () => {
  const { instances, run, discarded } = await begin(counting);
  instances.openTelemetry = mockOpenTelemetry();
  await run(1, 'kept');
  expect([await run(1, 'kept'), discarded()]).toEqual([{ kept: 2 }, 0]);
});

test('a store is kept if the broker sets the times of its changelog', async () => {
  const { cluster, run, discarded } = await begin(counting);
  await run(1, 'kept');
  const { admin } = await cluster.client();
  await admin.alterTopicConfigs('app-counts-changelog', { set: { 'message.timestamp.type': 'LogAppendTime' } });
  await run(1, 'kept');
  expect([await run(1, 'kept'), discarded()]).toEqual([{ kept: 3 }, 0]);
});

test('a global table keeps its rows if retention removes only what it has read', async () => {
  const { cluster, send, run, discarded } = await begin(naming);
  await send('names', ['old']);
  await run(1, 'old');
  const { admin } = await cluster.client();
  await admin.deleteRecords([{ topic: 'names', partition: 0, before: 1 }]);
  await send('names', ['new']);
  expect([await run(1, 'old', 'new'), discarded()]).toEqual([{ old: 'old', new: 'new' }, 0]);
});
