/**
 * Decides which link a topic belongs to. Promoted topics outlive their link, and a later link may have the same name and source. If it took
 * them for its own, it would never copy them, and its promotion would succeed without their newer records.
 *
 * Two things prevent that. A link has an id, which its topics carry. And the topics of a deleted link lose its name, which also works for
 * links without an id.
 */
import type { MetadataImage, TopicImage } from '../../../metadata/image.ts';
import type { LinkImage, MirrorImage } from '../../../metadata/links.ts';
import type { MetadataRecord } from '../../../metadata/records.ts';

/** Follows the name of a deleted link in its topics. No link can have a name with a space. */
const DELETED = ' (deleted)';

/** The fields with which a new mirror names its link. */
export function ownerFields({ name, identity, sourceClusterId }: LinkImage): Pick<MirrorImage, 'link' | 'linkId' | 'sourceClusterId'> {
  return { link: name, sourceClusterId, ...(identity && { linkId: identity.id }) };
}

export function belongsTo(mirror: MirrorImage | undefined, link: LinkImage): boolean {
  return mirror?.link === link.name && mirror.linkId === link.identity?.id && mirror.sourceClusterId === link.sourceClusterId;
}

/** Returns the link that the topic belongs to, or undefined if it has never had one or that link was deleted. */
export function ownerOf({ links }: MetadataImage, { mirror }: TopicImage): LinkImage | undefined {
  const link = mirror && links?.get(mirror.link);
  return link !== undefined && belongsTo(mirror, link) ? link : undefined;
}

/** Returns the records that take a link's name from its promoted topics. */
export function disownRecords({ topics }: MetadataImage, link: string): MetadataRecord[] {
  return [...topics.values()].flatMap(({ topicId, mirror }): MetadataRecord[] =>
    mirror?.link === link && mirror.promotion !== undefined
      ? [{ type: 'topicMirror', topicId, mirror: { ...mirror, link: link + DELETED } }]
      : [],
  );
}

/** Whether the topic was promoted as a copy of the topic `sourceName` of the link's source, by this link or by another. */
export function isPromotedCopyOf({ mirror }: TopicImage, { sourceClusterId }: LinkImage, sourceName: string): boolean {
  return mirror?.promotion !== undefined && mirror.sourceClusterId === sourceClusterId && mirror.sourceName === sourceName;
}

/** Whether a link of this name has promoted the topic. That link may have been deleted. */
export function wasPromotedBy({ mirror }: TopicImage, link: string): boolean {
  return mirror?.promotion !== undefined && (mirror.link === link || mirror.link === link + DELETED);
}
