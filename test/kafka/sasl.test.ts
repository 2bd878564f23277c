/** A connection's login and its renewals, request by request. */

import { describe, expect, it, onTestFinished } from 'vitest';
import { silentLogger } from '../../src/base/environment.ts';
import { FlotillaError } from '../../src/base/errors.ts';
import { LOGIN_TIMEOUT_MS } from '../../src/broker/access/logins/logins.ts';
import type { ServedOperations } from '../../src/features/operations.ts';
import { apiVersions } from '../../src/kafka/api/api-versions.ts';
import { produce } from '../../src/kafka/api/produce.ts';
import { saslAuthenticate } from '../../src/kafka/api/sasl-authenticate.ts';
import { saslHandshake } from '../../src/kafka/api/sasl-handshake.ts';
import type { Api } from '../../src/kafka/api.ts';
import { KafkaProtocol } from '../../src/kafka/protocol.ts';
import { KafkaSession } from '../../src/kafka/session.ts';
import { WireReader } from '../../src/kafka/wire/reader.ts';
import { openPorts } from '../../src/port/port.ts';
import { LoginRig, ORIGIN, scramClient } from '../broker/access/login-rig.ts';
import { batch, openPartition } from '../broker/batches.ts';
import { FakeReplica } from '../broker/fake-replica.ts';
import { contextOf } from '../broker/handlers.ts';
import { settled } from '../broker/manual-environment.ts';
import { Caller } from '../port/echo-protocol.ts';
import { frameOf } from './caller.ts';

const REAUTH = 'connections.max.reauth.ms=60000';
const ALICE = '\0alice\0secret';

interface Answer {
  readonly errorCode: number;
  readonly errorMessage?: string;
  readonly authBytes: Uint8Array;
  readonly sessionLifetimeMs?: number;
}

async function brokerWith(settings: readonly string[], base?: string[]) {
  const rig = new LoginRig(settings, base && { base });
  await rig.setUser('alice', 'secret');
  const replica = new FakeReplica();
  const broker = { ...contextOf([await openPartition(replica, rig.environment)], rig.environment), config: rig.config };
  return { rig, replica, operations: { broker, logins: rig.logins } as unknown as ServedOperations };
}

async function connect(settings: readonly string[] = [], base?: string[]) {
  const { rig, replica, operations } = await brokerWith(settings, base);
  const waiting: PromiseWithResolvers<Buffer | undefined>[] = [];
  const state: { failure?: unknown; answers: number } = { answers: 0 };
  const session = new KafkaSession({
    operations,
    listener: rig.config.listeners[0]!.name,
    host: `::ffff:${ORIGIN.host}`,
    sendResponse: (parts) => waiting[state.answers++]?.resolve(Buffer.concat(parts)),
    failed: (error) => {
      state.failure = error;
      for (const { resolve } of waiting) resolve(undefined);
    },
  });
  /** Resolves with undefined if the connection ended without a response. */
  const exchange = (frame: Buffer) => {
    waiting.push(Promise.withResolvers());
    session.receive(frame);
    return state.failure === undefined ? waiting.at(-1)!.promise : Promise.resolve(undefined);
  };
  const send = async (api: Api, version: number, request: unknown) => {
    const { flexible, response } = api.codecs(version);
    const frame = await exchange(frameOf(api, version, { correlationId: 1, clientId: 'shop' }, request));
    return frame && (response.read(new WireReader(frame.subarray(flexible ? 9 : 8))) as Answer);
  };
  const ask = (...request: Parameters<typeof send>) => rig.settle(send(...request)) as Promise<Answer | undefined>;
  const handshake = (mechanism: string, version = 1) => ask(saslHandshake, version, { mechanism });
  const authenticate = (message: string | Buffer, version = 2) => ask(saslAuthenticate, version, { authBytes: Buffer.from(message) });
  const logIn = async (message = ALICE, mechanism = 'PLAIN') => (await handshake(mechanism)) && authenticate(message);
  const append = () => {
    const topicData = [{ name: 'orders', partitionData: [{ index: 0, records: [batch(1)] }] }];
    return send(produce, 9, { transactionalId: null, acks: -1, timeoutMs: 500_000, topicData });
  };
  const commit = async () => {
    await settled();
    replica.commitTo(replica.lastIndex);
    await settled();
  };
  return { rig, replica, session, state, exchange, send, ask, handshake, authenticate, logIn, append, commit };
}

