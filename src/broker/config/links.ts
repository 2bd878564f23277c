/**
 * The settings of a cluster link, which copies topics from another cluster. They use Confluent's keys where Confluent has them. The
 * settings of the connection itself are in src/kafka/client.
 */
import { FlotillaError } from '../../base/errors.ts';
import { quoted } from '../../base/format-value.ts';
import type { Acl } from '../../security/acl.ts';
import { parseAclFilters } from './acl-filters.ts';
import { MAX_REPLICAS } from './keys.ts';
import { type NameFilter, parseNameFilter } from './name-filter.ts';
import { type ConfigKey, parseOwnValue } from './value.ts';
import { isVendorTopic } from './vendor-topics.ts';

const flag = (on: boolean) => ({ type: 'boolean', default: String(on), dynamic: true }) as const;
const interval = (text: string) => ({ type: 'duration', default: text, min: 100, max: 86_400_000, dynamic: true }) as const;
const text = (fallback?: string) => ({ type: 'string', default: fallback, dynamic: true }) as const;

export const linkKeys = [
  { key: 'auto.create.mirror.topics.enable', ...flag(true), doc: 'Whether the link creates a mirror for each new topic of the source.' },
  {
    key: 'auto.create.mirror.topics.filters',
    ...text('*'),
    doc: "The topics to copy, as a filter. It does not remove mirrors that exist. If it is not set, the topics that the source's own brokers and agents write are left out.",
  },
  { key: 'cluster.link.prefix', ...text(), doc: "Text before each mirror's name. ACLs and schemas are then not copied. It cannot change." },
  { key: 'cluster.link.paused', ...flag(false), doc: 'Whether the link leaves its source alone.' },
  { key: 'metadata.max.age.ms', ...interval('5s'), doc: 'How often the link looks for new topics and partitions.' },
  { key: 'topic.config.sync.ms', ...interval('30s'), doc: "How often it copies the topics' settings." },
  { key: 'topic.config.sync.exclude', type: 'list', default: '', dynamic: true, doc: 'Topic keys that are set here, and not copied.' },
  { key: 'consumer.offset.sync.enable', ...flag(true), doc: "Whether it copies groups' offsets and the state of queues." },
  { key: 'consumer.offset.sync.ms', ...interval('5s'), doc: 'How often it copies them.' },
  { key: 'consumer.offset.group.filters', ...text('*'), doc: 'The groups to copy, as a filter.' },
  { key: 'acl.sync.enable', ...flag(true), doc: 'Whether it copies ACLs.' },
  { key: 'acl.sync.ms', ...interval('30s'), doc: 'How often it copies them.' },
  { key: 'acl.filters', ...text(), doc: "The ACLs to copy, as Confluent's JSON. Without it, all are copied." },
  {
    key: 'mirror.replication.factor',
    type: 'int',
    default: undefined,
    min: 1,
    max: MAX_REPLICAS,
    dynamic: true,
    doc: 'The replicas of a new mirror. Without it, a mirror gets as many as its source, three instead of two, and at least default.replication.factor.',
  },
  {
    key: 'mirror.log.start.sync.enable',
    ...flag(true),
    doc: "Whether a mirror deletes records when its source does. If false, it has a retention of its own, which is at least the source's unless you set it on the mirror.",
  },
  {
    key: 'link.max.bytes.per.second',
    type: 'bytes',
    default: undefined,
    min: 1024,
    dynamic: true,
    doc: 'The most that all brokers together fetch. Each gets a share by the partitions that it leads.',
  },
  { key: 'link.max.lag.ms', ...interval('1m'), doc: 'Health warns about a mirror that is further behind.' },
  { key: 'link.promote.quiet.ms', ...interval('5s'), max: 60_000, doc: 'How long the source must get no writes before a promotion.' },
] as const satisfies readonly ConfigKey[];

type LinkKey = (typeof linkKeys)[number]['key'];

const rows = new Map<string, ConfigKey>(linkKeys.map((row) => [row.key, row]));

/** The topic settings that a link never copies, because they would change how this cluster keeps its replicas. */
export const REPLICA_KEYS = /^(?:min\.insync\.replicas|unclean\.leader\.election\.enable|.*\.throttled\.replicas|.*leader.*racks?)$/;
const RETENTION_KEYS = /^retention\./;
/**
 * The topic settings for tiering and backups, which are copied only when the mirror is created. Each cluster has its own disks and bucket.
 */
export const TIERING_KEYS = /^(?:remote|local\.retention|flotilla\.backup)\./;

