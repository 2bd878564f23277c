/** Refuses to compact a topic that has records from before it gained partitions, for the reason that compacted-growth.ts gives. */
import { quotedCommand } from '../../../base/command-line.ts';
import { FlotillaError } from '../../../base/errors.ts';
import { pause } from '../../../base/pause.ts';
import type { TopicImage } from '../../../metadata/image.ts';
import { type Call, type CallLimits, withCallTimeout } from '../call.ts';
import type { AssumedChange, ClusterContext } from '../other-brokers.ts';
import { changedConfigOf } from './change-effect.ts';
import { findUnread } from './unread-records.ts';

/** How long to wait for the leaders' answers, and before asking again those that gave none. */
const LOOKUP_MS = 5_000;
const RETRY_MS = 100;

/**
 * Checks a change of the settings of a topic, or of the defaults that all `topics` may inherit.
 * @throws INVALID_CONFIG, or REQUEST_TIMED_OUT if the age of a topic's records stays unknown.
 */
export async function refuseLateCompaction(
  context: ClusterContext,
  call: Call,
  topics: Iterable<TopicImage>,
  change: AssumedChange,
): Promise<void> {
  for (const topic of topics) {
    const { name, partitions, keysMovedAtMs } = topic;
    if (keysMovedAtMs === undefined) continue;
    const { before, after } = changedConfigOf(context.broker, topic, change);
    if (before.compacts || !after.compacts) continue;
    const what = `asking the leaders of ${name} for their oldest records`;
    const isMixed = await withCallTimeout(context.broker, call, what, (limits) => hasRecordsUntil(context, topic, keysMovedAtMs, limits));
    if (!isMixed) continue;
    const accept = quotedCommand`flotilla topic alter ${name} --partitions=${partitions.length} --force`;
    throw new FlotillaError(
      'INVALID_CONFIG',
      `${name} has records from before it gained partitions. Their keys have moved, so compaction would keep their old values for ever. ` +
        `Copy the records to a new topic, or wait until they have expired. If the producers choose each record's partition themselves, run ${accept} first.`,
    );
  }
}

/** Whether the first record of any partition has a timestamp up to this time. */
async function hasRecordsUntil(context: ClusterContext, topic: TopicImage, timeMs: number, { signal }: CallLimits): Promise<boolean> {
  let unknown = topic.partitions.map(({ partition }) => ({ topic: topic.name, partition, offset: 0 }));
  for (;;) {
    const first = await findUnread(context, unknown, 'leader', LOOKUP_MS);
    if ([...first.values()].some(({ time }) => typeof time === 'number' && time <= timeMs)) return true;
    unknown = unknown.filter((position) => first.get(position)?.time === undefined);
    if (unknown.length === 0) return false;
    await pause(context.broker.environment, RETRY_MS, signal);
    signal.throwIfAborted();
  }
}
