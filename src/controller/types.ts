/** What the metadata quorum does for others. Every broker has one: local when it leads group 0, else a stub that asks the leader. */
import type { BrokerId, DirectoryId, ReplicaId, TopicId } from '../base/ids.ts';
import type { BrokerState, ProcessRoles, ReplicaAssignment } from '../metadata/image.ts';
import type { SecurityRecord } from '../metadata/security-records.ts';
import type { QuorumStatus } from './quorum-status.ts';

export interface Controller {
  /** Errors: INVALID_TOPIC_EXCEPTION, TOPIC_ALREADY_EXISTS, INVALID_PARTITIONS, INVALID_REPLICATION_FACTOR, INVALID_CONFIG, NOT_CONTROLLER, REQUEST_TIMED_OUT. */
  createTopic(request: CreateTopic, signal: AbortSignal): Promise<{ readonly topicId: TopicId; readonly index: number }>;
  deleteTopic(
    request: { readonly name: string; readonly topicId: TopicId | undefined },
    signal: AbortSignal,
  ): Promise<{ topicId: TopicId; index: number }>;
  /** Resolves with all that the topic sets then. Errors: UNKNOWN_TOPIC_OR_PARTITION, INVALID_CONFIG, INVALID_UPDATE_VERSION. */
  alterTopicConfigs(
    change: AlterTopicConfigs,
    signal: AbortSignal,
  ): Promise<{ readonly configs: ReadonlyMap<string, string>; readonly index: number }>;
  allocateProducerIds(count: number, signal: AbortSignal): Promise<{ readonly first: number; readonly count: number }>;
  registerBroker(registration: RegisterBroker, signal: AbortSignal): Promise<void>;
  heartbeat(heartbeat: BrokerHeartbeat, signal: AbortSignal): Promise<void>;
  /** Sets where partitions are to be, all or none; see reassignment.ts for errors. Resolves once that is decided. `validateOnly` checks everything and changes nothing. */
  reassign(
    changes: readonly Reassignment[],
    options: { readonly validateOnly: boolean },
    signal: AbortSignal,
  ): Promise<{ readonly index: number }>;
  /** Decides what a person asks for; what is so already changes nothing. See operations.ts for errors. `validateOnly` checks everything and changes nothing. */
  operate(operation: Operation, options: { readonly validateOnly: boolean }, signal: AbortSignal): Promise<{ readonly index: number }>;
  /** May come again and late: what is not news is ignored. Errors: BROKER_ID_NOT_REGISTERED. */
  reportReplicas(report: ReplicaReport, signal: AbortSignal): Promise<{ readonly index: number }>;
  /** How far everybody is with the metadata log. Errors: NOT_CONTROLLER, REQUEST_TIMED_OUT, UNSUPPORTED_VERSION (an earlier release leads the quorum). */
  describeQuorum(signal: AbortSignal): Promise<QuorumStatus>;
}

/** Who leads the metadata quorum. */
export interface ControllerHint {
  readonly brokerId: number;
  /** Where brokers reach it. */
  readonly address: string;
  readonly leaderEpoch: number;
}

/** What people ask of topics, brokers and the cluster. */
export type Operation =
  /** `partitions`: how many the topic is to have in all. */
  | { readonly type: 'growTopic'; readonly topic: string; readonly topicId?: TopicId | undefined; readonly partitions: number }
  /** `replicas`: how many each partition of the topic is to have. */
  | { readonly type: 'setReplicationFactor'; readonly topic: string; readonly topicId?: TopicId | undefined; readonly replicas: number }
  | { readonly type: 'raiseFeatureLevel'; readonly level: number }
  /** `force`: also where partitions would be without a leader, or replicas without a place. */
  | { readonly type: 'changeBrokerState'; readonly brokerId: BrokerId; readonly state: BrokerState; readonly force: boolean }
  /** The same for all brokers of a machine. */
  | { readonly type: 'changeMachineState'; readonly machine: string; readonly state: BrokerState; readonly force: boolean }
  /** Who keeps the metadata log: brokers that are to, and brokers that are to no more. */
  | { readonly type: 'changeControllers'; readonly add: readonly BrokerId[]; readonly remove: readonly BrokerId[] }
  | RecoverPartition
  | AlterBrokerConfigs
  | PlaceTopic
  | PlacePartitions
  | ChangeSecurity;

/** Users, ACLs, quotas and delegation tokens. It holds the keys of credentials: never log it. */
export interface ChangeSecurity {
  readonly type: 'changeSecurity';
  /** In their order. With none, the answer only tells how far the metadata log is. */
  readonly changes: readonly SecurityRecord[];
  /** Changes nothing if the cluster has ever had a user. */
  readonly onlyAsFirstUsers?: boolean;
  /** Refused if one of these users does not exist, so that nobody gets a token while being removed. */
  readonly requiredUsers?: readonly string[];
}

