/** Marks the values that PostgreSQL's dialect orders, so that they follow its collation "C" instead of Java's order. */
import { requireRules } from '../../collations/checks.ts';
import { heldTime, isCollated, type SqlType } from '../../types.ts';
import type { Checked, CheckedCall, Dialect } from '../checked.ts';
import { SORTED_APART } from '../code-points.ts';
import { stringOf } from '../literals.ts';
import { retyped } from './nodes.ts';

export const ORDERING_FUNCTIONS = new Set(
  'MIN MAX GREATEST LEAST MODE PERCENTILE_DISC TOPK TOPKDISTINCT ARRAY_MIN ARRAY_MAX ARRAY_SORT'.split(' '),
);

/** Returns the type marked with the collation "C", or undefined if collations do not affect the type. */
function collatedType(type: SqlType): SqlType | undefined {
  if (type.kind === 'ARRAY') {
    const element = collatedType(type.element);
    return element && { ...type, element };
  }
  if (type.kind !== 'STRING' && type.kind !== 'BYTES' && type.kind !== 'JSON') return undefined;
  return heldTime(type) ? undefined : { ...type, collation: 'C' };
}

/** @throws SqlError for a captured text whose order SQL does not have */
export function collated(checked: Checked, dialect: Dialect): Checked {
  requireRules(checked.type, 'order');
  const type = dialect.name === 'postgresql' && !dialect.keepsJavaOrder ? collatedType(checked.type) : undefined;
  return type === undefined ? checked : retyped(checked, type);
}

/** Removes what {@link collated} and COLLATE have attached to an expression's type. */
export function uncollated(checked: Checked): Checked {
  if (checked.kind !== 'standard' || checked.operator !== 'value') return checked;
  const operand = checked.args[0] as Checked;
  const isRecollated = checked.type.kind === 'STRING' && checked.type.native !== undefined && operand.type.kind === 'STRING';
  return isCollated(checked.type) || isRecollated ? uncollated(operand) : checked;
}

/**
 * Gives the collation "C" (code point order) to the arguments of a function that sorts, such as MIN. The result's type gets no collation,
 * so that it never ends up in a column's type.
 */
export function collatedCall(call: CheckedCall, dialect: Dialect): CheckedCall {
  return ORDERING_FUNCTIONS.has(call.name) ? { ...call, args: call.args.map((arg) => collated(arg, dialect)) } : call;
}

/** Gives the collation "C" (code point order) to the operands of an ordering comparison, such as `<` or BETWEEN. */
export function collatedCondition(checked: Checked, dialect: Dialect): Checked {
  if (checked.kind !== 'standard') return checked;
  const { operator, args } = checked;
  // BETWEEN and row comparisons may have been rewritten to an AND, so look inside it.
  if (operator === 'and') return { ...checked, args: args.map((arg) => collatedCondition(arg, dialect)) };
  const named = operator === 'rows' ? args[0] : operator === 'any' || operator === 'all' ? args[2] : undefined;
  if (!/^(?:[<>]=?|between|symmetric)$/.test((named && stringOf(named)) ?? operator)) return checked;
  // Code point order and Java's order agree on a literal without characters from U+D800 up. Give such a comparison no collation, so that
  // planners can still turn it into a range of keys.
  if (args.length === 2 && args.map(stringOf).some((text) => text !== undefined && !SORTED_APART.test(text))) return checked;
  return { ...checked, args: args.map((arg) => (arg === named ? arg : collated(arg, dialect))) };
}
