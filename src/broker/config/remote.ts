/** The settings for tiered storage and backups: part of the table in keys.ts. */

import { FlotillaError } from '../../base/errors.ts';
import { quoted } from '../../base/format-value.ts';
import { isUuid } from '../../base/ids.ts';
import { parseStoreUrl } from '../../base/store-url.ts';
import { fieldsOf, type ParsedSettings, readerOf } from './fields.ts';
import { parseKeepRules } from './keep-rules.ts';
import type { ConfigKey, ConfigValue } from './value.ts';
import { INT32_MAX } from './value.ts';

const MIB = 1024 * 1024;

export const remoteKeys = [
  {
    key: 'flotilla.remote.storage.url',
    type: 'string',
    default: undefined,
    dynamic: false,
    doc: 'The store for old records and backups: s3://BUCKET/PREFIX, azure://ACCOUNT/CONTAINER/PREFIX, or file:///FOLDER for a folder that all brokers have mounted. It must be the same on all brokers.',
  },
  {
    key: 'flotilla.remote.storage.timeout.ms',
    field: 'timeoutMs',
    type: 'duration',
    default: '30s',
    min: 100,
    max: INT32_MAX,
    dynamic: true,
    doc: 'How long one request to the store may take.',
  },
  {
    key: 'flotilla.remote.storage.adopted.clusters',
    type: 'list',
    default: '',
    dynamic: true,
    doc: 'Ids of clusters that this one was restored from, and that will never run again. This cluster deletes their objects as the records expire.',
  },
  {
    key: 'flotilla.remote.storage.copy.restored',
    field: 'copiesOldStores',
    type: 'boolean',
    default: 'false',
    dynamic: true,
    doc: "Whether a restored cluster copies the old cluster's records into its own store. `cluster restore` sets it to true, or with --in-place to false.",
  },
  {
    key: 'flotilla.remote.segment.bytes',
    field: 'segmentBytes',
    type: 'bytes',
    default: '8MiB',
    min: 1024,
    max: 256 * MIB,
    dynamic: true,
    doc: 'Size of an object with records. Each upload holds one in memory.',
  },
  {
    key: 'flotilla.remote.segment.ms',
    field: 'segmentMs',
    type: 'duration',
    default: '1h',
    min: 1,
    dynamic: true,
    doc: 'How long records wait for an object to fill. Backups do not wait for this.',
  },
  {
    key: 'flotilla.remote.cache.bytes',
    field: 'cacheBytes',
    type: 'bytes',
    default: '64MiB',
    followsMemory: true,
    min: 1024,
    dynamic: true,
    doc: 'Memory for the records that are read from the store, for all readers together.',
  },
  {
    key: 'flotilla.remote.delete.delay.ms',
    field: 'deleteDelayMs',
    type: 'duration',
    default: '3d',
    min: 1000,
    dynamic: true,
    doc: 'How long the store keeps backups, deleted topics and expired records.',
  },
  {
    key: 'flotilla.remote.audit.interval.ms',
    field: 'auditIntervalMs',
    type: 'duration',
    default: '1d',
    min: 0,
    dynamic: true,
    doc: "How often a leader checks that the store has all its partition's objects. 0 turns that off.",
  },
  {
    key: 'remote.log.manager.task.interval.ms',
    field: 'taskIntervalMs',
    type: 'duration',
    default: '1s',
    min: 1,
    max: INT32_MAX,
    dynamic: true,
    doc: 'How often a broker looks for records to upload.',
  },
  {
    key: 'remote.log.manager.copier.thread.pool.size',
    field: 'concurrentUploads',
    type: 'int',
    default: '4',
    followsMemory: true,
    min: 1,
    max: 1024,
    dynamic: true,
    doc: 'Number of objects that a broker uploads at once.',
  },
  {
    key: 'remote.log.manager.copy.max.bytes.per.second',
    field: 'uploadBytesPerSecond',
    type: 'bytes',
    default: '9007199254740991',
    min: 1,
    dynamic: true,
    doc: 'Bytes per second that a broker uploads to the remote tier.',
  },
  {
    key: 'remote.log.manager.fetch.max.bytes.per.second',
    field: 'downloadBytesPerSecond',
    type: 'bytes',
    default: '9007199254740991',
    min: 1,
    dynamic: true,
    doc: 'Bytes per second that a broker downloads for readers.',
  },
  {
    key: 'flotilla.backup.interval.ms',
    field: 'backupIntervalMs',
    type: 'duration',
    default: '0',
    min: 0,
    max: INT32_MAX,
    dynamic: true,
    doc: 'The store has a backup of everything that is older than this. 0 turns backups off.',
  },
  {
    key: 'flotilla.log.backup.enable',
    field: 'topic.isBackedUp',
    type: 'boolean',
    default: 'true',
    dynamic: true,
    doc: "Whether backups have a topic's records. If not, a restore creates the topic empty. Flotilla's own topics are always backed up.",
  },
  {
    key: 'flotilla.backup.keep',
    type: 'list',
    default: '',
    dynamic: true,
    doc: 'Which backups stay longer than flotilla.remote.delete.delay.ms, as rules of the form EVERY:FOR. 1d:14d,1w:90d keeps one of each day for 14 days, and one of each week for 90 days.',
  },
  {
    key: 'flotilla.log.remote.storage.enable',
    field: 'tiering.isEnabled',
    type: 'boolean',
    default: 'false',
    dynamic: true,
    doc: 'Whether old records move to the store. Compacted topics stay on the disks.',
  },
  {
    key: 'flotilla.log.remote.copy.disable',
    field: 'tiering.isCopyDisabled',
    type: 'boolean',
    default: 'false',
    dynamic: true,
    doc: 'Whether no more records move to the store. Those that are there stay readable.',
  },
  {
    key: 'flotilla.log.remote.delete.on.disable',
    field: 'tiering.deletesOnDisable',
    type: 'boolean',
    default: 'false',
    dynamic: true,
    doc: 'Whether the records that are only in the store are deleted when a topic sets remote.storage.enable=false.',
  },
  {
    key: 'log.local.retention.ms',
    field: 'tiering.localRetentionMs',
    type: 'duration',
    default: '-2',
    min: -2,
    dynamic: true,
    doc: 'How long the disks keep records that are in the store. -2 means retention.ms, and -1 no limit.',
  },
  {
    key: 'log.local.retention.bytes',
    field: 'tiering.localRetentionBytes',
    type: 'bytes',
    default: '-2',
    min: -2,
    dynamic: true,
    doc: 'Bytes per partition that the disks keep of records that are in the store. -2 means retention.bytes, and -1 no limit.',
  },
  {
    key: 'log.remote.copy.lag.ms',
    field: 'tiering.copyLagMs',
    type: 'duration',
    default: '0',
    min: -1,
    dynamic: true,
    doc: 'Age at which a segment is uploaded, if backups are off. 0 means at once, and -1 local.retention.ms.',
  },
  {
    key: 'log.remote.copy.lag.bytes',
    field: 'tiering.copyLagBytes',
    type: 'bytes',
    default: '-1',
    min: -1,
    dynamic: true,
    doc: 'Bytes of newer records after which a segment is uploaded, if backups are off. 0 means at once, and -1 local.retention.bytes.',
  },
] as const satisfies readonly ConfigKey[];

