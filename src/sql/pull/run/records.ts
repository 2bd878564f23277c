/** Reads and decodes the records of a scan's topic. */

import type { Extent } from '../../../admin/scans.ts';
import { Cost } from '../../../base/budget.ts';
import type { SourceRecord } from '../../../streams/topology/node.ts';
import { RowError } from '../../errors.ts';
import { isDroppedTime } from '../../execution/error-policy.ts';
import { type DecodedRecord, RowDecoder, recordText, TimestampError } from '../../execution/records.ts';
import { queryFailed } from '../../ksql/topology/context.ts';
import type { ScanStep } from '../../relational/steps.ts';
import { THROW_ON_BAD_TIME } from '../../statements/settings.ts';
import type { Row } from '../../types.ts';
import type { PartitionRecords } from '../data.ts';
import { BYTES_PER_COST, type Execution } from './execution.ts';
import { withOwnTexts } from './string-copies.ts';

/**
 * A decoded string may be a slice that keeps the record's whole text alive. For records up to this size, the estimated size of the row
 * roughly covers that text. The strings of larger records are copied.
 */
const SHORT_RECORD_BYTES = 256;

export class RecordReader {
  /** True if {@link decode} leaves a record's `misfit` to its caller, because a table's next record may replace it. */
  readonly defersFailures: boolean;
  readonly #decoder: RowDecoder;
  readonly #run: Execution;
  #batch: PartitionRecords | undefined;

  static async open({ source, needed, width }: ScanStep, run: Execution): Promise<RecordReader> {
    const defersFailures = source.kind === 'TABLE' && !run.skipsFailures;
    const options = { dialect: run.dialect, listener: run.notes.listenerOf(source), defersFailures };
    const reader = new RecordReader(await RowDecoder.open(source, needed, run.registry, run.signal, options), run, defersFailures);
    run.recordFinders.push((row) => (row.length === width ? reader.#findRecordOf(row) : undefined));
    return reader;
  }

  private constructor(decoder: RowDecoder, run: Execution, defersFailures: boolean) {
    this.defersFailures = defersFailures;
    this.#decoder = decoder;
    this.#run = run;
  }

  /** Gives each batch once its schemas are loaded. */
  async *read(extent: Extent): AsyncIterable<PartitionRecords> {
    const { data, signal } = this.#run;
    try {
      for await (const batch of data.records(this.#decoder.source.topic, extent, signal)) {
        await this.#decoder.load?.(batch.records, signal);
        this.#batch = batch;
        yield batch;
      }
    } finally {
      this.#batch = undefined;
    }
  }

  /** Decodes a record into a row. If it cannot be read, reports the failure and returns undefined. */
  decode(record: SourceRecord, partition: number): DecodedRecord | undefined {
    const bytes = (record.key?.length ?? 0) + (record.value?.length ?? 0) + record.headers.length * Cost.value;
    this.#run.spend(bytes / BYTES_PER_COST);
    try {
      const decoded = this.#decoder.decode(record, partition);
      if ((record.value?.length ?? 0) > SHORT_RECORD_BYTES) withOwnTexts(decoded.row);
      if (decoded.misfit === undefined) return decoded;
      this.#run.data.unreadable?.(this.#decoder.source.topic, partition, record, decoded.misfit);
      if (!this.defersFailures) this.#run.runtime.report(decoded.misfit);
      return decoded;
    } catch (error) {
      if (!(error instanceof RowError)) throw error;
      if (error instanceof TimestampError && this.#run.runtime.settings[THROW_ON_BAD_TIME] === 'true')
        throw queryFailed(`${this.#describe(record, partition)} has no valid time`, error);
      this.reportUnreadable(record, partition, error);
      return undefined;
    }
  }

  /** Reports a record as a failed row, and adds it to the processing log. */
  reportUnreadable(record: SourceRecord, partition: number, error: Error): void {
    this.#run.data.unreadable?.(this.#decoder.source.topic, partition, record, error);
    const failure = new RowError(`${this.#describe(record, partition)} cannot be read: ${error.message}`);
    if (isDroppedTime(error, this.#run.runtime.settings)) this.#run.countSkipped(failure);
    else this.#run.runtime.report(failure);
  }

  /** Names the record of the current batch whose ROWPARTITION and ROWOFFSET the row has. */
  #findRecordOf([, partition, offset]: Row): string | undefined {
    const batch = this.#batch;
    if (batch === undefined || batch.partition !== partition) return undefined;
    const record = batch.records.find((each) => each.offset === offset);
    return record && this.#describe(record, batch.partition);
  }

  #describe({ offset }: SourceRecord, partition: number): string {
    return recordText(this.#decoder.source, partition, offset);
  }
}
