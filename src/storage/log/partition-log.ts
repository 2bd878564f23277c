/**
 * One replica's log of committed entries. New entries wait in memory until a large run is written to the last segment. They are synced
 * every 8 MiB that the page cache takes, when their write-ahead log file is about to be recycled, at a roll, and on flush. Until then the
 * write-ahead log holds them. Recovery therefore trusts segments exactly up to the index that the write-ahead log records as synced, and
 * rewrites later entries from the write-ahead log. On a broker with many logs, a small tail may be held in memory for minutes
 * (held-tails.ts), or wait in a shared file (shared-runs.ts).
 */
import { assert, must } from '../../base/assert.ts';
import { FlotillaError } from '../../base/errors.ts';
import { type GroupKey, METADATA_GROUP } from '../../base/ids.ts';
import { decodeConfiguration } from '../../entry/configuration.ts';
import { type Entry, EntryKind } from '../../entry/entry.ts';
import type { Configuration, LogPosition } from '../../entry/types.ts';
import type { SegmentBase } from '../segment/files.ts';
import { SegmentList } from '../segment/list.ts';
import type { Segment } from '../segment/segment.ts';
import { slicesOf } from '../segment/slices.ts';
import { LogSnapshots, type LogStart } from '../snapshot/log-snapshots.ts';
import { chainOf, describeConfiguration, type SegmentSnapshot } from '../snapshot/record.ts';
import type { NewRun } from '../tails/file.ts';
import type { RecoveredRun } from '../tails/recovery.ts';
import type { SharedRun } from '../tails/shared-tails.ts';
import type { BatchRun, CleanableSegment, LogSettings, LogSnapshot, PartitionLog, StoredSegment } from '../types.ts';
import { decodeAppendTimes } from './append-times.ts';
import { type CleanBatches, type CleanedSizes, LogCleaner } from './cleaner.ts';
import type { LogContext } from './context.ts';
import { SMALL_TAIL_BYTES, type TailSize } from './held-tails.ts';
import { LogReader } from './reader.ts';
import type { LoadedLog } from './recovery.ts';
import { decodeRemoteTier, type RemoteTier } from './remote-tier.ts';
import type { WritableLog } from './segment-writer.ts';
import { MAX_RUNS_BYTES, SharedRuns } from './shared-runs.ts';
import { LogSplitter } from './splitter.ts';
import { decodeLogStart } from './start.ts';
import { LogTail } from './tail.ts';
import { type LogTerm, termBegunBy } from './terms.ts';
import { decodeTombstoneFloor } from './tombstone-floor.ts';
import { LogWriter } from './writer.ts';

/** Segments could not be dropped. No data is lost, so this error is not fatal. */
class DropError extends Error {
  constructor(cause: unknown) {
    super('Segments could not be dropped.', { cause });
  }
}

/**
 * Implements {@link PartitionLog}, which documents the methods.
 *
 * The entries are in three consecutive places: the segments, then runs in shared tail files, then the tail in memory. LogWriter moves them
 * into segments, and LogReader reads all three. This class tracks what the entries imply (terms, configuration, start offset, remote tier),
 * and decides when to roll, drop, split and clean segments. It takes no appends once it is closed or discarded.
 */
export class SegmentedLog implements PartitionLog, WritableLog {
  readonly snapshot: PartitionLog['snapshot'];
  snapshotSource: PartitionLog['snapshotSource'];
  onReleasable: PartitionLog['onReleasable'];
  lastQueueIndex: number;
  remote: RemoteTier | undefined;
  appendTimes: PartitionLog['appendTimes'];
  appendedBytes = 0;
  readonly #context: LogContext;
  readonly #segments: SegmentList;
  readonly #shared: SharedRuns;
  readonly #tail = new LogTail();
  readonly #snapshots: LogSnapshots;
  readonly #reader: LogReader;
  readonly #writer: LogWriter;
  /** The compactor of the log. It is created on first use, because most logs are never compacted. */
  #usedCleaner: LogCleaner | undefined;
  /** Splits the first segment to free its deleted records. It is created on first use. */
  #splitter: LogSplitter | undefined;
  #settings: LogSettings;
  #initial: PartitionLog['initial'];
  #terms: readonly LogTerm[];
  #configuration: { readonly index: number; readonly configuration: Configuration; readonly payload: Uint8Array } | undefined;
  #logStartOffset: number;
  /**
   * The first offset to keep on the local disk, as {@link adoptStart} took it from the leader. It need not be durable: once the earlier
   * segments are dropped, the first segment's offset gives the same information.
   */
  #adoptedLocalStart = 0;
  #tombstoneFloor: number;
  /** The position of the last entry, written or not. Holding the entry itself would keep the whole frame that it arrived in alive. */
  #last: LogPosition;
  /** Bytes freed by dropping segments since the log was opened. */
  #droppedBytes = 0;
  /** Segments below the log's start whose files are not removed yet. */
  readonly #dropped: Segment[] = [];
  #closed = false;
  #closing: Promise<void> | undefined;

