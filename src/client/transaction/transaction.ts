import { FlotillaError } from '../../base/errors.ts';
import type { ProducerIdentity } from '../../record/marker.ts';
import type { RecordMetadata } from '../producer/batch.ts';
import type { QueueSettings } from '../producer/partition-queue.ts';
import type { SendOptions } from '../producer/send-options.ts';
import { asFailure, Sender, type SenderParts } from '../producer/sender.ts';
import type { RecordToSend } from '../topics/records.ts';
import type { SendableTopic, TypedRecord } from '../topics/topic.ts';
import { Deferred } from '../wait.ts';
import { aborted } from './errors.ts';
import { type Consumed, PendingOffsets, type TransactionOffsets } from './offsets.ts';
import type { ProducerSession } from './session.ts';

/** One for all commits, because an error costs a stack trace. Nothing is left to fail with it. */
const ENDED = new FlotillaError('INVALID_TXN_STATE', 'the transaction has ended');

/**
 * What the function of {@link Producer.transaction} writes with. It sends as its producer does, with a buffer of `maxBufferedBytes` of its own.
 * One record that fails aborts the transaction, even if the function catches the error. Once the function has ended, every write is refused with
 * INVALID_TXN_STATE.
 */
export class Transaction extends Sender {
  /** @internal */
  protected override readonly watchesSends = true;
  /** @internal */
  readonly offsets: PendingOffsets;
  readonly #session: ProducerSession;
  #identity: ProducerIdentity | undefined;
  #failure: FlotillaError | undefined;
  #failed: AbortController | undefined;
  /** The application may write no more. Interceptors still pass on what they hold. */
  #isSealed = false;
  /** Calls of `send` that are not settled. */
  #sends = 0;
  #idle: Deferred<void> | undefined;

  /** @internal use {@link Producer.transaction} */
  constructor(parts: SenderParts, queues: QueueSettings, session: ProducerSession) {
    super(parts, queues);
    this.#session = session;
    this.offsets = new PendingOffsets(parts.cluster);
  }

