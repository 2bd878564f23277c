/** Each name in the changelog's table of deprecated names still works, and agrees with the name that replaces it. */
import { afterAll, beforeAll, describe, expect, expectTypeOf, test, vi } from 'vitest';
import { reassignmentProgress } from '../src/admin/reassignment-progress.ts';
import { silentLogger } from '../src/base/environment.ts';
import { connectCluster } from '../src/cli/connect.ts';
import { UnreachableBrokerError } from '../src/client/cluster/reachability.ts';
import type * as sdk from '../src/client/index.ts';
import type { ReplicaPlan } from '../src/http/api/admin/replicas.ts';
import { reasonsOf } from '../src/http/api/live/reasons.ts';
import { RateLimitedLog } from '../src/port/rate-limited-log.ts';
import { TestCluster } from '../src/testing/index.ts';
import { flotilla } from './cli/command-line.ts';
import { FakeCluster } from './cli/fake.ts';
import { ApiClient } from './http/api/api-client.ts';
import { startWebCluster, type WebCluster } from './http/web-cluster.ts';

describe('the SDK', () => {
  let cluster: TestCluster;
  let client: sdk.Client;
  beforeAll(async () => {
    cluster = await TestCluster.start({ brokers: 3, time: 'virtual', topics: [{ name: 'orders', partitions: 1 }] });
    client = await cluster.client();
  });
  afterAll(() => cluster.close());

  test('growTopic is createPartitions, with the same options', async () => {
    const count = async () => (await client.admin.describeTopic('orders')).partitions.length;
    await client.admin.createPartitions('orders', 2);
    await client.admin.growTopic('orders', 9, { validateOnly: true });
    expect(await count()).toBe(2);
    await client.admin.growTopic('orders', 3);
    expect(await count()).toBe(3);
  });

  test('inHand is unacknowledged, and underWay is inFlight', async () => {
    await client.producer().send('orders', { partition: 0, value: 'a' });
    await using subscription = client.subscribe('orders', { group: 'billing', ack: 'manual' });
    await subscription[Symbol.asyncIterator]().next();
    expect(subscription.partitions.find(({ partition }) => partition === 0)).toMatchObject({ unacknowledged: 1, inHand: 1 });
    const { inFlight, underWay: inProgress } = client.statistics;
    expect(inFlight.streams).toBeGreaterThan(0);
    expect(inProgress).toEqual(inFlight);
  });

  test('told is report', async () => {
    const [first] = await client.admin.brokerReports();
    expect(first?.report).toMatchObject({ controllers: [1, 2, 3] });
    expect(first?.told).toBe(first?.report);
  });

  test('whole is healthy, untold is unknown, and mend is remedy', async () => {
    await cluster.settled();
    const { partitions } = await client.admin.clusterHealth();
    expect(partitions).toMatchObject({ healthy: partitions.total, whole: partitions.total, unknown: 0, untold: 0 });
    cluster.kill(3);
    const { findings } = await client.admin.clusterHealth();
    expect(findings.length).toBeGreaterThan(0);
    for (const { remedy, mend } of findings) expect([remedy, mend]).toEqual([expect.stringMatching(/\.$/), remedy]);
  });

  test('the old types accept what they did', () => {
    expectTypeOf<sdk.Place>().toEqualTypeOf<sdk.OffsetSpec>();
    expectTypeOf<sdk.Where>().toEqualTypeOf<sdk.NormalizedOffsetSpec>();
    expectTypeOf<sdk.OperateOptions>().toEqualTypeOf<sdk.ChangeOptions>();
    expectTypeOf<sdk.OperateTopicOptions>().toEqualTypeOf<sdk.TopicChangeOptions>();
    expectTypeOf<sdk.OwnedPartition>().toExtend<sdk.HeldPartition>();
    expectTypeOf<sdk.BrokerReportResult>().toExtend<sdk.BrokerAnswer>();
    expectTypeOf<sdk.PartitionCondition>().toExtend<keyof sdk.ClusterHealth['partitions']>();
  });
});

