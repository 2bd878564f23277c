/** Three secured brokers. Each request goes to a broker that is neither controller nor leader, so it must forward the caller's identity. */
import { afterAll, beforeAll, expect, test } from 'vitest';
import type { RecoveryPlan } from '../../../src/http/api/admin/recovery.ts';
import type { ReassignmentList, ReplicaPlan } from '../../../src/http/api/admin/replicas.ts';
import type { TopicDescription } from '../../../src/http/api/admin/topics.ts';
import { CLUSTER_SECRET, initialUsers } from '../../broker/access/secured-broker.ts';
import { basic, startWebCluster, type WebCluster } from '../web-cluster.ts';
import { ApiClient } from './api-client.ts';

let cluster: WebCluster;
let admin: ApiClient;
let bob: ApiClient;
let v3: string;
/** The leader of `orders`, and the broker that gets the requests. */
let leader: number;
let asked: number;

beforeAll(async () => {
  const users = await initialUsers({ admin: 'admin-secret', bob: 'bob-secret' });
  cluster = await startWebCluster({
    brokers: 3,
    settings: ([open, closed]) => [
      `listeners=PLAINTEXT://127.0.0.1:${open},USERS://127.0.0.1:${closed}`,
      'listener.security.protocol.map=PLAINTEXT:PLAINTEXT,USERS:SASL_PLAINTEXT',
      'authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer',
      ...[users, CLUSTER_SECRET, 'super.users=User:admin;User:ANONYMOUS'],
    ],
  });
  const { partitions } = await cluster.client.admin.createTopic({ name: 'orders', partitions: 1, replicas: 1 });
  leader = partitions[0]!.leader!;
  const { controllerId, clusterId } = await cluster.client.admin.metadata();
  asked = [1, 2, 3].find((id) => id !== leader && id !== controllerId)!;
  admin = new ApiClient(cluster.secondUrls[asked - 1]!, basic('admin', 'admin-secret'));
  bob = new ApiClient(admin.url, basic('bob', 'bob-secret'));
  v3 = `/v3/clusters/${clusterId}`;
});
afterAll(() => cluster[Symbol.asyncDispose]());

const record = { value: { type: 'STRING', data: 'x' } };
const write = { principal: 'bob', operation: 'write', resourceType: 'topic', resourceName: 'orders' };

test('without a login, nothing is answered', async () => {
  await admin.document();
  const nobody = new ApiClient(admin.url);
  await expect(nobody.get('/api/topics')).rejects.toMatchObject({ status: 401, code: 'SASL_AUTHENTICATION_FAILED' });
  await expect(nobody.get('/v3/clusters')).rejects.toMatchObject({ status: 401, error_code: 40101 });
});

