/**
 * The validated configuration of a broker. sources.ts reads the settings. An unknown key or an invalid value fails startup
 * with INVALID_CONFIG, which names the correct key or the allowed values. Dynamic settings override these (dynamic-config.ts).
 */

import { must } from '../../base/assert.ts';
import { FlotillaError, messageOf } from '../../base/errors.ts';
import { type BrokerId, type ClusterId, isUuid } from '../../base/ids.ts';
import { BALANCER_MODE } from '../../contracts/balancer-status.ts';
import type { ProcessRoles } from '../../metadata/image.ts';
import { mapCapacity } from '../../record/offset-map.ts';
import { type BalancerConfig, balancerConfig } from './balancer.ts';
import { type ClientMetricsConfig, clientMetricsKeys } from './client-metrics.ts';
import { type ConnectionConfig, connectionConfig } from './connections.ts';
import { type Fields, fieldsOf, type ParsedSettings, readerOf } from './fields.ts';
import { type GroupConfig, groupConfig } from './groups.ts';
import { type HttpConfig, httpConfig } from './http.ts';
import { type BrokerKey, brokerKeys, FULL_DEDUPE_BUFFER_BYTES, generalKeys } from './keys.ts';
import { type LinkLimits, linkLimits } from './link-limits.ts';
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
import { parseMachine } from './machine.ts';
import { AMPLE_MEMORY, type MemoryBudgets, memoryBudgetsOf } from './memory.ts';
import { allOf } from './names.ts';
import { parseProcesses } from './processes.ts';
import { checkProtection, listenerOfProtocol } from './protection.ts';
import { type QueueConfig, queueConfig } from './queues.ts';
import { defaultTiering, type RemoteConfig, remoteConfig } from './remote.ts';
import { type SecurityConfig, type SecurityValues, securityConfig } from './security.ts';
import { listenerSetting } from './security-keys.ts';
import { type ConfigLayer, type ConfigSources, type EffectiveSetting, environmentName, readSettings, rowOf } from './sources.ts';
import { type StoreConfig, storeConfig } from './store.ts';
import { refuseWithoutStore } from './tiering-rules.ts';
import { checkCompactionLags, type TopicConfig } from './topic-config.ts';
import { type TransactionConfig, transactionKeys } from './transactions.ts';
import { type ConfigValue, parseConfigValue } from './value.ts';

/** How this broker cleans compacted logs. */
export interface CleanerConfig extends Fields<(typeof generalKeys)[number], 'cleaner.'> {
  /**
   * The size to which the cleaner's key buffer may grow if a single segment needs it. That can happen if a broker with more memory wrote
   * the segment. It equals `dedupeBufferBytes` if the operator has set that size.
   */
  readonly maxDedupeBufferBytes: number;
}

/** The validated configuration of a broker. Sizes are in bytes and times in milliseconds. */
export interface BrokerConfig extends MemoryBudgets, Fields<(typeof generalKeys)[number]> {
  readonly nodeId: BrokerId;
  readonly roles: ProcessRoles;
  readonly clusterId: ClusterId | undefined;
  readonly listeners: readonly Endpoint[];
  readonly advertisedListeners: readonly Endpoint[];
  readonly interBrokerListener: string;
  /** Names of listeners that need no advertised address. */
  readonly controllerListeners: readonly string[];
  /** Undefined if there is no separate HTTP listener. */
  readonly httpListener: HttpEndpoint | undefined;
  /**
   * The initial controllers, which form the cluster. Once it has formed, the metadata lists the controllers, and these are only the first
   * brokers to be contacted.
   */
  readonly voters: readonly QuorumVoter[];
  /** `host:port` of brokers of the cluster to join. */
  readonly bootstrapServers: readonly string[];
  readonly dataDirectory: string;
  /** The name of this broker's machine, in lower case. If undefined, the broker counts as a separate machine. */
  readonly machine: string | undefined;
  /** How many brokers `flotilla start` runs from this configuration. */
  readonly processes: number | 'auto';
  /** The most partition replicas that this broker accepts. */
  readonly maxReplicas: number;
  readonly leaderCheckIntervalMs: number;
  readonly cleaner: CleanerConfig;
  readonly connections: ConnectionConfig;
  readonly groups: GroupConfig;
  readonly queues: QueueConfig;
  readonly http: HttpConfig;
  readonly clientMetrics: ClientMetricsConfig;
  readonly remote: RemoteConfig;
  readonly store: StoreConfig;
  readonly transactions: TransactionConfig;
  readonly security: SecurityConfig;
  readonly links: LinkLimits;
  /** The internal topics for which an operator has turned off the protection against harmful changes. See protected-topics.ts. */
  readonly unprotectedTopics: readonly string[];
  readonly balancer: BalancerConfig;
  /** Defaults for settings that a topic does not override. */
  readonly topicDefaults: TopicConfig;
  readonly settings: readonly EffectiveSetting[];
}

