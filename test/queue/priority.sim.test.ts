/** One worker on several topics, whose partitions are on three brokers. */
import { setTimeout as delay } from 'node:timers/promises';
import { type Client, defineTopic, json, type QueueOptions } from 'flotilla/client';
import { describe, expect, expectTypeOf } from 'vitest';
import { variants } from '../variants.ts';
import { jobs, name, scenario } from './worker-scenario.ts';

const { group } = name;
const TOPICS = ['a', 'b', 'c'];
const weights = { a: 3, b: 1, c: 10 };
const prioritized: typeof scenario = (title, run) =>
  scenario(title, run, { topics: TOPICS.map((topic) => ({ name: topic, partitions: 3 })) });
const countOf = (order: string, topic: string) => order.split(topic).length - 1;

/** Most records go to one broker, so that the others run out first. */
function fill(client: Client, topic: string, count: number, value = '') {
  const records = Array.from({ length: count }, (_, at) => ({ value, partition: Math.min(at % 6, 2) }));
  return client.producer().sendBatch(topic, records);
}

interface Work extends Partial<QueueOptions> {
  readonly concurrency: number;
  readonly during?: (started: number) => unknown;
}

/** Returns the topics in the order in which `count` jobs began, and the time from the first to the last. */
async function work(client: Client, count: number, { concurrency, during = () => delay(50), ...options }: Work) {
  const queue = client.queue(TOPICS, { group, ...options });
  const times: number[] = [];
  let order = '';
  await queue.run(
    ({ topic }) => {
      order += topic;
      if (times.push(Date.now()) === count) void queue.close();
      return during(order.length);
    },
    { concurrency },
  );
  return { order, tookMs: times.at(-1)! - times[0]! };
}

describe('strict order', () => {
  prioritized('holds with a backlog', async ({ client }) => {
    for (const topic of TOPICS) await fill(client, topic, 30);
    expect((await work(client, 90, { concurrency: 8 })).order).toMatch(/^a{30}b{30}c{30}$/);
  });

  prioritized('begins at the end of each topic when the worker starts, and not when it gets there', async ({ client }) => {
    await client.admin.queues.reset({ topic: 'a', group }, 'beginning');
    await Promise.all([fill(client, 'a', 6), fill(client, 'c', 1)]);
    let order = '';
    const queue = client.queue(TOPICS, { group, from: 'end' });
    void queue.run(
      ({ topic }) => {
        order += topic;
        return delay(500);
      },
      { concurrency: 1 },
    );
    await delay(1_000);
    await fill(client, 'c', 3);
    await delay(5_000);
    expect(order).toBe('aaaaaaccc');
  });

  prioritized('puts a job first that is sent while another runs', async ({ client }) => {
    await fill(client, 'c', 5);
    const during = (started: number) => started === 2 && Promise.all([fill(client, 'b', 1), fill(client, 'a', 2)]);
    expect((await work(client, 8, { concurrency: 1, during })).order).toBe('ccaabccc');
  });

  prioritized('holds if the jobs do not fit into one response', async ({ client }) => {
    await Promise.all([fill(client, 'a', 6, 'x'.repeat(800_000)), fill(client, 'b', 6)]);
    expect((await work(client, 12, { concurrency: 16 })).order).toMatch(/^a{6}b{6}$/);
  });

  prioritized('loses no job when a broker dies', async ({ client, cluster }) => {
    for (const topic of TOPICS) await fill(client, topic, 12);
    const { order } = await work(client, 36, { concurrency: 4, during: (started) => started === 5 && cluster.kill(2) });
    expect(TOPICS.map((topic) => countOf(order, topic))).toEqual([12, 12, 12]);
  });
});

describe('weights', () => {
  prioritized('divide the jobs, and an empty topic leaves no place idle', async ({ client }) => {
    await Promise.all([fill(client, 'a', 60), fill(client, 'b', 60)]);
    const { order, tookMs } = await work(client, 120, { concurrency: 20, weights, during: () => delay(1_000) });
    expect(Math.abs(countOf(order.slice(0, 60), 'a') - 45)).toBeLessThanOrEqual(2);
    expect(Math.floor(tookMs / 1_000)).toBe(5);
  });

  prioritized('give a topic that was empty its share, and no more', async ({ client }) => {
    await fill(client, 'a', 60);
    const { order } = await work(client, 50, { concurrency: 1, weights, during: (started) => started === 30 && fill(client, 'b', 20) });
    expect(countOf(order, 'b')).toBeOneOf([4, 5]);
  });
});

describe.each([{ 'share.max.records.per.second': '10' }, ...variants({ 'share.max.concurrency': '1' })])('under %o', (limit) => {
  const during = () => delay(80);

  prioritized('strict order holds, and the limit is used', async ({ client, configure }) => {
    await configure(limit as Record<string, string>);
    for (const topic of TOPICS) await fill(client, topic, 12);
    const { order, tookMs } = await work(client, 36, { concurrency: 8, during });
    expect(order).toMatch(/^a{12}b{12}c{12}$/);
    expect(tookMs).toBeLessThan(4_500);
  });

  prioritized('weights hold, and the limit is used', async ({ client, configure }) => {
    await configure(limit as Record<string, string>);
    await Promise.all([fill(client, 'a', 60), fill(client, 'b', 60)]);
    const { order, tookMs } = await work(client, 48, { concurrency: 8, weights, during });
    expect(Math.abs(countOf(order, 'a') - 36)).toBeLessThanOrEqual(3);
    expect(tookMs).toBeLessThan(6_000);
  });
});

scenario(
  'a list of topics is checked, and keeps their types',
  async ({ client, send }) => {
    expect(() => client.queue([], { group })).toThrow('1 to 100 different topics');
    expect(() => client.queue([jobs, 'jobs'], { group })).toThrow('1 to 100 different topics');
    expect(() => client.queue(['a', 'b'], { group, weights })).toThrow('weights must name exactly the topics of the queue: a, b.');
    expect(() => client.queue(['a'], { group, weights: { a: 0 } })).toThrow('weights.a must be a whole number');
    const sums = defineTopic('sums', { value: json<number>() });
    await client.admin.createTopic({ name: 'sums', partitions: 1 });
    await Promise.all([send('text'), client.producer().send(sums, { value: 7 })]);
    const queue = client.queue([sums, jobs], { group });
    const values = [...(await queue.receive()), ...(await queue.receive()), ...(await queue.receive())].map(({ value }) => value);
    expectTypeOf(values).toEqualTypeOf<(string | number)[]>();
    expect(values).toEqual([7, 'text']);
  },
  { brokers: 1 },
);
