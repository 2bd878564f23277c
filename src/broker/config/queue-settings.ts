/** The settings that apply to one queue: those of its group, and else the broker's. */
import { byIdentity } from '../../base/cache.ts';
import type { Random } from '../../base/environment.ts';
import { MAX_DELIVERIES } from '../../queue/record-table.ts';
import { durationOfReset, groupValue } from './group-settings.ts';
import { type QueueLimits, queueLimits } from './queue-limits.ts';
import type { BoundedName, QueueConfig } from './queues.ts';

const MAX_LOCKS = 100_000;
/** The first retry delay for the SDK's handlers. With the default multiplier and delivery limit, the waits add up to 75 s before jitter. */
const HANDLER_BACKOFF_MS = 5_000;
const MAX_JITTER = 0.5;
/**
 * The number of distinct jitter values for retry delays. It is small, because records with the same delay can be written to the log as one
 * change.
 */
const JITTER_STEPS = 32;

/** The effective settings of one queue. Times are in milliseconds. */
export interface QueueSettings {
  readonly lockMs: number;
  readonly deliveryLimit: number;
  readonly maxLocks: number;
  readonly maxWaiting: number;
  readonly sessionTimeoutMs: number;
  readonly heartbeatIntervalMs: number;
  /**
   * Where a group that has no position yet starts to read. A number means the first record that is at most that many milliseconds old.
   * Undefined if the group does not set it.
   */
  readonly start: 'earliest' | 'latest' | number | undefined;
  readonly isolation: 'read_committed' | 'read_uncommitted';
  readonly mayRenew: boolean;
  readonly isOrdered: boolean;
  /** The group's pause state and its limits on concurrency and rate. Undefined if it is not paused and has no limit. */
  readonly limits: QueueLimits | undefined;
  readonly backoff: { readonly firstMs: number; readonly multiplier: number; readonly maxMs: number };
  /** True if the group sets its first retry delay explicitly, even to 0. */
  readonly hasBackoff: boolean;
  /** The topic that gets copies of dead letters. Empty if there is none. */
  readonly deadLetterTopic: string;
  /** Whether a dead letter has the record's key, value and headers. */
  readonly copiesRecords: boolean;
}

const NO_SETTINGS: ReadonlyMap<string, string> = new Map();

const known = byIdentity((config: QueueConfig) => byIdentity((settings: ReadonlyMap<string, string>) => combineSettings(config, settings)));

/** Whether a setting of a group concerns queues. */
export function isQueueKey(key: string): boolean {
  return /^(?:share|errors)\./.test(key);
}

export function queueEntriesOf(settings: ReadonlyMap<string, string>): [string, string][] {
  return [...settings].filter(([key]) => isQueueKey(key));
}

/** Applies a group's overrides to the broker's queue settings, clamped to the broker's current bounds. The result is cached. */
export function queueSettings(config: QueueConfig, settings = NO_SETTINGS): QueueSettings {
  return known(config)(settings);
}

function combineSettings(config: QueueConfig, settings: ReadonlyMap<string, string>): QueueSettings {
  const value = (key: string) => groupValue(settings, key);
  const within = (name: BoundedName) => {
    const { standard, min, max } = config.bounded[name];
    const chosen = value(`share.${name}`) as number | undefined;
    return chosen === undefined ? standard : Math.min(Math.max(chosen, min), max);
  };
  const sessionTimeoutMs = within('session.timeout.ms');
  const reset = settings.get('share.auto.offset.reset')?.trim();
  return {
    lockMs: within('record.lock.duration.ms'),
    deliveryLimit: Math.min(within('delivery.count.limit'), MAX_DELIVERIES),
    maxLocks: Math.min(within('partition.max.record.locks'), MAX_LOCKS),
    maxWaiting: config.maxWaiting,
    sessionTimeoutMs,
    heartbeatIntervalMs: Math.min(within('heartbeat.interval.ms'), Math.ceil(sessionTimeoutMs / 3)),
    start: reset === undefined || reset === 'earliest' || reset === 'latest' ? reset : durationOfReset(reset),
    isolation: value('share.isolation.level') as QueueSettings['isolation'],
    mayRenew: value('share.renew.acknowledge.enable') === true,
    isOrdered: value('share.ordering') === 'key',
    limits: queueLimits(value),
    backoff: {
      firstMs: value('share.retry.backoff.ms') as number,
      multiplier: value('share.retry.backoff.multiplier') as number,
      maxMs: value('share.retry.backoff.max.ms') as number,
    },
    hasBackoff: settings.has('share.retry.backoff.ms'),
    deadLetterTopic: ((value('errors.deadletterqueue.topic.name') as string | undefined) ?? '').trim(),
    copiesRecords: value('errors.deadletterqueue.copy.record.enable') === true,
  };
}

/**
 * Returns how long a record waits for its retry after delivery number `deliveries` has failed. A `maxMs` below `firstMs` counts as
 * `firstMs`.
 */
export function backoffAfter({ backoff: { firstMs, multiplier, maxMs } }: Pick<QueueSettings, 'backoff'>, deliveries: number): number {
  return firstMs === 0 ? 0 : Math.ceil(Math.min(firstMs * multiplier ** (deliveries - 1), Math.max(firstMs, maxMs)));
}

/**
 * Like {@link backoffAfter}, for a record whose handler in the SDK's `run` has failed. If the group sets no retry delay, such a record gets
 * a default delay with jitter.
 */
export function handlerBackoffAfter(settings: Pick<QueueSettings, 'backoff' | 'hasBackoff'>, deliveries: number, random: Random): number {
  if (settings.hasBackoff) return backoffAfter(settings, deliveries);
  const { multiplier, maxMs } = settings.backoff;
  const jitter = 1 + (MAX_JITTER * (random.uint32() % JITTER_STEPS)) / JITTER_STEPS;
  return Math.ceil(Math.min(HANDLER_BACKOFF_MS * multiplier ** (deliveries - 1) * jitter, maxMs));
}
