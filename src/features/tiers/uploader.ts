/** Cuts ranges of a log into segments, and puts them into the bucket. One uploader bounds the memory and the rate of a whole broker. */

import { awaitRate } from '../../base/await-rate.ts';
import { exponentialMs } from '../../base/backoff.ts';
import { concat, lengthOf } from '../../base/bytes.ts';
import { RemoteStorageError } from '../../base/object-store.ts';
import { pause } from '../../base/pause.ts';
import { ByteRateLimiter } from '../../base/rate-limiter.ts';
import { Semaphore } from '../../base/semaphore.ts';
import { type ManifestRow, objectKeyOf } from '../../bucket/manifest.ts';
import { type BatchBytes, decodeSegmentIndex, writeSegment } from '../../bucket/segment.ts';
import type { BatchRun, PartitionLog } from '../../storage/types.ts';
import type { ManifestWriter, TierContext } from './manifest-writer.ts';

/** The target size of a block, which a reader downloads in one request. Kafka's clients fetch this much of a partition by default. */
const MAX_BLOCK_BYTES = 1 << 20;
const MIN_BLOCKS = 4;
const MIN_BACKOFF_MS = 50;
const MAX_BACKOFF_MS = 5_000;

/** The content of one segment, and the reads that hold its memory. */
interface SegmentContent {
  readonly baseOffset: number;
  readonly nextOffset: number;
  readonly blocks: readonly BatchBytes[];
  readonly runs: readonly BatchRun[];
}

/**
 * Reads segments from local logs and uploads them. All partitions share its upload slots and its rate limit. It does not change manifests:
 * the caller commits the rows that {@link upload} returns.
 */
export class Uploader {
  readonly #context: TierContext;
  readonly #rate: ByteRateLimiter;
  /** The upload slots. Each segment in memory holds one. */
  readonly #slots: Semaphore;
  /** The number of uploads that have failed since the last successful one. */
  #failures = 0;

  constructor(context: TierContext) {
    this.#context = context;
    this.#slots = new Semaphore(() => context.config().concurrentUploads);
    this.#rate = new ByteRateLimiter(() => context.config().uploadBytesPerSecond);
  }

  /**
   * Uploads up to `count` consecutive segments concurrently, and resolves with a manifest row for each. If one fails, the result has only
   * the segments before it. `until` must not be above the last stable offset.
   * @throws The errors of Bucket and PartitionLog.read, if the first segment fails.
   */
  async upload(writer: ManifestWriter, from: number, until: number, count: number): Promise<ManifestRow[]> {
    const uploads: Promise<ManifestRow | { readonly error: unknown }>[] = [];
    // Get the index of aborted transactions before reading, because moving the log's start replaces it with a pruned one.
    const aborted = writer.partition.state.producers?.transactions?.aborted;
    for (let offset = from; offset < until && uploads.length < count;) {
      await this.#slots.acquire(this.#context.signal);
      const reading = readSegment(writer.partition.log, offset, until, this.#context.config().segmentBytes);
      const upload = reading.then((content) => this.#put(writer, content, aborted?.between(content.baseOffset, content.nextOffset) ?? []));
      uploads.push(upload.catch((error: unknown) => ({ error })));
      void this.#releaseAfter(upload);
      offset = (await reading.catch(() => undefined))?.nextOffset ?? until;
    }
    const rows: ManifestRow[] = [];
    for (const outcome of await Promise.all(uploads)) {
      if (!('error' in outcome)) rows.push(outcome);
      else if (rows.length === 0) throw outcome.error;
      else break;
    }
    return rows;
  }

  /**
   * Copies a segment of another folder into the partition's own, encrypted with the current key. Resolves with the row of the copy.
   * @throws The errors of Bucket.
   */
  async copy(writer: ManifestWriter, row: ManifestRow): Promise<ManifestRow> {
    const { buckets, signal } = this.#context;
    const bucket = buckets.at(row.folder.origin);
    const key = objectKeyOf(row);
    const downloadAndPut = async () => {
      const index = decodeSegmentIndex(await bucket.read(key, row.lastBlock, signal), key);
      const reads = index.blocks.map(async (block) => ({ bytes: await bucket.read(key, block, signal), nextOffset: block.nextOffset }));
      const content = { baseOffset: row.baseOffset, nextOffset: row.nextOffset, blocks: await Promise.all(reads), runs: [] };
      // The row's timestamp is kept, because the segment of an accepted loss has no batch that would give it.
      return { ...(await this.#put(writer, content, index.aborted)), maxTimestamp: row.maxTimestamp };
    };
    return this.#slots.run(signal, downloadAndPut);
  }

  async #put(
    writer: ManifestWriter,
    { baseOffset, nextOffset, blocks, runs }: SegmentContent,
    aborted: Parameters<typeof writeSegment>[2],
  ): Promise<ManifestRow> {
    const { buckets, environment, signal } = this.#context;
    const { object, ...location } = writer.newObject('segment', nextOffset);
    const written = writeSegment(object, blocks, aborted);
    await awaitRate(this.#rate, environment, signal);
    this.#rate.take(object.bytes, environment.monotonicMs());
    const { isSettled } = await buckets.own.put(object, signal);
    if (isSettled) for (const run of runs) run.release?.();
    return { level: 0, ...location, baseOffset, nextOffset, ...written };
  }

  /**
   * Releases an upload's slot when the upload ends, with a backoff if the store failed. Without the backoff, a store that is down would
   * keep the disk busy with reads for thousands of partitions.
   */
  async #releaseAfter(upload: Promise<ManifestRow>): Promise<void> {
    const { environment, signal } = this.#context;
    try {
      await upload;
      this.#failures = 0;
    } catch (error) {
      if (error instanceof RemoteStorageError)
        await pause(environment, exponentialMs(this.#failures++, MIN_BACKOFF_MS, MAX_BACKOFF_MS), signal);
    }
    this.#slots.release();
  }
}

/** Reads about `segmentBytes` from the log, divided into blocks. The log has verified the checksums of what it returns. */
async function readSegment(log: PartitionLog, baseOffset: number, until: number, segmentBytes: number): Promise<SegmentContent> {
  const blockBytes = Math.min(MAX_BLOCK_BYTES, Math.ceil(segmentBytes / MIN_BLOCKS));
  const blocks: BatchBytes[] = [];
  const runs: BatchRun[] = [];
  let nextOffset = baseOffset;
  for (let total = 0; nextOffset < until && total + blockBytes / 2 < segmentBytes;) {
    let chunks: readonly Uint8Array[] = [];
    // One block may need several reads, because a read stops at the end of a local segment.
    while (nextOffset < until && lengthOf(chunks) < blockBytes / 2) {
      const run = await log.read(nextOffset, until, blockBytes - lengthOf(chunks));
      runs.push(run);
      chunks = chunks.concat(run.chunks);
      nextOffset = run.bytes === 0 ? until : run.nextOffset;
    }
    blocks.push({ bytes: concat(chunks), nextOffset });
    total += lengthOf(chunks);
  }
  return { baseOffset, nextOffset, blocks, runs };
}
