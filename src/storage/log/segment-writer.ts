/**
 * Schedules the segment writes of all logs. It writes committed entries lazily and in large runs, so that a thousand partitions need only
 * one timer. It also drops the segments below each log's start.
 */
import type { Scheduler, Timer } from '../../base/environment.ts';

/** How long committed entries may wait in memory. */
const WRITE_AFTER_MS = 200;
/** A log with this many pending bytes is written immediately. One full batch from the SDK is enough. */
const WRITE_AT_BYTES = 384 << 10;
/** With this many pending bytes over all logs, all of them are written immediately. */
const WRITE_ALL_AT_BYTES = 32 << 20;
/**
 * A log with this many unsynced bytes is synced, long before the write-ahead log requires it. Otherwise the kernel would write them out in
 * bursts of hundreds of MB, and each burst would stall the syncs of the write-ahead log.
 */
export const SYNC_AT_BYTES = 8 << 20;
/** How long segments below the start of a log may stay. */
const RECLAIM_AFTER_MS = 200;
/** How many logs are written concurrently, regardless of size. More large writes would leave the write-ahead log waiting for a thread. */
const CONCURRENT = 2;
/** Small writes are short, but each waits for a turn of the event loop. So more of them run concurrently, within both of these limits. */
const MAX_CONCURRENT = 32;
const MAX_CONCURRENT_BYTES = 1 << 20;

export interface WritableLog {
  readonly pendingBytes: number;
  /** If false, the pending entries may wait for more entries, or for the write-ahead log to request a flush. */
  readonly isDue: boolean;
  /** Writes the pending entries. Concurrent calls share one pass. */
  write(): Promise<void>;
  /** Bytes that are written but not synced. */
  readonly unsyncedBytes: number;
  /** Writes and syncs. */
  flush(): Promise<void>;
  /** Drops whole segments below its start. */
  reclaim(): Promise<number>;
}

export class SegmentWriter {
  readonly #scheduler: Scheduler;
  /** Called when entries could not be written. The process must exit. */
  readonly failed: (error: unknown) => void;
  readonly #dirty = new Set<WritableLog>();
  readonly #due = new Set<WritableLog>();
  readonly #reclaimable = new Set<WritableLog>();
  readonly #unsynced = new Set<WritableLog>();
  #isSyncing = false;
  #pendingBytes = 0;
  #writing = 0;
  #writingBytes = 0;
  #timer: Timer | undefined;
  #reclaimTimer: Timer | undefined;
  #reclaiming = false;

  constructor(scheduler: Scheduler, failed: (error: unknown) => void) {
    this.#scheduler = scheduler;
    this.failed = failed;
  }

  /** The pending bytes of all logs. */
  get pendingBytes(): number {
    return this.#pendingBytes;
  }

  /** Reports that the log has `bytes` more pending bytes. */
  added(log: WritableLog, bytes: number): void {
    this.#pendingBytes += bytes;
    if (!log.isDue) return;
    this.#dirty.add(log);
    if (this.#pendingBytes >= WRITE_ALL_AT_BYTES) this.#writeAll();
    else if (log.pendingBytes >= WRITE_AT_BYTES) this.#write(log);
    if (this.#dirty.size > 0) this.#timer ??= this.#scheduler.after(WRITE_AFTER_MS, () => this.#expired());
  }

  written(bytes: number): void {
    this.#pendingBytes -= bytes;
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
    this.#timer?.cancel();
    this.#timer = undefined;
    this.#reclaimTimer?.cancel();
    this.#reclaimable.clear();
    this.#unsynced.clear();
    this.#dirty.clear();
    this.#due.clear();
  }

  #expired(): void {
    this.#timer = undefined;
    this.#writeAll();
  }

  #writeAll(): void {
    for (const log of this.#dirty) this.#write(log);
  }

  #write(log: WritableLog): void {
    if (!this.#dirty.delete(log)) return;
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

  /** Writes continue during a sync. Otherwise records would pile up in memory for as long as the disk takes. */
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
      await log.write();
      if (log.unsyncedBytes >= SYNC_AT_BYTES) this.#syncSoon(log);
    } catch (error) {
      this.failed(error);
    }
    this.#writing--;
    this.#writingBytes -= bytes;
    this.#startWrites();
  }
}
