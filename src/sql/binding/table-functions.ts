/** Plans the table functions, such as EXPLODE, that the items of a SELECT list call. Each call appends a column to the row. */
import { SqlError } from '../errors.ts';
import { checkCall } from '../expressions/check.ts';
import type { Checked, CheckedCall, Dialect, Scope } from '../expressions/checked.ts';
import { type SqlFunction, tableFunctionOf } from '../functions/definition.ts';
import type { Call, ColumnReference, Expression, Query, SourceKind } from '../syntax/tree.ts';
import { childrenOf } from '../syntax/walk.ts';
import { columnAt } from './fields.ts';
import { findIn, functionOf } from './grouping.ts';

export function itemsOf({ items }: Query): Expression[] {
  return items.flatMap((item) => (item.kind === 'columns' ? [] : item.expression));
}

/**
 * A scope that collects the table functions of SELECT in `calls`. Each call is replaced by a new column after the input's columns, which an
 * explode step later fills.
 */
export class TableFunctionScope implements Scope {
  readonly dialect: Dialect;
  readonly calls: CheckedCall[] = [];
  readonly #input: Scope;
  readonly #width: number;
  readonly #series: ReadonlyMap<Expression, SqlFunction>;
  readonly #columns = new Map<Expression, Checked>();

  constructor(query: Query, input: Scope, width: number, kind: SourceKind) {
    this.dialect = input.dialect;
    this.#input = input;
    this.#width = width;
    this.#series = new Map(itemsOf(query).flatMap((item) => seriesIn(item, input.dialect)));
    const first = this.#firstIn(itemsOf(query));
    if (first === undefined) return;
    if (kind === 'TABLE') throw new SqlError('A table function needs a stream, because a table has one row for each key.', first);
    const inCase = findIn(itemsOf(query), (node) => node.kind === 'case' && this.#firstIn(childrenOf(node)));
    if (inCase !== undefined) throw new SqlError('A table function cannot stand inside CASE. Put the CASE inside of it.', inCase);
  }

  column(reference: ColumnReference) {
    return this.#input.column(reference);
  }

  /** Returns the table function that the node calls, if it calls one. */
  functionOf(node: Expression): SqlFunction | undefined {
    return this.#series.get(node) ?? functionOf(node, this.dialect, 'table');
  }

  replace(node: Expression): Checked | undefined {
    const found = this.functionOf(node);
    if (found === undefined) return this.#input.replace?.(node);
    const known = this.#columns.get(node);
    if (known !== undefined) return known;
    const inner = this.#firstIn(childrenOf(node));
    if (inner !== undefined) throw new SqlError('A table function cannot hold another one. Call the inner one in a subquery.', inner);
    const call = checkCall(node as Call, found, this.#input);
    const column = columnAt(this.#width + this.calls.length, call.type);
    this.calls.push(call);
    this.#columns.set(node, column);
    return column;
  }

  #firstIn(expressions: readonly Expression[]): Expression | undefined {
    return findIn(expressions, (node) => this.functionOf(node));
  }
}

/**
 * Finds the calls of GENERATE_SERIES that act as table functions, producing one row per value. That happens only in PostgreSQL's dialect.
 * As an argument of anything that could take an array, such as EXPLODE, the call returns an array instead, as in ksqlDB.
 */
function seriesIn(node: Expression, dialect: Dialect): [Expression, SqlFunction][] {
  if (dialect.name !== 'postgresql') return [];
  const called = functionOf(node, dialect, 'scalar');
  const series = called && tableFunctionOf(called);
  if (series !== undefined) return [[node, series]];
  const overloads = (called?.isStandard ? called : called?.standardVersion)?.overloads;
  const takesItems =
    overloads?.every(({ signature }) => !/ARRAY|\bT\b/.test(signature)) ?? ['arithmetic', 'minus', 'cast', 'special'].includes(node.kind);
  return takesItems ? childrenOf(node).flatMap((child) => seriesIn(child, dialect)) : [];
}
