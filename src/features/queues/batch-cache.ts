/**
 * A cache of the record batches that queues have read recently. Workers take only a few records at a time, so without the cache every
 * request would read the same batch from the log again.
 */

import { copyOf } from '../../base/bytes.ts';
import type { Compute } from '../../base/compute.ts';
import { FlotillaError } from '../../base/errors.ts';
import type { Isolation, Partition } from '../../broker/partition/partition.ts';
import { payloadOf, readBatchHeader, splitBatches } from '../../record/batch.ts';
import type { CompressionTable } from '../../record/compression.ts';
import { tooManyHeaders } from '../../record/cost.ts';
import { OpenedBatch } from '../../record/opened-batch.ts';
import { type Part, partsOf } from '../../record/parts.ts';
import type { BatchHeader, CompressionName } from '../../record/types.ts';

/** The size of the cache, which all partitions of a broker share. */
const CACHE_BYTES = 16 << 20;
const READ_BYTES = 128 << 10;
const READS_PER_PARTITION = 128;
/** The estimated memory overhead of one decoded record, and of one cached batch in addition to its raw bytes. */
const RECORD_BYTES = 96;
const BATCH_BYTES = 400;
/** Batches up to these sizes are decompressed on the event loop. Larger ones go to another thread. */
const INLINE_COMPRESSED_BYTES = 32 << 10;
const INLINE_DECOMPRESSED_BYTES = 512 << 10;

/** The range of offsets from a reader's position up to `nextOffset`, with the batch that holds its records. */
export interface BatchRange {
  readonly nextOffset: number;
  /** Undefined if the reader has no records there: markers, aborted records, or a gap that compaction left. */
  readonly batch: OpenedBatch | undefined;
  /** The codec that `batch` is stored with. */
  readonly compression?: CompressionName | undefined;
  /** Set if the records cannot be decoded. */
  readonly problem?: FlotillaError | undefined;
}

/**
 * A record batch in the cache. `payload` holds its decompressed records or the reason why there are none, and is undefined until the batch
 * is first used.
 */
interface CachedBatch {
  readonly header: BatchHeader;
  readonly bytes: Uint8Array;
  readonly nextOffset: number;
  readonly isAborted: boolean;
  payload: { readonly bytes: Uint8Array; readonly parts: readonly Part[] } | FlotillaError | undefined;
  /** The part that was used last. Only one is kept, because a batch may have millions of records. */
  opened: { readonly part: Part; readonly range: BatchRange } | undefined;
}

/** The result of one read of the log. */
interface CachedRead {
  readonly from: number;
  readonly nextOffset: number;
  readonly isolation: Isolation;
  readonly batches: readonly CachedBatch[];
  /** All cached reads of the same partition, including this one. */
  readonly siblings: Set<CachedRead>;
  bytes: number;
}

/** Bounds the memory of the cached reads of all partitions. When it is full, the oldest read is evicted first. */
export class BatchCache {
  readonly compute: Pick<Compute, 'decompress'>;
  readonly #reads = new Set<CachedRead>();
  readonly #maxBytes: number;
  #bytes = 0;

  /** `budgetScale` shrinks the cache on a broker with little memory. */
  constructor(compute: Pick<Compute, 'decompress'>, budgetScale = 1) {
    this.compute = compute;
    this.#maxBytes = CACHE_BYTES * budgetScale;
  }