/** Reads and validates the configuration of a broker. Throws INVALID_CONFIG, which lists all invalid settings. */
export function loadConfig(sources: ConfigSources): BrokerConfig {
  const { settings, problems } = readSettings(sources);
  const config = fromSettings(settings, memoryBudgetsOf(sources.memory ?? AMPLE_MEMORY), problems);
  refuseWithoutStore(config);
  return config;
}

/** Applies layers on top of a configuration. The first layer has the highest priority. Unknown keys are skipped. Throws INVALID_CONFIG. */
export function applyLayers(config: BrokerConfig, layers: readonly ConfigLayer[]): BrokerConfig {
  const settings = config.settings.map((setting) => {
    const layer = layers.find(([, given]) => given.has(setting.key));
    return layer === undefined ? setting : { ...setting, value: layer[1].get(setting.key), source: layer[0] };
  });
  return fromSettings(settings, config);
}

function fromSettings(settings: readonly EffectiveSetting[], budgets: MemoryBudgets, known: readonly string[] = []): BrokerConfig {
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
  return assemble(values, settings, budgets);
}

/**
 * Returns the reason to reject a retention of 0, or undefined if the retention is not 0. As in Kafka, it cannot be newly set, because a
 * user who means "no limit" would lose all records. An existing setting of 0 stays in effect, with a warning.
 */
export function zeroRetention({ topicDefaults, settings }: Pick<BrokerConfig, 'topicDefaults' | 'settings'>): string | undefined {
  if (topicDefaults.retentionMs !== 0) return undefined;
  const set = ['log.retention.ms', 'log.retention.minutes', 'log.retention.hours'].flatMap((key) =>
    settings.filter((setting) => setting.key === key && setting.value !== undefined),
  );
  return `${set[0]?.key}=${set[0]?.value} deletes all records as soon as their segment ends. Set it to -1 to keep them forever, or to 1 or more.`;
}

/** Validates a configuration that is being set now. Throws INVALID_CONFIG, see {@link zeroRetention}. */
export function refuseZeroRetention(config: Pick<BrokerConfig, 'topicDefaults' | 'settings'>): void {
  const reason = zeroRetention(config);
  if (reason !== undefined) throw new FlotillaError('INVALID_CONFIG', reason);
}

/**
 * The fraction of the keys that fit into the log cleaner's buffer that one compacted segment may hold. It leaves a margin, because entries
 * that commit together are not split across segments.
 */
const SEGMENT_SHARE_OF_KEYS = 0.5;

/**
 * The size of the largest batch, as a fraction of a write-ahead log file. A batch is never split across files, so it must fit behind the
 * data that each file starts with.
 */
const LARGEST_BATCH_SHARE = 0.5;

function securityValuesOf(parsed: ParsedSettings): SecurityValues {
  const read = (key: string, listener?: string): ConfigValue => {
    if (listener === undefined) return parsed.get(key);
    const own = [...parsed].filter(([given]) => {
      const setting = listenerSetting(given);
      return setting?.row.key === key && isSameListener(setting.listener, listener);
    });
    // Each mechanism has its own JAAS entry, and only the entry for PLAIN is used.
    const [, value] = own.find(([given]) => given.includes('.plain.')) ?? own[0] ?? [];
    // Return an empty per-listener value as '', so that it overrides the general setting.
    return own.length === 0 ? undefined : (value ?? '');
  };
  return read as SecurityValues;
}

