/** The committed offsets of many groups at once, for a list that shows their lag. */
import type { CommittedOffset, Group } from '../../coordinator/group/state/image.ts';
import { numberOf, topicOf } from '../../coordinator/group/state/partition-key.ts';
import type { Caller } from '../access/caller.ts';
import type { BrokerContext } from './context.ts';

/** Limit per response. It bounds how long the event loop is blocked. */
export const MAX_POSITIONS = 100_000;

export interface TopicPositions {
  readonly topic: string;
  readonly partitions: number[];
  readonly offsets: number[];
  readonly doneBeyond: number[];
}

/** Returns one entry per group, in order. An entry is undefined if the caller may not see the group's offsets or the response is full. */
export function positionsOf(context: BrokerContext, caller: Caller, groups: readonly Group[]): (TopicPositions[] | undefined)[] {
  const { authorizer, metadata } = context;
  let remaining = MAX_POSITIONS;
  return groups.map(({ groupId, offsets }) => {
    if (offsets.size > remaining || !authorizer.allows(caller, 'fetch-offsets', groupId)) return undefined;
    remaining -= offsets.size;
    const topics = new Map<string, TopicPositions>();
    for (const [key, committed] of offsets) {
      const topic = metadata.image.topics.get(topicOf(key))?.name;
      if (topic === undefined) continue;
      const positions = topics.get(topic) ?? { topic, partitions: [], offsets: [], doneBeyond: [] };
      topics.set(topic, positions);
      positions.partitions.push(numberOf(key));
      positions.offsets.push(committed.offset);
      positions.doneBeyond.push(doneBeyond(committed));
    }
    return [...topics.values()].filter(({ topic }) => authorizer.allows(caller, 'see-topic-offsets', topic));
  });
}

/** The number of records above the committed offset that are already processed. */
export function doneBeyond({ acknowledged }: CommittedOffset): number {
  return acknowledged.reduce((sum, { first, last }) => sum + last - first + 1, 0);
}
