/** The records of the queues that this broker leads, by state. */
import type { Queue } from '../queues/queue.ts';
import { MAX_GROUPS } from './groups.ts';

export interface QueueRecords {
  readonly group: string;
  readonly topic: string;
  /** Unread records count as waiting, even if they are delayed. */
  readonly counts: { waiting: number; delayed: number; in_work: number; dead: number };
}

/** Sums the partitions of each queue. Only the first {@link MAX_GROUPS} queues by name are reported. */
export function recordsOfQueues(queues: Iterable<Queue>): QueueRecords[] {
  const byName = Map.groupBy(queues, ({ groupId, context }) => `${context.partition.topic} ${groupId}`);
  const reported = [...byName].sort(([a], [b]) => (a < b ? -1 : 1)).slice(0, MAX_GROUPS);
  return reported.map(([, partitions]) => {
    const counts = { waiting: 0, delayed: 0, in_work: 0, dead: 0 };
    for (const { state, context } of partitions) {
      const delayed = state.open.after(context.clock.earliestMs()).count;
      counts.waiting += state.open.size - state.locks.size - delayed + Math.max(0, context.partition.highWatermark - state.nextOffset);
      counts.waiting -= context.ids.state?.skipped.count(state.nextOffset, context.partition.highWatermark) ?? 0;
      counts.delayed += delayed;
      counts.in_work += state.locks.size;
      counts.dead += state.dead.size;
    }
    const { groupId, context } = partitions[0] as Queue;
    return { group: groupId, topic: context.partition.topic, counts };
  });
}
