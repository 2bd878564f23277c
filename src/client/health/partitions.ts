/** Combines the brokers' reports to find each partition's leader and its missing replicas. */
import { FlotillaError } from '../../base/errors.ts';
import { METADATA_TOPIC_ID } from '../../base/ids.ts';
import { UnreachableBrokerError } from '../cluster/reachability.ts';
import type { BrokerReport, BrokerReportResult, ClusterReport, ReplicaReport } from './reports.ts';

/**
 * The condition of a partition.
 *
 * - `healthy`: it has a leader, and all replicas are in sync.
 * - `under-replicated`: at least one replica is not in sync.
 * - `refusing`: fewer replicas are in sync than min.insync.replicas requires.
 * - `unknown`: according to other brokers, its leader is a broker that did not respond.
 * - `leaderless`: it has no leader, but enough replicas to elect one.
 * - `offline`: too few replicas are available to elect a leader.
 */
export type PartitionStatus = 'healthy' | 'under-replicated' | 'refusing' | 'unknown' | 'leaderless' | 'offline';

/** The number of partitions in each {@link PartitionStatus}, and in all. */
export type PartitionCounts = Readonly<Record<PartitionStatus | 'total', number>>;

export interface PartitionHealth {
  /** The Raft group, as TOPIC/PARTITION or `metadata`. */
  readonly group: string;
  readonly condition: PartitionStatus;
  /** The leader's broker id, or 0 if none is known. */
  readonly leader: number;
  /** Broker ids, the preferred leader first. */
  readonly replicas: readonly number[];
  /** The brokers whose replica the leader reports as out of sync. Without a leader, the brokers whose replica is not participating. */
  readonly missing: readonly number[];
  /** min.insync.replicas, if the partition has fewer replicas than that. It then rejects records even if all are in sync. */
  readonly unreachableMinInsync?: number | undefined;
}

/** The health reports of the brokers that responded, by broker id. */
export type Reports = ReadonlyMap<number, BrokerReport>;

/** Returns the reports of the brokers that responded. */
export function reportsOf({ brokers }: ClusterReport): Reports {
  return new Map(
    brokers.flatMap(({ brokerId, report: reported }) => (reported instanceof FlotillaError ? [] : [[brokerId, reported] as const])),
  );
}

/** Returns the health of the metadata log's group, or undefined if no broker reports its voters. */
export function metadataHealth(reports: Reports): PartitionHealth | undefined {
  const voters = [...reports.values()].find(({ controllers }) => controllers.length > 0)?.controllers;
  return voters && healthOf('metadata', METADATA_TOPIC_ID, 0, voters, reports);
}

export function* partitionHealths({ topics, brokers }: ClusterReport, reports: Reports): Generator<PartitionHealth> {
  // Find the brokers that run but advertise an address that this client cannot reach. Their partitions do have leaders.
  const isOutOfReach = ({ alive, report: reported }: BrokerReportResult) => alive && reported instanceof UnreachableBrokerError;
  const outOfReach = new Set(brokers.filter(isOutOfReach).map(({ brokerId }) => brokerId));
  for (const { topicId, name, partitions } of topics) {
    for (const { partition, replicas, leader } of partitions) {
      const health = healthOf(`${name}/${partition}`, topicId, partition, replicas, reports);
      yield health.leader === 0 && outOfReach.has(leader) ? { ...health, condition: 'unknown', leader } : health;
    }
  }
}

function healthOf(group: string, topicId: string, partition: number, replicas: readonly number[], reports: Reports): PartitionHealth {
  const reported = new Map<number, ReplicaReport>();
  // Look at all brokers, because a member that the metadata does not list yet can be the leader.
  for (const [brokerId, { replicas: all }] of reports) {
    const replica = all.get(topicId)?.get(partition);
    if (replica !== undefined) reported.set(brokerId, replica);
  }
  const leader = leaderOf(reported);
  const own = reported.get(leader);
  if (own !== undefined) {
    const condition = own.refusesRecords ? 'refusing' : own.lagging.length > 0 ? 'under-replicated' : 'healthy';
    return { group, condition, leader, replicas, missing: own.lagging, unreachableMinInsync: own.unreachableMinInsync };
  }
  const missing = replicas.filter((brokerId) => !reported.has(brokerId));
  if (leader !== 0) return { group, condition: 'unknown', leader, replicas, missing };
  const there = replicas.length - missing.length;
  const condition = there < Math.floor(replicas.length / 2) + 1 ? 'offline' : 'leaderless';
  return { group, condition, leader: 0, replicas, missing };
}

/**
 * Returns the broker that reports itself as leader. If two do, the one with more followers wins, because the other was deposed and does not
 * know it yet. If none does, returns the silent broker that the replicas follow, or 0.
 */
function leaderOf(reported: ReadonlyMap<number, ReplicaReport>): number {
  const votes = new Map<number, number>();
  for (const { leader } of reported.values()) votes.set(leader, (votes.get(leader) ?? 0) + 1);
  let best = 0;
  let most = 0;
  for (const [candidate, count] of votes) {
    const report = reported.get(candidate);
    // Skip a broker that responded but does not claim leadership. It has not taken over yet, or has stepped down.
    if (candidate === 0 || (report !== undefined && report.leader !== candidate)) continue;
    const weight = count + (report === undefined ? 0 : reported.size);
    if (weight > most) {
      best = candidate;
      most = weight;
    }
  }
  return best;
}
