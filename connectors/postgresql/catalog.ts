/** What the system catalogs say about the server, its tables and their types. */
import { ConnectorError } from 'flotilla/connect';
import type { TableName } from '../common/debezium/filters.ts';
import { COLLATION, type Collation } from './collation.ts';
import type { Config } from './config.ts';
import type { Connection } from './connection.ts';
import type { Filters } from './filters.ts';
import type { Relation } from './pgoutput.ts';

export interface Server {
  /** The major version. */
  readonly version: number;
  readonly isStandby: boolean;
  readonly walLevel: string;
  readonly senderTimeoutMs: number;
  /** The fraction digits of money, which depend on lc_monetary. */
  readonly moneyScale: number;
}

/** A database, together with the connector's configuration and filters for it. */
export interface Database {
  /** A connection for queries of the current catalogs. It is never inside a transaction. */
  readonly sql: Connection;
  readonly server: Server;
  readonly config: Config;
  readonly filters: Filters;
}

/** A table as {@link listTables} finds it in the catalogs, without its column types. */
export interface ListedTable extends TableName {
  readonly oid: number;
  readonly schemaOid: number;
  readonly isPartitioned: boolean;
  /** Whether it has partitions, or tables that inherit from it. */
  readonly hasChildren: boolean;
  /** Whether a foreign table is one of its partitions. */
  readonly hasForeignPartition: boolean;
  /** Whether only a deferrable primary key identifies its rows. */
  readonly hasDeferrableKey: boolean;
  /** True if row-level security restricts the rows that this user can read. */
  readonly hasRowSecurity: boolean;
  readonly isLogged: boolean;
  /**
   * True if the table may receive updates or deletes: the server's statistics count some, or the statistics were reset after the table was
   * filled and so prove nothing.
   */
  readonly isUpdated: boolean;
  readonly hasFullIdentity: boolean;
  /** Whether the user may alter its replica identity, and nobody has set that to NOTHING. */
  readonly mayGetIdentity: boolean;
  readonly columnNames: readonly string[];
  /** The columns of the index that is the replica identity. */
  readonly identityColumns: readonly string[];
  /** The names of the stored generated columns. `virtualColumns` has those of the virtual ones. */
  readonly storedColumns: readonly string[];
  readonly virtualColumns: readonly string[];
  /** The partitioned tables above this partition, with the root last. */
  readonly ancestors: readonly ListedTable[];
}

/** A column's type. A domain is described as its base type, with `isDomain` set. */
export interface ColumnType {
  readonly name: string;
  /** The type modifier, which encodes a length or precision. It is -1 if there is none. */
  readonly modifier: number;
  readonly isDomain?: boolean;
  /** The labels, if the type is an enum. */
  readonly labels?: readonly string[];
  /** The type of the elements, if the type is an array. */
  readonly element?: ColumnType;
  /** The character between the elements in an array's text. */
  readonly delimiter?: string;
  /** Set for an array that is declared with several dimensions, such as `int[][]`. PostgreSQL does not enforce that declaration. */
  readonly isNested?: true;
}

export interface Column {
  readonly name: string;
  readonly type: ColumnType;
  readonly isOptional: boolean;
  /** Whether the old row of an update or a delete has this column. */
  readonly isIdentity: boolean;
  /** The default, as SQL. */
  readonly expression: string | null;
  /** Undefined if the column no longer exists. */
  readonly collation?: Collation | undefined;
  readonly isGenerated?: boolean | undefined;
}

export interface TableDescription extends TableName {
  readonly columns: readonly Column[];
  /** The columns that identify a row. See {@link keyIndexOf}. */
  readonly key: readonly string[];
}

/** A table's column, as read from `pg_attribute`. `type` is its type's OID, and `expression` its default as SQL. */
interface Attribute {
  readonly tableOid: number;
  /** The number of array dimensions in the column's declaration. */
  readonly dimensions: number;
  readonly name: string;
  readonly type: number;
  readonly modifier: number;
  readonly isRequired: boolean;
  readonly expression: string | null;
  readonly isGenerated: boolean;
  readonly collation: Collation;
}

