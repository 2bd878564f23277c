/**
 * The services of the metadata quorum. Every broker has a Controller: the real one while it leads the quorum, and otherwise a stub that
 * calls the leader.
 */

import type { BrokerId, DirectoryId, ReplicaId, TopicId } from '../base/ids.ts';
import type { BrokerState, ProcessRoles, ReplicaAssignment } from '../metadata/image.ts';
import type { PartitionBackup } from '../metadata/restarts.ts';
import type { SchemaIdsRecord } from '../metadata/schema-ids.ts';
import type { SecurityRecord } from '../metadata/security-records.ts';
import type { Owner } from '../security/owner.ts';
import type { QuorumStatus } from './quorum-status.ts';

export interface Controller {
  /**
   * Rejects with INVALID_TOPIC_EXCEPTION, TOPIC_ALREADY_EXISTS, INVALID_PARTITIONS, INVALID_REPLICATION_FACTOR, INVALID_CONFIG,
   * NOT_CONTROLLER or REQUEST_TIMED_OUT.
   */
  createTopic(request: CreateTopic, signal: AbortSignal): Promise<{ readonly topicId: TopicId; readonly index: number }>;
  deleteTopic(
    request: { readonly name: string; readonly topicId: TopicId | undefined },
    signal: AbortSignal,
  ): Promise<{ topicId: TopicId; index: number }>;
  /**
   * Resolves with the topic's settings after the change. Rejects with UNKNOWN_TOPIC_OR_PARTITION, INVALID_CONFIG or INVALID_UPDATE_VERSION.
   */
  alterTopicConfigs(
    change: AlterTopicConfigs,
    signal: AbortSignal,
  ): Promise<{ readonly configs: ReadonlyMap<string, string>; readonly index: number }>;
  allocateProducerIds(count: number, signal: AbortSignal): Promise<{ readonly first: number; readonly count: number }>;
  registerBroker(registration: RegisterBroker, signal: AbortSignal): Promise<void>;
  heartbeat(heartbeat: BrokerHeartbeat, signal: AbortSignal): Promise<void>;
  /**
   * Starts or cancels the reassignments atomically. Resolves once the decision is committed, not when the replicas have moved. See
   * reassignment.ts for errors. `validateOnly` checks everything and changes nothing.
   */
  reassign(
    changes: readonly Reassignment[],
    options: { readonly validateOnly: boolean },
    signal: AbortSignal,
  ): Promise<{ readonly index: number }>;
  /**
   * Decides an operator's request. It is idempotent. See operations.ts for errors. `validateOnly` checks everything and changes nothing.
   */
  operate(operation: Operation, options: { readonly validateOnly: boolean }, signal: AbortSignal): Promise<{ readonly index: number }>;
  /** Records a broker's report on its replicas. Duplicate and late reports are ignored. Rejects with BROKER_ID_NOT_REGISTERED. */
  reportReplicas(report: ReplicaReport, signal: AbortSignal): Promise<{ readonly index: number }>;
  /**
   * Reports each broker's progress in the metadata log. Rejects with NOT_CONTROLLER, REQUEST_TIMED_OUT, or UNSUPPORTED_VERSION if an
   * earlier release leads the quorum.
   */
  describeQuorum(signal: AbortSignal): Promise<QuorumStatus>;
}

/** The leader of the metadata quorum. */
export interface ControllerHint {
  readonly brokerId: number;
  /** The address at which brokers reach it. */
  readonly address: string;
  readonly leaderEpoch: number;
}

