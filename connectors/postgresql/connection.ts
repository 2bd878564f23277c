/** A connection to PostgreSQL, whose errors distinguish temporary outages from permanent failures. */
import { ConnectorError, type Context, Inbox, OutageError } from 'flotilla/connect';
import type { Client, QueryConfig, Submittable } from 'pg';
import type { TableName } from '../common/debezium/filters.ts';
import { type Login, PgConnection } from '../common/postgresql/connection.ts';
import { isTransient, sentenceOf, sqlStateOf } from '../common/postgresql/errors.ts';
import type { Config } from './config.ts';

export type TextRow = readonly (string | null)[];

/** The prefix of `application_name`. The connector's name follows, so that a connector can tell who is reading its slot. */
export const APPLICATION = 'Flotilla Connect';
export const UNDEFINED_OBJECT = '42704';
export const INSUFFICIENT_PRIVILEGE = '42501';
const CONNECT_TIMEOUT_MS = 30_000;
const SESSION = [
  // These settings pin the text format of values, whatever the server's defaults are.
  'DateStyle=ISO',
  'IntervalStyle=postgres',
  'TimeZone=UTC',
  'bytea_output=hex',
  'extra_float_digits=3',
  'standard_conforming_strings=on',
  // These settings turn off timeouts that would abort a long snapshot.
  'statement_timeout=0',
  'idle_in_transaction_session_timeout=0',
  // Make a query fail if row security would hide rows from it.
  'row_security=off',
  // Receive warnings, because PostgreSQL 18 reports a missing publication only as one.
  'client_min_messages=warning',
  // Turn JIT off, because compiling a query of the catalogs takes longer than running it.
  'jit=off',
];
/** Turns off two timeouts after the login. Older servers lack them, and would refuse a login that names them. */
const NO_TIMEOUTS = `SELECT set_config(name, '0', false) FROM pg_settings WHERE name IN ('idle_session_timeout', 'transaction_timeout')`;
const AS_TEXT = { getTypeParser: () => (text: string) => text };
const ADVICE: Readonly<Record<string, string>> = {
  [INSUFFICIENT_PRIVILEGE]: 'Grant that right to database.user.',
  '53400': 'Drop a slot that is not used, or raise max_replication_slots. A snapshot may need a second slot for a moment.',
};

export const quoted = (name: string) => `"${name.replaceAll('"', '""')}"`;
export const literal = (text: string) => `'${text.replaceAll("'", "''")}'`;
export const qualified = ({ schema, name }: TableName) => `${quoted(schema)}.${quoted(name)}`;

/** Returns the SQLSTATE of an error that a connection threw. */
export function stateOf(error: unknown): string | undefined {
  return sqlStateOf((error as Error).cause);
}

function explainError(error: unknown, action: string): Error {
  const cause = error as Error & { detail?: string };
  const state = sqlStateOf(cause);
  const text = `Cannot ${action}: ${sentenceOf(cause)}${cause.detail ? ` ${cause.detail}` : ''}`;
  if (state === undefined || isTransient(cause)) return new OutageError(text, { cause });
  return new ConnectorError(`${text} ${ADVICE[state] ?? ''}`.trimEnd(), { cause });
}

/** One connection, for SQL or for replication. Its methods throw OutageError if retrying can help, and ConnectorError otherwise. */
export class Connection implements Disposable {
  /** Closes the connection. A running statement fails with an OutageError. */
  readonly close: () => void;
  readonly #client: Client;
  readonly #context: Context<Config>;

  private constructor({ client, close }: PgConnection, context: Context<Config>) {
    this.close = close;
    this.#client = client;
    this.#context = context;
  }

  /** Opens a connection. One for `replication` also accepts the replication protocol's commands, but no query parameters. */
  static async open(context: Context<Config>, purpose: 'sql' | 'replication' = 'sql'): Promise<Connection> {
    const { default: pg } = await import('pg');
    const opened = await PgConnection.open(pg, context, loginOf(context, purpose));
    try {
      await opened.client.query({ text: NO_TIMEOUTS, query_timeout: CONNECT_TIMEOUT_MS } as QueryConfig);
      return new Connection(opened, context);
    } catch (error) {
      opened.close();
      throw explainError(error, `connect to ${opened.place}`);
    }
  }

  /**
   * Runs a query, and returns its rows.
   * @param action Completes the error message "Cannot …".
   */
  query<Result>(action: string, text: string, values: readonly unknown[] = []): Promise<Result[]> {
    return this.#run(action, { text, values: [...values] });
  }

