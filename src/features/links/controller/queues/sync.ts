/** Lets the queues of a link's mirrors follow the source. The partitions' leaders copy the states, and the controller the groups. */
import { isWorkersOwn } from '../../../../base/internal-topics.ts';
import { pause } from '../../../../base/pause.ts';
import { imageOfTopic } from '../../../../broker/coordinators/topic.ts';
import type { LinkFinding } from '../../../../contracts/links.ts';
import { isMirroring } from '../../../../metadata/links.ts';
import { fetchSourceMetadata } from '../../mirrors/puller.ts';
import { readQueueSettings, surveyQueues, type TopicQueues } from '../../mirrors/queues/survey.ts';
import { findingAbout } from '../findings.ts';
import { findMirrorPairs, type LinkSync, type MirrorPair, type SyncRound } from '../sync.ts';
import { fetchOrigins } from '../topics.ts';
import { askBrokers, BEHIND, reportQueuesBehind, reportUnfollowedPartitions } from './brokers.ts';
import { followGroups, type QueueTopic } from './groups.ts';
import { followShareGroups } from './share-groups.ts';

/** The final copy of the queues, before a promotion, retries for this long, to outlast an election in either cluster. */
const FINAL_MS = 10_000;
const RETRY_MS = 250;

export const RESUME_SCHEDULES =
  'Any schedules come over paused, and do not send the ticks that fall due meanwhile. Pause them at the source, then run flotilla schedule resume TOPIC NAME here.';

export const queuesSync: LinkSync = {
  name: 'queues',
  intervalMs: ({ copiesGroups, groupsIntervalMs }, { isSwitched }) => (copiesGroups && !isSwitched ? groupsIntervalMs : undefined),
  async run(first) {
    const { context, source, link, purpose, signal } = first;
    const { environment } = context.broker;
    const endMs = environment.monotonicMs() + FINAL_MS;
    for (let round = first; ; round = { ...first, metadata: await fetchSourceMetadata(source, link, signal) }) {
      const findings = await (round.metadata.isFlotilla ? followFlotilla(round) : followShareGroups(round));
      if (purpose !== 'final' || !findings.some(({ kind }) => kind === BEHIND) || environment.monotonicMs() >= endMs) return findings;
      await pause(environment, RETRY_MS, signal);
    }
  },
};

async function followFlotilla(round: SyncRound): Promise<LinkFinding[]> {
  const { context, source, settings, metadata, purpose, only, signal } = round;
  const pairs = await findCopyingPairs(round);
  const mirrored = new Set(pairs.map(({ original }) => original));
  const isAdded = purpose === 'check' && only === undefined && settings.createsTopics;
  const originals = [...metadata.topics.values()].filter((topic) => mirrored.has(topic) || (isAdded && settings.topics(topic.name)));
  if (originals.length === 0) return [];
  const ofStates = purpose === 'check' ? [] : await followStates(round, pairs);
  const asking = { source, groupFilter: settings.groupFilter, environment: context.broker.environment, signal };
  const surveyed = await surveyQueues(asking, originals);
  const topics = originals.map(({ name, topicId }) => ({ ...(surveyed.get(topicId) as TopicQueues), name: settings.prefix + name }));
  const known = topics.map(({ name, groupIds, missing }): QueueTopic => ({ name, groupIds, isComplete: missing.size === 0 }));
  const ofGroups = await followGroups(round, known, await readQueueSettings(asking));
  return [...ofStates, ...ofGroups, ...reportSurvey(round, topics)];
}

/**
 * Returns the mirrors whose queues should be copied. It leaves out reversed topics whose new source has not been promoted yet. That source
 * is still a mirror of this cluster, and has only an older copy of the queues.
 */
async function findCopyingPairs(round: SyncRound): Promise<MirrorPair[]> {
  const pairs = findMirrorPairs(round);
  if (!pairs.some(({ topic }) => topic.mirror.isReversed)) return pairs;
  const origins = await fetchOrigins(round);
  return pairs.filter(({ original }) => origins.get(original.topicId)?.isPromoted !== false);
}

async function followStates(round: SyncRound, pairs: readonly MirrorPair[]): Promise<LinkFinding[]> {
  const isFinal = round.purpose === 'final';
  const request = { link: round.link.name, isFinal, awaitsCut: !isFinal, topicIds: pairs.map(({ topic }) => topic.topicId) };
  const answers = await askBrokers(round, (peer) => peer.follow(request));
  const all = pairs.flatMap(({ topic: { topicId, name, partitions } }) =>
    partitions.map(({ partition }) => ({ topicId, name, partition })),
  );
  return reportUnfollowedPartitions(round, all, answers.flat());
}

function reportSurvey(
  { context, purpose, settings }: SyncRound,
  topics: readonly (TopicQueues & { readonly name: string })[],
): LinkFinding[] {
  const named = (holds: (topic: TopicQueues) => boolean) => topics.filter(holds).map(({ name }) => name);
  const hidden =
    "The link's user may not describe some groups of these topics. Give it that right at the source, or leave them out with consumer.offset.group.filters.";
  const always = [
    ...findingAbout(
      named(({ hasHiddenGroups }) => hasHiddenGroups),
      'error',
      'queues-hidden',
      hidden,
    ),
    ...findingAbout(
      named(({ schedules }) => schedules > 0),
      purpose === 'regular' ? 'info' : 'warning',
      'schedules-paused',
      RESUME_SCHEDULES,
    ),
  ];
  if (purpose === 'regular') return always;
  // A check also surveys topics that will get no mirror, and those cannot stop a promotion.
  const { image } = context.broker.metadata;
  const isCopied = (name: string) => !isWorkersOwn(name) && (!image.topicIds.has(name) || isMirroring(imageOfTopic(image, name)));
  const blocking = (holds: (topic: TopicQueues) => boolean) => named(holds).filter(isCopied);
  const working = 'Workers still take jobs of these topics at the source, and those would be done again here. Stop them first.';
  const locked = 'Workers at the source hold jobs of these topics. Those jobs are delivered again here.';
  return [
    ...always,
    ...reportQueuesBehind(
      blocking(({ missing }) => missing.size > 0),
      "A leader of the source does not answer, or the link's user may not read the topic.",
    ),
    ...findingAbout(
      blocking(({ idleMs }) => idleMs < settings.quietMs),
      'error',
      'workers-active',
      working,
    ),
    ...findingAbout(
      blocking(({ locks }) => locks > 0),
      'warning',
      'jobs-locked',
      locked,
    ),
  ];
}
