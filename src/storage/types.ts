/**
 * The interfaces between the write-ahead log, the segments and the Raft host. There is one {@link WriteAheadLog} per broker and one
 * {@link PartitionLog} per replica.
 */

import type { DirectoryId, GroupKey, ReplicaId } from '../base/ids.ts';
import type { LatencyHistogram } from '../base/latency-histogram.ts';
import type { Entry } from '../entry/entry.ts';
import type { Configuration, HardState, InitialLog, LogPosition } from '../entry/types.ts';
import type { Damage } from './inspection/log.ts';
import type { AppendMark } from './log/append-times.ts';
import type { RemoteTier } from './log/remote-tier.ts';
import type { LogTerm } from './log/terms.ts';

/**
 * The changes of one Raft group in a write-ahead log flush. They apply in this order: hardState, truncation, entries. It matches the Raft
 * core's PersistUnit.
 */
export interface WalWrite {
  readonly group: GroupKey;
  readonly hardState: HardState | undefined;
  /** Entries above this index are void. */
  readonly truncateTo: number | undefined;
  readonly entries: readonly Entry[];
}

/** The log that makes the Raft entries, terms and votes of all groups on a broker durable, with one sync for many groups. */
export interface WriteAheadLog {
  /**
   * Queues writes for the next flush frame, and resolves when they are durable. Calls become durable in order. One frame is in flight at a
   * time, and everything queued meanwhile shares the next (group commit). Rejects only if storage has failed permanently or is closed.
   * After a failure the process must exit (B25).
   */
  append(writes: readonly WalWrite[]): Promise<void>;
  /** Bytes queued or in flight. The host stops accepting proposals above its limit. */
  readonly pendingBytes: number;
  /**
   * How many milliseconds the next write has been waiting for the disk or for room in the log's files, or 0 if none is waiting. A wait for
   * room counts as at most a second while room is being made. Raft's check for a stalled disk (`diskFresh`) uses this.
   */
  stalledMs(): number;
  /** Voids the records of a group that was deleted or whose replica was replaced. Durable when it resolves. */
  forget(group: GroupKey): Promise<void>;
  /**
   * Marks the group's log as damaged until the group is forgotten or {@link markIntact} is called. Its replica can no longer open the log
   * as complete (hazards B03, B29). Durable when it resolves.
   */
  markDamaged(group: GroupKey): Promise<void>;
  /** Reverses {@link markDamaged}, once the replica again has everything that it could have acknowledged. Durable when it resolves. */
  markIntact(group: GroupKey): Promise<void>;
  /** Removes the entries that are durable in segments from the log's files within about a minute, instead of an hour (wal/wiper.ts). */
  wipeSoon(): void;
  /** Waits for the last flush, writes an empty frame that marks it as durable, and closes the files. */
  close(): Promise<void>;
  readonly statistics: WalStatistics;
}

/** Counters of the write-ahead log since it was opened. `fileTurns` counts the switches to another file. */
export interface WalStatistics {
  readonly flushes: number;
  readonly bytes: number;
  readonly fileTurns: number;
  /** The time to write and sync a frame. */
  readonly latencies: LatencyHistogram;
  /** For each frame, the time for which its oldest write had waited when the frame began. */
  readonly queueWaits: LatencyHistogram;
}

/** One group's state, as recovered from the write-ahead log. */
export interface RecoveredGroup {
  readonly hardState: HardState;
  /** Consecutive entries, with the newest version of each index. They may overlap the entries in segments. */
  readonly entries: readonly Entry[];
  /** Whether the group's records are provably complete (hazards B03, B22). If not, the replica must neither vote nor campaign. */
  readonly whole: boolean;
}

/**
 * The segments of one replica. They hold only committed entries and are never truncated. segment/segment.ts and segment/rows.ts specify the
 * files.
 */
