/** Creates or changes the publication as `publication.autocreate.mode` says, without harm to the application or to another reader. */

import { ConnectorError, OutageError } from 'flotilla/connect';
import { dotted } from '../../common/debezium/filters.ts';
import { formatNames } from '../../common/names.ts';
import { type Database, type ListedTable, listTables } from '../catalog.ts';
import { INSUFFICIENT_PRIVILEGE, qualified, quoted, stateOf } from '../connection.ts';
import { PositionLost } from '../lost-position.ts';
import type { Session } from '../session.ts';
import { IDENTITY_ADVICE } from './findings.ts';
import { lastingObstacleOf, setFullIdentities } from './identity.ts';
import { isLockTimeout, runBriefly } from './locks.ts';
import {
  GENERATED_VERSION,
  managesPublication,
  OPERATIONS,
  obstacleOf,
  ownEntryOf,
  type Publication,
  readPublication,
  routeOf,
} from './publication.ts';
import { findRefusals, refuse } from './refusals.ts';

const NARROWING = { tries: 10, pauseMs: 1_000 };

/** The statements that would create or update the publication, and what would result from them. */
export interface PublicationPlan {
  /** All tables of the database. */
  readonly tables: readonly ListedTable[];
  readonly found: Publication | undefined;
  /** The publication after the statements. */
  readonly planned: Publication;
  readonly statements: readonly string[];
  /** Set if a task cannot start until somebody creates the publication. It is the message that says so. */
  readonly lack?: string | undefined;
  /**
   * Set if the statements must not run, because PostgreSQL would then refuse the application's updates and deletes. It is the message that
   * says so.
   */
  readonly harm?: string | undefined;
}

const PLANNED = { id: 0 };
const DUPLICATE = /^(?:42710|23505)$/;

const listOf = (tables: readonly ListedTable[]) => tables.map((table) => `ONLY ${qualified(table)}`).join(', ');

export function publicationGone(name: string): PositionLost {
  return new PositionLost(`The publication ${name} does not exist, and a new one cannot deliver earlier changes.`);
}

/**
 * Creates or updates the publication, and returns it as it was before and after. Call this before the slot is created, because a slot
 * cannot decode changes that are older than its publication.
 * @throws ConnectorError if that would harm the application, or if a new capture could not keep a table's copies right
 */
export async function preparePublication(database: Database, isResuming: boolean) {
  const { sql, server, config } = database;
  const { 'publication.name': name, 'publication.autocreate.mode': mode } = config;
  const { tables, found, planned, statements, lack, harm } = await planPublication(database);
  if (found === undefined && isResuming) throw publicationGone(name);
  const refusal = lack ?? harm;
  if (refusal !== undefined) throw new ConnectorError(refusal);
  if (!isResuming) refuse(findRefusals(database, planned, tables));
  await setFullIdentities(database, planned, tables);
  const hint = mode === 'all_tables' ? ' for all tables (publication.autocreate.mode=filtered needs no superuser)' : '';
  const action = found === undefined ? `create the publication ${name}${hint}` : `set the tables of the publication ${name}`;
  for (const statement of statements)
    await sql.query(action, statement).catch((cause: unknown) => {
      throw DUPLICATE.test(stateOf(cause) ?? '') ? new OutageError(`Somebody else is changing the publication ${name}.`, { cause }) : cause;
    });
  const after = await readPublication(sql, server, name);
  if (after === undefined) throw publicationGone(name);
  return { before: found ?? after, after };
}

/**
 * Makes sure that the stream has every change of a table. With `publication.autocreate.mode=filtered`, it publishes one that is missing.
 * @throws ConnectorError if the table's copies could not stay right, or PostgreSQL would refuse the application's updates and deletes
 */
export async function ensurePublished(database: Database, publication: Publication, { oid }: ListedTable): Promise<void> {
  const { sql, config } = database;
  const name = config['publication.name'];
  const tables = await listTables(sql);
  const parts = tables.filter((each) => [each, ...each.ancestors].some((part) => part.oid === oid));
  const isMissing = (part: ListedTable) => part.oid === oid && part.isLogged && routeOf(publication, part) === undefined;
  const added = managesPublication(database) ? parts.filter(isMissing) : [];
  const after = withTableChanges(publication, added);
  refuse(findRefusals(database, after, tables).filter(({ table }) => table?.oid === oid));
  if (added.length === 0) return;
  if (parts.some((part) => lastingObstacleOf(database, after, part) !== undefined))
    throw new ConnectorError(`It is not published. ${IDENTITY_ADVICE}`);
  await setFullIdentities(database, after, parts);
  await sql.query(`add it to the publication ${name}`, `ALTER PUBLICATION ${quoted(name)} ADD TABLE ${listOf(added)}`);
}

