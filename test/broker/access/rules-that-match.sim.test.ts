/** Tests that a rule means the same to whoever adds it, checks it and enforces it, and that the last administrator stays one. */

import { expect, onTestFinished, test } from 'vitest';
import { createAcls, deleteAcls } from '../../../src/broker/operations/security/acls.ts';
import { alterUsers, type UserChange } from '../../../src/broker/operations/security/users.ts';
import { createTopic } from '../../../src/broker/operations/topics/topics.ts';
import type { ServedOperations } from '../../../src/features/operations.ts';
import { applyRecords } from '../../../src/metadata/apply.ts';
import type { MetadataStore } from '../../../src/metadata/view.ts';
import { CLOSED, ClosedCluster, SECRET, type Settings } from './closed-cluster.ts';
import { aclOf, asBob, BOB, GuardedCluster } from './guarded-cluster.ts';

const ACCOUNT = 'system:serviceaccount:shop:default';
const ORDERS = { operation: 'write', resourceType: 'topic', resourceName: 'orders' } as const;
const ALTER = { operation: 'alter', resourceType: 'cluster' } as const;
const callAs = (principal: string) => ({ ...asBob, caller: { ...asBob.caller, principal } });

test('a name with colons is a user to the SDK, and a principal that no login gives is refused', async () => {
  await using guarded = await GuardedCluster.open();
  const { acls } = (await guarded.client({ sasl: BOB })).admin;
  await guarded.settle(
    acls.create(
      [
        { ...ORDERS, principal: '*' },
        { ...ORDERS, principal: ACCOUNT, permission: 'deny' },
      ],
      { prepare: true },
    ),
  );
  expect(await guarded.settle(acls.check({ ...ORDERS, principal: ACCOUNT }))).toMatchObject({ allowed: false });
  expect(guarded.served.broker.authorizer.allows(callAs(`User:${ACCOUNT}`).caller, 'produce', 'orders')).toBe(false);
  expect(await guarded.settle(acls.list({ principal: ACCOUNT }))).toMatchObject([{ principal: `User:${ACCOUNT}` }]);
  expect(await guarded.settle(acls.delete({ principal: ACCOUNT }))).toHaveLength(1);

  const refused = { code: 'INVALID_REQUEST' };
  await expect(guarded.settle(acls.create({ ...ORDERS, principal: 'Team:ops' }))).rejects.toMatchObject(refused);
  await expect(guarded.settle(acls.check({ ...ORDERS, principal: 'Broker:cluster' }))).rejects.toMatchObject(refused);
  const items = [{ ...aclOf('write topic orders'), principal: ACCOUNT }];
  const { result } = await guarded.settle(createAcls(guarded.served, asBob, { items, allOrNothing: false }));
  expect(result).toMatchObject([{ message: expect.stringContaining('Write User:NAME') }]);
});

test('a check counts the other rights that allow the same request', async () => {
  await using guarded = await GuardedCluster.open();
  const { acls } = (await guarded.client({ sasl: BOB })).admin;
  const check = async (text: string) => {
    const { principal, operation, resourceType, resourceName } = aclOf(text);
    return (await guarded.settle(acls.check({ principal, operation, resourceType, resourceName }))).allowed;
  };
  const asked = ['create topic new', 'delete topic new', 'idempotent-write cluster'];
  for (const text of asked) expect(await check(text)).toBe(false);
  await guarded.grant('create cluster', 'delete cluster', 'write topic other');
  for (const text of asked) expect(await check(text)).toBe(true);
  const topic = { name: 'new', partitions: 1, replicas: 1, configs: new Map(), validateOnly: true };
  await guarded.settle(createTopic(guarded.served, callAs('User:alice'), topic));
});

test('stored rules without effect are listed with the reason, and can be removed without their replacement', async () => {
  await using guarded = await GuardedCluster.open();
  const { admin } = await guarded.client({ sasl: BOB });
  const dead = { ...aclOf('deny write topic orders'), principal: ACCOUNT };
  await guarded.settle(admin.acls.create(dead, { prepare: true }));
  // No broker of this release stores such a rule, so it goes straight into this broker's copy of the metadata.
  const store = guarded.served.broker.metadata as MetadataStore;
  store.correct(applyRecords(store.image, store.image.index, [{ type: 'addAcl', acl: dead }]).image);

  const listed = await guarded.settle(admin.acls.list({ principal: ACCOUNT }));
  expect(listed.map(({ problem }) => problem)).toEqual([expect.stringContaining(`User:${ACCOUNT}`), undefined]);
  expect(await guarded.settle(admin.acls.delete(listed.slice(0, 1)))).toEqual([dead]);
});

test("a rule in the wrong case is found for a user whose password is in the broker's file", async () => {
  await using guarded = await GuardedCluster.open();
  const { acls } = (await guarded.client({ sasl: BOB })).admin;
  await guarded.settle(acls.create({ ...ORDERS, principal: 'Bob' }));
  expect(await guarded.settle(acls.list({ principal: 'Bob' }))).toMatchObject([{ problem: expect.stringContaining('spelled bob') }]);
});