/** The topic settings for tiered storage, each with the broker setting that is its default. Part of the table in topic-keys.ts. */
export const tieringKeys = [
  { broker: 'flotilla.log.remote.storage.enable', key: 'remote.storage.enable', type: 'boolean' },
  { broker: 'flotilla.log.remote.copy.disable', key: 'remote.log.copy.disable', type: 'boolean' },
  { broker: 'flotilla.log.remote.delete.on.disable', key: 'remote.log.delete.on.disable', type: 'boolean' },
  { broker: 'log.local.retention.ms', key: 'local.retention.ms', type: 'duration', min: -2 },
  { broker: 'log.local.retention.bytes', key: 'local.retention.bytes', type: 'bytes', min: -2 },
  { broker: 'log.remote.copy.lag.ms', key: 'remote.copy.lag.ms', type: 'duration', min: -1 },
  { broker: 'log.remote.copy.lag.bytes', key: 'remote.copy.lag.bytes', type: 'bytes', min: -1 },
] as const;

/** A topic's settings for tiered storage. A negative local limit means that only the limit of the whole log applies. */
export interface TieringConfig {
  /** remote.storage.enable */
  readonly isEnabled: boolean;
  /**
   * True if the topic itself sets remote.storage.enable=false. Only this explicit setting can cause records in the store to be deleted. A
   * default cannot, because brokers may have different defaults.
   */
  readonly isTurnedOff: boolean;
  /** True if no more records are uploaded (remote.log.copy.disable). */
  readonly isCopyDisabled: boolean;
  /** Whether turning tiering off deletes the records that are only in the store (remote.log.delete.on.disable). */
  readonly deletesOnDisable: boolean;
  readonly localRetentionMs: number;
  readonly localRetentionBytes: number;
  readonly copyLagMs: number;
  readonly copyLagBytes: number;
}

