/**
 * A broker's codecs. Each can also decompress into one buffer per thread, because new buffers for each batch pile up until V8 collects them
 * (ADR 25).
 *
 * The decoders of this folder accept only input that the one-shot codec accepts too. They decline whatever is damaged or unusual, and the
 * one-shot codec then produces the result or the error.
 */
import { type LendingCompression, tooLarge } from '../../../record/compression.ts';
import type { Compression } from '../../../record/types.ts';
import { gzipCompression, zstdCompression } from '../codecs.ts';
import { lz4Compression } from '../lz4.ts';
import { snappyCompression } from '../snappy.ts';
import { DECLINED, type Decoder, SLACK_BYTES } from './decoder.ts';
import { decodeLz4 } from './lz4.ts';
import { decodeSnappy } from './snappy.ts';
import { gzipDecoder, zstdDecoder } from './zlib.ts';

/** The size of the reused buffer. Larger batches get a buffer of their own. Only the pages that have been written are resident. */
export const REUSED_BYTES = 16 << 20;

let output: DataView | undefined;

function lending(codec: Compression, decode: Decoder): Required<LendingCompression> {
  return {
    ...codec,
    lend(bytes, maxBytes) {
      output ??= new DataView(new ArrayBuffer(REUSED_BYTES + SLACK_BYTES));
      const size = decode(bytes, output, Math.min(maxBytes, REUSED_BYTES));
      if (size === DECLINED || size > REUSED_BYTES) return codec.decompress(bytes, maxBytes);
      if (size > maxBytes) throw tooLarge(maxBytes);
      return new Uint8Array(output.buffer, 0, size);
    },
  };
}

export const brokerCompressions: readonly Required<LendingCompression>[] = [
  lending(gzipCompression, gzipDecoder()),
  lending(zstdCompression, zstdDecoder()),
  lending(lz4Compression, decodeLz4),
  lending(snappyCompression, decodeSnappy),
];
