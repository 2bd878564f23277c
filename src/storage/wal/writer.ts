/**
 * Writes the queue of the write-ahead log to its files.
 *
 * Flushes: one frame is in flight at a time, so a frame that fails verification is a torn tail if and only if no later frame exists.
 * Everything queued meanwhile shares the next frame (group commit). After 50 ms without a flush, a mark-only frame (one without rows)
 * records that the last frame is durable.
 *
 * Files are recycled oldest first. The segments of the groups in the file are synced, its live entries (uncommitted ones and small
 * tails, see recycling.ts) are appended again, and a frame declares the file void (oldestGeneration). Only then is it overwritten. Each
 * file starts with every group's HardState.
 */
import { assert } from '../../base/assert.ts';
import type { Environment, Logger, Timer } from '../../base/environment.ts';
import { FlotillaError, sentenceOf } from '../../base/errors.ts';
import type { GroupKey } from '../../base/ids.ts';
import { LatencyHistogram } from '../../base/latency-histogram.ts';
import type { Entry } from '../../entry/entry.ts';
import { areFewNoops } from '../payload.ts';
import type { WalStatistics } from '../types.ts';
import type { WalFiles } from './files.ts';
import { type Crc32, FrameBuffer, frameBytes, type NewRow, PAGE_BYTES, ROW_BYTES, RowKind } from './frame.ts';
import type { WalGroup } from './groups.ts';
import { WalQueue, type WalRecord } from './queue.ts';
import { Recycling } from './recycling.ts';
import { WalStall } from './stall.ts';
import { WalWiper } from './wiper.ts';

/**
 * The idle time after which an empty frame is written, to record that the last frame is durable. Until then, damage to the last frame would
 * look like a torn write.
 */
const IDLE_MARK_MS = 50;
/**
 * After a startup with a short first file, the second file is created this much later. By then startup is over, and writes need not wait
 * for it.
 */
export const SECOND_FILE_MS = 500;
/**
 * Each file reserves a sixteenth of its size, but at least this much, for entries that are copied out of an older file before that file is
 * reused.
 */
const MIN_RESERVE_BYTES = 4 * PAGE_BYTES;
/** The fraction of a file, not counting its initial HardStates, that may be filled with unwritten entries copied from the oldest file. */
const CARRIED_SHARE = 1 / 4;

export interface WalSettings {
  /** The size of each file in bytes, a multiple of 4 KiB. Default: 64 MiB. */
  readonly fileBytes: number;
  /**
   * How many files are in use before the oldest is recycled, at least 2. Default: 4. Up to twice as many are used while recycling waits for
   * segments.
   */
  readonly files: number;
  /** The size limit of one frame in bytes, unless a single entry is larger. Default: 4 MiB. */
  readonly maxFrameBytes: number;
}

export const DEFAULT_WAL_SETTINGS: WalSettings = { fileBytes: 64 << 20, files: 4, maxFrameBytes: 4 << 20 };

export interface WalOptions {
  readonly environment: Environment;
  readonly crc32: Crc32;
  readonly log: Logger;
  readonly settings: WalSettings;
  /** Writes and syncs the group's committed entries. It is called before a file that holds its entries is recycled. */
  readonly flushSegments: (group: GroupKey) => Promise<void>;
  /**
   * Called before `flushSegments`. It makes the committed entries of some of the groups durable in one shared file, and returns those
   * groups.
   */
  readonly shareTails?: (groups: readonly GroupKey[]) => Promise<ReadonlySet<GroupKey>>;
  /** False while the disk is too full for more than one file beyond `settings.files`. The log then waits for recycling. Default: true. */
  readonly mayGrow?: () => boolean;
  /** False while the disk is so full that a wipe (wiper.ts) must wait. Default: true. */
  readonly mayWipe?: () => boolean;
  /** Called once, when a write or sync failed. The process must exit (hazard B25). */
  readonly failed: (error: Error) => void;
}

