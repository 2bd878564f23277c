/** Tells Debezium's change events from flat rows, for the sinks that apply them. */
import { type Data, DataError, type SinkRecord, type Struct } from 'flotilla/connect';
import { isObject } from '../structs.ts';

const OPERATIONS = new Set<unknown>(['c', 'r', 'u', 'd', 't']);
const ENVELOPE_FIELDS = new Set(['op', 'source', 'before', 'after', 'transaction', 'ts_ms', 'ts_us', 'ts_ns']);

/**
 * Whether a value is a Debezium change event. This mainly checks the fields, because plain JSON has no schema, and converters and
 * transforms can rename a schema. Some JSON writers omit nulls, so a truncate may have neither `before` nor `after`. An event without
 * `source` is recognized only if it has a schema.
 */
export function isChangeEvent({ schema, value }: Data): boolean {
  if (!isObject(value) || !('after' in value || 'before' in value || value['op'] === 't')) return false;
  if (typeof value['op'] === 'string' && isObject(value['source'])) return true;
  if (schema?.name !== undefined) return schema.name.endsWith('.Envelope');
  return schema !== undefined && /^[crud]$/.test(String(value['op'])) && (isObject(value['after']) || isObject(value['before']));
}

/** Returns a record's value if it is a change event, or undefined for a flat record or a tombstone. */
export function envelopeOf({ key, valueSchema: schema, value }: SinkRecord): Struct | undefined {
  if (!isChangeEvent({ schema, value })) return undefined;
  const envelope = value as Struct;
  if (schema?.name?.endsWith('.Envelope')) return envelope;
  // A row may have columns named op, source and after too. Its schema's name shows that, or that it has its key's fields beside them.
  if (schema?.name?.endsWith('.Value') || !OPERATIONS.has(envelope['op'])) return undefined;
  if (!isObject(key)) return envelope;
  const row = envelope['after'] ?? envelope['before'];
  for (const name in key) {
    const isInRow = isObject(row) && Object.hasOwn(row, name);
    if (!isInRow && !ENVELOPE_FIELDS.has(name) && Object.hasOwn(envelope, name)) return undefined;
  }
  return envelope;
}

/**
 * Returns a change event's old or new row, with its schema.
 * @throws DataError if the event has no such row.
 */
export function rowOf({ valueSchema }: SinkRecord, envelope: Struct, name: 'before' | 'after'): Data {
  const value = envelope[name];
  if (typeof value === 'string')
    throw new DataError('The change event has its row as text, as those of MongoDB do. Add the transform ExtractNewDocumentState.');
  if (!isObject(value)) throw new DataError(`The change event has no row in its field ${name}.`);
  return { schema: valueSchema?.fields?.find((field) => field.name === name)?.schema, value };
}

/**
 * Turns a change event into a record with its new row, or into a tombstone. Any other record is returned as it is.
 * @throws DataError if the event has no row
 */
export function unwrapEvent(record: SinkRecord): SinkRecord {
  const envelope = envelopeOf(record);
  if (envelope === undefined) return record;
  const { schema, value } = envelope['op'] === 'd' ? { schema: undefined, value: null } : rowOf(record, envelope, 'after');
  return { ...record, valueSchema: schema, value };
}

/** Whether the record is a source's schema change event, which carries a DDL statement. */
export function isSchemaChange({ valueSchema: schema, value }: SinkRecord): boolean {
  if (schema !== undefined) return schema.name?.includes('SchemaChangeValue') ?? false;
  return isObject(value) && 'ddl' in value && 'databaseName' in value && isObject(value['source']);
}
