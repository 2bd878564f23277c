/** Plans a table function in FROM. */

import { columnAt, type Field } from '../binding/fields.ts';
import { SqlError } from '../errors.ts';
import { checkCall } from '../expressions/check.ts';
import { checkField } from '../expressions/check-containers.ts';
import type { Checked } from '../expressions/checked.ts';
import { functionNamed } from '../expressions/overloads.ts';
import { columnsOf } from '../expressions/walk.ts';
import { tableFunctionOf } from '../functions/definition.ts';
import type { FromItemOf } from '../syntax/tree.ts';
import { BIGINT } from '../types.ts';
import type { RightRelation } from './joins.ts';
import type { QueryScope } from './planner.ts';
import { SINGLE } from './step-builders.ts';
import { scopeFor } from './subqueries.ts';

/** One column that a table function in FROM produces, with the expression that computes it. */
interface FunctionColumn {
  readonly name: string;
  /** The name that PostgreSQL would give the column, which is the function's alias. A pull query accepts both names. */
  readonly standardName?: string | undefined;
  readonly value: Checked;
}

/** Plans a call of a table function in FROM. `before` has the fields of the earlier sources, which its arguments may use. */
export function planTableFunction(
  item: FromItemOf<'function'>,
  alias: string,
  before: readonly Field[],
  around: QueryScope,
): RightRelation {
  const { call: node } = item;
  around.planner.countSource(item);
  const fn = tableFunctionOf(functionNamed(around.planner.dialect.functions, node.name, node));
  if (fn === undefined) throw new SqlError(`${node.name} is no table function. Call it in SELECT, or put UNNEST around an array.`, node);
  const scope = scopeFor([node], before, around);
  // UNNEST with several arrays becomes one call per array, whose items are zipped into rows.
  const nodes = node.name === 'UNNEST' && !fn.isOwn && node.args.length > 1 ? node.args.map((arg) => ({ ...node, args: [arg] })) : [node];
  const calls = nodes.map((each) => checkCall(each, fn, scope));
  const { columns = [] } = fn;
  const made = calls.flatMap(({ type }, at): FunctionColumn[] => {
    const value = columnAt(at, type);
    if (columns.length > 1) return columns.map((name) => ({ name, value: checkField(value, { ...node, name }) }));
    // The alias of a function with one column also names that column.
    return at === 0 ? [{ name: columns[0] ?? alias, standardName: alias, value }] : [{ name: `${alias}_${at}`, value }];
  });
  if (item.hasOrdinality) made.push({ name: 'ORDINALITY', value: columnAt(calls.length, BIGINT) });
  return {
    step: { kind: 'lateral', input: SINGLE, calls, items: made.map(({ value }) => value), conditions: undefined, width: made.length },
    fields: made.map(({ value, ...names }, index) => ({ ...names, type: value.type, source: alias, index, role: 'column' })),
    times: [],
    isTable: false,
    isLateral: calls.some((call) => columnsOf(call).size > 0),
  };
}
