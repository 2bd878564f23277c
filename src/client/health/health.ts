/**
 * Assesses what is wrong with a cluster and how to fix it. The result depends only on the brokers' reports (reports.ts), so that the
 * command line, the console and tests agree. Its size is bounded: each finding counts the affected items but names only the first few.
 */
import { quotedCommand } from '../../base/command-line.ts';
import { byMachine } from '../../base/failure-domains.ts';
import { isOrAre, many } from '../../base/format-value.ts';
import type { Severity } from '../../contracts/finding-kinds.ts';
import type { StoreHealth } from '../../contracts/tiers.ts';
import { balancerFindings } from './balancer.ts';
import { brokerFindings } from './brokers.ts';
import { connectionFindings } from './connections.ts';
import { finding, type HealthFinding, MAX_NAMED, Tally } from './findings.ts';
import { flawFindings } from './flaws.ts';
import { linkFindings } from './links.ts';
import { loadFindings } from './load.ts';
import type { PartitionCounts, PartitionStatus } from './partitions.ts';
import { replicaCountFindings } from './replica-counts.ts';
import type { ClusterReport, ReplicaTroubleKind } from './reports.ts';
import { securityFindings } from './security.ts';
import { spreadFindings } from './spread.ts';
import { restoreRemedy, storeFindings, storeHealth } from './store.ts';
import { transactionFindings } from './transactions.ts';
import { type BrokerHealth, conditions, HealthView } from './view.ts';

/** A cluster's overall health. `degraded`: everything is served, but some protection is missing. `unavailable`: something is not served. */
export type HealthStatus = 'healthy' | 'degraded' | 'unavailable';

export interface ClusterHealth {
  readonly status: HealthStatus;
  /** The cluster's id as 32 hex digits. */
  readonly clusterId: string;
  /** Undefined if no leader of the metadata quorum is known. */
  readonly controllerId: number | undefined;
  /** The finalized feature level. Undefined if no broker has responded. */
  readonly featureLevel: number | undefined;
  /** The cluster's problems, the most severe first. */
  readonly findings: readonly HealthFinding[];
  /** All registered brokers, sorted by id. */
  readonly brokers: readonly BrokerHealth[];
  readonly topics: number;
  readonly partitions: PartitionCounts;
  /** Set if a broker has or needs a store for tiered storage and backups. */
  readonly store?: StoreHealth;
}

export function assessHealth(report: ClusterReport): ClusterHealth {
  const view = new HealthView(report);
  const findings = [
    ...unwritableFindings(view),
    ...conditionFindings(view),
    ...troubleFindings(view),
    ...brokerFindings(view),
    ...spreadFindings(view),
    ...balancerFindings(view),
    ...replicaCountFindings(view),
    ...connectionFindings(view),
    ...securityFindings(view),
    ...flawFindings(view),
    ...storeFindings(view),
    ...linkFindings(view),
    ...transactionFindings(view),
    ...loadFindings(view),
    ...moveFindings(view),
    ...lossFindings(view),
  ];
  findings.sort((a, b) => severities.indexOf(a.severity) - severities.indexOf(b.severity));
  const worst = findings[0]?.severity ?? 'notice';
  const store = storeHealth(view);
  return {
    status: worst === 'notice' ? 'healthy' : worst,
    clusterId: report.clusterId,
    controllerId: view.controllerId,
    featureLevel: view.featureLevel,
    findings,
    brokers: report.brokers.map((broker) => view.brokerHealth(broker)),
    topics: report.topics.length,
    partitions: view.partitions,
    ...(store !== undefined && { store }),
  };
}

const severities: readonly Severity[] = ['unavailable', 'degraded', 'notice'];

