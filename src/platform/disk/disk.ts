/**
 * The real disk. Calls go through libuv's thread pool on plain descriptors, because `FileHandle` would add an object, a close-on-collect
 * hook and a promise layer per call. Long operations leave a thread free for the others (file-threads.ts).
 */
import fs from 'node:fs';
import fsPromises from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { promisify } from 'node:util';
import { lengthOf, PAGE_BYTES, rangeOf } from '../../base/bytes.ts';
import type { Disk, DiskFile, DiskLock, DiskSpace, OpenOptions, WritePath } from '../../base/environment.ts';
import { DirectWrites, openDirect } from './direct-writes.ts';
import { LONG_SYNC_BYTES, LONG_TRANSFER_BYTES, runLongOperation } from './file-threads.ts';
import { acquireLock } from './lock.ts';
import { PRIVATE_DIRECTORY, PRIVATE_FILE } from './private.ts';
import { rename } from './rename.ts';
import { ThreadProbe } from './thread-probe.ts';
import { MIN_UNCACHED_BYTES, writeUncached } from './uncached-writes.ts';

/** Linux's IOV_MAX. A writev with more buffers fails with EINVAL. */
const IOV_MAX = 1024;

/** Whether O_DSYNC makes writes durable. Outside Linux it is missing, or leaves the bytes in the disk's own cache, as on macOS. */
const SYNCS_WRITES = process.platform === 'linux';

const open = promisify(fs.open);
const close = promisify(fs.close);
const fdatasync = promisify(fs.fdatasync);
const fsync = promisify(fs.fsync);
const ftruncate = promisify(fs.ftruncate);
const fstat = promisify(fs.fstat);

export class NodeDisk implements Disk {
  readonly openFileLimit: number | undefined;
  readonly #direct = new DirectWrites();
  readonly #probe = new ThreadProbe();
  readonly threadWaits = this.#probe.waits;

  constructor(limit?: number) {
    this.openFileLimit = limit;
  }

