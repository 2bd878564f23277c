/** What Raft keeps on a disk for a group, besides its entries. */
import type { BrokerId, DirectoryId, ReplicaId } from '../base/ids.ts';
import type { Entry, EntryKind } from './entry.ts';

/**
 * A group's persistent Raft state (paper, figure 2), written as one checksummed record (hazards B01, B02). `commit` is a hint that may lag.
 */
export interface HardState {
  readonly term: number;
  /** The replica that got this one's vote in this term, or 0 if it has not voted. */
  readonly vote: ReplicaId | 0;
  readonly commit: number;
}

/** A voter or learner and the disk it is bound to (hazard B14). */
export interface Member {
  readonly replicaId: ReplicaId;
  readonly brokerId: BrokerId;
  readonly directoryId: DirectoryId;
}

/** The members of a group. A joint configuration (Raft thesis 4.3) also has `outgoing` voters, and needs a majority of each set. */
export interface Configuration {
  readonly voters: readonly Member[];
  readonly outgoing: readonly Member[];
  readonly learners: readonly Member[];
}

/** A proposed entry. The leader adds the index, term, chain and header. */
export interface Proposal {
  readonly kind: EntryKind;
  readonly payload: Uint8Array;
  /** The number of offsets that the entry takes. It is 0 for Raft's own kinds and for state machine commands. */
  readonly recordCount: number;
  readonly payloadChecksum: number;
}

/** The log of a restarted group: a part that is only in segments, followed by the entries in memory. */
export interface InitialLog {
  /** The last entry before `tail`. All fields are zero for a new group. */
  readonly base: LogPosition;
  /** Consecutive, durable entries starting at base.index + 1. */
  readonly tail: readonly Entry[];
  /** First index of each term in the log up to base, ascending. */
  readonly terms: readonly TermStart[];
  /** The first index that can be sent to a follower. It is 1 for a complete log. */
  readonly firstReplicableIndex: number;
}

/** Identifies an entry, and the state of the log after it: the next record offset and the chain hash (chain.ts). */
export interface LogPosition {
  readonly index: number;
  readonly term: number;
  readonly nextOffset: number;
  readonly chainHigh: number;
  readonly chainLow: number;
}

/** The index of the first entry of a term. */
export interface TermStart {
  readonly term: number;
  readonly index: number;
}
