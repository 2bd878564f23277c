/** Tests the SDK's consumer groups against production brokers that fail. */

import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { Client } from '../../../src/client/client.ts';
import type { AssignableMember, Assignor, GroupedPartition } from '../../../src/client/group/assignor.ts';
import type { ReceivedRecord } from '../../../src/client/group/received.ts';
import type { Subscription } from '../../../src/client/group/subscription.ts';
import { json, string } from '../../../src/client/topics/serdes.ts';
import { defineTopic } from '../../../src/client/topics/topic.ts';
import { crc32c } from '../../../src/platform/crc32c.ts';
import { SimWorld } from '../sim-world.ts';

const group = 'billing';
const SESSION_MS = 6_000;
const orders = defineTopic('orders', { key: string(), value: json<number>() });
type Order = ReceivedRecord<string, number, 'orders'>;

let world: SimWorld;

beforeEach(async () => {
  world = await SimWorld.start({ settings: { 'group.consumer.session.timeout.ms': SESSION_MS, 'offsets.topic.num.partitions': 4 } });
  await world.settle(world.client.admin.createTopic({ name: 'orders', partitions: 6, replicas: 3 }));
});

afterEach(async () => {
  expect(world.cluster.failures).toEqual([]);
  await world[Symbol.asyncDispose]();
});

/** An application process: a client on its own machine, with handlers that take 1 to 20 ms. */
class Worker {
  readonly done: { readonly key: string; readonly value: number }[] = [];
  readonly name: string;
  client: Client | undefined;
  subscription: Subscription<Order> | undefined;
  running: Promise<void> | undefined;
  isDead = false;

  constructor(name: string) {
    this.name = name;
  }

  async start(): Promise<this> {
    const { environment, connect } = world.cluster.client(this.name);
    this.client = await world.settle(Client.open({ crc32c, environment, connect }, { bootstrap: world.cluster.bootstrap }));
    this.subscription = this.client.subscribe(orders, { group, commitIntervalMs: 200 });
    const handler = async ({ key, value }: Order) => {
      await new Promise<void>((resolve) => void environment.after(1 + (environment.uint32() % 20), resolve));
      if (!this.isDead) this.done.push({ key, value });
    };
    this.running = this.subscription.run(handler, { concurrency: 8 });
    this.running.catch(() => {});
    return this;
  }
}

async function send(from: number, to: number): Promise<void> {
  const producer = world.client.producer();
  const sent = Array.from({ length: to - from }, (_, i) => producer.send(orders, { key: `k${(from + i) % 40}`, value: from + i }));
  await world.settle(Promise.all(sent));
  await world.settle(producer.close());
}

async function until(condition: () => boolean, withinMs = 60_000): Promise<void> {
  expect(await world.cluster.time.runUntil(condition, withinMs)).toBe(true);
}

const values = (workers: readonly Worker[]) => workers.flatMap(({ done }) => done.map(({ value }) => value)).sort((a, b) => a - b);
const all = (count: number) => Array.from({ length: count }, (_, i) => i);

