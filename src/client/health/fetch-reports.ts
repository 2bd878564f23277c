/** Collects the health reports of all brokers. */

import { create } from '@bufbuild/protobuf';
import { FlotillaError, sentenceOf } from '../../base/errors.ts';
import { TRANSACTIONS_TOPIC } from '../../base/internal-topics.ts';
import type { BalancerMode, BalancerReport, BalancerState, BlockCause } from '../../contracts/balancer-status.ts';
import type { MoveReason } from '../../contracts/move-reasons.ts';
import { Admin, ListReassignmentsRequestSchema, MetadataRequestSchema } from '../../gen/flotilla/v1/admin_pb.ts';
import type { BalancerReport as BalancerReportOnWire } from '../../gen/flotilla/v1/balancer_pb.ts';
import type { BrokerNode } from '../../gen/flotilla/v1/common_pb.ts';
import {
  DiskRoom,
  HealthRequestSchema,
  type HealthResponse,
  ReplicaTroubleKind as ReplicaTroubleKindOnWire,
} from '../../gen/flotilla/v1/health_pb.ts';
import type { RpcChannel } from '../../rpc/types.ts';
import { openTransactionsAt } from '../admin/transactions.ts';
import { type CallOptions, fromWire } from '../cluster/calls.ts';
import type { Cluster } from '../cluster/cluster.ts';
import { type BrokerCallOptions, callBroker, fetchMetadata, PAGE_TIMEOUT_MS, withCancellation } from '../cluster/each-broker.ts';
import { NO_TOPIC } from '../cluster/metadata-cache.ts';
import { UnreachableBrokerError } from '../cluster/reachability.ts';
import { throwIfAborted } from '../wait.ts';
import { loadOf } from './partition-load.ts';
import type { BrokerReport, ClusterReport, ReplicaReport, ReplicaTroubleKind, TopicLoad } from './reports.ts';

/**
 * Asks all brokers at once, and then gets the topics from the broker with the newest metadata. If `replicas` is false, it collects only the
 * brokers' own state.
 */
export async function fetchClusterReport(
  cluster: Cluster,
  { replicas }: { readonly replicas: boolean },
  options?: CallOptions,
): Promise<ClusterReport> {
  const found = await fetchMetadata(cluster, [NO_TOPIC], options);
  return withCancellation(cluster, options, async (signal) => {
    const nodes = found.brokers.sort((a, b) => a.brokerId - b.brokerId);
    const reported = await Promise.all(
      nodes.map((node) =>
        callBroker(cluster, node, signal, (channel, callOptions) => fetchReport(cluster, channel, node, replicas, callOptions)),
      ),
    );
    const answered = nodes.flatMap((node, at) => {
      const report = reported[at];
      return report === undefined || report instanceof FlotillaError ? [] : [{ address: node.address, report }];
    });
    answered.sort((one, other) => other.report.metadataIndex - one.report.metadataIndex);
    const alive = new Map((answered[0]?.report.brokers ?? []).map((broker) => [broker.brokerId, broker.alive]));
    const brokers = nodes.map(({ brokerId, address, rack, machine, dedicatedController, alive: wasAlive }, at) => ({
      brokerId,
      address,
      rack: rack === '' ? undefined : rack,
      machine: machine === '' ? undefined : machine,
      alive: alive.get(brokerId) ?? wasAlive,
      ...(dedicatedController && { dedicatedController }),
      report: reported[at] as BrokerReport | FlotillaError,
    }));
    const channels = answered.map(({ address }) => cluster.channels.get(address));
    const known = replicas ? await fetchTopics(channels, noReportsError(reported), signal) : { topics: [], moves: [] };
    // Decide whether to ask the transaction coordinators. Their topic may be hidden from this caller, so also ask them if a partition
    // leader reports an open transaction.
    const hasTransactions =
      known.topics.some(({ name }) => name === TRANSACTIONS_TOPIC) || answered.some(({ report }) => report.heldPartitions.length);
    const addresses = answered.map(({ address }) => address);
    const transactions = hasTransactions ? await openTransactionsAt(cluster, addresses, signal) : undefined;
    return { clusterId: found.clusterId, brokers, ...known, transactions };
  });
}

