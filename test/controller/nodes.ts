/** Controllers that share one log. The test elects the leader and advances the clock. */

import { silentLogger } from '../../src/base/environment.ts';
import { FlotillaError } from '../../src/base/errors.ts';
import type { BrokerId, ClusterId, DirectoryId, TopicId } from '../../src/base/ids.ts';
import type { BalancerMode } from '../../src/contracts/balancer-status.ts';
import { QuorumController } from '../../src/controller/controller.ts';
import type { DirectoryIdentity } from '../../src/controller/formation.ts';
import type { CreateTopic, Operation } from '../../src/controller/types.ts';
import { ALL_ROLES } from '../../src/metadata/image.ts';
import { MetadataStore } from '../../src/metadata/view.ts';
import { FakeGroup, type FakeReplica, ManualEnvironment, MemoryStateStore, neverAborted, settled } from '../rsm/fakes.ts';

export const clusterId = 'c'.repeat(32) as ClusterId;
export const directory = (n: number) => n.toString(16).padStart(32, 'd') as DirectoryId;

interface Transfer {
  readonly topicId: TopicId;
  readonly partition: number;
  readonly to: BrokerId;
}

/** A controller and the brokers that call it. */
export class Node {
  readonly environment: ManualEnvironment;
  readonly metadata = new MetadataStore();
  readonly store = new MemoryStateStore();
  readonly transfers: Transfer[] = [];
  /** The brokers whose event loop is late. */
  readonly late = new Set<number>();
  readonly settings = {
    brokerSessionTimeoutMs: 3000,
    defaultPartitions: 2,
    defaultReplicationFactor: 1,
    replaceAfterMs: 60_000,
    balancerMode: undefined as BalancerMode | undefined,
    balancerSettleMs: 30_000,
    leaderCheckIntervalMs: 60_000,
    leaderRebalance: true,
  };
  /** The events that were logged as warnings or errors. */
  readonly warnings: string[] = [];
  /** The number of notifications that the leader may have changed. */
  leaderChanges = 0;
  readonly replica: FakeReplica;
  controller!: QuorumController;

  readonly brokerId: BrokerId;
  address: string;
  /** The identity that each address returns when asked. */
  readonly answers = new Map<string, DirectoryIdentity>();
  /** The addresses that were asked. */
  readonly identified: string[] = [];

  constructor(group: FakeGroup, broker: number, environment = new ManualEnvironment()) {
    this.environment = environment;
    this.brokerId = broker as BrokerId;
    this.address = `h${broker}:1`;
    this.replica = group.member(broker);
  }
  async open(cluster = clusterId, formerIds: readonly ClusterId[] = []): Promise<this> {
    this.controller = await QuorumController.open({
      environment: this.environment,
      logger: { ...silentLogger, warn: (event) => void this.warnings.push(event), error: (event) => void this.warnings.push(event) },
      store: this.store,
      metadata: this.metadata,
      settings: this.settings,
      cluster: { clusterId: cluster, formerIds, voters: [1, 2, 3].map((id) => ({ replicaId: id, brokerId: id as BrokerId })) },
      checksum: () => 0,
      validateTopicConfig: (configs) => {
        for (const key of configs.keys()) if (key !== 'retention.ms') throw new FlotillaError('INVALID_CONFIG', `unknown ${key}`);
      },
      validateBrokerConfigs: () => undefined,
      here: { brokerId: this.brokerId, peerAddress: this.address },
      identify: async (address) => {
        this.identified.push(address);
        return this.answers.get(address);
      },
      peerAddresses: () => [],
      transfer: async (topicId, partition, to) => void this.transfers.push({ topicId, partition, to }),
      mayLead: (broker) => !this.late.has(broker),
      isBusy: (broker) => this.late.has(broker),
      leaderChanged: () => void this.leaderChanges++,
      failed: (error) => {
        throw error;
      },
    });
    this.replica.owner = this.controller.attach(this.replica);
    await settled();
    return this;
  }
  register(brokerId: number, more: { incarnation?: number; directoryId?: DirectoryId; rack?: string; address?: string } = {}) {
    return this.controller.registerBroker(
      {
        brokerId: brokerId as BrokerId,
        directoryId: more.directoryId ?? directory(brokerId),
        incarnation: more.incarnation ?? 1,
        rack: more.rack,
        listeners: new Map(),
        peerAddress: more.address ?? `h${brokerId}:1`,
        roles: ALL_ROLES,
      },
      neverAborted,
    );
  }
  heartbeat(
    brokerId: number,
    leaders: readonly { topicId: TopicId; partition: number; leader: BrokerId; leaderEpoch: number }[] = [],
    stopping = false,
    maxFeatureLevel = 3,
  ) {
    return this.controller.heartbeat(
      { brokerId: brokerId as BrokerId, incarnation: 1, leaders, stopping, metadataIndex: 0, maxFeatureLevel },
      neverAborted,
    );
  }
  create(name: string, more: Partial<CreateTopic> = {}) {
    return this.controller.createTopic(
      { name, partitions: 1, replicas: 1, configs: new Map(), validateOnly: false, ...more },
      neverAborted,
    );
  }
  /** Advances the time while these brokers send heartbeats. */
  async alive(ms: number, ...brokers: readonly number[]): Promise<void> {
    for (let passed = 0; passed < ms; passed += 500) {
      await this.environment.advance(500);
      for (const broker of brokers) await this.heartbeat(broker);
    }
  }
  operate(operation: Operation, validateOnly = false) {
    return this.controller.operate(operation, { validateOnly }, neverAborted);
  }
  broker(id: number) {
    return this.metadata.image.brokers.get(id as BrokerId);
  }
}

/** Starts one active controller and registers this many brokers. */
export async function cluster(brokers = 3): Promise<Node> {
  const group = new FakeGroup();
  const node = await new Node(group, 1).open();
  group.elect(node.replica);
  await settled();
  for (let id = 1; id <= brokers; id++) await node.register(id);
  return node;
}
