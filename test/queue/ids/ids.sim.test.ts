/** Job ids through the SDK, on simulated brokers. */
import { setTimeout as delay } from 'node:timers/promises';
import type { Client, RecordToSend } from 'flotilla/client';
import { simulate, type TestCluster } from 'flotilla/testing';
import { describe, expect, test, vi } from 'vitest';
import { misplacedIds, movedIds } from '../../../src/admin/flows/job-ids.ts';
import { silentLogger } from '../../../src/base/environment.ts';
import { ChangeWriter } from '../../../src/features/queues/change-writer.ts';

const name = { topic: 'jobs', group: 'workers' };
const SHORT = { 'flotilla.job.id.window.ms': '5s' };
const textOf = ({ value }: { readonly value: Uint8Array | null }) => new TextDecoder().decode(value!);

function sceneOf(cluster: TestCluster, client: Client) {
  const producer = client.producer();
  const { queues } = client.admin;
  const worker = (group = name.group) => client.queue('jobs', { group });
  return {
    cluster,
    client,
    queues,
    worker,
    /** The id is the value's first letter. */
    send: (value: string, more?: Partial<RecordToSend>) => producer.send('jobs', { value, jobId: value[0], ...more }),
    stateOf: async (id: string) => (await queues.job('jobs', id))?.state,
    /** Does the jobs that are due, and returns their values. */
    async drain(group?: string): Promise<string[]> {
      await using queue = worker(group);
      const values: string[] = [];
      for (;;) {
        const jobs = await queue.receive({ waitMs: 500, maxRecords: 1_000 });
        if (jobs.length === 0) return values;
        values.push(...jobs.map(textOf));
        await Promise.all(jobs.map((job) => job.ack()));
      }
    },
    /** Sends a job in a transaction, and returns the function that ends it. */
    async begin(value: string) {
      const sent = Promise.withResolvers<unknown>();
      const ending = Promise.withResolvers<string>();
      const ended = client.producer({ transactionalId: value }).transaction(async (tx) => {
        sent.resolve(tx.send('jobs', { value, jobId: value[0] }));
        if ((await ending.promise) === 'abort') throw new Error('no');
      });
      await sent.promise;
      return async (how: 'commit' | 'abort') => {
        ending.resolve(how);
        await (how === 'commit' ? ended : expect(ended).rejects.toThrow('no'));
      };
    },
  };
}

function scenario(title: string, configs: Record<string, string>, run: (scene: ReturnType<typeof sceneOf>) => Promise<void>): void {
  test(title, async () => {
    const options = { seeds: 1, brokers: 1, faults: [], topics: [{ name: 'jobs', partitions: 1, configs }] };
    await simulate(options, async (cluster) => run(sceneOf(cluster, await cluster.client())));
  });
}

