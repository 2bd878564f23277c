import { expect, test } from 'vitest';
import { membersOf } from '../../src/entry/configuration.ts';
import { encodeImage } from '../../src/metadata/checkpoint.ts';
import { SeededRandom } from '../../src/testing/world/random.ts';
import { seeds } from '../seeds.ts';
import { further, variants } from '../variants.ts';
import { ControllersWorld } from './controllers-world.ts';

/** To run more seeds: SEEDS=200 SEED=1 npx vitest run test/broker/controllers-chaos.sim.test.ts */
const { SEEDS } = process.env;
const STEPS = 40;

/** Adds and removes controllers while brokers die, pause, are cut off and lose their disks, one disk at a time. */
class Chaos {
  readonly world: ControllersWorld;
  readonly random: SeededRandom;
  /** Topics whose creation was acknowledged. */
  readonly decided: string[] = [];
  #asked = 0;
  /**
   * The replica whose disk was lost. Until its group has removed it, no other disk is lost and no controller is removed, because that could
   * lose the majority.
   */
  #lost: number | undefined;

  constructor(world: ControllersWorld, seed: number) {
    this.world = world;
    this.random = new SeededRandom(seed);
  }

  async step(): Promise<void> {
    const { world, random } = this;
    const { cluster } = world;
    const id = 1 + random.below(5);
    const kind = random.below(10);
    if (kind < 3) this.decide();
    else if (kind < 5) this.change();
    else if (kind === 5) cluster.kill(id);
    else if (kind === 6) cluster.powerCut(id);
    else if (kind === 7) this.lose(id);
    else if (kind === 8) cluster.pause(id, random.below(3_000));
    else cluster.client('').environment.after(random.below(4_000), cluster.network.isolate(`broker-${id}`));
    await cluster.time.run(random.below(2_500));
    for (const machine of cluster.machines)
      if (!cluster.isUp(machine.id) && random.chance(0.5)) await world.settle(cluster.start(machine.id));
  }

  decide(): void {
    const name = `topic-${this.#asked++}`;
    this.world.client.admin.createTopic({ name, partitions: 1, replicas: 3 }, { timeoutMs: 5_000 }).then(
      () => this.decided.push(name),
      () => undefined,
    );
  }

  change(): void {
    if (this.#isMissing()) return;
    const brokers = [1, 2, 3, 4, 5].map((id) => [id, this.random.below(4)] as const);
    const [add = [], remove = []] = [0, 1].map((kind) => brokers.filter(([, drawn]) => drawn === kind).map(([id]) => id));
    this.world.client.admin.changeControllers({ add, remove }, { timeoutMs: 5_000 }).catch(() => undefined);
  }

  lose(id: number): void {
    const { voters = [] } = this.world.leader?.replica.configuration ?? {};
    const wanted =
      this.world.leader === undefined ? [] : this.world.cluster.machine(this.world.leader.id).broker!.metadata!.controllers!.wanted;
    const isStable = wanted.map(({ replicaId }) => replicaId).join() === voters.map(({ replicaId }) => replicaId).join();
    if (this.#isMissing() || !isStable || voters.length < 3) return;
    this.#lost = voters.find(({ brokerId }) => brokerId === id)?.replicaId;
    this.world.cluster.wipe(id);
  }

  #isMissing(): boolean {
    const configuration = this.world.leader?.replica.configuration;
    if (configuration !== undefined && membersOf(configuration).every(({ replicaId }) => replicaId !== this.#lost)) this.#lost = undefined;
    return this.#lost !== undefined;
  }
}

test.each(SEEDS === undefined ? seeds([...variants(1, 2), 948722], further(2)) : seeds([], Number(SEEDS)))(
  'acknowledged decisions survive random faults, and all brokers agree: seed %i',
  async (seed) => {
    await using world = await ControllersWorld.start({ seed });
    const chaos = new Chaos(world, seed);
    for (let step = 0; step < STEPS; step++) await chaos.step();
    const { cluster } = world;
    cluster.network.heal();
    await cluster.time.run(5_000);
    for (const { id } of cluster.machines) if (!cluster.isUp(id)) await world.settle(cluster.start(id));
    for (const { id } of cluster.machines) await world.ready(id);
    const settled = () => {
      const { controllers } = cluster.machine(1).broker!.metadata!;
      const wanted = controllers!.wanted.map(({ replicaId }) => replicaId).join();
      const holders = cluster.machines.flatMap(({ id }) => world.replicaOn(id)?.replicaId ?? []);
      return (
        world.leader?.replica.configuration.voters.map(({ replicaId }) => replicaId).join() === wanted &&
        holders.length === controllers!.wanted.length
      );
    };
    expect(await cluster.time.runUntil(settled, 60_000)).toBe(true);
    await cluster.time.run(3_000);
    const images = cluster.machines.map(({ broker }) => broker!.metadata!);
    for (const image of images) expect(Buffer.from(encodeImage(image)).equals(encodeImage(images[0]!))).toBe(true);
    expect(chaos.decided.filter((name) => !images[0]!.topicIds.has(name))).toEqual([]);
  },
);
