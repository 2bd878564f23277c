/** Lists what discarding a link would delete, and why it may not. It changes nothing. */
import { FlotillaError } from '../../../../base/errors.ts';
import { pause } from '../../../../base/pause.ts';
import { linkSettingsOf } from '../../../../broker/config/links.ts';
import type { DiscardedTopic, DiscardPlan } from '../../../../contracts/link-discard.ts';
import type { LinkFinding } from '../../../../contracts/links.ts';
import type { TopicImage } from '../../../../metadata/image.ts';
import { isMirroring, type LinkImage } from '../../../../metadata/links.ts';
import type { LinkContext } from '../context.ts';
import { findingAbout, rankFindings } from '../findings.ts';
import type { LinkSupervisor } from '../supervisor.ts';
import { originalOf } from '../sync.ts';
import { type CopyCounts, countCopies, fetchLocalBounds, type LocalBounds } from './counts.ts';
import { guardHistory, guardOwnRecords, guardSourceLosses } from './guards.ts';
import { chooseScope, copiedAcls, type DiscardScope, type TopicChoice } from './scope.ts';

export interface PlanRequest extends TopicChoice {
  /** The most records that may be deleted although only this cluster has them. */
  readonly maxRecords?: number | undefined;
  /** The topics of an earlier plan, which the caller has agreed to. Undefined for the first plan. */
  readonly expected: readonly Pick<DiscardedTopic, 'name' | 'topicId' | 'writtenHere'>[] | undefined;
}

/** @throws LINK_SOURCE_FAILED, LEADER_NOT_AVAILABLE, NOT_CONTROLLER. */
export async function planDiscard(
  supervisor: LinkSupervisor,
  link: LinkImage,
  request: PlanRequest,
  signal: AbortSignal,
): Promise<DiscardPlan> {
  const { context } = supervisor;
  const { image } = context.broker.metadata;
  const scope = chooseScope(image, link, request);
  const all = [...scope.copies, ...scope.created];
  const busy = request.expected === undefined ? await reportWrites(context, link, all, signal) : [];
  const bounds = await fetchLocalBounds(context, all, signal);
  const { counts, findings } = await compareWithSource(supervisor, link, scope, bounds, signal);
  const topics = describeDiscarded(all, counts, bounds);
  // Offer --max-records only if it would be enough, and never while the source is in doubt.
  const losses = findings.length > 0 ? findings : guardOwnRecords(scope, counts, topics, request.maxRecords);
  return {
    hasLink: true,
    topics,
    acls: copiedAcls(image, link.name).length,
    findings: rankFindings([...busy, ...reportChanges(topics, request), ...losses, ...scope.findings]),
  };
}

/** Watches the writable topics for the link's quiet time, because clients that still write may be those of a real move. */
async function reportWrites(
  context: LinkContext,
  link: LinkImage,
  topics: readonly TopicImage[],
  signal: AbortSignal,
): Promise<LinkFinding[]> {
  const writable = topics.filter((topic) => !isMirroring(topic));
  if (writable.length === 0) return [];
  const before = await fetchLocalBounds(context, writable, signal);
  await pause(context.broker.environment, linkSettingsOf(link).quietMs, signal);
  const after = await fetchLocalBounds(context, writable, signal);
  const written = [...after].filter(([name, logs]) => logs.some(({ end }, partition) => end !== before.get(name)?.[partition]?.end));
  const names = written.map(([name]) => name);
  const message = "These topics still get writes here. If those come from the test's producers or schedules, stop them first.";
  return findingAbout(names, 'error', 'in-use', message);
}

async function compareWithSource(
  supervisor: LinkSupervisor,
  link: LinkImage,
  { copies }: DiscardScope,
  bounds: LocalBounds,
  signal: AbortSignal,
) {
  if (copies.length === 0) return { counts: [], findings: [] };
  try {
    const round = await supervisor.running(link.name).round({ purpose: 'check', signal });
    const ofHistory = await guardHistory(round, copies);
    const withOriginal = copies.filter((topic) => originalOf(round.metadata, topic) !== undefined);
    const counts = await countCopies(round, withOriginal, bounds);
    return { counts, findings: [...ofHistory, ...guardSourceLosses(round, counts)] };
  } catch (error) {
    if (!(error instanceof FlotillaError) || error.code !== 'LINK_SOURCE_FAILED') throw error;
    throw new FlotillaError(
      error.code,
      `Nothing was discarded, because the source must show that it still has the records. ${error.message}`,
    );
  }
}

function describeDiscarded(topics: readonly TopicImage[], counts: readonly CopyCounts[], bounds: LocalBounds): DiscardedTopic[] {
  const byName = new Map(counts.map((each) => [each.topic.name, each]));
  const described = topics.map(({ name, topicId, mirror }): DiscardedTopic => {
    const records = (bounds.get(name) ?? []).reduce((sum, { start, end }) => sum + end - start, 0);
    if (mirror === undefined) return { name, topicId, kind: 'created', writtenHere: records, expiredAtSource: 0 };
    // A copy has no counts if the source has deleted the whole topic.
    const { writtenHere = 0, expiredAtSource = records } = byName.get(name) ?? {};
    return { name, topicId, kind: mirror.promotion === undefined ? 'mirror' : 'promoted', writtenHere, expiredAtSource };
  });
  return described.sort((a, b) => (a.name < b.name ? -1 : 1));
}

/** Refuses the topics that the caller has not agreed to as they are now. Topics that an interrupted run has deleted are no change. */
function reportChanges(topics: readonly DiscardedTopic[], { expected }: PlanRequest): LinkFinding[] {
  if (expected === undefined) return [];
  const agreed = new Map(expected.map(({ name, topicId, writtenHere }) => [`${name} ${topicId}`, writtenHere]));
  const changed = topics.filter(({ name, topicId, writtenHere }) => writtenHere > (agreed.get(`${name} ${topicId}`) ?? -1));
  const names = changed.map(({ name }) => name);
  return findingAbout(
    names,
    'error',
    'in-use',
    'These topics are new, or have got records, since they were listed. Run the command again.',
  );
}
