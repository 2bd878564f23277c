/**
 * The snappy codec, using the package `snappy`. It writes xerial's framing, as Kafka's Java client does. It reads that framing, and also a
 * single block of raw snappy without it.
 *
 * The library does not limit its output, so the decompressed size is computed from the compressed bytes first.
 */
import { tooLarge } from '../../record/compression.ts';
import type { Compression } from '../../record/types.ts';
import { snappyLibrary } from '../native/napi-library.ts';
import { snappyBlocks, XERIAL_HEADER_BYTES, XERIAL_MAGIC } from './snappy-blocks.ts';

/** The block size that xerial's own writer uses. */
const XERIAL_BLOCK_BYTES = 32 * 1024;

export const snappyCompression: Compression = {
  name: 'snappy',
  compress: compressXerial,
  decompress,
};

function compressXerial(bytes: Uint8Array): Uint8Array {
  const blocks: Uint8Array[] = [];
  let size = XERIAL_HEADER_BYTES;
  for (let at = 0; at < bytes.length; at += XERIAL_BLOCK_BYTES) {
    const block = snappyLibrary().compressSync(bytes.subarray(at, at + XERIAL_BLOCK_BYTES));
    blocks.push(block);
    size += 4 + block.length;
  }
  const framed = new Uint8Array(size);
  const view = new DataView(framed.buffer);
  framed.set(XERIAL_MAGIC);
  view.setUint32(8, 1);
  view.setUint32(12, 1);
  let at = XERIAL_HEADER_BYTES;
  for (const block of blocks) {
    view.setUint32(at, block.length);
    framed.set(block, at + 4);
    at += 4 + block.length;
  }
  return framed;
}

function decompress(bytes: Uint8Array, maxBytes: number): Uint8Array {
  const { blocks, size } = snappyBlocks(bytes, maxBytes);
  if (size > maxBytes) throw tooLarge(maxBytes);
  if (blocks.length === 1) return uncompress(blocks[0] as Uint8Array);
  const plain = new Uint8Array(size);
  let at = 0;
  for (const block of blocks) {
    const part = uncompress(block);
    plain.set(part, at);
    at += part.length;
  }
  return plain;
}

function uncompress(block: Uint8Array): Uint8Array {
  return snappyLibrary().uncompressSync(block, { asBuffer: true }) as Buffer;
}
