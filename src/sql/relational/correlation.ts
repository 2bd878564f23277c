/**
 * How correlated subqueries are represented in expressions. Inside the subquery, a column of the outer query is a parameter: a call without
 * arguments, with the signature PARAMETER. In the outer query, the subquery is a call with the signature CORRELATED, whose first arguments
 * are those columns.
 */
import type { Checked, CheckedCall } from '../expressions/checked.ts';

export const PARAMETER = 'parameter';
export const CORRELATED = 'correlated';

export function hasCall(checked: Checked, test: (call: CheckedCall) => boolean): boolean {
  if (checked.kind === 'column' || checked.kind === 'literal') return false;
  return (checked.kind === 'call' && test(checked)) || checked.args.some((arg) => hasCall(arg, test));
}

export function hasParameter(checked: Checked): boolean {
  return hasCall(checked, ({ signature }) => signature === PARAMETER);
}

export function hasCorrelatedCall(checked: Checked): boolean {
  return hasCall(checked, ({ signature }) => signature === CORRELATED);
}

/** Returns the calls of correlated subqueries, each with only the arguments for its parameters. */
export function correlatedCallsIn(expressions: readonly Checked[], parameterCountOf: (name: string) => number): CheckedCall[] {
  const calls: CheckedCall[] = [];
  const visit = (node: Checked): void => {
    if (node.kind === 'column' || node.kind === 'literal') return;
    node.args.forEach(visit);
    if (node.kind === 'call' && node.signature === CORRELATED)
      calls.push({ ...node, args: node.args.slice(0, parameterCountOf(node.name)) });
  };
  expressions.forEach(visit);
  return calls;
}
