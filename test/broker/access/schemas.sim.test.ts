/** Tests the rights for the schema registry, and who may call on behalf of another user. */

import { create } from '@bufbuild/protobuf';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { CallerChannels, ON_BEHALF_HEADER } from '../../../src/broker/access/brokers/on-behalf.ts';
import { createAcls } from '../../../src/broker/operations/security/acls.ts';
import { Client } from '../../../src/client/client.ts';
import { Logins, RenewRequestSchema } from '../../../src/gen/flotilla/v1/login_pb.ts';
import { Schemas } from '../../../src/gen/flotilla/v1/schema_pb.ts';
import { ReadSchemasRequestSchema, SchemaPeers } from '../../../src/gen/flotilla/v1/schema_peers_pb.ts';
import { Clients } from '../../../src/http/api/clients.ts';
import { crc32c } from '../../../src/platform/crc32c.ts';
import type { RpcChannel } from '../../../src/rpc/types.ts';
import { topicOfSubject } from '../../../src/schema/framing.ts';
import { recordSchema, requestRegistry } from '../schemas/registry-requests.ts';
import { ALICE, basic } from './closed-cluster.ts';
import { aclOf, asBob, GuardedCluster } from './guarded-cluster.ts';

let guarded: GuardedCluster;
beforeAll(async () => {
  guarded = await GuardedCluster.open(3);
  for (const name of ['orders', 'secrets'])
    await guarded.settle(requestRegistry(guarded.cluster, 1, 'POST', `/subjects/${name}-value/versions`, recordSchema(name), asBob));
});
afterAll(() => guarded[Symbol.asyncDispose]());

const alice = { ...asBob.caller, principal: 'User:alice' };
const ask = (method: string, url: string, body?: object) =>
  guarded.call(Schemas.method.callRegistry, { method, url, body: body === undefined ? '' : JSON.stringify(body) });

test.each([
  ['orders-value', 'orders'],
  ['orders-key-value', 'orders-key'],
  [':.:orders-key', 'orders'],
  [':.other:orders-value', ':.other:orders'],
  ['com.example.Order', 'com.example.Order'],
  ['-value', '-value'],
])('subject %s has the rights of topic %s', (subject, topic) => {
  expect(topicOfSubject(subject)).toBe(topic);
});

test.each([
  ['describe topic orders', 'GET', '/subjects/orders-value/versions/1', undefined],
  ['describe topic orders', 'GET', '/schemas/ids/1', undefined],
  ['write topic orders', 'POST', '/subjects/orders-key/versions', recordSchema('Key')],
  ['alter-configs topic orders', 'PUT', '/config/orders-value', { compatibility: 'FULL' }],
  ['alter-configs topic orders', 'DELETE', '/subjects/orders-key', undefined],
  ['alter-configs cluster', 'PUT', '/config', { compatibility: 'FULL' }],
])('%s is required for %s %s', async (right, method, url, body) => {
  const others = ['describe topic other', 'write topic other', 'alter-configs topic other', 'describe cluster'];
  await guarded.grant(...others, ...(method === 'GET' ? [] : ['read topic orders']));
  expect([403, 404]).toContain((await ask(method, url, body)).status);
  await guarded.grant(right);
  expect(await ask(method, url, body)).toMatchObject({ status: 200 });
});

test('lists and decoding leave out what the caller may not see', async () => {
  await guarded.grant('read topic orders');
  expect((await ask('GET', '/subjects')).body).toBe('["orders-value"]');
  const find = (id: number) => guarded.settle(guarded.served.schemas.find({ id }, 'orders-value', { ...asBob, caller: alice }));
  expect([(await find(1))?.id, await find(2)]).toEqual([1, undefined]);
  for (const name of ['orders', 'secrets'])
    await guarded.settle(requestRegistry(guarded.cluster, 1, 'DELETE', `/subjects/${name}-value`, undefined, asBob));
  expect([(await find(1))?.id, await find(2)], 'once their subjects are deleted').toEqual([1, undefined]);
});

