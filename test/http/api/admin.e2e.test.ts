import { Validator } from '@seriousme/openapi-schema-validator';
import type { Command } from 'commander';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { defineProgram } from '../../../src/cli/program.ts';
import { defineTopic } from '../../../src/client/index.ts';
import type { AclList } from '../../../src/http/api/admin/access.ts';
import { backupEndpoints } from '../../../src/http/api/admin/backups.ts';
import type { ClusterDescription, Features } from '../../../src/http/api/admin/cluster.ts';
import type { ConfigDescription } from '../../../src/http/api/admin/configs.ts';
import type { Definitions, Imported } from '../../../src/http/api/admin/definitions.ts';
import { adminEndpoints } from '../../../src/http/api/admin/endpoints.ts';
import type { FindingList, FlowGraph } from '../../../src/http/api/admin/flow-shapes.ts';
import type { GroupDescription, ResetResponse } from '../../../src/http/api/admin/groups.ts';
import { linkEndpoints } from '../../../src/http/api/admin/links.ts';
import type { RaftGroupList } from '../../../src/http/api/admin/raft.ts';
import type { RecoveryPlan } from '../../../src/http/api/admin/recovery.ts';
import type { ReplicaPlan } from '../../../src/http/api/admin/replicas.ts';
import type { TopicDescription, TopicList, TopicOffsets } from '../../../src/http/api/admin/topics.ts';
import { defineStreams } from '../../../src/streams/index.ts';
import { until } from '../../processes.ts';
import { startWebCluster, type WebCluster } from '../web-cluster.ts';
import { ApiClient, succeeded } from './api-client.ts';
import { restOfCommands } from './commands.ts';

let cluster: WebCluster;
let api: ApiClient;

const NOON = Date.parse('2026-03-01T12:00:00Z');
const MINUTE = 60_000;

/** Creates a topic with two partitions. Partition 0 gets ten records, one per minute from noon. */
async function fill(name: string): Promise<void> {
  await api.post('/api/topics', { name, partitions: 2, configs: { 'retention.ms': -1 } });
  await using producer = cluster.client.producer();
  await producer.sendBatch(
    name,
    Array.from({ length: 10 }, (_, at) => ({ partition: 0, value: `${at}`, timestamp: NOON + at * MINUTE })),
  );
}

beforeAll(async () => {
  cluster = await startWebCluster({
    settings: ['offsets.topic.num.partitions=1', 'transaction.state.log.num.partitions=1', 'broker.machine=big-1'],
  });
  api = new ApiClient(cluster.url);
  await fill('orders');
});
afterAll(() => cluster[Symbol.asyncDispose]());

const refused = (status: number, code: string, message: RegExp = /./) => ({ status, code, message: expect.stringMatching(message) });

