/** The keys of Debezium's PostgreSQL connector. */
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
  WAITS_OUT,
} from '../common/debezium/keys.ts';
import { NULL_DEFAULTS_KEYS } from '../common/debezium/resync/corrections.ts';
import { choice, flag, grouped, ignored, notEmpty, patterns, text, unsupported } from '../common/debezium/settings.ts';
import { TIME_MODES } from '../common/debezium/times.ts';
import { SSL_MODES } from '../common/postgresql/tls.ts';

/** The validated values of the configuration keys that {@link SETTINGS} declares. */
export type Config = ConfigOf<typeof SETTINGS>;

const DATABASE = grouped('Database', {
  'database.hostname': { type: 'string', check: notEmpty, doc: "The server's name or address." },
  'database.port': { type: 'int', default: 5432, min: 1, max: 65_535, importance: 'high', doc: "The server's port." },
  'database.user': { type: 'string', check: notEmpty, doc: 'A user with the REPLICATION attribute, who may read the tables.' },
  'database.password': { type: 'password', default: null, importance: 'high', doc: "The user's password." },
  'database.dbname': { type: 'string', check: notEmpty, doc: 'The database whose changes are captured.' },
  'database.sslmode': {
    type: 'enum',
    values: SSL_MODES,
    default: null,
    doc:
      "Whether to use TLS. verify-full checks the server's certificate and name. verify-ca skips the name if database.sslrootcert is set. " +
      'Default: verify-full, or prefer for a loopback host.',
  },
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
      ['filtered', 'all_tables', 'no_tables', 'disabled'],
      'How a missing publication is created. With filtered, it follows the captured tables, and one without a key gets REPLICA IDENTITY FULL.',
    ),
    importance: 'medium',
  },
  'publish.via.partition.root': flag(false, "Whether a new publication reports a partition's changes as those of its partitioned table."),
  'offset.mismatch.strategy': choice(
    ['trust_offset', 'trust_slot', 'trust_greater_lsn', 'no_validation'],
    'If the slot is ahead of the stored offset, trust_offset fails. The others continue from the slot, without the changes in between. ' +
      "trust_slot also continues if the server's history has changed.",
  ),
  'status.update.interval.ms': {
    type: 'int',
    default: 10_000,
    min: 1,
    doc: 'Milliseconds between reports to the server. While no captured table changes, the slot moves on this often.',
  },
  ...STREAM_KEYS,
  'heartbeat.action.query': text('A statement that runs at each heartbeat.'),
});

const TABLES = grouped('Tables', {
  'schema.include.list': patterns('The schemas to capture.', 'schema.whitelist'),
  'schema.exclude.list': patterns('The schemas to leave out.', 'schema.blacklist'),
  ...tableKeys('schema.table'),
  'message.prefix.include.list': patterns('The prefixes of the logical decoding messages to capture.'),
  'message.prefix.exclude.list': patterns('The prefixes of the logical decoding messages to leave out.'),
  'message.key.columns': keyColumnsKey('schema.table', 'public'),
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
  ...DELAY_KEYS,
  ...overrideKeys('schema.table'),
});

const RECORDS = grouped('Records', {
  'topic.prefix': prefixKey('schema.table'),
  ...RECORD_KEYS,
  'skip.messages.without.change': flag(false, 'Whether to leave out updates that change no captured column. Needs REPLICA IDENTITY FULL.'),
  ...NAME_KEYS,
});

const TYPES = grouped('Types', {
  'decimal.handling.mode': choice(DECIMAL_MODES, 'The form of numeric and money.'),
  'time.precision.mode': choice(
    TIME_MODES,
    'The form of date, time and timestamp. With adaptive, the unit is milliseconds up to a precision of 3, and otherwise microseconds.',
  ),
  'binary.handling.mode': choice(BINARY_MODES, 'The form of bytea.'),
  'interval.handling.mode': {
    type: 'enum',
    values: ['string', 'numeric'],
    default: null,
    doc: 'The form of interval: ISO 8601, or microseconds with 30.4375 days in a month. Default: string.',
  },
  'hstore.handling.mode': choice(['json', 'map'], 'The form of hstore.'),
  'money.fraction.digits': {
    type: 'int',
    default: null,
    min: 0,
    max: 100,
    doc: "The scale of money as a precise decimal. Default: the server's, and at least 2.",
  },
  'include.unknown.datatypes': {
    type: 'boolean',
    default: null,
    doc: 'For a type that Debezium does not know, true gives the bytes of its text, and false leaves the column out. Default: its text.',
  },
  'text.types': {
    type: 'list',
    default: [],
    doc: "The types whose values are PostgreSQL's own text, by their names in pg_type, such as numeric,_int4.",
  },
  ...NULL_DEFAULTS_KEYS,
  'unavailable.value.placeholder': {
    type: 'string',
    default: null,
    aliases: ['toasted.value.placeholder'],
    doc: 'Stands for a large value that an update did not change. After hex: come bytes. Default: the value is read from the table.',
  },
  'event.converting.failure.handling.mode': choice(
    ['fail', 'warn', 'skip'],
    'What a value does that its schema cannot hold, such as NaN in a precise decimal. With warn and skip it becomes null.',
  ),
});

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
  'topic.naming.strategy': unsupported(NO_JAVA, 'io.debezium.schema.SchemaTopicNamingStrategy'),
  'sourceinfo.struct.maker': unsupported(NO_JAVA, 'io.debezium.connector.postgresql.PostgresSourceInfoStructMaker'),
  ...ignored(
    WAITS_OUT,
    `slot.max.retries slot.retry.delay.ms lsn.flush.timeout.ms lsn.flush.timeout.action snapshot.lock.timeout.ms create.slot.command.timeout`,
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
  ...OTHER_TABLE_KEYS,
  ...OTHER_KEYS,
});

export const SETTINGS = { ...DATABASE, ...RECORDS, ...TABLES, ...SNAPSHOT, ...SIGNAL_KEYS, ...REPLICATION, ...TYPES, ...OTHERS };

export function takesSnapshots(config: Config): boolean {
  return config['snapshot.mode'] !== 'no_data' && config['snapshot.mode'] !== 'never';
}

export function checkConfig(config: Config): Problem[] {
  return [...listProblems(config, ['schema', 'table', 'column', 'message.prefix']), ...overrideProblems(config)];
}
