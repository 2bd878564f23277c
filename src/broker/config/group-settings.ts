/** The settings of a single group, which override the broker's. The names, defaults and ranges are those of Kafka 4.3 (GroupConfig). */

import { must } from '../../base/assert.ts';
import { FlotillaError } from '../../base/errors.ts';
import type { GroupConfig } from './groups.ts';
import type { BrokerKey } from './keys.ts';
import { probableName } from './names.ts';
import { limitKeys } from './queue-limits.ts';
import { type BoundedName, boundedNames, type QueueConfig, queueKeys } from './queues.ts';
import { type StreamsGroupConfig, type StreamsName, streamsGroupKeys, streamsNames } from './streams-groups.ts';
import { type ConfigKey, type ConfigValue, INT32_MAX, parseConfigValue } from './value.ts';

/** The limit on a value's length, which bounds the metadata. The longest legitimate value is a topic name. */
const MAX_VALUE_LENGTH = 249;

/** The definition of a setting that a single group can have. */
export interface GroupSettingKey extends ConfigKey {
  /** The broker setting that applies if the group does not set this one. */
  readonly broker?: BrokerKey;
  /** Set if the setting is validated and stored, but has no effect. It holds a sentence that says why. */
  readonly noEffect?: string;
}

const time = (standard: number | undefined, min: number) =>
  ({ type: 'duration', default: standard?.toString(), min, max: INT32_MAX, isBound: false }) as const;
const isOnByDefault = { type: 'boolean', default: 'true', dynamic: true } as const;
const choice = (...values: [string, string]) => ({ type: 'enum', default: values[0], values: values.toSorted(), dynamic: true }) as const;
/** Defines a group setting that defaults to the broker setting with the same name and the prefix `group.`. */
const inherited = (key: `share.${BoundedName}` | `streams.${StreamsName}`): GroupSettingKey => {
  const broker = `group.${key}` as const;
  const row = [...queueKeys, ...streamsGroupKeys].find((each) => each.key === broker);
  return { ...must(row, 'a broker setting', key), key, default: undefined, broker };
};
const ASSIGNMENT_INTERVAL = { ...time(1000, 0), doc: 'Minimum time between two assignments.' };

/** `latest`, `earliest`, or `by_duration:` and an ISO 8601 duration of days, hours, minutes and seconds that is not negative. */
const OFFSET_RESET =
  /^(?:latest|earliest|by_duration:\+?[Pp](?=[\dTt])(?:\d+[Dd])?(?:[Tt](?=\d)(?:\d+[Hh])?(?:\d+[Mm])?(?:\d+(?:[.,]\d{0,9})?[Ss])?)?)$/;

const UNIT_MS: Readonly<Record<string, number>> = { d: 86_400_000, h: 3_600_000, m: 60_000, s: 1000 };

