/**
 * Applies records to an image, producing the next image and a delta. These functions are pure. Unchanged parts are shared, so the cost of
 * an entry depends on what it changes (plus one array of pointers per touched topic), not on the size of the cluster.
 */

import { assert, must, unreachable } from '../base/assert.ts';
import type { BrokerId, ClusterId, DirectoryId, ReplicaId, TopicId } from '../base/ids.ts';
import { type MetricsSubscriptionRecord, noMetricsSubscriptions, withMetricsSubscription } from './client-metrics.ts';
import { type GroupConfigsRecord, noGroupConfigs, withGroupConfigs } from './group-configs.ts';
import {
  ALL_ROLES,
  type BrokerRegistration,
  type MetadataDelta,
  type MetadataImage,
  namedReplicas,
  type PartitionImage,
  type ReplicaAssignment,
  type TopicImage,
} from './image.ts';
import { withLagging, withoutBrokers } from './lagging.ts';
import { applyCutRecord, withoutLinkCut, withoutTopicCut } from './link-cuts.ts';
import { applyLinkRecord } from './links.ts';
import {
  leavingOf,
  newPartition,
  withCommittedReplicas,
  withFailedReplica,
  withoutTarget,
  withRecovery,
  withRestart,
  withTarget,
} from './partition-replicas.ts';
import { PersistentMap } from './persistent-map.ts';
import { withMoveReason, withPin } from './placements.ts';
import type { MetadataRecord, RecordOfType } from './records.ts';
import { applyRestoresRecord, type RestoresImage } from './restores.ts';
import { type SchemaIdsRecord, withSchemaId } from './schema-ids.ts';
import { emptySecurity } from './security.ts';
import { applySecurityRecord, withoutLink } from './security-apply.ts';
import { isSecurityRecord, type SecurityRecord } from './security-records.ts';

/** From this feature level on, fencing a broker marks its replicas as lagging. Older entries must keep their meaning in a replay. */
const LAGGING_LEVEL = 9;
/** The first feature level with the balancer. */
export const BALANCER_LEVEL = 17;

export const emptyImage: MetadataImage = {
  index: 0,
  clusterId: undefined,
  featureLevel: 0,
  brokers: new Map(),
  brokerConfigs: new Map(),
  groupConfigs: noGroupConfigs,
  metricsSubscriptions: noMetricsSubscriptions,
  removedDirectories: new Set(),
  topics: PersistentMap.empty(),
  topicIds: PersistentMap.empty(),
  nextReplicaId: 1,
  nextProducerId: 1,
  controllers: undefined,
  recovery: undefined,
  security: emptySecurity,
  schemaIds: undefined,
};

/** Applies the records of the entry at `index`. For an entry without metadata records, `records` is empty. */
export function applyRecords(image: MetadataImage, index: number, records: readonly MetadataRecord[]): MetadataDelta {
  const draft = new ImageBuilder(image);
  // Fences all brokers of an entry in one pass over the partitions, because a rack outage fences many at once.
  if (records.length > 0 && records.every((record) => record.type === 'fenceBroker')) draft.fence(records.map(({ brokerId }) => brokerId));
  else for (const record of records) draft.apply(record);
  return draft.finish(index);
}

/** A record about one topic or its partitions. */
type TopicRecord = Extract<MetadataRecord, { readonly topicId: TopicId }>;

/** A record that replaces the settings of a group or of a subscription to clients' metrics. */
type SettingsRecord = GroupConfigsRecord | MetricsSubscriptionRecord;

