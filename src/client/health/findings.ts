/** The findings of a health assessment (health.ts). */

import { printable } from '../../base/format-value.ts';
import type { ReportedKind, Severity } from '../../contracts/finding-kinds.ts';
import { type HealthKind, healthKinds } from '../../contracts/health-kinds.ts';

/** One problem that a health check found in the cluster, with advice on fixing it. */
export interface HealthFinding {
  /** A stable identifier for programs. See docs/reference/health.md. */
  readonly kind: string;
  readonly severity: Severity;
  /** Describes the problem, in complete sentences. */
  readonly message: string;
  /** Explains how to fix the problem, or that it resolves on its own, in complete sentences. */
  readonly remedy: string;
  /** The number of affected brokers, partitions or replicas. */
  readonly count: number;
  /** The names of the affected items, at most 10. */
  readonly named: readonly string[];
}

/** The maximum number of names in a finding. */
export const MAX_NAMED = 10;

/** Counts the items that a finding is about, and keeps the first names. */
export class Tally {
  count = 0;
  readonly named: string[] = [];

  add(name: () => string): void {
    if (this.count < MAX_NAMED) this.named.push(name());
    this.count++;
  }
}

/** How many items a finding is about, and the names of the first. */
type Affected = Pick<HealthFinding, 'count' | 'named'>;

/** Returns one finding with its kind's severity, or none if nothing is affected. */
export function finding(kind: HealthKind, { count, named }: Affected, message: string, remedy: string): HealthFinding[] {
  return count === 0 ? [] : [{ kind, severity: healthKinds[kind].severity, message, remedy, count, named }];
}

/** Gives findings another severity than their kinds usually have. */
export function withSeverity(severity: Severity, findings: readonly HealthFinding[]): HealthFinding[] {
  return findings.map((each) => ({ ...each, severity }));
}

/** Merges what the brokers have reported of one kind into one finding, or none if they have reported nothing. */
export function mergedFinding<Facts>(kind: string, row: ReportedKind<Facts>, reported: readonly Affected[], facts: Facts): HealthFinding[] {
  if (reported.length === 0) return [];
  const count = reported.reduce((sum, each) => sum + each.count, 0);
  const named = reported.flatMap((each) => each.named).slice(0, MAX_NAMED);
  const { severity = row.severity, message, remedy } = row.describe(count, facts);
  return [{ kind, severity, message, remedy, count, named: named.map(printable) }];
}
