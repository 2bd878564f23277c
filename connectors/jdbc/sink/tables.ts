/** Finds the tables of one session, and creates or extends them. */
import { ConnectorError, DataError, type SinkContext } from 'flotilla/connect';
import { type Column, columnsOf } from '../catalog.ts';
import type { Connection } from '../connection.ts';
import { qualified, type TableName } from '../sql.ts';
import type { Zone } from '../time.ts';
import { tableNameOf } from './names.ts';
import type { Cell, Row } from './rows.ts';
import type { SinkConfig } from './settings.ts';
import { addColumns, BEGIN_DEFINITION, COMMIT, createTable, LOCK_DEFINITION, type NewColumn, SESSION } from './sql.ts';
import { columnTypeOf, textOf } from './values.ts';

/** By name. */
export type Columns = ReadonlyMap<string, Column>;

const MAX_COLUMNS = 1_600;
const MAX_KNOWN_TABLES = 1_000;
const SYSTEM_COLUMNS = new Set(['tableoid', 'xmin', 'cmin', 'xmax', 'cmax', 'ctid']);

/** A null without a schema has no type to give a column, and loses nothing without one. */
export function needsColumn({ schema, value }: Cell): boolean {
  return schema !== undefined || value !== null;
}

export class Tables {
  readonly #context: SinkContext<SinkConfig>;
  readonly #connection: Connection;
  readonly #zone: Zone;
  readonly #known = new Map<string, Columns>();
  #session: Parameters<typeof tableNameOf>[2] | undefined;

  constructor(context: SinkContext<SinkConfig>, connection: Connection, zone: Zone) {
    this.#context = context;
    this.#connection = connection;
    this.#zone = zone;
  }

  async nameOf(topic: string): Promise<TableName> {
    if (this.#session === undefined) {
      const [database, schema = null] = (await this.#connection.query(SESSION)).rows[0] ?? [];
      this.#session = { database: String(database), schema };
    }
    return tableNameOf(this.#context.config, topic, this.#session);
  }

  forget(): void {
    this.#known.clear();
  }

  /**
   * Returns the table's columns, after adding those that the rows need and the configuration allows. Returns undefined if there is no
   * table and no row to make one from. Call it outside of a transaction.
   */
  async prepare(table: TableName, rows: readonly Row[]): Promise<Columns | undefined> {
    const { config } = this.#context;
    const written = rows.filter(({ record }) => record.value !== null);
    const hasAll = (columns: Columns) => written.every(({ cells }) => cells.every((cell) => columns.has(cell.name) || !needsColumn(cell)));
    const known = this.#known.get(qualified(table));
    if (known !== undefined && hasAll(known)) return known;
    const found = await this.#describe(table);
    if (found === undefined && !config['auto.create'])
      throw new ConnectorError(`The table ${qualified(table)} does not exist. Create it, or set auto.create=true.`);
    if (found !== undefined && (hasAll(found) || !config['auto.evolve'])) return found;
    await this.#connection.query(BEGIN_DEFINITION);
    await this.#connection.query(LOCK_DEFINITION, [table.name]);
    await this.#define(table, written);
    await this.#connection.query(COMMIT);
    return this.#describe(table);
  }

  async #define(table: TableName, rows: readonly Row[]): Promise<void> {
    const { config, log } = this.#context;
    // Another task may have been first.
    const present = await this.#describe(table);
    if (present !== undefined && !config['auto.evolve']) return;
    const added = new Map<string, NewColumn>();
    let key: readonly string[] | undefined;
    for (const row of rows) {
      const missing = row.cells.filter((cell) => needsColumn(cell) && !present?.has(cell.name) && !added.has(cell.name));
      const columns = missing.flatMap((cell) => this.#columnFor(cell, key === undefined));
      // Such a row is rejected for the columns that it lacks, and must not keep the others from theirs.
      if (columns.length < missing.length || (present?.size ?? 0) + added.size + columns.length > MAX_COLUMNS) continue;
      for (const column of columns) added.set(column.name, column);
      key ??= row.key;
    }
    if (added.size === 0) return;
    const columns = [...added.values()];
    await this.#connection.query(present ? addColumns(table, columns) : createTable(table, columns, key ?? []), []);
    log.info(present ? 'jdbc.columns-added' : 'jdbc.table-created', { table: qualified(table), columns: [...added.keys()] });
  }

  /** Returns none if PostgreSQL would refuse the column. Only the first row's columns can be required, since it lacks the others. */
  #columnFor(cell: Cell, isFirstRow: boolean): NewColumn[] {
    const { name, schema, isKey } = cell;
    const type = columnTypeOf(cell, isKey);
    try {
      const text = textOf({ schema, value: schema?.default ?? null }, type, this.#zone);
      if (SYSTEM_COLUMNS.has(name) || text?.includes('\0')) return [];
      return [{ name, ...type, default: text, isRequired: isFirstRow && schema !== undefined && !schema.optional }];
    } catch (error) {
      if (error instanceof DataError) return [];
      throw error;
    }
  }

  async #describe(table: TableName): Promise<Columns | undefined> {
    const found = await columnsOf(this.#connection, table);
    if (found === undefined) return undefined;
    const columns = new Map(found.map((column) => [column.name, column]));
    if (this.#known.size >= MAX_KNOWN_TABLES) this.forget();
    this.#known.set(qualified(table), columns);
    return columns;
  }
}
