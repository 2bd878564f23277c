/** What a broker remembers of one login must not answer for another that differs from it in a single part. */
import { describe, expect, it } from 'vitest';
import { BoundedMap } from '../../../src/broker/access/logins/bounded-map.ts';
import { FailedLogins, FREE_FAILURES } from '../../../src/broker/access/logins/failed-logins.ts';
import type { Origin } from '../../../src/broker/access/logins/logins.ts';
import { Decoys } from '../../../src/broker/access/logins/password-decoys.ts';
import { nodeCryptography } from '../../../src/platform/cryptography.ts';
import type { ScramCredential, ScramMechanism } from '../../../src/security/credential.ts';
import { call } from '../handlers.ts';
import { ManualEnvironment } from '../manual-environment.ts';
import { basic, LoginRig, ORIGIN, scramClient } from './login-rig.ts';

const REFUSED = { code: 'SASL_AUTHENTICATION_FAILED' };

async function open() {
  const rig = new LoginRig();
  await rig.setUser('alice', 'secret');
  const send = (header: string, origin: Origin = ORIGIN) => rig.logins.byHeader(origin, header, call.signal);
  return { rig, send, ask: (header: string, origin?: Origin) => rig.settle(send(header, origin)) };
}

describe('a verified password', () => {
  const others = [
    ['another name', 'bob', 'secret'],
    ['another password', 'alice', 'guess'],
    ['the same characters, split elsewhere', 'alices', 'ecret'],
  ];

  it.each(others)('does not admit %s afterwards', async (_, name, password) => {
    const { ask } = await open();
    expect([await ask(basic('alice', 'secret')), await ask(basic(name, password))]).toMatchObject([{ principal: 'User:alice' }, REFUSED]);
  });

  it.each(others)('does not admit %s that is checked at the same time', async (_, name, password) => {
    const { rig, send } = await open();
    const outcomes = await rig.settle(Promise.allSettled([send(basic('alice', 'secret')), send(basic(name, password))]));
    expect(outcomes).toMatchObject([{ value: { principal: 'User:alice' } }, { reason: REFUSED }]);
  });

  it('does not pass as a bearer token with an authorization id', async () => {
    const { rig, ask } = await open();
    await ask(basic('alice', 'secret'));
    const message = Buffer.from('n,a=secret,\x01auth=Bearer alice\x01\x01');
    expect(await rig.settle(rig.logins.bySasl(ORIGIN, 'OAUTHBEARER')(message))).toMatchObject(REFUSED);
  });

  it('is checked and audited again for another address', async () => {
    const { rig, ask } = await open();
    for (const host of ['10.0.0.1', '10.0.0.2', '10.0.0.1', '10.0.0.2']) await ask(basic('alice', 'secret'), { ...ORIGIN, host });
    expect([rig.salted.length, rig.audited.map(({ host }) => host)]).toEqual([2, ['10.0.0.1', '10.0.0.2']]);
  });

  it('does not admit a user of the same name that was created later', async () => {
    const { rig, ask } = await open();
    await ask(basic('alice', 'secret'));
    rig.removeUser('alice');
    await rig.setUser('alice', 'another');
    expect([await ask(basic('alice', 'secret')), await ask(basic('alice', 'another'))]).toMatchObject([
      REFUSED,
      { principal: 'User:alice' },
    ]);
  });
});

it('two bearer tokens from one address each log in as their own subject', async () => {
  const { rig, ask } = await open();
  for (const subject of ['erin', 'frank']) rig.bearers.set(subject, { subject, expiresMs: 1e13 });
  const logins = [await ask('Bearer erin'), await ask('Bearer frank'), await ask('Bearer forged'), await ask('Bearer erin')];
  expect(logins).toMatchObject([{ principal: 'User:erin' }, { principal: 'User:frank' }, REFUSED, { principal: 'User:erin' }]);
});

