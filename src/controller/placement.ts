/**
 * Where the replicas of a new topic go, and those that a topic gets more of. Deterministic given the seed.
 *
 * - By the rule of failure-domains.ts: no two replicas of a partition on one machine; on as many racks as there are, and evenly over them.
 * - Racks and machines of equal size (or none): replicas a broker differ by at most one, and so do preferred leaders, unless they differed by more
 *   before. Of unequal size: spreading comes first, so the brokers of small racks and machines hold more.
 *
 * A replica goes to the rack with the fewest of this partition's replicas, then the least load, and there to the least loaded broker of the least loaded machine.
 * With the replicas in place, the first of each (the preferred leader) is chosen so that leaderships are even: partitions are edges
 * along which leaderships move from brokers with more to brokers with fewer, until no path is left. As long as replicas
 * are even within one, so can leaders be (a flow with capacities d/R has an integral rounding).
 */

import { assert, must } from '../base/assert.ts';
import { byMachine, type Domains, domainsOf, type Location, mayHold, sharing } from '../base/failure-domains.ts';
import type { BrokerId } from '../base/ids.ts';

export interface PlacementBroker extends Location {
  readonly brokerId: BrokerId;
  /** Replicas and preferred leaderships that it has already. */
  readonly replicas: number;
  readonly leaders: number;
}

interface Candidate {
  readonly brokerId: BrokerId;
  readonly domains: Domains;
  readonly machine: Group;
  replicas: number;
  leaders: number;
}

/** The brokers of a rack or of a machine. */
interface Group {
  readonly brokers: Candidate[];
  replicas: number;
}

/** For each partition its brokers, the preferred leader first. `replicas` is at most the number of machines. */
export function placeReplicas(brokers: readonly PlacementBroker[], partitions: number, replicas: number, seed: number): BrokerId[][] {
  const machines = byMachine(brokers).length;
  assert(replicas >= 1 && replicas <= machines, 'replicas fit on the machines', { replicas, machines });
  const draw = generator(seed);
  const { racks, candidates } = candidatesOf(brokers);
  const placed = Array.from({ length: partitions }, () => placeOne(racks, [], replicas, draw));
  chooseLeaders(placed, candidates, draw);
  return placed.map((chosen) => chosen.map((candidate) => candidate.brokerId));
}

/**
 * For each partition the brokers that its replicas go to beside those that `held` names, so that there are `replicas` of them: enough machines without one
 * have a broker that takes any. One that is held and unknown counts, and stands on no rack.
 */
export function addReplicas(
  brokers: readonly PlacementBroker[],
  held: readonly (readonly BrokerId[])[],
  replicas: number,
  { seed, takes }: { readonly seed: number; readonly takes: (brokerId: BrokerId) => boolean },
): BrokerId[][] {
  const draw = generator(seed);
  const { racks, candidates } = candidatesOf(brokers);
  const byId = new Map(candidates.map((candidate) => [candidate.brokerId, candidate]));
  return held.map((brokerIds) => {
    const known = brokerIds.flatMap((brokerId) => byId.get(brokerId) ?? []);
    const wanted = replicas - brokerIds.length + known.length;
    const placed = placeOne(racks, known, wanted, draw, ({ brokerId }) => takes(brokerId));
    return placed.slice(known.length).map(({ brokerId }) => brokerId);
  });
}

function candidatesOf(brokers: readonly PlacementBroker[]): {
  readonly racks: readonly Group[];
  readonly candidates: readonly Candidate[];
} {
  const racks = new Map<string, Group>();
  const candidates: Candidate[] = [];
  for (const siblings of byMachine([...brokers].sort((a, b) => a.brokerId - b.brokerId))) {
    const machine: Group = { brokers: [], replicas: 0 };
    for (const broker of siblings) {
      const domains = domainsOf(broker);
      const rack = racks.get(domains.rack) ?? { brokers: [], replicas: 0 };
      racks.set(domains.rack, rack);
      const replicas = carried('replicas', broker, siblings, brokers);
      const candidate = { brokerId: broker.brokerId, domains, machine, replicas, leaders: carried('leaders', broker, siblings, brokers) };
      candidates.push(candidate);
      for (const group of [rack, machine]) {
        group.brokers.push(candidate);
        group.replicas += replicas;
      }
    }
  }
  return { racks: [...racks.values()], candidates };
}

/**
 * One if the broker's machine has more than the least loaded one, and one if the broker has more than another of its machine.
 * Only that counts: an old imbalance of thousands is worked off over the next topics, not by this one alone.
 */
function carried(
  load: 'replicas' | 'leaders',
  broker: PlacementBroker,
  siblings: readonly PlacementBroker[],
  all: readonly PlacementBroker[],
): number {
  const leastOf = (brokers: readonly PlacementBroker[]) => Math.min(...brokers.map((each) => each[load]));
  return Number(leastOf(siblings) > leastOf(all)) + Number(broker[load] > leastOf(siblings));
}

