/**
 * SDK workers of one group join, leave and die while brokers fail and links break. To run more seeds:
 *
 *     SEEDS=100 SEED=1000 npx vitest run test/broker/groups/seeds.sim.test.ts
 */

import { expect, test } from 'vitest';
import { Client } from '../../../src/client/client.ts';
import type { HandlerContext } from '../../../src/client/processing/options.ts';
import { json, string } from '../../../src/client/topics/serdes.ts';
import { defineTopic } from '../../../src/client/topics/topic.ts';
import { crc32c } from '../../../src/platform/crc32c.ts';
import { SeededRandom } from '../../../src/testing/world/random.ts';
import { seeds } from '../../seeds.ts';
import { further } from '../../variants.ts';
import { SimWorld } from '../sim-world.ts';

const SESSION_MS = 4_000;
const jobs = defineTopic('jobs', { key: string(), value: json<number>() });

interface Done {
  readonly key: string;
  readonly value: number;
  readonly worker: string;
}

class Scenario {
  readonly random: SeededRandom;
  readonly world: SimWorld;
  readonly done: Done[] = [];
  readonly workers = new Map<string, { readonly client: Client; readonly running: Promise<void>; isDead: boolean }>();
  sent = 0;
  /** A worker died or may have been considered dead, so its uncommitted records may be delivered again. */
  mayRepeat = false;
  /** If set, no worker is lost, so no record may be delivered twice. */
  readonly isGentle: boolean;
  #names = 0;

  constructor(world: SimWorld, seed: number) {
    this.world = world;
    this.random = new SeededRandom(seed);
    this.isGentle = seed % 2 === 0;
  }

  get finished(): number {
    return new Set(this.done.map(({ value }) => value)).size;
  }

  async add(): Promise<void> {
    const name = `worker-${++this.#names}`;
    const { environment, connect } = this.world.cluster.client(name);
    const client = await this.world.settle(Client.open({ crc32c, environment, connect }, { bootstrap: this.world.cluster.bootstrap }));
    const subscription = client.subscribe(jobs, { group: 'g', commitIntervalMs: 300, graceMs: 2_000 });
    const sleep = (ms: number) => new Promise<void>((resolve) => void environment.after(ms, resolve));
    const handler = async ({ key, value }: { readonly key: string; readonly value: number }, { signal }: HandlerContext) => {
      await sleep(1 + (environment.uint32() % 40));
      if (environment.uint32() % 20 === 0) throw new Error('bad luck');
      if (!worker.isDead && !signal.aborted) this.done.push({ key, value, worker: name });
    };
    const running = subscription.run(handler, {
      concurrency: 6,
      retry: { attempts: Number.POSITIVE_INFINITY, backoffMs: 20, maxBackoffMs: 200 },
    });
    running.catch(() => {});
    const worker = { client, running, isDead: false };
    this.workers.set(name, worker);
  }

  async send(count: number): Promise<void> {
    const producer = this.world.client.producer();
    const records = Array.from({ length: count }, () => ({ key: `k${this.sent % 25}`, value: this.sent++ }));
    const results = await this.world.settle(producer.sendBatch(jobs, records), 150_000);
    expect(results.filter(({ status }) => status === 'rejected')).toEqual([]);
    await this.world.settle(producer.close());
  }

  async step(): Promise<void> {
    const { cluster } = this.world;
    const names = [...this.workers.keys()];
    const name = names[this.random.below(names.length)] ?? '';
    const worker = this.workers.get(name);
    const drawn = this.random.below(8);
    const deed = this.isGentle && (drawn === 3 || drawn === 4) ? 5 : drawn;
    if (deed <= 1 || worker === undefined || names.length < 2) {
      if (names.length < 5) await this.add();
    } else if (deed === 2) {
      await this.world.settle(worker.client.close());
      await this.world.settle(worker.running);
      this.workers.delete(name);
    } else if (deed === 3) {
      this.mayRepeat = true;
      worker.isDead = true;
      this.workers.delete(name);
      cluster.network.isolate(name);
    } else if (deed === 4) {
      this.mayRepeat = true;
      const heal = cluster.network.isolate(name);
      await cluster.time.run(this.random.between(100, 2 * SESSION_MS));
      heal();
    } else if (deed === 5) {
      for (const { id } of cluster.machines) cluster.network.reset(name, `broker-${id}`);
    } else {
      const id = 1 + this.random.below(3);
      cluster.kill(id);
      await cluster.time.run(this.random.between(100, 3_000));
      await this.world.settle(cluster.start(id));
    }
  }

  check(): void {
    expect(this.finished).toBe(this.sent);
    if (!this.mayRepeat) expect(this.done).toHaveLength(this.sent);
    const last = new Map<string, number>();
    const seen = new Set<number>();
    for (const { key, value } of this.done) {
      if (seen.has(value)) continue;
      seen.add(value);
      expect(value, `${key} in order`).toBeGreaterThan(last.get(key) ?? -1);
      last.set(key, value);
    }
  }
}

const { SEEDS } = process.env;

test.each(SEEDS === undefined ? seeds([1], further(2)) : seeds([], Number(SEEDS)))(
  'seed %i: every record is processed, in order for each key, and only once unless a worker was lost',
  async (seed) => {
    const settings = {
      'group.consumer.session.timeout.ms': SESSION_MS,
      'group.consumer.heartbeat.interval.ms': 500,
      'offsets.topic.num.partitions': 2,
    };
    await using world = await SimWorld.start({ seed, settings });
    const scenario = new Scenario(world, seed);
    await world.settle(world.client.admin.createTopic({ name: 'jobs', partitions: 5, replicas: 3 }));
    await scenario.add();
    for (let round = 0; round < 12; round++) {
      const sending = scenario.random.below(3) > 0 ? scenario.send(scenario.random.between(10, 80)) : undefined;
      await scenario.step();
      await sending;
      await world.cluster.time.run(scenario.random.between(0, 1_500));
    }
    expect(await world.cluster.time.runUntil(() => scenario.finished === scenario.sent, 60_000)).toBe(true);
    await world.cluster.time.run(2_000);
    scenario.check();
    for (const { client, running, isDead } of scenario.workers.values()) {
      if (isDead) continue;
      await world.settle(client.close());
      await world.settle(running);
    }
    expect(world.cluster.failures).toEqual([]);
  },
  60_000,
);