  /** Fires when the transaction can no longer commit. Pass it on to work that is then in vain. */
  get signal(): AbortSignal {
    this.#failed ??= new AbortController();
    if (this.#failure) this.#failed.abort(this.#failure);
    return this.#failed.signal;
  }

  /** As {@link Sender.send}. It resolves when the record is in the log, before the commit. The commit waits for it, so it need not be awaited. */
  override send(topic: string, record: RecordToSend, options?: SendOptions): Promise<RecordMetadata>;
  override send<Key, Value>(
    topic: SendableTopic<Key, Value>,
    record: TypedRecord<Key, Value>,
    options?: SendOptions,
  ): Promise<RecordMetadata>;
  override send(topic: string | SendableTopic, record: RecordToSend | TypedRecord, options?: SendOptions): Promise<RecordMetadata> {
    if (this.#isSealed) return this.#refused();
    const sent = super.send(topic as string, record as RecordToSend, options);
    this.#sends++;
    sent.then(this.#sendSettled, this.#sendFailed);
    return sent;
  }

  /** As {@link Sender.sendBatch}. The commit waits for it, so it need not be awaited. */
  override sendBatch(
    topic: string,
    records: readonly RecordToSend[],
    options?: SendOptions,
  ): Promise<PromiseSettledResult<RecordMetadata>[]>;
  override sendBatch<Key, Value>(
    topic: SendableTopic<Key, Value>,
    records: readonly TypedRecord<Key, Value>[],
    options?: SendOptions,
  ): Promise<PromiseSettledResult<RecordMetadata>[]>;
  override sendBatch(topic: string | SendableTopic, records: readonly TypedRecord[], options?: SendOptions) {
    if (this.#isSealed) return this.#refused();
    const sent = super.sendBatch(topic as SendableTopic, records, options);
    this.#sends++;
    sent.then(this.#sendSettled, this.#sendFailed);
    return sent;
  }

  /** As {@link Sender.enqueue}. What fails later aborts the transaction. What it throws at once does not, since the record was not taken. */
  override enqueue(topic: string, record: RecordToSend): boolean;
  override enqueue<Key, Value>(topic: SendableTopic<Key, Value>, record: TypedRecord<Key, Value>): boolean;
  override enqueue(topic: string | SendableTopic, record: RecordToSend | TypedRecord): boolean {
    if (this.#isSealed) throw this.#tooLate();
    return super.enqueue(topic as string, record as RecordToSend);
  }

  /**
   * Makes a group's progress part of the transaction. The offsets are sent with the commit, so there is nothing to await.
   *
   * Records or batches of a subscription count as acknowledged if, and only if, the transaction commits. If their partition has gone to another
   * member by then, the transaction fails with STALE_MEMBER_EPOCH, and that member gets them. {@link TransactionOffsets} are for a group without members.
   * @throws FlotillaError INVALID_REQUEST, INVALID_TXN_STATE (the function has ended)
   */
  commitOffsets(done: Consumed | readonly Consumed[] | TransactionOffsets): void {
    if (this.#isSealed) throw this.#tooLate();
    this.offsets.add(done);
  }

  /** @internal Set once a write may have gone out. */
  get identity(): ProducerIdentity | undefined {
    return this.#identity;
  }

  /** @internal Why it can't commit. */
  get failure(): FlotillaError | undefined {
    return this.#failure;
  }

  /** @internal Takes no more writes. Resolves when those that it has are settled, or when it has failed. */
  async seal(): Promise<void> {
    this.#isSealed = true;
    if (this.#failure) return;
    const idle = new Deferred<void>();
    this.#idle = idle;
    if (this.#sends === 0) this.#sendsSettled();
    await idle.promise;
  }

  /** @internal From here on it can only be aborted. It drops what was not sent. The first failure counts. */
  fail(error: FlotillaError): void {
    if (this.#failure !== undefined || this.stopping.aborted) return;
    this.#failure = error;
    this.stop(error, error);
    this.#idle?.resolve();
    this.#failed?.abort(error);
  }

  /** @internal All is written, and the commit is asked for: nothing can fail it any more. */
  finish(): void {
    this.stop(ENDED, ENDED);
  }

  /** @internal */
  async identify(): Promise<ProducerIdentity> {
    const identity = this.#identity ?? (await this.#session.identify());
    this.assertOpen();
    this.#identity = identity;
    return identity;
  }

  /** @internal */
  newProducerId(): Promise<number> {
    const error = aborted('a topic that it wrote to was deleted and created again');
    this.fail(error);
    return Promise.reject(error);
  }

  /** @internal */
  protected identifyAtOnce(): ProducerIdentity | undefined {
    this.#identity ??= this.#session.ready;
    return this.#identity;
  }

  /** @internal */
  protected assertOpen(): void {
    if (this.stopping.aborted) throw this.#failure ?? this.#tooLate();
  }

  /** @internal */
  protected lost(error: FlotillaError): void {
    this.fail(error);
  }

  readonly #sendSettled = (): void => {
    if (--this.#sends === 0 && this.#idle) this.#sendsSettled();
  };

  readonly #sendFailed = (error: unknown): void => {
    this.fail(asFailure(error));
    this.#sendSettled();
  };

  /** Enqueued records may still be on their way. */
  #sendsSettled(): void {
    void this.settledNow().then(() => this.#idle?.resolve());
  }

  /** A function may run on after a timeout has ended its transaction. Its caller knows of that, so a send that it does not await may fail in silence. */
  #refused(): Promise<never> {
    const refusal = Promise.reject(this.#tooLate());
    if (this.#failure) refusal.catch(() => {});
    return refusal;
  }

  /** A function that runs on after a timeout is told of the timeout: it has awaited all that it should. */
  #tooLate(): FlotillaError {
    if (this.#failure?.code === 'TRANSACTION_ABORTED') return this.#failure;
    const message = 'the transaction has ended, and this write is not part of it: await all work that uses tx before its function returns';
    return new FlotillaError('INVALID_TXN_STATE', message, { cause: this.#failure });
  }
}