describe('the SDK in a consumer group', () => {
  test('a subscription that is closed at once leaves its partitions to the others', async () => {
    const worker = await new Worker('a').start();
    await until(() => worker.subscription?.partitions.length === 6);
    for (const delayMs of [0, 1, 2, 3, 5, 8, 13]) {
      const hasty = world.client.subscribe('orders', { group });
      await world.cluster.time.run(delayMs);
      await world.settle(hasty.close());
      await world.cluster.time.run(1_000);
      expect(worker.subscription?.partitions, `closed after ${delayMs} ms`).toHaveLength(6);
      expect((await world.settle(world.client.admin.groups.describe(group))).members, `closed after ${delayMs} ms`).toHaveLength(1);
    }
    await world.settle(worker.client?.close() ?? Promise.resolve());
  });

  test('shares the work, and does not deliver committed records again', async () => {
    const workers = [await new Worker('a').start(), await new Worker('b').start(), await new Worker('c').start()];
    await until(() => workers.every(({ subscription }) => subscription?.partitions.length === 2));
    await send(0, 600);
    await until(() => values(workers).length >= 600);
    for (const { client } of workers) await world.settle(client?.close() ?? Promise.resolve());
    expect(values(workers)).toEqual(all(600));
    const late = await new Worker('d').start();
    await send(600, 700);
    await until(() => late.done.length >= 100);
    await world.settle(late.client?.close() ?? Promise.resolve());
    expect(values([late])).toEqual(all(700).slice(600));
  });

  test('neither loses nor repeats a record when any broker fails, including the coordinator', async () => {
    const workers = [await new Worker('a').start(), await new Worker('b').start()];
    await until(() => workers.every(({ subscription }) => subscription?.partitions.length === 3));
    let sent = 0;
    for (const { id } of world.cluster.machines) {
      await send(sent, sent + 100);
      world.cluster.kill(id);
      await send(sent + 100, sent + 200);
      sent += 200;
      await world.cluster.time.run(3_000);
      await world.settle(world.cluster.start(id));
      await world.cluster.time.run(3_000);
    }
    await until(() => values(workers).length >= sent);
    await world.cluster.time.run(2_000);
    expect(values(workers)).toEqual(all(sent));
    for (const { client } of workers) await world.settle(client?.close() ?? Promise.resolve());
  });

  test('running workers process every record exactly once more after the offsets are reset', async () => {
    const workers = [await new Worker('a').start(), await new Worker('b').start()];
    await send(0, 120);
    await until(() => values(workers).length >= 120);
    const beginnings = all(6).map((partition) => ({ topic: 'orders', partition, offset: 0 }));
    await world.settle(world.client.admin.groups.resetOffsets(group, beginnings, { evictMembers: true }));
    await until(() => values(workers).length >= 240);
    await world.cluster.time.run(2_000);
    expect(values(workers)).toEqual(all(120).flatMap((value) => [value, value]));
    for (const { client } of workers) await world.settle(client?.close() ?? Promise.resolve());
  });

  test('a custom assignor decides for the whole group, and the default assignor takes over if it fails', async () => {
    const heavy = (members: readonly AssignableMember[], partitions: readonly GroupedPartition[]) => {
      const [first, second] = [...members].sort((a, b) => (b.userData[0] ?? 0) - (a.userData[0] ?? 0));
      const shares = new Map<string, readonly GroupedPartition[]>([
        [first?.memberId ?? '', partitions.filter(({ partition }) => partition !== 0)],
      ]);
      return second
        ? shares.set(
            second.memberId,
            partitions.filter(({ partition }) => partition === 0),
          )
        : shares.set(first?.memberId ?? '', partitions);
    };
    const join = (assignor: Assignor, weight: number) =>
      world.client.subscribe(orders, { group, assignor, userData: Uint8Array.of(weight) });
    const light = join(heavy, 1);
    const strong = join(heavy, 9);
    await until(() => light.partitions.length === 1 && strong.partitions.length === 5);
    expect(light.partitions.map(({ partition }) => partition)).toEqual([0]);
    await world.settle(Promise.all([light.close(), strong.close()]));
    const failing = () => {
      throw new Error('no idea');
    };
    const a = join(failing, 1);
    const b = join(failing, 1);
    await until(() => a.partitions.length === 3 && b.partitions.length === 3);
  });

  test('a static member keeps its partitions across a restart, and no other member is affected', async () => {
    const events: string[] = [];
    const other = world.client.subscribe(orders, { group, onRebalance: ({ kind }) => void events.push(kind) });
    await until(() => events.length === 1);
    const first = world.client.subscribe(orders, { group, instanceId: 'one' });
    await until(() => other.partitions.length === 3 && first.partitions.length === 3);
    const held = first.partitions.map(({ partition }) => partition);
    await world.settle(first.close());
    await world.cluster.time.run(SESSION_MS / 2);
    const second = world.client.subscribe(orders, { group, instanceId: 'one' });
    await until(() => second.partitions.length === 3);
    expect(second.partitions.map(({ partition }) => partition)).toEqual(held);
    expect(events).toEqual(['assigned', 'revoking']);
  });

  test('a dead worker’s partitions go to others, which repeat only its uncommitted records, in order for each key', async () => {
    const workers = [await new Worker('a').start(), await new Worker('b').start()];
    const [a, b] = workers as [Worker, Worker];
    await until(() => workers.every(({ subscription }) => subscription?.partitions.length === 3));
    await send(0, 400);
    await until(() => a.done.length > 50);
    a.isDead = true;
    world.cluster.network.isolate(a.name);
    await until(() => new Set(values(workers)).size === 400);
    await send(400, 500);
    await until(() => new Set(values(workers)).size === 500);
    const twice = values(workers).length - 500;
    // The limit covers the records in 8 handlers, and those handled in the last 200 ms.
    expect(twice).toBeLessThan(400);
    for (const key of new Set(b.done.map((each) => each.key))) {
      const numbers = b.done.filter((each) => each.key === key).map(({ value }) => value);
      expect(numbers).toEqual([...numbers].sort((x, y) => x - y));
    }
    await world.settle(b.client?.close() ?? Promise.resolve());
  });
});
