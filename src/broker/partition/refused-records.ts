/** INVALID_RECORD that knows which records of a batch are at fault. None of the batch is appended. */
import { FlotillaError } from '../../base/errors.ts';

export class RefusedRecordsError extends FlotillaError {
  /** Their places in the batch, from 0 on. */
  readonly records: readonly number[];
  /** One for each of them. Absent: the message holds for all. */
  readonly reasons: readonly string[] | undefined;
  constructor(message: string, records: readonly number[], reasons?: readonly string[]) {
    super('INVALID_RECORD', message);
    this.records = records;
    this.reasons = reasons;
  }
}
