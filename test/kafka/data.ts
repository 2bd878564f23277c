/** Helpers for tests of Kafka's data path: a topic, a caller at its leader, and producing and fetching records. */
import { fetch } from '../../src/kafka/api/fetch.ts';
import { produce } from '../../src/kafka/api/produce.ts';
import type { Read, Type, Written } from '../../src/kafka/wire/codec.ts';
import { nodeCompressions } from '../../src/platform/compression/codecs.ts';
import { decodeBatch, splitBatches } from '../../src/record/batch.ts';
import { CompressionTable } from '../../src/record/compression.ts';
import type { Record } from '../../src/record/types.ts';
import { type SimWorld, type Topic, textOf } from '../broker/sim-world.ts';
import { KafkaCaller } from './caller.ts';

const compression = new CompressionTable(nodeCompressions);

type RequestOf<A> = A extends { readonly request: infer Q extends Type<unknown, never> } ? Written<Q> : never;
type ResponseOf<A> = A extends { readonly response: infer R extends Type<unknown, never> } ? Read<R> : never;

export type Produced = ResponseOf<typeof produce>['responses'][number]['partitionResponses'][number];
export type FetchedPartition = ResponseOf<typeof fetch>['responses'][number]['partitions'][number];

export const PRODUCE_BY_ID = 13;
export const FETCH_BY_ID = 13;

export function recordsOf(chunks: readonly Uint8Array[] | null): Record[] {
  return splitBatches(Buffer.concat(chunks ?? [])).flatMap((one) => decodeBatch(one, { compression, maxBytes: 1 << 24 }));
}

export function valuesOf(chunks: readonly Uint8Array[] | null): string[] {
  return recordsOf(chunks).map(textOf);
}

/** A client of one topic that speaks to the broker that leads its first partition. */
export class TopicCaller {
  readonly world: SimWorld;
  readonly topic: Topic;
  readonly caller: KafkaCaller;

  constructor(world: SimWorld, topic: Topic, caller: KafkaCaller) {
    this.world = world;
    this.topic = topic;
    this.caller = caller;
  }

  static async open(world: SimWorld, name: string, configs: Readonly<globalThis.Record<string, string>> = {}): Promise<TopicCaller> {
    const topic = await world.createTopic(name, configs);
    return new TopicCaller(world, topic, await KafkaCaller.connect(world, await world.leaderOf(topic)));
  }

  /** Both the name and the id. Each version sends the one that it has a field for. */
  get names() {
    const { name, topicId } = this.topic;
    return { name, topic: name, topicId: Buffer.from(topicId).toString('hex') };
  }

  produceRequest(records: Uint8Array | null, options: Partial<RequestOf<typeof produce>> = {}): RequestOf<typeof produce> {
    const partitionData = [{ index: 0, records: records === null ? null : [records] }];
    return { acks: -1, timeoutMs: 5_000, topicData: [{ ...this.names, partitionData }], ...options };
  }

  async produce(version: number, records: Uint8Array | null, options: Partial<RequestOf<typeof produce>> = {}): Promise<Produced> {
    const { responses } = await this.caller.ask(produce, version, this.produceRequest(records, options));
    return responses[0]?.partitionResponses[0] as Produced;
  }

  fetchRequest(fetchOffset: number, options: Partial<RequestOf<typeof fetch>> = {}, position: object = {}): RequestOf<typeof fetch> {
    const partitions = [{ partition: 0, fetchOffset, partitionMaxBytes: 1 << 20, ...position }];
    const terms = { maxWaitMs: 500, minBytes: 1, maxBytes: 1 << 20, isolationLevel: 0 };
    return { ...terms, topics: [{ ...this.names, partitions }], ...options };
  }

  async fetch(
    version: number,
    fetchOffset: number,
    options: Partial<RequestOf<typeof fetch>> = {},
    position: object = {},
  ): Promise<FetchedPartition> {
    const { responses } = await this.caller.ask(fetch, version, this.fetchRequest(fetchOffset, options, position));
    return responses[0]?.partitions[0] as FetchedPartition;
  }

  async values(): Promise<string[]> {
    return valuesOf((await this.fetch(FETCH_BY_ID, 0)).records);
  }
}