export interface PartitionLog {
  /** The last entry in segments and the terms up to it, for the core's {@link InitialLog}. */
  readonly initial: Omit<InitialLog, 'tail'>;
  /** The last configuration in the segments, or undefined if the group still has its initial one. */
  readonly configuration: { readonly index: number; readonly configuration: Configuration } | undefined;
  /** Every term that has a committed entry, in order, even if its entries were removed. */
  readonly terms: readonly LogTerm[];
  /** The first offset that readers get. A setLogStart entry moves it (log/start.ts). */
  readonly logStartOffset: number;
  /** What the last remoteTier entry says (log/remote-tier.ts). Undefined if the log has never had one. */
  readonly remote: RemoteTier | undefined;
  /** What the last appendTimes entry says (log/append-times.ts). The log's snapshots preserve it. */
  readonly appendTimes: readonly AppendMark[];
  /** The first offset that readers get from this disk. The records between the log's start and this one are in the bucket. */
  readonly localStartOffset: number;
  /** The size of the record batches that were appended since the log was opened. */
  readonly appendedBytes: number;
  readonly last: LogPosition;
  readonly lastIndex: number;
  readonly nextOffset: number;
  /**
   * Appends newly committed entries, in order. They are written to segments later, in large runs. Until then they are held in memory, and
   * reads see them.
   */
  append(entries: readonly Entry[]): void;
  /** The last index that is written to segments, but not necessarily synced. */
  readonly writtenIndex: number;
  /**
   * The index up to which the log has written or copied its entries, so that the Raft core may drop them from memory. The caller must keep
   * the buffers of later entries.
   */
  readonly releasableIndex: number;
  /** Set by the replica. It is called when {@link releasableIndex} has grown. */
  onReleasable?: (() => void) | undefined;
  /**
   * Reads complete batches as stored, from memory or disk. It starts at the batch that holds `fromOffset`, and includes only batches whose
   * nextOffset is <= `untilOffset`. It returns about `maxBytes`, and at least one batch. A Fetch serves the concatenated `chunks`. Rejects
   * with OFFSET_OUT_OF_RANGE below logStartOffset, and for records that are only in the bucket.
   */
  read(fromOffset: number, untilOffset: number, maxBytes: number): Promise<BatchRun>;
  /** Reads about `maxBytes` of entries from `fromIndex` on, and at least one, for a lagging follower. */
  readEntries(fromIndex: number, maxBytes: number): Promise<Entry[]>;
  /**
   * Returns the base offset of the first batch that ends above `fromOffset` (default: {@link logStartOffset}) and whose header shows a
   * record at or after the time (milliseconds since the epoch). Returns undefined if there is none.
   */
  offsetForTime(timestampMs: number, fromOffset?: number): Promise<number | undefined>;
  /**
   * Visits every stored batch header from `fromOffset` on, in order, to rebuild producer state. This includes batches below
   * {@link logStartOffset}. `visit` gets the 61 header bytes, or the entire batch if it is a marker.
   */
  scanBatchHeaders(fromOffset: number, visit: (header: Uint8Array, nextOffset: number) => void): Promise<void>;
  /** The index of the last entry that records queue state (kind `queue`). It may be 0 if {@link snapshot} covers that entry. */
  readonly lastQueueIndex: number;
  /**
   * Reads the payloads of the entries of the kind `queue` from `fromIndex` on, without the batches between them. One call covers a part of
   * the log, and the next continues at `nextIndex`.
   */
  readQueueEntries(fromIndex: number): Promise<QueueEntries>;
  /**
   * The state that recovery starts from (producer state, or a state machine's checkpoint), and its log position. It is written at each
   * segment roll. Its buffer is reference-counted, so the code that restores the state may release it.
   */
  readonly snapshot: { readonly index: number; readonly nextOffset: number; readonly state: Uint8Array } | undefined;
  /**
   * Tombstones below this offset may be removed. The last tombstoneFloor entry sets it (log/tombstone-floor.ts), and the log's snapshots
   * preserve it. It is 0 if there was no such entry.
   */
  readonly tombstoneFloor: number;
  /**
   * Set by the code that builds state from this log (a partition or a state machine). It is called at a segment roll, and returns that
   * state as of the last entry applied to it. If it returns undefined, no snapshot is written. If the returned buffer is reference-counted,
   * the log releases it after writing.
   */
  snapshotSource: ((nextOffset: number, index: number) => Uint8Array | undefined) | undefined;
  /** The first entry that the log can still replicate. A follower that needs an earlier one gets a snapshot. */
  readonly firstReplicableIndex: number;
  /** The position of the snapshot that {@link openSnapshot} would return. */
  readonly lastSnapshot: { readonly index: number; readonly nextOffset: number } | undefined;
  /**
   * Opens the newest snapshot as a set of files: the snapshot record and all segments that it covers. The files are kept until the snapshot
   * is released or has not been read for SNAPSHOT_IDLE_MS. Resolves with undefined if no snapshot was written yet.
   */
  openSnapshot(): Promise<LogSnapshot | undefined>;
  /**
   * Durably drops whole segments below `index`, as far as a snapshot covers them and they are not being read for a follower. An index above
   * the last entry also drops the last segment. Resolves with the new {@link firstReplicableIndex}.
   */
  dropBefore(index: number): Promise<number>;
  /**
   * Schedules a {@link dropBefore} for the segments below {@link localStartOffset}, or for all segments if the log has no records left.
   * The log does this automatically when its start moves. Call it to retry segments that were in use then. If the start is inside
   * a segment, that segment may be split first (log/splitter.ts).
   */
  reclaimSoon(): void;
  /**
   * Moves the log start offset to one that the leader has committed, but at most to the log's end. A follower uses this when it cannot
   * receive the entry that sets that start, because it has no room for the batches before the entry.
   *
   * For a log with records in a bucket, the local start offset moves to `committedLocalStart` in the same way, but at most to the end of
   * what this log knows to be in the bucket.
   */
  adoptStart(committedStart: number, committedLocalStart?: number): void;
  /** Returns the segments in order. The last one includes the entries that are not written yet, and may have no files. */
  segments(): readonly StoredSegment[];
  /** Returns the segments that may be compacted, in order from the first: those compacted before, followed by those that never were. */
  cleanable(): readonly CleanableSegment[];
  /**
   * Rewrites the cleanable segments from the first to the one that ends at `throughIndex`. Adjacent segments that fit into segment.bytes
   * together are merged.
   *
   * `clean` receives runs of complete, consecutive batches, in order. A run has at most {@link CLEAN_BYTES}, unless it is a single larger
   * batch. `clean` returns the remaining batches, concatenated. Each must keep its base offset, last offset delta, producer and leader
   * epoch, and batches without records must be omitted, except at the log's end. The callback owns the bytes that it receives, and the log
   * owns the bytes that it returns.
   *
   * Readers see a new segment once it is fully durable. Reads in flight continue in the old files or get a retriable error. A crash leaves
   * each segment either unchanged or fully rewritten. Segments that are being read for a follower are not changed. The signal stops the
   * work between two runs and leaves the current segment unchanged. Resolves with the payload bytes of the rewritten segments, before and
   * after.
   */
  clean(
    throughIndex: number,
    clean: (batches: Uint8Array) => Promise<Uint8Array>,
    signal: AbortSignal,
  ): Promise<{ readonly before: number; readonly after: number }>;
  /**
   * The offset below which this replica has compacted everything at least once. The tombstone floor (the offset below which tombstones may
   * be removed) is based on it. It is as durable as the compacted segments.
   */
  readonly cleanedTo: number;
  /** Changes the settings that decide when to start the next segment. */
  configure(settings: Omit<LogSettings, 'stateAlone'>): void;
  /** Schedules a roll if the last segment is older than segmentMs. The next append would also roll it, but an idle log has no appends. */
  rollIfOld(): void;
  /** Schedules a roll, after which all entries are {@link cleanable}. Does nothing while the state for its snapshot is not available. */
  closeSegment(): void;
  /** The total size of the payloads in {@link segments}. Dropped segments do not count, even while their files are being removed. */
  readonly sizeBytes: number;
  /** Writes and syncs all that was appended. */
  flush(): Promise<void>;
  /**
   * Closes the log. First writes and syncs its unwritten entries, unless they are only a few no-ops, which stay in the write-ahead log. If
   * `leavesTail` is true and the broker has many logs, any small amount of unwritten entries stays there too.
   */
  close(leavesTail?: boolean): Promise<void>;
}

