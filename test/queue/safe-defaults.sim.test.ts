/** What a worker of the SDK gets without any setting. */
import { setTimeout as delay } from 'node:timers/promises';
import type { TestCluster } from 'flotilla/testing';
import { describe, expect, test } from 'vitest';
import { handlerBackoffAfter } from '../../src/broker/config/queue-settings.ts';
import { MAX_ISOLATED_GROUPS } from '../../src/features/queues/operations/isolation.ts';
import { SAFE_DEFAULTS_LEVEL } from '../../src/metadata/feature-levels.ts';
import { jobs, leaderOf, name, scenario, valuesOf, workerOf } from './worker-scenario.ts';

const { group } = name;
const numbers = (count: number) => Array.from({ length: count }, (_, at) => `${at}`);
const ONE_BROKER = { brokers: 1 };

async function watchedClient(cluster: TestCluster) {
  const warnings: unknown[] = [];
  const warn = (_event: string, fields?: { readonly advice?: unknown }) => void warnings.push(fields?.advice);
  return { warnings, client: await cluster.client({ logger: { debug() {}, info() {}, warn, error: warn } }) };
}

describe('the back-off of run', () => {
  test('spans 75 s at the worst jitter, and stays below the maximum', () => {
    const waits = (draw: number, maxMs = 3_600_000) => {
      const settings = { hasBackoff: false, backoff: { firstMs: 0, multiplier: 2, maxMs } };
      return [1, 2, 3, 4].map((deliveries) => handlerBackoffAfter(settings, deliveries, { uint32: () => draw }));
    };
    expect(waits(0)).toEqual([5_000, 10_000, 20_000, 40_000]);
    expect(waits(2 ** 32 - 1, 20_000)).toEqual([7_422, 14_844, 20_000, 20_000]);
  });

  scenario(
    'outlasts an outage of a minute, and spreads the retries',
    async ({ send, worker }) => {
      await send(...numbers(20));
      const backMs = Date.now() + 70_000;
      const seconds = [] as number[];
      void worker().run(() => {
        if (Date.now() < backMs) throw new Error('The database is away.');
        seconds.push(Math.floor(Date.now() / 1_000));
      });
      await delay(120_000);
      expect(seconds).toHaveLength(20);
      expect(new Set(seconds).size).toBeGreaterThan(5);
    },
    ONE_BROKER,
  );

  scenario("yields to a group's 0, and the last error outlasts the leader", async ({ cluster, client, send, worker, configure }) => {
    await configure({ 'share.retry.backoff.ms': '0' });
    await send('a');
    void worker().run(({ attempt }) => Promise.reject(new Error(`failure ${attempt}`)));
    await delay(3_000);
    cluster.kill(await leaderOf(client));
    expect(await client.admin.queues.deadLetters(name)).toMatchObject([{ cause: 'exhausted', reason: 'failure 5' }]);
  });
});

scenario(
  'a job that dies without a reason has its error from before, also in the dead letter topic',
  async ({ cluster, client, send, worker, configure }) => {
    await client.admin.createTopic({ name: 'dlq.jobs', configs: { 'errors.deadletterqueue.group.enable': 'true' } });
    await configure({
      'errors.deadletterqueue.topic.name': 'dlq.jobs',
      'share.delivery.count.limit': '2',
      'share.record.lock.duration.ms': '1s',
      'share.renew.acknowledge.enable': 'false',
    });
    await send('a', 'b');
    const queue = worker();
    for (const job of await queue.receive()) await job.release({ reason: `No ${job.value}.` });
    await (await queue.receive())[1]!.reject();
    await delay(2_000);
    const letters = await client.admin.queues.deadLetters(name);
    expect(letters.map(({ reason }) => reason)).toEqual(['The lock expired. An earlier error: No a.', 'No b.']);
    expect(await cluster.records('dlq.jobs', { count: 2 })).toMatchObject([
      { headers: { '__dlq.errors.message': 'A worker rejected the record. No b.' } },
      { headers: { '__dlq.errors.message': expect.stringContaining('No a.') } },
    ]);
  },
  ONE_BROKER,
);

