/** The sink's SQL text. Values are parameters without a type, so PostgreSQL reads each by its column's type and never cuts one short. */
import { qualified, quoted, type TableName } from '../sql.ts';
import type { ColumnType } from './values.ts';

/** The protocol counts a statement's parameters in 16 bits. */
export const MAX_PARAMETERS = 65_535;

export const SESSION = 'SELECT current_database(), current_schema()';
export const BEGIN = 'BEGIN ISOLATION LEVEL READ COMMITTED';
export const COMMIT = 'COMMIT';
export const ROLLBACK = 'ROLLBACK';
export const CHECK_CONSTRAINTS = 'SET CONSTRAINTS ALL IMMEDIATE';
export const SAVEPOINT = 'SAVEPOINT rows';
export const RELEASE = 'RELEASE rows';
export const UNDO = 'ROLLBACK TO rows; RELEASE rows';
/** While ALTER TABLE waits for its lock, everybody else waits behind it. */
export const BEGIN_DEFINITION = `${BEGIN}; SET LOCAL lock_timeout = '5s'`;
/** Takes a table's name. IF NOT EXISTS alone fails when two sessions create a table at once. */
export const LOCK_DEFINITION = "SELECT pg_advisory_xact_lock(hashtext('flotilla-jdbc-sink'), hashtext($1))";

export interface NewColumn extends ColumnType {
  readonly name: string;
  readonly isRequired: boolean;
  readonly default: string | null;
}

/** What the rows of one statement have in common. */
export interface Shape {
  /** `insert-new` leaves out a row whose key is there. */
  readonly action: 'insert' | 'insert-new' | 'upsert' | 'update' | 'delete';
  readonly table: TableName;
  /** In the order of each row's values. They include the key's. */
  readonly columns: readonly string[];
  readonly key: readonly string[];
}

export function createTable(table: TableName, columns: readonly NewColumn[], key: readonly string[]): string {
  const parts = [...columns.map(definitionOf), ...(key.length > 0 ? [`PRIMARY KEY (${listOf(key)})`] : [])];
  return `CREATE TABLE IF NOT EXISTS ${qualified(table)} (${parts.join(', ')})`;
}

/** The rows that are there have no value for the new columns, so none is required. */
export function addColumns(table: TableName, columns: readonly NewColumn[]): string {
  const parts = columns.map((column) => `ADD COLUMN IF NOT EXISTS ${definitionOf({ ...column, isRequired: false })}`);
  return `ALTER TABLE ${qualified(table)} ${parts.join(', ')}`;
}

function definitionOf({ name, type, isArray, isRequired, default: text }: NewColumn): string {
  // A definition takes no parameters. This form of a literal means the same whatever standard_conforming_strings is.
  const rule = text === null ? (isRequired ? ' NOT NULL' : '') : ` DEFAULT E'${text.replace(/['\\]/g, '$&$&')}'`;
  return `${quoted(name)} ${type}${isArray ? '[]' : ''}${rule}`;
}

export function statementOf({ action, table, columns, key }: Shape, rowCount: number): string {
  const target = qualified(table);
  const others = columns.filter((name) => !key.includes(name));
  const rows = Array.from({ length: rowCount }, (_, row) => columns.map((_, at) => `$${row * columns.length + at + 1}`).join(','));
  if (action !== 'update' && action !== 'delete') {
    // A copy of a table may generate its key as the original does. The record's key must count, or later changes would miss the row.
    const overriding = key.length > 0 ? ' OVERRIDING SYSTEM VALUE' : '';
    const insert = `INSERT INTO ${target} AS t (${listOf(columns)})${overriding} VALUES (${rows.join('),(')})`;
    if (action === 'insert') return insert;
    const changes = action === 'upsert' ? others.map((name) => `${quoted(name)} = EXCLUDED.${quoted(name)}`) : [];
    return `${insert} ON CONFLICT (${listOf(key)}) DO ${changes.length > 0 ? `UPDATE SET ${changes.join(', ')}` : 'NOTHING'}`;
  }
  // A first row of nulls gives the parameters their types, and matches no key.
  const types = columns.map((name) => `(NULL::${target}).${quoted(name)}`).join(',');
  const values = `(VALUES ${[types, ...rows].map((row, at) => `(${at},${row})`).join(',')}) AS v`;
  const given = (name: string) => `v.column${columns.indexOf(name) + 2}`;
  const matches = key.map((name) => `t.${quoted(name)} = ${given(name)}`).join(' AND ');
  if (action === 'delete') return `DELETE FROM ${target} AS t USING ${values} WHERE ${matches}`;
  // Different texts can be the same key, as 1.0 and 1.00 are. The last one counts.
  const givenKey = key.map(given).join(', ');
  const latest = `(SELECT DISTINCT ON (${givenKey}) * FROM ${values} ORDER BY ${givenKey}, v.column1 DESC) AS v`;
  const changes = others.map((name) => `${quoted(name)} = ${given(name)}`).join(', ');
  return `UPDATE ${target} AS t SET ${changes} FROM ${latest} WHERE ${matches}`;
}

function listOf(names: readonly string[]): string {
  return names.map(quoted).join(', ');
}
