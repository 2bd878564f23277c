/** Maps records to the rows and ids of a table, for one version of its schema. */
import { type Data, DataError, type Schema, type SinkRecord, type Struct } from 'flotilla/connect';
import { formatNames } from '../../common/names.ts';
import { isObject } from '../../common/structs.ts';
import { KEY_COLUMN } from '../../common/table-records.ts';
import type { Datum, Field, Row, TableSchema } from '../format/schema.ts';
import type { RowData } from './changes.ts';
import { type AlterationListener, createConverter, IGNORE_ALTERATIONS, MisfitError, StructConverter } from './convert.ts';
import { createFieldFinder } from './evolution.ts';
import { findField, type KeyColumn, keyFieldsOf, type TableKey } from './key-columns.ts';
import { findMetadataColumn } from './metadata-column.ts';

const ID_KEY = 'iceberg.tables.default-id-columns';
const NO_SCHEMA: Schema = { type: 'struct' };

export const keyOf = ({ keySchema: schema, key: value }: SinkRecord): Data => ({ schema, value });

/** Returns the names of the id columns that a record's key implies: its fields, `_key` if it has no fields, or none if it is null. */
export function keyColumnsOf(key: Data): string[] {
  return isObject(key.value) || key.value === null ? keyFieldsOf(key) : [KEY_COLUMN];
}

/**
 * Returns the part of a record's key that fills the id column `name`. `count` is the table's number of id columns: a primitive key can fill
 * only a single one. `columns` lists the key's fields whose columns may have other names. The result's value is null if the key lacks that
 * part.
 */
export function keyPartOf(key: Data, name: string, count: number, columns: readonly KeyColumn[] = []): Data {
  if (!isObject(key.value)) return count === 1 ? key : { value: null };
  return findField(key, columns.find(({ column }) => column.toLowerCase() === name.toLowerCase())?.field ?? name);
}

/** A column that identifies rows. `at` is its position in the row. */
export interface IdColumn extends Field {
  readonly at: number;
  /** The converters for this column, by the Connect schema of the value to convert. */
  readonly converters: WeakMap<Schema, ReturnType<typeof createConverter>>;
}

/**
 * Converts records to rows for one version of a table's schema. It caches a converter for each record schema. The id columns, which
 * identify a row, are resolved for the first record that has any, and do not change afterwards.
 */
export class RowMapping {
  readonly schema: TableSchema;
  readonly metadata: ReturnType<typeof findMetadataColumn>;
  readonly find: (name: string) => Field | undefined;
  /** What the table has stored about its records' keys. Undefined if the configuration names the id columns. */
  readonly key: TableKey | undefined;
  readonly #alterations: AlterationListener;
  readonly #chosenIds: readonly string[];
  readonly #converters = new WeakMap<Schema, StructConverter>();
  readonly #quietConverters = new WeakMap<Schema, StructConverter>();
  #ids: readonly IdColumn[] | undefined;
  #formerIds: readonly IdColumn[] | undefined;
  /** The last key schema that was found to match the id columns. */
  #matchingKeys: Schema | undefined;

  /** `chosenIds` are the id columns that the configuration names. */
  constructor(schema: TableSchema, chosenIds: readonly string[], metadataColumn: string, alterations: AlterationListener, key?: TableKey) {
    this.schema = schema;
    this.key = chosenIds.length > 0 ? undefined : key;
    this.metadata = findMetadataColumn(schema, metadataColumn);
    this.find = createFieldFinder(schema.fields);
    this.#alterations = alterations;
    this.#chosenIds = chosenIds;
  }

  /** The id columns that the configuration names. */
  get chosenIds(): readonly string[] {
    return this.#chosenIds;
  }

  /** Whether the configuration names the id columns. */
  get hasChosenIds(): boolean {
    return this.#chosenIds.length > 0;
  }

