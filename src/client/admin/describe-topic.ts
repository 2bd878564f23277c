/** Describes a topic from its partition leaders, and adds the transactional ids, which only the coordinators know. */
import { create } from '@bufbuild/protobuf';
import { Admin, DescribeTopicRequestSchema } from '../../gen/flotilla/v1/admin_pb.ts';
import { type CallOptions, callAny } from '../cluster/calls.ts';
import type { Cluster } from '../cluster/cluster.ts';
import { fetchMetadata, withCancellation } from '../cluster/each-broker.ts';
import { NO_TOPIC } from '../cluster/metadata-cache.ts';
import { throwIfFinal } from './final-error.ts';
import { type TopicDescription, topicDescription } from './topic-info.ts';
import { openTransactionsAt } from './transactions.ts';

export async function describeTopic(cluster: Cluster, name: string, options: CallOptions): Promise<TopicDescription> {
  const request = (timeoutMs: number) => create(DescribeTopicRequestSchema, { name, timeoutMs });
  const response = await callAny(cluster, Admin.method.describeTopic, request, ({ error }) => throwIfFinal(error), options);
  const cached = cluster.metadata.cached(name);
  // Refresh the cache if it is behind, because the caller may next read or write the topic as described.
  if (cached !== undefined && (cached.id !== response.topicId.toHex() || cached.partitions.length < response.partitions.length))
    await cluster.metadata.refresh().catch(() => {});
  // Look up transactional ids only if there are open transactions, and not for a mirror of another cluster's topic. A mirror's producer ids
  // belong to that cluster, so this cluster's coordinators do not know them.
  const hasOpen = response.mirror === undefined && response.partitions.some(({ openTransactions }) => openTransactions.length > 0);
  return topicDescription(response, hasOpen ? await transactionalIds(cluster, options) : new Map());
}

/** Returns the transactional ids of the open transactions, by producer id. */
async function transactionalIds(cluster: Cluster, options: CallOptions): Promise<ReadonlyMap<number, string>> {
  const { brokers } = await fetchMetadata(cluster, [NO_TOPIC], options);
  const live = brokers.flatMap(({ alive, address }) => (alive && address !== '' ? [address] : []));
  const open = await withCancellation(cluster, options, (signal) => openTransactionsAt(cluster, live, signal));
  return new Map(open.map(({ producerId, transactionalId }) => [producerId, transactionalId]));
}
