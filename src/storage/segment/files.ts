/**
 * The files of one segment. They are named after its first offset and first index, with 20 digits each:
 * `00000000000000000042-00000000000000000057.log`. The files of a cleaned segment also have a generation, starting at 1:
 * `00000000000000000042-00000000000000000057.1.log`. segment.ts specifies their content.
 */
import { assert, must } from '../../base/assert.ts';
import { concat } from '../../base/bytes.ts';
import type { Disk, DiskFile, WritePath } from '../../base/environment.ts';
import { FlotillaError } from '../../base/errors.ts';
import { closeAll } from '../disk/files.ts';

/** The index of a segment's first entry, and the offset at which its records begin. */
export interface SegmentBase {
  readonly index: number;
  readonly offset: number;
}

/** What a segment's file names encode: its first index, its first offset and its generation. */
export interface SegmentName extends SegmentBase {
  /** 0 for a segment as originally written. Each compaction writes new files with a higher generation. */
  readonly generation: number;
}

/** The extensions of a segment's three files. */
export type Extension = 'log' | 'entries' | 'control';
export const EXTENSIONS: readonly Extension[] = ['entries', 'control', 'log'];

export function segmentName({ offset, index, generation = 0 }: SegmentBase & { readonly generation?: number }): string {
  const name = `${String(offset).padStart(20, '0')}-${String(index).padStart(20, '0')}`;
  return generation === 0 ? name : `${name}.${generation}`;
}

/** Parses a file name. Returns undefined if it is not a segment file with that extension. */
export function parseSegmentName(name: string, extension: string): SegmentName | undefined {
  const match = /^(\d{20})-(\d{20})(?:\.([1-9]\d{0,9}))?\.(\w+)$/.exec(name);
  if (match === null || match[4] !== extension) return undefined;
  return { offset: Number(match[1]), index: Number(match[2]), generation: Number(match[3] ?? 0) };
}

/** Each file keeps at most this many bytes in memory instead of writing them. */
export const MAX_DEFERRED_BYTES = 4096;

/** The last bytes of a file, which are buffered in memory and not written yet, and the position where they belong. */
interface DeferredBytes {
  readonly position: number;
  readonly bytes: Uint8Array;
}

const NOTHING = Promise.resolve();
const NO_FILES: readonly Extension[] = [];

/**
 * Opens a segment's files on demand, buffers small appends, and tracks which files need a sync. Once retired, it rejects all reads and
 * writes.
 */
export class SegmentFiles {
  readonly name: string;
  /** The open files, at most three. A plain object saves memory, since there are thousands of segments. */
  #open: Partial<Record<Extension, Promise<DiskFile>>> = {};
  /**
   * The buffered bytes of each file. They stay here until their write has completed, so that a concurrent read or sync does not miss them.
   */
  readonly #deferred: Partial<Record<Extension, DeferredBytes | undefined>> = {};
  #dirty: readonly Extension[] = NO_FILES;
  /** The error that any further read or write gets. It is set once the files are deleted or belong to another log. */
  #retired: FlotillaError | undefined;
  /**
   * Whether the directory was synced since the files were created. It starts as false for existing files too, because the process that
   * created them may have been killed before that sync.
   */
  #namesDurable = false;
  #syncing: Promise<void> = NOTHING;
  readonly #disk: Disk;
  readonly #directory: string;
  readonly #rowsSuffix: string;

  /** `rowsSuffix` is appended to the name of the rows file, so that recovery does not see the segment until that file is renamed. */
  constructor(disk: Disk, directory: string, name: SegmentName, rowsSuffix = '') {
    this.#rowsSuffix = rowsSuffix;
    this.#disk = disk;
    this.#directory = directory;
    this.name = segmentName(name);
  }

  pathOf(extension: Extension): string {
    return `${this.#directory}/${this.name}.${extension}${extension === 'entries' ? this.#rowsSuffix : ''}`;
  }

