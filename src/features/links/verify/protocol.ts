/** The calls with which the controller has other brokers compare mirrors with their source. They match link_verify.proto. */
import type { RecordDifference, VerifiedPartitionState } from '../../../contracts/link-verification.ts';

/**
 * The comparison of one partition. It holds all that another leader needs to continue, so it travels between the leader, the controller
 * and the caller's cursor.
 */
export interface PartitionProgress {
  readonly topicId: string;
  readonly partition: number;
  readonly sourceCompacts: boolean;
  /** The source's end offset when the verification began. */
  readonly sourceEnd: number;
  state: VerifiedPartitionState;
  fromOffset: number;
  toOffset: number;
  /** The highest offset that any attempt has reached. */
  position: number;
  /** Everything below this offset is known to agree, so a new attempt begins here. */
  settledOffset: number;
  /** The number of records below `settledOffset` that were compared. */
  records: number;
  /** True if the source has offsets below the mirror's start. */
  startsLater: boolean;
  /** The number of failed attempts since `position` last moved. */
  failures: number;
  problem?: string | undefined;
  difference?: RecordDifference | undefined;
}

/** Asks a broker to begin or continue the comparison of the partitions that it leads. */
export interface CompareRequest {
  /** Identifies the verification. The broker stops its work for an id that is no longer asked for. */
  readonly runId: string;
  readonly link: string;
  readonly isQuick: boolean;
  readonly partitions: PartitionProgress[];
}

/** A committed offset of a group in this cluster. */
export interface LocalOffset {
  readonly groupId: string;
  readonly topicId: string;
  readonly partition: number;
  readonly offset: number;
  readonly metadata: string;
  /** True if a link wrote it, and false if it was committed here. */
  readonly isCopied: boolean;
}

/** Asks the coordinator of one partition of `__consumer_offsets` for its groups' offsets in some topics. */
export interface LocalOffsetsRequest {
  readonly partition: number;
  readonly topicIds: string[];
}

/** One broker of this cluster, which may be the caller itself. */
export interface VerifyPeer {
  /** Resolves within a few seconds with the progress of the request's partitions, in their order. */
  compare(request: CompareRequest, signal: AbortSignal): Promise<PartitionProgress[]>;
  localOffsets(request: LocalOffsetsRequest, signal: AbortSignal): Promise<LocalOffset[]>;
}

/** Records a failed attempt. The partition stays `comparing`, so that the controller can try again. */
export function withFailure(progress: PartitionProgress, problem: string): PartitionProgress {
  return { ...progress, problem, failures: progress.failures + 1 };
}

/** Ends the comparison of a partition without a result. */
export function asUnchecked(progress: PartitionProgress, problem: string): PartitionProgress {
  return { ...progress, state: 'unchecked', problem };
}
