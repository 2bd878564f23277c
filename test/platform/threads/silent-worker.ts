/** A worker that answers every request except `clean`. */
import { parentPort } from 'node:worker_threads';
import type { ComputeRequest } from '../../../src/platform/threads/compute-messages.ts';

parentPort?.on('message', ({ type }: ComputeRequest) => {
  if (type !== 'clean') parentPort?.postMessage({ noted: { full: false, unreadable: 0 } });
});
