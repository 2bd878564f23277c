/** A table's topic and schemas, and the readers that turn its tuples into keys and rows. They are compiled once for each description. */
import { adjustedName, ConnectorError, type Context, type Schema, type Struct, type Value } from 'flotilla/connect';
import { type Codec, UnfitValueError } from '../common/debezium/codec.ts';
import { tableSchemas } from '../common/debezium/envelope.ts';
import { dotted } from '../common/debezium/filters.ts';
import { withNativeText } from '../common/debezium/native-texts.ts';
import type { RowTable } from '../common/debezium/records.ts';
import type { TopicNames } from '../common/debezium/topic-names.ts';
import type { Column, TableDescription } from './catalog.ts';
import type { Config } from './config.ts';
import { SOURCE } from './envelope.ts';
import type { Filters } from './filters.ts';
import type { ChangedRows, Tuple } from './pgoutput.ts';
import { convertDefault } from './types/defaults.ts';
import { createCodec, placeholderOf, type TypeOptions } from './types/index.ts';
import { nativeTextOf } from './types/native-texts.ts';

/** What is needed to build a table's schemas and column readers, and to report values that cannot be kept. */
export interface TableOptions extends TypeOptions, Pick<Context<Config>, 'log' | 'warn' | 'reportLoss'> {
  readonly filters: Filters;
  readonly topics: TopicNames;
}

/** Converts one column of a row to a field of a record. */
interface FieldReader {
  readonly name: string;
  readonly schema: Schema;
  readonly column: Column;
  /** The column's index in a tuple. */
  readonly at: number;
  readonly read: Codec['read'];
  /** The value to use for NULL, and for a column that an old row lacks. */
  readonly absent: Value;
  /** The value to use for a large value that was not sent. Undefined if the value must be read from the table. */
  readonly placeholder: Value | undefined;
}

/** What the catalogs say about the values of the column with the index `at`. */
interface Constraint {
  readonly at: number;
  readonly isRequired: boolean;
  readonly isIdentity: boolean;
  /** The labels, if the column is an enum. */
  readonly labels: ReadonlySet<string> | undefined;
}

const NONE: readonly number[] = [];

export class Table implements RowTable<Tuple> {
  readonly description: TableDescription;
  readonly topic: string;
  /** The names of the columns in the record's key. */
  readonly keyColumns: readonly string[];
  readonly keySchema: Schema | undefined;
  readonly valueSchema: Schema;
  /** True if the replica identity includes all key columns, so that the old row of an update or a delete contains its key. */
  readonly hasOldKey: boolean;
  /** Whether the record's key includes the table's own key, so that changing that key produces a delete and an insert. */
  readonly followsKey: boolean;
  /** The indexes of the columns that appear in keys or values. */
  readonly used: ReadonlySet<number>;
  readonly #options: TableOptions;
  readonly #key: readonly FieldReader[];
  readonly #row: readonly FieldReader[];
  readonly #emptyKey: Struct;
  readonly #emptyRow: Struct;
  readonly #constrained: readonly Constraint[];
  readonly #warned = new Set<FieldReader>();

  constructor(description: TableDescription, options: TableOptions) {
    const { config, filters } = options;
    const { columns } = description;
    const chosen = filters.key(
      description,
      Array.from(columns, ({ name }) => name),
    );
    const key = chosen.length > 0 ? chosen : description.key;
    const isInRow = (column: Column) => filters.column(description, column.name);
    this.description = description;
    this.keyColumns = key;
    this.#options = options;
    const readers = columns.flatMap((column, at) =>
      key.includes(column.name) || isInRow(column) ? this.#createFieldReader(column, at, key) : [],
    );
    this.#key = key.flatMap((name) => readers.filter(({ column }) => column.name === name));
    this.#row = readers.filter(({ column }) => isInRow(column));
    if (new Set(readers.map(({ name }) => name)).size < readers.length)
      throw new ConnectorError(`Two columns of ${dotted(description)} get the same field name. Change field.name.adjustment.mode.`);
    this.#emptyKey = emptyOf(this.#key);
    this.#emptyRow = emptyOf(this.#row);
    this.#constrained = readers
      .map(({ at, column: { isOptional, isIdentity, type } }) => ({
        at,
        isRequired: !isOptional,
        isIdentity,
        labels: type.labels && new Set(type.labels),
      }))
      .filter(({ isRequired, labels }) => isRequired || labels);
    this.used = new Set(readers.map(({ at }) => at));
    this.hasOldKey = this.#key.every(({ column }) => column.isIdentity);
    this.followsKey = this.hasOldKey && description.key.every((name) => key.includes(name));
    this.topic = options.topics.topicOf(description);
    const fields = this.#row.map(({ name, schema, column }) => ({ name, schema: withNativeText(schema, nativeTextOf(column, schema)) }));
    const schemas = tableSchemas(config, this.topic, SOURCE, key.length === 0 ? undefined : this.#key, fields);
    this.keySchema = schemas.keySchema;
    this.valueSchema = schemas.valueSchema;
  }

  key(tuple: Tuple): Struct | null {
    return this.keySchema === undefined ? null : this.#read(this.#key, this.#emptyKey, tuple);
  }

  row(tuple: Tuple): Struct {
    return this.#read(this.#row, this.#emptyRow, tuple);
  }

  isSameKey(before: Tuple, after: Tuple): boolean {
    return this.#key.every(({ at }) => before[at] === after[at]);
  }

  isSameRow(before: Tuple, after: Tuple): boolean {
    return this.#row.every(({ at, column }) => column.isIdentity && before[at] === after[at]);
  }

  /**
   * Whether a row fits this description. It does not if it has NULL in a required column or an unknown enum label, which means that the
   * catalogs were different when it was written.
   * @param isOld Whether it is the old row of a change, which has only the columns of the replica identity.
   */
  fits(tuple: Tuple, isOld = false): boolean {
    for (const { at, isRequired, isIdentity, labels } of this.#constrained) {
      if (isOld && !isIdentity) continue;
      const text = tuple[at];
      if (text === null ? isRequired : text !== undefined && labels?.has(text) === false) return false;
    }
    return true;
  }

  /**
   * Returns the indexes of the large (TOAST) values that an update did not send and that must be read from the table. A configured
   * placeholder stands for one only if the row's key is unchanged, so that consumers have the earlier value. `mayBeNew` means that they
   * may lack the row even so.
   */
  lostValues(before: Tuple | undefined, sent: Tuple, mayBeNew: boolean): readonly number[] {
    if (!sent.includes(undefined)) return NONE;
    const after = fillUnsentValues(before, sent);
    const isMoved = mayBeNew || (before !== undefined && this.hasOldKey && !this.isSameKey(before, after));
    const unsent = this.#row.filter(({ at, placeholder }) => after[at] === undefined && (isMoved || placeholder === undefined));
    const inKey = this.#key.filter(({ at }) => after[at] === undefined);
    return [...unsent, ...inKey].map(({ at }) => at);
  }

  #read(readers: readonly FieldReader[], empty: Struct, tuple: Tuple): Struct {
    // Copying `empty` makes every field an own property, so that even a column named `__proto__` can be assigned.
    const struct: Record<string, Value> = { ...empty };
    for (const reader of readers) {
      const text = tuple[reader.at];
      try {
        struct[reader.name] =
          typeof text === 'string' ? reader.read(text) : text === null ? reader.absent : (reader.placeholder ?? reader.absent);
      } catch (error) {
        if (!(error instanceof UnfitValueError)) throw error;
        this.#handleUnfitValue(reader, error, readers === this.#key);
      }
    }
    return struct;
  }

