/** Describes a topic's partitions by asking their leaders. */

import { FlotillaError } from '../../../base/errors.ts';
import type { BrokerId } from '../../../base/ids.ts';
import { slicesOf } from '../../../base/slices.ts';
import type { MetadataImage, PartitionImage, TopicImage } from '../../../metadata/image.ts';
import { measureForTopicRetention } from '../../maintenance/partial-retention.ts';
import { buildRetainedLog, splitPageForSorting } from '../../maintenance/retained-log.ts';
import type { LeaderStart } from '../../maintenance/retention.ts';
import { measuredSegments, type SegmentSize } from '../../maintenance/topic-retention.ts';
import { SharedNotLeaderErrors } from '../../partition/not-leader.ts';
import { type Call, type CallLimits, type CallOptions, withCallTimeout } from '../call.ts';
import type { BrokerContext } from '../context.ts';
import { failureOf } from '../failures.ts';
import { loadOf } from '../health/led-load.ts';
import type { ClusterContext, DescribeTopicOptions, LeaderLogDescription, PartitionDescription } from '../other-brokers.ts';
import { type ChangedConfig, changedConfigOf, effectOn, loweredTopicBytes, withTopicLimit } from './change-effect.ts';
import { withVisibleSettings } from './topic-names.ts';

/** How many open transactions of one partition are described. */
const MAX_OPEN_TRANSACTIONS = 100;

export interface TopicDescription {
  readonly topic: TopicImage;
  /** The description of each partition, indexed by its number. */
  readonly partitions: readonly PartitionDescription[];
}

/**
 * Collects the descriptions of all leaders that respond, without the parts that the caller may not see.
 * @throws TOPIC_AUTHORIZATION_FAILED, UNKNOWN_TOPIC_OR_PARTITION.
 */
export async function describeTopic(cluster: ClusterContext, call: Call, wanted: DescribeTopicOptions): Promise<TopicDescription> {
  const { broker } = cluster;
  broker.authorizer.require(call.caller, 'describe-topic', wanted.name);
  const { assumed } = wanted;
  if (assumed !== undefined) broker.authorizer.require(call.caller, 'describe-topic-configs', wanted.name);
  if (assumed !== undefined && assumed.owner !== 'topic') broker.authorizer.require(call.caller, 'describe-broker-configs');
  const { topic, partitions } = await describeAtLeaders(cluster, call, wanted);
  const seesKeys = broker.authorizer.allows(call.caller, 'see-hot-keys', topic.name);
  return { topic: withVisibleSettings(broker, call.caller, topic), partitions: seesKeys ? partitions : partitions.map(withoutKeys) };
}

function withoutKeys(partition: PartitionDescription): PartitionDescription {
  const { log } = partition;
  return log?.load === undefined ? partition : { ...partition, log: { ...log, load: { ...log.load, hotKeys: [] } } };
}

/** Describes the local partitions, and asks the leaders of the others. Does not check rights. */
export async function describeAtLeaders(
  cluster: ClusterContext,
  callOptions: CallOptions,
  wanted: DescribeTopicOptions,
): Promise<TopicDescription> {
  const { broker } = cluster;
  const { nodeId } = broker.config;
  const topic = broker.metadata.image.topics.get(broker.partitions.topicIdOf(wanted.name));
  if (topic === undefined) throw new FlotillaError('UNKNOWN_TOPIC_OR_PARTITION', `There is no topic ${wanted.name}.`);
  const change = wanted.assumed && changedConfigOf(broker, topic, wanted.assumed);
  const topicBytes = change && loweredTopicBytes(change);
  const includeSegments = wanted.includeSegments || topicBytes !== undefined;
  const partitions: PartitionDescription[] = [];
  const ledElsewhere = new SharedNotLeaderErrors();
  const unanswered = new Map<number, PartitionImage>();
  for await (const slice of slicesOf(topic.partitions, broker.environment))
    for (const image of slice) {
      const { leader = nodeId, leaderEpoch, partition } = image;
      const isElsewhere = leader !== nodeId && broker.partitions.get(topic.topicId, partition)?.isLeader !== true;
      // Give a partition that is led elsewhere a placeholder error, which its leader's answer replaces.
      const error = isElsewhere && ledElsewhere.of('The partition has another leader. Try again.', { brokerId: leader, leaderEpoch });
      if (error) unanswered.set(partition, image);
      partitions.push(error ? fromMetadata(image, error) : await describeLocal(broker, topic, image, { includeSegments, change }));
    }
  if (callOptions.forwarded) return { topic, partitions };

  const elsewhere = new Set<BrokerId>();
  for (const { error, leader } of partitions) if (error !== undefined && leader !== undefined && leader !== nodeId) elsewhere.add(leader);
  await Promise.all(
    [...elsewhere].map(async (leader) => {
      const responses = await describeRemote(cluster, callOptions, leader, { ...wanted, includeSegments });
      partitions.forEach((known, at) => {
        const response = responses[at];
        if (known.leader !== leader || response === undefined) return;
        partitions[at] = response;
        unanswered.delete(at);
      });
    }),
  );
  for await (const slice of slicesOf([...unanswered.values()], broker.environment))
    for (const image of slice) partitions[image.partition] = await describeLocal(broker, topic, image, { includeSegments, change });
  return { topic, partitions: topicBytes === undefined ? partitions : withTopicLimit(partitions, topicBytes) };
}

