/** Rules for groups, whose members come from a list or from the tokens of a mock issuer. */
import { expect, test } from 'vitest';
import { Rights, resolveOwner } from '../../../src/admin/rights.ts';
import { silentLogger } from '../../../src/base/environment.ts';
import { UNCONFIRMED_RULE } from '../../../src/base/principal-text.ts';
import type { Client } from '../../../src/client/index.ts';
import { createDelegationToken } from '../../../src/kafka/api/create-delegation-token.ts';
import { metadata } from '../../../src/kafka/api/metadata.ts';
import { saslAuthenticate } from '../../../src/kafka/api/sasl-authenticate.ts';
import { saslHandshake } from '../../../src/kafka/api/sasl-handshake.ts';
import { shareFetch } from '../../../src/kafka/api/share-fetch.ts';
import { KafkaCaller } from '../../kafka/caller.ts';
import { aclOf, asBob, BOB, GuardedCluster } from './guarded-cluster.ts';
import { mockToken, WITH_TOKENS, withExpiry } from './mock-issuer.ts';

const ORDERS = { operation: 'read', resourceType: 'topic', resourceName: 'orders' } as const;
const DENIED = { code: 'TOPIC_AUTHORIZATION_FAILED' };
const { signal } = new AbortController();
const ruleOf = (group: string, text: string) => ({ ...aclOf(text), principal: `Group:${group}` });

/** The group shop may use the topic orders, and the group interns may not. */
async function withTeams(brokers = 1, settings = {}) {
  const world = await GuardedCluster.open(brokers, { ...WITH_TOKENS, ...settings });
  const bob = await world.client({ sasl: BOB });
  await world.topic('orders');
  await world.settle(
    bob.admin.acls.create([ruleOf('shop', 'all topic orders'), ruleOf('interns', 'deny all topic orders')], { prepare: true }),
  );
  const withToken = (token: string | (() => string)) => world.client({ sasl: { token, allowPlaintext: true } });
  const send = (client: Client) => world.settle(client.producer().send('orders', { value: 'one' }));
  return Object.assign(world, { bob, admin: bob.admin, withToken, send });
}

async function logIn(kafka: KafkaCaller, token: string): Promise<void> {
  await kafka.ask(saslHandshake, 1, { mechanism: 'OAUTHBEARER' });
  await kafka.ask(saslAuthenticate, 2, { authBytes: Buffer.from(`n,,\x01auth=Bearer ${token}\x01\x01`) });
}

async function seesOrders(kafka: KafkaCaller): Promise<boolean> {
  const { topics } = await kafka.ask(metadata, 12, { topics: null, includeTopicAuthorizedOperations: true });
  return topics.some(({ name, topicAuthorizedOperations }) => name === 'orders' && topicAuthorizedOperations > 0);
}

/** The values that a client reads from orders, followed by the code of the error that ends the reading. */
function readBy(client: Client): string[] {
  const seen: string[] = [];
  const read = async () => {
    for await (const { value } of client.consumer({ topics: ['orders'], from: 'beginning' }))
      seen.push(Buffer.from(value ?? []).toString());
  };
  read().catch(({ code }) => seen.push(code));
  return seen;
}

test("a list gives a group's rights and denials in both protocols, and a change reaches an open stream", async () => {
  await using world = await withTeams();
  const { users, acls } = world.admin;
  expect(await seesOrders(world.kafka)).toBe(false);
  await world.settle(users.alterGroup('Group:shop', { add: ['User:alice'] }));
  const alice = await world.client();
  await world.send(alice);
  expect(await seesOrders(world.kafka)).toBe(true);
  expect(await world.settle(alice.admin.whoAmI())).toEqual({ principal: 'User:alice', groups: ['shop'] });
  const seen = readBy(alice);
  await world.until(() => seen.length === 1);

  await world.settle(acls.create(aclOf('all topic orders')));
  await world.settle(users.alterGroup('interns', { add: ['alice'] }));
  await world.until(() => seen.length === 2);
  expect([seen, await seesOrders(world.kafka)]).toEqual([['one', DENIED.code], false]);
  const group = { name: 'interns', source: 'list' };
  expect(await world.settle(acls.check({ ...ORDERS, principal: 'alice' }))).toMatchObject({ allowed: false, group });
});

