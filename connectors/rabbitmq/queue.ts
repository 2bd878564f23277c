/**
 * Reads a classic or a quorum queue. A task that fails returns all the messages that it holds, and a quorum queue drops a message that was
 * returned too often. So a task takes one message at a time, until it has stored one that was never returned.
 *
 * While a message that keeps coming back is not stored, the partition `{ queue, task }` has the offset `{ unstored: DIGEST }`.
 */
import type { SourceBatch, SourceContext, Struct } from 'flotilla/connect';
import type { Consumers, DeliveryRun } from './consumers.ts';
import { digestOf, recordOf } from './records.ts';
import { PREFETCH, type SourceConfig } from './settings.ts';

type Context = SourceContext<SourceConfig>;

/**
 * A message that was redelivered this many times or more is suspected of making the task fail. One redelivery proves nothing, because any
 * restart causes one.
 */
const SUSPICIOUS_RETURNS = 2;
const HINT = 'Each restart returns the message, and the queue drops it at its delivery limit.';

/** Consumes one queue. It starts with a prefetch count of 1, and switches to the full count after it stores a new message. */
export class QueueReader {
  readonly #context: Context;
  readonly #consumers: Consumers;
  readonly #queue: string;
  readonly #partition: Struct;
  #unstored: Struct | undefined;

  constructor(context: Context, consumers: Consumers, queue: string) {
    this.#context = context;
    this.#consumers = consumers;
    this.#queue = queue;
    this.#partition = { queue, task: context.task };
    this.#unstored = context.offset(this.#partition);
  }

  /** True if an earlier run of the task ended while it tried to store a message of this queue. */
  get hasFailed(): boolean {
    return this.#unstored !== undefined;
  }

  async start(): Promise<void> {
    this.#warn();
    await this.#reportIfEmpty(0);
    await this.#consumers.add(this.#queue, 1, (run) => this.#single(run));
  }

  async *#single(run: DeliveryRun): AsyncGenerator<SourceBatch> {
    const { config } = this.#context;
    const [message] = run;
    const partition = this.#partition;
    const returns = message.fields.redelivered ? Number(message.properties.headers?.['x-delivery-count']) || 0 : 0;
    const record = { ...recordOf(config, message), hint: returns > 0 ? HINT : undefined };
    if (returns < SUSPICIOUS_RETURNS) yield* this.#store({ records: [record] });
    else {
      const unstored = digestOf(message);
      if (this.#unstored?.['unstored'] === unstored) this.#unstored = undefined;
      this.#warn();
      yield* this.#store({ records: [], partition, offset: this.#unstored ?? { unstored } });
      yield* this.#store({ records: [record], partition, offset: this.#unstored ?? null });
    }
    const acknowledge = this.#consumers.acknowledgementOf(run);
    if (returns > 0) {
      await this.#reportIfEmpty(1);
      return acknowledge();
    }
    this.#reportUnstored();
    await this.#consumers.connection.ask((channel) => channel.cancel(message.fields.consumerTag));
    acknowledge();
    await this.#consumers.add(this.#queue, config['rabbitmq.prefetch.count'] || PREFETCH, (later) => [this.#batchOf(later)]);
  }

  #batchOf(run: DeliveryRun): SourceBatch {
    const { config } = this.#context;
    return { records: run.map((message) => recordOf(config, message)), onStored: this.#consumers.acknowledgementOf(run) };
  }

  /** Yields a batch, and waits until it is stored, so that a later record cannot abort its transaction. */
  async *#store(batch: SourceBatch): AsyncGenerator<SourceBatch> {
    const { promise, resolve } = Promise.withResolvers<void>();
    yield { ...batch, onStored: resolve };
    await this.#context.abortable(promise);
  }

  /**
   * Reports the message that an earlier run failed to store as lost, if the queue is empty and no other consumer could hold the message.
   * Call this only while no delivery is in flight.
   */
  async #reportIfEmpty(ownConsumers: number): Promise<void> {
    if (this.#unstored === undefined) return;
    const { messageCount, consumerCount } = await this.#consumers.connection.ask((channel) => channel.checkQueue(this.#queue));
    if (messageCount === 0 && consumerCount === ownConsumers) this.#reportUnstored();
  }

  /**
   * Reports the message that an earlier run failed to store as lost. Call this when the queue is empty or a new message has arrived.
   * RabbitMQ redelivers returned messages first, so either case shows that the message is gone.
   */
  #reportUnstored(): void {
    if (this.#unstored === undefined) return;
    this.#context.reportLoss({
      kind: 'lost',
      id: `${this.#queue} ${this.#unstored['unstored']}`,
      place: `the queue ${this.#queue}`,
      cause: 'A message that the task could not store has not come again. The queue may have dropped it at its delivery limit.',
      remedy: "Look for it in the queue's dead letters, and then remove the connector's offset for that queue.",
      warning: `unstored ${this.#queue}`,
    });
  }

  #warn(): void {
    const what = `The task could not store a message of ${this.#queue}, which has not come again. The queue may have dropped it at its delivery limit.`;
    const advice = `Look for it in the queue's dead letters, and then remove the offset of ${JSON.stringify(this.#partition)}.`;
    this.#context.warn(`unstored ${this.#queue}`, this.hasFailed ? `${what} ${advice}` : undefined);
  }
}
