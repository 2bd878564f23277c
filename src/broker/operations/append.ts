/** Appending record batches: what one connection has in flight, and where each batch goes. */

import { release, retain } from '../../base/counted-buffers.ts';
import { FlotillaError } from '../../base/errors.ts';
import type { TopicId } from '../../base/ids.ts';
import { partitionKey } from '../../coordinator/group/partition-key.ts';
import type { Caller } from '../access/caller.ts';
import { Throttle } from '../access/quotas/throttle.ts';
import { topicTarget } from '../access/rights/rights.ts';
import type { Enlist } from '../partition/held-batches.ts';
import type { Acks } from '../partition/partition.ts';
import type { ProduceResult } from '../partition/partition-state.ts';
import { timeoutOf } from './call.ts';
import type { BrokerContext } from './context.ts';
import { PlainBatches, type PlainRecord } from './plain-records.ts';

/** Batches of one connection that are not answered yet, or whose answer its client has not read. */
export const MAX_BATCHES_IN_FLIGHT = 65_536;

/** A client that goes on sending while it reads no answers is cut off here: answers that say "too much" take memory as well. */
export const MAX_BATCHES_HELD = 2 * MAX_BATCHES_IN_FLIGHT;

const NO_BYTES = new Uint8Array(0);

export interface AppendRequest {
  /** A topic without an id is meant by its name. */
  readonly topic: TopicId | { readonly name: string };
  readonly partition: number;
  /** A record batch, whose bytes pass into the partition's hands; or records, of which this broker makes one. */
  readonly records: Uint8Array | readonly PlainRecord[];
  readonly acks: Acks;
  /** The leader epoch that the producer knows; 0 or below: not checked. */
  readonly leaderEpoch: number;
  /** 0: request.timeout.ms. */
  readonly timeoutMs: number;
  /** Empty: it belongs to no transaction. */
  readonly transactionalId: string;
  /** Of a transactional batch. True: its partition is added to the transaction (KIP-890). Default false: the producer must have added it. */
  readonly addsPartition?: boolean;
}

/** What one connection appends. */
export class Appends {
  /** A Kafka connection names its client in each request, and may renew its login. */
  caller: Caller;
  /** Counts what is appended. The connection is to take no more batches while it holds. */
  readonly throttle: Throttle;
  readonly #context: BrokerContext;
  readonly #unread: () => number;
  readonly #plain: PlainBatches;
  #bytes = 0;
  #batches = 0;
  #closed = false;

  /** `unread`: answers that the client has yet to take. */
  constructor(context: BrokerContext, caller: Caller, unread: () => number, throttle = new Throttle(context)) {
    this.throttle = throttle;
    this.caller = caller;
    this.#context = context;
    this.#unread = unread;
    this.#plain = new PlainBatches(context);
  }

  /** The connection is gone: what still waits for its partition is not appended. */
  close(): void {
    this.#closed = true;
    this.throttle.close();
  }

