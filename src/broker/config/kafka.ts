/**
 * Kafka's broker settings that there are not here, so that its own files can be read as they are. After the list of broker configs in Kafka's documentation
 * (https://kafka.apache.org/documentation/#brokerconfigs, Apache License 2.0): release 4.1, and what 2.7 to 3.9 had besides.
 */
import type { BrokerKey } from './keys.ts';

/** What becomes of a setting of Kafka's here. */
export interface KafkaKey {
  /** What does its work here, or why nothing has to. */
  readonly says: string;
  /** It promises something that can't be kept: who sets it must know before the broker runs. */
  readonly isRefused: boolean;
}

interface Row {
  /** Names, or beginnings that end with `*`, with blanks between. */
  readonly keys: string;
  readonly says: string;
  /** Values that promise nothing, such as `none`. Absent: the setting never does. Empty values never do. */
  readonly refusedUnless?: readonly string[];
}

const NOT_NEEDED = 'not needed here';
const KAFKA_SECURITY = 'org.apache.kafka.common.security';

/** The first row that fits counts. */
const rows: readonly Row[] = [
  {
    keys: 'ssl.protocol ssl.provider ssl.keymanager.algorithm ssl.trustmanager.algorithm ssl.secure.random.implementation ssl.truststore.password',
    says: "not needed here, where TLS is Node's and truststores are PEM",
  },
  { keys: 'ssl.allow.dn.changes ssl.allow.san.changes', says: 'a new certificate is taken up whatever names it has' },
  {
    keys: 'sasl.mechanism.inter.broker.protocol sasl.mechanism.controller.protocol sasl.login.* sasl.client.callback.handler.class sasl.oauthbearer.token.endpoint.url',
    says: 'brokers prove themselves to each other with flotilla.cluster.secret or their certificates',
  },
  {
    keys: 'sasl.oauthbearer.jwks.endpoint.retry.* sasl.oauthbearer.scope.claim.name delegation.token.expiry.check.interval.ms',
    says: NOT_NEEDED,
  },
  { keys: 'sasl.kerberos.*', says: 'there is no Kerberos' },
  { keys: 'delegation.token.master.key', says: 'set delegation.token.secret.key instead', refusedUnless: [] },
  {
    keys: 'sasl.server.callback.handler.class',
    says: 'Flotilla loads no classes; it checks passwords and tokens itself',
    refusedUnless: [`${KAFKA_SECURITY}.oauthbearer.OAuthBearerValidatorCallbackHandler`],
  },
  {
    keys: 'principal.builder.class',
    says: 'Flotilla loads no classes; set ssl.principal.mapping.rules',
    refusedUnless: [`${KAFKA_SECURITY}.authenticator.DefaultKafkaPrincipalBuilder`],
  },
  {
    keys: 'ssl.engine.factory.class security.providers sasl.oauthbearer.jwt.validator.class client.quota.callback.class',
    says: 'Flotilla loads no classes; leave it out if what is built in will do',
    refusedUnless: [],
  },
  {
    keys: 'alter.config.policy.class.name create.topic.policy.class.name',
    says: 'there are no policies, so every valid topic and setting is taken; leave it out if that will do',
    refusedUnless: [],
  },
  {
    keys: 'quota.consumer.default quota.producer.default',
    says: 'set defaults with flotilla quota add --default-client instead',
    refusedUnless: [],
  },
  {
    keys: 'delete.topic.enable',
    says: 'topics can always be deleted; deny that with an ACL instead',
    refusedUnless: ['true'],
  },
  {
    keys: 'log.cleaner.enable',
    says: 'compacted topics are always cleaned; give those that are to keep everything log.cleanup.policy=delete and no retention',
    refusedUnless: ['true'],
  },
  {
    keys: 'remote.log.storage.system.enable',
    says: 'there is no tiered storage, so all records stay in log.dirs; leave it out if that will do',
    refusedUnless: ['false'],
  },
  {
    keys: 'zookeeper.connect',
    says: 'there is no ZooKeeper; name the brokers that form the cluster in controller.quorum.voters instead',
    refusedUnless: [],
  },
  { keys: 'broker.id', says: 'read as node.id' },
  { keys: 'host.name port', says: 'set listeners' },
  { keys: 'advertised.host.name advertised.port', says: 'set advertised.listeners' },
  {
    keys: 'control.plane.listener.name',
    says: 'not needed here, where the listener of inter.broker.listener.name serves controllers as well',
  },
  { keys: 'metadata.log.dir', says: 'not needed here, where log.dirs has the metadata as well' },
  {
    keys: 'unclean.leader.election.enable',
    says: 'a partition goes on without its majority only by flotilla partition recover',
  },
  { keys: 'compression.*', says: 'brokers keep batches as they come; set compression in producers' },
  {
    keys: 'log.message.timestamp.difference.max.ms',
    says: 'set log.message.timestamp.before.max.ms and log.message.timestamp.after.max.ms',
  },
  { keys: 'controller.quorum.election.timeout.ms', says: 'set flotilla.raft.election.timeout.ms' },
  { keys: 'follower.replication.throttled.rate', says: 'set leader.replication.throttled.rate' },
  {
    keys: 'auto.include.jmx.reporter kafka.metrics.* metric.reporters metrics.* telemetry.*',
    says: 'not needed here, where every listener has /metrics',
  },
  { keys: 'max.connection.creation.rate', says: 'set a quota with flotilla quota add --default-ip' },
  { keys: 'max.connection.* max.connections max.connections.*', says: 'a listener always takes 10,000 connections' },
  { keys: 'inter.broker.protocol.version log.message.format.version', says: 'flotilla feature upgrade does that' },
  { keys: 'add.partitions.to.txn.*', says: 'a write waits for the transaction before it, and does not poll' },
  { keys: 'transaction.abort.timed.out.transaction.cleanup.interval.ms', says: 'each transaction has its own timer' },
  { keys: 'transaction.partition.verification.enable', says: 'partitions always verify transactions' },
  { keys: 'transaction.state.log.*', says: 'a majority has every change of a transaction on disk' },
  { keys: 'transaction.two.phase.commit.enable', says: 'there is no two-phase commit with other systems' },
  { keys: 'group.share.* share.*', says: 'there are no share groups' },
  { keys: 'group.streams.*', says: 'there are no streams groups' },
  { keys: 'log.local.retention.* remote.*', says: 'there is no tiered storage' },
  { keys: 'zookeeper.*', says: 'there is no ZooKeeper' },
  {
    keys: [
      'background.threads num.io.threads num.network.threads num.recovery.threads.per.data.dir num.replica.alter.log.dirs.threads num.replica.fetchers',
      'socket.connection.setup.timeout.max.ms socket.connection.setup.timeout.ms socket.listen.backlog.size socket.receive.buffer.bytes',
      'socket.send.buffer.bytes queued.max.requests',
      'early.start.listeners fetch.max.bytes max.incremental.fetch.session.cache.slots max.request.partition.size.limit',
      'delete.records.purgatory.purge.interval.requests fetch.purgatory.purge.interval.requests producer.purgatory.purge.interval.requests',
      'log.flush.interval.messages log.flush.interval.ms log.flush.offset.checkpoint.interval.ms log.flush.scheduler.interval.ms',
      'log.flush.start.offset.checkpoint.interval.ms log.index.interval.bytes log.index.size.max.bytes log.preallocate log.dir.failure.timeout.ms',
      'log.roll.jitter.hours log.roll.jitter.ms log.cleaner.threads log.cleaner.io.buffer.load.factor log.cleaner.io.buffer.size',
      'log.message.downconversion.enable leader.imbalance.per.broker.percentage eligible.leader.replicas.enable',
      'replica.alter.log.dirs.io.max.bytes.per.second replica.fetch.backoff.ms replica.fetch.max.bytes replica.fetch.min.bytes',
      'replica.fetch.response.max.bytes replica.fetch.wait.max.ms replica.high.watermark.checkpoint.interval.ms replica.lag.time.max.ms',
      'replica.selector.class replica.socket.receive.buffer.bytes replica.socket.timeout.ms',
      'controller.quorum.append.linger.ms controller.quorum.election.backoff.max.ms controller.quorum.fetch.timeout.ms',
      'controller.quorum.request.timeout.ms controller.quorum.retry.backoff.ms controller.socket.timeout.ms',
      'controlled.shutdown.enable controlled.shutdown.max.retries controlled.shutdown.retry.backoff.ms initial.broker.registration.timeout.ms',
      'metadata.log.max.record.bytes.between.snapshots metadata.log.max.snapshot.interval.ms metadata.log.segment.ms',
      'metadata.max.idle.interval.ms metadata.max.retention.bytes metadata.max.retention.ms',
      'group.consumer.assignors group.consumer.max.heartbeat.interval.ms group.consumer.migration.policy group.consumer.min.heartbeat.interval.ms',
      'group.coordinator.append.linger.ms group.coordinator.rebalance.protocols group.coordinator.threads',
      'offsets.commit.required.acks offsets.commit.timeout.ms offsets.load.buffer.size offsets.topic.compression.codec offsets.topic.segment.bytes',
      'alter.log.dirs.replication.quota.* controller.quota.* quota.window.* replication.quota.* producer.id.expiration.ms',
      'broker.id.generation.enable reserved.broker.max.id password.encoder.*',
    ].join(' '),
    says: NOT_NEEDED,
  },
];