  /** Runs a statement that contains a user's SQL. It uses the extended protocol, in which the server refuses multiple statements. */
  async runOne(action: string, text: string): Promise<void> {
    await this.#run(action, { text, queryMode: 'extended' });
  }

  /** Runs a SELECT. Its rows arrive as text, and only as fast as they are taken. */
  rows(action: string, text: string): Inbox<TextRow> {
    return this.#receive<TextRow>(action, text, (inbox) => ({
      handleDataRow: ({ fields, length }: { fields: TextRow; length: number }) => inbox.add(fields, length),
    }));
  }

  /** Runs a statement whose result is small, and returns its rows as text. */
  allRows(action: string, text: string): Promise<TextRow[]> {
    return this.#run<TextRow>(action, { text, rowMode: 'array', types: AS_TEXT });
  }

  /** Runs a statement that returns at most one row, and returns that as text. */
  async firstRow(action: string, text: string): Promise<TextRow | undefined> {
    return (await this.allRows(action, text))[0];
  }

  /**
   * Runs a replication command, and returns an inbox of the messages that `parse` decodes. pg reuses its buffer, so `parse` must copy any
   * bytes that it keeps.
   */
  async copy<Item>(action: string, text: string, parse: (data: Buffer) => Item | undefined): Promise<Inbox<Item>> {
    const started = Promise.withResolvers<void>();
    this.#client.connection.once('replicationStart', () => started.resolve());
    const handlersOf = (inbox: Inbox<Item>) => ({
      handleCopyData: ({ chunk }: { chunk: Buffer }) => {
        try {
          const item = parse(chunk);
          if (item !== undefined) inbox.add(item, chunk.length);
        } catch (cause) {
          inbox.end(new ConnectorError(`Cannot ${action}: ${(cause as Error).message}`, { cause }));
          this.close();
        }
      },
    });
    const inbox = this.#receive(action, text, handlersOf, started.reject);
    // Turn the warning about a missing publication into an error. Older servers fail in that case, but PostgreSQL 18 only warns and skips
    // the changes.
    this.#client.on('notice', ({ routine, severity, message }) => {
      if (routine === 'LoadPublications') inbox.end(explainError({ severity, message, code: UNDEFINED_OBJECT }, action));
    });
    await started.promise;
    return inbox;
  }

  /** Sends a message while replication runs. */
  send(data: Buffer): void {
    (this.#client.connection as unknown as { sendCopyFromChunk(data: Buffer): void }).sendCopyFromChunk(data);
  }

  [Symbol.dispose](): void {
    this.close();
  }

  async #run<Result>(
    action: string,
    query: QueryConfig & { readonly rowMode?: 'array'; readonly queryMode?: 'extended' },
  ): Promise<Result[]> {
    try {
      return (await this.#client.query({ ...query, query_timeout: this.#context.config['database.query.timeout.ms'] } as QueryConfig)).rows;
    } catch (error) {
      throw explainError(error, action);
    }
  }

  #receive<Item>(action: string, text: string, handlersOf: (inbox: Inbox<Item>) => object, onError?: (error: Error) => void): Inbox<Item> {
    const { connection } = this.#client;
    const inbox = new Inbox<Item>(connection.stream);
    const query = {
      submit: () => void connection.query(text),
      handleRowDescription() {},
      handleCommandComplete() {},
      handleReadyForQuery: () => inbox.end(),
      handleError(cause: unknown) {
        const error = explainError(cause, action);
        inbox.end(error);
        onError?.(error);
      },
      ...handlersOf(inbox),
    };
    this.#client.query(query as Submittable);
    return inbox;
  }
}

/** Builds the login with every option set, because pg would fill missing ones from the worker's environment variables. */
function loginOf({ config, name }: Context<Config>, purpose: 'sql' | 'replication'): Login {
  return {
    host: { name: config['database.hostname'], port: config['database.port'] },
    database: config['database.dbname'],
    user: config['database.user'],
    password: config['database.password']?.reveal(),
    tls: {
      prefix: 'database.',
      sslmode: config['database.sslmode'],
      sslrootcert: config['database.sslrootcert'],
      sslcert: config['database.sslcert'],
      sslkey: config['database.sslkey'],
      sslpassword: config['database.sslpassword']?.reveal(),
    },
    keys: { host: 'database.hostname', database: 'database.dbname', user: 'database.user', password: 'database.password' },
    options: {
      replication: purpose === 'sql' ? 'false' : 'database',
      application_name: `${APPLICATION} ${name}`,
      options: SESSION.map((setting) => `-c ${setting}`).join(' '),
      connectionTimeoutMillis: CONNECT_TIMEOUT_MS,
      keepAlive: config['database.tcpKeepAlive'],
    },
  };
}
