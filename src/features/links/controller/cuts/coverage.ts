/** Decides whether a link's mirrors have reached a cut of their source, and which of them it covers. The functions are pure. */
import type { TopicId } from '../../../../base/ids.ts';
import type { LinkCuts, OffsetAtCut, PartitionCut, TopicCut } from '../../../../metadata/link-cuts.ts';
import type { LeaderMirrorStatus, MirrorTopicImage } from '../context.ts';
import type { SourceCut } from './source-cut.ts';

/** How long a cut waits for a topic that no cut has covered yet. A topic that takes longer must not hold up the others. */
const NEW_TOPIC_WAIT_MS = 15_000;

/** A cut that the mirrors may not have reached yet. */
export interface PendingCut {
  readonly source: SourceCut;
  /** When it was requested, by the wall clock and by the monotonic clock. */
  readonly takenAtMs: number;
  readonly requestedMs: number;
  /** The mirrors that existed when it was requested. */
  readonly mirrorIds: ReadonlySet<TopicId>;
}

/** What the controller knows of a link's mirrors at the monotonic time `nowMs`. */
export interface MirrorSurvey {
  readonly mirrors: readonly MirrorTopicImage[];
  readonly statusOf: (topicId: TopicId, partition: number) => LeaderMirrorStatus | undefined;
  /** True if the metadata has a cut of the link. */
  readonly hasCut: boolean;
  /** The topics' cuts in the metadata. */
  readonly recorded: LinkCuts['topics'];
  /** The source's names of the topics for which the last recorded cut had no mirror. */
  readonly uncopied: ReadonlySet<string>;
  /** Returns true if the link should have a mirror of the source's topic. */
  readonly isWanted: (name: string) => boolean;
  readonly nowMs: number;
}

/** What would go into the metadata for a cut. */
export interface Coverage {
  readonly topics: ReadonlyMap<TopicId, TopicCut>;
  readonly uncopied: readonly string[];
  /** The names of the topics that the cut should wait for. It is ready to be recorded if there are none. */
  readonly awaited: readonly string[];
}

/** `reached`: the mirror has all records of the cut. `behind`: it may get there. `broken`: it does not follow this source any more. */
type Progress = 'reached' | 'behind' | 'broken';

export function findCoverage(cut: PendingCut, survey: MirrorSurvey): Coverage {
  const { mirrors, recorded, nowMs } = survey;
  const isYoung = nowMs - cut.requestedMs < NEW_TOPIC_WAIT_MS;
  const coversAny = mirrors.some(({ topicId }) => recorded.get(topicId)?.isCovered);
  const topics = new Map<TopicId, TopicCut>();
  const awaited: string[] = [];
  for (const topic of mirrors) {
    const before = recorded.get(topic.topicId);
    const partitions = partitionsAtCut(cut, topic);
    const progress = progressOf(cut, survey, topic, partitions);
    // A mirror is covered only if the recorded cut has kept its compaction and its uploads behind this one (limits.ts).
    const wasLimited = survey.hasCut && (before === undefined || before.isCovered || before.partitions.length > 0);
    const isCovered = progress === 'reached' && wasLimited;
    topics.set(topic.topicId, { isCovered, partitions: typeof partitions === 'string' || progress === 'broken' ? [] : partitions });
    if (progress !== 'behind') continue;
    const mayJoin = coversAny ? isYoung && isNearlyCurrent(survey, topic) : !isFailing(survey, topic);
    if (before?.isCovered || mayJoin) awaited.push(topic.name);
  }

  const copied = new Set(mirrors.map(({ mirror }) => mirror.sourceName));
  const uncopied = [...cut.source.topics.keys()].filter((name) => survey.isWanted(name) && !copied.has(name)).sort();
  if (isYoung) awaited.push(...uncopied.filter((name) => !survey.uncopied.has(name)));
  return { topics, uncopied, awaited };
}

/**
 * Returns where the mirror's source topic stood at the cut. The result is `unread` if the cut does not tell, and `gone` if the source had
 * deleted the topic. It is an empty list if the source created the topic only after the cut.
 */
