/** Tracks the records of compacted topics, and which of them may have been removed. */
import { must } from '../../src/base/assert.ts';
import type { SeededRandom } from '../../src/testing/world/random.ts';

/** After this many records, an active key is replaced by a new one. Retired keys show what compaction did to them. */
const RECORDS_A_KEY = 30;

/** The newest record of a key in a partition. */
export interface Newest {
  readonly id: string;
  readonly offset: number;
  readonly tombstone: boolean;
}

interface Sent {
  readonly partition: number;
  readonly key: string;
  readonly tombstone: boolean;
  offset: number | undefined;
}

export class KeyedRecords {
  readonly #random: SeededRandom;
  readonly #keysAtOnce: number;
  readonly #sent = new Map<string, Sent>();
  /** By partition and key. */
  readonly #newest = new Map<number, Map<string, Newest>>();
  /** The number of tombstones with an unknown offset, by partition and key. */
  readonly #astray = new Map<string, number>();
  #count = 0;

  constructor(random: SeededRandom, keysAtOnce: number) {
    this.#random = random;
    this.#keysAtOnce = keysAtOnce;
  }

  nextKey(): string {
    return `k${Math.floor(this.#count++ / RECORDS_A_KEY) + this.#random.below(this.#keysAtOnce)}`;
  }

  sent(id: string, partition: number, key: string, tombstone: boolean): void {
    this.#sent.set(id, { partition, key, tombstone, offset: undefined });
    if (tombstone) this.#goesAstray(`${partition}/${key}`, 1);
  }

  sentAs(id: string): Readonly<Sent> {
    return must(this.#sent.get(id), 'the record was sent', id);
  }

  /** Notes that the record was acknowledged with this offset, or read at it. */
  seen(id: string, offset: number): void {
    const sent = this.#sent.get(id);
    if (sent === undefined || offset < 0) return;
    const { partition, key, tombstone } = sent;
    if (tombstone && sent.offset === undefined) this.#goesAstray(`${partition}/${key}`, -1);
    sent.offset = offset;
    let newest = this.#newest.get(partition);
    if (newest === undefined) {
      newest = new Map();
      this.#newest.set(partition, newest);
    }
    if (offset >= (newest.get(key)?.offset ?? 0)) newest.set(key, { id, offset, tombstone });
  }

  /** Returns the newest known record of each key in a partition. */
  newestOf(partition: number): Iterable<readonly [key: string, newest: Newest]> {
    return this.#newest.get(partition) ?? [];
  }

  /** True if the record is superseded, is a tombstone, or may have been deleted by a tombstone with an unknown outcome. */
  mayBeGone(id: string): boolean {
    const sent = this.#sent.get(id);
    if (sent === undefined) return false;
    const { partition, key, tombstone, offset } = sent;
    if (tombstone || (this.#newest.get(partition)?.get(key)?.offset ?? 0) > (offset ?? -1)) return true;
    return this.mayBeDeleted(partition, key);
  }

  /** True if a tombstone was sent for the key and its offset is unknown. */
  mayBeDeleted(partition: number, key: string): boolean {
    return (this.#astray.get(`${partition}/${key}`) ?? 0) > 0;
  }

  #goesAstray(place: string, more: number): void {
    this.#astray.set(place, (this.#astray.get(place) ?? 0) + more);
  }
}
