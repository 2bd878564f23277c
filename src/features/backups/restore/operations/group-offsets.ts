/** Gives the groups their offsets from a backup for a restored topic. */
import { concurrently } from '../../../../base/concurrently.ts';
import { FlotillaError } from '../../../../base/errors.ts';
import { OFFSETS_TOPIC } from '../../../../base/internal-topics.ts';
import { imageOfTopic } from '../../../../broker/coordinators/topic.ts';
import type { CallLimits } from '../../../../broker/operations/call.ts';
import { noGroups } from '../../../../coordinator/group/state/apply.ts';
import { buildCarriedOffsetRecords, restoreGroupsImage } from '../coordinators.ts';
import type { CarryOffsetsRequest, RestoreContext } from './context.ts';

const CONCURRENT_CALLS = 16;

/**
 * Has every group coordinator restore its offsets for the topic. This precedes the topic's creation, so that a running group finds its
 * offsets as soon as it is assigned the partitions.
 */
export function carryAll(context: RestoreContext, request: Omit<CarryOffsetsRequest, 'partition'>, limits: CallLimits): Promise<void> {
  const { metadata } = context.operations.broker;
  return concurrently(imageOfTopic(metadata.image, OFFSETS_TOPIC)?.partitions ?? [], CONCURRENT_CALLS, ({ partition, leader }) => {
    if (leader === undefined)
      throw new FlotillaError('COORDINATOR_NOT_AVAILABLE', `${OFFSETS_TOPIC}/${partition} has no leader. Try again.`);
    return context.carryAt(leader, { ...request, partition }, limits);
  });
}

/** @throws NOT_COORDINATOR, COORDINATOR_LOAD_IN_PROGRESS, INVALID_REQUEST, and the errors of Bucket. */
export async function carryOffsets(
  context: RestoreContext,
  { partition, origin, clusterId, backupId, topicId, to }: CarryOffsetsRequest,
  { signal }: CallLimits,
): Promise<void> {
  const { sources, coordinators, operations } = context;
  const coordinator = coordinators.at(partition);
  const source = await sources.open({ origin, clusterId, backupId }, signal);
  const { topics, topicIds } = source.backup.image;
  const from = topics.get(topicId);
  const offsetsId = topicIds.get(OFFSETS_TOPIC);
  if (from === undefined) throw new FlotillaError('INVALID_REQUEST', `Backup ${backupId} has no topic with the id ${topicId}.`);
  if (offsetsId === undefined) return;
  const nowMs = operations.broker.steadyClock.believedMs();
  const stored = await restoreGroupsImage(source, { topicId: offsetsId, partition }, nowMs, signal);
  const recordsOf = (groupId: string, live: typeof stored) => buildCarriedOffsetRecords(stored, live, groupId, { from, to }, nowMs);
  const groupIds = [...stored.groups.keys(), ...(stored.shareGroups?.keys() ?? [])].filter((id) => recordsOf(id, noGroups).length > 0);
  await concurrently(groupIds, CONCURRENT_CALLS, (id) =>
    coordinator.run((live) => ({ records: recordsOf(id, live), response: undefined })),
  );
}
