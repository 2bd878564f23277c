/** What retention keeps for queues. */
import { setTimeout as delay } from 'node:timers/promises';
import { expect } from 'vitest';
import { name, scenario } from './limits/scene.ts';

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

scenario("it takes a forgotten group's retry in the end, and counts it", jobs({}), async ({ admin, send, worker }) => {
  await send(1);
  const queue = worker();
  await (await queue.receive())[0]!.release({ delay: 60_000 });
  await queue.close();
  await delay(650_000);
  expect(await admin.queues.describe(name)).toMatchObject({ waiting: 1, lost: 0 });
  await delay(20_000);
  expect(await admin.queues.describe(name)).toMatchObject({ waiting: 0, lost: 1 });
});

scenario('the unread jobs behind a kept one are still reported as in danger', jobs({}), async ({ admin, send, worker, findings }) => {
  await send(3);
  const [job] = await worker().receive({ maxRecords: 1 });
  await delay(15_000);
  expect((await findings()).sort()).toEqual(['queue-holds-retention notice', 'queue-near-retention degraded']);
  await job!.ack();
  await delay(5_000);
  expect(await admin.queues.describe(name)).toMatchObject({ lost: 2 });
});

scenario(
  'a topic can keep all unfinished jobs, within its limit on bytes',
  jobs({ 'retention.keep.unfinished': 'true' }),
  async (scene) => {
    const { cluster, client, admin, worker, findings } = scene;
    await client.producer().sendBatch('jobs', Array(3).fill({ value: 'old', timestamp: Date.now() - 7_200_000 }));
    await delay(10_000);
    expect(await findings()).toEqual(['queue-missing notice']);
    await (await worker().receive({ maxRecords: 1 }))[0]!.ack();
    await admin.queues.pause(name.group);
    await delay(10_000);
    expect(await cluster.records('jobs')).toHaveLength(2);
    expect(await findings()).toEqual(['queue-holds-retention degraded', 'queue-paused notice']);
    await admin.alterTopicConfigs('jobs', { set: { 'retention.bytes': '0' } });
    await delay(10_000);
    expect(await findings()).toEqual(['queue-lost degraded', 'queue-paused notice']);
  },
);