  constructor(context: LogContext, settings: LogSettings, loaded: LoadedLog) {
    this.#context = context;
    this.#settings = settings;
    this.#terms = loaded.terms;
    this.#configuration = loaded.configuration;
    this.#last = positionOf(loaded.last);
    this.#logStartOffset = loaded.start.logStartOffset;
    this.#tombstoneFloor = loaded.tombstoneFloor;
    this.snapshot = loaded.snapshot;
    this.lastQueueIndex = loaded.lastQueueIndex;
    this.remote = loaded.remote;
    this.appendTimes = loaded.appendTimes;
    const { firstReplicableIndex } = loaded.start;
    this.#segments = new SegmentList(loaded.segments, firstReplicableIndex);
    this.#snapshots = new LogSnapshots(context, loaded.newestSnapshot);
    this.#shared = new SharedRuns(context.tails);
    const segments = this.#segments;
    const shared = this.#shared;
    const tail = this.#tail;
    const snapshots = this.#snapshots;
    const drained = (bytes: number) => this.#drained(bytes);
    this.#writer = new LogWriter(context, { segments, shared, tail, snapshots, drained }, loaded.last);
    this.#reader = new LogReader({ context, segments, shared, tail, writtenOffset: () => this.#writer.written.nextOffset });
    this.#initial = { base: this.#last, terms: loaded.terms, firstReplicableIndex };
  }

  get group(): GroupKey {
    return this.#context.key;
  }

  get logStartOffset(): number {
    return this.#logStartOffset;
  }

  /**
   * The first offset that is read from this disk. It is never below the first segment, because a replica that installed a snapshot lacks
   * earlier segments even before it has the entry that dropped them.
   */
  get localStartOffset(): number {
    const { remote, logStartOffset } = this;
    if (remote === undefined) return logStartOffset;
    return Math.max(logStartOffset, remote.localStartOffset, this.#adoptedLocalStart, this.#firstStoredOffset);
  }

  get #firstStoredOffset(): number {
    return this.#segments.first?.base.offset ?? this.#writer.written.nextOffset;
  }

  get tombstoneFloor(): number {
    return this.#tombstoneFloor;
  }

  get firstReplicableIndex(): number {
    return this.#segments.firstReplicableIndex;
  }

  get initial(): PartitionLog['initial'] {
    return this.#initial;
  }

  get lastSnapshot(): PartitionLog['lastSnapshot'] {
    const newest = this.#snapshots.newest;
    return newest && { index: newest.lastIndex, nextOffset: newest.nextOffset };
  }

  get configuration(): PartitionLog['configuration'] {
    return this.#configuration;
  }

  get terms(): readonly LogTerm[] {
    return this.#terms;
  }

  get lastIndex(): number {
    return this.#last.index;
  }

  get nextOffset(): number {
    return this.#last.nextOffset;
  }

  /** The last entry, written or not. */
  get last(): LogPosition {
    return this.#last;
  }

  get writtenIndex(): number {
    return this.#writer.written.index;
  }

  get releasableIndex(): number {
    return Math.max(this.writtenIndex, this.#shared.lastIndex ?? 0, this.#tail.copiedIndex);
  }

  get sizeBytes(): number {
    return this.#segments.sizeBytes + this.#unwrittenBytes;
  }

  get #unwrittenBytes(): number {
    return this.#shared.payloadBytes + this.#tail.payloadBytes;
  }

  get closed(): boolean {
    return this.#closed;
  }

  get pendingBytes(): number {
    return this.#tail.bytes;
  }

  get isDue(): boolean {
    return this.#writer.mustRoll || !this.#tail.isSmall;
  }

  get mayHold(): boolean {
    return !this.#closed && !this.#writer.mustRoll && this.#tail.length > 0;
  }

