/** `POST /api/session/rights`: callers learn what they may do. */
import { afterAll, beforeAll, expect, test } from 'vitest';
import type { RightsResponse } from '../../../src/http/api/rights.ts';
import { CLUSTER_SECRET, initialUsers } from '../../broker/access/secured-broker.ts';
import { basic, startWebCluster, type WebCluster } from '../web-cluster.ts';
import { ApiClient } from './api-client.ts';

const PATH = '/api/session/rights';
const PASSWORD = 'a long password';

let cluster: WebCluster;

const as = (user: string) => new ApiClient(cluster.secondUrls[0]!, basic(user, PASSWORD));

/** Returns the questions that are allowed. A question is `ACTION` or `ACTION NAME`. */
async function allowedOf(client: ApiClient, asked: readonly string[]): Promise<string[]> {
  const questions = asked.map((each) => ({ action: each.split(' ')[0], name: each.split(' ')[1] }));
  const { allowed } = await client.post<RightsResponse>(PATH, { questions });
  expect(allowed).toHaveLength(asked.length);
  return asked.filter((_, at) => allowed[at]);
}

beforeAll(async () => {
  const users = await initialUsers({ admin: PASSWORD, alice: PASSWORD, bob: PASSWORD, eve: PASSWORD });
  cluster = await startWebCluster({
    settings: ([open, secured]) => [
      `listeners=PLAINTEXT://127.0.0.1:${open},SASL_PLAINTEXT://127.0.0.1:${secured}`,
      ...['sasl.enabled.mechanisms=SCRAM-SHA-256', 'authorizer.class.name=StandardAuthorizer', 'super.users=User:admin;User:ANONYMOUS'],
      ...[CLUSTER_SECRET, users],
    ],
  });
  const write = { principal: 'alice', operation: 'write', resourceType: 'topic' };
  const acls = [
    { ...write, resourceName: 'shop-', patternType: 'prefixed' },
    { ...write, resourceName: 'shop-secret', permission: 'deny' },
    { principal: 'bob', operation: 'read', resourceType: 'topic', resourceName: 'orders' },
    { principal: 'bob', operation: 'read', resourceType: 'group', resourceName: 'billing' },
    { principal: 'bob', operation: 'create', resourceType: 'cluster', resourceName: 'kafka-cluster' },
    { ...write, principal: 'eve', resourceName: 'orders' },
    { ...write, principal: 'eve', resourceName: '*', permission: 'deny' },
  ];
  await as('admin').post('/api/acls', { acls });
});
afterAll(() => cluster[Symbol.asyncDispose]());

const questions = [
  ...['produce shop-orders', 'produce shop-secret', 'produce orders', 'produce', 'describe-topic shop-orders'],
  ...['register-schema shop-orders-value', 'register-schema shop-secret-value', 'fetch orders', 'fetch orders-2', 'fetch'],
  ...['reset-offsets billing', 'reset-offsets orders', 'create-topic', 'create-topic new', 'alter-acls', 'alter-acls orders'],
];

test('users who ask at once each get the answers of their own literal, prefixed and deny rules', async () => {
  const [alice, bob, eve, admin] = await Promise.all(['alice', 'bob', 'eve', 'admin'].map((user) => allowedOf(as(user), questions)));
  expect(alice).toEqual(['produce shop-orders', 'produce', 'describe-topic shop-orders', 'register-schema shop-orders-value']);
  expect(bob).toEqual(['fetch orders', 'fetch', 'reset-offsets billing', 'create-topic', 'create-topic new']);
  expect(eve).toEqual([]);
  expect(admin).toEqual(questions);
});

test('a new rule changes the next answer', async () => {
  expect(await allowedOf(as('eve'), ['delete-group old'])).toEqual([]);
  await as('admin').post('/api/acls', { acls: [{ principal: 'eve', operation: 'delete', resourceType: 'group', resourceName: 'old' }] });
  expect(await allowedOf(as('eve'), ['delete-group old'])).toEqual(['delete-group old']);
});

test('a question is not in the audit log, and a refused request is', async () => {
  const lines = (name: string) => cluster.brokers[0]!.logged.filter((line) => line.includes(name));
  expect(await allowedOf(as('alice'), ['delete-topic only-asked', 'produce shop-only-asked'])).toEqual(['produce shop-only-asked']);
  await expect(as('alice').delete('/api/topics/really-tried')).rejects.toMatchObject({ status: 403 });
  await expect.poll(() => lines('really-tried')).not.toEqual([]);
  expect(lines('only-asked')).toEqual([]);
});

test('a request needs a login, known actions and at most 1,000 questions', async () => {
  const many = (length: number) => Array.from({ length }, (_, at) => `produce shop-${at}`);
  expect(await allowedOf(as('alice'), many(1_000))).toHaveLength(1_000);
  expect(await allowedOf(as('alice'), [])).toEqual([]);
  for (const asked of [many(1_001), ['fly']]) await expect(allowedOf(as('alice'), asked)).rejects.toMatchObject({ status: 400 });
  await expect(allowedOf(new ApiClient(cluster.secondUrls[0]!), ['produce'])).rejects.toMatchObject({ status: 401 });
});

test('without an authorizer, everything is allowed', async () => {
  await using open = await startWebCluster();
  expect(await allowedOf(new ApiClient(open.url), questions)).toEqual(questions);
});
