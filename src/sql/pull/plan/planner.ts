/** What the SELECTs of one statement share, and the bounds on their expansion. */
import { type Place, SqlError } from '../../errors.ts';
import type { Checked, Dialect } from '../../expressions/checked.ts';
import { MAX_SOURCES, type Resolve } from '../../plan/query.ts';
import type { Views } from '../../plan/views.ts';
import { MAX_STATEMENT_CHARS } from '../../syntax/limits.ts';
import type { Expression, Query } from '../../syntax/tree.ts';
import { childrenOf } from '../../syntax/walk.ts';
import type { Column } from '../../types.ts';
import type { Outer } from './names.ts';
import type { Step, Subquery } from './steps.ts';

/** A query of WITH is planned once for each use, so a short text can name very many. */
export const MAX_SELECTS = 250;

export interface SelectedColumn extends Column {
  readonly isKey: boolean;
  /** See `Field`. */
  readonly standardName?: string | undefined;
  /** Set if it is a literal, which may still take the type of what it meets. */
  readonly literal?: Checked | undefined;
}

/**
 * Who gets the rows of a SELECT. A `source` in FROM keeps their times, for WINDOW and WITHIN. An `operand` of an expression or a set
 * operation may repeat a name, and have a NULL without a type.
 */
export type Use = 'result' | 'source' | 'operand';

export interface Selection {
  /** Its rows begin with the columns. Only those of a subquery in FROM have more. */
  readonly step: Step;
  readonly columns: readonly SelectedColumn[];
  /** Set if the next value in the row is the time of the row that it was made from. */
  readonly hasTime: boolean;
}

export class Planner {
  readonly dialect: Dialect;
  /** The subqueries in expressions. They are planned before the expressions are checked, so that the stack stays low. */
  readonly selections = new Map<Query, Selection & { readonly outer: Outer }>();
  /** The subqueries whose null means the same as false. */
  readonly conjuncts = new Set<Expression>();
  /** For each query of WITH, the query that names it, and what lies around that. */
  readonly viewSites = new Map<Query, { readonly owner: Query; readonly outer: Outer | undefined }>();
  /** About how many records some topics have. */
  readonly sizes: ReadonlyMap<string, number>;
  /** Those of them that were checked. */
  readonly subqueries = new Map<Query, Subquery>();
  readonly #resolve: Resolve;
  #selects = 0;
  #sources = 0;
  #repeatedChars = 0;
  #unnamed = 0;

  constructor(dialect: Dialect, resolve: Resolve, sizes: ReadonlyMap<string, number>) {
    this.sizes = sizes;
    this.dialect = dialect;
    this.#resolve = resolve;
  }

  readonly resolve: Resolve = (item) => {
    this.countSource(item);
    return this.#resolve(item);
  };

  countSource(item: Place): void {
    if (++this.#sources > MAX_SOURCES) throw new SqlError(`A query can read at most ${MAX_SOURCES} sources.`, item);
  }

  get selectCount(): number {
    return this.#selects;
  }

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

/** What a SELECT takes from the queries around it. */
export interface QueryScope {
  readonly planner: Planner;
  readonly views: Views;
  /** Set inside a subquery of an expression or of LATERAL. */
  readonly outer: Outer | undefined;
  /** Queries hold each other. Their clauses reach `planSelect` through this, so that the files need not import each other. */
  readonly select: (query: Query, around: QueryScope, use: Use) => Selection;
}

/** Returns the outermost nodes of the expressions that pass the test. */
export function findAll(expressions: readonly Expression[], test: (node: Expression) => unknown, found: Expression[] = []): Expression[] {
  for (const node of expressions) {
    if (test(node)) found.push(node);
    else findAll(childrenOf(node), test, found);
  }
  return found;
}
