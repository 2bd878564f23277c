/** The problems of cluster links (which copy topics from another cluster), as brokers report them for the cluster's health. */
import { isOrAre, many } from '../base/format-value.ts';
import { kindsOf, type ReportedKind } from './finding-kinds.ts';

/** The facts from which a finding about links is worded. They sum up all brokers' reports of that kind. */
interface LinkFacts {
  /** The link's name, or a placeholder if there are several. */
  readonly link: string;
  /** A sentence about the lag, or empty. */
  readonly lag: string;
}

const mirrors = (count: number) => many(count, 'mirror partition');

/** src/features/links/health.ts detects these kinds. */
export const linkKinds = {
  'mirror-stopped': {
    severity: 'degraded',
    meaning: 'A partition is `stopped`. [Keep or replace it](../operations/broken-mirror.md).',
    describe: (count, { link }) => ({
      message: `${mirrors(count)} stopped copying for good.`,
      remedy: `This cluster may have the only copy of their records. To keep a topic as it is, run \`flotilla link failover ${link} --topics TOPIC\`. \`flotilla link describe ${link}\` shows the cause, and whether the topic can follow its source again.`,
    }),
  },
  'mirror-diverged': {
    severity: 'degraded',
    meaning: 'A partition is `diverged`. Run `flotilla link export NAME`.',
    describe: (count, { link }) => ({
      message: `${mirrors(count)} diverged from the source, and ${count === 1 ? 'copies' : 'copy'} nothing.`,
      remedy: `Run \`flotilla link export ${link}\`. It saves the records that only this cluster has, and lets the link copy the topics again.`,
    }),
  },
  'mirror-in-doubt': {
    severity: 'degraded',
    meaning:
      "A mirror has keys that the source has deleted, or cannot find out whether it has. Raise the source's `delete.retention.ms`, and [keep or replace the mirror](../operations/broken-mirror.md).",
    describe: (count, { link }) => ({
      message: `${mirrors(count)} may differ from the source, and cannot be promoted.`,
      remedy: `Raise delete.retention.ms at the source, so that the link has more time. \`flotilla link describe ${link}\` shows how to get an exact copy. To accept a topic as it is, run \`flotilla link failover ${link} --topics TOPIC\`.`,
    }),
  },
  'mirror-failing': {
    severity: 'degraded',
    meaning:
      'A mirror cannot copy, and is further behind than `link.max.lag.ms`. Fix the named cause, or [fail over](../runbooks/failover.md).',
    describe: (count, { link, lag }) => ({
      message: `${mirrors(count)} cannot copy.${lag}`,
      remedy: `Fix the cause, which \`flotilla link describe ${link}\` shows. The link keeps trying. If the source is lost, run \`flotilla link failover ${link}\`.`,
    }),
  },
  'mirror-behind': {
    severity: 'degraded',
    meaning:
      'A mirror is that far behind although nothing fails. This includes new and paused mirrors. Resume the link, raise `link.max.bytes.per.second`, or check the network.',
    describe: (count, { link, lag }) => ({
      message: `${mirrors(count)} ${isOrAre(count)} further behind than link.max.lag.ms allows.${lag}`,
      remedy: `A new mirror catches up by itself. If \`flotilla link describe ${link}\` shows no progress, resume the link, raise its link.max.bytes.per.second, or check the network to the source.`,
    }),
  },
  // This is only a notice, because nothing can fix it and it would keep the cluster degraded forever.
  'mirror-skipped': {
    severity: 'notice',
    meaning: "A mirror with its own retention has skipped offsets. Raise the source's retention.",
    describe: (count) => ({
      message: `${mirrors(count)} ${count === 1 ? 'lacks' : 'lack'} records that the source deleted before they were copied.`,
      remedy: "Those records are lost. Raise the source's retention, so that it outlasts an outage of the link.",
    }),
  },
  'mirror-sealed': {
    severity: 'notice',
    meaning: 'A partition is `sealed`. Promote it at the other cluster.',
    describe: (count) => ({
      message: `${mirrors(count)} ${isOrAre(count)} read-only after a reversal, until the source is promoted.`,
      remedy: 'Run `flotilla link promote` at the other cluster. Until then, neither cluster takes writes for these topics.',
    }),
  },
  'link-failing': {
    severity: 'degraded',
    meaning: 'A link has had a finding of the severity `error` for 15 seconds. See `flotilla link describe NAME`.',
    describe: (count, { link }) => ({
      message: `Links have ${many(count, 'error')}, so something of their sources does not follow.`,
      remedy: `\`flotilla link describe ${link}\` shows each error, and what to do.`,
    }),
  },
  'link-paused': {
    severity: 'notice',
    meaning: 'A link is paused. Resume it.',
    describe: (count, { link }) => ({
      message: `${many(count, 'link')} ${isOrAre(count)} paused.`,
      remedy: `Run \`flotilla link resume ${link}\` before the source deletes records that are not copied yet.`,
    }),
  },
} satisfies Record<string, ReportedKind<LinkFacts>>;

export const LINK_FINDING_KINDS = kindsOf(linkKinds);
/** The kind of a cluster link's problem in a health report. */
export type LinkFindingKind = keyof typeof linkKinds;

/** A summary of the cluster link problems of one kind, as one broker sees them. */
export interface LinkProblem {
  /** One of `LINK_FINDING_KINDS`, or another kind if a newer broker sent it. */
  readonly kind: string;
  readonly count: number;
  /** The names of up to 10 of the affected partitions or links. Empty for a caller who may not describe links. */
  readonly named: readonly string[];
  /** The names of the links that have these problems. Empty for a caller who may not describe links. */
  readonly links: readonly string[];
  /** The sum of the partitions' lags, and the longest of them. */
  readonly lagRecords: number;
  readonly lagMs: number;
}
