import { expect } from 'vitest';
import type { MetadataDelta, MetadataImage, PartitionImage, TopicImage } from '../../src/metadata/image.ts';
import { emptySecurity } from '../../src/metadata/security.ts';
import { securityText } from './security-examples.ts';

/** A broker that knows only deltas. */
export class Follower {
  readonly #topics = new Map<string, string>();
  readonly #leaders = new Map<string, string>();
  readonly #brokers = new Map<number, string>();
  readonly #lagging = new Map<string, string>();
  readonly #replicas = new Map<string, string>();
  #configs: MetadataImage['brokerConfigs'] = new Map();
  #controllers: MetadataImage['controllers'];
  #security = emptySecurity;

  take(delta: MetadataDelta): void {
    for (const { topicId } of delta.deletedTopics) {
      expect(this.#topics.delete(topicId)).toBe(true);
      for (const map of [this.#leaders, this.#replicas]) for (const key of map.keys()) if (key.startsWith(topicId)) map.delete(key);
    }
    for (const topic of delta.createdTopics) {
      expect(this.#topics.has(topic.topicId)).toBe(false);
      this.#configure(topic);
      for (const partition of topic.partitions) this.#move(topic, partition);
    }
    for (const topic of delta.changedConfigs) {
      expect(this.#topics.has(topic.topicId)).toBe(true);
      this.#configure(topic);
    }
    for (const { topic, partition } of delta.addedPartitions) {
      expect(this.#replicas.has(keyOf(topic, partition))).toBe(false);
      this.#move(topic, partition);
    }
    for (const { topic, partition } of delta.changedReplicas) {
      expect(this.#replicas.has(keyOf(topic, partition))).toBe(true);
      this.#move(topic, partition);
    }
    for (const topic of delta.changedLagging) {
      expect(this.#topics.has(topic.topicId)).toBe(true);
      for (const { partition, lagging = [] } of topic.partitions) this.#lagging.set(`${topic.topicId}-${partition}`, lagging.join());
    }
    for (const { topic, partition } of delta.changedLeaders) {
      if (partition.leaderEpoch === 0) this.#leaders.delete(keyOf(topic, partition));
      else this.#leaders.set(keyOf(topic, partition), `${partition.leader} ${partition.leaderEpoch}`);
    }
    for (const brokerId of delta.removedBrokers) expect(this.#brokers.delete(brokerId)).toBe(true);
    for (const { listeners, ...rest } of delta.changedBrokers) this.#brokers.set(rest.brokerId, JSON.stringify([...listeners, rest]));
    if (delta.changedBrokerConfigs) this.#configs = delta.image.brokerConfigs;
    if (delta.changedControllers) this.#controllers = delta.image.controllers;
    if (delta.changedSecurity) this.#security = delta.image.security;
  }

  /** Returns the state of only those partitions that `image` has, because no delta removes a single partition. */
  stateAt(image: MetadataImage) {
    const partitions = new Set([...image.topics.values()].flatMap((topic) => topic.partitions.map((partition) => keyOf(topic, partition))));
    const sorted = (map: ReadonlyMap<string, string>) => [...map].filter(([key]) => partitions.has(key)).sort();
    return {
      topics: [...this.#topics].sort(),
      leaders: sorted(this.#leaders),
      brokers: [...this.#brokers].sort(),
      replicas: sorted(this.#replicas),
      lagging: sorted(this.#lagging),
      configs: [...this.#configs].map(([brokerId, configs]) => [brokerId ?? 0, [...configs].sort()]).sort(),
      controllers: this.#controllers,
      security: securityText(this.#security),
    };
  }

  #configure({ topicId, configs }: TopicImage): void {
    this.#topics.set(topicId, JSON.stringify([...configs].sort()));
  }

  #move(topic: TopicImage, { leader: _leader, leaderEpoch: _leaderEpoch, lagging = [], ...partition }: PartitionImage): void {
    this.#lagging.set(keyOf(topic, partition), lagging.join());
    this.#replicas.set(keyOf(topic, partition), JSON.stringify(partition, Object.keys(partition).sort().concat(NESTED)));
  }
}

/** The names of a partition's nested fields, in the order in which they are compared. */
const NESTED = [
  ...['replicaId', 'brokerId', 'directoryId', 'leaving', 'term', 'index'],
  ...['endOffset', 'lastTerm', 'leaderEpoch', 'atMs'],
];

function keyOf({ topicId }: TopicImage, { partition }: Pick<PartitionImage, 'partition'>): string {
  return `${topicId}-${partition}`;
}