export const groupSettingKeys: readonly GroupSettingKey[] = [
  {
    key: 'consumer.session.timeout.ms',
    ...time(undefined, 1),
    broker: 'group.consumer.session.timeout.ms',
    dynamic: true,
    doc: 'Session timeout of the members that do not request their own. It must be within group.consumer.min.session.timeout.ms and group.consumer.max.session.timeout.ms.',
  },
  {
    key: 'consumer.heartbeat.interval.ms',
    ...time(undefined, 1),
    broker: 'group.consumer.heartbeat.interval.ms',
    dynamic: true,
    doc: "How often members send heartbeats. The interval is capped at a third of the member's session timeout.",
  },
  {
    key: 'consumer.assignment.interval.ms',
    ...ASSIGNMENT_INTERVAL,
    dynamic: true,
    noEffect: 'Partitions are assigned as soon as the group changes, so that none waits for an owner.',
  },
  {
    key: 'share.assignment.interval.ms',
    ...ASSIGNMENT_INTERVAL,
    dynamic: true,
    noEffect: 'Partitions are assigned as soon as the group changes.',
  },
  {
    key: 'share.auto.offset.reset',
    type: 'string',
    default: 'latest',
    dynamic: true,
    doc: "Where a queue starts to read: latest, earliest, or an age such as by_duration:PT12H. If it is not set, the SDK's option `from` decides.",
  },
  inherited('share.delivery.count.limit'),
  inherited('share.heartbeat.interval.ms'),
  {
    key: 'share.isolation.level',
    ...choice('read_committed', 'read_uncommitted'),
    doc: 'With read_uncommitted, which is the default in Kafka, a queue also delivers the records of open and aborted transactions.',
  },
  {
    key: 'share.isolation.level.epoch',
    type: 'int',
    default: undefined,
    min: 0,
    dynamic: true,
    doc: "If it is set, share.isolation.level is deleted with the group. The broker sets it when it stores a worker's `isolation`, and removes it when you set the level yourself.",
  },
  ...limitKeys,
  {
    key: 'share.ordering',
    ...choice('none', 'key'),
    doc: 'With `key`, a queue delivers the records of a key one at a time, in order. A change applies to the records that it has not read yet.',
  },
  inherited('share.partition.max.record.locks'),
  inherited('share.record.lock.duration.ms'),
  { key: 'share.renew.acknowledge.enable', ...isOnByDefault, doc: 'Whether a worker may renew the lock of a record.' },
  {
    key: 'share.retry.backoff.ms',
    ...time(0, 0),
    dynamic: true,
    doc: "How long a record waits for its second delivery, after a release or an expired lock. If it is not set, the records of the SDK's `run` wait 5 s, with jitter.",
  },
  {
    key: 'share.retry.backoff.multiplier',
    type: 'number',
    default: '2',
    min: 1,
    max: 100,
    dynamic: true,
    doc: 'Each further wait is this many times as long.',
  },
  { key: 'share.retry.backoff.max.ms', ...time(3_600_000, 0), dynamic: true, doc: 'The wait grows up to this time.' },
  inherited('share.session.timeout.ms'),
  {
    key: 'errors.deadletterqueue.topic.name',
    type: 'string',
    default: '',
    dynamic: true,
    doc: "The topic that gets a copy of a queue's dead letters. It must set errors.deadletterqueue.group.enable=true, and its name must begin with errors.deadletterqueue.topic.name.prefix.",
  },
  {
    key: 'errors.deadletterqueue.copy.record.enable',
    ...isOnByDefault,
    doc: "Whether a dead letter in that topic has the record's key, value and headers. Otherwise it only says where the record is.",
  },
  ...streamsNames.map((name) => inherited(`streams.${name}`)),
];

const byKey = new Map(groupSettingKeys.map((row) => [row.key, row]));

type Settings = ReadonlyMap<string, string>;

/**
 * Validates a group's settings, and throws INVALID_CONFIG with the correct key or the allowed values. Values that are unchanged from
 * `before` are not checked, because a newer release or other broker settings may have allowed them.
 */
export function validateGroupSettings(
  settings: Settings,
  before: Settings,
  { minSessionTimeoutMs, maxSessionTimeoutMs, streams }: GroupConfig,
  queues: QueueConfig,
): void {
  for (const [key, text] of settings) {
    if (before.get(key) === text) continue;
    const row = byKey.get(key);
    if (row === undefined) {
      const guess = probableName(key.slice(0, MAX_VALUE_LENGTH).replace(/^group\./, ''), [...byKey.keys()]);
      throw invalid(`There is no setting ${key} (of a group).${guess === undefined ? '' : ` Did you mean ${guess}?`}`);
    }
    if (text.length > MAX_VALUE_LENGTH) throw invalid(`The value of ${key} has more than ${MAX_VALUE_LENGTH} characters.`);
    const bounds = key === 'consumer.session.timeout.ms' && { min: minSessionTimeoutMs, max: maxSessionTimeoutMs };
    const name = boundedNames.find((each) => key === `share.${each}`);
    const ofStreams = streamsNames.find((each) => key === `streams.${each}`);
    parseConfigValue({ ...row, ...bounds, ...(name && queues.bounded[name]), ...(ofStreams && streams.bounded[ofStreams]) }, text);
    if (key === 'share.auto.offset.reset' && !OFFSET_RESET.test(text.trim()))
      throw invalid(`${key}=${text} is not valid. Set it to latest, earliest, or a duration like by_duration:PT12H.`);
  }
  for (const kind of ['consumer', 'share', 'streams']) {
    const session = `${kind}.session.timeout.ms`;
    const heartbeat = `${kind}.heartbeat.interval.ms`;
    if ((numberIn(settings, session) ?? Number.POSITIVE_INFINITY) <= (numberIn(settings, heartbeat) ?? 0))
      throw invalid(`${heartbeat} is not less than ${session}, so members would be removed between two heartbeats. Make it smaller.`);
  }
}

