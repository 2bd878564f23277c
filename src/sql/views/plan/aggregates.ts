/** Plans a view's GROUP BY, and the set operations that count rows. */

import { columnAt, idOf } from '../../binding/fields.ts';
import type { Checked, CheckedCall } from '../../expressions/checked.ts';
import { literalOf } from '../../expressions/literals.ts';
import { standard } from '../../expressions/standard/nodes.ts';
import { columnsOf } from '../../expressions/walk.ts';
import type * as Pull from '../../relational/steps.ts';
import { BIGINT, BOOLEAN, INTEGER, INTERVAL } from '../../types.ts';
import { addFilter, addProjection, appendColumns, columnsFrom, exchangeOf, keepFirstColumns, refuse } from './builders.ts';
import type { Lowering } from './context.ts';
import { isAppendOnly } from './growth.ts';
import type { AggregateStep, AggregateStrategy, ViewStep } from './steps.ts';

/** PostgreSQL's aggregates whose state has a fixed size, and from which a row can be subtracted exactly. */
const RUNNING = /^(?:SUM|AVG|EVERY|BOOL_(?:AND|OR)|VARIANCE|VAR_\w+|STDDEV\w*|CORR|COVAR_\w+|REGR_\w+)$/;

export function lowerGroups(step: Pull.GroupStep, lowering: Lowering): ViewStep {
  if (step.window !== undefined) refuse('a WINDOW clause', "Write FROM TUMBLE(source, time, INTERVAL '1 minute'), or HOP or SESSION.");
  const bySession = groupBySessionStart(step);
  if (bySession !== undefined) return lowering.lower(bySession);

  // The keys and arguments are computed before the exchange, which can then merge the rows that are equal in them.
  const items = [...step.keys];
  const columnFor = (arg: Checked): Checked => {
    if (arg.kind === 'literal') return arg;
    const known = items.findIndex((item, at) => at >= step.keys.length && idOf(item) === idOf(arg));
    return columnAt(known >= 0 ? known : items.push(arg) - 1, arg.type);
  };
  const calls = step.aggregates.map(({ call, isDistinct }) => ({ call: { ...call, args: call.args.map(columnFor) }, isDistinct }));
  const input = lowering.project(lowering.lower(step.input), items);
  const keys = step.keys.map(({ type }, at) => columnAt(at, type));
  return step.sets === undefined ? addAggregate(input, keys, calls, lowering) : addGroupingSets(input, keys, calls, step.sets, lowering);
}

export function addAggregate(
  input: ViewStep,
  keys: readonly Checked[],
  calls: readonly Pull.AggregateCall[],
  lowering: Lowering,
): AggregateStep {
  const aggregates = calls.map(({ call, isDistinct }) => ({ call, isDistinct, strategy: strategyOf(call, input) }));
  const permanentGroups = keys.length === 0 ? [[]] : [];
  const name = lowering.nameOf('group');
  return { kind: 'aggregate', name, exchange: exchangeOf(input, keys), aggregates, permanentGroups, width: keys.length + calls.length };
}

function strategyOf({ name, isStandard, clauses }: CheckedCall, input: ViewStep): AggregateStrategy {
  if (name.endsWith('_BY_OFFSET'))
    refuse(`${name}, because its rows have no order of arrival`, 'Write SELECT DISTINCT ON (key) … ORDER BY key, time DESC.');
  if (clauses?.orderBy !== undefined) return 'recomputed';
  if (name === 'MIN' || name === 'MAX') return isAppendOnly(input) ? 'running' : 'extreme';
  return name === 'COUNT' || (isStandard && RUNNING.test(name)) ? 'running' : 'recomputed';
}

