/** The part that all Kafka clients share: a connection to each broker, and the brokers and leaders from Metadata. */
import { findCoordinator } from '../../src/kafka/api/find-coordinator.ts';
import { metadata } from '../../src/kafka/api/metadata.ts';
import type { Api, ApiDefinition } from '../../src/kafka/api.ts';
import type { Read, Written } from '../../src/kafka/wire/codec.ts';
import type { SimCluster } from '../../src/testing/world/cluster.ts';
import type { VirtualEnvironment } from '../../src/testing/world/virtual-environment.ts';
import { saslOf } from '../sim/security.ts';
import { type AnyType, NetworkConnection } from './network-connection.ts';

const BACKOFF_MS = 100;
const REQUEST_TIMEOUT_MS = 3_000;

/** The leader of a partition, as far as the client knows. */
export interface Leader {
  readonly topic: string;
  readonly topicId: string;
  readonly partition: number;
  /** -1 if there is no leader. */
  readonly brokerId: number;
  readonly epoch: number;
}

export interface ClusterClientOptions {
  /** The name of the machine that the client runs on. */
  readonly name: string;
  readonly requestTimeoutMs?: number;
  /** Called for a response that no client should get. */
  readonly failed?: (error: unknown) => void;
}

export class ClusterClient {
  readonly name: string;
  readonly environment: VirtualEnvironment;
  /** By topic, then by partition. */
  readonly leaders = new Map<string, Leader[]>();
  readonly #cluster: SimCluster;
  readonly #options: ClusterClientOptions;
  readonly #connections = new Map<string, NetworkConnection>();
  /** By broker id. */
  #addresses = new Map<number, string>();
  #refreshing: Promise<void> | undefined;
  #isClosed = false;

  constructor(cluster: SimCluster, options: ClusterClientOptions) {
    this.#cluster = cluster;
    this.#options = options;
    this.name = options.name;
    this.environment = cluster.client(options.name).environment;
  }

  /** A closed client sends no more requests, and its pending requests get no response. */
  get isClosed(): boolean {
    return this.#isClosed;
  }

  /** Sends a request to the broker, and reconnects if needed. Returns undefined if the broker is unknown or did not respond. */
  async ask<Q extends AnyType, R extends AnyType>(
    brokerId: number,
    api: ApiDefinition<Q, R> & Api,
    version: number,
    request: Written<Q>,
    timeoutMs?: number,
  ): Promise<Read<R> | undefined> {
    const address = this.#addresses.get(brokerId);
    if (address === undefined || this.#isClosed) return undefined;
    return this.#at(address).ask(api, version, request, timeoutMs);
  }

  /** Sends a request to any broker. */
  async askAnybody<Q extends AnyType, R extends AnyType>(
    api: ApiDefinition<Q, R> & Api,
    version: number,
    request: Written<Q>,
  ): Promise<Read<R> | undefined> {
    return this.#anybody().ask(api, version, request);
  }

  leaderOf(topic: string, partition: number): Leader | undefined {
    return this.leaders.get(topic)?.[partition];
  }

  /** Returns the name of a topic, or an empty string if the client does not know it. */
  nameOf(topicId: string): string {
    return [...this.leaders.values()].find(([first]) => first?.topicId === topicId)?.[0]?.topic ?? '';
  }

  /** Requests metadata for these topics until a broker responds. Concurrent callers share the result. */
  refresh(topics: readonly string[]): Promise<void> {
    this.#refreshing ??= this.#refresh(topics).finally(() => {
      this.#refreshing = undefined;
    });
    return this.#refreshing;
  }

  /** Returns the group's coordinator, or undefined if there is none now or no broker responded. */
  async coordinatorOf(groupId: string): Promise<number | undefined> {
    const answer = await this.askAnybody(findCoordinator, 3, { key: groupId });
    if (answer?.errorCode !== 0) return undefined;
    this.#addresses.set(answer.nodeId, `${answer.host}:${answer.port}`);
    return answer.nodeId;
  }

  pause(ms = BACKOFF_MS): Promise<void> {
    return new Promise((resolve) => void this.environment.after(ms, resolve));
  }

  close(): void {
    this.#isClosed = true;
    for (const connection of this.#connections.values()) connection.close();
  }

  /** Simulates a crash. */
  kill(): void {
    this.close();
    this.environment.kill();
  }

  async #refresh(topics: readonly string[]): Promise<void> {
    for (;;) {
      await this.pause();
      if (this.#isClosed) return;
      const request = { topics: topics.map((name) => ({ name })), allowAutoTopicCreation: false };
      const answer = await this.askAnybody(metadata, 12, request);
      if (answer === undefined || answer.brokers.length === 0) continue;
      this.#addresses = new Map(answer.brokers.map(({ nodeId, host, port }) => [nodeId, `${host}:${port}`]));
      for (const topic of answer.topics) if (topic.errorCode === 0) this.#learn(topic);
      return;
    }
  }

  /** Ignores metadata that is older than what the client knows, as Java's clients do. */
  #learn({ name, topicId, partitions }: Read<typeof metadata.response>['topics'][number]): void {
    const topic = name ?? '';
    const known = this.leaders.get(topic) ?? [];
    for (const { partitionIndex: partition, leaderId: brokerId, leaderEpoch: epoch } of partitions) {
      const before = known[partition];
      if (before === undefined || before.topicId !== topicId || epoch >= before.epoch)
        known[partition] = { topic, topicId, partition, brokerId, epoch };
    }
    this.leaders.set(topic, known);
  }

  /** Picks at random among the known brokers and the bootstrap addresses. */
  #anybody(): NetworkConnection {
    const addresses = [...this.#addresses.values(), ...this.#cluster.bootstrap.split(',')];
    return this.#at(addresses[this.environment.uint32() % addresses.length] as string);
  }

  #at(address: string): NetworkConnection {
    const known = this.#connections.get(address);
    if (known?.isOpen === true) return known;
    const { requestTimeoutMs = REQUEST_TIMEOUT_MS, failed = () => {} } = this.#options;
    const connection = new NetworkConnection(address, {
      cluster: this.#cluster,
      environment: this.environment,
      requestTimeoutMs,
      sasl: saslOf(this.#cluster, 'kafka'),
      failed: (error) => this.#isClosed || failed(error),
    });
    this.#connections.set(address, connection);
    return connection;
  }
}