/** Finds and repairs damage in the segments of an open log. */
export interface LogRepair {
  /** Returns the first index of each segment, in order. */
  segments(): readonly number[];
  /**
   * Reads the durable part of a segment and returns its damage, in order. `paced` is awaited periodically with the bytes read since the
   * last call. A dropped segment has no damage.
   */
  check(firstIndex: number, paced: (bytes: number) => Promise<void>): Promise<readonly Damage[]>;
  /**
   * Reads the log's snapshots and returns their damage. If one is damaged, writes a new one, provided that the state built from the log is
   * available.
   */
  renewSnapshots(paced: (bytes: number) => Promise<void>): Promise<readonly Damage[]>;
  /**
   * Rewrites consecutive entries of the segment in place. All earlier entries must be intact. The entries from these up to `damagedTo` may
   * be damaged. Durable when it resolves.
   * @throws CORRUPT_MESSAGE if they are not the entries that this log had.
   */
  write(firstIndex: number, entries: readonly Entry[], damagedTo: number): Promise<void>;
  /**
   * Whether the segment was compacted. Such a segment cannot be repaired, so the replica must be replaced: other replicas may have kept
   * more or fewer of its records, and none may have the original entries.
   */
  isCleaned(firstIndex: number): boolean;
}

/** The facts about a segment that retention uses. */
export interface StoredSegment {
  /** The index of the first entry, and the offset of the first record if there is one. */
  readonly base: { readonly index: number; readonly offset: number };
  /** Returns the greatest batch timestamp in milliseconds since the epoch, or -1 if there is none. */
  maxTimestamp(): Promise<number>;
  /** The total size of the payloads at the time when the segment was listed. */
  readonly sizeBytes: number;
  /** Returns the size of the payloads from the batch that holds `offset` on. It may be too low. Not set if the segment cannot tell. */
  bytesFrom?(offset: number): Promise<number>;
  /**
   * Divides the segment's written entries into at most `count` slices of about equal size. The last few entries may be in no slice. This
   * reads the segment's whole index file. Not set if the segment cannot be divided.
   */
  slices?(count: number): Promise<readonly SegmentSlice[]>;
}