describe('topics', () => {
  test('are created, described, resized and deleted', async () => {
    await api.post('/api/topics', { name: 'Ships', validateOnly: true });
    await expect(api.get('/api/topics/Ships')).rejects.toMatchObject(refused(404, 'UNKNOWN_TOPIC_OR_PARTITION'));
    expect(await api.call('POST', '/api/topics', { name: 'Ships' })).toMatchObject({ status: 201, body: { name: 'Ships' } });
    await expect(api.post('/api/topics', { name: 'Ships' })).rejects.toMatchObject(refused(409, 'TOPIC_ALREADY_EXISTS'));
    await api.post('/api/topics', { name: 'Ships', ifNotExists: true });
    await api.post('/api/topics/Ships/partitions', { partitions: 9, validateOnly: true });
    await api.post('/api/topics/Ships/partitions', { partitions: 2 });
    await api.post('/api/topics/Ships/replication-factor', { replicas: 1 });
    expect((await api.get<TopicDescription>('/api/topics/Ships')).partitions).toMatchObject([{ leader: 1, inSync: [1] }, { partition: 1 }]);

    const names = async (query: string) => (await api.get<TopicList>(`/api/topics?${query}`)).topics.map(({ name }) => name);
    expect(await names('')).toEqual(['Ships', 'orders']);
    expect(await names('search=sHIP')).toEqual(['Ships']);
    expect(await api.get('/api/topics?offset=1&limit=1')).toMatchObject({ topics: [{ name: 'orders', partitions: 2 }], total: 2 });
    await api.delete('/api/topics/Ships');
    expect(await names('')).toEqual(['orders']);
  });

  test('a misspelt or misplaced validateOnly changes nothing', async () => {
    await expect(api.post('/api/topics', { name: 'x', dryRun: true })).rejects.toMatchObject(refused(400, 'INVALID_REQUEST', /dryRun/));
    await expect(api.delete('/api/topics/orders?validateOnly=true')).rejects.toMatchObject({ status: 400 });
    await expect(api.call('DELETE', '/api/topics/orders', { validateOnly: true })).resolves.toMatchObject({ status: 400 });
    expect(await api.get('/api/topics')).toMatchObject({ topics: [{ name: 'orders' }] });
  });

  test('offsets are found by end and by time', async () => {
    const at = async (query: string) => (await api.get<TopicOffsets>(`/api/topics/orders/offsets?${query}`)).offsets.map((o) => o.offset);
    expect(await at('')).toEqual([10, 0]);
    expect(await at('at=earliest')).toEqual([0, 0]);
    expect(await at(`at=${NOON + 3 * MINUTE}`)).toEqual([3, -1]);
    expect(await at('at=2026-03-01T13:04%2B01:00&partition=0')).toEqual([4]);
    await expect(at('at=2026-03-01T12:04')).rejects.toMatchObject({ status: 400 });
    await expect(at(`at=${NOON / 1000}`)).rejects.toThrow(/seconds/);
    await expect(at('partition=2')).rejects.toMatchObject(refused(404, 'UNKNOWN_TOPIC_OR_PARTITION', /0 to 1/));
  });

  test('records are deleted before an offset, a time or the end, and never by -1', async () => {
    await fill('old');
    const cut = (place: unknown) => api.post('/api/topics/old/delete-records', { before: place, partition: 0 });
    for (const wrong of [-1, '-1', { time: -1 }, { time: '-1' }, { offset: -1 }, null, ''])
      await expect(cut(wrong)).rejects.toMatchObject({ status: 400 });
    expect(await cut(2)).toEqual({ partitions: [{ partition: 0, logStartOffset: 2 }], records: 2 });
    expect(await cut({ time: '2026-03-01T12:05:00Z' })).toMatchObject({ partitions: [{ logStartOffset: 5 }] });
    expect(await cut('end')).toMatchObject({ partitions: [{ logStartOffset: 10 }] });
    await api.delete('/api/topics/old');
  });

  test('a deletion of records is checked whole, and applies to what it counted', async () => {
    await fill('uneven');
    const { admin } = cluster.client;
    await api.post('/api/topics/uneven/records?partition=1', [{ value: 'a' }, { value: 'b' }]);
    const { topicId } = await admin.describeTopic('uneven');
    const starts = async () => (await admin.describeTopic('uneven')).partitions.map(({ logStartOffset }) => logStartOffset);
    const cut = (body: object) => api.post('/api/topics/uneven/delete-records', body);
    const first = { topic: 'uneven', partition: 0, before: 8 };
    await expect(admin.deleteRecords([first, { ...first, partition: 1 }])).rejects.toMatchObject({ code: 'OFFSET_OUT_OF_RANGE' });
    await expect(admin.deleteRecords([first, { ...first, partition: 2 }])).rejects.toMatchObject({ code: 'UNKNOWN_TOPIC_OR_PARTITION' });
    await admin.groups.resetOffsets('reader', [{ topic: 'uneven', partition: 0, offset: 0 }]);
    const internal = { topic: '__consumer_offsets', partition: 0, before: 'end' } as const;
    await expect(admin.deleteRecords([first, internal])).rejects.toMatchObject({ code: 'INVALID_TOPIC_EXCEPTION' });
    await admin.groups.delete('reader');
    await expect(cut({ before: NOON })).rejects.toMatchObject({ code: 'OFFSET_OUT_OF_RANGE' });
    await expect(cut({ before: 8, topicId: '0'.repeat(32) })).rejects.toMatchObject({ code: 'UNKNOWN_TOPIC_ID' });
    await expect(cut({ before: 8, offsets: [] })).rejects.toMatchObject({ status: 400 });
    await expect(api.delete(`/api/topics/uneven?topicId=${'1'.repeat(32)}`)).rejects.toMatchObject({ code: 'UNKNOWN_TOPIC_ID' });
    expect(await cut({ before: 'end', validateOnly: true })).toMatchObject({ records: 12 });
    expect(await starts()).toEqual([0, 0]);

    expect(await cut({ before: 8, topicId })).toMatchObject({ records: 10 });
    expect(await starts()).toEqual([8, 2]);
    expect(await cut({ offsets: [{ partition: 0, offset: 9 }] })).toMatchObject({ records: 1 });
    expect(await starts()).toEqual([9, 2]);
    await api.delete(`/api/topics/uneven?topicId=${topicId}`);
  });
});

