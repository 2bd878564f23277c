/** Shipped connectors that share a real thread, on a real broker. */
import { afterAll, beforeAll, expect, test } from 'vitest';
import { JobThreads } from '../../src/worker/threads/job-threads.ts';
import { DevCluster } from '../dev-cluster.ts';
import { TemporaryDirectory } from '../processes.ts';
import { checkNeighbours, shippedIn } from './neighbours.ts';
import { threadsOf, writeFiles } from './parts.ts';
import { Running } from './processes.ts';

let cluster: DevCluster;

beforeAll(async () => {
  // A worker builds the bundle of its threads before it reads its keys.
  [cluster] = await Promise.all([DevCluster.start({ brokers: 1, quiet: true }), new Running(['worker', '--set', 'listeners=']).exitCode]);
});
afterAll(() => cluster[Symbol.asyncDispose]());

test.each(['throw', 'spin', 'leak'] as const)('a connector that does "%s" fails alone, and its neighbours lose nothing', (act) =>
  checkNeighbours(cluster.bootstrap, act, 1),
);

/** Runs actors in a worker's threads, of which one may be shared. */
function actorsIn(directory: TemporaryDirectory, keys: Readonly<Record<string, string>> = {}) {
  const { options, lines } = threadsOf({ keys, bootstrap: cluster.bootstrap, shipped: shippedIn(directory) });
  const host = new JobThreads({ ...options, threads: 1, cores: 1 });
  const done = async () => {};
  const supervisor = { report() {}, isCurrent: async () => true, countLosses: done, signals: async () => [], plan: done, permit: done };
  const stop = new AbortController();
  const running: Promise<void>[] = [];
  const startsOf = (name: string) => lines.filter(({ event, connector }) => event === 'test.planned' && connector === name);
  return {
    startsOf,
    async start(name: string, principal: string, more: object = {}) {
      const config = { name, 'connector.class': 'actor', act: 'behave', pin: 'hunter2', ...more };
      const job = { connector: name, config, owner: { principal, host: '127.0.0.1' }, task: undefined };
      running.push(host.run(job, supervisor, stop.signal));
      await expect.poll(() => startsOf(name)).toHaveLength(1);
      return startsOf(name)[0]!;
    },
    async [Symbol.asyncDispose]() {
      stop.abort();
      await Promise.all(running);
    },
  };
}

test("a thread is shared neither with another owner nor with a user's module, and each connector keeps its log and secrets", async () => {
  using directory = new TemporaryDirectory();
  writeFiles(directory.join('plugins'), { 'own.js': 'globalThis.hasUsersCode = true; export const keep = (record) => record;' });
  await using actors = actorsIn(directory, { 'plugin.path': directory.join('plugins') });
  const first = await actors.start('first', 'User:ann');
  const own = await actors.start('own', 'User:ann', { transforms: 'x', 'transforms.x.type': 'own.js#keep' });
  const other = await actors.start('other', 'User:bob');
  const second = await actors.start('second', 'User:ann', { pin: 'swordfish' });
  expect(first).toMatchObject({ text: '[hidden] and swordfish' });
  expect(second).toMatchObject({ text: 'hunter2 and [hidden]', threadId: first['threadId'], hasUsersCode: false });
  expect([own['hasUsersCode'], new Set([first, own, other].map(({ threadId }) => threadId)).size]).toEqual([true, 3]);
  expect([first, own, other].map(({ youngMb }) => youngMb)).toEqual([48, 24, 24]);
  expect(actors.startsOf('first')).toHaveLength(1);
});

test('with a fifth connector, those of a large thread go on in a small one, once', async () => {
  using directory = new TemporaryDirectory();
  await using actors = actorsIn(directory);
  const earlier = ['a', 'b', 'c', 'd'];
  for (const name of earlier) await actors.start(name, 'User:ann');
  const { threadId } = await actors.start('fifth', 'User:ann');
  const starts = () => earlier.map(actors.startsOf);
  await expect.poll(starts).toMatchObject(earlier.map(() => [{ youngMb: 48 }, { youngMb: 24, threadId }]));
  expect(await actors.start('sixth', 'User:ann')).toMatchObject({ threadId });
  expect(starts().flat()).toHaveLength(8);
});

test('a shared thread that only waits, as for a free core, is not split', async () => {
  using directory = new TemporaryDirectory();
  await using actors = actorsIn(directory, { 'flotilla.connect.stall.timeout.ms': '9000' });
  const { threadId } = await actors.start('first', 'User:ann');
  expect(await actors.start('slow', 'User:ann', { act: 'wait' })).toMatchObject({ threadId });
});
