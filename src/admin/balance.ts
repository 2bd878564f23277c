/**
 * Converts the current placement of replicas into input for the controller's planner of replica moves, and summarizes the planned moves.
 */

import { FlotillaError } from '../base/errors.ts';
import { byMachine } from '../base/failure-domains.ts';
import { many } from '../base/format-value.ts';
import { formatGroupName as nameOf } from '../base/group-name.ts';
import type { BrokerId } from '../base/ids.ts';
import type { BrokerInfo } from '../client/index.ts';
import { unknownBroker } from './brokers.ts';
import type { Layout, LayoutPartition } from './layout.ts';

/**
 * Returns the input for a plan that balances the brokers. If `only` is set, no other brokers gain or lose replicas. Leaders are balanced by
 * traffic, or by bytes if the total traffic is below `leastLoad`.
 * @throws BROKER_ID_NOT_REGISTERED, INVALID_REQUEST
 */
export function balanceInput(layout: Layout, only: readonly number[] | undefined, leastLoad: number) {
  const { brokers, partitions } = layout;
  checkBrokers(only ?? [], brokers);
  const isLoaded = partitions.reduce((sum, { load = 0 }) => sum + load, 0) >= leastLoad;
  return [
    brokers.map((each) => plannerBroker(layout, each, isEligible(each) && (only?.includes(each.brokerId) ?? true))),
    partitions.map((each) => ({
      ...toPlannerPartition(each),
      load: isLoaded ? (each.load ?? 0) : undefined,
      fixed: each.moving || each.bytes === undefined,
    })),
  ] as const;
}

/** Returns the input for a plan that moves all replicas to the brokers in `onto`. @throws BROKER_ID_NOT_REGISTERED, INVALID_REQUEST */
export function evacuationInput(layout: Layout, onto: readonly number[]) {
  const { brokers, partitions } = layout;
  checkBrokers(onto, brokers);
  const largest = partitions.reduce((most, { replicas }) => Math.max(most, replicas.length), 0);
  const machines = byMachine(brokers.filter(({ brokerId }) => onto.includes(brokerId))).length;
  if (largest > machines) {
    const room = many(machines, machines < onto.length ? 'machine' : 'broker');
    throw new FlotillaError('INVALID_REQUEST', `${largest} replicas of a partition do not fit on ${room}. Name more brokers.`);
  }
  return [brokers.map((each) => plannerBroker(layout, each, onto.includes(each.brokerId))), partitions.map(toPlannerPartition)] as const;
}

export function isEligible({ alive, state, dedicatedController }: BrokerInfo): boolean {
  return alive && state === 'active' && !dedicatedController;
}

function plannerBroker({ capacities }: Layout, { brokerId, rack, machine }: BrokerInfo, eligible: boolean) {
  const capacity = capacities.find((each) => each.brokerId === brokerId);
  return { brokerId: brokerId as BrokerId, rack, machine, eligible, disk: capacity?.disk, maxReplicas: capacity?.maxReplicas };
}

function toPlannerPartition({ topic, partition, replicas, bytes = 0, moving, pinned, leaderRacks }: LayoutPartition) {
  return { topic, partition, replicas: replicas as readonly BrokerId[], bytes, fixed: moving, pinned, leaderRacks };
}

function checkBrokers(wanted: readonly number[], known: readonly BrokerInfo[]): void {
  for (const id of wanted) {
    const broker = known.find(({ brokerId }) => brokerId === id);
    if (broker === undefined) throw unknownBroker(id, known);
    if (!broker.alive) throw new FlotillaError('INVALID_REQUEST', `Broker ${id} is down. Start it first, or leave it out.`);
    if (broker.dedicatedController) throw new FlotillaError('INVALID_REQUEST', `Broker ${id} is a dedicated controller. Leave it out.`);
  }
}

interface BrokerLoad {
  readonly replicas: number;
  readonly leaders: number;
  readonly bytes: number;
}

/** Returns each broker's load before and after the moves. */
export function brokerLoads(
  { brokers, partitions }: Layout,
  moves: readonly { topic: string; partition: number; target: readonly number[] }[],
) {
  const targets = new Map<string, readonly number[]>(moves.map((move) => [nameOf(move), move.target]));
  const loadOf = (id: number, replicasOf: (partition: LayoutPartition) => readonly number[]): BrokerLoad => {
    const held = partitions.filter((each) => replicasOf(each).includes(id));
    const leaders = held.filter((each) => replicasOf(each)[0] === id).length;
    return { replicas: held.length, leaders, bytes: held.reduce((sum, { bytes = 0 }) => sum + bytes, 0) };
  };
  return brokers.map((broker) => ({
    id: broker.brokerId,
    rack: broker.rack,
    machine: broker.machine,
    eligible: isEligible(broker),
    before: loadOf(broker.brokerId, ({ replicas }) => replicas),
    after: loadOf(broker.brokerId, (each) => targets.get(nameOf(each)) ?? each.replicas),
  }));
}

/**
 * Whether a pinned partition (one whose brokers an operator chose) stays pinned after a move of `cluster balance`. The pin ends if the
 * planner has chosen other brokers. It stays if only the preferred leader changes.
 */
export function keepsPin(move: {
  readonly pinned?: boolean;
  readonly replicas: readonly number[];
  readonly target: readonly number[];
}): boolean {
  return move.pinned === true && move.target.every((brokerId) => move.replicas.includes(brokerId));
}
