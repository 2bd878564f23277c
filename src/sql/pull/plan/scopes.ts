/** Adds to a scope the aliases of SELECT, which a pull query can use in its other clauses. */
import { SqlError } from '../../errors.ts';
import { check } from '../../expressions/check.ts';
import type { Scope } from '../../expressions/checked.ts';
import { replacing } from '../../plan/fields.ts';
import type { ColumnReference, Expression, Query } from '../../syntax/tree.ts';
import { hasParameter } from './correlation.ts';
import type { Planner } from './planner.ts';
import type { Step } from './steps.ts';
import { withSubqueries } from './subqueries.ts';

/** The rows after a clause, and what the later clauses can name in them. */
export interface Stage {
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

  /** Returns what the node stands for if it is an alias. A column of that name in `rival` comes first. */
  expressionOf(node: Expression, rival: Scope | undefined): Expression | undefined {
    const expression = node.kind === 'column' && node.source === undefined ? this.#named(node) : undefined;
    if (expression === undefined || (rival !== undefined && isKnown(node, rival))) return undefined;
    this.#planner.expand(node, expression);
    return expression;
  }

  #named({ name }: ColumnReference): Expression | undefined {
    const exact = this.#expressions.get(name);
    if (exact !== undefined || this.#planner.dialect.name === 'ksqldb') return exact;
    // For PostgreSQL, `total` and `"total"` are one name.
    return this.#expressions.get(name.toLowerCase()) ?? this.#expressions.get(name.toUpperCase());
  }

  /** Returns the scope with the aliases, and with subqueries. */
  addTo(scope: Scope, first: 'columns' | 'aliases' = 'columns'): Scope {
    const plain = withSubqueries(scope, this.#planner);
    const replace = (node: Expression) => {
      const expression = this.expressionOf(node, first === 'columns' ? scope : undefined);
      return expression === undefined ? scope.replace?.(node) : check(expression, plain);
    };
    return withSubqueries(replacing(scope, replace), this.#planner, scope);
  }
}

/** Whether the query's own sources give the node a meaning. */
export function isKnown(node: Expression, scope: Scope): boolean {
  try {
    return !hasParameter(check(node, scope));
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
