/** Tracks how far one table has been written for each of the task's topic partitions. This makes the sink exactly once. */

import { hash } from 'node:crypto';
import { ConnectorError, DataError, type Held, OutageError, type SinkContext, type SinkPartition, type SinkRecord } from 'flotilla/connect';
import { assert } from '../../common/assert.ts';
import { someRecord } from '../../common/earlier-records.ts';
import { formatNames } from '../../common/names.ts';
import type { Config } from '../settings.ts';
import {
  describeOffsetsRemoval,
  offsetKeyOf,
  otherOffsetsProperties,
  type PartitionOffsets,
  readOffsets,
  type TableOffsets,
  writeOffsets,
} from '../table/offsets.ts';
import type { Table } from '../table/table.ts';

/** Bounds the second check for a rollback. A table to which few records are routed would otherwise cost its topic at each start. */
const MAX_SEARCHED_RECORDS = 100_000;

/** One table's progress in one topic partition, while that partition is assigned to the task. */
export interface SourceProgress extends SinkPartition {
  /** Identifies this assignment of the partition in pending rows and changes. A partition that is assigned again gets a new number. */
  readonly number: number;
  readonly topicId: string;
  /** The table's offsets when the task first saw the partition, or after the task's last commit. A commit fails if they have changed. */
  stored: PartitionOffsets | undefined;
  /** The timestamp of the partition's last TRUNCATE. */
  truncatedAt: number | undefined;
  /** See `StoredPosition.snapshotFrom`. */
  snapshotFrom: number | undefined;
  /** The topic of the partition's last record, after the sink's transforms. */
  routedAs: string | undefined;
  /** The range of records that were accepted and are not committed yet. `checksum` is that of the last one. */
  taken: { readonly first: number; last: number; checksum: number; count: number; earliestMs: number } | undefined;
}

const keyOf = ({ topic, partition }: SinkPartition) => `${topic}-${partition}`;
const ONE_PARTITION =
  'Partitions have no order, so give the topic one partition, or skip the event and take a new snapshot into a new table.';

/**
 * Compares the records of a task with the offsets that are stored in one table. Records up to the stored offset are skipped. Later ones are
 * noted with {@link take}, and {@link prepareCommit} turns them into the table's next offsets.
 *
 * A commit is allowed only while the table still has the offsets that those records continue from. That fences a task whose partition
 * another task has written meanwhile.
 */
export class TableProgress {
  readonly #context: SinkContext<Config>;
  readonly #table: Table;
  readonly #conversion: string;
  readonly #sources = new Map<string, SourceProgress>();
  /** The last accepted record of each topic partition in the current `write` call. */
  readonly #lastRecords = new Map<SourceProgress, SinkRecord>();
  #offsets: TableOffsets;
  #last: SourceProgress | undefined;
  #nextNumber = 0;
  /** The TRUNCATE that emptied the table, if any. {@link checkOrder} compares the records of other partitions with it. */
  #truncate: Pick<PartitionOffsets, 'topic' | 'partition' | 'truncatedAt'> | undefined;
  /** The topic partition whose TRUNCATE is not committed yet. */
  #truncating: SourceProgress | undefined;
  /**
   * True if a record's key has differed from the id of its row. Undefined until the task has compared one.
   */
  #hasForeignKeys: boolean | undefined;
  #hasEvents = false;

  constructor(context: SinkContext<Config>, table: Table) {
    this.#context = context;
    this.#table = table;
    this.#conversion = hash('sha256', context.conversion).slice(0, 8);
    this.#offsets = this.#loadOffsets();
  }

  get hasUpserts(): boolean {
    return this.#offsets.hasUpserts;
  }

  /** Whether the connector has committed records to the table, and has only appended them. */
  get isLog(): boolean {
    const { partitions, hasUpserts, hasEvents } = this.#offsets;
    return partitions.size > 0 && !hasUpserts && !hasEvents;
  }

  /**
   * True if the records' keys differ from the rows' ids (this has nothing to do with SQL's foreign keys). What this task has observed
   * overrides the flag stored in the table, because the producer may have fixed the keys since.
   */
  get hasForeignKeys(): boolean {
    return this.#hasForeignKeys ?? this.#offsets.hasForeignKeys ?? false;
  }

  /** Whether the connector has applied change events to the table. */
  get hasEvents(): boolean {
    return this.#hasEvents || this.#offsets.hasEvents === true;
  }

  noteEvent(): void {
    this.#hasEvents = true;
  }

