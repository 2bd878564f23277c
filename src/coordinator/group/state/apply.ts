/**
 * Applies log records to the immutable state of the groups (the image), and returns the next image and what changed. The functions are
 * pure. Unchanged parts are shared.
 */

import { must } from '../../../base/assert.ts';
import { PersistentMap } from '../../../metadata/persistent-map.ts';
import { logAfter } from '../offsets/log.ts';
import { applyTransactionRecord, withoutPending } from '../offsets/pending.ts';
import { applyShareRecord, type ShareRecord } from '../share/image.ts';
import { applyStreamsRecord, withoutStreamsMember } from '../streams/apply.ts';
import type { ClassicGeneration, ClassicMember, CommittedOffset, Group, GroupDetails, GroupsDelta, GroupsImage, Member } from './image.ts';
import { PackedMap } from './packed-map.ts';
import type { PartitionKey } from './partition-key.ts';
import type { GroupRecord, OffsetsLogRecord, TransactionRecord } from './records.ts';

export const noGroups: GroupsImage = { groups: PackedMap.empty(), transactions: PersistentMap.empty(), markers: PersistentMap.empty() };

export const nothingYet: Omit<Group, keyof GroupDetails> = {
  members: PersistentMap.empty(),
  classic: undefined,
  offsets: PersistentMap.empty(),
  pending: PersistentMap.empty(),
};

export function applyGroupRecords(
  image: GroupsImage,
  records: readonly GroupRecord[],
): { readonly state: GroupsImage; readonly delta: GroupsDelta } {
  let state = image;
  const members: { groupId: string; memberId: string }[] = [];
  for (const record of records) {
    for (const member of changedMembers(state, record)) members.push(member);
    const { groups, transactions, markers, shareGroups } = applyRecord(state, record);
    state = { groups, transactions, markers, shareGroups, offsetsLog: logAfter(state.offsetsLog, record, state, groups) };
  }
  return { state, delta: { members } };
}

function changedMembers({ groups }: GroupsImage, record: GroupRecord): GroupsDelta['members'] {
  if (record.type === 'member') return [{ groupId: record.groupId, memberId: record.member.memberId }];
  if (record.type === 'classicGeneration' && record.isOver)
    return Array.from(groups.get(record.groupId)?.members.keys() ?? [], (memberId) => ({ groupId: record.groupId, memberId }));
  if (!('memberId' in record)) return [];
  const { groupId, memberId } = record;
  return groups.get(groupId)?.members.has(memberId) ? [{ groupId, memberId }] : [];
}

function applyRecord(image: GroupsImage, record: GroupRecord): GroupsImage {
  const { groups } = image;
  switch (record.type) {
    case 'pendingOffsets':
    case 'marker':
    case 'markersRemoved':
      return applyTransactionRecord(image, record);
    case 'offsetsLog':
    case 'tombstonesRemoved':
      return image;
    case 'shareGroup':
    case 'shareMember':
    case 'shareMemberRemoved':
    case 'shareGroupRemoved':
    case 'shareIdle':
      return { ...image, shareGroups: applyShareRecord(image.shareGroups, record) };
    case 'groupRemoved':
      return { ...image, groups: groups.without(record.groupId) };
    default:
      return { ...image, groups: groups.with(record.groupId, applyTo(groups.get(record.groupId), record)) };
  }
}

function applyTo(
  group: Group | undefined,
  record: Exclude<GroupRecord, { type: 'groupRemoved' } | TransactionRecord | OffsetsLogRecord | ShareRecord>,
): Group {
  if (record.type === 'group') {
    const { type: _, ...said } = record;
    return { ...(group ?? nothingYet), ...said };
  }
  const known = must(group, "the record's group exists", record.groupId);
  switch (record.type) {
    case 'member': {
      const { member } = record;
      const before = known.members.get(member.memberId);
      const { epoch, target, held } = before ?? { epoch: 0, target: new Set<PartitionKey>(), held: new Map<PartitionKey, number>() };
      const data = before?.assignmentData && { assignmentData: before.assignmentData };
      return { ...known, members: known.members.with(member.memberId, { ...member, epoch, target, held, ...data }) };
    }
    case 'memberRemoved':
      if (known.streams !== undefined) return { ...known, streams: withoutStreamsMember(known.streams, record.memberId) };
      return { ...known, members: known.members.without(record.memberId), classic: withoutClassic(known.classic, record.memberId) };
    case 'target':
      return withMember(known, record.memberId, { target: record.partitions });
    case 'assignmentData':
      return withMember(known, record.memberId, { assignmentData: record.data.length > 0 ? record.data : undefined });
    case 'held':
      return withMember(known, record.memberId, { epoch: record.epoch, held: record.partitions });
    case 'offsets':
      return { ...known, offsets: withOffsets(known.offsets, record), pending: withoutPending(known.pending, record.offsets) };
    case 'offsetsCopied':
      return withCopied(known, record.partitions);
    case 'offsetsRemoved': {
      let { offsets } = known;
      for (const key of record.partitions) offsets = offsets.without(key);
      return { ...known, offsets, pending: withoutPending(known.pending, record.partitions) };
    }
    case 'classicGeneration': {
      const { leader, isOver } = record;
      const classic = { members: PersistentMap.empty<string, ClassicMember>(), ...known.classic, leader, isOver };
      // A generation is marked as over only in a group whose members all use the classic protocol. So drop any KIP-848 state that `members`
      // still has for them.
      return { ...withoutStreams(known), members: isOver ? PersistentMap.empty() : known.members, classic };
    }
    case 'classicMember': {
      const { member } = record;
      const { assignment = new Uint8Array() } = known.classic?.members.get(member.memberId) ?? {};
      return withClassicMember(known, { ...member, assignment });
    }
    case 'classicAssignment': {
      const member = must(known.classic?.members.get(record.memberId), "the assignment's member exists", record.memberId);
      return withClassicMember(known, { ...member, assignment: record.assignment });
    }
    default:
      return { ...known, streams: applyStreamsRecord(known.streams, record) };
  }
}

/** Marks the group's offsets in these partitions as copied from another cluster by a link. */
export function withCopied(group: Group, partitions: Iterable<PartitionKey>): Group {
  let { offsets } = group;
  for (const key of partitions) offsets = offsets.with(key, { ...must(offsets.get(key), 'a copied offset exists', key), isCopied: true });
  return { ...group, offsets };
}

function withoutStreams({ streams: _, ...group }: Group): Group {
  return group;
}

function withClassicMember(group: Group, member: ClassicMember): Group {
  const classic = must(group.classic, 'a classic member belongs to a generation', member.memberId);
  return { ...group, classic: { ...classic, members: classic.members.with(member.memberId, member) } };
}

/** Removes a member from a classic generation. Returns undefined if that was the last member. */
function withoutClassic(classic: ClassicGeneration | undefined, memberId: string): ClassicGeneration | undefined {
  const members = classic?.members.without(memberId);
  return classic === undefined || members === undefined || members.size === 0 ? undefined : { ...classic, members };
}

function withMember(group: Group, memberId: string, change: Partial<Member>): Group {
  const member = must(group.members.get(memberId), "the record's member exists", memberId);
  return { ...group, members: group.members.with(memberId, { ...member, ...change }) };
}

function withOffsets(
  offsets: Group['offsets'],
  { committedAtMs, offsets: committed }: Extract<GroupRecord, { type: 'offsets' }>,
): Group['offsets'] {
  let all = offsets;
  for (const [key, offset] of committed) all = all.with(key, { ...offset, committedAtMs } satisfies CommittedOffset);
  return all;
}