scenario(
  'a job has a reason even if what its handler throws is no error with a message',
  async ({ client, send, worker, configure }) => {
    await configure({ 'share.retry.backoff.ms': '0' });
    const refused = new AggregateError([new Error('connect ECONNREFUSED')]);
    const circle = new Error('Its own cause.');
    circle.cause = circle;
    const reasons = new Map<unknown, string>([
      [refused, 'connect ECONNREFUSED'],
      [new RangeError(), 'RangeError'],
      [{ message: 'No such row.' }, 'No such row.'],
      ['text', 'text'],
      [new TypeError('fetch failed', { cause: refused }), 'fetch failed: connect ECONNREFUSED'],
      [new Error('No mail: timeout', { cause: new Error('timeout') }), 'No mail: timeout'],
      [circle, 'Its own cause.'],
      [{ status: 503 }, 'an object with status'],
      [Object.assign(Object.create(null), { id: 1n }), 'an object with id'],
      ['', "'' (a string)"],
    ]);
    const thrown = [...reasons.keys()];
    await send(...numbers(thrown.length));
    void worker().run(({ offset }) => Promise.reject(thrown[offset]));
    await delay(1_000);
    const letters = await client.admin.queues.deadLetters(name);
    expect(letters.map(({ reason }) => reason)).toEqual([...reasons.values()]);
  },
  ONE_BROKER,
);

scenario(
  "an error that the application's logger cannot write is logged without it, and takes no place",
  async ({ cluster, send, configure }) => {
    await configure({ 'share.retry.backoff.ms': '0' });
    await send('a');
    const lines: string[] = [];
    const warn = (_event: string, fields?: object) => void lines.push(JSON.stringify(fields));
    const client = await cluster.client({ logger: { debug() {}, info() {}, warn, error: warn } });
    const error = new Error('Request failed');
    void workerOf(client).run(() => Promise.reject(Object.assign(error, { request: { error } })), { concurrency: 1 });
    await delay(1_000);
    expect(await client.admin.queues.deadLetters(name)).toMatchObject([{ deliveries: 5, reason: 'Request failed' }]);
    expect(lines).toEqual(Array(5).fill(expect.stringContaining('Request failed')));
  },
  ONE_BROKER,
);

scenario(
  'an error after the handler has ended its job is a warning',
  async ({ cluster, send }) => {
    const { client, warnings } = await watchedClient(cluster);
    await send('a');
    void workerOf(client).run((job) => job.ack().then(() => Promise.reject(new Error('No mail.'))));
    await delay(1_000);
    expect(warnings).toEqual(['The handler of jobs-0 at offset 0 threw after it had ended the record, which changes nothing: No mail.']);
  },
  ONE_BROKER,
);

scenario(
  'a job is retried if the record of the wrong type is one that its handler sends',
  async ({ client, send, worker }) => {
    await send('a');
    void worker().run(() => client.producer().send(jobs, { key: 'k', value: 7 as never }));
    await delay(1_000);
    expect(await client.admin.queues.describe(name)).toMatchObject({ delayed: 1, dead: 0 });
  },
  ONE_BROKER,
);

scenario(
  'a job that throws its worker out of the loop dies in the end, and the others get their turn',
  async ({ client, send, worker }) => {
    await send('poison', 'next');
    const live = async () => {
      for await (const job of worker()) {
        if (job.value === 'poison') throw new Error('The process ends.');
        return job.ack().then(() => job.value);
      }
      return undefined;
    };
    for (let life = 0; life < 5; life++) await expect(live()).rejects.toThrow('The process ends.');
    expect(await live()).toBe('next');
    expect(await client.admin.queues.deadLetters(name)).toMatchObject([{ reason: 'The worker left its loop without ending the record.' }]);
  },
  ONE_BROKER,
);

scenario(
  'a job keeps its delivery if the loop is left because the queue closes',
  async ({ send, worker }) => {
    await send('a');
    const queue = worker();
    for await (const _ of queue) {
      void queue.close();
      break;
    }
    expect(await worker().receive()).toMatchObject([{ attempt: 1 }]);
  },
  ONE_BROKER,
);

scenario(
  'postponing uses no delivery, not even the last',
  async ({ client, send, worker, configure }) => {
    await configure({ 'share.delivery.count.limit': '2', 'share.retry.backoff.ms': '0' });
    await send('a');
    const calls: [attempt: number, atMs: number][] = [];
    void worker().run((job) => {
      if (calls.push([job.attempt, Date.now()]) === 1) throw new Error('no');
      if (calls.length < 4) void job.postpone({ delay: 2_000 });
    });
    await delay(8_000);
    expect(calls.map(([attempt, atMs]) => `${attempt} at ${Math.floor((atMs - calls[0]![1]) / 1_000)}`)).toEqual([
      '1 at 0',
      '2 at 0',
      '2 at 2',
      '2 at 4',
    ]);
    expect(await client.admin.queues.describe(name)).toMatchObject({ waiting: 0, delayed: 0, inWork: 0, dead: 0 });
  },
  ONE_BROKER,
);

