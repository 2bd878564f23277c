/**
 * Maintains a join. Each side stores its rows by key, and a change of one side is paired with the stored rows of the other.
 *
 * A side whose unmatched rows appear in the result also counts each row's matches. The row's unmatched form is deleted when that count
 * leaves 0, and added when it returns to 0. The multisets `l` and `r` hold the sides' rows, and the queue `waiting` the unfinished changes.
 */
import { TimeQueue } from '../../../streams/state/time-queue.ts';
import { compileRow } from '../../execution/evaluation.ts';
import type { Runtime } from '../../expressions/checked.ts';
import { compileCondition } from '../../expressions/compile.ts';
import { matchIdentityOf } from '../../pull/identities.ts';
import { allOf } from '../../relational/filters.ts';
import type { Row } from '../../types.ts';
import type { Exchange, JoinStep } from '../plan/steps.ts';
import { digestOf, idOfIdentity, type KeyedChange, type RowCodec, rowCodecOf } from './changes.ts';
import { type Entry, Multisets } from './multisets.ts';
import type { OperatorContext, ViewOperator } from './operator.ts';
import type { Output } from './output.ts';

/**
 * How many stored rows the join reads before its task can commit. One change may match millions of rows, so the rest of the work waits in
 * the store, and the task finishes it before it takes another record.
 */
const ROWS_PER_SLICE = 2_000;
/**
 * Received changes are merged until the commit, or until their texts have this length. A row with many matches, such as the one row of an
 * average, may change faster than it can be paired. The join then skips to its latest version instead of falling further behind.
 */
const MAX_RECEIVED_CHARS = 32 << 10;
/** Begins the id of a row whose key matches nothing, because it has a null. */
const NO_KEY = '!';

/** A change that is being paired with the other side's rows. */
interface PendingChange extends KeyedChange {
  readonly isLeft: boolean;
  /** The key of the other side's entry at which the work continues. */
  from: string;
  /** The number of matching entries before `from`. */
  matches: number;
}

interface Side {
  readonly rows: Multisets;
  readonly codec: RowCodec;
  /** True if the side's rows appear in the result even without a match. */
  readonly isPreserved: boolean;
  /** A row of nulls, which stands in for this side beside an unmatched row of the other. */
  readonly nulls: Row;
  /** The merged changes that have not been applied yet, by their texts. */
  readonly received: Map<string, PendingChange>;
}

/** Returns the function that computes the id of a row's join key. Rows that match nothing are spread over all tasks. */
export function compileJoinId({ keys }: Exchange, runtime: Runtime): (row: Row, text: string) => string {
  const valuesOf = compileRow(keys, runtime);
  const identityOf = matchIdentityOf(keys.map(({ type }) => type));
  return (row, text) => {
    const identity = identityOf(valuesOf(row));
    return identity === null ? NO_KEY + digestOf(text, runtime.host) : idOfIdentity(identity, runtime.host);
  };
}

export class Join implements ViewOperator<readonly KeyedChange[]> {
  readonly #context: OperatorContext;
  readonly #output: Output;
  readonly #isMark: boolean;
  readonly #left: Side;
  readonly #right: Side;
  readonly #isMatch: (pair: Row) => boolean;
  readonly #waiting: TimeQueue;
  /** How many more rows may be read in the current slice. */
  #budget = 0;
  #receivedChars = 0;

  constructor(context: OperatorContext, output: Output, { type, left, right, conditions }: JoinStep) {
    const sideOf = (prefix: string, { input, kept }: Exchange, isPreserved: boolean): Side => ({
      rows: new Multisets(context.store, prefix),
      codec: rowCodecOf(kept, input.width),
      isPreserved,
      nulls: new Array(input.width).fill(null),
      received: new Map(),
    });
    this.#context = context;
    this.#output = output;
    this.#isMark = type === 'mark';
    this.#left = sideOf('l', left, type === 'left' || type === 'outer' || type === 'mark');
    this.#right = sideOf('r', right, type === 'right' || type === 'outer');
    this.#isMatch = conditions.length === 0 ? () => true : compileCondition(allOf(conditions), context.runtime);
    this.#waiting = new TimeQueue(context.store, 'waiting');
  }