describe('a duplicate', () => {
  scenario('is skipped within the window, also by a group that is reset or new', SHORT, async ({ send, drain, queues, stateOf }) => {
    await Promise.all([send('a1'), send('a2'), send('plain', { jobId: undefined })]);
    expect(await drain()).toEqual(['a1', 'plain']);
    await send('a3', { jobId: undefined, headers: { 'flotilla-job-id': 'a' } });
    expect(await queues.describe(name)).toMatchObject({ waiting: 0, waitingSince: undefined, duplicates: 2 });
    await delay(5_500);
    await send('a4');
    expect([await drain(), await stateOf('a')]).toEqual([['a4'], 'done']);
    await delay(25_000);
    expect(await stateOf('a')).toBeUndefined();
    await queues.reset(name, 'beginning');
    expect([await drain(), await drain('late')]).toEqual(Array(2).fill(['a1', 'plain', 'a4']));
  });

  scenario('is skipped beyond the window only while its job waits for every group', SHORT, async ({ queues, send, worker, drain }) => {
    await queues.reset({ ...name, group: 'forgotten' }, 'beginning');
    await Promise.all([send('a1'), send('b1'), send('c1'), send('d1', { delay: 3_600_000 })]);
    await delay(22_000);
    await send('a2');
    const queue = worker();
    const [a, b, c] = await queue.receive({ maxRecords: 3 });
    await Promise.all([a!.ack(), c!.release({ delay: 60_000 })]);
    for (const value of ['a3', 'b2', 'c2', 'd2']) await send(value);
    expect(await drain()).toEqual(['a3', 'b2']);
    await b!.ack();
    await queue.close();
    await queues.reset(name, 'end');
    await send('d3');
    expect(await drain()).toEqual(['d3']);
    expect([await queues.cancel('jobs', 'a'), await drain('forgotten')]).toEqual([true, ['b1', 'c1', 'b2', 'd3']]);
  });

  scenario('runs beyond the window if its job has expired in the backlog', SHORT, async ({ send, drain }) => {
    await send('a1', { expiresAt: Date.now() + 1_000 });
    await delay(6_000);
    await send('a2');
    expect(await drain()).toEqual(['a2']);
  });

  scenario('is found in a large compressed batch', {}, async ({ client, drain }) => {
    const records = Array.from({ length: 4_500 }, (_, at) => ({ value: `${at}`, jobId: `${Math.floor(at / 1_100)}` }));
    await client.producer({ compression: 'gzip' }).sendBatch('jobs', records);
    expect(await drain()).toEqual(['0', '1100', '2200', '3300', '4400']);
  });

  scenario('is judged by when it came, and only against committed jobs', SHORT, async ({ send, begin, drain }) => {
    await send('c1');
    expect(await drain()).toEqual(['c1']);
    const endA = await begin('a1');
    const endB = await begin('b1');
    for (const value of ['a2', 'b2', 'c2']) await send(value);
    await delay(25_000);
    await send('c3');
    await Promise.all([endA('abort'), endB('commit')]);
    expect(await drain()).toEqual(['b1', 'a2', 'c3']);
  });

  scenario('is not lost with its record, and a deleted job frees its id', {}, async ({ client, queues, send, drain }) => {
    await queues.reset(name, 'beginning');
    await Promise.all(['a1', 'a2', 'b1'].map((value) => send(value)));
    await queues.cancel('jobs', 'b');
    await client.admin.deleteRecords([{ topic: 'jobs', partition: 0, before: 'end' }]);
    await send('a3');
    expect(await drain()).toEqual(['a3']);
    expect(await queues.describe(name)).toMatchObject({ lost: 1, duplicates: 1, cancelled: 1 });
  });

  scenario('is not made by copying a job', {}, async ({ cluster, client, queues, send, worker, drain }) => {
    await client.admin.createTopic({ name: 'dlq.jobs', configs: { 'errors.deadletterqueue.group.enable': 'true' } });
    const set = { 'errors.deadletterqueue.topic.name': 'dlq.jobs' };
    await queues.configure(name.group, { set });
    await send('a1');
    const [job] = await worker().receive();
    const headers = Object.fromEntries(job!.headers.map(({ key, value }) => [key, value]));
    const copies = [job!, { ...job!, value: 'spread' }, { value: 'list', headers: job!.headers }, { value: 'object', headers }];
    await client.producer().sendBatch('jobs', [...copies, { ...job!, value: 'on purpose', jobId: job!.jobId }]);
    await job!.reject();
    expect([job!.jobId, await drain()]).toEqual(['a', ['a1', 'spread', 'list', 'object']]);
    expect(await cluster.records('dlq.jobs')).toMatchObject([{ headers: { 'flotilla-original-job-id': 'a' } }]);
  });

  scenario('does not replace its unfinished job when compaction is turned on', { 'segment.ms': '1s' }, async (scene) => {
    const { cluster, client, send, drain } = scene;
    using warn = vi.spyOn(silentLogger, 'warn');
    await client.admin.alterBrokerConfigs(undefined, { set: { 'log.cleaner.backoff.ms': '1000' } });
    for (const value of ['a1', 'a2']) await send(value, { key: 'a', delay: 12_000 });
    await client.admin.alterTopicConfigs('jobs', { set: { 'cleanup.policy': 'compact' } });
    // The segment of a log's last record is not compacted.
    await delay(2_000);
    await send('last', { key: 'z', jobId: undefined });
    for (const due of [['last'], ['a1']]) {
      await delay(6_000);
      expect(await drain()).toEqual(due);
    }
    await delay(3_000);
    expect(await cluster.records('jobs')).toMatchObject([{ value: 'a2' }, { value: 'last' }]);
    expect(warn).toHaveBeenCalledWith('compaction.waiting-for-jobs', { topic: 'jobs', partition: 0, offset: 0 });
  });

  scenario('that may be in another partition is a finding', {}, async ({ client, queues, send, drain }) => {
    const findings = async () => {
      const parts = (await queues.describe(name)).partitions.map((each) => ({ ...each, topic: 'jobs' }));
      return [misplacedIds(parts)?.count, movedIds(parts)?.kind];
    };
    for (const id of 'wxyz') await send(id, { delay: 60_000 });
    await drain();
    expect(await findings()).toEqual([undefined, undefined]);
    await client.admin.createPartitions('jobs', 3);
    for (const id of 'wxyz') expect(await queues.cancel('jobs', id)).toBe(true);
    const { partition } = await send('a1');
    await client.producer({ partitioner: () => (partition + 1) % 3 }).send('jobs', { value: 'a2', jobId: 'a' });
    await send('a3', { key: 'a' });
    await send('a4', { partition: (partition + 1) % 3 });
    await delay(11_000);
    expect((await drain()).sort()).toEqual(['a1', 'a4']);
    expect(await findings()).toEqual([1, 'queue-ids-moved']);
  });
});

