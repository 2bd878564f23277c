/** Finds the first record after a position in any broker's partitions. */

import { type UnreadRecords, unreadAt } from '../../../base/lag.ts';
import { withTimeout } from '../../../base/timeout.ts';
import { BROKER_CALLER } from '../../access/caller.ts';
import { imageOfTopic } from '../../coordinators/topic.ts';
import { MAX_TIMED_OFFSETS, type PartitionOffset, recordTimes } from '../health/survey.ts';
import type { ClusterContext } from '../other-brokers.ts';

/**
 * Positions without an answer in time are left out. `nearest` asks the local replica if there is one, which saves a call, but may not know
 * the newest records.
 */
export async function findUnread<Position extends PartitionOffset>(
  { broker, others }: ClusterContext,
  positions: readonly Position[],
  replica: 'leader' | 'nearest',
  timeoutMs: number,
): Promise<Map<Position, UnreadRecords>> {
  const { metadata, partitions, config, environment } = broker;
  const byBroker = Map.groupBy(positions, ({ topic, partition }) => {
    const image = imageOfTopic(metadata.image, topic);
    const isLocal = replica === 'nearest' && image !== undefined && partitions.get(image.topicId, partition) !== undefined;
    return isLocal ? config.nodeId : image?.partitions[partition]?.leader;
  });
  const answers = Array.from(byBroker, async ([brokerId, all]) => {
    if (brokerId === undefined) return [];
    const asked = all.slice(0, MAX_TIMED_OFFSETS);
    const ask = (signal: AbortSignal) =>
      brokerId === config.nodeId
        ? recordTimes(broker, asked, true, { caller: BROKER_CALLER, signal })
        : others.recordTimes(brokerId, asked, { signal, timeoutMs });
    const columns = await withTimeout(environment, timeoutMs, undefined, 'unread records', ask).catch(() => undefined);
    return columns === undefined ? [] : asked.map((position, at) => [position, unreadAt(columns, at)] as const);
  });
  return new Map((await Promise.all(answers)).flat());
}
