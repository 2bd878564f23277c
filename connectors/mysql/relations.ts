/** Finds the definition for each table map, and checks that the binlog's columns are the ones that it describes. */

import { ConnectorError } from 'flotilla/connect';
import { type CellReader, createCellReader } from './binlog/cells.ts';
import type { BinlogPosition } from './binlog/dump.ts';
import { type Event, formatPosition, HEADER_BYTES } from './binlog/event.ts';
import { parseStoredColumns, parseTableName, type StoredColumn, tableIdOf } from './binlog/table-map.ts';
import type { Catalog } from './catalog.ts';
import { binlogColumns, type Column, type Table, type TableName } from './ddl/index.ts';
import { dottedName } from './filters.ts';
import { fetchDefinitionAt } from './lookahead.ts';
import type { Session } from './session.ts';
import type { StaleMarks } from './stale/marks.ts';
import { CapturedTable } from './table.ts';
import { isAddress, isInteger } from './types/cell.ts';
import { lacksChanges, requireLoggedTables } from './unlogged.ts';

/** How to read the rows that follow a table map. */
export interface Relation {
  readonly table: CapturedTable;
  readonly readers: readonly CellReader[];
}

/** A table whose rows cannot be decoded, because no known definition matches its table map. `reason` says why. */
export interface UndecodableTable {
  readonly name: TableName;
  readonly reason: string;
}

/** How to decode a table's rows, or why that is impossible, and whether the rows become records, signals or both. */
type TableDecoding = (Relation | UndecodableTable) & { readonly isCaptured: boolean; readonly hasSignals: boolean };

/** The last table map event for one table id, with the decoder that was built from it. */
interface CachedTableMap {
  /** The table map's bytes. They are compared each time, because an id can mean another table after the server restarts. */
  readonly map: Buffer;
  /** How to decode the table's rows. Undefined if they are not needed, as for a table that is not captured. */
  readonly found: TableDecoding | undefined;
}

/** The cache is cleared above this size. It keeps growing, because the server gives a table a new id whenever it reopens it. */
const MAX_MAPPED = 20_000;

/**
 * Caches how to decode rows, by the table id of the binlog. An entry is made from a table map and the catalog's definition, so the cache
 * must be cleared with {@link forget} after DDL. If the two do not match, the definition is fetched from the server.
 */
export class Relations {
  readonly #session: Session;
  readonly #catalog: Catalog;
  readonly #stale: StaleMarks;
  readonly #byId = new Map<number, CachedTableMap>();
  readonly #tables = new WeakMap<Table, CapturedTable>();

  constructor(session: Session, catalog: Catalog, stale: StaleMarks) {
    this.#stale = stale;
    this.#session = session;
    this.#catalog = catalog;
  }

  /** Whether this table map is cached already, so that {@link learn} need not be called. */
  knows(event: Event): boolean {
    return this.#byId.get(tableIdOf(event))?.map.compare(event.data, event.start + HEADER_BYTES, event.end) === 0;
  }

  /** Matches a table map with its definition, and caches the result. `place` is the start of the event's transaction. */
  async learn(event: Event, place: BinlogPosition): Promise<void> {
    const name = parseTableName(event);
    const { filters } = this.#session;
    const use = { isCaptured: filters.captures(name), hasSignals: filters.signals(name) };
    const relation = use.isCaptured || use.hasSignals ? await this.#resolveRelation(name, parseStoredColumns(event), place) : undefined;
    const found = relation && { ...relation, ...use };
    this.#byId.set(tableIdOf(event), { map: Buffer.from(event.data.subarray(event.start + HEADER_BYTES, event.end)), found });
  }

  /** Returns how to decode a rows event, or undefined if its table is neither captured nor the signal table. */
  get(tableId: number, rows: Event): TableDecoding | undefined {
    const mapped = this.#byId.get(tableId);
    if (mapped !== undefined) return mapped.found;
    throw new ConnectorError(`The rows at ${formatPosition(rows)} have no table map. Set the offset to the start of a transaction.`);
  }

