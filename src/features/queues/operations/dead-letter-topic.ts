/**
 * Writes copies of a queue's dead records to its dead letter topic. That topic must be configured to accept dead letters. The users'
 * permissions are checked in dead-letter-rights.ts.
 */

import { FlotillaError } from '../../../base/errors.ts';
import type { BrokerId, TopicId } from '../../../base/ids.ts';
import { effectiveTopicConfig } from '../../../broker/config/dynamic-config.ts';
import { MAX_BATCH_BYTES } from '../../../broker/config/keys.ts';
import { type CallLimits, withCallTimeout } from '../../../broker/operations/call.ts';
import type { BrokerContext } from '../../../broker/operations/context.ts';
import { findLeader } from '../../../broker/operations/leaders.ts';
import type { SetGroupConfigs } from '../../../controller/types.ts';
import type { TopicImage } from '../../../metadata/image.ts';
import { BATCH_HEADER_BYTES, recordCountOf } from '../../../record/batch.ts';
import type { DeadLetterRoute } from '../context.ts';
import { checkCopy, DEAD_LETTER_TOPIC } from './dead-letter-rights.ts';

export interface DeadLetterBatch {
  readonly topicId: TopicId;
  readonly partition: number;
  readonly batch: Uint8Array;
}

/** What is needed to append dead letters to a partition, whether this broker or another one leads it. */
export interface DeadLetterContext {
  readonly broker: BrokerContext;
  readonly others: { appendDeadLetters(broker: BrokerId, letters: DeadLetterBatch, limits: CallLimits): Promise<void> };
}

/** Returns the topic with this name, after checking that it may take dead letters. @throws INVALID_CONFIG. */
export function deadLetterTopic({ config, metadata }: Pick<BrokerContext, 'config' | 'metadata'>, name: string): TopicImage {
  const { deadLetterPrefix } = config.queues;
  const refusal = (why: string) => new FlotillaError('INVALID_CONFIG', `${name} cannot be a dead letter topic. ${why}`);
  if (!name.startsWith(deadLetterPrefix))
    throw refusal(`Its name must begin with ${deadLetterPrefix} (errors.deadletterqueue.topic.name.prefix).`);
  if (name.startsWith('_')) throw refusal('Its name must not begin with an underscore.');
  const topicId = metadata.image.topicIds.get(name);
  const topic = topicId && metadata.image.topics.get(topicId);
  if (topic === undefined) throw refusal('Create it first, with errors.deadletterqueue.group.enable=true.');
  if (!effectiveTopicConfig(topic.configs, config.topicDefaults).config.takesDeadLetters)
    throw refusal('Set errors.deadletterqueue.group.enable=true on it.');
  return topic;
}

/**
 * Checks the permissions, and sends a batch of dead letters to the leader of its target partition.
 * @throws INVALID_CONFIG, and the errors of checkCopy, findLeader and Partition.produce.
 */
export async function writeDeadLetters(
  { broker, others }: DeadLetterContext,
  route: DeadLetterRoute,
  batch: Uint8Array,
  signal: AbortSignal,
): Promise<void> {
  checkCopy(broker, route);
  const { topicId, partitions } = deadLetterTopic(broker, route.target);
  const letters = { topicId, partition: route.partition % partitions.length, batch };
  const { there } = findLeader(broker, letters, { forwarded: false });
  if (there === undefined) return appendDeadLetters(broker, letters);
  await withCallTimeout(broker, { signal, timeoutMs: 0 }, `writing dead letters to ${route.target}`, (limits) =>
    others.appendDeadLetters(there, letters, limits),
  );
}

/** Room for a dead letter's own headers, beyond the largest batch that a topic can allow. */
const HEADER_ROOM_BYTES = 64 << 10;

/**
 * Appends a batch of dead letters to a partition that this broker leads. The partition takes ownership of the batch's bytes.
 *
 * A single dead letter may exceed the topic's `max.message.bytes`, because the record was within the limit of its original topic, and has
 * only gained headers.
 */
export async function appendDeadLetters(broker: BrokerContext, { topicId, partition, batch }: DeadLetterBatch): Promise<void> {
  const { partitions, validator, environment, config } = broker;
  const found = partitions.find(topicId, partition);
  deadLetterTopic(broker, found.topic);
  const isSingle = batch.length >= BATCH_HEADER_BYTES && recordCountOf(batch) === 1;
  const largestBytes = Math.min(config.topicDefaults.largestBatchBytes, MAX_BATCH_BYTES + HEADER_ROOM_BYTES);
  await validator.produce(found, batch, {
    maxBytes: isSingle ? largestBytes : undefined,
    acks: 'quorum',
    leaderEpoch: 0,
    deadlineMs: environment.monotonicMs() + config.requestTimeoutMs,
  });
}

/** Checks the dead letter topic that a change of a group's settings names anew. @throws INVALID_CONFIG. */
export function checkDeadLetterTopic(broker: BrokerContext, { configs, before }: SetGroupConfigs): void {
  const topic = configs[DEAD_LETTER_TOPIC]?.trim();
  if (topic && configs[DEAD_LETTER_TOPIC] !== before[DEAD_LETTER_TOPIC]) deadLetterTopic(broker, topic);
}
