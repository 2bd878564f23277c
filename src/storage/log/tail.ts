/** The committed entries of one log that are not in a segment yet, in order. Reads see them just like written entries. */

import { must } from '../../base/assert.ts';
import { assertNotFreed, countReferences, pin, release, retain } from '../../base/counted-buffers.ts';
import type { FlotillaError } from '../../base/errors.ts';
import { ENTRY_HEADER_BYTES, type Entry } from '../../raft/core/entry.ts';
import { decodeEntry, entrySize } from '../../raft/core/entry-codec.ts';
import { scannedPartOf } from '../../record/marker.ts';
import { areFewNoops, isRecordBatch, maxTimestampOf } from '../payload.ts';
import type { HeaderVisitor } from '../segment/segment.ts';
import type { BatchRun } from '../types.ts';

/** The oldest entries of the tail, as many as go into one write. */
export interface Run {
  readonly entries: readonly Entry[];
  readonly bytes: number;
  readonly last: Entry;
}

export class LogTail {
  #entries: Entry[] = [];
  #bytes = 0;
  #copiedIndex = 0;
  #retired: FlotillaError | undefined;

  get bytes(): number {
    return this.#bytes;
  }

  get payloadBytes(): number {
    return this.#bytes - this.#entries.length * ENTRY_HEADER_BYTES;
  }

  get length(): number {
    return this.#entries.length;
  }

  /** The entries up to this index are the tail's own copies. The later ones are in buffers that the replica keeps. */
  get copiedIndex(): number {
    return this.#copiedIndex;
  }

  /** Milliseconds since the epoch, or -1 if there are no records. */
  get maxTimestamp(): number {
    return this.#entries.reduce((newest, entry) => Math.max(newest, maxTimestampOf(entry)), -1);
  }

  /** Whether the tail is empty or too small to be worth a file. See {@link areFewNoops}. */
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
    // The first push would reserve room for 17, and most of thousands of logs have one.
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
    const bytes = new Uint8Array(originals.reduce((sum, entry) => sum + entrySize(entry), 0));
    countReferences(bytes);
    let at = 0;
    for (const [place, original] of originals.entries()) {
      assertNotFreed(original.payload);
      bytes.set(original.header, at);
      bytes.set(original.payload, at + original.header.length);
      const copy = decodeEntry(bytes, at);
      retain(copy.payload);
      this.#entries[from + place] = copy;
      this.#copiedIndex = copy.index;
      at += entrySize(copy);
    }
    release(bytes);
    return this.#entries.slice(from);
  }

  /** Returns about `maxBytes` of the oldest entries, none above `untilIndex`. There must be at least one such entry. */
  run(untilIndex: number, maxBytes: number): Run {
    let count = 0;
    let bytes = 0;
    for (const entry of this.#entries) {
      if (entry.index > untilIndex || (count > 0 && bytes >= maxBytes)) break;
      bytes += entrySize(entry);
      count++;
    }
    const entries = this.#entries.slice(0, count);
    return { entries, bytes, last: must(entries.at(-1), 'entries are pending') };
  }

  /** Removes a run that has been written. */
  drop({ entries, bytes }: Run): void {
    this.#entries = this.#entries.slice(entries.length);
    this.#bytes -= bytes;
    for (const { index, payload } of entries) if (index <= this.#copiedIndex) release(payload);
  }

  /** Discards the tail. Later reads throw the error, because an empty result would wrongly suggest that there were no records. */
  retire(error: FlotillaError): void {
    this.#entries = [];
    this.#bytes = 0;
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
      if (bytes > 0 && bytes + entry.payload.length > maxBytes) break;
      retain(entry.payload);
      chunks.push(entry.payload);
      bytes += entry.payload.length;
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
      entries.push(entry);
      bytes += entrySize(entry);
    }
    return entries;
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
