import { describe, expect, it } from 'vitest';
import type { FlotillaError } from '../../src/base/errors.ts';
import type { Admin } from '../../src/client/admin/admin.ts';
import { Client } from '../../src/client/client.ts';
import { FakeCluster } from './fake-cluster.ts';

const code = (error: unknown) => (error as FlotillaError).code;

describe('client', () => {
  it('connects to any bootstrap broker, and fails if none answers', async () => {
    const cluster = new FakeCluster();
    cluster.brokers[0]!.stop();
    const client = await cluster.client();
    expect(client.clusterId).toBe('c'.repeat(32));
    await cluster.settle(client.close());
    for (const broker of cluster.brokers) broker.stop();
    const start = cluster.time.nowMs;
    expect(code(await cluster.client({ connectTimeoutMs: 2000 }).catch((error) => error))).toBe('BROKER_NOT_AVAILABLE');
    expect(cluster.time.nowMs - start).toBeLessThan(2100);
    const platform = { environment: cluster.clientEnvironment, connect: cluster.network.connectFrom('client', cluster.clientEnvironment) };
    await expect(Client.open(platform, { bootstrap: 'nowhere' })).rejects.toThrow(/host:port/);
  });

  it('can be aborted while connecting', async () => {
    const cluster = new FakeCluster();
    for (const broker of cluster.brokers) broker.stop();
    const controller = new AbortController();
    const connecting = cluster.connecting({ signal: controller.signal }).catch((error) => error);
    await cluster.time.run(100);
    controller.abort();
    expect(code(await connecting)).toBe('ABORTED');
  });

  it('creates, lists and deletes topics, and lists offsets', async () => {
    const cluster = new FakeCluster();
    const client = await cluster.client();
    const { admin } = client;
    expect((await cluster.settle(admin.createTopic({ name: 't', partitions: 2 }))).name).toBe('t');
    expect(code(await cluster.settle(admin.createTopic({ name: 't' }).catch((error) => error)))).toBe('TOPIC_ALREADY_EXISTS');
    const there = await cluster.settle(admin.createTopic({ name: 't', partitions: 9, ifNotExists: true }));
    expect(there).toMatchObject({ name: 't', partitions: [{ partition: 0 }, { partition: 1 }] });
    expect((await cluster.settle(admin.listTopics())).map(({ name, partitions }) => [name, partitions.length])).toEqual([['t', 2]]);
    await cluster.settle(client.producer().send('t', { value: 'x', partition: 1, timestamp: 77 }));
    const queries = [
      { topic: 't', partition: 0, at: 'end' as const },
      { topic: 't', partition: 1, at: 'end' as const },
      { topic: 't', partition: 1, at: 'beginning' as const },
      { topic: 't', partition: 1, at: { time: 78 } },
    ];
    expect(await cluster.settle(admin.listOffsets(queries))).toEqual([0, 1, 0, -1]);
    cluster.topics.get('t')?.[1]?.moveTo(1);
    expect(await cluster.settle(admin.listOffsets(queries))).toEqual([0, 1, 0, -1]);
    await cluster.settle(admin.deleteTopic('t'));
    expect(code(await cluster.settle(admin.deleteTopic('t').catch((error) => error)))).toBe('UNKNOWN_TOPIC_OR_PARTITION');
    await cluster.settle(client.close());
    expect(code(await admin.listTopics().catch((error) => error))).toBe('CLOSED');
  });

  it.each([
    ['a topic’s configuration', (admin: Admin, n: number) => admin.alterTopicConfigs('t', { set: { 'retention.ms': `${n}` } })],
    [
      'the cluster’s configuration',
      (admin: Admin, n: number) => admin.alterBrokerConfigs(undefined, { set: { 'log.retention.ms': `${n}` } }),
    ],
    ['a reassignment', (admin: Admin, n: number) => admin.reassignPartitions([{ topic: 't', partition: 0, brokers: [n] }])],
  ])('applies two concurrent changes of %s in order, even if the first is retried', async (_what, change) => {
    const cluster = new FakeCluster();
    const client = await cluster.client();
    const told = (request: unknown) => /\[(\d)\]|"value":"(\d)"/.exec(JSON.stringify(request))?.slice(1).join('');
    let refusals = 4;
    cluster.refuses = (request) => told(request) === '1' && refusals-- > 0;
    await cluster.settle(Promise.all([change(client.admin, 1), change(client.admin, 2)]));
    expect(cluster.changes.map(told)).toEqual(['1', '2']);
    await cluster.settle(client.close());
  });

  it('deletes a topic that is still being created', async () => {
    const cluster = new FakeCluster();
    const { admin } = await cluster.client();
    cluster.leadersTakeMs = 5_000;
    await cluster.settle(Promise.all([admin.createTopic({ name: 't' }), admin.deleteTopic('t')]));
    expect(cluster.topics.has('t')).toBe(false);
  });

  it('times out a change that is queued behind another, and does not apply it later', async () => {
    const cluster = new FakeCluster();
    const { admin } = await cluster.client();
    cluster.refuses = () => true;
    const alter = (value: string, timeoutMs: number) => admin.alterTopicConfigs('t', { set: { 'retention.ms': value } }, { timeoutMs });
    const first = alter('1', 20_000);
    const startedMs = cluster.time.nowMs;
    const late = await cluster.settle(alter('2', 1_000).catch((error: unknown) => error));
    expect(code(late)).toBe('REQUEST_TIMED_OUT');
    expect(cluster.time.nowMs - startedMs).toBeLessThan(1_100);
    cluster.refuses = () => false;
    await cluster.settle(first);
    await cluster.time.run(1_000);
    expect(cluster.changes).toHaveLength(1);
  });

  it('recognises its own change after a lost response, but not a topic that someone else created', async () => {
    const cluster = new FakeCluster();
    const { admin } = await cluster.client();
    const asked = (call: Promise<unknown>) =>
      cluster.settle(
        call.then(
          () => 'done',
          (error: unknown) => code(error),
        ),
      );
    cluster.answersLost = 1;
    expect(await cluster.settle(admin.createTopic({ name: 't', partitions: 2 }))).toMatchObject({
      name: 't',
      partitions: [{ partition: 0 }, { partition: 1 }],
    });
    cluster.answersLost = 1;
    expect(await asked(admin.createTopic({ name: 't', partitions: 2 }))).toBe('TOPIC_ALREADY_EXISTS');
    cluster.answersLost = 1;
    const created = asked(admin.createTopic({ name: 'u', partitions: 2, configs: { 'retention.ms': '7' } }));
    // The existing topic lacks the requested settings, so someone else created it.
    expect(await created).toBe('TOPIC_ALREADY_EXISTS');
    cluster.answersLost = 1;
    expect(await asked(admin.deleteTopic('t'))).toBe('done');
    expect(await asked(admin.deleteTopic('t'))).toBe('UNKNOWN_TOPIC_OR_PARTITION');
    cluster.groups.empty.add('g');
    cluster.answersLost = 1;
    expect(await asked(admin.groups.delete('g'))).toBe('done');
    expect(await asked(admin.groups.delete('g'))).toBe('GROUP_ID_NOT_FOUND');
    const moves = [0, 1].map((partition) => ({ topic: 'u', partition }));
    for (const { partition } of moves) cluster.moving.add(`u/${partition}`);
    cluster.answersLost = 1;
    expect(await asked(admin.cancelReassignments(moves))).toBe('done');
    expect(await asked(admin.cancelReassignments(moves))).toBe('NO_REASSIGNMENT_IN_PROGRESS');
    // The first attempt found that one move had already finished, so it cancelled neither.
    cluster.moving.add('u/1');
    cluster.answersLost = 1;
    expect(await asked(admin.cancelReassignments(moves))).toBe('done');
    expect(cluster.moving.size).toBe(0);
  });

  it('waits until the answering broker knows a topic that already exists', async () => {
    const cluster = new FakeCluster();
    const { admin } = await cluster.client();
    cluster.createTopic('t', 2);
    for (const broker of cluster.brokers) {
      broker.remembered = new Map();
      cluster.clientEnvironment.after(500, () => {
        broker.remembered = undefined;
      });
    }
    const { partitions } = await cluster.settle(admin.createTopic({ name: 't', ifNotExists: true }));
    expect(partitions).toHaveLength(2);
  });

  it('waits for the leaders of a new topic instead of creating it again', async () => {
    const cluster = new FakeCluster();
    const { admin } = await cluster.client();
    cluster.leadersTakeMs = 20_000;
    const started = cluster.time.nowMs;
    const { partitions } = await cluster.settle(admin.createTopic({ name: 't', partitions: 3 }));
    expect(partitions.map(({ leader }) => leader)).toEqual([1, 2, 3]);
    expect(cluster.time.nowMs - started).toBeGreaterThanOrEqual(20_000);
    const late = await cluster.settle(admin.createTopic({ name: 'u', partitions: 1 }, { timeoutMs: 10_000 }).catch((error) => error));
    expect(code(late)).toBe('REQUEST_TIMED_OUT');
    expect(cluster.topics.has('u')).toBe(true);
  });

  it('reports a timeout, and not that the topic exists, if a topic that may exist gets no leaders in time', async () => {
    const cluster = new FakeCluster();
    const { admin } = await cluster.client();
    for (const partition of cluster.createTopic('t', 2)) partition.leader = 0;
    const late = await cluster.settle(admin.createTopic({ name: 't', ifNotExists: true }, { timeoutMs: 10_000 }).catch((error) => error));
    expect(late).toMatchObject({ code: 'REQUEST_TIMED_OUT', retriable: true, message: expect.stringContaining("Topic 't' exists") });
  });

  it('never moves the start of a partition back because a replica lags', async () => {
    const cluster = new FakeCluster();
    const { admin } = await cluster.client();
    await cluster.settle(admin.createTopic({ name: 't', partitions: 1 }));
    const [partition] = cluster.topics.get('t') ?? [];
    const start = () => cluster.settle(admin.listOffsets([{ topic: 't', partition: 0, at: 'beginning' }]));
    for (const [told, known] of [
      [5, 5],
      [3, 5],
      [7, 7],
    ] as const) {
      Object.assign(partition ?? {}, { startOffset: told });
      expect(await start()).toEqual([known]);
    }
    // A new topic with the same name starts at its own first offset.
    await cluster.settle(admin.deleteTopic('t'));
    await cluster.settle(admin.createTopic({ name: 't', partitions: 1 }));
    await cluster.time.run(1_000);
    expect(await start()).toEqual([0]);
  });

  it('does not wait for hung brokers while it knows one that answers', async () => {
    const cluster = new FakeCluster();
    cluster.createTopic('t', 1);
    const client = await cluster.client();
    for (const broker of ['broker2', 'broker3']) cluster.network.isolate(broker);
    const start = cluster.time.nowMs;
    for (let call = 0; call < 6; call++) await cluster.settle(client.admin.listTopics());
    expect(cluster.time.nowMs - start).toBeLessThan(1_000);
    await cluster.settle(client.close());
  });

  it('times out a call if the cluster is down', async () => {
    const cluster = new FakeCluster();
    const client = await cluster.client();
    for (const broker of cluster.brokers) broker.stop();
    expect(code(await cluster.settle(client.admin.listTopics({ timeoutMs: 3000 }).catch((error) => error)))).toBe('REQUEST_TIMED_OUT');
    await cluster.settle(client.close());
  });

  it('shares one metadata refresh among many callers', async () => {
    const cluster = new FakeCluster();
    for (let i = 0; i < 50; i++) cluster.createTopic(`t${i}`);
    const client = await cluster.client();
    const { metadataCalls } = cluster;
    const producer = client.producer();
    await cluster.settle(Promise.all(Array.from({ length: 50 }, (_, i) => producer.send(`t${i}`, { value: 'x' }))));
    expect(cluster.metadataCalls - metadataCalls).toBeLessThanOrEqual(3);
    await cluster.settle(client.close());
  });
});
