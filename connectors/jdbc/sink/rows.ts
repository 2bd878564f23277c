/** Picks the key and the other fields of a row from a record. */
import { type Data, DataError, LOGICAL, type Schema, type SinkRecord } from 'flotilla/connect';
import { identifierOf } from './names.ts';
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
}

type Fields = ReadonlyMap<string, Data>;

const COORDINATES = ['__connect_topic', '__connect_partition', '__connect_offset'];
const NONE: Fields = new Map();
const OPTIONAL_TEXT: Schema = { type: 'string', optional: true };

/** @throws DataError */
export function rowOf(record: SinkRecord, config: SinkConfig): Row {
  const { 'fields.whitelist': whitelist, 'pk.mode': keyMode } = config;
  const values = valuesOf(record, config);
  const keys = keysOf(record, values, config);
  // The original puts the coordinates first, and the fields that only the key has last.
  const names = new Set([
    ...(keyMode === 'kafka' ? COORDINATES.filter((name) => keys.has(name)) : []),
    ...[...values.keys()].filter((name) => whitelist.length === 0 || whitelist.includes(name) || keys.has(name)),
    ...[...keys.keys()].sort(),
  ]);
  const isFolded = config['quote.sql.identifiers'] === 'never';
  const cells = [...names].map((field): Cell => {
    const { schema, value } = interpreted(field, (keys.get(field) ?? values.get(field)) as Data, config);
    if (value === null && keys.has(field)) throw new DataError(`The key's field ${field} is null.`);
    return { name: identifierOf(field, isFolded), isKey: keys.has(field), schema, value };
  });
  if (cells.length === 0) throw new DataError('The record has no field to write. Check fields.whitelist.');
  if (new Set(cells.map(({ name }) => name)).size < cells.length)
    throw new DataError('Two fields have the same column, because their names differ only in case or after 63 bytes. Rename one.');
  return { record, cells, key: [...keys.keys()].map((field) => identifierOf(field, isFolded)) };
}

function valuesOf({ value, valueSchema }: SinkRecord, config: SinkConfig): Fields {
  if (value === null) {
    if (config['delete.enabled']) return NONE;
    throw new DataError('The record is a tombstone. Set delete.enabled=true, or drop tombstones with the transform Filter.');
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
  const missing = names.find((name) => !members.has(name));
  if (missing !== undefined) throw new DataError(`The record's ${mode.slice('record_'.length)} lacks the field ${missing} of pk.fields.`);
  return names.length === 0 ? members : new Map(names.map((name) => [name, members.get(name) as Data]));
}

function interpreted(field: string, { schema, value: given }: Data, config: SinkConfig): Data {
  const value = given ?? (config['replace.null.with.default'] ? (schema?.default ?? null) : null);
  if (!config['timestamp.fields.list'].includes(field) || schema?.name === LOGICAL.timestamp) return { schema, value };
  return { schema: { optional: schema === undefined, ...schema, type: 'int64', name: COUNTED[config['timestamp.precision.mode']] }, value };
}
