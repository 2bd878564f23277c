import type { QueryWarning } from '../../contracts/sql-http.ts';
import type { Source } from '../catalog/source.ts';
import { SqlError } from '../errors.ts';
import { TRUNCATED_TIME } from '../guess/ambiguities.ts';
import type { Resolve } from '../ksql/plan/query.ts';
import { decorrelatePlan } from '../relational/decorrelation.ts';
import { explainPlan } from '../relational/explain.ts';
import { InnerScope } from '../relational/names.ts';
import { Planner, type QueryScope } from '../relational/planner.ts';
import { prunePlan } from '../relational/pruning.ts';
import { sourceRelation } from '../relational/relations.ts';
import { planSelect, planWhere } from '../relational/select.ts';
import type { Plan } from '../relational/steps.ts';
import { planSubqueries } from '../relational/subqueries.ts';
import type { NewRecord, StatementContext } from '../statements/context.ts';
import { resolveWritableSource } from '../statements/persistent.ts';
import { adviceToEnd, requireOn } from '../statements/refusals.ts';
import { type ResolveOptions, resolveQuery } from '../statements/resolve.ts';
import type { StatementShape } from '../syntax/shape.ts';
import { selectAllFrom } from '../syntax/subqueries.ts';
import type { FromItem, Name, Query, StatementOf } from '../syntax/tree.ts';
import { fromItemsOf, queriesIn } from '../syntax/walk.ts';
import type { Column, DialectName, Row } from '../types.ts';
import type { MemoryBudget, PullDataSource } from './data.ts';
import { type Lookup, lookupOf } from './lookup.ts';
import { Execution, quietRuntimeOf } from './run/execution.ts';
import type { KeyLocation } from './run/fold.ts';
import { runPlan } from './run/steps.ts';

export interface ResultColumn extends Column {
  /** True if the query reads a single table, and this is one of that table's key columns or window bounds, selected under its own name. */
  readonly isKey: boolean;
}

/**
 * One execution of a pull query, which yields non-empty batches of rows. It reads data only when the next batch is requested, and can be
 * iterated once. Iteration rejects with ABORTED or QUERY_FAILED.
 */
export interface PullRun extends AsyncIterable<Row[]> {
  /** The number of records that could not be read, plus the rows on which an expression failed, so far. */
  readonly failedRows: number;
  /** The error message of the first failed row. */
  readonly firstFailure: string | undefined;
  /** The warnings so far: fields of undeclared topics that the result leaves out, and times that lost their microseconds. */
  readonly warnings: readonly QueryWarning[];
}

/**
 * A planned pull query. It can run many times, also concurrently. It keeps the source declarations and partition counts that it was planned
 * with.
 */
export interface PullPlan {
  readonly columns: readonly ResultColumn[];
  readonly sources: readonly Source[];
  readonly dialect: DialectName;
  /** Warnings about places where the plan may not do what the query's author means. */
  readonly warnings: readonly QueryWarning[];
  /** Returns the text of EXPLAIN, with one line for each step. */
  explain(): string;
  run(data: PullDataSource, memory: MemoryBudget, signal: AbortSignal): PullRun;
  /** Returns the fast path if the query is a lookup of one key. `shape` must come from the text that the query was parsed from. */
  lookupOf(shape: StatementShape): Lookup | undefined;
}

/** Plans a pull query, and checks that the caller may read each source. @throws SqlError, and what `context.topics` throws */
export function planPull(given: Query, context: StatementContext): Promise<PullPlan> {
  return withOutermostScope(given, context, { isPull: true }, (query, around) => buildPullPlan(query, around, context));
}

function buildPullPlan(query: Query, around: OutermostScope, context: StatementContext): PullPlan {
  const { step, columns } = planSelect(query, around);
  const plan = decorrelatePlan(prunePlan(step, [...columns.keys()], around.planner.subqueries.values()));
  const warnings = around.warnings();
  const dialect = around.planner.dialect.name;
  return {
    columns,
    sources: around.sources,
    dialect,
    warnings,
    explain: () => explainPlan(plan, quietRuntimeOf(context)),
    run: (data, memory, signal) => new PlanRun(plan, warnings, new Execution(context, dialect, data, memory, signal)),
    lookupOf: (shape) => (warnings.length === 0 ? lookupOf(query, plan, shape) : undefined),
  };
}

class PlanRun implements PullRun {
  readonly #execution: Execution;
  readonly #batches: AsyncIterable<Row[]>;
  readonly #planWarnings: readonly QueryWarning[];

  constructor(plan: Plan, planWarnings: readonly QueryWarning[], execution: Execution) {
    this.#planWarnings = planWarnings;
    this.#execution = execution;
    this.#batches = runPlan(plan, execution);
  }

  get failedRows(): number {
    return this.#execution.failedRows;
  }

  get firstFailure(): string | undefined {
    return this.#execution.firstFailure;
  }

  get warnings(): readonly QueryWarning[] {
    return this.#execution.notes.warningsOf([], this.#planWarnings);
  }

  [Symbol.asyncIterator](): AsyncIterator<Row[]> {
    return this.#batches[Symbol.asyncIterator]();
  }
}

