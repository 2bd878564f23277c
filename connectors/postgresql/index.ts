/** Change data capture for PostgreSQL. docs/connect/postgresql-changes.md is its manual, and `capture.ts` is the place to start reading. */
import { ConnectorError, type Context, defineSource, type Findings, type Problem } from 'flotilla/connect';
import { capture } from './capture.ts';
import { describeServer, walLevelProblem } from './catalog.ts';
import { type Config, checkConfig, SETTINGS } from './config.ts';
import { Connection, stateOf } from './connection.ts';
import { positionOf } from './position.ts';
import { keyWarnings } from './publication.ts';

const KEYS_BY_STATE = new Map(Object.entries({ '28P01': 'database.password', '28000': 'database.user', '3D000': 'database.dbname' }));

export const postgresqlChanges = defineSource({
  name: 'postgresql-changes',
  classes: ['io.debezium.connector.postgresql.PostgresConnector'],
  doc: 'Writes the rows of a PostgreSQL database to topics, and then each change to them.',
  guarantee: 'exactly-once',
  config: SETTINGS,
  check: checkConfig,
  validate,
  read: capture,
  checkOffset(partition, offset, { 'topic.prefix': server }) {
    if (partition['server'] !== server || Object.keys(partition).length > 1) return `The partition must be ${JSON.stringify({ server })}.`;
    return positionOf(offset) ? undefined : 'The offset needs an lsn. It, lsn_commit and txId are whole numbers, as in {"lsn": 24023128}.';
  },
});

async function validate(context: Context<Config>): Promise<Findings> {
  const problems: Problem[] = [];
  let warnings: Problem[] = [];
  let isLoggedIn = false;
  try {
    using sql = await Connection.open(context);
    const message = walLevelProblem(await describeServer(sql));
    if (context.config['snapshot.mode'] === 'initial_only') return {};
    if (message !== undefined) problems.push({ key: 'database.hostname', message });
    warnings = await keyWarnings(context, sql);
    isLoggedIn = true;
    // Hosted services grant the right in their own ways, so trying is the only sure check.
    (await Connection.open(context, 'replication')).close();
  } catch (error) {
    if (!(error instanceof ConnectorError)) throw error;
    const advice = 'Replication needs ALTER ROLE … REPLICATION, or the role that your provider has for it.';
    if (isLoggedIn) problems.push({ key: 'database.user', message: `${error.message} ${advice}` });
    else problems.push({ key: KEYS_BY_STATE.get(stateOf(error) ?? '') ?? 'database.hostname', message: error.message });
  }
  return { problems, warnings };
}
