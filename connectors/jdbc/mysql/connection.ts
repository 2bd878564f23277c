/** The driver: one session with MySQL or MariaDB through `mysql2`. */
import { readFile } from 'node:fs/promises';
import { connect, type Socket } from 'node:net';
import { ConnectorError, type Context, connectionError, firstThatAnswers, type Host, OutageError } from 'flotilla/connect';
import type { Connection as Client, FieldPacket, QueryError } from 'mysql2';
import { type Connection, type Cursor, Refusal, type Result, type Row, type TableName } from '../dialect.ts';
import { type ConnectionConfig, propertiesOf } from '../settings.ts';
import { Zone } from '../time.ts';
import { answerOf } from './errors.ts';
import { type FieldReader, fieldReader } from './results.ts';
import { MysqlSink } from './sink.ts';
import { MysqlSource } from './source.ts';
import { columnsOf, isOn, qualified, START_SESSION } from './sql.ts';
import { type MysqlTarget, parseMysqlUrl } from './url.ts';

const KEEP_ALIVE_MS = 30_000;

export class MysqlConnection implements Connection {
  isOpen = true;
  isStandby = false;
  /** Whether {@link MysqlSource.begin} has begun one. */
  isInTransaction = false;
  isMariaDb = false;
  readonly sink: MysqlSink;
  readonly source: MysqlSource;
  readonly qualified = qualified;
  readonly #context: Context<ConnectionConfig>;
  readonly #target: MysqlTarget;
  readonly #place: string;
  readonly #socket: Socket;
  readonly #client: Client;
  #maxStatementBytes = Number.POSITIVE_INFINITY;
  #failure: Error | undefined;
  /** Wakes the statement that is under way. */
  #wake: (() => void) | undefined;

  private constructor(context: Context<ConnectionConfig>, target: MysqlTarget, { name, port }: Host, socket: Socket, client: Client) {
    const zone = new Zone(context.config['db.timezone']);
    this.#context = context;
    this.#target = target;
    this.#place = `MySQL at ${name}:${port}`;
    this.#socket = socket;
    this.#client = client;
    this.sink = new MysqlSink(this, target.database, zone);
    this.source = new MysqlSource(this, target.database, zone, context);
    client.on('error', this.#fail);
    socket.on('close', () => this.#fail(new Error('the connection was closed')));
    context.signal.addEventListener('abort', this.close);
  }

  static async open(context: Context<ConnectionConfig>, wanted: 'any' | 'primary'): Promise<MysqlConnection> {
    const target = parseMysqlUrl(context.config['connection.url'], propertiesOf(context.config));
    return firstThatAnswers(target.hosts, async (host) => {
      const connection = await MysqlConnection.#logIn(context, target, host, target.sslMode !== 'disabled');
      if (wanted === 'any' || !connection.isStandby || target.hosts.length === 1) return connection;
      connection.close();
      throw new OutageError(`${connection.#place} is read-only.`);
    });
  }

  static async #logIn(context: Context<ConnectionConfig>, target: MysqlTarget, host: Host, isSecure: boolean): Promise<MysqlConnection> {
    const { createConnection } = await import('mysql2').catch((cause: unknown) => {
      throw new ConnectorError("MySQL needs a library that is missing. On each worker's machine, run `flotilla connect install jdbc`.", {
        cause,
      });
    });
    const { user, database, parameters, sslMode } = target;
    const ssl = isSecure && { ssl: await tlsOptions(context, target) };
    const address = await context.address(host.name, host.port);
    context.signal.throwIfAborted();
    const socket = connect({ host: address, port: host.port, noDelay: true, keepAlive: true, keepAliveInitialDelay: KEEP_ALIVE_MS });
    const client = createConnection({
      stream: socket,
      host: host.name,
      user,
      password: parameters.get('password') ?? '',
      ...(database && { database }),
      ...ssl,
      allowPublicKeyRetrieval: /^true$/i.test(parameters.get('allowPublicKeyRetrieval') ?? ''),
      // With LOCAL_FILES, a server could ask for the worker's files.
      flags: ['-LOCAL_FILES'],
      charset: 'UTF8MB4_GENERAL_CI',
      connectTimeout: 0,
      typeCast: false,
      rowsAsArray: true,
    });
    const connection = new MysqlConnection(context, target, host, socket, client);
    try {
      await context.within(target.connectTimeoutMs, connection.#place, connection.#start());
      return connection;
    } catch (error) {
      const lacksTls = (connection.#failure as QueryError | undefined)?.code === 'HANDSHAKE_NO_SSL_SUPPORT';
      connection.close();
      if (lacksTls && sslMode === 'preferred') return MysqlConnection.#logIn(context, target, host, false);
      throw lacksTls ? new ConnectorError(`${connection.#place} has no TLS. Check the URL's sslMode.`) : error;
    }
  }

  async #start(): Promise<void> {
    await this.query(START_SESSION);
    await this.query('SET SESSION TRANSACTION ISOLATION LEVEL READ COMMITTED');
    const [readOnly, maxBytes, version] = (await this.query('SELECT @@read_only, @@max_allowed_packet, VERSION()')).rows[0] ?? [];
    this.isStandby = isOn(readOnly);
    this.isMariaDb = /mariadb/i.test(version ?? '');
    this.#maxStatementBytes = Number(maxBytes) - 16;
  }

  async query(text: string): Promise<Result> {
    const { fetch, readers } = this.#send(text);
    const rows = await fetch(Number.POSITIVE_INFINITY);
    if (/^(?:COMMIT|ROLLBACK)$/.test(text)) this.isInTransaction = false;
    return { rows, fields: readers.map(({ column }) => column) };
  }

  /** The socket is read only while rows are wanted, so the server waits meanwhile. */
  cursor(text: string): Cursor {
    return this.#send(text).fetch;
  }

  /** `read_only` does not stop an administrator, whose rows would then be on a replica alone. @throws OutageError */
  async checkWritable(): Promise<void> {
    if (isOn((await this.query('SELECT @@read_only')).rows[0]?.[0])) throw new OutageError(`${this.#place} is read-only.`);
  }

  columnsOf(table: TableName) {
    return columnsOf(this, table);
  }

  readonly close = (): void => {
    this.#fail(new Error('the connection was closed'));
    this.#context.signal.removeEventListener('abort', this.close);
    this.#socket.destroy();
  };

  readonly #warnOfZeroDate = (): void =>
    this.#context.warn(
      'zero-date',
      'A date with a month or day of zero has become null. To keep such dates, cast them to CHAR in a query.',
    );

  readonly #fail = (error: Error): void => {
    this.isOpen = false;
    this.#failure ??= error;
    this.#wake?.();
  };

