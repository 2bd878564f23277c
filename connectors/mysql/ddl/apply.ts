import { alterDatabase, createDatabase, dropDatabase } from './database-statements.ts';
import type { Definitions } from './definitions.ts';
import { dialectOf, UnsupportedDdlError } from './dialect.ts';
import { StatementEffects } from './effects.ts';
import { TokenReader } from './reader.ts';
import type { Statement, StatementChange } from './statement.ts';
import type { TableName } from './table.ts';
import {
  alterTable,
  createIndex,
  createTable,
  dropIndex,
  dropTables,
  renameTables,
  repairTables,
  truncateTable,
} from './table-statements.ts';

// Finds the tables that a statement may have written to. A row binlog has such statements only from a session that chose
// another format, as pt-table-checksum and the heartbeat of Amazon RDS do.

const DML_VERBS = ['INSERT', 'REPLACE', 'UPDATE', 'DELETE', 'LOAD', 'WITH'] as const;

/** Statements that change neither a table's definition nor its rows. */
const HARMLESS_VERBS = [
  ...['BEGIN', 'START', 'COMMIT', 'ROLLBACK', 'SAVEPOINT', 'RELEASE', 'XA', 'SET', 'USE', 'GRANT', 'REVOKE', 'FLUSH'],
  ...['ANALYZE', 'OPTIMIZE', 'INSTALL', 'UNINSTALL'],
];
/** Objects whose CREATE, ALTER, DROP or RENAME changes no table. The last three words begin only views and stored programs. */
const HARMLESS_OBJECTS = [
  ...['VIEW', 'TRIGGER', 'PROCEDURE', 'FUNCTION', 'AGGREGATE', 'EVENT', 'PACKAGE', 'LIBRARY', 'USER', 'ROLE', 'SERVER', 'INSTANCE'],
  ...['TABLESPACE', 'UNDO', 'LOGFILE', 'RESOURCE', 'REFERENCE SYSTEM', 'JSON', 'MASKING', 'DEFINER', 'ALGORITHM', 'SQL SECURITY'],
];
const MODIFIERS = ['OR REPLACE', 'TEMPORARY', 'ONLINE', 'OFFLINE', 'IGNORE', 'UNIQUE', 'FULLTEXT', 'SPATIAL', 'VECTOR'];

/**
 * Applies one statement that the server has executed to `definitions`, and returns its effects in order. It does not throw for a statement
 * that it cannot interpret, but returns an `unreadable` or `unknown` effect.
 * @param isFollowed Returns true if a table is tracked, so that `definitions` would have it if it existed. For IF EXISTS, an untracked
 * table is assumed to exist.
 */
export function applyStatement(definitions: Definitions, statement: Statement, isFollowed = (_: TableName) => true): StatementChange[] {
  const effects = new StatementEffects(definitions, isFollowed);
  try {
    follow(new TokenReader(statement.sql, dialectOf(definitions.server, statement)), effects);
    return effects.changes;
  } catch (error) {
    if (!(error instanceof UnsupportedDdlError)) throw error;
    return [{ kind: 'unreadable', reason: error.message }];
  }
}

function follow(reader: TokenReader, effects: StatementEffects): void {
  // Skip MariaDB's SET STATEMENT … FOR. If it sets sql_mode, the event already has that value.
  while (reader.take('SET STATEMENT')) while (!reader.take('FOR')) reader.skip();
  // MariaDB's ANALYZE carries out the statement that follows it.
  if (reader.take('ANALYZE FORMAT =')) reader.next();
  else if (reader.sees(...DML_VERBS.map((verb) => `ANALYZE ${verb}`))) reader.next();
  if (reader.isAtEnd || reader.sees(...HARMLESS_VERBS)) return;
  if (reader.sees('SELECT', 'DO')) throw new UnsupportedDdlError('A stored function changed rows, and only its call was logged.');
  if (reader.sees(...DML_VERBS))
    effects.changes.push({ kind: 'dml', names: readWrittenTables(reader).map((name) => effects.storedName(name)) });
  else if (reader.take('TRUNCATE')) truncateTable(reader, effects);
  else if (reader.take('REPAIR')) repairTables(reader, effects);
  else followDefinition(reader, effects);
}

function followDefinition(reader: TokenReader, effects: StatementEffects): void {
  const verb = reader.expect('CREATE', 'ALTER', 'DROP', 'RENAME');
  const modifiers = reader.takeAll(...MODIFIERS);
  if (reader.sees(...HARMLESS_OBJECTS)) return;
  const object = reader.expect('TABLE', 'TABLES', 'SEQUENCE', 'INDEX', 'DATABASE', 'SCHEMA');
  if (object === 'INDEX') (verb === 'CREATE' ? createIndex : dropIndex)(reader, effects, modifiers);
  else if (object === 'DATABASE' || object === 'SCHEMA')
    (verb === 'CREATE' ? createDatabase : verb === 'ALTER' ? alterDatabase : dropDatabase)(reader, effects, modifiers);
  else if (verb === 'CREATE') createTable(reader, effects, modifiers, object === 'SEQUENCE');
  else if (verb === 'DROP') dropTables(reader, effects, modifiers);
  else if (verb === 'RENAME') renameTables(reader, effects);
  else if (object !== 'SEQUENCE') alterTable(reader, effects, modifiers);
}

function readWrittenTables(reader: TokenReader): TableName[] {
  if (reader.take('WITH')) while (!reader.sees('UPDATE', 'DELETE')) reader.skip();
  const verb = reader.expect(...DML_VERBS);
  if (verb === 'LOAD') while (!reader.take('INTO TABLE')) reader.next();
  reader.takeAll('LOW_PRIORITY', 'HIGH_PRIORITY', 'DELAYED', 'QUICK', 'IGNORE', 'INTO');
  if (verb === 'UPDATE') return readTableReferences(reader);
  if (verb !== 'DELETE') return [reader.tableName()];
  // The names before FROM or USING may be aliases, so the tables are read from what follows.
  while (!reader.take('FROM')) reader.next();
  const start = reader.position;
  while (!reader.isAtEnd && !reader.sees('USING', 'JOIN', 'WHERE')) reader.skip();
  if (!reader.take('USING')) reader.position = start;
  return readTableReferences(reader);
}

/** Returns each table of a join, also those that are only read. */
function readTableReferences(reader: TokenReader): TableName[] {
  const names: TableName[] = [];
  const endings = ['SET', 'WHERE', 'ORDER BY', 'LIMIT', 'RETURNING', ')'];
  do {
    if (reader.sees('( SELECT', '( WITH')) reader.skip();
    else if (reader.take('(')) {
      names.push(...readTableReferences(reader));
      reader.expect(')');
    } else names.push(reader.tableName());
    while (!reader.isAtEnd && !reader.sees(',', 'JOIN', 'STRAIGHT_JOIN', ...endings))
      if (!reader.take('FOR JOIN', 'FOR ORDER BY')) reader.skip();
  } while (reader.take(',', 'JOIN', 'STRAIGHT_JOIN'));
  return names;
}
