/** Asks the server how its tables are defined now. */
import { type Connection, errnoOf, literal, qualified } from './connection.ts';
import { applyStatement, Definitions, normalCharset, type Table, type TableName } from './ddl/index.ts';
import { dottedName, type Filters } from './filters.ts';
import { withExactLabels } from './labels.ts';
import type { Server } from './server.ts';

export interface TableDescription {
  /** The text of SHOW CREATE TABLE. */
  readonly ddl: string;
  readonly table: Table;
}

/** The current definitions of a server's databases and tables. */
export interface SchemaDescription {
  readonly definitions: Definitions;
  /** Each database's default collation, by database name. */
  readonly collations: ReadonlyMap<string, string>;
  /** The tables that have a definition, sorted by name. */
  readonly tables: readonly TableDescription[];
  /** The tables that have no definition, with a sentence that says why. */
  readonly failures: readonly { readonly name: TableName; readonly reason: string }[];
}

const SHOW_HIDDEN_KEYS = 'show_gipk_in_create_table_and_information_schema';
/** The errors for a database and a table that do not exist. */
export const MISSING = [1049, 1146];
/** The errors for a database and a table that the user may not use. */
export const FORBIDDEN = [1044, 1142];

const byName = (a: TableName, b: TableName) => (dottedName(a) < dottedName(b) ? -1 : 1);

/** Lists the tables whose definitions the connector tracks (see `Filters.follows`) and that the user can see, sorted by name. */
export async function listTables(sql: Connection, filters: Filters): Promise<TableName[]> {
  const databases = (await sql.query('SHOW DATABASES')).map(([name = '']) => name).filter(filters.database);
  const tables: TableName[] = [];
  for (const database of databases) {
    const where = `TABLE_SCHEMA = ${literal(database)} AND TABLE_TYPE IN ('BASE TABLE', 'SYSTEM VERSIONED', 'SEQUENCE')`;
    for (const [found, name = ''] of await sql.query(`SELECT TABLE_SCHEMA, TABLE_NAME FROM information_schema.TABLES WHERE ${where}`))
      if (found === database) tables.push({ database, name });
  }
  return tables.filter(filters.follows).sort(byName);
}

/** Fetches a table's current definition. If that is not possible, returns a sentence that says why. */
export async function describeTable(sql: Connection, server: Server, name: TableName): Promise<TableDescription | string> {
  try {
    if (server.variables[SHOW_HIDDEN_KEYS] === 'OFF') await sql.query(`SET SESSION ${SHOW_HIDDEN_KEYS} = ON`);
    const ddl = (await sql.query(`SHOW CREATE TABLE ${qualified(name)}`))[0]?.[1] ?? '';
    // SHOW CREATE TABLE spells out all defaults, so none must be inferred, whatever the server's settings.
    const [change] = applyStatement(new Definitions(server), { sql: ddl, database: name.database, explicitDefaultsForTimestamp: true });
    if (change?.kind === 'create') return { ddl, table: await withExactLabels(sql, change.table) };
    return `Its definition cannot be read. ${change !== undefined && 'reason' in change ? change.reason : ''}`.trim();
  } catch (error) {
    if (MISSING.includes(errnoOf(error))) return 'The server does not have it any more.';
    if (FORBIDDEN.includes(errnoOf(error))) return 'The user may not see its definition, which needs a right to the whole table.';
    throw error;
  }
}

/** Fetches the current definitions of the databases and tables that the connector tracks. `isWanted` can restrict the tables further. */
export async function describeAll(
  sql: Connection,
  { server, filters }: { readonly server: Server; readonly filters: Filters },
  isWanted: (name: TableName) => boolean = () => true,
): Promise<SchemaDescription> {
  const definitions = new Definitions(server);
  const collations = new Map<string, string>();
  const databases = await sql.query(
    'SELECT SCHEMA_NAME, DEFAULT_CHARACTER_SET_NAME, DEFAULT_COLLATION_NAME FROM information_schema.SCHEMATA',
  );
  for (const [name = '', charset = '', collation = ''] of databases) {
    if (!filters.database(name)) continue;
    definitions.setDatabase({ name, charset: normalCharset(charset) });
    collations.set(name, collation);
  }
  const tables: TableDescription[] = [];
  const failures: SchemaDescription['failures'][number][] = [];
  for (const name of (await listTables(sql, filters)).filter(isWanted)) {
    const found = await describeTable(sql, server, name);
    if (typeof found === 'string') {
      failures.push({ name, reason: found });
      definitions.setUnknown(name);
    } else {
      tables.push(found);
      definitions.setTable(found.table);
    }
  }
  return { definitions, collations, tables, failures };
}
