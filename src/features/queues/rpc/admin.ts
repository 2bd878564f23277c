/** The calls of the Queues service that operators make, and the QueuePeers service. */

import { copyOf } from '../../../base/bytes.ts';
import { topicIdFromBytes } from '../../../base/ids.ts';
import { withTimeout } from '../../../base/timeout.ts';
import { isQueueKey } from '../../../broker/config/queue-settings.ts';
import { alterResources, describeResources } from '../../../broker/operations/configs/config-resources.ts';
import { awaitMetadata } from '../../../broker/operations/decisions.ts';
import { settingToWire } from '../../../broker/rpc/describe-configs.ts';
import { operationHandler } from '../../../broker/rpc/operation-handler.ts';
import { errorForClient } from '../../../broker/rpc/wire.ts';
import { QueuePeers, Queues } from '../../../gen/flotilla/v1/queue_pb.ts';
import type { UnaryHandler } from '../../../rpc/types.ts';
import type { QueueHost } from '../host.ts';
import type { QueueCommand } from '../operations/commands.ts';
import { appendDeadLetters } from '../operations/dead-letter-topic.ts';
import { expireAtLeader } from '../operations/expiry.ts';
import type { QueueOperations } from '../operations/served.ts';
import type { ShareGroup } from '../operations/share-groups.ts';
import { extendAtLeader } from '../operations/unattended.ts';
import { commandMethods, resultToWire } from './wire.ts';

/** How long a request to describe a queue waits for this broker's metadata to include the caller's own recent change of settings. */
const OWN_CHANGE_MS = 500;

export function queueAdminHandlers(operations: QueueOperations, host: QueueHost): [string, UnaryHandler][] {
  const { broker, shareGroups } = operations;
  return [
    operationHandler(broker, Queues.method.listQueues, async (_request, call) => {
      const { groups, coverage } = await shareGroups.list(call);
      const topicsOf = (group: ShareGroup) =>
        shareGroups.visibleTopics(group, call).map((topic) => ({ topic, workers: workersOf(group, topic).length }));
      return {
        groups: groups.map((group) => ({ groupId: group.groupId, topics: topicsOf(group) })),
        coverage: { ...coverage, partitions: [...coverage.partitions] },
      };
    }),
    ...(Object.keys(commandMethods) as QueueCommand['type'][]).map((type) =>
      operationHandler(broker, commandMethods[type], async ({ groupId, topic, partitions, limit, diedUntilMs, metadataIndex }, call) => {
        // Wait only briefly for the caller's metadata, and continue without it. A description matters most when the cluster has a problem.
        if (metadataIndex > broker.metadata.image.index) {
          const reached = (signal: AbortSignal) => broker.metadata.reached(Number(metadataIndex), signal);
          await withTimeout(broker.environment, OWN_CHANGE_MS, call.signal, 'waiting for metadata', reached).catch(() => undefined);
        }
        const { group, results } = await shareGroups.run({ type, groupId, topic, partitions, limit, diedUntilMs }, call, true);
        return {
          partitions: results.map((result) => resultToWire(result, (error) => errorForClient(broker, call.caller.listener, error))),
          workers: group === undefined || type !== 'describe' ? [] : workersOf(group, topic),
          limits: type === 'describe' ? operations.deliveries.limitsOf(groupId) : undefined,
        };
      }),
    ),
    configureHandler(operations),
    operationHandler(broker, QueuePeers.method.appendDeadLetters, async ({ topicId, partition, batch }) => {
      await appendDeadLetters(broker, { topicId: topicIdFromBytes(topicId), partition, batch: copyOf(batch) });
      return {};
    }),
    operationHandler(broker, QueuePeers.method.relistQueue, async (request) => {
      await shareGroups.relist(request);
      return {};
    }),
    operationHandler(broker, QueuePeers.method.extendQueue, async (request) => ({
      started: await extendAtLeader({ broker, host }, { ...request, topicId: topicIdFromBytes(request.topicId) }),
    })),
    operationHandler(broker, QueuePeers.method.expireQueue, async (request) => ({
      agreed: await expireAtLeader({ broker, host }, { ...request, topicId: topicIdFromBytes(request.topicId) }),
    })),
  ];
}

function configureHandler(operations: QueueOperations): [string, UnaryHandler] {
  return operationHandler(operations.broker, Queues.method.configureQueue, async ({ groupId, set, remove, metadataIndex }, call) => {
    await awaitMetadata(operations.broker, Number(metadataIndex), call.signal ?? operations.stopping);
    const resource = { type: 'group', name: groupId } as const;
    const changes = [
      ...set.map(({ key, value }) => ({ key, value, operation: 'set' as const })),
      ...remove.map((key) => ({ key, value: null, operation: 'delete' as const })),
    ];
    const [altered] =
      changes.length === 0 ? [] : await alterResources(operations, call, [{ ...resource, changes }], { validateOnly: false });
    if (altered?.error !== undefined) throw altered.error;
    const [described] = await describeResources(operations, call, [{ ...resource, keys: null }]);
    if (described === undefined || described.error !== undefined) throw described?.error;
    const configs = described.configs.filter(({ key, noEffect }) => isQueueKey(key) && noEffect === undefined);
    return {
      configs: configs.map(settingToWire),
      metadataIndex: BigInt(altered === undefined ? 0 : operations.broker.metadata.image.index),
    };
  });
}

function workersOf({ members }: ShareGroup, topic: string) {
  const workers = [...members.values()].filter(({ topics }) => topics.includes(topic)).sort((a, b) => a.joinEpoch - b.joinEpoch);
  return workers.map(({ memberId, clientId, host }) => ({ memberId, clientId, host }));
}