test.each([
  ['/api/topics/orders/configs', 'max.message.bytes', 'topic'],
  ['/api/brokers/1/configs', 'message.max.bytes', 'broker'],
  ['/api/cluster/configs', 'message.max.bytes', 'cluster'],
])('%s is read, checked, set and unset', async (path, key, source) => {
  const read = async () => (await api.get<ConfigDescription>(path)).configs.find((config) => config.key === key);
  await api.patch(path, { set: { [key]: 5_000 }, validateOnly: true });
  expect(await read()).toMatchObject({ source: 'default' });
  await expect(api.patch(path, { set: { [key]: 'much' } })).rejects.toMatchObject(refused(400, 'INVALID_CONFIG'));
  await api.patch(path, { set: { [key]: 5_000 } });
  expect(await read()).toMatchObject({ value: '5000', source });
  await expect(api.patch(path, { remove: [`${key}s`] })).rejects.toMatchObject(refused(400, 'INVALID_CONFIG'));
  await api.patch(path, { remove: [key] });
  expect(await read()).toMatchObject({ source: 'default' });
});

test('previews say what a setting would delete, and what depends on a topic', async () => {
  await fill('watched');
  await cluster.client.admin.groups.resetOffsets('watcher', [{ topic: 'watched', partition: 0, offset: 1 }]);
  const summary = 'Retention deletes up to 10 records of watched.';
  expect(await api.post('/api/topics/watched/configs/preview', { set: { 'retention.ms': 0 } })).toMatchObject({ topics: [{ summary }] });
  for (const owner of ['cluster', 'brokers/1'])
    expect(await api.post(`/api/${owner}/configs/preview`, { set: { 'log.retention.ms': 1 } })).toEqual({ topics: [] });
  const topics = [{ name: 'watched', configs: { 'retention.ms': 0 } }];
  expect(await api.post('/api/definitions?validateOnly', { topics })).toMatchObject({ losses: [summary] });
  await expect
    .poll(() => api.get('/api/topics/watched/dependents'))
    .toEqual({ components: [{ type: 'group', name: 'watcher', reads: true, writes: false }], unknown: [] });
  await api.delete('/api/groups/watcher');
  await api.delete('/api/topics/watched');
});

