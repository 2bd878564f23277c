/**
 * What the cluster knows of itself: an immutable image, made by applying the records of the metadata log (records.ts) in order.
 * Every broker holds one and follows it by deltas. After Kafka's MetadataImage / MetadataDelta.
 */
import { type Domains, domainsOf } from '../base/failure-domains.ts';
import type { BrokerId, ClusterId, DirectoryId, ReplicaId, TopicId } from '../base/ids.ts';
import type { SecurityImage } from './security.ts';

export interface MetadataImage {
  /** The index of the last applied entry of the metadata log; 0: nothing yet. */
  readonly index: number;
  readonly clusterId: ClusterId | undefined;
  readonly featureLevel: number;
  readonly brokers: ReadonlyMap<BrokerId, BrokerRegistration>;
  /** Settings of single brokers, and under `undefined` those of the cluster: of every broker that sets nothing else. */
  readonly brokerConfigs: ReadonlyMap<BrokerId | undefined, ReadonlyMap<string, string>>;
  /** Of brokers that were removed: what comes back with one of them, comes back by mistake. */
  readonly removedDirectories: ReadonlySet<DirectoryId>;
  readonly topics: ReadonlyMap<TopicId, TopicImage>;
  readonly topicIds: ReadonlyMap<string, TopicId>;
  readonly nextReplicaId: number;
  readonly nextProducerId: number;
  /** Undefined below feature level 3: there they are who formed the cluster. */
  readonly controllers: ControllersImage | undefined;
  /** The last time that the metadata quorum was formed anew from one survivor. */
  readonly recovery: QuorumRecovery | undefined;
  /** Empty below feature level 5. */
  readonly security: SecurityImage;
}

/** Who keeps the metadata log. Both what is wanted and what is stand in that log, in one order, so neither is ever newer than the other (docs/adr/0012). */
export interface ControllersImage {
  /** Who is to: what people and the controller decide. */
  readonly wanted: readonly ReplicaAssignment[];
  /** The voters by the log's newest committed configuration. */
  readonly voters: readonly ReplicaAssignment[];
  /** Its other members: learners, and voters that leave while both majorities count. */
  readonly others: readonly ReplicaAssignment[];
}

/** A quorum whose majority was gone for good went on from one directory; what only the others knew is lost. */
export interface QuorumRecovery {
  /** Counts them. */
  readonly generation: number;
  readonly brokerId: BrokerId;
  /** The last entry that the survivor had, and its term. */
  readonly lastIndex: number;
  readonly lastTerm: number;
  /** By that machine's clock, milliseconds since the epoch. */
  readonly atMs: number;
  /** Replica ids from here up to `toReplicaId` may have been given out by entries that are lost. */
  readonly fromReplicaId: number;
  readonly toReplicaId: number;
}

/** What a process does (process.roles): hold partitions, and keep the metadata log when it is asked to. */
export const processRoles = ['broker', 'controller'] as const;
export type ProcessRoles = Readonly<Record<(typeof processRoles)[number], boolean>>;

export const ALL_ROLES: ProcessRoles = { broker: true, controller: true };

/**
 * What a person asked of a broker. `draining`: it is to lead nothing, and gets no new replicas. `decommissioning`: besides, its replicas are to go to others,
 * and once it holds none it is removed. In the order of their numbers on disk.
 */
export const brokerStates = ['active', 'draining', 'decommissioning'] as const;
export type BrokerState = (typeof brokerStates)[number];

/** What a broker says of itself when it registers. */
export interface BrokerIntroduction {
  readonly brokerId: BrokerId;
  readonly directoryId: DirectoryId;
  readonly incarnation: number;
  readonly rack: string | undefined;
  /** Advertised address by listener name. */
  readonly listeners: ReadonlyMap<string, string>;
  readonly peerAddress: string;
}

export interface BrokerRegistration extends BrokerIntroduction {
  /** The controller lost its heartbeats. */
  readonly fenced: boolean;
  readonly state: BrokerState;
  readonly roles: ProcessRoles;
  /** Its `broker.machine`. Absent: it is a machine of its own. */
  readonly machine?: string | undefined;
}

/** New replicas of partitions may be put on it. */
export function takesReplicas({ fenced, state, roles }: BrokerRegistration): boolean {
  return !fenced && state === 'active' && roles.broker;
}

/** The rack and the machine of a broker. One that is not registered stands alone. */
export function domainsIn({ brokers }: MetadataImage, brokerId: BrokerId): Domains {
  return domainsOf(brokers.get(brokerId) ?? { brokerId });
}

