/**
 * A transactional producer for Kafka's protocol, in the old style or with KIP-890. Some of its requests are duplicated or delayed for long.
 */
import { addOffsetsToTxn } from '../../../src/kafka/api/add-offsets-to-txn.ts';
import { addPartitionsToTxn } from '../../../src/kafka/api/add-partitions-to-txn.ts';
import { endTxn } from '../../../src/kafka/api/end-txn.ts';
import { findCoordinator } from '../../../src/kafka/api/find-coordinator.ts';
import { initProducerId } from '../../../src/kafka/api/init-producer-id.ts';
import { produce } from '../../../src/kafka/api/produce.ts';
import { txnOffsetCommit } from '../../../src/kafka/api/txn-offset-commit.ts';
import { crc32c } from '../../../src/platform/crc32c.ts';
import { BatchBuilder } from '../../../src/record/builder.ts';
import type { TransactionOutcome } from '../../../src/record/marker.ts';
import type { SeededRandom } from '../../../src/testing/world/random.ts';
import type { ClusterClient } from '../../kafka/cluster-client.ts';
import type { Findings } from './findings.ts';
import type { Producer, ReportedOutcome, Writes } from './producer.ts';
import type { Outgoing } from './records.ts';
import { KEPT, WRITTEN } from './shape.ts';

export interface KafkaProducerOptions {
  readonly client: ClusterClient;
  readonly transactionalId: string;
  readonly timeoutMs: number;
  /** KIP-890: writes add their partitions, and each transaction has an epoch of its own. */
  readonly isNew: boolean;
  readonly random: SeededRandom;
  readonly findings: Findings;
  /** Awaited before each request of a transaction. */
  readonly step: () => Promise<void>;
}

/** Sends a request once to the current leader or coordinator. Resolves with the error code, or undefined if there was no response. */
type Request = () => Promise<number | undefined>;

const KeyType = { group: 0, transaction: 1 } as const;
const RETRIABLE: ReadonlySet<number> = new Set([3, 5, 6, 7, 14, 15, 16, 19, 20, 51, 56]);
/** INVALID_PRODUCER_EPOCH, INVALID_TXN_STATE, PRODUCER_FENCED and TRANSACTION_ABORTABLE: it was fenced, or its transaction was aborted. */
const REFUSALS: ReadonlySet<number> = new Set([47, 48, 90, 120]);
/** The number of attempts before a write is given up. */
const WRITE_TRIES = 8;
/** The number of requests that are kept for resending. */
const KEPT_REQUESTS = 12;

/** The transaction cannot commit. */
class Refused extends Error {}

export class KafkaProducer implements Producer {
  readonly #options: KafkaProducerOptions;
  readonly #builder = new BatchBuilder({ crc32c, isTransactional: true });
  readonly #coordinators = new Map<number, number>();
  readonly #sequences = new Map<string, number>();
  readonly #added = new Set<string>();
  #identity = { producerId: -1, producerEpoch: -1 };
  #needsEpoch = true;
  /** Old requests that a broker must distinguish from those of the current transaction. */
  #late: Request[] = [];
  /** Old requests that a broker cannot distinguish until the epoch has changed. */
  #ofEpoch: Request[] = [];
  /** A write that is still in flight when its transaction is aborted. */
  #delayed: Request | undefined;

  constructor(options: KafkaProducerOptions) {
    this.#options = options;
  }

