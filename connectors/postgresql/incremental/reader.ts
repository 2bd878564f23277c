/** Reads the chunks of one table for an incremental snapshot. */
import { isDeepStrictEqual } from 'node:util';
import { ConnectorError, type SourceRecord } from 'flotilla/connect';
import type { Int64 } from '../../common/debezium/codec.ts';
import { dotted } from '../../common/debezium/filters.ts';
import {
  type Chunk,
  type KeyCursor,
  NO_KEY,
  notUnique,
  nullInKey,
  type RowEdit,
  TableAltered,
  type TableReader,
  type TableRequest,
  takeChunk,
} from '../../common/debezium/incremental/reader.ts';
import { warnOfDoubling } from '../../common/debezium/topic-contents.ts';
import { describeTable, type ListedTable } from '../catalog.ts';
import { type Connection, qualified, quoted, stateOf, type TextRow } from '../connection.ts';
import type { RowChange, Tuple } from '../pgoutput.ts';
import type { Session } from '../session.ts';
import { sourceOf } from '../snapshot.ts';
import { fillUnsentValues, Table } from '../table.ts';
import { addOperatorSchemas, buildOrderBy, buildRangeCondition, describeKey, type KeyColumn } from './paging.ts';
import { Watermarks } from './watermarks.ts';

/** A row change that the replication stream has processed, as it is reported to the incremental snapshot. */
export interface StreamedChange {
  readonly table: Table;
  readonly change: RowChange;
  readonly txId: number;
  /** True if the stream produced a record that contains the new row. */
  readonly hasRecord: boolean;
}

/** What is needed to read one table in chunks for an incremental snapshot. */
export interface ChunkReaderOptions {
  readonly session: Session;
  /** A dedicated connection. The reader closes it when it is disposed. */
  readonly sql: Connection;
  readonly listed: ListedTable;
  readonly request: TableRequest;
  /**
   * The id of the publication entry that includes the table. If the id changes, the table was removed from the publication and added again,
   * and the stream may have missed changes.
   */
  readonly publishedSince: number | undefined;
  /** Returns the stream's position. Every transaction that was committed before this LSN has been streamed. */
  position(): Int64;
  /** Called when the whole table has been read. */
  complete(): Promise<void>;
}

type ColumnText = string | null;

/** Limits the wait for a lock, so that a blocked read fails and its reason appears in the connector's status. */
const SESSION = `SET lock_timeout = '2s'`;
/** Chunks are read in a read-only transaction that is then rolled back, so a user's filter can neither write nor change a setting. */
const BEGIN = 'BEGIN ISOLATION LEVEL READ COMMITTED READ ONLY';

/**
 * Reads one table in key order, each chunk in a transaction of its own. The reader is tied to the description with which it was opened. If
 * the table changes, `read` throws TableAltered, and the caller opens a new reader.
 */
export class ChunkReader implements TableReader<ColumnText, StreamedChange> {
  readonly order: string;
  readonly #options: ChunkReaderOptions;
  readonly #table: Table;
  readonly #key: readonly KeyColumn[];
  /** The indexes of the columns that order the rows. `#idAt` has those of the columns that identify a row in a change. */
  readonly #keyAt: readonly number[];
  readonly #idAt: readonly number[];
  readonly #watermarks: Watermarks;
  /**
   * For each of the stream's descriptions of the table, the indexes of our columns in its tuples. Undefined if the two are incompatible.
   */
  readonly #layouts = new WeakMap<Table, readonly number[] | undefined>();
  #isChecked = false;

  private constructor(parts: ChunkReaderOptions, table: Table, key: readonly KeyColumn[]) {
    const { listed, sql, session, publishedSince } = parts;
    const { columns, key: unique } = table.description;
    const placesOf = (names: readonly string[]) => names.map((name) => columns.findIndex((column) => column.name === name));
    this.#options = parts;
    this.#table = table;
    this.#key = key;
    this.#keyAt = placesOf(key.map(({ name }) => name));
    const identity = listed.identityColumns.length > 0 ? listed.identityColumns : unique;
    this.#idAt = identity.length > 0 ? placesOf(identity) : this.#keyAt;
    this.#watermarks = new Watermarks(sql, listed, session.context.sleep);
    this.order = JSON.stringify([listed.oid, publishedSince, ...key.map(({ name, type, collation }) => `${name} ${type} ${collation}`)]);
  }

