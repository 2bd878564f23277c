/**
 * The cluster's metadata, as an immutable image built by applying the records of the metadata log (records.ts) in order. Every broker holds
 * an image and updates it with deltas. Modelled on Kafka's MetadataImage and MetadataDelta.
 */

import { domainsOf, type FailureDomains } from '../base/failure-domains.ts';
import type { BrokerId, ClusterId, DirectoryId, ReplicaId, TopicId } from '../base/ids.ts';
import type { MoveReason } from '../contracts/move-reasons.ts';
import type { MetricsSubscriptions } from './client-metrics.ts';
import type { GroupConfigs } from './group-configs.ts';
import type { LinkCuts } from './link-cuts.ts';
import type { Links, MirrorImage } from './links.ts';
import type { EmptyRestart } from './restarts.ts';
import type { RestoresImage, TopicSource } from './restores.ts';
import type { SchemaIdsImage } from './schema-ids.ts';
import type { SecurityImage } from './security.ts';

export interface MetadataImage extends RestoresImage {
  /** The index of the last applied entry of the metadata log, or 0 if there is none. */
  readonly index: number;
  readonly clusterId: ClusterId | undefined;
  readonly featureLevel: number;
  /** Whether the cluster was formed at feature level 17 or later. */
  readonly isFormedWithBalancer?: true | undefined;
  readonly brokers: ReadonlyMap<BrokerId, BrokerRegistration>;
  /** Settings by broker. The key `undefined` holds the cluster-wide defaults. */
  readonly brokerConfigs: ReadonlyMap<BrokerId | undefined, ReadonlyMap<string, string>>;
  /** The settings of groups. */
  readonly groupConfigs: GroupConfigs;
  /** The subscriptions to clients' metrics. */
  readonly metricsSubscriptions: MetricsSubscriptions;
  /** The data directories of removed brokers. A broker that tries to register with one of them is refused. */
  readonly removedDirectories: ReadonlySet<DirectoryId>;
  readonly topics: ReadonlyMap<TopicId, TopicImage>;
  readonly topicIds: ReadonlyMap<string, TopicId>;
  readonly nextReplicaId: number;
  readonly nextProducerId: number;
  /** The members of the metadata quorum. Undefined until the first controller has recorded them. */
  readonly controllers: ControllersImage | undefined;
  /** The last recovery of the metadata quorum from a single survivor. */
  readonly recovery: QuorumRecovery | undefined;
  /** Users, ACLs, quotas and delegation tokens. */
  readonly security: SecurityImage;
  /** The highest schema ids. Undefined until the registry stores a schema. */
  readonly schemaIds?: SchemaIdsImage | undefined;
  /** The links to other clusters, or undefined if there are none. */
  readonly links?: Links | undefined;
  /** The consistent cuts to which the links can fail over, or undefined if there are none. */
  readonly linkCuts?: LinkCuts | undefined;
}

/**
 * The members of the metadata quorum. The desired and the actual members are both recorded in the metadata log, so every broker sees their
 * changes in the same order (ADR 12).
 */
export interface ControllersImage {
  /** The desired members, as decided by operators and the controller. */
  readonly wanted: readonly ReplicaAssignment[];
  /** The voters in the log's newest committed configuration. */
  readonly voters: readonly ReplicaAssignment[];
  /** The other members of that configuration: learners, and the outgoing voters of a joint configuration. */
  readonly others: readonly ReplicaAssignment[];
}

/**
 * Records that the metadata quorum permanently lost its majority, and continued from the log of one surviving controller. Entries that only
 * the other controllers had are lost.
 */
export interface QuorumRecovery {
  /** The number of recoveries so far. */
  readonly generation: number;
  readonly brokerId: BrokerId;
  /** The last entry that the survivor had, and its term. */
  readonly lastIndex: number;
  readonly lastTerm: number;
  /** Milliseconds since the epoch, by the survivor's clock. */
  readonly atMs: number;
  /** The start of the range of replica ids, up to `toReplicaId`, that the lost entries may have allocated. These ids are not used again. */
  readonly fromReplicaId: number;
  readonly toReplicaId: number;
}

/** The values of process.roles. A broker holds partitions. A controller keeps the metadata log if it is asked to. */
export const processRoles = ['broker', 'controller'] as const;
/** For each of the roles `broker` and `controller`, whether a process has it. */
export type ProcessRoles = Readonly<Record<(typeof processRoles)[number], boolean>>;

export const ALL_ROLES: ProcessRoles = { broker: true, controller: true };

