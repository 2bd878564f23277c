/**
 * One task of the Iceberg sink. `write` routes records to the writers of their tables, and `flush` commits all tables when a commit is due.
 */
import {
  ConnectorError,
  convertEach,
  DataError,
  type Held,
  isSweepRecord,
  OutageError,
  type SinkContext,
  type SinkPartition,
  type SinkRecord,
  type SinkResync,
} from 'flotilla/connect';
import { PartialCopyGuard } from '../../common/earlier-records.ts';
import { requireKnownTypes } from '../../common/schemaless.ts';
import { isTableRecord, isViewRecord, withTextKey } from '../../common/table-records.ts';
import { changeOf } from '../rows/changes.ts';
import { newValuesOf } from '../rows/schemaless-events.ts';
import { type Config, createsTables, tableConfigOf } from '../settings.ts';
import { type Lake, openLake } from '../table/lake.ts';
import { Table } from '../table/table.ts';
import type { PendingRows } from './pending.ts';
import type { SourceProgress } from './progress.ts';
import { createRouter } from './routing.ts';
import { createTable, type RowSample } from './schemas.ts';
import { checkArrival } from './sharing.ts';
import { Spool } from './spool.ts';
import { restoreWarnings } from './stale-rows.ts';
import { sweepTables } from './sweep.ts';
import { copiesByDefault, deletesByTombstones, TableWriter, TOMBSTONE } from './table-writer.ts';
import { missingTable } from './validate.ts';

/**
 * The task commits before its interval is over when its pending data reaches one of these limits, so that neither memory nor disk fills.
 */
const LIMITS = { changes: 400_000, removals: 200_000, unavailable: 50_000, groups: 2_000, chunks: 200_000, bytes: 1 << 30 };
const MAX_TABLES = 1_000;
/** After an idle period, a commit waits this long for more records to follow the first one. */
const GATHER_MS = 2_000;
const UNROUTED = 'No table takes the record, by iceberg.tables.route-field.';

/**
 * One task of the sink. It has a {@link TableWriter} for each table that it has seen a record for, and one spool (a scratch file) for the
 * uncommitted rows of all tables. The spool is cleared only after every table has committed. {@link held} tells the worker which records it
 * must not acknowledge yet.
 */
export class IcebergSink {
  readonly #context: SinkContext<Config>;
  readonly #lake: Lake;
  readonly #spool: Spool;
  readonly #tablesOf: (record: SinkRecord) => readonly string[];
  readonly #guard: PartialCopyGuard;
  readonly #writers = new Map<string, TableWriter>();
  /** The first offset that the task received from each topic partition. */
  readonly #firstOffsets = new Map<string, number>();
  /** The tables that the current `write` call has loaded or has found missing, so that it need not ask the catalog again. */
  readonly #loaded = new Set<string>();
  /** Tables that do not exist yet, but have received a delete or a TRUNCATE. A tombstone for one of them is not reported as ignored. */
  readonly #missingChangeTables = new Set<string>();
  #committedMs = Number.NEGATIVE_INFINITY;
  #heldSinceMs: number | undefined;

  private constructor(context: SinkContext<Config>, lake: Lake) {
    this.#context = context;
    this.#lake = lake;
    this.#spool = new Spool(context.scratchFile);
    this.#tablesOf = createRouter(context.config);
    this.#guard = new PartialCopyGuard(context, this.#tablesOf);
  }

  static async open(context: SinkContext<Config>): Promise<IcebergSink> {
    const lake = await openLake(context);
    if (context.task === 0) await restoreWarnings(lake);
    return new IcebergSink(context, lake);
  }