describe('a handler that hangs', () => {
  scenario(
    'frees its place, also after its acknowledgement, and does not hold up close',
    async ({ client, send }) => {
      await send('hangs', 'acks', 'last');
      const queue = client.queue(jobs, { group, maxWorkMs: 1_000 });
      const signals: AbortSignal[] = [];
      const hang = async (job: Awaited<ReturnType<typeof queue.receive>>[number]) => {
        signals.push(job.signal);
        if (job.value === 'acks') await job.ack();
        if (job.value === 'last') void queue.close({ deadlineMs: 500 });
        await new Promise(() => {});
      };
      await queue.run(hang, { concurrency: 1 });
      expect(signals.map(({ aborted }) => aborted)).toEqual([true, true, true]);
    },
    ONE_BROKER,
  );

  scenario(
    'ends run once too many go on, but those that end late do not count',
    async ({ client, send, configure }) => {
      await configure({ 'share.retry.backoff.ms': '1h' });
      await send(...numbers(400));
      let calls = 0;
      const queue = client.queue(jobs, { group, maxWorkMs: 500 });
      const running = queue.run(() => (++calls <= 150 ? delay(600) : new Promise(() => {})), { concurrency: 50 });
      await expect(running).rejects.toThrow('150 calls of the handler have not ended within maxWorkMs');
      expect(calls).toBe(300);
    },
    ONE_BROKER,
  );
});

scenario(
  'a late acknowledgement counts, unless another worker has the job',
  async ({ cluster, send, worker, configure }) => {
    await configure({ 'share.record.lock.duration.ms': '1s', 'share.retry.backoff.ms': '0' });
    await send('taken', 'left');
    const started = Promise.withResolvers<void>();
    const resumed = Promise.withResolvers<void>();
    const stored: Record<string, boolean> = {};
    const late = workerOf(await cluster.client());
    void late.run(
      async (job) => {
        started.resolve();
        await resumed.promise;
        stored[job.value] = await job.ack();
      },
      { concurrency: 2 },
    );
    await started.promise;
    const rejoin = cluster.world.network.isolate('client-3');
    const [taken] = await worker().receive({ maxRecords: 1, waitMs: 5_000 });
    resumed.resolve();
    rejoin();
    await delay(10_000);
    expect([stored, taken!.attempt, await taken!.ack()]).toEqual([{ taken: false, left: true }, 2, true]);
  },
  ONE_BROKER,
);

scenario('a group gets no aborted job, on later partitions either, unless it asks for them', async ({ cluster }) => {
  const { client, warnings } = await watchedClient(cluster);
  await client.queue(jobs, { group: 'old', isolation: 'read_uncommitted' }).receive();
  for (const isolation of [undefined, 'read_uncommitted'] as const) await client.queue(jobs, { group: 'later', isolation }).receive();
  await client.admin.queues.configure('set', { set: { 'share.isolation.level': 'read_uncommitted' } });
  await client.admin.queues.reset({ topic: 'jobs', group: 'reset' }, 'beginning');
  await workerOf(client, 'early').receive();
  await client.admin.createPartitions('jobs', 3);
  const aborted = client.producer({ transactionalId: 't' }).transaction(async (tx) => {
    for (const partition of [0, 1, 2]) await tx.send(jobs, { partition, key: 'k', value: 'aborted' });
    throw new Error('no');
  });
  await expect(aborted).rejects.toThrow('no');
  await client.producer().send(jobs, { partition: 2, key: 'k', value: 'committed' });
  const received = async (own: string) => valuesOf(await workerOf(client, own).receive({ waitMs: 5_000 }));
  for (const own of ['early', 'new', 'reset']) expect(await received(own)).toEqual(['committed']);
  for (const own of ['old', 'set', 'later']) expect(await received(own)).toContain('aborted');
  expect(warnings).toEqual([]);
  await client.queue(jobs, { group: 'old', isolation: 'read_committed' }).receive();
  expect(warnings).toEqual([expect.stringContaining('flotilla queue config old share.isolation.level=read_committed')]);
});

