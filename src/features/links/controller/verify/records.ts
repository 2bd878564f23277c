/** Has the mirrors' leaders compare their records with the source's, and collects their progress. */
import { FlotillaError } from '../../../../base/errors.ts';
import type { BrokerId, TopicId } from '../../../../base/ids.ts';
import { pause } from '../../../../base/pause.ts';
import { withTimeout } from '../../../../base/timeout.ts';
import { type CompareRequest, type PartitionProgress, withFailure } from '../../verify/protocol.ts';
import type { LinkContext, MirrorTopicImage } from '../context.ts';
import { fetchSourceEnds } from '../source-ends.ts';
import type { SyncRound } from '../sync.ts';

/** How long a broker has to report its progress. */
const BROKER_MS = 6_000;
/** A partition is given up after this many failed attempts without progress. They are RETRY_MS apart, and outlast an election. */
const MAX_FAILURES = 30;
const RETRY_MS = 1_000;
const TOPICS_PER_REQUEST = 200;

/**
 * Fixes the offsets up to which the topics are compared. The source must have all of them.
 * @throws LINK_SOURCE_FAILED.
 */
export async function planPartitions(round: SyncRound, topics: readonly MirrorTopicImage[]): Promise<PartitionProgress[]> {
  const compacted = await findCompactedOriginals(round, topics);
  const ends = await fetchSourceEnds(round, topics);
  return topics.flatMap(({ name, topicId, partitions, mirror }) => {
    const copied = mirror.promotion?.partitions ?? partitions.length;
    return (ends.get(name) ?? []).slice(0, copied).map((sourceEnd, partition): PartitionProgress => {
      const offsets = { sourceEnd, fromOffset: 0, toOffset: sourceEnd, position: 0, settledOffset: 0 };
      const counts = { records: 0, failures: 0 };
      return { topicId, partition, state: 'comparing', sourceCompacts: compacted.has(name), startsLater: false, ...offsets, ...counts };
    });
  });
}

/** Returns the names of the mirrors whose source topic is compacted. If the source hides a topic's settings, the mirror's own count. */
async function findCompactedOriginals({ source, signal }: SyncRound, topics: readonly MirrorTopicImage[]): Promise<Set<string>> {
  const compacted = new Set<string>();
  for (let at = 0; at < topics.length; at += TOPICS_PER_REQUEST) {
    const asked = topics.slice(at, at + TOPICS_PER_REQUEST);
    const sourceNames = asked.map(({ mirror }) => mirror.sourceName);
    const outcomes = await source.topicConfigs(sourceNames, signal);
    for (const [index, { name, configs }] of asked.entries()) {
      const settings = outcomes[index] ?? [];
      const atSource = settings instanceof FlotillaError ? undefined : settings.find(({ key }) => key === 'cleanup.policy')?.value;
      if ((atSource ?? configs.get('cleanup.policy'))?.includes('compact')) compacted.add(name);
    }
  }
  return compacted;
}

export function isComparing({ state }: PartitionProgress): boolean {
  return state === 'comparing';
}

/**
 * Asks the leaders of the unfinished partitions once, and resolves within a few seconds with the progress of all partitions.
 * @throws ABORTED.
 */
export async function advanceRecords(context: LinkContext, request: CompareRequest, signal: AbortSignal): Promise<PartitionProgress[]> {
  const { environment, metadata } = context.broker;
  const retryAtMs = environment.monotonicMs() + RETRY_MS;
  const advanced = new Map<PartitionProgress, PartitionProgress>();
  const leaderOf = ({ topicId, partition }: PartitionProgress) =>
    metadata.image.topics.get(topicId as TopicId)?.partitions[partition]?.leader;
  const calls = Array.from(Map.groupBy(request.partitions.filter(isComparing), leaderOf), async ([leader, partitions]) => {
    const answers = await askLeader(context, leader, { ...request, partitions }, signal);
    for (const [at, before] of partitions.entries()) advanced.set(before, giveUpIfStuck(before, answers[at] ?? before));
  });
  await Promise.all(calls);
  const willRetry = [...advanced.values()].some((progress) => isComparing(progress) && progress.problem !== undefined);
  if (willRetry) await pause(environment, Math.max(0, retryAtMs - environment.monotonicMs()), signal);
  return request.partitions.map((before) => advanced.get(before) ?? before);
}

async function askLeader(context: LinkContext, leader: BrokerId | undefined, request: CompareRequest, parent: AbortSignal) {
  const { partitions } = request;
  if (leader === undefined) return partitions.map((each) => withFailure(each, 'It has no leader here. See flotilla cluster health.'));
  try {
    return await withTimeout(context.broker.environment, BROKER_MS, parent, `asking broker ${leader} to compare its mirrors`, (signal) =>
      context.verifyPeerAt(leader).compare(request, signal),
    );
  } catch (error) {
    if (parent.aborted || !(error instanceof FlotillaError)) throw error;
    return partitions.map((each) => withFailure(each, error.message));
  }
}

function giveUpIfStuck(before: PartitionProgress, after: PartitionProgress): PartitionProgress {
  if (after.position > before.position) return { ...after, failures: 0 };
  return isComparing(after) && after.failures >= MAX_FAILURES ? { ...after, state: 'unchecked' } : after;
}
