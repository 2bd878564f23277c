import { defineSource, type Findings } from 'flotilla/connect';
import { loginProblems, openConnection, urlProblems } from '../database.ts';
import { Zone } from '../time.ts';
import { checkAtCreation } from './checks.ts';
import { Horizon } from './horizon.ts';
import { offsetProblem } from './offsets.ts';
import { Poller } from './poller.ts';
import { queryOf, SOURCE, sourceProblems } from './settings.ts';
import { divideTables, tablesOf } from './tables.ts';

export const jdbcSource = defineSource({
  name: 'jdbc-source',
  classes: ['io.confluent.connect.jdbc.JdbcSourceConnector'],
  doc: 'Polls tables or a query in PostgreSQL, MySQL or MariaDB for new and changed rows.',
  config: SOURCE,
  guarantee: (config) => (config.mode === 'bulk' ? 'at-least-once' : 'exactly-once'),
  check: (config) => [...urlProblems(config), ...sourceProblems(config)],
  async validate(context) {
    const { mode, 'late.commit.wait.ms': waitMs } = context.config;
    let found: Findings = {};
    const problems = await loginProblems(context, async (connection) => {
      if (mode !== 'bulk' && waitMs !== 0) await connection.source.openTransactions(false);
      found = await checkAtCreation(connection, context.config);
    });
    return problems.length > 0 ? problems : found;
  },
  checkOffset: offsetProblem,
  // Only tables can be previewed, because a user's query may call a function that writes.
  canPreview: (config) => queryOf(config) === '',
  tasks: divideTables,
  tasksIntervalMs: (config) => (queryOf(config) === '' ? config['table.poll.interval.ms'] : undefined),
  async *read(context) {
    const { config, share, sleep, reportLag } = context;
    const connection = await openConnection(context, 'any');
    try {
      const horizon = new Horizon(context, connection);
      const session = { context, connection, horizon, zone: new Zone(config['db.timezone']) };
      const pollers = (queryOf(config) === '' ? tablesOf(share) : [undefined]).map((table) => new Poller(session, table));
      for (;;) {
        const look = config.mode.includes('timestamp') ? await horizon.look() : undefined;
        for (const poller of pollers) yield* poller.poll(look);
        reportLag(look !== undefined || pollers.some(({ isHeld }) => isHeld) ? horizon.heldMs : 0);
        // This tells the worker that an outage is over, even if there was no row.
        yield { records: [] };
        await sleep(config['poll.interval.ms']);
      }
    } finally {
      connection.close();
    }
  },
});
