/** The parts of a table for `flotilla connect verify` that the sources share. */
import {
  adjustedName,
  type ComparedType,
  ConnectorError,
  createValueCheck,
  Decimal,
  LOGICAL,
  type Schema,
  type SourceRecord,
  type SourceTableContext,
  type Struct,
  type Value,
} from 'flotilla/connect';
import type { RecordConfig } from './keys.ts';
import type { RecordTopic } from './records.ts';
import { TopicNames } from './topic-names.ts';

/** How the database itself says what a column holds. It shares no code with the connector's conversion, and so none of its mistakes. */
export interface ColumnCheck {
  /** The SQL expression whose result is compared with the record's value. */
  readonly selection: string;
  readonly type: ComparedType;
  /** Converts the result. Default: its text is the value. */
  readonly parse?: ((text: string) => NonNullable<Value>) | undefined;
  /** Takes from a record's value what the result has, such as the coordinates of a shape. Default: the value is compared as it is. */
  readonly extract?: ((value: NonNullable<Value>) => Value) | undefined;
}

/** A column of a table. */
export interface CheckedColumn {
  readonly name: string;
  /** The SQL expression from which the connector makes the record's value. */
  readonly selection: string;
  /** Returns the check for a field with this schema, or undefined if the database has no form that says the same. */
  checkOf(schema: Schema): ColumnCheck | undefined;
}

/** A row of a query's result, with the database's text for each value. */
type TextRow = readonly (string | Buffer | null)[];

/** Returns the captured table that a user has named. Letter case counts only if it has to. @throws ConnectorError */
export function chooseTable<Table>(captured: readonly Table[], nameOf: (table: Table) => string, given: string): Table {
  const wanted = given.toLowerCase();
  const alike = captured.filter((table) => nameOf(table).toLowerCase() === wanted);
  const found = alike.length === 1 ? alike[0] : alike.find((table) => nameOf(table) === given);
  if (found !== undefined) return found;
  const meant = alike[0] ?? captured.find((table) => nameOf(table).toLowerCase().endsWith(`.${wanted}`));
  const advice = meant === undefined ? 'Give its name with the schema or the database.' : `Did you mean ${nameOf(meant)}?`;
  throw new ConnectorError(`The connector captures no table named ${given}. ${advice}`);
}

/** Returns the topics that the connector has assigned. It stores no new assignment. */
export function storedTopicNames(context: SourceTableContext<RecordConfig>): TopicNames {
  return new TopicNames({ ...context, destination: undefined, resyncs: undefined });
}

/**
 * Plans the query for a table's rows. Its `selections` are those of the columns, followed by what the checks need besides.
 *
 * `restore` undoes what a record has altered in a row of that query, such as a NULL that became 0 or a decimal that became a double. It
 * puts the database's own form in the place of such a value, and changes the record itself.
 */
export function planChecks(config: RecordConfig, { keySchema, valueSchema }: RecordTopic, columns: readonly CheckedColumn[]) {
  const selections = columns.map(({ selection }) => selection);
  const placeOf = (selection: string) => (selections.includes(selection) ? selections.indexOf(selection) : selections.push(selection) - 1);
  const restorerFor = (struct: Schema | undefined) => {
    const fields = columns.flatMap((column) => {
      const name = adjustedName(column.name, config['field.name.adjustment.mode'], false);
      const schema = struct?.fields?.find((field) => field.name === name)?.schema;
      if (schema === undefined) return [];
      const check = column.checkOf(schema);
      return { name, at: placeOf((check ?? column).selection), parse: check?.parse, isSame: check && comparerOf(check, schema) };
    });
    return (values: Record<string, Value>, row: TextRow) => {
      for (const { name, at, parse, isSame } of fields) {
        const text = row[at]?.toString();
        const value = values[name] ?? null;
        const own = text === undefined ? null : (parse?.(text) ?? text);
        if (own === null || value === null || isSame?.(value, own) === false) values[name] = own;
      }
    };
  };
  const restoreKey = restorerFor(keySchema);
  const restoreRow = restorerFor(rowSchemaOf(valueSchema));
  const restore = (record: SourceRecord, row: TextRow): SourceRecord => {
    if (record.key) restoreKey(record.key as Record<string, Value>, row);
    restoreRow((record.value as Struct)['after'] as Record<string, Value>, row);
    return record;
  };
  return { selections, restore };
}

function comparerOf({ type, extract }: ColumnCheck, schema: Schema): (value: NonNullable<Value>, own: NonNullable<Value>) => boolean {
  if (extract === undefined) return createValueCheck(type, schema);
  const isSame = createValueCheck(type, undefined);
  return (value, own) => isSame(extract(value), own);
}

/** Fills the required fields of a made-up row's record, because transforms and sinks refuse a null there. */
export function withRequiredFields(record: SourceRecord): SourceRecord {
  const event = record.value as Struct;
  const after = fill(event['after'] ?? null, rowSchemaOf(record.valueSchema));
  return { ...record, key: fill(record.key ?? null, record.keySchema), value: { ...event, after } };
}

function rowSchemaOf(envelope: Schema | undefined): Schema | undefined {
  return envelope?.fields?.find(({ name }) => name === 'after')?.schema;
}

function fill(struct: Value, schema: Schema | undefined): Value {
  if (schema?.fields === undefined) return struct;
  const fieldOf = (name: string, field: Schema) => (struct as Struct | null)?.[name] ?? (field.optional ? null : zeroOf(field));
  return Object.fromEntries(schema.fields.map(({ name, schema }) => [name, fieldOf(name, schema)]));
}

function zeroOf(schema: Schema): Value {
  if (schema.name === LOGICAL.decimal) return new Decimal(0n, Number(schema.parameters?.['scale'] ?? 0));
  const zeros: Partial<Record<Schema['type'], Value>> = { boolean: false, string: '', bytes: Uint8Array.of(0), array: [], map: new Map() };
  return schema.type === 'struct' ? fill(null, schema) : (zeros[schema.type] ?? 0);
}
