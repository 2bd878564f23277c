/** The topics of one case. Each has one partition, whatever number it reports. */
import { JsonNumber, type JsonObject } from '../../base/json/tree.ts';
import type { RecordHeader } from '../../client/index.ts';
import { bytesOfData, type Written } from '../../streams/memory-run.ts';
import type { NewRecord, NewTopic, TopicFacts, Topics } from '../statements/context.ts';
import { MemoryRegistry } from './registry.ts';

export class MemoryTopics implements Topics {
  readonly registry = new MemoryRegistry();
  readonly createsAny = true;
  /** The records of INSERT VALUES. */
  readonly inserted: Written[] = [];
  readonly #partitions = new Map<string, number>();
  readonly #ends = new Map<string, number>();

  /** Takes an entry of a case's `topics`. Without `partitions`, a statement may still choose them. */
  async add(topic: JsonObject): Promise<void> {
    const partitions = topic.get('partitions');
    if (partitions instanceof JsonNumber) this.#partitions.set(topic.get('name') as string, Number(partitions.text));
    await this.registry.add(topic);
  }

  append(topic: string, record: Omit<NewRecord, 'partition'> & { readonly headers?: readonly RecordHeader[] | undefined }): Written {
    const offset = this.#ends.get(topic) ?? 0;
    this.#ends.set(topic, offset + 1);
    const { timestamp, headers = [] } = record;
    return { topic, partition: 0, offset, timestamp, key: bytesOfData(record.key), value: bytesOfData(record.value), headers };
  }

  async describe(topic: string): Promise<TopicFacts | undefined> {
    const partitions = this.#partitions.get(topic);
    return partitions === undefined ? undefined : { partitions, replicas: 1 };
  }

  async require(): Promise<void> {}

  async create({ name, partitions = 1 }: NewTopic): Promise<void> {
    if (!this.#partitions.has(name)) this.#partitions.set(name, partitions);
  }

  async delete(topic: string): Promise<void> {
    this.#partitions.delete(topic);
    for (const part of ['key', 'value']) await this.registry.delete(`${topic}-${part}`).catch(() => {});
  }

  async send(topic: string, records: readonly NewRecord[]): Promise<void> {
    for (const record of records) this.inserted.push(this.append(topic, record));
  }

  /** The statements run before any input exists, so there is nothing to take columns from. */
  async names(): Promise<string[]> {
    return [];
  }

  async sample(): Promise<[]> {
    return [];
  }
}
