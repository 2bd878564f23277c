/**
 * Share groups as their coordinator knows them: only the members and their topics. What a group has done with the records is in the logs of
 * the topics' partitions (ADR 33). state/records.ts and state/checkpoint.ts specify the encoding.
 */

import { must } from '../../../base/assert.ts';
import { PersistentMap } from '../../../metadata/persistent-map.ts';
import type { BodyCodecs, ByteReader, ByteWriter } from '../../../rsm/codec.ts';
import { readNames, writeNames } from '../state/names.ts';

export interface ShareMember {
  readonly memberId: string;
  readonly clientId: string;
  /** The member's address, for display. */
  readonly host: string;
  /** The member's rack. Empty if it reported none. */
  readonly rack: string;
  /** The names of the subscribed topics, sorted. */
  readonly topics: readonly string[];
  /** True for a worker of the SDK. It takes records from all partitions, and needs no assignment. */
  readonly takesAll: boolean;
  /** The group's epoch when the member joined. */
  readonly joinEpoch: number;
}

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

/** A share group without its members. */
type ShareGroupDetails = Pick<ShareGroup, 'groupId' | 'epoch' | 'topics'>;

/** A record in the coordinator's log that changes a share group or one of its members. */
export type ShareRecord =
  | ({ readonly type: 'shareGroup' } & ShareGroupDetails)
  | { readonly type: 'shareMember'; readonly groupId: string; readonly member: ShareMember }
  | { readonly type: 'shareMemberRemoved'; readonly groupId: string; readonly memberId: string }
  | { readonly type: 'shareGroupRemoved'; readonly groupId: string }
  | { readonly type: 'shareIdle'; readonly groupId: string; readonly idleSince: IdleTimes };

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

export const shareBodies: BodyCodecs<ShareRecord> = {
  shareGroup: { number: 18, write: writeGroup, read: (r) => ({ type: 'shareGroup', ...readGroup(r) }) },
  shareMember: {
    number: 19,
    write: (w, r) => writeMember(w.string(r.groupId), r.member),
    read: (r) => ({ type: 'shareMember', groupId: r.string(), member: readMember(r) }),
  },
  shareMemberRemoved: {
    number: 20,
    write: (w, r) => w.string(r.groupId).string(r.memberId),
    read: (r) => ({ type: 'shareMemberRemoved', groupId: r.string(), memberId: r.string() }),
  },
  shareGroupRemoved: {
    number: 21,
    write: (w, r) => w.string(r.groupId),
    read: (r) => ({ type: 'shareGroupRemoved', groupId: r.string() }),
  },
  shareIdle: {
    number: 60,
    write: (w, r) => writeIdleTimes(w.string(r.groupId), r.idleSince),
    read: (r) => ({ type: 'shareIdle', groupId: r.string(), idleSince: new Map(readIdleTimes(r)) }),
  },
};

export function writeShareGroups(w: ByteWriter, groups: ShareGroups = PersistentMap.empty()): void {
  w.varint(groups.size);
  for (const group of groups.valuesByKey()) {
    writeGroup(w, group).varint(group.members.size);
    for (const member of group.members.valuesByKey()) writeMember(w, member);
    writeIdleTimes(w, group.idleSince ?? new Map());
  }
}

/** Decodes the share groups of a checkpoint. Returns undefined if there are none. */
export function readShareGroups(r: ByteReader, hasIdleTimes: boolean): ShareGroups | undefined {
  const readMembers = () => Array.from({ length: r.count(7) }, () => readMember(r)).map((member) => [member.memberId, member] as const);
  const groups = Array.from({ length: r.count(4) }, () => {
    const group = { ...readGroup(r), members: PersistentMap.from(readMembers()) };
    return hasIdleTimes ? withIdleTimes(group, readIdleTimes(r)) : group;
  });
  return groups.length === 0 ? undefined : PersistentMap.from(groups.map((group) => [group.groupId, group]));
}

function writeGroup(w: ByteWriter, { groupId, epoch, topics }: ShareGroupDetails): ByteWriter {
  return writeNames(w.string(groupId).varint(epoch), topics);
}

function readGroup(r: ByteReader): ShareGroupDetails {
  return { groupId: r.string(), epoch: r.varint(), topics: readNames(r) };
}

function writeIdleTimes(w: ByteWriter, times: IdleTimes): void {
  w.varint(times.size);
  for (const [topic, sinceMs] of [...times].sort(([a], [b]) => (a < b ? -1 : 1))) w.string(topic).varint(sinceMs);
}

function readIdleTimes(r: ByteReader): (readonly [string, number])[] {
  return Array.from({ length: r.count(2) }, () => [r.string(), r.varint()] as const);
}

function writeMember(w: ByteWriter, { memberId, clientId, host, rack, topics, takesAll, joinEpoch }: ShareMember): void {
  writeNames(w.string(memberId).string(clientId).string(host).string(rack), topics).u8(Number(takesAll)).varint(joinEpoch);
}

function readMember(r: ByteReader): ShareMember {
  const memberId = r.string();
  const clientId = r.string();
  const host = r.string();
  const rack = r.string();
  return { memberId, clientId, host, rack, topics: readNames(r), takesAll: r.u8() !== 0, joinEpoch: r.varint() };
}
