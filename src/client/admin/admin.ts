import { create } from '@bufbuild/protobuf';
import { isInternal } from '../../base/internal-topics.ts';
import type { BackupList } from '../../contracts/backup-list.ts';
import type { RestoreReport } from '../../contracts/restore.ts';
import type { LostRecords } from '../../contracts/tiers.ts';
import {
  Admin as AdminService,
  AlterTopicConfigsRequestSchema,
  DescribeClusterRequestSchema,
  DescribeConfigsRequestSchema,
  MetadataRequestSchema,
  type TopicMetadata,
  TransferLeaderRequestSchema,
} from '../../gen/flotilla/v1/admin_pb.ts';
import { Logins, RenewRequestSchema } from '../../gen/flotilla/v1/login_pb.ts';
import { type CallOptions, callAny, callReads } from '../cluster/calls.ts';
import type { Cluster } from '../cluster/cluster.ts';
import { fetchMetadata } from '../cluster/each-broker.ts';
import { NO_TOPIC } from '../cluster/metadata-cache.ts';
import { type Isolation, listOffsets } from '../consumer/offsets.ts';
import { fetchClusterReport } from '../health/fetch-reports.ts';
import { assessHealth, type ClusterHealth } from '../health/health.ts';
import type { BrokerReportResult } from '../health/reports.ts';
import type { OffsetSpec } from '../options/place.ts';
import {
  flag,
  integer,
  listOf,
  nonEmptyText,
  type OptionReaders,
  partitionNumber,
  brokerId as readBrokerId,
  text,
  topicName,
} from '../options/values.ts';
import { describeRaftGroup, listRaftGroups, type RaftGroupFilter } from '../raft/groups.ts';
import type { RaftGroupDescription } from '../raft/wire.ts';
import { AclAdmin } from './acls.ts';
import { type ListBackupsOptions, listBackups } from './backup-list.ts';
import {
  acceptLoss,
  type BackupPinChange,
  type CreateBackupOptions,
  type CreatedBackup,
  createBackup,
  type LossReport,
  type PinnedBackup,
  pinBackup,
  unpinBackup,
} from './backups.ts';
import { type BalancerStatus, balancerStatus } from './balancer.ts';
import { type ChangeEffect, previewConfigs } from './change-effect.ts';
import { ChangeQueue } from './changes.ts';
import {
  type BrokerStateName,
  brokerInfo,
  type ClusterDescription,
  type ClusterInfo,
  clusterDescription,
  wireStates,
} from './cluster-info.ts';
import {
  type BrokerConfigChange,
  type ConfigDescription,
  type ConfigOwner,
  ownerToWire,
  readConfigs,
  type TopicConfigChange,
} from './configs.ts';
import { createTopic, type TopicSpec } from './create-topic.ts';
import { deleteRecords } from './delete-records.ts';
import { deleteTopic } from './delete-topic.ts';
import { describeTopic } from './describe-topic.ts';
import { type FeatureDescription, featuresOf } from './features.ts';
import { throwIfFinal } from './final-error.ts';
import { FlowAdmin } from './flows.ts';
import { GroupAdmin } from './groups.ts';
import {
  brokerIds,
  brokerState,
  configOwner,
  deletionReads,
  isolation,
  names,
  operateReads,
  operateTopicReads,
  partitionCount,
  placeReads,
  queryReads,
  readCall,
  readChange,
  readEach,
  recoveryPlan,
  recoveryReads,
  replicaCount,
  topicReads,
} from './input.ts';
import { LinkAdmin } from './links.ts';
import { type ChangeOptions, type CreatePartitionsOptions, idToWire, operate, type TopicChangeOptions } from './operations.ts';
import { planRecoveries, planRecovery, type RecoveryPlan, recoveryToWire, restartToWire } from './partition-recovery.ts';
import { QueueAdmin } from './queues.ts';
import { QuotaAdmin } from './quotas.ts';
import {
  cancelReassignments,
  listReassignments,
  type OngoingReassignment,
  type PartitionReassignment,
  reassignPartitions,
} from './reassignments.ts';
import {
  describeRestore,
  type RestoreOptions,
  type RestorePartitionOptions,
  type RestoreProgress,
  type RestoreSource,
  type RestoreTopicOptions,
  restoreCluster,
  restorePartition,
  restoreTopic,
} from './restore.ts';
import { ScheduleAdmin } from './schedules.ts';
import { SchemaAdmin } from './schemas.ts';
import { type BrokerScrub, scrub } from './scrub.ts';
import { Survey } from './survey.ts';
import { configsOf, idOf, type TopicDescription, type TopicInfo, topicInfo } from './topic-info.ts';
import { abortTransaction, describeTransaction, listTransactions, type TransactionDescription } from './transactions.ts';
import { type OwnLogin, UserAdmin, type WhoAmIOptions } from './users.ts';

