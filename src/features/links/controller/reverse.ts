/**
 * Reverses the direction of copying. The local topics that the link's source mirrors, or has mirrored, stop taking writes and become
 * mirrors of that source. Once the source is promoted, ../mirrors/reversal.ts compares each partition with it.
 */

import { FlotillaError } from '../../../base/errors.ts';
import { listFew } from '../../../base/format-value.ts';
import type { TopicId } from '../../../base/ids.ts';
import type { LinkFinding, MirrorTopic, SwitchReport } from '../../../contracts/links.ts';
import type { MetadataImage } from '../../../metadata/image.ts';
import { isMirroring, type MirrorImage } from '../../../metadata/links.ts';
import type { MetadataRecord } from '../../../metadata/records.ts';
import { NO_STATUS } from '../mirrors/status.ts';
import { controllerOf, findLink, topicsOf } from './context.ts';
import { finding, findingAbout, rankFindings } from './findings.ts';
import { ownerFields } from './ownership.ts';
import { copiesTopic } from './selection.ts';
import type { LinkSupervisor } from './supervisor.ts';
import { awaitTopics, type SwitchRequest } from './switch.ts';
import type { SyncRound } from './sync.ts';
import { fetchOrigins } from './topics.ts';

/** A topic here, and its copy at the source. */
interface TopicReversal extends Pick<MirrorImage, 'sourceName' | 'sourceTopicId'> {
  readonly topicId: TopicId;
  readonly name: string;
  readonly partitions: number;
  readonly isPromoted: boolean;
}

/** @throws INVALID_REQUEST, RESOURCE_NOT_FOUND, LINK_SOURCE_FAILED, NOT_CONTROLLER. */
export async function reverse(supervisor: LinkSupervisor, request: SwitchRequest, signal: AbortSignal): Promise<SwitchReport> {
  const { context } = supervisor;
  const round = await supervisor.running(request.link).round({ purpose: 'check', signal });
  const reversals = await findReversals(round, request);
  const left = request.topics.length === 0 && reversals.length > 0 ? reportUncopiedTopics(round, reversals) : [];
  if (request.validateOnly)
    return { isDone: true, topics: reversals.map(describePlannedMirror), findings: rankFindings([...reportPlan(reversals), ...left]) };
  const records = await controllerOf(context).commit((image, atMs) => buildReversalRecords(image, request, reversals, atMs), signal);
  if (records.length > 0) context.broker.log.info('link.reversed', { link: request.link, topics: reversals.length });
  const { image } = context.broker.metadata;
  const byName = new Map(reversals.map((reversal) => [reversal.name, reversal]));
  const images = topicsOf(image, findLink(image, request.link)).filter(({ name }) => byName.has(name));
  const isSettled = ({ name, partitions }: MirrorTopic) =>
    partitions.every(
      ({ state }) => state !== 'starting' && state !== 'unavailable' && (state !== 'sealed' || !byName.get(name)?.isPromoted),
    );
  const { topics, isDone } = await awaitTopics(context, images, (all) => all.every(isSettled), signal);
  return { isDone, topics, findings: rankFindings([...reportOutcome(request, topics), ...left]) };
}

