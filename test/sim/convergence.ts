/** Checks for after all faults are healed: every replica of a group exists and has the same data. */
import { type BrokerId, encodeGroupKey, formatGroupKey, type GroupKey, METADATA_GROUP } from '../../src/base/ids.ts';
import type { Broker } from '../../src/broker/broker.ts';
import { membersOf } from '../../src/entry/configuration.ts';
import { type MetadataImage, namedReplicas } from '../../src/metadata/image.ts';
import type { Replica } from '../../src/raft/types.ts';
import { newestMetadata } from '../../src/testing/settled.ts';
import type { SimCluster } from '../../src/testing/world/cluster.ts';
import { Violation } from './invariants.ts';

const PAGE_BYTES = 1 << 20;

/** Whether all replicas of each group have the same commit index, and each group has all its replicas, or none if it was deleted. */
export function converged(cluster: SimCluster): boolean {
  const commits = new Map<GroupKey, number>();
  const missing = new Map<GroupKey, number>();
  for (const { broker } of cluster.machines) {
    for (const { group, commitIndex, log, configuration } of broker?.replicas ?? []) {
      const other = commits.get(group);
      if (log.lastIndex !== commitIndex || (other !== undefined && other !== commitIndex)) return false;
      commits.set(group, commitIndex);
      missing.set(group, (missing.get(group) ?? configuration.voters.length) - 1);
    }
  }
  return commits.size > 0 && [...missing.values()].every((count) => count === 0);
}

/**
 * Whether every member in the newest configuration of each group that the controller knows is open and participating. `without` is a broker
 * that may be offline. `leastVoters` is the minimum per group (three voters tolerate one failure).
 */
export function allIntact(
  cluster: SimCluster,
  { without, leastVoters = 1 }: { readonly without?: number; readonly leastVoters?: number } = {},
): boolean {
  const open = new Set<string>();
  const newest = new Map<GroupKey, Replica>();
  let controller: Broker | undefined;
  for (const { id, broker } of cluster.machines) {
    if (id === without) continue;
    if (broker === undefined || !cluster.isUp(id)) return false;
    for (const replica of broker.replicas) {
      const { group, replicaId, leadership, configurationIndex, onProbation, quarantined } = replica;
      if (group === METADATA_GROUP && leadership.ready) controller = broker;
      if (!onProbation && quarantined === undefined) open.add(`${group}/${replicaId}`);
      if ((newest.get(group)?.configurationIndex ?? -1) < configurationIndex) newest.set(group, replica);
    }
  }
  const isWhole = (group: GroupKey) => {
    const configuration = newest.get(group)?.configuration;
    return (
      configuration?.outgoing.length === 0 &&
      configuration.voters.length >= leastVoters &&
      membersOf(configuration).every(({ replicaId, brokerId }) => brokerId === without || open.has(`${group}/${replicaId}`))
    );
  };
  const topics = [...(controller?.metadata?.topics.values() ?? [])];
  // Until an empty disk is registered, new replicas are placed on the lost one (seed 300102).
  const isRegistered = ({ id, directoryId }: SimCluster['machines'][number]) => {
    const registered = controller?.metadata?.brokers.get(id as BrokerId)?.directoryId;
    return id === without || registered === undefined || registered === directoryId;
  };
  return (
    controller !== undefined &&
    cluster.machines.every(isRegistered) &&
    isWhole(METADATA_GROUP) &&
    topics.every(({ topicId, partitions }) =>
      partitions.every(
        ({ partition, groupGeneration, target }) =>
          target === undefined && isWhole(encodeGroupKey({ topicId, partition, groupGeneration })),
      ),
    )
  );
}

/** Whether draining and leaving brokers lead no partition that another broker could lead. */
export function drainedLeadNothing(cluster: SimCluster): boolean {
  const image = newestMetadata(cluster);
  if (image === undefined) return false;
  const isActive = ({ brokerId }: { readonly brokerId: BrokerId }) => image.brokers.get(brokerId)?.state === 'active';
  return cluster.machines.every(({ id, broker }) =>
    [...(broker?.replicas ?? [])].every(
      ({ leadership, configuration }) =>
        leadership.role !== 'leader' || isActive({ brokerId: id as BrokerId }) || !configuration.voters.some(isActive),
    ),
  );
}

