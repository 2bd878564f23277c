/**
 * Aborts orphans: transactions that are open in a log but that no coordinator knows. They arise only when a recovery without a majority
 * loses the end of a log. Nothing else would end them, so the leader of that log asks all coordinators and aborts them itself.
 */
import { abortError } from '../../../base/abort.ts';
import type { Environment, Logger } from '../../../base/environment.ts';
import { FlotillaError } from '../../../base/errors.ts';
import { TRANSACTIONS_TOPIC } from '../../../base/internal-topics.ts';
import { pause } from '../../../base/pause.ts';
import { PeriodicTask } from '../../../base/periodic-task.ts';
import { numberOf, type PartitionKey, topicOf } from '../../../coordinator/group/state/partition-key.ts';
import type { OpenTransaction, Participant } from '../../../coordinator/transaction/participant.ts';
import type { MetadataView } from '../../../metadata/image.ts';
import { type LocalPeer, PEER_CALL_MS } from './peer.ts';
import type { TransactionRouter } from './router.ts';

/** The interval between checks, and the age at which an open transaction is first checked. */
export const ORPHAN_CHECK_MS = 3_000;
const MAX_WRITERS_PER_REQUEST = 1_000;
/** How often an operator's abort checks whether the coordinator's marker has arrived. */
const MARKER_POLL_MS = 10;

/** What is needed to find and abort orphans: transactions that are open in a log but that no coordinator knows. */
export interface OrphansOptions {
  readonly metadata: MetadataView;
  readonly environment: Environment;
  readonly log: Logger;
  readonly local: LocalPeer;
  readonly router: TransactionRouter;
}

/** An open transaction in a log that this broker leads. It is an orphan if no coordinator knows it. */
interface SuspectedOrphan {
  readonly partition: PartitionKey;
  readonly participant: Participant;
  readonly transaction: OpenTransaction;
}

export class Orphans {
  /** The number of orphans (open transactions that no coordinator knows) that this process has aborted. */
  aborted = 0;
  readonly #options: OrphansOptions;
  readonly #task: PeriodicTask;
  #unsubscribe: (() => void) | undefined;

  constructor(options: OrphansOptions) {
    this.#options = options;
    this.#task = new PeriodicTask(
      options.environment,
      () => ORPHAN_CHECK_MS,
      () => this.#check(),
    );
  }

  /** Starts the periodic checks once __transaction_state exists. */
  start(): void {
    const { metadata } = this.#options;
    let hasBegun = false;
    const begin = () => {
      if (hasBegun || !metadata.image.topicIds.has(TRANSACTIONS_TOPIC)) return;
      hasBegun = true;
      this.#task.start();
    };
    this.#unsubscribe = metadata.subscribe(begin);
    begin();
  }

  stop(): Promise<void> {
    this.#unsubscribe?.();
    return this.#task.stop();
  }

  /**
   * Aborts a producer's open transaction in a partition, at an operator's request. If a coordinator knows the transaction, it is aborted in
   * all of its partitions. Resolves once the marker has committed in this partition, as in Kafka, so that readers are no longer blocked.
   * @throws NOT_LEADER_OR_FOLLOWER, NOT_COORDINATOR, INVALID_PRODUCER_EPOCH, INVALID_TXN_STATE, COORDINATOR_NOT_AVAILABLE,
   * REQUEST_TIMED_OUT, and the signal's error.
   */
  async abortAt(partition: PartitionKey, producerId: number, epoch: number, signal: AbortSignal): Promise<void> {
    const { environment, local } = this.#options;
    const participant = local.participant(partition);
    const transaction = participant.openTransactions().find((open) => open.producerId === producerId);
    if (transaction !== undefined) await this.#abortOpen({ partition, participant, transaction }, epoch, signal);
    // A transaction is no longer listed once its marker is appended, which may have been for an earlier request.
    await participant.untilCommitted(environment.monotonicMs() + PEER_CALL_MS);
  }

  /** Aborts an open transaction, through its coordinator if it has one, and resolves once its marker is in the participant's log. */
  async #abortOpen(suspect: SuspectedOrphan, epoch: number, signal: AbortSignal): Promise<void> {
    const { environment, router } = this.#options;
    const { partition, participant, transaction } = suspect;
    const { producerId, firstOffset } = transaction;
    if (transaction.epoch !== epoch)
      throw new FlotillaError(
        'INVALID_PRODUCER_EPOCH',
        `The transaction of producer ${producerId} has epoch ${transaction.epoch}, not ${epoch}.`,
      );
    const [holder] = await router.findHolders([{ producerId, partition }], signal);
    if (holder === undefined) return this.#abort(suspect);
    await router.abort(holder, epoch, signal);
    const isOpen = () => participant.openTransactions().some((open) => open.producerId === producerId && open.firstOffset === firstOffset);
    while (isOpen()) await pause(environment, MARKER_POLL_MS, signal, abortError);
  }

  async #check(): Promise<void> {
    const suspects: SuspectedOrphan[] = [];
    for (const [partition, participant] of this.#options.local.busyParticipants())
      for (const transaction of participant.openTransactions())
        if (transaction.ageMs >= ORPHAN_CHECK_MS) suspects.push({ partition, participant, transaction });
    try {
      for (let at = 0; at < suspects.length; at += MAX_WRITERS_PER_REQUEST)
        await this.#abortUnknown(suspects.slice(at, at + MAX_WRITERS_PER_REQUEST));
    } catch (error) {
      if (!(error instanceof FlotillaError)) throw error;
      this.#options.log.debug('transactions.not-checked', { reason: error.message });
    }
  }

  /**
   * Asks all coordinators about these open transactions, and aborts those that none of them knows. A coordinator forgets a transaction only
   * after its marker has committed in the partition. So a transaction that is unknown, and still open after the answer, would never end.
   */
  async #abortUnknown(suspects: readonly SuspectedOrphan[]): Promise<void> {
    const writers = suspects.map(({ partition, transaction }) => ({ partition, producerId: transaction.producerId }));
    const holders = await this.#options.router.findHolders(writers, this.#task.signal);
    await Promise.all(suspects.filter((_, at) => holders[at] === undefined).map((orphan) => this.#abort(orphan)));
  }

  async #abort({ partition, participant, transaction }: SuspectedOrphan): Promise<void> {
    const { environment, metadata, log } = this.#options;
    if (!(await participant.abortOrphan(transaction, environment.monotonicMs() + PEER_CALL_MS))) return;
    this.aborted++;
    const { producerId, epoch, firstOffset } = transaction;
    const topic = metadata.image.topics.get(topicOf(partition))?.name;
    log.warn('transaction.orphan-aborted', { topic, partition: numberOf(partition), producerId, epoch, firstOffset });
  }
}
