/** Uses deploy/docker-compose.yaml from the host and from a container, through broker failures, an upgrade and added brokers. */

import { text } from 'node:stream/consumers';
import { setTimeout } from 'node:timers/promises';
import { GenericContainer, Wait } from 'testcontainers';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { type Client, connect } from '../../src/client/index.ts';
import { RUNS_VARIANTS } from '../variants.ts';
import { ComposeCluster } from './cluster.ts';
import { buildBrokerImage, buildNextImage, IMAGE, NEXT_IMAGE } from './images.ts';

const decoder = new TextDecoder();

let cluster: ComposeCluster;
let client: Client;

beforeAll(buildBrokerImage);
if (RUNS_VARIANTS) beforeAll(buildNextImage);

beforeAll(async () => {
  cluster = await ComposeCluster.start();
  client = await connect({ bootstrap: cluster.bootstrap });
});

afterAll(async () => {
  await client?.close();
  await cluster?.[Symbol.asyncDispose]();
});

/** A topic whose records are consecutive numbers, starting at 0. */
class Numbers {
  readonly #topic: string;
  #sent = 0;

  private constructor(topic: string) {
    this.#topic = topic;
  }

  static async create(topic: string): Promise<Numbers> {
    await client.admin.createTopic({ name: topic, partitions: 3, replicas: 3 });
    return new Numbers(topic);
  }

  /** Resolves when all records are acknowledged. */
  async send(count: number): Promise<void> {
    const from = this.#sent;
    this.#sent += count;
    const producer = client.producer();
    await Promise.all(
      Array.from({ length: count }, (_, at) => producer.send(this.#topic, { key: String(at % 17), value: String(from + at) })),
    );
    await producer.close();
  }

  /** Keeps sending until `work` is done. */
  async sendDuring(work: Promise<void>): Promise<void> {
    let done = false;
    const ended = work.finally(() => {
      done = true;
    });
    // Without the pause, this load would take the cores from the containers that are starting.
    while (!done) await Promise.all([this.send(100), setTimeout(250)]);
    await ended;
  }

  /** Checks that every acknowledged record is present exactly once. */
  async expectAll(): Promise<void> {
    const found: number[] = [];
    const { partitions } = await client.admin.describeTopic(this.#topic);
    const ends = await client.admin.listOffsets(partitions.map(({ partition }) => ({ topic: this.#topic, partition, at: 'end' as const })));
    let missing = ends.reduce((sum, end) => sum + end, 0);
    await using consumer = client.consumer({ topics: [this.#topic], from: 'beginning' });
    for await (const { value } of consumer) {
      found.push(Number(decoder.decode(value ?? new Uint8Array())));
      if (--missing === 0) break;
    }
    expect(found.sort((a, b) => a - b)).toEqual(Array.from({ length: this.#sent }, (_, at) => at));
  }
}

/** Each partition's in-sync brokers. It asks until all partitions answer, because one has none during a leader transfer. */
async function inSyncOf(topic: string): Promise<number[][]> {
  const { partitions } = await vi.waitFor(
    async () => {
      const description = await client.admin.describeTopic(topic);
      for (const { error } of description.partitions) if (error !== undefined) throw error;
      return description;
    },
    { timeout: 30_000 },
  );
  return partitions.map(({ inSync }) => [...inSync].sort());
}

test('clients reach all brokers, on the host and in a container', async () => {
  const { brokers } = JSON.parse(await cluster.flotilla('cluster', 'describe', '--json')) as {
    brokers: { alive: boolean; address: string }[];
  };
  expect(brokers.filter(({ alive }) => alive).map(({ address }) => address)).toEqual(cluster.bootstrap.split(',').slice(0, 3));
  const greetings = await Numbers.create('greetings');
  await greetings.send(30);
  const container = await new GenericContainer(IMAGE)
    .withNetworkMode(cluster.network)
    .withCommand(['consume', 'greetings', '--from', 'beginning', '--until-end', '--bootstrap', 'flotilla-1:9101'])
    .withWaitStrategy(Wait.forOneShotStartup())
    .start();
  const lines = await text(await container.logs());
  await container.stop({ removeVolumes: true });
  expect(lines.match(/^\d+$/gm)).toHaveLength(30);
});

test('a killed container loses no records, and rejoins after a restart', async () => {
  const parcels = await Numbers.create('parcels');
  await parcels.send(1_000);
  const { partitions } = await client.admin.describeTopic('parcels');
  const leader = `flotilla-${partitions[0]?.leader}`;
  await parcels.sendDuring(cluster.compose(['kill', leader]).then(() => {}));
  await parcels.send(1_000);
  await parcels.expectAll();
  await cluster.compose(['start', leader]);
  await cluster.healthy();
  await parcels.expectAll();
});

// CI wipes and upgrades brokers as processes, and replaces brokers and controllers in simulations.
if (RUNS_VARIANTS) {
  test('a broker that lost its volume rejoins and gets its replicas back', async () => {
    const letters = await Numbers.create('letters');
    await letters.send(1_000);
    await cluster.lose(2);
    await letters.sendDuring(cluster.up(['flotilla-2']).then(() => cluster.healthy()));
    expect(await inSyncOf('letters')).toEqual([
      [1, 2, 3],
      [1, 2, 3],
      [1, 2, 3],
    ]);
    await letters.expectAll();
  });

  test('the image is upgraded one broker at a time while records are produced', async () => {
    const orders = await Numbers.create('orders');
    const upgrade = async () => {
      for (const service of ['flotilla-1', 'flotilla-2', 'flotilla-3']) {
        await cluster.up([service], NEXT_IMAGE);
        await cluster.healthy();
        expect(await cluster.imageOf(service)).toBe(NEXT_IMAGE);
      }
    };
    await orders.sendDuring(upgrade());
    await orders.expectAll();
  });

  test('two new brokers join and take over from a permanently lost one', async () => {
    const heirlooms = await Numbers.create('heirlooms');
    await heirlooms.send(1_000);
    await cluster.up(['flotilla-4', 'flotilla-5']);
    await cluster.flotilla('controller', 'add', '4', '5', '--wait');
    await cluster.lose(3);
    await cluster.flotilla('controller', 'remove', '3', '5', '--wait');
    await cluster.flotilla('broker', 'decommission', '3', '--wait');
    await cluster.healthy();
    expect((await inSyncOf('heirlooms')).map((brokers) => brokers.length)).toEqual([3, 3, 3]);
    const { partitions } = await client.admin.describeTopic('heirlooms');
    expect(partitions.flatMap(({ replicas }) => replicas)).not.toContain(3);
    await heirlooms.expectAll();
  });
}