export function partitionsAtCut(cut: PendingCut, { topicId, mirror }: MirrorTopicImage): readonly PartitionCut[] | 'unread' | 'gone' {
  const { topics, hiddenTopicIds } = cut.source;
  const found = topics.get(mirror.sourceName);
  if (found !== undefined && (mirror.sourceTopicId === '' || mirror.sourceTopicId === found.topicId)) return found.partitions ?? 'unread';
  if (cut.mirrorIds.has(topicId)) return hiddenTopicIds?.has(mirror.sourceTopicId) ? 'unread' : 'gone';
  // A reversed topic has records from before it became a mirror, so an older cut says nothing about it.
  const cameLater = hiddenTopicIds !== undefined && !hiddenTopicIds.has(mirror.sourceTopicId) && !mirror.isReversed;
  return cameLater ? [] : 'unread';
}

function progressOf(
  cut: PendingCut,
  survey: MirrorSurvey,
  topic: MirrorTopicImage,
  partitions: ReturnType<typeof partitionsAtCut>,
): Progress {
  const statuses = statusesOf(survey, topic);
  const hasStopped = statuses.some((led) => ['stopped', 'diverged', 'sealed'].includes(led?.status.state ?? ''));
  if (partitions === 'gone' || hasStopped) return 'broken';
  if (partitions === 'unread') return 'behind';
  // A source whose log has become shorter was restored. Its mirror is about to stop, and the cut would roll back what only it has.
  const earlier = survey.recorded.get(topic.topicId);
  if (earlier?.isCovered && earlier.partitions.some(({ endOffset }, at) => endOffset > (partitions[at]?.endOffset ?? 0))) return 'behind';

  const ageMs = survey.nowMs - cut.requestedMs;
  const hasReached = ({ endOffset }: PartitionCut, at: number) => {
    const led = statuses[at];
    // A gap may be a record that the source removed because of a transaction after the cut. Only a cut from after the gap has that one.
    const hasLaterGap = (led?.gapAgeMs ?? Number.POSITIVE_INFINITY) < ageMs;
    return led?.status.state === 'copying' && led.status.endOffset >= endOffset && !hasLaterGap;
  };
  return partitions.every(hasReached) ? 'reached' : 'behind';
}

function statusesOf({ statusOf }: MirrorSurvey, { topicId, partitions }: MirrorTopicImage) {
  return partitions.map(({ partition }) => statusOf(topicId, partition));
}

function isNearlyCurrent(survey: MirrorSurvey, topic: MirrorTopicImage): boolean {
  return !isFailing(survey, topic) && statusesOf(survey, topic).every((led) => (led?.status.lagMs ?? 0) < NEW_TOPIC_WAIT_MS);
}

function isFailing(survey: MirrorSurvey, topic: MirrorTopicImage): boolean {
  return statusesOf(survey, topic).some((led) => led?.status.state === 'copying' && led.status.problem !== undefined);
}

/** Returns the groups' offsets in the covered topics, in this cluster's topic ids. Groups without any are left out. */
export function offsetsAtCut(
  { groups }: SourceCut,
  covered: readonly MirrorTopicImage[],
  isCopied: (groupId: string) => boolean,
): Map<string, OffsetAtCut[]> {
  const topicIds = new Map(covered.map(({ topicId, mirror }) => [mirror.sourceName, topicId]));
  const found = new Map<string, OffsetAtCut[]>();
  for (const [groupId, all] of groups) {
    if (!isCopied(groupId)) continue;
    const offsets = all.flatMap(({ topic, partition, offset, metadata, acknowledged }) => {
      const topicId = topicIds.get(topic);
      return topicId === undefined ? [] : [{ topicId, partition, offset, metadata, acknowledged }];
    });
    offsets.sort((a, b) => (a.topicId === b.topicId ? a.partition - b.partition : a.topicId < b.topicId ? -1 : 1));
    if (offsets.length > 0) found.set(groupId, offsets);
  }
  return found;
}
