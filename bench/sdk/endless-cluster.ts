/** A fake broker in the client's process that only returns canned responses. It isolates the client's cost of sending and receiving. */
import { create, type DescMethod, type MessageShape } from '@bufbuild/protobuf';
import { Client } from '../../src/client/client.ts';
import { Admin, AllocateProducerIdResponseSchema, MetadataResponseSchema } from '../../src/gen/flotilla/v1/admin_pb.ts';
import {
  Data,
  type FetchRequest,
  FetchResponseSchema,
  FetchResultSchema,
  type ListOffsetsRequest,
  ListOffsetsResponseSchema,
  type ProduceRequest,
  ProduceResponseSchema,
} from '../../src/gen/flotilla/v1/data_pb.ts';
import { crc32c } from '../../src/platform/crc32c.ts';
import { nodeEnvironment } from '../../src/platform/environment.ts';
import { readBatchHeader, stampBatch } from '../../src/record/batch.ts';
import type { RpcChannel, RpcStream, StreamReceiver } from '../../src/rpc/types.ts';

export const ENDLESS_TOPIC = 'endless';
const ADDRESS = 'endless:1';
const TOPIC_ID = new Uint8Array(16).fill(1);

export interface EndlessCluster {
  readonly partitions: number;
  /** The batch that reads return, repeated endlessly. */
  readonly batch?: Uint8Array;
}

/** Returns a client whose batches are acknowledged in the next event loop turn, and whose reads return the same batch forever. */
export function endlessClient(cluster: EndlessCluster): Promise<Client> {
  const platform = { environment: nodeEnvironment, connect: () => new EndlessChannel(cluster), crc32c };
  return Client.open(platform, { bootstrap: ADDRESS });
}

class EndlessChannel implements RpcChannel {
  readonly address = ADDRESS;
  readonly #cluster: EndlessCluster;

  constructor(cluster: EndlessCluster) {
    this.#cluster = cluster;
  }

  async unary<M extends DescMethod>(method: M, request: MessageShape<M['input']>): Promise<MessageShape<M['output']>> {
    return this.#answer(method, request) as MessageShape<M['output']>;
  }

  stream<M extends DescMethod>(method: M, receiver: StreamReceiver<MessageShape<M['output']>>): RpcStream<MessageShape<M['input']>> {
    const open = method.name === Data.method.produce.name ? acknowledging : reading(this.#cluster.batch);
    return open(receiver as never) as RpcStream<MessageShape<M['input']>>;
  }

  close(): void {}

  #answer(method: DescMethod, request: unknown): unknown {
    if (method.name === Admin.method.allocateProducerId.name)
      return create(AllocateProducerIdResponseSchema, { firstProducerId: 1n, count: 1 });
    if (method.name === Data.method.listOffsets.name) {
      const { partitions } = request as ListOffsetsRequest;
      return create(ListOffsetsResponseSchema, {
        results: partitions.map(({ topicId, partition }) => ({ topicId, partition, offset: 0n })),
      });
    }
    const partitions = Array.from({ length: this.#cluster.partitions }, (_, partition) => ({
      partition,
      leader: 1,
      leaderEpoch: 1,
      replicas: [1],
    }));
    return create(MetadataResponseSchema, {
      apiVersion: 1,
      brokers: [{ brokerId: 1, address: ADDRESS, alive: true }],
      topics: [{ name: ENDLESS_TOPIC, topicId: TOPIC_ID, partitions }],
    });
  }
}

/** A stream that passes each message to `send` until it is cancelled. */
function stream(receiver: StreamReceiver<never>, send: (message: never) => void): RpcStream<never> {
  let isOpen = true;
  return {
    send: (message) => {
      if (isOpen) send(message);
      return true;
    },
    end() {},
    cancel() {
      if (!isOpen) return;
      isOpen = false;
      receiver.closed(undefined);
    },
  };
}

function acknowledging(receiver: StreamReceiver<never>): RpcStream<never> {
  return stream(receiver, ({ batches }: ProduceRequest) => {
    const results = batches.map(({ correlation }) => ({ correlation, baseOffset: 0n, logAppendTimeMs: -1n }));
    setImmediate(() => receiver.message(create(ProduceResponseSchema, { results }) as never));
  });
}

function reading(batch: Uint8Array = new Uint8Array()): (receiver: StreamReceiver<never>) => RpcStream<never> {
  return (receiver) => {
    let credit = 0;
    let offset = 0;
    let set: FetchRequest['set'] = [];
    const { recordCount } = readBatchHeader(batch);
    return stream(receiver, (request: FetchRequest) => {
      credit += Number(request.creditBytes);
      if (request.set.length > 0) set = request.set;
      const partition = set[0];
      while (partition !== undefined && credit > 0) {
        credit -= batch.length;
        const recordBatches = batch.slice();
        stampBatch(recordBatches, offset, 1);
        offset += recordCount;
        const { partitionHandle, generation } = partition;
        const result = {
          partitionHandle,
          generation,
          recordBatches,
          nextOffset: BigInt(offset),
          highWatermark: BigInt(offset),
          leaderEpoch: 1,
        };
        setImmediate(() => receiver.message(create(FetchResponseSchema, { results: [create(FetchResultSchema, result)] }) as never));
      }
    });
  };
}
