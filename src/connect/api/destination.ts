/** Access to the worker's own cluster, for a source that replicates topics and groups. Each call needs the rights of the owner. */
import type { RawConfig } from './settings.ts';

/** A topic that a source needs. */
export interface DestinationTopicSpec {
  readonly name: string;
  /** The topic gets at least this many partitions. */
  readonly partitions: number;
  /** The replication factor, if the topic is created. Default: what the connector's `topic.creation.` keys say, or else the cluster's. */
  readonly replicas?: number | undefined;
  /** The topic's settings. Default: none. */
  readonly configs?: RawConfig | undefined;
  /** Settings that the topic gets only if it has no value of its own for them. Default: none. */
  readonly defaults?: RawConfig;
}

/** An offset in a partition. */
export interface Position {
  readonly topic: string;
  readonly partition: number;
  readonly offset: number;
}

/** The position at which to resume reading a topic. It can be stored in a source's offset. */
export type TopicCursor = {
  /** The id of the topic that the offsets belong to. A topic that is created again has another id, and is read from its start. */
  readonly topicId: string;
  /** The next offset to read, indexed by partition. */
  readonly offsets: readonly number[];
};

export interface TopicPage {
  readonly records: readonly (Position & { readonly key: Uint8Array | null; readonly value: Uint8Array | null })[];
  /** The position after these records. Pass it to the next `read`. */
  readonly cursor: TopicCursor;
}

/** A source's access to the worker's own cluster, for replicating topics and groups. Calls use the rights of the connector's owner. */
export interface Destination {
  /** The cluster's id, as 32 hex digits. */
  readonly clusterId: string | undefined;
  /**
   * Creates the topic, or changes what differs. Returns the cluster's reason for each setting that it refuses, by key.
   * @throws FlotillaError TOPIC_AUTHORIZATION_FAILED, INVALID_TOPIC_EXCEPTION, INVALID_REPLICATION_FACTOR
   */
  ensureTopic(spec: DestinationTopicSpec): Promise<RawConfig>;
  /**
   * Moves a consumer group's offsets forwards, and never backwards. Returns false and changes nothing if the group has members.
   * @throws FlotillaError GROUP_AUTHORIZATION_FAILED, TOPIC_AUTHORIZATION_FAILED
   */
  advanceGroup(group: string, offsets: readonly Position[]): Promise<boolean>;
  /**
   * Returns the next committed records of a small topic, such as one with signals: at most 100, and without waiting for any. Without a
   * cursor, it begins at the start. Returns undefined if the topic does not exist.
   * @throws FlotillaError TOPIC_AUTHORIZATION_FAILED
   */
  read(topic: string, cursor?: TopicCursor): Promise<TopicPage | undefined>;
}
