// Works out a table's columns after an edit, in the server's two passes: first over the old columns, then over the clauses.

import { convertColumn, resizeChanged, resolveType } from './data-type.ts';
import { type Dialect, UnsupportedDdlError } from './dialect.ts';
import { type ColumnEdit, isSameName, type TableEdit } from './edit.ts';
import { type Column, isBoolean, type Table } from './table.ts';

const GENERATED_KEY = 'my_row_id';

/** A column after the edit, and where it came from. */
export interface EditedColumn {
  column: Column;
  /** The column's name before the edit. Undefined for a new column. */
  readonly oldName?: string;
  /** The clause that adds or redefines the column. Undefined if there is none. */
  readonly definedBy?: ColumnEdit;
}

/** The character sets that apply to the columns in one CREATE TABLE or ALTER TABLE. */
export interface EditCharsets {
  /** The table's default character set after the edit. */
  readonly table: string;
  /** The character set of a CONVERT TO CHARACTER SET clause, if there is one. */
  readonly convertTo: string | undefined;
}

export function editColumns(table: Table, edit: TableEdit, charsets: EditCharsets, dialect: Dialect): EditedColumn[] {
  const missing = (name: string) =>
    new UnsupportedDdlError(`The statement names the column ${name}, which the table is not known to have.`);
  const define = (definedBy: ColumnEdit, old?: Column) => ({ column: buildColumn(definedBy, old, charsets, dialect), definedBy });
  const dropped = [...edit.droppedColumns];
  const adjustments = [...edit.adjustments];
  const placed = table.columns.flatMap((old): EditedColumn[] => {
    if (remove(dropped, (name) => isSameName(name, old.name))) return [];
    const change = edit.columns.find(({ replaces }) => isSameName(replaces, old.name));
    if (change) return [{ ...define(change, old), oldName: old.name }];
    const column = charsets.convertTo === undefined ? old : convertColumn(old, charsets.convertTo, dialect);
    const adjustment = remove(adjustments, ({ name }) => isSameName(name, old.name));
    return [{ column: adjustment?.adjust(column) ?? column, oldName: old.name }];
  });
  if (dropped[0] !== undefined) throw missing(dropped[0]);
  for (const each of edit.columns) {
    const { replaces, after } = each;
    const isInPlace = placed.some(({ definedBy }) => definedBy === each);
    if (isInPlace && after === undefined) continue;
    // MariaDB can change a column that the same statement has added.
    if (
      !isInPlace &&
      replaces !== undefined &&
      !remove(placed, ({ column, definedBy }) => !!definedBy && isSameName(column.name, replaces))
    )
      throw missing(replaces);
    const entry = remove(placed, ({ definedBy }) => definedBy === each) ?? define(each);
    const before = typeof after === 'string' ? placed.findIndex(({ column }) => isSameName(column.name, after)) : -1;
    if (typeof after === 'string' && before < 0) throw missing(after);
    placed.splice(after === undefined ? placed.length : before + 1, 0, entry);
  }
  for (const { name, adjust } of adjustments) {
    const entry = placed.find(({ column }) => isSameName(column.name, name));
    if (entry === undefined) throw missing(name);
    entry.column = adjust(entry.column);
  }
  if (hasGeneratedKey(table, dialect)) placed.sort((a, b) => Number(isGeneratedKey(b)) - Number(isGeneratedKey(a)));
  checkNames(placed);
  if (!dialect.explicitDefaultsForTimestamp) addTimestampDefaults(placed);
  return placed;
}

/** Takes the first match out of a list. */
function remove<Item>(items: Item[], matches: (item: Item) => boolean): Item | undefined {
  const at = items.findIndex(matches);
  return at < 0 ? undefined : items.splice(at, 1)[0];
}

function buildColumn({ clause }: ColumnEdit, old: Column | undefined, charsets: EditCharsets, dialect: Dialect): Column {
  const type = resolveType(clause.type, charsets.table, charsets.convertTo, dialect);
  // MariaDB's generated columns are always nullable.
  const isExempt = dialect.isMariadb && clause.attributes.generated !== undefined;
  const isOldTimestamp = type.type === 'timestamp' && !dialect.explicitDefaultsForTimestamp && !isExempt;
  const column = { name: clause.name, ...type, nullable: !isOldTimestamp, ...clause.attributes };
  if (old && isBoolean(old) && type.type === 'tinyint' && type.length === 1) return { ...column, declaredType: old.declaredType };
  return old && charsets.convertTo ? resizeChanged(column, clause.type, old, dialect) : column;
}

/**
 * Whether the table has MySQL's generated invisible primary key, which stays the first column whatever FIRST says. Like the server, this
 * recognizes the key by its name and attributes.
 */
function hasGeneratedKey({ columns: [first], indexes, engine = 'innodb' }: Table, { server, isMariadb }: Dialect): boolean {
  if (isMariadb || server.version < 80_030 || engine !== 'innodb' || !isSameName(first?.name, GENERATED_KEY)) return false;
  const parts = indexes.find(({ kind }) => kind === 'primary')?.parts;
  const isKey = parts?.length === 1 && parts[0]?.column === first?.name;
  return Boolean(isKey && first?.type === 'bigint' && first.unsigned && first.autoIncrement && first.invisible);
}

function isGeneratedKey({ oldName, definedBy }: EditedColumn): boolean {
  return isSameName(oldName, GENERATED_KEY) && definedBy?.after === undefined;
}

function checkNames(placed: readonly EditedColumn[]): void {
  const names = new Set<string>();
  for (const { column } of placed) {
    if (names.has(column.name.toLowerCase())) throw new UnsupportedDdlError(`The table would have the column ${column.name} twice.`);
    names.add(column.name.toLowerCase());
  }
}

/**
 * Adds the implicit defaults that TIMESTAMP columns get without `explicit_defaults_for_timestamp`: CURRENT_TIMESTAMP for the first column,
 * and the zero timestamp for the others.
 */
function addTimestampDefaults(placed: readonly EditedColumn[]): void {
  for (const [at, entry] of placed.filter(({ column }) => column.type === 'timestamp').entries()) {
    const { column, definedBy } = entry;
    if (!definedBy || column.nullable || column.default || column.generated || column.period) continue;
    const isNow = at === 0 && !column.onUpdate;
    entry.column = {
      ...column,
      default: isNow ? { kind: 'now', text: 'CURRENT_TIMESTAMP' } : { kind: 'string', text: '0000-00-00 00:00:00' },
    };
  }
}
