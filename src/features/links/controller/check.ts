/** Checks a link and its source: lists what a promotion would refuse, and what else would not carry over. It changes nothing. */
import { FlotillaError } from '../../../base/errors.ts';
import type { LinkCheck, LinkFinding } from '../../../contracts/links.ts';
import { finding, rankFindings } from './findings.ts';
import { leftoversSync } from './leftovers.ts';
import { replicaFindings } from './replicas.ts';
import { checkBrokerDefaults } from './rules/broker-defaults.ts';
import { Inspection } from './rules/inspection.ts';
import { evaluateRules } from './rules/rules.ts';
import { checkTombstones } from './rules/tombstones.ts';
import { checkOtherLogins, checkQuotas, checkUsers } from './rules/users.ts';
import type { RunningLink } from './running-link.ts';
import type { SyncRound } from './sync.ts';

/** The obstacles that end when the applications stop. A check runs before that, so it only warns about them. */
const ENDING_WITH_APPLICATIONS = ['source-written', 'transactions-open', 'offsets-pending', 'workers-active'];

/** @throws INVALID_CONFIG, LINK_SOURCE_FAILED. */
export async function checkLink(running: RunningLink, signal: AbortSignal): Promise<LinkCheck> {
  const options = { purpose: 'check', signal } as const;
  const verdict = await evaluateRules(running, { ...options, awaitsMirrors: false, abortedProducers: [] });
  const findings = verdict.findings.map(
    (each): LinkFinding => (ENDING_WITH_APPLICATIONS.includes(each.kind) ? { ...each, severity: 'warning' } : each),
  );
  const round = await running.round(options);
  const inspection = new Inspection(running, round);
  const originals = (await inspection.topics()).map(({ original }) => original);
  findings.push(...replicaFindings(round, originals).filter(({ severity }) => severity !== 'error'), ...checkBrokerIds(round));
  // None of these stops a promotion. The leftovers concern topics that are promoted already.
  const advisories = [
    () => checkBrokerDefaults(round),
    () => checkTombstones(inspection, verdict.topics),
    () => checkUsers(round),
    () => checkOtherLogins(round),
    () => checkQuotas(round),
    () => running.run(leftoversSync, options),
  ];
  for (const read of advisories) findings.push(...(await read().catch(warnIfSourceFailed)));
  return {
    sourceClusterId: round.metadata.clusterId,
    isSourceFlotilla: round.metadata.isFlotilla,
    topics: originals.length,
    partitions: originals.reduce((sum, { partitions }) => sum + partitions.length, 0),
    findings: rankFindings(findings),
  };
}

/** Turns a failed call to the source into a warning. The link's user may lack only one right, and the rest of the check is still useful. */
function warnIfSourceFailed(error: unknown): LinkFinding[] {
  if (!(error instanceof FlotillaError) || error.code !== 'LINK_SOURCE_FAILED') throw error;
  return [finding('warning', 'unchecked', error.message)];
}

function checkBrokerIds({ metadata }: SyncRound): LinkFinding[] {
  const message = "The source has a broker with the id 0, and Flotilla's ids begin at 1. Change the scripts and assignments that name it.";
  return metadata.brokers.includes(0) ? [finding('warning', 'broker-zero', message)] : [];
}
