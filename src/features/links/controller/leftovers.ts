/**
 * Watches the source cluster for new writes after a link's mirrors were promoted (made writable). A producer that was not moved to this
 * cluster would otherwise keep writing to a topic that nobody reads.
 */
import { isInternal, isWorkersOwn } from '../../../base/internal-topics.ts';
import { isVendorTopic } from '../../../broker/config/vendor-topics.ts';
import type { LinkFinding } from '../../../contracts/links.ts';
import { applicationIn } from '../../../contracts/sql-state.ts';
import type { TopicOrigin } from '../mirrors/source-call.ts';
import { type MirrorTopicImage, topicsOf } from './context.ts';
import { describeTopics } from './describe.ts';
import { findingAbout } from './findings.ts';
import { fetchSourceEnds } from './source-ends.ts';
import { type LinkSync, originalOf, type SyncRound } from './sync.ts';
import { fetchOrigins } from './topics.ts';

export const leftoversSync: LinkSync = {
  name: 'leftovers',
  intervalMs: ({ topicsIntervalMs }) => topicsIntervalMs,
  async run(round) {
    const promoted = promotedTopics(round);
    if (promoted.length === 0) return [];
    const origins = await fetchOrigins(round);
    const advice = 'Move the producers that still write there, and copy those records over.';
    const rehearsal = `After a rehearsal this is expected, and flotilla link discard ${round.link.name} ends it.`;
    const records = await reportLaterRecords(round, watchedTopics(round, promoted, origins), `${advice} ${rehearsal}`);
    return [...records, ...reportLaterTopics(round, promoted, origins)];
  },
};

/**
 * Checks the topics that are already promoted before the rest of a link without an id is. An earlier release may have created that link
 * after a rehearsal, and let it take the rehearsal's topics for its own. The metadata looks the same as after a promotion of some topics,
 * so only the records can tell.
 */
export const earlierPromotionsSync: LinkSync = {
  name: 'earlier promotions',
  intervalMs: ({ configsIntervalMs }, { identity, isSwitched }) => (identity === undefined && !isSwitched ? configsIntervalMs : undefined),
  async run(round) {
    const promoted = promotedTopics(round);
    if (round.purpose === 'regular' || round.only !== undefined || promoted.length === 0) return [];
    const rehearsal = `If they are left from a rehearsal, run flotilla link discard ${round.link.name}, and create the link again.`;
    const before = `These topics were promoted before, so the link does not copy them. ${rehearsal}`;
    const watched = watchedTopics(round, promoted, await fetchOrigins(round));
    const ahead = await reportLaterRecords(round, watched, `${before} Otherwise promote the other topics with --topics.`);
    const names = promoted.map(({ name }) => name);
    return ahead.length > 0 ? ahead : findingAbout(names, 'warning', 'promoted-before', before);
  },
};

function promotedTopics({ context, link, only }: SyncRound): MirrorTopicImage[] {
  return topicsOf(context.broker.metadata.image, link).filter(
    ({ name, mirror }) => mirror.promotion !== undefined && (only?.has(name) ?? true),
  );
}

/**
 * Leaves out the topics that the source no longer has, and those that it now mirrors from this cluster. Its own link reports on those.
 * The state of queries and the topics of vendors are left out too. A query that still runs at the source loses nothing unless its inputs
 * get records, and the source's brokers write their own topics for as long as they run.
 */
function watchedTopics({ metadata }: SyncRound, promoted: readonly MirrorTopicImage[], origins: ReadonlyMap<string, TopicOrigin>) {
  const followers = new Set<string>([...origins.values()].flatMap(({ sourceTopicId, isPromoted }) => (isPromoted ? [] : sourceTopicId)));
  const ofUsers = promoted.filter(({ name, mirror }) => applicationIn(name) === undefined && !isVendorTopic(mirror.sourceName));
  return ofUsers.filter((topic) => originalOf(metadata, topic) !== undefined && !followers.has(topic.topicId));
}

async function reportLaterRecords(round: SyncRound, promoted: readonly MirrorTopicImage[], advice: string): Promise<LinkFinding[]> {
  const [ends, topics] = await Promise.all([fetchSourceEnds(round, promoted), describeTopics(round.context, promoted, round.signal)]);
  let total = 0;
  const ahead = topics.flatMap(({ name, partitions }) =>
    (ends.get(name) ?? []).flatMap((end, partition) => {
      const from = partition < partitions.length ? (partitions[partition]?.switchOffset ?? end) : 0;
      total += Math.max(0, end - from);
      return end > from ? [`${name}/${partition} from offset ${from}`] : [];
    }),
  );
  return findingAbout(ahead, 'error', 'left-at-source', `The source has ${total} offsets beyond the promotion. ${advice}`);
}

/**
 * Reports topics that appeared at the source after the promotion. It is only a warning, since a source that stays in use may have its own.
 */
function reportLaterTopics(
  round: SyncRound,
  promoted: readonly MirrorTopicImage[],
  origins: ReadonlyMap<string, TopicOrigin>,
): LinkFinding[] {
  const { link, settings, metadata } = round;
  const copies = new Map(promoted.map((topic) => [topic.mirror.sourceName, topic]));
  const later = [...metadata.topics.values()].filter(({ name, topicId }) => {
    if (origins.has(topicId) || isInternal(name) || isWorkersOwn(name)) return false;
    const copy = copies.get(name);
    return copy === undefined
      ? link.isSwitched && settings.createsTopics && settings.topics(name)
      : originalOf(metadata, copy) === undefined;
  });
  const advice = 'Move the clients that still use them, and copy their records over.';
  const names = later.map(({ name }) => name);
  return findingAbout(names, 'warning', 'new-at-source', `The source has these topics, and this cluster has no copy of them. ${advice}`);
}
