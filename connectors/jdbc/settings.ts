/** The configuration keys that the JDBC sink and source share. */
import { type ConfigOf, ConnectorError, type Problem, RUN_IN_JAVA, type Settings } from 'flotilla/connect';
import { zoneProblem } from './time.ts';

const group = 'Connection';
export const WAITED_OUT = 'An outage is waited out for as long as it lasts.';

export const CONNECTION = {
  'connection.url': {
    type: 'string',
    group,
    doc: 'The database, as `jdbc:postgresql://HOST:5432/DATABASE?PARAMETERS`, or with `mysql` or `mariadb`.',
  },
  'connection.user': { type: 'string', default: null, group, importance: 'high', doc: 'The user, unless the URL has one.' },
  'connection.password': { type: 'password', default: null, group, importance: 'high', doc: "The user's password." },
  'connection.': { type: 'prefix', group, doc: "The URL's parameters as keys, such as `connection.sslmode`." },
  'connection.attempts': { type: 'ignored', doc: WAITED_OUT },
  'connection.backoff.ms': { type: 'ignored', doc: 'The wait grows up to `errors.retry.delay.max.ms`.' },
  'db.timezone': {
    type: 'string',
    default: null,
    check: zoneProblem,
    importance: 'medium',
    doc: 'The time zone of the values in `timestamp without time zone` and `DATETIME` columns, and of the session in which a query runs. Default: UTC.',
  },
  'date.timezone': { type: 'ignored', doc: 'A date is never moved to another zone.' },
  'date.calendar.system': { type: 'ignored', doc: 'Days before 1582 are in the Gregorian calendar, as in PostgreSQL.' },
  'dialect.name': {
    type: 'unsupported',
    accepts: ['PostgreSqlDatabaseDialect', 'MySqlDatabaseDialect', 'MariaDbDatabaseDialect'],
    doc: `This connector supports only PostgreSQL, MySQL and MariaDB. ${RUN_IN_JAVA}`,
  },
  'jdbc.credentials.provider.class': {
    type: 'unsupported',
    accepts: ['io.confluent.connect.jdbc.util.DefaultJdbcCredentialsProvider'],
    doc: 'Set `connection.password`, with a placeholder if it is in a file.',
  },
  'jdbc.credentials.provider.': { type: 'ignored', doc: 'The keys of a provider of credentials.' },
} as const satisfies Settings;

/** The validated values of the configuration keys that {@link CONNECTION} declares. */
export type ConnectionConfig = ConfigOf<typeof CONNECTION>;

/** Returns the JDBC URL parameters that are set as configuration keys (`connection.*`) and not in the URL itself. */
export function propertiesOf(config: ConnectionConfig): Record<string, string | undefined> {
  return { ...config['connection.'], user: config['connection.user'], password: config['connection.password']?.reveal() };
}

/** Turns a ConnectorError into a problem at `key`, and rethrows any other error. */
export function problemsOf(key: string, error: unknown): Problem[] {
  if (error instanceof ConnectorError) return [{ key, message: error.message }];
  throw error;
}
