/** `flotilla link export`, after a failover to the west and a reversal in the east. */

import { expect, test } from 'vitest';
import { findDiverged, type LinkAccess } from '../../src/admin/links/diverged.ts';
import { exportDiverged, planExport } from '../../src/admin/links/export.ts';
import { readBatches, resolveRanges } from '../../src/admin/scans.ts';
import { Client, type RecordToSend } from '../../src/client/index.ts';
import { crc32c } from '../../src/platform/crc32c.ts';
import type { Connect } from '../../src/rpc/types.ts';
import type { SimWorld } from '../broker/sim-world.ts';
import { TwoClusters } from './two-clusters.ts';

const { signal } = new AbortController();
const SMALL = { 'offsets.topic.num.partitions': 1, 'transaction.state.log.num.partitions': 1 };
const text = (bytes: Uint8Array | null) => bytes && Buffer.from(bytes).toString();

async function listOf<T>(items: AsyncIterable<T>): Promise<T[]> {
  const all: T[] = [];
  for await (const item of items) all.push(item);
  return all;
}

async function send(world: SimWorld, topic: string, ...records: RecordToSend[]): Promise<void> {
  const producer = world.client.producer();
  await world.settle(Promise.all(records.map((record) => producer.send(topic, { partition: 0, ...record }))));
  await world.settle(producer.close());
}

async function read({ client, cluster }: SimWorld, topic: string) {
  const all = async () => {
    const { partitions } = await client.admin.describeTopic(topic);
    const batches = await listOf(readBatches(client, topic, await resolveRanges(client, topic, partitions.length, {}, signal), signal));
    return batches
      .sort((a, b) => a.partition - b.partition)
      .flatMap(({ partition, records }) =>
        records.map(({ key, value, timestamp, headers }) => {
          const named = Object.fromEntries(headers.map((header) => [header.key, text(header.value)]));
          return { partition, key: text(key), value: text(value), timestamp, headers: named };
        }),
      );
  };
  return cluster.time.settle(all(), 60_000);
}

const values = async (world: SimWorld, topic: string) => (await read(world, topic)).map(({ value }) => value);
const exportsOf = async ({ client, cluster }: SimWorld) =>
  (await cluster.time.settle(client.admin.listTopics(), 60_000)).flatMap(({ name }) => (name.includes('unreplicated') ? name : [])).sort();

/** Each topic has the record `both` in each cluster. */
async function linked(names: readonly string[], configs: Record<string, string> = {}, settings = {}): Promise<TwoClusters> {
  const clusters = await TwoClusters.start({ brokers: 1, settings: { ...SMALL, ...settings } });
  for (const name of names) {
    await clusters.settle(clusters.east.client.admin.createTopic({ name, partitions: 2, configs }));
    await send(clusters.east, name, { key: 'k', value: 'both' });
  }
  await clusters.link('move');
  await clusters.time.run(2_000);
  return clusters;
}

async function diverge(clusters: TwoClusters, writeAlone: () => Promise<unknown>, link = 'move'): Promise<void> {
  const { east, west } = clusters;
  const heal = clusters.cut();
  await writeAlone();
  await clusters.settle(west.client.admin.links.failover(link));
  heal();
  await clusters.link('back', {}, west, east);
  await clusters.settle(east.client.admin.links.reverse('back'));
}

function accessOf({ client, cluster }: SimWorld): LinkAccess {
  return { client, environment: cluster.client('east-operator').environment };
}

async function exportAll(access: LinkAccess, topics?: string[], onSaved?: () => void) {
  const outcomes = [];
  for (const each of (await findDiverged(access, 'back', { topics, timeoutMs: 30_000, signal })).diverged)
    outcomes.push(await exportDiverged(access, each, signal, onSaved));
  return outcomes;
}