/** Reads a setting that Kafka offers in several units. The finest unit that is set wins. */
function millisecondsOf(parsed: ParsedSettings, key: string): number {
  for (const [unit, ms] of Object.entries({ ms: 1, minutes: 60_000, hours: 3_600_000 })) {
    const value = parsed.get(`${key}.${unit}`);
    if (typeof value === 'number') return value < 0 ? -1 : value * ms;
  }
  throw new FlotillaError('INVALID_CONFIG', `Neither ${key}.ms nor ${key}.hours is set. Set one of them.`);
}

function assemble(parsed: ParsedSettings, settings: readonly EffectiveSetting[], budgets: MemoryBudgets): BrokerConfig {
  const read = readerOf(brokerKeys, parsed);
  const isSet = (wanted: BrokerKey) => settings.some(({ key, source }) => key === wanted && source !== 'default');
  const cleaner = fieldsOf(generalKeys, parsed, 'cleaner.');
  return checkBrokerConfig(
    withOwnVoter({
      ...fieldsOf(generalKeys, parsed),
      nodeId: required('node.id', read('node.id')) as BrokerId,
      ...endpoints(parsed),
      leaderCheckIntervalMs: read('leader.imbalance.check.interval.seconds') * 1000,
      roles: { broker: read('process.roles').includes('broker'), controller: read('process.roles').includes('controller') },
      clusterId: read('cluster.id') as ClusterId | undefined,
      dataDirectory: dataDirectory(read('log.dirs') ?? [], read('log.dir')),
      machine: parseMachine(read('broker.machine')),
      processes: parseProcesses(read('broker.processes')),
      budgetScale: budgets.budgetScale,
      requestBudgetBytes: budgets.requestBudgetBytes,
      balancer: balancerConfig(parsed, isSet(BALANCER_MODE)),
      maxReplicas: required('flotilla.broker.replicas.max', read('flotilla.broker.replicas.max')),
      cleaner: {
        ...cleaner,
        maxDedupeBufferBytes: isSet('log.cleaner.dedupe.buffer.size') ? cleaner.dedupeBufferBytes : FULL_DEDUPE_BUFFER_BYTES,
      },
      connections: connectionConfig(parsed),
      groups: groupConfig(parsed, isSet('offsets.retention.minutes')),
      queues: queueConfig(parsed),
      http: httpConfig(parsed),
      clientMetrics: fieldsOf(clientMetricsKeys, parsed),
      remote: remoteConfig(parsed),
      store: storeConfig(read),
      links: linkLimits(parsed),
      unprotectedTopics: read('flotilla.unprotected.topics') ?? [],
      transactions: fieldsOf(transactionKeys, parsed),
      topicDefaults: topicDefaults(parsed),
      settings,
    }),
  );
}

/** Returns the addresses of this broker's listeners and of the other brokers. */
function endpoints(parsed: ParsedSettings) {
  const read = readerOf(generalKeys, parsed);
  const security = securityValuesOf(parsed);
  const listeners = read('listeners').map((item) => parseEndpoint('listeners', item));
  const first = listeners[0];
  if (first === undefined) throw new FlotillaError('INVALID_CONFIG', 'listeners is empty. Set it to NAME://host:port.');
  const advertised = read('advertised.listeners')?.map((item) => parseEndpoint('advertised.listeners', item)) ?? [];
  const controllerListeners = read('controller.listener.names') ?? [];
  const ofBrokers = listeners.find(({ name }) => !controllerListeners.includes(name)) ?? first;
  return {
    listeners,
    advertisedListeners: advertised.length === 0 ? listeners : advertised,
    interBrokerListener:
      read('inter.broker.listener.name') ?? listenerOfProtocol(security, listeners, controllerListeners) ?? ofBrokers.name,
    security: securityConfig(security, listeners),
    controllerListeners,
    httpListener: parseHttpListener(read('flotilla.http.listener')),
    voters: read('controller.quorum.voters')?.map(parseVoter) ?? [],
    bootstrapServers: read('controller.quorum.bootstrap.servers')?.map(parseServer) ?? [],
  };
}

