/** Requests to other brokers, for work that only a partition's leader can do and for facts that only that broker knows. */
import type { FlotillaError } from '../../base/errors.ts';
import type { BrokerId, ReplicaId } from '../../base/ids.ts';
import type { PartitionTiers } from '../../contracts/tiers.ts';
import type { OpenTransaction } from '../../coordinator/transaction/participant.ts';
import type { PartitionRecovery } from '../../metadata/image.ts';
import type { EmptyRestart, PartitionBackup } from '../../metadata/restarts.ts';
import type { SettingType } from '../config/setting-type.ts';
import type { ConfigSource } from '../config/sources.ts';
import type { SegmentSize } from '../maintenance/topic-retention.ts';
import type { CallLimits } from './call.ts';
import type { BrokerContext } from './context.ts';
import type { TopicPositions } from './groups/group-positions.ts';
import type { LedLoad } from './health/led-load.ts';
import type { PartitionOffset, RecordTimes } from './health/survey.ts';

/**
 * The calls that this broker makes to others. The other broker answers or refuses, and does not forward the request.
 * @throws The errors that it returns, BROKER_NOT_AVAILABLE (it is not registered), NETWORK_EXCEPTION, REQUEST_TIMED_OUT, ABORTED.
 */
export interface OtherBrokers {
  /** Returns the broker's description of each partition, by partition number. Only those that it leads are complete. */
  describeTopic(broker: BrokerId, topic: DescribeTopicOptions, limits: CallLimits): Promise<readonly PartitionDescription[]>;
  /** Advances the log start of a partition that the broker leads, and resolves with the new offset. */
  deleteRecords(
    broker: BrokerId,
    records: { readonly topic: string; readonly partition: number; readonly beforeOffset: number },
    limits: CallLimits,
  ): Promise<number>;
  transferLeadership(
    broker: BrokerId,
    transfer: { readonly topic: string; readonly partition: number; readonly to: BrokerId },
    limits: CallLimits,
  ): Promise<void>;
  /** The client ids of a group's connected members. The broker is the group's coordinator. */
  connectedClients(broker: BrokerId, groupId: string, limits: CallLimits): Promise<readonly string[]>;
  /** The committed offsets of the groups that the broker coordinates. */
  groupOffsets(broker: BrokerId, limits: CallLimits): Promise<readonly GroupOffsets[]>;
  /** Describes the committed records that follow these positions in the broker's partitions. */
  recordTimes(broker: BrokerId, positions: readonly PartitionOffset[], limits: CallLimits): Promise<RecordTimes>;
  /** That broker's own settings. */
  describeConfigs(broker: BrokerId, limits: CallLimits): Promise<readonly DescribedSetting[]>;
  /**
   * Returns the offset up to which the replica's log has been compacted for at least delete.retention.ms (ADR 7). Returns 0 if the
   * broker now has a different replica, or no intact one.
   */
  settledTo(
    broker: BrokerId,
    replica: { readonly topic: string; readonly partition: number; readonly replicaId: ReplicaId },
    limits: CallLimits,
  ): Promise<number>;
}

export interface DescribeTopicOptions {
  readonly name: string;
  /** Whether to list the segments of each log, which requires reads from it. */
  readonly includeSegments: boolean;
  /** A change whose effect on each log is wanted. */
  readonly assumed?: AssumedChange | undefined;
}

/** A change of the settings of the described topic, the cluster or one broker. */
export interface AssumedChange {
  readonly owner: 'topic' | 'cluster' | BrokerId;
  readonly set: ReadonlyMap<string, string>;
  readonly remove: readonly string[];
}

/** What a change of settings would delete from a partition. */
export interface ChangeEffect {
  /** The records before this offset would be past their retention. The log's start if the change adds none to those. */
  readonly retainedFrom: number;
  readonly startsCompaction: boolean;
}

export interface GroupOffsets {
  readonly group: string;
  readonly topics: readonly TopicPositions[];
}

/** The context of operations that may need another broker. */
export interface ClusterContext {
  readonly broker: BrokerContext;
  readonly others: OtherBrokers;
}

export interface PartitionDescription {
  readonly partition: number;
  /** Undefined if no leader is known. */
  readonly leader: BrokerId | undefined;
  readonly leaderEpoch: number;
  /** The brokers of the replicas, the preferred leader first. */
  readonly replicas: readonly BrokerId[];
  readonly recoveries: readonly DescribedRecovery[];
  /** The leader's description of its log. Undefined if it gave none, and {@link error} then has the reason. */
  readonly log: LeaderLogDescription | undefined;
  /** Why the description is missing. If `log` is also set, only some of its segments could not be read. */
  readonly error: FlotillaError | undefined;
}

/** A past recovery of a partition that had lost its majority. `restart` is set if no replica had survived. */
export interface DescribedRecovery extends Pick<PartitionRecovery, 'groupGeneration' | 'brokerId' | 'endOffset' | 'atMs'> {
  readonly restart?:
    | (Omit<EmptyRestart, 'queueGroups' | 'backup'> & { readonly backup?: Pick<PartitionBackup, 'backupId' | 'capturedAtMs'> })
    | undefined;
}

/** What a partition's leader knows of its log. */
export interface LeaderLogDescription {
  readonly logStartOffset: number;
  readonly highWatermark: number;
  readonly lastStableOffset: number;
  /** The oldest open transactions, oldest first. */
  readonly openTransactions: readonly OpenTransaction[];
  /** The log's size on the disk and in the bucket, with each record counted once. */
  readonly sizeBytes: number;
  /** The split between disk and bucket. Set if the partition uses the object store. */
  readonly tiers?: PartitionTiers | undefined;
  readonly inSync: readonly number[];
  /** The traffic on the partition. */
  readonly load: LedLoad | undefined;
  /** The sizes of the log's segments. Empty unless requested. */
  readonly segments: readonly SegmentSize[];
  /** The effect of the assumed change. Undefined if there is none. */
  readonly effect?: ChangeEffect | undefined;
  /** Set while the partition is a mirror, which lasts until its leader has carried out the topic's promotion. */
  readonly isMirror?: true;
}

/** A setting and the source of its value. */
export interface DescribedSetting {
  readonly key: string;
  /** The value as it was written. Undefined if there is none. */
  readonly value: string | undefined;
  /** Where the value comes from. Undefined for a source that this release does not know. */
  readonly source: ConfigSource | 'topic' | 'group' | 'subscription' | undefined;
  /** The broker setting that applies if the topic does not set this one. */
  readonly sourceKey: string | undefined;
  /** True if the setting can change while brokers run. */
  readonly dynamic: boolean;
  readonly doc: string;
  /** Why the broker ignores the configured value. Undefined if the value is in effect. */
  readonly problem: string | undefined;
  /** Set for a Kafka setting that has no effect in Flotilla, whatever its value. Gives the reason. */
  readonly noEffect: string | undefined;
  readonly type: SettingType;
  /** The value as Kafka clients parse it: in bytes or milliseconds, without a unit. Undefined if there is none. */
  readonly plainValue: string | undefined;
  /** True if the value must not be shown. */
  readonly sensitive: boolean;
  /** All values of the setting, in order of precedence. */
  readonly synonyms: readonly SettingSynonym[];
}

/** One source of a setting's value. For a topic setting, this includes the corresponding broker settings. */
export interface SettingSynonym extends Pick<DescribedSetting, 'key' | 'plainValue'> {
  readonly source: NonNullable<DescribedSetting['source']>;
}
