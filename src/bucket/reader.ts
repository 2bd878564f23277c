/** Reads records from the bucket for all partitions of a broker, and reads ahead for sequential readers. */
import { must } from '../base/assert.ts';
import { awaitRate } from '../base/await-rate.ts';
import { countReferences, release, retain } from '../base/counted-buffers.ts';
import type { Environment, Logger } from '../base/environment.ts';
import { messageOf } from '../base/errors.ts';
import { isObjectUnreadable, RemoteStorageError } from '../base/object-store.ts';
import { ByteRateLimiter } from '../base/rate-limiter.ts';
import type { BatchRun } from '../storage/types.ts';
import type { BlockReference } from './blocks.ts';
import type { Buckets } from './bucket.ts';
import type { Claim } from './cache-share.ts';
import type { RemoteDamage } from './damage.ts';
import { type Downloadable, DownloadCache } from './download-cache.ts';
import { decodePage, type ManifestRow, objectKeyOf } from './manifest.ts';
import { Scans } from './scans.ts';
import { decodeSegmentIndex, type SegmentBlock, type SegmentIndex, sliceOfBlock } from './segment.ts';

/** The size of the cache of manifest pages, and also of the cache of segment indexes. */
const INDEX_CACHE_BYTES = 4 << 20;
/** A decoded page or index is estimated to take DECODED_FACTOR times its stored size in memory, plus DECODED_BYTES. */
const DECODED_FACTOR = 6;
const DECODED_BYTES = 1024;
/** The read-ahead for all sequential readers together takes at most this fraction of the cache. */
const AHEAD_SHARE = 0.75;
/** The rest of the cache may keep blocks that were read to their end, for another reader that follows closely. */
const SPENT_SHARE = 1 - AHEAD_SHARE;
/** How long a failed download is reported as a problem, unless a later download from that store succeeds. */
const FAILURE_MS = 60_000;

export interface RemoteReaderOptions {
  readonly buckets: Buckets;
  readonly environment: Environment;
  readonly log: Logger;
  readonly config: () => Readonly<Record<'cacheBytes' | 'timeoutMs' | 'downloadBytesPerSecond', number>>;
}

/** The part of a log that is in the bucket. */
export interface RemoteLog {
  readonly rows: readonly ManifestRow[];
  /** Read-ahead stops at this offset, because later records are read from the disk. */
  readonly localStartOffset: number;
  readonly damage: RemoteDamage;
}

/** A run of batches that was read from the bucket. */
export interface RemoteRun extends BatchRun {
  /** The index of the segment that the batches come from. */
  readonly index: SegmentIndex;
}

/** A downloaded block, with the manifest row and the segment index that led to it. */
interface LocatedBlock {
  readonly row: ManifestRow;
  readonly index: SegmentIndex;
  readonly block: SegmentBlock;
  readonly source: Downloadable<Uint8Array>;
  readonly body: Uint8Array;
}

/**
 * Finds an offset by following a manifest's pages to a segment's index and then to a block, with a cache for each of the three. It also
 * tracks sequential readers, to download their next blocks early. Reads reject with a RemoteStorageError.
 */
export class RemoteReader {
  readonly #options: RemoteReaderOptions;
  readonly #pages: DownloadCache<readonly ManifestRow[]>;
  readonly #indexes: DownloadCache<SegmentIndex>;
  readonly #blocks: DownloadCache<Uint8Array>;
  readonly #rate: ByteRateLimiter;
  readonly #scans = new Scans();
  readonly #stop = new AbortController();
  #failure: { readonly origin: string; readonly message: string; readonly atMs: number } | undefined;

  constructor(options: RemoteReaderOptions) {
    const { environment, config } = options;
    const shared = { environment, timeoutMs: () => config().timeoutMs };
    this.#options = options;
    this.#pages = new DownloadCache({ ...shared, maxBytes: () => INDEX_CACHE_BYTES });
    this.#indexes = new DownloadCache({ ...shared, maxBytes: () => INDEX_CACHE_BYTES });
    this.#blocks = new DownloadCache({ ...shared, maxBytes: () => config().cacheBytes, spentShare: SPENT_SHARE, free: release });
    this.#rate = new ByteRateLimiter(() => config().downloadBytesPerSecond);
  }

  get cachedBytes(): number {
    return this.#blocks.bytes;
  }

  /** Why the last download failed, if that was recent. Missing and damaged objects are reported in their log's RemoteDamage instead. */
  get problem(): string | undefined {
    const failure = this.#failure;
    return failure && this.#options.environment.monotonicMs() - failure.atMs < FAILURE_MS ? failure.message : undefined;
  }

