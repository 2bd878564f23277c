/** The quick verification that precedes a promotion. */

import { randomUuid } from '../../../../base/ids.ts';
import type { LinkFinding, MirrorPartition } from '../../../../contracts/links.ts';
import { asUnchecked } from '../../verify/protocol.ts';
import type { MirrorTopicImage } from '../context.ts';
import { causeOfIncompleteness } from '../describe.ts';
import type { Inspection } from '../rules/inspection.ts';
import { originalOf, type SyncRound } from '../sync.ts';
import { advanceRecords, isComparing, planPartitions } from './records.ts';
import { reportDifferences, reportUnchecked } from './report.ts';

/** How long the samples may take. The applications are stopped meanwhile. */
const SAMPLES_MS = 30_000;
/** A check takes no samples of a mirror that is further behind, because it would have to wait for it. */
const MAX_LAG_MS = 5_000;

/** The rule of a promotion that finds the mirrors whose records differ from the source's. */
export async function findDifferentRecords(inspection: Inspection, purpose: SyncRound['purpose']): Promise<LinkFinding[]> {
  const { round, states, isTrial } = inspection;
  // A promotion that cannot succeed yet is repeated, and would read the same samples each time.
  const isPremature = round.purpose === 'final' && purpose !== 'final';
  if (isTrial || isPremature || round.settings.isPaused) return [];
  const isReady = (topic: MirrorTopicImage) =>
    originalOf(round.metadata, topic) !== undefined && states.get(topic.name)?.partitions.every(isFollowing);
  const mirrors = purpose === 'final' ? inspection.mirrors : inspection.mirrors.filter(isReady);
  return mirrors.length === 0 ? [] : verifySamples(round, mirrors);
}

function isFollowing(partition: MirrorPartition): boolean {
  const { state, problem, lagMs = Number.POSITIVE_INFINITY } = partition;
  return state === 'copying' && problem === undefined && lagMs <= MAX_LAG_MS && causeOfIncompleteness(partition) === undefined;
}

/**
 * Compares samples of each mirror's records with the source's. A difference is a finding of the severity `error`. Partitions that could
 * not be compared in time get a warning.
 * @throws LINK_SOURCE_FAILED, ABORTED.
 */
async function verifySamples(round: SyncRound, mirrors: readonly MirrorTopicImage[]): Promise<LinkFinding[]> {
  const { context, link, signal } = round;
  const { environment, metadata } = context.broker;
  const run = { runId: randomUuid(() => environment.uint32()), link: link.name, isQuick: true };
  let partitions = await planPartitions(round, mirrors);
  const deadlineMs = environment.monotonicMs() + SAMPLES_MS;
  while (partitions.some(isComparing) && environment.monotonicMs() < deadlineMs)
    partitions = await advanceRecords(context, { ...run, partitions }, signal);
  const late = `Its samples were not read in ${SAMPLES_MS / 1000} s. Run flotilla link verify ${link.name} while the source is up.`;
  const ended = partitions.map((each) => (isComparing(each) ? asUnchecked(each, each.problem ?? late) : each));
  return [...reportDifferences(metadata.image, link.name, ended), ...reportUnchecked(metadata.image, ended, 'warning')];
}
