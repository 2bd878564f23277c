/** Builds the stateless steps: filter, project, explode and rekey. */
import type { Flow, TableFlow } from '../../../streams/dsl/graph.ts';
import { rowOf } from '../../../streams/operators/table.ts';
import type { Windowed } from '../../../streams/state/keys.ts';
import { type Item, itemOf, withKey, withValue } from '../../../streams/topology/item.ts';
import type { Operator, Step as TaskStep } from '../../../streams/topology/node.ts';
import { compileExplosion, compileRow } from '../../execution/evaluation.ts';
import { keyOf, valuesOfKey } from '../../execution/keys.ts';
import type { Checked } from '../../expressions/checked.ts';
import { compileCondition, compileItem } from '../../expressions/compile.ts';
import { columnsOf } from '../../expressions/walk.ts';
import type { Row, Value } from '../../types.ts';
import type { ExplodeStep, FilterStep, ProjectStep, RekeyStep } from '../plan/steps.ts';
import type { BuildContext, BuiltStep } from './context.ts';

/** Adds a stateless node that processes a stream. `convert` returns the item to pass on, or undefined to drop it. */
export function addStreamNode(
  building: BuildContext,
  { graph, node, keys }: Flow,
  kind: string,
  convert: (item: Item) => Item | undefined,
): Flow {
  const { failures } = building;
  const create = (step: TaskStep): Operator => ({
    process(item) {
      failures.clear();
      const result = convert(item);
      failures.flush(step, item);
      if (result !== undefined) step.forward(result);
    },
  });
  return { graph, keys, node: graph.add({ kind, parents: [node], create }) };
}

/** Adds a node that converts each row of a table. A filter node forwards a tombstone only if the key's previous row passed the filter. */
export function addTableNode(
  { failures }: BuildContext,
  input: BuiltStep,
  kind: string,
  convert: (value: never, key: unknown) => Row | null,
): BuiltStep {
  const { graph, node: parent, keys } = input.flow as TableFlow;
  const compute = (value: unknown, key: unknown) => (value === null ? null : convert(value as never, key));
  const isFilter = kind === 'filter';
  const create = (step: TaskStep): Operator => {
    const readParent = step.readerOf(parent);
    return {
      process(item) {
        const { key, id, timestamp, headers } = item;
        failures.clear();
        const value = compute(item.value, key);
        failures.flush(step, item);
        const old = step.needsOld || (isFilter && value === null) ? compute(item.old, key) : null;
        if (isFilter && value === null && old === null && item.kind === 'update') return;
        step.forward(itemOf(key, id, value, timestamp, headers, old, item.kind));
      },
      read(id, key, asOf) {
        const row = readParent(id, key, asOf);
        const value = compute(row?.value ?? null, key);
        return row === undefined || value === null ? undefined : rowOf(value, row.timestamp);
      },
    };
  };
  const flow: TableFlow = { graph, keys, node: graph.add({ kind, parents: [parent], usesOld: isFilter, create }) };
  const before = input.materialized;
  return { flow, materialized: before && { table: before.table, rowOf: (value, key) => compute(before.rowOf(value, key), key) } };
}

export function buildFilter(building: BuildContext, { condition }: FilterStep, input: BuiltStep): BuiltStep {
  const passes = compileCondition(condition, building.runtime);
  if (input.materialized !== undefined) return addTableNode(building, input, 'filter', (row: Row) => (passes(row) ? row : null));
  return {
    flow: addStreamNode(building, input.flow, 'filter', (item) => (item.value !== null && passes(item.value as Row) ? item : undefined)),
  };
}

export function buildProject(building: BuildContext, { items }: ProjectStep, input: BuiltStep): BuiltStep {
  const project = compileRow(items, building.runtime);
  if (input.materialized !== undefined) return addTableNode(building, input, 'select', project);
  return {
    flow: addStreamNode(building, input.flow, 'select', (item) =>
      item.value === null ? item : withValue(item, project(item.value as Row)),
    ),
  };
}

export function buildExplode(
  { runtime, failures }: BuildContext,
  { calls }: ExplodeStep,
  { flow: { graph, node, keys } }: BuiltStep,
): BuiltStep {
  const explode = compileExplosion(calls, runtime);
  const create = (step: TaskStep): Operator => ({
    process(item) {
      failures.clear();
      const rows = item.value === null ? [] : explode(item.value as Row);
      failures.flush(step, item);
      for (const row of rows) step.forward(withValue(item, row));
    },
  });
  return { flow: { graph, keys, node: graph.add({ kind: 'explode', parents: [node], create }) } };
}

export function buildRekey(building: BuildContext, { keys, isWindowed, oldKey }: RekeyStep, input: BuiltStep): BuiltStep {
  const valuesOf = compileRow(keys, building.runtime);
  const known = new Set(oldKey.flat());
  const fromKey = (key: Checked) =>
    [...columnsOf(key)].every((index) => known.has(index)) ? compileItem(key, building.runtime) : () => null;
  const ofTombstone = keys.map(fromKey);
  const rekey = (item: Item) => {
    const windowed = isWindowed ? (item.key as Windowed<Value> | null) : null;
    const row = item.value as Row | null;
    const partial: Row = [];
    if (row === null) {
      const old = valuesOfKey(isWindowed ? (windowed?.key ?? null) : (item.key as Value), oldKey.length);
      for (const [at, places] of oldKey.entries()) for (const place of places) partial[place] = old[at] ?? null;
    }
    const values = row === null ? ofTombstone.map((evaluate) => evaluate(partial)) : valuesOf(row);
    const key = keyOf(values);
    return withKey(item, isWindowed ? windowed && (key === null ? null : { ...windowed, key }) : key, row && [...row, ...values]);
  };
  return { flow: { ...addStreamNode(building, input.flow, 'partition by', rekey), keys: undefined } };
}