/** The candidates that are chosen already, and others behind them. */
function placeOne(
  racks: readonly Group[],
  held: readonly Candidate[],
  replicas: number,
  draw: () => number,
  takes: (candidate: Candidate) => boolean = () => true,
): Candidate[] {
  const chosen = [...held];
  while (chosen.length < replicas) {
    const others = chosen.map(({ domains }) => domains);
    const isFree = (candidate: Candidate): boolean => mayHold(candidate.domains, others) && takes(candidate);
    const used = ({ brokers }: Group): number => sharing('rack', must(brokers[0], 'a rack has brokers').domains, others);
    const open = racks.filter((rack) => rack.brokers.some(isFree));
    const rack = least(open, draw, (a, b) => used(a) - used(b) || meanOf(a) - meanOf(b));
    const broker = least(rack.brokers.filter(isFree), draw, (a, b) => meanOf(a.machine) - meanOf(b.machine) || a.replicas - b.replicas);
    rack.replicas++;
    broker.machine.replicas++;
    broker.replicas++;
    chosen.push(broker);
  }
  return chosen;
}

function meanOf({ replicas, brokers }: Group): number {
  return replicas / brokers.length;
}

/** The least by the comparison; one of several equals by lot. */
function least<T>(items: readonly T[], draw: () => number, compare: (a: T, b: T) => number): T {
  let ties: T[] = [];
  for (const item of items) {
    const best = ties[0];
    const order = best === undefined ? -1 : compare(item, best);
    if (order < 0) ties = [item];
    else if (order === 0) ties.push(item);
  }
  return must(ties[draw() % ties.length], 'least of none');
}

/** Moves each partition's leader to the front of its replicas. */
function chooseLeaders(placed: readonly Candidate[][], candidates: readonly Candidate[], draw: () => number): void {
  const led = new Map<Candidate, Set<Candidate[]>>(candidates.map((candidate) => [candidate, new Set()]));
  const lead = (partition: Candidate[], leader: Candidate): void => {
    const old = must(partition[0], 'a partition has replicas');
    if (led.get(old)?.delete(partition)) old.leaders--;
    partition[partition.indexOf(leader)] = old;
    partition[0] = leader;
    leader.leaders++;
    led.get(leader)?.add(partition);
  };
  // The brokers of a machine share its network, so a topic with few partitions should not be led by one machine.
  const ledOn = ({ machine: { brokers } }: Candidate) => brokers.reduce((sum, { leaders }) => sum + leaders, 0) / brokers.length;
  for (const partition of placed) {
    lead(
      partition,
      least(partition, draw, (a, b) => a.leaders - b.leaders || ledOn(a) - ledOn(b)),
    );
  }
  const fewest = (): number => Math.min(...candidates.map((candidate) => candidate.leaders));
  for (let path = anyPath(candidates, fewest(), led); path !== undefined; path = anyPath(candidates, fewest(), led)) {
    for (const { partition, to } of path) lead(partition, to);
  }
}

function anyPath(
  candidates: readonly Candidate[],
  fewest: number,
  led: ReadonlyMap<Candidate, ReadonlySet<Candidate[]>>,
): Move[] | undefined {
  for (const from of candidates) {
    const path = from.leaders - fewest >= 2 ? pathToFewer(from, led) : undefined;
    if (path !== undefined) return path;
  }
  return undefined;
}

interface Move {
  readonly partition: Candidate[];
  readonly to: Candidate;
}

/** The shortest row of moves that takes one leadership from the broker and gives one to a broker with at least two fewer. */
function pathToFewer(from: Candidate, led: ReadonlyMap<Candidate, ReadonlySet<Candidate[]>>): Move[] | undefined {
  const reachedBy = new Map<Candidate, { move: Move; before: Candidate } | undefined>([[from, undefined]]);
  for (const at of reachedBy.keys()) {
    if (from.leaders - at.leaders >= 2) {
      const path: Move[] = [];
      for (let step = reachedBy.get(at); step !== undefined; step = reachedBy.get(step.before)) path.push(step.move);
      return path;
    }
    for (const partition of led.get(at) ?? []) {
      for (const to of partition) if (!reachedBy.has(to)) reachedBy.set(to, { move: { partition, to }, before: at });
    }
  }
  return undefined;
}

/** xorshift32 of a well mixed seed. */
function generator(seed: number): () => number {
  let state = Math.imul(seed ^ 0x9e3779b9, 0x85ebca6b) | 1;
  return () => {
    state ^= state << 13;
    state ^= state >>> 17;
    state ^= state << 5;
    return state >>> 0;
  };
}
