/**
 * A producer's claim on its transactional id. It holds the producer id and epoch for the next transaction, and makes the calls that change
 * them.
 *
 * An unanswered commit or abort is repeated before anything else is sent. A commit in doubt is therefore never followed by an abort, and no
 * write uses an epoch that may have ended.
 */
import { create } from '@bufbuild/protobuf';
import { FlotillaError } from '../../base/errors.ts';
import {
  EndTransactionRequestSchema,
  InitProducerRequestSchema,
  Transactions,
  type ProducerIdentity as WireIdentity,
} from '../../gen/flotilla/v1/transaction_pb.ts';
import type { ProducerIdentity } from '../../record/marker.ts';
import { fromWire, isRetriable } from '../cluster/calls.ts';
import type { Cluster } from '../cluster/cluster.ts';
import { TransactionCoordinator } from '../cluster/coordinator.ts';
import { isDenied } from '../cluster/refusals.ts';
import type { ProducerSettings } from '../producer/options.ts';
import { sleep } from '../wait.ts';
import { abortedError, TransactionOutcomeUnknownError } from './errors.ts';

/** After this long without a transaction, the next one first renews the transactional id, which may have expired. */
export const IDLE_MS = 60_000;
const SETTLE_AGAIN_MS = 1_000;

/** The commit or abort of one transaction, across all its attempts. */
interface PendingEnd {
  readonly identity: ProducerIdentity;
  readonly commit: boolean;
  readonly awaitMarkers: boolean;
  /** True if an attempt may have taken effect. */
  inDoubt: boolean;
  outcome?: 'committed' | 'aborted';
  /** The error of the last failed attempt. */
  error?: unknown;
  onSettled?: (hasCommitted: boolean) => void;
}

export class ProducerSession {
  readonly transactionalId: string;
  readonly #cluster: Cluster;
  readonly #settings: ProducerSettings;
  readonly #coordinator: TransactionCoordinator;
  readonly #closing = new AbortController();
  #identity: ProducerIdentity | undefined;
  /** The monotonic time in milliseconds until which the producer id and epoch can be used without asking the coordinator again. */
  #goodUntilMs = Number.NEGATIVE_INFINITY;
  #initializing: Promise<ProducerIdentity> | undefined;
  /** The commit or abort that has no final response yet. */
  #ending: PendingEnd | undefined;
  #settling: Promise<void> | undefined;
  #fenced: FlotillaError | undefined;

  constructor(cluster: Cluster, settings: ProducerSettings, transactionalId: string) {
    this.transactionalId = transactionalId;
    this.#cluster = cluster;
    this.#settings = settings;
    this.#coordinator = new TransactionCoordinator(cluster, transactionalId);
  }

  /** The PRODUCER_FENCED error, once another producer has taken the transactional id. */
  get fenced(): FlotillaError | undefined {
    return this.#fenced;
  }

  /** The producer id and epoch for the next transaction, or undefined if the coordinator must be asked first. */
  get ready(): ProducerIdentity | undefined {
    return this.#cluster.environment.monotonicMs() < this.#goodUntilMs ? this.#identity : undefined;
  }

