/** Groups the rows of one table into statements, and keeps their order. */
import { DataError, type SinkRecord } from 'flotilla/connect';
import { quotedName, type Shape, type SinkDialect, type TableName, type Text } from '../dialect.ts';
import type { Cell, Row } from './rows.ts';
import type { SinkConfig } from './settings.ts';
import { type Columns, needsColumn } from './tables.ts';

export interface Statement {
  readonly shape: Shape;
  readonly rows: { readonly record: SinkRecord; readonly values: readonly Text[] }[];
}

export class Statements {
  readonly all: Statement[] = [];
  readonly #table: TableName;
  readonly #columns: Columns | undefined;
  readonly #config: SinkConfig;
  readonly #dialect: SinkDialect;
  /** The keys in the last statement. One upsert cannot change a row twice. */
  readonly #keys = new Set<string>();
  /** The characters in its values. */
  #length = 0;

  /** `columns` is undefined if the table does not exist. */
  constructor(table: TableName, columns: Columns | undefined, config: SinkConfig, dialect: SinkDialect) {
    this.#table = table;
    this.#columns = columns;
    this.#config = config;
    this.#dialect = dialect;
  }

  /** @throws DataError */
  add(row: Row): void {
    const { record, key } = row;
    const action = this.#actionOf(row);
    if (action === 'delete' && this.#columns === undefined) return;
    const [columns, values]: [string[], Text[]] = [[], []];
    let [length, keyValues] = [0, ''];
    for (const at of row.byName) {
      const cell = row.cells[at] as Cell;
      if (!needsColumn(cell) && !this.#columns?.get(cell.name)) continue;
      const text = this.#textOf(cell);
      columns.push(cell.name);
      values.push(text);
      length += text?.length ?? 0;
      if (cell.isKey) keyValues += `${text}\0`;
    }
    if (columns.length === 0) throw new DataError('The record has only nulls, and the table has no column for them.');
    if (action === 'update' && columns.length === key.length) return;
    const shape = { action, table: this.#table, columns, key };
    const keyText = action === 'upsert' || action === 'update' ? keyValues : undefined;
    let last = this.all.at(-1);
    const hasRoom = last && isSameShape(last.shape, shape) && this.#dialect.fits(shape, last.rows.length + 1, this.#length + length);
    if (last === undefined || !hasRoom || (keyText !== undefined && this.#keys.has(keyText))) {
      last = { shape, rows: [] };
      this.all.push(last);
      this.#keys.clear();
      this.#length = 0;
    }
    this.#length += length;
    last.rows.push({ record, values });
    if (keyText !== undefined) this.#keys.add(keyText);
  }

  #actionOf({ record, key }: Row): Shape['action'] {
    const { 'insert.mode': mode, 'pk.mode': keyMode } = this.#config;
    if (record.value === null) return 'delete';
    if (mode !== 'insert' || keyMode !== 'kafka') return mode;
    // A row with the same coordinates is the same record, which came again.
    const primary = (this.#columns?.all ?? []).filter(({ isKey }) => isKey);
    return primary.length === key.length && key.every((name) => this.#columns?.get(name)?.isKey) ? 'insert-new' : 'insert';
  }

  #textOf(cell: Cell): Text {
    const column = this.#columns?.get(cell.name);
    if (column === undefined) {
      const advice =
        this.#config['auto.evolve'] || this.#columns === undefined
          ? "The record's columns cannot be made: it has too many, a wrong default, or a name that the database reserves, such as xmin."
          : 'Add it, set auto.evolve=true, or leave the field out with fields.whitelist.';
      throw new DataError(`The table ${quotedName(this.#table)} has no column ${JSON.stringify(cell.name)}. ${advice}`);
    }
    try {
      return this.#dialect.valueOf(cell, column);
    } catch (error) {
      throw error instanceof DataError ? new DataError(`The column ${cell.name} cannot take its field. ${error.message}`) : error;
    }
  }
}

function isSameShape(shape: Shape, next: Shape): boolean {
  const same = (a: readonly string[], b: readonly string[]) => a === b || (a.length === b.length && a.every((name, at) => name === b[at]));
  return shape.action === next.action && same(shape.columns, next.columns) && same(shape.key, next.key);
}
