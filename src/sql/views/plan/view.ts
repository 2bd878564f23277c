/** Plans the query of a materialized view. The planner of pull queries does the work, and its steps are then translated. */
import { isReserved } from '../../catalog/source.ts';
import { SqlError } from '../../errors.ts';
import type { Runtime } from '../../expressions/checked.ts';
import type { SourceStep, Step as StreamingStep } from '../../ksql/plan/steps.ts';
import { hasParameter } from '../../relational/correlation.ts';
import { isRandom } from '../../relational/filters.ts';
import type { QueryScope, SelectedColumn } from '../../relational/planner.ts';
import { planSelect } from '../../relational/select.ts';
import { indexesFrom, inputsOf } from '../../relational/step-builders.ts';
import type * as Pull from '../../relational/steps.ts';
import type { Query } from '../../syntax/tree.ts';
import { type Column, containsKind, isGuessedJson, type SqlType } from '../../types.ts';
import { keepFirstColumns, refuse } from './builders.ts';
import { dependsOnClock, refuseClock } from './clock.ts';
import type { Lowering } from './context.ts';
import { isPartitionedBy, type KeyOptions, type UniqueKey, uniqueKeysOf } from './keys.ts';
import { QueryLowering } from './lowering.ts';
import { prune } from './pruning.ts';
import { exchangesOf, expressionsOf, scansOf, stepsOf, type ViewPlan, type ViewStep } from './steps.ts';
import { hasSubquery } from './subqueries.ts';

/** The most steps with state in one view. Each has its own topics and tasks. */
export const MAX_STATEFUL_STEPS = 50;

export interface PlannedView {
  readonly plan: ViewPlan;
  readonly columns: readonly Column[];
}

/** `runtime` evaluates constants, and must not report failures. @throws SqlError */
export function planView(query: Query, scope: QueryScope, runtime: Runtime): PlannedView {
  if (query.emit !== undefined) throw new SqlError('A view is always up to date, so it needs no EMIT. Leave it out.', query);
  const selected = planSelect(query, scope, 'source');
  const subqueries = [...scope.planner.subqueries.values()];
  const scans = [selected.step, ...subqueries.map(({ root }) => root)].flatMap(pullScansOf);
  if (scans[0] === undefined) throw new SqlError('A view needs a topic, a table or another view to read.', query);

  const columns = nameColumns(selected.columns);
  const lowering = new QueryLowering(subqueries, runtime, scans[0]);
  const lowered = keepFirstColumns(lowering.lower(selected.step), columns.length);
  const root = prune(lowered, indexesFrom(0, columns.length));
  checkSteps(root, lowering);

  const keyColumns = chooseKey(lowered, columns, { trustsViews: true });
  const ownKey = chooseKey(lowered, columns, { trustsViews: false });
  const plan = {
    root,
    keyColumns,
    isPartitionedByKey: keyColumns !== undefined && isPartitionedBy(root, keyColumns),
    reliesOnViewKeys: lowering.reliesOnViewKeys || JSON.stringify(keyColumns) !== JSON.stringify(ownKey),
    partitions: Math.max(...scans.map(({ partitions }) => partitions)),
  };
  return { plan, columns };
}

function pullScansOf(step: Pull.Step): Pull.ScanStep[] {
  return step.kind === 'scan' ? [step] : inputsOf(step).flatMap(pullScansOf);
}

/** Names the columns as PostgreSQL does, such as SUM for `sum(x)`, unless two would get the same name. @throws SqlError */
function nameColumns(selected: readonly SelectedColumn[]): Column[] {
  const isTakenByOther = (name: string, own: SelectedColumn) =>
    selected.some((other) => other !== own && (other.name === name || other.standardName === name));
  return selected.map((column) => {
    const { standardName, type } = column;
    const name = standardName === undefined || isTakenByOther(standardName, column) ? column.name : standardName;
    if (isReserved(name)) throw new SqlError(`${name} is reserved, so no column of a view can have this name. Give it another with AS.`);
    return { name, type };
  });
}

/** Refuses what could not be computed again when a row is deleted, and the subqueries that no join has replaced. */
function checkSteps(root: ViewStep, lowering: Lowering): void {
  const steps = stepsOf(root);
  const stateful = steps.filter((step) => 'name' in step || (step.kind === 'scan' && step.table !== undefined));
  if (stateful.length > MAX_STATEFUL_STEPS)
    refuse(`more than ${MAX_STATEFUL_STEPS} tables, joins and groupings`, 'Make a view of a part of the query, and read that.');
  for (const step of steps) {
    const keys = 'name' in step ? exchangesOf(step).flatMap((exchange) => exchange.keys) : [];
    for (const expression of [...keys, ...expressionsOf(step)]) {
      if (isRandom(expression)) refuse('a random function, because it would not give the same rows again', 'Use MD5 of some columns.');
      if (step.kind !== 'temporal-filter' && dependsOnClock(expression)) refuseClock();
      if (hasSubquery(expression, lowering) || hasParameter(expression))
        refuse('a subquery in this position', 'Put it into SELECT, WHERE or HAVING, or write a JOIN.');
    }
  }
}

function chooseKey(root: ViewStep, columns: readonly Column[], options: KeyOptions): UniqueKey | undefined {
  return uniqueKeysOf(root, options).find((key) => key.every((at) => canBeKey((columns[at] as Column).type)));
}

/** Whether different values of the type are always written as different JSON, and equal ones can be found again. */
function canBeKey(type: SqlType): boolean {
  // A JSON value can be JSON's null, which is written like SQL's NULL.
  return isGuessedJson(type) || !(containsKind(type, 'JSON') || containsKind(type, 'MAP'));
}

/**
 * Returns a tree of streaming steps that only lists the view's inputs. It is stored as the `root` of the query's plan, where every release
 * looks for the topics of a query, to check rights and to report on its health.
 */
export function inputTreeOf({ root }: ViewPlan): StreamingStep {
  const sources = scansOf(root).map(({ source, needed }): SourceStep => ({ kind: 'source', source, name: '', needed, isPlaced: false }));
  const sideOf = (input: StreamingStep) => ({ input, width: 0, keys: [], isOnKey: false, moves: false });
  const join = { kind: 'join', name: '', type: 'inner', isForeign: false, window: undefined, within: undefined } as const;
  return (sources as StreamingStep[]).reduce((left, right) => ({ ...join, left: sideOf(left), right: sideOf(right) }));
}
