import type { FlotillaError } from '../../base/errors.ts';
import type { PartitionTiers } from '../../contracts/tiers.ts';
import type { DescribeTopicResponse, TopicMetadata } from '../../gen/flotilla/v1/admin_pb.ts';
import type { ConfigEntry } from '../../gen/flotilla/v1/common_pb.ts';
import { fromWire } from '../cluster/calls.ts';
import { loadOf, type PartitionLoad } from '../health/partition-load.ts';
import { type PartitionRecovery, readRecoveries } from './partition-recovery.ts';

export interface TopicPartitionInfo {
  readonly partition: number;
  /** The leader's broker id, or undefined if no leader is known. */
  readonly leader: number | undefined;
  readonly leaderEpoch: number;
  /** Broker ids, the preferred leader first. */
  readonly replicas: readonly number[];
  /** Past recoveries with data loss, oldest first. See {@link Admin.recoverPartition}. */
  readonly recoveries: readonly PartitionRecovery[];
}

export interface TopicInfo {
  readonly name: string;
  /** The topic's id as 32 hex digits. */
  readonly topicId: string;
  readonly partitions: readonly (TopicPartitionInfo & {
    /** Set if an operator chose the brokers, so that the balancer leaves the partition on them. */
    readonly pinned?: true;
  })[];
  readonly configs: Readonly<{ [key: string]: string }>;
  /**
   * Set while the topic is a read-only mirror of another cluster's topic. `link` names the link that copies it. The topic takes no writes
   * until it is promoted.
   */
  readonly mirror?: { readonly link: string };
  /**
   * Set if the topic was a mirror: when its promotion or failover was decided, in milliseconds since the epoch. Topics that one command has
   * promoted have the same value.
   */
  readonly promotedAtMs?: number;
}

export interface TopicDescription extends Omit<TopicInfo, 'partitions'> {
  readonly partitions: readonly PartitionInfo[];
}

export interface PartitionInfo extends TopicPartitionInfo {
  /** The first offset that can be read. Like the other offsets, it is -1 if the leader could not be asked. */
  readonly logStartOffset: number;
  readonly highWatermark: number;
  /** `read_committed` readers stop here: at the first offset of the oldest open transaction, or else at the high watermark. */
  readonly lastStableOffset: number;
  /** The partition's open transactions, oldest first, up to 100. */
  readonly openTransactions: readonly OpenTransactionInfo[];
  /** The size of the log. Each record counts once, whether it is on disk, in the object store or in both. */
  readonly sizeBytes: number;
  /** Set if the partition uses the store, for tiered storage or for backups. */
  readonly tiers?: PartitionTiers;
  /** Set while the partition is a mirror. That lasts until its leader has carried out the topic's promotion. */
  readonly isMirror?: true;
  /** The ids of the brokers whose log is in sync with the leader's. */
  readonly inSync: readonly number[];
  /** Undefined if the leader could not be reached. */
  readonly load: PartitionLoad | undefined;
  /** Set if the leader could not be reached. The offsets and sizes are then not known. */
  readonly error: FlotillaError | undefined;
}

/** A transaction that has records in a partition and has not ended there. */
export interface OpenTransactionInfo {
  /** Undefined if the caller may not describe the id, or its coordinator did not report it. */
  readonly transactionalId: string | undefined;
  readonly producerId: number;
  readonly epoch: number;
  /** The offset of the transaction's first record in this partition. */
  readonly firstOffset: number;
  /** Milliseconds since the leader's replica first saw the transaction. A restart of that broker resets it. */
  readonly ageMs: number;
}

export function topicInfo(topic: TopicMetadata): TopicInfo {
  const partitions = topic.partitions.map(({ partition, leader, leaderEpoch, replicas, recoveries, pinned }) => ({
    partition,
    leader: idOf(leader),
    leaderEpoch,
    replicas,
    recoveries: readRecoveries(recoveries),
    ...(pinned === true && { pinned }),
  }));
  return { name: topic.name, topicId: topic.topicId.toHex(), partitions, configs: configsOf(topic.configs), ...mirrorFieldsOf(topic) };
}

/** Converts a DescribeTopic response. `ids` maps producer ids to transactional ids. */
export function topicDescription(response: DescribeTopicResponse, ids: ReadonlyMap<number, string>): TopicDescription {
  const { name, topicId, partitions, configs } = response;
  const described = partitions.map((each) => ({
    partition: each.partition,
    leader: idOf(each.leader),
    leaderEpoch: each.leaderEpoch,
    replicas: each.replicas,
    recoveries: readRecoveries(each.recoveries),
    logStartOffset: Number(each.logStartOffset),
    highWatermark: Number(each.highWatermark),
    lastStableOffset: Number(each.lastStableOffset ?? each.highWatermark),
    openTransactions: each.openTransactions.map(({ producerId, epoch, firstOffset, ageMs }) => ({
      transactionalId: ids.get(Number(producerId)),
      producerId: Number(producerId),
      epoch,
      firstOffset: Number(firstOffset),
      ageMs: Number(ageMs),
    })),
    sizeBytes: Number(each.sizeBytes),
    ...(each.tiers !== undefined && { tiers: tiersOf(each.tiers) }),
    ...(each.isMirror && { isMirror: true as const }),
    inSync: each.inSync,
    load: loadOf(each.load),
    error: each.error && fromWire(each.error),
  }));
  return {
    name,
    topicId: topicId.toHex(),
    partitions: described,
    configs: configsOf(configs),
    ...mirrorFieldsOf(response),
  };
}

function mirrorFieldsOf({ mirror, promotedAtMs }: TopicMetadata | DescribeTopicResponse): Pick<TopicInfo, 'mirror' | 'promotedAtMs'> {
  return { ...(mirror && { mirror: { link: mirror.link } }), ...(promotedAtMs !== undefined && { promotedAtMs }) };
}

function tiersOf({ localBytes, remoteBytes, localStartOffset, remoteEndOffset, pendingBytes, behindMs }: PartitionTiers): PartitionTiers {
  return { localBytes, remoteBytes, localStartOffset, remoteEndOffset, pendingBytes, behindMs };
}

export function configsOf(entries: readonly ConfigEntry[]): Readonly<{ [key: string]: string }> {
  return Object.fromEntries(entries.map(({ key, value }) => [key, value]));
}

export function idOf(brokerId: number): number | undefined {
  return brokerId === 0 ? undefined : brokerId;
}
