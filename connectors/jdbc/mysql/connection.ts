/** A connection to MySQL or MariaDB for the JDBC connectors, built on the `mysql2` library. */
import { ConnectorError, type Context, firstThatAnswers, type Host, OutageError } from 'flotilla/connect';
import type { FieldPacket, QueryError } from 'mysql2';
import { defaultSslMode, type ErrorWording, readPem, Session } from '../../common/mysql/session.ts';
import { type Connection, type Cursor, type QueryResult, StatementRefusedError, type TableName, type TextRow } from '../dialect.ts';
import { type ConnectionConfig, propertiesOf } from '../settings.ts';
import { Zone } from '../time.ts';
import { classifyMysqlError } from './errors.ts';
import { type FieldReader, fieldReader } from './results.ts';
import { MysqlSink } from './sink.ts';
import { MysqlSource } from './source.ts';
import { columnsOf, isOn, qualified, START_SESSION } from './sql.ts';
import { type MysqlTarget, parseMysqlUrl } from './url.ts';

const WORDING: ErrorWording = {
  tlsAdvice:
    "Name the server's authority in the URL's serverSslCert. Or set its sslMode to REQUIRED, which checks nothing, or to DISABLED.",
  publicKeyAdvice: 'Use it, or add allowPublicKeyRetrieval=true.',
  answerOf: classifyMysqlError,
};

/**
 * One session, which runs one statement at a time. It pauses the socket while no rows are wanted. Once it has failed it stays closed, and
 * the caller opens a new one.
 */
export class MysqlConnection implements Connection {
  isStandby = false;
  /** Whether the transaction that {@link MysqlSource.begin} started is still open. */
  isInTransaction = false;
  isMariaDb = false;
  readonly sink: MysqlSink;
  readonly source: MysqlSource;
  readonly qualified = qualified;
  readonly #context: Context<ConnectionConfig>;
  readonly #target: MysqlTarget;
  readonly #session: Session;
  #maxStatementBytes = Number.POSITIVE_INFINITY;
  /**
   * Wakes the caller that is waiting for the running statement, when rows have arrived, the statement has ended or the session has failed.
   */
  #wake: (() => void) | undefined;

  private constructor(context: Context<ConnectionConfig>, target: MysqlTarget, session: Session) {
    const zone = new Zone(context.config['db.timezone']);
    this.#context = context;
    this.#target = target;
    this.#session = session;
    this.sink = new MysqlSink(this, target.database, zone);
    this.source = new MysqlSource(this, target.database, zone, context);
    session.onFailure = () => this.#wake?.();
  }

  static async open(context: Context<ConnectionConfig>, wanted: 'any' | 'primary'): Promise<MysqlConnection> {
    const target = parseMysqlUrl(context.config['connection.url'], propertiesOf(context.config));
    return firstThatAnswers(target.hosts, async (host) => {
      const connection = await MysqlConnection.#logIn(context, target, host);
      if (wanted === 'any' || !connection.isStandby || target.hosts.length === 1) return connection;
      connection.close();
      throw new OutageError(`${connection.#session.place} is read-only.`);
    });
  }

  static async #logIn(context: Context<ConnectionConfig>, target: MysqlTarget, host: Host): Promise<MysqlConnection> {
    const { createConnection } = await import('mysql2').catch((cause: unknown) => {
      throw new ConnectorError("MySQL needs a library that is missing. On each worker's machine, run `flotilla connect install jdbc`.", {
        cause,
      });
    });
    const { user, database, parameters, connectTimeoutMs } = target;
    const sslMode = target.sslMode ?? defaultSslMode(host);
    const given = sslMode.startsWith('verify') ? parameters.get('serverSslCert') : undefined;
    const session = await Session.open(createConnection, context, WORDING, {
      host,
      user,
      password: parameters.get('password') ?? '',
      database,
      sslMode,
      ca: given && (await readPem(context, 'the parameter serverSslCert', given)),
      allowPublicKeyRetrieval: /^true$/i.test(parameters.get('allowPublicKeyRetrieval') ?? ''),
      connectTimeoutMs,
    });
    const connection = new MysqlConnection(context, target, session);
    try {
      await context.within(connectTimeoutMs, session.place, connection.#start());
      return connection;
    } catch (error) {
      connection.close();
      throw error;
    }
  }

  get isOpen(): boolean {
    return this.#session.failure === undefined;
  }

