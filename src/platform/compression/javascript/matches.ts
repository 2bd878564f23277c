/** Finds repeated bytes for the encoders of lz4 and snappy. Both formats alternate literal bytes with copies of earlier output. */
import { viewOf } from '../../../base/bytes.ts';

/** The farthest that a match may reach back. Both formats can state this distance in two bytes. */
const MAX_DISTANCE = 0xffff;
export const MIN_MATCH_BYTES = 4;
const HASH_BITS = 12;
/** Knuth's multiplicative hash. */
const HASH_FACTOR = 0x9e3779b1;
/** After each 2^6 bytes without a match, the search takes longer steps, so that it passes quickly over data that does not compress. */
const SKIP_SHIFT = 6;

/** Receives a match: the `length` bytes at the position `at` repeat those that begin `distance` bytes earlier. */
export type OnMatch = (at: number, distance: number, length: number) => void;

/** Reports matches in order, without overlaps. Each starts at or before `lastStart`, and ends at or before `end`. The search is greedy. */
export function findMatches(bytes: Uint8Array, lastStart: number, end: number, onMatch: OnMatch): void {
  const view = viewOf(bytes);
  /** By the hash of four bytes, the last position where they were seen. */
  const positions = new Uint32Array(1 << HASH_BITS);
  let literalsStart = 0;
  let at = 1;
  while (at <= lastStart) {
    const word = view.getInt32(at, true);
    const slot = Math.imul(word, HASH_FACTOR) >>> (32 - HASH_BITS);
    const candidate = positions[slot] as number;
    positions[slot] = at;
    if (at - candidate > MAX_DISTANCE || view.getInt32(candidate, true) !== word) {
      at += 1 + ((at - literalsStart) >> SKIP_SHIFT);
      continue;
    }
    let length = MIN_MATCH_BYTES;
    while (at + length < end && bytes[candidate + length] === bytes[at + length]) length++;
    onMatch(at, at - candidate, length);
    at += length;
    literalsStart = at;
  }
}
