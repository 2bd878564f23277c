/** Groups the rows of one table into statements, and keeps their order. */

import type { Data } from 'flotilla/connect';
import { DataError, type SinkRecord, type Value } from 'flotilla/connect';
import { placeholderTest } from '../../common/placeholder.ts';
import type { ColumnType } from '../dialect.ts';
import { type Column, quotedName, type SinkDialect, type StatementShape, type TableName, type TextValue } from '../dialect.ts';
import type { Columns } from './columns.ts';
import { isRounded } from './rounding.ts';
import { areSame, type Cell, type SinkRow } from './rows.ts';
import type { SinkConfig } from './settings.ts';
import { needsColumn } from './tables.ts';
import type { LostColumns } from './topic-columns.ts';
import { JSON_TEXT } from './values.ts';
import { widerTypeOf } from './widening.ts';

/** Rows that one SQL statement writes. `shape` has the statement's action, table and columns. */
export interface Statement {
  readonly shape: StatementShape;
  /** The columns for which the rows have a placeholder instead of a value. An existing row keeps its own values there. */
  readonly unavailable: readonly string[];
  readonly rows: { readonly record: SinkRecord; readonly values: readonly TextValue[] }[];
}

/**
 * Groups one table's rows into SQL statements, which it collects in {@link all}. A row joins the last statement if it has the same action
 * and columns, the statement has room, and an upsert or update would not get the same key twice. Otherwise the row starts a new statement,
 * so the rows always stay in order.
 */
export class StatementBuilder {
  readonly all: Statement[] = [];
  readonly #table: TableName;
  readonly #columns: Columns | undefined;
  readonly #config: SinkConfig;
  readonly #dialect: SinkDialect;
  readonly #lost: LostColumns | undefined;
  readonly #isPlaceholder: (value: Value) => boolean;
  /** The keys in the last statement. One upsert cannot change a row twice. */
  readonly #keys = new Set<string>();
  /** The number of characters in the last statement's values. */
  #length = 0;

  /** `columns` is undefined if the table does not exist. `lost` has the columns to clear, and is given only for upserts. */
  constructor(table: TableName, columns: Columns | undefined, config: SinkConfig, dialect: SinkDialect, lost: LostColumns | undefined) {
    this.#lost = lost;
    this.#table = table;
    this.#columns = columns;
    this.#config = config;
    this.#dialect = dialect;
    this.#isPlaceholder = placeholderTest(config['unavailable.value.placeholder']);
  }

