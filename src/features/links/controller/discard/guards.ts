/**
 * Decides whether a link's topics may be discarded (ADR 50). Nothing overrides the guards for topics whose original is in doubt.
 * Those that rest on a sign of a real move yield to `maxRecords`, with which the caller states how many records it gives up.
 */
import { SCHEMAS_TOPIC } from '../../../../base/internal-topics.ts';
import { type DiscardedTopic, recordsOnlyHere } from '../../../../contracts/link-discard.ts';
import type { LinkFinding } from '../../../../contracts/links.ts';
import type { MirrorTopicImage } from '../context.ts';
import { finding, findingAbout } from '../findings.ts';
import { originalOf, type SyncRound } from '../sync.ts';
import { fetchOrigins } from '../topics.ts';
import type { CopyCounts } from './counts.ts';
import type { DiscardScope } from './scope.ts';

/** Refuses the copies that were reversed, and those whose original is gone. @throws The errors of LinkSource. */
export async function guardHistory(round: SyncRound, copies: readonly MirrorTopicImage[]): Promise<LinkFinding[]> {
  const copiedBack = new Set(Array.from((await fetchOrigins(round)).values(), ({ sourceTopicId }) => sourceTopicId));
  const named = (holds: (topic: MirrorTopicImage) => boolean | undefined) => copies.filter(holds).map(({ name }) => name);
  const reversed = named(({ topicId, mirror }) => mirror.isReversed || copiedBack.has(topicId));
  const gone = named((topic) => originalOf(round.metadata, topic) === undefined);
  const keep = keepAdvice(round);
  return [
    ...findingAbout(reversed, 'error', 'reversed', `One of the clusters has reversed these topics, so this is no rehearsal. ${keep}`),
    ...findingAbout(gone, 'error', 'only-copy', `The source no longer has these topics, so this cluster has the only copy. ${keep}`),
  ];
}

/** Refuses the copies whose source has lost records that were copied. */
export function guardSourceLosses(round: SyncRound, counts: readonly CopyCounts[]): LinkFinding[] {
  const names = counts.filter(({ hasSourceLostRecords }) => hasSourceLostRecords).map(({ topic }) => topic.name);
  const cause = 'The source may have lost records of these topics since they were copied, so this cluster may have the only copy.';
  return findingAbout(names, 'error', 'only-copy', `${cause} ${keepAdvice(round)}`);
}

function keepAdvice({ link }: SyncRound): string {
  return `To end the link and keep its topics, promote or fail over its mirrors, and run flotilla link delete ${link.name}.`;
}

/** Refuses to delete records that only this cluster has, unless they look like a test's or `maxRecords` covers them. */
export function guardOwnRecords(
  scope: DiscardScope,
  counts: readonly CopyCounts[],
  topics: readonly DiscardedTopic[],
  maxRecords: number | undefined,
): LinkFinding[] {
  const total = recordsOnlyHere(topics);
  if (maxRecords !== undefined) {
    const message = `Only this cluster has ${total} of the records, which is more than --max-records ${maxRecords}. Check who has written them.`;
    return total > maxRecords ? [finding('error', 'too-many-records', message)] : [];
  }
  const inherited = new Set(scope.inherited);
  const written = counts.filter(({ topic, writtenHere }) => writtenHere > 0 && topic.name !== SCHEMAS_TOPIC);
  const ofDeletedLink = written.filter(({ topic }) => inherited.has(topic)).map(({ topic }) => topic.name);
  const busierHere = written.filter((each) => each.writtenHere > each.writtenAtSource).map(({ topic }) => topic.name);
  const schemas = topics.filter(({ name, writtenHere }) => name === SCHEMAS_TOPIC && writtenHere > 0 && scope.leavesTopics);
  const failedOver = counts.filter(({ topic }) => topic.mirror.promotion?.isFailover).map(({ topic }) => topic.name);
  const expired = topics.filter(({ expiredAtSource }) => expiredAtSource > 0).map(({ name }) => name);
  const advice = `Nobody can bring back the ${total} records that only this cluster has. If none of them is needed, add --max-records ${total}.`;
  const deleted = 'These topics got records here and their link was deleted, as after a real move.';
  const busier = 'Since the promotion, these topics got more records here than at the source, as after a real move.';
  const drill = 'These topics were failed over. Unless that was a rehearsal, keep them.';
  const registered = 'Schemas were registered here, and the topics that stay may have records that need them.';
  return [
    ...findingAbout(failedOver, 'error', 'failed-over', `${drill} ${advice}`),
    ...findingAbout(ofDeletedLink, 'error', 'looks-real', `${deleted} ${advice}`),
    ...findingAbout(ofDeletedLink.length + failedOver.length > 0 ? [] : busierHere, 'error', 'looks-real', `${busier} ${advice}`),
    ...findingAbout(
      schemas.map(({ name }) => name),
      'error',
      'looks-real',
      `${registered} ${advice}`,
    ),
    ...findingAbout(expired, 'error', 'expired-at-source', `The source has deleted old records that these topics still have. ${advice}`),
  ];
}
