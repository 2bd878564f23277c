/** Reads the topics of the cluster that a link copies from: their leaders, their start and end offsets, and their settings. */

import { EARLIEST_TIMESTAMP, LATEST_TIMESTAMP } from '../../broker/partition/partition.ts';
import type {
  EpochEnd,
  EpochQuery,
  ItemOutcome,
  LogBound,
  SourceMetadata,
  SourcePartition,
  SourceSetting,
  SourceTopic,
} from '../../features/links/mirrors/source.ts';
import { describeConfigs } from '../api/describe-configs.ts';
import { listOffsets } from '../api/list-offsets.ts';
import { metadata } from '../api/metadata.ts';
import { offsetForLeaderEpoch } from '../api/offset-for-leader-epoch.ts';
import { NO_ERROR } from '../errors.ts';
import { ResourceType } from '../settings.ts';
import type { Read } from '../wire/codec.ts';
import { NO_UUID } from '../wire/primitives.ts';
import type { SourceCluster } from './cluster.ts';
import { type ErrorFields, isOffset, itemError, missingError, offsetError } from './errors.ts';
import { addressText } from './transport.ts';

/** The replica id that marks a request as coming from a client, and not from a broker. */
export const CONSUMER = -1;
export const READ_UNCOMMITTED = 0;
export const READ_COMMITTED = 1;
/** The first version of OffsetForLeaderEpoch that clients may use. Earlier ones are only for brokers. */
const CLIENT_EPOCHS_SINCE = 3;
/** The config source of a setting that the topic overrides. */
const DYNAMIC_TOPIC_CONFIG = 1;
const TOPICS_PER_REQUEST = 500;

/** A partition of the source cluster, without a topic id, because the requests in this file identify topics by name. */
type NamedPartition = Omit<SourcePartition, 'topicId'>;

/** Fetches the brokers and all topics but the internal ones, and updates the cluster's list of brokers. */
export function readMetadata(cluster: SourceCluster, signal: AbortSignal): Promise<SourceMetadata> {
  cluster.rotatePreferred();
  return cluster.anyBroker(signal, async (connection) => {
    const closeAdvice = 'If it needs a login, set security.protocol to SASL_PLAINTEXT or SASL_SSL. Otherwise check that it is up.';
    const response = await connection.send(metadata, { topics: null, allowAutoTopicCreation: false }, signal, { closeAdvice });
    connection.check('to list its topics', response);
    const { clusterId, brokers } = response;
    if (!clusterId || brokers.length === 0) throw connection.error('does not know its cluster yet. Wait until it has started.');
    cluster.updateBrokers(brokers);
    const topics = response.topics
      .filter(({ isInternal, name, partitions }) => !isInternal && name && partitions.length > 0)
      .map(parseTopic);
    return {
      clusterId,
      // Flotilla's own calls name topics by their ids, which a proxy for an older protocol version hides.
      isFlotilla: connection.isFlotilla && topics.every(({ topicId }) => topicId !== ''),
      brokers: cluster.brokers,
      answeredBy: brokers.find((broker) => addressText(broker) === addressText(connection.address))?.nodeId,
      topics: new Map(topics.map((each) => [each.name, each])),
    };
  });
}

function parseTopic({ name, topicId, partitions }: Read<typeof metadata.response>['topics'][number]): SourceTopic {
  const byNumber = new Map(partitions.map((partition) => [partition.partitionIndex, partition]));
  return {
    name: name ?? '',
    topicId: topicId === NO_UUID ? '' : topicId,
    partitions: partitions.map((_, number) => {
      const { leaderId = -1, leaderEpoch = -1, replicaNodes = [] } = byNumber.get(number) ?? {};
      return { leader: leaderId, leaderEpoch, replicas: replicaNodes.length };
    }),
  };
}

export async function readOffsets(
  cluster: SourceCluster,
  broker: number,
  partitions: readonly NamedPartition[],
  which: LogBound,
  signal: AbortSignal,
): Promise<ItemOutcome<number>[]> {
  const connection = await cluster.broker(broker, signal);
  const timestamp = which === 'start' ? EARLIEST_TIMESTAMP : LATEST_TIMESTAMP;
  const topics = byTopic(partitions).map(([name, same]) => ({
    name,
    partitions: same.map(({ partition, leaderEpoch }) => ({ partitionIndex: partition, currentLeaderEpoch: leaderEpoch, timestamp })),
  }));
  const isolationLevel = which === 'stable' ? READ_COMMITTED : READ_UNCOMMITTED;
  const request = { replicaId: CONSUMER, isolationLevel, topics, timeoutMs: cluster.options.requestTimeoutMs };
  const response = await connection.send(listOffsets, request, signal);
  const results = response.topics.flatMap(({ name, partitions: all }) =>
    all.map((each) => [partitionName(name, each.partitionIndex), each] as const),
  );
  return matchResults(cluster, partitions, results, 'the offsets', ({ offset }, what) => (isOffset(offset) ? offset : offsetError(what)));
}