/** Applies a group's settings to the broker's. A session timeout stays within the broker's bounds, which may have changed since. */
export function groupConfigWith(config: GroupConfig, settings: Settings | undefined): GroupConfig {
  if (settings === undefined) return config;
  const session = numberIn(settings, 'consumer.session.timeout.ms');
  return {
    ...config,
    heartbeatIntervalMs: numberIn(settings, 'consumer.heartbeat.interval.ms') ?? config.heartbeatIntervalMs,
    ...(session !== undefined && { sessionTimeoutMs: Math.min(Math.max(session, config.minSessionTimeoutMs), config.maxSessionTimeoutMs) }),
  };
}

/** Applies a streams group's overrides to the broker's settings, clamped to the broker's current bounds. Times are in milliseconds. */
export function streamsSettingsWith({ bounded, maxMembers }: StreamsGroupConfig, settings: Settings | undefined) {
  const chosen = (name: StreamsName) => {
    const { standard, min, max } = bounded[name];
    const own = settings && numberIn(settings, `streams.${name}`);
    return own === undefined ? standard : Math.min(Math.max(own, min), max);
  };
  const sessionTimeoutMs = chosen('session.timeout.ms');
  return {
    sessionTimeoutMs,
    heartbeatIntervalMs: Math.min(chosen('heartbeat.interval.ms'), Math.ceil(sessionTimeoutMs / 3)),
    initialDelayMs: chosen('initial.rebalance.delay.ms'),
    assignmentIntervalMs: chosen('assignment.interval.ms'),
    standbys: chosen('num.standby.replicas'),
    maxMembers,
  };
}

/** The value of a setting, or else its own default. A value that only a newer release can read counts as not set. */
export function groupValue(settings: Settings, key: string): ConfigValue {
  const row = must(byKey.get(key), 'a group setting', key);
  return valueIn(settings, key) ?? (row.default ? parseConfigValue(row, row.default) : undefined);
}

/** Converts a value such as `by_duration:PT1H` to milliseconds. Returns undefined for any other text. */
export function durationOfReset(text: string): number | undefined {
  if (!OFFSET_RESET.test(text)) return undefined;
  const parts = [...text.toLowerCase().matchAll(/([\d.,]+)([dhms])/g)];
  return parts.reduce((sum, [, count = '', unit = '']) => sum + Number(count.replace(',', '.')) * (UNIT_MS[unit] ?? 0), 0);
}

function valueIn(settings: Settings, key: string): ConfigValue {
  const row = byKey.get(key);
  const text = settings.get(key);
  try {
    return row === undefined || text === undefined ? undefined : parseConfigValue(row, text);
  } catch {
    return undefined;
  }
}

function numberIn(settings: Settings, key: string): number | undefined {
  return valueIn(settings, key) as number | undefined;
}

function invalid(message: string): FlotillaError {
  return new FlotillaError('INVALID_CONFIG', message);
}

/** The keys of a queue's isolation level, and of the mark that a broker stored it on a worker's behalf. */
export const ISOLATION = 'share.isolation.level';
export const ISOLATION_EPOCH = 'share.isolation.level.epoch';