  async transact(work: (writes: Writes) => Promise<TransactionOutcome>): Promise<ReportedOutcome> {
    if (this.#needsEpoch && !(await this.#init())) return 'fenced';
    this.#added.clear();
    const writes: Writes = { send: (records) => this.#send(records), commitOffset: (offset) => this.#commitOffset(offset) };
    const outcome = await work(writes).catch((error: unknown) => {
      if (!(error instanceof Refused)) throw error;
      // It is unknown which sequences were used, so get a new epoch, as Java's producer does (KIP-360).
      if (!this.#options.isNew) this.#needsEpoch = true;
      return 'abort' as const;
    });
    const hasEnded = await this.#end(outcome);
    await this.#deliverDelayed();
    if (hasEnded) return outcome;
    this.#needsEpoch = true;
    return outcome === 'commit' && (await this.#end('abort')) ? 'abort' : 'unknown';
  }

  async close(): Promise<void> {
    this.#options.client.kill();
  }

  async #init(): Promise<boolean> {
    const { client, transactionalId, timeoutMs } = this.#options;
    await client.refresh(WRITTEN);
    const asked = { transactionalId, transactionTimeoutMs: timeoutMs, ...this.#identity };
    const request = this.#atCoordinator(KeyType.transaction, async (brokerId) => {
      const answer = await client.ask(brokerId, initProducerId, 4, asked);
      if (answer?.errorCode === 0) this.#adopt(answer);
      return answer?.errorCode;
    });
    this.#needsEpoch = false;
    return await this.#repeat('InitProducerId', request);
  }

  #adopt({ producerId, producerEpoch }: { readonly producerId: number; readonly producerEpoch: number }): void {
    this.#identity = { producerId, producerEpoch };
    this.#sequences.clear();
    this.#late = [...this.#late, ...this.#ofEpoch.splice(0)].slice(-KEPT_REQUESTS);
  }

  async #send(records: readonly Outgoing[]): Promise<void> {
    const batches = Map.groupBy(records, ({ topic, partition }) => `${topic}-${partition}`);
    const sent = await Promise.allSettled(Array.from(batches, ([name, batch]) => this.#sendBatch(name, batch)));
    for (const result of sent) if (result.status === 'rejected') throw result.reason;
  }

  async #sendBatch(name: string, records: readonly Outgoing[]): Promise<void> {
    const { client, transactionalId, isNew, random } = this.#options;
    const { topic, partition } = records[0] as Outgoing;
    if (!isNew && !this.#added.has(name)) await this.#addPartition(topic, partition);
    this.#added.add(name);
    const sequence = this.#sequences.get(name) ?? 0;
    this.#sequences.set(name, sequence + records.length);
    for (const { key, value } of records) this.#builder.append(Buffer.from(key), Buffer.from(value), [], client.environment.wallMs());
    this.#builder.setProducer(this.#identity.producerId, this.#identity.producerEpoch, sequence);
    const topicData = [{ name: topic, partitionData: [{ index: partition, records: [this.#builder.build()] }] }];
    const request = async () => {
      const asked = { transactionalId, acks: -1, timeoutMs: 30_000, topicData };
      const answer = await client.ask(client.leaderOf(topic, partition)?.brokerId ?? -1, produce, isNew ? 12 : 9, asked);
      const errorCode = answer?.responses[0]?.partitionResponses[0]?.errorCode;
      if (errorCode === undefined || RETRIABLE.has(errorCode)) await client.refresh(WRITTEN);
      return errorCode;
    };
    if (random.chance(0.02)) {
      this.#delayed = request;
      throw new Refused();
    }
    await this.#write('Produce', request);
    // Its sequence identifies it as old, whatever the epoch.
    this.#late = [...this.#late, request].slice(-KEPT_REQUESTS);
  }

  #addPartition(name: string, partition: number): Promise<void> {
    const { client, transactionalId } = this.#options;
    const { producerId, producerEpoch } = this.#identity;
    const asked = {
      v3AndBelowTransactionalId: transactionalId,
      v3AndBelowProducerId: producerId,
      v3AndBelowProducerEpoch: producerEpoch,
      v3AndBelowTopics: [{ name, partitions: [partition] }],
    };
    const request = this.#atCoordinator(KeyType.transaction, async (brokerId) => {
      const answer = await client.ask(brokerId, addPartitionsToTxn, 3, asked);
      return answer?.resultsByTopicV3AndBelow[0]?.resultsByPartition[0]?.partitionErrorCode;
    });
    return this.#write('AddPartitionsToTxn', request);
  }

  async #commitOffset(committedOffset: number): Promise<void> {
    const { client, transactionalId, isNew } = this.#options;
    const asked = { transactionalId, groupId: transactionalId, ...this.#identity };
    const add = async (brokerId: number) => (await client.ask(brokerId, addOffsetsToTxn, 1, asked))?.errorCode;
    if (!isNew) await this.#write('AddOffsetsToTxn', this.#atCoordinator(KeyType.transaction, add));
    const topics = [{ name: KEPT, partitions: [{ partitionIndex: 0, committedOffset, committedMetadata: null }] }];
    const request = this.#atCoordinator(KeyType.group, async (brokerId) => {
      const answer = await client.ask(brokerId, txnOffsetCommit, isNew ? 5 : 3, { ...asked, groupInstanceId: null, topics });
      return answer?.topics[0]?.partitions[0]?.errorCode;
    });
    await this.#write('TxnOffsetCommit', request);
  }

  #end(outcome: TransactionOutcome): Promise<boolean> {
    const { client, transactionalId, isNew } = this.#options;
    const identity = this.#identity;
    const request = this.#atCoordinator(KeyType.transaction, async (brokerId) => {
      const answer = await client.ask(brokerId, endTxn, isNew ? 5 : 1, { transactionalId, ...identity, committed: outcome === 'commit' });
      if (isNew && answer?.errorCode === 0 && identity === this.#identity) this.#adopt(answer);
      return answer?.errorCode;
    });
    return this.#inTransaction('EndTxn', request);
  }

