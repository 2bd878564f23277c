/** Plans TUMBLE, HOP and SESSION in FROM. Each gives its source's rows with two more columns, WINDOW_START and WINDOW_END. */

import type { Field } from '../binding/fields.ts';
import { checkKeys } from '../binding/grouping.ts';
import { SqlError } from '../errors.ts';
import { check } from '../expressions/check.ts';
import type { Checked, Scope } from '../expressions/checked.ts';
import { constantOf } from '../expressions/literals.ts';
import { retyped } from '../expressions/standard/nodes.ts';
import type { Expression, WindowTable } from '../syntax/tree.ts';
import { heldTime, type Interval, TIMESTAMP } from '../types.ts';
import type { WindowSpans } from '../views/plan/steps.ts';
import { InnerScope } from './names.ts';
import type { QueryScope } from './planner.ts';
import type { Relation } from './relations.ts';
import type { Step } from './steps.ts';

/** The most windows of HOP that one row can be in. */
const MAX_WINDOWS_PER_ROW = 10_000;
const DAY_MS = 86_400_000;
const BOUNDS = ['WINDOW_START', 'WINDOW_END'];

/** The intervals that each function takes, and whether an offset may follow them. */
const SIGNATURES = {
  TUMBLE: { count: 1, hasOffset: true, usage: "a size, as in TUMBLE(bids, at, INTERVAL '1 minute')" },
  HOP: { count: 2, hasOffset: true, usage: "a slide and a size, as in HOP(bids, at, INTERVAL '1 minute', INTERVAL '5 minutes')" },
  SESSION: { count: 1, hasOffset: false, usage: "a gap, as in SESSION(bids PARTITION BY bidder, at, INTERVAL '5 minutes')" },
} as const;

/** `alias` is the name of the relation's source. @throws SqlError */
export function planWindowTable(relation: Relation, table: WindowTable, alias: string, around: QueryScope): Relation {
  const { step: input, fields } = relation;
  const { count, hasOffset, usage } = SIGNATURES[table.kind];
  const scope = new InnerScope({ planner: around.planner, outer: undefined }, fields);
  if (table.intervals.length !== count && !(hasOffset && table.intervals.length === count + 1))
    throw new SqlError(`${table.kind} takes a source, a time and ${usage}.`, table);
  const taken = fields.find(({ name }) => BOUNDS.includes(name.toUpperCase()));
  if (taken !== undefined)
    throw new SqlError(`${table.kind} adds a column ${taken.name}, which its source has. Rename that in a subquery.`, table);

  const lengths = table.intervals.map((interval, at) => lengthOf(interval, at < count, scope));
  const common = { input, time: timeOf(table.time, scope), width: input.width + BOUNDS.length };
  const step: Step =
    table.kind === 'SESSION'
      ? { kind: 'sessions', ...common, keys: checkKeys(table.partitionBy, scope, 'PARTITION BY'), gapMs: lengths[0] as number }
      : { kind: 'windows', ...common, spans: spansOf(table, lengths) };
  const bounds = BOUNDS.map(
    (name, at): Field => ({ name, type: common.time.type, source: alias, index: input.width + at, role: 'column' }),
  );
  return { ...relation, step, fields: [...fields, ...bounds] };
}

function spansOf(table: WindowTable, lengths: readonly number[]): WindowSpans {
  const [advanceMs = 0, sizeMs = 0, offsetMs = 0] = table.kind === 'HOP' ? lengths : [lengths[0], ...lengths];
  if (sizeMs / advanceMs > MAX_WINDOWS_PER_ROW)
    throw new SqlError(`HOP would put each row into more than ${MAX_WINDOWS_PER_ROW} windows. Choose a longer slide.`, table);
  if (advanceMs > sizeMs)
    throw new SqlError('This HOP would skip rows, because its slide is longer than its size. The slide comes first.', table);
  return { advanceMs, sizeMs, offsetMs };
}

/** Returns the milliseconds of a literal interval. */
function lengthOf(node: Expression, mustBePositive: boolean, scope: Scope): number {
  const checked = check(node, scope);
  const interval = checked.type.kind === 'INTERVAL' ? (constantOf(checked) as Interval | null | undefined) : undefined;
  if (!interval) throw new SqlError("A window's length is a literal interval, such as INTERVAL '1 minute'.", node);
  if (interval.months !== 0) throw new SqlError("Months differ in length. Group by DATE_TRUNC('month', time) instead.", node);
  const ms = interval.days * DAY_MS + interval.ms;
  if (mustBePositive && ms <= 0) throw new SqlError("A window's length must be at least a millisecond.", node);
  return ms;
}

/** Converts the time argument to a TIMESTAMP. A number counts the milliseconds since 1970, as ROWTIME does. */
function timeOf(node: Expression, scope: Scope): Checked {
  const given = check(node, scope);
  if (given.type.kind === 'TIMESTAMP') return given;
  const place = { start: node.start, end: node.end };
  const castTo = (name: string) =>
    check({ kind: 'cast', operand: node, type: { kind: 'named', name, parameters: [], ...place }, isStandard: true, ...place }, scope);
  if (['INTEGER', 'BIGINT', 'NUMERIC', 'DECIMAL', 'DOUBLE'].includes(given.type.kind)) return retyped(castTo('BIGINT'), TIMESTAMP);
  const held = heldTime(given.type);
  return castTo(held !== undefined && 'isLocal' in held ? 'TIMESTAMP' : 'TIMESTAMPTZ');
}
