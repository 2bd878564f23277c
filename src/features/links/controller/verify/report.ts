/** Turns the progress of a verification into its report and its findings. */
import { commandLine } from '../../../../base/command-line.ts';
import type { TopicId } from '../../../../base/ids.ts';
import type { VerifiedPartition, VerifyOutcome } from '../../../../contracts/link-verification.ts';
import type { LinkFinding } from '../../../../contracts/links.ts';
import type { MetadataImage } from '../../../../metadata/image.ts';
import { isMirroring } from '../../../../metadata/links.ts';
import type { PartitionProgress } from '../../verify/protocol.ts';
import { findingAbout } from '../findings.ts';

/** The kind of finding about something that could not be compared. Every other error of a verification is a difference. */
export const NOT_COMPARED = 'not-compared';

export function describePartition(image: MetadataImage, progress: PartitionProgress): VerifiedPartition {
  const { partition, state, fromOffset, toOffset, records, difference, problem } = progress;
  const position = Math.min(Math.max(progress.position, fromOffset), toOffset);
  return { topic: topicNameOf(image, progress), partition, state, fromOffset, toOffset, position, records, difference, problem };
}

/** Returns one finding that names the first difference, and lists all partitions that differ. */
export function reportDifferences(image: MetadataImage, link: string, partitions: readonly PartitionProgress[]): LinkFinding[] {
  const different = partitions.filter(({ difference }) => difference !== undefined);
  const [first] = different;
  if (first?.difference === undefined) return [];
  const { offset, source, mirror } = first.difference;
  const what = `${nameOf(image, first)} differs at offset ${offset}: the source has ${source}, and this cluster has ${mirror}.`;
  const advice = isMirroring(image.topics.get(first.topicId as TopicId))
    ? `Either side may have the only copy of some records, so save those before you delete a topic. To take the mirror as it is, run ${commandLine`flotilla link failover ${link} --topics=${topicNameOf(image, first)}`}.`
    : 'Either side may have the only copy of some records, so keep both topics until you have saved those.';
  return findingAbout(namesOf(image, different), 'error', 'records-differ', `${what} ${advice}`);
}

/** Returns a finding for each reason why partitions were not compared to their ends. */
export function reportUnchecked(
  image: MetadataImage,
  partitions: readonly PartitionProgress[],
  severity: LinkFinding['severity'],
): LinkFinding[] {
  const unchecked = partitions.filter(({ state }) => state === 'unchecked');
  // Problems that differ only in their offsets or ids share a finding. The report has each partition's own.
  const byProblem = Map.groupBy(unchecked, ({ problem = '' }) => problem.replaceAll(/\d+/g, ''));
  return [...byProblem.values()].flatMap((alike) => {
    const example = alike.slice(0, 1).map((first) => `${nameOf(image, first)}: ${first.problem}`);
    return findingAbout(namesOf(image, alike), severity, NOT_COMPARED, `These partitions could not be compared. ${example}`);
  });
}

/** Reports the source's offsets that lie outside the compared ranges. */
export function reportOuterOffsets(image: MetadataImage, partitions: readonly PartitionProgress[]): LinkFinding[] {
  const withOlder = partitions.filter(({ startsLater }) => startsLater);
  const withNewer = partitions.filter(({ sourceEnd, toOffset }) => sourceEnd > toOffset);
  const older = 'The source has older offsets than these partitions. Keep the source if you need those records.';
  const newer = 'The source has offsets beyond the promotion of these partitions. They were not compared.';
  return [
    ...findingAbout(namesOf(image, withOlder), 'warning', 'starts-later', older),
    ...findingAbout(namesOf(image, withNewer), 'warning', 'beyond-switch', newer),
  ];
}

export function outcomeOf(partitions: readonly PartitionProgress[], findings: readonly LinkFinding[]): VerifyOutcome {
  const errors = findings.filter(({ severity }) => severity === 'error');
  if (errors.some(({ kind }) => kind !== NOT_COMPARED)) return 'different';
  if (errors.length > 0) return 'incomplete';
  if (partitions.every(({ records }) => records === 0)) return 'empty';
  return partitions.some(({ state }) => state === 'sampled') ? 'sampled' : 'equal';
}

function topicNameOf({ topics }: MetadataImage, { topicId }: PartitionProgress): string {
  return topics.get(topicId as TopicId)?.name ?? topicId;
}

function nameOf(image: MetadataImage, progress: PartitionProgress): string {
  return `${topicNameOf(image, progress)}/${progress.partition}`;
}

function namesOf(image: MetadataImage, partitions: readonly PartitionProgress[]): string[] {
  return partitions.map((progress) => nameOf(image, progress));
}