/** Ann and Ben have stored passwords, and nobody is in the brokers' files. */
async function withStoredUsers(settings: Settings) {
  const closed = await new ClosedCluster(1, () => CLOSED).start();
  onTestFinished(() => closed[Symbol.asyncDispose]());
  const first = await closed.client();
  for (const name of ['ann', 'ben']) await closed.settle(first.admin.users.set(name, 'secret'));
  await closed.settle(first.close());
  await closed.restart(1, {
    'listener.security.protocol.map': 'CLIENT:SASL_PLAINTEXT',
    'flotilla.cluster.secret': SECRET,
    'sasl.enabled.mechanisms': 'SCRAM-SHA-512',
    ...settings,
  });
  await closed.ready(1);
  const served = await closed.settle(closed.cluster.machine(1).operations as Promise<ServedOperations>);
  const outcome = (change: Promise<unknown>) =>
    closed.settle(
      change.then(
        () => 'done',
        ({ message }: Error) => message,
      ),
    );
  const remove = (by: string, name: string, mechanisms: UserChange['remove'] = 'others') =>
    alterUsers(served, callAs(`User:${by}`), { items: [{ name, set: [], remove: mechanisms }], allOrNothing: true });
  const admin = async () => (await closed.client({ sasl: { username: 'ann', password: 'secret', allowPlaintext: true } })).admin;
  return { closed, served, outcome, remove, admin };
}

const AUTHORIZER = { 'authorizer.class.name': 'StandardAuthorizer' };
const LAST = expect.stringMatching(/last known administrator.*flotilla.protect.last.administrator=false` first/);

test('the last super user keeps the password that it can log in with, until the protection is turned off', async () => {
  const { closed, outcome, remove, admin } = await withStoredUsers({ ...AUTHORIZER, 'super.users': 'User:ann;User:nobody' });
  expect(await outcome(remove('ann', 'ann'))).toEqual(LAST);
  expect(await outcome(remove('ann', 'ann', ['SCRAM-SHA-512']))).toEqual(LAST);
  expect(await outcome(remove('ann', 'ann', ['SCRAM-SHA-256']))).toBe('done');
  await closed.settle((await admin()).alterBrokerConfigs(undefined, { set: { 'flotilla.protect.last.administrator': 'false' } }));
  expect(await outcome(remove('ann', 'ann'))).toBe('done');
});

test('an administrator by ACL can give up that right only if another has it', async () => {
  const { outcome, admin } = await withStoredUsers({ ...AUTHORIZER, 'allow.everyone.if.no.acl.found': 'true' });
  const { acls } = await admin();
  const ann = { ...ALTER, principal: 'ann' };
  const ben = { ...ALTER, principal: 'ben' };
  expect(await outcome(acls.create({ ...ben, operation: 'describe' }))).toEqual(LAST);
  expect(await outcome(acls.create([ann, { ...ben, operation: 'describe' }]))).toBe('done');
  expect(await outcome(acls.delete(ann))).toEqual(LAST);
  expect(await outcome(acls.create({ ...ann, principal: '*', permission: 'deny' }))).toEqual(LAST);
  expect(await outcome(acls.create(ben))).toBe('done');
  expect(await outcome(acls.delete(ann))).toBe('done');
});

test.each([
  ['each other', 'ben', 'ann'],
  ['themselves', 'ann', 'ben'],
])('of two administrators who remove %s at once, one stays', async (_, first, second) => {
  const { outcome, remove } = await withStoredUsers({});
  const outcomes = [remove('ann', first), remove('ben', second)].map((removal) =>
    removal.then(
      () => true,
      () => false,
    ),
  );
  expect(await outcome(Promise.all(outcomes))).toBe('done');
  expect((await Promise.all(outcomes)).sort()).toEqual([false, true]);
});

test.each([
  ['remove their own ACL', 'allow', ['ann', 'ben']],
  ['remove each other’s ACL', 'allow', ['ben', 'ann']],
  ['deny themselves', 'deny', ['ann', 'ben']],
] as const)('of two administrators who %s at once, one stays', async (_, permission, losers) => {
  const { closed, served } = await withStoredUsers({ ...AUTHORIZER, 'allow.everyone.if.no.acl.found': 'true' });
  const names = ['ann', 'ben'];
  const rule = (name: string) => ({ ...aclOf('alter cluster'), principal: `User:${name}` });
  // Without any ACL, the cluster would be open to everybody again.
  const items = [aclOf('describe cluster'), ...names.map(rule)];
  await closed.settle(createAcls(served, callAs('User:ann'), { items, allOrNothing: true }));
  const changes = losers.map((loser, at) => {
    const batch = { items: [{ ...rule(loser), permission }], allOrNothing: true };
    return (permission === 'deny' ? createAcls : deleteAcls)(served, callAs(`User:${names[at]}`), batch);
  });
  expect(await closed.settle(Promise.allSettled(changes))).toMatchObject([
    { status: 'fulfilled' },
    { status: 'rejected', reason: { code: 'INVALID_REQUEST', message: expect.stringContaining('could lock everybody out') } },
  ]);
});
