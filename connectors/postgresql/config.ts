/** The keys of Debezium's PostgreSQL connector. */
import { type ConfigOf, type Problem, patternProblem, type Settings } from 'flotilla/connect';
import { SSL_MODES } from '../common/postgresql/tls.ts';
import { keyRulesOf, splitPatterns } from './filters.ts';

export type Config = ConfigOf<typeof SETTINGS>;

export const OVERRIDES = 'snapshot.select.statement.overrides';
const ADJUSTMENTS = ['none', 'avro', 'avro_unicode'] as const;

const notEmpty = (text: string) => (text === '' || text.includes('\0') ? 'This must be a name.' : undefined);
const firstProblem = (patterns: readonly string[]) => patterns.map(patternProblem).find((problem) => problem !== undefined);
const topicPart = (text: string) => (/^[\w.-]+$/.test(text) ? undefined : 'Use only letters, digits, dots, hyphens and underscores.');
const text = (doc: string) => ({ type: 'string', default: '', doc }) as const;
const flag = (value: boolean, doc: string) => ({ type: 'boolean', default: value, doc }) as const;
/** The first value is the default. */
const choice = <const Values extends readonly [string, ...string[]]>(values: Values, doc: string) =>
  ({ type: 'enum', values, default: values[0], doc }) as const;
const patterns = (doc: string, ...aliases: string[]) =>
  ({ ...text(`${doc} Regular expressions, with commas between them.`), aliases, check: checkPatterns }) as const;
const unsupported = (doc: string, ...accepts: string[]) => ({ type: 'unsupported', doc, accepts }) as const;

function checkPatterns(list: string): string | undefined {
  return firstProblem(splitPatterns(list));
}

function checkKeyColumns(list: string): string | undefined {
  const rules = keyRulesOf(list);
  return rules === undefined ? 'Expected schema.table:column,column, with semicolons between tables.' : firstProblem(rules);
}

function grouped<const Declared extends Settings>(group: string, settings: Declared): Declared {
  return Object.fromEntries(Object.entries(settings).map(([key, setting]) => [key, { ...setting, group }])) as Declared;
}

/** The type hides these keys, since they have no values. */
function ignored(doc: string, keys: string): Record<never, never> {
  return Object.fromEntries(keys.split(/\s+/).map((key) => [key, { type: 'ignored', doc }]));
}

const DATABASE = grouped('Database', {
  'database.hostname': { type: 'string', check: notEmpty, doc: "The server's name or address." },
  'database.port': { type: 'int', default: 5432, min: 1, max: 65_535, importance: 'high', doc: "The server's port." },
  'database.user': { type: 'string', check: notEmpty, doc: 'A user with the REPLICATION attribute, who may read the tables.' },
  'database.password': { type: 'password', default: null, importance: 'high', doc: "The user's password." },
  'database.dbname': { type: 'string', check: notEmpty, doc: 'The database whose changes are captured.' },
  'database.sslmode': choice(
    SSL_MODES,
    "Whether to use TLS. verify-full checks the server's certificate and name. verify-ca skips the name if database.sslrootcert is set.",
  ),
  'database.sslrootcert': text("The file with the certificate authorities. If it is empty, Node's are used."),
  'database.sslcert': text("The file with the client's certificate."),
  'database.sslkey': text("The file with the client's key: PEM, PKCS #8, or PKCS #12 if its name ends in .p12 or .pfx."),
  'database.sslpassword': { type: 'password', default: null, doc: "The password of the client's key." },
  'database.tcpKeepAlive': flag(true, 'Whether TCP probes idle connections.'),
  'database.query.timeout.ms': {
    type: 'int',
    default: 600_000,
    min: 0,
    doc: 'Milliseconds that a statement may take, or 0 for no limit. It does not limit reading a table.',
  },
});

