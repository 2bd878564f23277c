/** Reads the rows of a stream or a table. */

import type { Extent } from '../../../admin/scans.ts';
import type { Windowed } from '../../../streams/state/keys.ts';
import { firstColumnOf } from '../../catalog/source.ts';
import { ScanBounds } from '../../relational/scan-bounds.ts';
import type { ScanStep } from '../../relational/steps.ts';
import type { Row, Value } from '../../types.ts';
import type { PartitionRecords, StoredRow, StoredTable } from '../data.ts';
import { type Batches, costOf, drive, type Execution, type Operator, type Work } from './execution.ts';
import { TableFold } from './fold.ts';
import { RecordReader } from './records.ts';

/** How many keys are looked up at once. */
const PARALLEL_LOOKUPS = 32;

export async function* scan(step: ScanStep, run: Execution): Batches {
  const bounds = new ScanBounds(step, run.quietRuntime);
  // The state store cannot be used if the query reads ROWPARTITION or ROWOFFSET (columns 1 and 2), which only records have.
  const needsRecords = step.source.kind === 'STREAM' || step.isLocating || step.needed.includes(1) || step.needed.includes(2);
  const table = needsRecords ? undefined : run.data.stored(step.source);
  if (table !== undefined) return yield* drive(readStoredRows(table, bounds, run.signal), new StoredScan(step, run), run);
  const records = await RecordReader.open(step, run);
  // Reads the table's whole topic without bounds, because any later record may replace a matching row.
  if (step.source.kind === 'TABLE') return yield* drive(records.read({}), new TableFold(step, records, run), run);
  const stream = new StreamScan(step, bounds, records, run);
  if (!stream.isEmpty) yield* drive(records.read(stream.extent), stream, run);
}

/** Decodes a stream's records, and passes on the rows that meet the conditions. Records outside the bounds are not decoded. */
class StreamScan implements Operator<PartitionRecords> {
  readonly cost: number;
  readonly extent: Extent;
  readonly #times: { readonly from: number; readonly to: number };
  readonly #partitions: ReadonlySet<number> | undefined;
  readonly #records: RecordReader;
  readonly #test: (row: Row) => boolean;

  constructor({ conditions }: ScanStep, bounds: ScanBounds, records: RecordReader, run: Execution) {
    this.cost = costOf(conditions);
    this.extent = bounds.extent();
    const { from, to } = bounds.times();
    // A lower time bound of 0 is treated as no bound. Otherwise records without a timestamp, which have a negative one, would be skipped
    // silently instead of being counted as failures.
    this.#times = { from: from || Number.NEGATIVE_INFINITY, to: to === Number.MAX_SAFE_INTEGER ? Number.POSITIVE_INFINITY : to };
    this.#partitions = this.extent.partitions && new Set(this.extent.partitions);
    this.#records = records;
    this.#test = run.testOf(conditions);
  }

  get isEmpty(): boolean {
    const { partitions, fromOffset = 0, toOffset = Number.POSITIVE_INFINITY } = this.extent;
    return partitions?.length === 0 || fromOffset >= toOffset || this.#times.from > this.#times.to;
  }

  *take({ partition, records }: PartitionRecords): Work {
    if (this.#partitions?.has(partition) === false) return;
    const { fromOffset = 0, toOffset = Number.POSITIVE_INFINITY } = this.extent;
    const { from, to } = this.#times;
    for (const record of records) {
      const { offset, timestamp } = record;
      const isWanted = offset >= fromOffset && offset < toOffset && timestamp >= from && timestamp <= to && record.value !== null;
      const row = isWanted ? this.#records.decode(record, partition)?.row : undefined;
      yield row && this.#test(row) ? row : undefined;
    }
  }
}

async function* readStoredRows(table: StoredTable, bounds: ScanBounds, signal: AbortSignal): AsyncIterable<readonly StoredRow[]> {
  const keys = bounds.keys();
  const span = bounds.windows();
  if (span !== undefined && span.from > span.to) return;
  if (keys === undefined) {
    const range = bounds.range();
    if (range.from === undefined || range.to === undefined || range.from <= range.to) yield* table.scan(range, signal);
    return;
  }
  for (let at = 0; at < keys.length; at += PARALLEL_LOOKUPS)
    yield* await Promise.all(keys.slice(at, at + PARALLEL_LOOKUPS).map((key) => table.get(key, span, signal)));
}

/** Converts the rows of a state store to the scan's layout, and passes on those that meet the conditions. */
class StoredScan implements Operator<readonly StoredRow[]> {
  readonly cost: number;
  readonly #step: ScanStep;
  readonly #test: (row: Row) => boolean;

  constructor(step: ScanStep, run: Execution) {
    this.cost = costOf(step.conditions) + step.needed.length;
    this.#step = step;
    this.#test = run.testOf(step.conditions);
  }

  *take(rows: readonly StoredRow[]): Work {
    const { source, width, needed } = this.#step;
    const first = firstColumnOf(source);
    const empty: Row = new Array(width).fill(null);
    for (const stored of rows) {
      const row = empty.slice();
      row[0] = stored.timestamp;
      if (source.window !== undefined) {
        const { start, end } = stored.key as Windowed<Value>;
        row[first - 2] = start;
        row[first - 1] = end;
      }
      for (const place of needed) if (place >= first) row[place] = stored.row[place - first] ?? null;
      yield this.#test(row) ? row : undefined;
    }
  }
}