/**
 * A type, as read from `pg_type`. `base` is the OID of a domain's base type, `element` that of an array's element type, and `labels` has an
 * enum's values.
 */
interface TypeRow {
  readonly oid: number;
  readonly name: string;
  readonly base: number;
  readonly modifier: number;
  readonly element: number;
  readonly delimiter: string;
  /** The number of dimensions with which a domain over an array is declared. */
  readonly dimensions: number;
  readonly labels: string[] | null;
}

const MIN_VERSION = 13;
export const FIRST_USER_OID = 16_384;

export async function describeServer(sql: Connection): Promise<Server> {
  const [server] = await sql.query<Server>(
    "read the server's settings",
    `SELECT current_setting('server_version_num')::int / 10000 AS version, current_setting('wal_level') AS "walLevel",
       pg_is_in_recovery() AS "isStandby", setting::int AS "senderTimeoutMs", scale(0::money::numeric) AS "moneyScale"
     FROM pg_settings WHERE name = 'wal_sender_timeout'`,
  );
  if (server === undefined || server.version < MIN_VERSION) throw new ConnectorError(`This needs PostgreSQL ${MIN_VERSION} or later.`);
  return server;
}

export function walLevelProblem({ walLevel }: Server): string | undefined {
  if (walLevel === 'logical') return undefined;
  return `The server's wal_level is ${walLevel}. Run ALTER SYSTEM SET wal_level = logical, and restart the server.`;
}

/** Returns the tables in the order of their OIDs, without temporary ones and the server's own. It locks none of them. */
export async function listTables(sql: Connection): Promise<ListedTable[]> {
  const columns = 'SELECT attname::text FROM pg_attribute WHERE attrelid = c.oid AND attnum > 0 AND NOT attisdropped';
  const rows = await sql.query<Omit<ListedTable, 'ancestors'> & { above: number[] }>(
    'list the tables',
    `SELECT c.oid, n.oid AS "schemaOid", n.nspname AS schema, c.relname AS name, c.relkind = 'p' AS "isPartitioned",
       c.relpersistence = 'p' AS "isLogged", c.relhassubclass AS "hasChildren", row_security_active(c.oid) AS "hasRowSecurity",
       (SELECT NOT own.indimmediate ${keyIndexOf('c.oid')}) IS TRUE AS "hasDeferrableKey",
       c.relkind = 'p' AND EXISTS (SELECT FROM pg_inherits JOIN pg_foreign_table ON ftrelid = inhrelid WHERE inhparent = c.oid)
         AS "hasForeignPartition",
       c.relreplident <> 'n' AND pg_has_role(c.relowner, 'USAGE') AS "mayGetIdentity", ARRAY(${columns} ORDER BY attnum) AS "columnNames",
       pg_stat_get_tuples_updated(c.oid) + pg_stat_get_tuples_deleted(c.oid) > 0
         OR (c.relpages > 0 AND pg_stat_get_tuples_inserted(c.oid) = 0) AS "isUpdated", c.relreplident = 'f' AS "hasFullIdentity",
       ARRAY(${columns} AND attnum = ANY (i.indkey[0:i.indnkeyatts - 1])) AS "identityColumns",
       ARRAY(${columns} AND attgenerated = 's') AS "storedColumns", ARRAY(${columns} AND attgenerated = 'v') AS "virtualColumns",
       ARRAY(SELECT relid::oid FROM pg_partition_ancestors(c.oid) WHERE relid <> c.oid) AS above
     FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace LEFT JOIN pg_index i ON i.indrelid = c.oid AND i.indimmediate
       AND i.indisvalid AND CASE c.relreplident WHEN 'd' THEN i.indisprimary WHEN 'i' THEN i.indisreplident END
     WHERE c.relkind IN ('r', 'p') AND c.relpersistence <> 't' AND c.oid >= ${FIRST_USER_OID} ORDER BY c.oid`,
  );
  const tables = new Map(rows.map((row) => [row.oid, { ...row, ancestors: [] as ListedTable[] }]));
  for (const table of tables.values()) table.ancestors = table.above.flatMap((oid) => tables.get(oid) ?? []);
  return [...tables.values()];
}

