/** The files of the write-ahead log: a few of equal size, each overwritten in place from its start under the next generation. */
import { assert, must } from '../base/assert.ts';
import { pageAligned } from '../base/bytes.ts';
import type { Disk, DiskFile } from '../base/environment.ts';
import { closeAll, withFile } from './files.ts';
import { PAGE_BYTES } from './wal-frame.ts';

const ZERO_FILL_BYTES = 1 << 20;
/** The first file of a new log whose files are more than twice as large: the start waits for it. It is removed when it has been used. */
export const FIRST_FILE_BYTES = 8 << 20;

export interface WalFile {
  readonly name: string;
  readonly file: DiskFile;
  readonly size: number;
  /** 0: never used, or what it holds is void. */
  generation: number;
}

/** Names of write-ahead log files in a directory listing: `00000001.wal`. */
export function walFileNames(names: readonly string[]): string[] {
  return names.filter((name) => /^\d{8}\.wal$/.test(name));
}

export class WalFiles {
  readonly #disk: Disk;
  readonly #path: string;
  readonly #fileBytes: number;
  readonly #firstFileBytes: number;
  readonly #used: WalFile[] = [];
  readonly #free: WalFile[] = [];
  #lastNumber = 0;

  constructor(disk: Disk, path: string, fileBytes: number, firstFileBytes = FIRST_FILE_BYTES) {
    assert(fileBytes % PAGE_BYTES === 0, 'a WAL file is whole pages', fileBytes);
    this.#disk = disk;
    this.#path = path;
    this.#fileBytes = fileBytes;
    this.#firstFileBytes = fileBytes > 2 * firstFileBytes ? firstFileBytes : fileBytes;
  }

  /** Takes over a file that recovery opened; generation 0: free. */
  adopt(file: WalFile): void {
    this.#lastNumber = Math.max(this.#lastNumber, Number.parseInt(file.name, 10));
    (file.generation === 0 ? this.#free : this.#used).push(file);
    this.#used.sort((a, b) => a.generation - b.generation);
  }

  get count(): number {
    return this.#used.length + this.#free.length;
  }

  get usedCount(): number {
    return this.#used.length;
  }

  get freeCount(): number {
    return this.#free.length;
  }

  /** The file that is written to. */
  get current(): WalFile {
    return must(this.#used.at(-1), 'a WAL file is in use');
  }

  get oldest(): WalFile {
    return must(this.#used[0], 'a WAL file is in use');
  }

  /** The oldest once those are retired. */
  oldestExcept(generations: readonly number[]): WalFile {
    return must(
      this.#used.find(({ generation }) => !generations.includes(generation)),
      'the file in use is never retired',
    );
  }

  /** Turns to a free file under a new generation. */
  turn(generation: number): void {
    const next = must(this.#free.shift(), 'a WAL file is free');
    next.generation = generation;
    this.#used.push(next);
  }

  /** Gives a file free: nothing in it is needed any more. */
  async retire(generation: number): Promise<void> {
    const at = this.#used.findIndex((file) => file.generation === generation);
    const file = must(this.#used[at], 'the file is in use', generation);
    assert(file !== this.current, 'the file in use is never retired');
    this.#used.splice(at, 1);
    file.generation = 0;
    if (this.isReusable(file)) this.#free.push(file);
    else await this.remove(file);
  }

  /** False for a file that is smaller than files are now: a frame might not fit. */
  isReusable(file: WalFile): boolean {
    return file.size >= this.#fileBytes;
  }

  /** Should a crash undo it, the file is found free again. */
  async remove({ file, name }: WalFile): Promise<void> {
    await file.close();
    await this.#disk.remove(`${this.#path}/${name}`);
  }

  /**
   * Creates one more free file, its blocks allocated, so that writing to it changes no metadata. `inBackground`: frames are written meanwhile, so it is
   * synced piece by piece. One sync of the whole file would hold them up for a tenth of a second.
   */
  async create({ inBackground = false } = {}): Promise<void> {
    const size = this.#lastNumber === 0 ? this.#firstFileBytes : this.#fileBytes;
    const name = `${String(++this.#lastNumber).padStart(8, '0')}.wal`;
    const path = `${this.#path}/${name}`;
    await withFile(this.#disk, path, (file) => this.#allocate(file, size, inBackground), { create: true, synced: inBackground });
    await this.#disk.syncDirectory(this.#path);
    const file = await this.#disk.open(path, { create: false, synced: true });
    this.#free.push({ name, file, size, generation: 0 });
  }

  async #allocate(file: DiskFile, size: number, inPieces: boolean): Promise<void> {
    const zeros = pageAligned(Math.min(ZERO_FILL_BYTES, this.#fileBytes));
    for (let at = 0; at < size; at += zeros.length) {
      const piece = [zeros.subarray(0, Math.min(zeros.length, size - at))];
      await (inPieces ? file.writeSynced(at, piece) : file.write(at, piece));
    }
    await file.sync();
  }

  async close(): Promise<void> {
    await closeAll([...this.#used, ...this.#free].map(({ file }) => file));
  }
}
