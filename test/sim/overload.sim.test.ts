/** Load alone never raises a term. These are whole brokers whose event loops and disks have a limited capacity. */

import { expect, test } from 'vitest';
import type { Producer } from '../../src/client/index.ts';
import type { Proposal } from '../../src/entry/types.ts';
import { RaftCore } from '../../src/raft/core/raft.ts';
import type { Message, RaftOptions } from '../../src/raft/core/types.ts';
import { SimWorld } from '../broker/sim-world.ts';
import { seeds } from '../seeds.ts';
import { further } from '../variants.ts';

/** What each piece of work costs an event loop, in milliseconds. A real one is about fifty times as fast. */
const COST = { event: 0.02, tick: 0.1, message: 0.5, proposal: 1 };
const DISK_MS = 4;
const PARTITIONS = 360;
const PRODUCERS = 8;

/** The cores of all brokers, and the work that each broker's loop has yet to pay for. */
class Meter {
  readonly cores: RaftCore[] = [];
  readonly #owedMs = new Map<number, number>();

  readonly makeCore = (options: RaftOptions): RaftCore => {
    const broker = options.configuration.voters.find(({ replicaId }) => replicaId === options.id)?.brokerId ?? 0;
    const charge = (ms: number) => this.#owedMs.set(broker, (this.#owedMs.get(broker) ?? 0) + ms);
    const core = new (class extends RaftCore {
      override tick(disksStall?: boolean): void {
        charge(COST.tick);
        super.tick(disksStall);
      }
      override step(message: Message): void {
        charge(COST.message);
        super.step(message);
      }
      override propose(proposals: readonly Proposal[]) {
        charge(COST.proposal);
        return super.propose(proposals);
      }
    })(options);
    this.cores.push(core);
    return core;
  };

  get terms(): number {
    return this.cores.reduce((sum, { term }) => sum + term, 0);
  }

  pay(broker: number): number {
    const ms = this.#owedMs.get(broker) ?? 0;
    this.#owedMs.delete(broker);
    return COST.event + ms;
  }
}

/** Keeps `inFlight` keyed records under way. Returns the records acknowledged per second, and rejects if a send fails. */
async function load(world: SimWorld, producers: readonly Producer[], inFlight: number, forMs: number): Promise<number> {
  const { time, random } = world.cluster;
  const startMs = time.nowMs;
  const untilMs = time.nowMs + forMs;
  let acknowledged = 0;
  const keepSending = async (producer: Producer) => {
    for (; time.nowMs < untilMs; acknowledged++) await producer.send('keyed', { key: String(random.below(1e9)), value: 'x' });
  };
  await world.settle(Promise.all(Array.from({ length: inFlight }, (_, at) => keepSending(producers[at % producers.length]!))));
  return (acknowledged * 1_000) / (time.nowMs - startMs);
}

test.each(seeds([1], further(1)))(
  'at ten times the load that fills the brokers, no term rises and no send fails (seed %i)',
  async (seed) => {
    const meter = new Meter();
    await using world = await SimWorld.start({ seed, makeCore: meter.makeCore });
    const { cluster, client } = world;
    await world.settle(client.admin.createTopic({ name: 'keyed', partitions: PARTITIONS, replicas: 3 }));
    await cluster.time.run(2_000);
    for (const { id, environment, disk } of cluster.machines) {
      meter.pay(id);
      environment!.turnMs = () => meter.pay(id);
      disk.slow(() => DISK_MS);
    }
    const before = meter.terms;
    const producers = Array.from({ length: PRODUCERS }, () => client.producer());
    const peak = Math.max(await load(world, producers, 100, 1_000), await load(world, producers, 400, 2_000));
    const overloaded = await load(world, producers, 4_000, 4_000);
    expect(meter.terms).toBe(before);
    expect(overloaded).toBeGreaterThan(0.8 * peak);
    await world.settle(Promise.all(producers.map((producer) => producer.close())));
    world.assertAllUp();
  },
);