describe('groups', () => {
  const path = `/api/groups/${encodeURIComponent('eu/billing 100%')}`;
  const reset = async (body: object) => (await api.post<ResetResponse>(`${path}/reset`, body)).offsets;
  const lags = async () => (await api.get<GroupDescription>(path)).partitions.map(({ lag }) => lag);

  test('a reset shows before and after, and stays within the log', async () => {
    await expect(reset({ to: 'earliest' })).rejects.toThrow(/no committed offsets/);
    await expect(reset({ to: 1, shift: 1 })).rejects.toThrow(/exactly one/);
    await expect(reset({ to: 0, topics: ['orders/7'] })).rejects.toMatchObject({ status: 404 });
    await reset({ to: 'earliest', topics: ['orders'] });
    expect(await lags()).toEqual([10, 0]);
    expect(await reset({ to: 'latest', validateOnly: true })).toMatchObject([{ committed: 0, offset: 10 }, { offset: 0 }]);
    expect(await lags()).toEqual([10, 0]);
    expect(await reset({ to: { time: NOON + 4 * MINUTE } })).toMatchObject([{ offset: 4 }, { offset: 0, wanted: 0 }]);
    expect(await reset({ shift: -1, topics: ['orders/0'] })).toMatchObject([{ committed: 4, offset: 3 }]);
    expect(await reset({ offsets: [{ topic: 'orders', partition: 0, offset: 99 }] })).toMatchObject([{ wanted: 99, offset: 10, end: 10 }]);
    expect(await lags()).toEqual([0, 0]);
  });

  test('a time in the place of an offset does not skip to the end', async () => {
    await expect(reset({ to: NOON })).rejects.toMatchObject(refused(400, 'INVALID_REQUEST', /"time"/));
  });

  test('members are shown, and keep a group from being reset or deleted', async () => {
    await reset({ to: 0 });
    await using subscription = cluster.client.subscribe('orders', { group: 'eu/billing 100%' });
    await subscription[Symbol.asyncIterator]().next();
    expect(await api.get(`${path}?lag=false`)).toMatchObject({ members: [{ topics: ['orders'] }], partitions: [] });
    await expect(reset({ to: 0 })).rejects.toMatchObject(refused(409, 'NON_EMPTY_GROUP'));
    await expect(api.delete(path)).rejects.toMatchObject(refused(409, 'NON_EMPTY_GROUP'));
  });

  test('offsets are deleted by topic, and then the group', async () => {
    await expect(api.delete(`${path}/offsets`)).rejects.toThrow(/topic is missing/);
    expect(await api.delete(`${path}/offsets?topic=orders/1`)).toEqual({ deleted: 1 });
    expect(await api.get('/api/groups?search=billing')).toMatchObject({ groups: [{ state: 'empty' }], total: 1 });
    await api.delete(path);
    await expect(api.get(path)).rejects.toMatchObject(refused(404, 'GROUP_ID_NOT_FOUND'));
  });
});

test('an open transaction is shown and aborted', async () => {
  await using producer = cluster.client.producer({ transactionalId: 'pay' });
  const ended = producer.transaction(async (transaction) => {
    await transaction.send('orders', { partition: 1, value: 'x' });
    expect(await api.get('/api/transactions?openOnly')).toMatchObject({ transactions: [{ transactionalId: 'pay', state: 'ongoing' }] });
    expect(await api.get('/api/topics/orders')).toMatchObject({ partitions: [{}, { openTransactions: [{ transactionalId: 'pay' }] }] });
    const { startedAt } = await api.get<{ startedAt: number }>('/api/transactions/pay');
    expect(await api.post('/api/transactions/pay/abort', { startedAt: startedAt - 1 })).toEqual({ aborted: false });
    expect(await api.post('/api/transactions/pay/abort', { startedAt })).toEqual({ aborted: true });
    throw new Error('given up');
  });
  await expect(ended).rejects.toThrow('given up');
  expect(await api.get('/api/transactions/pay')).toMatchObject({ state: expect.stringMatching(/^abort/) });
});

