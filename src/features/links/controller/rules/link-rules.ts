/** The rules of a promotion that concern a link as a whole. */
import type { LinkFinding } from '../../../../contracts/links.ts';
import { topicsOf } from '../context.ts';
import { finding } from '../findings.ts';
import { replicaFindings } from '../replicas.ts';
import type { Inspection } from './inspection.ts';

/** A link may be created paused, so the rule applies only to one that exists. */
export function findPause({ round: { link, settings }, isTrial }: Inspection): LinkFinding[] {
  if (!settings.isPaused || isTrial) return [];
  return [finding('error', 'paused', `The link is paused. Run flotilla link resume ${link.name}.`)];
}

/** Finds out whether the mirrors that are still to be created can get their replicas. */
export async function findTooFewBrokers(inspection: Inspection): Promise<LinkFinding[]> {
  const { missing } = await inspection.plan();
  if (missing.length === 0 && !inspection.isTrial) return [];
  return replicaFindings(inspection.round, missing).filter(({ severity }) => severity === 'error');
}

/** A link may be created before its source has topics, so this is only a warning until the link exists. */
export async function findMissingTopics(inspection: Inspection): Promise<LinkFinding[]> {
  const { context, link } = inspection.round;
  if (link.isSwitched || topicsOf(context.broker.metadata.image, link).length > 0) return [];
  const { missing, findings } = await inspection.plan();
  if (missing.length > 0 || findings.some(({ severity }) => severity === 'error')) return [];
  const message = "The link has no topics. Check its filter, and that its user may describe the source's topics.";
  return [finding(inspection.isTrial ? 'warning' : 'error', 'no-topics', message)];
}
