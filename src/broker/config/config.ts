/**
 * Configuration of a broker and of topics, checked. Where the settings stand: config-sources.ts. An unknown key or a wrong value stops the start with
 * INVALID_CONFIG that names the right key or what is allowed. What is set while brokers run comes over these: dynamic-config.ts.
 */
import { must } from '../../base/assert.ts';
import type { LogLevel } from '../../base/environment.ts';
import { FlotillaError, messageOf } from '../../base/errors.ts';
import { type BrokerId, type ClusterId, isUuid } from '../../base/ids.ts';
import type { ProcessRoles } from '../../metadata/image.ts';
import { mapCapacity } from '../../record/offset-map.ts';
import type { LogSettings } from '../../storage/types.ts';
import { type ConnectionConfig, connectionConfig } from './connections.ts';
import { type GroupConfig, groupConfig } from './groups.ts';
import { type HttpConfig, httpConfig } from './http.ts';
import { checkIdleSetting, idleTopicKey } from './idle-topic-keys.ts';
import { type BrokerKey, brokerKeys, type TopicKey, topicKeys } from './keys.ts';
import {
  type Endpoint,
  type HttpEndpoint,
  isSameListener,
  parseEndpoint,
  parseHttpListener,
  parseServer,
  parseVoter,
  type QuorumVoter,
} from './listeners.ts';
import { machineOf } from './machine.ts';
import { allOf, unknownTopicKeys } from './names.ts';
import { processesOf } from './processes.ts';
import { checkProtection, listenerOfProtocol } from './protection.ts';
import { type SecurityConfig, type SecurityValues, securityConfig } from './security.ts';
import { listenerSetting } from './security-keys.ts';
import { type ConfigLayer, type ConfigSources, type EffectiveSetting, environmentName, readSettings, rowOf } from './sources.ts';
import { type TransactionConfig, transactionConfig } from './transactions.ts';
import { type ConfigKey, type ConfigValue, parseConfigValue, saysNoBound } from './value.ts';

/** What a partition obeys; sizes in bytes, times in milliseconds. */
export interface TopicConfig {
  readonly minInsyncReplicas: number;
  readonly maxMessageBytes: number;
  /** What maxMessageBytes may be raised to. */
  readonly largestBatchBytes: number;
  readonly segmentBytes: number;
  readonly segmentMs: number;
  /** -1: for ever. */
  readonly retentionMs: number;
  /** Of a partition; -1: all. */
  readonly retentionBytes: number;
  /** Of the topic, all its partitions together; -1: all. */
  readonly retentionTopicBytes: number;
  /** cleanup.policy has delete: records go by age and size. */
  readonly deletes: boolean;
  /** cleanup.policy has compact: the newest record of each key stays. */
  readonly compacts: boolean;
  /** Offsets in a segment of a compacted log: so that its keys fit into the memory that there is for them. */
  readonly compactedSegmentRecords: number;
  readonly minCleanableRatio: number;
  readonly minCompactionLagMs: number;
  readonly maxCompactionLagMs: number;
  readonly deleteRetentionMs: number;
  readonly timestampType: 'CreateTime' | 'LogAppendTime';
  readonly timestampBeforeMaxMs: number;
  readonly timestampAfterMaxMs: number;
  readonly schemaValidation: 'off' | 'id' | 'payload';
}

/** How this broker cleans compacted logs. */
export interface CleanerConfig {
  readonly dedupeBufferBytes: number;
  readonly ioBytesPerSecond: number;
  readonly backoffMs: number;
}