/**
 * Replaces a publication of all tables by one of the captured tables, so that a later table without a key still takes updates. It does so
 * only if the connector manages the publication, owns it and is its only reader. Returns whether it did. It gives up if the user does not
 * own the tables, or if they are never free of writers.
 */
export async function narrowPublication(session: Session, found: Publication, tables: readonly ListedTable[]): Promise<boolean> {
  const { sql, config, context } = session;
  const name = config['publication.name'];
  if (!managesPublication(session) || found.all === undefined || !found.isOwn) return false;
  if (!(await isOnlyReader(session))) return false;
  const wanted = wantedOf(session, tables);
  if (wanted.length === 0) return false;
  const narrow = withTableChanges({ ...found, all: undefined }, wanted);
  // The lock keeps writers' transactions from spanning the replacement. The server would look for their tables in the new publication as
  // of the time when they wrote, find none, and drop their changes.
  const lock = `LOCK TABLE ${wanted.map(qualified)} IN SHARE MODE`;
  for (let tries = 0; tries < NARROWING.tries; tries++) {
    try {
      await runBriefly(sql, `narrow the publication ${name}`, [lock, `DROP PUBLICATION ${quoted(name)}`, creationOf(name, narrow, tables)]);
      return true;
    } catch (error) {
      if (stateOf(error) === INSUFFICIENT_PRIVILEGE) return false;
      if (!isLockTimeout(error)) throw error;
    }
    await context.sleep(NARROWING.pauseMs);
  }
  return false;
}

/** Works out how the publication must be created or updated, without changing anything. */
export async function planPublication(database: Database): Promise<PublicationPlan> {
  const { sql, server, config } = database;
  const { 'publication.name': name, 'publication.autocreate.mode': mode } = config;
  const tables = await listTables(sql);
  const found = await readPublication(sql, server, name);
  const wanted = wantedOf(database, tables);
  const unchanged = { tables, found, planned: found ?? emptyPublication(database, wanted), statements: [] };
  if (found !== undefined)
    return managesPublication(database) && found.all === undefined ? planChange(database, unchanged, wanted) : unchanged;
  if (mode !== 'disabled') return planCreation(database, unchanged, wanted);
  return { ...unchanged, lack: `The publication ${name} does not exist. Create it, or change publication.autocreate.mode.` };
}

/** Returns the tables that a filtered publication should have. */
function wantedOf({ filters }: Database, tables: readonly ListedTable[]): ListedTable[] {
  return tables.filter((table) => table.isLogged && (filters.table(table) || filters.signals(table)));
}

/** Returns the statement that creates a publication with the options and the entries of `planned`. */
function creationOf(name: string, planned: Publication, tables: readonly ListedTable[]): string {
  const listed = tables.filter(({ oid }) => planned.tables.has(oid));
  const target = planned.all !== undefined ? 'FOR ALL TABLES' : listed.length > 0 ? `FOR TABLE ${listOf(listed)}` : '';
  const operations = [...OPERATIONS].filter(([letter]) => planned.operations[letter]).map(([, operation]) => operation);
  const options = [`publish = '${operations}'`, `publish_via_partition_root = ${planned.isViaRoot}`];
  if (planned.hasGenerated) options.push('publish_generated_columns = stored');
  return `CREATE PUBLICATION ${quoted(name)} ${target} WITH (${options})`;
}

function emptyPublication({ config, server }: Database, wanted: readonly ListedTable[]): Publication {
  return {
    isOwn: true,
    all: undefined,
    tables: new Map(),
    schemas: new Map(),
    // Turn `publish_via_partition_root` on automatically only for a filtered publication. A publication for all tables may also serve
    // connectors that expect the partitions' names.
    isViaRoot: config['publish.via.partition.root'] || (config['publication.autocreate.mode'] === 'filtered' && hasOnlyRoots(wanted)),
    hasGenerated: server.version >= GENERATED_VERSION,
    operations: { c: true, u: true, d: true, t: true },
  };
}

