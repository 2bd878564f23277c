/** What the three APIs for the offsets of share groups have in common. */

import { Cost } from '../../base/budget.ts';
import { FlotillaError } from '../../base/errors.ts';
import { partitionCount } from '../../broker/operations/topics/topics.ts';
import type { CommandResult, QueueCommand } from '../../features/queues/operations/commands.ts';
import type { KafkaCall } from '../api.ts';
import { NO_UUID } from '../wire/primitives.ts';

const TOPIC_ERRORS: ReadonlySet<string> = new Set(['UNKNOWN_TOPIC_OR_PARTITION', 'TOPIC_AUTHORIZATION_FAILED']);

/** The result of reading, altering or deleting a share group's offsets in one topic. */
export interface TopicOutcome {
  readonly topicName: string;
  readonly topicId: string;
  /** Set if the topic does not exist or the caller has no right to it. There are no results then. */
  readonly error: FlotillaError | undefined;
  readonly results: readonly CommandResult[];
}

/**
 * Runs a share group command (describe, reset or delete offsets) on one topic. An unknown or forbidden topic is reported in the outcome.
 *
 * It rejects with an error of the group. It also rejects if any partition has a transient error, because admin clients retry only a whole
 * request. That retry is safe, since each of these commands can be repeated.
 */
export async function runOnTopic(command: Omit<QueueCommand, 'limit'>, call: KafkaCall): Promise<TopicOutcome> {
  const { shareGroups, broker } = call.operations;
  const topicName = command.topic;
  call.budget.overdraw(partitionCount(broker, { name: topicName }) * Cost.item);
  try {
    const { results } = await shareGroups.run({ ...command, limit: 0 }, call);
    const passing = results.find(({ error }) => error?.retriable && !TOPIC_ERRORS.has(error.code));
    if (passing !== undefined) throw passing.error;
    return { topicName, topicId: broker.metadata.image.topicIds.get(topicName) ?? NO_UUID, error: undefined, results };
  } catch (error) {
    if (error instanceof FlotillaError && TOPIC_ERRORS.has(error.code)) return { topicName, topicId: NO_UUID, error, results: [] };
    throw error;
  }
}
