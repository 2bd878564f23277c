/** Aggregates without windows. */
import type { Counter, Section } from '../state/store.ts';
import { type Codec, structuredValues } from '../state/values.ts';
import type { Item } from '../topology/item.ts';
import type { Step } from '../topology/node.ts';
import { changeable, StoredTable, type TableShape } from './table.ts';

export type Fold = (aggregate: unknown, value: unknown, key: unknown) => unknown;

export interface Aggregator {
  initial(): unknown;
  /** One for each input. */
  readonly adders: readonly Fold[];
  /** Joins the aggregates of two sessions. */
  readonly merge?: Fold | undefined;
  /** Takes a row of a table out of an aggregate. */
  readonly subtract?: Fold | undefined;
}

/** Folds the records of one or more streams. */
export class StreamAggregate extends StoredTable {
  readonly #aggregator: Aggregator;

  constructor(step: Step, shape: TableShape, aggregator: Aggregator) {
    super(step, shape);
    this.#aggregator = aggregator;
  }

  process(item: Item, input: number): void {
    if (item.id === undefined || item.value === null) {
      this.step.dropped();
      return;
    }
    this.advance(item.timestamp);
    const row = this.rows.get(item.id);
    const before = row === undefined ? this.#aggregator.initial() : changeable(this.step, this.shape.values, row.value);
    const after = (this.#aggregator.adders[input] as Fold)(before, item.value, item.key);
    this.update(item, row, after, Math.max(item.timestamp, row?.timestamp ?? 0));
  }
}

/** The change of one group of a table: the row that leaves it and the row that joins it. Either may be null. */
export type GroupChange = readonly [removed: unknown, added: unknown];

/**
 * Folds the rows of a table. The values of its items are {@link GroupChange}s. A row on which `add` has thrown must not be subtracted
 * later, so the section `x` counts such rows, under the JSON of their group's id and their text.
 */
export class TableAggregate extends StoredTable {
  readonly #aggregator: Aggregator;
  readonly #rowValues: Codec;
  readonly #refused: Section<number>;
  readonly #refusedCount: Counter;

  constructor(step: Step, shape: TableShape, aggregator: Aggregator, rowValues: Codec) {
    super(step, shape);
    this.#aggregator = aggregator;
    this.#rowValues = rowValues;
    this.#refused = step.store.section('x', structuredValues as Codec<number>);
    this.#refusedCount = step.store.counter('refused');
  }

  process(item: Item): void {
    const { initial, adders, subtract } = this.#aggregator;
    const [removed, added] = item.value as GroupChange;
    const row = this.rows.get(item.id as string);
    let value = row === undefined ? null : changeable(this.step, this.shape.values, row.value);
    let hasChanged = false;
    const fold = (change: Fold, aggregate: unknown, other: unknown): boolean => {
      try {
        value = change(aggregate ?? initial(), other, item.key) ?? null;
        hasChanged = true;
        return true;
      } catch (error) {
        this.step.failed(error, item);
        return false;
      }
    };
    const wasRefused = removed !== null && this.#refusedCount.value > 0 && this.#count(item, removed, -1);
    if (removed !== null && row !== undefined && !wasRefused) fold(subtract as Fold, value, removed);
    if (added !== null && !fold(adders[0] as Fold, value, added)) this.#count(item, added, 1);
    if (hasChanged) this.update(item, row, value, Math.max(item.timestamp, row?.timestamp ?? 0));
  }

  /** Returns false, and changes nothing, if the count would be negative. */
  #count({ id }: Item, row: unknown, by: 1 | -1): boolean {
    const key = JSON.stringify([id, this.#rowValues.encode(row)]);
    const count = (this.#refused.get(key) ?? 0) + by;
    if (count < 0) return false;
    this.#refused.set(key, count === 0 ? undefined : count);
    this.#refusedCount.value += by;
    return true;
  }
}
