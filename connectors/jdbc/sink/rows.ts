/** Picks the key and the other fields of a row from a record. */
import { type Data, DataError, LOGICAL, type Schema, type SinkContext, type SinkRecord } from 'flotilla/connect';
import type { SinkDialect } from '../dialect.ts';
import type { SinkConfig } from './settings.ts';
import { COUNTED, membersOf } from './values.ts';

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
  readonly columns: readonly { readonly field: string; readonly name: string; readonly isKey: boolean }[];
}

type Fields = ReadonlyMap<string, Data>;

const COORDINATES = ['__connect_topic', '__connect_partition', '__connect_offset'];
const NONE: Fields = new Map();
const OPTIONAL_TEXT: Schema = { type: 'string', optional: true };

/** Returns a function that throws a `DataError`. A record mostly has the fields of the one before, and then shares its layout. */
export function rowMaker({ config, warn }: SinkContext<SinkConfig>, dialect: SinkDialect): (record: SinkRecord) => Row {
  let layout: Layout | undefined;
  let hasWarned = false;
  return (record) => {
    const values = valuesOf(record, config);
    const keys = keysOf(record, values, config);
    if (layout === undefined || !hasNames(values, layout.valueFields) || !hasNames(keys, layout.keyFields))
      layout = layoutOf(values, keys, config, dialect);
    const cells = layout.columns.map(({ field, name, isKey }): Cell => {
      const given = (isKey ? keys : values).get(field) as Data;
      const { schema, value } = interpreted(field, given, config);
      if (given.value === null && value !== null && !hasWarned) {
        hasWarned = true;
        warn('null', "The sink has written a field's default in place of null. To keep nulls, set replace.null.with.default=false.");
      }
      if (value === null && isKey) throw new DataError(`The key's field ${field} is null.`);
      return { name, isKey, schema, value };
    });
    return { record, cells, key: layout.key, byName: layout.byName };
  };
}

function hasNames(fields: Fields, names: readonly string[]): boolean {
  let at = 0;
  for (const name of fields.keys()) if (name !== names[at++]) return false;
  return at === names.length;
}

function layoutOf(values: Fields, keys: Fields, config: SinkConfig, dialect: SinkDialect): Layout {
  const { 'fields.whitelist': whitelist, 'pk.mode': keyMode } = config;
  const [valueFields, keyFields] = [[...values.keys()], [...keys.keys()]];
  // The original puts the coordinates first, and the fields that only the key has last.
  const fields = new Set([
    ...(keyMode === 'kafka' ? COORDINATES.filter((name) => keys.has(name)) : []),
    ...valueFields.filter((name) => whitelist.length === 0 || whitelist.includes(name) || keys.has(name)),
    ...keyFields.toSorted(),
  ]);
  const nameOf = (field: string) => dialect.identifierOf(field, config['quote.sql.identifiers'] === 'never');
  const columns = Array.from(fields, (field, at) => ({ field, at, name: nameOf(field), isKey: keys.has(field) }));
  if (columns.length === 0) throw new DataError('The record has no field to write. Check fields.whitelist.');
  if (new Set(columns.map(({ name }) => dialect.identityOf(name))).size < columns.length)
    throw new DataError('Two fields have the same column, because their names differ only in case or after 63 bytes. Rename one.');
  const byName = columns.toSorted((a, b) => (a.name < b.name ? -1 : 1)).map(({ at }) => at);
  return { valueFields, keyFields, columns, byName, key: keyFields.map(nameOf) };
}

function valuesOf({ value, valueSchema }: SinkRecord, config: SinkConfig): Fields {
  if (value === null) {
    if (config['delete.enabled']) return NONE;
    throw new DataError(
      'The record is a tombstone. Set delete.enabled=true. To keep deleted rows, drop tombstones with the transform Filter.',
    );
  }
  if (typeof value === 'string' && config['pk.mode'] !== 'record_value')
    return new Map([[config['string.output.value.column.name'], { schema: OPTIONAL_TEXT, value }]]);
  const members = membersOf({ schema: valueSchema, value });
  if (members === undefined) throw new DataError('The value has no fields. Check value.converter, or wrap the value with HoistField.');
  return members;
}

function keysOf({ key, keySchema, origin }: SinkRecord, values: Fields, config: SinkConfig): Fields {
  const { 'pk.mode': mode, 'pk.fields': names } = config;
  if (mode === 'none') return NONE;
  if (mode === 'kafka') {
    const [topic = '', partition = '', offset = ''] = names.length > 0 ? names : COORDINATES;
    return new Map<string, Data>([
      [topic, { schema: { type: 'string' }, value: origin.topic }],
      [partition, { schema: { type: 'int32' }, value: origin.partition }],
      [offset, { schema: { type: 'int64' }, value: origin.offset }],
    ]);
  }
  if (mode === 'record_key' && key === null) throw new DataError('The record has no key, which pk.mode=record_key needs.');
  const members = mode === 'record_key' ? membersOf({ schema: keySchema, value: key }) : values;
  if (members === undefined) {
    if (names.length !== 1) throw new DataError("The record's key has no fields. Name its one column in pk.fields.");
    return new Map(names.map((name) => [name, { schema: keySchema, value: key }]));
  }
  if (members.size === 0) throw new DataError('The record has no field for the key.');
  if (names.length === 0) return members;
  const chosen = new Map<string, Data>();
  for (const name of names) {
    const member = members.get(name);
    if (member === undefined) throw new DataError(`The record's ${mode.slice('record_'.length)} lacks the field ${name} of pk.fields.`);
    chosen.set(name, member);
  }
  return chosen;
}

function interpreted(field: string, { schema, value: given }: Data, config: SinkConfig): Data {
  const value = given ?? (config['replace.null.with.default'] ? (schema?.default ?? null) : null);
  if (!config['timestamp.fields.list'].includes(field) || schema?.name === LOGICAL.timestamp) return { schema, value };
  return { schema: { optional: schema === undefined, ...schema, type: 'int64', name: COUNTED[config['timestamp.precision.mode']] }, value };
}