/**
 * Administers a cluster through any broker. Each call takes `signal` and `timeoutMs` (default 30,000) and retries retriable errors. It
 * throws a FlotillaError with one of the codes that it lists, or with REQUEST_TIMED_OUT, ABORTED, CLOSED, or a TLS, login or authorization
 * code. Changes to the same resource are applied in the order of the calls.
 */
export class Admin {
  /** Consumer groups. */
  readonly groups: GroupAdmin;
  /** Queues, their settings and their dead letters. */
  readonly queues: QueueAdmin;
  /** Schedules, which send a record to a topic at set times. */
  readonly schedules: ScheduleAdmin;
  /** The components that move records through the cluster, such as connectors and consumer groups, and their problems. */
  readonly flows: FlowAdmin;
  /** Links, which copy another cluster's topics with their offsets. */
  readonly links: LinkAdmin;
  /** Users with passwords. */
  readonly users: UserAdmin;
  /** Access control lists. */
  readonly acls: AclAdmin;
  /** Limits for users, client ids and addresses. */
  readonly quotas: QuotaAdmin;
  /** The schema registry. */
  readonly schemas: SchemaAdmin;
  readonly #cluster: Cluster;
  readonly #changes: ChangeQueue;

  /** @internal use {@link Client.admin} */
  constructor(cluster: Cluster) {
    this.#cluster = cluster;
    this.#changes = new ChangeQueue(cluster);
    this.groups = new GroupAdmin(cluster);
    this.queues = new QueueAdmin(cluster);
    this.schedules = new ScheduleAdmin(cluster);
    this.flows = new FlowAdmin(cluster);
    this.links = new LinkAdmin(cluster, { groups: this.groups, queues: this.queues });
    this.users = new UserAdmin(cluster);
    this.acls = new AclAdmin(cluster);
    this.quotas = new QuotaAdmin(cluster);
    this.schemas = new SchemaAdmin(cluster);
  }

