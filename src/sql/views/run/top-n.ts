/**
 * Maintains the first rows of each group. The multisets `s` hold each group's rows in order, under their sort text, a space and their
 * digest. The digest decides between rows that tie. Rows below the limit are stored too, because they move up when a row above is deleted.
 */
import { compileRow } from '../../execution/evaluation.ts';
import { sortTextOf } from '../../execution/sort-text.ts';
import type { Row } from '../../types.ts';
import type { TopNStep } from '../plan/steps.ts';
import { digestOf, type KeyedChange, type RowCodec } from './changes.ts';
import { Multisets } from './multisets.ts';
import type { OperatorContext, ViewOperator } from './operator.ts';
import type { Output } from './output.ts';

/** Copies of a row in the step's result. `rank` is null if the step does not show ranks. */
interface RankedRow {
  readonly text: string;
  readonly rank: number | null;
  readonly copies: number;
}

/** The result of one group, by each row's rank and key. `firstBelow` is the key of the first entry that is wholly below the limit. */
interface Ranking {
  readonly rows: Map<string, RankedRow>;
  readonly firstBelow: string | undefined;
}

export class TopN implements ViewOperator<readonly KeyedChange[]> {
  readonly #context: OperatorContext;
  readonly #output: Output;
  readonly #step: TopNStep;
  readonly #codec: RowCodec;
  readonly #sortTextOf: (row: Row) => string;
  readonly #sorted: Multisets;

  constructor(context: OperatorContext, output: Output, step: TopNStep, codec: RowCodec) {
    const valuesOf = compileRow(
      step.orderBy.map(({ expression }) => expression),
      context.runtime,
    );
    const sortText = sortTextOf(step.orderBy);
    this.#context = context;
    this.#output = output;
    this.#step = step;
    this.#codec = codec;
    this.#sortTextOf = (row) => sortText(valuesOf(row));
    this.#sorted = new Multisets(context.store, 's');
  }

  process(changes: readonly KeyedChange[]): void {
    for (const [group, own] of Map.groupBy(changes, ({ id }) => id)) {
      const before = this.#rank(group).rows;
      for (const { text, weight } of own) {
        this.#context.beginRow(weight);
        const key = `${this.#sortTextOf(this.#codec.decode(text))} ${digestOf(text, this.#context.runtime.host)}`;
        this.#sorted.add(group, key, text, weight);
      }
      const { rows: after, firstBelow } = this.#rank(group);
      if (this.#step.isAppendOnly && firstBelow !== undefined)
        for (const entry of this.#sorted.entries(group, firstBelow)) this.#sorted.put(group, { ...entry, count: 0 });
      this.#emitExcess(before, after, -1);
      this.#emitExcess(after, before, 1);
    }
  }

  #rank(group: string): Ranking {
    const { ranking, offset, limit, showsRank } = this.#step;
    const rows = new Map<string, RankedRow>();
    const add = (key: string, text: string, rank: number, copies: number) =>
      rows.set(showsRank ? `${rank} ${key}` : key, { text, rank: showsRank ? rank : null, copies });
    let rowsBefore = 0;
    let rank = 0;
    let lastSortText: string | undefined;
    for (const { key, text, count } of this.#sorted.entries(group)) {
      const sortText = key.slice(0, key.indexOf(' '));
      if (ranking === 'ROW_NUMBER' || sortText !== lastSortText) rank = ranking === 'DENSE_RANK' ? rank + 1 : rowsBefore + 1;
      if (rank > limit) return { rows, firstBelow: key };
      lastSortText = sortText;
      rowsBefore += count;
      if (ranking !== 'ROW_NUMBER') {
        add(key, text, rank, count);
        continue;
      }
      const first = Math.max(rank, offset + 1);
      const last = Math.min(rowsBefore, limit);
      if (showsRank) for (let number = first; number <= last; number++) add(key, text, number, 1);
      else if (first <= last) add(key, text, first, last - first + 1);
    }
    return { rows, firstBelow: undefined };
  }

  /** Passes on, with this sign, the copies that `rows` has beyond those in `others`. */
  #emitExcess(rows: Ranking['rows'], others: Ranking['rows'], sign: 1 | -1): void {
    for (const [name, { text, rank, copies }] of rows) {
      const excess = copies - (others.get(name)?.copies ?? 0);
      if (excess > 0) this.#output.add([...this.#codec.decode(text), rank], sign * excess);
    }
  }
}
