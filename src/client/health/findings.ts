/** What an assessment finds (health.ts). */

/** A notice changes nothing of the status. */
export type Severity = 'notice' | 'degraded' | 'unavailable';

export interface HealthFinding {
  /** For programs; see docs/operations.md. */
  readonly kind: string;
  readonly severity: Severity;
  /** What is so. */
  readonly message: string;
  /** What would mend it, or what mends it by itself. */
  readonly mend: string;
  /** Of how many brokers, partitions or replicas. */
  readonly count: number;
  /** The first of them, 10 at most. */
  readonly named: readonly string[];
}

/** Named of each kind. */
export const MAX_NAMED = 10;

/** What one finding is about, or none. */
export class Tally {
  count = 0;
  readonly named: string[] = [];

  add(name: () => string): void {
    if (this.count++ < MAX_NAMED) this.named.push(name());
  }
}

/** None where the tally is empty. */
export function finding(kind: string, severity: Severity, tally: Tally, message: string, mend: string): HealthFinding[] {
  return tally.count === 0 ? [] : [{ kind, severity, message, mend, count: tally.count, named: tally.named }];
}

/** `1 partition`, `2 partitions`. */
export function many(count: number, noun: string): string {
  return `${count} ${noun}${count === 1 ? '' : 's'}`;
}

export function isOrAre(count: number): string {
  return count === 1 ? 'is' : 'are';
}
