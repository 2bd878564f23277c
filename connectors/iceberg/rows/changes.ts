/** Interprets a record as a change of a table: an append, an upsert, a delete, a tombstone or a TRUNCATE. */
import { type Data, DataError, type Schema, type SinkRecord, type Struct } from 'flotilla/connect';
import { isChangeEvent } from '../../common/debezium/events.ts';
import { VARIABLE_DECIMAL, withPlainDecimals } from '../../common/schemaless.ts';
import { isObject } from '../../common/structs.ts';
import { isCaptured, isTableRecord } from '../../common/table-records.ts';
import type { Config } from '../settings.ts';
import { fieldIn } from './types.ts';

/** The fields of a row, as a Connect struct with its optional schema. */
export interface RowData extends Data {
  readonly value: Struct;
}

/**
 * What one record does to a table. `after` is the new row, and `before` the old row if the record has it. `event` is Debezium's envelope,
 * if the change came in one.
 */
export type RowChange =
  | { readonly kind: 'append'; readonly after: RowData }
  /** `isInsert` says that the row is new, so that it may be appended if it has no key. */
  | { readonly kind: 'upsert'; readonly after: RowData; readonly before?: Data; readonly isInsert: boolean; readonly event?: Struct }
  | { readonly kind: 'delete'; readonly before?: Data; readonly event?: Struct }
  | { readonly kind: 'tombstone' | 'truncate' };

const wrappers = new WeakMap<Schema, Schema>();

/** Returns the change that a record asks for. With `appliesEvents`, Debezium's envelope is unpacked. @throws DataError */
export function changeOf(record: SinkRecord, config: Config, appliesEvents: boolean): RowChange {
  const { valueSchema: schema, value } = record;
  if (value === null) return { kind: 'tombstone' };
  const data = { schema, value };
  const isEvent = isEnvelope(data);
  if (appliesEvents && isEvent) return parseChangeEvent(data);
  const after = toRowData(data);
  const field = config['iceberg.tables.cdc-field'];
  if (field) {
    const operation = String(fieldAt(data, field).value).charAt(0).toUpperCase();
    if (operation === 'D') return { kind: 'delete', before: after };
    if (/[IUCR]/.test(operation)) return { kind: 'upsert', after, isInsert: operation !== 'U' };
    throw new DataError(`The field ${field} has none of I, U, C, R and D. Check iceberg.tables.cdc-field.`);
  }
  const upserts = config['iceberg.tables.upsert-mode-enabled'] ?? (!isEvent && isTableRecord(record));
  if (!upserts) return { kind: 'append', after };
  const row = schema === undefined && isCaptured(record) ? withDigits(after) : after;
  // The transform ExtractNewRecordState can rewrite a delete as the old row with `__deleted` set to true.
  return String(after.value['__deleted']) === 'true' ? { kind: 'delete', before: row } : { kind: 'upsert', after: row, isInsert: false };
}

/** Returns the field with this name. If there is none, the name is read as a path with dots between its parts. */
export function fieldAt(data: Data, name: string): Data {
  return isObject(data.value) && Object.hasOwn(data.value, name) ? fieldIn(data, name) : name.split('.').reduce(fieldIn, data);
}

/** Returns the envelope that a change came in, or undefined if its record was a flat row or a tombstone. */
export function eventOf(change: RowChange): Struct | undefined {
  return 'event' in change ? change.event : undefined;
}

/** Whether a value is a change event, and not a flat row or a document that has fields named `op`, `source` and `after`. */
function isEnvelope(data: Data): boolean {
  if (!isChangeEvent(data)) return false;
  const name = data.schema?.name;
  if (name?.endsWith('.Envelope')) return true;
  return !name?.endsWith('.Value') && /^[a-z]$/.test(String((data.value as Struct)['op']));
}

function parseChangeEvent(data: Data): RowChange {
  const event = data.value as Struct;
  const operation = event['op'];
  if (operation === 't') return { kind: 'truncate' };
  const before = withDigits(fieldIn(data, 'before'));
  const after = withDigits(fieldIn(data, 'after'));
  if (typeof after.value === 'string' || typeof before.value === 'string')
    throw new DataError('The change event has its row as text, as those of MongoDB do. Add the transform ExtractNewDocumentState.');
  if (operation === 'd') return { kind: 'delete', before, event };
  if (isObject(after.value) && (operation === 'c' || operation === 'r' || operation === 'u'))
    return { kind: 'upsert', after: after as RowData, before, isInsert: operation !== 'u', event };
  throw new DataError(
    'The change event has no row, or an unknown op. To append such events, set iceberg.tables.apply-change-events=false.',
  );
}

/** Turns each VariableScaleDecimal of a captured row without a schema into its digits, as text, which is its type with a schema. */
function withDigits<Row extends Data>(row: Row): Row {
  return row.schema === undefined && isObject(row.value) ? { ...row, value: withPlainDecimals(row.value, String) } : row;
}

/** Returns the data as a row. A value that is not a struct is wrapped as the single field `value`. */
function toRowData(data: Data): RowData {
  const { schema, value } = data;
  if (isObject(value) && schema?.name !== VARIABLE_DECIMAL) return data as RowData;
  if (schema !== undefined && !wrappers.has(schema)) wrappers.set(schema, { type: 'struct', fields: [{ name: 'value', schema }] });
  return { schema: schema && wrappers.get(schema), value: { value } };
}
