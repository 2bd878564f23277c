/** Finds the parts of expressions and queries. */
import type { Expression, FromItem, Over, Query } from './tree.ts';

/** Returns the direct child expressions, in the order of the text. It includes lambdas' bodies and OVER, but enters no subquery. */
export function childrenOf(expression: Expression): readonly Expression[] {
  switch (expression.kind) {
    case 'null':
    case 'boolean':
    case 'string':
    case 'integer':
    case 'decimal':
    case 'double':
    case 'column':
    case 'subquery':
    case 'exists':
      return [];
    case 'not':
    case 'isNull':
    case 'isTrue':
    case 'isFalse':
    case 'collate':
    case 'minus':
    case 'plus':
    case 'cast':
    case 'field':
    case 'inQuery':
      return [expression.operand];
    case 'arithmetic':
    case 'comparison':
    case 'operator':
    case 'quantified':
      return [expression.left, expression.right];
    case 'and':
    case 'or':
      return expression.operands;
    case 'special':
      return expression.args;
    case 'slice':
      return present([expression.operand, expression.from, expression.to]);
    case 'between':
    case 'symmetric':
      return [expression.operand, expression.low, expression.high];
    case 'in':
      return [expression.operand, ...expression.items];
    case 'like':
    case 'ilike':
    case 'similar':
      return [expression.operand, expression.pattern];
    case 'subscript':
      return [expression.operand, expression.index];
    case 'case':
      return present([expression.operand, ...expression.branches.flatMap(({ when, result }) => [when, result]), expression.otherwise]);
    case 'array':
    case 'row':
      return expression.items;
    case 'map':
      return expression.entries.flatMap(({ key, value }) => [key, value]);
    case 'struct':
      return expression.fields.map(({ value }) => value);
    case 'call':
      return [
        ...expression.args.map((arg) => (arg.kind === 'lambda' ? arg.body : arg)),
        ...[...(expression.orderBy ?? []), ...(expression.withinGroup ?? [])].map((ordering) => ordering.expression),
        ...present([expression.filter]),
        ...(expression.over ? windowPartsOf(expression.over) : []),
      ];
  }
}

export function windowPartsOf({ partitionBy, orderBy, frame }: Over): Expression[] {
  return present([...partitionBy, ...orderBy.map(({ expression }) => expression), frame?.from.offset, frame?.to.offset]);
}

export function fromItemsOf({ from, joins }: Query): FromItem[] {
  return from === undefined ? [] : [from, ...joins.map(({ right }) => right)];
}

/** Returns the expressions of the query's own clauses, in the order of the text. */
export function expressionsOf(query: Query): readonly Expression[] {
  return present([
    ...(query.distinctOn ?? []),
    ...query.items.map((item) => (item.kind === 'columns' ? undefined : item.expression)),
    ...fromItemsOf(query).flatMap((item) => (item.kind === 'function' ? [item.call] : item.kind === 'values' ? item.rows.flat() : [])),
    ...fromItemsOf(query).flatMap(({ windows }) => (windows ? [...windows.partitionBy, windows.time, ...windows.intervals] : [])),
    ...query.joins.flatMap(({ on, using }): readonly Expression[] => using ?? [on]),
    query.where,
    ...query.groupBy,
    ...query.partitionBy,
    query.having,
    ...(query.namedWindows ?? []).flatMap(({ over }) => windowPartsOf(over)),
    query.qualify,
    ...query.orderBy.map(({ expression }) => expression),
  ]);
}

/** Returns the queries and expressions directly below a query or an expression. */
export function partsOf(node: Query | Expression): readonly (Query | Expression)[] {
  if ('kind' in node) return 'query' in node ? [...childrenOf(node), node.query] : childrenOf(node);
  return [
    ...node.with.map(({ query }) => query),
    ...fromItemsOf(node).flatMap((item) => ('query' in item ? [item.query] : item.kind === 'set' ? item.operands : [])),
    ...expressionsOf(node),
  ];
}

/** Returns the queries at any depth inside a query or an expression, outer ones first. The root itself is not included. */
export function queriesIn(root: Query | Expression): Query[] {
  const queries: Query[] = [];
  const visit = (node: Query | Expression) => {
    if (!('kind' in node)) queries.push(node);
    partsOf(node).forEach(visit);
  };
  partsOf(root).forEach(visit);
  return queries;
}

function present(expressions: readonly (Expression | undefined)[]): Expression[] {
  return expressions.filter((expression) => expression !== undefined);
}
