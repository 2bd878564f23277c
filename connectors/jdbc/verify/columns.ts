/** Says how `flotilla connect verify` reads each column of a sink's table, and by which type it compares the values. */

import { type ComparedType, type Data, parseExact, type Schema, type Value } from 'flotilla/connect';
import { NUMBER_AND_TIME_KINDS, type ScalarKind } from '../../common/postgresql/compared-kinds.ts';
import type { Column } from '../dialect.ts';
import { storedBytesOf } from '../mysql/native-types.ts';
import { quoted as quotedInMysql } from '../mysql/sql.ts';
import { quoted as quotedInPostgresql } from '../postgresql/sql.ts';
import { textOf } from '../sink/values.ts';
import type { Zone } from '../time.ts';

/** How one column is read and compared. */
export interface ColumnReader {
  /** Undefined if the values cannot be compared. */
  readonly type: ComparedType | undefined;
  /** The expression that selects the column. */
  readonly selection: string;
  /** Converts the database's text. Default: the text is the value. */
  readonly parse?: (text: string) => Value;
  /** Converts a record's value that has a form of its own in this column, such as a geometry. Default: it stays as it is. */
  readonly prepare?: (data: Data) => Value;
}

const MAX_ARRAY_DEPTH = 64;
const NUMBER: ComparedType = { kind: 'number' };
const TEXT: ComparedType = { kind: 'text' };
/** By the names of {@link Column.type}. Any other type holds text, such as an enum, an address or a range. */
const KINDS = new Map<string, ScalarKind>(
  Object.entries({
    ...NUMBER_AND_TIME_KINDS,
    bool: 'number',
    bpchar: 'char',
    varbit: 'bits',
    bytea: 'bytes',
    uuid: 'uuid',
    json: 'json',
    jsonb: 'json',
  } as const),
);
/** PostgreSQL's types whose text has no counterpart in a record. */
const UNSUPPORTED = new Set(['point', 'line', 'lseg', 'box', 'path', 'poly', 'circle', 'geometry', 'geography', 'sparsevec']);
const UNSUPPORTED_IN_ARRAYS = new Set(['interval', 'cash', 'hstore', 'vector', 'halfvec', 'json', 'jsonb']);

/** `schema` is that of the field which fills the column, if there is one. */
export function postgresqlReader(column: Column, zone: Zone, schema?: Schema): ColumnReader {
  const { type } = column;
  const selection = quotedInPostgresql(column.name);
  // Change capture gives an array with several dimensions as PostgreSQL's own text.
  if (column.isArray && schema?.type === 'string') return { type: TEXT, selection };
  if (UNSUPPORTED.has(type) || (column.isArray && UNSUPPORTED_IN_ARRAYS.has(type))) return { type: undefined, selection };
  if (column.isArray) {
    const parse = (text: string) => parseItems(parseExact(text, MAX_ARRAY_DEPTH) as Value, type);
    // JSON would hide that an array's first index is not 1.
    const json = `CASE WHEN array_lower(${selection}, 1) <> 1 THEN to_json(${selection}::text) ELSE to_json(${selection}) END`;
    return { type: { kind: 'list', items: typeOf(type, zone) }, selection: json, parse };
  }
  switch (type) {
    case 'bool':
      return { type: NUMBER, selection, parse: (text) => text === 't' };
    case 'cash':
      return { type: NUMBER, selection: `${selection}::numeric` };
    case 'interval':
      return { type: { kind: 'interval' }, selection };
    case 'hstore':
      return { type: { kind: 'json' }, selection: `to_json(${selection})` };
    case 'vector':
    case 'halfvec':
      return { type: { kind: 'list', items: { kind: 'float' } }, selection, parse: JSON.parse };
    default:
      return commonReader(column, selection, zone);
  }
}

export function mysqlReader(column: Column, zone: Zone): ColumnReader {
  const selection = quotedInMysql(column.name);
  // MySQL prints a FLOAT with only six digits, and removes the trailing spaces of a CHAR.
  if (/^float/i.test(column.declared)) return { type: { kind: 'float' }, selection: `${selection} + 0e0` };
  if (/^char/i.test(column.declared)) return { type: { kind: 'char' }, selection };
  const reader = commonReader(column, selection, zone);
  return column.type === 'bytea' ? { ...reader, prepare: ({ value }) => storedBytesOf(value) ?? value } : reader;
}

function commonReader(column: Column, selection: string, zone: Zone): ColumnReader {
  const type = typeOf(column.type, zone);
  if (type.kind === 'bytes') return { type, selection, parse: parseBytes };
  if (type.kind !== 'json' && type.kind !== 'text') return { type, selection };
  // The sink writes a struct, a list or a map as JSON, with its own spelling for the times and bytes in it.
  const prepare = (data: Data) => (isNested(data) ? textOf(data, { type: 'json', isArray: false }, zone) : data.value);
  return { type, selection, prepare };
}

function typeOf(name: string, zone: Zone): ComparedType {
  const kind = KINDS.get(name);
  if (kind === 'timestamp' || kind === 'instant') return { kind, zone: zone.isUtc ? undefined : zone };
  return kind === undefined ? TEXT : { kind };
}

function isNested({ schema, value }: Data): boolean {
  if (typeof value !== 'object' || schema?.name === 'io.debezium.data.VariableScaleDecimal') return false;
  return schema?.type === 'struct' || schema?.type === 'array' || schema?.type === 'map';
}

function parseBytes(text: string): Uint8Array {
  return Buffer.from(text.slice(2), 'hex');
}

function parseItems(value: Value, type: string): Value {
  if (Array.isArray(value)) return value.map((item) => parseItems(item, type));
  return type === 'bytea' && typeof value === 'string' ? parseBytes(value) : value;
}
