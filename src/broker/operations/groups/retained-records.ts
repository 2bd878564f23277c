/** Looks up which records a topic still has, for the expiry of committed offsets. */
import { FlotillaError } from '../../../base/errors.ts';
import type { TopicId } from '../../../base/ids.ts';
import { withTimeout } from '../../../base/timeout.ts';
import type { RetainedRecords } from '../../../coordinator/group/offsets/expiry.ts';
import { effectiveTopicConfig } from '../../config/dynamic-config.ts';
import type { ClusterContext } from '../other-brokers.ts';
import { fetchTopicStarts } from '../topics/describe-topic.ts';

const LEADERS_TIMEOUT_MS = 5_000;

/** Resolves with undefined if the topic does not exist. The starts of leaders that do not answer in time are left out. */
export async function fetchRetained(cluster: ClusterContext, topicId: TopicId): Promise<RetainedRecords | undefined> {
  const { metadata, config, environment } = cluster.broker;
  const topic = metadata.image.topics.get(topicId);
  if (topic === undefined) return undefined;
  const { deletes, retentionMs } = effectiveTopicConfig(topic.configs, config.topicDefaults).config;
  const ask = (signal: AbortSignal) => fetchTopicStarts(cluster, topic.name, signal);
  const answers = await withTimeout(environment, LEADERS_TIMEOUT_MS, undefined, `the log starts of ${topic.name}`, ask).catch(
    (error: unknown) => (error instanceof FlotillaError ? [] : Promise.reject(error)),
  );
  const starts = new Map([...answers].map(([partition, { logStartOffset }]) => [partition, logStartOffset]));
  return { starts, retentionMs: deletes ? retentionMs : -1 };
}