/** An operator's request concerning topics, brokers or the cluster. */
export type Operation =
  /** `partitions` is the new total number of partitions. `force` lets a compacted topic grow although it has records. */
  | {
      readonly type: 'growTopic';
      readonly topic: string;
      readonly topicId?: TopicId | undefined;
      readonly partitions: number;
      readonly force?: boolean;
    }
  /** `replicas` is the new number of replicas of each partition. */
  | { readonly type: 'setReplicationFactor'; readonly topic: string; readonly topicId?: TopicId | undefined; readonly replicas: number }
  | { readonly type: 'raiseFeatureLevel'; readonly level: number }
  /** `force` applies the change even if partitions would have no leader, or replicas would have nowhere to go. */
  | { readonly type: 'changeBrokerState'; readonly brokerId: BrokerId; readonly state: BrokerState; readonly force: boolean }
  /** Changes the state of all brokers of a machine, as `changeBrokerState` does for one. */
  | { readonly type: 'changeMachineState'; readonly machine: string; readonly state: BrokerState; readonly force: boolean }
  /** Adds brokers to the metadata quorum and removes brokers from it. */
  | { readonly type: 'changeControllers'; readonly add: readonly BrokerId[]; readonly remove: readonly BrokerId[] }
  /** Records the highest id that the schema registry has given out in a context. */
  | ({ readonly type: 'keepSchemaId' } & Omit<SchemaIdsRecord, 'type'>)
  | RecoverPartition
  | AlterBrokerConfigs
  | SetGroupConfigs
  | SetMetricsSubscription
  | PlaceTopic
  | PlacePartitions
  | ChangeSecurity;

/** A change to users, ACLs, quotas and delegation tokens. It contains the keys of credentials, so never log it. */
export interface ChangeSecurity {
  readonly type: 'changeSecurity';
  /** The changes, which are applied in order. If there are none, the response only reports the index of the metadata log. */
  readonly changes: readonly SecurityRecord[];
  /** If true, the operation does nothing if the cluster has ever had a user. */
  readonly onlyAsFirstUsers?: boolean;
  /** Users that must exist, or else the operation is refused. This keeps a user from getting a delegation token while being removed. */
  readonly requiredUsers?: readonly string[];
  /**
   * The passwords that the sender has seen, by user, as `passwordsOf` writes them. The operation is refused if one has changed since, so
   * that adding a user replaces none, and a replaced password gets no delegation token.
   */
  readonly seenPasswords?: ReadonlyMap<string, string>;
  /** If set, the operation is refused unless this principal may still alter the cluster from this host afterwards. */
  readonly requiredAdministrator?: RequiredAdministrator | undefined;
}

/** A principal that must keep the right to alter the cluster, with what is needed to evaluate the ACLs for it. */
interface RequiredAdministrator {
  readonly principal: string;
  readonly host: string;
  /** Whether everybody may use a resource that has no ACL: `allow.everyone.if.no.acl.found`. */
  readonly allowsWithoutAcl: boolean;
  /** The groups that the principal's OAuth token claims. */
  readonly claimedGroups?: string[];
}

/** A topic whose replicas the user places explicitly. */
export interface PlaceTopic {
  readonly type: 'placeTopic';
  /** The new topic's id. The caller chooses it, so that a retry after a lost response is recognized. */
  readonly topicId: TopicId;
  readonly name: string;
  readonly configs: Readonly<Record<string, string>>;
  /** The brokers of each partition, preferred leader first. */
  readonly partitions: readonly (readonly BrokerId[])[];
}

/** Additional partitions of a topic, whose replicas the user places explicitly. */
export interface PlacePartitions {
  readonly type: 'placePartitions';
  readonly topic: string;
  readonly topicId?: TopicId | undefined;
  /** The topic's current number of partitions. */
  readonly present: number;
  /** The brokers of each new partition, preferred leader first. */
  readonly partitions: readonly (readonly BrokerId[])[];
}

/** Abandons the majority of a partition's replicas and continues from one survivor. Records that the survivor lacks are lost. */
export interface RecoverPartition {
  readonly type: 'recoverPartition';
  readonly topic: string;
  readonly topicId?: TopicId | undefined;
  readonly partition: number;
  /**
   * The generation of the partition's Raft group as the caller saw it. Each recovery increases the generation, so an outdated request is
   * refused.
   */
  readonly generation: number;
  /** The id of the surviving replica. */
  readonly replicaId: ReplicaId;
  /** The end offset of the survivor's log. */
  readonly endOffset: number;
  /** The term of the survivor's last entry. */
  readonly lastTerm: number;
  /** The highest term that any replica of the group reported. */
  readonly term: number;
  /**
   * If true, recover even though a majority of the replicas is intact and live. With `empty`, it means only that the restart may proceed
   * although the object store cannot be read.
   */
  readonly force: boolean;
  /** Set if there is no survivor, and the partition is to restart with an empty log. See partition-restart.ts. */
  readonly empty?: RestartSurvey;
}