function conditionFindings(view: HealthView): HealthFinding[] {
  const { conditions: tallies, notPreferred } = view;
  const findings: HealthFinding[] = [];
  for (const status of conditions) {
    const tally = tallies.get(status);
    if (status === 'healthy' || tally === undefined || tally.count === 0) continue;
    const message = `${many(tally.count, 'partition')} ${conditionTexts[status].describe(tally.count)}`;
    // The status `unknown` is reported under its old kind `untold`, because users' alerts match on the kind.
    findings.push(...finding(status === 'unknown' ? 'untold' : status, tally, message, remedyFor(status, view)));
  }
  const message = `${many(notPreferred.count, 'partition')} ${isOrAre(notPreferred.count)} not led by the preferred broker.`;
  const remedy = 'The controller moves leadership back automatically, a few seconds after the preferred broker has started.';
  findings.push(...finding('leaders-not-preferred', notPreferred, message, remedy));
  return findings;
}

/**
 * Returns the advice for partitions with this status. If all brokers are running and a disk is full, it names the disk as the cause,
 * because a replica on a full disk can neither lead nor follow.
 */
function remedyFor(status: Exclude<PartitionStatus, 'healthy'>, view: HealthView): string {
  if (status === 'offline') return restoreRemedy(view) ?? conditionTexts.offline.remedy;
  const { report, reports } = view;
  const areAllRunning = reports.size === report.brokers.length;
  const isDiskFull = [...reports.values()].some(({ disk }) => disk !== undefined && disk.room !== 'ample');
  if (!areAllRunning || !isDiskFull) return conditionTexts[status].remedy;
  return 'Free disk space first, because a replica on a full disk cannot take part. The partitions then recover automatically.';
}

/**
 * Reports topics that reject records because they have fewer replicas than min.insync.replicas, which no returning broker would fix. This
 * affects recovered partitions.
 */
function unwritableFindings({ unwritable, dataBrokers }: HealthView): HealthFinding[] {
  const [first] = unwritable;
  if (first === undefined) return [];
  const [topic, { replicas, minInsync }] = first;
  const tally = new Tally();
  for (const [name, needs] of unwritable) tally.add(() => `${name} (${many(needs.replicas, 'replica')} of ${needs.minInsync})`);
  const { count } = tally;
  const message = `${many(count, 'topic')} cannot accept records, because min.insync.replicas is higher than ${count === 1 ? 'its' : 'their'} number of replicas.`;
  const lower = quotedCommand`flotilla config set topic/${topic} min.insync.replicas=${replicas}`;
  const remedy =
    byMachine(dataBrokers).length < minInsync
      ? `Run ${lower}.`
      : `Run ${quotedCommand`flotilla topic alter ${topic} --replicas=${minInsync}`}, or ${lower}.`;
  return finding('unwritable', tally, message, remedy);
}

function troubleFindings({ reports }: HealthView): HealthFinding[] {
  const tallies = new Map<ReplicaTroubleKind, Tally>();
  const tallyOf = (kind: ReplicaTroubleKind) => tallies.getOrInsertComputed(kind, () => new Tally());
  for (const [brokerId, { troubles, unlistedTroubles }] of reports) {
    for (const { group, kind, detail } of troubles) tallyOf(kind).add(() => `${group} on broker ${brokerId}: ${detail}`);
    for (const { kind, count } of unlistedTroubles) tallyOf(kind).count += count;
  }
  return [...tallies].flatMap(([kind, tally]) => {
    const { describe, remedy } = troubleTexts[kind];
    return finding(`replica-${kind}`, tally, `${many(tally.count, 'replica')} ${describe(tally.count)}`, remedy);
  });
}

function moveFindings({ report: { moves } }: HealthView): HealthFinding[] {
  const named = moves
    .slice(0, MAX_NAMED)
    .map(({ topic, partition, replicas, target }) => `${topic}/${partition} (${replicas.join(',')} to ${target.join(',')})`);
  const message = `The replicas of ${many(moves.length, 'partition')} are being moved.`;
  const remedy = 'No action is needed. Run `flotilla balancer status` to see why they move.';
  return finding('moving', { count: moves.length, named }, message, remedy);
}

