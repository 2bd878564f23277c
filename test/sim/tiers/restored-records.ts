/** Checks the workload's partitions in a restored cluster against what its clients had seen. */
import type { Operation } from '../../jepsen-lite/checker.ts';
import type { KeyedRecords } from '../compacted.ts';
import { Violation } from '../invariants.ts';

/** A partition as a read_committed reader finds it. */
export interface RestoredLog {
  readonly name: string;
  readonly startOffset: number;
  readonly endOffset: number;
  /** The ids of its records, by offset and in that order. */
  readonly records: ReadonlyMap<number, string>;
  /** The partition had reached this offset before the backup began. 0 if the restore names it as stale. */
  readonly dueOffset: number;
}

/** The log must be a prefix of the partition with this number. `keyed` is set if it is compacted. @throws Violation */
export function checkPrefix(log: RestoredLog, number: number, history: readonly Operation[], keyed: KeyedRecords | undefined): void {
  const { name, startOffset, endOffset, records } = log;
  const { known, unknown } = seenIn(history, number);
  for (const [offset, id] of records) {
    if (!known.has(offset) && unknown.delete(id)) known.set(offset, id);
    if (known.get(offset) !== id) throw new Violation(`${name}@${offset} is restored as ${id}, but was ${known.get(offset)}`);
  }
  const prefix = [...known].filter(([offset]) => offset >= startOffset && offset < endOffset).sort(([a], [b]) => a - b);
  const due = keyed === undefined ? prefix : lastValues(prefix, log, keyed);
  for (const [offset, id] of due) if (!records.has(offset)) throw new Violation(`${name}@${offset} is restored without ${id}`);
}

/** Returns the ids by offset, and those that may be at any other offset. */
function seenIn(history: readonly Operation[], number: number) {
  const known = new Map<number, string>();
  const unknown = new Set<string>();
  for (const operation of history) {
    if (operation.type === 'poll' && operation.partition === number)
      for (const { offset, value } of operation.records) known.set(offset, value);
    if (operation.type !== 'send' || operation.partition !== number || operation.outcome === 'fail') continue;
    if (operation.outcome === 'ok' && operation.offset >= 0) known.set(operation.offset, operation.value);
    else unknown.add(operation.value);
  }
  for (const id of known.values()) unknown.delete(id);
  return { known, unknown };
}

/** The last record of each key. That of a deleted key may be gone, but only with all the older ones. */
function lastValues(prefix: readonly [number, string][], { records }: RestoredLog, keyed: KeyedRecords): [number, string][] {
  const last = new Map(prefix.map((record) => [keyed.sentAs(record[1]).key, record]));
  const restoredKeys = new Set([...records.values()].map((id) => keyed.sentAs(id).key));
  return [...last.values()].filter(([, id]) => {
    const { partition, key, tombstone } = keyed.sentAs(id);
    return restoredKeys.has(key) || !(tombstone || keyed.mayBeDeleted(partition, key));
  });
}
