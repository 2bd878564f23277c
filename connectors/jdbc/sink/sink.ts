import { ConnectorError, type Context, DataError, defineSink, type Problem } from 'flotilla/connect';
import { loginProblems, urlProblems } from '../database.ts';
import type { Connection } from '../dialect.ts';
import { tableNameOf } from './names.ts';
import { SINK, type SinkConfig, sinkProblems } from './settings.ts';
import { missingTable } from './tables.ts';
import { Writer } from './writer.ts';

const MAX_CHECKED_TABLES = 100;

export const jdbcSink = defineSink<typeof SINK, Writer>({
  name: 'jdbc-sink',
  classes: ['io.confluent.connect.jdbc.JdbcSinkConnector'],
  doc: 'Writes records to tables in PostgreSQL, MySQL or MariaDB.',
  config: SINK,
  guarantee: (config) => (config['insert.mode'] === 'insert' ? 'at-least-once' : 'exactly-once'),
  check: (config) => [...urlProblems(config), ...sinkProblems(config)],
  async validate(context) {
    const warnings: Problem[] = [];
    return { problems: await loginProblems(context, (connection) => checkTables(context, connection, warnings)), warnings };
  },
  batchSize: (config) => config['batch.size'],
  open: (context) => Writer.open(context),
  write: (records, _, writer) => writer.write(records),
  close: (writer) => writer.close(),
});

/** A table may be created after its connector, so these are only warnings. */
async function checkTables({ config, topics }: Context<SinkConfig>, connection: Connection, warnings: Problem[]): Promise<void> {
  for (const topic of topics.slice(0, MAX_CHECKED_TABLES)) {
    try {
      const table = await tableNameOf(config, topic, connection.sink);
      if (!config['auto.create'] && (await connection.columnsOf(table)) === undefined) throw missingTable(table);
    } catch (error) {
      if (!(error instanceof ConnectorError || error instanceof DataError)) throw error;
      warnings.push({ key: 'table.name.format', message: error.message });
    }
  }
}
