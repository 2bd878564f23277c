/** Builds the simple steps of a view's plan, and rewrites their expressions. */

import { columnAt } from '../../binding/fields.ts';
import { withRulesOf } from '../../collations/checks.ts';
import { SqlError } from '../../errors.ts';
import type { Checked } from '../../expressions/checked.ts';
import { guarded } from '../../expressions/standard/nodes.ts';
import { mapColumns } from '../../expressions/walk.ts';
import { indexesFrom } from '../../relational/step-builders.ts';
import { NULL } from '../../types.ts';
import type { Exchange, ViewStep } from './steps.ts';

/** Returns an exchange that keeps all columns. Pruning removes the unused ones later. */
export function exchangeOf(input: ViewStep, keys: readonly Checked[]): Exchange {
  return { input, keys, kept: indexesFrom(0, input.width) };
}

export function addFilter(input: ViewStep, conditions: readonly Checked[]): ViewStep {
  return conditions.length === 0 ? input : { kind: 'filter', input, conditions, width: input.width };
}

export function addProjection(input: ViewStep, items: readonly Checked[]): ViewStep {
  const isSame = items.length === input.width && items.every((item, at) => item.kind === 'column' && item.index === at);
  return isSame ? input : { kind: 'project', input, items, width: items.length };
}

/** Returns expressions that copy `count` consecutive columns, whatever their types. */
export function columnsFrom(first: number, count: number): Checked[] {
  return indexesFrom(first, count).map((index) => columnAt(index, NULL));
}

export function keepFirstColumns(input: ViewStep, count: number): ViewStep {
  return addProjection(input, columnsFrom(0, count));
}

export function appendColumns(input: ViewStep, items: readonly Checked[]): ViewStep {
  return addProjection(input, [...columnsFrom(0, input.width), ...items]);
}

/** Rewrites an expression over a projection's row into one over the projection's input. */
export function inlineItems(expression: Checked, items: readonly Checked[]): Checked {
  return mapColumns(expression, ({ index, type }) => {
    const item = items[index] as Checked;
    return item.kind === 'column' ? columnAt(item.index, type) : guarded(type.kind === 'STRING' ? withRulesOf(item, type) : item);
  });
}

/** Returns a copy in which `replace` has been applied to each node, children first. */
export function rewrite(expression: Checked, replace: (node: Checked) => Checked): Checked {
  if (expression.kind === 'column' || expression.kind === 'literal') return replace(expression);
  return replace({ ...expression, args: expression.args.map((arg) => rewrite(arg, replace)) });
}

/** Refuses a part of a query that a view cannot keep up to date. */
export function refuse(what: string, advice: string): never {
  throw new SqlError(`A view cannot maintain ${what}. ${advice}`);
}
