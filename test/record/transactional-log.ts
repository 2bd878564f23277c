/** Generated logs with transactions, and a reader that treats them as Kafka's read_committed consumers do. */
import * as fc from 'fast-check';
import { crc32c } from '../../src/platform/crc32c.ts';
import type { AbortedRange } from '../../src/record/aborted-ranges.ts';
import { decodeBatch, readBatchHeader, stampBatch } from '../../src/record/batch.ts';
import { BatchBuilder } from '../../src/record/builder.ts';
import { CompressionTable } from '../../src/record/compression.ts';
import { MarkerBuilder, readMarker, type TransactionOutcome } from '../../src/record/marker.ts';

/** The first is also the key of a commit marker. */
const KEYS = ['\0\0\0\x01', 'a', 'b', 'c'];
const PRODUCERS = [1, 2, 3];

export type Step =
  | { readonly producerId: number | undefined; readonly writes: readonly { readonly key: string; readonly deletes: boolean }[] }
  | { readonly producerId: number; readonly outcome: TransactionOutcome };

const write = fc.record({ key: fc.constantFrom(...KEYS), deletes: fc.constantFrom(false, false, false, true) });
const writes = fc.record({ producerId: fc.constantFrom(undefined, ...PRODUCERS), writes: fc.array(write, { minLength: 1, maxLength: 3 }) });
const end = fc.record({ producerId: fc.constantFrom(...PRODUCERS), outcome: fc.constantFrom<TransactionOutcome>('commit', 'abort') });
export const anyStep: fc.Arbitrary<Step> = fc.oneof(writes, end);

/** A record's value is the text of its offset. */
function batchOfStep(step: Step, offset: number): Uint8Array {
  const batch = 'outcome' in step ? new MarkerBuilder(crc32c).build({ ...step, epoch: 0, serial: offset }, 1_000) : recordsOf(step, offset);
  stampBatch(batch, offset, 1);
  return batch;
}

function recordsOf({ producerId, writes }: Extract<Step, { writes: unknown }>, offset: number): Uint8Array {
  const text = new TextEncoder();
  const builder = new BatchBuilder({ crc32c, isTransactional: producerId !== undefined });
  for (const [at, { key, deletes }] of writes.entries())
    builder.append(text.encode(key), deletes ? null : text.encode(String(offset + at)), [], 1_000);
  if (producerId !== undefined) builder.setProducer(producerId, 0, 0);
  return builder.build();
}

export class TransactionalLog {
  readonly batches: Uint8Array[] = [];
  /** In the order of their markers. */
  readonly aborted: AbortedRange[] = [];
  nextOffset = 0;
  readonly #open = new Map<number, number>();

  get lastStableOffset(): number {
    return Math.min(this.nextOffset, ...this.#open.values());
  }

  add(step: Step): Uint8Array {
    const offset = this.nextOffset;
    const batch = batchOfStep(step, offset);
    this.batches.push(batch);
    this.nextOffset += 'outcome' in step ? 1 : step.writes.length;
    const { producerId } = step;
    if (producerId === undefined) return batch;
    const firstOffset = this.#open.get(producerId);
    if ('outcome' in step) {
      if (step.outcome === 'abort' && firstOffset !== undefined) this.aborted.push({ producerId, firstOffset, lastOffset: offset });
      this.#open.delete(producerId);
    } else this.#open.set(producerId, firstOffset ?? offset);
    return batch;
  }

  abortAll(): void {
    for (const producerId of [...this.#open.keys()]) this.add({ producerId, outcome: 'abort' });
  }
}

export interface Seen {
  readonly offset: number;
  readonly key: string;
  readonly value: string | null;
}

/**
 * Returns the records of one response that a client delivers. The client is told where aborted transactions begin, and finds their ends by
 * their markers.
 */
export function readCommitted(batches: readonly Uint8Array[], aborted: readonly Omit<AbortedRange, 'lastOffset'>[]): Seen[] {
  const text = new TextDecoder();
  const coming = aborted.toSorted((one, other) => one.firstOffset - other.firstOffset);
  const aborting = new Set<number>();
  const seen: Seen[] = [];
  for (const batch of batches) {
    const { baseOffset, lastOffsetDelta, producerId, isControl, isTransactional } = readBatchHeader(batch);
    for (let next = coming[0]; next !== undefined && next.firstOffset <= baseOffset + lastOffsetDelta; next = coming[0]) {
      aborting.add(next.producerId);
      coming.shift();
    }
    if (isControl && readMarker(batch).outcome === 'abort') aborting.delete(producerId);
    if (isControl || (isTransactional && aborting.has(producerId))) continue;
    for (const { offset, key, value } of decodeBatch(batch, { compression: new CompressionTable(), maxBytes: 1 << 20 }))
      seen.push({ offset, key: text.decode(key ?? undefined), value: value && text.decode(value) });
  }
  return seen;
}

/** The last value of each key that is not deleted. */
export function tableOf(seen: readonly Seen[]): Map<string, string> {
  const table = new Map<string, string>();
  for (const { key, value } of seen) {
    if (value === null) table.delete(key);
    else table.set(key, value);
  }
  return table;
}
