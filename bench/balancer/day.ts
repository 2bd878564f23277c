/** Counts the balancer's moves in a simulated day of steady load, after the cluster has converged. */
import { BalancingWorld, MIB } from '../../test/sim/balancing/world.ts';
import type { Figures } from '../figures.ts';
import type { Scale } from './scale.ts';

const HOUR_MS = 3_600_000;
const MACHINES = [
  { rack: 'a', diskMib: 40 },
  { rack: 'b', diskMib: 40 },
  { rack: 'c', diskMib: 40 },
  { rack: 'a', diskMib: 60 },
  { rack: 'b', diskMib: 30 },
];
/** Each partition grows by one segment, and then retention deletes one. So the sizes rise and fall by a quarter or more. */
const TOPICS = [
  { name: 'large', partitions: 4, partitionBytes: 2 * MIB, segmentBytes: MIB / 2 },
  { name: 'small', partitions: 12, partitionBytes: MIB / 2, segmentBytes: MIB / 4 },
];
const RECORD_EVERY_MS = 5_000;
/** A move that starts and ends between two looks still counts, because it leaves a replica with a new id. */
const LOOK_EVERY_MS = 10_000;

export async function noteDay(figures: Figures, { hours }: Scale): Promise<void> {
  await using world = await BalancingWorld.start({ seed: 1, machines: MACHINES, started: 3 });
  for (const { name, partitions, partitionBytes, segmentBytes } of TOPICS) await world.fill(name, partitions, partitionBytes, segmentBytes);
  world.load(RECORD_EVERY_MS);
  await world.start(4, 5);
  await world.untilAtRest();
  figures.note('day, moves until the cluster has converged', world.moves.size);

  const replicaIds = () => world.partitions.flatMap(({ replicas }) => replicas.map(({ replicaId }) => replicaId));
  const seen = new Set(replicaIds());
  const converged = seen.size;
  for (let passedMs = 0; passedMs < hours * HOUR_MS; passedMs += LOOK_EVERY_MS) {
    await world.run(LOOK_EVERY_MS, LOOK_EVERY_MS);
    for (const replicaId of replicaIds()) seen.add(replicaId);
  }
  await world.checkNothingLost();
  figures.note('day, simulated hours', hours);
  figures.note('day, moves after that', seen.size - converged, { atMost: 0 });
}