/** The position at which a recovered log continues. */
export interface WalPosition {
  readonly lsn: number;
  readonly checksum: number;
  /** Frames up to this lsn are known to be durable. The content of later frames is written again. */
  readonly durableUpTo: number;
  readonly generation: number;
  /** Groups that have records in each generation still in use. */
  readonly touched: Map<number, Set<WalGroup>>;
  /**
   * The groups that have records in frames not known to be durable (above `durableUpTo`), each with its entries from those frames. Startup
   * writes these again.
   */
  readonly unproven: ReadonlyMap<WalGroup, readonly Entry[]>;
}

/**
 * Runs the flush loop, switches files, and prepares the next free file.
 *
 * `#preparing` is the state of that preparation. `creating`: a new file is being allocated. `syncing`: the segments of the groups in the
 * oldest file are being synced. `moving`: the flush loop copies that file's live entries to the current file, and then frees it. Only one
 * frame is in flight at a time, and nothing is written after a failure.
 */
export class WalWriter {
  readonly #options: WalOptions;
  readonly #files: WalFiles;
  readonly #groups: Map<GroupKey, WalGroup>;
  readonly #touched: Map<number, Set<WalGroup>>;
  /** For each file that this process started, the highest index that it holds for each group. */
  readonly #highest = new Map<number, Map<WalGroup, number>>();
  /** The records that are not durable yet, in order. */
  readonly queue: WalQueue;
  readonly wiper: WalWiper;
  readonly #buffer: FrameBuffer;
  readonly #maxFrameBytes: number;
  #lsn: number;
  #checksum: number;
  #durableUpTo: number;
  #generation: number;
  #oldestGeneration: number;
  #nonce = 0;
  /** Where the next frame goes in the current file. */
  #position = 0;
  /** The size of the frames that begin the current file. */
  #headBytes = 0;
  #starting = true;
  /** True until startup has rewritten everything that is not known to be durable. */
  #rewriting = true;
  #flushing: Promise<void> | undefined;
  readonly #stall: WalStall;
  #lastFlushMs = 0;
  #idleTimer: Timer | undefined;
  #secondFileTimer: Timer | undefined;
  /** True if the last frame has no rows. It then already records that all earlier rows are durable, so no idle frame is needed. */
  #marked = false;
  /**
   * The generation of the file that was being written when records last became obsolete, or when a reused file had little data to keep.
   * Files started after it hold only data that is still needed, so reusing them would free nothing.
   */
  #voidAt: number;
  #preparing: 'no' | 'creating' | 'syncing' | 'moving' = 'no';
  #preparation: Promise<void> = Promise.resolve();
  /** Set while the oldest file's segments are synced and its entries are moved. */
  #recycling: Recycling | undefined;
  #failure: FlotillaError | undefined;
  #closed = false;
  #flushes = 0;
  #bytes = 0;
  #rotations = 0;
  readonly #latencies = new LatencyHistogram();
  readonly #queueWaits = new LatencyHistogram();

