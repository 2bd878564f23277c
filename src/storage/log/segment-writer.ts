/**
 * Schedules the segment writes of all logs. It writes committed entries lazily and in large runs, so that a thousand partitions need only
 * one timer. On a broker with many logs, small tails are held instead of written (held-tails.ts), and go to shared files when the
 * memory is full (tails/shared-tails.ts). It also drops the segments below each log's start.
 */
import type { Clock, Scheduler, Timer } from '../../base/environment.ts';
import type { GroupKey } from '../../base/ids.ts';
import type { NewRun } from '../tails/file.ts';
import type { SharedRun, SharedTails } from '../tails/shared-tails.ts';
import { HeldTails, MAX_HELD_MEMORY, SMALL_TAIL_BYTES, type TailSize } from './held-tails.ts';

/** How long committed entries may wait until they are written or held. */
const WRITE_AFTER_MS = 200;
/** A log with this many pending bytes is written immediately. A run this long is worth writing past the page cache. */
const WRITE_AT_BYTES = 2 << 20;
/** With this many pending bytes over all logs, all of them are written or held immediately. */
const WRITE_ALL_AT_BYTES = 32 << 20;
/**
 * A log with this many unsynced bytes in the page cache is synced, long before the write-ahead log requires it. Otherwise the kernel would
 * write them out in bursts of hundreds of MB, and each burst would stall the syncs of the write-ahead log.
 */
export const SYNC_AT_BYTES = 8 << 20;
/** How long segments below the start of a log may stay. */
const RECLAIM_AFTER_MS = 200;
/** How many logs are written concurrently, regardless of size. More large writes would leave the write-ahead log waiting for a thread. */
const CONCURRENT = 2;
/**
 * Limits on the number and the total size of concurrent segment writes, beyond the {@link CONCURRENT} that may always run. Small writes are
 * short, but each waits for a turn of the event loop, so more of them must overlap.
 */
const MAX_CONCURRENT = 32;
const MAX_CONCURRENT_BYTES = 1 << 20;
/**
 * How many logs have their unwritten entries copied into compact blocks in one turn of the event loop. The remaining logs wait for the next
 * turn.
 */
export const HELD_PER_TURN = 256;
/**
 * The most logs whose unwritten entries go into one shared tail file. It is limited because all those logs are updated in one turn of the
 * event loop.
 */
const TAILS_PER_FILE = 2_048;
/** A log with this many unwritten bytes writes them to its own segment. In a shared tail file they would cost another write and a read. */
const MAX_RUN_BYTES = 32 << 10;
/**
 * On a broker with more logs than this, any log with few unwritten entries may put them in a shared tail file, even beyond {@link
 * MAX_RUN_BYTES}. With so many logs, the number of segment syncs limits throughput long before the bytes do.
 */
export const CROWDED_LOGS = 4_096;
/**
 * How many logs are written at a time because their entries have waited in memory for too long. Thousands may become too old together, so
 * they are spread over rounds, one per {@link OVERDUE_ROUND_MS}.
 */
const OVERDUE_PER_ROUND = 32;
const OVERDUE_ROUND_MS = 1_000;

/** Settings for keeping a log's few unwritten entries (its tail) in memory instead of writing them to a segment (held-tails.ts). */
export interface HoldSettings {
  /** True if the broker has so many logs that small tails are kept in memory instead of written. Read on each use. */
  readonly isOn: boolean;
  /** Whether the broker has more than {@link CROWDED_LOGS}. Read on each use. Default: false. */
  readonly isCrowded?: boolean;
  /** The memory for all held tails in bytes. Default: 64 MiB. */
  readonly maxMemory?: number | undefined;
  /**
   * Multiplies {@link WRITE_ALL_AT_BYTES}, the total of unwritten bytes at which all logs are flushed to segments or to compact memory.
   * Default: 1.
   */
  readonly budgetScale?: number | undefined;
  /** The shared tail files, or undefined while tails may not go there. Read on each use. */
  readonly shared?: Pick<SharedTails, 'write'> | undefined;
}

