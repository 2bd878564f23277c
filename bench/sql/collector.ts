/** With `--import` of this file, a worker frees all its garbage on SIGUSR2, so that its resident memory is what it retains. */
import { isMainThread } from 'node:worker_threads';
import { trimNativeHeap } from '../../src/platform/native/libc.ts';
import { shrinkHeap } from '../../src/platform/process/query-heap.ts';

if (isMainThread)
  process.on('SIGUSR2', () => {
    // V8 frees the collected buffers on another thread, and a second collection waits for that.
    shrinkHeap();
    shrinkHeap();
    trimNativeHeap();
  });
