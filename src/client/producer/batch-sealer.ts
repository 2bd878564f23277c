/**
 * From a batch's records to its bytes: the buffers that batches are built in, and their compression.
 * New memory costs ten times as much as a copy, so a large batch is sent from the buffer that it was built in, and that buffer is used again.
 */
import { BatchBuilder, compressedBatch, recordsOf } from '../../record/builder.ts';
import type { Compression, Crc32c } from '../../record/types.ts';
import type { AutoCompression } from './auto-compression.ts';
import type { ProducerBatch } from './batch.ts';

/** Buffers that come back from sent batches are kept up to this number: a burst must not hold its memory for ever. */
export const MAX_SPARE_BUILDERS = 16;
/** A buffer up to this size is kept beyond that number, since each partition with an open batch needs one. */
const SMALL_BUFFER_BYTES = 64 * 1024;

export interface SealerOptions {
  /** For every batch. */
  readonly compression: Compression | undefined;
  /** Instead of `compression`. */
  readonly auto?: AutoCompression | undefined;
  readonly crc32c: Crc32c;
  /** Buffers to build in, shared by the producer's partitions. */
  readonly builders: BatchBuilder[];
  /** Set for the queues of a transaction. */
  readonly transactionalId?: string | undefined;
}

/** One for each partition. The bytes that it makes have no producer and no checksum yet: both are stamped when they are first sent. */
export class BatchSealer {
  readonly #options: SealerOptions;
  readonly #topic: string;
  /** Of the batch before, if that filled its buffer: the next one is likely to be as large. */
  #likelyBytes: number | undefined;

  constructor(options: SealerOptions, topic: string) {
    this.#options = options;
    this.#topic = topic;
  }

  /** What its batches may be compressed with. */
  get codec(): Compression | undefined {
    return this.#options.compression ?? this.#options.auto?.codec;
  }

  /** An empty builder. */
  open(): BatchBuilder {
    const { crc32c, builders, transactionalId } = this.#options;
    return builders.pop() ?? new BatchBuilder({ crc32c, isTransactional: Boolean(transactionalId), likelyBytes: this.#likelyBytes });
  }

  /**
   * Gives an open batch its bytes. With `ready`, the batch may be left `compressing`, and `ready` is called when that is over.
   * @throws what the codec of `compression` throws
   */
  seal(batch: ProducerBatch, ready?: () => void): void {
    this.#takeBytes(batch);
    const { auto } = this.#options;
    const plain = batch.bytes;
    if (auto === undefined || plain === undefined) return;
    if (ready === undefined || !auto.isForLater(plain)) {
      this.#replace(batch, auto.now(this.#topic, plain));
      return;
    }
    batch.compressing = auto.later(this.#topic, plain, (compressed) => {
      batch.compressing = false;
      this.#replace(batch, compressed);
      ready();
    });
  }

  #replace(batch: ProducerBatch, compressed: Uint8Array | undefined): void {
    if (compressed === undefined) return;
    batch.bytes = compressed;
    this.#takeBackBuffer(batch);
  }

  #takeBytes(batch: ProducerBatch): void {
    const { builder } = batch;
    if (builder === undefined) return;
    const { compression } = this.#options;
    const plain = builder.view();
    const fills = isFilled(builder);
    this.#likelyBytes = fills ? builder.capacityBytes : undefined;
    if (compression === undefined && fills) {
      batch.bytes = plain;
      batch.lender = builder;
      batch.builder = undefined;
      return;
    }
    try {
      batch.bytes = compression ? compressedBatch(plain, compression.name, compression.compress(recordsOf(plain))) : plain.slice();
    } finally {
      this.discard(batch);
    }
  }

  /** Takes back the builder of an open batch. */
  discard(batch: ProducerBatch): void {
    const { builder } = batch;
    const { builders } = this.#options;
    if (builder === undefined) return;
    batch.builder = undefined;
    const isOversized = builder.capacityBytes > SMALL_BUFFER_BYTES && !isFilled(builder);
    if (isOversized && builders.length >= MAX_SPARE_BUILDERS) return;
    builder.reset();
    builders.push(builder);
  }

  /** The broker has the batch. If it was sent more than once, a stream that broke may still be writing it, so its buffer is left alone. */
  acknowledged(batch: ProducerBatch): void {
    if (batch.attempts === 1) this.#takeBackBuffer(batch);
  }

  #takeBackBuffer(batch: ProducerBatch): void {
    const { lender } = batch;
    const { builders } = this.#options;
    batch.lender = undefined;
    if (lender === undefined || builders.length >= MAX_SPARE_BUILDERS) return;
    lender.reset();
    builders.push(lender);
  }
}

/** A batch in a buffer of more than twice its size would take more memory than maxBufferedBytes counts on. */
function isFilled(builder: BatchBuilder): boolean {
  return builder.sizeBytes * 2 >= builder.capacityBytes;
}
