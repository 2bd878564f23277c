/** The driver: one session with PostgreSQL through `pg`. All values travel as text, so that nothing passes through a double or a Date. */
import { createPrivateKey } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import { isIP } from 'node:net';
import { type ConnectionOptions, checkServerIdentity } from 'node:tls';
import { ConnectorError, type Context, isOutage, OutageError, type Problem } from 'flotilla/connect';
import type { Client, DatabaseError, FieldDef } from 'pg';
import { type ConnectionConfig, problemsOf, targetOf } from './settings.ts';
import { START_SESSION } from './sql.ts';
import { Zone } from './time.ts';
import type { Host, Target } from './url.ts';

export type Text = string | null;

export interface Result {
  readonly rows: readonly (readonly Text[])[];
  readonly fields: readonly Pick<FieldDef, 'name' | 'dataTypeID' | 'dataTypeModifier'>[];
}

/** PostgreSQL refused a statement or a login, and waiting will not help. */
export class Refusal extends ConnectorError {
  readonly sqlState: string;

  constructor(sqlState: string, message: string) {
    super(message);
    this.sqlState = sqlState;
  }
}

/** Lost connections, deadlocks, lack of resources, shutdowns and timeouts, and busy locks. */
const PASSING = /^(?:08|40|53|57|58|55P03|55006|25P0[34])/;
const AS_TEXT = { getTypeParser: () => (text: string) => text };
const NO_TLS = 'The server does not support SSL connections';
const KEEP_ALIVE_MS = 30_000;

export class Connection {
  /** Whether the server is a read-only copy of another. */
  isStandby = false;
  /** Whether it may still take statements. */
  isOpen = true;
  readonly #client: Client;
  readonly #place: string;
  readonly #signal: AbortSignal;

  private constructor(client: Client, { name, port }: Host, signal: AbortSignal) {
    this.#client = client;
    this.#place = `PostgreSQL at ${name}:${port}`;
    this.#signal = signal;
    client.on('error', this.close);
    signal.addEventListener('abort', this.close);
  }

  /** Connects to the first of the URL's hosts that is of the wanted type. @throws OutageError; ConnectorError */
  static async open(context: Context<ConnectionConfig>, byDefault: 'any' | 'primary'): Promise<Connection> {
    const target = targetOf(context.config);
    const type = target.serverType ?? byDefault;
    const wantsStandby = /secondary/i.test(type);
    const failures: Error[] = [];
    let secondBest: Connection | undefined;
    for (const host of target.hosts) {
      try {
        const connection = await Connection.#toHost(context, target, host);
        if (type === 'any' || connection.isStandby === wantsStandby) {
          secondBest?.close();
          return connection;
        }
        if (type.startsWith('prefer') && secondBest === undefined) secondBest = connection;
        else connection.close();
        failures.push(new OutageError(`${connection.#place} is not a ${wantsStandby ? 'standby' : 'primary'}.`));
      } catch (error) {
        failures.push(error as Error);
      }
    }
    if (secondBest !== undefined) return secondBest;
    // A host that is down may be the right one, so its outage counts for more than another host's refusal.
    throw failures.some(isOutage) ? new OutageError(failures.map(({ message }) => message).join(' ')) : failures[0];
  }

