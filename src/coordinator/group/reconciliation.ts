/**
 * Brings a group nearer to where it is to be: level-triggered, from the image alone, after whatever changed. New targets where what is to be assigned has changed, and to each
 * member what of its target nobody else holds. So a partition goes on only once its holder let it go or is gone, and nobody else waits for that (KIP-848).
 */

import type { TopicId } from '../../base/ids.ts';
import type { MetadataImage } from '../../metadata/image.ts';
import { encodeRecords } from '../../rsm/codec.ts';
import type { AssignableMember, AssignableTopics, Assignment } from './assignment.ts';
import { type Group, isEvicted, type Member } from './image.ts';
import { groupRecord } from './membership.ts';
import { numberOf, type PartitionKey, topicOf } from './partition-key.ts';
import type { PatternSight } from './pattern-sight.ts';
import { type GroupRecord, groupCodec } from './records.ts';
import type { PatternMatches } from './topic-pattern.ts';

export interface ReconciliationInput {
  readonly metadata: MetadataImage;
  readonly patterns: PatternMatches;
  /** Undefined: every member may see every topic. */
  readonly sight?: PatternSight | undefined;
  /** Undefined: it is being computed elsewhere, and this is called again when it is there. */
  readonly assign: (group: Group, members: readonly AssignableMember[], topics: AssignableTopics) => Assigned | undefined;
}

export interface Assigned {
  /** Its name. */
  readonly assignor: string;
  readonly assignment: Assignment;
}

/** None: everybody has what there is to give just now. */
export function reconcile(group: Group | undefined, input: ReconciliationInput): GroupRecord[] {
  if (group === undefined || group.members.size === 0) return [];
  const { records, now, targets } = retarget(group, input);
  const holders = new Set<PartitionKey>();
  for (const { held } of group.members.values()) for (const key of held.keys()) holders.add(key);
  for (const member of group.members.values()) {
    const target = targets?.get(member.memberId) ?? member.target;
    const next = nextHeld(member, target, now.assignmentEpoch, holders);
    if (next !== undefined) records.push({ type: 'held', groupId: group.groupId, memberId: member.memberId, ...next });
  }
  return records;
}

/** Of several groups, for one entry: as many as fit into `maxBytes`, and the first in any case. Answers how many those are. */
export function reconcileTogether(
  groups: readonly (Group | undefined)[],
  input: ReconciliationInput,
  maxBytes: number,
): { readonly records: readonly GroupRecord[]; readonly response: number } {
  const records: GroupRecord[] = [];
  let bytes = 0;
  for (const [at, group] of groups.entries()) {
    const more = reconcile(group, input);
    bytes += encodeRecords(groupCodec, more).length;
    if (at > 0 && bytes > maxBytes) return { records, response: at };
    for (const record of more) records.push(record);
  }
  return { records, response: groups.length };
}

/** What the member has next; undefined: what it has. */
function nextHeld(
  member: Member,
  target: ReadonlySet<PartitionKey>,
  assignmentEpoch: number,
  holders: ReadonlySet<PartitionKey>,
): { readonly epoch: number; readonly partitions: ReadonlyMap<PartitionKey, number> } | undefined {
  if (isEvicted(member)) return undefined;
  const { epoch, held } = member;
  const isThere = [...held.keys()].every((key) => target.has(key));
  const nextEpoch = isThere ? assignmentEpoch : epoch;
  // Before it was given anything it has no epoch in which to hold it.
  const free = nextEpoch === 0 ? [] : [...target].filter((key) => !holders.has(key));
  if (free.length === 0 && nextEpoch === epoch) return undefined;
  return { epoch: nextEpoch, partitions: new Map([...held, ...free.map((key) => [key, nextEpoch] as const)]) };
}

interface Retargeted {
  readonly records: GroupRecord[];
  readonly now: Pick<Group, 'assignmentEpoch'>;
  /** Undefined: as they were. */
  readonly targets: Assignment | undefined;
}

function retarget(group: Group, input: ReconciliationInput): Retargeted {
  const { metadata } = input;
  const unchanged = { records: [], now: group, targets: undefined };
  if (metadata.index < group.metadataIndex) return unchanged;
  const { members, topics } = assignable(group, input);
  const hasGained = input.sight?.takeGain(group.groupId) === true;
  const isCovered = !hasGained && covers(members, topics);
  if (isCovered && group.assignmentEpoch === group.epoch) return unchanged;
  // Topics and partitions came or went: nobody raised the epoch for them yet.
  const epoch = isCovered || group.assignmentEpoch < group.epoch ? group.epoch : group.epoch + 1;
  const assigned = input.assign({ ...group, epoch }, members, topics);
  if (assigned === undefined) return epoch === group.epoch ? unchanged : { ...unchanged, records: [groupRecord(group, { epoch })] };
  const { assignor, assignment } = assigned;
  const now = { epoch, assignmentEpoch: epoch, assignor, metadataIndex: metadata.index };
  const records: GroupRecord[] = [groupRecord(group, now)];
  for (const { memberId, target } of group.members.values()) {
    const partitions = assignment.get(memberId) ?? new Set();
    if (!isSame(partitions, target)) records.push({ type: 'target', groupId: group.groupId, memberId, partitions });
  }
  return { records, now, targets: assignment };
}

/** The targets are all there is to assign, and no member has a topic that is not for it. */
function covers(members: readonly AssignableMember[], { partitions }: AssignableTopics): boolean {
  let wanted = 0;
  for (const count of partitions.values()) wanted += count;
  let targeted = 0;
  for (const { target, topics } of members) {
    targeted += target.size;
    for (const key of target) if (!topics.has(topicOf(key))) return false;
  }
  return targeted === wanted;
}

export function assignable(
  group: Group,
  { metadata, patterns, sight }: Pick<ReconciliationInput, 'metadata' | 'patterns' | 'sight'>,
): { readonly members: readonly AssignableMember[]; readonly topics: AssignableTopics } {
  const partitions = new Map<TopicId, number>();
  const members = [...group.members.values()].map((member): AssignableMember => {
    const { memberId, instanceId, rack, target, subscription } = member;
    const matched = subscription.pattern === '' ? undefined : patterns.topics(subscription.pattern, metadata);
    const topics = new Set(matched && (sight?.visible(group.groupId, member, matched) ?? matched));
    for (const name of subscription.topics) {
      const topicId = metadata.topicIds.get(name);
      if (topicId !== undefined) topics.add(topicId);
    }
    for (const topicId of topics) partitions.set(topicId, metadata.topics.get(topicId)?.partitions.length ?? 0);
    return { memberId, instanceId, rack, target, topics };
  });
  const inOrder = [...partitions].sort(([a], [b]) => (a < b ? -1 : 1));
  return { members, topics: { partitions: new Map(inOrder), racksOf: (key) => racksOf(metadata, key) } };
}

function racksOf({ topics, brokers }: MetadataImage, key: PartitionKey): ReadonlySet<string> {
  const partition = topics.get(topicOf(key))?.partitions[numberOf(key)];
  return new Set(partition?.replicas.flatMap(({ brokerId }) => brokers.get(brokerId)?.rack ?? []));
}

function isSame(a: ReadonlySet<PartitionKey>, b: ReadonlySet<PartitionKey>): boolean {
  return a.size === b.size && [...a].every((key) => b.has(key));
}
