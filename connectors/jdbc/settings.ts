/** The keys that the sink and the source share. */
import { type ConfigOf, ConnectorError, type Problem, type Settings } from 'flotilla/connect';
import { zoneProblem } from './time.ts';
import { parseUrl, type Target } from './url.ts';

const group = 'Connection';
export const WAITED_OUT = 'An outage is waited out for as long as it lasts.';

export const CONNECTION = {
  'connection.url': { type: 'string', group, doc: 'The database, as `jdbc:postgresql://HOST:5432/DATABASE?PARAMETERS`.' },
  'connection.user': { type: 'string', default: null, group, importance: 'high', doc: 'The user, unless the URL has one.' },
  'connection.password': { type: 'password', default: null, group, importance: 'high', doc: "The user's password." },
  'connection.': { type: 'prefix', group, doc: "The URL's parameters as keys, such as `connection.sslmode`." },
  'connection.attempts': { type: 'ignored', doc: WAITED_OUT },
  'connection.backoff.ms': { type: 'ignored', doc: 'The wait grows up to `errors.retry.delay.max.ms`.' },
  'db.timezone': {
    type: 'string',
    default: 'UTC',
    check: zoneProblem,
    importance: 'medium',
    doc: 'The time zone of the session, and of the values in columns of the type `timestamp without time zone`.',
  },
  'date.timezone': { type: 'ignored', doc: 'A date is never moved to another zone.' },
  'date.calendar.system': { type: 'ignored', doc: 'Days before 1582 are in the Gregorian calendar, as in PostgreSQL.' },
  'dialect.name': { type: 'unsupported', accepts: ['PostgreSqlDatabaseDialect'], doc: 'This connector supports only PostgreSQL.' },
  'jdbc.credentials.provider.class': {
    type: 'unsupported',
    accepts: ['io.confluent.connect.jdbc.util.DefaultJdbcCredentialsProvider'],
    doc: 'Set `connection.password`, with a placeholder if it is in a file.',
  },
  'jdbc.credentials.provider.': { type: 'ignored', doc: 'The keys of a provider of credentials.' },
} as const satisfies Settings;

export type ConnectionConfig = ConfigOf<typeof CONNECTION>;

/** @throws ConnectorError */
export function targetOf(config: ConnectionConfig): Target {
  const login = { user: config['connection.user'], password: config['connection.password']?.reveal() };
  return parseUrl(config['connection.url'], { ...config['connection.'], ...login });
}

export function urlProblems(config: ConnectionConfig): Problem[] {
  try {
    targetOf(config);
    return [];
  } catch (error) {
    return problemsOf('connection.url', error);
  }
}

/** @throws the error, unless the configuration is its cause */
export function problemsOf(key: string, error: unknown): Problem[] {
  if (error instanceof ConnectorError) return [{ key, message: error.message }];
  throw error;
}
