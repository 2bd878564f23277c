/** Keeps a new sink from building its copy of a table from a topic that has lost rows. */
import type { TopicInfo } from '../../../client/index.ts';
import { ConnectorError } from '../../api/errors.ts';
import { SweepLog } from '../../cluster/sweep-log.ts';
import type { Attempt } from '../attempt.ts';
import { fetchRanges, isExpired } from '../resync-reader.ts';
import { fetchCommitted } from '../sink-sweeps.ts';
import { isChosenBySource } from './retention.ts';

const START_KEY = 'consumer.override.auto.offset.reset';

/** @throws ConnectorError if the sink would begin to read a captured table whose oldest records are gone, and its user has not said so */
export async function requireWholeTables(attempt: Attempt, group: string, names: readonly string[]): Promise<void> {
  const { client, job, signal } = attempt;
  if (job.config[START_KEY] !== undefined) return;
  for (const topic of await client.admin.listTopics({ names, signal })) {
    if (!(await hasLostRows(attempt, topic))) continue;
    const committed = await fetchCommitted(attempt, group, topic.name);
    if (committed.size > 0) continue;
    throw new ConnectorError(
      `The topic ${topic.name} has lost its oldest records, so a new copy of its table would lack rows. If the table has a key, give ` +
        `the topic cleanup.policy=compact, and its source reads the table again. To copy only what is left, set ${START_KEY}=earliest.`,
    );
  }
}

async function hasLostRows(attempt: Attempt, { name: topic, topicId, configs }: TopicInfo): Promise<boolean> {
  // A source resyncs a compacted topic that has lost rows.
  if (configs['cleanup.policy'] === 'compact') return false;
  const ranges = (await fetchRanges(attempt, { topic, topicId })) ?? [];
  if (ranges.every(({ start }) => start === 0)) return false;
  const prefixes = await attempt.supervisor.otherSources(topic);
  const isTable = isChosenBySource(configs) || prefixes.some((prefix) => topic.startsWith(`${prefix}.`));
  if (!isTable) return false;
  const log = new SweepLog(attempt, attempt.job.connector);
  await log.sync(attempt.signal);
  const notice = log.noticeOf(topic);
  return notice?.topicId !== topicId || isExpired(notice, ranges);
}
