/** A connection to PostgreSQL. Its errors say whether waiting can help. */
import type { ConnectionOptions } from 'node:tls';
import { ConnectorError, type Context, Inbox, isOutage, OutageError } from 'flotilla/connect';
import type { Client, ClientConfig, QueryConfig, Submittable } from 'pg';
import type { Config } from './config.ts';
import type { TableName } from './filters.ts';
import { tlsChoices } from './tls.ts';

export type Row = readonly (string | null)[];

const CONNECT_TIMEOUT_MS = 30_000;
/** The first five fix the text of values, whatever the server's defaults are. The others let a snapshot take its time. */
const SESSION = [
  ...['DateStyle=ISO', 'IntervalStyle=postgres', 'TimeZone=UTC', 'bytea_output=hex', 'extra_float_digits=3'],
  ...['standard_conforming_strings=on', 'statement_timeout=0', 'idle_in_transaction_session_timeout=0'],
];
/** Older servers lack these two, and would refuse a login that names them. */
const NO_TIMEOUTS = `SELECT set_config(name, '0', false) FROM pg_settings WHERE name IN ('idle_session_timeout', 'transaction_timeout')`;
/** Lost connections, lack of resources, shutdowns, conflicts, and objects that are in use. */
const PASSING_STATE = /^(?:080|53[0-3]|57|40|55006|55P03)/;
/** pg's own errors have no codes. */
const PASSING_MESSAGE = /^(?:Connection terminated|timeout expired|Query read timeout|Client .* not queryable)/;
const NO_TLS = 'The server does not support SSL connections';
const NO_HBA_ENTRY = '28000';
const ADVICE: Readonly<Record<string, string>> = {
  '28P01': 'Check database.user and database.password.',
  [NO_HBA_ENTRY]: "Check database.user, database.sslmode and the server's pg_hba.conf.",
  '3D000': 'Check database.dbname.',
  '42501': 'Grant that right to database.user.',
  '53400': 'Drop a slot that is not used, or raise max_replication_slots. A snapshot may need a second slot for a moment.',
};

export const quoted = (name: string) => `"${name.replaceAll('"', '""')}"`;
export const literal = (text: string) => `'${text.replaceAll("'", "''")}'`;
export const qualified = ({ schema, name }: TableName) => `${quoted(schema)}.${quoted(name)}`;

/** Returns the SQLSTATE of an error that a connection threw. */
export function stateOf(error: unknown): string | undefined {
  const { severity, code } = ((error as Error).cause ?? {}) as { severity?: string; code?: string };
  return severity === undefined ? undefined : code;
}

function explained(cause: unknown, action: string): Error {
  const { message, detail } = cause as Error & { detail?: string };
  const state = stateOf({ cause });
  const text = `Cannot ${action}: ${message}${message.endsWith('.') ? '' : '.'}${detail ? ` ${detail}` : ''}`;
  const isPassing = state === undefined ? isOutage(cause) || PASSING_MESSAGE.test(message) : PASSING_STATE.test(state);
  if (isPassing) return new OutageError(text, { cause });
  const advice = state === undefined ? 'Check database.password, database.sslmode and database.sslrootcert.' : ADVICE[state];
  return new ConnectorError(advice === undefined ? text : `${text} ${advice}`, { cause });
}

export class Connection implements Disposable {
  readonly #client: Client;
  readonly #context: Context<Config>;
  readonly #close = () => this.close();

  private constructor(client: Client, context: Context<Config>) {
    this.#client = client;
    this.#context = context;
    // The next statement reports the error.
    client.on('error', () => {});
    context.signal.addEventListener('abort', this.#close);
  }

  /** A connection for `replication` also takes the commands of that protocol, but no parameters. */
  static async open(context: Context<Config>, purpose: 'sql' | 'replication' = 'sql'): Promise<Connection> {
    const { default: pg } = await import('pg');
    const { 'database.hostname': name, 'database.port': port } = context.config;
    const host = await context.address(name, port);
    let failure: Error | undefined;
    for (const tls of await tlsChoices(context)) {
      context.signal.throwIfAborted();
      const connection = new Connection(new pg.Client(optionsOf(context.config, host, tls, purpose)), context);
      try {
        await connection.#client.connect();
        await connection.#client.query({ text: NO_TIMEOUTS, query_timeout: CONNECT_TIMEOUT_MS } as QueryConfig);
        return connection;
      } catch (error) {
        connection.close();
        const hasNoTls = (error as Error).message === NO_TLS;
        if (failure === undefined || !hasNoTls) failure = explained(error, `connect to PostgreSQL at ${name}:${port}`);
        if (!hasNoTls && stateOf(failure) !== NO_HBA_ENTRY) break;
      }
    }
    throw failure;
  }

  /** @param action Completes the error message "Cannot …". */
  async query<Result>(action: string, text: string, values: readonly unknown[] = []): Promise<Result[]> {
    const query = { text, values: [...values], query_timeout: this.#context.config['database.query.timeout.ms'] };
    try {
      return (await this.#client.query(query)).rows;
    } catch (error) {
      throw explained(error, action);
    }
  }

  /** Runs a SELECT. Its rows arrive as text, and only as fast as they are taken. */
  rows(action: string, text: string): Inbox<Row> {
    return this.#receive<Row>(action, text, (inbox) => ({
      handleDataRow: ({ fields, length }: { fields: Row; length: number }) => inbox.add(fields, length),
    }));
  }

  /** Starts replication. pg reuses its buffer, so `parse` must copy what it keeps. */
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
    await started.promise;
    return inbox;
  }

  /** Sends a message while replication runs. */
  send(data: Buffer): void {
    (this.#client.connection as unknown as { sendCopyFromChunk(data: Buffer): void }).sendCopyFromChunk(data);
  }

  /** A statement that runs fails with an outage. */
  close(): void {
    this.#context.signal.removeEventListener('abort', this.#close);
    const { connection } = this.#client;
    // Saying goodbye keeps the server's log clean. pg's `end` would wait for an answer, and never settle a pending `connect`.
    if (!connection.stream.destroyed) connection.end();
    connection.stream.destroy();
  }

  [Symbol.dispose](): void {
    this.close();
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
        const error = explained(cause, action);
        inbox.end(error);
        onError?.(error);
      },
      ...handlersOf(inbox),
    };
    this.#client.query(query as Submittable);
    return inbox;
  }
}

/** pg fills what is missing from the worker's environment and ~/.pgpass, which are not the connector's. So nothing is missing. */
function optionsOf(config: Config, host: string, ssl: ConnectionOptions | false, purpose: 'sql' | 'replication'): ClientConfig {
  return {
    ...{ host, port: config['database.port'], database: config['database.dbname'], user: config['database.user'] },
    password: async () => config['database.password']?.reveal() || Promise.reject(noPassword()),
    ...{ ssl, sslnegotiation: 'postgres', client_encoding: 'utf8', replication: purpose === 'sql' ? 'false' : 'database' },
    ...{ application_name: 'Flotilla Connect', options: SESSION.map((setting) => `-c ${setting}`).join(' ') },
    ...{ connectionTimeoutMillis: CONNECT_TIMEOUT_MS, keepAlive: config['database.tcpKeepAlive'], keepAliveInitialDelayMillis: 30_000 },
  };
}

/** The error looks like the server's answer to a wrong password. */
function noPassword(): Error {
  return Object.assign(new Error('The server asks for a password.'), { severity: 'FATAL', code: '28P01' });
}
