/** Topics in group requests. Older versions use names, and newer versions use ids. */
import type { TopicId } from '../../base/ids.ts';
import type { Action } from '../../broker/access/authorization/actions.ts';
import { keyOf } from '../../broker/operations/groups/named-partitions.ts';
import type { KafkaCall } from '../api.ts';
import { NO_UUID } from '../wire/primitives.ts';

/** A topic as a request names it: by name or by id, depending on the version. The other field is empty. */
export interface RequestedTopic {
  readonly name: string;
  readonly topicId: string;
}

/** Identifies a partition by its topic id and number, in the form that the group coordinator uses as a map key. */
export type PartitionKey = NonNullable<ReturnType<typeof keyOf>>;

const UNKNOWN_TOPIC_OR_PARTITION = 3;
export const UNKNOWN_TOPIC_ID = 100;

/** Returns the key of a requested partition, or undefined if the topic or partition does not exist. */
export function requestedPartition(
  { operations }: KafkaCall,
  { name, topicId }: RequestedTopic,
  partition: number,
): PartitionKey | undefined {
  return keyOf(operations.broker.metadata.image, topicId === NO_UUID ? { name } : { topicId }, partition);
}

/**
 * Returns the error code for each requested topic on which the caller may not perform the action. The check is made here because the group
 * operations receive only topic ids, and an unauthorized name must be refused even if no topic has that name.
 */
export function refusedTopics<T extends RequestedTopic>(
  { operations, caller }: KafkaCall,
  action: Action,
  topics: readonly T[],
): ReadonlyMap<T, number> {
  const { authorizer } = operations.broker;
  const refused = new Map<T, number>();
  for (const topic of topics) {
    const target = topic.topicId === NO_UUID ? topic.name : { topicId: topic.topicId as TopicId };
    const refusal = authorizer.allows(caller, action, target) ? undefined : authorizer.refusal(caller, action, target);
    if (refusal !== undefined) refused.set(topic, refusal.number);
  }
  return refused;
}

/** The error code for a partition that does not exist. */
export function unknownPartition(call: KafkaCall, topic: RequestedTopic): number {
  const isById = topic.topicId !== NO_UUID;
  return isById && requestedPartition(call, topic, 0) === undefined ? UNKNOWN_TOPIC_ID : UNKNOWN_TOPIC_OR_PARTITION;
}