/** A topic whose replicas stand where a person says. */
export interface PlaceTopic {
  readonly type: 'placeTopic';
  /** Chosen by who asks, so that it may ask again when an answer was lost. */
  readonly topicId: TopicId;
  readonly name: string;
  readonly configs: Readonly<Record<string, string>>;
  /** Of each partition its brokers, the preferred leader first. */
  readonly partitions: readonly (readonly BrokerId[])[];
}

/** More partitions of a topic, whose replicas stand where a person says. */
export interface PlacePartitions {
  readonly type: 'placePartitions';
  readonly topic: string;
  readonly topicId?: TopicId | undefined;
  /** How many it has now. */
  readonly present: number;
  /** Of each new one its brokers, the preferred leader first. */
  readonly partitions: readonly (readonly BrokerId[])[];
}

/** The majority of the partition's replicas is given up, and it goes on from one: what that one has not, is lost. */
export interface RecoverPartition {
  readonly type: 'recoverPartition';
  readonly topic: string;
  readonly topicId?: TopicId | undefined;
  readonly partition: number;
  /** Of the partition's group, as the caller saw it. */
  readonly generation: number;
  /** Of the survivor. */
  readonly replicaId: ReplicaId;
  /** Where the survivor's log ends. */
  readonly endOffset: number;
  /** Of its last entry. */
  readonly lastTerm: number;
  /** The highest that a replica of the group told. */
  readonly term: number;
  /** Also while a majority is whole and live. */
  readonly force: boolean;
}

/** Settings of a broker, all of the change or none. */
export interface AlterBrokerConfigs {
  readonly type: 'alterBrokerConfigs';
  /** Undefined: of the cluster, for every broker that sets nothing else itself. */
  readonly brokerId: BrokerId | undefined;
  readonly set: Readonly<Record<string, string>>;
  /** One that is not set is no error. */
  readonly remove: readonly string[];
  /** What the change was worked out from: it is made only while just this is set. */
  readonly before?: Readonly<Record<string, string>> | undefined;
}

export interface Reassignment {
  readonly topic: string;
  /** Only of the topic with this id, not of another that has its name by now. Undefined: whichever has the name. */
  readonly topicId?: TopicId | undefined;
  readonly partition: number;
  /** Who is to hold it, the preferred leader first. Undefined: what is under way is taken back. */
  readonly brokers: readonly BrokerId[] | undefined;
}

export interface ReplicaReport {
  readonly brokerId: BrokerId;
  readonly incarnation: number;
  readonly committed: readonly CommittedConfiguration[];
  /** Replicas of this broker that can't be brought back. */
  readonly failed: readonly FailedReplica[];
}

/** A replica that its broker can't bring back: another is to take its place. */
export interface FailedReplica {
  readonly topicId: TopicId;
  readonly partition: number;
  /** Of its group. */
  readonly generation: number;
  readonly replicaId: ReplicaId;
}

/** The newest configuration in the log of a partition's leader: committed, not joint, without learners. So no other replica is a member. */
export interface CommittedConfiguration {
  readonly topicId: TopicId;
  readonly partition: number;
  readonly leaderEpoch: number;
  /** Of its entry; 0: from the group's creation. */
  readonly index: number;
  /** The target that the leader knows. */
  readonly targetEpoch: number;
  readonly voters: readonly ReplicaAssignment[];
}

export interface CreateTopic {
  readonly name: string;
  /** 1 to 100,000 (named bound); 0: default num.partitions */
  readonly partitions: number;
  /** 0: default.replication.factor */
  readonly replicas: number;
  readonly configs: ReadonlyMap<string, string>;
  readonly validateOnly: boolean;
  /** Refuse a name that differs from another's only by '.' for '_', as Kafka does. Default: the log warns. */
  readonly refuseColliding?: boolean;
}

export interface AlterTopicConfigs {
  readonly name: string;
  readonly set: ReadonlyMap<string, string>;
  readonly remove: readonly string[];
  readonly validateOnly: boolean;
  /** What the change was worked out from: it is made only while the topic sets just this. */
  readonly before?: ReadonlyMap<string, string> | undefined;
}

export interface RegisterBroker {
  readonly brokerId: BrokerId;
  readonly directoryId: DirectoryId;
  readonly incarnation: number;
  readonly rack: string | undefined;
  /** Only from feature level 8 on. Absent: it is a machine of its own. */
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
  /** The highest that it reads. */
  readonly maxFeatureLevel: number;
  /** Now and then. */
  readonly load?: LeaderLoad | undefined;
}

/** What leading costs a broker. */
export interface LeaderLoad {
  /** Of all that it leads. Bytes a second, in and out, with something for each request. */
  readonly weight: number;
  /** That it leads. */
  readonly partitions: number;
  /** Of these the heaviest, 200 at most. */
  readonly heaviest: readonly PartitionWeight[];
}

export interface PartitionWeight {
  readonly topicId: TopicId;
  readonly partition: number;
  readonly weight: number;
}
