/**
 * Checks a configuration against the database before the connector is created, and reports what the connector would break, miss or change.
 * The checks themselves change nothing.
 */
import { ConnectorError, type Context, type Findings, type Problem } from 'flotilla/connect';
import { type Database, describeServer, listTables, walLevelProblem, withoutOverlap } from './catalog.ts';
import type { Config } from './config.ts';
import { Connection } from './connection.ts';
import { failoverWarning } from './failover.ts';
import { buildFilters } from './filters.ts';
import { checkKeys } from './keyless.ts';
import { valueLosses } from './losses.ts';
import { publicationFindings } from './publication/findings.ts';
import { planPublication } from './publication/prepare.ts';
import { findRefusals, findRowSecurity, problemsOf } from './publication/refusals.ts';
import { findSlot, OWN_SLOT, type Slot } from './slot.ts';

const at = (key: string, message: string | undefined): Problem[] => (message === undefined ? [] : [{ key, message }]);

export async function validate(context: Context<Config>): Promise<Findings> {
  try {
    const { config } = context;
    using sql = await Connection.open(context);
    const database = { sql, config, server: await describeServer(sql), filters: buildFilters(config) };
    if (config['snapshot.mode'] !== 'initial_only') return await validateStream(context, database);
    const listed = (await listTables(sql)).filter(database.filters.table);
    const captured = withoutOverlap(listed, config['publish.via.partition.root']);
    return { problems: problemsOf(findRowSecurity(captured)), warnings: await valueLosses(database, captured) };
  } catch (error) {
    if (!(error instanceof ConnectorError)) throw error;
    return { problems: at(error.key ?? 'database.hostname', error.message) };
  }
}

async function validateStream(context: Context<Config>, database: Database): Promise<Findings> {
  const { sql, server, config, filters } = database;
  const slot = await findSlot(sql, config);
  const { tables, planned, lack, harm } = await planPublication(database);
  const captured = withoutOverlap(tables.filter(filters.table), planned.isViaRoot);
  const keyless = await checkKeys(database, captured);
  return {
    problems: [
      ...at('database.hostname', walLevelProblem(server)),
      ...at('database.user', await replicationProblem(context)),
      ...at('publication.autocreate.mode', harm),
      ...(lack === undefined ? problemsOf(findRefusals(database, planned, tables)) : []),
    ],
    warnings: [
      ...at('slot.name', slotWarning(config, slot)),
      ...(lack === undefined ? publicationFindings(database, planned, tables) : at('publication.autocreate.mode', lack)),
      ...at('slot.failover', await failoverWarning(database, slot)),
      ...(await valueLosses(database, captured)),
      ...keyless,
    ],
  };
}

/** Checks the replication privilege by connecting, because hosted services grant it in their own ways. */
async function replicationProblem(context: Context<Config>): Promise<string | undefined> {
  try {
    (await Connection.open(context, 'replication')).close();
    return undefined;
  } catch (error) {
    if (!(error instanceof ConnectorError)) throw error;
    return `${error.message} Replication needs ALTER ROLE … REPLICATION, or the role that your provider has for it.`;
  }
}

/** Warns if the slot exists already. That is not an error, because a connector may be created to take over from another. */
function slotWarning({ 'slot.name': name }: Config, slot: Slot | undefined): string | undefined {
  if (slot?.otherReader !== undefined) return `The replication slot ${name} is in use by "${slot.otherReader}". ${OWN_SLOT}`;
  if (slot === undefined || slot.isActive) return undefined;
  return `The replication slot ${name} exists already. If it belongs to another connector, this one would take its changes. ${OWN_SLOT}`;
}
