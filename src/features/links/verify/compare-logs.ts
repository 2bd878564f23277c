/** Compares the records of a mirror partition with those of its source, all of them or samples. */
import type { RecordDifference } from '../../../contracts/link-verification.ts';
import type { AlignedItem, OffsetRange } from './align.ts';
import { findUnexplained, type MissingRecord } from './compaction.ts';
import type { LogPair } from './log-pair.ts';
import type { Side } from './log-window.ts';
import type { PartitionProgress } from './protocol.ts';
import { describeChange, describeRecord } from './records.ts';
import { otherSide, Suspects } from './suspects.ts';

/** The most suspects in one pass, which take about 25 MB. A partition with more is compared in several passes. */
const MAX_SUSPECTS = 100_000;
/** The bytes of both logs together that one sample reads, and that the search for its suspects may read. */
const SAMPLE_BYTES = 256 << 10;
const SAMPLE_SEARCH_BYTES = 1 << 20;
/** The number of samples between the first and the last. */
const INNER_SAMPLES = 3;

/** The logs of one partition, and what their cleaners may do. */
export interface Comparison {
  readonly logs: LogPair;
  readonly compacts: Readonly<Record<Side, boolean>>;
  /** Is updated as the comparison advances. */
  readonly progress: Pick<PartitionProgress, 'position' | 'settledOffset' | 'records'>;
  /** Default: {@link MAX_SUSPECTS}. */
  readonly maxSuspects?: number;
}

/** The result of a comparison. */
export interface ComparisonResult {
  readonly difference: RecordDifference | MissingRecord | undefined;
  /** False if some records were skipped, or could not be judged within the limits of a sample. */
  readonly isComplete: boolean;
}

/** Compares all records in the range, up to the first difference. @throws The errors of the reads. */
export async function compareAll(comparison: Comparison, range: OffsetRange): Promise<ComparisonResult> {
  const { logs, progress } = comparison;
  for (let from = range.from; from < range.to; from = progress.settledOffset) {
    const pass = new Pass(comparison, progress);
    const reached = await logs.walk({ from, to: range.to }, (item) => pass.visit(item));
    const difference = await pass.firstDifference({ from: reached, to: range.to });
    if (difference !== undefined) return { difference, isComplete: false };
    pass.settle(reached);
  }
  return { difference: undefined, isComplete: true };
}

/**
 * Compares the first and the last records of the range, and a few places between. The work does not depend on the size of the range. A
 * short range is compared completely.
 * @throws The errors of the reads.
 */
export async function compareSamples(comparison: Comparison, range: OffsetRange): Promise<ComparisonResult> {
  const { logs, progress } = comparison;
  const sampled = { settledOffset: range.from, records: 0 };
  let isComplete = true;
  const compareFrom = async (wanted: number): Promise<RecordDifference | undefined> => {
    const from = Math.max(wanted, sampled.settledOffset);
    if (from >= range.to) return undefined;
    isComplete &&= from === sampled.settledOffset;
    const pass = new Pass(comparison, sampled);
    logs.limitBytes(SAMPLE_BYTES);
    const reached = await logs.walk({ from, to: range.to }, (item) => pass.visit(item));
    logs.limitBytes(SAMPLE_SEARCH_BYTES);
    const difference = await pass.firstDifference({ from: reached, to: range.to });
    isComplete &&= !logs.isExhausted;
    if (difference === undefined) pass.settle(reached);
    return difference;
  };
  let difference = await compareFrom(range.from);
  for (const from of laterSamples(range, sampled.settledOffset - range.from)) difference ??= await compareFrom(from);
  progress.records = sampled.records;
  return { difference, isComplete };
}

/** Returns the first offsets of the samples after the first, which covered `width` offsets. The very last offset is always among them. */
function laterSamples({ from, to }: OffsetRange, width: number): number[] {
  const inner = Array.from({ length: INNER_SAMPLES }, (_, at) => from + Math.floor(((to - from) * (at + 1)) / (INNER_SAMPLES + 1)));
  return [...inner, to - width, to - 1].sort((a, b) => a - b);
}

/** One walk over both logs. It ends at a certain difference, or when it holds as many suspects as it may. */
class Pass {
  readonly #comparison: Comparison;
  readonly #settled: Pick<PartitionProgress, 'settledOffset' | 'records'>;
  readonly #suspects = new Suspects();
  #difference: RecordDifference | undefined;
  /** The records that agree, and that are not yet counted in `#settled`. */
  #records = 0;

  constructor(comparison: Comparison, settled: Pick<PartitionProgress, 'settledOffset' | 'records'>) {
    this.#comparison = comparison;
    this.#settled = settled;
  }

  /** Compares the next item. Returns false, and leaves the item out, if the pass ends here. */
  visit(item: AlignedItem): boolean {
    const { progress, maxSuspects = MAX_SUSPECTS } = this.#comparison;
    progress.position = Math.max(progress.position, item.offset);
    if (this.#suspects.size === 0) this.settle(item.offset);
    if (this.#suspects.size >= maxSuspects) return false;
    if (item.shared !== undefined) this.#visitShared(item.shared);
    else this.#visitRecords(item);
    return this.#difference === undefined;
  }

  /** Records that everything below the offset agrees. */
  settle(offset: number): void {
    this.#settled.settledOffset = offset;
    this.#settled.records += this.#records;
    this.#records = 0;
  }

  /** Judges the suspects, which all precede a difference that ended the pass. @throws The errors of the reads. */
  async firstDifference(rest: OffsetRange): Promise<RecordDifference | undefined> {
    const unexplained = this.#suspects.size === 0 ? undefined : await findUnexplained(this.#comparison.logs, this.#suspects, rest);
    return unexplained ?? this.#difference;
  }

  #visitShared(batch: NonNullable<AlignedItem['shared']>): void {
    const { logs, compacts } = this.#comparison;
    const { header } = batch;
    if (!header.isControl) this.#records += header.recordCount;
    if (!compacts.source && !compacts.mirror) return;
    if (!header.isTransactional && !this.#suspects.hasUnexplained) return;
    for (const record of logs.decode(batch)) this.#suspects.noteAligned(record, record);
  }

  #visitRecords({ offset, source, mirror }: Extract<AlignedItem, { shared?: undefined }>): void {
    const record = source ?? mirror;
    if (record === undefined) return;
    if (source !== undefined && mirror !== undefined) {
      const change = describeChange(source, mirror);
      if (change !== undefined) this.#difference = { offset, source: describeRecord(source), mirror: change };
      else if (!record.batch.isControl) this.#records++;
    } else {
      const holder = source === undefined ? 'mirror' : 'source';
      if (this.#comparison.compacts[otherSide(holder)]) this.#suspects.add(record, holder);
      else this.#difference = { offset, source: describeRecord(source), mirror: describeRecord(mirror) };
    }
    this.#suspects.noteAligned(source, mirror);
  }
}
