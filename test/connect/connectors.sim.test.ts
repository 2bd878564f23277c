import { TestConnect } from 'flotilla/connect/testing';
import { TestCluster } from 'flotilla/testing';
import { describe, expect, it, onTestFinished } from 'vitest';
import type { TargetState } from '../../src/connect/cluster/definition.ts';
import { JsonNumber } from '../../src/connect/index.ts';
import { MockSystem } from './mock-system.ts';

const SOURCE = { 'connector.class': 'mock-source', topic: 'rows', 'value.converter.schemas.enable': 'false' };
const SINK = { 'connector.class': 'mock-sink', topics: 'rows' };

async function start(workers = 1) {
  const system = new MockSystem();
  const cluster = await TestCluster.start({ time: 'virtual', topics: [{ name: 'rows', partitions: 1 }] });
  const connect = await TestConnect.start({ cluster, plugins: system.plugins, workers });
  onTestFinished(() => connect.close().finally(() => cluster.close()));
  const setState = (name: string, state: TargetState) => connect.ask((all, call) => all.setState(name, state, call));
  /** Waits until all tasks run, and returns the worker of each. */
  const placement = async (count: number) => {
    let placed: Record<string, string> = {};
    await cluster.until(async () => {
      const views = await connect.ask((all, call) => all.list(call));
      const running = views.flatMap(({ name, tasks }) =>
        tasks.filter(({ state }) => state === 'RUNNING').map(({ id, worker }) => [`${name}/${id}`, worker]),
      );
      placed = Object.fromEntries(running.filter(([, worker]) => connect.running.some((id) => worker === `worker-${id}:8083`)));
      expect(Object.keys(placed)).toHaveLength(count);
    });
    return placed;
  };
  return { system, cluster, connect, setState, placement };
}

describe('changes from several workers at once', () => {
  it('create a connector only once', async () => {
    const { connect } = await start(3);
    const create = (worker: number) =>
      connect.ask((all, call) => all.create('out', { ...SINK, 'batch.size': `${worker}` }, 'RUNNING', call), worker);
    const results = await Promise.allSettled([1, 2, 3].map(create));
    const outcomes = results.map((result) => (result.status === 'fulfilled' ? 'created' : result.reason.code));
    expect(outcomes.toSorted()).toEqual(['DUPLICATE_RESOURCE', 'DUPLICATE_RESOURCE', 'created']);
    expect((await connect.status('out')).config['batch.size']).toBe(`${outcomes.indexOf('created') + 1}`);
  });

  it('lose no key of a patch', async () => {
    const { connect } = await start(3);
    await connect.create('out', SINK);
    await Promise.all([1, 2, 3].map((worker) => connect.ask((all, call) => all.patch('out', { [`note.${worker}`]: 'x' }, call), worker)));
    expect((await connect.status('out')).config).toMatchObject({ 'note.1': 'x', 'note.2': 'x', 'note.3': 'x' });
  });
});

describe('workers', () => {
  it('share the tasks, and move only those of a worker that dies', async () => {
    const { connect, placement } = await start(3);
    await connect.create('out', { ...SINK, 'tasks.max': 6 });
    const before = await placement(6);
    expect(Object.values(Object.groupBy(Object.values(before), String)).map((tasks) => tasks?.length)).toEqual([2, 2, 2]);
    connect.kill(3);
    const kept = Object.entries(before).filter(([, worker]) => worker !== 'worker-3:8083');
    expect(await placement(6)).toMatchObject(Object.fromEntries(kept));
  });

  it('move no task when a configuration changes', async () => {
    const { connect, placement } = await start(2);
    for (const name of ['a', 'b', 'c']) await connect.create(name, { ...SINK, 'tasks.max': 2 });
    const before = await placement(6);
    await connect.create('b', { ...SINK, 'tasks.max': 2, 'batch.size': 7 });
    expect(await placement(6)).toEqual(before);
  });

  it('find their connectors again after all of them were stopped', async () => {
    const { connect, placement } = await start();
    await connect.create('out', SINK);
    await connect.stop(1);
    await connect.startWorker(2);
    expect(await placement(1)).toEqual({ 'out/0': 'worker-2:8083' });
  });
});

it('a connector runs again if its worker sees a stop and a resume in one moment', async () => {
  const { connect, placement } = await start(2);
  await connect.create('out', SINK);
  const holder = (await placement(1))['out/0'] === 'worker-1:8083' ? 1 : 2;
  connect.freeze(holder, '2s');
  for (const state of ['STOPPED', 'RUNNING'] as const) await connect.ask((all, call) => all.setState('out', state, call), 3 - holder);
  expect(await placement(1)).toEqual({ 'out/0': `worker-${holder}:8083` });
});

