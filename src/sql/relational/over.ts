/** Plans the calls with OVER, and QUALIFY. */

import { columnAt, withReplace } from '../binding/fields.ts';
import { checkKeys } from '../binding/grouping.ts';
import { SqlError, suggestion } from '../errors.ts';
import { check, checkCall, checkCondition } from '../expressions/check.ts';
import type { CheckedColumn, Scope } from '../expressions/checked.ts';
import { unifiedList } from '../expressions/coercion.ts';
import { literalOf } from '../expressions/literals.ts';
import { checkOrdering } from '../ksql/plan/ranks.ts';
import { checkItem } from '../ksql/plan/select.ts';
import type { Call, Expression, Query } from '../syntax/tree.ts';
import { BIGINT, DOUBLE, INTEGER, NULL } from '../types.ts';
import { addFilter, conjunctsIn } from './filters.ts';
import { checkFrame, NamedWindows } from './frames.ts';
import { lateExpressionsOf } from './groups.ts';
import { findAll, type Planner } from './planner.ts';
import type { ItemAliases, ScopedStep } from './scopes.ts';
import type { OverCall, OverFunction, Step } from './steps.ts';

const RANKINGS = ['ROW_NUMBER', 'RANK', 'DENSE_RANK', 'PERCENT_RANK', 'CUME_DIST'] as const;
const NAMES: readonly string[] = [...RANKINGS, 'NTILE', 'LAG', 'LEAD', 'FIRST_VALUE', 'LAST_VALUE', 'NTH_VALUE'];

export function planOver(query: Query, input: ScopedStep, aliases: ItemAliases, planner: Planner): ScopedStep {
  const { functions } = input.scope.dialect;
  const needsOver = (node: Expression) => node.kind === 'call' && (node.over || (NAMES.includes(node.name) && !functions.has(node.name)));
  const nodes = findAll(lateExpressionsOf(query), needsOver) as Call[];
  const { qualify } = query;
  if (nodes.length === 0 && qualify === undefined) return input;
  if (nodes.length === 0) throw new SqlError('QUALIFY needs a function with OVER. To filter rows, use WHERE or HAVING.', qualify);
  const inner = aliases.addTo(input.scope);
  const windows = new NamedWindows(query, planner);
  const calls: OverCall[] = [];
  const byId = new Map<string, CheckedColumn>();
  const columns = new Map<Expression, CheckedColumn>();
  for (const node of nodes) {
    const call = checkOver(node, windows, inner);
    const id = JSON.stringify(call);
    if (!byId.has(id)) {
      byId.set(id, columnAt(input.step.width + calls.length, typeOf(call.function)));
      calls.push(call);
    }
    columns.set(node, byId.get(id) as CheckedColumn);
  }
  const step: Step = { kind: 'over', input: input.step, calls, width: input.step.width + calls.length };
  const scope = withReplace(input.scope, (node) => columns.get(node) ?? input.scope.replace?.(node));
  if (qualify === undefined) return { step, scope };
  return { step: addFilter(step, conjunctsIn(checkCondition(qualify, aliases.addTo(scope, 'aliases'), 'QUALIFY'))), scope };
}

function typeOf(called: OverFunction) {
  if (called.kind === 'PERCENT_RANK' || called.kind === 'CUME_DIST') return DOUBLE;
  if (called.kind === 'NTILE') return INTEGER;
  return 'value' in called ? called.value.type : called.kind === 'aggregate' ? called.call.type : BIGINT;
}

function checkOver(node: Call, windows: NamedWindows, scope: Scope): OverCall {
  if (node.over === undefined) throw new SqlError(`${node.name} needs OVER, as in ${node.name}(…) OVER (ORDER BY column).`, node);
  const over = windows.resolve(node.over);
  return {
    function: checkFunction(node, scope),
    keys: checkKeys(over.partitionBy, scope, 'PARTITION BY'),
    orderBy: over.orderBy.map((ordering) => checkOrdering(ordering, scope)),
    frame: checkFrame(over, scope),
  };
}

function checkFunction(node: Call, scope: Scope): OverFunction {
  const { name, args, isDistinct } = node;
  const found = scope.dialect.functions.get(name);
  if (found?.kind === 'aggregate') return { kind: 'aggregate', call: checkCall(node, found, scope), isDistinct };
  if (!NAMES.includes(name)) {
    const meant = found === undefined ? suggestion(name, [...NAMES, ...scope.dialect.functions.keys()]) : '';
    throw new SqlError(`OVER goes with ${NAMES.join(', ')} and the aggregates, and ${name} is none of them.${meant}`, node);
  }
  if (isDistinct) throw new SqlError(`DISTINCT is for aggregate functions, and ${name} is not one.`, node);
  if (node.filter || node.orderBy || node.withinGroup)
    throw new SqlError(`FILTER and an order of the arguments are for aggregate functions, and ${name} is not one.`, node);
  if (name === 'NTILE') return { kind: name, buckets: parseCountArgument(node, 1) };
  if (name.endsWith('_VALUE')) return checkNth(node, scope);
  const ranking = RANKINGS.find((each) => each === name);
  if (ranking === undefined) return checkNeighbour(node, scope);
  if (args[0] !== undefined) throw new SqlError(`${name} takes no arguments. Put the column into ORDER BY.`, args[0]);
  return { kind: ranking };
}

/** Checks that the call has `length` arguments and that the last is a positive integer literal, and returns that integer. */
function parseCountArgument(node: Call, length: number): number {
  const last = node.args.at(-1);
  const count = node.args.length === length && last?.kind === 'integer' ? Number(last.text) : 0;
  if (count >= 1 && Number.isSafeInteger(count)) return count;
  throw new SqlError(`${node.name} takes ${length > 1 ? 'a value and ' : ''}a whole number of 1 or more, as a literal.`, node);
}

function checkNth(node: Call, scope: Scope): OverFunction {
  const { name, args } = node;
  const place = name === 'NTH_VALUE' ? parseCountArgument(node, 2) - 1 : name === 'FIRST_VALUE' ? 0 : -1;
  if (args[0] === undefined || args[0].kind === 'lambda' || (name !== 'NTH_VALUE' && args.length > 1))
    throw new SqlError(`${name} takes one value.`, node);
  return { kind: 'nth', value: checkItem(args[0], scope), place };
}

function checkNeighbour(node: Call, scope: Scope): OverFunction {
  const [first, count, third] = node.args;
  if (first === undefined || first.kind === 'lambda' || third?.kind === 'lambda' || node.args.length > 3)
    throw new SqlError(`${node.name} takes a value, and perhaps a number of rows and a default.`, node);
  const rows = count === undefined ? 1 : count.kind === 'integer' ? Number(count.text) : -1;
  if (rows < 0) throw new SqlError(`The number of rows of ${node.name} must be a whole number of 0 or more.`, count);
  const given = [checkItem(first, scope), third === undefined ? literalOf(null, NULL) : check(third, scope)];
  const [value, fallback] = unifiedList(given, [first, third ?? node]).items;
  return { kind: 'neighbour', value, fallback, distance: node.name === 'LAG' ? -rows : rows } as OverFunction;
}