describe('REST and the command line', () => {
  let cluster: WebCluster;
  let api: ApiClient;
  beforeAll(async () => {
    cluster = await startWebCluster();
    api = new ApiClient(cluster.url);
    await cluster.client.admin.createTopic({ name: 'orders', partitions: 1 });
  });
  afterAll(() => cluster[Symbol.asyncDispose]());

  test.each([
    ['partitions', 2],
    ['grow', 3],
  ])('POST /api/topics/{topic}/%s adds partitions', async (path, partitions) => {
    await api.post(`/api/topics/orders/${path}`, { partitions });
    expect((await cluster.client.admin.describeTopic('orders')).partitions).toHaveLength(partitions);
  });

  test('OpenAPI marks the old path and the old fields', async () => {
    const { paths } = await api.document();
    expect(paths['/api/topics/{topic}/grow']?.['post']).toMatchObject({ operationId: 'growTopic', deprecated: true });
    expect(paths['/api/topics/{topic}/partitions']?.['post']).not.toHaveProperty('deprecated');
    const health = paths['/api/health']?.['get']?.responses['200']?.content?.['application/json']?.schema;
    expect(health).toMatchObject({ properties: { partitions: { properties: { whole: { deprecated: true } } } } });
  });

  test('takesPart is eligible', async () => {
    expect((await api.get<ReplicaPlan>('/api/reassignments/balance')).brokers).toMatchObject([{ eligible: true, takesPart: true }]);
  });

  test("a controller's state stands beside its status", async () => {
    const { json } = await flotilla(['controller', 'list', '--json', '--bootstrap', cluster.bootstrap], { connect: connectCluster });
    expect(json).toMatchObject({ controllers: [{ status: 'leader', state: 'leads' }] });
  });
});

test('mend is remedy in the reasons for a lag', () => {
  const reasons = reasonsOf({ state: 'assigning', members: [] } as never, [], 0);
  expect(reasons).toMatchObject([{ remedy: expect.stringContaining('This takes seconds'), mend: reasons[0]?.remedy }]);
});

test('mend is remedy when `cluster health` reaches no broker', async () => {
  const error = new UnreachableBrokerError('Broker 1 is elsewhere.');
  const cluster = new FakeCluster();
  cluster.health = [error];
  expect(error.remedy).toContain('advertised.listeners');
  expect((await flotilla(['cluster', 'health', '--json'], { cluster })).json).toMatchObject({ remedy: error.remedy, mend: error.mend });
});

test('newcomers, step and state stand beside addingReplicas and status', async () => {
  const cluster = new FakeCluster();
  const { admin } = await cluster.connect();
  await admin.createTopic({ name: 'orders', partitions: 1 });
  const { topicId } = await admin.describeTopic('orders');
  vi.spyOn(admin, 'listReassignments').mockResolvedValue([{ topic: 'orders', topicId, partition: 0, replicas: [1], target: [4] }]);
  expect(await reassignmentProgress(admin, {})).toMatchObject([
    {
      status: 'no-leader',
      addingReplicas: [{ brokerId: 4, status: 'no-leader' }],
      step: 'waits for a leader',
      newcomers: [{ brokerId: 4, state: 'waits for a leader' }],
    },
  ]);
});

test('unsaid is suppressed', () => {
  const warn = vi.fn();
  using now = vi.spyOn(performance, 'now').mockReturnValue(0);
  const log = new RateLimitedLog({ ...silentLogger, warn });
  for (let line = 0; line < 3; line++) log.warn('tls.refused', 'plain', {});
  now.mockReturnValue(60_000);
  log.warn('tls.refused', 'plain', {});
  expect(warn.mock.calls.map(([, fields]) => fields)).toEqual([{}, { suppressed: 2, unsaid: 2 }]);
});
