/** Faults in the links between brokers, and between brokers and clients. */
import { setTimeout } from 'node:timers/promises';
import { CLIENTS, type Direction, type LinkFault, type LinkMode } from '../proxy.ts';
import { anyBroker, type Fault, seconds, shuffled, someTime, type World } from './fault.ts';
import { MEASURED_MS } from './processes.ts';

/** How often the connections of a flaky link may be reset, and the probability for each. */
const FLAKY = { everyMs: 500, probability: 0.05 };

export const network = {
  /** Isolates one broker from the others, and sometimes from clients too. */
  isolate: fault(async (world) => {
    const one = anyBroker(world);
    const clients = world.random.chance(0.5) ? [CLIENTS] : [];
    await broken(world, between([one], [...others(world, one), ...clients]), { mode: anyMode(world) }, someTime(world));
  }),
  /** Separates a minority from the majority. Clients reach both. */
  halves: fault(async (world) => {
    const majority = shuffled(world);
    const minority = majority.splice(0, Math.floor((majority.length - 1) / 2));
    await broken(world, between(minority, majority), { mode: anyMode(world) }, someTime(world));
  }),
  /** Separates two halves, with one broker that reaches both. */
  bridge: fault(async (world) => {
    const [, ...rest] = shuffled(world);
    const half = rest.splice(0, Math.floor(rest.length / 2));
    await broken(world, between(half, rest), { mode: anyMode(world) }, someTime(world));
  }),
  /** Each broker reaches only its two neighbours in a ring, so each sees a different majority. */
  ring: {
    ...fault(async (world) => {
      const ring = shuffled(world);
      const apart = ring.flatMap((one, at) => between([one], [ring[(at + 2) % ring.length] as number]));
      await broken(world, apart, { mode: anyMode(world) }, someTime(world));
    }),
    needs: 'five',
  },
  /** Blocks either the outgoing or the incoming traffic of one broker. */
  'one-way': fault(async (world) => {
    const one = anyBroker(world);
    const saying = world.random.chance(0.5);
    const links = others(world, one).map((other): Direction => (saying ? [one, other] : [other, one]));
    await broken(world, links, { mode: world.random.pick(['hold', 'swallow']) }, someTime(world));
  }),
  /** Silently drops all traffic to and from one broker, as if its machine had lost power. */
  swallow: fault((world) => swallowed(world, anyBroker(world), someTime(world))),
  'swallow-leader': fault(async (world) => swallowed(world, await world.workload.leader(), MEASURED_MS)),
  /** The same between brokers only. Clients still reach the broker. */
  'isolate-leader': fault(async (world) => {
    const one = await world.workload.leader();
    await broken(world, between([one], others(world, one)), { mode: 'swallow' }, MEASURED_MS);
  }),
  /** Unplugs one broker. Packets are lost, including connection attempts. Afterwards TCP retransmits on its own schedule. */
  unplug: {
    ...fault(async (world) => {
      const one = anyBroker(world);
      const ms = someTime(world);
      world.say(`the cable of ${one} is out for ${seconds(ms)}`);
      const plugIn = world.cluster.namespaces?.unplug(one);
      await setTimeout(ms);
      plugIn?.();
    }),
    needs: 'namespaces',
  },
  /** Cuts clients off from all brokers. Brokers still reach each other. */
  clients: fault((world) => broken(world, between([CLIENTS], everyone(world)), { mode: anyMode(world) }, someTime(world))),
  /** Resets all connections of one broker. It can reconnect immediately. */
  reset: fault(async (world) => {
    const one = anyBroker(world);
    await broken(world, between([one], [...others(world, one), CLIENTS]), { mode: 'cut' }, 0);
  }),
  /** Closes one end of each connection of one broker without notifying the other end. */
  'half-open': fault(async (world) => {
    const one = anyBroker(world);
    const ms = someTime(world);
    world.say(`one end of each connection of ${one} is gone, and the other told after ${seconds(ms)}`);
    const heal = world.cluster.network.halfOpen(between([one], [...others(world, one), CLIENTS]));
    await setTimeout(ms);
    heal();
  }),
  /** The links of one broker, or all links, are slow. */
  slow: fault((world) => broken(world, someLinks(world), { mode: 'flow', delayMs: world.random.between(5, 300) }, someTime(world))),
  /** Adds random delays, which reorder messages across connections, and occasionally resets a connection. */
  flaky: fault(async (world) => {
    const links = someLinks(world);
    const dropping = setInterval(() => world.cluster.network.drop(links, FLAKY.probability), FLAKY.everyMs);
    await broken(world, links, { mode: 'flow', jitterMs: world.random.between(10, 200) }, someTime(world));
    clearInterval(dropping);
  }),
} satisfies Record<string, Fault>;

function fault(inflict: Fault['inflict']): Fault {
  return { of: 'network', inflict };
}

function swallowed(world: World, one: number, ms: number): Promise<void> {
  return broken(world, between([one], [...others(world, one), CLIENTS]), { mode: 'swallow' }, ms);
}

async function broken({ cluster, say }: World, links: readonly Direction[], linkFault: LinkFault, ms: number): Promise<void> {
  const { mode, delayMs = 0, jitterMs = 0 } = linkFault;
  const what = mode === 'flow' ? `${seconds(delayMs)} late, and up to ${seconds(jitterMs)} more:` : mode;
  say(`${what} ${links.map(([from, to]) => `${from}→${to}`).join(' ')} for ${seconds(ms)} (${CLIENTS}: clients)`);
  const heal = cluster.network.break(links, linkFault);
  await setTimeout(ms);
  heal();
}

export function everyone({ cluster }: World): number[] {
  return [...cluster.ids, cluster.spare];
}

function others(world: World, one: number): number[] {
  return everyone(world).filter((id) => id !== one);
}

function someLinks(world: World): Direction[] {
  return between(world.random.chance(0.5) ? [anyBroker(world)] : world.cluster.ids, [...everyone(world), CLIENTS]);
}

export function anyMode({ random }: Pick<World, 'random'>): LinkMode {
  return random.pick(['hold', 'swallow', 'cut']);
}

/** Both directions between every node in `one` and every node in `other`. */
export function between(one: readonly number[], other: readonly number[]): Direction[] {
  const pairs = one.flatMap((a) => other.map((b): Direction => [a, b])).filter(([a, b]) => a !== b);
  const links = pairs.flatMap(([a, b]): Direction[] => [
    [a, b],
    [b, a],
  ]);
  return [...new Map(links.map((link) => [link.join(), link])).values()];
}