/** Returns the error to throw if no broker responds at its own address. */
function noReportsError(reported: readonly (BrokerReport | FlotillaError)[]): FlotillaError {
  const errors = reported.filter((each) => each instanceof FlotillaError);
  const wrong = errors.find((error) => error instanceof UnreachableBrokerError);
  return (
    wrong ??
    new FlotillaError('BROKER_NOT_AVAILABLE', `No broker reported its health. ${errors[0] ? sentenceOf(errors[0]) : 'None is registered.'}`)
  );
}

/**
 * Fetches the topics and the reassignments in progress from the first broker that answers. A broker that is still starting does not answer.
 * Throws the last error, or `failure` if `channels` is empty.
 */
async function fetchTopics(
  channels: readonly RpcChannel[],
  failure: FlotillaError,
  signal: AbortSignal,
): Promise<Pick<ClusterReport, 'topics' | 'moves'>> {
  const options = { timeoutMs: PAGE_TIMEOUT_MS, signal };
  let last = failure;
  for (const channel of channels) {
    try {
      const [metadata, moves] = await Promise.all([
        channel.unary(Admin.method.metadata, create(MetadataRequestSchema), options),
        channel.unary(Admin.method.listReassignments, create(ListReassignmentsRequestSchema), options),
      ]);
      const topics = metadata.topics.map(({ topicId, name, partitions }) => ({ topicId: topicId.toHex(), name, partitions }));
      return { topics, moves: moves.partitions };
    } catch (error) {
      throwIfAborted(signal);
      if (!(error instanceof FlotillaError)) throw error;
      last = error;
    }
  }
  throw last;
}

async function fetchReport(
  { environment }: Cluster,
  channel: RpcChannel,
  { address, brokerId }: BrokerNode,
  replicas: boolean,
  options: BrokerCallOptions,
): Promise<BrokerReport> {
  const requestedMs = environment.wallMs();
  const response = await channel.unary(Admin.method.health, create(HealthRequestSchema, { includeReplicas: replicas }), options);
  if (response.error !== undefined) throw fromWire(response.error);
  if (response.brokerId !== brokerId) {
    throw new UnreachableBrokerError(`Broker ${brokerId} advertises ${address}, but broker ${response.brokerId} answers there.`);
  }
  return reportFromWire(response, (requestedMs + environment.wallMs()) / 2);
}

/** Converts a Health response to a report. `clockMs` is this client's wall time halfway through the call. */
function reportFromWire(response: HealthResponse, clockMs: number): BrokerReport {
  const { release, minFeatureLevel, maxFeatureLevel, featureLevel, controllerId, controllers, disk, scrub } = response;
  return {
    release,
    incarnation: Number(response.incarnation),
    features: { min: minFeatureLevel, max: maxFeatureLevel },
    featureLevel,
    disk: disk && {
      freeBytes: Number(disk.freeBytes),
      totalBytes: Number(disk.totalBytes),
      watermarkBytes: Number(disk.watermarkBytes),
      room: disk.room === DiskRoom.LOW ? 'low' : disk.room === DiskRoom.NONE ? 'none' : 'ample',
    },
    scrub,
    controllerId,
    controllers,
    quorumRecoveredOn: response.quorumRecoveredOn || undefined,
    metadataIndex: Number(response.metadataIndex),
    clockAheadMs: Number(response.clockMs) - clockMs,
    brokers: response.brokers,
    notReady: response.notReady,
    replicas: new Map(response.topics.map((topic) => [topic.topicId.toHex(), replicasOf(topic)])),
    minInsyncReplicas: new Map(
      response.topics.flatMap(({ topicId, minInsyncReplicas: least }) => (least > 0 ? [[topicId.toHex(), least]] : [])),
    ),
    loads: new Map(response.loads.map((load) => [load.topicId.toHex(), topicLoadOf(load)])),
    troubles: response.troubles.map(({ group, kind, detail }) => ({ group, kind: troubles[kind] ?? 'failed', detail })),
    troubleCount: response.troubleCount,
    unlistedTroubles: response.unlistedTroubles.map(({ kind, count }) => ({ kind: troubles[kind] ?? 'failed', count })),
    heldPartitions: response.heldPartitions.map(({ group, producerId, ageMs, recordsBehind }) => ({
      group,
      producerId: Number(producerId),
      ageMs: Number(ageMs),
      recordsBehind: Number(recordsBehind),
    })),
    flaws: response.flaws.map(({ kind, detail }) => ({ kind, detail })),
    store: response.store,
    linkProblems: response.linkProblems,
    balancer: response.balancer && balancerReportFromWire(response.balancer),
    limitedBy: response.limitedBy || undefined,
    exposedListeners: response.exposedListeners,
    connectionLimits: response.connectionLimits,
    certificates: response.certificates.map(({ subject, notAfterMs, isAuthority, neededBy, problem }) => ({
      subject,
      isAuthority,
      neededBy,
      problem: problem || undefined,
      leftMs: Number(notAfterMs - response.clockMs),
    })),
  };
}

