/**
 * The steps that a promotion and a failover share. Both switch a link's mirror topics from copying to accepting writes. One metadata entry
 * decides the switch, and each partition's leader then carries it out. A crash before that entry therefore changes nothing, and a crash
 * after it only delays the rest.
 */

import { FlotillaError } from '../../../base/errors.ts';
import { listFew } from '../../../base/format-value.ts';
import type { TopicId } from '../../../base/ids.ts';
import { pause } from '../../../base/pause.ts';
import type { MirrorTopic } from '../../../contracts/links.ts';
import type { MetadataImage } from '../../../metadata/image.ts';
import type { TopicCut } from '../../../metadata/link-cuts.ts';
import { isMirroring } from '../../../metadata/links.ts';
import type { MetadataRecord } from '../../../metadata/records.ts';
import { controllerOf, findLink, type LinkContext, type MirrorTopicImage, topicsOf } from './context.ts';
import { describeTopics } from './describe.ts';
import { saveMirroredIds, skippedIdRecords } from './schema-ids.ts';

/** How long one call waits for the partitions. The caller then asks again, and can show the progress. */
const WAIT_MS = 5_000;
const POLL_MS = 100;

/** A request to promote, fail over or reverse topics of a link. */
export interface SwitchRequest {
  readonly link: string;
  /** Empty for all topics of the link. */
  readonly topics: readonly string[];
  readonly validateOnly: boolean;
  /** For a failover: keeps all that was copied, instead of returning to the consistent cut. */
  readonly keepAll?: boolean;
}

/** The request's topics, promoted or not. @throws RESOURCE_NOT_FOUND, UNKNOWN_TOPIC_OR_PARTITION. */
export function chosenTopics(image: MetadataImage, { link, topics: names }: SwitchRequest): MirrorTopicImage[] {
  const all = topicsOf(image, findLink(image, link));
  const known = new Set(all.map(({ name }) => name));
  const wanted = new Set(names);
  const unknown = names.filter((name) => !known.has(name));
  if (unknown.length > 0)
    throw new FlotillaError(
      'RESOURCE_NOT_FOUND',
      `The link ${link} has no mirror ${listFew(unknown)}. See flotilla link describe ${link}.`,
    );
  return names.length === 0 ? all : all.filter(({ name }) => wanted.has(name));
}

/**
 * Commits the metadata entry that promotes the mirrors. For a promotion, `checked` lists the mirrors that were verified to be complete, and
 * no other mirror may have appeared since. For a failover it is undefined, and all chosen mirrors are promoted unchecked. Those in
 * `atCut` return to their cuts.
 * @throws NOT_CONTROLLER.
 */
export async function decideSwitch(
  context: LinkContext,
  request: SwitchRequest,
  checked: readonly MirrorTopicImage[] | undefined,
  signal: AbortSignal,
  atCut: ReadonlyMap<TopicId, TopicCut> = new Map(),
): Promise<void> {
  const sizes = checked && new Map(checked.map(({ topicId, partitions }) => [topicId, partitions.length]));
  const isFailover = sizes === undefined;
  if (isFailover) await saveMirroredIds(context, chosenTopics(context.broker.metadata.image, request), signal);
  const records = await controllerOf(context).commit((image, atMs) => {
    const link = findLink(image, request.link);
    const mirrors = chosenTopics(image, request).filter(isMirroring);
    const unchecked = sizes && mirrors.find(({ topicId, partitions }) => sizes.get(topicId) !== partitions.length);
    if (unchecked)
      throw new FlotillaError('INVALID_REQUEST', `The source has just created or grown ${unchecked.name}. Stop its clients first.`);
    const promoted = mirrors.map(({ topicId, mirror, partitions }): MetadataRecord => {
      const cut = atCut.get(topicId);
      if (cut !== undefined && cut !== image.linkCuts?.topics.get(topicId))
        throw new FlotillaError('NOT_CONTROLLER', `The cut of ${request.link} has just changed. Try again.`);
      const promotion = { partitions: partitions.length, atMs, isFailover, ...(cut && { isAtCut: true as const }) };
      return { type: 'topicMirror', topicId, mirror: { ...mirror, promotion } };
    });
    if (isFailover) promoted.push(...skippedIdRecords(image, mirrors));
    const isLast = request.topics.length === 0 && !link.isSwitched;
    return isLast ? [...promoted, { type: 'setLink', link: { ...link, isSwitched: true } }] : promoted;
  }, signal);
  const topics = records.filter(({ type }) => type === 'topicMirror').length;
  if (topics > 0) context.broker.log.info('link.switched', { link: request.link, topics, isFailover });
}

/** Describes the topics until `isDone` holds, or the call has waited long enough. @throws ABORTED. */
export async function awaitTopics(
  context: LinkContext,
  images: readonly MirrorTopicImage[],
  isDone: (topics: readonly MirrorTopic[]) => boolean,
  signal: AbortSignal,
): Promise<{ readonly topics: MirrorTopic[]; readonly isDone: boolean }> {
  const { environment } = context.broker;
  const untilMs = environment.monotonicMs() + WAIT_MS;
  for (;;) {
    const topics = await describeTopics(context, images, signal);
    if (isDone(topics) || environment.monotonicMs() >= untilMs) return { topics, isDone: isDone(topics) };
    await pause(environment, POLL_MS, signal);
  }
}

export function awaitPromoted(context: LinkContext, request: SwitchRequest, signal: AbortSignal) {
  const images = chosenTopics(context.broker.metadata.image, request);
  return awaitTopics(context, images, (topics) => topics.every(({ state }) => state === 'promoted'), signal);
}

export const RESTART_CLIENTS =
  "Restart the clients with this cluster's address. One that only reconnects still holds the source's leader epochs, so it may stall, and a consumer may read records again. A producer that only reconnects gets an error for what it cannot write, and may write its last batches twice.";