describe('a job', () => {
  scenario('shows its state in each group, and changes only while it can', {}, async ({ queues, send, worker, stateOf, drain }) => {
    const changes = async (id: string) => [await queues.reschedule('jobs', id, { delay: 0 }), await queues.cancel('jobs', id)];
    for (const id of 'abcd') await send(id);
    expect(await queues.job('jobs', 'b')).toMatchObject({ offset: 1, state: 'waiting', groups: [], record: { offset: 1 } });
    const [, b, c, d] = await worker().receive();
    await Promise.all([b!.ack(), c!.reject({ reason: 'c' }), d!.release({ delay: 60_000, reason: 'd' })]);
    for (const id of 'cd') expect((await queues.job('jobs', id))?.groups).toMatchObject([{ reason: id }]);
    expect(await Promise.all([...'abcde'].map(stateOf))).toEqual(['running', 'done', 'dead', 'retrying', undefined]);
    expect(await queues.delayed(name)).toMatchObject([{ jobId: 'd', deliveries: 1 }]);
    expect(await Promise.all([...'abe'].map(changes))).toEqual(Array(3).fill([false, false]));
    expect([...(await changes('c')), ...(await changes('d')), ...(await changes('d'))]).toEqual([false, true, true, true, false, true]);
    expect(await queues.describe(name)).toMatchObject({ waiting: 0, delayed: 0, inWork: 1, dead: 0, cancelled: 2 });
    await queues.reset({ ...name, group: 'others' }, 'beginning');
    expect(await queues.job('jobs', 'b')).toMatchObject({ state: 'waiting', groups: [{ state: 'waiting' }, { state: 'done' }] });
    expect([await queues.cancel('jobs', 'b'), await stateOf('b')]).toEqual([true, 'cancelled']);
    await send('b2');
    expect(await drain('others')).toEqual(['a', 'b2']);
  });

  scenario('is not handed out while a mock delays its cancellation', {}, async ({ queues, send, drain }) => {
    await send('a', { delay: 1_500 });
    expect(await drain()).toEqual([]);
    await Promise.all([send('b'), send('c'), delay(1_500)]);
    const { write } = ChangeWriter.prototype;
    using _ = vi.spyOn(ChangeWriter.prototype, 'write').mockImplementation(async function (this: ChangeWriter, change, weight) {
      if (change.type === 'jobsCancelled') await delay(300);
      return write.call(this, change, weight);
    });
    const cancelled = Promise.all([queues.cancel('jobs', 'a'), queues.cancel('jobs', 'b')]);
    await delay(50);
    expect([await drain(), await cancelled]).toEqual([['c'], [true, true]]);
  });

  scenario('is known beyond its window while it is not done', SHORT, async ({ queues, send, drain }) => {
    await queues.reset(name, 'beginning');
    await Promise.all([send('a1', { delay: 600_000 }), send('b1'), send('c1')]);
    await delay(25_000);
    await Promise.all([send('a2'), send('b2')]);
    const dueAt = Date.now() + 5_000;
    expect([await queues.cancel('jobs', 'b'), await queues.reschedule('jobs', 'c', { deliverAt: dueAt })]).toEqual([true, true]);
    expect(await queues.describe(name)).toMatchObject({ waiting: 0, delayed: 2, nextDueAt: dueAt });
    const unread = await queues.delayed(name);
    expect(unread).toMatchObject([{ jobId: 'a' }, { jobId: 'c', dueAt }]);
    expect([await drain(), await queues.delayed(name, { fromOffset: 1 })]).toEqual([[], unread.slice(1)]);
    await queues.reschedule('jobs', 'a', { delay: 0 });
    expect(await drain()).toEqual(['a1']);
    await delay(5_000);
    expect(await drain()).toEqual(['c1']);
  });

  scenario('behind an open transaction is changed once that has ended', {}, async ({ queues, send, begin, drain, stateOf }) => {
    await send('b1');
    const end = await begin('a1');
    await send('a2');
    expect([await stateOf('c'), await queues.cancel('jobs', 'b')]).toEqual([undefined, true]);
    const changed = queues.reschedule('jobs', 'a', { delay: 60_000 });
    await expect(queues.job('jobs', 'a', { timeoutMs: 2_000 })).rejects.toThrow('open transaction');
    await end('commit');
    expect([await changed, await drain(), await queues.cancel('jobs', 'a')]).toEqual([true, [], true]);
    await send('a3');
    expect(await drain()).toEqual(['a3']);
  });

  scenario('leaves the line of its key when it is cancelled or put off', {}, async ({ queues, send, worker, drain }) => {
    await queues.configure(name.group, { set: { 'share.ordering': 'key' } });
    for (const id of 'abcde') await send(id, { key: 'k' });
    const [first] = await worker().receive();
    await first!.release({ delay: 60_000 });
    await queues.cancel('jobs', 'c');
    for (const id of 'ad') await queues.reschedule('jobs', id, { delay: 5_000 });
    expect(await drain()).toEqual([]);
    await queues.cancel('jobs', 'a');
    await queues.reschedule('jobs', 'b', { delay: 5_000 });
    expect(await drain()).toEqual(['e']);
    await delay(5_000);
    expect(await drain()).toEqual(['b', 'd']);
  });

  scenario('that is rescheduled outlasts retention', { 'retention.ms': '2s', 'segment.ms': '1s' }, async (scene) => {
    const { client, queues, send, drain } = scene;
    await client.admin.alterBrokerConfigs(undefined, { set: { 'log.retention.check.interval.ms': '1000' } });
    await Promise.all([send('a', { expiresAt: Date.now() + 60_000 }), send('b')]);
    await expect(queues.reschedule('jobs', 'a', { delay: 61_000 })).rejects.toThrow('The job expires at');
    await expect(queues.reschedule('jobs', 'b', { delay: 3_600_000 })).rejects.toThrow('retention.ms=2000');
    await queues.reschedule('jobs', 'b', { delay: 10_000 });
    await delay(10_000);
    expect(await drain()).toEqual(['b']);
  });
});

