import { ConnectorError, type Context, DataError, defineSink, isSweepRecord, type Problem } from 'flotilla/connect';
import { dropTruncations, isTableRecord } from '../../common/table-records.ts';
import { loginProblems, urlProblems } from '../database.ts';
import { type Connection, quotedName, type TableName } from '../dialect.ts';
import { openCopy } from '../verify/copy.ts';
import { confluentMapping } from './confluent.ts';
import { resolveConfig, Writers } from './modes.ts';
import { tableNameOf } from './names.ts';
import { type GivenConfig, SINK, sinkProblems, TOPIC } from './settings.ts';
import { sweep } from './sweep.ts';
import { missingTable } from './tables.ts';
import { collisionText } from './writers.ts';

const MAX_CHECKED_TABLES = 100;
const TRUNCATE_ADVICE = "Use Debezium's sink with truncate.enabled=true.";

export const jdbcSink = defineSink<typeof SINK, Writers>({
  name: 'jdbc-sink',
  classes: ['io.confluent.connect.jdbc.JdbcSinkConnector'],
  doc: 'Writes records to tables in PostgreSQL, MySQL or MariaDB.',
  config: SINK,
  guarantee: (config) => ((config['insert.mode'] ?? 'insert') === 'insert' ? 'at-least-once' : 'exactly-once'),
  check: (config) => [...urlProblems(config), ...sinkProblems(config)],
  async validate(context) {
    const warnings: Problem[] = [];
    return {
      problems: await loginProblems(context, (connection) =>
        checkTables(context, connection, warnings, (topic) => tableNameOf(context.config, topic, connection.sink)),
      ),
      warnings,
    };
  },
  async openCopies(context, sample) {
    const config = resolveConfig(context.config, true);
    return [await openCopy({ ...context, config }, confluentMapping(config), sample)];
  },
  batchSize: (config) => config['batch.size'],
  open: (context) => new Writers(context, confluentMapping, (record) => isTableRecord(record) || isSweepRecord(record)).open(),
  async write(records, context, writer) {
    const appliesEvents = resolveConfig(context.config, true).choosesKey;
    await writer.write(appliesEvents ? await dropTruncations(records, context, TRUNCATE_ADVICE) : records);
  },
  sweepsWhileWriting: true,
  sweep(resync, context) {
    const config = resolveConfig(context.config, true);
    return sweep(resync, { ...context, config }, confluentMapping(config));
  },
  close: (writer) => writer.close(),
});

/** Adds what is wrong with the topics' tables to `warnings`. A table may be created after its connector. */
export async function checkTables(
  { config, topics }: Context<GivenConfig>,
  connection: Connection,
  warnings: Problem[],
  tableOf: (topic: string) => Promise<TableName>,
): Promise<void> {
  const topicByTable = new Map<string, string>();
  for (const topic of topics.slice(0, MAX_CHECKED_TABLES)) {
    try {
      const table = await tableOf(topic);
      const first = topicByTable.getOrInsert(quotedName(table), topic);
      if (first !== topic && config['table.name.format'].includes(TOPIC))
        throw new DataError(collisionText(quotedName(table), [first], [topic]));
      if (config['auto.create'] === false && (await connection.columnsOf(table)) === undefined) throw missingTable(table);
    } catch (error) {
      if (!(error instanceof ConnectorError || error instanceof DataError)) throw error;
      warnings.push({ key: 'table.name.format', message: error.message });
    }
  }
}
