/** A connection to the server with backpressure: it reads results from the socket no faster than the caller consumes them. */
import { ConnectorError, type Context, Inbox, type Pausable } from 'flotilla/connect';
import type { QueryError } from 'mysql2';
import { type ServerError, systemErrorOf } from '../common/mysql/errors.ts';
import { type ErrorWording, type Login, readPem, Session } from '../common/mysql/session.ts';
import { type Config, sslModeOf } from './config.ts';

/** A row of a result, as the server's text. */
export type RawRow = readonly (Buffer | null)[];

/** The parts of `mysql2` that its types leave out. It has no public way to send a command of the replication protocol. */
interface Mysql2Internals {
  readonly stream: Pausable;
  sequenceId: number;
  write(bytes: Buffer): void;
  addCommand(command: { execute(packet: Packet | undefined): boolean }): void;
}

/** A packet from the server. `mysql2` reuses this object for the next packet, so only its buffer may be kept. */
export interface Packet {
  readonly buffer: Buffer;
  readonly offset: number;
  readonly end: number;
  asError(encoding: string): Error;
}

const EOF = 0xfe;
const ERROR = 0xff;
const NO_RIGHT = [1044, 1142, 1143, 1227];
const RIGHTS = 'The user needs SELECT, RELOAD, REPLICATION SLAVE and REPLICATION CLIENT.';
/**
 * Runs at the start of each connection. It raises `net_write_timeout`, because the connector stops reading while the topics accept no
 * records, and by default the server would disconnect after a minute. It also lifts the server's limits on a statement's size and time, and
 * on idle transactions, because a snapshot that exceeds one would start again for ever. Only MySQL runs the first comment, and only MariaDB
 * the second.
 */
const START_SESSION = `SET SESSION time_zone = '+00:00', sql_mode = '', sql_quote_show_create = 1, autocommit = 1,
  sql_select_limit = 18446744073709551615, net_write_timeout = 3600, wait_timeout = 28800, sql_big_selects = 1
  /*!50708 , max_execution_time = 0 */
  /*M!100300 , max_statement_time = 0, idle_transaction_timeout = 0, idle_readonly_transaction_timeout = 0 */`;

const errorNumbers = new WeakMap<object, number>();

const WORDING: ErrorWording = {
  tlsAdvice:
    "Name the server's authority in database.ssl.truststore, and check database.ssl.keystore. " +
    'Or set database.ssl.mode to required, which checks nothing, or to disabled.',
  publicKeyAdvice: 'Change database.ssl.mode, or set database.allowPublicKeyRetrieval=true.',
  answerOf(text: string, answer: ServerError): Error {
    const refused = NO_RIGHT.includes(answer.errno) ? new ConnectorError(`${text} ${RIGHTS}`, { key: 'database.user' }) : undefined;
    const error = systemErrorOf(text, answer, 'database') ?? refused ?? new ConnectorError(text);
    errorNumbers.set(error, answer.errno);
    return error;
  },
};

/** Returns the server's number for an error that a connection has thrown, or 0. */
export const errnoOf = (error: unknown): number => errorNumbers.get(error as object) ?? 0;
export const bytesOf = (row: RawRow) => row.reduce((sum, cell) => sum + (cell?.length ?? 0), 0);
export const quoted = (name: string) => `\`${name.replaceAll('`', '``')}\``;
export const qualified = ({ database, name }: { readonly database: string; readonly name: string }) =>
  `${quoted(database)}.${quoted(name)}`;
/** Quotes a string for SQL. Backslash escapes are safe, because the session's `sql_mode` never has NO_BACKSLASH_ESCAPES. */
export const literal = (text: string) => `'${text.replace(/['\\]/g, '\\$&')}'`;

/**
 * One connection to the server, which runs one statement at a time. Results go through a bounded inbox that pauses the socket when it is
 * full. Once the connection has failed or been closed, every statement fails with that error.
 */
export class Connection implements Disposable {
  readonly place: string;
  readonly #context: Context<Config>;
  readonly #session: Session;
  readonly #internals: Mysql2Internals;

  private constructor(context: Context<Config>, session: Session) {
    this.place = session.place;
    this.#context = context;
    this.#session = session;
    this.#internals = session.client as unknown as Mysql2Internals;
  }

