/** The keys of Debezium's connectors for MySQL and MariaDB. */
import type { ConfigOf, Problem } from 'flotilla/connect';
import { BINARY_MODES } from '../common/debezium/binary.ts';
import { DECIMAL_MODES } from '../common/debezium/decimals.ts';
import { SIGNAL_KEYS } from '../common/debezium/incremental/keys.ts';
import {
  DELAY_KEYS,
  keyColumnsKey,
  listProblems,
  NAME_KEYS,
  NO_JAVA,
  OTHER_KEYS,
  OTHER_TABLE_KEYS,
  overrideKeys,
  overrideProblems,
  prefixKey,
  RECORD_KEYS,
  STREAM_KEYS,
  tableKeys,
} from '../common/debezium/keys.ts';
import { NULL_DEFAULTS_KEYS } from '../common/debezium/resync/corrections.ts';
import { choice, flag, grouped, ignored, notEmpty, patterns, text, unsupported } from '../common/debezium/settings.ts';
import { defaultSslMode, type SslMode } from '../common/mysql/session.ts';

/** The validated values of the configuration keys that {@link SETTINGS} declares. */
export type Config = ConfigOf<typeof SETTINGS>;

const FORM = 'database.table';
const MARIADB_SSL_MODES = { disable: 'disabled', trust: 'required', 'verify-ca': 'verify_ca', 'verify-full': 'verify_identity' } as const;
const FAILURE_MODES = ['fail', 'warn', 'skip', 'ignore'] as const;

const DATABASE = grouped('Database', {
  'database.hostname': { type: 'string', check: notEmpty, doc: "The server's name or address." },
  'database.port': { type: 'int', default: 3306, min: 1, max: 65_535, importance: 'high', doc: "The server's port." },
  'database.user': { type: 'string', check: notEmpty, doc: 'A user with SELECT, RELOAD, REPLICATION SLAVE and REPLICATION CLIENT.' },
  'database.password': { type: 'password', default: null, importance: 'high', doc: "The user's password." },
  'database.server.id': {
    type: 'long',
    default: null,
    min: 1,
    max: 2 ** 32 - 1,
    importance: 'high',
    doc: "The connector's id as a replica. No replica and no other reader may have it. Default: a number from the connector's name.",
  },
  'database.ssl.mode': {
    type: 'enum',
    values: ['preferred', 'disabled', 'required', 'verify_ca', 'verify_identity', 'disable', 'trust', 'verify-ca', 'verify-full'],
    default: null,
    doc:
      "Whether to use TLS. verify_identity checks the server's certificate and name. verify_ca skips the name if there is a trust store. " +
      "The last four are MariaDB's names. Default: verify_identity, or preferred for a loopback host.",
  },
  'database.ssl.truststore': text("The PEM file with the certificate authorities. If it is empty, Node's are used."),
  'database.ssl.keystore': text("The PEM file with the client's certificate and key."),
  'database.ssl.keystore.password': { type: 'password', default: null, doc: "The password of the client's key." },
  'database.allowPublicKeyRetrieval': flag(false, 'Whether a login without TLS may trust the public key that the server sends.'),
  'connect.timeout.ms': { type: 'int', default: 30_000, min: 1, doc: 'Milliseconds that connecting and logging in may take.' },
  'database.query.timeout.ms': {
    type: 'int',
    default: 600_000,
    min: 0,
    doc: 'Milliseconds that a statement may take, or 0 for no limit. It does not limit reading a table.',
  },
});

const RECORDS = grouped('Records', {
  'topic.prefix': prefixKey(FORM),
  ...RECORD_KEYS,
  'skip.messages.without.change': flag(false, 'Whether to leave out updates that change no captured column.'),
  'include.schema.changes': flag(true, 'Whether changes of tables and databases go to the topic that is named topic.prefix.'),
  'include.query': flag(false, 'Whether source.query has the statement. MySQL needs binlog_rows_query_log_events=ON.'),
  ...NAME_KEYS,
});

