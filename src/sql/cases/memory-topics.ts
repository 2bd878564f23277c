/**
 * The topics and the registry of one test case. It tracks partition counts and end offsets, but keeps only the records of INSERT VALUES.
 */
import { JsonNumber, type JsonObject } from '../../base/json/tree.ts';
import { partitionForKey, type RecordHeader } from '../../client/index.ts';
import { bytesOfData, type WrittenRecord } from '../../streams/memory-run.ts';
import type { NewRecord, NewTopic, TopicFacts, Topics } from '../statements/context.ts';
import { MemoryRegistry } from './registry.ts';

export class MemoryTopics implements Topics {
  readonly registry = new MemoryRegistry();
  readonly isLenient = true;
  /** The records of INSERT VALUES. */
  readonly inserted: WrittenRecord[] = [];
  readonly #partitions = new Map<string, number>();
  readonly #ends = new Map<string, number>();
  readonly #spreads: boolean;

  /** If `spreads` is true, records are partitioned by key. Otherwise they all go to partition 0, however many partitions a topic has. */
  constructor(spreads: boolean) {
    this.#spreads = spreads;
  }

  readonly partitionsOf = (topic: string): number => (this.#spreads ? (this.#partitions.get(topic) ?? 1) : 1);

  /** Registers the partition count and the schemas of one entry in a case's `topics`. */
  async add(topic: JsonObject): Promise<void> {
    const partitions = topic.get('partitions');
    if (partitions instanceof JsonNumber) this.#partitions.set(topic.get('name') as string, Number(partitions.text));
    await this.registry.add(topic);
  }

  append(topic: string, record: NewRecord & { readonly headers?: readonly RecordHeader[] | undefined }): WrittenRecord {
    const key = bytesOfData(record.key);
    const value = bytesOfData(record.value);
    const partition = record.partition ?? (key === null ? 0 : partitionForKey(key, this.partitionsOf(topic)));
    const offset = this.#ends.get(`${topic}/${partition}`) ?? 0;
    this.#ends.set(`${topic}/${partition}`, offset + 1);
    return { topic, partition, offset, timestamp: record.timestamp, key, value, headers: record.headers ?? [] };
  }

  async describe(topic: string): Promise<TopicFacts | undefined> {
    const partitions = this.#partitions.get(topic);
    return partitions === undefined ? undefined : { partitions, replicas: 1 };
  }

  async require(): Promise<void> {}

  async create({ name, partitions = 1 }: NewTopic): Promise<void> {
    this.#partitions.getOrInsert(name, partitions);
  }

  async delete(topic: string): Promise<void> {
    this.#partitions.delete(topic);
    for (const part of ['key', 'value']) this.registry.delete(`${topic}-${part}`);
  }

  async send(topic: string, records: readonly NewRecord[]): Promise<void> {
    for (const record of records) this.inserted.push(this.append(topic, record));
  }

  /**
   * Lists no topics. The list only serves to infer the columns of undeclared topics, and a case's statements run before any topic has
   * records.
   */
  async names(): Promise<string[]> {
    return [];
  }

  async *scan(): AsyncIterable<[]> {}

  async sample(): Promise<[]> {
    return [];
  }
}