test('each token has its own groups, and a renewal with other groups changes an open connection', async () => {
  await using world = await withTeams(1, { 'connections.max.reauth.ms': 4_000 });
  let token = mockToken('carol', 'shop');
  const carol = await world.withToken(() => withExpiry(token, world.bob.platform.environment.wallMs() + 4_000));
  await expect(world.send(await world.withToken(mockToken('carol', 'interns', 'shop')))).rejects.toMatchObject(DENIED);
  await world.send(carol);
  const group = { name: 'shop', source: 'claim' };
  expect(await world.settle(carol.admin.acls.check({ ...ORDERS, principal: 'carol' }))).toMatchObject({ allowed: true, group });
  const probing = carol.admin.acls.check({ ...ORDERS, principal: 'carol', groups: ['interns'] });
  await expect(world.settle(probing)).rejects.toMatchObject({ code: 'CLUSTER_AUTHORIZATION_FAILED' });
  const kafka = await KafkaCaller.connect(world, 1);
  await logIn(kafka, token);
  expect(await seesOrders(kafka)).toBe(true);
  const seen = readBy(carol);
  await world.until(() => seen.length === 1);

  token = mockToken('carol');
  await world.cluster.time.run(1_500);
  await logIn(kafka, token);
  expect(await seesOrders(kafka)).toBe(false);
  await world.until(() => seen.length === 2);
  expect(seen).toEqual(['one', DENIED.code]);
});

test('a delegation token keeps the groups of its login, until a newer token lacks them', async () => {
  await using world = await withTeams();
  const delegated = async (token: string) => {
    const kafka = await KafkaCaller.connect(world, 1);
    await logIn(kafka, token);
    const { tokenId, hmac } = await kafka.ask(createDelegationToken, 2, { renewers: [], maxLifetimeMs: -1 });
    return world.logIn({ ...BOB, username: tokenId, password: Buffer.from(hmac).toString('base64') });
  };
  const narrow = await delegated(mockToken('carol'));
  const wide = await delegated(mockToken('carol', 'shop'));
  expect([await seesOrders(narrow), await seesOrders(wide)]).toEqual([false, true]);
  await world.withToken(mockToken('carol', 'other'));
  await world.cluster.time.run(500);
  expect(await seesOrders(wide)).toBe(false);

  const asCarol = { ...asBob, caller: { ...asBob.caller, principal: 'User:carol' } };
  await world.settle(world.admin.acls.create({ ...aclOf('create-tokens user User:dan'), principal: 'carol' }));
  await world.settle(world.served.delegationTokens.create(asCarol, { owner: 'User:dan', renewers: [], maxLifetimeMs: 0 }));
  await world.settle(world.admin.users.revoke('carol'));
  expect(world.served.broker.metadata.image.security.tokens.size).toBe(0);
});

test("an owner keeps a claim's rights while the user's newest token gives them too, also if it came while there was no controller", async () => {
  await using world = await withTeams(3);
  const access = { client: world.bob, environment: world.bob.platform.environment, log: silentLogger };
  const { principal, stamp } = await world.settle((await world.withToken(mockToken('carol', 'shop'))).admin.whoAmI({ withStamp: true }));
  await world.cluster.time.run(500);
  const owners = [{ principal, host: '10.0.0.9', stamp }, await world.settle(resolveOwner(access, 'carol', '10.0.0.9', signal))];
  const mayRead = () =>
    world.settle(Promise.all(owners.map((owner) => new Rights(access, owner).allows('read', 'topic', 'orders', signal))));
  expect(await mayRead()).toEqual([true, true]);

  for (const id of [2, 3]) world.cluster.kill(id);
  await logIn(await KafkaCaller.connect(world, 1), mockToken('carol', 'interns', 'shop'));
  await world.cluster.time.run(35_000);
  for (const id of [2, 3]) await world.settle(world.cluster.start(id));
  await world.cluster.time.run(15_000);
  expect(await mayRead()).toEqual([false, false]);
  expect(await world.settle(world.admin.users.listGroups())).toContainEqual({ name: 'interns', members: [], claimedBy: ['carol'] });
});