  static async open(context: Context<Config>): Promise<Connection> {
    const { createConnection } = await import('mysql2');
    const connection = new Connection(context, await Session.open(createConnection, context, WORDING, await buildLogin(context)));
    try {
      await connection.query(START_SESSION);
      return connection;
    } catch (error) {
      connection.close();
      throw error;
    }
  }

  /** Runs a statement, and returns all rows as text. NULL becomes ''. */
  async query(sql: string): Promise<string[][]> {
    const collect = async () => {
      const rows: string[][] = [];
      for await (const batch of this.rows(sql).batches(Infinity)) for (const row of batch) rows.push(row.map((cell) => String(cell ?? '')));
      return rows;
    };
    const timeoutMs = this.#context.config['database.query.timeout.ms'];
    return timeoutMs === 0 ? collect() : this.#context.within(timeoutMs, this.place, collect());
  }

  /** Runs a statement, and streams its rows in batches that may be empty. Read them all before the next statement. */
  rows(sql: string): Inbox<RawRow> {
    const inbox = this.#inbox<RawRow>();
    if (this.#session.failure !== undefined) return inbox;
    this.#session.client
      .query({ sql })
      .on('result', (result) => {
        if (!Array.isArray(result)) return;
        const row = result as unknown as RawRow;
        inbox.add(row, bytesOf(row));
      })
      .on('error', (error: QueryError) => inbox.end(this.#session.errorOf(error)))
      .on('end', () => inbox.end());
    return inbox;
  }

  /**
   * Sends a command whose answer is a stream of packets. The connection cannot be used for anything else afterwards. The stream fails if
   * the server sends nothing for `silenceMs`.
   */
  stream<Item>(command: Buffer, silenceMs: number, parse: (packet: Packet) => Item): Inbox<Item> {
    const inbox = this.#inbox<Item>();
    const session = this.#session;
    const internals = this.#internals;
    if (session.failure !== undefined) return inbox;
    const execute = (packet: Packet | undefined) => {
      if (packet === undefined) {
        const header = Buffer.alloc(4);
        header.writeUIntLE(command.length, 0, 3);
        internals.sequenceId = 1;
        internals.write(Buffer.concat([header, command]));
      } else if (packet.buffer[packet.offset] === ERROR) inbox.end(session.errorOf(packet.asError('utf8')));
      else if (packet.buffer[packet.offset] === EOF) inbox.end();
      else {
        try {
          inbox.add(parse(packet), packet.end - packet.offset);
        } catch (error) {
          inbox.end(error);
        }
      }
      return false;
    };
    internals.addCommand({ execute });
    session.socket.setTimeout(silenceMs).on('timeout', () => {
      if (inbox.isFull) session.socket.setTimeout(silenceMs);
      else session.fail(new Error(`it has sent nothing for ${silenceMs / 1_000} seconds`));
    });
    return inbox;
  }

  close(): void {
    this.#session.close();
  }

  [Symbol.dispose](): void {
    this.close();
  }

  #inbox<Item>(): Inbox<Item> {
    const session = this.#session;
    const inbox = new Inbox<Item>(this.#internals.stream);
    session.onFailure = () => inbox.end(session.errorOf(session.failure as Error));
    if (session.failure !== undefined) session.onFailure();
    return inbox;
  }
}

async function buildLogin(context: Context<Config>): Promise<Login> {
  const { config } = context;
  const sslMode = sslModeOf(config);
  const pemOf = async (key: 'database.ssl.truststore' | 'database.ssl.keystore') => {
    if (config[key] === '' || sslMode === 'disabled') return undefined;
    const pem = await readPem(context, key, config[key]);
    if (pem.includes('-----BEGIN')) return pem;
    throw new ConnectorError(`The file of ${key} is not PEM. Java's key stores cannot be read, so export it with keytool or openssl.`, {
      key,
    });
  };
  const identity = await pemOf('database.ssl.keystore');
  const passphrase = config['database.ssl.keystore.password']?.reveal();
  return {
    host: { name: config['database.hostname'], port: config['database.port'] },
    user: config['database.user'],
    password: config['database.password']?.reveal() ?? '',
    sslMode,
    ca: await pemOf('database.ssl.truststore'),
    identity: identity === undefined ? undefined : { cert: identity, key: identity, ...(passphrase && { passphrase }) },
    allowPublicKeyRetrieval: config['database.allowPublicKeyRetrieval'],
    connectTimeoutMs: config['connect.timeout.ms'],
  };
}