/** Asks the leader where each epoch ends in its log. Every result is undefined if the source is too old to tell clients. */
export async function readEpochEnds(
  cluster: SourceCluster,
  broker: number,
  epochs: readonly Omit<EpochQuery, 'topicId'>[],
  signal: AbortSignal,
): Promise<ItemOutcome<EpochEnd | undefined>[]> {
  const connection = await cluster.broker(broker, signal);
  if ((connection.versionOf(offsetForLeaderEpoch) ?? 0) < CLIENT_EPOCHS_SINCE) return epochs.map(() => undefined);
  const topics = byTopic(epochs).map(([topic, same]) => ({
    topic,
    partitions: same.map(({ partition, leaderEpoch, epoch }) => ({ partition, currentLeaderEpoch: leaderEpoch, leaderEpoch: epoch })),
  }));
  const response = await connection.send(offsetForLeaderEpoch, { replicaId: CONSUMER, topics }, signal);
  const results = response.topics.flatMap(({ topic, partitions }) =>
    partitions.map((each) => [partitionName(topic, each.partition), each] as const),
  );
  return matchResults(cluster, epochs, results, 'the epochs', ({ leaderEpoch, endOffset }, what) =>
    isOffset(endOffset) ? { epoch: leaderEpoch, endOffset } : offsetError(what),
  );
}

export function readTopicConfigs(
  cluster: SourceCluster,
  topics: readonly string[],
  signal: AbortSignal,
): Promise<ItemOutcome<readonly SourceSetting[]>[]> {
  return cluster.anyBroker(signal, async (connection) => {
    const outcomes: ItemOutcome<readonly SourceSetting[]>[] = [];
    for (let at = 0; at < topics.length; at += TOPICS_PER_REQUEST) {
      const names = topics.slice(at, at + TOPICS_PER_REQUEST);
      const resources = names.map((resourceName) => ({ resourceType: ResourceType.topic, resourceName, configurationKeys: null }));
      const { results } = await connection.send(describeConfigs, { resources, includeSynonyms: false }, signal);
      const byName = new Map(results.map((result) => [result.resourceName, result]));
      for (const name of names) outcomes.push(toOutcome(byName.get(name), `the settings of ${name}`, parseSettings));
    }
    return outcomes;
  });
}

export function parseSettings({ configs }: Read<typeof describeConfigs.response>['results'][number]): SourceSetting[] {
  return configs.flatMap(({ name, value, configSource }) =>
    value === null ? [] : [{ key: name, value, isOwn: configSource === DYNAMIC_TOPIC_CONFIG }],
  );
}

export function partitionName(topic: string, partition: number): string {
  return `${topic}-${partition}`;
}

function byTopic<P extends NamedPartition>(partitions: readonly P[]): [string, P[]][] {
  return [...Map.groupBy(partitions, ({ topic }) => topic)];
}

/**
 * Returns the outcome for each partition in the order of the request, because a broker may answer in any order. `take` converts a result
 * that has no error code.
 */
function matchResults<R extends ErrorFields, T>(
  cluster: SourceCluster,
  partitions: readonly NamedPartition[],
  results: readonly (readonly [name: string, result: R])[],
  what: string,
  take: (result: R, what: string) => ItemOutcome<T>,
): ItemOutcome<T>[] {
  if (results.some(([, { errorCode }]) => errorCode !== NO_ERROR)) cluster.markMetadataStale();
  const byName = new Map(results);
  return partitions.map(({ topic, partition }) => {
    const name = partitionName(topic, partition);
    return toOutcome(byName.get(name), `${what} of ${name}`, take);
  });
}

function toOutcome<R extends ErrorFields, T>(
  result: R | undefined,
  what: string,
  take: (result: R, what: string) => ItemOutcome<T>,
): ItemOutcome<T> {
  if (result === undefined) return missingError(what);
  return result.errorCode === NO_ERROR ? take(result, what) : itemError(`to give ${what}`, result);
}