  static async #toHost(context: Context<ConnectionConfig>, target: Target, host: Host): Promise<Connection> {
    const { sslMode } = target;
    const tls = sslMode === 'disable' ? false : await tlsOptions(context, target, host);
    try {
      return await Connection.#logIn(context, target, host, sslMode === 'allow' ? false : tls);
    } catch (error) {
      const needsOtherWay = error instanceof Refusal ? error.sqlState === '28000' : String(error).includes(NO_TLS);
      if (!needsOtherWay || (sslMode !== 'allow' && sslMode !== 'prefer')) throw error;
      return Connection.#logIn(context, target, host, sslMode === 'allow' ? tls : false);
    }
  }

  static async #logIn(context: Context<ConnectionConfig>, target: Target, host: Host, ssl: ConnectionOptions | false) {
    const { default: pg } = await import('pg');
    const { user, database, parameters } = target;
    const client = new pg.Client({
      ...{ host: await context.address(host.name, host.port), port: host.port, user, database, ssl },
      // Given no password or an empty one, `pg` would send the worker's own, from PGPASSWORD or ~/.pgpass.
      password: () => parameters.get('password') ?? '',
      application_name: parameters.get('ApplicationName') || `flotilla ${context.name}`,
      options: parameters.get('options'),
      ...{ connectionTimeoutMillis: target.connectTimeoutMs, query_timeout: target.queryTimeoutMs },
      ...{ keepAlive: true, keepAliveInitialDelayMillis: KEEP_ALIVE_MS, types: AS_TEXT },
    });
    context.signal.throwIfAborted();
    const connection = new Connection(client, host, context.signal);
    try {
      await client.connect().catch((error: Error) => Promise.reject(connection.#loginError(error)));
      const settings = [new Zone(context.config['db.timezone']).setting, parameters.get('currentSchema') ?? null];
      connection.isStandby = (await connection.query(START_SESSION, settings)).rows[0]?.[0] === 't';
      return connection;
    } catch (error) {
      connection.close();
      throw error;
    }
  }

  /** With `values`, the text can only be one statement. @throws OutageError; Refusal */
  async query(text: string, values?: readonly Text[]): Promise<Result> {
    try {
      const query = { text, rowMode: 'array' as const, ...(values && { values: values as Text[], queryMode: 'extended' }) };
      return await this.#client.query(query);
    } catch (error) {
      throw this.#answerOf(error as Error) ?? this.#lost(error as Error);
    }
  }

  /** Ends the session at once. The server rolls its transaction back. */
  readonly close = (): void => {
    this.isOpen = false;
    this.#signal.removeEventListener('abort', this.close);
    this.#client.end().catch(() => {});
    // `end` waits for the server, which may be gone.
    this.#client.connection.stream.destroy();
  };

  /** It leaves out the error's detail, which may hold a whole row. */
  #answerOf(error: Error): Error | undefined {
    const { severity, code = '', message } = error as DatabaseError;
    if (severity === undefined) return undefined;
    const text = `${this.#place} answered: ${message} (SQLSTATE ${code}).`;
    return PASSING.test(code) ? new OutageError(text) : new Refusal(code, text);
  }

  #lost(error: Error): Error {
    this.close();
    return new OutageError(`${this.#place} does not answer: ${error.message}.`);
  }

  #loginError(error: Error): Error {
    if (isOutage(error) || /^(?:Connection terminated|timeout expired|There was an error establishing)/.test(error.message))
      return this.#lost(error);
    const advice = error.message.startsWith('SASL') ? 'Check connection.password.' : "Check the URL's sslmode and sslrootcert.";
    return this.#answerOf(error) ?? new ConnectorError(`The login to ${this.#place} failed: ${error.message}. ${advice}`);
  }
}

/** Tries to log in. @throws OutageError */
export async function loginProblems(context: Context<ConnectionConfig>): Promise<Problem[]> {
  try {
    (await Connection.open(context, 'any')).close();
    return [];
  } catch (error) {
    return problemsOf(error instanceof Refusal && error.sqlState === '28P01' ? 'connection.password' : 'connection.url', error);
  }
}

async function tlsOptions(context: Context<unknown>, { sslMode, parameters }: Target, host: Host): Promise<ConnectionOptions> {
  const read = async (name: string) => {
    const path = parameters.get(name);
    if (!path || (name === 'sslrootcert' && path === 'system')) return undefined;
    return readFile(await context.realPath(path)).catch((error: Error) => {
      throw new ConnectorError(`The file of the parameter ${name} cannot be read: ${error.message}.`);
    });
  };
  const isVerified = sslMode.startsWith('verify');
  const ca = isVerified ? await read('sslrootcert') : undefined;
  // Anybody can get a certificate from a public authority, so without the name it would prove nothing.
  const skipsName = sslMode === 'verify-ca' && ca !== undefined;
  const key = await read('sslkey');
  const passphrase = parameters.get('sslpassword');
  return {
    ...{ ca, cert: await read('sslcert'), passphrase, rejectUnauthorized: isVerified },
    ...(key && (/\.(?:p12|pfx)$/.test(parameters.get('sslkey') ?? '') ? { pfx: key } : { key: pemOf(key, passphrase) })),
    // The socket goes to an address, but the certificate must be for the name in the URL.
    ...(isIP(host.name) === 0 && { servername: host.name }),
    checkServerIdentity: (_, certificate) => (skipsName ? undefined : checkServerIdentity(host.name, certificate)),
  };
}

/** The JDBC driver's keys are usually PKCS 8 in DER. */
function pemOf(key: Buffer, passphrase: string | undefined): string | Buffer {
  try {
    const format = key.includes('-----BEGIN') ? 'pem' : 'der';
    return createPrivateKey({ key, format, type: 'pkcs8', passphrase }).export({ format: 'pem', type: 'pkcs8' });
  } catch {
    throw new ConnectorError('The file of the parameter sslkey holds no private key, or sslpassword is wrong.');
  }
}
