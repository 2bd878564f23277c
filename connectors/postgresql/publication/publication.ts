/** Reads publications, and models PostgreSQL's rules for which changes they send, so that these also apply to a planned publication. */
import type { Database, ListedTable, Server } from '../catalog.ts';
import type { Connection } from '../connection.ts';

/** A table, a schema or all tables, as a part of a publication. */
export interface PublicationEntry {
  /** The entry's OID, which is higher for later entries. It is 0 if the entry is only planned, or was created together with its table. */
  readonly id: number;
  readonly hasRowFilter?: boolean;
  /** The columns that the entry's column list leaves out, if it has such a list. */
  readonly omitted?: readonly string[] | null;
}

/** A PostgreSQL publication: the tables and operations whose changes logical replication sends. */
export interface Publication {
  /** The transaction that created it or last changed its options or its owner. Unset if it is only planned. */
  readonly changedBy?: string;
  /** Whether the connector's user is its owner. */
  readonly isOwn: boolean;
  /** The entry for FOR ALL TABLES, if the publication has one. */
  readonly all: PublicationEntry | undefined;
  /** The entries for single tables, by the table's OID. */
  readonly tables: ReadonlyMap<number, PublicationEntry>;
  /** The entries for whole schemas, by the schema's OID. */
  readonly schemas: ReadonlyMap<number, PublicationEntry>;
  /** Whether a partition's changes arrive as those of its partitioned table. */
  readonly isViaRoot: boolean;
  /** Whether it sends stored generated columns. */
  readonly hasGenerated: boolean;
  /** Whether each operation is published, by its letter in `skipped.operations`. */
  readonly operations: Readonly<Record<'c' | 'u' | 'd' | 't', boolean>>;
}

/** The name of each operation in a publication's parameter `publish`, by its letter in `skipped.operations`. */
export const OPERATIONS = new Map([
  ['c', 'insert'],
  ['u', 'update'],
  ['d', 'delete'],
  ['t', 'truncate'],
] as const);
/** From this version on, generated columns can be published, and must be if they are in the replica identity. */
export const GENERATED_VERSION = 18;
/** From this version on, there are row filters, column lists and published schemas. */
const FILTER_VERSION = 15;
const FILTERS = `, prqual IS NOT NULL AS "hasRowFilter", CASE WHEN prattrs IS NOT NULL THEN ARRAY(SELECT attname::text FROM pg_attribute
  WHERE attrelid = prrelid AND attnum > 0 AND NOT attisdropped AND attnum <> ALL (prattrs)) END AS omitted`;

/** Whether the connector keeps an existing publication in step with the captured tables. It cannot on a standby, which is read-only. */
export function managesPublication({ config, server }: Database): boolean {
  return config['publication.autocreate.mode'] === 'filtered' && !server.isStandby;
}

export async function readPublication(sql: Connection, { version }: Server, name: string): Promise<Publication | undefined> {
  const [found] = await sql.query<
    Pick<Publication, 'changedBy' | 'isOwn' | 'isViaRoot' | 'hasGenerated' | 'operations'> & { id: number; isForAll: boolean }
  >(
    'look for the publication',
    `SELECT oid AS id, xmin::text AS "changedBy", puballtables AS "isForAll", pubviaroot AS "isViaRoot",
       pg_get_userbyid(pubowner) = current_user AS "isOwn",
       to_jsonb(p) @> '{"pubgencols": "s"}' AS "hasGenerated",
       json_build_object('c', pubinsert, 'u', pubupdate, 'd', pubdelete, 't', pubtruncate) AS operations
     FROM pg_publication p WHERE pubname = $1`,
    [name],
  );
  if (found === undefined) return undefined;
  const { id, isForAll, ...options } = found;
  const entries = async (query: string) => {
    const rows = await sql.query<PublicationEntry & { member: number }>('list the published tables', query, [id]);
    return new Map(rows.map((row) => [row.member, row]));
  };
  const hasFilters = version >= FILTER_VERSION;
  // Give an entry the id 0 if the transaction that created its table also published it, because such a table cannot have missed changes.
  // The creating transaction is read from the xmin of a system column's row in pg_attribute.
  const tables = await entries(
    `SELECT prrelid AS member, CASE WHEN r.xmin = a.xmin THEN 0 ELSE r.oid END AS id ${hasFilters ? FILTERS : ''}
     FROM pg_publication_rel r LEFT JOIN pg_attribute a ON a.attrelid = prrelid AND a.attnum = -1 WHERE prpubid = $1`,
  );
  const schemas = hasFilters ? await entries('SELECT pnnspid AS member, oid AS id FROM pg_publication_namespace WHERE pnpubid = $1') : [];
  return { ...options, all: isForAll ? { id } : undefined, tables, schemas: new Map(schemas) };
}