/** What the live brokers and the object store still know of a partition that is to be restarted with an empty log. */
export interface RestartSurvey {
  /** The offset after the highest one that a consumer group or an unusable replica has. */
  readonly knownEndOffset: number;
  /** The offset after the last record in the bucket's segments and backups. */
  readonly bucketEndOffset: number;
  /** The replicas on live brokers from which the partition cannot be recovered. */
  readonly unusableReplicas: readonly ReplicaId[];
  /** The queue groups that work on the topic. */
  readonly queueGroups: readonly string[];
  /** Set if the new log is to begin with the records of this backup, instead of empty. */
  readonly backup?: PartitionBackup;
}

/** An atomic change to a broker's settings. */
export interface AlterBrokerConfigs {
  readonly type: 'alterBrokerConfigs';
  /** If undefined, changes the cluster-wide defaults, which apply to every broker that does not override them. */
  readonly brokerId: BrokerId | undefined;
  readonly set: Readonly<Record<string, string>>;
  /** The keys to remove. Removing a key that is not set is not an error. */
  readonly remove: readonly string[];
  /** The settings that the change is based on. The change is applied only if they are still exactly the current settings. */
  readonly before?: Readonly<Record<string, string>> | undefined;
}

/** Replaces the settings of a group, if they are still those in `before`. */
export interface SetGroupConfigs {
  readonly type: 'setGroupConfigs';
  readonly groupId: string;
  readonly configs: Readonly<Record<string, string>>;
  readonly before: Readonly<Record<string, string>>;
  /**
   * The new owner of each setting, by key. An owner is the user with whose rights the setting takes effect. A setting that changes and is
   * not listed here loses its owner.
   */
  readonly owners?: Readonly<Record<string, Owner>>;
}

/**
 * Replaces the settings of a subscription to clients' metrics, if they are still those in `before`. Empty `configs` delete the
 * subscription.
 */
export interface SetMetricsSubscription extends Pick<SetGroupConfigs, 'configs' | 'before'> {
  readonly type: 'setMetricsSubscription';
  readonly name: string;
}

/** A request to move one partition's replicas to other brokers, or to cancel such a move. */
export interface Reassignment {
  readonly topic: string;
  /** If set, the topic must have this id, so that a new topic with the same name does not match. */
  readonly topicId?: TopicId | undefined;
  readonly partition: number;
  /** The new brokers, preferred leader first. Undefined cancels the reassignment in progress. */
  readonly brokers: readonly BrokerId[] | undefined;
  /** False hands the partition to the balancer, which may move it again. Default: true, which keeps it on these brokers. */
  readonly pin?: boolean | undefined;
}

/** A broker's report to the controller about its replicas: committed membership changes, failed replicas and lagging followers. */
export interface ReplicaReport {
  readonly brokerId: BrokerId;
  readonly incarnation: number;
  readonly committed: readonly CommittedConfiguration[];
  /** Replicas on this broker that cannot be restored. */
  readonly failed: readonly FailedReplica[];
  /** The followers that are out of sync, for partitions that this broker leads. */
  readonly lagging?: readonly LaggingReport[];
}

/** The replicas of a partition that are not in sync, as its leader sees them. */
export interface LaggingReport {
  readonly topicId: TopicId;
  readonly partition: number;
  readonly leaderEpoch: number;
  readonly brokers: readonly BrokerId[];
}

/** A replica that its broker cannot restore and that must be replaced. */
export interface FailedReplica {
  readonly topicId: TopicId;
  readonly partition: number;
  /** The generation of the partition's Raft group, which each recovery increases. */
  readonly generation: number;
  readonly replicaId: ReplicaId;
}

/**
 * The newest configuration in a partition leader's log. It is committed, not joint and has no learners, so the voters are the only members.
 */
export interface CommittedConfiguration {
  readonly topicId: TopicId;
  readonly partition: number;
  readonly leaderEpoch: number;
  /** The index of the configuration's entry, or 0 for the group's initial configuration. */
  readonly index: number;
  /** The epoch of the newest reassignment target that the leader has seen. */
  readonly targetEpoch: number;
  readonly voters: readonly ReplicaAssignment[];
}

