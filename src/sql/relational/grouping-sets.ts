/** Expands ROLLUP, CUBE and GROUPING SETS, and plans GROUPING. */

import { columnAt } from '../binding/fields.ts';
import type { GroupScope } from '../binding/grouping.ts';
import { groupingFormOf } from '../binding/pull-only.ts';
import { type Place, SqlError } from '../errors.ts';
import type { Checked, Dialect } from '../expressions/checked.ts';
import { literalOf } from '../expressions/literals.ts';
import type { Call, Expression } from '../syntax/tree.ts';
import { childrenOf } from '../syntax/walk.ts';
import { INTEGER } from '../types.ts';
import type { GroupStep } from './steps.ts';

/** The grouping sets of a GROUP BY. Each is a list of the expressions to group by. */
type GroupingSets = (readonly Expression[])[];

/** The most grouping sets in one query. Each set multiplies the work, because every row is added to one group per set. */
const MAX_SETS = 256;
/** GROUPING returns one bit per argument, and a positive INTEGER has 31 bits. */
const MAX_GROUPING_ARGUMENTS = 31;

/** Expands GROUP BY into its grouping sets. A plain GROUP BY has one set. @throws SqlError */
export function expandGroupingSets(groupBy: readonly Expression[], dialect: Dialect): GroupingSets {
  const setsOf = (node: Expression): GroupingSets => {
    const form = groupingFormOf(node, dialect);
    if (form === undefined) return [keysIn(node)];
    const parts = childrenOf(node);
    checkCount(parts.length, node);
    if (form === 'ROLLUP') return [...parts.map((_, at) => parts.slice(0, parts.length - at).flatMap(keysIn)), []];
    if (form === 'CUBE') return productOf(parts, (part) => [keysIn(part), []]);
    const sets: GroupingSets = [];
    for (const part of parts) {
      sets.push(...setsOf(part));
      checkCount(sets.length, node);
    }
    return sets;
  };
  return productOf(groupBy, setsOf);
}

function keysIn(node: Expression): readonly Expression[] {
  return node.kind === 'row' ? node.items : [node];
}

function productOf(nodes: readonly Expression[], setsOf: (node: Expression) => GroupingSets): GroupingSets {
  const common: Expression[] = [];
  let sets: GroupingSets = [[]];
  for (const node of nodes) {
    const choices = setsOf(node);
    checkCount(sets.length * choices.length, node);
    if (choices.length === 1) for (const key of choices.flat()) common.push(key);
    else sets = sets.flatMap((set) => choices.map((choice) => set.concat(choice)));
  }
  return sets.map((set) => common.concat(set));
}

function checkCount(count: number, place: Place): void {
  if (count > MAX_SETS) throw new SqlError(`GROUP BY can have at most ${MAX_SETS} grouping sets. List those that you need.`, place);
}

/**
 * Checks a call of GROUPING. Its result has one bit per argument, which is 1 if the row's grouping set lacks that key. The last argument
 * has the lowest bit.
 */
export function checkGrouping(node: Call, scope: GroupScope, { sets, keys, width }: GroupStep): Checked {
  if (node.args.length === 0 || node.args.length > MAX_GROUPING_ARGUMENTS)
    throw new SqlError(`GROUPING takes 1 to ${MAX_GROUPING_ARGUMENTS} expressions of GROUP BY.`, node);
  const places = childrenOf(node).map((arg) => {
    const key = scope.replace(arg);
    if (key?.kind === 'column' && key.index < keys.length) return key.index;
    throw new SqlError('GROUPING takes expressions of GROUP BY, and this is none.', arg);
  });
  const integer = (value: number) => literalOf(value, INTEGER);
  if (sets === undefined) return integer(0);
  const branches = sets.flatMap((set, number) => [number, places.reduce((bits, place) => 2 * bits + Number(!set[place]), 0)]);
  return { kind: 'match', type: INTEGER, args: [columnAt(width - 1, INTEGER), ...branches.map(integer), integer(0)] };
}
