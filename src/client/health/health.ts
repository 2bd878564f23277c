/**
 * What is wrong with a cluster, and what would mend it: a function of what its brokers say (reports.ts) and of nothing else, so that the command line, a
 * console and tests judge alike. Its size is bounded: of each kind of finding the first are named, and all are counted.
 */
import { byMachine } from '../../base/failure-domains.ts';
import { brokerFindings } from './brokers.ts';
import { type HealthFinding, isOrAre, MAX_NAMED, many, type Severity, Tally } from './findings.ts';
import { loadFindings } from './load.ts';
import { machineFindings } from './machines.ts';
import type { PartitionCondition } from './partitions.ts';
import type { ClusterReport, ReplicaTroubleKind } from './reports.ts';
import { securityFindings } from './security.ts';
import { transactionFindings } from './transactions.ts';
import { type BrokerHealth, conditions, HealthView } from './view.ts';

/** `degraded`: everything is served, and something that protects it is missing. `unavailable`: something is not served. */
export type HealthStatus = 'healthy' | 'degraded' | 'unavailable';

export interface ClusterHealth {
  readonly status: HealthStatus;
  /** 32 hex digits */
  readonly clusterId: string;
  /** Undefined: no broker says that it leads the metadata quorum. */
  readonly controllerId: number | undefined;
  /** The finalized feature level. Undefined: no broker says. */
  readonly featureLevel: number | undefined;
  /** The worst first. */
  readonly findings: readonly HealthFinding[];
  /** By id. */
  readonly brokers: readonly BrokerHealth[];
  readonly topics: number;
  readonly partitions: Readonly<Record<PartitionCondition | 'total', number>>;
}

export function assessHealth(report: ClusterReport): ClusterHealth {
  const view = new HealthView(report);
  const findings = [
    ...unwritableFindings(view),
    ...conditionFindings(view),
    ...troubleFindings(view),
    ...brokerFindings(view),
    ...machineFindings(view),
    ...securityFindings(view),
    ...transactionFindings(view),
    ...loadFindings(view),
    ...moveFindings(view),
    ...lossFindings(view),
  ];
  findings.sort((a, b) => severities.indexOf(a.severity) - severities.indexOf(b.severity));
  const worst = findings[0]?.severity ?? 'notice';
  return {
    status: worst === 'notice' ? 'healthy' : worst,
    clusterId: report.clusterId,
    controllerId: view.controllerId,
    featureLevel: view.featureLevel,
    findings,
    brokers: report.brokers.map((broker) => view.brokerHealth(broker)),
    topics: report.topics.length,
    partitions: view.partitions,
  };
}

const severities: readonly Severity[] = ['unavailable', 'degraded', 'notice'];

function conditionFindings({ conditions: tallies, notPreferred }: HealthView): HealthFinding[] {
  const findings: HealthFinding[] = [];
  for (const kind of conditions) {
    const tally = tallies.get(kind);
    if (kind === 'whole' || tally === undefined || tally.count === 0) continue;
    const { severity, says, mend } = conditionTexts[kind];
    const { count, named } = tally;
    findings.push({ kind, severity, message: `${many(count, 'partition')} ${says(count)}`, mend, count, named });
  }
  const { count, named } = notPreferred;
  if (count > 0) {
    const message = `${many(count, 'partition')} ${isOrAre(count)} not led by the preferred broker`;
    const mend = 'the controller brings leaderships back by itself, some seconds after their broker has come up';
    findings.push({ kind: 'leaders-not-preferred', severity: 'notice', message, mend, count, named });
  }
  return findings;
}

/** Of topics, not partitions: their settings are wrong, and nothing that comes back would mend it. */
function unwritableFindings({ unwritable, report }: HealthView): HealthFinding[] {
  const [first] = unwritable;
  if (first === undefined) return [];
  const [topic, { replicas, minInsync }] = first;
  const tally = new Tally();
  for (const [name, needs] of unwritable) tally.add(() => `${name} (${many(needs.replicas, 'replica')} of ${needs.minInsync})`);
  const { count, named } = tally;
  const message = `${many(count, 'topic')} can take no records: min.insync.replicas asks for more copies than ${count === 1 ? 'it has' : 'they have'} replicas`;
  const lower = `\`flotilla config set topic/${topic} min.insync.replicas=${replicas}\``;
  const mend =
    byMachine(report.brokers).length < minInsync ? lower : `\`flotilla topic alter ${topic} --replicas ${minInsync}\`, or ${lower}`;
  return [{ kind: 'unwritable', severity: 'unavailable', message, mend, count, named }];
}

