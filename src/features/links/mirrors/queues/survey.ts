/** Asks a link's source cluster, if it runs Flotilla, which queues it has and what their settings are. It runs on the controller. */
import type { Environment } from '../../../../base/environment.ts';
import { withTimeout } from '../../../../base/timeout.ts';
import type { QueueBounds, SourceQueueGroup } from '../../../../gen/flotilla/v1/link_queues_pb.ts';
import type { LinkSource, SourceTopic } from '../source.ts';
import { callSource } from '../source-call.ts';

export type { QueueBounds, SourceQueueGroup };

/** The timeout for each of the source's brokers, so that one that hangs does not delay the next round for the others. */
const BROKER_MS = 5_000;

/** What is needed to ask a link's source cluster about its queues. */
interface SurveyContext {
  readonly source: LinkSource;
  /** The link's filter for group names, as text. The source reports only the groups that match. */
  readonly groupFilter: string;
  readonly environment: Environment;
  readonly signal: AbortSignal;
}

/** The queues of one topic of the source. */
export interface TopicQueues {
  readonly groupIds: Set<string>;
  /** The partitions that no leader has answered for. */
  readonly missing: Set<number>;
  hasHiddenGroups: boolean;
  locks: number;
  /** The milliseconds since a worker last took or ended a job, or Infinity. */
  idleMs: number;
  /** The number of schedules that are not paused. */
  schedules: number;
}

/** The settings of the queue groups at a link's source cluster, by group id, and that cluster's defaults. */
export interface SourceQueueSettings {
  readonly groups: ReadonlyMap<string, SourceQueueGroup>;
  /** The groups whose settings the link's user may not read. */
  readonly hidden: ReadonlySet<string>;
  readonly defaults: QueueBounds | undefined;
}

/**
 * Asks the source's leaders which queues the topics have, and resolves with a summary by topic id.
 * @throws The errors of LinkSource, if no leader answers.
 */
export async function surveyQueues({ source, groupFilter, environment, signal }: SurveyContext, topics: readonly SourceTopic[]) {
  const found = new Map<string, TopicQueues>();
  const byLeader = new Map<number, Set<string>>();
  for (const { topicId, partitions } of topics) {
    const counts = { locks: 0, idleMs: Number.POSITIVE_INFINITY, schedules: 0 };
    found.set(topicId, { groupIds: new Set(), missing: new Set(partitions.keys()), hasHiddenGroups: false, ...counts });
    for (const { leader } of partitions) if (leader >= 0) byLeader.getOrInsertComputed(leader, () => new Set<string>()).add(topicId);
  }
  const answers = await Promise.allSettled(
    Array.from(byLeader, ([leader, ids]) =>
      withTimeout(environment, BROKER_MS, signal, `asking the source's broker ${leader} for its queues`, (own) =>
        callSource(source, leader, { case: 'queueSurvey', value: { groupFilter, topicIds: [...ids] } }, own),
      ),
    ),
  );
  if (answers[0]?.status === 'rejected' && answers.every(({ status }) => status === 'rejected')) throw answers[0].reason;
  for (const each of answers.flatMap((answer) => (answer.status === 'fulfilled' ? answer.value.surveyedTopics : []))) {
    const topic = found.get(each.topicId);
    if (topic === undefined) continue;
    for (const groupId of each.groupIds) topic.groupIds.add(groupId);
    for (const partition of each.partitions) topic.missing.delete(partition);
    topic.hasHiddenGroups ||= each.hasHiddenGroups;
    topic.locks += each.locks;
    topic.idleMs = Math.min(topic.idleMs, each.idleMs ?? topic.idleMs);
    topic.schedules = Math.max(topic.schedules, each.schedules);
  }
  return found;
}

/** @throws The errors of LinkSource. */
export async function readQueueSettings({ source, groupFilter, signal }: SurveyContext): Promise<SourceQueueSettings> {
  const groups = new Map<string, SourceQueueGroup>();
  const hidden = new Set<string>();
  for (let after = ''; ;) {
    const { queueSettings: page } = await callSource(source, undefined, { case: 'queueSettings', value: { groupFilter, after } }, signal);
    for (const group of page?.groups ?? []) groups.set(group.groupId, group);
    for (const groupId of page?.hidden ?? []) hidden.add(groupId);
    const last = [page?.groups.at(-1)?.groupId ?? '', page?.hidden.at(-1) ?? ''].sort()[1] as string;
    if (!page?.hasMore || last <= after) return { groups, hidden, defaults: page?.defaults };
    after = last;
  }
}
