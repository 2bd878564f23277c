/**
 * Fails a link over: makes its mirror topics writable at once, without contacting the source cluster, and reports what data they may lack.
 */
import { must } from '../../../base/assert.ts';
import { linkSettingsOf } from '../../../broker/config/links.ts';
import type { LinkFinding, MirrorTopic, SwitchReport } from '../../../contracts/links.ts';
import { isMirroring } from '../../../metadata/links.ts';
import { findLink, type LinkContext } from './context.ts';
import { findTopicsAtCut, reportConsistency } from './cuts/report.ts';
import { rewindGroups } from './cuts/rewind.ts';
import { describeTopics, incompleteCopies, partitionsWhere } from './describe.ts';
import { finding, findingAbout, INCOMPLETE, rankFindings } from './findings.ts';
import { RESUME_SCHEDULES } from './queues/sync.ts';
import type { RunningLink } from './running-link.ts';
import type { LinkSupervisor } from './supervisor.ts';
import { awaitPromoted, chosenTopics, decideSwitch, RESTART_CLIENTS, type SwitchRequest } from './switch.ts';

/**
 * Promotes the mirrors without any check, and reports what may be lost. The mirrors that the link's cut covers return to it. Calling it
 * again gives the same report, because each partition's log stores its last lag.
 * @throws INVALID_REQUEST (groups cannot be moved back to the cut), RESOURCE_NOT_FOUND, NOT_CONTROLLER.
 */
export async function failover(supervisor: LinkSupervisor, request: SwitchRequest, signal: AbortSignal): Promise<SwitchReport> {
  const { context } = supervisor;
  const running = supervisor.running(request.link);
  const uncopied = running.findings.filter(namesUncopiedData);
  // Stop the syncs meanwhile. If the source still answers, they would move the cut and the groups' offsets forward again.
  if (!request.validateOnly) await running.suspended(() => decideFailover(context, running, request, signal));
  const { topics, isDone } = await awaitOrPreview(context, request, signal);
  const consistency = await reportConsistency(context, request, topics, signal);
  return { isDone, topics, findings: rankFindings([...uncopied, ...reportLosses(topics), ...consistency, ...advise(context, request)]) };
}

/** Whether one of the link's last findings says that this cluster lacks something of the source's. */
function namesUncopiedData({ severity, kind }: LinkFinding): boolean {
  return (severity === 'error' && kind !== 'source-failed') || kind === 'queries-incomplete' || kind === 'queries-not-copied';
}

async function decideFailover(context: LinkContext, running: RunningLink, request: SwitchRequest, signal: AbortSignal): Promise<void> {
  const { metadata } = context.broker;
  const hasMirrors = chosenTopics(metadata.image, request).some(isMirroring);
  if (hasMirrors && !request.keepAll) await running.cuts.recordNewest(signal);
  const { image } = metadata;
  const covered = findTopicsAtCut(image, request).filter(isMirroring);
  const atCut = new Map(covered.map(({ topicId }) => [topicId, must(image.linkCuts?.topics.get(topicId), 'a covered topic has a cut')]));
  const cut = image.linkCuts?.links.get(request.link);
  if (cut !== undefined && covered.length > 0 && linkSettingsOf(running.link).copiesGroups)
    await rewindGroups(context, cut, atCut, covered, signal);
  await decideSwitch(context, request, undefined, signal, atCut);
}

async function awaitOrPreview(context: LinkContext, request: SwitchRequest, signal: AbortSignal) {
  if (!request.validateOnly) return awaitPromoted(context, request, signal);
  return { topics: await describeTopics(context, chosenTopics(context.broker.metadata.image, request), signal), isDone: true };
}

function reportLosses(topics: readonly MirrorTopic[]): LinkFinding[] {
  const partitions = topics.flatMap((topic) => topic.partitions);
  const offsets = partitions.reduce((sum, { lagRecords = 0 }) => sum + lagRecords, 0);
  const seconds = Math.ceil(partitions.reduce((most, { lagMs = 0 }) => Math.max(most, lagMs), 0) / 1000);
  const behind = `These partitions lacked ${offsets} offsets when the source last answered.`;
  const unknown = 'It is not known how much these partitions lack. They have never caught up, or their leaders do not answer.';
  return [
    finding('warning', 'may-be-missing', `Records that the source took in the last ${seconds} s before the failover may be missing.`),
    ...findingAbout(
      partitionsWhere(topics, ({ lagRecords }) => lagRecords),
      'warning',
      'behind',
      behind,
    ),
    ...findingAbout(
      partitionsWhere(topics, ({ lagMs, lagRecords }) => lagMs === undefined || lagRecords === undefined),
      'warning',
      'lag-unknown',
      unknown,
    ),
    ...findingAbout(incompleteCopies(topics), 'warning', 'no-complete-copy', INCOMPLETE),
  ];
}

function advise({ broker }: LinkContext, request: SwitchRequest): LinkFinding[] {
  const { copiesGroups, groupsIntervalMs } = linkSettingsOf(findLink(broker.metadata.image, request.link));
  const age = `up to ${Math.ceil(groupsIntervalMs / 1000)} s older than the records, so some work is done again.`;
  const isAtCut = findTopicsAtCut(broker.metadata.image, request).length > 0;
  const copied = isAtCut
    ? `Groups continue from the cut. Queues, and offsets in other topics, are ${age}`
    : `Groups' offsets and queues are ${age}`;
  const groups = copiesGroups ? copied : "The link did not copy groups' offsets, so consumers start as auto.offset.reset says.";
  const schedules = copiesGroups ? [finding('info', 'schedules-paused', RESUME_SCHEDULES)] : [];
  return [finding('info', 'groups-behind', groups), ...schedules, finding('info', 'restart-clients', RESTART_CLIENTS)];
}
