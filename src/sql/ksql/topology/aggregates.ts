/** Builds GROUP BY. A stream's repartition topic carries only the arguments of the aggregates. */
import { type AggregateMethod, aggregate, aggregateTable } from '../../../streams/dsl/aggregates.ts';
import type { TableFlow } from '../../../streams/dsl/graph.ts';
import type { Windows } from '../../../streams/dsl/windows.ts';
import type { Fold } from '../../../streams/operators/aggregate.ts';
import type { SideState } from '../../../streams/operators/folds.ts';
import type { Windowed } from '../../../streams/state/keys.ts';
import { structuredValues as values } from '../../../streams/state/values.ts';
import { UnskippableError } from '../../../streams/task/policy.ts';
import { itemOf } from '../../../streams/topology/item.ts';
import type { Step as TaskStep } from '../../../streams/topology/node.ts';
import { Aggregates, compileKey, compileRow } from '../../execution/evaluation.ts';
import { NULL_GROUP, valuesOfKey } from '../../execution/keys.ts';
import type { Checked, Evaluate, Runtime } from '../../expressions/checked.ts';
import { literalOf } from '../../expressions/literals.ts';
import { standard } from '../../expressions/standard/nodes.ts';
import { EXACT_SUMS } from '../../functions/aggregates/declare.ts';
import type { Row, Value } from '../../types.ts';
import { ONLY_KEY } from '../plan/aggregates.ts';
import { type AggregateStep, kindOf, type Plan, type PlannedWindow } from '../plan/steps.ts';
import type { BuildContext, BuiltStep } from './context.ts';
import { withDistinctSets } from './distinct-aggregates.ts';
import type { SetLifetime } from './distinct-sets.ts';
import { addStreamNode, addTableNode } from './stateless.ts';

/** Returns the aggregates that one task folds with, and what they store beside the groups' states. */
type TaskAggregates = (task: TaskStep) => { readonly aggregates: Aggregates; readonly side?: SideState };

export function buildAggregate(building: BuildContext, step: AggregateStep, input: BuiltStep): BuiltStep {
  const { name, keys, window, moves } = step;
  const { settings } = building.runtime;
  const runtime = step.isExact ? { ...building.runtime, settings: { ...settings, [EXACT_SUMS]: 'true' } } : building.runtime;
  const aggregates = new Aggregates(step.calls, runtime);
  const keyOf = compileGroup(step, runtime);
  const hasDistinct = step.calls.some(({ clauses }) => clauses?.isDistinct);
  const ofTask: TaskAggregates = (task) =>
    hasDistinct ? withDistinctSets(step.calls, runtime, task, lifetimeOf(step, building.plan)) : { aggregates };
  let table: TableFlow;
  if (input.materialized === undefined) {
    const nullId = moves || !step.keepsNullKeys ? undefined : input.flow.keys?.idOf(NULL_GROUP);
    const grouped = addStreamNode(building, input.flow, 'group by', ({ id, value, timestamp, headers }) => {
      const key = value === null ? null : keyOf(value as Row);
      if (key === null) return undefined;
      return itemOf(key, moves ? undefined : (id ?? nullId), aggregates.argumentsOf(value as Row), timestamp, headers);
    });
    const options = window ? { emit: window.isFinal ? 'final' : 'updates', retention: window.keepMs } : { ttl: building.plan.ttlMs };
    const flow = moves ? { ...grouped, keys: undefined } : grouped;
    table = aggregate(
      [{ flow, values, dropsKeyless: true }],
      name,
      window && windowsOf(window),
      createFolding(ofTask, options, (args) => args),
    );
  } else {
    const { flow } = addTableNode(building, input, 'group by', (row: Row) => [keyOf(row), aggregates.argumentsOf(row)]);
    const folding = createFolding(ofTask, undefined, (pair) => (pair as Row)[1]);
    table = aggregateTable(flow as TableFlow, (pair) => (pair as Row)[0], values, name, folding);
  }
  const rowOf = (state: unknown[], key: unknown): Row => {
    const windowed = window && (key as Windowed<Value>);
    const row = keys.length === 0 ? [] : [...valuesOfKey(windowed ? windowed.key : (key as Value), keys.length)];
    if (windowed) row.push(windowed.start, windowed.end);
    // A table's group must have a row even while a result fails, because the change that corrects it passes that row on as the old one.
    return input.materialized === undefined ? aggregates.results(state, row) : aggregates.resultsOrNulls(state, row, runtime.report);
  };
  return addTableNode(building, { flow: table, materialized: { table, rowOf: (state) => state as Row } }, 'results', rowOf);
}

function lifetimeOf({ input, window }: AggregateStep, { ttlMs }: Plan): SetLifetime {
  if (kindOf(input) === 'TABLE') return 'subtracted';
  if (window?.kind === 'SESSION') return 'merging';
  return window === undefined && ttlMs === undefined ? 'permanent' : 'expiring';
}

/** Returns a function that computes a row's group key, or null for a row that belongs to no group. */
function compileGroup({ keys: given, keepsNullKeys }: AggregateStep, runtime: Runtime): Evaluate {
  const keys = given.map(withOneZero);
  if (keepsNullKeys && keys.length > 1) return compileRow(keys, runtime);
  const keyOf = compileKey(keys.length === 0 ? [ONLY_KEY] : keys, runtime);
  return keepsNullKeys ? (row) => keyOf(row) ?? NULL_GROUP : keyOf;
}

/** Adds 0 to a key that is a DOUBLE. That turns -0 into 0, whose bytes differ. */
function withOneZero(key: Checked): Checked {
  const { type } = key;
  return type.kind === 'DOUBLE' && !type.hasSignedZero ? standard('+', type, [key, literalOf(0, type)]) : key;
}

export function windowsOf({ kind, sizeMs, advanceMs, graceMs, calendar }: PlannedWindow): Windows {
  return kind === 'SESSION' ? { type: 'session', gapMs: sizeMs, graceMs } : { type: 'time', sizeMs, advanceMs, graceMs, calendar };
}

/**
 * Adapts the aggregates to the stream engine. An aggregate's error cannot be skipped, because all later results of the key would silently
 * lack that row.
 */
function createFolding(
  ofTask: TaskAggregates,
  options: AggregateMethod['options'],
  argumentsIn: (value: unknown) => unknown,
): AggregateMethod {
  const guarded =
    (fold: (state: never, other: never) => unknown): Fold =>
    (state, other) => {
      try {
        return fold(state as never, other as never);
      } catch (cause) {
        throw new UnskippableError('An aggregate failed', cause);
      }
    };
  return {
    kind: 'aggregate',
    options,
    known: [],
    aggregatorOf(_, task) {
      const { aggregates, side } = ofTask(task);
      const sequence = task.store.counter('sequence');
      return {
        side,
        initial: () => aggregates.initial(),
        adders: [guarded((state, value) => aggregates.add(state, argumentsIn(value) as Row[], ++sequence.value))],
        subtract: guarded((state, value) => aggregates.subtract(state, argumentsIn(value) as Row[])),
        merge: guarded((earlier, later) => aggregates.merge(earlier, later)),
      };
    },
  };
}
