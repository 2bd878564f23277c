/** Metadata: the brokers, and the topics with their partition leaders. The request may create missing topics automatically. */
import { FlotillaError } from '../../base/errors.ts';
import type { TopicId } from '../../base/ids.ts';
import { isInternal } from '../../base/internal-topics.ts';
import { autoCreateTopics } from '../../broker/operations/topics/auto-create.ts';
import { requestedTopic, visibleTopics } from '../../broker/operations/topics/topic-names.ts';
import { type NamedTopic, topicNamed } from '../../broker/operations/topics/topics.ts';
import type { MetadataImage, PartitionImage, TopicImage } from '../../metadata/image.ts';
import { defineApi, type KafkaCall } from '../api.ts';
import { AUTHORIZED_OPERATIONS_OMITTED, authorizedOperations, clusterOperations } from '../authorized-operations.ts';
import { controllerNode, liveBrokers, registeredNode } from '../brokers.ts';
import { NO_ERROR, outcomeOf } from '../errors.ts';
import { type ListenerBrokers, partitionView } from '../partition-view.ts';
import type { Read, Written } from '../wire/codec.ts';
import { EncodedOnceArray, repeatable } from '../wire/encoded-once.ts';
import { boolean, int16, int32, NO_UUID, string, uuid } from '../wire/primitives.ts';
import { array, between, from, nullable, struct } from '../wire/schema.ts';

const LEADER_NOT_AVAILABLE = 5;
const LISTENER_NOT_FOUND = 72;
const UNKNOWN_TOPIC_ID = 100;
/** From this many partitions on, a topic's partition list is encoded once and reused for all clients. */
const MANY_PARTITIONS = 32;

const partition = struct({
  errorCode: int16,
  partitionIndex: int32,
  leaderId: int32,
  leaderEpoch: from(7, int32, -1),
  replicaNodes: array(int32),
  isrNodes: array(int32),
  offlineReplicas: from(5, array(int32)),
});

const topic = struct({
  errorCode: int16,
  name: nullable(string, 12),
  topicId: from(10, uuid),
  isInternal: from(1, boolean),
  partitions: repeatable(array(partition)),
  topicAuthorizedOperations: from(8, int32, AUTHORIZED_OPERATIONS_OMITTED),
});

const request = struct({
  topics: nullable(array(struct({ topicId: from(10, uuid), name: nullable(string, 10) })), 1),
  allowAutoTopicCreation: from(4, boolean, true),
  includeClusterAuthorizedOperations: between(8, 10, boolean),
  includeTopicAuthorizedOperations: from(8, boolean),
});

export const metadata = defineApi({
  key: 3,
  name: 'Metadata',
  versions: [0, 13],
  flexibleSince: 9,
  request,
  response: struct({
    throttleTimeMs: from(3, int32),
    brokers: array(struct({ nodeId: int32, host: string, port: int32, rack: from(1, nullable(string)) })),
    clusterId: from(2, nullable(string)),
    controllerId: from(1, int32, -1),
    topics: array(topic),
    clusterAuthorizedOperations: between(8, 10, int32, AUTHORIZED_OPERATIONS_OMITTED),
    errorCode: from(13, int16),
  }),
  handle: async (requested, call) => ({
    topics: await describeTopics(requested, call),
    brokers: liveBrokers(call),
    clusterId: call.operations.broker.metadata.image.clusterId ?? null,
    controllerId: controllerNode(call),
    clusterAuthorizedOperations: requested.includeClusterAuthorizedOperations ? clusterOperations(call) : AUTHORIZED_OPERATIONS_OMITTED,
  }),
  refuse: ({ errorCode }, { topics }) => ({
    errorCode,
    brokers: [],
    topics: (topics ?? []).map(({ name, topicId }) => ({ errorCode, name, topicId, partitions: [] })),
  }),
});

type MetadataRequest = Read<typeof request>;
/** A topic as the Metadata response describes it. */
type TopicView = Written<typeof topic>;
/** A partition as the Metadata response describes it. */
type PartitionView = Written<typeof partition>;

/**
 * Describes the requested topics. All topics are requested with an empty list in version 0, and with null in later versions.
 * @throws INVALID_REQUEST
 */