  async open(path: string, { create, synced = false }: OpenOptions): Promise<DiskFile> {
    const isSynced = synced && SYNCS_WRITES;
    const flags = fs.constants.O_RDWR | (create ? fs.constants.O_CREAT : 0) | (isSynced ? fs.constants.O_DSYNC : 0);
    const fd = await open(path, flags, PRIVATE_FILE);
    const direct = isSynced ? await openDirect(path) : undefined;
    return new NodeFile(fd, isSynced, direct === undefined ? undefined : { fd: direct, writes: this.#direct }, this.#probe);
  }

  /**
   * Creates a directory for its owner only, and its missing parents, which may get other users' files too. Node's recursive mkdir is not
   * used, because it loops forever at 100% CPU if an existing directory returns ENOENT, as /proc does.
   */
  async makeDirectory(path: string, mode = PRIVATE_DIRECTORY): Promise<void> {
    // Try without checking the parent first. That nearly always succeeds, and thousands of replicas may be created at once.
    if ((await madeDirectory(path, mode)) || (await isDirectory(path))) return;
    const parent = dirname(path);
    if (parent !== path && !(await this.exists(parent))) await this.makeDirectory(parent, 0o777);
    try {
      await fsPromises.mkdir(path, mode);
    } catch (error) {
      // Ignore the error if another process has created the directory since the check.
      if (!(await isDirectory(path))) throw error;
    }
  }

  async list(path: string): Promise<string[]> {
    try {
      return (await fsPromises.readdir(path)).sort();
    } catch (error) {
      if (isMissing(error) || (error as NodeJS.ErrnoException).code === 'ENOTDIR') return [];
      throw error;
    }
  }

  async exists(path: string): Promise<boolean> {
    try {
      await fsPromises.stat(path);
      return true;
    } catch (error) {
      if (isMissing(error)) return false;
      throw error;
    }
  }

  rename(from: string, to: string): Promise<void> {
    return rename(from, to);
  }

  remove(path: string): Promise<void> {
    return runLongOperation(() => fsPromises.unlink(path));
  }

  /** Removes the files one at a time. Node's `rm` would unlink them all at once, and a few large ones would occupy every thread. */
  async removeTree(path: string): Promise<void> {
    const found = await fsPromises.lstat(path).catch(ignoreMissing);
    if (found === undefined) return;
    const entries = found.isDirectory() ? await fsPromises.readdir(path, { withFileTypes: true }).catch(ignoreMissing) : undefined;
    for (const entry of entries ?? []) {
      const child = join(path, entry.name);
      // A failure is left to `rm` below, which knows how to remove read-only files on Windows, and otherwise reports it.
      await (entry.isDirectory() ? this.removeTree(child) : this.remove(child).catch(() => {}));
    }
    await fsPromises.rm(path, { recursive: true, force: true });
  }

  async syncDirectory(path: string): Promise<void> {
    // Windows cannot open directories, and NTFS journals name changes itself.
    if (process.platform === 'win32') return;
    const fd = await open(path, fs.constants.O_RDONLY);
    try {
      await fsync(fd);
    } finally {
      await close(fd);
    }
  }

  async freeSpace(path: string): Promise<DiskSpace> {
    const [fileSystem, { dev }] = await Promise.all([fsPromises.statfs(path), fsPromises.stat(path)]);
    return { ...spaceOf(fileSystem), device: String(dev) };
  }

  lock(path: string): Promise<DiskLock> {
    return acquireLock(path);
  }
}

/** Converts statfs's block counts to bytes. Their unit is `frsize`. On Docker Desktop's mounts, `bsize` is 256 times as large. */
export function spaceOf({ frsize, bavail, blocks }: Pick<fs.StatsFs, 'frsize' | 'bavail' | 'blocks'>): DiskSpace {
  return { freeBytes: frsize * bavail, totalBytes: frsize * blocks };
}

/** Opens files read-only, to inspect a directory without changing it. */
export class ReadOnlyDisk extends NodeDisk {
  override async open(path: string): Promise<DiskFile> {
    return new NodeFile(await open(path, fs.constants.O_RDONLY), false);
  }

  override lock(path: string): Promise<DiskLock> {
    return acquireLock(path, { leaveNoFile: true });
  }
}

/** A second descriptor of a file, which bypasses the page cache. */
interface Direct {
  readonly fd: number;
  readonly writes: DirectWrites;
}

class NodeFile implements DiskFile {
  readonly #fd: number;
  /** Whether each write is durable when the call returns. */
  readonly #isSynced: boolean;
  readonly #direct: Direct | undefined;
  readonly #probe: ThreadProbe | undefined;
  /** The bytes that were written since the last sync began. */
  #unsyncedBytes = 0;
  /** Whether the file was read since it was opened. Its readers will then want what is written next, so that goes to the page cache. */
  #hasReaders = false;

  constructor(fd: number, isSynced: boolean, direct?: Direct, probe?: ThreadProbe) {
    this.#probe = probe;
    this.#direct = direct;
    this.#fd = fd;
    this.#isSynced = isSynced;
  }

  async size(): Promise<number> {
    return (await fstat(this.#fd)).size;
  }

  read(position: number, length: number, buffer?: Uint8Array): Promise<Uint8Array> {
    this.#hasReaders = true;
    if (length < LONG_TRANSFER_BYTES) return this.#read(position, length, buffer);
    return runLongOperation(() => this.#read(position, length, buffer));
  }

  #read(position: number, length: number, buffer: Uint8Array | undefined): Promise<Uint8Array> {
    // Avoid Buffer's pool, because the caller may hold the bytes for a long time.
    const bytes = buffer === undefined ? new Uint8Array(length) : buffer.subarray(0, length);
    return new Promise((resolve, reject) => {
      const readFrom = (done: number): void => {
        fs.read(this.#fd, bytes, done, length - done, position + done, (error, count) => {
          if (error) reject(error);
          else if (count === 0) resolve(bytes.subarray(0, done));
          else if (done + count === length) resolve(bytes);
          else readFrom(done + count);
        });
      };
      if (length === 0) resolve(bytes);
      else readFrom(0);
    });
  }

  async write(position: number, buffers: readonly Uint8Array[]): Promise<WritePath> {
    const bytes = lengthOf(buffers);
    this.#unsyncedBytes += bytes;
    if (bytes >= MIN_UNCACHED_BYTES && !this.#hasReaders && !this.#isSynced)
      return runLongOperation(() => this.#writeUncached(position, buffers, bytes));
    await (bytes < LONG_TRANSFER_BYTES ? this.#write(position, buffers) : runLongOperation(() => this.#write(position, buffers)));
    return 'cached';
  }

  /** Writes the whole pages past the page cache, and the rest through it. The parts go in order, so that the file grows without a hole. */
  async #writeUncached(position: number, buffers: readonly Uint8Array[], bytes: number): Promise<WritePath> {
    const pagesStart = (PAGE_BYTES - (position % PAGE_BYTES)) % PAGE_BYTES;
    const pagesEnd = bytes - ((position + bytes) % PAGE_BYTES);
    await this.#write(position, rangeOf(buffers, 0, pagesStart));
    const pages = rangeOf(buffers, pagesStart, pagesEnd);
    const done = pagesStart + (await writeUncached(this.#fd, position + pagesStart, pages));
    await this.#write(position + done, rangeOf(buffers, done, bytes));
    return done === pagesEnd ? 'uncached' : 'cached';
  }

  #write(position: number, buffers: readonly Uint8Array[]): Promise<void> {
    const single = buffers.length === 1 ? buffers[0] : undefined;
    return single === undefined ? this.#writeMany(position, buffers) : this.#writeAll(position, single);
  }

  async #writeMany(position: number, buffers: readonly Uint8Array[]): Promise<void> {
    let at = position;
    for (let from = 0; from < buffers.length; from += IOV_MAX) at += await this.#writeVector(at, buffers.slice(from, from + IOV_MAX));
  }

  sync(): Promise<void> {
    const isLong = this.#unsyncedBytes >= LONG_SYNC_BYTES;
    this.#unsyncedBytes = 0;
    return isLong ? runLongOperation(() => fdatasync(this.#fd)) : fdatasync(this.#fd);
  }

  /** Never waits behind long operations, whatever its size, because commits wait for the write-ahead log, which uses it. */
  writeSynced(position: number, buffers: readonly Uint8Array[]): Promise<void> {
    const written = this.#write(position, buffers);
    this.#probe?.sample(this.#fd);
    return this.#isSynced ? written : written.then(() => fdatasync(this.#fd));
  }

  truncate(length: number): Promise<void> {
    return ftruncate(this.#fd, length);
  }

  async close(): Promise<void> {
    await Promise.all([close(this.#fd), this.#direct && close(this.#direct.fd)]);
  }

  #writeAll(position: number, bytes: Uint8Array): Promise<void> {
    return new Promise((resolve, reject) => {
      let done = 0;
      const written = (error: Error | null, count: number): void => {
        done += count;
        if (error) reject(error);
        else if (done === bytes.length) resolve();
        else fs.write(this.#fd, bytes, done, bytes.length - done, position + done, written);
      };
      if (this.#direct === undefined) written(null, 0);
      else this.#direct.writes.write(this.#direct.fd, position, bytes, written);
    });
  }

  async #writeVector(position: number, buffers: readonly Uint8Array[]): Promise<number> {
    let total = 0;
    for (const buffer of buffers) total += buffer.length;
    if (total === 0) return 0;
    const written = await new Promise<number>((resolve, reject) => {
      fs.writev(this.#fd, buffers, position, (error, count) => (error ? reject(error) : resolve(count)));
    });
    // Short writes are rare (a full disk, a signal).
    if (written < total) await this.#write(position + written, rangeOf(buffers, written, total));
    return total;
  }
}

async function madeDirectory(path: string, mode: number): Promise<boolean> {
  try {
    await fsPromises.mkdir(path, mode);
    return true;
  } catch {
    return false;
  }
}

async function isDirectory(path: string): Promise<boolean> {
  try {
    return (await fsPromises.stat(path)).isDirectory();
  } catch {
    return false;
  }
}

function isMissing(error: unknown): boolean {
  return error instanceof Error && 'code' in error && error.code === 'ENOENT';
}

/** Turns the error for a missing file into undefined, and throws any other. */
export function ignoreMissing(error: unknown): undefined {
  if (!isMissing(error)) throw error;
  return undefined;
}
