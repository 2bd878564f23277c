/** Fits the result of INSERT INTO … SELECT to the columns of its target. */

import { columnAt } from '../binding/fields.ts';
import { columnsIn, type Source } from '../catalog/source.ts';
import { SqlError } from '../errors.ts';
import { assigned, coerced } from '../expressions/check.ts';
import type { Checked } from '../expressions/checked.ts';
import { withWholeQuotients } from '../expressions/whole-quotients.ts';
import { adaptKey, adaptsTo } from '../ksql/plan/key-types.ts';
import type { PersistentQueryPlan } from '../ksql/plan/query.ts';
import { kindOf, type RekeyStep } from '../ksql/plan/steps.ts';
import type { Query } from '../syntax/tree.ts';
import { columnText, isSameType } from '../types.ts';

/**
 * Checks the columns of INSERT INTO … SELECT against the target, and returns the root step with its values widened to the target's types.
 */
export function fitToSink({ root, columns, window }: PersistentQueryPlan, sink: Source, query: Query): PersistentQueryPlan['root'] {
  if (sink.kind === 'TABLE' || kindOf(root) === 'TABLE') throw new SqlError('INSERT INTO … SELECT needs a stream on both sides.', query);
  if (JSON.stringify(window) !== JSON.stringify(sink.window))
    throw new SqlError(`The query's keys and those of ${sink.name} must have the same window, or none.`, query);
  const items = sink.columns.map(({ name, type, role }, at) => {
    const column = columns[at];
    const item = root.items[at] as Checked;
    if (column?.name !== name || column.role !== role) return undefined;
    if (role === 'key') return isSameType(column.type, type) || adaptsTo(column.type, type) ? item : undefined;
    if (adaptsTo(item.type, type)) return adaptKey(withWholeQuotients(item, type), type);
    return (
      coerced(item, type, query) ?? (item.kind === 'literal' && item.type.kind === 'DECIMAL' ? assigned(item, type, query) : undefined)
    );
  });
  if (columns.length === items.length && !items.includes(undefined)) return withKeyTypes({ ...root, items: items as Checked[] }, sink);
  const listed = (some: Source['columns']) => some.map((each) => columnText(each) + (each.role === 'key' ? ' KEY' : '')).join(', ');
  throw new SqlError(`The query gives (${listed(columns)}), but ${sink.name} has (${listed(sink.columns)}).`, query.items[0]);
}

/** Converts the result's key columns to the target's key types, if they differ because they were inferred from an undeclared topic. */
function withKeyTypes(root: PersistentQueryPlan['root'], sink: Source): PersistentQueryPlan['root'] {
  const row = root.items.map(({ type }, at) => columnAt(at, type));
  const keys = columnsIn(sink, 'key').map(({ type }, at) => adaptKey(row[at] as Checked, type));
  if (keys.every((key, at) => key === row[at])) return root;
  const input: RekeyStep = { kind: 'rekey', input: root, keys, isWindowed: sink.window !== undefined, oldKey: keys.map((_, at) => [at]) };
  return { kind: 'project', input, items: [...keys.map(({ type }, at) => columnAt(row.length + at, type)), ...row.slice(keys.length)] };
}