  async read(extension: Extension, position: number, length: number, buffer?: Uint8Array): Promise<Uint8Array> {
    const deferred = this.#retired === undefined ? this.#deferred[extension] : undefined;
    const stored = Math.min(length, (deferred?.position ?? Number.POSITIVE_INFINITY) - position);
    if (deferred === undefined || stored === length) {
      const bytes = await (await this.#file(extension)).read(position, length, buffer);
      // If the read was short and the segment has been closed for good meanwhile, a split has truncated the file. Report that instead of
      // damage.
      if (bytes.length < length && this.#retired !== undefined) throw this.#retired;
      return bytes;
    }
    const rest = deferred.bytes.subarray(Math.max(0, -stored), length - stored);
    if (stored <= 0) return rest;
    const first = await (await this.#file(extension)).read(position, stored);
    return first.length < stored ? first : concat([first, rest]);
  }

  /**
   * Appends without a sync. Except for `.log`, a few bytes stay in memory until the next {@link sync} or {@link writeDeferred}. Until
   * then, only {@link read} sees them.
   */
  async write(extension: Extension, position: number, buffers: readonly Uint8Array[]): Promise<WritePath> {
    if (extension === 'log') return this.#write(extension, position, buffers);
    const before = this.#deferred[extension];
    const start = before?.position ?? position;
    assert(start + (before?.bytes.length ?? 0) === position, 'a write continues the deferred bytes', { extension, position });
    // Always copy the bytes, because the caller may free its buffers.
    const bytes = concat([before?.bytes ?? new Uint8Array(0), ...buffers]);
    this.#deferred[extension] = { position: start, bytes };
    if (bytes.length > MAX_DEFERRED_BYTES) await this.#writeDeferred(extension);
    return 'cached';
  }

  async writeDeferred(): Promise<void> {
    for (const extension of EXTENSIONS.toReversed()) await this.#writeDeferred(extension);
  }

  async #writeDeferred(extension: Extension): Promise<void> {
    const written = this.#deferred[extension];
    if (written === undefined) return;
    await this.#write(extension, written.position, [written.bytes]);
    const end = written.position + written.bytes.length;
    const now = this.#deferred[extension];
    if (now === undefined || now.position >= end) return;
    const bytes = now.bytes.subarray(end - now.position);
    this.#deferred[extension] = bytes.length === 0 ? undefined : { position: end, bytes };
  }

  async #write(extension: Extension, position: number, buffers: readonly Uint8Array[]): Promise<WritePath> {
    const file = await this.#file(extension);
    const path = await file.write(position, buffers);
    // Mark the file as dirty only after the write, because a sync that ran in the meantime did not cover it.
    this.#markDirty(extension);
    if (position === 0) this.#namesDurable = false;
    return path;
  }

  async size(extension: Extension): Promise<number> {
    return (await this.#file(extension)).size();
  }

  /** Truncates the file to `bytes` if it is longer. */
  async trim(extension: Extension, bytes: number): Promise<void> {
    const file = await this.#file(extension);
    if ((await file.size()) <= bytes) return;
    await file.truncate(bytes);
    this.#markDirty(extension);
  }

  /** Makes all writes durable, including the file names (hazard B26). */
  sync(): Promise<void> {
    // Run syncs one at a time. Otherwise a second caller would find nothing dirty and return while the first sync is in flight.
    this.#syncing = this.#syncing.then(() => this.#syncDirty());
    return this.#syncing;
  }

  async #syncDirty(): Promise<void> {
    const deferred = EXTENSIONS.filter((extension) => this.#deferred[extension] !== undefined);
    if (deferred.length > 0) await this.writeDeferred();
    // The order of payloads and rows does not matter for safety, because nothing counts as synced until all files are.
    for (const extension of this.#dirty) {
      this.#dirty = this.#dirty.filter((other) => other !== extension);
      await (await this.#file(extension)).sync();
    }
    // Close the files whose writes were buffered in memory. They are not written again before the next sync, and would push busier files
    // out of the pool of open files.
    for (const extension of deferred) await this.#closeIfSynced(extension);
    if (this.#namesDurable) return;
    this.#namesDurable = true;
    await this.#disk.syncDirectory(this.#directory);
  }

  /** Lists the files that exist, with their lengths. */
  async list(): Promise<{ readonly name: string; readonly length: number }[]> {
    const files: { name: string; length: number }[] = [];
    for (const extension of EXTENSIONS) {
      if (this.#open[extension] === undefined && !(await this.#disk.exists(this.pathOf(extension)))) continue;
      files.push({ name: `${this.name}.${extension}`, length: await this.size(extension) });
    }
    return files;
  }

  /** Reads from a file that {@link list} returned. */
  async readNamed(name: string, position: number, length: number): Promise<Uint8Array> {
    const extension = EXTENSIONS.find((candidate) => name === `${this.name}.${candidate}`);
    return this.read(must(extension, 'the file belongs to this segment', name), position, length);
  }

  /** Closes the files. They reopen when needed. */
  async close(): Promise<void> {
    // Wait for a sync in flight, so that it does not reopen a file afterwards. If it fails, its own caller gets the error.
    await this.#syncing.catch(() => {});
    const files = Object.values(this.#open);
    this.#open = {};
    await closeAll(files);
  }

  /** Closes the files permanently. Later reads get the error. */
  async retire(error: FlotillaError): Promise<void> {
    await this.#syncing.catch(() => {});
    this.#retired = error;
    await this.close();
  }

  /** Closes and removes the files. The removal is durable once the directory is synced. */
  async remove(error?: FlotillaError): Promise<void> {
    await this.retire(
      error ?? new FlotillaError('OFFSET_OUT_OF_RANGE', `${this.pathOf('log')} is no longer kept. Read from the log's start.`),
    );
    // Remove the rows file last, so that recovery still finds the segment if a crash interrupts this.
    for (const extension of EXTENSIONS.toReversed()) {
      const path = this.pathOf(extension);
      if (await this.#disk.exists(path)) await this.#disk.remove(path);
    }
  }

  async #closeIfSynced(extension: Extension): Promise<void> {
    if (this.#dirty.includes(extension) || this.#deferred[extension] !== undefined) return;
    const file = this.#open[extension];
    delete this.#open[extension];
    await (await file)?.close();
  }

  #markDirty(extension: Extension): void {
    if (!this.#dirty.includes(extension)) this.#dirty = this.#dirty.concat(extension);
  }

  #file(extension: Extension): Promise<DiskFile> {
    if (this.#retired !== undefined) return Promise.reject(this.#retired);
    let file = this.#open[extension];
    if (file === undefined) {
      file = this.#disk.open(this.pathOf(extension), { create: true }).catch((error: unknown) => {
        delete this.#open[extension];
        throw error;
      });
      this.#open[extension] = file;
    }
    return file;
  }
}