scenario(
  'a pause warns if it names no group, and the calls on a job take a typed topic',
  async ({ cluster, worker }) => {
    const { client, warnings } = await watchedClient(cluster);
    const { queues } = client.admin;
    await worker().receive();
    for (const each of [group, 'jobs']) await queues.pause(each);
    expect(warnings).toEqual(['Group jobs is paused, but has no queue yet. Check its name.']);
    await client.producer().send(jobs, { key: 'k', value: 'v', jobId: 'k' });
    expect([await queues.reschedule(jobs, 'k', { delay: 1_000 }), await queues.cancel(jobs, 'k')]).toEqual([true, true]);
    expect(await queues.job(jobs, 'k')).toMatchObject({ state: 'cancelled' });
  },
  ONE_BROKER,
);

scenario('a deleted group leaves only the settings that a user has made', async ({ cluster, client }) => {
  const { queues } = client.admin;
  const choices = { plain: {}, chosen: { 'share.isolation.level': 'read_committed' }, ordered: { 'share.ordering': 'key' } };
  for (const [own, set] of Object.entries(choices)) {
    const queue = client.queue(jobs, { group: own, isolation: 'read_uncommitted' });
    await queue.receive();
    await queue.close();
    await queues.configure(own, { set });
    await queues.delete({ topic: 'jobs', group: own });
  }
  await delay(1_000);
  const { groupConfigs } = (await cluster.world.machine(1).operations!).broker.metadata.image;
  const left = Array.from(groupConfigs, ([own, settings]) => [own, Object.fromEntries(settings)]);
  expect(Object.fromEntries(left)).toEqual({ chosen: choices.chosen, ordered: choices.ordered });
});

scenario(
  'a new group works even if there is no room for its setting',
  async ({ cluster, client, send }) => {
    const { metadata } = (await cluster.world.machine(1).operations!).broker;
    const settings = new Map([['share.ordering', 'key']]);
    Object.assign(metadata.image, { groupConfigs: new Map(numbers(MAX_ISOLATED_GROUPS).map((own) => [own, settings])) });
    await send('a');
    expect(valuesOf(await client.queue(jobs, { group, isolation: 'read_committed' }).receive())).toEqual(['a']);
    expect(metadata.image.groupConfigs.size).toBe(MAX_ISOLATED_GROUPS);
  },
  ONE_BROKER,
);

scenario(
  'a new group stores the default isolation only while a broker of an earlier release may lead',
  async ({ cluster, worker }) => {
    const { metadata } = (await cluster.world.machine(1).operations!).broker;
    await worker('after').receive();
    Object.assign(metadata.image, { featureLevel: SAFE_DEFAULTS_LEVEL - 1 });
    await worker('before').receive();
    const stored = Array.from(metadata.image.groupConfigs, ([own, settings]) => [own, settings.get('share.isolation.level')]);
    expect(stored).toEqual([['before', 'read_committed']]);
  },
  ONE_BROKER,
);

scenario(
  'an option without effect gets one warning that names ours',
  async ({ cluster }) => {
    const { client, warnings } = await watchedClient(cluster);
    const producer = client.producer();
    const record = (extra: object) => ({ key: 'k', value: 'v', ...extra });
    for (let round = 0; round < 2; round++) {
      await producer.send(jobs, record({ attempts: 3, delay: 1 }));
      await producer.sendBatch('jobs', [record({ repeat: {} }), record({ topic: 'other', offset: 1, leaderEpoch: 0, colour: 'red' })]);
      producer.enqueue('jobs', record({ colour: 'red' }));
      await producer.send('jobs', record({ headers: {}, timestamp: Date.now(), backoff: 1 }));
      await producer.send('jobs', record({}), { delay: 1 } as object);
      const options = { group, lockDuration: 1, signal: AbortSignal.abort() };
      await client.queue(jobs, options).run(() => {}, { limiter: {} } as object);
    }
    expect(warnings).toEqual([
      "A record has no option 'attempts' (set the group's share.delivery.count.limit). It has no effect.",
      "A record has no option 'repeat' (use client.admin.schedules). It has no effect.",
      "A record has no option 'colour'. It has no effect.",
      "A record has no option 'backoff' (set the group's share.retry.backoff.ms). It has no effect.",
      "send has no option 'delay' (put delay into the record). It has no effect.",
      "queue has no option 'lockDuration' (set the group's share.record.lock.duration.ms). It has no effect.",
      "queue.run has no option 'limiter' (set the group's share.max.records.per.second). It has no effect.",
    ]);
  },
  ONE_BROKER,
);
