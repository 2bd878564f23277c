import type { SimCluster } from '../../../src/testing/world/cluster.ts';
import type { SimMachine } from '../../../src/testing/world/machine.ts';
import type { Fault, Occurrence } from './fault.ts';

/** Faults that change broker addresses. */
export const addressFaults: readonly Fault[] = [
  {
    name: 'move',
    about: 'some or all brokers get new addresses, possibly each other’s, and restart one by one with updated configurations',
    inflict: move,
  },
];

/** The other brokers keep running with the configuration that they started with. */
function move({ cluster, random, ms, bite, until, up }: Occurrence): void {
  const { machines, addresses } = cluster;
  const share = random.pick([0, 0.5, 1]);
  const one = random.pick(machines);
  const moving = machines.filter((machine) => machine === one || random.chance(share));
  const taken = new Set(machines.filter((machine) => !moving.includes(machine)).map(({ address }) => address));
  const free = addresses.filter((address) => !taken.has(address));
  for (const { id } of moving) cluster.kill(id);
  for (const machine of moving) {
    const [address = machine.address] = free.splice(random.below(free.length), 1);
    if (address !== machine.address) bite();
    machine.address = address;
  }
  const upLater = (id: number) => until(() => up(id), random.between(0, ms));
  for (const { id } of moving) upLater(id);
  for (const machine of machines) {
    if (!machine.isUp || findsQuorum(cluster, machine)) continue;
    until(
      () => {
        cluster.kill(machine.id);
        upLater(machine.id);
      },
      random.between(0, ms),
    );
  }
}

/** A broker that knows too few of the current voter addresses must be restarted with the new configuration. */
function findsQuorum({ voters }: SimCluster, machine: SimMachine): boolean {
  return machine.voters.filter((voter) => voters.includes(voter)).length * 2 > voters.length;
}
