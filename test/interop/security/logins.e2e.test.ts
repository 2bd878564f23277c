/**
 * Checks that every client can log in with every mechanism, and reports a wrong password, a bad token and a missing right to its
 * application.
 */

import { afterAll, beforeAll, expect, test } from 'vitest';
import { RUNS_VARIANTS, variants } from '../../variants.ts';
import type { Given } from './applications/contract.ts';
import { clients as allClients, type ClientName } from './clients.ts';
import type { TokenDefect } from './issuer.ts';
import { errorOf, expectAllRead } from './outcomes.ts';
import { SecureCluster } from './secure-cluster.ts';

/** All of Kafka's clients log in with the same requests. CI keeps Java's, librdkafka and the SDK. */
const clients: readonly ClientName[] = RUNS_VARIANTS ? allClients : ['java', 'confluent-kafka', 'sdk'];

let cluster: SecureCluster;

beforeAll(async () => {
  cluster = await SecureCluster.start(3600, clients);
});
afterAll(() => cluster[Symbol.asyncDispose]());

async function allSendAndRead(mechanism: Given['mechanism']): Promise<void> {
  await Promise.all(
    clients.map(async (client) => {
      const given = await cluster.newUser(client, mechanism);
      await expectAllRead(cluster.run(client, given), Number(given.records));
    }),
  );
}

test('each client sends and reads with SCRAM-SHA-256', () => allSendAndRead('SCRAM-SHA-256'));
// PLAIN takes the same requests as SCRAM, and test/kafka/sasl.test.ts has its message.
if (RUNS_VARIANTS) {
  test('each client sends and reads with PLAIN', () => allSendAndRead('PLAIN'));
}
test('each client sends and reads with a certificate that a rule maps to its user', () => allSendAndRead('certificate'));

type Errors = Readonly<Record<ClientName, RegExp>>;

async function allFail(mechanism: Given['mechanism'], change: Partial<Given>, errors: Errors, flaw: TokenDefect = {}): Promise<void> {
  await Promise.all(
    clients.map(async (client) => {
      const given = { ...(await cluster.newUser(client, mechanism)), ...change };
      cluster.issuer.flaws.set(given.user, flaw);
      expect.soft(await errorOf(cluster.run(client, given)), client).toMatch(errors[client]);
    }),
  );
}

const wrongPassword: Errors = {
  java: /SaslAuthenticationException.*the user name or the password is wrong/,
  'confluent-kafka': /_AUTHENTICATION.*the user name or the password is wrong/,
  // kafka-python drops a response that it reads together with the end of the connection.
  'kafka-python': /SaslAuthenticationFailedError.*the user name or the password is wrong|socket disconnected/,
  'franz-go': /SASL_AUTHENTICATION_FAILED/,
  sarama: /SASL Authentication failed/,
  kcat: /SASL authentication error.*the user name or the password is wrong/,
  kafkajs: /KafkaJSSASLAuthenticationError.*the user name or the password is wrong/,
  platformatic: /SASL_AUTHENTICATION_FAILED/,
  sdk: /SASL_AUTHENTICATION_FAILED.*the user name or the password is wrong/,
};

for (const mechanism of ['SCRAM-SHA-512', ...variants('PLAIN')] as const)
  test(`each client reports a wrong password with ${mechanism}`, () =>
    allFail(mechanism, { password: 'wrong', role: 'producer' }, wrongPassword));

const forbiddenTopic: Errors = {
  java: /TopicAuthorizationException/,
  'confluent-kafka': /TOPIC_AUTHORIZATION_FAILED/,
  'kafka-python': /TopicAuthorizationFailedError|is not authorized for this client/,
  'franz-go': /TOPIC_AUTHORIZATION_FAILED/,
  sarama: /not authorized to access this topic/,
  kcat: /Topic authorization failed/,
  kafkajs: /TOPIC_AUTHORIZATION_FAILED/,
  platformatic: /TOPIC_AUTHORIZATION_FAILED/,
  sdk: /TOPIC_AUTHORIZATION_FAILED/,
};

for (const role of ['producer', ...variants('consumer')] as const)
  test(`the ${role} of each client reports an authorization error for another user's topic`, async () => {
    const { topic } = await cluster.newUser('owner', 'PLAIN');
    await allFail('SCRAM-SHA-512', { topic, role }, forbiddenTopic);
  });

const badToken: Errors = {
  java: /SaslAuthenticationException.*another issuer/,
  'confluent-kafka': /_AUTHENTICATION.*another issuer/,
  'kafka-python': /SaslAuthenticationFailedError.*another issuer|socket disconnected/,
  'franz-go': /SASL_AUTHENTICATION_FAILED.*another issuer/,
  sarama: /SASL Authentication failed.*another issuer/,
  // kcat can only create unsigned tokens.
  kcat: /SASL authentication error.*the token is refused/,
  kafkajs: /KafkaJSSASLAuthenticationError.*another issuer/,
  platformatic: /SASL_AUTHENTICATION_FAILED/,
  sdk: /SASL_AUTHENTICATION_FAILED.*another issuer/,
};

test('each client reports a token that names another issuer', () =>
  allFail('OAUTHBEARER', { role: 'producer' }, badToken, { issuer: 'https://issuer.invalid' }));