/** Consecutive entries of a segment, up to the end of a batch. */
export interface SegmentSlice {
  readonly nextOffset: number;
  /** The total size of the slice's payloads. */
  readonly sizeBytes: number;
  /** The greatest batch timestamp in the segment up to the slice's end, or -1 if there is none. */
  readonly maxTimestampMs: number;
}

/** The size of one run of batches that {@link PartitionLog.clean} passes to its callback. */
export const CLEAN_BYTES = 1 << 20;

/** A closed segment below the newest durable snapshot. */
export interface CleanableSegment extends StoredSegment {
  readonly lastIndex: number;
  /** The offset after the segment's last record. */
  readonly nextOffset: number;
  /** Whether the segment was compacted. Each of its records was then the newest for its key. */
  readonly cleaned: boolean;
}

/** The payloads of the `queue` entries in a part of the log, and the index at which the next read continues. */
export interface QueueEntries {
  readonly payloads: readonly Uint8Array[];
  readonly nextIndex: number;
}

/** Consecutive record batches from one read, as they are stored. */
export interface BatchRun {
  readonly chunks: readonly Uint8Array[];
  readonly bytes: number;
  /** The offset after the last batch in `chunks`, or fromOffset if there is none. */
  readonly nextOffset: number;
  /** Returns the chunks' memory for reuse. Calling it is optional. Call it at most once, when the chunks are no longer in use. */
  readonly release?: (() => void) | undefined;
}

