/** The state that all SELECTs of one pull query share while they are planned, and the limits on how large the plan may grow. */
import { Budget, Cost, FULL_BUDGET_BYTES } from '../../base/budget.ts';
import type { Views } from '../binding/views.ts';
import { type Place, SqlError } from '../errors.ts';
import type { Checked, Dialect } from '../expressions/checked.ts';
import { MAX_SOURCES, type Resolve } from '../ksql/plan/query.ts';
import { MAX_STATEMENT_CHARS } from '../syntax/limits.ts';
import type { Expression, Query } from '../syntax/tree.ts';
import { childrenOf, partsOf } from '../syntax/walk.ts';
import type { Column } from '../types.ts';
import type { OuterQuery } from './names.ts';
import type { Step, Subquery } from './steps.ts';

/** The most SELECTs in one statement. A query of WITH is planned once per use, so a short text can expand to very many. */
export const MAX_SELECTS = 250;

/** At this cost, the expansions of one statement may have as many characters as a statement. */
const CHARACTER_COST = FULL_BUDGET_BYTES / MAX_STATEMENT_CHARS;

/** A column in the result of a planned SELECT. */
export interface SelectedColumn extends Column {
  readonly isKey: boolean;
  /** The name that PostgreSQL would give the column. See `Field.standardName`. */
  readonly standardName?: string | undefined;
  /** Set if the column is a literal. In a set operation, a literal can still adopt the type of the other operands' column. */
  readonly literal?: Checked | undefined;
}

/**
 * How the rows of a SELECT are used. A `result` goes to the client. A `source` in FROM keeps the times of its rows, for WINDOW and WITHIN.
 * An `operand` of an expression or a set operation may repeat a column name, and may have a NULL without a type.
 */
export type SelectUse = 'result' | 'source' | 'operand';

/** The result of planning one SELECT: the step that produces its rows, and its columns. */
export interface PlannedSelect {
  /** The step whose rows begin with `columns`. Only a subquery in FROM has a further value; see `hasTime`. */
  readonly step: Step;
  readonly columns: readonly SelectedColumn[];
  /** True if the columns are followed by one more value: the time of the source row. */
  readonly hasTime: boolean;
}

/**
 * The planning state of one statement: its subqueries, and the counters that limit how far WITH and aliases expand. Nothing in it is ever
 * reset, so each attempt at planning needs a new planner.
 */
export class Planner {
  readonly dialect: Dialect;
  /** The plans of the subqueries in expressions. They are made before the expressions are checked, which keeps the call stack shallow. */
  readonly selections = new Map<Query, PlannedSelect & { readonly outer: OuterQuery }>();
  /**
   * The IN subqueries that are top-level conditions of WHERE. There, a null result has the same effect as false, so they can use the
   * cheaper two-valued form.
   */
  readonly conjuncts = new Set<Expression>();
  /**
   * For each query that WITH defines: `owner` is the query that has the WITH clause, and `outer` is the query around that one, if it is a
   * subquery.
   */
  readonly viewSites = new Map<Query, { readonly owner: Query; readonly outer: OuterQuery | undefined }>();
  /** The estimated number of records by topic, for the topics that affect the join order. */
  readonly sizes: ReadonlyMap<string, number>;
  /** The subqueries whose calls have been checked. They become `Plan.subqueries`. */
  readonly subqueries = new Map<Query, Subquery>();
  readonly #resolve: Resolve;
  #selects = 0;
  #sources = 0;
  /** The name that is being expanded, which a refusal marks. */
  #expanding: Place | undefined;
  readonly #budget = new Budget(FULL_BUDGET_BYTES, () => {
    const advice = 'Compute a long expression once, in a subquery.';
    return new SqlError(`The aliases and the names of WITH stand for more than a statement may have. ${advice}`, this.#expanding);
  });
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

  /** Charges what one use of an alias or a WITH name expands to. @throws SqlError if the statement's total is too large */
  expand(name: Place, meaning: Query | Expression): void {
    this.#expanding = name;
    this.#budget.charge((meaning.end - meaning.start) * CHARACTER_COST + countNodes(meaning) * Cost.item);
  }

  /** Returns a new alias for a subquery in FROM that has none. */
  nextAlias(): string {
    return `SUBQUERY_${++this.#unnamed}`;
  }
}

function countNodes(node: Query | Expression): number {
  return partsOf(node).reduce((count, part) => count + countNodes(part), 1);
}

/** What a SELECT takes from the queries around it. */
export interface QueryScope {
  readonly planner: Planner;
  readonly views: Views;
  /** The query whose columns this one may use. Set inside a subquery of an expression or of LATERAL. */
  readonly outer: OuterQuery | undefined;
  /** This is `planSelect`. Clauses contain queries, and call it through this field to avoid an import cycle. */
  readonly select: (query: Query, around: QueryScope, use: SelectUse) => PlannedSelect;
}

/** Returns the outermost nodes of the expressions that pass the test. */
export function findAll(expressions: readonly Expression[], test: (node: Expression) => unknown, found: Expression[] = []): Expression[] {
  for (const node of expressions) {
    if (test(node)) found.push(node);
    else findAll(childrenOf(node), test, found);
  }
  return found;
}
