/** Transaction operations for producers and operators. Only an id's coordinator answers for the id. Other brokers redirect to it. */
import { FlotillaError } from '../../../base/errors.ts';
import { OFFSETS_TOPIC, TRANSACTIONS_TOPIC } from '../../../base/internal-topics.ts';
import { slicesOf } from '../../../base/slices.ts';
import { comparePartitions, numberOf, type PartitionKey, partitionKey, topicOf } from '../../../coordinator/group/state/partition-key.ts';
import {
  notFound,
  type ObservedTransaction,
  type RequestOptions,
  type TransactionCoordinator,
} from '../../../coordinator/transaction/coordinator.ts';
import { type InitRequest, MAX_PARTITIONS } from '../../../coordinator/transaction/decisions.ts';
import type { TransactionalProducer } from '../../../coordinator/transaction/participant.ts';
import { isOpen, type Transaction, type TransactionState } from '../../../coordinator/transaction/transaction.ts';
import type { ProducerIdentity, TransactionOutcome } from '../../../record/marker.ts';
import { BROKER } from '../../../security/principal.ts';
import type { Action } from '../../access/authorization/actions.ts';
import type { Caller } from '../../access/caller.ts';
import { type Coverage, coordinatingPartition } from '../../coordinators/host.ts';
import type { CoordinatorTopic } from '../../coordinators/topic.ts';
import { imageOfTopic } from '../../coordinators/topic.ts';
import { checkTransactionalId, type TransactionCoordinators } from '../../coordinators/transactions/coordinators.ts';
import type { Orphans } from '../../coordinators/transactions/orphans.ts';
import { type Call, timeoutOf, withCallTimeout } from '../call.ts';
import type { BrokerContext } from '../context.ts';
import { checkGroupId } from '../groups/group-input.ts';
import type { FoundCoordinator } from '../groups/groups.ts';
import type { PartitionName } from '../outcomes.ts';
import type { ProducerIds } from '../produce/producer-ids.ts';
import { fencedIfMoved } from './moved-transactions.ts';

export type { TransactionalProducer, TransactionState };

/**
 * The broker's services that the transaction operations use. `topic` holds the coordinators' logs, and `orphans` aborts the open
 * transactions that no coordinator knows.
 */
export interface TransactionOperationsOptions {
  readonly context: BrokerContext;
  readonly coordinators: TransactionCoordinators;
  readonly topic: CoordinatorTopic;
  readonly offsetsTopic: CoordinatorTopic;
  readonly producerIds: ProducerIds;
  readonly orphans: Orphans;
}

/** How to end a transaction. */
export interface EndOptions {
  readonly outcome: TransactionOutcome;
  /** True to give the producer a new epoch in the response (KIP-890). */
  readonly raisesEpoch: boolean;
  /** True to delay the response, by up to about a second, until the commit or abort markers are written and readers can see the outcome. */
  readonly awaitsMarkers: boolean;
}

/** A transactional id with its newest transaction. Times in milliseconds. */
export interface DescribedTransaction extends TransactionalProducer {
  readonly state: TransactionState;
  readonly timeoutMs: number;
  /** When the transaction began, in milliseconds since the epoch. Undefined if the producer has not begun one. */
  readonly startedAtMs: number | undefined;
  /** How long the transaction has been open. Undefined if it is not open. */
  readonly ageMs: number | undefined;
  /** The partitions of an open transaction, sorted, without the topics that the caller may not describe. */
  readonly partitions: readonly (PartitionName & { readonly awaitsMarker: boolean })[];
}

/**
 * Where the next page of a broker's list of transactions begins: after the transactional id `after`, in this partition of
 * __transaction_state.
 */
export interface ListPosition {
  readonly partition: number;
  readonly after: string;
}

/** Which transactions to list. */
export interface ListOptions {
  /** Lists only open transactions. That is much faster, because there may be millions of idle ids. */
  readonly openOnly: boolean;
  /** Asks for one page, from the beginning or from a position. Has no effect with `openOnly`. */
  readonly page?: { readonly from: ListPosition | undefined } | undefined;
}

/** What a listing of transactions has covered, and where its next page begins. */
export interface ListEnd {
  /** The partitions of __transaction_state whose transactional ids have been listed to the end. */
  readonly coverage: Coverage;
  /** Set if another page follows. */
  readonly next?: ListPosition;
}

