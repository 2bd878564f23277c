/**
 * Reads the job ids of a partition's committed records, and decides which records are duplicates. No group may read records that have not
 * been checked yet.
 *
 * The decisions go to the log through the same writer as the groups' locks, in order. A worker therefore need not wait for a decision to
 * commit: its lock can only commit after the decision has.
 */
import { must } from '../../../base/assert.ts';
import type { Cryptography } from '../../../base/cryptography.ts';
import { FlotillaError } from '../../../base/errors.ts';
import { type IdClock, idTimeOf } from '../../../broker/partition/id-arrivals.ts';
import type { Partition } from '../../../broker/partition/partition.ts';
import { hashOf, type IdHash, type IdRow, isSameHash, RowKind } from '../../../queue/ids/id-row.ts';
import type { JobIds } from '../../../queue/ids/job-ids.ts';
import { isInWindow, waitsForAll } from '../../../queue/ids/window.ts';
import type { OpenedBatch, OpenedRecord } from '../../../record/opened-batch.ts';
import { partitionForKey } from '../../../record/partitioner.ts';
import type { PartitionBatches } from '../batch-cache.ts';
import type { ChangeWriter } from '../change-writer.ts';

/** The most records that one step checks, which takes a few milliseconds. */
const STEP_RECORDS = 2_000;

/** What is needed to check a partition's new records for duplicate job ids. */
interface CheckerContext {
  readonly partition: Partition;
  readonly writer: ChangeWriter;
  readonly batches: PartitionBatches;
  readonly clock: IdClock;
  readonly cryptography: Cryptography;
  readonly counts: { duplicate: number };
  readonly partitionCountOf: (topic: string) => number;
}

/**
 * The log record that one step of the check for duplicate job ids is building: how far it has read, and the ids and duplicates that it
 * found.
 */
interface IdCheckStep {
  readonly type: 'idsChecked';
  nextOffset: number;
  readonly rows: IdRow[];
  readonly duplicates: number[];
  /** The number of keyless jobs whose ids hash to another partition, so that their duplicates may be missed. */
  misplaced: number;
}

/** Reduces a hash to 30 bits, because a Map looks up small integers fastest. */
const bucketOf = (hash: IdHash): number => hash[0] >>> 2;

/**
 * The duplicate check of one partition, for one term of its leader. It advances in steps, one at a time, and remembers its decisions until
 * they commit. It also lets a cancellation or a reschedule reserve a job, so that no group takes the job meanwhile.
 */
export class IdChecker {
  readonly #context: CheckerContext;
  readonly #released: () => void;
  /**
   * The id table's rows (one for each checked job) that have not committed yet, grouped by {@link bucketOf} their id's hash, oldest first.
   */
  readonly #rows = new Map<number, IdRow[]>();
  readonly #duplicates = new Set<number>();
  #checkedTo = 0;
  #partitionCount = 0;
  /** For each reserved offset, the number of calls that are about to change that job. */
  readonly #reserved = new Map<number, number>();
  #stepping: Promise<void> | undefined;

  /** `released` is called when reserved jobs are available again. */
  constructor(context: CheckerContext, released: () => void) {
    this.#context = context;
    this.#released = released;
  }

  /** The committed job id state. Undefined if the partition has never had a job id. */
  get state(): JobIds | undefined {
    return this.#context.partition.state.queues?.ids;
  }

