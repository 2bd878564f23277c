/** The findings about misconfigured topics and settings. Brokers detect them, because only they know what each topic needs. */
import { kindsOf } from '../../contracts/finding-kinds.ts';
import { flawKinds } from '../../contracts/health-kinds.ts';
import { type HealthFinding, mergedFinding } from './findings.ts';
import type { HealthView } from './view.ts';

export function flawFindings({ reports }: HealthView): HealthFinding[] {
  const flaws = [...reports.values()].flatMap((report) => report.flaws);
  return kindsOf(flawKinds).flatMap((kind) => {
    // Several brokers may report the same flaw.
    const details = new Set(flaws.filter((flaw) => flaw.kind === kind).map(({ detail }) => detail));
    const reported = Array.from(details, (detail) => ({ count: 1, named: [detail] }));
    return mergedFinding(kind, flawKinds[kind], reported, undefined);
  });
}
