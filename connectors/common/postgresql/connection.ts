/** Opens and closes a connection to PostgreSQL with the `pg` library. */
import type { ConnectionOptions } from 'node:tls';
import { ConnectorError, type Context, type Host, LoginError, OutageError } from 'flotilla/connect';
import type { Client, ClientConfig } from 'pg';
import { isTransient, NOT_AUTHORIZED, sentenceOf, sqlStateOf, WRONG_PASSWORD } from './errors.ts';
import { type TlsSettings, tlsChoices } from './tls.ts';

export interface Login {
  readonly host: Host;
  readonly database: string;
  readonly user: string;
  readonly password: string | undefined;
  readonly tls: TlsSettings;
  /** The names of the connector's configuration keys for these settings, so that error messages can say which key to check. */
  readonly keys: Readonly<Record<'host' | 'database' | 'user' | 'password', string>>;
  /** Further options of `pg`. */
  readonly options: ClientConfig & { readonly replication?: string };
}

const NO_TLS = 'The server does not support SSL connections';
const NO_DATABASE = '3D000';
const KEEP_ALIVE_MS = 30_000;

/** One connection of `pg`. It is open until it fails, is closed, or the task's signal fires, and is never reopened. */
export class PgConnection {
  readonly client: Client;
  /** Names the server in messages. */
  readonly place: string;
  isOpen = true;
  readonly #signal: AbortSignal;

  private constructor(client: Client, place: string, signal: AbortSignal) {
    this.client = client;
    this.place = place;
    this.#signal = signal;
    // Just close on a connection error. The next statement then fails, and reports it.
    client.on('error', this.close);
    signal.addEventListener('abort', this.close);
  }

  /** The connection closes when the context's signal fires. @throws OutageError; LoginError; ConnectorError */
  static async open(pg: { readonly Client: typeof Client }, context: Context<unknown>, login: Login): Promise<PgConnection> {
    const { name, port } = login.host;
    const place = `PostgreSQL at ${name}:${port}`;
    const choices = await tlsChoices(context, name, login.tls);
    const address = await context.address(name, port);
    let failure: unknown;
    for (const ssl of choices) {
      context.signal.throwIfAborted();
      const connection = new PgConnection(new pg.Client(optionsOf(login, address, ssl)), place, context.signal);
      try {
        await connection.client.connect();
        return connection;
      } catch (error) {
        connection.close();
        const hasNoTls = (error as Error).message === NO_TLS;
        if (failure === undefined || !hasNoTls) failure = error;
        if (!hasNoTls && sqlStateOf(error) !== NOT_AUTHORIZED) break;
      }
    }
    throw explainConnectError(failure as Error, place, login);
  }

  /** Closes the connection at once. A running statement fails with a transient error. */
  readonly close = (): void => {
    this.isOpen = false;
    this.#signal.removeEventListener('abort', this.close);
    const { connection } = this.client;
    // Send a Terminate message, which keeps the server's log clean. pg's `client.end` would wait, and never settle a pending `connect`.
    if (!connection.stream.destroyed) connection.end();
    connection.stream.destroy();
  };
}

function optionsOf({ host, database, user, password, options }: Login, address: string, ssl: ConnectionOptions | false) {
  return {
    host: address,
    port: host.port,
    database,
    user,
    // Given no password or an empty one, pg would send the worker's own, from PGPASSWORD or ~/.pgpass.
    password: async () => password || Promise.reject(noPassword()),
    ssl,
    sslnegotiation: 'postgres' as const,
    client_encoding: 'utf8',
    keepAlive: true,
    keepAliveInitialDelayMillis: KEEP_ALIVE_MS,
    ...options,
  };
}

/** Returns the error for a missing password. It imitates the server's error for a wrong one, so that both are handled alike. */
function noPassword(): Error {
  return Object.assign(new Error('The server asks for a password.'), { severity: 'FATAL', code: WRONG_PASSWORD });
}

function explainConnectError(cause: Error, place: string, { keys, tls: { prefix, sslmode } }: Login): Error {
  const text = `Cannot connect to ${place}: ${sentenceOf(cause)}`;
  if (isTransient(cause)) return new OutageError(text, { cause });
  switch (sqlStateOf(cause)) {
    case WRONG_PASSWORD:
      return new LoginError(`${text} Check ${keys.password} and ${keys.user}.`, { cause, key: keys.password });
    case NOT_AUTHORIZED:
      return new LoginError(`${text} Check ${keys.user}, ${prefix}sslmode and the server's pg_hba.conf.`, { cause, key: keys.user });
    case NO_DATABASE:
      return new ConnectorError(`${text} Check ${keys.database}.`, { cause, key: keys.database });
    case undefined: {
      const ofDefault = `Name the server's authority in ${prefix}sslrootcert. Or set ${prefix}sslmode to require, which checks nothing, or to disable.`;
      const advice = sslmode === undefined ? ofDefault : `Check ${prefix}sslmode and ${prefix}sslrootcert.`;
      return new ConnectorError(`${text} ${advice}`, { cause, key: keys.host });
    }
    default:
      return new ConnectorError(text, { cause, key: keys.host });
  }
}
