/** Finds what a column's name means in a pull query: a column of its own sources, or else one of a query around it. */

import { type Field, FieldScope, idOf } from '../binding/fields.ts';
import { check } from '../expressions/check.ts';
import type { Checked, CheckedCall, Dialect } from '../expressions/checked.ts';
import type { ColumnReference, Expression } from '../syntax/tree.ts';
import { PARAMETER } from './correlation.ts';

/** The source name with which the planner refers to a column that a join has made. A query's text cannot contain this name. */
export const NO_SOURCE_NAME = '';

/** The query around a subquery. It collects the columns that the subquery takes from it. */
export class OuterQuery {
  readonly scope: InnerScope;
  readonly #id: number;
  readonly #uses = new Map<string, { readonly reference: ColumnReference; readonly parameter: CheckedCall }>();

  /** `id` is part of the names of the parameters that stand for outer columns. It must differ between the subqueries of a statement. */
  constructor(scope: InnerScope, id: number) {
    this.scope = scope;
    this.#id = id;
  }

  get uses() {
    return [...this.#uses.values()];
  }

  parameterOf(reference: ColumnReference): CheckedCall {
    const value = check(reference, this.scope);
    const name = `parameter ${this.#id}.${this.#uses.size}`;
    const use = this.#uses.get(idOf(value)) ?? {
      reference,
      parameter: { kind: 'call', type: value.type, name, signature: PARAMETER, args: [] },
    };
    this.#uses.set(idOf(value), use);
    this.scope.dialect.checked?.set(reference, use.parameter);
    return use.parameter;
  }
}

/** What is needed to resolve column names. `outer` is the enclosing query, if this one is a subquery that may use its columns. */
interface ScopeContext {
  readonly planner: { readonly dialect: Dialect };
  readonly outer: OuterQuery | undefined;
}

/**
 * The columns that a SELECT can name. A name that its own sources lack is looked up in the outer queries, and becomes a parameter of the
 * subquery.
 */
export class InnerScope extends FieldScope {
  readonly #outer: OuterQuery | undefined;
  #standard: FieldScope | undefined;

  constructor({ planner, outer }: ScopeContext, fields: readonly Field[], aliases?: readonly string[]) {
    super(planner.dialect, fields, aliases);
    this.#outer = outer;
  }

  override matching(reference: Parameters<FieldScope['matching']>[0]): Field[] {
    if (reference.source === NO_SOURCE_NAME) return this.named(reference.name).filter((field) => !field.source && !field.isMerged);
    const isVisible = ({ isMerged }: Field) => !isMerged || reference.source !== undefined;
    const found = super.matching(reference).filter(isVisible);
    if (found.length > 0) return found;
    this.#standard ??= new FieldScope(
      this.dialect,
      this.fields.flatMap((field) => (field.standardName ? { ...field, name: field.standardName } : [])),
    );
    return this.#standard.matching(reference).filter(isVisible);
  }

  override field(reference: ColumnReference): Field {
    return this.#outerOf(reference)?.scope.field(reference) ?? super.field(reference);
  }

  replace(node: Expression): Checked | undefined {
    return node.kind === 'column' ? this.#outerOf(node)?.parameterOf(node) : undefined;
  }

  /** Returns undefined unless the name belongs to a query around this one. */
  #outerOf(reference: ColumnReference): OuterQuery | undefined {
    if (this.#outer === undefined || this.#owns(reference)) return undefined;
    const { scope } = this.#outer;
    return scope.#owns(reference) || scope.#outerOf(reference) ? this.#outer : undefined;
  }

  /** Whether the reference belongs to this query's sources. A source here hides an outer source of the same name, with all its columns. */
  #owns(reference: ColumnReference): boolean {
    return (
      this.matching(reference).length > 0 ||
      (reference.source !== undefined && this.fields.some(({ source }) => source === reference.source))
    );
  }
}

/** Returns the name that PostgreSQL gives an item of SELECT without an alias. */
export function standardNameOf(node: Expression): string | undefined {
  if (node.kind === 'cast' || node.kind === 'subscript' || node.kind === 'collate') return standardNameOf(node.operand);
  return node.kind === 'column' || node.kind === 'call' ? node.name : node.kind === 'field' ? node.field.name : undefined;
}
