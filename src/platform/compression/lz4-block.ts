/**
 * Reads one block of lz4 (https://github.com/lz4/lz4/blob/dev/doc/lz4_Block_format.md). The library can neither tell a block's size nor
 * decode into a given buffer.
 */
import { damaged } from './codecs.ts';

/** A length of 15 in a token continues in the next bytes, until one is not 255. */
const LONG = 15;
const MIN_MATCH_BYTES = 4;
/**
 * Short copies move this many bytes at a time, because calling `set` is slower for them. The last step may write past the end of the copy,
 * so the output buffer needs this many spare bytes.
 */
const WORD_BYTES = 8;
const FAILED = -1;

/** Computes the decompressed size of a block by walking its tokens, without copying. */
export function lz4BlockSize(bytes: Uint8Array, from: number, end: number): number {
  let size = 0;
  let at = from;
  const extended = (length: number): number => {
    let total = length;
    if (length === 15) {
      for (let byte = 255; byte === 255; total += byte) {
        if (at >= end) throw damaged('lz4');
        byte = bytes[at++] as number;
      }
    }
    return total;
  };
  while (at < end) {
    const token = bytes[at++] as number;
    const literals = extended(token >> 4);
    size += literals;
    at += literals;
    if (at >= end) break;
    at += 2;
    size += extended(token & 15) + 4;
  }
  return size;
}

/**
 * Decodes the block between `from` and `end` to the position `start` of the output. Matches may not reach back before `start`.
 * Returns the position after the block's output, or -1 if the block is damaged or would pass `limit`. The output needs
 * {@link WORD_BYTES} of slack after the limit.
 */
export function decodeLz4Block(input: DataView, from: number, end: number, output: DataView, start: number, limit: number): number {
  let at = from;
  let to = start;
  while (at < end) {
    const token = input.getUint8(at++);
    let literals = token >> 4;
    for (let goesOn = literals === LONG; goesOn;) {
      if (at === end) return FAILED;
      const more = input.getUint8(at++);
      literals += more;
      goesOn = more === 255;
    }
    if (literals > end - at || literals > limit - to) return FAILED;
    copyLiterals(input, at, end, output, to, literals);
    at += literals;
    to += literals;
    if (at === end) return to;
    if (at + 2 > end) return FAILED;
    const distance = input.getUint16(at, true);
    at += 2;
    let length = (token & LONG) + MIN_MATCH_BYTES;
    for (let goesOn = (token & LONG) === LONG; goesOn;) {
      if (at === end) return FAILED;
      const more = input.getUint8(at++);
      length += more;
      goesOn = more === 255;
    }
    if (distance === 0 || distance > to - start || length > limit - to) return FAILED;
    copyMatch(output, to, distance, length);
    to += length;
  }
  // A block must end with literals.
  return FAILED;
}

/** Copies `length` bytes of the input, which ends at `end`. */
function copyLiterals(input: DataView, at: number, end: number, output: DataView, to: number, length: number): void {
  if (at + length + WORD_BYTES <= end) copyWords(input, at, output, to, length);
  else copyBytes(input, at, output, to, length);
}

/** Appends `length` bytes that begin `distance` bytes back. They may overlap what they append. */
function copyMatch(output: DataView, to: number, distance: number, length: number): void {
  if (distance >= WORD_BYTES) copyWords(output, to - distance, output, to, length);
  else repeat(output, to, distance, length);
}

/**
 * Copies a match that overlaps itself at a distance of less than 8 bytes. It copies single bytes until the repeated pattern is at least 8
 * bytes long, and then continues 8 bytes at a time.
 */
function repeat(output: DataView, to: number, distance: number, length: number): void {
  const period = distance * Math.ceil(WORD_BYTES / distance);
  copyBytes(output, to - distance, output, to, Math.min(length, period));
  if (length > period) copyWords(output, to, output, to + period, length - period);
}

/**
 * Copies 8 bytes at a time, as 64-bit integers. Once optimized, this allocates no bigints. Copying as floats would be as fast, but may
 * change the bits of a NaN.
 */
function copyWords(input: DataView, at: number, output: DataView, to: number, length: number): void {
  let done = 0;
  do {
    output.setBigInt64(to + done, input.getBigInt64(at + done, true), true);
    done += WORD_BYTES;
  } while (done < length);
}

function copyBytes(input: DataView, at: number, output: DataView, to: number, length: number): void {
  for (let done = 0; done < length; done++) output.setUint8(to + done, input.getUint8(at + done));
}
