/**
 * Synced writes that bypass the page cache (Linux's O_DIRECT). The write-ahead log is read only at a start, so caching it costs CPU time and memory
 * for nothing. Position, length and memory must all be aligned to pages.
 */
import fs from 'node:fs';
import { promisify } from 'node:util';

const PAGE_BYTES = 4096;
/** Twice the usual limit of a frame. The system commits only the pages that are used. */
const STAGE_BYTES = 8 << 20;

/** Undefined: the file system does not support it. */
export function openDirect(path: string): Promise<number | undefined> {
  const { O_WRONLY, O_DSYNC, O_DIRECT } = fs.constants;
  return promisify(fs.open)(path, O_WRONLY | O_DSYNC | O_DIRECT).catch(() => undefined);
}

export class DirectWrites {
  /** Aligned buffers that no write uses now. A broker needs two: one for a frame, and one for the zeros of its next file. */
  readonly #stages: Uint8Array[] = [];
  #isSupported = true;

  /** Calls `done` with the number of bytes that are durable. That may be none: the caller writes the rest in the ordinary way. */
  write(fd: number, position: number, bytes: Uint8Array, done: (error: Error | null, count: number) => void): void {
    const fits = position % PAGE_BYTES === 0 && bytes.length % PAGE_BYTES === 0 && bytes.length <= STAGE_BYTES;
    if (!fits || !this.#isSupported) {
      done(null, 0);
      return;
    }
    // V8 maps whole pages for a buffer that is resizable.
    const stage = this.#stages.pop() ?? new Uint8Array(new ArrayBuffer(STAGE_BYTES, { maxByteLength: STAGE_BYTES }), 0, STAGE_BYTES);
    stage.set(bytes);
    fs.write(fd, stage, 0, bytes.length, position, (error, count) => {
      this.#stages.push(stage);
      // The disk needs another alignment, and nothing was written. Every other error is final (hazard B25).
      if (error?.code === 'EINVAL') {
        this.#isSupported = false;
        done(null, 0);
      } else done(error, count);
    });
  }
}