  process(changes: readonly KeyedChange[], side: number): void {
    const isLeft = side === 0;
    const { received } = isLeft ? this.#left : this.#right;
    for (const { id, text, weight } of changes) {
      const known = received.get(text);
      const sum = (known?.weight ?? 0) + weight;
      if (sum === 0) received.delete(text);
      else received.set(text, { id, text, weight: sum, isLeft, from: '', matches: 0 });
      this.#receivedChars += known === undefined ? text.length : sum === 0 ? -text.length : 0;
    }
    if (this.#receivedChars >= MAX_RECEIVED_CHARS) this.flush();
  }

  /** Applies the received changes. The task passes no record while work is due, so none is received while another is waiting. */
  flush(): void {
    const changes = [...this.#left.received.values(), ...this.#right.received.values()];
    this.#left.received.clear();
    this.#right.received.clear();
    this.#receivedChars = 0;
    this.#budget = ROWS_PER_SLICE + changes.length;
    let isBlocked = false;
    // The inserts come first, so that an updated row does not leave its matches unmatched for a moment.
    for (const change of changes.sort((a, b) => Math.sign(b.weight) - Math.sign(a.weight))) {
      isBlocked ||= !this.#apply(change);
      if (isBlocked) this.#waiting.push(0, JSON.stringify(change));
    }
    if (isBlocked) this.#context.step.wake();
  }

  drain(): boolean {
    this.#budget = ROWS_PER_SLICE;
    for (let due = this.#waiting.take(0); due !== undefined; due = this.#waiting.take(0)) {
      const pending = JSON.parse(due.value) as PendingChange;
      if (this.#apply(pending)) continue;
      this.#waiting.set(0, due.tag, JSON.stringify(pending));
      return true;
    }
    return false;
  }

  /** Applies a change. Returns false if the slice has ended first, and leaves in `change` where to continue. */
  #apply(change: PendingChange): boolean {
    const { id, text, weight, isLeft } = change;
    const own = isLeft ? this.#left : this.#right;
    const row = own.codec.decode(text);
    if (id.startsWith(NO_KEY)) {
      if (own.isPreserved) this.#output.add(this.#unmatchedRow(row, isLeft), weight);
      return true;
    }
    const key = digestOf(text, this.#context.runtime.host);
    const before = own.rows.get(id, key);
    const count = (before?.count ?? 0) + weight;
    // 1 if the change creates its entry, -1 if it removes it, and 0 if it only changes the number of copies.
    const entryChange = Math.sign(count) - Math.sign(before?.count ?? 0);

    // A mark join passes on no pairs. It reads the other side only to count the matches of a new left entry, or to update those counts.
    const needsPairs = !this.#isMark || (isLeft ? before === undefined : entryChange !== 0);
    if (needsPairs && !this.#pairWithOtherSide(change, row, entryChange)) return false;
    const matches = needsPairs ? change.matches : (before?.matches ?? 0);
    own.rows.put(id, { key, text, count, matches: own.isPreserved ? matches : 0 });
    if (own.isPreserved && matches === 0) this.#output.add(this.#unmatchedRow(row, isLeft), weight);
    else if (own.isPreserved && this.#isMark) this.#output.add([...row, true], weight);
    return true;
  }

  #pairWithOtherSide(change: PendingChange, row: Row, entryChange: number): boolean {
    const { id, weight, isLeft } = change;
    const other = isLeft ? this.#right : this.#left;
    for (const entry of other.rows.entries(id, change.from)) {
      if (this.#budget-- <= 0) {
        change.from = entry.key;
        return false;
      }
      const otherRow = other.codec.decode(entry.text);
      const pair = isLeft ? row.concat(otherRow) : otherRow.concat(row);
      this.#context.beginRow(weight);
      if (!this.#isMatch(pair)) continue;
      change.matches++;
      if (!this.#isMark) this.#output.add(pair, weight * entry.count);
      if (other.isPreserved && entryChange !== 0) this.#countMatch(id, entry, otherRow, !isLeft, entryChange);
    }
    return true;
  }

  /** Adds or removes one match of a preserved row, and passes on the change if that is its first or its last. */
  #countMatch(id: string, entry: Entry, row: Row, isLeft: boolean, change: number): void {
    const matches = entry.matches + change;
    (isLeft ? this.#left : this.#right).rows.put(id, { ...entry, matches });
    if (entry.matches > 0 && matches > 0) return;
    this.#output.add(this.#unmatchedRow(row, isLeft), -change * entry.count);
    if (this.#isMark) this.#output.add([...row, true], change * entry.count);
  }

  #unmatchedRow(row: Row, isLeft: boolean): Row {
    if (this.#isMark) return [...row, false];
    return isLeft ? row.concat(this.#right.nulls) : this.#left.nulls.concat(row);
  }
}