  /**
   * Starts the download for a {@link read} at the offset. Returns a promise that resolves when to ask again, or undefined if no wait is
   * needed. The block stays cached until the consumer has read it, so `consumer` must be the same object for all of its fetches.
   */
  prepare(log: RemoteLog, offset: number, consumer: object): Promise<void> | undefined {
    // Each partition has one RemoteDamage, while its RemoteLog is built for each call.
    const claim = { consumer, partition: log.damage, offset };
    try {
      const found = this.#blocks.stillQueued(claim) ?? this.#locate(log, offset, claim);
      return found instanceof Promise ? found : undefined;
    } catch {
      // The read that follows throws the same error, and reports it to the client.
      return undefined;
    }
  }

  /** Reads up to `maxBytes` of one block, and at least one batch if the block has any from the offset on. */
  async read(log: RemoteLog, offset: number, maxBytes: number): Promise<RemoteRun> {
    let found = this.#locate(log, offset);
    while (found instanceof Promise) {
      await found;
      found = this.#locate(log, offset);
    }
    const { index, block, source, body } = found;
    const { bytes, nextOffset } = sliceOfBlock({ bytes: body, nextOffset: block.nextOffset }, offset, maxBytes);
    const run = { chunks: bytes.length > 0 ? [bytes] : [], bytes: bytes.length, nextOffset, index, release: () => release(body) };
    retain(body);
    const isFinished = nextOffset === block.nextOffset;
    // Reading ahead would let this partition keep its turn while the consumer's other partitions wait.
    const readsAhead = isFinished && !this.#blocks.hasSuccessor(source);
    this.#blocks.used(source, isFinished ? 'spent' : 'expected');
    if (readsAhead) this.#readAhead(log, log.rows, nextOffset, this.#trackScan(found));
    return run;
  }

