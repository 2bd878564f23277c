/** Maps a record to a table, a row and columns by the rules of Debezium's JDBC sink. */
import { type Data, DataError, type SinkRecord, type Struct } from 'flotilla/connect';
import { envelopeOf, rowOf } from '../../common/debezium/events.ts';
import { isObject } from '../../common/structs.ts';
import type { SinkDialect, TableName } from '../dialect.ts';
import { keysOf } from '../sink/confluent.ts';
import { type Mapping, TRUNCATION } from '../sink/mapping.ts';
import { formattedTable } from '../sink/names.ts';
import type { GivenConfig, SinkConfig } from '../sink/settings.ts';
import { type Fields, fieldsOf, NO_FIELDS } from '../sink/values.ts';
import type { DebeziumConfig } from './settings.ts';

const PLACEHOLDER = /\$\{(?:topic|source\.(\w+))\}/g;
/** The schema parameter with a field's original column name. The source adds it with `column.propagate.source.type`. */
const SOURCE_COLUMN = '__debezium.source.column.name';

export function namesSource(config: DebeziumConfig): boolean {
  return config['collection.name.format'].includes('${source.');
}

/**
 * Returns the table for a record. `envelope` is needed only if `collection.name.format` uses `source` fields.
 * @throws ConnectorError or DataError.
 */
export function tableOf(config: GivenConfig, topic: string, envelope: Struct | undefined, dialect: SinkDialect): Promise<TableName> {
  return formattedTable(config, (text) => fillFormat(text, topic, envelope), dialect);
}

/** Fills in a format's placeholders. Dots in the values become underscores, so that a topic's name cannot choose a schema. */
function fillFormat(format: string, topic: string, envelope: Struct | undefined): string {
  return format.replace(PLACEHOLDER, (_, field: string | undefined) => (field ? sourceField(envelope, field) : topic).replaceAll('.', '_'));
}

function sourceField(envelope: Struct | undefined, name: string): string {
  const source = envelope?.['source'];
  if (!isObject(source))
    throw new DataError("collection.name.format names the record's source, which only a change event has. Do not unwrap the events.");
  const value = Object.hasOwn(source, name) ? source[name] : undefined;
  if (typeof value === 'string') return value;
  throw new DataError(`The event's source has no text in its field ${name}. Correct collection.name.format.`);
}

/**
 * Builds the record-to-row mapping of Debezium's sink. `shared` is `config` translated to Confluent's keys, which the writer of both sinks
 * uses.
 */
export function debeziumMapping(config: DebeziumConfig, shared: SinkConfig): Mapping {
  const { 'field.include.list': included, 'field.exclude.list': excluded } = config;
  const keyMode = config['primary.key.mode'] ?? shared['pk.mode'];
  const isIncluded = listTest(included);
  const isExcluded = listTest(excluded);
  const isBySource = namesSource(config);
  const placeholders = Array.from(shared['table.name.format'].matchAll(PLACEHOLDER), ([, field]) => field);
  const namesOf = (record: SinkRecord) => placeholders.map((field) => (field ? sourceField(envelopeOf(record), field) : record.topic));
  const writtenOf = ({ topic }: SinkRecord, fields: Fields) => {
    if (included.length > 0) return filterFields(fields, (name) => isIncluded(topic, name));
    return excluded.length > 0 ? filterFields(fields, (name) => !isExcluded(topic, name)) : fields;
  };
  const keyOf = (record: SinkRecord, row: Fields): Fields => {
    const keys = keysOf(record, keyMode === 'record_header' ? headersOf(record) : row, shared);
    if (shared['pk.fields'].length > 0 || (keyMode !== 'record_key' && keyMode !== 'record_value')) return keys;
    // With record_key, field.include.list does not remove key fields. Otherwise rows that differ only in those would be merged.
    const kept = keyMode === 'record_value' || excluded.length > 0 ? writtenOf(record, keys) : keys;
    if (kept.names.length === 0) throw new DataError('No field of the key is left. Check field.include.list and field.exclude.list.');
    return kept;
  };
  return {
    keepsTypes: true,
    targetOf: (record) => (isBySource ? namesOf(record).join('\0') : record.topic),
    namesOf,
    isDelete: (record) => record.value === null || envelopeOf(record)?.['op'] === 'd',
    tableOf: (record, dialect) => tableOf(shared, record.topic, envelopeOf(record), dialect),
    changeOf(record) {
      if (record.value === null) return { effect: 'delete', values: NO_FIELDS, keys: keyOf(record, NO_FIELDS) };
      const envelope = envelopeOf(record);
      const op = envelope === undefined ? 'c' : envelope['op'];
      if (op === 't') return TRUNCATION;
      if (op === 'd' && envelope !== undefined) {
        const before = keyMode === 'record_value' ? rowFields(rowOf(record, envelope, 'before')) : NO_FIELDS;
        return { effect: 'delete', values: NO_FIELDS, keys: keyOf(record, before) };
      }
      const row = rowFields(envelope ? rowOf(record, envelope, 'after') : { schema: record.valueSchema, value: record.value });
      return { effect: 'write', values: writtenOf(record, row), keys: keyOf(record, row) };
    },
    mayWrite(topic, column) {
      const isListed = (entries: readonly string[]) =>
        entries.some((entry) => [column, `${topic}:${column}`].some((name) => name.toLowerCase() === compact(entry).toLowerCase()));
      return included.length > 0 ? isListed(included) : !isListed(excluded);
    },
    orderOf: ({ keys, values }) => [...keys.names, ...values.names],
    columnOf(field, schema) {
      const name = schema?.parameters?.[SOURCE_COLUMN] ?? field;
      return config['quote.identifiers'] ? name : name.toLowerCase();
    },
  };
}

function rowFields(row: Data): Fields {
  const fields = fieldsOf(row);
  if (fields === undefined) throw new DataError('The value has no fields. Check value.converter, or wrap the value with HoistField.');
  return fields;
}

function headersOf({ headers }: SinkRecord): Fields {
  return { names: headers.map(({ key }) => key), members: headers };
}

/** Builds a test for whether a list names a field. Each entry is `FIELD` or `TOPIC:FIELD`. */
function listTest(entries: readonly string[]): (topic: string, field: string) => boolean {
  const listed = new Set(entries.map(compact));
  return (topic, field) => listed.has(field) || listed.has(`${topic}:${field}`);
}

function compact(entry: string): string {
  return entry.replace(/\s*:\s*/, ':');
}

function filterFields({ names, members }: Fields, isKept: (name: string) => boolean): Fields {
  const kept = names.map(isKept);
  return { names: names.filter((_, at) => kept[at]), members: members.filter((_, at) => kept[at]) };
}
