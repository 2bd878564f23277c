/**
 * Comes as close to a consistent cut as Kafka's protocol allows. It reads the groups' offsets, then the ends of the logs, and then the
 * offsets again. If no offset has moved or is pending, no transaction with offsets has committed in between.
 *
 * That is not exact. A transaction's markers reach its partitions at slightly different times, and Kafka cannot be asked to wait.
 */
import { FlotillaError } from '../../../../base/errors.ts';
import type { PartitionCut } from '../../../../metadata/link-cuts.ts';
import type { LogBound, SourceGroup, SourceTopic } from '../../mirrors/source.ts';
import { findMirrorPairs, type SyncRound } from '../sync.ts';
import { isValidOffset, isValidPartitionCut, type SourceCut, type SourceOffsetAtCut, type SourceTopicCut } from './source-cut.ts';

/** How often the source is read in search of a moment in which no group commits. */
const ATTEMPTS = 3;
/**
 * A partition is left out if a transaction has been open for more offsets than this, as a hanging one is. A failover reads from the start
 * of the oldest open transaction, and that must not take long.
 */
const MAX_UNSTABLE_OFFSETS = 5_000_000;

type GroupOffsets = Map<string, SourceOffsetAtCut[]>;

/** Returns the attempt in which the fewest groups were committing. @throws The errors of LinkSource. */
export async function fetchNearCut(round: SyncRound): Promise<SourceCut> {
  const groups = await listGroups(round);
  let best: { readonly cut: SourceCut; readonly movedCount: number } | undefined;
  let before = await fetchOffsets(round, groups, false);
  for (let attempt = 1; ; attempt++) {
    const topics = await fetchTopics(round);
    const after = await fetchOffsets(round, groups, true);
    const movedCount = [...before].filter(([groupId, offsets]) => textOf(offsets) !== textOf(after.get(groupId))).length;
    const cut = { isExact: false, topics, hiddenTopicIds: undefined, groups: before };
    if (best === undefined || movedCount <= best.movedCount) best = { cut, movedCount };
    if (movedCount === 0 || attempt === ATTEMPTS) return best.cut;
    before = await fetchOffsets(round, groups, false);
  }
}

async function listGroups({ source, settings, signal }: SyncRound): Promise<SourceGroup[]> {
  if (!settings.copiesGroups) return [];
  const { groups, failure } = await source.groups(signal);
  if (failure !== undefined) throw failure;
  return groups.filter(({ groupId, protocolType }) => settings.groups(groupId) && !['connect', 'share'].includes(protocolType));
}

/**
 * With `requireStable`, a group is left out if a transaction is about to change its offsets. Otherwise any error fails the cut, because a
 * failover would delete the offsets of a group that the cut lacks. The exception is a group that the link may not read, and never copies.
 */
async function fetchOffsets({ source, signal }: SyncRound, groups: readonly SourceGroup[], requireStable: boolean): Promise<GroupOffsets> {
  const outcomes = groups.length === 0 ? [] : await source.groupOffsets(groups, requireStable, signal);
  const found: GroupOffsets = new Map();
  for (const [at, { groupId }] of groups.entries()) {
    const outcome = outcomes[at] ?? [];
    const error = outcome instanceof FlotillaError ? outcome : outcome.find(({ offset }) => offset instanceof FlotillaError)?.offset;
    if (error instanceof FlotillaError && !requireStable && error.code !== 'GROUP_AUTHORIZATION_FAILED') throw error;
    if (error !== undefined || outcome instanceof FlotillaError) continue;
    const offsets = outcome.map((each) => ({ ...each, offset: Number(each.offset), acknowledged: [] }));
    found.set(groupId, offsets.filter(isValidOffset));
  }
  return found;
}

function textOf(offsets: readonly SourceOffsetAtCut[] = []): string {
  const positions = offsets.map(({ topic, partition, offset }) => `${topic}/${partition}:${offset}`);
  return positions.sort().join();
}

async function fetchTopics(round: SyncRound): Promise<Map<string, SourceTopicCut>> {
  const mirrored = findMirrorPairs(round).map(({ original }) => original);
  // The stable offsets must be read before the ends, so that each transaction that is open at an end has begun at or above its result.
  const [starts, stables] = await Promise.all([fetchBounds(round, mirrored, 'start'), fetchBounds(round, mirrored, 'stable')]);
  const ends = await fetchBounds(round, mirrored, 'end');
  const topics = new Map<string, SourceTopicCut>();
  for (const { name, topicId, partitions } of round.metadata.topics.values()) {
    const cuts = partitions.map((_, partition): PartitionCut => {
      const key = `${name}/${partition}`;
      return { startOffset: starts.get(key) ?? -1, stableOffset: stables.get(key) ?? -1, endOffset: ends.get(key) ?? -1 };
    });
    const isUsable = (cut: PartitionCut) => isValidPartitionCut(cut) && cut.endOffset - cut.stableOffset <= MAX_UNSTABLE_OFFSETS;
    topics.set(name, { topicId, partitions: cuts.every(isUsable) ? cuts : undefined });
  }
  return topics;
}

/** Returns one bound of each partition whose leader answers, by `TOPIC/PARTITION`. */
async function fetchBounds({ source, signal }: SyncRound, topics: readonly SourceTopic[], bound: LogBound): Promise<Map<string, number>> {
  const all = topics.flatMap(({ name: topic, topicId, partitions }) =>
    partitions.map(({ leader, leaderEpoch }, partition) => ({ topic, topicId, partition, leader, leaderEpoch })),
  );
  const byLeader = Map.groupBy(all, ({ leader }) => leader);
  byLeader.delete(-1);
  const bounds = new Map<string, number>();
  const calls = Array.from(byLeader, async ([leader, led]) => {
    const offsets = await source.offsets(leader, led, bound, signal);
    for (const [at, { topic, partition }] of led.entries()) {
      const offset = offsets[at];
      if (typeof offset === 'number') bounds.set(`${topic}/${partition}`, offset);
    }
  });
  await Promise.all(calls);
  return bounds;
}
