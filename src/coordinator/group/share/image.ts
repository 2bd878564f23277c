/**
 * Share groups as their coordinator knows them: only the members and their topics. What a group has done with the records is in the logs of
 * the topics' partitions (ADR 33).
 */

import { must } from '../../../base/assert.ts';
import { PersistentMap } from '../../../metadata/persistent-map.ts';
import type { ByteReader, ByteWriter } from '../../../rsm/codec.ts';
import { array, boolean, map, names, type RecordOf, record, string, struct, type ValueOf, varint } from '../../../rsm/layout.ts';

const shareMember = struct({
  memberId: string,
  clientId: string,
  /** The member's address, for display. */
  host: string,
  /** The member's rack. Empty if it reported none. */
  rack: string,
  /** The names of the subscribed topics, sorted. */
  topics: names,
  /** True for a worker of the SDK. It takes records from all partitions, and needs no assignment. */
  takesAll: boolean,
  /** The group's epoch when the member joined. */
  joinEpoch: varint,
});
export type ShareMember = ValueOf<typeof shareMember>;

export interface ShareGroup {
  readonly groupId: string;
  /** The group epoch, which rises when members or subscriptions change. */
  readonly epoch: number;
  /** The names of the topics on which the group may have a position, sorted. */
  readonly topics: readonly string[];
  readonly members: PersistentMap<string, ShareMember>;
  /** Since when each of the group's queues has had no worker. Undefined if none is known to be idle. */
  readonly idleSince?: IdleTimes;
}

/** By topic: since when the group has had no worker there, in milliseconds since the epoch. See idle-queues.ts. */
export type IdleTimes = ReadonlyMap<string, number>;

/** The key in {@link IdleTimes} of a group that has no topic. */
export const NO_TOPIC = '';

/** The keys that the {@link IdleTimes} of a group with these topics may have. */
export function queueKeysOf(topics: readonly string[]): readonly string[] {
  return topics.length > 0 ? topics : [NO_TOPIC];
}

export type ShareGroups = PersistentMap<string, ShareGroup>;

const groupDetails = struct({ groupId: string, epoch: varint, topics: names });
const shareMembers = array(shareMember);
const idleTimes = map(string, varint);

export const shareRecords = {
  /** Also drops the idle times of the topics that it lacks. */
  shareGroup: record(18, groupDetails.fields),
  /** Also drops the idle times of the member's topics. */
  shareMember: record(19, { groupId: string, member: shareMember }),
  shareMemberRemoved: record(20, { groupId: string, memberId: string }),
  shareGroupRemoved: record(21, { groupId: string }),
  /** Replaces all of the group's idle times. */
  shareIdle: record(60, { groupId: string, idleSince: idleTimes }),
};

/** A record in the coordinator's log that changes a share group or one of its members. */
export type ShareRecord = RecordOf<typeof shareRecords>;

/** Applies one record to the share groups, and returns the result, or undefined if no group is left. */
export function applyShareRecord(before: ShareGroups | undefined, record: ShareRecord): ShareGroups | undefined {
  const groups = before ?? PersistentMap.empty();
  const { groupId } = record;
  if (record.type === 'shareGroupRemoved') return groups.size > Number(groups.has(groupId)) ? groups.without(groupId) : undefined;
  if (record.type === 'shareGroup') {
    const { epoch, topics } = record;
    const known = groups.get(groupId);
    const group = { groupId, epoch, topics, members: known?.members ?? PersistentMap.empty<string, ShareMember>() };
    const stillIdle = [...(known?.idleSince ?? [])].filter(([topic]) => queueKeysOf(topics).includes(topic));
    return groups.with(groupId, withIdleTimes(group, stillIdle));
  }
  // Ignore a `shareIdle` record for a missing group. Releases at feature level 12 lost their share groups whenever they applied a
  // transaction's record, so a replica may not have the group.
  if (record.type === 'shareIdle' && !groups.has(groupId)) return before;
  const group = must(groups.get(groupId), "the record's group exists", groupId);
  if (record.type === 'shareIdle') return groups.with(groupId, withIdleTimes(group, [...record.idleSince]));
  if (record.type === 'shareMemberRemoved') return groups.with(groupId, { ...group, members: group.members.without(record.memberId) });
  const { member } = record;
  const stillIdle = [...(group.idleSince ?? [])].filter(([topic]) => topic !== NO_TOPIC && !member.topics.includes(topic));
  return groups.with(groupId, withIdleTimes({ ...group, members: group.members.with(member.memberId, member) }, stillIdle));
}

function withIdleTimes({ idleSince: _replaced, ...group }: ShareGroup, times: readonly (readonly [string, number])[]): ShareGroup {
  return times.length === 0 ? group : { ...group, idleSince: new Map(times) };
}

export function writeShareGroups(w: ByteWriter, groups: ShareGroups = PersistentMap.empty()): void {
  w.varint(groups.size);
  for (const group of groups.valuesByKey()) {
    groupDetails.write(w, group);
    shareMembers.write(w, [...group.members.valuesByKey()]);
    idleTimes.write(w, group.idleSince ?? new Map());
  }
}

/** Decodes the share groups of a checkpoint. Returns undefined if there are none. */
export function readShareGroups(r: ByteReader, hasIdleTimes: boolean): ShareGroups | undefined {
  const groups = Array.from({ length: r.count(4) }, () => {
    const details = groupDetails.read(r);
    const members = PersistentMap.from(shareMembers.read(r).map((member) => [member.memberId, member]));
    return withIdleTimes({ ...details, members }, hasIdleTimes ? [...idleTimes.read(r)] : []);
  });
  return groups.length === 0 ? undefined : PersistentMap.from(groups.map((group) => [group.groupId, group]));
}
