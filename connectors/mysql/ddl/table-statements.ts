// The statements on tables, indexes and sequences. Each function starts after the keyword that names the kind of object.

import { readAlterClauses, readNewTableName } from './alter-clauses.ts';
import { UnsupportedDdlError } from './dialect.ts';
import { isSameName, readElements, TableEdit, takeOption } from './edit.ts';
import { editTable, newTable } from './edit-table.ts';
import type { StatementEffects } from './effects.ts';
import { readParts, skipIndexType } from './key-clause.ts';
import { TokenReader } from './reader.ts';
import type { AlterDetails } from './statement.ts';
import type { Table, TableName } from './table.ts';

const SEQUENCE = `(next_not_cached_value bigint(21) NOT NULL, minimum_value bigint(21) NOT NULL, maximum_value bigint(21) NOT NULL,
  start_value bigint(21) NOT NULL, increment bigint(21) NOT NULL, cache_size bigint(21) unsigned NOT NULL,
  cycle_option tinyint(1) unsigned NOT NULL, cycle_count bigint(21) NOT NULL) SEQUENCE=1`;
const QUERIES = ['SELECT', 'AS', 'IGNORE', 'REPLACE', 'WITH', 'TABLE', 'VALUES', '( SELECT', '( WITH', '( TABLE', '( VALUES', '( ('];
const UNLOGGED_ROWS = [
  ...['DROP PARTITION', 'TRUNCATE PARTITION', 'EXCHANGE PARTITION', 'DISCARD PARTITION', 'IMPORT PARTITION', 'CONVERT PARTITION'],
  ...['CONVERT TABLE', 'DISCARD TABLESPACE', 'IMPORT TABLESPACE'],
];

/** Applies CREATE TABLE or CREATE SEQUENCE. `modifiers` are the words after CREATE, such as `OR REPLACE`. */
export function createTable(reader: TokenReader, effects: StatementEffects, modifiers: readonly string[], isSequence: boolean): void {
  const ifNotExists = reader.take('IF NOT EXISTS');
  const name = reader.tableName();
  const exists = effects.definitions.has(name);
  if (modifiers.includes('TEMPORARY')) {
    // Temporary tables are logged only in statement format. If one hides a real table, later statements could mean either.
    if (exists) effects.forget(name, 'A temporary table of the same name was created, and later statements may mean either.');
  } else if (!(ifNotExists && exists)) {
    if (exists && modifiers.includes('OR REPLACE')) effects.drop(name);
    // MariaDB logs a failed CREATE OR REPLACE, because the old table is gone.
    if (!reader.dialect.hasFailed)
      effects.create(name, () => readTable(isSequence ? new TokenReader(SEQUENCE, reader.dialect) : reader, effects, name));
  }
}

function readTable(reader: TokenReader, effects: StatementEffects, name: TableName): Table {
  if (reader.take('LIKE', '( LIKE')) return { ...effects.known(reader.tableName()), ...name, foreignKeys: [] };
  const edit = new TableEdit();
  if (reader.sees('(') && !reader.sees(...QUERIES)) readElements(reader, edit);
  while (takeOption(reader, edit) || reader.take(','));
  if (reader.take('PARTITION BY')) while (!reader.isAtEnd && !reader.sees('SELECT', 'AS', 'TABLE', '( SELECT')) reader.skip();
  // In row format, the server logs CREATE TABLE … SELECT with explicit columns. A query here means statement format.
  if (reader.sees(...QUERIES)) throw new UnsupportedDdlError('The table was made by a query that was logged as a statement.');
  reader.expectEnd();
  return newTable(name, edit, effects.definitions.database(name.database), reader.dialect);
}

function applyEdit(
  reader: TokenReader,
  effects: StatementEffects,
  name: TableName,
  read: (table: Table) => TableEdit,
  to?: TableName,
): void {
  const apply = (previous: Table) => {
    const edit = read(previous);
    return {
      table: editTable(previous, edit, effects.definitions.database(name.database), reader.dialect),
      details: detailsOf(edit, previous),
    };
  };
  effects.alter(name, apply, to);
}

function detailsOf({ columns, droppedColumns, adjustments, convertTo, doubtfulClause }: TableEdit, previous: Table): AlterDetails {
  const renames = [
    ...columns.map(({ replaces, clause }) => [replaces, clause.name]),
    ...adjustments.map(({ name, newName }) => [name, newName]),
  ].flatMap(([from, to]) => (from === undefined || to === undefined || isSameName(from, to) ? [] : { from, to }));
  return {
    removedColumns: [...droppedColumns, ...renames.map(({ from }) => from)],
    newNames: renames.map(({ to }) => to),
    redefinedColumns:
      convertTo === undefined ? columns.flatMap(({ replaces }) => replaces ?? []) : previous.columns.map(({ name }) => name),
    ...(doubtfulClause !== undefined && { doubtfulClause }),
  };
}

