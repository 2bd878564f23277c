/** The state of a verification. The caller holds it between calls, so any controller can continue. */
import type { LinkFinding } from '../../../../contracts/links.ts';
import type { PartitionProgress } from '../../verify/protocol.ts';

/** It matches VerifyCursor in link_verify.proto. */
export interface VerifyState {
  readonly runId: string;
  readonly isQuick: boolean;
  readonly partitions: PartitionProgress[];
  /** The findings about topics and their settings, which are compared at the start. */
  readonly findings: readonly LinkFinding[];
  /** The number of topics whose settings were compared. */
  readonly settings: number;
}

/** The result of comparing one kind of thing besides records. */
export interface ComparedItems {
  /** How many were compared. Undefined if this kind was not compared. */
  readonly count: number | undefined;
  readonly findings: readonly LinkFinding[];
}
