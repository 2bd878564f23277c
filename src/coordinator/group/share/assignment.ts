/**
 * Spreads a share group's members evenly over the partitions. Members hold nothing that must be handed over, so the assignment is not
 * stored. It is a function of the group and the topics.
 */
import { must } from '../../../base/assert.ts';
import type { TopicId } from '../../../base/ids.ts';
import type { MetadataImage } from '../../../metadata/image.ts';
import type { ShareGroup, ShareMember } from './image.ts';

export interface AssignedTopic {
  readonly topicId: TopicId;
  readonly topic: string;
  readonly partitions: readonly number[];
}

/** The members that subscribe to one topic and need an assignment. */
interface Subscribers {
  /** Each subscriber's position among the topic's subscribers, in the order in which they joined. */
  readonly positions: Map<string, number>;
  /**
   * A number added to each position, modulo the number of subscribers. It differs by topic, so that the same member does not get partition
   * 0 of every topic.
   */
  readonly shift: number;
}

const subscribersOf = new WeakMap<ShareGroup['members'], ReadonlyMap<string, Subscribers>>();

/**
 * Computes a member's partitions. Every partition gets at least one member, and every member at least one partition of each of its topics.
 */
export function computeAssignment(group: ShareGroup, member: ShareMember, { topicIds, topics }: MetadataImage): AssignedTopic[] {
  return member.topics.flatMap((topic) => {
    const topicId = topicIds.get(topic);
    if (topicId === undefined) return [];
    const all = Array.from(topics.get(topicId)?.partitions ?? [], (_, partition) => partition);
    if (member.takesAll) return [{ topicId, topic, partitions: all }];
    const { positions, shift } = must(subscribers(group).get(topic), 'a subscribed topic', topic);
    const position = (must(positions.get(member.memberId), 'a subscriber', member.memberId) + shift) % positions.size;
    const partitions = positions.size >= all.length ? [position % all.length] : all.filter((each) => each % positions.size === position);
    return [{ topicId, topic, partitions }];
  });
}

function subscribers({ members }: ShareGroup): ReadonlyMap<string, Subscribers> {
  const known = subscribersOf.get(members);
  if (known !== undefined) return known;
  const byTopic = new Map<string, Subscribers>();
  const assigned = [...members.values()].filter(({ takesAll }) => !takesAll).sort((a, b) => a.joinEpoch - b.joinEpoch);
  for (const { memberId, topics } of assigned) {
    for (const topic of topics) {
      const ofTopic = byTopic.getOrInsertComputed(topic, () => ({ positions: new Map(), shift: byTopic.size }));
      ofTopic.positions.set(memberId, ofTopic.positions.size);
    }
  }
  subscribersOf.set(members, byTopic);
  return byTopic;
}
