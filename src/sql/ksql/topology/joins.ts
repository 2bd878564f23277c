/** Builds a join. The plan has already decided which sides are repartitioned. */
import type { Flow, TableFlow } from '../../../streams/dsl/graph.ts';
import { type Join, joinStreams, joinTable, joinTables } from '../../../streams/dsl/joins.ts';
import { toTable } from '../../../streams/dsl/stateful.ts';
import { toStream } from '../../../streams/dsl/stateless.ts';
import { repartition } from '../../../streams/dsl/topics.ts';
import { LatestTable } from '../../../streams/operators/table.ts';
import { computedKeys, type KeyFormat, type Windowed, windowedKeys } from '../../../streams/state/keys.ts';
import { type DueEntry, TimeQueue } from '../../../streams/state/time-queue.ts';
import { structuredValues as values } from '../../../streams/state/values.ts';
import { type Item, itemOf, NO_HEADERS, withKey } from '../../../streams/topology/item.ts';
import type { Operator, Step } from '../../../streams/topology/node.ts';
import { RowError } from '../../errors.ts';
import { compileKey, compileRow } from '../../execution/evaluation.ts';
import { endOf, isNullGroup, type Key, keyOf as keyOfValues, valuesOfKey } from '../../execution/keys.ts';
import type { Checked } from '../../expressions/checked.ts';
import type { Row, Value } from '../../types.ts';
import { asMatchKey } from '../plan/key-types.ts';
import { keepsLoadedVersions } from '../plan/lookup-tables.ts';
import { dialectOfPlan, type JoinSide, type JoinStep } from '../plan/steps.ts';
import type { BuildContext, BuiltStep } from './context.ts';
import { withLoadedVersions } from './loaded-rows.ts';
import { addStreamNode } from './stateless.ts';

const NULL_KEYS_MEET =
  'Both sides of a FULL JOIN have this key, which holds a null. They do not match, but the result has only one row for each key. Filter them out in a subquery, or write CREATE MATERIALIZED VIEW.';

export function buildJoin(building: BuildContext, step: JoinStep, leftInput: BuiltStep, rightInput: BuiltStep): BuiltStep {
  const { name, type, within, isForeign, window } = step;
  const isSwapped = type === 'right';
  const [noLeft, noRight] = [step.left, step.right].map(({ width }) => new Array<Value>(width).fill(null)) as [Row, Row];
  const keyCount = isForeign ? 0 : step.left.keys.length;
  const joined = (left: unknown, right: unknown, key: unknown): Row => {
    const own =
      keyCount === 0 ? [] : valuesOfKey(window === undefined ? (key as Value) : ((key as Windowed<Value> | null)?.key ?? null), keyCount);
    return ((left as Row | null) ?? noLeft).concat((right as Row | null) ?? noRight, own);
  };
  const paired: Join['joiner'] = isSwapped ? (right, left, key) => joined(left, right, key) : joined;
  // Wraps the joiner so that keys that contain a null do not match, as SQL requires. Tables are joined by their keys' bytes, in which nulls
  // are equal. A FULL join does not use this, because a key has only one result row and cannot show both sides as unmatched.
  const unlessNull: Join['joiner'] = (first, second, key) => {
    if (!hasNull(step, key)) return paired(first, second, key);
    return type === 'inner' ? null : paired(first, null, key);
  };
  const refusingNull: Join['joiner'] = (first, second, key) => {
    if (first !== null && second !== null && hasNull(step, key)) throw new RowError(NULL_KEYS_MEET);
    return paired(first, second, key);
  };
  const ofFullJoin = dialectOfPlan(building.plan) === 'ksqldb' ? paired : refusingNull;
  const joiner = type === 'outer' ? ofFullJoin : leftInput.materialized !== undefined && keyCount > 0 ? unlessNull : paired;
  const join = (options?: Join['options']): Join => ({
    type: isSwapped ? 'left' : type,
    kind: `${type} join`,
    name,
    joiner,
    options,
    unmatched: within && { isEager: within.isEager, waitMs: within.waitMs },
    repeatsDeletes: true,
  });
  const stored = (table: TableFlow): BuiltStep => ({ flow: table, materialized: { table, rowOf: (row) => row as Row } });
  if (isForeign) {
    const keyOf = compileKey(step.left.keys.map(asMatchKey), building.runtime);
    const on = (row: Row) => {
      building.failures.clear();
      const key = keyOf(row);
      // Rethrows a failure of the key's expression. The join then counts the failure, and treats the key as null.
      if (key === null) building.failures.rethrow();
      return key;
    };
    return stored(joinTables(leftInput.flow as TableFlow, rightInput.flow as TableFlow, join({ on })));
  }
  const staying = step.right.moves ? (step.left.moves ? undefined : leftInput) : rightInput;
  const keys = staying?.flow.keys ?? (window === undefined ? computedKeys : windowedKeys(computedKeys));
  const left = buildJoinSide(building, step, 'left', leftInput, keys);
  const right = buildJoinSide(building, step, 'right', rightInput, keys);
  const [first, second] = isSwapped ? [right, left] : [left, right];
  if (leftInput.materialized !== undefined) return stored(joinTables(first as TableFlow, second as TableFlow, join()));
  if (within === undefined) {
    const table = right as TableFlow;
    if (keepsLoadedVersions(step)) return { flow: joinTable(left, withLoadedVersions(table, `${name}-versions`), join()) };
    return { flow: joinTable(left, table, join(step.keepsVersions ? undefined : { history: 'none' })) };
  }
  const [before, after] = isSwapped ? [within.afterMs, within.beforeMs] : [within.beforeMs, within.afterMs];
  return { flow: joinStreams(first, second, join({ within: { before, after }, grace: within.graceMs })) };
}

