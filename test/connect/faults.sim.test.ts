/** Source, topic and sink, while workers and brokers are killed, frozen and cut off, and while the connectors are changed. */

import { defineTransform } from 'flotilla/connect';
import { TestConnect } from 'flotilla/connect/testing';
import { type SeededRandom, simulate, type TestCluster } from 'flotilla/testing';
import { expect, it } from 'vitest';
import { seeds } from '../seeds.ts';
import { further } from '../variants.ts';
import { untilLosses } from './findings.ts';
import { MockSystem } from './mock-system.ts';

const TABLES = ['a', 'b', 'c'];
const WORKERS = [1, 2, 3];
const SESSION_MS = 2_000;
const FAULTS = 10;
const PLAIN = { 'key.converter.schemas.enable': false, 'value.converter.schemas.enable': false };
/** The sink refuses the first, and the source's transform the second. */
const BAD_ROWS = ['poison', 'broken'];
const picky = defineTransform({
  name: 'picky',
  doc: 'Refuses some rows.',
  config: {},
  create: () => (record) => (record.value === 'broken' ? Promise.reject(new Error('The row is broken.')) : record),
});
const sourceOf = (tasks: number) => ({
  'connector.class': 'mock-source',
  topic: 'rows',
  'tasks.max': tasks,
  'batch.size': 3,
  'connect.ms': 700,
  'errors.tolerance': 'all',
  transforms: 'picky',
  'transforms.picky.type': 'picky',
  ...PLAIN,
});
const sinkOf = (tasks: number) => ({
  'connector.class': 'mock-sink',
  topics: 'rows',
  'tasks.max': tasks,
  'delay.ms': 30,
  'errors.tolerance': 'all',
  ...PLAIN,
});
const sleep = (ms: number) => new Promise((resolve) => setTimeout(resolve, ms));

function faultsOf(connect: TestConnect, system: MockSystem, random: SeededRandom): ((worker: number, ms: number) => Promise<unknown>)[] {
  const restart = async (worker: number, ms: number) => {
    await sleep(ms);
    await connect.cluster.until(() => connect.startWorker(worker), '3m');
  };
  /** A broker's fault may fail a call. The call may have been applied all the same. */
  const change = (work: () => Promise<unknown>) => connect.cluster.until(work, '3m');
  const setState = (state: 'RUNNING' | 'PAUSED' | 'STOPPED') => change(() => connect.ask((all, call) => all.setState('in', state, call)));
  return [
    (worker, ms) => Promise.resolve(connect.kill(worker)).then(() => restart(worker, ms)),
    (worker, ms) => connect.stop(worker).then(() => restart(worker, ms)),
    // The next fault comes while the worker is still frozen, so that it wakes up in another world.
    async (worker, ms) => connect.freeze(worker, 2 * ms),
    async (worker, ms) => void setTimeout(connect.cutOff(worker), 2 * ms),
    () => change(() => connect.create('in', sourceOf(1 + random.below(3)))),
    () => change(() => connect.create('out', sinkOf(1 + random.below(3)))),
    () => setState(random.below(2) === 0 ? 'PAUSED' : 'STOPPED').then(() => setState('RUNNING')),
    async (_, ms) => {
      system.isDown = true;
      await sleep(ms);
      system.isDown = false;
    },
  ];
}

async function scenario(cluster: TestCluster, random: SeededRandom): Promise<void> {
  const system = new MockSystem();
  await using connect = await TestConnect.start({
    cluster,
    plugins: [...system.plugins, picky],
    workers: WORKERS.length,
    sessionTimeoutMs: SESSION_MS,
  });
  let rows = 0;
  const feed = setInterval(() => {
    for (const table of TABLES) system.insert(table, `${table}${rows}`);
    if (rows++ % 10 === 0) system.insert(random.pick(TABLES), ...BAD_ROWS);
  }, 100);
  await cluster.until(() => connect.create('in', sourceOf(3)), '3m');
  await cluster.until(() => connect.create('out', sinkOf(2)), '3m');
  const faults = faultsOf(connect, system, random);
  const untried = [...faults];
  for (let round = 0; round < FAULTS; round++) {
    // Each fault runs once before any repeats.
    const fault = untried.splice(random.below(untried.length), 1)[0] ?? random.pick(faults);
    await fault(1 + random.below(WORKERS.length), random.below(2 * SESSION_MS));
    await sleep(random.below(SESSION_MS));
  }
  clearInterval(feed);
  const bad = Math.ceil(rows / 10);
  await cluster.until(() => expect(new Set(system.values).size).toBe(TABLES.length * rows), '3m');
  await cluster.until(async () => {
    const stored = await cluster.records('rows');
    expect(stored.length).toBeGreaterThanOrEqual(TABLES.length * rows + bad);
  }, '3m');
  const stored = await cluster.records('rows');
  for (const table of TABLES) {
    const values = stored.filter(({ key }) => key === `"${table}"`).map(({ value }) => JSON.parse(value ?? ''));
    expect(values).toEqual(system.tables.get(table)?.filter((row) => row !== 'broken'));
  }
  await cluster.until(() => untilLosses(cluster, `skipped ${bad} records`, `skipped ${bad} records`), '3m');
  await cluster.until(async () => {
    const views = [await connect.status('in'), await connect.status('out')];
    expect(new Set(views.flatMap(({ connector, tasks }) => [connector, ...tasks]).map(({ state }) => state))).toEqual(new Set(['RUNNING']));
    expect(system.open).toBe(views.flatMap(({ tasks }) => tasks).length);
  }, '3m');
}

it.each(seeds([1], Number(process.env['CONNECT_SEEDS'] ?? further(1))))(
  'each row is stored once and in order, and reaches the sink, or is counted once as bad (seed %i)',
  async (seed) => {
    const { faults } = await simulate({ seeds: [seed], topics: [{ name: 'rows', partitions: 3 }], within: '20m' }, scenario);
    expect(faults).toBeGreaterThan(0);
  },
);
