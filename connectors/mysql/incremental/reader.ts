/** Reads the chunks of one table for an incremental snapshot. */

import { ConnectorError, type SourceRecord } from 'flotilla/connect';
import {
  type Chunk,
  type KeyCursor,
  NO_KEY,
  noSuchColumn,
  notUnique,
  nullInKey,
  type RowEdit,
  type RowValues,
  TableAltered,
  type TableReader,
  type TableRequest,
  takeChunk,
} from '../../common/debezium/incremental/reader.ts';
import { warnOfDoubling } from '../../common/debezium/topic-contents.ts';
import type { BinlogPosition } from '../binlog/dump.ts';
import type { Collations } from '../collations.ts';
import { type Connection, errnoOf, literal, qualified, quoted, type RawRow } from '../connection.ts';
import { type Column, keyColumns, type Table } from '../ddl/index.ts';
import { describeTable, MISSING, type TableDescription } from '../describe.ts';
import { recordKeyOf } from '../filters.ts';
import { fetchBinlogStatus, isBefore } from '../server.ts';
import type { Session } from '../session.ts';
import { CapturedTable } from '../table.ts';
import { type Cell, type CellRow, createTextReader, selectionOf } from '../types/cell.ts';
import { buildOrderBy, buildRangeCondition, describeKeyColumn, type KeyColumn } from './paging.ts';
import { untilVisible } from './watermarks.ts';

/** A row change that the binlog stream has processed, as it is reported to the incremental snapshot. */
export interface StreamedChange {
  readonly table: CapturedTable;
  readonly before: CellRow | undefined;
  readonly after: CellRow | undefined;
  /** True if the stream produced a record that contains the new row. */
  readonly hasRecord: boolean;
}

/** What is needed to read one table in chunks for an incremental snapshot. */
export interface ChunkReaderOptions {
  readonly session: Session;
  /** A dedicated connection. The reader closes it when it is disposed. */
  readonly sql: Connection;
  readonly request: TableRequest;
  /** The table's current definition, fetched from the server. */
  readonly current: TableDescription;
  /** The table's definition at the binlog stream's position, if it is known. */
  readonly streamed: Table | undefined;
  /** The stream's position: every earlier transaction has been streamed. Undefined until the server has sent an event. */
  place(): BinlogPosition | undefined;
  /** Called when the whole table has been read. */
  complete(): Promise<void>;
}

/**
 * The reader's session settings. `max_sort_length` is raised because a sort compares only that many bytes of a value, and invalid dates are
 * allowed because a key may contain one.
 */
const SESSION = `SET SESSION lock_wait_timeout = 2, max_sort_length = 32768, sort_buffer_size = 4194304, sql_mode = 'ALLOW_INVALID_DATES'`;

/** Summarizes a table's columns. Two definitions with the same summary decode rows in the same way. */
const shapeOf = ({ columns }: Table) =>
  JSON.stringify(columns.map(({ name, type, unsigned, scale, nullable, labels }) => [name, type, unsigned, scale, nullable, labels]));
const withoutCounter = (ddl: string) => ddl.replace(/ AUTO_INCREMENT=\d+/, '');

/**
 * Reads one table in key order, each chunk in a read-only transaction of its own. The reader is tied to the definition with which it was
 * opened. If the table changes, `read` throws TableAltered, and the caller opens a new reader.
 */
export class ChunkReader implements TableReader<Cell, StreamedChange> {
  readonly order: string;
  readonly #options: ChunkReaderOptions;
  readonly #table: CapturedTable;
  readonly #from: string;
  readonly #columns: readonly Column[];
  readonly #key: readonly KeyColumn[];
  /** The columns that identify a row. They are selected separately, because the filters may leave them out of records. */
  readonly #id: readonly { readonly at: number; readonly column: Column; readonly read: (bytes: Buffer) => Cell }[];
  /**
   * The stream's version of the table whose columns {@link see} last found to match this reader's. It is cached to avoid comparing the
   * columns for each change.
   */
  #fitting: CapturedTable | undefined;
  #isChecked = false;

