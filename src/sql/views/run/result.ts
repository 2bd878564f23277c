/**
 * The last step of a view. It stores the view's rows, and writes their changes to the view's topic, once for each commit.
 *
 * A view that is built to replace another must not write yet. It queues the ids of its rows and the topic's strays instead, and works
 * through that queue after the switch. The section `t` has the rows, `x` the queued strays, and the queue `backlog` names both.
 *
 * Tombstones are written before rows. An update may change a row's key, and a reader that identifies rows by fewer columns would otherwise
 * delete the row that it has just updated.
 */
import { partitionForKey, type RecordHeader } from '../../../client/index.ts';
import { ROWS } from '../../../streams/operators/table.ts';
import { bytesOf, utf8Of } from '../../../streams/state/binary.ts';
import type { Section } from '../../../streams/state/store.ts';
import { type DueEntry, TimeQueue } from '../../../streams/state/time-queue.ts';
import { type Codec, structuredValues } from '../../../streams/state/values.ts';
import type { JsonNulls } from '../../formats/json-nulls.ts';
import type { Writer } from '../../formats/layout.ts';
import type { Row } from '../../types.ts';
import type { Group } from './aggregate.ts';
import { digestOf, type KeyedChange } from './changes.ts';
import { fits } from './exchange.ts';
import { type OperatorContext, unknownRowError, type ViewOperator } from './operator.ts';
import type { RecordKeys } from './record-keys.ts';
import { copiesOf, type ResultRows } from './result-rows.ts';
import type { Stray } from './strays.ts';

/** The view's topic, and how its rows are written and stored. */
export interface ViewTopic {
  readonly name: string;
  readonly keys: RecordKeys;
  readonly codec: Codec<ResultRows>;
  readonly writeValue: Writer;
  readonly headers: readonly RecordHeader[];
  readonly jsonNulls: JsonNulls | undefined;
  /** False while the view is being built to replace another. Once it is true, it stays true. */
  isLive(): boolean;
}

/** The index of the parent that passes on strays. The other parent passes on the changes of the view's rows. */
export const STRAYS_INPUT = 1;
/** The times under which the backlog queues its two kinds of entries. Strays come first, because they may be old keys. */
const STRAY = 0;
const ROW = 1;
/** The most copies of one row that are written at a time. */
const COPIES_PER_SLICE = 1_000;

/** An id that has changed since the last flush, with the row that it had then. */
interface ChangedRows {
  readonly rows: ResultRows;
  readonly oldText: string | undefined;
  readonly oldCopies: number;
  /** The id's current row, if it is known without decoding its text. */
  row: Row | undefined;
}

export class Result implements ViewOperator<readonly KeyedChange[]> {
  readonly #context: OperatorContext;
  readonly #topic: ViewTopic;
  readonly #rows: Section<ResultRows>;
  readonly #strays: Section<Stray>;
  readonly #backlog: TimeQueue;
  readonly #changed = new Map<string, ChangedRows>();

  constructor(context: OperatorContext, topic: ViewTopic) {
    this.#context = context;
    this.#topic = topic;
    this.#rows = context.store.section(ROWS, topic.codec);
    this.#strays = context.store.section('x', structuredValues as Codec<Stray>);
    this.#backlog = new TimeQueue(context.store, 'backlog');
  }

