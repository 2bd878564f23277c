/**
 * Finds the tables that the revision 0 of the connector may have written wrongly. Where it can, it looks for a row that proves this,
 * because a scan costs far less than a resync, and a table without a key cannot be resynced at all.
 */

import { ConnectorError } from 'flotilla/connect';
import { dotted } from '../../common/debezium/filters.ts';
import { type Correction, wroteNullDefaults } from '../../common/debezium/resync/corrections.ts';
import { type Column, type Database, type ListedTable, listColumns } from '../catalog.ts';
import { quoted } from '../connection.ts';
import { findKeyless } from '../keyless.ts';
import { readPublication, routeOf, unsentColumnsOf } from '../publication/publication.ts';
import { sourceOf } from '../snapshot.ts';
import { convertDefault } from '../types/defaults.ts';
import { createCodec, isText, type TypeOptions } from '../types/index.ts';
import { nativeTextOf } from '../types/native-texts.ts';

/** @param captured Lists the tables under whose names records are written. */
export function correctionsOf(database: Database, captured: () => Promise<readonly ListedTable[]>): Correction[] {
  const correction = (reason: string, find: typeof findAltered): Correction => ({
    revision: 1,
    reason,
    affectedTables: async () => (await find(database, await captured())).map(dotted),
  });
  return [
    correction('An earlier release has altered or left out some of its values.', findAltered),
    correction('An earlier release may have written placeholders for its large values.', findLarge),
    correction('Its records do not say how the database compares its texts.', findOwnEqualities),
    correction('Its changes are not published.', findUnpublished),
    correction('An earlier release has left its generated columns out of its changes.', findUnsentGenerated),
  ];
}

async function findAltered(database: Database, tables: readonly ListedTable[]): Promise<ListedTable[]> {
  const { sql, config, filters, server } = database;
  const options = { config, moneyScale: server.moneyScale };
  const declared = await sql.query<{ oid: number; name: string }>(
    'read the columns of a table',
    `SELECT attrelid AS oid, attname AS name FROM pg_attribute JOIN pg_type t ON t.oid = atttypid
     WHERE attrelid = ANY ($1) AND (attnotnull OR typnotnull)`,
    [tables.map(({ oid }) => oid)],
  );
  const notNull = new Set(declared.map(({ oid, name }) => `${oid} ${name}`));
  const columns = (await listColumns(sql, tables)).filter(({ table, name }) => filters.column(table, name));
  const found: ListedTable[] = [];
  for (const [table, own] of Map.groupBy(columns, ({ table }) => table)) {
    const conditions = own.flatMap((column) => [...alterationsOf(column, notNull.has(`${table.oid} ${column.name}`), options)]);
    if (conditions.length > 0 && (await mayHaveRow(database, table, conditions.join(' OR ')))) found.push(table);
  }
  return found;
}

/**
 * Yields the SQL conditions under which the revision 0 has altered a column's value.
 * @param isDeclaredNotNull Whether the column or its domain says NOT NULL, which that revision has trusted.
 */
