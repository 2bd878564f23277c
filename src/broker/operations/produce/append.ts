/** Appends record batches: tracks what a connection has in flight, and routes each batch to its partition. */

import { release, retain } from '../../../base/counted-buffers.ts';
import { FlotillaError } from '../../../base/errors.ts';
import type { TopicId } from '../../../base/ids.ts';
import { partitionKey } from '../../../coordinator/group/state/partition-key.ts';
import { mayBeSharedProducerId } from '../../../metadata/producer-ids.ts';
import { topicTarget } from '../../access/authorization/broker-authorizer.ts';
import type { Caller } from '../../access/caller.ts';
import { Throttle } from '../../access/quotas/throttle.ts';
import type { Acks, Partition } from '../../partition/partition.ts';
import type { ProduceResult } from '../../partition/partition-state.ts';
import type { Enlist } from '../../partition/pending-batches.ts';
import { timeoutOf } from '../call.ts';
import type { BrokerContext } from '../context.ts';
import { guardProduce } from '../topics/topic-guard.ts';
import type { AdmissionQueue, AdmittedBatch, BatchOutcome, BatchSource } from './admission.ts';
import { PlainBatches, type PlainRecord } from './plain-records.ts';

/** Limit per connection on batches that have no response yet, or whose response the client has not read. */
export const MAX_BATCHES_IN_FLIGHT = 65_536;

/** A client that keeps sending without reading responses is disconnected at this limit, because rejections take memory too. */
export const MAX_BATCHES_HELD = 2 * MAX_BATCHES_IN_FLIGHT;

/**
 * The estimated overhead in bytes of a record that is sent on its own instead of in a batch. It is added to the size of its key and value.
 */
const PLAIN_RECORD_BYTES = 64;

const NO_BYTES = new Uint8Array(0);

export interface AppendRequest {
  /** The topic's id or name. */
  readonly topic: TopicId | { readonly name: string };
  readonly partition: number;
  /** A record batch, whose bytes then belong to the partition, or plain records, from which this broker builds a batch. */
  readonly records: Uint8Array | readonly PlainRecord[];
  readonly acks: Acks;
  /** The leader epoch that the producer knows. Not checked if 0 or less. */
  readonly leaderEpoch: number;
  /** 0 means request.timeout.ms. */
  readonly timeoutMs: number;
  /** Empty if the batch is not part of a transaction. */
  readonly transactionalId: string;
  /**
   * If true, a transactional batch adds its partition to the transaction (KIP-890). Default: false, which means that the producer must have
   * added it already.
   */
  readonly addsPartition?: boolean;
  /** If true, a producer that the partition does not know may start at a sequence number other than 0. Default: false. */
  readonly mayContinue?: boolean;
}

/** How the produce requests of one connection are slowed down: by its unread responses, its quotas, and admission control's callbacks. */
export interface AppendsOptions extends Partial<BatchSource> {
  /** Returns the number of responses that the client has not read yet. */
  readonly unread?: () => number;
  readonly throttle?: Throttle;
}

/** The appends of one connection. */
export class Appends {
  /**
   * The connection's current caller. It can change, because a Kafka connection names its client in each request and may renew its login.
   */
  caller: Caller;
  /** Counts appended bytes. The connection must not accept more batches while it is throttled. */
  readonly throttle: Throttle;
  readonly #context: BrokerContext;
  readonly #unread: () => number;
  readonly #plain: PlainBatches;
  readonly #queue: AdmissionQueue;
  readonly #mayBeSharedId = (producerId: number) => mayBeSharedProducerId(this.#context.metadata.image, producerId);
  #bytes = 0;
  #batches = 0;
  /**
   * The error for batches that still wait after {@link close}. The client will resend them, with the same sequence, to the current leader.
   */
  #aborted: FlotillaError | undefined;

  constructor(context: BrokerContext, caller: Caller, options: AppendsOptions = {}) {
    const { unread = () => 0, released = () => {}, hasBacklog = () => false, throttle = new Throttle(context) } = options;
    this.throttle = throttle;
    this.caller = caller;
    this.#context = context;
    this.#unread = unread;
    this.#plain = new PlainBatches(context);
    this.#queue = context.admission.open({ released, hasBacklog });
  }