/** What {@link SegmentWriter} needs from a log. */
export interface WritableLog {
  readonly pendingBytes: number;
  /**
   * True if the log's unwritten entries need attention soon. If false, they may wait for more entries, or for the write-ahead log to
   * request a flush.
   */
  readonly isDue: boolean;
  /** True if the log's unwritten entries may be kept in memory. False if they must be written, however few they are. */
  readonly mayHold: boolean;
  /** Prepares the pending entries for a long wait, and returns their size. Returns undefined if that is not possible yet. */
  hold(): TailSize | undefined;
  /** Whether the pending entries may go to a shared file now. */
  readonly mayShare: boolean;
  runToShare(): NewRun;
  /**
   * Drops unwritten entries from memory, now that `run` holds them durably in a shared tail file. Returns false if the log no longer needs
   * the run.
   */
  acceptRun(run: SharedRun): boolean;
  readonly hasSharedRuns: boolean;
  /** Writes the pending entries. Concurrent calls share one pass. */
  write(): Promise<void>;
  /** The written bytes that wait in the page cache for a sync. */
  readonly unsyncedBytes: number;
  /** Writes and syncs. */
  flush(): Promise<void>;
  /** Drops the whole segments below the log's start offset, and returns the freed bytes. */
  reclaim(): Promise<number>;
}

/**
 * Decides when each log's pending entries are written. A log with new entries is *dirty*. When the timer fires or enough bytes are pending,
 * a dirty log becomes *due* (queued for a write) or *held* (kept in memory). A held log is written or moved to a shared file when the
 * memory is full, and is written when it is too old. Any disk error calls `failed`.
 */
export class SegmentWriter {
  readonly #scheduler: Scheduler & Pick<Clock, 'monotonicMs'>;
  readonly #holding: HoldSettings;
  /** Called when entries could not be written. The process must exit. */
  readonly failed: (error: unknown) => void;
  readonly #dirty = new Set<WritableLog>();
  readonly #due = new Set<WritableLog>();
  readonly #held: HeldTails<WritableLog>;
  /** Logs that still have unwritten entries which could be neither written nor kept in compact memory. The timer tries them again. */
  readonly #later = new Set<WritableLog>();
  /** Logs whose unwritten entries are queued for the next shared tail file. */
  readonly #toShare = new Set<WritableLog>();
  #isSharing = false;
  /** True while a pass over the logs with new entries is paused until the next turn of the event loop. */
  #isBetweenSlices = false;
  readonly #reclaimable = new Set<WritableLog>();
  readonly #unsynced = new Set<WritableLog>();
  #isSyncing = false;
  #isClosed = false;
  #pendingBytes = 0;
  #writing = 0;
  #writingBytes = 0;
  #timer: Timer | undefined;
  #overdueTimer: Timer | undefined;
  #reclaimTimer: Timer | undefined;
  #reclaiming = false;

  constructor(
    scheduler: Scheduler & Pick<Clock, 'monotonicMs'>,
    failed: (error: unknown) => void,
    holding: HoldSettings = { isOn: false },
  ) {
    this.#scheduler = scheduler;
    this.#holding = holding;
    this.#held = new HeldTails(holding.maxMemory ?? MAX_HELD_MEMORY);
    this.failed = failed;
  }

  /** The bytes of all logs that wait for a segment write. Entries that are deliberately kept in memory (held-tails.ts) do not count. */
  get pendingBytes(): number {
    return this.#pendingBytes - this.#held.bytes;
  }

  get hasManyLogs(): boolean {
    return this.#holding.isOn;
  }

  /** The size in bytes below which a tail may go to a shared file. */
  get maxRunBytes(): number {
    return this.#holding.isCrowded === true ? SMALL_TAIL_BYTES : MAX_RUN_BYTES;
  }

