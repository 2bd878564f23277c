/** The keys that the source and the sink share, and those of the source. */
import { type ConfigOf, ignored, LICENCE_SETTINGS, NO_RETRY_LIMIT, type Settings, TOPIC_SETTING, tlsSettings } from 'flotilla/connect';

/** The longest name that AMQP allows. */
export const MAX_NAME_BYTES = 255;

export function nameProblem(name: string): string | undefined {
  return Buffer.byteLength(name) > MAX_NAME_BYTES ? `A name has at most ${MAX_NAME_BYTES} bytes.` : undefined;
}

export const SHARED = {
  'rabbitmq.host': { type: 'string', default: 'localhost', importance: 'high', doc: "The server's name or address." },
  'rabbitmq.port': { type: 'int', default: null, min: 1, max: 65_535, importance: 'medium', doc: 'Default: 5672, or 5671 with TLS.' },
  'rabbitmq.username': { type: 'string', default: 'guest', importance: 'high', doc: 'The user.' },
  'rabbitmq.password': { type: 'password', default: null, importance: 'high', doc: "The user's password. Default: `guest`." },
  'rabbitmq.virtual.host': { type: 'string', default: '/', check: nameProblem, importance: 'medium', doc: 'The virtual host.' },
  'rabbitmq.connection.timeout.ms': { type: 'int', default: 30_000, min: 1, doc: 'The time to connect and log in, in milliseconds.' },
  'rabbitmq.requested.heartbeat.seconds': { type: 'int', default: 60, min: 0, max: 65_535, doc: 'How soon a dead connection is noticed.' },
  'rabbitmq.security.protocol': { type: 'enum', values: ['PLAINTEXT', 'SSL'], default: 'PLAINTEXT', group: 'TLS', doc: '`SSL` uses TLS.' },
  ...tlsSettings('rabbitmq.https.'),
  'rabbitmq.automatic.recovery.enabled': NO_RETRY_LIMIT,
  'rabbitmq.topology.recovery.enabled': NO_RETRY_LIMIT,
  'rabbitmq.network.recovery.interval.ms': ignored('The wait after an outage grows up to `errors.retry.delay.max.ms`.'),
  'rabbitmq.handshake.timeout.ms': ignored('See `rabbitmq.connection.timeout.ms`.'),
  'rabbitmq.shutdown.timeout.ms': ignored('A connection has a second to close.'),
  'rabbitmq.requested.': ignored('A task uses one channel, and frames of 128 KiB.'),
  ...LICENCE_SETTINGS,
} as const satisfies Settings;

/** The validated values of the configuration keys that {@link SHARED} declares. */
export type SharedConfig = ConfigOf<typeof SHARED>;

export const PREFETCH = 1_000;

export const SOURCE = {
  'rabbitmq.queue': {
    type: 'list',
    check: (queues) => (queues.length === 0 ? 'Name a queue.' : queues.map(nameProblem).find(Boolean)),
    doc: 'The queues and streams to consume. They must exist.',
  },
  'kafka.topic': TOPIC_SETTING,
  'rabbitmq.prefetch.count': {
    type: 'int',
    default: PREFETCH,
    min: 0,
    max: 65_535,
    doc: 'The most messages of a queue that a task holds before they are stored. 0 stands for the default.',
  },
  'rabbitmq.round.headers': {
    type: 'boolean',
    default: false,
    doc: 'Whether an integer beyond 2^53 in a header is rounded. Otherwise it fails the task.',
  },
  'rabbitmq.prefetch.global': { type: 'ignored', doc: 'The count is for each queue, because quorum queues allow no other.' },
  ...SHARED,
} as const satisfies Settings;

/** The validated values of the configuration keys that {@link SOURCE} declares. */
export type SourceConfig = ConfigOf<typeof SOURCE>;
