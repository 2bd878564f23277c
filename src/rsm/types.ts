/** The interfaces of the runtime for replicated state machines: the state machine itself, and the runtime's dependencies. */
import type { Sliced } from '../base/effort.ts';
import type { Environment, Logger, StateStore } from '../base/environment.ts';
import type { ErrorCode } from '../base/errors.ts';
import type { Entry } from '../entry/entry.ts';
import type { Configuration } from '../entry/types.ts';
import type { Replica } from '../raft/types.ts';
import type { RecordCodec } from './codec.ts';

/**
 * A deterministic state machine. `State` is immutable: `apply` returns a new state that shares the unchanged parts. No method may read a
 * clock, draw a random number or depend on anything but its arguments.
 */
export interface StateMachine<State, R, Delta> {
  readonly empty: State;
  readonly codec: RecordCodec<R>;
  /** Converts a configuration entry into records, for a state that tracks its own replicas. Default: no records. */
  readonly configured?: (configuration: Configuration) => readonly R[];
  /** Returns the state after applying the records of the entry at `index`, and what they changed. */
  apply(state: State, index: number, records: readonly R[]): Applied<State, Delta>;
  /** Encodes a state for a checkpoint. It must be deterministic: equal states encode to equal bytes. */
  encodeState(state: State): Uint8Array;
  /** Gives the same bytes as `encodeState`. With it, the periodic checkpoint of a large state does not block the event loop. */
  readonly encodeStateInSlices?: (state: State) => Sliced<Uint8Array>;
  decodeState(bytes: Uint8Array): State;
}

/** The result of applying one entry: the new state, and what changed. */
export interface Applied<State, Delta> {
  readonly state: State;
  readonly delta: Delta;
}

/**
 * Decides which records to append and what to respond, given the state with all pending records applied. It throws a FlotillaError to
 * refuse.
 */
export type Operation<State, R, Response> = (state: State) => { readonly records: readonly R[]; readonly response: Response };

/** The response of an operation whose records are committed and applied. */
export interface Committed<Response> {
  readonly response: Response;
  /** The index of the operation's entry. If it had no records, the index of the newest entry that it saw. */
  readonly index: number;
}

/** The part of a {@link Replica} that the runtime needs. */
export type StateMachineReplica = Pick<Replica, 'propose' | 'readIndex' | 'commitIndex'> & { readonly log: CommittedLog };

/**
 * The log of committed entries, in memory or in segments. A snapshot replaces the entries that were deleted. PartitionLog implements this.
 */
export interface CommittedLog {
  readonly lastIndex: number;
  /** Entries before this index are deleted. */
  readonly firstReplicableIndex: number;
  /** The newest checkpoint that came with the log. */
  readonly snapshot: { readonly index: number; readonly state: Uint8Array } | undefined;
  /** Called when a segment ends, to get a checkpoint as of its last entry. */
  snapshotSource: ((nextOffset: number, index: number) => Uint8Array | undefined) | undefined;
  /** Reads about `maxBytes` of entries starting at the index, and at least one. Returns none past `lastIndex`. */
  readEntries(fromIndex: number, maxBytes: number): Promise<readonly Entry[]>;
}

/** The callbacks through which a replica of a state machine reports changes of its state and of its leadership. */
export interface RuntimeObserver<State, Delta> {
  /** Called for each applied entry, in log order. */
  applied(applied: Applied<State, Delta>): void;
  /** Called when the whole state was loaded from another replica's checkpoint instead of being built entry by entry. */
  restored(state: State): void;
  /** Called with true once this replica leads and all earlier entries are applied, and with false when it stops leading. */
  activeChanged(active: boolean): void;
  /** Called when the leader, as known to this replica, may have changed. */
  leadershipChanged?(): void;
  /**
   * Called when the replica has stopped permanently, because of an unknown or corrupt record or a storage failure. The broker must exit and
   * report the error.
   */
  failed(error: Error): void;
}

export interface RuntimeOptions<State, R, Delta> {
  /** The state's name in the store and in messages, such as `metadata`. */
  readonly name: string;
  readonly machine: StateMachine<State, R, Delta>;
  /** The key-value store for periodic checkpoints. If undefined, the only checkpoints are those stored with the log's segments. */
  readonly store: StateStore | undefined;
  /** Whether checkpoints of this state may be written, to the store or with the log. Default: always. */
  readonly mayCheckpoint?: (state: State) => boolean;
  readonly observer: RuntimeObserver<State, Delta>;
  readonly environment: Environment;
  readonly logger: Logger;
  /** Computes the checksum of an entry's payload, as required by Proposal.payloadChecksum. */
  readonly checksum: (payload: Uint8Array) => number;
  /** A larger operation is refused with INVALID_REQUEST. Default: 1 MiB. */
  readonly maxOperationBytes?: number;
  /** The error code for an operation on a replica that is not the leader. */
  readonly notLeader: ErrorCode & ('NOT_CONTROLLER' | 'NOT_COORDINATOR');
}

/**
 * Presents a state machine's state as the records of a compacted topic, for clients to read. A record has the same offset on every replica.
 */
export interface MachineRecords {
  /** The offset of the next record, as far as this replica has applied its log. */
  readonly endOffset: number;
  /** True if this replica leads and has applied everything that earlier leaders committed. */
  readonly isComplete: boolean;
  /** The records at or after the offset, in order. Use them before the next entry is applied. */
  from(offset: number): Iterable<MachineRecord>;
  /** A callback that the partition sets. It is called when more records may be available. */
  advanced: () => void;
}

/** One record of the compacted topic as which clients see a state machine's state. */
export interface MachineRecord {
  readonly offset: number;
  /** The record's timestamp, in milliseconds since the epoch. */
  readonly timestampMs: number;
  /** Returns the record's key and value. The value is null for a tombstone. */
  encode(): { readonly key: Uint8Array; readonly value: Uint8Array | null };
}
