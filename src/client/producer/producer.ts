import { create } from '@bufbuild/protobuf';
import { FlotillaError } from '../../base/errors.ts';
import { withTimeout } from '../../base/timeout.ts';
import { Admin, AllocateProducerIdRequestSchema } from '../../gen/flotilla/v1/admin_pb.ts';
import type { ProducerIdentity } from '../../record/marker.ts';
import { callAny } from '../cluster/calls.ts';
import type { Cluster } from '../cluster/cluster.ts';
import type { HandleRegistry } from '../cluster/handles.ts';
import { callback } from '../options/values.ts';
import { DEFAULT_CLOSE_DEADLINE_MS } from '../shutdown.ts';
import { type TransactionOptions, TransactionRunner } from '../transaction/runner.ts';
import type { Transaction } from '../transaction/transaction.ts';
import { Transactor } from '../transaction/transactor.ts';
import { checkOptions, notIdempotent, type ProducerOptions } from './options.ts';
import { DefaultPartitioner } from './partitioner.ts';
import { ProduceStreams } from './produce-streams.ts';
import { checkCall, type SendOptions } from './send-options.ts';
import { Sender, type SenderDependencies } from './sender.ts';
import type { SpareIdentities } from './spare-identities.ts';

const NO_IDENTITY: ProducerIdentity = { producerId: -1, epoch: 0 };

/**
 * Sends records. Created by {@link Client.producer}. One producer is usually enough for a whole application, and {@link Client.send} has
 * one. Records for the same partition keep the order of their `send` calls. A producer that is never closed leaks nothing.
 */
export class Producer extends Sender implements AsyncDisposable {
  readonly #parts: SenderDependencies;
  readonly #registry: HandleRegistry<Producer>;
  readonly #spareIdentities: SpareIdentities;
  #identity: Promise<ProducerIdentity> | undefined;
  /** The producer id and epoch that the promise `#identity` has resolved with. Undefined until then. */
  #identityInUse: ProducerIdentity | undefined;
  /** The number of `transaction` calls that have not ended. */
  #transactionCalls = 0;
  /** True once a caller begins and ends transactions itself. The producer then cannot tell when it is idle. */
  #isTransactorShared = false;
  /** Created for the first transaction. */
  #runner: TransactionRunner | undefined;
  #draining = false;
  #closed: Promise<void> | undefined;

  /** @internal use {@link Client.producer} */
  constructor(cluster: Cluster, options: ProducerOptions, registry: HandleRegistry<Producer>, spareIdentities: SpareIdentities) {
    const settings = checkOptions(cluster.observer, options, cluster.codecs);
    const streams = new ProduceStreams(cluster, settings.streams, settings.queues.deliveryTimeoutMs);
    const parts = {
      cluster,
      settings,
      streams,
      defaultPartitioner: new DefaultPartitioner(cluster.environment.uint32(), settings.queues.maxBatchBytes),
    };
    super(parts, settings.queues);
    this.#parts = parts;
    this.#registry = registry;
    this.#spareIdentities = spareIdentities;
    registry.markIdle(this);
  }

