/**
 * A durable queue of entries that are each due at a time. It is a sorted map, whose keys are the time followed by a tag that makes them
 * unique.
 */
import { AFTER_ALL } from './disk.ts';
import { TIME_CHARS, timeAt, timeText } from './keys.ts';
import type { Counter, Store } from './store.ts';
import { Trees } from './trees.ts';

/** An entry of a {@link TimeQueue}: the time at which it is due, a tag that orders the entries of one time, and its value. */
export interface DueEntry {
  readonly time: number;
  readonly tag: string;
  readonly value: string;
}

const ALL = { from: '', to: AFTER_ALL };

/** A named queue in a store, ordered by time and then by tag. */
export class TimeQueue {
  readonly #trees: Trees;
  readonly #name: string;
  readonly #sequence: Counter;
  /** A lower bound for the time of the first entry. It saves a read of the tree for most records. */
  #earliest = 0;

  constructor(store: Store, name: string) {
    this.#trees = new Trees(store, 'q');
    this.#name = name;
    this.#sequence = store.counter('sequence');
  }

  /** No entry is due before this time. It is only a lower bound, until {@link take} has returned undefined. */
  get earliest(): number {
    return this.#earliest;
  }

  /** Adds a value behind all others of its time, and returns its tag. */
  push(time: number, value: string): string {
    const tag = timeText(this.#sequence.value++);
    this.set(time, tag, value);
    return tag;
  }

  /** Adds an entry. Entries with the same time are ordered by their tags, and one with the same time and tag is replaced. */
  set(time: number, tag: string, value = ''): void {
    this.#trees.set(this.#name, timeText(time) + tag, value);
    this.#earliest = Math.min(this.#earliest, time);
  }

  has(time: number, tag: string): boolean {
    return this.#trees.get(this.#name, timeText(time) + tag) !== undefined;
  }

  delete(time: number, tag: string): void {
    this.#trees.delete(this.#name, timeText(time) + tag);
  }

  /** Returns the first entry, without removing it. */
  first(): DueEntry | undefined {
    const [first] = this.#trees.range(this.#name, ALL, 1);
    return first && { time: timeAt(first[0], 0), tag: first[0].slice(TIME_CHARS), value: first[1] };
  }

  /** Removes and returns the first entry, if its time is at most `now`. */
  take(now: number): DueEntry | undefined {
    if (now < this.#earliest) return undefined;
    const [first] = this.#trees.range(this.#name, ALL, 1);
    this.#earliest = first === undefined ? Number.POSITIVE_INFINITY : timeAt(first[0], 0);
    if (first === undefined || now < this.#earliest) return undefined;
    this.#trees.delete(this.#name, first[0]);
    return { time: this.#earliest, tag: first[0].slice(TIME_CHARS), value: first[1] };
  }

  /** Handles up to `limit` entries that are due. Returns true if there may be more. */
  drain(now: number, limit: number, handle: (due: DueEntry) => void): boolean {
    for (let count = 0; count < limit; count++) {
      const due = this.take(now);
      if (due === undefined) return false;
      handle(due);
    }
    return true;
  }
}