/**
 * The states that an operator can give a broker, in the order of their numbers on disk. A `draining` broker transfers its leaderships and
 * gets no new replicas. A `decommissioning` broker also loses its replicas to others, and is removed once it has none.
 */
export const brokerStates = ['active', 'draining', 'decommissioning'] as const;
/** The state that an operator has given a broker: `active`, `draining` or `decommissioning`. */
export type BrokerState = (typeof brokerStates)[number];

/** The information that a broker sends when it registers. */
export interface BrokerRegistrationInfo {
  readonly brokerId: BrokerId;
  readonly directoryId: DirectoryId;
  readonly incarnation: number;
  readonly rack: string | undefined;
  /** Advertised address by listener name. */
  readonly listeners: ReadonlyMap<string, string>;
  readonly peerAddress: string;
}

export interface BrokerRegistration extends BrokerRegistrationInfo {
  /** True if the controller no longer receives the broker's heartbeats. */
  readonly fenced: boolean;
  readonly state: BrokerState;
  readonly roles: ProcessRoles;
  /** The broker's `broker.machine`. If not set, the broker counts as a machine of its own. */
  readonly machine?: string | undefined;
}

/** Reports whether new partition replicas may be placed on the broker. */
export function acceptsReplicas({ fenced, state, roles }: BrokerRegistration): boolean {
  return !fenced && state === 'active' && roles.broker;
}

/** Whether all replicas must move off the broker, because it is being decommissioned or no longer has the broker role. */
export function isRetiring(broker: BrokerRegistration | undefined): boolean {
  return broker !== undefined && (broker.state === 'decommissioning' || !broker.roles.broker);
}

/** Returns the rack and machine of a broker. An unregistered broker shares neither with any other. */
export function domainsIn({ brokers }: MetadataImage, brokerId: BrokerId): FailureDomains {
  return domainsOf(brokers.get(brokerId) ?? { brokerId });
}

/**
 * Returns all replicas of the metadata log that are, or may yet become, members of its Raft group. {@link namedReplicas} does the same for
 * a partition.
 */
export function namedControllers({ wanted, voters, others }: ControllersImage): readonly ReplicaAssignment[] {
  return [...new Map([...voters, ...others, ...wanted].map((replica) => [replica.replicaId, replica])).values()];
}

export interface TopicImage {
  readonly topicId: TopicId;
  readonly name: string;
  readonly configs: ReadonlyMap<string, string>;
  /** The topic's partitions, indexed by partition number. */
  readonly partitions: readonly PartitionImage[];
  /**
   * When the topic last gained partitions, in milliseconds since the epoch. The key of an older record may belong to another partition now.
   * Not set if the operator has accepted that, with `force`.
   */
  readonly keysMovedAtMs?: number;
  /** Set if the topic was restored from a backup. */
  readonly source?: TopicSource;
  /** Set if the topic is or was a mirror: a copy of a topic in another cluster, kept up to date by a link. */
  readonly mirror?: MirrorImage;
}

export interface PartitionImage {
  readonly partition: number;
  /** The number of {@link recoveries}. Each recovery gives the partition a new Raft group. */
  readonly groupGeneration: number;
  /**
   * The most recent times that the partition lost its majority and continued in a new Raft group, newest last, at most {@link
   * MAX_RECOVERIES}.
   */
  readonly recoveries: readonly PartitionRecovery[];
  /** The number of replicas still to be added: those that the last recovery dropped, or that a new topic had no broker for. */
  readonly owedReplicas: number;
  /** The voters as last reported, preferred leader first. The partition's own Raft log is the authority on voters. */
  readonly replicas: readonly ReplicaAssignment[];
  /**
   * The committed configuration that `replicas` came from: the index of its entry, and the term of the leader that reported it. Both are 0
   * for the configuration from the topic's creation.
   */
  readonly configuration: { readonly term: number; readonly index: number };
  /**
   * The number of reassignments (values of `target`) started so far. The partition's leader includes it in its reports, to say which
   * reassignment they are about.
   */
  readonly targetEpoch: number;
  /** The replicas that the partition is moving to, if a change is in progress. */
  readonly target: ReplicaTarget | undefined;
  /**
   * The replicas that their brokers have reported as impossible to restore. Each stays here until it is neither in `replicas` nor in
   * `target`.
   */
  readonly failed: readonly ReplicaId[];
  /** The brokers whose replicas are not in sync, sorted. Not set if there are none. See lagging.ts. */
  readonly lagging?: readonly BrokerId[];
  /**
   * Set if an operator chose the partition's brokers. The balancer then moves the partition only to keep its data
   * safe, and not to even out load.
   */
  readonly pinned?: true;
  /** The leader as last reported. `leaderEpoch` never decreases. */
  readonly leader: BrokerId | undefined;
  readonly leaderEpoch: number;
}