  /** Returns the base offset of the first block that ends above `fromOffset` and has a batch with a timestamp of at least `timestampMs`. */
  async offsetForTime(log: RemoteLog, timestampMs: number, fromOffset: number, rows = log.rows): Promise<number | undefined> {
    const matches = (range: ManifestRow | SegmentBlock) => range.nextOffset > fromOffset && range.maxTimestamp >= timestampMs;
    for (const row of rows.filter(matches)) {
      if (row.level > 0) {
        const inPage = await this.offsetForTime(
          log,
          timestampMs,
          fromOffset,
          await getWhenLoaded(this.#pages, this.#pageDownload(log, row)),
        );
        if (inPage !== undefined) return inPage;
        continue;
      }
      const index = await getWhenLoaded(this.#indexes, this.#indexDownload(log, row));
      const block = index.blocks.find(matches);
      if (block !== undefined) return baseOffsetOf({ row, index, block });
    }
    return undefined;
  }

  /**
   * Downloads the log's missing or damaged objects again. Those that are now intact, or that the log no longer needs, stop being reported.
   * Rejects at the first object that is still lost.
   */
  async recheck(log: RemoteLog): Promise<void> {
    for (const lost of log.damage.from(0)) {
      const holdsIt = ({ nextOffset }: ManifestRow) => nextOffset > lost.baseOffset;
      let row = log.rows.find(holdsIt);
      while (row?.level && objectKeyOf(row) !== lost.key)
        row = (await getWhenLoaded(this.#pages, this.#pageDownload(log, row))).find(holdsIt);
      if (row !== undefined && objectKeyOf(row) === lost.key) await this.#download(log, row, lost.block ?? row.lastBlock);
      else log.damage.forget(lost);
    }
  }

  stop(): void {
    this.#stop.abort(new RemoteStorageError('unavailable', 'This broker is stopping. Try another.'));
    for (const cache of [this.#pages, this.#indexes, this.#blocks]) cache.close();
  }

  /**
   * Returns the block that holds the offset if it is cached. Otherwise starts to download the first thing that is missing (a manifest page,
   * the segment's index or the block), and returns a promise that resolves when to ask again.
   */
  #locate(log: RemoteLog, offset: number, claim?: Claim, rows = log.rows): LocatedBlock | Promise<void> {
    const row = rows.find(({ nextOffset }) => nextOffset > offset);
    if (row === undefined || row.baseOffset > offset)
      throw new RemoteStorageError('unavailable', `This replica does not know yet which object holds offset ${offset}. Try again.`);
    if (row.level > 0) {
      const page = getAndRelease(this.#pages, this.#pageDownload(log, row));
      return page instanceof Promise ? page : this.#locate(log, offset, claim, page);
    }
    const index = getAndRelease(this.#indexes, this.#indexDownload(log, row));
    if (index instanceof Promise) return index;
    const block = must(
      index.blocks.find(({ nextOffset }) => nextOffset > offset),
      "a segment's blocks cover its row",
    );
    const source = this.#blockDownload(log, row, block);
    const body = this.#blocks.get(source, claim);
    return body instanceof Promise ? body : { row, index, block, source, body };
  }

  /** Records that a reader has finished the block, and returns how far to read ahead of it. */
  #trackScan(finished: LocatedBlock): number {
    const { row, block } = finished;
    const { environment, config } = this.#options;
    const from = row.folder.path + baseOffsetOf(finished);
    const to = row.folder.path + block.nextOffset;
    return this.#scans.advance({ from, to, bytes: block.length }, environment.monotonicMs(), config().cacheBytes * AHEAD_SHARE);
  }

  /**
   * Prefetches up to `bytes` of blocks from the offset on. Returns the unused budget, which is negative once it is exhausted. Even then, it
   * prefetches the index of the next object, to save a round trip later.
   */
  #readAhead(log: RemoteLog, rows: readonly ManifestRow[], offset: number, bytes: number): number {
    let left = bytes;
    for (const row of rows) {
      if (row.nextOffset <= offset || row.baseOffset >= log.localStartOffset) continue;
      const isLast = left < 0;
      const page = row.level > 0 ? this.#pages.prefetch(this.#pageDownload(log, row)) : undefined;
      const index = row.level > 0 ? undefined : this.#indexes.prefetch(this.#indexDownload(log, row));
      if (page !== undefined) left = this.#readAhead(log, page, offset, left);
      else if (index === undefined) left -= row.bytes;
      for (const block of index?.blocks.filter(({ nextOffset }) => nextOffset > offset) ?? []) {
        left -= block.length;
        if (left >= 0) this.#blocks.prefetch(this.#blockDownload(log, row, block));
      }
      if (isLast) break;
    }
    return left;
  }

  #pageDownload(log: RemoteLog, row: ManifestRow): Downloadable<readonly ManifestRow[]> {
    return {
      id: objectKeyOf(row),
      bytes: decodedBytes(row),
      load: async () => decodePage(await this.#download(log, row, row.lastBlock), row),
    };
  }

  #indexDownload(log: RemoteLog, row: ManifestRow): Downloadable<SegmentIndex> {
    const id = objectKeyOf(row);
    return { id, bytes: decodedBytes(row), load: async () => decodeSegmentIndex(await this.#download(log, row, row.lastBlock), id) };
  }

  #blockDownload(log: RemoteLog, row: ManifestRow, block: SegmentBlock): Downloadable<Uint8Array> {
    const load = async () => {
      const body = await this.#download(log, row, block);
      countReferences(body);
      return body;
    };
    return { id: `${objectKeyOf(row)} ${block.position}`, bytes: block.length + DECODED_BYTES, load };
  }

  async #download({ damage }: RemoteLog, row: ManifestRow, block: BlockReference): Promise<Uint8Array> {
    const { buckets, environment, log } = this.#options;
    const { signal } = this.#stop;
    await awaitRate(this.#rate, environment, signal);
    const startMs = environment.monotonicMs();
    this.#rate.take(block.length, startMs);
    try {
      const body = await buckets.at(row.folder.origin).read(objectKeyOf(row), block, signal);
      this.#scans.noteDownload(environment.monotonicMs() - startMs);
      damage.intact(row, block);
      if (this.#failure?.origin === row.folder.origin) this.#failure = undefined;
      return body;
    } catch (error) {
      if (isObjectUnreadable(error) && damage.found(row, error, block))
        log.error('remote.object-lost', { key: objectKeyOf(row), error: error.message });
      if (!isObjectUnreadable(error))
        this.#failure = { origin: row.folder.origin, message: messageOf(error), atMs: environment.monotonicMs() };
      throw error;
    }
  }
}

/** Gets a value from the cache, and lets the cache evict it at once. Use this only for values that stay valid after eviction. */
function getAndRelease<T extends object>(cache: DownloadCache<T>, source: Downloadable<T>): T | Promise<void> {
  const value = cache.get(source);
  cache.used(source, 'spent');
  return value;
}

async function getWhenLoaded<T extends object>(cache: DownloadCache<T>, source: Downloadable<T>): Promise<T> {
  let value = getAndRelease(cache, source);
  while (value instanceof Promise) {
    await value;
    value = getAndRelease(cache, source);
  }
  return value;
}

function decodedBytes({ lastBlock }: ManifestRow): number {
  return DECODED_BYTES + DECODED_FACTOR * lastBlock.length;
}

function baseOffsetOf({ row, index: { blocks }, block }: Pick<LocatedBlock, 'row' | 'index' | 'block'>): number {
  return blocks[blocks.indexOf(block) - 1]?.nextOffset ?? row.baseOffset;
}
