/**
 * Joins two streams within a window of time.
 *
 * The trees `0` and `1` hold each key's left and right records, under their time and their tag in the side's queue of expiries. A record
 * is `w` if it was put in the queue `unmatched` and otherwise `m`, and then its value.
 */
import type { StoreEntry } from '../state/disk.ts';
import { type KeyFormat, TIME_CHARS, timeAt, timeText } from '../state/keys.ts';
import type { Counter } from '../state/store.ts';
import { type DueEntry, TimeQueue } from '../state/time-queue.ts';
import { Trees } from '../state/trees.ts';
import type { Codec } from '../state/values.ts';
import { type Item, parkedItems, withValue } from '../topology/item.ts';
import type { Operator, Step } from '../topology/node.ts';

/** The clock releases no record before the inputs have been quiet for this long, because a producer of old records may just pause. */
const MIN_IDLE_MS = 10_000;

export type JoinType = 'inner' | 'left' | 'outer';
/** Computes a join's result from the values of its two sides. The value of a side without a match is null. */
export type Joiner = (left: unknown, right: unknown, key: unknown) => unknown;

/** When a left or outer join emits a record that has no partner. Without either field, it follows Kafka Streams. */
export interface UnmatchedRule {
  /** How long after its window the record waits. The wait follows the clock while the inputs are quiet. */
  readonly waitMs?: number | undefined;
  /** If true, the record is emitted at once, and again with each partner that arrives later. */
  readonly isEager?: boolean | undefined;
}

/** The configuration of a windowed join of two streams. */
export interface StreamJoinShape extends UnmatchedRule {
  readonly type: JoinType;
  readonly keys: KeyFormat;
  readonly values: readonly [left: Codec, right: Codec];
  /** A left record at time t joins the right records from t - beforeMs to t + afterMs. */
  readonly beforeMs: number;
  readonly afterMs: number;
  readonly graceMs: number;
  readonly joiner: Joiner;
}

/** Returns how long after its window an unmatched record waits for a partner. */
export function waitMsOf({ waitMs, graceMs }: Pick<StreamJoinShape, 'waitMs' | 'graceMs'>): number {
  return waitMs ?? graceMs;
}

/** The stored records and the window of one input of the join. */
interface JoinSide {
  readonly input: number;
  readonly values: Codec;
  readonly items: Codec<Item>;
  readonly records: Trees;
  readonly expiries: TimeQueue;
  /** The highest timestamp of this side. */
  readonly time: Counter;
  /** A record of this side at time t joins the other side's records from t - backMs to t + aheadMs. */
  readonly backMs: number;
  readonly aheadMs: number;
  readonly keepsUnmatched: boolean;
}

/**
 * The operator of a windowed join. Each side stores its records until they can have no more partners. In a left or outer join, a record
 * without a partner also waits in `#unmatched`, and is emitted with null if none arrives in time.
 */
export class StreamJoin implements Operator {
  readonly time: Counter;
  readonly #step: Step;
  readonly #shape: StreamJoinShape;
  readonly #sides: readonly [JoinSide, JoinSide];
  readonly #unmatched: TimeQueue;
  readonly #keepMs: number;
  /** When the task last ran out of records, and the stream time then. Undefined if a record has come since. */
  #idleSince: { readonly atMs: number; readonly time: number } | undefined;
  /** The time to which the clock has brought the unmatched records. Stream time stays, so a quiet period makes no record late. */
  #clockTime = -1;

  constructor(step: Step, shape: StreamJoinShape) {
    const { store } = step;
    const side = (input: 0 | 1, backMs: number, aheadMs: number, keepsUnmatched: boolean): JoinSide => ({
      input,
      backMs,
      aheadMs,
      keepsUnmatched,
      values: shape.values[input],
      items: parkedItems(shape.keys, shape.values[input]),
      records: new Trees(store, String(input)),
      expiries: new TimeQueue(store, `expiries-${input}`),
      time: store.counter(`time-${input}`, -1),
    });
    const { type, beforeMs, afterMs, graceMs } = shape;
    this.time = store.counter('time', -1);
    this.#step = step;
    this.#shape = shape;
    this.#sides = [side(0, beforeMs, afterMs, type !== 'inner'), side(1, afterMs, beforeMs, type === 'outer')];
    this.#unmatched = new TimeQueue(store, 'unmatched');
    // Keeps a record for at least 1 ms. Kafka drops it at once if the window has no width, and so joins nothing.
    this.#keepMs = Math.max(1, beforeMs + afterMs + graceMs);
  }

