/** Builds the health findings that SQL queries and streams applications have in common. A query runs as a streams application. */

import { many } from '../../base/format-value.ts';
import type { ComponentFinding } from '../../contracts/flows.ts';
import { type IncidentEntry, LOSS_KINDS, type LossKind, sumOfLosses, WAIT_REPORT_MS } from '../../contracts/incidents.ts';

/** The finding's kind and remedy for each kind of incident. */
export type Advice = Readonly<Record<LossKind | 'wait', Pick<ComponentFinding, 'kind' | 'remedy'>>>;

export const STALLED_AFTER_MS = 20_000;
/**
 * An instance's report that a task is waiting is ignored after this long, because a live instance would have repeated the report by then.
 */
const WAIT_VALID_MS = 3 * WAIT_REPORT_MS;

const SUMMARIES: Readonly<Record<LossKind, (count: number) => string>> = {
  skipped: (count) => `skipped ${many(count, 'bad record')}`,
  dead: (count) => `wrote ${many(count, 'dead letter')}`,
  late: (count) => `left out ${many(count, 'late record')}`,
  lost: (count) => `lost up to ${many(count, 'unread record')}`,
  keyless: (count) => `skipped ${many(count, 'record')} without a key`,
};

/** Returns `advice` with a remedy for dead letters that names the dead letter topics. It is unchanged if `topics` is empty. */
export function withDeadLetterTopics(advice: Advice, topics: readonly string[]): Advice {
  if (topics.length === 0) return advice;
  const remedy = `Read them in the topic ${topics.join(' or ')}. Fix the records, and send them again.`;
  return { ...advice, dead: { ...advice.dead, remedy } };
}

export function lossFindings(entries: readonly IncidentEntry[], advice: Advice, series: string): ComponentFinding[] {
  const sums = sumOfLosses(entries.map(({ losses }) => losses));
  return LOSS_KINDS.flatMap((kind): ComponentFinding[] => {
    const loss = sums[kind];
    if (loss === undefined) return [];
    return [{ ...advice[kind], ...loss, severity: 'degraded', summary: SUMMARIES[kind](loss.count), series }];
  });
}

export function waitFindings(entries: readonly IncidentEntry[], advice: Advice, nowMs: number): ComponentFinding[] {
  const waits = entries.flatMap(({ wait }) => (wait !== undefined && nowMs - wait.atMs < WAIT_VALID_MS ? wait : []));
  const worst = waits.find(({ isStuck }) => isStuck) ?? waits[0];
  if (worst === undefined) return [];
  const { isStuck, ...incident } = worst;
  const summary = `holds records back in ${many(waits.length, 'task')}`;
  return [{ ...advice.wait, ...incident, severity: isStuck ? 'degraded' : 'notice', count: waits.length, summary }];
}
