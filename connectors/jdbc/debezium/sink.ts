/** Debezium's JDBC sink. docs/connect/jdbc-changes.md is the manual. */

import type { SinkContext } from 'flotilla/connect';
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

const OWN_WORDS: readonly (readonly [RegExp, string])[] = [
  [/\bauto\.(?:create|evolve)=true/g, 'schema.evolution=basic'],
  [/\bpk\.(mode|fields)\b/g, 'primary.key.$1'],
  [/\bfields\.whitelist\b/g, 'field.exclude.list'],
  [/\btable\.name\.format\b/g, 'collection.name.format'],
  [/\bconnection\.user\b/g, 'connection.username'],
  [/\bdb\.timezone\b/g, 'use.time.zone'],
  [/ For others, see timestamp\.fields\.list\./g, ' Send the records with their schemas.'],
  [/ Rename the topic with RegexRouter, or keep its dots .*/g, ' Correct collection.name.format.'],
];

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

function rewordText(text: string): string {
  return OWN_WORDS.reduce((each, [theirs, own]) => each.replace(theirs, own), text);
}

/** Rewrites messages for Debezium's sink. The shared writer's advice names Confluent's keys, which are replaced with Debezium's. */
function rewordProblem({ key, message }: Problem): Problem {
  return { key: rewordText(key), message: rewordText(message) };
}

/** Rewrites an error's message in place, so that it keeps its class, which tells the worker what to do. */
function rewordError<Thrown>(error: Thrown): Thrown {
  if (error instanceof Error && rewordText(error.message) !== error.message) error.message = rewordText(error.message);
  return error;
}

function rewording<Result>(work: Promise<Result>): Promise<Result> {
  return work.catch((error: unknown) => Promise.reject(rewordError(error)));
}

function rewordingContext<Config>(context: SinkContext<unknown>, config: Config): SinkContext<Config> {
  return {
    ...context,
    config,
    warn: (id, message) => context.warn(id, message && rewordText(message)),
    reject: (record, error) => context.reject(record, rewordError(error)),
    skip: (record, error) => context.skip(record, rewordError(error)),
  };
}
