/** Groups the rows of one table into statements, and keeps their order. */
import { DataError, type SinkRecord } from 'flotilla/connect';
import type { Text } from '../connection.ts';
import { qualified, type TableName } from '../sql.ts';
import type { Zone } from '../time.ts';
import type { Cell, Row } from './rows.ts';
import type { SinkConfig } from './settings.ts';
import { MAX_PARAMETERS, type Shape } from './sql.ts';
import { type Columns, needsColumn } from './tables.ts';
import { textOf } from './values.ts';

export interface Statement {
  readonly shape: Shape;
  readonly rows: { readonly record: SinkRecord; readonly values: readonly Text[] }[];
}

export class Statements {
  readonly all: Statement[] = [];
  readonly #table: TableName;
  readonly #columns: Columns | undefined;
  readonly #config: SinkConfig;
  readonly #zone: Zone;
  /** The keys in the last statement. One upsert cannot change a row twice. */
  readonly #keys = new Set<string>();

  /** `columns` is undefined if the table does not exist. */
  constructor(table: TableName, columns: Columns | undefined, config: SinkConfig, zone: Zone) {
    this.#table = table;
    this.#columns = columns;
    this.#config = config;
    this.#zone = zone;
  }

  /** @throws DataError */
  add(row: Row): void {
    const { record, key } = row;
    const action = this.#actionOf(row);
    if (action === 'delete' && this.#columns === undefined) return;
    // Plain JSON has its fields in any order.
    const cells = row.cells.filter((cell) => needsColumn(cell) || this.#columns?.has(cell.name)).sort((a, b) => (a.name < b.name ? -1 : 1));
    if (cells.length === 0) throw new DataError('The record has only nulls, and the table has no column for them.');
    const values = cells.map((cell) => this.#textOf(cell));
    if (action === 'update' && cells.length === key.length) return;
    const shape = { action, table: this.#table, columns: cells.map(({ name }) => name), key };
    const keyText = action === 'upsert' || action === 'update' ? values.filter((_, at) => cells[at]?.isKey).join('\0') : undefined;
    let last = this.all.at(-1);
    if (last === undefined || !hasRoom(last, shape) || (keyText !== undefined && this.#keys.has(keyText))) {
      last = { shape, rows: [] };
      this.all.push(last);
      this.#keys.clear();
    }
    last.rows.push({ record, values });
    if (keyText !== undefined) this.#keys.add(keyText);
  }

  #actionOf({ record, key }: Row): Shape['action'] {
    const { 'insert.mode': mode, 'pk.mode': keyMode } = this.#config;
    if (record.value === null) return 'delete';
    if (mode !== 'insert' || keyMode !== 'kafka') return mode;
    // A row with the same coordinates is the same record, which came again.
    const primary = [...(this.#columns?.values() ?? [])].filter(({ isKey }) => isKey);
    return primary.length === key.length && primary.every(({ name }) => key.includes(name)) ? 'insert-new' : 'insert';
  }

  #textOf(cell: Cell): Text {
    const column = this.#columns?.get(cell.name);
    if (column === undefined) {
      const advice =
        this.#config['auto.evolve'] || this.#columns === undefined
          ? "The record's columns cannot be made: it has too many, a wrong default, or a name that PostgreSQL reserves, such as xmin."
          : 'Add it, set auto.evolve=true, or leave the field out with fields.whitelist.';
      throw new DataError(`The table ${qualified(this.#table)} has no column ${JSON.stringify(cell.name)}. ${advice}`);
    }
    try {
      return textOf(cell, column, this.#zone);
    } catch (error) {
      throw error instanceof DataError ? new DataError(`The column ${cell.name} cannot take its field. ${error.message}`) : error;
    }
  }
}

function hasRoom({ shape, rows }: Statement, next: Shape): boolean {
  const same = (a: readonly string[], b: readonly string[]) => a.length === b.length && a.every((name, at) => name === b[at]);
  const fits = (rows.length + 1) * shape.columns.length <= MAX_PARAMETERS;
  return fits && shape.action === next.action && same(shape.columns, next.columns) && same(shape.key, next.key);
}
