/** Rejects the current time where a stored result would not follow it. */

import { type Place, SqlError } from '../../errors.ts';
import type { Checked, CheckedCall } from '../../expressions/checked.ts';
import { readsClock } from '../../functions/standard/times/index.ts';
import { objectsIn } from './objects-in.ts';
import { kindOf, type Step, stepsOf } from './steps.ts';

/**
 * Rejects NOW() and similar functions in `step` and all earlier steps, where they apply to a table's rows. `step` is the input of the
 * query's final SELECT list. Such a step retracts a changed row by computing the old row again, so it would retract a value that it never
 * added. ksqlDB's own clock functions remain allowed.
 * @throws SqlError
 */
export function refuseClockOnTables(step: Step, place: Place): void {
  if (!objectsIn(stepsOf(step).map(expressionsOverTables)).some(readsClock)) return;
  const advice = 'Write CREATE MATERIALIZED VIEW, or use a pull query.';
  throw new SqlError(`A table's rows are computed only when they change, so they cannot depend on the present time here. ${advice}`, place);
}

/** Rejects a plan for which {@link hasClockBeforeTotals} holds. @throws SqlError */
export function refuseClockBeforeTotals(root: Step, place: Place): void {
  if (!hasClockBeforeTotals(root)) return;
  throw new SqlError(
    'This query tests each row once, so rows would not leave its totals as they age. Write CREATE MATERIALIZED VIEW.',
    place,
  );
}

/** Whether the current time selects the rows of a total without a window. A row is tested once, so it would never leave the total. */
export function hasClockBeforeTotals(root: Step): boolean {
  const totals = stepsOf(root).filter((step) => step.kind === 'aggregate' && step.window === undefined);
  const conditions = totals.flatMap(stepsOf).flatMap((step): readonly unknown[] => {
    if (step.kind === 'filter') return [step.condition];
    return step.kind === 'aggregate' ? objectsIn([step.keys, step.calls]).filter(isCondition) : [];
  });
  return objectsIn(conditions).some(isClockCall);
}

function isCondition(part: Partial<Checked>): boolean {
  return part.type?.kind === 'BOOLEAN';
}

/** Whether a node reads the clock, with a function of either dialect. */
export function isClockCall(node: Partial<CheckedCall>): boolean {
  return readsClock(node) || (node.args?.length === 0 && (node.name === 'UNIX_TIMESTAMP' || node.name === 'UNIX_DATE'));
}

function expressionsOverTables(step: Step): readonly Checked[] {
  if (step.kind === 'join') return step.isForeign ? step.left.keys : [];
  if (step.kind === 'source' || kindOf(step.input) === 'STREAM') return [];
  if (step.kind === 'aggregate') return [...step.keys, ...step.calls];
  if (step.kind === 'rank') return [...step.keys, ...step.orderBy.map(({ expression }) => expression)];
  return step.kind === 'filter' ? [step.condition] : step.kind === 'project' ? step.items : [];
}
