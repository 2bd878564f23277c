/**
 * Finds out whether a compacted mirror has missed a tombstone, by reading the source's partition once more.
 *
 * Compaction removes a record only if its key has a later record, and removes a tombstone only after the earlier records of its key. So
 * if the source lacks a record that is the last of its key in the mirror, the mirror has missed the tombstone that replaced it. The same
 * is true if the source has a tombstone that the mirror lacks, after the mirror's last record of that key.
 */
import { throwIfAborted } from '../../../base/abort.ts';
import { FlotillaError } from '../../../base/errors.ts';
import { pause } from '../../../base/pause.ts';
import type { MirrorContext } from './context.ts';
import { decodeRecords, type LogRecord } from './log-records.ts';
import type { Mirror } from './mirror.ts';
import { type BatchRange, diffRanges, parseRange, readLocalRange } from './record-diff.ts';
import type { FetchedPartition } from './source.ts';
import { EMPTY_ANSWERS_OF_A_GAP } from './tail-comparison.ts';

/** The size of each read of the mirror's log. Its records are decoded on the event loop. */
const READ_BYTES = 256 << 10;
/** The most memory for suspect keys. When it is used up, they are settled, and the comparison then continues. */
const MAX_SUSPECT_BYTES = 32 << 20;
const SUSPECT_OVERHEAD_BYTES = 100;
const MAX_EMPTY_ANSWERS = 100;
/** How long the audit waits for the mirror to reach an offset, with all transactions before it ended. */
const STABLE_WITHIN_MS = 60_000;
const POLL_MS = 50;

/** What an audit needs besides its mirror. */
export interface AuditOptions {
  /** Fetches the source's partition from an offset on. */
  readonly fetch: (offset: number) => Promise<FetchedPartition>;
  readonly signal: AbortSignal;
}

/** One search of a mirror for missed tombstones. The mirror continues to copy meanwhile. */
export class TombstoneAudit {
  readonly #context: MirrorContext;
  readonly #mirror: Mirror;
  readonly #options: AuditOptions;
  /** For each suspect key in hex, the offset up to which the source has no value for it. */
  readonly #suspects = new Map<string, number>();
  #suspectBytes = 0;
  #sourceEnd = 0;

  constructor(context: MirrorContext, mirror: Mirror, options: AuditOptions) {
    this.#context = context;
    this.#mirror = mirror;
    this.#options = options;
  }

  /**
   * Returns the offset of a record whose key the source has deleted, or undefined if the mirror has none. Records below the start of either
   * log are not compared.
   * @throws The errors of LinkSource, Partition.read and parseSourceBatches.
   */
  async findDeletedRecord(): Promise<number | undefined> {
    const mirror = this.#mirror;
    const until = mirror.log.endOffset;
    await this.#awaitStable(until);
    for (let offset = 0; ;) {
      offset = Math.max(offset, mirror.log.startOffset, mirror.sourceStart);
      if (offset >= until) return this.#settleSuspects();
      offset = await this.#collectSuspects(offset, until);
      const deletedAt = this.#suspectBytes > MAX_SUSPECT_BYTES ? await this.#settleSuspects() : undefined;
      if (deletedAt !== undefined) return deletedAt;
    }
  }

  /** Compares the records of one fetch, and returns the offset at which to continue. */
  async #collectSuspects(from: number, until: number): Promise<number> {
    const source = await this.#fetchRange(from, until);
    let offset = from;
    while (offset < source.nextOffset) {
      const here = await this.#read(offset);
      const { onlyHere, onlyAtSource } = diffRanges(here, source, offset, this.#context);
      for (const record of onlyHere) if (record.value !== null && !here.isAborted(record.batch)) this.#suspect(record);
      for (const record of onlyAtSource) if (record.value === null) this.#suspect(record);
      offset = Math.min(here.nextOffset, source.nextOffset);
      if (this.#suspectBytes > MAX_SUSPECT_BYTES) break;
    }
    return offset;
  }

  #suspect({ key, offset, batch }: LogRecord): void {
    if (key === null || batch.isControl) return;
    const text = key.toHex();
    const known = this.#suspects.get(text);
    if (known === undefined) this.#suspectBytes += text.length + SUSPECT_OVERHEAD_BYTES;
    this.#suspects.set(text, Math.max(offset, known ?? 0));
  }

