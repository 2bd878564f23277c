import { type ConfigOf, NO_RETRY_LIMIT, parseHost, pemInstead, type Settings, tlsSettings } from 'flotilla/connect';

export const DEFAULT_PORT = 6379;

export const SETTINGS = {
  'redis.hosts': {
    type: 'list',
    default: [`localhost:${DEFAULT_PORT}`],
    check: (hosts) =>
      hosts.length > 0 && hosts.every((each) => parseHost(each, DEFAULT_PORT)) ? undefined : 'Write each server as HOST:PORT.',
    importance: 'high',
    doc: 'The servers, as `HOST:PORT`. The first primary that answers is used.',
  },
  'redis.client.mode': {
    type: 'enum',
    values: ['Standalone', 'Cluster'],
    default: 'Standalone',
    importance: 'medium',
    doc: "With `Cluster`, the servers name the cluster's other nodes.",
  },
  'redis.database': {
    type: 'int',
    default: 1,
    min: 0,
    importance: 'high',
    doc: "The database's number. The default is the original's, whereas `redis-cli` starts in 0. A cluster ignores it.",
  },
  'redis.username': { type: 'string', default: null, importance: 'medium', doc: 'The user. Default: the one called `default`.' },
  'redis.password': { type: 'password', default: null, importance: 'high', doc: "The user's password." },
  'redis.wait.replicas': {
    type: 'int',
    default: null,
    min: 0,
    doc: 'How many replicas must have a batch before it counts as stored. With 0, a failover can lose the last writes. Default: all that the task has seen.',
  },
  'redis.operation.timeout.ms': { type: 'int', default: 10_000, min: 100, doc: 'The time for a batch, in milliseconds.' },
  'redis.socket.connect.timeout.ms': { type: 'int', default: 10_000, min: 1, doc: 'The time to connect and log in, in milliseconds.' },
  'redis.ssl.enabled': { type: 'boolean', default: false, group: 'TLS', importance: 'medium', doc: 'Whether to use TLS.' },
  ...tlsSettings('redis.'),
  'redis.ssl.truststore.path': pemInstead('redis.ssl.truststore.certificates'),
  'redis.ssl.keystore.path': pemInstead('redis.ssl.keystore.certificate.chain and redis.ssl.keystore.key'),
  'redis.charset': { type: 'unsupported', accepts: ['UTF-8'], doc: 'For another encoding, use ByteArrayConverter.' },
  'redis.auto.reconnect.enabled': NO_RETRY_LIMIT,
  'redis.connection.': { type: 'ignored', doc: 'The wait after an outage grows up to `errors.retry.delay.max.ms`.' },
  'redis.request.queue.size': { type: 'ignored', doc: 'One batch is under way at a time.' },
  'redis.socket.': { type: 'ignored', doc: 'Sockets have keep-alive and no delay.' },
} as const satisfies Settings;

/** The validated values of the configuration keys that {@link SETTINGS} declares. */
export type Config = ConfigOf<typeof SETTINGS>;
