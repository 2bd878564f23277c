/**
 * An idempotent producer that behaves like Java's (Sender, TransactionManager). Batches carry the producer id, an epoch and sequences. A
 * batch without a response is resent unchanged, before all later batches. If the broker reports a missing earlier batch, the partition
 * continues with a new epoch.
 */
import type { Timer } from '../../src/base/environment.ts';
import { initProducerId } from '../../src/kafka/api/init-producer-id.ts';
import { produce } from '../../src/kafka/api/produce.ts';
import type { Read } from '../../src/kafka/wire/codec.ts';
import { crc32c } from '../../src/platform/crc32c.ts';
import { stampProducer } from '../../src/record/batch.ts';
import { BatchBuilder } from '../../src/record/builder.ts';
import type { RecordHeader } from '../../src/record/types.ts';
import type { ClusterClient } from './cluster-client.ts';

export interface ProducedRecord {
  readonly key: Uint8Array | null;
  readonly value: Uint8Array | null;
  readonly headers: readonly RecordHeader[];
}

export interface IdempotentProducerOptions {
  /** The version of Produce. */
  readonly version: number;
  readonly deliveryTimeoutMs: number;
  /** The limit per partition. Kafka's brokers remember five batches. */
  readonly maxInFlight: number;
  readonly maxBatchRecords: number;
  /** Called for a response that no producer should get. */
  readonly failed: (error: Error) => void;
}

type Answer = Read<typeof produce.response>['responses'][number]['partitionResponses'][number];

interface Pending {
  readonly record: ProducedRecord;
  readonly timestamp: number;
  readonly settle: (offset: number | undefined) => void;
}

interface Batch {
  readonly records: readonly Pending[];
  readonly bytes: Uint8Array;
  sequence: number;
  attempts: number;
  isFlying: boolean;
  /** Whether the batch got a new sequence after it was first sent. */
  wasReset: boolean;
  expiry: Timer | undefined;
}

/** The producer's state for one partition. */
class Lane {
  readonly topic: string;
  readonly partition: number;
  readonly waiting: Pending[] = [];
  /** The batches that were sent and have no response, in sequence order. */
  readonly batches: Batch[] = [];
  epoch = -1;
  nextSequence = 0;
  lastAcknowledged = -1;
  /** The sequence after the last abandoned batch, which may or may not have been written. */
  unresolved: number | undefined;
  /** Whether the partition continues with a new epoch as soon as nothing is in flight. */
  needsEpoch = false;

  constructor(topic: string, partition: number) {
    this.topic = topic;
    this.partition = partition;
  }

  get isFlying(): boolean {
    return this.batches.some(({ isFlying }) => isFlying);
  }
}

const OUT_OF_ORDER_SEQUENCE_NUMBER = 45;
const DUPLICATE_SEQUENCE_NUMBER = 46;
const UNKNOWN_PRODUCER_ID = 59;
/** The retriable Kafka errors that a broker returns here. */
const retriable: ReadonlySet<number> = new Set([2, 3, 5, 6, 7, 13, 19, 20, 56, 74, 75, 100]);

export class IdempotentProducer {
  readonly #client: ClusterClient;
  readonly #options: IdempotentProducerOptions;
  readonly #builder = new BatchBuilder({ crc32c });
  readonly #lanes = new Map<string, Lane>();
  #producerId = -1;
  #epoch = 0;
  /** The number of batches that were sent more than once. */
  retries = 0;

  constructor(client: ClusterClient, options: IdempotentProducerOptions) {
    this.#client = client;
    this.#options = options;
  }

  /** Resolves once the producer has an id, and knows the topics. */
  async open(topics: readonly string[]): Promise<void> {
    await this.#client.refresh(topics);
    while (this.#producerId < 0 && !this.#client.isClosed) {
      const asked = { transactionalId: null, transactionTimeoutMs: 60_000 };
      const answer = await this.#client.askAnybody(initProducerId, 4, asked);
      if (answer?.errorCode === 0) this.#producerId = answer.producerId;
      else await this.#client.pause();
    }
  }

