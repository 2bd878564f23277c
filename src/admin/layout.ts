/** Reads the placement and size of a cluster's replicas, as input for planning moves. */

import { concurrently } from '../base/concurrently.ts';
import { FlotillaError } from '../base/errors.ts';
import { LEADER_RACKS, parseLeaderRacks } from '../base/leader-racks.ts';
import type { Admin, BrokerCapacity, BrokerInfo, CallOptions } from '../client/index.ts';
import { readBalancerStatus } from './balancer-status.ts';
import { byId } from './brokers.ts';

/** The number of topics whose sizes are requested concurrently. */
const MAX_CONCURRENT_TOPICS = 8;

/** A snapshot of the cluster's brokers, and of where each partition's replicas are. */
export interface Layout {
  readonly brokers: readonly BrokerInfo[];
  /** The brokers' disks and limits. Empty if the balancer's status cannot be read. */
  readonly capacities: readonly BrokerCapacity[];
  readonly partitions: readonly LayoutPartition[];
}

export interface LayoutPartition {
  readonly topic: string;
  readonly topicId: string;
  readonly partition: number;
  /** The brokers that hold the replicas, or the target brokers during a move. The preferred leader is first. */
  readonly replicas: readonly number[];
  readonly moving: boolean;
  /** True if an operator chose its brokers. */
  readonly pinned: boolean;
  /** The racks in which its topic prefers leaders. */
  readonly leaderRacks: readonly string[];
  /** The size of one replica. Undefined if the leader could not be reached. */
  readonly bytes: number | undefined;
  /** The cost of leading the partition (PartitionLoad.leaderWeight). Undefined if it is not known. */
  readonly load: number | undefined;
}

/** The size of a partition, and the cost of leading it (`load`), if known. */
export interface PartitionSize {
  /** The size of one replica. */
  readonly bytes: number;
  readonly load: number | undefined;
}

/** Reads the layout of these topics, or of all topics if `topics` is undefined. */
export async function readLayout(admin: Admin, topics: readonly string[] | undefined, call: CallOptions): Promise<Layout> {
  const [cluster, ongoing, capacities] = await Promise.all([
    admin.describeCluster(call),
    admin.listReassignments([], call),
    readCapacities(admin, call),
  ]);
  const known = new Map(cluster.topics.map((topic) => [topic.name, topic]));
  for (const name of topics ?? []) {
    if (!known.has(name)) throw new FlotillaError('UNKNOWN_TOPIC_OR_PARTITION', `There is no topic '${name}'.`);
  }
  const wanted = topics === undefined ? cluster.topics : cluster.topics.filter(({ name }) => topics.includes(name));
  const targets = new Map(ongoing.map(({ topicId, partition, target }) => [`${topicId}/${partition}`, target]));
  const sizes = await fetchPartitionSizes(
    admin,
    wanted.map(({ name }) => name),
    call,
  );
  const partitions = wanted.flatMap(({ name: topic, topicId, partitions: all, configs }) =>
    all.map(({ partition, replicas, pinned = false }) => {
      const target = targets.get(`${topicId}/${partition}`);
      const { bytes, load } = sizes.get(`${topicId}/${partition}`) ?? { bytes: undefined, load: undefined };
      const leaderRacks = parseLeaderRacks(configs[LEADER_RACKS]);
      return { topic, topicId, partition, replicas: target ?? replicas, moving: target !== undefined, pinned, leaderRacks, bytes, load };
    }),
  );
  return { brokers: byId(cluster.brokers), capacities, partitions };
}

/**
 * Returns the brokers' capacities, or an empty list if they cannot be read. Planning without them is safe, because the controller refuses a
 * move that does not fit.
 */
async function readCapacities(admin: Admin, call: CallOptions): Promise<readonly BrokerCapacity[]> {
  const status = await readBalancerStatus(admin, call);
  return status?.brokers ?? [];
}

/** Returns sizes on disk by `TOPICID/PARTITION`. Partitions whose leader could not be reached are omitted. */
export async function fetchPartitionSizes(
  admin: Admin,
  topics: readonly string[],
  call: CallOptions,
): Promise<ReadonlyMap<string, PartitionSize>> {
  const sizes = new Map<string, PartitionSize>();
  await concurrently(topics, MAX_CONCURRENT_TOPICS, async (name) => {
    try {
      const { topicId, partitions } = await admin.describeTopic(name, call);
      for (const { partition, sizeBytes, tiers, load, error } of partitions) {
        const bytes = tiers?.localBytes ?? sizeBytes;
        if (error === undefined) sizes.set(`${topicId}/${partition}`, { bytes, load: load?.leaderWeight });
      }
    } catch (error) {
      // The topic was deleted in the meantime.
      if (!(error instanceof FlotillaError) || error.code !== 'UNKNOWN_TOPIC_OR_PARTITION') throw error;
    }
  });
  return sizes;
}
