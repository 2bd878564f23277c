/** Creates, deletes, alters and looks up topics. Every change can fail with TOPIC_AUTHORIZATION_FAILED. */

import { FlotillaError } from '../../../base/errors.ts';
import type { TopicId } from '../../../base/ids.ts';
import { withTimeout } from '../../../base/timeout.ts';
import { unregisteredVoters } from '../../../controller/default-replicas.ts';
import { collidingTopic } from '../../../controller/policy.ts';
import type { AlterTopicConfigs, CreateTopic } from '../../../controller/types.ts';
import type { MetadataImage, PartitionImage, TopicImage } from '../../../metadata/image.ts';
import type { Target } from '../../access/authorization/broker-authorizer.ts';
import type { Caller } from '../../access/caller.ts';
import { validateTopicConfig } from '../../config/topic-config.ts';
import { imageOfTopic } from '../../coordinators/topic.ts';
import { until } from '../../time/image-wait.ts';
import type { Call } from '../call.ts';
import type { BrokerContext } from '../context.ts';
import { type ControllerContext, decide } from '../decisions.ts';
import type { ClusterContext } from '../other-brokers.ts';
import { refuseLateCompaction } from './late-compaction.ts';
import { guardCreation, guardDeletion, guardSettings } from './topic-guard.ts';

export interface CreatedTopic {
  readonly topicId: TopicId;
  /** The position of the decision in the metadata log. */
  readonly index: number;
  /**
   * The new topic as this broker knows it. Undefined if the call was forwarded or only validated, because this broker does not wait then.
   */
  readonly known?: NamedTopic | undefined;
}

/**
 * Creates a topic, and resolves once every partition has a leader that this broker knows of.
 * @throws INVALID_TOPIC_EXCEPTION, INVALID_CONFIG, and the errors of Controller.createTopic, UnseenDecisionError.
 */
export async function createTopic(context: ControllerContext, call: Call, topic: CreateTopic): Promise<CreatedTopic> {
  const { name, configs, validateOnly } = topic;
  context.broker.authorizer.require(call.caller, 'create-topic', name);
  if (topic.refuseColliding) refuseHiddenCollision(context.broker, call.caller, name);
  guardCreation(context.broker, call, topic);
  validateTopicConfig(configs, context.broker.config.topicDefaults);
  const partitions = topic.partitions > 0 ? topic.partitions : context.broker.config.numPartitions;
  const created = await decide(context, call, {
    what: `creating topic ${name}`,
    validateOnly,
    partitions,
    placed: partitions,
    send: async (controller, signal) => {
      if (topic.replicas === 0 && !call.forwarded) await awaitVoters(context.broker, signal);
      return controller.createTopic(topic, signal);
    },
    isApplied: (image, { topicId }) => hasLeaders(image, topicId),
  });
  return { ...created, known: validateOnly || call.forwarded ? undefined : topicNamed(context.broker, name) };
}

/** How long a topic with the default number of replicas waits for the brokers of a cluster that is still forming. */
const FORMING_WAIT_MS = 3_000;

/** Waits briefly until all voters of a new cluster have registered, because the default replication factor depends on their machines. */
async function awaitVoters({ config, metadata, environment }: BrokerContext, signal: AbortSignal): Promise<void> {
  const isFormed = (image: MetadataImage) => unregisteredVoters(image).length === 0;
  if (config.defaultReplicationFactor !== undefined || isFormed(metadata.image)) return;
  try {
    await withTimeout(environment, FORMING_WAIT_MS, signal, 'waiting for brokers', (limit) => until(metadata, isFormed, limit));
  } catch (error) {
    // Continue after the timeout, and let the controller decide what a missing voter means for the topic.
    if (signal.aborted) throw error;
  }
}

/**
 * Deletes a topic. With `topicId`, deletes only the topic with that id, not a newer topic with the same name.
 * @throws INVALID_TOPIC_EXCEPTION, and the errors of Controller.deleteTopic, UnseenDecisionError.
 */
export async function deleteTopic(
  context: ControllerContext,
  call: Call,
  topic: { readonly name: string; readonly topicId: TopicId | undefined },
): Promise<{ readonly topicId: TopicId; readonly index: number }> {
  context.broker.authorizer.require(call.caller, 'delete-topic', targetOf(topic));
  if (topic.name !== '') context.broker.authorizer.check(call.caller, 'name-topic-to-delete', topic.name);
  await guardDeletion(context.broker, call, nameOf(context.broker, topic), 'topic');
  const lossDetector = call.forwarded ? undefined : context.broker.late.lossDetector.value;
  const recordLosses = lossDetector && (await lossDetector.beforeTopicDeletion(nameOf(context.broker, topic)));
  const deleted = await decide(context, call, {
    what: `deleting topic ${nameOf(context.broker, topic)}`,
    partitions: partitionCount(context.broker, topic),
    send: (controller, signal) => controller.deleteTopic(topic, signal),
  });
  if (recordLosses !== undefined) await recordLosses(deleted.topicId);
  return deleted;
}

