import type { FlotillaError } from '../../base/errors.ts';
import { decodeBatch } from '../../record/batch.ts';
import type { BatchBuilder } from '../../record/builder.ts';
import { CompressionTable } from '../../record/compression.ts';
import type { Compression } from '../../record/types.ts';
import { Deferred } from '../wait.ts';

/** The position and timestamp of a sent record. */
export interface RecordMetadata {
  readonly partition: number;
  /** The record's offset. It is -1 with `acks: 'none'`, or if the broker recognized a duplicate but no longer knows its offset. */
  readonly offset: number;
  /** Milliseconds since the epoch. This is the record's own timestamp, or the broker's with message.timestamp.type=LogAppendTime. */
  readonly timestamp: number;
}

/** Receives the outcome of one record. */
export interface Waiting {
  resolve(metadata: RecordMetadata): void;
  reject(error: unknown): void;
  index: number;
  timestamp: number;
}

/** Records of one partition that are sent together and succeed or fail together. */
export class ProducerBatch {
  /** Set until the batch is built. */
  builder: BatchBuilder | undefined;
  /** Set once the batch is built. */
  bytes: Uint8Array | undefined;
  /** The builder whose buffer `bytes` points into, unless `bytes` is a copy. */
  bufferOwner: BatchBuilder | undefined;
  /** True while another thread compresses the batch. Neither it nor later batches can be sent yet. */
  compressing = false;
  count = 0;
  readonly createdAtMs: number;
  /** The space that the batch uses in the producer's buffer. */
  bufferedBytes = 0;
  /** -1 until a sequence is assigned. */
  baseSequence = -1;
  /** The batch's position in the order of the partition's batches. */
  ordinal = 0;
  correlation = 0;
  sentAtMs = 0;
  attempts = 0;
  inFlight = false;
  /** True if an earlier attempt ended with an unknown outcome. */
  maybeAppended = false;
  /** Why the last attempt was not acknowledged. */
  refusal: string | undefined;
  /** True once the batch's promises are settled. It may still be in flight. */
  settled = false;
  readonly waiting: Waiting[] = [];
  #done: Deferred<void> | undefined;

  constructor(builder: BatchBuilder, createdAtMs: number) {
    this.builder = builder;
    this.createdAtMs = createdAtMs;
  }

  /** The number of records that no caller awaits. */
  get unawaited(): number {
    return this.count - this.waiting.length;
  }

  succeed(partition: number, baseOffset: number, logAppendTimeMs: number): void {
    if (this.settled) return;
    this.settled = true;
    for (const waiting of this.waiting) {
      const offset = baseOffset < 0 ? -1 : baseOffset + waiting.index;
      waiting.resolve({ partition, offset, timestamp: logAppendTimeMs >= 0 ? logAppendTimeMs : waiting.timestamp });
    }
    this.#done?.resolve();
  }

  fail(error: FlotillaError): void {
    if (this.settled) return;
    this.settled = true;
    for (const waiting of this.waiting) waiting.reject(error);
    this.#done?.resolve();
  }

  /** Replaces the batch with its parts. Callers that wait for the batch now wait for all parts. */
  becomes(parts: readonly ProducerBatch[]): void {
    this.settled = true;
    if (this.#done) void Promise.all(parts.map((part) => part.done())).then(() => this.#done?.resolve());
  }

  /** Resolves when the batch has succeeded or failed. */
  done(): Promise<void> {
    if (this.settled) return Promise.resolve();
    this.#done ??= new Deferred();
    return this.#done.promise;
  }
}

/** Far larger than any batch that this client builds. */
const MAX_OWN_BATCH_BYTES = 1 << 30;

/** Splits a built batch of several records, and its waiting callers, into two unbuilt batches. Each gets a builder from `open`. */
export function halves(batch: ProducerBatch, compression: Compression | undefined, open: () => BatchBuilder): ProducerBatch[] {
  const options = { compression: new CompressionTable(compression ? [compression] : []), maxBytes: MAX_OWN_BATCH_BYTES };
  const records = batch.bytes ? decodeBatch(batch.bytes, options) : [];
  const middle = records.length >> 1;
  const firstBytes = batch.bufferedBytes >> 1;
  return [0, middle].map((from) => {
    const to = from === 0 ? middle : records.length;
    const builder = open();
    const half = new ProducerBatch(builder, batch.createdAtMs);
    for (const { key, value, headers, timestamp } of records.slice(from, to)) builder.append(key, value, headers, timestamp);
    half.count = to - from;
    half.bufferedBytes = from === 0 ? firstBytes : batch.bufferedBytes - firstBytes;
    for (const waiting of batch.waiting) {
      if (waiting.index >= from && waiting.index < to) half.waiting.push(waiting);
    }
    for (const waiting of half.waiting) waiting.index -= from;
    return half;
  });
}
