/** EXPLAIN, of a query's id or of a statement. */

import type { QueryDescription } from '../../contracts/sql-http.ts';
import type { SourceColumn } from '../catalog/source.ts';
import type { PushListing } from '../cluster/engine.ts';
import { SqlError } from '../errors.ts';
import { planPushQuery } from '../ksql/plan/query.ts';
import { dialectOfPlan, type Plan, sourcesOf, stepsOf } from '../ksql/plan/steps.ts';
import { planPull } from '../pull/query.ts';
import type { StatementContext } from '../statements/context.ts';
import { prepare } from '../statements/persistent.ts';
import { resolveQuery } from '../statements/resolve.ts';
import { prepareView } from '../statements/views.ts';
import type { Query, Statement, StatementOf } from '../syntax/tree.ts';
import { queriesIn } from '../syntax/walk.ts';
import type { Column, DialectName } from '../types.ts';
import type { StatementRequest, StatementResult } from './call.ts';
import { planText, topologyText } from './plan-text.ts';
import { fetchQueryStatuses, fieldOf, type QueryWithStatus, shownColumnsOf } from './shapes.ts';
import { viewText } from './view-text.ts';
import { viewFiguresOf } from './views.ts';

const NOT_RUNNING = {
  id: '',
  state: null,
  ksqlHostQueryStatus: {},
  queryErrors: [],
  overriddenProperties: {},
  windowType: null,
  fields: [],
  sources: [],
  sinks: [],
  executionPlan: '',
  topology: '',
} as const;

export async function explainQuery({ target }: StatementOf<'explainQuery'>, running: StatementRequest): Promise<StatementResult> {
  const { engine } = running.parts;
  const pushed = (await engine.pushQueries(running.call)).find(({ id }) => id === target.name.toLowerCase());
  if (pushed !== undefined) return { '@type': 'queryDescription', queryDescription: pushDescription(pushed, engine.workerId) };
  const [query] = await fetchQueryStatuses(engine, [(await engine.context(running.call)).catalog.query(target)], running.call);
  if (query === undefined) throw new SqlError(`The query ${target.name} has just ended.`, target);
  return { '@type': 'queryDescription', queryDescription: persistentDescription(query) };
}

export async function explain({ statement }: StatementOf<'explain'>, { parts, call }: StatementRequest): Promise<StatementResult> {
  const planned = await planAndDescribe(statement, await parts.engine.context(call));
  const queryDescription = { ...NOT_RUNNING, statementText: statement.text, overriddenProperties: call.settings, ...planned };
  return { '@type': 'queryDescription', queryDescription };
}

export function persistentDescription({ id, statement, plan, status, isRedacted }: QueryWithStatus): QueryDescription {
  const isPaused = status.state === 'PAUSED';
  return {
    id,
    statementText: statement,
    queryType: 'PERSISTENT',
    state: status.state,
    overriddenProperties: plan.settings,
    ...describeStreamingPlan(plan),
    ...(isRedacted && { executionPlan: "The plan is hidden. It needs the right read on the query's sources.\n" }),
    ksqlHostQueryStatus: Object.fromEntries(status.workers.map((worker) => [worker.id, isPaused ? 'PAUSED' : worker.state])),
    queryErrors: status.errors.map(({ message, atMs }) => ({ errorMessage: message, timestamp: atMs, type: 'UNKNOWN' })),
    tasks: status.tasks,
    ...(plan.view && viewFiguresOf(status)),
  };
}

export function pushDescription({ id, statement, topics }: PushListing, workerId: string): QueryDescription {
  const status = { state: 'RUNNING', ksqlHostQueryStatus: { [workerId]: 'RUNNING' } } as const;
  return { ...NOT_RUNNING, ...status, id, statementText: statement, queryType: 'PUSH', topology: `Reads: ${topics.join(', ')}\n` };
}

async function planAndDescribe(
  statement: Statement,
  context: StatementContext,
): Promise<Pick<QueryDescription, 'queryType'> & Partial<QueryDescription>> {
  if (statement.kind === 'createAs' || statement.kind === 'insertSelect')
    return { queryType: 'PERSISTENT', ...describeStreamingPlan((await prepare(statement, context)).plan) };
  if (statement.kind === 'createView')
    return { queryType: 'PERSISTENT', ...describeStreamingPlan((await prepareView(statement, context, 'describe')).plan) };
  if (statement.kind !== 'query')
    throw new SqlError("EXPLAIN takes a query's id, a SELECT, a CREATE … AS SELECT or an INSERT INTO … SELECT.", statement);
  const { query } = statement;
  if (query.emit !== undefined) {
    const { dialect, planned } = await resolveQuery(query, context, { isPull: false });
    const { root, columns } = await planned(planPushQuery);
    return { queryType: 'PUSH', ...describeStreamingPlan({ root, dialect: dialect.name }, columns) };
  }
  const plan = await planPull(query, context);
  const fields = plan.columns.map((column) => fieldOf({ ...column, role: column.isKey ? 'key' : 'value' }));
  return { queryType: 'PULL', fields, sources: namesIn(query), executionPlan: withDialect(plan.explain(), plan.dialect) };
}

/**
 * Describes a streaming plan for EXPLAIN. The columns shown are `pushed` for a push query, the sink's for a persistent query, and the
 * table's own for the query of a SOURCE TABLE, which has no sink.
 */
function describeStreamingPlan(plan: Omit<Plan, 'version' | 'settings'>, pushed?: readonly Column[]) {
  const { view, sink } = plan;
  const sources = sourcesOf(plan.root);
  const columns: readonly (Column | SourceColumn)[] = pushed ?? (sink === undefined ? (sources[0]?.columns ?? []) : shownColumnsOf(sink));
  const windows = stepsOf(plan.root).flatMap((step) => (step.kind === 'aggregate' ? (step.window ?? []) : []));
  return {
    windowType: (plan.sink?.window ?? windows.at(-1))?.kind ?? null,
    fields: columns.map(fieldOf),
    sources: [...new Set(sources.map(({ name }) => name))],
    sinks: plan.sink === undefined ? [] : [plan.sink.name],
    executionPlan: withDialect(view && sink ? viewText(view, sink) : planText(plan, columns), dialectOfPlan(plan)),
    topology: topologyText(plan),
  };
}

function withDialect(steps: string, dialect: DialectName): string {
  return `${steps.trimEnd()}\nDialect: ${dialect}\n`;
}

function namesIn(root: Query): string[] {
  const queries = [root, ...queriesIn(root)];
  const views = new Set(queries.flatMap((query) => query.with.map(({ name }) => name)));
  const items = queries.flatMap(({ from, joins }) => [from, ...joins.map(({ right }) => right)]);
  return [...new Set(items.flatMap((item) => (item?.kind === 'source' && !views.has(item.name) ? item.name : [])))];
}