  constructor(options: WalOptions, files: WalFiles, groups: Map<GroupKey, WalGroup>, position: WalPosition) {
    const { settings } = options;
    assert(settings.files >= 2, 'the WAL has at least two files', settings.files);
    this.#options = options;
    this.#files = files;
    this.#groups = groups;
    this.#touched = position.touched;
    this.#maxFrameBytes = Math.min(settings.maxFrameBytes, Math.floor(settings.fileBytes / 4 / PAGE_BYTES) * PAGE_BYTES);
    this.queue = new WalQueue(this.#maxFrameBytes);
    this.#buffer = new FrameBuffer(options.crc32);
    this.#stall = new WalStall(options.environment);
    this.wiper = new WalWiper({
      environment: options.environment,
      files,
      hasRoom: () => options.mayWipe?.() ?? true,
      retireOldest: () => this.#retireEarly(),
      due: () => this.#kick(),
    });
    this.#lsn = position.lsn;
    this.#checksum = position.checksum;
    this.#durableUpTo = position.durableUpTo;
    this.#generation = position.generation;
    this.#voidAt = position.generation;
    this.#oldestGeneration = files.usedCount > 0 ? files.oldest.generation : position.generation + 1;
  }

  /**
   * Switches to a new file and rewrites everything that is not known to be durable (hazard B25). The files of the generations in
   * `unprovenFiles` hold nothing else. Call it once, before anything else.
   */
  async start(unproven: ReadonlyMap<WalGroup, readonly Entry[]>, unprovenFiles: readonly number[]): Promise<void> {
    if (this.#files.count > 0) this.wiper.written();
    await this.#rotate();
    for (const [group, entries] of unproven) {
      if (group.forgotten) {
        this.queue.push({ group, kind: RowKind.forget, term: 0, index: 0, extra: 0, entries: undefined });
        continue;
      }
      // The rewritten frame may have contained a truncation, so record where the log ends before writing its entries.
      const last = group.liveEntries.at(-1)?.index ?? group.synced;
      this.queue.push({ group, kind: RowKind.truncate, term: 0, index: last, extra: 0, entries: undefined });
      this.queue.pushEntries(group, RowKind.moved, entries);
    }
    while (!this.queue.empty) await this.#flushFrame();
    this.#rewriting = false;
    this.#durableUpTo = this.#lsn;
    await this.#freeUnproven(unprovenFiles);
    // Each startup switches to a new file, so recycle here, or a process that keeps dying early would fill the disk. Uncommitted entries
    // may still need more files than the limit.
    this.#voidAt = this.#generation;
    while (this.#files.usedCount >= 2 * this.#options.settings.files && !this.#isDense)
      if (!(await this.#retireOldest())) await this.#rotate();
    this.#starting = false;
    // Request an empty frame that marks the startup's last frame as durable. Recovery ignores the frames of this startup unless such a
    // later frame exists.
    this.#marked = false;
    this.flushWhenIdle();
    if (this.#isInShortFile)
      this.#secondFileTimer = this.#options.environment.after(SECOND_FILE_MS, () => this.#prepare(this.#isInShortFile));
  }

  /**
   * Frees files whose content is now in the current file. They may not have reached the disk, so a frame declares them void before any is
   * overwritten.
   */
  async #freeUnproven(generations: readonly number[]): Promise<void> {
    this.#oldestGeneration = this.#files.oldestExcept(generations).generation;
    if (frameBytes(0, 0) > this.#remainingBytes(false)) await this.#rotate();
    else await this.#writeFrame([], false);
    for (const generation of generations) {
      this.#touched.delete(generation);
      await this.#files.retire(generation);
    }
  }

  /** Set once a write or sync has failed. Nothing is written after that. */
  get failure(): FlotillaError | undefined {
    return this.#failure;
  }

  get isClosed(): boolean {
    return this.#closed;
  }

  /** The generation of the file whose live entries are being moved, or soon will be. */
  get recycledGeneration(): number | undefined {
    return this.#preparing === 'syncing' || this.#preparing === 'moving' ? this.#files.oldest.generation : undefined;
  }

  stalledMs(): number {
    return this.#stall.ms;
  }

  /** Resolves when everything queued is durable. */
  flush(): Promise<void> {
    return new Promise((resolve, reject) => {
      this.queue.pushBarrier({ resolve, reject, queuedMs: this.#options.environment.monotonicMs() });
      this.#kick();
    });
  }

  async close(): Promise<void> {
    if (this.#closed) return;
    this.#closed = true;
    this.#idleTimer?.cancel();
    this.#secondFileTimer?.cancel();
    this.wiper.stop();
    while (this.#failure === undefined && (this.#preparing === 'syncing' || this.#preparing === 'creating')) await this.#preparation;
    while (
      this.#failure === undefined &&
      (this.#flushing !== undefined || !this.queue.empty || this.#preparing === 'moving' || !this.#marked)
    ) {
      if (this.#flushing === undefined && this.queue.empty) this.queue.pushBarrier(undefined);
      this.#kick();
      await this.#flushing;
    }
    if (this.#failure === undefined) await this.#preparation;
    await this.#files.close();
  }

  get statistics(): WalStatistics {
    return {
      flushes: this.#flushes,
      bytes: this.#bytes,
      fileTurns: this.#rotations,
      latencies: this.#latencies,
      queueWaits: this.#queueWaits,
    };
  }

  /**
   * How many more bytes of disk the write-ahead log will take until it has its normal size. The extra files that `mayGrow` allows do not
   * count.
   */
  get growthBytes(): number {
    const { files, fileBytes } = this.#options.settings;
    return Math.max(0, (files + 1) * fileBytes - this.#files.totalBytes);
  }

  #kick(): void {
    if (this.#flushing !== undefined || this.#failure !== undefined || this.#starting) return;
    this.#flushing = this.#flushAll();
  }

  async #flushAll(): Promise<void> {
    try {
      while (!this.queue.empty || this.#preparing === 'moving' || this.wiper.isDue) {
        if (this.wiper.isDue) await this.#stall.waitFor(() => this.wiper.step());
        await this.#flushFrame();
      }
    } catch (error) {
      this.#fail(error);
    }
    this.#flushing = undefined;
    this.flushWhenIdle();
  }

  async #flushFrame(): Promise<void> {
    if (this.#preparing === 'moving' && !(await this.#retireOldest({ yields: true }))) await this.#rotate();
    if (this.queue.empty) return;
    if (this.#grantedBytes() <= 0) await this.#stall.waitFor(() => this.#awaitGrant());
    const { records, bytes } = this.queue.take(this.#grantedBytes());
    if (frameBytesOf(records, bytes) > this.#remainingBytes(true)) await this.#rotate();
    const oldest = records.find(({ waiter }) => waiter !== undefined)?.waiter;
    if (oldest !== undefined) this.#queueWaits.record(this.#options.environment.monotonicMs() - oldest.queuedMs);
    await this.#writeFrame(this.#applyAll(records), false);
    noteDurable(records);
    this.queue.completed(bytes);
    this.#prepare();
  }

  #grantedBytes(): number {
    return this.#recycling?.grantedBytes(this.#roomBytes) ?? Number.POSITIVE_INFINITY;
  }

  async #awaitGrant(): Promise<void> {
    while (this.#grantedBytes() <= 0) {
      await Promise.race([this.#recycling?.nextStep(), this.#preparation]);
      if (this.#failure !== undefined) throw this.#failure;
    }
  }

  /** About how many bytes of frames fit before the log must wait for its oldest file. */
  get #roomBytes(): number {
    const { files, fileBytes } = this.#options.settings;
    const moreFiles = Math.max(this.#files.freeCount, 2 * files - this.#files.usedCount);
    return Math.max(0, this.#remainingBytes(true)) + moreFiles * Math.max(0, fileBytes - this.#headBytes - this.#reserveIn(fileBytes));
  }

  #applyAll(records: readonly WalRecord[]): NewRow[] {
    const rows: NewRow[] = [];
    for (const record of records) this.#apply(record, rows);
    return rows;
  }

  /** Applies a record to the group's state and adds its row to the frame. It becomes durable with that frame. */
  #apply(record: WalRecord, rows: NewRow[]): void {
    const { group, kind, entries } = record;
    if (group === undefined) return;
    switch (kind) {
      case RowKind.hardState:
        group.hardState = { term: record.term, vote: record.index as WalGroup['hardState']['vote'], commit: record.extra };
        break;
      case RowKind.truncate:
        this.#voidAt = this.#generation;
        group.truncate(record.index);
        break;
      case RowKind.entries:
        this.#touch(group, entries);
        if (entries !== undefined) for (const entry of entries) group.append(entry, this.#generation);
        break;
      case RowKind.moved:
        this.#touch(group, entries);
        if (entries !== undefined) group.moved(entries, this.#generation);
        break;
      case RowKind.synced:
        this.#voidAt = this.#generation;
        group.synced = Math.max(group.synced, record.index);
        group.flushed = Math.max(group.flushed, record.index);
        group.inSegments = Math.max(group.inSegments, record.index - record.extra);
        group.release(record.index);
        break;
      case RowKind.forget:
        this.#voidAt = this.#generation;
        group.forgotten = true;
    }
    rows.push(rowOf(group, record));
  }

  #touch(group: WalGroup, entries: readonly Entry[] | undefined): void {
    if (entries !== undefined && !areFewNoops(entries)) this.wiper.written();
    const highest = this.#highest.get(this.#generation);
    highest?.set(group, Math.max(highest.get(group) ?? 0, entries?.at(-1)?.index ?? 0));
    let groups = this.#touched.get(this.#generation);
    if (groups === undefined) {
      groups = new Set();
      this.#touched.set(this.#generation, groups);
    }
    groups.add(group);
  }

  async #writeFrame(rows: readonly NewRow[], firstOfFile: boolean): Promise<void> {
    const { file, size } = this.#files.current;
    const frame = {
      firstOfFile,
      generation: this.#generation,
      oldestGeneration: this.#oldestGeneration,
      lsn: this.#lsn + 1,
      durableUpTo: this.#durableUpTo,
      previousChecksum: this.#checksum,
      nonce: this.#nonce,
    };
    const { bytes, checksum } = this.#buffer.encode(frame, rows);
    assert(this.#position + bytes.length <= size, 'a frame fits its file; raise walFileBytes', { bytes: bytes.length, size });
    const startedMs = this.#options.environment.monotonicMs();
    this.#stall.frameStarted();
    await file.writeSynced(this.#position, [bytes]);
    this.#stall.frameEnded();
    this.#lastFlushMs = this.#options.environment.monotonicMs();
    this.#latencies.record(this.#lastFlushMs - startedMs);
    this.#lsn = frame.lsn;
    this.#checksum = checksum;
    if (!this.#rewriting) this.#durableUpTo = frame.lsn;
    this.#position += bytes.length;
    this.#files.written(this.#position);
    this.#marked = rows.length === 0;
    this.#flushes++;
    this.#bytes += bytes.length;
  }

  /** Switches to a free file, which starts with every group's HardState. */
  async #rotate(): Promise<void> {
    if (this.#files.freeCount === 0) await this.#stall.waitFor(() => this.#awaitFreeFile());
    this.#files.rotate(++this.#generation);
    this.#highest.set(this.#generation, new Map());
    this.#nonce = this.#options.environment.uint32();
    this.#position = 0;
    this.#rotations++;
    const rows: NewRow[] = [];
    for (const group of this.#groups.values()) headRows(group, rows);
    const limit = Math.max(1, Math.floor(this.#maxFrameBytes / (2 * ROW_BYTES)) - 1);
    for (let from = 0; from === 0 || from < rows.length; from += limit) await this.#writeFrame(rows.slice(from, from + limit), from === 0);
    this.#headBytes = this.#position;
  }

  async #awaitFreeFile(): Promise<void> {
    const progressed = () => this.#stall.progressed();
    while (this.#files.freeCount === 0) {
      if (this.#failure !== undefined) throw this.#failure;
      const { settings, mayGrow } = this.#options;
      const full = this.#files.count >= (mayGrow?.() === false ? settings.files + 1 : 2 * settings.files);
      if (this.#preparing === 'creating' || (this.#preparing === 'syncing' && full)) await this.#preparation;
      else if (this.#preparing !== 'moving' || !(await this.#retireOldest())) await this.#files.create({ progressed });
    }
  }

  /** Ensures that a free file is ready when the current one is full, and that no more files are in use than configured. */
  #prepare(isEarly = false): void {
    // Do not recycle while startup is rewriting. A startup that dies before it has finished is ignored, so no data may exist only in its
    // frames.
    if (this.#preparing !== 'no' || this.#rewriting || this.#closed || this.#failure !== undefined) return;
    const excess = this.#files.usedCount - this.#options.settings.files;
    const soonFull = this.#files.freeCount === 0 && (isEarly || this.#position > this.#files.current.size / 2);
    if (!soonFull && (excess <= 0 || this.#isDense)) return;
    this.#begin(excess < 0 || this.#isDense ? 'creating' : 'syncing');
  }

  /** Takes the next step towards retiring the oldest file, although no room is needed. The current file must first be left. */
  async #retireEarly(): Promise<void> {
    if (this.#preparing !== 'no') return;
    if (this.#files.usedCount > 1) this.#begin('syncing');
    else if (this.#files.freeCount === 0) this.#begin('creating');
    else await this.#rotate();
  }

  #begin(step: 'creating' | 'syncing'): void {
    this.#preparing = step;
    this.#preparation = (step === 'creating' ? this.#create() : this.#syncOldest()).catch((error: unknown) => this.#fail(error));
  }

  get #isInShortFile(): boolean {
    return !this.#files.isReusable(this.#files.current);
  }

  get #isDense(): boolean {
    return this.#files.oldest.generation > this.#voidAt;
  }

  async #create(): Promise<void> {
    await this.#files.create({ inBackground: true, progressed: () => this.#stall.progressed() });
    this.#preparing = 'no';
  }

  async #syncOldest(): Promise<void> {
    const { generation } = this.#files.oldest;
    const groups = this.#touched.get(generation) ?? [];
    const carryBytes = Math.min(this.#roomBytes, (this.#options.settings.fileBytes - this.#headBytes) * CARRIED_SHARE);
    this.#recycling = new Recycling({ generation, groups, highest: this.#highest.get(generation), carryBytes });
    const shared = await this.#options.shareTails?.(this.#recycling.toSync.map(({ key }) => key));
    await this.#recycling.syncSegments(async ({ key }) => {
      if (!shared?.has(key)) await this.#options.flushSegments(key);
      this.#stall.progressed();
    });
    // The segments are synced, so the oldest file's remaining entries can be moved now. The flush loop does that, so wake it. A switch of
    // files that waited for the segments can then continue.
    this.#preparing = 'moving';
    this.#kick();
  }

  /**
   * Copies the entries that are still needed from the oldest file to the current one, declares the oldest file obsolete, and frees it.
   * Returns false if the current file has no room for all entries, in which case the rest must still be moved.
   *
   * The copies may overtake queued records, because they only repeat the state as of the last frame. With `yields`, the method returns true
   * early, after one frame, if more entries remain to be copied and other records are waiting. It must then be called again.
   */
  async #retireOldest({ yields = false } = {}): Promise<boolean> {
    const { generation } = this.#files.oldest;
    const recycling = this.#recycling;
    const moves = new WalQueue(this.#maxFrameBytes);
    for (const group of this.#touched.get(generation) ?? []) {
      if (group.forgotten) continue;
      // Repeat the `synced` row from the segment flush, which may still be queued behind others. Without it, recovery would consider the
      // entries missing.
      if (group.flushed > group.synced) moves.push(group.syncedRecord(group.flushed));
      for (const run of group.runsIn(generation)) moves.pushEntries(group, RowKind.moved, run);
    }
    // Count the copied bytes, to judge below whether reusing the file freed enough. Leave out the entries that logs deliberately keep
    // unwritten: they reach segments in time, so they do not show that reuse is futile.
    let moved = -(recycling?.bytesToCarry ?? 0);
    do {
      const { records, bytes } = moves.take();
      moved += bytes;
      if (frameBytesOf(records, bytes) > this.#remainingBytes(false)) return false;
      const rows = this.#applyAll(records);
      // Declare the file void in the frame with its last moved entries. Then either all of them are durable, or the old file is still
      // valid.
      // The new oldest generation is not simply the next number, because a crash during a switch uses up a generation that has no file.
      if (moves.empty) this.#oldestGeneration = this.#files.oldestExcept([generation]).generation;
      await this.#writeFrame(rows, false);
      if (recycling === undefined) continue;
      recycling.bytesToCarry = Math.max(0, recycling.bytesToCarry - bytes - records.length * ROW_BYTES);
      if (yields && recycling.bytesToCarry > 0 && !moves.empty && !this.queue.empty) return true;
    } while (!moves.empty);
    await this.#files.retire(generation);
    for (const group of this.#touched.get(generation) ?? []) group.releaseWritten();
    if (moved < this.#files.current.size / 2) this.#voidAt = this.#generation;
    this.#touched.delete(generation);
    this.#highest.delete(generation);
    this.#recycling = undefined;
    this.#preparing = 'no';
    return true;
  }

  /** Returns the bytes left in the current file. With `keepReserve`, excludes the space reserved for {@link #retireOldest}. */
  #remainingBytes(keepReserve: boolean): number {
    const { size } = this.#files.current;
    return size - this.#position - (keepReserve ? this.#reserveIn(size) : 0);
  }

  #reserveIn(fileBytes: number): number {
    return Math.min(Math.max(fileBytes / 16, MIN_RESERVE_BYTES), fileBytes / 4) + (this.#recycling?.bytesToCarry ?? 0);
  }

  /** Schedules an idle flush. It writes queued records even if no flush was requested, and records that the last frame is durable. */
  flushWhenIdle(): void {
    if (this.#idleTimer !== undefined || this.#closed || this.#starting || this.#failure !== undefined) return;
    if (this.#marked && this.queue.empty) return;
    const wait = Math.max(1, this.#lastFlushMs + IDLE_MARK_MS - this.#options.environment.monotonicMs());
    this.#idleTimer = this.#options.environment.after(wait, () => {
      this.#idleTimer = undefined;
      const idle = this.#options.environment.monotonicMs() - this.#lastFlushMs >= IDLE_MARK_MS;
      if (this.#flushing !== undefined) return;
      if (!idle) return this.flushWhenIdle();
      if (this.queue.empty) this.queue.pushBarrier(undefined);
      this.#kick();
    });
  }

  /**
   * Fails the log permanently. Disk errors are never retried, because the page cache may have dropped the data that it failed to write
   * (hazard B25).
   */
  #fail(error: unknown): void {
    if (this.#failure !== undefined) return;
    this.#failure = new FlotillaError(
      'STORAGE_ERROR',
      `The write-ahead log could not be written: ${sentenceOf(error)} Check the disk, then restart.`,
      {
        cause: error,
      },
    );
    this.wiper.stop();
    this.#options.log.error('wal.failed', { error });
    this.queue.failAll(this.#failure);
    this.#options.failed(this.#failure);
  }
}

/** Returns the size of the frame for these records. `bytes` is their queued size, which includes one row for each. */
function frameBytesOf(records: readonly WalRecord[], bytes: number): number {
  let rowCount = 0;
  for (const { group } of records) if (group !== undefined) rowCount++;
  return frameBytes(rowCount, bytes - rowCount * ROW_BYTES);
}

function noteDurable(records: readonly WalRecord[]): void {
  for (const { group, kind, index, extra } of records)
    if (kind === RowKind.synced && group !== undefined) group.syncedDurably = Math.max(group.syncedDurably, index - extra);
}

function rowOf(group: WalGroup, record: Pick<NewRow, 'kind' | 'term' | 'index' | 'extra' | 'entries'>): NewRow {
  const { kind, term, index, extra, entries } = record;
  return { group: group.key, kind, damaged: group.damaged, term, index, extra, sequence: ++group.sequence, entries };
}

function headRows(group: WalGroup, rows: NewRow[]): void {
  const { term, vote, commit } = group.hardState;
  rows.push(rowOf(group, { kind: RowKind.hardState, term, index: vote, extra: commit, entries: undefined }));
  if (group.synced > 0) rows.push(rowOf(group, group.syncedRecord()));
}
