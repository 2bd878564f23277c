/** Reads the columns of a row of the outbox table. */
import { quoted } from '../../../base/format-value.ts';
import { type Data, LOGICAL, type Schema, type Struct } from '../../api/record.ts';
import { harmless, invalidRecord } from '../../api/safe-cause.ts';
import { findField, kindOf, own, requiredField, structOf } from '../structs.ts';

/** How many of each timestamp type's units make a millisecond. */
const UNITS = new Map<string | undefined, bigint>([
  [LOGICAL.timestamp, 1n],
  ['io.debezium.time.Timestamp', 1n],
  ['io.debezium.time.MicroTimestamp', 1_000n],
  ['io.debezium.time.NanoTimestamp', 1_000_000n],
]);
const ISO_TIMESTAMP = /^\d{4}-\d\d-\d\dT[\d:.]+(?:Z|[+-]\d\d:\d\d)$/;

/**
 * A row of the outbox table. Its methods take a column's name, and the configuration key that names the column, for error messages. They
 * throw a `DataError` if the column is missing or has the wrong type.
 */
export class OutboxRow {
  readonly schema: Schema | undefined;
  readonly #struct: Struct;

  constructor(row: Data) {
    this.schema = row.schema;
    this.#struct = structOf(row, "change event's row");
  }

  has(name: string): boolean {
    return this.schema === undefined ? Object.hasOwn(this.#struct, name) : findField(this.schema, name) !== undefined;
  }

  /** Returns a column's value and schema. A null stays null, even if the column has a default. */
  column(name: string, key: string): Data {
    if (this.schema === undefined && !this.has(name))
      throw invalidRecord`The row has no field ${quoted(name)}. Correct \`${harmless(key)}\`, or choose the outbox table with a predicate.`;
    return { schema: this.schema && requiredField(this.schema, name, 'row', key).schema, value: own(this.#struct, name) };
  }

  text(name: string, key: string): string {
    const column = this.column(name, key);
    if (typeof column.value === 'string') return column.value;
    throw misfit(name, column, key, 'text');
  }

  integer(name: string, key: string): number | undefined {
    const column = this.column(name, key);
    const { value } = column;
    if (value === null || (typeof value === 'number' && value === (value | 0) && value >= 0)) return value ?? undefined;
    throw misfit(name, column, key, 'an integer that is not negative');
  }

  timestampMs(name: string, key: string): number | undefined {
    const column = this.column(name, key);
    const { schema, value } = column;
    if (value === null) return undefined;
    const unit = UNITS.get(schema?.name);
    if (unit !== undefined && (typeof value === 'number' || typeof value === 'bigint')) return Number(BigInt(value) / unit);
    const ms = typeof value === 'string' && ISO_TIMESTAMP.test(value) ? Date.parse(value) : Number.NaN;
    if (Number.isNaN(ms)) throw misfit(name, column, key, 'a timestamp');
    return ms;
  }
}

function misfit(name: string, column: Data, key: string, wanted: string): Error {
  return invalidRecord`The column ${quoted(name)} is ${kindOf(column)}, but \`${harmless(key)}\` needs ${harmless(wanted)}.`;
}
