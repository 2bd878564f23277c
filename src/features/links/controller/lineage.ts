/**
 * Tracks through which clusters a topic has been copied, so that a ring of links gives no cluster a copy of its own topic. Names cannot
 * tell that, because each link may add a prefix. Each mirror stores its ancestors, and a Flotilla shows them to the links that copy it.
 */
import type { TopicId } from '../../../base/ids.ts';
import type { MetadataImage, TopicImage } from '../../../metadata/image.ts';
import { isMirroring, type MirrorImage, type TopicAncestor } from '../../../metadata/links.ts';
import type { MetadataRecord } from '../../../metadata/records.ts';
import { callSource, type TopicOrigin } from '../mirrors/source-call.ts';
import { controllerOf } from './context.ts';
import { findMirrorPairs, type SyncRound } from './sync.ts';

/** The most ancestors that a mirror stores, one for each cluster. It bounds what a source can put into the metadata. */
const MAX_ANCESTORS = 64;
/** The longest id of an ancestor's cluster or topic. Real ones have at most 36 characters. */
const MAX_ID_LENGTH = 64;
const MIRRORS_PER_ENTRY = 100;

/** Where the records of one of a source's topics come from. */
export interface TopicLineage {
  readonly topicId: string;
  /** True while the topic is a mirror at the source. */
  readonly isMirroring: boolean;
  /** The topics of which it is a copy, the nearest first. Empty if it began at the source. */
  readonly ancestors: readonly TopicAncestor[];
}

/** What a source says of the history of its topics. Both maps have the topics' ids there as keys. */
export interface SourceLineages {
  /** The topics that began as mirrors of this cluster. */
  readonly origins: ReadonlyMap<string, TopicOrigin>;
  /** Undefined if the source is Apache Kafka. */
  readonly lineages: ReadonlyMap<string, TopicLineage> | undefined;
}

/** At the source: describes a topic for a link. */
export function lineageOf(topic: TopicImage): TopicLineage & { readonly ancestors: TopicAncestor[] } {
  const { topicId, mirror } = topic;
  const ancestors = mirror && [{ clusterId: mirror.sourceClusterId, topicId: mirror.sourceTopicId }, ...(mirror.ancestors ?? [])];
  return { topicId, isMirroring: isMirroring(topic), ancestors: ancestors ?? [] };
}

/** @throws The errors of LinkSource. */
export async function fetchLineages({ context, source, metadata, signal }: SyncRound): Promise<SourceLineages> {
  if (!metadata.isFlotilla) return { origins: new Map(), lineages: undefined };
  const clusterId = context.broker.metadata.image.clusterId ?? '';
  const answer = await callSource(source, undefined, { case: 'origins', value: { clusterId, withLineages: true } }, signal);
  return {
    origins: new Map(answer.origins.map((origin) => [origin.topicId, origin])),
    lineages: answer.hasLineages ? new Map(answer.lineages.map((lineage) => [lineage.topicId, lineage])) : undefined,
  };
}

/**
 * Whether a copy of the source's topic would bring a topic of this cluster back to it. It would not if that topic was deleted here and the
 * source's has taken over from it.
 */
export function closesRing(image: MetadataImage, lineage: TopicLineage | undefined): boolean {
  const own = lineage?.ancestors.find(({ clusterId }) => clusterId === image.clusterId);
  return own !== undefined && (lineage?.isMirroring === true || image.topics.has(own.topicId as TopicId));
}

/** Returns the mirror with the ancestors that the source reports for its topic. */
export function withAncestors(image: MetadataImage, mirror: MirrorImage, lineage: TopicLineage | undefined): MirrorImage {
  if (lineage === undefined) return mirror;
  // Keep each cluster once. After a reversal, two topics are each other's ancestors, and their lists would otherwise grow for ever.
  const seen = new Set([image.clusterId, mirror.sourceClusterId]);
  const ancestors: TopicAncestor[] = [];
  for (const { clusterId, topicId } of lineage.ancestors.slice(0, MAX_ANCESTORS)) {
    if (!seen.has(clusterId) && Math.max(clusterId.length, topicId.length) <= MAX_ID_LENGTH) ancestors.push({ clusterId, topicId });
    seen.add(clusterId);
  }
  if (JSON.stringify(ancestors) === JSON.stringify(mirror.ancestors ?? [])) return mirror;
  return { ...mirror, ancestors };
}

/**
 * Updates the ancestors of the link's mirrors. They are missing after a reversal, and if one of the clusters was at an earlier release when
 * a mirror was created. @throws NOT_CONTROLLER.
 */
export async function followAncestors(round: SyncRound, lineages: SourceLineages['lineages']): Promise<void> {
  const { context, signal } = round;
  const recordsOf = (image: MetadataImage, topicId: TopicId): MetadataRecord[] => {
    const topic = image.topics.get(topicId);
    if (!isMirroring(topic)) return [];
    const mirror = withAncestors(image, topic.mirror, lineages?.get(topic.mirror.sourceTopicId));
    return mirror === topic.mirror ? [] : [{ type: 'topicMirror', topicId, mirror }];
  };
  const mirrors = findMirrorPairs(round).map(({ topic }) => topic.topicId);
  const outdated = mirrors.filter((topicId) => recordsOf(context.broker.metadata.image, topicId).length > 0);
  for (let at = 0; at < outdated.length; at += MIRRORS_PER_ENTRY) {
    const some = outdated.slice(at, at + MIRRORS_PER_ENTRY);
    await controllerOf(context).commit((image) => some.flatMap((topicId) => recordsOf(image, topicId)), signal);
  }
}
