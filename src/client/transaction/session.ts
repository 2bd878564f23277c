/**
 * A producer's hold on its transactional id: the producer id and epoch of the next transaction, and the calls that change them.
 *
 * An end that got no answer is repeated before anything else is sent. So a commit in doubt is never followed by an abort, and no write goes out
 * under an epoch that may be over.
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
import { aborted, TransactionOutcomeUnknownError } from './errors.ts';

/** After so long without a transaction the id may have expired. One call renews it, where otherwise a transaction would fail. */
export const IDLE_MS = 60_000;

/** One end of a transaction, over all its tries. */
interface Ending {
  readonly identity: ProducerIdentity;
  readonly commit: boolean;
  readonly awaitMarkers: boolean;
  /** A try may have been carried out. */
  inDoubt: boolean;
  outcome?: 'committed' | 'aborted';
  /** The last error of a try. */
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
  /** Monotonic milliseconds until which `#identity` is used without a call. */
  #goodUntilMs = Number.NEGATIVE_INFINITY;
  #initializing: Promise<ProducerIdentity> | undefined;
  /** It has no final answer yet. */
  #ending: Ending | undefined;
  #settling: Promise<void> | undefined;
  #fenced: FlotillaError | undefined;

  constructor(cluster: Cluster, settings: ProducerSettings, transactionalId: string) {
    this.transactionalId = transactionalId;
    this.#cluster = cluster;
    this.#settings = settings;
    this.#coordinator = new TransactionCoordinator(cluster, transactionalId);
  }

  /** Set once another producer has taken the id. */
  get fenced(): FlotillaError | undefined {
    return this.#fenced;
  }

  /** The identity of the next transaction, if that takes no call. */
  get ready(): ProducerIdentity | undefined {
    return this.#cluster.environment.monotonicMs() < this.#goodUntilMs ? this.#identity : undefined;
  }

  /** The identity of the next transaction. No transaction may be open. */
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
   * Throws {@link TransactionOutcomeUnknownError}, or the refusal that says why the transaction has not committed.
   * @param onSettled is called at the final answer, which may come after this call has thrown
   */
  async commit(identity: ProducerIdentity, awaitMarkers: boolean, onSettled: (hasCommitted: boolean) => void): Promise<void> {
    const ending = this.#begin(identity, true, awaitMarkers);
    ending.onSettled = onSettled;
    if ((await this.#outcomeOf(ending)) === 'aborted') throw ending.error;
  }

  /** Never throws: an abort that gets no answer is repeated before the next transaction, and the timeout aborts in any case. */
  async abort(identity: ProducerIdentity): Promise<void> {
    this.#begin(identity, false, true);
    await this.settle().catch(() => {});
  }

  /** Repeats the end that has no final answer yet, if there is one. Throws if it gets none again. */
  async settle(): Promise<void> {
    if (this.#ending === undefined) return;
    this.#settling ??= this.#endAll().finally(() => {
      this.#settling = undefined;
    });
    await this.#settling;
  }

  /** Ends the calls that are under way. */
  close(): void {
    this.#closing.abort(new FlotillaError('CLOSED', 'the producer is closed'));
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
      if (!(error instanceof FlotillaError)) throw error;
      if (error.code === 'PRODUCER_FENCED') throw this.#fence(error);
      if (error.code !== 'UNSUPPORTED_VERSION') throw error;
      const remedy = "upgrade all brokers, then run 'flotilla feature upgrade'";
      throw new FlotillaError(error.code, `this cluster has no transactions: ${remedy} (${error.message})`, { cause: error });
    }
  }

  #begin(identity: ProducerIdentity, commit: boolean, awaitMarkers: boolean): Ending {
    this.#goodUntilMs = Number.NEGATIVE_INFINITY;
    this.#ending = { identity, commit, awaitMarkers, inDoubt: false };
    return this.#ending;
  }

  async #outcomeOf(ending: Ending): Promise<'committed' | 'aborted'> {
    if (this.#ending === ending) await this.settle().catch(() => {});
    if (ending.outcome !== undefined) return ending.outcome;
    throw new TransactionOutcomeUnknownError(ending.error, () => this.#outcomeOf(ending));
  }

  /** An abort follows a commit that was refused, since only that gives the next epoch. */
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

  async #end(ending: Ending): Promise<void> {
    const { identity, commit, awaitMarkers } = ending;
    const producer = { transactionalId: this.transactionalId, producerId: BigInt(identity.producerId), epoch: identity.epoch };
    const { deliveryTimeoutMs } = this.#settings.queues;
    const timeoutMs = commit ? deliveryTimeoutMs : Math.min(deliveryTimeoutMs, this.#settings.streams.requestTimeoutMs);
    const answer = await this.#coordinator.call(
      Transactions.method.endTransaction,
      create(EndTransactionRequestSchema, { producer, commit, awaitMarkers }),
      ({ error }, mayBeDone) => {
        const isRepeated = error !== undefined && isRetriable(error);
        ending.inDoubt ||= mayBeDone || isRepeated;
        return isRepeated ? error : undefined;
      },
      { signal: this.#closing.signal, timeoutMs },
    );
    if (answer.error) return this.#refused(ending, fromWire(answer.error));
    this.#adopt(answer.producer);
    ending.outcome = commit ? 'committed' : 'aborted';
    this.#ending = undefined;
    ending.onSettled?.(commit);
  }

  /** Throws if the end must be asked for again. */
  #refused(ending: Ending, error: FlotillaError): void {
    const { code } = error;
    const isIdLost = code === 'PRODUCER_FENCED' || code === 'INVALID_PRODUCER_ID_MAPPING';
    // A coordinator answers a repeated commit with success, so these two say that no try has committed.
    const isAborted = code === 'TRANSACTION_ABORTED' || code === 'INVALID_TXN_STATE';
    if (!isIdLost && !isAborted && !(ending.commit && !ending.inDoubt && isDenied(error))) throw error;
    ending.error = code === 'PRODUCER_FENCED' ? this.#fence(error) : error;
    if (isAborted || !ending.inDoubt) ending.outcome = 'aborted';
    this.#ending = undefined;
    ending.onSettled?.(false);
    if (ending.commit && !isIdLost) this.#begin(ending.identity, false, true);
  }

  #adopt(producer: WireIdentity | undefined): ProducerIdentity {
    if (producer === undefined) throw new FlotillaError('UNKNOWN_SERVER_ERROR', 'the coordinator answered without a producer id');
    this.#identity = { producerId: Number(producer.producerId), epoch: producer.epoch };
    this.#goodUntilMs = this.#cluster.environment.monotonicMs() + IDLE_MS;
    return this.#identity;
  }

  #fence(cause: FlotillaError): FlotillaError {
    if (this.#settings.transactionalId === undefined) {
      // Nobody else knows a made-up id, so it was a delayed copy of this producer's own first call.
      this.#identity = undefined;
      return aborted('the producer had to take its transactional id again', cause);
    }
    const message = `another producer has taken the transactional id '${this.transactionalId}': close this one, or give each its own id`;
    this.#fenced ??= new FlotillaError('PRODUCER_FENCED', message, { cause });
    return this.#fenced;
  }
}