/**
 * Removes the overlap between partitioned tables and their partitions, and keeps the tables under whose names changes arrive. Those are the
 * topmost tables if `isViaRoot` (the publication's `publish_via_partition_root`), and otherwise the lowest partitions.
 */
export function withoutOverlap(tables: readonly ListedTable[], isViaRoot: boolean): ListedTable[] {
  const all = new Set(tables);
  const parents = new Set(tables.flatMap(({ ancestors }) => ancestors));
  return tables.filter((table) => (isViaRoot ? !table.ancestors.some((each) => all.has(each)) : !parents.has(table)));
}

/** Describes the columns of many tables at once. */
export async function listColumns(sql: Connection, tables: readonly ListedTable[]) {
  const attributes = await readAttributes(sql, tables);
  const types = await readTypes(sql, attributes);
  const byTable = Map.groupBy(attributes, ({ tableOid }) => tableOid);
  return tables.flatMap((table) =>
    (byTable.get(table.oid) ?? []).map(({ name, type, modifier, isRequired, expression, dimensions, collation }) => ({
      table,
      name,
      type: resolve(types, type, modifier, dimensions),
      isOptional: !isRequired,
      isIdentity: table.hasFullIdentity || table.identityColumns.includes(name),
      expression,
      collation,
    })),
  );
}

/**
 * Describes a table. Given a Relation message of the stream, it uses that message's columns and types, which are those at the time of the
 * change. The catalogs may have changed since, so they only supply the rest, such as defaults and the key.
 */
export async function describeTable(sql: Connection, table: ListedTable | Relation): Promise<TableDescription> {
  const attributes = await readAttributes(sql, [table]);
  const byName = new Map(attributes.map((attribute) => [attribute.name, attribute]));
  const given = 'columns' in table ? table.columns : attributes.map((attribute) => ({ ...attribute, isIdentity: true }));
  const types = await readTypes(sql, given);
  const sentKey = 'columns' in table && table.identity !== 'f' ? given.filter(({ isIdentity }) => isIdentity).map(({ name }) => name) : [];
  const columns = given.map(({ name, type, modifier, isIdentity }): Column => {
    const now = byName.get(name);
    const isOptional = !now?.isRequired && !sentKey.includes(name);
    const same = now?.type === type ? now : undefined;
    return {
      name,
      type: resolve(types, type, modifier, same?.dimensions),
      isIdentity,
      isOptional,
      expression: same?.expression ?? null,
      collation: now?.collation,
      isGenerated: now?.isGenerated,
    };
  });
  const key = await readKey(sql, table.oid);
  const isOutdated =
    'columns' in table && table.identity === 'd' && sentKey.length > 0
      ? key.length !== sentKey.length || key.some((name) => !sentKey.includes(name))
      : key.length === 0 || key.some((name) => !columns.some((column) => column.name === name));
  return { schema: table.schema, name: table.name, columns, key: isOutdated ? sentKey : key };
}

/**
 * The SQL condition that the column `a` of `pg_attribute` cannot have NULL. From PostgreSQL 18 on, `attnotnull` is also set for a
 * constraint that is NOT VALID, which older rows may violate. A domain's NOT NULL does not count, because an outer join can defeat it.
 */
const IS_REQUIRED = `(a.attnotnull AND NOT EXISTS (
  SELECT FROM pg_constraint WHERE conrelid = a.attrelid AND contype = 'n' AND NOT convalidated AND a.attnum = ANY (conkey)))`;

function readAttributes(sql: Connection, tables: readonly { readonly oid: number }[]): Promise<Attribute[]> {
  return sql.query(
    'read the columns of a table',
    `SELECT attrelid AS "tableOid", attname AS name, atttypid AS type, atttypmod AS modifier, attndims AS dimensions, ${COLLATION} AS collation,
       ${IS_REQUIRED} AS "isRequired", attgenerated <> '' AS "isGenerated", CASE WHEN attgenerated = '' THEN pg_get_expr(adbin, adrelid) END AS expression
     FROM pg_attribute a LEFT JOIN pg_attrdef ON adrelid = attrelid AND adnum = attnum
     WHERE attrelid = ANY ($1) AND attnum > 0 AND NOT attisdropped ORDER BY attnum`,
    [tables.map(({ oid }) => oid)],
  );
}

