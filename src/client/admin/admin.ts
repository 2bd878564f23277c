import { create } from '@bufbuild/protobuf';
import { isInternal } from '../../base/internal-topics.ts';
import {
  Admin as AdminService,
  AlterTopicConfigsRequestSchema,
  DeleteTopicRequestSchema,
  DescribeClusterRequestSchema,
  DescribeConfigsRequestSchema,
  MetadataRequestSchema,
  type TopicMetadata,
  TransferLeaderRequestSchema,
} from '../../gen/flotilla/v1/admin_pb.ts';
import { Logins, RenewRequestSchema } from '../../gen/flotilla/v1/login_pb.ts';
import { type CallOptions, callAny, callReads } from '../cluster/calls.ts';
import type { Cluster } from '../cluster/cluster.ts';
import { askMetadata } from '../cluster/each-broker.ts';
import { NO_TOPIC } from '../cluster/metadata-cache.ts';
import { type Isolation, listOffsets } from '../consumer/offsets.ts';
import { askHealth } from '../health/ask-health.ts';
import { assessHealth, type ClusterHealth } from '../health/health.ts';
import type { BrokerAnswer } from '../health/reports.ts';
import type { Place } from '../options/place.ts';
import { filledText, flag, partitionNumber, type Reads, brokerId as readBrokerId, text, topicName, whole } from '../options/values.ts';
import { describeRaftGroup, listRaftGroups, type RaftGroupFilter } from '../raft/groups.ts';
import type { RaftGroupDescription } from '../raft/wire.ts';
import { AclAdmin } from './acls.ts';
import { Changes } from './changes.ts';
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
import { describeTopic } from './describe-topic.ts';
import { finalAnswer, unless } from './final-answer.ts';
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
import { idToWire, type OperateOptions, type OperateTopicOptions, operate } from './operations.ts';
import { planRecoveries, planRecovery, type RecoveryPlan, recoveryToWire } from './partition-recovery.ts';
import { QuotaAdmin } from './quotas.ts';
import {
  cancelReassignments,
  listReassignments,
  type OngoingReassignment,
  type PartitionReassignment,
  reassignPartitions,
} from './reassignments.ts';
import { SchemaAdmin } from './schemas.ts';
import { type BrokerScrub, scrub } from './scrub.ts';
import { Survey } from './survey.ts';
import { configsOf, idOf, type TopicDescription, type TopicInfo, topicInfo } from './topic-info.ts';
import { abortTransaction, describeTransaction, listTransactions, type TransactionDescription } from './transactions.ts';
import { UserAdmin } from './users.ts';

/**
 * What operates a cluster. Any broker answers. Each call takes `signal` and `timeoutMs` (default 30,000), tries again while an error is
 * retriable, and throws a FlotillaError: its own codes below, and REQUEST_TIMED_OUT, ABORTED, CLOSED, and those of TLS, logins and missing rights.
 * Changes of one thing are made in the order of their calls.
 */
export class Admin {
  /** Consumer groups. */
  readonly groups: GroupAdmin;
  /** Users with passwords. */
  readonly users: UserAdmin;
  /** Who may do what. */
  readonly acls: AclAdmin;
  /** Limits for users, client ids and addresses. */
  readonly quotas: QuotaAdmin;
  /** The schema registry. */
  readonly schemas: SchemaAdmin;
  readonly #cluster: Cluster;
  readonly #changes: Changes;

  /** @internal use {@link Client.admin} */
  constructor(cluster: Cluster) {
    this.#cluster = cluster;
    this.#changes = new Changes(cluster);
    this.groups = new GroupAdmin(cluster);
    this.users = new UserAdmin(cluster);
    this.acls = new AclAdmin(cluster);
    this.quotas = new QuotaAdmin(cluster);
    this.schemas = new SchemaAdmin(cluster);
  }

