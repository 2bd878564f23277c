/** The sinks that skip repeats by offset, after a restore has given their offsets to other records. Their destinations are mocks. */
import { type GivenConfig, TestConnect, type TestConnectOptions } from 'flotilla/connect/testing';
import { describe, expect, it, onTestFinished } from 'vitest';
import { snowflakeSink } from '../../connectors/snowflake/index.ts';
import type { Client } from '../../src/client/index.ts';
import { backUp } from '../backup.ts';
import { MockStore } from '../connect/storage/mock-store.ts';
import { SnowflakeMock } from './snowflake/mock.ts';

interface Destination {
  readonly plugins: TestConnectOptions['plugins'];
  readonly config: GivenConfig;
  /** The stored rows as JSON. */
  rows(): readonly string[];
}

async function storage(): Promise<Destination> {
  const store = new MockStore();
  const rows = () => Object.values(store.texts).flatMap((text) => text.trimEnd().split('\n'));
  return { plugins: store.plugins, config: { 'connector.class': 'store-sink', 'rotate.schedule.interval.ms': 1_000 }, rows };
}

async function snowflake(): Promise<Destination> {
  const mock = await SnowflakeMock.start();
  onTestFinished(() => mock[Symbol.asyncDispose]());
  const config = { 'connector.class': 'snowflake-sink', ...mock.configAt(), 'snowflake.streaming.max.client.lag': 0 };
  return { plugins: [snowflakeSink], config, rows: () => mock.linesOf('T') };
}

async function start({ plugins, config, rows }: Destination, configs: Record<string, string> = {}) {
  const connect = await TestConnect.start({ plugins, defaults: { 'key.converter': 'StringConverter' } });
  onTestFinished(() => connect.close());
  const { cluster } = connect;
  const use = async (work: (client: Client) => Promise<unknown>) => {
    const client = await cluster.client();
    await work(client);
    await client.close();
  };
  // The records' times must not be what tells two histories apart.
  const timestamp = Math.floor(cluster.clock.now());
  const recordOf = (id: string) => ({ key: id, value: JSON.stringify({ id }), timestamp });
  const send = (ids: string) => use((client) => client.producer().sendBatch('t', Array.from(ids, recordOf)));
  const commit = (id: string) => use((client) => client.producer({ transactionalId: 'p' }).transaction((tx) => tx.send('t', recordOf(id))));
  const create = (more: GivenConfig = {}) =>
    connect.create('c', { ...config, topics: 't', 'value.converter.schemas.enable': false, ...more });
  const soon = (condition: () => unknown) => cluster.until(() => cluster.clock.advance(300).then(condition));
  const has = (ids: string) => soon(() => expect(rows().map((row) => JSON.parse(row).id)).toEqual([...ids]));
  const rewind = async (more?: GivenConfig) => {
    await connect.ask((all, call) => all.setState('c', 'STOPPED', call));
    await soon(() => connect.ask((all, call) => all.alterOffsets('c', undefined, call)));
    await cluster.clock.advance('2s');
    await create(more);
    await connect.ask((all, call) => all.setState('c', 'RUNNING', call));
  };
  await use(({ admin }) => admin.createTopic({ name: 't', partitions: 1, configs }));
  return { connect, cluster, use, send, commit, create, soon, has, rewind };
}

type Scene = Awaited<ReturnType<typeof start>>;

/** Stores three records, restores a backup that has only the first, and starts the sink again after `produce`. */
async function restored(destination: Destination, produce: (scene: Scene) => Promise<void>) {
  const scene = await start(destination);
  const { connect, cluster, send, create, has } = scene;
  await send('a');
  await connect.stop(1);
  const restore = backUp(cluster);
  await send('bc');
  await connect.startWorker(1);
  await create();
  await has('abc');
  await connect.stop(1);
  await restore();
  await cluster.clock.advance('2s');
  await produce(scene);
  await connect.startWorker(1);
  await create({ 'errors.tolerance': 'all', 'consumer.override.max.poll.records': 1 });
  return { ...scene, task: async () => (await connect.status('c')).tasks[0] };
}

describe.each(Object.entries({ storage, snowflake }))('the %s sink', (_, destination) => {
  it.each([
    ['fewer records', ({ send }: Scene) => send('x')],
    ['more records', ({ send }: Scene) => send('xyz')],
    ['a marker at the last stored offset', ({ commit }: Scene) => commit('x').then(() => commit('y'))],
  ])('stops if the restored topic has %s', async (_, produce) => {
    const { soon, task, has } = await restored(await destination(), produce);
    await soon(async () => expect((await task())?.trace ?? 'no failure').toMatch(/t-0.*restore/));
    await has('abc');
  });

  it('goes on after retention, a reset of its offsets and a new transform', async () => {
    const { send, create, has, use, rewind } = await start(await destination());
    await send('abc');
    await create();
    await has('abc');
    await use(({ admin }) => admin.deleteRecords([{ topic: 't', partition: 0, before: 1 }]));
    await rewind({ transforms: 'at', 'transforms.at.type': 'InsertField$Value', 'transforms.at.offset.field': 'at' });
    await send('d');
    await has('abcd');
  });

  it('goes on if the last stored record was compacted, also once compaction is off', async () => {
    const compacted = { 'cleanup.policy': 'compact', 'segment.ms': '1000', 'min.cleanable.dirty.ratio': '0' };
    const { connect, cluster, send, create, has, use, rewind } = await start(await destination(), compacted);
    await send('ab');
    await create();
    await has('ab');
    await connect.ask((all, call) => all.setState('c', 'STOPPED', call));
    for (const id of 'bcd') {
      await cluster.clock.advance('2s');
      await send(id);
    }
    await cluster.until(async () => {
      await cluster.clock.advance('15s');
      expect((await cluster.records('t')).map(({ offset }) => offset)).toEqual([0, 2, 3, 4]);
    }, '10m');
    await use(({ admin }) => admin.alterTopicConfigs('t', { set: { 'cleanup.policy': 'delete' } }));
    await rewind();
    await has('abbcd');
  });
});
