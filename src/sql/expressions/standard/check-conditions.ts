/** The type rules of PostgreSQL's conditions, which are true, false or null. The operands are checked already. */
import { withCommonRules, withPatternRules } from '../../collations/checks.ts';
import { type Place, SqlError } from '../../errors.ts';
import type { ComparisonOperator, Quantified } from '../../syntax/tree.ts';
import { arrayOf, BOOLEAN, INTEGER, type SqlType, STRING, TIMESTAMP, typeText } from '../../types.ts';
import { comparable, condition } from '../check-operators.ts';
import type { Checked, Comparison } from '../checked.ts';
import { forced, isNull, unifiedList } from '../coercion.ts';
import { isOrderable } from '../compare.ts';
import { literalOf } from '../literals.ts';
import { isTemporal } from '../widening.ts';
import { arrayIn, checkStandardCast } from './check-casts.ts';
import { guarded, operatorOf, predicate } from './nodes.ts';
import { withRealList } from './reals.ts';
import { areDateTexts, typedAs, withAllDigits, withOrderedNumbers } from './untyped.ts';

/** Converts the operands of a comparison to one common type. Unlike ksqlDB's rule, it accepts NULL. */
export function compared(parts: readonly Checked[], operator: string, place: Place): Checked[] {
  const isOrdered = /^[<>]=?$/.test(operator);
  if (!isOrdered && areDateTexts(parts)) return [...parts];
  const known = parts.filter((part) => !isNull(part));
  const alike = comparable(isOrdered ? withOrderedNumbers(known, place) : known, place).map((arg) => withStandardTime(arg, place));
  const args = withCommonRules(withAllDigits(known, alike, place), isOrdered ? 'order' : 'equality', place);
  const type = args[0]?.type ?? BOOLEAN;
  if (isOrdered && !isOrderable(type)) throw new SqlError(`${typeText(type)} has no order. Compare it with = or <>.`, place);
  let next = 0;
  return parts.map((part) => (isNull(part) ? literalOf(null, type) : (args[next++] as Checked)));
}

/** Replaces an implicit conversion from text to a time with PostgreSQL's cast, which also accepts a space in place of the `T`. */
function withStandardTime(arg: Checked, place: Place): Checked {
  const text = arg.kind === 'coerce' && isTemporal(arg.type) ? arg.args[0] : undefined;
  return text?.type.kind === 'STRING' ? checkStandardCast(text, { kind: arg.type.kind } as SqlType, place) : arg;
}

export function checkStandardComparison(operator: ComparisonOperator, sides: readonly Checked[], place: Place): Checked {
  const args = compared(sides, operator, place);
  if (operator !== 'IS DISTINCT FROM' && operator !== 'IS NOT DISTINCT FROM') return predicate(operator, args);
  const distinct = condition('distinct', args.map(guarded));
  return operator === 'IS DISTINCT FROM' ? distinct : condition('not', [distinct]);
}

export function checkStandardBetween(kind: 'between' | 'symmetric', parts: readonly Checked[], place: Place): Checked {
  const args = compared(parts, '<=', place);
  const [operand, low, high] = args as [Checked, Checked, Checked];
  // For a column, BETWEEN becomes two comparisons, which planners can recognize. Any other operand stays in one node, so that it is
  // computed only once.
  if (kind === 'symmetric' || parts[0]?.kind !== 'column') return predicate(kind, args);
  return predicate('and', [predicate('>=', [operand, low]), predicate('<=', [operand, high])]);
}

export function checkStandardIn(parts: readonly Checked[], places: readonly Place[], place: Place): Checked {
  try {
    return predicate('in', compared(withRealList(parts), '=', place));
  } catch (error) {
    if (!(error instanceof SqlError)) throw error;
    // Fall back to ksqlDB's rules for lists, which accept more, such as a number among strings.
    return predicate('in', unifiedList(parts, places).items);
  }
}

/**
 * Requires an operand to have a type, and converts NULL, a string literal or JSON to it. `user` names the operator in the error message.
 */
export function requireType(given: Checked, type: SqlType, user: string, place: Place): Checked {
  const checked = typedAs(given, type, place);
  if ([type.kind, 'NULL', 'JSON'].includes(checked.type.kind)) return forced(checked, type, place);
  throw new SqlError(`${user} needs a ${type.kind}, but this is ${typeText(checked.type)}.`, place);
}

export function checkQuantified(node: Quantified, value: Checked, given: Checked): Checked {
  const { operator, isAll } = node;
  const isUntyped = given.type.kind === 'JSON' || given.type.kind === 'NULL';
  const array = isUntyped ? forced(given, arrayOf(given.type), node) : arrayIn(given, node.right);
  if (array.type.kind !== 'ARRAY') throw new SqlError(`ANY and ALL need an array or a subquery, not ${typeText(array.type)}.`, node.right);
  const anyItem: Checked = { kind: 'column', type: array.type.element, index: 0 };
  const parts = [value, ...(array.kind === 'array' ? array.args : [anyItem])];
  const isLike = operator === 'like' || operator === 'ilike';
  const args = isLike
    ? withPatternRules(
        parts.map((part) => requireType(part, STRING, 'LIKE', node)),
        node,
      )
    : compared(parts, operator, node);
  const [operand, ...items] = args as [Checked, ...Checked[]];
  if (array.kind === 'array' && operator === '=' && !isAll && items.length > 0) return predicate('in', args);
  // Strings that hold times are normally compared one by one, with their microseconds. That is not possible inside a computed array, so
  // convert the array to TIMESTAMPs, which drops the microseconds.
  if (array.kind !== 'array' && items.some((item) => operatorOf(item) === 'instant'))
    return checkQuantified(node, value, forced(array, arrayOf(TIMESTAMP), node));
  const type = arrayOf(operand.type);
  const list: Checked = array.kind === 'array' ? { kind: 'array', type, args: items } : forced(array, type, node);
  return predicate(isAll ? 'all' : 'any', [operand, list, literalOf(operator, STRING)]);
}

/** Checks a comparison of the first row with each of the others. `columns[i]` holds the i-th value of every row. */
export function checkRows(operator: ComparisonOperator, columns: readonly (readonly Checked[])[], place: Place): Checked {
  if (columns[0]?.length === 2 && !/^[<>]=?$/.test(operator)) {
    const pairs = columns.map((pair) => checkStandardComparison(operator, pair, place));
    return predicate(operator === '=' || operator === 'IS NOT DISTINCT FROM' ? 'and' : 'or', pairs);
  }
  const values = columns.flatMap((column) => compared(column, operator, place));
  return predicate('rows', [literalOf(operator as Comparison, STRING), literalOf(columns.length, INTEGER), ...values]);
}
