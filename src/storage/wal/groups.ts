/** The write-ahead log's state for each group: its newest HardState and the entries that are not yet in segments. */

import { assert, must } from '../../base/assert.ts';
import { pin, release, retain } from '../../base/counted-buffers.ts';
import type { GroupKey } from '../../base/ids.ts';
import { entrySize } from '../../entry/codec.ts';
import type { Entry } from '../../entry/entry.ts';
import type { HardState } from '../../entry/types.ts';
import { HeldEntry } from '../held-entry.ts';
import { areFewNoops } from '../payload.ts';
import { type NewRow, RowKind } from './frame.ts';

export const INITIAL_HARD_STATE: HardState = { term: 0, vote: 0, commit: 0 };

/**
 * What the write-ahead log holds for one Raft group, as of the last frame that was encoded: its HardState, and its entries that are not in
 * segments yet.
 */
export class WalGroup {
  readonly key: GroupKey;
  hardState: HardState = INITIAL_HARD_STATE;
  /** The sequence number of the group's last record. A gap in these numbers shows recovery that records were lost. */
  sequence = 0;
  /** Entries up to this index are durable in segments or in shared files, according to the encoded frames. */
  synced = 0;
  /**
   * The index up to which entries are durable in segments or shared tail files. Unlike {@link synced}, it advances before the record that
   * says so is put into a frame.
   */
  flushed = 0;
  /**
   * The index up to which entries are durable in segments alone. Like {@link flushed}, it includes progress whose record is still queued.
   */
  inSegments = 0;
  /** The value of {@link inSegments} (the last index that is durable in segments) that the durable frames have recorded. */
  syncedDurably = 0;
  /**
   * True if the group's records may be incomplete. The first frames of each file repeat this flag until it is cleared or the group is
   * forgotten.
   */
  damaged = false;
  forgotten = false;
  /** The bytes of this group's unwritten entries that recycling has copied to newer files since its segments were last synced. */
  carriedBytes = 0;
  /** The log has written the entries up to this index to segments. */
  #written = 0;
  /**
   * The index of the last entry that the group's log deliberately keeps in memory instead of writing it to a segment (log/held-tails.ts).
   */
  #held = 0;
  /** Entries up to this index are written to segments, so they need not stay in memory. */
  #released = 0;
  /** The consecutive entries above #released, and for each the generation of the file that holds it. */
  #entries: Entry[] = [];
  #generations: number[] = [];

  constructor(key: GroupKey) {
    this.key = key;
  }

  /** Returns the record that says that the entries up to `index` are durable in segments or shared tail files. */
  syncedRecord(index = this.synced): Pick<NewRow, 'kind' | 'term' | 'index' | 'extra' | 'entries'> & { readonly group: WalGroup } {
    return { group: this, kind: RowKind.synced, term: 0, index, extra: Math.max(0, index - this.inSegments), entries: undefined };
  }

  /** Entries that only the write-ahead log holds. */
  get liveEntries(): readonly Entry[] {
    return this.#entries;
  }

  /**
   * Whether the group's only entries that are not durable in segments are a few no-ops in memory. When their file is reused, they are
   * copied to the newest file instead of syncing the segments. A startup or a broker failure leaves thousands of such groups.
   */
  get isSmall(): boolean {
    return this.#released <= this.flushed && areFewNoops(this.#entries);
  }

  /**
   * Whether the group's log keeps its newest entries in memory, and all earlier entries are durable in segments. When a file is reused,
   * copying those entries to the newest file then loses nothing.
   */
  get isHeld(): boolean {
    return this.#held > this.flushed && this.#written <= this.flushed;
  }

  /**
   * Whether the entry is among those that only the write-ahead log holds. Equal index and term mean the same entry (Raft's log matching),
   * even if one object is a copy.
   */
  has({ index, term }: Entry): boolean {
    return this.#entries[this.#placeOf(index)]?.term === term;
  }

  /**
   * Replaces entries with the compact copies that the group's log has made of them, so that the network messages that they arrived in can
   * be freed.
   */
  held(copies: readonly Entry[]): void {
    for (const copy of copies) {
      if (!this.has(copy)) continue;
      const at = this.#placeOf(copy.index);
      retain(copy.payload);
      release(must(this.#entries[at], 'the entry is live').payload);
      this.#entries[at] = copy;
      this.#held = copy.index;
    }
  }

  /** Records that the entries up to `index` are written to segments, and releases them like {@link release}. */
  written(index: number, kept?: number): void {
    this.#written = Math.max(this.#written, index);
    this.release(index, kept);
  }

  /** Releases the entries that are written to segments, but were kept in memory while their file was being recycled. */
  releaseWritten(): void {
    this.release(this.#written);
  }

  append(entry: Entry, generation: number): void {
    if (entry.index <= this.#released) return;
    const last = this.#entries.at(-1);
    assert(last === undefined || entry.index === last.index + 1, 'entries of a group are consecutive', {
      index: entry.index,
      last: last?.index,
    });
    retain(entry.payload);
    // Use literals for the first entry. A push would reserve room for 17, and most of thousands of groups have only one.
    if (last === undefined) {
      this.#entries = [entry];
      this.#generations = [generation];
    } else {
      this.#entries.push(entry);
      this.#generations.push(generation);
    }
  }

  truncate(index: number): void {
    const first = this.#entries[0];
    if (first === undefined) return;
    const keep = Math.max(0, index - first.index + 1);
    this.#entries.length = Math.min(this.#entries.length, keep);
    this.#generations.length = this.#entries.length;
  }

  /** Releases the entries up to `index` from memory, but stops at the first entry that is in the file of generation `kept`. */
  release(index: number, kept?: number): void {
    if (index <= this.#released) return;
    const first = this.#entries[0];
    const limit = first === undefined ? 0 : Math.max(0, Math.min(this.#entries.length, index - first.index + 1));
    let count = 0;
    while (count < limit && this.#generations[count] !== kept) count++;
    this.#released = count < limit ? must(first, 'there is one to keep').index + count - 1 : index;
    for (const { payload } of this.#entries.splice(0, count)) release(payload);
    this.#generations.splice(0, count);
  }

  /** Returns the size of the group's entries that are in the file of this generation and not yet in segments. */
  bytesIn(generation: number): number {
    return this.#entries.reduce((sum, entry, at) => (this.#generations[at] === generation ? sum + entrySize(entry) : sum), 0);
  }

  /** Returns the group's entries that are in the file of this generation and not yet in segments, as runs of consecutive entries. */
  runsIn(generation: number): Entry[][] {
    const runs: Entry[][] = [];
    let run: Entry[] | undefined;
    for (let i = 0; i < this.#entries.length; i++) {
      if (this.#generations[i] !== generation) {
        run = undefined;
        continue;
      }
      const entry = HeldEntry.decoded(this.#entries[i] as Entry);
      if (run === undefined) {
        run = [];
        runs.push(run);
      }
      // Pin the payload, because it may be written to segments and released while it waits for its new frame.
      pin(entry.payload);
      run.push(entry);
    }
    return runs;
  }

  /** Records that the entries are now in a newer file. */
  moved(entries: readonly Entry[], generation: number): void {
    // Match by index and term, because an entry may have been replaced with its copy while it waited for its frame.
    for (const entry of entries) if (this.has(entry)) this.#generations[this.#placeOf(entry.index)] = generation;
  }

  #placeOf(index: number): number {
    return index - (this.#entries[0]?.index ?? index);
  }
}
