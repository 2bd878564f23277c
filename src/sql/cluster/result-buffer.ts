/** Buffers a push query's results between its topology and its client. */

import type { Windowed } from '../../streams/state/keys.ts';
import { utf8Bytes } from '../../values/primitives.ts';
import { type Key, valuesOfKey } from '../execution/keys.ts';
import type { PushQueryPlan } from '../ksql/plan/query.ts';
import { kindOf } from '../ksql/plan/steps.ts';
import { queryFailed } from '../ksql/topology/context.ts';
import type { Row, Value } from '../types.ts';
import { keyReaderOf } from '../views/run/record-keys.ts';
import type { ResultBatch } from './calls.ts';
import type { QuerySlot } from './open-queries.ts';

const BATCH_ROWS = 1_000;

/** The estimated bytes of a row that waits in a batch, and of each of its values. */
const ROW_BYTES = 64;

const VALUE_BYTES = 32;

/**
 * Collects a push query's results for the next batch, until LIMIT is reached. While `isSilent` is true, results are dropped, because the
 * query is only loading a table's existing rows. Rows beyond BATCH_ROWS count against the query's memory limit until `takeBatch`.
 */
export class ResultBuffer {
  readonly isTable: boolean;
  /** How many more rows LIMIT allows. */
  left: number;
  isSilent = false;
  readonly #pushed: PushQueryPlan;
  readonly #slot: QuerySlot;
  readonly #rowBytes: number;
  readonly #readViewKey: ((key: Uint8Array) => Row | undefined) | undefined;
  #rows: Row[] = [];
  #tombstones: Set<number> | undefined;

  constructor(pushed: PushQueryPlan, limit: number, slot: QuerySlot) {
    this.isTable = kindOf(pushed.root) === 'TABLE';
    this.left = limit;
    this.#pushed = pushed;
    this.#slot = slot;
    this.#readViewKey = pushed.view?.isView ? keyReaderOf(pushed.view) : undefined;
    this.#rowBytes = ROW_BYTES + VALUE_BYTES * pushed.columns.length;
  }

  get isFull(): boolean {
    return this.left === 0 || this.#rows.length >= BATCH_ROWS;
  }

  /** Adds a result. A null row is a tombstone for a table, and is ignored for a stream. */
  readonly add = (key: Key, row: Row | null, old: Row | null): void => {
    if (this.isSilent || this.left === 0 || (row === null && !this.isTable)) return;
    // A delete event is followed by a tombstone, which finds no row.
    if (row === null && this.#pushed.view?.capture !== undefined && old === null) return;
    try {
      // Rows beyond a full batch count against the query's memory limit, because one input record can produce any number of rows.
      if (this.#rows.length >= BATCH_ROWS) this.#slot.take(this.#rowBytes);
    } catch (error) {
      throw queryFailed('One record gives too many rows', error);
    }
    if (row === null) this.#tombstones = (this.#tombstones ?? new Set()).add(this.#rows.length);
    this.#rows.push(row ?? this.#tombstoneOf(key, old));
    this.left--;
  };

  takeBatch(): ResultBatch {
    const batch = { rows: this.#rows, tombstones: this.#tombstones };
    this.#slot.take(-Math.max(0, this.#rows.length - BATCH_ROWS) * this.#rowBytes);
    this.#rows = [];
    this.#tombstones = undefined;
    return batch;
  }

  #tombstoneOf(key: Key, old: Row | null): Row {
    const { columns, keyPlaces, view, window, boundPlaces } = this.#pushed;
    // A captured table's hidden key has only the texts of its values.
    if (view?.capture !== undefined && old !== null) return old.map((value, at) => (keyPlaces.flat().includes(at) ? value : null));
    const row: Row = columns.map(() => null);
    const windowed = window && (key as Windowed<Value>);
    const inner = windowed ? windowed.key : (key as Value);
    const values = this.#readViewKey ? (this.#readViewKey(utf8Bytes(inner as string)) ?? []) : valuesOfKey(inner, keyPlaces.length);
    for (const [at, places] of keyPlaces.entries()) for (const place of places) row[place] = values[at] ?? null;
    if (windowed) for (const bound of ['start', 'end'] as const) for (const place of boundPlaces[bound]) row[place] = windowed[bound];
    return row;
  }
}
