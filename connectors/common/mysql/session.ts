/** A connection to MySQL or MariaDB through `mysql2`: the login, TLS, and what its failures mean. */
import { readFile } from 'node:fs/promises';
import { connect, type Socket } from 'node:net';
import { ConnectorError, type Context, connectionError, type Host, isLoopback } from 'flotilla/connect';
import type { Connection as Client, createConnection, QueryError } from 'mysql2';
import type { ServerError } from './errors.ts';

export type SslMode = 'disabled' | 'preferred' | 'required' | 'verify_ca' | 'verify_identity';

/** Returns the mode for a user who has chosen none. Only traffic that stays on this machine may be unverified or in plain text. */
export function defaultSslMode({ name }: Pick<Host, 'name'>): SslMode {
  return isLoopback(name) ? 'preferred' : 'verify_identity';
}

export interface Login {
  readonly host: Host;
  readonly user: string;
  readonly password: string;
  readonly database?: string;
  readonly sslMode: SslMode;
  /** The certificate authorities, as PEM. Default: Node's. */
  readonly ca?: string | undefined;
  /** The client's certificate and key, as PEM. */
  readonly identity?: { readonly cert: string; readonly key: string; readonly passphrase?: string } | undefined;
  readonly allowPublicKeyRetrieval: boolean;
  readonly connectTimeoutMs: number;
}

/** The connector's own parts of error messages, which name its configuration keys. */
export interface ErrorWording {
  readonly tlsAdvice: string;
  readonly publicKeyAdvice: string;
  /** Builds the error to throw for an error from the server. `text` is a sentence that quotes it. */
  answerOf(text: string, answer: ServerError): Error;
}

const KEEP_ALIVE_MS = 30_000;

/**
 * One logged-in connection. Result rows are arrays of Buffers, with text in UTF-8. The session is usable until `failure` is set, which is
 * final. It closes when the task's signal fires.
 */
export class Session {
  readonly place: string;
  readonly client: Client;
  readonly socket: Socket;
  /** Why the session has ended. */
  failure: Error | undefined;
  onFailure: (() => void) | undefined;
  readonly #signal: AbortSignal;
  readonly #wording: ErrorWording;

  private constructor(signal: AbortSignal, wording: ErrorWording, { name, port }: Host, socket: Socket, client: Client) {
    this.place = `MySQL at ${name}:${port}`;
    this.client = client;
    this.socket = socket;
    this.#signal = signal;
    this.#wording = wording;
    client.on('error', this.fail);
    socket.on('close', () => this.fail(new Error('the connection was closed')));
    signal.addEventListener('abort', this.close);
  }

  static async open(create: typeof createConnection, context: Context<unknown>, wording: ErrorWording, login: Login): Promise<Session> {
    const { host, user, password, database, sslMode, allowPublicKeyRetrieval } = login;
    const address = await context.address(host.name, host.port);
    context.signal.throwIfAborted();
    const socket = connect({ host: address, port: host.port, noDelay: true, keepAlive: true, keepAliveInitialDelay: KEEP_ALIVE_MS });
    // Make TLS verify the certificate against the configured host. mysql2 passes the host to TLS only if it is a name and not an IP
    // address. Node then falls back to the socket's `_host`, and without that field it would check for "localhost".
    Object.assign(socket, { _host: host.name });
    const client = create({
      stream: socket,
      host: host.name,
      user,
      password,
      ...(database && { database }),
      ...(sslMode !== 'disabled' && { ssl: tlsOptions(login) }),
      allowPublicKeyRetrieval,
      // With LOCAL_FILES, a server could ask for the worker's files.
      flags: ['-LOCAL_FILES'],
      charset: 'UTF8MB4_GENERAL_CI',
      connectTimeout: 0,
      typeCast: false,
      rowsAsArray: true,
    });
    const session = new Session(context.signal, wording, host, socket, client);
    const loggedIn = new Promise<void>((resolve, reject) => {
      client.once('connect', () => resolve());
      session.onFailure = () => reject(session.errorOf(session.failure as Error));
    });
    try {
      await context.within(login.connectTimeoutMs, session.place, loggedIn);
      return session;
    } catch (error) {
      const lacksTls = (session.failure as QueryError | undefined)?.code === 'HANDSHAKE_NO_SSL_SUPPORT';
      session.close();
      if (lacksTls && sslMode === 'preferred') return Session.open(create, context, wording, { ...login, sslMode: 'disabled' });
      throw lacksTls ? new ConnectorError(`${session.place} has no TLS. ${wording.tlsAdvice}`) : error;
    }
  }

  readonly fail = (error: Error): void => {
    this.failure ??= error;
    this.onFailure?.();
  };

  readonly close = (): void => {
    this.fail(new Error('the connection was closed'));
    this.#signal.removeEventListener('abort', this.close);
    this.socket.destroy();
  };

  /** Turns an error of `mysql2` into the one to throw. */
  errorOf(error: Error): Error {
    const { errno = 0, sqlState, code, message } = error as QueryError;
    if (code === 'HANDSHAKE_SSL_ERROR' && !/ECONNRESET|disconnected/.test(message))
      return new ConnectorError(`TLS with ${this.place} failed: ${message}. ${this.#wording.tlsAdvice}`);
    if (code === 'PUBLIC_KEY_RETRIEVAL_NOT_ALLOWED')
      return new ConnectorError(`${this.place} wants the password in a form that needs TLS. ${this.#wording.publicKeyAdvice}`);
    if (sqlState === undefined) return connectionError(this.place, error);
    return this.#wording.answerOf(`${this.place} answered: ${message.replace(/\.$/, '')} (error ${errno}).`, { errno, sqlState, message });
  }
}

function tlsOptions({ sslMode, ca, identity }: Login) {
  // Without a CA of the user's own, verify_ca also checks the host name, because anybody can get a certificate from a public authority.
  const verifyIdentity = sslMode === 'verify_identity' || (sslMode === 'verify_ca' && !ca);
  return { ...(ca && { ca }), ...identity, rejectUnauthorized: sslMode.startsWith('verify'), verifyIdentity };
}

/** Returns PEM text. `given` is either that text or the path of a file. `source` is the configuration key to name in errors. */
export async function readPem(context: Context<unknown>, source: string, given: string): Promise<string> {
  if (given.includes('-----BEGIN')) return given;
  return readFile(await context.realPath(given, 'read'), 'utf8').catch((error: Error) => {
    throw new ConnectorError(`The file of ${source} cannot be read: ${error.message}.`);
  });
}