  async write(records: readonly SinkRecord[]): Promise<void> {
    this.#noteFirstOffsets(records);
    this.#loaded.clear();
    try {
      for (let at = 0; at < records.length; at++) {
        const record = records[at] as SinkRecord;
        try {
          const names = this.#tablesOf(record);
          if (names.length === 0) this.#leaveOut(record);
          for (const name of names) {
            const writer = this.#writers.get(name);
            const source = writer?.progress.sourceOf(record.origin);
            if (source === undefined || !writer?.add(this.#keyed(name, record), source, false))
              await this.#prepareAndAdd(name, records, at);
          }
        } catch (error) {
          if (!(error instanceof DataError)) throw error;
          this.#context.reject(record, error);
        }
      }
    } finally {
      // Call `endWrite` after an error too. If a bad record fails the task, the worker still commits the records before it.
      for (const writer of this.#writers.values()) writer.endWrite();
    }
    // Yields to the event loop. A write seldom waits for I/O, so a backlog could otherwise delay the heartbeats until the session expires.
    await this.#lake.pace();
  }

  async flush(): Promise<void> {
    const nowMs = this.#context.clock.monotonicMs();
    const intervalMs = this.#context.config['iceberg.control.commit.interval-ms'];
    if (this.held().length > 0) this.#heldSinceMs ??= nowMs;
    const dueMs = Math.max(
      this.#committedMs + intervalMs,
      (this.#heldSinceMs ?? Number.POSITIVE_INFINITY) + Math.min(intervalMs, GATHER_MS),
    );
    if (nowMs < dueMs && !this.#isFull()) {
      for (const { pending } of this.#writers.values()) pending.spill(1);
      return;
    }
    const committed = await this.commit();
    if (this.#context.config['iceberg.tables.maintenance-enabled']) for (const writer of committed) await writer.maintain();
  }

  /** Commits every table that has uncommitted records, and returns the writers of those tables. */
  async commit(): Promise<TableWriter[]> {
    const committed: TableWriter[] = [];
    this.#committedMs = this.#context.clock.monotonicMs();
    this.#heldSinceMs = undefined;
    for (const writer of this.#writers.values()) if (await writer.commit()) committed.push(writer);
    this.#spool.clear();
    return committed;
  }

  /** Removes the rows that a resync has not written again. It may run beside the other calls. */
  sweep(resync: SinkResync): Promise<void> {
    return sweepTables(this.#context, this.#lake, resync, [...this.#writers.keys()]);
  }

  held(): Held[] {
    const all = [...this.#writers.values()].flatMap(({ progress }) => progress.held());
    // With a route field, the tables get different records, so their counts add up. Without one, each table gets the same records.
    const combine = this.#context.config['iceberg.tables.route-field'] ? (a: number, b: number) => a + b : Math.max;
    return Array.from(Map.groupBy(all, keyOf).values(), (parts) => ({
      ...(parts[0] as Held),
      offset: Math.min(...parts.map(({ offset }) => offset)),
      records: parts.reduce((count, { records }) => combine(count, records), 0),
    }));
  }

  release(partition: SinkPartition): void {
    this.#firstOffsets.delete(keyOf(partition));
    for (const writer of this.#writers.values()) writer.release(partition);
  }

  close(): void {
    this.#spool.clear();
    for (const writer of this.#writers.values()) writer.close();
  }

  #noteFirstOffsets(records: readonly SinkRecord[]): void {
    let last: SinkPartition | undefined;
    for (const { origin } of records) {
      if (last?.partition === origin.partition && last.topic === origin.topic) continue;
      if (!this.#firstOffsets.has(keyOf(origin))) this.#firstOffsets.set(keyOf(origin), origin.offset);
      last = origin;
    }
  }

  /** Gives a view's record the text of its key as its id, unless the configuration or an existing table says what identifies a row. */
  #keyed(name: string, record: SinkRecord): SinkRecord {
    const { config } = this.#context;
    if (!isViewRecord(record) || config['iceberg.tables.upsert-mode-enabled'] === false) return record;
    const hasTextKey = this.#writers.get(name)?.hasTextKey ?? tableConfigOf(config, name).idColumns.length === 0;
    return hasTextKey ? withTextKey(record) : record;
  }

  #leaveOut(record: SinkRecord): void {
    const { config, ignore } = this.#context;
    if (isSweepRecord(record)) return;
    if (record.value === null && (deletesByTombstones(config) || (isViewRecord(record) && copiesByDefault(config, record))))
      throw new DataError(`A tombstone has no field to be routed by. Choose the table by the topic, as in shop.\${topic}.`);
    ignore(record, UNROUTED);
  }

  /** Adds a record that first needs I/O: to load or create its table, to read its partition's offsets, or to adapt the table to it. */
  async #prepareAndAdd(name: string, records: readonly SinkRecord[], at: number): Promise<void> {
    const given = records[at] as SinkRecord;
    const samples = () => this.#samples(name, records.slice(at));
    const writer = this.#writers.get(name) ?? (await this.#openWriter(name, given, samples));
    if (writer === undefined) return;
    const record = this.#keyed(name, given);
    if (writer.progress.sourceOf(record.origin) === undefined) {
      if (!this.#loaded.has(name)) await writer.table.refresh();
      this.#loaded.add(name);
      const firstOffset = this.#firstOffsets.get(keyOf(record.origin)) ?? record.origin.offset;
      await writer.progress.addPartition(
        record.origin,
        firstOffset,
        (each) => this.#tablesOf(each).includes(name) && writer.wouldWrite(each),
      );
    }
    const source = writer.progress.sourceOf(record.origin) as SourceProgress;
    if (writer.add(record, source, false)) return;
    await writer.adapt(record, samples);
    writer.add(record, source, true);
  }

  /**
   * Loads or creates a table, and returns its writer. Returns undefined if the table is missing and the record has no row to create it
   * from.
   */
  async #openWriter(name: string, record: SinkRecord, samples: () => RowSample[]): Promise<TableWriter | undefined> {
    const { config, ignore } = this.#context;
    if (this.#writers.size >= MAX_TABLES)
      throw new ConnectorError(`A task writes to at most ${MAX_TABLES} tables. Use several connectors.`);
    let table = this.#loaded.has(name) ? undefined : await Table.load(this.#lake, name);
    this.#loaded.add(name);
    if (table === undefined && !createsTables(config))
      throw config['iceberg.tables.dynamic-enabled'] ? new DataError(missingTable(name)) : new ConnectorError(missingTable(name));
    if (table === undefined) {
      const { kind } = changeOf(record, config, config['iceberg.tables.apply-change-events']);
      if (kind === 'delete' || kind === 'truncate') this.#missingChangeTables.add(name);
      const deletes = deletesByTombstones(config) || copiesByDefault(config, record) || this.#missingChangeTables.has(name);
      if (kind === 'tombstone' && !deletes) ignore(record, TOMBSTONE);
      if (kind !== 'append' && kind !== 'upsert') return undefined;
      checkArrival(this.#context, name, undefined, { topic: record.topic, changesRows: kind === 'upsert' }, []);
      const exists = async () => (await Table.load(this.#lake, name)) !== undefined;
      if (kind === 'upsert' && isTableRecord(record))
        await this.#guard.check({ id: name, title: `The table ${name}`, first: record, exists });
      const rows = samples() as [RowSample, ...RowSample[]];
      const newValues = newValuesOf(rows, () => false);
      await requireKnownTypes(this.#context, newValues);
      await createTable(this.#lake, name, rows);
      this.#missingChangeTables.delete(name);
      table = await Table.load(this.#lake, name);
    }
    if (table === undefined) throw new OutageError(`${this.#lake.catalog.place} does not list the new table ${name} yet.`);
    const writer = new TableWriter(this.#context, table, this.#spool);
    this.#writers.set(name, writer);
    return writer;
  }

  /** Returns the records that have a row for this table, from which to infer column types. Bad records are left out. */
  #samples(name: string, records: readonly SinkRecord[]): RowSample[] {
    const { config } = this.#context;
    const writer = this.#writers.get(name);
    return convertEach(records, { reject: () => {} }, (record) => {
      if (!this.#tablesOf(record).includes(name)) return undefined;
      const change = writer?.changeOf(record) ?? changeOf(record, config, config['iceberg.tables.apply-change-events']);
      return 'after' in change ? { record: this.#keyed(name, record), change } : undefined;
    });
  }

  #isFull(): boolean {
    const sum = (amountOf: (pending: PendingRows) => number) =>
      [...this.#writers.values()].reduce((total, { pending }) => total + amountOf(pending), 0);
    return (
      sum(({ changes }) => changes.count) >= LIMITS.changes ||
      sum(({ changes }) => changes.unavailable.size) >= LIMITS.unavailable ||
      sum(({ removals }) => removals.count) >= LIMITS.removals ||
      sum(({ groupCount }) => groupCount) >= LIMITS.groups ||
      this.#spool.count >= LIMITS.chunks ||
      this.#spool.bytes >= LIMITS.bytes
    );
  }
}

function keyOf({ topic, partition }: SinkPartition): string {
  return `${topic} ${partition}`;
}