  process(changes: readonly KeyedChange[], input: number): void {
    for (const change of changes) {
      if (input === STRAYS_INPUT) this.#queueStray(structuredValues.decode(change.text) as Stray);
      else this.#apply(change);
    }
    if (input === STRAYS_INPUT && this.#topic.isLive()) this.#context.step.wake();
  }

  /** Returns the group that is stored with an id's row. */
  groupOf(id: string): Group | undefined {
    return this.#rows.get(id)?.group;
  }

  /** Sets the group state kept with a row, or removes it. {@link replaceRow} or {@link keepRow} must follow before the commit. */
  setGroup(id: string, group: Group | undefined): void {
    const rows = this.#rows.get(id) ?? emptyRows();
    rows.group = group;
    this.#rows.set(id, rows);
  }

  /** Makes this the only row of an id. Undefined deletes the id's row. */
  replaceRow(id: string, row: Row | undefined): void {
    const changed = this.#changed.get(id) ?? this.#beginChange(id);
    const text = row && structuredValues.encode(row);
    const isKept = text !== undefined && fits(text, this.#context);
    changed.rows.versions = isKept ? [{ text, count: 1 }] : [];
    changed.row = isKept ? row : undefined;
  }

  /** Keeps an id's row although its group has changed. */
  keepRow(id: string): void {
    const rows = this.#rows.get(id) as ResultRows;
    // An entry without a record key may be stored as its group alone, from which the row would be computed again.
    if (rows.publishedCopies > 0) rows.recordKey ||= this.#topic.keys.keyOf(id, decodeRow(rows, undefined), 1);
  }

  flush(): void {
    if (this.#changed.size === 0) return;
    const { isUnique } = this.#topic.keys;
    const mayPublish = this.#topic.isLive() && this.#backlog.earliest > STRAY;
    for (const [id, changed] of this.#changed) {
      if (copiesOf(changed.rows, isUnique) >= changed.oldCopies) continue;
      this.#endChange(id, changed, mayPublish);
      this.#changed.delete(id);
    }
    for (const [id, changed] of this.#changed) this.#endChange(id, changed, mayPublish);
    this.#changed.clear();
  }

  /** Works through a slice of the backlog. It returns false even if more is left, so that the task takes records between the slices. */
  drain(limit: number): boolean {
    if (this.wakeAtMs() > ROW) return false;
    this.flush();
    this.#backlog.drain(ROW, limit, this.#handleBacklog);
    return false;
  }

  wakeAtMs(): number {
    return this.#backlog.earliest <= ROW && this.#topic.isLive() ? 0 : Number.POSITIVE_INFINITY;
  }

  #apply({ id, text, weight }: KeyedChange): void {
    const { versions } = (this.#changed.get(id) ?? this.#beginChange(id)).rows;
    const at = versions.findIndex((version) => version.text === text);
    const count = (versions[at]?.count ?? 0) + weight;
    if (count < 0) throw unknownRowError();
    if (at < 0) versions.push({ text, count });
    else if (count === 0) versions.splice(at, 1);
    else versions[at] = { text, count };
  }

  #beginChange(id: string): ChangedRows {
    const rows = this.#rows.get(id) ?? emptyRows();
    const changed = { rows, oldText: rows.versions.at(-1)?.text, oldCopies: copiesOf(rows, this.#topic.keys.isUnique), row: undefined };
    this.#changed.set(id, changed);
    // The entry stays in memory until the commit, so it can be changed in place from now on.
    this.#rows.set(id, rows);
    return changed;
  }

  #endChange(id: string, { rows, oldText, oldCopies, row }: ChangedRows, mayPublish: boolean): void {
    const hasChanged = rows.versions.at(-1)?.text !== oldText || copiesOf(rows, this.#topic.keys.isUnique) !== oldCopies;
    if (hasChanged) rows.timestamp = this.#context.nowMs;
    if (hasChanged && mayPublish) this.#publish(id, rows, row ?? decodeRow(rows, oldText));
    else if (hasChanged) this.#queueChange(id, rows, oldText);
    this.#removeIfGone(id, rows);
  }

  #removeIfGone(id: string, { versions, publishedCopies, group }: ResultRows): void {
    if (versions.length === 0 && publishedCopies === 0 && group === undefined) this.#rows.set(id, undefined);
  }

  /** Queues a changed row for later publishing. Saves its record key first, because a deleted row no longer has the values for one. */
  #queueChange(id: string, rows: ResultRows, oldText: string | undefined): void {
    const { keys } = this.#topic;
    if (keys.isUnique && rows.publishedCopies > 0) rows.recordKey ||= keys.keyOf(id, structuredValues.decode(oldText as string) as Row, 1);
    this.#queueRows(id, rows);
  }

  #queueRows(id: string, rows: ResultRows): void {
    if (!rows.isQueued) this.#backlog.push(ROW, id);
    rows.isQueued = true;
  }

  /** Queues a stray, or replaces the queued stray with the same key, so that an old key with a long history is corrected once. */
  #queueStray(stray: Stray): void {
    const [partition, key] = stray;
    const name = digestOf(JSON.stringify([partition, key]), this.#context.runtime.host);
    if (this.#strays.get(name) === undefined) this.#backlog.push(STRAY, name);
    this.#strays.set(name, stray);
  }

  readonly #handleBacklog = ({ time, value: name }: DueEntry): void => {
    if (time === ROW) return void this.#publishIfQueued(name);
    this.#correct(this.#strays.get(name) as Stray);
    this.#strays.set(name, undefined);
  };

  /** Returns true if the id was queued, and its rows have now been published. */
  #publishIfQueued(id: string): boolean {
    const rows = this.#rows.get(id);
    if (!rows?.isQueued) return false;
    rows.isQueued = false;
    this.#rows.set(id, rows);
    this.#publish(id, rows, decodeRow(rows, undefined));
    this.#removeIfGone(id, rows);
    return true;
  }

  /** Brings the topic's records of one id up to date. */
  #publish(id: string, rows: ResultRows, row: Row): void {
    const { keys } = this.#topic;
    const copies = copiesOf(rows, keys.isUnique);
    if (keys.isUnique) {
      if (copies === 0 && rows.publishedCopies === 0) return;
      const key = rows.recordKey || keys.keyOf(id, row, 1);
      if (rows.group === undefined) rows.recordKey = key;
      this.#write(key, copies > 0 ? row : null);
      rows.publishedCopies = copies;
      return;
    }
    for (let written = 0; rows.publishedCopies !== copies && written < COPIES_PER_SLICE; written++) {
      if (rows.publishedCopies < copies) this.#write(keys.keyOf(id, row, ++rows.publishedCopies), row);
      else this.#write(keys.keyOf(id, row, rows.publishedCopies--), null);
    }
    if (rows.publishedCopies !== copies) this.#queueRows(id, rows);
  }

