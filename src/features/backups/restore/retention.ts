/** Keeps retention from deleting what a restore has just brought back. */

import { effectiveTopicConfig } from '../../../broker/config/dynamic-config.ts';
import type { TopicConfig } from '../../../broker/config/topic-config.ts';
import type { TopicImage } from '../../../metadata/image.ts';

/**
 * Returns the topic with settings that keep all its records, for a copy under another name. Such a copy is made for its old records, often
 * because that very retention has deleted them. A topic that is only compacted is returned as it is.
 */
export function withoutRetention(topic: TopicImage, defaults: TopicConfig): TopicImage {
  const { deletes, retentionBytes, retentionTopicBytes } = effectiveTopicConfig(topic.configs, defaults).config;
  if (!deletes) return topic;
  const configs = new Map(topic.configs).set('retention.ms', '-1');
  if (retentionBytes >= 0) configs.set('retention.bytes', '-1');
  if (retentionTopicBytes >= 0) configs.set('retention.topic.bytes', '-1');
  return { ...topic, configs };
}
