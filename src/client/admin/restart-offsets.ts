/** Looks up where partitions were last restarted empty. */
import { create } from '@bufbuild/protobuf';
import { Admin, MetadataRequestSchema } from '../../gen/flotilla/v1/admin_pb.ts';
import { type CallOptions, callAny } from '../cluster/calls.ts';
import type { Cluster } from '../cluster/cluster.ts';

/** Resolves with one offset for each partition. It is 0 if the partition has never been restarted. */
export async function findRestartOffsets(
  cluster: Cluster,
  partitions: readonly { readonly topic: string; readonly partition: number }[],
  options: CallOptions,
): Promise<number[]> {
  const request = () => create(MetadataRequestSchema, { topics: [...new Set(partitions.map(({ topic }) => topic))] });
  const response = await callAny(cluster, Admin.method.metadata, request, () => undefined, options);
  const topics = new Map(response.topics.map((topic) => [topic.name, topic]));
  return partitions.map(({ topic, partition }) => {
    const recoveries = topics.get(topic)?.partitions[partition]?.recoveries ?? [];
    return Number(recoveries.findLast(({ restart }) => restart !== undefined)?.restart?.startOffset ?? 0);
  });
}