/** Whether a partitioned table is captured but no partition is. Changes that arrived under the partitions' names would then be dropped. */
function hasOnlyRoots(tables: readonly ListedTable[]): boolean {
  return tables.some((table) => table.isPartitioned && table.hasChildren) && tables.every(({ ancestors }) => ancestors.length === 0);
}

function planCreation(database: Database, plan: PublicationPlan, wanted: readonly ListedTable[]): PublicationPlan {
  const { 'publication.name': name, 'publication.autocreate.mode': mode } = database.config;
  const planned =
    mode === 'all_tables' ? { ...plan.planned, all: PLANNED } : withTableChanges(plan.planned, mode === 'filtered' ? wanted : []);
  const harmed = findHarmedTables(database, plan, planned).map(dotted);
  const harm =
    `A publication would make PostgreSQL refuse UPDATE and DELETE on ${formatNames(harmed)}. ${IDENTITY_ADVICE} ` +
    'Or leave the table out, with publication.autocreate.mode=filtered and table.include.list.';
  const statements = [creationOf(name, planned, plan.tables)];
  return { ...plan, planned, statements, harm: harmed.length > 0 ? harm : undefined };
}

/**
 * Plans ADD TABLE and DROP TABLE for an existing publication. SET TABLE would also remove other readers' tables, and all row filters and
 * column lists.
 */
async function planChange(database: Database, plan: PublicationPlan, wanted: readonly ListedTable[]): Promise<PublicationPlan> {
  const { planned: found, tables } = plan;
  const missing = wanted.filter((table) => ownEntryOf(found, table) === undefined);
  const others = tables.filter(
    (table) => found.tables.has(table.oid) && !database.filters.table(table) && !database.filters.signals(table),
  );
  // Drop nothing if the lists match no table, which is more likely a mistake than a wish.
  const mayDrop = found.isOwn && wanted.some(database.filters.table);
  const dropped = mayDrop && others.length > 0 && (await isOnlyReader(database)) ? others : [];
  // Do not add a partitioned table if another reader uses its partitions. With `publish_via_partition_root`, their changes would then
  // arrive under the partitioned table's name.
  const renamed = found.isViaRoot && dropped.length === 0 ? others : [];
  const spared = new Set(
    [...findHarmedTables(database, plan, withTableChanges(found, missing)), ...renamed].flatMap((table) => [table, ...table.ancestors]),
  );
  const added = missing.filter((table) => !spared.has(table));
  const alter = (verb: string, list: readonly ListedTable[]) =>
    list.length === 0 ? [] : [`ALTER PUBLICATION ${quoted(database.config['publication.name'])} ${verb} TABLE ${listOf(list)}`];
  return { ...plan, planned: withTableChanges(found, added, dropped), statements: [...alter('ADD', added), ...alter('DROP', dropped)] };
}

function withTableChanges(publication: Publication, added: readonly ListedTable[], dropped: readonly ListedTable[] = []): Publication {
  const tables = new Map(publication.tables);
  for (const { oid } of added) tables.set(oid, PLANNED);
  for (const { oid } of dropped) tables.delete(oid);
  return { ...publication, tables };
}

/**
 * Returns the tables on which the application's statements would begin to fail. If the user has asked for all tables, one that only gets
 * inserts needs no key.
 */
function findHarmedTables(database: Database, { tables, planned: before }: PublicationPlan, after: Publication): ListedTable[] {
  return tables.filter((table) => {
    const obstacle = lastingObstacleOf(database, after, table);
    if (obstacle === undefined || obstacleOf(before, table, database.server) !== undefined) return false;
    return obstacle !== 'no-identity' || after.all === undefined || table.isUpdated;
  });
}

/**
 * Whether this connector is the publication's only reader. A slot does not record its publication, so every other slot counts as a reader,
 * unless its running command names other publications. Also false if this connector has no slot yet, since it then added no tables.
 */
async function isOnlyReader({ sql, config }: Database): Promise<boolean> {
  const readers = await sql.query<{ name: string }>(
    'list the replication slots',
    `SELECT slot_name AS name FROM pg_replication_slots LEFT JOIN pg_stat_activity ON pid = active_pid
     WHERE database = current_database() AND plugin = 'pgoutput' AND (slot_name = $1 OR (query LIKE 'START_REPLICATION%)'
       AND strpos(lower(query), lower(replace(replace($2, '"', '""'), '''', ''''''))) = 0) IS NOT TRUE)`,
    [config['slot.name'], config['publication.name']],
  );
  return readers.length === 1 && readers[0]?.name === config['slot.name'];
}