describe('before the login', () => {
  it('ApiVersions is answered once, and an unknown version of it does not count', async () => {
    const { rig, exchange, ask, state } = await connect();
    const unknown = await rig.settle(exchange(Buffer.of(0, 18, 0, 99, 0, 0, 0, 1, 0xff, 0xff)));
    expect((unknown as Buffer).readInt16BE(8)).toBe(35);
    expect(await ask(apiVersions, 0, {})).toMatchObject({ errorCode: 0 });
    expect([await ask(apiVersions, 0, {}), state.failure]).toMatchObject([undefined, { name: 'NoLoginError' }]);
  });

  it.each([false, true])('no other request is executed (after a handshake: %s)', async (hasHandshake) => {
    const { handshake, append, replica, state } = await connect();
    if (hasHandshake) await handshake('PLAIN');
    expect([await append(), replica.entries, state.failure]).toMatchObject([undefined, [], { name: 'NoLoginError' }]);
  });

  it('SaslAuthenticate without a handshake, a second handshake, an empty frame and silence end the connection', async () => {
    expect(await (await connect()).authenticate(ALICE)).toBeUndefined();
    expect(await (await connect()).exchange(Buffer.alloc(0))).toBeUndefined();
    const twice = await connect();
    await twice.handshake('PLAIN');
    expect([await twice.handshake('PLAIN'), twice.state.failure]).toMatchObject([{ errorCode: 34 }, { code: 'ILLEGAL_SASL_STATE' }]);
    const silent = await connect();
    silent.rig.environment.advance(LOGIN_TIMEOUT_MS);
    expect(silent.state.failure).toMatchObject({ message: expect.stringContaining('did not log in within') });
  });

  it('an unsupported mechanism gets the list of enabled mechanisms and closes the connection', async () => {
    const { handshake, state } = await connect(['sasl.enabled.mechanisms=PLAIN,SCRAM-SHA-512']);
    expect(await handshake('GSSAPI')).toEqual({ errorCode: 33, mechanisms: ['PLAIN', 'SCRAM-SHA-512'] });
    expect(state.failure).toBeDefined();
  });

  it('a frame above sasl.server.max.receive.size closes the socket at once, but is accepted right after the login', async () => {
    const { rig, operations, replica } = await brokerWith(['sasl.server.max.receive.size=1024']);
    const protocols = () => [new KafkaProtocol({ listener: ORIGIN.listener, operations: Promise.resolve(operations), log: silentLogger })];
    const ports = await openPorts({ listeners: rig.config.listeners, protocols, log: silentLogger });
    onTestFinished(() => ports.close(0));
    const port = Number(ports.addresses.get(ORIGIN.listener)?.split(':')[1]);
    const framed = (api: Api, version: number, request: unknown) => {
      const frame = frameOf(api, version, { correlationId: 1, clientId: 'shop' }, request);
      return Buffer.concat([Buffer.of(0, 0, frame.length >> 8, frame.length), frame]).toString('latin1');
    };
    expect(await new Caller(port, framed(saslHandshake, 1, { mechanism: 'x'.repeat(1024) }).slice(0, 20)).closed).toBe('');
    const topicData = [{ name: 'orders', partitionData: [{ index: 0, records: [batch(1, { value: 'v'.repeat(2000) })] }] }];
    const large = framed(produce, 9, { transactionalId: null, acks: 1, timeoutMs: 5_000, topicData });
    new Caller(port, `${framed(saslHandshake, 0, { mechanism: 'PLAIN' })}\0\0\0\x0d${ALICE}${large}`);
    await expect.poll(() => replica.entries.length, { interval: 5, timeout: 30_000 }).toBe(1);
  });
});