/** Returns the defaults for topic settings. */
function topicDefaults(parsed: ParsedSettings): TopicConfig {
  const read = readerOf(generalKeys, parsed);
  const largestBatchBytes = Math.floor(read('flotilla.wal.file.bytes') * LARGEST_BATCH_SHARE);
  return checkCompactionLags({
    ...fieldsOf(brokerKeys, parsed, 'topic.'),
    maxMessageBytes: Math.min(read('message.max.bytes'), largestBatchBytes),
    largestBatchBytes,
    tiering: defaultTiering(parsed),
    segmentMs: millisecondsOf(parsed, 'log.roll'),
    retentionMs: millisecondsOf(parsed, 'log.retention'),
    deletes: read('log.cleanup.policy').includes('delete'),
    compacts: read('log.cleanup.policy').includes('compact'),
    compactedSegmentRecords: Math.floor(mapCapacity(read('log.cleaner.dedupe.buffer.size')) * SEGMENT_SHARE_OF_KEYS),
  });
}

/**
 * If the configuration names no other broker, makes this broker the only voter of the metadata quorum. That includes a configuration whose
 * only bootstrap server is the broker's own controller listener, which is how Kafka's files describe a single-broker cluster.
 */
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

function checkBrokerConfig(config: BrokerConfig): BrokerConfig {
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
      `${unreachable.host} is a wildcard address, which others cannot connect to. Set advertised.listeners to ${unreachable.name}://host:port with the name or address at which clients and brokers reach this broker.`,
    );
  }
  if (!listeners.some(({ name }) => name === interBrokerListener)) {
    fail(
      `inter.broker.listener.name=${interBrokerListener} is not in listeners. Set it to one of ${listeners.map(({ name }) => name).join(', ')}.`,
    );
  }
  if (voters.length + config.bootstrapServers.length === 0) {
    fail(
      'process.roles has no controller, and no cluster to join is configured. Set controller.quorum.bootstrap.servers to the brokers of the cluster, as host:port,….',
    );
  }
  if (new Set(voters.map(({ brokerId }) => brokerId)).size < voters.length)
    fail('controller.quorum.voters names an id twice. Give each broker its own id.');
  if (!config.roles.controller && voters.some(({ brokerId }) => brokerId === nodeId)) {
    fail(`node.id=${nodeId} is in controller.quorum.voters, but process.roles lacks controller. Set process.roles=broker,controller.`);
  }
  if (config.heartbeatIntervalMs * 2 > config.sessionTimeoutMs) {
    fail(
      'broker.heartbeat.interval.ms is more than half of broker.session.timeout.ms, so healthy brokers would be fenced. Make it smaller.',
    );
  }
  if (config.raftHeartbeatIntervalMs * 3 > config.raftElectionTimeoutMs) {
    fail('flotilla.raft.heartbeat.interval.ms is more than a third of flotilla.raft.election.timeout.ms. Make it smaller.');
  }
  checkProtection(config);
  return config;
}

function required(key: BrokerKey, value: number | undefined): number {
  if (value === undefined)
    throw new FlotillaError('INVALID_CONFIG', `${key} is not set. Set it in the file, as ${environmentName(key)}, or with --set ${key}=….`);
  return value;
}

function dataDirectory(dirs: readonly string[], dir: string | undefined): string {
  if (dirs.length > 1) throw new FlotillaError('INVALID_CONFIG', 'log.dirs names more than one directory. Run one broker per disk.');
  const chosen = dirs[0] ?? dir;
  if (chosen === undefined) throw new FlotillaError('INVALID_CONFIG', 'log.dir is empty. Set it to the data directory.');
  return chosen;
}
