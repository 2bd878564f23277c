// Reads the clauses of ALTER TABLE. MariaDB's IF EXISTS and IF NOT EXISTS look at the table as it was before the statement.

import { type CharsetChoice, takeCharset } from './charsets.ts';
import { type ColumnClause, readColumn, readDefault } from './column-clause.ts';
import { UnsupportedDdlError } from './dialect.ts';
import { type ColumnEdit, type DroppedKey, isSameName, readElements, TableEdit, takeOption, takeTableConstraint } from './edit.ts';
import { cascadingKeys } from './layout.ts';
import type { TokenReader } from './reader.ts';
import type { Column, Table } from './table.ts';

/** The clauses for partitions. They come last in a statement and change no column, so parsing stops at them. */
const PARTITION_CLAUSES = [
  ...['ADD', 'DROP', 'DISCARD', 'IMPORT', 'TRUNCATE', 'COALESCE', 'REORGANIZE', 'EXCHANGE', 'ANALYZE', 'CHECK', 'OPTIMIZE']
    .concat('REBUILD', 'REPAIR', 'CONVERT')
    .map((verb) => `${verb} PARTITION`),
  ...['PARTITION BY', 'REMOVE PARTITIONING', 'UPGRADE PARTITIONING', 'CONVERT TABLE', 'SECONDARY_LOAD', 'SECONDARY_UNLOAD'],
];
/** The clauses for partitions that are known to keep all rows. The server refuses them if a row would have no partition. */
const ROW_KEEPING_CLAUSES = [
  ...['ADD', 'COALESCE', 'ANALYZE', 'CHECK', 'OPTIMIZE', 'REBUILD'].map((verb) => `${verb} PARTITION`),
  ...['PARTITION BY', 'REMOVE PARTITIONING', 'SECONDARY_LOAD', 'SECONDARY_UNLOAD'],
];
const IGNORED = [
  'FORCE',
  'ENABLE KEYS',
  'DISABLE KEYS',
  'WITH VALIDATION',
  'WITHOUT VALIDATION',
  'DISCARD TABLESPACE',
  'IMPORT TABLESPACE',
];

export function readAlterClauses(reader: TokenReader, table: Table): TableEdit {
  const edit = new TableEdit();
  let clauses = 0;
  for (; !reader.isAtEnd && !reader.sees(...PARTITION_CLAUSES); clauses++) {
    const verb = reader.take('ADD', 'DROP', 'CHANGE', 'MODIFY', 'ALTER', 'RENAME', 'CONVERT TO', 'ORDER BY');
    if (verb === 'ADD') readAdd(reader, edit, table);
    else if (verb === 'DROP') readDrop(reader, edit, table);
    else if (verb === 'CHANGE' || verb === 'MODIFY') readChange(reader, edit, table, verb);
    else if (verb === 'ALTER') readAlter(reader, edit, table);
    else if (verb === 'RENAME') readRename(reader, edit, table);
    else if (verb === 'CONVERT TO') readConvert(reader, edit);
    else if (verb === 'ORDER BY') reader.list(() => [reader.columnName(), reader.take('ASC', 'DESC')]);
    else if (!reader.take(...IGNORED)) {
      if (!takeOption(reader, edit)) reader.fail();
      // Options need no commas between them.
      if (!reader.sees(',')) continue;
    }
    if (!reader.take(',') && !reader.sees(...PARTITION_CLAUSES)) reader.expectEnd();
  }
  if (reader.dialect.isMariadb && clauses > 1) checkDroppedCascades(table, edit);
  const partitionClause = reader.sees(...PARTITION_CLAUSES);
  if (partitionClause !== undefined && !keepsRows(reader)) edit.doubtfulClause = partitionClause;
  return edit;
}

/** Whether the clause for partitions that comes next keeps all rows. It may consume the rest of the statement. */
function keepsRows(reader: TokenReader): boolean {
  if (!reader.take('REORGANIZE PARTITION')) return reader.sees(...ROW_KEEPING_CLAUSES) !== undefined;
  // New ranges must cover the old ones. New lists need not, and the server then deletes the rows that they leave out.
  while (!reader.isAtEnd && !reader.sees('VALUES')) reader.next();
  return reader.sees('VALUES LESS THAN') !== undefined;
}

/**
 * Treats a DROP CONSTRAINT of a cascading foreign key as DDL that cannot be followed. If another clause makes MariaDB copy the table, the
 * foreign key may survive the drop. The connector refuses cascading keys, so it must know whether this one still exists.
 */
function checkDroppedCascades(table: Table, { droppedKeys }: TableEdit): void {
  for (const { name } of cascadingKeys(table))
    if (droppedKeys.some((dropped) => dropped.kind === 'constraint' && isSameName(dropped.name, name)))
      throw new UnsupportedDdlError(`It is not known whether the server has dropped the foreign key ${name}.`);
}

function hasColumn(table: Table, name: string): boolean {
  return table.columns.some((column) => isSameName(column.name, name));
}

function readColumnPosition(reader: TokenReader): Pick<ColumnEdit, 'after'> {
  if (reader.take('FIRST')) return { after: null };
  return reader.take('AFTER') ? { after: reader.identifier() } : {};
}

/**
 * Adds a column clause that has IF EXISTS or IF NOT EXISTS. `isWanted` says whether that condition holds. Keys that the clause declares
 * inline are added either way, as if they had IF NOT EXISTS.
 */
