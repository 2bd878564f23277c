/** Starts the queues of a mirror of Apache Kafka, which reveals only each share group's start offset. Delivery state is not copied. */
import { FlotillaError } from '../../../../base/errors.ts';
import type { Partition } from '../../../../broker/partition/partition.ts';
import type { QueueChange } from '../../../../queue/changes.ts';
import { MAX_GROUPS_PER_PARTITION } from '../../../queues/led-queues.ts';

/** Returns the changes that put each group's queue at its start offset. `offsets` is by group id. @throws GROUP_MAX_SIZE_REACHED. */
export function changesToStart(
  { state, logStartOffset, highWatermark }: Pick<Partition, 'state' | 'logStartOffset' | 'highWatermark'>,
  offsets: Readonly<Record<string, number>>,
  partitionCount: number,
): QueueChange[] {
  const wanted = new Map(Object.entries(offsets));
  if (wanted.size > MAX_GROUPS_PER_PARTITION) {
    const limit = `A partition can have ${MAX_GROUPS_PER_PARTITION} queues, and the source has ${wanted.size}.`;
    throw new FlotillaError('GROUP_MAX_SIZE_REACHED', `${limit} Leave some out with consumer.offset.group.filters.`);
  }
  const { groups } = state.queues ?? {};
  const changes: QueueChange[] = [];
  for (const [groupId, start] of wanted) {
    const offset = Math.min(Math.max(start, logStartOffset), highWatermark);
    if (groups?.get(groupId)?.nextOffset !== offset) changes.push({ type: 'started', groupId, offset, partitionCount });
  }
  return changes;
}