test('saves the committed records as they were, marks those in doubt, and the link copies the topic again', async () => {
  const compacted = { 'cleanup.policy': 'compact', 'flotilla.job.id.window.ms': '0' };
  await using clusters = await linked(['orders', 'same'], compacted, { 'log.retention.ms': 60_000 });
  const { east, west } = clusters;
  const producer = east.client.producer();
  const commit = Promise.withResolvers<void>();
  const committed = producer.transaction(async (tx) => {
    await tx.send('orders', { partition: 0, key: 'k', value: 'open at the failover' });
    await commit.promise;
  });
  await clusters.time.run(2_000);
  const headers = { 'flotilla-job-id': 'j', none: null, 'unreplicated.in-doubt': 'true' };
  await diverge(clusters, async () => {
    commit.resolve();
    await clusters.settle(committed);
    const aborted = producer.transaction((tx) => tx.send('orders', { partition: 1, key: 'k', value: 'no' }).then(() => Promise.reject()));
    await clusters.settle(aborted.catch(() => producer.close()));
    await send(east, 'orders', { key: 'k', value: null }, { partition: 1, key: 'old', value: 'alone', timestamp: 1e12, headers });
  });
  await send(west, 'orders', { key: 'k', value: 'new' });

  const access = accessOf(east);
  const [diverged] = (await clusters.settle(findDiverged(access, 'back', { timeoutMs: 0, signal }))).diverged;
  const outcome = {
    isRolledBack: false,
    topic: 'orders',
    sourceName: 'orders',
    savedIn: 'orders.unreplicated',
    records: 3,
    inDoubt: 1,
    refusal: undefined,
  };
  expect(await clusters.settle(planExport(access, diverged!, signal))).toEqual({ ...outcome, isDeleted: false });
  expect(await exportsOf(east)).toEqual([]);
  expect(await clusters.settle(exportAll(access))).toEqual([{ ...outcome, isDeleted: true }]);

  await clusters.time.run(10_000);
  const own = (offset: number) => ({ 'unreplicated.export': diverged?.exportId, 'unreplicated.offset': `${offset}` });
  const timestamp = expect.any(Number);
  expect(await read(east, 'orders.unreplicated')).toEqual([
    { partition: 0, key: 'k', value: 'open at the failover', timestamp, headers: { ...own(1), 'unreplicated.in-doubt': 'true' } },
    { partition: 0, key: 'k', value: null, timestamp, headers: own(3) },
    { partition: 1, key: 'old', value: 'alone', timestamp: 1e12, headers: { 'flotilla-job-id': 'j', none: null, ...own(2) } },
  ]);
  const { configs } = await clusters.settle(east.client.admin.describeTopic('orders.unreplicated'));
  expect(configs).toMatchObject({ 'cleanup.policy': 'delete', 'retention.ms': '-1' });
  expect(await values(east, 'orders')).toEqual(['both', 'new']);
  // A run that was slow must leave the new copy alone.
  await expect(clusters.settle(exportDiverged(access, diverged!, signal))).rejects.toThrow();
  await east.refused(east.client.admin.deleteTopic('orders', { topicId: diverged?.topic.topicId }), 'UNKNOWN_TOPIC_ID', /created again/);
  expect(await values(east, 'orders')).toEqual(['both', 'new']);
  expect(await values(east, 'orders.unreplicated')).toHaveLength(3);
});

const READS = /^(?:Metadata|ListOffsets|Fetch|Describe|Find|SwitchMirrors)/;

/** Kills its process at a step. An even step is just before a request that changes something, and an odd one while that is under way. */
async function mortalExport({ east, time, network }: TwoClusters, topic: string, killAt: number, steps: string[]): Promise<boolean> {
  const { environment, connect: real } = east.cluster.client(`east-operator-${killAt}`);
  let step = 0;
  const sent = <T>(name: string, request: () => T, never: T): T => {
    if (READS.test(name)) return request();
    if (environment.killed || step++ === killAt) environment.kill();
    if (environment.killed) return never;
    const result = request();
    steps.push(name);
    if (step++ === killAt) environment.kill();
    return result;
  };
  const connect: Connect = (...address) => {
    const channel = real(...address);
    const unary = channel.unary.bind(channel);
    const stream = channel.stream.bind(channel);
    channel.unary = (method, ...rest) => sent(method.name, () => unary(method, ...rest), new Promise<never>(() => {}));
    channel.stream = (method, ...rest) => {
      const opened = stream(method, ...rest);
      const write = opened.send.bind(opened);
      return Object.assign(opened, { send: (message: never) => sent(method.name, () => write(message), true) });
    };
    return channel;
  };
  const client = await time.settle(Client.open({ crc32c, environment, connect }, { bootstrap: east.cluster.bootstrap }), 30_000);
  let isDone = false;
  void exportAll({ client, environment }, [topic]).then(() => {
    isDone = true;
  });
  expect(await time.runUntil(() => isDone || environment.killed, 60_000)).toBe(true);
  environment.kill();
  // What it has sent still arrives.
  await time.run(100);
  network.kill(environment);
  return isDone;
}