/** The next image while the records of one entry are applied. Each touched topic's partitions are copied once. */
class ImageBuilder {
  readonly #before: MetadataImage;
  #clusterId: ClusterId | undefined;
  #featureLevel: number;
  #isFormedWithBalancer: true | undefined;
  #brokers: ReadonlyMap<BrokerId, BrokerRegistration>;
  #brokerConfigs: MetadataImage['brokerConfigs'];
  #groupConfigs: MetadataImage['groupConfigs'];
  #metricsSubscriptions: MetadataImage['metricsSubscriptions'];
  #removedDirectories: ReadonlySet<DirectoryId>;
  #topics: PersistentMap<TopicId, TopicImage>;
  #topicIds: PersistentMap<string, TopicId>;
  #nextReplicaId: number;
  #nextProducerId: number;
  #controllers: MetadataImage['controllers'];
  #recovery: MetadataImage['recovery'];
  #security: MetadataImage['security'];
  #schemaIds: MetadataImage['schemaIds'];
  #restores: RestoresImage;
  #links: MetadataImage['links'];
  #linkCuts: MetadataImage['linkCuts'];
  /** For each topic whose partitions this log entry changes, a mutable copy of its array of partitions. */
  readonly #partitions = new Map<TopicId, PartitionImage[]>();
  readonly #created = new Set<TopicId>();
  readonly #deleted: TopicImage[] = [];
  readonly #configured = new Set<TopicId>();
  readonly #ledPartitions = new Map<TopicId, Set<number>>();
  readonly #movedPartitions = new Map<TopicId, Set<number>>();
  readonly #laggingTopics = new Set<TopicId>();
  readonly #grownTopics = new Set<TopicId>();
  readonly #changedBrokers = new Set<BrokerId>();

  constructor(image: MetadataImage) {
    this.#before = image;
    this.#clusterId = image.clusterId;
    this.#featureLevel = image.featureLevel;
    this.#isFormedWithBalancer = image.isFormedWithBalancer;
    this.#brokers = image.brokers;
    this.#brokerConfigs = image.brokerConfigs;
    this.#groupConfigs = image.groupConfigs;
    this.#metricsSubscriptions = image.metricsSubscriptions;
    this.#removedDirectories = image.removedDirectories;
    this.#topics = PersistentMap.from(image.topics);
    this.#topicIds = PersistentMap.from(image.topicIds);
    this.#nextReplicaId = image.nextReplicaId;
    this.#nextProducerId = image.nextProducerId;
    this.#controllers = image.controllers;
    this.#recovery = image.recovery;
    this.#security = image.security;
    this.#schemaIds = image.schemaIds;
    this.#restores = image;
    this.#links = image.links;
    this.#linkCuts = image.linkCuts;
  }

  apply(record: MetadataRecord): void {
    if ('topicId' in record) this.#applyToTopic(record);
    else if (isSecurityRecord(record)) this.#security = applySecurityRecord(this.#security, record);
    else if (record.type === 'schemaIds') this.#schemaIds = withSchemaId(this.#schemaIds, record);
    else if (record.type === 'groupConfigs') this.#groupConfigs = withGroupConfigs(this.#groupConfigs, record);
    else if (record.type === 'metricsSubscription')
      this.#metricsSubscriptions = withMetricsSubscription(this.#metricsSubscriptions, record);
    else this.#applyToCluster(record);
  }

