/**
 * Resolves names and aggregate calls in the clauses after GROUP BY. There, a row has the grouping keys, the window's bounds if there is a
 * window, and the results of the aggregates.
 */
import { WINDOW_BOUNDS } from '../catalog/source.ts';
import { requireRules } from '../collations/checks.ts';
import { SqlError } from '../errors.ts';
import { check, checkCall } from '../expressions/check.ts';
import type { Checked, CheckedCall, CheckedColumn, Dialect, Scope } from '../expressions/checked.ts';
import type { SqlFunction } from '../functions/definition.ts';
import { nameText } from '../syntax/names.ts';
import type { Call, ColumnReference, Expression } from '../syntax/tree.ts';
import { childrenOf } from '../syntax/walk.ts';
import { BIGINT, containsKind, typeText } from '../types.ts';
import { columnAt, idOf } from './fields.ts';

/** Returns the function of a call without OVER, if it is of this kind. */
export function functionOf(node: Expression, { functions }: Dialect, kind: SqlFunction['kind']): SqlFunction | undefined {
  const found = node.kind === 'call' && node.over === undefined ? functions.get(node.name) : undefined;
  return found?.kind === kind ? found : undefined;
}

/** Returns the first node of the expressions that passes the test, outermost first. */
export function findIn(expressions: readonly Expression[], test: (node: Expression) => unknown): Expression | undefined {
  for (const expression of expressions) {
    const found = test(expression) ? expression : findIn(childrenOf(expression), test);
    if (found !== undefined) return found;
  }
  return undefined;
}

/** Checks the expressions of GROUP BY or PARTITION BY. */
export function checkKeys(expressions: readonly Expression[], scope: Scope, clause: string): Checked[] {
  const seen = new Set<string>();
  return expressions.map((expression) => {
    const key = check(expression, scope);
    if (containsKind(key.type, 'MAP') || containsKind(key.type, 'NULL'))
      throw new SqlError(`${clause} cannot make a key of the type ${typeText(key.type)}.`, expression);
    requireRules(key.type, 'equality', expression);
    if (seen.has(idOf(key))) throw new SqlError(`${clause} has this expression twice.`, expression);
    seen.add(idOf(key));
    return key;
  });
}

/** Recognizes the expressions that are equal to one of the keys of GROUP BY or PARTITION BY. */
export class KeyMatcher {
  readonly #scope: Scope;
  readonly #places: ReadonlyMap<string, number>;
  readonly #shapes: ReadonlySet<string>;

  constructor(expressions: readonly Expression[], keys: readonly Checked[], scope: Scope) {
    this.#scope = scope;
    this.#places = new Map(keys.map((key, at) => [idOf(key), at]));
    this.#shapes = new Set(expressions.map(shapeOf));
  }

  /**
   * Returns the index of the key that the node equals, if any. Only nodes with the kind and size of a key are type-checked, so that a deep
   * expression is not checked once per level.
   */
  placeOf(node: Expression): number | undefined {
    if (!this.#shapes.has(shapeOf(node))) return undefined;
    try {
      return this.#places.get(idOf(check(node, this.#scope)));
    } catch (error) {
      if (error instanceof SqlError) return undefined;
      throw error;
    }
  }
}

const sizes = new WeakMap<Expression, number>();

function sizeOf(node: Expression): number {
  const size = sizes.get(node) ?? childrenOf(node).reduce((sum, child) => sum + sizeOf(child), 1);
  sizes.set(node, size);
  return size;
}

const shapeOf = (node: Expression) => `${node.kind} ${sizeOf(node)}`;

/** One aggregate call of a query: type-checked, as written, and the function that it calls. */
export interface Aggregate {
  readonly call: CheckedCall;
  readonly node: Call;
  readonly function: SqlFunction;
}

/**
 * The scope of the clauses after GROUP BY. It resolves keys, window bounds and aggregates to columns of the grouped row, and rejects all
 * other columns. Each new aggregate appends a column, so `width` is final only after all clauses are checked.
 */
export class GroupScope implements Scope {
  readonly dialect: Dialect;
  readonly keys: readonly Checked[];
  /** The distinct aggregate calls found so far. The list grows while the clauses are checked. */
  readonly aggregates: Aggregate[] = [];
  /** True while the clause being checked may use WINDOWSTART and WINDOWEND. */
  allowsBounds = true;
  readonly #input: Scope;
  readonly #isWindowed: boolean;
  readonly #matcher: KeyMatcher;
  readonly #results = new Map<string, CheckedColumn>();

  constructor(input: Scope, groupBy: readonly Expression[], isWindowed: boolean) {
    this.dialect = input.dialect;
    this.keys = checkKeys(groupBy, input, 'GROUP BY');
    this.#input = input;
    this.#isWindowed = isWindowed;
    this.#matcher = new KeyMatcher(groupBy, this.keys, input);
  }

  get width(): number {
    return this.keys.length + (this.#isWindowed ? WINDOW_BOUNDS.length : 0) + this.aggregates.length;
  }

  column(reference: ColumnReference): CheckedColumn & { readonly isTime?: boolean } {
    const bound = this.#boundOf(reference);
    if (bound >= 0 && this.allowsBounds) return { ...columnAt(this.keys.length + bound, BIGINT), isTime: true };
    this.#input.column(reference);
    const advice = 'Add it to GROUP BY, or put it into an aggregate such as COLLECT_LIST or, on a stream, LATEST_BY_OFFSET.';
    throw new SqlError(`${nameText(reference.name)} has no single value in a group. ${advice}`, reference);
  }

  replace(node: Expression): Checked | undefined {
    const found = functionOf(node, this.dialect, 'aggregate');
    if (found !== undefined) return this.#aggregate(node as Call, found);
    const place = node.kind === 'column' && this.#boundOf(node) >= 0 ? undefined : this.#matcher.placeOf(node);
    return place === undefined ? undefined : columnAt(place, (this.keys[place] as Checked).type);
  }

  #boundOf(reference: ColumnReference): number {
    return this.#isWindowed ? WINDOW_BOUNDS.findIndex(({ name }) => name === reference.name) : -1;
  }

  #aggregate(node: Call, found: SqlFunction): CheckedColumn {
    const inner = findIn(childrenOf(node), (each) => functionOf(each, this.dialect, 'aggregate'));
    if (inner !== undefined) throw new SqlError('An aggregate cannot hold another one. Compute the inner one in a subquery.', inner);
    // As in ksqlDB, `MAX(*)` is `MAX(ROWTIME)`.
    const time: Expression = { kind: 'column', source: undefined, name: 'ROWTIME', start: node.start, end: node.end };
    const args = node.args.length === 0 && node.name !== 'COUNT' && !found.isStandard ? [time] : node.args;
    const call = checkCall({ ...node, args }, found, this.#input);
    const id = `${node.isDistinct} ${idOf(call)}`;
    const known = this.#results.get(id);
    if (known !== undefined) return known;
    const result = columnAt(this.width, call.type);
    this.#results.set(id, result);
    this.aggregates.push({ call, node, function: found });
    return result;
  }
}
