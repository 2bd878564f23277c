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

test("a thread is shared neither with another owner nor with a user's module, and each connector keeps its log and secrets", async () => {
  using directory = new TemporaryDirectory();
  writeFiles(directory.join('plugins'), { 'own.js': 'globalThis.hasUsersCode = true; export const keep = (record) => record;' });
  const keys = { 'plugin.path': directory.join('plugins') };
  const { options, lines } = threadsOf({ keys, bootstrap: cluster.bootstrap, shipped: shippedIn(directory) });
  const host = new JobThreads({ ...options, threads: 1, cores: 1 });
  const done = async () => {};
  const supervisor = { report() {}, isCurrent: async () => true, countLosses: done, plan: done, permit: done };
  const stop = new AbortController();
  const running: Promise<void>[] = [];
  const startsOf = (name: string) => lines.filter(({ event, connector }) => event === 'test.planned' && connector === name);
  async function start(name: string, principal: string, more: object) {
    const config = { name, 'connector.class': 'actor', act: 'behave', pin: 'hunter2', ...more };
    const job = { connector: name, config, owner: { principal, host: '127.0.0.1' }, task: undefined };
    running.push(host.run(job, supervisor, stop.signal));
    await expect.poll(() => startsOf(name)).toHaveLength(1);
    return startsOf(name)[0]!;
  }
  const first = await start('first', 'User:ann', {});
  const own = await start('own', 'User:ann', { transforms: 'x', 'transforms.x.type': 'own.js#keep' });
  const other = await start('other', 'User:bob', {});
  const second = await start('second', 'User:ann', { pin: 'swordfish' });
  expect(first).toMatchObject({ text: '[hidden] and swordfish' });
  expect(second).toMatchObject({ text: 'hunter2 and [hidden]', threadId: first['threadId'], hasUsersCode: false });
  expect([own['hasUsersCode'], new Set([first, own, other].map(({ threadId }) => threadId)).size]).toEqual([true, 3]);
  expect(startsOf('first')).toHaveLength(1);
  stop.abort();
  await Promise.all(running);
});