  /** Reports that the log has `bytes` more pending bytes. */
  added(log: WritableLog, bytes: number): void {
    this.#pendingBytes += bytes;
    if (!log.isDue) return;
    this.#dirty.add(log);
    if (this.pendingBytes >= WRITE_ALL_AT_BYTES * (this.#holding.budgetScale ?? 1)) this.#writeOrHoldAll();
    else if (log.pendingBytes >= WRITE_AT_BYTES) this.#write(log);
    this.#startTimer();
  }

  /**
   * Reports that the log has `bytes` fewer unwritten bytes. The log no longer counts as keeping entries in memory, because a log that
   * begins to write writes all of its unwritten entries.
   */
  written(log: WritableLog, bytes: number): void {
    this.#held.delete(log);
    this.#pendingBytes -= bytes;
  }

  /** Writes the pending entries of the eligible logs to shared files. Resolves with the groups whose entries are now durable there. */
  async share(logs: readonly WritableLog[]): Promise<ReadonlySet<GroupKey>> {
    const accepted = new Set<GroupKey>();
    for (let at = 0; at < logs.length; at += TAILS_PER_FILE) await this.#shareInOneFile(logs.slice(at, at + TAILS_PER_FILE), accepted);
    return accepted;
  }

  async #shareInOneFile(logs: readonly WritableLog[], accepted: Set<GroupKey>): Promise<void> {
    const offered = new Map<GroupKey, WritableLog>();
    // Take each log's entries only at the moment when they are copied, because until then the log may write and free them.
    function* runs(): Generator<NewRun> {
      for (const log of logs) {
        if (!log.mayShare) continue;
        const run = log.runToShare();
        offered.set(run.group, log);
        yield run;
      }
    }
    const accept = (run: SharedRun): boolean => {
      const log = offered.get(run.group);
      if (log?.acceptRun(run) !== true) return false;
      accepted.add(run.group);
      this.#due.delete(log);
      this.#later.add(log);
      return true;
    };
    if (logs.some(({ mayShare }) => mayShare)) await this.#holding.shared?.write(runs(), accept);
    this.#startTimer();
  }

  /** Schedules a reclaim in the background. Logs are reclaimed one at a time. */
  reclaimSoon(log: WritableLog): void {
    this.#reclaimable.add(log);
    this.#reclaimTimer ??= this.#scheduler.after(RECLAIM_AFTER_MS, () => {
      this.#reclaimTimer = undefined;
      if (!this.#reclaiming) void this.#reclaim();
    });
  }

  close(): void {
    this.#isClosed = true;
    this.#timer?.cancel();
    this.#timer = undefined;
    this.#overdueTimer?.cancel();
    this.#reclaimTimer?.cancel();
    this.#reclaimable.clear();
    this.#unsynced.clear();
    this.#dirty.clear();
    this.#later.clear();
    this.#toShare.clear();
    this.#due.clear();
  }

  #startTimer(): void {
    if (!this.#isClosed && this.#dirty.size + this.#later.size > 0)
      this.#timer ??= this.#scheduler.after(WRITE_AFTER_MS, () => this.#expired());
  }

  #expired(): void {
    this.#timer = undefined;
    for (const log of this.#later) this.#dirty.add(log);
    this.#later.clear();
    this.#writeOrHoldAll();
    this.#startTimer();
  }

  #writeOrHoldAll(): void {
    if (this.#isBetweenSlices) return;
    const { isOn } = this.#holding;
    let left = HELD_PER_TURN;
    for (const log of this.#dirty) {
      if (isOn && left-- === 0) {
        this.#continueNextTurn();
        break;
      }
      // Skip a log whose entries have meanwhile gone to a segment or a shared tail file. A write would needlessly move its entries from
      // shared files to a segment.
      if (!log.isDue) {
        this.#dirty.delete(log);
        continue;
      }
      const isSmall = isOn && log.mayHold && log.pendingBytes < SMALL_TAIL_BYTES;
      if (isSmall && !this.#due.has(log)) {
        this.#hold(log);
        continue;
      }
      // Copy a log's few unwritten entries into compact blocks, even though its write is already queued. The write may take seconds to
      // start, and the entries must not keep alive the network messages that they arrived in.
      if (isSmall) log.hold();
      this.#write(log);
    }
    this.#freeMemory();
    this.#watchAge();
  }

