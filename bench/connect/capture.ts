/** A table in a PostgreSQL server of its own, and a connector that writes its changes to a topic. */
import type pg from 'pg';
import { PostgresqlServer } from '../../test/connectors/postgresql-server.ts';
import { pause, whileFrozen } from '../processes.ts';
import type { Config, Round, Worker } from './worker.ts';

const TRANSACTION_ROWS = 100;
const TABLE = `CREATE TABLE orders (id bigint PRIMARY KEY, written_us bigint NOT NULL, customer int NOT NULL, item text NOT NULL,
  price numeric(10, 2) NOT NULL, paid boolean NOT NULL, placed timestamptz NOT NULL, note text)`;
const INSERT = `INSERT INTO orders SELECT n, extract(epoch FROM clock_timestamp()) * 1e6, n * 7919 % 100000, 'item ' || n % 997,
  n % 10000 / 100.0, n % 3 = 0, now(), md5(n::text) FROM generate_series($1::bigint, $2) n`;

let captures = 0;

export class Capture {
  readonly #name = `shop${++captures}`;
  readonly #topic = `${this.#name}.public.orders`;
  readonly #worker: Worker;
  readonly #database: pg.Client;
  #written = 0;

  private constructor(worker: Worker, database: pg.Client) {
    this.#worker = worker;
    this.#database = database;
  }

  /** Resolves once a first change has passed through. The server stops when `opened` is disposed. */
  static async start(worker: Worker, converters: Config, opened: AsyncDisposableStack): Promise<Capture> {
    const server = opened.use(await PostgresqlServer.start({ shared_buffers: '128MB', autovacuum: 'off' }));
    const database = opened.adopt(await server.connect(), (client) => client.end());
    const capture = new Capture(worker, database);
    await database.query(TABLE);
    await worker.side.observer.request('create', capture.#topic);
    await worker.create(capture.#name, {
      'connector.class': 'io.debezium.connector.postgresql.PostgresConnector',
      'plugin.name': 'pgoutput',
      'database.hostname': server.host,
      'database.port': String(server.port),
      'database.dbname': 'postgres',
      'database.user': server.user,
      'database.password': server.password,
      'topic.prefix': capture.#name,
      'snapshot.mode': 'no_data',
      ...converters,
      ...worker.side.sourceTuning,
      ...worker.side.captureTuning,
    });
    await worker.until('the stream of changes', async () => (await capture.#sender()) !== undefined, 100);
    await capture.insert(1);
    await capture.check();
    return capture;
  }

  async insert(count: number): Promise<void> {
    for (const last = this.#written + count; this.#written < last; ) {
      const first = this.#written + 1;
      this.#written = Math.min(last, this.#written + TRANSACTION_ROWS);
      await this.#database.query({ name: 'insert', text: INSERT, values: [first, this.#written] });
    }
  }

  /**
   * Captures changes that were made before the clock starts. Call {@link check} afterwards.
   *
   * The server's WAL sender is frozen meanwhile. Pausing the connectors would not be the same for both: Debezium would fill its queue,
   * and Flotilla's task would have to start again.
   */
  async round(count: number): Promise<Round> {
    let sender: number | undefined;
    await this.#worker.until('the stream of changes', async () => {
      sender = await this.#sender();
      return sender !== undefined;
    });
    await whileFrozen(Number(sender), () => this.insert(count));
    return this.#worker.measure(count, () => this.#worker.side.observer.request('await', this.#topic, this.#written));
  }

  /** Commits single rows at a steady rate. Returns the milliseconds from each insert until the consumer had its change. */
  async latencies(count: number, perSecond: number): Promise<number[]> {
    const ages = this.#worker.side.observer.request('time', this.#topic, this.#written + count);
    const write = async () => {
      const startMs = performance.now();
      for (let row = 1; row <= count; row++) {
        await pause(Math.max(0, startMs + (1000 * row) / perSecond - performance.now()));
        await this.insert(1);
      }
    };
    return (await Promise.all([ages, write()]))[0];
  }

  /** Waits for all changes, and frees their disk space. @throws PeerError unless each has come once and in order */
  async check(): Promise<void> {
    await this.#worker.side.observer.request('check', this.#topic, this.#written);
    await this.#worker.side.observer.request('trim', this.#topic);
    // Both connectors skip truncates by default.
    await this.#database.query('TRUNCATE orders');
  }

  delete(): Promise<void> {
    return this.#worker.delete(this.#name);
  }

  /** Returns the process id of the WAL sender, once it streams. */
  async #sender(): Promise<number | undefined> {
    return (await this.#database.query<{ pid: number }>(`SELECT pid FROM pg_stat_replication WHERE state = 'streaming'`)).rows[0]?.pid;
  }
}