  /** Handles a value that does not fit its schema: reports that the field stays null, or fails the task if null is not allowed. */
  #handleUnfitValue(reader: FieldReader, error: UnfitValueError, isKey: boolean): void {
    const mode = this.#options.config['event.converting.failure.handling.mode'];
    const reason = `The column ${dotted(this.description)}.${reader.column.name} has ${error.message}`;
    if (mode === 'fail' || isKey || !reader.schema.optional) throw new ConnectorError(reason);
    const place = `${dotted(this.description)}.${reader.column.name}`;
    this.#options.reportLoss({
      kind: mode === 'skip' ? 'ignored' : 'skipped',
      unit: 'value',
      place,
      cause: 'A value does not fit its schema, and became null, as event.converting.failure.handling.mode allows.',
      detail: reason,
      remedy: "Name the column's type in text.types, and take a new snapshot.",
      warning: `value ${place}`,
    });
    if (mode === 'skip' || this.#warned.has(reader)) return;
    this.#options.log.warn('postgresql.value-dropped', { reason });
    this.#options.warn(`value ${place}`, `A value became null. ${reason}`);
    this.#warned.add(reader);
  }

  #createFieldReader(column: Column, at: number, key: readonly string[]): FieldReader[] {
    const { config, log, warn } = this.#options;
    const codec = createCodec(column.type, this.#options);
    if (codec === undefined) {
      const reason = `The column ${dotted(this.description)}.${column.name} has the unknown type ${column.type.name}.`;
      const advice = 'To capture its text, remove include.unknown.datatypes.';
      // A key column cannot be left out, because different rows would then have the same key.
      if (key.includes(column.name)) throw new ConnectorError(`${reason} It is a part of the key. ${advice}`);
      log.warn('postgresql.column-left-out', { reason, advice });
      warn(`column ${dotted(this.description)}.${column.name}`, `${reason} Records lack it. ${advice}`);
      return [];
    }
    const fallback = convertDefault(column, codec, config);
    const schema = { ...codec.schema, ...(column.isOptional && { optional: true }), ...(fallback !== undefined && { default: fallback }) };
    const absent = column.isOptional ? null : (fallback ?? codec.absent ?? codec.read(codec.zero));
    const name = adjustedName(column.name, config['field.name.adjustment.mode'], false);
    // A placeholder says that a value is unchanged, which is not known of a generated one that the stream lacks.
    const placeholder = column.isGenerated ? undefined : placeholderOf(column.type, schema, config);
    return [{ name, schema, column, at, read: codec.read, absent, placeholder }];
  }
}

/** Fills the large (TOAST) values that the server did not send in the new row from the old row, where the old row has them. */
export function fillUnsentValues(before: Tuple | undefined, sent: Tuple): Tuple {
  if (before === undefined || !sent.includes(undefined)) return sent;
  return sent.map((text, at) => (text === undefined ? (before[at] ?? text) : text));
}

/** Relaxes the current description's NOT NULL constraints and enum labels, so that `rows` fit, and so does every row that fit `old`. */
export function widenDescription(current: TableDescription, old: TableDescription, rows: ChangedRows): TableDescription {
  const columns = current.columns.map((column, at): Column => {
    const texts = [rows.after?.[at], column.isIdentity ? rows.before?.[at] : undefined];
    const earlier = old.columns[at];
    const { labels } = column.type;
    const isLoosened = !column.isOptional && (texts.includes(null) || earlier?.isOptional === true);
    const all = labels && [...new Set([...labels, ...(earlier?.type.labels ?? []), ...texts.filter((text) => typeof text === 'string')])];
    return { ...column, ...(isLoosened && { isOptional: true, expression: null }), ...(all && { type: { ...column.type, labels: all } }) };
  });
  return { ...current, columns };
}

function emptyOf(readers: readonly FieldReader[]): Struct {
  return Object.fromEntries(readers.map(({ name }) => [name, null]));
}
