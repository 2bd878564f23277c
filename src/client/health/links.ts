/** The findings about links and their mirrors. Each broker finds its own problems, and this adds them up. */
import { many, printable } from '../../base/format-value.ts';
import { LINK_FINDING_KINDS, type LinkFindingKind, type LinkProblem } from '../../contracts/link-health.ts';
import { type HealthFinding, isOrAre, MAX_NAMED } from './findings.ts';
import type { HealthView } from './view.ts';

export function linkFindings({ reports }: Pick<HealthView, 'reports'>): HealthFinding[] {
  const reported = [...reports.values()].flatMap(({ linkProblems }) => linkProblems);
  return LINK_FINDING_KINDS.flatMap((kind) => {
    const all = reported.filter((problem) => problem.kind === kind);
    // For a problem of mirror partitions, add up all brokers' counts, because only a partition's leader reports it. For a problem of a
    // whole link, several brokers may report the same thing, so use only the report with the highest count.
    const problems = kind.startsWith('link-') ? all.sort((a, b) => b.count - a.count).slice(0, 1) : all;
    if (problems.length === 0) return [];
    const count = problems.reduce((sum, problem) => sum + problem.count, 0);
    const named = problems.flatMap((problem) => problem.named).slice(0, MAX_NAMED);
    const links = [...new Set(problems.flatMap((problem) => problem.links))];
    const link = links.length === 1 ? printable(links[0] as string) : 'LINK';
    return { kind, ...texts[kind](count, link, lagText(problems)), count, named: named.map(printable) };
  });
}

function lagText(problems: readonly LinkProblem[]): string {
  const records = problems.reduce((sum, { lagRecords }) => sum + lagRecords, 0);
  const seconds = Math.round(Math.max(...problems.map(({ lagMs }) => lagMs)) / 1000);
  return records + seconds === 0 ? '' : ` The known lag is ${many(records, 'record')}, and up to ${seconds} s.`;
}

/** Returns the severity and the texts of one kind of finding. `link` is the link's name, and `lag` a sentence about the lag, or empty. */
type DescribeFinding = (count: number, link: string, lag: string) => Pick<HealthFinding, 'severity' | 'message' | 'remedy'>;

const mirrors = (count: number) => many(count, 'mirror partition');

const texts: Readonly<Record<LinkFindingKind, DescribeFinding>> = {
  'mirror-stopped': (count, link) => ({
    severity: 'degraded',
    message: `${mirrors(count)} stopped copying for good.`,
    remedy: `This cluster may have the only copy of their records. To keep a topic as it is, run \`flotilla link failover ${link} --topics TOPIC\`. \`flotilla link describe ${link}\` shows the cause, and whether the topic can follow its source again.`,
  }),
  'mirror-diverged': (count, link) => ({
    severity: 'degraded',
    message: `${mirrors(count)} diverged from the source, and ${count === 1 ? 'copies' : 'copy'} nothing.`,
    remedy: `Run \`flotilla link export ${link}\`. It saves the records that only this cluster has, and lets the link copy the topics again.`,
  }),
  'mirror-in-doubt': (count, link) => ({
    severity: 'degraded',
    message: `${mirrors(count)} may differ from the source, and cannot be promoted.`,
    remedy: `Raise delete.retention.ms at the source, so that the link has more time. \`flotilla link describe ${link}\` shows how to get an exact copy. To accept a topic as it is, run \`flotilla link failover ${link} --topics TOPIC\`.`,
  }),
  'mirror-failing': (count, link, lag) => ({
    severity: 'degraded',
    message: `${mirrors(count)} cannot copy.${lag}`,
    remedy: `Fix the cause, which \`flotilla link describe ${link}\` shows. The link keeps trying. If the source is lost, run \`flotilla link failover ${link}\`.`,
  }),
  'mirror-behind': (count, link, lag) => ({
    severity: 'degraded',
    message: `${mirrors(count)} ${isOrAre(count)} further behind than link.max.lag.ms allows.${lag}`,
    remedy: `A new mirror catches up by itself. If \`flotilla link describe ${link}\` shows no progress, resume the link, raise its link.max.bytes.per.second, or check the network to the source.`,
  }),
  // This is only a notice, because nothing can fix it and it would keep the cluster degraded forever.
  'mirror-skipped': (count) => ({
    severity: 'notice',
    message: `${mirrors(count)} ${count === 1 ? 'lacks' : 'lack'} records that the source deleted before they were copied.`,
    remedy: "Those records are lost. Raise the source's retention, so that it outlasts an outage of the link.",
  }),
  'mirror-sealed': (count) => ({
    severity: 'notice',
    message: `${mirrors(count)} ${isOrAre(count)} read-only after a reversal, until the source is promoted.`,
    remedy: 'Run `flotilla link promote` at the other cluster. Until then, neither cluster takes writes for these topics.',
  }),
  'link-failing': (count, link) => ({
    severity: 'degraded',
    message: `Links have ${many(count, 'error')}, so something of their sources does not follow.`,
    remedy: `\`flotilla link describe ${link}\` shows each error, and what to do.`,
  }),
  'link-paused': (count, link) => ({
    severity: 'notice',
    message: `${many(count, 'link')} ${isOrAre(count)} paused.`,
    remedy: `Run \`flotilla link resume ${link}\` before the source deletes records that are not copied yet.`,
  }),
};
