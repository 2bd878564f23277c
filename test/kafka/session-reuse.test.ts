/** One connection over time: its client id and its login change, and many requests pass through its limits. */

import { expect, it } from 'vitest';
import type { ServedOperations } from '../../src/features/operations.ts';
import { apiVersions } from '../../src/kafka/api/api-versions.ts';
import { produce } from '../../src/kafka/api/produce.ts';
import { saslAuthenticate } from '../../src/kafka/api/sasl-authenticate.ts';
import { saslHandshake } from '../../src/kafka/api/sasl-handshake.ts';
import type { Api } from '../../src/kafka/api.ts';
import { KafkaSession } from '../../src/kafka/session.ts';
import { LoginRig, ORIGIN } from '../broker/access/login-rig.ts';
import { batch, openPartition } from '../broker/batches.ts';
import { FakeReplica } from '../broker/fake-replica.ts';
import { contextOf } from '../broker/handlers.ts';
import { settled } from '../broker/manual-environment.ts';
import { frameOf } from './caller.ts';

async function connect() {
  const rig = new LoginRig(['queued.max.request.bytes=1MiB']);
  await rig.setUser('alice', 'secret');
  const replica = new FakeReplica();
  const broker = { ...contextOf([await openPartition(replica, rig.environment)], rig.environment), config: rig.config };
  const failures: unknown[] = [];
  const session = new KafkaSession({
    ...ORIGIN,
    operations: { broker, logins: rig.logins } as unknown as ServedOperations,
    sendResponse: (_parts, sent) => sent(),
    failed: (error) => failures.push(error),
  });
  const send = (api: Api, version: number, request: unknown, clientId = 'shop') =>
    session.receive(frameOf(api, version, { correlationId: 1, clientId }, request));
  const logIn = async (name: string, password: string) => {
    send(saslHandshake, 1, { mechanism: 'PLAIN' });
    send(saslAuthenticate, 2, { authBytes: Buffer.from(`\0${name}\0${password}`) });
    await settled();
  };
  const append = ({ name = 'orders', acks = -1, bytes = 1, clientId = 'shop' } = {}) => {
    const topicData = [{ name, partitionData: [{ index: 0, records: [batch(1, { value: 'v'.repeat(bytes) })] }] }];
    send(produce, 9, { transactionalId: null, acks, timeoutMs: 500_000, topicData }, clientId);
  };
  const drain = async () => {
    for (await settled(); session.pending > 0; await settled()) replica.commitTo(replica.lastIndex);
  };
  return { rig, replica, session, failures, send, logIn, append, drain };
}

it('each request counts for the client id in its own header', async () => {
  const { session, logIn, append, drain } = await connect();
  await logIn('alice', 'secret');
  for (const clientId of ['shop', 'till', 'shop']) {
    append({ clientId });
    await drain();
    expect(session.appends.caller).toMatchObject({ principal: 'User:alice', clientId });
  }
});

it("a password that replaces a delegation token keeps neither the token's expiry nor its mark", async () => {
  const { rig, session, failures, logIn, append, drain } = await connect();
  await logIn('id', rig.addToken('id', 'User:alice', 5_000));
  append();
  await drain();
  await logIn('alice', 'secret');
  rig.environment.advance(60_000);
  append();
  await drain();
  expect([failures, session.appends.caller]).toMatchObject([[], { principal: 'User:alice', byDelegationToken: false }]);
  rig.removeUser('alice');
  expect(failures).toMatchObject([{ message: 'User:alice: The login is no longer valid.' }]);
});

it('the limit on bytes in flight has all its room after requests that were answered, refused or needed no answer', async () => {
  const { replica, session, failures, send, logIn, append, drain } = await connect();
  send(apiVersions, 0, {});
  await logIn('alice', 'secret');
  // Two such batches fit into the limit, but three do not.
  const bytes = 400_000;
  for (const kind of [{}, { name: 'unknown' }, { acks: 0 }]) {
    for (let n = 0; n < 6; n++) append({ bytes, ...kind });
    await drain();
    replica.commitTo(replica.lastIndex);
    await settled();
    for (let n = 0; n < 3; n++) append({ bytes });
    await settled();
    expect(replica.entries).toHaveLength(2);
    await drain();
    expect([session.pendingBytes, failures]).toEqual([0, []]);
  }
});