  #send(text: string): { readonly fetch: Cursor; readonly readers: readonly FieldReader[] } {
    // The server would end the connection, which looks like an outage.
    if (3 * text.length > this.#maxStatementBytes && Buffer.byteLength(text) > this.#maxStatementBytes)
      throw new Refusal(`The statement is larger than max_allowed_packet of ${this.#place}.`, '54000', 'row');
    const [readers, rows]: [FieldReader[], Row[]] = [[], []];
    let [wanted, isEnded] = [0, false];
    let refusal: Error | undefined;
    if (this.isOpen)
      this.#client
        .query({ sql: text })
        .on('fields', (fields: FieldPacket[] | undefined) =>
          readers.push(...(fields ?? []).map((each) => fieldReader(each, this.#warnOfZeroDate))),
        )
        .on('result', (cells) => {
          if (!Array.isArray(cells)) return;
          if (rows.push(readers.map(({ read }, at) => (cells[at] === null ? null : read(cells[at] as never)))) < wanted) return;
          this.#client.pause();
          this.#wake?.();
        })
        .on('error', (error: QueryError) => {
          if (error.fatal) this.#fail(error);
          else refusal = error;
        })
        .on('end', () => {
          isEnded = true;
          this.#wake?.();
        });
    const fetch = async (count: number) => {
      wanted = count;
      const isReady = () => isEnded || rows.length >= count || !this.isOpen;
      if (!isReady()) this.#client.resume();
      while (!isReady()) await this.#changed();
      const failure = refusal ?? (rows.length >= count || (isEnded && this.isOpen) ? undefined : this.#failure);
      if (failure !== undefined) throw this.#errorOf(failure);
      return rows.splice(0, count);
    };
    return { fetch, readers };
  }

  async #changed(): Promise<void> {
    const changed = new Promise<void>((resolve) => (this.#wake = resolve));
    const { queryTimeoutMs } = this.#target;
    return queryTimeoutMs === 0 ? changed : this.#context.within(queryTimeoutMs, this.#place, changed).catch(this.#fail);
  }

  #errorOf(error: Error): Error {
    const { errno = 0, sqlState, code } = error as QueryError;
    if (code === 'HANDSHAKE_SSL_ERROR' && !/ECONNRESET|disconnected/.test(error.message))
      return new ConnectorError(`TLS with ${this.#place} failed: ${error.message}. Check the URL's sslMode and serverSslCert.`);
    if (code === 'PUBLIC_KEY_RETRIEVAL_NOT_ALLOWED')
      return new ConnectorError(`${this.#place} wants the password in a form that needs TLS. Use it, or add allowPublicKeyRetrieval=true.`);
    return sqlState === undefined ? connectionError(this.#place, error) : answerOf(this.#place, errno, sqlState, error.message);
  }
}

async function tlsOptions(context: Context<unknown>, { sslMode, parameters }: MysqlTarget) {
  const given = sslMode.startsWith('verify') ? parameters.get('serverSslCert') : undefined;
  const read = async (path: string) =>
    readFile(await context.realPath(path, 'read'), 'utf8').catch((error: Error) => {
      throw new ConnectorError(`The file of the parameter serverSslCert cannot be read: ${error.message}.`);
    });
  const ca = given && (given.includes('-----BEGIN') ? given : await read(given));
  // Anybody can get a certificate from a public authority, so without the name it would prove nothing.
  const verifyIdentity = sslMode === 'verify_identity' || (sslMode === 'verify_ca' && !ca);
  return { ...(ca && { ca }), rejectUnauthorized: sslMode.startsWith('verify'), verifyIdentity };
}
