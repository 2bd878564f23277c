/** A fake producer for a partition's queue. The test acts as the broker at the other end of each stream. */
import { create, type MessageInitShape } from '@bufbuild/protobuf';
import { type ErrorCode, ErrorCodes, FlotillaError } from '../../../src/base/errors.ts';
import { Channels } from '../../../src/client/cluster/channels.ts';
import { MetadataCache } from '../../../src/client/cluster/metadata-cache.ts';
import type { UnreachableBrokerError } from '../../../src/client/cluster/reachability.ts';
import type { ProducerBatch, RecordMetadata } from '../../../src/client/producer/batch.ts';
import { PartitionQueue, type QueueOwner, type QueueSettings } from '../../../src/client/producer/partition-queue.ts';
import type { ProduceStream } from '../../../src/client/producer/produce-stream.ts';
import { Admin, MetadataResponseSchema } from '../../../src/gen/flotilla/v1/admin_pb.ts';
import { ProduceResultSchema } from '../../../src/gen/flotilla/v1/data_pb.ts';
import { crc32c } from '../../../src/platform/crc32c.ts';
import { ScriptedBrokers } from '../scripted-brokers.ts';

interface Wire {
  readonly address: string;
  readonly queues: Set<PartitionQueue>;
  /** For each wake-up of the queue, whether it was urgent. */
  readonly woken: boolean[];
}

/** The metadata of topic `t`. */
export const leaderAt = (leader: number, leaderEpoch: number, id = 1, partitions = 1) => ({
  brokers: [1, 2, 3].map((brokerId) => ({ brokerId, address: `b${brokerId}:9400` })),
  topics: [
    {
      name: 't',
      topicId: new Uint8Array(16).fill(id),
      partitions: Array.from({ length: partitions }, (_, partition) => ({ partition, leader, leaderEpoch, replicas: [1, 2, 3] })),
    },
  ],
});

const DEFAULTS = { idempotent: true, maxInFlight: 5, maxBatchBytes: 1_000, deliveryTimeoutMs: 10_000, compression: undefined, crc32c };

export class FakeOwner {
  readonly brokers = new ScriptedBrokers();
  readonly metadata = new MetadataCache(
    this.brokers.environment,
    new Channels(this.brokers.connect),
    ['b1:9400'],
    new AbortController().signal,
  );
  readonly wires = new Map<string, Wire>();
  readonly streams = new Map<string, ProduceStream>();
  /** The batches that are settled. */
  readonly ended: { error: ErrorCode | undefined; bytes: number }[] = [];
  producerIds = 70;
  /** Set if the leader's address is wrong. */
  wrong: UnreachableBrokerError | undefined;
  /** Whether connections can be opened. */
  isOpen = true;

  constructor() {
    this.told(leaderAt(1, 5));
  }

  /** Supplies the next producer id. */
  newProducerId: () => Promise<number> = async () => ++this.producerIds;

  /** Makes this the metadata of both the brokers and the client. */
  told(answer: ReturnType<typeof leaderAt>): void {
    this.brokers.answer(Admin.method.metadata, answer);
    this.metadata.apply(create(MetadataResponseSchema, answer), ['t']);
  }

  wireTo(address: string): Wire {
    const wire = this.wires.get(address) ?? { address, queues: new Set(), woken: [] };
    this.wires.set(address, wire);
    return wire;
  }

  async queueOf(settings: Partial<QueueSettings> = {}, partition = 0): Promise<PartitionQueue> {
    const owner: QueueOwner = {
      environment: this.brokers.environment,
      metadata: this.metadata,
      reach: { unreachableError: () => this.wrong } as never,
      settings: { ...DEFAULTS, builders: [], ...settings },
      shrink: () => undefined,
      streamTo: (address) => this.#streamTo(address),
      newProducerId: () => this.newProducerId(),
      checkAt: () => {},
      settled: (batch, error) => void this.ended.push({ error: error?.code, bytes: batch.bufferedBytes }),
    };
    const queue = new PartitionQueue(owner, await this.metadata.topic('t'), partition, 70);
    await this.brokers.time.run(0);
    return queue;
  }

  #streamTo(address: string): ProduceStream {
    if (!this.isOpen) throw new FlotillaError('CLOSED', 'no connection');
    const { queues, woken } = this.wireTo(address);
    const attach = (queue: PartitionQueue) => void queues.add(queue);
    const detach = (queue: PartitionQueue) => void queues.delete(queue);
    const wake = (_queue: PartitionQueue, urgent: boolean) => void woken.push(urgent);
    const stream = this.streams.get(address) ?? ({ address, attach, detach, wake } as unknown as ProduceStream);
    this.streams.set(address, stream);
    return stream;
  }
}

/** The outcome of a record: its offset or its error. */
export type Outcome = RecordMetadata | FlotillaError | undefined;
export function append(queue: PartitionQueue, count = 1, size = 100): Outcome[] {
  const outcomes: Outcome[] = Array(count).fill(undefined);
  for (let at = 0; at < count; at++) {
    const resolve = (metadata: RecordMetadata) => {
      outcomes[at] = metadata;
    };
    const reject = (error: unknown) => {
      outcomes[at] = error as FlotillaError;
    };
    queue.append(null, new Uint8Array(size - 50), [], 1_000 + at, size, { resolve, reject, index: 0, timestamp: 0 });
  }
  return outcomes;
}
export const messageOf = (outcome: Outcome) => (outcome instanceof FlotillaError ? outcome.message : outcome);

/** Returns all batches that the queue sends now. */
export function send(queue: PartitionQueue, idle = true): ProducerBatch[] {
  const batches: ProducerBatch[] = [];
  for (let batch = queue.next(idle); batch; batch = queue.next(idle)) batches.push(batch);
  return batches;
}
export const numbers = (batches: readonly ProducerBatch[]) => batches.map(({ baseSequence, count }) => [baseSequence, count]);
/** Reads a batch's producer id and sequence as the broker does. */
export const producerOf = (batch: ProducerBatch) => {
  const view = new DataView((batch.bytes as Uint8Array).buffer, (batch.bytes as Uint8Array).byteOffset);
  return { id: Number(view.getBigInt64(43)), sequence: view.getInt32(53) };
};

export const result = (fields: MessageInitShape<typeof ProduceResultSchema>) =>
  create(ProduceResultSchema, { logAppendTimeMs: -1n, ...fields });
export const done = (baseOffset: number) => result({ baseOffset: BigInt(baseOffset) });
export const refused = (code: ErrorCode, leader?: number, leaderEpoch = 6) =>
  result({
    baseOffset: -1n,
    error: {
      code: ErrorCodes[code].code,
      message: `${code}!`,
      retriable: ErrorCodes[code].retriable,
      ...(leader !== undefined && { leader: { brokerId: leader, address: `b${leader}:9400`, leaderEpoch } }),
    },
  });
