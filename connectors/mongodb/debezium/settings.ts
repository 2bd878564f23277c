/** The keys of Debezium's MongoDB connector. */
import { type ConfigOf, type Problem, pemInstead, type Settings, tlsOf, tlsSettings } from 'flotilla/connect';
import { splitPatterns } from '../../common/debezium/filters.ts';
import { SIGNAL_KEYS } from '../../common/debezium/incremental/keys.ts';
import {
  DELAY_KEYS,
  listProblems,
  NAME_KEYS,
  NO_JAVA,
  OTHER_KEYS,
  prefixKey,
  RECORD_KEYS,
  STREAM_KEYS,
} from '../../common/debezium/keys.ts';
import { choice, flag, grouped, ignored, patterns, text, unsupported } from '../../common/debezium/settings.ts';
import { type ConnectionSettings, collectProblems, hostOf, pipelineProblem, tryParseJson, uriProblem } from '../settings.ts';
import { exclusionsProblem, renamesProblem } from './fields.ts';

const URI = 'mongodb.connection.string';
export const FILTERS = 'snapshot.collection.filter.overrides';
export const LISTS = ['database.include.list', 'database.exclude.list', 'collection.include.list', 'collection.exclude.list'] as const;
const pem = pemInstead('the keys that begin with `mongodb.ssl.`');

/** Declares a list of names or patterns. It is checked later, because `filters.match.mode` decides which of the two it holds. */
const names = (doc: string, alias: string) =>
  ({ ...text(`${doc} Regular expressions or names, with commas between them.`), aliases: [alias] }) as const;

const CONNECTION = {
  [URI]: {
    ...text('The servers, as `mongodb://HOST:27017/?replicaSet=NAME` or `mongodb+srv://…`. It may have the login too.'),
    check: (uri: string) => (uri === '' ? undefined : uriProblem(uri, 'mongodb.')),
    importance: 'high',
  },
  'mongodb.hosts': {
    ...text('The earlier way to name the servers, as `REPLICA_SET/HOST:PORT,HOST:PORT`.'),
    check: (hosts: string) =>
      hosts === '' || (!/[;@?]/.test(hosts) && parseSeedList(hosts).hosts.every(hostOf))
        ? undefined
        : `Expected rs0/HOST:PORT,HOST:PORT. For a sharded cluster, name its routers in ${URI}.`,
  },
  'mongodb.members.auto.discover': flag(true, 'With false, the connector uses only the one server in mongodb.hosts.'),
  'mongodb.user': { ...text('The user.'), importance: 'high' },
  'mongodb.password': { type: 'password', default: null, importance: 'high', doc: 'Her password.' },
  'mongodb.authsource': { type: 'string', default: 'admin', doc: 'The database that has the user.' },
  'mongodb.ssl.enabled': flag(false, 'Whether to use TLS.'),
  'mongodb.ssl.invalid.hostname.allowed': flag(false, "Whether a server's certificate may have another name."),
  ...tlsSettings('mongodb.'),
  'mongodb.ssl.truststore': pem,
  'mongodb.ssl.keystore': pem,
  'mongodb.authentication.class': unsupported(NO_JAVA, 'io.debezium.connector.mongodb.connection.DefaultMongoDbAuthProvider'),
} as const;

