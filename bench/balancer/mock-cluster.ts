/**
 * The production controller in real time, with mocks for its Raft group and its brokers. The brokers send heartbeats and usage reports as
 * real ones do, and finish each move after a second.
 */
import { setImmediate as nextTurn } from 'node:timers/promises';
import { silentLogger } from '../../src/base/environment.ts';
import type { BrokerId, ClusterId, DirectoryId, TopicId } from '../../src/base/ids.ts';
import { USAGE_INTERVAL_MS } from '../../src/broker/membership/usage-reporter.ts';
import { QuorumController } from '../../src/controller/controller.ts';
import type { BrokerHeartbeat, UsageReport } from '../../src/controller/types.ts';
import { FEATURE_LEVEL } from '../../src/metadata/feature-levels.ts';
import { ALL_ROLES, type PartitionImage, type TopicImage } from '../../src/metadata/image.ts';
import { MetadataStore } from '../../src/metadata/view.ts';
import { crc32c } from '../../src/platform/crc32c.ts';
import { nodeEnvironment } from '../../src/platform/environment.ts';
import { FakeGroup, MemoryStateStore, neverAborted } from '../../test/rsm/fakes.ts';

const HEARTBEAT_MS = 1_000;
const COMMIT_MS = 2;
const MOVE_MS = 1_000;
const RACKS = 5;
const GB = 1e9;
const SETTINGS = {
  brokerSessionTimeoutMs: 3 * HEARTBEAT_MS,
  defaultPartitions: 1,
  defaultReplicationFactor: 3,
  replaceAfterMs: 1,
  balancerMode: undefined,
  balancerSettleMs: 0,
  leaderCheckIntervalMs: 5_000,
  leaderRebalance: true,
};

export class MockBroker {
  readonly brokerId: BrokerId;
  isUp = true;
  capacityBytes = 4_000 * GB;
  /** The partitions of which the broker has a replica, by topic. */
  readonly held = new Map<TopicId, Set<number>>();
  nextUsageMs = 0;

  constructor(brokerId: BrokerId) {
    this.brokerId = brokerId;
  }

  hold(topicId: TopicId, partition: number): void {
    this.held.set(topicId, (this.held.get(topicId) ?? new Set<number>()).add(partition));
  }

  usage(): UsageReport {
    const topics = Array.from(this.held, ([topicId, held]) => {
      const partitions = [...held];
      return { topicId, partitions, bytes: partitions.map(sizeOf), endOffsets: partitions.map(() => 1) };
    });
    const usedBytes = topics.flatMap(({ bytes }) => bytes).reduce((sum, bytes) => sum + bytes, 0);
    return { disk: { device: '', freeBytes: this.capacityBytes + GB - usedBytes, watermarkBytes: GB, reclaimableBytes: 0 }, topics };
  }
}

/** Sizes are spread over 0.1 to 2.6 GB. */
function sizeOf(partition: number): number {
  return (0.1 + ((partition * 7919) % 101) / 40) * GB;
}

export class MockCluster implements AsyncDisposable {
  readonly brokers: MockBroker[] = [];
  /** The number of moves that have finished. */
  finishedMoves = 0;
  readonly #metadata: MetadataStore;
  readonly #controller: QuorumController;
  readonly #timers = new Set<NodeJS.Timeout>();
  readonly #moving = new Set<string>();

  private constructor(metadata: MetadataStore, controller: QuorumController) {
    this.#metadata = metadata;
    this.#controller = controller;
  }

  static async start(): Promise<MockCluster> {
    const metadata = new MetadataStore();
    const brokerId = 1 as BrokerId;
    const controller = await QuorumController.open({
      environment: nodeEnvironment,
      logger: silentLogger,
      store: new MemoryStateStore(),
      metadata,
      settings: SETTINGS,
      cluster: { clusterId: 'c'.repeat(32) as ClusterId, voters: [{ replicaId: 1, brokerId }] },
      checksum: crc32c,
      validateTopicConfig: () => undefined,
      validateBrokerConfigs: () => undefined,
      here: { brokerId, peerAddress: 'broker-1:1' },
      peerAddresses: () => [],
      identify: async () => undefined,
      transfer: async () => undefined,
      mayLead: () => true,
      isBusy: () => false,
      failed: (error) => {
        throw error;
      },
    });
    const group = new FakeGroup();
    const replica = group.member(1);
    replica.owner = controller.attach(replica);
    group.elect(replica);
    await nextTurn();
    const cluster = new MockCluster(metadata, controller);
    // As in a real quorum, an entry commits in a later turn of the event loop.
    group.autoCommit = false;
    cluster.#timers.add(setInterval(() => group.commit(), COMMIT_MS));
    metadata.subscribe(({ changedReplicas }) => {
      for (const { topic, partition } of changedReplicas) cluster.#noticeChange(topic.topicId, partition.partition);
    });
    return cluster;
  }

