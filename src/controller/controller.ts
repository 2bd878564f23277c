/**
 * The controller, which is the leader of the metadata quorum (group 0). Every decision is a record in the metadata log. Observations, such
 * as the time of each broker's last heartbeat, are soft state that each new leader rebuilds.
 */
import { must } from '../base/assert.ts';
import { runInSlices, type Sliced } from '../base/effort.ts';
import { type Environment, type Logger, randomBelow, type StateStore, type Timer } from '../base/environment.ts';
import { FlotillaError, messageOf } from '../base/errors.ts';
import { type BrokerId, type ClusterId, randomUuid, type TopicId } from '../base/ids.ts';
import { pause } from '../base/pause.ts';
import type { BalancerReport } from '../contracts/balancer-status.ts';
import { FEATURE_LEVEL, isBelowFloor } from '../metadata/feature-levels.ts';
import type { BrokerRegistration, MetadataDelta, MetadataImage, TopicImage } from '../metadata/image.ts';
import { metadataMachine } from '../metadata/machine.ts';
import { firstFreeProducerId } from '../metadata/producer-ids.ts';
import type { MetadataRecord } from '../metadata/records.ts';
import type { MetadataStore } from '../metadata/view.ts';
import { StateMachineRuntime } from '../rsm/runtime.ts';
import type { Committed, Operation, StateMachineReplica } from '../rsm/types.ts';
import { checkRoom } from './balancer/admission.ts';
import { Balancer, type BalancerSettings } from './balancer/balancer.ts';
import { reportedLimits } from './balancer/capacity.ts';
import { UsageReports } from './balancer/usage-reports.ts';
import type { ValidateBrokerConfigs } from './broker-configs.ts';
import { newTopicRecords } from './default-replicas.ts';
import { laggingRecords } from './lagging.ts';
import { rackMoves } from './leader-racks.ts';
import { LeaderBalancer, settledBrokers, type TransferLeadership } from './leader-return.ts';
import { LeaderSpread, preferenceRecords } from './leader-spread.ts';
import { isMajorityUpgraded, migrationRecords, migrationRefusal } from './migration.ts';
import { type OperationInput, operationRecords } from './operations.ts';
import type { PlannedMove } from './planner/types.ts';
import { checkPartitions, checkTopicName, collidingTopic } from './policy.ts';
import { lostControllerRecords, type MetadataReplica, QuorumMembers } from './quorum-members.ts';
import { type DescribesLog, type QuorumStatus, quorumStatus } from './quorum-status.ts';
import { reassignRecords, reportRecords } from './reassignment.ts';
import {
  type BrokerAddresses,
  checkDisplaced,
  checkKeptAddress,
  checkRegistered,
  forgottenAddresses,
  type Identify,
  registrationRecords,
} from './registrations.ts';
import { separationRecords } from './separation.ts';
import { BrokerSessions } from './sessions.ts';
import { alterConfigs, findTopic, type LimitsOf, leaderRecords } from './topics.ts';
import type {
  AlterTopicConfigs,
  BrokerHeartbeat,
  Controller,
  CreateTopic,
  Operation as PersonsOperation,
  Reassignment,
  RegisterBroker,
  ReplicaReport,
} from './types.ts';

/** These settings can change at run time, so they are read on each use. */
export interface ControllerSettings extends BalancerSettings {
  /** Kafka's broker.session.timeout.ms; 3 s here. */
  readonly brokerSessionTimeoutMs: number;
  /** auto.leader.rebalance.enable */
  readonly leaderRebalance: boolean;
  /** leader.imbalance.check.interval.seconds */
  readonly leaderCheckIntervalMs: number;
  /** num.partitions and default.replication.factor, used when a request specifies 0. */
  readonly defaultPartitions: number;
  /** default.replication.factor, or undefined if it is not set. See default-replicas.ts. */
  readonly defaultReplicationFactor: number | undefined;
}

