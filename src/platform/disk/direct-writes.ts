/**
 * Synced writes that bypass the page cache (Linux's O_DIRECT). The write-ahead log is read only at startup, so caching it wastes CPU time
 * and memory. Position, length and memory must all be aligned to pages.
 */
import fs from 'node:fs';
import { promisify } from 'node:util';
import { isPageAligned, PAGE_BYTES, pageAligned } from '../../base/bytes.ts';

/** The size of a staging buffer. Bytes that are not page-aligned in memory are copied into one first, if they fit. */
const STAGE_BYTES = 64 << 10;

/** Opens a file for synced direct writes. Resolves with undefined if the file system does not support them. */
export function openDirect(path: string): Promise<number | undefined> {
  const { O_WRONLY, O_DSYNC, O_DIRECT } = fs.constants;
  return promisify(fs.open)(path, O_WRONLY | O_DSYNC | O_DIRECT).catch(() => undefined);
}

/** Performs direct writes, through a pool of aligned staging buffers. It turns itself off once the disk refuses the alignment. */
export class DirectWrites {
  /** Aligned buffers that are not in use. */
  readonly #stages: Uint8Array[] = [];
  #isSupported = true;

  /**
   * Tries to write the bytes directly, and calls `done` with the number of bytes that are now durable. That is 0 if the write is not
   * aligned or the disk does not support it. The caller writes the rest in the ordinary way.
   */
  write(fd: number, position: number, bytes: Uint8Array, done: (error: Error | null, count: number) => void): void {
    const isAligned = isPageAligned(bytes);
    const fits = position % PAGE_BYTES === 0 && bytes.length % PAGE_BYTES === 0 && (isAligned || bytes.length <= STAGE_BYTES);
    if (!fits || !this.#isSupported) {
      done(null, 0);
      return;
    }
    const stage = isAligned ? undefined : (this.#stages.pop() ?? pageAligned(STAGE_BYTES));
    stage?.set(bytes);
    fs.write(fd, stage ?? bytes, 0, bytes.length, position, (error, count) => {
      if (stage !== undefined) this.#stages.push(stage);
      // EINVAL means that the disk needs a different alignment, and nothing was written. Every other error is fatal (hazard B25).
      if (error?.code === 'EINVAL') {
        this.#isSupported = false;
        done(null, 0);
      } else done(error, count);
    });
  }
}
