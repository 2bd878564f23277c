/** ksqlDB's type rules of arithmetic, comparisons and CAST. The operands are checked already. */

import { MAX_DIGITS } from '../../values/decimal.ts';
import { type Place, RowError, SqlError } from '../errors.ts';
import type { ComparisonOperator } from '../syntax/tree.ts';
import { BOOLEAN, type DecimalType, decimalOf, NULL, type SqlType, STRING, typeText } from '../types.ts';
import { castOf } from './casts.ts';
import type { Arithmetic, Checked, CheckedOperation } from './checked.ts';
import { convertExactly, converted, forced, isNull, unifiedList } from './coercion.ts';
import { isOrderable } from './compare.ts';
import { literalOf, valueOfLiteral } from './literals.ts';
import { wasDocument } from './standard/documents.ts';
import { withCommonWidth } from './standard/reals.ts';
import { withTimes, withTypedLiterals } from './standard/untyped.ts';
import { asDecimal, commonType, isNumeric, isTemporal, sharedType, wholeDigits } from './widening.ts';

const MIN_QUOTIENT_SCALE = 6;

export function condition(kind: CheckedOperation['kind'], args: readonly Checked[]): Checked {
  return { kind, type: BOOLEAN, args };
}

export function checkArithmetic(operator: Arithmetic, left: Checked, right: Checked, place: Place): Checked {
  const args = [left, right];
  if (operator === '+' && args.every(({ type }) => type.kind === 'STRING')) return { kind: operator, type: STRING, args };
  if (!isNumeric(left.type) || !isNumeric(right.type)) {
    const takes = operator === '+' ? 'two numbers or two strings' : 'two numbers';
    throw new SqlError(`${operator} takes ${takes}, not ${typeText(left.type)} and ${typeText(right.type)}.`, place);
  }
  const a = asDecimal(left.type);
  const b = asDecimal(right.type);
  if (a && b && args.some(({ type }) => type.kind === 'DECIMAL')) {
    const type = decimalResult(operator, a, b);
    if (type.precision > MAX_DIGITS)
      throw new SqlError(`The result would have more than the limit of ${MAX_DIGITS} digits. Cast a side to a smaller DECIMAL.`, place);
    return { kind: operator, type, args: [forced(left, a, place), forced(right, b, place)] };
  }
  const type = commonType(left.type, right.type) as SqlType;
  return { kind: operator, type, args: args.map((arg) => forced(arg, type, place)) };
}

export function decimalResult(operator: Arithmetic, a: DecimalType, b: DecimalType): DecimalType {
  if (operator === '*') return decimalOf(a.precision + b.precision + 1, a.scale + b.scale);
  const scale = operator === '/' ? Math.max(MIN_QUOTIENT_SCALE, a.scale + b.precision + 1) : Math.max(a.scale, b.scale);
  if (operator === '/') return decimalOf(wholeDigits(a) + b.scale + scale, scale);
  if (operator === '%') return decimalOf(Math.min(wholeDigits(a), wholeDigits(b)) + scale, scale);
  return decimalOf(Math.max(wholeDigits(a), wholeDigits(b)) + 1 + scale, scale);
}

export function checkComparison(operator: ComparisonOperator, sides: readonly Checked[], place: Place): Checked {
  const args = comparable(sides, place);
  if (operator === 'IS DISTINCT FROM') return condition('distinct', args);
  if (operator === 'IS NOT DISTINCT FROM') return condition('not', [condition('distinct', args)]);
  if (operator !== '=' && operator !== '<>') requireOrder(args, place);
  return condition(operator, args);
}

export function checkBetween(parts: readonly Checked[], place: Place): Checked {
  const [operand, low, high] = parts as [Checked, Checked, Checked];
  // For a column, BETWEEN becomes two comparisons, which planners can recognize. Any other operand stays in one `between` node, so that it
  // is computed only once.
  if (operand.kind === 'column')
    return condition('and', [checkComparison('>=', [operand, low], place), checkComparison('<=', [operand, high], place)]);
  const args = comparable(parts, place);
  requireOrder(args, place);
  return condition('between', args);
}

function requireOrder(args: readonly Checked[], place: Place): void {
  const { type } = args[0] as Checked;
  if (!isOrderable(type) || type.kind === 'BOOLEAN') throw new SqlError(`${typeText(type)} has no order. Compare it with = or <>.`, place);
}

/** Converts the operands of a comparison to one common type. */
export function comparable(given: readonly Checked[], place: Place): Checked[] {
  const parts = withNarrowLiterals(withTypedLiterals(withTimes(withCommonWidth(given), place), place));
  let type = NULL;
  for (const part of parts) {
    if (part.type.kind === 'NULL') throw new SqlError('The literal NULL cannot be compared. Write IS NULL or IS NOT NULL.', place);
    const both = sharedType(type, part.type) ?? timeTypeAgainstString(type, part.type) ?? timeTypeAgainstString(part.type, type);
    if (both === undefined) {
      const advice = wasDocument(type) && wasDocument(part.type) ? 'Cast both sides with ::jsonb.' : 'Cast one side.';
      throw new SqlError(`${typeText(type)} cannot be compared with ${typeText(part.type)}. ${advice}`, place);
    }
    type = both;
  }
  return parts.map((part) => converted(part, type, 'widening', place) ?? forced(part, type, place));
}

function timeTypeAgainstString(a: SqlType, b: SqlType): SqlType | undefined {
  return isTemporal(a) && b.kind === 'STRING' ? a : undefined;
}

/** Converts numeric literals to the type of the other operand if they fit exactly, so that a column needs no cast. */
function withNarrowLiterals(parts: readonly Checked[]): readonly Checked[] {
  const other = parts.find((part) => part.kind !== 'literal');
  return other === undefined ? parts : parts.map((part) => convertExactly(part, other.type) ?? part);
}

/** Checks IN. The first of `parts` is the value to look for, and the rest are the list. */
export function checkIn(parts: readonly Checked[], places: readonly Place[]): Checked {
  if (parts[0]?.type.kind === 'NULL') return literalOf(false, BOOLEAN);
  const { items } = unifiedList(withNarrowLiterals(parts), places);
  const args = items.filter((item, at) => at === 0 || !isNull(item));
  return args.length === 1 ? literalOf(false, BOOLEAN) : condition('in', args);
}

export function checkCast(operand: Checked, type: SqlType, place: Place): Checked {
  const cast = castOf(operand.type, type);
  if (cast === undefined) throw new SqlError(`${typeText(operand.type)} cannot be cast to ${typeText(type)}.`, place);
  if (operand.kind === 'literal' && operand.value !== null) {
    try {
      return literalOf(cast(valueOfLiteral(operand)), type);
    } catch (error) {
      // A literal that does not convert stays a cast at run time, which gives null and reports the failure on each row.
      if (!(error instanceof RowError)) throw error;
    }
  }
  return { kind: 'cast', type, args: [operand] };
}
