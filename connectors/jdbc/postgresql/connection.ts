/** The driver: one session with PostgreSQL through `pg`. */
import { createPrivateKey } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import { isIP } from 'node:net';
import { type ConnectionOptions, checkServerIdentity } from 'node:tls';
import { ConnectorError, type Context, type Host, isOutage, OutageError } from 'flotilla/connect';
import type { Client, DatabaseError } from 'pg';
import { type Connection, Refusal, type RefusalKind, type Result, type TableName, type Text } from '../dialect.ts';
import { type ConnectionConfig, propertiesOf } from '../settings.ts';
import { Zone } from '../time.ts';
import { columnsOf, resultColumnOf } from './catalog.ts';
import { PostgresqlSink } from './sink.ts';
import { postgresqlSource } from './source.ts';
import { qualified, START_SESSION } from './sql.ts';
import { parseUrl, type Target } from './url.ts';

/** One key in two spellings, a wrong value, a broken constraint or check option, a value past a limit, and a trigger's objection. */
const ABOUT_A_ROW = /^(?:21|22|23|44|54|P0)/;
const KINDS: Readonly<Record<string, RefusalKind>> = { '25006': 'read-only', '42P01': 'no-table', '28P01': 'password' };
const ADVICE: Readonly<Record<string, string>> = {
  '23505': 'If records may come again or change a row, set insert.mode=upsert.',
  '42P10': "An upsert needs a primary key or a unique index on exactly the key's columns. Check pk.fields.",
  '428C9': 'Leave the field out with fields.whitelist.',
  '42501': 'Grant the right to the user.',
};
/** Lost connections, deadlocks, lack of resources, shutdowns and timeouts, and busy locks. */
const PASSING = /^(?:08|40|53|57|58|55P03|55006|25P0[34])/;
const AS_TEXT = { getTypeParser: () => (text: string) => text };
const NO_TLS = 'The server does not support SSL connections';
const KEEP_ALIVE_MS = 30_000;

export class PostgresqlConnection implements Connection {
  isStandby = false;
  isOpen = true;
  readonly sink: PostgresqlSink;
  readonly source = postgresqlSource(this);
  readonly qualified = qualified;
  readonly #client: Client;
  readonly #place: string;
  readonly #signal: AbortSignal;

  private constructor(client: Client, { name, port }: Host, signal: AbortSignal, zone: Zone) {
    this.sink = new PostgresqlSink(this, zone);
    this.#client = client;
    this.#place = `PostgreSQL at ${name}:${port}`;
    this.#signal = signal;
    client.on('error', this.close);
    signal.addEventListener('abort', this.close);
  }

  /** Connects to the first of the URL's hosts that is of the wanted type. @throws OutageError; ConnectorError */
  static async open(context: Context<ConnectionConfig>, byDefault: 'any' | 'primary'): Promise<PostgresqlConnection> {
    const target = parseUrl(context.config['connection.url'], propertiesOf(context.config));
    const type = target.serverType ?? byDefault;
    const wantsStandby = /secondary/i.test(type);
    const failures: Error[] = [];
    let secondBest: PostgresqlConnection | undefined;
    for (const host of target.hosts) {
      try {
        const connection = await PostgresqlConnection.#toHost(context, target, host);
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

  static async #toHost(context: Context<ConnectionConfig>, target: Target, host: Host): Promise<PostgresqlConnection> {
    const { sslMode } = target;
    const tls = sslMode === 'disable' ? false : await tlsOptions(context, target, host);
    try {
      return await PostgresqlConnection.#logIn(context, target, host, sslMode === 'allow' ? false : tls);
    } catch (error) {
      const needsOtherWay = error instanceof Refusal ? error.sqlState === '28000' : String(error).includes(NO_TLS);
      if (!needsOtherWay || (sslMode !== 'allow' && sslMode !== 'prefer')) throw error;
      return PostgresqlConnection.#logIn(context, target, host, sslMode === 'allow' ? tls : false);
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
    const zone = new Zone(context.config['db.timezone']);
    const connection = new PostgresqlConnection(client, host, context.signal, zone);
    try {
      await client.connect().catch((error: Error) => Promise.reject(connection.#loginError(error)));
      const settings = [zone.setting, parameters.get('currentSchema') ?? null];
      connection.isStandby = (await connection.query(START_SESSION, settings)).rows[0]?.[0] === 't';
      return connection;
    } catch (error) {
      connection.close();
      throw error;
    }
  }

  async query(text: string, values?: readonly Text[]): Promise<Result> {
    try {
      const query = { text, rowMode: 'array' as const, ...(values && { values: values as Text[], queryMode: 'extended' }) };
      // Several statements in one text give a list, which nobody reads.
      const { rows = [], fields = [] } = await this.#client.query(query);
      return { rows, fields: fields.map(resultColumnOf) };
    } catch (error) {
      throw this.#answerOf(error as Error) ?? this.#lost(error as Error);
    }
  }

  columnsOf(table: TableName) {
    return columnsOf(this, table);
  }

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
    if (PASSING.test(code)) return new OutageError(text);
    return new Refusal(text, code, KINDS[code] ?? (ABOUT_A_ROW.test(code) ? 'row' : 'other'), ADVICE[code]);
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
