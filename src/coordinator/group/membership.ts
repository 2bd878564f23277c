/** Members come, return, change their minds, let partitions go, and leave: functions of the newest image, run by the runtime on the coordinator. */
import { FlotillaError } from '../../base/errors.ts';
import { PersistentMap } from '../../metadata/persistent-map.ts';
import {
  type ClassicProtocol,
  type Group,
  type GroupDetails,
  type GroupsImage,
  type Member,
  type MemberDetails,
  type Subscription,
  speaksClassic,
} from './image.ts';
import type { PartitionKey } from './partition-key.ts';
import type { GroupRecord } from './records.ts';

/** That of members that speak Flotilla's protocol, as of Kafka's consumers. */
export const CONSUMER = 'consumer';

export interface Join {
  readonly groupId: string;
  readonly member: MemberDetails;
  /** 0: it joins. Otherwise it returns, with the last epoch that it was told. */
  readonly epoch: number;
  /** All that it holds. */
  readonly held: ReadonlySet<PartitionKey>;
  /** Of a member that speaks Kafka's classic protocol. */
  readonly protocols?: readonly ClassicProtocol[] | undefined;
}

export interface JoinInput {
  /** Whether a member has a stream to this coordinator. */
  readonly isConnected: (memberId: string) => boolean;
  readonly maxMembers: number;
}

/** Errors: UNKNOWN_MEMBER_ID, FENCED_MEMBER_EPOCH, FENCED_INSTANCE_ID, UNRELEASED_INSTANCE_ID, GROUP_MAX_SIZE_REACHED. */
export function joinRecords(image: GroupsImage, join: Join, input: JoinInput): GroupRecord[] {
  const group = image.groups.get(join.groupId) ?? newGroup(join.groupId);
  return [...(join.epoch > 0 ? returned(group, join) : joined(group, join, input)), ...classicRecords(join)];
}

function joined(group: Group, { groupId, member, protocols }: Join, { isConnected, maxMembers }: JoinInput): GroupRecord[] {
  const { memberId, instanceId } = member;
  const known = group.members.get(memberId);
  const before = known ?? instanceOf(group, instanceId);
  // In Kafka's classic protocol an instance that ends says nothing, and the next one takes its place.
  const isTwin = before !== undefined && before !== known && protocols === undefined && !speaksClassic(group, before.memberId);
  if (isTwin && isConnected(before.memberId)) {
    throw new FlotillaError(
      'UNRELEASED_INSTANCE_ID',
      `Another member with group.instance.id ${instanceId} (${before.memberId}, ${before.host}) is in group ${groupId}: stop it, or give this one another id.`,
    );
  }
  if (before === undefined && group.members.size >= maxMembers) {
    throw new FlotillaError(
      'GROUP_MAX_SIZE_REACHED',
      `Group ${groupId} has ${group.members.size} members, group.consumer.max.size=${maxMembers}.`,
    );
  }
  const records: GroupRecord[] = [];
  // In the place of one that it is itself, or whose instance it is, nothing is to be assigned anew.
  if (before === undefined || !isSameSubscription(before.subscription, member.subscription)) records.push(raised(group));
  if (before !== undefined && before !== known) records.push({ type: 'memberRemoved', groupId, memberId: before.memberId });
  records.push({ type: 'member', groupId, member });
  if (before !== undefined) {
    records.push({ type: 'target', groupId, memberId, partitions: before.target });
    records.push({ type: 'held', groupId, memberId, epoch: 0, partitions: new Map() });
  }
  return records;
}

function returned(group: Group, { groupId, member, epoch, held }: Join): GroupRecord[] {
  const { memberId } = member;
  const known = findReturning(group, member);
  if (epoch > known.epoch || [...held].some((key) => !known.held.has(key))) {
    throw new FlotillaError(
      'FENCED_MEMBER_EPOCH',
      `Member ${memberId} says that it is at epoch ${epoch}, group ${groupId} has it at ${known.epoch} with other partitions: drop all partitions and join again.`,
    );
  }
  const records: GroupRecord[] = [];
  if (!isSameSubscription(known.subscription, member.subscription)) records.push(raised(group));
  if (!isSameMember(known, member)) records.push({ type: 'member', groupId, member });
  const gone = new Set([...known.held.keys()].filter((key) => !held.has(key)));
  return [...records, ...release(known, groupId, gone)];
}

function classicRecords({ groupId, member, protocols }: Join): GroupRecord[] {
  if (protocols === undefined) return [];
  const { memberId, instanceId, clientId, host, rebalanceTimeoutMs, sessionTimeoutMs } = member;
  const details = { memberId, instanceId, clientId, host, rebalanceTimeoutMs, sessionTimeoutMs, protocols };
  return [
    { type: 'classicGeneration', groupId, leader: '', isOver: false },
    { type: 'classicMember', groupId, member: details },
  ];
}