export interface QuorumControllerOptions {
  readonly environment: Environment;
  readonly logger: Logger;
  /** Where checkpoints of the image are kept. */
  readonly store: StateStore;
  /** This broker's copy of the cluster metadata, which the controller updates as its replica applies entries. */
  readonly metadata: MetadataStore;
  readonly settings: ControllerSettings;
  /**
   * The cluster's id and its initial voters. The first leader writes the id as the first record of the metadata log. If the data
   * directories are a copy that was given a new cluster id, the leader appends a record with that id instead.
   */
  readonly cluster: {
    readonly clusterId: ClusterId;
    /** In a copy of a cluster that was given a new id, the earlier ids that its metadata may still contain. See FormedCluster. */
    readonly formerIds?: readonly ClusterId[];
    readonly voters: readonly { readonly replicaId: number; readonly brokerId: BrokerId }[];
  };
  readonly checksum: (payload: Uint8Array) => number;
  /** Throws INVALID_CONFIG for an unknown key or an invalid value. `before` holds the previous settings, whose unknown keys may stay. */
  readonly validateTopicConfig: (configs: ReadonlyMap<string, string>, before?: ReadonlyMap<string, string>) => void;
  readonly validateBrokerConfigs: ValidateBrokerConfigs;
  readonly validateFeatureLevel?: OperationInput['validateFeatureLevel'];
  /** Returns the extra records to commit when a topic is deleted. Not set if the cluster has no object store. */
  readonly tombstoneRecords?: ((image: MetadataImage, topic: TopicImage, atMs: number) => readonly MetadataRecord[]) | undefined;
  readonly transfer: TransferLeadership;
  /** Returns false while the broker's event loop or disk is slow, or it has no room for records. See RaftHost.mayLead. */
  readonly mayLead: (broker: BrokerId) => boolean;
  /** Whether the broker is known to be busy rather than dead, in which case it is fenced later. See RaftHost.isBusy. */
  readonly isBusy: (broker: BrokerId) => boolean;
  /** This broker and its advertised addresses. */
  readonly here: BrokerAddresses & { readonly brokerId: BrokerId };
  readonly identify: Identify;
  /** Returns the known addresses of the other brokers. Before a migration, the controller asks each for its release. */
  readonly peerAddresses: () => readonly string[];
  /** Called when the quorum's leader changes, or when this controller becomes active or inactive. */
  readonly leaderChanged?: () => void;
  /** Called when the replica has stopped permanently. The broker must exit and report the error. */
  readonly failed: (error: Error) => void;
}

/** The name of the image in the state store. */
export const METADATA_STATE = 'metadata';
/** The maximum number of producer ids per allocation. */
export const MAX_PRODUCER_ID_BLOCK = 100_000;
/** The maximum number of leaders recorded in one entry. A longer report takes several entries. */
const LEADERS_PER_ENTRY = 10_000;
const BALANCE_INTERVAL_MS = 5_000;
/** Caps the tick interval so that a shortened session timeout takes effect soon. */
const MAX_TICK_MS = 1_000;
const MIGRATION_RETRY_MS = 200;

/** The replicated state machine that holds the cluster's metadata image. */
type Runtime = StateMachineRuntime<MetadataImage, MetadataRecord, MetadataDelta>;

/**
 * The controller on one voter of the metadata quorum. It is inactive while its replica follows, and then only feeds the broker's image.
 * While the replica leads, it is active: it serves requests, and on each tick fences silent brokers and runs the balancers.
 *
 * Each decision is a function from the newest image to records, which the runtime commits to the metadata log. Sessions and usage reports
 * are soft state, and start afresh in each term.
 */
