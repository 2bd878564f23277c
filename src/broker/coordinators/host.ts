/**
 * Coordinators on this broker: one state machine for each replica of a partition of their topic, of which those that lead are active. What is coordinated has a key, such as
 * the id of a group, and the key's hash says which partition has it.
 */
import { FlotillaError } from '../../base/errors.ts';
import type { MetadataDelta, MetadataView } from '../../metadata/image.ts';
import type { Replica } from '../../raft/types.ts';
import type { HostedMachine } from '../partition/machine-owner.ts';
import { type KnownLeader, NotLeaderError } from '../partition/not-leader.ts';
import { imageOfTopic } from './topic.ts';

export interface Coordinator extends HostedMachine {
  /** It leads, and knows all that was committed before (hazard B21). */
  readonly active: boolean;
  /** Told of each change of the metadata, whether it is active or not. */
  follow?(delta: MetadataDelta): void;
}

export interface CoordinatorHostOptions<C extends Coordinator> {
  /** Its partitions' logs are those of the coordinators. */
  readonly topic: string;
  /** Below this feature level a topic of that name is an ordinary one. Default: 0. */
  readonly since?: number;
  /** What has a coordinator, as messages call it: `group`. */
  readonly coordinated: string;
  readonly metadata: MetadataView;
  readonly open: (partition: number) => Promise<C>;
}

export class CoordinatorHost<C extends Coordinator> {
  readonly #options: CoordinatorHostOptions<C>;
  readonly #open = new Map<number, { readonly coordinator: C; readonly replica: Replica }>();
  #unsubscribe: (() => void) | undefined;

  constructor(options: CoordinatorHostOptions<C>) {
    this.#options = options;
  }

  /** From now on the coordinators follow the metadata. */
  start(): void {
    this.#unsubscribe = this.#options.metadata.subscribe((delta) => {
      for (const { coordinator } of this.#open.values()) coordinator.follow?.(delta);
    });
  }

  /** They end with their replicas, and not here. */
  async stop(): Promise<void> {
    this.#unsubscribe?.();
  }

  /** The state machine that a replica of a topic is opened for; undefined: the topic is another one. */
  async machineOf(topic: string, partition: number): Promise<HostedMachine | undefined> {
    const { since = 0, metadata } = this.#options;
    if (topic !== this.#options.topic || metadata.image.featureLevel < since) return undefined;
    const coordinator = await this.#options.open(partition);
    return {
      attach: (replica) => {
        this.#open.set(partition, { coordinator, replica });
        return coordinator.attach(replica);
      },
      close: async () => {
        // Another replica may have taken its place.
        if (this.#open.get(partition)?.coordinator === coordinator) this.#open.delete(partition);
        await coordinator.close();
      },
    };
  }

  /** All that are active here. */
  *active(): Iterable<C> {
    for (const { coordinator } of this.#open.values()) if (coordinator.active) yield coordinator;
  }

  /** All that this broker is to have. Errors: COORDINATOR_LOAD_IN_PROGRESS (not all of them are active yet). */
  led(): readonly C[] {
    const led = [...this.#open.values()]
      .filter(({ replica }) => replica.leadership.role === 'leader')
      .map(({ coordinator }) => coordinator);
    if (led.every(({ active }) => active)) return led;
    throw new FlotillaError('COORDINATOR_LOAD_IN_PROGRESS', `This broker is about to coordinate more than it knows of. Try again.`);
  }

  /** This broker leads the partition. */
  leads(partition: number): boolean {
    return this.#open.get(partition)?.replica.leadership.role === 'leader';
  }

  /** The coordinator of a key. Errors: NOT_COORDINATOR, COORDINATOR_LOAD_IN_PROGRESS. */
  of(key: string): C {
    const { topic, coordinated, metadata } = this.#options;
    const partitions = imageOfTopic(metadata.image, topic)?.partitions.length;
    const partition = partitions === undefined ? -1 : coordinatingPartition(key, partitions);
    return this.activeAt(partition) ?? this.#refuse(partition, `${coordinated} ${key}`);
  }

  /** The coordinator of a partition of the topic. Errors: NOT_COORDINATOR, COORDINATOR_LOAD_IN_PROGRESS. */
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

  /** Who coordinates a key, with its address on a listener; empty if it has none there. Errors: COORDINATOR_NOT_AVAILABLE. */
  found(key: string, listener: string): KnownLeader & { readonly address: string } {
    const { coordinated, metadata } = this.#options;
    const coordinator = this.whoCoordinates(key);
    if (coordinator === undefined)
      throw new FlotillaError('COORDINATOR_NOT_AVAILABLE', `Nobody coordinates ${coordinated} ${key} just now. Try again.`);
    return { ...coordinator, address: metadata.image.brokers.get(coordinator.brokerId)?.listeners.get(listener) ?? '' };
  }

  /** Who coordinates a key, as this broker knows; undefined: nobody leads just now, or there is no topic yet. */
  whoCoordinates(key: string): KnownLeader | undefined {
    const topic = imageOfTopic(this.#options.metadata.image, this.#options.topic);
    if (topic === undefined) return undefined;
    const partition = coordinatingPartition(key, topic.partitions.length);
    const image = topic.partitions[partition];
    const leadership = this.#open.get(partition)?.replica.leadership;
    // A replica here hears of a new leader before the metadata do.
    if (leadership?.leader !== undefined && leadership.term > (image?.leaderEpoch ?? 0))
      return { brokerId: leadership.leader.brokerId, leaderEpoch: leadership.term };
    return image?.leader === undefined ? undefined : { brokerId: image.leader, leaderEpoch: image.leaderEpoch };
  }

  /** Anything that a request for a key failed with: NOT_COORDINATOR says who it is now, wherever it was thrown. */
  redirected(key: string, error: unknown): unknown {
    if (!(error instanceof FlotillaError) || error.code !== 'NOT_COORDINATOR') return error;
    return new NotLeaderError(error.message, this.whoCoordinates(key), error.code);
  }
}

/** The partition that coordinates a key: Java's String.hashCode, as Kafka has it. */
export function coordinatingPartition(key: string, partitions: number): number {
  let hash = 0;
  for (let at = 0; at < key.length; at++) hash = (Math.imul(31, hash) + key.charCodeAt(at)) | 0;
  return (hash === -(2 ** 31) ? 0 : Math.abs(hash)) % partitions;
}
