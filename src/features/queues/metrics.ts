/** The metrics of the queues that this broker leads. */

import { MAX_GROUPS } from '../../broker/metrics/groups.ts';
import type { Metric } from '../../broker/metrics/metric.ts';
import type { QueueHost } from './host.ts';
import type { Queue } from './queue.ts';

interface QueueRecords {
  readonly group: string;
  readonly topic: string;
  /** The number of records in each state. Unread records count as waiting, even if they are delayed. */
  readonly counts: { waiting: number; delayed: number; in_work: number; dead: number };
}

/** A queue is live if a worker has sent a request within this time. A waiting worker sends one at least every minute. */
const LIVE_MS = 90_000;
/** The limit on live queues that get their own series. */
const MAX_LIVE_QUEUES = 2_000;

/**
 * Chooses the queues that get their own metric series, and returns the partitions of each. Queues with active workers are included up to
 * {@link MAX_LIVE_QUEUES}, and idle ones only while the total stays within {@link MAX_GROUPS}. The most recently used idle queues are
 * preferred, because a queue whose workers have just failed still needs its alert.
 */
function reportedQueues(queues: Iterable<Queue>): Queue[][] {
  const byName = Map.groupBy(queues, ({ groupId, context }) => `${context.partition.topic} ${groupId}`);
  const ranked = Array.from(byName, ([name, partitions]) => {
    const requestedMs = partitions.reduce((latest, queue) => Math.max(latest, queue.requestedMs), -Number.MAX_VALUE);
    const isLive = (partitions[0] as Queue).context.environment.monotonicMs() - requestedMs < LIVE_MS;
    return { name, partitions, requestedMs, isLive };
  });
  ranked.sort((a, b) => b.requestedMs - a.requestedMs || (a.name < b.name ? -1 : 1));
  const reported = ranked.filter(({ isLive }, rank) => rank < (isLive ? MAX_LIVE_QUEUES : MAX_GROUPS));
  return reported.sort((a, b) => (a.name < b.name ? -1 : 1)).map(({ partitions }) => partitions);
}

/** Sums the partitions of each reported queue. */
function recordsOfQueues(queues: Iterable<Queue>): QueueRecords[] {
  return reportedQueues(queues).map((partitions) => {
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

export const queueMetrics: readonly Metric<QueueHost>[] = [
  {
    name: 'flotilla_queue_records',
    type: 'gauge',
    help: `Records of a queue in the partitions that this broker leads, by state: \`waiting\`, \`delayed\`, \`in_work\` or \`dead\`. A delayed record counts as waiting until a worker's request has passed it. Reported for up to ${MAX_LIVE_QUEUES} queues with workers. If those are fewer than ${MAX_GROUPS}, the most recently used others fill up to that number.`,
    labels: ['topic', 'group', 'state'],
    read: (host) =>
      recordsOfQueues(host.queues()).flatMap(({ topic, group, counts }) =>
        Object.entries(counts).map(([state, value]) => ({ labels: { topic, group, state }, value })),
      ),
  },
  {
    name: 'flotilla_queue_events_total',
    type: 'counter',
    help: 'What happened to records in the queues that this broker leads: `delivered`, `accepted`, `released` (for a retry), `timed_out` (a lock expired), `died`, `duplicate` (of a job with its id) or `cancelled`.',
    labels: ['event'],
    read: (host) => Object.entries(host.context.counts).map(([event, value]) => ({ labels: { event }, value })),
  },
];