  /** Overwrites a stray with the view's row of that key, or deletes it if the view has none. */
  #correct([partition, key, isTombstone]: Stray): void {
    const { keys } = this.#topic;
    const { id = '', copy = 1 } = keys.parse(key) ?? {};
    const rows = this.#rows.get(id);
    const row = rows !== undefined && copy <= copiesOf(rows, keys.isUnique) ? decodeRow(rows, undefined) : undefined;
    const ownKey = row && (rows?.recordKey || keys.keyOf(id, row, copy));
    const isOwnKey = ownKey !== undefined && utf8Of(ownKey) === key;
    // A key lies in another partition if the topic has gained partitions since. The view's row would not overwrite it there.
    const isInOwnPartition = partition === this.#partitionOf(bytesOf(key));
    const deleteStray = () => void (isTombstone || this.#send(bytesOf(key), null, partition));
    if (!isOwnKey || !isInOwnPartition) deleteStray();
    if (!isOwnKey) return;
    const isJustPublished = this.#publishIfQueued(id);
    // The copies of a row are published in slices, and this one may be gone before its turn comes.
    if (copy > (this.#rows.get(id)?.publishedCopies ?? 0)) deleteStray();
    else if (!isJustPublished) this.#write(ownKey, row as Row);
  }

  /** Writes a row, or a tombstone for null. A row that the topic cannot take is reported and deleted, so that no old version stays. */
  #write(key: string, row: Row | null): void {
    const keyBytes = bytesOf(utf8Of(key));
    const partition = this.#partitionOf(keyBytes);
    this.#context.beginRow(1);
    try {
      this.#send(keyBytes, row, partition);
    } catch (error) {
      this.#context.report(error);
      if (row !== null) this.#write(key, null);
    }
  }

  #partitionOf(key: Uint8Array): number {
    return partitionForKey(key, this.#context.step.partitionsOf(this.#topic.name));
  }

  #send(key: Uint8Array, row: Row | null, partition: number): void {
    const { name: topic, headers: constant, jsonNulls, writeValue } = this.#topic;
    const value = row && writeValue(row);
    const headers = (row && jsonNulls?.headersOf(row, constant)) ?? constant;
    this.#context.step.send({ topic, key, value, timestamp: this.#context.nowMs, headers, partition });
  }
}

function emptyRows(): ResultRows {
  return { versions: [], timestamp: 0, publishedCopies: 0, recordKey: '', isQueued: false, group: undefined };
}

/** Returns the current row of an id. If it has none, that is the row `oldText` that the topic has, or else an empty row. */
function decodeRow({ versions }: ResultRows, oldText: string | undefined): Row {
  const text = versions.at(-1)?.text ?? oldText;
  return text === undefined ? [] : (structuredValues.decode(text) as Row);
}