/**
 * Resolves with all of the topic's overrides, once the change is in effect on this broker. Other brokers follow the same log.
 * @throws The errors of refuseLateCompaction and Controller.alterTopicConfigs, UnseenDecisionError.
 */
export async function alterTopicConfigs(
  context: ControllerContext & ClusterContext,
  call: Call,
  change: AlterTopicConfigs,
): Promise<{ readonly configs: ReadonlyMap<string, string>; readonly index: number }> {
  const { authorizer, metadata } = context.broker;
  authorizer.require(call.caller, 'alter-topic-configs', change.name);
  guardSettings(context.broker, call, change);
  const topic = imageOfTopic(metadata.image, change.name);
  if (topic !== undefined) await refuseLateCompaction(context, call, [topic], { ...change, owner: 'topic' });
  const changed = await decide(context, call, {
    what: `changing topic ${change.name}`,
    send: (controller, signal) => controller.alterTopicConfigs(change, signal),
  });
  return authorizer.allows(call.caller, 'describe-topic-configs', change.name) ? changed : { ...changed, configs: new Map() };
}

/** The resource to authorize. The name is enough, because the controller refuses a name and an id that belong to different topics. */
export function targetOf({ name, topicId }: { readonly name: string; readonly topicId?: TopicId | undefined }): Target {
  return name === '' && topicId !== undefined ? { topicId } : name;
}

/**
 * Refuses a name that collides with a topic that the caller may not see, because the controller's error would name that topic.
 * @throws INVALID_TOPIC_EXCEPTION.
 */
export function refuseHiddenCollision({ authorizer, metadata }: BrokerContext, caller: Caller, name: string): void {
  const other = authorizer.isEnforced ? collidingTopic(metadata.image, name) : undefined;
  if (other === undefined || authorizer.allows(caller, 'describe-topic', other)) return;
  throw new FlotillaError('INVALID_TOPIC_EXCEPTION', `The name ${name} cannot be used. Choose one that differs in more than '.' and '_'.`);
}

/** The topic's name, even if the request gives only its id. */
export function nameOf(
  { metadata }: Pick<BrokerContext, 'metadata'>,
  { name, topicId }: { readonly name: string; readonly topicId?: TopicId | undefined },
): string {
  return name === '' && topicId !== undefined ? (metadata.image.topics.get(topicId)?.name ?? name) : name;
}

/** Returns the topic's number of partitions, or 0 if it does not exist. */
export function partitionCount(broker: Pick<BrokerContext, 'metadata'>, topic: Parameters<typeof nameOf>[1]): number {
  const { topics, topicIds } = broker.metadata.image;
  const topicId = topicIds.get(nameOf(broker, topic));
  return (topicId && topics.get(topicId)?.partitions.length) ?? 0;
}

/** Reports whether all partitions have leaders, or only the given partition. */
export function hasLeaders(image: MetadataImage, topicId: TopicId, partition?: number): boolean {
  const topic = image.topics.get(topicId);
  // Answer true for a deleted topic, so that callers stop waiting for leaders that will never come.
  if (topic === undefined) return true;
  const wanted = partition === undefined ? topic.partitions : topic.partitions.slice(partition, partition + 1);
  // Partitions are opened in order, so the search from the end is short while many have no leader.
  return wanted.findLast(({ leader }) => leader === undefined) === undefined;
}

/** The result of looking up a topic by name. */
export type NamedTopic =
  | { readonly name: string; readonly topic: TopicImage; readonly error: undefined }
  | { readonly name: string; readonly topic: undefined; readonly error: FlotillaError };

/** Looks up a topic without checking rights. The result's error is UNKNOWN_TOPIC_OR_PARTITION if the topic does not exist. */
export function topicNamed({ metadata, partitions }: BrokerContext, name: string): NamedTopic {
  const { image } = metadata;
  const topicId = image.topicIds.get(name);
  const topic = topicId === undefined ? undefined : image.topics.get(topicId);
  if (topic !== undefined) return { name, topic: withNewerLeaders(topic, partitions), error: undefined };
  return { name, topic, error: new FlotillaError('UNKNOWN_TOPIC_OR_PARTITION', `There is no topic ${name}. Create it first.`) };
}

/** Returns all topics without checking rights. See `topic-names.ts` for the topics that a caller may see. */
export function allTopics({ metadata, partitions }: BrokerContext): readonly TopicImage[] {
  return Array.from(metadata.image.topics.values(), (topic) => withNewerLeaders(topic, partitions));
}

/**
 * Adds newer leaders that this broker's replicas know. The metadata image learns of them later, through the controller.
 * Returns the same topic if there are none, so that callers can keep what they derive from it.
 */
function withNewerLeaders(topic: TopicImage, partitions: BrokerContext['partitions']): TopicImage {
  let known: PartitionImage[] | undefined;
  for (const image of topic.partitions) {
    const newer = partitions.newerLeader(topic.topicId, image);
    if (newer === undefined) continue;
    known ??= [...topic.partitions];
    known[image.partition] = { ...image, ...newer };
  }
  return known === undefined ? topic : { ...topic, partitions: known };
}
