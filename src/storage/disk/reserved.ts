/**
 * A disk with reserved space (hazard B37). The reserve is a file of zeros, `reserve`, that is deleted when the file system is full. That
 * lets writes in flight finish, votes be written, and segments be dropped, which needs a little space before it frees any. An operation
 * that gets ENOSPC is retried once after the reserve is released. A second ENOSPC reaches the caller.
 */
import type { Disk, DiskFile, Logger, OpenOptions, WritePath } from '../../base/environment.ts';
import { messageOf } from '../../base/errors.ts';
import { DiskLayer } from './layer.ts';

/** The size of one write of zeros. An operation that hits a full disk meanwhile waits for one chunk, not for the whole reserve. */
const CHUNK_BYTES = 1 << 20;

export interface ReserveOptions {
  /** The path of the reserve file. */
  readonly path: string;
  readonly directory: string;
  /** The size of the reserve, or 0 for none. */
  readonly bytes: number;
  readonly log: Logger;
  /** Called when the file system was full and the reserve has been released. */
  readonly released: () => void;
}

export class ReservedDisk extends DiskLayer {
  readonly openFileLimit: number | undefined;
  readonly #options: ReserveOptions;
  #isComplete = false;
  /** The result of deleting the reserve file: true if there was one. Set from the deletion until writing a new reserve starts. */
  #released: Promise<boolean> | undefined;
  #preparing: Promise<boolean> | undefined;
  /** Set when an operation hits a full disk. It stops the writing of the reserve, whose space that operation needs. */
  #isWanted = false;

  constructor(disk: Disk, options: ReserveOptions) {
    super(disk);
    this.#options = options;
    this.openFileLimit = disk.openFileLimit;
  }

  /** How many bytes of disk space the reserve file may still take: its full size until it is completely written, and then 0. */
  get unwrittenBytes(): number {
    return this.#isComplete ? 0 : this.#options.bytes;
  }

  /**
   * Writes the reserve (a file of zeros that is deleted when the disk is full) unless it exists. Resolves with false if there was not
   * enough space, or if the reserve is larger than `atMostBytes`. Call it only when there is plenty of free space.
   */
  async prepare(atMostBytes = Number.POSITIVE_INFINITY): Promise<boolean> {
    if (this.#isComplete || this.#options.bytes === 0) return true;
    this.#preparing ??= this.#write(atMostBytes)
      .catch((error: unknown) => {
        this.#options.log.warn('disk.reserve-not-written', { path: this.#options.path, error: messageOf(error) });
        return false;
      })
      .finally(() => {
        this.#preparing = undefined;
      });
    return this.#preparing;
  }

  async open(path: string, options: OpenOptions): Promise<DiskFile> {
    return new ReservedFile(this, await this.retried(() => this.below.open(path, options)));
  }

  override makeDirectory(path: string): Promise<void> {
    return this.retried(() => this.below.makeDirectory(path));
  }

  override rename(from: string, to: string): Promise<void> {
    return this.retried(() => this.below.rename(from, to));
  }

  /** @internal Runs `work`. If the disk is full, releases the reserve and retries once. */
  async retried<T>(work: () => Promise<T>): Promise<T> {
    try {
      return await work();
    } catch (error) {
      if (!isFull(error) || !(await this.#release())) throw error;
      return work();
    }
  }

  /** Deletes the reserve to free its space. Concurrent callers share one release. Resolves with false if there is no reserve. */
  async #release(): Promise<boolean> {
    this.#isWanted = true;
    await this.#preparing;
    this.#released ??= this.#giveUp();
    return this.#released;
  }

  async #giveUp(): Promise<boolean> {
    const { path, directory, bytes, log, released } = this.#options;
    const exists = bytes > 0 && (await this.below.exists(path));
    log.error('disk.reserve-released', {
      directory,
      reserve: exists ? `${bytes} bytes, given up` : 'none left',
      advice: 'The disk is full. Free some space, and service resumes automatically.',
    });
    this.#isComplete = false;
    if (exists) {
      await this.below.remove(path);
      await this.below.syncDirectory(directory);
    }
    released();
    return exists;
  }

  /**
   * Fills the reserve file with zeros, and resolves with whether it is complete. No sync is needed: the file system reserves the space when
   * it accepts the bytes, and the next startup rewrites whatever a crash cuts off.
   */
  async #write(atMostBytes: number): Promise<boolean> {
    const { path, bytes } = this.#options;
    // Reset this first, so that an operation that hits a full disk while the file is being opened is noticed too.
    this.#isWanted = false;
    await this.#released;
    const file = await this.below.open(path, { create: true });
    this.#released = undefined;
    try {
      const zeros = new Uint8Array(Math.min(bytes, CHUNK_BYTES));
      let at = await file.size();
      for (; at < Math.min(bytes, atMostBytes) && !this.#isWanted; at += zeros.length)
        await file.write(at, [zeros.subarray(0, Math.min(zeros.length, bytes - at))]);
      this.#isComplete = at >= bytes;
      return this.#isComplete;
    } finally {
      await file.close();
    }
  }
}

class ReservedFile implements DiskFile {
  readonly #disk: ReservedDisk;
  readonly #file: DiskFile;

  constructor(disk: ReservedDisk, file: DiskFile) {
    this.#disk = disk;
    this.#file = file;
  }

  size(): Promise<number> {
    return this.#file.size();
  }

  read(position: number, length: number, buffer?: Uint8Array): Promise<Uint8Array> {
    return this.#file.read(position, length, buffer);
  }

  write(position: number, buffers: readonly Uint8Array[]): Promise<WritePath> {
    return this.#disk.retried(() => this.#file.write(position, buffers));
  }

  sync(): Promise<void> {
    return this.#file.sync();
  }

  writeSynced(position: number, buffers: readonly Uint8Array[]): Promise<void> {
    return this.#disk.retried(() => this.#file.writeSynced(position, buffers));
  }

  truncate(length: number): Promise<void> {
    return this.#disk.retried(() => this.#file.truncate(length));
  }

  close(): Promise<void> {
    return this.#file.close();
  }
}

function isFull(error: unknown): boolean {
  return error instanceof Error && 'code' in error && (error.code === 'ENOSPC' || error.code === 'EDQUOT');
}