  process(item: Item, input: number): void {
    const [own, other] = (input === 0 ? this.#sides : [this.#sides[1], this.#sides[0]]) as readonly [JoinSide, JoinSide];
    const text = item.id === undefined || item.value === null ? '' : this.#textOf(item, item.id, own);
    this.#idleSince = undefined;
    const time = this.#step.timeAt(item.timestamp);
    this.time.value = Math.max(this.time.value, time);
    if (item.id !== undefined && item.value !== null) own.time.value = Math.max(own.time.value, time);
    // Emits the unmatched records that are now due first, because they are older than this record's results.
    this.#step.drain();
    if (item.value === null || (item.id === undefined && !own.keepsUnmatched)) this.#step.dropped();
    else if (item.id === undefined) this.#emit(own, item, null, item.timestamp);
    else this.#join(item, item.id, text, own, other);
  }

  drain(limit: number): boolean {
    if (this.#unmatched.drain(Math.max(this.time.value, this.#clockTime), limit, this.#emitUnmatched)) return true;
    this.#clockTime = -1;
    return this.#sides.some(({ expiries, records, time }) =>
      expiries.drain(time.value, limit, (due) => records.delete(due.value, timeText(due.time - this.#keepMs) + due.tag)),
    );
  }

  dueAt(): number {
    return this.#unmatched.earliest;
  }

  get waitsForClock(): boolean {
    return this.#shape.waitMs !== undefined && this.#unmatched.earliest < Number.POSITIVE_INFINITY;
  }

  idle(nowMs: number, quietAfterMs: number): void {
    const time = this.time.value;
    if (!this.waitsForClock || time < 0) return;
    if (this.#idleSince?.time !== time) this.#idleSince = { atMs: nowMs, time };
    const idleMs = Math.floor(nowMs - this.#idleSince.atMs);
    if (idleMs < Math.max(MIN_IDLE_MS, quietAfterMs) || time + idleMs < this.#unmatched.earliest) return;
    this.#clockTime = time + idleMs;
    this.#step.wake();
  }

  /** Encodes the record's value. Throws if the record cannot be stored. */
  #textOf(item: Item, id: string, { values, items, keepsUnmatched }: JoinSide): string {
    const { guard } = this.#step;
    const text = values.encode(item.value);
    const bytes = guard.checkEntry(id, text);
    if (keepsUnmatched) guard.checkParked(items, item, bytes);
    return text;
  }

  #join(item: Item, id: string, text: string, own: JoinSide, other: JoinSide): void {
    const { timestamp } = item;
    const { graceMs, waitMs } = this.#shape;
    const from = Math.max(timestamp - own.backMs, other.time.value - this.#keepMs + 1);
    const partners = other.records.range(id, { from: timeText(from), to: timeText(timestamp + own.aheadMs + 1) });
    const mayLackPartners = timestamp + own.aheadMs + graceMs < other.time.value;
    const isLate = waitMs !== undefined && (mayLackPartners || this.#hasMissed(id, partners, own, other));
    if (isLate && this.#step.failsWhenLate) {
      this.#step.late(item);
      return;
    }
    const isUnmatched = partners.length === 0 && own.keepsUnmatched;
    // Kafka does not let a record wait during the grace if its window had ended when it arrived. Its rules apply only without watermarks.
    const waitsUntil = timestamp + own.aheadMs + (waitMs ?? (this.#step.usesWatermarks ? graceMs : 0));
    const waits = isUnmatched && !this.#shape.isEager && waitsUntil >= this.time.value;
    const isDropped = partners.length === 0 && !own.keepsUnmatched && timestamp + this.#keepMs <= own.time.value;
    if (isLate && !isDropped) this.#step.countLate();
    const tag = own.expiries.push(timestamp + this.#keepMs, id);
    own.records.set(id, timeText(timestamp) + tag, (waits ? 'w' : 'm') + text);
    if (waits) this.#unmatched.set(this.#dueTime(own, timestamp), tag, own.input + own.items.encode(item));
    else if (isUnmatched) this.#emit(own, item, null, timestamp);
    else if (isDropped) this.#step.late(item);
    for (const [key, partner] of partners) {
      const time = timeAt(key, 0);
      if (partner.startsWith('w')) this.#unmatched.delete(this.#dueTime(other, time), key.slice(TIME_CHARS));
      this.#emit(own, item, other.values.decode(partner.slice(1)), Math.max(timestamp, time));
    }
  }

  /** Returns whether one of a new record's partners has been emitted as unmatched: it waits no more, and has had no other partner. */
  #hasMissed(id: string, partners: readonly StoreEntry[], own: JoinSide, other: JoinSide): boolean {
    if (!other.keepsUnmatched) return false;
    return partners.some(([key]) => {
      const time = timeAt(key, 0);
      if (this.#unmatched.has(this.#dueTime(other, time), key.slice(TIME_CHARS))) return false;
      const window = { from: timeText(time - other.backMs), to: timeText(time + other.aheadMs + 1) };
      return own.records.range(id, window, 1).length === 0;
    });
  }

  #dueTime({ aheadMs }: JoinSide, timestamp: number): number {
    return timestamp + aheadMs + waitMsOf(this.#shape) + 1;
  }

  #emit({ input }: JoinSide, item: Item, partner: unknown, timestamp: number): void {
    const { joiner } = this.#shape;
    try {
      const value = input === 0 ? joiner(item.value, partner, item.key) : joiner(partner, item.value, item.key);
      this.#step.forward(withValue(item, value, timestamp));
    } catch (error) {
      this.#step.failed(error, item);
    }
  }

  readonly #emitUnmatched = ({ value }: DueEntry): void => {
    const side = this.#sides[Number(value[0])] as JoinSide;
    const item = side.items.decode(value.slice(1));
    this.#step.isolate(() => this.#emit(side, item, null, item.timestamp));
  };
}
