/** Where the replicas of a cluster are and how large they are, as plans of moves need it. */
import { FlotillaError } from '../../base/errors.ts';
import type { CallOptions } from '../cluster/calls.ts';
import type { Admin } from './admin.ts';
import { type BrokerInfo, byId } from './cluster-info.ts';
import { concurrently } from './concurrently.ts';

/** Topics that are asked for their sizes at a time. */
const MAX_CONCURRENT_TOPICS = 8;

export interface Layout {
  readonly brokers: readonly BrokerInfo[];
  readonly partitions: readonly LayoutPartition[];
}

export interface LayoutPartition {
  readonly topic: string;
  readonly topicId: string;
  readonly partition: number;
  /** Where they are, or are on their way to; the preferred leader first. */
  readonly replicas: readonly number[];
  readonly moving: boolean;
  /** Of a replica; undefined: its leader could not be asked. */
  readonly bytes: number | undefined;
  /** What leading it costs (PartitionLoad.leaderWeight); undefined: that is not known. */
  readonly load: number | undefined;
}

export interface PartitionSize {
  /** Of a replica. */
  readonly bytes: number;
  readonly load: number | undefined;
}

/** Of these topics, or of all. */
export async function readLayout(admin: Admin, topics: readonly string[] | undefined, call: CallOptions): Promise<Layout> {
  const [cluster, ongoing] = await Promise.all([admin.describeCluster(call), admin.listReassignments([], call)]);
  const known = new Map(cluster.topics.map((topic) => [topic.name, topic]));
  for (const name of topics ?? []) {
    if (!known.has(name)) throw new FlotillaError('UNKNOWN_TOPIC_OR_PARTITION', `There is no topic '${name}'.`);
  }
  const wanted = topics === undefined ? cluster.topics : cluster.topics.filter(({ name }) => topics.includes(name));
  const targets = new Map(ongoing.map(({ topicId, partition, target }) => [`${topicId}/${partition}`, target]));
  const sizes = await sizesOf(
    admin,
    wanted.map(({ name }) => name),
    call,
  );
  const partitions = wanted.flatMap(({ name: topic, topicId, partitions: all }) =>
    all.map(({ partition, replicas }) => {
      const target = targets.get(`${topicId}/${partition}`);
      const { bytes, load } = sizes.get(`${topicId}/${partition}`) ?? { bytes: undefined, load: undefined };
      return { topic, topicId, partition, replicas: target ?? replicas, moving: target !== undefined, bytes, load };
    }),
  );
  return { brokers: byId(cluster.brokers), partitions };
}

/** By `TOPICID/PARTITION`, of those whose leaders could be asked. */
export async function sizesOf(admin: Admin, topics: readonly string[], call: CallOptions): Promise<ReadonlyMap<string, PartitionSize>> {
  const sizes = new Map<string, PartitionSize>();
  await concurrently(topics, MAX_CONCURRENT_TOPICS, async (name) => {
    try {
      const { topicId, partitions } = await admin.describeTopic(name, call);
      for (const { partition, sizeBytes: bytes, load, error } of partitions) {
        if (error === undefined) sizes.set(`${topicId}/${partition}`, { bytes, load: load?.leaderWeight });
      }
    } catch (error) {
      // Deleted meanwhile.
      if (!(error instanceof FlotillaError) || error.code !== 'UNKNOWN_TOPIC_OR_PARTITION') throw error;
    }
  });
  return sizes;
}