const CAPTURE = {
  'database.include.list': { ...names('The databases to capture.', 'database.whitelist'), importance: 'high' },
  'database.exclude.list': names('The databases to leave out.', 'database.blacklist'),
  'collection.include.list': {
    ...names('The collections to capture, as database.collection.', 'collection.whitelist'),
    importance: 'high',
  },
  'collection.exclude.list': names('The collections to leave out, as database.collection.', 'collection.blacklist'),
  'filters.match.mode': choice(['regex', 'literal'], 'Whether those four lists have regular expressions or exact names.'),
  'field.exclude.list': {
    type: 'list',
    default: [],
    aliases: ['field.blacklist'],
    check: exclusionsProblem,
    doc: 'The fields to leave out, as database.collection.field.nested. The first two parts may have `*`.',
  },
  'field.renames': {
    type: 'list',
    default: [],
    check: renamesProblem,
    doc: 'The fields to rename, in order, as database.collection.field.nested:name.',
  },
  'capture.mode': {
    ...choice(
      ['change_streams_update_full', 'change_streams', 'change_streams_update_full_with_pre_image', 'change_streams_with_pre_image'],
      'Whether an update has the whole document in `after`, and whether updates and deletes have `before`.',
    ),
    importance: 'medium',
  },
  'capture.mode.full.update.type': {
    ...choice(
      ['lookup', 'post_image'],
      '`lookup` reads the document as it is by then. `post_image` gives it as the update left it. Default: `lookup`, but an update is ' +
        'left out if its document has been deleted since.',
    ),
    default: null,
  },
  'capture.scope': choice(['deployment', 'database', 'collection'], 'What the connector watches, and so needs rights on.'),
  'capture.target': text('The database, or database.collection, for capture.scope.'),
  'capture.start.op.time': {
    type: 'string',
    default: '-1',
    check: (time: string) => (/^(?:-1|[1-9]\d{0,18})?$/.test(time) ? undefined : 'Expected the seconds since 1970, times 4294967296.'),
    doc: 'Where to start without an offset and a snapshot, as the 64 bits of a cluster time. -1 stands for now.',
  },
  'cursor.pipeline': { ...text('Stages that filter or change the events, as JSON. A snapshot does not use them.'), check: pipelineProblem },
  'cursor.pipeline.order': choice(['internal_first', 'user_first', 'user_only'], "Whether those stages follow the connector's own filter."),
  'cursor.oversize.handling.mode': choice(
    ['fail', 'skip', 'split'],
    'What an event beyond 16 MiB does. `skip` counts it as a loss, and `split` reads it in parts.',
  ),
  'cursor.oversize.skip.threshold': {
    type: 'int',
    default: 0,
    min: 0,
    doc: 'For `skip`: the most bytes in a document whose changes are kept.',
  },
} as const;

const SNAPSHOT = {
  'snapshot.mode': {
    ...choice(
      ['initial', 'no_data', 'never', 'initial_only', 'when_needed', 'always'],
      'When to read all documents: without an offset, never, without following changes, also if the offset is lost, or at each start.',
    ),
    importance: 'high',
  },
  'snapshot.include.collection.list': patterns('The collections that a snapshot reads. Default: all that are captured.'),
  [FILTERS]: { type: 'list', default: [], doc: 'The collections, as database.collection, that a snapshot reads with a filter.' },
  'snapshot.collection.filter.overrides.': { type: 'prefix', doc: 'The filter for a collection, as JSON.' },
  ...DELAY_KEYS,
} as const;

export const SETTINGS = {
  'topic.prefix': { ...prefixKey('database.collection'), aliases: ['mongodb.name'] },
  ...grouped('Connection', CONNECTION),
  ...grouped('Capture', CAPTURE),
  ...grouped('Snapshot', SNAPSHOT),
  ...SIGNAL_KEYS,
  'signal.data.collection': {
    ...SIGNAL_KEYS['signal.data.collection'],
    check: (name: string) => (name === '' ? undefined : 'Use `flotilla connect snapshot`, or signal.enabled.channels=kafka.'),
    doc: 'It must be empty, because this connector takes no signals from a collection.',
  },
  ...grouped('Records', {
    ...RECORD_KEYS,
    ...NAME_KEYS,
    ...STREAM_KEYS,
    'json.serialization.mode': choice(
      ['legacy', 'strict', 'extended', 'relaxed'],
      'The form of Extended JSON. `legacy` is `strict` for documents, and `relaxed` for updated fields.',
    ),
  }),
  ...OTHER_KEYS,
  'provide.transaction.metadata': unsupported('Use source.lsid and source.txnNumber.', 'false'),
  'topic.naming.strategy': unsupported('Use RegexRouter.', 'io.debezium.schema.DefaultTopicNamingStrategy'),
  'sourceinfo.struct.maker': unsupported(NO_JAVA, 'io.debezium.connector.mongodb.MongoDbSourceInfoStructMaker'),
  ...ignored('MongoDB has no schemas to remember.', 'database.history. schema.history.internal.'),
  ...ignored('A snapshot reads one page at a time.', 'snapshot.max.threads initial.sync.max.threads'),
  ...ignored(
    'The connector follows the cluster through one stream.',
    'mongodb.connection.mode mongodb.poll.interval.ms mongodb.poll.interval.sec',
  ),
  ...ignored(
    `The worker waits out every outage. Give the driver's timeouts in ${URI}.`,
    `mongodb.connect.timeout.ms mongodb.socket.timeout.ms mongodb.server.selection.timeout.ms mongodb.heartbeat.frequency.ms
    cursor.max.await.time.ms connect.backoff. connect.max.attempts`,
  ),
} as const satisfies Settings;