/** All replicas of the metadata log that are, or may yet be, members of its group; see {@link namedReplicas}. */
export function namedControllers({ wanted, voters, others }: ControllersImage): readonly ReplicaAssignment[] {
  return [...new Map([...voters, ...others, ...wanted].map((replica) => [replica.replicaId, replica])).values()];
}

export interface TopicImage {
  readonly topicId: TopicId;
  readonly name: string;
  readonly configs: ReadonlyMap<string, string>;
  /** By partition number. */
  readonly partitions: readonly PartitionImage[];
}

export interface PartitionImage {
  readonly partition: number;
  /** Counts {@link recoveries}: each made another Raft group of the partition. */
  readonly groupGeneration: number;
  /** The newest last, at most {@link MAX_RECOVERIES}. */
  readonly recoveries: readonly PartitionRecovery[];
  /** How many replicas are still to come in the place of those that the last recovery gave up. */
  readonly owedReplicas: number;
  /** The voters as last reported, the preferred leader first. The truth about voters is the partition's own Raft log. */
  readonly replicas: readonly ReplicaAssignment[];
  /** The committed configuration that `replicas` are from: the index of its entry, the term of the leader that reported it. 0 and 0: from the topic's creation. */
  readonly configuration: { readonly term: number; readonly index: number };
  /** Counts the targets that were set, so that a report says which of them it is about. */
  readonly targetEpoch: number;
  /** Who is to hold the partition, where that is to change. */
  readonly target: ReplicaTarget | undefined;
  /** Of the replicas named here, those that their brokers gave up for good. */
  readonly failed: readonly ReplicaId[];
  /** As last reported, monotone in leaderEpoch. */
  readonly leader: BrokerId | undefined;
  readonly leaderEpoch: number;
}

/** Recoveries that are remembered of a partition. */
export const MAX_RECOVERIES = 8;

/** The partition went on from one replica when the majority was gone for good (docs/adr/0013). */
export interface PartitionRecovery {
  /** Of the group that goes on. */
  readonly groupGeneration: number;
  /** Whose log it goes on with, under the same id. */
  readonly replicaId: ReplicaId;
  readonly brokerId: BrokerId;
  /** Where that log ended. What was acknowledged from here on is lost. */
  readonly endOffset: number;
  /** Of that log's last entry. What was acknowledged in a later term is lost, too: the survivor may have had other records there, which nobody ever committed. */
  readonly lastTerm: number;
  /** Those of the groups before are below it, those of this one are above. */
  readonly leaderEpoch: number;
  /** Milliseconds since the epoch, by the controller's clock. */
  readonly atMs: number;
}

export interface ReplicaTarget {
  /** The preferred leader first. */
  readonly replicas: readonly ReplicaAssignment[];
  /** Of targets before this one: the partition's leader may have made them members, so they stay until it has reported a configuration for this target. */
  readonly leaving: readonly ReplicaAssignment[];
}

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
  readonly changedConfigs: readonly TopicImage[];
  /** Partitions whose leader or epoch changed. */
  readonly changedLeaders: readonly { readonly topic: TopicImage; readonly partition: PartitionImage }[];
  /** Partitions of topics that were there before, whose replicas, target or failed replicas changed. */
  readonly changedReplicas: readonly { readonly topic: TopicImage; readonly partition: PartitionImage }[];
  /** Of topics that were there before. */
  readonly addedPartitions: readonly { readonly topic: TopicImage; readonly partition: PartitionImage }[];
  readonly changedBrokers: readonly BrokerRegistration[];
  readonly removedBrokers: readonly BrokerId[];
  /** Settings of brokers, or of the cluster, changed. */
  readonly changedBrokerConfigs: boolean;
  readonly changedControllers: boolean;
  /** Users, ACLs, quotas or delegation tokens changed. */
  readonly changedSecurity: boolean;
}

/**
 * All replicas that are, or may yet be, members of the partition's group: only what is not named here may be deleted. Their order is part of a format
 * (setTargets in records.ts): the voters as last reported, what leaves, what is wanted; each where it is named first.
 */
export function namedReplicas({ replicas, target }: Pick<PartitionImage, 'replicas' | 'target'>): readonly ReplicaAssignment[] {
  if (target === undefined) return replicas;
  const named = new Map([...replicas, ...target.leaving, ...target.replicas].map((replica) => [replica.replicaId, replica]));
  return [...named.values()];
}

/** A broker's own copy of the image, whoever feeds it: the local controller replica, or a stream from one. */
export interface MetadataView {
  readonly image: MetadataImage;
  /** Called for each delta in log order, and once at once with everything that is there. Returns the unsubscribe. */
  subscribe(subscriber: (delta: MetadataDelta) => void): () => void;
  /** Resolves when the image has reached the index. */
  reached(index: number, signal: AbortSignal): Promise<void>;
}
