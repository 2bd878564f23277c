/** The functions with OVER. Calls with the same PARTITION BY and ORDER BY share one sort. */
import type { Identity } from '../../expressions/compare.ts';
import { compileItem } from '../../expressions/compile.ts';
import { columnAt } from '../../plan/fields.ts';
import { compileRow } from '../../topology/evaluation.ts';
import type { Row, Value } from '../../types.ts';
import { tupleIdentityOf } from '../identities.ts';
import { expressionsOf, type OverCall, type OverFunction, type OverStep } from '../plan/steps.ts';
import { costOf, type Execution, type Operator, type Work } from './execution.ts';
import { ENTRY_BYTES, OBJECT_BYTES, sizeOf } from './sizes.ts';
import { rowOrderOf, SORT_BYTES, sorted } from './sort.ts';
import { Totals } from './totals.ts';

interface Entry {
  readonly row: Row;
  /** The values of ORDER BY. */
  readonly order: Row;
}

/** Fills in one call's column for the sorted rows of one partition. Peers are rows that ORDER BY does not tell apart. */
type Filler = (entries: readonly Entry[], arePeers: (a: Entry, b: Entry) => boolean) => Work;

const ADVICE = 'A function with OVER holds all rows. Select fewer columns, or add WHERE.';

export class Over implements Operator {
  readonly cost: number;
  readonly #step: OverStep;
  readonly #run: Execution;
  /** They are copies, with room for the results. */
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
    const placed = calls.map((call, at) => ({ ...call, fill: this.#fillerOf(call.function, input.width + at) }));
    for (const alike of Map.groupBy(placed, ({ keys, orderBy }) => JSON.stringify([keys, orderBy])).values()) {
      const first = alike[0] as OverCall;
      const order = rowOrderOf(first.orderBy.map((each, at) => ({ ...each, expression: columnAt(at, each.expression.type) })));
      const compare = (a: Entry, b: Entry) => order(a.order, b.order);
      const { partitions, bytes } = yield* this.#partitioned(first);
      for (const partition of partitions) {
        const entries = yield* sorted(partition, compare, this.#run);
        for (const { fill } of alike) yield* fill(entries, (a, b) => compare(a, b) === 0);
      }
      this.#run.hold(-bytes, ADVICE);
    }
    yield* this.#rows;
  }

  *#partitioned({ keys, orderBy }: OverCall): Work<{ partitions: Iterable<Entry[]>; bytes: number }> {
    const { runtime } = this.#run;
    const orderings = orderBy.map(({ expression }) => expression);
    const [keysOf, orderOf] = [compileRow(keys, runtime), compileRow(orderings, runtime)];
    const identityOf = tupleIdentityOf(keys.map(({ type }) => type));
    const partitions = new Map<Identity, Entry[]>();
    let bytes = 0;
    for (const row of this.#rows) {
      const [identity, entry] = [identityOf(keysOf(row)), { row, order: orderOf(row) }];
      const partition = partitions.get(identity);
      const size = OBJECT_BYTES + SORT_BYTES + sizeOf(entry.order) + (partition ? 0 : ENTRY_BYTES + OBJECT_BYTES + sizeOf(identity));
      this.#run.hold(size, ADVICE);
      bytes += size;
      if (partition === undefined) partitions.set(identity, [entry]);
      else partition.push(entry);
      yield;
    }
    return { partitions: partitions.values(), bytes };
  }

  #fillerOf(called: OverFunction, place: number): Filler {
    if (called.kind === 'neighbour') return neighbours(called, place, this.#run);
    return called.kind === 'aggregate' ? running(new Totals([called], this.#run, ADVICE), place, this.#run) : ranks(called.kind, place);
  }
}

function ranks(kind: 'ROW_NUMBER' | 'RANK' | 'DENSE_RANK', place: number): Filler {
  return function* (entries, arePeers) {
    let rank = 0;
    for (const [at, entry] of entries.entries()) {
      if (kind === 'ROW_NUMBER' || at === 0 || !arePeers(entries[at - 1] as Entry, entry)) rank = kind === 'DENSE_RANK' ? rank + 1 : at + 1;
      entry.row[place] = rank;
      yield;
    }
  };
}

function neighbours({ value, fallback, distance }: OverFunction & { kind: 'neighbour' }, place: number, run: Execution): Filler {
  const [evaluate, fallbackOf] = [compileItem(value, run.runtime), compileItem(fallback, run.runtime)];
  return function* (entries) {
    for (const [at, { row }] of entries.entries()) {
      const other = entries[at + distance];
      row[place] = other === undefined ? fallbackOf(row) : evaluate(other.row);
      run.hold(sizeOf(row[place]), ADVICE);
      yield;
    }
  };
}

/** An aggregate takes in the rows up to the last peer. Without ORDER BY, all rows are peers. */
function running(totals: Totals, place: number, run: Execution): Filler {
  return function* (entries, arePeers) {
    const total = totals.start();
    let filled = 0;
    for (const [at, entry] of entries.entries()) {
      totals.read(entry.row);
      totals.add(total);
      yield;
      const next = entries[at + 1];
      if (next !== undefined && arePeers(entry, next)) continue;
      const result = totals.results(total)[0] as Value;
      run.hold(sizeOf(result), ADVICE);
      for (; filled <= at; filled++) {
        (entries[filled] as Entry).row[place] = result;
        yield;
      }
    }
    totals.release(total);
  };
}
