/**
 * Keeps one aggregate of a view up to date while rows are added and deleted. `AggregateStrategy` lists the three ways.
 *
 * Values are stored one by one, beside their group, so that a change costs the same in a group of any size. The section `d` counts the
 * rows of each distinct argument, and the multisets `m` hold the arguments of the aggregates that are not running.
 */
import type { Section } from '../../../streams/state/store.ts';
import { type Codec, structuredValues } from '../../../streams/state/values.ts';
import { RowError } from '../../errors.ts';
import { compileRow } from '../../execution/evaluation.ts';
import { sortTextOf } from '../../execution/sort-text.ts';
import type { Checked, Runtime } from '../../expressions/checked.ts';
import { bind } from '../../expressions/compile.ts';
import { MAX_ITEMS } from '../../expressions/limits.ts';
import type { AggregateBody } from '../../functions/definition.ts';
import type { Row, Value } from '../../types.ts';
import type { ViewAggregate } from '../plan/steps.ts';
import { digestOf, groupIdOf, MAX_ROW_CHARS } from './changes.ts';
import { Multisets } from './multisets.ts';
import { type OperatorContext, unknownRowError } from './operator.ts';

/** The operations on one aggregate's state. The state is plain data, and is stored with its group. */
export interface Accumulator {
  initial(): unknown;
  /** Adds copies of a row to a group, or deletes them if `weight` is negative. Returns the new state. */
  apply(state: unknown, groupId: string, row: Row, weight: number): unknown;
  /** Brings the state up to date after calls of `apply`. Returns the new state. */
  settle(state: unknown, groupId: string): unknown;
}

/** `index` is the aggregate's position in its step. */
export function createAccumulator(aggregate: ViewAggregate, index: number, context: OperatorContext): Accumulator {
  const call = new CompiledAggregate(aggregate, index, context);
  if (aggregate.strategy === 'running') return runningAccumulator(call, context);
  return aggregate.strategy === 'extreme' ? extremeAccumulator(call, context) : recomputedAccumulator(call, context);
}

/** Returns the function that gives an aggregate's value for a settled state. The value is null if the aggregate fails. */
export function compileResult({ call, strategy }: ViewAggregate, runtime: Runtime): (state: unknown) => Value {
  if (strategy !== 'running') return (state) => state as Value;
  const body = bind<AggregateBody>(call, runtime);
  return (state) => orNull(() => body.result(state), runtime);
}

/** What all strategies need of an aggregate's call. */
class CompiledAggregate {
  readonly aggregate: ViewAggregate;
  readonly body: AggregateBody;
  /** Returns the id of a list of arguments. Arguments that DISTINCT treats as equal have the same id. */
  readonly idOf: (args: Row) => string;
  readonly #index: number;
  readonly #argumentsOf: (row: Row) => Row;

  constructor(aggregate: ViewAggregate, index: number, { runtime }: OperatorContext) {
    const { call } = aggregate;
    this.aggregate = aggregate;
    this.body = bind<AggregateBody>(call, runtime);
    this.idOf = groupIdOf(
      call.args.map(({ type }) => type),
      runtime.host,
    );
    this.#index = index;
    this.#argumentsOf = compileRow(call.args, runtime);
  }

  /** Returns the row's arguments, or undefined if FILTER leaves the row out. */
  argumentsOf(row: Row): Row | undefined {
    const args = this.#argumentsOf(row);
    return this.aggregate.call.clauses?.hasFilter && args.at(-1) !== true ? undefined : args;
  }

  /** Returns the name under which this aggregate keeps the values of a group. */
  nameIn(groupId: string): string {
    return `${this.#index}\t${groupId}`;
  }
}

