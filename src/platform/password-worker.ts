/** The worker thread of password-thread.ts. */
import { constants } from 'node:os';
import { parentPort } from 'node:worker_threads';
import { must } from '../base/assert.ts';
import type { Cryptography } from '../base/cryptography.ts';
import { nodeCryptography } from './cryptography.ts';
import { yieldToOthers } from './thread-priority.ts';

const port = must(parentPort ?? undefined, 'this module runs in a worker thread');

// Clients wait for this thread: at the lowest priority, a busy machine gives it so little time that their logins time out.
yieldToOthers(constants.priority.PRIORITY_BELOW_NORMAL);

// The copy leaves out the pool of Node's that the result may lie in.
port.on('message', async (request: Parameters<Cryptography['saltPassword']>) => {
  port.postMessage(Uint8Array.from(await nodeCryptography.saltPassword(...request)));
});