export function alterTable(reader: TokenReader, effects: StatementEffects, modifiers: readonly string[]): void {
  const ifExists = reader.take('IF EXISTS');
  const name = reader.tableName();
  if (ifExists && !effects.mayExist(name)) return;
  reader.skipWait();
  const { to, cause, other } = scanAlter(reader);
  applyEdit(reader, effects, name, (table) => readAlterClauses(reader, table), to);
  if (other && cause === 'CONVERT PARTITION') effects.create(other, () => ({ ...effects.known(name), ...other }));
  if (other && cause === 'CONVERT TABLE') effects.drop(other);
  // With IGNORE, the server deletes the rows that a key, a constraint or the partitions do not allow.
  const why = cause ?? (modifiers.includes('IGNORE') ? 'ALTER IGNORE TABLE' : undefined);
  if (why === undefined) return;
  for (const each of other && cause !== 'CONVERT TABLE' ? [to ?? name, other] : [to ?? name])
    effects.changes.push({ kind: 'unlogged-rows', name: effects.storedName(each), cause: why });
}

/**
 * Scans an ALTER TABLE without consuming it, for a new name (`to`), a clause that changes rows without logging them (`cause`), and a second
 * table (`other`). This works even if the table's definition is unknown.
 */
function scanAlter(reader: TokenReader): { to?: TableName; cause?: string; other?: TableName } {
  const start = reader.position;
  const found: ReturnType<typeof scanAlter> = {};
  while (!reader.isAtEnd) {
    const cause = reader.keyword(2) === 'BY' ? undefined : reader.sees(...UNLOGGED_ROWS);
    if (cause) found.cause = cause;
    if (reader.take('TABLE')) found.other = reader.tableName();
    else if (reader.take('RENAME COLUMN', 'RENAME INDEX', 'RENAME KEY', 'RENAME') === 'RENAME') found.to = readNewTableName(reader);
    else reader.skip();
  }
  reader.position = start;
  return found;
}

export function renameTables(reader: TokenReader, effects: StatementEffects): void {
  const ifExists = reader.take('IF EXISTS');
  const pairs = reader.list(() => {
    const from = reader.tableName();
    reader.skipWait();
    reader.expect('TO');
    return [from, reader.tableName()] as const;
  });
  reader.expectEnd();
  const { definitions } = effects;
  // Works out whether RENAME … IF EXISTS found the table `from`. If `from` is not tracked, assume that it was found, unless `to` already
  // exists.
  const isFound = (from: TableName, to: TableName) => definitions.has(from) || (effects.mayExist(from) && !definitions.has(to));
  for (const [from, to] of pairs) if (!ifExists || isFound(from, to)) effects.rename(from, to);
}

export function dropTables(reader: TokenReader, effects: StatementEffects, modifiers: readonly string[]): void {
  if (modifiers.includes('TEMPORARY')) return;
  const ifExists = reader.take('IF EXISTS') !== undefined;
  for (const name of reader.list(() => reader.tableName())) effects.drop(name, ifExists);
}

export function truncateTable(reader: TokenReader, effects: StatementEffects): void {
  reader.take('TABLE');
  effects.changes.push({ kind: 'truncate', name: effects.storedName(reader.tableName()) });
}

/** Applies REPAIR TABLE, which may discard damaged rows. InnoDB does not support it, but the server logs it anyway. */
export function repairTables(reader: TokenReader, effects: StatementEffects): void {
  reader.take('NO_WRITE_TO_BINLOG', 'LOCAL');
  if (!reader.take('TABLE', 'TABLES')) return;
  for (const name of reader.list(() => reader.tableName())) {
    const table = effects.definitions.table(name);
    const isUnchanged = table === undefined ? !effects.mayExist(name) : (table.engine ?? 'innodb') === 'innodb';
    if (!isUnchanged) effects.changes.push({ kind: 'unlogged-rows', name: effects.storedName(name), cause: 'REPAIR TABLE' });
  }
}

export function createIndex(reader: TokenReader, effects: StatementEffects, modifiers: readonly string[]): void {
  const ifNotExists = reader.take('IF NOT EXISTS') !== undefined;
  const name = reader.identifier();
  skipIndexType(reader);
  reader.expect('ON');
  applyEdit(reader, effects, reader.tableName(), () => {
    const edit = new TableEdit();
    if (modifiers.includes('OR REPLACE')) edit.droppedKeys.push({ kind: 'index', name, ifExists: true });
    edit.keys.push({ kind: modifiers.includes('UNIQUE') ? 'unique' : 'other', name, ifNotExists, ...readParts(reader) });
    return edit;
  });
}

export function dropIndex(reader: TokenReader, effects: StatementEffects): void {
  const edit = new TableEdit();
  const ifExists = reader.take('IF EXISTS') !== undefined;
  edit.droppedKeys.push({ kind: 'index', name: reader.identifier(), ifExists });
  reader.expect('ON');
  applyEdit(reader, effects, reader.tableName(), () => edit);
}
