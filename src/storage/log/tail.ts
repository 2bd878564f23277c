/** The committed entries of one log that are not in a segment yet, in order. Reads see them just like written entries. */

import { must } from '../../base/assert.ts';
import { assertNotFreed, countReferences, pin, release, retain } from '../../base/counted-buffers.ts';
import type { FlotillaError } from '../../base/errors.ts';
import { entrySize } from '../../entry/codec.ts';
import { ENTRY_HEADER_BYTES, type Entry } from '../../entry/entry.ts';
import { scannedPartOf } from '../../record/marker.ts';
import { HeldEntry } from '../held-entry.ts';
import { areFewNoops, isRecordBatch, maxTimestampOf } from '../payload.ts';
import type { HeaderVisitor } from '../segment/segment.ts';
import type { BatchRun } from '../types.ts';

/**
 * The largest block that is allocated with spare room for later entries. A larger block is exactly as large as the entries that it is for.
 */
const MAX_SPARE_BYTES = 4096;
/** The memory overhead of one held entry in bytes: its object, and its array slots in the tail and in the write-ahead log. */
export const ENTRY_MEMORY = 96;
/** The memory overhead of one block of copied entries, in bytes. */
export const BLOCK_MEMORY = 400;
const NO_BLOCK = new Uint8Array(0);

/** The oldest entries of the tail, as many as go into one write. */
export interface TailRun {
  readonly entries: readonly Entry[];
  readonly bytes: number;
  readonly last: Entry;
}

/**
 * The log's committed entries that are not written to a segment yet, oldest first. Those up to {@link copiedIndex} are compact copies in
 * the tail's own blocks, and the later ones are views of the messages that they arrived in. After {@link retire} has taken the tail out of
 * use, reads of batches throw.
 */
export class LogTail {
  #entries: Entry[] = [];
  #bytes = 0;
  #copiedIndex = 0;
  /**
   * The memory block into which the next entries are copied, starting at `#filled`. The block is reference-counted: this object holds one
   * reference, and so does each entry in the block.
   */
  #block = NO_BLOCK;
  #filled = 0;
  /** The memory of all blocks, without the bytes of their entries. */
  #blockOverhead = 0;
  #retired: FlotillaError | undefined;

  get bytes(): number {
    return this.#bytes;
  }

  get payloadBytes(): number {
    return this.#bytes - this.#entries.length * ENTRY_HEADER_BYTES;
  }

  /** The memory that the tail takes after a {@link copy}. */
  get memory(): number {
    return this.#bytes + this.#entries.length * ENTRY_MEMORY + this.#blockOverhead;
  }

  get length(): number {
    return this.#entries.length;
  }

  /**
   * The index of the last entry that was copied into this object's own memory blocks. Later entries are still in buffers that the replica
   * keeps.
   */
  get copiedIndex(): number {
    return this.#copiedIndex;
  }

  /** The greatest batch timestamp in milliseconds since the epoch, or -1 if there are no records. */
  get maxTimestamp(): number {
    return this.#entries.reduce((newest, entry) => Math.max(newest, maxTimestampOf(entry)), -1);
  }