/** The number of recoveries remembered per partition. */
export const MAX_RECOVERIES = 8;

/** Records that the partition permanently lost its majority and continued from one replica, or from none (ADR 13). */
export interface PartitionRecovery {
  /** The generation of the new group. */
  readonly groupGeneration: number;
  /** The surviving replica. It keeps its id and its log in the new group. */
  readonly replicaId: ReplicaId;
  readonly brokerId: BrokerId;
  /** The end offset of the survivor's log. Acknowledged records from this offset on are lost. */
  readonly endOffset: number;
  /**
   * The term of the survivor's last entry. Records acknowledged in a later term are also lost, because the survivor may have had different,
   * uncommitted records at those offsets.
   */
  readonly lastTerm: number;
  /**
   * The leader epoch that separates the two Raft groups: all epochs from before the recovery are below it, and all later epochs are above
   * it.
   */
  readonly leaderEpoch: number;
  /** Milliseconds since the epoch, by the controller's clock. */
  readonly atMs: number;
  /** Set if no replica survived. The replica is then a new one, and `endOffset` and `lastTerm` are those of its backup, or 0. */
  readonly restart?: EmptyRestart;
}

/** The replicas that a partition is moving to, and those that it may have to drop on the way. */
export interface ReplicaTarget {
  /** The wanted replicas, the preferred leader first. */
  readonly replicas: readonly ReplicaAssignment[];
  /**
   * Replicas that an earlier, replaced reassignment wanted and this one does not. The partition's leader may already have added them, so
   * they are kept until the leader reports a configuration for this reassignment.
   */
  readonly leaving: readonly ReplicaAssignment[];
  /** Why the balancer started this move. Not set if the move did not come from the balancer. */
  readonly reason?: MoveReason;
}

/** One replica of a Raft group: its id, and the broker and data directory that it is on. */
export interface ReplicaAssignment {
  readonly replicaId: ReplicaId;
  readonly brokerId: BrokerId;
  readonly directoryId: DirectoryId;
}

/** What one committed entry of the metadata log changed. */
export interface MetadataDelta {
  readonly image: MetadataImage;
  readonly createdTopics: readonly TopicImage[];
  readonly deletedTopics: readonly TopicImage[];
  /** Existing topics whose settings or mirror changed. */
  readonly changedConfigs: readonly TopicImage[];
  /** Partitions whose leader or epoch changed. */
  readonly changedLeaders: readonly { readonly topic: TopicImage; readonly partition: PartitionImage }[];
  /** Existing partitions in which the replicas, the reassignment (`target`), the `pinned` flag or the failed replicas changed. */
  readonly changedReplicas: readonly { readonly topic: TopicImage; readonly partition: PartitionImage }[];
  /** Existing topics in which the lagging replicas of a partition changed. */
  readonly changedLagging: readonly TopicImage[];
  /** Partitions that were added to existing topics. */
  readonly addedPartitions: readonly { readonly topic: TopicImage; readonly partition: PartitionImage }[];
  readonly changedBrokers: readonly BrokerRegistration[];
  readonly removedBrokers: readonly BrokerId[];
  /** True if the settings of a broker, or the cluster-wide defaults, changed. */
  readonly changedBrokerConfigs: boolean;
  readonly changedControllers: boolean;
  /** True if users, ACLs, quotas or delegation tokens changed. */
  readonly changedSecurity: boolean;
}

/**
 * Returns all replicas that are, or may yet become, members of the partition's group. Only replicas that are not named here may be deleted.
 *
 * The order is part of a stored format (setTargets in records.ts): the last reported voters, then the leaving replicas, then the wanted
 * ones. Each replica appears at its first occurrence.
 */
export function namedReplicas({ replicas, target }: Pick<PartitionImage, 'replicas' | 'target'>): readonly ReplicaAssignment[] {
  if (target === undefined) return replicas;
  const named = new Map([...replicas, ...target.leaving, ...target.replicas].map((replica) => [replica.replicaId, replica]));
  return [...named.values()];
}

/** A broker's own copy of the image. It is fed either by the local controller replica or by a stream from a remote one. */
export interface MetadataView {
  readonly image: MetadataImage;
  /**
   * Calls the subscriber immediately with the whole current state, then with each delta in log order. Returns a function that unsubscribes.
   */
  subscribe(subscriber: (delta: MetadataDelta) => void): () => void;
  /** Resolves when the image has reached the index. */
  reached(index: number, signal: AbortSignal): Promise<void>;
}