describe('a login', () => {
  it.each([0, 1, 2])('with SaslAuthenticate v%i sets the caller of later appends', async (version) => {
    const { handshake, authenticate, append, commit, session, rig } = await connect();
    await handshake('PLAIN');
    expect(await authenticate(ALICE, version)).toMatchObject({ errorCode: 0 });
    void append();
    await commit();
    expect(session.appends.caller).toEqual({ principal: 'User:alice', byDelegationToken: false, clientId: 'shop', ...ORIGIN });
    session.close();
    rig.environment.advance(1_000_000);
    expect(rig.environment.timers).toBe(0);
  });

  it('that fails gets error 58, and the requests after it are not executed', async () => {
    const { rig, send, append, replica, state } = await connect();
    const sent = [
      send(saslHandshake, 1, { mechanism: 'PLAIN' }),
      send(saslAuthenticate, 1, { authBytes: Buffer.from(`${ALICE}!`) }),
      append(),
    ];
    expect(await rig.settle(Promise.all(sent))).toMatchObject([{ errorCode: 0 }, { errorCode: 58 }, undefined]);
    expect([replica.entries, state.failure]).toMatchObject([[], { code: 'SASL_AUTHENTICATION_FAILED' }]);
  });

  it.each([
    ['secret', 'v='],
    ['wrong', undefined],
  ])('after SaslHandshake v0 uses raw tokens (password: %s)', async (password, last) => {
    const { rig, handshake, exchange, session } = await connect();
    const client = scramClient('SCRAM-SHA-512', 'alice', password);
    await handshake('SCRAM-SHA-512', 0);
    const challenge = (await exchange(client.first)) as Buffer;
    expect(challenge.readInt32BE(0)).toBe(challenge.length - 4);
    const final = (await rig.settle(exchange(await client.final(challenge.subarray(4))))) as Buffer | undefined;
    expect([final?.toString('utf8', 4, 6), session.login.current?.principal]).toEqual([last, last && 'User:alice']);
  });

  it('fails at the first message if its bearer token is refused, and gets no response if the token cannot be checked', async () => {
    const refused = await connect();
    const answer = await refused.logIn('n,,\x01auth=Bearer x\x01\x01', 'OAUTHBEARER');
    expect(answer).toMatchObject({ errorCode: 58, errorMessage: expect.stringContaining('forged') });
    const down = await connect();
    down.rig.bearers.set('x', new FlotillaError('BROKER_NOT_AVAILABLE', 'The issuer is down.'));
    expect(await down.logIn('n,,\x01auth=Bearer x\x01\x01', 'OAUTHBEARER')).toBeUndefined();
  });

  it('ends when its password is replaced', async () => {
    const { rig, logIn, state } = await connect();
    await logIn();
    await rig.setUser('bob', 'another');
    rig.environment.advance(LOGIN_TIMEOUT_MS);
    expect(state.failure).toBeUndefined();
    await rig.setUser('alice', 'another');
    expect(state.failure).toMatchObject({ message: 'User:alice: The password was replaced. Log in again.' });
  });

  it('is refused on a listener without SASL, and the connection stays open', async () => {
    const { handshake, authenticate, ask } = await connect([], []);
    expect([await handshake('PLAIN'), await authenticate(ALICE)]).toMatchObject([{ errorCode: 34, mechanisms: [] }, { errorCode: 34 }]);
    expect(await ask(apiVersions, 0, {})).toMatchObject({ errorCode: 0 });
  });
});

