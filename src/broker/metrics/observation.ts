/** A snapshot of the state that a broker's metrics are computed from. The other modules only keep counters, and this module reads them. */

import type { ConnectionRefusals, ConnectionUsage } from '../../base/connection-usage.ts';
import type { TopicId } from '../../base/ids.ts';
import type { LatencyHistogram } from '../../base/latency-histogram.ts';
import { withTimeout } from '../../base/timeout.ts';
import type { FindingItem } from '../../contracts/flows.ts';
import type { RaftHost } from '../../raft/types.ts';
import type { WriteAheadLog } from '../../storage/types.ts';
import type { CertificateInUse } from '../access/certificate.ts';
import type { Logins } from '../access/logins/logins.ts';
import type { GroupCoordinators } from '../coordinators/groups/coordinators.ts';
import type { TransactionCoordinators, TransactionCounts } from '../coordinators/transactions/coordinators.ts';
import type { Orphans } from '../coordinators/transactions/orphans.ts';
import type { Cleaner } from '../maintenance/cleaner.ts';
import type { DiskMonitor } from '../maintenance/disk-monitor.ts';
import type { Retention } from '../maintenance/retention.ts';
import type { BrokerContext } from '../operations/context.ts';
import { recentGroups } from '../operations/groups/recent-groups.ts';
import type { RequestCounts } from '../operations/health/request-counts.ts';
import type { OtherBrokers } from '../operations/other-brokers.ts';
import { fetchHighWatermarks } from '../operations/topics/describe-topic.ts';
import { findUnread } from '../operations/topics/unread-records.ts';
import { type HeldPartition, heldPartitions } from '../operations/transactions/held-partitions.ts';
import type { ClientSeries } from '../telemetry/client-metrics.ts';
import { type GroupProgress, progressOfGroups } from './groups.ts';
import { countReplicas, type ReplicaCounts } from './replication.ts';
import type { SamplesByMetric } from './sample.ts';

/** How long a metrics request waits for the end offsets of partitions that have no local replica. */
const ENDS_TIMEOUT_MS = 2_000;

/** The state of a broker at one scrape, from which all its metrics are read. */
export interface Observation {
  readonly ready: boolean;
  readonly connections: number;
  readonly connectionUsage: readonly ConnectionUsage[];
  readonly connectionRefusals: readonly ConnectionRefusals[];
  readonly requests: RequestCounts;
  readonly certificates: readonly CertificateInUse[];
  readonly logins: Logins['counts'];
  /** Undefined until the broker has joined its cluster. */
  readonly components: ObservedComponents | undefined;
}

/** The broker's modules whose counters and state the metrics are read from. */
export interface MetricSources {
  readonly context: BrokerContext;
  readonly others: OtherBrokers;
  readonly host: RaftHost;
  readonly transport: { readonly pendingBytes: number };
  readonly wal: WriteAheadLog;
  readonly disk: DiskMonitor;
  readonly fileThreadWaits: LatencyHistogram | undefined;
  readonly retention: Retention;
  readonly cleaner: Cleaner;
  readonly coordinators: GroupCoordinators;
  readonly observeFeatures: () => SamplesByMetric;
  readonly transactionCoordinators: TransactionCoordinators;
  readonly orphans: Pick<Orphans, 'aborted'>;
  readonly controllerIds: () => readonly number[];
  /** Returns the id of the active controller, or 0 if it is unknown. */
  readonly controllerId: () => number;
}

/** The broker's modules, together with the values that were computed from them for one metrics scrape. */
export interface ObservedComponents extends MetricSources {
  readonly replication: ReplicaCounts;
  /** Bytes of record batches stored on this broker, by the topic name in {@link TopicTotals}. */
  readonly logBytes: ReadonlyMap<string, number>;
  /** The number of groups that this broker coordinates. {@link groups} lists those that get their own metrics. */
  readonly groupCount: number;
  readonly groups: readonly GroupProgress[];
  /** The number of partitions that fetch streams are reading on this broker. A partition counts once for each stream. */
  readonly fetchedPartitions: number;
  /** Counts for the transactional ids that this broker coordinates. */
  readonly transactions: TransactionCounts;
  /** The led partitions that have an open transaction, oldest transaction first. */
  readonly held: readonly HeldPartition[];
  /** The findings (detected problems) of the whole cluster's components. Only the controller has them, from its second scrape on. */
  readonly findings: readonly FindingItem[] | undefined;
  /** Kafka's clients that push their metrics to this broker. */
  readonly clients: readonly ClientSeries[];
  readonly featureSamples: SamplesByMetric;
}

export async function observe(sources: MetricSources): Promise<ObservedComponents> {
  const { context, host, coordinators } = sources;
  const { partitions } = context;
  const active = [...coordinators.active()];
  const groups = active.flatMap((coordinator) =>
    recentGroups(coordinator.image, context.metadata.image).map((group) => ({ group, coordinator })),
  );
  const progress = await progressOfGroups(context, groups, {
    here: (topicId, partition) => partitions.get(topicId, partition)?.highWatermark,
    elsewhere: (topicId) => fetchEndOffsets(sources, topicId),
    unread: (positions) => findUnread({ broker: context, others: sources.others }, positions, 'nearest', ENDS_TIMEOUT_MS),
  });
  const logBytes = new Map<string, number>();
  let fetchedPartitions = 0;
  for (const { load, replica, state } of partitions.all()) {
    const { topic } = load.totals;
    fetchedPartitions += state.readers;
    logBytes.set(topic, (logBytes.get(topic) ?? 0) + replica.log.sizeBytes);
  }
  const replication = countReplicas(context.assignedReplicas, host);
  const transactions = sources.transactionCoordinators.counts();
  const held = heldPartitions(partitions.all());
  const findings = sources.controllerId() === context.config.nodeId ? context.late.findings.valueIfBound?.scrape() : undefined;
  return {
    ...sources,
    replication,
    logBytes,
    groupCount: active.reduce((sum, { image }) => sum + image.groups.size, 0),
    groups: progress,
    fetchedPartitions,
    transactions,
    held,
    findings,
    clients: context.clientMetrics.clients(),
    featureSamples: sources.observeFeatures(),
  };
}

async function fetchEndOffsets({ context, others }: MetricSources, topicId: TopicId): Promise<ReadonlyMap<number, number>> {
  const topic = context.metadata.image.topics.get(topicId)?.name;
  if (topic === undefined) return new Map();
  const request = (signal: AbortSignal) => fetchHighWatermarks({ broker: context, others }, topic, { timeoutMs: ENDS_TIMEOUT_MS, signal });
  return withTimeout(context.environment, ENDS_TIMEOUT_MS, undefined, `the end offsets of ${topic}`, request).catch(() => new Map());
}