  async join(): Promise<void> {
    const broker = new MockBroker((this.brokers.length + 1) as BrokerId);
    const { brokerId } = broker;
    this.brokers.push(broker);
    const directoryId = String(brokerId).padStart(32, 'd') as DirectoryId;
    const addresses = { listeners: new Map(), peerAddress: `broker-${brokerId}:1` };
    const rack = `rack-${brokerId % RACKS}`;
    await this.#controller.registerBroker({ brokerId, directoryId, incarnation: 1, rack, roles: ALL_ROLES, ...addresses }, neverAborted);
    await this.#heartbeat(broker);
    // Real brokers have not started at the same moment.
    broker.nextUsageMs -= ((brokerId * 37) % 100) * (USAGE_INTERVAL_MS / 100);
    this.#timers.add(setInterval(() => void this.#heartbeat(broker), HEARTBEAT_MS - brokerId));
  }

  async createTopic(name: string, partitions: number): Promise<void> {
    const request = { name, partitions, replicas: 3, configs: new Map(), validateOnly: false };
    const { topicId } = await this.#controller.createTopic(request, neverAborted);
    for (const { partition, replicas } of (this.#metadata.image.topics.get(topicId) as TopicImage).partitions) {
      for (const { brokerId } of replicas) this.brokers[brokerId - 1]?.hold(topicId, partition);
    }
  }

  async #heartbeat(broker: MockBroker, leaders: BrokerHeartbeat['leaders'] = []): Promise<void> {
    if (!broker.isUp) return;
    const isUsageDue = performance.now() >= broker.nextUsageMs;
    if (isUsageDue) broker.nextUsageMs = performance.now() + USAGE_INTERVAL_MS;
    const fixed = { incarnation: 1, leaders, stopping: false, metadataIndex: 0, maxFeatureLevel: FEATURE_LEVEL, maxReplicas: 100_000 };
    await this.#controller.heartbeat({ ...fixed, brokerId: broker.brokerId, usage: isUsageDue ? broker.usage() : undefined }, neverAborted);
  }

  #partition(topicId: TopicId, partition: number): PartitionImage | undefined {
    return this.#metadata.image.topics.get(topicId)?.partitions[partition];
  }

  #noticeChange(topicId: TopicId, partition: number): void {
    const key = `${topicId}/${partition}`;
    if (this.#partition(topicId, partition)?.target === undefined || this.#moving.has(key)) return;
    this.#moving.add(key);
    const timer = setTimeout(() => {
      this.#timers.delete(timer);
      this.#moving.delete(key);
      void this.#finishMove(topicId, partition);
    }, MOVE_MS);
    this.#timers.add(timer);
  }

  async #finishMove(topicId: TopicId, partition: number): Promise<void> {
    const { target, replicas, configuration, targetEpoch, ...known } = this.#partition(topicId, partition) as PartitionImage;
    const leader = target?.replicas.map(({ brokerId }) => this.brokers[brokerId - 1]).find((broker) => broker?.isUp);
    if (target === undefined || leader === undefined) return;
    const leaderEpoch = known.leaderEpoch + 1;
    await this.#heartbeat(leader, [{ topicId, partition, leader: leader.brokerId, leaderEpoch }]);
    for (const { brokerId } of replicas) this.brokers[brokerId - 1]?.held.get(topicId)?.delete(partition);
    for (const { brokerId } of target.replicas) this.brokers[brokerId - 1]?.hold(topicId, partition);
    const committed = [{ topicId, partition, leaderEpoch, index: configuration.index + 1, targetEpoch, voters: target.replicas }];
    await this.#controller.reportReplicas({ brokerId: leader.brokerId, incarnation: 1, committed, failed: [] }, neverAborted);
    this.finishedMoves++;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const timer of this.#timers) clearTimeout(timer);
    await this.#controller.close();
  }
}
