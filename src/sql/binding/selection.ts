/** Expands the stars of SELECT, and names its items as ksqlDB does. */
import { SqlError } from '../errors.ts';
import { check } from '../expressions/check.ts';
import type { Scope } from '../expressions/checked.ts';
import { nameText } from '../syntax/names.ts';
import type { ColumnReference, Expression, SelectItem } from '../syntax/tree.ts';
import { typeText } from '../types.ts';
import type { Field, FieldScope } from './fields.ts';

export interface SelectedItem {
  readonly name: string;
  readonly expression: Expression;
  /** The source field, if the item comes from the expansion of `*`. */
  readonly field?: Field | undefined;
}

export const MAX_COLUMNS = 10_000;

/** Generates column names that clash neither with a source's columns nor with each other. */
export class NameGenerator {
  readonly #scope: FieldScope;
  readonly #taken: ReadonlySet<string>;
  readonly #next = new Map<string, number>();

  constructor(scope: FieldScope, taken: readonly Field[] = []) {
    this.#scope = scope;
    this.#taken = new Set(taken.map(({ name }) => name));
  }

  /**
   * Returns a new name for an expression without an alias. `s->f` becomes F, then F_1. Any other expression becomes KSQL_COL_0, then
   * KSQL_COL_1.
   */
  of(expression: Expression): string {
    return expression.kind === 'field' ? this.after(expression.field.name) : this.after('KSQL_COL');
  }

  after(base: string): string {
    for (let number = this.#next.get(base) ?? 0; ; number++) {
      const name = number === 0 && base !== 'KSQL_COL' ? base : `${base}_${number}`;
      if (this.#taken.has(name) || this.#scope.named(name).some(({ source }) => source !== undefined)) continue;
      this.#next.set(base, number + 1);
      return name;
    }
  }
}

/** What is needed to resolve the items of a SELECT list into columns. */
export interface SelectContext {
  readonly scope: FieldScope;
  /** The scope in which the struct of `s->*` is checked. That struct may be an aggregate's result. */
  readonly itemScope: Scope;
  /** What `*` gives. */
  readonly star: readonly Field[];
  /** True if the query has a join. The columns of `*`, and ambiguous ones, then get their source as a prefix, as in O_ID. */
  readonly isJoin: boolean;
}

/** @throws SqlError */
export function expandSelectItems(items: readonly SelectItem[], { scope, itemScope, star, isJoin }: SelectContext): SelectedItem[] {
  const aliases = new NameGenerator(scope, items.some(({ kind }) => kind === 'columns') ? star : []);
  const prefixed = ({ source, name }: Field) => (isJoin && source !== undefined ? `${source}_${name}` : name);
  const plain = Map.groupBy(
    items,
    (item) => item.kind === 'expression' && !item.alias && item.expression.kind === 'column' && item.expression.name,
  );
  const nameOf = (expression: Expression) => {
    if (expression.kind !== 'column') return aliases.of(expression);
    const { name, spelling = name } = expression;
    if (scope.matching({ source: undefined, name, spelling }).length > 1) return prefixed(scope.field(expression));
    // Keeps the spelling if the name is selected more than once, because the fields `e` and `E` cannot both be named E.
    return (plain.get(name)?.length ?? 0) > 1 && scope.matching(expression)[0]?.name === spelling ? spelling : name;
  };
  const expand = (item: SelectItem): SelectedItem[] => {
    if (item.kind === 'expression') return [{ name: item.alias?.name ?? nameOf(item.expression), expression: item.expression }];
    if (item.kind === 'fields') return expandStructFields(item.expression, itemScope);
    const { source, start, end } = item;
    const fields = source === undefined ? star : scope.of(source.name, source).filter(({ role }) => role !== 'pseudo');
    if (fields.length === 0) throw new SqlError('There is nothing for * to select. Add FROM.', item);
    return fields.map((field) => {
      const expression: ColumnReference = { kind: 'column', source: field.source, name: field.name, start, end };
      return { name: prefixed(field), expression, field };
    });
  };
  const selected: SelectedItem[] = [];
  for (const item of items) {
    for (const each of expand(item)) selected.push(each);
    if (selected.length > MAX_COLUMNS) throw new SqlError(`A query can select at most ${MAX_COLUMNS} columns.`, item);
  }
  return selected;
}

function expandStructFields(operand: Expression, scope: Scope): SelectedItem[] {
  const { type } = check(operand, scope);
  if (type.kind !== 'STRUCT') throw new SqlError(`->* needs a struct, and this is ${typeText(type)}.`, operand);
  const { start, end } = operand;
  return type.fields.map(({ name }) => ({ name, expression: { kind: 'field', operand, field: { name, start, end }, start, end } }));
}

/** @throws SqlError if two items have one name */
export function checkDistinctNames(selected: readonly SelectedItem[]): void {
  const seen = new Set<string>();
  for (const { name, expression } of selected) {
    if (seen.has(name)) throw new SqlError(`Two columns are named ${nameText(name)}. Rename one with AS.`, expression);
    seen.add(name);
  }
}
