/** Compares a link's topics with its source, in steps that the caller drives. */
import { randomUuid } from '../../../../base/ids.ts';
import type { VerifyReport } from '../../../../contracts/link-verification.ts';
import { rankFindings } from '../findings.ts';
import type { LinkSupervisor } from '../supervisor.ts';
import { chosenTopics } from '../switch.ts';
import { originalOf } from '../sync.ts';
import { compareAcls } from './acls.ts';
import { compareGroups } from './groups.ts';
import { orNotCompared, type VerifyRound } from './lasting.ts';
import { advanceRecords, isComparing, planPartitions } from './records.ts';
import { describePartition, outcomeOf, reportDifferences, reportOuterOffsets, reportUnchecked } from './report.ts';
import type { VerifyState } from './state.ts';
import { compareSchemas, compareSettings, compareTopics } from './topics.ts';

/** One step of a verification. */
export interface VerifyRequest {
  readonly link: string;
  /** Empty for all topics of the link. */
  readonly topics: readonly string[];
  readonly isQuick: boolean;
  /** The state that the previous step returned. Undefined for the first step. */
  readonly state: VerifyState | undefined;
}

/** The report after a step, and the state for the next one unless it was the last. */
export interface VerifyStep {
  readonly report: Omit<VerifyReport, 'cursor'>;
  readonly state: VerifyState | undefined;
}

/**
 * Takes one step of a few seconds. The first also compares the topics and their settings, and fixes the ends. The last also compares the
 * groups and the ACLs, because a copied offset is capped at the mirror's end until the mirror has caught up.
 * @throws RESOURCE_NOT_FOUND, LINK_SOURCE_FAILED, NOT_CONTROLLER.
 */
export async function verifyLink(supervisor: LinkSupervisor, request: VerifyRequest, signal: AbortSignal): Promise<VerifyStep> {
  const { context } = supervisor;
  const running = supervisor.running(request.link);
  const only = request.topics.length === 0 ? undefined : new Set(request.topics);
  const connect = async () => ({ running, round: await running.round({ purpose: 'check', only, signal }) });
  const before = request.state ?? (await begin(connect, request));
  const { runId, isQuick } = before;
  const partitions = await advanceRecords(context, { runId, isQuick, link: request.link, partitions: before.partitions }, signal);
  const state = { ...before, partitions };
  const { image } = context.broker.metadata;
  const settings = state.settings === 0 ? undefined : state.settings;
  const progress = { partitions: partitions.map((each) => describePartition(image, each)), settings };
  const findings = [
    ...reportDifferences(image, request.link, partitions),
    ...state.findings,
    ...reportUnchecked(image, partitions, 'error'),
  ];
  if (partitions.some(isComparing))
    return {
      state,
      report: { ...progress, outcome: 'running', groupOffsets: undefined, acls: undefined, findings: rankFindings(findings) },
    };
  const groups = await orNotCompared("groups' offsets", signal, async () => compareGroups(await connect(), partitions));
  const acls = await orNotCompared('ACLs', signal, async () => compareAcls(await connect()));
  const all = rankFindings([...findings, ...groups.findings, ...acls.findings, ...reportOuterOffsets(image, partitions)]);
  const report = { ...progress, outcome: outcomeOf(partitions, all), groupOffsets: groups.count, acls: acls.count, findings: all };
  return { state: undefined, report };
}

async function begin(connect: () => Promise<VerifyRound>, request: VerifyRequest): Promise<VerifyState> {
  const ofTopics = await compareTopics(await connect());
  // Read the source's metadata again, because the link may have created mirrors meanwhile.
  const verify = await connect();
  const { context, metadata, signal } = verify.round;
  const { environment } = context.broker;
  const chosen = chosenTopics(context.broker.metadata.image, { ...request, validateOnly: true });
  const comparable = chosen.filter((topic) => originalOf(metadata, topic) !== undefined);
  const partitions = await planPartitions(verify.round, comparable);
  const settings = await orNotCompared('settings', signal, () => compareSettings(verify));
  const findings = [...ofTopics, ...settings.findings, ...(await compareSchemas(verify))];
  return { runId: randomUuid(() => environment.uint32()), isQuick: request.isQuick, partitions, findings, settings: settings.count ?? 0 };
}