/** Whether the key exists and has a null among its columns. */
function hasNull({ left, window }: JoinStep, key: unknown): boolean {
  const inner = window === undefined ? key : (key as Windowed<Value> | null)?.key;
  return inner !== null && inner !== undefined && valuesOfKey(inner as Value, left.keys.length).includes(null);
}

/** Returns one side of the join, keyed by the join's key, and repartitioned if the plan says so. */
function buildJoinSide(
  building: BuildContext,
  step: JoinStep,
  which: 'left' | 'right',
  { flow, materialized }: BuiltStep,
  keys: KeyFormat,
): Flow {
  const side: JoinSide = step[which];
  if (!side.moves) return { ...flow, keys };
  const keepsUnmatched = step.type === which || step.type === 'outer';
  // An unmatched row needs its key in the result, so it fails if that cannot be converted.
  const asKeys = (given: readonly Checked[]) => (keepsUnmatched ? given : given.map(asMatchKey));
  const keyOf = compileKey(asKeys(side.keys), building.runtime);
  const { window } = step;
  // Changes a key's window to the size of the left side's windows. Windows of different sizes can be joined, because a time window's key
  // bytes contain only its start.
  const resized = (key: Windowed<Value> | null) =>
    key === null || window?.sizeMs === undefined ? key : { ...key, end: endOf(window, key.start) };
  // Decides whether the record's key can be reused as the join key. A stream's key of several columns is computed again instead: it may
  // contain a null, which must match nothing, and `keyOf` then returns null.
  const keepsKey = side.isOnKey && (materialized !== undefined || step.window !== undefined || side.keys.length === 1);
  const convert = keyConversion(building, side.converted && asKeys(side.converted), step.window !== undefined);
  const changes = materialized === undefined ? flow : side.isOnKey ? toStream(flow as TableFlow) : withOldRows(flow);
  const keyed = addStreamNode(building, changes, 'join on', (item) => {
    // A delete has its key's columns only in its old row.
    const row = (item.value ?? (materialized && item.old) ?? null) as Row | null;
    if (row === null && (materialized === undefined || !keepsKey)) return undefined;
    // Drops a record whose windowed key contains a null, so that it cannot match. The outer side of an outer join keeps such a record,
    // because its result row needs the window in that key.
    if (step.window !== undefined && !keepsUnmatched && hasNull(step, item.key)) return undefined;
    return withKey(item, keepsKey ? resized(convert(item.key as Key) as Windowed<Value> | null) : keyOf(row as Row), item.value);
  });
  const name = `${step.name}-${which}`;
  const needsKey = materialized !== undefined || !keepsUnmatched;
  const moved = repartition(keyed, name, { keys, values, needsKey });
  if (materialized === undefined) return moved;
  return step.keepMs === undefined ? toTable(moved, name, undefined) : toWindowCopy(moved, name, step.keepMs);
}

/** Returns a table's changes, each with the row that it replaces. */
function withOldRows({ graph, node, keys }: Flow): Flow {
  const create = (step: Step): Operator => ({ process: (item) => step.forward(item) });
  return { graph, keys, node: graph.add({ kind: 'changes', parents: [node], usesOld: true, create }) };
}

function keyConversion({ runtime }: BuildContext, converted: JoinSide['converted'], isWindowed: boolean): (key: Key) => Key {
  if (converted === undefined) return (key) => key;
  const valuesOf = compileRow(converted, runtime);
  return (key) => {
    if (key === null) return null;
    const windowed = isWindowed ? (key as Windowed<Value>) : undefined;
    if (isNullGroup(windowed?.key ?? key)) return key;
    const inner = keyOfValues(valuesOf([...valuesOfKey(windowed === undefined ? (key as Value) : windowed.key, converted.length)]));
    return windowed === undefined || inner === null ? inner : { ...windowed, key: inner };
  };
}

/**
 * Stores the rows of a windowed table after it was repartitioned for a join. A timer queue named `windows` schedules each row's expiry.
 *
 * Adds the node that stores a repartitioned copy of a windowed table. Its state store has the same layout as the store of `toTable`, so a
 * query that CREATE OR REPLACE has changed can continue from either kind of store.
 */
function toWindowCopy({ graph, node, keys }: Flow & { keys: KeyFormat }, name: string, keepMs: number): TableFlow {
  const create = (step: Step) => new WindowCopy(step, keys, keepMs);
  const time = { canBeLate: true };
  return { graph, keys, stored: { values }, node: graph.add({ kind: 'table', name, parents: [node], layout: 'table', time, create }) };
}

/**
 * A table whose rows expire `keepMs` after the end of their window. Each new row is entered in the expiry queue, and a row that arrives
 * after its expiry is reported as late.
 */
class WindowCopy extends LatestTable {
  readonly #keepMs: number;
  readonly #windows: TimeQueue;

  constructor(step: Step, keys: KeyFormat, keepMs: number) {
    super(step, { keys, values });
    this.#keepMs = keepMs;
    this.#windows = new TimeQueue(step.store, 'windows');
  }

  override process(item: Item): void {
    const dueAt = (item.key as Windowed<unknown>).end + this.#keepMs;
    if (dueAt <= this.time.value) return void this.step.late(item);
    if (this.rows.get(item.id as string) === undefined) this.#windows.set(dueAt, item.id as string);
    super.process(item);
    this.step.drain();
  }

  override drain(limit: number): boolean {
    return this.#windows.drain(this.time.value, limit, this.#leave);
  }

  readonly #leave = ({ time, tag: id }: DueEntry): void => {
    this.forget(itemOf(this.shape.keys.keyOf(id), id, null, time, NO_HEADERS, null, 'expiry'));
  };
}
