/**
 * A table whose rows are in a state store. Each row is stored under the prefix `t`, as its timestamp in decimal, a colon and its value. If
 * the key's original bytes differ from its canonical form, a comma and those bytes stand before the colon, with `%25` for `%` and `%3A` for
 * a colon.
 */
import type { KeyFormat } from '../state/keys.ts';
import type { Counter, Section } from '../state/store.ts';
import { type DueEntry, TimeQueue } from '../state/time-queue.ts';
import type { Codec } from '../state/values.ts';
import { KEYLESS_RECORD } from '../task/losses.ts';
import { type Item, itemOf, NO_HEADERS } from '../topology/item.ts';
import type { Operator, Row, RowReader, Step } from '../topology/node.ts';
import { RowVersions } from './row-versions.ts';

/** The prefix of the section with the rows. Queries read it. */
export const ROWS = 't';
const MAX_SPACES = 128;

/** The configuration of an operator that stores a table: how its keys and values are encoded, and when its rows expire. */
export interface TableShape {
  readonly keys: KeyFormat;
  readonly values: Codec;
  /** A row is deleted when stream time is this far past its timestamp. */
  readonly ttlMs?: number | undefined;
  /** True if a join passes on a delete even for a key that has no result row, as Kafka Streams does. SQL's results include such deletes. */
  readonly repeatsDeletes?: boolean | undefined;
}

/**
 * Returns the codec for stored rows, which writes `TIMESTAMP:VALUE` (the top of this file has the details). A row whose value is null, as a
 * window's can be, has no colon and no value.
 * @param keepsText True if a row keeps its value's stored text in memory, so that it can be stored again without its serde.
 */
export function rowCodec(values: Codec, keepsText = false): Codec<Row> {
  return {
    encode(row) {
      const { timestamp, value, text, spelling } = row;
      if (!keepsText) row.text = undefined;
      const head = spelling === undefined ? timestamp : `${timestamp},${spelling.replace(/[%:]/g, encodeURIComponent)}`;
      return value === null ? String(head) : `${head}:${text ?? values.encode(value)}`;
    },
    decode(text) {
      const colon = text.indexOf(':');
      const head = colon < 0 ? text : text.slice(0, colon);
      const comma = head.indexOf(',');
      const row = rowOf(colon < 0 ? null : values.decode(text.slice(colon + 1)), Number(comma < 0 ? head : head.slice(0, comma)));
      if (keepsText && colon >= 0) row.text = text.slice(colon + 1);
      if (comma >= 0) row.spelling = decodeURIComponent(head.slice(comma + 1));
      return row;
    },
  };
}

export function rowOf(value: unknown, timestamp: number, text?: string): Row {
  return { value, timestamp, text };
}

/**
 * Stores in a new row the exact bytes (the spelling) with which its key was written, if they differ from the key's canonical bytes (`id`).
 * That happens with JSON keys. Returns the row.
 */
export function rememberSpelling(row: Row, keys: KeyFormat, key: unknown, id: string): Row {
  const spelling = keys.spelling?.of(key, id) ?? id;
  // Skip key bytes that are much longer than the canonical `id`, because the size check reserves only limited space for them.
  if (spelling !== id && spelling.length <= 2 * id.length + MAX_SPACES) row.spelling = spelling;
  return row;
}

/**
 * Returns the key in the exact form (such as the order of JSON properties) that the row has stored, so that all updates of a row and its
 * tombstone have the same key bytes.
 */
export function keyOfRow(row: Row | undefined, keys: KeyFormat, key: unknown, id: string): unknown {
  if (keys.spelling === undefined || row === undefined) return key;
  const { spelling = id } = row;
  return keys.spelling.of(key, id) === spelling ? key : keys.keyOf(spelling);
}

/**
 * Runs a user's function on a row, and returns null if it throws. The row then counts as absent, both now and when it is replaced later.
 * The error is reported only if `change` is given, which callers do for the new value of a row.
 */
export function attempt<Result>(step: Step, compute: () => Result, change?: Item): Result | null {
  try {
    return compute() ?? null;
  } catch (error) {
    if (change !== undefined) step.failed(error, change);
    return null;
  }
}

/**
 * The base of operators that store a table. It forwards each change, and expires rows. A subclass adds the `process` that computes them.
 */
export abstract class StoredTable implements Operator {
  readonly time: Counter;
  protected readonly step: Step;
  protected readonly shape: TableShape;
  protected readonly rows: Section<Row>;
  /** The ids of the rows, each queued at or before its expiry time. A row that was updated meanwhile is queued again when it is due. */
  readonly #expiries: TimeQueue;
  /** Set if a stream looks up the rows of its records' times. */
  readonly #versions: RowVersions | undefined;