const REPLICATION = grouped('Replication', {
  'plugin.name': choice(['pgoutput', 'decoderbufs'], 'Both values mean pgoutput, which is part of PostgreSQL.'),
  'slot.name': {
    type: 'string',
    default: 'debezium',
    importance: 'medium',
    check: (name: string) => (/^[a-z0-9_]{1,63}$/.test(name) ? undefined : 'Use at most 63 small letters, digits and underscores.'),
    doc: 'The replication slot. It is created if it is missing. Each connector needs its own.',
  },
  'slot.failover': flag(false, 'Whether standbys get a copy of the slot, also of one that exists. It needs PostgreSQL 17.'),
  'publication.name': { type: 'string', default: 'dbz_publication', check: notEmpty, doc: 'The publication that is read.' },
  'publication.autocreate.mode': {
    ...choice(
      ['all_tables', 'filtered', 'no_tables', 'disabled'],
      'How a missing publication is created. With filtered, it also gets the captured tables at each start.',
    ),
    importance: 'medium',
  },
  'publish.via.partition.root': flag(false, "Whether a new publication reports a partition's changes as those of its partitioned table."),
  'offset.mismatch.strategy': choice(
    ['trust_offset', 'trust_slot', 'trust_greater_lsn', 'no_validation'],
    'If the slot is ahead of the stored offset, trust_offset fails. The others go on from the slot, without the changes in between. ' +
      "trust_slot also goes on if the server's history has changed.",
  ),
  'status.update.interval.ms': {
    type: 'int',
    default: 10_000,
    min: 1,
    doc: 'Milliseconds between reports to the server. While no captured table changes, the slot moves on this often.',
  },
  'max.batch.size': { type: 'int', default: 2_048, min: 1, doc: 'The most changes in one batch. The connector never waits to fill one.' },
  'heartbeat.interval.ms': { type: 'int', default: 0, min: 0, doc: 'Milliseconds between heartbeat records, or 0 for none.' },
  'heartbeat.action.query': text('A statement that runs at each heartbeat.'),
});

const TABLES = grouped('Tables', {
  'schema.include.list': patterns('The schemas to capture.', 'schema.whitelist'),
  'schema.exclude.list': patterns('The schemas to leave out.', 'schema.blacklist'),
  'table.include.list': { ...patterns('The tables to capture, as schema.table.', 'table.whitelist'), importance: 'high' },
  'table.exclude.list': patterns('The tables to leave out, as schema.table.', 'table.blacklist'),
  'column.include.list': patterns('The columns in values, as schema.table.column.', 'column.whitelist'),
  'column.exclude.list': patterns('The columns to leave out of values, as schema.table.column.', 'column.blacklist'),
  'message.prefix.include.list': patterns('The prefixes of the logical decoding messages to capture.'),
  'message.prefix.exclude.list': patterns('The prefixes of the logical decoding messages to leave out.'),
  'message.key.columns': { ...text('Keys other than the primary key, such as public.a:x,y;public.b:z.'), check: checkKeyColumns },
});

const SNAPSHOT = grouped('Snapshot', {
  'snapshot.mode': {
    ...choice(
      ['initial', 'no_data', 'never', 'initial_only', 'always', 'when_needed'],
      'When the rows that exist are read: at the first start, not at all (no_data or never), once and without changes afterwards, ' +
        'at each start, or at the first start and whenever the slot has lost changes.',
    ),
    importance: 'medium',
  },
  'snapshot.include.collection.list': patterns('The captured tables that a snapshot reads, if not all.'),
  'snapshot.locking.mode': choice(['none', 'shared'], 'With shared, no table can be altered from the start of a snapshot to its end.'),
  'snapshot.delay.ms': { type: 'long', default: 0, min: 0, max: 2 ** 31 - 1, doc: 'Milliseconds to wait before a snapshot.' },
  'streaming.delay.ms': { type: 'long', default: 0, min: 0, max: 2 ** 31 - 1, doc: 'Milliseconds to wait after a snapshot.' },
  [OVERRIDES]: { type: 'list', default: [], doc: 'The tables, as schema.table, that a snapshot reads with a statement of yours.' },
  'snapshot.select.statement.overrides.': { type: 'prefix', doc: 'The SELECT for a table. It must return all captured columns.' },
});