  /** Reads the mirror's log to find the last record of each suspect key, and forgets the suspects. Returns the offset of a deleted one. */
  async #settleSuspects(): Promise<number | undefined> {
    if (this.#suspects.size === 0) return undefined;
    // The record that has replaced a suspect at the source may not have been copied yet.
    const until = this.#sourceEnd;
    await this.#awaitStable(until);
    const stale = new Map<string, number>();
    for (let offset = 0; offset < until;) {
      const { records, nextOffset } = await this.#readCommitted(offset);
      for (const { key, value, offset: recordOffset } of records) {
        const text = key === null ? undefined : key.toHex();
        if (text === undefined || !this.#suspects.has(text)) continue;
        if (value !== null && recordOffset <= (this.#suspects.get(text) as number)) stale.set(text, recordOffset);
        else stale.delete(text);
      }
      offset = nextOffset;
    }
    this.#suspects.clear();
    this.#suspectBytes = 0;
    // This cluster's cleaner may have removed a record and its tombstone during the scan, so only a record that is still there counts.
    for (const offset of stale.values()) {
      const { records } = await this.#readCommitted(offset, 1);
      if (records.some((record) => record.offset === offset)) return offset;
    }
    return undefined;
  }

  async #fetchRange(from: number, until: number): Promise<BatchRange> {
    const { fetch, signal } = this.#options;
    for (let empties = 1; empties <= MAX_EMPTY_ANSWERS; empties++) {
      const { records, error, highWatermark } = await fetch(from);
      if (error !== undefined) throw error;
      this.#sourceEnd = Math.max(until, highWatermark);
      const range = parseRange(records, until, this.#context);
      if (range !== undefined && range.nextOffset > from) return range;
      const isGap = empties >= EMPTY_ANSWERS_OF_A_GAP && highWatermark >= until && !this.#mirror.isSourceFlotilla;
      if (isGap) return { batches: [], nextOffset: until };
      await pause(this.#context.environment, POLL_MS, signal);
    }
    throw new FlotillaError('LINK_SOURCE_FAILED', `The source answers without its records from offset ${from} on.`);
  }

  async #readCommitted(from: number, maxBytes = READ_BYTES): Promise<{ readonly records: LogRecord[]; readonly nextOffset: number }> {
    const { batches, nextOffset, isAborted } = await this.#read(from, maxBytes);
    const committed = batches.filter(({ header }) => !header.isControl && !isAborted(header));
    return { records: committed.flatMap((batch) => decodeRecords(batch, this.#context.compression)), nextOffset };
  }

  /** Reads the mirror's log. It yields to the event loop first, because a read from memory would not. */
  async #read(from: number, maxBytes = READ_BYTES) {
    await new Promise<void>((resolve) => this.#context.environment.nextTurn(resolve));
    this.#checkWanted();
    const { partition } = this.#mirror;
    return readLocalRange(partition, Math.max(from, partition.logStartOffset), maxBytes, 'read_committed');
  }

  async #awaitStable(offset: number): Promise<void> {
    const { environment } = this.#context;
    const deadlineMs = environment.monotonicMs() + STABLE_WITHIN_MS;
    while (this.#mirror.partition.readableTo('read_committed') < offset) {
      this.#checkWanted();
      if (environment.monotonicMs() > deadlineMs)
        throw new FlotillaError('REQUEST_TIMED_OUT', `The mirror has not reached offset ${offset}, or has an open transaction before it.`);
      await pause(environment, POLL_MS, this.#options.signal);
    }
  }

  #checkWanted(): void {
    throwIfAborted(this.#options.signal);
    if (!this.#mirror.isPulling) throw new FlotillaError('ABORTED', 'The mirror no longer copies on this broker.');
  }
}
