import * as zlib from 'node:zlib';
import { FlotillaError } from '../../base/errors.ts';
import { type BackgroundCompression, tooLarge } from '../../record/compression.ts';
import type { Compression } from '../../record/types.ts';
import { singleZstdFrame } from '../../record/zstd-frame.ts';

export const gzipCompression: Compression = {
  name: 'gzip',
  compress: (bytes) => zlib.gzipSync(bytes),
  decompress: (bytes, maxBytes) => bounded(maxBytes, () => zlib.gunzipSync(bytes, outputOptions(declaredGzipSize(bytes), maxBytes))),
};

export const zstdCompression: Compression = {
  name: 'zstd',
  compress: (bytes) => zlib.zstdCompressSync(bytes),
  decompress(bytes, maxBytes) {
    // Reading the structure also refuses bytes after the last frame, which Node would ignore.
    const statedBytes = singleZstdFrame(bytes)?.size;
    return bounded(maxBytes, () => zlib.zstdDecompressSync(bytes, outputOptions(statedBytes, maxBytes)));
  },
};

/** The codecs that are built into Node. */
export const nodeCompressions: readonly Compression[] = [gzipCompression, zstdCompression];

/**
 * The compression level for `compression: 'auto'`, which favours speed. For JSON, zstd's output at level 1 is about 3% larger than at its
 * default level. Level -1 cannot be used, because Node treats it as "no level set".
 */
const QUICK_LEVEL = 1;

/** Returns an output chunk size of half the input. Each chunk costs a round trip to the thread pool, and the default is only 16 KiB. */
const chunkSizeFor = (bytes: Uint8Array) => Math.max(zlib.constants.Z_MIN_CHUNK, bytes.length >> 1);

/** Returns zstd's options for the quick level. They state the input size, so that zstd allocates only what this batch needs. */
const quickZstdOptions = (bytes: Uint8Array) => ({
  params: { [zlib.constants.ZSTD_c_compressionLevel]: QUICK_LEVEL },
  chunkSize: chunkSizeFor(bytes),
  pledgedSrcSize: bytes.length,
});

/** zstd at the quick level, which can also compress on the thread pool. */
export const quickZstd: BackgroundCompression = {
  ...zstdCompression,
  compress: (bytes) => zlib.zstdCompressSync(bytes, quickZstdOptions(bytes)),
  compressInBackground: (bytes) => outputOf((done) => zlib.zstdCompress(bytes, quickZstdOptions(bytes), done)),
};

/** Returns the error for bytes that are not a valid frame of the codec. */
export function damaged(name: string): FlotillaError {
  return new FlotillaError('CORRUPT_MESSAGE', `The record batch does not decompress as ${name}: its frame is damaged.`);
}

function outputOf(start: (done: zlib.CompressCallback) => void): Promise<Uint8Array> {
  return new Promise((resolve, reject) => start((error, output) => (error ? reject(error) : resolve(output))));
}

/** The largest output chunk to allocate. It limits the memory that a frame with a false declared size can waste. */
export const MAX_CHUNK_BYTES = 4 << 20;

/** Returns zlib options with a chunk just larger than the declared size, so that Node need not copy several chunks together. */
function outputOptions(statedBytes: number | undefined, maxBytes: number) {
  const chunkSize = Math.min((statedBytes ?? zlib.constants.Z_DEFAULT_CHUNK) + 1, maxBytes, MAX_CHUNK_BYTES);
  return { maxOutputLength: maxBytes, chunkSize: Math.max(chunkSize, zlib.constants.Z_DEFAULT_CHUNK) };
}

/** Reads the decompressed size from the last four bytes of a gzip member. */
function declaredGzipSize(bytes: Uint8Array): number | undefined {
  return bytes.length < 4 ? undefined : new DataView(bytes.buffer, bytes.byteOffset).getUint32(bytes.length - 4, true);
}

function bounded(maxBytes: number, decompress: () => Uint8Array): Uint8Array {
  if (maxBytes <= 0) throw tooLarge(maxBytes);
  try {
    return decompress();
  } catch (error) {
    if (error instanceof RangeError && (error as NodeJS.ErrnoException).code === 'ERR_BUFFER_TOO_LARGE') throw tooLarge(maxBytes);
    throw error;
  }
}
