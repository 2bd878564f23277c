/** The other cluster: a real Apache Kafka, or a Flotilla broker. Its clients log in, and `guest` may only describe. */
import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { rmSync, writeFileSync } from 'node:fs';
import { connect, createServer, type Socket } from 'node:net';
import kafkajs from 'kafkajs';
import { RealKafka } from '../../interop/java/real-kafka.ts';
import '../../interop/kafkajs/client.ts';
import { BrokerUnderTest, freePorts, TemporaryDirectory } from '../../processes.ts';

export type Kind = 'Kafka' | 'Flotilla';
export type Other = Awaited<ReturnType<typeof startOther>>;

export const loginAs = (user: string, password = 'secret') => ({
  'source.cluster.security.protocol': 'SASL_PLAINTEXT',
  'source.cluster.sasl.jaas.config': `org.apache.kafka.common.security.plain.PlainLoginModule required username="${user}" password="${password}";`,
});

/** Kafka's default check of a token needs no signature. A session ends with its token. */
const OAUTH = [
  'listener.name.mirror.sasl.enabled.mechanisms=PLAIN,OAUTHBEARER',
  'listener.name.mirror.oauthbearer.sasl.jaas.config=org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule required ' +
    'unsecuredLoginStringClaim_sub="broker" unsecuredValidatorRequiredScope="kafka";',
  'listener.name.mirror.oauthbearer.connections.max.reauth.ms=3600000',
];

/** The broker tells the connector's listener to use the address of a forwarder, so that a test can put its own link in between. */
export async function startOther(opened: AsyncDisposableStack, kind: Kind, moreSettings: readonly string[] = []) {
  const own = await freePorts(4);
  const controller = own + 1;
  const port = own + 2;
  const advertised = own + 3;
  const users = 'user_mirror="secret" user_guest="secret"';
  const settings = [
    `listeners=PLAINTEXT://127.0.0.1:${own},CONTROLLER://127.0.0.1:${controller},MIRROR://127.0.0.1:${port}`,
    `advertised.listeners=PLAINTEXT://127.0.0.1:${own},MIRROR://127.0.0.1:${advertised}`,
    `controller.quorum.voters=1@127.0.0.1:${controller}`,
    'listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,MIRROR:SASL_PLAINTEXT',
    'sasl.enabled.mechanisms=PLAIN',
    `listener.name.mirror.plain.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required ${users};`,
    'authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer',
    'super.users=User:mirror;User:ANONYMOUS',
    ...moreSettings,
  ];
  const broker = opened.use(kind === 'Kafka' ? await RealKafka.start([...settings, ...OAUTH]) : await startFlotilla(settings));
  let through = port;
  const forwarder = createServer((socket) => {
    const onward = connect(through, '127.0.0.1');
    const pipe = (from: Socket, to: Socket) =>
      from
        .on('error', () => {})
        .on('close', () => to.destroy())
        .pipe(to);
    pipe(socket, onward);
    pipe(onward, socket);
  });
  await once(forwarder.listen(advertised, '127.0.0.1'), 'listening');
  opened.defer(() => void forwarder.close());
  const client = new kafkajs.Kafka({
    brokers: [`127.0.0.1:${own}`],
    logLevel: kafkajs.logLevel.NOTHING,
    retry: { retries: 20, maxRetryTime: 2_000 },
  });
  const admin = client.admin();
  const producer = client.producer({ allowAutoTopicCreation: false });
  for (const each of [admin, producer]) {
    await each.connect();
    opened.defer(() => each.disconnect());
  }
  let topics = 0;
  return {
    port,
    client,
    admin,
    producer,
    restart: () => broker.restart(),
    /** Copies the broker's files between two starts. Returns a function that brings them back. */
    async backUp() {
      const backup = opened.use(new TemporaryDirectory()).join('data');
      const copy = async (from: string, to: string) => {
        await broker.kill();
        rmSync(to, { recursive: true, force: true });
        // It keeps the holes of Kafka's indexes.
        execFileSync('cp', ['-a', from, to]);
        await broker.restart();
      };
      await copy(broker.directory, backup);
      return () => copy(backup, broker.directory);
    },
    /** Returns the keys of a connector that reaches the broker by this port. */
    configAt(link = port) {
      through = link;
      const identity = { 'replication.policy.class': 'IdentityReplicationPolicy' };
      return { 'source.cluster.bootstrap.servers': `127.0.0.1:${link}`, ...loginAs('mirror'), ...identity };
    },
    async newTopic(numPartitions = 1, configs: Readonly<Record<string, string>> = {}, topic = `topic${++topics}`): Promise<string> {
      const configEntries = Object.entries(configs).map(([name, value]) => ({ name, value }));
      await admin.createTopics({ topics: [{ topic, numPartitions, configEntries }], waitForLeaders: false });
      return topic;
    },
  };
}

async function startFlotilla(settings: readonly string[]) {
  const files = new TemporaryDirectory();
  const own = ['node.id=1', 'controller.listener.names=CONTROLLER', `log.dirs=${files.join('data')}`];
  const secret = 'flotilla.cluster.secret=a-secret-for-the-tests-of-the-mirror';
  writeFileSync(files.join('server.properties'), [...own, secret, ...settings].join('\n'));
  const start = () => new BrokerUnderTest(['--config', files.join('server.properties')]).ready();
  let broker = await start();
  return {
    directory: files.join('data'),
    kill: () => broker.end('SIGKILL'),
    async restart() {
      await broker.end('SIGKILL');
      broker = await start();
    },
    async [Symbol.asyncDispose]() {
      await broker.end('SIGKILL');
      files[Symbol.dispose]();
    },
  };
}
