/**
 * Tracks the records that only one side of a compacted partition has. Such a record is a suspect until something explains why the other
 * side's cleaner could remove it: a later committed record of its key, or the abort of its transaction.
 */
import { murmur3 } from '../../../base/murmur3.ts';
import type { LogRecord } from '../mirrors/log-records.ts';
import { BOTH_SIDES, type Side } from './log-window.ts';
import { describeRecord, isCommitMarker } from './records.ts';

/** A record that only `holder` has. */
export interface Suspect {
  readonly offset: number;
  readonly holder: Side;
  /** The hash of its key. */
  readonly key: string;
  readonly isTombstone: boolean;
}

/** A marker that only `holder` has, although the other side had a record of its transaction at `recordOffset`. */
export interface LostMarker {
  readonly offset: number;
  readonly holder: Side;
  readonly description: string;
  readonly recordOffset: number;
}

/** What one side has shown of a transaction whose marker has not been reached. */
interface OpenTransaction {
  /** The offset of one of its records. */
  readonly recordOffset: number;
  /** The suspects' keys that it has written, each with its last offset. They explain earlier suspects only if it commits. */
  readonly written: Map<string, number>;
  readonly suspects: Suspect[];
}

const hashWords = new Uint32Array(4);
const hashUnits = new Uint16Array(hashWords.buffer);

/** Returns a 128-bit hash of the key, so that the memory for a suspect does not depend on the size of its key. */
export function hashOfKey(key: Uint8Array): string {
  murmur3(key, hashWords);
  return String.fromCharCode(...hashUnits);
}

export function otherSide(side: Side): Side {
  return side === 'source' ? 'mirror' : 'source';
}

/** The suspects of one pass over a partition. Pass it the records in the order of their offsets. */
export class Suspects {
  readonly lostMarkers: LostMarker[] = [];
  readonly #byKey = new Map<string, Suspect[]>();
  /** By producer id. Each side has its own, because a cleaner may have removed a whole transaction with its marker. */
  readonly #transactions = { source: new Map<number, OpenTransaction>(), mirror: new Map<number, OpenTransaction>() };
  /** The number of suspects in `#byKey`, and of those in the open transactions' lists. */
  #held = 0;

  /** Whether any record is still unexplained. */
  get hasUnexplained(): boolean {
    return this.#byKey.size > 0;
  }

  /** The number of entries in memory. */
  get size(): number {
    return this.#held + this.lostMarkers.length;
  }

  /** The unexplained records, by ascending offset. */
  unexplained(): Suspect[] {
    return [...this.#byKey.values()].flat().sort((a, b) => a.offset - b.offset);
  }

  /** Adds a record that only one side has. Call {@link noteAligned} with it afterwards. */
  add(record: LogRecord, holder: Side): void {
    const { offset, batch } = record;
    if (batch.isControl) {
      const recordOffset = this.#transactions[otherSide(holder)].get(batch.producerId)?.recordOffset;
      if (recordOffset !== undefined) this.lostMarkers.push({ offset, holder, description: describeRecord(record), recordOffset });
      return;
    }
    // Kafka's cleaner drops a record without a key, which was written before the topic became compacted.
    if (record.key === null) return;
    const suspect = { offset, holder, key: hashOfKey(record.key), isTombstone: record.value === null };
    this.#byKey.getOrInsert(suspect.key, []).push(suspect);
    this.#held++;
    if (!batch.isTransactional) return;
    this.#transactionOf(holder, record).suspects.push(suspect);
    this.#held++;
  }

  /** Notes what the two sides have at one offset. A marker on either side ends the transaction on both. */
  noteAligned(source: LogRecord | undefined, mirror: LogRecord | undefined): void {
    const record = source ?? mirror;
    if (record === undefined) return;
    const isShared = record.batch.isControl || (source !== undefined && mirror !== undefined);
    this.note(record, isShared ? BOTH_SIDES : [source === undefined ? 'mirror' : 'source']);
  }

  /** Notes a record that `sides` have, or a marker that ends their transaction. It may explain the suspects before it. */
  note(record: LogRecord, sides: readonly Side[]): void {
    const { offset, batch } = record;
    if (batch.isControl) {
      for (const side of sides) this.#endTransaction(side, batch.producerId, isCommitMarker(record));
      return;
    }
    const hash = record.key === null || !this.hasUnexplained ? undefined : hashOfKey(record.key);
    const key = hash !== undefined && this.#byKey.has(hash) ? hash : undefined;
    if (!batch.isTransactional) {
      if (key !== undefined) this.#explain(key, (suspect) => suspect.offset < offset);
      return;
    }
    for (const side of sides) {
      const { written } = this.#transactionOf(side, record);
      if (key !== undefined) written.set(key, offset);
    }
  }

  #endTransaction(side: Side, producerId: number, isCommitted: boolean): void {
    const transaction = this.#transactions[side].get(producerId);
    if (transaction === undefined) return;
    this.#transactions[side].delete(producerId);
    this.#held -= transaction.suspects.length;
    if (isCommitted) {
      for (const [key, offset] of transaction.written) this.#explain(key, (suspect) => suspect.offset < offset);
      return;
    }
    const aborted = new Set(transaction.suspects);
    for (const key of new Set(transaction.suspects.map((suspect) => suspect.key))) this.#explain(key, (suspect) => aborted.has(suspect));
  }

  #explain(key: string, isExplained: (suspect: Suspect) => boolean): void {
    const before = this.#byKey.get(key) ?? [];
    const after = before.filter((suspect) => !isExplained(suspect));
    this.#held -= before.length - after.length;
    if (after.length === 0) this.#byKey.delete(key);
    else this.#byKey.set(key, after);
  }

  #transactionOf(side: Side, { batch: { producerId }, offset }: LogRecord): OpenTransaction {
    const transaction = this.#transactions[side].get(producerId) ?? { recordOffset: offset, written: new Map(), suspects: [] };
    this.#transactions[side].set(producerId, transaction);
    return transaction;
  }
}