/** Makes a row for each grouping set, with null for the keys that the set lacks, and groups by the keys and the set's number. */
function addGroupingSets(
  input: ViewStep,
  keys: readonly Checked[],
  calls: readonly Pull.AggregateCall[],
  sets: readonly (readonly boolean[])[],
  lowering: Lowering,
): ViewStep {
  const keysOf = (set: readonly boolean[]) => keys.map((key, at) => (set[at] ? key : literalOf(null, key.type)));
  const args = columnsFrom(keys.length, input.width - keys.length);
  const rows = sets.map((set, number) => [...keysOf(set), ...args, literalOf(number, INTEGER)]);
  const expanded: ViewStep = { kind: 'expand', input, rows, width: input.width + 1 };
  const permanentGroups = sets.flatMap((set, number) => (set.includes(true) ? [] : [[...keysOf(set), literalOf(number, INTEGER)]]));
  const groups = { ...addAggregate(expanded, [...keys, columnAt(input.width, INTEGER)], calls, lowering), permanentGroups };
  return addProjection(groups, [...keys, ...columnsFrom(keys.length + 1, calls.length), columnAt(keys.length, INTEGER)]);
}

/**
 * Rewrites a grouping of whole sessions, so that it computes each session's end as an aggregate instead of grouping by it. Otherwise every
 * row that extends a session would move all its rows to a new group. Returns undefined for any other grouping.
 */
function groupBySessionStart(step: Pull.GroupStep): Pull.Step | undefined {
  const { input: sessions, keys, aggregates } = step;
  if (sessions.kind !== 'sessions' || step.sets !== undefined) return undefined;
  const endColumn = sessions.width - 1;
  const endAt = keys.findIndex((key) => key.kind === 'column' && key.index === endColumn);
  const others = keys.filter((_, at) => at !== endAt);
  const ofSession = new Set([...sessions.keys, columnAt(endColumn - 1, sessions.time.type)].map(idOf));
  const isWholeSession = others.length === ofSession.size && others.every((key) => ofSession.has(idOf(key)));
  if (endAt < 0 || !isWholeSession || aggregates.some(({ call }) => columnsOf(call).has(endColumn))) return undefined;

  const { type } = sessions.time;
  const lastTime: CheckedCall = { kind: 'call', type, name: 'MAX', signature: '(T) => T', args: [sessions.time] };
  const groups: Pull.Step = { ...step, keys: others, aggregates: [...aggregates, { call: lastTime, isDistinct: false }] };
  const gap = literalOf({ months: 0, days: 0, ms: sessions.gapMs }, INTERVAL);
  const end = standard('+', type, [columnAt(step.width - 1, type), gap]);
  return { kind: 'project', input: groups, items: columnsFrom(0, step.width - 1).toSpliced(endAt, 0, end), width: step.width };
}

/** Plans UNION ALL. INTERSECT and EXCEPT are a grouping of all inputs' rows that counts each input's rows. */
export function lowerSetOperation({ operator, isAll, inputs, keys, width }: Pull.SetStep, lowering: Lowering): ViewStep {
  const lowered = inputs.map((input) => lowering.lower(input));
  if (operator === 'UNION') return { kind: 'union', inputs: lowered, width };
  if (isAll) refuse(`${operator} ALL`, 'Leave out ALL, or count the rows of each side with GROUP BY and join the counts.');

  const markersOf = (own: number) => lowered.map((_, at) => literalOf(at === own ? true : null, BOOLEAN));
  const marked = lowered.map((input, at) => appendColumns(input, markersOf(at)));
  const counts = lowered.map((_, at) => {
    const args = [columnAt(width + at, BOOLEAN)];
    return { call: { kind: 'call', type: BIGINT, name: 'COUNT', signature: '(ANY) => BIGINT', args } as const, isDistinct: false };
  });
  const groups = addAggregate({ kind: 'union', inputs: marked, width: width + marked.length }, keys, counts, lowering);
  const conditions = lowered.map((_, at): Checked => {
    const mustHaveRow = at === 0 || operator === 'INTERSECT';
    return { kind: mustHaveRow ? '>' : '=', type: BOOLEAN, args: [columnAt(width + at, BIGINT), literalOf(0, BIGINT)] };
  });
  return keepFirstColumns(addFilter(groups, conditions), width);
}
