/** Tells the shared engine of resyncs which tables are stale, and why. */
import type { SourceBatch } from 'flotilla/connect';
import { type IncrementalSnapshots, withStep } from '../../common/debezium/incremental/snapshots.ts';
import { hasRecords } from '../../common/debezium/topic-contents.ts';
import type { StatementChange, TableName } from '../ddl/index.ts';
import { listTables } from '../describe.ts';
import { dottedName, inSchema } from '../filters.ts';
import type { Session } from '../session.ts';
import { staleAfter } from './statements.ts';

type Engine = Pick<
  IncrementalSnapshots<unknown, unknown>,
  'markStale' | 'markAllStale' | 'markDropped' | 'markRepaired' | 'isStale' | 'advance'
>;

const ADDED = 'It was added to the lists, so its topic lacks its rows.';
const ADDED_AGAIN = 'It was added to the lists, and its topic lacks the changes from the time when it was not in them.';

/**
 * Marks tables as stale for one run of the task. A mark must be stored no later than a position behind its cause. The stream's batches do
 * that by themselves, and those of a snapshot go through {@link storedWith}.
 */
export class StaleMarks {
  readonly #session: Session;
  readonly #engine: Engine;

  constructor(session: Session, engine: Engine) {
    this.#session = session;
    this.#engine = engine;
  }

  /** Marks a table if it is captured. `cause` is a sentence without data. */
  mark(name: TableName, cause: string): void {
    if (this.#session.filters.captures(name)) this.#engine.markStale(dottedName(name), cause);
  }

  markAll(cause: string): void {
    this.#engine.markAllStale(cause);
  }

  /** Marks all tables after a gap in the stream, also those of the `known` ones that were dropped in it. */
  async markGap(known: readonly TableName[], cause: string): Promise<void> {
    const { filters, withConnection } = this.#session;
    const existing = new Set((await withConnection((sql) => listTables(sql, filters))).map(dottedName));
    for (const name of known.filter(filters.captures).map(dottedName)) if (!existing.has(name)) this.#engine.markDropped(name, cause);
    this.markAll(cause);
  }

  /** Marks the tables that one effect of a statement has changed without row events. */
  follow(change: StatementChange): void {
    // Its resync need not wait any longer for the table to come back.
    if (change.kind === 'create' && this.#engine.isStale(dottedName(change.name)))
      this.mark(change.name, 'It was dropped and created again.');
    for (const { name, cause, isGone } of staleAfter(change, this.#session)) {
      if (isGone) this.#engine.markDropped(dottedName(name), cause);
      else this.mark(name, cause);
    }
  }

  /** Marks those of the tables whose topics already have records. */
  async markWritten(tables: readonly TableName[], cause: string): Promise<void> {
    const { context, filters, topics } = this.#session;
    for (const table of tables) {
      if (!filters.captures(table)) continue;
      if (await hasRecords(context, topics.topicOf(inSchema(table)))) this.mark(table, cause);
    }
  }

  /**
   * Marks the tables that were added to the lists. Their topics lack the existing rows if `lacksRows` is set. A topic from an earlier time
   * lacks the deletes since then in any case.
   */
  async markAdded(tables: readonly TableName[], lacksRows: boolean): Promise<void> {
    if (lacksRows) for (const name of tables) if (!this.#engine.isStale(dottedName(name))) this.mark(name, ADDED);
    await this.markWritten(tables, ADDED_AGAIN);
  }

  /** Call it when an incremental snapshot has read all rows of a table. That is all that a new topic needs. */
  noteRead(name: TableName): void {
    this.#engine.markRepaired(dottedName(name), ADDED);
  }

  /** Adds the marks so far to a batch. */
  async withMarks(batch: SourceBatch): Promise<SourceBatch> {
    return withStep(batch, await this.#engine.advance(false));
  }

  /** Passes on a snapshot's batches, and stores the marks so far with the first. */
  async *storedWith(batches: AsyncIterable<SourceBatch>): AsyncGenerator<SourceBatch> {
    let isFirst = true;
    for await (const batch of batches) {
      yield isFirst ? await this.withMarks(batch) : batch;
      isFirst = false;
    }
  }
}