  /** The bytes of unacknowledged records, including those of an open transaction. */
  override get bufferedBytes(): number {
    return super.bufferedBytes + (this.#runner?.transactor.open?.bufferedBytes ?? 0);
  }

  /**
   * Runs `work` in a transaction. Readers see either all records that it sends through `tx` or none.
   *
   * If `work` returns, the transaction commits and the call resolves with its result. If `work` throws, the transaction aborts and the call
   * rejects with that error. A failed send also aborts it, even if the send was not awaited. Transactions on one producer run sequentially.
   * The producer's own `send` is never part of a transaction.
   *
   * ```ts
   * await producer.transaction(async (tx) => {
   *   await tx.send('debits', { key: 'ann', value: '10' });
   *   await tx.send('credits', { key: 'bob', value: '10' });
   * });
   * ```
   * @throws {@link TransactionOutcomeUnknownError} if the transaction may have committed. After any other error it has not committed:
   *   FlotillaError TRANSACTION_ABORTED (run it again), PRODUCER_FENCED (another producer has the `transactionalId`, so close this one),
   *   INVALID_TRANSACTION_TIMEOUT, TRANSACTIONAL_ID_AUTHORIZATION_FAILED,
   *   INVALID_REQUIRED_ACKS, INVALID_TXN_STATE (a nested call), THROTTLING_QUOTA_EXCEEDED (10,000 calls are already waiting), CLOSED,
   *   ABORTED, and the errors of {@link send}
   */
  async transaction<Result>(work: (tx: Transaction) => Result | PromiseLike<Result>, options?: TransactionOptions): Promise<Result> {
    callback(work, 'The first argument of transaction');
    const { signal } = checkCall(this.#parts.cluster.observer, 'transaction', options);
    const runner = this.#transactions();
    this.#transactionCalls++;
    this.activityChanged();
    try {
      return await runner.run(work, signal);
    } finally {
      this.#transactionCalls--;
      this.activityChanged();
    }
  }

  /**
   * Claims the `transactionalId` now instead of at the first write of a transaction. Call it before you read what the id's previous owner
   * wrote. Once it resolves, that owner can no longer commit.
   * @throws FlotillaError REQUEST_TIMED_OUT, and the errors of {@link transaction}
   */
  async initTransactions(options?: SendOptions): Promise<void> {
    const { signal } = checkCall(this.#parts.cluster.observer, 'initTransactions', options);
    await this.#transactions().transactor.init(signal);
  }

  /** @internal For callers that begin and end transactions themselves. They must not call {@link transaction} as well. */
  get transactor(): Transactor {
    const { transactor } = this.#transactions();
    this.#isTransactorShared = true;
    this.activityChanged();
    return transactor;
  }

  /** @internal Releases the streams and the producer id of an idle producer. Its next record acquires them again. */
  suspend(): void {
    this.closeTopics();
    this.#parts.streams.cancel();
    this.#giveBackIdentity();
  }

  /**
   * Stops accepting records and transactions, waits for the pending ones, and closes the streams. Anything unfinished after `deadlineMs`
   * (default 10,000) fails with CLOSED, and an open transaction is aborted. It never takes longer, even if the whole cluster is down.
   * @throws After closing, the first failure of an enqueued record that {@link flush} has not thrown, with the number of undelivered
   *   records. That error is also logged as `records.undelivered`, and is not an unhandled rejection if nobody awaits the call.
   */
  close(options?: { readonly deadlineMs?: number | undefined }): Promise<void> {
    this.#closed ??= this.#close(options?.deadlineMs ?? DEFAULT_CLOSE_DEADLINE_MS);
    this.#closed.catch(() => {});
    return this.#closed;
  }

  /** Calls {@link close}. If `close` was already called, its error is not thrown a second time. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.#closed === undefined ? this.close() : this.#closed.catch(() => {});
  }

  /** @internal Waits for the records of an open transaction but not for its end, so a transaction's function can call `flush`. */
  override settledNow(): Promise<unknown> {
    const open = this.#runner?.transactor.open;
    return open ? Promise.all([super.settledNow(), open.settledNow()]) : super.settledNow();
  }

  /** @internal Allocates a unique producer id. */
  async newProducerId(): Promise<number> {
    const { firstProducerId } = await callAny(
      this.#parts.cluster,
      Admin.method.allocateProducerId,
      (timeoutMs) => create(AllocateProducerIdRequestSchema, { count: 1, timeoutMs }),
      ({ error }) => error,
      { signal: this.stopping },
    );
    return Number(firstProducerId);
  }

  /** @internal Throws CLOSED if the producer or its client is closing. */
  protected assertOpen(): void {
    if (this.#draining) throw new FlotillaError('CLOSED', 'The producer is closed.');
    if (this.#registry.isClosed) throw new FlotillaError('CLOSED', 'The client is closed.');
  }

  /** @internal Tells the client whether this producer is busy, or idle and may be suspended. */
  protected override activityChanged(): void {
    if (this.#draining) return;
    if (this.isSending || this.#transactionCalls > 0 || this.#isTransactorShared) this.#registry.markBusy(this);
    else this.#registry.markIdle(this);
  }

  /** @internal Returns the producer id and epoch, which are acquired on first use. Without idempotence, the id is -1. */
  protected async identify(): Promise<ProducerIdentity> {
    if (!this.settings.idempotent) return NO_IDENTITY;
    this.#identity ??= this.#acquireIdentity().then(
      (identity) => {
        this.#identityInUse = identity;
        return identity;
      },
      (error: unknown) => {
        this.#identity = undefined;
        throw error;
      },
    );
    return this.#identity;
  }

  /** @internal Always returns undefined, so that the sender gets the producer id through {@link identify}. */
  protected identifyAtOnce(): undefined {
    return undefined;
  }

  /** @internal Does nothing, because outside a transaction a failed record does not affect other records. */
  protected lost(): void {}

  /**
   * @internal Discards the producer id after a topic was deleted and created again. The new topic's batches begin at sequence 0. If that
   * topic was restored from a copy, it may remember the old id and drop them as duplicates.
   */
  protected topicReplaced(): void {
    this.#identity = undefined;
    this.#identityInUse = undefined;
  }

  async #acquireIdentity(): Promise<ProducerIdentity> {
    return this.#spareIdentities.take() ?? { producerId: await this.newProducerId(), epoch: 0 };
  }

  /** Returns the producer id to the client's pool. Call it only when no queue is open. An id that is still being acquired is kept. */
  #giveBackIdentity(): void {
    if (this.#identityInUse === undefined) return;
    this.#spareIdentities.giveBack(this.#identityInUse);
    this.#identity = undefined;
    this.#identityInUse = undefined;
  }

  #transactions(): TransactionRunner {
    this.assertOpen();
    if (!this.settings.idempotent) throw notIdempotent();
    this.#runner ??= new TransactionRunner(this.#parts, new Transactor(this.#parts));
    return this.#runner;
  }

  async #close(deadlineMs: number): Promise<void> {
    this.#draining = true;
    this.#registry.markBusy(this);
    const late = () => new FlotillaError('CLOSED', 'The records were not acknowledged before the close deadline.');
    const transactions = this.#runner?.close(deadlineMs);
    await withTimeout(this.environment, deadlineMs, undefined, late, super.settledNow()).catch(() => {});
    if (transactions) await transactions;
    this.stop(
      new FlotillaError('CLOSED', 'The producer was closed before the record was acknowledged. It may have been appended.'),
      new FlotillaError('CLOSED', 'The producer was closed before the record could be sent. It was not appended.'),
    );
    this.#parts.streams.cancel();
    this.#giveBackIdentity();
    this.#registry.remove(this);
    await this.throwUndelivered();
  }
}