/**
 * Returns the clauses of a query that finds the index which identifies a table's rows, as `own`. `oid` is an SQL expression for the
 * table's OID.
 *
 * It is a unique index without NULL, because any number of rows may have NULL. The primary key is preferred, with two exceptions. A
 * deferrable one comes last, because two rows may share its values for a moment. And if the replica identity is an index, the key must
 * lie within it, because a delete has no other columns.
 */
function keyIndexOf(oid: string): string {
  const columnsOf = (index: string) => `${index}.indkey[0:${index}.indnkeyatts - 1]`;
  return `FROM pg_index own JOIN pg_class index ON index.oid = own.indexrelid
       LEFT JOIN pg_index sent ON sent.indrelid = own.indrelid AND sent.indisreplident
     WHERE own.indrelid = ${oid} AND own.indisunique AND own.indisvalid AND own.indpred IS NULL AND own.indexprs IS NULL
       AND (own.indisprimary OR own.indimmediate AND NOT EXISTS (
         SELECT FROM pg_attribute a WHERE a.attrelid = own.indrelid AND a.attnum = ANY (${columnsOf('own')}) AND NOT ${IS_REQUIRED}))
     ORDER BY own.indimmediate DESC, ${columnsOf('own')} <@ ${columnsOf('sent')} DESC, own.indisprimary DESC, own.indisreplident DESC,
       index.relname LIMIT 1`;
}

/** Returns a query for the columns that identify a table's rows. `oid` is an SQL expression for the table's OID. */
export function keyQuery(oid: string): string {
  return `SELECT ARRAY(SELECT attname::text FROM unnest(own.indkey) WITH ORDINALITY k(number, place), pg_attribute
       WHERE attrelid = own.indrelid AND attnum = number AND place <= own.indnkeyatts ORDER BY place) AS names ${keyIndexOf(oid)}`;
}

async function readKey(sql: Connection, oid: number): Promise<string[]> {
  const [index] = await sql.query<{ names: string[] }>('read the key of a table', keyQuery('$1'), [oid]);
  return index?.names ?? [];
}

async function readTypes(sql: Connection, columns: readonly { readonly type: number }[]): Promise<Map<number, TypeRow>> {
  const rows = await sql.query<TypeRow>(
    'read the types of a table',
    `WITH RECURSIVE used(oid) AS (
       SELECT unnest($1::oid[]) UNION SELECT unnest(ARRAY[typbasetype, typelem]) FROM pg_type JOIN used USING (oid))
     SELECT t.oid, CASE WHEN typtype = 'c' THEN 'record' ELSE typname END AS name, typbasetype AS base, typtypmod AS modifier,
       CASE WHEN typinput = 'array_in'::regproc THEN typelem ELSE 0 END AS element, typdelim AS delimiter, typndims AS dimensions,
       CASE WHEN typtype = 'e' THEN ARRAY(SELECT enumlabel::text FROM pg_enum WHERE enumtypid = t.oid ORDER BY enumsortorder) END AS labels
     FROM pg_type t JOIN used USING (oid)`,
    [columns.map(({ type }) => type)],
  );
  return new Map(rows.map((row) => [row.oid, row]));
}

function resolve(types: ReadonlyMap<number, TypeRow>, oid: number, modifier: number, dimensions = 0): ColumnType {
  const row = types.get(oid);
  // The type has been dropped since the change. Its values arrive as text, so treat it as text.
  if (row === undefined) return { name: 'text', modifier: -1 };
  if (row.base !== 0) return { ...resolve(types, row.base, row.modifier, row.dimensions), isDomain: true };
  if (row.element === 0) return { name: row.name, modifier, ...(row.labels && { labels: row.labels }) };
  const element = resolve(types, row.element, modifier);
  return { name: row.name, modifier, element, delimiter: row.delimiter, ...(dimensions > 1 && { isNested: true }) };
}
