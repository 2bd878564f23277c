/** Tokens of an issuer that runs in this test. */
import { writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { pathToFileURL } from 'node:url';
import { SignJWT, UnsecuredJWT } from 'jose';
import { expect, it, onTestFinished } from 'vitest';
import type { TokenRules } from '../../../src/base/token-verifier.ts';
import { JwtVerifier } from '../../../src/platform/tokens/verifier.ts';
import { Received } from '../../port/echo-protocol.ts';
import { TemporaryDirectory } from '../../processes.ts';
import { signingKey } from './issuer.ts';

const NOW = 1_800_000_000;
const GOOD = { iss: 'issuer', aud: ['other', 'flotilla'], sub: 'alice', iat: NOW, exp: NOW + 60 };
const [key, next] = await Promise.all([signingKey('1'), signingKey('2')]);

async function issuer(rules: Partial<TokenRules> = {}, coolDownMs = 0) {
  const state = { status: 200, body: JSON.stringify({ keys: [key.jwk] }), fetches: 0 };
  const server = createServer((_request, response) => {
    state.fetches++;
    response.writeHead(state.status, { connection: 'close', location: '/' }).end(state.body);
  });
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  const jwksUrl = `http://127.0.0.1:${(server.address() as AddressInfo).port}/`;
  const log = new Received();
  const usual = { jwksUrl, jwksRefreshMs: 3_600_000, issuer: 'issuer', audiences: ['flotilla'], subjectClaim: 'sub', clockSkewMs: 30_000 };
  const verifier = new JwtVerifier({ ...usual, audienceClaim: 'aud', ...rules }, log, coolDownMs);
  onTestFinished(() => {
    verifier.close();
    server.close();
  });
  return { state, log, verify: async (token: string | Promise<string>) => verifier.verify(await token, NOW * 1000) };
}

it('every claim of a token must be valid, allowing for clock skew', async () => {
  const { verify, state } = await issuer();
  expect(await verify(key.sign(GOOD))).toEqual({ subject: 'alice', expiresMs: (NOW + 60) * 1000 });
  expect(await verify(key.sign({ ...GOOD, iat: NOW + 29, nbf: NOW + 29, exp: NOW - 29 }))).toHaveProperty('subject');
  for (const [change, why] of [
    [{ exp: NOW - 60 }, 'expired'],
    [{ iat: NOW + 60 }, 'future'],
    [{ nbf: NOW + 60 }, 'not valid yet'],
    [{ exp: undefined }, 'exp is missing'],
    [{ iat: undefined }, 'iat is missing'],
    [{ exp: 'never' }, 'exp is malformed'],
    [{ iss: 'issuer/' }, 'another issuer'],
    [{ aud: 'other' }, 'another audience'],
    [{ aud: undefined }, 'aud is missing'],
    [{ sub: ' ' }, 'no name'],
    [{ sub: 7 }, 'no name'],
  ] as const)
    expect(await verify(key.sign({ ...GOOD, ...change }))).toEqual({ refused: expect.stringContaining(why) });
  expect(state.fetches).toBe(1);
  expect(await (await issuer({ subjectClaim: 'email' })).verify(key.sign({ ...GOOD, email: 'a@b' }))).toMatchObject({ subject: 'a@b' });
});

it("a token needs the issuer's signature, and never passes with none or an HMAC", async () => {
  const { verify, state } = await issuer();
  state.body = JSON.stringify({ keys: [key.jwk, { kty: 'oct', kid: 'shared', k: 'A'.repeat(43) }] });
  const hmac = new SignJWT(GOOD).setProtectedHeader({ alg: 'HS256', kid: 'shared' }).sign(new Uint8Array(32));
  const forged = [
    new UnsecuredJWT(GOOD).encode(),
    hmac,
    next.sign(GOOD),
    next.sign(GOOD, { kid: '1' }),
    next.sign(GOOD, { jwk: next.jwk }),
    'a.b',
  ];
  for (const token of forged) expect(await verify(token)).toEqual({ refused: expect.stringContaining('signed') });
});

it('a new key is fetched on demand, once for all waiting callers, and a token need not name its key', async () => {
  const { verify, state } = await issuer({}, 20);
  await verify(key.sign(GOOD));
  state.body = JSON.stringify({ keys: [key.jwk, next.jwk] });
  const token = await next.sign(GOOD);
  expect(await Promise.all([verify(token), verify(token)])).toMatchObject([{ subject: 'alice' }, { subject: 'alice' }]);
  expect([await verify(next.sign(GOOD, {})), state.fetches]).toMatchObject([{ subject: 'alice' }, 2]);
});

it('the last good keys are kept while the issuer is down, and a withdrawn key is dropped when it is back', async () => {
  const { verify, state, log } = await issuer({ jwksRefreshMs: 0 });
  await verify(key.sign(GOOD));
  for (const down of [{ status: 500 }, { status: 302 }, { status: 200, body: '{"keys":[]}' }, { body: state.body.padEnd(2 ** 20 + 1) }]) {
    Object.assign(state, down);
    await expect(verify(next.sign(GOOD))).rejects.toMatchObject({ code: 'BROKER_NOT_AVAILABLE', retriable: true });
    expect(await verify(key.sign(GOOD))).toHaveProperty('subject');
  }
  expect(log.lines).toMatchObject([['oauth.keys-not-fetched', { why: expect.stringContaining('500') }]]);
  state.body = JSON.stringify({ keys: [next.jwk] });
  await expect.poll(() => verify(key.sign(GOOD)), { interval: 5, timeout: 30_000 }).toHaveProperty('refused');
});

it('an issuer that is down is not contacted again during the cool-down', async () => {
  const { verify, state } = await issuer({}, 3_600_000);
  state.status = 503;
  for (let count = 0; count < 3; count++) await expect(verify(key.sign(GOOD))).rejects.toMatchObject({ retriable: true });
  expect(state.fetches).toBe(1);
});

it('a key file may have a byte order mark and CRLF, and the content of an invalid file is not logged', async () => {
  using directory = new TemporaryDirectory();
  const path = directory.join('my keys.json');
  const { verify, log } = await issuer({ jwksUrl: pathToFileURL(path).href });
  writeFileSync(path, 'hunter2');
  await expect(verify(key.sign(GOOD))).rejects.toMatchObject({ retriable: true });
  expect(JSON.stringify(log.lines)).toMatch(/^(?!.*hunter2).*does not return a JSON Web Key Set/);
  writeFileSync(path, `\ufeff${JSON.stringify({ keys: [key.jwk] }, undefined, 2).replaceAll('\n', '\r\n')}`);
  expect(await verify(key.sign(GOOD))).toHaveProperty('subject');
});

it('another claim can stand for the audience, and then `aud` does not count', async () => {
  const { verify, log } = await issuer({ audienceClaim: 'client_id' });
  expect(await verify(key.sign({ ...GOOD, aud: undefined, client_id: 'flotilla' }))).toHaveProperty('subject');
  expect(await verify(key.sign({ ...GOOD, client_id: 'flotilla-2' }))).toEqual({ refused: 'it is meant for another audience' });
  expect(await verify(key.sign(GOOD))).toEqual({ refused: 'its claim client_id is missing' });
  expect(JSON.stringify(log)).not.toContain('oauth.audience-not-checked');
});

it('without audiences only that check is off, and the broker warns', async () => {
  const { verify, log } = await issuer({ audiences: [] });
  for (const aud of [undefined, 'other']) expect(await verify(key.sign({ ...GOOD, aud }))).toHaveProperty('subject');
  expect(await verify(key.sign({ ...GOOD, iss: 'other' }))).toEqual({ refused: 'it names another issuer' });
  expect(JSON.stringify(log)).toContain('oauth.audience-not-checked');
});