test('a user without rights changes nothing and reads nothing', async () => {
  const plan = await admin.get<RecoveryPlan>('/api/recoveries/orders/0');
  const place = { topic: 'orders', partition: 0 };
  const ofTopics = ['topics/orders', 'topics/orders/configs', 'topics/orders/offsets', 'groups/g', 'transactions/t', 'raft/orders/0'];
  const ofCluster = ['brokers/1/configs', 'cluster/configs', 'raft/metadata', 'users', 'acls', 'quotas', 'definitions', 'links'];
  const requests: readonly (readonly [method: string, path: string, body?: object])[] = [
    ...[...ofTopics, ...ofCluster].map((path) => ['GET', `/api/${path}`] as const),
    ...['topics/orders', 'groups/g', 'users/admin', 'acls?principal=admin'].map((path) => ['DELETE', `/api/${path}`] as const),
    ['POST', '/api/topics', { name: 'mine' }],
    ['POST', '/api/definitions', { topics: [{ name: 'mine' }] }],
    ['POST', '/api/topics/orders/partitions', { partitions: 2 }],
    ['POST', '/api/topics/orders/partitions', { partitions: 2 }],
    ['POST', '/api/topics/orders/replication-factor', { replicas: 2 }],
    ['POST', '/api/topics/orders/delete-records', { before: 'end' }],
    ['PATCH', '/api/topics/orders/configs', { set: { 'retention.ms': 1 } }],
    ['PATCH', '/api/cluster/configs', { set: { 'message.max.bytes': 1_000 } }],
    ['POST', '/api/groups/g/reset', { to: 0, topics: ['orders'] }],
    ['POST', '/api/transactions/t/abort'],
    ['PUT', `/api/brokers/${asked}/state`, { state: 'draining' }],
    ['PATCH', '/api/controllers', { remove: [asked] }],
    ['POST', '/api/features/upgrade', { level: 99 }],
    ['PUT', '/api/leaders/orders/0', { toBroker: leader }],
    ['POST', '/api/reassignments', { partitions: [{ ...place, brokers: [asked] }] }],
    ['POST', '/api/reassignments/cancel', { partitions: [place] }],
    ['POST', '/api/recoveries', { plan, acceptDataLoss: true, force: true }],
    ['GET', '/api/backups'],
    ['GET', '/api/restores/orders'],
    ['POST', '/api/restores', { topic: 'orders', as: 'mine' }],
    ['POST', '/api/links', { name: 'mine', configs: {} }],
    ['POST', '/api/links/old/failover'],
    ['PUT', '/api/users/admin', { password: 'taken over' }],
    ['PATCH', '/api/user-groups/ops', { add: ['eve'] }],
    ['POST', '/api/acls', { acls: [write] }],
    ['PATCH', '/api/quotas', { entity: { user: 'admin' }, set: { producer_byte_rate: 1 } }],
    ['DELETE', `${v3}/topics/orders`],
    ['GET', `${v3}/acls`],
  ];
  const statuses = await Promise.all(
    requests.map(async ([method, path, body]) => `${method} ${path} ${(await bob.call(method, path, body)).status}`),
  );
  expect(statuses.filter((line) => !line.endsWith(' 403'))).toEqual([]);
  expect(await bob.get('/api/topics')).toEqual({ topics: [], total: 0 });
  expect(await bob.get(`${v3}/topics`)).toMatchObject({ data: [] });
  expect(await bob.post(`${v3}/topics/orders/records`, record)).toMatchObject({ error_code: 40301 });
});

test('a right holds at once, and gives no other', async () => {
  const check = `/api/acls/check?${new URLSearchParams(write)}`;
  expect(await admin.get(check)).toEqual({ allowed: false, reason: 'no-match' });
  await admin.post('/api/acls', { acls: [write] });
  expect(await admin.get(check)).toMatchObject({ allowed: true, acl: { principal: 'User:bob' } });
  expect(await bob.post(`${v3}/topics/orders/records`, record)).toMatchObject({ error_code: 200, offset: 0 });
  await expect(bob.post('/api/topics/orders/delete-records', { before: 'end' })).rejects.toMatchObject({ status: 403 });
  expect(await admin.get(`${v3}/brokers/1/configs/flotilla.cluster.secret`)).toMatchObject({ value: null, is_sensitive: true });
});

test('a plan is carried out as it came, and its moves are shown until they are done', async () => {
  const { partitions, moves } = await admin.get<ReplicaPlan>(`/api/reassignments/plan?topic=orders&broker=${asked}`);
  expect(moves).toMatchObject([{ from: [leader], to: [asked] }]);
  await admin.post('/api/reassignments', { partitions });
  await Promise.all([
    admin.get(`${v3}/topics/-/partitions/-/reassignment`),
    admin.call('GET', `${v3}/topics/orders/partitions/0/reassignment`),
  ]);
  await expect.poll(async () => (await admin.get<ReassignmentList>('/api/reassignments')).partitions, { timeout: 30_000 }).toEqual([]);
  const replicas = async () => (await admin.get<TopicDescription>('/api/topics/orders')).partitions[0]!.replicas;
  await expect.poll(replicas, { timeout: 30_000 }).toEqual([asked]);
});
