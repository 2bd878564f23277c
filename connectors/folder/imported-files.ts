/**
 * Watches the files that were imported and have left the input folder. A writer on another machine or of another user cannot be seen, and
 * goes on writing to such a file if it had only paused.
 */
import type { Stats } from 'node:fs';
import { type FileHandle, lstat } from 'node:fs/promises';
import { ConnectorError, type SourceBatch, type SourceContext, type Struct } from 'flotilla/connect';
import { ignoreMissing } from './folder.ts';

/** A moved file as it was imported. This is the offset of the source partition `{ movedFile }`, which has the file's new path. */
type MovedFile = { readonly inode: string; readonly size: number; readonly untilMs: number };

/** A deleted file, which is kept open to see its size. */
interface DeletedFile {
  readonly name: string;
  readonly file: FileHandle;
  readonly size: number;
  readonly untilMs: number;
}

const CHECK_INTERVAL_MS = 5_000;
const MOVED = { count: 1_000, ms: 3_600_000 };
/** An open file keeps its space on the disk, so these limits are lower. */
const DELETED = { count: 100, ms: 600_000 };
const ADVICE = 'Upload files under a name that ends in .part, and rename them when they are complete.';

export function isMovedFileOffset({ movedFile }: Struct, { inode, size, untilMs }: Struct): boolean {
  return typeof movedFile === 'string' && typeof inode === 'string' && typeof size === 'number' && typeof untilMs === 'number';
}

export class ImportedFiles implements AsyncDisposable {
  readonly #context: Pick<SourceContext<unknown>, 'clock' | 'offsets'>;
  readonly #moved: Map<string, MovedFile>;
  readonly #deleted: DeletedFile[] = [];
  #nextCheckMs = 0;

  constructor(context: Pick<SourceContext<unknown>, 'clock' | 'offsets'>) {
    const stored = context.offsets().filter(({ partition, offset }) => isMovedFileOffset(partition, offset));
    this.#context = context;
    this.#moved = new Map(stored.map(({ partition, offset }) => [String(partition['movedFile']), offset as MovedFile]));
  }

  /** Watches a file at its new path. Returns the offsets that let a later task go on with that. */
  addMoved(path: string, { ino, size }: Stats): SourceBatch['otherOffsets'] {
    const offset = { inode: String(ino), size, untilMs: this.#context.clock.wallMs() + MOVED.ms };
    this.#moved.set(path, offset);
    return [{ partition: { movedFile: path }, offset }];
  }

  /** Watches a deleted file, and closes it in the end. */
  async addDeleted(name: string, file: FileHandle, { size }: Stats): Promise<void> {
    this.#deleted.push({ name, file, size, untilMs: this.#context.clock.wallMs() + DELETED.ms });
    if (this.#deleted.length > DELETED.count) await this.#deleted.shift()?.file.close();
  }

  /** Yields the batch that forgets old files, if there are any. @throws ConnectorError if a file has grown */
  async *check(): AsyncGenerator<SourceBatch> {
    const { clock } = this.#context;
    if (clock.monotonicMs() < this.#nextCheckMs) return;
    this.#nextCheckMs = clock.monotonicMs() + CHECK_INTERVAL_MS;
    await this.#checkDeleted(clock.wallMs());
    const forgotten = await this.#checkMoved(clock.wallMs());
    if (forgotten.length > 0)
      yield { records: [], otherOffsets: forgotten.map((movedFile) => ({ partition: { movedFile }, offset: null })) };
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const { file } of this.#deleted.splice(0)) await file.close();
  }

  /** Returns the paths that it has stopped watching. */
  async #checkMoved(nowMs: number): Promise<string[]> {
    const forgotten: string[] = [];
    for (const [path, { inode, size, untilMs }] of this.#moved) {
      const now = await lstat(path).catch(ignoreMissing);
      const isThere = now !== undefined && String(now.ino) === inode;
      if (isThere && now.size > size)
        throw new ConnectorError(
          `${path} has grown since its first ${size} bytes were imported, so its upload had only paused. Drop its remaining records as a ` +
            `new file, rename or remove this one, and restart the task. ${ADVICE}`,
        );
      if (isThere && nowMs < untilMs && this.#moved.size <= MOVED.count) continue;
      this.#moved.delete(path);
      forgotten.push(path);
    }
    return forgotten;
  }

  async #checkDeleted(nowMs: number): Promise<void> {
    for (const { name, file, size } of this.#deleted) {
      // A network file system may refuse to look at a deleted file. It then refuses its writer too.
      const now = await file.stat().catch(() => undefined);
      if (now !== undefined && now.size > size)
        throw new ConnectorError(
          `${name} has grown since its first ${size} bytes were imported and it was deleted, so its upload had only paused. Upload its ` +
            `remaining records as a new file, and restart the task. ${ADVICE}`,
        );
    }
    while ((this.#deleted[0]?.untilMs ?? Infinity) <= nowMs) await this.#deleted.shift()?.file.close();
  }
}
