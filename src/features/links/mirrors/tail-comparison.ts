/** Compares the last records of a mirror with its source's. history.ts sends the fetches, so that many mirrors can share one. */
import type { Partition } from '../../../broker/partition/partition.ts';
import type { BatchRules } from './batches.ts';
import type { FetchSize } from './fetch-size.ts';
import type { MirrorLog } from './mirror-log.ts';
import { type BatchRange, diffRanges, parseRange, readLocalRange } from './record-diff.ts';
import type { FetchedPartition } from './source.ts';

/** The tail is this many batches with records, or fewer once they have TAIL_BYTES. Markers and empty batches do not count. */
const TAIL_BATCHES = 4;
const TAIL_BYTES = 32 << 10;
/** The most reads of the mirror's log that look for the start of its tail. */
const MAX_TAIL_READS = 32;
/** The size of each fetch but the first, which asks for just the tail. */
const FETCH_BYTES = 64 << 10;
const LOCAL_READ_BYTES = 1 << 20;
/** How much further each window reaches back from the mirror's end than the one before. */
const WIDENING_FACTOR = 8;
/** Once a window has a match, it is read to its end only if that takes no more than this many fetches. */
const MAX_WINDOW_FETCHES = 8;
/** After this many empty answers, Kafka is taken to have no batch at all from the offset to its end, as compaction can cause. */
export const EMPTY_ANSWERS_OF_A_GAP = 5;

/**
 * - `same`: the source has the mirror's last records.
 * - `different`: it has another record at `offset`, or none although it is not compacted.
 * - `inconclusive`: retention or compaction has removed the last records, and no earlier record was found to differ.
 * - `uncommitted`: its log is long enough, but its leader serves records only below `offset` so far.
 */
export type TailVerdict =
  { readonly kind: 'same' | 'inconclusive' } | { readonly kind: 'different' | 'uncommitted'; readonly offset: number };

/** The parts of a mirror that a comparison reads. */
interface ComparedMirror {
  readonly partition: Partition;
  readonly log: MirrorLog;
  readonly fetchSize: FetchSize;
  readonly isSourceFlotilla: boolean;
}

/** A range of offsets, and the progress of its comparison. */
interface ComparedWindow {
  readonly from: number;
  readonly until: number;
  fetches: number;
  hasMatch: boolean;
}

/**
 * One comparison of a mirror's log with that of one leader of the source. The mirror must not copy meanwhile.
 *
 * It first compares the tail. If compaction has left no record there that both sides have, it compares ever larger windows before the
 * tail, until one has such a record or the start of either log is reached. Each method returns the verdict, or undefined if the comparison
 * needs a fetch at {@link offset}.
 */
export class TailComparison {
  /** The offset and the size of the next fetch. */
  offset: number;
  maxBytes = FETCH_BYTES;
  /** The source's log start offset, once it has answered. */
  sourceStart: number | undefined;
  readonly #mirror: ComparedMirror;
  readonly #rules: BatchRules;
  readonly #isCompacted: () => Promise<boolean>;
  readonly #end: number;
  /** The offsets that are being compared. The first window ends at the mirror's end, and each later one where the previous began. */
  #window: ComparedWindow | undefined;
  /** Set if the source's high watermark is below the mirror's end. A fetch at that end then shows whether its log is shorter too. */
  #isProbingEnd = false;

  /** `isCompacted` says whether the source's topic is compacted. It is called only if the source lacks a record. */
  constructor(mirror: ComparedMirror, rules: BatchRules, isCompacted: () => Promise<boolean>) {
    this.#mirror = mirror;
    this.#rules = rules;
    this.#isCompacted = isCompacted;
    this.#end = mirror.log.endOffset;
    this.offset = this.#end;
  }

  /** The lowest offset that both sides may have. */
  get #floor(): number {
    return Math.max(this.#mirror.log.startOffset, this.sourceStart ?? 0);
  }

