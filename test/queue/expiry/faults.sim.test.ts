/** The expiry of queues while jobs and workers arrive, brokers fail and clocks jump. */
import { setTimeout as delay } from 'node:timers/promises';
import { simulate } from 'flotilla/testing';
import { expect, onTestFinished, test, vi } from 'vitest';
import { LedQueues } from '../../../src/features/queues/led-queues.ts';
import { name, upTo } from '../limits/scene.ts';
import { CHECK_MS, EXPIRY_SETTINGS, expiryScenario, RETENTION_MS } from './scene.ts';

const LISTED = ['workers/jobs'];
const MONTH_MS = 30 * 86_400_000;

/** Runs `arrive` once, when partition 0 has expired the queue and partition 1 is about to. */
function betweenPartitions(arrive: () => Promise<unknown>): { readonly hasArrived: boolean } {
  const { expire } = LedQueues.prototype;
  const firstExpired = Promise.withResolvers<void>();
  const outcome = { hasArrived: false };
  const spy = vi.spyOn(LedQueues.prototype, 'expire').mockImplementation(async function (this: LedQueues, ...args) {
    if (this.context.partition.partition === 0) return expire.apply(this, args).finally(firstExpired.resolve);
    await firstExpired.promise;
    spy.mockRestore();
    await arrive();
    outcome.hasArrived = true;
    return expire.apply(this, args);
  });
  onTestFinished(() => spy.mockRestore());
  return outcome;
}

expiryScenario('a job that arrives after the check keeps the queue on all partitions', { partitions: 2 }, async (scene) => {
  const { admin, send, visit, pastRetention } = scene;
  await send(1, [0, 1]);
  await visit();
  const race = betweenPartitions(() => send(1, [0, 1]));
  await pastRetention();
  expect(race.hasArrived).toBe(true);
  expect(await admin.queues.describe(name)).toMatchObject({ waiting: 2 });
  expect(await visit()).toEqual(['0:1', '1:1']);
});

expiryScenario('a worker that arrives after the check keeps its group, and repeats nothing', { partitions: 2 }, async (scene) => {
  const { admin, send, visit, work, starts, pastRetention } = scene;
  await send(1, [0, 1]);
  await visit();
  const race = betweenPartitions(async () => {
    work(() => 0);
    await delay(1_000);
  });
  await pastRetention();
  expect(race.hasArrived).toBe(true);
  await send(1, [0, 1]);
  await delay(2_000);
  expect(starts.all.map(({ offset }) => offset)).toEqual([1, 1]);
  expect(await admin.queues.list()).toEqual([{ ...name, workers: 1 }]);
  expect(await admin.queues.settings(name.group)).toContainEqual(expect.objectContaining({ key: 'share.isolation.level', isSet: true }));
});

expiryScenario('restarts of the coordinator do not postpone the expiry', { brokers: 3 }, async ({ cluster, visit, listed }) => {
  await visit();
  for (const _ of upTo(3)) {
    await delay(RETENTION_MS / 2);
    cluster.kill(1, 2, 3);
    await cluster.restart(1, 2, 3);
    await cluster.settled();
  }
  await delay(2 * CHECK_MS);
  expect(await listed()).toEqual([]);
});

expiryScenario('a partition without a leader keeps the queue until it is back', { brokers: 3 }, async (scene) => {
  const { cluster, admin, visit, listed, leaderOf, pastRetention } = scene;
  await admin.createTopic({ name: 'single', partitions: 3, replicas: 1 });
  await visit({ topic: 'single' });
  const down = await leaderOf('single');
  cluster.kill(down);
  await pastRetention();
  await pastRetention();
  const { partitions } = await admin.queues.describe({ ...name, topic: 'single' });
  expect(partitions.map(({ startOffset }) => startOffset)).toEqual([undefined, 0, 0]);
  await cluster.restart(down);
  await cluster.until(async () => expect(await listed()).toEqual([]));
});

expiryScenario('a clock that jumps ahead expires nothing', {}, async ({ cluster, send, visit, listed, expireUnfinished }) => {
  await expireUnfinished();
  await send(1);
  await visit({ end: (job) => job.reject() });
  await delay(2 * CHECK_MS);
  const { environment } = cluster.world.machine(1);
  // The first jump is too small for the brokers to distrust their clocks.
  environment!.wallSkewMs = 10 * RETENTION_MS;
  await delay(RETENTION_MS / 2);
  expect(await listed()).toEqual(LISTED);
  environment!.wallSkewMs = MONTH_MS;
  await delay(2 * RETENTION_MS);
  expect(await listed()).toEqual(LISTED);
});

expiryScenario('an idle time from a clock that was ahead starts again', {}, async ({ cluster, visit, listed, pastRetention }) => {
  const { environment } = cluster.world.machine(1);
  environment!.wallSkewMs = 10 * RETENTION_MS;
  await visit();
  await delay(2 * CHECK_MS);
  environment!.wallSkewMs = 0;
  await pastRetention();
  expect(await listed()).toEqual([]);
});

test('workers that return around the moment of expiry get each job once, while brokers are killed', async () => {
  const options = { seeds: 2, faults: [], within: '3h', brokers: 3, topics: [{ name: 'jobs', partitions: 3 }] } as const;
  const settings = { ...EXPIRY_SETTINGS, 'offsets.topic.num.partitions': 2 };
  const events: string[] = [];
  const log = { debug() {}, info: (event: string) => void events.push(event), warn() {}, error() {}, child: () => log };
  await simulate({ ...options, settings, log }, async (cluster, random) => {
    const client = await cluster.client();
    const producer = client.producer();
    const groups = upTo(12).map((at) => ({ group: `group-${at}`, accepted: new Set<string>() }));
    const sent: string[] = [];
    const catchUp = async ({ group, accepted }: (typeof groups)[number]) => {
      await using queue = client.queue('jobs', { group });
      while (accepted.size < sent.length) {
        for (const job of await queue.receive({ waitMs: 5_000 })) {
          const id = `${job.partition}:${job.offset}`;
          expect(accepted).not.toContain(id);
          if (await job.ack()) accepted.add(id);
        }
      }
    };
    for (const _ of upTo(4)) {
      for (const partition of upTo(3)) sent.push(`${partition}:${(await producer.send('jobs', { partition, value: 'job' })).offset}`);
      await Promise.all(groups.map((group) => delay(random.below(CHECK_MS)).then(() => catchUp(group))));
      await delay(RETENTION_MS + random.below(2 * CHECK_MS));
      const victim = random.pick([1, 2, 3]);
      cluster.kill(victim);
      await cluster.restart(victim);
    }
    for (const { accepted } of groups) expect([...accepted].sort()).toEqual(sent.toSorted());
    await cluster.until(async () => expect(await client.admin.queues.list()).toEqual([]), '3m');
  });
  expect(events.filter((event) => event === 'queue.expired').length).toBeGreaterThan(2 * 12);
});