const TABLES = grouped('Tables', {
  'database.include.list': { ...patterns('The databases to capture.', 'database.whitelist'), importance: 'high' },
  'database.exclude.list': patterns('The databases to leave out.', 'database.blacklist'),
  ...tableKeys(FORM),
  'table.ignore.builtin': flag(true, "Whether to leave out the server's own databases, such as mysql."),
  'message.key.columns': keyColumnsKey(FORM, 'shop'),
  'schema.history.internal.store.only.captured.tables.ddl': {
    ...flag(false, 'Whether to follow only the captured tables. Otherwise, all tables of the captured databases are followed.'),
    aliases: ['database.history.store.only.captured.tables.ddl', 'database.history.store.only.monitored.tables.ddl'],
  },
  'schema.history.internal.skip.unparseable.ddl': {
    ...flag(false, 'Whether to continue after a statement of which the connector cannot tell which tables it changes.'),
    aliases: ['database.history.skip.unparseable.ddl'],
  },
});

const SNAPSHOT = grouped('Snapshot', {
  'snapshot.mode': {
    ...choice(
      ['initial', 'initial_only', 'when_needed', 'always', 'no_data', 'schema_only', 'never', 'recovery', 'schema_only_recovery'],
      'When to read the rows that exist. when_needed also does if the position is lost. no_data and schema_only start at the end of ' +
        'the binlog, and never at its beginning. recovery needs an offset.',
    ),
    importance: 'medium',
  },
  'snapshot.include.collection.list': patterns('The captured tables that a snapshot reads, if not all.'),
  'snapshot.locking.mode': choice(
    ['minimal', 'minimal_percona', 'minimal_percona_no_table_locks', 'extended', 'none'],
    'The minimal modes stop writes on MySQL for a moment, and extended for the whole snapshot. With none, MySQL may give a change twice.',
  ),
  'snapshot.lock.timeout.ms': { type: 'long', default: 10_000, min: 0, doc: 'Milliseconds to wait for a lock before trying again.' },
  ...DELAY_KEYS,
  ...overrideKeys(FORM),
});

const BINLOG = grouped('Binlog', {
  ...STREAM_KEYS,
  'heartbeat.action.query': text('A statement that runs at each heartbeat.'),
  'event.processing.failure.handling.mode': {
    ...choice(
      FAILURE_MODES,
      'What happens if the binlog lacks changes or their whole rows, as after a cascade. With all but fail, the task continues without them.',
    ),
    aliases: ['event.deserialization.failure.handling.mode'],
  },
  'inconsistent.schema.handling.mode': choice(
    FAILURE_MODES,
    'What a change does whose columns cannot be named. With all but fail, it is counted as lost.',
  ),
});

const TYPES = grouped('Types', {
  'decimal.handling.mode': choice(DECIMAL_MODES, 'The form of DECIMAL.'),
  'bigint.unsigned.handling.mode': {
    ...choice(
      ['precise', 'long'],
      'The form of BIGINT UNSIGNED. With long, values from 2^63 on are negative. Default: precise, a decimal.',
    ),
    // A correction must know whether the key was set.
    default: null,
  },
  'time.precision.mode': choice(
    ['adaptive_time_microseconds', 'connect', 'isostring', 'microseconds', 'nanoseconds'],
    'The form of DATE, TIME and DATETIME. By default, a DATETIME is in milliseconds up to a precision of 3, and otherwise in microseconds.',
  ),
  'enable.time.adjuster': flag(false, 'Whether the years 0 to 99 of dates become 1970 to 2069.'),
  'binary.handling.mode': choice(BINARY_MODES, 'The form of BINARY, VARBINARY and BLOB.'),
  'column.propagate.source.type': patterns('The columns whose schemas name their type in MySQL, as database.table.column.'),
  'datatype.propagate.source.type': patterns('The types that schemas name, as database.table.TYPE.'),
  ...NULL_DEFAULTS_KEYS,
  'event.converting.failure.handling.mode': choice(
    ['fail', 'warn', 'skip'],
    'What a value does that its schema cannot hold, such as the date 0000-00-00. With warn and skip, it is replaced and counted.',
  ),
});

