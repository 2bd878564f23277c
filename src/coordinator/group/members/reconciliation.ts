/**
 * Moves a group towards its target assignment. It is level-triggered, depends only on the image, and runs after any change. It computes new
 * targets if the assignment's input has changed, and gives each member the target partitions that no other member holds. A partition moves
 * only after its holder has released it or left, and other members do not wait for that (KIP-848).
 */

import { isSameBytes } from '../../../base/bytes.ts';
import type { TopicId } from '../../../base/ids.ts';
import type { MetadataImage } from '../../../metadata/image.ts';
import { encodeRecords } from '../../../rsm/codec.ts';
import type { AssignableMember, AssignableTopics, Assignment, AssignmentData } from '../assignors/assignment.ts';
import { type Group, isEvicted, type Member } from '../state/image.ts';
import { numberOf, type PartitionKey, topicOf } from '../state/partition-key.ts';
import { type GroupRecord, groupCodec } from '../state/records.ts';
import { groupRecord } from './membership.ts';
import type { PatternMatches } from './topic-pattern.ts';
import type { TopicVisibility } from './topic-visibility.ts';

export interface ReconciliationInput {
  readonly metadata: MetadataImage;
  readonly patterns: PatternMatches;
  /** Restricts patterns to the topics that each member may see. If undefined, every member may see every topic. */
  readonly visibility?: TopicVisibility | undefined;
  /**
   * Runs the assignor to compute the group's target assignment. Returns undefined while a client-side assignor is still computing it, and
   * is called again when that result arrives.
   */
  readonly assign: (group: Group, members: readonly AssignableMember[], topics: AssignableTopics) => AssignorResult | undefined;
}

/** An assignor's result for one group. */
export interface AssignorResult {
  /** The assignor's name. */
  readonly assignor: string;
  readonly assignment: Assignment;
  /**
   * The extra bytes that a client-side assignor returned for each member. Undefined if the coordinator had to assign in its place, in which
   * case each member keeps its old data.
   */
  readonly data?: AssignmentData;
}

/**
 * Returns the records that move a group one step towards its target assignment. It computes a new target assignment if needed, and gives
 * each member those of its target partitions that nobody else holds. Returns no records if there is nothing to do now.
 */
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

/**
 * Reconciles as many of the groups as fit into one log entry of `maxBytes`, and always at least the first. `response` is the number of
 * groups that were reconciled.
 */
export function reconcileBatch(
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

/** Returns the member's next epoch and partitions, or undefined if they do not change. */
function nextHeld(
  member: Member,
  target: ReadonlySet<PartitionKey>,
  assignmentEpoch: number,
  holders: ReadonlySet<PartitionKey>,
): { readonly epoch: number; readonly partitions: ReadonlyMap<PartitionKey, number> } | undefined {
  if (isEvicted(member)) return undefined;
  const { epoch, held } = member;
  const isWithinTarget = [...held.keys()].every((key) => target.has(key));
  const nextEpoch = isWithinTarget ? assignmentEpoch : epoch;
  // A member cannot hold partitions before it has an epoch.
  const free = nextEpoch === 0 ? [] : [...target].filter((key) => !holders.has(key));
  if (free.length === 0 && nextEpoch === epoch) return undefined;
  return { epoch: nextEpoch, partitions: new Map([...held, ...free.map((key) => [key, nextEpoch] as const)]) };
}

/** The result of checking a group's targets: the records for any change, and the assignment epoch and targets after them. */
interface TargetUpdate {
  readonly records: GroupRecord[];
  readonly now: Pick<Group, 'assignmentEpoch'>;
  /** The new target assignment, or undefined if it is unchanged. */
  readonly targets: Assignment | undefined;
}

function retarget(group: Group, input: ReconciliationInput): TargetUpdate {
  const { metadata } = input;
  const unchanged = { records: [], now: group, targets: undefined };
  if (metadata.index < group.metadataIndex) return unchanged;
  const { members, topics } = buildAssignorInput(group, input);
  const hasGained = input.visibility?.takeGain(group.groupId) === true;
  const isCovered = !hasGained && covers(members, topics);
  if (isCovered && group.assignmentEpoch === group.epoch) return unchanged;
  // Raises the group epoch if topics or partitions have changed, because no record has raised it for that yet.
  const epoch = isCovered || group.assignmentEpoch < group.epoch ? group.epoch : group.epoch + 1;
  const assigned = input.assign({ ...group, epoch }, members, topics);
  if (assigned === undefined) return epoch === group.epoch ? unchanged : { ...unchanged, records: [groupRecord(group, { epoch })] };
  const { assignor, assignment, data } = assigned;
  const now = { epoch, assignmentEpoch: epoch, assignor, metadataIndex: metadata.index };
  const records: GroupRecord[] = [groupRecord(group, now)];
  for (const { memberId, target, assignmentData } of group.members.values()) {
    const partitions = assignment.get(memberId) ?? new Set();
    if (!isSame(partitions, target)) records.push({ type: 'target', groupId: group.groupId, memberId, partitions });
    if (data !== undefined && !isSameBytes(data.get(memberId), assignmentData))
      records.push({ type: 'assignmentData', groupId: group.groupId, memberId, data: data.get(memberId) ?? new Uint8Array() });
  }
  return { records, now, targets: assignment };
}

/**
 * Whether the members' target assignments include every subscribed partition, and none of a topic that its member does not subscribe to.
 */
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

export function buildAssignorInput(
  group: Group,
  { metadata, patterns, visibility }: Pick<ReconciliationInput, 'metadata' | 'patterns' | 'visibility'>,
): { readonly members: readonly AssignableMember[]; readonly topics: AssignableTopics } {
  const partitions = new Map<TopicId, number>();
  const members = [...group.members.values()].map((member): AssignableMember => {
    const { memberId, instanceId, rack, target, subscription } = member;
    const matched = subscription.pattern === '' ? undefined : patterns.topics(subscription.pattern, metadata);
    const topics = new Set(matched && (visibility?.visible(group.groupId, member, matched) ?? matched));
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
  return a.size === b.size && a.isSubsetOf(b);
}
