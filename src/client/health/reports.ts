/** What each broker says of itself and of its replicas: what an assessment of the whole (health.ts) stands on. */
import type { FlotillaError } from '../../base/errors.ts';
import type { PartitionRecovery } from '../../gen/flotilla/v1/admin_pb.ts';
import type { TransactionDescription } from '../admin/transactions.ts';
import type { PartitionLoad } from './partition-load.ts';

/** `opening`: not open yet. `failed`: could not be opened. `quarantined`, `on-probation`: open, and counts for nothing. `damaged`: part of it is being put right. */
export type ReplicaTroubleKind = 'opening' | 'failed' | 'quarantined' | 'damaged' | 'on-probation';

/** What one broker says of itself. */
export interface BrokerReport {
  /** Undefined: an older release, which says neither this nor the fields down to `scrub`. */
  readonly release: string | undefined;
  /** Raised at each start of its process. */
  readonly incarnation: number | undefined;
  /** The feature levels that it reads. */
  readonly features: { readonly min: number; readonly max: number } | undefined;
  /** The finalized feature level, as it knows. */
  readonly featureLevel: number | undefined;
  readonly disk: DiskReport | undefined;
  readonly scrub: { readonly running: boolean; readonly segments: number; readonly segmentsDone: number } | undefined;
  /** 0: none known. */
  readonly controllerId: number;
  /** Broker ids of the metadata quorum. Empty: an older release. */
  readonly controllers: readonly number[];
  /** The broker from which the metadata quorum went on alone, when most of it was lost, and is alone yet. Default: that is not so. */
  readonly quorumRecoveredOn?: number | undefined;
  readonly metadataIndex: number;
  /** Milliseconds by which its wall clock is ahead of ours, give or take the time that asking took. Default: an older release, which does not say. */
  readonly clockAheadMs?: number | undefined;
  /** All that are registered, as it knows. Empty: an older release. */
  readonly brokers: readonly { readonly brokerId: number; readonly alive: boolean; readonly state: string }[];
  /** Why it is not ready. Empty: it is. */
  readonly notReady: readonly string[];
  /** By topic id, then by partition: its replicas that take part in their groups. */
  readonly replicas: ReadonlyMap<string, ReadonlyMap<number, ReplicaReport>>;
  /** By topic id: what is produced to the partitions that it leads. Absent: an older release, or nobody asked. */
  readonly loads?: ReadonlyMap<string, TopicLoad> | undefined;
  /** What is wrong with others; of more than 1,000 the first. */
  readonly troubles: readonly ReplicaTrouble[];
  readonly troubleCount: number;
  /** Names of its listeners that other machines can reach, and that lack TLS or a login. Absent: an older release. */
  readonly exposedListeners?: readonly string[] | undefined;
  /** Those that its listeners use now, and the authorities that they trust. Absent: an older release. */
  readonly certificates?: readonly CertificateReport[] | undefined;
  /** The partitions that it leads and that have an open transaction; oldest first, 1,000 at most. Absent: an older release. */
  readonly heldPartitions?: readonly HeldPartitionReport[] | undefined;
}

/** A partition in which an open transaction holds up `read_committed` readers. */
export interface HeldPartitionReport {
  /** TOPIC/PARTITION */
  readonly group: string;
  /** Of its oldest open transaction. */
  readonly producerId: number;
  readonly ageMs: number;
  /** Offsets from the last stable offset to the high watermark. */
  readonly recordsBehind: number;
}

export interface CertificateReport {
  readonly subject: string;
  /** Milliseconds until it expires, by the broker's clock. Below 0: it has expired. */
  readonly leftMs: number;
  readonly isAuthority: boolean;
  /** Why the files that replaced it could not be loaded. */
  readonly problem: string | undefined;
}

/** A second, over about the last minute. */
export interface TopicLoad {
  readonly producedBytes: number;
  readonly producedRecords: number;
  /** The first three, by what is produced to them. */
  readonly busiest: readonly (PartitionLoad & { readonly partition: number })[];
}

export interface DiskReport {
  readonly freeBytes: number;
  readonly totalBytes: number;
  /** With less than this free the broker takes no records. */
  readonly watermarkBytes: number;
  readonly room: 'ample' | 'low' | 'none';
}

export interface ReplicaReport {
  /** The broker that leads, as the replica knows: its own only when it serves. 0: none known. */
  readonly leader: number;
  /** Of a leader: brokers of voters that are not in sync. */
  readonly lagging: readonly number[];
  /** Of a leader: fewer are in sync than min.insync.replicas asks for. */
  readonly refusesRecords: boolean;
  /** Of a leader: min.insync.replicas, where the partition has fewer replicas than that. Absent: it has enough. */
  readonly unreachableMinInsync?: number | undefined;
}

export interface ReplicaTrouble {
  /** TOPIC/PARTITION, or `metadata`. */
  readonly group: string;
  readonly kind: ReplicaTroubleKind;
  readonly detail: string;
}

export interface KnownTopic {
  /** 32 hex digits */
  readonly topicId: string;
  readonly name: string;
  readonly partitions: readonly {
    readonly partition: number;
    /** Broker ids of the voters as last reported, the preferred leader first. */
    readonly replicas: readonly number[];
    /** As last reported; 0: none known. */
    readonly leader: number;
    /** With losses, the newest last; of older releases none. */
    readonly recoveries?: readonly Pick<PartitionRecovery, 'brokerId' | 'endOffset' | 'atMs'>[];
  }[];
}

export interface KnownMove {
  readonly topic: string;
  readonly partition: number;
  readonly replicas: readonly number[];
  readonly target: readonly number[];
}

export interface BrokerAnswer {
  readonly brokerId: number;
  /** host:port */
  readonly address: string;
  readonly rack: string | undefined;
  /** Its `broker.machine`: brokers with the same one fail together. Absent: it is a machine of its own. */
  readonly machine?: string | undefined;
  /** Its heartbeats reach the controller, as the newest metadata know that were found. */
  readonly alive: boolean;
  readonly told: BrokerReport | FlotillaError;
}

/** Everything that is known of a cluster at about the same time. */
export interface ClusterReport {
  /** 32 hex digits */
  readonly clusterId: string;
  readonly topics: readonly KnownTopic[];
  readonly moves: readonly KnownMove[];
  /** The open ones that the caller may describe. Absent: the coordinators were not asked. */
  readonly transactions?: readonly TransactionDescription[] | undefined;
  /** All that are registered, by id. */
  readonly brokers: readonly BrokerAnswer[];
}