  get mayShare(): boolean {
    const { bytes } = this.#tail;
    const isSmall = bytes < this.#context.writer.maxRunBytes && this.#shared.bytes + bytes < MAX_RUNS_BYTES;
    return isSmall && this.mayHold && this.#isSynced && this.group !== METADATA_GROUP;
  }

  get hasSharedRuns(): boolean {
    return !this.#shared.isEmpty;
  }

  /**
   * Whether all entries written to segments are synced, and no write is in flight. Only then may the unwritten entries go to a shared tail
   * file, because the write-ahead log then forgets all entries up to the last one in that file.
   */
  get #isSynced(): boolean {
    return !this.#writer.isBusy && this.writtenIndex <= this.#context.syncedIndex();
  }

  get unsyncedBytes(): number {
    return this.#writer.unsyncedBytes;
  }

  configure(settings: Omit<LogSettings, 'stateAlone'>): void {
    this.#settings = { ...this.#settings, ...settings };
  }

  append(entries: readonly Entry[]): void {
    if (entries.length === 0) return;
    assert(!this.#closed, 'the log is open', this.#context.directory);
    let payloadBytes = 0;
    for (const entry of entries) payloadBytes += entry.payload.length;
    const { nextOffset } = must(entries.at(-1), 'entries are appended');
    // Decide whether to start a new segment before adding any of these entries. A roll snapshots the state that is built from the log, and
    // that state matches the log only between appends: the Raft host appends a run of committed entries first, and applies it afterwards.
    const fits = this.#writer.hasRoom({ bytes: payloadBytes, entries: entries.length, nextOffset }, this.#settings);
    if (!fits || this.#writer.isOld(this.#settings)) this.#roll();
    const waiting = this.#tail.bytes;
    for (const entry of entries) {
      this.#take(entry);
      this.#tail.push(entry);
    }
    this.#last = positionOf(this.#last);
    this.#writer.planned(payloadBytes, entries.length);
    this.#context.writer.added(this, this.#tail.bytes - waiting);
  }

  /**
   * Appends what recovery found beyond the segments: first `runs`, the complete runs of entries in shared tail files, and then `entries`,
   * which are known to be committed. Moves {@link initial} past them. Call it before anything else.
   */
  adopt(runs: readonly RecoveredRun<SharedRun>[], entries: readonly Entry[]): void {
    for (const { run, entries: inRun } of runs) {
      for (const entry of inRun) this.#take(entry);
      this.#shared.push(run, inRun);
    }
    if (runs.length > 0) {
      this.#last = positionOf(this.#last);
      this.#writer.planned(this.#shared.payloadBytes, this.#last.index - this.writtenIndex);
    }
    this.append(entries);
    this.#initial = { ...this.#initial, base: this.#last, terms: this.#terms };
  }

  async read(fromOffset: number, untilOffset: number, maxBytes: number): Promise<BatchRun> {
    if (fromOffset < this.logStartOffset) {
      throw new FlotillaError('OFFSET_OUT_OF_RANGE', `Offset ${fromOffset} is below the log's start, ${this.logStartOffset}.`);
    }
    if (this.remote !== undefined && fromOffset < this.#firstStoredOffset)
      throw new FlotillaError('OFFSET_OUT_OF_RANGE', `Offset ${fromOffset} is only in the bucket.`);
    return this.#reader.read(fromOffset, untilOffset, maxBytes);
  }

  async readEntries(fromIndex: number, maxBytes: number): Promise<Entry[]> {
    return fromIndex > this.#last.index ? [] : this.#reader.readEntries(fromIndex, maxBytes);
  }

  readQueueEntries(fromIndex: number): ReturnType<PartitionLog['readQueueEntries']> {
    return this.#reader.readQueueEntries(fromIndex);
  }

  offsetForTime(timestampMs: number, fromOffset: number = this.logStartOffset): Promise<number | undefined> {
    return this.#reader.offsetForTime(timestampMs, fromOffset);
  }

  async scanBatchHeaders(fromOffset: number, visit: (header: Uint8Array, nextOffset: number) => void): Promise<void> {
    const end = this.nextOffset;
    // Include batches below the log's start, because their producers may resend them (hazard B30).
    const first = this.#firstStoredOffset;
    await this.#reader.scan(Math.max(fromOffset, Math.min(first, end)), end, (header, nextOffset) => {
      visit(header, nextOffset);
      return true;
    });
  }

  /**
   * Opens the log's snapshot for a follower, under the lock that keeps segments from being dropped. The open snapshot then pins its
   * segments.
   */
  openSnapshot(): Promise<LogSnapshot | undefined> {
    return this.#writer.runExclusive(async () =>
      this.#closed ? undefined : this.#snapshots.open([...this.#segments], this.#start, this.#settings.stateAlone === true),
    );
  }

  async dropBefore(index: number): Promise<number> {
    if (index > this.#last.index && !this.#isCovered) this.#roll();
    await this.flush();
    // Wait before blocking segment writes, because the write-ahead log may be waiting for them.
    await this.#context.settled();
    await this.#writer.runExclusive(() => this.#drop(index));
    return this.firstReplicableIndex;
  }

  /** Whether all entries are in closed segments, and the newest snapshot covers them. */
  get #isCovered(): boolean {
    return this.#writer.atRoll && (this.#snapshots.newest?.lastIndex ?? 0) === this.#last.index;
  }

  reclaimSoon(): void {
    if (!this.#closed) this.#context.writer.reclaimSoon(this);
  }

  adoptStart(committedStart: number, committedLocalStart = 0): void {
    if (this.#closed) return;
    this.#startAt(Math.min(committedStart, this.nextOffset));
    const localStart = Math.min(committedLocalStart, this.remote?.endOffset ?? 0);
    if (localStart <= this.localStartOffset) return;
    this.#adoptedLocalStart = localStart;
    this.reclaimSoon();
  }

  /**
   * Frees the disk space of the records below the log's local start offset, and returns the freed bytes. What cannot be freed now stays
   * until the next call.
   */
  async reclaim(): Promise<number> {
    const freedBytes = await this.#dropDeleted();
    const { first } = this.#segments;
    if (first === undefined || first.base.offset >= this.localStartOffset) return freedBytes;
    return (await this.#splitAtStart(first)) ? freedBytes + (await this.#dropDeleted()) : freedBytes;
  }

  /**
   * Splits the first segment at the local start offset, if that is worthwhile. Resolves with true if the first segment now holds only
   * deleted records, and so can be dropped.
   */
  async #splitAtStart(first: Segment): Promise<boolean> {
    const start = this.localStartOffset;
    if (this.#closed || first !== this.#segments.ofOffset(start)) return false;
    this.#splitter ??= new LogSplitter({
      context: this.#context,
      segments: this.#segments,
      snapshots: this.#snapshots,
      writer: this.#writer,
      segmentBytes: () => this.#settings.segmentBytes,
    });
    if (!(await this.#splitter.isWorthwhile(first, start, this.#settings.erasesAtOnce)) || this.#closed) return false;
    if (first === this.#segments.last || first.lastIndex > (this.#snapshots.newest?.lastIndex ?? 0)) {
      if (this.#ownState() === undefined) return false;
      this.#roll();
    }
    await this.flush();
    await this.#context.settled();
    if (this.#closed) return false;
    const outcome = await this.#splitter.split(start);
    if (outcome === 'paused') this.reclaimSoon();
    return outcome === 'done';
  }

  /** Drops the whole segments below the start. The new start is durable before any file is removed. */
  async #dropDeleted(): Promise<number> {
    // Do nothing if the log was closed, as happens when a snapshot replaces it while it waits to be reclaimed. The state that a roll would
    // snapshot then belongs to the new log.
    if (this.#closed) return 0;
    const droppedBefore = this.#droppedBytes;
    const { localStartOffset } = this;
    // Drop all segments only if the state built from this log is available, because a snapshot of it must cover them. That state is not
    // available while it is being restored.
    const nothingLeft = localStartOffset === this.nextOffset && this.sizeBytes > 0 && this.#ownState() !== undefined;
    const index = nothingLeft ? this.lastIndex + 1 : (this.#segments.ofOffset(localStartOffset)?.base.index ?? 0);
    const isDone = index <= (this.#segments.first?.base.index ?? 0) && this.#dropped.length === 0;
    if (isDone) return 0;
    // Roll to write a new snapshot first, because a follower that gets the snapshot must learn from it that the dropped records are in the
    // bucket.
    if (!nothingLeft && localStartOffset > Math.max(this.logStartOffset, this.#snapshots.newest?.remoteEndOffset ?? 0)) {
      if (this.#ownState() === undefined) return 0;
      this.#roll();
    }
    try {
      await this.dropBefore(index);
    } catch (error) {
      if (!(error instanceof DropError)) throw error;
      this.#context.log.warn('segments.not-dropped', { directory: this.#context.directory, error: error.cause });
    }
    return this.#droppedBytes - droppedBefore;
  }

  rollIfOld(): void {
    if (this.#closed || !this.#writer.isOld(this.#settings)) return;
    this.#roll();
    this.#context.writer.added(this, 0);
  }

  closeSegment(): void {
    if (this.#closed || this.#writer.mustRoll || this.#isCovered || this.#ownState() === undefined) return;
    this.#roll();
    this.#context.writer.added(this, 0);
  }

  segments(): readonly StoredSegment[] {
    const tail = this.#tail;
    const onDisk = this.segmentsOnDisk().map(describeSegment);
    if (tail.isSmall && this.#shared.isEmpty) return onDisk;
    // Report the unwritten entries as part of the last segment, because retention must see them even if they have no file yet.
    const { last } = this.#segments;
    const { index, nextOffset } = this.#writer.written;
    const tailTimestamp = Math.max(tail.maxTimestamp, this.#shared.maxTimestamp);
    const withTail: StoredSegment = {
      base: last?.base ?? { index: index + 1, offset: nextOffset },
      maxTimestamp: async () => Math.max(tailTimestamp, (await last?.maxTimestamp()) ?? -1),
      sizeBytes: (last?.sizeBytes ?? 0) + this.#unwrittenBytes,
      bytesFrom: async (offset) => {
        const sharedBytes = offset <= this.#writer.written.nextOffset ? this.#shared.payloadBytes : 0;
        return sharedBytes + tail.bytesFrom(offset) + ((await last?.bytesFrom(offset)) ?? 0);
      },
      slices: async (count) => (last === undefined ? [] : slicesOf(last, count)),
    };
    return [...onDisk.slice(0, -1), withTail];
  }

  segmentsOnDisk(): readonly Segment[] {
    return [...this.#segments];
  }

  /**
   * Replaces a damaged snapshot by starting a new segment, which writes a new snapshot. Does nothing if the state built from this log is
   * not available yet.
   *
   * If nothing was appended since the damaged snapshot, the new one overwrites it. Otherwise the damaged one is removed, so that later
   * checks do not report it again.
   */
  async renewSnapshot({ index }: SegmentBase): Promise<void> {
    if (this.#closed || this.#ownState() === undefined) return;
    this.#snapshots.forget(index - 1);
    this.#roll();
    await this.flush();
    await this.runExclusive(() => this.#snapshots.removeIfDamaged(index - 1));
  }

  /** Runs `work` while the files hold all written entries, and nothing is written, cleaned or dropped. Skips it if the log is closed. */
  runExclusive(work: () => Promise<void>): Promise<void> {
    return this.#writer.runExclusive(async () => {
      if (!this.#closed) await this.#segments.last?.writeDeferred();
      if (!this.#closed) await work();
    });
  }

  get #cleaner(): LogCleaner {
    this.#usedCleaner ??= new LogCleaner({
      context: this.#context,
      segments: this.#segments,
      snapshots: this.#snapshots,
      writer: this.#writer,
      raise: (index) => this.#raise(this.#segments.firstIndex ?? index, index),
    });
    return this.#usedCleaner;
  }

  cleanable(): readonly CleanableSegment[] {
    return this.#settings.stateAlone === true ? [] : this.#cleaner.describe();
  }

  async clean(throughIndex: number, clean: CleanBatches, signal: AbortSignal): Promise<CleanedSizes> {
    assert(this.#settings.stateAlone !== true, "a state machine's log has no records to clean", this.#context.directory);
    const due = this.#cleaner.segments().filter(({ lastIndex }) => lastIndex <= throughIndex);
    return this.#cleaner.run(due, this.#settings.segmentBytes, clean, signal);
  }

  get cleanedTo(): number {
    return [...this.#segments].find(({ cleaned }) => !cleaned)?.base.offset ?? this.#writer.written.nextOffset;
  }

  /**
   * Copies the unwritten entries into compact blocks for a long wait in memory, and returns their size.
   *
   * Returns undefined during a segment write. Also returns undefined if the last entry is still in the write-ahead log's queue, because the
   * write-ahead log would then keep the original in memory as well.
   */
  hold(): TailSize | undefined {
    const tail = this.#tail;
    if (this.#writer.isBusy || !this.#context.isLogged(must(tail.last, 'entries are pending'))) return undefined;
    this.#context.held(tail.copy());
    this.onReleasable?.();
    return { bytes: tail.bytes, memory: tail.memory };
  }

  runToShare(): NewRun {
    return { group: this.group, entries: this.#tail.run(this.#last.index, Number.POSITIVE_INFINITY).entries };
  }

  acceptRun(run: SharedRun): boolean {
    // Refuse the run (this log's entries in a shared tail file) if, while that file was written, the same entries went to a segment or to
    // another shared file.
    if (this.#closed || !this.#isSynced || this.#tail.firstIndex !== run.firstIndex) return false;
    const taken = this.#tail.run(run.lastIndex, Number.POSITIVE_INFINITY);
    this.#shared.push(run, taken.entries);
    this.#tail.drop(taken);
    this.#drained(taken.bytes);
    this.#context.shared(run.lastIndex);
    return true;
  }

  /** Writes the pending entries to segments, without a sync. Concurrent calls share the pass in flight. */
  write(): Promise<void> {
    return this.#writer.write();
  }

  flush(): Promise<void> {
    return this.#writer.flush(this.#last.index);
  }

  /** Closes the log. Concurrent calls wait for the same close. After a disk error, another call closes whatever is still open. */
  close(leavesTail = false): Promise<void> {
    this.#closing ??= this.#close(leavesTail).catch((error: unknown) => {
      this.#closing = undefined;
      throw error;
    });
    return this.#closing;
  }

  async #close(leavesTail: boolean): Promise<void> {
    if (!this.#closed) {
      this.#closed = true;
      await Promise.all([this.#cleaner.close(), this.#splitter?.close()]);
      const stays = leavesTail && this.#context.writer.hasManyLogs && !this.#writer.mustRoll && this.#tail.bytes < SMALL_TAIL_BYTES;
      await this.#writer.close(!stays && (this.isDue || this.hasSharedRuns) ? this.#last.index : this.#writer.written.index);
    }
    // Retire the segments. Otherwise a late read would reopen their files, and nothing would close them.
    const error = new FlotillaError('NOT_LEADER_OR_FOLLOWER', 'The log was closed on this broker. Refresh metadata and retry.');
    for (const segment of this.#segments) await segment.retire(error);
  }

  /** Closes the log without writing, because it is being deleted. */
  async discard(): Promise<void> {
    this.#closed = true;
    this.#closing ??= Promise.resolve();
    const error = new FlotillaError(
      'NOT_LEADER_OR_FOLLOWER',
      'The log was deleted or replaced on this broker. Refresh metadata and retry.',
    );
    await Promise.all([this.#cleaner.close(), this.#splitter?.close()]);
    await this.#writer.stop(error);
    this.#shared.clear();
    this.#snapshots.releaseAll();
    for (const segment of this.#segments) await segment.retire(error);
  }

  #drained(bytes: number): void {
    this.#context.writer.written(this, bytes);
    if (!this.#closed) this.onReleasable?.();
  }

  #take(entry: Entry): void {
    assert(entry.index === this.#last.index + 1, 'committed entries come in order', { index: entry.index, last: this.#last.index });
    assert(entry.nextOffset >= this.#last.nextOffset, 'offsets never go back (B31)', { index: entry.index, nextOffset: entry.nextOffset });
    if (entry.term !== this.#last.term) this.#terms = this.#terms.concat(termBegunBy(entry));
    if (entry.kind === EntryKind.config) {
      this.#configuration = { index: entry.index, configuration: decodeConfiguration(entry.payload), payload: entry.payload };
    }
    if (entry.kind === EntryKind.setLogStart) this.#startAt(decodeLogStart(entry.payload));
    if (entry.kind === EntryKind.tombstoneFloor) this.#tombstoneFloor = Math.max(this.#tombstoneFloor, decodeTombstoneFloor(entry.payload));
    if (entry.kind === EntryKind.appendTimes) this.appendTimes = decodeAppendTimes(entry.payload);
    if (entry.kind === EntryKind.queue) this.lastQueueIndex = entry.index;
    if (entry.kind === EntryKind.remoteTier) this.#takeRemote(decodeRemoteTier(entry.payload));
    if (entry.recordCount > 0) this.appendedBytes += entry.payload.length;
    this.#last = entry;
  }

  #takeRemote(remote: RemoteTier): void {
    assert(remote.endOffset <= this.nextOffset, 'only committed records are uploaded', { ...remote, nextOffset: this.nextOffset });
    const hasMoved = remote.localStartOffset > this.localStartOffset;
    this.remote = remote;
    if (hasMoved) this.reclaimSoon();
  }

  /** Moves the log start offset, which readers see immediately. The next {@link reclaim} drops the segments below it. */
  #startAt(offset: number): void {
    assert(offset <= this.nextOffset, 'a log starts at or before its end', { offset, nextOffset: this.nextOffset });
    if (offset <= this.logStartOffset) return;
    this.#logStartOffset = offset;
    this.reclaimSoon();
  }

  #roll(): void {
    const after = this.#last;
    const state = this.#ownState();
    const snapshot = state && {
      group: this.#context.group,
      lastIndex: after.index,
      lastTerm: after.term,
      nextOffset: after.nextOffset,
      logStartOffset: this.logStartOffset,
      chain: chainOf(after),
      terms: this.#terms,
      configuration: describeConfiguration(this.#configuration),
      tombstoneFloor: this.tombstoneFloor,
      remote: this.remote,
      appendTimes: this.appendTimes.length === 0 ? undefined : this.appendTimes,
      state,
    };
    this.#writer.roll({ after, snapshot });
  }

  #ownState(): Uint8Array | undefined {
    return this.snapshotSource?.(this.#last.nextOffset, this.#last.index);
  }

  /** Makes the new start durable, and then removes the segments. After a crash, recovery removes what is left of them. */
  async #drop(index: number): Promise<void> {
    const floor = Math.min(index, this.#snapshots.coveredBelow, this.#snapshots.pinnedFrom);
    const first = this.#segments.ofIndex(floor);
    const isRaised = first === undefined || first === this.#segments.first;
    if (this.#closed || (isRaised && this.#dropped.length === 0)) return;
    try {
      if (!isRaised) {
        await this.#raise(first.base.index, first.base.index, this.remote === undefined ? first.base.offset : 0);
        this.#dropped.push(...this.#segments.dropBefore(first));
      }
      for (let segment = this.#dropped[0]; segment !== undefined; segment = this.#dropped[0]) {
        await segment.remove();
        this.#droppedBytes += segment.sizeBytes;
        this.#dropped.shift();
      }
      await this.#context.disk.syncDirectory(this.#context.directory);
    } catch (error) {
      throw new DropError(error);
    }
  }

  /** Durably records the log's new start, which never moves back. */
  async #raise(firstIndex: number, firstReplicableIndex: number, logStartOffset = 0): Promise<void> {
    const start = {
      firstIndex,
      firstReplicableIndex: Math.max(firstReplicableIndex, this.firstReplicableIndex),
      logStartOffset: Math.max(logStartOffset, this.logStartOffset),
    };
    await this.#snapshots.raise(start, (snapshot) => this.#completed(snapshot));
    this.#segments.firstReplicableIndex = start.firstReplicableIndex;
    this.#logStartOffset = Math.max(start.logStartOffset, this.#logStartOffset);
  }

  get #start(): LogStart {
    const { firstReplicableIndex, logStartOffset } = this;
    return { firstIndex: this.#segments.firstIndex ?? this.writtenIndex + 1, firstReplicableIndex, logStartOffset };
  }

  /** Adds the facts that a snapshot from an earlier release lacks, before the entries that show them are removed. */
  async #completed(stored: SegmentSnapshot): Promise<SegmentSnapshot> {
    const snapshot = { ...stored, terms: this.#terms.filter(({ index }) => index <= stored.lastIndex) };
    if (snapshot.chain !== undefined) return snapshot;
    const segment = this.#segments.ofIndex(snapshot.lastIndex);
    const row = must(await segment?.rowOf(snapshot.lastIndex), 'a segment holds the last entry of the snapshot', snapshot.lastIndex);
    return { ...snapshot, group: this.#context.group, lastTerm: row.term, chain: chainOf(row) };
  }
}

function describeSegment(segment: Segment): StoredSegment {
  return {
    base: segment.base,
    maxTimestamp: () => segment.maxTimestamp(),
    sizeBytes: segment.sizeBytes,
    bytesFrom: (offset) => segment.bytesFrom(offset),
    slices: (count) => slicesOf(segment, count),
  };
}

function positionOf({ index, term, nextOffset, chainHigh, chainLow }: LogPosition): LogPosition {
  return { index, term, nextOffset, chainHigh, chainLow };
}