  /** Returns the names of the id columns for a record with this key. There may be none. */
  idNames(key: Data): readonly string[] {
    if (this.#chosenIds.length > 0) return this.#chosenIds;
    if (this.key !== undefined) return this.key.columns.map(({ column }) => column);
    const ids = this.schema['identifier-field-ids'] ?? [];
    const names = ids.flatMap((id) => this.schema.fields.find((field) => field.id === id)?.name ?? []);
    if (names.length < ids.length) throw new DataError(`An identifier field of the table is nested. Name other columns in ${ID_KEY}.`);
    return names.length > 0 ? names : keyColumnsOf(key);
  }

  /** Returns the id columns in the order of their field ids. There are none if neither the table nor the record has any. */
  idColumns(key: Data): readonly IdColumn[] {
    const ids =
      this.#ids ??
      this.idNames(key)
        .map((name) => this.#resolveIdColumn(name))
        .sort((a, b) => a.id - b.id);
    if (ids.length > 0) this.#ids = ids;
    if (this.#chosenIds.length > 0 || !isObject(key.value) || (key.schema !== undefined && key.schema === this.#matchingKeys)) return ids;
    const names = keyColumnsOf(key);
    // Refuse a key whose fields are not the id columns. Rows that differ only in a new part of the key would replace each other.
    if (names.length !== ids.length || !names.every((name) => ids.some(({ id }) => id === this.#columnOfKeyField(name)?.id)))
      throw new DataError(
        `The record's key has ${formatNames(names)}, but the table's rows are identified by ${formatNames(ids.map(({ name }) => name))}. If the ` +
          "source's key has changed, give the table those identifier fields, or write to a new table.",
      );
    this.#matchingKeys = key.schema;
    return ids;
  }

  /**
   * Returns the columns of the table's previous key, which identify the rows that lack a part of the current one. Usually there are none.
   */
  formerIdColumns(): readonly IdColumn[] {
    if (this.#formerIds !== undefined) return this.#formerIds;
    const names = this.key?.former ?? [];
    const isUsable = (name: string) => typeof this.find(name)?.type === 'string';
    this.#formerIds = names.every(isUsable) ? names.map((name) => this.#resolveIdColumn(name)) : [];
    return this.#formerIds;
  }

  /** Returns the part of a record's key that fills an id column. */
  keyPart(key: Data, name: string, count: number): Data {
    return keyPartOf(key, name, count, this.key?.columns);
  }

  /** Converts a record's value into a row. An id column that the value lacks is filled from the record's key. @throws DataError */
  row({ schema, value }: RowData, record: SinkRecord, ids: readonly IdColumn[]): Row {
    const converter = this.#converterOf(schema, this.#converters, this.#alterations);
    const row = converter.convert(value as Struct);
    for (const id of ids) row[id.at] ??= this.#convertId(id, this.keyPart(keyOf(record), id.name, ids.length));
    if (this.metadata !== undefined) row[this.metadata.at] ??= this.metadata.valueOf(record);
    return converter.check(row);
  }

  /** Converts a row that is only compared with stored ones. Nothing is counted, and required columns may be null. @throws DataError */
  convertQuietly({ schema, value }: RowData): Row {
    return this.#converterOf(schema, this.#quietConverters, IGNORE_ALTERATIONS).convert(value);
  }

  /** Returns the id that {@link row} gives a row, without converting its other fields. @throws DataError */
  idOfUpsert(row: Data, key: Data, ids: readonly IdColumn[]): Row | undefined {
    return this.#convertWholeId(ids, ({ name }) => {
      const own = findField(row, name);
      return own.value === null ? this.keyPart(key, name, ids.length) : own;
    });
  }

  /**
   * Returns the id of the row that a record deletes, or undefined if it lacks a part of it. The old row of a change event has all columns.
   * A flat row may have fields with the names of the key's, so there the key comes first, unless the configuration names the id columns.
   * @throws DataError
   */
  idOfDelete(before: Data | undefined, key: Data, ids: readonly IdColumn[], event: Struct | undefined): Row | undefined {
    const prefersKey = event === undefined && !this.hasChosenIds && isObject(key.value);
    return (prefersKey ? this.idInKey(key, ids) : undefined) ?? this.idInRow(before, ids) ?? this.idInKey(key, ids);
  }

  /** Returns the values of the table's previous key in a row or its key. Undefined if there is no such key, or they lack a part of it. */
  formerIdOf(row: Data | undefined, key: Data): Row | undefined {
    const former = this.formerIdColumns();
    if (former.length === 0) return undefined;
    try {
      return this.idInRow(row, former) ?? this.idInKey(key, former);
    } catch (error) {
      if (error instanceof DataError) return undefined;
      throw error;
    }
  }

  /** Returns the row id that a record's key contains, or undefined if the key lacks a part of it. */
  idInKey(key: Data, ids: readonly IdColumn[]): Row | undefined {
    return this.#convertWholeId(ids, ({ name }) => this.keyPart(key, name, ids.length));
  }

  idInRow(row: Data | undefined, ids: readonly IdColumn[]): Row | undefined {
    return row === undefined ? undefined : this.#convertWholeId(ids, ({ name }) => findField(row, name));
  }

  #columnOfKeyField(name: string): Field | undefined {
    return this.find(this.key?.columns.find(({ field }) => field === name)?.column ?? name);
  }

  #convertWholeId(ids: readonly IdColumn[], dataOf: (id: IdColumn) => Data): Row | undefined {
    const parts = ids.map(dataOf);
    return parts.some(({ value }) => value === null) ? undefined : ids.map((id, at) => this.#convertId(id, parts[at] as Data));
  }

  #convertId(column: IdColumn, { schema, value }: Data): Datum {
    if (value === null) throw new DataError(`The record has no value for the id column ${column.name}. Check its key, and ${ID_KEY}.`);
    const convert = column.converters.get(schema ?? NO_SCHEMA) ?? createConverter(column, schema, this.#alterations, column.name);
    column.converters.set(schema ?? NO_SCHEMA, convert);
    return convert(value);
  }

  #resolveIdColumn(name: string): IdColumn {
    const field = this.find(name);
    if (field === undefined) throw new MisfitError(`The table lacks the id column ${name}. Add it, or name other columns in ${ID_KEY}.`);
    if (typeof field.type !== 'string') throw new DataError(`The id column ${name} is a ${field.type.type}. Name others in ${ID_KEY}.`);
    return { ...field, at: this.schema.fields.indexOf(field), converters: new WeakMap() };
  }

  #converterOf(schema: Schema | undefined, cache: WeakMap<Schema, StructConverter>, alterations: AlterationListener): StructConverter {
    let converter = cache.get(schema ?? NO_SCHEMA);
    if (converter === undefined) {
      converter = new StructConverter(this.schema, schema, alterations);
      cache.set(schema ?? NO_SCHEMA, converter);
    }
    return converter;
  }
}