  /** True while batches wait for the broker's admission. The connection must not be read meanwhile. */
  get isHeld(): boolean {
    return this.#queue.isHeld();
  }

  /** The number of batches that are in flight or wait for admission. */
  get pending(): number {
    return this.#batches + this.#queue.length();
  }

  /** Call this when the connection closes. Batches that are still waiting for admission or their partition are not appended. */
  close(): void {
    this.#aborted ??= new FlotillaError('ABORTED', 'The client disconnected before its batch could be appended.');
    this.#queue.close();
    this.throttle.close();
  }

  /** @throws THROTTLING_QUOTA_EXCEEDED if the client keeps sending without reading responses. The caller must disconnect it. */
  checkReads(): void {
    if (this.pending + this.#unread() < MAX_BATCHES_HELD) return;
    throw new FlotillaError(
      'THROTTLING_QUOTA_EXCEEDED',
      `This client has not read the results of ${MAX_BATCHES_HELD} batches. Read them before sending more.`,
    );
  }

  /**
   * Appends a batch, and resolves when its acks are satisfied. The batches of a partition are appended in call order, most of them before
   * this method returns. A batch waits if this broker is about to lead the partition, because a retry would cost both sides more. It also
   * waits while it is inspected, and for the coordinator if it begins a transaction. It counts as in flight meanwhile.
   * Before all that, it may wait for admission, which does not count against its timeout.
   * @throws TOPIC_AUTHORIZATION_FAILED, TRANSACTIONAL_ID_AUTHORIZATION_FAILED, and the errors of guardProduce and Partition.produce,
   *   UNKNOWN_TOPIC_OR_PARTITION, UNKNOWN_TOPIC_ID, INVALID_REQUEST, THROTTLING_QUOTA_EXCEEDED, and ABORTED after {@link close}.
   */
  append(request: AppendRequest): Promise<ProduceResult> {
    const bytes = request.records instanceof Uint8Array ? request.records : NO_BYTES;
    const size = sizeOf(request);
    retain(bytes);
    const atOnce = this.#queue.tryStart(size);
    if (atOnce !== undefined) return this.#start(request, bytes, atOnce);
    return new Promise((resolve, reject) => {
      this.#queue.hold(size, (admitted) => {
        if (admitted !== undefined) return resolve(this.throttle.timed(this.caller, 0, () => this.#start(request, bytes, admitted)));
        release(bytes);
        reject(this.#aborted);
      });
    });
  }

  #start(request: AppendRequest, bytes: Uint8Array, admitted: AdmittedBatch): Promise<ProduceResult> {
    this.#batches++;
    this.#bytes += bytes.length;
    this.#context.produceLoad.began(bytes.length);
    try {
      const { authorizer } = this.#context;
      if (request.transactionalId !== '') this.#checkTransactional(request);
      if (authorizer.isEnforced) authorizer.require(this.caller, 'produce', topicTarget(request.topic));
      this.#checkQueueLimit();
      const topicId = this.#topicIdOf(request);
      const opening = this.#context.assignedReplicas.opening(topicId, request.partition);
      if (opening === undefined) return this.#propose(request, topicId, bytes, admitted);
      return opening.then(() => this.#opened(request, topicId, bytes, admitted));
    } catch (error) {
      return this.#refused(bytes, admitted, error);
    }
  }

  #opened(request: AppendRequest, topicId: TopicId, bytes: Uint8Array, admitted: AdmittedBatch): Promise<ProduceResult> {
    return this.#aborted === undefined ? this.#propose(request, topicId, bytes, admitted) : this.#refused(bytes, admitted, this.#aborted);
  }

  #propose(request: AppendRequest, topicId: TopicId, bytes: Uint8Array, admitted: AdmittedBatch): Promise<ProduceResult> {
    const { environment, requests, partitions, validator } = this.#context;
    const { records, acks, leaderEpoch, mayContinue } = request;
    const sinceMs = environment.monotonicMs();
    const deadlineMs = sinceMs + timeoutOf(this.#context, request);
    let partition: Partition;
    let endOffset: number;
    let produced: Promise<ProduceResult>;
    try {
      partition = partitions.find(topicId, request.partition);
      guardProduce(this.#context, partition);
      endOffset = partition.logEndOffset;
      const batch = records instanceof Uint8Array ? records : this.#plain.build(records, partition.maxMessageBytes);
      this.throttle.take(this.caller, 'producer_byte_rate', batch.length);
      const enlist = request.transactionalId === '' ? undefined : this.#enlistOf(request, topicId);
      const idClock = this.#context.steadyClock;
      const mayBeSharedId = this.#mayBeSharedId;
      produced = validator.produce(partition, batch, { acks, leaderEpoch, deadlineMs, enlist, mayContinue, mayBeSharedId, idClock });
    } catch (error) {
      return this.#refused(bytes, admitted, error);
    }
    // Attach the bookkeeping as a side branch, and return the original promise. One more promise in the chain would delay the response, so
    // that it misses the network writes of this turn of the event loop.
    produced.then(
      ({ baseOffset }) => {
        const isDuplicate = baseOffset >= 0 && baseOffset < endOffset;
        if (isDuplicate) return this.#ended(bytes, admitted, 'duplicate');
        if (acks === 'none') return this.#endedEarly(bytes, admitted, partition, deadlineMs);
        this.#ended(bytes, admitted, outcomeOfCommit(partition));
        requests.commits.record(environment.monotonicMs() - sinceMs);
      },
      () => this.#ended(bytes, admitted, 'failed'),
    );
    return produced;
  }

  #refused(bytes: Uint8Array, admitted: AdmittedBatch, error: unknown): Promise<never> {
    this.#ended(bytes, admitted, 'failed');
    return Promise.reject(error);
  }

  #ended(bytes: Uint8Array, admitted: AdmittedBatch, outcome: BatchOutcome): void {
    this.#answered(bytes);
    this.#queue.ended(admitted, outcome);
  }

