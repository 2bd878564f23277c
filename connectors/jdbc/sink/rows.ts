/** Picks the key and the other fields of a row from a record. */
import { type Data, DataError, LOGICAL, type Schema, type SinkContext, type SinkRecord } from 'flotilla/connect';
import type { SinkDialect } from '../dialect.ts';
import type { SinkConfig } from './settings.ts';
import { COUNTED, type Fields, fieldsOf } from './values.ts';

export interface Cell extends Data {
  /** The column's name. */
  readonly name: string;
  readonly isKey: boolean;
}

export interface Row {
  readonly record: SinkRecord;
  /** In the order of a new table's columns. A tombstone has only those of its key. */
  readonly cells: readonly Cell[];
  /** The key's columns, in the order of a new table's primary key. */
  readonly key: readonly string[];
  /** The positions of the cells, in the order of their names. Plain JSON has its fields in any order. */
  readonly byName: readonly number[];
}

interface Layout extends Pick<Row, 'key' | 'byName'> {
  readonly valueFields: readonly string[];
  readonly keyFields: readonly string[];
  readonly columns: readonly ColumnSource[];
}

interface ColumnSource {
  readonly field: string;
  readonly name: string;
  readonly isKey: boolean;
  /** The field's position among those of the key, or of the value. */
  readonly from: number;
  /** Whether `timestamp.fields.list` has the field. */
  readonly isTimestamp: boolean;
}

const COORDINATES = ['__connect_topic', '__connect_partition', '__connect_offset'];
const NONE: Fields = { names: [], members: [] };
const OPTIONAL_TEXT: Schema = { type: 'string', optional: true };

/** Returns a function that throws a `DataError`. A record mostly has the fields of the one before, and then shares its layout. */
export function rowMaker({ config, warn }: SinkContext<SinkConfig>, dialect: SinkDialect): (record: SinkRecord) => Row {
  let layout: Layout | undefined;
  let hasWarned = false;
  const replacesNull = config['replace.null.with.default'];
  return (record) => {
    const values = valuesOf(record, config);
    const keys = keysOf(record, values, config);
    if (layout === undefined || !areSame(values.names, layout.valueFields) || !areSame(keys.names, layout.keyFields))
      layout = layoutOf(values, keys, config, dialect);
    const cells = layout.columns.map(({ field, name, isKey, from, isTimestamp }): Cell => {
      const given = (isKey ? keys : values).members[from] as Data;
      const value = given.value ?? (replacesNull ? (given.schema?.default ?? null) : null);
      if (given.value === null && value !== null && !hasWarned) {
        hasWarned = true;
        warn('null', "The sink has written a field's default in place of null. To keep nulls, set replace.null.with.default=false.");
      }
      if (value === null && isKey) throw new DataError(`The key's field ${field} is null.`);
      return { name, isKey, schema: isTimestamp ? asTimestamp(given.schema, config) : given.schema, value };
    });
    return { record, cells, key: layout.key, byName: layout.byName };
  };
}

export function areSame(a: readonly string[], b: readonly string[]): boolean {
  return a === b || (a.length === b.length && a.every((name, at) => name === b[at]));
}

function layoutOf(values: Fields, keys: Fields, config: SinkConfig, dialect: SinkDialect): Layout {
  const { 'fields.whitelist': whitelist, 'pk.mode': keyMode } = config;
  const [valueFields, keyFields] = [values.names, keys.names];
  const keyNames = new Set(keyFields);
  // The original puts the coordinates first, and the fields that only the key has last.
  const fields = new Set([
    ...(keyMode === 'kafka' ? COORDINATES.filter((name) => keyNames.has(name)) : []),
    ...valueFields.filter((name) => whitelist.length === 0 || whitelist.includes(name) || keyNames.has(name)),
    ...keyFields.toSorted(),
  ]);
  const nameOf = (field: string) => dialect.identifierOf(field, config['quote.sql.identifiers'] === 'never');
  const columns = Array.from(fields, (field, at) => {
    const isKey = keyNames.has(field);
    const from = (isKey ? keyFields : valueFields).lastIndexOf(field);
    return { field, at, name: nameOf(field), isKey, from, isTimestamp: config['timestamp.fields.list'].includes(field) };
  });
  if (columns.length === 0) throw new DataError('The record has no field to write. Check fields.whitelist.');
  if (new Set(columns.map(({ name }) => dialect.identityOf(name))).size < columns.length)
    throw new DataError('Two fields have the same column, because their names differ only in case or after 63 bytes. Rename one.');
  const byName = columns.toSorted((a, b) => (a.name < b.name ? -1 : 1)).map(({ at }) => at);
  return { valueFields, keyFields, columns, byName, key: Array.from(keyNames, nameOf) };
}

function valuesOf({ value, valueSchema }: SinkRecord, config: SinkConfig): Fields {
  if (value === null) {
    if (config['delete.enabled']) return NONE;
    throw new DataError(
      'The record is a tombstone. Set delete.enabled=true. To keep deleted rows, drop tombstones with the transform Filter.',
    );
  }
  if (typeof value === 'string' && config['pk.mode'] !== 'record_value')
    return { names: [config['string.output.value.column.name']], members: [{ schema: OPTIONAL_TEXT, value }] };
  const fields = fieldsOf({ schema: valueSchema, value });
  if (fields === undefined) throw new DataError('The value has no fields. Check value.converter, or wrap the value with HoistField.');
  return fields;
}

function keysOf({ key, keySchema, origin }: SinkRecord, values: Fields, config: SinkConfig): Fields {
  const { 'pk.mode': mode, 'pk.fields': names } = config;
  if (mode === 'none') return NONE;
  if (mode === 'kafka') {
    const [topic = '', partition = '', offset = ''] = names.length > 0 ? names : COORDINATES;
    const members: Data[] = [
      { schema: { type: 'string' }, value: origin.topic },
      { schema: { type: 'int32' }, value: origin.partition },
      { schema: { type: 'int64' }, value: origin.offset },
    ];
    return { names: [topic, partition, offset], members };
  }
  if (mode === 'record_key' && key === null) throw new DataError('The record has no key, which pk.mode=record_key needs.');
  const fields = mode === 'record_key' ? fieldsOf({ schema: keySchema, value: key }) : values;
  if (fields === undefined) {
    if (names.length !== 1) throw new DataError("The record's key has no fields. Name its one column in pk.fields.");
    return { names, members: [{ schema: keySchema, value: key }] };
  }
  if (fields.names.length === 0) throw new DataError('The record has no field for the key.');
  if (names.length === 0) return fields;
  const members = names.map((name) => {
    const at = fields.names.lastIndexOf(name);
    if (at < 0) throw new DataError(`The record's ${mode.slice('record_'.length)} lacks the field ${name} of pk.fields.`);
    return fields.members[at] as Data;
  });
  return { names, members };
}

function asTimestamp(schema: Schema | undefined, config: SinkConfig): Schema {
  if (schema?.name === LOGICAL.timestamp) return schema;
  return { optional: schema === undefined, ...schema, type: 'int64', name: COUNTED[config['timestamp.precision.mode']] };
}
