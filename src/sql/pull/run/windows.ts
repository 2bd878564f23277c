/** TUMBLE, HOP and SESSION in FROM. A row whose time is null gets null bounds, so that it is not lost. */

import { compileRow } from '../../execution/evaluation.ts';
import type { Evaluate, Runtime } from '../../expressions/checked.ts';
import type { Identity } from '../../expressions/compare.ts';
import { compileItem } from '../../expressions/compile.ts';
import type { SessionsStep, WindowsStep } from '../../relational/steps.ts';
import type { Row } from '../../types.ts';
import { tupleIdentityOf } from '../identities.ts';
import { costOf, type Execution, type Operator, type Work } from './execution.ts';
import { ENTRY_BYTES, OBJECT_BYTES, sizeOf } from './sizes.ts';
import { mergeSort, SORT_BYTES } from './sort.ts';

const ADVICE = 'SESSION holds all rows, to sort them by time. Select fewer columns, or filter its source in a subquery.';

/** Returns a function that makes a row for each window that contains a row's time. A window includes its start, but not its end. */
export function compileWindows({ time, spans }: Pick<WindowsStep, 'time' | 'spans'>, runtime: Runtime): (row: Row) => Row[] {
  const { sizeMs, advanceMs, offsetMs } = spans;
  const timeOf = compileItem(time, runtime);
  return (row) => {
    const ms = timeOf(row) as number | null;
    if (ms === null) return [[...row, null, null]];
    const rows: Row[] = [];
    const firstStart = (Math.floor((ms - sizeMs - offsetMs) / advanceMs) + 1) * advanceMs + offsetMs;
    for (let start = firstStart; start <= ms; start += advanceMs) rows.push([...row, start, start + sizeMs]);
    return rows;
  };
}

interface TimedRow {
  readonly row: Row;
  readonly ms: number;
}

/** Holds all rows by key. A session is a run of rows that are at most the gap apart, and it ends one gap after its last row. */
export class SessionWindows implements Operator {
  readonly cost: number;
  readonly #gapMs: number;
  readonly #run: Execution;
  readonly #timeOf: Evaluate;
  readonly #identityOf: (row: Row) => Identity;
  readonly #rows = new Map<Identity, TimedRow[]>();

  constructor({ keys, time, gapMs }: SessionsStep, run: Execution) {
    const valuesOf = compileRow(keys, run.runtime);
    const identity = tupleIdentityOf(keys.map(({ type }) => type));
    this.cost = costOf([...keys, time]);
    this.#gapMs = gapMs;
    this.#run = run;
    this.#timeOf = compileItem(time, run.runtime);
    this.#identityOf = (row) => identity(valuesOf(row));
  }

  *take(rows: readonly Row[]): Work {
    for (const row of rows) {
      const ms = this.#timeOf(row) as number | null;
      if (ms !== null) this.#hold({ row, ms });
      yield ms === null ? [...row, null, null] : undefined;
    }
  }

  *finish(): Work {
    for (const rows of this.#rows.values()) {
      const sorted = yield* mergeSort(rows, (a, b) => a.ms - b.ms, this.#run);
      let firstAt = 0;
      for (const [at, { ms }] of sorted.entries()) {
        const next = sorted[at + 1];
        if (next !== undefined && next.ms - ms <= this.#gapMs) continue;
        const start = (sorted[firstAt] as TimedRow).ms;
        for (; firstAt <= at; firstAt++) yield [...(sorted[firstAt] as TimedRow).row, start, ms + this.#gapMs];
      }
    }
  }

  #hold(timed: TimedRow): void {
    const identity = this.#identityOf(timed.row);
    const rows = this.#rows.get(identity) ?? [];
    const keyBytes = rows.length === 0 ? ENTRY_BYTES + OBJECT_BYTES + sizeOf(identity) : 0;
    this.#run.hold(keyBytes + OBJECT_BYTES + SORT_BYTES + sizeOf(timed.row), ADVICE);
    rows.push(timed);
    this.#rows.set(identity, rows);
  }
}