  /** The first offset that may have an unchecked id, or Infinity. */
  get position(): number {
    return Math.max(this.state?.uncheckedFrom ?? Number.POSITIVE_INFINITY, this.#checkedTo, this.#context.partition.logStartOffset);
  }

  /**
   * True if {@link step} has records to check. Always false on a mirror (a read-only copy of another cluster's topic), because the source
   * cluster checks the ids.
   */
  get hasWork(): boolean {
    return this.position < this.#checkableTo() && !this.#context.partition.isMirror;
  }

  /**
   * Returns the offset at which a group that reads from `from` must stop for now. That is the first record whose id is unchecked, or that a
   * cancellation or a reschedule has reserved.
   */
  readableTo(from: number): number {
    return Math.min(this.position, this.#firstReserved(from));
  }

  /** Returns what {@link readableTo} will return once the duplicate check has processed all records that it can check now. */
  reachableTo(from: number): number {
    return Math.min(Math.max(this.position, this.#checkableTo()), this.#firstReserved(from));
  }

  /** Whether the record is a duplicate or was cancelled. */
  skips(offset: number): boolean {
    return this.#duplicates.has(offset) || this.state?.skipped.has(offset) === true;
  }

  /** Returns when the record is first due, taking a reschedule into account. 0 means at once. */
  dueOf({ offset, schedule }: OpenedRecord): number {
    return schedule === undefined ? 0 : (this.state?.rescheduled.get(offset)?.timeMs ?? schedule.deliverAtMs);
  }

  isReserved(offset: number): boolean {
    return this.#reserved.has(offset);
  }

  /**
   * Reserves the jobs, waits for all pending queue changes to commit, and then runs `work`. No group reads or locks the jobs until `work`
   * ends.
   */
  async reserve<T>(jobs: readonly IdRow[], work: () => Promise<T>): Promise<T> {
    for (const { offset } of jobs) this.#reserved.set(offset, (this.#reserved.get(offset) ?? 0) + 1);
    try {
      await this.#context.writer.committed();
      return await work();
    } finally {
      for (const { offset } of jobs) {
        const left = must(this.#reserved.get(offset), 'a reservation is counted', offset) - 1;
        if (left > 0) this.#reserved.set(offset, left);
        else this.#reserved.delete(offset);
      }
      this.#released();
    }
  }

  /** Checks the next records. Concurrent callers share one step. @throws NOT_LEADER_OR_FOLLOWER, and the errors of Partition.read. */
  step(): Promise<void> {
    this.#stepping ??= this.#step().finally(() => {
      this.#stepping = undefined;
    });
    return this.#stepping;
  }

  /** Checks and commits the records that can be checked now. @throws The errors of {@link step}. */
  async catchUp(): Promise<void> {
    const { partition, writer } = this.#context;
    const end = partition.highWatermark;
    do {
      await this.step();
      await writer.committed();
    } while (this.hasWork && this.position < end);
  }

  /**
   * Writes the topic's partition count to the log if it has grown, because most ids then hash to another partition.
   * @throws UNKNOWN_TOPIC_OR_PARTITION.
   */
  notePartitions(): void {
    const { partition, partitionCountOf, writer, clock } = this.#context;
    const partitionCount = partitionCountOf(partition.topic);
    const known = Math.max(this.#partitionCount, this.state?.partitionCount ?? 0);
    if (partitionCount > known) void writer.write({ type: 'idsPlaced', partitionCount, atMs: idTimeOf(clock) });
    this.#partitionCount = Math.max(known, partitionCount);
  }

  /** Returns the last stable offset. Beyond it, an open transaction may still commit or abort a job, so duplicates cannot be decided. */
  #checkableTo(): number {
    return this.#context.partition.readableTo('read_committed');
  }

  #firstReserved(from: number): number {
    let first = Number.POSITIVE_INFINITY;
    for (const offset of this.#reserved.keys()) if (offset >= from && offset < first) first = offset;
    return first;
  }

  async #step(): Promise<void> {
    const { writer, batches, partition } = this.#context;
    if (this.hasWork && writer.room <= 0) await writer.committed();
    const from = this.position;
    try {
      if (this.hasWork && batches.cached(from, 'read_committed') === undefined) await batches.load(from, 'read_committed');
    } catch (error) {
      // Ignores the error if retention has deleted the record in the meantime.
      if (!(error instanceof FlotillaError) || from >= partition.logStartOffset) throw error;
    }
    if (this.hasWork) this.#checkCached();
  }

  #checkCached(): void {
    const { writer, batches, counts, partition } = this.#context;
    this.notePartitions();
    const from = this.position;
    const end = Math.min(this.#checkableTo(), from + STEP_RECORDS);
    const step: IdCheckStep = { type: 'idsChecked', nextOffset: from, rows: [], duplicates: [], misplaced: 0 };
    while (step.nextOffset < end) {
      const stretch = batches.cached(step.nextOffset, 'read_committed');
      if (stretch === undefined) break;
      if (stretch.batch !== undefined && partition.idSettings.jobIdWindowMs > 0) this.#checkBatch(stretch.batch, step, end);
      step.nextOffset = Math.min(stretch.nextOffset, end);
    }
    if (step.nextOffset === from) return;
    this.#checkedTo = step.nextOffset;
    const committed = () => {
      for (const row of step.rows) this.#forget(row);
      for (const offset of step.duplicates) this.#duplicates.delete(offset);
      counts.duplicate += step.duplicates.length;
    };
    writer.write(step).then(committed, () => undefined);
  }

  #checkBatch(batch: OpenedBatch, step: IdCheckStep, end: number): void {
    const { table, arrivals } = must(this.state, 'ids have arrived');
    const arrival = arrivals.find((_, at) => (arrivals[at + 1]?.offset ?? Number.POSITIVE_INFINITY) > (batch.records[0]?.offset ?? 0));
    const { atMs } = must(arrival, 'an unchecked batch has an arrival', step.nextOffset);
    for (const record of batch.records.slice(batch.search(step.nextOffset), batch.search(end))) {
      const { offset, keyLength } = record;
      const id = batch.jobId(record);
      if (id === undefined) continue;
      if (keyLength < 0 && partitionForKey(id, this.#partitionCount) !== this.#context.partition.partition) step.misplaced++;
      const hash = hashOf(id, this.#context.cryptography);
      const bucket = this.#rows.get(bucketOf(hash));
      if (this.#takesId(bucket?.findLast((row) => isSameHash(row.hash, hash)) ?? table.before(hash, offset), atMs)) {
        step.duplicates.push(offset);
        this.#duplicates.add(offset);
      } else {
        const kind = Number.isFinite(record.schedule?.expiresAtMs) ? RowKind.expiring : RowKind.sent;
        const row = { hash, offset, kind, timeMs: atMs };
        step.rows.push(row);
        if (bucket === undefined) this.#rows.set(bucketOf(hash), [row]);
        else bucket.push(row);
      }
    }
  }

  /**
   * Removes a job's row from the uncommitted rows once it has committed. Rows commit in order, so it is the first row in its hash bucket.
   */
  #forget({ hash }: IdRow): void {
    const bucket = must(this.#rows.get(bucketOf(hash)), 'an uncommitted row is known', hash);
    bucket.shift();
    if (bucket.length === 0) this.#rows.delete(bucketOf(hash));
  }

  #takesId(job: IdRow | undefined, atMs: number): boolean {
    const { idSettings, logStartOffset, state } = this.#context.partition;
    if (job === undefined || job.kind === RowKind.cancelled || job.offset < logStartOffset) return false;
    if (isInWindow(job, atMs, idSettings.jobIdWindowMs)) return true;
    return job.kind === RowKind.sent && waitsForAll(job, must(state.queues, 'ids have arrived').groups);
  }
}