  #applyToCluster(record: Exclude<MetadataRecord, TopicRecord | SecurityRecord | SchemaIdsRecord | SettingsRecord>): void {
    switch (record.type) {
      case 'featureLevel':
        assert(record.level >= this.#featureLevel, 'the feature level never falls', record);
        this.#featureLevel = record.level;
        return;
      case 'clusterFormed':
        assert(this.#clusterId === undefined || this.#clusterId === record.clusterId, 'a cluster has one id', record);
        if (this.#clusterId === undefined && this.#featureLevel >= BALANCER_LEVEL) this.#isFormedWithBalancer = true;
        this.#clusterId = record.clusterId;
        this.#nextReplicaId = Math.max(this.#nextReplicaId, record.nextReplicaId);
        return;
      case 'clusterSeparated':
        this.#clusterId = record.clusterId;
        return;
      case 'registerBroker':
        this.#register(record);
        return;
      case 'fenceBroker':
        this.fence([record.brokerId]);
        return;
      case 'unfenceBroker':
        this.#changeBroker(record.brokerId, { fenced: false });
        return;
      case 'brokerState':
        this.#changeBroker(record.brokerId, { state: record.state });
        return;
      case 'processRoles':
        this.#changeBroker(record.brokerId, { roles: record.roles });
        return;
      case 'brokerMachine':
        this.#changeBroker(record.brokerId, { machine: record.machine });
        return;
      case 'removeBroker':
        this.#removeBroker(record.brokerId);
        return;
      case 'brokerConfig':
        this.#setBrokerConfig(record);
        return;
      case 'allocateReplicaIds':
        this.#nextReplicaId = Math.max(this.#nextReplicaId, record.nextReplicaId);
        return;
      case 'allocateProducerIds':
        this.#nextProducerId = Math.max(this.#nextProducerId, record.nextProducerId);
        return;
      case 'setControllers':
        this.#setControllers(record.replicas);
        return;
      case 'controllerMembers': {
        const { voters, others } = record;
        this.#controllers = { wanted: this.#controllers?.wanted ?? voters, voters, others };
        return;
      }
      case 'setTombstone':
      case 'removeTombstone':
      case 'clusterRestore':
        this.#restores = applyRestoresRecord(this.#restores, record);
        return;
      case 'setLink':
      case 'removeLink':
        this.#links = applyLinkRecord(this.#links, record);
        if (record.type === 'setLink') return;
        this.#security = withoutLink(this.#security, record.name);
        this.#linkCuts = withoutLinkCut(this.#linkCuts, record.name);
        return;
      case 'linkCut':
      case 'dropCut':
        this.#linkCuts = applyCutRecord(this.#linkCuts, record);
        return;
      case 'quorumRecovered': {
        const { type: _type, nextProducerId, ...recovery } = record;
        this.#recovery = recovery;
        this.#nextReplicaId = Math.max(this.#nextReplicaId, recovery.toReplicaId);
        this.#nextProducerId = Math.max(this.#nextProducerId, nextProducerId);
        return;
      }
      default:
        unreachable(record);
    }
  }

  #applyToTopic(record: TopicRecord): void {
    switch (record.type) {
      case 'addPartitions':
        this.#addPartitions(record);
        return;
      case 'createTopic':
        this.#createTopic(record);
        return;
      case 'topicSource':
        assert(this.#created.has(record.topicId), 'a topic has its source from the start', record.topicId);
        this.#topics = this.#topics.with(record.topicId, { ...this.#topic(record.topicId), source: record.source });
        return;
      case 'withoutQueues': {
        const topic = this.#topic(record.topicId);
        const source = { ...must(topic.source, 'a restored topic has a source', record.topicId), isWithoutQueues: true } as const;
        this.#topics = this.#topics.with(record.topicId, { ...topic, source });
        return;
      }
      case 'keysMoved': {
        const { keysMovedAtMs, ...topic } = this.#topic(record.topicId);
        this.#topics = this.#topics.with(record.topicId, record.atMs === 0 ? topic : { ...topic, keysMovedAtMs: record.atMs });
        return;
      }
      case 'topicMirror':
        this.#topics = this.#topics.with(record.topicId, { ...this.#topic(record.topicId), mirror: record.mirror });
        if (!record.mirror.promotion?.isAtCut) this.#linkCuts = withoutTopicCut(this.#linkCuts, record.topicId);
        this.#configured.add(record.topicId);
        return;
      case 'deleteTopic':
        this.#deleteTopic(record.topicId);
        return;
      case 'partitionLeader':
        this.#recordLeader(record);
        return;
      case 'setTarget':
        this.#setTarget(record);
        return;
      case 'setTargets':
        this.#setTargets(record);
        return;
      case 'moveReason':
        this.#changeReplicas(record.topicId, record.partition, (partition) => withMoveReason(partition, record.reason));
        return;
      case 'pinPartitions':
        for (const number of record.partitions) {
          this.#changeReplicas(record.topicId, number, (partition) => withPin(partition, record.pinned));
        }
        return;
      case 'clearTarget':
        this.#changeReplicas(record.topicId, record.partition, withoutTarget);
        return;
      case 'replicasCommitted':
        this.#changeReplicas(record.topicId, record.partition, (partition) => withCommittedReplicas(partition, record));
        return;
      case 'replicaFailed':
        this.#changeReplicas(record.topicId, record.partition, (partition) => withFailedReplica(partition, record.replicaId));
        return;
      case 'recoverPartition':
        this.#changeReplicas(record.topicId, record.partition, (partition) => withRecovery(partition, record));
        this.#led(record.topicId, record.partition);
        return;
      case 'restartPartition':
      case 'restorePartition':
        this.#assertNext(record.replicaId);
        this.#nextReplicaId++;
        this.#changeReplicas(record.topicId, record.partition, (partition) => withRestart(partition, record));
        this.#led(record.topicId, record.partition);
        return;
      case 'owedReplicas':
        for (const { partition } of this.#topic(record.topicId).partitions)
          this.#changeReplicas(record.topicId, partition, (current) => ({ ...current, owedReplicas: record.count }));
        return;
      case 'laggingReplicas':
        for (const { partition, brokers } of record.lists) {
          const current = this.#partition(record.topicId, partition);
          this.#changeLagging(record.topicId, current, withLagging(current, brokers));
        }
        return;
      case 'topicConfig':
        this.#setConfig(record.topicId, record.key, record.value);
        return;
      default:
        unreachable(record);
    }
  }

  finish(index: number): MetadataDelta {
    for (const [topicId, partitions] of this.#partitions) {
      this.#topics = this.#topics.with(topicId, { ...this.#topic(topicId), partitions });
    }
    const image: MetadataImage = {
      index,
      clusterId: this.#clusterId,
      featureLevel: this.#featureLevel,
      isFormedWithBalancer: this.#isFormedWithBalancer,
      brokers: this.#brokers,
      brokerConfigs: this.#brokerConfigs,
      groupConfigs: this.#groupConfigs,
      metricsSubscriptions: this.#metricsSubscriptions,
      removedDirectories: this.#removedDirectories,
      topics: this.#topics,
      topicIds: this.#topicIds,
      nextReplicaId: this.#nextReplicaId,
      nextProducerId: this.#nextProducerId,
      controllers: this.#controllers,
      recovery: this.#recovery,
      security: this.#security,
      schemaIds: this.#schemaIds,
      restore: this.#restores.restore,
      tombstones: this.#restores.tombstones,
      links: this.#links,
      linkCuts: this.#linkCuts,
    };
    return {
      image,
      createdTopics: [...this.#created].map((topicId) => this.#topic(topicId)),
      deletedTopics: this.#deleted,
      changedConfigs: [...this.#configured].filter((topicId) => !this.#created.has(topicId)).map((topicId) => this.#topic(topicId)),
      changedLeaders: this.#changed(this.#ledPartitions),
      changedReplicas: this.#changed(this.#movedPartitions).filter(({ topic, partition }) =>
        this.#existedBefore(topic.topicId, partition.partition),
      ),
      changedLagging: [...this.#laggingTopics].filter((topicId) => !this.#created.has(topicId)).map((topicId) => this.#topic(topicId)),
      addedPartitions: [...this.#grownTopics].flatMap((topicId) => {
        const topic = this.#topic(topicId);
        return topic.partitions
          .filter(({ partition }) => !this.#existedBefore(topicId, partition))
          .map((partition) => ({ topic, partition }));
      }),
      changedBrokers: [...this.#changedBrokers].map((brokerId) => must(this.#brokers.get(brokerId), 'changed broker', brokerId)),
      removedBrokers: [...this.#before.brokers.keys()].filter((brokerId) => !this.#brokers.has(brokerId)),
      changedBrokerConfigs: this.#brokerConfigs !== this.#before.brokerConfigs,
      changedControllers: this.#controllers !== this.#before.controllers,
      changedSecurity: this.#security !== this.#before.security,
    };
  }

  #existedBefore(topicId: TopicId, partition: number): boolean {
    return !this.#created.has(topicId) && this.#before.topics.get(topicId)?.partitions[partition] !== undefined;
  }

  #changed(changed: ReadonlyMap<TopicId, ReadonlySet<number>>): { topic: TopicImage; partition: PartitionImage }[] {
    return [...changed].flatMap(([topicId, partitions]) => {
      const topic = this.#topic(topicId);
      return [...partitions].map((partition) => ({ topic, partition: must(topic.partitions[partition], 'changed partition', partition) }));
    });
  }

  #topic(topicId: TopicId): TopicImage {
    return must(this.#topics.get(topicId), 'topic of a record', topicId);
  }

  #register({ type: _type, ...registration }: RecordOfType<'registerBroker'>): void {
    const before = this.#brokers.get(registration.brokerId);
    // Keeps the state that an operator set, such as draining, even if the broker registers with a new process or a new disk.
    this.#setBroker({ ...registration, fenced: false, state: before?.state ?? 'active', roles: ALL_ROLES });
    const isSameProcess = before?.directoryId === registration.directoryId && before.incarnation === registration.incarnation;
    if (before !== undefined && !isSameProcess) this.#fallOutOfSync([registration.brokerId]);
  }

  fence(brokerIds: readonly BrokerId[]): void {
    for (const brokerId of brokerIds) this.#changeBroker(brokerId, { fenced: true });
    this.#fallOutOfSync(brokerIds);
  }

  /**
   * Marks all replicas of these brokers as lagging. It visits every partition, so it is the one change whose cost grows with the cluster.
   * The alternative would be a record for each replica.
   */
  #fallOutOfSync(brokerIds: readonly BrokerId[]): void {
    if (this.#featureLevel < LAGGING_LEVEL) return;
    const away = new Set(brokerIds);
    for (const { topicId, partitions } of this.#topics.values()) {
      for (const current of this.#partitions.get(topicId) ?? partitions)
        this.#changeLagging(topicId, current, withoutBrokers(current, away));
    }
  }

  #changeLagging(topicId: TopicId, current: PartitionImage, changed: PartitionImage): void {
    if (changed === current) return;
    this.#setPartition(topicId, changed);
    this.#laggingTopics.add(topicId);
  }

  #setBroker(registration: BrokerRegistration): void {
    this.#brokers = new Map(this.#brokers).set(registration.brokerId, registration);
    this.#changedBrokers.add(registration.brokerId);
  }

  #changeBroker(brokerId: BrokerId, change: Partial<Pick<BrokerRegistration, 'fenced' | 'state' | 'roles' | 'machine'>>): void {
    const before = must(this.#brokers.get(brokerId), 'broker of a record', brokerId);
    const after = { ...before, ...change };
    if ((Object.keys(change) as (keyof typeof change)[]).some((key) => after[key] !== before[key])) this.#setBroker(after);
  }

  /**
   * Sets the desired members of the metadata quorum. The first such record also gives the current voters, because it lists the controllers
   * that have stored the metadata log since it began.
   */
  #setControllers(wanted: readonly ReplicaAssignment[]): void {
    const before = this.#controllers ?? { voters: wanted, others: [] };
    this.#controllers = { ...before, wanted };
    this.#nextReplicaId = Math.max(this.#nextReplicaId, ...wanted.map(({ replicaId }) => replicaId + 1));
  }

  #removeBroker(brokerId: BrokerId): void {
    const { directoryId } = must(this.#brokers.get(brokerId), 'broker of a record', brokerId);
    this.#removedDirectories = new Set(this.#removedDirectories).add(directoryId);
    const brokers = new Map(this.#brokers);
    brokers.delete(brokerId);
    this.#brokers = brokers;
    this.#changedBrokers.delete(brokerId);
  }

  #setBrokerConfig({ brokerId, key, value }: RecordOfType<'brokerConfig'>): void {
    const before = this.#brokerConfigs.get(brokerId);
    if (before?.get(key) === value) return;
    const configs = new Map(before);
    if (value === undefined) configs.delete(key);
    else configs.set(key, value);
    const all = new Map(this.#brokerConfigs);
    if (configs.size === 0) all.delete(brokerId);
    else all.set(brokerId, configs);
    this.#brokerConfigs = all;
  }

  #createTopic(record: RecordOfType<'createTopic'>): void {
    const { topicId, name, configs } = record;
    assert(!this.#topics.has(topicId) && !this.#topicIds.has(name), 'a topic is created once', name);
    this.#topics = this.#topics.with(topicId, { topicId, name, configs, partitions: this.#placed(record, 0) });
    this.#topicIds = this.#topicIds.with(name, topicId);
    this.#created.add(topicId);
  }

  #addPartitions(record: RecordOfType<'addPartitions'>): void {
    const { topicId } = record;
    const topic = this.#topic(topicId);
    const before = this.#partitions.get(topicId) ?? topic.partitions;
    const added = this.#placed(record, before.length);
    this.#partitions.delete(topicId);
    this.#topics = this.#topics.with(topicId, { ...topic, partitions: [...before, ...added] });
    if (!this.#created.has(topicId)) this.#grownTopics.add(topicId);
  }

  /** Builds new partitions, numbered from `first`. */
  #placed(
    { firstReplicaId, disks, partitions }: RecordOfType<'createTopic'> | RecordOfType<'addPartitions'>,
    first: number,
  ): PartitionImage[] {
    this.#assertNext(firstReplicaId);
    let replicaId = firstReplicaId;
    const placed = partitions.map((replicas, at) =>
      newPartition(
        first + at,
        replicas.map((disk) => {
          const { brokerId, directoryId } = must(disks[disk], 'disk of a replica', disk);
          return { replicaId: replicaId++ as ReplicaId, brokerId, directoryId };
        }),
      ),
    );
    this.#nextReplicaId = replicaId;
    return placed;
  }

  #assertNext(replicaId: number): void {
    assert(replicaId === this.#nextReplicaId, 'replica ids are allocated in order', { record: replicaId, next: this.#nextReplicaId });
  }

  #deleteTopic(topicId: TopicId): void {
    const topic = this.#topic(topicId);
    this.#linkCuts = withoutTopicCut(this.#linkCuts, topicId);
    this.#topics = this.#topics.without(topicId);
    this.#topicIds = this.#topicIds.without(topic.name);
    this.#partitions.delete(topicId);
    this.#ledPartitions.delete(topicId);
    this.#movedPartitions.delete(topicId);
    this.#configured.delete(topicId);
    this.#grownTopics.delete(topicId);
    this.#laggingTopics.delete(topicId);
    // A topic that was created and deleted within one entry was never visible, so it is not reported.
    if (!this.#created.delete(topicId)) this.#deleted.push(must(this.#before.topics.get(topicId), 'topic before', topicId));
  }

  #recordLeader({ topicId, partition, leader, leaderEpoch }: RecordOfType<'partitionLeader'>): void {
    const current = this.#partition(topicId, partition);
    const newer = leaderEpoch > current.leaderEpoch || (leaderEpoch === current.leaderEpoch && current.leader === undefined);
    if (!newer) return;
    this.#setPartition(topicId, { ...current, leader, leaderEpoch });
    this.#led(topicId, partition);
  }

  #led(topicId: TopicId, partition: number): void {
    const led = this.#ledPartitions.get(topicId) ?? new Set();
    this.#ledPartitions.set(topicId, led.add(partition));
  }

