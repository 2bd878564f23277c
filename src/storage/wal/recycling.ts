/**
 * Syncs the segments that must be durable before one file of the write-ahead log is reused.
 *
 * With thousands of groups that takes seconds. A log that went on at full speed would fill its last file and then stop until all are done.
 * So it is paced: the room that is left is granted as the syncs complete.
 */
import type { WalGroup } from './groups.ts';

/**
 * One sync runs for every this many groups. With few groups the syncs are long, and must leave a thread free for the log. With a thousand
 * they are short, and would not finish one at a time before the log is full.
 */
const GROUPS_PER_SYNC = 64;
const MAX_SYNCS = 8;
/** With fewer groups, the syncs are too few to measure progress by. */
const MIN_PACED_GROUPS = 64;
/** The share of the room that is granted by progress. The rest is free at once, so that a log whose disk keeps up never waits. */
const PACED_SHARE = 0.75;
/** Room is granted in this many steps. Smaller ones would fill it with the padding of small frames. */
const STEPS = 256;

export interface RecycledFile {
  /** The groups with entries in the file. */
  readonly groups: Iterable<WalGroup>;
  /** The highest index that the file holds for each group. Undefined if an earlier process wrote the file. */
  readonly highest: ReadonlyMap<WalGroup, number> | undefined;
  /** How many more bytes the log can write before it needs this file. */
  readonly roomBytes: number;
}

export class Recycling {
  readonly #highest: RecycledFile['highest'];
  readonly #toSync: readonly WalGroup[];
  readonly #pacedBytes: number;
  #left: number;
  #stepped: (() => void) | undefined;

  constructor({ groups, highest, roomBytes }: RecycledFile) {
    this.#highest = highest;
    this.#toSync = [...groups].filter((group) => this.#needsSync(group));
    this.#left = this.#toSync.length;
    this.#pacedBytes = roomBytes * PACED_SHARE;
  }

  /** Calls `sync` for each group whose entries in the file are neither durable in segments nor going to be moved. */
  async syncSegments(sync: (group: WalGroup) => Promise<void>): Promise<void> {
    const perStep = Math.ceil(this.#toSync.length / STEPS);
    // All runners share one iterator.
    const groups = this.#toSync.values();
    const run = async (): Promise<void> => {
      for (const group of groups) {
        if (this.#needsSync(group)) await sync(group);
        if (--this.#left % perStep === 0) this.#stepped?.();
      }
    };
    await Promise.all(Array.from({ length: Math.min(MAX_SYNCS, Math.ceil(this.#toSync.length / GROUPS_PER_SYNC)) }, run));
  }

  /** Returns how many bytes the log may write now, if it has room for `roomBytes`. If none, it waits for {@link nextStep}. */
  grantedBytes(roomBytes: number): number {
    if (this.#left === 0 || this.#toSync.length < MIN_PACED_GROUPS) return Number.POSITIVE_INFINITY;
    return roomBytes - (this.#pacedBytes * this.#left) / this.#toSync.length;
  }

  /** Resolves when more syncs have completed. Only one caller may wait. */
  nextStep(): Promise<void> {
    return new Promise((resolve) => {
      this.#stepped = resolve;
    });
  }

  #needsSync(group: WalGroup): boolean {
    // A sync for an earlier file has often covered this one too.
    const isCovered = group.flushed >= (this.#highest?.get(group) ?? Number.POSITIVE_INFINITY);
    return !group.forgotten && !group.isSmall && !isCovered;
  }
}