/** The configuration of a broker, checked. Sizes in bytes, times in milliseconds. */
export interface BrokerConfig {
  readonly nodeId: BrokerId;
  readonly roles: ProcessRoles;
  readonly clusterId: ClusterId | undefined;
  readonly listeners: readonly Endpoint[];
  readonly advertisedListeners: readonly Endpoint[];
  readonly interBrokerListener: string;
  /** Names of listeners that need no advertised address. */
  readonly controllerListeners: readonly string[];
  /** Undefined: nowhere. */
  readonly httpListener: HttpEndpoint | undefined;
  /** Who gets profiles over HTTP: whoever reaches the listener, or only where that is on the loopback. */
  readonly httpProfiles: 'loopback' | 'anywhere';
  /** Who forms the cluster, and who is asked first for it afterwards. Then the metadata say who the controllers are. */
  readonly voters: readonly QuorumVoter[];
  /** `host:port` of brokers of the cluster to join. */
  readonly bootstrapServers: readonly string[];
  readonly dataDirectory: string;
  readonly rack: string | undefined;
  /** In lower case. Undefined: the broker is a machine of its own. */
  readonly machine: string | undefined;
  /** How many brokers `flotilla start` runs from this configuration. */
  readonly processes: number | 'auto';
  readonly numPartitions: number;
  readonly defaultReplicationFactor: number;
  /** A topic is made when one of Kafka's clients uses it first. */
  readonly autoCreateTopics: boolean;
  readonly requestTimeoutMs: number;
  readonly queuedMaxRequestBytes: number;
  readonly heartbeatIntervalMs: number;
  readonly sessionTimeoutMs: number;
  /** 0 or less: never. */
  readonly replaceAfterMs: number;
  readonly leaderRebalance: boolean;
  readonly leaderCheckIntervalMs: number;
  readonly keySampling: boolean;
  readonly logLevel: LogLevel;
  readonly shutdownTimeoutMs: number;
  readonly retentionCheckIntervalMs: number;
  readonly cleaner: CleanerConfig;
  readonly connections: ConnectionConfig;
  readonly groups: GroupConfig;
  readonly http: HttpConfig;
  readonly transactions: TransactionConfig;
  readonly security: SecurityConfig;
  readonly diskMinFreeBytes: number;
  readonly diskMinFreePercent: number;
  readonly diskReserveBytes: number;
  /** How long deleted data stay in quarantine. */
  readonly deleteDelayMs: number;
  readonly diskStallTimeoutMs: number;
  readonly catchUpBytesPerSecond: number;
  readonly snapshotBytesPerSecond: number;
  /** Of both together. */
  readonly throttledBytesPerSecond: number;
  readonly scrubBytesPerSecond: number;
  readonly scrubIntervalMs: number;
  readonly raftElectionTimeoutMs: number;
  readonly raftHeartbeatIntervalMs: number;
  readonly walFileBytes: number;
  readonly walFileCount: number;
  readonly metadataSegmentBytes: number;
  /** For topics that do not say otherwise. */
  readonly topicDefaults: TopicConfig;
  readonly settings: readonly EffectiveSetting[];
}

/** Reads and checks the configuration of a broker. Errors: INVALID_CONFIG, which names all settings that are wrong. */
export function loadConfig(sources: ConfigSources): BrokerConfig {
  const { settings, problems } = readSettings(sources);
  return fromSettings(settings, problems);
}

/** The configuration with layers over what it has, the first one the uppermost. Keys that are not in the table are passed over. Errors: INVALID_CONFIG. */
export function overlaid(config: BrokerConfig, layers: readonly ConfigLayer[]): BrokerConfig {
  const settings = config.settings.map((setting) => {
    const layer = layers.find(([, given]) => given.has(setting.key));
    return layer === undefined ? setting : { ...setting, value: layer[1].get(setting.key), source: layer[0] };
  });
  return fromSettings(settings);
}

function fromSettings(settings: readonly EffectiveSetting[], known: readonly string[] = []): BrokerConfig {
  const values = new Map<string, ConfigValue>();
  const problems = [...known];
  for (const { key, value, secret } of settings) {
    const text = secret?.reveal() ?? value;
    try {
      values.set(key, text === undefined ? undefined : parseConfigValue(must(rowOf(key), 'a setting has a row', key), text));
    } catch (error) {
      problems.push(messageOf(error));
    }
  }
  if (problems.length > 0) throw new FlotillaError('INVALID_CONFIG', allOf(problems));
  return assemble(new Values(values), settings);
}