  /**
   * Adds a row to the last statement, or to a new one.
   * @throws DataError
   */
  add(row: SinkRow): void {
    const { record, key } = row;
    const action = this.#actionOf(row);
    if (row.effect !== 'write' && this.#columns === undefined) return;
    if (action === 'truncate') {
      this.all.push({ shape: { action, table: this.#table, columns: [], key }, unavailable: [], rows: [{ record, values: [] }] });
      return;
    }
    const columns: string[] = [];
    const values: TextValue[] = [];
    const unavailable: string[] = [];
    const changesRow = action === 'upsert' || action === 'update';
    let length = 0;
    let keyValues = '';
    for (const at of row.byName) {
      const cell = row.cells[at] as Cell;
      const column = this.#columns?.get(cell.name);
      if (column === undefined ? !needsColumn(cell) : column.isGenerated && !cell.isKey) continue;
      const isUnavailable = changesRow && !cell.isKey && this.#isPlaceholder(cell.value);
      const text = this.#textOf(cell, column, isUnavailable);
      if (isUnavailable) unavailable.push(cell.name);
      columns.push(cell.name);
      values.push(text);
      length += text?.length ?? 0;
      if (cell.isKey) keyValues += `${text}\0`;
    }
    if (columns.length === 0) throw new DataError('The record has only nulls, and the table has no column for them.');
    let defaulted: string[] | undefined;
    for (const column of (action === 'upsert' && this.#lost?.get(row.byName)) || []) {
      if (column.isRequired) defaulted = [...(defaulted ?? []), column.name];
      else {
        columns.push(column.name);
        values.push(this.#dialect.valueOf({ value: null }, column));
      }
    }
    if (action === 'update' && columns.length === key.length) return;
    const shape = { action, table: this.#table, columns, key, defaulted };
    const keyText = changesRow ? keyValues : undefined;
    let last = this.all.at(-1);
    const isAlike = last && isSameShape(last.shape, shape) && areSame(last.unavailable, unavailable);
    const hasRoom = last && isAlike && this.#dialect.fits(shape, last.rows.length + 1, this.#length + length);
    if (last === undefined || !hasRoom || (keyText !== undefined && this.#keys.has(keyText))) {
      last = { shape, unavailable, rows: [] };
      this.all.push(last);
      this.#keys.clear();
      this.#length = 0;
    }
    this.#length += length;
    last.rows.push({ record, values });
    if (keyText !== undefined) this.#keys.add(keyText);
  }

  #actionOf({ effect, key }: SinkRow): StatementShape['action'] {
    const { 'insert.mode': mode, 'pk.mode': keyMode } = this.#config;
    if (effect !== 'write') return effect;
    if (mode !== 'insert' || keyMode !== 'kafka') return mode;
    // If the primary key is the Kafka coordinates, an existing row with the same values is a repeated record, and is skipped.
    const primary = (this.#columns?.all ?? []).filter(({ isKey }) => isKey);
    return primary.length === key.length && key.every((name) => this.#columns?.get(name)?.isKey) ? 'insert-new' : 'insert';
  }

  #textOf(cell: Cell, column: Column | undefined, isUnavailable: boolean): TextValue {
    if (column === undefined) {
      const advice =
        this.#config['auto.evolve'] || this.#columns === undefined
          ? "The record's columns cannot be made: it has too many, a wrong default, or a name that the database reserves, such as xmin."
          : 'Add it, set auto.evolve=true, or leave the field out with fields.whitelist.';
      throw new DataError(`The table ${quotedName(this.#table)} has no column ${JSON.stringify(cell.name)}. ${advice}`);
    }
    try {
      const text = this.#dialect.valueOf(isUnavailable ? standInFor(cell, column) : cell, column);
      if (!isUnavailable) this.#checkValue(cell, text, column);
      return text;
    } catch (error) {
      throw error instanceof DataError ? new DataError(`The column ${cell.name} cannot take its field. ${error.message}`) : error;
    }
  }

  /** Refuses a value that the database would silently turn into another. */
  #checkValue(cell: Cell, text: TextValue, column: Column): void {
    const isFixed = this.#config['auto.evolve'] || this.#columns?.mark === undefined;
    const wider = isFixed ? undefined : widerTypeOf(cell, column, true);
    if (!isRounded(cell, text, column) && (wider === undefined || wider.type === 'bytea')) return;
    const advice = wider === undefined ? 'Give it a wider type.' : 'Give it a wider type, or set auto.evolve=true.';
    throw new DataError(`It is ${column.declared}, which does not hold the value. ${advice}`);
  }
}

function isSameShape(shape: StatementShape, next: StatementShape): boolean {
  const hasSameDefaults = shape.defaulted?.join() === next.defaulted?.join();
  return shape.action === next.action && areSame(shape.columns, next.columns) && areSame(shape.key, next.key) && hasSameDefaults;
}

/**
 * Recognizes the placeholders in change events. PostgreSQL does not send a large value that an update left unchanged, so change capture
 * sends a placeholder that fits the schema.
 *
 * Returns the value to insert into a new row where the record has only the placeholder for an unsent value. It adapts the placeholder to
 * array and JSON columns. Null is not used, because it would look like a real value, and the column may not allow it.
 */
function standInFor(placeholder: Data, { type, isArray }: ColumnType): Data {
  const { schema, value } = placeholder;
  if (isArray && type !== 'text') return { value: [] };
  const isJson = type.startsWith('json') || schema?.name === JSON_TEXT;
  return isJson && typeof value === 'string' && !value.startsWith('{') ? { value: { [value]: value } } : placeholder;
}
