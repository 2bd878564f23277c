/** TLS with the parameters of PostgreSQL's JDBC driver. */
import { createPrivateKey, X509Certificate } from 'node:crypto';
import { readFile, stat } from 'node:fs/promises';
import { isIP } from 'node:net';
import { type ConnectionOptions, checkServerIdentity, createSecureContext } from 'node:tls';
import { ConnectorError, type Context, isLoopback } from 'flotilla/connect';

/** The values of `sslmode`. */
export const SSL_MODES = ['prefer', 'disable', 'allow', 'require', 'verify-ca', 'verify-full'] as const;

/** The TLS parameters, named as in PostgreSQL's JDBC driver. An empty path means that no file is configured. */
export interface TlsSettings {
  /** What a message puts before a parameter's name, such as `database.`. */
  readonly prefix: string;
  /** Default: `prefer` for a loopback host, and `verify-full` for any other. */
  readonly sslmode: (typeof SSL_MODES)[number] | undefined;
  /** The path of the trusted certificate authorities. Empty or `system` means Node's. */
  readonly sslrootcert: string;
  readonly sslcert: string;
  readonly sslkey: string;
  readonly sslpassword: string | undefined;
}

const MAX_FILE_BYTES = 4 << 20;

const hasOwnRoots = ({ sslrootcert }: TlsSettings) => sslrootcert !== '' && sslrootcert !== 'system';
const isPem = (bytes: Buffer) => bytes.includes('-----BEGIN');
const certificatesOf = (bytes: Buffer | undefined) => (bytes === undefined || isPem(bytes) ? bytes : new X509Certificate(bytes).toString());

/** Returns the ways to connect, in the order in which they are tried. False is without TLS. @throws ConnectorError */
export async function tlsChoices(context: Context<unknown>, host: string, tls: TlsSettings): Promise<(ConnectionOptions | false)[]> {
  const sslmode = tls.sslmode ?? (isLoopback(host) ? 'prefer' : 'verify-full');
  if (sslmode === 'disable') return [false];
  // verify-ca skips the host name only with the user's own CA, because anybody can get a certificate from a public authority.
  const skipsName = sslmode === 'verify-ca' && hasOwnRoots(tls);
  const verifies = sslmode.startsWith('verify');
  const options: ConnectionOptions = {
    secureContext: await loadSecureContext(context, tls, verifies),
    rejectUnauthorized: verifies,
    // Check the certificate against the configured host name. The socket connects to a resolved IP address, so Node does not know the name.
    checkServerIdentity: (_, certificate) => (skipsName ? undefined : checkServerIdentity(host, certificate)),
    ...(isIP(host) === 0 && { servername: host }),
  };
  if (sslmode === 'allow') return [false, options];
  return sslmode === 'prefer' ? [options, false] : [options];
}

async function loadSecureContext({ realPath }: Context<unknown>, tls: TlsSettings, verifies: boolean) {
  const { prefix, sslpassword: passphrase } = tls;
  const read = async (name: 'sslrootcert' | 'sslcert' | 'sslkey') => {
    if (tls[name] === '') return undefined;
    const path = await realPath(tls[name], 'read');
    const file = await stat(path);
    if (!file.isFile() || file.size > MAX_FILE_BYTES) throw new Error(`${prefix}${name} must be a file of at most 4 MiB`);
    return readFile(path);
  };
  try {
    const ca = verifies && hasOwnRoots(tls) ? certificatesOf(await read('sslrootcert')) : undefined;
    const key = await read('sslkey');
    if (/\.(?:p12|pfx)$/.test(tls.sslkey)) return createSecureContext({ ca, passphrase, pfx: key });
    const pem =
      key === undefined || isPem(key)
        ? key
        : createPrivateKey({ key, format: 'der', type: 'pkcs8', passphrase }).export({ format: 'pem', type: 'pkcs8' });
    return createSecureContext({ ca, passphrase, cert: certificatesOf(await read('sslcert')), key: pem });
  } catch (cause) {
    if (cause instanceof ConnectorError) throw cause;
    const advice = `Check ${prefix}sslrootcert, ${prefix}sslcert, ${prefix}sslkey and ${prefix}sslpassword.`;
    throw new ConnectorError(`The files for TLS cannot be used: ${(cause as Error).message}. ${advice}`, { cause });
  }
}