/** The validated values of the configuration keys that {@link SETTINGS} declares. */
export type Config = ConfigOf<typeof SETTINGS>;

function parseSeedList(list: string): { readonly replicaSet: string | undefined; readonly hosts: readonly string[] } {
  const [, replicaSet, hosts = ''] = /^(?:(?:[^=/]*=)?([^/]+)\/)?(.*)$/s.exec(list) ?? [];
  return { replicaSet, hosts: hosts.split(',').map((each) => each.trim()) };
}

export function accessOf(config: Config): ConnectionSettings {
  const { 'mongodb.user': username, 'mongodb.password': password } = config;
  const { replicaSet, hosts } = parseSeedList(config['mongodb.hosts']);
  const isDirect = !config['mongodb.members.auto.discover'] && hosts.length === 1;
  const query = isDirect ? 'directConnection=true' : replicaSet && `replicaSet=${encodeURIComponent(replicaSet)}`;
  const uriKey = config[URI] === '' ? 'mongodb.hosts' : URI;
  const uri = config[URI] || `mongodb://${hosts.join(',')}/${query ? `?${query}` : ''}`;
  const login = { auth: { username, ...(password && { password: password.reveal() }) }, authSource: config['mongodb.authsource'] };
  const options = {
    ...tlsOf('mongodb.', config),
    ...(username !== '' && login),
    ...(config['mongodb.ssl.enabled'] && { tls: true }),
    ...(config['mongodb.ssl.invalid.hostname.allowed'] && { tlsAllowInvalidHostnames: true }),
  };
  return { uri, options, uriKey, loginKey: username === '' ? uriKey : 'mongodb.password' };
}

export function entriesOf(config: Config, key: (typeof LISTS)[number]): string[] {
  return config['filters.match.mode'] === 'regex'
    ? splitPatterns(config[key])
    : config[key].split(',').flatMap((each) => each.trim() || []);
}

export function problemsOf(config: Config): Problem[] {
  const { 'capture.scope': scope, 'capture.target': target } = config;
  const checkPatterns = config['filters.match.mode'] === 'regex' ? patterns('').check : () => undefined;
  const unfiltered = config[FILTERS].find((name) => {
    const filter = tryParseJson(config[`${FILTERS}.`][name] ?? '');
    return typeof filter !== 'object' || filter === null || Array.isArray(filter);
  });
  return [
    ...listProblems(config, ['database', 'collection']),
    ...LISTS.flatMap((key) => [checkPatterns(config[key]) ?? []].flat().map((message) => ({ key, message }))),
    ...collectProblems<Config>([
      [config[URI] === '' && config['mongodb.hosts'] === '', URI, 'Name the servers, as in mongodb://HOST:27017/?replicaSet=rs0.'],
      [scope === 'database' && !/^[^.]+$/.test(target), 'capture.target', 'Name a database.'],
      [scope === 'collection' && !/^[^.]+\../.test(target), 'capture.target', 'Name a collection, as database.collection.'],
      [unfiltered !== undefined, FILTERS, `Give the filter in ${FILTERS}.${unfiltered}, as JSON with double quotes.`],
      [
        config['cursor.oversize.handling.mode'] === 'skip' && config['cursor.oversize.skip.threshold'] === 0,
        'cursor.oversize.skip.threshold',
        'cursor.oversize.handling.mode=skip needs a size above 0.',
      ],
    ]),
  ];
}

export function warningsOf(config: Config): Problem[] {
  const unlisted = Object.keys(config[`${FILTERS}.`]).find((name) => !config[FILTERS].includes(name));
  return collectProblems<Config>([
    [
      config['capture.mode'] === 'change_streams',
      'capture.mode',
      'An update has only the changed fields. A sink that replaces whole documents or rows would lose the others.',
    ],
    [
      config['json.serialization.mode'] === 'relaxed',
      'json.serialization.mode',
      'Readers cannot tell a 64-bit integer from a smaller one, and may round it. `extended` keeps every type.',
    ],
    [unlisted !== undefined, FILTERS, `The filter for ${unlisted} has no effect unless this key names the collection.`],
  ]);
}
