/** ORDER BY, with a sort that can be interrupted. */

import type { PlannedOrdering } from '../../binding/ordering.ts';
import type { CheckedColumn } from '../../expressions/checked.ts';
import { comparatorOf } from '../../expressions/compare.ts';
import type { SortStep } from '../../relational/steps.ts';
import type { Row, Value } from '../../types.ts';
import { CLOCK_COST, type Execution, type Operator, type Work } from './execution.ts';
import { sizeOf } from './sizes.ts';

type Compare<Item> = (a: Item, b: Item) => number;

/** How many items are sorted or merged in one piece of work. */
const PIECE = 1_024;
/** The bytes that sorting adds for each row: its slots in the arrays of a merge. */
export const SORT_BYTES = 24;
const ADVICE = 'ORDER BY holds the rows that it sorts. Add a small LIMIT, select fewer columns, or add WHERE.';

/** Returns a function that compares two rows. The expression of each ordering must be a plain column. */
export function compileRowOrder(orderBy: readonly PlannedOrdering[]): Compare<Row> {
  const parts = orderBy.map(({ expression, isDescending, areNullsFirst }) => {
    const { index, type } = expression as CheckedColumn;
    return { index, compare: comparatorOf(type), sign: isDescending ? -1 : 1, nullSign: areNullsFirst ? -1 : 1 };
  });
  return (a, b) => {
    for (const { index, compare, sign, nullSign } of parts) {
      const one = a[index] as Value;
      const other = b[index] as Value;
      const order = one === null ? (other === null ? 0 : nullSign) : other === null ? -nullSign : sign * compare(one, other);
      if (order !== 0) return order;
    }
    return 0;
  };
}

/** A merge sort. Equal items keep their order. */
export function* mergeSort<Item>(items: readonly Item[], compare: Compare<Item>, run: Execution): Work<Item[]> {
  let parts: Item[][] = [];
  for (let at = 0; at < items.length; at += PIECE) {
    parts.push(items.slice(at, at + PIECE).sort(compare));
    run.spend(CLOCK_COST);
    yield;
  }
  while (parts.length > 1) {
    const longer: Item[][] = [];
    for (let at = 0; at < parts.length; at += 2) longer.push(yield* mergeRuns(parts[at] as Item[], parts[at + 1] ?? [], compare, run));
    parts = longer;
  }
  return parts[0] ?? [];
}

function* mergeRuns<Item>(first: readonly Item[], second: readonly Item[], compare: Compare<Item>, run: Execution): Work<Item[]> {
  const all: Item[] = [];
  for (let a = 0, b = 0; a < first.length || b < second.length;) {
    const isFirst = b === second.length || (a < first.length && compare(first[a] as Item, second[b] as Item) <= 0);
    all.push((isFirst ? first[a++] : second[b++]) as Item);
    if (all.length % PIECE !== 0) continue;
    run.spend(CLOCK_COST);
    yield;
  }
  return all;
}

/**
 * Sorts all input rows, and returns the first `count`. Whenever it has twice that many, it sorts them and drops the rest, which limits its
 * memory under a LIMIT.
 */
export class Sort implements Operator {
  readonly cost: number;
  readonly #count: number;
  readonly #compare: Compare<Row>;
  readonly #run: Execution;
  #rows: Row[] = [];
  /**
   * The last of the best `count` rows, as of the latest time that the others were dropped. A new row that does not sort before it is
   * dropped at once.
   */
  #last: Row | undefined;

  constructor({ orderBy, count }: SortStep, run: Execution) {
    this.cost = orderBy.length;
    this.#count = count;
    this.#compare = compileRowOrder(orderBy);
    this.#run = run;
  }

  *take(rows: readonly Row[]): Work {
    for (const row of rows) {
      if (this.#last === undefined || this.#compare(row, this.#last) < 0) {
        this.#run.hold(SORT_BYTES + sizeOf(row), ADVICE);
        this.#rows.push(row);
        if (this.#rows.length >= 2 * this.#count) yield* this.#trim();
      }
      yield;
    }
  }

  *finish(): Work {
    yield* this.#trim();
    yield* this.#rows;
  }

  *#trim(): Work {
    this.#rows = yield* mergeSort(this.#rows, this.#compare, this.#run);
    while (this.#rows.length > this.#count) {
      this.#run.hold(-SORT_BYTES - sizeOf(this.#rows.pop()), ADVICE);
      yield;
    }
    this.#last = this.#rows.at(-1);
  }
}
