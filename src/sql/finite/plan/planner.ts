/** What the SELECTs of one statement share, and the bounds on their expansion. */
import { type Place, SqlError } from '../../errors.ts';
import type { Dialect } from '../../expressions/checked.ts';
import { type Field, FieldScope } from '../../plan/fields.ts';
import { MAX_SOURCES, type Resolve } from '../../plan/query.ts';
import type { Views } from '../../plan/views.ts';
import { MAX_STATEMENT_CHARS } from '../../syntax/limits.ts';
import { nameText } from '../../syntax/names.ts';
import type { ColumnReference, Expression, Query } from '../../syntax/tree.ts';
import { childrenOf } from '../../syntax/walk.ts';
import type { Column } from '../../types.ts';
import type { Step, Subquery } from './steps.ts';

/** A query of WITH is planned once for each use, so a short text can name very many. */
export const MAX_SELECTS = 250;

export interface Selection {
  /** Its rows begin with the columns. Only those of a subquery in FROM have more. */
  readonly step: Step;
  readonly columns: readonly (Column & { readonly isKey: boolean })[];
  /** Set if the next value in the row is the time of the row that it was made from. */
  readonly hasTime: boolean;
}

export class Planner {
  readonly dialect: Dialect;
  /** The subqueries in expressions. They are planned before the expressions are checked, so that the stack stays low. */
  readonly selections = new Map<Query, Selection>();
  /** Those of them that were checked. */
  readonly subqueries = new Map<Query, Subquery>();
  readonly #resolve: Resolve;
  #selects = 0;
  #sources = 0;
  #repeatedChars = 0;
  #unnamed = 0;

  constructor(dialect: Dialect, resolve: Resolve) {
    this.dialect = dialect;
    this.#resolve = resolve;
  }

  readonly resolve: Resolve = (item) => {
    if (++this.#sources > MAX_SOURCES) throw new SqlError(`A query can read at most ${MAX_SOURCES} sources.`, item);
    return this.#resolve(item);
  };

  count(query: Query): void {
    if (++this.#selects > MAX_SELECTS)
      throw new SqlError(`A query can have at most ${MAX_SELECTS} SELECTs. Each use of a query of WITH counts.`, query);
  }

  /** Counts the text that a name stands for. */
  expand(name: Place, { start, end }: Place): void {
    this.#repeatedChars += end - start;
    if (this.#repeatedChars <= MAX_STATEMENT_CHARS) return;
    const advice = 'Compute a long expression once, in a subquery.';
    throw new SqlError(`The aliases and the names of WITH stand for more than ${MAX_STATEMENT_CHARS} characters. ${advice}`, name);
  }

  /** For a subquery in FROM that has none. */
  nextAlias(): string {
    return `SUBQUERY_${++this.#unnamed}`;
  }
}

/** What lies around a SELECT. */
export interface Surroundings {
  readonly planner: Planner;
  readonly views: Views;
  /** The columns of the queries in whose expressions it stands. */
  readonly outer: readonly FieldScope[];
}

/** It tells a column of an outer query from one that does not exist. */
export class InnerScope extends FieldScope {
  readonly #outer: readonly FieldScope[];

  constructor({ planner, outer }: Surroundings, fields: readonly Field[], aliases?: readonly string[]) {
    super(planner.dialect, fields, aliases);
    this.#outer = outer;
  }

  override field(reference: ColumnReference): Field {
    const { source, name } = reference;
    const has = (scope: FieldScope) => scope.named(name).some((field) => source === undefined || field.source === source);
    if (!this.#outer.some(has) || has(this)) return super.field(reference);
    throw new SqlError(`${nameText(name)} belongs to the outer query, and a subquery cannot use its columns. Write a JOIN.`, reference);
  }
}

/** Returns the outermost nodes of the expressions that pass the test. */
export function findAll(expressions: readonly Expression[], test: (node: Expression) => unknown, found: Expression[] = []): Expression[] {
  for (const node of expressions) {
    if (test(node)) found.push(node);
    else findAll(childrenOf(node), test, found);
  }
  return found;
}
