/** The functions with OVER. Calls with the same PARTITION BY and ORDER BY share one sort. */

import { columnAt } from '../../binding/fields.ts';
import { compileRow } from '../../execution/evaluation.ts';
import type { Identity } from '../../expressions/compare.ts';
import { expressionsOf } from '../../relational/step-builders.ts';
import type { OverCall, OverStep } from '../../relational/steps.ts';
import type { Row } from '../../types.ts';
import { tupleIdentityOf } from '../identities.ts';
import { costOf, type Execution, type Operator, type Work } from './execution.ts';
import { ADVICE, type OverPartition } from './frames.ts';
import { ENTRY_BYTES, OBJECT_BYTES, sizeOf } from './sizes.ts';
import { compileRowOrder, mergeSort, SORT_BYTES } from './sort.ts';
import { compileOverCall } from './window-functions.ts';

interface SortableRow {
  readonly row: Row;
  /** The values of ORDER BY. */
  readonly order: Row;
}

/**
 * Computes the functions with OVER. `take` buffers all rows. `finish` partitions and sorts them, fills in the results, and returns the rows
 * in their input order.
 */
export class OverOperator implements Operator {
  readonly cost: number;
  readonly #step: OverStep;
  readonly #run: Execution;
  /** Copies of the input rows, each with an empty slot for the result of every call. */
  readonly #rows: Row[] = [];

  constructor(step: OverStep, run: Execution) {
    this.cost = costOf(expressionsOf(step));
    this.#step = step;
    this.#run = run;
  }

  *take(rows: readonly Row[]): Work {
    const room = this.#step.calls.map(() => null);
    for (const row of rows) {
      const copy = row.concat(room);
      this.#run.hold(SORT_BYTES + sizeOf(copy), ADVICE);
      this.#rows.push(copy);
      yield;
    }
  }

  *finish(): Work {
    const { calls, input } = this.#step;
    const placed = calls.map((call, at) => ({ ...call, fill: compileOverCall(call, input.width + at, this.#run) }));
    for (const alike of Map.groupBy(placed, ({ keys, orderBy }) => JSON.stringify([keys, orderBy])).values()) {
      const first = alike[0] as OverCall;
      const order = compileRowOrder(first.orderBy.map((each, at) => ({ ...each, expression: columnAt(at, each.expression.type) })));
      const compare = (a: SortableRow, b: SortableRow) => order(a.order, b.order);
      const { partitions, bytes } = yield* this.#splitIntoPartitions(first);
      for (const entries of partitions) {
        const partition = yield* groupPeers(yield* mergeSort(entries, compare, this.#run), compare);
        for (const { fill } of alike) yield* fill(partition);
      }
      this.#run.hold(-bytes, ADVICE);
    }
    yield* this.#rows;
  }

  *#splitIntoPartitions({ keys, orderBy }: OverCall): Work<{ partitions: Iterable<SortableRow[]>; bytes: number }> {
    const { runtime } = this.#run;
    const orderings = orderBy.map(({ expression }) => expression);
    const keysOf = compileRow(keys, runtime);
    const orderOf = compileRow(orderings, runtime);
    const identityOf = tupleIdentityOf(keys.map(({ type }) => type));
    const partitions = new Map<Identity, SortableRow[]>();
    let bytes = 0;
    for (const row of this.#rows) {
      const identity = identityOf(keysOf(row));
      const entry = { row, order: orderOf(row) };
      const partition = partitions.get(identity);
      const size = OBJECT_BYTES + 2 * SORT_BYTES + sizeOf(entry.order) + (partition ? 0 : ENTRY_BYTES + OBJECT_BYTES + sizeOf(identity));
      this.#run.hold(size, ADVICE);
      bytes += size;
      if (partition === undefined) partitions.set(identity, [entry]);
      else partition.push(entry);
      yield;
    }
    return { partitions: partitions.values(), bytes };
  }
}

function* groupPeers(entries: readonly SortableRow[], compare: (a: SortableRow, b: SortableRow) => number): Work<OverPartition> {
  const rows: Row[] = [];
  const groups: number[] = [];
  const starts: number[] = [];
  for (const [at, entry] of entries.entries()) {
    if (at === 0 || compare(entries[at - 1] as SortableRow, entry) !== 0) starts.push(at);
    rows.push(entry.row);
    groups.push(starts.length - 1);
    yield;
  }
  starts.push(entries.length);
  return { rows, groups, starts };
}
