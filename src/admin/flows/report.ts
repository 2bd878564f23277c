/**
 * Adds the findings about components (connectors, queries, queues and so on) to a cluster's health report, with one entry for each kind of
 * finding.
 */

import { printable } from '../../base/format-value.ts';
import type { ClusterHealth, HealthFinding, Severity } from '../../client/index.ts';
import { COMPONENT_TYPES, type ComponentType, type FindingItem } from '../../contracts/flows.ts';

/** How long a report should wait for the findings. */
export const LOOK_MS = 10_000;
const MAX_NAMED = 10;
const MAX_REASON = 200;
const SEVERITIES: readonly Severity[] = ['unavailable', 'degraded', 'notice'];

const NOUNS: Readonly<Record<ComponentType, readonly [one: string, several: string]>> = {
  connector: ['connector', 'connectors'],
  query: ['query', 'queries'],
  streams: ['streams application', 'streams applications'],
  queue: ['queue', 'queues'],
  group: ['consumer group', 'consumer groups'],
  schedule: ['topic with schedules', 'topics with schedules'],
};

/** Maps a kind of finding to the name under which it was first released. Reports keep the old name, because programs match on it. */
const FIRST_NAMES: Readonly<Record<string, string>> = { 'connector-unknown': 'connectors-unknown' };

/** The wording of each kind of finding, in singular and plural. The key is the whole kind, or the kind without its component type. */
const PREDICATES: Readonly<Record<string, readonly [one: string, several?: string]>> = {
  failed: ['has failed', 'have failed'],
  stalled: ['is stalled', 'are stalled'],
  stopped: ['is stopped while records wait', 'are stopped while records wait'],
  waiting: ['is waiting', 'are waiting'],
  warning: ['has a warning', 'have warnings'],
  unassigned: ['has no worker yet', 'have no worker yet'],
  rebalancing: ['is stuck in rebalances', 'are stuck in rebalances'],
  'no-worker': ['cannot run, because no worker is alive'],
  'near-retention': ['may soon lose records to retention'],
  'holds-retention': ['keeps records past their retention', 'keep records past their retention'],
  paused: ['is paused', 'are paused'],
  limited: ['is at its limit', 'are at their limits'],
  'limit-blocked': ['gets less than its limits allow', 'get less than their limits allow'],
  'out-of-range': ['may have lost records'],
  'dead-letters': ['wrote dead letters'],
  overtaken: ['lost records to retention or deletion'],
  lost: ['lost records'],
  skipped: ['skipped records'],
  late: ['got records too late'],
  'connector-waiting': ['waits out an outage', 'wait out an outage'],
  'queue-no-worker': ['has jobs that no consumer takes', 'have jobs that no consumer takes'],
  missed: ['skipped ticks'],
  blocked: ['does not get its ticks', 'do not get their ticks'],
};

/** One kind of problem in the health report, with the components that have it. */
export interface ReportedFinding extends HealthFinding {
  /** The findings of the individual components. Not set for a finding about the cluster itself. */
  readonly items?: readonly FindingItem[];
}

/** A cluster's health, including the findings about its components, such as connectors and queries. */
export interface HealthReport extends ClusterHealth {
  readonly findings: readonly ReportedFinding[];
}

export function withFindings(health: ClusterHealth, items: readonly FindingItem[]): HealthReport {
  const byKind = Map.groupBy(items, ({ kind, severity }) => `${severity} ${kind}`);
  const findings = [...health.findings, ...Array.from(byKind.values(), entryOf)];
  findings.sort((a, b) => SEVERITIES.indexOf(a.severity) - SEVERITIES.indexOf(b.severity));
  const isWorse = health.status === 'healthy' && items.some(({ severity }) => severity === 'degraded');
  return { ...health, status: isWorse ? 'degraded' : health.status, findings };
}

/** Builds the finding that components of this type could not be checked. `problem` goes into `detail`, because it may name any topic. */
export function unknownItem(type: ComponentType, problem: string): FindingItem {
  return {
    component: { type, name: '' },
    kind: `${type}-unknown`,
    severity: 'notice',
    count: 1,
    summary: 'cannot be checked',
    cause: `The findings about ${NOUNS[type][1]} may be missing or out of date.`,
    detail: problem,
    remedy: "Ask again in a few seconds. If this persists, fix the cluster's other findings first.",
  };
}

/** Returns one "cannot be checked" finding for each type of component. They replace the real findings if no broker provides those. */
export function allUnknown(problem: string): FindingItem[] {
  return COMPONENT_TYPES.map((type) => unknownItem(type, problem));
}

function entryOf(items: readonly FindingItem[]): ReportedFinding {
  const first = items[0] as FindingItem;
  const { kind, severity, component } = first;
  const remedy = items.every((item) => item.remedy === first.remedy) ? first.remedy : '`flotilla finding list` says what to do about each.';
  const named = component.name === '' ? [] : items;
  return {
    kind: FIRST_NAMES[kind] ?? kind,
    severity,
    message: component.name === '' ? first.cause : messageOf(first, items.length),
    remedy,
    count: named.length,
    named: named.slice(0, MAX_NAMED).map(nameOf),
    items,
  };
}

function messageOf({ kind, summary, component: { type } }: FindingItem, count: number): string {
  const known = PREDICATES[kind] ?? PREDICATES[kind.replace(`${type}-`, '')];
  const [one, several = one] = known ?? [summary, `have the finding ${kind}`];
  const [noun, nouns] = NOUNS[type] ?? [type, 'components'];
  return printable(count === 1 ? `1 ${noun} ${one}.` : `${count} ${nouns} ${several}.`);
}

function nameOf({ component: { name }, kind, summary, cause, detail = cause }: FindingItem): string {
  const line = detail.split('\n', 1)[0] ?? '';
  const reason = line.length > MAX_REASON ? `${line.slice(0, MAX_REASON - 1).toWellFormed()}…` : line;
  // Extracts the task, which a connector's summary names in parentheses at its end.
  const task = /\(([^()]+)\)$/.exec(summary)?.[1];
  return printable(kind === 'no-worker' ? name : `${name} (${task === undefined ? '' : `${task}: `}${reason})`);
}
