/** Makes a row of a record's key and its other fields. */
import { type Data, DataError, LOGICAL, plainJson, type Schema, type SinkContext, type SinkRecord, type Value } from 'flotilla/connect';
import { requireTopicKey } from '../../common/table-records.ts';
import type { SinkDialect } from '../dialect.ts';
import type { Mapping, RowChange } from './mapping.ts';
import type { SinkConfig } from './settings.ts';
import { COUNTED } from './values.ts';

const KEY_ADVICE =
  'Remove pk.mode and pk.fields, and write to a new table. For a table that keeps such rows on purpose, set delete.enabled=false.';

/** One column's value in a row, with its Connect schema if it has one. */
export interface Cell extends Data {
  /** The column's name. */
  readonly name: string;
  readonly isKey: boolean;
}

/** A record, converted to the column values that it writes or deletes. */
export interface SinkRow {
  readonly record: SinkRecord;
  readonly effect: RowChange['effect'];
  /** The row's values, in the order of a new table's columns. A delete has only those of its key, and a truncation has none. */
  readonly cells: readonly Cell[];
  /** The key's columns, in the order of a new table's primary key. */
  readonly key: readonly string[];
  /** The indexes of the cells, sorted by name, so that JSON records whose fields come in different orders can share a statement. */
  readonly byName: readonly number[];
}

/** How the fields of a record map to columns. It is reused for consecutive records with the same topic and fields. */
interface RowLayout extends Pick<SinkRow, 'key' | 'byName'> {
  readonly topic: string;
  readonly valueFields: readonly string[];
  readonly keyFields: readonly string[];
  readonly columns: readonly ColumnSource[];
}

/** A column, and the record field that its value comes from. */
interface ColumnSource {
  readonly field: string;
  readonly name: string;
  readonly isKey: boolean;
  /** The field's index among the key's fields if `isKey` is true, and otherwise among the value's fields. */
  readonly from: number;
  /** For a field of the key, the index of the value's field with the same name. Otherwise -1. */
  readonly twin: number;
  /** Whether `timestamp.fields.list` has the field. */
  readonly isTimestamp: boolean;
}

/**
 * Returns a function that turns a record into a row, and throws DataError for a bad one. It reuses the previous record's layout if the
 * topic and the fields are the same, as they usually are.
 */
export function rowMaker(
  { config, warn }: Pick<SinkContext<SinkConfig>, 'config' | 'warn'>,
  dialect: SinkDialect,
  mapping: Mapping,
): (record: SinkRecord) => SinkRow {
  let layout: RowLayout | undefined;
  let hasWarnedOfTwin = false;
  const replacesNull = config['replace.null.with.default'];
  const isMirror = config['insert.mode'] === 'upsert' && config['pk.mode'].startsWith('record_') && !config.mayKeepDeleted;
  return (record) => {
    const change = mapping.changeOf(record);
    const { effect, values, keys } = change;
    if (effect === 'truncate') return { record, effect, cells: [], key: [], byName: [] };
    if (isMirror && (config.isCopy || effect === 'delete')) requireTopicKey(record, keys.names, KEY_ADVICE);
    if (layout?.topic !== record.topic || !areSame(values.names, layout.valueFields) || !areSame(keys.names, layout.keyFields))
      layout = buildRowLayout(record.topic, change, config, dialect, mapping);
    const cells = layout.columns.map(({ field, name, isKey, from, twin, isTimestamp }): Cell => {
      const given = (isKey ? keys : values).members[from] as Data;
      const value = given.value ?? (replacesNull ? (given.schema?.default ?? null) : null);
      if (twin >= 0 && differs(value, values.members[twin]?.value ?? null)) {
        const conflict = `The key and the value of ${record.topic} both have a field ${field}, and they differ.`;
        if (config.isCopy) throw new DataError(`${conflict} Rename the value's with the transform ReplaceField.`);
        if (!hasWarnedOfTwin)
          warn(`hidden ${record.topic}`, `${conflict} The column has the key's. To store the value's too, rename it with ReplaceField.`);
        hasWarnedOfTwin = true;
      }
      if (value === null && isKey) throw new DataError(`The key's field ${field} is null, which a primary key cannot be.`);
      return { name, isKey, schema: isTimestamp ? asTimestamp(given.schema, config) : given.schema, value };
    });
    return { record, effect, cells, key: layout.key, byName: layout.byName };
  };
}

/** Whether a value's field says something else than the key's field of that name. The two may have different converters. */
function differs(ofKey: Value, ofValue: Value): boolean {
  if (ofKey === ofValue || ofValue === null || (typeof ofKey === 'object' && typeof ofValue === 'object')) return false;
  return plainJson(undefined, ofKey).replaceAll('"', '') !== plainJson(undefined, ofValue).replaceAll('"', '');
}

export function areSame(a: readonly string[], b: readonly string[]): boolean {
  return a === b || (a.length === b.length && a.every((name, at) => name === b[at]));
}

function buildRowLayout(topic: string, change: RowChange, config: SinkConfig, dialect: SinkDialect, mapping: Mapping): RowLayout {
  const { values, keys } = change;
  const valueFields = values.names;
  const keyFields = keys.names;
  const keyNames = new Set(keyFields);
  const nameOf = (field: string) => {
    const { names, members } = keyNames.has(field) ? keys : values;
    const name = mapping.columnOf(field, members[names.lastIndexOf(field)]?.schema);
    return dialect.identifierOf(name, config['quote.sql.identifiers'] === 'never');
  };
  const columns = Array.from(new Set(mapping.orderOf(change)), (field, at) => {
    const isKey = keyNames.has(field);
    const from = (isKey ? keyFields : valueFields).lastIndexOf(field);
    const twin = isKey ? valueFields.lastIndexOf(field) : -1;
    return { field, at, name: nameOf(field), isKey, from, twin, isTimestamp: config['timestamp.fields.list'].includes(field) };
  });
  if (columns.length === 0) throw new DataError('The record has no field to write. Check fields.whitelist.');
  if (new Set(columns.map(({ name }) => dialect.identityOf(name))).size < columns.length)
    throw new DataError('Two fields have the same column, because their names differ only in case or after 63 bytes. Rename one.');
  const byName = columns.toSorted((a, b) => (a.name < b.name ? -1 : 1)).map(({ at }) => at);
  return { topic, valueFields, keyFields, columns, byName, key: Array.from(keyNames, nameOf) };
}

function asTimestamp(schema: Schema | undefined, config: SinkConfig): Schema {
  if (schema?.name === LOGICAL.timestamp) return schema;
  return { optional: schema === undefined, ...schema, type: 'int64', name: COUNTED[config['timestamp.precision.mode']] };
}
