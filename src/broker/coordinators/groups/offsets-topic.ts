/** The topic __consumer_offsets, which holds the logs of the group coordinators. */
import { FlotillaError } from '../../../base/errors.ts';
import { OFFSETS_TOPIC } from '../../../base/internal-topics.ts';
import { OPERATIONS_LEVEL } from '../../../metadata/feature-levels.ts';
import type { GroupConfig } from '../../config/groups.ts';
import { CoordinatorTopic, type CoordinatorTopicContext } from '../topic.ts';

export interface OffsetsTopicOptions extends CoordinatorTopicContext {
  /** Returns the group settings, which can change at run time. */
  readonly config: () => GroupConfig;
}

export class OffsetsTopic extends CoordinatorTopic {
  constructor({ config, ...context }: OffsetsTopicOptions) {
    const size = () => ({ partitions: config().topicPartitions, replicas: config().topicReplicas });
    super({ name: OFFSETS_TOPIC, coordinated: 'groups', size, checkLevel }, context);
  }
}

function checkLevel(featureLevel: number): void {
  if (featureLevel >= OPERATIONS_LEVEL) return;
  throw new FlotillaError(
    'UNSUPPORTED_VERSION',
    `Consumer groups need feature level ${OPERATIONS_LEVEL}, but the cluster is at ${featureLevel}. When all brokers are upgraded, raise it with flotilla feature upgrade.`,
  );
}
