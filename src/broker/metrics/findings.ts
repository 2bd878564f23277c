/** The findings about components, as samples. */
import { COMPONENT_TYPES, type FindingItem } from '../../contracts/flows.ts';

/** The number of findings that get a series of their own, the worst first. The rest are only counted. */
export const MAX_FINDINGS = 200;

/** Zeros are included, so that a missing series means that nothing is known. */
export function findingTotals(findings: readonly FindingItem[]) {
  return COMPONENT_TYPES.flatMap((type) =>
    ['degraded', 'notice'].map((severity) => ({
      labels: { type, severity },
      value: findings.filter((each) => each.component.type === type && each.severity === severity).length,
    })),
  );
}

export function findingCounts(findings: readonly FindingItem[]) {
  // Those about a whole type say that the list is not complete, so they are never cut.
  const ordered = findings.toSorted((a, b) => Number(a.component.name !== '') - Number(b.component.name !== ''));
  return ordered.slice(0, MAX_FINDINGS).map(({ component: { type, name }, kind, severity, series, count }) => ({
    labels: { type, name, kind, severity, past: String(series !== undefined) },
    value: count,
  }));
}
