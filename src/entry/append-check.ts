/** The checks that a follower makes on an append before it changes anything. */

import { type ChainResult, chainAfter } from './chain.ts';
import { decodeConfiguration } from './configuration.ts';
import { type Entry, EntryKind } from './entry.ts';
import type { LogPosition } from './types.ts';

/** The entries that a leader of this term sends, and the position that they follow. */
interface Append {
  readonly prevIndex: number;
  readonly prevTerm: number;
  readonly term: number;
  readonly entries: readonly Entry[];
}

const chain: ChainResult = { chainHigh: 0, chainLow: 0 };

/**
 * Whether the entry's chain hash and offsets follow from the previous position. This verifies Log Matching (paper 5.3): logs with the same
 * index and term are identical up to that index.
 */
export function continuesChain(previous: LogPosition, entry: Entry): boolean {
  chainAfter(previous, entry.index, entry.term, entry.kind, entry.payloadChecksum, chain);
  return (
    chain.chainHigh === entry.chainHigh && chain.chainLow === entry.chainLow && previous.nextOffset + entry.recordCount === entry.nextOffset
  );
}

/**
 * Whether the request's entries are consecutive, with ascending terms and readable configurations. No correct leader sends anything else.
 */
export function isWellFormed({ prevIndex, prevTerm, term, entries }: Append): boolean {
  let index = prevIndex;
  let before = prevTerm;
  for (const entry of entries) {
    if (entry.index !== ++index || entry.term < before || entry.term > term) return false;
    before = entry.term;
    if (entry.kind === EntryKind.config && !isReadable(entry)) return false;
  }
  return prevTerm <= term;
}

function isReadable(entry: Entry): boolean {
  try {
    decodeConfiguration(entry.payload);
    return true;
  } catch {
    return false;
  }
}
