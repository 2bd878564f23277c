/** Splits a SQL condition into the parts that AND joins. */
import type { Expression } from '../syntax/tree.ts';

/** Returns the parts that AND joins. */
export function conjunctsOf(condition: Expression): Expression[] {
  return condition.kind === 'and' ? condition.operands.flatMap(conjunctsOf) : [condition];
}
