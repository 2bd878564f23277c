/**
 * The core's metrics. Names and units follow Prometheus conventions, and every label has a limited number of values.
 * src/features/catalog.ts adds those of the features.
 */

import { FlotillaError } from '../../base/errors.ts';
import type { LatencyHistogram } from '../../base/latency-histogram.ts';
import { RELEASE } from '../../base/release.ts';
import { LIMITS } from '../operations/produce/held-time.ts';
import { MAX_TOPICS, OTHER_TOPICS, type TopicTotals } from '../partition/topic-totals.ts';
import { clientMetrics } from './clients.ts';
import { findingCounts, findingTotals, MAX_FINDINGS } from './findings.ts';
import { MAX_GROUPS } from './groups.ts';
import type { Metric } from './metric.ts';
import type { Observation, ObservedComponents } from './observation.ts';
import type { Sample } from './sample.ts';
import { stageMetric } from './stages.ts';

export type { Metric, Sample };

/** Computes a metric's samples from the broker's state at one scrape. */
type ReadSamples = (now: Observation) => readonly Sample[];

const one = (value: number | LatencyHistogram | undefined): readonly Sample[] => (value === undefined ? [] : [{ labels: {}, value }]);
/** Reads a metric that exists only after the broker has joined its cluster. */
const whenJoined =
  (read: (components: ObservedComponents) => number | LatencyHistogram | undefined): ReadSamples =>
  ({ components }) =>
    one(components && read(components));
const byTopic =
  (read: (totals: TopicTotals) => number): ReadSamples =>
  ({ components }) =>
    (components?.context.assignedReplicas.totals.all() ?? []).map((totals) => ({ labels: { topic: totals.topic }, value: read(totals) }));
const byGroup =
  (read: (group: ObservedComponents['groups'][number]) => number | undefined): ReadSamples =>
  ({ components }) =>
    (components?.groups ?? []).flatMap((group) => {
      const value = read(group);
      return value === undefined ? [] : { labels: { group: group.group }, value };
    });

const outcomeOf = (code: number) => FlotillaError.fromNumber(code, '').code;

const topicBound = `Topics beyond the first ${MAX_TOPICS} are combined as \`${OTHER_TOPICS}\`.`;
const groupBound = `Reported for ${MAX_GROUPS} of the groups that this broker coordinates: those with members first, and then by name.`;