  async #start(): Promise<void> {
    await this.query(START_SESSION);
    await this.query('SET SESSION TRANSACTION ISOLATION LEVEL READ COMMITTED');
    const [readOnly, maxBytes, version] = (await this.query('SELECT @@read_only, @@max_allowed_packet, VERSION()')).rows[0] ?? [];
    this.isStandby = isOn(readOnly);
    this.isMariaDb = /mariadb/i.test(version ?? '');
    // A server's time limit would end a long read of the source or of `verify` at each attempt.
    await this.query(this.isMariaDb ? 'SET max_statement_time = 0' : 'SET max_execution_time = 0');
    this.#maxStatementBytes = Number(maxBytes) - 16;
  }

  async query(text: string): Promise<QueryResult> {
    const { fetch, readers } = this.#send(text);
    const rows = await fetch(Number.POSITIVE_INFINITY);
    if (/^(?:COMMIT|ROLLBACK)$/.test(text)) this.isInTransaction = false;
    return { rows, fields: readers.map(({ column }) => column) };
  }

  /** Runs a query, and returns a cursor on its rows. The socket is read only during a fetch, so the server waits in between. */
  cursor(text: string): Cursor {
    return this.#send(text).fetch;
  }

  /**
   * Checks that the server is not read-only. `read_only` does not stop an administrator, whose rows would end up only on a replica.
   * @throws OutageError
   */
  async checkWritable(): Promise<void> {
    if (isOn((await this.query('SELECT @@read_only')).rows[0]?.[0])) throw new OutageError(`${this.#session.place} is read-only.`);
  }

  columnsOf(table: TableName) {
    return columnsOf(this, table);
  }

  readonly close = (): void => this.#session.close();

  #send(text: string): { readonly fetch: Cursor; readonly readers: readonly FieldReader[] } {
    // Refuse an oversized statement here. The server would close the connection, which would look like an outage.
    if (3 * text.length > this.#maxStatementBytes && Buffer.byteLength(text) > this.#maxStatementBytes)
      throw new StatementRefusedError(`The statement is larger than max_allowed_packet of ${this.#session.place}.`, '54000', 'row');
    const readers: FieldReader[] = [];
    const rows: TextRow[] = [];
    let wanted = 0;
    let isEnded = false;
    let refusal: Error | undefined;
    /** The first column that has had a zero date. */
    let zeroDated: string | undefined;
    if (this.isOpen)
      this.#session.client
        .query({ sql: text })
        .on('fields', (fields: FieldPacket[] | undefined) =>
          readers.push(...(fields ?? []).map((each) => fieldReader(each, () => (zeroDated ??= each.name)))),
        )
        .on('result', (cells) => {
          if (!Array.isArray(cells)) return;
          if (rows.push(readers.map(({ read }, at) => (cells[at] === null ? null : read(cells[at] as never)))) < wanted) return;
          this.#session.client.pause();
          this.#wake?.();
        })
        .on('error', (error: QueryError) => {
          if (error.fatal) this.#session.fail(error);
          else refusal = error;
        })
        .on('end', () => {
          isEnded = true;
          this.#wake?.();
        });
    const fetch = async (count: number) => {
      wanted = count;
      const isReady = () => isEnded || rows.length >= count || !this.isOpen;
      if (!isReady()) this.#session.client.resume();
      while (!isReady()) await this.#changed();
      const failure = refusal ?? (rows.length >= count || (isEnded && this.isOpen) ? undefined : this.#session.failure);
      if (failure !== undefined) throw this.#session.errorOf(failure);
      if (zeroDated !== undefined && !this.#target.nullsZeroDates) throw zeroDateError(zeroDated);
      return rows.splice(0, count);
    };
    return { fetch, readers };
  }

  async #changed(): Promise<void> {
    const changed = new Promise<void>((resolve) => (this.#wake = resolve));
    const { queryTimeoutMs } = this.#target;
    return queryTimeoutMs === 0 ? changed : this.#context.within(queryTimeoutMs, this.#session.place, changed).catch(this.#session.fail);
  }
}

function zeroDateError(column: string): ConnectorError {
  return new ConnectorError(
    `The column ${column} has a date that no calendar has, such as 0000-00-00. Store NULL or a real date, or cast the column to CHAR in a ` +
      'query. To read such dates as null, add zeroDateTimeBehavior=CONVERT_TO_NULL to connection.url.',
  );
}