/** Returns the row filter with which a table is published, as SQL. Call it only if the table's entry has one. */
export async function readRowFilter(sql: Connection, name: string, table: ListedTable): Promise<string | undefined> {
  const [entry] = await sql.query<{ filter: string | null }>(
    'read a row filter',
    'SELECT pg_get_expr(prqual, prrelid) AS filter FROM pg_publication_rel, pg_publication p WHERE prpubid = p.oid AND pubname = $1 AND prrelid = $2',
    [name, table.oid],
  );
  return entry?.filter ?? undefined;
}

export function newestEntryOf({ all, tables, schemas }: Publication): number {
  return [...tables.values(), ...schemas.values()].reduce((newest, { id }) => Math.max(newest, id), all?.id ?? 0);
}

/** Returns the entry for the table itself, and not for a partitioned table above it. */
export function ownEntryOf({ all, tables, schemas }: Publication, table: ListedTable): PublicationEntry | undefined {
  return all ?? schemas.get(table.schemaOid) ?? tables.get(table.oid);
}

/** How a publication sends a table's changes: under which table's name, and through which of the publication's entries. */
export interface PublicationRoute {
  /** The table under whose name the changes arrive: the table itself, or a partitioned table above it. */
  readonly as: ListedTable;
  /** The publication entry whose row filter and column list apply. */
  readonly entry: PublicationEntry | undefined;
  /** The id (OID) of the oldest publication entry that includes the table, directly or through a partitioned table above it. */
  readonly since: number;
}

/** Returns how a table's changes are sent, or undefined if they are not published. */
export function routeOf(publication: Publication, table: ListedTable): PublicationRoute | undefined {
  const members = [table, ...table.ancestors].filter((each) => ownEntryOf(publication, each) !== undefined);
  const top = members.at(-1);
  if (top === undefined || !table.isLogged) return undefined;
  const as = publication.isViaRoot ? top : table;
  return { as, entry: ownEntryOf(publication, as), since: Math.min(...members.map((each) => ownEntryOf(publication, each)?.id ?? 0)) };
}

/** Returns the columns that a published table's changes lack. */
export function unsentColumnsOf(publication: Publication, table: ListedTable, { entry }: PublicationRoute): readonly string[] {
  return entry?.omitted ?? [...table.virtualColumns, ...(publication.hasGenerated ? [] : table.storedColumns)];
}

/** Returns why the publication makes PostgreSQL refuse UPDATE or DELETE on a table, if it does. */
export function obstacleOf(
  publication: Publication,
  table: ListedTable,
  { version }: Server,
): 'no-identity' | 'unsent-identity' | undefined {
  const route = routeOf(publication, table);
  if (route === undefined || table.isPartitioned || !(publication.operations.u || publication.operations.d)) return undefined;
  if (!table.hasFullIdentity && table.identityColumns.length === 0) return 'no-identity';
  const hasList = Array.isArray(route.entry?.omitted);
  const unsent = hasList || version >= GENERATED_VERSION ? unsentColumnsOf(publication, table, route) : [];
  const isUnsent = table.hasFullIdentity ? hasList || unsent.length > 0 : unsent.some((name) => table.identityColumns.includes(name));
  return isUnsent ? 'unsent-identity' : undefined;
}