/** Converts the balancer's report. Modes, states, reasons and causes that only a newer broker knows are kept unchanged. */
function balancerReportFromWire(report: BalancerReportOnWire): BalancerReport {
  return {
    mode: report.mode as BalancerMode,
    isDefaultMode: report.isDefaultMode,
    state: report.state as BalancerState,
    waitingFor: report.waitingFor || undefined,
    blocked: report.blocked.map(({ reason, cause, count, partitions, brokers, needs }) => ({
      reason: reason as MoveReason,
      cause: cause as BlockCause,
      count,
      partitions,
      brokers,
      needs: needs.map((need) => ({ rack: need.rack || undefined, brokers: need.brokers, bytes: need.bytes })),
    })),
    pinnedPartitions: report.pinnedPartitions,
    brokers: report.brokers.map(({ brokerId, replicas, maxReplicas, disk }) => ({
      brokerId,
      replicas,
      maxReplicas: maxReplicas || undefined,
      disk: disk && { diskId: disk.diskId, capacityBytes: disk.capacityBytes, usedBytes: disk.usedBytes, freeBytes: disk.freeBytes },
    })),
  };
}

function topicLoadOf({ producedBytes, producedRecords, busiest }: HealthResponse['loads'][number]): TopicLoad {
  const partitions = busiest.flatMap(({ partition, load: reported }) => {
    const load = loadOf(reported);
    return load === undefined ? [] : [{ partition, ...load }];
  });
  return { producedBytes, producedRecords, busiest: partitions };
}

const IN_SYNC: readonly number[] = [];

function replicasOf({ partitions, leaders, lagging }: HealthResponse['topics'][number]): ReadonlyMap<number, ReplicaReport> {
  const replicas = new Map<number, ReplicaReport>();
  partitions.forEach((partition, at) => {
    replicas.set(partition, { leader: leaders[at] ?? 0, lagging: IN_SYNC, refusesRecords: false });
  });
  for (const { partition, brokers, refusesRecords, unreachableMinInsync } of lagging) {
    const reported = { lagging: brokers, refusesRecords, unreachableMinInsync: unreachableMinInsync || undefined };
    replicas.set(partition, { leader: replicas.get(partition)?.leader ?? 0, ...reported });
  }
  return replicas;
}

/** The kind of trouble for each of the protocol's enum values. A newer broker may send values that are not listed. */
const troubles: Readonly<Partial<Record<ReplicaTroubleKindOnWire, ReplicaTroubleKind>>> = {
  [ReplicaTroubleKindOnWire.OPENING]: 'opening',
  [ReplicaTroubleKindOnWire.FAILED]: 'failed',
  [ReplicaTroubleKindOnWire.QUARANTINED]: 'quarantined',
  [ReplicaTroubleKindOnWire.DAMAGED]: 'damaged',
  [ReplicaTroubleKindOnWire.ON_PROBATION]: 'on-probation',
};
