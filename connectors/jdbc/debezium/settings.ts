/** The configuration keys of Debezium's JDBC sink, and their translation to Confluent's keys, which the writer of both sinks uses. */
import { type ConfigOf, ignored, type Problem, RUN_IN_JAVA, type Settings, unsupported } from 'flotilla/connect';
import { CONNECTION, WAITED_OUT } from '../settings.ts';
import { type GivenConfig, SINK, TOPIC } from '../sink/settings.ts';

const group = 'Connection';
const OWN_STRATEGY = `Rename with the transforms CollectionNameTransformation and FieldNameTransformation. ${RUN_IN_JAVA}`;
const EVERY_CHANGE = ignored('Every change is applied, in its order.');

export const DEBEZIUM_SINK = {
  'connection.url': CONNECTION['connection.url'],
  'connection.username': { ...CONNECTION['connection.user'], aliases: ['connection.user'] },
  'connection.password': CONNECTION['connection.password'],
  'hibernate.connection.': { type: 'prefix', group, doc: "The URL's parameters as keys." },
  'insert.mode': SINK['insert.mode'],
  'primary.key.mode': {
    type: 'enum',
    values: ['none', 'kafka', 'record_key', 'record_value', 'record_header'],
    default: null,
    importance: 'high',
    doc: SINK['pk.mode'].doc,
  },
  'primary.key.fields': {
    type: 'list',
    default: [],
    importance: 'medium',
    doc: 'The fields or headers of the key. Default: all. It names the column for a key that has no fields.',
  },
  'delete.enabled': {
    type: 'boolean',
    default: null,
    importance: 'high',
    doc: 'Whether a delete or a tombstone removes its row. Otherwise it is counted as ignored. Default: true with upserts.',
  },
  'truncate.enabled': {
    type: 'boolean',
    default: null,
    doc: "Whether a truncation empties its table, or is counted as ignored. Default: the source's resync deletes the rows.",
  },
  'schema.evolution': {
    type: 'enum',
    values: ['none', 'basic', 'validate-only'],
    default: null,
    importance: 'high',
    doc: "`basic` creates tables, adds and widens columns, and follows a new key. `validate-only` refuses the configuration if a topic's table is missing. Default: `basic` for captured tables and views, and otherwise `none`.",
  },
  'collection.name.format': {
    ...SINK['table.name.format'],
    aliases: ['table.name.format'],
    doc: `The table. \`${TOPIC}\` is the topic, and \`\${source.NAME}\` a field of the event's \`source\`. Their dots become underscores.`,
  },
  'quote.identifiers': {
    type: 'boolean',
    default: false,
    doc: "Whether names keep their letter case. Otherwise columns, and PostgreSQL's tables, are in lower case.",
  },
  'field.include.list': {
    type: 'list',
    default: [],
    doc: 'The fields to write besides the key, as `FIELD` or `TOPIC:FIELD`. Default: all.',
  },
  'field.exclude.list': { type: 'list', default: [], doc: 'The fields to leave out, as `FIELD` or `TOPIC:FIELD`.' },
  'use.time.zone': {
    ...CONNECTION['db.timezone'],
    aliases: ['database.time_zone'],
    doc: 'The time zone in which an instant is written to a column without a zone. Default: UTC.',
  },
  'unavailable.value.placeholder': SINK['unavailable.value.placeholder'],
  'batch.size': { ...SINK['batch.size'], default: 500 },
  'flush.retry.delay.ms': { ...SINK['retry.backoff.ms'], default: 1_000 },
  'missing.fields.mode': SINK['missing.fields.mode'],
  'flush.max.retries': ignored(WAITED_OUT),
  'connection.restart.on.errors': ignored(WAITED_OUT),
  'connection.provider': ignored('Each task has one connection.'),
  'connection.pool.': ignored('Each task has one connection.'),
  'hibernate.': ignored('The sink does not use Hibernate.'),
  'dialect.': ignored('These tune statements that the sink does not use, or are for other databases.'),
  'use.reduction.buffer': EVERY_CHANGE,
  'keyed.message.batch.mode': EVERY_CHANGE,
  'collection.table.format': ignored('As in Debezium. Use `collection.name.format`.'),
  'cloud.events.schema.name.pattern': ignored('A CloudEvent is a bad record.'),
  'collection.naming.strategy': {
    ...unsupported(
      OWN_STRATEGY,
      'io.debezium.sink.naming.DefaultCollectionNamingStrategy',
      'io.debezium.connector.jdbc.naming.DefaultTableNamingStrategy',
    ),
    aliases: ['table.naming.strategy'],
  },
  'column.naming.strategy': unsupported(
    OWN_STRATEGY,
    'io.debezium.sink.naming.DefaultColumnNamingStrategy',
    'io.debezium.connector.jdbc.naming.DefaultColumnNamingStrategy',
  ),
} as const satisfies Settings;

/** The validated values of the configuration keys that {@link DEBEZIUM_SINK} declares. */
export type DebeziumConfig = ConfigOf<typeof DEBEZIUM_SINK>;

export function debeziumProblems(config: DebeziumConfig): Problem[] {
  const { 'primary.key.mode': keyMode, 'insert.mode': mode, 'primary.key.fields': keyFields } = config;
  const problems: Problem[] = [];
  if (mode !== undefined && mode !== 'insert' && keyMode === 'none')
    problems.push({ key: 'primary.key.mode', message: `insert.mode=${mode} needs a key. For change events, set this to record_key.` });
  if (config['delete.enabled'] && (keyMode === 'none' || keyMode === 'kafka'))
    problems.push({ key: 'delete.enabled', message: "A delete needs the row's key. Set primary.key.mode=record_key." });
  if (new Set(keyFields).size < keyFields.length) problems.push({ key: 'primary.key.fields', message: 'The list has a name twice.' });
  if (config['field.include.list'].length > 0 && config['field.exclude.list'].length > 0)
    problems.push({ key: 'field.exclude.list', message: 'Set either this key or field.include.list.' });
  return problems;
}

export function debeziumWarnings(config: DebeziumConfig): Problem[] {
  const message = 'A truncation is in order only with the changes of its own partition. Give each table one topic with one partition.';
  return config['truncate.enabled'] ? [{ key: 'truncate.enabled', message }] : [];
}

export function writerConfigOf(config: DebeziumConfig): GivenConfig {
  const { 'primary.key.mode': keyMode } = config;
  const evolves = config['schema.evolution'] && config['schema.evolution'] === 'basic';
  return {
    'connection.url': config['connection.url'],
    'connection.user': config['connection.username'],
    'connection.password': config['connection.password'],
    'connection.': config['hibernate.connection.'],
    'db.timezone': config['use.time.zone'],
    'insert.mode': config['insert.mode'],
    'pk.mode': keyMode === 'record_header' ? 'record_value' : keyMode,
    'pk.fields': keyMode === 'kafka' ? [] : config['primary.key.fields'],
    'delete.enabled': config['delete.enabled'],
    'table.name.format': config['collection.name.format'],
    'auto.create': evolves,
    'auto.evolve': evolves,
    'fields.whitelist': [],
    'quote.sql.identifiers': config['quote.identifiers'] ? 'always' : 'never',
    'replace.null.with.default': false,
    'unavailable.value.placeholder': config['unavailable.value.placeholder'],
    'string.output.value.column.name': SINK['string.output.value.column.name'].default,
    'timestamp.fields.list': [],
    'timestamp.precision.mode': 'microseconds',
    'batch.size': config['batch.size'],
    'retry.backoff.ms': config['flush.retry.delay.ms'],
    'trim.sensitive.log': false,
    'missing.fields.mode': undefined,
  };
}