  private constructor(parts: ChunkReaderOptions, collations: Collations) {
    const { current, streamed, request, session } = parts;
    // Prefer the definition that the stream parsed from DDL, so that snapshot and change records have the same schema. That definition has
    // details that the server does not keep, such as the names with which types were declared.
    const isSame = streamed !== undefined && shapeOf(streamed) === shapeOf(current.table);
    this.#options = parts;
    this.#table = new CapturedTable(isSame ? streamed : current.table, session, collations);
    this.#from = qualified(current.table);
    const { columns } = current.table;
    const find = (name: string) => {
      const column = columns.find((each) => each.name.toLowerCase() === name.toLowerCase());
      if (column === undefined) throw new ConnectorError(noSuchColumn(name));
      return column;
    };
    const unique = keyColumns(current.table).map(find);
    const chosen = unique.length > 0 ? [] : recordKeyOf(session.filters, current.table);
    // Order by the surrogate key, if any, and then by the table's key to break ties. A table with neither may have message.key.columns.
    this.#columns = [...new Set([...(request.surrogateKey === undefined ? chosen : [request.surrogateKey]).map(find), ...unique])];
    if (this.#columns.length === 0) throw new ConnectorError(NO_KEY);
    this.#key = this.#columns.map(describeKeyColumn);
    this.#id = (unique.length > 0 ? unique : this.#columns).map((column) => ({
      at: columns.indexOf(column),
      column,
      read: createTextReader(column),
    }));
    this.order = JSON.stringify(
      this.#columns.map(({ name, type, labels }) => [name, type, collations.get(name.toLowerCase()) ?? '', labels]),
    );
  }

  static async open(parts: ChunkReaderOptions): Promise<ChunkReader> {
    const { session, sql, current } = parts;
    session.assertConfirmed(sql);
    await sql.query(SESSION);
    await sql.query('SET SESSION TRANSACTION ISOLATION LEVEL REPEATABLE READ');
    return new ChunkReader(parts, await session.collations.fetch(sql, current.table));
  }

  async read(cursor: KeyCursor | undefined, limit: number): Promise<Chunk<Cell> | string> {
    const { session, sql, place } = this.#options;
    const waitsFor = await untilVisible(session, sql);
    if (waitsFor !== undefined) return waitsFor;
    await this.#begin();
    if (!this.#isChecked) await this.#check();
    if (cursor === undefined) await warnOfDoubling(session.context, this.#table);
    const range = cursor ?? (await this.#wholeRange());
    const { rows, isLast } = range === undefined ? { rows: [], isLast: true } : await this.#select(range, limit);
    await sql.query('ROLLBACK');
    const high = await fetchBinlogStatus(sql, session.server);
    const after = (rows.at(-1) ?? []).slice(-this.#key.length).map(String);
    const isReached = () => {
      const now = place();
      return now !== undefined && !isBefore(now, high);
    };
    return { rows: rows.map((raw) => this.#rowOf(raw)), next: isLast ? undefined : range && { after, until: range.until }, isReached };
  }

  see({ table, before, after, hasRecord }: StreamedChange): RowEdit<Cell> | undefined {
    if (table !== this.#fitting && shapeOf(table.definition) !== shapeOf(this.#table.definition)) return undefined;
    this.#fitting = table;
    return { before, after, isFullyRecorded: hasRecord };
  }

  idOf(row: RowValues<Cell>): string {
    const textOf = (cell: Cell | undefined) => (Buffer.isBuffer(cell) ? cell.toString('hex') : String(cell));
    return JSON.stringify(this.#id.map(({ at }) => textOf(row[at])));
  }

  recordsOf(rows: readonly RowValues<Cell>[]): SourceRecord[] {
    const { events } = this.#options.session;
    const { file = '', pos = 0 } = this.#options.place() ?? {};
    const { database, name } = this.#table.definition;
    const origin = { time: events.now, serverId: 0, gtid: null, file, pos, thread: null, query: null };
    const source = events.source(database, name, origin, 0, 'incremental');
    return rows.map((row) => events.read(this.#table, row as CellRow, source));
  }

  complete(): Promise<void> {
    return this.#options.complete();
  }

  [Symbol.dispose](): void {
    this.#options.sql.close();
  }

  get #filter(): string {
    return `(${this.#options.request.filter ?? 'TRUE'}\n)`;
  }

  /**
   * Begins a transaction, takes the table's metadata lock, and checks that the definition is unchanged. The transaction's snapshot is fixed
   * later, by its first read of a row.
   */
  async #begin(): Promise<void> {
    const { sql, session, current } = this.#options;
    await sql.query('START TRANSACTION READ ONLY');
    await sql.query(`SELECT 1 FROM ${this.#from} LIMIT 0`).catch((error: unknown) => {
      throw MISSING.includes(errnoOf(error)) ? new TableAltered() : error;
    });
    const now = await describeTable(sql, session.server, current.table);
    if (typeof now === 'string' || withoutCounter(now.ddl) !== withoutCounter(current.ddl)) throw new TableAltered();
  }

  async #check(): Promise<void> {
    const { sql, request, current } = this.#options;
    const has = async (rest: string) => (await sql.query(`SELECT 1 FROM ${this.#from} ${rest} LIMIT 1`)).length > 0;
    // Check that the filter is valid without parentheses. If so, it cannot break out of the parentheses that later surround it.
    if (request.filter !== undefined)
      await sql.query(`PREPARE checked FROM ${literal(`SELECT 1 FROM ${this.#from} WHERE ${request.filter}\nLIMIT 0`)}`);
    for (const { name, nullable } of this.#columns)
      if (nullable && (await has(`WHERE ${quoted(name)} IS NULL AND ${this.#filter}`))) throw new ConnectorError(nullInKey(name));
    const names = this.#columns.map(({ name }) => name);
    const areSet = names.map((name) => `${quoted(name)} IS NOT NULL`).join(' AND ');
    const hasTies = `WHERE ${areSet} GROUP BY ${names.map(quoted).join(', ')} HAVING COUNT(*) > 1`;
    if (keyColumns(current.table).length === 0 && (await has(hasTies))) throw new ConnectorError(notUnique(names.join(' with ')));
    this.#isChecked = true;
  }

  /** Returns a cursor that covers the table up to its current greatest key, or undefined if the table is empty. */
  async #wholeRange(): Promise<KeyCursor | undefined> {
    const list = this.#key.map(({ selection }) => selection).join(', ');
    const isSet = this.#columns.map(({ name, nullable }) => (nullable ? `${quoted(name)} IS NOT NULL` : 'TRUE')).join(' AND ');
    const [until] = await this.#options.sql.query(
      `SELECT ${list} FROM ${this.#from} WHERE ${isSet} ${buildOrderBy(this.#from, this.#key, 'DESC')} LIMIT 1`,
    );
    return until && { after: [], until };
  }

  /** Selects one chunk. Each result row has the table's columns, then the identifying columns, then the cursor's values. */
  #select(range: KeyCursor, limit: number) {
    const list = [
      this.#table.selectList,
      ...this.#id.map(({ column }) => selectionOf(column)),
      ...this.#key.map(({ selection }) => selection),
    ];
    const where = `${buildRangeCondition(this.#key, range)} AND ${this.#filter}`;
    const select = `SELECT ${list.join(', ')} FROM ${this.#from} WHERE ${where} ${buildOrderBy(this.#from, this.#key, 'ASC')} LIMIT ${limit}`;
    return takeChunk(this.#options.sql.rows(select), limit);
  }

  #rowOf(raw: RawRow): CellRow {
    const row = [...this.#table.rowOfResult(raw)];
    for (const [place, { at, read }] of this.#id.entries()) {
      const bytes = raw[row.length + place];
      row[at] = bytes ? read(bytes) : null;
    }
    return row;
  }
}
