/**
 * Places the replicas of new partitions, and further replicas of existing ones. The result is deterministic for a given seed.
 *
 * Each replica goes to the best broker by the rules of rules.ts. Among equally good ones it goes to the least loaded rack, then the least
 * loaded machine, and then the least loaded broker. So if racks and machines are of equal size, the brokers' counts of replicas differ by
 * at most one, and so do their counts of preferred leaders. If sizes differ, the spread comes first, and small racks hold more per broker.
 */
import { assert, must } from '../../base/assert.ts';
import { byMachine, domainsOf, type Location, mayHold } from '../../base/failure-domains.ts';
import type { BrokerId } from '../../base/ids.ts';
import { bestRanked, rackRank } from '../../base/leader-racks.ts';
import { SharedDisks } from './layout.ts';
import { compareDestinations, compareRackDestinations, type Destination, FULL_DISK, fillOf, fitsRepair, occupy, roomOn } from './rules.ts';
import type { BrokerLimits } from './types.ts';

/** A broker as input for placing new replicas: its location, its limits and what it already holds. */
export interface PlacementBroker extends Location, BrokerLimits {
  readonly brokerId: BrokerId;
  /** The number of replicas that the broker already has. */
  readonly replicas: number;
  /** The number of its preferred leaderships. */
  readonly leaders: number;
}

/** A partition that is to get more replicas. */
export interface GrowingPartition {
  /** The brokers of its present replicas. One that is not among the known brokers counts as a replica, but belongs to no rack. */
  readonly brokers: readonly BrokerId[];
  /** The size of one replica. */
  readonly bytes: number;
}

export interface AddOptions {
  readonly seed: number;
  /** Whether a broker may get new replicas. */
  readonly isEligible: (brokerId: BrokerId) => boolean;
  readonly leaderRacks?: readonly string[];
}

/** A broker that may get new replicas, with the load that this placement has given it so far. */
interface Candidate extends Destination {
  readonly brokerId: BrokerId;
  readonly inRack: BrokerGroup;
  readonly onMachine: BrokerGroup;
  /** The number of replicas that this placement has given the broker, plus its {@link headStart}. */
  load: number;
  /** The number of preferred leaderships that this placement has given the broker, plus its {@link headStart}. */
  leaders: number;
}

/** The candidates in one rack. */
type Rack = [Candidate, ...Candidate[]];

/** The brokers of one rack or one machine, with their total load. */
interface BrokerGroup {
  readonly brokers: Candidate[];
  /** The sum of the brokers' loads. */
  load: number;
}

/**
 * Returns the brokers of each new partition, the preferred leader first. Returns undefined if the brokers' limits on replicas do not allow
 * that many. `replicas` must not exceed the number of machines.
 */
export function placeReplicas(
  brokers: readonly PlacementBroker[],
  partitions: number,
  replicas: number,
  seed: number,
  leaderRacks: readonly string[] = [],
): BrokerId[][] | undefined {
  const machines = byMachine(brokers).length;
  assert(replicas >= 1 && replicas <= machines, 'replicas fit on the machines', { replicas, machines });
  const random = xorshift(seed);
  const candidates = buildCandidates(brokers);
  const racks = byRack(candidates);
  const placed: Candidate[][] = [];
  while (placed.length < partitions) {
    const chosen = chooseBrokers(racks, { held: [], count: replicas, bytes: 0, leaderRacks }, random);
    if (chosen === undefined) return undefined;
    placed.push(chosen);
  }
  chooseLeaders(placed, candidates, leaderRacks, random);
  return placed.map((chosen) => chosen.map((candidate) => candidate.brokerId));
}

/**
 * Returns, for each partition, the brokers to add so that it has `replicas` replicas. Returns undefined if they do not all fit. The caller
 * ensures that enough machines without a replica have an eligible broker.
 */
export function addReplicas(
  brokers: readonly PlacementBroker[],
  partitions: readonly GrowingPartition[],
  replicas: number,
  { seed, isEligible, leaderRacks = [] }: AddOptions,
): BrokerId[][] | undefined {
  const random = xorshift(seed);
  const all = buildCandidates(brokers);
  const byId = new Map(all.map((candidate) => [candidate.brokerId, candidate]));
  const racks = byRack(all.filter((candidate) => isEligible(candidate.brokerId)));
  const added: BrokerId[][] = [];
  for (const { brokers: present, bytes } of partitions) {
    const held = present.flatMap((brokerId) => byId.get(brokerId) ?? []);
    const chosen = chooseBrokers(racks, { held, count: replicas - present.length, bytes, leaderRacks }, random);
    if (chosen === undefined) return undefined;
    added.push(chosen.map((candidate) => candidate.brokerId));
  }
  return added;
}

