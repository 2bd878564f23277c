/**
 * Reads a RabbitMQ stream. A stream keeps no position for a consumer, so the connector stores one: under the source partition `{ vhost,
 * stream }`, the offset and the digest (a hash) of the last stored message. AMQP gives a stream no id, so the digest is what reveals that a
 * stream was deleted and created again.
 */
import type { ConsumeMessage } from 'amqplib';
import { ConnectorError, type Context, OutageError, type SourceBatch, type SourceContext, type Struct } from 'flotilla/connect';
import { ChannelRefusedError, Connection } from './connection.ts';
import type { Consumers, DeliveryRun } from './consumers.ts';
import { digestOf, recordOf } from './records.ts';
import { PREFETCH, type SourceConfig } from './settings.ts';

const OFFSET = 'x-stream-offset';

const offsetOf = ({ properties }: ConsumeMessage) => Number(properties.headers?.[OFFSET]);
const startAt = (offset: number | undefined) => ({ [OFFSET]: offset === undefined ? 'first' : { '!': 'long', value: offset } });

/**
 * Whether a queue is a stream, which AMQP does not report. It requests a consumer that every type refuses, each with its own error: a
 * stream needs a prefetch count, and the others accept no offset.
 * @throws OutageError; ConnectorError if the queue is missing or the user may not read it
 */
export async function isStream(context: Context<SourceConfig>, queue: string): Promise<boolean> {
  const connection = await Connection.open(context, 'rabbitmq.queue');
  try {
    if (!connection.hasStreams) return false;
    await connection.ask((channel) => channel.consume(queue, () => {}, { arguments: { [OFFSET]: 'next' } }));
    // The server accepted the consumer, which happens if it has a default prefetch count. So test with `get` instead: only a stream refuses
    // it.
    await connection.ask((channel) => channel.get(queue));
    return false;
  } catch (error) {
    if (/prefetch count is not set|not supported by stream/.test(String(error))) return true;
    if (error instanceof ChannelRefusedError && error.message.includes(`invalid arg '${OFFSET}'`)) return false;
    throw error;
  } finally {
    connection.close();
  }
}

/** Consumes one stream from the stored offset. It fails if the stream was recreated, or if retention has dropped unread messages. */
export class StreamReader {
  readonly #context: SourceContext<SourceConfig>;
  readonly #consumers: Consumers;
  readonly #stream: string;
  readonly #partition: Struct;
  /** The next offset to expect. Without a stored offset, it is undefined until the first message. */
  #next: number | undefined;

  constructor(context: SourceContext<SourceConfig>, consumers: Consumers, stream: string) {
    this.#context = context;
    this.#consumers = consumers;
    this.#stream = stream;
    this.#partition = { vhost: context.config['rabbitmq.virtual.host'], stream };
  }

  /** Checks that the stream still has the last stored message. Call it before `start`. @throws ConnectorError if it does not */
  async checkHistory(): Promise<void> {
    const stored = this.#context.offset(this.#partition);
    if (stored === undefined) return;
    const last = Number(stored['offset']);
    const found = await this.#peek(last);
    const isOther = found === undefined || (offsetOf(found) === last && digestOf(found) !== (stored['digest'] ?? digestOf(found)));
    if (isOther) throw this.#lost(`does not have the message that was read at offset ${last}, so it was created again or restored`);
    this.#next = last + 1;
  }

  async start(): Promise<void> {
    const prefetch = this.#context.config['rabbitmq.prefetch.count'] || PREFETCH;
    await this.#consumers.add(this.#stream, prefetch, (run) => this.#batches(run), startAt(this.#next));
  }

  async *#batches(run: DeliveryRun): AsyncGenerator<SourceBatch> {
    let gap: number | undefined;
    for (const offset of run.map(offsetOf)) {
      if (offset !== this.#next) gap ??= this.#next;
      this.#next = offset + 1;
    }
    if (gap !== undefined) await this.#checkRetained(gap);
    const last = run.at(-1) ?? run[0];
    yield {
      records: run.map((message) => recordOf(this.#context.config, message)),
      partition: this.#partition,
      offset: { offset: offsetOf(last), digest: digestOf(last) },
      onStored: this.#consumers.acknowledgementOf(run),
    };
  }

  /**
   * Throws if retention has removed `offset`, which RabbitMQ skips silently. A gap alone is no proof: stored consumer positions take
   * offsets too.
   */
  async #checkRetained(offset: number): Promise<void> {
    const first = await this.#peek(undefined);
    if (first === undefined) throw new OutageError(`The stream ${this.#stream} did not deliver its first message.`);
    if (offsetOf(first) > offset) throw this.#lost(`has dropped the offsets ${offset} to ${offsetOf(first) - 1} before they were read`);
  }

  /** Returns the first message from an offset on, or undefined if none arrives before the timeout. */
  async #peek(offset: number | undefined): Promise<ConsumeMessage | undefined> {
    const connection = await Connection.open(this.#context, 'rabbitmq.queue');
    try {
      const { promise, resolve } = Promise.withResolvers<ConsumeMessage | null>();
      await connection.ask((channel) => channel.prefetch(1));
      await connection.ask((channel) => channel.consume(this.#stream, resolve, { arguments: startAt(offset) }));
      // After a timeout, checks that the server still answers. Only then does silence mean that there is no message.
      await connection.answer(promise).catch(() => connection.ask((channel) => channel.checkQueue(this.#stream)));
      resolve(null);
      return (await promise) ?? undefined;
    } finally {
      connection.close();
    }
  }

  #lost(what: string): ConnectorError {
    return new ConnectorError(
      `The stream ${this.#stream} ${what}. To read it from its first message, stop the connector and reset its offsets.`,
    );
  }
}