  /** Returns the producer id and epoch for the next transaction. Must not be called while a transaction is open. */
  async identify(): Promise<ProducerIdentity> {
    await this.settle();
    if (this.#fenced) throw this.#fenced;
    const { ready } = this;
    if (ready) return ready;
    this.#initializing ??= this.#init().finally(() => {
      this.#initializing = undefined;
    });
    return this.#initializing;
  }

  /**
   * Commits. Throws {@link TransactionOutcomeUnknownError}, or the error that explains why the transaction did not commit.
   * @param onSettled Called on the final response, which may arrive after this call has thrown.
   */
  async commit(identity: ProducerIdentity, awaitMarkers: boolean, onSettled: (hasCommitted: boolean) => void): Promise<void> {
    const ending = this.#begin(identity, true, awaitMarkers);
    ending.onSettled = onSettled;
    if ((await this.#outcomeOf(ending)) === 'aborted') throw ending.error;
  }

  /**
   * Aborts the transaction, and never throws. An unanswered abort is repeated before the next transaction, and the coordinator's timeout
   * aborts the transaction anyway.
   */
  async abort(identity: ProducerIdentity): Promise<void> {
    this.#begin(identity, false, true);
    await this.settle().catch(() => {});
  }

  /** Repeats the pending commit or abort, if there is one. Throws if it again gets no final response. */
  async settle(): Promise<void> {
    if (this.#ending === undefined) return;
    this.#settling ??= this.#endAll().finally(() => {
      this.#settling = undefined;
    });
    await this.#settling;
  }

  /** Repeats the pending commit until it gets a final response or the producer closes. Never throws. */
  async keepSettling(): Promise<void> {
    const { signal } = this.#closing;
    for (const ending = this.#ending; ending !== undefined && this.#ending === ending && !signal.aborted;) {
      await sleep(this.#cluster.environment, SETTLE_AGAIN_MS, signal).catch(() => {});
      if (this.#ending === ending && !signal.aborted) await this.settle().catch(() => {});
    }
  }

  /** Cancels the calls in flight. */
  close(): void {
    this.#closing.abort(new FlotillaError('CLOSED', 'The producer is closed.'));
    // A subscription may be waiting for this transaction's outcome, which will now never come. Report it as not committed, so that the
    // subscription continues and its records stay unacknowledged, as they do after fencing.
    this.#ending?.onSettled?.(false);
  }

  async #init(): Promise<ProducerIdentity> {
    const { transactionalId } = this;
    const current = this.#identity && { producerId: BigInt(this.#identity.producerId), epoch: this.#identity.epoch };
    const { transactionTimeoutMs } = this.#settings;
    const request = create(InitProducerRequestSchema, { transactionalId, transactionTimeoutMs, ...(current && { current }) });
    try {
      const options = { signal: this.#closing.signal };
      const { producer } = await this.#coordinator.call(Transactions.method.initProducer, request, ({ error }) => error, options);
      return this.#adopt(producer);
    } catch (error) {
      throw error instanceof FlotillaError && error.code === 'PRODUCER_FENCED' ? this.#fence(error) : error;
    }
  }

  #begin(identity: ProducerIdentity, commit: boolean, awaitMarkers: boolean): PendingEnd {
    this.#goodUntilMs = Number.NEGATIVE_INFINITY;
    this.#ending = { identity, commit, awaitMarkers, inDoubt: false };
    return this.#ending;
  }

  async #outcomeOf(ending: PendingEnd): Promise<'committed' | 'aborted'> {
    if (this.#ending === ending) await this.settle().catch(() => {});
    if (ending.outcome !== undefined) return ending.outcome;
    throw new TransactionOutcomeUnknownError(ending.error, () => this.#outcomeOf(ending));
  }

  /** Sends the pending commit or abort. A rejected commit is followed by an abort, because only the abort returns the next epoch. */
  async #endAll(): Promise<void> {
    for (let ending = this.#ending; ending !== undefined; ending = this.#ending) {
      try {
        await this.#end(ending);
      } catch (error) {
        ending.inDoubt = true;
        ending.error = error;
        throw error;
      }
    }
  }

  async #end(ending: PendingEnd): Promise<void> {
    const { identity, commit, awaitMarkers } = ending;
    const producer = { transactionalId: this.transactionalId, producerId: BigInt(identity.producerId), epoch: identity.epoch };
    const { deliveryTimeoutMs } = this.#settings.queues;
    const timeoutMs = commit ? deliveryTimeoutMs : Math.min(deliveryTimeoutMs, this.#settings.streams.requestTimeoutMs);
    const response = await this.#coordinator.call(
      Transactions.method.endTransaction,
      create(EndTransactionRequestSchema, { producer, commit, awaitMarkers }),
      ({ error }, maybeApplied) => {
        const isRepeated = error !== undefined && isRetriable(error);
        ending.inDoubt ||= maybeApplied || isRepeated;
        return isRepeated ? error : undefined;
      },
      { signal: this.#closing.signal, timeoutMs },
    );
    if (response.error) return this.#refused(ending, fromWire(response.error));
    this.#adopt(response.producer);
    ending.outcome = commit ? 'committed' : 'aborted';
    this.#ending = undefined;
    ending.onSettled?.(commit);
  }

  /** Handles a rejected commit or abort. Throws if the request must be repeated. */
  #refused(ending: PendingEnd, error: FlotillaError): void {
    const { code } = error;
    const isIdLost = code === 'PRODUCER_FENCED' || code === 'INVALID_PRODUCER_ID_MAPPING';
    // A coordinator answers a repeated commit with success, so these two codes mean that no attempt has committed.
    const isAborted = code === 'TRANSACTION_ABORTED' || code === 'INVALID_TXN_STATE';
    if (!isIdLost && !isAborted && !(ending.commit && !ending.inDoubt && isDenied(error))) throw error;
    ending.error = code === 'PRODUCER_FENCED' ? this.#fence(error) : error;
    if (isAborted || !ending.inDoubt) ending.outcome = 'aborted';
    this.#ending = undefined;
    ending.onSettled?.(false);
    if (ending.commit && !isIdLost) this.#begin(ending.identity, false, true);
  }

  #adopt(producer: WireIdentity | undefined): ProducerIdentity {
    if (producer === undefined) throw new FlotillaError('UNKNOWN_SERVER_ERROR', 'The coordinator responded without a producer id.');
    this.#identity = { producerId: Number(producer.producerId), epoch: producer.epoch };
    this.#goodUntilMs = this.#cluster.environment.monotonicMs() + IDLE_MS;
    return this.#identity;
  }

  #fence(cause: FlotillaError): FlotillaError {
    if (this.#settings.transactionalId === undefined) {
      // A generated id is not really fenced, because no other producer knows it. The cause was a delayed duplicate of this producer's first
      // call, so it claims the id again.
      this.#identity = undefined;
      return abortedError('The producer had to claim its transactional id again.', cause);
    }
    const message = `Another producer has taken the transactional id '${this.transactionalId}'. Close this one, or give each producer its own id.`;
    this.#fenced ??= new FlotillaError('PRODUCER_FENCED', message, { cause });
    return this.#fenced;
  }
}
