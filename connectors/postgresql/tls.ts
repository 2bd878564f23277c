/** TLS as PostgreSQL's JDBC driver does it. */
import { createPrivateKey, X509Certificate } from 'node:crypto';
import { readFile, stat } from 'node:fs/promises';
import { isIP } from 'node:net';
import { type ConnectionOptions, checkServerIdentity, createSecureContext, type SecureContextOptions } from 'node:tls';
import { ConnectorError, type Context } from 'flotilla/connect';
import type { Config } from './config.ts';

const MAX_FILE_BYTES = 4 << 20;

/** Returns the ways to connect, in the order in which they are tried. False is without TLS. */
export async function tlsChoices(context: Context<Config>): Promise<(ConnectionOptions | false)[]> {
  const { 'database.sslmode': mode, 'database.hostname': host } = context.config;
  if (mode === 'disable') return [false];
  const tls: ConnectionOptions = {
    secureContext: await secureContextOf(context),
    rejectUnauthorized: mode.startsWith('verify'),
    // The socket connects to an address, so Node does not know the name.
    checkServerIdentity: (_, certificate) => (mode === 'verify-full' ? checkServerIdentity(host, certificate) : undefined),
    ...(isIP(host) === 0 && { servername: host }),
  };
  if (mode === 'allow') return [false, tls];
  return mode === 'prefer' ? [tls, false] : [tls];
}

async function secureContextOf({ config, realPath }: Context<Config>) {
  const read = async (key: 'database.sslrootcert' | 'database.sslcert' | 'database.sslkey') => {
    if (config[key] === '') return undefined;
    const path = await realPath(config[key]);
    const file = await stat(path);
    if (!file.isFile() || file.size > MAX_FILE_BYTES) throw new Error(`${key} must be a file of at most 4 MiB`);
    return readFile(path);
  };
  const isPem = (bytes: Buffer) => bytes.includes('-----BEGIN');
  const certificates = (bytes: Buffer | undefined) => (bytes === undefined || isPem(bytes) ? bytes : new X509Certificate(bytes).toString());
  try {
    const passphrase = config['database.sslpassword']?.reveal();
    const options: SecureContextOptions = { ca: certificates(await read('database.sslrootcert')), passphrase };
    const key = await read('database.sslkey');
    if (/\.(?:p12|pfx)$/.test(config['database.sslkey'])) return createSecureContext({ ...options, pfx: key });
    const pem =
      key === undefined || isPem(key)
        ? key
        : createPrivateKey({ key, format: 'der', type: 'pkcs8', passphrase }).export({ format: 'pem', type: 'pkcs8' });
    return createSecureContext({ ...options, cert: certificates(await read('database.sslcert')), key: pem });
  } catch (cause) {
    if (cause instanceof ConnectorError) throw cause;
    const advice = 'Check database.sslrootcert, database.sslcert, database.sslkey and database.sslpassword.';
    throw new ConnectorError(`The files for TLS cannot be used: ${(cause as Error).message}. ${advice}`, { cause });
  }
}
