/** Chooses the topics and ACLs that are deleted with a link. It reads only the metadata. */
import { isInternal, isWorkersOwn } from '../../../../base/internal-topics.ts';
import { linkSettingsOf } from '../../../../broker/config/links.ts';
import type { LinkFinding } from '../../../../contracts/links.ts';
import type { MetadataImage, TopicImage } from '../../../../metadata/image.ts';
import type { LinkImage } from '../../../../metadata/links.ts';
import type { StoredAcl } from '../../../../security/acl.ts';
import { type MirrorTopicImage, topicsOf } from '../context.ts';
import { finding, findingAbout } from '../findings.ts';
import { isPromotedCopyOf, ownerOf } from '../ownership.ts';

/** What the caller has decided about the topics that were created in this cluster. */
export interface TopicChoice {
  /** Those to delete. The rest stay. */
  readonly deleteTopics: readonly string[];
  /** True if they may all stay. */
  readonly keepsOtherTopics: boolean;
}

export interface DiscardScope {
  /** The copies of the source's topics. They include `inherited`. */
  readonly copies: readonly MirrorTopicImage[];
  /** The copies that a deleted link has promoted, and that keep this link from copying their originals. */
  readonly inherited: readonly MirrorTopicImage[];
  /** The topics of this cluster's own that the caller has named. */
  readonly created: readonly TopicImage[];
  /** True if users have topics here that stay. */
  readonly leavesTopics: boolean;
  readonly findings: readonly LinkFinding[];
}

export function chooseScope(image: MetadataImage, link: LinkImage, choice: TopicChoice): DiscardScope {
  const all = [...image.topics.values()].filter(({ name }) => !isInternal(name) && !isWorkersOwn(name));
  const inherited = all.filter((topic) => isInherited(image, link, topic));
  const copies = [...topicsOf(image, link), ...inherited];
  // The test of a deleted link came before this link, so its topics may be of any age.
  const firstReplicaId = inherited.length > 0 ? 0 : (link.identity?.firstReplicaId ?? 0);
  const candidates = all.filter((topic) => topic.mirror === undefined && !isOlder(topic, firstReplicaId));
  const named = new Set(choice.deleteTopics);
  const { created = [], kept = [] } = Object.groupBy(candidates, ({ name }) => (named.has(name) ? 'created' : 'kept'));
  const deleted = new Set([...copies, ...created].map(({ name }) => name));
  const unmatched = choice.deleteTopics.filter((name) => !deleted.has(name));
  const findings = [
    ...reportUnmatchedNames(image, unmatched),
    ...(copies.length === 0 ? [] : [...reportKeptTopics(kept, choice), ...reportWorkers(image)]),
    ...(inherited.length === 0 ? [] : reportInheritedAcls(image)),
  ];
  return { copies, inherited, created, leavesTopics: all.length > deleted.size, findings };
}

/** The ACLs that the link has copied, and that nobody has added here since. */
export function copiedAcls({ security }: MetadataImage, link: string): StoredAcl[] {
  return [...security.acls.values()].filter((acl) => acl.link === link);
}

function isInherited(image: MetadataImage, link: LinkImage, topic: TopicImage): topic is MirrorTopicImage {
  const { prefix, topics: isChosen } = linkSettingsOf(link);
  const sourceName = topic.name.slice(prefix.length);
  const wouldCopy = topic.name.startsWith(prefix) && isChosen(sourceName);
  return wouldCopy && isPromotedCopyOf(topic, link, sourceName) && ownerOf(image, topic) === undefined;
}

/** Replica ids only grow. A topic whose replicas have all moved since looks newer than it is, which only adds it to a list. */
function isOlder({ partitions }: TopicImage, firstReplicaId: number): boolean {
  return partitions.some(({ replicas }) => replicas.some(({ replicaId }) => replicaId < firstReplicaId));
}

function reportKeptTopics(kept: readonly TopicImage[], { deleteTopics, keepsOtherTopics }: TopicChoice): LinkFinding[] {
  const names = kept.map(({ name }) => name);
  const risk =
    'If an application of the test has created one, such as a changelog, it would continue with the state of the test after the real move.';
  if (keepsOtherTopics || deleteTopics.length > 0)
    return findingAbout(names, 'warning', 'created-here', `These topics were created in this cluster, and stay. ${risk}`);
  const advice = "Name those that hold only the test's records with --delete-topics, or keep them all with --keep-other-topics.";
  return findingAbout(names, 'error', 'created-here', `These topics were created in this cluster, and not by the link. ${risk} ${advice}`);
}

function reportUnmatchedNames({ topicIds }: MetadataImage, names: readonly string[]): LinkFinding[] {
  const { existing = [], absent = [] } = Object.groupBy(names, (name) => (topicIds.has(name) ? 'existing' : 'absent'));
  const foreign = 'These topics are older than the link, internal, or of another link. Leave them out of --delete-topics.';
  return [
    ...findingAbout(existing, 'error', 'not-of-the-rehearsal', foreign),
    ...findingAbout(absent, 'warning', 'no-such-topic', 'This cluster has no topics with these names. Check their spelling.'),
  ];
}

function reportWorkers({ topicIds }: MetadataImage): LinkFinding[] {
  const message =
    'Connectors and queries stay, with their offsets and state. One that ran in the test would skip what it has already read, so reset it or create it again.';
  return [...topicIds.keys()].some(isWorkersOwn) ? [finding('warning', 'workers', message)] : [];
}

function reportInheritedAcls({ security }: MetadataImage): LinkFinding[] {
  const message =
    "The ACLs that the deleted link had copied are now this cluster's own, and stay. The next link reports those that the source has revoked as acls-only-here.";
  return [...security.acls.values()].some(({ link }) => link === undefined) ? [finding('warning', 'acls-stay', message)] : [];
}
