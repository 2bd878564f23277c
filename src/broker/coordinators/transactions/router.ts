/**
 * Routes each call between a transaction coordinator and a partition in the transaction to the leading broker, and retries it while leaders
 * change.
 */

import { InvariantError } from '../../../base/assert.ts';
import { exponentialMs } from '../../../base/backoff.ts';
import type { Environment, Logger } from '../../../base/environment.ts';
import { FlotillaError, messageOf, sentenceOf } from '../../../base/errors.ts';
import { TRANSACTIONS_TOPIC } from '../../../base/internal-topics.ts';
import { pause } from '../../../base/pause.ts';
import { numberOf, type PartitionKey, partitionKey, topicOf } from '../../../coordinator/group/state/partition-key.ts';
import type { AddOrVerifyPartition } from '../../../coordinator/transaction/participant.ts';
import type { MetadataView, TopicImage } from '../../../metadata/image.ts';
import type { Marker } from '../../../record/marker.ts';
import type { Partitions } from '../../partition/partitions.ts';
import { coordinatingPartition } from '../host.ts';
import { imageOfTopic } from '../topic.ts';
import { checkTransactionalId } from './coordinators.ts';
import { LeaderSearch } from './leader-search.ts';
import type { TransactionPeer, Writer } from './peer.ts';
import type { Routes } from './routes.ts';

/**
 * How long a partition's leader keeps trying to reach the transaction coordinator, in milliseconds. After that, the producer gets an error
 * and retries.
 */
const FIND_COORDINATOR_MS = 5_000;
const FIRST_RETRY_MS = 5;
/** The longest pause between retries. It is short, because read_committed readers wait for the markers that are retried here. */
const MAX_RETRY_MS = 200;
/** A warning is logged if a transaction's commit or abort marker is still not written after this many tries. */
const TRIES_BEFORE_WARNING = 50;

/** What is needed to send a transaction call to the broker that leads a partition. `routes` sends it directly or through a third broker. */
export interface TransactionRouterOptions {
  readonly metadata: MetadataView;
  readonly environment: Environment;
  readonly log: Logger;
  readonly partitions: Partitions;
  readonly routes: Pick<Routes, 'call'>;
}

export class TransactionRouter {
  readonly #options: TransactionRouterOptions;
  readonly #search: LeaderSearch;
  readonly #stopping = new AbortController();

  constructor(options: TransactionRouterOptions) {
    this.#options = options;
    this.#search = new LeaderSearch(options.environment);
  }

  async stop(): Promise<void> {
    this.#stopping.abort();
  }

  /**
   * Asks the coordinator whether the partition is in the producer's transaction, and resolves with its serial.
   * @throws PRODUCER_FENCED, TRANSACTION_ABORTED, INVALID_PRODUCER_ID_MAPPING, INVALID_TXN_STATE, INVALID_REQUEST; and
   *   COORDINATOR_NOT_AVAILABLE, which is retriable.
   */
  async enlist(enlistment: AddOrVerifyPartition, signal?: AbortSignal): Promise<number> {
    const { transactionalId, producerId } = enlistment;
    // Validate the call before sending it. One that cannot be encoded would fail the stream that all transactions share.
    checkTransactionalId(transactionalId);
    if (!Number.isSafeInteger(producerId))
      throw new FlotillaError('INVALID_PRODUCER_ID_MAPPING', `No producer has the id ${producerId}. Initialize the producer again.`);
    const { index } = this.#options.metadata.image;
    const choose = (partitions: number) => coordinatingPartition(transactionalId, partitions);
    return this.#atCoordinator(choose, signal, (peer) => peer.enlist(enlistment, index));
  }