/** With their names, or beginnings of names that end with `*`. */
export const kafkaSettings = rows.map((row) => ({ ...row, names: row.keys.split(' ') }));

/** Its names that are no beginnings: what a misspelt one may have been. */
export const kafkaKeys: readonly string[] = kafkaSettings.flatMap(({ names }) => names.filter((name) => !name.endsWith('*')));

/** Undefined: Kafka has no such setting either. */
export function kafkaKeyOf(key: string, value: string): KafkaKey | undefined {
  // Of one listener, and there of one SASL mechanism.
  const ofListener = /^listener\.name\.[^.]+\.(?:[^.]+\.(?=sasl\.))?(.+)$/.exec(key)?.[1];
  const name = ofListener ?? key;
  const row = kafkaSettings.find(({ names }) => names.some((pattern) => isNamed(name, pattern)));
  if (row === undefined) return undefined;
  const { says, refusedUnless } = row;
  const promisesNothing = ['', ...(refusedUnless ?? [])].some((harmless) => harmless.toLowerCase() === value.trim().toLowerCase());
  return { says, isRefused: refusedUnless !== undefined && !promisesNothing };
}

/** What differs in Kafka for the settings that are here as well; the others are as there. Keys that begin with `flotilla.` are never Kafka's. */
export const inKafka: Readonly<Partial<Record<BrokerKey, string>>> = {
  'node.id': 'from 0',
  'process.roles': 'must be set',
  'cluster.id': 'no such setting',
  listeners: '`PLAINTEXT://:9092`; without a host it means every address',
  'advertised.listeners': "without a host: the machine's name",
  'inter.broker.listener.name': 'absent: the one of `security.inter.broker.protocol`',
  'controller.listener.names': 'must be set; those listeners serve controllers alone',
  'controller.quorum.voters': 'who the controllers are, for as long as it is set',
  'controller.quorum.bootstrap.servers':
    'controllers name themselves there as well. Here one whose own controller listener is all that it names forms a cluster alone',
  'log.dir': '`/tmp/kafka-logs`',
  'log.dirs': 'several directories',
  'default.replication.factor': 'no upper bound',
  'min.insync.replicas': 'copies in memory count, and only with `acks=all`',
  'message.max.bytes': 'up to 2 GiB',
  'log.segment.bytes': 'from 1 MiB',
  'log.roll.ms': "counted by the records' timestamps",
  'log.retention.topic.bytes': 'no such setting',
  'log.segment.delete.delay.ms': 'for segments that went by age or size, too',
  'log.cleaner.delete.retention.ms': 'counted from when a replica cleaned the tombstone, whatever the others have',
  'log.cleaner.dedupe.buffer.size': '`128MiB`',
  'log.cleaner.io.max.bytes.per.second': 'no bound',
  'queued.max.request.bytes': 'no bound (`-1`), and of all connections together',
  'broker.heartbeat.interval.ms': '`2s`',
  'broker.session.timeout.ms': '`9s`',
  'broker.replace.after.ms': 'no such setting: replicas wait for their broker',
  'auto.leader.rebalance.enable': 'back to preferred leaders alone, whatever the load',
  'leader.imbalance.check.interval.seconds': '`300`',
  'shutdown.timeout.ms': 'no such setting',
  'leader.replication.throttled.rate': 'only for replicas that `leader.replication.throttled.replicas` of a topic names',
  'metadata.log.segment.bytes': '`1GiB`',
  'offsets.topic.replication.factor': 'the topic is not made before there are so many brokers',
  'group.consumer.heartbeat.interval.ms': '`5s`',
  'group.consumer.session.timeout.ms': '`45s`',
  'group.consumer.min.session.timeout.ms': '`45s`',
  'group.consumer.max.session.timeout.ms': '`1m`',
  'group.consumer.max.size': 'no bound',
  'group.initial.rebalance.delay.ms': '`3s`',
  'listener.security.protocol.map': 'must name every listener',
  'ssl.keystore.type': '`JKS`',
  'ssl.truststore.type': '`JKS`',
  'sasl.enabled.mechanisms': '`GSSAPI`',
  'sasl.oauthbearer.expected.issuer': 'optional',
  'sasl.oauthbearer.expected.audience': 'optional',
};

/** Settings of topics that Kafka had up to 3.9, with what is here instead. */
const formerTopicKeys: Readonly<Record<string, string>> = {
  'message.downconversion.enable': 'leave it out, records always have the newest format',
  'message.format.version': 'leave it out, records always have the newest format',
  'message.timestamp.difference.max.ms': 'set message.timestamp.before.max.ms and message.timestamp.after.max.ms',
};

/** What is here instead of a topic's setting; undefined: Kafka had none of that name either. */
export function formerTopicKey(key: string): string | undefined {
  return Object.hasOwn(formerTopicKeys, key) ? formerTopicKeys[key] : undefined;
}

function isNamed(name: string, pattern: string): boolean {
  return pattern.endsWith('*') ? name.startsWith(pattern.slice(0, -1)) : name === pattern;
}
