/**
 * The metrics of a broker, as a table: names and units after Prometheus' conventions, labels with a bound each. docs/metrics.md is made of it, and whoever shows
 * them (src/http/metrics.ts) reads it.
 */
import { FlotillaError } from '../../base/errors.ts';
import type { Latencies } from '../../base/latencies.ts';
import { RELEASE } from '../../base/release.ts';
import { MAX_TOPICS, OTHER_TOPICS, type TopicTotals } from '../partition/topic-totals.ts';
import { MAX_GROUPS } from './groups.ts';
import type { Observation, ObservedRooms } from './observation.ts';

export interface Sample {
  readonly labels: Readonly<Record<string, string>>;
  readonly value: number | Latencies;
}

export interface Metric {
  readonly name: string;
  readonly type: 'counter' | 'gauge' | 'histogram';
  readonly help: string;
  readonly labels: readonly string[];
  readonly read: (now: Observation) => readonly Sample[];
}

type Read = (now: Observation) => readonly Sample[];

const one = (value: number | Latencies | undefined): readonly Sample[] => (value === undefined ? [] : [{ labels: {}, value }]);
/** Of what there is only once the broker has joined its cluster. */
const room =
  (read: (rooms: ObservedRooms) => number | Latencies | undefined): Read =>
  ({ rooms }) =>
    one(rooms && read(rooms));
const byTopic =
  (read: (totals: TopicTotals) => number): Read =>
  ({ rooms }) =>
    (rooms?.context.assignedReplicas.totals.all() ?? []).map((totals) => ({ labels: { topic: totals.topic }, value: read(totals) }));
const byGroup =
  (read: (group: ObservedRooms['groups'][number]) => number): Read =>
  ({ rooms }) =>
    (rooms?.groups ?? []).map((group) => ({ labels: { group: group.group }, value: read(group) }));

const outcomeOf = (code: number) => FlotillaError.fromNumber(code, '').code;

const topicBound = `Topics beyond ${MAX_TOPICS} are \`${OTHER_TOPICS}\`.`;
const groupBound = `Of the groups that this broker coordinates, the first ${MAX_GROUPS} by name.`;

