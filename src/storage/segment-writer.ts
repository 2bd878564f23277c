/** Writes committed entries of all logs to their segments, lazily and in large runs, so that a thousand partitions cost one timer; and drops what they hold no longer. */
import type { Scheduler, Timer } from '../base/environment.ts';

/** How long committed entries may wait in memory. */
const WRITE_AFTER_MS = 200;
/** A log with so much waiting is written at once. A full batch of the SDK is enough. */
const WRITE_AT_BYTES = 384 << 10;
/** With so much waiting over all logs, all are written at once. */
const WRITE_ALL_AT_BYTES = 32 << 20;
/**
 * A log with so much written is synced, long before the write-ahead log asks for it: the system would write it out in bursts of hundreds of MB, which
 * hold up the syncs of the write-ahead log for as long.
 */
export const SYNC_AT_BYTES = 8 << 20;
/** How long what lies below the start of a log may stay. */
const RECLAIM_AFTER_MS = 200;
/** Logs that are written side by side, however large their writes. More large ones would keep the write-ahead log waiting for a thread. */
const CONCURRENT = 2;
/** Small writes are short, but each waits for a turn of the event loop. So more of them go side by side, up to both of these limits. */
const MAX_CONCURRENT = 32;
const MAX_CONCURRENT_BYTES = 1 << 20;

export interface WritableLog {
  readonly pendingBytes: number;
  /** False: it may wait for what comes next, or for the write-ahead log to ask. */
  readonly isDue: boolean;
  /** Writes what is pending; concurrent calls share one pass. */
  write(): Promise<void>;
  /** Written, and not synced. */
  readonly unsyncedBytes: number;
  /** Writes and syncs. */
  flush(): Promise<void>;
  /** Drops whole segments below its start. */
  reclaim(): Promise<number>;
}

export class SegmentWriter {
  readonly #scheduler: Scheduler;
  /** Entries could not be written: the process must end. */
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

  /** Bytes that wait, over all logs. */
  get pendingBytes(): number {
    return this.#pendingBytes;
  }

  /** `bytes` more wait in the log. */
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

  /** Soon, and one log after the other: nobody waits for it. */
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

  /** Writes go on during a sync. Otherwise records would pile up in memory for as long as the disk takes. */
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
