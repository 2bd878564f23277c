/** Turns the values that a table has stored back into Connect's values, so that they can be converted for a column of another type. */
import { Decimal, type Value } from 'flotilla/connect';
import { DAY_MICROS, formatTemporal, INFINITE_DAYS, INFINITE_MICROS, type TemporalType, toMicros } from '../../common/temporal.ts';
import { childrenOf, type Datum, type Field, type Long, parsePrimitive, type Row, type Type } from '../format/schema.ts';
import { bufferOf } from '../format/values.ts';

/** Returns a function that gives a stored value as a value without a schema. Dates and times become ISO 8601. */
export function createValueReader(type: Type): (datum: Datum) => Value {
  const read = typeof type === 'string' ? createPrimitiveReader(type) : createNestedReader(type.type, childrenOf(type));
  return (datum) => (datum === null ? null : read(datum));
}

function createPrimitiveReader(type: string): (datum: Datum) => Value {
  const { kind, scale } = parsePrimitive(type);
  switch (kind) {
    case 'decimal':
      return (datum) => new Decimal(datum as bigint, scale);
    case 'date':
      return (datum) => formatDate(datum as number);
    case 'time':
    case 'timestamp':
    case 'timestamptz':
      return (datum) => formatMicros(kind, datum as Long);
    case 'uuid':
      return (datum) => formatUuid(datum as Uint8Array);
    default:
      return (datum) => datum as Value;
  }
}

function createNestedReader(kind: 'struct' | 'list' | 'map', children: readonly Field[]): (datum: Datum) => Value {
  const readers = children.map(({ type }) => createValueReader(type));
  const read = (at: number, datum: Datum | undefined) => readers[at]?.(datum ?? null) ?? null;
  if (kind === 'list') return (items) => (items as Row).map((item) => read(0, item));
  if (kind === 'map') return (pairs) => new Map((pairs as Row[]).map(([key, value]) => [read(0, key), read(1, value)]));
  return (row) => Object.fromEntries(children.map(({ name }, at) => [name, read(at, (row as Row)[at])]));
}

function formatDate(days: number): string {
  if (days === INFINITE_DAYS[0]) return 'infinity';
  return days === INFINITE_DAYS[1] ? '-infinity' : formatMicros('date', toMicros(days, DAY_MICROS).micros);
}

/** A time beyond the year 275,760 has no ISO form here, so it is given as its count of microseconds. */
function formatMicros(type: TemporalType['type'], micros: Long): string {
  if (micros === INFINITE_MICROS) return 'infinity';
  return micros === -INFINITE_MICROS ? '-infinity' : (formatTemporal({ type }, micros) ?? String(micros));
}

function formatUuid(bytes: Uint8Array): string {
  const digits = bufferOf(bytes).toString('hex');
  return digits.replace(/^(.{8})(.{4})(.{4})(.{4})/, '$1-$2-$3-$4-');
}