  /**
   * For each producer and partition, returns the transactional id whose open transaction includes them, or undefined if no coordinator has
   * one.
   * @throws COORDINATOR_NOT_AVAILABLE.
   */
  async findHolders(writers: readonly Writer[], signal?: AbortSignal): Promise<readonly (string | undefined)[]> {
    const { partitions } = this.#topic();
    const send = (coordinator: number) =>
      this.#atCoordinator(
        () => coordinator,
        signal,
        (peer) => peer.findHolders(coordinator, writers),
      );
    const responses = await Promise.all(partitions.map(({ partition }) => send(partition)));
    return writers.map((_, at) => responses.find((ids) => ids[at] !== '')?.[at]);
  }

  /**
   * Asks the id's coordinator to abort its transaction. @throws INVALID_TXN_STATE, TRANSACTIONAL_ID_NOT_FOUND, COORDINATOR_NOT_AVAILABLE.
   */
  abort(transactionalId: string, epoch: number, signal?: AbortSignal): Promise<void> {
    const choose = (partitions: number) => coordinatingPartition(transactionalId, partitions);
    return this.#atCoordinator(choose, signal, (peer) => peer.abort(transactionalId, epoch));
  }

  /**
   * Writes a transaction's commit or abort marker to a partition. It retries until the marker has committed, the topic is deleted, or the
   * signal fires. It never gives up on an error, because that would leave the transaction half done.
   */
  async writeMarker(partition: PartitionKey, marker: Marker, metadataIndex: number, signal: AbortSignal): Promise<void> {
    const { metadata, log } = this.#options;
    for (let tries = 0; !signal.aborted; tries++) {
      const topic = metadata.image.topics.get(topicOf(partition));
      // A missing topic counts as deleted only if the metadata has reached `metadataIndex`. Older metadata may not include it yet.
      if (topic === undefined && metadata.image.index >= metadataIndex) return this.#search.forget(partition);
      try {
        return await this.#atLeader(topic, numberOf(partition), (peer) => peer.writeMarker(partition, marker));
      } catch (error) {
        if (error instanceof InvariantError) throw error;
        if (tries === TRIES_BEFORE_WARNING)
          log.warn('transaction.marker-delayed', { topic: topic?.name, partition: numberOf(partition), reason: messageOf(error) });
      }
      await this.#pause(tries, signal);
    }
  }

  async #atCoordinator<T>(
    choose: (partitions: number) => number,
    signal: AbortSignal | undefined,
    send: (peer: TransactionPeer) => Promise<T>,
  ): Promise<T> {
    const { environment } = this.#options;
    const deadlineMs = environment.monotonicMs() + FIND_COORDINATOR_MS;
    for (let tries = 0; ; tries++) {
      try {
        const topic = this.#topic();
        return await this.#atLeader(topic, choose(topic.partitions.length), send);
      } catch (error) {
        if (!(error instanceof FlotillaError) || !error.retriable) throw error;
        if (environment.monotonicMs() >= deadlineMs || signal?.aborted || this.#stopping.signal.aborted)
          throw new FlotillaError(
            'COORDINATOR_NOT_AVAILABLE',
            `The transaction's coordinator did not answer. Try again. Last error: ${sentenceOf(error)}`,
          );
      }
      await this.#pause(tries, this.#stopping.signal);
    }
  }

  #topic(): TopicImage {
    const topic = imageOfTopic(this.#options.metadata.image, TRANSACTIONS_TOPIC);
    if (topic !== undefined) return topic;
    throw new FlotillaError('COORDINATOR_NOT_AVAILABLE', `This broker does not know ${TRANSACTIONS_TOPIC} yet.`);
  }

  /** Sends the call once to the partition's leader, as far as this broker knows it. */
  #atLeader<T>(topic: TopicImage | undefined, partition: number, send: (peer: TransactionPeer) => Promise<T>): Promise<T> {
    const { partitions, routes } = this.#options;
    const image = topic?.partitions[partition];
    if (topic === undefined || image === undefined)
      throw new FlotillaError('LEADER_NOT_AVAILABLE', 'This broker does not know the partition yet.');
    const { leader } = partitions.newerLeader(topic.topicId, image) ?? image;
    const known = { key: partitionKey(topic.topicId, partition), leader, replicas: image.replicas.map(({ brokerId }) => brokerId) };
    return this.#search.call(known, (broker) => routes.call(broker, send));
  }

  #pause(tries: number, signal: AbortSignal): Promise<void> {
    return pause(this.#options.environment, exponentialMs(tries, FIRST_RETRY_MS, MAX_RETRY_MS), signal);
  }
}
