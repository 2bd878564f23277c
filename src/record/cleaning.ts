/**
 * The two passes of compaction over runs of batches (ADR 7). The first notes the newest offset of each key. The second drops the
 * records whose key has a newer offset. The result depends only on the records. Aborted records are dropped and supersede nothing. Markers
 * count as neither keys nor tombstones.
 */

import { concat } from '../base/bytes.ts';
import type { Cleaning, CleaningOptions, Compute, OffsetMapResult } from '../base/compute.ts';
import { FlotillaError } from '../base/errors.ts';
import { AbortedRanges } from './aborted-ranges.ts';
import { checkCrc, payloadOf, readBatchHeader, splitBatches } from './batch.ts';
import { cleanBatch } from './clean.ts';
import { MAX_DECOMPRESSED_BYTES } from './compression.ts';
import { type Codecs, inspectBatch } from './inspection.ts';
import { OffsetMap } from './offset-map.ts';
import { decodeInParts } from './parts.ts';
import type { BatchHeader, Record } from './types.ts';

/** The largest decompressed batch that the broker decodes on its event loop: for REST, to check schemas, or to find a record by time. */
export const MAX_INSPECTED_BYTES = 16 << 20;

/** The state of one compaction. Pass the batches to {@link note} first, and then in log order to {@link clean}. */
export class BatchCleaner {
  readonly #codecs: Codecs;
  readonly #tombstoneFloor: number;
  readonly #lastOffset: number;
  readonly #newest: OffsetMap;
  readonly #aborted: AbortedRanges;
  readonly #transactions: CleaningOptions['transactions'];
  /**
   * The producers that have a transactional batch which compaction has kept, and whose commit marker has not been reached yet. That marker
   * must be kept too.
   */
  readonly #awaitingMarker = new Set<number>();

  constructor(codecs: Codecs, { mapBytes, tombstoneFloor, lastOffset = Number.POSITIVE_INFINITY, transactions }: CleaningOptions) {
    this.#codecs = codecs;
    this.#tombstoneFloor = tombstoneFloor;
    this.#lastOffset = lastOffset;
    this.#newest = new OffsetMap(mapBytes);
    this.#aborted = new AbortedRanges(transactions?.aborted ?? new Float64Array(0));
    this.#transactions = transactions;
  }

  /** The first pass: records the newest offset of each key, until the map is full. See {@link Cleaning.note}. */
  note(batches: Uint8Array): OffsetMapResult {
    let unreadable = 0;
    for (const batch of splitBatches(batches)) {
      const header = this.#headerOf(batch);
      if (header.isControl || this.#isAborted(header)) continue;
      const fits = readable(() => this.#noteKeys(batch, header));
      if (fits === undefined) unreadable++;
      if (fits === false) return { full: true, unreadable };
    }
    return { full: false, unreadable };
  }

  /** The second pass: returns the batches without their superseded and aborted records. See {@link Cleaning.clean}. */
  clean(batches: Uint8Array): Uint8Array {
    const left: Uint8Array[] = [];
    let changed = false;
    for (const batch of splitBatches(batches)) {
      const kept = this.#cleaned(batch);
      if (kept !== undefined) left.push(kept);
      changed ||= kept !== batch;
    }
    return changed ? concat(left) : batches;
  }

  /** Returns false if the map is full. */
  #noteKeys(batch: Uint8Array, header: BatchHeader): boolean {
    for (const records of decodeInParts(batch, { ...this.#options, skipsHeaders: true }, header))
      for (const { key, offset } of records) if (key !== null && !this.#newest.put(key, offset)) return false;
    return true;
  }

  #cleaned(batch: Uint8Array): Uint8Array | undefined {
    const header = this.#headerOf(batch);
    const isLast = header.baseOffset + header.lastOffsetDelta === this.#lastOffset;
    if (header.isControl) {
      const hasRecords = this.#awaitingMarker.delete(header.producerId);
      return hasRecords || isLast || !this.#hasExpired(header) ? batch : undefined;
    }
    if (this.#isAborted(header)) return undefined;
    const cleaned = readable(() => ({ batch: cleanBatch(batch, this.#isKept, this.#options) }));
    // A mirror's last batch may have no record at its last offset, because its source was compacted.
    const left = cleaned?.batch ?? (cleaned === undefined || isLast ? batch : undefined);
    if (left !== undefined && header.isTransactional) this.#awaitingMarker.add(header.producerId);
    return left;
  }

  #hasExpired({ baseOffset, maxTimestamp }: BatchHeader): boolean {
    const { markerFloor = 0, oldMarkers } = this.#transactions ?? {};
    const isOld = oldMarkers !== undefined && baseOffset < oldMarkers.offset && maxTimestamp < oldMarkers.timeMs;
    return isOld || baseOffset < markerFloor;
  }

  #isAborted({ isTransactional, producerId, baseOffset }: BatchHeader): boolean {
    return isTransactional && this.#aborted.has(producerId, baseOffset);
  }

  /** Whether compaction keeps the record. A record without a key predates compaction of the topic, and nothing can replace it. */
  readonly #isKept = ({ key, value, offset }: Record): boolean => {
    if (key === null) return true;
    if (offset === this.#lastOffset) return true;
    const newest = this.#newest.get(key);
    if (newest !== undefined && newest > offset) return false;
    return value !== null || offset >= this.#tombstoneFloor;
  };

  /** Reads the header and verifies the batch's checksum. */
  #headerOf(batch: Uint8Array): BatchHeader {
    const header = readBatchHeader(batch);
    checkCrc(batch, header, this.#codecs.crc32c);
    return header;
  }

  get #options() {
    return { ...this.#codecs, maxBytes: MAX_DECOMPRESSED_BYTES };
  }
}

/**
 * Runs `read`, and returns undefined if it cannot decode the records. The batch's checksum has been verified, so the cause is how the
 * producer built it, and not damaged storage.
 */
function readable<T>(read: () => T): T | undefined {
  try {
    return read();
  } catch (error) {
    if (error instanceof FlotillaError) return undefined;
    throw error;
  }
}

/** Runs the work in the caller's thread, for simulations and tests. */
export function inlineCompute(codecs: Codecs): Compute {
  return {
    beginCleaning: (options) => {
      const cleaning = new BatchCleaner(codecs, options);
      return {
        note: async (batches) => cleaning.note(batches),
        clean: async (batches) => cleaning.clean(batches),
        end: () => {},
      } satisfies Cleaning;
    },
    inspect: async (batch, options) => inspectBatch(batch, readBatchHeader(batch), codecs, options),
    decompress: async (batch) => payloadOf(batch, readBatchHeader(batch), { ...codecs, maxBytes: MAX_DECOMPRESSED_BYTES }),
    close: async () => {},
  };
}
