/** The final check of `--racks`: once the faults have ended, the balancer reaches a good placement, and then leaves it alone. */
import { setTimeout } from 'node:timers/promises';
import { messageOf } from '../../src/base/errors.ts';
import type { Admin, ClusterDescription } from '../../src/client/index.ts';
import { RACKS, rackOf, SETTLE_MS } from './racks.ts';
import { recovers } from './workloads/recovery.ts';

const CONVERGES_WITHIN_MS = 90_000;
const QUIET_MS = 10_000;
const POLL_INTERVAL_MS = 250;
const CALL = { timeoutMs: 5_000 };

type Placement = Pick<ClusterDescription, 'topics'>;

export interface Convergence {
  readonly failures: readonly string[];
  readonly summary: readonly string[];
}

/** `brokers` are the ids of the brokers that run. */
export async function checkConvergence(admin: Admin, brokers: readonly number[]): Promise<Convergence> {
  const begunMs = performance.now();
  // Until the last broker that returned has settled, the balancer may call a placement balanced that it will still change.
  await setTimeout(2 * SETTLE_MS);
  const unfinished = async () => {
    await setTimeout(POLL_INTERVAL_MS);
    return unfinishedWork(admin, brokers).catch((error: unknown) => [messageOf(error)]);
  };
  const failures = await recovers('the balancer has not converged', unfinished, CONVERGES_WITHIN_MS);
  if (failures.length > 0) return { failures, summary: [] };
  const seconds = ((performance.now() - begunMs) / 1000).toFixed(1);
  const converged = await admin.describeCluster(CALL);
  const counts = brokers.map((id) => `${replicaCount(converged, id)} on ${id}`).join(', ');
  const summary = [`the balancer has converged after ${seconds} s, with these replicas: ${counts}`];
  for (const endMs = performance.now() + QUIET_MS; performance.now() < endMs; await setTimeout(POLL_INTERVAL_MS)) {
    const changes = [...(await unfinishedWork(admin, brokers)), ...movesBetween(converged, await admin.describeCluster(CALL))];
    if (changes.length > 0) return { failures: [`the balancer has not stopped after it converged: ${changes.join(', ')}`], summary };
  }
  return { failures: [], summary };
}

async function unfinishedWork(admin: Admin, brokers: readonly number[]): Promise<string[]> {
  const status = await admin.balancerStatus(CALL);
  const moving = await admin.listReassignments([], CALL);
  return [
    ...(status.state === 'balanced' ? [] : [`its status is ${JSON.stringify(status)}`]),
    ...moving.map(({ topic, partition }) => `${topic}/${partition} is moving`),
    ...placementFlaws(await admin.describeCluster(CALL), brokers),
  ];
}

/** Judges a placement by the racks that the test gave the brokers, and not by what the cluster says about it. */
export function placementFlaws(placement: Placement, brokers: readonly number[]): string[] {
  const flaws = brokers.filter((id) => replicaCount(placement, id) === 0).map((id) => `broker ${id} has no replica`);
  for (const [name, replicas] of replicasByPartition(placement)) {
    const racks = new Set(replicas.filter((id) => brokers.includes(id)).map(rackOf));
    if (racks.size < Math.min(replicas.length, RACKS.length)) flaws.push(`${name} on ${replicas.join(' ')} is in too few racks`);
  }
  return flaws;
}

/** A change of the preferred leader only reorders the replicas, and is not a move. */
export function movesBetween(before: Placement, after: Placement): string[] {
  const now = replicasByPartition(after);
  return [...replicasByPartition(before)].flatMap(([name, replicas]) => {
    const from = replicas.join(' ');
    const to = now.get(name)?.join(' ') ?? from;
    return from === to ? [] : [`${name} has moved from ${from} to ${to}`];
  });
}

/** Returns the sorted brokers of each partition, by TOPIC/PARTITION. */
function replicasByPartition({ topics }: Placement): Map<string, readonly number[]> {
  const entries = topics.flatMap(({ name, partitions }) =>
    partitions.map(({ partition, replicas }) => [`${name}/${partition}`, replicas.toSorted((a, b) => a - b)] as const),
  );
  return new Map(entries);
}

function replicaCount(placement: Placement, brokerId: number): number {
  return [...replicasByPartition(placement).values()].filter((replicas) => replicas.includes(brokerId)).length;
}