function troubleFindings({ reports }: HealthView): HealthFinding[] {
  const tallies = new Map<ReplicaTroubleKind, Tally>();
  for (const [brokerId, { troubles }] of reports) {
    for (const { group, kind, detail } of troubles) {
      const tally = tallies.get(kind) ?? new Tally();
      tallies.set(kind, tally);
      tally.add(() => `${group} on broker ${brokerId}: ${detail}`);
    }
  }
  return [...tallies].map(([kind, { count, named }]) => {
    const { says, mend } = troubleTexts[kind];
    return { kind: `replica-${kind}`, severity: 'degraded', message: `${many(count, 'replica')} ${says(count)}`, mend, count, named };
  });
}

function moveFindings({ report: { moves } }: HealthView): HealthFinding[] {
  if (moves.length === 0) return [];
  const named = moves
    .slice(0, MAX_NAMED)
    .map(({ topic, partition, replicas, target }) => `${topic}/${partition} (${replicas.join(',')} to ${target.join(',')})`);
  const message = `replicas of ${many(moves.length, 'partition')} are on their way`;
  return [{ kind: 'moving', severity: 'notice', message, mend: 'they arrive by themselves', count: moves.length, named }];
}

/** For as long as the topic lives: whoever misses records is to find out why. */
function lossFindings({ report: { topics } }: HealthView): HealthFinding[] {
  const tally = new Tally();
  for (const { name, partitions } of topics) {
    for (const { partition, recoveries } of partitions) {
      const newest = recoveries?.at(-1);
      if (newest === undefined) continue;
      tally.add(() => `${name}/${partition} (from offset ${newest.endOffset} on, ${new Date(Number(newest.atMs)).toISOString()})`);
    }
  }
  const { count, named } = tally;
  if (count === 0) return [];
  const message = `${many(count, 'partition')} went on without a majority of the replicas: what only the others had is lost`;
  const mend = 'nothing is to be done; `flotilla topic describe` tells more';
  return [{ kind: 'recovered-with-loss', severity: 'notice', message, mend, count, named }];
}

const conditionTexts: Readonly<
  Record<
    Exclude<PartitionCondition, 'whole'>,
    { readonly severity: Severity; readonly says: (count: number) => string; readonly mend: string }
  >
> = {
  offline: {
    severity: 'unavailable',
    says: (count) => `${isOrAre(count)} offline: no majority of the replicas is there`,
    mend: 'start the brokers that are missing: with a majority of its replicas back, a partition elects a leader by itself. If they never come back: `flotilla partition recover`',
  },
  leaderless: {
    severity: 'unavailable',
    says: (count) => `${count > 1 ? 'have' : 'has'} no leader, and replicas enough to elect one`,
    mend: 'an election takes a second or two; if it lasts, `flotilla raft describe TOPIC/PARTITION` says what each replica waits for',
  },
  refusing: {
    severity: 'unavailable',
    says: (count) => `${count > 1 ? 'take' : 'takes'} no records: fewer replicas are in sync than min.insync.replicas asks for`,
    mend: 'start the brokers that are missing, or lower min.insync.replicas of the topic',
  },
  untold: {
    severity: 'degraded',
    says: (count) => `${isOrAre(count)} led by a broker that did not answer, so nothing more is known`,
    mend: 'when that broker is down, another is elected within seconds; else make it reachable from here',
  },
  'under-replicated': {
    severity: 'degraded',
    says: (count) => `${isOrAre(count)} under-replicated: a replica is down, or its log is out of reach of its leader's`,
    mend: 'a replica whose broker is up catches up by itself; start the brokers that are down',
  },
};

const troubleTexts: Readonly<Record<ReplicaTroubleKind, { readonly says: (count: number) => string; readonly mend: string }>> = {
  opening: {
    says: (count) => `${isOrAre(count)} not open yet`,
    mend: 'a broker that starts opens them one after the other; `flotilla cluster health --wait` waits for it',
  },
  failed: {
    says: () => 'could not be opened',
    mend: 'a full disk, or too few open files: put it right, and it is tried again. What is damaged is replaced by itself while a majority is whole',
  },
  quarantined: {
    says: (count) => `${count > 1 ? 'take' : 'takes'} no part: the others have another log`,
    mend: 'another replica takes its place by itself while a majority is whole; `flotilla raft describe TOPIC/PARTITION` tells more',
  },
  damaged: {
    says: (count) => `${count > 1 ? 'have' : 'has'} entries that rotted on disk`,
    mend: 'they are put right from the other replicas by themselves; `flotilla log scrub` tells how far that is',
  },
  'on-probation': {
    says: (count) => `${isOrAre(count)} on probation: not known to be whole after a start`,
    mend: 'it takes part again by itself once it has everything; that needs the others of its group',
  },
};
