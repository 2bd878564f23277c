/** Decodes an lz4 frame of independent blocks (https://github.com/lz4/lz4/blob/dev/doc/lz4_Block_format.md). */
import { viewOf } from '../../../base/bytes.ts';
import { hasUsualDescriptor, lz4Blocks, matchesContent } from '../../../record/lz4-frame.ts';
import { DECLINED, type Decoder } from './decoder.ts';

/** A length of 15 in a token continues in the next bytes, until one is not 255. */
const LONG = 15;
const MIN_MATCH_BYTES = 4;
/** Most copies are too short for a call of `set`, so they move whole words. The last one may end in the output's slack. */
const WORD_BYTES = 8;

export const decodeLz4: Decoder = (bytes, output, limit) => {
  const frame = lz4Blocks(bytes);
  if (frame === undefined || !hasUsualDescriptor(bytes)) return DECLINED;
  const input = viewOf(bytes);
  let size = 0;
  for (const { at, length, isCompressed } of frame.blocks) {
    const start = size;
    if (isCompressed) size = decodeBlock(input, at, at + length, output, start, Math.min(limit, start + frame.blockBytes));
    else if (length <= limit - start) {
      new Uint8Array(output.buffer).set(bytes.subarray(at, at + length), start);
      size += length;
    }
    // This also declines an empty block, which the library takes for the end of the frame.
    if (size <= start) return DECLINED;
  }
  return matchesContent(bytes, frame, new Uint8Array(output.buffer, 0, size)) ? size : DECLINED;
};

/** Returns the position after the block's output, or DECLINED. */
function decodeBlock(input: DataView, from: number, end: number, output: DataView, start: number, limit: number): number {
  let at = from;
  let to = start;
  while (at < end) {
    const token = input.getUint8(at++);
    let literals = token >> 4;
    for (let goesOn = literals === LONG; goesOn; ) {
      if (at === end) return DECLINED;
      const more = input.getUint8(at++);
      literals += more;
      goesOn = more === 255;
    }
    if (literals > end - at || literals > limit - to) return DECLINED;
    copyLiterals(input, at, end, output, to, literals);
    at += literals;
    to += literals;
    if (at === end) return to;
    if (at + 2 > end) return DECLINED;
    const distance = input.getUint16(at, true);
    at += 2;
    let length = (token & LONG) + MIN_MATCH_BYTES;
    for (let goesOn = (token & LONG) === LONG; goesOn; ) {
      if (at === end) return DECLINED;
      const more = input.getUint8(at++);
      length += more;
      goesOn = more === 255;
    }
    if (distance === 0 || distance > to - start || length > limit - to) return DECLINED;
    copyMatch(output, to, distance, length);
    to += length;
  }
  // A block must end with literals.
  return DECLINED;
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

/** A pattern that is shorter than a word also repeats at each multiple of its length. */
function repeat(output: DataView, to: number, distance: number, length: number): void {
  const period = distance * Math.ceil(WORD_BYTES / distance);
  copyBytes(output, to - distance, output, to, Math.min(length, period));
  if (length > period) copyWords(output, to, output, to + period, length - period);
}

/** Optimized code makes no bigint here. A float would be as fast, but need not keep the bits of a NaN. */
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