export const metrics: readonly Metric[] = [
  {
    name: 'flotilla_build_info',
    type: 'gauge',
    help: 'Always 1; the label has the release.',
    labels: ['release'],
    read: () => [{ labels: { release: RELEASE }, value: 1 }],
  },
  {
    name: 'flotilla_ready',
    type: 'gauge',
    help: '1: the broker does its share, as /readyz says.',
    labels: [],
    read: ({ ready }) => one(Number(ready)),
  },
  {
    name: 'flotilla_connections',
    type: 'gauge',
    help: 'Open connections, over all listeners.',
    labels: [],
    read: ({ connections }) => one(connections),
  },
  {
    name: 'flotilla_logins_total',
    type: 'counter',
    help: 'Logins by outcome: `ok`, `failed`, `unavailable` (not checked, and the client tries again), `remembered` (a gRPC or HTTP call whose password or token was good before).',
    labels: ['outcome'],
    read: ({ logins }) => Object.entries(logins).map(([outcome, value]) => ({ labels: { outcome }, value })),
  },
  {
    name: 'flotilla_access_denied_total',
    type: 'counter',
    help: 'Refusals for want of a right, by the action of docs/security/rights.md. What a list leaves out does not count.',
    labels: ['action'],
    read: ({ rooms }) => Array.from(rooms?.context.rights.denials ?? [], ([action, value]) => ({ labels: { action }, value })),
  },
  {
    name: 'flotilla_throttled_total',
    type: 'counter',
    help: 'How often a client was over a quota, and had to wait or was refused.',
    labels: ['quota'],
    read: ({ rooms }) => Array.from(rooms?.context.quotas.throttled ?? [], ([quota, value]) => ({ labels: { quota }, value })),
  },
  {
    name: 'flotilla_certificate_expiry_timestamp_seconds',
    type: 'gauge',
    help: "When the broker's own certificate expires, in seconds since the epoch.",
    labels: ['listener'],
    read: ({ certificates }) =>
      certificates.flatMap(({ listener, notAfterMs, isAuthority }) =>
        isAuthority ? [] : { labels: { listener }, value: notAfterMs / 1000 },
      ),
  },
  {
    name: 'flotilla_audit_left_out_total',
    type: 'counter',
    help: 'Events that the audit log has no line for: too many came, or its file could not be written.',
    labels: [],
    read: room(({ context }) => context.audit.leftOut),
  },

  {
    name: 'flotilla_requests_total',
    type: 'counter',
    help: 'Requests answered, by method and by how they ended: `ok` or an error code. Of Data/Produce each batch counts, of Data/Fetch each answer of a partition.',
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
    help: 'From a request to its answer, by method; of calls that have one answer.',
    labels: ['method'],
    read: ({ requests }) =>
      Array.from(requests.methods, ([method, { latencies }]) => ({ labels: { method }, value: latencies })).filter(
        ({ value }) => value.count > 0,
      ),
  },
  {
    name: 'flotilla_requests_in_flight',
    type: 'gauge',
    help: 'Requests that wait for their answer, by method; of Data/Produce batches, of Data/Fetch reads.',
    labels: ['method'],
    read: ({ requests, rooms }) => {
      const inFlight = new Map(Array.from(requests.methods, ([method, counts]) => [method, counts.inFlight]));
      if (rooms !== undefined) {
        inFlight.set('Data/Produce', rooms.context.produceLoad.batches);
        inFlight.set('Data/Fetch', rooms.context.fetchLoad.reads);
      }
      return Array.from(inFlight, ([method, value]) => ({ labels: { method }, value }));
    },
  },
  {
    name: 'flotilla_produce_pending_bytes',
    type: 'gauge',
    help: 'Bytes of batches that producers sent and that are not answered.',
    labels: [],
    read: room(({ context }) => context.produceLoad.pendingBytes),
  },
  {
    name: 'flotilla_fetch_pending_bytes',
    type: 'gauge',
    help: 'Bytes that are read for consumers now, or wait for their connections to take them.',
    labels: [],
    read: room(({ context }) => context.fetchLoad.pendingBytes),
  },
  {
    name: 'flotilla_fetch_partitions',
    type: 'gauge',
    help: 'Partitions that consumers read here, or wait at for records; one that several read counts for each.',
    labels: [],
    read: room(({ fetchedPartitions }) => fetchedPartitions),
  },
  {
    name: 'flotilla_produce_commit_duration_seconds',
    type: 'histogram',
    help: 'From the arrival of a batch with acks=quorum until it has committed.',
    labels: [],
    read: ({ requests }) => one(requests.commits),
  },

  {
    name: 'flotilla_produced_bytes_total',
    type: 'counter',
    help: `Bytes of record batches that producers gave to partitions led here, as they are stored. ${topicBound}`,
    labels: ['topic'],
    read: byTopic(({ producedBytes }) => producedBytes),
  },
  {
    name: 'flotilla_produced_records_total',
    type: 'counter',
    help: 'Their records.',
    labels: ['topic'],
    read: byTopic(({ producedRecords }) => producedRecords),
  },
  {
    name: 'flotilla_fetched_bytes_total',
    type: 'counter',
    help: 'Bytes of record batches that consumers got from replicas here.',
    labels: ['topic'],
    read: byTopic(({ fetchedBytes }) => fetchedBytes),
  },
  {
    name: 'flotilla_fetched_records_total',
    type: 'counter',
    help: 'Offsets that these batches cover.',
    labels: ['topic'],
    read: byTopic(({ fetchedRecords }) => fetchedRecords),
  },
  {
    name: 'flotilla_log_size_bytes',
    type: 'gauge',
    help: 'Bytes of record batches in the replicas here.',
    labels: ['topic'],
    read: ({ rooms }) => Array.from(rooms?.logBytes ?? [], ([topic, value]) => ({ labels: { topic }, value })),
  },

  {
    name: 'flotilla_replicas',
    type: 'gauge',
    help: "Replicas that take part here, the metadata log's among them.",
    labels: [],
    read: room(({ replication }) => replication.replicas),
  },
  {
    name: 'flotilla_replicas_failed',
    type: 'gauge',
    help: 'Replicas that are assigned to this broker and take no part: they can not be opened, or their log is not whole.',
    labels: [],
    read: room(({ replication }) => replication.failed),
  },
  {
    name: 'flotilla_replicas_leaderless',
    type: 'gauge',
    help: 'Replicas here that know no leader of their partition.',
    labels: [],
    read: room(({ replication }) => replication.leaderless),
  },
  {
    name: 'flotilla_partitions_led',
    type: 'gauge',
    help: 'Of these, the leaders of their partitions.',
    labels: [],
    read: room(({ replication }) => replication.led),
  },
  {
    name: 'flotilla_partitions_under_replicated',
    type: 'gauge',
    help: 'Partitions led here with a voter that is not in sync.',
    labels: [],
    read: room(({ replication }) => replication.underReplicated),
  },
  {
    name: 'flotilla_partitions_below_min_insync',
    type: 'gauge',
    help: 'Partitions led here with fewer voters in sync than min.insync.replicas: they refuse records.',
    labels: [],
    read: room(({ replication }) => replication.belowMinInsync),
  },
  {
    name: 'flotilla_replication_lag_entries',
    type: 'gauge',
    help: 'Batches that some voter has yet to make durable, of the partition led here where they are most.',
    labels: [],
    read: room(({ replication }) => replication.maxLag),
  },
  {
    name: 'flotilla_replication_pending_bytes',
    type: 'gauge',
    help: 'Bytes that wait for the connections to other brokers to take them.',
    labels: [],
    read: room(({ transport }) => transport.pendingBytes),
  },
  {
    name: 'flotilla_replication_transfers',
    type: 'gauge',
    help: 'What brings replicas up to date now: followers that get `entries` from segments here, snapshots that go `out` to followers, and that come `in`.',
    labels: ['kind'],
    read: ({ rooms }) => {
      if (rooms === undefined) return [];
      const { entries, snapshotsOut, snapshotsIn } = rooms.host.transfers;
      return Object.entries({ entries, out: snapshotsOut, in: snapshotsIn }).map(([kind, value]) => ({ labels: { kind }, value }));
    },
  },
  {
    name: 'flotilla_elections_won_total',
    type: 'counter',
    help: 'How often a replica here became the leader of its partition.',
    labels: [],
    read: room(({ context }) => context.assignedReplicas.electionsWon),
  },
  {
    name: 'flotilla_snapshots_installed_total',
    type: 'counter',
    help: "Snapshots of a leader that took the place of a replica's log here.",
    labels: [],
    read: room(({ host }) => host.snapshotsInstalled),
  },
  {
    name: 'flotilla_entries_damaged_total',
    type: 'counter',
    help: 'Entries that the disk returned otherwise than they were written.',
    labels: [],
    read: room(({ host }) => host.repairs.found),
  },
  {
    name: 'flotilla_entries_repaired_total',
    type: 'counter',
    help: 'Entries that were put right from other replicas.',
    labels: [],
    read: room(({ host }) => host.repairs.repaired),
  },
  {
    name: 'flotilla_segments_damaged',
    type: 'gauge',
    help: 'Segments that are damaged now, as far as is known.',
    labels: [],
    read: room(({ host }) => host.repairs.damaged),
  },

  {
    name: 'flotilla_wal_sync_duration_seconds',
    type: 'histogram',
    help: 'Writing and syncing a frame of the write-ahead log.',
    labels: [],
    read: room(({ wal }) => wal.statistics.latencies),
  },
  {
    name: 'flotilla_wal_written_bytes_total',
    type: 'counter',
    help: 'Bytes written to the write-ahead log.',
    labels: [],
    read: room(({ wal }) => wal.statistics.bytes),
  },
  {
    name: 'flotilla_wal_pending_bytes',
    type: 'gauge',
    help: 'Bytes that wait for the write-ahead log to be synced.',
    labels: [],
    read: room(({ wal }) => wal.pendingBytes),
  },
  {
    name: 'flotilla_disk_pending_bytes',
    type: 'gauge',
    help: 'All bytes that wait for the disk: those, and committed ones that are in no segment yet. With more than 64 MiB the broker takes no records.',
    labels: [],
    read: room(({ host }) => host.pendingDiskBytes),
  },
  {
    name: 'flotilla_wal_stalled_seconds',
    type: 'gauge',
    help: 'How long the frame on its way has been waiting for the disk.',
    labels: [],
    read: room(({ wal }) => wal.stalledMs() / 1000),
  },
  {
    name: 'flotilla_disk_free_bytes',
    type: 'gauge',
    help: 'What may still be written to the file system of log.dirs.',
    labels: [],
    read: room(({ disk }) => disk.space?.freeBytes),
  },
  { name: 'flotilla_disk_size_bytes', type: 'gauge', help: 'Its size.', labels: [], read: room(({ disk }) => disk.space?.totalBytes) },
  {
    name: 'flotilla_disk_watermark_bytes',
    type: 'gauge',
    help: 'With less room the broker takes no records (flotilla.disk.free.min.bytes, flotilla.disk.free.min.percent).',
    labels: [],
    read: room(({ disk }) => disk.space?.watermarkBytes),
  },
  {
    name: 'flotilla_disk_has_room',
    type: 'gauge',
    help: '0: records are refused for want of room.',
    labels: [],
    read: room(({ disk }) => Number(disk.room === 'ample')),
  },

  {
    name: 'flotilla_retention_records_total',
    type: 'counter',
    help: 'Records of partitions led here that retention let go.',
    labels: [],
    read: room(({ retention }) => retention.droppedRecords),
  },
  {
    name: 'flotilla_compaction_cleaned_bytes_total',
    type: 'counter',
    help: 'Bytes of record batches that compaction rewrote, as they were before.',
    labels: [],
    read: room(({ cleaner }) => cleaner.statistics.cleanedBytes),
  },
  {
    name: 'flotilla_compaction_freed_bytes_total',
    type: 'counter',
    help: 'Bytes that this made free.',
    labels: [],
    read: room(({ cleaner }) => cleaner.statistics.freedBytes),
  },
  {
    name: 'flotilla_compaction_failures_total',
    type: 'counter',
    help: 'Logs that could not be cleaned, counted at each try; the log of the broker says why.',
    labels: [],
    read: room(({ cleaner }) => cleaner.statistics.failures),
  },

  {
    name: 'flotilla_groups',
    type: 'gauge',
    help: 'Consumer groups that this broker coordinates.',
    labels: [],
    read: room(({ groupCount }) => groupCount),
  },
  {
    name: 'flotilla_group_members',
    type: 'gauge',
    help: `Members. ${groupBound}`,
    labels: ['group'],
    read: byGroup(({ members }) => members),
  },
  {
    name: 'flotilla_group_lag_records',
    type: 'gauge',
    help: `Committed offsets that the group is not done with, markers and aborted records included, in the partitions that it has offsets of. ${groupBound}`,
    labels: ['group'],
    read: byGroup(({ lag }) => lag),
  },

  {
    name: 'flotilla_transactional_ids',
    type: 'gauge',
    help: 'Transactional ids that this broker coordinates.',
    labels: [],
    read: room(({ transactions }) => transactions.ids),
  },
  {
    name: 'flotilla_transactions_open',
    type: 'gauge',
    help: 'Of these, the ids whose transaction is ongoing, committing or aborting.',
    labels: [],
    read: room(({ transactions }) => transactions.open),
  },
  {
    name: 'flotilla_transactions_committed_total',
    type: 'counter',
    help: 'Transactions that this broker committed as their coordinator.',
    labels: [],
    read: room(({ transactions }) => transactions.committed),
  },
  {
    name: 'flotilla_transactions_aborted_total',
    type: 'counter',
    help: 'Transactions that this broker aborted, by cause: `producer`, `timeout`, `fenced` (a new producer took the id), `operator`, `orphan` (no coordinator had it; counted once for each partition).',
    labels: ['cause'],
    read: ({ rooms }) => {
      if (rooms === undefined) return [];
      const aborted = { ...rooms.transactions.aborted, orphan: rooms.orphans.aborted };
      return Object.entries(aborted).map(([cause, value]) => ({ labels: { cause }, value }));
    },
  },
  {
    name: 'flotilla_oldest_open_transaction_seconds',
    type: 'gauge',
    help: 'The age of the oldest open transaction in the partitions led here, since their replicas first saw it. 0: none is open.',
    labels: [],
    read: room(({ held }) => (held[0]?.ageMs ?? 0) / 1000),
  },
  {
    name: 'flotilla_last_stable_offset_lag_records',
    type: 'gauge',
    help: 'Offsets that open transactions hide from read_committed readers, in the partition led here where they are most.',
    labels: [],
    read: room(({ held }) => held.reduce((most, { recordsBehind }) => Math.max(most, recordsBehind), 0)),
  },

  {
    name: 'flotilla_metadata_index',
    type: 'gauge',
    help: 'How far this broker has followed the metadata log.',
    labels: [],
    read: room(({ context }) => context.metadata.image.index),
  },
  {
    name: 'flotilla_feature_level',
    type: 'gauge',
    help: 'The feature level of the cluster.',
    labels: [],
    read: room(({ context }) => context.metadata.image.featureLevel),
  },
  {
    name: 'flotilla_partitions',
    type: 'gauge',
    help: 'Partitions of the cluster, the metadata log among them. What the brokers lead together is less while some have no leader.',
    labels: [],
    read: room(({ context }) => [...context.metadata.image.topics.values()].reduce((sum, { partitions }) => sum + partitions.length, 1)),
  },
  {
    name: 'flotilla_controllers',
    type: 'gauge',
    help: 'Members of the metadata quorum.',
    labels: [],
    read: room(({ controllerIds }) => controllerIds().length),
  },
  {
    name: 'flotilla_controller_active',
    type: 'gauge',
    help: '1 on the broker that leads the metadata quorum.',
    labels: [],
    read: room(({ controllerId, context }) => Number(controllerId() === context.config.nodeId)),
  },
  {
    name: 'flotilla_brokers',
    type: 'gauge',
    help: 'Brokers of the cluster, as the controller sees them: `alive` or `fenced`.',
    labels: ['state'],
    read: ({ rooms }) => {
      if (rooms === undefined) return [];
      const brokers = [...rooms.context.metadata.image.brokers.values()];
      const fenced = brokers.filter((broker) => broker.fenced).length;
      return [
        { labels: { state: 'alive' }, value: brokers.length - fenced },
        { labels: { state: 'fenced' }, value: fenced },
      ];
    },
  },
];