export const coreMetrics: readonly Metric[] = [
  {
    name: 'flotilla_build_info',
    type: 'gauge',
    help: "Always 1. The `release` label holds the broker's version.",
    labels: ['release'],
    read: () => [{ labels: { release: RELEASE }, value: 1 }],
  },
  {
    name: 'flotilla_ready',
    type: 'gauge',
    help: '1 if the broker is ready, as reported by /readyz, otherwise 0.',
    labels: [],
    read: ({ ready }) => one(Number(ready)),
  },
  {
    name: 'flotilla_connections',
    type: 'gauge',
    help: 'Open connections across all listeners.',
    labels: [],
    read: ({ connections }) => one(connections),
  },
  {
    name: 'flotilla_client_connections',
    type: 'gauge',
    help: "Clients' connections that count against a limit: `open-files`, `flotilla.http.max.connections`, and if they are set, `max.connections` and `max.connections.per.ip`. For the last, those of the address that is closest to its limit.",
    labels: ['listener', 'limit'],
    read: ({ connectionUsage }) => connectionUsage.map(({ listener, limit, open }) => ({ labels: { listener, limit }, value: open })),
  },
  {
    name: 'flotilla_client_connections_max',
    type: 'gauge',
    help: 'The value of `flotilla_client_connections` at which the listener refuses clients.',
    labels: ['listener', 'limit'],
    read: ({ connectionUsage }) => connectionUsage.map(({ listener, limit, max }) => ({ labels: { listener, limit }, value: max })),
  },
  {
    name: 'flotilla_connections_refused_total',
    type: 'counter',
    help: 'Connections that were refused because of a limit, or because of the quota `connection_creation_rate`.',
    labels: ['listener', 'limit'],
    read: ({ connectionRefusals }) =>
      connectionRefusals.map(({ listener, limit, count }) => ({ labels: { listener, limit }, value: count })),
  },
  {
    name: 'flotilla_logins_total',
    type: 'counter',
    help: 'Logins by outcome: `ok`, `failed`, `unavailable` (the login could not be checked, and the client retries) or `remembered` (a gRPC or HTTP call with a password or token that was already verified).',
    labels: ['outcome'],
    read: ({ logins }) => Object.entries(logins).map(([outcome, value]) => ({ labels: { outcome }, value })),
  },
  {
    name: 'flotilla_access_denied_total',
    type: 'counter',
    help: 'Requests denied for lack of permission, by action (see docs/security/rights.md). Items filtered out of a list are not counted.',
    labels: ['action'],
    read: ({ components }) =>
      Array.from(components?.context.authorizer.denials ?? [], ([action, value]) => ({ labels: { action }, value })),
  },
  {
    name: 'flotilla_throttled_total',
    type: 'counter',
    help: 'Times that a client exceeded a quota and was delayed or rejected.',
    labels: ['quota'],
    read: ({ components }) => Array.from(components?.context.quotas.throttled ?? [], ([quota, value]) => ({ labels: { quota }, value })),
  },
  {
    name: 'flotilla_certificate_expiry_timestamp_seconds',
    type: 'gauge',
    help: "The earliest expiry of the broker's certificate and the authorities in its chain, in seconds since the epoch.",
    labels: ['listener'],
    read: ({ certificates }) => {
      const required = certificates.filter(({ neededBy }) => neededBy === 'listener');
      return Array.from(
        Map.groupBy(required, ({ listener }) => listener),
        ([listener, chain]) => ({
          labels: { listener },
          value: Math.min(...chain.map(({ notAfterMs }) => notAfterMs)) / 1000,
        }),
      );
    },
  },
  {
    name: 'flotilla_certificate_not_loaded',
    type: 'gauge',
    help: "1 if the listener's keystore or truststore has changed and is not in use, because it is invalid or would be rejected.",
    labels: ['listener'],
    read: ({ certificates }) =>
      certificates.flatMap(({ listener, isAuthority, problem }) =>
        isAuthority ? [] : { labels: { listener }, value: Number(problem !== undefined) },
      ),
  },
  {
    name: 'flotilla_audit_left_out_total',
    type: 'counter',
    help: 'Audit events that were dropped because of the rate limit or because the audit log file could not be written.',
    labels: [],
    read: whenJoined(({ context }) => context.audit.dropped),
  },

  {
    name: 'flotilla_requests_total',
    type: 'counter',
    help: 'Completed requests, by method and outcome (`ok` or an error code). Data/Produce counts each batch, and Data/Fetch counts each partition response.',
    labels: ['method', 'outcome'],
    read: ({ requests }) =>
      [...requests.methods].flatMap(([method, { succeeded, failed }]) => [
        { labels: { method, outcome: 'ok' }, value: succeeded },
        ...Array.from(failed, ([code, value]) => ({ labels: { method, outcome: outcomeOf(code) }, value })),
      ]),
  },
  {
    name: 'flotilla_request_duration_seconds',
    type: 'histogram',
    help: 'Time from a request to its response, by method. Covers only calls with a single response.',
    labels: ['method'],
    read: ({ requests }) =>
      Array.from(requests.methods, ([method, { latencies }]) => ({ labels: { method }, value: latencies })).filter(
        ({ value }) => value.count > 0,
      ),
  },
  {
    name: 'flotilla_requests_in_flight',
    type: 'gauge',
    help: 'Requests that are waiting for a response, by method. Data/Produce counts batches, and Data/Fetch counts reads.',
    labels: ['method'],
    read: ({ requests, components }) => {
      const inFlight = new Map(Array.from(requests.methods, ([method, counts]) => [method, counts.inFlight]));
      if (components !== undefined) {
        inFlight.set('Data/Produce', components.context.produceLoad.batches);
        inFlight.set('Data/Fetch', components.context.fetchLoad.reads);
      }
      return Array.from(inFlight, ([method, value]) => ({ labels: { method }, value }));
    },
  },
  {
    name: 'flotilla_produce_pending_bytes',
    type: 'gauge',
    help: 'Bytes of produced batches that are waiting for a response.',
    labels: [],
    read: whenJoined(({ context }) => context.produceLoad.pendingBytes),
  },
  {
    name: 'flotilla_admission_waiting_connections',
    type: 'gauge',
    help: 'Connections that are not being read, because their batches wait for admission.',
    labels: [],
    read: whenJoined(({ context }) => context.admission.waiting),
  },
  {
    name: 'flotilla_admission_limited_seconds_total',
    type: 'counter',
    help: 'Time during which the broker held clients back, by what limited it: `loop`, `disk`, `replication` or `memory`.',
    labels: ['limit'],
    read: ({ components }) => {
      const totalMs = components?.context.admission.heldTime.totalMs;
      return totalMs === undefined ? [] : LIMITS.map((limit) => ({ labels: { limit }, value: totalMs[limit] / 1000 }));
    },
  },
  {
    name: 'flotilla_produce_pauses_total',
    type: 'counter',
    help: 'Responses that asked a Java producer to pause, because it had hundreds of small batches in flight.',
    labels: [],
    read: whenJoined(({ context }) => context.requests.producePauses),
  },
  {
    name: 'flotilla_request_memory_bytes',
    type: 'gauge',
    help: 'Memory that pending requests hold or have reserved. Its limit is flotilla.kafka.memory.bytes.',
    labels: [],
    read: whenJoined(({ context }) => context.admission.memory.usedBytes),
  },
  {
    name: 'flotilla_fetch_pending_bytes',
    type: 'gauge',
    help: 'Bytes that are being read for consumers or are waiting to be sent to them.',
    labels: [],
    read: whenJoined(({ context }) => context.fetchLoad.pendingBytes),
  },
  {
    name: 'flotilla_fetch_partitions',
    type: 'gauge',
    help: 'Partitions that consumers are reading or waiting on at this broker. A partition counts once for each consumer.',
    labels: [],
    read: whenJoined(({ fetchedPartitions }) => fetchedPartitions),
  },
  {
    name: 'flotilla_produce_commit_duration_seconds',
    type: 'histogram',
    help: 'Time from the arrival of a batch until it is committed. Batches with acks=none are not counted.',
    labels: [],
    read: ({ requests }) => one(requests.commits),
  },
  stageMetric,

  {
    name: 'flotilla_produced_bytes_total',
    type: 'counter',
    help: `Bytes of record batches, as stored, produced to partitions that this broker leads. ${topicBound}`,
    labels: ['topic'],
    read: byTopic(({ producedBytes }) => producedBytes),
  },
  {
    name: 'flotilla_produced_records_total',
    type: 'counter',
    help: 'Records produced to partitions that this broker leads.',
    labels: ['topic'],
    read: byTopic(({ producedRecords }) => producedRecords),
  },
  {
    name: 'flotilla_fetched_bytes_total',
    type: 'counter',
    help: 'Bytes of record batches that consumers fetched from this broker.',
    labels: ['topic'],
    read: byTopic(({ fetchedBytes }) => fetchedBytes),
  },
  {
    name: 'flotilla_fetched_records_total',
    type: 'counter',
    help: 'Offsets covered by the record batches that consumers fetched from this broker.',
    labels: ['topic'],
    read: byTopic(({ fetchedRecords }) => fetchedRecords),
  },
  {
    name: 'flotilla_log_size_bytes',
    type: 'gauge',
    help: "Bytes of record batches on the disk of this broker's replicas.",
    labels: ['topic'],
    read: ({ components }) => Array.from(components?.logBytes ?? [], ([topic, value]) => ({ labels: { topic }, value })),
  },

  {
    name: 'flotilla_replicas',
    type: 'gauge',
    help: 'Active replicas on this broker, including its replica of the metadata log.',
    labels: [],
    read: whenJoined(({ replication }) => replication.replicas),
  },
  {
    name: 'flotilla_replicas_failed',
    type: 'gauge',
    help: 'Replicas that are assigned to this broker but are inactive, because they cannot be opened or their log is incomplete.',
    labels: [],
    read: whenJoined(({ replication }) => replication.failed),
  },
  {
    name: 'flotilla_replicas_leaderless',
    type: 'gauge',
    help: 'Replicas on this broker that do not know the leader of their partition.',
    labels: [],
    read: whenJoined(({ replication }) => replication.leaderless),
  },
  {
    name: 'flotilla_partitions_led',
    type: 'gauge',
    help: 'Partitions that this broker leads, including the metadata log.',
    labels: [],
    read: whenJoined(({ replication }) => replication.led),
  },
  {
    name: 'flotilla_partitions_under_replicated',
    type: 'gauge',
    help: 'Partitions that this broker leads and that have an out-of-sync voter.',
    labels: [],
    read: whenJoined(({ replication }) => replication.underReplicated),
  },
  {
    name: 'flotilla_partitions_below_min_insync',
    type: 'gauge',
    help: 'Partitions that this broker leads and that have fewer in-sync voters than min.insync.replicas. These partitions reject records.',
    labels: [],
    read: whenJoined(({ replication }) => replication.belowMinInsync),
  },
  {
    name: 'flotilla_replication_lag_entries',
    type: 'gauge',
    help: 'Largest replication lag among the partitions that this broker leads, in batches that the slowest voter does not have on disk yet.',
    labels: [],
    read: whenJoined(({ replication }) => replication.maxLag),
  },
  {
    name: 'flotilla_replication_pending_bytes',
    type: 'gauge',
    help: 'Bytes waiting to be sent to other brokers.',
    labels: [],
    read: whenJoined(({ transport }) => transport.pendingBytes),
  },
  {
    name: 'flotilla_replication_transfers',
    type: 'gauge',
    help: "Catch-up transfers in progress, by kind: `entries` (followers that are served from this broker's segments), `out` (snapshots being sent) or `in` (snapshots being received).",
    labels: ['kind'],
    read: ({ components }) => {
      if (components === undefined) return [];
      const { entries, snapshotsOut, snapshotsIn } = components.host.transfers;
      return Object.entries({ entries, out: snapshotsOut, in: snapshotsIn }).map(([kind, value]) => ({ labels: { kind }, value }));
    },
  },
  {
    name: 'flotilla_elections_won_total',
    type: 'counter',
    help: 'Times that a replica on this broker became the leader of its partition.',
    labels: [],
    read: whenJoined(({ context }) => context.assignedReplicas.electionsWon),
  },
  {
    name: 'flotilla_snapshots_installed_total',
    type: 'counter',
    help: 'Snapshots from a leader that replaced the log of a replica on this broker.',
    labels: [],
    read: whenJoined(({ host }) => host.snapshotsInstalled),
  },
  {
    name: 'flotilla_entries_damaged_total',
    type: 'counter',
    help: 'Log entries that were found to be corrupt when read from disk.',
    labels: [],
    read: whenJoined(({ host }) => host.repairs.found),
  },
  {
    name: 'flotilla_entries_repaired_total',
    type: 'counter',
    help: 'Corrupt log entries that were repaired from other replicas.',
    labels: [],
    read: whenJoined(({ host }) => host.repairs.repaired),
  },
  {
    name: 'flotilla_segments_damaged',
    type: 'gauge',
    help: 'Segments that are currently known to be damaged.',
    labels: [],
    read: whenJoined(({ host }) => host.repairs.damaged),
  },

  {
    name: 'flotilla_wal_sync_duration_seconds',
    type: 'histogram',
    help: 'Time to write and sync one frame of the write-ahead log.',
    labels: [],
    read: whenJoined(({ wal }) => wal.statistics.latencies),
  },
  {
    name: 'flotilla_wal_written_bytes_total',
    type: 'counter',
    help: 'Bytes written to the write-ahead log.',
    labels: [],
    read: whenJoined(({ wal }) => wal.statistics.bytes),
  },
  {
    name: 'flotilla_wal_pending_bytes',
    type: 'gauge',
    help: 'Bytes waiting to be synced to the write-ahead log.',
    labels: [],
    read: whenJoined(({ wal }) => wal.pendingBytes),
  },
  {
    name: 'flotilla_disk_pending_bytes',
    type: 'gauge',
    help: 'Bytes waiting for the disk: unsynced write-ahead log bytes, plus committed bytes that are not in a segment yet. With full memory budgets, producers wait above 56 MiB. Above 64 MiB, the broker rejects records.',
    labels: [],
    read: whenJoined(({ host }) => host.pendingDiskBytes),
  },
  {
    name: 'flotilla_wal_stalled_seconds',
    type: 'gauge',
    help: 'How long the current write-ahead log frame has been waiting for the disk, or for room in the log files.',
    labels: [],
    read: whenJoined(({ wal }) => wal.stalledMs() / 1000),
  },
  {
    name: 'flotilla_disk_free_bytes',
    type: 'gauge',
    help: 'Free space on the file system of log.dirs.',
    labels: [],
    read: whenJoined(({ disk }) => disk.space?.freeBytes),
  },
  {
    name: 'flotilla_disk_size_bytes',
    type: 'gauge',
    help: 'Total size of the file system of log.dirs.',
    labels: [],
    read: whenJoined(({ disk }) => disk.space?.totalBytes),
  },
  {
    name: 'flotilla_disk_watermark_bytes',
    type: 'gauge',
    help: 'Free space below which the broker rejects records. Set by flotilla.disk.free.min.bytes and flotilla.disk.free.min.percent.',
    labels: [],
    read: whenJoined(({ disk }) => disk.space?.watermarkBytes),
  },
  {
    name: 'flotilla_disk_has_room',
    type: 'gauge',
    help: '1 if there is enough free disk space, and 0 if the broker rejects records for lack of space.',
    labels: [],
    read: whenJoined(({ disk }) => Number(disk.level === 'ample')),
  },

  {
    name: 'flotilla_retention_records_total',
    type: 'counter',
    help: 'Records that retention deleted from partitions that this broker leads.',
    labels: [],
    read: whenJoined(({ retention }) => retention.droppedRecords),
  },
  {
    name: 'flotilla_compaction_cleaned_bytes_total',
    type: 'counter',
    help: 'Bytes of record batches that compaction rewrote, measured before compaction.',
    labels: [],
    read: whenJoined(({ cleaner }) => cleaner.statistics.cleanedBytes),
  },
  {
    name: 'flotilla_compaction_freed_bytes_total',
    type: 'counter',
    help: 'Bytes freed by compaction.',
    labels: [],
    read: whenJoined(({ cleaner }) => cleaner.statistics.freedBytes),
  },
  {
    name: 'flotilla_compaction_failures_total',
    type: 'counter',
    help: "Failed attempts to compact a log. The broker's log has the cause.",
    labels: [],
    read: whenJoined(({ cleaner }) => cleaner.statistics.failures),
  },

  {
    name: 'flotilla_groups',
    type: 'gauge',
    help: 'Consumer groups that this broker coordinates.',
    labels: [],
    read: whenJoined(({ groupCount }) => groupCount),
  },
  {
    name: 'flotilla_group_members',
    type: 'gauge',
    help: `Members of a consumer group. ${groupBound}`,
    labels: ['group'],
    read: byGroup(({ members }) => members),
  },
  {
    name: 'flotilla_group_lag_records',
    type: 'gauge',
    help: `Consumer group lag: records that the group has not processed, in the partitions for which it has committed offsets. While it has members, only the topics that they consume count. ${groupBound}`,
    labels: ['group'],
    read: byGroup(({ lag }) => lag),
  },
  {
    name: 'flotilla_group_lag_seconds',
    type: 'gauge',
    help: 'Age of the oldest of those records, by its timestamp. 0 if there is none.',
    labels: ['group'],
    read: byGroup(({ lagMs }) => lagMs && lagMs / 1000),
  },
  ...clientMetrics,

  {
    name: 'flotilla_transactional_ids',
    type: 'gauge',
    help: 'Transactional ids that this broker coordinates.',
    labels: [],
    read: whenJoined(({ transactions }) => transactions.ids),
  },
  {
    name: 'flotilla_transactions_open',
    type: 'gauge',
    help: 'Transactions that this broker coordinates and that are ongoing, committing or aborting.',
    labels: [],
    read: whenJoined(({ transactions }) => transactions.open),
  },
  {
    name: 'flotilla_transactions_committed_total',
    type: 'counter',
    help: 'Transactions that this broker committed as their coordinator.',
    labels: [],
    read: whenJoined(({ transactions }) => transactions.committed),
  },
  {
    name: 'flotilla_transactions_aborted_total',
    type: 'counter',
    help: 'Transactions that this broker aborted, by cause: `producer`, `timeout`, `fenced` (a new producer took over the id), `operator` or `orphan` (unknown to any coordinator, counted once per partition).',
    labels: ['cause'],
    read: ({ components }) => {
      if (components === undefined) return [];
      const aborted = { ...components.transactions.aborted, orphan: components.orphans.aborted };
      return Object.entries(aborted).map(([cause, value]) => ({ labels: { cause }, value }));
    },
  },
  {
    name: 'flotilla_oldest_open_transaction_seconds',
    type: 'gauge',
    help: 'Age of the oldest open transaction in the partitions that this broker leads, measured from when the replica first saw it. 0 if none is open.',
    labels: [],
    read: whenJoined(({ held }) => (held[0]?.ageMs ?? 0) / 1000),
  },
  {
    name: 'flotilla_last_stable_offset_lag_records',
    type: 'gauge',
    help: 'Largest number of offsets that open transactions hide from read_committed consumers, among the partitions that this broker leads.',
    labels: [],
    read: whenJoined(({ held }) => held.reduce((most, { recordsBehind }) => Math.max(most, recordsBehind), 0)),
  },

  {
    name: 'flotilla_metadata_index',
    type: 'gauge',
    help: 'Index of the last metadata log entry that this broker has applied.',
    labels: [],
    read: whenJoined(({ context }) => context.metadata.image.index),
  },
  {
    name: 'flotilla_feature_level',
    type: 'gauge',
    help: 'The feature level of the cluster.',
    labels: [],
    read: whenJoined(({ context }) => context.metadata.image.featureLevel),
  },
  {
    name: 'flotilla_partitions',
    type: 'gauge',
    help: 'Partitions in the cluster, including the metadata log. If the sum of flotilla_partitions_led over all brokers is lower, some partitions have no leader.',
    labels: [],
    read: whenJoined(({ context }) =>
      [...context.metadata.image.topics.values()].reduce((sum, { partitions }) => sum + partitions.length, 1),
    ),
  },
  {
    name: 'flotilla_findings',
    type: 'gauge',
    help: "Findings about the cluster's connectors, queries, streams applications, queues, schedules and groups. Only the controller reports them, as of its previous scrape.",
    labels: ['type', 'severity'],
    read: ({ components }) => (components?.findings === undefined ? [] : findingTotals(components.findings)),
  },
  {
    name: 'flotilla_finding_affected',
    type: 'gauge',
    help: `The records, tasks or partitions that a finding is about. \`past\` is \`true\` if it stays until it is marked as seen. The controller reports the worst ${MAX_FINDINGS}.`,
    labels: ['type', 'name', 'kind', 'severity', 'past'],
    read: ({ components }) => findingCounts(components?.findings ?? []),
  },
  {
    name: 'flotilla_controllers',
    type: 'gauge',
    help: 'Members of the metadata quorum.',
    labels: [],
    read: whenJoined(({ controllerIds }) => controllerIds().length),
  },
  {
    name: 'flotilla_controller_active',
    type: 'gauge',
    help: '1 if this broker leads the metadata quorum, otherwise 0.',
    labels: [],
    read: whenJoined(({ controllerId, context }) => Number(controllerId() === context.config.nodeId)),
  },
  {
    name: 'flotilla_brokers',
    type: 'gauge',
    help: 'Brokers in the cluster, by their state according to the controller: `alive` or `fenced`.',
    labels: ['state'],
    read: ({ components }) => {
      if (components === undefined) return [];
      const brokers = [...components.context.metadata.image.brokers.values()];
      const fenced = brokers.filter((broker) => broker.fenced).length;
      return [
        { labels: { state: 'alive' }, value: brokers.length - fenced },
        { labels: { state: 'fenced' }, value: fenced },
      ];
    },
  },
];