  /** @throws THROTTLING_QUOTA_EXCEEDED when the client goes on sending, and reads no answers: it is to be cut off. */
  checkReads(): void {
    if (this.#batches + this.#unread() < MAX_BATCHES_HELD) return;
    throw new FlotillaError(
      'THROTTLING_QUOTA_EXCEEDED',
      `${MAX_BATCHES_HELD} batches wait for this client to read their results. Read them.`,
    );
  }

  /**
   * Appends a batch; resolves as its acks say. Up to the proposal all is done before this returns, so batches are appended in the order of the calls. Only one for a
   * partition that is about to be led here waits for that: telling the producer to try again would cost both more. A batch that begins a transaction
   * waits in its partition for the coordinator, and counts as in flight meanwhile.
   * Errors: TOPIC_AUTHORIZATION_FAILED, TRANSACTIONAL_ID_AUTHORIZATION_FAILED, those of Partition.produce, UNKNOWN_TOPIC_OR_PARTITION, UNKNOWN_TOPIC_ID, INVALID_REQUEST, THROTTLING_QUOTA_EXCEEDED; ABORTED after {@link close}.
   */
  append(request: AppendRequest): Promise<ProduceResult> {
    const bytes = request.records instanceof Uint8Array ? request.records : NO_BYTES;
    retain(bytes);
    this.#batches++;
    this.#bytes += bytes.length;
    this.#context.produceLoad.began(bytes.length);
    try {
      const { rights } = this.#context;
      if (request.transactionalId !== '') this.#checkTransactional(request);
      if (rights.isEnforced) rights.require(this.caller, 'produce', topicTarget(request.topic));
      this.#checkRoom();
      const topicId = this.#topicIdOf(request);
      const opening = this.#context.assignedReplicas.opening(topicId, request.partition);
      if (opening === undefined) return this.#propose(request, topicId, bytes);
      return opening.then(() => this.#opened(request, topicId, bytes));
    } catch (error) {
      return this.#refused(bytes, error);
    }
  }

  #opened(request: AppendRequest, topicId: TopicId, bytes: Uint8Array): Promise<ProduceResult> {
    if (!this.#closed) return this.#propose(request, topicId, bytes);
    // It sends the batch again, with the same sequence, wherever it finds the leader then.
    return this.#refused(bytes, new FlotillaError('ABORTED', 'The client went away before its batch could be appended.'));
  }

  #propose(request: AppendRequest, topicId: TopicId, bytes: Uint8Array): Promise<ProduceResult> {
    const { environment, requests, partitions, recordChecks } = this.#context;
    const { records, acks, leaderEpoch } = request;
    const sinceMs = environment.monotonicMs();
    let produced: Promise<ProduceResult>;
    try {
      const partition = partitions.find(topicId, request.partition);
      const deadlineMs = sinceMs + timeoutOf(this.#context, request);
      const batch = records instanceof Uint8Array ? records : this.#plain.build(records, partition.maxMessageBytes);
      this.throttle.take(this.caller, 'producer_byte_rate', batch.length);
      const enlist = request.transactionalId === '' ? undefined : this.#enlistOf(request, topicId);
      const options = { acks, leaderEpoch, deadlineMs, enlist };
      produced = recordChecks?.covers(partition) ? recordChecks.produce(partition, batch, options) : partition.produce(batch, options);
    } catch (error) {
      return this.#refused(bytes, error);
    }
    // Beside the answer, not before it: one promise more on its way would let it miss what leaves this broker in the same turn.
    produced.then(
      () => {
        this.#ended(bytes);
        if (acks === 'quorum') requests.commits.took(environment.monotonicMs() - sinceMs);
      },
      () => this.#ended(bytes),
    );
    return produced;
  }

  #refused(bytes: Uint8Array, error: unknown): Promise<never> {
    this.#ended(bytes);
    return Promise.reject(error);
  }

  #ended(bytes: Uint8Array): void {
    this.#batches--;
    this.#bytes -= bytes.length;
    this.#context.produceLoad.ended(bytes.length);
    release(bytes);
  }

  #checkRoom(): void {
    const { queuedMaxRequestBytes } = this.#context.config;
    const batches = this.#batches + this.#unread();
    if (this.#bytes <= queuedMaxRequestBytes && batches <= MAX_BATCHES_IN_FLIGHT) return;
    throw new FlotillaError(
      'THROTTLING_QUOTA_EXCEEDED',
      `This connection has ${this.#bytes} bytes in ${batches} batches in flight, more than ` +
        `queued.max.request.bytes=${queuedMaxRequestBytes} or ${MAX_BATCHES_IN_FLIGHT} batches. Wait for results before sending more.`,
    );
  }

  #checkTransactional({ transactionalId, records }: AppendRequest): void {
    this.#context.rights.require(this.caller, 'transact', transactionalId);
    if (records instanceof Uint8Array) return;
    throw new FlotillaError(
      'INVALID_REQUEST',
      'Plain records have no producer id, so they cannot be part of a transaction. Send a transactional record batch, or no transactional id.',
    );
  }

  #enlistOf({ transactionalId, partition, addsPartition: adds = false }: AppendRequest, topicId: TopicId): Enlist {
    return (producer, signal) =>
      this.#context.transactions.enlist({ ...producer, transactionalId, partition: partitionKey(topicId, partition), adds }, signal);
  }

  #topicIdOf({ topic }: AppendRequest): TopicId {
    return typeof topic === 'string' ? topic : this.#context.partitions.topicIdOf(topic.name);
  }
}
