/**
 * Hosts the coordinators on this broker. Each replica of the coordinators' topic has one state machine, which is active while the replica
 * leads. Every coordinated resource has a key, such as a group id, and the hash of the key selects the partition.
 */
import { FlotillaError } from '../../base/errors.ts';
import type { MetadataDelta, MetadataView } from '../../metadata/image.ts';
import type { Replica } from '../../raft/types.ts';
import type { HostedMachine } from '../partition/machine-owner.ts';
import { type KnownLeader, NotLeaderError } from '../partition/not-leader.ts';
import { imageOfTopic } from './topic.ts';

/** The state machine on one replica of a coordinator topic. */
export interface Coordinator extends HostedMachine {
  /** True if the replica leads and has applied everything that was committed before its term (hazard B21). */
  readonly active: boolean;
  /** Called on every metadata change, even if the coordinator is not active. */
  follow?(delta: MetadataDelta): void;
}

export interface CoordinatorHostOptions<C extends Coordinator> {
  /** The topic whose partitions hold the coordinators' logs. */
  readonly topic: string;
  /** The kind of resource that is coordinated, for messages: `group`. */
  readonly coordinated: string;
  readonly metadata: MetadataView;
  readonly open: (partition: number) => Promise<C>;
}

/**
 * The partitions of a coordinator topic that one broker's listing covers. A client that asks all brokers uses it to notice a partition that
 * nobody has answered for.
 */
export interface Coverage {
  /** The number of partitions of the topic, or 0 if this broker does not know the topic. */
  readonly partitionCount: number;
  readonly partitions: readonly number[];
}

/**
 * Keeps the coordinator of each local replica of one internal topic, and finds the one that is responsible for a key. Only an active
 * coordinator answers requests. A leader that is still loading refuses with COORDINATOR_LOAD_IN_PROGRESS.
 */
export class CoordinatorHost<C extends Coordinator> {
  readonly #options: CoordinatorHostOptions<C>;
  readonly #open = new Map<number, { readonly coordinator: C; readonly replica: Replica }>();
  #unsubscribe: (() => void) | undefined;

  constructor(options: CoordinatorHostOptions<C>) {
    this.#options = options;
  }

