/**
 * Committed offsets: functions of the newest image, run by the runtime on the coordinator. That image has everything before the commit in the log, so what is decided on it
 * is what a check at apply would decide: a commit of a member that has let the partition go, or was removed, never counts, however it was delayed (hazard B35).
 */
import { FlotillaError } from '../../base/errors.ts';
import type { TopicId } from '../../base/ids.ts';
import type { TransactionIdentity } from '../../record/marker.ts';
import { subscribedTopics } from './consumer-protocol.ts';
import { type CommittedOffset, type Group, type GroupsImage, sizeOf, speaksClassic } from './image.ts';
import { CONSUMER, findMember, groupRecord, newGroup } from './membership.ts';
import { type PartitionKey, topicOf } from './partition-key.ts';
import type { GroupRecord, WrittenOffsets } from './records.ts';
import { admitTransaction } from './transactions.ts';

/** Of one partition: what is done beyond that is done again after a restart. */
export const MAX_ACKNOWLEDGED_RANGES = 1_000;

export interface Commit {
  readonly groupId: string;
  /** Empty: of a consumer without membership. */
  readonly memberId: string;
  readonly memberEpoch: number;
  /** Of a client of Kafka's protocol, whose `memberEpoch` may be a generation, or below 0 without membership. Its group.instance.id, or empty. */
  readonly kafkaInstanceId?: string | undefined;
  readonly offsets: ReadonlyMap<PartitionKey, OffsetToCommit>;
  /** The offsets stay pending until this transaction ends. */
  readonly transaction?: TransactionIdentity | undefined;
}

/** Who commits, in the terms of Kafka's classic protocol. */
export interface ClassicCommitter {
  readonly memberId: string;
  readonly instanceId: string;
  readonly generation: number;
  readonly isTransactional?: boolean;
}

/** What offsets depend on of groups in which all members speak Kafka's classic protocol. */
export interface ClassicMembership {
  /** Members, and those that are about to be. */
  size(groupId: string): number;
  /** What they consume is about to change. */
  isRebalancing(groupId: string): boolean;
  /** @throws what a member is told that may not commit */
  checkCommit(groupId: string, commit: ClassicCommitter): void;
}

/** Of a coordinator that has no such groups. */
export const noClassicMembers: ClassicMembership = { size: () => 0, isRebalancing: () => false, checkCommit: () => undefined };

export interface OffsetToCommit extends Omit<CommittedOffset, 'committedAtMs'> {
  /** May go below what is committed. */
  readonly rewind: boolean;
  /** Instead of an offset: there is none any more. A transaction ignores it. */
  readonly forgets?: boolean | undefined;
}

/** What is committed then, -1 for nothing, or why not. */
export type CommitOutcome = { readonly offset: number } | { readonly error: FlotillaError };

export interface Committing {
  readonly records: GroupRecord[];
  readonly response: ReadonlyMap<PartitionKey, CommitOutcome>;
}

/**
 * Errors, of the whole commit: UNKNOWN_MEMBER_ID; for clients of Kafka's protocol also FENCED_INSTANCE_ID, ILLEGAL_GENERATION, REBALANCE_IN_PROGRESS, GROUP_ID_NOT_FOUND;
 * those of {@link admitTransaction}.
 */
export function commitOffsets(image: GroupsImage, commit: Commit, committedAtMs: number, classic = noClassicMembers): Committing {
  const { groupId, transaction } = commit;
  const group = image.groups.get(groupId);
  const records = transaction === undefined ? [] : admitTransaction(image, transaction, committedAtMs);
  const check = checkOf(image, commit, classic);
  const taken = new Map<PartitionKey, OffsetToCommit>();
  const forgotten = new Set<PartitionKey>();
  const response = new Map<PartitionKey, CommitOutcome>();
  for (const [key, offset] of commit.offsets) {
    const error = check(key) ?? (transaction === undefined ? undoesPending(group, key, offset) : undefined);
    const own = transaction && group?.pending.get(key)?.find(({ producerId }) => producerId === transaction.producerId);
    const before = own?.offset ?? group?.offsets.get(key);
    if (error === undefined && offset.forgets) {
      if (transaction === undefined && group !== undefined && hasOffset(group, key)) forgotten.add(key);
      response.set(key, { offset: -1 });
      continue;
    }
    const isLate = before !== undefined && before.offset > offset.offset && !offset.rewind;
    if (error === undefined && !isLate) taken.set(key, offset);
    response.set(key, error === undefined ? { offset: isLate ? before.offset : offset.offset } : { error });
  }
  if (forgotten.size > 0) records.push({ type: 'offsetsRemoved', groupId, partitions: forgotten });
  if (taken.size === 0) return { records, response };
  if (group === undefined) records.push(groupRecord(newGroup(groupId)));
  const written = writtenOffsets(groupId, committedAtMs, taken);
  records.push(transaction === undefined ? { type: 'offsets', ...written } : { type: 'pendingOffsets', transaction, ...written });
  return { records, response };
}