/**
 * A topic's configuration over the broker's defaults. Errors: INVALID_CONFIG naming the right key or what is allowed.
 */
export function validateTopicConfig(configs: ReadonlyMap<string, string>, defaults: TopicConfig): TopicConfig {
  const value = (key: TopicKey): ConfigValue => {
    const text = configs.get(key);
    return text === undefined ? undefined : parseConfigValue(topicRow(key), text);
  };
  const unknown: string[] = [];
  for (const [key, text] of configs) {
    const idle = idleTopicKey(key);
    if (idle !== undefined) checkIdleSetting(idle, text);
    else if (!isTopicKey(key)) unknown.push(key);
  }
  if (unknown.length > 0) throw unknownTopicKeys(unknown);
  const isUnbounded = saysNoBound(configs.get('max.message.bytes'));
  const maxMessageBytes = isUnbounded ? defaults.largestBatchBytes : (value('max.message.bytes') as number | undefined);
  checkBatchFits('max.message.bytes', maxMessageBytes, defaults.largestBatchBytes);
  const policy = value('cleanup.policy') as readonly string[] | undefined;
  return checkedLags({
    ...defaults,
    minInsyncReplicas: (value('min.insync.replicas') as number | undefined) ?? defaults.minInsyncReplicas,
    maxMessageBytes: maxMessageBytes ?? defaults.maxMessageBytes,
    segmentBytes: (value('segment.bytes') as number | undefined) ?? defaults.segmentBytes,
    segmentMs: (value('segment.ms') as number | undefined) ?? defaults.segmentMs,
    retentionMs: (value('retention.ms') as number | undefined) ?? defaults.retentionMs,
    retentionBytes: (value('retention.bytes') as number | undefined) ?? defaults.retentionBytes,
    retentionTopicBytes: (value('retention.topic.bytes') as number | undefined) ?? defaults.retentionTopicBytes,
    ...(policy !== undefined && { deletes: policy.includes('delete'), compacts: policy.includes('compact') }),
    minCleanableRatio: (value('min.cleanable.dirty.ratio') as number | undefined) ?? defaults.minCleanableRatio,
    minCompactionLagMs: (value('min.compaction.lag.ms') as number | undefined) ?? defaults.minCompactionLagMs,
    maxCompactionLagMs: (value('max.compaction.lag.ms') as number | undefined) ?? defaults.maxCompactionLagMs,
    deleteRetentionMs: (value('delete.retention.ms') as number | undefined) ?? defaults.deleteRetentionMs,
    timestampType: (value('message.timestamp.type') as TopicConfig['timestampType'] | undefined) ?? defaults.timestampType,
    timestampBeforeMaxMs: (value('message.timestamp.before.max.ms') as number | undefined) ?? defaults.timestampBeforeMaxMs,
    timestampAfterMaxMs: (value('message.timestamp.after.max.ms') as number | undefined) ?? defaults.timestampAfterMaxMs,
    schemaValidation: (value('flotilla.schema.validation') as TopicConfig['schemaValidation'] | undefined) ?? defaults.schemaValidation,
  });
}

/** What a topic sets, without what it has set `before` and this release does not know: a newer one took it, and that is no reason to refuse a change of others. */
export function withoutUnknown(
  configs: ReadonlyMap<string, string>,
  before: ReadonlyMap<string, string> = new Map(),
): ReadonlyMap<string, string> {
  const isKnown = (key: string) => isTopicKey(key) || idleTopicKey(key) !== undefined;
  return new Map(Array.from(configs).filter(([key, value]) => isKnown(key) || before.get(key) !== value));
}

/**
 * Why a retention of 0 is not taken from anybody who sets it now, as in Kafka: who means "no limit" by it loses everything. Undefined: it is another.
 * What has it already goes on, with a warning.
 */