  #setTarget(record: RecordOfType<'setTarget'>): void {
    const { topicId, partition } = record;
    this.#changeReplicas(topicId, partition, (current) => withTarget(current, record, this.#nextReplicaId));
    this.#nextReplicaId = Math.max(this.#nextReplicaId, ...record.replicas.map(({ replicaId }) => replicaId + 1));
  }

  #setTargets({ topicId, firstReplicaId, disks, targets }: RecordOfType<'setTargets'>): void {
    this.#assertNext(firstReplicaId);
    for (const { partition, replicas: references } of targets) {
      const current = this.#partition(topicId, partition);
      const named = namedReplicas(current);
      let nextReplicaId = this.#nextReplicaId;
      const replicas = references.map((reference) => {
        if ('named' in reference) return must(named[reference.named], 'referenced replica', reference.named);
        return { replicaId: nextReplicaId++ as ReplicaId, ...must(disks[reference.disk], 'disk of a replica', reference.disk) };
      });
      const leaving = leavingOf(current, replicas);
      this.#setTarget({ type: 'setTarget', topicId, partition, epoch: current.targetEpoch + 1, replicas, leaving });
    }
  }

  #changeReplicas(topicId: TopicId, partition: number, change: (partition: PartitionImage) => PartitionImage): void {
    const current = this.#partition(topicId, partition);
    const changed = change(current);
    if (changed === current) return;
    this.#setPartition(topicId, changed);
    const moved = this.#movedPartitions.get(topicId) ?? new Set();
    this.#movedPartitions.set(topicId, moved.add(partition));
  }

  #partition(topicId: TopicId, partition: number): PartitionImage {
    return must((this.#partitions.get(topicId) ?? this.#topic(topicId).partitions)[partition], 'partition of a record', partition);
  }

  #setPartition(topicId: TopicId, image: PartitionImage): void {
    let partitions = this.#partitions.get(topicId);
    if (partitions === undefined) {
      partitions = [...this.#topic(topicId).partitions];
      this.#partitions.set(topicId, partitions);
    }
    partitions[image.partition] = image;
  }

  #setConfig(topicId: TopicId, key: string, value: string | undefined): void {
    const topic = this.#topic(topicId);
    const configs = new Map(topic.configs);
    if (value === undefined) configs.delete(key);
    else configs.set(key, value);
    this.#topics = this.#topics.with(topicId, { ...topic, configs });
    this.#configured.add(topicId);
  }
}
