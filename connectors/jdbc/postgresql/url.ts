/** Reads a `jdbc:postgresql:` URL as PostgreSQL's JDBC driver does. No message quotes the URL, which may hold a password. */
import { ConnectorError, type Host, RUN_IN_JAVA } from 'flotilla/connect';
import { SSL_MODES } from '../../common/postgresql/tls.ts';
import { choice, decodePath, parseHosts, parseParameters } from '../url.ts';

/** The connection settings from a PostgreSQL JDBC URL. */
export interface PostgresqlTarget {
  readonly hosts: readonly Host[];
  readonly database: string;
  readonly user: string;
  /** Undefined if the URL names no mode. The default then depends on whether the host is a loopback address. */
  readonly sslMode: (typeof SSL_MODES)[number] | undefined;
  /** The driver's `targetServerType`, which says whether to choose a primary or a standby among the hosts. */
  readonly serverType: (typeof SERVER_TYPES)[number] | undefined;
  readonly connectTimeoutMs: number;
  /** The timeout of a query, in milliseconds, or 0 for no limit. */
  readonly queryTimeoutMs: number;
  /** All parameters, by the driver's names. */
  readonly parameters: ReadonlyMap<string, string>;
}

const SERVER_TYPES = ['any', 'primary', 'secondary', 'preferPrimary', 'preferSecondary'] as const;
const FORM = 'Write it as jdbc:postgresql://HOST:5432/DATABASE.';
const NO_CHECKS = 'org.postgresql.ssl.NonValidatingFactory';
/**
 * The URL parameters that are refused because ignoring them would affect security, each with the harmless values that are still allowed.
 * The driver's other unknown parameters are only for tuning, and are ignored.
 */
const REFUSED: Readonly<Record<string, readonly string[]>> = {
  sslfactory: [NO_CHECKS, 'org.postgresql.ssl.LibPQFactory', 'org.postgresql.ssl.DefaultJavaSSLFactory'],
  gssEncMode: ['disable', 'allow', 'prefer'],
  channelBinding: ['disable', 'prefer'],
  sslhostnameverifier: [],
  sslpasswordcallback: [],
  socketFactory: [],
  authenticationPluginClassName: [],
  requireAuth: [],
  service: [],
};

/** The URL's parameters take precedence over `properties`. @throws ConnectorError */
export function parseUrl(url: string, properties: Readonly<Record<string, string | undefined>>): PostgresqlTarget {
  const [, authority = '', path = '', query = ''] = /^jdbc:postgresql:(?:\/\/([^/?]*)\/?)?([^?]*)(?:\?(.*))?$/s.exec(url) ?? refuse(url);
  const hosts = parseHosts(authority, 5432, FORM);
  const { parameters, user } = parseParameters(query, properties, REFUSED);
  const serverType = parameters.get('targetServerType')?.replace('master', 'primary').replace('slave', 'secondary');
  return {
    hosts,
    database: decodePath(path) || user,
    user,
    sslMode: sslModeOf(parameters),
    serverType: serverType ? choice('targetServerType', SERVER_TYPES, serverType.replace('Slave', 'Secondary')) : undefined,
    connectTimeoutMs: millisecondsOf(parameters, 'loginTimeout') || millisecondsOf(parameters, 'connectTimeout') || 10_000,
    queryTimeoutMs: millisecondsOf(parameters, 'socketTimeout'),
    parameters,
  };
}

function refuse(url: string): never {
  const other = /^jdbc:(\w{1,30}):/.exec(url)?.[1];
  if (other === undefined) throw new ConnectorError(`This is no JDBC URL. ${FORM}`);
  throw new ConnectorError(`This connector supports only PostgreSQL, MySQL and MariaDB, and the URL is for ${other}. ${RUN_IN_JAVA}`);
}

function sslModeOf(parameters: ReadonlyMap<string, string>): PostgresqlTarget['sslMode'] {
  const given = parameters.get('sslmode');
  if (given !== undefined) return choice('sslmode', SSL_MODES, given);
  const ssl = parameters.get('ssl');
  if (ssl !== undefined && !/^(?:true)?$/i.test(ssl)) return 'prefer';
  // NonValidatingFactory is the old way to ask for encryption without verification.
  if (parameters.get('sslfactory') === NO_CHECKS) return 'require';
  return ssl === undefined ? undefined : 'verify-full';
}

function millisecondsOf(parameters: ReadonlyMap<string, string>, name: string): number {
  const seconds = parameters.get(name) ?? '0';
  if (!/^\d{1,6}$/.test(seconds)) throw new ConnectorError(`The parameter ${name} must be a number of seconds below 1,000,000.`);
  return Number(seconds) * 1_000;
}
