/** Plans the windows of OVER: their names and their frames. */
import { SqlError, suggestion } from '../errors.ts';
import { check } from '../expressions/check.ts';
import { comparable } from '../expressions/check-operators.ts';
import type { Checked, Scope } from '../expressions/checked.ts';
import { refuseRepeats } from '../expressions/type-names.ts';
import { columnsOf } from '../expressions/walk.ts';
import { isTemporal } from '../expressions/widening.ts';
import { nameText } from '../syntax/names.ts';
import type { Expression, Frame, FrameBound, Over, Query } from '../syntax/tree.ts';
import { windowPartsOf } from '../syntax/walk.ts';
import { heldTime } from '../types.ts';
import type { Planner } from './planner.ts';
import type { PlannedBound, PlannedFrame } from './steps.ts';

const UP_TO_LAST_PEER: Frame = { unit: 'RANGE', from: { side: 'PRECEDING' }, to: { side: 'CURRENT' }, exclusion: undefined };

/** The windows that a query defines with `WINDOW name AS (…)`. Each is resolved against the earlier ones. */
export class NamedWindows {
  readonly #planner: Planner;
  readonly #windows = new Map<string, Over>();

  constructor({ namedWindows = [] }: Query, planner: Planner) {
    this.#planner = planner;
    refuseRepeats(namedWindows, 'window');
    for (const { name, over } of namedWindows) this.#windows.set(name, this.resolve(over));
  }

  /** Resolves a window that refers to a named one, by merging in that one's PARTITION BY, ORDER BY and frame. @throws SqlError */
  resolve(over: Over): Over {
    const { base: name, partitionBy, orderBy, frame } = over;
    if (name === undefined) return over;
    const base = this.#windows.get(name.name);
    if (base === undefined) {
      const advice = suggestion(name.name, this.#windows.keys()) || ` Add WINDOW ${nameText(name.name)} AS (…) before ORDER BY.`;
      throw new SqlError(`There is no window ${nameText(name.name)}.${advice}`, name);
    }
    if (partitionBy.length > 0 || (orderBy.length > 0 && base.orderBy.length > 0) || (frame && base.frame))
      throw new SqlError(`A window can add to ${nameText(name.name)} only an ORDER BY or a frame that it lacks.`, name);
    for (const part of windowPartsOf(base)) this.#planner.expand(name, part);
    return { partitionBy: base.partitionBy, orderBy: [...base.orderBy, ...orderBy], frame: frame ?? base.frame };
  }
}

/** @throws SqlError */
export function checkFrame(over: Over, scope: Scope): PlannedFrame {
  const { unit, from, to, exclusion } = over.frame ?? UP_TO_LAST_PEER;
  const checkBound = ({ side, offset }: FrameBound): PlannedBound => {
    if (side === 'CURRENT') return { kind: unit === 'ROWS' ? 'ROWS' : 'GROUPS', distance: 0 };
    if (offset === undefined) return { kind: 'unbounded' };
    if (unit === 'RANGE') return checkRange(side, offset, over, scope);
    const count = offset.kind === 'integer' ? Number(offset.text) : -1;
    if (count < 0) throw new SqlError(`${unit} takes a whole number of 0 or more, as a literal.`, offset);
    return { kind: unit, distance: side === 'PRECEDING' ? -count : count };
  };
  return { from: checkBound(from), to: checkBound(to), exclusion };
}

function checkRange(side: FrameBound['side'], offset: Expression, { orderBy }: Over, scope: Scope): PlannedBound {
  const [ordering, other] = orderBy;
  if (ordering === undefined || other !== undefined)
    throw new SqlError('RANGE with an offset needs ORDER BY with exactly one expression. To count rows, write ROWS.', offset);
  if (columnsOf(check(offset, scope)).size > 0) throw new SqlError('The offset of RANGE cannot use a column.', offset);
  const place = { start: offset.start, end: offset.end };
  const cast = (operand: Expression, name: string): Expression => ({
    kind: 'cast',
    operand,
    type: { kind: 'named', name, parameters: [], ...place },
    ...place,
  });
  const own = check(ordering.expression, scope);
  const type = heldTime(own.type) ?? own.type;
  if (type.kind === 'STRING' || type.kind === 'JSON' || type.kind === 'TIME')
    throw new SqlError('RANGE with an offset needs ORDER BY a number, a date or a timestamp. Cast this.', ordering.expression);
  // Widens an INTEGER to BIGINT before the offset is added, because it would overflow silently in ksqlDB's dialect.
  const left = type.kind === 'INTEGER' ? cast(ordering.expression, 'BIGINT') : ordering.expression;
  const right = offset.kind === 'string' && isTemporal(type) ? cast(offset, 'INTERVAL') : offset;
  const operator = (side === 'PRECEDING') === ordering.isDescending ? '+' : '-';
  const [key, limit] = comparable([own, check({ kind: 'arithmetic', operator, left, right, ...place }, scope)], offset) as [
    Checked,
    Checked,
  ];
  return { kind: 'RANGE', side, key, limit };
}
