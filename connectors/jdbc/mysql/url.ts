/** Reads the URLs of MySQL's and of MariaDB's JDBC driver. No message quotes the URL, which may hold a password. */
import { ConnectorError, type Host } from 'flotilla/connect';
import type { SslMode } from '../../common/mysql/session.ts';
import { choice, decodePath, parseHosts, parseParameters } from '../url.ts';

/** The connection settings from a MySQL or MariaDB JDBC URL. */
export interface MysqlTarget {
  readonly hosts: readonly Host[];
  /** Empty if the URL names none. */
  readonly database: string;
  readonly user: string;
  /** Undefined if the URL names no mode. The default then depends on whether the host is a loopback address. */
  readonly sslMode: SslMode | undefined;
  readonly connectTimeoutMs: number;
  /** The timeout of a query, in milliseconds, or 0 for no limit. */
  readonly queryTimeoutMs: number;
  /** Whether a date with a month or day of zero is read as null. Otherwise it is an error, as in MySQL's driver. */
  readonly nullsZeroDates: boolean;
  readonly parameters: ReadonlyMap<string, string>;
}

const FORM = 'Write it as jdbc:mysql://HOST:3306/DATABASE.';
const URL_PARTS = /^jdbc:(?:mysql|mariadb):(?:(?:loadbalance|replication|sequential|failover|aurora):)?\/\/([^/?]*)\/?([^?]*)(?:\?(.*))?$/s;
const MODES = ['disabled', 'preferred', 'required', 'verify_ca', 'verify_identity'] as const;
const MARIADB_MODES = ['disable', 'trust', 'verify-ca', 'verify-full'] as const;
/**
 * The URL parameters that are refused, because ignoring them would affect security or the meaning of values. The drivers' other unknown
 * parameters are only for tuning, and are ignored.
 */
const REFUSED = {
  trustCertificateKeyStoreUrl: [],
  clientCertificateKeyStoreUrl: [],
  trustStore: [],
  keyStore: [],
  socketFactory: [],
  localSocket: [],
  pipe: [],
  credentialType: [],
  authenticationPlugins: [],
  sessionVariables: [],
  socksProxyHost: [],
};

export function isMysqlUrl(url: string): boolean {
  return /^jdbc:(?:mysql|mariadb):/.test(url);
}

/** The URL's parameters take precedence over `properties`. @throws ConnectorError */
export function parseMysqlUrl(url: string, properties: Readonly<Record<string, string | undefined>>): MysqlTarget {
  const [, authority, path = '', query = ''] = URL_PARTS.exec(url) ?? [];
  if (authority === undefined) throw new ConnectorError(`The URL has no host. ${FORM}`);
  const hosts = parseHosts(authority, 3306, FORM);
  const { parameters, user } = parseParameters(query, properties, REFUSED);
  const milliseconds = (name: string) => {
    if (/^\d{1,9}$/.test(parameters.get(name) ?? '0')) return Number(parameters.get(name) ?? 0);
    throw new ConnectorError(`The parameter ${name} must be a number of milliseconds.`);
  };
  return {
    hosts,
    user,
    parameters,
    database: decodePath(path),
    sslMode: sslModeOf(url, parameters),
    connectTimeoutMs: milliseconds('connectTimeout') || 10_000,
    queryTimeoutMs: milliseconds('socketTimeout'),
    nullsZeroDates: /^convert_?to_?null$/i.test(parameters.get('zeroDateTimeBehavior') ?? ''),
  };
}

function sslModeOf(url: string, parameters: ReadonlyMap<string, string>): MysqlTarget['sslMode'] {
  const given = parameters.get('sslMode');
  if (given !== undefined) {
    const mode = choice('sslMode', [...MODES, ...MARIADB_MODES], given);
    const others = { disable: 'disabled', trust: 'required', 'verify-ca': 'verify_ca', 'verify-full': 'verify_identity' } as const;
    return mode in others ? others[mode as keyof typeof others] : (mode as SslMode);
  }
  const flag = (name: string) => [...parameters].find(([key]) => key.toLowerCase() === name)?.[1].toLowerCase();
  if (flag('usessl') === 'false') return 'disabled';
  if (url.startsWith('jdbc:mariadb:') && flag('usessl') === 'true')
    return flag('trustservercertificate') === 'true' ? 'required' : 'verify_identity';
  if (flag('verifyservercertificate') === 'true') return 'verify_ca';
  if (flag('requiressl') === 'true') return 'required';
  return flag('verifyservercertificate') === 'false' || flag('trustservercertificate') === 'true' ? 'preferred' : undefined;
}
