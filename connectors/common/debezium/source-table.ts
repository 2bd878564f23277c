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

/** A column of a query's result. `type` is set if the connector's conversion can alter its values. */
export interface CheckedColumn {
  readonly name: string;
  readonly type: ComparedType | undefined;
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
 * Returns a function that undoes what a record has altered in a row, such as a zero date that became null or a decimal that became a
 * double. It puts the database's own text in the place of such a value, and changes the record itself.
 */
export function createRestorer(
  config: RecordConfig,
  { keySchema, valueSchema }: RecordTopic,
  columns: readonly CheckedColumn[],
): (record: SourceRecord, row: TextRow) => SourceRecord {
  const restorerFor = (struct: Schema | undefined) => {
    const fields = columns.flatMap(({ name: column, type }, at) => {
      const name = adjustedName(column, config['field.name.adjustment.mode'], false);
      const schema = struct?.fields?.find((field) => field.name === name)?.schema;
      return schema === undefined ? [] : { name, at, isSame: type && createValueCheck(type, schema) };
    });
    return (values: Record<string, Value>, row: TextRow) => {
      for (const { name, at, isSame } of fields) {
        const cell = row[at] ?? null;
        const value = values[name] ?? null;
        if (cell === null || (value !== null && isSame === undefined)) continue;
        const text = cell.toString();
        if (!isSame?.(value, text)) values[name] = text;
      }
    };
  };
  const restoreKey = restorerFor(keySchema);
  const restoreRow = restorerFor(rowSchemaOf(valueSchema));
  return (record, row) => {
    if (record.key) restoreKey(record.key as Record<string, Value>, row);
    restoreRow((record.value as Struct)['after'] as Record<string, Value>, row);
    return record;
  };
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
