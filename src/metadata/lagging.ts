/**
 * The replicas that are not in sync, so that every broker can tell Kafka's clients. No election, commit or repair reads the lists. They
 * only spare a topic with leader racks the transfers that would fail. A partition's leader reports its list. All replicas of a broker that
 * is fenced or has restarted lag without a report, so they are never shown as in sync before their leaders have heard from them.
 */

import type { BrokerId } from '../base/ids.ts';
import type { ByteReader, ByteWriter } from '../rsm/codec.ts';
import { array, ids, type RecordOf, record, struct, type ValueOf, varint } from '../rsm/layout.ts';
import type { PartitionImage } from './image.ts';

const list = struct({ partition: varint, brokers: array(ids.broker) });
const lists = array(list);
export type LaggingList = ValueOf<typeof list>;

/** From feature level 9. The record replaces, for some partitions of a topic, the list of brokers whose replicas are not in sync. */
export const laggingRecords = { laggingReplicas: record(37, { topicId: ids.topic, lists }) };
export type LaggingRecord = RecordOf<typeof laggingRecords>;

/**
 * Returns the partition with this list of lagging brokers, or the same object if nothing changes. Brokers without a replica are ignored.
 */
export function withLagging(partition: PartitionImage, brokers: readonly BrokerId[]): PartitionImage {
  const lagging = [...new Set(brokers)].filter((id) => partition.replicas.some(({ brokerId }) => brokerId === id)).sort((a, b) => a - b);
  if (sameLagging(partition, { lagging })) return partition;
  if (lagging.length > 0) return { ...partition, lagging };
  const { lagging: _before, ...rest } = partition;
  return rest;
}

/**
 * Marks the partition's replicas on the `away` brokers as lagging, after those brokers were fenced or restarted. A partition with only one
 * replica is left unchanged, because that replica has no leader to lag behind.
 */
export function withoutBrokers(partition: PartitionImage, away: ReadonlySet<BrokerId>): PartitionImage {
  const { replicas, lagging = [] } = partition;
  if (replicas.length === 1 || !replicas.some(({ brokerId }) => away.has(brokerId))) return partition;
  const affected = replicas.map(({ brokerId }) => brokerId).filter((brokerId) => away.has(brokerId));
  return withLagging(partition, [...lagging, ...affected]);
}

export function sameLagging({ lagging: a }: Pick<PartitionImage, 'lagging'>, { lagging: b }: Pick<PartitionImage, 'lagging'>): boolean {
  return (a?.length ?? 0) === (b?.length ?? 0) && (a?.every((brokerId, at) => brokerId === b?.[at]) ?? true);
}

/** Writes a topic's lists that are not empty into a checkpoint. */
export function writeLagging(w: ByteWriter, partitions: readonly PartitionImage[]): void {
  const filled: LaggingList[] = [];
  for (const { partition, lagging } of partitions) if (lagging !== undefined) filled.push({ partition, brokers: lagging });
  lists.write(w, filled);
}

/** Reads a topic's lists of lagging brokers from a checkpoint, and returns the partitions with them. */
export function readLagging(r: ByteReader, partitions: readonly PartitionImage[]): PartitionImage[] {
  const stored = new Map(lists.read(r).map(({ partition, brokers }) => [partition, brokers]));
  return partitions.map((each) => (stored.has(each.partition) ? withLagging(each, stored.get(each.partition) ?? []) : each));
}
