/** The client of links against a simulated broker with logins and ACLs. */
import { expect, test } from 'vitest';
import { callSource } from '../../../src/features/links/mirrors/source-call.ts';
import { linkCall } from '../../../src/kafka/api/link-call.ts';
import { apis } from '../../../src/kafka/apis.ts';
import { CLOSED, ClosedCluster } from '../../broker/access/closed-cluster.ts';
import { simSources } from '../../links/sim-sources.ts';
import { callEverything } from './every-call.ts';
import { failure, NEVER } from './mock-broker.ts';

const SETTINGS = {
  ...CLOSED,
  'sasl.enabled.mechanisms': 'PLAIN,SCRAM-SHA-512',
  'connections.max.reauth.ms': 2_000,
  'authorizer.class.name': 'StandardAuthorizer',
  'super.users': 'User:alice;User:li=n,k',
};
const login = (mechanism: string, user: string, password: string) => ({
  'security.protocol': 'SASL_PLAINTEXT',
  'sasl.mechanism': mechanism,
  'sasl.jaas.config': `Login required username="${user}" password="${password}";`,
});

async function start() {
  const closed = await new ClosedCluster(1, () => SETTINGS).start();
  const { cluster } = closed;
  const client = await closed.client();
  await closed.settle(client.admin.createTopic({ name: 'orders', partitions: 1, configs: { 'retention.ms': '123456' } }));
  const producer = client.producer();
  await closed.settle(Promise.all(['a', 'b', 'c'].map((value) => producer.send('orders', { value }))));
  const file = { text: '' };
  const opener = simSources(() => [cluster], cluster.client('link'), { readFile: async () => Buffer.from(file.text) });
  const open = (settings: Record<string, string>) =>
    opener('test', new Map(Object.entries({ 'bootstrap.servers': cluster.bootstrap, ...settings })));
  return { closed, admin: client.admin, file, open };
}

test('every call works, a login is renewed, and a new one takes the password that is then in its file', async () => {
  const { closed, admin, file, open } = await start();
  await using _ = closed;
  const setPassword = async (password: string) => {
    await closed.settle(admin.users.set('li=n,k', password));
    file.text = `password=${password}`;
  };
  await setPassword('pässword one');
  const source = await open(login('SCRAM-SHA-512', 'li=n,k', `\${file:login:password}`));
  const { fetchAt, leader, ...rest } = await closed.settle(callEverything(source));
  expect(rest).toMatchObject({ isFlotilla: true, acls: [], users: ['li=n,k'], quotas: [] });
  const origins = callSource(source, leader, { case: 'origins', value: { clusterId: 'other' } }, NEVER);
  expect((await closed.settle(origins)).origins).toEqual([]);
  await expect(closed.settle(source.call(undefined, Uint8Array.of(0xff), NEVER))).rejects.toMatchObject(failure(/INVALID_REQUEST/));
  expect(apis.has(linkCall.key)).toBe(false);

  const connections = () => [...closed.cluster.network.connections].filter(({ clientHost }) => clientHost === 'link');
  const before = connections();
  const fetchForAWhile = async () => {
    for (let round = 0; round < 10; round++) {
      await closed.cluster.time.run(900);
      expect((await closed.settle(fetchAt(3))).highWatermark).toBe(3);
    }
  };
  await fetchForAWhile();
  expect(connections().map((pipe) => before.includes(pipe))).toEqual([true, true]);
  // A replaced password ends the connections, and the link logs in again.
  await setPassword('password two');
  await fetchForAWhile();
  expect(connections().map((pipe) => before.includes(pipe))).toEqual([false]);
  source.close();
});

test('each refusal says what to change', async () => {
  const { closed, open } = await start();
  await using _ = closed;
  const refusals = [
    [{}, /If it needs a login, set security\.protocol/],
    [login('PLAIN', 'alice', 'wrong'), /refuses the login with SASL_AUTHENTICATION_FAILED.*Check the user and the password/],
    [login('SCRAM-SHA-256', 'alice', 'wrong'), /Set sasl\.mechanism to one of PLAIN, SCRAM-SHA-512\./],
  ] as const;
  for (const [settings, message] of refusals)
    await expect(closed.settle((await open(settings)).metadata(NEVER))).rejects.toMatchObject(failure(message));
  const source = await open(login('PLAIN', 'bob', 'builder'));
  expect((await closed.settle(source.metadata(NEVER))).topics.size).toBe(0);
  await expect(closed.settle(source.acls(NEVER))).rejects.toMatchObject(failure(/CLUSTER_AUTHORIZATION_FAILED.*Give the link's user/));
  source.close();
});
