/** Plans the forms of top-N in a view: a limit on a rank, ORDER BY with LIMIT, and DISTINCT ON. */
import type { Checked, Comparison } from '../../expressions/checked.ts';
import { MIRRORED } from '../../expressions/compile-conditions.ts';
import { constantOf } from '../../expressions/literals.ts';
import { operatorOf } from '../../expressions/standard/nodes.ts';
import type * as Pull from '../../relational/steps.ts';
import { addAggregate } from './aggregates.ts';
import { exchangeOf, keepFirstColumns, refuse } from './builders.ts';
import type { Lowering } from './context.ts';
import { isAppendOnly } from './growth.ts';
import type { TopNStep, ViewStep } from './steps.ts';

/** The largest N. Each batch of changes reads the first N rows of the groups that it touches. */
export const MAX_TOP_N = 10_000;

type TopN = Pick<TopNStep, 'orderBy' | 'ranking' | 'offset' | 'limit'> & { readonly keys: readonly Checked[] };

function addTopN(input: ViewStep, { keys, ...top }: TopN, lowering: Lowering): TopNStep {
  if (top.limit > MAX_TOP_N)
    refuse(`more than the first ${MAX_TOP_N} rows of a group`, 'Lower the limit, or apply it when you read the view.');
  const state = { name: lowering.nameOf('top'), exchange: exchangeOf(input, keys), isAppendOnly: isAppendOnly(input) };
  return { kind: 'top-n', ...state, ...top, showsRank: true, width: input.width + 1 };
}

/** Plans a function with OVER, together with the conditions directly above it. One of those must limit its rank. */
export function lowerRanking({ input, calls }: Pull.OverStep, conditions: readonly Checked[], lowering: Lowering): ViewStep {
  const [{ function: called, keys, orderBy }] = calls as [Pull.OverCall];
  const { kind: ranking } = called;
  if (calls.length > 1 || (ranking !== 'ROW_NUMBER' && ranking !== 'RANK' && ranking !== 'DENSE_RANK'))
    refuse('OVER, except for one ROW_NUMBER, RANK or DENSE_RANK in a SELECT', 'Compute it in a query that reads the view.');
  const bounds = conditions.map((condition) => rankBoundOf(condition, input.width));
  const limit = Math.min(...bounds.map((bound) => bound?.limit ?? Number.POSITIVE_INFINITY));
  if (limit === Number.POSITIVE_INFINITY)
    refuse(
      `${ranking} without a limit, because one new row could change the rank of all others`,
      'Add a condition such as QUALIFY rank <= 10, or the same in the WHERE of an outer query.',
    );
  const top = addTopN(lowering.lower(input), { keys, orderBy, ranking, offset: 0, limit }, lowering);
  const remaining = conditions.filter((_, at) => !bounds[at]?.isOnlyLimit);
  return lowering.filter(top, remaining);
}

/** Returns the highest rank that a condition allows. `isOnlyLimit` is true if it allows all ranks up to that. */
function rankBoundOf(condition: Checked, rankColumn: number): { limit: number; isOnlyLimit: boolean } | undefined {
  if (!('args' in condition)) return undefined;
  const args = condition.args.map((arg) => (arg.kind === 'coerce' ? (arg.args[0] as Checked) : arg));
  const rankAt = args.findIndex((arg) => arg.kind === 'column' && arg.index === rankColumn);
  const numbers = args.filter((_, at) => at !== rankAt).map(constantOf);
  if (rankAt < 0 || !numbers.every((number) => Number.isInteger(number))) return undefined;
  const highest = Math.max(0, ...(numbers as number[]));
  const written = operatorOf(condition);
  if (written === 'in' || written === 'between') return rankAt === 0 ? { limit: highest, isOnlyLimit: false } : undefined;
  const operator = rankAt === 0 ? written : MIRRORED[written as Comparison];
  if (operator === '<' || operator === '<=') return { limit: operator === '<' ? Math.max(0, highest - 1) : highest, isOnlyLimit: true };
  return operator === '=' ? { limit: highest, isOnlyLimit: highest === 1 } : undefined;
}

export function lowerLimit({ input: sort, offset, count, width }: Pull.LimitStep, lowering: Lowering): ViewStep {
  if (sort.kind !== 'sort') refuse('LIMIT or OFFSET without ORDER BY, because any rows would be right', 'Add ORDER BY.');
  if (count === Number.POSITIVE_INFINITY) refuse('OFFSET without LIMIT', 'Add LIMIT.');
  const top = { keys: [], orderBy: sort.orderBy, ranking: 'ROW_NUMBER', offset, limit: offset + count } as const;
  return keepFirstColumns(addTopN(lowering.lower(sort.input), top, lowering), width);
}

/** Plans DISTINCT as a grouping by all columns, and DISTINCT ON as the first row of each key. */
export function lowerDistinct({ input, keys, orderBy, width }: Pull.DistinctStep, lowering: Lowering): ViewStep {
  const lowered = lowering.lower(input);
  const hasAllColumns = keys.length === width && keys.every((key, at) => key.kind === 'column' && key.index === at);
  if (hasAllColumns) return addAggregate(lowered, keys, [], lowering);
  return keepFirstColumns(addTopN(lowered, { keys, orderBy, ranking: 'ROW_NUMBER', offset: 0, limit: 1 }, lowering), width);
}
