/**
 * The entries of one log that are only in shared tail files (tails/shared-tails.ts). They come after the log's segments, and before its
 * entries in memory.
 */
import { must } from '../../base/assert.ts';
import { ENTRY_HEADER_BYTES, type Entry } from '../../entry/entry.ts';
import { maxTimestampOf } from '../payload.ts';
import type { SharedRun, SharedTails } from '../tails/shared-tails.ts';
import { LogTail } from './tail.ts';

/** A log with this many bytes in shared files moves them to its segment. */
export const MAX_RUNS_BYTES = 256 << 10;

/**
 * A run (consecutive entries of one log) in a shared tail file, with the offset after it and its greatest timestamp, so that lookups need
 * not read it.
 */
interface IndexedRun {
  readonly run: SharedRun;
  readonly nextOffset: number;
  readonly maxTimestamp: number;
}

/** The entries of one log that are only in shared tail files, as a list of runs of consecutive entries. */
export class SharedRuns {
  readonly #files: Pick<SharedTails, 'read'>;
  #runs: readonly IndexedRun[] = [];

  constructor(files: Pick<SharedTails, 'read'>) {
    this.#files = files;
  }

  get isEmpty(): boolean {
    return this.#runs.length === 0;
  }

  get firstIndex(): number {
    return this.#runs[0]?.run.firstIndex ?? Number.POSITIVE_INFINITY;
  }

  get lastIndex(): number | undefined {
    return this.#runs.at(-1)?.run.lastIndex;
  }

  /** The offset after the last run, or 0 if there is none. */
  get nextOffset(): number {
    return this.#runs.at(-1)?.nextOffset ?? 0;
  }

  get bytes(): number {
    return this.#runs.reduce((sum, { run }) => sum + run.bytes, 0);
  }

  get payloadBytes(): number {
    return this.lastIndex === undefined ? 0 : this.bytes - (this.lastIndex - this.firstIndex + 1) * ENTRY_HEADER_BYTES;
  }

  /** The greatest batch timestamp in milliseconds since the epoch, or -1 if there are no records. */
  get maxTimestamp(): number {
    return this.#runs.reduce((newest, { maxTimestamp }) => Math.max(newest, maxTimestamp), -1);
  }

  push(run: SharedRun, entries: readonly Entry[]): void {
    const maxTimestamp = entries.reduce((newest, entry) => Math.max(newest, maxTimestampOf(entry)), -1);
    this.#runs = this.#runs.concat({ run, nextOffset: must(entries.at(-1), 'a run has entries').nextOffset, maxTimestamp });
  }

  /** Forgets all runs. Call it once their entries are in a segment. */
  clear(): void {
    this.#runs = [];
  }

  /**
   * Finds the first run of entries that ends above `offset` and has a timestamp at or after `timestampMs`. Returns the offset after that
   * run, or undefined if there is none.
   */
  endOfTime(timestampMs: number, offset: number): number | undefined {
    return this.#runs.find(({ nextOffset, maxTimestamp }) => nextOffset > offset && maxTimestamp >= timestampMs)?.nextOffset;
  }

  /** Reads about `maxBytes` of the runs that end above the offset, and at least one. @throws STORAGE_ERROR if a run is damaged. */
  async fromOffset(offset: number, maxBytes = Number.POSITIVE_INFINITY): Promise<LogTail> {
    const tail = new LogTail();
    for (const entry of await this.#read(({ nextOffset }) => nextOffset > offset, maxBytes)) tail.push(entry);
    return tail;
  }

  async fromIndex(index: number, maxBytes = Number.POSITIVE_INFINITY): Promise<Entry[]> {
    return (await this.#read(({ run }) => run.lastIndex >= index, maxBytes)).filter((entry) => entry.index >= index);
  }

  /** Reads the wanted runs. All reads begin at once, because a file may be removed as soon as the log has written its runs to a segment. */
  async #read(isWanted: (known: IndexedRun) => boolean, maxBytes: number): Promise<Entry[]> {
    const reads: Promise<Entry[]>[] = [];
    let bytes = 0;
    for (const { run } of this.#runs.filter(isWanted)) {
      bytes += run.bytes;
      if (reads.length > 0 && bytes > maxBytes) break;
      reads.push(this.#files.read(run));
    }
    return (await Promise.all(reads)).flat();
  }
}