const RECORDS = grouped('Records', {
  'topic.prefix': {
    type: 'string',
    aliases: ['database.server.name'],
    check: topicPart,
    doc: "A table's topic is PREFIX.schema.table. The offset is stored under this name too.",
  },
  'topic.delimiter': { type: 'string', default: '.', check: topicPart, doc: "The text between the parts of a topic's name." },
  'topic.heartbeat.prefix': {
    type: 'string',
    default: '__debezium-heartbeat',
    aliases: ['heartbeat.topics.prefix'],
    check: topicPart,
    doc: 'The topic of heartbeats is this, followed by topic.prefix.',
  },
  'topic.heartbeat.name': text('The whole name of the topic of heartbeats.'),
  'tombstones.on.delete': flag(true, 'Whether a tombstone follows each delete.'),
  'skipped.operations': {
    type: 'list',
    default: ['t'],
    check: (list: readonly string[]) => (list.every((each) => /^(?:[cudt]|none)$/.test(each)) ? undefined : 'Use c, u, d, t or none.'),
    doc: 'The operations to leave out: c (insert), u (update), d (delete), t (truncate), or none.',
  },
  'skip.messages.without.change': flag(false, 'Whether to leave out updates that change no captured column. Needs REPLICA IDENTITY FULL.'),
  'extended.headers.enabled': flag(true, 'Whether records have the __debezium.context headers.'),
  'schema.name.adjustment.mode': choice(ADJUSTMENTS, "How characters that Avro forbids are replaced in schemas' names."),
  'field.name.adjustment.mode': choice(ADJUSTMENTS, "How characters that Avro forbids are replaced in fields' names."),
});

const TYPES = grouped('Types', {
  'decimal.handling.mode': choice(['precise', 'double', 'string'], 'The form of numeric and money.'),
  'time.precision.mode': choice(
    ['adaptive', 'adaptive_time_microseconds', 'connect', 'isostring', 'microseconds', 'nanoseconds'],
    'The form of date, time and timestamp. With adaptive, the unit is milliseconds up to a precision of 3, and otherwise microseconds.',
  ),
  'binary.handling.mode': choice(['bytes', 'base64', 'base64-url-safe', 'hex'], 'The form of bytea.'),
  'interval.handling.mode': choice(['numeric', 'string'], 'The form of interval: microseconds, or ISO 8601.'),
  'hstore.handling.mode': choice(['json', 'map'], 'The form of hstore.'),
  'money.fraction.digits': { type: 'int', default: 2, min: 0, max: 100, doc: 'The scale of money as a precise decimal.' },
  'include.unknown.datatypes': flag(false, 'Whether a column of an unknown type is captured, as the bytes of its text.'),
  'text.types': {
    type: 'list',
    default: [],
    doc: "The types whose values are PostgreSQL's own text, by their names in pg_type, such as varbit,timetz,_int4.",
  },
  'nullable.defaults.enabled': flag(
    true,
    "Whether a nullable column's schema has its default, which converters, transforms and sinks put in place of NULL.",
  ),
  'unavailable.value.placeholder': {
    type: 'string',
    default: '__debezium_unavailable_value',
    aliases: ['toasted.value.placeholder'],
    doc: 'Stands for a large value that an update did not change, which PostgreSQL does not send. After hex: come bytes.',
  },
  'event.converting.failure.handling.mode': choice(
    ['warn', 'fail', 'skip'],
    'What a value does that its schema cannot hold, such as NaN in a precise decimal. With warn and skip it becomes null.',
  ),
});

const NO_JAVA = 'Java classes cannot be loaded. Use a transform.';
const NO_SIGNALS = 'There are no signals or incremental snapshots. To read the tables again, set snapshot.mode=always for one start.';