  /** Who the brokers take this client for, such as `User:alice`, or `User:ANONYMOUS` without a login. It needs no right. */
  async whoAmI(options?: CallOptions): Promise<{ readonly principal: string }> {
    const request = () => create(RenewRequestSchema);
    const call = this.#read('whoAmI', options, callReads);
    const { principal } = await callAny(this.#cluster, Logins.method.renew, request, () => undefined, call);
    return { principal };
  }

  /**
   * Creates a topic. Resolves once all its partitions have leaders: of thousands, that takes some seconds.
   * @throws TOPIC_ALREADY_EXISTS (not with `ifNotExists`), INVALID_TOPIC_EXCEPTION,
   *   INVALID_PARTITIONS, INVALID_REPLICATION_FACTOR, INVALID_CONFIG
   */
  async createTopic(spec: TopicSpec, options?: OperateOptions): Promise<TopicInfo> {
    const topic = readCall<TopicSpec, 'name'>(this.#cluster.observer, 'createTopic', spec, topicReads, { required: ['name'] });
    const { validateOnly, ...call } = this.#read('createTopic', options, operateReads);
    const wanted = { ...topic, validateOnly: validateOnly ?? topic.validateOnly };
    return this.#changes.make(`topic ${topic.name}`, call, (left) => createTopic(this.#cluster, wanted, left));
  }

  /** Deletes a topic and all its records. @throws UNKNOWN_TOPIC_OR_PARTITION */
  async deleteTopic(name: string, options?: CallOptions): Promise<void> {
    topicName(name, 'name');
    await this.#changes.call(
      `topic ${name}`,
      AdminService.method.deleteTopic,
      (timeoutMs) => create(DeleteTopicRequestSchema, { name, timeoutMs }),
      ({ error }, mayBeDone) => finalAnswer(mayBeDone ? unless('UNKNOWN_TOPIC_OR_PARTITION', error) : error),
      this.#read('deleteTopic', options, callReads),
    );
  }

  /**
   * Sets and removes settings of a topic, all or none; what is removed is the brokers' default again. Brokers obey from then on. Resolves with all that
   * the topic sets then. Kafka: IncrementalAlterConfigs (KIP-339).
   * @throws UNKNOWN_TOPIC_OR_PARTITION, INVALID_CONFIG
   */
  async alterTopicConfigs(name: string, change: TopicConfigChange, options?: OperateOptions): Promise<Readonly<{ [key: string]: string }>> {
    topicName(name, 'name');
    const { set, remove, validateOnly, call } = this.#readChange('alterTopicConfigs', change, options);
    const answer = await this.#changes.call(
      `topic ${name}`,
      AdminService.method.alterTopicConfigs,
      (timeoutMs) => create(AlterTopicConfigsRequestSchema, { name, set, remove, validateOnly, timeoutMs }),
      ({ error }) => finalAnswer(error),
      call,
    );
    return configsOf(answer.configs);
  }

