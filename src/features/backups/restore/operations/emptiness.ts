/**
 * Checks that a restore has nothing to overwrite. Empty topics do not count, nor do those in which brokers and workers keep their own
 * state.
 */

import { FlotillaError } from '../../../../base/errors.ts';
import { isInternal, isWorkersOwn } from '../../../../base/internal-topics.ts';
import type { CallLimits } from '../../../../broker/operations/call.ts';
import { liveWorkers } from '../../../../broker/operations/cluster/workers.ts';
import { describeAtLeaders } from '../../../../broker/operations/topics/describe-topic.ts';
import { CONFIGS_TOPIC } from '../../../../contracts/connect-state.ts';
import { CATALOG_TOPIC } from '../../../../contracts/sql-state.ts';
import type { MetadataImage } from '../../../../metadata/image.ts';
import type { QueueOperations } from '../../../queues/operations/served.ts';

/** @throws INVALID_REQUEST, and retriable ones if a leader does not answer. */
export async function checkEmpty(operations: QueueOperations, { topicIds }: MetadataImage, limits: CallLimits): Promise<void> {
  const workers = await liveWorkers(operations, limits);
  // Running workers are refused, because they would continue from their old offsets in the restored topics.
  if (workers.length > 0)
    throw new FlotillaError(
      'INVALID_REQUEST',
      `Stop the workers, and start them after the restore. These are running: ${workers.join(', ')}.`,
    );
  for (const name of [...topicIds.keys()].filter(holdsUsersData)) {
    const { partitions } = await describeAtLeaders(operations, { ...limits, forwarded: false }, { name, includeSegments: false });
    if (partitions.some(({ log }) => log !== undefined && log.highWatermark > 0)) {
      const advice = 'Use a new cluster, or stop the clients and delete the topic.';
      throw new FlotillaError('INVALID_REQUEST', `A restore needs an empty cluster, but topic ${name} has records. ${advice}`);
    }
    if (partitions.some(({ log }) => log === undefined))
      throw new FlotillaError(
        'LEADER_NOT_AVAILABLE',
        `Topic ${name} may have records, since one of its leaders does not answer. Try again.`,
      );
  }
}

export function holdsUsersData(topic: string): boolean {
  return isWorkersOwn(topic) ? topic === CONFIGS_TOPIC || topic === CATALOG_TOPIC : !isInternal(topic);
}