describe('on behalf of a caller', () => {
  test('every broker applies that caller’s rights, and not the calling broker’s', async () => {
    await guarded.topic('spread', 3);
    await guarded.grant('describe topic spread', 'write topic orders');
    const { bootstrap, connect } = guarded.served.callerChannels.of(alice);
    const client = await guarded.settle(Client.open({ crc32c, environment: guarded.served.broker.environment, connect }, { bootstrap }));
    const producer = client.producer();
    const sendToAll = () =>
      guarded.settle(Promise.allSettled([0, 1, 2].map((partition) => producer.send('spread', { value: 'v', partition }))));
    expect(await guarded.settle(client.admin.whoAmI())).toEqual({ principal: 'User:alice' });
    expect(await sendToAll()).toMatchObject(Array(3).fill({ reason: { code: 'TOPIC_AUTHORIZATION_FAILED' } }));
    await guarded.grant('write topic spread');
    await guarded.cluster.time.run(100);
    expect(await sendToAll()).toMatchObject(Array(3).fill({ status: 'fulfilled' }));
    await guarded.settle(client.close());
  });

  test('a user cannot claim to be another user, and cannot read the registry’s log', async () => {
    const asAlice = basic(ALICE.username, ALICE.password);
    const claim = { [ON_BEHALF_HEADER]: encodeURIComponent(JSON.stringify(['User:bob', '10.0.0.2', 'CLIENT', false])) };
    const channel = guarded.channel(1);
    for (const headers of [claim, { ...claim, ...asAlice }])
      expect(await guarded.ask(channel, Logins.method.renew, create(RenewRequestSchema), headers)).toBe('NOT_A_BROKER');
    expect(await guarded.ask(channel, SchemaPeers.method.readSchemas, create(ReadSchemasRequestSchema), asAlice)).toBe('NOT_A_BROKER');
  });

  test('broker-only methods cannot be called', async () => {
    const { bootstrap, connect } = guarded.served.callerChannels.of(asBob.caller);
    const call = connect(bootstrap).unary(SchemaPeers.method.readSchemas, create(ReadSchemasRequestSchema), { timeoutMs: 1_000 });
    await expect(guarded.settle(call)).rejects.toThrow(/only with client calls/);
  });

  test('streams that have ended free their slots on the shared connection', () => {
    let connections = 0;
    const connect = (address: string): RpcChannel => {
      connections++;
      return {
        address,
        unary: () => expect.unreachable(),
        stream: (_method, receiver) => ({ send: () => true, end() {}, cancel: () => receiver.closed(undefined) }),
        close() {},
      };
    };
    const route = new CallerChannels({ ...guarded.served.broker, connect }).of(alice);
    const channel = route.connect(route.bootstrap);
    const receiver = { message() {}, closed() {}, drained() {} };
    for (let n = 0; n < 1_000; n++) channel.stream(Logins.method.renew, receiver, {}).cancel();
    expect(connections).toBe(1);
  });
});

describe('the client that a broker runs for a caller over HTTP', () => {
  test('has the rights of the caller’s host', async () => {
    await guarded.topic('near');
    const items = [{ ...aclOf('describe topic near'), host: alice.host }];
    await guarded.settle(createAcls(guarded.served, asBob, { items, allOrNothing: true }));
    const clients = new Clients(guarded.served);
    using near = await guarded.settle(clients.lease(alice));
    using far = await guarded.settle(clients.lease({ ...alice, host: '192.0.2.1' }));
    expect(await guarded.settle(near.client.admin.describeTopic('near'))).toMatchObject({ name: 'near' });
    await expect(guarded.settle(far.client.admin.describeTopic('near'))).rejects.toMatchObject({ code: 'TOPIC_AUTHORIZATION_FAILED' });
  });

  test('stays open for a request that outlasts the idle timeout of the previous request', async () => {
    const clients = new Clients(guarded.served);
    (await guarded.settle(clients.lease(alice)))[Symbol.dispose]();
    using long = await guarded.settle(clients.lease(alice));
    await guarded.cluster.time.run(61_000);
    expect(await guarded.settle(long.client.admin.whoAmI())).toEqual({ principal: 'User:alice' });
  });
});
