/** Plans the first N rows of each group: `ROW_NUMBER() OVER (PARTITION BY … ORDER BY …)` with `QUALIFY … <= N`. */

import { columnAt } from '../../binding/fields.ts';
import { checkKeys } from '../../binding/grouping.ts';
import type { PlannedOrdering } from '../../binding/ordering.ts';
import { SqlError } from '../../errors.ts';
import { check } from '../../expressions/check.ts';
import type { Scope } from '../../expressions/checked.ts';
import { isOrderable } from '../../expressions/compare.ts';
import { collated } from '../../expressions/standard/collation.ts';
import type { Call, Expression, Query } from '../../syntax/tree.ts';
import { BIGINT, typeText } from '../../types.ts';
import { determinesWindowEnd, keepMsOf } from './expiry.ts';
import { canonicalKey } from './key-types.ts';
import type { KeyColumn, Planner, Relation } from './relation.ts';
import type { RankStep } from './steps.ts';

/** The largest N that a streaming query may keep. One change near the top updates the rank of every row below it. */
export const MAX_RANK = 1_000;
const FORM = 'ROW_NUMBER() OVER (PARTITION BY … ORDER BY …) AS name in SELECT, and QUALIFY name <= number';

/** A clause that keeps only the top rows. `call` is the ranking function's call, and `limit` is the highest rank that is kept. */
export interface TopNClause {
  readonly call: Call;
  readonly limit: number;
}

/** Returns the call that QUALIFY limits, or undefined if the query has no QUALIFY. */
export function parseRanking({ qualify, items }: Query): TopNClause | undefined {
  if (qualify === undefined) return undefined;
  const wrong = new SqlError(`A streaming query ranks rows with ${FORM}.`, qualify);
  if (qualify.kind !== 'comparison' || qualify.left.kind !== 'column' || qualify.right.kind !== 'integer') throw wrong;
  const { left, operator, right } = qualify;
  const item = items.find((each) => each.kind === 'expression' && each.alias?.name === left.name);
  const call = item?.kind === 'expression' ? item.expression : undefined;
  if (call?.kind !== 'call' || call.name !== 'ROW_NUMBER' || call.args.length > 0 || !call.over?.orderBy.length) throw wrong;
  if (call.over.base !== undefined || call.over.frame !== undefined) throw wrong;
  const limit = Number(right.text) - Number(operator === '<');
  if (operator !== '<' && operator !== '<=' && !(operator === '=' && limit === 1)) throw wrong;
  if (limit < 1 || limit > MAX_RANK) throw new SqlError(`A streaming query keeps 1 to ${MAX_RANK} rows of each group.`, right);
  return { call, limit };
}

export function refuseOver(node: Expression): never {
  throw new SqlError(`In a streaming query, OVER works only as ${FORM}.`, node);
}

export function checkOrdering({ expression, ...order }: Query['orderBy'][number], scope: Scope): PlannedOrdering {
  const checked = check(expression, scope);
  if (!isOrderable(checked.type)) throw new SqlError(`Values of the type ${typeText(checked.type)} have no order.`, expression);
  // In PostgreSQL's dialect null sorts as the greatest value, so it comes first with DESC.
  const { isDescending, areNullsFirst = isDescending && scope.dialect.name === 'postgresql' } = order;
  return { expression: collated(checked, scope.dialect), isDescending, areNullsFirst };
}

/**
 * Type-checks a `ROW_NUMBER() OVER (…)` call. Returns a function that adds the rank step, to be called once the input has all its columns.
 */
export function planRank({ call, limit }: TopNClause, scope: Scope, planner: Planner): (input: Relation) => Relation {
  const { partitionBy = [], orderBy: orderings = [] } = call.over ?? {};
  const keys = checkKeys(partitionBy, scope, 'PARTITION BY');
  const groups = keys.map((key) => canonicalKey(key, call));
  const orderBy = orderings.map((ordering) => checkOrdering(ordering, scope));
  return (input) => {
    const keepMs = input.window && keepMsOf(input.step);
    const expiry = keepMs === undefined ? undefined : { keepMs, isPerWindow: keys.some((key) => determinesWindowEnd(input.step, key)) };
    const step: RankStep = { kind: 'rank', input: input.step, name: planner.nameOf('rank'), keys: groups, orderBy, limit, expiry };
    const key: KeyColumn[] = [
      ...keys.map((each, at) => ({ type: each.type, equals: [each], label: `expression ${at + 1} of PARTITION BY` })),
      { type: BIGINT, equals: [columnAt(input.width, BIGINT)], label: 'ROW_NUMBER()' },
    ];
    return { step, width: input.width + 1, fields: input.fields, key, window: undefined, placement: undefined };
  };
}
