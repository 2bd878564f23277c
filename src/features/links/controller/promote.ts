/**
 * Promotes a link's mirror topics: makes them writable once they have all of the source's records, and the last offsets of their groups.
 */

import { FlotillaError } from '../../../base/errors.ts';
import { listFew } from '../../../base/format-value.ts';
import type { LinkFinding, SwitchReport } from '../../../contracts/links.ts';
import { isMirroring } from '../../../metadata/links.ts';
import { finding, rankFindings } from './findings.ts';
import { refuseStalePromotion } from './repeated-promotion.ts';
import { evaluateRules } from './rules/rules.ts';
import type { LinkSupervisor } from './supervisor.ts';
import { awaitPromoted, chosenTopics, decideSwitch, RESTART_CLIENTS, type SwitchRequest } from './switch.ts';

/** The obstacles that may be gone by the time that the mirrors have caught up. They alone do not end the wait for that. */
const PASSING = ['transactions-open', 'offsets-pending', 'groups-failed', 'groups-in-both', 'queues-behind', 'schemas-behind'];
/** The obstacles for which a refusal has the code LINK_SOURCE_FAILED, if one of them comes first. */
const SOURCE_FAILURES = ['source-failed', 'original-gone'];

export interface PromoteRequest extends SwitchRequest {
  /** The ids of the producers whose open transactions the promotion may abort. */
  readonly abortTransactions: readonly number[];
}

/**
 * Promotes mirrors without losing anything. If they are still catching up, the report has `isDone: false`, and calling again continues. For
 * topics that are already promoted, it does not need the source.
 * @throws INVALID_REQUEST (something would be lost), RESOURCE_NOT_FOUND, LINK_SOURCE_FAILED, NOT_CONTROLLER.
 */
export async function promote(supervisor: LinkSupervisor, request: PromoteRequest, signal: AbortSignal): Promise<SwitchReport> {
  const { context } = supervisor;
  const running = supervisor.running(request.link);
  const isWhole = request.topics.length === 0;
  const findings: LinkFinding[] = [finding('info', 'restart-clients', RESTART_CLIENTS)];
  if (chosenTopics(context.broker.metadata.image, request).some(isMirroring) || (isWhole && !running.link.isSwitched)) {
    const verdict = await evaluateRules(running, {
      purpose: request.validateOnly ? 'check' : 'final',
      only: isWhole ? undefined : new Set(request.topics),
      awaitsMirrors: true,
      abortedProducers: request.abortTransactions,
      signal,
    });
    const { topics, isCaughtUp } = verdict;
    const obstacles = verdict.findings.filter(({ severity }) => severity === 'error');
    if (!isCaughtUp && obstacles.every(({ kind }) => PASSING.includes(kind))) return { isDone: false, topics, findings: obstacles };
    if (obstacles.length > 0) throw refusal(obstacles);
    findings.push(...verdict.findings.filter(({ severity }) => severity === 'warning'));
    if (request.validateOnly) return { isDone: true, topics, findings: rankFindings(findings) };
    await decideSwitch(context, request, verdict.mirrors, signal);
  } else await refuseStalePromotion(context, running, request, signal);
  return { ...(await awaitPromoted(context, request, signal)), findings: rankFindings(findings) };
}

function refusal(obstacles: readonly LinkFinding[]): FlotillaError {
  const code = SOURCE_FAILURES.includes(obstacles[0]?.kind ?? '') ? 'LINK_SOURCE_FAILED' : 'INVALID_REQUEST';
  const texts = obstacles.map(describeObstacle);
  if (texts.length === 1) return new FlotillaError(code, `Nothing was promoted. ${texts[0]}`);
  const numbered = texts.map((text, at) => `[${at + 1}] ${text}`).join(' ');
  return new FlotillaError(code, `Nothing was promoted. There are ${texts.length} obstacles. ${numbered}`);
}

function describeObstacle({ kind, message, subjects }: LinkFinding): string {
  return `${kind}: ${message}${subjects.length === 0 ? '' : ` (${listFew(subjects)})`}`;
}