describe("a source's offsets", () => {
  it('outlive the connector', async () => {
    const { system, cluster, connect } = await start();
    system.insert('a', 1);
    await connect.create('in', SOURCE);
    await cluster.until(() => system.acknowledged.get('a') === 1);
    await connect.ask((all, call) => all.delete('in', call));
    await expect(connect.status('in')).rejects.toMatchObject({ code: 'RESOURCE_NOT_FOUND' });
    system.insert('a', 2);
    await connect.create('in', SOURCE);
    await cluster.until(() => system.acknowledged.get('a') === 2);
    expect((await cluster.records('rows')).map(({ value }) => value)).toEqual(['1', '2']);
  });

  it('change only while it is stopped, only to what it accepts, and keep all digits', async () => {
    const { system, cluster, connect, setState } = await start();
    system.insert('a', 1, 2, 3);
    await connect.create('in', SOURCE);
    await cluster.until(() => system.acknowledged.get('a') === 3);
    const alter = (offset: { position: number | string; lsn?: JsonNumber }) =>
      connect.ask((all, call) => all.alterOffsets('in', [{ partition: { table: 'a' }, offset }], call));
    await expect(alter({ position: 2 })).rejects.toThrow('must be in the STOPPED state');
    await setState('in', 'STOPPED');
    await expect(alter({ position: 'x' })).rejects.toThrow('An offset needs a position.');
    const offset = { position: 2, lsn: new JsonNumber('9223372036854775807') };
    await alter(offset);
    expect(await connect.offsets('in')).toEqual([{ partition: { table: 'a' }, offset }]);
    await setState('in', 'RUNNING');
    expect((await cluster.records('rows', { count: 4 })).map(({ value }) => value)).toEqual(['1', '2', '3', '3']);
    await setState('in', 'STOPPED');
    await connect.ask((all, call) => all.alterOffsets('in', undefined, call));
    expect(await connect.offsets('in')).toEqual([]);
  });
});

it('a task on a frozen worker cannot write once its connector is deleted', async () => {
  const { system, cluster, connect, placement } = await start(2);
  system.insert('a', 1);
  await connect.create('in', SOURCE);
  await cluster.until(() => system.acknowledged.get('a') === 1);
  const holder = (await placement(1))['in/0'] === 'worker-1:8083' ? 1 : 2;
  connect.freeze(holder, '2s');
  await connect.ask((all, call) => all.delete('in', call), 3 - holder);
  system.insert('a', 2);
  await cluster.until(() => system.open === 0);
  await cluster.clock.advance('10s');
  expect((await cluster.records('rows')).map(({ value }) => value)).toEqual(['1']);
});

describe('a task that was cut off with rows in hand, and comes back while its successor connects', () => {
  const SLOW = { ...SOURCE, 'connect.ms': 3_000 };

  async function cutOffWithRow(task: string, tasks: number) {
    const world = await start(2);
    const { system, cluster, connect, placement } = world;
    for (const table of ['a', 'b']) system.insert(table, `${table}1`);
    await connect.create('in', { ...SLOW, 'tasks.max': tasks });
    await cluster.until(() => system.acknowledged.size === 2);
    const holder = (await placement(tasks))[task] === 'worker-1:8083' ? 1 : 2;
    const heal = connect.cutOff(holder);
    system.insert('b', 'b2');
    await cluster.clock.advance(100);
    const comeBack = async () => {
      await cluster.until(() => system.opened === tasks + 1);
      heal();
      await cluster.clock.advance('20s');
      return (await cluster.records('rows')).map(({ value }) => JSON.parse(value ?? '')).sort();
    };
    return { ...world, other: 3 - holder, comeBack };
  }

  it('cannot store them if the task has moved', async () => {
    const { comeBack } = await cutOffWithRow('in/0', 1);
    expect(await comeBack()).toEqual(['a1', 'b1', 'b2']);
  });

  it('cannot store them if its table has gone to another task', async () => {
    const { connect, other, comeBack } = await cutOffWithRow('in/1', 2);
    await connect.ask((all, call) => all.patch('in', { 'tasks.max': '1' }, call), other);
    expect(await comeBack()).toEqual(['a1', 'b1', 'b2']);
  });
});

describe('a hidden secret', () => {
  it('is kept when its owner sends it back, and must be given again by anybody else', async () => {
    const { cluster, connect } = await start();
    const { config } = await connect.create('out', { ...SINK, login: 'hunter2', 'db.url': 'db://ann:hunter3@host/?password=hunter4&a=b' });
    expect(config).toMatchObject({ login: '[hidden]', 'db.url': 'db://ann:[hidden]@host/?password=[hidden]&a=b' });
    await connect.create('out', config);
    const stored = (await cluster.records('__flotilla_connect_configs')).at(-1)?.value;
    expect(JSON.parse(stored ?? '').config).toMatchObject({ login: 'hunter2', 'db.url': 'db://ann:hunter3@host/?password=hunter4&a=b' });
    await expect(connect.create('out', { ...config, 'db.url': 'db://ann:[hidden]@elsewhere/' })).rejects.toThrow('db.url: Give the secret');
    const asBob = connect.ask((all, call) =>
      all.patch('out', { 'batch.size': '1' }, { ...call, caller: { principal: 'User:bob', host: '::1' } }),
    );
    await expect(asBob).rejects.toThrow('login: Give the secret');
  });
});
