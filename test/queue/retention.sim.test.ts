/** What retention keeps for queues. */
import { setTimeout as delay } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { awaitsQueue } from '../../src/features/queues/kept-records.ts';
import type { Queue } from '../../src/features/queues/queue.ts';
import { Cause } from '../../src/queue/changes.ts';
import { MAX_DEAD } from '../../src/queue/queue-state.ts';
import { name, scenario, upTo } from './limits/scene.ts';

const jobs = (configs: Record<string, string>, brokers = 1) => ({
  brokers,
  topics: [{ name: 'jobs', partitions: 1, configs: { 'retention.ms': '5000', 'segment.ms': '1000', ...configs } }],
  settings: { 'log.retention.check.interval.ms': 2_000 },
});

scenario('it keeps a job in work, for its retry and while it is postponed, also under a new leader', jobs({}, 3), async (scene) => {
  const { cluster, admin, send, worker, leaderOf, findings } = scene;
  await send(1);
  const queue = worker();
  const next = async () => (await queue.receive({ waitMs: 30_000 }))[0]!;
  const first = await next();
  await delay(8_000);
  await first.release({ delay: 15_000 });
  await delay(5_000);
  expect(await findings()).toEqual(['queue-holds-retention notice']);
  cluster.kill(await leaderOf('jobs'));
  await (await next()).postpone({ delay: 8_000 });
  expect(await (await next()).ack()).toBe(true);
  await delay(5_000);
  expect(await cluster.records('jobs')).toEqual([]);
  expect(await admin.queues.describe(name)).toMatchObject({ lost: 0 });
});

scenario('it keeps the retry of a queue that has no worker', jobs({}), async ({ admin, send, worker }) => {
  await send(1);
  const queue = worker();
  await (await queue.receive())[0]!.release({ delay: 60_000 });
  await queue.close();
  await delay(700_000);
  expect(await admin.queues.describe(name)).toMatchObject({ waiting: 1, lost: 0 });
});

scenario(
  'it keeps a dead job until it is discarded, and health says so',
  jobs({}),
  async ({ cluster, client, admin, worker, findings }) => {
    await client.producer().send('jobs', { value: 'expired', expiresAt: Date.now() + 1_000 });
    await delay(2_000);
    await client.producer().send('jobs', { value: 'failed' });
    await (await worker().receive({ waitMs: 5_000 }))[0]!.reject();
    await delay(15_000);
    expect((await cluster.records('jobs')).map(({ value }) => `${value}`)).toEqual(['failed']);
    expect(await findings()).toContain('queue-holds-retention notice');
    expect(await admin.queues.discardDeadLetters(name, 'all')).toBe(1);
    await delay(5_000);
    expect(await cluster.records('jobs')).toEqual([]);
  },
);

scenario('it keeps the jobs of a paused queue, within the limit on bytes', jobs({}), async (scene) => {
  const { cluster, admin, send, worker, findings } = scene;
  await send(3);
  await (await worker().receive({ maxRecords: 1 }))[0]!.ack();
  await admin.queues.pause(name.group);
  await admin.alterTopicConfigs('jobs', { set: { 'retention.keep.unfinished': 'false' } });
  await delay(20_000);
  expect((await findings()).sort()).toEqual(['queue-holds-retention notice', 'queue-paused notice']);
  cluster.kill(1);
  cluster.world.time.epochMs += 7_200_000;
  await cluster.restart(1);
  await delay(20_000);
  expect(await cluster.records('jobs')).toHaveLength(2);
  expect(await findings()).toEqual(['queue-holds-retention degraded', 'queue-paused notice']);
  await admin.alterTopicConfigs('jobs', { set: { 'retention.bytes': '0' } });
  await delay(10_000);
  expect(await findings()).toEqual(['queue-lost degraded', 'queue-paused notice']);
});

scenario(
  'a stored retention.keep.unfinished keeps jobs until their queue exists',
  jobs({ 'retention.keep.unfinished': 'true' }),
  async ({ cluster, send, worker }) => {
    await send(2);
    await delay(20_000);
    expect(await cluster.records('jobs')).toHaveLength(2);
    for (const job of await worker().receive({ maxRecords: 2 })) await job.ack();
    await delay(10_000);
    expect(await cluster.records('jobs')).toEqual([]);
  },
);

test('a stored default of retention.keep.unfinished counts, unless the topic or the broker overrides it', () => {
  const setting = (key: string, value?: string) => new Map(value === undefined ? [] : [[key, value]]);
  const awaits = (ofTopic?: string, ofBroker?: string, ofCluster?: string) => {
    const key = 'flotilla.log.retention.keep.unfinished';
    const topics = new Map([['id', { configs: setting('retention.keep.unfinished', ofTopic) }]]);
    const brokerConfigs = new Map([
      [1, setting(key, ofBroker)],
      [undefined, setting(key, ofCluster)],
    ]);
    return awaitsQueue({ topics, brokerConfigs } as never, { topicId: 'id' } as never, 1 as never);
  };
  expect([awaits(undefined, undefined, 'true'), awaits(undefined, 'true', 'false')]).toEqual([true, true]);
  expect([awaits(), awaits('false', 'true'), awaits(undefined, 'false', 'true')]).toEqual([false, false, false]);
});

scenario('a queue stops before it would forget a dead job', jobs({}), async ({ cluster, admin, send, worker }) => {
  await admin.queues.reset(name, 'beginning');
  await send(MAX_DEAD + 2);
  // Rejecting that many jobs one by one would take long, so all but three die in one change, which a new leader then finds.
  const { queues } = await cluster.world.machine(1).operations!;
  const [{ context }] = [...queues.host.queues()] as [Queue];
  const offsets = upTo(MAX_DEAD - 1);
  const groupId = name.group;
  const records = offsets.map((offset) => ({ offset, dueMs: 0, key: 0 }));
  await context.writer.write({ type: 'read', groupId, nextOffset: offsets.length, records });
  await context.writer.write({ type: 'died', groupId, offsets, atMs: 1, cause: Cause.rejected, isCopied: false, message: '' });
  cluster.kill(1);
  await cluster.restart(1);
  const queue = worker();
  const taken = await queue.receive({ maxRecords: 10 });
  expect(taken).toHaveLength(1);
  await taken[0]!.reject();
  expect(await queue.receive({ waitMs: 1_000 })).toEqual([]);
  const [partition] = (await admin.queues.describe(name)).partitions;
  expect(partition).toMatchObject({ dead: MAX_DEAD, waiting: 2, problem: expect.stringContaining('Retry or discard them') });
  await admin.queues.discardDeadLetters(name, [{ partition: 0, offset: 0 }]);
  expect(await queue.receive({ maxRecords: 10, waitMs: 5_000 })).toHaveLength(1);
});