  static async open(parts: ChunkReaderOptions): Promise<ChunkReader> {
    const { sql, listed, request, session } = parts;
    await sql.query('prepare a session', SESSION);
    const table = new Table(await describeTable(sql, listed), session);
    // Order by the surrogate key, if any, and then by the table's key to break ties. Without either, use that of `message.key.columns`.
    const own = [...new Set([request.surrogateKey ?? [], table.description.key].flat())];
    const names = own.length > 0 ? own : table.keyColumns;
    if (names.length === 0) throw new ConnectorError(NO_KEY);
    const key = await describeKey(sql, listed, names);
    await addOperatorSchemas(sql, key);
    return new ChunkReader(parts, table, key);
  }

  async read(cursor: KeyCursor | undefined, limit: number): Promise<Chunk<ColumnText> | string> {
    const { sql, position } = this.#options;
    const writer = await this.#watermarks.untilVisible();
    if (writer !== undefined) return `It waits for the transaction ${writer}, which has written to the table and has not ended.`;
    await this.#begin();
    if (!this.#isChecked) await this.#check();
    if (cursor === undefined) await warnOfDoubling(this.#options.session.context, this.#table);
    const range = cursor ?? (await this.#wholeRange());
    const { rows, isLast } =
      range === undefined ? { rows: [], isLast: true } : await this.#select(range, limit).catch(rethrowWriteAsPermanent);
    await sql.query('end a transaction', 'ROLLBACK');
    const high = await this.#watermarks.high();
    const after = this.#keyAt.map((at) => rows.at(-1)?.[at] ?? '');
    return { rows, next: isLast ? undefined : range && { after, until: range.until }, isReached: () => position() >= high };
  }

  see({ table, change, txId, hasRecord }: StreamedChange): RowEdit<ColumnText> | undefined {
    this.#watermarks.see(txId);
    if (!this.#layouts.has(table)) this.#layouts.set(table, this.#layoutOf(table));
    const layout = this.#layouts.get(table);
    if (layout === undefined) return undefined;
    const filled = change.after && fillUnsentValues(change.before, change.after);
    const [before, after] = [change.before, filled].map((tuple) => tuple && layout.map((at) => tuple[at]));
    if ([before, after].some((row) => row && this.#idAt.some((at) => typeof row[at] !== 'string'))) return undefined;
    if (filled !== undefined && !this.#table.fits(after ?? [])) return undefined;
    return { before, after, isFullyRecorded: hasRecord && filled?.includes(undefined) === false };
  }

  idOf(row: Tuple): string {
    // NUL is a safe separator, because PostgreSQL's text cannot contain it.
    return this.#idAt.map((at) => row[at]).join('\0');
  }

  recordsOf(rows: readonly Tuple[]): SourceRecord[] {
    const { events } = this.#options.session;
    const source = events.incrementalSource(this.#table.description);
    return rows.map((row) => events.read(this.#table, row, source));
  }

  complete(): Promise<void> {
    return this.#options.complete();
  }

  [Symbol.dispose](): void {
    this.#options.sql.close();
  }

  get #action(): string {
    return `read ${dotted(this.#options.listed)}`;
  }

  /**
   * Begins a transaction, locks the table against ALTER TABLE, and checks that its definition is unchanged. The transaction is READ
   * COMMITTED, so each later statement sees what is committed when it starts.
   */
  async #begin(): Promise<void> {
    const { sql, listed } = this.#options;
    await sql.query(this.#action, `${BEGIN}; SELECT FROM ${sourceOf(listed)} LIMIT 0`).catch((error: unknown) => {
      throw stateOf(error) === '42P01' || stateOf(error) === '3F000' ? new TableAltered() : error;
    });
    const [found] = await sql.query<{ oid: number }>(this.#action, 'SELECT $1::regclass::oid AS oid', [qualified(listed)]);
    if (found?.oid !== listed.oid || !isDeepStrictEqual(await describeTable(sql, listed), this.#table.description))
      throw new TableAltered();
    const now = await describeKey(
      sql,
      listed,
      Array.from(this.#key, ({ name }) => name),
    );
    if (now.some(({ collation }, at) => collation !== this.#key[at]?.collation)) throw new TableAltered();
  }

  async #check(): Promise<void> {
    const { sql, listed, request } = this.#options;
    const { columns, key: unique } = this.#table.description;
    const has = async (rest: string) => (await sql.query(this.#action, `SELECT FROM ${sourceOf(listed)} ${rest} LIMIT 1`)).length > 0;
    // Check that the filter is valid without parentheses. If so, it cannot break out of the parentheses that later surround it.
    if (request.filter !== undefined)
      await sql.runOne('use the condition', `SELECT FROM ${sourceOf(listed)} WHERE ${request.filter}\nLIMIT 0`);
    for (const { name, isOptional } of this.#keyAt.flatMap((at) => columns[at] ?? []))
      if (isOptional && (await has(`WHERE num_nulls(${quoted(name)}) = 1 AND ${this.#filter}`))) throw new ConnectorError(nullInKey(name));
    const names = this.#key.map(({ name }) => name);
    const list = names.map(quoted).join(', ');
    if (unique.length === 0 && (await has(`WHERE num_nulls(${list}) = 0 GROUP BY ${list} HAVING count(*) > 1`)))
      throw new ConnectorError(notUnique(names.join(', ')));
    this.#isChecked = true;
  }

  get #filter(): string {
    return `(${this.#options.request.filter ?? 'true'}\n)`;
  }

  /** Returns a cursor that covers the table up to its current greatest key, or undefined if the table is empty. */
  async #wholeRange(): Promise<KeyCursor | undefined> {
    const { sql, listed } = this.#options;
    const names = this.#key.map(({ name }) => quoted(name)).join(', ');
    const last = `SELECT ${names} FROM ${sourceOf(listed)} WHERE num_nulls(${names}) = 0 ${buildOrderBy(this.#key, 'DESC')} LIMIT 1`;
    const until = await sql.firstRow(this.#action, last);
    return until && { after: [], until: until.map(String) };
  }

  async #select(range: KeyCursor, limit: number): Promise<{ readonly rows: readonly TextRow[]; readonly isLast: boolean }> {
    const { sql, listed } = this.#options;
    const isRead = (at: number) => this.#table.used.has(at) || this.#keyAt.includes(at) || this.#idAt.includes(at);
    const columns = this.#table.description.columns.map(({ name }, at) => (isRead(at) ? quoted(name) : 'NULL'));
    const where = `${buildRangeCondition(this.#key, range)} AND ${this.#filter}`;
    const select = `SELECT ${columns.join(', ')} FROM ${sourceOf(listed)} WHERE ${where} ${buildOrderBy(this.#key, 'ASC')} LIMIT ${limit}`;
    await sql.runOne(this.#action, `DECLARE chunk NO SCROLL CURSOR FOR ${select}`);
    return takeChunk(sql.rows(this.#action, 'FETCH ALL FROM chunk'), limit);
  }

  /**
   * Returns the index of each of our columns in the stream's tuples, or -1 for one that is not sent, such as a generated column. Returns
   * undefined if the stream has a column that we lack.
   */
  #layoutOf({ description }: Table): number[] | undefined {
    const { columns } = this.#table.description;
    const isKnown = description.columns.every(({ name, type }) =>
      columns.some((own) => own.name === name && own.type.name === type.name && own.type.modifier === type.modifier),
    );
    return isKnown ? columns.map(({ name }) => description.columns.findIndex((column) => column.name === name)) : undefined;
  }
}

/**
 * Makes the error for a write in a read-only transaction permanent. Elsewhere it signals a failover and is retried, but here it means that
 * the user's filter tried to write.
 */
function rethrowWriteAsPermanent(error: unknown): never {
  throw stateOf(error) === '25006' ? new ConnectorError((error as Error).message, { cause: error }) : error;
}
