/** A job that crashes its worker takes no others with it. */
import { setTimeout as delay } from 'node:timers/promises';
import { describe, expect } from 'vitest';
import { batchWorker, expectOnlyCrashesDie, kafkaWorker, mortalClient, runningWorker } from './crashing-workers.ts';
import { expectSameReplicas } from './same-replicas.ts';
import { jobs, leaderOf, name, scenario, workerOf } from './worker-scenario.ts';

const ONE_BROKER = { brokers: 1 };
const SPREAD = { topics: ['jobs', 'more'].map((topic) => ({ name: topic, partitions: 3 })) };

describe.each([
  ['run', runningWorker],
  ['a worker that takes batches', batchWorker],
  ["Kafka's share consumer", kafkaWorker],
])('with %s, only the crashing job dies', (_, worker) => {
  for (const restartMs of [100, 60_000]) {
    scenario(
      `if a restart takes ${restartMs} ms, and it has no more deliveries than the limit`,
      async (setting) => expect(await expectOnlyCrashesDie(setting, { worker, deliveryLimit: 5, restartMs })).toBeLessThanOrEqual(6),
      ONE_BROKER,
    );
  }

  scenario(
    'on several topics and brokers',
    async (setting) => void (await expectOnlyCrashesDie(setting, { worker, deliveryLimit: 5, restartMs: 5_000 })),
    SPREAD,
  );

  scenario(
    'with the lowest limit',
    async (setting) => void (await expectOnlyCrashesDie(setting, { worker, deliveryLimit: 2, restartMs: 5_000 })),
    ONE_BROKER,
  );
});

scenario(
  "several crashing jobs on several brokers take none of a share consumer's other jobs with them",
  async (setting) => {
    await expectOnlyCrashesDie(setting, { worker: kafkaWorker, deliveryLimit: 5, restartMs: 5_000, crashesAt: [0, 7] });
  },
  SPREAD,
);

describe.each([
  ['run', runningWorker],
  ['a worker that takes batches', batchWorker],
])('with %s, several crashing jobs on several brokers take no others with them', (_, worker) => {
  for (const deliveryLimit of [2, 5]) {
    scenario(
      `with a limit of ${deliveryLimit}`,
      async (setting) => void (await expectOnlyCrashesDie(setting, { worker, deliveryLimit, restartMs: 5_000, crashesAt: [0, 7] })),
      SPREAD,
    );
  }
});

scenario(
  'run waits for its other handlers before a solo delivery, which does not count as work, and takes no job beside it',
  async ({ client, send, worker }) => {
    const events: string[] = [];
    await send('suspect');
    for (const queue of [worker(), worker()]) {
      await queue.receive({ waitMs: 60_000 });
      await queue.detach();
    }
    await delay(20_000);
    await send('before');
    void client.queue(jobs, { group: name.group, maxWorkMs: 25_000 }).run(async ({ value, signal }) => {
      events.push(`${value} begins`);
      if (value === 'suspect') await send('after');
      await delay(20_000);
      events.push(`${value} ${signal.aborted ? 'is aborted' : 'ends'}`);
    });
    await delay(70_000);
    expect(events).toEqual(['before', 'suspect', 'after'].flatMap((value) => [`${value} begins`, `${value} ends`]));
  },
  ONE_BROKER,
);

scenario('the suspects outlast a restart of the leader after each crash', async (setting) => {
  const { cluster, client } = setting;
  const meanwhile = async () => {
    await delay(3_000);
    const leader = await leaderOf(client);
    cluster.kill(leader);
    await cluster.restart(leader);
  };
  const lives = await expectOnlyCrashesDie(setting, { worker: batchWorker, deliveryLimit: 5, restartMs: 10_000, meanwhile });
  expect(lives).toBeLessThanOrEqual(6);
  await expectSameReplicas(cluster, 'jobs', 0);
});

for (const limit of ['2', '5']) {
  scenario(
    `the jobs of a worker that was killed once come back together, with a limit of ${limit}`,
    async ({ cluster, send, worker, configure }) => {
      await configure({ 'share.delivery.count.limit': limit });
      await send(...Array<string>(200).fill('a'));
      const { client, crash } = await mortalClient(cluster);
      expect(await workerOf(client).receive({ maxRecords: 200 })).toHaveLength(200);
      crash();
      expect(await worker().receive({ maxRecords: 200, waitMs: 60_000 })).toHaveLength(200);
    },
    ONE_BROKER,
  );
}

scenario(
  'while one worker has a solo delivery, the others get new and delayed jobs',
  async ({ client, send, worker, configure }) => {
    await configure({ 'share.record.lock.duration.ms': '10s' });
    await send('a', 'b', 'c');
    for (const queue of [worker(), worker()]) {
      expect(await queue.receive({ waitMs: 60_000 })).toHaveLength(3);
      await queue.detach();
    }
    expect(await worker().receive({ waitMs: 60_000 })).toMatchObject([{ value: 'a' }]);
    await send('d', 'e');
    await client.producer().send('jobs', { key: 'f', value: 'f', delay: 1_000 });
    expect(await worker().receive()).toMatchObject([{ value: 'd' }, { value: 'e' }]);
    expect(await worker().receive({ waitMs: 1_800 })).toMatchObject([{ value: 'f' }]);
    expect(await worker().receive({ waitMs: 60_000 })).toMatchObject([{ value: 'b' }]);
  },
  ONE_BROKER,
);

scenario(
  "a job beyond the group's limit outlasts single crashes, and dies of two in a row",
  async ({ client, send, worker, configure }) => {
    await configure({ 'share.delivery.count.limit': '2' });
    await send('a');
    for (const end of ['release', 'release', 'crash', 'release', 'crash', 'crash']) {
      const queue = worker();
      const [job] = await queue.receive({ waitMs: 60_000 });
      const failure = { reason: 'No.', stack: 'at handler', deliveryLimit: Number.POSITIVE_INFINITY };
      if (end === 'release') await queue.acknowledge(job!.lock, { type: 'release', ...failure });
      await queue.detach();
    }
    await delay(60_000);
    const letter = { deliveries: 6, reason: 'The lock expired. An earlier error: No.', stack: 'at handler' };
    expect(await client.admin.queues.deadLetters(name)).toMatchObject([letter]);
  },
  ONE_BROKER,
);
