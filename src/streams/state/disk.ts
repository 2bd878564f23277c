/** The interface of the ordered key-value store that holds all local state of one instance. */

export type StoreEntry = readonly [key: string, value: string];

/** Keys from `from` up to, but without, `to`. They sort by code point. */
export interface KeyRange {
  readonly from: string;
  readonly to: string;
}

/**
 * The ordered key-value store that holds an instance's local state. Every method throws or rejects with STORAGE_ERROR if the disk fails.
 */
export interface StateDisk {
  /** Reads a key synchronously, so that processing a record needs no promise. */
  get(key: string): string | undefined;
  /** Returns the first `limit` entries of the range. */
  range(range: KeyRange, limit: number): Promise<StoreEntry[]>;
  /** Applies the changes atomically, in order. Null deletes. They are durable when the promise resolves. */
  write(changes: Iterable<readonly [key: string, value: string | null]>): Promise<void>;
  clear(range: KeyRange): Promise<void>;
  /** Rewrites the files, so that they have no value that was deleted or replaced before the call. Absent if no such value stays. */
  purge?(): Promise<void>;
  close(): Promise<void>;
}

/**
 * A string that sorts after every encoded key, because encoded keys have only characters below 256. It serves as the open end of a range.
 */
export const AFTER_ALL = '\u0100';

export function withPrefix(prefix: string): KeyRange {
  return { from: prefix, to: prefix + AFTER_ALL };
}

/** A disk in memory, for tests and for `directory: false`. Reading a range scans all keys. */
export class MemoryDisk implements StateDisk {
  readonly #entries = new Map<string, string>();

  get(key: string): string | undefined {
    return this.#entries.get(key);
  }

  async range(range: KeyRange, limit: number): Promise<StoreEntry[]> {
    return this.#within(range)
      .sort(([a], [b]) => (a < b ? -1 : 1))
      .slice(0, limit);
  }

  async write(changes: Iterable<readonly [key: string, value: string | null]>): Promise<void> {
    for (const [key, value] of changes) {
      if (value === null) this.#entries.delete(key);
      else this.#entries.set(key, value);
    }
  }

  async clear(range: KeyRange): Promise<void> {
    for (const [key] of this.#within(range)) this.#entries.delete(key);
  }

  async close(): Promise<void> {}

  #within({ from, to }: KeyRange): StoreEntry[] {
    return [...this.#entries].filter(([key]) => key >= from && key < to);
  }
}
