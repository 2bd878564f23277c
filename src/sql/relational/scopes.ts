/** Adds to a scope the aliases of SELECT, which a pull query can use in its other clauses. */

import { withReplace } from '../binding/fields.ts';
import { SqlError } from '../errors.ts';
import { check } from '../expressions/check.ts';
import type { Scope } from '../expressions/checked.ts';
import type { ColumnReference, Expression, Query } from '../syntax/tree.ts';
import { hasParameter } from './correlation.ts';
import type { Planner } from './planner.ts';
import type { Step } from './steps.ts';
import { withSubqueries } from './subqueries.ts';

/** The plan up to some clause, and the names that the later clauses can use in its rows. */
export interface ScopedStep {
  readonly step: Step;
  readonly scope: Scope;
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

  /**
   * Returns the SELECT expression that the node names, if the node is an alias. If the scope `rival` has a column of the same name, that
   * column takes precedence, and this returns undefined.
   */
  expressionOf(node: Expression, rival: Scope | undefined): Expression | undefined {
    const expression = node.kind === 'column' && node.source === undefined ? this.#named(node) : undefined;
    if (expression === undefined || (rival !== undefined && isResolvable(node, rival))) return undefined;
    this.#planner.expand(node, expression);
    return expression;
  }

  #named({ name }: ColumnReference): Expression | undefined {
    const exact = this.#expressions.get(name);
    if (exact !== undefined || this.#planner.dialect.name === 'ksqldb') return exact;
    // In PostgreSQL's dialect, `total` and `"total"` are the same name, so both letter cases are tried.
    return this.#expressions.get(name.toLowerCase()) ?? this.#expressions.get(name.toUpperCase());
  }

  /** Returns a scope that also resolves aliases and subqueries. `first` says whether a column or an alias wins if both have a name. */
  addTo(scope: Scope, first: 'columns' | 'aliases' = 'columns'): Scope {
    const plain = withSubqueries(scope, this.#planner);
    const replace = (node: Expression) => {
      const expression = this.expressionOf(node, first === 'columns' ? scope : undefined);
      return expression === undefined ? scope.replace?.(node) : check(expression, plain);
    };
    return withSubqueries(withReplace(scope, replace), this.#planner, scope);
  }
}

/** Whether the node can be resolved with the query's own sources, without a column of an outer query. */
export function isResolvable(node: Expression, scope: Scope): boolean {
  try {
    return !hasParameter(check(node, scope));
  } catch (error) {
    if (error instanceof SqlError) return false;
    throw error;
  }
}

/**
 * Returns the zero-based index of the column that a number in GROUP BY or ORDER BY refers to. Undefined if the node is no number. @throws
 * SqlError if the number is not between 1 and `count`
 */
export function positionOf(node: Expression, count: number): number | undefined {
  if (node.kind !== 'integer') return undefined;
  const position = Number(node.text);
  if (position >= 1 && position <= count) return position - 1;
  throw new SqlError(`A number here is the position of a column in SELECT, and there is no column ${node.text}.`, node);
}