/** One that was in already. Errors: UNKNOWN_MEMBER_ID, FENCED_INSTANCE_ID. */
export function findReturning(group: Group, { memberId, instanceId }: Pick<MemberDetails, 'memberId' | 'instanceId'>): Member {
  const known = group.members.get(memberId);
  if (known !== undefined) return known;
  const successor = instanceOf(group, instanceId);
  if (successor === undefined) throw unknownMember(group.groupId, memberId);
  throw new FlotillaError(
    'FENCED_INSTANCE_ID',
    `Another member with group.instance.id ${instanceId} (${successor.memberId}, ${successor.host}) took the place of this one in group ${group.groupId}.`,
  );
}

/** Errors: UNKNOWN_MEMBER_ID. */
export function subscribeRecords(image: GroupsImage, groupId: string, memberId: string, subscription: Subscription): GroupRecord[] {
  const { group, member } = findMember(image, groupId, memberId);
  if (isSameSubscription(member.subscription, subscription)) return [];
  return [raised(group), { type: 'member', groupId, member: { ...detailsOf(member), subscription } }];
}

/** The member holds these no more, as far as they are not to be its own by now. Errors: UNKNOWN_MEMBER_ID. */
export function releaseRecords(image: GroupsImage, groupId: string, memberId: string, released: ReadonlySet<PartitionKey>): GroupRecord[] {
  return release(findMember(image, groupId, memberId).member, groupId, released);
}

function release({ memberId, epoch, held, target }: Member, groupId: string, released: ReadonlySet<PartitionKey>): GroupRecord[] {
  const partitions = new Map([...held].filter(([key]) => target.has(key) || !released.has(key)));
  return partitions.size === held.size ? [] : [{ type: 'held', groupId, memberId, epoch, partitions }];
}

/** Of members that are there; none when none is. */
export function removeRecords(image: GroupsImage, groupId: string, memberIds: readonly string[], nowMs: number): GroupRecord[] {
  const group = image.groups.get(groupId);
  const leaving = memberIds.filter((memberId) => group?.members.has(memberId));
  if (group === undefined || leaving.length === 0) return [];
  const isLast = group.members.size === leaving.length;
  const gone = leaving.map((memberId): GroupRecord => ({ type: 'memberRemoved', groupId, memberId }));
  return [...gone, groupRecord(group, { epoch: group.epoch + 1, emptySinceMs: isLast ? nowMs : 0 })];
}

/** Errors: UNKNOWN_MEMBER_ID. */
export function findMember(image: GroupsImage, groupId: string, memberId: string): { readonly group: Group; readonly member: Member } {
  const group = image.groups.get(groupId);
  const member = group?.members.get(memberId);
  if (group === undefined || member === undefined) throw unknownMember(groupId, memberId);
  return { group, member };
}

export function newGroup(groupId: string): Group {
  return {
    groupId,
    protocolType: CONSUMER,
    epoch: 0,
    assignmentEpoch: 0,
    assignor: '',
    metadataIndex: 0,
    emptySinceMs: 0,
    members: PersistentMap.empty(),
    classic: undefined,
    offsets: PersistentMap.empty(),
    pending: PersistentMap.empty(),
  };
}

/** The group, but for its members and offsets, with changes. */
export function groupRecord(group: Group, change: Partial<GroupDetails> = {}): GroupRecord {
  const { members: _members, classic: _classic, offsets: _offsets, pending: _pending, ...said } = group;
  return { type: 'group', ...said, ...change };
}

/** What is to be assigned has changed. */
function raised(group: Group): GroupRecord {
  return groupRecord(group, { protocolType: CONSUMER, epoch: group.epoch + 1, emptySinceMs: 0 });
}

function instanceOf(group: Group, instanceId: string): Member | undefined {
  if (instanceId === '') return undefined;
  return [...group.members.values()].find((member) => member.instanceId === instanceId);
}

function unknownMember(groupId: string, memberId: string): FlotillaError {
  return new FlotillaError('UNKNOWN_MEMBER_ID', `Group ${groupId} has no member ${memberId}: it left, or was removed. Join again.`);
}

function detailsOf({ epoch: _epoch, target: _target, held: _held, ...details }: Member): MemberDetails {
  return details;
}

function isSameMember(known: Member, member: MemberDetails): boolean {
  const { subscription, ...details } = member;
  const same = Object.entries(details).every(([field, value]) => known[field as keyof typeof details] === value);
  return same && isSameSubscription(known.subscription, subscription);
}

function isSameSubscription(a: Subscription, b: Subscription): boolean {
  const sameTopics = a.topics.length === b.topics.length && a.topics.every((topic, at) => topic === b.topics[at]);
  const sameData = a.userData.length === b.userData.length && a.userData.every((byte, at) => byte === b.userData[at]);
  return sameTopics && sameData && a.pattern === b.pattern && a.assignor === b.assignor;
}