function buildCandidates(brokers: readonly PlacementBroker[]): Candidate[] {
  const disks = new SharedDisks();
  const racks = new Map<string, BrokerGroup>();
  const candidates: Candidate[] = [];
  for (const siblings of byMachine(brokers.toSorted((a, b) => a.brokerId - b.brokerId))) {
    const onMachine: BrokerGroup = { brokers: [], load: 0 };
    for (const broker of siblings) {
      const { rack, machine } = domainsOf(broker);
      const inRack = racks.getOrInsertComputed(rack, () => ({ brokers: [], load: 0 }));
      const candidate: Candidate = {
        brokerId: broker.brokerId,
        rack,
        machine,
        rackName: broker.rack,
        disk: disks.stateOf(broker.disk),
        maxReplicas: broker.maxReplicas ?? Number.POSITIVE_INFINITY,
        replicaCount: broker.replicas,
        inRack,
        onMachine,
        load: headStart('replicas', broker, siblings, brokers),
        leaders: headStart('leaders', broker, siblings, brokers),
      };
      candidates.push(candidate);
      for (const group of [inRack, onMachine]) {
        group.brokers.push(candidate);
        group.load += candidate.load;
      }
    }
  }
  return candidates;
}

/**
 * Returns a broker's initial load score for placing a new topic, from 0 to 2. It gets one point if the least loaded broker of its machine
 * has more replicas (or leaderships) than the least loaded broker overall, and one point if it has more than another broker on its machine.
 *
 * Starting from the true counts would put a whole new topic, and so all its traffic, on a newly added broker.
 */
function headStart(
  count: 'replicas' | 'leaders',
  broker: PlacementBroker,
  siblings: readonly PlacementBroker[],
  all: readonly PlacementBroker[],
): number {
  const leastOf = (brokers: readonly PlacementBroker[]) => Math.min(...brokers.map((each) => each[count]));
  return Number(leastOf(siblings) > leastOf(all)) + Number(broker[count] > leastOf(siblings));
}

/** The replicas to add to one partition: how many, how large each is, and where the partition already has some. */
interface WantedReplicas {
  /** The brokers of the partition's present replicas. */
  readonly held: readonly Candidate[];
  readonly count: number;
  readonly bytes: number;
  readonly leaderRacks: readonly string[];
}

/**
 * Returns the brokers for a partition's new replicas, or undefined if they do not fit. An empty replica needs no space, so a topic can be
 * created even if the disks are full. A disk that is so full that it refuses writes is chosen only as a last resort.
 */
function chooseBrokers(racks: readonly Rack[], wanted: WantedReplicas, random: () => number): Candidate[] | undefined {
  const { held, count, bytes, leaderRacks } = wanted;
  const others = [...held];
  const hasRoom = (to: Candidate) => (bytes === 0 ? to.replicaCount < to.maxReplicas : fitsRepair(to, bytes));
  const isPossible = (to: Candidate) => hasRoom(to) && mayHold(to, others);
  const compareRacks = ([a]: Rack, [b]: Rack): number =>
    compareRackDestinations(a, b, others, leaderRacks) || meanLoadOf(a.inRack) - meanLoadOf(b.inRack);
  const compareInRack = (a: Candidate, b: Candidate): number => meanLoadOf(a.onMachine) - meanLoadOf(b.onMachine) || a.load - b.load;
  const compare = (a: Candidate, b: Candidate): number =>
    Number(refusesRecords(a)) - Number(refusesRecords(b)) ||
    compareDestinations(a, b, others, leaderRacks) ||
    Number(isFilling(a)) - Number(isFilling(b)) ||
    meanLoadOf(a.inRack) - meanLoadOf(b.inRack) ||
    compareInRack(a, b);
  const chooseNext = (): Candidate | undefined => {
    // Tries only the best rack first. It usually has a suitable broker, which saves checking all other brokers of a large cluster.
    const bestRack = least(racks, compareRacks, random);
    const good = bestRack.filter((to) => isPossible(to) && !isFilling(to) && !refusesRecords(to));
    if (good.length > 0) return least(good, compareInRack, random);
    const possible = racks.flat().filter(isPossible);
    return possible.length === 0 ? undefined : least(possible, compare, random);
  };
  while (others.length < held.length + count) {
    const chosen = racks.length === 0 ? undefined : chooseNext();
    if (chosen === undefined) return undefined;
    occupy(chosen, bytes);
    chosen.load++;
    chosen.inRack.load++;
    chosen.onMachine.load++;
    others.push(chosen);
  }
  return others.slice(held.length);
}

