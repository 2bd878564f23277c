/** The publication, which says whose changes the server sends. */
import { ConnectorError, type Context, type Problem } from 'flotilla/connect';
import type { ListedTable } from './catalog.ts';
import type { Config } from './config.ts';
import { type Connection, qualified, quoted } from './connection.ts';
import { dotted, filtersOf, type TableName } from './filters.ts';
import { START_OVER } from './slot.ts';

interface Publication {
  readonly isForAll: boolean;
  readonly isViaRoot: boolean;
  /** The OIDs of the tables that it names. */
  readonly members: readonly number[];
}

const MAX_NAMED = 20;
const NO_TABLES = 'No table matches the include and exclude lists. A table is matched as schema.table, such as public.orders.';
/** A condition on `pg_class c`. */
const LACKS_KEY = `c.relreplident <> 'f' AND NOT EXISTS (SELECT FROM pg_index i WHERE i.indrelid = c.oid AND i.indimmediate
  AND CASE c.relreplident WHEN 'd' THEN i.indisprimary WHEN 'i' THEN i.indisreplident END)`;
const KEY_ADVICE =
  'PostgreSQL refuses UPDATE and DELETE on a published table without a key. Add a primary key, set REPLICA IDENTITY FULL, ' +
  'or take the table out of the publication.';

/**
 * Creates or changes the publication as `publication.autocreate.mode` says. Do this before the slot is created.
 * Returns whether a partition's changes arrive as those of its partitioned table.
 */
export async function preparePublication(context: Context<Config>, sql: Connection, tables: readonly ListedTable[], isResuming: boolean) {
  const { 'publication.name': name, 'publication.autocreate.mode': mode } = context.config;
  // A publication of all tables may serve other connectors too, which expect the partitions' names.
  const isViaRoot = context.config['publish.via.partition.root'] || (mode === 'filtered' && hasOnlyRoots(tables));
  const [found] = await sql.query<Publication>(
    'look for the publication',
    `SELECT puballtables AS "isForAll", pubviaroot AS "isViaRoot",
       ARRAY(SELECT prrelid FROM pg_publication_rel WHERE prpubid = p.oid) AS members
     FROM pg_publication p WHERE pubname = $1`,
    [name],
  );
  if (found === undefined && isResuming)
    throw new ConnectorError(`The publication ${name} does not exist, and a new one cannot deliver earlier changes. ${START_OVER}`);
  if (found === undefined && mode === 'disabled')
    throw new ConnectorError(`The publication ${name} does not exist. Create it, or change publication.autocreate.mode.`);
  const logged = tables.filter(({ isLogged }) => isLogged);
  const list = logged.map((table) => `ONLY ${qualified(table)}`).join(', ');
  if (mode === 'filtered' && list === '') throw new ConnectorError(NO_TABLES);
  if (list === '') context.log.warn('postgresql.no-tables', { reason: NO_TABLES });
  if (found === undefined) {
    const target = mode === 'filtered' ? `FOR TABLE ${list}` : mode === 'all_tables' ? 'FOR ALL TABLES' : '';
    const hint = mode === 'all_tables' ? ' for all tables (publication.autocreate.mode=filtered needs no superuser)' : '';
    const command = `CREATE PUBLICATION ${quoted(name)} ${target} WITH (publish_via_partition_root = ${isViaRoot})`;
    await sql.query(`create the publication ${name}${hint}`, command);
  } else if (mode === 'filtered' && !found.isForAll) {
    const members = new Set(found.members);
    if (members.size !== logged.length || logged.some(({ oid }) => !members.has(oid)))
      await sql.query(`set the tables of the publication ${name}`, `ALTER PUBLICATION ${quoted(name)} SET TABLE ${list}`);
  }
  return found?.isViaRoot ?? isViaRoot;
}

/** Whether a partitioned table is captured and no partition is. Changes under the partitions' names would all be dropped. */
function hasOnlyRoots(tables: readonly ListedTable[]): boolean {
  return tables.some((table) => table.isPartitioned && table.hasChildren) && tables.every(({ ancestors }) => ancestors.length === 0);
}

/** Warns about published tables that can no longer be updated, and about captured tables whose changes are missing or mislead. */
export async function warnAboutPublication({ config, log }: Context<Config>, sql: Connection, tables: readonly ListedTable[]) {
  const published = await sql.query<{ oid: number; schema: string; name: string; isBlocked: boolean }>(
    'list the published tables',
    `SELECT c.oid, n.nspname AS schema, c.relname AS name, (p.pubupdate OR p.pubdelete) AND ${LACKS_KEY} AS "isBlocked"
     FROM pg_publication p, pg_get_publication_tables(p.pubname::text) t, pg_class c, pg_namespace n
     WHERE p.pubname = $1 AND c.oid = t.relid AND n.oid = c.relnamespace ORDER BY c.oid`,
    [config['publication.name']],
  );
  const warn = (event: string, about: readonly { schema: string; name: string }[], advice: string) => {
    if (about.length > 0) log.warn(event, { count: about.length, tables: about.slice(0, MAX_NAMED).map(dotted).join(', '), advice });
  };
  warn(
    'postgresql.table-without-key',
    published.filter(({ isBlocked }) => isBlocked),
    KEY_ADVICE,
  );
  const oids = new Set(published.map(({ oid }) => oid));
  warn(
    'postgresql.table-not-published',
    tables.filter(({ oid }) => !oids.has(oid)),
    'Their changes do not arrive. Add them to the publication. A partitioned table needs publish_via_partition_root.',
  );
  warn(
    'postgresql.key-deferrable',
    tables.filter(({ hasDeferrableKey }) => hasDeferrableKey),
    'If two rows share a key for a moment, a consumer that keeps the latest record of each key loses one. ' +
      'Make the key NOT DEFERRABLE, or choose another with message.key.columns.',
  );
}

/** Names the tables without a key that are published, or will be once the connector runs. It changes nothing. */
export async function keyWarnings({ config }: Context<Config>, sql: Connection): Promise<Problem[]> {
  // The server's own tables have OIDs below 16384, and are never published.
  const keyless = await sql.query<TableName & { isPublished: boolean; hasPublication: boolean }>(
    'list the tables without a key',
    `SELECT n.nspname AS schema, c.relname AS name, EXISTS (SELECT FROM pg_publication WHERE pubname = $1) AS "hasPublication",
       c.oid IN (SELECT t.relid FROM pg_publication p, pg_get_publication_tables(p.pubname::text) t
         WHERE p.pubname = $1 AND (p.pubupdate OR p.pubdelete)) AS "isPublished"
     FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace
     WHERE c.relkind = 'r' AND c.relpersistence = 'p' AND c.oid >= 16384 AND ${LACKS_KEY} ORDER BY c.oid`,
    [config['publication.name']],
  );
  const [mode, filters] = [config['publication.autocreate.mode'], filtersOf(config)];
  const names = keyless
    .filter((table) => table.isPublished || (mode === 'filtered' ? filters.table(table) : mode === 'all_tables' && !table.hasPublication))
    .map(dotted);
  if (names.length === 0) return [];
  const list = names.slice(0, MAX_NAMED).join(', ') + (names.length > MAX_NAMED ? ` and ${names.length - MAX_NAMED} more` : '');
  return [{ key: 'publication.autocreate.mode', message: `There is no key or replica identity in ${list}. ${KEY_ADVICE}` }];
}
