/** What the brokers tell a worker about an owner. The worker's login, Alice's, may only describe the cluster. */
import { expect, test, vi } from 'vitest';
import { type Caller, Rights, resolveOwner } from '../../../src/admin/rights.ts';
import { silentLogger } from '../../../src/base/environment.ts';
import type { SaslOptions } from '../../../src/client/index.ts';
import { alterUserScramCredentials } from '../../../src/kafka/api/alter-user-scram-credentials.ts';
import { aclOf, BOB, GuardedCluster } from './guarded-cluster.ts';
import { mockToken, WITH_TOKENS } from './mock-issuer.ts';

const { signal } = new AbortController();
const host = '10.0.0.9';
const CAROL = { ...BOB, username: 'carol' };

async function withWorker(settings = {}) {
  const world = await GuardedCluster.open(1, settings);
  await world.grant('describe cluster');
  const { admin } = await world.client({ sasl: BOB });
  const client = await world.client();
  const access = { client, environment: client.platform.environment, log: silentLogger };
  const ownerBy = async (sasl: SaslOptions): Promise<Caller> => {
    const { principal, stamp } = await world.settle((await world.client({ sasl })).admin.whoAmI({ withStamp: true }));
    return { principal, host, stamp };
  };
  const statesOf = (...owners: Caller[]) => world.settle(Promise.all(owners.map((owner) => new Rights(access, owner).ownerState(signal))));
  return Object.assign(world, { admin, access, ownerBy, statesOf });
}

test("a new password keeps an owner, a removal in Kafka's protocol ends it, and a new user of that name inherits nothing", async () => {
  await using world = await withWorker();
  const { users } = world.admin;
  await world.settle(users.set('carol', CAROL.password, { mechanisms: ['SCRAM-SHA-512'] }));
  const first = await world.ownerBy(CAROL);
  const unstamped = { principal: 'User:carol', host };
  await world.settle(users.set('carol', 'another', { mechanisms: ['SCRAM-SHA-256'] }));
  expect(await world.statesOf(first, unstamped)).toEqual(['present', 'present']);

  await (await world.logIn(BOB)).ask(alterUserScramCredentials, 0, { deletions: [{ name: 'carol', mechanism: 1 }], upsertions: [] });
  await expect(world.settle(new Rights(world.access, first).requireOwner(signal))).rejects.toMatchObject({ code: 'OWNER_REMOVED' });
  await expect(world.settle(resolveOwner(world.access, 'carol', host, signal))).rejects.toMatchObject({ code: 'OWNER_REMOVED' });

  await world.settle(users.set('carol', CAROL.password));
  const later = [await world.ownerBy(CAROL), await world.settle(resolveOwner(world.access, 'carol', host, signal))];
  expect(await world.statesOf(first, unstamped, ...later)).toEqual(['removed', 'removed', 'present', 'present']);
});

test("owners with a token or from the brokers' file are present until they are revoked", async () => {
  await using world = await withWorker(WITH_TOKENS);
  const byToken = () => world.ownerBy({ token: mockToken('dan'), allowPlaintext: true });
  const owners = [await byToken(), { principal: 'User:dan', host }, await world.ownerBy(BOB)];
  expect(await world.statesOf(...owners)).toEqual(['present', 'present', 'present']);
  await world.settle(world.admin.users.revoke('User:dan'));
  expect(await world.statesOf(...owners, await byToken())).toEqual(['removed', 'removed', 'present', 'present']);
});

test("a name that cannot log in is unknown, unless it came with a certificate at a worker's port", async () => {
  await using world = await withWorker();
  const gone = { principal: 'User:gone', host };
  const { stamp } = await world.settle(world.admin.acls.checkOwner({ principal: 'gone', groups: [] }));
  expect(await world.statesOf(gone, { ...gone, stamp }, { principal: 'User:bob', host })).toEqual(['unknown', 'present', 'present']);
});

test('allow.everyone.if.no.acl.found opens no secret, path or cloud identity', async () => {
  await using world = await withWorker({ 'allow.everyone.if.no.acl.found': 'true' });
  const rights = () => new Rights(world.access, { principal: 'User:carol', host });
  const types = ['topic', 'secret', 'path', 'cloud-identity'] as const;
  const allowed = () => world.settle(Promise.all(types.map((type) => rights().allows('read', type, 'shop/a', signal))));
  expect(await allowed()).toEqual([true, false, false, false]);
  await world.settle(world.admin.acls.create([{ ...aclOf('read secret shop/*'), principal: 'carol' }, aclOf('write path shop/*')]));
  expect(await allowed()).toEqual([true, true, false, false]);
  expect(await world.settle(Promise.all(['shop/a', 'b'].map((path) => rights().isCovered('path', path, signal))))).toEqual([true, false]);
});

test('a refusal takes one question', async () => {
  await using world = await withWorker();
  const check = vi.spyOn(world.access.client.admin.acls, 'check');
  const rights = new Rights(world.access, { principal: 'User:carol', host });
  await expect(world.settle(rights.require('read', 'topic', 'pay', signal))).rejects.toThrow('acl add User:carol read topic:pay');
  expect(check).toHaveBeenCalledOnce();
});

test("a broker's refusal has the command that helps, and none that grants more", async () => {
  await using world = await withWorker();
  await world.grant('deny all topic closed');
  const { admin } = world.access.client;
  await expect(world.settle(admin.deleteTopic('pay'))).rejects.toThrow('`flotilla acl add User:alice delete topic:pay`');
  await expect(world.settle(admin.acls.list())).rejects.toThrow('`flotilla acl add User:alice describe cluster`');
  await expect(world.settle(admin.deleteTopic('closed'))).rejects.toThrow(/^(?!.*acl add).*acl check User:alice delete topic:closed/);
  for (const group of ['pay*', 'p'.repeat(250)]) await expect(world.settle(admin.groups.describe(group))).rejects.toThrow(/acl add\.$/);
});
