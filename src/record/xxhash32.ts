/** xxHash32 with seed 0, the checksum of lz4 frames (https://github.com/Cyan4973/xxHash/blob/dev/doc/xxhash_spec.md). */

const PRIME_1 = 0x9e3779b1;
const PRIME_2 = 0x85ebca77;
const PRIME_3 = 0xc2b2ae3d;
const PRIME_4 = 0x27d4eb2f;
const PRIME_5 = 0x165667b1;
const STRIPE_BYTES = 16;

/** Returns the hash as an unsigned number. */
export function xxHash32(bytes: Uint8Array): number {
  const { length } = bytes;
  const view = new DataView(bytes.buffer, bytes.byteOffset, length);
  let at = length - (length % STRIPE_BYTES);
  let hash = ((at === 0 ? PRIME_5 : hashOfStripes(view, at)) + length) | 0;
  for (; at + 4 <= length; at += 4) hash = Math.imul(rotated(hash + Math.imul(view.getInt32(at, true), PRIME_3), 17), PRIME_4);
  for (; at < length; at++) hash = Math.imul(rotated(hash + Math.imul(view.getUint8(at), PRIME_5), 11), PRIME_1);
  hash = Math.imul(hash ^ (hash >>> 15), PRIME_2);
  hash = Math.imul(hash ^ (hash >>> 13), PRIME_3);
  return (hash ^ (hash >>> 16)) >>> 0;
}

function hashOfStripes(view: DataView, end: number): number {
  let first = (PRIME_1 + PRIME_2) | 0;
  let second = PRIME_2 | 0;
  let third = 0;
  let fourth = -PRIME_1 | 0;
  for (let at = 0; at < end; at += STRIPE_BYTES) {
    first = mixed(first, view.getInt32(at, true));
    second = mixed(second, view.getInt32(at + 4, true));
    third = mixed(third, view.getInt32(at + 8, true));
    fourth = mixed(fourth, view.getInt32(at + 12, true));
  }
  return rotated(first, 1) + rotated(second, 7) + rotated(third, 12) + rotated(fourth, 18);
}

function mixed(accumulator: number, word: number): number {
  return Math.imul(rotated(accumulator + Math.imul(word, PRIME_2), 13), PRIME_1);
}

function rotated(value: number, bits: number): number {
  return (value << bits) | (value >>> (32 - bits));
}