  /** Resolves with the record's offset, -1 if it was written at an unknown offset, or undefined if the outcome is unknown. */
  send(topic: string, partition: number, record: ProducedRecord): Promise<number | undefined> {
    const key = `${topic}-${partition}`;
    const lane = this.#lanes.get(key) ?? new Lane(topic, partition);
    this.#lanes.set(key, lane);
    return new Promise((settle) => {
      lane.waiting.push({ record, timestamp: this.#client.environment.wallMs(), settle });
      this.#pump(lane);
    });
  }

  #pump(lane: Lane): void {
    if (this.#client.isClosed) return;
    for (let next = this.#next(lane); next !== undefined; next = this.#next(lane)) void this.#fly(lane, next);
  }

  #next(lane: Lane): Batch | undefined {
    const { batches, waiting } = lane;
    if (batches.length === 0) this.#resolve(lane);
    if (lane.needsEpoch && !lane.isFlying) this.#restart(lane);
    if (lane.needsEpoch) return undefined;
    const again = batches.findIndex(({ isFlying }) => !isFlying);
    // A resent batch goes after all earlier batches, and before all later ones.
    if (again >= 0) return again === 0 ? batches[0] : undefined;
    if (waiting.length === 0 || batches.length >= this.#options.maxInFlight || lane.unresolved !== undefined) return undefined;
    if (lane.epoch !== this.#epoch) {
      if (batches.length > 0) return undefined;
      this.#begin(lane);
    }
    const batch = this.#batchOf(lane, waiting.splice(0, this.#options.maxBatchRecords));
    batches.push(batch);
    return batch;
  }

  #batchOf(lane: Lane, records: readonly Pending[]): Batch {
    const sequence = lane.nextSequence;
    lane.nextSequence += records.length;
    for (const { record, timestamp } of records) this.#builder.append(record.key, record.value, record.headers, timestamp);
    this.#builder.setProducer(this.#producerId, lane.epoch, sequence);
    const batch: Batch = {
      records,
      bytes: this.#builder.build(),
      sequence,
      attempts: 0,
      isFlying: false,
      wasReset: false,
      expiry: this.#client.environment.after(this.#options.deliveryTimeoutMs, () => this.#giveUp(lane, batch)),
    };
    return batch;
  }

  async #fly(lane: Lane, batch: Batch): Promise<void> {
    const { topic, partition } = lane;
    const client = this.#client;
    batch.isFlying = true;
    const leader = client.leaderOf(topic, partition);
    let answer: Answer | undefined;
    if (leader !== undefined && leader.brokerId >= 0) {
      if (batch.attempts++ > 0) this.retries++;
      const data = { name: topic, topicId: leader.topicId, partitionData: [{ index: partition, records: [batch.bytes] }] };
      const request = { transactionalId: null, acks: -1, timeoutMs: 30_000, topicData: [data] };
      const response = await client.ask(leader.brokerId, produce, this.#options.version, request);
      answer = response?.responses[0]?.partitionResponses[0];
    }
    const isDone = !lane.batches.includes(batch) || this.#hear(lane, batch, answer);
    if (!isDone) await client.refresh([...new Set([topic, ...client.leaders.keys()])]);
    batch.isFlying = false;
    this.#pump(lane);
  }

  /** Returns false if the batch must be sent again. */
  #hear(lane: Lane, batch: Batch, answer: Answer | undefined): boolean {
    if (answer === undefined) return false;
    const { errorCode, baseOffset, errorMessage } = answer;
    if (errorCode === 0 || errorCode === DUPLICATE_SEQUENCE_NUMBER) {
      lane.lastAcknowledged = Math.max(lane.lastAcknowledged, batch.sequence + batch.records.length - 1);
      this.#settle(lane, batch, errorCode === 0 ? baseOffset : -1);
      return true;
    }
    if (this.#mayTryAgain(lane, batch, answer)) return false;
    this.#options.failed(new Error(`a batch for ${lane.topic}-${lane.partition} was refused with ${errorCode}: ${errorMessage}`));
    this.#settle(lane, batch, undefined);
    return true;
  }

  /** Follows TransactionManager.canRetry. */
  #mayTryAgain(lane: Lane, { sequence, wasReset }: Batch, { errorCode, logStartOffset }: Answer): boolean {
    const { unresolved, lastAcknowledged } = lane;
    if (errorCode === UNKNOWN_PRODUCER_ID) {
      if (logStartOffset !== -1 && !wasReset) lane.needsEpoch = true;
      return true;
    }
    if (errorCode === OUT_OF_ORDER_SEQUENCE_NUMBER) {
      const isNext = sequence === lastAcknowledged + 1;
      if (unresolved === undefined ? isNext && !wasReset : sequence === unresolved) lane.needsEpoch = true;
      return true;
    }
    return retriable.has(errorCode);
  }

  /** Abandons a batch that timed out. It may have been written, or may still be. */
  #giveUp(lane: Lane, batch: Batch): void {
    lane.unresolved = Math.max(lane.unresolved ?? 0, batch.sequence + batch.records.length);
    this.#settle(lane, batch, undefined);
    this.#pump(lane);
  }

  #settle(lane: Lane, batch: Batch, baseOffset: number | undefined): void {
    batch.expiry?.cancel();
    lane.batches.splice(lane.batches.indexOf(batch), 1);
    for (const [at, { settle }] of batch.records.entries())
      settle(baseOffset === undefined || baseOffset < 0 ? baseOffset : baseOffset + at);
  }

  /**
   * Called when nothing is in flight. If the batches after the abandoned ones were written, so were the abandoned ones. Otherwise their
   * outcome is unknown.
   */
  #resolve(lane: Lane): void {
    if (lane.lastAcknowledged + 1 !== lane.nextSequence) lane.needsEpoch = true;
    lane.unresolved = undefined;
  }

  #restart(lane: Lane): void {
    this.#epoch++;
    this.#begin(lane);
    for (const batch of lane.batches) {
      batch.sequence = lane.nextSequence;
      batch.wasReset = true;
      lane.nextSequence += batch.records.length;
      stampProducer(batch.bytes, this.#producerId, lane.epoch, batch.sequence, crc32c);
    }
  }

  #begin(lane: Lane): void {
    lane.epoch = this.#epoch;
    lane.nextSequence = 0;
    lane.lastAcknowledged = -1;
    lane.unresolved = undefined;
    lane.needsEpoch = false;
  }
}
