/** Chooses between PostgreSQL and MySQL by the JDBC URL. */
import { ConnectorError, type Context, type Problem } from 'flotilla/connect';
import type { Connection } from './dialect.ts';
import { MysqlConnection } from './mysql/connection.ts';
import { isMysqlUrl, parseMysqlUrl } from './mysql/url.ts';
import { PostgresqlConnection } from './postgresql/connection.ts';
import { parseUrl } from './postgresql/url.ts';
import { type ConnectionConfig, problemsOf, propertiesOf } from './settings.ts';

/** Connects to the first of the URL's hosts that is of the wanted type. @throws OutageError; ConnectorError */
export function openConnection(context: Context<ConnectionConfig>, wanted: 'any' | 'primary'): Promise<Connection> {
  return (isMysqlUrl(context.config['connection.url']) ? MysqlConnection : PostgresqlConnection).open(context, wanted);
}

/** A connection to the primary that is opened again after any failure. Its users must take turns. */
export class SharedConnection {
  readonly #context: Context<ConnectionConfig>;
  #connection: Connection | undefined;

  constructor(context: Context<ConnectionConfig>) {
    this.#context = context;
  }

  /** @throws as {@link openConnection} does */
  async get(): Promise<Connection> {
    if (!this.#connection?.isOpen) this.#connection = await openConnection(this.#context, 'primary');
    return this.#connection;
  }

  close(): void {
    this.#connection?.close();
  }
}

/**
 * Returns the name of the database in the connection URL.
 * @throws ConnectorError if the URL is invalid.
 */
export function databaseOf(config: ConnectionConfig): string {
  const url = config['connection.url'];
  return (isMysqlUrl(url) ? parseMysqlUrl : parseUrl)(url, propertiesOf(config)).database;
}

export function urlProblems(config: ConnectionConfig): Problem[] {
  try {
    databaseOf(config);
    return [];
  } catch (error) {
    return problemsOf('connection.url', error);
  }
}

/** Logs in, and runs `check`. @throws OutageError */
export async function loginProblems(
  context: Context<ConnectionConfig>,
  check?: (connection: Connection) => Promise<unknown>,
): Promise<Problem[]> {
  try {
    const connection = await openConnection(context, 'any');
    await Promise.resolve(check?.(connection)).finally(connection.close);
    return [];
  } catch (error) {
    return problemsOf((error instanceof ConnectorError && error.key) || 'connection.url', error);
  }
}
