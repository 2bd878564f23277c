/** The faults that persist through the liveness phase, in which a healed majority must make progress. */
import { hostOf, type SimCluster } from '../../src/testing/world/cluster.ts';
import { SeededRandom } from '../../src/testing/world/random.ts';
import { otherBrokers } from './faults/fault.ts';
import { allButChain, allButStar, bothWays } from './faults/network.ts';

const MACHINE_FAULTS = ['down', 'paused', 'isolated', 'cut from its peers', 'deaf', 'mute', 'stalled disk', 'slow loop'] as const;
const NETWORK_FAULTS = ['one-way link', 'hub', 'chain'] as const;

export interface PermanentFaults {
  readonly machines: ReadonlyMap<number, (typeof MACHINE_FAULTS)[number]>;
  /** A network fault, used only if no machine is broken. Some broker still reaches all others, or its neighbours. */
  readonly links: (typeof NETWORK_FAULTS)[number] | undefined;
  readonly seed: number;
}

/** Breaks only so many machines that every group keeps a majority. `replicas` is the size of the smallest group. */
export function drawPermanentFaults(random: SeededRandom, brokers: number, replicas: number): PermanentFaults {
  const machines = new Map<number, (typeof MACHINE_FAULTS)[number]>();
  const most = Math.floor((replicas - 1) / 2);
  // If a group is on only some of the brokers, its members may not be neighbours.
  const shapes = replicas === brokers ? NETWORK_FAULTS : NETWORK_FAULTS.slice(0, 1);
  const links = most > 0 && random.chance(0.25) ? random.pick(shapes) : undefined;
  const count = links === undefined ? most : 0;
  while (machines.size < count) machines.set(1 + random.below(brokers), random.pick(MACHINE_FAULTS));
  return { machines, links, seed: random.uint32() };
}

export function describePermanentFaults({ machines, links }: PermanentFaults): string {
  const broken = [...machines].map(([id, how]) => `broker ${id} is ${how}`);
  if (links !== undefined) broken.push(links);
  return broken.length === 0 ? 'healed' : `healed but for good: ${broken.join(', ')}`;
}

/** Applies the faults and returns the functions that heal them. */
export function applyPermanentFaults(cluster: SimCluster, { machines, links, seed }: PermanentFaults): (() => void)[] {
  const random = new SeededRandom(seed);
  const { network } = cluster;
  const blocked = { blocked: true };
  const ends: (() => void)[] = [];
  if (links === 'hub') ends.push(network.impose(allButStar(cluster, 1 + random.below(cluster.machines.length)), blocked));
  if (links === 'chain') ends.push(network.impose(allButChain(cluster, random), blocked));
  if (links === 'one-way link') {
    const from = 1 + random.below(cluster.machines.length);
    ends.push(network.impose([[hostOf(from), random.pick(otherBrokers(cluster, from))]], blocked));
  }
  for (const [id, how] of machines) {
    const host = hostOf(id);
    const peers = otherBrokers(cluster, id);
    const { environment, disk } = cluster.machine(id);
    switch (how) {
      case 'down':
        cluster.kill(id);
        break;
      case 'paused':
        cluster.pause(id, Number.MAX_SAFE_INTEGER);
        break;
      case 'isolated':
        ends.push(network.isolate(host));
        break;
      case 'cut from its peers':
        ends.push(network.impose(bothWays(host, peers), blocked));
        break;
      case 'deaf':
        ends.push(
          network.impose(
            peers.map((peer) => [peer, host] as const),
            blocked,
          ),
        );
        break;
      case 'mute':
        ends.push(
          network.impose(
            peers.map((peer) => [host, peer] as const),
            blocked,
          ),
        );
        break;
      case 'stalled disk':
        ends.push(disk.stall());
        break;
      case 'slow loop':
        if (environment === undefined) break;
        environment.turnMs = () => 40;
        ends.push(() => {
          environment.turnMs = undefined;
        });
        break;
    }
  }
  return ends;
}