it('a certificate login is audited once for each address and subject', () => {
  const tls = ['ssl.keystore.location=broker.pem', 'ssl.truststore.location=ca.pem', 'ssl.client.auth=required'];
  const { logins, audited } = new LoginRig(['listeners=SSL://127.0.0.1:0', ...tls], { base: [] });
  const first = { listener: 'SSL', host: '10.0.0.1', certificate: 'CN=alice' };
  const origins = [first, { ...first, host: '10.0.0.2' }, { ...first, certificate: 'CN=bob' }];
  const expected = origins.map(({ host, certificate }) => ({ host, principal: `User:${certificate}` }));
  const seen = [...origins, ...origins].map((origin) => ({ host: origin.host, principal: logins.ofConnection(origin)?.principal }));
  expect(seen).toEqual([...expected, ...expected]);
  expect(audited).toMatchObject(expected);
});

it('a successful login spares only its own name at its own network the delay, and only until it fails', async () => {
  let pauses = 0;
  const failed = new FailedLogins(new ManualEnvironment(), async () => void pauses++);
  const waits = async (host: string, name: string) => {
    const before = pauses;
    await failed.turn(host, name);
    return pauses > before;
  };
  for (const host of ['10.0.0.1', '10.0.0.2']) for (let n = 0; n <= FREE_FAILURES; n++) failed.failed(host, 'root');
  failed.succeeded('10.0.0.1', 'alice');
  expect([await waits('10.0.0.1', 'alice'), await waits('10.0.0.1', 'bob'), await waits('10.0.0.2', 'alice')]).toEqual([false, true, true]);
  failed.failed('10.0.0.2', 'alice');
  expect(await waits('10.0.0.1', 'alice')).toBe(false);
  failed.failed('10.0.0.1', 'alice');
  expect(await waits('10.0.0.1', 'alice')).toBe(true);
});

it('a full cache keeps the entries that were set last, however many have passed through it', () => {
  const memory = new BoundedMap<number>(3);
  for (let n = 0; n < 10; n++) {
    memory.set('renewed', n);
    memory.set(`${n}`, n);
  }
  expect(['7', '8', '9', 'renewed'].map((key) => memory.get(key))).toEqual([undefined, 8, 9, 9]);
  memory.set('renewed', 10);
  for (const key of ['a', 'b']) memory.set(key, 0);
  expect(['9', 'renewed'].map((key) => memory.get(key))).toEqual([undefined, 10]);
});

describe('the credential of an unknown user', () => {
  const usual = { mechanism: 'SCRAM-SHA-256' as ScramMechanism, iterations: 8192, salt: new Uint8Array(32) };
  const usersOf = (...credentials: readonly (typeof usual)[]) =>
    new Map(credentials.map((credential, at) => [`user-${at}`, [credential as ScramCredential]]));
  const decoyOf = (users: ReturnType<typeof usersOf>, decoys = new Decoys(nodeCryptography)) =>
    decoys.of(users, 'key', usual.mechanism, 'nobody');

  it('has another salt for each mechanism, and as a delegation token', async () => {
    const { rig } = await open();
    const saltOf = async (mechanism: ScramMechanism, extension = '') => {
      const { reply } = await rig.logins.bySasl(ORIGIN, mechanism)(scramClient(mechanism, 'nobody', 'guess', extension).first);
      return Buffer.from(reply).toString().split(',')[1];
    };
    const salts = [saltOf('SCRAM-SHA-256'), saltOf('SCRAM-SHA-512'), saltOf('SCRAM-SHA-256', ',tokenauth=true')];
    expect(new Set(await Promise.all(salts)).size).toBe(3);
  });

  it.each<[string, Partial<typeof usual>]>([
    ['mechanism', { mechanism: 'SCRAM-SHA-512' }],
    ['iteration count', { iterations: 5000 }],
    ['salt length', { salt: new Uint8Array(16) }],
    ['salt alphabet', { salt: new Uint8Array(32).fill(0x61) }],
  ])('does not follow a single user with another %s', (_, odd) => {
    expect(decoyOf(usersOf(usual, usual, { ...usual, ...odd }))).toEqual(decoyOf(usersOf(usual)));
  });

  it('is the same as on a fresh broker after the users were replaced', () => {
    const decoys = new Decoys(nodeCryptography);
    const later = usersOf({ ...usual, iterations: 5000 });
    expect(decoyOf(usersOf(usual, usual), decoys).iterations).toBe(8192);
    expect(decoyOf(later, decoys)).toEqual(decoyOf(later));
  });
});
