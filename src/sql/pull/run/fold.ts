/**
 * Computes a table's rows from its topic. Within a partition, a key's last record wins. Producers may serialize or partition one key
 * differently, so between partitions the latest timestamp wins.
 */
import { copyOf, isSameBytes } from '../../../base/bytes.ts';
import { KEYLESS_RECORD } from '../../../streams/task/losses.ts';
import type { SourceRecord } from '../../../streams/topology/node.ts';
import { columnsIn, firstColumnOf } from '../../catalog/source.ts';
import type { RowError } from '../../errors.ts';
import type { Key } from '../../execution/keys.ts';
import type { Identity } from '../../expressions/compare.ts';
import { columnsOf } from '../../expressions/walk.ts';
import type { ScanStep } from '../../relational/steps.ts';
import type { Row, Value } from '../../types.ts';
import type { PartitionRecords } from '../data.ts';
import { keyTypesOf, keyValuesOf, tupleIdentityOf } from '../identities.ts';
import { costOf, type Execution, type Operator, type Work } from './execution.ts';
import type { RecordReader } from './records.ts';
import { ENTRY_BYTES, OBJECT_BYTES, sizeOf } from './sizes.ts';

/** A partition and the key bytes under which a key has a value there. DELETE writes a tombstone to each. See `ScanStep.isLocating`. */
export type KeyLocation = [partition: number, key: Uint8Array];

/** The last record of a key in one partition. */
interface KeyVersion {
  readonly partition: number;
  timestamp: number;
  /** The record's row. Null for a tombstone, and undefined for a row that fails the scan's conditions and so is not kept. */
  row: Row | null | undefined;
  /** Set if the record could not be read. It fails the query unless a later record replaces it. */
  failure: RowError | undefined;
  /** For DELETE: each serialized form of the key whose last record is not a tombstone. */
  spellings: readonly Uint8Array[];
  bytes: number;
  /** The same key's version in another partition. The versions of a key form a linked list. */
  readonly next: KeyVersion | undefined;
}

const VERSION_BYTES = 2 * OBJECT_BYTES;
const NONE: readonly Uint8Array[] = [];

/**
 * Folds a topic's records into the latest row of each key. `take` keeps at most one version per key and partition, and returns no rows,
 * because a later record may replace any of them. `finish` returns each key's winning row if it meets the conditions.
 */
export class TableFold implements Operator<PartitionRecords> {
  readonly cost: number;
  readonly #step: ScanStep;
  readonly #records: RecordReader;
  readonly #run: Execution;
  readonly #advice: string;
  readonly #versions = new Map<Identity, KeyVersion>();
  readonly #valuesOf: (key: Key) => Row;
  /** The index in the row at which the key begins. The bounds of a window count as the first columns of the key. */
  readonly #keyPlace: number;
  readonly #identity: (values: Row) => Identity;
  readonly #canKeyMatch: (row: Row) => boolean;
  readonly #canMatch: (row: Row) => boolean;

  constructor(step: ScanStep, records: RecordReader, run: Execution) {
    const { source, conditions } = step;
    const types = keyTypesOf(source);
    this.cost = costOf(conditions);
    this.#step = step;
    this.#records = records;
    this.#run = run;
    const other = step.isLocating ? 'delete one range of keys at a time' : 'keep the table with CREATE SOURCE TABLE';
    this.#advice = `To read ${source.name} from its topic, the query holds its keys. Name some keys in WHERE, or ${other}.`;
    this.#valuesOf = keyValuesOf(source);
    this.#keyPlace = firstColumnOf(source) + columnsIn(source, 'key').length - types.length;
    this.#identity = tupleIdentityOf(types);
    const isInKey = (place: number) => place >= this.#keyPlace && place < this.#keyPlace + types.length;
    this.#canKeyMatch = this.#compileLenientTest(conditions.filter((condition) => [...columnsOf(condition)].every(isInKey)));
    this.#canMatch = this.#compileLenientTest(conditions);
  }

