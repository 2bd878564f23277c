/** A group's pause and limits, on simulated brokers. All times are virtual. */
import { setTimeout as delay } from 'node:timers/promises';
import type { QueueRecord } from 'flotilla/client';
import { describe, expect } from 'vitest';
import { shareFetch } from '../../../src/kafka/api/share-fetch.ts';
import { flotilla } from '../../cli/command-line.ts';
import { GroupLink } from '../../kafka/group-link.ts';
import { CONCURRENCY, name, RATE, scenario, upTo } from './scene.ts';

const OFFSETS = '__consumer_offsets';
const jobs = (partitions: number, brokers = 3) => ({ brokers, topics: [{ name: 'jobs', partitions }] });
const unreplicated = { topics: [{ name: 'jobs', partitions: 3, replicas: 1 }] };

describe('a limit on jobs at a time', () => {
  scenario('holds over all topics, and serves their partitions in turn', jobs(6), async (scene) => {
    const { admin, configure, send, work, started, starts } = scene;
    await admin.createTopic({ name: 'more', partitions: 1 });
    await configure({ [CONCURRENCY]: '1' });
    await Promise.all([send(5, upTo(6)), send(5, [0], 'more')]);
    for (const topic of ['jobs', 'jobs', 'more']) work(() => 100, { topic });
    await started(35);
    expect(starts.most).toBe(1);
    expect(new Set(starts.all.slice(7, 14).map(({ topic, partition }) => topic + partition)).size).toBe(7);
    expect(starts.mostWithin(4_500)).toBe(35);
  });

  scenario('can be set, lowered and removed while jobs run, and one partition gets all of it', jobs(3), async (scene) => {
    const { admin, configure, send, work, started, starts } = scene;
    await send(200);
    work(() => 1_000 + 20 * (starts.all.length % 16));
    await started(16);
    for (const limit of [5, 2, undefined]) {
      await (limit ? configure({ [CONCURRENCY]: `${limit}` }) : admin.queues.configure(name.group, { remove: [CONCURRENCY] }));
      starts.most = 0;
      await delay(limit ? 3_000 : 200);
      expect(starts.most).toBe(limit ?? 16);
    }
  });

  scenario(
    'gets its place back from a deleted topic, a reset and an expired lock',
    jobs(1, 1),
    async ({ client, admin, configure, send }) => {
      const take = async (topic: string, waitMs = 0) => {
        const queue = client.transientQueue(topic, { group: name.group });
        return (await queue.receive({ waitMs }).finally(() => queue.detach())).length;
      };
      for (const topic of ['deleted', 'reset']) await admin.createTopic({ name: topic, partitions: 1 });
      await configure({ [CONCURRENCY]: '1' });
      for (const topic of ['deleted', 'reset', 'jobs']) await send(2, [0], topic);
      expect([await take('deleted'), await take('reset')]).toEqual([1, 0]);
      await admin.deleteTopic('deleted');
      expect([await take('reset'), await take('jobs')]).toEqual([1, 0]);
      await admin.queues.reset({ ...name, topic: 'reset' }, 'end');
      expect([await take('jobs', 3_000), await take('jobs', 20_000), await take('jobs', 20_000)]).toEqual([1, 0, 1]);
    },
  );

  scenario('takes a late acknowledgement only if that needs no new lock', jobs(1, 1), async ({ cluster, configure, send, worker }) => {
    await configure({ [CONCURRENCY]: '2', 'share.record.lock.duration.ms': '1s', 'share.retry.backoff.ms': '20s' });
    await send(2);
    const held: QueueRecord[] = [];
    const late = (await cluster.client()).queue('jobs', { group: name.group });
    void late.run((job) => new Promise(() => held.push(job)), { concurrency: 2 });
    await cluster.until(() => held.length === 2);
    const rejoin = cluster.world.network.isolate('client-3');
    await delay(2_000);
    const stored = Promise.all([held[0]!.ack(), held[1]!.postpone({ delay: 0 })]);
    rejoin();
    expect(await stored).toEqual([true, false]);
    expect((await worker().receive({ waitMs: 30_000 })).map(({ offset, attempt }) => [offset, attempt])).toEqual([[1, 1]]);
  });

  scenario('leaves a place with a partition that is down, and says so', unreplicated, async (scene) => {
    const { cluster, admin, configure, send, worker, work, started, starts, leaderOf, findings } = scene;
    await configure({ [CONCURRENCY]: '1', 'share.record.lock.duration.ms': '2s' });
    const down = (await leaderOf('jobs')) === (await leaderOf(OFFSETS)) ? 1 : 0;
    await send(1, [down]);
    const [held] = await worker().receive();
    const broker = await leaderOf('jobs', down);
    expect(held).toBeDefined();
    cluster.kill(broker);
    await send(1, [2]);
    work(() => 0);
    await delay(20_000);
    expect(starts.all).toEqual([]);
    expect(await findings()).toEqual(['queue-limit-blocked degraded']);
    expect((await admin.queues.describe(name)).partitions[2]!.limitProblem).toContain('may hold 1 of the 1 places');
    await expect(admin.queues.pause(name.group, { timeoutMs: 3_000 })).rejects.toThrow(/are stored, but .* 1 of the group's partitions/);
    await admin.queues.resume(name.group);
    await cluster.restart(broker);
    await started(2);
    await delay(5_000);
    expect(await findings()).toEqual([]);
  });

  scenario(
    "binds Kafka's share consumer, which would take a whole batch",
    jobs(1, 1),
    async ({ cluster, admin, configure, send, worker }) => {
      await configure({ [CONCURRENCY]: '3', 'share.auto.offset.reset': 'earliest' });
      await send(10);
      const member = { groupId: name.group, memberId: 'java' };
      const { topicId } = await admin.describeTopic('jobs');
      const topics = [{ topicId, partitions: [{ partitionIndex: 0, acknowledgementBatches: [] }] }];
      const sizes = { maxWaitMs: 500, minBytes: 1, maxBytes: 10_000, maxRecords: 5, batchSize: 5 };
      const link = new GroupLink(cluster.world, member);
      const response = await link.ask(shareFetch, 1, { ...member, ...sizes, shareSessionEpoch: 0, topics, forgottenTopicsData: [] });
      expect(response?.responses[0]?.partitions[0]?.acquiredRecords).toEqual([{ firstOffset: 0, lastOffset: 2, deliveryCount: 1 }]);
      expect(await worker().receive()).toEqual([]);
      link.kill();
    },
  );
});

describe('a rate', () => {
  scenario('is reached and kept, also after idleness and after a worker was busy', jobs(6), async (scene) => {
    const { configure, send, work, started, starts } = scene;
    await configure({ [RATE]: '10' });
    const busy = work(() => (starts.all.length === 3 ? 900 : 0), { concurrency: 1 });
    await send(3, upTo(6));
    await started(18);
    await busy.close();
    for (const _ of upTo(2)) work(() => 0);
    await delay(10_000);
    await send(5, upTo(6));
    await started(48);
    expect([starts.mostWithin(30), starts.mostWithin(930), starts.mostWithin(2_930)]).toEqual([1, 10, 30]);
  });

  scenario('gets no permit from a coordinator that is cut off, and goes on with its successor', unreplicated, async (scene) => {
    const { cluster, admin, configure, send, work, started, starts, leaderOf } = scene;
    await configure({ [RATE]: '10' });
    await send(20, upTo(3));
    work(() => 0);
    await started(6);
    const deposed = await leaderOf(OFFSETS);
    const own = (await admin.describeTopic('jobs')).partitions.findIndex(({ leader }) => leader === deposed);
    cluster.partition(
      [deposed],
      cluster.running.filter((id) => id !== deposed),
    );
    // A permit from before may still be on its way.
    await delay(20);
    const before = starts.all.length;
    await started(26);
    expect(new Set(starts.all.slice(before).map(({ partition }) => partition))).toEqual(new Set(upTo(3).filter((each) => each !== own)));
    cluster.heal();
    await started(60);
    expect(starts.mostWithin(930)).toBe(10);
  });

  scenario('below one a second holds through a failover, and is no stall', jobs(3), async (scene) => {
    const { cluster, configure, send, work, started, starts, leaderOf, findings } = scene;
    await configure({ [RATE]: '0.05' });
    await send(2, upTo(3));
    work(() => 0);
    await delay(15_000);
    expect(starts.all).toHaveLength(1);
    expect(await findings()).toEqual(['queue-limited notice']);
    await started(2);
    cluster.kill(await leaderOf(OFFSETS));
    await started(3);
    expect(starts.mostWithin(19_900)).toBe(1);
  });
});

describe('a pause', () => {
  scenario('lets workers finish, shows as such, and holds back no other group', jobs(1, 1), async (scene) => {
    const { cluster, client, admin, send, work, started, starts, findings } = scene;
    const run = (line: string) => flotilla(['queue', ...line.split(' ')], { connect: () => cluster.client() });
    await send(3);
    work(() => 1_000, { concurrency: 1 });
    await started(1);
    await admin.queues.pause(name.group);
    await delay(20_000);
    expect(await admin.queues.describe(name)).toMatchObject({ waiting: 2, inWork: 0, limits: { isPaused: true } });
    expect(await findings()).toEqual(['queue-paused notice']);
    expect(await client.queue('jobs', { group: 'others' }).receive()).toHaveLength(3);
    expect((await run('describe jobs workers')).out).toContain('The group is paused.');
    expect(await run('pause wokers')).toMatchObject({ out: 'paused wokers\n', err: expect.stringContaining('Check its name') });
    expect(await run('resume workers')).toMatchObject({ out: 'resumed workers\n', err: '' });
    await delay(100);
    expect(starts.all).toHaveLength(2);
  });

  scenario('binds a new leader that has not heard of it', jobs(1), async ({ cluster, admin, send }) => {
    await admin.queues.reset(name, 'beginning');
    await send(1);
    const controller = (await admin.describeCluster()).controllerId!;
    // The client calls the last broker. A call to the one that is cut off would take so long that its metadata catches up.
    const [behind, informed] = cluster.running.filter((id) => id !== controller) as [number, number];
    for (const topic of ['jobs', OFFSETS]) await admin.transferLeader(topic, 0, informed);
    cluster.partition([controller], [behind]);
    await admin.queues.pause(name.group);
    await admin.transferLeader('jobs', 0, behind);
    const worker = (await cluster.client()).queue('jobs', { group: name.group });
    expect(await worker.receive({ waitMs: 500 })).toEqual([]);
    expect((await admin.queues.describe(name)).partitions[0]!.limitProblem).toContain('its metadata is behind');
    cluster.heal();
    await admin.queues.resume(name.group);
    expect(await worker.receive({ waitMs: 30_000 })).toHaveLength(1);
  });
});

scenario('a wrong limit is refused', jobs(1, 1), async ({ cluster, configure }) => {
  for (const set of [{ [CONCURRENCY]: '0' }, { [CONCURRENCY]: '1.5' }, { [RATE]: '0' }, { [RATE]: '-1' }, { [RATE]: '5/m' }])
    await expect(configure(set)).rejects.toMatchObject({ code: 'INVALID_CONFIG' });
  const { broker } = await cluster.world.machine(1).operations!;
  expect(broker.metadata.image.groupConfigs.size).toBe(0);
});