/** A snapshot that is arriving from a leader. Its files are identified by their index in `files`. */
export interface SnapshotStaging {
  readonly files: readonly SnapshotFile[];
  /** Returns the crc32 of a chunk that is already stored, or undefined. */
  storedChecksum(file: number, position: number, length: number): Promise<number | undefined>;
  /** Returns false, and writes nothing, if the bytes do not match the checksum. */
  write(file: number, position: number, bytes: Uint8Array, checksum: number): Promise<boolean>;
  /** Syncs and verifies the snapshot once all of it has arrived. @throws STORAGE_ERROR if it is damaged or incomplete. */
  verify(): Promise<{ readonly lastIndex: number; readonly lastTerm: number }>;
  /** Closes the files and keeps them for the next attempt. */
  close(): Promise<void>;
}

/** The result of {@link Storage.openLog}. */
export interface OpenedLog {
  readonly log: PartitionLog;
  readonly tail: readonly Entry[];
  readonly hardState: HardState;
  /** Whether the replica provably has all its votes and everything that it acknowledged. */
  readonly whole: boolean;
  /**
   * True if the segments have no gap, even if the write-ahead log has lost records. The group could then continue from this log when no
   * replica has more.
   */
  readonly gapless: boolean;
}

/** The group that continues a replica's log after the majority of its former group was abandoned (ADR 13). */
export interface SuccessorGroup {
  readonly group: GroupKey;
  /** The replica that has the log. Its id does not change. */
  readonly replicaId: ReplicaId;
  readonly settings: LogSettings;
  /** The successor's first Raft term. It must be higher than any term that the former group can have had. */
  readonly term: number;
  /** A configuration with only this replica. */
  readonly configuration: Configuration;
}

/** A snapshot that is being read for a follower. */
export interface LogSnapshot {
  /** The last entry that the snapshot covers. It is committed. */
  readonly lastIndex: number;
  readonly lastTerm: number;
  /** The first file is the snapshot record (snapshot/record.ts). */
  readonly files: readonly SnapshotFile[];
  /** Returns the bytes with their crc32. */
  read(file: number, position: number, length: number): Promise<{ readonly bytes: Uint8Array; readonly checksum: number }>;
  release(): void;
}

export interface SnapshotFile {
  readonly name: string;
  readonly length: number;
}

export interface LogSettings {
  /** Kafka's segment.bytes. */
  readonly segmentBytes: number;
  /** Kafka's segment.ms, counted from the first entry appended to the segment since it was opened. Default: no limit. */
  readonly segmentMs?: number;
  /** The maximum number of offsets in a segment. Default: no limit. */
  readonly segmentRecords?: number;
  /** True to free the records before the log's start at once, however few they are (log/splitter.ts). Default: false. */
  readonly erasesAtOnce?: boolean;
  /**
   * True if a snapshot's state alone replaces all entries before it, as a state machine's checkpoint does. A follower that gets the
   * snapshot then needs no earlier segments.
   */
  readonly stateAlone?: boolean;
}

