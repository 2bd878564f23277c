/** Marks the values that PostgreSQL's dialect puts in order, so that they follow its collation "C" and not Java's order. */
import { heldTime, isCollated, type SqlType } from '../../types.ts';
import type { Checked, CheckedCall, Dialect } from '../checked.ts';
import { SORTED_APART } from '../code-points.ts';
import { stringOf } from '../literals.ts';
import { retyped } from './nodes.ts';

export const ORDERING_FUNCTIONS = new Set(
  'MIN MAX GREATEST LEAST MODE PERCENTILE_DISC TOPK TOPKDISTINCT ARRAY_MIN ARRAY_MAX ARRAY_SORT'.split(' '),
);

/** Returns undefined if the type has only one order. */
function collatedType(type: SqlType): SqlType | undefined {
  if (type.kind === 'ARRAY') {
    const element = collatedType(type.element);
    return element && { ...type, element };
  }
  if (type.kind !== 'STRING' && type.kind !== 'BYTES' && type.kind !== 'JSON') return undefined;
  return heldTime(type) ? undefined : { ...type, collation: 'C' };
}

export function collated(checked: Checked, dialect: Dialect): Checked {
  const type = dialect.name === 'postgresql' && !dialect.keepsJavaOrder ? collatedType(checked.type) : undefined;
  return type === undefined ? checked : retyped(checked, type);
}

/** Returns what {@link collated} was given. */
export function uncollated(checked: Checked): Checked {
  return checked.kind === 'standard' && isCollated(checked.type) ? (checked.args[0] as Checked) : checked;
}

/** The result keeps its type, so no column has the mark. */
export function collatedCall(call: CheckedCall, dialect: Dialect): CheckedCall {
  return ORDERING_FUNCTIONS.has(call.name) ? { ...call, args: call.args.map((arg) => collated(arg, dialect)) } : call;
}

/** Marks the operands of a condition that asks for their order. */
export function collatedCondition(checked: Checked, dialect: Dialect): Checked {
  if (checked.kind !== 'standard') return checked;
  const { operator, args } = checked;
  // BETWEEN and rows become chains.
  if (operator === 'and') return { ...checked, args: args.map((arg) => collatedCondition(arg, dialect)) };
  const named = operator === 'rows' ? args[0] : operator === 'any' || operator === 'all' ? args[2] : undefined;
  if (!/^(?:[<>]=?|between|symmetric)$/.test((named && stringOf(named)) ?? operator)) return checked;
  // Beside most literals the two orders agree, and planners can then find a range of keys.
  if (args.length === 2 && args.map(stringOf).some((text) => text !== undefined && !SORTED_APART.test(text))) return checked;
  return { ...checked, args: args.map((arg) => (arg === named ? arg : collated(arg, dialect))) };
}
