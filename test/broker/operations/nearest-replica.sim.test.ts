/** Checks that consumers with a rack read from a replica on that rack (KIP-392). Three simulated brokers are on racks a, b and c. */
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { RECHECK_INTERVAL_MS, STAY_MS } from '../../../src/broker/operations/fetch/nearest-replica.ts';
import type { Consumer } from '../../../src/client/consumer/consumer.ts';
import type { Producer } from '../../../src/client/producer/producer.ts';
import type { FetchResponse } from '../../../src/gen/flotilla/v1/data_pb.ts';
import { hostOf } from '../../../src/testing/world/cluster.ts';
import { SimWorld, type Topic, textOf } from '../sim-world.ts';

const racks = ['a', 'b', 'c'];

describe('a consumer on a rack', () => {
  let world: SimWorld;
  let topic: Topic;
  let producer: Producer;
  let consumer: Consumer;
  let leader: number;
  let near: number;
  /** The brokers that sent records. An entry is added each time the broker changes. */
  let servers: number[];
  let read: string[];
  let sent: string[];
  let iterated: Promise<void>;

  beforeEach(async () => {
    world = await SimWorld.start({ racks });
    topic = await world.createTopic('orders');
    // A newly elected leader does not know yet which replicas are in sync.
    await world.cluster.time.run(2_000);
    leader = await world.leaderOf(topic);
    near = (leader % 3) + 1;
    servers = [];
    world.cluster.network.onMessage = (from, _to, method, message) => {
      if (method !== 'Fetch' || !('results' in message)) return;
      const server = Number(from.replace('broker-', ''));
      const hasRecords = (message as FetchResponse).results.some(({ recordBatches }) => recordBatches.length > 0);
      if (hasRecords && servers.at(-1) !== server) servers.push(server);
    };
    producer = world.client.producer();
    read = [];
    sent = [];
  });

  afterEach(async () => {
    await world.settle(consumer.close());
    await world.settle(iterated);
    await world.settle(producer.close());
    await world[Symbol.asyncDispose]();
    expect(world.cluster.failures).toEqual([]);
  });

  function consume(rack: string | undefined): void {
    consumer = world.client.consumer({ topics: [topic.name], from: 'beginning', rack });
    iterated = (async () => {
      for await (const record of consumer) read.push(textOf(record));
    })();
  }

  /** Sends a record every 50 ms. Unless `behind` is set, checks that all records so far were read once and in order. */
  async function load(ms: number, behind = false): Promise<void> {
    for (let passed = 0; passed < ms; passed += 50) {
      const value = `v${sent.length}`;
      sent.push(value);
      producer.enqueue(topic.name, { value, partition: 0 });
      await world.cluster.time.run(50);
    }
    if (behind) return;
    await world.settle(producer.flush());
    await world.cluster.time.runUntil(() => read.length >= sent.length, 30_000);
    expect(read).toEqual(sent);
  }

  it('reads only from the replica on its rack, starting with the first record', async () => {
    consume(racks[near - 1]);
    await load(5_000);
    expect(servers).toEqual([near]);
  });

  it('reads from the leader if the leader is on its rack, if no replica is, or if it sets no rack', async () => {
    for (const rack of [racks[leader - 1], 'elsewhere', undefined]) {
      read = [];
      servers = [];
      consume(rack);
      await load(2 * RECHECK_INTERVAL_MS);
      expect(servers).toEqual([leader]);
      await world.settle(consumer.close());
    }
  });

  it('switches to the leader while its replica is reachable but cut off from the others, and back once that catches up', async () => {
    consume(racks[near - 1]);
    await load(2_000);
    const others = [1, 2, 3].filter((id) => id !== near).map(hostOf);
    const heal = world.cluster.network.impose(
      others.flatMap((other) => [
        [hostOf(near), other],
        [other, hostOf(near)],
      ]),
      { blocked: true },
    );
    // These are the last records for a while, so no later record would reveal that they are missing.
    await load(100);
    await load(5_000);
    expect(servers).toEqual([near, leader]);
    heal();
    await load(STAY_MS + 10_000);
    expect(servers).toEqual([near, leader, near]);
  });

  it('reads elsewhere while its replica’s broker is down, and returns when it is back', async () => {
    consume(racks[near - 1]);
    await load(2_000);
    world.cluster.kill(near);
    await load(5_000);
    expect(servers).toEqual([near, leader]);
    await world.settle(world.cluster.start(near));
    await load(STAY_MS + 15_000);
    expect(servers).toEqual([near, leader, near]);
  });

  it('stays on its replica when leadership moves between the others, and when the leader dies', async () => {
    consume(racks[near - 1]);
    await load(2_000);
    const other = 6 - leader - near;
    await world.settle(world.client.admin.transferLeader(topic.name, 0, other));
    await load(5_000);
    expect(new Set(servers.slice(-1))).toEqual(new Set([near]));
    world.cluster.kill(await world.leaderOf(topic));
    await load(20_000);
    expect(servers.at(-1)).toBe(near);
    for (const { id } of world.cluster.machines) if (!world.cluster.isUp(id)) await world.settle(world.cluster.start(id));
  });

  it('can seek and pause on its replica', async () => {
    consume(racks[near - 1]);
    await load(1_000);
    await world.settle(consumer.pause(topic.name));
    await load(1_000, true);
    expect(read.length).toBeLessThan(sent.length);
    await world.settle(consumer.resume(topic.name));
    await load(1_000);
    read = [];
    await world.settle(consumer.seek(topic.name, 0, 0));
    await load(100);
    expect(servers).toEqual([near]);
  });
});
