/** Reads the current fingerprints of the captured tables from the catalogs. It locks none of the tables. */
import { dotted } from '../../common/debezium/filters.ts';
import { type Database, keyQuery, type ListedTable, listTables, withoutOverlap } from '../catalog.ts';
import { publicationGone } from '../publication/prepare.ts';
import { type Publication, readPublication, routeOf } from '../publication/publication.ts';
import { digestMembers, digestOf, readTypeMembers, type TypeMember } from './definitions.ts';
import { type ColumnFingerprint, type PartFingerprint, type TableFingerprint, typeFingerprint } from './fingerprint.ts';

/** A captured table as it is now: its fingerprint, and what else is needed to compare that with an earlier one. */
export interface CurrentTable {
  readonly fingerprint: TableFingerprint;
  /** The columns that have a default or are generated. */
  readonly defaulted: ReadonlySet<string>;
  /** The columns that were added with a value, which PostgreSQL supplies for the rows that existed then. */
  readonly filled: ReadonlySet<string>;
  /** The members of each column's type, by the column's name. */
  readonly members: ReadonlyMap<string, readonly TypeMember[]>;
  /** The OIDs of the parts that were attached as partitions, rather than created as such. They may have brought rows. */
  readonly attached: ReadonlySet<number>;
  /** True if the table has had its name and been published since it was created, so that the stream has had each of its rows. */
  readonly isStreamedFromCreation: boolean;
}

/** One reading of the catalogs. */
export interface CatalogReading {
  /** The MVCC snapshot from just before the reading, as `xmin:xmax:xip,xip`. */
  readonly snapshot: string;
  /** All tables of the database. */
  readonly tables: readonly ListedTable[];
  readonly publication: Publication;
  /** The tables under whose names records are written, by `schema.table`. */
  readonly captured: ReadonlyMap<string, CurrentTable>;
}

interface AttributeRow {
  readonly name: string;
  readonly type: number;
  readonly modifier: number;
  /** The OID of its collation, or 0. */
  readonly collation: number;
  readonly isGenerated: boolean;
  readonly isRequired: boolean;
  /** A digest of the default or the generation expression. */
  readonly expression: string | null;
  readonly isIdentity: boolean;
}

/** What the catalogs say about a table or a partition. `attributes` and `key` are read only for a table that has a topic. */
interface PartRow {
  readonly oid: number;
  readonly file: number;
  readonly identity: string;
  readonly attachedBy: string | null;
  /** The transaction that put the table into its schema. */
  readonly placedBy: string;
  /** Whether it has never been renamed or moved to another schema. */
  readonly hasFirstName: boolean;
  /** Whether a column is as it was created, which proves that the table has never been attached or detached. */
  readonly hasFirstColumn: boolean;
  readonly droppedColumns: number;
  readonly filled: readonly string[];
  readonly attributes: readonly AttributeRow[] | null;
  readonly key: readonly string[] | null;
}

// No statement updates the row of a system column in pg_attribute, so its xmin and cmin name the command that created the table. A catalog
// row with the same two has never been updated. A rename updates the table's row type, and attaching or detaching updates all columns.
const isFirstVersion = (row: string) => `(${row}.xmin = created.xmin AND ${row}.cmin = created.cmin)`;
const COLUMNS = 'FROM pg_attribute a WHERE a.attrelid = c.oid AND a.attnum > 0';
const PARTS = `
  SELECT c.oid, c.relfilenode AS file, c.relreplident AS identity, ${isFirstVersion('t')} AS "hasFirstName",
    (SELECT xmin::text FROM pg_inherits WHERE inhrelid = c.oid AND c.relispartition) AS "attachedBy",
    (SELECT min(xmin::text) FROM pg_depend WHERE classid = 'pg_class'::regclass AND objid = c.oid
      AND refclassid = 'pg_namespace'::regclass) AS "placedBy",
    EXISTS (SELECT ${COLUMNS} AND (${isFirstVersion('a')} OR (a.xmin = created.xmin AND NOT c.relispartition))) AS "hasFirstColumn",
    (SELECT count(*)::int ${COLUMNS} AND a.attisdropped) AS "droppedColumns",
    ARRAY(SELECT a.attname::text ${COLUMNS} AND a.atthasmissing) AS filled,
    (SELECT json_agg(json_build_object('name', a.attname, 'type', a.atttypid::bigint, 'modifier', a.atttypmod,
        'collation', a.attcollation::bigint, 'isGenerated', a.attgenerated <> '', 'isRequired', a.attnotnull, 'isIdentity', a.attidentity <> '',
        'expression', (SELECT md5(adbin::text) FROM pg_attrdef WHERE adrelid = c.oid AND adnum = a.attnum)) ORDER BY a.attnum)
      ${COLUMNS} AND NOT a.attisdropped AND isTop) AS attributes,
    CASE WHEN isTop THEN (${keyQuery('c.oid')}) END AS key
  FROM unnest($1::oid[], $2::boolean[]) given(oid, isTop) JOIN pg_class c USING (oid) JOIN pg_type t ON t.oid = c.reltype
    JOIN pg_attribute created ON created.attrelid = c.oid AND created.attnum = -1`;

