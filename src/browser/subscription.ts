import { FlotillaError } from '../base/errors.ts';
import { Connection, type RebalanceEvent } from './connection.ts';
import { aborted } from './errors.ts';
import type { Link } from './link.ts';
import type { DecodeOptions, ReadRecord } from './records.ts';

export interface SubscribeOptions extends DecodeOptions {
  /** Its members share the partitions and the offsets. */
  readonly group: string;
  /** Where the group starts if it has no offset. Default: beginning. */
  readonly from?: 'beginning' | 'end' | undefined;
  /** `auto` (default): a record is done when the next one is asked for. `manual`: when `record.ack()` says so. */
  readonly ack?: 'auto' | 'manual' | undefined;
  /** The most records that the broker sends ahead of the acknowledgements: 1 to 5,000. Default: 100. */
  readonly window?: number | undefined;
  /** If records wait this long and none is acknowledged, the broker ends the connection and they come again. Default: 60,000. */
  readonly ackTimeoutMs?: number | undefined;
  readonly onRebalance?: ((event: RebalanceEvent) => void) | undefined;
  /** Told before each wait for a new connection. Default: a warning on the console. */
  readonly onRetry?: ((error: FlotillaError, waitMs: number) => void) | undefined;
}

export interface ReceivedRecord<Value = unknown> extends ReadRecord<Value> {
  /** The record is done, and does not come again. It has no effect once its connection is lost. */
  ack(): void;
}

const FIRST_WAIT_MS = 200;
const MAX_WAIT_MS = 15_000;

/**
 * Reads topics as a member of a group, at least once. It joins when its loop starts, and leaves when the loop ends. A lost connection is made
 * again for as long as it takes, and what was not acknowledged comes again.
 */
export class Subscription<Value = unknown> implements AsyncIterable<ReceivedRecord<Value>> {
  readonly #link: Link;
  readonly #topics: readonly string[];
  readonly #options: SubscribeOptions;
  readonly #closing = new AbortController();
  #connection: Connection | undefined;
  #isIterated = false;

  /** @internal use `subscribe` */
  constructor(link: Link, topics: readonly string[], options: SubscribeOptions) {
    if (typeof options?.group !== 'string' || options.group === '')
      throw new FlotillaError('INVALID_GROUP_ID', "A subscription needs a group: subscribe('orders', { group: 'billing' }).");
    if (![undefined, 'auto', 'manual'].includes(options.ack)) throw new FlotillaError('INVALID_REQUEST', "ack is 'auto' or 'manual'.");
    this.#link = link;
    this.#topics = topics;
    this.#options = options;
  }

  /**
   * Whoever leaves the loop leaves its last record undone, unless `record.ack()` came before.
   * @throws FlotillaError that is not retriable, such as GROUP_AUTHORIZATION_FAILED; UNKNOWN_TOPIC_OR_PARTITION; ABORTED
   */
  async *[Symbol.asyncIterator](): AsyncGenerator<ReceivedRecord<Value>> {
    if (this.#isIterated) throw new FlotillaError('CLOSED', 'A subscription has one loop. Subscribe again.');
    this.#isIterated = true;
    const { signal, onRetry = (error) => console.warn(`Flotilla connects again: ${error.message}`) } = this.#options;
    const close = () => void this.close();
    signal?.addEventListener('abort', close);
    try {
      for (let failures = 0; !this.#closing.signal.aborted && !signal?.aborted; failures++) {
        const error = yield* this.#connect();
        if (error === null || this.#closing.signal.aborted) break;
        if (!error.retriable || error.code === 'UNKNOWN_TOPIC_OR_PARTITION') throw error;
        if (this.#connection?.hasWorked) failures = 0;
        const waitMs = Math.round((Math.min(MAX_WAIT_MS, FIRST_WAIT_MS * 2 ** failures) * (1 + Math.random())) / 2);
        onRetry(error, waitMs);
        await pause(waitMs, this.#closing.signal);
      }
      if (signal?.aborted) throw aborted(signal);
    } finally {
      signal?.removeEventListener('abort', close);
      await this.close();
    }
  }

  /** Ends the loop, commits what is acknowledged, and leaves the group. It takes at most ten seconds, and never fails. */
  async close(): Promise<void> {
    this.#closing.abort();
    await this.#connection?.leave();
  }

  /** The records of one connection. Returns why it ended. */
  async *#connect(): AsyncGenerator<ReceivedRecord<Value>, FlotillaError | null> {
    const { group, ack = 'auto', onRebalance = () => {}, onRetry: _, signal: __, ...query } = this.#options;
    const path = `groups/${encodeURIComponent(group)}/socket`;
    const connection = new Connection(await this.#link.socket(path, { ...query, topic: this.#topics }), onRebalance);
    this.#connection = connection;
    while (connection.end === undefined && !this.#closing.signal.aborted) {
      const record = connection.records.shift() as ReadRecord<Value> | undefined;
      if (record === undefined) await connection.changed();
      else {
        let isDone = false;
        const done = () => {
          if (!isDone) connection.acknowledge(record);
          isDone = true;
        };
        // Not enumerable, so that the record can be stored, posted or sent as it is.
        yield Object.defineProperty(record, 'ack', { value: done }) as ReceivedRecord<Value>;
        if (ack === 'auto') done();
      }
    }
    if (connection.wasOpen || !connection.end) return connection.end ?? null;
    return (await this.#refusal(path, query)) ?? connection.end;
  }

  /** A page can't see why a WebSocket was refused, so it asks the same by a plain request. 426 says that only the upgrade was missing. */
  async #refusal(path: string, query: object): Promise<FlotillaError | undefined> {
    try {
      await this.#link.request(path, { ...query, topic: this.#topics }, this.#closing.signal);
      return undefined;
    } catch (error) {
      if (!(error instanceof FlotillaError)) throw error;
      return 'status' in error && error.status === 426 ? undefined : error;
    }
  }
}

function pause(ms: number, signal: AbortSignal): Promise<void> {
  return new Promise((resolve) => {
    const done = () => {
      clearTimeout(timer);
      signal.removeEventListener('abort', done);
      resolve();
    };
    const timer = setTimeout(done, signal.aborted ? 0 : ms);
    signal.addEventListener('abort', done);
  });
}
