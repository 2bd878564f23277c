/** Buffers the records that a queue's worker has received but not started, for a moment or while their schemas are fetched. */
import { must } from '../../base/assert.ts';
import type { QueueDelivery } from '../../gen/flotilla/v1/queue_pb.ts';
import { readBatchHeader, splitBatches } from '../../record/batch.ts';
import type { Record } from '../../record/types.ts';
import type { Cluster } from '../cluster/cluster.ts';
import { BatchDecoder } from '../consumer/batch-decoder.ts';
import { WriterSchemas, type WriterSchemasOwner } from '../consumer/writer-schemas.ts';
import { HeldRecord } from './held-records.ts';
import { QueueRecord, type QueueRecordSource } from './queue-record.ts';

export class Inbox {
  readonly #source: QueueRecordSource;
  readonly #decoder: BatchDecoder;
  readonly #schemas: WriterSchemas | undefined;
  #arrived: { readonly lock: HeldRecord; readonly record: Record }[] = [];

  constructor(cluster: Cluster, source: QueueRecordSource, owner: WriterSchemasOwner) {
    this.#source = source;
    this.#decoder = new BatchDecoder(cluster.codecs, {}, cluster.observer);
    this.#schemas = WriterSchemas.of(cluster, [source.typed], owner);
  }

  get size(): number {
    return this.#arrived.length;
  }

  /**
   * Decodes the records that a broker delivered, and buffers them. Returns a lock only for a solo delivery, which is a single record that
   * the worker must handle while it has no other (see solo.ts).
   * @throws FlotillaError, if a batch cannot be decoded
   */
  add({ partition, chunks, ranges, lockMs, deliveryLimit, isSolo }: QueueDelivery, holder: string, sentMs: number): HeldRecord | undefined {
    const { typed, held, observer } = this.#source;
    const place = { topic: typed.name, partition };
    const records = chunks.flatMap(splitBatches).flatMap((batch) => this.#decoder.recordsFrom(0, place, batch, readBatchHeader(batch)));
    observer.counts.receivedRecords += records.length;
    const before = this.#arrived.length;
    let at = 0;
    for (const record of records) {
      while ((ranges[at]?.lastOffset ?? record.offset) < record.offset) at++;
      const { deliveries } = must(ranges[at], 'a delivered record has a range', record.offset);
      const name = { partition, holder, offset: record.offset };
      const lock = new HeldRecord(typed.name, name, deliveries, lockMs, sentMs, deliveryLimit);
      if (held.add(lock)) this.#arrived.push({ lock, record });
    }
    return isSolo ? this.#arrived[before]?.lock : undefined;
  }

  /** Removes and returns up to `count` records. Returns none while schemas are being fetched. */
  take(count: number): QueueRecord<unknown, unknown>[] {
    if (this.#arrived.length === 0 || this.#schemas?.isWaiting) return [];
    for (const { lock } of this.#arrived) if (lock.isLost) void this.#source.held.settle(lock, { type: 'return' });
    this.#arrived = this.#arrived.filter(({ lock }) => lock.settled === undefined);
    const records = this.#arrived.slice(0, count).map(({ record }) => record);
    const prepared = this.#schemas === undefined ? records : (this.#schemas.prepare(this.#source.typed.name, records) ?? []);
    return this.#arrived.splice(0, prepared.length).map(({ lock }, at) => new QueueRecord(this.#source, lock, prepared[at] as Record));
  }

  /** Gives all records but `kept` back to the queue. Their deliveries do not count. */
  giveBack(kept?: HeldRecord): void {
    for (const { lock } of this.#arrived) if (lock !== kept) void this.#source.held.settle(lock, { type: 'return' });
    this.#arrived = this.#arrived.filter(({ lock }) => lock === kept);
  }
}