describe('the cluster', () => {
  test('is described, with its health and features', async () => {
    const { brokers, voters } = await api.get<ClusterDescription>('/api/cluster');
    expect(voters).toEqual([1]);
    expect(await api.get('/api/brokers')).toEqual({ brokers });
    expect(await api.get('/api/health')).toMatchObject({ controllerId: 1, partitions: { offline: 0 } });
    const { finalized } = await api.get<Features>('/api/features');
    expect(await api.post('/api/features/upgrade')).toEqual({ before: finalized, finalized });
    await expect(api.post('/api/features/upgrade', { level: 1 })).rejects.toMatchObject(refused(409, 'FEATURE_UPDATE_FAILED'));
  });

  test('refuses to lose its only broker', async () => {
    await api.put('/api/brokers/1/state', { state: 'active' });
    await expect(api.put('/api/brokers/1/state', { state: 'draining' })).rejects.toMatchObject(refused(409, 'INELIGIBLE_REPLICA'));
    await expect(api.put('/api/brokers/9/state', { state: 'active' })).rejects.toMatchObject({ status: 404 });
    expect(await api.get('/api/brokers')).toMatchObject({ brokers: [{ machine: 'big-1' }] });
    await api.put('/api/machines/big-1/state', { state: 'active' });
    await expect(api.put('/api/machines/other/state', { state: 'active' })).rejects.toMatchObject({ status: 404 });
    await api.patch('/api/controllers', { add: [1] });
    await expect(api.patch('/api/controllers', { remove: [1] })).rejects.toMatchObject({ status: 400 });
  });

  test('shows its Raft groups in pages, and its scrubs', async () => {
    const page = async (query: string) => {
      const { groups, more } = await api.get<RaftGroupList>(`/api/raft?topic=orders&${query}`);
      return [...groups.map(({ name }) => name), more];
    };
    expect(await page('limit=1')).toEqual(['orders/0', true]);
    expect(await page('limit=1&offset=1')).toEqual(['orders/1', false]);
    expect(await page('problems')).toEqual([false]);
    expect(await api.get('/api/raft/metadata')).toMatchObject({ name: 'metadata', leader: { brokerId: 1 } });
    expect(await api.get('/api/raft/orders/0')).toMatchObject({ replicas: [{ role: 'leader', nextOffset: 10 }] });
    await api.post('/api/scrub');
    expect(await api.get('/api/scrub')).toMatchObject({ brokers: [{ brokerId: 1, findings: [] }] });
  });

  test('moves nothing where all is in place', async () => {
    await api.put('/api/leaders/orders/0', { toBroker: 1 });
    expect(await api.post('/api/leaders/elect')).toEqual({ transfers: [] });
    expect((await api.get<ReplicaPlan>('/api/reassignments/balance')).moves).toEqual([]);
    expect(await api.get('/api/reassignments/plan?topic=orders&broker=1')).toMatchObject({ brokers: [{ after: { replicas: 2 } }] });
    await expect(api.get('/api/reassignments/plan?topic=orders&broker=2')).rejects.toMatchObject({ status: 404 });
    await api.post('/api/reassignments', { partitions: [{ topic: 'orders', partition: 0, brokers: [1] }] });
    expect(await api.get('/api/reassignments')).toEqual({ partitions: [] });
    await expect
      .poll(() => api.get('/api/balancer'), { timeout: 20_000 })
      .toMatchObject({ mode: 'full', pinnedPartitions: 1, blocked: [], brokers: [{ brokerId: 1 }] });
    expect(await api.post('/api/reassignments/cancel')).toEqual({ cancelled: 0 });
  });

  test('takes a recovery plan back as it gave it, and only with the loss accepted', async () => {
    expect(await api.get('/api/recoveries')).toEqual({ plans: [] });
    const plan = await api.get<RecoveryPlan>('/api/recoveries/orders/0');
    await expect(api.post('/api/recoveries', { plan })).rejects.toThrow(/acceptDataLoss/);
    await expect(api.post('/api/recoveries', { plan, acceptDataLoss: true })).rejects.toThrow(/needs no recovery/);
    await expect(api.post('/api/recoveries', { plan: { ...plan, term: 0.5 }, acceptDataLoss: true })).rejects.toMatchObject({
      status: 400,
    });
    await api.post('/api/recoveries', { plan, acceptDataLoss: true, force: true, validateOnly: true });
  });
});

describe('access', () => {
  test('users are set and removed, and no answer repeats a password', async () => {
    await expect(api.put('/api/users/bob', { password: 123_456 })).rejects.not.toThrow(/123456/);
    await api.post('/api/users', { name: 'bob', password: 'first' });
    await expect(api.post('/api/users', { name: 'bob', password: 'second' })).rejects.toMatchObject({ status: 409 });
    await api.put('/api/users/bob', { password: 'secret', mechanisms: ['SCRAM-SHA-256'] });
    expect(await api.get('/api/users')).toEqual({
      users: [{ name: 'bob', mechanisms: [{ mechanism: 'SCRAM-SHA-256', iterations: 4096 }] }],
    });
    await api.patch('/api/user-groups/ops', { add: ['bob'] });
    expect(await api.get('/api/user-groups')).toEqual({ groups: [{ name: 'ops', members: ['bob'], claimedBy: [] }] });
    await api.post('/api/users/bob/revoke');
    await api.delete('/api/users/bob');
    await expect(api.delete('/api/users/bob')).rejects.toMatchObject({ status: 404 });
  });

  test('ACLs are added, found and deleted, but not all by accident', async () => {
    const bob = { principal: 'bob', operation: 'write', resourceType: 'topic', resourceName: 'ord', patternType: 'prefixed' };
    await api.post('/api/acls', { acls: [bob, { ...bob, principal: 'eve' }] });
    const { acls } = await api.get<AclList>('/api/acls?principal=bob&resourceName=orders&patternType=match');
    expect(acls).toEqual([{ ...bob, principal: 'User:bob', host: '*', permission: 'allow' }]);
    const check = '/api/acls/check?principal=bob&operation=write&resourceType=topic&resourceName=orders';
    expect(await api.get(check)).toEqual({ allowed: true, reason: 'no-authorizer' });
    for (const query of ['', 'principal=', 'user=bob'])
      await expect(api.delete(`/api/acls?${query}`)).rejects.toMatchObject({ status: 400 });
    expect(await api.delete('/api/acls?principal=bob')).toEqual({ acls });
  });

  test('quotas are set and removed, with null for the default', async () => {
    await api.patch('/api/quotas', { entity: { user: null }, set: { producer_byte_rate: 1e9, consumer_byte_rate: 2e9 } });
    await api.patch('/api/quotas', { entity: { user: null }, remove: ['consumer_byte_rate'] });
    expect(await api.get('/api/quotas')).toEqual({ quotas: [{ entity: { user: null }, values: { producer_byte_rate: 1e9 } }] });
  });
});

