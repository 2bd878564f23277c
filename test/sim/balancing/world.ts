/**
 * A simulated cluster for the balancer: production brokers in racks, on small disks of different sizes, with a producer that keeps every
 * partition at its retention limit. It fails as soon as a disk passes its watermark.
 */

import { messageOf } from '../../../src/base/errors.ts';
import { Client } from '../../../src/client/client.ts';
import { newestMetadata } from '../../../src/testing/settled.ts';
import { hostOf, SimCluster } from '../../../src/testing/world/cluster.ts';
import { describe } from '../convergence.ts';
import { bothWays } from '../faults/network.ts';
import { Violation } from '../invariants.ts';

export const MIB = 2 ** 20;
export const REPLACE_AFTER_MS = 8_000;
export const SETTLE_MS = 5_000;
const WATERMARK_BYTES = 2 * MIB;
const RECORD_BYTES = 32 * 1024;
const CHECK_EVERY_MS = 100;

const SETTINGS = {
  'broker.replace.after.ms': REPLACE_AFTER_MS,
  'flotilla.balancer.settle.ms': SETTLE_MS,
  'flotilla.disk.free.min.bytes': WATERMARK_BYTES,
  'flotilla.wal.file.bytes': '1MiB',
  'flotilla.wal.file.count': 2,
  'message.max.bytes': 100_000,
  'log.retention.check.interval.ms': 1_000,
  'log.segment.delete.delay.ms': 2_000,
};

export interface BalancingShape {
  readonly seed: number;
  /** The rack and disk of each machine. The first three are controllers. */
  readonly machines: readonly { readonly rack: string; readonly diskMib: number }[];
  /** How many of the machines start at once. The others may join later. */
  readonly started: number;
  readonly settings?: Readonly<Record<string, string | number>>;
}

export class BalancingWorld {
  readonly cluster: SimCluster;
  readonly shape: BalancingShape;
  client!: Client;
  /** The balancer's moves so far, by topic, partition and target epoch. Each value is the move's reason. */
  readonly moves = new Map<string, string>();
  /** The most partitions that were moving at once for a reason other than a lost replica or a decommission. */
  mostAtOnce = 0;
  /** The end offset of each partition according to the acknowledgements, by TOPIC/PARTITION. */
  readonly #acknowledged = new Map<string, number>();
  readonly #failures: unknown[] = [];
  #producer!: ReturnType<Client['producer']>;
  #isLoading = false;

  private constructor(shape: BalancingShape) {
    this.shape = shape;
    const racks = shape.machines.map(({ rack }) => rack);
    this.cluster = new SimCluster({ seed: shape.seed, brokers: racks.length, racks, settings: { ...SETTINGS, ...shape.settings } });
    for (const [at, { diskMib }] of shape.machines.entries()) this.cluster.machine(at + 1).disk.sizeBytes = diskMib * MIB;
  }

  static async start(shape: BalancingShape): Promise<BalancingWorld> {
    const world = new BalancingWorld(shape);
    const { cluster } = world;
    await world.start(...cluster.machines.slice(0, shape.started).map(({ id }) => id));
    world.client = await world.settle(Client.open(cluster.client('client'), { bootstrap: cluster.bootstrap }));
    world.#producer = world.client.producer({ deliveryTimeoutMs: 600_000 });
    return world;
  }

  /** Starts brokers, and waits until they are ready. */
  async start(...ids: number[]): Promise<void> {
    const { signal } = new AbortController();
    await this.settle(Promise.all(ids.map((id) => this.cluster.start(id).then(() => this.cluster.machine(id).broker?.ready(signal)))));
  }

  settle<T>(promise: Promise<T>): Promise<T> {
    return this.cluster.time.settle(promise, 120_000);
  }

