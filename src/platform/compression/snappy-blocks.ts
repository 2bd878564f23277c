/**
 * The structure of snappy in a batch. Kafka's clients write xerial's framing: 82 'SNAPPY' 00, u32 version, u32 lowest compatible version,
 * then blocks of u32 length and raw snappy, all big-endian. Some clients write one block of raw snappy without the framing.
 */
import { viewOf } from '../../base/bytes.ts';
import { damaged } from './codecs.ts';

export const XERIAL_MAGIC = Uint8Array.of(0x82, 0x53, 0x4e, 0x41, 0x50, 0x50, 0x59, 0x00);
export const XERIAL_HEADER_BYTES = 16;

/**
 * Lists the blocks of raw snappy, and adds up the decompressed sizes that they state. It stops once the sum exceeds `maxBytes`.
 * @throws FlotillaError CORRUPT_MESSAGE
 */
export function snappyBlocks(bytes: Uint8Array, maxBytes: number): { readonly blocks: readonly Uint8Array[]; readonly size: number } {
  if (!isXerial(bytes)) return { blocks: [bytes], size: rawSize(bytes) };
  const view = viewOf(bytes);
  const blocks: Uint8Array[] = [];
  let size = 0;
  for (let at = XERIAL_HEADER_BYTES; at < bytes.length && size <= maxBytes;) {
    if (at + 4 > bytes.length) throw damaged('snappy');
    const length = view.getUint32(at);
    at += 4;
    if (length > bytes.length - at) throw damaged('snappy');
    const block = bytes.subarray(at, at + length);
    size += rawSize(block);
    blocks.push(block);
    at += length;
  }
  return { blocks, size };
}

function isXerial(bytes: Uint8Array): boolean {
  return bytes.length >= XERIAL_HEADER_BYTES && XERIAL_MAGIC.every((byte, i) => bytes[i] === byte);
}

/**
 * Reads the decompressed length of a raw snappy block, which is a varint of at most 32 bits at its start. The library never writes more
 * than that length.
 */
function rawSize(block: Uint8Array): number {
  let size = 0;
  for (let i = 0; i < 5; i++) {
    const byte = block[i];
    if (byte === undefined) break;
    size += (byte & 0x7f) * 2 ** (7 * i);
    if (byte < 0x80) return size;
  }
  throw damaged('snappy');
}
