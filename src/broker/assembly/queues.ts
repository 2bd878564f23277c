/** Assembles the queues of the partitions that this broker leads. */
import { SAFE_DEFAULTS_LEVEL } from '../../metadata/feature-levels.ts';
import { metadataVersionOf } from '../../queue/fence.ts';
import type { QueueSettings } from '../config/queue-settings.ts';
import { failureOf } from '../operations/failures.ts';
import { BatchCache } from '../queues/batch-cache.ts';
import { type BrokerQueueContext, QueueCounts } from '../queues/context.ts';
import { QueueHost } from '../queues/host.ts';
import { PermitClients } from '../queues/limits/permit-clients.ts';
import { type DeadLetterContext, writeDeadLetters } from '../queues/operations/dead-letter-topic.ts';
import type { LimitOperations } from '../queues/operations/limits.ts';
import type { AssemblyContext } from './context.ts';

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