  /** Starts passing metadata changes to the coordinators. */
  start(): void {
    this.#unsubscribe = this.#options.metadata.subscribe((delta) => {
      for (const { coordinator } of this.#open.values()) coordinator.follow?.(delta);
    });
  }

  /** Stops passing on metadata changes. The coordinators close with their replicas, and not here. */
  async stop(): Promise<void> {
    this.#unsubscribe?.();
  }

  /** Opens the state machine for a replica. Returns undefined if the replica belongs to another topic. */
  async machineOf(topic: string, partition: number): Promise<HostedMachine | undefined> {
    if (topic !== this.#options.topic) return undefined;
    const coordinator = await this.#options.open(partition);
    return {
      records: coordinator.records,
      attach: (replica) => {
        this.#open.set(partition, { coordinator, replica });
        return coordinator.attach(replica);
      },
      close: async () => {
        // Remove the entry only if it is still this coordinator's, because another replica may have replaced this one.
        if (this.#open.get(partition)?.coordinator === coordinator) this.#open.delete(partition);
        await coordinator.close();
      },
    };
  }

  /** The coordinators of all replicas on this broker, including followers. */
  *all(): Iterable<C> {
    for (const { coordinator } of this.#open.values()) yield coordinator;
  }

  /** The coordinators that are active on this broker. */
  *active(): Iterable<C> {
    for (const { coordinator } of this.#open.values()) if (coordinator.active) yield coordinator;
  }

  /**
   * Calls `read` on the coordinator of each partition that this broker leads, and returns the results in partition order. A coordinator
   * that loses its leadership meanwhile is left out.
   * @throws COORDINATOR_LOAD_IN_PROGRESS (some are not active yet), and the errors of `read`.
   */
  async readLed<T>(
    read: (coordinator: C, partition: number) => Promise<T>,
  ): Promise<{ readonly answers: readonly T[]; readonly coverage: Coverage }> {
    const led = [...this.#open].filter(([partition]) => this.leads(partition)).sort(([a], [b]) => a - b);
    if (!led.every(([, { coordinator }]) => coordinator.active))
      throw new FlotillaError('COORDINATOR_LOAD_IN_PROGRESS', 'This broker is still loading coordinator state. Try again.');
    const reads = led.map(([partition, { coordinator }]) =>
      read(coordinator, partition).then((response) => [{ partition, answer: response }], emptyIfNotCoordinator),
    );
    const done = (await Promise.all(reads)).flat();
    const partitionCount = imageOfTopic(this.#options.metadata.image, this.#options.topic)?.partitions.length ?? 0;
    return {
      answers: done.map(({ answer: response }) => response),
      coverage: { partitionCount, partitions: done.map(({ partition }) => partition) },
    };
  }

  /** Reports whether this broker leads the partition. */
  leads(partition: number): boolean {
    return this.#open.get(partition)?.replica.leadership.role === 'leader';
  }

  /** The coordinator of a key. @throws NOT_COORDINATOR, COORDINATOR_LOAD_IN_PROGRESS. */
  of(key: string): C {
    const { topic, coordinated, metadata } = this.#options;
    const partitions = imageOfTopic(metadata.image, topic)?.partitions.length;
    const partition = partitions === undefined ? -1 : coordinatingPartition(key, partitions);
    return this.activeAt(partition) ?? this.#refuse(partition, `${coordinated} ${key}`);
  }

  /** The coordinator of a partition of the topic. @throws NOT_COORDINATOR, COORDINATOR_LOAD_IN_PROGRESS. */
  at(partition: number): C {
    return this.activeAt(partition) ?? this.#refuse(partition, `${this.#options.topic}-${partition}`);
  }

  activeAt(partition: number): C | undefined {
    const coordinator = this.#open.get(partition)?.coordinator;
    return coordinator?.active ? coordinator : undefined;
  }

  #refuse(partition: number, what: string): never {
    if (this.leads(partition))
      throw new FlotillaError('COORDINATOR_LOAD_IN_PROGRESS', `This broker is about to coordinate ${what}. Try again.`);
    throw new FlotillaError('NOT_COORDINATOR', `This broker does not coordinate ${what}. Find its coordinator and try again.`);
  }

  /**
   * Returns the broker that coordinates a key, with its address on a listener (empty if it has none there).
   * @throws COORDINATOR_NOT_AVAILABLE.
   */
  found(key: string, listener: string): KnownLeader & { readonly address: string } {
    const { coordinated, metadata } = this.#options;
    const coordinator = this.coordinatorOf(key);
    if (coordinator === undefined)
      throw new FlotillaError('COORDINATOR_NOT_AVAILABLE', `No broker coordinates ${coordinated} ${key} at the moment. Try again.`);
    return { ...coordinator, address: metadata.image.brokers.get(coordinator.brokerId)?.listeners.get(listener) ?? '' };
  }

  /**
   * Returns the broker that coordinates a key, as far as this broker knows. Undefined if the partition has no leader or the topic does not
   * exist yet.
   */
  coordinatorOf(key: string): KnownLeader | undefined {
    const topic = imageOfTopic(this.#options.metadata.image, this.#options.topic);
    if (topic === undefined) return undefined;
    const partition = coordinatingPartition(key, topic.partitions.length);
    const image = topic.partitions[partition];
    const leadership = this.#open.get(partition)?.replica.leadership;
    // A local replica learns of a new leader before the metadata does.
    if (leadership?.leader !== undefined && leadership.term > (image?.leaderEpoch ?? 0))
      return { brokerId: leadership.leader.brokerId, leaderEpoch: leadership.term };
    return image?.leader === undefined ? undefined : { brokerId: image.leader, leaderEpoch: image.leaderEpoch };
  }

  /** Adds the current coordinator of the key to a NOT_COORDINATOR error, wherever it was thrown. Returns other errors unchanged. */
  redirected(key: string, error: unknown): unknown {
    if (!(error instanceof FlotillaError) || error.code !== 'NOT_COORDINATOR') return error;
    return new NotLeaderError(error.message, this.coordinatorOf(key), error.code);
  }
}

function emptyIfNotCoordinator(error: unknown): never[] {
  if (error instanceof FlotillaError && error.code === 'NOT_COORDINATOR') return [];
  throw error;
}

/** The partition that coordinates a key. Uses Java's String.hashCode, as Kafka does. */
export function coordinatingPartition(key: string, partitions: number): number {
  let hash = 0;
  for (let at = 0; at < key.length; at++) hash = (Math.imul(31, hash) + key.charCodeAt(at)) | 0;
  return (hash === -(2 ** 31) ? 0 : Math.abs(hash)) % partitions;
}
