/**
 * The interface to the cluster that a link copies from (its source). src/kafka/client implements it with Kafka's protocol.
 *
 * Every call ends within a bounded time, and when its signal aborts. If it fails as a whole, it rejects with LINK_SOURCE_FAILED. The
 * message names the address, says what to do, and never holds a secret. Nothing here retries, except that a call for any broker tries the
 * others.
 */
import type { FlotillaError } from '../../../base/errors.ts';
import type { Acl } from '../../../security/acl.ts';

/**
 * Creates the client for a link's source, which connects at its first call. `settings` are the link's keys that config/links.ts does not
 * interpret: the address, TLS and the login.
 * @throws INVALID_CONFIG.
 */
export type OpenSource = (link: string, settings: ReadonlyMap<string, string>) => Promise<LinkSource>;

/** A client for the cluster that a link copies from (its source). */
export interface LinkSource {
  /** Lists all topics that the link's user may see. A broker's id can be used in the other calls once this has listed it. */
  metadata(signal: AbortSignal): Promise<SourceMetadata>;
  /** Makes the next call of {@link metadata} ask another broker, because the last one may have old metadata. */
  rotateBroker(): void;
  /** Opens a fetcher for one broker, with its own connection and fetch session. */
  openFetcher(broker: number): SourceFetcher;
  /** Asks a leader for the ends of its logs. The results are in the order of the partitions. */
  offsets(broker: number, partitions: readonly SourcePartition[], which: LogBound, signal: AbortSignal): Promise<ItemOutcome<number>[]>;
  /** Kafka's OffsetForLeaderEpoch. A result is undefined if the source is too old to tell a client. */
  epochEnds(broker: number, epochs: readonly EpochQuery[], signal: AbortSignal): Promise<ItemOutcome<EpochEnd | undefined>[]>;
  /** All settings in effect, also the defaults. The results are in the order of the topics. */
  topicConfigs(topics: readonly string[], signal: AbortSignal): Promise<ItemOutcome<readonly SourceSetting[]>[]>;
  /** Lists the source's ACLs. Resolves with undefined if the source has no authorizer. */
  acls(signal: AbortSignal): Promise<readonly Acl[] | undefined>;
  /** The names of the users with SCRAM passwords. Empty if the source is too old to list them. */
  users(signal: AbortSignal): Promise<readonly string[]>;
  /** The users, client ids and addresses that have quotas, as `user=alice`. Empty if the source is too old to list them. */
  quotaEntities(signal: AbortSignal): Promise<readonly string[]>;
  /** The settings in effect at one broker, also the defaults. */
  brokerConfigs(signal: AbortSignal): Promise<ItemOutcome<readonly SourceSetting[]>>;
  /** The ids of the producers whose open transactions the link's user may describe. Empty if the source is too old to list them. */
  transactionProducers(signal: AbortSignal): Promise<readonly number[]>;
  /** Asks every broker for its groups, of all kinds. */
  groups(signal: AbortSignal): Promise<SourceGroups>;
  /**
   * The committed offsets of groups, in their order. A group that does not exist has none. With `requireStable`, an offset that an open
   * transaction may replace has the error UNSTABLE_OFFSET_COMMIT.
   */
  groupOffsets(groups: readonly GroupQuery[], requireStable: boolean, signal: AbortSignal): Promise<ItemOutcome<readonly SourceOffset[]>[]>;
  /** The start offsets of share groups, in their order. */
  shareStarts(groups: readonly SourceGroup[], signal: AbortSignal): Promise<ItemOutcome<readonly ShareStart[]>[]>;
  /**
   * Makes a call that only a Flotilla source supports. It sends an encoded SourceCall (link.proto), and resolves with the encoded
   * SourceAnswer. If `broker` is undefined, any broker answers.
   */
  call(broker: number | undefined, request: Uint8Array, signal: AbortSignal): Promise<Uint8Array>;
  /** Fails the calls in flight with CLOSED, and closes the fetchers. */
  close(): void;
}

/** The result for one item of a request, or its error. The error keeps Kafka's code if Flotilla knows that code. */
export type ItemOutcome<T> = T | FlotillaError;

export interface SourceMetadata {
  readonly clusterId: string;
  /** True for a Flotilla that answers {@link LinkSource.call}. */
  readonly isFlotilla: boolean;
  readonly brokers: readonly number[];
  /** The broker that gave this answer. Undefined if it was reached at an address that it does not advertise. */
  readonly answeredBy: number | undefined;
  /** By name, without Kafka's internal topics. */
  readonly topics: ReadonlyMap<string, SourceTopic>;
}

