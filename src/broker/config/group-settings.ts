/** The settings of a single group, which override the broker's. The names, defaults and ranges are those of Kafka 4.3 (GroupConfig). */
import { FlotillaError } from '../../base/errors.ts';
import type { GroupConfig } from './groups.ts';
import type { BrokerKey } from './keys.ts';
import { probableName } from './names.ts';
import { type ConfigKey, parseConfigValue } from './value.ts';

const INT32_MAX = 2_147_483_647;
/** Bounds the metadata. No valid value needs half of this. */
const MAX_VALUE_LENGTH = 100;

export interface GroupSettingKey extends ConfigKey {
  /** The broker setting that applies if the group does not set this one. */
  readonly broker?: BrokerKey;
  /** Set if the setting is only validated and stored. A sentence that says why. */
  readonly noEffect?: string;
}

const SHARE = { dynamic: true, noEffect: 'Flotilla has no share groups.' } as const;
const STREAMS = { dynamic: true, noEffect: 'Flotilla has no streams groups.' } as const;
const time = (standard: number | undefined, min: number) =>
  ({ type: 'duration', default: standard?.toString(), min, max: INT32_MAX, isBound: false }) as const;
const count = (standard: number, min: number) => ({ type: 'int', default: String(standard), min, max: INT32_MAX }) as const;
const ASSIGNMENT_INTERVAL = { ...time(1000, 0), doc: 'Minimum time between two assignments.' };
const HEARTBEAT_INTERVAL = { ...time(5000, 1), doc: 'How often members send heartbeats.' };
const SESSION_TIMEOUT = { ...time(45_000, 1), doc: 'How long a member may send no heartbeat before it is removed.' };

/** `latest`, `earliest`, or `by_duration:` and an ISO 8601 duration of days, hours, minutes and seconds that is not negative. */
const OFFSET_RESET =
  /^(?:latest|earliest|by_duration:\+?[Pp](?=[\dTt])(?:\d+[Dd])?(?:[Tt](?=\d)(?:\d+[Hh])?(?:\d+[Mm])?(?:\d+(?:[.,]\d{0,9})?[Ss])?)?)$/;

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
  { key: 'share.assignment.interval.ms', ...ASSIGNMENT_INTERVAL, ...SHARE },
  { key: 'share.auto.offset.reset', type: 'string', default: 'latest', doc: 'Where a share group starts to read.', ...SHARE },
  { key: 'share.delivery.count.limit', ...count(5, 2), doc: 'Maximum number of deliveries of a record.', ...SHARE },
  { key: 'share.heartbeat.interval.ms', ...HEARTBEAT_INTERVAL, ...SHARE },
  {
    key: 'share.isolation.level',
    type: 'enum',
    default: 'read_uncommitted',
    values: ['read_committed', 'read_uncommitted'],
    doc: 'Whether the records of open and aborted transactions are delivered.',
    ...SHARE,
  },
  { key: 'share.partition.max.record.locks', ...count(2000, 100), doc: 'Maximum number of locked records per partition.', ...SHARE },
  { key: 'share.record.lock.duration.ms', ...time(30_000, 1000), doc: 'How long a delivered record is locked.', ...SHARE },
  {
    key: 'share.renew.acknowledge.enable',
    type: 'enum',
    default: 'true',
    values: ['true', 'false'],
    doc: 'Whether a member may renew the lock of a record.',
    ...SHARE,
  },
  { key: 'share.session.timeout.ms', ...SESSION_TIMEOUT, ...SHARE },
  { key: 'streams.assignment.interval.ms', ...ASSIGNMENT_INTERVAL, ...STREAMS },
  { key: 'streams.heartbeat.interval.ms', ...HEARTBEAT_INTERVAL, ...STREAMS },
  { key: 'streams.initial.rebalance.delay.ms', ...time(3000, 0), doc: 'How long a new group waits for more members.', ...STREAMS },
  { key: 'streams.num.standby.replicas', ...count(0, 0), doc: 'Number of standby replicas of each task.', ...STREAMS },
  { key: 'streams.session.timeout.ms', ...SESSION_TIMEOUT, ...STREAMS },
];

const byKey = new Map(groupSettingKeys.map((row) => [row.key, row]));

type Settings = ReadonlyMap<string, string>;

/**
 * Throws INVALID_CONFIG, which names the correct key or the allowed values. It does not check the values that are unchanged from `before`,
 * because a newer release or other broker settings may have allowed them.
 */
export function validateGroupSettings(
  settings: Settings,
  before: Settings,
  { minSessionTimeoutMs, maxSessionTimeoutMs }: GroupConfig,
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
    parseConfigValue({ ...row, ...bounds }, text);
    if (key === 'share.auto.offset.reset' && !OFFSET_RESET.test(text.trim()))
      throw invalid(`${key}=${text} is not valid. Set it to latest, earliest, or a duration like by_duration:PT12H.`);
  }
  for (const kind of ['consumer', 'share', 'streams']) {
    const [session, heartbeat] = [`${kind}.session.timeout.ms`, `${kind}.heartbeat.interval.ms`];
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

/** Returns undefined if the key is not set, or has a value that only a newer release can read. */
function numberIn(settings: Settings, key: string): number | undefined {
  const [row, text] = [byKey.get(key), settings.get(key)];
  try {
    return row === undefined || text === undefined ? undefined : (parseConfigValue(row, text) as number);
  } catch {
    return undefined;
  }
}

function invalid(message: string): FlotillaError {
  return new FlotillaError('INVALID_CONFIG', message);
}
