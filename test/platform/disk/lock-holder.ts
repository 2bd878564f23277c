/** Locks each directory that stdin names, prints the outcome, and holds the lock until the process exits. */
import { FlotillaError } from '../../../src/base/errors.ts';
import { NodeDisk } from '../../../src/platform/disk/disk.ts';

process.stdin.on('data', async (line) => {
  try {
    await new NodeDisk().lock(String(line).trim());
    // The lock must survive garbage collection, although nothing refers to it.
    for (let turn = 0; turn < 3; turn++) {
      globalThis.gc?.();
      await new Promise(setImmediate);
    }
    console.log('held');
  } catch (error) {
    console.log(error instanceof FlotillaError ? `${error.code}: ${error.message}` : error);
  }
});
console.log('ready');
