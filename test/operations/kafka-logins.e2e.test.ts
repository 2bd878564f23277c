/** Real Kafka clients log in with every mechanism, and renew their logins without a disconnect. */
import { writeFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { pathToFileURL } from 'node:url';
import { Admin } from '@platformatic/kafka';
import kafkajs, { type SASLOptions } from 'kafkajs';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { CLUSTER_SECRET, type InProcess, initialUsers, startInProcess } from '../broker/access/secured-broker.ts';
import { signingKey } from '../platform/tokens/issuer.ts';
import { TemporaryDirectory } from '../processes.ts';
import { testCertificates } from '../security/certificates.ts';

const LIFETIME_MS = 2_000;
const MECHANISMS = ['PLAIN', 'SCRAM-SHA-256', 'SCRAM-SHA-512', 'OAUTHBEARER'] as const;
const PASSWORD = 'p,a=ss';

const directory = new TemporaryDirectory();
const [key, certificates] = await Promise.all([signingKey('1'), testCertificates()]);
let running: InProcess;

beforeAll(async () => {
  writeFileSync(directory.join('keys.json'), JSON.stringify({ keys: [key.jwk] }));
  running = await startInProcess([
    ...['listeners=SASL_SSL://127.0.0.1:0,SSL://127.0.0.1:0', CLUSTER_SECRET, await initialUsers({ alice: PASSWORD })],
    ...[`sasl.enabled.mechanisms=${MECHANISMS.join()}`, `connections.max.reauth.ms=${LIFETIME_MS}`],
    ...[`ssl.keystore.key=${certificates.broker.key}`, `ssl.keystore.certificate.chain=${certificates.broker.cert}`],
    ...[`ssl.truststore.certificates=${certificates.ca}`, 'ssl.client.auth=required', 'ssl.principal.mapping.rules=RULE:CN=(alice)/$1/'],
    ...['sasl.oauthbearer.expected.issuer=issuer', 'sasl.oauthbearer.expected.audience=flotilla'],
    `sasl.oauthbearer.jwks.endpoint.url=${pathToFileURL(directory.join('keys.json'))}`,
    ...['authorizer.class.name=StandardAuthorizer', 'super.users=User:alice', 'auto.create.topics.enable=true'],
  ]);
});
afterAll(async () => {
  await running?.[Symbol.asyncDispose]();
  directory[Symbol.dispose]();
});

function tokenFor(aud: string): Promise<string> {
  const iat = Math.floor(Date.now() / 1000);
  return key.sign({ iss: 'issuer', aud, sub: 'alice', iat, exp: iat + 600 });
}

function kafka(listener: string, options: Partial<kafkajs.KafkaConfig>) {
  const brokers = [running.broker.addresses.get(listener) as string];
  return new kafkajs.Kafka({
    brokers,
    ssl: { ca: certificates.ca },
    logLevel: kafkajs.logLevel.NOTHING,
    // The default is one second, which is too short for a TLS handshake on a busy machine.
    connectionTimeout: 10_000,
    retry: { retries: 0 },
    ...options,
  });
}

async function platformatic(mechanism: (typeof MECHANISMS)[number], password: string, audience: string) {
  return new Admin({
    clientId: 'test',
    bootstrapBrokers: [running.broker.addresses.get('SASL_SSL') as string],
    retries: 0,
    tls: { ca: certificates.ca },
    sasl: { mechanism, username: 'alice', password, token: await tokenFor(audience), reauthFraction: 0.25 },
  });
}

describe.concurrent.each(MECHANISMS)('%s', (mechanism) => {
  const sasl = (password: string, audience: string) =>
    ({
      mechanism: mechanism.toLowerCase(),
      username: 'alice',
      password,
      oauthBearerProvider: async () => ({ value: await tokenFor(audience) }),
    }) as SASLOptions;

  it('kafkajs keeps producing beyond the session lifetime, without a retry', async () => {
    const client = kafka('SASL_SSL', { sasl: sasl(PASSWORD, 'flotilla'), reauthenticationThreshold: LIFETIME_MS * 0.75 });
    const admin = client.admin({ retry: { retries: 5 } });
    await admin.createTopics({ topics: [{ topic: mechanism }] }).finally(() => admin.disconnect());
    const producer = client.producer({ createPartitioner: kafkajs.Partitioners.DefaultPartitioner });
    await producer.connect();
    for (let count = 0; count < 12; count++) {
      expect(await producer.send({ topic: mechanism, messages: [{ value: 'v' }] })).toMatchObject([{ baseOffset: `${count}` }]);
      await sleep(LIFETIME_MS / 10);
    }
    await producer.disconnect();
  });

  it('@platformatic/kafka keeps working beyond the session lifetime, without a retry', async () => {
    const admin = await platformatic(mechanism, PASSWORD, 'flotilla');
    for (let count = 0; count < 12; count++) {
      expect((await admin.metadata({ topics: [], forceUpdate: true })).brokers.size).toBe(1);
      await sleep(LIFETIME_MS / 10);
    }
    await admin.close();
  });

  it('both clients are refused with a wrong password or audience', async () => {
    const wrong = kafka('SASL_SSL', { sasl: sasl('guess', 'other') }).admin();
    const refusal = await wrong.listTopics().catch((error: unknown) => error);
    await wrong.disconnect();
    expect(refusal).toBeInstanceOf(Error);
    if (mechanism !== 'OAUTHBEARER') expect(String(refusal)).toContain('the user name or the password is wrong');
    const admin = await platformatic(mechanism, 'guess', 'other');
    await expect(admin.metadata({ topics: [] }).finally(() => admin.close())).rejects.toThrow();
  });
});

it('a certificate logs in if a mapping rule matches it, and is refused otherwise', async () => {
  const create = (own: { cert: string; key: string }) => {
    const admin = kafka('SSL', { ssl: { ca: certificates.ca, ...own } }).admin({ retry: { retries: 0 } });
    return admin.createTopics({ topics: [{ topic: 'certified' }], waitForLeaders: false }).finally(() => admin.disconnect());
  };
  await expect(create(certificates.broker)).rejects.toThrow();
  expect(await create(certificates.client)).toBe(true);
});
