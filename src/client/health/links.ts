/** The findings about links and their mirrors. Each broker finds its own problems, and this adds them up. */
import { many, printable } from '../../base/format-value.ts';
import { LINK_FINDING_KINDS, type LinkProblem, linkKinds } from '../../contracts/link-health.ts';
import { type HealthFinding, mergedFinding } from './findings.ts';
import type { HealthView } from './view.ts';

export function linkFindings({ reports }: Pick<HealthView, 'reports'>): HealthFinding[] {
  const reported = [...reports.values()].flatMap(({ linkProblems }) => linkProblems);
  return LINK_FINDING_KINDS.flatMap((kind) => {
    const all = reported.filter((problem) => problem.kind === kind);
    // For a problem of mirror partitions, add up all brokers' counts, because only a partition's leader reports it. For a problem of a
    // whole link, several brokers may report the same thing, so use only the report with the highest count.
    const problems = kind.startsWith('link-') ? all.sort((a, b) => b.count - a.count).slice(0, 1) : all;
    const links = [...new Set(problems.flatMap((problem) => problem.links))];
    const link = links.length === 1 ? printable(links[0] as string) : 'LINK';
    return mergedFinding(kind, linkKinds[kind], problems, { link, lag: lagText(problems) });
  });
}

function lagText(problems: readonly LinkProblem[]): string {
  const records = problems.reduce((sum, { lagRecords }) => sum + lagRecords, 0);
  const seconds = Math.round(Math.max(0, ...problems.map(({ lagMs }) => lagMs)) / 1000);
  return records + seconds === 0 ? '' : ` The known lag is ${many(records, 'record')}, and up to ${seconds} s.`;
}