  /** In the old style, the delayed write must arrive before the next transaction, or it would join it. */
  async #deliverDelayed(): Promise<void> {
    const delayed = this.#delayed;
    if (delayed === undefined) return;
    this.#delayed = undefined;
    const { client, random, findings } = this.#options;
    await client.pause(random.between(0, 200));
    findings.count(`delayed writes ${(await delayed()) === 0 ? 'taken before the marker' : 'refused'}`);
  }

  async #write(name: string, request: Request): Promise<void> {
    if (!(await this.#inTransaction(name, request, WRITE_TRIES))) throw new Refused();
  }

  async #inTransaction(name: string, request: Request, tries?: number): Promise<boolean> {
    const { random, findings, step } = this.#options;
    await step();
    if (this.#late.length > 0 && random.chance(0.05)) {
      findings.count('late requests');
      void random.pick(this.#late)();
    }
    this.#ofEpoch = [...this.#ofEpoch, request].slice(-KEPT_REQUESTS);
    return await this.#repeat(name, request, tries);
  }

  /** Resolves with whether the request succeeded. */
  async #repeat(name: string, request: Request, tries = Number.POSITIVE_INFINITY): Promise<boolean> {
    const { client, transactionalId, isNew, findings } = this.#options;
    for (let left = tries; left > 0; left--) {
      const errorCode = await request();
      if (errorCode === 0) return true;
      if (errorCode !== undefined && !RETRIABLE.has(errorCode)) {
        if (!REFUSALS.has(errorCode)) findings.fail(`${name} of ${transactionalId} was refused with ${errorCode}`);
        return false;
      }
      // It may still arrive, and in the old style only a new epoch keeps it out of the next transaction.
      if (!isNew && errorCode === undefined && (name === 'EndTxn' || name === 'TxnOffsetCommit')) this.#needsEpoch = true;
      await client.pause();
    }
    return false;
  }

  #atCoordinator(keyType: number, ask: (brokerId: number) => Promise<number | undefined>): Request {
    const { client, transactionalId: key } = this.#options;
    return async () => {
      const brokerId = this.#coordinators.get(keyType) ?? (await client.askAnybody(findCoordinator, 3, { key, keyType }))?.nodeId ?? -1;
      const errorCode = await ask(brokerId);
      if (errorCode === undefined || RETRIABLE.has(errorCode)) {
        this.#coordinators.delete(keyType);
        await client.refresh(WRITTEN);
      } else this.#coordinators.set(keyType, brokerId);
      return errorCode;
    };
  }
}