  /** Creates a topic with three replicas, and fills each partition up to its retention limit. */
  async fill(topic: string, partitions: number, partitionBytes: number, segmentBytes = 4 * RECORD_BYTES): Promise<void> {
    const configs = { 'retention.bytes': String(Math.round(partitionBytes)), 'segment.bytes': String(segmentBytes) };
    await this.settle(this.client.admin.createTopic({ name: topic, partitions, replicas: 3, configs }));
    for (let bytes = 0; bytes < partitionBytes; bytes += RECORD_BYTES) {
      await this.settle(Promise.all(Array.from({ length: partitions }, (_, partition) => this.#send(topic, partition))));
    }
  }

  /** Sends a record to a random partition at this interval, until {@link checkNothingLost}. */
  load(everyMs: number): void {
    const { environment } = this.cluster.client('load');
    const random = this.cluster.random.fork();
    const names = [...this.#acknowledged.keys()];
    const unanswered = new Set<string>();
    const sendNext = () => {
      if (!this.#isLoading) return;
      environment.after(everyMs, sendNext);
      const name = random.pick(names);
      // Records that waited through an outage would all arrive at once, and exceed the retention limit.
      if (unanswered.has(name)) return;
      const [topic = '', partition] = name.split('/');
      unanswered.add(name);
      void this.#send(topic, Number(partition)).then(() => unanswered.delete(name));
    };
    this.#isLoading = true;
    sendNext();
  }

  async #send(topic: string, partition: number): Promise<void> {
    try {
      const { offset } = await this.#producer.send(topic, { partition, value: new Uint8Array(RECORD_BYTES) });
      const name = `${topic}/${partition}`;
      const expected = this.#acknowledged.get(name) ?? 0;
      if (offset !== expected) throw new Violation(`${name} acknowledged offset ${offset}, where ${expected} was next`);
      this.#acknowledged.set(name, offset + 1);
    } catch (error) {
      this.#failures.push(error);
    }
  }

  /** Cuts the brokers of a rack off from all other machines. Returns the function that heals it. */
  cutOff(rack: string): () => void {
    const ids = this.cluster.machines.map(({ id }) => id);
    const inRack = ids.filter((id) => this.cluster.rackOf(id) === rack);
    const others = ['client', ...ids.filter((id) => !inRack.includes(id)).map(hostOf)];
    const directions = inRack.flatMap((id) => bothWays(hostOf(id), others));
    return this.cluster.network.impose(directions, { blocked: true });
  }

  /** Lets time pass, and keeps checking the disks. */
  async run(ms: number, checkEveryMs = CHECK_EVERY_MS): Promise<void> {
    for (let passed = 0; passed < ms; passed += checkEveryMs) {
      await this.cluster.time.run(checkEveryMs);
      this.#check();
    }
  }

  #check(): void {
    const [failure] = [...this.cluster.failures, ...this.#failures];
    if (failure !== undefined) throw failure;
    for (const { id, disk } of this.cluster.machines) {
      const freeBytes = disk.sizeBytes - disk.usedBytes;
      if (freeBytes < WATERMARK_BYTES)
        throw new Violation(`the disk of broker ${id} has passed its watermark, with ${freeBytes} bytes free`);
    }
    let optional = 0;
    for (const { name, partition, target, targetEpoch } of this.partitions) {
      if (target?.reason === undefined) continue;
      this.moves.set(`${name}/${partition}@${targetEpoch}`, target.reason);
      if (target.reason !== 'lost-replica' && target.reason !== 'decommission') optional++;
    }
    this.mostAtOnce = Math.max(this.mostAtOnce, optional);
  }

  get partitions() {
    const topics = [...(newestMetadata(this.cluster)?.topics.values() ?? [])];
    return topics.flatMap(({ name, partitions }) => partitions.map((partition) => ({ name, ...partition })));
  }

  status() {
    return this.settle(this.client.admin.balancerStatus());
  }

  async findings() {
    return (await this.settle(this.client.admin.clusterHealth())).findings;
  }

  /** Waits until the balancer has had nothing to move and nothing to wait for, for longer than a report takes. Returns its status. */
  async untilAtRest(withinMs = 240_000) {
    let restingMs = 0;
    for (let waitedMs = 0; ; waitedMs += 1_000) {
      await this.run(1_000);
      const status = await this.status().catch(messageOf);
      const isAtRest = typeof status !== 'string' && status.moves.length === 0 && status.waitingFor === undefined;
      restingMs = isAtRest ? restingMs + 1_000 : 0;
      if (restingMs >= 12_000) return status;
      if (waitedMs > withinMs)
        throw new Violation(`the balancer does not come to rest: ${JSON.stringify(status)}\n${describe(this.cluster)}`);
    }
  }

  /** Stops the load, and checks that each partition ends with its last acknowledged record. */
  async checkNothingLost(): Promise<void> {
    this.#isLoading = false;
    await this.settle(this.#producer.flush());
    await this.run(1_000);
    for (const topic of new Set(this.partitions.map(({ name }) => name))) {
      for (const { partition, highWatermark } of (await this.settle(this.client.admin.describeTopic(topic))).partitions) {
        const acknowledged = this.#acknowledged.get(`${topic}/${partition}`) ?? 0;
        if (highWatermark !== acknowledged) throw new Violation(`${topic}/${partition} ends at ${highWatermark}, not at ${acknowledged}`);
      }
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#isLoading = false;
    await this.settle(this.client.close({ deadlineMs: 0 }).catch(() => {}));
    for (const { id } of this.cluster.machines) this.cluster.kill(id);
  }
}