  /**
   * Finishes a batch that was answered before it committed (with acks `none`). It still counts as in flight until the commit.
   * Otherwise its producer could send faster than the batches are replicated.
   */
  #endedEarly(bytes: Uint8Array, admitted: AdmittedBatch, partition: Partition, deadlineMs: number): void {
    this.#answered(bytes);
    const { state, replica } = partition;
    const committed = () => this.#queue.ended(admitted, outcomeOfCommit(partition));
    const failed = () => this.#queue.ended(admitted, 'failed');
    if (replica.leadership.role === 'leader') state.untilApplied(replica.lastIndex, deadlineMs).then(committed, failed);
    else failed();
  }

  #answered(bytes: Uint8Array): void {
    this.#batches--;
    this.#bytes -= bytes.length;
    this.#context.produceLoad.ended(bytes.length);
    release(bytes);
  }

  #checkQueueLimit(): void {
    const { queuedMaxRequestBytes } = this.#context.config;
    const batches = this.#batches + this.#unread();
    // Always let a lone batch through, or one that exceeds the limit would be resent for ever. The partition decides whether it is too
    // large.
    if ((this.#bytes <= queuedMaxRequestBytes || this.#batches === 1) && batches <= MAX_BATCHES_IN_FLIGHT) return;
    throw new FlotillaError(
      'THROTTLING_QUOTA_EXCEEDED',
      `This connection has ${this.#bytes} bytes in ${batches} batches in flight, more than ` +
        `queued.max.request.bytes=${queuedMaxRequestBytes} or ${MAX_BATCHES_IN_FLIGHT} batches. Wait for results before sending more.`,
    );
  }

  #checkTransactional({ transactionalId, records }: AppendRequest): void {
    this.#context.authorizer.require(this.caller, 'transact', transactionalId);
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

/** Tells admission control whether the partition's commits involve other brokers, or only its single replica. */
function outcomeOfCommit({ replica }: Partition): BatchOutcome {
  return replica.configuration.voters.length > 1 ? 'replicated' : 'local';
}

/** The bytes that a batch counts for admission and memory. */
export function sizeOf({ records }: Pick<AppendRequest, 'records'>): number {
  if (records instanceof Uint8Array) return records.length;
  let bytes = 0;
  for (const { key, value, headers } of records) {
    bytes += PLAIN_RECORD_BYTES + (key?.length ?? 0) + (value?.length ?? 0);
    for (const header of headers) bytes += header.key.length + (header.value?.length ?? 0);
  }
  return bytes;
}
