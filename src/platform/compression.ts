import * as zlib from 'node:zlib';
import { FlotillaError } from '../base/errors.ts';
import { type BackgroundCompression, tooLarge } from '../record/compression.ts';
import type { Compression } from '../record/types.ts';

export const gzipCompression: Compression = {
  name: 'gzip',
  compress: (bytes) => zlib.gzipSync(bytes),
  decompress: (bytes, maxBytes) => bounded(maxBytes, () => zlib.gunzipSync(bytes, { maxOutputLength: maxBytes })),
};

/** Undefined where Node has no zstd (before 22.15). */
export const zstdCompression: Compression | undefined =
  typeof zlib.zstdCompressSync === 'function'
    ? {
        name: 'zstd',
        compress: (bytes) => zlib.zstdCompressSync(bytes),
        decompress: (bytes, maxBytes) => bounded(maxBytes, () => zlib.zstdDecompressSync(bytes, { maxOutputLength: maxBytes })),
      }
    : undefined;

/** What Node decompresses by itself. */
export const nodeCompressions: readonly Compression[] =
  zstdCompression === undefined ? [gzipCompression] : [gzipCompression, zstdCompression];

/** For `compression: 'auto'`. Of JSON, level 1 leaves about 3% more than zstd's default and 17% more than gzip's. Node takes -1 for no level at all. */
const QUICK_LEVEL = 1;

/** Each chunk of output is a trip to the thread and back, and Node's own are of 16 KiB. */
const chunkSizeFor = (bytes: Uint8Array) => Math.max(zlib.constants.Z_MIN_CHUNK, bytes.length >> 1);

const quickGzipOptions = (bytes: Uint8Array) => ({ level: QUICK_LEVEL, chunkSize: chunkSizeFor(bytes) });

/** With the size known, zstd sets up no more memory than this batch needs. */
const quickZstdOptions = (bytes: Uint8Array) => ({
  params: { [zlib.constants.ZSTD_c_compressionLevel]: QUICK_LEVEL },
  chunkSize: chunkSizeFor(bytes),
  pledgedSrcSize: bytes.length,
});

export const quickGzip: BackgroundCompression = {
  ...gzipCompression,
  compress: (bytes) => zlib.gzipSync(bytes, quickGzipOptions(bytes)),
  compressInBackground: (bytes) => outputOf((done) => zlib.gzip(bytes, quickGzipOptions(bytes), done)),
};

/** Undefined where Node has no zstd. */
export const quickZstd: BackgroundCompression | undefined = zstdCompression && {
  ...zstdCompression,
  compress: (bytes) => zlib.zstdCompressSync(bytes, quickZstdOptions(bytes)),
  compressInBackground: (bytes) => outputOf((done) => zlib.zstdCompress(bytes, quickZstdOptions(bytes), done)),
};

/** The error for bytes that are no such frame. */
export function damaged(name: string): FlotillaError {
  return new FlotillaError('CORRUPT_MESSAGE', `The record batch does not decompress as ${name}: its frame is damaged.`);
}

function outputOf(start: (done: zlib.CompressCallback) => void): Promise<Uint8Array> {
  return new Promise((resolve, reject) => start((error, output) => (error ? reject(error) : resolve(output))));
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
