/** Describes a link's cut, and says what a failover to it rolls back and what it leaves inconsistent. */
import type { TopicId } from '../../../../base/ids.ts';
import { linkSettingsOf } from '../../../../broker/config/links.ts';
import type { LinkCutDescription, LinkFinding, MirrorTopic } from '../../../../contracts/links.ts';
import type { MetadataImage } from '../../../../metadata/image.ts';
import { isMirroring, type LinkImage } from '../../../../metadata/links.ts';
import { findLink, type LinkContext, type MirrorTopicImage, topicsOf } from '../context.ts';
import { fetchLeaderStatuses, partitionsWhere } from '../describe.ts';
import { finding, findingAbout } from '../findings.ts';
import { chosenTopics, type SwitchRequest } from '../switch.ts';
import { reportDoubts } from './doubts.ts';

const MAX_LEFT_OUT = 100;

/** Returns the cut to which the link's mirrors would fail over, or undefined if it covers none of them. */
export function describeCut(image: MetadataImage, link: LinkImage, confirmedAtMs: number): LinkCutDescription | undefined {
  const cut = image.linkCuts?.links.get(link.name);
  const mirrors = topicsOf(image, link).filter(isMirroring);
  const uncovered = mirrors.filter((topic) => !isCovered(image, topic)).map(({ name }) => name);
  if (cut === undefined || uncovered.length === mirrors.length) return undefined;
  return { takenAtMs: Math.max(cut.takenAtMs, confirmedAtMs), isExact: cut.isExact, leftOut: uncovered.slice(0, MAX_LEFT_OUT) };
}

/** Returns the request's topics that a failover returns to the cut, or that the last one has returned to it. */
export function findTopicsAtCut(image: MetadataImage, request: SwitchRequest): MirrorTopicImage[] {
  const chosen = chosenTopics(image, request);
  if (chosen.some(isMirroring)) return request.keepAll ? [] : chosen.filter((topic) => isMirroring(topic) && isCovered(image, topic));
  // Topics that were failed over earlier stand at an earlier cut.
  const lastMs = chosen.reduce((latest, { mirror }) => Math.max(latest, mirror.promotion?.atMs ?? 0), 0);
  return chosen.filter(({ mirror: { promotion } }) => promotion?.isAtCut && promotion.atMs === lastMs);
}

function isCovered({ linkCuts }: MetadataImage, { topicId, mirror }: MirrorTopicImage): boolean {
  return linkCuts?.links.get(mirror.link)?.isComplete === true && linkCuts.topics.get(topicId)?.isCovered === true;
}

/** Reports on the transactions, groups and applications of a failover or of its dry run. `described` has the request's topics. */
export async function reportConsistency(
  context: LinkContext,
  request: SwitchRequest,
  described: readonly MirrorTopic[],
  signal: AbortSignal,
): Promise<LinkFinding[]> {
  const { image } = context.broker.metadata;
  const link = findLink(image, request.link);
  const cut = image.linkCuts?.links.get(link.name);
  const { prefix } = linkSettingsOf(link);
  const atCut = new Set<string>(findTopicsAtCut(image, request).map(({ topicId }) => topicId));
  const inside = described.filter(({ topicId }) => atCut.has(topicId));
  const outside = described.filter(({ topicId }) => !atCut.has(topicId));
  const { statusOf } = await fetchLeaderStatuses(context, link.name, signal);

  // A group cannot continue exactly if the source had deleted its next records before the mirror could copy them.
  const offsets = [...(cut?.groups.values() ?? [])].flat();
  const overtaken = offsets.filter(({ topicId, partition, offset }) => {
    const startAtCut = image.linkCuts?.topics.get(topicId)?.partitions[partition]?.startOffset ?? 0;
    return Math.max(offset, startAtCut) < (statusOf(topicId, partition)?.startOffset ?? 0);
  });
  const exact = new Set(cut?.isExact ? atCut : []);
  for (const { topicId } of overtaken) exact.delete(topicId);

  const switched = new Set(described.map(({ topicId }) => topicId));
  const uncopied = (cut?.uncopied ?? []).map((name) => prefix + name);
  const doubts = await reportDoubts(context, { topics: topicsOf(image, link), switched, exact, uncopied, prefix }, signal);
  if (cut === undefined || atCut.size === 0) return [...reportAborted(outside), ...doubts];

  const time = new Date(cut.takenAtMs).toISOString();
  const exactText = `Each transaction is whole or absent, and groups' offsets agree with them, as at the source's consistent cut of ${time}.`;
  const nearText = `The source makes no consistent cuts. Transactions and groups' offsets go back to its state of about ${time}.`;
  const rolledBack = partitionsWhere(inside, ({ partition, transactions, endOffset }, { topicId, promotedAtMs }) => {
    if (promotedAtMs !== undefined) return transactions.length > 0;
    const cutEnd = image.linkCuts?.topics.get(topicId as TopicId)?.partitions[partition]?.endOffset ?? 0;
    return transactions.length > 0 || (statusOf(topicId, partition)?.hasTransactions && endOffset > cutEnd);
  });
  const saving = `To save their records, run flotilla link export ${link.name} within a day, and before you delete the link.`;
  const leftOut = 'The cut does not cover these topics. They keep all that was copied, which may be parts of transactions.';
  const leftOutNames = outside.map(({ name }) => name);
  return [
    finding('info', 'cut', cut.isExact ? exactText : nearText),
    ...findingAbout(rolledBack, 'warning', 'rolled-back', `The transactions past the cut in these partitions end as aborted. ${saving}`),
    ...findingAbout(leftOutNames, 'warning', 'not-in-cut', leftOut),
    ...reportAborted(outside),
    ...doubts,
  ];
}

function reportAborted(topics: readonly MirrorTopic[]): LinkFinding[] {
  const transactions = topics.flatMap(({ name, partitions }) =>
    partitions.flatMap(({ partition, transactions: open }) => open.map((producerId) => `producer ${producerId} in ${name}/${partition}`)),
  );
  const message = 'These open transactions end as aborted. If the source has committed one, it may be committed in other partitions here.';
  return findingAbout(transactions, 'warning', 'transactions-aborted', message);
}