function addIf(edit: TableEdit, column: ColumnEdit, isWanted: boolean): void {
  if (isWanted) edit.addColumn({ ...column, clause: { ...column.clause, keys: [] } });
  edit.keys.push(...column.clause.keys.map((key) => ({ ...key, ifNotExists: true })));
}

function readAdd(reader: TokenReader, edit: TableEdit, table: Table): void {
  if (reader.take('SYSTEM VERSIONING')) edit.versioned = true;
  else if (reader.take('COLUMN') || !takeTableConstraint(reader, edit)) {
    const ifNotExists = reader.take('IF NOT EXISTS');
    const isNew = ({ name }: ColumnClause) => !hasColumn(table, name) && !edit.columns.some(({ clause }) => isSameName(clause.name, name));
    if (reader.sees('(')) readElements(reader, edit, (clause) => !ifNotExists || isNew(clause));
    else {
      const column = { clause: readColumn(reader), ...readColumnPosition(reader) };
      if (ifNotExists) addIf(edit, column, isNew(column.clause));
      else edit.addColumn(column);
    }
  }
}

function readDrop(reader: TokenReader, edit: TableEdit, table: Table): void {
  const dropKey = (kind: DroppedKey['kind']) => {
    const ifExists = reader.take('IF EXISTS') !== undefined;
    edit.droppedKeys.push({ kind, name: reader.columnName(), ifExists });
  };
  if (reader.take('PRIMARY KEY')) edit.droppedKeys.push({ kind: 'index', name: 'PRIMARY', ifExists: false });
  else if (reader.take('INDEX', 'KEY')) dropKey('index');
  else if (reader.take('FOREIGN KEY')) dropKey('foreign key');
  else if (reader.take('CHECK')) reader.identifier();
  else if (reader.take('CONSTRAINT')) dropKey('constraint');
  else if (reader.take('SYSTEM VERSIONING')) edit.versioned = false;
  else if (reader.take('PERIOD FOR', 'PERIOD IF EXISTS FOR')) {
    if (isSameName(reader.identifier(), table.period?.name)) edit.period = null;
  } else {
    reader.take('COLUMN');
    const ifExists = reader.take('IF EXISTS');
    const name = reader.columnName();
    reader.take('RESTRICT', 'CASCADE');
    const isThere = hasColumn(table, name) && !edit.droppedColumns.some((dropped) => isSameName(dropped, name));
    if (!ifExists || isThere) edit.droppedColumns.push(name);
  }
}

function readChange(reader: TokenReader, edit: TableEdit, table: Table, verb: 'CHANGE' | 'MODIFY'): void {
  reader.take('COLUMN');
  const ifExists = reader.take('IF EXISTS');
  const oldName = verb === 'CHANGE' ? reader.columnName() : undefined;
  const clause = readColumn(reader);
  const column = { clause, replaces: oldName ?? clause.name, ...readColumnPosition(reader) };
  if (ifExists) addIf(edit, column, hasColumn(table, column.replaces));
  else edit.addColumn(column);
}

function readAlter(reader: TokenReader, edit: TableEdit, table: Table): void {
  if (reader.take('INDEX', 'KEY', 'CHECK', 'CONSTRAINT')) {
    reader.take('IF EXISTS');
    reader.identifier();
    reader.expect('VISIBLE', 'INVISIBLE', 'IGNORED', 'NOT IGNORED', 'ENFORCED', 'NOT ENFORCED');
    return;
  }
  reader.take('COLUMN');
  const ifExists = reader.take('IF EXISTS');
  const name = reader.columnName();
  const action = reader.expect('SET DEFAULT', 'DROP DEFAULT', 'SET VISIBLE', 'SET INVISIBLE');
  const value = action === 'SET DEFAULT' ? readDefault(reader) : undefined;
  const adjust = (column: Column): Column => {
    const adjusted = { ...column };
    delete adjusted[action.endsWith('DEFAULT') ? 'default' : 'invisible'];
    return {
      ...adjusted,
      ...(value && !column.period && !column.autoIncrement && { default: value }),
      ...(action === 'SET INVISIBLE' && { invisible: true }),
    };
  };
  if (!ifExists || hasColumn(table, name)) edit.adjustments.push({ name, adjust });
}

function readRename(reader: TokenReader, edit: TableEdit, table: Table): void {
  const what = reader.take('COLUMN', 'INDEX', 'KEY');
  if (what === undefined) {
    readNewTableName(reader);
    return;
  }
  const ifExists = reader.take('IF EXISTS');
  const from = reader.identifier();
  reader.expect('TO');
  const to = reader.identifier();
  if (what !== 'COLUMN') edit.renamedIndexes.push({ from, to });
  else if (!ifExists || hasColumn(table, from))
    edit.adjustments.push({ name: from, newName: to, adjust: (column) => ({ ...column, name: to }) });
}

/** Reads what follows RENAME in the clause that renames the table. */
export function readNewTableName(reader: TokenReader) {
  reader.take('TO', 'AS', '=');
  return reader.tableName();
}

function readConvert(reader: TokenReader, edit: TableEdit): void {
  const choice: CharsetChoice = {};
  while (takeCharset(reader, choice));
  if (choice.charset === 'default')
    throw new UnsupportedDdlError('CONVERT TO CHARACTER SET DEFAULT depends on a setting of the session that the binlog does not have.');
  edit.convertTo = choice.charset ?? reader.fail();
}
