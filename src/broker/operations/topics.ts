/** Topics: made, deleted, changed, and as this broker knows them. Each change may fail with TOPIC_AUTHORIZATION_FAILED. */

import { FlotillaError } from '../../base/errors.ts';
import type { TopicId } from '../../base/ids.ts';
import { OFFSETS_TOPIC, TRANSACTIONS_TOPIC } from '../../base/internal-topics.ts';
import { collidingTopic } from '../../controller/policy.ts';
import type { AlterTopicConfigs, CreateTopic } from '../../controller/types.ts';
import type { MetadataImage, TopicImage } from '../../metadata/image.ts';
import { TRANSACTIONS_LEVEL } from '../../metadata/records.ts';
import type { Caller } from '../access/caller.ts';
import type { Target } from '../access/rights/rights.ts';
import { validateTopicConfig } from '../config/config.ts';
import type { Call } from './call.ts';
import type { BrokerContext } from './context.ts';
import { type ControllerContext, decide } from './decisions.ts';

export interface CreatedTopic {
  readonly topicId: TopicId;
  /** Where the decision stands in the metadata log. */
  readonly index: number;
  /** As this broker knows it then. Undefined: it does not wait for it, since it only validates or another broker does. */
  readonly known?: NamedTopic | undefined;
}

/** Resolves once every partition has a leader that this broker knows of. Errors: INVALID_TOPIC_EXCEPTION, INVALID_CONFIG, those of Controller.createTopic, UnseenDecisionError. */
export async function createTopic(context: ControllerContext, call: Call, topic: CreateTopic): Promise<CreatedTopic> {
  const { name, configs, validateOnly } = topic;
  context.broker.rights.require(call.caller, 'create-topic', name);
  if (topic.refuseColliding) refuseHiddenCollision(context.broker, call.caller, name);
  if (!call.forwarded) checkNotCoordinators(context.broker, name);
  validateTopicConfig(configs, context.broker.config.topicDefaults);
  const created = await decide(context, call, {
    what: `creating topic ${name}`,
    validateOnly,
    partitions: topic.partitions > 0 ? topic.partitions : context.broker.config.numPartitions,
    ask: (controller, signal) => controller.createTopic(topic, signal),
    carriedOut: (image, { topicId }) => hasLeaders(image, topicId),
  });
  return { ...created, known: validateOnly || call.forwarded ? undefined : topicNamed(context.broker, name) };
}

/** `topicId`: only the topic with this id, not another that has its name by now. Errors: INVALID_TOPIC_EXCEPTION, those of Controller.deleteTopic, UnseenDecisionError. */
export async function deleteTopic(
  context: ControllerContext,
  call: Call,
  topic: { readonly name: string; readonly topicId: TopicId | undefined },
): Promise<{ readonly topicId: TopicId; readonly index: number }> {
  context.broker.rights.require(call.caller, 'delete-topic', targetOf(topic));
  if (topic.name !== '') context.broker.rights.check(call.caller, 'name-topic-to-delete', topic.name);
  if (!call.forwarded) checkNotCoordinators(context.broker, nameOf(context.broker, topic));
  return decide(context, call, {
    what: `deleting topic ${nameOf(context.broker, topic)}`,
    partitions: partitionCount(context.broker, topic),
    ask: (controller, signal) => controller.deleteTopic(topic, signal),
  });
}

/** Resolves, with all that the topic sets then, once this broker obeys; the others follow the same log. Errors: those of Controller.alterTopicConfigs, UnseenDecisionError. */
export async function alterTopicConfigs(
  context: ControllerContext,
  call: Call,
  change: AlterTopicConfigs,
): Promise<{ readonly configs: ReadonlyMap<string, string>; readonly index: number }> {
  const { rights } = context.broker;
  rights.require(call.caller, 'alter-topic-configs', change.name);
  const changed = await decide(context, call, {
    what: `changing topic ${change.name}`,
    ask: (controller, signal) => controller.alterTopicConfigs(change, signal),
  });
  return rights.allows(call.caller, 'describe-topic-configs', change.name) ? changed : { ...changed, configs: new Map() };
}

