/**
 * The files that hold the small tails of many logs (file.ts), so that thousands of tails cost one write and one sync (ADR 32).
 * A run is needed until its entries are durable in its log's segments, and a file is removed once none of its runs is needed.
 * When the files grow too large or too old, the logs in the oldest one are flushed.
 */
import { concurrently } from '../../base/concurrently.ts';
import type { Disk, DiskFile, Environment, Logger, Timer } from '../../base/environment.ts';
import { FlotillaError } from '../../base/errors.ts';
import { formatGroupKey, type GroupKey } from '../../base/ids.ts';
import type { Entry } from '../../entry/entry.ts';
import { closeAll, withFile } from '../disk/files.ts';
import { MAX_HELD_MS } from '../log/held-tails.ts';
import type { Crc32 } from '../wal/frame.ts';
import { isTailFile, type NewRun, type RunRow, readRun, readRunRows, tailFileName, writeTailFile } from './file.ts';

/** While the oldest shared tail files are being emptied, the files together may grow to this multiple of `maxBytes`. */
const OVERDRAFT = 2;
/**
 * How many logs are flushed to their segments concurrently to empty a shared tail file. The first value applies when the files take too
 * much space, and the second when a file is only too old.
 */
const FLUSHES_FOR_ROOM = 8;
const FLUSHES_FOR_AGE = 1;
/**
 * A shared tail file is emptied early once only this fraction of the logs in it still need it. Otherwise a few logs would keep the space of
 * a deleted topic in use.
 */
const SPARSE_SHARE = 1 / 16;
/** The delay before a mostly unused file is emptied. The other logs of a deleted topic are usually gone by then. */
export const SPARSE_MS = 10_000;

/** An open shared tail file, and those of its runs (one group's consecutive entries each) that are not in segments yet. */
interface TailFile {
  readonly path: string;
  readonly file: DiskFile;
  readonly bytes: number;
  /** The monotonic time at which the file's logs are flushed, even if there is enough space. */
  dueMs: number;
  /**
   * True once the logs with entries in this file were asked to flush. If the file still exists after that, some of those logs were not
   * open, and flushing is not tried again before `dueMs`.
   */
  isPinned: boolean;
  readonly runs: number;
  readonly needed: Set<SharedRun>;
}

/** One group's consecutive entries in a shared file. */
export interface SharedRun extends RunRow {
  readonly file: TailFile;
}

export interface SharedTailsOptions {
  /** The disk on which the shared files are written and read. */
  readonly disk: Disk;
  /** The data directory. */
  readonly path: string;
  readonly environment: Pick<Environment, 'after' | 'monotonicMs'>;
  readonly crc32: Crc32;
  readonly log: Logger;
  /** The space for all shared files, in bytes. 0 turns sharing off. */
  readonly maxBytes: number;
  /** Called before the first file is written. It must keep older releases from opening the data directory. */
  readonly raiseFormat: () => Promise<void>;
  /** Writes and syncs the group's log, if it is open. */
  readonly flush: (group: GroupKey) => Promise<void>;
  /**
   * Resolves when the write-ahead log has durably recorded that all entries released from shared files so far are in segments or void. A
   * file is removed only after that.
   */
  readonly settled: () => Promise<void>;
  /** Called when a read finds that a run is damaged. */
  readonly damaged: (group: GroupKey, reason: string) => void;
  /** Called when a file could not be written or removed. The process must exit. */
  readonly failed: (error: unknown) => void;
}

const NO_RUNS: readonly SharedRun[] = [];

/** Writes, reads and removes the shared tail files, each of which holds the newest entries of many logs. */
export class SharedTails {
  readonly #options: SharedTailsOptions;
  readonly #path: string;
  /** The files with runs that are needed, oldest first. */
  readonly #files = new Set<TailFile>();
  /** For each group, its runs of entries in shared files that are not in segments yet, in the order of their files. */
  readonly #runs = new Map<GroupKey, readonly SharedRun[]>();
  readonly #background = new Set<Promise<void>>();
  #bytes = 0;
  #lastNumber = 0;
  #prepared: Promise<void> | undefined;
  #timer: Timer | undefined;
  #isFlushing = false;
  #isClosed = false;

  constructor(options: SharedTailsOptions) {
    this.#options = options;
    this.#path = `${options.path}/tails`;
  }