/** The scope in which a pull query's top-level SELECT is planned. It also collects the sources and the warnings of the whole statement. */
interface OutermostScope extends QueryScope {
  /** The sources that the query reads. The planner adds each one as it resolves it. */
  readonly sources: readonly Source[];
  warnings(): QueryWarning[];
}

/** Resolves the query's sources, and calls `plan` with the scope of its top-level SELECT. It may call it several times. */
export async function withOutermostScope<Result>(
  given: Query,
  context: StatementContext,
  options: ResolveOptions,
  plan: (query: Query, around: OutermostScope) => Result,
): Promise<Result> {
  const { query, resolve, planned, warnings } = await resolveQuery(given, context, options);
  const sizes = await fetchStreamSizes(query, resolve, context);
  return planned((_, dialect) => {
    const sources: Source[] = [];
    const use: Resolve = (item) => {
      const resolved = resolve(item);
      sources.push(resolved.source);
      return resolved;
    };
    return plan(query, {
      planner: new Planner(dialect, use, sizes),
      views: new Map(),
      outer: undefined,
      select: planSelect,
      sources,
      warnings,
    });
  });
}

/**
 * Estimates the records in each stream's topic, if the planner has a join order to choose. Tables are skipped, because the size of a
 * table's topic says little about its number of rows.
 */
async function fetchStreamSizes(root: Query, resolve: Resolve, { topics }: StatementContext): Promise<Map<string, number>> {
  const queries = [root, ...queriesIn(root)];
  const sizes = new Map<string, number>();
  if (!queries.some(({ joins }) => joins.some(({ form, right }) => form === 'CROSS' && right.kind !== 'function'))) return sizes;
  for (const item of queries.flatMap(fromItemsOf)) {
    let source: Source | undefined;
    try {
      source = item.kind === 'source' ? resolve(item).source : undefined;
    } catch {
      // Ignores the error: the name may be defined by WITH. If it is not, the planner reports the same error later.
    }
    if (source?.kind === 'STREAM' && !sizes.has(source.topic)) sizes.set(source.topic, (await topics.estimateRecords?.(source.topic)) ?? 1);
  }
  return sizes;
}

/**
 * Writes a tombstone for each row that matches, and resolves with the number of those rows. It reads the whole topic before it writes. If
 * a write fails, earlier ones stay.
 * @throws SqlError, and what a run throws
 */
export async function deleteRows(
  statement: StatementOf<'delete'>,
  context: StatementContext,
  data: PullDataSource,
  memory: MemoryBudget,
): Promise<number> {
  const { topics, signal, host } = context;
  const { topic } = await resolveDeletableSource(statement.target, context);
  const { plan, dialect } = await planDelete(statement, context);
  const execution = new Execution(context, dialect, data, memory, signal);
  const batches: KeyLocation[][] = [];
  let count = 0;
  for await (const rows of runPlan(plan, execution)) {
    batches.push(rows.flatMap((row) => row.at(-1) as KeyLocation[]));
    count += rows.length;
  }
  if (execution.notes.hasTruncatedTime) throw new SqlError(TRUNCATED_TIME.message, statement.where);
  for (const locations of batches) {
    const timestamp = Math.floor(host.wallMs());
    const tombstones = locations.map(([partition, key]): NewRecord => ({ key, value: null, partition, timestamp }));
    await topics.send(topic, tombstones);
  }
  return count;
}

async function resolveDeletableSource(target: Name, context: StatementContext): Promise<Source> {
  const source = await resolveWritableSource(target, context);
  await requireOn(source, ['write'], context);
  if (source.kind === 'STREAM')
    throw new SqlError(`DELETE needs a table. ${source.name} is a stream, whose rows stay until they expire.`, target);
  const writer = [...context.catalog.queries.values()].find(({ plan }) => plan.sink?.topic === source.topic);
  if (writer === undefined) return source;
  const advice = `Delete from what it reads, or first ${await adviceToEnd([writer], 'TERMINATE', context)}.`;
  throw new SqlError(`A query writes ${source.name}. It would keep the rows in its state, and write them again. ${advice}`, target);
}

function planDelete(
  { target, where, start, end }: StatementOf<'delete'>,
  context: StatementContext,
): Promise<{ plan: Plan; dialect: DialectName }> {
  const from: FromItem = { ...target, kind: 'source', spelling: target.name, alias: undefined };
  const given: Query = { ...selectAllFrom(from), items: [], where, start, end };
  return withOutermostScope(given, context, { isPull: true }, (query, around) => {
    const { planner } = around;
    const table = sourceRelation(planner.resolve(from), target.name);
    planSubqueries(query.where === undefined ? [] : [query.where], table.fields, around);
    const root = planWhere(query, { ...table.step, isLocating: true }, new InnerScope(around, table.fields), planner);
    // Fails if the condition's result depends on how a column's type was inferred. Other queries only warn, but for DELETE a warning would
    // arrive after the rows are gone.
    const unclear = around.warnings().find(({ kind }) => kind === 'ambiguous');
    if (unclear !== undefined) throw new SqlError(unclear.message, query.where);
    return { plan: decorrelatePlan(prunePlan(root, [], planner.subqueries.values())), dialect: planner.dialect.name };
  });
}
