/** The compression codecs that a worker offers to connectors (`System.codecs`). */
import { randomBytes } from 'node:crypto';
import { pipeline, Readable, type Transform } from 'node:stream';
import zlib from 'node:zlib';
import type { Codec, Codecs } from '../../connect/index.ts';
import { gzipCompression, zstdCompression } from '../../platform/compression/codecs.ts';
import { snappyCompression } from '../../platform/compression/snappy.ts';
import { lz4Library, snappyLibrary } from '../../platform/native/napi-library.ts';

const CHUNK = { chunkSize: 64 << 10 };

/** Pipes chunks through a stream. An error of either side ends the iteration. */
function through(chunks: AsyncIterable<Uint8Array>, transform: Transform): AsyncIterable<Uint8Array> {
  return pipeline(Readable.from(chunks, { objectMode: false }), transform, () => {});
}

const deflate: Codec = {
  compress: (bytes) => zlib.deflateRawSync(bytes),
  decompress: (bytes, maxOutputLength) => zlib.inflateRawSync(bytes, { maxOutputLength }),
};

const brotli: Codec = {
  compress: (bytes) => zlib.brotliCompressSync(bytes),
  decompress: (bytes, maxOutputLength) => zlib.brotliDecompressSync(bytes, { maxOutputLength }),
};

/** Raw LZ4 blocks. The library puts the uncompressed size before each block, in four bytes, which this removes and adds. */
const lz4: Codec = {
  compress: (bytes) => lz4Library().compressSync(Buffer.from(bytes)).subarray(4),
  decompress(bytes, maxBytes) {
    const block = Buffer.concat([Buffer.alloc(4), bytes]);
    block.writeUInt32LE(maxBytes);
    return lz4Library().uncompressSync(block);
  },
};

export const NODE_CODECS: Codecs = {
  blocks: {
    brotli,
    deflate,
    lz4,
    gzip: gzipCompression,
    zstd: zstdCompression,
    snappy: { compress: (bytes) => snappyLibrary().compressSync(bytes), decompress: snappyCompression.decompress },
  },
  randomBytes: (count) => randomBytes(count),
  crc32: (bytes) => zlib.crc32(bytes),
  gzip: (chunks) => through(chunks, zlib.createGzip(CHUNK)),
  gunzip: (chunks) => through(chunks, zlib.createGunzip(CHUNK)),
};