/** Returns the URL in its normal form. Throws INVALID_CONFIG. */
export function storeUrlOf(given: string | undefined): string | undefined {
  return given === undefined ? undefined : parseStoreUrl(given, 'flotilla.remote.storage.url').url;
}

function parseAdoptedCluster(given: string): string {
  const id = given.toLowerCase();
  if (isUuid(id)) return id;
  const advice = 'Give the 32 hex digits that `flotilla backup list` shows.';
  throw new FlotillaError(
    'INVALID_CONFIG',
    `${quoted(given)} in flotilla.remote.storage.adopted.clusters is not a cluster's id. ${advice}`,
  );
}

/** A broker's settings for tiered storage and backups. Sizes are in bytes and times in milliseconds. */
export type RemoteConfig = ReturnType<typeof remoteConfig>;

export function remoteConfig(parsed: ParsedSettings) {
  const read = readerOf(remoteKeys, parsed);
  return {
    ...fieldsOf(remoteKeys, parsed),
    /** Without a slash at its end. Undefined if the broker has no store. */
    url: storeUrlOf(read('flotilla.remote.storage.url')),
    adoptedClusters: read('flotilla.remote.storage.adopted.clusters').map(parseAdoptedCluster),
    keepRules: parseKeepRules(read('flotilla.backup.keep')),
  };
}

export function defaultTiering(parsed: ParsedSettings): TieringConfig {
  return { ...fieldsOf(remoteKeys, parsed, 'tiering.'), isTurnedOff: false };
}

/** Applies a topic's tiering settings to the defaults. `value` returns undefined for a key that the topic does not set. */
export function topicTiering(value: (key: (typeof tieringKeys)[number]['key']) => ConfigValue, defaults: TieringConfig): TieringConfig {
  return {
    isEnabled: (value('remote.storage.enable') ?? defaults.isEnabled) === true,
    isTurnedOff: value('remote.storage.enable') === false,
    isCopyDisabled: (value('remote.log.copy.disable') ?? defaults.isCopyDisabled) === true,
    deletesOnDisable: (value('remote.log.delete.on.disable') ?? defaults.deletesOnDisable) === true,
    localRetentionMs: Number(value('local.retention.ms') ?? defaults.localRetentionMs),
    localRetentionBytes: Number(value('local.retention.bytes') ?? defaults.localRetentionBytes),
    copyLagMs: Number(value('remote.copy.lag.ms') ?? defaults.copyLagMs),
    copyLagBytes: Number(value('remote.copy.lag.bytes') ?? defaults.copyLagBytes),
  };
}
