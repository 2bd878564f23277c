/** Handlers that block the event loop, which takes no time in the simulator. */
import { setTimeout as delay } from 'node:timers/promises';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { connect, type QueueRecord } from '../../src/client/index.ts';
import { DevCluster } from '../dev-cluster.ts';

const LOCK_MS = 2_000;
const JOBS = 8;
const ONCE_EACH = Array.from({ length: JOBS }, (_, offset) => `${offset}: delivery 1`);

let cluster: DevCluster;
beforeAll(async () => {
  cluster = await DevCluster.start({ brokers: 1, quiet: true });
});
afterAll(() => cluster[Symbol.asyncDispose]());

/** Uses no CPU. */
const block = (ms: number) => void Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms);

async function callsOf(topic: string, handler: (job: QueueRecord) => unknown): Promise<string[]> {
  await using client = await connect({ bootstrap: cluster.bootstrap });
  const { queues } = client.admin;
  await client.admin.createTopic({ name: topic, partitions: 1 });
  await queues.configure(topic, { set: { 'share.record.lock.duration.ms': `${LOCK_MS}` } });
  await client.producer().sendBatch(topic, Array(JOBS).fill({ value: '' }));
  const calls: string[] = [];
  void client.queue(topic, { group: topic }).run((job) => {
    calls.push(`${job.offset}: delivery ${job.attempt}`);
    return handler(job);
  });
  const isDone = async () => (await queues.describe({ topic, group: topic })).partitions[0]?.startOffset === JOBS;
  while (calls.length < JOBS || (calls.length === JOBS && !(await isDone()))) await delay(50);
  return calls.sort();
}

test('jobs that wait behind one that computes beyond the lock lose no delivery', async () => {
  expect(await callsOf('first', ({ offset }) => offset === 0 && block(1.2 * LOCK_MS))).toEqual(ONCE_EACH);
});

test('jobs that compute one after another after an await run once, and one that waits meanwhile keeps its lock', async () => {
  const calls = await callsOf('later', async ({ offset, signal }) => {
    if (offset === 0) return delay(1.7 * LOCK_MS, undefined, { signal });
    await delay(10);
    block(LOCK_MS / 6);
  });
  expect(calls).toEqual(ONCE_EACH);
});
