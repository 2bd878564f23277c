/** The client side of TLS, for both gRPC dialers. */
import { isIP, type Socket } from 'node:net';
import { type ConnectionOptions, connect, createSecureContext, type SecureContextOptions, type TLSSocket } from 'node:tls';
import { FlotillaError, messageOf, sentenceOf } from '../base/errors.ts';
import type { ClientTls } from './types.ts';

/** How a channel opens its connections. */
export interface DialOptions {
  /** Called for each new connection, so that new certificates take effect. If not set, TLS is off. */
  readonly tls?: (() => ConnectionOptions) | undefined;
  /** Converts an SSL_HANDSHAKE_FAILED error to the error that callers get instead. If not set, they get the original error. */
  readonly handshakeFailed?: ((error: FlotillaError) => FlotillaError) | undefined;
}

/** Converts a client's TLS settings to dial options. @throws INVALID_CONFIG if the certificates or the key cannot be used */
export function dialOptions({
  ca,
  cert,
  key,
  pfx,
  passphrase,
  servername,
  rejectUnauthorized,
  checkServerIdentity,
}: ClientTls): DialOptions {
  for (const [name, value] of Object.entries({ ca, cert, key })) {
    // Node silently ignores a `ca` that is not PEM, and then trusts no certificate.
    if ([value ?? []].flat().some((each) => !Buffer.from(each).includes('-----BEGIN ')))
      throw new FlotillaError('INVALID_CONFIG', `The TLS option ${name} is not PEM. Give the content of a PEM file, not its path.`);
  }
  if ((cert === undefined) !== (key === undefined))
    throw new FlotillaError('INVALID_CONFIG', 'A client certificate needs both TLS options, cert and key.');
  const options: ConnectionOptions = {
    secureContext: buildSecureContext({ ca, cert, key, pfx, passphrase } as SecureContextOptions),
    rejectUnauthorized: rejectUnauthorized !== false,
    ...(servername !== undefined && { servername }),
    ...(checkServerIdentity !== undefined && { checkServerIdentity }),
  };
  return { tls: () => options };
}

function buildSecureContext(options: SecureContextOptions): ReturnType<typeof createSecureContext> {
  try {
    return createSecureContext(options);
  } catch (error) {
    const advice = 'Check that the key belongs to the certificate, and that the passphrase is right.';
    throw new FlotillaError('INVALID_CONFIG', `The client certificate can't be used (${messageOf(error)}). ${advice}`, { cause: error });
  }
}

/** Starts TLS on a connected socket. Closing either socket closes both. `address` is `host:port`. */
export function startTls(socket: Socket, address: string, { servername, ...options }: ConnectionOptions): TLSSocket {
  const host = servername || address.replace(/:\d+$/, '').replace(/^\[(.*)\]$/, '$1');
  // Node checks the certificate against `host`. TLS does not allow an IP address as the server's name.
  return connect({ ...options, socket, host, ...(isIP(host) === 0 && { servername: host }), ALPNProtocols: ['h2'] });
}

const UNTRUSTED = /^(?:UNABLE_TO_(?:GET_ISSUER|VERIFY_LEAF)|(?:DEPTH_ZERO_)?SELF_SIGNED|CERT_(?:UNTRUSTED|SIGNATURE_FAILURE))/;
const CAUSES: readonly (readonly [code: RegExp, cause: string])[] = [
  [UNTRUSTED, 'Its certificate is signed by an unknown authority. Trust that authority: set ca, or ssl.truststore.location on a broker.'],
  [/^CERT_HAS_EXPIRED/, "Its certificate has expired, or an authority in its chain has. Renew it, or correct this machine's clock."],
  [/^CERT_NOT_YET_VALID/, "Its certificate is not valid yet. Correct this machine's clock, or wait."],
  [/^INVALID_PURPOSE/, 'Its certificate is not meant for servers. Issue one with the extended key usage serverAuth.'],
  [/WRONG_VERSION_NUMBER|PACKET_LENGTH_TOO_LONG/, 'It does not speak TLS on this port. Turn TLS off, or use the port of a TLS listener.'],
  [/ALERT_CERTIFICATE_REQUIRED/, 'It requires a client certificate. Set cert and key.'],
  [
    /ALERT_(?:BAD_CERTIFICATE|UNKNOWN_CA|CERTIFICATE_|UNSUPPORTED_CERTIFICATE|ACCESS_DENIED)/,
    'It refuses the client certificate. Use a valid one from an authority that it trusts.',
  ],
  [
    /ALERT_PROTOCOL_VERSION|UNSUPPORTED_PROTOCOL/,
    'The two sides have no version of TLS in common. Check ssl.enabled.protocols on the broker.',
  ],
  [
    /ALERT_HANDSHAKE_FAILURE/,
    'It requires a client certificate, or the two sides have no cipher suite in common. Set cert and key, or check ssl.cipher.suites.',
  ],
];

/** Explains an error on a socket from {@link startTls}. Returns undefined for a network failure, after which a retry may succeed. */
export function handshakeFailure(socket: TLSSocket, error: NodeJS.ErrnoException, address: string): FlotillaError | undefined {
  // An alert that arrives during a write has the code EPROTO, and its name only in the message.
  const code = error.code === 'EPROTO' ? error.message.toUpperCase().replaceAll(' ', '_') : String(error.code);
  const failure = (cause: string) => handshakeError(address, cause, { cause: error });
  if (code === 'ERR_TLS_CERT_ALTNAME_INVALID') {
    const names = (error as { cert?: { subjectaltname?: string } }).cert?.subjectaltname ?? 'no alternative names';
    return failure(`Its certificate is for another host (it has ${names}). Connect by one of its names, or add this host to it.`);
  }
  const cause = CAUSES.find(([pattern]) => pattern.test(code))?.[1];
  if (cause !== undefined) return failure(cause);
  // Treat the error as a refused certificate only if it is the authorization error itself. With `rejectUnauthorized: false` a socket keeps
  // its `authorizationError`, and may break later for any other reason.
  const isRefusal = String(socket.authorizationError) === (error.code ?? error.message);
  return isRefusal ? failure(`Its certificate is refused: ${sentenceOf(error)}`) : undefined;
}

export function handshakeError(address: string, reason: string, options?: ErrorOptions): FlotillaError {
  return new FlotillaError('SSL_HANDSHAKE_FAILED', `TLS with ${address} failed. ${reason}`, options);
}