function* alterationsOf(column: Column, isDeclaredNotNull: boolean, options: TypeOptions): Generator<string> {
  const { config, moneyScale } = options;
  const { type, isOptional } = column;
  const name = quoted(column.name);
  const codec = createCodec(type, options);
  if (codec === undefined) return;
  const hadDefault = wroteNullDefaults(config) && convertDefault({ ...column, isOptional: false }, codec, config) !== undefined;
  if (isOptional && (isDeclaredNotNull || hadDefault)) yield `num_nulls(${name}) = 1`;
  if (isText(type, config)) return;
  const scalar = type.element ?? type;
  const converted = isText(scalar, config) ? undefined : scalar.name;
  const wasLeftOut =
    config['include.unknown.datatypes'] === undefined &&
    createCodec(type, { ...options, config: { ...config, 'include.unknown.datatypes': false } }) === undefined;
  const hasNewForm =
    type.isNested ||
    converted === 'varbit' ||
    (converted === 'interval' && config['interval.handling.mode'] === undefined) ||
    (converted === 'money' && config['money.fraction.digits'] === undefined && moneyScale > 2);
  if (wasLeftOut || hasNewForm) yield `num_nulls(${name}) = 0`;
  const matches = (pattern: RegExp) => `${name}::text ~ '${pattern.source}'`;
  if (codec.schema.type === 'array' && type.element !== undefined) yield matches(scalar.labels ? /^\[|^\{\{|NULL/ : /^\[|^\{\{/);
  if (converted === 'numeric' && config['decimal.handling.mode'] === 'precise') yield matches(/NaN|Infinity|(?:[\d.]{250}){4}/);
  if (converted === 'timestamp') yield matches(/\d{6}-/);
  if (converted === 'timetz') yield matches(/[+-](?!00(?!:))/);
  if (converted === 'polygon') yield matches(/\((\([^)]*\)).*\1\)/);
}

/** Whether a row meets a condition. It is also true if the table cannot be read. */
async function mayHaveRow({ sql }: Database, table: ListedTable, condition: string): Promise<boolean> {
  try {
    // Unlike `query`, this has no time limit.
    const rows = sql.rows(`read ${dotted(table)}`, `SELECT 1 FROM ${sourceOf(table)} WHERE ${condition} LIMIT 1`);
    let count = 0;
    for await (const batch of rows.batches(1)) count += batch.length;
    return count > 0;
  } catch (error) {
    if (error instanceof ConnectorError) return true;
    throw error;
  }
}

/** Returns the tables that store values outside their rows, and whose updates do not send those. */
async function findLarge({ sql, config }: Database, tables: readonly ListedTable[]): Promise<ListedTable[]> {
  if (config['unavailable.value.placeholder'] !== undefined) return [];
  const large = await sql.query<{ oid: number }>(
    'look at the storage of the tables',
    `SELECT whole.oid FROM pg_class c, LATERAL (SELECT c.oid UNION SELECT relid::oid FROM pg_partition_ancestors(c.oid)) whole
     WHERE c.relkind = 'r' AND c.relreplident <> 'f' AND whole.oid = ANY ($1) AND pg_relation_size(c.reltoastrelid) > 0`,
    [tables.map(({ oid }) => oid)],
  );
  const oids = new Set(large.map(({ oid }) => oid));
  return tables.filter(({ oid }) => oids.has(oid));
}

/** Returns the tables with a key whose texts have their own equality, such as a `citext`. A view needs the parameters that say so. */
async function findOwnEqualities(database: Database, tables: readonly ListedTable[]): Promise<ListedTable[]> {
  const { sql, config, filters, server } = database;
  const keyed = await findKeyed(database, tables);
  const columns = (await listColumns(sql, keyed)).filter((column) => {
    const schema = createCodec(column.type, { config, moneyScale: server.moneyScale })?.schema;
    const { type, collation } = schema === undefined ? {} : nativeTextOf(column, schema);
    const hasOwnEquality = /citext$|^inet$|^bpchar$/.test(type ?? '') || collation?.startsWith('nondeterministic:');
    return hasOwnEquality && filters.column(column.table, column.name);
  });
  return [...new Set(columns.map(({ table }) => table))];
}

async function findUnpublished({ sql, server, config }: Database, tables: readonly ListedTable[]): Promise<ListedTable[]> {
  const publication = await readPublication(sql, server, config['publication.name']);
  return tables.filter((table) => publication !== undefined && routeOf(publication, table) === undefined);
}

/** Returns only tables with a key, because no other can be resynced. */
async function findUnsentGenerated(database: Database, tables: readonly ListedTable[]): Promise<ListedTable[]> {
  const { sql, server, config, filters } = database;
  const publication = await readPublication(sql, server, config['publication.name']);
  if (publication === undefined) return [];
  return (await findKeyed(database, tables)).filter((table) => {
    const route = routeOf(publication, table);
    return route !== undefined && unsentColumnsOf(publication, table, route).some((name) => filters.column(table, name));
  });
}

async function findKeyed(database: Database, tables: readonly ListedTable[]): Promise<ListedTable[]> {
  const keyless = new Set(await findKeyless(database, tables));
  return tables.filter((table) => !keyless.has(table));
}
