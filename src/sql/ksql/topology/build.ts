/** Turns a plan into a streams topology. All decisions were made by the planner, and this file only follows them. */

import { FlotillaError } from '../../../base/errors.ts';
import { Graph } from '../../../streams/dsl/graph.ts';
import { DEFAULT_QUIET_AFTER_MS } from '../../../streams/merge/merge.ts';
import type { Queryable } from '../../../streams/query/stores.ts';
import type { Definition } from '../../../streams/runtime/definition.ts';
import { lateErrorsOf, policiesOf } from '../../execution/error-policy.ts';
import type { Key } from '../../execution/keys.ts';
import { FIRST_RULES } from '../../functions/declare.ts';
import { limitIn, MAX_TIME_AHEAD, QUIET_AFTER } from '../../statements/settings.ts';
import type { Row } from '../../types.ts';
import { buildViewTopology } from '../../views/run/topology.ts';
import { dialectOfPlan, PLAN_VERSION, type Plan, type SourceStep, type Step, stepsOf } from '../plan/steps.ts';
import { withStoredRules } from '../plan/versions.ts';
import { buildAggregate } from './aggregates.ts';
import { type BuildContext, type BuiltStep, ExpressionFailures } from './context.ts';
import { buildJoin } from './joins.ts';
import type { BuildOptions } from './options.ts';
import { buildRank } from './ranks.ts';
import { buildSink } from './sink.ts';
import { buildSource } from './source.ts';
import { buildExplode, buildFilter, buildProject, buildRekey } from './stateless.ts';

/** A SQL query as a topology that the stream engine can run. */
export interface QueryTopology {
  /** The topology for the stream engine. If the query's result is a table, `definition.tables` has the entry {@link RESULT}. */
  readonly definition: Definition;
  /** Converts a stored value of the result table into the query's result row. Returns null if a filter after the store removes that row. */
  readonly rowOf: ((value: unknown, key: Key) => Row | null) | undefined;
}

export const RESULT = 'result';
/** The idle time after which a query with a TTL advances its time by the clock, so that rows also expire on a quiet topic. */
const EXPIRY_IDLE_MS = 1_000;

/**
 * Builds the topology of a plan.
 * @throws FlotillaError QUERY_FAILED if a newer release made the plan, INVALID_SQL if a function or a schema is gone, and the registry's
 *   errors
 */
export async function buildTopology(stored: Plan, options: BuildOptions): Promise<QueryTopology> {
  if (stored.version > PLAN_VERSION)
    throw new FlotillaError('QUERY_FAILED', 'A newer release of Flotilla has planned this query. Upgrade this worker.');
  const plan = withStoredRules(stored);
  if (plan.view !== undefined) return { definition: await buildViewTopology(plan, options), rowOf: undefined };
  const failures = new ExpressionFailures();
  const settings = plan.rules === undefined ? { ...plan.settings, [FIRST_RULES]: 'true' } : plan.settings;
  const onTruncatedTime = options.notes?.truncationListenerIn(plan.dialect);
  const runtime = { functions: options.functions, host: options.host, settings, report: failures.report, onTruncatedTime };
  const building: BuildContext = { graph: new Graph(options.application), plan, runtime, failures };
  const built = new Map<Step, BuiltStep>();
  const steps = stepsOf(plan.root);
  for (const step of steps)
    built.set(step, step.kind === 'source' ? await buildSource(building, step, options) : buildStep(building, step, built));
  const { flow, materialized } = built.get(plan.root) as BuiltStep;
  await buildSink(building, flow, options);
  building.graph.complete();
  const hasWindows = steps.some((step) => (step.kind === 'aggregate' && step.window) || (step.kind === 'join' && step.within));
  const definition: Definition = {
    topology: building.graph,
    tables: new Map(materialized && [[RESULT, materialized.table as Queryable]]),
    policies: { ...policiesOf(plan, options), lateErrors: lateErrorsOf(steps) },
    idleAfterMs: plan.ttlMs === undefined || hasWindows ? undefined : EXPIRY_IDLE_MS,
    quietAfterMs: limitIn(plan.settings, QUIET_AFTER) ?? DEFAULT_QUIET_AFTER_MS,
    maxTimeAheadMs: limitIn(plan.settings, MAX_TIME_AHEAD),
    keepsKafkaTime: dialectOfPlan(plan) === 'ksqldb',
    drop: [],
  };
  return { definition, rowOf: materialized?.rowOf };
}

function buildStep(building: BuildContext, step: Exclude<Step, SourceStep>, built: ReadonlyMap<Step, BuiltStep>): BuiltStep {
  if (step.kind === 'join')
    return buildJoin(building, step, built.get(step.left.input) as BuiltStep, built.get(step.right.input) as BuiltStep);
  const input = built.get(step.input) as BuiltStep;
  switch (step.kind) {
    case 'filter':
      return buildFilter(building, step, input);
    case 'project':
      return buildProject(building, step, input);
    case 'explode':
      return buildExplode(building, step, input);
    case 'rekey':
      return buildRekey(building, step, input);
    case 'aggregate':
      return buildAggregate(building, step, input);
    case 'rank':
      return buildRank(building, step, input);
  }
}
