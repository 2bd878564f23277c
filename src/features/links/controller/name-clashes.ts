/** Explains why a source's topics get no mirror if this cluster has topics with their names. */
import { SCHEMAS_TOPIC } from '../../../base/internal-topics.ts';
import { imageOfTopic } from '../../../broker/coordinators/topic.ts';
import type { LinkFinding } from '../../../contracts/links.ts';
import type { MetadataImage, TopicImage } from '../../../metadata/image.ts';
import { isMirroring, type LinkImage } from '../../../metadata/links.ts';
import { findingAbout } from './findings.ts';
import { isPromotedCopyOf, ownerOf } from './ownership.ts';
import type { SyncRound } from './sync.ts';

const OTHER_NAMES = 'Leave them out by the filter, or copy them under other names with a link that has a cluster.link.prefix.';

/** `names` are the source's names of the topics whose names are taken in `image`. */
export function reportNameClashes({ link, settings }: SyncRound, image: MetadataImage, names: readonly string[]): LinkFinding[] {
  const byMessage = Map.groupBy(names, (name) => {
    const here = imageOfTopic(image, settings.prefix + name);
    return here && explainClash(image, link, here, name);
  });
  return [...byMessage].flatMap(([message, all]) => (message === undefined ? [] : findingAbout(all, 'error', 'name-taken', message)));
}

function explainClash(image: MetadataImage, link: LinkImage, here: TopicImage, sourceName: string): string | undefined {
  if (isPromotedCopyOf(here, link, sourceName)) return explainPromotedCopy(link, ownerOf(image, here));
  if (isMirroring(here)) return `Another link copies topics with these names. ${OTHER_NAMES}`;
  // schemas.ts reports a registry of this cluster's own, with better advice.
  if (sourceName === SCHEMAS_TOPIC) return undefined;
  return `This cluster has other topics with these names, which may hold the only copy of their records, so the source's are not copied. ${OTHER_NAMES} The link also copies a topic as soon as its name is free here.`;
}

function explainPromotedCopy(link: LinkImage, owner: LinkImage | undefined): string {
  const cause = `${owner === undefined ? 'A link that was deleted' : `The link ${owner.name}`} has promoted these topics. They take writes here, so this link cannot copy them.`;
  const real = 'If that was the real move, leave them out by the filter, or delete this link.';
  if (owner !== undefined) return `${cause} If that was a rehearsal, run flotilla link discard ${owner.name}. ${real}`;
  return `${cause} If that was a rehearsal, run flotilla link discard ${link.name} once this link exists, and create it again. ${real}`;
}