export function zeroRetention({ topicDefaults, settings }: Pick<BrokerConfig, 'topicDefaults' | 'settings'>): string | undefined {
  if (topicDefaults.retentionMs !== 0) return undefined;
  const set = ['log.retention.ms', 'log.retention.minutes', 'log.retention.hours'].flatMap((key) =>
    settings.filter((setting) => setting.key === key && setting.value !== undefined),
  );
  return `${set[0]?.key}=${set[0]?.value} deletes all records as soon as their segment ends. Set it to -1 to keep them for ever, or to 1 or more.`;
}

/** Of who sets a configuration now. Errors: INVALID_CONFIG, see {@link zeroRetention}. */
export function refuseZeroRetention(config: Pick<BrokerConfig, 'topicDefaults' | 'settings'>): void {
  const reason = zeroRetention(config);
  if (reason !== undefined) throw new FlotillaError('INVALID_CONFIG', reason);
}

/** As a partition's log takes them. What is in the last segment is not cleaned, so that of a compacted log ends when something in it is due. */
export function logSettingsOf(config: TopicConfig): Required<Pick<LogSettings, 'segmentBytes' | 'segmentMs' | 'segmentRecords'>> {
  const { segmentBytes, segmentMs, compacts, maxCompactionLagMs, compactedSegmentRecords } = config;
  if (!compacts) return { segmentBytes, segmentMs, segmentRecords: Number.POSITIVE_INFINITY };
  return { segmentBytes, segmentMs: Math.min(segmentMs, maxCompactionLagMs), segmentRecords: compactedSegmentRecords };
}

function checkedLags(config: TopicConfig): TopicConfig {
  const { minCompactionLagMs, maxCompactionLagMs } = config;
  if (minCompactionLagMs <= maxCompactionLagMs) return config;
  throw new FlotillaError(
    'INVALID_CONFIG',
    `min.compaction.lag.ms=${minCompactionLagMs} is more than max.compaction.lag.ms=${maxCompactionLagMs}. Make it smaller, or the other larger.`,
  );
}

/** Of the keys that fit into the memory for them: runs of commits are not cut where a segment ends. */
const SEGMENT_SHARE_OF_KEYS = 0.5;

/** A batch is never cut: it goes into one file of the write-ahead log, behind what that file starts with. */
const LARGEST_BATCH_SHARE = 0.5;

function checkBatchFits(key: string, bytes: number | undefined, largest: number): void {
  if (bytes === undefined || bytes <= largest) return;
  throw new FlotillaError(
    'INVALID_CONFIG',
    `${key}=${bytes} is more than ${largest}, half of the brokers' flotilla.wal.file.bytes. Make it smaller, or raise flotilla.wal.file.bytes on every broker.`,
  );
}

export const topicRows: readonly ConfigKey[] = topicKeys.map((row) => {
  const broker = must(
    brokerKeys.find((candidate) => candidate.key === row.broker),
    'each topic setting has a broker setting',
  );
  return { ...row, default: broker.default, dynamic: true, doc: broker.doc };
});

function isTopicKey(key: string): boolean {
  return topicKeys.some((row) => row.key === key);
}

function topicRow(key: TopicKey): ConfigKey {
  return must(
    topicRows.find((row) => row.key === key),
    'a topic key of the table',
    key,
  );
}

/** Reads checked values, each by its type. */
class Values {
  readonly #values: ReadonlyMap<string, ConfigValue>;

  constructor(values: ReadonlyMap<string, ConfigValue>) {
    this.#values = values;
  }

