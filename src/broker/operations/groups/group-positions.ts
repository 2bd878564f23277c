/** The committed offsets of many groups at once, for a list that shows their lag. */

import type { TopicId } from '../../../base/ids.ts';
import type { Activity } from '../../../coordinator/group/activity.ts';
import { readAssignment } from '../../../coordinator/group/classic/consumer-protocol.ts';
import { buildConsumedTest } from '../../../coordinator/group/offsets/offsets.ts';
import { type CommittedOffset, type Group, lastActiveMs, sizeOf } from '../../../coordinator/group/state/image.ts';
import { numberOf, topicOf } from '../../../coordinator/group/state/partition-key.ts';
import { readersOf } from '../../../coordinator/group/streams/partitions.ts';
import { isMirroring } from '../../../metadata/links.ts';
import type { Caller } from '../../access/caller.ts';
import type { BrokerContext } from '../context.ts';
import type { ListedGroup } from './groups.ts';

/** The limit on offsets per response. It bounds how long the event loop is blocked. */
export const MAX_POSITIONS = 100_000;

/** A group's committed offsets in one topic, as parallel arrays with one element per partition. */
export interface TopicPositions {
  readonly topic: string;
  readonly partitions: number[];
  readonly offsets: number[];
  /** The number of records above each offset that are already processed. */
  readonly doneBeyond: number[];
  /** For how many milliseconds each offset has not changed. */
  readonly stillMs: number[];
  /** True if the group has members, and none of them consumes the topic. */
  readonly unsubscribed: boolean;
  /** True if the topic is a mirror of another cluster's topic, and its link has written all these offsets. */
  copied: boolean;
}

/** A group's committed offsets and recent activity. See `GroupPositions` in group.proto. */
export interface GroupPositions {
  /** The offsets by topic. A topic that is assigned to a member, but has no offset yet, has empty arrays. */
  readonly topics: TopicPositions[];
  /** True if `topics` lacks some that the caller may not see. */
  readonly hasHidden: boolean;
  readonly activity: Omit<Activity, 'stillMs'> & { readonly idleMs: number; readonly membersLeft: boolean };
}

/** Returns one entry per group, in order. An entry is undefined if the caller may not see the group's offsets or the response is full. */
export function positionsOf(context: BrokerContext, caller: Caller, groups: readonly ListedGroup[]): (GroupPositions | undefined)[] {
  const { authorizer, metadata, environment } = context;
  const nameOf = (topicId: TopicId) => metadata.image.topics.get(topicId)?.name;
  let remaining = MAX_POSITIONS;
  return groups.map(({ group, state, size, activity: { stillMs, ...activity } }) => {
    const { groupId, offsets, emptySinceMs } = group;
    if (offsets.size > remaining || !authorizer.allows(caller, 'fetch-offsets', groupId)) return undefined;
    remaining -= offsets.size;
    const isConsumed = consumedBy(context, { group, state });
    const topics = new Map<string, TopicPositions>();
    const activeMs = lastActiveMs(group);
    for (const [key, committed] of offsets) {
      const topic = nameOf(topicOf(key));
      if (topic === undefined) continue;
      const positions = topics.getOrInsertComputed(topic, () => noPositions(topic, !isConsumed(topicOf(key))));
      const mayBeCopied = positions.partitions.length === 0 ? isMirroring(metadata.image.topics.get(topicOf(key))) : positions.copied;
      positions.copied = mayBeCopied && committed.isCopied === true;
      positions.partitions.push(numberOf(key));
      positions.offsets.push(committed.offset);
      positions.doneBeyond.push(doneBeyond(committed));
      positions.stillMs.push(stillMs(key));
    }
    for (const topic of assignedTopics(group, nameOf))
      if (!topics.has(topic) && metadata.image.topicIds.has(topic)) topics.set(topic, noPositions(topic, false));
    const idleMs = size > 0 ? 0 : Math.max(0, environment.wallMs() - activeMs);
    const visible = [...topics.values()].filter(({ topic }) => authorizer.allows(caller, 'see-topic-offsets', topic));
    return {
      topics: visible,
      hasHidden: visible.length < topics.size,
      activity: { ...activity, idleMs, membersLeft: size === 0 && emptySinceMs > 0 && activeMs === emptySinceMs },
    };
  });
}

/**
 * Returns a check of whether a topic counts for the group's lag and findings. All topics count while the group is empty or being assigned.
 */
export function consumedBy(
  { metadata }: Pick<BrokerContext, 'metadata'>,
  { group, state }: Pick<ListedGroup, 'group' | 'state'>,
): (topicId: TopicId) => boolean {
  if (sizeOf(group) === 0 || state === 'assigning') return () => true;
  const isConsumed = buildConsumedTest(group, (topicId) => metadata.image.topics.get(topicId)?.name);
  return (topicId) => isConsumed(topicId) !== false;
}

function assignedTopics({ members, classic, streams }: Group, nameOf: (topicId: TopicId) => string | undefined): Set<string> {
  if (streams?.members.size) return new Set([...readersOf(streams).keys()].flatMap((topicId) => nameOf(topicId) ?? []));
  const held = [...members.values()].flatMap((member) => [...member.held.keys()]);
  const assignments = [...(classic?.members.values() ?? [])].flatMap(({ assignment }) => readAssignment(assignment) ?? []);
  return new Set([...held.flatMap((key) => nameOf(topicOf(key)) ?? []), ...assignments.map(({ topic }) => topic)]);
}

function noPositions(topic: string, unsubscribed: boolean): TopicPositions {
  return { topic, partitions: [], offsets: [], doneBeyond: [], stillMs: [], unsubscribed, copied: false };
}

/** The number of records above the committed offset that are already processed. */
export function doneBeyond({ acknowledged }: CommittedOffset): number {
  return acknowledged.reduce((sum, { first, last }) => sum + last - first + 1, 0);
}
