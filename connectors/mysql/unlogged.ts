/**
 * Refuses the tables whose changes the binlog omits or misstates, because their copies would go wrong unnoticed. If the user has chosen to
 * continue without such changes, each refusal is a warning.
 */
import { ConnectorError, type Findings, type Problem } from 'flotilla/connect';
import { formatNames } from '../common/names.ts';
import type { Config } from './config.ts';
import type { Connection } from './connection.ts';
import { cascadingKeys, type Table, type TableName } from './ddl/index.ts';
import { describeAll, listTables } from './describe.ts';
import { dottedName } from './filters.ts';
import { type Check, type CheckSubject, type Finding, problemsOf, tableFindings } from './findings.ts';
import { fetchBinlogStatus, queryWithFallback, type Server } from './server.ts';
import type { Session } from './session.ts';
import type { StaleMarks } from './stale/marks.ts';

/** Captured tables of which the server logs no change at all. */
interface UnloggedTables extends Finding {
  readonly tables: readonly TableName[];
}

const MODE = 'event.processing.failure.handling.mode';
const LEAVE_OUT = 'leave those tables out with table.exclude.list.';
/** The engines whose rows live in other tables or on other servers. */
const PROXY_ENGINES = ['federated', 'merge', 'mrg_myisam', 'connect', 'spider'];

const key = 'table.include.list';

const CHECKS: readonly Check<Table>[] = [
  {
    id: 'cascades',
    key,
    // Since 9.6, MySQL can apply foreign keys above the storage engine, where their changes are logged.
    affects: (table, { server }) => cascadingKeys(table).length > 0 && server.variables['innodb_native_foreign_keys'] !== 'OFF',
    message: (tables) =>
      `The binlog lacks the changes that foreign keys cascade to ${tables}. Use MySQL 9.6 or later without ` +
      `innodb_native_foreign_keys, change those keys to RESTRICT, or ${LEAVE_OUT}`,
  },
  {
    id: 'versioned',
    key,
    affects: ({ versioned }) => versioned === true,
    message: (tables) =>
      `The binlog has a delete from ${tables} as an update, and old versions as inserts. Drop the system versioning, or ${LEAVE_OUT}`,
  },
  {
    id: 'proxies',
    key,
    affects: ({ engine = '' }) => PROXY_ENGINES.includes(engine),
    message: (tables) => `The rows of ${tables} belong to other tables, and change there. Capture the other tables, and ${LEAVE_OUT}`,
  },
];

const isRefused = (config: Config) => config[MODE] === 'fail';
const refusalOf = (message: string) => `${message} To capture them without those changes, set ${MODE}=warn.`;

/** Returns the findings of validation: problems, or warnings if the user accepts missing changes. */
export async function validateLogging(
  sql: Connection,
  subject: CheckSubject,
  tables: readonly Table[],
): Promise<Record<keyof Findings, Problem[]>> {
  const found = problemsOf([...(await findUnloggedTables(sql, subject)), ...tableFindings(subject, tables, CHECKS)]);
  if (!isRefused(subject.config)) return { problems: [], warnings: found };
  return { problems: found.map(({ key, message }) => ({ key, message: refusalOf(message) })), warnings: [] };
}

/** Whether a table is captured, and the binlog lacks some of its changes. */
export function lacksChanges(subject: CheckSubject, table: Table): boolean {
  return subject.filters.captures(table) && CHECKS.some(({ affects }) => affects(table, subject));
}

/**
 * Checks the definitions at the stream's position. The server's present definition decides, because the stream has to get past a table that
 * has been mended since. Such a table is stale.
 * @throws ConnectorError if the binlog still lacks changes of a captured table
 */
export async function requireLoggedTables(session: Session, stale: StaleMarks, tables: readonly Table[]): Promise<void> {
  if (!isRefused(session.config)) {
    for (const { id, message } of tableFindings(session, tables, CHECKS)) session.context.warn(id, message);
    return;
  }
  const affected = tables.filter((table) => lacksChanges(session, table));
  if (affected.length === 0) return;
  const names = new Set(affected.map(dottedName));
  const { definitions } = await session.withConnection((sql) => describeAll(sql, session, (name) => names.has(dottedName(name))));
  const [problem] = problemsOf(tableFindings(session, definitions.tables(), CHECKS));
  if (problem !== undefined) throw new ConnectorError(refusalOf(problem.message), { key });
  for (const table of affected)
    stale.mark(table, 'It had a definition with which the binlog lacks changes, such as a cascading foreign key.');
}

/** Checks that the server logs the captured tables. Returns those that it does not, and the error with which the task must then fail. */
export async function checkServerLogging(session: Session): Promise<{ tables: TableName[]; error: ConnectorError } | undefined> {
  const found = await session.withConnection((sql) => findUnloggedTables(sql, session));
  if (!isRefused(session.config)) {
    for (const { id, message } of found) session.context.warn(id, message);
    return undefined;
  }
  const [problem] = problemsOf(found);
  return problem && { tables: found.flatMap(({ tables }) => tables), error: new ConnectorError(refusalOf(problem.message)) };
}

async function findUnloggedTables(sql: Connection, { server, filters }: CheckSubject): Promise<UnloggedTables[]> {
  const { only, except } = await fetchBinlogStatus(sql, server);
  const isSilent = await isSilentReplica(sql, server);
  const isFiltered = ({ database }: TableName) => (only.length > 0 ? !only.includes(database) : except.includes(database));
  const captured = (await listTables(sql, filters)).filter(filters.captures);
  const filtered = captured.filter(isFiltered);
  const ofFilter = `The server logs no changes of ${formatNames(filtered.map(dottedName))}. Change its binlog_do_db or binlog_ignore_db, or ${LEAVE_OUT}`;
  const ofReplica = 'The server is a replica that does not log the changes of its primary. Start it with log_slave_updates=ON.';
  return [
    { id: 'unlogged', key: 'database.include.list', tables: filtered, message: filtered.length > 0 ? ofFilter : undefined },
    { id: 'replica', key: 'database.hostname', tables: isSilent ? captured : [], message: isSilent ? ofReplica : undefined },
  ];
}

/** Whether the server is a replica that leaves its primary's changes out of its own binlog. */
async function isSilentReplica(sql: Connection, { variables }: Server): Promise<boolean> {
  if ((variables['log_replica_updates'] ?? variables['log_slave_updates']) !== 'OFF') return false;
  return queryWithFallback(sql, 'SHOW REPLICA STATUS', 'SHOW SLAVE STATUS').then(
    (rows) => rows.length > 0,
    // MariaDB requires another privilege for this statement. Without it, assume that a read-only server is a replica.
    () => variables['read_only'] !== 'OFF',
  );
}