  /**
   * Sets and removes settings of a broker, or of the cluster: of every broker that is not told otherwise itself. All or none; brokers obey from then on, without
   * a restart. Kafka: IncrementalAlterConfigs of brokers (KIP-226, KIP-339).
   * @param brokerId undefined: the cluster's
   * @throws INVALID_CONFIG (unknown, not valid, not to be set while brokers run, or not with what a topic sets), INVALID_REQUEST (no such broker),
   *   UNSUPPORTED_VERSION
   */
  async alterBrokerConfigs(brokerId: number | undefined, change: BrokerConfigChange, options?: OperateOptions): Promise<void> {
    // 0 is the cluster on the wire, and may be a broker of Kafka's to whoever writes it.
    const owner = brokerId === undefined || brokerId === null ? 0 : readBrokerId(brokerId, 'brokerId');
    const { set, remove, validateOnly, call } = this.#readChange('alterBrokerConfigs', change, options);
    await operate(this.#changes, { case: 'alterBrokerConfigs', value: { brokerId: owner, set, remove } }, { ...call, validateOnly });
  }

  /**
   * Settings of a topic, a broker or the cluster, each with where its value comes from. A broker's are asked of that broker. Kafka: DescribeConfigs (KIP-133).
   * @throws UNKNOWN_TOPIC_OR_PARTITION, INVALID_REQUEST (no such broker, or it is down)
   */
  async describeConfigs(owner: ConfigOwner, options?: CallOptions): Promise<ConfigDescription> {
    const of = ownerToWire(configOwner(owner, 'owner'));
    const answer = await callAny(
      this.#cluster,
      AdminService.method.describeConfigs,
      (timeoutMs) => create(DescribeConfigsRequestSchema, { of, timeoutMs }),
      ({ error }) => finalAnswer(error),
      this.#read('describeConfigs', options, callReads),
    );
    return readConfigs(answer);
  }

  /**
   * Gives a topic more partitions: `partitions` in all. Resolves once they have leaders. Records with a key may go to other partitions than before, so
   * their order holds only within what was produced before and within what comes after. Kafka: CreatePartitions (KIP-195).
   * Producers and consumers that run learn of the new partitions within some seconds; a consumer of the whole topic reads them from their beginning.
   * @throws UNKNOWN_TOPIC_OR_PARTITION, UNKNOWN_TOPIC_ID, INVALID_PARTITIONS (fewer than it has), INVALID_REPLICATION_FACTOR, UNSUPPORTED_VERSION
   */
  async growTopic(topic: string, partitions: number, options?: OperateTopicOptions): Promise<void> {
    const { topicId, ...call } = this.#read('growTopic', options, operateTopicReads);
    const value = { topic: topicName(topic, 'topic'), topicId: idToWire(topicId), partitions: partitionCount(partitions, 'partitions') };
    await operate(this.#changes, { case: 'growTopic', value }, call);
    // The handles of this client know at once.
    const { metadata } = this.#cluster;
    if (metadata.cached(topic) !== undefined) await metadata.refresh().catch(() => {});
  }

  /**
   * Changes how many replicas each partition of a topic has. The cluster chooses: new ones go to brokers that are live and neither drained nor leaving, on other
   * racks first, then where the least is; of those that are too many, the preferred leader and what is live and whole stays. Resolves once it is decided:
   * {@link listReassignments} tells what is under way.
   * @throws UNKNOWN_TOPIC_OR_PARTITION, UNKNOWN_TOPIC_ID, INVALID_REPLICATION_FACTOR, REASSIGNMENT_IN_PROGRESS, UNSUPPORTED_VERSION
   */
  async setReplicationFactor(topic: string, replicas: number, options?: OperateTopicOptions): Promise<void> {
    const { topicId, ...call } = this.#read('setReplicationFactor', options, operateTopicReads);
    const value = { topic: topicName(topic, 'topic'), topicId: idToWire(topicId), replicas: replicaCount(replicas, 'replicas') };
    await operate(this.#changes, { case: 'setReplicationFactor', value }, call);
  }

  /**
   * Finalizes a feature level of the cluster: from then on it uses what releases that read less don't know, so there is no way back to them. Kafka: UpdateFeatures (KIP-584).
   * @throws FEATURE_UPDATE_FAILED (below the present one; a broker is down, or does not read it)
   */
  async raiseFeatureLevel(level: number, options?: OperateOptions): Promise<void> {
    const value = { level: whole(0)(level, 'level') };
    await operate(this.#changes, { case: 'raiseFeatureLevel', value }, this.#read('raiseFeatureLevel', options, operateReads));
  }

  /**
   * Drains a broker, has it leave the cluster, or takes either back.
   *
   * - `draining`: it leads nothing while others can, and gets no new replicas; those that it has stay. For maintenance, across restarts.
   * - `decommissioning`: besides, its replicas go to others, and once nothing names it any more it is removed, and its process ends.
   * - `active`: as any other again. Moves that are under way are finished, others not begun.
   *
   * Resolves once it is decided; what is so already is no error. `force`: also where it was refused with INELIGIBLE_REPLICA; what can't be done then stays undone
   * until it can be.
   * @throws INELIGIBLE_REPLICA (partitions would have no majority without it, or replicas no place; which, and what helps), INVALID_REQUEST (a voter of the
   *   metadata quorum can't leave), BROKER_ID_NOT_REGISTERED, UNSUPPORTED_VERSION
   */
  async changeBrokerState(
    brokerId: number,
    state: BrokerStateName,
    options?: OperateOptions & { readonly force?: boolean | undefined },
  ): Promise<void> {
    const { force = false, ...call } = this.#read('changeBrokerState', options, { ...operateReads, force: flag });
    const value = { brokerId: readBrokerId(brokerId, 'brokerId'), state: wireStates[brokerState(state, 'state')], force };
    await operate(this.#changes, { case: 'changeBrokerState', value }, call);
  }

  /**
   * As {@link changeBrokerState}, for all brokers whose `broker.machine` is `machine`, in one decision. The name's case does not matter.
   * @throws BROKER_ID_NOT_REGISTERED (no broker has this machine), and the others of {@link changeBrokerState}
   */
  async changeMachineState(
    machine: string,
    state: BrokerStateName,
    options?: OperateOptions & { readonly force?: boolean | undefined },
  ): Promise<void> {
    const { force = false, ...call } = this.#read('changeMachineState', options, { ...operateReads, force: flag });
    const value = { machine: filledText(machine, 'machine'), state: wireStates[brokerState(state, 'state')], force };
    await operate(this.#changes, { case: 'changeMachineState', value }, call);
  }

  /**
   * Changes who keeps the metadata, while the cluster runs. Resolves once it is decided; it is done when {@link describeCluster} shows `voters` as `wantedControllers`. Kafka: AddRaftVoter,
   * RemoveRaftVoter (KIP-853).
   * @throws INELIGIBLE_REPLICA (a broker that is down or may be no controller, or too few would be left), BROKER_ID_NOT_REGISTERED, INVALID_REQUEST (none would be left)
   */
  async changeControllers(
    change: { readonly add?: readonly number[]; readonly remove?: readonly number[] },
    options?: OperateOptions,
  ): Promise<void> {
    const { add = [], remove = [] } = this.#read('changeControllers', change, { add: brokerIds, remove: brokerIds });
    const value = { add: [...add], remove: [...remove] };
    await operate(this.#changes, { case: 'changeControllers', value }, this.#read('changeControllers', options, operateReads));
  }

  /**
   * Deletes the records of partitions before a place, for good: each log starts there once this resolves, on all replicas. A number is an offset; 'end': all that are
   * committed. Resolves with where the logs start, in the order asked for; one that started higher already stays as it is. When it throws, some of the
   * partitions may have been done. Kafka: DeleteRecords (KIP-107).
   * @throws UNKNOWN_TOPIC_OR_PARTITION, OFFSET_OUT_OF_RANGE (above the high watermark)
   */
  async deleteRecords(
    partitions: readonly { readonly topic: string; readonly partition: number; readonly before: number | Place }[],
    options?: CallOptions,
  ): Promise<number[]> {
    const places = readEach('deleteRecords', partitions, 'partitions', deletionReads, ['topic', 'partition', 'before']);
    return deleteRecords(this.#cluster, places, this.#read('deleteRecords', options, callReads));
  }

  /** All topics. `internal`: with those of the system's own. */
  async listTopics(options?: CallOptions & { readonly internal?: boolean | undefined }): Promise<TopicInfo[]> {
    const { internal = false, ...call } = this.#read('listTopics', options, { ...callReads, internal: flag });
    const answer = await callAny(
      this.#cluster,
      AdminService.method.metadata,
      () => create(MetadataRequestSchema, { topics: [] }),
      () => undefined,
      call,
    );
    const isShown = ({ name, error }: TopicMetadata) => error === undefined && (internal || !isInternal(name));
    return answer.topics.filter(isShown).map(topicInfo);
  }

  /** A topic with the offsets, sizes and open transactions of its partitions, asked of their leaders. @throws UNKNOWN_TOPIC_OR_PARTITION */
  async describeTopic(name: string, options?: CallOptions): Promise<TopicDescription> {
    return describeTopic(this.#cluster, topicName(name, 'name'), this.#read('describeTopic', options, callReads));
  }

  /**
   * The transactional ids that the caller may describe, sorted, each with its newest transaction. It asks every live broker, so ids that have no
   * coordinator just now are missing. `openOnly`: only those whose transaction is ongoing, committing or aborting. Default: false. Kafka: ListTransactions (KIP-664).
   * @throws UNSUPPORTED_VERSION (a broker's release has no transactions)
   */
  async listTransactions(options?: CallOptions & { readonly openOnly?: boolean | undefined }): Promise<TransactionDescription[]> {
    const { openOnly = false, ...call } = this.#read('listTransactions', options, { ...callReads, openOnly: flag });
    return listTransactions(this.#cluster, openOnly, call);
  }

  /**
   * A transactional id with its newest transaction. Kafka: DescribeTransactions (KIP-664).
   * @throws TRANSACTIONAL_ID_NOT_FOUND, UNSUPPORTED_VERSION
   */
  async describeTransaction(transactionalId: string, options?: CallOptions): Promise<TransactionDescription> {
    const call = this.#read('describeTransaction', options, callReads);
    return describeTransaction(this.#cluster, filledText(transactionalId, 'transactionalId'), call);
  }

  /**
   * Aborts the open transaction of an id, as its timeout would: the producer gets TRANSACTION_ABORTED and may begin another. Resolves with true once the
   * abort is durable, and with false if no transaction was open. If an answer is lost, the call is repeated: it then resolves with false, or aborts the next one.
   * @throws TRANSACTIONAL_ID_NOT_FOUND, INVALID_TXN_STATE (it is committing), UNSUPPORTED_VERSION
   */
  async abortTransaction(transactionalId: string, options?: CallOptions): Promise<boolean> {
    const call = this.#read('abortTransaction', options, callReads);
    return abortTransaction(this.#cluster, filledText(transactionalId, 'transactionalId'), call);
  }

  async describeCluster(options?: CallOptions): Promise<ClusterDescription> {
    const answer = await callAny(
      this.#cluster,
      AdminService.method.describeCluster,
      (timeoutMs) => create(DescribeClusterRequestSchema, { timeoutMs }),
      ({ error }) => error,
      this.#read('describeCluster', options, callReads),
    );
    return clusterDescription(answer);
  }

  /** The cluster's brokers and controller, as one broker knows them. */
  async metadata(options?: CallOptions): Promise<ClusterInfo> {
    const { clusterId, controllerId, brokers } = await askMetadata(this.#cluster, [NO_TOPIC], this.#read('metadata', options, callReads));
    return { clusterId, controllerId: idOf(controllerId), brokers: brokers.map(brokerInfo) };
  }

  /**
   * Offsets of partitions, asked of their leaders: 'beginning', 'end' (the high watermark; linearizable) or the first record at or after a
   * time in milliseconds since the epoch (-1: there is none). One offset a query, in their order.
   * @throws UNKNOWN_TOPIC_OR_PARTITION
   */
  async listOffsets(
    queries: readonly { readonly topic: string; readonly partition: number; readonly at: Exclude<Place, { readonly offset: number }> }[],
    options?: CallOptions & { readonly isolation?: Isolation | undefined },
  ): Promise<number[]> {
    const asked = readEach('listOffsets', queries, 'queries', queryReads, ['topic', 'partition', 'at']);
    const call = this.#read('listOffsets', options, { ...callReads, isolation });
    return listOffsets(
      this.#cluster,
      asked.map(({ at: timestamp, ...partition }) => ({ ...partition, timestamp })),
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
      ({ error }) => finalAnswer(error),
      this.#read('transferLeader', options, callReads),
    );
  }

  /**
   * Moves replicas of partitions to other brokers, or changes how many there are; all partitions of the call, or none. Resolves once it is decided:
   * {@link listReassignments} tells what is under way. Records are produced and read meanwhile, and as many copies as before hold them. What is there,
   * or on its way, already is no error. Kafka: AlterPartitionReassignments (KIP-455).
   * @throws UNKNOWN_TOPIC_OR_PARTITION, UNKNOWN_TOPIC_ID, INVALID_REPLICA_ASSIGNMENT (a broker that is unknown, down or named twice; none), REASSIGNMENT_IN_PROGRESS (to
   *   other brokers: cancel it, or wait), UNSUPPORTED_VERSION, INVALID_REQUEST (a partition named twice, more than 1000)
   */
  async reassignPartitions(partitions: readonly PartitionReassignment[], options?: OperateOptions): Promise<void> {
    const reads = { ...placeReads, brokers: brokerIds };
    const moves = readEach('reassignPartitions', partitions, 'partitions', reads, ['topic', 'partition', 'brokers']);
    await reassignPartitions(this.#changes, moves, this.#read('reassignPartitions', options, operateReads));
  }

  /** Takes moves back: each partition returns to the voters that it has. @throws NO_REASSIGNMENT_IN_PROGRESS, UNKNOWN_TOPIC_OR_PARTITION, UNKNOWN_TOPIC_ID */
  async cancelReassignments(partitions: readonly Omit<PartitionReassignment, 'brokers'>[], options?: OperateOptions): Promise<void> {
    const places = readEach('cancelReassignments', partitions, 'partitions', placeReads, ['topic', 'partition']);
    await cancelReassignments(this.#changes, places, this.#read('cancelReassignments', options, operateReads));
  }

  /** The partitions whose replicas are under way, of these topics or of all, as one broker knows them. @throws UNKNOWN_TOPIC_OR_PARTITION */
  async listReassignments(topics: readonly string[] = [], options?: CallOptions): Promise<OngoingReassignment[]> {
    return listReassignments(this.#cluster, names(topics, 'topics'), this.#read('listReassignments', options, callReads));
  }

  /**
   * What a partition could go on from if the majority of its replicas never comes back, and what would be lost. `from`: the broker whose replica is to go on. Default:
   * the one that Raft would elect.
   * @param partition `TOPIC/PARTITION`
   * @throws UNKNOWN_TOPIC_OR_PARTITION, INVALID_REQUEST (no such name)
   */
  async planRecovery(partition: string, options?: CallOptions & { readonly from?: number | undefined }): Promise<RecoveryPlan> {
    const { from, ...call } = this.#read('planRecovery', options, { ...callReads, from: readBrokerId });
    return planRecovery(this.#cluster, text(partition, 'partition'), from, call);
  }

  /** Plans for all partitions that can't elect a leader with the replicas that are there. */
  planRecoveries(options?: CallOptions): AsyncIterable<RecoveryPlan> {
    return planRecoveries(this.#cluster, this.#read('planRecoveries', options, callReads));
  }

  /**
   * Has a partition go on from the survivor of a plan, without the majority of its replicas, for good: what the survivor does not have is lost, and what returns later counts no
   * more. Resolves once it has a leader; new replicas come by themselves. Kafka has unclean leader elections for it. `force`: also where the plan is needless.
   * @throws INELIGIBLE_REPLICA (a majority is there; there is no survivor, or it is down), INVALID_REQUEST (it was recovered since the plan was made), UNKNOWN_TOPIC_ID, UNSUPPORTED_VERSION
   */
  async recoverPartition(
    plan: RecoveryPlan,
    options: OperateOptions & { readonly acceptDataLoss: true; readonly force?: boolean | undefined },
  ): Promise<void> {
    const { observer } = this.#cluster;
    const { force = false, ...call } = readCall(observer, 'recoverPartition', options, recoveryReads, { required: ['acceptDataLoss'] });
    await operate(this.#changes, { case: 'recoverPartition', value: recoveryToWire(recoveryPlan(plan, 'plan'), force) }, call);
  }

  /**
   * A Raft group as each of its replicas sees it: all brokers are asked at once, and those that don't answer are named.
   * @param group `TOPIC/PARTITION`, or `metadata` for the log of the metadata quorum
   * @throws INVALID_REQUEST (no such name), UNKNOWN_TOPIC_OR_PARTITION
   */
  async describeRaftGroup(group: string, options?: CallOptions): Promise<RaftGroupDescription> {
    return describeRaftGroup(this.#cluster, text(group, 'group'), this.#read('describeRaftGroup', options, callReads));
  }

  /**
   * All Raft groups, or those of a topic, in the order of their names: read from every broker in pages of 250 replicas, as far as they are asked for.
   * `timeoutMs` is for the first answer; a page has 5,000, and then its broker counts as silent.
   * @throws UNKNOWN_TOPIC_OR_PARTITION
   */
  listRaftGroups(filter: RaftGroupFilter = {}, options?: CallOptions): AsyncIterable<RaftGroupDescription> {
    const read = this.#read('listRaftGroups', filter, { topic: topicName });
    return listRaftGroups(this.#cluster, read, this.#read('listRaftGroups', options, callReads));
  }

  /**
   * What each broker's search for rot in its own segments found; one that does not answer is named with its error. `now`: each begins a pass at once, unless
   * one is under way; ask again to see how far it is.
   */
  async scrub(what: { readonly now: boolean }, options?: CallOptions): Promise<BrokerScrub[]> {
    const { now = false } = this.#read('scrub', what, { now: flag });
    return scrub(this.#cluster, now, this.#read('scrub', options, callReads));
  }

  /**
   * What is wrong with the cluster and what would mend it. Every broker is asked at once; those that do not answer are part of the answer.
   * @throws REQUEST_TIMED_OUT, BROKER_NOT_AVAILABLE (no broker answers)
   */
  async clusterHealth(options?: CallOptions): Promise<ClusterHealth> {
    return assessHealth(await askHealth(this.#cluster, { replicas: true }, this.#read('clusterHealth', options, callReads)));
  }

  /** What each broker says of itself, without its replicas: release, feature levels, disk. An error in the place of one that did not answer. */
  async brokerReports(options?: CallOptions): Promise<readonly BrokerAnswer[]> {
    return (await askHealth(this.#cluster, { replicas: false }, this.#read('brokerReports', options, callReads))).brokers;
  }

  /** @internal for the console */
  survey(signal: AbortSignal): Promise<Survey> {
    return Survey.begin(this.#cluster, signal);
  }

  #read<Options extends object>(call: string, options: unknown, reads: Reads<Options>): Partial<Options> {
    return readCall(this.#cluster.observer, call, options, reads);
  }

  /** A change of settings, with `validateOnly` wherever it was written. */
  #readChange(name: string, change: unknown, options: unknown) {
    const { set = {}, remove = [], validateOnly = false } = readChange(this.#cluster.observer, name, change);
    const { validateOnly: only = validateOnly, ...call } = this.#read(name, options, operateReads);
    return { set: Object.entries(set).map(([key, value]) => ({ key, value })), remove: [...remove], validateOnly: only, call };
  }
}