  /** Adds the read or marks it as the newest, and adds `moreBytes` to its size. Evicts older reads to make room. */
  keep(read: CachedRead, moreBytes: number): void {
    this.drop(read);
    read.bytes += moreBytes;
    for (const oldest of this.#reads) {
      if (this.#bytes + read.bytes <= this.#maxBytes) break;
      this.drop(oldest);
    }
    for (const oldest of read.siblings) if (read.siblings.size >= READS_PER_PARTITION) this.drop(oldest);
    this.#reads.add(read);
    read.siblings.add(read);
    this.#bytes += read.bytes;
  }

  drop(read: CachedRead): void {
    read.siblings.delete(read);
    if (this.#reads.delete(read)) this.#bytes -= read.bytes;
  }
}

/** The cached batches of one partition. */
export class PartitionBatches {
  readonly #partition: Partition;
  readonly #cache: BatchCache;
  readonly #reads = new Set<CachedRead>();
  /** The loads in progress, by isolation level and offset. Workers that wait for the same batch share one load. */
  readonly #loading = new Map<string, Promise<BatchRange>>();
  #newest: CachedRead | undefined;

  constructor(partition: Partition, cache: BatchCache) {
    this.#partition = partition;
    this.#cache = cache;
  }

  /** Returns the range at the offset if it is in memory, or undefined if the caller must {@link load} it. */
  cached(offset: number, isolation: Isolation): BatchRange | undefined {
    const read = this.#readOf(offset, isolation);
    return read && this.#stretchIn(read, offset);
  }

  /**
   * Reads and decodes the range at the offset, which must be readable at this isolation level.
   * @throws The errors of Partition.read and Compute.decompress.
   */
  load(offset: number, isolation: Isolation): Promise<BatchRange> {
    const key = `${isolation} ${offset}`;
    const loading = this.#loading.get(key) ?? this.#load(offset, isolation).finally(() => this.#loading.delete(key));
    this.#loading.set(key, loading);
    return loading;
  }

  clear(): void {
    for (const read of this.#reads) this.#cache.drop(read);
    this.#newest = undefined;
  }

  #readOf(offset: number, isolation: Isolation): CachedRead | undefined {
    const covers = (read: CachedRead) => read.from <= offset && offset < read.nextOffset && read.isolation === isolation;
    if (this.#newest === undefined || !this.#reads.has(this.#newest) || !covers(this.#newest))
      this.#newest = [...this.#reads].findLast(covers);
    return this.#newest;
  }

  async #load(offset: number, isolation: Isolation): Promise<BatchRange> {
    const read = this.#readOf(offset, isolation) ?? (await this.#read(offset, isolation));
    const known = this.#stretchIn(read, offset);
    if (known !== undefined) return known;
    const batch = batchAt(read, offset) as CachedBatch;
    const payload = await this.#cache.compute.decompress(copyOf(batch.bytes)).catch(asProblem);
    batch.payload ??= this.#divide(read, batch, payload);
    return this.#stretchIn(read, offset) as BatchRange;
  }

  async #read(offset: number, isolation: Isolation): Promise<CachedRead> {
    const { chunks, bytes, nextOffset, aborted = [], release } = await this.#partition.read(offset, READ_BYTES, isolation);
    const batches = chunks
      .flatMap((chunk) => splitBatches(copyOf(chunk)))
      .map((stored): CachedBatch => {
        const header = readBatchHeader(stored);
        const { baseOffset, lastOffsetDelta, producerId, isTransactional } = header;
        const isOwn = (each: (typeof aborted)[number]) =>
          each.producerId === producerId && each.firstOffset <= baseOffset && baseOffset < each.lastOffset;
        return {
          header,
          bytes: stored,
          nextOffset: baseOffset + lastOffsetDelta + 1,
          isAborted: isTransactional && aborted.some(isOwn),
          payload: undefined,
          opened: undefined,
        };
      });
    release?.();
    const from = Math.min(offset, batches[0]?.header.baseOffset ?? offset);
    const read = { from, nextOffset, isolation, batches, siblings: this.#reads, bytes: 0 };
    this.#cache.keep(read, bytes + (batches.length + 1) * BATCH_BYTES);
    return read;
  }

  /** Returns the range at the offset within a cached read, or undefined if its batch must first be decompressed on another thread. */
  #stretchIn(read: CachedRead, offset: number): BatchRange | undefined {
    const batch = batchAt(read, offset);
    if (batch === undefined) return { nextOffset: read.nextOffset, batch: undefined };
    const { header, nextOffset } = batch;
    if (offset < header.baseOffset) return { nextOffset: header.baseOffset, batch: undefined };
    if (header.isControl || batch.isAborted) return { nextOffset, batch: undefined };
    if (batch.payload === undefined) {
      const payload = inlinePayload(batch, this.#partition.compression);
      if (payload === undefined) return undefined;
      batch.payload = this.#divide(read, batch, payload);
    }
    if (batch.payload instanceof FlotillaError) return { nextOffset, batch: undefined, problem: batch.payload };
    const { bytes, parts } = batch.payload;
    const part = parts.find(({ lastOffsetDelta }) => offset <= header.baseOffset + lastOffsetDelta) as Part;
    if (batch.opened?.part !== part) {
      this.#cache.keep(read, (part.recordCount - (batch.opened?.part.recordCount ?? 0)) * RECORD_BYTES);
      batch.opened = { part, range: openPart(batch, bytes, part) };
    }
    return batch.opened.range;
  }

  #divide(read: CachedRead, { header }: CachedBatch, payload: Uint8Array | FlotillaError): NonNullable<CachedBatch['payload']> {
    if (payload instanceof FlotillaError) return payload;
    try {
      const parts = partsOf(payload, header);
      if (header.compression !== 'none') this.#cache.keep(read, payload.length);
      return { bytes: payload, parts };
    } catch (error) {
      return asProblem(error);
    }
  }
}

function openPart({ header, bytes }: CachedBatch, payload: Uint8Array, part: Part): BatchRange {
  const nextOffset = header.baseOffset + part.lastOffsetDelta + 1;
  try {
    if (part.isTooCostly) throw tooManyHeaders();
    return { nextOffset, batch: new OpenedBatch(bytes, payload, part), compression: header.compression };
  } catch (error) {
    return { nextOffset, batch: undefined, problem: asProblem(error) };
  }
}

/** The first batch that ends after the offset. */
function batchAt({ batches }: CachedRead, offset: number): CachedBatch | undefined {
  let low = 0;
  for (let high = batches.length; low < high;) {
    const middle = (low + high) >>> 1;
    if ((batches[middle] as CachedBatch).nextOffset <= offset) low = middle + 1;
    else high = middle;
  }
  return batches[low];
}

function inlinePayload({ header, bytes }: CachedBatch, compression: CompressionTable): Uint8Array | FlotillaError | undefined {
  if (header.compression !== 'none' && bytes.length > INLINE_COMPRESSED_BYTES) return undefined;
  try {
    return payloadOf(bytes, header, { compression, maxBytes: INLINE_DECOMPRESSED_BYTES });
  } catch (error) {
    return error instanceof FlotillaError && error.code === 'MESSAGE_TOO_LARGE' ? undefined : asProblem(error);
  }
}

/** Returns a decoding error as a value, and rethrows any other. Releases that did not inspect batches may have stored undecodable ones. */
function asProblem(error: unknown): FlotillaError {
  if (error instanceof FlotillaError && error.code !== 'REQUEST_TIMED_OUT') return error;
  throw error;
}
