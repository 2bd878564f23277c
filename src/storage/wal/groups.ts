/** The write-ahead log's state for each group: its newest HardState and the entries that are not yet in segments. */

import { assert, must } from '../../base/assert.ts';
import { pin, release, retain } from '../../base/counted-buffers.ts';
import type { GroupKey } from '../../base/ids.ts';
import type { Entry } from '../../raft/core/entry.ts';
import type { HardState } from '../../raft/core/types.ts';
import { areFewNoops } from '../payload.ts';

export const INITIAL_HARD_STATE: HardState = { term: 0, vote: 0, commit: 0 };

/** One group's newest records, as of the last frame that was encoded. */
export class WalGroup {
  readonly key: GroupKey;
  hardState: HardState = INITIAL_HARD_STATE;
  /** The sequence number of the last row. */
  sequence = 0;
  /** Entries up to this index are durable in segments, according to the encoded frames. */
  synced = 0;
  /** Entries up to this index are durable in segments. The row that records this may still be queued. */
  flushed = 0;
  /** Like {@link synced}, but only according to durable frames. */
  syncedDurably = 0;
  /** The group's records may be incomplete. The head of each file repeats this flag until it is cleared or the group is forgotten. */
  damaged = false;
  forgotten = false;
  /** Entries up to this index are written to segments, so they need not stay in memory. */
  #released = 0;
  /** The consecutive entries above #released, and for each the generation of the file that holds it. */
  #entries: Entry[] = [];
  #generations: number[] = [];

  constructor(key: GroupKey) {
    this.key = key;
  }

  /** Entries that only the write-ahead log holds. */
  get liveEntries(): readonly Entry[] {
    return this.#entries;
  }

  /**
   * Whether all entries that are not durable in segments are in memory, and are so few that recycling moves them instead of syncing the
   * segments. A startup or a broker failure leaves thousands of such groups.
   */
  get isSmall(): boolean {
    return this.#released <= this.flushed && areFewNoops(this.#entries);
  }

  append(entry: Entry, generation: number): void {
    if (entry.index <= this.#released) return;
    const last = this.#entries.at(-1);
    assert(last === undefined || entry.index === last.index + 1, 'entries of a group are consecutive', {
      index: entry.index,
      last: last?.index,
    });
    retain(entry.payload);
    this.#entries.push(entry);
    this.#generations.push(generation);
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

  /** Returns the runs of consecutive live entries in a file. */
  runsIn(generation: number): Entry[][] {
    const runs: Entry[][] = [];
    let run: Entry[] | undefined;
    for (let i = 0; i < this.#entries.length; i++) {
      const entry = this.#entries[i];
      if (entry === undefined || this.#generations[i] !== generation) {
        run = undefined;
        continue;
      }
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
    const first = this.#entries[0];
    if (first === undefined) return;
    for (const entry of entries) {
      const at = entry.index - first.index;
      if (this.#entries[at] === entry) this.#generations[at] = generation;
    }
  }
}
