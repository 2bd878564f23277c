import { type Logger, silentLogger } from '../../../src/base/environment.ts';
import { BatchDecoder } from '../../../src/client/consumer/batch-decoder.ts';
import type { FetchOptions } from '../../../src/client/consumer/fetch-options.ts';
import { nodeCompressions } from '../../../src/platform/compression/codecs.ts';
import { crc32c } from '../../../src/platform/crc32c.ts';
import { CompressionTable } from '../../../src/record/compression.ts';

/** Returns a decoder that has gzip and zstd. */
export function decoderWith(options: FetchOptions, log: Logger = silentLogger): BatchDecoder {
  return new BatchDecoder({ compression: new CompressionTable(nodeCompressions), crc32c }, options, { log });
}
