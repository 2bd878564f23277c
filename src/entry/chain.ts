/**
 * The chain is a 64-bit hash that each entry carries, covering all entries up to and including it. Two logs with the same chain at an index
 * are identical up to that index, which checks Log Matching (hazard B29). The leader that creates an entry computes its chain once. Chains
 * stay on disk forever, so this function must never change. A golden test enforces that.
 */
import type { LogPosition } from './types.ts';

/** The 64-bit hash of a Raft log up to and including one entry, as its high and low 32 bits. */
export interface Chain {
  readonly chainHigh: number;
  readonly chainLow: number;
}

/** Receives the result of {@link chainAfter}, so that no object is allocated per entry. */
export interface ChainResult {
  chainHigh: number;
  chainLow: number;
}

/** The initial value of the chain hash, before the first entry of a log. */
export const CHAIN_START: Chain = { chainHigh: 0, chainLow: 0 };

/** The position before the first entry of a log. */
export const LOG_ORIGIN: LogPosition = { index: 0, term: 0, nextOffset: 0, ...CHAIN_START };

/**
 * Computes the chain hash of an entry from that of the previous entry, and stores it in `into`. Six 32-bit words are mixed into the hash's
 * two halves, which feed each other. It uses the block step and final mix of MurmurHash3 x86, which passes the avalanche tests. The hash is
 * not cryptographic. It detects mistakes, not attacks.
 */
export function chainAfter(previous: Chain, index: number, term: number, kind: number, payloadChecksum: number, into: ChainResult): void {
  let high = previous.chainHigh;
  let low = previous.chainLow;
  low = mix(low, high, term);
  high = mix(high, low, (index / 0x1_0000_0000) | 0);
  low = mix(low, high, index | 0);
  high = mix(high, low, kind);
  low = mix(low, high, payloadChecksum);
  high = mix(high, low, 0x464c4f54);
  into.chainHigh = finish(high ^ low);
  into.chainLow = finish((low + into.chainHigh) | 0);
}

function mix(lane: number, other: number, word: number): number {
  let k = Math.imul(word, 0xcc9e2d51);
  k = (k << 15) | (k >>> 17);
  let h = lane ^ Math.imul(k, 0x1b873593);
  h = (h << 13) | (h >>> 19);
  return (Math.imul((h + other) | 0, 5) + 0xe6546b64) | 0;
}

function finish(value: number): number {
  let h = value;
  h = Math.imul(h ^ (h >>> 16), 0x85ebca6b);
  h = Math.imul(h ^ (h >>> 13), 0xc2b2ae35);
  return (h ^ (h >>> 16)) >>> 0;
}
