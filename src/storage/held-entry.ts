import { readUint32, readUint64 } from '../base/big-endian.ts';
import { decodeEntry } from '../entry/codec.ts';
import { ENTRY_HEADER_BYTES, type Entry, type EntryKind } from '../entry/entry.ts';

/**
 * A compact copy of a Raft entry that waits in memory before it is written to a segment (log/held-tails.ts). It reads its fields from a
 * memory block that it shares with other entries, in the layout of src/entry/entry.ts. A decoded entry with its two byte views takes
 * several times the memory, and a broker holds a hundred thousand entries.
 */
export class HeldEntry implements Entry {
  readonly index: number;
  readonly term: number;
  readonly #block: Uint8Array;
  readonly #at: number;

  /** Copies the entry's header and payload into `block`, starting at `at`. */
  constructor({ index, term, header, payload }: Entry, block: Uint8Array, at: number) {
    block.set(header, at);
    block.set(payload, at + ENTRY_HEADER_BYTES);
    this.index = index;
    this.term = term;
    this.#block = block;
    this.#at = at;
  }

  get kind(): EntryKind {
    return this.#block[this.#at + 20] as EntryKind;
  }

  get nextOffset(): number {
    return readUint64(this.#block, this.#at + 24);
  }

  get payloadChecksum(): number {
    return readUint32(this.#block, this.#at + 32);
  }

  get recordCount(): number {
    return readUint32(this.#block, this.#at + 36);
  }

  get chainHigh(): number {
    return readUint32(this.#block, this.#at + 40);
  }

  get chainLow(): number {
    return readUint32(this.#block, this.#at + 44);
  }

  get header(): Uint8Array {
    return this.#block.subarray(this.#at, this.#at + ENTRY_HEADER_BYTES);
  }

  get payload(): Uint8Array {
    const start = this.#at + ENTRY_HEADER_BYTES;
    return this.#block.subarray(start, start + readUint32(this.#block, this.#at + 4));
  }

  /** Returns the entry with plain fields, for code that reads them often or passes them on. */
  static decoded(entry: Entry): Entry {
    return entry instanceof HeldEntry ? decodeEntry(entry.#block, entry.#at) : entry;
  }
}
