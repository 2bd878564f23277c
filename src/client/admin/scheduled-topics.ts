/** Finds the topics that have schedules. It asks all brokers, because every replica of a topic's partition 0 knows its schedules. */
import { create } from '@bufbuild/protobuf';
import { FlotillaError } from '../../base/errors.ts';
import { ListScheduledTopicsRequestSchema, Schedules } from '../../gen/flotilla/v1/schedule_pb.ts';
import { type CallOptions, fromWire } from '../cluster/calls.ts';
import type { Cluster } from '../cluster/cluster.ts';
import { callBroker, fetchMetadata, withCancellation } from '../cluster/each-broker.ts';
import { NO_TOPIC } from '../cluster/metadata-cache.ts';

/** A summary of one topic's schedules. The caller sees the names and the problem only with the right to read the topic. */
export interface ScheduledTopic {
  readonly topic: string;
  readonly topicId: string;
  /** True if the leader of the topic's partition 0 answered. That leader runs the schedules, so they send nothing while there is none. */
  readonly hasLeader: boolean;
  readonly schedules: number;
  readonly paused: number;
  /** The number of schedules with a problem, and the first of them. */
  readonly failing: { readonly count: number; readonly name: string | undefined; readonly problem: string | undefined };
  /**
   * The number of ticks (firings) that the topic's schedules have ever skipped, with the name of the schedule and the time of the last
   * skip. `at` is in milliseconds since the epoch.
   */
  readonly skipped: { readonly count: number; readonly name: string | undefined; readonly at: number | undefined };
}

/** Asks all brokers for the topics that have schedules, and sorts them by name. `silent` has the ids of the brokers that did not answer. */
export async function findScheduledTopics(cluster: Cluster, call: CallOptions): Promise<{ topics: ScheduledTopic[]; silent: number[] }> {
  const { brokers } = await fetchMetadata(cluster, [NO_TOPIC], call);
  const request = create(ListScheduledTopicsRequestSchema);
  const answers = await withCancellation(cluster, call, (signal) =>
    Promise.all(
      brokers.map((broker) =>
        callBroker(cluster, broker, signal, async (channel, options) => {
          const { error, topics } = await channel.unary(Schedules.method.listScheduledTopics, request, options);
          if (error !== undefined) throw fromWire(error);
          return topics;
        }),
      ),
    ),
  );
  const reports = answers.flatMap((answer) => (answer instanceof FlotillaError ? [] : answer));
  reports.sort((a, b) => Number(a.isLeader) - Number(b.isLeader) || a.leaderEpoch - b.leaderEpoch);
  const topics = Array.from(new Map(reports.map((each) => [each.topic, each])).values(), (each) => ({
    topic: each.topic,
    topicId: each.topicId,
    hasLeader: each.isLeader,
    schedules: each.schedules,
    paused: each.paused,
    failing: { count: each.failing, name: each.failingName, problem: each.problem },
    skipped: { count: each.skipped, name: each.skippedName, at: each.skippedAtMs },
  }));
  return {
    topics: topics.filter(({ schedules }) => schedules > 0).sort((a, b) => (a.topic < b.topic ? -1 : 1)),
    silent: brokers.filter((_, at) => answers[at] instanceof FlotillaError).map(({ brokerId }) => brokerId),
  };
}

/**
 * Checks that no schedules can be missing from a list.
 * @throws FlotillaError BROKER_NOT_AVAILABLE if all replicas of some topic's partition 0 are on silent brokers
 */
export async function checkComplete(cluster: Cluster, silent: readonly number[], call: CallOptions): Promise<void> {
  if (silent.length === 0) return;
  const { topics } = await fetchMetadata(cluster, [], call);
  const unknown = topics.find(({ partitions }) => partitions[0]?.replicas.every((brokerId) => silent.includes(brokerId)));
  if (unknown === undefined) return;
  throw new FlotillaError(
    'BROKER_NOT_AVAILABLE',
    `The list of schedules may be incomplete, because no replica of ${unknown.name}-0 answers. List the schedules of one topic, or try again.`,
  );
}