describe('definitions', () => {
  test('with a denial that would deny nothing change nothing, unless it is for later', async () => {
    const acls = [{ principal: 'intern', permission: 'deny', operation: 'read', resourceType: 'topic', resourceName: 'pay' }];
    const definitions = { topics: [{ name: 'pay' }], acls };
    await expect(api.post('/api/definitions', definitions)).rejects.toThrow('would deny nothing');
    expect((await api.post<Imported>('/api/definitions?validateOnly&prepare', definitions)).changes).toHaveLength(2);
  });

  test('what was exported imports without a change, and brings back what is gone', async () => {
    const exported = await api.get<Definitions>('/api/definitions');
    expect(await api.post('/api/definitions', exported)).toEqual({ changes: [], kept: [] });
    await api.delete('/api/topics/orders');
    await api.delete('/api/acls?principal=eve');
    await api.patch('/api/quotas', { entity: { user: null }, remove: ['producer_byte_rate'] });
    const planned = await api.post<Imported>('/api/definitions?validateOnly', exported);
    expect(planned.changes).toHaveLength(3);
    expect(await api.get('/api/definitions')).toEqual({ topics: [], acls: [], quotas: [] });
    await expect(api.post(`/api/definitions?plan=${planned.plan}`, { ...exported, acls: [] })).rejects.toThrow(/since the preview/);
    expect(await api.post(`/api/definitions?plan=${planned.plan}`, exported)).toEqual({ changes: planned.changes, kept: [] });
    expect(await api.get('/api/definitions')).toEqual(exported);
  });

  test('one wrong topic, ACL or quota stops all of an import, and nothing shrinks', async () => {
    const topics = [{ name: 'good' }, { name: 'bad', configs: { 'retention.ms': 'long' } }];
    await expect(api.post('/api/definitions', { topics })).rejects.toThrow(/Create the topic bad: .* Nothing was changed/);
    const acls = [{ principal: 'eve', operation: 'read', resourceType: 'topic', resourceName: 'good', host: 'example.com' }];
    const quotas = [{ entity: { user: 'eve' }, values: { connection_creation_rate: 5 } }];
    for (const wrong of [{ acls }, { quotas }])
      await expect(api.post('/api/definitions', { topics: [topics[0]], ...wrong })).rejects.toMatchObject({ status: 400 });
    await expect(api.post('/api/definitions', { topics: [topics[0], topics[0]] })).rejects.toThrow(/twice/);
    expect(await api.post('/api/definitions', { topics: [{ name: 'orders', partitions: 1, configs: { 'retention.ms': 1e9 } }] })).toEqual({
      changes: ['Set retention.ms of orders'],
      kept: ['orders keeps its 2 partitions'],
    });
    expect(await api.get('/api/definitions?only=topics')).toEqual({
      topics: [{ name: 'orders', partitions: 2, replicas: 1, configs: { 'retention.ms': '1000000000' } }],
    });
  });
});

