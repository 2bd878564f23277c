/**
 * Promotes a link's mirror topics: makes them writable once they have all of the source's records, and the last offsets of their groups.
 */

import { FlotillaError } from '../../../base/errors.ts';
import { listFew } from '../../../base/format-value.ts';
import { withTimeout } from '../../../base/timeout.ts';
import type { LinkFinding, SwitchReport } from '../../../contracts/links.ts';
import { isMirroring } from '../../../metadata/links.ts';
import type { LinkContext } from './context.ts';
import { finding, rankFindings } from './findings.ts';
import { leftoversSync } from './leftovers.ts';
import { evaluateRules } from './rules/rules.ts';
import type { RunningLink } from './running-link.ts';
import type { LinkSupervisor } from './supervisor.ts';
import { awaitPromoted, chosenTopics, decideSwitch, RESTART_CLIENTS, type SwitchRequest } from './switch.ts';

/** How long the source has to answer. It may be off by now, and the call must work without it. */
const SOURCE_MS = 3_000;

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

/**
 * Keeps a second `promote` from passing for the real move when the first was a rehearsal that nobody has discarded.
 *
 * Refuses a promotion of topics that are all promoted already, if the source has got records for them since.
 * @throws INVALID_REQUEST, ABORTED.
 */
async function refuseStalePromotion(
  context: LinkContext,
  running: RunningLink,
  request: SwitchRequest,
  signal: AbortSignal,
): Promise<void> {
  const only = request.topics.length === 0 ? undefined : new Set(request.topics);
  const findings = await withTimeout(context.broker.environment, SOURCE_MS, signal, 'asking the source for its ends', (limited) =>
    running.run(leftoversSync, { purpose: 'check', only, signal: limited }),
  ).catch((error: unknown) => {
    if (signal.aborted || !(error instanceof FlotillaError)) throw error;
    return only === undefined ? running.findings : [];
  });
  const left = findings.find(({ kind }) => kind === 'left-at-source');
  if (left === undefined) return;
  throw new FlotillaError('INVALID_REQUEST', `The topics were promoted before, so they lack ${listFew(left.subjects)}. ${left.message}`);
}