  *take({ partition, records }: PartitionRecords): Work {
    const keyRow: Row = new Array(this.#step.width).fill(null);
    for (const record of records) {
      const decoded = this.#records.decode(record, partition);
      if (decoded?.key === null) this.#records.reportUnreadable(record, partition, KEYLESS_RECORD);
      else if (decoded !== undefined) {
        const { key, row, misfit } = decoded;
        const failure = this.#records.defersFailures ? misfit : undefined;
        const values = this.#valuesOf(key);
        for (let at = 0; at < values.length; at++) keyRow[this.#keyPlace + at] = values[at] as Value;
        if (this.#canKeyMatch(keyRow)) this.#put(this.#identity(values), row, failure, record, partition);
      }
      yield;
    }
  }

  *finish(): Work {
    const test = this.#run.testOf(this.#step.conditions);
    for (const first of this.#versions.values()) {
      let latest = first;
      for (let other = first.next; other !== undefined; other = other.next) if (isLater(other, latest)) latest = other;
      const { row, failure } = latest;
      if (failure !== undefined) this.#run.runtime.report(failure);
      if (!row || !test(row)) yield;
      else yield this.#step.isLocating ? [...row, locationsOf(first)] : row;
    }
  }

  /**
   * Compiles a test that also passes a row on which a condition fails with an error. The error must be reported only if no later record
   * replaces that row, so `finish` tests the row again.
   */
  #compileLenientTest(conditions: ScanStep['conditions']): (row: Row) => boolean {
    let hasFailed = false;
    const report = () => {
      hasFailed = true;
    };
    const test = this.#run.testOf(conditions, { ...this.#run.runtime, report });
    return (row) => {
      hasFailed = false;
      return test(row) || hasFailed;
    };
  }

  #put(identity: Identity, row: Row | null, failure: RowError | undefined, record: SourceRecord, partition: number): void {
    const first = this.#versions.get(identity);
    let version = first;
    while (version !== undefined && version.partition !== partition) version = version.next;
    const kept = row === null || this.#canMatch(row) ? row : undefined;
    const oldBytes = version?.bytes ?? 0;
    // With a single partition, a key whose row is deleted or fails the conditions can be forgotten. With several partitions, its entry must
    // stay, to override older rows of the same key in other partitions.
    if (!kept && failure === undefined && this.#step.partitions === 1 && !this.#step.isLocating) {
      this.#versions.delete(identity);
      this.#run.hold(-oldBytes, this.#advice);
      return;
    }
    if (version === undefined) {
      version = { partition, timestamp: 0, row: null, failure: undefined, spellings: NONE, bytes: 0, next: first };
      this.#versions.set(identity, version);
    }
    version.timestamp = record.timestamp;
    version.row = kept;
    version.failure = failure;
    version.bytes = ENTRY_BYTES + VERSION_BYTES + sizeOf(identity) + sizeOf(kept) + sizeOf(failure?.message);
    if (this.#step.isLocating) {
      const key = record.key as Uint8Array;
      const others = version.spellings.filter((spelling) => !isSameBytes(spelling, key));
      version.spellings = record.value === null ? others : [...others, copyOf(key)];
      version.bytes += sizeOf(version.spellings);
      this.#run.spend(others.length);
    }
    this.#run.hold(version.bytes - oldBytes, this.#advice);
  }
}

/**
 * Whether `one` wins over `other`. With equal timestamps a row wins over a tombstone: DELETE writes tombstones to all partitions that have
 * the key, so a remaining row was written after it.
 */
function isLater(one: KeyVersion, other: KeyVersion): boolean {
  return (one.timestamp - other.timestamp || Number(one.row !== null) - Number(other.row !== null) || one.partition - other.partition) > 0;
}

function locationsOf(first: KeyVersion): KeyLocation[] {
  const locations: KeyLocation[] = [];
  for (let version: KeyVersion | undefined = first; version !== undefined; version = version.next)
    for (const key of version.spellings) locations.push([version.partition, key]);
  return locations;
}
