/**
 * Large writes that bypass the page cache (Linux's O_DIRECT), for files that nobody reads. Filling and syncing the cache costs a busy
 * broker a sixth of its CPU time, and pushes out the pages that readers do want.
 *
 * Only whole pages are written here. The caller writes the partial pages at both ends through the cache. So a file gets no padding, and
 * needs the same sync as after any other write.
 */
import fs from 'node:fs';
import { promisify } from 'node:util';
import { lengthOf, rangeOf } from '../../base/bytes.ts';
import { hugePageBuffer } from '../native/libc.ts';

/** A shorter write costs as much without the cache as with it. */
export const MIN_UNCACHED_BYTES = 1 << 20;
/** The size of the aligned buffers that the bytes are copied into, and so of the longest system call. */
const STAGE_BYTES = 4 << 20;

const open = promisify(fs.open);
const close = promisify(fs.close);

/** The aligned buffers that are not in use. There are no more of them than long operations may run at once (file-threads.ts). */
const stages: Uint8Array[] = [];

/**
 * Writes the buffers to the file that `fd` has open. The position and their total length must be multiples of the page size.
 *
 * Resolves with the number of bytes written. That is less than all if the system or the disk does not support such writes, and the caller
 * then writes the rest in the ordinary way.
 */
export async function writeUncached(fd: number, position: number, buffers: readonly Uint8Array[]): Promise<number> {
  const length = lengthOf(buffers);
  // The flag belongs to a descriptor. This one is closed again at once, so that it does not count against the limit on open files.
  const direct = await open(`/proc/self/fd/${fd}`, fs.constants.O_WRONLY | fs.constants.O_DIRECT).catch(() => undefined);
  if (direct === undefined) return 0;
  const stage = stages.pop() ?? hugePageBuffer(STAGE_BYTES);
  let done = 0;
  try {
    while (done < length) {
      let staged = 0;
      for (const part of rangeOf(buffers, done, Math.min(length, done + STAGE_BYTES))) {
        stage.set(part, staged);
        staged += part.length;
      }
      done += await write(direct, stage.subarray(0, staged), position + done);
    }
  } catch (error) {
    // EINVAL means that the disk needs a different alignment, and that this call wrote nothing.
    if ((error as NodeJS.ErrnoException).code !== 'EINVAL') throw error;
  } finally {
    stages.push(stage);
    await close(direct);
  }
  return done;
}

/** Resolves with the number of bytes that one system call has written. */
function write(fd: number, bytes: Uint8Array, position: number): Promise<number> {
  const { promise, resolve, reject } = Promise.withResolvers<number>();
  fs.write(fd, bytes, 0, bytes.length, position, (error, count) => (error ? reject(error) : resolve(count)));
  return promise;
}
