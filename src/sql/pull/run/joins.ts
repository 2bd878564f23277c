/** A hash join that keeps the right side in memory. Without an equality, all right rows share one key, which makes it a nested loop. */

import { compileRow } from '../../execution/evaluation.ts';
import type { Identity } from '../../expressions/compare.ts';
import { compileItem } from '../../expressions/compile.ts';
import type { JoinSide, JoinStep } from '../../relational/steps.ts';
import type { Row, Value } from '../../types.ts';
import { matchIdentityOf } from '../identities.ts';
import { type Batches, costOf, drive, type Execution, type Operator, type Work } from './execution.ts';
import { ENTRY_BYTES, FIRST_PUSH_BYTES, OBJECT_BYTES, sizeOf } from './sizes.ts';
import { mergeSort, SORT_BYTES } from './sort.ts';

/** A right row in a join's hash table. `isMatched` is true once it has been joined with a left row. */
interface HashedRow {
  readonly row: Row;
  /** The row's time, or 0 if the join has no WITHIN. */
  readonly time: number;
  isMatched: boolean;
}

/** Computes the join key and the time of one side's rows. A row with a null key or time matches nothing. */
interface JoinKeyReader {
  readonly cost: number;
  identityOf(row: Row): Identity;
  timeOf(row: Row): Value;
}

const ADVICE = 'A join holds its right side. Name the smaller source after JOIN, select fewer of its columns, or filter it in a subquery.';
const SHARED_ADVICE = 'A correlated subquery holds the rows that it may need. Add WHERE to it, or use fewer of their columns.';

/**
 * Runs a join in two phases. `build` reads the whole right side into a hash table, and must finish before `probe` streams the left side
 * past it. Probing changes only the `isMatched` flags, which right and full joins use at the end to return the unmatched rows.
 */
export class HashJoin {
  readonly #step: JoinStep;
  readonly #run: Execution;
  /** The right rows by key. With WITHIN, each list is sorted by time. The rows that can match nothing are under the key null. */
  readonly #table = new Map<Identity, HashedRow[]>();
  readonly #keepsLeft: boolean;
  readonly #keepsRight: boolean;
  readonly #prober: Operator;

  constructor(step: JoinStep, run: Execution) {
    this.#step = step;
    this.#run = run;
    this.#keepsLeft = step.type === 'left' || step.type === 'outer';
    this.#keepsRight = step.type === 'right' || step.type === 'outer';
    const left = this.#readerOf(step.left);
    const test = run.testOf(step.conditions);
    this.#prober = { cost: costOf(step.conditions) + step.width / 8, take: (rows) => this.#match(rows, left, test) };
    if (this.#keepsRight) this.#prober.finish = () => this.#unmatched();
  }

  async *rows(leftRows: Batches, rightRows: Batches): Batches {
    await this.build(rightRows);
    if (this.#table.size > 0 || this.#keepsLeft) yield* this.probe(leftRows);
  }

  async build(rightRows: Batches): Promise<void> {
    const right = this.#readerOf(this.#step.right);
    const builder: Operator = { cost: right.cost, take: (rows) => this.#hold(rows, right), finish: () => this.#sort() };
    for await (const _ of drive(rightRows, builder, this.#run));
  }

  /** Joins the left rows with the hash table. For an inner or a left join, it may be called many times. */
  probe(leftRows: Batches): Batches {
    return drive(leftRows, this.#prober, this.#run);
  }

  #readerOf({ keys, time }: JoinSide): JoinKeyReader {
    const { runtime } = this.#run;
    const valuesOf = compileRow(keys, runtime);
    const identity = matchIdentityOf(keys.map(({ type }) => type));
    return { cost: costOf(keys), identityOf: (row) => identity(valuesOf(row)), timeOf: time ? compileItem(time, runtime) : () => 0 };
  }

  *#hold(rows: readonly Row[], reader: JoinKeyReader): Work {
    const { rowsPerKey = Number.POSITIVE_INFINITY, isShared } = this.#step;
    const advice = isShared ? SHARED_ADVICE : ADVICE;
    for (const row of rows) {
      const time = reader.timeOf(row);
      const identity = time === null ? null : reader.identityOf(row);
      const list = this.#table.get(identity);
      if ((identity !== null || this.#keepsRight) && (list?.length ?? 0) < rowsPerKey) {
        const held = { row, time: Number(time), isMatched: false };
        this.#run.hold(OBJECT_BYTES + SORT_BYTES + sizeOf(row) + (list ? 0 : ENTRY_BYTES + OBJECT_BYTES + sizeOf(identity)), advice);
        if (list?.length === 1) this.#run.hold(FIRST_PUSH_BYTES, advice);
        if (list === undefined) this.#table.set(identity, [held]);
        else list.push(held);
      }
      yield;
    }
  }

  *#sort(): Work {
    if (this.#step.within === undefined) return;
    for (const [identity, list] of this.#table) this.#table.set(identity, yield* mergeSort(list, (a, b) => a.time - b.time, this.#run));
  }

  *#match(rows: readonly Row[], reader: JoinKeyReader, test: (row: Row) => boolean): Work {
    const { beforeMs = 0, afterMs = 0 } = this.#step.within ?? {};
    const noRight: Row = new Array(this.#step.right.input.width).fill(null);
    for (const row of rows) {
      this.#run.spend(reader.cost);
      const time = reader.timeOf(row);
      const identity = time === null ? null : reader.identityOf(row);
      const list = (identity !== null && this.#table.get(identity)) || [];
      const pair = row.concat(noRight);
      let isMatched = false;
      for (let at = firstFrom(list, Number(time) - beforeMs); at < list.length; at++) {
        const held = list[at] as HashedRow;
        if (held.time > Number(time) + afterMs) break;
        for (let place = 0; place < noRight.length; place++) pair[row.length + place] = held.row[place] as Value;
        const isMatch = test(pair);
        held.isMatched ||= isMatch;
        isMatched ||= isMatch;
        yield isMatch ? pair.slice() : undefined;
      }
      yield this.#keepsLeft && !isMatched ? pair.fill(null, row.length) : undefined;
    }
  }

  *#unmatched(): Work {
    const noLeft: Row = new Array(this.#step.left.input.width).fill(null);
    for (const list of this.#table.values()) for (const { row, isMatched } of list) yield isMatched ? undefined : noLeft.concat(row);
  }
}

/** Returns the index of the first row with this time or a later one. */
function firstFrom(list: readonly HashedRow[], time: number): number {
  let low = 0;
  let high = list.length;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if ((list[middle] as HashedRow).time < time) low = middle + 1;
    else high = middle;
  }
  return low;
}
