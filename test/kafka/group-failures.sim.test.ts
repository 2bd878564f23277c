import { describe, expect, test } from 'vitest';
import { randomBelow } from '../../src/base/environment.ts';
import { SeededRandom } from '../../src/testing/world/random.ts';
import { SimWorld } from '../broker/sim-world.ts';
import { seeds } from '../seeds.ts';
import { GroupMember, Ledger } from '../sim/group-member.ts';
import { ClassicConsumer } from './classic-consumer.ts';
import { HeartbeatMember } from './heartbeat-member.ts';

const PARTITIONS = 8;
const STEPS = 30;

type Member = HeartbeatMember | GroupMember | ClassicConsumer;

/** A group with members of both Kafka protocols and of the SDK. Members join and leave while brokers stop and start. */
class Troubled {
  readonly ledger = new Ledger();
  readonly members: Member[] = [];
  readonly #world: SimWorld;
  readonly #random: SeededRandom;
  #joined = 0;
  #down = 0;

  readonly #topicId: string;

  constructor(world: SimWorld, random: SeededRandom, topicId: string) {
    this.#world = world;
    this.#topicId = topicId;
    this.#random = random;
    this.#join();
    this.#join();
  }

  get isShared(): boolean {
    const sizes = this.members.map(({ held }) => held.size);
    const isEven = Math.max(...sizes) - Math.min(...sizes) <= 1;
    return isEven && sizes.reduce((sum, size) => sum + size, 0) === PARTITIONS;
  }

  async step(): Promise<void> {
    const what = this.#below(6);
    if (what < 2 && this.members.length < 6) this.#join();
    else if (what === 2 && this.members.length > 1) this.#part();
    else if (what === 3) await this.#breakOrMend();
    await this.#world.cluster.time.run(this.#below(4_000));
  }

  async mend(): Promise<void> {
    if (this.#down > 0) await this.#breakOrMend();
  }

  #join(): void {
    const lettingGoMs = this.#below(3) === 0 ? this.#below(3_000) : 0;
    const shared = { groupId: 'billing', ledger: this.ledger, lettingGoMs };
    const options = { ...shared, memberId: `member-${++this.#joined}`, topics: ['orders'] };
    const kind = this.#below(6);
    if (kind === 0) this.members.push(new GroupMember(this.#world.cluster, options));
    else if (kind < 3) this.members.push(new HeartbeatMember(this.#world.cluster, options));
    else {
      const topic = { name: 'orders', topicId: this.#topicId, partitions: PARTITIONS };
      this.members.push(new ClassicConsumer(this.#world, { ...shared, name: options.memberId, topic, isCooperative: kind > 3 }));
    }
  }

  #part(): void {
    const [gone] = this.members.splice(this.#below(this.members.length), 1);
    if (this.#below(2) === 0) gone?.kill();
    else void gone?.leave();
  }

  async #breakOrMend(): Promise<void> {
    const { cluster } = this.#world;
    const down = this.#down;
    this.#down = down === 0 ? 1 + this.#below(3) : 0;
    if (down === 0) cluster.kill(this.#down);
    else await this.#world.settle(cluster.start(down));
  }

  #below(bound: number): number {
    return randomBelow(this.#random, bound);
  }
}

describe('a group whose members and brokers come and go', () => {
  test.each(seeds([1], 1))('never gives a partition two owners, and assigns all partitions in the end, seed %i', async (seed) => {
    const settings = { 'group.consumer.session.timeout.ms': 8_000, 'offsets.topic.num.partitions': 4 };
    const world = await SimWorld.start({ seed, settings });
    const { topicId } = await world.settle(world.client.admin.createTopic({ name: 'orders', partitions: PARTITIONS, replicas: 3 }));
    const group = new Troubled(world, new SeededRandom(seed), topicId);
    for (let step = 0; step < STEPS; step++) await group.step();
    await group.mend();
    expect(await world.cluster.time.runUntil(() => group.isShared, 60_000)).toBe(true);
    expect(group.ledger.violations).toEqual([]);
    await world[Symbol.asyncDispose]();
  });
});