async function describeTopics(
  { topics, allowAutoTopicCreation, includeTopicAuthorizedOperations }: MetadataRequest,
  call: KafkaCall,
): Promise<readonly TopicView[]> {
  const { broker } = call.operations;
  const view = (image: TopicImage) => topicView(image, call, includeTopicAuthorizedOperations);
  if (topics === null || (call.version === 0 && topics.length === 0)) return visibleTopics(broker, call.caller).map(view);
  if (call.version < 12 && topics.some(({ name, topicId }) => name === null || topicId !== NO_UUID))
    throw new FlotillaError('INVALID_REQUEST', 'Topics can be requested by id only from version 12 on. Request them by name.');
  // An id wins over a name, because Java's client sends the name "" with an id, where other clients send null.
  const isById = ({ name, topicId }: (typeof topics)[number]) => name === null || topicId !== NO_UUID;
  const names = [...new Set(topics.flatMap((each) => (isById(each) ? [] : (each.name ?? []))))];
  const ids = new Set(topics.filter(isById).map(({ topicId }) => topicId));
  const named = allowAutoTopicCreation
    ? await autoCreateTopics(call.operations, call, names)
    : names.map((name) => requestedTopic(broker, call.caller, name));
  return [...named.map((each) => namedView(each, view)), ...Array.from(ids, (topicId) => topicById(topicId, call, view))];
}

function namedView({ name, topic: image, error }: NamedTopic, view: (image: TopicImage) => TopicView): TopicView {
  return image === undefined ? { name, errorCode: outcomeOf(error).errorCode, isInternal: isInternal(name), partitions: [] } : view(image);
}

function topicById(topicId: string, { operations: { broker }, caller }: KafkaCall, view: (image: TopicImage) => TopicView): TopicView {
  const refusal = broker.authorizer.refusal(caller, 'describe-topic', { topicId: topicId as TopicId });
  if (refusal !== undefined) return { name: null, topicId, errorCode: refusal.number, partitions: [] };
  const known = broker.metadata.image.topics.get(topicId as TopicId);
  const named = known && topicNamed(broker, known.name);
  if (named?.topic !== undefined) return view(named.topic);
  return { name: null, topicId, errorCode: UNKNOWN_TOPIC_ID, partitions: [] };
}

function topicView({ name, topicId, partitions }: TopicImage, call: KafkaCall, includesOperations: boolean): TopicView {
  return {
    errorCode: NO_ERROR,
    name,
    topicId,
    isInternal: isInternal(name),
    partitions: partitionsView(partitions, call),
    topicAuthorizedOperations: includesOperations ? authorizedOperations(call, 'topic', name) : AUTHORIZED_OPERATIONS_OMITTED,
  };
}

/**
 * A cache of encoded partition lists, with three levels of keys: a topic's array of partitions, the cluster's map of brokers, and the
 * listener. The array and the map are immutable and are replaced on any change, so an outdated entry is never found, and is garbage
 * collected.
 */
const repeatedViews = new WeakMap<
  readonly PartitionImage[],
  WeakMap<MetadataImage['brokers'], Map<string, EncodedOnceArray<PartitionView>>>
>();

function partitionsView(partitions: readonly PartitionImage[], call: KafkaCall): TopicView['partitions'] {
  const { brokers } = call.operations.broker.metadata.image;
  const { listener } = call.caller;
  const make = () => {
    const audience = { brokers, listener };
    return partitions.map((image) => {
      const shown = partitionView(image, audience);
      return { errorCode: shown.leaderId === -1 ? leaderError(image, audience) : NO_ERROR, ...shown };
    });
  };
  if (partitions.length < MANY_PARTITIONS) return make();
  const byBrokers = repeatedViews.getOrInsertComputed(partitions, () => new WeakMap());
  const byListener = byBrokers.getOrInsertComputed(brokers, () => new Map());
  return byListener.getOrInsertComputed(listener, () => new EncodedOnceArray(make));
}

/** The error code for an unreachable leader. */
function leaderError({ leader }: PartitionImage, { brokers, listener }: ListenerBrokers): number {
  const isUp = leader !== undefined && brokers.get(leader)?.fenced === false;
  return isUp && registeredNode({ brokers }, listener, leader) === undefined ? LISTENER_NOT_FOUND : LEADER_NOT_AVAILABLE;
}