/** Reports partitions that were recovered with data loss. It does so while the topic exists, so that users can explain missing records. */
function lossFindings({ report: { topics } }: HealthView): HealthFinding[] {
  const tally = new Tally();
  for (const { name, partitions } of topics) {
    for (const { partition, recoveries } of partitions) {
      const newest = recoveries?.at(-1);
      if (newest === undefined) continue;
      const { restart, endOffset, atMs } = newest;
      const how = restart?.backupId ? `restored from a backup that ends at offset ${endOffset}, and continued` : 'restarted empty';
      const lost = restart === undefined ? `from offset ${endOffset} on` : `${how} at offset ${restart.startOffset}`;
      tally.add(() => `${name}/${partition} (${lost}, ${new Date(Number(atMs)).toISOString()})`);
    }
  }
  const { count } = tally;
  const message = `${many(count, 'partition')} ${count === 1 ? 'was' : 'were'} recovered without a majority of the replicas. Records that only the other replicas had are lost.`;
  const remedy = 'No action is needed. Run `flotilla topic describe TOPIC` for details.';
  return finding('recovered-with-loss', tally, message, remedy);
}

const conditionTexts: Readonly<
  Record<Exclude<PartitionStatus, 'healthy'>, { readonly describe: (count: number) => string; readonly remedy: string }>
> = {
  offline: {
    describe: (count) => `${isOrAre(count)} offline, because no majority of the replicas is available.`,
    remedy:
      'Start the missing brokers. A partition elects a leader once a majority of its replicas is back. If the brokers or their disks are permanently lost, use `flotilla partition recover`, with `--empty` if no replica is left.',
  },
  leaderless: {
    describe: (count) => `${count > 1 ? 'have' : 'has'} no leader, but enough replicas to elect one.`,
    remedy:
      'An election takes a second or two. If this persists, run `flotilla raft describe TOPIC/PARTITION` to see what each replica is waiting for.',
  },
  refusing: {
    describe: (count) =>
      `${count > 1 ? 'reject' : 'rejects'} records, because fewer replicas are in sync than min.insync.replicas requires.`,
    remedy: "Start the missing brokers, or lower the topic's min.insync.replicas.",
  },
  unknown: {
    describe: (count) => `${isOrAre(count)} led by a broker that did not answer, so nothing more is known.`,
    remedy: 'If that broker is down, a new leader is elected within seconds. Otherwise, make it reachable from here.',
  },
  'under-replicated': {
    describe: (count) => `${isOrAre(count)} under-replicated. A replica is down or too far behind its leader.`,
    remedy: 'Start the brokers that are down. A replica on a running broker catches up on its own.',
  },
};

const troubleTexts: Readonly<Record<ReplicaTroubleKind, { readonly describe: (count: number) => string; readonly remedy: string }>> = {
  opening: {
    describe: (count) => `${isOrAre(count)} not open yet.`,
    remedy: 'A starting broker opens its replicas in turn. Run `flotilla cluster health --wait` to wait for it.',
  },
  failed: {
    describe: () => 'could not be opened.',
    remedy:
      'If the disk is full or the limit on open files is too low, fix that, and the broker retries. A damaged replica is replaced automatically if a majority is intact.',
  },
  quarantined: {
    describe: (count) => `${isOrAre(count)} quarantined, because the other replicas have a different log.`,
    remedy: 'A new replica replaces it automatically if a majority is intact. Run `flotilla raft describe TOPIC/PARTITION` for details.',
  },
  damaged: {
    describe: (count) => `${count > 1 ? 'have' : 'has'} corrupt entries on disk.`,
    remedy: 'The entries are repaired automatically from the other replicas. Run `flotilla log scrub` to see the progress.',
  },
  'on-probation': {
    describe: (count) => `${isOrAre(count)} on probation, because the log could not be proved complete after a start.`,
    remedy: 'A replica rejoins automatically once it has caught up. This requires the other replicas of its group to be available.',
  },
};
