/**
 * Runs work that would block the event loop. Production uses worker threads. The simulation runs the work inline, because one seed must
 * give one schedule. Buffers that are passed in or returned change owner: they move between threads without a copy.
 */
export interface Compute {
  /** Starts a cleaning, which is one compaction of one log. Only one cleaning may run at a time. */
  beginCleaning(options: CleaningOptions): Cleaning;
  /**
   * Runs `inspectBatch` (record/inspection.ts) on a batch with a valid header. It never waits for a cleaning.
   * @throws The errors of `inspectBatch`, and REQUEST_TIMED_OUT if the thread failed.
   */
  inspect(batch: Uint8Array, options: InspectionOptions): Promise<Inspection>;
  /** Returns the records of a compressed batch. @throws The errors of `payloadOf` (record/batch.ts), and REQUEST_TIMED_OUT. */
  decompress(batch: Uint8Array): Promise<Uint8Array>;
  /** Stops the workers, within a deadline of its own. Calls in flight reject. */
  close(): Promise<void>;
}

export interface InspectionOptions {
  /** The limit on the decompressed size of the records. */
  readonly maxBytes: number;
  /** True to report the records that have no key, in the result's `keyless`. */
  readonly needsKeys: boolean;
}

/** What the records of a batch hold. Times are in milliseconds since the epoch. */
export interface Inspection {
  /** The lowest timestamp of a record, ignoring those that are -1. Infinity if there are no others. */
  readonly oldestTimestamp: number;
  /** The highest timestamp of a record, and at least -1. */
  readonly newestTimestamp: number;
  /** Whether a record has a negative timestamp, which says nothing about its age. */
  readonly hasUntimed: boolean;
  readonly largestRecordBytes: number;
  /** The positions in the batch of the first few records that have no key. Empty unless `needsKeys` was set. */
  readonly keyless: readonly number[];
  /**
   * The requested delivery time from a record's headers (record/schedule.ts). It describes the first record whose header is not a valid
   * time, or, if all are valid, the record that is due last.
   */
  readonly schedule?: { readonly deliverAtMs: number; readonly invalid: string | undefined } | undefined;
  /** The number of records with a job id (record/job-id.ts). Undefined if there are none. */
  readonly jobIds?: number | undefined;
  /** Set if a record's job id is empty or too long. */
  readonly hasInvalidJobId?: true | undefined;
  /** The batch to store instead, if the records were numbered wrongly or compressed in a form that some client cannot read. */
  readonly rewritten?: Uint8Array;
}

/** The settings for one compaction of one log. */
export interface CleaningOptions {
  /** Size of the key map, which is most of the memory that a cleaning uses. */
  readonly mapBytes: number;
  /** Tombstones below this offset are removed. */
  readonly tombstoneFloor: number;
  /** The log's last offset. The record or marker there always stays, because readers find the end of a log by reading it. */
  readonly lastOffset?: number;
  /** If not set, no transaction counts as aborted and all markers are kept. */
  readonly transactions?: CleanedTransactions;
}

/** The transaction state that a log compaction needs. Every transaction with a batch in the range to compact has ended. */
export interface CleanedTransactions {
  /** The aborted transactions, encoded by `packAborted` in record/aborted-ranges.ts. */
  readonly aborted: Float64Array;
  /** A commit or abort marker below this offset is removed if no record of its transaction remains. */
  readonly markerFloor: number;
  /** Above the floor, such a marker is removed if it is below `offset` and older than `timeMs`, in milliseconds since the epoch. */
  readonly oldMarkers?: { readonly offset: number; readonly timeMs: number } | undefined;
}

/**
 * One compaction of one log: `note` builds a map from each key to its newest offset, and `clean` then removes older records. Calls must be
 * sequential. A call that rejects ends the compaction, because the map may be lost.
 */
export interface Cleaning {
  /** Notes the newest offset of each key in a run of complete, consecutive batches. Throws CORRUPT_MESSAGE. */
  note(batches: Uint8Array): Promise<OffsetMapResult>;
  /**
   * Returns what compaction keeps of a run of complete, consecutive batches. Pass the runs in order, from the start of the log. Throws
   * CORRUPT_MESSAGE.
   */
  clean(batches: Uint8Array): Promise<Uint8Array>;
  /** Frees the memory of the key map. */
  end(): void;
}

/** The result of adding the keys of some batches to a compaction's key-to-offset map. */
export interface OffsetMapResult {
  /** True if the map is full, so that at least one key of the batches was not added. */
  readonly full: boolean;
  /** Number of batches that cannot be decoded (missing codec, or too large when decompressed). They are kept unchanged. */
  readonly unreadable: number;
}
