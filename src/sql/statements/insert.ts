/** Runs INSERT VALUES, which writes rows to the topic of a stream or a table. */

import { FieldScope } from '../binding/fields.ts';
import { columnsIn, PSEUDO_COLUMNS, type Source } from '../catalog/source.ts';
import { RowError, SqlError, suggestion } from '../errors.ts';
import { openEncoder } from '../execution/encoder.ts';
import { keyOf } from '../execution/keys.ts';
import { assigned, check } from '../expressions/check.ts';
import { compile } from '../expressions/compile.ts';
import { refuseRepeats } from '../expressions/type-names.ts';
import type { Expression, Name, StatementOf } from '../syntax/tree.ts';
import { type Column, type Row, typeText, type Value } from '../types.ts';
import { dialectOf, type NewRecord, type StatementContext } from './context.ts';
import { resolveWritableSource } from './persistent.ts';
import { requireOn } from './refusals.ts';
import { checkInsertTarget } from './shadowing.ts';

/** Serializes a row that has all columns of the source. The timestamp defaults to now. @throws RowError */
export type RecordMaker = (row: Row, timestamp?: number) => NewRecord;

/** Checks that the caller may insert into a source, and returns the source with a function that makes its records. @throws SqlError */
export async function openInsert(
  target: Name,
  context: StatementContext,
): Promise<{ readonly source: Source; readonly recordOf: RecordMaker }> {
  const source = await resolveWritableSource(target, context);
  if (source.window !== undefined) throw new SqlError(`${source.name} has windowed keys, so only a query can write to it.`, target);
  await requireOn(source, ['write'], context);
  await checkInsertTarget(source, context);
  const encode = await openEncoder(source, dialectOf(context).name, context.topics.registry, context.signal);
  const keyColumns = columnsIn(source, 'key');
  const recordOf: RecordMaker = (row, timestamp = Math.floor(context.host.wallMs())) => {
    const keys = row.slice(0, keyColumns.length);
    const missing = source.kind === 'TABLE' ? keyColumns[keys.indexOf(null)] : undefined;
    if (missing !== undefined) throw new RowError(`A row of a table needs a value for its key column ${missing.name}.`);
    if (!(timestamp >= 0 && Number.isSafeInteger(Number(timestamp)))) throw new RowError('ROWTIME must be milliseconds since 1970.');
    return { ...encode(keys.every((value) => value === null) ? null : keyOf(keys), row, 0), timestamp };
  };
  return { source, recordOf };
}

/** Runs INSERT VALUES, and returns the number of rows. If one row is invalid, none is written. */
export async function insertValues(statement: StatementOf<'insertValues'>, context: StatementContext): Promise<number> {
  const { source, recordOf } = await openInsert(statement.target, context);
  const all = [...source.columns, PSEUDO_COLUMNS[0] as Column];
  refuseRepeats(statement.columns, 'column');
  const names = all.map(({ name }) => name);
  const places =
    statement.columns.length === 0 ? [...source.columns.keys()] : statement.columns.map((column) => findColumnIndex(column, names));
  const scope = new FieldScope(dialectOf(context), []);
  const report = (error: unknown) => {
    throw error;
  };
  const evaluate = (expression: Expression, { name, type }: Column): Value => {
    const given = check(expression, scope);
    const checked = assigned(given, type, expression);
    if (checked === undefined) throw new SqlError(`${name} is ${typeText(type)}, and this is ${typeText(given.type)}.`, expression);
    return compile(checked, { ...context, report })([]);
  };
  const records = statement.rows.map((expressions) => {
    const place = { start: expressions[0]?.start ?? statement.start, end: expressions.at(-1)?.end ?? statement.end };
    if (expressions.length !== places.length)
      throw new SqlError(`This row needs a value for each of ${places.map((at) => names[at]).join(', ')}.`, place);
    try {
      const row: Row = all.map(() => null);
      for (const [at, index] of places.entries()) row[index] = evaluate(expressions[at] as Expression, all[index] as Column);
      const timestamp = row.pop() as number | null;
      return recordOf(row, timestamp ?? undefined);
    } catch (error) {
      throw error instanceof RowError ? new SqlError(error.message, place) : error;
    }
  });
  await context.topics.send(source.topic, records);
  return records.length;
}

function findColumnIndex(column: Name, names: readonly string[]): number {
  if (names.includes(column.name)) return names.indexOf(column.name);
  throw new SqlError(`There is no column ${column.name} to insert into.${suggestion(column.name, names)}`, column);
}
