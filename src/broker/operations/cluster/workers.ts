/** Finds the workers, so that a broker can forward Kafka Connect's REST calls to them. */

import { FlotillaError } from '../../../base/errors.ts';
import { OFFSETS_TOPIC, WORKERS_GROUP } from '../../../base/internal-topics.ts';
import { BROKER_CALLER } from '../../access/caller.ts';
import type { BrokerOperations } from '../broker-operations.ts';
import type { CallLimits } from '../call.ts';

/**
 * Returns the URLs that the connected workers advertise, sorted. It asks with the broker's own rights.
 * @throws The retriable errors of `describeGroup` and of OtherBrokers.
 */
export async function liveWorkers({ broker, groups, others }: BrokerOperations, limits: CallLimits): Promise<string[]> {
  // There are no workers without __consumer_offsets. Return early, because looking for the coordinator would create that topic.
  if (!broker.metadata.image.topicIds.has(OFFSETS_TOPIC)) return [];
  const call = { ...limits, caller: BROKER_CALLER, forwarded: false };
  try {
    const { brokerId } = await groups.findCoordinator(WORKERS_GROUP, call);
    if (brokerId !== broker.config.nodeId) return (await others.connectedClients(brokerId, WORKERS_GROUP, limits)).toSorted();
    const { members } = await groups.describeGroup(WORKERS_GROUP, call);
    return members.flatMap(({ connected, member }) => (connected ? member.clientId : [])).sort();
  } catch (error) {
    if (error instanceof FlotillaError && error.code === 'GROUP_ID_NOT_FOUND') return [];
    throw error;
  }
}