/** A plain commit replaces pending offsets. One that is not ahead of them may have been sent before them, and delayed. */
function undoesPending(
  group: Group | undefined,
  key: PartitionKey,
  { offset, rewind, forgets }: OffsetToCommit,
): FlotillaError | undefined {
  if (rewind || forgets || !group?.pending.get(key)?.some((pending) => pending.offset.offset >= offset)) return undefined;
  return new FlotillaError(
    'UNSTABLE_OFFSET_COMMIT',
    'An open transaction has written this offset or a higher one. Try again when it has ended.',
  );
}

export interface OffsetReader {
  readonly memberId: string;
  readonly epoch: number;
}

/** A member that its group has removed is to join again, and not to go on. Errors: UNKNOWN_MEMBER_ID, STALE_MEMBER_EPOCH. */
export function checkReader(image: GroupsImage, groupId: string, { memberId, epoch }: OffsetReader): void {
  if (!image.groups.get(groupId)?.members.size) return;
  const { member } = findMember(image, groupId, memberId);
  if (epoch > member.epoch)
    throw new FlotillaError('STALE_MEMBER_EPOCH', `Member ${memberId} says that it is at epoch ${epoch}, and is at ${member.epoch}.`);
}

/** Says, by partition, why who commits may not. */
function checkOf(image: GroupsImage, commit: Commit, classic: ClassicMembership): (key: PartitionKey) => FlotillaError | undefined {
  const { groupId, memberId, memberEpoch, kafkaInstanceId } = commit;
  const members = (image.groups.get(groupId)?.members.size ?? 0) + classic.size(groupId);
  const isTransactional = kafkaInstanceId !== undefined && commit.transaction !== undefined;
  // TxnOffsetCommit names no member before version 3, so only the producer's epoch fences it.
  if (isTransactional && memberId === '' && kafkaInstanceId === '' && memberEpoch < 0) return () => undefined;
  if (kafkaInstanceId !== undefined && members === classic.size(groupId)) {
    if (memberEpoch >= 0 && isTransactional && !image.groups.has(groupId))
      throw new FlotillaError('ILLEGAL_GENERATION', `There is no group ${groupId}, so it has no generation ${memberEpoch}.`);
    if (memberEpoch >= 0) findGroup(image, groupId);
    classic.checkCommit(groupId, { memberId, instanceId: kafkaInstanceId, generation: memberEpoch, isTransactional });
    return () => undefined;
  }
  if (memberId === '') {
    if (members === 0) return () => undefined;
    throw new FlotillaError(
      'UNKNOWN_MEMBER_ID',
      `Group ${groupId} has ${members} members, and only they commit its offsets. Use another group, or wait until it is empty.`,
    );
  }
  const { group, member } = findMember(image, groupId, memberId);
  const code = isTransactional || speaksClassic(group, memberId) ? 'ILLEGAL_GENERATION' : 'STALE_MEMBER_EPOCH';
  return (key) => {
    const givenAt = member.held.get(key);
    if (givenAt !== undefined && givenAt <= memberEpoch && memberEpoch <= member.epoch) return undefined;
    return new FlotillaError(
      code,
      givenAt === undefined
        ? `Member ${memberId} does not hold the partition any more: whoever does commits its offset.`
        : `The commit is of member epoch ${memberEpoch}; the member is at ${member.epoch} and got the partition at ${givenAt}.`,
    );
  };
}

/** Sets offsets whatever was committed, and evicts the members that are at work: they begin anew from there. Errors: NON_EMPTY_GROUP. */
export function resetOffsets(
  image: GroupsImage,
  { groupId, offsets, evict }: { readonly groupId: string; readonly offsets: Commit['offsets']; readonly evict: boolean },
  nowMs: number,
  classic = noClassicMembers,
): GroupRecord[] {
  const group = image.groups.get(groupId) ?? newGroup(groupId);
  const members = [...group.members.values()];
  const count = members.length + classic.size(groupId);
  if (count > 0 && !evict) throw notEmpty(groupId, count, 'they would go on from where they are. Stop them first, or evict them');
  const evicted = members
    .filter(({ held }) => held.size > 0)
    .map(({ memberId, held }): GroupRecord => ({ type: 'held', groupId, memberId, epoch: 0, partitions: held }));
  return [groupRecord(group), ...evicted, { type: 'offsets', ...writtenOffsets(groupId, nowMs, offsets) }];
}

/** As the metadata has it; undefined: this broker knows no such topic, or not yet. */
export type TopicName = (topicId: TopicId) => string | undefined;

/** Errors: GROUP_ID_NOT_FOUND, GROUP_SUBSCRIBED_TO_TOPIC. */
export function deleteOffsets(
  image: GroupsImage,
  groupId: string,
  partitions: ReadonlySet<PartitionKey>,
  topicName: TopicName = () => undefined,
): GroupRecord[] {
  const group = findGroup(image, groupId);
  const isConsumed = consumption(group, topicName);
  const inUse = [...partitions].find((key) => isConsumed(topicOf(key)) === true);
  if (inUse !== undefined) {
    throw new FlotillaError(
      'GROUP_SUBSCRIBED_TO_TOPIC',
      `Members of group ${groupId} consume the topic with the id ${topicOf(inUse)}: stop them first.`,
    );
  }
  const there = new Set([...partitions].filter((key) => hasOffset(group, key)));
  return there.size === 0 ? [] : [{ type: 'offsetsRemoved', groupId, partitions: there }];
}

