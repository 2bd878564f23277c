/** Backups of a simulated cluster. */
import type { TestCluster } from '../src/testing/index.ts';

/** Copies all disks at one instant. Returns a function that restores them. Close all clients before you call it. */
export function backUp(cluster: TestCluster): () => Promise<void> {
  const { world } = cluster;
  const copies = world.machines.map((machine) => ({ machine, copy: world.copyDisk(machine, machine, true) }));
  const brokers = world.machines.map(({ id }) => id);
  return async () => {
    cluster.kill(...brokers);
    for (const { machine, copy } of copies) machine.replaceDisk(copy);
    await cluster.restart(...brokers);
    await cluster.settled();
  };
}
