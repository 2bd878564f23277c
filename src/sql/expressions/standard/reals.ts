/**
 * PostgreSQL's rules for a `real`. SQL holds one as the DOUBLE with the digits that the database shows, such as 0.1. Where it meets another
 * number, PostgreSQL widens its bits instead, which gives 0.10000000149.
 */
import { floatText } from '../../../java/numbers.ts';
import { DOUBLE, isReal, REAL, type SqlType, type Value } from '../../types.ts';
import type { Checked, CheckedCall } from '../checked.ts';
import { constantOf, literalOf, numberLiteral, stringOf } from '../literals.ts';
import { isNumeric } from '../widening.ts';
import { operatorOf, standard } from './nodes.ts';

/** The functions whose result is a real if their argument is. */
const KEEPING = new Set(['MIN', 'MAX', 'ABS', 'SUM']);

/** Returns the number that a database shows for the nearest 32-bit float. */
export function shortestFloat(value: Value): Value {
  return Number(floatText(value as number));
}

/** Rounds a real to the six digits that its cast to NUMERIC keeps. */
export function sixDigitsOf(value: Value): Value {
  return Number(Math.fround(value as number).toPrecision(6));
}

/** Converts a real to a DOUBLE. Returns other expressions as they are. */
export function widened(checked: Checked): Checked {
  return isReal(checked.type) ? standard('widen', DOUBLE, [checked]) : checked;
}

export function narrowed(checked: Checked): Checked {
  return standard('narrow', REAL, [checked]);
}

/** Prepares the operand of a cast. */
export function castOperandOf(checked: Checked, target: SqlType): Checked {
  if (!isReal(checked.type) || !isNumeric(target)) return checked;
  return target.kind === 'NUMERIC' || target.kind === 'DECIMAL' ? standard('sixDigits', DOUBLE, [checked]) : widened(checked);
}

/** Prepares the operands of a comparison or a calculation. A string literal becomes a real, and any other number widens the reals. */
export function withCommonWidth(given: readonly Checked[]): readonly Checked[] {
  if (!given.some(({ type }) => isReal(type))) return given;
  const parts = given.map((part) => {
    const number = numberLiteral(stringOf(part) ?? '');
    return number === undefined ? part : asRealLiteral(number);
  });
  return parts.every(({ type }) => isReal(type)) ? parts : parts.map(widened);
}

/** Prepares the operands of IN. PostgreSQL gives a list of several literals the type of the value that is looked for. */
export function withRealList(parts: readonly Checked[]): readonly Checked[] {
  const [sought, ...items] = parts as [Checked, ...Checked[]];
  const isList = items.filter(({ kind }) => kind === 'literal').length > 1;
  return isList && isReal(sought.type) ? parts.map(asRealLiteral) : parts;
}

function asRealLiteral(checked: Checked): Checked {
  const value = isNumeric(checked.type) ? (constantOf(checked) ?? null) : null;
  return value === null ? checked : literalOf(shortestFloat(Number(String(value))), REAL);
}

/** Types the result of a function that keeps a real. A sum is computed in doubles, and must be {@link narrowed} where it is used. */
export function withRealResult(call: CheckedCall): CheckedCall {
  const [arg] = call.args;
  if (!KEEPING.has(call.name) || arg?.kind !== 'standard' || operatorOf(arg) !== 'widen') return call;
  return { ...call, type: REAL, args: call.name === 'SUM' ? call.args : arg.args };
}
