/** Writes batches until Redis and its replicas have them. */
import type { SinkContext } from 'flotilla/connect';
import { type Command, Connection } from './connection.ts';
import type { Config } from './settings.ts';

/** Connects again after each outage, which finds the new primary after a failover. */
export class Writer {
  readonly #context: SinkContext<Config>;
  /**
   * The most replicas that each present primary has had, by its replication id. A replica that has dropped out is still waited for,
   * because it may be the one that a failover is promoting.
   */
  #replicas = new Map<string, number>();
  #connection: Connection | undefined;

  constructor(context: SinkContext<Config>) {
    this.#context = context;
  }

  /** Logs in at once, so that a wrong password shows before the first record comes. */
  async open(): Promise<this> {
    await this.#withConnection((connection) => this.#wantedReplicas(connection));
    return this;
  }

  /** Resolves once the commands have run on the primaries, and their replicas have the result. */
  write(commands: readonly Command[]): Promise<void> {
    const write = async (connection: Connection) => {
      const [wanted] = await Promise.all([this.#wantedReplicas(connection), connection.write(commands)]);
      await connection.waitForReplicas(wanted);
    };
    return this.#context.retry(() => this.#withConnection(write));
  }

  close(): void {
    this.#connection?.close();
    this.#connection = undefined;
  }

  async #withConnection<Result>(work: (connection: Connection) => Promise<Result>): Promise<Result> {
    const connection = this.#connection ?? (await Connection.open(this.#context));
    this.#connection = connection;
    try {
      return await work(connection);
    } catch (error) {
      this.close();
      throw error;
    }
  }

  /** Returns how many replicas must have a write: one number for all primaries, or one for each. */
  async #wantedReplicas(connection: Connection): Promise<number | number[]> {
    const given = this.#context.config['redis.wait.replicas'];
    if (given !== undefined) return given;
    const primaries = await connection.replication();
    const wanted = primaries.map(({ id, replicas }) => [id, Math.max(replicas, this.#replicas.get(id) ?? 0)] as const);
    this.#replicas = new Map(wanted);
    return wanted.map(([, count]) => count);
  }
}