scenario('a topic refuses ids that it cannot honour', { ...SHORT, 'flotilla.job.id.max.count': '2' }, async ({ client, send, drain }) => {
  for (const jobId of ['', 'x'.repeat(1_025), '\ud800', 7 as never])
    await expect(send('a', { jobId })).rejects.toThrow('jobId must be text');
  await expect(send('', { headers: { 'flotilla-job-id': '' } })).rejects.toThrow('must have 1 to 1024 bytes');
  for (const id of 'ab') await send(id);
  await expect(send('c')).rejects.toThrow('flotilla.job.id.max.count=2');
  expect(await drain()).toEqual(['a', 'b']);
  await delay(20_000);
  await send('c1');
  await client.admin.alterTopicConfigs('jobs', { set: { 'cleanup.policy': 'compact' } });
  await expect(send('d', { key: 'd' })).rejects.toThrow('accepts no job ids');
  await client.admin.alterTopicConfigs('jobs', { set: { 'flotilla.job.id.window.ms': '0' } });
  await send('c2', { key: 'c' });
  expect(await drain()).toEqual(['c1', 'c2']);
  await expect(client.admin.queues.cancel('jobs', 'c')).rejects.toThrow('ignores job ids');
});

scenario('records without an id take no room among the ids', { 'flotilla.job.id.max.count': '3' }, async ({ send, begin, drain }) => {
  const end = await begin('a');
  for (const value of 'xyz') await send(value, { jobId: undefined });
  for (const id of 'bc') await send(id);
  await expect(send('d')).rejects.toThrow('has 3 job ids');
  await end('commit');
  expect(await drain()).toEqual([...'axyzbc']);
});