  /** Finds the mirror's tail, unless it has done so before. @throws The errors of Partition.read. */
  async prepare(): Promise<TailVerdict | undefined> {
    if (this.#window !== undefined) return undefined;
    if (this.#floor >= this.#end) return { kind: 'inconclusive' };
    let from = this.#end;
    let batches = 0;
    let bytes = 0;
    let step = 1;
    for (let reads = 0; reads < MAX_TAIL_READS && from > this.#floor; reads++) {
      if (batches >= TAIL_BATCHES || (batches > 0 && bytes >= TAIL_BYTES)) break;
      const probe = Math.max(this.#floor, from - step);
      const [batch] = (await readLocalRange(this.#mirror.partition, probe, 1, 'read_uncommitted')).batches;
      // A read in a gap returns the batch after the gap, so the steps grow until one gets past it.
      const isInGap = batch === undefined || batch.header.baseOffset >= from;
      step = isInGap ? step * 4 : 1;
      from = isInGap ? probe : Math.max(this.#floor, batch.header.baseOffset);
      if (isInGap || batch.bytes === undefined) continue;
      bytes += batch.bytes.length;
      if (!batch.header.isControl) batches++;
    }
    this.#beginWindow(from, this.#end);
    this.maxBytes = bytes || FETCH_BYTES;
    return undefined;
  }

  /** Compares the response to a fetch at {@link offset}. @throws The errors of Partition.read, parseSourceBatches and LinkSource. */
  async take({ records, logStartOffset, highWatermark }: FetchedPartition): Promise<TailVerdict | undefined> {
    if (this.#isProbingEnd) return { kind: 'uncommitted', offset: Math.min(highWatermark, this.#end) };
    if (logStartOffset > this.offset) return this.skipTo(logStartOffset);
    const window = this.#window as ComparedWindow;
    this.sourceStart = Math.max(0, logStartOffset);
    this.maxBytes = FETCH_BYTES;
    const source = parseRange(records, window.until, this.#rules) ?? this.#gapUpTo(Math.min(highWatermark, window.until));
    const differsAt = source && (await this.#compare(source, window));
    if (differsAt !== undefined) return { kind: 'different', offset: differsAt };
    const isDone = this.offset >= window.until || (window.hasMatch && window.fetches >= MAX_WINDOW_FETCHES);
    if (highWatermark < this.#end && (isDone || this.offset >= highWatermark)) {
      this.#isProbingEnd = true;
      this.offset = this.#end;
      return undefined;
    }
    return isDone ? this.#endWindow() : undefined;
  }

  /** Continues at the source's start, because the source has deleted the records at {@link offset}. */
  skipTo(sourceStart: number): TailVerdict | undefined {
    this.sourceStart = sourceStart;
    this.offset = sourceStart;
    return sourceStart >= (this.#window?.until ?? 0) ? this.#endWindow() : undefined;
  }

  /** Returns an empty range up to the offset, once enough empty answers have shown that compaction has left no batch there. */
  #gapUpTo(nextOffset: number): BatchRange | undefined {
    const { partition, fetchSize, isSourceFlotilla } = this.#mirror;
    // Kafka does not tier compacted topics, and a Flotilla answers with an empty batch for a gap.
    const isGap = partition.compaction.compacts && !isSourceFlotilla && fetchSize.misses >= EMPTY_ANSWERS_OF_A_GAP;
    return isGap ? { batches: [], nextOffset } : undefined;
  }

  /** Compares the source's batches with the mirror's, and advances {@link offset}. Returns the offset of a difference. */
  async #compare(source: BatchRange, window: ComparedWindow): Promise<number | undefined> {
    const isTail = window.until === this.#end;
    // Before the tail, only the records that both sides have matter. The source's gaps can be large, so they are not read here.
    const firstOffset = isTail ? this.offset : (source.batches[0]?.header.baseOffset ?? source.nextOffset);
    const from = Math.max(this.offset, firstOffset, this.#floor);
    window.fetches++;
    if (from >= source.nextOffset) {
      this.offset = from;
      return undefined;
    }
    const here = await readLocalRange(this.#mirror.partition, from, LOCAL_READ_BYTES, 'read_uncommitted');
    const { hasMatch, conflictAt, onlyHere } = diffRanges(here, source, from, this.#rules);
    this.offset = Math.min(here.nextOffset, source.nextOffset);
    window.hasMatch ||= hasMatch;
    if (conflictAt !== undefined) return conflictAt;
    return isTail && onlyHere.length > 0 && !(await this.#isCompacted()) ? onlyHere[0]?.offset : undefined;
  }

  #endWindow(): TailVerdict | undefined {
    const { from, until, hasMatch } = this.#window as ComparedWindow;
    if (hasMatch) return { kind: until === this.#end ? 'same' : 'inconclusive' };
    if (from <= this.#floor) return { kind: 'inconclusive' };
    this.#beginWindow(Math.max(this.#floor, this.#end - (this.#end - from) * WIDENING_FACTOR), from);
    return undefined;
  }

  #beginWindow(from: number, until: number): void {
    this.#window = { from, until, fetches: 0, hasMatch: false };
    this.offset = from;
  }
}