function runningAccumulator(call: CompiledAggregate, context: OperatorContext): Accumulator {
  const { body } = call;
  // MIN and MAX are running only if no row is ever deleted. DISTINCT does not change their results.
  const needsDistinct = call.aggregate.isDistinct && body.subtract !== undefined;
  const distinct = needsDistinct ? context.store.section('d', structuredValues as Codec<number>) : undefined;
  return {
    initial: () => body.initial(),
    apply(before, groupId, row, weight) {
      const args = call.argumentsOf(row);
      if (args === undefined) return before;
      const copies = distinct === undefined ? weight : countDistinct(distinct, `${call.nameIn(groupId)}\t${call.idOf(args)}`, weight);
      // An aggregate's arguments end with the row's sequence number, which no running aggregate reads.
      args.push(0);
      let state = before;
      for (let copy = 0; copy < copies; copy++) state = body.add(state, args);
      for (let copy = 0; copy > copies; copy--) state = body.subtract?.(state, args);
      return state;
    },
    settle: (state) => state,
  };
}

/** Counts the rows of a distinct value. Returns 1 if the value is new, -1 if it is gone, and otherwise 0. */
function countDistinct(counts: Section<number>, key: string, weight: number): number {
  const before = counts.get(key) ?? 0;
  const after = before + weight;
  if (after < 0) throw unknownRowError();
  counts.set(key, after === 0 ? undefined : after);
  return Math.sign(after) - Math.sign(before);
}

/** The state is the result. The values are sorted so that the result comes first. */
function extremeAccumulator(call: CompiledAggregate, context: OperatorContext): Accumulator {
  const { name, args } = call.aggregate.call;
  const values = new Multisets(context.store, 'm');
  const sortText = sortTextOf([{ expression: args[0] as Checked, isDescending: name === 'MAX', areNullsFirst: false }]);
  return {
    initial: () => null,
    apply(state, groupId, row, weight) {
      const value = call.argumentsOf(row)?.[0] ?? null;
      if (value === null) return state;
      const text = structuredValues.encode(value);
      values.add(call.nameIn(groupId), sortText([value]) + digestOf(text, context.runtime.host), text, weight);
      return state;
    },
    settle(_, groupId) {
      const first = values.first(call.nameIn(groupId));
      return first === undefined ? null : structuredValues.decode(first.text);
    },
  };
}

/** The state is the result. Computing it reads all of the group's arguments. */
function recomputedAccumulator(call: CompiledAggregate, context: OperatorContext): Accumulator {
  const { body, aggregate } = call;
  const rows = new Multisets(context.store, 'm');
  const compute = (groupId: string): Value => {
    const seen = new Set<string>();
    let state = body.initial();
    let sequence = 0;
    for (const { text, count } of rows.entries(call.nameIn(groupId))) {
      const args = structuredValues.decode(text) as Row;
      if (aggregate.isDistinct && seen.has(call.idOf(args))) continue;
      if (aggregate.isDistinct) seen.add(call.idOf(args));
      const copies = aggregate.isDistinct ? 1 : count;
      if (sequence + copies > MAX_ITEMS)
        throw new RowError(`In a view, ${aggregate.call.name} takes at most ${MAX_ITEMS} rows in a group.`);
      for (let copy = 0; copy < copies; copy++) state = body.add(state, [...args, ++sequence]);
    }
    const result = body.result(state);
    if (structuredValues.encode(result).length <= MAX_ROW_CHARS) return result;
    throw new RowError(`The result of ${aggregate.call.name} has more than ${MAX_ROW_CHARS} characters. Make smaller groups.`);
  };
  return {
    initial: () => null,
    apply(state, groupId, row, weight) {
      const args = call.argumentsOf(row);
      if (args === undefined) return state;
      const text = structuredValues.encode(args);
      rows.add(call.nameIn(groupId), digestOf(text, context.runtime.host), text, weight);
      return state;
    },
    settle: (_, groupId) => orNull(() => compute(groupId), context.runtime),
  };
}

/** Returns null, and reports the failure, if an aggregate cannot be computed from its values. It is right again once they change. */
function orNull(compute: () => Value, runtime: Runtime): Value {
  try {
    return compute();
  } catch (error) {
    if (!(error instanceof RowError)) throw error;
    runtime.report(error);
    return null;
  }
}