  /** Returns this client's principal and groups. Needs no permission. */
  async whoAmI(options?: WhoAmIOptions): Promise<OwnLogin> {
    const request = () => create(RenewRequestSchema);
    const { withStamp, ...call } = this.#read<WhoAmIOptions>('whoAmI', options, { ...callReads, withStamp: flag });
    const { principal, groups, stamp } = await callAny(this.#cluster, Logins.method.renew, request, () => undefined, call);
    return { principal, ...(groups.length > 0 && { groups }), ...(withStamp && stamp !== '' && { stamp }) };
  }

  /**
   * Creates a topic. Resolves once all its partitions have leaders, which takes a few seconds for thousands of partitions.
   * @throws TOPIC_ALREADY_EXISTS (unless `ifNotExists` is set), INVALID_TOPIC_EXCEPTION, INVALID_PARTITIONS, INVALID_REPLICATION_FACTOR,
   *   INVALID_CONFIG
   */
  async createTopic(spec: TopicSpec, options?: ChangeOptions): Promise<TopicInfo> {
    const topic = readCall<TopicSpec, 'name'>(this.#cluster.observer, 'createTopic', spec, topicReads, { required: ['name'] });
    const { validateOnly, ...call } = this.#read('createTopic', options, operateReads);
    const wanted = { ...topic, validateOnly: validateOnly ?? topic.validateOnly };
    return this.#changes.make(`topic ${topic.name}`, call, (left) => createTopic(this.#cluster, wanted, left));
  }

  /**
   * Deletes a topic and all its records. With `topicId`, it leaves another topic of that name alone.
   * @throws UNKNOWN_TOPIC_OR_PARTITION, UNKNOWN_TOPIC_ID
   */
  async deleteTopic(name: string, options?: CallOptions & Pick<TopicChangeOptions, 'topicId'>): Promise<void> {
    topicName(name, 'name');
    await deleteTopic(this.#changes, name, this.#read('deleteTopic', options, { ...callReads, topicId: text }));
  }

  /**
   * Sets and removes topic settings atomically. A removed setting reverts to the brokers' default. The change takes effect without a
   * restart. Returns all settings that the topic has afterwards. Kafka: IncrementalAlterConfigs (KIP-339).
   * @throws UNKNOWN_TOPIC_OR_PARTITION, INVALID_CONFIG
   */
  async alterTopicConfigs(name: string, change: TopicConfigChange, options?: ChangeOptions): Promise<Readonly<{ [key: string]: string }>> {
    topicName(name, 'name');
    const { set, remove, validateOnly, call } = this.#readChange('alterTopicConfigs', change, options);
    const response = await this.#changes.call(
      `topic ${name}`,
      AdminService.method.alterTopicConfigs,
      (timeoutMs) => create(AlterTopicConfigsRequestSchema, { name, set, remove, validateOnly, timeoutMs }),
      ({ error }) => throwIfFinal(error),
      call,
    );
    return configsOf(response.configs);
  }

  /**
   * Sets and removes settings of a broker or of the cluster atomically. Cluster settings apply to every broker that does not override them.
   * The change takes effect without a restart. Kafka: IncrementalAlterConfigs of brokers (KIP-226, KIP-339).
   * @param brokerId the broker, or undefined for the cluster
   * @throws INVALID_CONFIG (the setting is unknown, invalid, not dynamic, or conflicts with a topic's), INVALID_REQUEST (no such broker)
   */
  async alterBrokerConfigs(brokerId: number | undefined, change: BrokerConfigChange, options?: ChangeOptions): Promise<void> {
    // On the wire 0 means the cluster. A caller cannot pass 0, since a Kafka user may mean broker 0 by it.
    const owner = brokerId === undefined || brokerId === null ? 0 : readBrokerId(brokerId, 'brokerId');
    const { set, remove, validateOnly, call } = this.#readChange('alterBrokerConfigs', change, options);
    await operate(this.#changes, { case: 'alterBrokerConfigs', value: { brokerId: owner, set, remove } }, { ...call, validateOnly });
  }

  /**
   * Returns what a change of settings would delete from a topic, and changes nothing. `options.owner` says whose settings change: the
   * cluster's or a broker's, which the topic may inherit. Default: the topic's own. An invalid value counts as not set, so check the change
   * with `validateOnly` first.
   * @throws UNKNOWN_TOPIC_OR_PARTITION, TOPIC_ or CLUSTER_AUTHORIZATION_FAILED (the caller may not describe those settings)
   */
  async previewConfigs(
    topic: string,
    change: TopicConfigChange,
    options?: CallOptions & { readonly owner?: Exclude<ConfigOwner, { topic: string }> | undefined },
  ): Promise<ChangeEffect> {
    const { owner = { topic }, ...rest } = this.#read('previewConfigs', options, { ...callReads, owner: configOwner });
    const { set, remove, call } = this.#readChange('previewConfigs', change, rest);
    return previewConfigs(this.#cluster, topicName(topic, 'topic'), owner, { set, remove }, call);
  }

  /**
   * Returns the settings of a topic, a broker or the cluster, each with the source of its value. A broker's settings come from that broker.
   * Kafka: DescribeConfigs (KIP-133).
   * @throws UNKNOWN_TOPIC_OR_PARTITION, INVALID_REQUEST (no such broker, or it is down)
   */
  async describeConfigs(owner: ConfigOwner, options?: CallOptions): Promise<ConfigDescription> {
    const of = ownerToWire(configOwner(owner, 'owner'));
    const response = await callAny(
      this.#cluster,
      AdminService.method.describeConfigs,
      (timeoutMs) => create(DescribeConfigsRequestSchema, { of, timeoutMs }),
      ({ error }) => throwIfFinal(error),
      this.#read('describeConfigs', options, callReads),
    );
    return readConfigs(response);
  }

  /**
   * Increases a topic's partition count to `partitions`. Resolves once the new partitions have leaders. Keys may map to different
   * partitions afterwards, so records with the same key are not ordered across the change. Consumers see the new partitions at
   * once, and partitioners within 10 s. A consumer of the entire topic reads them from the beginning. Kafka: CreatePartitions (KIP-195).
   * @throws UNKNOWN_TOPIC_OR_PARTITION, UNKNOWN_TOPIC_ID, INVALID_PARTITIONS (fewer than it has), INVALID_REPLICATION_FACTOR,
   *   INVALID_REQUEST (the topic is compacted and has records, and `force` is not set)
   */
  async createPartitions(topic: string, partitions: number, options?: CreatePartitionsOptions): Promise<void> {
    const { topicId, force = false, ...call } = this.#read('createPartitions', options, { ...operateTopicReads, force: flag });
    const value = { topic: topicName(topic, 'topic'), topicId: idToWire(topicId), partitions: partitionCount(partitions, 'partitions') };
    await operate(this.#changes, { case: 'growTopic', value: { ...value, force } }, call);
    // Let this client's producers and consumers see the new partitions at once.
    const { metadata } = this.#cluster;
    if (metadata.cached(topic) !== undefined) await metadata.refresh().catch(() => {});
  }

  /**
   * Changes the number of replicas of each partition of a topic. New replicas go to live, active brokers, preferring other racks and then
   * the least loaded brokers. If replicas are removed, the preferred leader and live, intact replicas are kept first. Resolves once the
   * change is committed. Use {@link listReassignments} to follow the moves.
   * @throws UNKNOWN_TOPIC_OR_PARTITION, UNKNOWN_TOPIC_ID, INVALID_REPLICATION_FACTOR, REASSIGNMENT_IN_PROGRESS
   */
  async setReplicationFactor(topic: string, replicas: number, options?: TopicChangeOptions): Promise<void> {
    const { topicId, ...call } = this.#read('setReplicationFactor', options, operateTopicReads);
    const value = { topic: topicName(topic, 'topic'), topicId: idToWire(topicId), replicas: replicaCount(replicas, 'replicas') };
    await operate(this.#changes, { case: 'setReplicationFactor', value }, call);
  }

  /** Returns the cluster's feature level and the levels that each broker supports. It asks all brokers at once. Kafka: describeFeatures. */
  async describeFeatures(options?: CallOptions): Promise<FeatureDescription> {
    return featuresOf(await this.brokerReports(this.#read('describeFeatures', options, callReads)));
  }

  /**
   * Finalizes a feature level. This cannot be undone: releases that do not support the level can no longer run in the cluster. Kafka:
   * UpdateFeatures (KIP-584).
   * @throws FEATURE_UPDATE_FAILED (the level is below the current one, or a broker is down or does not support it)
   */
  async raiseFeatureLevel(level: number, options?: ChangeOptions): Promise<void> {
    const value = { level: integer(0)(level, 'level') };
    await operate(this.#changes, { case: 'raiseFeatureLevel', value }, this.#read('raiseFeatureLevel', options, operateReads));
  }

  /**
   * Drains or decommissions a broker, or makes it active again.
   *
   * - `draining`: for maintenance. The broker leads no partition that another can lead, and gets no new replicas. It keeps its existing
   *   replicas. The state survives restarts.
   * - `decommissioning`: its replicas also move to other brokers. Once nothing refers to the broker, it is removed and its process exits.
   * - `active`: the normal state. Moves in progress finish, and no new ones start.
   *
   * Resolves once the change is committed. Setting the current state is not an error. `force` overrides INELIGIBLE_REPLICA. Steps that are
   * impossible then wait until they become possible.
   * @throws INELIGIBLE_REPLICA (partitions would lose their majority, or replicas have nowhere to go; the message has details and advice),
   *   INVALID_REQUEST (a voter of the metadata quorum cannot leave), BROKER_ID_NOT_REGISTERED
   */
  async changeBrokerState(
    brokerId: number,
    state: BrokerStateName,
    options?: ChangeOptions & { readonly force?: boolean | undefined },
  ): Promise<void> {
    const { force = false, ...call } = this.#read('changeBrokerState', options, { ...operateReads, force: flag });
    const value = { brokerId: readBrokerId(brokerId, 'brokerId'), state: wireStates[brokerState(state, 'state')], force };
    await operate(this.#changes, { case: 'changeBrokerState', value }, call);
  }

  /**
   * Like {@link changeBrokerState}, but atomically for all brokers whose `broker.machine` is `machine`. The name is case-insensitive.
   * @throws BROKER_ID_NOT_REGISTERED (no broker has this machine), and the other errors of {@link changeBrokerState}
   */
  async changeMachineState(
    machine: string,
    state: BrokerStateName,
    options?: ChangeOptions & { readonly force?: boolean | undefined },
  ): Promise<void> {
    const { force = false, ...call } = this.#read('changeMachineState', options, { ...operateReads, force: flag });
    const value = { machine: nonEmptyText(machine, 'machine'), state: wireStates[brokerState(state, 'state')], force };
    await operate(this.#changes, { case: 'changeMachineState', value }, call);
  }

  /**
   * Adds and removes controllers while the cluster runs. Resolves once the change is committed. The change is complete when `voters` equals
   * `wantedControllers` in {@link describeCluster}. Kafka: AddRaftVoter, RemoveRaftVoter (KIP-853).
   * @throws INELIGIBLE_REPLICA (a broker is down or may not be a controller, or too few would remain), BROKER_ID_NOT_REGISTERED,
   *   INVALID_REQUEST (no controller would remain)
   */
  async changeControllers(
    change: { readonly add?: readonly number[]; readonly remove?: readonly number[] },
    options?: ChangeOptions,
  ): Promise<void> {
    const { add = [], remove = [] } = this.#read('changeControllers', change, { add: brokerIds, remove: brokerIds });
    const value = { add: [...add], remove: [...remove] };
    await operate(this.#changes, { case: 'changeControllers', value }, this.#read('changeControllers', options, operateReads));
  }

  /**
   * Permanently deletes the records before a position in each partition, on all replicas. `before` is an offset or an {@link OffsetSpec},
   * such as 'end' for all committed records. Returns the new log start offsets in the order of the request. A log that already starts later
   * is unchanged. All partitions are checked before any is changed, so only an outage during the call can leave some undone. Repeat the
   * call then. Kafka: DeleteRecords (KIP-107).
   * @throws UNKNOWN_TOPIC_OR_PARTITION, OFFSET_OUT_OF_RANGE (above the high watermark)
   */
  async deleteRecords(
    partitions: readonly { readonly topic: string; readonly partition: number; readonly before: number | OffsetSpec }[],
    options?: CallOptions,
  ): Promise<number[]> {
    const places = readEach('deleteRecords', partitions, 'partitions', deletionReads, ['topic', 'partition', 'before']);
    return deleteRecords(this.#cluster, places, this.#read('deleteRecords', options, callReads));
  }

  /** Lists all topics, or those of `names` that exist. Internal topics are included only if `internal` is set. */
  async listTopics(
    options?: CallOptions & { readonly internal?: boolean | undefined; readonly names?: readonly string[] | undefined },
  ): Promise<TopicInfo[]> {
    const reads = { ...callReads, internal: flag, names: listOf(topicName, "topics' names") };
    const { internal = false, names: wanted, ...call } = this.#read('listTopics', options, reads);
    if (wanted?.length === 0) return [];
    const response = await callAny(
      this.#cluster,
      AdminService.method.metadata,
      () => create(MetadataRequestSchema, { topics: [...(wanted ?? [])] }),
      () => undefined,
      call,
    );
    const isShown = ({ name, error }: TopicMetadata) => error === undefined && (internal || !isInternal(name));
    return response.topics.filter(isShown).map(topicInfo);
  }

  /** Returns a topic with the offsets, sizes and open transactions that its partition leaders report. @throws UNKNOWN_TOPIC_OR_PARTITION */
  async describeTopic(name: string, options?: CallOptions): Promise<TopicDescription> {
    return describeTopic(this.#cluster, topicName(name, 'name'), this.#read('describeTopic', options, callReads));
  }

  /**
   * Lists the transactional ids that the caller may describe, sorted, each with its newest transaction. It asks every live broker, so ids
   * that currently have no coordinator are missing. With `openOnly` (default: false), it lists only the ids whose transaction is ongoing,
   * committing or aborting. Kafka: ListTransactions (KIP-664).
   * @throws REQUEST_TIMED_OUT (also if some coordinator has no leader)
   */
  async listTransactions(options?: CallOptions & { readonly openOnly?: boolean | undefined }): Promise<TransactionDescription[]> {
    const { openOnly = false, ...call } = this.#read('listTransactions', options, { ...callReads, openOnly: flag });
    return listTransactions(this.#cluster, openOnly, call);
  }

  /**
   * Returns a transactional id with its newest transaction. Kafka: DescribeTransactions (KIP-664).
   * @throws TRANSACTIONAL_ID_NOT_FOUND
   */
  async describeTransaction(transactionalId: string, options?: CallOptions): Promise<TransactionDescription> {
    const call = this.#read('describeTransaction', options, callReads);
    return describeTransaction(this.#cluster, nonEmptyText(transactionalId, 'transactionalId'), call);
  }

  /**
   * Aborts the open transaction of an id, as its timeout would. The producer gets TRANSACTION_ABORTED and may begin another. Returns true
   * once the abort is durable, or false if no transaction was open. If a response is lost, the call is retried. It then returns false, or
   * aborts the producer's next transaction.
   * @throws TRANSACTIONAL_ID_NOT_FOUND, INVALID_TXN_STATE (it is committing)
   */
  async abortTransaction(transactionalId: string, options?: CallOptions): Promise<boolean> {
    const call = this.#read('abortTransaction', options, callReads);
    return abortTransaction(this.#cluster, nonEmptyText(transactionalId, 'transactionalId'), call);
  }

  async describeCluster(options?: CallOptions): Promise<ClusterDescription> {
    const response = await callAny(
      this.#cluster,
      AdminService.method.describeCluster,
      (timeoutMs) => create(DescribeClusterRequestSchema, { timeoutMs }),
      ({ error }) => error,
      this.#read('describeCluster', options, callReads),
    );
    return clusterDescription(response);
  }

  /** Returns the cluster's brokers and controller, as one broker knows them. */
  async metadata(options?: CallOptions): Promise<ClusterInfo> {
    const { clusterId, controllerId, brokers } = await fetchMetadata(this.#cluster, [NO_TOPIC], this.#read('metadata', options, callReads));
    return { clusterId, controllerId: idOf(controllerId), brokers: brokers.map(brokerInfo) };
  }

  /**
   * Asks partition leaders for offsets, and returns one for each query, in order. `at` is 'beginning', 'end' (the high watermark, which is
   * linearizable) or a time. A time yields the first record at or after it, or -1 if there is none.
   * @throws UNKNOWN_TOPIC_OR_PARTITION
   */
  async listOffsets(
    queries: readonly {
      readonly topic: string;
      readonly partition: number;
      readonly at: Exclude<OffsetSpec, { readonly offset: number }>;
    }[],
    options?: CallOptions & { readonly isolation?: Isolation | undefined },
  ): Promise<number[]> {
    const requested = readEach('listOffsets', queries, 'queries', queryReads, ['topic', 'partition', 'at']);
    const call = this.#read('listOffsets', options, { ...callReads, isolation });
    return listOffsets(
      this.#cluster,
      requested.map(({ at: timestamp, ...partition }) => ({ ...partition, timestamp })),
      call,
    );
  }

  /** Moves a partition's leadership to another of its voters. @throws UNKNOWN_TOPIC_OR_PARTITION, INVALID_REQUEST (not a voter) */
  async transferLeader(topic: string, partition: number, toBroker: number, options?: CallOptions): Promise<void> {
    const place = { topic: topicName(topic, 'topic'), partition: partitionNumber(partition, 'partition') };
    readBrokerId(toBroker, 'toBroker');
    await callAny(
      this.#cluster,
      AdminService.method.transferLeader,
      (timeoutMs) => create(TransferLeaderRequestSchema, { ...place, toBroker, timeoutMs }),
      ({ error }) => throwIfFinal(error),
      this.#read('transferLeader', options, callReads),
    );
  }

  /**
   * Moves partition replicas to other brokers, or changes their number. All partitions of the call are accepted, or none. Resolves once the
   * change is committed. Use {@link listReassignments} to follow the moves. The partitions stay available and keep their number of copies
   * meanwhile. Requesting the current or pending assignment is not an error. The request overrules a move of the balancer, and pins the
   * partitions unless their `pin` is false. Kafka: AlterPartitionReassignments (KIP-455).
   * @throws UNKNOWN_TOPIC_OR_PARTITION, UNKNOWN_TOPIC_ID, INVALID_REPLICA_ASSIGNMENT (the list is empty, or a broker is unknown, down,
   *   listed twice or has no room), REASSIGNMENT_IN_PROGRESS (another requested move is running: cancel it or wait),
   *   INVALID_REQUEST (a partition is listed twice, or there are more than 1000)
   */
  async reassignPartitions(partitions: readonly PartitionReassignment[], options?: ChangeOptions): Promise<void> {
    const reads = { ...placeReads, brokers: brokerIds, pin: flag };
    const moves = readEach('reassignPartitions', partitions, 'partitions', reads, ['topic', 'partition', 'brokers']);
    await reassignPartitions(this.#changes, moves, this.#read('reassignPartitions', options, operateReads));
  }

  /**
   * Cancels replica moves. Each partition keeps its current voters, and is pinned to their brokers, so that the balancer does not start the
   * move again.
   * @throws NO_REASSIGNMENT_IN_PROGRESS, UNKNOWN_TOPIC_OR_PARTITION, UNKNOWN_TOPIC_ID
   */
  async cancelReassignments(partitions: readonly Omit<PartitionReassignment, 'brokers' | 'pin'>[], options?: ChangeOptions): Promise<void> {
    const places = readEach('cancelReassignments', partitions, 'partitions', placeReads, ['topic', 'partition']);
    await cancelReassignments(this.#changes, places, this.#read('cancelReassignments', options, operateReads));
  }

  /** Lists the moves in progress for these topics (default: all), as one broker knows them. @throws UNKNOWN_TOPIC_OR_PARTITION */
  async listReassignments(topics: readonly string[] = [], options?: CallOptions): Promise<OngoingReassignment[]> {
    return listReassignments(this.#cluster, names(topics, 'topics'), this.#read('listReassignments', options, callReads));
  }

  /**
   * Returns the balancer's mode, the moves in progress with their reasons, the repairs that are not possible with what they need, and how
   * full the brokers are. The figures are those of the balancer's last review, and may be about ten seconds old.
   * @throws NOT_CONTROLLER (no controller is active), CLUSTER_AUTHORIZATION_FAILED
   */
  async balancerStatus(options?: CallOptions): Promise<BalancerStatus> {
    return balancerStatus(this.#cluster, this.#read('balancerStatus', options, callReads));
  }

  /**
   * Plans the recovery of a partition whose majority of replicas is permanently lost: which replica would survive, and what would be lost.
   * `from` is the broker whose replica should survive. Default: the replica that Raft would elect.
   * @param partition `TOPIC/PARTITION`
   * @throws UNKNOWN_TOPIC_OR_PARTITION, INVALID_REQUEST (invalid name)
   */
  async planRecovery(partition: string, options?: CallOptions & { readonly from?: number | undefined }): Promise<RecoveryPlan> {
    const { from, ...call } = this.#read('planRecovery', options, { ...callReads, from: readBrokerId });
    return planRecovery(this.#cluster, text(partition, 'partition'), from, call);
  }

  /** Plans the recovery of every partition that cannot elect a leader from its available replicas. */
  planRecoveries(options?: CallOptions): AsyncIterable<RecoveryPlan> {
    return planRecoveries(this.#cluster, this.#read('planRecoveries', options, callReads));
  }

  /**
   * Restarts a partition from the survivor of a plan, and permanently abandons its other replicas. Records that the survivor does not have
   * are lost, and old replicas that return later are ignored. Resolves once the partition has a leader. New replicas are added
   * automatically. `force` recovers even if the plan is needless. Kafka's equivalent is an unclean leader election.
   *
   * If the plan has no survivor, `empty` restarts the partition without its records. The new log starts above every offset that the cluster
   * knows was given out, and the partition's `recoveries` in {@link listTopics} say where. With `empty`, `force` only lets the restart
   * proceed while the bucket cannot be read.
   * @throws INELIGIBLE_REPLICA (a majority is available, the survivor is missing or down, or `empty` is set although a replica may be
   *   usable), INVALID_REQUEST (the partition was recovered after the plan was made, or the bucket cannot be read), UNKNOWN_TOPIC_ID
   */
  async recoverPartition(
    plan: RecoveryPlan,
    options: ChangeOptions & { readonly acceptDataLoss: true; readonly force?: boolean | undefined; readonly empty?: boolean | undefined },
  ): Promise<void> {
    const { observer } = this.#cluster;
    const {
      force = false,
      empty = false,
      ...call
    } = readCall(observer, 'recoverPartition', options, recoveryReads, { required: ['acceptDataLoss'] });
    const toWire = empty ? restartToWire : recoveryToWire;
    await operate(this.#changes, { case: 'recoverPartition', value: toWire(recoveryPlan(plan, 'plan'), force) }, call);
  }

  /**
   * Restores a partition that has lost all its replicas from the newest backup that has it, and resolves once it has a leader. The records
   * after the backup are lost. Their offsets stay unused, and the partition's `recoveries` in {@link listTopics} say where new records
   * begin. A second call waits for the first, or reports `isRepeat`.
   * @throws RESOURCE_NOT_FOUND (no backup has the partition, or the backup is not whole), INELIGIBLE_REPLICA (a replica may be usable),
   * INVALID_REQUEST (the topic does not allow it, or the plan is outdated), INVALID_CONFIG, STORAGE_ERROR
   */
  async restorePartition(plan: RecoveryPlan, options: RestorePartitionOptions): Promise<RestoreReport> {
    return restorePartition(this.#cluster, plan, options);
  }

  /**
   * Fills this empty cluster from another one's backup, and resolves when every partition has a leader. A second call resumes the first.
   * @throws INVALID_REQUEST (it is not empty, or the store has several clusters), RESOURCE_NOT_FOUND, INVALID_CONFIG, STORAGE_ERROR
   */
  async restoreCluster(source: RestoreSource, options?: RestoreOptions): Promise<RestoreReport> {
    return restoreCluster(this.#cluster, source, options);
  }

  /**
   * Brings a deleted topic back from the newest backup that has it, or with `at` a copy of any topic as it was then. The topic gets a new
   * id, and its schemas. Under its old name, it also has its queues and the offsets of its groups.
   * @throws RESOURCE_NOT_FOUND (no backup has it), TOPIC_ALREADY_EXISTS, INVALID_REQUEST, INVALID_CONFIG, STORAGE_ERROR
   */
  async restoreTopic(name: string, options?: RestoreTopicOptions): Promise<RestoreReport> {
    return restoreTopic(this.#cluster, name, options);
  }

  /**
   * Returns how far the restore of a topic is. It has finished when `waiting` is 0.
   * @param name the name of the restored topic
   * @throws RESOURCE_NOT_FOUND (no restored topic has the name)
   */
  async describeRestore(name: string, options?: CallOptions): Promise<RestoreProgress> {
    return describeRestore(this.#cluster, name, this.#read('describeRestore', options, callReads));
  }

  /**
   * Lists the cluster's backups, newest first, and the deleted topics that {@link restoreTopic} can still bring back.
   * @throws INVALID_CONFIG (there is no store, or it refuses), INVALID_REQUEST (`until` is before `since`)
   */
  async listBackups(options?: ListBackupsOptions): Promise<BackupList> {
    return listBackups(this.#cluster, options);
  }

  /**
   * Returns a Raft group as each of its replicas sees it. It asks all brokers at once, and lists those that do not respond.
   * @param group `TOPIC/PARTITION`, or `metadata` for the log of the metadata quorum
   * @throws INVALID_REQUEST (invalid name), UNKNOWN_TOPIC_OR_PARTITION
   */
  async describeRaftGroup(group: string, options?: CallOptions): Promise<RaftGroupDescription> {
    return describeRaftGroup(this.#cluster, text(group, 'group'), this.#read('describeRaftGroup', options, callReads));
  }

  /**
   * Lists all Raft groups, or those of one topic, sorted by name. It reads pages of 250 replicas from every broker as you iterate.
   * `timeoutMs` applies to the first response. A broker that takes more than 5,000 ms for a page counts as silent.
   * @throws UNKNOWN_TOPIC_OR_PARTITION
   */
  listRaftGroups(filter: RaftGroupFilter = {}, options?: CallOptions): AsyncIterable<RaftGroupDescription> {
    const read = this.#read('listRaftGroups', filter, { topic: topicName });
    return listRaftGroups(this.#cluster, read, this.#read('listRaftGroups', options, callReads));
  }

  /**
   * Returns the results of each broker's scan for corrupt segments. A broker that does not respond is listed with its error. With `now`,
   * each broker starts a pass at once, unless one is running. Call again to see the progress.
   */
  async scrub(what: { readonly now: boolean }, options?: CallOptions): Promise<BrokerScrub[]> {
    const { now = false } = this.#read('scrub', what, { now: flag });
    return scrub(this.#cluster, now, this.#read('scrub', options, callReads));
  }

  /**
   * Makes a backup of all that was committed before this call, and verifies it. In the result, `staleCount` is the number of partitions
   * that could not be captured, and `lostCount` that of ranges of records that the store has lost.
   * @throws INVALID_CONFIG (backups are off), STORAGE_ERROR, BROKER_NOT_AVAILABLE
   */
  async createBackup(options?: CreateBackupOptions): Promise<CreatedBackup> {
    return createBackup(this.#cluster, this.#read('createBackup', options, { ...callReads, full: flag, pin: flag }));
  }

  /**
   * Keeps a backup, and all objects that it needs, until {@link unpinBackup}. It then verifies the backup. A backup that is not whole is
   * pinned too, so check `lostCount`, `staleCount` and `unreadable`. The default timeout is 10 minutes.
   * @throws RESOURCE_NOT_FOUND, INVALID_CONFIG (there is no store), STORAGE_ERROR, BROKER_NOT_AVAILABLE
   */
  async pinBackup(id: string, options?: CallOptions): Promise<PinnedBackup> {
    return pinBackup(this.#cluster, text(id, 'id'), this.#read('pinBackup', options, callReads));
  }

  /**
   * Removes a backup's pin, so that it expires like any other.
   * @throws The errors of {@link pinBackup}
   */
  async unpinBackup(id: string, options?: CallOptions): Promise<BackupPinChange> {
    return unpinBackup(this.#cluster, text(id, 'id'), this.#read('unpinBackup', options, callReads));
  }

  /**
   * Has the leaders check the objects of all partitions, and lists the records that are neither in the store nor on the disks. Wrong bytes
   * in an object count only once a reader or a full backup has met them. A long history may need a higher `timeoutMs`.
   * @throws INVALID_CONFIG (there is no store), STORAGE_ERROR, BROKER_NOT_AVAILABLE
   */
  async lostRecords(options?: CallOptions): Promise<readonly LostRecords[]> {
    return (await acceptLoss(this.#cluster, [], this.#read('lostRecords', options, callReads))).lost;
  }

  /**
   * Gives up records that {@link lostRecords} has listed, if they are still lost. Readers then skip them, and health no longer reports
   * them. It cannot be undone.
   * @throws TOPIC_AUTHORIZATION_FAILED, and the errors of {@link lostRecords}
   */
  async acceptLoss(records: readonly LostRecords[], options?: CallOptions): Promise<LossReport> {
    return acceptLoss(this.#cluster, records, this.#read('acceptLoss', options, callReads));
  }

  /**
   * Returns the cluster's problems and how to fix them. It asks all brokers at once, and reports those that do not respond.
   * @throws REQUEST_TIMED_OUT, BROKER_NOT_AVAILABLE (no broker responds)
   */
  async clusterHealth(options?: CallOptions): Promise<ClusterHealth> {
    return assessHealth(await fetchClusterReport(this.#cluster, { replicas: true }, this.#read('clusterHealth', options, callReads)));
  }

  /** Returns each broker's release, feature levels and disk state, without its replicas. A broker that does not respond has an error. */
  async brokerReports(options?: CallOptions): Promise<readonly BrokerReportResult[]> {
    const { brokers } = await fetchClusterReport(this.#cluster, { replicas: false }, this.#read('brokerReports', options, callReads));
    return brokers;
  }

  /**
   * Starts a {@link Survey}, which queries all partitions and groups cheaply, for monitoring. Start a new one each time that you poll,
   * because a survey asks only the brokers that were alive when it started. `signal` also ends its queries. `timeoutMs` (default 5,000)
   * applies only to this call.
   */
  async survey(options?: CallOptions): Promise<Survey> {
    return Survey.begin(this.#cluster, this.#read('survey', options, callReads));
  }

  #read<Options extends object>(call: string, options: unknown, reads: OptionReaders<Options>): Partial<Options> {
    return readCall(this.#cluster.observer, call, options, reads);
  }

  /** Reads a change of settings. `validateOnly` may be in the change or in the options. */
  #readChange(name: string, change: unknown, options: unknown) {
    const { set = {}, remove = [], validateOnly = false } = readChange(this.#cluster.observer, name, change);
    const { validateOnly: only = validateOnly, ...call } = this.#read(name, options, operateReads);
    return { set: Object.entries(set).map(([key, value]) => ({ key, value })), remove: [...remove], validateOnly: only, call };
  }
}