/** What rights are asked of. The controller refuses a name and an id that are not of the same topic, so the name is enough. */
export function targetOf({ name, topicId }: { readonly name: string; readonly topicId?: TopicId | undefined }): Target {
  return name === '' && topicId !== undefined ? { topicId } : name;
}

/** The controller's refusal would name the other topic. Errors: INVALID_TOPIC_EXCEPTION. */
export function refuseHiddenCollision({ rights, metadata }: BrokerContext, caller: Caller, name: string): void {
  const other = rights.isEnforced ? collidingTopic(metadata.image, name) : undefined;
  if (other === undefined || rights.allows(caller, 'describe-topic', other)) return;
  throw new FlotillaError('INVALID_TOPIC_EXCEPTION', `The name ${name} can't be used. Choose one that differs in more than '.' and '_'.`);
}

/** Its name, also of one that is asked for by its id alone. */
export function nameOf(
  { metadata }: Pick<BrokerContext, 'metadata'>,
  { name, topicId }: { readonly name: string; readonly topicId?: TopicId | undefined },
): string {
  return name === '' && topicId !== undefined ? (metadata.image.topics.get(topicId)?.name ?? name) : name;
}

/** 0: there is no such topic. */
export function partitionCount(broker: Pick<BrokerContext, 'metadata'>, topic: Parameters<typeof nameOf>[1]): number {
  const { topics, topicIds } = broker.metadata.image;
  const topicId = topicIds.get(nameOf(broker, topic));
  return (topicId && topics.get(topicId)?.partitions.length) ?? 0;
}

/** The number of partitions decides which one coordinates a group or a transactional id. Errors: INVALID_TOPIC_EXCEPTION. */
export function checkNotCoordinators({ metadata }: Pick<BrokerContext, 'metadata'>, topic: string): void {
  const isOfTransactions = topic === TRANSACTIONS_TOPIC && metadata.image.featureLevel >= TRANSACTIONS_LEVEL;
  if (topic !== OFFSETS_TOPIC && !isOfTransactions) return;
  const user = isOfTransactions ? 'transactional producer' : 'consumer group';
  throw new FlotillaError(
    'INVALID_TOPIC_EXCEPTION',
    `${topic} is the system's own: it is made when the first ${user} needs it, and keeps its partitions.`,
  );
}

/** All its partitions, or the one. */
export function hasLeaders(image: MetadataImage, topicId: TopicId, partition?: number): boolean {
  const topic = image.topics.get(topicId);
  // A topic that is gone again will never have leaders.
  return (
    topic === undefined || topic.partitions.every((each) => each.leader !== undefined || (partition ?? each.partition) !== each.partition)
  );
}

/** A topic that was asked for by its name. */
export type NamedTopic =
  | { readonly name: string; readonly topic: TopicImage; readonly error: undefined }
  | { readonly name: string; readonly topic: undefined; readonly error: FlotillaError };

/** The error of one that there is not: UNKNOWN_TOPIC_OR_PARTITION. */
export function topicNamed({ metadata, partitions }: BrokerContext, name: string): NamedTopic {
  const { image } = metadata;
  const topicId = image.topicIds.get(name);
  const topic = topicId === undefined ? undefined : image.topics.get(topicId);
  if (topic !== undefined) return { name, topic: withNewerLeaders(topic, partitions), error: undefined };
  return { name, topic, error: new FlotillaError('UNKNOWN_TOPIC_OR_PARTITION', `There is no topic ${name}. Create it first.`) };
}

/** Whoever asks: `topic-names.ts` has what a caller may see. */
export function allTopics({ metadata, partitions }: BrokerContext): readonly TopicImage[] {
  return Array.from(metadata.image.topics.values(), (topic) => withNewerLeaders(topic, partitions));
}

/** With the leaders that this broker's own replicas know: the image hears of those through the controller. */
function withNewerLeaders(topic: TopicImage, partitions: BrokerContext['partitions']): TopicImage {
  const known = topic.partitions.map((image) => {
    const newer = partitions.newerLeader(topic.topicId, image);
    return newer === undefined ? image : { ...image, ...newer };
  });
  return { ...topic, partitions: known };
}
