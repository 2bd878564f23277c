/**
 * A disk that limits the number of open files, because there can be more segments than a process may keep open. A file stays open after use
 * while there is room. At the limit, the least recently used file is closed. It reopens automatically on its next use.
 */
import type { Disk, DiskFile, WritePath } from '../../base/environment.ts';
import { DiskLayer } from './layer.ts';

/** How many files to examine when looking for one to close. */
const MAX_EVICTION_SCAN = 64;
/**
 * The share of the process's open file limit that segments may use. The rest is for connections, the write-ahead log and the state store.
 */
const OPEN_FILES_SHARE = 1 / 2;
/** From this open file limit on, segments get a larger share, because the remainder is still enough for everything else. */
const LARGE_LIMIT = 16_384;
const LARGE_LIMIT_SHARE = 5 / 8;
/** The largest pool size, which is enough for 100,000 logs. Each open file takes about 1 KiB of the kernel's memory. */
const MAX_OPEN_FILES = 200_000;
const OPEN_FILES_IF_UNKNOWN = 10_000;

/**
 * Returns how many segment files a process keeps open, given its limit on open files. A log that is being written uses one to three files.
 */
export function poolSizeFor(openFileLimit: number | undefined): number {
  if (openFileLimit === undefined) return OPEN_FILES_IF_UNKNOWN;
  return Math.min(MAX_OPEN_FILES, Math.floor(openFileLimit * (openFileLimit < LARGE_LIMIT ? OPEN_FILES_SHARE : LARGE_LIMIT_SHARE)));
}

export class PooledDisk extends DiskLayer {
  readonly #limit: number;
  /** Open files, least recently used first. */
  readonly #open = new Set<PooledFile>();
  /** The number of files that are open, being opened, or being closed. */
  #taken = 0;
  #waiting: (() => void)[] = [];

  /** If `limit` files are in use, a caller that needs another one waits. */
  constructor(disk: Disk, limit: number) {
    super(disk);
    this.#limit = Math.max(1, limit);
  }

  /** The number of open files. */
  get openCount(): number {
    return this.#taken;
  }

  async open(path: string, options: { readonly create: boolean }): Promise<DiskFile> {
    const file = new PooledFile(this, path);
    await file.begin(options.create);
    file.end();
    return file;
  }

  /** Syncing a directory opens it, so it counts against the limit. */
  override async syncDirectory(path: string): Promise<void> {
    await this.#waitForSlot();
    try {
      await this.below.syncDirectory(path);
    } finally {
      this.#releaseSlot();
    }
  }

  /** @internal Opens a file once there is room for it. */
  async take(path: string, create: boolean): Promise<DiskFile> {
    await this.#waitForSlot();
    try {
      return await this.below.open(path, { create });
    } catch (error) {
      this.#releaseSlot();
      throw error;
    }
  }

  /** @internal Marks the file as the most recently used. */
  used(file: PooledFile): void {
    this.#open.delete(file);
    this.#open.add(file);
  }

  /** @internal Reports that a file is idle and may be closed to make room. */
  idle(): void {
    if (this.#waiting.length > 0) this.#wake();
  }

  /** @internal Closes a file that {@link take} opened. If `sync` is set, syncs it first. */
  async release(file: PooledFile, opened: Promise<DiskFile>, sync: boolean): Promise<void> {
    this.#open.delete(file);
    const taken = await opened;
    try {
      if (sync) await taken.sync();
    } finally {
      await taken.close().finally(() => this.#releaseSlot());
    }
  }

  async #waitForSlot(): Promise<void> {
    while (this.#taken >= this.#limit) await (this.#closeOldest() ?? this.#waitForRelease());
    this.#taken++;
  }

  #releaseSlot(): void {
    this.#taken--;
    this.#wake();
  }

  #waitForRelease(): Promise<void> {
    return new Promise((resolve) => this.#waiting.push(resolve));
  }

  #wake(): void {
    const waiting = this.#waiting;
    this.#waiting = [];
    for (const resolve of waiting) resolve();
  }

  /**
   * Closes the least recently used idle file, or returns undefined if all are in use. It prefers a file without unsynced writes: closing
   * any other file takes a sync, which that file's user will soon do anyway.
   */
  #closeOldest(): Promise<void> | undefined {
    let spared: PooledFile | undefined;
    let looks = 0;
    for (const file of this.#open) {
      if (file.isIdle && !file.isDirty) return file.closeHandle();
      if (file.isIdle) spared ??= file;
      if (++looks >= MAX_EVICTION_SCAN && spared !== undefined) break;
    }
    return spared?.closeHandle();
  }
}