describe('a renewal', () => {
  it('can come between requests in flight, and restarts the session lifetime', async () => {
    const { rig, logIn, send, append, commit, state } = await connect([REAUTH]);
    expect(await logIn()).toMatchObject({ sessionLifetimeMs: 60_000 });
    rig.environment.advance(55_000);
    const authBytes = Buffer.from(ALICE);
    const sent = [append(), send(saslHandshake, 1, { mechanism: 'PLAIN' }), append(), send(saslAuthenticate, 2, { authBytes }), append()];
    for (let round = 0; round < 3; round++) await commit();
    const appended = { responses: [{ partitionResponses: [{ errorCode: 0 }] }] };
    expect(await Promise.all(sent)).toMatchObject([appended, { errorCode: 0 }, appended, { sessionLifetimeMs: 60_000 }, appended]);
    rig.environment.advance(59_999);
    expect([await send(apiVersions, 0, {}), state.failure]).toMatchObject([{ errorCode: 0 }, undefined]);
    expect(rig.fates).toEqual(['renewed User:alice']);
  });

  it.each([false, true])('that is missed ends the connection at the next request (after a handshake: %s)', async (hasHandshake) => {
    const { rig, logIn, handshake, append, commit, replica, state } = await connect([REAUTH]);
    await logIn();
    const before = append();
    if (hasHandshake) await commit().then(() => handshake('PLAIN'));
    rig.environment.advance(60_000);
    expect(state.failure).toBeUndefined();
    const { lastIndex } = replica;
    const after = append();
    await commit();
    expect([await before, await after, replica.lastIndex]).toEqual([expect.any(Object), undefined, lastIndex]);
    expect(state.failure).toMatchObject({ message: expect.stringContaining('has expired') });
    expect(rig.fates).toEqual(['expired User:alice']);
  });

  it('that arrived in time counts, even if earlier requests delay it', async () => {
    const { rig, logIn, send, append, commit, state } = await connect([REAUTH]);
    await logIn();
    rig.environment.advance(50_000);
    const sent = [append(), send(apiVersions, 0, {}), send(saslHandshake, 1, { mechanism: 'PLAIN' })];
    rig.environment.advance(20_000);
    await commit();
    expect(await Promise.all(sent)).toMatchObject([{}, { errorCode: 0 }, { errorCode: 0 }]);
    expect(state.failure).toBeUndefined();
  });

  it('may come late from a client that was idle', async () => {
    const { rig, logIn, ask } = await connect([REAUTH]);
    await logIn();
    rig.environment.advance(100_000);
    expect([await logIn(), await ask(apiVersions, 0, {})]).toMatchObject([{ errorCode: 0 }, { errorCode: 0 }]);
  });

  it.each([
    ['\0carol\0from the file', 'PLAIN', 'as User:alice again'],
    ['n,,n=alice,r=x', 'SCRAM-SHA-256', 'use PLAIN again'],
    [`${ALICE}!`, 'PLAIN', 'password is wrong'],
    [`${ALICE}${'!'.repeat(1024)}`, 'PLAIN', 'sasl.server.max.receive.size'],
  ])('ends the connection if it is refused (%#)', async (message, mechanism, why) => {
    const { logIn, state, session } = await connect([REAUTH, 'sasl.server.max.receive.size=1024']);
    await logIn();
    expect(await logIn(message, mechanism)).toMatchObject({ errorCode: 58, errorMessage: expect.stringContaining(why) });
    expect([state.failure, session.login.current?.principal]).toEqual([expect.any(Error), 'User:alice']);
  });

  it('with a new delegation token outlasts the old token', async () => {
    const { rig, logIn, state } = await connect();
    await logIn(`\0old\0${rig.addToken('old', 'User:alice', 5_000)}`);
    await logIn(`\0new\0${rig.addToken('new', 'User:alice', 60_000)}`);
    rig.environment.advance(10_000);
    expect(state.failure).toBeUndefined();
  });

  it('with a delegation token marks the caller', async () => {
    const { rig, logIn, append, commit, session } = await connect();
    await logIn();
    void append();
    await commit();
    expect(await logIn(`\0id\0${rig.addToken('id', 'User:alice', 5_000)}`)).toMatchObject({ sessionLifetimeMs: 5_000 });
    void append();
    expect(session.appends.caller).toMatchObject({ principal: 'User:alice', byDelegationToken: true });
  });
});
