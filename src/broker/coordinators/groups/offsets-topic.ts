import { OFFSETS_TOPIC } from '../../../base/internal-topics.ts';
import type { GroupConfig } from '../../config/groups.ts';
import { CoordinatorTopic, type CoordinatorTopicContext } from '../topic.ts';

export interface OffsetsTopicOptions extends CoordinatorTopicContext {
  /** Returns the group settings, which can change at run time. */
  readonly config: () => GroupConfig;
}

export class OffsetsTopic extends CoordinatorTopic {
  constructor({ config, ...context }: OffsetsTopicOptions) {
    const size = () => ({ partitions: config().topicPartitions, replicas: config().topicReplicas });
    super({ name: OFFSETS_TOPIC, coordinated: 'groups', size }, context);
  }
}