/**
 * A file of a {@link PooledDisk}. The pool may close (evict) its descriptor whenever no operation uses it, and the next operation reopens
 * it. An eviction first syncs unsynced changes.
 */
class PooledFile implements DiskFile {
  readonly #pool: PooledDisk;
  readonly #path: string;
  #file: Promise<DiskFile> | undefined;
  #users = 0;
  #unsynced = false;
  /**
   * True if the pool synced every completed change when it closed (evicted) this file, or is doing so in {@link #closing}. {@link sync}
   * then need not reopen the file.
   */
  #syncedByEviction = false;
  /** An error from syncing or evicting the file. It is permanent, like any failed sync (hazard B25). */
  #failure: { readonly error: unknown } | undefined;
  #closing: Promise<void> = Promise.resolve();
  #closed = false;
  /** Callbacks to run once the file has no users. */
  #unused: (() => void)[] = [];

  constructor(pool: PooledDisk, path: string) {
    this.#pool = pool;
    this.#path = path;
  }

  get isIdle(): boolean {
    return this.#users === 0 && this.#file !== undefined;
  }

  get isDirty(): boolean {
    return this.#unsynced;
  }

  /** Returns the open file, which stays open until {@link end}. */
  async begin(create = false): Promise<DiskFile> {
    this.#users++;
    try {
      await this.#closing;
      if (this.#failure !== undefined) throw this.#failure.error;
      this.#file ??= this.#pool.take(this.#path, create);
      const file = await this.#file;
      this.#pool.used(this);
      return file;
    } catch (error) {
      this.#file = undefined;
      this.end();
      throw error;
    }
  }

  end(): void {
    this.#users--;
    if (this.#users > 0) return;
    for (const resolve of this.#unused.splice(0)) resolve();
    // Close the descriptor again if a user that arrived after close() has reopened it.
    if (this.#closed) void this.closeHandle();
    this.#pool.idle();
  }

  /** Closes the file. The next use reopens it. */
  closeHandle(): Promise<void> {
    const file = this.#file;
    if (file === undefined) return this.#closing;
    const wasDirty = this.#unsynced;
    this.#file = undefined;
    this.#unsynced = false;
    this.#syncedByEviction ||= wasDirty;
    this.#closing = this.#pool.release(this, file, wasDirty).catch((error: unknown) => {
      this.#failure = { error };
    });
    return this.#closing;
  }

  size(): Promise<number> {
    return this.#use((file) => file.size());
  }

  read(position: number, length: number, buffer?: Uint8Array): Promise<Uint8Array> {
    return this.#use((file) => file.read(position, length, buffer));
  }

  write(position: number, buffers: readonly Uint8Array[]): Promise<WritePath> {
    return this.#change((file) => file.write(position, buffers));
  }

  /** Writes and then syncs, in two calls. It is not optimized, because segments are normally synced later and all at once. */
  async writeSynced(position: number, buffers: readonly Uint8Array[]): Promise<void> {
    await this.write(position, buffers);
    await this.sync();
  }

  truncate(length: number): Promise<void> {
    return this.#change((file) => file.truncate(length));
  }

  sync(): Promise<void> {
    if (this.#syncedByEviction) return this.#evicted();
    return this.#use(async (file) => {
      // Clear the flag first, because the sync does not cover writes that happen during it.
      this.#unsynced = false;
      try {
        await file.sync();
      } catch (error) {
        this.#failure = { error };
        throw error;
      }
    });
  }

  /**
   * Closes the file, after waiting until no operation uses it. The wait is needed because a descriptor that is closed during a sync or read
   * could immediately be reused for another file.
   */
  async close(): Promise<void> {
    this.#closed = true;
    for (await this.#closing; this.#users > 0; await this.#closing) {
      await new Promise<void>((resolve) => {
        this.#unused.push(resolve);
      });
    }
    const file = this.#file;
    this.#file = undefined;
    if (file !== undefined) await this.#pool.release(this, file, false);
    if (this.#failure !== undefined) throw this.#failure.error;
  }

  /**
   * Waits for the sync that the pool started when it closed (evicted) this file. Reopening the file for a second sync would evict another
   * file.
   */
  async #evicted(): Promise<void> {
    await this.#closing;
    if (this.#failure !== undefined) throw this.#failure.error;
  }

  #change<T>(work: (file: DiskFile) => Promise<T>): Promise<T> {
    return this.#use(async (file) => {
      const result = await work(file);
      this.#unsynced = true;
      this.#syncedByEviction = false;
      return result;
    });
  }

  async #use<T>(work: (file: DiskFile) => Promise<T>): Promise<T> {
    const file = await this.begin();
    try {
      return await work(file);
    } finally {
      this.end();
    }
  }
}
