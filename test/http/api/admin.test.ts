import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { startWebCluster, type WebCluster } from '../web-cluster.ts';
import { ApiClient } from './api-client.ts';

let cluster: WebCluster;
let api: ApiClient;

beforeAll(async () => {
  cluster = await startWebCluster();
  api = new ApiClient(cluster.url);
});
afterAll(() => cluster[Symbol.asyncDispose]());

describe('topics', () => {
  test('are created, listed, described and deleted', async () => {
    await api.post('/api/topics', { name: 'orders', partitions: 2 });
    for (const path of [
      'topics',
      'topics/orders',
      'topics/orders/configs',
      'topics/orders/offsets',
      'brokers/1/configs',
      'cluster/configs',
      'groups',
      'cluster',
      'health',
      'brokers',
      'features',
      'raft',
      'raft/metadata',
      'raft/orders/0',
      'scrub',
      'users',
      'acls',
      'acls/check?principal=bob&operation=write&resourceType=topic&resourceName=x',
      'quotas',
      'transactions',
      'openapi.json',
    ])
      await api.get(`/api/${path}`);
    expect(await api.post('/api/groups/g/reset', { to: 'earliest', topics: ['orders'] })).toMatchObject({ members: 0 });
    await api.get('/api/groups/g');
    await api.delete('/api/topics/orders');
  });
});