/** All storage of a broker: one data directory. */
export interface Storage {
  readonly directoryId: DirectoryId;
  readonly wal: WriteAheadLog;
  /**
   * Bytes of committed entries, over all logs, that wait to be written to segments. The Raft host stops accepting proposals above its
   * limit. Entries that are deliberately kept in memory (log/held-tails.ts) do not count, because they have their own limit.
   */
  readonly unwrittenBytes: number;
  /** The content of the write-ahead log at startup, by group. {@link openLog} removes its group from the map. */
  readonly recovered: ReadonlyMap<GroupKey, RecoveredGroup>;
  /** Groups that have a replica here. */
  groups(): readonly GroupKey[];
  /** Whether {@link openLog} will open the group without a directory or any file of its own. */
  opensBare(group: GroupKey): boolean;
  /**
   * Opens or creates a replica's log. The `recovered` entries above the segments become `tail`. If another replica of the group left data
   * here, it goes to quarantine first, and its records in the write-ahead log are voided (hazard B14).
   * @param latest true if no earlier process on this directory can have seen a later replica of the group. If the data's owner cannot be
   *   read, only such a replica gets the data, marked as incomplete. Default: false.
   * @throws DATA_DIRECTORY if the data belongs, or may belong, to a later replica. Replica ids only grow.
   */
  openLog(group: GroupKey, settings: LogSettings, replicaId: ReplicaId, latest?: boolean): Promise<OpenedLog>;
  /** Starts or resumes receiving a snapshot from a leader. @throws INVALID_REQUEST if the files do not form a snapshot. */
  stageSnapshot(group: GroupKey, files: readonly SnapshotFile[]): Promise<SnapshotStaging>;
  /**
   * Replaces the replica's log with the verified snapshot, moves the old log to quarantine, and opens the new one. The group's entries in
   * the write-ahead log are voided, but its term and vote are kept. Nothing may be in flight for the group. A crash leaves either the old
   * log or the new one.
   */
  installSnapshot(group: GroupKey, settings: LogSettings, replicaId: ReplicaId): Promise<OpenedLog>;
  /** Removes the received files of a snapshot that is damaged or no longer needed. */
  discardStaged(group: GroupKey): Promise<void>;
  /**
   * Gives an empty log to a replica that cannot prove that its log is complete. Its term and vote may be stale, so the caller must run it
   * with RaftOptions.probation, also across restarts, until {@link releaseAside}. The old log is moved to quarantine, and is not purged
   * until then.
   */
  restartLog(group: GroupKey, settings: LogSettings, replicaId: ReplicaId): Promise<OpenedLog>;
  /**
   * Ends the probation that {@link restartLog} began. The replica's log counts as complete again, and its old log in quarantine is purged
   * later.
   */
  releaseAside(group: GroupKey): Promise<void>;
  /**
   * Hands the closed log of `former` to the successor. The successor gets all its entries, committed or not, followed by an entry with the
   * successor's configuration. After a crash, one of the two groups has the complete log.
   * @throws DATA_DIRECTORY if there is no such log or it is not this replica's, and STORAGE_ERROR if its segments have gaps.
   */
  inheritLog(former: GroupKey, successor: SuccessorGroup): Promise<void>;
  /**
   * Moves this closed log to quarantine, because the group continued from another log that ended at `endOffset`. If this log has records
   * after that offset, or if that is unknown, it is set aside and never purged, because those records may have been acknowledged and exist
   * nowhere else. Resolves with true if it was set aside.
   */
  abandonLog(group: GroupKey, settings: LogSettings, endOffset: number): Promise<boolean>;
  /** Returns the object that checks and repairs the group's segments, or undefined if the group's log is not open. */
  repairOf(group: GroupKey): LogRepair | undefined;
  /** Called when a read of an open log finds a damaged entry. `index` is the index of some entry in the same segment. */
  onDamage: ((group: GroupKey, index: number) => void) | undefined;
  /** Called when an open log has lost entries that cannot be repaired. It writes no more segments, and its replica must be closed. */
  onLoss?: ((group: GroupKey, reason: string) => void) | undefined;
  /**
   * Deletes a replica's data by moving it to quarantine, where it is purged later. Call it only when the committed metadata says that the
   * replica is deleted (hazard B24).
   */
  deleteLog(group: GroupKey): Promise<number>;
  close(): Promise<void>;
}
