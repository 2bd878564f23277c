/**
 * Plans the conditions of a view that read the clock. Such a condition may compare a row's values with an expression that moves in one
 * direction as time passes. Each comparison then changes at one moment, at which the row enters or leaves the view.
 */
import type { Checked, CheckedCall } from '../../expressions/checked.ts';
import { MIRRORED } from '../../expressions/compile-conditions.ts';
import { constantOf, stringOf } from '../../expressions/literals.ts';
import { operatorOf, predicate } from '../../expressions/standard/nodes.ts';
import { isClockCall } from '../../ksql/plan/clock.ts';
import { hasCall } from '../../relational/correlation.ts';
import { exchangeOf, refuse } from './builders.ts';
import type { Lowering } from './context.ts';
import type { ViewStep } from './steps.ts';

/** 1 for an expression that grows as time passes, and -1 for one that shrinks. */
type Direction = 1 | -1;

/** The nodes that only combine conditions. */
const LOGICAL = new Set<string>(['and', 'or', 'not', 'isTrue', 'isFalse', 'value']);
/** The conversions that keep the order of times and numbers. */
const CONVERSIONS = new Set<string>(['value', 'cast', 'coerce', 'instant']);
const ORDERED_TYPES = new Set<string>(['TIMESTAMP', 'DATE', 'INTERVAL', 'INTEGER', 'BIGINT', 'NUMERIC', 'DECIMAL', 'DOUBLE']);
/** The functions whose result follows one argument in the same direction, with the index of that argument. */
const FOLLOWED_ARGUMENTS: Readonly<Record<string, number>> = {
  DATE: 0,
  DATE_TRUNC: 1,
  DATE_BIN: 1,
  TIMEZONE: 1,
  DATE_ADD: 0,
  DATE_SUBTRACT: 0,
  FLOOR: 0,
  CEIL: 0,
  ROUND: 0,
  UNIX_TIMESTAMP: 0,
  FROM_UNIXTIME: 0,
  TO_TIMESTAMP: 0,
};

export function dependsOnClock(expression: Checked): boolean {
  return hasCall(expression, isClockCall);
}

export function addTemporalFilter(input: ViewStep, conditions: readonly Checked[], lowering: Lowering): ViewStep {
  if (conditions.length === 0) return input;
  const timing = { thresholds: conditions.flatMap(thresholdsOf), expires: conditions.some(endsFalse) };
  return {
    kind: 'temporal-filter',
    name: lowering.nameOf('recent'),
    exchange: exchangeOf(input, []),
    conditions,
    ...timing,
    width: input.width,
  };
}

/** Returns comparisons that each change at most once, such that the condition changes only when one of them does. */
function thresholdsOf(condition: Checked): Checked[] {
  if (!dependsOnClock(condition) || !('args' in condition)) return [];
  const operator = operatorOf(condition);
  if (LOGICAL.has(operator)) return condition.args.flatMap(thresholdsOf);
  if (operator === 'between') return boundsOf(condition).flatMap(thresholdsOf);
  if (!Object.hasOwn(MIRRORED, operator) || driftOf(condition.args) === undefined) refuseClock();
  return operator === '=' || operator === '<>' ? [predicate('<', condition.args), predicate('>', condition.args)] : [condition];
}

function boundsOf({ args }: { readonly args: readonly Checked[] }): Checked[] {
  const [value, low, high] = args as [Checked, Checked, Checked];
  return [predicate('>=', [value, low]), predicate('<=', [value, high])];
}

/** Whether the condition is false for every row from some time on. */
function endsFalse(condition: Checked): boolean {
  if (!dependsOnClock(condition) || !('args' in condition)) return false;
  const operator = operatorOf(condition);
  if (operator === 'and' || operator === 'isTrue') return condition.args.some(endsFalse);
  if (operator === 'or') return condition.args.every(endsFalse);
  if (operator === 'between') return boundsOf(condition).some(endsFalse);
  if (operator === '<' || operator === '<=') return driftOf(condition.args) === 1;
  return operator === '>' || operator === '>=' ? driftOf(condition.args) === -1 : operator === '=';
}

/** Returns the direction of the first operand minus the second. Undefined unless exactly one of them moves, and in one direction. */
function driftOf(operands: readonly Checked[]): Direction | undefined {
  const [first, second] = operands as [Checked, Checked];
  if (dependsOnClock(first) === dependsOnClock(second)) return undefined;
  return dependsOnClock(first) ? directionOf(first) : opposite(directionOf(second));
}

/** Returns the direction of an expression that reads the clock. Undefined if it may move both ways, as the hour of the day does. */
function directionOf(node: Checked): Direction | undefined {
  if (!('args' in node) || !ORDERED_TYPES.has(node.type.kind)) return undefined;
  if (node.kind === 'call' && isClockCall(node)) return node.args.some(dependsOnClock) ? undefined : 1;
  const [moving, other] = node.args.filter(dependsOnClock);
  if (moving === undefined || other !== undefined) return undefined;
  const at = node.args.indexOf(moving);
  if (node.kind === 'call') return followedArgumentOf(node) === at ? directionOf(moving) : undefined;
  const operator = operatorOf(node);
  if (operator === '+' || CONVERSIONS.has(operator)) return directionOf(moving);
  if (operator === '-') return driftOf(node.args);
  const isScaled = (operator === '*' || (operator === '/' && at === 0)) && Number(constantOf(node.args[1 - at] as Checked)) > 0;
  return isScaled ? directionOf(moving) : undefined;
}

function followedArgumentOf({ name, args }: CheckedCall): number | undefined {
  if (name !== 'EXTRACT' && name !== 'DATE_PART') return FOLLOWED_ARGUMENTS[name];
  return /^(?:epoch|year)$/i.test(stringOf(args[0] as Checked) ?? '') ? 1 : undefined;
}

function opposite(direction: Direction | undefined): Direction | undefined {
  return direction && (-direction as Direction);
}

export function refuseClock(): never {
  return refuse(
    'this use of the present time, because its rows would change all the time',
    "Use now() only in WHERE or HAVING, to compare it with a time, as in created > now() - INTERVAL '1 hour'.",
  );
}
