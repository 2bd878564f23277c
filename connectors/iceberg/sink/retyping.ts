/** Changes the types of the columns that cannot hold a record's values, so that neither those nor the stored values change. */
import { type Data, DataError } from 'flotilla/connect';
import { refuseRetypedView } from '../../common/table-records.ts';
import { describeType, type Field, struct, type Type } from '../format/schema.ts';
import { eventOf } from '../rows/changes.ts';
import { createConverter, IGNORE_ALTERATIONS } from '../rows/convert.ts';
import { encodeTableKey, findField, readTableKey } from '../rows/key-columns.ts';
import { keyOf, type RowMapping } from '../rows/mapping.ts';
import { findWiderTypes, type Latitude } from '../rows/widening.ts';
import type { DeletedRows } from '../table/deletes.ts';
import type { Table } from '../table/table.ts';
import { findRewriteObstacle, holdsStoredValues, rewriteColumn } from './column-rewrite.ts';
import { evolveSchema, isMadeBySink, planSchemaEvolution, type RowSample } from './schemas.ts';

/** What a change of a table's columns or key needs from its writer. */
export interface TableEditor {
  readonly table: Table;
  readonly deleted: DeletedRows;
  /** Returns the mapping for the table as it was last loaded. */
  mapping(): RowMapping;
  /** Commits the rows that wait for the table, because they have its present columns and ids. */
  commitPending(): Promise<void>;
}

/**
 * Whether the table's types follow the record's even where its values could be stored somehow, as a date can in a column of integers. That
 * holds for a copy of rows whose types the sink has chosen. Types that a user has chosen are meant to differ.
 */
export function followsTypes(table: Table, { change }: Pick<RowSample, 'change'>): boolean {
  return change.kind === 'upsert' && isMadeBySink(table);
}

/**
 * Widens or replaces each column that does not hold the record's value. It leaves a column alone if no type helps, or if the record may not
 * change it. Returns the names of the changed columns.
 * @throws DataError if a value needs a new column, and the table cannot be rewritten
 */
export async function retypeColumns(editor: TableEditor, sample: RowSample): Promise<string[]> {
  const changed: string[] = [];
  for (const [name, data] of valuesByColumn(editor.mapping(), sample)) {
    if (!(await retypeColumn(editor, sample, name, data))) continue;
    changed.push(name);
    // The first change may only have finished an earlier rewrite, to a type that is too narrow for this value.
    await retypeColumn(editor, sample, name, data);
  }
  return changed;
}

async function retypeColumn(editor: TableEditor, sample: RowSample, name: string, data: Data): Promise<boolean> {
  const { table, deleted } = editor;
  const source = editor.mapping().find(name);
  if (source === undefined) return false;
  const fitsSomehow = fits(source, data);
  if (fitsSomehow && !followsTypes(table, sample)) return false;
  const mayRewrite = eventOf(sample.change) !== undefined || isMadeBySink(table);
  for (const type of findWiderTypes(source.type, data, mayRewrite ? latitudeOf(sample) : 'numbers')) {
    if (await promote(table, source, type)) return true;
    if (!mayRewrite) return false;
    if (type === 'string' || type === 'binary') refuseRetypedView(sample.record, data.schema, source.name);
    const obstacle = await findRewriteObstacle(table, { source, name: source.name });
    if (obstacle !== undefined && fitsSomehow) return false;
    if (obstacle !== undefined)
      throw new DataError(
        `The value of ${source.name} needs the type ${describeType(type)}, but the sink cannot replace that column, because ${obstacle}. ` +
          'Convert the field with a transform, or let a new sink fill a new table.',
      );
    await editor.commitPending();
    if (!(await holdsStoredValues(table, deleted, source, type))) continue;
    await rewriteColumn(table, deleted, { source, name: source.name, type, ...keepIds(table, source) });
    return true;
  }
  return false;
}

/**
 * A copy must take whatever its source has, and a schema says that a new type is meant. But one stray text in a log of plain JSON is more
 * likely a bad record than a reason to turn a column of numbers into text.
 */
function latitudeOf({ change }: RowSample): Latitude {
  return change.kind === 'upsert' || change.after.schema !== undefined ? 'any' : 'numbers';
}

/** Returns the record's values by the names of their columns, with the ids that only its key has. */
function valuesByColumn(mapping: RowMapping, { record, change }: RowSample): Map<string, Data> {
  const values = new Map(Object.keys(change.after.value).map((name) => [name, findField(change.after, name)]));
  const key = keyOf(record);
  const ids = change.kind === 'append' ? [] : mapping.idNames(key);
  for (const name of ids) if (findField(change.after, name).value === null) values.set(name, mapping.keyPart(key, name, ids.length));
  return values;
}

function fits(column: Field, { schema, value }: Data): boolean {
  try {
    if (value !== null) createConverter(column, schema, IGNORE_ALTERATIONS, column.name)(value);
    return true;
  } catch (error) {
    if (error instanceof DataError) return false;
    throw error;
  }
}

/** Gives the column the type if Iceberg allows that without a rewrite, and returns whether it did. */
async function promote(table: Table, column: Field, type: Type): Promise<boolean> {
  const wanted = struct(table.schema.fields.map((field) => (field.id === column.id ? { ...field, type } : field)));
  const promoted = planSchemaEvolution(table, wanted)?.schema.fields.find(({ id }) => id === column.id);
  if (promoted === undefined || JSON.stringify(sortKeys(promoted.type)) !== JSON.stringify(sortKeys(type))) return false;
  await evolveSchema(table, wanted);
  return true;
}

/** Makes types comparable as JSON, whatever the order in which the catalog has listed their keys. */
function sortKeys(value: unknown): unknown {
  if (typeof value !== 'object' || value === null) return value;
  const entries = Object.entries(value).map(([key, each]) => [key, sortKeys(each)] as const);
  return entries.sort(([a], [b]) => (a < b ? -1 : 1));
}

/** A table loses its identifier fields when one of them is replaced. Returns the property that then names the same columns. */
function keepIds({ name: table, schema, metadata }: Table, replaced: Field): { readonly properties?: Record<string, string> } {
  const identifiers = schema['identifier-field-ids'] ?? [];
  if (!identifiers.includes(replaced.id) || readTableKey(table, metadata.properties, schema) !== undefined) return {};
  const columns = schema.fields.filter(({ id }) => identifiers.includes(id)).map(({ name }) => ({ field: name, column: name }));
  return { properties: encodeTableKey({ columns }) };
}
