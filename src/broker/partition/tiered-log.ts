/** A replica's records in both tiers: in the bucket below the log's local start, and on the disk from there on. */

import { byIdentity } from '../../base/cache.ts';
import { FlotillaError } from '../../base/errors.ts';
import { RemoteStorageError } from '../../base/object-store.ts';
import { RemoteDamage } from '../../bucket/damage.ts';
import { clipRanges, type LostRange } from '../../bucket/lost-ranges.ts';
import { decodeManifest, type ManifestRow } from '../../bucket/manifest.ts';
import type { RemoteLog, RemoteReader, RemoteRun } from '../../bucket/reader.ts';
import { bytesOf } from '../../bucket/row-tree.ts';
import type { SegmentIndex } from '../../bucket/segment.ts';
import type { Replica } from '../../raft/types.ts';
import type { RemoteTier } from '../../storage/log/remote-tier.ts';
import type { BatchRun } from '../../storage/types.ts';
import { AbortedIndex } from './aborted-index.ts';

/**
 * Decodes the manifest (the list of the log's objects in the bucket), and caches the result. Only reads from the bucket call it, so other
 * logs do not keep a decoded manifest in memory.
 */
const rowsForReading = byIdentity((tier: RemoteTier) => decodeManifest(tier).rows);

/** What is often needed of a manifest: its sizes and its lost ranges. */
const summaryOf = byIdentity((tier: RemoteTier) => {
  const { rows, lost } = decodeManifest(tier);
  const belowLocalStart = rows.reduce((sum, row) => sum + row.bytes * shareBelow(row, tier.localStartOffset), 0);
  return { all: bytesOf(rows), belowLocalStart: Math.round(belowLocalStart), lost };
});

/** Returns the index of the aborted transactions of a segment in the bucket, or undefined if the segment has none. */
export const abortedOfSegment = byIdentity(({ aborted }: SegmentIndex) => {
  if (aborted.length === 0) return undefined;
  const index = new AbortedIndex();
  for (const transaction of aborted) index.add(transaction);
  return index;
});

/**
 * Sends each read of a replica to the tier that has the offset. If the disk drops the records during a read, the read is repeated in the
 * bucket. Its only state is the list of the log's lost objects.
 */
export class TieredLog {
  readonly #replica: Pick<Replica, 'log'>;
  readonly #reader: RemoteReader | undefined;
  #damage: RemoteDamage | undefined;

  /** `reader` is undefined if this broker has no store. */
  constructor(replica: Pick<Replica, 'log'>, reader: RemoteReader | undefined) {
    this.#replica = replica;
    this.#reader = reader;
  }

  get damage(): RemoteDamage {
    this.#damage ??= new RemoteDamage();
    return this.#damage;
  }

  get hasDamage(): boolean {
    return this.#damage !== undefined && this.#damage.from(0).length > 0;
  }

  /** The ranges above the log's start whose objects the manifest lists as unreadable. The disks may still have some of those records. */
  get lostRanges(): LostRange[] {
    const { remote, logStartOffset } = this.#replica.log;
    return remote === undefined ? [] : clipRanges(summaryOf(remote).lost, logStartOffset, Number.POSITIVE_INFINITY);
  }

  /** Checks whether the log's lost objects are back. See RemoteReader.recheck. */
  recheck(): Promise<void> {
    return this.#usableReader.recheck(this.#remote);
  }