const ALL_SOURCES = 'The connector reads the transactions of all servers.';
const USE_SSL_MODE = 'Use database.ssl.mode.';

const OTHERS = grouped('Other keys of Debezium', {
  ...OTHER_KEYS,
  ...OTHER_TABLE_KEYS,
  'provide.transaction.metadata': unsupported('Group the records by source.gtid.', 'false'),
  'gtid.source.includes': unsupported(ALL_SOURCES),
  'gtid.source.excludes': unsupported(ALL_SOURCES),
  'gtid.ignore.on.recovery': unsupported('Remove gtids from the offset.', 'false'),
  'database.initial.statements': unsupported("Use the server's init_connect."),
  'database.requireSSL': unsupported(USE_SSL_MODE, 'false'),
  'database.verifyServerCertificate': unsupported(USE_SSL_MODE, 'false'),
  'topic.naming.strategy': unsupported(NO_JAVA, 'io.debezium.schema.DefaultTopicNamingStrategy'),
  'sourceinfo.struct.maker': unsupported(
    NO_JAVA,
    'io.debezium.connector.mysql.MySqlSourceInfoStructMaker',
    'io.debezium.connector.mariadb.MariaDbSourceInfoStructMaker',
  ),
  ...ignored(
    "The tables' definitions are stored with the offset, and need no topic.",
    'schema.history. schema.history.internal database.history. database.history',
  ),
  ...ignored(
    'TIMESTAMP is read in UTC and DATETIME as it is, whatever the zones of the server and the worker.',
    'database.connectionTimeZone database.serverTimezone database.forceConnectionTimeZoneToSession',
  ),
  ...ignored(
    "It sets up Java's driver.",
    `database.jdbc.driver database.protocol connector.adapter database.useSSL database.ssl.truststore.password database.characterEncoding
    database.useUnicode database.zeroDateTimeBehavior database.autoReconnect database.tinyInt1isBit connect.keep.alive
    connect.keep.alive.interval.ms use.nongraceful.disconnect binlog.net.read.timeout binlog.net.write.timeout`,
  ),
  ...ignored(
    'A snapshot reads one consistent state, one table after another.',
    `snapshot.isolation.mode snapshot.max.threads snapshot.max.threads.multiplier legacy.snapshot.max.threads snapshot.new.tables
    snapshot.tables.order.by.row.count snapshot.scan.all.columns.force min.row.count.to.stream.results`,
  ),
  ...ignored(
    'The connector always checks its position, follows changes of tables, and leaves out what was rolled back.',
    `binlog.buffer.size log.position.check.enable offset.activity.monitor.interval.ms resolve.create.table.like.schema ddl.parser.type
    ddl.parser.mode gtid.source.filter.dml.events gtid.new.channel.position database.server.id.offset`,
  ),
  ...ignored(
    'It has no effect on MySQL with full rows in Debezium either.',
    'database.dbname schema.include.list schema.exclude.list unavailable.value.placeholder',
  ),
});

/** All keys. BINLOG and TYPES are repeated at the end to override keys that the shared lists in OTHERS declare as unsupported. */
export const SETTINGS = {
  ...DATABASE,
  ...RECORDS,
  ...TABLES,
  ...SNAPSHOT,
  ...SIGNAL_KEYS,
  ...BINLOG,
  ...TYPES,
  ...OTHERS,
  ...BINLOG,
  ...TYPES,
};

export function sslModeOf({ 'database.ssl.mode': mode, 'database.hostname': name }: Config): SslMode {
  if (mode === undefined) return defaultSslMode({ name });
  return mode in MARIADB_SSL_MODES ? MARIADB_SSL_MODES[mode as keyof typeof MARIADB_SSL_MODES] : (mode as SslMode);
}

export function takesSnapshots({ 'snapshot.mode': mode }: Config): boolean {
  return mode === 'initial' || mode === 'initial_only' || mode === 'when_needed' || mode === 'always';
}

export function checkConfig(config: Config): Problem[] {
  return [...listProblems(config, ['database', 'table', 'column']), ...overrideProblems(config)];
}
