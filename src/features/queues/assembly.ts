/** Assembles the queues of the partitions that this broker leads. */

import type { AssemblyContext } from '../../broker/assembly/context.ts';
import type { QueueSettings } from '../../broker/config/queue-settings.ts';
import { failureOf } from '../../broker/operations/failures.ts';
import { SAFE_DEFAULTS_LEVEL } from '../../metadata/feature-levels.ts';
import { metadataVersionOf } from '../../queue/fence.ts';
import { BatchCache } from './batch-cache.ts';
import { type BrokerQueueContext, QueueCounts } from './context.ts';
import { QueueHost } from './host.ts';
import { PermitClients } from './limits/permit-clients.ts';
import { type DeadLetterContext, writeDeadLetters } from './operations/dead-letter-topic.ts';
import type { LimitOperations } from './operations/limits.ts';

export function assembleQueues(
  { options, decisionHold }: AssemblyContext,
  cluster: DeadLetterContext,
  settingsOf: (groupId: string) => QueueSettings,
  limits: LimitOperations,
): QueueHost {
  const { environment, crc32c, log, compute } = options;
  const context: BrokerQueueContext = {
    environment,
    decisionHold,
    crc32c,
    log,
    settingsOf,
    clock: cluster.broker.steadyClock,
    counts: new QueueCounts(),
    permitClients: new PermitClients({
      environment,
      brokerId: options.config.nodeId,
      metadataVersion: () => metadataVersionOf(cluster.broker.metadata.image),
      coordinatorOf: (groupId) => limits.coordinatorOf(groupId),
      failureOf: (error) => failureOf(cluster.broker, error),
    }),
    cryptography: options.cryptography,
    notesDiscards: () => cluster.broker.metadata.image.featureLevel >= SAFE_DEFAULTS_LEVEL,
    rankAmongBrokers: () => {
      const others = [...cluster.broker.metadata.image.brokers.keys()].filter((id) => id !== options.config.nodeId);
      return { rank: others.filter((id) => id < options.config.nodeId).length, brokers: others.length + 1 };
    },
    partitionCountOf: (topic) => {
      const { metadata, partitions } = cluster.broker;
      return metadata.image.topics.get(partitions.topicIdOf(topic))?.partitions.length ?? 0;
    },
    appendDeadLetters: (...letters) => writeDeadLetters(cluster, ...letters),
  };
  return new QueueHost(context, cluster.broker.partitions, new BatchCache(compute, options.config.budgetScale));
}
