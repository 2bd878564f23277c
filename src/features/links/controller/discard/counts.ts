/** Counts the records that only this cluster has in the topics of a link, by comparing the bounds of both clusters' logs. */
import { FlotillaError } from '../../../../base/errors.ts';
import type { MirrorTopic } from '../../../../contracts/links.ts';
import type { TopicImage } from '../../../../metadata/image.ts';
import type { LinkContext, MirrorTopicImage } from '../context.ts';
import { describeTopics } from '../describe.ts';
import { fetchSourceEnds } from '../source-ends.ts';
import type { SyncRound } from '../sync.ts';

/** How long the leaders of one topic have to answer. */
const LEADERS_MS = 5_000;
/** How many topics are asked about at the same time. */
const TOPICS_AT_ONCE = 50;

/** The offset of a log's first record, and the offset after its last committed one. */
export interface LogBounds {
  readonly start: number;
  readonly end: number;
}

/** The bounds of this cluster's logs, by the topic's name and then by partition. */
export type LocalBounds = ReadonlyMap<string, readonly LogBounds[]>;

/** How a copy and its original differ. The counts are of offsets. */
export interface CopyCounts {
  readonly topic: MirrorTopicImage;
  readonly writtenHere: number;
  /** What the source has beyond the copied records. */
  readonly writtenAtSource: number;
  readonly expiredAtSource: number;
  /** True if the source's log ends before the copied records do, or if the mirror has found that it has other records. */
  readonly hasSourceLostRecords: boolean;
}

/** @throws LEADER_NOT_AVAILABLE, which clients retry. */
export async function fetchLocalBounds(context: LinkContext, topics: readonly TopicImage[], signal: AbortSignal): Promise<LocalBounds> {
  const bounds = new Map<string, LogBounds[]>();
  const fetchOne = async ({ name }: TopicImage) => {
    const partitions = await context.describeLogs(name, { signal, timeoutMs: LEADERS_MS });
    const ofTopic = partitions.map(({ partition, log }) => {
      if (log === undefined) throw uncountable(name, partition);
      return { start: log.logStartOffset, end: log.highWatermark };
    });
    bounds.set(name, ofTopic);
  };
  for (let at = 0; at < topics.length; at += TOPICS_AT_ONCE) await Promise.all(topics.slice(at, at + TOPICS_AT_ONCE).map(fetchOne));
  return bounds;
}

/**
 * Compares copies with their originals, which must exist. `local` must have been read before the call, so that a mirror which is still
 * copying is never ahead of the source's bounds.
 * @throws LINK_SOURCE_FAILED, LEADER_NOT_AVAILABLE.
 */
export async function countCopies(round: SyncRound, copies: readonly MirrorTopicImage[], local: LocalBounds): Promise<CopyCounts[]> {
  const byLink = Map.groupBy(copies, ({ mirror }) => mirror.link);
  const described = await Promise.all(Array.from(byLink.values(), (topics) => describeTopics(round.context, topics, round.signal)));
  const states = new Map(described.flat().map((topic) => [topic.name, topic.partitions]));
  const [starts, ends] = await Promise.all([fetchSourceEnds(round, copies, 'start'), fetchSourceEnds(round, copies, 'end')]);
  return copies.map((topic) => {
    const { name } = topic;
    const source = (ends.get(name) ?? []).map((end, partition) => ({ start: starts.get(name)?.[partition] ?? 0, end }));
    return countCopy(topic, states.get(name) ?? [], local.get(name) ?? [], source);
  });
}

function countCopy(
  topic: MirrorTopicImage,
  states: MirrorTopic['partitions'],
  local: readonly LogBounds[],
  source: readonly LogBounds[],
): CopyCounts {
  const counts = { writtenHere: 0, writtenAtSource: 0, expiredAtSource: 0, hasSourceLostRecords: false };
  for (const [partition, { start, end }] of local.entries()) {
    // A partition that was added after the promotion has no state, and has copied nothing.
    const { state = 'promoted', switchOffset = 0, transactions = [] } = states[partition] ?? {};
    if (state === 'unavailable' || state === 'promoting') throw uncountable(topic.name, partition);
    const copiedEnd = state === 'promoted' ? switchOffset : end;
    const original = source[partition] ?? { start: 0, end: 0 };
    // The promotion has written one marker for each transaction that it aborted.
    if (state === 'promoted') counts.writtenHere += Math.max(0, end - Math.max(start, copiedEnd + transactions.length));
    counts.writtenAtSource += Math.max(0, original.end - copiedEnd);
    counts.expiredAtSource += Math.max(0, Math.min(original.start, copiedEnd) - start);
    counts.hasSourceLostRecords ||= original.end < copiedEnd || state === 'stopped' || state === 'diverged';
  }
  return { topic, ...counts };
}

function uncountable(topic: string, partition: number): FlotillaError {
  const advice = 'Try again, or see flotilla cluster health.';
  return new FlotillaError(
    'LEADER_NOT_AVAILABLE',
    `The records of ${topic}/${partition} cannot be counted, because its leader is not ready. ${advice}`,
  );
}
