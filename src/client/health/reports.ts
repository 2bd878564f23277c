/** The brokers' reports on themselves and their replicas, which are the input of a health assessment (health.ts). */

import type { ConnectionUsage } from '../../base/connection-usage.ts';
import type { FlotillaError } from '../../base/errors.ts';
import type { BalancerReport } from '../../contracts/balancer-status.ts';
import type { LinkProblem } from '../../contracts/link-health.ts';
import type { StoreReport } from '../../contracts/tiers.ts';
import type { PartitionRecovery } from '../../gen/flotilla/v1/admin_pb.ts';
import type { TransactionDescription } from '../admin/transactions.ts';
import type { PartitionLoad } from './partition-load.ts';

/**
 * A replica's problem.
 *
 * - `opening`: it is not open yet.
 * - `failed`: it could not be opened.
 * - `quarantined`, `on-probation`: it is open, but does not count toward a majority.
 * - `damaged`: part of it is corrupt and is being repaired.
 */
export type ReplicaTroubleKind = 'opening' | 'failed' | 'quarantined' | 'damaged' | 'on-probation';

/** One broker's report on itself. */
export interface BrokerReport {
  /** The version of the broker's package. */
  readonly release: string;
  /** Increases with each start of the broker's process. */
  readonly incarnation: number;
  /** The range of feature levels that the broker supports. */
  readonly features: { readonly min: number; readonly max: number };
  /** The finalized feature level, as this broker knows it. */
  readonly featureLevel: number;
  /** Undefined until the broker has measured its disk. */
  readonly disk: DiskReport | undefined;
  readonly scrub: { readonly running: boolean; readonly segments: number; readonly segmentsDone: number } | undefined;
  /** The active controller's broker id, or 0 if none is known. */
  readonly controllerId: number;
  /** The broker ids of the metadata quorum. */
  readonly controllers: readonly number[];
  /** The broker from which the metadata quorum was recovered after losing its majority, as long as it is the only controller. */
  readonly quorumRecoveredOn?: number | undefined;
  readonly metadataIndex: number;
  /** How many milliseconds the broker's wall clock is ahead of this client's, accurate to the duration of the call. */
  readonly clockAheadMs: number;
  /** All registered brokers that this broker knows. */
  readonly brokers: readonly { readonly brokerId: number; readonly alive: boolean; readonly state: string }[];
  /** The reasons why the broker is not ready. Empty if it is ready. */
  readonly notReady: readonly string[];
  /** The broker's replicas that participate in their groups, by topic id and then by partition. Empty if replicas were not requested. */
  readonly replicas: ReadonlyMap<string, ReadonlyMap<number, ReplicaReport>>;
  /** The min.insync.replicas of the topics in `replicas`, by topic id. */
  readonly minInsyncReplicas: ReadonlyMap<string, number>;
  /** The produce traffic of the partitions that the broker leads, by topic id. Empty if replicas were not requested. */
  readonly loads: ReadonlyMap<string, TopicLoad>;
  /** The problems of the broker's replicas. The Health call returns the first 1,000 of each kind, and `troubleCount` has the total. */
  readonly troubles: readonly ReplicaTrouble[];
  readonly troubleCount: number;
  /** How many replica problems of each kind did not fit in `troubles`. */
  readonly unlistedTroubles: readonly { readonly kind: ReplicaTroubleKind; readonly count: number }[];
  /** Problems of internal topics and of ACLs. Several brokers may report the same one. */
  readonly flaws: readonly { readonly kind: string; readonly detail: string }[];
  /** What limits the broker, if it is holding clients back: `loop`, `disk`, `replication` or `memory`. */
  readonly limitedBy?: string | undefined;
  /** The names of the listeners that other machines can reach and that lack TLS or a login. */
  readonly exposedListeners: readonly string[];
  /** How much of each connection limit the clients of each listener use. */
  readonly connectionLimits: readonly ConnectionUsage[];
  /** The certificates that the listeners currently use, and the authorities that they trust. */
  readonly certificates: readonly CertificateReport[];
  /**
   * The partitions that the broker leads and that have an open transaction, oldest first, at most 1,000. Empty if replicas were not
   * requested.
   */
  readonly heldPartitions: readonly HeldPartitionReport[];
  /**
   * The state of the object store for tiered storage and backups. Undefined if the broker has no store and needs none, or if replicas were
   * not requested.
   */
  readonly store?: StoreReport | undefined;
  /** The problems of cluster links, and of the mirror partitions that the broker leads. Empty if replicas were not requested. */
  readonly linkProblems: readonly LinkProblem[];
  /** The state of the balancer, which moves replicas between brokers. Only the active controller reports it. */
  readonly balancer?: BalancerReport | undefined;
}