export class QuorumController implements Controller {
  readonly #options: QuorumControllerOptions;
  readonly #sessions: BrokerSessions;
  readonly #reports = new UsageReports();
  readonly #leaderReturn: LeaderBalancer;
  readonly #leaderSpread: LeaderSpread;
  #loaded: Runtime | undefined;
  #replica: (MetadataReplica & DescribesLog) | undefined;
  #members: QuorumMembers | undefined;
  #timer: Timer | undefined;
  #nextBalanceMs = 0;
  /** The balancer of the current term. Undefined while this controller does not lead. */
  #balancer: Balancer | undefined;
  /** True while new preferred leaders are being planned. */
  #isChoosingLeaders = false;
  /** True while the metadata still has the brokers' addresses from before this controller's own address changed. */
  #hasFormerAddresses = false;
  /** True from its election until this controller has migrated the metadata of an earlier release. It decides nothing else meanwhile. */
  #isMigrating = false;
  /** Aborts the controller's own operations when it stops leading. */
  #leading = new AbortController();

  /**
   * Loads the image from its checkpoint. Rejects with INCONSISTENT_CLUSTER_ID if the image belongs to another cluster. Next, the caller
   * opens the replica of group 0 with `owner: (replica) => controller.attach(replica)`.
   */
  static async open(options: QuorumControllerOptions): Promise<QuorumController> {
    const controller = new QuorumController(options);
    controller.#loaded = await StateMachineRuntime.load({
      name: METADATA_STATE,
      machine: metadataMachine,
      store: options.store,
      // The earlier release cannot read this release's checkpoints, and must be able to start again until the migration is committed.
      mayCheckpoint: (image) => !isBelowFloor(image),
      environment: options.environment,
      logger: options.logger,
      checksum: options.checksum,
      notLeader: 'NOT_CONTROLLER',
      observer: {
        applied: ({ delta }) => options.metadata.publish(delta),
        restored: (image) => options.metadata.replace(image),
        activeChanged: (active) => {
          if (active) controller.#takeOver();
          else controller.#end();
          options.leaderChanged?.();
        },
        leadershipChanged: () => options.leaderChanged?.(),
        failed: options.failed,
      },
    });
    const image = controller.#runtime.state;
    const { clusterId, formerIds = [] } = options.cluster;
    if (image.clusterId !== undefined && ![clusterId, ...formerIds].includes(image.clusterId)) {
      throw new FlotillaError(
        'INCONSISTENT_CLUSTER_ID',
        `The data directory belongs to cluster ${clusterId}, but its metadata belongs to ${image.clusterId}. Directories were mixed up.`,
      );
    }
    options.metadata.replace(image);
    return controller;
  }

  private constructor(options: QuorumControllerOptions) {
    this.#options = options;
    this.#sessions = new BrokerSessions(() => options.settings.brokerSessionTimeoutMs);
    this.#leaderReturn = new LeaderBalancer(options.transfer, options.logger, options.mayLead);
    this.#leaderSpread = new LeaderSpread(() => options.settings.leaderCheckIntervalMs);
  }

  /**
   * Connects the controller to the local replica of the metadata log (Raft group 0). Returns the state machine runtime, which the caller
   * must install as the replica's `owner`.
   */
  attach(replica: StateMachineReplica & MetadataReplica & DescribesLog): Runtime {
    const { environment, logger } = this.#options;
    this.#replica = replica;
    this.#members = new QuorumMembers({ replica, newest: () => this.#runtime.newest, environment, logger });
    return this.#runtime.attach(replica);
  }

  /** True while this broker is the controller and ready to decide. */
  get active(): boolean {
    return this.#runtime.active && !this.#isMigrating;
  }

  get #runtime(): Runtime {
    return must(this.#loaded, 'open() has loaded the runtime');
  }

  /** Runs a decision on the newest image, and commits its records. Rejects with NOT_CONTROLLER unless this controller is active. */
  #run<Response>(operation: Operation<MetadataImage, MetadataRecord, Response>, signal: AbortSignal): Promise<Committed<Response>> {
    if (!this.#isMigrating) return this.#runtime.run(operation, signal);
    return Promise.reject(
      new FlotillaError('NOT_CONTROLLER', 'The controller is migrating the metadata of an earlier release. Try again.'),
    );
  }

  async createTopic(request: CreateTopic, signal: AbortSignal): Promise<{ readonly topicId: TopicId; readonly index: number }> {
    const { settings, environment, logger, validateTopicConfig } = this.#options;
    checkTopicName(request.name);
    const complete = {
      ...request,
      partitions: request.partitions === 0 ? settings.defaultPartitions : request.partitions,
    };
    checkPartitions(complete.partitions);
    validateTopicConfig(request.configs);
    const draw = { topicId: randomUuid(() => environment.uint32()) as TopicId, seed: environment.uint32() };
    const { response, index } = await this.#run((image) => {
      const records = newTopicRecords(image, complete, settings.defaultReplicationFactor, {
        ...draw,
        limitsOf: reportedLimits(image, this.#reports),
      });
      return { records: request.validateOnly ? [] : records, response: collidingTopic(image, request.name) };
    }, signal);
    if (response !== undefined) {
      const advice = "Topic names that differ only by '.' and '_' collide in metrics.";
      logger.warn('topic.name-collided', { topic: request.name, other: response, advice });
    }
    return { topicId: draw.topicId, index };
  }

  async deleteTopic(
    request: { readonly name: string; readonly topicId: TopicId | undefined },
    signal: AbortSignal,
  ): Promise<{ topicId: TopicId; index: number }> {
    const { response, index } = await this.#run((image) => {
      const topic = findTopic(image, request);
      const { topicId } = topic;
      const tombstones = this.#options.tombstoneRecords?.(image, topic, this.#wallMs()) ?? [];
      return { records: [{ type: 'deleteTopic', topicId }, ...tombstones], response: topicId };
    }, signal);
    return { topicId: response, index };
  }

  async alterTopicConfigs(
    change: AlterTopicConfigs,
    signal: AbortSignal,
  ): Promise<{ readonly configs: ReadonlyMap<string, string>; readonly index: number }> {
    const { response, index } = await this.#run((image) => {
      const { before, configs, records } = alterConfigs(image, change);
      this.#options.validateTopicConfig(configs, before);
      return { records: change.validateOnly ? [] : records, response: configs };
    }, signal);
    return { configs: response, index };
  }

  async allocateProducerIds(count: number, signal: AbortSignal): Promise<{ readonly first: number; readonly count: number }> {
    if (!Number.isInteger(count) || count < 1 || count > MAX_PRODUCER_ID_BLOCK) {
      throw new FlotillaError('INVALID_REQUEST', `A block must have 1 to ${MAX_PRODUCER_ID_BLOCK} producer ids, not ${count}.`);
    }
    const { response } = await this.#run((image) => {
      const first = firstFreeProducerId(image, () => this.#options.environment.uint32());
      return { records: [{ type: 'allocateProducerIds', nextProducerId: first + count }], response: { first, count } };
    }, signal);
    return response;
  }

  /**
   * Registers a broker process, and starts its session. Rejects with:
   * - DUPLICATE_BROKER_REGISTRATION if another process answers on a copy of the directory, or has registered on one since the caller
   *   started, or if another disk is live with this broker id.
   * - INVALID_CONFIG if another live broker has the same address.
   * - DATA_DIRECTORY if the directory was removed from the cluster.
   */
  async registerBroker(registration: RegisterBroker, signal: AbortSignal): Promise<void> {
    const { environment } = this.#options;
    const { brokerId } = registration;
    if (this.#hasFormerAddresses) await this.#forgetAddresses(signal);
    const probed = this.active ? await checkRegistered(this.#runtime.newest, registration, this.#identify) : undefined;
    const displaced = this.active ? await checkDisplaced(this.#runtime.newest, registration, this.#identify) : undefined;
    await this.#run((image) => {
      const records = registrationRecords(image, registration, { probed, displaced, isLive: this.#isLive });
      if (records.length > 0) this.#reports.forget(brokerId);
      return { records, response: undefined };
    }, signal);
    this.#sessions.recordHeartbeat(brokerId, environment.monotonicMs());
  }

  /** Asks a broker for its identity. It ignores answers from another cluster, because a copy has the directory ids of its original. */
  readonly #identify: Identify = async (address) => {
    const response = await this.#options.identify(address);
    return response?.cluster !== undefined && response.cluster.clusterId !== this.#options.cluster.clusterId ? undefined : response;
  };

  readonly #isLive = (broker: BrokerId): boolean => this.#sessions.isLive(broker, this.#options.environment.monotonicMs());

  /**
   * Extends the broker's session, records the leaders that it reports, and unfences it, or fences it if it is stopping.
   * @throws BROKER_ID_NOT_REGISTERED if the broker must register first, or register again.
   */
  async heartbeat(heartbeat: BrokerHeartbeat, signal: AbortSignal): Promise<void> {
    const { brokerId, incarnation, stopping, leaders, maxFeatureLevel, metadataIndex, load } = heartbeat;
    let from = 0;
    do {
      const reports = leaders.slice(from, from + LEADERS_PER_ENTRY);
      await this.#run((image) => {
        const known = findRegistration(image, brokerId, incarnation);
        checkKeptAddress(image, known, this.#isLive);
        this.#sessions.recordHeartbeat(brokerId, this.#options.environment.monotonicMs(), maxFeatureLevel, metadataIndex);
        if (from === 0) this.#reports.record(heartbeat, this.#options.environment.monotonicMs());
        const records = leaderRecords(image, reports);
        if (stopping !== known.fenced) records.push({ type: stopping ? 'fenceBroker' : 'unfenceBroker', brokerId });
        return { records, response: undefined };
      }, signal);
      from += LEADERS_PER_ENTRY;
    } while (from < leaders.length);
    this.#leaderSpread.recordLoad(brokerId, load);
  }

  async reassign(
    changes: readonly Reassignment[],
    { validateOnly }: { readonly validateOnly: boolean },
    signal: AbortSignal,
  ): Promise<{ readonly index: number }> {
    const { index } = await this.#run((image) => {
      const records = checkRoom(image, this.#reports, reassignRecords(image, changes));
      if (!validateOnly) this.#noteRequest(records);
      return { records: validateOnly ? [] : records, response: undefined };
    }, signal);
    if (!validateOnly) this.#options.logger.info('replicas.reassigned', { partitions: changes.length, index });
    return { index };
  }

  async operate(
    operation: PersonsOperation,
    { validateOnly }: { readonly validateOnly: boolean },
    signal: AbortSignal,
  ): Promise<{ readonly index: number }> {
    const { environment, logger, validateBrokerConfigs, validateTopicConfig, validateFeatureLevel } = this.#options;
    const maxFeatureLevel = (brokerId: BrokerId) => this.#sessions.maxFeatureLevel(brokerId, environment.monotonicMs());
    const seed = environment.uint32();
    const atMs = environment.wallMs();
    const { response, index } = await this.#run((image) => {
      const { configuration } = must(this.#replica, 'active without a replica');
      const validate = { validateBrokerConfigs, validateTopicConfig, validateFeatureLevel };
      const records = operationRecords(image, operation, {
        seed,
        reports: this.#reports,
        atMs,
        maxFeatureLevel,
        configuration,
        ...validate,
      });
      if (!validateOnly) this.#noteRequest(records);
      return { records: validateOnly ? [] : records, response: records.length };
    }, signal);
    const logged = operation.type === 'changeSecurity' ? { type: operation.type, records: response } : operation;
    if (!validateOnly && response > 0) logger.info('operation.decided', { ...logged, index });
    return { index };
  }

  /** Tells the balancer if an operator's request moves replicas. */
  #noteRequest(records: readonly MetadataRecord[]): void {
    if (records.some(({ type }) => type === 'setTarget' || type === 'setTargets')) this.#balancer?.noteRequestedMoves();
  }

  /** Returns the outcome of the balancer's last review, or undefined if this controller does not lead. */
  balancerReport(): BalancerReport | undefined {
    return this.#balancer?.report(this.#runtime.state);
  }

  /**
   * Lets another part of this broker change the metadata. Calls `decide` with the newest image, commits the records that it returns, and
   * resolves with them.
   */
  async commit(
    decide: (image: MetadataImage, atMs: number, limitsOf: LimitsOf) => readonly MetadataRecord[],
    signal: AbortSignal,
  ): Promise<readonly MetadataRecord[]> {
    const { response } = await this.#run((image) => {
      const records = decide(image, this.#wallMs(), reportedLimits(image, this.#reports));
      return { records, response: records };
    }, signal);
    return response;
  }

  #wallMs(): number {
    return Math.max(0, Math.floor(this.#options.environment.wallMs()));
  }

  async reportReplicas(report: ReplicaReport, signal: AbortSignal): Promise<{ readonly index: number }> {
    const { index } = await this.#run((image) => {
      findRegistration(image, report.brokerId, report.incarnation);
      return { records: [...reportRecords(image, report), ...laggingRecords(image, report)], response: undefined };
    }, signal);
    return { index };
  }

  async describeQuorum(): Promise<QuorumStatus> {
    const { environment, here } = this.#options;
    if (!this.active) throw new FlotillaError('NOT_CONTROLLER', 'This broker does not lead the metadata quorum.');
    const nowMs = environment.wallMs();
    const monotonicMs = environment.monotonicMs();
    const heard = (brokerId: BrokerId) => {
      const last = this.#sessions.lastOf(brokerId);
      return last && { atMs: Math.round(nowMs - monotonicMs + last.lastHeartbeatMs), metadataIndex: last.metadataIndex };
    };
    return quorumStatus(this.#runtime.state, must(this.#replica, 'active without a replica'), here.brokerId, { nowMs, heard });
  }

  /** Stops leading and writes a last checkpoint. */
  async close(): Promise<void> {
    this.#end();
    await this.#runtime.close();
  }

  #takeOver(): void {
    this.#leading = new AbortController();
    this.#isMigrating = this.#migrationRecords(this.#runtime.newest).length > 0;
    if (this.#isMigrating) void this.#migrate(this.#leading.signal);
    else this.#begin();
  }

  #migrationRecords(image: MetadataImage): MetadataRecord[] {
    return migrationRecords(image, this.#options.settings.balancerMode !== undefined);
  }

  /** Commits the migration and then becomes active. It tries until this controller stops leading, or ends the broker if it must not. */
  async #migrate(leading: AbortSignal): Promise<void> {
    const { environment, logger, here, peerAddresses, failed, leaderChanged } = this.#options;
    const fromLevel = this.#runtime.newest.featureLevel;
    const commit = () => this.#runtime.run((image) => ({ records: this.#migrationRecords(image), response: undefined }), leading);
    for (;;) {
      const needsCheck = isBelowFloor(this.#runtime.newest);
      const answers = needsCheck ? await Promise.all(peerAddresses().map(this.#identify)) : [];
      if (leading.aborted) return;
      const running = answers.filter((answer) => answer !== undefined);
      const refusal = migrationRefusal(this.#runtime.newest, running);
      if (refusal !== undefined) return failed(refusal);
      const { voters } = must(this.#replica, 'active without a replica').configuration;
      const mayCommit = !needsCheck || isMajorityUpgraded(voters, [here.brokerId, ...running.map(({ brokerId }) => brokerId)]);
      const isCommitted = mayCommit && (await this.#attempt('migrate the metadata', commit));
      if (isCommitted && !isBelowFloor(this.#runtime.state)) break;
      await pause(environment, MIGRATION_RETRY_MS, leading);
    }
    if (leading.aborted) return;
    logger.info('controller.migrated', { fromLevel, level: this.#runtime.state.featureLevel });
    this.#isMigrating = false;
    this.#begin();
    leaderChanged?.();
  }

  #begin(): void {
    const { environment, settings, logger } = this.#options;
    const now = environment.monotonicMs();
    this.#sessions.clear();
    for (const broker of this.#runtime.state.brokers.values()) if (!broker.fenced) this.#sessions.recordHeartbeat(broker.brokerId, now);
    this.#nextBalanceMs = now + BALANCE_INTERVAL_MS;
    this.#leaderSpread.begin(now);
    this.#isChoosingLeaders = false;
    this.#balancer = new Balancer({
      environment,
      logger,
      settings,
      sessions: this.#sessions,
      reports: this.#reports,
      commit: (decide) => this.#decide('move replicas', (image) => ({ records: decide(image), response: undefined })),
      signal: this.#leading.signal,
    });
    logger.info('controller.activated', { term: this.#runtime.leadership.term, index: this.#runtime.appliedIndex });
    this.#checkMoved();
    this.#recordQuorum();
    this.#members?.start();
    // Randomize the first tick, so that several clusters on one machine do not tick together.
    this.#timer = environment.after(1 + randomBelow(environment, Math.ceil(settings.brokerSessionTimeoutMs / 4)), () => this.#tick());
  }

  #end(): void {
    this.#timer?.cancel();
    this.#timer = undefined;
    this.#isMigrating = false;
    this.#members?.stop();
    this.#balancer = undefined;
    this.#reports.clear();
    this.#leading.abort();
  }

  /**
   * Forgets all brokers' addresses if this controller is no longer at its registered address. This runs before any other decision, so that
   * no broker is contacted at an address from before a move, or at the address of a copied cluster's original.
   */
  #checkMoved(): void {
    const { here, logger } = this.#options;
    this.#hasFormerAddresses = forgottenAddresses(this.#runtime.newest, here).length > 0;
    if (!this.#hasFormerAddresses) return;
    const advice = 'The brokers have moved. The address of each broker is known again once it registers.';
    logger.warn('addresses.forgotten', { here: here.peerAddress, advice });
    this.#tryToForgetAddresses();
  }

  /**
   * Makes one attempt to clear the brokers' outdated addresses from the metadata. Each tick tries again until that succeeds, because an
   * attempt fails during a leadership transfer, and this controller stays the leader if the transfer fails too.
   */
  #tryToForgetAddresses(): void {
    void this.#attempt('forget former addresses', (signal) => this.#forgetAddresses(signal));
  }

  /**
   * Commits the records that clear the brokers' addresses. No broker can register until this succeeds, so a retry clears no new address.
   */
  async #forgetAddresses(signal: AbortSignal): Promise<void> {
    await this.#run((image) => ({ records: forgottenAddresses(image, this.#options.here), response: undefined }), signal);
    this.#hasFormerAddresses = false;
  }

  /** Records the id of a new cluster or of a copy with a new id, and the controllers if the metadata lacks them. */
  #recordQuorum(): void {
    if (this.#quorumRecords(this.#runtime.newest).length === 0) return;
    void this.#decide('record the cluster', (image) => ({ records: this.#quorumRecords(image), response: undefined }));
  }

  #quorumRecords(image: MetadataImage): MetadataRecord[] {
    const { clusterId, controllers } = image;
    const { cluster } = this.#options;
    const records: MetadataRecord[] = [];
    if (clusterId === undefined) {
      const nextReplicaId = Math.max(0, ...cluster.voters.map((voter) => voter.replicaId)) + 1;
      records.push({ type: 'featureLevel', level: FEATURE_LEVEL }, { type: 'clusterFormed', clusterId: cluster.clusterId, nextReplicaId });
    } else if (clusterId !== cluster.clusterId) {
      records.push(...separationRecords(image, cluster.clusterId));
    }
    if (controllers !== undefined) return records;
    const { voters } = must(this.#replica, 'active without a replica').configuration;
    return [...records, { type: 'setControllers', replicas: voters }];
  }

  #tick(): void {
    const { environment, settings } = this.#options;
    const now = environment.monotonicMs();
    const image = this.#runtime.state;
    if (this.#hasFormerAddresses) this.#tryToForgetAddresses();
    this.#recordQuorum();
    if (lostControllerRecords(image).length > 0) {
      void this.#decide('replace lost controllers', (newest) => ({ records: lostControllerRecords(newest), response: undefined }));
    }
    this.#fenceExpired(image, now);
    this.#sessions.watch(image.brokers.keys(), now);
    this.#balancer?.tick(this.#runtime.newest);
    this.#balanceLeaders(image, now);
    this.#timer = environment.after(Math.min(MAX_TICK_MS, settings.brokerSessionTimeoutMs / 4), () => this.#tick());
  }

  /** Fences all brokers whose sessions have expired in one entry, because applying such an entry looks at every partition. */
  #fenceExpired({ brokers }: MetadataImage, now: number): void {
    const { settings, logger, isBusy } = this.#options;
    const unfenced = [...brokers.values()].filter(({ fenced }) => !fenced).map(({ brokerId }) => brokerId);
    const expired = unfenced.filter((brokerId) => this.#sessions.isExpired(brokerId, now, isBusy(brokerId)));
    if (expired.length === 0) return;
    const advice = 'The broker sent no heartbeat within broker.session.timeout.ms.';
    for (const broker of expired) logger.warn('broker.fenced', { advice, broker, timeoutMs: settings.brokerSessionTimeoutMs });
    void this.#decide(`fence broker ${expired.join(', ')}`, (newest) => {
      const lost = expired.filter((brokerId) => newest.brokers.get(brokerId)?.fenced === false && !this.#isLive(brokerId));
      return { records: lost.map((brokerId) => ({ type: 'fenceBroker', brokerId })), response: undefined };
    });
  }

  #balanceLeaders(image: MetadataImage, now: number): void {
    const { leaderRebalance } = this.#options.settings;
    const settled = settledBrokers(image, (broker) => this.#sessions.liveForMs(broker, now));
    if (now < this.#nextBalanceMs) {
      if (leaderRebalance) this.#leaderReturn.proceed(image, now, settled);
      return;
    }
    this.#nextBalanceMs = now + BALANCE_INTERVAL_MS;
    if (leaderRebalance) this.#leaderReturn.pass(image, now, settled);
    // Plans for leader racks even if auto.leader.rebalance.enable is off, so that manual elections choose the right racks.
    const plans = [rackMoves(image), ...(leaderRebalance ? [this.#leaderSpread.check(image, now, settled)] : [])];
    if (!this.#isChoosingLeaders) void this.#choosePreferredLeaders(plans);
  }

  /** Runs the plans one after the other, and commits their moves. */
  async #choosePreferredLeaders(plans: readonly Sliced<readonly PlannedMove[]>[]): Promise<void> {
    const { environment, logger } = this.#options;
    const { signal } = this.#leading;
    this.#isChoosingLeaders = true;
    for (const plan of plans) {
      const finished = await runInSlices(plan, environment, signal);
      if (finished === undefined) return;
      const moves = finished.result;
      if (moves.length === 0) continue;
      logger.info('preferred-leaders.changed', { partitions: moves.length });
      void this.#decide('choose preferred leaders', (newest) => ({ records: preferenceRecords(newest, moves), response: undefined }));
    }
    this.#isChoosingLeaders = false;
  }

  #decide(what: string, operation: Operation<MetadataImage, MetadataRecord, undefined>): Promise<boolean> {
    return this.#attempt(what, (signal) => this.#run(operation, signal));
  }

  /** Runs work that the controller starts itself. If it fails, this resolves with false, and the next tick decides again. */
  async #attempt(what: string, work: (signal: AbortSignal) => Promise<unknown>): Promise<boolean> {
    try {
      await work(this.#leading.signal);
      return true;
    } catch (error) {
      this.#options.logger.info('controller.decision-failed', { what, reason: messageOf(error) });
      return false;
    }
  }
}

function findRegistration(image: MetadataImage, brokerId: BrokerId, incarnation: number): BrokerRegistration {
  const known = image.brokers.get(brokerId);
  if (known !== undefined && known.incarnation === incarnation) return known;
  throw new FlotillaError(
    'BROKER_ID_NOT_REGISTERED',
    `Broker ${brokerId}, incarnation ${incarnation}, is not registered. It must register again.`,
  );
}
