/** The rules that a link's mirrors must pass to be promoted. `check` and `promote` both evaluate this one list. */

import { FlotillaError } from '../../../../base/errors.ts';
import type { LinkFinding, MirrorTopic } from '../../../../contracts/links.ts';
import type { MirrorTopicImage } from '../context.ts';
import { finding, rankFindings } from '../findings.ts';
import type { RoundOptions, RunningLink } from '../running-link.ts';
import { SYNCS_OF_CLIENTS, SYNCS_OF_TOPICS } from '../supervisor.ts';
import type { LinkSync, SyncRound } from '../sync.ts';
import { findDifferentRecords } from '../verify/samples.ts';
import { findHiddenTopics } from './hidden-topics.ts';
import { Inspection } from './inspection.ts';
import { findMissingTopics, findPause, findTooFewBrokers } from './link-rules.ts';
import { findFailingMirrors, findIncompleteCopies, findOrphans, findUnreadableTopics } from './mirror-rules.ts';
import { findOpenTransactions } from './transactions.ts';
import { findLateWrites, findWrites } from './writes.ts';

/**
 * Looks for one kind of obstacle. A finding with the severity `error` stops a promotion, and fails a check. `purpose` is `final` only if
 * the mirrors have all records and every earlier rule has passed. With `check`, the rule must change nothing, the mirrors may be behind,
 * and the link may not exist yet.
 */
export type PromotionRule = (inspection: Inspection, purpose: SyncRound['purpose']) => Promise<readonly LinkFinding[]> | LinkFinding[];

/** The rules that come first, because they create the missing mirrors. */
const RULES_OF_TOPICS: readonly PromotionRule[] = [findPause, findTooFewBrokers, ...SYNCS_OF_TOPICS.map(ruleOfSync)];

/** The rules that follow once a promotion has waited for the mirrors. To add a rule, put it before the last one. */
const RULES_OF_COPIES: readonly PromotionRule[] = [
  findMissingTopics,
  findHiddenTopics,
  findOrphans,
  findUnreadableTopics,
  findIncompleteCopies,
  findFailingMirrors,
  // The samples are read during the quiet period that the next rule waits for.
  findDifferentRecords,
  findWrites,
  findOpenTransactions,
  ...SYNCS_OF_CLIENTS.map(ruleOfSync),
  findLateWrites,
];

export interface RuleOptions extends RoundOptions {
  /** Whether to wait a few seconds for mirrors that are behind. */
  readonly awaitsMirrors: boolean;
  /** The producers whose open transactions the operator has allowed the promotion to abort. */
  readonly abortedProducers: readonly number[];
}

/** The result of all rules. */
export interface Verdict {
  /** Worst first, and then in the order of the rules. */
  readonly findings: readonly LinkFinding[];
  /** The mirrors that were inspected, and their states. */
  readonly mirrors: readonly MirrorTopicImage[];
  readonly topics: readonly MirrorTopic[];
  /** Whether every mirror had reached its source's end. */
  readonly isCaughtUp: boolean;
}

/**
 * Evaluates every rule, also after one has failed, so that the operator learns all obstacles at once.
 * @throws INVALID_CONFIG, LINK_SOURCE_FAILED (the source does not answer at all), NOT_CONTROLLER.
 */
export async function evaluateRules(running: RunningLink, options: RuleOptions): Promise<Verdict> {
  const findings: LinkFinding[] = [];
  const isClear = () => !findings.some(({ severity }) => severity === 'error');
  const evaluate = async (rules: readonly PromotionRule[], inspection: Inspection, mayChange: boolean) => {
    for (const rule of rules) findings.push(...(await evaluateRule(rule, inspection, mayChange && isClear() ? options.purpose : 'check')));
  };
  const inspect = async () => new Inspection(running, await running.round(options), options.abortedProducers);
  await evaluate(RULES_OF_TOPICS, await inspect(), true);
  const inspection = await inspect();
  const { topics, hasAllRecords } = await inspection.describeMirrors(options.awaitsMirrors && isClear());
  // The source may have created a topic since the first rules ran. The caller's next attempt gives it a mirror.
  const lacksMirror = options.purpose === 'final' && (await inspection.plan()).missing.length > 0;
  const isCaughtUp = hasAllRecords && !lacksMirror;
  await evaluate(RULES_OF_COPIES, inspection, isCaughtUp);
  return { findings: rankFindings(findings), mirrors: inspection.mirrors, topics, isCaughtUp };
}

/** Turns a failed call to the source into a finding. The link's user may lack only one right, and the other rules are still useful. */
async function evaluateRule(rule: PromotionRule, inspection: Inspection, purpose: SyncRound['purpose']): Promise<readonly LinkFinding[]> {
  try {
    return await rule(inspection, purpose);
  } catch (error) {
    if (!(error instanceof FlotillaError) || error.code !== 'LINK_SOURCE_FAILED') throw error;
    return [finding('error', 'source-failed', error.message)];
  }
}

function ruleOfSync(sync: LinkSync): PromotionRule {
  return ({ running, round: { only, signal } }, purpose) => running.run(sync, { purpose, only, signal });
}