test("removing a subject's compatibility level keeps its other settings", async () => {
  const put = (subject: string, body: object) =>
    fetch(`${cluster.url}/config/${subject}`, {
      method: 'PUT',
      headers: { 'content-type': 'application/json' },
      body: JSON.stringify(body),
    });
  await put('rich', { compatibility: 'FULL', normalize: true });
  await put('plain', { compatibility: 'FULL' });
  for (const subject of ['rich', 'plain']) await cluster.client.admin.schemas.setCompatibility(subject, null);
  expect(await (await fetch(`${cluster.url}/config/rich`)).json()).toEqual({ compatibilityLevel: 'BACKWARD', normalize: true });
  expect((await fetch(`${cluster.url}/config/plain`)).status).toBe(404);
});

test('a streams application is listed and described', async () => {
  await fill('counted');
  const application = defineStreams('counter', (from) => ({ counts: from.stream(defineTopic('counted')).groupBy(String).count('counts') }));
  await using running = await application.start(cluster.client, { directory: false });
  const listed = { applications: [{ name: 'counter', state: 'running', instances: 1, tasks: 4 }] };
  await expect.poll(() => api.get('/api/streams')).toMatchObject(listed);
  const described = { topology: { stores: { counts: { partitions: 2 } } }, reports: [{ id: running.id, isOutdated: false }] };
  expect(await api.get('/api/streams/counter')).toMatchObject(described);
  await expect(api.get('/api/streams/counted')).rejects.toMatchObject({ status: 404 });
});

describe('the OpenAPI description', () => {
  const operations = async () =>
    Object.entries((await api.document()).paths).flatMap(([path, methods]) => Object.values(methods).map((each) => ({ path, ...each })));

  test('is valid, and holds below a prefix', async () => {
    const document = await api.get<{ servers: [{ url: string }] }>('/api/openapi.json');
    expect(await new Validator().validate(document)).toEqual({ valid: true });
    expect(new URL(document.servers[0].url, 'https://example.com/kafka/api/openapi.json').href).toBe('https://example.com/kafka/');
  });

  test('has each id once, and each parameter of a path', async () => {
    const all = await operations();
    expect(new Set(all.map(({ operationId }) => operationId)).size).toBe(all.length);
    for (const { path, parameters } of all) {
      const declared = parameters.filter((each) => each.in === 'path' && each.required).map(({ name }) => `{${name}}`);
      expect(declared.sort(), path).toEqual((path.match(/\{\w+\}/g) ?? []).sort());
    }
  });

  test('has operations for each command of the CLI, or a reason why not', async () => {
    const namesOf = ({ commands }: Command): string[] =>
      commands.flatMap((each) => (each.commands.length === 0 ? each.name() : namesOf(each).map((rest) => `${each.name()} ${rest}`)));
    expect(namesOf(defineProgram(process, () => {})).sort()).toEqual(Object.keys(restOfCommands).sort());
    const ids = (await operations()).map(({ operationId }) => operationId);
    const named = Object.values(restOfCommands).flatMap((each) => (typeof each === 'string' ? [] : each));
    expect(named.filter((id) => !ids.includes(id))).toEqual([]);
  });
});

test('a loss is marked as seen only with its own name and count', async () => {
  await fill('short');
  await cluster.client.admin.groups.resetOffsets('slow', [{ topic: 'short', partition: 0, offset: 0 }]);
  await cluster.client.admin.deleteRecords([{ topic: 'short', partition: 0, before: 1 }]);
  const found = async () => (await api.get<FindingList>('/api/findings')).findings.find(({ component }) => component.name === 'slow');
  await until(async () => (await found()) !== undefined);
  const { component, kind, count, series } = (await found())!;
  const mark = { ...component, kind, count, series };
  const statusOf = async (change: object) => (await api.call('POST', '/api/findings/seen', { ...mark, ...change })).status;
  expect([await statusOf({ name: 'nobody' }), await statusOf({ count: 2 }), await statusOf({})]).toEqual([404, 400, 204]);
  expect((await api.get<FlowGraph>('/api/flows')).components.find(({ name }) => name === 'slow')).toMatchObject({ findings: [] });
});

test('every endpoint of the administration has answered with success', () => {
  // Those of links need a second cluster. test/links/operator.e2e.test.ts checks the same for them.
  // Those of backups need a store, and backups.e2e.test.ts checks them.
  const own = adminEndpoints.filter((each) => !linkEndpoints.includes(each) && !backupEndpoints.includes(each));
  expect(own.map(({ id }) => id).filter((id) => !succeeded.has(id))).toEqual([]);
});
