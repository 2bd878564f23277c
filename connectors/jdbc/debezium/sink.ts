/** Debezium's JDBC sink. docs/connect/jdbc-changes.md is the manual. */
import { type Context, defineSink, type Findings, type Problem, type SinkRecord } from 'flotilla/connect';
import { dropTruncations, isTableRecord } from '../../common/table-records.ts';
import { loginProblems, urlProblems } from '../database.ts';
import { resolveConfig, Writers } from '../sink/modes.ts';
import { checkTables } from '../sink/sink.ts';
import { sweep } from '../sink/sweep.ts';
import { openCopy } from '../verify/copy.ts';
import { debeziumMapping, namesSource, tableOf } from './mapping.ts';
import { RecordFilter } from './record-filter.ts';
import { DEBEZIUM_SINK, type DebeziumConfig, debeziumProblems, debeziumWarnings, writerConfigOf } from './settings.ts';
import { rewording, rewordingContext, rewordProblem } from './wording.ts';

const TRUNCATE_ADVICE = 'If its topic has one partition, set truncate.enabled=true.';

export const jdbcSinkOfDebezium = defineSink<typeof DEBEZIUM_SINK, { readonly screen: RecordFilter; readonly writer: Writers }>({
  name: 'jdbc-changes-sink',
  classes: ['io.debezium.connector.jdbc.JdbcSinkConnector'],
  doc: "Applies Debezium's change events, or flat records, to tables in PostgreSQL, MySQL or MariaDB.",
  config: DEBEZIUM_SINK,
  guarantee: (config) => (copyConfigOf(config)['insert.mode'] === 'insert' ? 'at-least-once' : 'exactly-once'),
  check: (config) => [...urlProblems(writerConfigOf(config)).map(rewordProblem), ...debeziumProblems(config)],
  validate,
  async openCopies(context, sample) {
    const config = copyConfigOf(context.config);
    return [await rewording(openCopy({ ...context, config }, debeziumMapping(context.config, config), sample))];
  },
  batchSize: (config) => config['batch.size'],
  async open(context) {
    const shared = rewordingContext(context, writerConfigOf(context.config));
    const writer = new Writers(shared, (config) => debeziumMapping(context.config, config), isCopied);
    return { screen: new RecordFilter(context), writer: await rewording(writer.open()) };
  },
  async write(records, context, { screen, writer }) {
    const leavesToResync = context.config['truncate.enabled'] === undefined && screen.takesDeletes;
    const changes = leavesToResync ? await dropTruncations(records, context, TRUNCATE_ADVICE) : records;
    await rewording(writer.write(screen.pass(changes)));
  },
  sweepsWhileWriting: true,
  sweep(resync, context) {
    const shared = copyConfigOf(context.config);
    return rewording(sweep(resync, rewordingContext(context, shared), debeziumMapping(context.config, shared)));
  },
  close: ({ writer }) => writer.close(),
});

function copyConfigOf(config: DebeziumConfig) {
  return resolveConfig(writerConfigOf(config), true);
}

/** This sink is for change events, so it takes any tombstone for one that follows a delete. */
function isCopied(record: SinkRecord): boolean {
  return record.value === null || isTableRecord(record);
}

async function validate(context: Context<DebeziumConfig>): Promise<Findings> {
  const { config } = context;
  const shared = { ...context, config: writerConfigOf(config), topics: namesSource(config) ? [] : context.topics };
  const ofTables: Problem[] = [];
  const ofLogin = await loginProblems(shared, (connection) =>
    checkTables(shared, connection, ofTables, (topic) => tableOf(shared.config, topic, undefined, connection.sink)),
  );
  const isStrict = config['schema.evolution'] === 'validate-only';
  return {
    problems: [...ofLogin, ...(isStrict ? ofTables : [])].map(rewordProblem),
    warnings: [...(isStrict ? [] : ofTables).map(rewordProblem), ...debeziumWarnings(config)],
  };
}
