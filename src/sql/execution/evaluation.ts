/** Compiles lists of expressions. Streaming queries and pull queries share these. */

import { RowError } from '../errors.ts';
import type { Checked, CheckedCall, Evaluate, Runtime } from '../expressions/checked.ts';
import { bind, compileItem } from '../expressions/compile.ts';
import { chargeBuilt, checkBudget, perRow } from '../expressions/row-budget.ts';
import type { AggregateBody } from '../functions/definition.ts';
import type { Row, Value } from '../types.ts';

/** Returns a function that evaluates all items for a row. An item that fails yields null. */
export function compileRow(items: readonly Checked[], runtime: Runtime): (row: Row) => Row {
  const evaluators = items.map((item) => compileItem(item, runtime));
  return (row) => {
    const values: Row = new Array(evaluators.length);
    for (let at = 0; at < values.length; at++) values[at] = (evaluators[at] as Evaluate)(row);
    return values;
  };
}

/** Returns a function that computes a row's key, or null if any part of the key is null or fails. A key of several parts is an array. */
export function compileKey(keys: readonly Checked[], runtime: Runtime): Evaluate {
  if (keys.length === 1) return compileItem(keys[0] as Checked, runtime);
  const valuesOf = compileRow(keys, runtime);
  return (row) => {
    const values = valuesOf(row);
    return values.includes(null) ? null : values;
  };
}

/**
 * Returns a function that expands a row with table functions. The calls' results are zipped and padded with null, and each tuple is
 * appended to a copy of the row. A call that fails counts as having no results.
 */
export function compileExplosion(calls: readonly CheckedCall[], runtime: Runtime): (row: Row) => Iterable<Row> {
  const lists = calls.map((call) => {
    const body = bind(call, runtime) as (...args: Value[]) => readonly Value[];
    const argsOf = compileRow(call.args, runtime);
    return perRow(runtime, (row) => {
      try {
        checkBudget();
        const results = body(...argsOf(row));
        chargeBuilt(results as Value[]);
        return results;
      } catch (error) {
        runtime.report(error, row);
        return [];
      }
    });
  });
  const { compact = (value) => value } = runtime;
  function* zipped(row: Row, results: readonly (readonly Value[])[]): Generator<Row> {
    const count = Math.max(...results.map(({ length }) => length));
    for (let at = 0; at < count; at++) yield row.concat(results.map((items) => compact(items[at] ?? null)));
  }
  return (row) => {
    const results = lists.map((list) => list(row));
    return zipped(row, results);
  };
}

/** All aggregates of a query. A state is an array with the state of each call. */
export class Aggregates {
  readonly #bodies: readonly AggregateBody[];
  readonly #arguments: readonly ((row: Row) => Row)[];

  constructor(calls: readonly CheckedCall[], runtime: Runtime, bodyOf = (call: CheckedCall) => bind<AggregateBody>(call, runtime)) {
    const sequence: Checked = { kind: 'literal', type: { kind: 'BIGINT' }, value: 0 };
    this.#bodies = calls.map((call) => bodyOf(call));
    this.#arguments = calls.map(({ args }) => compileRow([...args, sequence], runtime));
  }

  /** Returns the arguments of each call. Each list ends with a free slot, in which `add` puts the row's sequence number. */
  argumentsOf(row: Row): Row[] {
    return this.#arguments.map((argsOf) => argsOf(row));
  }

  initial(): unknown[] {
    return this.#bodies.map((body) => body.initial());
  }

  /** Adds a row's arguments to `state`, in place. `sequence` must increase with each row. @throws RowError */
  add(state: unknown[], args: readonly Row[], sequence: number): unknown[] {
    for (let at = 0; at < state.length; at++) {
      const own = args[at] as Row;
      own[own.length - 1] = sequence;
      state[at] = (this.#bodies[at] as AggregateBody).add(state[at], own);
    }
    return state;
  }

  subtract(state: unknown[], args: readonly Row[]): unknown[] {
    return this.#bodies.map((body, at) => body.subtract?.(state[at], args[at] as Row));
  }

  merge(earlier: unknown[], later: unknown[]): unknown[] {
    return this.#bodies.map((body, at) => body.merge(earlier[at], later[at]));
  }

  /** Appends the results to the row. */
  results(state: readonly unknown[], row: Row): Row {
    for (let at = 0; at < state.length; at++) row.push((this.#bodies[at] as AggregateBody).result(state[at]));
    return row;
  }

  /** Like {@link results}, but a result that fails, such as a sum that overflows, is reported and becomes null. */
  resultsOrNulls(state: readonly unknown[], row: Row, report: Runtime['report']): Row {
    for (let at = 0; at < state.length; at++) {
      try {
        row.push((this.#bodies[at] as AggregateBody).result(state[at]));
      } catch (error) {
        if (!(error instanceof RowError)) throw error;
        report(error);
        row.push(null);
      }
    }
    return row;
  }
}
