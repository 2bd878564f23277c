/** The settings of streams groups, which Kafka Streams uses with group.protocol=streams. Part of the table in keys.ts. */

import { type BoundedSetting, boundedKeys, boundedValues } from './bounded-keys.ts';
import { fieldsOf, type ParsedSettings, readerOf } from './fields.ts';
import type { ConfigKey } from './value.ts';
import { INT32_MAX } from './value.ts';

export const streamsGroupKeys = [
  ...boundedKeys('streams', 'session.timeout.ms', {
    type: 'duration',
    default: '45s',
    min: 1,
    doc: 'How long a member of a streams group may send no heartbeat before it is removed, and its tasks move.',
  }),
  ...boundedKeys('streams', 'heartbeat.interval.ms', {
    type: 'duration',
    default: '5s',
    min: 1,
    doc: 'How often the members of a streams group send heartbeats. The interval is capped at a third of the session timeout.',
  }),
  ...boundedKeys('streams', 'assignment.interval.ms', {
    type: 'duration',
    default: '1s',
    min: 0,
    doc: 'Minimum time between two assignments of a streams group.',
  }),
  {
    key: 'group.streams.initial.rebalance.delay.ms',
    type: 'duration',
    default: '3s',
    min: 0,
    max: INT32_MAX,
    isBound: false,
    dynamic: true,
    doc: 'How long an empty streams group waits for more members before it assigns tasks.',
  },
  {
    key: 'group.streams.num.standby.replicas',
    type: 'int',
    default: '0',
    min: 0,
    max: INT32_MAX,
    dynamic: true,
    doc: "Number of standby tasks for each task with state in a streams group. Each needs another instance. The application's own num.standby.replicas has no effect there.",
  },
  {
    key: 'group.streams.max.standby.replicas',
    type: 'int',
    default: String(INT32_MAX),
    min: 0,
    max: INT32_MAX,
    dynamic: true,
    doc: 'The most streams.num.standby.replicas that a group may choose.',
  },
  {
    key: 'group.streams.max.size',
    field: 'streams.maxMembers',
    type: 'int',
    default: '20000',
    min: 1,
    max: 20_000,
    isBound: true,
    dynamic: true,
    doc: 'Maximum number of members in a streams group. Each stream thread is a member.',
  },
] as const satisfies readonly ConfigKey[];

/** The settings that a group may choose, without their prefix `streams.`. */
export const streamsNames = [
  'assignment.interval.ms',
  'heartbeat.interval.ms',
  'initial.rebalance.delay.ms',
  'num.standby.replicas',
  'session.timeout.ms',
] as const;
/** The name of a setting that a streams group may choose, without its prefix `streams.`. */
export type StreamsName = (typeof streamsNames)[number];

export type StreamsGroupConfig = ReturnType<typeof streamsGroupConfig>;

export function streamsGroupConfig(parsed: ParsedSettings) {
  const read = readerOf(streamsGroupKeys, parsed);
  /** The default, minimum and maximum of each setting that a group may override. */
  const bounded: Readonly<Record<StreamsName, BoundedSetting>> = {
    'assignment.interval.ms': boundedValues('streams', 'assignment.interval.ms', parsed),
    'heartbeat.interval.ms': boundedValues('streams', 'heartbeat.interval.ms', parsed),
    'initial.rebalance.delay.ms': { standard: read('group.streams.initial.rebalance.delay.ms'), min: 0, max: INT32_MAX },
    'num.standby.replicas': {
      standard: read('group.streams.num.standby.replicas'),
      min: 0,
      max: read('group.streams.max.standby.replicas'),
    },
    'session.timeout.ms': boundedValues('streams', 'session.timeout.ms', parsed),
  };
  return { ...fieldsOf(streamsGroupKeys, parsed, 'streams.'), bounded };
}
