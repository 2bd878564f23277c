/** Many connectors in one real thread, on a real broker. */
import { afterAll, beforeAll, expect, test } from 'vitest';
import { DevCluster } from '../dev-cluster.ts';
import { checkNeighbours, FAULTS, startWorker, storedIn } from './neighbours.ts';
import { create, Running } from './processes.ts';

let cluster: DevCluster;

beforeAll(async () => {
  // A worker builds the bundle of its threads before it reads its keys.
  [cluster] = await Promise.all([DevCluster.start({ brokers: 1, quiet: true }), new Running(['worker', '--set', 'listeners=']).exitCode]);
});
afterAll(() => cluster[Symbol.asyncDispose]());

test.each(Object.keys(FAULTS) as (keyof typeof FAULTS)[])('a connector that does "%s" is found among twelve neighbours', (act) =>
  checkNeighbours(cluster.bootstrap, act, 6),
);

test('one of two busy connectors moves to another thread, and its records are stored and counted once', async () => {
  await using worker = await startWorker(cluster.bootstrap);
  const { url, linesOf } = worker;
  for (const name of ['older', 'newer']) await create(url, name, { 'connector.class': 'actor', act: 'work', pin: 'hunter2' });
  await expect.poll(() => linesOf('test.started')).toHaveLength(3);
  const [older, newer, moved] = linesOf('test.started');
  expect([linesOf('connect.moved'), moved]).toMatchObject([[{ connector: 'older' }], { connector: 'older' }]);
  expect([newer, moved].map((start) => start?.['threadId'] === older?.['threadId'])).toEqual([true, false]);
  const before = (await storedIn(cluster.bootstrap, 'older')).length;
  const counted = async () => Number(/records_total\{connector="older".* (\d+)/.exec(await (await fetch(`${url}/metrics`)).text())?.[1]);
  await expect.poll(counted).toBeGreaterThan(before);
  const count = await counted();
  const stored = (await storedIn(cluster.bootstrap, 'older')).map(Number).sort((a, b) => a - b);
  expect(stored.length).toBeGreaterThanOrEqual(count);
  expect(stored.filter((value, at) => stored[at - 1] === value)).toEqual([]);
  expect(stored.slice(0, count).at(-1)).toBe(count - 1);
});
