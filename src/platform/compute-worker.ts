/** The worker thread of compute.ts. */
import { parentPort } from 'node:worker_threads';
import { must } from '../base/assert.ts';
import { FlotillaError, messageOf } from '../base/errors.ts';
import { BatchCleaning } from '../record/cleaning.ts';
import { CompressionTable } from '../record/compression.ts';
import { nodeCompressions } from './compression.ts';
import { nativeCompressions } from './compression-native.ts';
import { type ComputeAnswer, type ComputeRequest, transferable } from './compute-messages.ts';
import { nativeCrc32c } from './crc32c.ts';
import { yieldToOthers } from './thread-priority.ts';

const codecs = { compression: new CompressionTable([...nodeCompressions, ...nativeCompressions]), crc32c: nativeCrc32c };
const port = must(parentPort ?? undefined, 'this module runs in a worker thread');
let cleaning: BatchCleaning | undefined;

function answer(request: ComputeRequest): ComputeAnswer {
  switch (request.type) {
    case 'begin':
      cleaning = new BatchCleaning(codecs, request.options);
      return {};
    case 'note':
      return { noted: must(cleaning, 'a cleaning was begun').note(request.bytes) };
    case 'clean':
      return { bytes: transferable(must(cleaning, 'a cleaning was begun').clean(request.bytes)) };
    case 'end':
      cleaning = undefined;
      return {};
  }
}

yieldToOthers();

port.on('message', (request: ComputeRequest) => {
  try {
    const answered = answer(request);
    port.postMessage(answered, answered.bytes === undefined ? [] : [answered.bytes.buffer as ArrayBuffer]);
  } catch (error) {
    port.postMessage({ error: { number: error instanceof FlotillaError ? error.number : undefined, message: messageOf(error) } });
  }
  if ('bytes' in request) free(request.bytes);
});

/** At once: a collector that sees little of its heap change lets tens of MB of buffers wait for it. Nothing to do where they went back. */
function free({ buffer }: Uint8Array): void {
  if (buffer instanceof ArrayBuffer && !buffer.detached) buffer.transfer(0);
}