/** What a cluster link copies from its source cluster, and how often it checks for changes. */
export interface LinkSettings {
  readonly createsTopics: boolean;
  readonly topics: NameFilter;
  /** True for the default filter, which leaves out the topics that the source's own brokers and agents write. */
  readonly skipsVendorTopics: boolean;
  /** The text that is put before a source topic's name to name its mirror. */
  readonly prefix: string;
  readonly isPaused: boolean;
  readonly topicsIntervalMs: number;
  readonly configsIntervalMs: number;
  /** Whether the link keeps copying this topic setting from the source topic to the mirror. */
  readonly copiesKey: (key: string) => boolean;
  /** The topic settings that the operator has told the link to leave alone. */
  readonly excludedKeys: readonly string[];
  readonly copiesGroups: boolean;
  readonly groupsIntervalMs: number;
  readonly groups: NameFilter;
  /** The `groups` filter as text, to send to a source cluster that filters the groups itself. */
  readonly groupFilter: string;
  readonly copiesAcls: boolean;
  readonly aclsIntervalMs: number;
  readonly acls: (acl: Acl) => boolean;
  readonly replicas: number | undefined;
  readonly followsStart: boolean;
  /** The limit on the link's fetch rate. Infinity if there is none. */
  readonly bytesPerSecond: number;
  readonly maxLagMs: number;
  readonly quietMs: number;
  /** The remaining settings, which configure the connection to the source. They include secrets. */
  readonly connection: ReadonlyMap<string, string>;
}

/** The name of a config provider. It is the user's own word, and so the only part of a key that may have capital letters. */
const PROVIDER_KEY = /^(config\.providers\.)([\w-]+)(\..+)$/i;

/**
 * Refuses a key of a link that has capital letters. Text without a dot is left to the check for unknown keys, which finds the nearest one.
 * @throws INVALID_CONFIG.
 */
export function checkKeyCase(key: string): void {
  if (!/^[\w-]+(?:\.[\w-]+)+$/.test(key)) return;
  const [, before = key, provider = '', after = ''] = PROVIDER_KEY.exec(key) ?? [];
  const spelling = before.toLowerCase() + provider + after.toLowerCase();
  if (spelling !== key)
    throw new FlotillaError('INVALID_CONFIG', `A link has no key ${quoted(key)}. Keys are in lower case: ${quoted(spelling)}.`);
}

const parsed = new WeakMap<ReadonlyMap<string, string>, LinkSettings>();

/** Parses a link's settings. The result is cached, so the same map gives the same object. @throws INVALID_CONFIG. */
export function linkSettingsOf({ configs }: { readonly configs: ReadonlyMap<string, string> }): LinkSettings {
  return parsed.getOrInsertComputed(configs, () => parse(configs));
}

function parse(configs: ReadonlyMap<string, string>): LinkSettings {
  const value = <T>(key: LinkKey) => {
    const row = rows.get(key) as ConfigKey;
    const given = configs.get(key) ?? row.default;
    return (given === undefined ? undefined : parseOwnValue(row, given)) as T;
  };
  const isOn = (key: LinkKey) => value<boolean>(key);
  const filter = (key: LinkKey) => parseNameFilter(key, value<string | undefined>(key) ?? '');
  const prefix = value<string | undefined>('cluster.link.prefix') ?? '';
  if (!/^(?!__)[\w.-]{0,64}$/.test(prefix))
    throw new FlotillaError('INVALID_CONFIG', 'cluster.link.prefix takes up to 64 letters, digits, ".", "_" and "-", but no "__" first.');
  const followsStart = isOn('mirror.log.start.sync.enable');
  const excluded = value<readonly string[]>('topic.config.sync.exclude');
  const ownKeys = [REPLICA_KEYS, TIERING_KEYS, ...(followsStart ? [] : [RETENTION_KEYS])];
  const topics = filter('auto.create.mirror.topics.filters');
  const skipsVendorTopics = !configs.has('auto.create.mirror.topics.filters');
  return {
    createsTopics: isOn('auto.create.mirror.topics.enable'),
    topics: skipsVendorTopics ? Object.assign((name: string) => !isVendorTopic(name), { unmatched: topics.unmatched }) : topics,
    skipsVendorTopics,
    prefix,
    isPaused: isOn('cluster.link.paused'),
    topicsIntervalMs: value('metadata.max.age.ms'),
    configsIntervalMs: value('topic.config.sync.ms'),
    copiesKey: (key) => !ownKeys.some((keys) => keys.test(key)) && !excluded.includes(key),
    excludedKeys: excluded,
    copiesGroups: isOn('consumer.offset.sync.enable'),
    groupsIntervalMs: value('consumer.offset.sync.ms'),
    groups: filter('consumer.offset.group.filters'),
    groupFilter: value<string | undefined>('consumer.offset.group.filters') ?? '',
    copiesAcls: isOn('acl.sync.enable') && prefix === '',
    aclsIntervalMs: value('acl.sync.ms'),
    acls: parseAclFilters(value('acl.filters')),
    replicas: value('mirror.replication.factor'),
    followsStart,
    bytesPerSecond: value<number | undefined>('link.max.bytes.per.second') ?? Number.POSITIVE_INFINITY,
    maxLagMs: value('link.max.lag.ms'),
    quietMs: value('link.promote.quiet.ms'),
    connection: new Map([...configs].filter(([key]) => !rows.has(key))),
  };
}
