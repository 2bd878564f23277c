/** Tests what Kafka's Java client, kafkajs and the SDK report when brokers refuse or disconnect an application. */
import { afterAll, beforeAll, expect, test } from 'vitest';
import { EXPIRED, TestAuthority } from '../../security/certificates.ts';
import { ENDLESS, type Given } from './applications/contract.ts';
import type { TokenDefect } from './issuer.ts';
import { errorOf, expectAllRead } from './outcomes.ts';
import { SecureCluster } from './secure-cluster.ts';

const tried = ['java', 'kafkajs', 'sdk'] as const;
type Tried = (typeof tried)[number];

let cluster: SecureCluster;

beforeAll(async () => {
  cluster = await SecureCluster.start(3600, tried);
});
afterAll(() => cluster[Symbol.asyncDispose]());

function testEach(name: string, mechanism: Given['mechanism'], run: (client: Tried, given: Given) => Promise<void>): void {
  test(name, async () => {
    await Promise.all(tried.map(async (client) => run(client, await cluster.newUser(client, mechanism))));
  });
}

const producerError = (client: Tried, given: Given) => errorOf(cluster.run(client, { ...given, role: 'producer' }));

for (const mechanism of ['PLAIN', 'SCRAM-SHA-512'] as const)
  testEach(`an unknown user gets the same answer as a wrong password with ${mechanism}`, mechanism, async (client, given) => {
    const errors = [
      await producerError(client, { ...given, password: 'wrong' }),
      await producerError(client, { ...given, user: 'nobody' }),
    ];
    const [wrong, unknown] = errors.map((error) => error.replaceAll(/127\.0\.0\.1:\d+/g, 'a broker'));
    expect.soft(wrong, client).toContain('the user name or the password is wrong');
    expect.soft(unknown, client).toBe(wrong);
  });

const badCertificate: Readonly<Record<Tried, readonly [expired: RegExp, foreign: RegExp]>> = {
  java: [/SslAuthenticationException/, /SslAuthenticationException/],
  kafkajs: [/alert certificate expired/, /alert unknown ca/],
  sdk: [/SSL_HANDSHAKE_FAILED.*has expired/, /SSL_HANDSHAKE_FAILED.*does not trust/],
};

testEach('an expired certificate and a certificate from another authority are refused', 'certificate', async (client, given) => {
  const expired = await cluster.certificateOf(given.user, EXPIRED);
  const foreign = await cluster.certificateOf(given.user, undefined, await TestAuthority.create());
  const errors = await Promise.all([expired, foreign].map((files) => producerError(client, { ...given, ...files })));
  expect.soft(errors, client).toEqual(badCertificate[client].map((pattern) => expect.stringMatching(pattern)));
  const refusals = cluster.log.split('\n').filter((line) => line.includes('tls.refused'));
  for (const cause of ['has expired', 'does not trust']) expect.soft(refusals).toContainEqual(expect.stringContaining(cause));
});

const badTokens: readonly (readonly [name: string, TokenDefect, told: string])[] = [
  ['an expired token is refused', { clockAheadSeconds: -600, lifeSeconds: 300 }, 'it has expired'],
  ['a token signed by an unknown issuer is refused', { hasUnknownKey: true }, 'it is not signed by the issuer that this broker trusts'],
  ['a token issued a minute in the future is refused', { clockAheadSeconds: 60 }, 'check the clocks of the issuer and the broker'],
];

for (const [name, flaw, told] of badTokens)
  testEach(name, 'OAUTHBEARER', async (client, given) => {
    cluster.issuer.flaws.set(given.user, flaw);
    expect.soft(await producerError(client, given), client).toContain(told);
  });

testEach('a token from an issuer whose clock is a minute behind is accepted', 'OAUTHBEARER', async (client, given) => {
  cluster.issuer.flaws.set(given.user, { clockAheadSeconds: -60 });
  await expectAllRead(cluster.run(client, given), Number(given.records));
});

/** Makes a change while an application keeps sending and reading, and returns the application's error. */
async function errorAfter(client: Tried, given: Given, change: () => Promise<unknown>): Promise<string> {
  const application = cluster.run(client, { ...given, records: ENDLESS });
  await application.says(/^read 5$/m);
  await change();
  return errorOf(application);
}

testEach('a connected application gets an error when its user is removed', 'SCRAM-SHA-512', async (client, given) => {
  const error = await errorAfter(client, given, () => cluster.admin.users.remove(given.user));
  expect.soft(error, client).toMatch(/the user name or the password is wrong|no longer valid/);
});

testEach('a reader gets an error when its right to read is revoked', 'SCRAM-SHA-512', async (client, given) => {
  const right = { principal: given.user, operation: 'read', resourceType: 'topic' } as const;
  const error = await errorAfter(client, given, () => cluster.admin.acls.delete(right));
  expect.soft(error, client).toMatch(/TopicAuthorizationException|TOPIC_AUTHORIZATION_FAILED/);
});
