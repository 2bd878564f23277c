/** The settings that pause a queue's group, or limit its concurrency and rate. Part of the table in group-settings.ts. */
import type { ConfigKey, ConfigValue } from './value.ts';

export const limitKeys: readonly ConfigKey[] = [
  {
    key: 'share.max.concurrency',
    type: 'int',
    default: undefined,
    min: 1,
    max: 1_000_000,
    isBound: false,
    dynamic: true,
    doc: 'How many records all workers of the group may hold together, over all its topics. If it is not set, there is no such limit.',
  },
  {
    key: 'share.max.records.per.second',
    type: 'number',
    default: undefined,
    min: 0.00001,
    max: 1_000_000,
    isBound: false,
    dynamic: true,
    doc: 'How many records the group hands out in a second, over all its workers and topics. Retries count too. If it is not set, there is no such limit.',
  },
  {
    key: 'share.paused',
    type: 'boolean',
    default: 'false',
    dynamic: true,
    doc: 'Whether the group hands out no records. Workers can still finish those that they hold.',
  },
];

export interface QueueLimits {
  readonly isPaused: boolean;
  readonly concurrency?: number | undefined;
  readonly recordsPerSecond?: number | undefined;
}

/** Reads a group's limits from its settings. Returns undefined if it has none and is not paused. */
export function queueLimits(value: (key: string) => ConfigValue): QueueLimits | undefined {
  const isPaused = value('share.paused') === true;
  const concurrency = value('share.max.concurrency') as number | undefined;
  const recordsPerSecond = value('share.max.records.per.second') as number | undefined;
  return isPaused || concurrency !== undefined || recordsPerSecond !== undefined ? { isPaused, concurrency, recordsPerSecond } : undefined;
}