/** Checks that nothing refers to a removed disk. Returns the checked image. Skips the check if that is still `seen`. */
export function checkRemoved(cluster: SimCluster, seen: MetadataImage | undefined): MetadataImage | undefined {
  const image = newestMetadata(cluster);
  if (image === undefined || image === seen || image.removedDirectories.size === 0) return image;
  for (const { name, partitions } of image.topics.values()) {
    for (const partition of partitions) {
      const gone = namedReplicas(partition).find(({ directoryId }) => image.removedDirectories.has(directoryId));
      if (gone !== undefined) throw new Violation(`${name}-${partition.partition} names a disk that has left with broker ${gone.brokerId}`);
    }
  }
  return image;
}

/** Whether all brokers serve. */
export function allInService(cluster: SimCluster): boolean {
  const image = newestMetadata(cluster);
  if (image === undefined || !cluster.machines.every(({ id }) => cluster.isUp(id))) return false;
  return cluster.machines.every(({ id }) => image.brokers.get(id as BrokerId)?.state === 'active');
}

/** Checks that all replicas have the same committed entries, by chain hash, and the same start offset. */
export async function compareLogs(cluster: SimCluster): Promise<void> {
  const chains = new Map<string, string>();
  compareStarts(cluster);
  for (const { id, broker } of cluster.machines) {
    for (const { group, log } of broker?.replicas ?? []) {
      for (let next = log.firstReplicableIndex; next <= log.lastIndex;) {
        const page = await log.readEntries(next, PAGE_BYTES).catch((error: unknown) => {
          // Retention and compaction keep running during the comparison.
          if (next >= log.firstReplicableIndex) throw error;
        });
        if (page === undefined) {
          next = log.firstReplicableIndex;
          continue;
        }
        for (const { index, term, chainHigh, chainLow, nextOffset } of page) {
          if (index !== next++) throw new Violation(`${formatGroupKey(group)} on broker ${id}: entry ${index} where ${next - 1} belongs`);
          const place = `${group}@${index}`;
          const identity = `${term}/${nextOffset}/${chainHigh}.${chainLow}`;
          const other = chains.get(place);
          if (other === undefined) chains.set(place, identity);
          else if (other !== identity) {
            throw new Violation(`${formatGroupKey(group)} on broker ${id}: entry ${index} is ${identity}, elsewhere ${other}`);
          }
        }
        if (page.length === 0) throw new Violation(`${formatGroupKey(group)} on broker ${id}: no entry ${next} of ${log.lastIndex}`);
      }
    }
  }
}

/** Compares at a single instant, because retention keeps running. */
function compareStarts(cluster: SimCluster): void {
  const starts = new Map<GroupKey, number>();
  for (const { id, broker } of cluster.machines) {
    for (const { group, log } of broker?.replicas ?? []) {
      const start = starts.get(group) ?? log.logStartOffset;
      starts.set(group, start);
      if (log.logStartOffset === start) continue;
      throw new Violation(`${formatGroupKey(group)} on broker ${id} starts at offset ${log.logStartOffset}, elsewhere at ${start}`);
    }
  }
}

/** Describes the state of each replica, for failure messages. */
export function describe(cluster: SimCluster): string {
  const lines: string[] = [];
  for (const { id, broker } of cluster.machines) {
    lines.push(`broker ${id}: ${cluster.isUp(id) ? 'up' : 'down'}`);
    for (const { group, commitIndex, lastIndex, durableIndex, leadership } of broker?.replicas ?? []) {
      const { role, term, ready, leader } = leadership;
      lines.push(
        `  ${formatGroupKey(group)}: ${role}${ready ? ' (ready)' : ''} term ${term} leader ${leader?.brokerId} commit ${commitIndex} durable ${durableIndex} last ${lastIndex}`,
      );
    }
  }
  return lines.join('\n');
}
