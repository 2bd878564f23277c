/** A string key for a partition, and the binary encoding of sets of partitions. */

import { must } from '../../../base/assert.ts';
import type { TopicId } from '../../../base/ids.ts';
import type { ByteReader, ByteWriter } from '../../../rsm/codec.ts';
import type { Layout } from '../../../rsm/layout.ts';

declare const brand: unique symbol;

/** The topic id as 32 hex digits, followed by the partition number. */
export type PartitionKey = string & { readonly [brand]: 'PartitionKey' };

const TOPIC_ID_LENGTH = 32;

export function partitionKey(topicId: TopicId, partition: number): PartitionKey {
  return `${topicId}${partition}` as PartitionKey;
}

export function topicOf(key: PartitionKey): TopicId {
  return key.slice(0, TOPIC_ID_LENGTH) as TopicId;
}

export function numberOf(key: PartitionKey): number {
  return Number(key.slice(TOPIC_ID_LENGTH));
}

/** Orders by topic, then by partition number. */
export function comparePartitions(a: PartitionKey, b: PartitionKey): number {
  const one = topicOf(a);
  const other = topicOf(b);
  if (one === other) return numberOf(a) - numberOf(b);
  return one < other ? -1 : 1;
}

/** Groups partition numbers by topic, in sorted order. */
export function byTopic(keys: Iterable<PartitionKey>): Map<TopicId, number[]> {
  const topics = new Map<TopicId, number[]>();
  for (const key of [...keys].sort(comparePartitions)) topics.getOrInsert(topicOf(key), []).push(numberOf(key));
  return topics;
}

/**
 * Stores values by partition: varint topics, for each in order: uuid, varint partitions, for each in order: varint partition, the value.
 */
export function byPartition<Value>(layout: Layout<Value>): Layout<ReadonlyMap<PartitionKey, Value>> {
  return {
    minBytes: 1,
    write: (w, values) => writePartitions(w, values.keys(), (key) => layout.write(w, must(values.get(key), 'a key of the map', key))),
    read(r) {
      const values = new Map<PartitionKey, Value>();
      readPartitions(r, (key) => values.set(key, layout.read(r)));
      return values;
    },
  };
}

/** Like {@link byPartition}, without values. */
export const partitionList: Layout<readonly PartitionKey[], Iterable<PartitionKey>> = {
  minBytes: 1,
  write: (w, keys) => writePartitions(w, keys),
  read(r) {
    const keys: PartitionKey[] = [];
    readPartitions(r, (key) => keys.push(key));
    return keys;
  },
};

export const partitionSet: Layout<ReadonlySet<PartitionKey>> = { ...partitionList, read: (r) => new Set(partitionList.read(r)) };

function writePartitions(w: ByteWriter, keys: Iterable<PartitionKey>, also?: (key: PartitionKey) => void): void {
  const topics = byTopic(keys);
  w.varint(topics.size);
  for (const [topicId, numbers] of topics) {
    w.uuid(topicId).varint(numbers.length);
    for (const number of numbers) {
      w.varint(number);
      also?.(partitionKey(topicId, number));
    }
  }
}

function readPartitions(r: ByteReader, visit: (key: PartitionKey) => void): void {
  for (let topics = r.count(17); topics > 0; topics--) {
    const topicId = r.uuid() as TopicId;
    for (let left = r.count(1); left > 0; left--) visit(partitionKey(topicId, r.varint()));
  }
}