export interface SourceTopic {
  readonly name: string;
  /** 32 hex digits. Empty before Kafka 2.8. */
  readonly topicId: string;
  /** Indexed by partition number. `leader` is -1 if there is none, and `replicas` is the number of replicas. */
  readonly partitions: readonly { readonly leader: number; readonly leaderEpoch: number; readonly replicas: number }[];
}

export interface SourcePartition {
  readonly topic: string;
  readonly topicId: string;
  readonly partition: number;
  /** The leader epoch that the caller expects. A leader with another epoch refuses the request. -1 means unknown, and always passes. */
  readonly leaderEpoch: number;
}

/** The log start offset, the high watermark, or the last stable offset. */
export type LogBound = 'start' | 'end' | 'stable';

/** Asks where a leader epoch ends in a partition of the source. */
export interface EpochQuery extends SourcePartition {
  readonly epoch: number;
}

/**
 * The answer to OffsetForLeaderEpoch: the newest leader epoch that is not above the requested one, and the offset at which it ends. Both
 * are -1 if the requested epoch is newer than the leader's.
 */
export interface EpochEnd {
  readonly epoch: number;
  readonly endOffset: number;
}

export interface SourceSetting {
  readonly key: string;
  readonly value: string;
  /** Whether the setting is set on the topic itself, instead of being a default. */
  readonly isOwn: boolean;
}

export interface SourceGroups {
  readonly groups: readonly SourceGroup[];
  /** Why some groups may be missing, such as a broker that does not answer. */
  readonly failure: FlotillaError | undefined;
  /** True if the link's user may not describe the cluster. The source then lists only the groups that it may describe. */
  readonly isFiltered: boolean;
}

/** A group of the source whose offsets are asked for. */
export interface GroupQuery {
  readonly groupId: string;
  /** The broker that listed the group. If undefined, the coordinator is looked up. */
  readonly coordinator?: number | undefined;
}

/** A group that the link's source has listed, with the broker that coordinates it. */
export interface SourceGroup extends GroupQuery {
  readonly coordinator: number;
  /** Such as `consumer`, `streams`, `share` or `connect`. Empty if the group has only ever had offsets. */
  readonly protocolType: string;
  readonly hasMembers: boolean;
}

/** A group's committed offset for one partition at the link's source, or the error for that partition. */
export interface SourceOffset {
  readonly topic: string;
  readonly partition: number;
  readonly offset: ItemOutcome<number>;
  readonly metadata: string;
}

/** A share group has finished all records of the partition below the offset. */
export interface ShareStart {
  readonly topic: string;
  readonly partition: number;
  readonly offset: number;
  /** Whether the group has finished all later records too. Kafka's start offset can stay behind the last acknowledged records. */
  readonly isDrained: boolean;
}

export interface SourceFetcher {
  /** How many connections it has opened. If this changes during a fetch, another process with another log may have answered. */
  readonly connections: number;
  /**
   * Fetches from the leader with read_uncommitted, and resolves as soon as there is one byte. Only one call may be in flight.
   *
   * It uses a fetch session, so it sends only the positions that have changed, and rotates which partition comes first. The result has an
   * element for every position. If the response leaves a partition out, its last known bounds are repeated.
   */
  fetch<P extends FetchPosition>(positions: readonly P[], limits: FetchLimits, signal: AbortSignal): Promise<FetchedPartition<P>[]>;
  close(): void;
}

export interface FetchPosition extends SourcePartition {
  readonly offset: number;
  /** A lower size limit for this partition than that of the whole fetch. */
  readonly maxBytes?: number | undefined;
}

export interface FetchLimits {
  /** The size limit, both for the whole response and for each partition. The first batch may exceed it. */
  readonly maxBytes: number;
  readonly maxWaitMs: number;
}

export interface FetchedPartition<P = FetchPosition> {
  readonly position: P;
  /** If set, the other fields have no meaning. MESSAGE_TOO_LARGE means that the next batch cannot be fetched. */
  readonly error: FlotillaError | undefined;
  readonly logStartOffset: number;
  readonly highWatermark: number;
  /** The record batches, which the caller owns. The first batch may begin before the requested offset, and the last may be cut off. */
  readonly records: Uint8Array;
}
