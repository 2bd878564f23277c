/**
 * Random clusters with nearly full disks of different sizes lose brokers, disks and racks under load. No disk may pass its watermark, and
 * once the faults end, the balancer must come to rest and stay there.
 */

import { expect, test } from 'vitest';
import { MOVES_AT_A_TIME } from '../../../src/controller/balancer/review.ts';
import { SeededRandom } from '../../../src/testing/world/random.ts';
import { seeds } from '../../seeds.ts';
import { allIntact } from '../convergence.ts';
import { BalancingWorld, MIB, REPLACE_AFTER_MS } from './world.ts';

const SEEDS = seeds([], Number(process.env.SEEDS ?? 3));
/** What a disk needs besides its replicas: the watermark, the write-ahead log at its largest, and the metadata. */
const OVERHEAD_MIB = 7;

/** Each fault resolves once it has ended. */
const faults = {
  async brokerOutage(world: BalancingWorld, random: SeededRandom) {
    const { id } = random.pick(world.cluster.machines.filter(({ isUp }) => isUp));
    world.cluster.powerCut(id);
    await world.run(random.between(0.3, 3) * REPLACE_AFTER_MS);
    await world.start(id);
  },
  async rackOutage(world: BalancingWorld, random: SeededRandom) {
    const heal = world.cutOff(random.pick(['a', 'b', 'c']));
    await world.run(random.between(0.3, 3) * REPLACE_AFTER_MS);
    heal();
  },
  async lostDisk(world: BalancingWorld, random: SeededRandom) {
    const { id } = random.pick(world.cluster.machines.filter(({ isUp }) => isUp));
    const isWhole = world.cluster.machines.every(({ isUp }) => isUp) && allIntact(world.cluster, { leastVoters: 3 });
    if (!isWhole) return;
    world.cluster.wipe(id);
    await world.start(id);
  },
  async join(world: BalancingWorld) {
    const spare = world.cluster.machines.find(({ isUp }) => !isUp);
    if (spare !== undefined) await world.start(spare.id);
  },
};

test.each(SEEDS)('seed %i', { timeout: 300_000 }, async (seed) => {
  const random = new SeededRandom(seed);
  const racks = ['a', 'b', 'c', ...Array.from({ length: 2 + random.below(2) }, () => random.pick(['a', 'b', 'c', 'd']))];
  const machines = racks.map((rack) => ({ rack, diskMib: OVERHEAD_MIB + random.pick([20, 20, 26, 40]) }));
  await using world = await BalancingWorld.start({ seed, machines, started: racks.length - 1 });
  // A broker may get a replica of every partition, so all of them together must fit on the smallest disk.
  const bytesPerTopic = random.pick([0.3, 0.6, 0.7]) * 10 * MIB;
  for (const topic of ['orders', 'clicks']) {
    const partitions = 2 + random.below(6);
    await world.fill(topic, partitions, bytesPerTopic / partitions);
  }
  await world.untilAtRest();
  // Other data takes most of the space that is left, so that not every repair fits.
  for (const { disk, isUp } of world.cluster.machines) {
    if (isUp && random.chance(0.7)) disk.sizeBytes = Math.min(disk.sizeBytes, disk.usedBytes + Math.round(random.between(6, 9) * MIB));
  }
  world.load(250);

  for (let round = 0; round < 5; round++) {
    await random.pick(Object.values(faults))(world, random);
    await world.run(random.between(0, 15_000));
  }
  await faults.join(world);

  const status = await world.untilAtRest();
  const moves = world.moves.size;
  await world.run(120_000);
  expect([...world.moves].slice(moves)).toEqual([]);
  expect(world.mostAtOnce).toBeLessThanOrEqual(MOVES_AT_A_TIME);
  if (!status.blocked.some(({ reason }) => reason !== 'full-disk')) {
    expect(allIntact(world.cluster, { leastVoters: 3 })).toBe(true);
    for (const { replicas } of world.partitions) expect(new Set(replicas.map(({ brokerId }) => racks[brokerId - 1])).size).toBe(3);
  }
  await world.checkNothingLost();
});
