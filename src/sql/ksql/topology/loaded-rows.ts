/**
 * Lookups with ksqlDB's rules in a table whose existing records are loaded before a stream's backlog (see `SourceStep.loaded`).
 *
 * A record finds the version of a row that was valid at its time, as it would have done live. If the row is younger than the record, it
 * finds the row as it was when the query began. So the loaded versions are kept until the stream has passed them: the section `v` has the
 * time of each row's current version, the sorted map `h` of a row has its earlier versions by their times, and the queue `passed` says when
 * to delete them.
 */
import type { RecordHeader } from '../../../client/index.ts';
import type { TableFlow } from '../../../streams/dsl/graph.ts';
import { rowOf } from '../../../streams/operators/table.ts';
import { timeText } from '../../../streams/state/keys.ts';
import type { Counter, Section } from '../../../streams/state/store.ts';
import { type DueEntry, TimeQueue } from '../../../streams/state/time-queue.ts';
import { Trees } from '../../../streams/state/trees.ts';
import { type Codec, structuredValues } from '../../../streams/state/values.ts';
import type { Item } from '../../../streams/topology/item.ts';
import type { Operator, RowReader, SourceRecord, Step as TaskStep } from '../../../streams/topology/node.ts';
import type { LoadedRecords } from '../plan/steps.ts';

const LOADED = '__loaded';
/** Marks a loaded record on its way through repartition topics. No result has it, because a lookup passes on only the stream's headers. */
export const LOADED_HEADERS: readonly RecordHeader[] = [{ key: LOADED, value: null }];

export function isLoaded({ endOffsets, untilMs = -1 }: LoadedRecords, record: SourceRecord, partition: number): boolean {
  return record.offset < (endOffsets[record.partition ?? partition] ?? 0) || record.timestamp <= untilMs;
}

/** Returns the table to look rows up in. It passes no changes on. */
export function withLoadedVersions({ graph, keys, node: parent }: TableFlow, name: string): TableFlow {
  const create = (step: TaskStep) => new LoadedVersions(step, step.readerOf(parent));
  const node = graph.add({ kind: 'versions', name, parents: [parent], layout: 'versions of loaded rows', usesOld: true, create });
  // It counts as a versioned table, so that a lookup passes its time on and keeps no further versions.
  return { graph, keys, node, historyMs: 0 };
}

class LoadedVersions implements Operator {
  readonly #step: TaskStep;
  readonly #readCurrent: RowReader;
  readonly #currentSince: Section<number>;
  readonly #earlier: Trees;
  readonly #passed: TimeQueue;
  /** The latest time at which a row was looked up. As with a table that is read in the order of time, lookups never go back. */
  readonly #streamTime: Counter;

  constructor(step: TaskStep, readCurrent: RowReader) {
    this.#step = step;
    this.#readCurrent = readCurrent;
    this.#currentSince = step.store.section('v', structuredValues as Codec<number>);
    this.#earlier = new Trees(step.store, 'h');
    this.#passed = new TimeQueue(step.store, 'passed');
    this.#streamTime = step.store.counter('time', -1);
  }

  process({ id, old, timestamp, headers }: Item): void {
    if (id === undefined) return;
    const since = this.#currentSince.get(id);
    if (headers[0]?.key !== LOADED) {
      // A later change comes in the order of time, so it holds for every lookup from now on.
      if (since !== undefined) this.#currentSince.set(id, undefined);
      return;
    }
    if (timestamp <= Math.max(since ?? -1, this.#streamTime.value)) return;
    const from = since ?? (old === null ? undefined : 0);
    if (from !== undefined) {
      const text = structuredValues.encode(old);
      this.#step.guard.checkEntry(id, text);
      this.#earlier.set(id, timeText(from), text);
    }
    this.#currentSince.set(id, timestamp);
    this.#passed.set(timestamp, id);
  }

  readonly read: RowReader = (id, key, asOf = -1) => {
    const time = Math.max(asOf, this.#streamTime.value);
    this.#streamTime.value = time;
    if (time >= this.#passed.earliest) this.#step.drain();
    const isEarlier = this.#passed.earliest < Number.POSITIVE_INFINITY && time < (this.#currentSince.get(id) ?? 0);
    const version = isEarlier ? this.#earlier.floor(id, timeText(time)) : undefined;
    if (version === undefined) return this.#readCurrent(id, key);
    const value = structuredValues.decode(version[1]);
    return value === null ? undefined : rowOf(value, time);
  };

  drain(limit: number): boolean {
    return this.#passed.drain(this.#streamTime.value, limit, this.#forget);
  }

  /** Deletes the versions of a row that were replaced by this time. */
  readonly #forget = ({ time, tag: id }: DueEntry): void => {
    for (const [from] of this.#earlier.range(id, { from: '', to: timeText(time) })) this.#earlier.delete(id, from);
    if (this.#currentSince.get(id) === time) this.#currentSince.set(id, undefined);
  };
}
