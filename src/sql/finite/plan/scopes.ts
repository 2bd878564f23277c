/** Adds to a scope what only a query that ends has: subqueries in expressions, and aliases in other clauses than SELECT. */
import { SqlError } from '../../errors.ts';
import { check } from '../../expressions/check.ts';
import { comparable } from '../../expressions/check-operators.ts';
import type { Checked, Scope } from '../../expressions/checked.ts';
import { literalOf } from '../../expressions/literals.ts';
import { columnAt, replacing } from '../../plan/fields.ts';
import type { Expression, Query } from '../../syntax/tree.ts';
import { BOOLEAN } from '../../types.ts';
import type { Planner, Selection } from './planner.ts';
import { limited, type Step } from './steps.ts';

/** The rows after a clause, and what the later clauses can name in them. */
export interface Stage {
  readonly step: Step;
  readonly scope: Scope;
}

/** Add it last, because the value before IN is checked in the scope that it returns. */
export function withSubqueries(inner: Scope, planner: Planner): Scope {
  if (planner.selections.size === 0) return inner;
  const scope: Scope = replacing(inner, (node) => inner.replace?.(node) ?? ('query' in node ? callOf(node, scope, planner) : undefined));
  return scope;
}

function callOf(node: Extract<Expression, { readonly query: Query }>, scope: Scope, { selections, subqueries }: Planner): Checked {
  const { kind, query } = node;
  const { step, columns } = selections.get(query) as Selection;
  const [column, other] = columns;
  if (kind !== 'exists' && (column === undefined || other !== undefined))
    throw new SqlError(`This subquery must select one column, and it selects ${columns.length}.`, query);
  const own = kind === 'exists' ? literalOf(true, BOOLEAN) : columnAt(0, column?.type ?? BOOLEAN);
  const [value, ...args] = (node.kind === 'inQuery' ? comparable([check(node.operand, scope), own], node).reverse() : [own]) as [Checked];
  const name = subqueries.get(query)?.name ?? `subquery ${subqueries.size + 1}`;
  // A second row shows that a subquery has no single value.
  subqueries.set(query, { kind, name, value, root: kind === 'inQuery' ? step : limited(step, kind === 'exists' ? 1 : 2) });
  return { kind: 'call', type: kind === 'subquery' ? own.type : BOOLEAN, name, signature: '', args };
}

/** The aliases of one SELECT. */
export class ItemAliases {
  readonly #planner: Planner;
  readonly #expressions = new Map<string, Expression>();

  constructor({ items }: Query, planner: Planner) {
    this.#planner = planner;
    for (const item of items) if (item.kind === 'expression' && item.alias) this.#expressions.set(item.alias.name, item.expression);
  }

  get names(): string[] {
    return [...this.#expressions.keys()];
  }

  /** Returns what the node stands for if it is an alias. A column of that name in `rival` comes first. */
  expressionOf(node: Expression, rival: Scope | undefined): Expression | undefined {
    const expression = node.kind === 'column' && node.source === undefined ? this.#expressions.get(node.name) : undefined;
    if (expression === undefined || (rival !== undefined && isKnown(node, rival))) return undefined;
    this.#planner.expand(node, expression);
    return expression;
  }

  /** Returns the scope with the aliases, and with subqueries. */
  addTo(scope: Scope, first: 'columns' | 'aliases' = 'columns'): Scope {
    const plain = withSubqueries(scope, this.#planner);
    const replace = (node: Expression) => {
      const expression = this.expressionOf(node, first === 'columns' ? scope : undefined);
      return expression === undefined ? scope.replace?.(node) : check(expression, plain);
    };
    return withSubqueries(replacing(scope, replace), this.#planner);
  }
}

function isKnown(node: Expression, scope: Scope): boolean {
  try {
    check(node, scope);
    return true;
  } catch (error) {
    if (error instanceof SqlError) return false;
    throw error;
  }
}

/** Returns the place that a whole number in GROUP BY or ORDER BY names among `count` columns. @throws SqlError */
export function positionOf(node: Expression, count: number): number | undefined {
  if (node.kind !== 'integer') return undefined;
  const position = Number(node.text);
  if (position >= 1 && position <= count) return position - 1;
  throw new SqlError(`A number here is the position of a column in SELECT, and there is no column ${node.text}.`, node);
}