function refusesRecords({ disk }: Candidate): boolean {
  return roomOn(disk, 1) <= 0;
}

function isFilling({ disk }: Candidate): boolean {
  return fillOf(disk) > FULL_DISK;
}

function byRack(candidates: readonly Candidate[]): Rack[] {
  return [...Map.groupBy(candidates, ({ rack }) => rack).values()] as Rack[];
}

function meanLoadOf({ load, brokers }: BrokerGroup): number {
  return load / brokers.length;
}

/** Returns the smallest item according to `compare`. Ties are broken at random. */
function least<T>(items: readonly T[], compare: (a: T, b: T) => number, random: () => number): T {
  let ties: T[] = [];
  for (const item of items) {
    const best = ties[0];
    const order = best === undefined ? -1 : compare(item, best);
    if (order < 0) ties = [item];
    else if (order === 0) ties.push(item);
  }
  return must(ties[random() % ties.length], 'at least one item to choose from');
}

/** The new partitions that each broker is to lead. A partition is given as the list of its replicas' brokers. */
type Leaderships = ReadonlyMap<Candidate, Set<Candidate[]>>;

/** A partition that gets another preferred leader. */
interface LeaderChange {
  readonly partition: Candidate[];
  readonly to: Candidate;
}

/**
 * Moves each partition's preferred leader to the front of its replicas, so that the leaderships are even. It first chooses greedily. Then
 * it passes leaderships along chains of partitions, from brokers with more to brokers with fewer, until no such chain is left.
 */
function chooseLeaders(
  placed: readonly Candidate[][],
  candidates: readonly Candidate[],
  racks: readonly string[],
  random: () => number,
): void {
  const leaderships: Leaderships = new Map(candidates.map((candidate) => [candidate, new Set()]));
  const lead = (partition: Candidate[], leader: Candidate): void => {
    const former = must(partition[0], 'a partition has replicas');
    if (leaderships.get(former)?.delete(partition)) former.leaders--;
    partition[partition.indexOf(leader)] = former;
    partition[0] = leader;
    leader.leaders++;
    leaderships.get(leader)?.add(partition);
  };
  const rankOf = (candidate: Candidate) => rackRank(racks, candidate.rackName);
  // Breaks ties by the machine's mean leaderships. Its brokers share a network, so one machine should not lead all of a small topic.
  const ledOnMachine = ({ onMachine: { brokers } }: Candidate) => brokers.reduce((sum, { leaders }) => sum + leaders, 0) / brokers.length;
  const compare = (a: Candidate, b: Candidate) => a.leaders - b.leaders || ledOnMachine(a) - ledOnMachine(b);
  for (const partition of placed) lead(partition, least(bestRanked(partition, rankOf), compare, random));
  for (;;) {
    const chain = findChain(candidates, leaderships, rankOf);
    if (chain === undefined) return;
    for (const { partition, to } of chain) lead(partition, to);
  }
}

/** Finds a shortest chain of changes that takes one leadership from a broker, and gives one to a broker with at least two fewer. */
function findChain(
  candidates: readonly Candidate[],
  leaderships: Leaderships,
  rankOf: (candidate: Candidate) => number,
): LeaderChange[] | undefined {
  const fewest = Math.min(...candidates.map((candidate) => candidate.leaders));
  for (const start of candidates) {
    if (start.leaders - fewest < 2) continue;
    // A breadth-first search. The map grows while it is iterated.
    const chains = new Map<Candidate, LeaderChange[]>([[start, []]]);
    for (const [from, chain] of chains) {
      if (start.leaders - from.leaders >= 2) return chain;
      for (const partition of leaderships.get(from) ?? []) {
        for (const to of partition) if (rankOf(to) === rankOf(from) && !chains.has(to)) chains.set(to, [{ partition, to }, ...chain]);
      }
    }
  }
  return undefined;
}

/** Returns a generator of pseudo-random 32-bit numbers (xorshift32), from a well mixed seed. */
function xorshift(seed: number): () => number {
  let state = Math.imul(seed ^ 0x9e3779b9, 0x85ebca6b) | 1;
  return () => {
    state ^= state << 13;
    state ^= state >>> 17;
    state ^= state << 5;
    return state >>> 0;
  };
}