export interface CreateTopic {
  readonly name: string;
  /** From 1 to MAX_PARTITIONS (100,000). 0 selects num.partitions. */
  readonly partitions: number;
  /** The replication factor. 0 selects default.replication.factor. */
  readonly replicas: number;
  readonly configs: ReadonlyMap<string, string>;
  readonly validateOnly: boolean;
  /** Refuse a name that differs from another only in '.' versus '_', as Kafka does. By default, a warning is logged instead. */
  readonly refuseColliding?: boolean;
}

export interface AlterTopicConfigs {
  readonly name: string;
  readonly set: ReadonlyMap<string, string>;
  readonly remove: readonly string[];
  readonly validateOnly: boolean;
  /** The settings that the change is based on. The change is applied only if they are still exactly the topic's settings. */
  readonly before?: ReadonlyMap<string, string> | undefined;
}

export interface RegisterBroker {
  readonly brokerId: BrokerId;
  readonly directoryId: DirectoryId;
  readonly incarnation: number;
  /**
   * The incarnations (process starts) that ran on this copy of the data directory before. If any other incarnation is registered with the
   * directory, the registration is refused.
   *
   * Not set if the process will rebuild all its replicas anyway. Also not set if no broker could tell the process at its start which
   * incarnation was registered, as after a restore of the whole cluster.
   */
  readonly earlier?: readonly number[] | undefined;
  readonly rack: string | undefined;
  /** The name of the machine that the broker runs on. If not set, the broker counts as a machine of its own. */
  readonly machine?: string | undefined;
  readonly listeners: ReadonlyMap<string, string>;
  readonly peerAddress: string;
  readonly roles: ProcessRoles;
}

export interface BrokerHeartbeat {
  readonly brokerId: BrokerId;
  readonly incarnation: number;
  readonly leaders: readonly {
    readonly topicId: TopicId;
    readonly partition: number;
    readonly leader: BrokerId;
    readonly leaderEpoch: number;
  }[];
  readonly stopping: boolean;
  readonly metadataIndex: number;
  /** The highest feature level that the broker supports. */
  readonly maxFeatureLevel: number;
  /** The load of the partitions that the broker leads. Sent only with some heartbeats. */
  readonly load?: LeaderLoad | undefined;
  /** The broker's flotilla.broker.replicas.max. Not set by earlier releases, which send no usage either. */
  readonly maxReplicas?: number | undefined;
  /** The broker's disk usage and replica sizes. Sent only with some heartbeats. */
  readonly usage?: UsageReport | undefined;
}

/** A broker's disk, and all its open replicas. */
export interface UsageReport {
  /** The broker's file system. Undefined if the broker could not measure it. */
  readonly disk: DiskReport | undefined;
  readonly topics: readonly TopicUsage[];
}

/** The file system of a broker's data directory. Sizes are in bytes. */
export interface DiskReport {
  /** Identifies the file system on the broker's machine. Empty if that is not known. */
  readonly device: string;
  readonly freeBytes: number;
  /** The broker refuses records when less than this is free. */
  readonly watermarkBytes: number;
  /** The size of removed replicas that will be purged soon. */
  readonly reclaimableBytes: number;
}

/** A broker's replicas of one topic. The three lists have one item for each replica. */
export interface TopicUsage {
  readonly topicId: TopicId;
  readonly partitions: readonly number[];
  /** The sizes on the local disk. */
  readonly bytes: readonly number[];
  readonly endOffsets: readonly number[];
}

/** A broker's load from the partitions that it leads. */
export interface LeaderLoad {
  /** The total load, in bytes per second in and out, plus a fixed cost per request. */
  readonly weight: number;
  /** The number of partitions that the broker leads. */
  readonly partitions: number;
  /** The heaviest of those partitions, at most 200. */
  readonly heaviest: readonly PartitionWeight[];
}

/** The load of leading one partition, in the unit of `LeaderLoad.weight`. */
export interface PartitionWeight {
  readonly topicId: TopicId;
  readonly partition: number;
  readonly weight: number;
}