  /** Whether some records are only in the bucket. */
  get isPartlyRemote(): boolean {
    return this.isRemote(this.#replica.log.logStartOffset);
  }

  /** The size of the records in the bucket, whether or not they are on the disk too. */
  get remoteBytes(): number {
    const { remote } = this.#replica.log;
    return remote === undefined ? 0 : summaryOf(remote).all;
  }

  /**
   * The size of the whole log, with each record counted once. It is an estimate if the local log starts in the middle of an object in the
   * bucket.
   */
  get totalBytes(): number {
    const { remote, sizeBytes } = this.#replica.log;
    return sizeBytes + (remote !== undefined && this.isPartlyRemote ? summaryOf(remote).belowLocalStart : 0);
  }

  /** Whether a read at the offset goes to the bucket. */
  isRemote(offset: number): boolean {
    const { log } = this.#replica;
    return log.remote !== undefined && offset < log.localStartOffset && offset >= log.logStartOffset;
  }

  /**
   * Starts the download that a read at the offset needs. Returns a promise that resolves when the caller should call this again, or
   * undefined if it can read without waiting. `consumer` is any object that stays the same for all of a consumer's fetches.
   */
  prepare(offset: number, consumer: object): Promise<void> | undefined {
    return this.isRemote(offset) ? this.#reader?.prepare(this.#remote, offset, consumer) : undefined;
  }

  /**
   * Reads from the tier that has `fromOffset`, like PartitionLog.read. A read from the bucket ignores `untilOffset`, because all records
   * there are below the last stable offset.
   * @throws The errors of PartitionLog.read and Bucket.
   */
  read(fromOffset: number, untilOffset: number, maxBytes: number): Promise<BatchRun | RemoteRun> {
    const { log } = this.#replica;
    if (this.isRemote(fromOffset)) return this.#readRemote(fromOffset, untilOffset, maxBytes);
    return log.read(fromOffset, untilOffset, maxBytes).catch((error: unknown) => {
      if (!wasDropped(error) || !this.isRemote(fromOffset)) throw error;
      return this.#readRemote(fromOffset, untilOffset, maxBytes);
    });
  }

  /** Finds an offset by time in both tiers, like PartitionLog.offsetForTime. In the bucket, the result may be up to one block too early. */
  async offsetForTime(timestampMs: number, fromOffset: number = this.#replica.log.logStartOffset): Promise<number | undefined> {
    for (;;) {
      const { log } = this.#replica;
      const { localStartOffset } = log;
      const from = Math.max(fromOffset, log.logStartOffset);
      const remote = this.isRemote(from) ? await this.#usableReader.offsetForTime(this.#remote, timestampMs, from) : undefined;
      if (remote !== undefined) return remote;
      // Records that leave the disk during the search must be looked for in the bucket.
      const hasMoved = () => log.remote !== undefined && log.localStartOffset > localStartOffset;
      try {
        const local = await log.offsetForTime(timestampMs, Math.max(from, log.localStartOffset));
        if (!hasMoved()) return local;
      } catch (error) {
        if (!wasDropped(error) || !hasMoved()) throw error;
      }
    }
  }

  /** Estimates the time of a record in the bucket from the manifest alone. Returns -1 if it is not known. */
  estimatedTime(offset: number): number {
    const { rows } = decodeManifest(this.#replica.log.remote);
    const at = rows.findIndex(({ nextOffset }) => nextOffset > offset);
    const row = rows[at];
    const before = rows[at - 1]?.maxTimestamp ?? -1;
    if (row === undefined || before < 0 || before > row.maxTimestamp) return row?.maxTimestamp ?? -1;
    return Math.round(before + (row.maxTimestamp - before) * shareBelow(row, offset + 1));
  }

  async #readRemote(fromOffset: number, untilOffset: number, maxBytes: number): Promise<BatchRun | RemoteRun> {
    const run = await this.#usableReader.read(this.#remote, fromOffset, maxBytes);
    if (run.bytes > 0) return run;
    // The rest of the block has no batches, because the topic was once compacted. Continue after that gap.
    run.release?.();
    return this.read(run.nextOffset, untilOffset, maxBytes);
  }

  get #remote(): RemoteLog {
    const { remote, localStartOffset } = this.#replica.log;
    return { rows: remote === undefined ? [] : rowsForReading(remote), localStartOffset, damage: this.damage };
  }

  get #usableReader(): RemoteReader {
    if (this.#reader !== undefined) return this.#reader;
    throw new RemoteStorageError('refused', 'These records are in a bucket, and this broker has none. Set flotilla.remote.storage.url.');
  }
}

/** The share of a range's offsets that lie below the offset. */
export function shareBelow({ baseOffset, nextOffset }: Pick<ManifestRow, 'baseOffset' | 'nextOffset'>, offset: number): number {
  return offset >= nextOffset ? 1 : Math.max(0, offset - baseOffset) / Math.max(1, nextOffset - baseOffset);
}

function wasDropped(error: unknown): boolean {
  return error instanceof FlotillaError && error.code === 'OFFSET_OUT_OF_RANGE';
}