test('a rule that an earlier release stored closes its topic, but matches nobody until it is confirmed', async () => {
  await using world = await withTeams(1, { 'allow.everyone.if.no.acl.found': 'true' });
  const { acls, users } = world.admin;
  await world.settle(users.alterGroup('shop', { add: ['alice'] }));
  const old = [ruleOf('shop', 'deny read topic orders'), ruleOf('shop', 'read topic salaries')];
  world.storeAsBefore(...old.map((acl) => ({ type: 'addAcl', acl }) as const));
  const alice = { principal: 'User:alice', host: '10.0.0.1' };
  const readable = () => ['orders', 'salaries'].filter((topic) => world.served.broker.authorizer.allows(alice, 'fetch', topic));
  expect(readable()).toEqual(['orders']);
  const listed = await world.settle(acls.list({ operation: 'read' }));
  expect(listed).toEqual(old.map((acl) => ({ ...acl, problem: UNCONFIRMED_RULE })));

  await world.settle(acls.create(listed));
  expect([readable(), await world.settle(acls.list({ operation: 'read' }))]).toEqual([['salaries'], old]);
  await world.settle(acls.delete(old));
  expect(readable()).toEqual(['orders', 'salaries']);
});

test('the last administrator cannot leave the group that makes it one, or join one that is denied', async () => {
  await using world = await withTeams(3, { 'super.users': 'User:nobody', 'allow.everyone.if.no.acl.found': 'true' });
  const { acls, users } = world.admin;
  const last = /last known administrator/;
  await world.settle(users.alterGroup('ops', { add: ['bob'] }));
  await world.settle(acls.create([ruleOf('ops', 'alter cluster'), ruleOf('interns', 'deny alter cluster')], { prepare: true }));
  await expect(world.settle(users.alterGroup('ops', { remove: ['bob'] }))).rejects.toThrow(last);
  await expect(world.settle(users.alterGroup('interns', { add: ['bob'] }))).rejects.toThrow(last);
  const { admin } = await world.withToken(mockToken('carol', 'ops'));
  await world.settle(admin.users.alterGroup('ops', { remove: ['bob'] }));
  await expect(world.settle(admin.acls.delete({ principal: 'Group:ops' }))).rejects.toThrow(last);
});

test("a Kafka worker that loses the queue's group during a long poll gets no record", async () => {
  await using world = await withTeams();
  await world.grant('read topic orders', 'read group packers');
  const { topicId } = await world.topic('orders');
  const topics = [{ topicId, partitions: [{ partitionIndex: 0, acknowledgementBatches: [] }] }];
  const limits = { maxWaitMs: 10_000, minBytes: 1, maxBytes: 1_000, maxRecords: 1, batchSize: 1 };
  const polling = world.kafka.send(shareFetch, 1, {
    groupId: 'packers',
    memberId: 'one',
    shareSessionEpoch: 0,
    topics,
    forgottenTopicsData: [],
    ...limits,
  });
  await world.cluster.time.run(500);
  await world.grant('read topic orders');
  await world.send(world.bob);
  const { errorCode, responses } = await world.settle(polling);
  expect([errorCode, responses.flatMap(({ partitions }) => partitions.flatMap((each) => each.acquiredRecords))]).toEqual([0, []]);
});

test('wildcards and nested groups are refused', async () => {
  await using world = await withTeams();
  const { acls, users } = world.admin;
  const refuses = (code: string, change: Promise<unknown>) => expect(world.settle(change)).rejects.toMatchObject({ code });
  for (const name of ['*', 'team-*', '']) await refuses('INVALID_REQUEST', acls.create(ruleOf(name, 'read topic a')));
  for (const change of [{ add: ['Group:ops'] }, { add: ['*'] }, { add: ['a'], remove: ['a'] }])
    await refuses('INVALID_REQUEST', users.alterGroup('shop', change));
  await refuses('INVALID_REQUEST', acls.checkOwner({ principal: 'alice', stamp: '{"after":0,"claim":null}' }));
});
