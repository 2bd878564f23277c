/** Plans PARTITION BY. */

import { columnAt, type Field, FieldScope, withReplace } from '../../binding/fields.ts';
import { checkKeys, KeyMatcher } from '../../binding/grouping.ts';
import { NameGenerator } from '../../binding/selection.ts';
import { SqlError } from '../../errors.ts';
import type { Checked } from '../../expressions/checked.ts';
import type { Expression, Query } from '../../syntax/tree.ts';
import { hasKey, type KeyColumn, type Relation, type SelectStage } from './relation.ts';
import { kindOf, type RekeyStep } from './steps.ts';

export function starOf({ fields }: Relation): Field[] {
  return fields.filter(({ role }) => role !== 'pseudo');
}

const placesOf = ({ equals }: KeyColumn) => equals.flatMap((each) => (each.kind === 'column' ? each.index : []));

export function planPartitioning(
  query: Query,
  input: Relation,
  source: FieldScope,
): Omit<SelectStage, 'finish'> & { readonly relation: Relation } {
  const [first, second] = query.partitionBy;
  if (first === undefined) return { relation: input, scope: source, itemScope: source, star: starOf(input) };
  if (kindOf(input.step) === 'TABLE')
    throw new SqlError('PARTITION BY needs a stream. To give a table another key, use GROUP BY with an aggregate.', first);
  const expressions = first.kind === 'null' && second === undefined ? [] : query.partitionBy;
  const keys = checkKeys(expressions, source, 'PARTITION BY');
  // Checks whether the PARTITION BY keys are already the input's key, so that no rekey step is needed. Only ordinary columns count. A
  // pseudo column or a window bound as a key becomes a new column, and only the rekey step can add that to the row.
  const isSame = hasKey(input, keys) && expressions.every((each) => each.kind === 'column' && source.field(each).role === 'column');
  const columns = keys.map((key, at): Checked => (isSame ? key : columnAt(input.width + at, key.type)));
  const aliases = new NameGenerator(source);
  const keyFields = expressions.map((expression, at): Field => {
    const field = expression.kind === 'column' ? source.field(expression) : undefined;
    if (field?.role === 'column' || (field?.name === 'ROWTIME' && query.joins.length === 0)) return field;
    return { name: aliases.of(expression), type: (keys[at] as Checked).type, source: undefined, index: input.width + at, role: 'column' };
  });
  const key = columns.map((column, at) => ({ type: column.type, equals: [column], label: labelOf(expressions[at] as Expression, at) }));
  const isWindowed = input.window !== undefined;
  const step: RekeyStep = { kind: 'rekey', input: input.step, keys, isWindowed, oldKey: input.key.map(placesOf) };
  const window = keys.length === 0 ? undefined : input.window;
  const relation = isSame ? { ...input, key } : { ...input, step, key, window, width: input.width + keys.length, placement: undefined };
  const scope = new FieldScope(source.dialect, [...new Set([...keyFields, ...input.fields])]);
  const matcher = new KeyMatcher(expressions, keys, source);
  // Orders the columns of `*` as ksqlDB does: the old key's columns come last, and after a join the pseudo columns are included.
  const old = new Set(input.key.flatMap(placesOf));
  const others = (query.joins.length > 0 ? input.fields : starOf(input)).toSorted(
    (a, b) => Number(old.has(a.index)) - Number(old.has(b.index)),
  );
  return {
    relation,
    scope,
    itemScope: withReplace(scope, (node) => columns[matcher.placeOf(node) ?? -1]),
    star: [...new Set([...keyFields, ...others])],
  };
}

export function labelOf(expression: Expression, at: number): string {
  return expression.kind === 'column' ? expression.name : `its expression number ${at + 1}`;
}
