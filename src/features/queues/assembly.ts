/** Assembles the queues of the partitions that this broker leads. */

import type { BrokerComponents } from '../../broker/assembly/components.ts';
import type { AssemblyContext } from '../../broker/assembly/context.ts';
import { queueSettings } from '../../broker/config/queue-settings.ts';
import type { BrokerOperations } from '../../broker/operations/broker-operations.ts';
import { failureOf } from '../../broker/operations/failures.ts';
import type { FeatureHooks } from '../../broker/operations/feature-hooks.ts';
import { Queues } from '../../gen/flotilla/v1/queue_pb.ts';
import { SAFE_DEFAULTS_LEVEL } from '../../metadata/feature-levels.ts';
import { metadataVersionOf } from '../../queue/fence.ts';
import { BatchCache } from './batch-cache.ts';
import { type BrokerQueueContext, QueueCounts } from './context.ts';
import { QueueHost } from './host.ts';
import { awaitsQueue, keptFrom } from './kept-records.ts';
import { PermitClients } from './limits/permit-clients.ts';
import { groupsWithoutOwner } from './operations/dead-letter-rights.ts';
import { type DeadLetterContext, writeDeadLetters } from './operations/dead-letter-topic.ts';
import { Deliveries } from './operations/deliveries.ts';
import { QueueExpiry } from './operations/expiry.ts';
import { JobOperations } from './operations/jobs.ts';
import { LimitOperations } from './operations/limits.ts';
import type { QueueOperations } from './operations/served.ts';
import { ShareGroupOperations } from './operations/share-groups.ts';
import { queueAdminHandlers } from './rpc/admin.ts';
import { jobHandlers } from './rpc/jobs.ts';
import { limitHandlers } from './rpc/limits.ts';
import { queuePeersOf } from './rpc/peers.ts';
import { workerHandlers } from './rpc/workers.ts';

export interface QueuesFeature {
  readonly host: QueueHost;
  readonly hooks: Pick<FeatureHooks, 'keptFrom' | 'queueTopics' | 'queuesWithoutOwner'>;
  addParts(): void;
  /** Serves the calls of workers and operators, and returns the operations with those of queues. */
  serve(operations: BrokerOperations): QueueOperations;
}

export function assembleQueues({ assemblyContext, hosted, quorum }: BrokerComponents): QueuesFeature {
  const { parts, dispatcher } = assemblyContext;
  const { broker, coordinators, clock } = hosted;
  const others = queuePeersOf(hosted.others);
  const limits = new LimitOperations({ broker, coordinators, others, host: (): QueueHost => host });
  const host = createHost(assemblyContext, { broker, others }, limits);
  const queues = { broker, host, others };
  const shareGroups = new ShareGroupOperations({ ...queues, controller: quorum.controller }, coordinators);
  return {
    host,
    hooks: {
      keptFrom(partition) {
        const { config, metadata } = broker;
        return keptFrom(partition, config.queues.expiresUnfinished, awaitsQueue(metadata.image, partition, config.nodeId));
      },
      async queueTopics(brokerId, limits) {
        const { groups } = await hosted.others.callPeer(brokerId, Queues.method.listQueues, {}, limits);
        return groups.flatMap(({ topics }) => topics.map(({ topic }) => topic));
      },
      queuesWithoutOwner: () => groupsWithoutOwner(broker),
    },
    addParts() {
      parts.add('queues', host);
      parts.add("the queues' limits", limits);
    },
    serve(ofCore) {
      const deliveries = new Deliveries(queues);
      const operations = { ...ofCore, queues, shareGroups, deliveries, jobs: new JobOperations(queues) };
      dispatcher.addUnary(
        ...workerHandlers(broker, deliveries, shareGroups),
        ...queueAdminHandlers(operations, host),
        ...jobHandlers(operations),
        ...limitHandlers(broker, limits),
      );
      const expiry = new QueueExpiry({ ...queues, coordinators, clock, shareGroups });
      // The other services have started by now. If the broker is stopping, nothing might stop this one.
      if (!operations.stopping.aborted) parts.add('expired queues', expiry).start();
      return operations;
    },
  };
}

function createHost({ options, decisionHold }: AssemblyContext, cluster: DeadLetterContext, limits: LimitOperations): QueueHost {
  const { environment, crc32c, log, compute } = options;
  const context: BrokerQueueContext = {
    environment,
    decisionHold,
    crc32c,
    log,
    settingsOf: (groupId) => queueSettings(cluster.broker.config.queues, cluster.broker.metadata.image.groupConfigs.get(groupId)),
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
