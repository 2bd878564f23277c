/** A worker thread that compacts, inspects and decompresses record batches. compute.ts sends it the requests. */
import { parentPort } from 'node:worker_threads';
import { must } from '../../base/assert.ts';
import { FlotillaError, messageOf } from '../../base/errors.ts';
import { payloadOf, readBatchHeader } from '../../record/batch.ts';
import { BatchCleaner } from '../../record/cleaning.ts';
import { CompressionTable, MAX_DECOMPRESSED_BYTES } from '../../record/compression.ts';
import { inspectBatch } from '../../record/inspection.ts';
import { brokerCompressions } from '../compression/reused/codecs.ts';
import { brokerCrc32c } from '../crc32.ts';
import { type ComputeRequest, type ComputeResponse, transferable } from './compute-messages.ts';
import { lowerThreadPriority } from './priority.ts';

const codecs = { compression: new CompressionTable(brokerCompressions), crc32c: brokerCrc32c };
const port = must(parentPort ?? undefined, 'this module must run in a worker thread');
let cleaning: BatchCleaner | undefined;

function response(request: ComputeRequest): ComputeResponse {
  switch (request.type) {
    case 'inspect':
      return { inspection: inspectBatch(request.bytes, readBatchHeader(request.bytes), codecs, request.options) };
    case 'decompress':
      return {
        bytes: transferable(payloadOf(request.bytes, readBatchHeader(request.bytes), { ...codecs, maxBytes: MAX_DECOMPRESSED_BYTES })),
      };
    case 'begin':
      // This thread does log compaction, which no client waits for, so it gets the lowest priority. The thread that inspects batches keeps
      // its priority, because producers wait for it.
      lowerThreadPriority();
      cleaning = new BatchCleaner(codecs, request.options);
      return {};
    case 'note':
      return { noted: must(cleaning, 'a cleaning must have begun').note(request.bytes) };
    case 'clean':
      return { bytes: transferable(must(cleaning, 'a cleaning must have begun').clean(request.bytes)) };
    case 'end':
      cleaning = undefined;
      return {};
  }
}

port.on('message', (request: ComputeRequest) => {
  try {
    const answered = response(request);
    port.postMessage(answered, answered.bytes === undefined ? [] : [answered.bytes.buffer as ArrayBuffer]);
  } catch (error) {
    port.postMessage({ error: { number: error instanceof FlotillaError ? error.number : undefined, message: messageOf(error) } });
  }
  if ('bytes' in request) free(request.bytes);
});

/**
 * Frees the buffer immediately, unless it was transferred back. The heap changes little here, so the garbage collector would let tens of MB
 * of buffers pile up.
 */
function free({ buffer }: Uint8Array): void {
  if (buffer instanceof ArrayBuffer && !buffer.detached) buffer.transfer(0);
}
