/**
 * A table that keeps the old versions of its rows for a time. The store's sorted maps with the prefix `v` hold each key's versions under
 * their timestamps, as rows. The newest version is also stored under the prefix `t`, unless it is a delete.
 */

import { AFTER_ALL } from '../state/disk.ts';
import { type KeyFormat, timeText } from '../state/keys.ts';
import type { Counter, Section, Store } from '../state/store.ts';
import { type DueEntry, TimeQueue } from '../state/time-queue.ts';
import { Trees } from '../state/trees.ts';
import type { Codec } from '../state/values.ts';
import { KEYLESS_RECORD } from '../task/losses.ts';
import { type Item, itemOf } from '../topology/item.ts';
import type { Operator, Row, RowReader, Step } from '../topology/node.ts';
import { keyOfRow, ROWS, rememberSpelling, rowCodec, rowOf, type TableShape } from './table.ts';

/**
 * Returns the encoded row that was valid at the time `asOf`, which may be a delete. If `asOf` is older than the kept history, only the
 * key's newest version can match.
 */
export function versionAt(store: Store, historyMs: number, id: string, asOf: number): string | undefined {
  const isInHistory = asOf >= store.counter('time', -1).value - historyMs;
  const found = new Trees(store, 'v').floor(id, isInHistory ? timeText(asOf) : AFTER_ALL);
  return found !== undefined && found[0] <= timeText(asOf) ? found[1] : undefined;
}

export class VersionedTable implements Operator {
  readonly #step: Step;
  readonly #keys: KeyFormat;
  readonly #historyMs: number;
  readonly #codec: Codec<Row>;
  readonly #textOf: (() => string | undefined) | undefined;
  readonly #rows: Section<Row>;
  readonly #versions: Trees;
  /** The id of each version, queued at the time when the version becomes older than the history. */
  readonly #aging: TimeQueue;
  /**
   * The table's stream time. Unlike in other operators, it is private, so that `idleAfter` does not advance it. That would only make the
   * table refuse writes as late.
   */
  readonly #time: Counter;

  constructor(step: Step, { keys, values }: TableShape, historyMs: number, textOf?: () => string | undefined) {
    this.#step = step;
    this.#keys = keys;
    this.#historyMs = historyMs;
    this.#codec = rowCodec(values);
    this.#textOf = textOf;
    this.#rows = step.store.section(ROWS, this.#codec);
    this.#versions = new Trees(step.store, 'v');
    this.#aging = new TimeQueue(step.store, 'aging');
    this.#time = step.store.counter('time', -1);
  }

  process(item: Item): void {
    const { id, value, timestamp, headers } = item;
    if (id === undefined) throw KEYLESS_RECORD;
    if (timestamp < this.#time.value - this.#historyMs) this.#step.late(item);
    else {
      const text = this.#textOf?.();
      const isNewest = (this.#versions.floor(id, AFTER_ALL)?.[0] ?? '') <= timeText(timestamp);
      const row = this.#rows.get(id);
      const old = row?.value ?? null;
      const next = rememberSpelling(rowOf(value, timestamp, text), this.#keys, keyOfRow(row, this.#keys, item.key, id), id);
      const key = keyOfRow(next, this.#keys, item.key, id);
      const version = this.#codec.encode(rowOf(value, timestamp, text));
      this.#step.guard.checkEntry(id, version);
      this.#versions.set(id, timeText(timestamp), version);
      this.#aging.set(timestamp + this.#historyMs + 1, id);
      this.#time.value = Math.max(this.#time.value, this.#step.timeAt(timestamp));
      if (isNewest) this.#rows.set(id, value === null ? undefined : next);
      this.#step.forward(itemOf(key, id, value, timestamp, headers, old, isNewest ? 'update' : 'outdated'));
      this.#step.drain();
    }
  }

  readonly read: RowReader = (id, _key, asOf) => {
    if (asOf === undefined) return this.#rows.get(id);
    const text = versionAt(this.#step.store, this.#historyMs, id, asOf);
    const row = text === undefined ? undefined : this.#codec.decode(text);
    return row?.value === null ? undefined : row;
  };

  drain(limit: number): boolean {
    return this.#aging.drain(this.#time.value, limit, this.#prune);
  }

  /** Called when a version becomes older than the history. Deletes the key's earlier versions, and this one too if it is a delete. */
  readonly #prune = ({ time, tag: id }: DueEntry): void => {
    const own = timeText(time - this.#historyMs - 1);
    for (const [at, text] of this.#versions.range(id, { from: '', to: own + AFTER_ALL }))
      if (at !== own || !text.includes(':')) this.#versions.delete(id, at);
  };
}
