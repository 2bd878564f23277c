/**
 * A captured table's topic and schemas, and the readers that turn its rows into keys and values. A new instance is built for each version
 * of the table's definition.
 */

import { adjustedName, ConnectorError, type Schema, type Struct, type Value } from 'flotilla/connect';
import { UnfitValueError } from '../common/debezium/codec.ts';
import { tableSchemas } from '../common/debezium/envelope.ts';
import { overrideOf } from '../common/debezium/keys.ts';
import { withNativeText } from '../common/debezium/native-texts.ts';
import type { RowTable } from '../common/debezium/records.ts';
import { type Collations, nativeTextOf } from './collations.ts';
import { qualified, type RawRow } from './connection.ts';
import { type Column, debeziumType, type Table } from './ddl/index.ts';
import { dottedName, inSchema, recordKeyOf } from './filters.ts';
import type { Session } from './session.ts';
import type { Alteration } from './types/alteration.ts';
import { type Cell, type CellRow, createTextReader, isDated, isSameCell, selectionOf } from './types/cell.ts';
import { type CellCodec, createCodec } from './types/codecs.ts';
import { convertDefault } from './types/defaults.ts';
import { ZERO_DATE } from './types/times.ts';

const FAILURE_MODE = 'event.converting.failure.handling.mode';
const TO_PASS = `To replace such values, or to pass one that is already in the binlog, set ${FAILURE_MODE}=warn.`;

/** The parts of the task's state that are needed to build a table's topic name, schemas and column readers. */
type CapturedTableOptions = Pick<Session, 'config' | 'filters' | 'events' | 'topics'> & {
  readonly context: Pick<Session['context'], 'warn' | 'reportLoss'>;
};

/** Converts one column of a row to a field of a record. */
interface FieldReader {
  readonly name: string;
  readonly schema: Schema;
  readonly column: Column;
  /** The column's index in a row. */
  readonly at: number;
  readonly read: CellCodec['read'];
  /** The value to use for a date that does not exist, such as 0000-00-00. */
  readonly absent: Value;
}

export class CapturedTable implements RowTable<CellRow> {
  readonly definition: Table;
  /** The table's name, as `database.table`. */
  readonly name: string;
  readonly topic: string;
  readonly keySchema: Schema | undefined;
  readonly valueSchema: Schema;
  readonly hasOldKey = true;
  readonly #options: CapturedTableOptions;
  readonly #key: readonly FieldReader[];
  readonly #row: readonly FieldReader[];
  readonly #emptyKey: Struct;
  readonly #emptyRow: Struct;
  /** For each column, the parser of its SELECT result. Undefined for a column that is in neither the key nor the value. */
  readonly #textReaders: readonly (((bytes: Buffer) => Cell) | undefined)[];
  readonly #warned = new Set<string>();

  constructor(definition: Table, options: CapturedTableOptions, collations: Collations = new Map()) {
    const { config, filters, events } = options;
    const { columns } = definition;
    const name = inSchema(definition);
    const key = recordKeyOf(filters, definition);
    const isInRow = (column: Column) => filters.column(name, column.name);
    const isUsed = (column: Column) => key.includes(column.name) || isInRow(column);
    this.definition = definition;
    this.name = dottedName(definition);
    this.#options = options;
    const readers = columns.flatMap((column, at) => (isUsed(column) ? this.#createFieldReader(column, at) : []));
    if (new Set(readers.map((reader) => reader.name)).size < readers.length)
      throw new ConnectorError(`Two columns of ${this.name} get the same field name. Change field.name.adjustment.mode.`);
    this.#key = key.flatMap((each) => readers.filter(({ column }) => column.name === each));
    this.#row = readers.filter(({ column }) => isInRow(column));
    this.#emptyKey = emptyOf(this.#key);
    this.#emptyRow = emptyOf(this.#row);
    this.#textReaders = columns.map((column) => (isUsed(column) ? createTextReader(column) : undefined));
    this.topic = options.topics.topicOf(name);
    const fields = this.#row.map((each) => ({
      name: each.name,
      schema: withNativeText(each.schema, nativeTextOf(each.column, collations)),
    }));
    const schemas = tableSchemas(config, this.topic, events.sourceSchema, key.length === 0 ? undefined : this.#key, fields);
    this.keySchema = schemas.keySchema;
    this.valueSchema = schemas.valueSchema;
  }