async function findReversals(round: SyncRound, { link, topics: names }: SwitchRequest): Promise<TopicReversal[]> {
  const { context, metadata, settings } = round;
  if (!metadata.isFlotilla)
    throw new FlotillaError(
      'INVALID_REQUEST',
      'The source is no Flotilla with links. Apache Kafka chooses its own offsets, so use MirrorMaker.',
    );
  if (settings.isPaused) throw new FlotillaError('INVALID_REQUEST', `The link is paused. Run flotilla link resume ${link}.`);
  const origins = await fetchOrigins(round);
  const { topics } = context.broker.metadata.image;
  const all = [...metadata.topics.values()].flatMap(({ name: sourceName, topicId: sourceTopicId }): TopicReversal[] => {
    const origin = origins.get(sourceTopicId);
    const topic = origin && topics.get(origin.sourceTopicId as TopicId);
    // Skip a topic that another link mirrors. It takes no writes here, so there is nothing to reverse.
    if (origin === undefined || topic === undefined || (isMirroring(topic) && topic.mirror.link !== link)) return [];
    const { topicId, name, partitions } = topic;
    return [{ topicId, name, partitions: partitions.length, sourceName, sourceTopicId, isPromoted: origin.isPromoted }];
  });
  const unknown = names.filter((name) => !all.some((reversal) => reversal.name === name));
  if (unknown.length > 0) throw new FlotillaError('RESOURCE_NOT_FOUND', `The source of ${link} has never mirrored ${listFew(unknown)}.`);
  const wanted = new Set(names);
  const chosen = all.filter(({ name, sourceName }) => (wanted.size === 0 ? settings.topics(sourceName) : wanted.has(name)));
  return chosen.sort((a, b) => (a.name < b.name ? -1 : 1));
}

function reportUncopiedTopics(round: SyncRound, reversals: readonly TopicReversal[]): LinkFinding[] {
  const reversed = new Set(reversals.map(({ name }) => name));
  const names = [...round.context.broker.metadata.image.topics.values()]
    .filter((topic) => !isMirroring(topic))
    .map(({ name }) => name)
    .filter((name) => !reversed.has(name) && copiesTopic(round, name));
  return findingAbout(
    names,
    'warning',
    'only-here',
    'The source has no copy of these topics, so they stay here and continue taking writes.',
  );
}

function buildReversalRecords(
  image: MetadataImage,
  request: SwitchRequest,
  reversals: readonly TopicReversal[],
  sinceMs: number,
): MetadataRecord[] {
  const link = findLink(image, request.link);
  const records = reversals.flatMap(({ topicId, sourceName, sourceTopicId }): MetadataRecord[] => {
    const topic = image.topics.get(topicId);
    const generation = (topic?.mirror?.generation ?? 0) + 1;
    if (topic === undefined || isMirroring(topic)) return [];
    const source = { sourceName, sourceTopicId };
    return [{ type: 'topicMirror', topicId, mirror: { ...ownerFields(link), ...source, generation, sinceMs, isReversed: true } }];
  });
  return link.isSwitched && records.length > 0 ? [...records, { type: 'setLink', link: { ...link, isSwitched: false } }] : records;
}

function describePlannedMirror({ name, topicId, sourceName, partitions: length }: TopicReversal): MirrorTopic {
  const partitions = Array.from({ length }, (_, partition) => ({ ...NO_STATUS, partition, state: 'starting' }) as const);
  return { name, topicId, sourceName, state: 'starting', promotedAtMs: undefined, partitions };
}

function reportPlan(reversals: readonly TopicReversal[]): LinkFinding[] {
  const named = (promoted: boolean) => reversals.filter(({ isPromoted }) => isPromoted === promoted).map(({ name }) => name);
  const after = 'The source has promoted these topics. They would follow it, unless they have records that it lacks. Those would be kept.';
  return [
    ...findingAbout(named(false), 'info', 'would-seal', 'These topics would take no more writes, so that the source can be promoted.'),
    ...findingAbout(named(true), 'info', 'would-follow', after),
    ...(reversals.length === 0 ? [finding('warning', 'nothing-to-reverse', 'The source has no mirror of a topic of this cluster.')] : []),
  ];
}

function reportOutcome({ link }: SwitchRequest, topics: readonly MirrorTopic[]): LinkFinding[] {
  const named = (wanted: MirrorTopic['state']) => topics.filter(({ state }) => state === wanted).map(({ name }) => name);
  const kept = `These topics have records that the source lacks. Run flotilla link export ${link}, which saves them and copies the topics again.`;
  return [
    ...findingAbout(named('diverged'), 'warning', 'diverged', kept),
    ...findingAbout(named('sealed'), 'info', 'sealed', 'These topics take no more writes. Run flotilla link promote at the other cluster.'),
    ...(topics.length === 0 ? reportPlan([]) : []),
  ];
}