/** Offsets of topics that are gone for good: one that is created again has another id. */
export function forgetTopics({ groups }: GroupsImage, topics: ReadonlySet<TopicId>): GroupRecord[] {
  return [...groups.values()].flatMap(({ groupId, offsets, pending }): GroupRecord[] => {
    const partitions = new Set([...offsets.keys(), ...pending.keys()].filter((key) => topics.has(topicOf(key))));
    return partitions.size === 0 ? [] : [{ type: 'offsetsRemoved', groupId, partitions }];
  });
}

/** Errors: GROUP_ID_NOT_FOUND, NON_EMPTY_GROUP. */
export function deleteGroup(image: GroupsImage, groupId: string, classic = noClassicMembers): GroupRecord[] {
  const count = findGroup(image, groupId).members.size + classic.size(groupId);
  if (count > 0) throw notEmpty(groupId, count, 'stop them first');
  return [{ type: 'groupRemoved', groupId }];
}

/** Errors: GROUP_ID_NOT_FOUND. */
export function findGroup(image: GroupsImage, groupId: string): Group {
  const group = image.groups.get(groupId);
  if (group === undefined) throw new FlotillaError('GROUP_ID_NOT_FOUND', `There is no group ${groupId}.`);
  return group;
}

/** Removed by one entry; what is left expires at the next. */
const MAX_EXPIRED = 10_000;

/**
 * What nobody needs any more: offsets of groups that have been without members for `retentionMs`, offsets of topics that nobody in the group consumes, counted from their
 * commit, and groups with nothing left. Nothing of a group that is being assigned anew, and nothing that a transaction is about to replace.
 * Kafka: offsets.retention.minutes, KIP-211.
 */
export function expireOffsets(
  { groups }: GroupsImage,
  nowMs: number,
  retentionMs: number,
  {
    classic = noClassicMembers,
    topicName = () => undefined,
  }: { readonly classic?: ClassicMembership; readonly topicName?: TopicName } = {},
): GroupRecord[] {
  const records: GroupRecord[] = [];
  let count = 0;
  for (const group of groups.values()) {
    if (count >= MAX_EXPIRED) break;
    const { groupId, offsets, pending, emptySinceMs, epoch, assignmentEpoch } = group;
    const size = sizeOf(group);
    // Who joined has nothing yet, and what a member had that left is nobody's: it may be consumed again in a moment.
    if ((size > 0 && assignmentEpoch !== epoch) || classic.isRebalancing(groupId)) continue;
    const isConsumed = consumption(group, topicName);
    const isDue = ([key, { committedAtMs }]: readonly [PartitionKey, CommittedOffset]) =>
      isConsumed(topicOf(key)) === false && !pending.has(key) && nowMs - Math.max(committedAtMs, emptySinceMs) >= retentionMs;
    const expired = new Set([...offsets].filter(isDue).map(([key]) => key));
    const isLeftOver = size === 0 && pending.size === 0 && expired.size === offsets.size && nowMs - emptySinceMs >= retentionMs;
    if (isLeftOver) records.push({ type: 'groupRemoved', groupId });
    else if (expired.size > 0) records.push({ type: 'offsetsRemoved', groupId, partitions: expired });
    count += expired.size + Number(isLeftOver);
  }
  return records;
}

/** Whether members of the group consume a topic: every one where only they understand what they subscribe to. Undefined: this broker does not know the topic's name. */
function consumption({ members, classic, protocolType, assignor }: Group, topicName: TopicName): (topicId: TopicId) => boolean | undefined {
  if (classic === undefined || members.size > 0) {
    const topics = new Set([...members.values()].flatMap(({ target, held }) => [...target, ...held.keys()].map(topicOf)));
    return (topicId) => topics.has(topicId);
  }
  const names = new Set<string>();
  for (const { protocols } of classic.members.values()) {
    const chosen = protocolType === CONSUMER ? protocols.find(({ name }) => name === assignor) : undefined;
    const topics = chosen && subscribedTopics(chosen.metadata);
    if (topics === undefined) return () => true;
    for (const topic of topics) names.add(topic);
  }
  return (topicId) => {
    const name = topicName(topicId);
    return name === undefined ? undefined : names.has(name);
  };
}

function hasOffset({ offsets, pending }: Group, key: PartitionKey): boolean {
  return offsets.has(key) || pending.has(key);
}

function writtenOffsets(groupId: string, committedAtMs: number, offsets: Commit['offsets']): WrittenOffsets {
  const said = [...offsets].map(([key, { rewind: _rewind, forgets: _forgets, ...committed }]) => [key, committed] as const);
  return { groupId, committedAtMs, offsets: new Map(said) };
}

function notEmpty(groupId: string, members: number, advice: string): FlotillaError {
  return new FlotillaError('NON_EMPTY_GROUP', `Group ${groupId} has ${members} members: ${advice}.`);
}