  readonly number = (key: BrokerKey) => required(key, this.#values.get(key)) as number;
  readonly text = (key: BrokerKey) => this.#values.get(key) as string | undefined;
  readonly list = (key: BrokerKey) => (this.#values.get(key) as readonly string[] | undefined) ?? [];

  readonly security: SecurityValues = (key, listener) => {
    if (listener === undefined) return this.#values.get(key);
    const own = [...this.#values].filter(([given]) => {
      const setting = listenerSetting(given);
      return setting?.row.key === key && isSameListener(setting.listener, listener);
    });
    // Each mechanism has its own JAAS entry, and only PLAIN's holds anything that counts here.
    const [, value] = own.find(([given]) => given.includes('.plain.')) ?? own[0] ?? [];
    // An empty text is a value too: it overrides what is set for all listeners.
    return own.length === 0 ? undefined : (value ?? '');
  };

  /** Kafka has such settings in several units: the finest that is set counts. */
  milliseconds(key: string): number {
    for (const [unit, ms] of [
      ['ms', 1],
      ['minutes', 60_000],
      ['hours', 3_600_000],
    ] as const) {
      const value = this.#values.get(`${key}.${unit}`) as number | undefined;
      if (value !== undefined) return value < 0 ? -1 : value * ms;
    }
    throw new FlotillaError('INVALID_CONFIG', `Neither ${key}.ms nor ${key}.hours is set. Set one of them.`);
  }
}

function assemble(values: Values, settings: readonly EffectiveSetting[]): BrokerConfig {
  const { number, text, list } = values;
  return checked(
    withOwnVoter({
      nodeId: number('node.id') as BrokerId,
      ...endpoints(values),
      ...limitsAndIntervals(values),
      roles: { broker: list('process.roles').includes('broker'), controller: list('process.roles').includes('controller') },
      clusterId: text('cluster.id') as ClusterId | undefined,
      dataDirectory: dataDirectory(list('log.dirs'), text('log.dir')),
      rack: text('broker.rack') || undefined,
      machine: machineOf(text('broker.machine')),
      processes: processesOf(text('broker.processes')),
      numPartitions: number('num.partitions'),
      defaultReplicationFactor: number('default.replication.factor'),
      autoCreateTopics: text('auto.create.topics.enable') === 'true',
      logLevel: text('flotilla.log.level') as LogLevel,
      leaderRebalance: text('auto.leader.rebalance.enable') === 'true',
      keySampling: text('flotilla.key.sampling.enable') === 'true',
      cleaner: {
        dedupeBufferBytes: number('log.cleaner.dedupe.buffer.size'),
        ioBytesPerSecond: number('log.cleaner.io.max.bytes.per.second'),
        backoffMs: number('log.cleaner.backoff.ms'),
      },
      connections: connectionConfig(number),
      groups: groupConfig(number),
      http: httpConfig(values),
      transactions: transactionConfig(number),
      topicDefaults: topicDefaults(values, settings),
      settings,
    }),
  );
}

/** Where this broker listens, and where it finds others. */
function endpoints({ text, list, security }: Values) {
  const listeners = list('listeners').map((item) => parseEndpoint('listeners', item));
  const first = listeners[0];
  if (first === undefined) throw new FlotillaError('INVALID_CONFIG', 'listeners is empty. Set it to NAME://host:port.');
  const advertised = list('advertised.listeners').map((item) => parseEndpoint('advertised.listeners', item));
  const controllerListeners = list('controller.listener.names');
  const ofBrokers = listeners.find(({ name }) => !controllerListeners.includes(name)) ?? first;
  return {
    listeners,
    advertisedListeners: advertised.length === 0 ? listeners : advertised,
    interBrokerListener:
      text('inter.broker.listener.name') ?? listenerOfProtocol(security, listeners, controllerListeners) ?? ofBrokers.name,
    security: securityConfig(security, listeners),
    controllerListeners,
    httpListener: parseHttpListener(text('flotilla.http.listener')),
    httpProfiles: text('flotilla.http.profiles') as BrokerConfig['httpProfiles'],
    voters: list('controller.quorum.voters').map(parseVoter),
    bootstrapServers: list('controller.quorum.bootstrap.servers').map(parseServer),
  };
}

function limitsAndIntervals({ number }: Values) {
  return {
    requestTimeoutMs: number('request.timeout.ms'),
    queuedMaxRequestBytes: number('queued.max.request.bytes'),
    heartbeatIntervalMs: number('broker.heartbeat.interval.ms'),
    sessionTimeoutMs: number('broker.session.timeout.ms'),
    replaceAfterMs: number('broker.replace.after.ms'),
    leaderCheckIntervalMs: number('leader.imbalance.check.interval.seconds') * 1000,
    shutdownTimeoutMs: number('shutdown.timeout.ms'),
    retentionCheckIntervalMs: number('log.retention.check.interval.ms'),
    diskMinFreeBytes: number('flotilla.disk.free.min.bytes'),
    diskMinFreePercent: number('flotilla.disk.free.min.percent'),
    deleteDelayMs: number('log.segment.delete.delay.ms'),
    diskReserveBytes: number('flotilla.disk.reserve.bytes'),
    diskStallTimeoutMs: number('flotilla.disk.stall.timeout.ms'),
    catchUpBytesPerSecond: number('flotilla.catch.up.bytes.per.second'),
    snapshotBytesPerSecond: number('flotilla.snapshot.bytes.per.second'),
    throttledBytesPerSecond: number('leader.replication.throttled.rate'),
    scrubBytesPerSecond: number('flotilla.scrub.bytes.per.second'),
    scrubIntervalMs: number('flotilla.scrub.interval.ms'),
    raftElectionTimeoutMs: number('flotilla.raft.election.timeout.ms'),
    raftHeartbeatIntervalMs: number('flotilla.raft.heartbeat.interval.ms'),
    walFileBytes: number('flotilla.wal.file.bytes'),
    walFileCount: number('flotilla.wal.file.count'),
    metadataSegmentBytes: number('metadata.log.segment.bytes'),
  };
}

/** What topics have that set nothing else. */
function topicDefaults(values: Values, settings: readonly EffectiveSetting[]): TopicConfig {
  const { number, text, list } = values;
  const isAsked = settings.some(({ key, source, value }) => key === 'message.max.bytes' && source !== 'default' && !saysNoBound(value));
  const largestBatchBytes = Math.floor(number('flotilla.wal.file.bytes') * LARGEST_BATCH_SHARE);
  return checkedLags({
    minInsyncReplicas: number('min.insync.replicas'),
    maxMessageBytes: isAsked ? number('message.max.bytes') : Math.min(number('message.max.bytes'), largestBatchBytes),
    largestBatchBytes,
    segmentBytes: number('log.segment.bytes'),
    segmentMs: values.milliseconds('log.roll'),
    retentionMs: values.milliseconds('log.retention'),
    retentionBytes: number('log.retention.bytes'),
    retentionTopicBytes: number('log.retention.topic.bytes'),
    deletes: list('log.cleanup.policy').includes('delete'),
    compacts: list('log.cleanup.policy').includes('compact'),
    compactedSegmentRecords: Math.floor(mapCapacity(number('log.cleaner.dedupe.buffer.size')) * SEGMENT_SHARE_OF_KEYS),
    minCleanableRatio: number('log.cleaner.min.cleanable.ratio'),
    minCompactionLagMs: number('log.cleaner.min.compaction.lag.ms'),
    maxCompactionLagMs: number('log.cleaner.max.compaction.lag.ms'),
    deleteRetentionMs: number('log.cleaner.delete.retention.ms'),
    timestampType: text('log.message.timestamp.type') as TopicConfig['timestampType'],
    timestampBeforeMaxMs: number('log.message.timestamp.before.max.ms'),
    timestampAfterMaxMs: number('log.message.timestamp.after.max.ms'),
    schemaValidation: text('flotilla.log.schema.validation') as TopicConfig['schemaValidation'],
  });
}

/** A broker that names nobody else is its own quorum. Kafka's files name a quorum of one by its own listener for controllers. */
function withOwnVoter(config: BrokerConfig): BrokerConfig {
  const { voters, bootstrapServers, roles, advertisedListeners, interBrokerListener, nodeId } = config;
  if (voters.length > 0 || !roles.controller || !bootstrapServers.every((server) => isOwnController(config, server))) return config;
  const own = advertisedListeners.find(({ name }) => name === interBrokerListener);
  if (own === undefined) return config;
  return { ...config, voters: [{ brokerId: nodeId, address: `${own.host}:${own.port}` }], bootstrapServers: [] };
}

function isOwnController({ listeners, advertisedListeners, controllerListeners }: BrokerConfig, server: string): boolean {
  return [...listeners, ...advertisedListeners].some(
    ({ name, host, port }) =>
      controllerListeners.includes(name) && [host, 'localhost', '127.0.0.1'].some((own) => server === `${own}:${port}`),
  );
}

function checked(config: BrokerConfig): BrokerConfig {
  const fail = (message: string): never => {
    throw new FlotillaError('INVALID_CONFIG', message);
  };
  const { clusterId, listeners, advertisedListeners, interBrokerListener, voters, nodeId } = config;
  if (clusterId !== undefined && !isUuid(clusterId))
    fail(`cluster.id=${clusterId} is not valid. Set cluster.id to 32 lower-case hex digits.`);
  if (new Set(listeners.map(({ name }) => name)).size < listeners.length) fail('listeners names a listener twice. Give each its own name.');
  for (const { name } of listeners) {
    if (!config.controllerListeners.includes(name) && !advertisedListeners.some((other) => other.name === name))
      fail(`advertised.listeners lacks ${name}. Add ${name}://host:port.`);
  }
  const unreachable = advertisedListeners.find(({ host }) => host === '0.0.0.0' || /^\[[0:]+\]$/.test(host));
  if (unreachable !== undefined) {
    fail(
      `${unreachable.host} is every address of a machine, and no address that others could connect to. Set advertised.listeners to ${unreachable.name}://host:port with the name or address that clients and brokers reach this one at.`,
    );
  }
  if (!listeners.some(({ name }) => name === interBrokerListener)) {
    fail(`inter.broker.listener.name=${interBrokerListener} is none of listeners: ${listeners.map(({ name }) => name).join(', ')}.`);
  }
  if (voters.length + config.bootstrapServers.length === 0) {
    fail(
      'process.roles has no controller, and nothing says whose cluster to join. Set controller.quorum.bootstrap.servers to host:port,… of its brokers.',
    );
  }
  if (new Set(voters.map(({ brokerId }) => brokerId)).size < voters.length) fail('controller.quorum.voters names an id twice.');
  if (!config.roles.controller && voters.some(({ brokerId }) => brokerId === nodeId)) {
    fail(`node.id=${nodeId} is in controller.quorum.voters, but process.roles lacks controller. Set process.roles=broker,controller.`);
  }
  checkBatchFits('message.max.bytes', config.topicDefaults.maxMessageBytes, config.topicDefaults.largestBatchBytes);
  if (config.heartbeatIntervalMs * 2 > config.sessionTimeoutMs) {
    fail(
      'broker.heartbeat.interval.ms is more than half of broker.session.timeout.ms: brokers that live would be fenced. Make it smaller.',
    );
  }
  if (config.raftHeartbeatIntervalMs * 3 > config.raftElectionTimeoutMs) {
    fail('flotilla.raft.heartbeat.interval.ms is more than a third of flotilla.raft.election.timeout.ms. Make it smaller.');
  }
  checkProtection(config);
  return config;
}

function required(key: BrokerKey, value: ConfigValue): ConfigValue {
  if (value === undefined)
    throw new FlotillaError('INVALID_CONFIG', `${key} is not set. Set it in the file, as ${environmentName(key)}, or with --set ${key}=…`);
  return value;
}

function dataDirectory(dirs: readonly string[], dir: string | undefined): string {
  if (dirs.length > 1) throw new FlotillaError('INVALID_CONFIG', 'log.dirs names more than one directory. Run one broker per disk.');
  const chosen = dirs[0] ?? dir;
  if (chosen === undefined) throw new FlotillaError('INVALID_CONFIG', 'log.dir is empty. Set it to the data directory.');
  return chosen;
}