  /** The SQL expression for each column. It is NULL for those that are not captured, so that they are not read. */
  get selections(): string[] {
    return this.definition.columns.map((column, at) => (this.#textReaders[at] ? selectionOf(column) : 'NULL'));
  }

  /** The SELECT list of {@link selections}. */
  get selectList(): string {
    return this.selections.join(', ');
  }

  /** The statement that reads the table for a snapshot. */
  get select(): string {
    return `SELECT ${this.selectList} FROM ${overrideOf(this.#options.config, this.name) ?? qualified(this.definition)}`;
  }

  /** Parses a result row of {@link selectList}. */
  rowOfResult(raw: RawRow): CellRow {
    return this.#textReaders.map((read, at) => (read && raw[at] ? read(raw[at]) : null));
  }

  key(row: CellRow): Struct | null {
    return this.keySchema === undefined ? null : this.#read(this.#key, this.#emptyKey, row);
  }

  row(row: CellRow): Struct {
    return this.#read(this.#row, this.#emptyRow, row);
  }

  isSameKey(before: CellRow, after: CellRow): boolean {
    return this.#key.every(({ at }) => isSameCell(before[at], after[at]));
  }

  isSameRow(before: CellRow, after: CellRow): boolean {
    return this.isSameKey(before, after) && this.#row.every(({ at }) => isSameCell(before[at], after[at]));
  }

  #read(readers: readonly FieldReader[], empty: Struct, row: CellRow): Struct {
    // Copying `empty` makes every field an own property, so that even a column named `__proto__` can be assigned.
    const struct: Record<string, Value> = { ...empty };
    for (const reader of readers) {
      const cell = row[reader.at] as Cell;
      if (cell === null) continue;
      try {
        struct[reader.name] = reader.read(cell) ?? reader.absent;
      } catch (error) {
        if (!(error instanceof UnfitValueError)) throw error;
        this.#handleUnfitValue(reader, error, readers === this.#key);
      }
    }
    return struct;
  }

  /** Handles a value that does not fit its schema: reports that the field stays null, or fails the task if null is not allowed. */
  #handleUnfitValue({ column }: FieldReader, error: UnfitValueError, isKey: boolean): void {
    if (this.#options.config[FAILURE_MODE] === 'fail' || isKey || !column.nullable)
      throw new ConnectorError(`The column ${this.name}.${column.name} has ${error.message}`);
    this.#report(column, { cause: 'does not fit its schema, and became null.', remedy: `The column has ${error.message}` });
  }

  /** Handles a value that a codec has changed: reports it, or fails the task if the configuration does not allow that change. */
  #handleAlteration(column: Column, alteration: Alteration): void {
    const { refusal, remedy } = alteration;
    if (refusal !== undefined && this.#options.config[FAILURE_MODE] === 'fail')
      throw new ConnectorError(`The column ${this.name}.${column.name} has ${refusal} ${remedy} ${TO_PASS}`);
    this.#report(column, alteration);
  }

  #report(column: Column, alteration: Alteration): void {
    const { warn, reportLoss } = this.#options.context;
    const { cause, remedy } = alteration;
    const place = `${this.name}.${column.name}`;
    const warning = `value ${place}`;
    if (!this.#warned.has(place)) warn(warning, `A value of ${place} ${cause} ${remedy}`);
    this.#warned.add(place);
    reportLoss({
      kind: alteration === ZERO_DATE ? 'ignored' : 'skipped',
      unit: 'value',
      place,
      cause: `A value ${cause}`,
      remedy,
      warning,
    });
  }

  #createFieldReader(column: Column, at: number): FieldReader {
    const { config, filters } = this.#options;
    const codec = createCodec(column, config, (alteration) => this.#handleAlteration(column, alteration));
    const fallback = convertDefault(column, config);
    const { typeName } = debeziumType(column);
    const parameters = filters.namesType(this.definition, column.name, typeName) && {
      ...codec.schema.parameters,
      ...typeParameters(column),
    };
    const schema = {
      ...codec.schema,
      ...(parameters && { parameters }),
      ...(column.nullable && { optional: true }),
      ...(fallback !== undefined && { default: fallback }),
    };
    const absent = column.nullable || !isDated(column.type) ? null : (fallback ?? codec.absent ?? codec.read(codec.zero));
    return { name: adjustedName(column.name, config['field.name.adjustment.mode'], false), schema, column, at, read: codec.read, absent };
  }
}

function typeParameters(column: Column): Record<string, string> {
  const { typeName: type, length, scale } = debeziumType(column);
  const parts = Object.entries({ type, length, scale, name: column.name }).filter(([, value]) => value !== undefined);
  return Object.fromEntries(parts.map(([part, value]) => [`__debezium.source.column.${part}`, String(value)]));
}

function emptyOf(readers: readonly FieldReader[]): Struct {
  return Object.fromEntries(readers.map(({ name }) => [name, null]));
}
