/**
 * A disk with room kept back (hazard B37): a file of zeros, `reserve`, that is given up when the file system is full. What then was under way ends, votes are
 * written, and segments can go, which takes a little room before it gives any. Whoever meets ENOSPC tries once more behind that; who meets it again hears of it.
 */
import type { Disk, DiskFile, Logger, OpenOptions } from '../base/environment.ts';
import { messageOf } from '../base/errors.ts';
import { DiskLayer } from './disk-layer.ts';

/** Zeros of one write: who meets a full disk meanwhile waits for one of these, not for the whole reserve. */
const CHUNK_BYTES = 1 << 20;

export interface ReserveOptions {
  /** Of the file. */
  readonly path: string;
  readonly directory: string;
  /** 0: no reserve. */
  readonly bytes: number;
  readonly log: Logger;
  /** The file system was full, and the reserve is given up. */
  readonly released: () => void;
}

export class ReservedDisk extends DiskLayer {
  readonly openFileLimit: number | undefined;
  readonly #options: ReserveOptions;
  #isWhole = false;
  /** Present once it was given up, until there is another, or a part of one. */
  #released: Promise<boolean> | undefined;
  #preparing: Promise<boolean> | undefined;
  /** Somebody needs the room of what is being written. */
  #isWanted = false;

  constructor(disk: Disk, options: ReserveOptions) {
    super(disk);
    this.#options = options;
    this.openFileLimit = disk.openFileLimit;
  }

  /** Writes the reserve unless it is there. False: there was no room for it, or it is larger than `atMostBytes`. To be called where there is plenty. */
  async prepare(atMostBytes = Number.POSITIVE_INFINITY): Promise<boolean> {
    if (this.#isWhole || this.#options.bytes === 0) return true;
    this.#preparing ??= this.#write(atMostBytes)
      .catch((error: unknown) => {
        this.#options.log.warn('reserve not written', { path: this.#options.path, error: messageOf(error) });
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

  /** @internal Does the work; once more behind the reserve, when there is no room. */
  async retried<T>(work: () => Promise<T>): Promise<T> {
    try {
      return await work();
    } catch (error) {
      if (!isFull(error) || !(await this.#release())) throw error;
      return work();
    }
  }

  /** All that meet the full disk at the same time share it. False: there is none. */
  async #release(): Promise<boolean> {
    this.#isWanted = true;
    await this.#preparing;
    this.#released ??= this.#giveUp();
    return this.#released;
  }

  async #giveUp(): Promise<boolean> {
    const { path, directory, bytes, log, released } = this.#options;
    const isThere = bytes > 0 && (await this.below.exists(path));
    log.error('disk full', {
      directory,
      reserve: isThere ? `${bytes} bytes, given up` : 'none left',
      advice: 'make room; service returns by itself',
    });
    this.#isWhole = false;
    if (isThere) {
      await this.below.remove(path);
      await this.below.syncDirectory(directory);
    }
    released();
    return isThere;
  }

  /** Without a sync: a file system takes room from others when it takes bytes, and what a crash cuts off is written at the next start. */
  async #write(atMostBytes: number): Promise<boolean> {
    const { path, bytes } = this.#options;
    // First: who meets a full disk while the file is being opened counts as well.
    this.#isWanted = false;
    await this.#released;
    const file = await this.below.open(path, { create: true });
    this.#released = undefined;
    try {
      const zeros = new Uint8Array(Math.min(bytes, CHUNK_BYTES));
      let at = await file.size();
      for (; at < Math.min(bytes, atMostBytes) && !this.#isWanted; at += zeros.length)
        await file.write(at, [zeros.subarray(0, Math.min(zeros.length, bytes - at))]);
      this.#isWhole = at >= bytes;
      return this.#isWhole;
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

  read(position: number, length: number, room?: Uint8Array): Promise<Uint8Array> {
    return this.#file.read(position, length, room);
  }

  write(position: number, buffers: readonly Uint8Array[]): Promise<void> {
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
