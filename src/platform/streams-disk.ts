/** The local state of a streams instance, in one LevelDB. */
import { join, resolve } from 'node:path';
import type { Level } from 'level';
import { makePrivateDirectory } from './disk/private.ts';
import { levelLibrary } from './native/level-library.ts';

/** The keys from `from` up to, but not including, `to`. */
type Range = { readonly from: string; readonly to: string };
type Database = Level<string, string>;
/** Makes the error for a failure in this directory. */
type ErrorOf = (directory: string, cause: unknown) => Error;

/** How many instances can share a directory. */
const MAX_INSTANCES = 256;
const NEEDS_LEVEL = 'Streams and persistent queries keep their state in LevelDB. Only streams with `directory: false` do not.';
/** Two unused keys, between which all others lie. */
const FIRST_KEY = '\0';
const LAST_KEY = '\uffff';
const KEY_AS_BYTES = { keyEncoding: 'buffer', valueEncoding: 'utf8' } as const;

/**
 * Opens the LevelDB of a streams instance, in the first numbered folder of `directory` that no other instance has locked. A damaged
 * database is deleted, because it is only a local copy of the state. `memoryBytes` is shared by LevelDB's block cache and its two write
 * buffers.
 * @throws FlotillaError NATIVE_LIBRARY, or the error that `errorOf` makes
 */
export async function openStreamsDisk(directory: string, memoryBytes: number, errorOf: ErrorOf): Promise<StreamsDisk> {
  const { Level } = levelLibrary(NEEDS_LEVEL);
  const third = Math.floor(memoryBytes / 3);
  const open = async (path: string): Promise<Database> => {
    await makePrivateDirectory(path);
    const level = new Level<string, string>(path, { cacheSize: third, writeBufferSize: third });
    await level.open();
    return level;
  };
  try {
    for (let number = 0; number < MAX_INSTANCES; number++) {
      const path = resolve(join(directory, String(number)));
      const level = await open(path).catch(async (error: Error) => {
        const { code } = Object(error.cause) as { readonly code?: string };
        if (code === 'LEVEL_LOCKED') return undefined;
        if (code !== 'LEVEL_CORRUPTION') throw error.cause ?? error;
        await (Level as unknown as { destroy(path: string): Promise<void> }).destroy(path);
        return open(path);
      });
      if (level !== undefined) return new StreamsDisk(level, (cause) => errorOf(path, cause));
    }
    throw new Error(`${MAX_INSTANCES} other instances are using it.`);
  } catch (cause) {
    throw errorOf(directory, cause);
  }
}

/** Implements `StateDisk` of src/streams with LevelDB. */
class StreamsDisk {
  readonly #level: Database;
  readonly #fail: (cause: unknown) => never;

  constructor(level: Database, errorOf: (cause: unknown) => Error) {
    this.#level = level;
    this.#fail = (cause) => {
      throw errorOf(cause);
    };
  }

  get(key: string): string | undefined {
    try {
      // Pass the key as bytes. classic-level 3.0 truncates a long text key if a multi-byte character lies across the end of its buffer.
      return this.#level.getSync<Buffer, string>(Buffer.from(key), KEY_AS_BYTES);
    } catch (cause) {
      return this.#fail(cause);
    }
  }

  async range({ from, to }: Range, limit: number): Promise<[string, string][]> {
    return this.#guard(() => this.#level.iterator({ gte: from, lt: to, limit }).all());
  }

  /** Writes one atomic, synced batch. Without the sync, a power cut could leave a later batch and lose an earlier one. */
  async write(changes: Iterable<readonly [key: string, value: string | null]>): Promise<void> {
    await this.#guard(async () => {
      // A chained batch is as atomic as an array of operations, and takes a third less CPU.
      await using batch = this.#level.batch();
      for (const [key, value] of changes) {
        if (value === null) batch.del(key);
        else batch.put(key, value);
      }
      await batch.write({ sync: true });
    });
  }

  clear({ from, to }: Range): Promise<void> {
    return this.#guard(() => this.#level.clear({ gte: from, lt: to }));
  }

  /**
   * LevelDB rewrites a file only when a newer one overlaps it, so two deletes span all keys. It takes two rounds, because the first may
   * only move the write buffer, with its replaced values, into a file of the lowest level.
   */
  async purge(): Promise<void> {
    const level = this.#level as Database & { compactRange(from: string, to: string): Promise<void> };
    for (let round = 0; round < 2; round++) {
      await this.write([FIRST_KEY, LAST_KEY].map((key) => [key, null]));
      await this.#guard(() => level.compactRange(FIRST_KEY, LAST_KEY));
    }
  }

  close(): Promise<void> {
    return this.#guard(() => this.#level.close());
  }

  async #guard<Result>(work: () => Promise<Result>): Promise<Result> {
    try {
      return await work();
    } catch (cause) {
      return this.#fail(cause);
    }
  }
}