  constructor(step: Step, shape: TableShape) {
    const { historyMs } = step;
    const codec = rowCodec(shape.values, historyMs !== undefined);
    this.step = step;
    this.shape = shape;
    this.rows = step.store.section(ROWS, codec);
    this.#versions = historyMs === undefined ? undefined : new RowVersions(step, this.rows, codec, historyMs);
    this.time = step.store.counter('time', -1);
    this.#expiries = new TimeQueue(step.store, 'expiries');
  }

  abstract process(item: Item, input: number): void;

  readonly read: RowReader = (id, _key, asOf) =>
    asOf === undefined || this.#versions === undefined ? this.rows.get(id) : this.#versions.rowAt(id, asOf);

  drain(limit: number): boolean {
    if (this.shape.ttlMs !== undefined && this.#expiries.drain(this.time.value, limit, this.#expire)) return true;
    return this.#versions?.drain(limit) ?? false;
  }

  wakeAtMs(): number {
    return this.#versions?.wakeAtMs ?? Number.POSITIVE_INFINITY;
  }

  /** Moves stream time. Call it before you read the row, so that an expired row is not used. */
  protected advance(timestamp: number): void {
    const time = this.step.timeAt(timestamp);
    if (time <= this.time.value) return;
    this.time.value = time;
    if (this.shape.ttlMs !== undefined) this.step.drain();
  }

  /** Returns the row, unless {@link advance} would expire it. */
  protected rowAt(id: string, timestamp: number): Row | undefined {
    const row = this.rows.get(id);
    if (row === undefined || this.shape.ttlMs === undefined) return row;
    const time = this.step.timeAt(timestamp);
    return time > this.time.value && time >= row.timestamp + this.shape.ttlMs ? undefined : row;
  }

  /** Returns the value. Throws if it cannot be stored under the item's key. */
  protected checked({ id }: Item, value: unknown): unknown {
    this.step.guard.check(id as string, this.shape.values, value);
    return value;
  }

  /** Sets the row of the item's key, whose present row is `row`. Null or undefined deletes it, if it exists. */
  protected update(item: Item, row: Row | undefined, value: unknown, timestamp: number, text?: string): void {
    const id = item.id as string;
    const old = row === undefined ? null : row.value;
    let kept = row;
    this.#versions?.replace(id, row, timestamp);
    if (value === null || value === undefined) {
      if (row === undefined) return;
      this.rows.set(id, undefined);
    } else if (row === undefined) {
      kept = rememberSpelling(rowOf(value, timestamp, text), this.shape.keys, item.key, id);
      this.rows.set(id, kept);
      if (this.shape.ttlMs !== undefined) this.#expiries.set(timestamp + this.shape.ttlMs, id);
    } else {
      // Updates the row in place. A new object for each update would fill V8's old generation with garbage.
      row.value = value;
      row.timestamp = timestamp;
      row.text = text;
      this.rows.set(id, row);
    }
    this.step.forward(itemOf(keyOfRow(kept, this.shape.keys, item.key, id), id, value, timestamp, item.headers, old));
  }

  /** Forwards a delete for a row that does not exist, if `repeatsDeletes` is set. */
  protected repeatDelete({ key, id, headers }: Item, timestamp: number): void {
    if (this.shape.repeatsDeletes) this.step.forward(itemOf(key, id, null, timestamp, headers));
  }

  /** Drops the row of a window that has expired. */
  protected forget(item: Item): void {
    if (this.rows.get(item.id as string) === undefined) return;
    this.rows.set(item.id as string, undefined);
    this.step.forward(item);
  }

  /** Called before a row is deleted because its ttl has ended. */
  protected expiring?(row: Row): void;

  readonly #expire = ({ tag: id }: DueEntry): void => {
    const row = this.rows.get(id);
    if (row === undefined) return;
    const dueAt = row.timestamp + (this.shape.ttlMs as number);
    if (dueAt > this.time.value) {
      this.#expiries.set(dueAt, id);
      return;
    }
    this.expiring?.(row);
    this.update(itemOf(this.shape.keys.keyOf(id), id, null, dueAt, NO_HEADERS), row, null, dueAt);
  };
}

/** Keeps the last value of each key. */
export class LatestTable extends StoredTable {
  readonly #textOf: (() => string | undefined) | undefined;

  /** @param textOf Returns the current item's value in its stored form, if that is available without encoding it. */
  constructor(step: Step, shape: TableShape, textOf?: () => string | undefined) {
    super(step, shape);
    this.#textOf = textOf;
  }

  process(item: Item): void {
    if (item.id === undefined) throw KEYLESS_RECORD;
    const text = this.#textOf?.();
    if (text === undefined) this.checked(item, item.value);
    else this.step.guard.checkText(item.id, text);
    this.advance(item.timestamp);
    const row = this.rows.get(item.id);
    // Forwards a tombstone even if the row is unknown, because a reader of the changes may have the row from elsewhere.
    if (row === undefined && item.value === null) this.step.forward(item);
    else this.update(item, row, item.value, item.timestamp, text);
  }
}
