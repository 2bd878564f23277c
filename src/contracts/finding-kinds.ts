/**
 * How the kinds of the cluster's health findings are declared. A kind is one row of a table, from which follow its severity, its row in the
 * manual and, if brokers detect it, its words and its label in the metrics. The tables are in health-kinds.ts, store-kinds.ts and
 * link-health.ts.
 */

/** How serious a finding is. A notice does not affect the cluster's status. */
export type Severity = 'notice' | 'degraded' | 'unavailable';

export interface FindingKind {
  /** The usual severity. `meaning` says when it is another. */
  readonly severity: Severity;
  /** The kind's row in the manual, in Markdown. Links are relative to docs/reference. */
  readonly meaning: string;
}

/** A kind that brokers detect and count. The SDK adds their counts up, and words the finding. */
export interface ReportedKind<Facts = unknown> extends FindingKind {
  readonly describe: (count: number, facts: Facts) => { readonly message: string; readonly remedy: string; readonly severity?: Severity };
}

/** Returns the kinds of a table, in its order. */
export function kindsOf<Kind extends string>(table: Readonly<Record<Kind, FindingKind>>): Kind[] {
  return Object.keys(table) as Kind[];
}