/** A partition in which an open transaction blocks `read_committed` readers. */
export interface HeldPartitionReport {
  /** The partition, as TOPIC/PARTITION. */
  readonly group: string;
  /** The producer of the partition's oldest open transaction. */
  readonly producerId: number;
  readonly ageMs: number;
  /** The number of offsets from the last stable offset to the high watermark. */
  readonly recordsBehind: number;
}

export interface CertificateReport {
  readonly subject: string;
  /** Milliseconds until the certificate expires, by the broker's clock. Negative if it has expired. */
  readonly leftMs: number;
  readonly isAuthority: boolean;
  /**
   * Who depends on the certificate. `listener`: it is the broker's own, or an authority in its chain. `clients`: it is a trusted authority
   * that may have issued client certificates. `nobody`: it is neither.
   */
  readonly neededBy: string;
  /** If the certificate's files were replaced on disk but the broker could not use the new ones, this says why. Otherwise undefined. */
  readonly problem: string | undefined;
}

/** The produce traffic of one topic at one broker, as per-second averages over about the last minute. */
export interface TopicLoad {
  readonly producedBytes: number;
  readonly producedRecords: number;
  /** The three partitions with the most produce traffic. */
  readonly busiest: readonly (PartitionLoad & { readonly partition: number })[];
}

export interface DiskReport {
  readonly freeBytes: number;
  readonly totalBytes: number;
  /** The broker rejects records when less than this is free. */
  readonly watermarkBytes: number;
  /** Whether the disk has `ample` free space, is `low` on it so that the broker rejects records, or has `none` left. */
  readonly room: 'ample' | 'low' | 'none';
}

/** What one broker reports about its replica of one partition. */
export interface ReplicaReport {
  /** The leader's broker id, as the replica knows it, or 0 if it knows none. A broker reports itself only once it serves requests. */
  readonly leader: number;
  /** The ids of the brokers whose voting replicas are not in sync. Only the leader reports them. */
  readonly lagging: readonly number[];
  /** True if this replica leads and rejects records, because fewer replicas are in sync than min.insync.replicas requires. */
  readonly refusesRecords: boolean;
  /** Leader only: min.insync.replicas, if the partition rejects records because it has fewer replicas than that. */
  readonly unreachableMinInsync?: number | undefined;
}

export interface ReplicaTrouble {
  /** The replica's Raft group, as TOPIC/PARTITION or `metadata`. */
  readonly group: string;
  readonly kind: ReplicaTroubleKind;
  readonly detail: string;
}

/** A topic and its partitions, as the cluster's metadata describes them. */
export interface KnownTopic {
  /** The topic's id as 32 hex digits. */
  readonly topicId: string;
  readonly name: string;
  readonly partitions: readonly {
    readonly partition: number;
    /** Broker ids of the voters as last reported, the preferred leader first. */
    readonly replicas: readonly number[];
    /** The last reported leader, or 0 if none is known. */
    readonly leader: number;
    /** True if an operator chose the brokers of this partition's replicas. */
    readonly pinned?: boolean | undefined;
    /** Past recoveries with data loss, oldest first. */
    readonly recoveries?: readonly Pick<PartitionRecovery, 'brokerId' | 'endOffset' | 'atMs' | 'restart'>[];
  }[];
}

/** A reassignment in progress: a partition that is moving from the brokers in `replicas` to those in `target`. */
export interface KnownMove {
  readonly topic: string;
  readonly partition: number;
  readonly replicas: readonly number[];
  readonly target: readonly number[];
}

/** A registered broker, with its report. */
export interface BrokerReportResult {
  readonly brokerId: number;
  /** The broker's advertised address, as `host:port`. */
  readonly address: string;
  readonly rack: string | undefined;
  /** The broker's `broker.machine`. Brokers with the same value fail together. If not set, the broker counts as a machine of its own. */
  readonly machine?: string | undefined;
  /** True if the broker's heartbeats reach the controller, according to the newest metadata that any broker reported. */
  readonly alive: boolean;
  /** Set if `process.roles` is only `controller`, so that it takes no replicas of partitions. */
  readonly dedicatedController?: boolean | undefined;
  /** The broker's report, or an error if it did not respond. */
  readonly report: BrokerReport | FlotillaError;
}

/** All reports on a cluster, collected at about the same time. */
export interface ClusterReport {
  /** The cluster's id as 32 hex digits. */
  readonly clusterId: string;
  readonly topics: readonly KnownTopic[];
  readonly moves: readonly KnownMove[];
  /** The open transactions that the caller may describe. Undefined if the coordinators were not asked. */
  readonly transactions?: readonly TransactionDescription[] | undefined;
  /** All registered brokers, sorted by id. */
  readonly brokers: readonly BrokerReportResult[];
}