  #continueNextTurn(): void {
    this.#isBetweenSlices = true;
    this.#scheduler.nextTurn(() => {
      this.#isBetweenSlices = false;
      if (!this.#isClosed) this.#writeOrHoldAll();
      this.#startTimer();
    });
  }

  #freeMemory(): void {
    const { logs, shares } = this.#held.excess((log) => this.#holding.shared !== undefined && log.mayShare);
    for (const log of logs) {
      this.#held.delete(log);
      if (shares && log.mayShare) this.#toShare.add(log);
      else this.#write(log);
    }
    if (shares && !this.#isSharing) void this.#shareAll();
  }

  async #shareAll(): Promise<void> {
    this.#isSharing = true;
    while (this.#toShare.size > 0) {
      const logs = [...this.#toShare];
      this.#toShare.clear();
      await this.share(logs);
      // Check these logs again on the next timer, so that any entries that did not get into the shared file are kept in memory or written.
      for (const log of logs) this.#later.add(log);
      this.#startTimer();
    }
    this.#isSharing = false;
  }

  #hold(log: WritableLog): void {
    this.#dirty.delete(log);
    const size = log.hold();
    if (size === undefined) this.#later.add(log);
    else this.#held.set(log, size, this.#scheduler.monotonicMs());
  }

  #watchAge(): void {
    const dueMs = this.#held.nextDueMs;
    if (dueMs === undefined) return;
    this.#overdueTimer ??= this.#scheduler.after(Math.max(OVERDUE_ROUND_MS, dueMs - this.#scheduler.monotonicMs()), () => {
      this.#overdueTimer = undefined;
      for (const log of this.#held.overdue(this.#scheduler.monotonicMs(), OVERDUE_PER_ROUND)) this.#write(log);
      this.#watchAge();
    });
  }

  /** Queues the log for a write. From now on its whole tail counts as pending, so a slow disk throttles producers. */
  #write(log: WritableLog): void {
    this.#dirty.delete(log);
    this.#later.delete(log);
    this.#held.delete(log);
    this.#due.add(log);
    this.#startWrites();
  }

  #startWrites(): void {
    for (const log of this.#due) {
      const fits = this.#writing < MAX_CONCURRENT && this.#writingBytes + log.pendingBytes <= MAX_CONCURRENT_BYTES;
      if (this.#writing >= CONCURRENT && !fits) return;
      this.#due.delete(log);
      void this.#writeNow(log);
    }
  }

  async #reclaim(): Promise<void> {
    this.#reclaiming = true;
    try {
      for (const log of this.#reclaimable) {
        this.#reclaimable.delete(log);
        await log.reclaim();
      }
    } catch (error) {
      this.failed(error);
    }
    this.#reclaiming = false;
  }

  /**
   * Queues the log for a sync in the background. Writes continue meanwhile, or records would pile up in memory for as long as the disk
   * takes.
   */
  #syncSoon(log: WritableLog): void {
    this.#unsynced.add(log);
    if (!this.#isSyncing) void this.#syncAll();
  }

  async #syncAll(): Promise<void> {
    this.#isSyncing = true;
    try {
      for (const log of this.#unsynced) {
        this.#unsynced.delete(log);
        if (log.unsyncedBytes >= SYNC_AT_BYTES) await log.flush();
      }
    } catch (error) {
      this.failed(error);
    }
    this.#isSyncing = false;
  }

  async #writeNow(log: WritableLog): Promise<void> {
    const bytes = log.pendingBytes;
    this.#writing++;
    this.#writingBytes += bytes;
    try {
      // Write the log. Also sync it if it has entries in shared tail files: only the sync releases that space, and allows its next entries
      // to go to a shared file.
      await (log.hasSharedRuns ? log.flush() : log.write());
      if (log.unsyncedBytes >= SYNC_AT_BYTES) this.#syncSoon(log);
      // Look at the log again later if entries remain. The write may have joined a pass that began before they were appended.
      if (log.mayHold && log.isDue) this.#later.add(log);
      this.#startTimer();
    } catch (error) {
      this.failed(error);
    }
    this.#writing--;
    this.#writingBytes -= bytes;
    this.#startWrites();
  }
}