  /** Whether the unwritten entries are too few to be worth creating a segment file: none, or only a few no-ops. See {@link areFewNoops}. */
  get isSmall(): boolean {
    return areFewNoops(this.#entries);
  }

  get firstIndex(): number {
    return this.#entries[0]?.index ?? Number.POSITIVE_INFINITY;
  }

  /** Undefined if the tail is empty. */
  get lastIndex(): number | undefined {
    return this.#entries.at(-1)?.index;
  }

  get last(): Entry | undefined {
    return this.#entries.at(-1);
  }

  push(entry: Entry): void {
    // Use a literal for the first entry. A push would reserve room for 17, and most of thousands of logs have only one.
    if (this.#entries.length === 0) this.#entries = [entry];
    else this.#entries.push(entry);
    this.#bytes += entrySize(entry);
  }

  /**
   * Replaces the entries above {@link copiedIndex} with copies, and returns those. An entry is a view of the message that it arrived in, so
   * one small entry would keep a megabyte of other logs' entries in memory. No {@link run} may be in flight.
   */
  copy(): readonly Entry[] {
    const from = Math.max(0, this.#copiedIndex + 1 - this.firstIndex);
    const originals = this.#entries.slice(from);
    this.#reserve(originals.reduce((sum, entry) => sum + (isEmpty(entry) ? 0 : entrySize(entry)), 0));
    for (const [place, original] of originals.entries()) {
      this.#entries[from + place] = this.#copyOf(original);
      this.#copiedIndex = original.index;
    }
    return this.#entries.slice(from);
  }

  /** Copies an entry into the current block, and retains the copy's payload for the tail. An empty entry is retained without a copy. */
  #copyOf(original: Entry): Entry {
    assertNotFreed(original.payload);
    retain(isEmpty(original) ? original.payload : this.#block);
    if (isEmpty(original)) return original;
    const copy = new HeldEntry(original, this.#block, this.#filled);
    this.#filled += entrySize(original);
    this.#blockOverhead -= entrySize(original);
    return copy;
  }

  /** Makes room in the block. Blocks grow with the tail, so a busy log needs few and a quiet one wastes little. */
  #reserve(bytes: number): void {
    if (this.#filled + bytes <= this.#block.length) return;
    this.#closeBlock();
    this.#block = new Uint8Array(Math.max(bytes, Math.min(this.#bytes >> 1, MAX_SPARE_BYTES)));
    this.#blockOverhead += BLOCK_MEMORY + this.#block.length;
    countReferences(this.#block);
  }

  /** Releases the tail's reference to the current block. The block is freed once its entries are released too. */
  #closeBlock(): void {
    release(this.#block);
    this.#block = NO_BLOCK;
    this.#filled = 0;
  }

  /** Returns about `maxBytes` of the oldest entries, none above `untilIndex`. There must be at least one such entry. */
  run(untilIndex: number, maxBytes: number): TailRun {
    const entries: Entry[] = [];
    let bytes = 0;
    for (const held of this.#entries) {
      if (held.index > untilIndex || (entries.length > 0 && bytes >= maxBytes)) break;
      const entry = HeldEntry.decoded(held);
      entries.push(entry);
      bytes += entrySize(entry);
    }
    return { entries, bytes, last: must(entries.at(-1), 'entries are pending') };
  }

  /** Removes a run that has been written. */
  drop({ entries, bytes }: TailRun): void {
    this.#entries = this.#entries.slice(entries.length);
    this.#bytes -= bytes;
    for (const { index, payload } of entries) if (index <= this.#copiedIndex) release(payload);
    if (this.firstIndex <= this.#copiedIndex) return;
    this.#closeBlock();
    this.#blockOverhead = 0;
  }

  /** Discards the tail. Later reads throw the error, because an empty result would wrongly suggest that there were no records. */
  retire(error: FlotillaError): void {
    this.#entries = [];
    this.#bytes = 0;
    this.#closeBlock();
    this.#retired = error;
  }

  /** See PartitionLog.read. The batches are not copied. */
  read(fromOffset: number, untilOffset: number, maxBytes: number): BatchRun {
    this.#check();
    const chunks: Uint8Array[] = [];
    let bytes = 0;
    let nextOffset = fromOffset;
    for (let i = this.#firstAbove(fromOffset); i < this.#entries.length; i++) {
      const entry = this.#entries[i];
      if (entry === undefined || entry.nextOffset > untilOffset) break;
      if (!isRecordBatch(entry)) continue;
      const { payload } = entry;
      if (bytes > 0 && bytes + payload.length > maxBytes) break;
      retain(payload);
      chunks.push(payload);
      bytes += payload.length;
      nextOffset = entry.nextOffset;
    }
    return { chunks, bytes, nextOffset, release: releaseOnce(chunks) };
  }

  /** Visits the batch headers from an offset on, until `visit` returns false. Returns false in that case. */
  visitHeaders(fromOffset: number, untilOffset: number, visit: HeaderVisitor): boolean {
    this.#check();
    for (let i = this.#firstAbove(fromOffset); i < this.#entries.length; i++) {
      const entry = this.#entries[i];
      if (entry === undefined || entry.nextOffset > untilOffset) break;
      if (isRecordBatch(entry) && !visit(scannedPartOf(entry.payload), entry.nextOffset)) return false;
    }
    return true;
  }

  /** Returns about `maxBytes` of entries starting at `index`, and at least one. The entry at `index` must be in the tail. */
  entriesFrom(index: number, maxBytes: number): Entry[] {
    const entries: Entry[] = [];
    let bytes = 0;
    for (let i = index - this.firstIndex; i < this.#entries.length; i++) {
      const entry = this.#entries[i];
      if (entry === undefined || (bytes > 0 && bytes + entrySize(entry) > maxBytes)) break;
      pin(entry.payload);
      entries.push(HeldEntry.decoded(entry));
      bytes += entrySize(entry);
    }
    return entries;
  }

  /** Returns the size of the payloads from the batch that holds `offset` on. */
  bytesFrom(offset: number): number {
    return this.#entries.slice(this.#firstAbove(offset)).reduce((sum, { payload }) => sum + payload.length, 0);
  }

  offsetForTime(timestampMs: number, fromOffset: number): number | undefined {
    this.#check();
    const found = this.#entries.find((entry) => entry.nextOffset > fromOffset && maxTimestampOf(entry) >= timestampMs);
    return found && found.nextOffset - found.recordCount;
  }

  #check(): void {
    if (this.#retired !== undefined) throw this.#retired;
  }

  #firstAbove(offset: number): number {
    let low = 0;
    let high = this.#entries.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if ((this.#entries[middle]?.nextOffset ?? 0) > offset) high = middle;
      else low = middle + 1;
    }
    return low;
  }
}

function releaseOnce(chunks: readonly Uint8Array[]): () => void {
  const held = [...chunks];
  return () => {
    for (const chunk of held.splice(0)) release(chunk);
  };
}

/** Whether the entry has no payload. Such an entry needs no copy, because it has its own header and keeps no message in memory. */
function isEmpty({ payload }: Entry): boolean {
  return payload.length === 0;
}