/** @throws ConnectorError if the publication is gone. */
export async function readCatalogs(database: Database): Promise<CatalogReading> {
  const { sql, server, config, filters } = database;
  const [snapshot] = (await sql.firstRow('read the catalogs', 'SELECT pg_current_snapshot()')) ?? [];
  const tables = await listTables(sql);
  const publication = await readPublication(sql, server, config['publication.name']);
  if (publication === undefined) throw publicationGone(config['publication.name']);
  const named = withoutOverlap(tables.filter(filters.table), publication.isViaRoot);
  const tops = new Set(named.filter((table) => publication.isViaRoot || !table.isPartitioned));
  const partsOf = Map.groupBy(tables, (table) => [table, ...table.ancestors].find((each) => tops.has(each)));
  const parts = [...tops].flatMap((table) => partsOf.get(table) ?? []);
  const given = [parts.map(({ oid }) => oid), parts.map((part) => tops.has(part))];
  const rows = await sql.query<PartRow>('look for changes of the schema', PARTS, given);
  const rowOf = new Map(rows.map((row) => [row.oid, row]));
  const types = rows.flatMap(({ attributes }) => attributes ?? []).map(({ type }) => type);
  const shared = { database, publication, members: await readTypeMembers(sql, types) };
  const captured = new Map<string, CurrentTable>();
  for (const table of tops) {
    // A table that has been dropped since it was listed has no row.
    const own = rowOf.get(table.oid);
    const partRows = (partsOf.get(table) ?? []).flatMap(({ oid }) => rowOf.get(oid) ?? []);
    if (own !== undefined) captured.set(dotted(table), describeCurrent(shared, table, own, partRows));
  }
  return { snapshot: String(snapshot), tables, publication, captured };
}

interface SharedFacts {
  readonly database: Database;
  readonly publication: Publication;
  readonly members: ReadonlyMap<number, readonly TypeMember[]>;
}

function describeCurrent(shared: SharedFacts, table: ListedTable, own: PartRow, parts: readonly PartRow[]): CurrentTable {
  const { database, publication, members } = shared;
  const attributes = own.attributes ?? [];
  const names = attributes.map(({ name }) => name);
  const route = routeOf(publication, table);
  const chosenKey = database.filters.key(table, names);
  const key = chosenKey.length > 0 ? chosenKey : (own.key ?? []);
  const columns = attributes.map(({ name, type, modifier, collation, isGenerated }): ColumnFingerprint => {
    const definition = members.get(type);
    return {
      name,
      type: typeFingerprint(type, modifier),
      ...(collation !== 0 && { collation }),
      ...(definition && { definition: digestMembers(definition) }),
      ...(!database.filters.column(table, name) && { isExcluded: true }),
      ...((isGenerated || route?.entry?.omitted?.includes(name)) && { mayBeUnsent: true }),
    };
  });
  const fingerprint: TableFingerprint = {
    schema: table.schema,
    name: table.name,
    oid: table.oid,
    columns,
    droppedColumns: own.droppedColumns,
    key,
    keySchema: digestOf(attributes.filter(({ name }) => key.includes(name)).map((column) => schemaFactsOf(column, members))),
    parts: parts.map(({ oid, file, attachedBy }): PartFingerprint => ({ oid, file, ...(attachedBy !== null && { attachedBy }) })),
    identity: [own.identity, ...table.identityColumns].join(' '),
    route: route?.as === table ? [publication.changedBy, route.since, route.entry?.id ?? 0, own.placedBy].join(' ') : '',
  };
  return {
    fingerprint,
    defaulted: new Set(attributes.filter(({ expression, isIdentity }) => expression !== null || isIdentity).map(({ name }) => name)),
    filled: new Set(parts.flatMap(({ filled }) => filled)),
    members: new Map(attributes.map(({ name, type }) => [name, members.get(type) ?? []])),
    attached: new Set(parts.filter((part) => part.attachedBy !== null && !part.hasFirstColumn).map(({ oid }) => oid)),
    isStreamedFromCreation: own.hasFirstName && own.hasFirstColumn && route?.as === table && route.since < table.oid,
  };
}

/** Returns the facts about a column that go into its field's schema. The length of a `varchar` does not. */
function schemaFactsOf({ type, modifier, isRequired, expression }: AttributeRow, members: SharedFacts['members']): unknown[] {
  const isText = typeFingerprint(type, modifier) === 'text';
  return [isText ? 'text' : [type, modifier], isRequired, expression, members.get(type)?.map(({ text }) => text)];
}