  /** Clears the cache after DDL. That is safe, because DDL never comes between a table map and its rows. */
  forget(): void {
    this.#byId.clear();
  }

  /** Clears the cache if it is too large. Call this only between transactions. */
  trim(): void {
    if (this.#byId.size > MAX_MAPPED) this.forget();
  }

  async captured(definition: Table): Promise<CapturedTable> {
    const known = this.#tables.get(definition);
    if (known !== undefined) return known;
    const hasTexts = definition.columns.some(({ charset }) => charset !== undefined);
    const collations = hasTexts ? await this.#session.withConnection((sql) => this.#session.collations.fetch(sql, definition)) : undefined;
    const table = new CapturedTable(definition, this.#session, collations);
    this.#tables.set(definition, table);
    return table;
  }

  /** Fetches the definition that a table had at a position, and stores it. If that cannot be known, returns a sentence that says why. */
  async lookUp(name: TableName, place: BinlogPosition): Promise<Table | string> {
    const found = await fetchDefinitionAt(this.#session, name, place);
    if (typeof found === 'string') return found;
    if (lacksChanges(this.#session, found)) await requireLoggedTables(this.#session, this.#stale, [found]);
    this.#catalog.definitions.setTable(found);
    this.#catalog.noteTable(name);
    this.#session.context.log.info('mysql.definition-read', { table: dottedName(name) });
    return found;
  }

  async #resolveRelation(
    name: TableName,
    stored: readonly StoredColumn[],
    place: BinlogPosition,
  ): Promise<Relation | UndecodableTable | undefined> {
    const known = this.#catalog.definitions.table(name);
    const first = known === undefined ? 'The connector has no definition of it.' : await this.#match(known, stored);
    if (typeof first !== 'string') return first;
    if (known !== undefined) this.#stale.mark(name, 'It was altered by a statement that the binlog lacks, as with sql_log_bin=0.');
    const current = await this.lookUp(name, place);
    if (typeof current === 'string') return { name, reason: `${first} ${current}` };
    const second = await this.#match(current, stored);
    if (typeof second !== 'string') return second;
    // The fetched definition does not match the binlog either, so it must not stay stored.
    this.#catalog.forget(name);
    return { name, reason: `${second} The table may have been changed with sql_log_bin=0.` };
  }

  /** Builds the readers for a table map. Returns a sentence if it does not match the definition, and undefined for a sequence. */
  async #match(definition: Table, stored: readonly StoredColumn[]): Promise<Relation | string | undefined> {
    if (definition.sequence) return undefined;
    const { server, charsets } = this.#session;
    const columns = binlogColumns(definition, server, stored.length);
    if (columns.length !== stored.length) return `The binlog has ${stored.length} columns, and its definition ${columns.length}.`;
    const readers: CellReader[] = [];
    for (const [at, column] of columns.entries()) {
      const form = stored[at] as StoredColumn;
      const charset = column.charset === undefined ? undefined : await charsets.named(column.charset);
      const reader = createCellReader(column, form, charset);
      const isHidden = at >= definition.columns.length;
      if (reader === undefined || !(isHidden || (await this.#isLike(column, form))))
        return `The binlog's column ${at + 1} is not like ${column.name} of its definition.`;
      readers.push(reader);
    }
    return { table: await this.captured(definition), readers };
  }

  async #isLike(column: Column, { isNullable, name = column.name, isUnsigned, collation }: StoredColumn): Promise<boolean> {
    if (isNullable !== column.nullable || name.toLowerCase() !== column.name.toLowerCase()) return false;
    if (isUnsigned !== undefined && isInteger(column.type) && isUnsigned !== (column.unsigned ?? false)) return false;
    const charset = isAddress(column.type) ? undefined : await this.#session.charsets.ofCollation(collation);
    return charset === undefined || charset === (column.charset ?? 'binary');
  }
}
