import { expect } from 'vitest';
import type { Partition } from '../../../src/broker/partition/partition.ts';
import { decodeManifest, type Manifest } from '../../../src/bucket/manifest.ts';
import type { ServedOperations } from '../../../src/features/operations.ts';
import type { SimObjectStore } from '../../../src/testing/world/object-store.ts';
import { batch } from '../batches.ts';
import { SimWorld, type Topic } from '../sim-world.ts';

export const URL = 's3://sim/tiers';
export const DELETE_DELAY_MS = 8_000;
export const AUDIT_MS = 4_000;
/** The disks keep nothing that the bucket has. */
export const TIERED = { 'remote.storage.enable': 'true', 'segment.bytes': '4096', 'local.retention.ms': '1' };

export const TIERING_SETTINGS = {
  'flotilla.remote.storage.url': URL,
  'flotilla.remote.storage.timeout.ms': 2_000,
  'flotilla.remote.segment.bytes': 1024,
  'flotilla.remote.delete.delay.ms': DELETE_DELAY_MS,
  'flotilla.remote.audit.interval.ms': AUDIT_MS,
  'remote.log.manager.task.interval.ms': 100,
  'log.retention.check.interval.ms': 500,
  'flotilla.wal.file.bytes': '1MiB',
};

/** The values of the records that {@link TieredWorld.fill} writes at these offsets. A batch of one has about 270 bytes. */
export function values(from: number, to: number): string[] {
  return Array.from({ length: to - from }, (_, at) => `${from + at}`.padEnd(200, '.'));
}

/** A simulated cluster with a bucket, and one topic of one partition. */
export class TieredWorld implements AsyncDisposable {
  readonly world: SimWorld;
  readonly topic: Topic;
  readonly store: SimObjectStore;

  private constructor(world: SimWorld, topic: Topic) {
    this.world = world;
    this.topic = topic;
    this.store = world.cluster.stores.at(URL);
  }

  static async start(configs: Record<string, string> = TIERED, options: Parameters<typeof SimWorld.start>[0] = {}): Promise<TieredWorld> {
    const world = await SimWorld.start({ ...options, settings: { ...TIERING_SETTINGS, ...options.settings } });
    return new TieredWorld(world, await world.createTopic('old', configs));
  }

  get segments(): string[] {
    return this.store.keys(/\.segment$/);
  }

  /** Default: the leader's. */
  async served(id?: number): Promise<ServedOperations> {
    const { operations } = this.world.cluster.machine(id ?? (await this.world.leaderOf(this.topic)));
    return this.world.settle(operations as Promise<ServedOperations>);
  }

  /** Default: the leader's. */
  async broker(id?: number): Promise<ServedOperations['broker']> {
    return (await this.served(id)).broker;
  }

  /** Default: the leader's. */
  async partition(id?: number): Promise<Partition> {
    const { partitions } = await this.broker(id);
    const topicId = partitions.topicIdOf(this.topic.name);
    await this.until(() => partitions.get(topicId, 0) !== undefined);
    return partitions.find(topicId, 0);
  }

  async manifest(): Promise<Manifest> {
    return decodeManifest((await this.partition()).log.remote);
  }

  /** Appends batches of one record, five in each commit. */
  async fill(count: number, timeOf: (offset: number) => number = () => Math.floor(this.world.cluster.time.wallMs())): Promise<void> {
    const leader = await this.partition();
    const append = (value: string) =>
      leader.produce(batch(1, { value, timestamp: timeOf(leader.logEndOffset) }), { acks: 'quorum', leaderEpoch: 0, deadlineMs: 1e9 });
    const left = values(leader.logEndOffset, leader.logEndOffset + count);
    while (left.length > 0) await this.world.settle(Promise.all(left.splice(0, 5).map(append)));
  }

  /** Waits until no disk has a record. */
  async offloaded(): Promise<void> {
    const { highWatermark } = await this.partition();
    for (const id of [1, 2, 3]) {
      const replica = await this.partition(id);
      await this.until(() => (replica.log.segments()[0]?.base.offset ?? replica.log.localStartOffset) >= highWatermark);
    }
  }

  async set(set: Record<string, string>): Promise<void> {
    await this.world.settle(this.world.client.admin.alterTopicConfigs(this.topic.name, { set }));
  }

  /** The kinds of health's findings, without its notices. */
  async findings(): Promise<string[]> {
    const { findings } = await this.world.settle(this.world.client.admin.clusterHealth());
    return findings.filter(({ severity }) => severity !== 'notice').map(({ kind }) => kind);
  }

  run(ms: number): Promise<void> {
    return this.world.cluster.time.run(ms);
  }

  async until(isDone: () => boolean): Promise<void> {
    expect(await this.world.cluster.time.runUntil(isDone, 60_000), isDone.toString()).toBe(true);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.world.assertAllUp();
    await this.world[Symbol.asyncDispose]();
  }
}
