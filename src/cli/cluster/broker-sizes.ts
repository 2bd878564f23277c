/** How much data brokers hold. */
import { FlotillaError } from '../../base/errors.ts';
import type { Admin, ClusterDescription } from '../../client/index.ts';
import type { Call } from '../session.ts';

/** The number of topics whose sizes are fetched concurrently. */
const MAX_CONCURRENT_TOPICS = 8;

/** Sums the sizes of the brokers' replicas, as reported by the leaders. `unknown` counts the partitions whose leader did not answer. */
export async function bytesOn(admin: Admin, cluster: ClusterDescription, ids: readonly number[], call: Call) {
  const held = (replicas: readonly number[]) => replicas.filter((id) => ids.includes(id)).length;
  const names = cluster.topics.filter(({ partitions }) => partitions.some(({ replicas }) => held(replicas) > 0)).map(({ name }) => name);
  let bytes = 0;
  let unknown = 0;
  const worker = async (): Promise<void> => {
    for (let name = names.pop(); name !== undefined; name = names.pop()) {
      const topic = await admin.describeTopic(name, call).catch(unlessDeleted);
      for (const { replicas, sizeBytes, tiers, error } of topic?.partitions ?? []) {
        if (held(replicas) === 0) continue;
        if (error === undefined) bytes += (tiers?.localBytes ?? sizeBytes) * held(replicas);
        else unknown++;
      }
    }
  };
  await Promise.all(Array.from({ length: Math.min(MAX_CONCURRENT_TOPICS, names.length) }, worker));
  return { bytes, unknown };
}

function unlessDeleted(error: unknown): undefined {
  if (error instanceof FlotillaError && error.code === 'UNKNOWN_TOPIC_OR_PARTITION') return undefined;
  throw error;
}
