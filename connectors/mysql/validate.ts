/**
 * Validates a configuration against the server, and reports what the connector would break, miss or alter. It changes nothing on the
 * server.
 */
import { ConnectorError, type Context, type Findings, type Problem } from 'flotilla/connect';
import { formatNames } from '../common/names.ts';
import { dumpBinlog, FIRST_POSITION } from './binlog/dump.ts';
import { type Config, takesSnapshots } from './config.ts';
import { Connection } from './connection.ts';
import type { Table } from './ddl/index.ts';
import { describeAll, listTables } from './describe.ts';
import { buildFilters, dottedName, inSchema } from './filters.ts';
import { type CheckSubject, columnFindings, problemsOf, serverFindings, tableFindings } from './findings.ts';
import { binlogProblem, describeServer, fetchBinlogStatus, queryWithFallback } from './server.ts';
import { serverIdOf } from './stream.ts';
import { validateLogging } from './unlogged.ts';

/** Validation examines at most this many tables, because it must finish in ten seconds. */
const MAX_DESCRIBED = 1_000;

const at = (key: string, message: string | false | undefined): Problem[] => (message ? [{ key, message }] : []);

export async function validate(context: Context<Config>): Promise<Findings> {
  try {
    const { config } = context;
    using sql = await Connection.open(context);
    const subject = { config, server: await describeServer(sql), filters: buildFilters(config) };
    const { tables, warnings } = await examineTables(sql, subject);
    if (config['snapshot.mode'] === 'initial_only') return { warnings };
    const problem = binlogProblem(subject.server);
    if (problem !== undefined) return { problems: at('database.hostname', problem), warnings };
    await tryReading(context, sql, subject);
    const logging = await validateLogging(sql, subject, tables);
    return {
      problems: [...logging.problems, ...at('database.server.id', await serverIdProblem(sql, serverIdOf(context)))],
      warnings: [...logging.warnings, ...problemsOf(await serverFindings(sql, subject)), ...warnings, ...lockWarnings(subject)],
    };
  } catch (error) {
    if (!(error instanceof ConnectorError)) throw error;
    return { problems: at(error.key ?? 'database.hostname', error.message) };
  }
}

/** Returns the definitions of the captured tables, and the warnings about them. */
async function examineTables(sql: Connection, subject: CheckSubject): Promise<{ tables: Table[]; warnings: Problem[] }> {
  const { filters } = subject;
  const captured = (await listTables(sql, filters)).filter(filters.captures);
  const chosen = new Set(captured.slice(0, MAX_DESCRIBED).map(dottedName));
  const { definitions, failures } = await describeAll(sql, subject, (name) => chosen.has(dottedName(name)));
  const unmatched = filters.unmatched(captured.map(inSchema));
  const lack =
    unmatched.length > 0 ? `No table that the user can see matches ${formatNames(unmatched)}.` : 'The user can see no captured table.';
  const tables = definitions.tables();
  const warnings = [
    ...at('table.include.list', (unmatched.length > 0 || captured.length === 0) && `${lack} Write a table as database.table.`),
    ...failures.slice(0, 1).flatMap(({ name, reason }) => at('table.include.list', `${dottedName(name)} cannot be captured. ${reason}`)),
    ...problemsOf([...tableFindings(subject, tables), ...columnFindings(subject, tables)]),
  ];
  return { tables, warnings };
}

/** Checks that the user may read the binlog by reading from it. Hosted services grant that privilege in their own ways. */
async function tryReading(context: Context<Config>, sql: Connection, { server }: CheckSubject): Promise<void> {
  const { file } = await fetchBinlogStatus(sql, server);
  const source = { context, flavor: server.flavor, confirm: () => Promise.resolve() };
  for await (const events of dumpBinlog(source, { file, pos: FIRST_POSITION })) if (events.length > 0) return;
}

/** Returns a problem if a replica already uses the connector's server id. The server would disconnect that replica. */
async function serverIdProblem(sql: Connection, id: number): Promise<string | false> {
  // MariaDB requires another privilege to list replicas. Without it, skip the check.
  const replicas = await queryWithFallback(sql, 'SHOW REPLICAS', 'SHOW SLAVE HOSTS').catch((error) =>
    error instanceof ConnectorError ? [] : Promise.reject(error),
  );
  return replicas.some(([each]) => each === String(id)) && `A replica of the server has the id ${id}. Choose another.`;
}

function lockWarnings({ config, server }: CheckSubject): Problem[] {
  const isUnlocked = server.flavor === 'mysql' && takesSnapshots(config) && config['snapshot.locking.mode'] === 'none';
  const risk = server.hasGtids ? '' : ' Without GTIDs, it can also miss a transaction whose commit takes over a second.';
  return at('snapshot.locking.mode', isUnlocked && `Without a lock, a snapshot may have changes that the stream then gives again.${risk}`);
}