/** A page ends after about this many bytes. */
const PAGE_BYTES = 1 << 20;

/**
 * Every method can fail with REQUEST_TIMED_OUT or ABORTED. Methods for a single id can also fail with
 * TRANSACTIONAL_ID_AUTHORIZATION_FAILED, INVALID_REQUEST (the id is empty or too long), NOT_COORDINATOR (a NotLeaderError),
 * COORDINATOR_LOAD_IN_PROGRESS, CONCURRENT_TRANSACTIONS, and the errors in coordinator/transaction/decisions.ts.
 */
export class TransactionOperations {
  readonly #options: TransactionOperationsOptions;
  readonly #context: BrokerContext;

  constructor(options: TransactionOperationsOptions) {
    this.#options = options;
    this.#context = options.context;
  }

  /** Any broker can answer. The first call creates __transaction_state. @throws COORDINATOR_NOT_AVAILABLE. */
  async findCoordinator(transactionalId: string, { caller }: Call): Promise<FoundCoordinator> {
    this.#admit(caller, 'find-transaction-coordinator', transactionalId);
    await this.#options.topic.ready();
    return this.#options.coordinators.found(transactionalId, caller.listener);
  }

  /** Fences the former owner of the id, and resolves when its transaction has ended. @throws INVALID_TRANSACTION_TIMEOUT. */
  async initProducer(request: InitRequest, call: Call): Promise<ProducerIdentity> {
    const { transactionalId, timeoutMs, current } = request;
    this.#admit(call.caller, 'transact', transactionalId);
    const { maxTimeoutMs } = this.#context.config.transactions;
    if (!(timeoutMs >= 1 && timeoutMs <= maxTimeoutMs))
      throw new FlotillaError(
        'INVALID_TRANSACTION_TIMEOUT',
        `The transaction timeout is ${timeoutMs} ms. Set it between 1 and transaction.max.timeout.ms=${maxTimeoutMs}.`,
      );
    if (current !== undefined && !(Number.isSafeInteger(current.producerId) && current.producerId >= 0 && current.epoch >= 0))
      throw new FlotillaError(
        'INVALID_REQUEST',
        `There is no producer ${current.producerId} with epoch ${current.epoch}. Give both, or neither.`,
      );
    return this.#atCoordinator(transactionalId, call, (coordinator, callOptions) => coordinator.initProducer(request, callOptions));
  }

  /**
   * Adds all partitions or none. On success, resolves with undefined for each partition. Otherwise, resolves with an error for each:
   * TOPIC_AUTHORIZATION_FAILED, UNKNOWN_TOPIC_OR_PARTITION, INVALID_TOPIC_EXCEPTION or OPERATION_NOT_ATTEMPTED.
   */
  async addPartitions(
    producer: TransactionalProducer,
    partitions: readonly PartitionName[],
    call: Call,
  ): Promise<readonly (FlotillaError | undefined)[]> {
    this.#admit(call.caller, 'transact', producer.transactionalId);
    const checked = partitions.map((name) => this.#writable(name, call.caller));
    const keys = new Set(checked.filter((key) => typeof key === 'string'));
    if (checked.some((key) => typeof key !== 'string')) {
      const skipped = new FlotillaError('OPERATION_NOT_ATTEMPTED', 'Another partition of the request was refused.');
      return checked.map((key) => (typeof key === 'string' ? skipped : key));
    }
    await this.#add(producer, [...keys].slice(0, MAX_PARTITIONS + 1), call);
    return checked.map(() => undefined);
  }

  /** Lets the transaction commit offsets of the group. @throws GROUP_AUTHORIZATION_FAILED, INVALID_GROUP_ID, COORDINATOR_NOT_AVAILABLE. */
  async addGroup(producer: TransactionalProducer, groupId: string, call: Call): Promise<void> {
    this.#admit(call.caller, 'transact', producer.transactionalId);
    this.#context.authorizer.require(call.caller, 'commit-offsets', groupId);
    checkGroupId(groupId);
    const { topicId, partitions } = await this.#options.offsetsTopic.ready();
    await this.#add(producer, [partitionKey(topicId, coordinatingPartition(groupId, partitions.length))], call);
  }

  /**
   * Commits or aborts the producer's transaction. Once the outcome is durable, it resolves with the producer id and epoch for the next
   * transaction.
   */
  async end(producer: TransactionalProducer, { outcome, raisesEpoch, awaitsMarkers }: EndOptions, call: Call): Promise<ProducerIdentity> {
    const { transactionalId } = producer;
    this.#admit(call.caller, 'transact', transactionalId);
    return this.#atCoordinator(transactionalId, call, async (coordinator, callOptions) => {
      const next = await coordinator.end({ ...producer, outcome, raisesEpoch }, callOptions).catch((error: unknown) => {
        throw fencedIfMoved(error, transactionalId, this.#context.metadata.image);
      });
      if (awaitsMarkers) await coordinator.untilVisible(transactionalId);
      return next;
    });
  }

