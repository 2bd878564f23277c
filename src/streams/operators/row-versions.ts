/**
 * The earlier versions of a table's rows, so that a record that comes out of order joins the row of its own time.
 *
 * They lie in the table's own store. The sorted map `h` of a key has each replaced row under the time at which it was replaced, and a row
 * is valid from its own timestamp until then. An empty entry marks the time up to which the key's versions have been forgotten. The queue
 * `replaced` has the time and the key of each replacement, under the wall-clock time at which it was processed.
 */
import { AFTER_ALL } from '../state/disk.ts';
import { TIME_CHARS, timeAt, timeText } from '../state/keys.ts';
import type { Counter, Section } from '../state/store.ts';
import { type DueEntry, TimeQueue } from '../state/time-queue.ts';
import { Trees } from '../state/trees.ts';
import type { Codec } from '../state/values.ts';
import { LATE } from '../topology/item.ts';
import type { Row, Step } from '../topology/node.ts';

const FORGOTTEN = '';
/** Stands before the first version of a row that was read ahead. The row does not exist for lookups until they have reached its time. */
const NOT_YET = '-';
/** While the stream is quiet, its time forgets no version. A version is then forgotten after this long by the clock. */
const MAX_AGE_MS = 7 * 86_400_000;

/** Keeps each replaced row until the lookups are `historyMs` past it, or until it must be erased. */
export class RowVersions {
  readonly #step: Step;
  readonly #rows: Section<Row>;
  readonly #codec: Codec<Row>;
  readonly #historyMs: number;
  readonly #versions: Trees;
  readonly #replaced: TimeQueue;
  /** The latest time at which a row was looked up. The table's own times do not count, because it may be loaded ahead of the stream. */
  readonly #lookupTime: Counter;
  /** The time of the latest delete that has left the history. Before it, an absent row may have existed. */
  readonly #forgottenDelete: Counter;
  /** The first entry of `#replaced`. */
  #oldest: DueEntry | undefined;

  /** `rows` has the table's current rows, and `codec` is theirs. */
  constructor(step: Step, rows: Section<Row>, codec: Codec<Row>, historyMs: number) {
    const { store } = step;
    this.#step = step;
    this.#rows = rows;
    this.#codec = codec;
    this.#historyMs = historyMs;
    this.#versions = new Trees(store, 'h');
    this.#replaced = new TimeQueue(store, 'replaced');
    this.#lookupTime = store.counter('lookup-time', -1);
    this.#forgottenDelete = store.counter('forgotten-delete', -1);
    this.#oldest = this.#replaced.first();
  }

  /** The wall-clock time at which the oldest version is forgotten at the latest. */
  get wakeAtMs(): number {
    const maxAgeMs = Math.min(this.#step.erasureMs, Math.max(MAX_AGE_MS, this.#historyMs));
    return (this.#oldest?.time ?? Number.POSITIVE_INFINITY) + maxAgeMs;
  }

  /** Notes a write of a key. Call it before the key's present row, `row`, changes. */
  replace(id: string, row: Row | undefined, timestamp: number): void {
    // A write with a time far in the future takes effect at once.
    const time = this.#step.isFarAhead(timestamp) ? this.#lookupTime.value : timestamp;
    const isInOrder = row !== undefined && row.timestamp <= time;
    const superseded = isInOrder ? undefined : this.#takeVersionsAfter(id, time);
    let version = row !== undefined && row.timestamp < time ? this.#encode(id, row) : superseded;
    if (row === undefined && this.#step.origin?.isAhead) version ??= NOT_YET;
    if (row === undefined && version === undefined) return;
    if (version !== undefined) this.#versions.set(id, timeText(time), version);
    this.#replaced.push(Math.floor(this.#step.environment.wallMs()), timeText(time) + id);
    this.#oldest ??= this.#replaced.first();
  }

  /**
   * Returns the row that was valid at a time. If that is before the key's first version, it returns the current row, so that old records
   * join a table that was loaded after them.
   * @throws {@link LATE} if that version has been forgotten
   */
  rowAt(id: string, time: number): Row | undefined {
    this.#advance(time);
    const row = this.#rows.get(id);
    if (row !== undefined && (row.timestamp <= time || this.#step.isFarAhead(row.timestamp))) return row;
    const [next] = this.#versions.range(id, { from: timeText(time + 1), to: AFTER_ALL }, 1);
    if (next?.[1] === FORGOTTEN) throw LATE;
    if (next?.[1] === NOT_YET && timeAt(next[0], 0) > this.#lookupTime.value) return undefined;
    const version = next === undefined || next[1] === NOT_YET ? undefined : this.#codec.decode(next[1]);
    if (version !== undefined && version.timestamp <= time) return version;
    const wasDeleted = this.#versions.floor(id, timeText(time)) !== undefined;
    if (wasDeleted) return undefined;
    if (row === undefined && time < this.#forgottenDelete.value) throw LATE;
    return row;
  }

  /** Forgets up to `limit` versions that are due. Returns true if there may be more. */
  drain(limit: number): boolean {
    for (let count = 0; count < limit; count++) {
      const oldest = this.#oldest;
      if (oldest === undefined) return false;
      if (!this.#isPassed(oldest) && this.#step.environment.wallMs() < this.wakeAtMs) return false;
      this.#replaced.delete(oldest.time, oldest.tag);
      this.#oldest = this.#replaced.first();
      this.#forget(oldest);
    }
    return true;
  }

  #advance(time: number): void {
    if (time <= this.#lookupTime.value || this.#step.isFarAhead(time)) return;
    this.#lookupTime.value = time;
    if (this.#oldest !== undefined && this.#isPassed(this.#oldest)) this.#step.drain();
  }

  #isPassed({ value }: DueEntry): boolean {
    return timeAt(value, 0) + this.#historyMs < this.#lookupTime.value;
  }

  #encode(id: string, row: Row): string {
    const text = this.#codec.encode(row);
    try {
      this.#step.guard.checkEntry(id, text);
      return text;
    } catch {
      // A row of nearly the largest size has no room in a page. Refusing the write would keep that row for ever.
      return FORGOTTEN;
    }
  }

  /** Deletes the versions that a write with an earlier time overrides. Returns the one of them that was valid just before `time`. */
  #takeVersionsAfter(id: string, time: number): string | undefined {
    const later = this.#versions.range(id, { from: timeText(time + 1), to: AFTER_ALL });
    for (const [until] of later) this.#versions.delete(id, until);
    const first = later[0]?.[1];
    if (first === undefined || first === FORGOTTEN || first === NOT_YET) return first;
    return this.#codec.decode(first).timestamp < time ? first : undefined;
  }

  /** Deletes a key's versions up to this replacement. Nothing stays of a key whose row is deleted. */
  #forget(replacement: DueEntry): void {
    const until = replacement.value.slice(0, TIME_CHARS);
    const id = replacement.value.slice(TIME_CHARS);
    const forgotten = this.#versions.range(id, { from: '', to: until + AFTER_ALL });
    for (const [at] of forgotten) this.#versions.delete(id, at);
    const last = forgotten.findLast(([, version]) => version !== NOT_YET);
    if (last === undefined) return;
    const isKnown = this.#rows.get(id) !== undefined || this.#versions.floor(id, AFTER_ALL) !== undefined;
    if (isKnown) this.#versions.set(id, last[0], FORGOTTEN);
    else if (this.#isPassed(replacement)) this.#forgottenDelete.value = Math.max(this.#forgottenDelete.value, timeAt(until, 0));
  }
}