test('a run that is killed at any step is finished by the next, with each record once', async () => {
  const names = Array.from({ length: 24 }, (_, at) => `t${at}`);
  await using clusters = await linked(names);
  const { east } = clusters;
  await diverge(clusters, async () => {
    for (const name of names) await send(east, name, { value: 'a' }, { value: 'b' }, { partition: 1, value: 'c' });
  });
  const steps: string[] = [];
  for (let killAt = 0, isDone = false; !isDone; killAt++) {
    const name = names[killAt] ?? expect.fail('An export has more steps than there are topics.');
    isDone = await mortalExport(clusters, name, killAt, steps);
    const { diverged } = await clusters.settle(findDiverged(accessOf(east), 'back', { timeoutMs: 30_000, signal }));
    if (diverged.some(({ topic }) => topic.name === name)) await clusters.settle(exportAll(accessOf(east), [name]));
    expect([name, await values(east, `${name}.unreplicated`)]).toEqual([name, ['a', 'b', 'c']]);
    // Not even a reader of aborted records gets one twice.
    const reader = east.client.consumer({ topics: [`${name}.unreplicated`], from: 'beginning', until: 'end' });
    expect(await clusters.settle(listOf(reader).finally(() => reader.close()))).toHaveLength(3);
    await clusters.time.run(6_000);
    expect(await values(east, name)).toEqual(['both']);
  }
  expect(steps).toEqual(expect.arrayContaining(['CreateTopic', 'Produce', 'EndTransaction', 'DeleteTopic']));
  expect((await exportsOf(east)).filter((name) => !name.endsWith('.unreplicated'))).toEqual([]);
});

test('a large export goes on after its last transaction, and notices what was taken from it', async () => {
  await using clusters = await linked(['orders'], { 'max.message.bytes': '4MiB' });
  const { east } = clusters;
  await diverge(clusters, async () => {
    for (const letter of 'abcd') await send(east, 'orders', { value: letter.repeat(3 << 20) });
  });
  const firstLetters = async () => (await values(east, 'orders.unreplicated')).map((value) => value?.[0]).join('');
  const interrupted = exportAll(accessOf(east), undefined, () => expect.fail('killed'));
  await expect(clusters.settle(interrupted)).rejects.toThrow('killed');
  expect(await firstLetters()).toBe('abc');
  await clusters.settle(east.client.admin.deleteRecords([{ topic: 'orders.unreplicated', partition: 0, before: 1 }]));
  await east.refused(exportAll(accessOf(east)), 'INVALID_REQUEST', /has only 3 of 4 records\. Delete orders\.unreplicated/);
  expect(await firstLetters()).toBe('bcd');
  expect(await values(east, 'orders')).toHaveLength(5);
});

test('keeps a topic that the link could not copy again', async () => {
  await using clusters = await linked(['orders']);
  const { east, west } = clusters;
  await diverge(clusters, () => send(east, 'orders', { value: 'alone' }));
  const refused = async (why: RegExp) => {
    const outcomes = await clusters.settle(exportAll(accessOf(east)), 400_000);
    expect(outcomes).toMatchObject([{ savedIn: 'orders.unreplicated', isDeleted: false, refusal: expect.stringMatching(why) }]);
    expect([await values(east, 'orders'), await values(east, 'orders.unreplicated')]).toEqual([['both', 'alone'], ['alone']]);
  };
  const heal = clusters.cut();
  await refused(/not known whether the source has/);
  heal();
  await clusters.settle(east.client.admin.links.alter('back', { set: { 'auto.create.mirror.topics.enable': false } }));
  await refused(/would not copy/);
  await clusters.settle(west.client.admin.deleteTopic('orders'));
  await west.createTopic('orders');
  await refused(/source does not have the topic/);
});

test("a later failover's export gets a topic of its own, and so does one whose name a user has taken", async () => {
  await using clusters = await linked(['orders']);
  const { east, west } = clusters;
  await east.createTopic('orders.unreplicated');
  await diverge(clusters, () => send(east, 'orders', { value: 'first' }));
  await clusters.settle(exportAll(accessOf(east)));
  await clusters.time.run(10_000);
  await clusters.settle(west.client.admin.links.reverse('move', { topics: ['orders'] }));
  await clusters.settle(east.client.admin.links.promote('back', { topics: ['orders'] }));
  await clusters.time.run(10_000);
  await diverge(clusters, () => send(east, 'orders', { value: 'second' }));
  await clusters.settle(exportAll(accessOf(east)));
  const saved = [];
  for (const name of await exportsOf(east)) saved.push([name, await values(east, name)]);
  expect(saved).toEqual([
    ['orders.unreplicated', []],
    ['orders.unreplicated.2', ['first']],
    ['orders.unreplicated.3', ['second']],
  ]);
});

test('waits for a named topic that is sealed, and otherwise leaves it out', async () => {
  await using clusters = await linked(['orders']);
  const { east, west } = clusters;
  await clusters.link('back', {}, west, east);
  await clusters.settle(east.client.admin.links.reverse('back'));
  const all = findDiverged(accessOf(east), 'back', { timeoutMs: 0, signal });
  expect(await clusters.settle(all)).toEqual({ diverged: [], promoted: [], sealed: ['orders'] });
  await east.refused(exportAll(accessOf(east), ['orders']), 'REQUEST_TIMED_OUT', /orders\/0 is sealed/);
  await east.refused(exportAll(accessOf(east), ['ordres']), 'RESOURCE_NOT_FOUND', /no mirror ordres/);
});
