/** The MySQL-specific part of incremental snapshots. */
import { ConnectorError } from 'flotilla/connect';
import { signalTableOf } from '../../common/debezium/incremental/keys.ts';
import { NOT_CAPTURED, type SnapshotDatabase, type TableRequest } from '../../common/debezium/incremental/reader.ts';
import { IncrementalSnapshots } from '../../common/debezium/incremental/snapshots.ts';
import type { Correction } from '../../common/debezium/resync/corrections.ts';
import type { Catalog } from '../catalog.ts';
import type { Connection } from '../connection.ts';
import type { StatementChange, TableName } from '../ddl/index.ts';
import { describeTable, listTables } from '../describe.ts';
import { dottedName } from '../filters.ts';
import type { Progress } from '../progress.ts';
import type { Session } from '../session.ts';
import { correctionsOf } from '../stale/corrections.ts';
import { StaleMarks } from '../stale/marks.ts';
import type { Cell, CellRow } from '../types/cell.ts';
import { ChunkReader, type StreamedChange } from './reader.ts';

const SIGNAL_WARNING = 'signal table';

/**
 * Connects the shared engine of incremental snapshots to MySQL. It lists tables and opens readers for the engine, and passes on the
 * stream's signals and DDL. It lasts for one run of the task.
 */
export class Snapshots implements SnapshotDatabase<Cell, StreamedChange>, Disposable {
  readonly engine: IncrementalSnapshots<Cell, StreamedChange>;
  readonly stale: StaleMarks;
  readonly corrections: readonly Correction[];
  /**
   * The binlog stream's position tracker. It is set only at the stream's first event, because until then the stored position may belong to
   * another server.
   */
  progress: Progress | undefined;
  readonly #session: Session;
  readonly #catalog: Catalog;

  constructor(session: Session, catalog: Catalog) {
    this.#session = session;
    this.#catalog = catalog;
    this.corrections = correctionsOf(session, catalog);
    this.engine = new IncrementalSnapshots(session.context, this);
    this.stale = new StaleMarks(session, this.engine);
  }

  async tables(): Promise<string[]> {
    return (await this.#session.withConnection((sql) => this.#captured(sql))).map(dottedName);
  }

  topicOf(table: string): string {
    return this.#session.topics.topicOfDotted(table);
  }

  async open(request: TableRequest): Promise<ChunkReader> {
    const session = this.#session;
    const sql = await session.connect();
    try {
      const [name, twin] = (await this.#captured(sql)).filter((table) => dottedName(table) === request.name);
      if (twin !== undefined) throw new ConnectorError('Its name also means a table of another database. Rename one of the two.');
      const current = name === undefined ? NOT_CAPTURED : await describeTable(sql, session.server, name);
      if (typeof current === 'string') throw new ConnectorError(current);
      const complete = async () => {
        if (request.filter === undefined) this.stale.noteRead(current.table);
      };
      const streamed = this.#catalog.definitions.table(current.table);
      return await ChunkReader.open({ session, sql, request, current, streamed, place: () => this.progress?.place, complete });
    } catch (error) {
      sql.close();
      throw error;
    }
  }

  /** Returns true if an incremental snapshot is currently reading this table, which is named as `database.table`. */
  isReading(name: string): boolean {
    const { table } = this.engine;
    if (table === undefined) return false;
    return this.#session.server.lowerCaseTableNames === 0 ? table === name : table.toLowerCase() === name.toLowerCase();
  }

  /** Discards the current chunk if a statement may have affected the table that is being read. */
  note(changes: readonly StatementChange[]): void {
    const concerns = (change: StatementChange) =>
      change.kind === 'unreadable' ||
      change.kind === 'drop-database' ||
      ('name' in change && this.isReading(dottedName(change.name))) ||
      (change.kind === 'rename' && this.isReading(dottedName(change.from)));
    if (this.engine.table !== undefined && changes.some(concerns)) this.engine.spoil(this.engine.table);
  }

  /** Takes a new row of the signal table. */
  signal(row: CellRow): void {
    this.warnOfSignalTable(undefined);
    this.engine.signal(row.map((cell) => (Buffer.isBuffer(cell) ? cell.toString() : cell)));
  }

  async checkSignalTable(): Promise<void> {
    const { config, server, withConnection } = this.#session;
    const [database = '', ...name] = signalTableOf(config)?.split('.') ?? [];
    if (database === '') return;
    if (name.length === 0) return this.warnOfSignalTable('Give it as database.table.');
    const found = await withConnection((sql) => describeTable(sql, server, { database, name: name.join('.') }));
    this.warnOfSignalTable(typeof found === 'string' ? `${found} Create it with the columns id, type and data.` : undefined);
  }

  warnOfSignalTable(reason: string | undefined): void {
    const { context, config } = this.#session;
    context.warn(SIGNAL_WARNING, reason && `No signals arrive from ${signalTableOf(config)}. ${reason}`);
  }

  [Symbol.dispose](): void {
    this.engine[Symbol.dispose]();
  }

  async #captured(sql: Connection): Promise<TableName[]> {
    const { filters } = this.#session;
    return (await listTables(sql, filters)).filter((name) => filters.captures(name) && !this.#catalog.definitions.table(name)?.sequence);
  }
}