  /** Reads the files that an earlier process left. Call it once, before anything else. */
  async load(isNeeded: (row: RunRow) => boolean): Promise<void> {
    const { disk, crc32, log } = this.#options;
    if (!(await disk.exists(this.#path))) return;
    // A killed process may have renamed or removed files without a sync.
    await disk.syncDirectory(this.#path);
    for (const name of await disk.list(this.#path)) {
      const path = `${this.#path}/${name}`;
      if (name.endsWith('.tmp')) await disk.remove(path);
      if (!isTailFile(name)) continue;
      this.#lastNumber = Number.parseInt(name, 10);
      const file = await disk.open(path, { create: false });
      const { rows, damagedAt } = await readRunRows(file, crc32);
      if (damagedAt.length > 0) log.error('tails.damaged', { file: path, position: damagedAt[0] });
      this.#add(path, file, await file.size(), rows, isNeeded);
    }
  }

  get hasRoom(): boolean {
    return !this.#isClosed && this.#bytes < OVERDRAFT * this.#options.maxBytes;
  }

  runsOf(group: GroupKey): readonly SharedRun[] {
    return this.#runs.get(group) ?? NO_RUNS;
  }

  /**
   * Writes a shared tail file with one run of entries for each group. Once the file is durable, `accept` is called for each run. If it
   * returns true, the run keeps the file alive until it is released. An error ends the process.
   */
  write(runs: Iterable<NewRun>, accept: (run: SharedRun) => boolean): Promise<void> {
    return this.#inBackground(async () => {
      const { disk, crc32 } = this.#options;
      this.#prepared ??= this.#prepare();
      await this.#prepared;
      const path = `${this.#path}/${tailFileName(++this.#lastNumber)}`;
      const { rows, bytes } = await withFile(disk, `${path}.tmp`, (file) => writeTailFile(file, runs, crc32), { create: true });
      await disk.rename(`${path}.tmp`, path);
      await disk.syncDirectory(this.#path);
      this.#add(path, await disk.open(path, { create: false }), bytes, rows, accept);
    });
  }

  /** Reads the entries of a run. Returns undefined if the run is damaged. */
  tryRead(run: SharedRun): Promise<Entry[] | undefined> {
    return readRun(run.file.file, run, this.#options.crc32);
  }

  /** Reads the entries of a run. @throws STORAGE_ERROR if the run is damaged, which is also reported to `damaged`. */
  async read(run: SharedRun): Promise<Entry[]> {
    const entries = await this.tryRead(run);
    if (entries !== undefined) return entries;
    const what = `entries ${run.firstIndex} to ${run.lastIndex} of ${formatGroupKey(run.group)} are damaged`;
    this.#options.damaged(run.group, `${run.file.path}: ${what}`);
    throw new FlotillaError('STORAGE_ERROR', `${run.file.path}: ${what}. Read them from another replica, and check this disk.`);
  }

  /**
   * Reports that the group no longer needs these runs, by default all. The write-ahead log must already have been told that their entries
   * are synced or void.
   */
  release(group: GroupKey, isReleased: (run: SharedRun) => boolean = () => true): void {
    const runs = this.#runs.get(group);
    if (runs === undefined) return;
    const kept = runs.filter((run) => !isReleased(run));
    if (kept.length === 0) this.#runs.delete(group);
    else this.#runs.set(group, kept);
    for (const run of runs) if (!kept.includes(run) && run.file.needed.delete(run)) this.#released(run.file);
  }

  #released(file: TailFile): void {
    this.#removeIfUnused(file);
    if (file.needed.size === 0 || file.needed.size !== Math.floor(file.runs * SPARSE_SHARE)) return;
    file.dueMs = Math.min(file.dueMs, this.#options.environment.monotonicMs() + SPARSE_MS);
    this.#watch();
  }

  /** Stops starting background flushes, and reports that there is no room. The runs stay readable until {@link close}. */
  stop(): void {
    this.#isClosed = true;
    this.#timer?.cancel();
  }

  async close(): Promise<void> {
    this.stop();
    while (this.#background.size > 0) await Promise.all(this.#background);
    await closeAll([...this.#files].map(({ file }) => file));
  }

  async #prepare(): Promise<void> {
    const { disk, path, raiseFormat } = this.#options;
    await raiseFormat();
    await disk.makeDirectory(this.#path);
    await disk.syncDirectory(path);
  }

  #add(path: string, opened: DiskFile, bytes: number, rows: readonly RunRow[], isNeeded: (run: SharedRun) => boolean): void {
    const dueMs = this.#options.environment.monotonicMs() + MAX_HELD_MS;
    const file: TailFile = { path, file: opened, bytes, dueMs, isPinned: false, runs: rows.length, needed: new Set() };
    this.#files.add(file);
    this.#bytes += bytes;
    for (const row of rows) {
      const run = { ...row, file };
      if (!isNeeded(run)) continue;
      file.needed.add(run);
      this.#runs.set(run.group, this.runsOf(run.group).concat(run));
    }
    this.#removeIfUnused(file);
    this.#watch();
  }

  /**
   * Removes the file if none of its runs is needed. The removal is not synced: if a crash undoes it, the next start removes the file again.
   */
  #removeIfUnused(file: TailFile): void {
    if (file.needed.size > 0) return;
    this.#files.delete(file);
    this.#bytes -= file.bytes;
    void this.#inBackground(async () => {
      await file.file.close();
      await this.#options.settled();
      await this.#options.disk.remove(file.path);
    });
  }

  /** Flushes the logs of the oldest file if that is due, or sets the timer for it. */
  #watch(): void {
    const { environment, maxBytes } = this.#options;
    this.#timer?.cancel();
    if (this.#isClosed || this.#isFlushing || this.#files.size === 0) return;
    const files = [...this.#files];
    const nowMs = environment.monotonicMs();
    const forRoom = this.#bytes > maxBytes ? files.find(({ isPinned }) => !isPinned) : undefined;
    const due = forRoom ?? files.find(({ dueMs }) => dueMs <= nowMs);
    if (due !== undefined) void this.#inBackground(() => this.#flush(due, forRoom === undefined ? FLUSHES_FOR_AGE : FLUSHES_FOR_ROOM));
    else this.#timer = environment.after(Math.min(...files.map(({ dueMs }) => dueMs)) - nowMs, () => this.#watch());
  }

  async #flush(file: TailFile, concurrency: number): Promise<void> {
    const { environment, flush } = this.#options;
    this.#isFlushing = true;
    await concurrently([...file.needed], concurrency, async (run) => {
      if (!this.#isClosed && file.needed.has(run)) await flush(run.group);
    });
    Object.assign(file, { isPinned: true, dueMs: environment.monotonicMs() + MAX_HELD_MS });
    this.#isFlushing = false;
    this.#watch();
  }

  /** Runs work that {@link close} waits for. An error goes to `failed`, so the returned promise never rejects. */
  #inBackground(work: () => Promise<void>): Promise<void> {
    const done: Promise<void> = work()
      .catch(this.#options.failed)
      .finally(() => this.#background.delete(done));
    this.#background.add(done);
    return done;
  }
}
