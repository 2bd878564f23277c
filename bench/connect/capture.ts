/** A table in a database server of its own, and a connector that writes its changes to a topic. */
import { pause } from '../processes.ts';
import type { Database } from './databases.ts';
import type { Config, Round, Worker } from './worker.ts';

const TRANSACTION_ROWS = 100;

let captures = 0;

export class Capture {
  readonly #name = `shop${++captures}`;
  readonly #topic: string;
  readonly #worker: Worker;
  readonly #database: Database;
  #written = 0;

  private constructor(worker: Worker, database: Database) {
    this.#worker = worker;
    this.#database = database;
    this.#topic = `${this.#name}.${database.table}`;
  }

  /** Resolves once a first change has passed through. */
  static async start(worker: Worker, converters: Config, database: Database): Promise<Capture> {
    const capture = new Capture(worker, database);
    await worker.side.observer.request('create', capture.#topic);
    await worker.create(capture.#name, {
      ...database.config,
      'topic.prefix': capture.#name,
      'snapshot.mode': 'no_data',
      ...converters,
      ...worker.side.sourceTuning,
      ...worker.side.captureTuning,
    });
    await worker.until('the stream of changes', database.isStreaming, 100);
    await capture.insert(1);
    await capture.check();
    return capture;
  }

  async insert(count: number, transactionRows = TRANSACTION_ROWS): Promise<void> {
    for (const last = this.#written + count; this.#written < last;) {
      const first = this.#written + 1;
      this.#written = Math.min(last, this.#written + transactionRows);
      await this.#database.insert(first, this.#written);
    }
  }

  /**
   * Captures changes that were made before the clock starts. Call {@link check} afterwards.
   *
   * The database holds them back meanwhile. Pausing the connectors would not be the same for both: Debezium would fill its queue,
   * and Flotilla's task would have to start again.
   */
  async round(count: number): Promise<Round> {
    await this.#worker.until('the stream of changes', this.#database.isStreaming);
    await this.#database.whileHeld(() => this.insert(count));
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

  /** Waits for all changes, and frees their space in the topic. @throws PeerError unless each has come once and in order */
  async check(): Promise<void> {
    await this.#worker.side.observer.request('check', this.#topic, this.#written);
    await this.#worker.side.observer.request('trim', this.#topic);
  }

  delete(): Promise<void> {
    return this.#worker.delete(this.#name);
  }
}