  /** The topics whose partitions the task writes to the table, by their names before the transforms. */
  get originTopics(): string[] {
    return Array.from(this.#sources.values(), ({ topic }) => topic);
  }

  /** Records whether an upsert's key equals the id of its row. */
  noteKey(isId: boolean): void {
    this.#hasForeignKeys ||= !isId;
  }

  /** Returns the table's progress in a topic partition, or undefined if the partition is not tracked yet and needs {@link addPartition}. */
  sourceOf(origin: SinkPartition): SourceProgress | undefined {
    if (this.#last?.partition === origin.partition && this.#last.topic === origin.topic) return this.#last;
    const source = this.#sources.get(keyOf(origin));
    if (source !== undefined && source.topicId !== this.#context.topicId(origin))
      throw new OutageError(`${origin.topic} was created again.`);
    this.#last = source;
    return source;
  }

  /**
   * Starts to track a topic partition at its first record for this table. Refresh the table before the call. `firstOffset` is the first
   * offset that the task received from the partition, for any table. `wouldWrite` says whether a record would change the table.
   */
  async addPartition(
    { topic, partition, offset }: SinkRecord['origin'],
    firstOffset: number,
    wouldWrite: (record: SinkRecord) => boolean,
  ): Promise<void> {
    const context = this.#context;
    const table = this.#table;
    const topicId = context.topicId({ topic, partition });
    this.#offsets = this.#loadOffsets();
    const stored = this.#offsets.partitions.get(offsetKeyOf({ topicId, partition }));
    const howToContinue = `To continue from the connector's offsets instead, ${describeOffsetsRemoval(table)}.`;
    if (stored?.rolledBackFrom !== undefined && firstOffset > stored.offset + 1)
      throw new ConnectorError(`${this.#describeRollback([stored])} ${howToContinue}`);
    const missing = stored !== undefined && table.hidesHistory && (await this.#lacksRecords(stored, firstOffset, wouldWrite));
    if (missing) throw new ConnectorError(`${this.#describeRollback([{ ...stored, rolledBackFrom: firstOffset - 1 }])} ${howToContinue}`);
    if (stored !== undefined && offset <= stored.offset) {
      if (await context.isDiscarded(stored, stored.checksum))
        throw new ConnectorError(
          `The table ${table.name} has records that ${keyOf(stored)} has lost in a restore or a recovery, and new records get their ` +
            `offsets. Write to a new table, or roll this one back to before those records. ${howToContinue}`,
        );
      if (this.#offsets.conversion !== this.#conversion)
        context.warn(
          `repeats ${table.name}`,
          `The sink skips records that ${table.name} has already, although the converters or transforms have changed since. To write ` +
            'them as they are now, use a new table, or a connector with another name.',
        );
    }
    const carried = { truncatedAt: stored?.truncatedAt, snapshotFrom: stored?.snapshotFrom, routedAs: stored?.routedAs };
    const source = { topic, partition, topicId, number: this.#nextNumber++, stored, ...carried, taken: undefined };
    this.#sources.set(keyOf(source), source);
  }

  /** @throws DataError if the record is from before another partition's TRUNCATE */
  checkOrder({ origin, timestamp }: SinkRecord): void {
    const truncate = this.#truncate;
    if (truncate === undefined || timestamp > (truncate.truncatedAt as number) || keyOf(origin) === keyOf(truncate)) return;
    throw new DataError(`The record may be older than a TRUNCATE in ${keyOf(truncate)}, which has emptied the table. ${ONE_PARTITION}`);
  }

  /** Records that the source has sent a TRUNCATE. @throws DataError if the table has records of other partitions or connectors */
  truncate(source: SourceProgress, { timestamp }: SinkRecord): void {
    const others = [...this.#offsets.partitions.values(), ...this.#sources.values()].filter((each) => keyOf(each) !== keyOf(source));
    if (others.length > 0) throw new DataError(`The record is a TRUNCATE, and the table has rows from other partitions. ${ONE_PARTITION}`);
    const [property] = otherOffsetsProperties(this.#table);
    if (property !== undefined)
      throw new DataError(
        `The record is a TRUNCATE, and the table has rows from another connector. If they may go too, remove its property ${property}.`,
      );
    source.truncatedAt = timestamp;
    this.#truncate = source;
    this.#truncating = source;
  }

  /** Records that a record was accepted, so that the next commit stores its offset. */
  take(source: SourceProgress, record: SinkRecord): void {
    const { offset } = record.origin;
    source.taken ??= { first: offset, last: offset, checksum: 0, count: 0, earliestMs: record.timestamp };
    source.taken.last = offset;
    source.routedAs = record.topic;
    source.taken.count++;
    source.taken.earliestMs = Math.min(source.taken.earliestMs, record.timestamp);
    this.#lastRecords.set(source, record);
  }

  /** Stores the checksum of each partition's last record. Call it before `write` returns, because the worker forgets the records then. */
  endWrite(): void {
    for (const [{ taken }, record] of this.#lastRecords) if (taken !== undefined) taken.checksum = this.#context.checksum(record);
    this.#lastRecords.clear();
    this.#last = undefined;
  }

  /** Returns, for each partition with uncommitted records, their first offset and their count. */
  held(): Held[] {
    return [...this.#sources.values()].flatMap(({ topic, partition, taken }) =>
      taken === undefined ? [] : { topic, partition, offset: taken.first, records: taken.count },
    );
  }

  /** Stops tracking a partition that was taken away from the task. Returns its source number, or undefined if it was not tracked. */
  release(partition: SinkPartition): number | undefined {
    const source = this.#sources.get(keyOf(partition));
    this.#sources.delete(keyOf(partition));
    this.#last = undefined;
    return source?.number;
  }

  /**
   * Returns the table properties that store the new offsets, for a commit on the table as it was last loaded.
   * @throws OutageError if the table's offsets have changed since the uncommitted records were accepted. The task then restarts, and skips
   * the records that the table already has.
   */
  prepareCommit(hasUpserts: boolean): Record<string, string> {
    const current = readOffsets(this.#table);
    const partitions = new Map(current.partitions);
    for (const source of this.#sources.values()) {
      const { topic, partition, topicId, stored, taken, truncatedAt, snapshotFrom } = source;
      if (taken === undefined) continue;
      const now = partitions.get(offsetKeyOf(source));
      if (now?.offset !== stored?.offset || now?.checksum !== stored?.checksum)
        throw new OutageError(
          `Another task or a rollback has changed what ${this.#table.name} has of ${keyOf(source)}. The task starts again.`,
        );
      if (this.#conflictsWithTruncate(source, taken.earliestMs, current))
        throw new OutageError(`A TRUNCATE of ${this.#table.name} has met the rows of another task. The task starts again.`);
      assert(taken.first > (now?.offset ?? -1), "A commit's records do not come after those that the table has.");
      const routedAs = source.routedAs === topic ? undefined : source.routedAs;
      const position = { offset: taken.last, checksum: taken.checksum, truncatedAt, snapshotFrom, routedAs };
      partitions.set(offsetKeyOf(source), { topic, partition, topicId, ...position });
    }
    const conversion = (current.conversion ?? this.#conversion) === this.#conversion ? this.#conversion : 'several';
    const flags = {
      hasUpserts: hasUpserts || current.hasUpserts,
      hasForeignKeys: (this.#hasForeignKeys ?? current.hasForeignKeys) || undefined,
      hasEvents: this.#hasEvents || current.hasEvents || undefined,
    };
    return writeOffsets(this.#table, { conversion, ...flags, partitions });
  }

  markCommitted(): void {
    for (const source of this.#sources.values()) {
      const { topic, partition, topicId, taken } = source;
      if (taken !== undefined) source.stored = { topic, partition, topicId, offset: taken.last, checksum: taken.checksum };
      source.taken = undefined;
    }
    this.#truncating = undefined;
    this.#offsets = this.#loadOffsets();
  }

  /**
   * Whether {@link truncate} or {@link checkOrder} would refuse one of the source's uncommitted records, given the table's current offsets.
   */
  #conflictsWithTruncate(source: SourceProgress, earliestMs: number, { partitions }: TableOffsets): boolean {
    const isTruncating = source === this.#truncating;
    for (const other of partitions.values())
      if ((isTruncating || (other.truncatedAt !== undefined && earliestMs <= other.truncatedAt)) && keyOf(other) !== keyOf(source))
        return true;
    return isTruncating && otherOffsetsProperties(this.#table).length > 0;
  }

  /**
   * Whether the connector's group has acknowledged a record that the table should have, and lacks. That reveals a rollback in Nessie even
   * if the copy of the offsets is missing or behind. A gap alone proves nothing, because transactions and filters leave gaps too.
   */
  async #lacksRecords(
    { topic, partition, offset }: PartitionOffsets,
    firstOffset: number,
    wouldWrite: (record: SinkRecord) => boolean,
  ): Promise<boolean> {
    const start = offset + 1;
    if (start >= firstOffset) return false;
    const records = this.#context.readAgain({ topic, partition, offset: start }, firstOffset);
    return someRecord(records, wouldWrite, MAX_SEARCHED_RECORDS);
  }

  #loadOffsets(): TableOffsets {
    const offsets = readOffsets(this.#table);
    const all = [...offsets.partitions.values()];
    this.#truncate ??= all.findLast(({ truncatedAt }) => truncatedAt !== undefined);
    const rolledBack = all.filter(({ rolledBackFrom }) => rolledBackFrom !== undefined);
    this.#context.warn(`rollback ${this.#table.name}`, rolledBack.length === 0 ? undefined : this.#describeRollback(rolledBack));
    return offsets;
  }

  #describeRollback(partitions: readonly PartitionOffsets[]): string {
    const ranges = partitions.map((each) => `${keyOf(each)} from offset ${each.offset + 1} to ${each.rolledBackFrom}`);
    return (
      `The table ${this.#table.name} was rolled back, and lacks ${formatNames(ranges)}. Stop the connector, reset its offsets and resume it. ` +
      'It then skips what the table has, and writes the rest.'
    );
  }
}