const OTHERS = grouped('Other keys of Debezium', {
  'slot.drop.on.stop': unsupported('Each restart would lose changes. Call pg_drop_replication_slot when you are done.', 'false'),
  'slot.stream.params': unsupported('The connector chooses the options of pgoutput.'),
  'replica.identity.autoset.values': unsupported('Run ALTER TABLE … REPLICA IDENTITY yourself.'),
  'database.initial.statements': unsupported('Use ALTER ROLE … SET.'),
  'database.sslfactory': unsupported('Use database.sslmode.', 'org.postgresql.ssl.LibPQFactory'),
  'flush.lsn.source': unsupported('The connector confirms what it has stored.', 'true'),
  'lsn.flush.mode': unsupported('The connector confirms what it has stored.', 'connector', 'connector_and_driver'),
  'xmin.fetch.interval.ms': unsupported('source.xmin is always null.', '0'),
  'provide.transaction.metadata': unsupported('Group the records by source.txId.', 'false'),
  'include.schema.comments': unsupported('Schemas have no comments.', 'false'),
  'column.mask.': unsupported('Use column.exclude.list or the transform MaskField.'),
  'column.truncate.': unsupported('Use a transform.'),
  'column.propagate.source.type': unsupported("Schemas do not name the columns' types."),
  'datatype.propagate.source.type': unsupported("Schemas do not name the columns' types."),
  'event.processing.failure.handling.mode': unsupported('Use errors.tolerance.', 'fail'),
  'signal.data.collection': unsupported(NO_SIGNALS),
  'signal.enabled.channels': unsupported(NO_SIGNALS, 'source'),
  'notification.enabled.channels': unsupported("Read the connector's status and log.", 'log'),
  'openlineage.integration.enabled': unsupported('There is no OpenLineage integration.', 'false'),
  'guardrail.collections.max': unsupported('Use table.include.list.', '0'),
  'snapshot.query.mode': unsupported(`Use ${OVERRIDES}.`, 'select_all'),
  converters: unsupported(NO_JAVA),
  'post.processors': unsupported(NO_JAVA),
  'topic.naming.strategy': unsupported(NO_JAVA, 'io.debezium.schema.SchemaTopicNamingStrategy'),
  'sourceinfo.struct.maker': unsupported(NO_JAVA, 'io.debezium.connector.postgresql.PostgresSourceInfoStructMaker'),
  ...ignored(
    'The worker waits out every outage, with back-off.',
    `slot.max.retries slot.retry.delay.ms retriable.restart.connector.wait.ms errors.max.retries custom.retriable.exception
    connection.validation.timeout.ms executor.shutdown.timeout.ms lsn.flush.timeout.ms lsn.flush.timeout.action snapshot.lock.timeout.ms
    create.slot.command.timeout`,
  ),
  ...ignored(
    'Data is passed on as it arrives, and memory is bounded in bytes.',
    `max.queue.size max.queue.size.in.bytes queue.provider.type poll.interval.ms poll.dispatch.interval.ms snapshot.fetch.size
    query.fetch.size topic.cache.size memory.management.`,
  ),
  ...ignored(
    'A snapshot reads one consistent state, one table after another.',
    `snapshot.isolation.mode snapshot.max.threads snapshot.max.threads.multiplier legacy.snapshot.max.threads
    snapshot.tables.order.by.row.count snapshot.scan.all.columns.force`,
  ),
  ...ignored(
    'The connector always checks its slot, follows changes of tables, and leaves out system tables.',
    `slot.seek.to.known.offset.on.start log.position.check.enable offset.activity.monitor.interval.ms schema.refresh.mode
    table.ignore.builtin`,
  ),
  ...ignored(
    'It has no effect on PostgreSQL in Debezium either.',
    'include.schema.changes database.include.list database.exclude.list database.server.id database.history. schema.history.',
  ),
  ...ignored(
    'It tunes a feature that this connector lacks.',
    `incremental.snapshot. read.only signal. notification. openlineage. guardrail. topic.transaction transaction.metadata.factory
    snapshot.mode.custom.name snapshot.mode.configuration.based. snapshot.locking.mode.custom.name snapshot.query.mode.custom.name
    custom.metric.tags custom.sanitize.pattern statistics.metrics.enabled`,
  ),
});

export const SETTINGS = { ...DATABASE, ...RECORDS, ...TABLES, ...SNAPSHOT, ...REPLICATION, ...TYPES, ...OTHERS };

export function takesSnapshots(config: Config): boolean {
  return config['snapshot.mode'] !== 'no_data' && config['snapshot.mode'] !== 'never';
}

export function checkConfig(config: Config): Problem[] {
  const both = (['schema', 'table', 'column', 'message.prefix'] as const)
    .filter((kind) => config[`${kind}.include.list`] !== '' && config[`${kind}.exclude.list`] !== '')
    .map((kind) => ({ key: `${kind}.exclude.list`, message: `Set either this key or ${kind}.include.list.` }));
  const missing = config[OVERRIDES]
    .filter((table) => !Object.hasOwn(config[`${OVERRIDES}.`], table))
    .map((table) => ({ key: OVERRIDES, message: `Give the statement for ${table} in ${OVERRIDES}.${table}.` }));
  return [...both, ...missing];
}
