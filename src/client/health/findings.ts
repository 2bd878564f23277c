/** The findings of a health assessment (health.ts). */

/** How serious a finding is. A notice does not affect the cluster's status. */
export type Severity = 'notice' | 'degraded' | 'unavailable';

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

/** Returns one finding, or none if the tally is empty. */
export function finding(kind: string, severity: Severity, tally: Tally, message: string, remedy: string): HealthFinding[] {
  return tally.count === 0 ? [] : [{ kind, severity, message, remedy, count: tally.count, named: tally.named }];
}

export function isOrAre(count: number): string {
  return count === 1 ? 'is' : 'are';
}
