/** The settings of groups. As in Kafka, they are independent of the group: they can be set before it exists, and they outlive it. */
import { converted, map, type RecordOf, record, settings, string } from '../rsm/layout.ts';
import { PersistentMap } from './persistent-map.ts';

/** The settings of all groups, by group id. A group without settings has no entry. */
export type GroupConfigs = ReadonlyMap<string, ReadonlyMap<string, string>>;

export const noGroupConfigs: GroupConfigs = PersistentMap.empty();

/** From feature level 9. The record replaces the group's settings. */
export const groupConfigsRecords = { groupConfigs: record(38, { groupId: string, configs: settings }) };
export type GroupConfigsRecord = RecordOf<typeof groupConfigsRecords>;

export function withGroupConfigs(all: GroupConfigs, { groupId, configs }: Omit<GroupConfigsRecord, 'type'>): GroupConfigs {
  const before = PersistentMap.from(all);
  return configs.size === 0 ? before.without(groupId) : before.with(groupId, configs);
}

/** The groups' part of a checkpoint. */
export const storedGroupConfigs = converted(
  map(string, settings),
  (all: GroupConfigs) => all,
  (all) => PersistentMap.from(all),
);