function fromMetadata(
  { partition, replicas, recoveries, leader, leaderEpoch }: PartitionImage,
  error?: FlotillaError,
): PartitionDescription {
  return { partition, replicas: replicas.map(({ brokerId }) => brokerId), recoveries, leader, leaderEpoch, log: undefined, error };
}

/** The full description if this broker leads the partition. Otherwise, the metadata and an error. */
async function describeLocal(
  broker: BrokerContext,
  topic: TopicImage,
  image: PartitionImage,
  { includeSegments, change }: { readonly includeSegments: boolean; readonly change: ChangedConfig | undefined },
): Promise<PartitionDescription> {
  let known = fromMetadata(image);
  try {
    const partition = broker.partitions.find(topic.topicId, image.partition);
    const { leaderEpoch: epoch, ...status } = partition.status();
    const segments: SegmentSize[] = [];
    const log: LeaderLogDescription = {
      ...status,
      lastStableOffset: partition.lastStableOffset,
      openTransactions: partition.openTransactions().slice(0, MAX_OPEN_TRANSACTIONS),
      load: loadOf(partition, partition.load.rates(), broker.hotKeys),
      tiers: broker.late.features.value.tiersOf(partition),
      segments,
      ...(partition.isMirror && { isMirror: true }),
    };
    known = { ...known, leader: broker.config.nodeId, leaderEpoch: epoch, log };
    if (change !== undefined) known = { ...known, log: { ...log, effect: await effectOn(broker, partition, change) } };
    if (includeSegments) {
      const { retentionTopicBytes } = change?.after ?? partition.retention;
      let rule = retentionTopicBytes < 0 ? 'never' : broker.partialRetention(partition);
      for (const segment of measuredSegments(await buildRetainedLog(partition.replica.log, splitPageForSorting))) {
        segments.push(...(await measureForTopicRetention(segment, rule, retentionTopicBytes / topic.partitions.length)));
        // Split only the first segment into slices, because slicing reads a segment's whole index.
        rule = 'never';
      }
    }
    return known;
  } catch (error) {
    const leader = hasLeaderLostItsDisk(broker.metadata.image, image) ? undefined : known.leader;
    return { ...known, leader, error: failureOf(broker, error) };
  }
}

/** Whether the listed leader has returned with another data directory. The metadata keeps the last leader until another is elected. */
function hasLeaderLostItsDisk({ brokers }: MetadataImage, { leader, replicas }: PartitionImage): boolean {
  const replica = replicas.find(({ brokerId }) => brokerId === leader);
  return replica !== undefined && replica.directoryId !== brokers.get(replica.brokerId)?.directoryId;
}

/** The other broker's descriptions, by partition. Empty if it cannot be reached, so the local descriptions and their errors remain. */
async function describeRemote(
  { broker, others }: ClusterContext,
  callOptions: CallOptions,
  leader: BrokerId,
  wanted: DescribeTopicOptions,
): Promise<readonly PartitionDescription[]> {
  try {
    return await withCallTimeout(broker, callOptions, `describing ${wanted.name}`, (limits) =>
      others.describeTopic(leader, wanted, limits),
    );
  } catch {
    return [];
  }
}

/** The high watermarks of a topic by partition, from the leaders that can be reached. @throws UNKNOWN_TOPIC_OR_PARTITION. */
export async function fetchHighWatermarks(cluster: ClusterContext, name: string, limits: CallLimits): Promise<ReadonlyMap<number, number>> {
  const { partitions } = await describeAtLeaders(cluster, { ...limits, forwarded: false }, { name, includeSegments: false });
  return new Map(partitions.flatMap(({ partition, log }) => (log === undefined ? [] : [[partition, log.highWatermark]])));
}

/** The segments of a topic by partition, from the leaders that can be reached. @throws UNKNOWN_TOPIC_OR_PARTITION. */
export async function fetchTopicSegments(
  cluster: ClusterContext,
  name: string,
  signal: AbortSignal,
): Promise<ReadonlyMap<number, readonly SegmentSize[]>> {
  const callOptions = { signal, timeoutMs: 0, forwarded: false };
  const { partitions } = await describeAtLeaders(cluster, callOptions, { name, includeSegments: true });
  return new Map(partitions.map(({ partition, log }) => [partition, log?.segments ?? []]));
}

/** Returns where a topic's logs start by partition, from the leaders that answer. */
export async function fetchTopicStarts(
  cluster: ClusterContext,
  name: string,
  signal: AbortSignal,
): Promise<ReadonlyMap<number, LeaderStart>> {
  const callOptions = { signal, timeoutMs: 0, forwarded: false };
  const { topic, partitions } = await describeAtLeaders(cluster, callOptions, { name, includeSegments: false });
  const starts = new Map<number, LeaderStart>();
  for (const { partition, leaderEpoch, log } of partitions) {
    if (log === undefined) continue;
    const localStartOffset = log.tiers?.localStartOffset ?? 0;
    starts.set(partition, { topicId: topic.topicId, leaderEpoch, logStartOffset: log.logStartOffset, localStartOffset });
  }
  return starts;
}