  /**
   * Passes the ids that this broker coordinates and the caller may describe to `take`, in slices.
   * @throws COORDINATOR_LOAD_IN_PROGRESS (some would be missing).
   */
  async list(call: Call, { openOnly, page }: ListOptions, take: (slice: readonly DescribedTransaction[]) => void): Promise<ListEnd> {
    const { authorizer, environment } = this.#context;
    const { answers: responses, coverage } = await withCallTimeout(this.#context, call, 'listing transactions', () =>
      this.#options.coordinators.readLed((coordinator, partition) => coordinator.read((image) => ({ coordinator, partition, image }))),
    );
    const from = openOnly ? undefined : page?.from;
    const partitions: number[] = [];
    let bytesLeft = page === undefined || openOnly ? Number.POSITIVE_INFINITY : PAGE_BYTES;
    for (const { coordinator, partition, image } of responses.filter((each) => each.partition >= (from?.partition ?? 0))) {
      const all = openOnly ? image.open.values() : image.values(partition === from?.partition ? from.after : undefined);
      for await (const slice of slicesOf(all, environment)) {
        if (call.signal?.aborted) throw new FlotillaError('ABORTED', 'The caller stopped waiting for the list of transactions.');
        const listed: DescribedTransaction[] = [];
        for (const stored of slice) {
          if (bytesLeft <= 0 || !authorizer.allows(call.caller, 'describe-transaction', stored.transactionalId)) continue;
          const observed = coordinator.observe(stored);
          if (!openOnly || isOpen(observed.transaction)) listed.push(this.#described(observed, call.caller));
          bytesLeft -= listedBytes(stored);
        }
        take(listed);
        const last = bytesLeft <= 0 ? listed.at(-1) : undefined;
        if (last !== undefined) return { coverage: { ...coverage, partitions }, next: { partition, after: last.transactionalId } };
      }
      partitions.push(partition);
    }
    return { coverage: { ...coverage, partitions } };
  }

  /** Describes an id and its newest transaction. @throws TRANSACTIONAL_ID_NOT_FOUND. */
  async describe(transactionalId: string, call: Call): Promise<DescribedTransaction> {
    this.#admit(call.caller, 'describe-transaction', transactionalId);
    await this.#requireTopic(transactionalId, call);
    return this.#atCoordinator(transactionalId, call, async (coordinator) => {
      const stored = await coordinator.read((image) => image.get(transactionalId));
      if (stored === undefined) throw notFound(transactionalId);
      return this.#described(coordinator.observe(stored), call.caller);
    });
  }

  /**
   * Aborts the id's transaction as a timeout would. Resolves with true if one was ongoing.
   * @throws TRANSACTIONAL_ID_NOT_FOUND, INVALID_TXN_STATE.
   */
  async abort(transactionalId: string, call: Call): Promise<boolean> {
    this.#admit(call.caller, 'abort-transaction', transactionalId);
    await this.#requireTopic(transactionalId, call);
    return this.#atCoordinator(transactionalId, call, async (coordinator, callOptions) => {
      const wasOngoing = await coordinator.abort(transactionalId, callOptions);
      await coordinator.untilVisible(transactionalId);
      return wasOngoing;
    });
  }

  /** Aborts the whole transaction that a producer has open in a partition that this broker leads. @throws The errors of Orphans.abortAt. */
  async abortByPartition({ topic, partition, producerId, epoch }: PartitionName & ProducerIdentity, call: Call): Promise<void> {
    const { authorizer, partitions } = this.#context;
    authorizer.require(call.caller, 'abort-by-partition');
    const topicId = partitions.topicIdOf(topic);
    partitions.find(topicId, partition).checkReader(0, true);
    await withCallTimeout(this.#context, call, 'aborting a transaction', ({ signal }) =>
      this.#options.orphans.abortAt(partitionKey(topicId, partition), producerId, epoch, signal),
    );
  }

  /**
   * Throws TRANSACTIONAL_ID_NOT_FOUND if __transaction_state does not exist. NOT_COORDINATOR would make the caller look up the coordinator,
   * which creates the topic.
   */
  async #requireTopic(transactionalId: string, call: Call): Promise<void> {
    if (this.#context.metadata.image.topicIds.has(TRANSACTIONS_TOPIC)) return;
    const isMissing = await withCallTimeout(this.#context, call, `looking for ${TRANSACTIONS_TOPIC}`, ({ signal }) =>
      this.#options.topic.isMissing(signal),
    );
    if (isMissing) throw notFound(transactionalId);
  }

  #admit(caller: Caller, action: Action, transactionalId: string): void {
    this.#context.authorizer.require(caller, action, transactionalId);
    checkTransactionalId(transactionalId);
  }

  #writable({ topic, partition }: PartitionName, caller: Caller): PartitionKey | FlotillaError {
    const refusal = this.#context.authorizer.refusal(caller, 'produce', topic);
    if (refusal !== undefined) return refusal;
    if (topic === OFFSETS_TOPIC || topic === TRANSACTIONS_TOPIC)
      return new FlotillaError('INVALID_TOPIC_EXCEPTION', `${topic} is an internal topic, and clients cannot produce to it.`);
    const known = imageOfTopic(this.#context.metadata.image, topic);
    if (known?.partitions[partition] !== undefined) return partitionKey(known.topicId, partition);
    return new FlotillaError('UNKNOWN_TOPIC_OR_PARTITION', `This broker does not know partition ${partition} of topic ${topic}.`);
  }

  async #add(producer: TransactionalProducer, partitions: readonly PartitionKey[], call: Call): Promise<void> {
    const request = { ...producer, partitions, adds: true, metadataIndex: this.#context.metadata.image.index };
    await this.#atCoordinator(producer.transactionalId, call, (coordinator, callOptions) =>
      coordinator.addPartitions(request, callOptions),
    );
  }

  #described({ transaction, ageMs, awaited }: ObservedTransaction, caller: Caller): DescribedTransaction {
    const { transactionalId, producerId, epoch, state, timeoutMs, startedAtMs } = transaction;
    const { metadata, authorizer } = this.#context;
    const partitions = [...transaction.partitions.keys()].sort(comparePartitions).flatMap((key) => {
      const topic = metadata.image.topics.get(topicOf(key))?.name;
      if (topic === undefined || !authorizer.allows(caller, 'describe-topic', topic)) return [];
      return { topic, partition: numberOf(key), awaitsMarker: awaited?.has(key) === true };
    });
    return { transactionalId, producerId, epoch, state, timeoutMs, startedAtMs: startedAtMs || undefined, ageMs, partitions };
  }

  async #atCoordinator<T>(
    id: string,
    call: Call,
    work: (coordinator: TransactionCoordinator, callOptions: RequestOptions) => Promise<T>,
  ): Promise<T> {
    const { coordinators, producerIds } = this.#options;
    const callOptions = {
      // Give the coordinator half of the call's timeout, so that the client still learns why it must retry.
      deadlineMs: this.#context.environment.monotonicMs() + timeoutOf(this.#context, call) / 2,
      // Allocate the id with the broker's own rights, because the producer needs only the right on the transactional id.
      newProducerId: () => producerIds.next({ ...call, caller: { ...call.caller, principal: BROKER } }),
    };
    try {
      return await withCallTimeout(this.#context, call, 'a request to the transaction coordinator', ({ signal }) =>
        work(coordinators.of(id), { ...callOptions, signal }),
      );
    } catch (error) {
      throw coordinators.redirected(id, error);
    }
  }
}

/** An estimate of the id's size in a response. */
function listedBytes({ transactionalId, partitions }: Transaction): number {
  return 60 + transactionalId.length + 40 * partitions.size;
}
